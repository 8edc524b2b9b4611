//! Lists the results that are ready and hands them out. The recipient's identity is checked and recorded
//! first.

use super::{
    CASE_ROLES,
    applicant::{Recipient, recipients, title},
    case,
    catalogue::Titles,
    find::{SearchResults, find, search_box},
    list::{ListQuery, due, list_page, pages},
    steps::explain_conflict,
};
use crate::{
    error::{PageError, PageResult},
    forms,
    screens::reception::people::written_phone,
    screens::{prints, url_with},
    server::App,
    ui::{
        Language, labels, page,
        parts::{Field, empty_message, field, request},
        time,
    },
    visit::SignedIn,
};
use axum::{
    Form, Router,
    extract::Path,
    response::{IntoResponse, Redirect},
    routing::get,
};
use futures::future::try_join_all;
use maud::{Markup, html};
use okno_client::v1::{
    self, CaseOutcome, CaseState, CaseSummary,
    advance_case_request::Step,
    case_filter::{By, OfficeFilter},
};
use serde::Deserialize;
use std::sync::Arc;

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/handing-out", get(show).post(show))
        .route("/handing-out/find", get(found).post(found))
        .route("/handing-out/{id}", get(ask).post(issue))
}

/// The page size of the list. It is small because each row's case is fetched in full for its phone number.
const PAGE_SIZE: u32 = 20;

/// Returns true if a case in this state has a result to hand out. Unclaimed cases count, because some
/// applicants come after the storage period.
pub const fn is_ready(state: CaseState) -> bool {
    matches!(state, CaseState::ReadyForIssue | CaseState::Unclaimed)
}

async fn show(signed: SignedIn, Form(ask): Form<ListQuery>) -> PageResult {
    signed.require_role(CASE_ROLES)?;
    let l = signed.l;
    let typed = ask.find.trim();
    let body = if typed.is_empty() {
        ready(&signed, &ask.page).await?
    } else {
        let found = find(&signed, typed).await?;
        let ready: Vec<_> = found.cases.iter().filter(|one| is_ready(one.state())).collect();
        match (&ready[..], &found.cases[..]) {
            _ if ask.open.is_empty() => {}
            // Exactly one matching case is ready, so go straight to handing it out.
            ([one], _) => return Ok(Redirect::to(&format!("/handing-out/{}", one.case_id)).into_response()),
            ([], [one]) if found.exact => {
                return Ok(Redirect::to(&format!("/cases/{}", one.case_id)).into_response());
            }
            _ => {}
        }
        results(&signed, &found).await?
    };
    let title = l.t("Выдача результатов", "Handing out");
    let content = html! { h1 { (title) } (search_box(l, "/handing-out", typed)) #found { (body) } };
    Ok(page::full(&signed, title, content).into_response())
}

/// Renders the search results while the user types, or all ready cases if the box is empty.
async fn found(signed: SignedIn, Form(ask): Form<ListQuery>) -> PageResult<Markup> {
    signed.require_role(CASE_ROLES)?;
    match ask.find.trim() {
        "" => ready(&signed, "").await,
        typed => results(&signed, &find(&signed, typed).await?).await,
    }
}

async fn results(signed: &SignedIn, found: &SearchResults) -> PageResult<Markup> {
    Ok(html! { (table(signed, &found.cases).await?) (found.remarks(signed.l)) })
}

async fn ready(signed: &SignedIn, token: &str) -> PageResult<Markup> {
    let l = signed.l;
    let office = signed.office()?.code.clone();
    let by = By::Office(OfficeFilter { office, state: CaseState::ReadyForIssue.into() });
    let ready = list_page(signed, by, token, PAGE_SIZE).await?;
    Ok(html! {
        @if ready.cases.is_empty() { (empty_message(l.t("К выдаче ничего нет", "Nothing lies ready"))) }
        (table(signed, &ready.cases).await?)
        (pages(l, "/handing-out?page=", token, &ready.next_page_token))
    })
}

async fn table(signed: &SignedIn, cases: &[CaseSummary]) -> PageResult<Markup> {
    let l = signed.l;
    if cases.is_empty() {
        return Ok(html! {});
    }
    let offset = signed.office()?.utc_offset_minutes;
    let today = time::today(offset).to_string();
    let cases = try_join_all(cases.iter().map(|one| case(signed, &one.case_id)));
    let (cases, titles) = tokio::try_join!(cases, Titles::load(signed))?;
    Ok(html! {
        table.cases {
            thead { tr {
                th { (l.t("Заявитель", "Applicant")) } th { (l.t("Телефон", "Telephone")) } th { (l.t("Услуга", "Service")) }
                th { (l.t("Дело", "Case")) } th { (l.t("Готово с", "Ready since")) } th { span.unseen { (l.t("Действия", "Actions")) } }
            } }
            tbody { @for case in &cases {
                @let first = case.applicants.first();
                @let telephone = first.into_iter().flat_map(|one| recipients(l, one)).map(|comer| comer.phone).find(|phone| !phone.is_empty());
                tr {
                    th scope="row" { (first.map(|one| title(l, one)).unwrap_or_default()) }
                    td.phone { @if let Some(number) = telephone { a href=(format!("tel:{number}")) { (written_phone(&number)) } } }
                    td { (titles.service(&case.service)) }
                    td.phone { a href=(format!("/cases/{}", case.case_id)) { (labels::number(&case.number)) } }
                    @if is_ready(case.state()) {
                        td {
                            (time::date(ready_since(case), offset))
                            @if !case.keep_until.is_empty() { br; small { (l.t("хранить до", "keep until")) " " (time::day(&case.keep_until)) } }
                            @if case.storage_over { " " span.tag.late { (l.t("срок хранения истёк", "kept for its term")) } }
                        }
                        td.actions { a.button.small href=(format!("/handing-out/{}", case.case_id)) { (l.t("Выдать", "Hand out")) } }
                    } @else {
                        td colspan="2" { (labels::case(l, case.state())) " · " (due(l, case.state(), case.deadline.as_ref(), &today)) }
                    }
                }
            } }
        }
    })
}

fn ready_since(case: &v1::Case) -> Option<&prost_types::Timestamp> {
    case.steps.iter().rev().find(|step| step.step == "make-ready")?.time.as_ref()
}

/// Returns everyone who may collect the result without a new power of attorney.
fn all_recipients(l: Language, case: &v1::Case) -> Vec<Recipient> {
    let all = case.applicants.iter().flat_map(|one| recipients(l, one));
    all.filter(|comer| !comer.name.is_empty()).collect()
}

pub fn outcome(l: Language, case: &v1::Case) -> &'static str {
    match case.outcome() {
        CaseOutcome::Refusal => l.t("Уведомление об отказе", "Notice of refusal"),
        CaseOutcome::Result | CaseOutcome::Unspecified => l.t("Результат услуги", "Result of the service"),
    }
}

async fn ask(signed: SignedIn, Path(id): Path<String>) -> PageResult {
    signed.require_role(CASE_ROLES)?;
    let l = signed.l;
    let (case, titles) = tokio::try_join!(case(&signed, &id), Titles::load(&signed))?;
    if !is_ready(case.state()) {
        // The case was handed out in the meantime or is not ready yet. Its page shows which.
        return Ok(Redirect::to(&format!("/cases/{id}")).into_response());
    }
    let recipients = all_recipients(l, &case);
    let copied = prints::list(&signed, &id).await.iter().flatten().any(|print| print.form == "paper-copy");
    let copy = url_with(&format!("/cases/{id}/copy"), &[("back", &format!("/handing-out/{id}"))]);
    let title = l.t("Выдать результат", "Hand out the result");
    let content = html! {
        h1 { (title) }
        div.panel {
            dl {
                dt { (l.t("Дело", "Case")) } dd { a href=(format!("/cases/{id}")) { (labels::number(&case.number)) } }
                dt { (l.t("Услуга", "Service")) } dd { (titles.service(&case.service)) }
                dt { (l.t("Выдаётся", "To hand out")) } dd { strong { (outcome(l, &case)) } @if !case.reference.is_empty() { ": " (case.reference) }
                    " · " a href=(copy) { (l.t("Напечатать бумажный экземпляр", "Print a paper copy")) }
                }
            }
        }
        form.panel.issue method="post" action=(format!("/handing-out/{id}")) data-steps {
            (request())
            fieldset {
                legend { (l.t("Кто пришёл", "Who came")) }
                @for (n, comer) in recipients.iter().enumerate() {
                    label.one { input type="radio" name="comer" value=(n) required autofocus[n == 0]; (comer.name) " " small { (comer.document) } }
                }
                label.one { input #other type="radio" name="comer" value="other" required; (l.t("Другой человек по доверенности", "Somebody else with a power of attorney")) }
            }
            div.row data-when="comer" data-equals=r#"["other"]"# {
                (field(Field { name: "name", label: l.t("Фамилия, имя, отчество", "Full name"), ..Field::default() }))
                (field(Field { name: "authority", label: l.t("Доверенность: номер и дата", "Power of attorney: number and date"), ..Field::default() }))
            }
            (field(Field {
                name: "document", label: l.t("Предъявленный документ", "Document shown"),
                hint: l.t("Вид, серия и номер. Пусто — тот, что указан рядом с именем", "Kind, series and number. Empty: the one beside the name"),
                ..Field::default()
            }))
            label.one { input type="checkbox" name="checked" value="1" required; (l.t("Личность проверена по документу", "Identity checked against the document")) }
            label.one { input type="checkbox" name="paper" value="1" checked[copied]; (l.t("Выдаётся бумажный экземпляр электронного документа", "A paper copy of an electronic document is handed out")) }
            button data-next { (l.t("Выдать и напечатать расписку", "Hand out and print the receipt")) " " kbd { "Ctrl+Enter" } }
        }
    };
    Ok(page::full(&signed, title, content).into_response())
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct HandOutForm {
    request: String,
    /// The index into the case's known recipients, or `other` for someone else.
    comer: String,
    name: String,
    authority: String,
    document: String,
    checked: String,
    paper: String,
}

impl HandOutForm {
    /// Validates the form and describes the recipient for the receipt: name, identity document and any power
    /// of attorney.
    fn received_by(&self, l: Language, recipients: &[Recipient]) -> PageResult<String> {
        let invalid = |field, message| Err(PageError::new(l, "").with_field(field, message));
        let typed = self.document.trim();
        let known = self.comer.parse::<usize>().ok().and_then(|n| recipients.get(n));
        let (name, authority) = match known {
            Some(comer) => (comer.name.as_str(), ""),
            None => (self.name.trim(), self.authority.trim()),
        };
        let document = if typed.is_empty() { known.map_or("", |comer| &comer.document) } else { typed };
        if self.comer.is_empty() {
            return Err(PageError::new(l, l.t("Отметьте, кто пришёл", "Say who came")));
        }
        if name.is_empty() {
            return invalid("name", l.t("Кто получает?", "Who receives it?"));
        }
        if known.is_none() && authority.is_empty() {
            return invalid(
                "authority",
                l.t("Без доверенности выдать нельзя", "Not without a power of attorney"),
            );
        }
        if document.is_empty() {
            return invalid("document", l.t("Какой документ предъявлен?", "Which document was shown?"));
        }
        if self.checked.is_empty() {
            return Err(PageError::new(l, l.t("Сначала проверьте личность", "Check the identity first")));
        }
        let authority = match authority {
            "" => String::new(),
            authority => format!(", {} {authority}", l.t("доверенность", "power of attorney")),
        };
        Ok(format!("{name}, {document}{authority}"))
    }
}

async fn issue(signed: SignedIn, Path(id): Path<String>, Form(form): Form<HandOutForm>) -> PageResult {
    signed.require_role(CASE_ROLES)?;
    let l = signed.l;
    let received_by = form.received_by(l, &all_recipients(l, &case(&signed, &id).await?))?;
    let step = Step::Issue(v1::IssueStep { received_by, paper_copy: !form.paper.is_empty() });
    let request =
        v1::AdvanceCaseRequest { meta: forms::meta(&form.request, 0), case_id: id.clone(), step: Some(step) };
    signed.call(request).await.map_err(|error| explain_conflict(l, error))?;
    Ok(Redirect::to(&format!("/cases/{id}/issued?print=1")).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_receives_it_is_named_with_a_document() {
        let l = Language::Russian;
        let recipients = [Recipient {
            name: "Образцова Анна".into(),
            document: "Паспорт 0000 000001".into(),
            ..Default::default()
        }];
        let form = |comer: &str, name: &str, document: &str, authority: &str| HandOutForm {
            comer: comer.into(),
            name: name.into(),
            document: document.into(),
            authority: authority.into(),
            checked: "1".into(),
            ..HandOutForm::default()
        };
        let named = |form: HandOutForm| form.received_by(l, &recipients);
        assert_eq!(named(form("0", "", "", "")).as_deref(), Ok("Образцова Анна, Паспорт 0000 000001"));
        assert_eq!(named(form("0", "", "Паспорт 1", "")).as_deref(), Ok("Образцова Анна, Паспорт 1"));
        let other = form("other", "Примеров Иван", "Паспорт 2", "№ 5");
        assert_eq!(named(other).as_deref(), Ok("Примеров Иван, Паспорт 2, доверенность № 5"));
        for (form, field) in [
            (form("other", "", "Паспорт 2", "№ 5"), "name"),
            (form("other", "Примеров", "", "№ 5"), "document"),
            (form("other", "Примеров", "Паспорт 2", " "), "authority"),
        ] {
            assert!(named(form).is_err_and(|trouble| trouble.fields.contains_key(field)));
        }
        assert!(named(HandOutForm { checked: String::new(), ..form("0", "", "", "") }).is_err());
    }
}
