//! Labels for the occasions and delivery statuses of notices.

use crate::prelude::*;
use okno_client::v1::CaseNotice;

pub const OCCASIONS: [(&str, &str, &str); 17] = [
    ("papers-wanted", "Нужны документы", "Papers are wanted"),
    ("declined", "Заявление не принято", "The application is not taken"),
    ("accepted", "Документы приняты", "Accepted"),
    ("suspended", "Дело приостановлено", "Suspended"),
    ("resumed", "Дело возобновлено", "Resumed"),
    ("extended", "Срок продлён", "The term is extended"),
    ("corrected", "Прошлое сообщение ошибочно", "The last notice was a mistake"),
    ("refused", "Отказ ведомства", "Refused by the authority"),
    ("ready", "Готово к выдаче", "Ready"),
    ("storage-ending", "Кончается срок хранения", "Storage ends"),
    ("unclaimed", "Не востребовано", "Unclaimed"),
    ("issued", "Выдано", "Handed out"),
    ("withdrawn", "Заявление отозвано", "Withdrawn"),
    ("booking-code", "Код подтверждения", "Confirmation code"),
    ("booked", "Посетитель записан", "A visit is booked"),
    ("booking-reminder", "Напоминание о записи", "Reminder of a visit"),
    ("booking-hindered", "Приём не состоится", "A visit cannot take place"),
];

pub fn occasion(l: Language, code: &str) -> &str {
    OCCASIONS.iter().find(|one| one.0 == code).map_or(code, |one| l.t(one.1, one.2))
}

/// Returns the CSS class and the label of a notice's status badge. The label is worded to be followed by a
/// time.
pub fn status(l: Language, notice: &CaseNotice) -> (&'static str, &str) {
    match notice.state.as_str() {
        "sending" if notice.way == "call" => ("soon", l.t("дозваниваемся", "being called")),
        "sent" if notice.way == "call" => ("", l.t("дозвонились", "answered")),
        "failed" if notice.way == "call" => ("late", l.t("не дозвонились", "not reached")),
        "sent" if notice.delivery == "delivered" => ("", l.t("доставлено", "delivered")),
        "failed" if notice.delivery == "undelivered" => ("late", l.t("не доставлено", "not delivered")),
        "waiting" => ("soon", l.t("ждёт до", "waits until")),
        "sending" => ("soon", l.t("отправляется", "being sent")),
        "sent" => ("", l.t("отправлено", "sent")),
        "failed" => ("late", l.t("не отправлено", "failed")),
        "dropped" => ("needless", l.t("не понадобилось", "not needed")),
        other => ("", other),
    }
}

pub fn why(l: Language, notice: &CaseNotice) -> Option<&'static str> {
    Some(match (notice.state.as_str(), notice.why.as_str()) {
        ("waiting" | "sending", _) if !notice.detail.is_empty() => {
            l.t("Пока не получилось, попытки продолжаются", "It has failed so far, and is tried again")
        }
        ("sent", _) if notice.delivery == "pending" => {
            l.t("Ждём отчёта о доставке", "Awaiting the delivery report")
        }
        ("sent", _) if notice.delivery == "unknown" => l.t(
            "Отчёт о доставке не пришёл: сообщение могло не дойти",
            "No delivery report came: it may not have arrived",
        ),
        (_, "rejected") if notice.way == "call" || notice.delivery == "undelivered" => {
            l.t("Сообщите заявителю сами", "Tell the applicant yourself")
        }
        (_, "rejected") => {
            l.t("Не принято: проверьте номер или адрес", "Not taken: check the number or address")
        }
        (_, "expired") => {
            l.t("Время вышло: сообщите заявителю сами", "Its time is over: tell the applicant yourself")
        }
        (_, "discarded") => l.t("Отменено администратором", "Given up by an administrator"),
        (_, "refused") => l.t(
            "Отправка не работает: скажите администратору",
            "Sending does not work: tell an administrator",
        ),
        (_, "outdated") => l.t("Дело уже пошло дальше", "The case has gone on"),
        (_, "choice-changed") => l.t("Заявитель изменил выбор", "The applicant has chosen otherwise"),
        (_, "restricted") => {
            l.t("Данные блокированы или согласие отозвано", "The data is blocked, or consent was withdrawn")
        }
        (_, "rules-changed") => l.t("Об этом больше не сообщают", "The region tells of it no more"),
        _ => return None,
    })
}
