//! Early warnings (R-P4), such as a growing queue or missed deadlines. The most urgent appear at the top of a
//! head's pages, and a separate page lists all of them with their cases.

use super::{StatsQuery, layout};
use crate::prelude::*;
use okno_client::v1::TroubleKind;
use std::time::Duration;

/// The maximum number of warnings above a page, so that the page itself stays visible.
const TOP_MAX: usize = 3;
/// How long a page waits for the warnings. If they take longer, the page's refresh loads them later.
const LOAD_TIMEOUT: Duration = Duration::from_millis(1_500);

fn request(office: &str) -> v1::ListSignsRequest {
    v1::ListSignsRequest { office: office.to_owned(), ..Default::default() }
}

/// Renders the warnings displayed above an office's pages. If `office` is empty, they cover all offices
/// visible to the user.
pub async fn top(visit: &Visit, office: &str) -> Html {
    let found = tokio::time::timeout(LOAD_TIMEOUT, visit.background(request(office))).await;
    let l = visit.l;
    html! {
        section #signs.unprinted aria-label=(l.t("Признаки проблем", "Early warnings")) data-refresh=(url_with("/head/signs/top", &[("office", office)])) {
            @match found {
                Ok(Ok(found)) => (first(l, office, &found)),
                Ok(Err(trouble)) if trouble.status.is_client_error() => p.calm.unknown { (trouble.text) },
                _ => p.calm.unknown { (l.t("Признаки проблем ещё считаются", "The early warnings are being calculated")) },
            }
        }
    }
}

/// Renders only the top warnings, which an open page fetches periodically.
pub async fn fragment(visit: Visit, Query(query): Query<StatsQuery>) -> PageResult<Html> {
    Ok(first(visit.l, &query.office, &visit.background(request(&query.office)).await?))
}

fn first(l: Language, office: &str, found: &v1::ListSignsResponse) -> Html {
    let all = url_with("/head/signs", &[("office", office)]);
    html! {
        @if found.signs.is_empty() { p.calm { (calm(l)) } }
        @for sign in found.signs.iter().take(TOP_MAX) {
            div.sign.urgent[sign.kind() == TroubleKind::Queue] {
                p { a href=(all) { (sign.title) } @if office.is_empty() { (place(sign)) } }
                p { (sign.grounds) }
            }
        }
        @if found.signs.len() > TOP_MAX { p { a href=(all) { (l.t("Все признаки: ", "All signs: ")) (found.total) } } }
    }
}

/// Returns the words for an absence of warnings. These are forecasts, so overdue cases raise none.
fn calm(l: Language) -> &'static str {
    l.t(
        "Новых проблем не ожидается. Уже просроченные дела здесь не учтены.",
        "No new trouble is expected. Cases that are already overdue do not count here.",
    )
}

fn place(warning: &v1::TroubleSign) -> Html {
    html! { @if !warning.office_name.is_empty() { " " small { (warning.office_name) } } }
}

pub async fn show(signed: SignedIn, Query(query): Query<StatsQuery>) -> PageResult<Html> {
    let l = signed.l;
    let found = signed.call(request(&query.office)).await?;
    let title = l.t("Признаки проблем", "Early warnings");
    let content = html! {
        @if found.signs.is_empty() { (empty_message(calm(l))) }
        @for sign in &found.signs {
            section.sign.urgent[sign.kind() == TroubleKind::Queue] {
                h2 { (sign.title) (place(sign)) }
                p { (sign.grounds) }
                (cases(&signed, sign))
                @if let Some((opens, words)) = statistics_link(&signed, sign, &query.office) { p { a href=(opens) { (words) } } }
            }
        }
        @if found.total as usize > found.signs.len() { p { (l.t("Показаны самые срочные; всего их ", "These are the most urgent of ")) (found.total) } }
        p { small { (l.t(
            "Система следит за очередью, сроками дел, ответами ведомств, отказами и черновиками. Признак появляется, только если перемену нельзя объяснить случайностью.",
            "Queues, deadlines, authorities' answers, refusals and drafts are watched. A sign appears only when chance does not explain a change.",
        )) } }
    };
    Ok(layout(&signed, &query.office, title, html! { (title) }, html! {}, content))
}

fn cases(signed: &SignedIn, warning: &v1::TroubleSign) -> Html {
    let l = signed.l;
    let day = match warning.kind() {
        TroubleKind::Deadlines => l.t("Срок", "Due"),
        TroubleKind::Authority => l.t("Запрос направлен", "Asked on"),
        TroubleKind::Refusals => l.t("Отказ готов", "Refusal ready on"),
        _ => l.t("Открыто", "Opened on"),
    };
    html! { @if !warning.cases.is_empty() {
        table {
            thead { tr { th { (l.t("Дело", "Case")) } th { (l.t("Услуга", "Service")) } th { (day) } } }
            tbody { @for case in &warning.cases {
                @let number = if case.case_number.is_empty() { l.t("Черновик", "Draft").to_owned() } else { labels::number(&case.case_number) };
                tr {
                    th scope="row" { @if signed.is(Role::Head) || signed.is(Role::Director) { a href=(format!("/cases/{}", case.case_id)) { (number) } } @else { (number) } }
                    td { (case.service) } td { (time::day(&case.day)) }
                }
            } }
        }
        @if warning.cases_total as usize > warning.cases.len() { p { small { (l.t("Показаны самые ранние; всего дел: ", "These are the earliest of ")) (warning.cases_total) } } }
    } }
}

/// Returns the URL and label of the page with the statistics behind a warning, if there is one.
fn statistics_link(
    signed: &SignedIn,
    warning: &v1::TroubleSign,
    selected_office: &str,
) -> Option<(String, &'static str)> {
    let l = signed.l;
    let office = ("office", if warning.office.is_empty() { selected_office } else { &warning.office });
    let weeks = |report: &str, by: &str, column: &str| {
        let params =
            [office, ("period", "weeks"), ("by", "week"), (by, &warning.subject), ("column", column)];
        url_with(&format!("/head/reports/{report}"), &params)
    };
    Some(match warning.kind() {
        TroubleKind::Queue if signed.is(Role::Head) => (
            url_with("/head", &[office]),
            l.t("Кто ждёт и какие окна работают", "Who waits, and which windows work"),
        ),
        TroubleKind::Queue => (
            url_with("/head/reports/waits", &[office, ("period", "today"), ("by", "hour")]),
            l.t("Ожидание сегодня по часам", "Today's waits by hour"),
        ),
        TroubleKind::Deadlines if signed.is(Role::Head) => (
            url_with("/head/deadlines", &[office, ("days", "14")]),
            l.t("Все ближайшие сроки", "All deadlines ahead"),
        ),
        TroubleKind::Authority => (
            weeks("requests", "f.authority", ""),
            l.t("Запросы и ответы по неделям", "Requests and answers by week"),
        ),
        TroubleKind::Refusals => {
            (weeks("cases", "f.service", "refusals"), l.t("Отказы по неделям", "Refusals by week"))
        }
        _ => return None,
    })
}
