//! Reads CSV in the encodings and with the delimiters that Excel and LibreOffice use, and writes a sheet as CSV.

use crate::{COLUMNS_MAX, Error, Sheet, grid::Grid, values::clean};
use csv::{Reader, ReaderBuilder, StringRecord};

/// The possible delimiters. An earlier one wins if it splits as many rows as a later one.
const DELIMITERS: [u8; 4] = *b"\t;|,";
/// The number of bytes at the beginning of a file from which the delimiter is detected.
const SAMPLE_BYTES: usize = 64 << 10;
/// A last row that is appended to the text. An unclosed quotation mark swallows it.
const END: &str = "\0";

pub(crate) fn read(bytes: &[u8], mut grid: Grid) -> Result<Vec<Sheet>, Error> {
    let text = decode(bytes).map_err(|_| unreadable(bytes))?.replace("\r\n", "\n");
    let text = text.trim_start_matches('\u{feff}').trim_end_matches(['\0', '\u{1a}']);
    if text.contains('\0') {
        return Err(unreadable(bytes));
    }
    let start: String = text.trim_start().chars().take(9).flat_map(char::to_lowercase).collect();
    if ["<?xml", "<html", "<!", "<table", "<meta", "<head", "<body", "<style", "<div", "<tr>"]
        .iter()
        .any(|tag| start.starts_with(tag))
    {
        return Err(Error::NotATable("HTML / XML"));
    }
    let (delimiter, text) = stated_delimiter(text).unwrap_or_else(|| (detect_delimiter(text), text));
    let text = format!("{text}\n{END}");
    let (mut reader, mut record) = (reader(text.as_bytes(), delimiter), StringRecord::new());
    let mut row = 0_u32;
    loop {
        // The reader skips empty lines, but they have row numbers.
        let start = reader.position().byte() as usize;
        row += text.bytes().skip(start).take_while(|byte| *byte == b'\n').count() as u32;
        if !reader.read_record(&mut record).map_err(Error::damaged)? || record.as_slice() == END {
            break;
        }
        if record.as_slice().ends_with(END) {
            return Err(Error::UnclosedQuote(row + 1));
        }
        let line = text.get(start..reader.position().byte() as usize).unwrap_or_default();
        let mut line = line.trim_matches(['\r', '\n']);
        for (column, cell) in (0..).zip(&record) {
            let cell = with_own_quotes(&mut line, cell, delimiter.into());
            // Excel users write ="007" to keep the leading zeros.
            match cell.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')) {
                Some(text) => grid.put(row, column, &text.replace("\"\"", "\""))?,
                None => grid.put(row, column, cell)?,
            }
        }
        row += 1;
    }
    grid.end_sheet("");
    Ok(grid.into_sheets())
}

/// Removes a cell's source from the beginning of `line`. Returns that source if its quotation marks are part of the text,
/// as in `"Ромашка" ООО`, and the parsed cell otherwise.
fn with_own_quotes<'a>(line: &mut &'a str, cell: &'a str, delimiter: char) -> &'a str {
    let end = line.match_indices(delimiter).nth(cell.matches(delimiter).count());
    let source;
    (source, *line) = end.map_or((*line, ""), |(at, _)| (&line[..at], &line[at + 1..]));
    let Some(inner) = source.trim_end().strip_prefix('"') else { return cell };
    let is_quoted =
        inner.strip_suffix('"').is_some_and(|inner| inner.split("\"\"").all(|piece| !piece.contains('"')));
    if is_quoted { cell } else { source }
}

impl Sheet {
    /// Returns the sheet as CSV with semicolons, in which every row is on the line of its number.
    pub fn to_csv(&self) -> String {
        let mut lines = Vec::new();
        for row in &self.rows {
            let quoted = |cell: &String| format!("\"{}\"", clean(cell).replace('"', "\"\""));
            lines.resize(row.number as usize - 1, String::new());
            lines.push(row.cells.iter().map(quoted).collect::<Vec<_>>().join(";"));
        }
        lines.join("\n")
    }
}

/// Names the line of a stray NUL in a text. A binary file has other control bytes too, and UTF-16 has many NULs.
fn unreadable(bytes: &[u8]) -> Error {
    let is_text = bytes.iter().all(|byte| *byte >= b' ' || b"\0\t\r\n".contains(byte));
    let pieces = || bytes.split(|byte| *byte == 0);
    let nuls = pieces().count() - 1;
    match pieces().next() {
        Some(before) if is_text && (1..=bytes.len() / 10).contains(&nuls) => {
            Error::Nul(before.split(|byte| *byte == b'\n').count())
        }
        _ => Error::Encoding,
    }
}

fn decode(bytes: &[u8]) -> Result<String, Error> {
    okno_settings::text::decode(bytes).or_else(|_| {
        // One rare character makes the shared decoder give up. Other encodings, read as Windows-1251, give
        // mostly capitals and symbols.
        let (text, _) = encoding_rs::WINDOWS_1251.decode_without_bom_handling(bytes);
        let wide = text.chars().filter(|letter| !letter.is_ascii()).count();
        let is_small = |letter: char| matches!(letter, 'а'..='я');
        let pairs = text.chars().zip(text.chars().skip(1)).filter(|(a, b)| is_small(*a) && is_small(*b));
        if pairs.count() * 2 > wide { Ok(text.into_owned()) } else { Err(Error::Encoding) }
    })
}

fn reader(text: &[u8], delimiter: u8) -> Reader<&[u8]> {
    ReaderBuilder::new().delimiter(delimiter).has_headers(false).flexible(true).from_reader(text)
}

/// Reads Excel's first line `sep=;`, and returns the delimiter and the remaining text.
fn stated_delimiter(text: &str) -> Option<(u8, &str)> {
    let (line, rest) = text.split_once('\n')?;
    let (key, value) = line.trim_start_matches('"').split_once('=')?;
    let delimiter = value.bytes().next().filter(|byte| byte.is_ascii() && key.eq_ignore_ascii_case("sep"))?;
    Some((delimiter, rest))
}

/// Returns the delimiter that splits the most rows.
fn detect_delimiter(text: &str) -> u8 {
    let sample = &text.as_bytes()[..text.len().min(SAMPLE_BYTES)];
    let split_rows = |delimiter: u8| {
        let rows: Vec<_> = reader(sample, delimiter).into_byte_records().flatten().collect();
        let later_cells = || rows.iter().flat_map(|row| row.iter().take(COLUMNS_MAX as usize).skip(1));
        let after_space = later_cells().filter(|cell| cell.starts_with(b" ")).count();
        // Punctuation in a list of one column has a space after it, and is absent from the first row.
        let is_prose =
            rows.first().is_some_and(|row| row.len() == 1) && after_space * 2 > later_cells().count();
        if is_prose { 0 } else { rows.iter().filter(|row| row.len() > 1).count() }
    };
    DELIMITERS.into_iter().rev().max_by_key(|delimiter| split_rows(*delimiter)).unwrap_or(b'\t')
}
