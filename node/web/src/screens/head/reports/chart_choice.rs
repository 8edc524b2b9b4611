//! Chooses the charts for a report's rows: a heat map for weekday by hour, a time series for time, and bars
//! otherwise. Values of different units never share an axis.

use super::{
    chart::{Chart, Norm, Point, SERIES_MAX, Value},
    column_title, number,
    params::{PERIODS, days_of, key_of},
    view::{ReportView, value},
};
use crate::prelude::*;
use jiff::ToSpan;
use okno_client::v1::ReportUnit;
use std::collections::BTreeMap;

/// The maximum number of bars in a chart. The table shows the remaining rows.
const BARS_MAX: usize = 12;
/// The maximum number of charts on a page.
const CHARTS_MAX: usize = 3;
/// The range of hours that an hourly chart always covers.
const HOURS: (u8, u8) = (9, 17);

pub fn is_time(dimension: &str) -> bool {
    PERIODS.contains(&dimension) || ["weekday", "hour"].contains(&dimension)
}

/// Returns true if a column is a waiting time, whose chart includes the waiting time target.
pub fn is_wait(column: &v1::ReportColumn) -> bool {
    column.unit() == ReportUnit::Minutes && column.code.starts_with("wait")
}

fn weekdays(l: Language) -> Vec<&'static str> {
    l.t("Пн Вт Ср Чт Пт Сб Вс", "Mo Tu We Th Fr Sa Su").split(' ').collect()
}

pub fn charts(figures: &ReportView<'_>) -> Html {
    let columns = &figures.report.columns;
    let mut by_unit: Vec<Vec<usize>> = Vec::new();
    for index in figures.charted().into_iter().filter(|_| !figures.params.by.is_empty()) {
        let fits = |others: &&mut Vec<usize>| {
            columns[others[0]].unit == columns[index].unit && others.len() < SERIES_MAX
        };
        match by_unit.iter_mut().find(fits) {
            Some(others) => others.push(index),
            None => by_unit.push(vec![index]),
        }
    }
    html! { div.drawings { @for places in by_unit.into_iter().take(CHARTS_MAX) { (ChartBuilder { view: figures, l: figures.page.signed.l, indexes: places }.markup()) } } }
}

/// A builder for one chart, which shows report columns of the same unit.
struct ChartBuilder<'a> {
    view: &'a ReportView<'a>,
    l: Language,
    /// The indexes of the charted columns. It is never empty.
    indexes: Vec<usize>,
}

impl ChartBuilder<'_> {
    fn columns(&self) -> impl Iterator<Item = &v1::ReportColumn> {
        self.indexes.iter().map(|index| &self.view.report.columns[*index])
    }

    fn markup(mut self) -> Html {
        let (view, l) = (self.view, self.l);
        let by: Vec<&str> = view.params.by.iter().map(String::as_str).collect();
        let plan = self.columns().position(|column| column.code == "plan");
        match (by.as_slice(), plan) {
            ([time], _) if is_time(time) && view.found.rows.len() > BARS_MAX => {
                self.time_series(time).time_series()
            }
            (_, Some(plan)) if self.indexes.len() == 2 => {
                self.indexes.swap(0, plan);
                self.bars().against_plan(l.t("из", "of"))
            }
            (["weekday", "hour"] | ["hour", "weekday"], _) => {
                self.indexes.truncate(1);
                self.week(by[0] == "hour")
            }
            ([time], _) if is_time(time) => self.time_series(time).time_series(),
            _ => self.bars().bars(),
        }
    }

    fn chart(&self, points: Vec<Point>) -> Chart {
        let (l, norm) = (self.l, self.view.norm);
        let series: Vec<String> = self.columns().map(|column| column_title(l, column)).collect();
        let by: Vec<String> =
            self.view.found.group.iter().map(|dimension| dimension.title.to_lowercase()).collect();
        let what = if series.len() == 1 { &series[0] } else { &self.view.report.title };
        let norm = self.columns().all(is_wait).then(|| Norm {
            number: norm.into(),
            label: format!("{} {norm} {}", l.t("Норма", "Target"), l.t("мин", "min")),
        });
        Chart { title: format!("{what} · {}", by.join(", ")), series, points, norm, remark: String::new() }
    }

    /// Builds the data point for a row. A missing row means that nothing happened, so counts are 0 and other
    /// values are unmeasured.
    fn point(&self, row: Option<&v1::ReportRow>, short: &str) -> Point {
        let of = |(index, column): (&usize, &v1::ReportColumn)| {
            let found =
                row.map_or((column.unit() == ReportUnit::Count).then_some(0.0), |row| value(row, *index))?;
            Some(Value { number: found.max(0.0), text: number(self.l, column.unit(), Some(found)) })
        };
        let labels = |row: &v1::ReportRow| {
            row.keys.iter().map(|key| key.label.as_str()).collect::<Vec<_>>().join(" · ")
        };
        Point {
            label: row.map_or_else(|| short.to_owned(), labels),
            short: short.to_owned(),
            values: self.indexes.iter().zip(self.columns()).map(of).collect(),
            url: row.and_then(|row| self.view.drill_down(row)),
        }
    }

    fn bars(&self) -> Chart {
        let rows = self.view.rows(self.indexes.first().copied());
        let mut chart = self.chart(rows.iter().take(BARS_MAX).map(|row| self.point(Some(row), "")).collect());
        if rows.len() > BARS_MAX {
            let (first, of) = (self.l.t("Первые", "The first"), self.l.t("из", "of"));
            chart.remark = format!(
                "{first} {BARS_MAX} {of} {}; {}",
                rows.len(),
                self.l.t("остальные — в таблице", "the table has all")
            );
        }
        chart
    }

    fn rows(&self) -> BTreeMap<Vec<&str>, &v1::ReportRow> {
        self.view
            .found
            .rows
            .iter()
            .map(|row| (row.keys.iter().map(|key| key.key.as_str()).collect(), row))
            .collect()
    }

    /// Returns the hours to chart: the default range, extended to every hour that has a row. `index` is the
    /// index of the hour among a row's keys.
    fn hours(&self, index: usize) -> Vec<String> {
        let hours = self.view.found.rows.iter().filter_map(|row| row.keys.get(index)?.key.parse::<u8>().ok());
        let (first, last) = hours.fold(HOURS, |(first, last), hour| (first.min(hour), last.max(hour)));
        (first..=last).map(|hour| format!("{hour:02}")).collect()
    }

    /// Builds a time series with a point for every step, including those without a row, so that gaps are
    /// visible.
    fn time_series(&self, time: &str) -> Chart {
        let period = self.view.period;
        let steps: Vec<(String, String)> = match time {
            "hour" => self.hours(0).into_iter().map(|hour| (hour.clone(), format!("{hour}:00"))).collect(),
            "weekday" => {
                (1_u8..).zip(weekdays(self.l)).map(|(day, name)| (day.to_string(), name.to_owned())).collect()
            }
            _ => {
                let days = period.from.series(1.day()).take_while(|day| *day <= period.to);
                let mut keys: Vec<String> = days.map(|day| key_of(time, day)).collect();
                keys.dedup();
                let form = if time == "month" { "%m.%y" } else { "%d.%m" };
                let short = |key: &str| {
                    days_of(time, key)
                        .filter(|_| !["quarter", "year"].contains(&time))
                        .map(|days| days.from.strftime(form).to_string())
                };
                keys.into_iter().map(|key| (key.clone(), short(&key).unwrap_or(key))).collect()
            }
        };
        let rows = self.rows();
        self.chart(
            steps
                .iter()
                .map(|(key, short)| self.point(rows.get(&vec![key.as_str()]).copied(), short))
                .collect(),
        )
    }

    fn week(&self, hour_first: bool) -> Html {
        let (rows, hours) = (self.rows(), self.hours(usize::from(!hour_first)));
        let cells = ["1", "2", "3", "4", "5", "6", "7"]
            .into_iter()
            .flat_map(|day| hours.iter().map(move |hour| (day, hour.as_str())));
        let row =
            |(day, hour)| rows.get(&if hour_first { vec![hour, day] } else { vec![day, hour] }).copied();
        let chart = self.chart(cells.map(|cell| self.point(row(cell), "")).collect());
        Chart { norm: None, ..chart }.heat(
            &weekdays(self.l),
            &hours,
            [self.l.t("меньше", "less"), self.l.t("больше", "more")],
        )
    }
}
