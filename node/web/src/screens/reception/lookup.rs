//! Lets a clerk request a missing СНИЛС or ИНН, or a company's details, before the application is complete. A request needs a case, so the
//! reception opens its case as a draft, and later takes over the numbers that an answer has entered there.

use super::{
    application,
    draft::Reception,
    opening::{self, Contents},
    people, visits,
};
use crate::prelude::*;
use okno_application::{Answers, Form};
use serde_json::Value;

/// The first party's fields that a request can fill, each with its name as a source of answers.
const NUMBERS: [(&str, &str); 5] = [
    ("snils", "applicant.snils"),
    ("inn", "applicant.inn"),
    ("ogrn", "applicant.ogrn"),
    ("kpp", "applicant.kpp"),
    ("address", "applicant.address"),
];
/// The draft's field that is set while the numbers are being requested.
const REQUESTED: &str = "numbers_requested";

fn is_blank(answer: Option<&Value>) -> bool {
    answer.is_none_or(|answer| answer == "")
}

/// Returns true if the form asks for one of the numbers, and neither the applicant nor the answers have it.
pub fn is_needed(draft: &Fields, form: &Form, answers: &Answers) -> bool {
    form.fields.iter().any(|field| {
        NUMBERS[..2].iter().any(|(name, source)| field.fill == *source && !draft.has(name))
            && is_blank(answers.get(&field.name))
    })
}

/// Returns true if the first party is a company whose ОГРН the register can give by its ИНН.
pub fn is_company_needed(draft: &Fields) -> bool {
    draft.get("kind") == "legal_entity" && !draft.has("ogrn")
}

/// Opens the draft case, and leads to its requests.
pub async fn begin(reception: &mut Reception) -> PageResult {
    let contents = Contents::of(reception).await?;
    let case_id = match opening::store(reception, &contents).await {
        Ok(stored) => stored[0].case_id.clone(),
        Err(error) => return opening::refused(reception, error).await,
    };
    reception.record([(REQUESTED, "1".to_owned())]).await?;
    Ok(Redirect::to(&format!("/cases/{case_id}#asks")).into_response())
}

/// Copies the numbers that the draft case has gained to the reception's applicant and to its blank answers.
pub async fn adopt(reception: &mut Reception, service: &v1::Service, form: &Form) -> PageResult<()> {
    let draft = &reception.fields;
    if !draft.has(REQUESTED) || !draft.has("opened") {
        return Ok(());
    }
    let case = visits::case(&reception.signed, draft.get("opened")).await?;
    let found = case.applicants.first().map(people::write).unwrap_or_default();
    let person = |party: &Fields| {
        ["applicant.document.series", "applicant.document.number"].map(|source| people::fill(party, source))
    };
    let gained: Vec<_> =
        NUMBERS.into_iter().filter(|(name, _)| found.has(name) && !draft.has(name)).collect();
    // The clerk may have replaced the applicant since the case was opened.
    let is_other_company = draft.get("kind") == "legal_entity"
        && okno_application::typed::inn_of_entity(draft.get("inn")).as_deref() != Some(found.get("inn"));
    if gained.is_empty() || is_other_company || person(&found) != person(draft) {
        return Ok(());
    }
    let (mut changes, mut answers) = (Fields::default(), application::typed(draft, service));
    for (name, source) in gained {
        changes.set(name, found.get(name));
        let Some(answers) = &mut answers else { continue };
        for field in form.fields.iter().filter(|field| field.fill == source) {
            if is_blank(answers.get(&field.name)) {
                answers.insert(field.name.clone(), found.get(name).into());
            }
        }
    }
    if let Some(answers) = answers {
        changes.set("answers", Value::Object(answers).to_string());
    }
    changes.set(REQUESTED, "");
    let (base, turn) = (reception.base(), draft.get("turn").to_owned());
    reception.save(&base, &turn, changes).await
}
