//! Each person and file has a marker. It reaches only those entitled, the privacy search finds it, and an erasure removes it.

use crate::{centre::Centre, walk::Walk};
use okno_client::v1;
use okno_e2e::{members::oknoctl, pages::Form, people};
use std::collections::{BTreeMap, BTreeSet};

/// A surname has this stem after its capital, and then its number in these letters.
const STEM: &str = "еткин";
const DIGITS: [char; 10] = ['а', 'б', 'в', 'г', 'д', 'ж', 'з', 'к', 'л', 'м'];
const WIDTH: usize = 5;

#[derive(Default)]
pub struct Markers {
    pub people: BTreeSet<u32>,
    /// The people whose СНИЛС Okno was given.
    pub searchable: BTreeSet<u32>,
    /// The people who were ever a party to each case, or who collected its result.
    named: BTreeMap<String, BTreeSet<u32>>,
    /// Each file's name, with the case and the number of the step that brought it, if one did.
    files: BTreeMap<String, Option<(String, u32)>>,
    /// Somebody without a marker has complained, and keeps their files.
    has_stranger: bool,
}

pub fn surname(person: u32) -> String {
    let letters: String =
        format!("{person:0WIDTH$}").bytes().map(|digit| DIGITS[usize::from(digit - b'0')]).collect();
    format!("М{STEM}{letters}")
}

pub fn file_name(number: u32) -> String {
    format!("marked-{number:0WIDTH$}.png")
}

pub fn phone(person: u32) -> String {
    format!("900{person:07}")
}

pub fn applicant(number: u32) -> v1::Applicant {
    let mut person = people::person(number);
    person.name.get_or_insert_default().last_name = surname(number);
    person.contact.get_or_insert_default().phone = phone(number);
    v1::Applicant { kind: Some(v1::applicant::Kind::Person(person)), ..Default::default() }
}

pub fn people_in(text: &str) -> BTreeSet<u32> {
    let digit = |letter| (0..).zip(DIGITS).find(|(_, own)| *own == letter).map(|(digit, _)| digit);
    text.split(STEM)
        .skip(1)
        .filter_map(|rest| {
            rest.chars().take(WIDTH).try_fold(0, |number, letter| Some(10 * number + digit(letter)?))
        })
        .collect()
}

pub fn parties(case: &v1::Case) -> BTreeSet<u32> {
    people_in(&format!("{:?}", case.applicants))
}

/// Finds a party who has another person's numbers, or whose copy went to another party without a power to collect it.
pub fn mixed_up(case: &v1::Case) -> Vec<String> {
    let mut broken = Vec::new();
    for (applicant, party) in case.applicants.iter().zip(&case.parties) {
        let (own, collectors) = (people_in(&format!("{applicant:?}")), people_in(&party.received_by));
        // A service on the spot names everybody who is present for each copy.
        let is_present = case.route() == v1::Route::OnTheSpot && !collectors.is_disjoint(&own);
        let is_for_others = !is_present && !collectors.is_disjoint(&(&parties(case) - &own));
        if is_for_others && !party.received_by.contains("доверенн") {
            broken.push("a party's copy is given to another party".into());
        }
        if let (Some(v1::applicant::Kind::Person(person)), Some(own)) =
            (&applicant.kind, people_in(&party.name).first())
        {
            let passport = person.identity.as_ref().and_then(|passport| passport.number.parse::<u32>().ok());
            if passport.is_some_and(|number| number != *own) {
                broken.push("a party has another person's passport".into());
            }
        }
    }
    broken
}

impl Markers {
    pub fn note_case(&mut self, case: &v1::Case) {
        let named = people_in(&format!("{:?} {:?} {}", case.applicants, case.parties, case.received_by));
        self.named.entry(case.case_id.clone()).or_default().extend(named);
    }

    /// Notes whose СНИЛС a form sent, and with which step its files came.
    pub fn note_upload(&mut self, form: &Form, before: &[v1::Case], cases: &[v1::Case]) {
        // The privacy search looks for a number, and puts it into no record.
        let is_search = form.action.path() == "/privacy/new";
        // A request's form only leads to a confirmation, which sends the same values as hidden fields.
        let is_request = form.action.path().contains("/ask/");
        let stored =
            Vec::from_iter(form.controls.iter().filter(|field| !is_request || field.kind == "hidden"));
        let is_sent =
            |person: &&u32| !is_search && stored.iter().any(|field| field.value == people::snils(**person));
        // A stale tab replaces a reception's applicant, and may take away the only copy of a СНИЛС.
        let is_cleared = form.action.path() == "/reception/applicant"
            && form.controls.iter().any(|field| field.name == "snils" && field.value.is_empty());
        for field in form.controls.iter().filter(|field| is_cleared && field.name == "last_name") {
            let is_party = |person: &u32| self.named.values().any(|named| named.contains(person));
            self.searchable.retain(|person| is_party(person) || surname(*person) != field.value);
        }
        self.searchable.extend(self.people.iter().filter(is_sent));
        self.has_stranger |= form.action.path() == "/complaints"
            && form.controls.iter().any(|field| {
                field.name == "case" && field.value.is_empty()
                    || field.name == "complainant" && people_in(&field.value).is_empty()
            });
        let advanced = cases
            .iter()
            .zip(before)
            .find_map(|(case, old)| Some((case.case_id.clone(), case.steps.get(old.steps.len())?.number)));
        for (name, _) in form.controls.iter().flat_map(|field| &field.files) {
            self.files.insert(name.clone(), advanced.clone());
        }
    }
}

impl Walk {
    pub fn new_person(&mut self, centre: &mut Centre) -> u32 {
        centre.serial += 1;
        self.markers.people.insert(centre.serial);
        centre.serial
    }

    /// Returns the name and the content of a new scan.
    pub fn new_file(&mut self, centre: &mut Centre) -> (String, Vec<u8>) {
        centre.serial += 1;
        let picture = image::GrayImage::from_fn(32, 45, |x, _| {
            [if centre.serial >> x & 1 == 1 { 0 } else { 255 }].into()
        });
        let mut content = std::io::Cursor::new(Vec::new());
        picture.write_to(&mut content, image::ImageFormat::Png).expect("a picture");
        (file_name(centre.serial), content.into_inner())
    }

    /// Finds the markers in a view of `case` to which its reader is not entitled.
    pub fn disclosed(&self, role: &str, route: &str, view: &str, case: Option<&v1::Case>) -> Vec<String> {
        let (role, services) = if role == "police" { ("authority", "mvd") } else { (role, "rosreestr") };
        let is_open_to = |one: &&v1::Case| match role {
            "authority" => one.service.starts_with(services) && one.state() != v1::CaseState::Draft,
            "portal" => {
                one.opened_by.as_ref().is_some_and(|actor| actor.kind == "portal") && Some(*one) == case
            }
            "notice" => Some(*one) == case,
            _ => false,
        };
        let is_outside =
            ["authority", "portal", "notice", "applicant", "kiosk", "board", "courier"].contains(&role);
        let open = Vec::from_iter(
            self.cases.iter().filter(is_open_to).filter_map(|one| self.markers.named.get(&one.case_id)),
        );
        let mut broken = Vec::new();
        let seen = &people_in(view) & &self.markers.people;
        // The authority gets the application with everybody whom its answers name.
        let is_addressee = role == "authority" && !open.is_empty();
        if is_outside
            && !is_addressee
            && seen.iter().any(|person| !open.iter().any(|named| named.contains(person)))
        {
            broken.push(format!("the {role} sees a third person"));
        }
        for (_, source) in self.markers.files.iter().filter(|(name, _)| view.contains(*name)) {
            let is_revoked = |(id, step): &(String, u32)| {
                self.cases
                    .iter()
                    .any(|one| one.case_id == *id && one.revoked_steps.iter().any(|own| own.number == *step))
            };
            let is_for_applicant = route.contains("/handing-out") || ["portal", "applicant"].contains(&role);
            if is_for_applicant && source.as_ref().is_some_and(is_revoked) {
                broken.push("the applicant is offered a file of a revoked step".into());
            }
            if is_outside
                && case.is_some_and(|case| {
                    self.cases.iter().any(|one| one.blocked && parties(one) == parties(case))
                })
            {
                broken.push(format!("the {role} sees a file of a blocked person"));
            }
        }
        broken
    }

    pub async fn read_notices(&mut self, centre: &mut Centre) {
        for notice in centre.notices().await {
            let mut text = String::from_utf8_lossy(&notice.body).into_owned();
            if let Some(plant) = centre.planted {
                plant.corrupt_notice(&mut text);
            }
            let fields: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
            if let Some(code) =
                fields["facts"]["code"].as_str().filter(|_| fields["occasion"] == "booking-code")
            {
                self.code = code.to_owned();
            }
            *centre.coverage.comparisons.entry("notices").or_default() += 1;
            let case = self.cases.iter().find(|case| notice.case.contains(&case.case_id));
            let is_astray = case.is_some_and(|case| self.duties.invites_former_phone(&case.case_id, &fields));
            self.disclosed("notice", "", &text, case).into_iter().for_each(|broken| self.fail(broken));
            if is_astray {
                self.fail("an invitation goes to a telephone that was corrected");
            }
        }
    }

    /// Returns the kinds of the stored rows that contain a marker.
    pub async fn holders(centre: &Centre, marker: &str) -> Vec<String> {
        centre.rows(marker.trim_start_matches('М')).await.into_keys().collect()
    }

    /// Blocks the first party of the current case, or erases everybody who can ask for that.
    pub async fn privacy_request(&mut self, centre: &mut Centre, verb: &str) -> Option<()> {
        let add = async |kind: &str, person: u32| {
            oknoctl(
                &centre.cluster,
                &[
                    "--yes",
                    "privacy",
                    "request",
                    "add",
                    kind,
                    "--person",
                    &people::snils(person),
                    "--reference",
                    "1",
                ],
            )
            .await
        };
        if verb == "block" {
            return add("block", *parties(self.focus()?).first()?).await.result().ok().map(drop);
        }
        let (mut found, mut is_kept) = (Vec::new(), false);
        for person in self.markers.searchable.clone() {
            let search = v1::FindPersonRecordsRequest { read: None, person: people::snils(person) };
            let records = centre.admin().call(search).await.expect("a search");
            is_kept |= records.copies.iter().any(|copy| copy.kept);
            if !records.records.is_empty() {
                found.push(person);
            } else if !records.copies.is_empty() {
                // Only its office can delete the reception of somebody without a case, and the erasure must say so.
                let added = add("erasure", person).await.done();
                let erase = ["privacy", "request", "erase", added["request"]["id"].as_str()?, "--yes"];
                if !oknoctl(&centre.cluster, &erase)
                    .await
                    .result()
                    .is_err_and(|error| error.contains("parked reception"))
                {
                    self.fail("an erasure leaves a reception and does not say so");
                }
            } else if let Some(kind) = Self::holders(centre, &surname(person))
                .await
                .iter()
                .find(|kind| !["journal", "request"].contains(&kind.as_str()))
            {
                self.fail(format!("the privacy search misses a person in: {kind}"));
            }
        }
        let mut left_to_office = BTreeMap::new();
        for person in &found {
            let search = v1::FindPersonRecordsRequest { read: None, person: people::snils(*person) };
            let now = centre.admin().call(search).await.expect("a search");
            let added = add("erasure", *person).await.done();
            let erase =
                ["privacy", "request", "erase", added["request"]["id"].as_str()?, "--yes", "--despite-hold"];
            if let Err(error) = oknoctl(&centre.cluster, &erase).await.result() {
                self.refused("privacy request erase", &error);
                // Another party's request has erased the case, and the search and the refusal name the reception that is left.
                if error.contains("parked reception") {
                    let drafts = now.copies.iter().filter(|copy| copy.kind == "draft").count();
                    left_to_office.insert(surname(*person), drafts as u64);
                }
            }
        }
        centre.settle().await;
        self.read_cases(centre).await;
        // A file has no owner of its own, so it must go once everybody has.
        let is_everybody = found.len() == self.markers.people.len()
            && !self.markers.has_stranger
            && !is_kept
            && self.cases.iter().all(|case| case.service.is_empty());
        let files = self.markers.files.keys().filter(|_| is_everybody).map(|name| ("file", name.clone()));
        for (what, marker) in Vec::from_iter(
            found.into_iter().filter(|_| !is_kept).map(|person| ("person", surname(person))).chain(files),
        ) {
            *centre.coverage.comparisons.entry("erased markers").or_default() += 1;
            let mut rows = centre.rows(marker.trim_start_matches('М')).await;
            // A reception's text is one body.
            let drafts = left_to_office.get(&marker).copied().unwrap_or(0);
            rows.retain(|kind, (count, _)| kind != "row Body" || *count > drafts);
            let kinds = Vec::from_iter(rows.into_keys());
            if !kinds.is_empty() {
                self.fail(format!("an erased {what} stays in: {}", kinds.join(", ")));
            }
        }
        Some(())
    }
}
