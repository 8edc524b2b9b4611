//! Reads tables as people save them: XLSX, XLS, ODS and CSV.
//!
//! [`read`] recognises the format by the content and returns every cell as text. A number has a decimal point,
//! and a date is written as `2026-03-01`; [`Row::shown`] has what the cell displays. [`Sheet::tables`] then finds the
//! headers among the rows and separates the records from titles and totals. The functions of [`values`] read what people type into a cell.

mod biff;
mod csv;
mod error;
mod excel;
mod format;
mod grid;
mod header;
mod ods;
mod table;
mod totals;
pub mod values;
pub mod write;

pub use error::Error;
pub use grid::{Row, Sheet, column_name};
pub use header::{Column, is_party, is_unit, names_other_subject};
pub use table::{Certainty, Heading, Layout, Record, Skipped, Table};
pub use totals::is_total;

use grid::Grid;
use std::io::{self, Cursor, Read as _};

/// The maximum size of a file, in bytes.
pub const BYTES_MAX: usize = 10 << 20;
/// The maximum size of a workbook's unpacked content, and of the text in all its cells, in bytes.
pub const UNPACKED_MAX: usize = 50 << 20;
/// The number of the last row that may have a value.
pub const ROWS_MAX: u32 = 100_000;
/// The number of the last column that may have a value.
pub const COLUMNS_MAX: u32 = 200;
/// The maximum number of cells in a file, including the empty ones to the left of a value.
pub const CELLS_MAX: usize = 1_000_000;
/// The factor by which [`read_large`] raises every limit but that of the columns.
pub const LARGE: usize = 10;

const ZIP: &[u8] = b"PK\x03\x04";
const COMPOUND_FILE: &[u8] = b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1";

type Zip<'a> = zip::ZipArchive<Cursor<&'a [u8]>>;

/// Reads the sheets that have any value. A CSV file has one sheet without a name.
pub fn read(bytes: &[u8]) -> Result<Vec<Sheet>, Error> {
    read_within(bytes, 1)
}

/// Like [`read`], for a program that may spend a gigabyte of memory on a file.
pub fn read_large(bytes: &[u8]) -> Result<Vec<Sheet>, Error> {
    read_within(bytes, LARGE).map_err(|error| match error {
        Error::TooLarge | Error::UnpackedTooLarge | Error::TooManyCells => Error::BeyondLarge,
        other => other,
    })
}

fn read_within(bytes: &[u8], scale: usize) -> Result<Vec<Sheet>, Error> {
    if bytes.len() > BYTES_MAX * scale {
        return Err(Error::TooLarge);
    }
    // A parser's panic on a damaged file must not reach the caller.
    let sheets = std::panic::catch_unwind(|| read_any(bytes, Grid::new(scale)));
    let mut sheets = sheets.unwrap_or_else(|_| Err(Error::damaged("the structure is invalid")))?;
    sheets.retain(|sheet| !sheet.rows.is_empty());
    if sheets.is_empty() { Err(Error::Empty) } else { Ok(sheets) }
}

/// Returns true if the bytes are a ZIP file that an office program wrote, as opposed to an archive of files.
pub fn is_office_document(bytes: &[u8]) -> bool {
    let has_marker = |zip: Zip<'_>| has(&zip, "[Content_Types].xml") || has(&zip, "mimetype");
    bytes.starts_with(ZIP) && Zip::new(Cursor::new(bytes)).is_ok_and(has_marker)
}

fn read_any(bytes: &[u8], grid: Grid) -> Result<Vec<Sheet>, Error> {
    if bytes.starts_with(ZIP) {
        return read_zip(bytes, grid);
    }
    if bytes.starts_with(COMPOUND_FILE) {
        let has_stream = |name: &str| {
            let name: Vec<u8> = name.encode_utf16().flat_map(u16::to_le_bytes).collect();
            bytes.chunks(128).any(|entry| entry.starts_with(&name))
        };
        return match () {
            () if has_stream("EncryptedPackage") => Err(Error::Encrypted),
            () if has_stream("WordDocument") && !has_stream("Workbook") => Err(Error::NotATable("DOC")),
            () => excel::read_xls(bytes, grid),
        };
    }
    let others: [(&[u8], &str); 7] = [
        (b"%PDF", "PDF"),
        (b"{\\rtf", "RTF"),
        (b"\x89PNG", "PNG"),
        (b"\xff\xd8\xff\xe0", "JPEG"),
        (b"\x1f\x8b", "GZIP"),
        (b"Rar!", "RAR"),
        (b"7z\xbc\xaf", "7-Zip"),
    ];
    match others.iter().find(|(start, _)| bytes.starts_with(start)) {
        Some((_, format)) => Err(Error::NotATable(format)),
        None => csv::read(bytes, grid),
    }
}

fn has(zip: &Zip<'_>, name: &str) -> bool {
    zip.index_for_name(name).is_some()
}

fn read_zip(bytes: &[u8], grid: Grid) -> Result<Vec<Sheet>, Error> {
    let mut zip = Zip::new(Cursor::new(bytes)).map_err(Error::damaged)?;
    check_unpacked_size(&mut zip, UNPACKED_MAX * grid.scale)?;
    if has(&zip, "mimetype") {
        if entry(&mut zip, "META-INF/manifest.xml")?.contains("encryption-data") {
            return Err(Error::Encrypted);
        }
        if !entry(&mut zip, "mimetype")?.contains("spreadsheet") {
            return Err(Error::NotATable("OpenDocument (ODT, ODP)"));
        }
        return ods::read(&entry(&mut zip, "content.xml")?, grid);
    }
    let others =
        [("word/document.xml", "DOCX"), ("ppt/presentation.xml", "PPTX"), ("xl/workbook.bin", "XLSB")];
    match others.iter().find(|(name, _)| has(&zip, name)) {
        Some((_, format)) => Err(Error::NotATable(format)),
        None if has(&zip, "[Content_Types].xml") => {
            let book = entry(&mut zip, "xl/workbook.xml").unwrap_or_default();
            let flags = ["fullCalcOnLoad=\"1\"", "fullCalcOnLoad=\"true\""];
            excel::read_xlsx(bytes, (&mut zip, &book), flags.iter().any(|flag| book.contains(flag)), grid)
        }
        None => Err(Error::NotATable("ZIP")),
    }
}

/// Unpacks every entry without storing it, because the sizes that a ZIP file states may be false.
fn check_unpacked_size(zip: &mut Zip<'_>, limit: usize) -> Result<(), Error> {
    let mut left = limit as u64;
    for index in 0..zip.len() {
        if zip.by_index_raw(index).map_err(Error::damaged)?.encrypted() {
            return Err(Error::Encrypted);
        }
        let file = zip.by_index(index).map_err(Error::damaged)?;
        if file.size() > left {
            return Err(Error::UnpackedTooLarge);
        }
        let size = io::copy(&mut file.take(left + 1), &mut io::sink()).map_err(Error::damaged)?;
        left = left.checked_sub(size).ok_or(Error::UnpackedTooLarge)?;
    }
    Ok(())
}

fn entry(zip: &mut Zip<'_>, name: &str) -> Result<String, Error> {
    io::read_to_string(zip.by_name(name).map_err(Error::damaged)?).map_err(Error::damaged)
}
