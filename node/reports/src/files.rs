//! Writes a report as an XLSX or CSV file. Numbers and dates keep their types, and no text can be interpreted
//! as a formula.

use crate::{
    Error, ReportRequest, Table,
    compute::Row,
    dimension::{Base, Dimension},
    labels::Labeler,
    measure::Unit,
};
use jiff::civil::Date;
use okno_tables::write::Csv;
use rust_xlsxwriter::{ExcelDateTime, Format as Style, FormatAlign, FormatBorder, Workbook, XlsxError};
use serde::Deserialize;

/// The maximum number of corrected days that the note lists individually.
const NOTED_DAYS_MAX: usize = 31;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Format {
    Xlsx,
    /// CSV that Russian Excel opens with a double click: a byte order mark, semicolons and decimal commas.
    Csv,
    /// RFC 4180 CSV with codes instead of labels, for programs.
    PlainCsv,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct File {
    pub name: String,
    pub media_type: &'static str,
    pub content: Vec<u8>,
}

pub fn write(
    format: Format,
    request: &ReportRequest<'_>,
    table: &Table,
    labeler: Labeler<'_>,
) -> Result<File, Error> {
    let sheet = Sheet { request, table, labeler };
    let (ending, media_type, content) = match format {
        Format::Xlsx => (
            "xlsx",
            "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
            sheet.xlsx().map_err(|error| error.to_string()),
        ),
        Format::Csv | Format::PlainCsv => {
            ("csv", "text/csv; charset=utf-8", Ok(sheet.csv(format == Format::PlainCsv)))
        }
    };
    let name = format!("{}_{}_{}.{ending}", request.report.code, request.period.from, request.period.to);
    Ok(File { name, media_type, content: content.map_err(Error::File)? })
}

/// Formats a value for display, with its unit's decimal places and the language's decimal separator.
pub fn shown(value: f64, unit: Unit, english: bool) -> String {
    let text = format!("{value:.*}", unit.digits());
    if english { text } else { text.replace('.', ",") }
}

/// Returns a note that lists the days corrected after they ended, or `None` if there are none.
pub fn corrections(table: &Table, labeler: Labeler<'_>) -> Option<String> {
    let named = table.corrections.iter().take(NOTED_DAYS_MAX);
    let days: Vec<_> = named.map(|(day, (facts, _))| format!("{} ({facts})", labeler.day(*day))).collect();
    let more = if table.corrections.len() > NOTED_DAYS_MAX { ", …" } else { "" };
    let lead = labeler.pick("Исправлено после окончания дня", "Corrected after the day was over");
    (!days.is_empty()).then(|| format!("{lead}: {}{more}", days.join(", ")))
}

struct Sheet<'a> {
    request: &'a ReportRequest<'a>,
    table: &'a Table,
    labeler: Labeler<'a>,
}

impl Sheet<'_> {
    fn titles(&self) -> Vec<&str> {
        let ReportRequest { report, group, .. } = self.request;
        let titles =
            group.iter().map(|one| &one.title).chain(report.columns.iter().map(|column| &column.title));
        titles.map(|title| title.of(self.labeler.english)).collect()
    }

    /// Returns a row's label for each dimension. The total row gets the word "Total".
    fn labels(&self, row: &Row) -> Vec<String> {
        let group = self.request.group.iter().enumerate();
        let label = |(index, dimension): (usize, &Dimension)| match row.keys.get(index) {
            Some(key) => self.labeler.label(dimension, key),
            None if index == 0 => self.labeler.pick("Итого", "Total").to_owned(),
            None => String::new(),
        };
        group.map(label).collect()
    }

    /// Returns the subtitle, which states the period and the caller's filters.
    fn subtitle(&self) -> String {
        let filters = self.request.filters.iter().map(|filter| {
            let mut labels: Vec<_> =
                filter.keys.iter().take(10).map(|key| self.labeler.label(&filter.dimension, key)).collect();
            labels.extend((filter.keys.len() > 10).then(|| "…".to_owned()));
            format!("; {}: {}", filter.dimension.title.of(self.labeler.english), labels.join(", "))
        });
        [self.labeler.period(self.request.period)]
            .into_iter()
            .chain(filters)
            .collect::<String>()
            .chars()
            .take(2_000)
            .collect()
    }

    fn csv(&self, plain: bool) -> Vec<u8> {
        let ReportRequest { report, group, .. } = self.request;
        let csv = if plain { Csv::Plain } else { Csv::Sheet };
        let codes = group
            .iter()
            .map(|one| one.code.as_str())
            .chain(report.columns.iter().map(|one| one.code.as_str()));
        let mut titles = if plain { codes.collect() } else { self.titles() };
        let corrected = plain || !self.table.corrections.is_empty();
        titles.extend(corrected.then(|| {
            if plain { "corrections" } else { self.labeler.pick("Исправлений", "Corrections") }
        }));
        let mut lines = vec![csv.row(titles)];
        let total = (!plain || group.is_empty()).then_some(&self.table.total);
        for row in self.table.rows.iter().chain(total) {
            let keys = if plain { row.keys.clone() } else { self.labels(row) };
            let cells = row.cells.iter().zip(&report.columns).map(|(cell, column)| match cell {
                None => String::new(),
                Some(value) if plain => value.to_string(),
                Some(value) => shown(*value, column.unit, false),
            });
            let corrections = corrected.then(|| row.corrections.to_string());
            lines.push(csv.line(keys, &Vec::from_iter(cells.chain(corrections))));
        }
        csv.file(lines).into_bytes()
    }

    fn xlsx(&self) -> Result<Vec<u8>, XlsxError> {
        const HEAD: u32 = 3;
        let ReportRequest { report, group, .. } = self.request;
        let mut book = Workbook::new();
        let sheet = book.add_worksheet().set_name(self.labeler.pick("Отчёт", "Report"))?;
        let (plain, bold) = (Style::new().set_align(FormatAlign::Top), Style::new().set_bold());
        // `write_string` never creates a formula, so XLSX needs no escaping.
        sheet.write_string_with_format(
            0,
            0,
            report.title.of(self.labeler.english),
            &bold.clone().set_font_size(14),
        )?;
        sheet.write_string(1, 0, self.subtitle())?;
        let heading =
            bold.clone().set_text_wrap().set_align(FormatAlign::Top).set_border_bottom(FormatBorder::Thin);
        let titles = self.titles();
        for (column, title) in (0..).zip(&titles) {
            sheet.write_string_with_format(HEAD, column, *title, &heading)?;
            let named = group
                .get(usize::from(column))
                .map(|one| matches!(one.base, Base::Day | Base::Hour | Base::Window));
            sheet.set_column_width(column, if named == Some(false) { 40 } else { 16 })?;
        }
        let mut last = HEAD;
        for (line, row) in (HEAD + 1..).zip(self.table.rows.iter().chain([&self.table.total])) {
            let style = if row.keys.is_empty() {
                bold.clone().set_border_top(FormatBorder::Thin)
            } else {
                plain.clone()
            };
            for ((column, label), dimension) in (0..).zip(self.labels(row)).zip(group) {
                let day =
                    row.keys.get(usize::from(column)).filter(|_| dimension.as_base() == Some(Base::Day));
                let day = day.and_then(|key| key.parse::<Date>().ok()).and_then(|day| {
                    ExcelDateTime::from_ymd(
                        day.year().unsigned_abs(),
                        day.month().unsigned_abs(),
                        day.day().unsigned_abs(),
                    )
                    .ok()
                });
                match day {
                    Some(day) => {
                        let style =
                            style.clone().set_num_format(self.labeler.pick("dd.mm.yyyy", "yyyy-mm-dd"));
                        sheet.write_datetime_with_format(
                            line,
                            column,
                            day,
                            &style.set_align(FormatAlign::Left),
                        )?
                    }
                    None => {
                        sheet.write_string_with_format(line, column, label, &style.clone().set_text_wrap())?
                    }
                };
            }
            let first = u16::try_from(group.len()).unwrap_or(0);
            for ((column, cell), shown) in (first..).zip(&row.cells).zip(&report.columns) {
                let style = style.clone().set_num_format(["0", "0.0", "0.00"][shown.unit.digits()]);
                match cell {
                    Some(value) => sheet.write_number_with_format(line, column, *value, &style)?,
                    None => sheet.write_blank(line, column, &style)?,
                };
            }
            last = line;
        }
        if let Some(note) = corrections(self.table, self.labeler) {
            sheet.write_string(last + 2, 0, note)?;
        }
        if !self.table.rows.is_empty() {
            sheet.autofilter(HEAD, 0, last - 1, u16::try_from(titles.len() - 1).unwrap_or(0))?;
        }
        sheet.set_freeze_panes(HEAD + 1, 0)?.set_repeat_rows(HEAD, HEAD)?;
        // Print on A4 in landscape, one page wide.
        sheet.set_paper_size(9).set_landscape().set_print_fit_to_pages(1, 0);
        book.save_to_buffer()
    }
}
