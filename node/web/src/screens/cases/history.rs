//! A case's history in the staff's own terms, newest event first (R-C2).

use super::{applicant::Label, catalogue::Catalogue, internal};
use crate::prelude::*;
use okno_client::v1::{CaseState, Route};
use std::collections::BTreeMap;

/// Fetches a case's whole history, oldest first. Returns `None` if the office is offline, because its server
/// does not have the cluster's journal.
pub async fn events(signed: &SignedIn, id: &str) -> PageResult<Option<Vec<v1::JournalEvent>>> {
    let mut events = Vec::new();
    let mut page_token = String::new();
    loop {
        let request = v1::GetCaseHistoryRequest {
            case_id: id.to_owned(),
            page_size: 500,
            page_token,
            ..Default::default()
        };
        let page = match signed.call(request).await {
            Err(error) if error.needs_link() => return Ok(None),
            page => page?,
        };
        events.extend(page.events);
        page_token = page.next_page_token;
        if page_token.is_empty() {
            return Ok(Some(events));
        }
    }
}

/// Builds a partial history from the case record alone: its opening and its steps.
pub fn of_steps(case: &v1::Case) -> Vec<v1::JournalEvent> {
    let (time, actor) = (case.opened_at, case.opened_by.clone());
    let opened = v1::JournalEvent { kind: "opened".to_owned(), time, actor, ..Default::default() };
    let steps = case.steps.iter().map(|step| v1::JournalEvent {
        kind: "stepped".to_owned(),
        time: step.time,
        actor: step.actor.clone(),
        text: step.step.clone(),
        details: [("step".to_owned(), step.step.clone()), ("note".to_owned(), step.note.clone())].into(),
        ..Default::default()
    });
    std::iter::once(opened).chain(steps).collect()
}

/// Formats a time of the case. What an imported case brought with it has only a day.
pub fn moment(case: &v1::Case, at: Option<&prost_types::Timestamp>, offset: i32) -> String {
    if !case.opened_on.is_empty() && at == case.opened_at.as_ref() {
        time::day(&case.opened_on)
    } else {
        time::moment(at, offset)
    }
}

/// Parses a case state as journal events name it, e.g. `at-authority`.
pub fn state(name: &str) -> CaseState {
    let name = format!("CASE_STATE_{}", name.replace('-', "_").to_uppercase());
    CaseState::from_str_name(&name).unwrap_or_default()
}

/// The history label of each completed step, by step name.
const STEPS: [(&str, Label); 20] = [
    ("accept", ("Документы приняты", "Documents accepted")),
    ("request-interagency", ("Направлен межведомственный запрос", "Interagency request sent")),
    ("interagency-answered", ("Получен ответ на запрос", "Interagency request answered")),
    ("send-to-authority", ("Передано в ведомство", "Sent to the authority")),
    ("suspend", ("Приостановлено", "Suspended")),
    ("resume", ("Возобновлено", "Resumed")),
    ("receive-result", ("Получен результат", "Result received")),
    ("receive-refusal", ("Ведомство отказало", "The authority refused")),
    ("make-ready", ("Готово к выдаче", "Ready to hand out")),
    ("issue", ("Выдано", "Handed out")),
    ("withdraw", ("Отозвано заявителем", "Withdrawn by the applicant")),
    ("refuse-application", ("Отказано в приёме", "Application refused")),
    (
        "return-for-correction",
        ("Ведомство вернуло на исправление", "Returned by the authority for correction"),
    ),
    (
        "register-result",
        ("Результат зарегистрирован и готов к выдаче", "Result registered and ready to hand out"),
    ),
    ("mark-unclaimed", ("Не востребовано", "Unclaimed")),
    ("archive", ("Сдано в архив", "Archived")),
    ("hand-out", ("Выдан экземпляр участника", "A party's copy handed out")),
    ("annul", ("Аннулировано", "Annulled")),
    ("extend", ("Срок продлён", "Term extended")),
    ("recount", ("Срок пересчитан", "Term recalculated")),
];

pub fn section(
    l: Language,
    case: &v1::Case,
    events: &[v1::JournalEvent],
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
    offset: i32,
    partial: bool,
) -> Html {
    // Hide internal events, which mean nothing to an officer. A refused application is already displayed
    // through its step.
    let internal = [
        "application_refused",
        "number_given",
        "ticket_answered",
        "listed",
        "timers_set",
        "noticed",
        "keys_listed",
        "copies_listed",
        "ledger_changed",
        "comment_read",
    ];
    let visible = events.iter().filter(|event| !internal.contains(&event.kind.as_str()));
    let visible: Vec<_> = visible.collect();
    // Merge documents that were accepted together into one line.
    let together = |one: &&v1::JournalEvent, next: &&v1::JournalEvent| {
        one.kind == "document_added" && next.kind == one.kind && next.actor == one.actor
    };
    html! {
        section #history.panel {
            h2 { (l.t("История", "History")) }
            @if partial { p.waits { (l.t("Без связи история неполная: видны только шаги дела.", "Without the line the history is partial: only the steps are seen.")) } }
            ol.timeline { @for events in visible.chunk_by(together).rev() {
                li {
                    time { (moment(case, events[0].time.as_ref(), offset)) }
                    div { (describe(l, case, events, catalogue, people)) }
                    small { (who(l, events[0].actor.as_ref(), people)) }
                }
            } }
        }
    }
}

/// Describes one history line. `events` has several elements only for documents that were accepted together.
fn describe(
    l: Language,
    case: &v1::Case,
    events: &[&v1::JournalEvent],
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
) -> Html {
    let event = events[0];
    let detail = |name: &str| event.details.get(name).map_or("", String::as_str);
    match event.kind.as_str() {
        "opened" => html! { p { (l.t("Дело открыто", "Case opened")) } },
        "document_added" => {
            let kinds = events.iter().filter_map(|event| event.details.get("kind"));
            let names: Vec<_> = kinds
                .map(|kind| {
                    if kind == "result" {
                        l.t("Результат услуги", "Result of the service")
                    } else {
                        catalogue.document(kind)
                    }
                })
                .collect();
            html! { p { (l.t("Добавлено в дело: ", "Added to the case: ")) (names.join(", ")) } }
        }
        "officer_set" if !detail("officer").is_empty() => {
            let officer = detail("officer");
            html! { p { (l.t("Дело ведёт ", "The case is with ")) (people.get(officer).map_or(officer, String::as_str)) } }
        }
        "stepped" => {
            let step = detail("step");
            let internal = internal_request(case, event);
            let known = step_label(case.route(), step, internal.is_some());
            let due = ["accept", "resume"].contains(&step).then(|| time::day(detail("deadline")));
            html! {
                p {
                    strong { (known.map_or(event.text.as_str(), |words| l.t(words.0, words.1))) }
                    @if let Some(due) = due.filter(|due| !due.is_empty()) { ", " (l.t("срок", "due")) " " (due) }
                }
                @match internal {
                    Some(one) => p { (internal::recipient(l, one, catalogue, people)) ": " (one.subject) },
                    None => p { (remark(l, step, detail("note"), catalogue)) },
                }
            }
        }
        _ => html! { p { (event.text) } },
    }
}

/// Returns the internal request that an event sent, if it sent one.
fn internal_request<'a>(case: &'a v1::Case, event: &v1::JournalEvent) -> Option<&'a v1::InteragencyRequest> {
    event.details.get("step").filter(|step| *step == "request-interagency")?;
    case.interagency_requests.iter().find(|one| one.addressee.is_some() && one.sent_at == event.time)
}

/// Returns the label of a completed step in the words of the case's route.
fn step_label(route: Route, step: &str, internal: bool) -> Option<Label> {
    let centre = labels::centre_decides(route);
    match step {
        _ if internal => Some(("Направлен внутренний запрос", "Internal request sent")),
        "receive-result" if centre => Some(("Услуга оказана", "Service provided")),
        "receive-refusal" if centre => Some(("Отказано в услуге", "Service refused")),
        "receive-result" if route == Route::IssuedByAuthority => {
            Some(("Ведомство приняло решение", "The authority decided"))
        }
        "issue" if route == Route::IssuedByAuthority => {
            Some(("Выдано ведомством", "Issued by the authority"))
        }
        _ => STEPS.iter().find(|(name, _)| *name == step).map(|(_, label)| *label),
    }
}

/// Formats a step's note, replacing codes with names.
fn remark(l: Language, step: &str, note: &str, catalogue: &Catalogue) -> String {
    match (step, note.split_once("; ")) {
        ("recount", _) if !note.is_empty() => {
            note.split(" → ").map(time::day).collect::<Vec<_>>().join(" → ")
        }
        // A set that went through a channel has the channel's code instead of a register's number.
        ("send-to-authority", _) if note.starts_with(|letter: char| letter.is_ascii_digit()) => {
            format!("{} {note}", l.t("По реестру №", "On register"))
        }
        ("suspend", _) => catalogue.suspension(note).to_owned(),
        ("request-interagency", Some((to, about))) => format!("{}: {about}", catalogue.authority(to)),
        _ => note.to_owned(),
    }
}

/// Renders who performed an action and at which window. It is empty for the cluster's own actions.
fn who(l: Language, actor: Option<&v1::Actor>, people: &BTreeMap<String, String>) -> Html {
    html! {
        @if let Some(actor) = actor.filter(|actor| actor.kind != "node") {
            (people.get(&actor.id).unwrap_or(&actor.id))
            @if !actor.window.is_empty() { ", " (l.t("окно", "window")) " " (actor.window) }
        }
    }
}

/// Returns the label of a case state, given its name in a refusal's details.
pub fn state_label(l: Language, name: &str) -> &'static str {
    labels::case(l, state(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_are_known_by_the_names_of_events() {
        assert_eq!(state("at-authority"), CaseState::AtAuthority);
        assert_eq!(state("ready-for-issue"), CaseState::ReadyForIssue);
        assert_eq!(state("?"), CaseState::Unspecified);
    }

    #[test]
    fn an_annulment_is_not_a_withdrawal() {
        assert_eq!(step_label(Route::Authority, "annul", false), Some(("Аннулировано", "Annulled")));
    }
}
