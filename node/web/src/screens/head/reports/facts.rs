//! Lists the records behind one value of a report (its cases, visits or complaints), with a link to each.

use super::{Asks, controls::Page, number, params::Wish, titled};
use crate::{
    error::Shown,
    ui::{labels, parts::nothing, time},
    visit::Signed,
};
use axum::extract::{Path, Query};
use maud::{Markup, html};
use okno_client::v1;

const ROWS: u32 = 100;

pub async fn show(signed: Signed, Path(report): Path<String>, Query(asks): Asks) -> Shown<Markup> {
    let page = Page::read(signed, &report, asks).await?;
    let back = page.wish.with(|wish| wish.column.clear()).address("");
    let content = html! {
        (page.filters("/facts").await)
        (page.or_words(list(&page).await)?)
        p.unprinted { a href=(back) { (page.signed.l.t("Отчёт с этим отбором", "The report with these filters")) } }
    };
    Ok(page.frame(html! {}, content))
}

/// An optional column of the facts table: its title and an accessor.
type Part = (&'static str, fn(&v1::ReportFact) -> &Option<v1::ReportKey>);

async fn list(page: &Page) -> Shown<Markup> {
    let (l, wish) = (page.signed.l, &page.wish);
    let request = v1::ListReportFactsRequest {
        query: Some(page.query()?),
        column: wish.column.clone(),
        page_size: ROWS,
        page_token: wish.page.clone(),
        ..Default::default()
    };
    let found = page.signed.call(request).await?;
    let (column, facts) = (found.column.unwrap_or_default(), &found.facts);
    let parts: [Part; 5] = [
        (l.t("Офис", "Office"), |fact| &fact.office),
        (l.t("Услуга", "Service"), |fact| &fact.service),
        (l.t("Ведомство", "Authority"), |fact| &fact.authority),
        (l.t("Сотрудник", "Officer"), |fact| &fact.officer),
        (l.t("Подробнее", "Detail"), |fact| &fact.detail),
    ];
    // Omit columns that are empty for all facts.
    let says =
        |(_, of): &&Part| facts.iter().any(|fact| of(fact).as_ref().is_some_and(|key| !key.key.is_empty()));
    let parts: Vec<&Part> = parts.iter().skip(usize::from(page.office().is_some())).filter(says).collect();
    let valued = facts.iter().any(|fact| fact.value.is_some());
    Ok(html! {
        h2 { (column.title) " · " (page.period()?.words(l, page.today)) }
        p #counted { (l.t("Всего записей: ", "Records in all: ")) b { (found.total) } }
        @if facts.is_empty() { (nothing(l.t("За эти дни в отчёте ничего нет", "The report has nothing for these days"))) }
        @else { div.wide tabindex="0" role="region" aria-label=(column.title) { table.facts {
            thead { tr {
                th { (l.t("Что", "What")) } th { (l.t("День", "Day")) }
                @for (title, _) in &parts { th { (title) } }
                @if valued { th.number { (titled(l, &column)) } }
            } }
            tbody { @for fact in facts { tr {
                th scope="row" { (subject(&page.signed, fact)) }
                td { (time::day(&fact.day)) @if fact.late { " " span.tag { (l.t("внесено позже", "recorded later")) } } }
                @for (_, of) in &parts { td { @if let Some(key) = of(fact) { (key.label) } } }
                @if valued { td.number { (number(l, column.unit(), fact.value)) } }
            } } }
        } } }
        p.turning {
            @if !wish.page.is_empty() { a href=(wish.with(|_| ()).address("/facts")) { (l.t("В начало", "To the beginning")) } }
            @if !found.next_page_token.is_empty() {
                a href=(Wish { page: found.next_page_token.clone(), ..wish.clone() }.address("/facts")) { (l.t("Дальше", "Next")) }
            }
        }
    })
}

/// Renders the subject of a fact. Cases and complaints are links for heads, who work in their office.
/// Region-wide roles see only their numbers.
fn subject(signed: &Signed, fact: &v1::ReportFact) -> Markup {
    let l = signed.l;
    let (words, opens) = if !fact.complaint_id.is_empty() {
        (l.t("Жалоба", "Complaint").to_owned(), format!("/complaints/{}", fact.complaint_id))
    } else if !fact.case_id.is_empty() {
        let number = if fact.case_number.is_empty() {
            l.t("Дело", "Case").to_owned()
        } else {
            labels::number(&fact.case_number)
        };
        (number, format!("/cases/{}", fact.case_id))
    } else if !fact.ticket.is_empty() {
        return html! { (l.t("Талон ", "Ticket ")) (fact.ticket) };
    } else {
        return html! { (if fact.kind == "consultation" { l.t("Консультация", "Consultation") } else { l.t("Запись", "Record") }) };
    };
    html! { @if signed.is("head") { a href=(opens) { (words) } } @else { (words) } }
}
