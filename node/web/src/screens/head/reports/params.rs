//! The parameters of a report page. They are all encoded in the URL, so a page can be bookmarked or sent to a
//! colleague.

use crate::{prelude::*, screens::head::period::Period};
use jiff::{ToSpan, civil::Date};
use std::collections::BTreeMap;

/// The filter value in a URL that selects facts with an empty key. An empty value cannot be used, because it
/// means that the filter is not set.
pub const NONE: &str = "-";
/// The dimensions whose rows are ranges of days.
pub const PERIODS: [&str; 5] = ["day", "week", "month", "quarter", "year"];
/// The drill-down order. A row is broken down by the first of these dimensions that the report has and that
/// is not already filtered.
const DRILL_DOWN_ORDER: [&str; 5] = ["office", "authority", "service", "officer", "detail"];

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReportParams {
    pub report: String,
    /// The name of a predefined period. If it is empty, the typed dates `from` and `to` apply.
    pub period: String,
    pub from: String,
    pub to: String,
    /// The codes of the dimensions to group by.
    pub by: Vec<String>,
    /// The filter key, or [`NONE`], by dimension. In URLs the office filter is `office=`, as on the head's
    /// other pages, and the others have the form `f.service=`.
    pub filters: BTreeMap<String, String>,
    /// The code of the column to chart, sort by or list the facts of. If empty, the report's default applies.
    pub column: String,
    /// The table's page number, starting at 1, or the page token of the facts list. Empty means the first
    /// page.
    pub page: String,
}

impl ReportParams {
    pub fn of(report: &str, pairs: Vec<(String, String)>) -> Self {
        let mut params = Self { report: report.to_owned(), ..Self::default() };
        for (name, value) in pairs.into_iter().filter(|(_, value)| !value.trim().is_empty()) {
            match (name.as_str(), name.strip_prefix("f.")) {
                ("period", _) => params.period = value,
                ("from", _) => params.from = value,
                ("to", _) => params.to = value,
                ("by", _) => params.by = value.split(',').map(str::to_owned).collect(),
                ("column", _) => params.column = value,
                ("page", _) => params.page = value,
                (dimension @ "office", _) | (_, Some(dimension)) => {
                    drop(params.filters.insert(dimension.to_owned(), value))
                }
                _ => {}
            }
        }
        if params.period.is_empty() && params.from.is_empty() && params.to.is_empty() {
            params.period = "month".to_owned();
        }
        params
    }

    pub fn field(dimension: &str) -> String {
        if dimension == "office" { dimension.to_owned() } else { format!("f.{dimension}") }
    }

    /// Returns a dimension's filter key, or an empty string if it is not filtered.
    pub fn filter(&self, dimension: &str) -> &str {
        self.filters.get(dimension).map_or("", String::as_str)
    }

    /// Returns the URL for these parameters. `suffix` is a path suffix such as `/facts` or `/xlsx`, or empty
    /// for the report itself.
    pub fn address(&self, suffix: &str) -> String {
        let by = self.by.join(",");
        let fields: Vec<_> =
            self.filters.iter().map(|(dimension, key)| (Self::field(dimension), key)).collect();
        let own = [
            ("period", &self.period),
            ("from", &self.from),
            ("to", &self.to),
            ("by", &by),
            ("column", &self.column),
            ("page", &self.page),
        ];
        let pairs = own.into_iter().chain(fields.iter().map(|(field, key)| (field.as_str(), *key)));
        let pairs: Vec<_> = pairs.map(|(name, value)| (name, value.as_str())).collect();
        url_with(&format!("/head/reports/{}{suffix}", self.report), &pairs)
    }

    /// Returns a copy with `change` applied and the page reset to the first.
    pub fn with(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut params = Self { page: String::new(), ..self.clone() };
        change(&mut params);
        params
    }

    pub fn query(&self, period: Period) -> v1::ReportQuery {
        let filter = |(dimension, key): (&String, &String)| v1::ReportFilter {
            dimension: dimension.clone(),
            keys: vec![if key == NONE { String::new() } else { key.clone() }],
        };
        v1::ReportQuery {
            report: self.report.clone(),
            from: period.from.to_string(),
            to: period.to.to_string(),
            group: self.by.clone(),
            filters: self.filters.iter().map(filter).collect(),
        }
    }

    /// Returns these parameters narrowed to one row: its time key becomes the period, and its other keys
    /// become filters.
    pub fn within(&self, mut period: Period, keys: &[v1::ReportKey]) -> Self {
        self.with(|params| {
            for (dimension, key) in self.by.iter().zip(keys) {
                let Some(days) = days_of(dimension, &key.key) else {
                    params.filters.insert(
                        dimension.clone(),
                        if key.key.is_empty() { NONE } else { &key.key }.to_owned(),
                    );
                    continue;
                };
                period = Period { from: days.from.max(period.from), to: days.to.min(period.to) };
                let typed = |day: Date| day.strftime("%d.%m.%Y").to_string();
                (params.period, params.from, params.to) =
                    (String::new(), typed(period.from), typed(period.to));
            }
        })
    }

    /// Returns the dimension to drill down by, for parameters already narrowed to a row. `None` means that
    /// only the row's facts remain. `offices` is the number of offices that the user can see.
    pub fn finer(&self, report: &v1::ReportInfo, offices: usize) -> Option<String> {
        let in_time = match self.by.last().map(String::as_str) {
            Some("year" | "quarter") => Some("month"),
            Some("month" | "week" | "weekday") => Some("day"),
            _ => None,
        };
        let fixed = |code: &str| match code {
            "office" if offices < 2 => true,
            // Authorities are a drill-down step between offices and services only in a report that groups by
            // authority by default.
            "authority" if !report.group.iter().any(|usual| usual == code) => true,
            _ => self.filters.contains_key(code),
        };
        let has = |code: &&str| report.dimensions.iter().any(|dimension| dimension.code == *code);
        in_time.into_iter().chain(DRILL_DOWN_ORDER).filter(has).find(|code| !fixed(code)).map(str::to_owned)
    }
}

/// Returns the range of days for a key such as `2026-Q4`, or `None` if the key is invalid or the dimension is
/// not one of [`PERIODS`].
pub fn days_of(dimension: &str, key: &str) -> Option<Period> {
    let (from, span): (Date, _) = match dimension {
        "day" => (key.parse().ok()?, 1.day()),
        "week" => (key.parse().ok()?, 1.week()),
        "month" => (format!("{key}-01").parse().ok()?, 1.month()),
        "quarter" => {
            let (year, quarter) = key.split_once("-Q")?;
            let month = quarter.parse::<i8>().ok()?.checked_mul(3)?.checked_sub(2)?;
            (Date::new(year.parse().ok()?, month, 1).ok()?, 3.months())
        }
        "year" => (Date::new(key.parse().ok()?, 1, 1).ok()?, 1.year()),
        _ => return None,
    };
    Some(Period { from, to: from.checked_add(span).ok()?.yesterday().ok()? })
}

/// Returns the key that contains `day` in one of the [`PERIODS`] dimensions.
pub fn key_of(dimension: &str, day: Date) -> String {
    match dimension {
        "week" => day.saturating_sub(i64::from(day.weekday().to_monday_zero_offset()).days()).to_string(),
        "month" => day.strftime("%Y-%m").to_string(),
        "quarter" => format!("{}-Q{}", day.year(), (day.month() + 2) / 3),
        "year" => day.year().to_string(),
        _ => day.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn a_row_opens_to_its_own_days_and_keys() {
        let pairs = [("by", "month,service"), ("office", "tikhaya"), ("f.officer", ""), ("page", "2")];
        let params =
            ReportParams::of("cases", pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).into());
        let period = Period { from: date(2026, 11, 20), to: date(2026, 12, 23) };
        let row = params.within(
            period,
            &["2026-11", ""].map(|key| v1::ReportKey { key: key.into(), ..Default::default() }),
        );
        assert_eq!(
            row.address("/facts"),
            "/head/reports/cases/facts?from=20.11.2026&to=30.11.2026&by=month%2Cservice&office=tikhaya&f.service=-"
        );
        assert_eq!(row.query(period).filters[1].keys, [""]);
        let dimensions = ["office", "service", "officer"]
            .map(|code| v1::ReportDimension { code: code.into(), title: String::new() });
        let report = v1::ReportInfo { dimensions: dimensions.into(), ..Default::default() };
        assert_eq!(row.finer(&report, 2).as_deref(), Some("officer"));
    }

    #[test]
    fn every_day_lies_in_the_days_of_its_key() {
        for day in date(2024, 1, 1).series(1.day()).take(370) {
            for dimension in PERIODS {
                let days = days_of(dimension, &key_of(dimension, day)).expect("days");
                assert!(days.from <= day && day <= days.to, "{day} {dimension}");
                assert_ne!(key_of(dimension, days.to + 1.day()), key_of(dimension, day));
            }
        }
    }
}
