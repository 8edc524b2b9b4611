//! The page of cases: a search, and below it either its results or the filtered list.

use super::find::{SearchResults, find, search_box};
use crate::{
    prelude::*,
    screens::{
        names,
        work::{self, CaseTable, Filter},
    },
};
use okno_client::v1::{CaseState, case_filter::By};

pub fn routes() -> Pages {
    Pages::new().route("/cases", CASE_READERS, get_post(show, show)).route(
        "/cases/find",
        CASE_READERS,
        get_post(found, found),
    )
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct ListQuery {
    pub find: String,
    /// The text of the header's search, which is always sent with Enter.
    pub sought: String,
    /// A flag sent when the user presses Enter. It makes a full case number open that case.
    pub open: String,
    /// The page token.
    pub page: String,
}

async fn show(signed: SignedIn, Query(filter): Query<Filter>, Form(query): Form<ListQuery>) -> PageResult {
    let l = signed.l;
    let typed = if query.sought.is_empty() { query.find.trim() } else { query.sought.trim() };
    let body = if typed.is_empty() {
        work::filtered(&signed, filter, &query.page).await?
    } else {
        let found = find(&signed, typed).await?;
        if let ([case], true, false) =
            (found.cases.as_slice(), found.exact, query.open.is_empty() && query.sought.is_empty())
        {
            return Ok(Redirect::to(&format!("/cases/{}", case.case_id)).into_response());
        }
        results(&signed, &found).await?
    };
    let title = l.t("Дела", "Cases");
    let content = html! {
        div.headline { h1 { (title) } (search_box(l, "/cases", typed)) }
        @if signed.is(Role::Director) {
            p.subject { (l.t("По фамилии и телефону дела ищут только сотрудники офисов.", "Only the staff of offices search by name and telephone.")) }
        }
        div #found { (body) }
    };
    Ok(page::full(&signed, title, content).into_response())
}

/// Renders the search results while the user types, or the default list if the box is empty.
async fn found(signed: SignedIn, Form(query): Form<ListQuery>) -> PageResult<Html> {
    match query.find.trim() {
        "" => work::filtered(&signed, Filter::default(), "").await,
        typed => results(&signed, &find(&signed, typed).await?).await,
    }
}

async fn results(signed: &SignedIn, found: &SearchResults) -> PageResult<Html> {
    let (l, visit) = (signed.l, &signed.visit);
    let office = signed.office().map_or("", |office| office.code.as_str());
    let (services, people) = tokio::try_join!(names::service_titles(visit), names::people(visit, office))?;
    let offices = work::offices(signed).await?;
    let table = CaseTable { l, services: &services, people: &people, offices: &offices, selectable: false };
    Ok(html! { (table.render(&found.cases)) (found.remarks(l)) })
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
        Err(error) if error.is(reason::PAGE_TOKEN_STALE) => {
            signed.call(v1::ListCasesRequest { page_token: String::new(), ..request }).await
        }
        answer => answer,
    }
}

/// Renders links to the first and next pages. The page token is appended to `address`.
pub fn pages(l: Language, address: &str, token: &str, next: &str) -> Html {
    html! {
        @if !token.is_empty() || !next.is_empty() {
            nav.pages aria-label=(l.t("Страницы", "Pages")) {
                @if !token.is_empty() { a href=(address) { (l.t("В начало", "First page")) } }
                @if !next.is_empty() { a href=(format!("{address}{next}")) { (l.t("Дальше", "Next page")) } }
            }
        }
    }
}

/// Renders a case's due date, with an urgency badge if the deadline is currently running.
pub fn due(l: Language, state: CaseState, deadline: Option<&v1::Deadline>, today: &str) -> Html {
    use CaseState::{Accepted, AtAuthority, Interagency, Refused, ResultReceived};
    let runs = matches!(state, Accepted | Interagency | AtAuthority | ResultReceived | Refused);
    html! {
        @if let Some(deadline) = deadline {
            span.date { (time::day(&deadline.date)) }
            @if runs {
                // ISO dates compare chronologically as strings.
                @if deadline.passed || deadline.date.as_str() < today { " " (Tag::Late.of(l.t("просрочено", "overdue"))) }
                @else if deadline.date == today { " " (Tag::Soon.of(l.t("сегодня", "today"))) }
                @else if deadline.near { " " (Tag::Soon.of(l.t("скоро", "soon"))) }
            }
        }
    }
}
