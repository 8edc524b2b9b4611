//! Early warnings (R-P4), such as a growing queue or missed deadlines. The most urgent appear at the top of a
//! head's pages, and a separate page lists all of them with their cases.

use super::{Ask, reports, surround};
use crate::{
    error::Shown,
    screens::address,
    ui::{Language, labels, parts::nothing, time},
    visit::{Signed, Visit},
};
use axum::extract::Query;
use maud::{Markup, html};
use okno_client::v1::{self, TroubleKind};
use std::time::Duration;

/// The maximum number of warnings above a page, so that the page itself stays visible.
const AT_TOP: usize = 3;
/// How long a page waits for the warnings. If they take longer, the page's refresh loads them later.
const PATIENCE: Duration = Duration::from_millis(1_500);

fn request(office: &str) -> v1::ListSignsRequest {
    v1::ListSignsRequest { office: office.to_owned(), ..Default::default() }
}

/// Renders the warnings displayed above an office's pages. If `office` is empty, they cover all offices
/// visible to the user.
pub async fn top(visit: &Visit, office: &str) -> Markup {
    let found = tokio::time::timeout(PATIENCE, visit.background(request(office))).await;
    let l = visit.l;
    html! {
        section #signs.unprinted aria-label=(l.t("Признаки проблем", "Signs of trouble")) data-refresh=(address("/head/signs/top", &[("office", office)])) {
            @match found {
                Ok(Ok(found)) => (first(l, office, &found)),
                Ok(Err(trouble)) if trouble.status.is_client_error() => p.calm.unknown { (trouble.text) },
                _ => p.calm.unknown { (l.t("Признаки проблем ещё считаются", "Signs of trouble are being worked out")) },
            }
        }
    }
}

/// Renders only the top warnings, which an open page fetches periodically.
pub async fn part(visit: Visit, Query(ask): Query<Ask>) -> Shown<Markup> {
    Ok(first(visit.l, &ask.office, &visit.background(request(&ask.office)).await?))
}

fn first(l: Language, office: &str, found: &v1::ListSignsResponse) -> Markup {
    let all = address("/head/signs", &[("office", office)]);
    html! {
        @if found.signs.is_empty() { p.calm { (l.t("Признаков проблем нет", "No signs of trouble")) } }
        @for sign in found.signs.iter().take(AT_TOP) {
            div.sign.urgent[sign.kind() == TroubleKind::Queue] {
                p { a href=(all) { (sign.title) } @if office.is_empty() { (place(sign)) } }
                p { (sign.grounds) }
            }
        }
        @if found.signs.len() > AT_TOP { p { a href=(all) { (l.t("Все признаки: ", "All signs: ")) (found.total) } } }
    }
}

fn place(sign: &v1::TroubleSign) -> Markup {
    html! { @if !sign.office_name.is_empty() { " " small { (sign.office_name) } } }
}

pub async fn show(signed: Signed, Query(ask): Query<Ask>) -> Shown<Markup> {
    signed.needs(reports::READERS)?;
    let l = signed.l;
    let found = signed.call(request(&ask.office)).await?;
    let title = l.t("Признаки проблем", "Signs of trouble");
    let content = html! {
        @if found.signs.is_empty() { (nothing(l.t("Признаков проблем нет", "No signs of trouble"))) }
        @for sign in &found.signs {
            section.sign.urgent[sign.kind() == TroubleKind::Queue] {
                h2 { (sign.title) (place(sign)) }
                p { (sign.grounds) }
                (cases(&signed, sign))
                @if let Some((opens, words)) = figures(&signed, sign, &ask.office) { p { a href=(opens) { (words) } } }
            }
        }
        @if found.total as usize > found.signs.len() { p { (l.t("Показаны самые срочные; всего их ", "These are the most urgent of ")) (found.total) } }
        p { small { (l.t(
            "Система следит за очередью, сроками дел, ответами ведомств, отказами и черновиками. Признак появляется, только если перемену нельзя объяснить случайностью.",
            "Queues, deadlines, authorities' answers, refusals and drafts are watched. A sign appears only when chance does not explain a change.",
        )) } }
    };
    Ok(surround(&signed, &ask.office, title, html! { (title) }, html! {}, content))
}

fn cases(signed: &Signed, sign: &v1::TroubleSign) -> Markup {
    let l = signed.l;
    let day = match sign.kind() {
        TroubleKind::Deadlines => l.t("Срок", "Due"),
        TroubleKind::Authority => l.t("Запрос направлен", "Asked on"),
        TroubleKind::Refusals => l.t("Отказ готов", "Refusal ready on"),
        _ => l.t("Открыто", "Opened on"),
    };
    html! { @if !sign.cases.is_empty() {
        table {
            thead { tr { th { (l.t("Дело", "Case")) } th { (l.t("Услуга", "Service")) } th { (day) } } }
            tbody { @for case in &sign.cases {
                @let number = if case.case_number.is_empty() { l.t("Черновик", "Draft").to_owned() } else { labels::number(&case.case_number) };
                tr {
                    th scope="row" { @if signed.is("head") { a href=(format!("/cases/{}", case.case_id)) { (number) } } @else { (number) } }
                    td { (case.service) } td { (time::day(&case.day)) }
                }
            } }
        }
        @if sign.cases_total as usize > sign.cases.len() { p { small { (l.t("Показаны самые ранние; всего дел: ", "These are the earliest of ")) (sign.cases_total) } } }
    } }
}

/// Returns the URL and label of the page with the statistics behind a warning, if there is one.
fn figures(signed: &Signed, sign: &v1::TroubleSign, asked: &str) -> Option<(String, &'static str)> {
    let l = signed.l;
    let office = ("office", if sign.office.is_empty() { asked } else { &sign.office });
    let weeks = |report: &str, by: &str, column: &str| {
        let asks = [office, ("period", "weeks"), ("by", "week"), (by, &sign.subject), ("column", column)];
        address(&format!("/head/reports/{report}"), &asks)
    };
    Some(match sign.kind() {
        TroubleKind::Queue if signed.is("head") => (
            address("/head", &[office]),
            l.t("Кто ждёт и какие окна работают", "Who waits, and which windows work"),
        ),
        TroubleKind::Queue => (
            address("/head/reports/waits", &[office, ("period", "today"), ("by", "hour")]),
            l.t("Ожидание сегодня по часам", "Today's waits by hour"),
        ),
        TroubleKind::Deadlines if signed.is("head") => (
            address("/head/deadlines", &[office, ("days", "14")]),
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
