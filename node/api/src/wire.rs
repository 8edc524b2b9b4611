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

/// A domain enum that the contract has too. `wire_enum!` implements it.
pub trait WireEnum: Sized {
    fn to_number(&self) -> i32;
    /// Returns `None` if the number stands for no domain value.
    fn from_number(number: i32) -> Option<Self>;
}

/// An absent value is the unspecified one.
impl<T: WireEnum> WireEnum for Option<T> {
    fn to_number(&self) -> i32 {
        self.as_ref().map_or(0, T::to_number)
    }

    fn from_number(number: i32) -> Option<Self> {
        if number == 0 { Some(None) } else { T::from_number(number).map(Some) }
    }
}

/// Pairs the variants of a domain enum with those of the same names in a protobuf enum. It does not compile if it
/// omits a variant of either.
///
/// The unspecified value is invalid, unless a clause follows the list: `Unspecified = A` pairs it with `A` in both
/// directions, and `Unspecified => A` only reads it as the listed variant `A`.
macro_rules! wire_enum {
    (@unspecified) => { None };
    (@unspecified $variant:ident) => { Some(Self::$variant) };
    (
        $own:ty = $wire:ty { $($variant:ident),+ $(,)? }
        $(, Unspecified = $zero:ident)? $(, Unspecified => $default:ident)?
    ) => {
        impl $crate::wire::WireEnum for $own {
            fn to_number(&self) -> i32 {
                match self {
                    $(Self::$variant => <$wire>::$variant.into(),)+
                    $(Self::$zero => 0,)?
                }
            }

            fn from_number(number: i32) -> Option<Self> {
                match <$wire>::try_from(number).ok()? {
                    $(<$wire>::$variant => Some(Self::$variant),)+
                    <$wire>::Unspecified => wire_enum!(@unspecified $($zero)? $($default)?),
                }
            }
        }
    };
}
pub(crate) use wire_enum;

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
    let kind = DayKind::from_number(term.kind).ok_or_else(|| {
        Failure::field(
            &format!("{path}.kind"),
            "ожидается DAY_KIND_WORKING или DAY_KIND_CALENDAR",
            "expected DAY_KIND_WORKING or DAY_KIND_CALENDAR",
        )
    })?;
    let days = u16::try_from(term.days).map_err(|_| {
        Failure::field(&format!("{path}.days"), "ожидается не более 65535", "expected at most 65535")
    })?;
    Ok(Term { days, kind })
}

wire_enum! { DayKind = v1::DayKind { Working, Calendar } }

pub fn term(term: &Term) -> v1::Term {
    v1::Term { days: u32::from(term.days), kind: to_wire(&term.kind) }
}

/// Returns the error for an enum field whose value the contract does not name.
pub fn invalid_enum(path: &str) -> Failure {
    Failure::field(path, "выберите одно из значений", "expected one of the values that the contract names")
}

/// Converts a protobuf enum number, or returns the error for the field at `path`.
pub fn from_wire<T: WireEnum>(path: &str, number: i32) -> Converted<T> {
    T::from_number(number).ok_or_else(|| invalid_enum(path))
}

pub fn to_wire(value: &impl WireEnum) -> i32 {
    value.to_number()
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

wire_enum! {
    State = v1::CaseState {
        Draft, Accepted, Interagency, AtAuthority, Suspended, ResultReceived, Refused, ReadyForIssue, Issued,
        Withdrawn, Unclaimed, Archived,
    }, Unspecified = Unopened
}

/// Converts a protobuf case state. Returns `None` for the unspecified value.
pub fn state_from(path: &str, value: i32) -> Converted<Option<State>> {
    Option::from_number(value)
        .ok_or_else(|| Failure::field(path, "неизвестное состояние", "expected a state of CaseState"))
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
    use okno_domain::account::Holder;

    #[test]
    fn the_unspecified_value_means_what_its_enum_declares() {
        assert_eq!(from_wire::<DayKind>("kind", 0), Err(invalid_enum("kind")));
        assert_eq!(from_wire::<Option<DayKind>>("kind", 0), Ok(None));
        assert_eq!(from_wire::<Option<DayKind>>("kind", 99), Err(invalid_enum("kind")));
        assert_eq!(from_wire("kind", 0), Ok(Holder::Operator));
        assert_eq!(to_wire(&Holder::Operator), i32::from(v1::AccountKind::Operator));
        assert_eq!(to_wire(&State::Unopened), 0);
        assert_eq!(state_from("state", 0), Ok(None));
    }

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
