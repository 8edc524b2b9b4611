//! Reads Excel workbooks: XLSX cell by cell, and XLS within the limit of cells.

use crate::{
    CELLS_MAX, Error, Sheet, format,
    grid::{Grid, cell_name, number_text},
};
use calamine::{Data, DataRef, Reader as _, SheetType, Xls, XlsError, XlsOptions, Xlsx};
use std::io::Cursor;

/// `is_uncalculated` is true if the workbook asks to be calculated when it is opened. The programs that write such
/// workbooks store a zero for each formula.
pub(crate) fn read_xlsx(bytes: &[u8], is_uncalculated: bool, mut grid: Grid) -> Result<Vec<Sheet>, Error> {
    let mut book = Xlsx::new(Cursor::new(bytes)).map_err(Error::damaged)?;
    for name in worksheets(book.sheets_metadata()) {
        {
            let mut cells = book.worksheet_cells_reader(&name).map_err(Error::damaged)?;
            while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(Error::damaged)? {
                let format = cells.styles().get(style).and_then(|style| style.number_format.as_ref());
                let value: Data = cell.get_value().clone().into();
                let shown = shown(&value, Some(format.map_or("", |format| format.format_code.as_str())));
                grid.put_shown(cell.get_position(), &text(&value), shown.as_deref())?;
            }
        }
        {
            let mut cells = book.worksheet_cells_reader(&name).map_err(Error::damaged)?;
            while let Some(cell) = cells.next_cell_with_formula_metadata().map_err(Error::damaged)? {
                let is_blank =
                    cell.value == DataRef::Float(0.0) || cell.value == DataRef::String(String::new());
                if cell.formula.is_some() && (cell.value == DataRef::Empty || (is_uncalculated && is_blank)) {
                    return Err(Error::Uncalculated(cell_name(cell.pos.0, cell.pos.1)));
                }
            }
        }
        for area in book.merge_cells_by_sheet_name(&name).map_err(Error::damaged)? {
            grid.merge(area.start, area.end)?;
        }
        grid.end_sheet(&name);
    }
    Ok(grid.into_sheets())
}

pub(crate) fn read_xls(bytes: &[u8], mut grid: Grid) -> Result<Vec<Sheet>, Error> {
    let failure = |error: XlsError| match error {
        XlsError::Password => Error::Encrypted,
        XlsError::CellLimitExceeded { .. } => Error::TooManyCells,
        other => Error::damaged(other),
    };
    let mut options = XlsOptions::default();
    options.max_cells = CELLS_MAX * grid.scale;
    let mut book = Xls::new_with_options(Cursor::new(bytes), options).map_err(failure)?;
    for name in worksheets(book.sheets_metadata()) {
        let range = book.worksheet_range(&name).map_err(failure)?;
        let (top, left) = range.start().unwrap_or_default();
        for (row, column, value) in range.used_cells() {
            let position = (top + row as u32, left + column as u32);
            grid.put_shown(position, &text(value), shown(value, None).as_deref())?;
        }
        for area in book.merge_cells_by_sheet_name(&name).map_err(failure)? {
            grid.merge(area.start, area.end)?;
        }
        grid.end_sheet(&name);
    }
    Ok(grid.into_sheets())
}

/// Returns the names of the sheets that have cells, as opposed to charts and macros.
fn worksheets(sheets: &[calamine::Sheet]) -> Vec<String> {
    sheets.iter().filter(|sheet| sheet.typ == SheetType::WorkSheet).map(|sheet| sheet.name.clone()).collect()
}

/// Returns what a cell displays. `code` is its number format, which the reader of XLS does not report.
fn shown(value: &Data, code: Option<&str>) -> Option<String> {
    match value {
        Data::Float(number) => format::display(*number, code?),
        Data::Int(number) => format::display(*number as f64, code?),
        Data::DateTime(moment) => {
            // A date without a day or a year may be a text such as `1/2` that the program took for a date.
            let is_whole = |code: &str| ['d', 'y'].iter().all(|part| code.to_lowercase().contains(*part));
            let (year, month, day, hour, minute, ..) = moment.to_ymd_hms_milli();
            let time =
                if (hour, minute) == (0, 0) { String::new() } else { format!(" {hour:02}:{minute:02}") };
            (moment.is_datetime() && code.is_none_or(is_whole))
                .then(|| format!("{day:02}.{month:02}.{year:04}{time}"))
        }
        other => Some(text(other)),
    }
}

fn text(value: &Data) -> String {
    match value {
        Data::Float(number) => number_text(*number),
        Data::DateTime(moment) if moment.is_datetime() => match moment.to_ymd_hms_milli() {
            (year, month, day, 0, 0, 0, _) => format!("{year:04}-{month:02}-{day:02}"),
            (year, month, day, hour, minute, second, _) => {
                format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}")
            }
        },
        other => other.to_string(),
    }
}
