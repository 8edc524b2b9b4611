//! The director's first page: complaints that wait, early warnings, and the late cases of each office.

use super::early_warnings;
use crate::{prelude::*, screens::directory};
use futures::future::try_join_all;

/// The number of offices on a page. Each takes one call.
const OFFICES_PER_PAGE: usize = 25;
/// The number of these calls that run at once.
const CALLS_AT_ONCE: usize = 5;

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct PageQuery {
    /// The index of the page of offices, from 0.
    page: usize,
}

/// Renders the counts of an office's unfinished cases, or of the whole network's if `office` is empty.
async fn row(signed: &SignedIn, office: &str, name: &str, phone: &str) -> PageResult<Html> {
    let filter = Some(v1::WorkFilter { office: office.to_owned(), ..Default::default() });
    let request = v1::ListWorkRequest { filter, counts_only: true, ..Default::default() };
    let counts = signed.call(request).await?.counts.unwrap_or_default();
    let sum = |count: fn(&v1::OfficerLoad) -> u32| counts.officers.iter().map(count).sum::<u32>();
    let cells =
        [("", counts.total), ("overdue", sum(|one| one.overdue)), ("transfer", sum(|one| one.transfer))];
    Ok(html! { tr {
        th scope="row" { (name) }
        @for (urgency, count) in cells {
            td { a href=(url_with("/cases", &[("office", office), ("urgency", urgency)])) { (count) @if !counts.exact { "+" } } }
        }
        td { (phone) }
    } })
}

/// `GET /director`.
pub async fn show(signed: SignedIn, Query(query): Query<PageQuery>) -> PageResult<Html> {
    let l = signed.l;
    let mut offices = directory::all_offices(&signed).await?.to_vec();
    offices.sort_by(|one, other| one.name.cmp(&other.name));
    let mut rows = vec![row(&signed, "", l.t("Вся сеть", "The whole network"), "").await?];
    for batch in offices.chunks(OFFICES_PER_PAGE).nth(query.page).unwrap_or_default().chunks(CALLS_AT_ONCE) {
        let mut calls = Vec::new();
        for office in batch {
            let phone = office.details.as_ref().map_or("", |details| details.phone.as_str());
            calls.push(row(&signed, &office.code, &office.name, phone));
        }
        rows.extend(try_join_all(calls).await?);
    }
    let complaints =
        every!(signed.call, ListComplaintsRequest { all_offices: true, pending_only: true }, complaints);
    let warnings = early_warnings::top(&signed.visit, "").await;
    let (title, pages) = (l.t("Сеть сегодня", "The network today"), offices.len().div_ceil(OFFICES_PER_PAGE));
    let content = html! {
        h1 { (title) }
        (warnings)
        p #complaints { a href="/complaints" { (l.t("Жалобы, которые ждут ответа: ", "Complaints that await an answer: ")) (complaints.len()) } }
        table #network {
            (columns(l, &[
                Column::Text("Офис", "Office"), Column::Text("Дел в работе", "Cases in progress"), Column::Text("Просрочено", "Overdue"),
                Column::Text("Пора передать в ведомство", "Due to be sent"), Column::Text("Телефон", "Telephone"),
            ]))
            tbody { @for row in rows { (row) } }
        }
        @if pages > 1 {
            nav.choices aria-label=(l.t("Страницы", "Pages")) {
                @for page in 0..pages { a href=(format!("/director?page={page}")) aria-current=[(page == query.page).then_some("page")] { (page + 1) } }
            }
        }
    };
    Ok(page::figures(&signed, title, content))
}
