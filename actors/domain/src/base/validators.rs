//! Validators for the format and check digits of official identifiers and other fields.
//!
//! On failure, each function returns what was expected. Invalid input typed by an officer is refused. Invalid
//! input from an external system only produces a warning, because an official sample of one state system
//! fails its own check digit. `crate::case::check` makes that choice. An empty text is never valid here: the
//! caller knows whether a field is optional.
//!
//! The checks that application forms share come from `okno-application`.

use crate::refusal::{FIELD_INVALID, FIELD_TOO_LONG, Refusal, refuse};

pub use okno_application::limits::CODE_MAX;
pub use okno_application::validators::{
    Check, bik, country, email, fias, inn_of_entity, inn_of_person, kbk, kpp, ogrn, ogrnip, oktmo,
    passport_number, passport_series, phone, snils, uin,
};

/// Returns true if the text is a code that is safe in keys: 1 to `max` characters of `[A-Za-z0-9._-]`.
pub fn code(text: &str, max: usize) -> bool {
    !text.is_empty()
        && text.len() <= max
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-'))
}

/// Refuses a field that is not a valid [`code`].
pub fn expect_code(field: &str, text: &str, max: usize) -> Result<(), Refusal> {
    if code(text, max) {
        Ok(())
    } else {
        Err(refuse(FIELD_INVALID).with(field, format!("1 to {max} of A-Z a-z 0-9 . _ -")))
    }
}

/// Refuses a field that is longer than `max` characters or holds control characters other than line breaks and tabs.
pub fn expect_len(field: &str, text: &str, max: usize) -> Result<(), Refusal> {
    // The byte length bounds the character count, so only long texts need counting.
    if text.len() > max && text.chars().count() > max {
        return Err(refuse(FIELD_TOO_LONG).with(field, format!("at most {max} characters")));
    }
    // A loop without an early exit is vectorised, and most texts have no control character at all.
    let has_control = text.bytes().fold(false, |found, byte| found | (byte < b' ') | (byte == 0x7F));
    if has_control
        && text.bytes().any(|byte| byte.is_ascii_control() && !matches!(byte, b'\n' | b'\r' | b'\t'))
    {
        return Err(refuse(FIELD_INVALID).with(field, "no control characters"));
    }
    Ok(())
}

/// Refuses a field that is longer than `max` characters or is not a single line. Such values go into keys,
/// headers and other systems' logs, where a line break is unsafe. Unicode line and paragraph separators count
/// as line breaks.
pub fn expect_line(field: &str, text: &str, max: usize) -> Result<(), Refusal> {
    expect_len(field, text, max)?;
    if text.chars().any(|letter| letter.is_control() || matches!(letter, '\u{2028}' | '\u{2029}')) {
        return Err(refuse(FIELD_INVALID).with(field, "one line without control characters"));
    }
    Ok(())
}

/// Refuses a field that is not one upper-case letter of the Russian alphabet.
pub fn expect_one_letter(field: &str, text: &str) -> Result<(), Refusal> {
    let mut letters = text.chars();
    match (letters.next(), letters.next()) {
        (Some('А'..='Я' | 'Ё'), None) => Ok(()),
        _ => Err(refuse(FIELD_INVALID).with(field, "one upper-case Russian letter")),
    }
}

/// Returns the refusal of an invalid field, with messages that the person who typed it can act on.
pub(crate) fn invalid_field(field: &str, russian: &str, english: &str) -> Refusal {
    let refusal = refuse(FIELD_INVALID).with(field, english);
    Refusal { text_ru: russian.to_owned(), text_en: format!("{field}: {english}"), ..refusal }
}

/// Checks that a text is not blank and has at most `max` characters. `label` is the field's Russian name for
/// users.
pub(crate) fn expect_text(field: &str, label: &str, text: &str, max: usize) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        return Err(invalid_field(field, &format!("Заполните поле «{label}»"), "not empty"));
    }
    expect_len(field, text, max).map_err(|refusal| named(refusal, label, max))
}

/// Checks that an optional text is one line of at most `max` characters.
pub(crate) fn allow_line(field: &str, label: &str, text: &str, max: usize) -> Result<(), Refusal> {
    expect_line(field, text, max).map_err(|refusal| named(refusal, label, max))
}

fn named(refusal: Refusal, label: &str, max: usize) -> Refusal {
    Refusal {
        text_ru: format!("{}: «{label}», не более {max} знаков", refusal.text_ru), ..refusal
    }
}

/// Returns true if the text is a valid code: 1 to 64 of a-z, 0-9, '.', '-', '_'.
pub fn is_code(text: &str) -> bool {
    let legal = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '-' | '_');
    !text.is_empty() && text.len() <= CODE_MAX && text.chars().all(legal)
}
