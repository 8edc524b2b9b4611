//! The complaints of the past. The head has answered the older ones.

use super::stage::{Stage, employee};
use crate::{fixtures, residents::Resident};
use anyhow::Result;
use okno_domain::complaint::{Command, Complaint, Ground, Lodged, Outcome, Respondent};

/// The number of the first complainant.
const FIRST_RESIDENT: u32 = 700_000;
/// The head answers after so many working days.
const ANSWER_ROUNDS: usize = 4;

struct Grievance {
    /// The number of working days between the complaint and today.
    age: usize,
    ground: Ground,
    text: &'static str,
    /// The outcome and the answer, unless the complaint is too young.
    end: Option<(Outcome, &'static str)>,
}

const GRIEVANCES: [Grievance; 4] = [
    Grievance {
        age: 17,
        ground: Ground::ExtraDocuments,
        text: "У меня потребовали копию паспорта, хотя её нет в списке документов.",
        end: Some((Outcome::Upheld, "Копия не нужна. Приносим извинения; со специалистом проведена беседа.")),
    },
    Grievance {
        age: 11,
        ground: Ground::ServiceLate,
        text: "Выписку обещали за три дня, а готова она была на пятый.",
        end: Some((Outcome::Rejected, "Срок считается в рабочих днях, и он соблюдён.")),
    },
    Grievance {
        age: 7,
        ground: Ground::Other,
        text: "Вечером работали два окна из трёх, а в зале было холодно.",
        end: Some((Outcome::PartlyUpheld, "Ожидание не превысило нормы. Отопление починили.")),
    },
    Grievance {
        age: 2,
        ground: Ground::IssueWrong,
        text: "При выдаче мне не сразу вернули оригинал договора.",
        end: None,
    },
];

/// The ids of the complaints that have been recorded, in the order of `GRIEVANCES`.
#[derive(Default)]
pub struct Complaints(Vec<String>);

impl Complaints {
    /// Records and answers the complaints of the day on which so many rounds are left.
    pub fn round(&mut self, stage: &mut Stage, rounds_left: usize) -> Result<()> {
        let head = employee(fixtures::HEAD);
        for (n, grievance) in GRIEVANCES.into_iter().enumerate() {
            if grievance.age == rounds_left {
                let resident = Resident::new(FIRST_RESIDENT + u32::try_from(n)?);
                let lodged = Box::new(Lodged {
                    office: fixtures::STORY_OFFICE.into(),
                    contact: resident.email(),
                    complainant: resident.name,
                    ground: grievance.ground,
                    against: String::new(),
                    text: grievance.text.into(),
                    case: None,
                    respondent: Some(Respondent::Employee),
                });
                self.0.push(stage.leader.request_id().to_string());
                stage.give::<Complaint>(&head, &self.0[n], Command::Record { lodged, on: None })?;
            }
            if let Some((outcome, answer)) = grievance.end
                && grievance.age == rounds_left + ANSWER_ROUNDS
            {
                let reference = format!("исх. № {}", n + 1);
                let end =
                    Command::End { outcome, answer: answer.into(), reference, on: None, remedy_by: None };
                stage.give::<Complaint>(&head, &self.0[n], end)?;
                let sent =
                    Command::RecordSent { means: "электронная почта".into(), on: None };
                stage.give::<Complaint>(&head, &self.0[n], sent)?;
            }
        }
        Ok(())
    }
}
