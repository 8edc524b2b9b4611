//! The data of the receipt for a complex request. The rules of [`crate::data`] apply.

use crate::{Form, data, examples};
use serde::Serialize;

#[derive(Debug, Clone, Default, Serialize)]
pub struct Receipt {
    pub office: data::Office,
    pub number: String,
    /// The applicants of all cases, each once.
    pub applicants: Vec<data::Applicant>,
    pub cases: Vec<Case>,
    /// The end of the overall term.
    pub ready_by: String,
    pub status_address: String,
    pub printed: data::Act,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Case {
    #[serde(flatten)]
    pub case: data::Case,
    /// The numbers of the cases whose results this one needs.
    pub after: Vec<String>,
    pub withdrawn: bool,
}

pub(crate) fn example() -> Receipt {
    let first = examples::case(Form::Receipt);
    let second = data::Case { number: "10000000026".to_owned(), ..first.clone() };
    Receipt {
        cases: vec![
            Case { case: first.clone(), ..Case::default() },
            Case { case: second, after: vec![first.number.clone()], withdrawn: false },
        ],
        office: first.office,
        number: first.number,
        applicants: first.applicants,
        ready_by: first.ready_by,
        status_address: first.status_address,
        printed: first.printed,
    }
}
