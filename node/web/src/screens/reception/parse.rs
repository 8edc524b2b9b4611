//! Parses numbers and dates as people type, paste and scan them. The cluster validates them again, but
//! checking here reports a typo before the next step.

use jiff::civil::Date;

/// Normalises pasted text: removes invisible characters, converts full-width characters to ASCII and trims
/// it.
pub fn normalize(text: &str) -> String {
    let normalize = |letter: char| match letter {
        '\u{AD}'
        | '\u{61C}'
        | '\u{200B}'..='\u{200F}'
        | '\u{202A}'..='\u{202E}'
        | '\u{2060}'..='\u{206F}'
        | '\u{FEFF}' => None,
        '\u{FF01}'..='\u{FF5E}' => char::from_u32(u32::from(letter) - 0xFEE0),
        letter => Some(letter),
    };
    text.chars().filter_map(normalize).collect::<String>().trim().to_owned()
}

/// Labels that are often pasted together with a number.
const LABELS: [&str; 9] = ["снилс", "инн", "кпп", "огрнип", "огрн", "телефон", "тел", "паспорт", "tel"];

/// Strips a leading label, such as "СНИЛС:", from a number.
fn unlabelled(text: &str) -> &str {
    let word = text.find(|letter: char| !letter.is_alphabetic()).unwrap_or(text.len());
    let named = LABELS.contains(&text[..word].to_lowercase().as_str());
    if named { text[word..].trim_start_matches(['.', ':', '№', '#', ' ', '\u{a0}']) } else { text }
}

/// Extracts the digits of a number, ignoring a label and separators. Returns `None` if it also contains
/// letters.
pub fn digits(text: &str) -> Option<String> {
    let counts = unlabelled(text).chars().filter(|letter| letter.is_alphanumeric());
    counts.map(|letter| letter.is_ascii_digit().then_some(letter)).collect()
}

fn of_length(text: &str, length: usize) -> Option<String> {
    digits(text).filter(|digits| digits.len() == length && digits.bytes().any(|digit| digit != b'0'))
}

fn weighted(digits: &str, weights: impl IntoIterator<Item = u32>) -> u32 {
    digits.bytes().zip(weights).map(|(digit, weight)| u32::from(digit - b'0') * weight).sum()
}

/// Validates a СНИЛС (insurance number) and formats it with its usual separators. Numbers up to 001-001-998
/// have no check digits.
pub fn snils(text: &str) -> Option<String> {
    let all = of_length(text, 11)?;
    let (number, check) = all.split_at(9);
    let right = weighted(number, (1..=9).rev()) % 101 % 100;
    let good = number <= "001001998" || check.parse() == Ok(right);
    good.then(|| format!("{}-{}-{} {check}", &number[..3], &number[3..6], &number[6..]))
}

/// Validates a person's 12-digit ИНН (taxpayer number).
pub fn inn_of_person(text: &str) -> Option<String> {
    const WEIGHTS: [u32; 11] = [3, 7, 2, 4, 10, 3, 5, 9, 4, 6, 8];
    of_length(text, 12)
        .filter(|all| has_check_digit(all, 10, &WEIGHTS[1..]) && has_check_digit(all, 11, &WEIGHTS))
}

/// Validates a legal entity's 10-digit ИНН (taxpayer number).
pub fn inn_of_entity(text: &str) -> Option<String> {
    of_length(text, 10).filter(|all| has_check_digit(all, 9, &[2, 4, 10, 3, 5, 9, 4, 6, 8]))
}

/// Returns true if the digit at index `place` is the weighted check digit of those before it.
fn has_check_digit(digits: &str, place: usize, weights: &[u32]) -> bool {
    u32::from(digits.as_bytes()[place] - b'0') == weighted(digits, weights.iter().copied()) % 11 % 10
}

/// Validates a legal entity's 13-digit ОГРН (registration number).
pub fn ogrn(text: &str) -> Option<String> {
    of_length(text, 13).filter(|all| remainder(all, 11))
}

/// Validates a sole trader's 15-digit ОГРНИП (registration number).
pub fn ogrnip(text: &str) -> Option<String> {
    of_length(text, 15).filter(|all| remainder(all, 13))
}

/// Returns true if the last digit equals the preceding number modulo `modulus`, modulo 10.
fn remainder(digits: &str, modulus: u64) -> bool {
    let (number, check) = digits.split_at(digits.len() - 1);
    number.parse().is_ok_and(|number: u64| check.parse() == Ok(number % modulus % 10))
}

/// Validates a КПП (tax registration reason code): nine digits, of which the fifth and sixth may instead be
/// Latin capitals.
pub fn kpp(text: &str) -> Option<String> {
    // Convert lowercase and Cyrillic lookalike letters to Latin capitals.
    let latin = |letter: char| match letter.to_uppercase().next().unwrap_or(letter) {
        'А' => 'A',
        'В' => 'B',
        'С' => 'C',
        'Е' => 'E',
        'Н' => 'H',
        'К' => 'K',
        'М' => 'M',
        'О' => 'O',
        'Р' => 'P',
        'Т' => 'T',
        'Х' => 'X',
        'У' => 'Y',
        letter => letter,
    };
    let all: String = unlabelled(text).chars().filter(|letter| letter.is_alphanumeric()).map(latin).collect();
    let right = |(place, letter): (usize, char)| {
        letter.is_ascii_digit() || ((4..6).contains(&place) && letter.is_ascii_uppercase())
    };
    (all.chars().count() == 9 && all.chars().enumerate().all(right)).then_some(all)
}

/// Capitalises a name that was typed entirely in lowercase. Any other name is returned unchanged.
pub fn name(text: &str) -> String {
    const SMALL: [&str; 6] = ["оглы", "кызы", "заде", "фон", "де", "ван"];
    if text.chars().any(char::is_uppercase) {
        return text.to_owned();
    }
    let capital = |word: &str| {
        let mut letters = word.chars();
        let first = letters.next().filter(|_| !SMALL.contains(&word.trim()));
        first.map_or_else(|| word.to_owned(), |first| first.to_uppercase().chain(letters).collect())
    };
    text.split_inclusive([' ', '-']).map(capital).collect()
}

/// Validates a phone number, which may be followed by an extension, and returns it as typed.
pub fn phone(text: &str) -> Option<String> {
    let lower = text.to_lowercase();
    let number = lower.split("доб").next().unwrap_or_default();
    let enough = digits(number).is_some_and(|digits| (10..=15).contains(&digits.len()));
    enough.then(|| text.to_owned())
}

/// Formats a Russian phone number as `+7 900 000-00-00`. Other numbers are returned unchanged.
pub fn grouped_phone(text: &str) -> String {
    let digits = digits(text).unwrap_or_default();
    let local = match digits.len() {
        10 if !text.contains('+') => digits.as_str(),
        11 if digits.starts_with(['7', '8']) => &digits[1..],
        _ => return text.to_owned(),
    };
    format!("+7 {} {}-{}-{}", &local[..3], &local[3..6], &local[6..8], &local[8..])
}

pub fn email(text: &str) -> Option<String> {
    // E-mail clients copy addresses as "Анна <anna@example.ru>".
    let within = text.rsplit_once('<').and_then(|(_, address)| address.split_once('>'));
    let text = within.map_or(text, |(address, _)| address).trim_end_matches(['.', ',', ';']);
    let (name, host) = text.split_once('@')?;
    let good =
        !name.is_empty() && host.contains('.') && !host.contains('@') && !text.contains(char::is_whitespace);
    good.then(|| text.to_owned())
}

/// The stems of the Russian month names, which are shared by their grammatical cases.
const MONTHS: [&str; 12] = [
    "январ",
    "феврал",
    "март",
    "апрел",
    "мая",
    "июн",
    "июл",
    "август",
    "сентябр",
    "октябр",
    "ноябр",
    "декабр",
];

/// Parses a date such as `01.02.2026`, `1.2.26`, `010226` or `1 февраля 2026`. A two-digit year resolves to
/// the latest date that is not after `latest`.
pub fn date(text: &str, latest: Date) -> Option<Date> {
    let mut text = text.to_lowercase();
    if let Some((month, name)) = (1..).zip(MONTHS).find(|(_, name)| text.contains(name)) {
        text = text.replacen(name, &format!(" {month} "), 1);
    }
    // Spreadsheets append a midnight time to dates.
    let text = text.trim();
    let text = text.strip_suffix("00:00:00").or_else(|| text.strip_suffix("0:00:00")).unwrap_or(text);
    let numbers: Vec<&str> =
        text.split(|letter: char| !letter.is_ascii_digit()).filter(|number| !number.is_empty()).collect();
    let (day, month, year) = match numbers[..] {
        [year, month, day] if year.len() == 4 => (day, month, year),
        [day, month, year] => (day, month, year),
        [all] if matches!(all.len(), 6 | 8) => (&all[..2], &all[2..4], &all[4..]),
        _ => return None,
    };
    let (day, month, short) = (day.parse().ok()?, month.parse().ok()?, year.len() == 2);
    let year: i16 = year.parse().ok()?;
    if !short {
        return Date::new(year, month, day).ok().filter(|date| date.year() >= 1_000);
    }
    let century = latest.year() / 100 * 100;
    let years = [century + year, century - 100 + year];
    years.into_iter().filter_map(|year| Date::new(year, month, day).ok()).find(|date| *date <= latest)
}

/// Formats the code of the office that issued a passport, such as `770-001`.
pub fn issuer_code(text: &str) -> Option<String> {
    of_length(text, 6).map(|all| format!("{}-{}", &all[..3], &all[3..]))
}

pub fn postcode(text: &str) -> Option<String> {
    of_length(text, 6)
}

/// Splits an identity document typed as one string into its series and number. Returns `None` if it is
/// incomplete.
pub fn document(kind: &str, text: &str) -> Option<(String, String)> {
    if kind == "passport" {
        let all = of_length(text, 10)?;
        return Some((all[..4].to_owned(), all[4..].to_owned()));
    }
    // The number is the trailing digits: "IV-АИ № 123456", "N12345678".
    let text = text.trim();
    let number =
        text.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == ' ' || letter == '-').len();
    let (series, number) = text.split_at(number);
    let series = series.trim_end_matches(|letter: char| !letter.is_alphanumeric());
    let series = if kind == "birth_certificate" { certificate(series) } else { series.to_owned() };
    digits(number).filter(|number| !number.is_empty()).map(|number| (series, number))
}

/// Normalises the series of a birth certificate, which is a Roman numeral and two Russian letters. People
/// type both with lookalike characters.
fn certificate(series: &str) -> String {
    let series = series.to_uppercase();
    let Some((roman, letters)) = series.split_once(|letter: char| !letter.is_alphanumeric()) else {
        return series;
    };
    let roman = roman.chars().map(|letter| match letter {
        '1' | 'І' => "I".to_owned(),
        'П' => "II".to_owned(),
        'Ш' => "III".to_owned(),
        'У' => "V".to_owned(),
        'Х' => "X".to_owned(),
        other => other.to_string(),
    });
    const LATIN: &str = "ABCEHKMOPTXY";
    const RUSSIAN: &str = "АВСЕНКМОРТХУ";
    let alike = |letter| LATIN.chars().zip(RUSSIAN.chars()).find(|(latin, _)| *latin == letter);
    let letters = letters.chars().map(|letter| alike(letter).map_or(letter, |(_, russian)| russian));
    format!("{}-{}", roman.collect::<String>(), letters.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date as day;

    #[test]
    fn numbers_are_known_by_their_check_digits() {
        for text in ["112-233-445 95", "11223344595", " 112–233–445\u{a0}95\r\n"] {
            assert_eq!(snils(text).as_deref(), Some("112-233-445 95"), "{text:?}");
        }
        for text in ["112-233-445 96", "1122334459", "", "0", "00000000000", "112-233-445 9а"] {
            assert_eq!(snils(text), None, "{text:?}");
        }
        assert_eq!(inn_of_person("5001 0073 2259").as_deref(), Some("500100732259"));
        assert_eq!(inn_of_person("500100732258"), None);
        assert_eq!(inn_of_entity("7707083893").as_deref(), Some("7707083893"));
        assert_eq!(inn_of_entity("7707083894"), None);
        assert_eq!(ogrn("1027700132195").as_deref(), Some("1027700132195"));
        assert_eq!(ogrn("1027700132196"), None);
        assert_eq!(kpp("773601001").as_deref(), Some("773601001"));
        assert_eq!(kpp("77360100"), None);
        assert!(phone("+7 (900) 000-00-00").is_some() && phone("12-34").is_none());
        assert!(phone("8 (3842) 00-00-00 доб. 12").is_some());
        assert_eq!(email("Анна <anna@example.ru>.").as_deref(), Some("anna@example.ru"));
        assert_eq!(snils(&normalize("\u{202d}１１２-233-445 95\u{202c}")).as_deref(), Some("112-233-445 95"));
        assert_eq!(snils("СНИЛС: 112-233-445 95").as_deref(), Some("112-233-445 95"));
        assert!(phone("тел. 8 900 000-00-00").is_some() && phone("Анна 8 900 000-00-00").is_none());
        assert_eq!(kpp("КПП 9900ав001").as_deref(), Some("9900AB001"));
        assert!(email("anna@example.ru").is_some() && email("anna@example").is_none());
    }

    #[test]
    fn dates_are_read_as_people_write_them() {
        let today = day(2026, 12, 22);
        for text in [
            "01.02.2026",
            "1.2.26",
            "010226",
            "01022026",
            "2026-02-01",
            "1/2/26",
            "01.02.2026 г.",
            "1 февраля 2026 года",
            "01.02.2026 0:00:00",
            "2026-02-01 00:00:00",
        ] {
            assert_eq!(date(text, today), Some(day(2026, 2, 1)), "{text:?}");
        }
        assert_eq!(date("1.2.27", today), Some(day(1927, 2, 1)), "nobody was born tomorrow");
        assert_eq!(date("1.2.15", day(2012, 12, 22)), Some(day(1915, 2, 1)), "a passport's holder is 14");
        for text in ["", "31.02.2026", "1.2", "1.2.126", "вчера", "0102"] {
            assert_eq!(date(text, today), None, "{text:?}");
        }
    }

    #[test]
    fn documents_are_series_and_number() {
        let check = |kind, text, series: &str, number: &str| {
            assert_eq!(document(kind, text), Some((series.to_owned(), number.to_owned())), "{text:?}");
        };
        check("passport", "45 12 № 123456", "4512", "123456");
        check("passport", "4512123456", "4512", "123456");
        check("birth_certificate", "IV-АИ № 123456", "IV-АИ", "123456");
        check("birth_certificate", "П-AИ 123456", "II-АИ", "123456");
        check("foreign_passport", "N12345678", "N", "12345678");
        check("foreign_passport", "12345678", "", "12345678");
        assert_eq!(document("passport", "4512 12345"), None);
        assert_eq!(document("other", "без номера"), None);
    }

    #[test]
    fn telephones_are_shown_in_groups() {
        for text in ["+79000000000", "8 (900) 000-00-00", "9000000000"] {
            assert_eq!(grouped_phone(text), "+7 900 000-00-00", "{text}");
        }
        assert_eq!(grouped_phone("+375 29 000-00-00"), "+375 29 000-00-00");
        assert_eq!(grouped_phone(""), "");
    }

    #[test]
    fn names_get_the_capitals_that_were_not_typed() {
        for (text, written) in [
            ("образцова", "Образцова"),
            ("вымыслова-образцова", "Вымыслова-Образцова"),
            ("примеров оглы", "Примеров оглы"),
            ("фон образцов", "фон Образцов"),
            ("ОБРАЗЦОВА", "ОБРАЗЦОВА"),
            ("де Примеро", "де Примеро"),
            ("", ""),
        ] {
            assert_eq!(name(text), written);
        }
    }
}
