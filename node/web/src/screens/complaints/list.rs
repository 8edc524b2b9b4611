//! The complaints that need work, and the journal and counts of a period. The director sees those of all offices.

use super::{GROUNDS, OUTCOMES, Outcome, due, label_of};
use crate::{
    prelude::*,
    screens::{directory, registers::next_page_link},
};

/// Returns the offices whose complaints the user sees, and the code to ask for, which is empty for all of them.
async fn offices(signed: &SignedIn) -> PageResult<(std::sync::Arc<[v1::Office]>, String)> {
    if signed.is(Role::Director) {
        return Ok((directory::all_offices(signed).await?, String::new()));
    }
    let own = signed.office()?;
    Ok(([own.clone()].into(), own.code.clone()))
}

fn table(l: Language, id: &str, complaints: &[v1::Complaint], offices: &[v1::Office]) -> Html {
    html! {
        table id=(id) {
            thead { tr {
                th { "№" } @if offices.len() > 1 { th { (l.t("Офис", "Office")) } }
                th { (l.t("Зарегистрирована", "Registered")) } th { (l.t("Кто", "Who")) } th { (l.t("На что", "About")) }
                th { (l.t("Срок", "Due")) } th { (l.t("Итог", "Outcome")) }
            } }
            tbody { @for one in complaints { tr {
                th scope="row" { a href=(format!("/complaints/{}", one.complaint_id)) { span.unseen { (l.t("Жалоба ", "Complaint ")) } (one.number) } }
                @if offices.len() > 1 { td { (offices.iter().find(|office| office.code == one.office).map_or(&one.office, |office| &office.name)) } }
                td { (time::day(&one.registered_on)) }
                td { (one.complainant) }
                td { (label_of(l, &GROUNDS, &one.ground())) }
                td { (due(l, one)) }
                td { @if one.outcome() == Outcome::Unspecified { (l.t("на рассмотрении", "open")) } @else { (label_of(l, &OUTCOMES, &one.outcome())) } }
            } } }
        }
    }
}

pub async fn open(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, (offices, office)) = (signed.l, offices(&signed).await?);
    let list = v1::ListComplaintsRequest {
        all_offices: office.is_empty(),
        office,
        // Nodes below feature level 9 may not know `pending_only`.
        open_only: !signed.has_editions(),
        pending_only: true,
        page_size: 200,
        page_token: query.text("page"),
        ..Default::default()
    };
    let found = signed.call(list).await?;
    let (open, unsent): (Vec<_>, Vec<_>) =
        found.complaints.into_iter().partition(|one| one.outcome() == Outcome::Unspecified);
    let title = l.t("Жалобы на рассмотрении", "Open complaints");
    let content = html! {
        div.bar { h1 { (title) } @if !signed.is(Role::Director) { a.button href="/complaints/new" { (l.t("Записать жалобу", "Record a complaint")) } } }
        @if !open.is_empty() { (table(l, "complaints", &open, &offices)) }
        @else if found.next_page_token.is_empty() { (empty_message(l.t("Нерассмотренных жалоб нет.", "No complaint is open."))) }
        @if !unsent.is_empty() { h2 { (l.t("Ответ ещё не отправлен", "The answer is not sent yet")) } (table(l, "unsent", &unsent, &offices)) }
        (next_page_link(l, "/complaints", &[], &found.next_page_token))
        p { a href="/complaints/period" { (l.t("Все жалобы и итоги за период", "All complaints, and totals for a period")) } }
    };
    Ok(page::full(&signed, title, content))
}

pub async fn period(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, (offices, office)) = (signed.l, offices(&signed).await?);
    let today = time::today(offices.iter().map(|office| office.utc_offset_minutes).max().unwrap_or(0));
    let day = |name, usual: jiff::civil::Date| {
        if query.has(name) { query.text(name) } else { time::day(&usual.to_string()) }
    };
    let (all_offices, from, to) = (office.is_empty(), day("from", today.first_of_year()), day("to", today));
    let count = v1::GetComplaintCountsRequest {
        read: None,
        all_offices,
        office: office.clone(),
        from: from.clone(),
        to: to.clone(),
    };
    let (page_token, days) = (query.text("page"), [("from", from.as_str()), ("to", to.as_str())]);
    let list = v1::ListComplaintsRequest {
        office,
        from: from.clone(),
        to: to.clone(),
        all_offices,
        page_token,
        ..Default::default()
    };
    let found = tokio::try_join!(signed.call(count), signed.call(list)).map_err(PageError::placed);
    let wrong =
        |name: &str| found.as_ref().err().and_then(|error| error.fields.get(name)).map_or("", String::as_str);
    if let Err(error) = &found
        && error.fields.is_empty()
    {
        return Err(error.clone());
    }
    let line = |name: &str, count: &v1::ComplaintCount| {
        html! { tr {
            th scope="row" { (name) }
            @for number in [count.registered, count.open, count.upheld, count.partly_upheld, count.rejected, count.unanswered, count.forwarded, count.overdue] { td.number { (number) } }
        } }
    };
    let title = l.t("Жалобы за период", "Complaints by period");
    let content = html! {
        h1 { (title) }
        form.days.unprinted method="get" action="/complaints/period" {
            (field(Field { name: "from", label: l.t("Зарегистрированы с", "Registered from"), value: &from, error: wrong("from"), ..Field::default() }))
            (field(Field { name: "to", label: l.t("по", "to"), value: &to, error: wrong("to"), ..Field::default() }))
            button { (l.t("Показать", "Show")) }
        }
        @if let Ok((counts, listed)) = &found {
            table #counts {
                thead { tr {
                    th { (l.t("На что", "About")) } th.number { (l.t("Всего", "All")) } th.number { (l.t("На рассмотрении", "Open")) }
                    @for (_, russian, english) in OUTCOMES { th.number { (l.t(russian, english)) } }
                    th.number { (l.t("Из всех с нарушением срока", "Of all, overdue")) }
                } }
                tbody { @for count in &counts.grounds { (line(label_of(l, &GROUNDS, &count.ground()), count)) } }
                tfoot { (line(l.t("Итого", "Total"), &counts.all.unwrap_or_default())) }
            }
            @if !listed.complaints.is_empty() { h2 { (l.t("Журнал", "Journal")) } (table(l, "complaints", &listed.complaints, &offices)) }
            (next_page_link(l, "/complaints/period", &days, &listed.next_page_token))
        }
    };
    Ok(page::full(&signed, title, content))
}
