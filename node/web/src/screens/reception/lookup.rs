//! Lets a clerk request a missing СНИЛС or ИНН, or a company's details, before the application is complete. A request needs a case, so the
//! reception opens its case as a draft, and later takes over the numbers that an answer has entered there.

use super::{
    application,
    draft::Reception,
    opening::{self, Contents},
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
    Ok(Redirect::to(&format!("/cases/{case_id}#asks")).into_response())
}

/// Enters the numbers that the applicant has gained since `before` into the blank answers that ask for them.
pub fn fill_blanks(draft: &mut Fields, before: &Fields, service: &v1::Service, form: &Form) {
    let Some(mut answers) = application::typed(draft, service) else { return };
    let mut is_changed = false;
    for (name, source) in NUMBERS.into_iter().filter(|(name, _)| draft.has(name) && !before.has(name)) {
        for field in form.fields.iter().filter(|field| field.fill == source) {
            if is_blank(answers.get(&field.name)) {
                answers.insert(field.name.clone(), draft.get(name).into());
                is_changed = true;
            }
        }
    }
    if is_changed {
        draft.put("answers", &Value::Object(answers).to_string());
    }
}
