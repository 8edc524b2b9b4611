//! Normalises text that people type, paste or scan into the form that validation expects.
//!
//! Word processors put no-break spaces and long dashes into numbers, scanners append a line break, and a
//! Latin «C» looks like a Russian one. Text that is already valid is left unchanged.

mod birth;
mod contact;
mod document;
mod identifier;
mod key;
mod name;
mod nearest;
mod phone;
mod place;
mod plausible;
mod short_date;

pub use birth::BirthDate;
pub use contact::{EXTENSION, email, phone};
pub use document::{
    Citation, DOCUMENT_KINDS, DocumentKind, certificate, corrected_reference, document, document_number,
    issuer_code, series,
};
pub use identifier::{inn_of_entity, inn_of_person, kpp, ogrn, ogrnip, postcode, snils};
pub use key::{NAME_KEY_MAX, name_key};
pub use name::{is_patronymic, name_doubts, person_name, split_name};
pub use nearest::nearest;
pub use okno_text::{
    date, date_until, decimal, folded, is_dash, is_invisible, is_russian, kopecks, latin, latin_look_alike,
    line, look_alike, money, normalise, russian, russian_layout,
};
pub use phone::Phone;
pub use place::{cadastral_number, coordinates};
pub use plausible::{DateFault, PASSPORT_YEARS};
pub use short_date::{month, short_date};

/// A remark about a value that is kept as it was typed, but looks like a mistake.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Doubt {
    pub ru: String,
    pub en: String,
}

/// What people write into a field that does not apply to them.
const ABSENT: [&str; 22] = [
    "нет",
    "нету",
    "отсутствует",
    "не имеет",
    "не имеется",
    "не указано",
    "не указана",
    "не указан",
    "нет данных",
    "без отчества",
    "нет отчества",
    "без фамилии",
    "нет фамилии",
    "без имени",
    "б/о",
    "б/ф",
    "н/д",
    "прочерк",
    "none",
    "n/a",
    "xxx",
    "ххх",
];

/// Returns true if the text is blank, a dash, or a word for "none".
pub fn is_absent(text: &str) -> bool {
    let lower = line(text).to_lowercase();
    let bare = lower.trim_matches(|letter: char| !letter.is_alphanumeric());
    bare.is_empty() || ABSENT.contains(&bare)
}

/// Returns the text of an optional field, which is empty if it says that there is no value.
pub fn optional(text: &str) -> &str {
    if is_absent(text) { "" } else { text }
}

/// Labels that are often copied along with a number from a form or letter.
const LABELS: [&str; 14] = [
    "снилс",
    "инн",
    "огрн",
    "огрнип",
    "кпп",
    "паспорт",
    "серия",
    "номер",
    "телефон",
    "тел",
    "моб",
    "snils",
    "inn",
    "tel",
];

/// Strips leading labels such as «ИНН» from a number.
fn strip_labels(mut text: &str) -> &str {
    loop {
        text = text.trim_start_matches(['№', '#', ':', '.', ' ']);
        let word = text.find(|letter: char| !letter.is_alphabetic()).unwrap_or(text.len());
        if !LABELS.contains(&text[..word].to_lowercase().as_str()) {
            return text;
        }
        text = &text[word..];
    }
}

/// Normalises a number that is written with separators, such as a СНИЛС or a telephone number, to plain
/// spaces and hyphens, and trims it. If it has only digits and separators, dots and slashes become hyphens.
pub fn separated(text: &str) -> String {
    let text = normalise(text);
    let text = strip_labels(&text);
    let parts = |letter: char| letter.is_ascii_digit() || matches!(letter, ' ' | '-' | '.' | '/' | '_');
    if text.chars().all(parts) { text.replace(['.', '/', '_'], "-") } else { text.to_owned() }
}

/// Strips the separators from a digits-only number such as an ИНН. If the text contains anything else, the
/// separators are retained so that the user recognises it in the refusal.
pub fn digits(text: &str) -> String {
    let text = separated(text);
    let bare = text.replace([' ', '-'], "");
    if bare.bytes().all(|byte| byte.is_ascii_digit()) { bare } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::validators;

    #[test]
    fn numbers_pass_their_checks_however_they_were_separated() {
        for text in [
            "112-233-445 95",
            "112‑233‑445\u{a0}95",
            " 112–233–445 95\r\n",
            "11223344595",
            "\u{feff}112 233 445 95",
            "\u{202d}112-233-445 95\u{202c}",
            "112\t233\t445\t95",
            "112.233.445.95",
            "１１２－２３３－４４５　９５",
            "СНИЛС: 112-233-445 95",
            "СНИЛС № 112-233-445 95",
        ] {
            assert_eq!(validators::snils(&separated(text)), Ok(()), "{text:?}");
        }
        for text in [
            "500100732259",
            "5001 0073 2259",
            "5001\u{a0}0073\u{2009}2259",
            "500100732259\n",
            "50-0100-732259",
            "ИНН 500100732259",
            "５００１００７３２２５９",
        ] {
            assert_eq!(digits(text), "500100732259");
        }
        assert_eq!(validators::inn_of_person(&digits("5001 0073 2259")), Ok(()));
        assert_eq!(validators::phone(&separated("+7\u{a0}(900)\u{a0}000‑00‑00")), Ok(()));
        assert_eq!(digits(" 12 а "), "12 а", "it is shown as it was typed");
        assert_eq!(digits(""), "");
    }
}
