//! Describes a case to the applicant in plain language: its status, what to do, and by when.

use super::{ReceiptForm, explain_lockout, frame, visits};
use crate::{
    error::PageResult,
    ui::{Language, labels, parts::note, time},
    visit::Visit,
};
use jiff::civil::Date;
use maud::{Markup, html};
use okno_client::v1::{self, CaseOutcome, CaseState, Route};

/// Renders the status page of a case. `done` is a success message for the action just performed, or empty.
pub async fn show(visit: &Visit, asked: &ReceiptForm, done: &str) -> PageResult<Markup> {
    let l = visit.l;
    let request = v1::GetProgressRequest { receipt: asked.receipt(), ..Default::default() };
    let progress = visit.call(request).await.map_err(explain_lockout)?;
    let status = StatusText::of_route(l, &progress)
        .unwrap_or_else(|| StatusText::of(l, progress.state(), progress.outcome()));
    let ready = progress.state() == CaseState::ReadyForIssue;
    let content = html! {
        @if !done.is_empty() { (note(l, true, done)) }
        section.state data-state=(progress.state().as_str_name()) {
            h1 { (status.title) }
            p { (status.text) }
            @if !status.next.is_empty() { p.next { (status.next) } }
            @if ready && !progress.keep_until.is_empty() {
                p { (l.t("Храним до: ", "Kept until: ")) strong { (day(l, &progress.keep_until)) } }
            }
            @if progress.state() == CaseState::Suspended && !progress.suspended_until.is_empty() {
                p { (l.t("Приостановлено до: ", "Suspended until: ")) strong { (day(l, &progress.suspended_until)) } }
            }
            @if status.waiting { @if let Some(deadline) = &progress.deadline { (due(l, deadline)) } }
        }
        (visits::booked(l, asked, &progress))
        dl {
            dt { (l.t("Услуга", "Service")) } dd { (progress.service_name) }
            dt { (l.t("Номер дела", "Case")) } dd { (labels::number(&progress.number)) }
            @if progress.accepted_at.is_some() {
                dt { (l.t("Принято", "Taken in")) }
                dd { (time::moment(progress.accepted_at.as_ref(), progress.utc_offset_minutes)) }
            }
            @if !progress.collect_in.is_empty() { dt { (l.t("Где получить результат", "Where to collect")) } dd { (progress.collect_in) } }
            dt { (l.t("Офис", "Office")) } dd { (progress.office_name) br; (progress.office_address) }
            @if !progress.office_phone.is_empty() { dt { (l.t("Телефон офиса", "Telephone")) } dd { (progress.office_phone) } }
        }
        div.more {
            @if progress.state() == CaseState::Issued {
                form method="post" action="/mark" { (asked.fields()) button { (l.t("Оценить услугу", "Rate the service")) } }
            }
            form method="post" action="/status" { (asked.fields()) button.second { (l.t("Обновить", "Refresh")) } }
            a.button.second href="/status" { (l.t("Другое дело", "Another case")) }
        }
    };
    Ok(frame(l, status.title, content))
}

/// Renders the date by which the authority's answer is due, or was due.
fn due(l: Language, deadline: &v1::Deadline) -> Markup {
    html! {
        p {
            @if deadline.passed {
                (l.t("Ответ должен был прийти: ", "The answer was due on ")) strong { (day(l, &deadline.date)) } ". "
                (l.t("Спросите в офисе, почему он задержался.", "Ask at the office why it is late."))
            } @else {
                (l.t("Ответ придёт не позже: ", "The answer comes at the latest on ")) strong { (day(l, &deadline.date)) }
                @if !deadline.provisional.is_empty() { ". " (l.t("Дата может немного сдвинуться.", "The date may still move a little.")) }
            }
        }
    }
}

/// Formats an ISO date in long form, e.g. `понедельник, 11 января`. Text that is not a date is returned
/// unchanged.
fn day(l: Language, date: &str) -> String {
    date.parse::<Date>().map_or_else(|_| date.to_owned(), |date| time::long_day(date, l))
}

/// The plain-language description of a case's state, written for a reader with no knowledge of the process.
struct StatusText {
    title: &'static str,
    text: &'static str,
    /// The instruction that tells the applicant what to do next, or empty if there is none.
    next: &'static str,
    /// True if the authority's answer is still pending and its deadline is running.
    waiting: bool,
}

impl StatusText {
    /// Returns the description of a case that has left the usual way through an authority and back.
    fn of_route(l: Language, progress: &v1::GetProgressResponse) -> Option<Self> {
        let nothing = l.t("От вас ничего не нужно.", "You need not do anything.");
        let ask = l.t(
            "Позвоните или зайдите в офис: там скажут, нужно ли что-то от вас.",
            "Call or visit the office: they will tell you if you must do anything.",
        );
        let (centre, by_authority) =
            (labels::centre_decides(progress.route()), progress.route() == Route::IssuedByAuthority);
        let usual = Self::of(l, progress.state(), progress.outcome());
        let (title, text, next) = match progress.state() {
            CaseState::Withdrawn if progress.acceptance_refused => (
                l.t("Документы не приняты", "Your documents were not accepted"),
                l.t("Причины названы в отказе в приёме.", "The notice of refusal says why."),
                l.t("Устраните их и подайте документы снова.", "Put that right and apply again."),
            ),
            CaseState::Accepted if progress.returned => (
                l.t("Документы вернули на исправление", "Your documents came back for correction"),
                l.t(
                    "Мы исправим их и снова отправим в ведомство.",
                    "We will correct them and send them to the authority again.",
                ),
                ask,
            ),
            CaseState::Accepted if centre => (
                usual.title,
                l.t(
                    "Мы сами рассматриваем их и готовим ответ.",
                    "We consider them ourselves and prepare the answer.",
                ),
                nothing,
            ),
            CaseState::Suspended if centre => (
                usual.title,
                l.t(
                    "Для решения нам чего-то не хватает. Ответ будет позже, чем обещали.",
                    "We lack something for the decision. The answer will come later than promised.",
                ),
                usual.next,
            ),
            CaseState::ResultReceived if centre => {
                (l.t("Решение принято", "The decision is made"), usual.text, nothing)
            }
            CaseState::Refused if centre => {
                (l.t("В услуге отказано", "The service was refused"), usual.text, usual.next)
            }
            CaseState::ReadyForIssue if centre && progress.outcome() == CaseOutcome::Refusal => (
                usual.title,
                l.t(
                    "В письме написано, почему отказано и как это обжаловать.",
                    "The letter says why, and how to appeal.",
                ),
                usual.next,
            ),
            CaseState::AtAuthority if by_authority => (
                usual.title,
                l.t(
                    "Документы в ведомстве. Оно примет решение и само выдаст результат.",
                    "The documents are at the authority, which decides and issues the result itself.",
                ),
                nothing,
            ),
            CaseState::ResultReceived if by_authority => (
                l.t("Решение принято", "The decision is made"),
                l.t("Результат выдаёт само ведомство.", "The authority issues the result itself."),
                l.t(
                    "Обратитесь в ведомство. В наш офис приходить не нужно.",
                    "Turn to the authority. You need not come to our office.",
                ),
            ),
            CaseState::Refused if by_authority => (
                usual.title,
                l.t(
                    "Письмо с причинами выдаёт само ведомство.",
                    "The authority itself issues the letter that says why.",
                ),
                l.t(
                    "Обратитесь в ведомство. В наш офис приходить не нужно.",
                    "Turn to the authority. You need not come to our office.",
                ),
            ),
            CaseState::Issued if by_authority => (
                l.t("Дело закончено", "The case is closed"),
                l.t("Ответ выдало ведомство.", "The authority has issued its answer."),
                "",
            ),
            _ => return None,
        };
        Some(Self { title, text, next, ..usual })
    }

    fn of(l: Language, state: CaseState, outcome: CaseOutcome) -> Self {
        let nothing = l.t("От вас ничего не нужно.", "You need not do anything.");
        let refusal = outcome == CaseOutcome::Refusal;
        let (title, text, next) = match state {
            CaseState::Draft | CaseState::Unspecified => (
                l.t("Приём ещё не закончен", "Your documents are still being taken in"),
                l.t("Специалист оформляет ваши документы.", "An officer is working on your documents."),
                l.t(
                    "Если вы уже ушли из офиса, позвоните или вернитесь.",
                    "If you have left the office, call or come back.",
                ),
            ),
            CaseState::Accepted => (
                l.t("Документы у нас", "We have your documents"),
                l.t(
                    "Мы проверяем их и скоро отправим туда, где принимают решение.",
                    "We check them and will soon send them to those who decide.",
                ),
                nothing,
            ),
            CaseState::Interagency => (
                l.t("Собираем недостающие справки", "We are getting the missing papers"),
                l.t(
                    "Мы сами запросили их в других ведомствах и ждём ответа.",
                    "We have asked other authorities for them and await their answers.",
                ),
                nothing,
            ),
            CaseState::AtAuthority => (
                l.t("Ваше дело рассматривают", "Your case is being considered"),
                l.t(
                    "Документы в ведомстве. Там принимают решение.",
                    "The documents are at the authority, which decides.",
                ),
                nothing,
            ),
            CaseState::Suspended => (
                l.t("Рассмотрение приостановлено", "Your case has been suspended"),
                l.t(
                    "Ведомству чего-то не хватает, чтобы принять решение. Ответ придёт позже, чем обещали.",
                    "The authority lacks something for its decision. The answer will come later than promised.",
                ),
                l.t(
                    "Позвоните или зайдите в офис: там скажут, что нужно принести.",
                    "Call or visit the office: they will tell you what to bring.",
                ),
            ),
            CaseState::ResultReceived => (
                l.t("Ответ пришёл", "The answer has come"),
                l.t(
                    "Мы готовим его к выдаче. Подождите, пока здесь не будет написано «Можно забирать».",
                    "We prepare it. Wait until it says “Ready to collect” here.",
                ),
                nothing,
            ),
            CaseState::Refused => (
                l.t("Ведомство отказало", "The authority has refused"),
                l.t(
                    "Мы готовим для вас письмо, в котором написано почему.",
                    "We prepare a letter for you that says why.",
                ),
                l.t(
                    "Подождите, пока здесь не будет написано, что письмо можно забрать.",
                    "Wait until it says here that you can collect the letter.",
                ),
            ),
            CaseState::ReadyForIssue if refusal => (
                l.t("Отказ: письмо можно забрать", "Refused: the letter is ready to collect"),
                l.t(
                    "Ведомство отказало. В письме написано, почему и как это обжаловать.",
                    "The authority has refused. The letter says why, and how to appeal.",
                ),
                l.t(
                    "Приходите за письмом. Возьмите паспорт и расписку.",
                    "Come for the letter. Bring your passport and the receipt.",
                ),
            ),
            CaseState::ReadyForIssue => (
                l.t("Можно забирать", "Ready to collect"),
                l.t(
                    "Ваши документы готовы и ждут вас в офисе.",
                    "Your documents are ready and wait for you at the office.",
                ),
                l.t("Возьмите паспорт и расписку.", "Bring your passport and the receipt."),
            ),
            CaseState::Issued => (
                l.t("Вы всё получили", "You have received everything"),
                l.t(
                    "Документы выданы, дело закончено.",
                    "The documents were handed out, and the case is closed.",
                ),
                "",
            ),
            CaseState::Withdrawn => (
                l.t("Заявление отозвано", "The application was withdrawn"),
                l.t(
                    "Дело закрыто, потому что заявление забрали.",
                    "The case is closed, because the application was taken back.",
                ),
                l.t(
                    "Если услуга всё же нужна, подайте документы снова.",
                    "If you still need the service, apply again.",
                ),
            ),
            CaseState::Unclaimed => (
                l.t("Документы не забрали вовремя", "The documents were not collected in time"),
                l.t("Срок хранения в офисе прошёл.", "The office does not keep them any longer."),
                l.t(
                    "Позвоните или зайдите в офис: там скажут, где они теперь.",
                    "Call or visit the office: they will tell you where they are now.",
                ),
            ),
            CaseState::Archived => (
                l.t("Дело закончено", "The case is closed"),
                l.t("Дело передано в архив.", "It is in the archive."),
                "",
            ),
        };
        let waiting = matches!(state, CaseState::Accepted | CaseState::Interagency | CaseState::AtAuthority);
        Self { title, text, next, waiting }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_applicant_is_not_sent_to_the_wrong_place() {
        let status = |route: Route, state: CaseState| {
            let progress =
                v1::GetProgressResponse { route: route.into(), state: state.into(), ..Default::default() };
            StatusText::of_route(Language::Russian, &progress)
        };
        assert!(status(Route::Authority, CaseState::ResultReceived).is_none());
        assert!(
            status(Route::IssuedByAuthority, CaseState::ResultReceived)
                .is_some_and(|one| one.next.contains("в ведомство"))
        );
        assert!(
            status(Route::Centre, CaseState::Accepted)
                .is_some_and(|one| one.waiting && one.text.contains("сами"))
        );
    }
}
