//! A yearly plan of how many cases to accept. It is stored as CSV with the columns month, office, service (may
//! be empty) and number of cases. [`import`] converts other layouts into that form, which every release reads.

mod sheet;

pub use sheet::import;

use crate::{Fact, FactKind, Period, error::invalid_file};
use jiff::civil::Date;
use okno_domain::{catalogue::Catalogue, directory::Directory, entity::Refusal, typed};
use std::collections::BTreeSet;

/// The number of fixed-point units in one planned case. It is divisible by 28, 29, 30 and 31, so a month's
/// plan spreads exactly over its days.
pub(crate) const PARTS: i64 = 377_580;
const CASES_MAX: u32 = 10_000_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub year: i16,
    lines: Vec<Line>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Line {
    /// The line number in the plan's file.
    number: usize,
    /// The first day of the planned month.
    month: Date,
    office: String,
    service: String,
    cases: u32,
}

fn line_error(number: usize, russian: &str, english: &str) -> Refusal {
    let refusal = invalid_file(&format!("line {number}"), russian, english);
    Refusal { text_ru: refusal.text_ru.replacen("line", "строка", 1), ..refusal }
}

/// Parses a month given as `2026-01`, `01.2026`, or any date within it, since spreadsheets turn months into
/// dates.
fn month(text: &str) -> Option<Date> {
    let day = [text.to_owned(), format!("{text}-01"), format!("01.{text}")]
        .iter()
        .find_map(|text| typed::date(text));
    day.map(Date::first_of_month)
}

impl Plan {
    /// Parses the stored form.
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        let text = text.trim_start_matches('\u{feff}');
        let delimiter = (*b";\t").into_iter().find(|one| text.as_bytes().contains(one)).unwrap_or(b',');
        let mut builder = csv::ReaderBuilder::new();
        builder.delimiter(delimiter).has_headers(false).flexible(true).trim(csv::Trim::All);
        let mut lines = Vec::new();
        for (number, line) in (1..).zip(text.lines()) {
            let record = builder
                .from_reader(line.as_bytes())
                .records()
                .next()
                .and_then(Result::ok)
                .unwrap_or_default();
            let fields: Vec<&str> = record.iter().collect();
            let heading = number == 1 && !line.contains(|one: char| one.is_ascii_digit());
            if heading || fields.iter().all(|field| field.is_empty()) {
                continue;
            }
            let [when, office, service, cases] = fields[..] else {
                let russian = "нужны четыре столбца: месяц, офис, услуга (можно пусто), план";
                return Err(line_error(
                    number,
                    russian,
                    "expected four columns: month, office, service (may be empty), plan",
                ));
            };
            let month = month(when)
                .ok_or_else(|| line_error(number, "нужен месяц: 2026-01", "expected a month: 2026-01"))?;
            let cases =
                cases.replace(char::is_whitespace, "").parse().ok().filter(|cases| *cases <= CASES_MAX);
            let cases = cases.ok_or_else(|| {
                line_error(number, "план — целое число дел", "the plan is a whole number of cases")
            })?;
            lines.push(Line { number, month, office: office.to_owned(), service: service.to_owned(), cases });
        }
        Self::of(lines)
    }

    /// Checks that the lines belong to one year and that none repeats another.
    fn of(lines: Vec<Line>) -> Result<Self, Refusal> {
        let first =
            lines.first().ok_or_else(|| line_error(1, "в плане нет строк", "the plan has no lines"))?;
        let (year, mut seen) = (first.month.year(), BTreeSet::new());
        for line in &lines {
            if line.month.year() != year {
                return Err(line_error(line.number, "один файл — один год", "one file holds one year"));
            }
            if !seen.insert((line.month, &line.office, &line.service)) {
                let english = "an earlier line has the same month, office and service";
                return Err(line_error(line.number, "такая строка уже была", english));
            }
        }
        Ok(Self { year, lines })
    }

    /// Checks that every office and service in the plan exists.
    pub fn check(&self, catalogue: &Catalogue, directory: &Directory) -> Result<(), Refusal> {
        for Line { number, office, service, .. } in &self.lines {
            if directory.office(office).is_none() {
                return Err(line_error(
                    *number,
                    &format!("нет офиса «{office}»"),
                    &format!("there is no office «{office}»"),
                ));
            }
            if !service.is_empty() && catalogue.service(service).is_none() {
                return Err(line_error(
                    *number,
                    &format!("нет услуги «{service}»"),
                    &format!("there is no service «{service}»"),
                ));
            }
        }
        Ok(())
    }
}

/// Spreads the plans evenly over the days of a period, as facts whose value is in units of 1/[`PARTS`] of a
/// case.
pub(crate) fn by_day(
    plans: &[Plan],
    period: Period,
) -> impl Iterator<Item = (Date, impl Iterator<Item = Fact>)> {
    let days = std::iter::successors(Some(period.from), |day| day.tomorrow().ok());
    days.take_while(move |day| *day <= period.to).map(move |day| {
        let lines = plans.iter().filter(move |plan| plan.year == day.year()).flat_map(|plan| &plan.lines);
        let facts = lines.filter(move |line| line.month.month() == day.month()).map(move |line| Fact {
            service: line.service.clone(),
            value: Some(i64::from(line.cases) * PARTS / i64::from(day.days_in_month())),
            ..Fact::new(FactKind::Accepted, day, &line.office)
        });
        (day, facts)
    })
}
