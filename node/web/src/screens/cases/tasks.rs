//! A case's open tasks (`Obligations.tasks`): where each is done, and how it is shown. The cluster alone decides which there are.

use super::{papers, steps};
use crate::{
    prelude::*,
    screens::{region, signing},
};
use okno_client::v1::{CaseTaskKind as Kind, CaseTaskOwner as Owner};

pub fn of(case: &v1::Case) -> &[v1::CaseTask] {
    case.obligations.as_ref().map_or(&[], |owed| &owed.tasks)
}

pub fn sentence(l: Language, task: &v1::CaseTask) -> &str {
    labels::text(l, task.text.as_ref())
}

/// Returns true for a task that says what is wrong with a case, as opposed to its usual next step.
pub fn is_trouble(task: &v1::CaseTask) -> bool {
    use Kind as K;
    matches!(
        task.kind(),
        K::Dispute
            | K::CheckAnswers
            | K::Correct
            | K::Ask
            | K::SignAgain
            | K::Inform
            | K::Duplicate
            | K::Loss
            | K::SendOn
            | K::StopWaiting
            | K::Call
            | K::EndStorage
            | K::Return
            | K::Bring
    )
}

/// Returns the words for a task of the centre in a row of a list. A task that the case's state says already has none.
pub fn tag(l: Language, task: &v1::CaseTask) -> Option<Html> {
    let text = match task.kind() {
        Kind::Dispute => l.t("спорный платёж", "disputed payment"),
        Kind::CheckAnswers => l.t("проверить заявление", "check the answers"),
        Kind::Correct => l.t("исправить", "to correct"),
        Kind::Ask => l.t("уточнить сведения", "details missing"),
        Kind::SignAgain => l.t("подписать заново", "to sign again"),
        Kind::Inform => l.t("исправлено после передачи", "corrected after sending"),
        Kind::Duplicate => l.t("нужен дубликат", "duplicate needed"),
        Kind::Loss => l.t("оригинал утрачен", "original lost"),
        Kind::Settle => l.t("внести ответ", "answer to record"),
        Kind::Request => l.t("отправить запрос", "request to send"),
        Kind::SendOn => l.t("дослать документы", "papers to send"),
        Kind::Resume => l.t("возобновить", "to resume"),
        Kind::StopWaiting => l.t("результата не будет", "no result will come"),
        Kind::Decide => l.t("принять решение", "to decide"),
        Kind::SignDecision => l.t("подписать решение", "decision to sign"),
        Kind::Forward => l.t("отправить в другой офис", "for another office"),
        Kind::Call => l.t("позвонить", "to call"),
        Kind::EndStorage => l.t("хранение истекло", "storage expired"),
        Kind::Return => l.t("вернуть оригиналы", "originals to return"),
        _ => return None,
    };
    Some(if is_trouble(task) { Tag::Soon } else { Tag::Plain }.of(text))
}

/// Returns false for a task that the cluster cannot close yet, because its feature level is too low. It is only shown.
pub fn can_end(signed: &SignedIn, task: &v1::CaseTask) -> bool {
    !task.closable || signed.has_level(crate::visit::TASKS_LEVEL)
}

/// A link that leads to where a task is done.
pub struct Action {
    pub label: &'static str,
    pub path: String,
}

/// Returns where this person does a task, or records that its owner has done it. `steps` are those that they can take now.
pub fn action(signed: &SignedIn, case: &v1::Case, task: &v1::CaseTask, steps: &[&str]) -> Option<Action> {
    if !can_end(signed, task) {
        return None;
    }
    let (l, id) = (signed.l, &case.case_id);
    let at = |label, path: &str| Some(Action { label, path: format!("/cases/{id}{path}") });
    let on_register = |label, section: &str| {
        let path = match task.subject.as_str() {
            "" => format!("/transfers?send=true{section}"),
            register => format!("/transfers/{register}"),
        };
        Some(Action { label, path })
    };
    let (is_online, has_papers) =
        (!signed.visit.is_offline(), !region::blocks(signed, case, "send-to-authority"));
    match task.kind() {
        Kind::Dispute if signed.is(Role::Head) => at(l.t("Разобрать платёж", "Settle the payment"), "#fee"),
        Kind::CheckAnswers => at(l.t("Проверить заявление", "Check the answers"), "/application"),
        Kind::Correct => at(l.t("Устранить замечания", "Correct the case"), "/tasks/correct"),
        Kind::Ask => at(l.t("Уточнить сведения", "Complete the details"), "/tasks/ask"),
        Kind::SignAgain => {
            at(l.t("Подписать заявление заново", "Have it signed again"), "/tasks/new-signature")
        }
        Kind::Loss => at(l.t("Сообщить об утрате", "Report the loss"), "/tasks/loss"),
        Kind::Inform => at(l.t("Учесть исправление", "Deal with the correction"), "/tasks/inform"),
        Kind::Duplicate if is_online => {
            at(l.t("Отметить, что дубликат получен", "Record the duplicate"), "/tasks/duplicate")
        }
        Kind::Request if task.step.is_empty() => {
            at(l.t("Составить запрос", "Write the request"), &format!("/ask/{}/0", task.subject))
        }
        Kind::SendOn if has_papers && is_online => {
            at(l.t("Дослать документы", "Send the further papers"), "/tasks/send-on")
        }
        Kind::Return if has_papers && is_online => {
            at(l.t("Вернуть оригиналы", "Give the originals back"), "/tasks/return")
        }
        Kind::StopWaiting => at(l.t("Решить, как продолжить", "Decide how to go on"), "#complex"),
        Kind::Call => at(l.t("Позвонить заявителю", "Call the applicant"), "/tasks/call"),
        Kind::SignDecision => Some(Action {
            label: l.t("Подписать решение", "Sign the decision"),
            path: signing::path(id),
        }),
        // Papers usually go with a register, which needs the cluster.
        Kind::Send if is_online && task.subject != "channel" && steps.contains(&"send-to-authority") => {
            on_register(l.t("Передать по реестру", "Send with a register"), "")
        }
        Kind::Forward if is_online => {
            let listed = case.location.as_ref().map_or("", |location| &location.transfer_id);
            let path = if listed.is_empty() {
                "/transfers?send=true#between-offices".to_owned()
            } else {
                format!("/transfers/{listed}")
            };
            Some(Action {
                label: l.t("Отправить в другой офис", "Send to the other office"), path
            })
        }
        Kind::EndStorage if task.step.is_empty() && has_papers && is_online => {
            on_register(l.t("Вернуть в ведомство", "Return to the authority"), "#unclaimed")
        }
        Kind::SendBack if is_online => Some(Action {
            label: l.t("Отметить, что документы пришли", "Record their arrival"),
            path: "/transfers".to_owned(),
        }),
        _ => steps.contains(&task.step.as_str()).then(|| steps::action(l, case, &task.step)),
    }
}

/// Returns true for a task that a clerk must know of before a result is handed out.
pub fn precedes_hand_out(task: &v1::CaseTask) -> bool {
    matches!(task.kind(), Kind::Inform | Kind::Loss)
}

/// Renders a note for each task that precedes the hand-out.
pub fn before_hand_out(l: Language, case: &v1::Case) -> Html {
    html! { @for task in of(case).iter().filter(|task| precedes_hand_out(task)) {
        p.note.skipped { strong { (l.t("Ещё не сделано. ", "Not done yet. ")) } (sentence(l, task)) ". " a href={ "/cases/" (case.case_id) } { (l.t("Открыть дело", "Open the case")) } }
    } }
}

pub fn is_centres(task: &v1::CaseTask) -> bool {
    matches!(task.owner(), Owner::Head | Owner::Clerk)
}

/// Renders a task's sentence with its last day.
pub fn line(l: Language, task: &v1::CaseTask, today: &str) -> Html {
    let by = match task.kind() {
        Kind::Bring => l.t("Донести до ", "To bring by "),
        _ => l.t("До ", "By "),
    };
    html! {
        (sentence(l, task))
        @if !task.last_day.is_empty() {
            @if !sentence(l, task).ends_with('.') { "." } " " (by) strong.date { (time::day(&task.last_day)) }
            @if task.last_day.as_str() < today { " " (Tag::Late.of(l.t("просрочено", "overdue"))) }
        }
    }
}

/// Renders what the applicant must do, in the words that they read. It names no person.
pub fn advice(l: Language, owed: Option<&v1::Obligations>) -> Vec<&str> {
    let tasks = owed.into_iter().flat_map(|owed| &owed.tasks);
    tasks.filter_map(|task| Some(labels::text(l, Some(task.advice.as_ref()?)))).collect()
}

/// Renders [`papers::whereabouts`] for a page that also has the [`advice`], which says whether a suspension still needs anything.
pub fn whereabouts(l: Language, owed: Option<&v1::Obligations>) -> Html {
    papers::whereabouts(
        l,
        owed.map(|owed| v1::Obligations { needed: String::new(), ..owed.clone() }).as_ref(),
    )
}
