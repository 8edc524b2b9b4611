//! A report's page: totals, charts, the table and late corrections. A row's name drills down into the row,
//! and a value links to the records behind it.

use super::{QueryPairs, chart_choice, column_title, controls::Page, number, params::ReportParams};
use crate::{
    prelude::*,
    screens::head::{early_warnings, period::Period},
    ui::counted,
};

/// The number of table rows per page, chosen to load in a few seconds on a slow link.
const ROWS: usize = 100;
/// The maximum number of totals above the charts.
const CARDS_MAX: usize = 6;
/// The maximum number of corrected days that are listed.
const CORRECTIONS_MAX: usize = 10;
/// The legal limit on a visitor's wait, in minutes. An office may set its own target.
const NORM: u32 = 15;

pub async fn show(
    signed: SignedIn,
    Path(report): Path<String>,
    Query(pairs): QueryPairs,
) -> PageResult<Html> {
    let page = Page::read(signed, &report, pairs).await?;
    let (figures, warnings) = tokio::join!(
        report_body(&page),
        early_warnings::top(&page.signed.visit, page.params.filter("office"))
    );
    let content = html! { (page.choices()) (page.filters("").await) (page.inline_refusal(figures)?) };
    Ok(page.frame(warnings, content))
}

async fn report_body(page: &Page) -> PageResult<Html> {
    let found = page.signed.call(v1::GetReportRequest { read: None, query: Some(page.query()?) }).await?;
    let mut norm = NORM;
    if let Some(office) = page.office().filter(|_| page.report.columns.iter().any(chart_choice::is_wait)) {
        let request = v1::GetQueueSettingsRequest { office: office.code.clone(), ..Default::default() };
        norm = page.signed.call(request).await?.settings.unwrap_or_default().norm_minutes();
    }
    let params = ReportParams {
        by: found.group.iter().map(|dimension| dimension.code.clone()).collect(),
        ..page.params.clone()
    };
    // Use the columns of the response, because the region may have replaced the report's definition since the
    // list was read.
    let report = found.report.as_ref().unwrap_or(&page.report);
    Ok(ReportView { page, params, period: page.period()?, report, found: &found, norm }.markup())
}

pub struct ReportView<'a> {
    pub page: &'a Page,
    pub params: ReportParams,
    pub period: Period,
    pub report: &'a v1::ReportInfo,
    pub found: &'a v1::GetReportResponse,
    /// The waiting time target, in minutes.
    pub norm: u32,
}

pub fn value(row: &v1::ReportRow, column: usize) -> Option<f64> {
    row.cells.get(column)?.value
}

impl ReportView<'_> {
    /// Returns the index of the column that the user selected.
    pub fn chosen(&self) -> Option<usize> {
        self.report.columns.iter().position(|column| column.code == self.params.column)
    }

    /// Returns the indexes of the columns to chart: the selected one, or else the report's defaults.
    pub fn charted(&self) -> Vec<usize> {
        let usual = self.report.columns.iter().enumerate().filter(|(_, column)| column.charted);
        self.chosen().map_or_else(|| usual.map(|(place, _)| place).collect(), |chosen| vec![chosen])
    }

    /// Returns the rows in display order. Rows grouped by time stay chronological, and others are sorted by
    /// column `by`, largest first.
    pub fn rows(&self, by: Option<usize>) -> Vec<&v1::ReportRow> {
        let mut rows: Vec<&v1::ReportRow> = self.found.rows.iter().collect();
        if let Some(by) =
            by.filter(|_| !self.params.by.first().is_some_and(|first| chart_choice::is_time(first)))
        {
            let size = |row: &v1::ReportRow| value(row, by).unwrap_or(f64::MIN);
            rows.sort_by(|one, other| size(other).total_cmp(&size(one)));
        }
        rows
    }

    /// Returns the URL of the records behind a value. It is `None` if there are no records, the column is a
    /// formula, or the user is an administrator, who may not see cases.
    fn facts(&self, row: &v1::ReportRow, place: usize) -> Option<String> {
        let column = self
            .report
            .columns
            .get(place)
            .filter(|column| column.opens && !self.page.signed.is(Role::Administrator))?;
        value(row, place).filter(|value| *value != 0.0 || column.unit() != v1::ReportUnit::Count)?;
        Some(
            ReportParams { column: column.code.clone(), ..self.params.within(self.period, &row.keys) }
                .address("/facts"),
        )
    }

    /// Returns a row's drill-down URL: the row under a finer grouping, or its records if there is no finer
    /// one.
    pub fn drill_down(&self, row: &v1::ReportRow) -> Option<String> {
        let within = self.params.within(self.period, &row.keys);
        match within.finer(self.report, self.page.offices.len()) {
            Some(finer) => Some(ReportParams { by: vec![finer], ..within }.address("")),
            None => {
                self.charted().into_iter().chain(0..row.cells.len()).find_map(|place| self.facts(row, place))
            }
        }
    }

    fn cell(&self, row: &v1::ReportRow, place: usize, column: &v1::ReportColumn) -> Html {
        let text = number(self.page.signed.l, column.unit(), value(row, place));
        html! { @if let Some(facts) = self.facts(row, place) { a href=(facts) { (text) } } @else { span.nought[value(row, place).is_none_or(|value| value == 0.0)] { (text) } } }
    }

    fn markup(&self) -> Html {
        let l = self.page.signed.l;
        let total = self.found.total.clone().unwrap_or_default();
        // Charted columns matter most, so their totals come first regardless of table order.
        let mut cards: Vec<_> = self.report.columns.iter().enumerate().collect();
        cards.sort_by_key(|(_, column)| !column.charted);
        cards.truncate(CARDS_MAX);
        let file = self.params.with(|_| ());
        html! {
            div.heading {
                h2 { (self.period.label(l, self.page.today)) }
                // The `target` attribute makes the browser follow the link instead of the script, because the
                // response is a file.
                p.unprinted {
                    a.button.second href=(file.address("/xlsx")) target="_self" { (l.t("Скачать XLSX", "Download XLSX")) } " "
                    a.button.second href=(file.address("/csv")) target="_self" { (l.t("Скачать CSV", "Download CSV")) }
                }
            }
            p.about { (self.report.about) }
            (self.corrections())
            @if self.found.rows.is_empty() && !self.params.by.is_empty() {
                (empty_message(l.t("За эти дни в отчёте ничего нет", "The report has nothing for these days")))
            } @else {
                dl.cards.totals { @for (place, column) in cards {
                    div { dt { (column_title(l, column)) } dd { (self.cell(&total, place, column)) } }
                } }
                (chart_choice::charts(self))
                (self.table(&total))
            }
        }
    }

    fn corrections(&self) -> Html {
        let (l, all) = (self.page.signed.l, &self.found.corrections);
        let describe = |one: &v1::ReportCorrection| match l {
            crate::ui::Language::Russian => format!(
                "{} ({})",
                time::day(&one.day),
                counted(one.facts.into(), ["запись", "записи", "записей"])
            ),
            crate::ui::Language::English => format!("{} ({})", time::day(&one.day), one.facts),
        };
        html! { @if !all.is_empty() { p.note #corrections {
            (l.t("Цифры изменились, когда день уже закончился: ", "Figures changed after their day was over: "))
            (all.iter().rev().take(CORRECTIONS_MAX).map(describe).collect::<Vec<_>>().join(", "))
            @if all.len() > CORRECTIONS_MAX { (l.t("; всего таких дней: ", "; such days in all: ")) (all.len()) }
            (l.t(". Поправки уже учтены; их строки отмечены звёздочкой.", ". The corrections are counted; their rows have a star."))
        } } }
    }

    fn table(&self, total: &v1::ReportRow) -> Html {
        let (l, columns) = (self.page.signed.l, &self.report.columns);
        let rows = self.rows(self.charted().first().copied());
        let pages = rows.len().div_ceil(ROWS).max(1);
        let now = self.params.page.parse().unwrap_or(1_usize).clamp(1, pages);
        let turned = |page: usize| self.params.with(|params| params.page = page.to_string()).address("");
        let cells = |row: &v1::ReportRow| html! { @for (place, column) in columns.iter().enumerate() { td.number { (self.cell(row, place, column)) } } };
        html! {
            div.wide tabindex="0" role="region" aria-label=(self.report.title) {
                table.report {
                    thead { tr {
                        @for dimension in &self.found.group { th scope="col" { (dimension.title) } }
                        @for column in columns {
                            @let chosen = column.code == self.params.column;
                            @let other = self.params.with(|wish| wish.column = if chosen { String::new() } else { column.code.clone() });
                            th.number scope="col" { a href=(other.address("")) aria-current=[chosen.then_some("true")] { (column_title(l, column)) } }
                        }
                    } }
                    tbody { @for row in rows.iter().skip((now - 1) * ROWS).take(ROWS) { tr {
                        @for (place, key) in row.keys.iter().enumerate() { th scope="row" {
                            @let last = place + 1 == row.keys.len();
                            @if let Some(opens) = self.drill_down(row).filter(|_| last) { a href=(opens) { (key.label) } } @else { (key.label) }
                            @if last && row.corrections > 0 { " " abbr title=(l.t("есть поздние поправки", "corrected late")) { "*" } }
                        } }
                        (cells(row))
                    } } }
                    tfoot { tr {
                        @if !self.found.group.is_empty() { th scope="row" colspan=(self.found.group.len()) { (l.t("Всего", "All")) } }
                        (cells(total))
                    } }
                }
            }
            @if pages > 1 { p.turning {
                @if now > 1 { a href=(turned(now - 1)) { (l.t("Назад", "Back")) } }
                span { (l.t("Страница ", "Page ")) (now) (l.t(" из ", " of ")) (pages) }
                @if now < pages { a href=(turned(now + 1)) { (l.t("Дальше", "Next")) } }
            } }
            p.unprinted { small { (l.t(
                "Нажмите название строки, чтобы разбить её подробнее; число — чтобы увидеть, из чего оно сложилось; заголовок столбца — чтобы нарисовать его.",
                "Click a row's name for its parts, a figure for what it counts, a column's title to draw it.",
            )) } }
        }
    }
}
