//! Parses months and dates as spreadsheets display them, with two-digit years. Birth dates must not be read
//! this way, because their century cannot be guessed.

use super::{date, normalise};
use jiff::civil::Date;

/// The first two-digit year that belongs to the twentieth century, as in POSIX `strptime`.
const PIVOT: i16 = 69;

/// Parses a date like [`date`](fn@date), and also `01.02.26` and `1 фев 26`. `26-02-01` and `1/2/26` give
/// `None`, because the order of their parts is unknown.
pub fn short_date(text: &str) -> Option<Date> {
    date(text).or_else(|| {
        let [day, month, year] = parts(text).try_into().ok()?;
        let has_known_order = text.matches('.').count() >= 2 || is_word(&month);
        date(&format!("{day}.{month}.{}", full_year(&year).filter(|_| has_known_order)?))
    })
}

/// Parses a month such as `2026-01`, `01.2026`, `01.26`, `янв.26`, `Январь 2026 г.` or a date within it, and returns
/// its first day. A month's name without a year belongs to `default_year`.
pub fn month(text: &str, default_year: Option<i16>) -> Option<Date> {
    if let Some(day) = short_date(text) {
        return Some(day.first_of_month());
    }
    let (month, year) = match parts(text).as_slice() {
        [name] if is_word(name) => (name.clone(), default_year?),
        [year, month] if year.len() == 4 && !is_word(year) => (month.clone(), full_year(year)?),
        // In `01.02`, the second number may be the month as well as the year.
        [month, year] if !is_word(month) && year.parse().is_ok_and(|year: u8| year <= 12) => return None,
        [month, year] => (month.clone(), full_year(year)?),
        _ => return None,
    };
    date(&format!("01.{month}.{year}"))
}

/// Splits a text into its words and numbers, without the word for "year" and a trailing time.
fn parts(text: &str) -> Vec<String> {
    let text = normalise(text).to_lowercase();
    let text = text.trim_end_matches(" 0:00").trim_end_matches(" 00:00").trim_end_matches(" 0:00:00");
    let mut parts: Vec<String> = Vec::new();
    let mut previous = ' ';
    for letter in text.chars() {
        match parts.last_mut() {
            _ if !letter.is_alphanumeric() => {}
            Some(part)
                if previous.is_alphanumeric() && previous.is_alphabetic() == letter.is_alphabetic() =>
            {
                part.push(letter);
            }
            _ => parts.push(letter.to_string()),
        }
        previous = letter;
    }
    parts.retain(|part| !["г", "год", "года"].contains(&part.as_str()));
    parts
}

fn is_word(part: &str) -> bool {
    part.starts_with(char::is_alphabetic)
}

fn full_year(text: &str) -> Option<i16> {
    match (text.len(), text.parse().ok()?) {
        (4, year) => Some(year),
        (2, year) => Some(year + if year < PIVOT { 2_000 } else { 1_900 }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date as day;

    #[test]
    fn two_digit_years_are_read_where_the_order_is_known() {
        for text in ["01.02.26", "1.2.26г.", "1 фев 26", "01-Feb-26", "01.02.26 0:00", "01.02.2026"] {
            assert_eq!(short_date(text), Some(day(2026, 2, 1)), "{text}");
        }
        assert_eq!(short_date("31.12.68"), Some(day(2068, 12, 31)));
        assert_eq!(short_date("01.01.69"), Some(day(1969, 1, 1)));
        for text in ["26-02-01", "1/2/26", "31.02.26", "01.02.6", "01.02", "46054"] {
            assert_eq!(short_date(text), None, "{text}");
        }
    }

    #[test]
    fn months_are_read_as_spreadsheets_display_them() {
        for text in [
            "2026-03",
            "2026/3",
            "03.2026",
            "3/2026",
            "03.26",
            "мар.26",
            "Mar-26",
            "март26",
            "Март 2026 г.",
            "2026 март",
            "15.03.2026",
            "15.03.26",
            "2026-03-01",
        ] {
            assert_eq!(month(text, Some(2030)), Some(day(2026, 3, 1)), "{text}");
        }
        assert_eq!(month("Май", Some(2026)), Some(day(2026, 5, 1)));
        assert_eq!(month("Май", None), None);
        for text in ["2026-13", "01.02", "3", "2026", "Итого", "1 квартал 2026", ""] {
            assert_eq!(month(text, Some(2026)), None, "{text}");
        }
    }
}
