//! Shared conversions between protobuf (`okno.v1`) and domain types. A failed conversion from protobuf names
//! the invalid field and the expected value. Conversions to protobuf cannot fail.

use crate::failure::Failure;
use jiff::civil::Date;
use okno_domain::{
    catalogue::{DayKind, Deadline, Term},
    entity::Principal,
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

/// Builds an actor from the principal of a commit's origin, given as `<kind>/<id>`.
pub fn actor_of_text(principal: &str, workstation: &str) -> Option<v1::Actor> {
    let (kind, id) = principal.split_once('/').unwrap_or((principal, ""));
    Some(v1::Actor {
        kind: kind.to_owned(),
        id: id.to_owned(),
        workstation: workstation.to_owned(),
        window: String::new(),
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
