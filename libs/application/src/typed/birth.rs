//! Dates of birth, of which an identity document may give only the year, or the year and the month.

use super::{date, normalise};
use jiff::{ToSpan, civil::Date};
use okno_text::month_by_name;
use std::{fmt, str::FromStr};

/// The age of majority.
const ADULT_YEARS: i32 = 18;
/// The characters that documents print in place of an unknown day or month.
const BLANKS: [char; 7] = ['0', 'x', 'х', '_', '?', '*', '-'];

/// A date of birth. It is written in ISO 8601 if it is complete, and otherwise as documents print it, such as
/// `00.00.1950`. No rule invents the missing parts: each uses [`Self::earliest`] or [`Self::latest`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BirthDate {
    earliest: Date,
    has_month: bool,
    has_day: bool,
}

impl BirthDate {
    /// Parses what [`date`] does, and incomplete dates such as `1950`, `05.1950`, `00.00.1950` or `XX.XX.1950`.
    pub fn parse(text: &str) -> Option<Self> {
        let text = normalise(text).to_lowercase();
        let text = text.trim_end_matches(['г', 'р', '.', ' ', '/']);
        let text =
            ["года рождения", "года", "год"].iter().find_map(|end| text.strip_suffix(end)).unwrap_or(text);
        date(text).map(Self::from).or_else(|| incomplete(text.trim()))
    }

    /// Returns the date if its day and month are known.
    pub const fn complete(self) -> Option<Date> {
        if self.has_month && self.has_day { Some(self.earliest) } else { None }
    }

    /// Returns the first day on which the person may have been born.
    pub const fn earliest(self) -> Date {
        self.earliest
    }

    /// Returns the last day on which the person may have been born.
    pub fn latest(self) -> Date {
        let in_month = if self.has_month { self.earliest } else { self.earliest.saturating_add(11.months()) };
        if self.has_day { in_month } else { in_month.last_of_month() }
    }

    /// Returns true unless the person is certainly of age.
    pub fn may_be_minor(self, today: Date) -> bool {
        self.latest().saturating_add(ADULT_YEARS.years()) > today
    }

    /// Formats the date as documents print it: `03.02.1990` or `00.00.1950`.
    pub fn written(self) -> String {
        let day = if self.has_day { self.earliest.day() } else { 0 };
        let month = if self.has_month { self.earliest.month() } else { 0 };
        format!("{day:02}.{month:02}.{:04}", self.earliest.year())
    }
}

fn incomplete(text: &str) -> Option<BirthDate> {
    // A hyphen separates the parts, unless something else does: `--.--.1950`.
    let separators: &[char] = if text.contains(['.', '/', ' ']) { &['.', '/', ' '] } else { &['-'] };
    let parts: Vec<&str> = text.split(separators).filter(|part| !part.is_empty()).collect();
    let is_year = |part: &str| {
        part.len() == 4 && !part.starts_with('0') && part.bytes().all(|byte| byte.is_ascii_digit())
    };
    let (day, month, year) = match parts[..] {
        [year] if is_year(year) => ("0", "0", year),
        [month, year] | [year, month] if is_year(year) => ("0", month, year),
        [day, month, year] | [year, month, day] if is_year(year) => (day, month, year),
        [all] if all.len() == 8 && all.is_ascii() && all.starts_with("00") => ("0", &all[2..4], &all[4..]),
        [all] if all.len() == 8 && all.is_ascii() && all.ends_with("00") => ("0", &all[4..6], &all[..4]),
        _ => return None,
    };
    let number = |part: &str| match part {
        _ if part.chars().all(|letter| BLANKS.contains(&letter)) => Some(0),
        _ => part.parse::<u8>().ok().and_then(|number| i8::try_from(number).ok()),
    };
    let month = number(month).or_else(|| i8::try_from(month_by_name(month)?).ok())?;
    let (day, year) = (number(day)?, year.parse().ok().filter(|_| is_year(year))?);
    let earliest = Date::new(year, month.max(1), day.max(1)).ok()?;
    Some(BirthDate { earliest, has_month: month > 0, has_day: day > 0 })
}

impl From<Date> for BirthDate {
    fn from(date: Date) -> Self {
        Self { earliest: date, has_month: true, has_day: true }
    }
}

impl fmt::Display for BirthDate {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.complete() {
            Some(date) => date.fmt(out),
            None => out.write_str(&self.written()),
        }
    }
}

/// Reads what `Display` writes.
impl FromStr for BirthDate {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse::<Date>().ok().map(Self::from).or_else(|| incomplete(text)).ok_or("not a date of birth")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date as day;

    #[test]
    fn an_unknown_day_or_month_stays_unknown() {
        let year =
            ["1950", "00.00.1950", "1950-00-00", "XX.XX.1950", "хх хх 1950", "--.--.1950", "__.__.1950"];
        let more = ["1950 г.", "1950 г.р.", "1950 года рождения", "00001950", "19500000", "0/0/1950"];
        let month = ["05.1950", "00.05.1950", "1950-05", "1950-05-00", "май 1950 г.", "00051950"];
        let whole = ["03.02.1950", "1950-02-03", "3 февраля 1950 г. р."];
        for (texts, written, first, last) in [
            (&year[..], "00.00.1950", day(1950, 1, 1), day(1950, 12, 31)),
            (&more, "00.00.1950", day(1950, 1, 1), day(1950, 12, 31)),
            (&month, "00.05.1950", day(1950, 5, 1), day(1950, 5, 31)),
            (&["31.00.1950"], "31.00.1950", day(1950, 1, 31), day(1950, 12, 31)),
            (&whole, "03.02.1950", day(1950, 2, 3), day(1950, 2, 3)),
        ] {
            for text in texts {
                let born = BirthDate::parse(text).unwrap_or_else(|| panic!("{text}"));
                assert_eq!((born.written().as_str(), born.earliest(), born.latest()), (written, first, last));
                assert_eq!(born.complete().is_some(), first == last, "{text}");
                assert_eq!(born.to_string().parse(), Ok(born), "{text}");
            }
        }
        for text in
            ["", "00.00.0000", "50", "00.00.50", "00.13.1950", "31.02.1950", "32.00.1950", "0102", "ааааа00"]
        {
            assert_eq!(BirthDate::parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_person_is_of_age_when_every_possible_birthday_has_passed() {
        let born = BirthDate::parse("2008").expect("a year");
        assert!(born.may_be_minor(day(2026, 12, 30)) && !born.may_be_minor(day(2026, 12, 31)));
    }
}
