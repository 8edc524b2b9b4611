//! Reads the values that people type into cells.

use jiff::civil::Date;

/// Returns the text as one line: without control and invisible characters, and with single spaces.
pub fn clean(text: &str) -> String {
    let is_invisible = |letter: char| matches!(letter, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}');
    // Some systems store «й» and «ё» as a letter and an accent.
    let composed = [("и\u{306}", "й"), ("И\u{306}", "Й"), ("е\u{308}", "ё"), ("Е\u{308}", "Ё")];
    let text =
        composed.iter().fold(text.replace(is_invisible, ""), |text, (from, to)| text.replace(from, to));
    let words = text.split(|letter: char| letter.is_whitespace() || letter.is_control());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Returns the form in which texts are compared: lower-case words between single spaces, with «е» for «ё» and
/// Russian letters for their Latin lookalikes.
pub fn fold(text: &str) -> String {
    let same = |letter: char| match "abcehkmoptxyё".chars().position(|one| one == letter) {
        Some(at) => "авсенкмортхуе".chars().nth(at).unwrap_or(letter),
        None => letter,
    };
    let text: String = clean(text).to_lowercase().chars().map(same).collect();
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Reads a sum of roubles, such as `1 200,50 руб.`, as kopecks. `1,200` and `1.200` are ambiguous and give
/// `None`.
pub fn kopecks(text: &str) -> Option<u64> {
    let text = clean(text).to_lowercase();
    let units = ["рублей", "рубля", "рубль", "руб.", "руб", "р.", "р", "₽", "rub"];
    let number = units.iter().find_map(|unit| text.strip_suffix(unit)).unwrap_or(&text).trim();
    let (whole, fraction) = number.rsplit_once([',', '.']).unwrap_or((number, "0"));
    let groups: Vec<&str> = whole.split([' ', ',', '.']).collect();
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let is_grouped =
        groups.iter().all(|group| is_digits(group)) && groups[1..].iter().all(|group| group.len() == 3);
    if !is_grouped || !is_digits(fraction) || fraction.len() > 2 {
        return None;
    }
    groups
        .concat()
        .parse::<u64>()
        .ok()?
        .checked_mul(100)?
        .checked_add(format!("{fraction:0<2}").parse().ok()?)
}

/// Reads a date cell, or a date typed as `01.03.2026` or `2026-03-01`. A time after it is ignored. `01/03/2026`
/// and two-digit years are ambiguous and give `None`.
pub fn date(text: &str) -> Option<Date> {
    let text = text.trim().split([' ', 'T', 'г']).next()?.trim_end_matches('.');
    let parts: Vec<&str> = text.split(['.', '-']).collect();
    let (year, month, day) = match parts[..] {
        [year, month, day] | [day, month, year] if year.len() == 4 => (year, month, day),
        _ => return None,
    };
    Date::new(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?).ok()
}

/// Returns a date cell's text without the time of day that follows the date.
pub fn without_time(text: &str) -> &str {
    let is_time =
        |time: &str| time.contains(':') && time.chars().all(|one| matches!(one, '0'..='9' | ':' | '.'));
    let split = text.trim_end().rsplit_once([' ', 'T']).filter(|(_, time)| is_time(time));
    split.map_or(text, |(day, _)| day.trim_end_matches([' ', ',']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_cleaned_and_folded() {
        assert_eq!(
            clean("\u{feff} Вы\u{ad}дача\u{a0}\u{a0}новои\u{306}\r\n\u{2}справки "),
            "Выдача новой справки"
        );
        assert_eq!(fold("«ПРИЁМ» - Cпpaвкa."), fold("прием справка"));
    }

    #[test]
    fn sums_are_read_in_every_unambiguous_spelling() {
        for text in ["1200.5", "1200,50", "1 200,50 руб.", "1\u{a0}200,5 ₽", "1,200.50", "1.200,50"] {
            assert_eq!(kopecks(text), Some(120_050), "{text}");
        }
        assert_eq!(kopecks("300 рублей"), Some(30_000));
        for text in ["1,200", "1.200", "-5", "300 500 20", "от 300", "", "1E5", "999999999999999999999"] {
            assert_eq!(kopecks(text), None, "{text}");
        }
    }

    #[test]
    fn dates_are_read_in_every_unambiguous_spelling() {
        for text in ["01.03.2026", "1.3.2026 г.", "01.03.2026г", "2026-03-01", "2026-03-01T09:30:00"] {
            assert_eq!(date(text), Some(jiff::civil::date(2026, 3, 1)), "{text}");
        }
        for text in ["01/03/2026", "01.03.26", "31.02.2026", "46082"] {
            assert_eq!(date(text), None, "{text}");
        }
    }
}
