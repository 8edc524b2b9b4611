//! Reads Excel workbooks: XLSX cell by cell, and XLS within the limit of cells.

use crate::{
    CELLS_MAX, Error, Sheet, Zip, biff, entry, format,
    grid::{Grid, cell_name, number_text},
    ods::attribute,
};
use calamine::{Data, DataRef, Reader as _, SheetType, SheetVisible, Xls, XlsError, XlsOptions, Xlsx};
use quick_xml::events::{BytesStart, Event};
use std::{collections::HashMap, io::Cursor};

/// `is_uncalculated` is true if the workbook asks to be calculated when it is opened. The programs that write such
/// workbooks store a zero for each formula.
pub(crate) fn read_xlsx(
    bytes: &[u8],
    (zip, workbook): (&mut Zip<'_>, &str),
    is_uncalculated: bool,
    mut grid: Grid,
) -> Result<Vec<Sheet>, Error> {
    let mut book = Xlsx::new(Cursor::new(bytes)).map_err(Error::damaged)?;
    let paths = sheet_paths(zip, workbook);
    for (_, name, is_hidden) in worksheets(book.sheets_metadata()) {
        (grid.sheet.is_hidden, grid.sheet.counts_from_1904) = (is_hidden, book.has_1904_epoch());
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
        if let Some((_, path)) = paths.iter().find(|(one, _)| *one == name) {
            hide(&entry(zip, path).unwrap_or_default(), &mut grid);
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
    let records = biff::Book::open(bytes);
    for (at, name, is_hidden) in worksheets(book.sheets_metadata()) {
        (grid.sheet.is_hidden, grid.sheet.counts_from_1904) = (is_hidden, book.has_1904_epoch());
        let extras = records.as_ref().and_then(|records| records.sheet(at)).unwrap_or_default();
        let range = book.worksheet_range(&name).map_err(failure)?;
        let (top, left) = range.start().unwrap_or_default();
        for (row, column, value) in range.used_cells() {
            let position = (top + row as u32, left + column as u32);
            grid.put_shown(
                position,
                &text(value),
                shown(value, extras.formats.get(&position).copied()).as_deref(),
            )?;
        }
        extras.hidden_rows.into_iter().for_each(|row| grid.hide_rows(row..row + 1));
        extras.hidden_columns.into_iter().for_each(|columns| grid.hide_columns(columns));
        for area in book.merge_cells_by_sheet_name(&name).map_err(failure)? {
            grid.merge(area.start, area.end)?;
        }
        grid.end_sheet(&name);
    }
    Ok(grid.into_sheets())
}

/// Returns the position, name and invisibility of each sheet that has cells, as opposed to charts and macros.
fn worksheets(sheets: &[calamine::Sheet]) -> Vec<(usize, String, bool)> {
    let own = sheets.iter().enumerate().filter(|(_, sheet)| sheet.typ == SheetType::WorkSheet);
    own.map(|(at, sheet)| (at, sheet.name.clone(), sheet.visible != SheetVisible::Visible)).collect()
}

/// Returns the opening tags of a document.
fn tags(xml: &str) -> impl Iterator<Item = BytesStart<'_>> {
    let mut reader = quick_xml::Reader::from_str(xml);
    let events = std::iter::from_fn(move || reader.read_event().ok().filter(|event| *event != Event::Eof));
    events
        .filter_map(|event| if let Event::Start(tag) | Event::Empty(tag) = event { Some(tag) } else { None })
}

/// Returns the name of each sheet with the path of its XML.
fn sheet_paths(zip: &mut Zip<'_>, workbook: &str) -> Vec<(String, String)> {
    let links = entry(zip, "xl/_rels/workbook.xml.rels").unwrap_or_default();
    let links: HashMap<_, _> =
        tags(&links).filter_map(|tag| attribute(&tag, "Id").zip(attribute(&tag, "Target"))).collect();
    let path = |tag: BytesStart<'_>| {
        let target = links.get(&attribute(&tag, "r:id")?)?;
        Some((
            attribute(&tag, "name")?,
            target.strip_prefix('/').map_or_else(|| format!("xl/{target}"), str::to_owned),
        ))
    };
    tags(workbook).filter_map(path).collect()
}

/// Marks the hidden rows and columns of a sheet, which calamine does not report.
fn hide(xml: &str, grid: &mut Grid) {
    if !["hidden=\"1", "hidden=\"t"].iter().any(|flag| xml.contains(flag)) {
        return;
    }
    let mut row = 0_u32;
    for tag in tags(xml) {
        let number = |name: &str| attribute(&tag, name).and_then(|text| text.parse::<u32>().ok());
        let is_hidden = || attribute(&tag, "hidden").is_some_and(|flag| flag == "1" || flag == "true");
        match tag.name().0.rsplit(':').next() {
            Some("row") => {
                row = number("r").unwrap_or(row.saturating_add(1));
                grid.hide_rows(row.saturating_sub(is_hidden().into())..row);
            }
            Some("col") if is_hidden() => {
                grid.hide_columns(number("min").unwrap_or(0).saturating_sub(1)..number("max").unwrap_or(0))
            }
            _ => {}
        }
    }
}

/// Returns what a cell displays. `code` is its number format, if that is known.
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
