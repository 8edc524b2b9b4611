//! The status page of a case: its state, what to do and by when, its history, and the office.

use super::{
    ReceiptForm, explain_lockout, frame, visits,
    wording::{self, StatusText},
};
use crate::{
    prelude::*,
    screens::cases::tasks,
    service_search::icon,
    ui::{hours, site::telephone},
};
use okno_client::v1::CaseState;

/// Renders the status page of a case. `done` is a success message for the action just performed, or empty.
pub(super) async fn show(visit: &Visit, asked: &ReceiptForm, done: &str) -> PageResult<Html> {
    let request = v1::GetProgressRequest { receipt: asked.receipt(), ..Default::default() };
    let progress = visit.call(request).await.map_err(explain_lockout)?;
    Ok(page(visit.l, asked, &progress, done))
}

fn page(l: Language, asked: &ReceiptForm, progress: &v1::GetProgressResponse, done: &str) -> Html {
    // A case can be rated after its result was issued, even if it has been archived since.
    let issued = progress.state() == CaseState::Issued
        || progress.history.iter().any(|entry| entry.state() == CaseState::Issued);
    let content = html! {
        @if !done.is_empty() { (note(l, true, done)) }
        (case_state(l, progress))
        @if progress.downloadable { (super::result::offer(l, asked)) }
        (visits::booked(l, asked, progress))
        @if issued {
            form.visit method="post" action="/mark" { (asked.fields()) button { (l.t("Оценить услугу", "Rate the service")) } }
        }
        dl.panel {
            dt { (l.t("Услуга", "Service")) } dd { (progress.service_name) }
            dt { (l.t("Номер дела", "Case")) } dd { (labels::number(&progress.number)) }
            @if progress.accepted_at.is_some() {
                dt { (l.t("Принято", "Taken in")) }
                dd { (time::moment(progress.accepted_at.as_ref(), progress.utc_offset_minutes)) }
            }
            @if !progress.collect_in.is_empty() { dt { (l.t("Где получить результат", "Where to collect")) } dd { (progress.collect_in) } }
        }
        (history(l, progress))
        section #office.panel {
            h2 { (progress.office_name) }
            p.line { (icon("place")) span { (progress.office_address) } }
            @if !progress.office_phone.is_empty() { p.line { (icon("phone")) span { (telephone(&progress.office_phone)) } } }
            @if !progress.office_days.is_empty() {
                h3 { (l.t("Часы работы", "Opening hours")) }
                (hours::week(l, &progress.office_days, progress.utc_offset_minutes))
            }
        }
        div.more {
            form method="post" action="/status" { (asked.fields()) button.second { (l.t("Обновить", "Refresh")) } }
            a.button.second href="/status" { (l.t("Другое дело", "Another case")) }
        }
    };
    frame(l, StatusText::of_case(l, progress).title, content)
}

/// Renders a case's state, its dates and what to do next, with the page's `h1`. It names no person,
/// so a kiosk may show it in a hall.
pub fn case_state(l: Language, progress: &v1::GetProgressResponse) -> Html {
    let (status, state) = (StatusText::of_case(l, progress), progress.state());
    html! {
        section.state data-state=(state.as_str_name()) data-refused[progress.outcome() == v1::CaseOutcome::Refusal] {
            h1 { (status.title) }
            p { (status.text) }
            @if state == CaseState::ReadyForIssue && !progress.keep_until.is_empty() {
                p { (l.t("Храним до ", "Kept until ")) strong { (time::day(&progress.keep_until)) } }
            }
            @if state == CaseState::Suspended && !progress.suspended_until.is_empty() {
                p { (l.t("Приостановлено до ", "Suspended until ")) strong { (time::day(&progress.suspended_until)) } }
            }
            @if status.waiting { @if let Some(deadline) = &progress.deadline { (due(l, deadline, progress.term_unverified)) } }
            (tasks::whereabouts(l, progress.obligations.as_ref()))
            @let advice = advice(l, progress, status.otherwise);
            @if !advice.is_empty() {
                h2 { (l.t("Что делать дальше", "What to do next")) }
                @for line in advice { p.next { (line) } }
            }
        }
    }
}

/// Returns the applicant's tasks, with who may collect. `otherwise` is said if they have none.
fn advice(l: Language, progress: &v1::GetProgressResponse, otherwise: &str) -> Vec<String> {
    let owed = progress.obligations.clone().unwrap_or_default();
    let mut lines = Vec::from_iter(tasks::advice(l, Some(&owed)).into_iter().map(str::to_owned));
    if lines.is_empty() && !otherwise.is_empty() {
        lines.push(otherwise.to_owned());
    }
    if owed.copies_left > 0 {
        let text = l.t(
            "Каждый участник получает свой экземпляр. Осталось выдать:",
            "Each party collects its own copy. Copies left:",
        );
        lines.push(format!("{text} {}.", owed.copies_left));
    }
    if owed.in_person && owed.tasks.iter().any(|task| task.papers.contains(&0)) {
        lines.push(crate::screens::rules::in_person(l).to_owned());
    }
    lines
}

/// Renders the date of the result in the words of the receipt (`libs/templates/templates/receipt.html`).
fn due(l: Language, deadline: &v1::Deadline, estimated: bool) -> Html {
    html! {
        p #due {
            @if deadline.passed { (l.t("Результат ожидался до ", "The result was due by ")) } @else { (l.t("Результат будет готов до ", "The result will be ready by ")) }
            strong { (time::day(&deadline.date)) }
            @if estimated { " " (l.t("(ориентировочно)", "(an estimate)")) }
            ". "
            @if deadline.passed {
                (l.t("Приносим извинения за задержку. Её причину можно узнать в офисе.", "We are sorry for the delay. The office can tell you its reason."))
            } @else if !deadline.provisional.is_empty() {
                (l.t("Дата может сдвинуться из-за переноса выходных дней.", "The date may move if days off are moved."))
            }
        }
    }
}

/// Renders the history, the newest entry first.
fn history(l: Language, progress: &v1::GetProgressResponse) -> Html {
    let entries = &progress.history;
    html! {
        @if !entries.is_empty() {
            section #history.panel {
                h2 { (l.t("История дела", "History")) }
                ol.history reversed { @for (at, entry) in entries.iter().enumerate().rev() {
                    @let before = entries[..at].last().map_or(CaseState::Draft, |earlier| earlier.state());
                    li {
                        small { (time::moment(entry.at.as_ref(), progress.utc_offset_minutes)) } " "
                        (wording::event(l, progress, before, entry.state()))
                    }
                } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page_after(states: &[CaseState]) -> String {
        let progress = v1::GetProgressResponse {
            state: states.last().copied().unwrap().into(),
            history: states
                .iter()
                .map(|state| v1::ProgressEntry { state: (*state).into(), at: None })
                .collect(),
            deadline: Some(v1::Deadline { date: "2026-03-16".into(), ..Default::default() }),
            term_unverified: true,
            ..Default::default()
        };
        page(Language::Russian, &ReceiptForm::default(), &progress, "").into_string()
    }

    #[test]
    fn the_date_is_worded_as_on_the_receipt() {
        let receipt = include_str!("../../../../../libs/templates/templates/receipt.html");
        let page = page_after(&[CaseState::Accepted]);
        for words in ["Результат будет готов до <strong>", "(ориентировочно)"]
        {
            assert!(receipt.contains(words) && page.contains(words), "{words}");
        }
        assert!(page.contains("16.03.2026"));
    }

    #[test]
    fn an_archived_case_can_be_rated_if_its_result_was_issued() {
        let offers_rating = |end: CaseState| {
            page_after(&[CaseState::Accepted, end, CaseState::Archived]).contains("action=\"/mark\"")
        };
        assert!(offers_rating(CaseState::Issued) && !offers_rating(CaseState::Withdrawn));
    }

    #[test]
    fn an_applicant_does_not_read_of_the_archive() {
        let page = page_after(&[CaseState::Accepted, CaseState::Issued, CaseState::Archived]);
        assert!(page.contains("Мы закрыли дело") && !page.contains("архив"), "{page}");
    }

    #[test]
    fn the_history_tells_a_return_from_an_acceptance() {
        let page = page_after(&[CaseState::Accepted, CaseState::AtAuthority, CaseState::Accepted]);
        let places =
            ["вернуло документы", "Мы передали", "Мы приняли"].map(|words| page.find(words).unwrap());
        assert!(places.is_sorted(), "the newest entry comes first");
    }
}
