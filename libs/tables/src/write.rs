//! Writes tables of text. A spreadsheet program never takes one of their cells for a formula.

use crate::Error;
use rust_xlsxwriter::{Format, Workbook, XlsxError};

/// The least and the greatest width of a column, in characters.
const WIDTH: (usize, usize) = (14, 70);

/// Returns CSV as Excel opens it in Russia: UTF-8 with a byte order mark, and semicolons.
pub fn csv(rows: &[Vec<String>]) -> Vec<u8> {
    let quoted = |text: &str| format!("\"{}\"", text.replace('"', "\"\""));
    let cell = |text: &String| {
        if text.trim_start().starts_with(['=', '+', '-', '@']) {
            quoted(&format!("={}", quoted(text)))
        } else if text.contains([';', ',', '\t', '"', '\n', '\r']) {
            quoted(text)
        } else {
            text.clone()
        }
    };
    let mut text = String::from('\u{feff}');
    for row in rows {
        text.push_str(&row.iter().map(cell).collect::<Vec<_>>().join(";"));
        text.push_str("\r\n");
    }
    text.into_bytes()
}

/// Returns a workbook of named sheets, whose first rows are headers. The columns have the text format, so that what is
/// typed into them later keeps its leading zeros.
pub fn xlsx(sheets: &[(&str, &[Vec<String>])]) -> Result<Vec<u8>, Error> {
    let write = || -> Result<Vec<u8>, XlsxError> {
        let (mut book, text) = (Workbook::new(), Format::new().set_num_format("@"));
        let header = text.clone().set_bold();
        for (name, rows) in sheets {
            let sheet = book.add_worksheet().set_name(*name)?.set_freeze_panes(1, 0)?;
            for column in (0_u16..).take(rows.first().map_or(0, Vec::len)) {
                let cells = rows.iter().filter_map(|row| row.get(usize::from(column)));
                let width = cells.map(|cell| cell.chars().count() + 3).max().unwrap_or(0);
                sheet.set_column_format(column, &text)?;
                sheet.set_column_width(column, width.clamp(WIDTH.0, WIDTH.1) as f64)?;
            }
            for (row, cells) in (0_u32..).zip(*rows) {
                for (column, cell) in (0_u16..).zip(cells).filter(|(_, cell)| !cell.is_empty()) {
                    sheet.write_string_with_format(
                        row,
                        column,
                        cell,
                        if row == 0 { &header } else { &text },
                    )?;
                }
            }
        }
        book.save_to_buffer()
    };
    write().map_err(Error::damaged)
}
