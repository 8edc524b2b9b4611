//! Reads the sheets of a spreadsheet file that a command needs.

use super::Failure;
use okno_tables::{BYTES_MAX, Error, LARGE, Sheet, values::fold};
use std::{fs::File, io::Read as _, path::Path};

pub(super) fn file_error(path: &Path, cause: impl std::fmt::Display) -> Failure {
    Failure::Usage(format!("{}: {cause}", path.display()))
}

/// Reads a file of at most `limit` bytes. A larger one gets the error `too_large` before it is read.
fn content(path: &Path, limit: usize, too_large: Error) -> Result<Vec<u8>, Failure> {
    let (file, mut bytes) = (File::open(path).map_err(|error| file_error(path, error))?, Vec::new());
    if file.metadata().is_ok_and(|about| about.len() > limit as u64) {
        return Err(file_error(path, too_large));
    }
    // A pipe has no size.
    file.take(limit as u64 + 1).read_to_end(&mut bytes).map_err(|error| file_error(path, error))?;
    Ok(bytes)
}

/// Returns all sheets of a file that may hold a whole region's cases.
pub(super) fn read_large(path: &Path) -> Result<Vec<Sheet>, Failure> {
    okno_tables::read_large(&content(path, BYTES_MAX * LARGE, Error::BeyondLarge)?)
        .map_err(|error| file_error(path, error))
}

/// Returns the sheet called `name`. Without a name, returns the only sheet, or the only one that `fits`.
pub(super) fn read(path: &Path, name: Option<&str>, fits: impl Fn(&Sheet) -> bool) -> Result<Sheet, Failure> {
    let sheets = okno_tables::read(&content(path, BYTES_MAX, Error::TooLarge)?)
        .map_err(|error| file_error(path, error))?;
    choose(sheets, name, fits).map_err(|cause| file_error(path, cause))
}

fn choose(
    mut sheets: Vec<Sheet>,
    name: Option<&str>,
    fits: impl Fn(&Sheet) -> bool,
) -> Result<Sheet, String> {
    let names = sheets.iter().map(|sheet| format!("{:?}", sheet.name)).collect::<Vec<_>>().join(", ");
    match name {
        Some(name) => sheets.retain(|sheet| fold(&sheet.name) == fold(name)),
        None if sheets.len() > 1 => sheets.retain(fits),
        None => {}
    }
    let only = <[Sheet; 1]>::try_from(sheets).map(|[sheet]| sheet);
    only.map_err(|_| format!("choose one of the sheets {names} with --sheet"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sheet_is_never_guessed_among_several() {
        let sheets = || {
            ["Справка", "План 2026", "План 2027"]
                .map(|name| Sheet { name: name.into(), ..Sheet::default() })
                .to_vec()
        };
        let name = |sheet: Result<Sheet, String>| sheet.map(|sheet| sheet.name);
        assert_eq!(name(choose(sheets(), Some("план 2027"), |_| false)), Ok("План 2027".into()));
        assert_eq!(name(choose(sheets(), None, |sheet| sheet.name.ends_with("26"))), Ok("План 2026".into()));
        assert!(
            choose(sheets(), None, |sheet| sheet.name.starts_with("План"))
                .unwrap_err()
                .contains("\"План 2027\"")
        );
    }
}
