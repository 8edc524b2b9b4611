//! Lists behaviour that deserves a question.

use super::{
    CASES_SHOWN, PAGE, caller, case_links, enter, frame, input, period, period_fields, result_or_refusal,
    warnings, whole_number,
};
use crate::{prelude::*, screens::registers::next_page_link};

pub(super) async fn show(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let found = result_or_refusal(l, found(&signed, &query, offset).await)?;
    let content = html! {
        p { (l.t("Без дат показаны последние 7 дней. Находка — повод задать вопрос, а не доказательство.", "Without dates, the last 7 days are shown. A finding is a reason to ask, not a proof.")) }
        form.days.unprinted method="get" action="/audit/unusual" {
            (period_fields(l, &query))
            (input(&query, "cases", l.t("Допустимо дел без талона в день", "Cases allowed a day without a ticket"), l.t("обычно 30", "30 by default")))
            button { (l.t("Показать", "Show")) }
        }
        (found)
    };
    Ok(frame(&signed, "/audit/unusual", content))
}

async fn found(signed: &SignedIn, query: &Posted, offset: i32) -> PageResult<Html> {
    let l = signed.l;
    let cases_without_ticket = whole_number(l, query, "cases", 0)?;
    let found = signed
        .call(v1::ListUnusualActivityRequest { period: period(l, query, offset)?, cases_without_ticket })
        .await?;
    let (start, size) = (query.number::<usize>("page").min(found.findings.len()), PAGE as usize);
    let next = if start + size < found.findings.len() { (start + size).to_string() } else { String::new() };
    let (from, to, cases) = (query.text("from"), query.text("to"), query.text("cases"));
    Ok(html! {
        (warnings(l, &found.warnings))
        @if found.findings.is_empty() { (empty_message(l.t("Ничего необычного не найдено.", "Nothing unusual was found."))) } @else {
            table #unusual {
                (columns(l, &[
                    Column::Text("День", "Day"), Column::Text("Кто", "Who"), Column::Text("Что", "What"),
                    Column::Number("Сколько", "Count"), Column::Text("Дела", "Cases"),
                ]))
                tbody { @for one in found.findings.iter().skip(start).take(size) { tr {
                    td { (time::day(&one.day)) }
                    td { a href=(url_with("/audit", &[("principal", &one.principal), ("from", &one.day), ("to", &one.day)])) {
                        (caller(l, &one.principal, &one.principal_name))
                    } }
                    td { (one.description) } td.number { (one.count) } td { (case_links(l, &one.cases, CASES_SHOWN)) }
                } } }
            }
        }
        (next_page_link(l, "/audit/unusual", &[("from", &from), ("to", &to), ("cases", &cases)], &next))
    })
}
