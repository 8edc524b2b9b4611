//! The columns by which a table says that a record no longer counts.

use crate::{Message, migration::YES_NO};
use jiff::civil::Date;
use okno_application::typed;
use okno_tables::values::fold;

/// Each list has the headers of one kind of column.
pub(crate) const STATUS: &[&str] = &["Статус", "состояние", "status"];
pub(crate) const ENDED: &[&str] = &[
    "Удалено",
    "удал*",
    "пометка удаления",
    "отмен*",
    "аннулирован*",
    "уволен*",
    "дата увольнения",
    "закрыт*",
    "заблокирован*",
    "дата окончания действия",
    "действует до",
    "deleted",
    "blocked",
    "disabled",
];
pub(crate) const ACTIVE: &[&str] = &["Действует", "активен", "активн*", "работает", "active", "enabled"];

/// The beginnings of the words for a status.
const VOID: &str = "отмен аннулир удал увол заблокир закрыт ликвидир архив исключ утрат неактив недейств неявк перенес заверш обслужен \
                    отключ отказ снят отозван свобод черновик приостанов cancel deleted inactive dismissed closed disabled draft";
const CURRENT: &str = "актив действ работа предостав оказыв опубликов утвержд подтвержд запланир записан забронир ожида нов открыт включ \
                       отпуск active enabled booked confirmed published open";
const NEGATED: &str = "актив действ работа яви приш предостав оказыв";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Standing {
    Current,
    Void,
    /// The record counts until a day that has not come.
    Ending,
    Unknown,
}

impl Standing {
    pub fn of_status(text: &str) -> Self {
        let status = fold(text);
        let has = |stems: &str, words: &str| {
            words.split(' ').any(|word| stems.split(' ').any(|stem| word.starts_with(&fold(stem))))
        };
        match status.strip_prefix("не ") {
            Some(rest) if has(NEGATED, rest) => Self::Void,
            None if has(VOID, &status) => Self::Void,
            None if status.is_empty() || has(CURRENT, &status) => Self::Current,
            _ => Self::Unknown,
        }
    }

    pub fn of_active(text: &str) -> Self {
        YES_NO.find(text).map_or_else(
            || Self::of_status(text),
            |is_active| if is_active { Self::Current } else { Self::Void },
        )
    }

    /// `day` is the date in the cell, if it has one.
    pub fn of_ended(text: &str, day: Option<Date>) -> Self {
        match day {
            Some(day) if day >= jiff::ZonedDateTime::now().date() => Self::Ending,
            _ if !text.contains(char::is_alphanumeric)
                || typed::is_absent(text)
                || YES_NO.find(text) == Some(false) =>
            {
                Self::Current
            }
            _ => Self::Void,
        }
    }

    /// Returns what the user is told about the cell.
    pub fn message(self) -> Option<Message> {
        let (ru, en) = match self {
            Self::Current => return None,
            Self::Void => {
                ("недействующие записи не переносятся", "records that no longer count are not imported")
            }
            Self::Ending => {
                ("этот день не прошёл и не переносится", "the day has not passed, and is not imported")
            }
            Self::Unknown => (
                "ПРОВЕРЬТЕ: значение не понято, и запись считается действующей",
                "PLEASE CHECK: the value was not understood, so the record is taken as current",
            ),
        };
        Some(Message::new(ru, en))
    }
}
