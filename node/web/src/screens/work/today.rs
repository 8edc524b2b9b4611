//! The first page of an officer and of a head: what has to be done today.
//!
//! An officer sees their own cases and those of the colleagues for whom they substitute. A head sees the office's.
//! At a window the first page is the queue, with a [`reminder`] that leads here.

use super::{CaseTable, Counts, Filter, comments, filter::NOBODY, list::count, queues, team::Team};
use crate::{prelude::*, screens::names};
use futures::future::try_join_all;
use okno_client::v1::{WorkOrder, WorkUrgency};
use std::collections::BTreeSet;

/// The number of cases in a section. The table of workloads leads to the rest.
const SECTION_SIZE: u32 = 10;

/// Returns the filter for the cases that a person answers for.
fn duties(signed: &SignedIn, office: &str, team: &Team) -> v1::WorkFilter {
    let officers = if signed.is(Role::Head) { Vec::new() } else { team.duties_of(&signed.me.id) };
    v1::WorkFilter { office: office.to_owned(), officers, ..Default::default() }
}

async fn counts(signed: &SignedIn, filter: v1::WorkFilter) -> PageResult<v1::WorkCounts> {
    let request = v1::ListWorkRequest { filter: Some(filter), counts_only: true, ..Default::default() };
    Ok(signed.call(request).await?.counts.unwrap_or_default())
}

/// Renders one line about urgent work for the queue's page. A failure is only noted, because the queue must open.
pub async fn reminder(signed: &SignedIn, office: &str) -> Html {
    let l = signed.l;
    let urgent = async { counts(signed, duties(signed, office, &Team::load(signed, office).await?)).await };
    let (counts, unread) =
        match tokio::try_join!(urgent, signed.call(v1::ListUnreadCommentsRequest::default())) {
            Ok(found) => found,
            Err(error) => return error.unloaded(l.t("срочные дела", "the urgent work")),
        };
    let items: [(&str, usize); 3] = [
        (l.t("Вам написали", "Comments for you"), unread.comments.len()),
        (
            l.t("Пора передать в ведомство", "Due to be sent"),
            counts.officers.iter().map(|load| load.transfer as usize).sum(),
        ),
        (
            l.t("Срок сегодня или прошёл", "Due today or overdue"),
            counts.officers.iter().map(|load| load.due as usize).sum(),
        ),
    ];
    let items: Vec<_> = items
        .iter()
        .filter(|(_, number)| *number > 0)
        .map(|(label, number)| format!("{label}: {number}"))
        .collect();
    html! { @if !items.is_empty() { p #reminder.note { a href="/today" { (items.join(" · ")) } } } }
}

pub async fn show(signed: SignedIn) -> PageResult<Html> {
    let (l, office) = (signed.l, signed.office()?);
    let team = Team::load(&signed, &office.code).await?;
    let all = duties(&signed, &office.code, &team);
    let urgent = |urgency: WorkUrgency| v1::WorkFilter { urgency: urgency.into(), ..all.clone() };
    let counted = Counts::load(&signed).await?;
    let mut sections = vec![
        ("transfer", l.t("Пора передать в ведомство", "Due to be sent"), urgent(WorkUrgency::Transfer)),
        ("due", l.t("Срок сегодня или прошёл", "Due today or overdue"), urgent(WorkUrgency::Due)),
    ];
    for (queue, id) in queues::LISTED.into_iter().filter(|(queue, _)| counted.may_list(*queue)) {
        sections.push((id, queues::label(l, queue), v1::WorkFilter { queue: queue.into(), ..all.clone() }));
    }
    let calls: Vec<_> = sections
        .iter()
        .map(|(_, _, filter)| {
            let (filter, order) = (Some(filter.clone()), WorkOrder::Deadline.into());
            signed.call(v1::ListWorkRequest { filter, order, page_size: SECTION_SIZE, ..Default::default() })
        })
        .collect();
    let (mut lists, loads, unread, services) = tokio::try_join!(
        try_join_all(calls),
        counts(&signed, all.clone()),
        signed.call(v1::ListUnreadCommentsRequest::default()),
        names::service_titles(&signed.visit),
    )?;
    drop_repeats(&mut lists);
    let others = other_work(&signed, &office.code).await;
    let people = team.names();
    let table = CaseTable {
        l,
        services: &services,
        people: &people,
        offices: std::slice::from_ref(office),
        selectable: false,
    };
    let title = l.t("Сегодня", "Today");
    let content = html! {
        h1 { (title) ", " (time::long_day(time::today(office.utc_offset_minutes), l)) }
        @for absence in team.covered_by(&signed.me.id) {
            p.note { (l.t("Вы замещаете коллегу по ", "You substitute until ")) (time::day(&absence.last_day)) ": " (absence.person_name) }
        }
        (counted.links(l))
        (others)
        (crate::screens::desk::bookings::hindered_note(&signed, &office.code).await)
        (comments::unread(&signed, &unread, office.utc_offset_minutes))
        (workloads(l, &all, &loads, &team))
        @for ((id, heading, _), list) in sections.iter().zip(&lists) {
            @if let Some(counts) = list.counts.as_ref().filter(|counts| counts.total > 0) {
                section id=(id) {
                    h2 { (heading) " " span.count { (count(l, counts, counts.total)) } }
                    @if !list.cases.is_empty() { (table.render(&list.cases)) }
                    @if !list.next_page_token.is_empty() { p { a href="#loads" { (l.t("Остальные дела открываются из таблицы «В работе»", "The table of workloads leads to the other cases")) } } }
                }
            }
        }
        @if lists.iter().all(|list| list.cases.is_empty() && list.next_page_token.is_empty()) {
            (empty_message(l.t("Дел, которые ждут вас сегодня, нет.", "No case is waiting for you today.")))
        }
    };
    Ok(page::full(&signed, title, content))
}

/// Leaves each case only in the first section that lists it.
fn drop_repeats(lists: &mut [v1::ListWorkResponse]) {
    let mut seen = BTreeSet::new();
    for list in lists {
        let listed = list.cases.len();
        list.cases.retain(|case| seen.insert(case.case_id.clone()));
        if let Some(counts) = &mut list.counts {
            counts.total = counts.total.saturating_sub((listed - list.cases.len()) as u32);
        }
    }
}

/// Renders links to the internal requests and complaints that await this person. These lists need the cluster, so an
/// offline office has no links.
async fn other_work(signed: &SignedIn, office: &str) -> Html {
    let (l, is_head) = (signed.l, signed.is(Role::Head));
    let complaints = async {
        let request =
            v1::ListComplaintsRequest { office: office.to_owned(), pending_only: true, ..Default::default() };
        if is_head { signed.call(request).await } else { Ok(v1::ListComplaintsResponse::default()) }
    };
    let requests = signed.call(v1::ListInternalRequestsRequest { read: None, office: office.to_owned() });
    let (requests, complaints) = tokio::join!(requests, complaints);
    let (requests, no_requests) = optional(requests, l.t("внутренние запросы", "the internal requests"));
    let (complaints, no_complaints) = optional(complaints, l.t("жалобы", "the complaints"));
    let addressees = requests.requests.into_iter().filter_map(|one| one.request?.addressee);
    let requests = addressees
        .filter(|to| is_head || (to.kind() == v1::AddresseeKind::Officer && to.name == signed.me.id))
        .count();
    html! {
        (no_requests) (no_complaints)
        @if requests > 0 { p.note { a href="/requests/internal" { (l.t("Внутренние запросы без ответа: ", "Unanswered internal requests: ")) (requests) } } }
        @if !complaints.complaints.is_empty() {
            p.note { a href="/complaints" {
                (l.t("Жалобы, которые ждут ответа: ", "Complaints awaiting an answer: ")) (complaints.complaints.len())
                @if !complaints.next_page_token.is_empty() { "+" }
            } }
        }
    }
}

/// Renders the number of cases of each officer in `duties`. Every number leads to its list.
fn workloads(l: Language, duties: &v1::WorkFilter, counts: &v1::WorkCounts, team: &Team) -> Html {
    let listed = team
        .people
        .iter()
        .filter(|person| duties.officers.is_empty() || duties.officers.contains(&person.person_id));
    let mut rows: Vec<_> = listed.map(|person| (person.person_id.as_str(), person.name.as_str())).collect();
    for load in &counts.officers {
        if load.officer.is_empty() {
            rows.insert(0, ("", l.t("Не назначен", "Nobody")));
        } else if rows.iter().all(|(id, _)| *id != load.officer) {
            rows.push((&load.officer, l.t("Сотрудник не из этого офиса", "Someone outside this office")));
        }
    }
    let cell = |officer: &str, urgency: &str, number: u32| {
        let filter = Filter {
            office: duties.office.clone(),
            officer: if officer.is_empty() { NOBODY } else { officer }.to_owned(),
            urgency: urgency.to_owned(),
            order: "deadline".to_owned(),
            ..Filter::default()
        };
        html! { td.number { @if number == 0 && counts.exact { "–" } @else { a href=(filter.address()) { (count(l, counts, number)) } } } }
    };
    html! {
        section #loads {
            h2 { (l.t("В работе", "Workloads")) " " span.count { (count(l, counts, counts.total)) } }
            table.cases {
                (columns(l, &[
                    Column::Text("Ведёт", "Officer"), Column::Number("Всего дел", "Cases"), Column::Number("Пора передать", "To pass on"),
                    Column::Number("Срок сегодня или прошёл", "Due today or overdue"), Column::Number("Просрочено", "Overdue"),
                ]))
                tbody { @for (id, name) in rows {
                    @let load = counts.officers.iter().find(|load| load.officer == id).cloned().unwrap_or_default();
                    tr {
                        th scope="row" { (name) @if let Some(absence) = team.absence(l, id) { " " span.tag.soon { (absence) } } }
                        (cell(id, "", load.cases)) (cell(id, "transfer", load.transfer)) (cell(id, "due", load.due)) (cell(id, "overdue", load.overdue))
                    }
                } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_case_is_listed_once() {
        let list = |ids: &[&str]| v1::ListWorkResponse {
            cases: ids
                .iter()
                .map(|id| v1::CaseSummary { case_id: (*id).to_owned(), ..Default::default() })
                .collect(),
            counts: Some(v1::WorkCounts { total: ids.len() as u32, ..Default::default() }),
            ..Default::default()
        };
        let mut lists = [list(&["a"]), list(&["a"]), list(&["a", "b"])];
        drop_repeats(&mut lists);
        assert_eq!(lists, [list(&["a"]), list(&[]), list(&["b"])]);
    }
}
