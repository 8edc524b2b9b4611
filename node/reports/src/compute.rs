//! Computes a report in one pass over the facts of its period. A report and the drill-down into one of its
//! cells select facts with the same code, so they cannot disagree.

use crate::{
    Definition, Error, Fact, FactKind, Period, View, Visibility,
    definition::{FilteredMeasure, Source},
    dimension::{Axis, Base, Dimension, Filter, Matcher},
    error::refusal_at,
    formula,
    measure::{Aggregation, MeasureDef, Subset, Unit, ValueField},
    plan::{self, Plan},
    store::record::{self, Field, Names, Record},
};
use jiff::civil::Date;
use okno_domain::{
    catalogue::Catalogue,
    entity::Refusal,
    queue::statistics::{bucket, upper_ms},
    refusal::{ACCESS_DENIED, FIELD_INVALID, REPORT_TOO_LARGE},
    typed,
};
use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet, HashMap},
};

/// The maximum number of rows in a report. A larger one would be unreadable, and its file would exceed a
/// client's message size limit.
pub const ROWS_MAX: usize = 10_000;
/// The minimum number of visitors whose ratings may be aggregated. With fewer, the result would reveal
/// individual ratings.
const RATERS_MIN: usize = 3;

pub struct ReportRequest<'a> {
    pub report: &'a Definition,
    pub period: Period,
    pub group: Vec<Dimension>,
    pub filters: Vec<Filter>,
    pub visibility: &'a Visibility,
    /// The catalogue, which maps each service to its authority.
    pub catalogue: &'a Catalogue,
    pub plans: &'a [Plan],
}

#[derive(Debug, Clone, PartialEq)]
pub struct Table {
    /// The rows, ordered by key.
    pub rows: Vec<Row>,
    pub total: Row,
    /// The days that were corrected after they ended, each with the number of late facts and the time of the
    /// last one.
    pub corrections: BTreeMap<Date, (u32, i64)>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Row {
    pub keys: Vec<String>,
    /// One value per column, in the column's unit; `None` if there is no data.
    pub cells: Vec<Option<f64>>,
    pub corrections: u32,
}

/// One page of the facts behind a report cell.
#[derive(Debug, Clone, PartialEq)]
pub struct DrillDown {
    /// The facts. For a measure that is not a count or a share, each comes with the value it contributes.
    pub facts: Vec<(Fact, Option<f64>)>,
    /// The total number of facts across all pages.
    pub total: u64,
}

impl Period {
    /// Parses and validates a period as people type it. An empty `to` means today, and an empty `from` means
    /// the first day of the month of `to`.
    pub fn parse(from: &str, to: &str, today: Date) -> Result<Self, Refusal> {
        let day = |place: &str, text: &str, otherwise: Date| match text.trim() {
            "" => Ok(otherwise),
            text => typed::date(text).ok_or_else(|| {
                refusal_at(
                    FIELD_INVALID,
                    place,
                    "нужна дата, например 21.11.2026",
                    "expected a day such as 2026-11-21",
                )
            }),
        };
        let to = day("to", to, today)?;
        let period = Self { from: day("from", from, to.first_of_month())?, to };
        if period.to < period.from {
            return Err(refusal_at(
                FIELD_INVALID,
                "to",
                "конец периода раньше его начала",
                "not before from",
            ));
        }
        let (days, limit) = (period.days(), Self::DAYS_MAX);
        if days > limit {
            return Err(Refusal {
                text_ru: format!(
                    "Отчёт строится не больше чем за три года (дней: {limit}, а запрошено {days}). Разбейте период на части"
                ),
                ..refusal_at(
                    REPORT_TOO_LARGE,
                    "period",
                    "",
                    &format!("at most three years ({limit} days), not {days}: ask for it in parts"),
                )
            });
        }
        Ok(period)
    }
}

/// Computes the measures with the given codes over a period, for one office or for all.
pub fn measure_values(
    view: &View,
    catalogue: &Catalogue,
    period: Period,
    office: Option<&str>,
    codes: &[&str],
) -> Result<Vec<Option<f64>>, Error> {
    let report = Definition::of_measures(codes)?;
    let filter =
        |office: &str| Filter { dimension: Dimension::of(Base::Office), keys: vec![office.to_owned()] };
    let (group, filters) = (Vec::new(), office.map(filter).into_iter().collect());
    let request = ReportRequest {
        report: &report,
        period,
        group,
        filters,
        visibility: &Visibility::All,
        catalogue,
        plans: &[],
    };
    Ok(request.compute(view)?.total.cells)
}

/// Computes the measures with the given codes for every office that has facts, and their total, in one pass.
pub fn measure_values_by_office(
    view: &View,
    catalogue: &Catalogue,
    period: Period,
    codes: &[&str],
) -> Result<Table, Error> {
    let report = Definition::of_measures(codes)?;
    let (group, filters) = (vec![Dimension::of(Base::Office)], Vec::new());
    ReportRequest {
        report: &report,
        period,
        group,
        filters,
        visibility: &Visibility::All,
        catalogue,
        plans: &[],
    }
    .compute(view)
}

/// The running aggregate of one measure in one row.
#[derive(Debug, Clone, Default)]
struct Aggregate {
    count: u64,
    sum: i64,
    /// For a percentile: all values. For ratings: the journal indexes of the first few raters, to enforce
    /// [`RATERS_MIN`]. Otherwise empty.
    values: Vec<i64>,
}

impl Aggregate {
    fn merge(&mut self, other: &Self) {
        self.count += other.count;
        self.sum = self.sum.saturating_add(other.sum);
        self.values.extend(&other.values);
    }

    fn percentile(&mut self, percent: u32) -> Option<i64> {
        let place = (self.values.len() * percent as usize).div_ceil(100).checked_sub(1)?;
        Some(*self.values.select_nth_unstable(place).1)
    }

    fn value(&mut self, def: &MeasureDef) -> Option<f64> {
        let (count, unit) = (self.count as f64, def.unit);
        match def.how {
            Aggregation::Count => Some(count),
            _ if self.count == 0 => None,
            _ if def.kind == FactKind::Rating && BTreeSet::from_iter(&self.values).len() < RATERS_MIN => None,
            Aggregation::Share(_) => Some(100.0 * self.sum as f64 / count),
            Aggregation::Average(_) if unit == Unit::Number => Some(self.sum as f64 / count),
            // Divide in whole milliseconds, to match the queue's statistics.
            Aggregation::Average(_) => Some(unit.of(self.sum / i64::try_from(self.count).ok()?)),
            Aggregation::Percentile(_, percent) => self.percentile(percent).map(|value| unit.of(value)),
            Aggregation::Bucket(_, percent) => {
                self.percentile(percent).map(|value| unit.of(upper_ms(bucket(value))))
            }
            Aggregation::Plan => Some(self.sum as f64 / plan::PARTS as f64),
        }
    }
}

/// Evaluates one measure against stored records during a pass.
struct MeasureEvaluator<'a> {
    def: &'static MeasureDef,
    matchers: Vec<Matcher<'a>>,
    /// The interned number of the outcome that the measure selects, if it selects one.
    outcome: Option<u32>,
}

impl MeasureEvaluator<'_> {
    #[inline]
    fn is(&self, which: Subset, record: Record<'_>) -> bool {
        match which {
            Subset::All => true,
            Subset::Valued => record.value().is_some(),
            Subset::Good => record.good(),
            Subset::Bad => record.value().is_some() && !record.good(),
            Subset::Outcome(_) => Some(record.name(Field::Outcome)) == self.outcome,
            Subset::Minutes(from, to) => {
                record.value().is_some_and(|ms| (from..to).contains(&(ms / okno_domain::time::MINUTE_MS)))
            }
            Subset::Quick => record.good() && record.second().is_some_and(|share| share <= 50),
        }
    }

    /// Returns the value that a record contributes to the measure, or `None` if it does not count.
    #[inline]
    fn of(&mut self, record: Record<'_>) -> Option<i64> {
        if !self.is(self.def.among, record)
            || !self.matchers.iter_mut().all(|matcher| matcher.matches(record))
        {
            return None;
        }
        match self.def.how {
            Aggregation::Count => Some(1),
            Aggregation::Share(which) => Some(i64::from(self.is(which, record))),
            Aggregation::Average(ValueField::Second)
            | Aggregation::Percentile(ValueField::Second, _)
            | Aggregation::Bucket(ValueField::Second, _) => record.second(),
            Aggregation::Average(_)
            | Aggregation::Percentile(..)
            | Aggregation::Bucket(..)
            | Aggregation::Plan => record.value(),
        }
    }
}

/// The filters, groupings and measures of one request, prepared for scanning records.
struct Scan<'a> {
    matchers: Vec<Matcher<'a>>,
    /// The caller's visibility filters. A record must pass at least one; if there are none, everything is
    /// visible.
    visibility: Vec<Matcher<'a>>,
    axes: Vec<Axis<'a>>,
    evaluators: Vec<MeasureEvaluator<'a>>,
}

impl<'a> Scan<'a> {
    fn new(
        request: &'a ReportRequest<'_>,
        visibility: &'a [Filter],
        names: &'a Names,
    ) -> Result<Self, Refusal> {
        let ReportRequest { report, group, filters, catalogue, .. } = request;
        let mut named = group.iter().chain(filters.iter().map(|filter| &filter.dimension));
        if !request.visibility.sees_officers()
            && (report.filters_officers() || named.any(|one| one.base == Base::Officer))
        {
            let russian = "показатели сотрудников видят только свои офисы";
            return Err(refusal_at(
                ACCESS_DENIED,
                "officer",
                russian,
                "figures of officers are for their own offices",
            ));
        }
        let matcher = |filter: &'a Filter| Matcher::new(filter, names, catalogue);
        let evaluator = |FilteredMeasure { figure: def, filters }: &'a FilteredMeasure| MeasureEvaluator {
            def,
            matchers: filters.iter().map(matcher).collect(),
            outcome: if let Subset::Outcome(name) = def.among { names.find(name) } else { None },
        };
        Ok(Self {
            matchers: report.filters.iter().chain(filters).map(matcher).collect(),
            visibility: visibility.iter().map(matcher).collect(),
            axes: group.iter().map(|dimension| Axis::new(dimension, names, catalogue)).collect(),
            evaluators: report.measures.iter().map(evaluator).collect(),
        })
    }

    fn begin(&mut self, day: Date) {
        let own = self.evaluators.iter_mut().flat_map(|evaluator| &mut evaluator.matchers);
        let matchers = self.matchers.iter_mut().chain(&mut self.visibility).chain(own);
        matchers.map(|matcher| &mut matcher.axis).chain(&mut self.axes).for_each(|axis| axis.begin(day));
    }

    #[inline]
    fn accepts(&mut self, record: Record<'_>) -> bool {
        (self.visibility.is_empty() || self.visibility.iter_mut().any(|matcher| matcher.matches(record)))
            && self.matchers.iter_mut().all(|matcher| matcher.matches(record))
    }
}

/// The rows of a report while they are being accumulated.
#[derive(Default)]
struct RowAggregates {
    places: HashMap<u128, usize, ahash::RandomState>,
    /// For each row: the number of its key in each grouping dimension (see `Axis`), packed 32 bits each; its
    /// aggregates by measure; and its number of late facts.
    rows: Vec<(u128, Vec<Aggregate>, u32)>,
    corrections: BTreeMap<Date, (u32, i64)>,
}

impl RowAggregates {
    #[inline]
    fn add(
        &mut self,
        pass: &mut Scan<'_>,
        measures: &[usize],
        day: Date,
        record: Record<'_>,
    ) -> Result<(), Error> {
        if !pass.accepts(record) {
            return Ok(());
        }
        let mut row = None;
        for measure in measures {
            let Some(value) = pass.evaluators[*measure].of(record) else { continue };
            let place = match row {
                Some(place) => place,
                None => *row.insert(self.row_of(pass, record)?),
            };
            if !record.retracts() {
                let sum = &mut self.rows[place].1[*measure];
                sum.count += 1;
                sum.sum = sum.sum.saturating_add(value);
                let (def, rater) = (pass.evaluators[*measure].def, record.index().cast_signed());
                if matches!(def.how, Aggregation::Percentile(..) | Aggregation::Bucket(..)) {
                    sum.values.push(value);
                } else if def.kind == FactKind::Rating
                    && sum.values.len() < RATERS_MIN
                    && !sum.values.contains(&rater)
                {
                    sum.values.push(rater);
                }
            }
        }
        if let (Some(place), true) = (row, record.late()) {
            self.rows[place].2 += 1;
            let (count, last_ms) = self.corrections.entry(day).or_default();
            (*count, *last_ms) = (*count + 1, record.at_ms().max(*last_ms));
        }
        Ok(())
    }

    #[inline]
    fn row_of(&mut self, pass: &mut Scan<'_>, record: Record<'_>) -> Result<usize, Error> {
        let key = pass.axes.iter_mut().fold(0, |key, axis| key << 32 | u128::from(axis.of(record)));
        if let Some(place) = self.places.get(&key) {
            return Ok(*place);
        }
        if self.rows.len() == ROWS_MAX {
            return Err(Error::Refused(Refusal {
                text_ru: format!(
                    "В отчёте больше {ROWS_MAX} строк. Сократите период, добавьте отбор или укрупните группировку"
                ),
                ..refusal_at(
                    REPORT_TOO_LARGE,
                    "rows",
                    "",
                    &format!("more than {ROWS_MAX}: shorten the period, filter, or group less finely"),
                )
            }));
        }
        self.places.insert(key, self.rows.len());
        self.rows.push((key, vec![Aggregate::default(); pass.evaluators.len()], 0));
        Ok(self.rows.len() - 1)
    }
}

impl ReportRequest<'_> {
    pub fn compute(&self, view: &View) -> Result<Table, Error> {
        let mut names = Cow::Borrowed(view.names.as_ref());
        let mut planned: Vec<(Date, Vec<u8>)> = Vec::new();
        if self.report.needs_plans() {
            for (day, facts) in plan::by_day(self.plans, self.period) {
                let mut bytes = Vec::new();
                facts.for_each(|fact| record::pack(&fact, |text| names.to_mut().add(text), &mut bytes));
                planned.push((day, bytes));
            }
        }
        let visibility = self.visibility.filters();
        let mut pass = Scan::new(self, &visibility, &names)?;
        let measures_of = |kind: Option<FactKind>| -> Vec<usize> {
            let kinds =
                self.report.measures.iter().map(|one| one.figure.counts_facts().then_some(one.figure.kind));
            kinds.enumerate().filter(|(_, own)| *own == kind).map(|(place, _)| place).collect()
        };
        let kinds: Vec<_> =
            self.report.kinds().into_iter().map(|kind| (kind, measures_of(Some(kind)))).collect();
        let (mut sums, mut bytes) = (RowAggregates::default(), Vec::new());
        for day in view.days_of(self.period) {
            pass.begin(day);
            for (kind, measures) in &kinds {
                view.scan(day, *kind, &mut bytes, |record| sums.add(&mut pass, measures, day, record))?;
            }
        }
        let measures = measures_of(None);
        for (day, bytes) in &planned {
            pass.begin(*day);
            record::records(bytes).try_for_each(|record| sums.add(&mut pass, &measures, *day, record))?;
        }

        let (mut all, mut rows) = (vec![Aggregate::default(); pass.evaluators.len()], Vec::new());
        for (key, own, corrections) in sums.rows {
            all.iter_mut().zip(&own).for_each(|(all, own)| all.merge(own));
            let axes = pass.axes.iter().zip((0..pass.axes.len()).rev());
            let keys = axes.map(|(axis, shift)| axis.keys[(key >> (32 * shift)) as u32 as usize].clone());
            rows.push(Row { keys: keys.collect(), cells: self.cells(own), corrections });
        }
        let corrections = rows.iter().map(|row| row.corrections).sum();
        rows.retain(|row| !row.keys.is_empty());
        // Sort numeric keys by value (window 2 before window 10), and empty keys last.
        rows.sort_by_cached_key(|row| {
            let order = |key: &String| (key.is_empty(), key.parse::<u32>().unwrap_or(u32::MAX), key.clone());
            row.keys.iter().map(order).collect::<Vec<_>>()
        });
        let total = Row { keys: Vec::new(), cells: self.cells(all), corrections };
        Ok(Table { rows, total, corrections: sums.corrections })
    }

    fn cells(&self, sums: Vec<Aggregate>) -> Vec<Option<f64>> {
        let Definition { measures, columns, order, .. } = self.report;
        let values: Vec<_> =
            sums.into_iter().zip(measures).map(|(mut sum, one)| sum.value(one.figure)).collect();
        let mut cells = vec![None; columns.len()];
        for column in order {
            cells[*column] = formula::value(&columns[*column].terms, |source| match source {
                Source::FilteredMeasure(place) => values[*place],
                Source::Column(place) => cells[*place],
            });
        }
        cells
    }

    /// Drills down into a column (see [`Definition::drill_down_column`]): returns up to `limit` of the
    /// facts in the row with these `keys`, after skipping `skip`. Empty `keys` select the total.
    /// For a share, only the facts in its numerator are returned.
    pub fn drill_down(
        mut self,
        view: &View,
        column: usize,
        keys: &[String],
        skip: u64,
        limit: usize,
    ) -> Result<DrillDown, Error> {
        if !keys.is_empty() && keys.len() != self.group.len() {
            let (russian, english) =
                ("нужно по ключу на каждую группировку", "one for each dimension of the grouping");
            return Err(refusal_at(FIELD_INVALID, "keys", russian, english).into());
        }
        let row = std::mem::take(&mut self.group).into_iter().zip(keys);
        self.filters.extend(row.map(|(dimension, key)| Filter { dimension, keys: vec![key.clone()] }));
        let mut page = DrillDown { facts: Vec::new(), total: 0 };
        let Some(measure) = self.report.columns.get(column).and_then(|column| column.drill_down) else {
            return Ok(page);
        };
        let (visibility, def) = (self.visibility.filters(), self.report.measures[measure].figure);
        let (mut pass, mut bytes) = (Scan::new(&self, &visibility, &view.names)?, Vec::new());
        for day in view.days_of(self.period) {
            pass.begin(day);
            view.scan(day, def.kind, &mut bytes, |record| {
                if record.retracts() || !pass.accepts(record) {
                    return Ok(());
                }
                let value = match (pass.evaluators[measure].of(record), def.how) {
                    (None, _) | (Some(0), Aggregation::Share(_)) => return Ok(()),
                    (Some(_), Aggregation::Count | Aggregation::Share(_)) => None,
                    (Some(value), _) => Some(def.unit.of(value)),
                };
                if page.total >= skip && page.facts.len() < limit {
                    let mut fact = record.fact(def.kind, day, &view.names);
                    if !self.visibility.sees_officers() {
                        fact.officer.clear();
                    }
                    page.facts.push((fact, value));
                }
                page.total += 1;
                Ok(())
            })?;
        }
        Ok(page)
    }
}
