//! A case's answers to the application form: the section that shows them, and the page that corrects them.

use super::{case, catalogue::edition_of};
use crate::{prelude::*, ui::application};
use okno_application::{Answers, Form, Problem};
use okno_client::v1::CaseState;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/application", CLERKS, get_post(show, save))
}

/// Reads a form that the cluster returned.
pub fn parse_form(l: Language, json: &str) -> PageResult<Form> {
    Form::parse(json).map_err(|problems| {
        let cause = problems.first().map_or("", |problem| application::message(l, problem));
        PageError::new(
            l,
            format!("{}: {cause}", l.t("Форма заявления не читается", "The application form is unreadable")),
        )
    })
}

/// Returns a case's answers with the form that they were given to.
pub(super) async fn stored(signed: &SignedIn, case: &v1::Case) -> PageResult<(Form, Answers)> {
    if !case.has_answers {
        return Ok((Form::default(), Answers::new()));
    }
    let found = signed.call(v1::GetAnswersRequest { read: None, case_id: case.case_id.clone() }).await?;
    parse(signed.l, &found.form_json, &found.answers_json)
}

/// Reads a form and its answers that the cluster returned.
pub fn parse(l: Language, form_json: &str, answers_json: &str) -> PageResult<(Form, Answers)> {
    let answers = okno_application::parse_answers(answers_json);
    let answers = answers.map_err(|problem| PageError::new(l, application::message(l, &problem)))?;
    Ok((parse_form(l, form_json)?, answers))
}

pub fn is_correctable(case: &v1::Case) -> bool {
    !case.blocked
        && (case.state() == CaseState::Draft
            || case.returned.is_some()
            || case.obligations.as_ref().is_some_and(|owed| owed.correctable))
}

/// Returns true if the applicant has signed the answers, and no authority has asked for their correction.
pub(super) fn needs_reason(case: &v1::Case) -> bool {
    case.state() != CaseState::Draft && case.returned.is_none()
}

/// Renders the answers on the case's page. If they cannot be read, the section says why, and the page stays.
pub async fn section(signed: &SignedIn, case: &v1::Case, service: &v1::Service) -> Html {
    let l = signed.l;
    if !(case.has_answers || service.has_form && edition_of(case).is_some()) {
        return html! {};
    }
    let stored = stored(signed, case).await;
    html! {
        section #answers.panel {
            h2 { (l.t("Заявление", "Application")) }
            @match &stored {
                Ok((form, answers)) => (application::view(l, form, answers)),
                Err(error) => p.waits { (error.text) },
            }
            @if is_correctable(case) {
                p.unprinted { a href=(format!("/cases/{}/application", case.case_id)) {
                    (if case.has_answers { l.t("Исправить заявление", "Correct the application") } else { l.t("Заполнить заявление", "Fill in the application") })
                } }
            }
        }
    }
}

/// The form that new answers must fit.
struct Correction {
    case: v1::Case,
    form: Form,
    edition: u32,
    /// The stored answers, and the digest of those that the page was filled from.
    stored: Answers,
    seen: String,
}

impl Correction {
    async fn load(signed: &SignedIn, id: &str) -> PageResult<Self> {
        let case = case(signed, id).await?;
        // A draft follows the edition in force, and an accepted case stays on its own.
        let edition = edition_of(&case).filter(|_| case.state() != CaseState::Draft);
        let request = v1::GetServiceRequest {
            read: None,
            code: case.service.clone(),
            edition,
            with_form: true,
            with_schema: false,
        };
        let found = signed.call(request).await?;
        let form = parse_form(signed.l, &found.form_json)?;
        let stored = stored(signed, &case).await?.1;
        let seen = forms::digest(serde_json::Value::Object(stored.clone()).to_string());
        Ok(Self { case, form, edition: found.service.unwrap_or_default().edition, stored, seen })
    }

    /// Renders the page. `filled_for` is the edition for which the answers were typed.
    fn page(&self, signed: &SignedIn, answers: &Answers, problems: &[Problem], filled_for: u32) -> Html {
        let (l, id) = (signed.l, &self.case.case_id);
        let title = l.t("Исправить заявление", "Correct the application");
        let content = html! {
            h1 { (title) }
            p.subject { a href=(format!("/cases/{id}")) { (l.t("Дело", "Case")) " " (labels::number(&self.case.number)) } " · " (self.case.service_name) }
            @if let Some(returned) = &self.case.returned { (note(l, false, &returned.reason)) }
            @if filled_for != self.edition {
                (note(l, false, l.t("Форма заявления изменилась. Ответы перенесены в новую: проверьте их и сохраните.", "The form has changed. The answers were carried over: check and save them.")))
            }
            @if !is_correctable(&self.case) {
                (empty_message(l.t("Заявление исправляют, пока документы не переданы, или когда ведомство вернуло дело.", "An application is corrected until its papers leave, or when the authority has returned the case.")))
            } @else {
                form.panel method="post" action=(format!("/cases/{id}/application")) data-steps {
                    (request())
                    input type="hidden" name="edition" value=(self.edition);
                    input type="hidden" name=(forms::SEEN) value=(self.seen);
                    (application::inputs(l, &self.form, answers, problems))
                    @if needs_reason(&self.case) {
                        @let hint = l.t("Останется в истории. Заявление нужно напечатать и подписать заново", "It stays in the history. The application must be printed and signed again");
                        (field(Field { name: "reason", label: l.t("Почему исправляете *", "Reason for the correction *"), hint, required: true, ..Field::default() }))
                    }
                    button data-next { (l.t("Сохранить", "Save")) " " kbd { "Ctrl+Enter" } } " "
                    a href=(format!("/cases/{id}")) { (l.t("Не менять", "Change nothing")) }
                }
            }
        };
        page::full(signed, title, content)
    }
}

async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let correction = Correction::load(&signed, &id).await?;
    let case = &correction.case;
    Ok(match case.has_answers {
        true => correction.page(&signed, &correction.stored, &[], case.edition),
        false => {
            let defaults = okno_application::prefill(&correction.form, &|_| None, &Answers::new());
            correction.page(&signed, &defaults, &[], correction.edition)
        }
    })
}

async fn save(
    signed: SignedIn,
    Path(id): Path<String>,
    axum::Form(posted): axum::Form<Posted>,
) -> PageResult {
    let correction = Correction::load(&signed, &id).await?;
    let pairs = posted.0.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let (answers, rows_changed) = application::read(&correction.form, pairs);
    let filled_for = posted.get("edition").parse().unwrap_or_default();
    let checked = okno_application::validate(&correction.form, &answers);
    if checked.answers != correction.stored {
        forms::expect_seen(signed.l, posted.get(forms::SEEN), &correction.seen)?;
    }
    if rows_changed || filled_for != correction.edition {
        return Ok(correction.page(&signed, &answers, &[], filled_for).into_response());
    }
    // The cluster's refusal of a case that has moved on leaves the typed answers on the page.
    if !checked.problems.is_empty() && is_correctable(&correction.case) {
        return Ok(correction.page(&signed, &answers, &checked.problems, filled_for).into_response());
    }
    let is_changed_contact = |field: &okno_application::Field| {
        ["applicant.phone", "applicant.email"].contains(&field.fill.as_str())
            && correction
                .stored
                .get(&field.name)
                .is_some_and(|old| Some(old) != checked.answers.get(&field.name))
    };
    let has_other_contact = correction.form.fields.iter().any(is_changed_contact);
    let request = v1::PutAnswersRequest {
        meta: posted.meta(),
        case_id: id.clone(),
        answers_json: serde_json::Value::Object(checked.answers).to_string(),
        edition: correction.edition,
        reason: posted.get("reason").to_owned(),
    };
    signed.call(request).await?;
    if has_other_contact {
        return Ok(other_contact(&signed, &id).into_response());
    }
    Ok(page::saved(&format!("/cases/{id}")).into_response())
}

/// Says that the application now names another contact than its applicant has. That may be meant, so nothing follows by itself.
fn other_contact(signed: &SignedIn, id: &str) -> Html {
    let (l, title) = (signed.l, signed.l.t("Сохранено", "Saved"));
    let text = l.t(
        "Телефон или почта изменены только в заявлении. Уведомления и звонки пойдут по прежним, пока вы не исправите сведения о заявителе.",
        "The telephone or e-mail address has changed only in the application. Notices and calls use the earlier one until you correct the applicant's details.",
    );
    let content = html! {
        h1 { (title) }
        (note(l, false, text))
        p.onward {
            a #confirm.button href={ "/cases/" (id) "/applicants" } autofocus { (l.t("Исправить сведения о заявителе", "Correct the applicant's details")) }
            a href={ "/cases/" (id) } { (l.t("Вернуться к делу", "Return to the case")) }
        }
    };
    page::full(signed, title, content)
}
