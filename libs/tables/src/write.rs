//! Writes tables of text. A spreadsheet program never takes one of their cells for a formula.

use crate::Error;
use rust_xlsxwriter::{Format, Workbook, XlsxError};

/// The least and the greatest width of a column, in characters.
const WIDTH: (usize, usize) = (14, 70);

/// Who reads a CSV file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Csv {
    /// Excel in Russia opens it: it has a byte order mark and semicolons. What looks like a formula gets an apostrophe.
    Sheet,
    /// It is a sheet that is edited and imported again. What a spreadsheet would take for a formula, or retype, becomes `="…"`, which keeps its text.
    Editable,
    /// A program reads it: it has commas and no byte order mark.
    Plain,
}

impl Csv {
    /// Returns a line of `texts` followed by `numbers`, which may begin with a minus.
    pub fn line(self, texts: impl IntoIterator<Item = impl AsRef<str>>, numbers: &[String]) -> String {
        let quoted = |text: &str| format!("\"{}\"", text.replace('"', "\"\""));
        // An import guesses the separator, so an editable sheet quotes all of them.
        let separators = match self {
            Self::Sheet => ";",
            Self::Editable => ";,\t",
            Self::Plain => ",",
        };
        let escaped = |text: &str| match self {
            Self::Editable if is_retyped(text) => format!("={}", quoted(text)),
            _ if !text.trim_start().starts_with(['=', '+', '-', '@']) && !text.starts_with(['\t', '\r']) => {
                text.to_owned()
            }
            Self::Editable => format!("={}", quoted(text)),
            Self::Sheet | Self::Plain => format!("'{text}"),
        };
        let is_special = |letter| separators.contains(letter) || "\"\r\n".contains(letter);
        let cells = texts.into_iter().map(|text| escaped(text.as_ref())).chain(numbers.iter().cloned());
        let cells: Vec<_> =
            cells.map(|cell| if cell.contains(is_special) { quoted(&cell) } else { cell }).collect();
        cells.join(&separators[..1]) + "\r\n"
    }

    /// Returns a line of texts.
    pub fn row(self, texts: impl IntoIterator<Item = impl AsRef<str>>) -> String {
        self.line(texts, &[])
    }

    pub fn file(self, lines: impl IntoIterator<Item = String>) -> String {
        (self != Self::Plain).then(|| "\u{feff}".to_owned()).into_iter().chain(lines).collect()
    }
}

/// Returns true for a text such as `000777`, `12-26` or twelve digits, which a spreadsheet would turn into another number or a date.
fn is_retyped(text: &str) -> bool {
    let parts: Vec<&str> = text.split(['-', '/', '.', 'E', 'e']).collect();
    parts.iter().all(|part| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit()))
        && match parts[..] {
            [all] => all.len() >= 12 || (all.len() > 1 && all.starts_with('0')),
            [day, _, year] => !(text.contains('.') && day.len() == 2 && year.len() == 4),
            _ => parts.len() == 2,
        }
}

/// Returns the rows as an editable sheet.
pub fn csv(rows: &[Vec<String>]) -> Vec<u8> {
    Csv::Editable.file(rows.iter().map(|row| Csv::Editable.row(row))).into_bytes()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_stay_text_and_in_their_place() {
        let cells = ["МФЦ «Тихая»", "=1+1", "-5", "a;b", "say \"hi\"", "12,5", ""];
        assert_eq!(Csv::Sheet.row(cells), "МФЦ «Тихая»;'=1+1;'-5;\"a;b\";\"say \"\"hi\"\"\";12,5;\r\n");
        assert_eq!(
            Csv::Editable.row(["007", "12-26", "777", "01.02.2026"]),
            "\"=\"\"007\"\"\";\"=\"\"12-26\"\"\";777;01.02.2026\r\n"
        );
        assert!(Csv::Sheet.file([Csv::Sheet.row(["a"])]).as_bytes().starts_with(&[0xef, 0xbb, 0xbf]));
    }
}
