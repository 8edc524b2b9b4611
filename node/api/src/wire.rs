//! Shared conversions between protobuf (`okno.v1`) and domain types. A failed conversion from protobuf names
//! the invalid field and the expected value. Conversions to protobuf cannot fail.

use crate::failure::Failure;
use jiff::civil::Date;
use okno_domain::{
    case::State,
    catalogue::{DayKind, Deadline, Term},
    entity::Principal,
    file::{FileId, FileRef},
    queue::TicketRef,
    typed,
};
use okno_proto::v1;
use prost_types::Timestamp;

pub type Converted<T> = Result<T, Failure>;

/// Converts milliseconds since the Unix epoch into a protobuf timestamp.
pub fn timestamp(ms: i64) -> Option<Timestamp> {
    let nanos = i32::try_from(ms.rem_euclid(1_000)).unwrap_or_default() * 1_000_000;
    Some(Timestamp { seconds: ms.div_euclid(1_000), nanos })
}

/// Parses an optional calendar date. Blank text gives `None`.
pub fn date_opt(path: &str, text: &str) -> Converted<Option<Date>> {
    if text.trim().is_empty() { Ok(None) } else { date(path, text).map(Some) }
}

pub fn date(path: &str, text: &str) -> Converted<Date> {
    typed::date(text).ok_or_else(|| {
        Failure::field(
            path,
            "ожидается дата вида 2026-11-21 или 21.11.2026, год четырьмя цифрами",
            "expected a date such as 2026-11-21 or 21.11.2026, with four digits for the year",
        )
    })
}

pub fn date_text(date: Option<Date>) -> String {
    date.map(|date| date.to_string()).unwrap_or_default()
}

/// Returns `text`, or a field error if it is blank.
pub fn required<'a>(path: &str, text: &'a str) -> Converted<&'a str> {
    if text.trim().is_empty() {
        return Err(Failure::field(path, "обязательное поле", "required"));
    }
    Ok(text)
}

/// Returns a name as one line without control characters and direction overrides. Its letters are not changed.
pub fn plain_name(text: String) -> String {
    let is_control = |letter: char| {
        letter.is_control() || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    if !text.contains(is_control) {
        return text;
    }
    let words = text.split_whitespace().map(|word| word.replace(is_control, ""));
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

pub fn actor(principal: &Principal, workstation: &str, window: &str) -> Option<v1::Actor> {
    Some(v1::Actor {
        kind: principal.kind.clone(),
        id: principal.id.clone(),
        workstation: workstation.to_owned(),
        window: window.to_owned(),
    })
}

pub fn term_from(path: &str, term: &v1::Term) -> Converted<Term> {
    let kind = match v1::DayKind::try_from(term.kind) {
        Ok(v1::DayKind::Working) => DayKind::Working,
        Ok(v1::DayKind::Calendar) => DayKind::Calendar,
        Ok(v1::DayKind::Unspecified) | Err(_) => {
            return Err(Failure::field(
                &format!("{path}.kind"),
                "ожидается DAY_KIND_WORKING или DAY_KIND_CALENDAR",
                "expected DAY_KIND_WORKING or DAY_KIND_CALENDAR",
            ));
        }
    };
    let days = u16::try_from(term.days).map_err(|_| {
        Failure::field(&format!("{path}.days"), "ожидается не более 65535", "expected at most 65535")
    })?;
    Ok(Term { days, kind })
}

pub fn term(term: &Term) -> v1::Term {
    let kind = match term.kind {
        DayKind::Working => v1::DayKind::Working,
        DayKind::Calendar => v1::DayKind::Calendar,
    };
    v1::Term { days: u32::from(term.days), kind: kind.into() }
}

/// Returns the error for an enum field whose value the contract does not name.
pub fn invalid_enum(path: &str) -> Failure {
    Failure::field(path, "выберите одно из значений", "expected one of the values that the contract names")
}

/// Looks up the domain value of a protobuf enum number in `pairs`.
pub fn from_wire<W: Copy + Into<i32>, D: Copy>(path: &str, pairs: &[(W, D)], number: i32) -> Converted<D> {
    pairs
        .iter()
        .find(|(wire, _)| (*wire).into() == number)
        .map(|(_, own)| *own)
        .ok_or_else(|| invalid_enum(path))
}

/// Looks up the protobuf enum number of a domain value in `pairs`.
pub fn to_wire<W: Copy + Into<i32>, D: PartialEq>(pairs: &[(W, D)], value: &D) -> i32 {
    pairs.iter().find(|(_, own)| own == value).map_or(0, |(wire, _)| (*wire).into())
}

pub fn deadline(deadline: Deadline, passed: bool) -> v1::Deadline {
    let provisional = deadline.provisional.unwrap_or_default();
    v1::Deadline { date: deadline.date.to_string(), provisional, near: false, passed }
}

pub fn file_id(path: &str, text: &str) -> Converted<FileId> {
    FileId::parse(text).ok_or_else(|| {
        Failure::field(
            path,
            "ожидается SHA-256 файла: 64 шестнадцатеричные цифры",
            "expected the file's SHA-256: 64 hexadecimal digits",
        )
    })
}

pub fn file_ref(file: &FileRef) -> v1::FileRef {
    v1::FileRef {
        id: file.id.to_string(),
        size: file.size,
        media_type: file.media.name().to_owned(),
        pages: file.pages,
        name: file.name.clone(),
    }
}

pub fn state(state: State) -> v1::CaseState {
    match state {
        State::Unopened => v1::CaseState::Unspecified,
        State::Draft => v1::CaseState::Draft,
        State::Accepted => v1::CaseState::Accepted,
        State::Interagency => v1::CaseState::Interagency,
        State::AtAuthority => v1::CaseState::AtAuthority,
        State::Suspended => v1::CaseState::Suspended,
        State::ResultReceived => v1::CaseState::ResultReceived,
        State::Refused => v1::CaseState::Refused,
        State::ReadyForIssue => v1::CaseState::ReadyForIssue,
        State::Issued => v1::CaseState::Issued,
        State::Withdrawn => v1::CaseState::Withdrawn,
        State::Unclaimed => v1::CaseState::Unclaimed,
        State::Archived => v1::CaseState::Archived,
    }
}

/// Converts a protobuf case state. Returns `None` for the unspecified value.
pub fn state_from(path: &str, value: i32) -> Converted<Option<State>> {
    let wire = v1::CaseState::try_from(value)
        .map_err(|_| Failure::field(path, "неизвестное состояние", "expected a state of CaseState"))?;
    Ok(State::ALL.into_iter().find(|one| state(*one) == wire))
}

pub fn ticket(ticket: &TicketRef) -> v1::TicketRef {
    v1::TicketRef { day: ticket.day.to_string(), number: ticket.number.clone() }
}

pub fn ticket_from(path: &str, ticket: v1::TicketRef) -> Converted<TicketRef> {
    required(&format!("{path}.number"), &ticket.number)?;
    Ok(TicketRef { day: date(&format!("{path}.day"), &ticket.day)?, number: typed::ticket(&ticket.number) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_of_the_contract_or_as_people_write_them() {
        for text in ["2026-11-21", "20261121", "21.11.2026", "21 ноября 2026 г."] {
            assert_eq!(date("d", text), Ok(jiff::civil::date(2026, 11, 21)));
        }
        for text in ["2026-02-30", "2026-11-21T10:00", "21.11.26", "", "вчера"] {
            assert!(date("d", text).is_err(), "{text}");
        }
        assert_eq!(date_opt("d", ""), Ok(None));
    }

    #[test]
    fn timestamps_before_the_epoch_count_backwards() {
        assert_eq!(timestamp(1_500), Some(Timestamp { seconds: 1, nanos: 500_000_000 }));
        assert_eq!(timestamp(-500), Some(Timestamp { seconds: -1, nanos: 500_000_000 }));
    }
}
