//! Normalises text that people type, paste or scan into the form that validation expects.
//!
//! Word processors put no-break spaces and long dashes into numbers, scanners append a line break, and a
//! Latin «C» looks like a Russian one. Text that is already valid is left unchanged.

mod birth;
mod contact;
mod date;
mod document;
mod identifier;
mod name;
mod nearest;
mod number;
mod phone;
mod place;
mod plausible;
mod short_date;

pub use birth::BirthDate;
pub use contact::{EXTENSION, email, phone};
pub use date::{date, date_until};
pub use document::{
    Citation, DOCUMENT_KINDS, DocumentKind, certificate, corrected_reference, document, document_number,
    issuer_code, series,
};
pub use identifier::{inn_of_entity, inn_of_person, kpp, ogrn, ogrnip, postcode, snils};
pub use name::{name_doubts, person_name, split_name};
pub use nearest::nearest;
pub use number::{decimal, kopecks, money};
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

/// Converts text typed in the Latin keyboard layout to the Russian one in lower case, e.g. "gfcgjhn" → "паспорт".
pub fn russian_layout(text: &str) -> String {
    const LATIN: &str = "qwertyuiop[]asdfghjkl;'zxcvbnm,.`{}:\"<>~";
    const RUSSIAN: &str = "йцукенгшщзхъфывапролджэячсмитьбюёхъжэбюё";
    let other = |letter: char| LATIN.chars().zip(RUSSIAN.chars()).find(|(latin, _)| *latin == letter);
    text.to_lowercase().chars().map(|letter| other(letter).map_or(letter, |(_, russian)| russian)).collect()
}

/// Returns true for invisible characters: joiners, byte order marks, direction marks and soft hyphens.
pub const fn is_invisible(letter: char) -> bool {
    matches!(
        letter,
        '\u{AD}'
            | '\u{61C}'
            | '\u{180E}'
            | '\u{200B}'..='\u{200F}'
            | '\u{202A}'..='\u{202E}'
            | '\u{2060}'..='\u{206F}'
            | '\u{FE00}'..='\u{FE0F}'
            | '\u{FEFF}'
    )
}

const fn is_dash(letter: char) -> bool {
    matches!(
        letter,
        '-' | '\u{2010}'..='\u{2015}' | '\u{2043}' | '\u{2212}' | '\u{FE58}' | '\u{FE63}' | '\u{FF0D}'
    )
}

/// Maps a character to its ordinary keyboard form, or to `None` if it is invisible. Full-width characters
/// come from East Asian keyboards.
fn plain(letter: char) -> Option<char> {
    match letter {
        letter if is_invisible(letter) => None,
        letter if letter.is_whitespace() => Some(' '),
        letter if is_dash(letter) => Some('-'),
        '\u{FF01}'..='\u{FF5E}' => char::from_u32(u32::from(letter) - 0xFEE0),
        letter => Some(letter),
    }
}

/// Maps every character to its keyboard form and trims the text.
pub fn normalise(text: &str) -> String {
    text.chars().filter_map(plain).collect::<String>().trim().to_owned()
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

/// Normalises a line of text: removes control characters, collapses whitespace, and converts each word to a
/// single alphabet.
pub fn line(text: &str) -> String {
    let is_hidden = |letter: char| is_invisible(letter) || (letter.is_control() && !letter.is_whitespace());
    let mut seen = text.replace(is_hidden, "");
    // macOS writes Й and Ё as two code points.
    for (two, one) in [("и\u{306}", "й"), ("И\u{306}", "Й"), ("е\u{308}", "ё"), ("Е\u{308}", "Ё")] {
        if seen.contains(two) {
            seen = seen.replace(two, one);
        }
    }
    seen.split_whitespace().map(one_alphabet).collect::<Vec<_>>().join(" ")
}

/// Returns true for a letter of the Russian alphabet.
pub const fn is_russian(letter: char) -> bool {
    matches!(letter, 'А'..='я' | 'Ё' | 'ё')
}

/// Converts a word that mixes Latin and Russian look-alike letters to the alphabet that can spell all of it.
/// Other words are unchanged.
fn one_alphabet(word: &str) -> String {
    let russian = russian(word);
    if russian != word { russian } else { latin(word) }
}

/// Replaces Latin look-alikes with Russian letters in a word that contains Russian letters. The word is
/// unchanged if any of its Latin letters has no look-alike.
pub fn russian(word: &str) -> String {
    let known = |letter: char| !letter.is_ascii_alphabetic() || look_alike(letter).is_some();
    if word.contains(is_russian) && word.chars().all(known) { folded(word) } else { word.to_owned() }
}

/// Replaces Russian look-alikes with Latin letters in a word that contains Latin letters. The word is
/// unchanged if any of its Russian letters has no look-alike.
pub fn latin(word: &str) -> String {
    let known = |letter: char| !is_russian(letter) || latin_look_alike(letter).is_some();
    if word.contains(|letter: char| letter.is_ascii_alphabetic()) && word.chars().all(known) {
        word.chars().map(|letter| latin_look_alike(letter).unwrap_or(letter)).collect()
    } else {
        word.to_owned()
    }
}

/// Replaces every Latin look-alike with its Russian letter. Stored search keys depend on this mapping.
pub fn folded(text: &str) -> String {
    text.chars().map(|letter| look_alike(letter).unwrap_or(letter)).collect()
}

/// Returns the Russian letter that looks like this Latin one.
pub const fn look_alike(letter: char) -> Option<char> {
    Some(match letter {
        'A' => 'А',
        'B' => 'В',
        'C' => 'С',
        'E' => 'Е',
        'H' => 'Н',
        'K' => 'К',
        'M' => 'М',
        'O' => 'О',
        'P' => 'Р',
        'T' => 'Т',
        'X' => 'Х',
        'Y' => 'У',
        'a' => 'а',
        'c' => 'с',
        'e' => 'е',
        'o' => 'о',
        'p' => 'р',
        'x' => 'х',
        'y' => 'у',
        _ => return None,
    })
}

/// Returns the Latin letter that looks like this Russian one.
pub fn latin_look_alike(letter: char) -> Option<char> {
    if !is_russian(letter) {
        return None;
    }
    ('A'..='z').find(|latin| look_alike(*latin) == Some(letter))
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
