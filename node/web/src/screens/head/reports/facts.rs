//! Lists the records behind one value of a report (its cases, visits or complaints), with a link to each.

use super::{QueryPairs, column_title, controls::Page, number, params::ReportParams};
use crate::prelude::*;

const ROWS: u32 = 100;

pub async fn show(
    signed: SignedIn,
    Path(report): Path<String>,
    Query(pairs): QueryPairs,
) -> PageResult<Html> {
    let page = Page::read(signed, &report, pairs).await?;
    let back = page.params.with(|params| params.column.clear()).address("");
    let content = html! {
        (page.filters("/facts").await)
        (page.inline_refusal(list(&page).await)?)
        p.unprinted { a href=(back) { (page.signed.l.t("Отчёт с этим отбором", "The report with these filters")) } }
    };
    Ok(page.frame(html! {}, content))
}

/// An optional column of the facts table: its title and an accessor.
type OptionalColumn = (&'static str, fn(&v1::ReportFact) -> &Option<v1::ReportKey>);

async fn list(page: &Page) -> PageResult<Html> {
    let (l, params) = (page.signed.l, &page.params);
    let request = v1::ListReportFactsRequest {
        query: Some(page.query()?),
        column: params.column.clone(),
        page_size: ROWS,
        page_token: params.page.clone(),
        ..Default::default()
    };
    let found = page.signed.call(request).await?;
    let (column, facts) = (found.column.unwrap_or_default(), &found.facts);
    let parts: [OptionalColumn; 5] = [
        (l.t("Офис", "Office"), |fact| &fact.office),
        (l.t("Услуга", "Service"), |fact| &fact.service),
        (l.t("Ведомство", "Authority"), |fact| &fact.authority),
        (l.t("Сотрудник", "Officer"), |fact| &fact.officer),
        (l.t("Подробнее", "Detail"), |fact| &fact.detail),
    ];
    // Omit columns that are empty for all facts.
    let has_values = |(_, of): &&OptionalColumn| {
        facts.iter().any(|fact| of(fact).as_ref().is_some_and(|key| !key.key.is_empty()))
    };
    let parts: Vec<&OptionalColumn> =
        parts.iter().skip(usize::from(page.office().is_some())).filter(has_values).collect();
    let valued = facts.iter().any(|fact| fact.value.is_some());
    Ok(html! {
        h2 { (column.title) " · " (page.period()?.label(l, page.today)) }
        p #counted { (l.t("Всего записей: ", "Records in all: ")) b { (found.total) } }
        @if facts.is_empty() { (empty_message(l.t("За эти дни в отчёте ничего нет", "The report has nothing for these days"))) }
        @else { div.wide tabindex="0" role="region" aria-label=(column.title) { table.facts {
            thead { tr {
                th { (l.t("Что", "What")) } th { (l.t("День", "Day")) }
                @for (title, _) in &parts { th { (title) } }
                @if valued { th.number { (column_title(l, &column)) } }
            } }
            tbody { @for fact in facts { tr {
                th scope="row" { (subject(&page.signed, fact)) }
                td { (time::day(&fact.day)) @if fact.late { " " (Tag::Plain.of(l.t("внесено позже", "recorded later"))) } }
                @for (_, of) in &parts { td { @if let Some(key) = of(fact) { (key.label) } } }
                @if valued { td.number { (number(l, column.unit(), fact.value)) } }
            } } }
        } } }
        p.turning {
            @if !params.page.is_empty() { a href=(params.with(|_| ()).address("/facts")) { (l.t("В начало", "To the beginning")) } }
            @if !found.next_page_token.is_empty() {
                a href=(ReportParams { page: found.next_page_token.clone(), ..params.clone() }.address("/facts")) { (l.t("Дальше", "Next")) }
            }
        }
    })
}

/// Renders the subject of a fact. Cases and complaints are links for heads, who work in their office.
/// Administrators and auditors see only their numbers.
fn subject(signed: &SignedIn, fact: &v1::ReportFact) -> Html {
    let l = signed.l;
    let (label, url) = if !fact.complaint_id.is_empty() {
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
    html! { @if signed.is(Role::Head) || signed.is(Role::Director) { a href=(url) { (label) } } @else { (label) } }
}
