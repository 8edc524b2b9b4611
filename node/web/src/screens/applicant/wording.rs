//! The plain words in which an applicant reads a case's state and history.

use crate::prelude::*;
use okno_client::v1::{CaseOutcome, CaseState, PaperHolder, Route};

/// The plain-language description of a case's state, written for a reader with no knowledge of the process.
pub struct StatusText {
    pub title: &'static str,
    pub text: &'static str,
    /// What the applicant reads if the case has no task for them. It may be empty.
    pub otherwise: &'static str,
    /// True if the authority's answer is still pending and its deadline is running.
    pub waiting: bool,
}

impl StatusText {
    pub fn of_case(l: Language, progress: &v1::GetProgressResponse) -> Self {
        Self::of_route(l, progress).unwrap_or_else(|| Self::of(l, progress.state(), progress.outcome()))
    }

    /// Returns the description of a case that has left the usual way through an authority and back.
    fn of_route(l: Language, progress: &v1::GetProgressResponse) -> Option<Self> {
        let nothing = l.t("Пока от вас ничего не требуется.", "You need not do anything.");
        let ask = l.t(
            "Пожалуйста, позвоните или зайдите в офис: мы подскажем, нужно ли что-то от вас.",
            "Call or visit the office: they will tell you if you must do anything.",
        );
        let (centre, by_authority) =
            (labels::centre_decides(progress.route()), progress.route() == Route::IssuedByAuthority);
        let usual = Self::of(l, progress.state(), progress.outcome());
        let owed = progress.obligations.clone().unwrap_or_default();
        let result = owed.papers.iter().find(|one| one.document == 0).map(v1::Paper::holder);
        let (title, text, otherwise) = match progress.state() {
            _ if progress.annulled => (
                l.t("Дело аннулировано", "The case was annulled"),
                l.t("Оно было заведено по ошибке.", "It was entered by mistake."),
                l.t(
                    "Если вы подавали заявление, узнайте его новый номер в офисе.",
                    "If you have applied, ask the office for the new number.",
                ),
            ),
            CaseState::Withdrawn if progress.acceptance_refused => (
                l.t("Документы не приняты", "Your documents were not accepted"),
                l.t("Причины названы в отказе в приёме.", "The notice of refusal says why."),
                l.t("Устраните их и подайте документы снова.", "Put that right and apply again."),
            ),
            CaseState::Unclaimed | CaseState::Archived
                if let Some(holder) = result.filter(|holder| *holder != PaperHolder::Recipient) =>
            {
                (
                    l.t("Документы не забрали вовремя", "The documents were not collected in time"),
                    l.t("Срок хранения в офисе прошёл.", "The office's storage term has ended."),
                    match holder {
                        PaperHolder::Authority if owed.recalled => l.t(
                            "Подождите, пока здесь не будет написано, что они в МФЦ.",
                            "Wait until it says here that they are in the centre.",
                        ),
                        PaperHolder::Authority => l.t(
                            "Позвоните или зайдите в офис: мы запросим их из ведомства.",
                            "Call or visit the office: it will order them back from the authority.",
                        ),
                        _ => ask,
                    },
                )
            }
            CaseState::ReadyForIssue if crate::screens::cases::papers::is_result_away(Some(&owed)) => (
                l.t("Забрать пока нельзя", "You cannot collect it yet"),
                l.t("Результата сейчас нет в офисе.", "The result is not at the office."),
                ask,
            ),
            CaseState::ReadyForIssue
                if owed.tasks.iter().any(|task| task.kind() == v1::CaseTaskKind::Enquire) =>
            {
                (
                    l.t("Забрать пока нельзя", "You cannot collect it yet"),
                    l.t("Сейчас выдать результат мы не можем.", "We cannot hand the result out now."),
                    ask,
                )
            }
            CaseState::Issued | CaseState::Archived
                if owed.papers.iter().any(|one| one.due || one.holder() == PaperHolder::Lost) =>
            {
                (
                    l.t("Дело закончено", "The case is closed"),
                    l.t("Вы получили обратно не все документы.", "You have not got all your papers back."),
                    "",
                )
            }
            CaseState::Accepted if progress.returned => (
                l.t("Документы вернули на исправление", "Your documents came back for correction"),
                l.t(
                    "После исправления мы снова отправим их в ведомство.",
                    "Once they are corrected, we will send them to the authority again.",
                ),
                nothing,
            ),
            CaseState::Accepted if centre => (
                usual.title,
                l.t(
                    "Мы сами рассматриваем их и готовим ответ.",
                    "We consider them ourselves and prepare the answer.",
                ),
                nothing,
            ),

            CaseState::ResultReceived if centre => {
                (l.t("Решение принято", "The decision is made"), usual.text, nothing)
            }
            CaseState::Refused if centre => {
                (l.t("В услуге отказано", "The service was refused"), usual.text, usual.otherwise)
            }
            CaseState::ReadyForIssue if centre && progress.outcome() == CaseOutcome::Refusal => (
                usual.title,
                l.t(
                    "В письме написано, почему отказано и как это обжаловать.",
                    "The letter says why, and how to appeal.",
                ),
                usual.otherwise,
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
        Some(Self { title, text, otherwise, ..usual })
    }

    fn of(l: Language, state: CaseState, outcome: CaseOutcome) -> Self {
        let nothing = l.t("Пока от вас ничего не требуется.", "You need not do anything.");
        let refusal = outcome == CaseOutcome::Refusal;
        let (title, text, otherwise) = match state {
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
                l.t("Мы запросили их и ждём ответа.", "We have asked for them and await the answers."),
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
                l.t("Срок будет продлён.", "The answer will come later than promised."),
                nothing,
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
                "",
            ),
            CaseState::ReadyForIssue => (
                l.t("Можно забирать", "Ready to collect"),
                l.t(
                    "Ваши документы готовы и ждут вас в офисе.",
                    "Your documents are ready and wait for you at the office.",
                ),
                "",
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
                    "Пожалуйста, позвоните или зайдите в офис: мы подскажем, где они теперь.",
                    "Call or visit the office: they will tell you where they are now.",
                ),
            ),
            CaseState::Archived => (
                l.t("Дело закончено", "The case is closed"),
                l.t("От вас больше ничего не требуется.", "You need not do anything more."),
                "",
            ),
        };
        let waiting = matches!(state, CaseState::Accepted | CaseState::Interagency | CaseState::AtAuthority);
        Self { title, text, otherwise, waiting }
    }
}

/// Describes an entry of a case's history. `before` is the state that the case left.
pub fn event(
    l: Language,
    progress: &v1::GetProgressResponse,
    before: CaseState,
    state: CaseState,
) -> &'static str {
    let by_authority = progress.route() == Route::IssuedByAuthority;
    match state {
        CaseState::Accepted | CaseState::Interagency | CaseState::AtAuthority
            if before == CaseState::Suspended =>
        {
            l.t("Рассмотрение возобновлено", "The case was resumed")
        }
        CaseState::Accepted if before == CaseState::AtAuthority => l.t(
            "Ведомство вернуло документы на исправление",
            "The authority returned the documents for correction",
        ),
        CaseState::Accepted if before == CaseState::Interagency => {
            l.t("Мы закончили собирать справки", "We finished collecting the papers")
        }
        CaseState::Accepted | CaseState::Draft | CaseState::Unspecified => {
            l.t("Мы приняли ваши документы", "We accepted your documents")
        }
        CaseState::Interagency => l.t("Мы запросили недостающие справки", "We asked for the missing papers"),
        CaseState::AtAuthority => {
            l.t("Мы передали документы в ведомство", "We sent the documents to the authority")
        }
        CaseState::Suspended => l.t("Рассмотрение приостановлено", "The case was suspended"),
        CaseState::ResultReceived => l.t("Решение принято", "The decision was made"),
        CaseState::Refused => l.t("Принято решение об отказе", "The service was refused"),
        CaseState::ReadyForIssue => {
            l.t("Документы подготовлены к выдаче", "The documents were made ready to collect")
        }
        CaseState::Issued if by_authority => l.t("Ведомство выдало ответ", "The authority issued its answer"),
        CaseState::Issued => l.t("Вы получили документы", "You received the documents"),
        CaseState::Withdrawn if progress.annulled => l.t("Дело аннулировано", "The case was annulled"),
        CaseState::Withdrawn if progress.acceptance_refused => {
            l.t("В приёме документов отказано", "The documents were not accepted")
        }
        CaseState::Withdrawn => l.t("Заявление отозвано", "The application was withdrawn"),
        CaseState::Unclaimed => l.t("Срок хранения в офисе истёк", "The office's storage term ended"),
        CaseState::Archived => l.t("Мы закрыли дело", "We closed the case"),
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
                .is_some_and(|one| one.otherwise.contains("в ведомство"))
        );
        assert!(
            status(Route::Centre, CaseState::Accepted)
                .is_some_and(|one| one.waiting && one.text.contains("сами"))
        );
    }
}
