//! Parses dates as people write them. In Russia, the day comes before the month.

use super::normalise;
use jiff::civil::Date;

/// The Russian and English prefixes of month names.
const MONTHS: [(&str, &str); 12] = [
    ("янв", "jan"),
    ("фев", "feb"),
    ("мар", "mar"),
    ("апр", "apr"),
    ("май", "may"),
    ("июн", "jun"),
    ("июл", "jul"),
    ("авг", "aug"),
    ("сен", "sep"),
    ("окт", "oct"),
    ("ноя", "nov"),
    ("дек", "dec"),
];
/// The accepted years, which must have four digits.
const YEARS: std::ops::RangeInclusive<i16> = 1_000..=9_999;

/// Parses a date such as `2026-02-01`, `01.02.2026`, `1/2/2026`, `01022026` or `«1» февраля 2026 г.`,
/// ignoring a trailing midnight as spreadsheets add. Returns `None` if the text is not a date or its century
/// is ambiguous.
pub fn date(text: &str) -> Option<Date> {
    read(text, None)
}

/// Parses a date like [`date`], and also with two digits for the year, as in `1.2.26` or `010226`. Such a year
/// gives the last date that is not after `latest`, so the caller must show the result to the person who typed it.
pub fn date_until(text: &str, latest: Date) -> Option<Date> {
    read(text, Some(latest))
}

fn read(text: &str, latest: Option<Date>) -> Option<Date> {
    let text = normalise(text).to_lowercase();
    let text = text.trim_end_matches('.');
    let text =
        ["года", "год", "г"].iter().find_map(|year| text.strip_suffix(year)).unwrap_or(text).trim_end();
    let text = text.split_once(['t', ' ']).filter(|(_, time)| midnight(time)).map_or(text, |(day, _)| day);
    let parts = text.split(|letter: char| !letter.is_alphanumeric()).filter(|part| !part.is_empty());
    let parts: Vec<&str> = parts.collect();
    let (day, month, year) = match parts[..] {
        [year, month, day] if year.len() == 4 => (day, month, year),
        // The English order, as in "February 1, 2026".
        [month, day, year] if year.len() == 4 && month_by_name(month).is_some() => (day, month, year),
        [day, month, year] if matches!(year.len(), 2 | 4) => (day, month, year),
        // In eight digits, the fifth and sixth are either a month (YYYYMMDD) or a century (DDMMYYYY). No
        // plausible century is 12 or less.
        [all] if all.len() == 8 && all.is_ascii() && &all[4..6] <= "12" => (&all[6..], &all[4..6], &all[..4]),
        [all] if matches!(all.len(), 6 | 8) && all.is_ascii() => (&all[..2], &all[2..4], &all[4..]),
        _ => return None,
    };
    let month = i8::try_from(number(month, 2).or_else(|| month_by_name(month))?).ok()?;
    let (day, is_short, year) = (i8::try_from(number(day, 2)?).ok()?, year.len() == 2, number(year, 4)?);
    if !is_short {
        return Date::new(year, month, day).ok().filter(|date| YEARS.contains(&date.year()));
    }
    let latest = latest?;
    let century = latest.year() / 100 * 100;
    let dates = [century + year, century - 100 + year].map(|year| Date::new(year, month, day).ok());
    dates.into_iter().flatten().find(|date| *date <= latest)
}

/// Returns true for a midnight such as `0:00`, `00:00:00` or `00:00:00.000`.
fn midnight(time: &str) -> bool {
    time.contains(':') && time.chars().all(|letter| matches!(letter, '0' | ':' | '.'))
}

fn number(text: &str, longest: usize) -> Option<i16> {
    let digits = text.len() <= longest && text.bytes().all(|byte| byte.is_ascii_digit());
    digits.then(|| text.parse().ok()).flatten()
}

/// Returns the number of the month whose Russian or English name begins like this lower-case text.
pub fn month_by_name(text: &str) -> Option<i16> {
    let text = if text == "мая" { "май" } else { text };
    let is = |(russian, english): &(&str, &str)| text.starts_with(russian) || text.starts_with(english);
    MONTHS.iter().position(is).and_then(|month| i16::try_from(month + 1).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date as day;

    #[test]
    fn a_short_year_is_the_last_one_that_fits() {
        let today = day(2026, 12, 22);
        for text in ["1.2.26", "010226", "1/2/26", "1 февраля 26 г.", "01.02.2026"] {
            assert_eq!(date_until(text, today), Some(day(2026, 2, 1)), "{text:?}");
        }
        assert_eq!(date_until("1.2.27", today), Some(day(1927, 2, 1)), "nobody was born tomorrow");
        assert_eq!(date_until("1.2.15", day(2012, 12, 22)), Some(day(1915, 2, 1)));
        for text in ["", "31.02.26", "1.2", "1.2.126", "вчера", "0102"] {
            assert_eq!(date_until(text, today), None, "{text:?}");
        }
    }

    #[test]
    fn dates_are_read_as_people_write_them() {
        for text in [
            "2026-02-01",
            "2026.02.01",
            "2026/2/1",
            "20260201",
            "01.02.2026",
            "1.2.2026",
            "01/02/2026",
            "01-02-2026",
            "01–02–2026",
            "01 02 2026",
            "01022026",
            " 01.02.2026\n",
            "\u{200e}01.02.2026",
            "０１.０２.２０２６",
            "01.02.2026г.",
            "1 февраля 2026 года",
            "«01» февраля 2026 г.",
            "1 фев. 2026",
            "1 Feb 2026",
            "February 1, 2026",
            "01.02.2026 0:00:00",
            "2026-02-01T00:00:00",
        ] {
            assert_eq!(date(text), Some(day(2026, 2, 1)), "{text:?}");
        }
        assert_eq!(
            (date("9 мая 2026"), date("8 марта 2026")),
            (Some(day(2026, 5, 9)), Some(day(2026, 3, 8)))
        );
        assert_eq!(date("19101912"), Some(day(1912, 10, 19)));
        for text in [
            "",
            "01.02.26",
            "010226",
            "31.02.2026",
            "02/13/2026",
            "2026-2",
            "2026-02-01T10:00",
            "2026-02-01T00:00:00Z",
            "001.02.2026",
            "01.02.0203",
            "1 м 2026",
            "1 вчера 2026",
            "а",
            "ааааааaa",
        ] {
            assert_eq!(date(text), None, "{text:?}");
        }
    }
}
