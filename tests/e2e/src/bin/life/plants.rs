//! Faults that a script plants in what the oracles are given, to show that they catch them.

use crate::{centre::Centre, oracles::markers, walk::Walk};
use okno_client::v1::{self, FeeStatus};
use okno_e2e::{pages::Page, people};
use serde::Deserialize;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Plant {
    /// A form takes effect, but is answered with a refusal.
    RefusedOffer,
    ServerError,
    FrameworkText,
    /// Pages and exports name every person.
    LeakedPeople,
    /// Pages name every file.
    LeakedFiles,
    /// A printed refund asks for 1,000 roubles more.
    InflatedRefund,
    EmptyExport,
    /// `GetCase` has another deadline and other offices than all other views.
    StaleFacts,
    OtherPassport,
    /// A second party has got the first one's copy.
    OtherCollector,
    /// The first party's copy names a second party beside its own.
    SecondCollector,
    /// An original is with the applicant in the case that accounts for it, and the others still refer to that case.
    VanishedOriginal,
    LostPayment,
    /// A case shows a rouble less than was paid.
    ShortPayment,
    /// A disputed payment counts as paid.
    CountedTwice,
    /// Money stays refundable after the application for its refund.
    RefundedTwice,
    /// Money stays refundable after its move to another case.
    MovedTwice,
    /// The store has the names of all people, and of one without a case, where no search or erasure looks.
    StrayCopy,
    /// The node's stored facts of acceptances are overwritten.
    DamagedReport,
    /// Nothing is corrupted: the script's staff ignore the blue button.
    CarelessStaff,
    /// A notice goes to the number that the script has corrected.
    FormerPhone,
}

impl Plant {
    /// Corrupts a response. `serial` is the number of the last marker.
    pub fn corrupt_page(self, page: Page, serial: u32) -> Page {
        let source = page.source().into_owned();
        let with_all =
            |marker: fn(u32) -> String| source.clone() + &String::from_iter((1..=serial).map(marker));
        let (status, body) = match self {
            Self::RefusedOffer if page.trail[0].0 == "POST" => (409, "<p id=trouble>Нельзя</p>".into()),
            Self::ServerError => (500, source),
            Self::FrameworkText => (422, "Failed to deserialize form body".into()),
            Self::LeakedPeople => (page.status, with_all(markers::surname)),
            Self::LeakedFiles => (page.status, with_all(markers::file_name)),
            Self::InflatedRefund => (page.status, source.replace("Прошу вернуть ", "Прошу вернуть 1")),
            _ => return page,
        };
        let mut headers = page.headers;
        if status >= 400 {
            headers.clear();
        }
        let mut corrupted = Page::parse(page.url, status, headers, body.into());
        corrupted.trail = page.trail;
        corrupted
    }

    pub fn corrupt_export(self, table: &mut String) {
        match self {
            Self::EmptyExport => table.clear(),
            Self::LeakedPeople => table.extend((1..100).map(markers::surname)),
            _ => {}
        }
    }

    pub fn corrupt_notice(self, body: &mut String) {
        if self == Self::FormerPhone {
            *body = body.replace("9001112244", "9001112233");
        }
    }

    /// Corrupts the response of `GetCase`.
    pub fn corrupt_case(self, case: &mut v1::Case) {
        if self == Self::VanishedOriginal {
            let papers = case.obligations.iter_mut().flat_map(|owed| &mut owed.papers);
            papers
                .filter(|one| one.held_by.is_empty())
                .for_each(|one| one.set_holder(v1::PaperHolder::Recipient));
        }
        let (Some(fee), Some(owed), Some(ledger)) = (&mut case.fee, &mut case.obligations, &mut case.ledger)
        else {
            return;
        };
        match self {
            Self::StaleFacts => {
                case.deadline.get_or_insert_default().date = "2030-01-01".into();
                let location = case.location.get_or_insert_default();
                (location.holding_office, location.issuing_office) = ("other".into(), "other".into());
            }
            Self::OtherPassport => {
                if let Some(v1::applicant::Kind::Person(person)) = &mut case.applicants[0].kind {
                    person.identity.get_or_insert_default().number = "999998".into();
                }
            }
            Self::OtherCollector => {
                case.applicants.push(markers::applicant(999));
                case.parties[0].received_by = markers::surname(999);
            }
            Self::SecondCollector => {
                case.applicants.push(markers::applicant(999));
                case.parties[0].received_by = format!("{}, {}", case.parties[0].name, markers::surname(999));
            }
            Self::LostPayment => fee.reference.clear(),
            Self::ShortPayment => fee.paid_kopecks = fee.paid_kopecks.saturating_sub(100),
            Self::CountedTwice if !ledger.disputes.is_empty() => {
                fee.set_status(FeeStatus::Paid);
                owed.unpaid_kopecks = 0;
            }
            Self::RefundedTwice => owed.refundable_kopecks += std::mem::take(&mut ledger.applied_kopecks),
            Self::MovedTwice => owed.refundable_kopecks += std::mem::take(&mut ledger.moved_kopecks),
            _ => {}
        }
    }
}

impl Walk {
    /// Takes a step of the role `fault`. A fault is planted only in a walk that holds, so that its removal hides no other failure.
    pub async fn fault(&mut self, centre: &mut Centre, verb: &str, argument: &str) -> Option<()> {
        match (verb, centre.planted) {
            ("plant", None) if self.failures.is_empty() => {
                let plant = serde_json::from_value(argument.into()).ok()?;
                centre.planted = Some(plant);
                match plant {
                    Plant::StrayCopy => self.store_stray_copies(centre).await,
                    Plant::DamagedReport => damage_reports(centre),
                    _ => {}
                }
            }
            ("caught", Some(_)) if self.failures.keys().any(|failure| failure.contains(argument)) => {}
            ("remove", Some(_)) => {
                centre.planted = None;
                self.read_cases(centre).await;
                (self.failures, self.broken) = Default::default();
            }
            _ => return None,
        }
        Some(())
    }

    async fn store_stray_copies(&mut self, centre: &mut Centre) {
        let stranger = self.new_person(centre);
        self.markers.searchable.insert(stranger);
        for person in &self.markers.people {
            let (person_id, name) = (format!("stray-{person}"), markers::surname(*person));
            let person = Some(v1::OfficePerson { person_id, name, ..people::people().remove(2) });
            centre.admin().call(v1::PutPersonRequest { meta: None, person }).await.expect("a colleague");
        }
    }
}

fn damage_reports(centre: &Centre) {
    let files = walkdir::WalkDir::new(centre.cluster.entry(1).data.join("figures")).into_iter().flatten();
    for file in files.filter(|file| file.path().extension().is_some_and(|kind| kind == "accepted")) {
        let mut facts = std::fs::read(file.path()).expect("the node's facts");
        facts.reverse();
        std::fs::write(file.path(), facts).expect("the test's own folder");
    }
}
