//! The officer's case lists: search results, own cases, cases that are due, and the office's cases by state.

use super::{
    CASE_ROLES,
    catalogue::Titles,
    find::{SearchResults, find, list_unavailable, search_box},
};
use crate::{
    error::PageResult,
    server::App,
    ui::{Language, labels, page, parts::empty_message, time},
    visit::SignedIn,
};
use axum::{
    Form, Router,
    response::{IntoResponse, Redirect},
    routing::get,
};
use maud::{Markup, html};
use okno_client::v1::{
    self, CaseState,
    case_filter::{By, DeadlineFilter, OfficeFilter, OfficerFilter},
};
use serde::Deserialize;
use std::sync::Arc;

pub fn routes() -> Router<Arc<App>> {
    Router::new().route("/cases", get(show).post(show)).route("/cases/find", get(found).post(found))
}

const PAGE_SIZE: u32 = 25;

/// The states by which cases can be browsed, in workflow order.
const STATES: [CaseState; 9] = [
    CaseState::Draft,
    CaseState::Accepted,
    CaseState::Interagency,
    CaseState::AtAuthority,
    CaseState::Suspended,
    CaseState::ResultReceived,
    CaseState::Refused,
    CaseState::ReadyForIssue,
    CaseState::Unclaimed,
];

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct ListQuery {
    pub find: String,
    /// A flag sent when the user presses Enter. It makes a full case number open that case.
    pub open: String,
    state: i32,
    /// The page token of the officer's own cases. `due` and `page` are the tokens of the other lists.
    mine: String,
    due: String,
    pub page: String,
}

async fn show(signed: SignedIn, Form(query): Form<ListQuery>) -> PageResult {
    signed.require_role(CASE_ROLES)?;
    let l = signed.l;
    let titles = Titles::load(&signed).await?;
    let typed = query.find.trim();
    let body = if typed.is_empty() {
        lists(&signed, &titles, &query).await?
    } else {
        let found = find(&signed, typed).await?;
        if let ([case], true, false) = (found.cases.as_slice(), found.exact, query.open.is_empty()) {
            return Ok(Redirect::to(&format!("/cases/{}", case.case_id)).into_response());
        }
        results(&signed, &titles, &found)?
    };
    let title = l.t("Дела", "Cases");
    let content = html! { h1 { (title) } (search_box(l, "/cases", typed)) #found { (body) } };
    Ok(page::full(&signed, title, content).into_response())
}

/// Renders the search results while the user types, or the default lists if the box is empty.
async fn found(signed: SignedIn, Form(query): Form<ListQuery>) -> PageResult<Markup> {
    signed.require_role(CASE_ROLES)?;
    let titles = Titles::load(&signed).await?;
    match query.find.trim() {
        "" => lists(&signed, &titles, &query).await,
        typed => results(&signed, &titles, &find(&signed, typed).await?),
    }
}

fn results(signed: &SignedIn, titles: &Titles, found: &SearchResults) -> PageResult<Markup> {
    Ok(html! { (table(signed, titles, &found.cases)?) (found.remarks(signed.l)) })
}

async fn lists(signed: &SignedIn, titles: &Titles, query: &ListQuery) -> PageResult<Markup> {
    let l = signed.l;
    let office = signed.office()?;
    let state = CaseState::try_from(query.state).unwrap_or_default();
    if state != CaseState::Unspecified {
        let by = By::Office(OfficeFilter { office: office.code.clone(), state: state.into() });
        let cases = list_page(signed, by, &query.page, PAGE_SIZE).await?;
        return Ok(html! {
            h2 { (labels::case(l, state)) " · " (office.name) }
            (table(signed, titles, &cases.cases)?)
            (pages(l, &format!("/cases?state={}&page=", query.state), &query.page, &cases.next_page_token))
            (states(l, state))
        });
    }
    let today = time::today(office.utc_offset_minutes).to_string();
    let due = By::Deadline(DeadlineFilter { office: office.code.clone(), from: String::new(), to: today });
    let mine = By::Officer(OfficerFilter { officer: signed.me.id.clone() });
    let (due, mine) = tokio::join!(
        list_page(signed, due, &query.due, PAGE_SIZE),
        list_page(signed, mine, &query.mine, PAGE_SIZE)
    );
    let due = due?;
    Ok(html! {
        section #due {
            h2 { (l.t("Срок сегодня или прошёл", "Due today or overdue")) }
            @if due.cases.is_empty() { (empty_message(l.t("Таких дел нет", "There are no such cases"))) }
            (table(signed, titles, &due.cases)?)
            (pages(l, "/cases?due=", &query.due, &due.next_page_token))
        }
        section #mine {
            h2 { (l.t("Мои дела", "My cases")) }
            @match &mine {
                Ok(mine) => {
                    @if mine.cases.is_empty() { (empty_message(l.t("У вас нет незакрытых дел", "You have no open cases"))) }
                    (table(signed, titles, &mine.cases)?)
                    (pages(l, "/cases?mine=", &query.mine, &mine.next_page_token))
                }
                Err(trouble) => (list_unavailable(l, trouble)),
            }
        }
        (states(l, state))
    })
}

fn states(l: Language, now: CaseState) -> Markup {
    html! {
        nav.states aria-label=(l.t("Дела офиса", "The office's cases")) {
            h2 { (l.t("Все дела офиса", "All cases of the office")) }
            @for state in STATES {
                a href=(format!("/cases?state={}", i32::from(state))) aria-current=[(state == now).then_some("page")] { (labels::case(l, state)) }
            }
        }
    }
}

/// Fetches one page of a case list. It falls back to the first page if the token is stale, as happens at
/// midnight.
pub async fn list_page(
    signed: &SignedIn,
    by: By,
    token: &str,
    page_size: u32,
) -> PageResult<v1::ListCasesResponse> {
    let request = v1::ListCasesRequest {
        filter: Some(v1::CaseFilter { by: Some(by) }),
        page_size,
        page_token: token.to_owned(),
        ..Default::default()
    };
    match signed.call(request.clone()).await {
        Err(error) if error.is("PAGE_TOKEN_STALE") => {
            signed.call(v1::ListCasesRequest { page_token: String::new(), ..request }).await
        }
        answer => answer,
    }
}

/// Renders links to the first and next pages. The page token is appended to `address`.
pub fn pages(l: Language, address: &str, token: &str, next: &str) -> Markup {
    html! {
        @if !token.is_empty() || !next.is_empty() {
            nav.pages aria-label=(l.t("Страницы", "Pages")) {
                @if !token.is_empty() { a href=(address) { (l.t("В начало", "First page")) } }
                @if !next.is_empty() { a href=(format!("{address}{next}")) { (l.t("Дальше", "Next page")) } }
            }
        }
    }
}

fn table(signed: &SignedIn, titles: &Titles, cases: &[v1::CaseSummary]) -> PageResult<Markup> {
    let l = signed.l;
    let offset = signed.office()?.utc_offset_minutes;
    let today = time::today(offset).to_string();
    Ok(html! {
        @if !cases.is_empty() {
            table.cases {
                thead { tr {
                    th { (l.t("Дело", "Case")) } th { (l.t("Заявитель", "Applicant")) } th { (l.t("Услуга", "Service")) }
                    th { (l.t("Состояние", "State")) } th { (l.t("Срок", "Due")) }
                } }
                tbody { @for case in cases {
                    tr {
                        th scope="row" { a href=(format!("/cases/{}", case.case_id)) {
                            @if case.number.is_empty() { (l.t("черновик", "draft")) " " (time::moment(case.opened_at.as_ref(), offset)) }
                            @else { (labels::number(&case.number)) }
                        } }
                        td { (case.applicant) }
                        td { (titles.service(&case.service)) }
                        td { (labels::case(l, case.state())) }
                        td { (due(l, case.state(), case.deadline.as_ref(), &today)) }
                    }
                } }
            }
        }
    })
}

/// Renders a case's due date, with an urgency badge if the deadline is currently running.
pub fn due(l: Language, state: CaseState, deadline: Option<&v1::Deadline>, today: &str) -> Markup {
    use CaseState::{Accepted, AtAuthority, Interagency, Refused, ResultReceived};
    let runs = matches!(state, Accepted | Interagency | AtAuthority | ResultReceived | Refused);
    html! {
        @if let Some(deadline) = deadline {
            span.date { (time::day(&deadline.date)) }
            @if runs {
                // ISO dates compare chronologically as strings.
                @if deadline.passed || deadline.date.as_str() < today { " " span.tag.late { (l.t("просрочено", "overdue")) } }
                @else if deadline.date == today { " " span.tag.soon { (l.t("сегодня", "today")) } }
                @else if deadline.near { " " span.tag.soon { (l.t("скоро", "soon")) } }
            }
        }
    }
}
