//! Normalises text that people type, paste or scan into the form that validation and search expect.
//!
//! Word processors put no-break spaces and long dashes into numbers, scanners append a line break, and a
//! Latin «C» looks like a Russian one. Text that is already valid is left unchanged.
//!
//! The submodules handle catalogue and directory codes (`code`), telephone numbers and e-mail addresses
//! (`contact`), dates (`date`) and identity documents (`identity`).

mod code;
mod contact;
mod date;
mod identity;

pub use code::{code, nearest, resolve, with_known};
pub use contact::{EXTENSION, email, phone};
pub use date::date;
pub use identity::{applicant_number, applicant_numbers, series};

/// Returns true for invisible characters: joiners, byte order marks, direction marks and soft hyphens.
const fn is_invisible(letter: char) -> bool {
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
fn normalise(text: &str) -> String {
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
fn strip_labels(text: &str) -> &str {
    let text = text.trim_start_matches(['№', '#', ':', '.', ' ']);
    let word = text.find(|letter: char| !letter.is_alphabetic()).unwrap_or(text.len());
    if LABELS.contains(&text[..word].to_lowercase().as_str()) { strip_labels(&text[word..]) } else { text }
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

/// Normalises a line of text: trims it, collapses whitespace to single spaces, and converts each word to a
/// single alphabet.
pub fn line(text: &str) -> String {
    let mut seen: String = text.chars().filter(|letter| !is_invisible(*letter)).collect();
    // macOS writes Й and Ё as two code points.
    for (two, one) in [("и\u{306}", "й"), ("И\u{306}", "Й"), ("е\u{308}", "ё"), ("Е\u{308}", "Ё")] {
        if seen.contains(two) {
            seen = seen.replace(two, one);
        }
    }
    seen.split_whitespace().map(one_alphabet).collect::<Vec<_>>().join(" ")
}

/// Name particles that are written in lower case.
const PARTICLES: [&str; 8] = ["оглы", "кызы", "заде", "фон", "де", "ван", "дер", "эль"];

/// Normalises a part of a person's name like [`line`](fn@line), and fixes the capitals if it was typed in
/// lower case or with caps lock on. A lone dash means that the part is absent, and gives an empty string.
pub fn name(text: &str) -> String {
    let text = line(text);
    if !text.contains(char::is_alphabetic) {
        return if text.contains(|letter: char| letter.is_ascii_digit()) { text } else { String::new() };
    }
    let mut letters = text.chars();
    let locked = letters.next().is_some_and(char::is_lowercase)
        && letters.as_str().contains(char::is_uppercase)
        && !letters.as_str().contains(char::is_lowercase);
    if text.contains(char::is_uppercase) && !locked {
        return text;
    }
    let capital = |word: &str| {
        let mut letters = word.chars();
        let first = letters.next().filter(|_| !PARTICLES.contains(&word.trim_end_matches([' ', '-'])));
        first.map_or_else(|| word.to_owned(), |first| first.to_uppercase().chain(letters).collect())
    };
    text.to_lowercase().split_inclusive([' ', '-']).map(capital).collect()
}

const fn is_russian(letter: char) -> bool {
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
fn latin(word: &str) -> String {
    let known = |letter: char| !is_russian(letter) || latin_look_alike(letter).is_some();
    if word.contains(|letter: char| letter.is_ascii_alphabetic()) && word.chars().all(known) {
        word.chars().map(|letter| latin_look_alike(letter).unwrap_or(letter)).collect()
    } else {
        word.to_owned()
    }
}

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

/// The number of characters of a name part that its search key uses. This keeps keys short and is enough to
/// tell people apart.
pub const NAME_KEY_MAX: usize = 48;
/// The number of digits in a telephone number without its country code.
const PHONE_KEY: usize = 10;

/// Returns the search key of a name part: only letters and digits, in upper case, with look-alikes mapped to
/// Russian. Ё and Й become Е and И, because some people omit the diacritics and some systems encode them
/// separately.
///
/// This function is frozen: the index rows of all cases are written and searched with it. Changing it
/// requires a new table.
pub fn name_key(text: &str) -> String {
    let letters = text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_uppercase);
    let plain = |letter: char| match look_alike(letter).unwrap_or(letter) {
        'Ё' => 'Е',
        'Й' => 'И',
        other => other,
    };
    letters.map(plain).take(NAME_KEY_MAX).collect()
}

/// Returns the search key of a telephone number: its last ten digits, since the prefixes +7 and 8 are
/// equivalent. Returns `None` if there are no digits. This function is frozen, like [`name_key`].
pub fn phone_key(text: &str) -> Option<String> {
    let number = text.split_once(EXTENSION).map_or(text, |(number, _)| number);
    let digits: Vec<char> = number.chars().filter(char::is_ascii_digit).collect();
    let key: String = digits[digits.len().saturating_sub(PHONE_KEY)..].iter().collect();
    (!key.is_empty()).then_some(key)
}

fn folded(text: &str) -> String {
    text.chars().map(|letter| look_alike(letter).unwrap_or(letter)).collect()
}

/// Returns the Russian letter that looks like this Latin one.
const fn look_alike(letter: char) -> Option<char> {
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
fn latin_look_alike(letter: char) -> Option<char> {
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

    #[test]
    fn names_have_single_spaces_capitals_and_one_alphabet() {
        assert_eq!(line("  Примерова\u{a0} \t Анна\u{200b}"), "Примерова Анна");
        assert_eq!(line("Cидоров Пётр"), "Сидоров Пётр", "the first letter was Latin");
        assert_eq!(line("Smith Джон O'Нил"), "Smith Джон О'Нил");
        assert_eq!(line("Iванов"), "Iванов", "no Russian letter looks like this one");
        assert_eq!(line("Jоhn"), "John", "the second letter was Russian");
        assert_eq!(line("Андреи\u{306} Семе\u{308}нов"), "Андрей Семёнов", "as a Mac writes it");
        for (typed, written) in [
            ("образцова", "Образцова"),
            ("вымыслова-образцова", "Вымыслова-Образцова"),
            ("примеров оглы", "Примеров оглы"),
            ("оБРАЗЦОВА", "Образцова"),
            ("ОБРАЗЦОВА", "ОБРАЗЦОВА"),
            ("де Примеро", "де Примеро"),
            ("Образцова\u{ad}", "Образцова"),
            ("—", ""),
            ("", ""),
        ] {
            assert_eq!(name(typed), written, "{typed:?}");
        }
    }

    /// Golden values. If they changed, existing index rows could no longer be found.
    #[test]
    fn what_names_and_telephones_are_looked_for_by_never_changes() {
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
    fn tickets_are_found_by_the_letter_they_seem_to_have() {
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
