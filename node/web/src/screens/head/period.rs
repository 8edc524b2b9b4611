//! The range of days that statistics cover.

use super::StatsQuery;
use crate::prelude::*;
use jiff::{ToSpan, civil::Date};

/// A range of days, inclusive at both ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Period {
    pub from: Date,
    pub to: Date,
}

/// The selectable periods: the name used in URLs, and the Russian and English labels.
pub const CHOICES: [(&str, &str, &str); 7] = [
    ("today", "Сегодня", "Today"),
    ("yesterday", "Вчера", "Yesterday"),
    ("week", "Эта неделя", "This week"),
    ("last-week", "Прошлая неделя", "Last week"),
    ("month", "Этот месяц", "This month"),
    ("last-month", "Прошлый месяц", "Last month"),
    ("own", "Свои даты", "Own dates"),
];

/// Returns the name of the requested period. Dates without a name imply a custom period, and the default is
/// today.
pub fn name(query: &StatsQuery) -> &str {
    match query.period.as_str() {
        "" if query.from.is_empty() => "today",
        "" => "own",
        name => name,
    }
}

impl Period {
    /// Resolves the requested period relative to `today`. Returns `None` if custom dates are missing, invalid
    /// or in the wrong order.
    pub fn of(query: &StatsQuery, today: Date) -> Option<Self> {
        let monday = today - i64::from(today.weekday().to_monday_zero_offset()).days();
        let first = today.first_of_month();
        let (from, to) = match name(query) {
            "today" => (today, today),
            "yesterday" => (today - 1.day(), today - 1.day()),
            "week" => (monday, today),
            "last-week" => (monday - 7.days(), monday - 1.day()),
            "month" => (first, today),
            "last-month" => (first - 1.month(), first - 1.day()),
            "weeks" => (monday - 8.weeks(), today),
            "year" => (today.first_of_year(), today),
            "last-year" => (today.first_of_year() - 1.year(), today.first_of_year() - 1.day()),
            _ => {
                let from = time::parse_date(&query.from)?;
                (from, if query.to.trim().is_empty() { from } else { time::parse_date(&query.to)? })
            }
        };
        (from <= to).then_some(Self { from, to })
    }

    /// Formats the period, e.g. `21.12.2026 – 23.12.2026`, with a note if it includes today.
    pub fn label(&self, l: Language, today: Date) -> String {
        let day = |date: Date| time::day(&date.to_string());
        let days = if self.from == self.to {
            day(self.from)
        } else {
            format!("{} – {}", day(self.from), day(self.to))
        };
        let unfinished = l.t(" (сегодняшний день ещё идёт)", " (today is not over)");
        if self.to >= today { days + unfinished } else { days }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn named_periods_resolve_to_the_expected_dates() {
        // A Wednesday.
        let today = date(2026, 12, 23);
        let of = |period: &str, from: &str, to: &str| {
            let query = StatsQuery {
                period: period.into(),
                from: from.into(),
                to: to.into(),
                ..StatsQuery::default()
            };
            Period::of(&query, today).map(|period| (period.from.to_string(), period.to.to_string()))
        };
        let days = |from: &str, to: &str| Some((from.to_owned(), to.to_owned()));
        assert_eq!(of("", "", ""), days("2026-12-23", "2026-12-23"));
        assert_eq!(of("yesterday", "", ""), days("2026-12-22", "2026-12-22"));
        assert_eq!(of("week", "", ""), days("2026-12-21", "2026-12-23"));
        assert_eq!(of("last-week", "", ""), days("2026-12-14", "2026-12-20"));
        assert_eq!(of("last-month", "", ""), days("2026-11-01", "2026-11-30"));
        assert_eq!(of("last-year", "", ""), days("2025-01-01", "2025-12-31"));
        assert_eq!(of("own", "1.12.2026", "05.12.2026"), days("2026-12-01", "2026-12-05"));
        assert_eq!(of("", "1.12.2026", ""), days("2026-12-01", "2026-12-01"));
        assert_eq!(of("own", "5.12.2026", "1.12.2026"), None);
        assert_eq!(of("own", "", ""), None);
    }
}
