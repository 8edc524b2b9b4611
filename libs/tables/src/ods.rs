//! Reads the XML of an OpenDocument spreadsheet.
//!
//! The format describes a million empty rows in one element. This reader expands only repeated values, and it
//! sees merged cells; calamine's reader does neither.

use crate::{
    Error, Sheet,
    grid::{Grid, cell_name, number_text},
};
use quick_xml::{
    Reader,
    escape::{resolve_predefined_entity, unescape},
    events::{BytesStart, Event},
};

use std::collections::HashSet;

/// A cell with a value in the current row.
#[derive(Default)]
struct Cell {
    column: u32,
    repeats: u32,
    /// The numbers of rows and columns that the cell covers.
    span: (u32, u32),
    /// The number, date or boolean.
    value: Option<String>,
    /// The displayed text. Each paragraph begins with a line break.
    text: String,
    /// True if the cell has a formula and no type of a result.
    lacks_result: bool,
}

impl Cell {
    fn value(&self) -> &str {
        self.value.as_deref().unwrap_or(&self.text)
    }

    fn shown(&self) -> Option<&str> {
        match &self.value {
            // The number has lost its last digits.
            Some(value) if value.contains('E') => None,
            // The standard format displays a long number with an exponent.
            Some(value) if self.text.trim().is_empty() || self.text.contains("E+") => Some(value.as_str()),
            _ => Some(self.text.as_str()),
        }
    }
}

#[derive(Default)]
struct Parser {
    grid: Grid,
    sheet: String,
    merged: Vec<((u32, u32), (u32, u32))>,
    row: u32,
    row_repeats: u32,
    column: u32,
    cells: Vec<Cell>,
    cell: Option<Cell>,
    in_paragraph: bool,
    is_row_hidden: bool,
    /// The name of the last style, and the names of those that hide a sheet.
    style: String,
    hiding_styles: HashSet<String>,
}

pub(crate) fn read(xml: &str, grid: Grid) -> Result<Vec<Sheet>, Error> {
    let mut reader = Reader::from_str(xml);
    reader.config_mut().expand_empty_elements = true;
    let mut parser = Parser { grid, ..Parser::default() };
    loop {
        match reader.read_event().map_err(Error::damaged)? {
            // Comments and drawings have paragraphs that are not the cell's text.
            Event::Start(tag) if tag.name().0 == "office:annotation" || tag.name().0.starts_with("draw:") => {
                reader.read_to_end(tag.name()).map_err(Error::damaged)?;
            }
            Event::Start(tag) => parser.start(&tag),
            Event::End(tag) => parser.end(tag.name().0)?,
            Event::Text(text) => parser.push(&text),
            Event::GeneralRef(name) => match name.resolve_char_ref().map_err(Error::damaged)? {
                Some(letter) => parser.push(letter.encode_utf8(&mut [0; 4])),
                None => parser.push(resolve_predefined_entity(&name).unwrap_or_default()),
            },
            Event::Eof => return Ok(parser.grid.into_sheets()),
            _ => {}
        }
    }
}

pub(crate) fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let found = tag.try_get_attribute(name).ok()??;
    Some(unescape(&found.value).ok()?.into_owned())
}

fn count(tag: &BytesStart<'_>, name: &str) -> u32 {
    attribute(tag, name).map_or(1, |text| text.parse().unwrap_or(u32::MAX).max(1))
}

fn value(tag: &BytesStart<'_>) -> Option<String> {
    match attribute(tag, "office:value-type")?.as_str() {
        "float" | "currency" | "percentage" => attribute(tag, "office:value")?.parse().ok().map(number_text),
        "date" => Some(attribute(tag, "office:date-value")?.trim_end_matches("T00:00:00").to_owned()),
        "boolean" => attribute(tag, "office:boolean-value"),
        _ => None,
    }
}

impl Parser {
    fn push(&mut self, text: &str) {
        if let Some(cell) = self.cell.as_mut().filter(|_| self.in_paragraph) {
            cell.text.push_str(text);
        }
    }

    fn start(&mut self, tag: &BytesStart<'_>) {
        let is_hidden = || attribute(tag, "table:visibility").is_some_and(|value| value != "visible");
        match tag.name().0 {
            "style:style" => self.style = attribute(tag, "style:name").unwrap_or_default(),
            "style:table-properties"
                if attribute(tag, "table:display").is_some_and(|value| value == "false") =>
            {
                self.hiding_styles.insert(std::mem::take(&mut self.style));
            }
            "table:table" => {
                (self.sheet, self.row, self.column) =
                    (attribute(tag, "table:name").unwrap_or_default(), 0, 0);
                self.grid.sheet.is_hidden = attribute(tag, "table:style-name")
                    .is_some_and(|style| self.hiding_styles.contains(&style));
            }
            "table:table-column" => {
                let first = self.column;
                self.column = first.saturating_add(count(tag, "table:number-columns-repeated"));
                self.grid.hide_columns(first..if is_hidden() { self.column } else { first });
            }
            "table:table-row" => {
                (self.row_repeats, self.column, self.is_row_hidden) =
                    (count(tag, "table:number-rows-repeated"), 0, is_hidden());
            }
            "table:table-cell" | "table:covered-table-cell" => {
                let repeats = count(tag, "table:number-columns-repeated");
                let span =
                    (count(tag, "table:number-rows-spanned"), count(tag, "table:number-columns-spanned"));
                let lacks_result = attribute(tag, "table:formula").is_some()
                    && attribute(tag, "office:value-type").is_none();
                let (column, text) = (self.column, String::new());
                self.cell = Some(Cell { column, repeats, span, value: value(tag), text, lacks_result });
                self.column = self.column.saturating_add(repeats);
            }
            "text:p" => {
                self.in_paragraph = true;
                self.push("\n");
            }
            "text:line-break" => self.push("\n"),
            "text:s" | "text:tab" => self.push(" "),
            _ => {}
        }
    }

    fn end(&mut self, name: &str) -> Result<(), Error> {
        match name {
            "text:p" => self.in_paragraph = false,
            "table:table-cell" => {
                let Some(cell) = self.cell.take() else { return Ok(()) };
                if cell.lacks_result && cell.text.is_empty() {
                    return Err(Error::Uncalculated(cell_name(self.row, cell.column)));
                }
                if !cell.value().trim().is_empty() {
                    // The first row is stored at once, so the limits also bound the list of cells.
                    self.put(self.row, &cell)?;
                    if cell.span != (1, 1) {
                        let last = (
                            self.row.saturating_add(cell.span.0 - 1),
                            cell.column.saturating_add(cell.span.1 - 1),
                        );
                        self.merged.push(((self.row, cell.column), last));
                    }
                    self.cells.push(cell);
                }
            }
            "table:table-row" => {
                let next = self.row.saturating_add(self.row_repeats);
                for cell in std::mem::take(&mut self.cells) {
                    (self.row..next).skip(1).try_for_each(|row| self.put(row, &cell))?;
                }
                if self.is_row_hidden {
                    self.grid.hide_rows(self.row..next);
                }
                self.row = next;
            }
            "table:table" => {
                for (first, last) in std::mem::take(&mut self.merged) {
                    self.grid.merge(first, last)?;
                }
                self.grid.end_sheet(&self.sheet);
            }
            _ => {}
        }
        Ok(())
    }

    fn put(&mut self, row: u32, cell: &Cell) -> Result<(), Error> {
        let mut columns = (0..cell.repeats).map(|n| cell.column.saturating_add(n));
        columns.try_for_each(|column| self.grid.put_shown((row, column), cell.value(), cell.shown()))
    }
}
