//! Writes CSV files that Excel opens with a double click: UTF-8 with a byte order mark, semicolon separators
//! and decimal commas.

/// Formats one CSV row, including its line ending.
pub fn row<T: AsRef<str>>(cells: impl IntoIterator<Item = T>) -> String {
    let cells: Vec<String> = cells.into_iter().map(|text| cell(text.as_ref())).collect();
    cells.join(";") + "\r\n"
}

/// Escapes a cell. Text that Excel would interpret as a formula gets a leading apostrophe, which makes it
/// plain text.
fn cell(text: &str) -> String {
    let prefix = if text.starts_with(['=', '+', '-', '@', '\t', '\r']) { "'" } else { "" };
    let text = format!("{prefix}{text}");
    if text.contains([';', '"', '\n', '\r']) { format!("\"{}\"", text.replace('"', "\"\"")) } else { text }
}

/// Joins rows into a file that starts with a byte order mark.
pub fn file(rows: impl IntoIterator<Item = String>) -> String {
    std::iter::once("\u{feff}".to_owned()).chain(rows).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_stay_text_and_in_their_place() {
        let cells = ["МФЦ «Тихая»", "=1+1", "-5", "a;b", "say \"hi\"", "12,5", ""];
        assert_eq!(row(cells), "МФЦ «Тихая»;'=1+1;'-5;\"a;b\";\"say \"\"hi\"\"\";12,5;\r\n");
        assert!(file([row(["a"])]).as_bytes().starts_with(&[0xef, 0xbb, 0xbf]));
    }
}
