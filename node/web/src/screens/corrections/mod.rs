//! The pages that correct a case: revoking its last step, extending its term, and correcting its result and its
//! document rows.

mod annul;
mod documents;
mod result;
mod revoke;
pub mod term;

pub use documents::is_correctable;

use super::cases;
use crate::prelude::*;
use okno_client::v1::CaseState;

pub fn routes() -> Pages {
    Pages::new()
        .route("/cases/{id}/corrections/annul", CLERKS, get_post(annul::show, annul::save))
        .route("/cases/{id}/corrections/revoke", CLERKS, get_post(revoke::show, revoke::save))
        .route("/cases/{id}/corrections/term", CLERKS, get_post(term::show, term::save))
        .route("/cases/{id}/corrections/result", CLERKS, get_post(result::show, result::save))
        .route(
            "/cases/{id}/corrections/documents/{number}",
            CLERKS,
            get_post(documents::show, documents::save),
        )
        .route("/cases/{id}/corrections/documents/{number}/strike", CLERKS, post(documents::strike))
}

fn may_correct(signed: &SignedIn, case: &v1::Case) -> bool {
    let is_open_to_change = !case.blocked && case.state() != CaseState::Draft;
    is_open_to_change && signed.has_editions() && !signed.visit.is_offline() && signed.is_among(CLERKS)
}

/// Renders the corrections that the case allows now.
pub async fn panel(signed: &SignedIn, case: &v1::Case) -> Html {
    if !may_correct(signed, case) {
        return html! {};
    }
    let l = signed.l;
    let is_undecided =
        matches!(case.state(), CaseState::Accepted | CaseState::Interagency | CaseState::AtAuthority);
    let is_decision = |step: &v1::StepRecord| {
        ["receive-result", "receive-refusal", "register-result"].contains(&step.step.as_str())
    };
    let has_result = case
        .steps
        .iter()
        .rfind(|step| is_decision(step))
        .and_then(|step| step.actor.as_ref())
        .is_some_and(|actor| actor.kind == "operator")
        && case.state() != CaseState::Archived;
    html! {
        section #corrections.panel.unprinted {
            h2 { (l.t("Исправления", "Corrections")) }
            @if case.revocable_step == 0 { p { (case.revoke_obstacle) "." } } @else {
                p { a href=(path(case, "revoke")) { (revoke::title(l, case)) } }
            }
            @if cases::documents::accepts_documents(case.state()) { p { a href={ "/cases/" (case.case_id) "/applicants" } { (l.t("Исправить сведения о заявителе", "Correct the applicant's details")) } } }
            @if case.has_answers && cases::answers::is_correctable(case) { p { a href={ "/cases/" (case.case_id) "/application" } { (l.t("Исправить заявление", "Correct the application")) } } }
            @if case.fee.is_some() { p { a href="#fee" { (l.t("Исправить платёж или льготу", "Correct a payment or the exemption")) } } }
            @if case.ledger.as_ref().is_some_and(|ledger| ledger.result_returnable) { p { a href="#papers" { (l.t("Вернуть ведомству результат с ошибкой", "Return a misprinted result")) } } }
            @if is_undecided {
                @match term::obstacle(signed, case) {
                    Some(obstacle) => p { (obstacle) },
                    None => p { a href=(path(case, "term")) { (term::title(l)) } },
                }
            }
            @if annul::is_offered(signed, case) { p { a href=(path(case, "annul")) { (annul::title(l)) } } }
            @else if case.state() == CaseState::Accepted { p { (l.t("Дело, заведённое по ошибке, аннулирует руководитель.", "A head annuls a case that was entered by mistake.")) } }
            @if has_result { p { a href=(path(case, "result")) { (result::title(l)) } } }
            @if case.documents.iter().any(|document| is_correctable(signed, case, document)) {
                p { a href="#documents" { (l.t("Исправить или вычеркнуть документ", "Correct or strike out a document")) } }
            }
        }
    }
}

fn path(case: &v1::Case, page: &str) -> String {
    format!("/cases/{}/corrections/{page}", case.case_id)
}

async fn load(signed: &SignedIn, id: &str) -> PageResult<v1::Case> {
    cases::case(signed, id).await
}

/// Renders a correction's page, which names the case and leads back to it.
fn frame(signed: &SignedIn, case: &v1::Case, title: &str, content: Html) -> Html {
    let l = signed.l;
    let content = html! {
        h1 { (title) }
        p { (l.t("Дело", "Case")) " " (labels::number(&case.number)) " · " (case.service_name) }
        (content)
        p { a href=(format!("/cases/{}", case.case_id)) { (l.t("Вернуться к делу без изменений", "Return to the case without changes")) } }
    };
    page::full(signed, title, content)
}

fn reason_field(l: Language, id: &str, focus: bool) -> Html {
    field(Field {
        id,
        name: "reason",
        label: l.t("Причина", "Reason"),
        hint: l.t("Останется в истории дела", "It stays in the case's history"),
        required: true,
        focus,
        ..Field::default()
    })
}

/// Returns the typed text if it differs from what the form showed, so that a colleague's correction of another
/// field survives. A browser drops the line breaks of a one-line field.
fn edited(typed: String, shown: &str) -> Option<String> {
    (typed != shown.replace(['\r', '\n'], "")).then_some(typed)
}

/// Renders a text field together with the hidden `shown_…` copy of its value that [`edited`] needs.
fn editable(name: &str, label: &str, value: &str) -> Html {
    html! {
        (field(Field { name, label, value, ..Field::default() }))
        input type="hidden" name=(format!("shown_{name}")) value=(value);
    }
}

fn back_to(id: &str) -> Response {
    page::saved(&format!("/cases/{id}")).into_response()
}
