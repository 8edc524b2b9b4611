//! Reads the values that people type into cells.

use jiff::civil::Date;

/// Returns the text as one line: without control and invisible characters, and with single spaces.
pub fn clean(text: &str) -> String {
    let text = okno_text::composed(text.replace(okno_text::is_invisible, ""));
    let words = text.split(|letter: char| letter.is_whitespace() || letter.is_control());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Returns the form in which texts are compared: lower-case words between single spaces, with «е» for «ё» and
/// Russian letters for their Latin lookalikes.
pub fn fold(text: &str) -> String {
    let text = okno_text::fold(&clean(text));
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Returns true for what databases and scripts write for an absent value.
pub fn is_null(text: &str) -> bool {
    let bare = text.trim().trim_matches(['[', ']', '(', ')', '<', '>']);
    ["NULL", "null", "\\N", "None", "NaN", "nan"].contains(&bare)
}

/// Returns true for a date such as `01/02/2026`, which an American program writes for 2 January.
pub fn is_ambiguous_date(text: &str) -> bool {
    let mut parts = text.split('/').map(|part| part.trim().parse::<u8>().ok());
    matches!((parts.next(), parts.next()), (Some(Some(one @ 1..=12)), Some(Some(other @ 1..=12))) if one != other)
}

/// The decimal marks that the numbers of a column prove.
#[derive(Debug)]
pub struct DecimalMarks(std::collections::BTreeSet<char>);

impl DecimalMarks {
    pub fn of<'a>(column: impl Iterator<Item = &'a str>) -> Self {
        let proven = column.map(str::trim).filter(|text| !may_be_thousands(text)).filter_map(|text| {
            let mark = text.chars().rfind(|one| matches!(one, '.' | ','))?;
            // A repeated mark separates thousands.
            Some(if text.matches(mark).count() == 1 {
                mark
            } else if mark == '.' {
                ','
            } else {
                '.'
            })
        });
        Self(proven.collect())
    }

    /// Returns true if a number such as `12,000` may as well be twelve thousand in this column.
    pub fn is_ambiguous(&self, text: &str) -> bool {
        may_be_thousands(text)
            && (self.0.iter().any(|mark| !text.contains(*mark)) || self.0.is_empty() && text.ends_with('0'))
    }
}

fn may_be_thousands(text: &str) -> bool {
    let parts = text.trim_start_matches('-').split_once(['.', ',']);
    parts.is_some_and(|(whole, rest)| {
        matches!(whole.parse(), Ok(1..=999_u16)) && rest.len() == 3 && rest.parse::<u16>().is_ok()
    })
}

/// Reads a sum of roubles as kopecks. In a table, `50-80` or `200, 600` may be two sums, and gives `None`.
pub fn kopecks(text: &str) -> Option<u64> {
    let text = okno_text::normalise(&clean(text));
    let number = text.split(|letter: char| letter.is_alphabetic() || letter == '₽').next()?.trim_end();
    let is_one =
        number.rsplit_once([',', '.']).is_none_or(|(_, cents)| cents.len() <= 2 && !cents.contains(' '));
    okno_text::kopecks(&text).filter(|sum| is_one && (!text.contains('-') || sum / 100 >= sum % 100))
}

/// Reads a date cell, or a date typed as `01.03.2026` or `2026-03-01`. A time after it is ignored. `01/03/2026`
/// and two-digit years are ambiguous and give `None`.
pub fn date(text: &str) -> Option<Date> {
    let text = text.trim().split([' ', 'T', 'г']).next()?.trim_end_matches('.');
    okno_text::date(text)
        .filter(|_| text.matches(['.', '-']).count() == 2 && !text.contains(char::is_alphabetic))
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
        for text in [
            "1200.5",
            "1200,50",
            "1 200,50 руб.",
            "1\u{a0}200,5 ₽",
            "1,200.50",
            "1.200,50",
            "1200 руб. 50 коп.",
            "1200-50",
        ] {
            assert_eq!(kopecks(text), Some(120_050), "{text}");
        }
        assert_eq!(kopecks("300 рублей"), Some(30_000));
        for text in [
            "1,200",
            "1.200",
            "-5",
            "50-80",
            "200,1000",
            "200, 60",
            "300-500",
            "300 500 20",
            "от 300",
            "",
            "1E5",
            "999999999999999999999",
        ] {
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
