//! Normalises text that people type, paste or scan into the form that validation and search expect.
//!
//! Word processors put no-break spaces and long dashes into numbers, scanners append a line break, and a
//! Latin «C» looks like a Russian one. Text that is already valid is left unchanged.
//!
//! The submodules handle catalogue and directory codes (`code`) and the search for identity documents
//! (`identity`). The rules that the pages share are in `okno-application`.

mod code;
mod identity;

pub use code::{code, nearest, resolve, with_known};
pub use identity::{applicant_number, applicant_numbers};
pub use okno_application::typed::{
    DOCUMENT_KINDS, EXTENSION, NAME_KEY_MAX, Phone, date, digits, email, line, name_key, phone, russian,
    separated,
};
use okno_application::typed::{
    certificate, folded, is_invisible, is_russian, latin, latin_look_alike, look_alike, normalise,
};

/// Normalises a ticket number to a Russian capital prefix and at least three digits, ignoring separators,
/// case and alphabet. A prefix alone is also accepted. Any other text, such as another system's number, is
/// only trimmed.
pub fn ticket(text: &str) -> String {
    let plain = normalise(text);
    let typed = plain.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_uppercase);
    let typed = folded(&typed.collect::<String>());
    let (letter, digits) = typed.split_at(typed.chars().next().map_or(0, char::len_utf8));
    let is_ours = letter.contains(char::is_alphabetic) && digits.bytes().all(|byte| byte.is_ascii_digit());
    match digits {
        _ if !is_ours => text.trim().to_owned(),
        "" => letter.to_owned(),
        digits => format!("{letter}{:0>3}", digits.trim_start_matches('0')),
    }
}

/// Returns the key for comparing office codes and window numbers, which ignores case, whitespace and
/// Latin/Russian look-alikes.
pub fn place_key(text: &str) -> String {
    let seen = text.chars().filter(|letter| !letter.is_whitespace() && !is_invisible(*letter));
    folded(&seen.flat_map(char::to_uppercase).collect::<String>())
}

/// The number of digits in a telephone number without its country code.
const PHONE_KEY: usize = 10;

/// Returns the search key of a telephone number: its last ten digits, since the prefixes +7 and 8 are
/// equivalent. Returns `None` if there are no digits. This function is frozen, like [`name_key`].
pub fn phone_key(text: &str) -> Option<String> {
    let number = text.split_once(EXTENSION).map_or(text, |(number, _)| number);
    let digits: Vec<char> = number.chars().filter(char::is_ascii_digit).collect();
    let key: String = digits[digits.len().saturating_sub(PHONE_KEY)..].iter().collect();
    (!key.is_empty()).then_some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_have_single_spaces_and_one_alphabet() {
        assert_eq!(line("  Примерова\u{a0} \t Анна\u{200b}"), "Примерова Анна");
        assert_eq!(line("Cидоров Пётр"), "Сидоров Пётр", "the first letter was Latin");
        assert_eq!(line("Smith Джон O'Нил"), "Smith Джон О'Нил");
        assert_eq!(line("Iванов"), "Iванов", "no Russian letter looks like this one");
        assert_eq!(line("Jоhn"), "John", "the second letter was Russian");
        assert_eq!(line("Андреи\u{306} Семе\u{308}нов"), "Андрей Семёнов", "as a Mac writes it");
    }

    /// Golden values. If they changed, existing index rows could no longer be found.
    #[test]
    fn search_keys_of_names_and_phones_are_stable() {
        for (text, key) in [
            ("Образцова", "ОБРАЗЦОВА"),
            ("  семёнов ", "СЕМЕНОВ"),
            ("Семе\u{308}нов", "СЕМЕНОВ"),
            ("Андрей", "АНДРЕИ"),
            ("Андреи\u{306}", "АНДРЕИ"),
            ("Салтыков-Щедрин", "САЛТЫКОВЩЕДРИН"),
            ("Салтыков – Щедрин", "САЛТЫКОВЩЕДРИН"),
            ("ABCEHKMOPTXY", "АВСЕНКМОРТХУ"),
            ("abcehkmoptxy", "АВСЕНКМОРТХУ"),
            ("Smith", "SМIТН"),
            ("О'Нил", "ОНИЛ"),
            ("ООО «Образец-2»", "ООООБРАЗЕЦ2"),
            ("Қайрат Straße", "ҚАИРАТSТRАSSЕ"),
            ("«»", ""),
        ] {
            assert_eq!(name_key(text), key, "{text}");
            assert_eq!(name_key(&name_key(text)), name_key(text), "{text}: what is folded stays as it is");
        }
        assert_eq!(name_key(&"я".repeat(100)), "Я".repeat(48));
        assert_eq!(phone_key("8 (3842) 00-00-01 доб. 12").as_deref(), Some("3842000001"));
        for (text, key) in [
            ("+7 900 000-00-01", Some("9000000001")),
            ("8(900)0000001", Some("9000000001")),
            ("9000000001", Some("9000000001")),
            ("22-33-44", Some("223344")),
            ("нет", None),
        ] {
            assert_eq!(phone_key(text).as_deref(), key, "{text}");
        }
    }

    #[test]
    fn ticket_prefixes_match_lookalike_letters() {
        for text in
            ["Р015", "P015", "p 015", " р015\n", "P-015", "№ Р015", "р15", "Р 0015", "Ｐ０１５", "«Р015»."]
        {
            assert_eq!(ticket(text), "Р015", "{text:?}");
        }
        assert_eq!([ticket("ж7"), ticket("ж1000")], ["Ж007", "Ж1000"]);
        assert_eq!([ticket("k"), ticket(" А "), ticket(" ")], ["К", "А", ""], "groups of tickets");
        for text in ["eq-7", "15", "1А", "АБ001"] {
            assert_eq!(ticket(text), text, "another system's numbers have a form of their own");
        }
    }

    #[test]
    fn places_are_the_same_in_either_alphabet_and_case() {
        for text in ["12А", "12A", "12а", " 12a\u{a0}"] {
            assert_eq!(place_key(text), "12А", "{text:?}");
        }
        assert_eq!(place_key("center-1"), place_key("СЕNTER-1"));
        assert_ne!(place_key("12А"), place_key("12Б"));
    }
}
