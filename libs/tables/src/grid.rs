//! Collects the cells of any format into sheets, and checks the limits before it stores a cell.

use crate::{CELLS_MAX, COLUMNS_MAX, Error, ROWS_MAX, UNPACKED_MAX};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{Range, RangeInclusive},
};

/// The size from which a spreadsheet loses the last digits of a whole number.
pub(crate) const EXACT_MAX: f64 = 1e15;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sheet {
    pub name: String,
    /// The rows that have any value, from top to bottom.
    pub rows: Vec<Row>,
    pub is_hidden: bool,
    /// The positions of the hidden columns.
    pub hidden_columns: BTreeSet<usize>,
    /// True if the workbook counts days from 1904, as Excel for Mac did.
    pub counts_from_1904: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Row {
    /// The number that a spreadsheet program displays, from 1.
    pub number: u32,
    /// The trimmed texts up to the last value. A cell that is merged downwards repeats in each of its rows.
    pub cells: Vec<String>,
    pub is_hidden: bool,
    /// The positions of the values that are merged across several columns.
    pub(crate) spans: Vec<RangeInclusive<usize>>,
    /// What the cells display, where it is not their value.
    shown: BTreeMap<usize, Option<String>>,
}

impl Row {
    pub fn cell(&self, position: usize) -> &str {
        self.cells.get(position).map_or("", String::as_str)
    }

    /// Returns the values with their positions.
    pub fn filled(&self) -> impl Iterator<Item = (usize, &str)> {
        self.cells.iter().map(String::as_str).enumerate().filter(|(_, text)| !text.is_empty())
    }

    /// Returns the value that covers a position. CSV has no merged cells, so there a value covers the empty cells after it.
    pub(crate) fn group(&self, position: usize) -> &str {
        if self.spans.is_empty() {
            return self.filled().take_while(|(at, _)| *at <= position).last().map_or("", |(_, text)| text);
        }
        self.cell(
            self.spans.iter().find(|span| span.contains(&position)).map_or(position, |span| *span.start()),
        )
    }

    /// Returns what a cell displays, such as `000123` or `50%`, or `None` if that is not known.
    pub fn shown(&self, position: usize) -> Option<&str> {
        self.shown.get(&position).map_or(Some(self.cell(position)), Option::as_deref)
    }
}

/// The sheets of a file while it is read. Rows and columns are counted from 0.
#[derive(Default)]
pub(crate) struct Grid {
    sheets: Vec<Sheet>,
    rows: BTreeMap<u32, Row>,
    cells: usize,
    bytes: usize,
    /// The factor of the limits.
    pub scale: usize,
    /// The current sheet without its name and rows.
    pub sheet: Sheet,
}

impl Grid {
    pub fn new(scale: usize) -> Self {
        Self { scale, ..Self::default() }
    }

    pub fn put(&mut self, row: u32, column: u32, text: &str) -> Result<(), Error> {
        let text = text.trim();
        if text.is_empty() {
            return Ok(());
        }
        if row as usize >= ROWS_MAX as usize * self.scale || column >= COLUMNS_MAX {
            return Err(Error::CellOutOfRange(cell_name(row, column), ROWS_MAX as usize * self.scale));
        }
        let cells =
            &mut self.rows.entry(row).or_insert_with(|| Row { number: row + 1, ..Row::default() }).cells;
        let width = column as usize + 1;
        // A value that replaces another counts too, so that overlapping merged areas cannot take unlimited time.
        self.cells += width.saturating_sub(cells.len()).max(1);
        self.bytes += text.len();
        if self.cells > CELLS_MAX * self.scale {
            return Err(Error::TooManyCells);
        }
        if self.bytes > UNPACKED_MAX * self.scale {
            return Err(Error::UnpackedTooLarge);
        }
        cells.resize(cells.len().max(width), String::new());
        cells[width - 1] = text.to_owned();
        Ok(())
    }

    /// Like [`Self::put`], for a value that may be displayed as another text.
    pub fn put_shown(
        &mut self,
        (row, column): (u32, u32),
        text: &str,
        shown: Option<&str>,
    ) -> Result<(), Error> {
        let shown = shown.map(str::trim).filter(|shown| !shown.is_empty());
        if text.trim().is_empty() || shown == Some(text.trim()) {
            return self.put(row, column, text);
        }
        self.bytes += shown.map_or(0, str::len);
        self.put(row, column, text)?;
        if let Some(row) = self.rows.get_mut(&row) {
            row.shown.insert(column as usize, shown.map(str::to_owned));
        }
        Ok(())
    }

    /// Applies a merged area, given by its first and last cell. Call it after the sheet's last `put`.
    pub fn merge(&mut self, (top, left): (u32, u32), (bottom, right): (u32, u32)) -> Result<(), Error> {
        let last = self.rows.last_key_value().map_or(0, |(last, _)| *last);
        let Some(first) = self.rows.get_mut(&top) else { return Ok(()) };
        let Some(text) = first.cells.get(left as usize).filter(|text| !text.is_empty()).cloned() else {
            return Ok(());
        };
        if right > left && first.spans.len() < COLUMNS_MAX as usize {
            first.spans.push(left as usize..=right as usize);
        }
        let shown = first.shown(left as usize).map(str::to_owned);
        // A row that has nothing of its own stays empty.
        let below = self.rows.range(top..=bottom.clamp(top, last)).skip(1).map(|(row, _)| *row);
        below
            .collect::<Vec<_>>()
            .into_iter()
            .try_for_each(|row| self.put_shown((row, left), &text, shown.as_deref()))
    }

    /// Marks rows as hidden. Call it after their last `put`.
    pub fn hide_rows(&mut self, rows: Range<u32>) {
        self.rows.range_mut(rows).for_each(|(_, row)| row.is_hidden = true);
    }

    pub fn hide_columns(&mut self, columns: Range<u32>) {
        self.sheet.hidden_columns.extend(columns.start as usize..columns.end.min(COLUMNS_MAX) as usize);
    }

    pub fn end_sheet(&mut self, name: &str) {
        let (rows, sheet) = (std::mem::take(&mut self.rows), std::mem::take(&mut self.sheet));
        if !rows.is_empty() {
            self.sheets.push(Sheet { name: name.to_owned(), rows: rows.into_values().collect(), ..sheet });
        }
    }

    pub fn into_sheets(self) -> Vec<Sheet> {
        self.sheets
    }
}

/// Returns a cell's name as spreadsheet programs display it, such as `B7`.
pub(crate) fn cell_name(row: u32, column: u32) -> String {
    format!("{}{}", column_name(column as usize), u64::from(row) + 1)
}

/// Returns the letters of a column, which is counted from 0.
pub fn column_name(position: usize) -> String {
    let (mut letters, mut rest) = (String::new(), position as u64 + 1);
    while rest > 0 {
        letters.insert(0, char::from(b'A' + ((rest - 1) % 26) as u8));
        rest = (rest - 1) / 26;
    }
    letters
}

/// Formats a number with the 15 significant digits that spreadsheets keep. A longer whole number has lost its
/// last digits, so it gets an exponent and cannot pass for an identifier.
pub(crate) fn number_text(number: f64) -> String {
    if number.abs() >= EXACT_MAX {
        return format!("{number:E}");
    }
    format!("{number:.14e}").parse().unwrap_or(number).to_string()
}
