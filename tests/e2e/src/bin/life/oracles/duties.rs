//! What each case needs by the walk's own record, which never asks for the case's tasks. It judges staff who follow the button.

use crate::{centre::Centre, walk::Walk};
use okno_client::v1::{self, CaseState, PaperHolder};
use okno_e2e::pages::Form;
use std::collections::{BTreeMap, BTreeSet};

/// What an application states: its parties and its answers, both without the parties' contacts.
type Stated = (Vec<v1::Applicant>, serde_json::Value);

#[derive(Default)]
pub struct Duties {
    /// True once staff press only the blue button, so that the pages answer for whatever is left undone.
    pub is_following: bool,
    /// What was last signed in each accepted case.
    signed: BTreeMap<String, Stated>,
    /// The cases that the authority has returned, and in which nobody has corrected anything since.
    uncorrected: BTreeSet<String>,
    /// What a clerk has told the authority about each case that was corrected while a channel had its set.
    told: BTreeMap<String, Stated>,
    /// The telephones that corrections have replaced in each case before its result was ready, by their last ten digits.
    former_phones: BTreeMap<String, BTreeSet<String>>,
}

impl Duties {
    /// Returns true if an invitation to collect a case's result goes to a telephone that a correction has replaced.
    pub fn invites_former_phone(&self, case: &str, notice: &serde_json::Value) -> bool {
        let to = last_digits(notice["to"].as_str().unwrap_or_default());
        notice["occasion"] == "ready"
            && self.former_phones.get(case).is_some_and(|former| former.contains(&to))
    }

    fn note_phones(&mut self, old: &v1::Case, case: &v1::Case) {
        let (before, now) = (phones(old), phones(case));
        let former = self.former_phones.entry(case.case_id.clone()).or_default();
        // A party that leaves takes its number along, and a removed number replaces nothing.
        let ids = |case: &v1::Case| Vec::from_iter(case.parties.iter().map(|party| party.party_id));
        if ids(old) == ids(case) && matches!(case.state(), CaseState::Accepted | CaseState::AtAuthority) {
            let replaced = before.iter().zip(&now).filter(|(old, new)| !old.is_empty() && !new.is_empty());
            former.extend(replaced.map(|(old, _)| old.clone()));
        }
        former.retain(|phone| !now.contains(phone));
    }
}

fn last_digits(phone: &str) -> String {
    let digits = String::from_iter(phone.chars().filter(char::is_ascii_digit));
    digits[digits.len().saturating_sub(10)..].to_owned()
}

pub fn phones(case: &v1::Case) -> Vec<String> {
    let phone = |party: &v1::Applicant| match &party.kind {
        Some(v1::applicant::Kind::Person(v1::Person { contact: Some(contact), .. })) => {
            last_digits(&contact.phone)
        }
        _ => String::new(),
    };
    case.applicants.iter().map(phone).collect()
}

fn applications(case: &v1::Case) -> usize {
    case.documents
        .iter()
        .filter(|document| {
            ["application", "request", "p21001", "questionnaire"].contains(&document.kind.as_str())
        })
        .count()
}

fn sendings(case: &v1::Case) -> usize {
    case.steps.iter().filter(|step| step.step == "send-to-authority").count()
}

async fn stated(centre: &Centre, case: &v1::Case) -> Option<Stated> {
    let request = v1::GetAnswersRequest { read: None, case_id: case.case_id.clone() };
    // A blocked case shows no answers, and goes nowhere.
    let answers = centre.officer().call(request).await.ok()?.answers_json;
    let mut answers: serde_json::Value = serde_json::from_str(&answers).unwrap_or_default();
    if let Some(fields) = answers.as_object_mut() {
        // The shipped services repeat the applicant's telephone under this name.
        fields.remove("phone");
    }
    let mut parties = case.applicants.clone();
    for party in &mut parties {
        if let Some(v1::applicant::Kind::Person(person)) = &mut party.kind {
            person.contact = None;
        }
    }
    Some((parties, answers))
}

impl Walk {
    /// Notes what a change has done to the cases, and returns the duties that it has left undone. `shown` is the submitted form.
    pub async fn check_duties(
        &mut self,
        centre: &Centre,
        before: &[v1::Case],
        shown: Option<&Form>,
    ) -> Vec<String> {
        let (path, mut broken) = (shown.map_or("", |form| form.action.path()), Vec::new());
        for case in self.cases.iter().filter(|case| !case.service.is_empty()) {
            let (id, duties) = (&case.case_id, &mut self.duties);
            let old = before.iter().find(|old| old.case_id == *id).cloned().unwrap_or_default();
            let is_own_form = path.contains(id.as_str());
            if old == *case && !is_own_form {
                continue;
            }
            duties.note_phones(&old, case);
            let is_corrected = ["/tasks/correct", "/application", "/applicants", "/documents"]
                .iter()
                .any(|end| path.ends_with(end));
            if case.returned.is_some() && old.returned != case.returned {
                duties.uncorrected.insert(id.clone());
            } else if is_own_form && is_corrected {
                duties.uncorrected.remove(id);
            }
            // A set that a channel is still delivering has left before the correction, and a clerk can only tell the authority.
            if is_own_form && path.ends_with("/tasks/inform") && case.state() == CaseState::Accepted {
                duties.told.extend(stated(centre, case).await.map(|now| (id.clone(), now)));
            }
            let is_signed = !duties.signed.contains_key(id)
                || applications(case) > applications(&old)
                || is_own_form
                    && (path.starts_with("/files/signed") || path.ends_with("/tasks/new-signature"));
            let is_sent = sendings(case) > sendings(&old);
            let told = if is_sent { duties.told.remove(id) } else { None };
            if case.state() == CaseState::Draft || !is_signed && !is_sent {
                continue;
            }
            let Some(now) = stated(centre, case).await else { continue };
            // Only that delivery is excused, with the data that was told. No form records it.
            let is_told = shown.is_none() && told.as_ref() == Some(&now);
            if is_signed {
                duties.signed.insert(id.clone(), now);
            } else if duties.is_following && !is_told && applications(case) > 0 && duties.signed[id] != now {
                broken
                    .push("the authority gets an application that was signed before a correction".to_owned());
            }
            if is_sent && duties.uncorrected.remove(id) && duties.is_following {
                broken.push("a returned case goes back uncorrected".to_owned());
            }
        }
        broken
    }

    /// Checks that every case has come to a right end. A blocked case, and one that waits for it, depend on a person's request.
    pub fn check_ends(&mut self) {
        let has_block = self.cases.iter().any(|case| case.blocked);
        for case in self.cases.clone().iter().filter(|case| !case.service.is_empty()) {
            if case.blocked || case.waiting && has_block {
                continue;
            }
            if case.state() != CaseState::Archived {
                self.fail(format!("the buttons do not end a case that is {}", super::state(case)));
                continue;
            }
            // An unclaimed result goes back to the authority together with its originals.
            let is_unclaimed = case.steps.iter().all(|step| step.step != "issue" && step.step != "withdraw")
                && !case.annulled;
            let is_astray = |paper: &v1::Paper| match paper.holder() {
                PaperHolder::Centre | PaperHolder::Courier => paper.document > 0,
                PaperHolder::Authority => paper.document > 0 && !is_unclaimed,
                _ => false,
            };
            if case.obligations.iter().flat_map(|owed| &owed.papers).any(is_astray) {
                self.fail("a case is archived with an original that its owner has not got back");
            }
        }
    }
}
