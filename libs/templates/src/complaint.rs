//! The data of a complaint's acknowledgement and answer. The rules of [`crate::data`] apply.

use crate::{Form, data, examples};
use serde::Serialize;

#[derive(Debug, Clone, Default, Serialize)]
pub struct Complaint {
    pub office: data::Office,
    /// The legal entity that runs the office, and its founder.
    pub legal_name: String,
    pub founder: String,
    pub number: String,
    pub registered_on: String,
    pub registered: data::Act,
    pub complainant: String,
    pub contact: String,
    /// Whose act the complaint is about.
    pub against: String,
    pub case_number: String,
    pub text: String,
    /// The names of the attached files.
    pub attachments: Vec<String>,
    pub decide_by: String,
    /// `founder` or `authority`, if the complaint must be forwarded.
    pub recipient: &'static str,
    pub forward_by: String,
    pub decision: Decision,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Decision {
    /// `upheld`, `partly-upheld`, `rejected`, `unanswered` or `forwarded`.
    pub outcome: &'static str,
    pub on: String,
    pub by: data::Act,
    /// The outgoing number.
    pub reference: String,
    /// The reasons, and what the complainant should do next.
    pub answer: String,
    pub remedy_by: String,
    pub forwarded_to: String,
}

pub(crate) fn example() -> Complaint {
    let case = examples::case(Form::Receipt);
    Complaint {
        office: case.office,
        legal_name: case.operator.name,
        founder: "Министерство образцов Примерной области".into(),
        number: "12/2026".into(),
        registered_on: "02.03.2026".into(),
        registered: case.accepted,
        complainant: "Примеров Пётр Образцович".into(),
        contact: "г. Примерск, ул. Вымышленная, д. 1".into(),
        against: "работник МФЦ".into(),
        case_number: case.number,
        text: "Результат не выдали в назначенный день.".into(),
        attachments: vec!["расписка.pdf".into()],
        decide_by: "24.03.2026".into(),
        recipient: "",
        forward_by: String::new(),
        decision: Decision {
            outcome: "upheld",
            on: "10.03.2026".into(),
            by: case.printed,
            reference: "12-34".into(),
            answer: "Нарушение срока подтвердилось. Результат можно получить без очереди.".into(),
            remedy_by: "12.03.2026".into(),
            forwarded_to: String::new(),
        },
    }
}
