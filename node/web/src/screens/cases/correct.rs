//! The form that corrects mistakes in a case's applicant data. The previous values remain in the case
//! history.

use super::{
    CASE_ROLES,
    applicant::{self, DOCUMENTS, Field as Own, Group},
    case,
    steps::suggest_field,
};
use crate::{
    error::{PageError, PageResult},
    forms,
    screens::reception::{countries, people},
    server::App,
    ui::{
        Language, labels, page,
        parts::{Field, choice, field, request},
    },
    visit::SignedIn,
};
use axum::{
    Form, Router,
    extract::Path,
    response::{IntoResponse, Redirect},
    routing::get,
};
use maud::{Markup, html};
use okno_client::v1;
use std::{collections::BTreeMap, sync::Arc};

pub fn routes() -> Router<Arc<App>> {
    Router::new().route("/cases/{id}/applicants", get(show).post(save))
}

/// Returns the field groups of all applicants, with the field names that forms and refusals use.
fn groups(l: Language, applicants: &mut [v1::Applicant]) -> Vec<Group<'_>> {
    let who = (l.t("Заявитель", "Applicant"), "Applicant");
    let numbered = applicants.iter_mut().enumerate();
    numbered.flat_map(|(n, one)| applicant::groups(one, &format!("applicants[{n}]"), who)).collect()
}

async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Markup> {
    signed.require_role(CASE_ROLES)?;
    let l = signed.l;
    let mut case = case(&signed, &id).await?;
    let title = l.t("Исправить сведения о заявителе", "Correct the applicant's details");
    let content = html! {
        h1 { (title) }
        p { a href=(format!("/cases/{id}")) { (l.t("Дело", "Case")) " " (labels::number(&case.number)) } }
        form.correct method="post" action=(format!("/cases/{id}/applicants")) data-steps {
            (request())
            @for (place, group) in groups(l, &mut case.applicants).iter().enumerate() {
                fieldset.panel {
                    legend { (l.t(group.title.0, group.title.1)) }
                    div.row { @for (n, one) in group.fields.iter().enumerate() { (input(l, one, place + n == 0)) } }
                }
            }
            (field(Field {
                name: "reason", label: l.t("Почему исправляете", "Why you correct it"),
                hint: l.t("Останется в истории вместе с прежними сведениями", "Stays in the history with what stood there before"),
                ..Field::default()
            }))
            button data-next { (l.t("Сохранить", "Save")) " " kbd { "Ctrl+Enter" } } " "
            a href=(format!("/cases/{id}")) { (l.t("Не менять", "Change nothing")) }
        }
    };
    Ok(page::full(&signed, title, content))
}

/// Renders the input for one applicant field. If `focus` is set, it receives the initial focus.
fn input(l: Language, one: &Own<'_>, focus: bool) -> Markup {
    let label = l.t(one.label.0, one.label.1);
    if one.name.ends_with(".kind") {
        let kinds = DOCUMENTS.iter().map(|(code, text)| (*code, l.t(text.0, text.1)));
        return choice(&one.name, label, one.value, kinds);
    }
    let value = applicant::display_value(l, &one.name, one.value);
    if is_country(&one.name) {
        return suggest_field(&one.name, label, &value, false, countries::names());
    }
    let kind = if one.name.ends_with(".phone") { "tel" } else { "" };
    field(Field { name: &one.name, label, value: &value, kind, focus, ..Field::default() })
}

/// Returns true for country fields, which are typed as names and must be converted to codes for the API.
fn is_country(name: &str) -> bool {
    name.ends_with(".citizenship") || name.ends_with(".country")
}

async fn save(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(form): Form<BTreeMap<String, String>>,
) -> PageResult {
    signed.require_role(CASE_ROLES)?;
    let l = signed.l;
    let typed = |name: &str| form.get(name).cloned();
    let mut applicants = case(&signed, &id).await?.applicants;
    for field in groups(l, &mut applicants).into_iter().flat_map(|group| group.fields) {
        if let Some(typed) = typed(&field.name) {
            *field.value =
                if is_country(&field.name) { countries::code(&typed).unwrap_or(typed) } else { typed };
        }
    }
    applicants.iter_mut().for_each(applicant::remove_empty);
    let request = v1::CorrectApplicantsRequest {
        meta: forms::meta(&typed("request").unwrap_or_default(), 0),
        case_id: id.clone(),
        applicants,
        reason: typed("reason").unwrap_or_default(),
    };
    signed.call(request).await.map_err(|error| attach_field_errors(l, error))?;
    Ok(Redirect::to(&format!("/cases/{id}")).into_response())
}

/// Attaches the cluster's validation errors to their form fields. The cluster identifies each field by its
/// path in the applicant.
fn attach_field_errors(l: Language, mut error: PageError) -> PageError {
    if error.is("METHOD_UNKNOWN") || error.is("FEATURE_LEVEL_LOW") {
        let text = l.t(
            "Исправлять сведения можно будет, когда закончится обновление системы",
            "Details can be corrected when the system has been upgraded",
        );
        return PageError::new(l, text);
    }
    const KINDS: [&str; 6] = [
        ".person.",
        ".foreign_person.",
        ".sole_trader.",
        ".legal_entity.",
        ".foreign_entity_representative.",
        ".authorised_representative.",
    ];
    for position in std::mem::take(&mut error.details).into_keys() {
        // Date errors arise while the API message is parsed, so their paths still contain the applicant's
        // kind. Strip it.
        let position = KINDS.iter().fold(position, |position, kind| position.replace(kind, "."));
        let text = people::expected(l, &people::field_of(&position, false));
        error.fields.insert(position, text.to_owned());
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_wrong_stands_beside_its_field() {
        let mut error = PageError::new(Language::Russian, "Сведения о заявителе заполнены неверно");
        error.details.insert("applicants[0].person.birth_date".into(), "a date".into());
        error.details.insert("applicants[0].snils".into(), "СНИЛС of 11 digits".into());
        let fields = attach_field_errors(Language::Russian, error).fields;
        assert!(fields["applicants[0].birth_date"].contains("дату"));
        assert!(fields["applicants[0].snils"].contains("СНИЛС"));
    }
}
