//! Finds a sheet's header, and separates the records under it from titles, totals and repeated headers.

use crate::{
    Row, Sheet,
    values::{clean, date, fold},
};
use std::sync::LazyLock;

/// The number of rows with values among which the header is looked for.
const HEADER_ROWS_MAX: usize = 30;
/// The maximum length of a header, and of the label of a total, in characters.
const HEADER_LENGTH_MAX: usize = 200;
const TOTAL_LENGTH_MAX: usize = 60;
static TOTALS: LazyLock<[String; 7]> =
    LazyLock::new(|| ["итого", "итог", "всего", "общий итог", "total", "subtotal", "grand total"].map(fold));

/// A column that the caller understands.
#[derive(Debug, Clone, Copy)]
pub struct Column<K> {
    pub key: K,
    /// The headers under which people keep the column. A header matches if it begins with the first word and
    /// has the others anywhere. A word that ends in `*` matches any ending.
    pub headers: &'static [&'static str],
}

/// The folded words of a known header. A word marked `true` matches any ending.
type Words = Vec<(String, bool)>;

/// The records of a sheet.
#[derive(Debug, Clone)]
pub struct Table<'a, K> {
    /// The recognised columns with their positions, from 0.
    pub columns: Vec<(K, usize)>,
    pub header: &'a Row,
    /// The headers of the other columns.
    pub unknown: Vec<String>,
    pub records: Vec<Record<'a, K>>,
    /// The numbers of the rows that have values but are no records, except for the header itself.
    pub skipped: Vec<(u32, Skipped)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Skipped {
    /// A row above the header, or a heading that is merged across the table.
    Title,
    /// The header again, or a row that numbers the columns.
    Header,
    Total,
}

#[derive(Debug, Clone)]
pub struct Record<'a, K> {
    /// The row's number as a spreadsheet program displays it.
    pub number: u32,
    pub row: &'a Row,
    /// The values in recognised columns. Empty cells are left out.
    pub values: Vec<(K, &'a str)>,
    /// The values in columns without a header.
    pub stray: Vec<&'a str>,
}

impl<'a, K: PartialEq> Record<'a, K> {
    /// Returns a cell's text with its line breaks, or an empty text if the column is absent.
    pub fn raw(&self, key: K) -> &'a str {
        self.values.iter().find(|(one, _)| *one == key).map_or("", |(_, text)| text)
    }

    /// Returns a cell's text as one [`clean`] line.
    pub fn text(&self, key: K) -> String {
        clean(self.raw(key))
    }
}

impl<K: PartialEq> Table<'_, K> {
    pub fn has(&self, key: K) -> bool {
        self.columns.iter().any(|(one, _)| *one == key)
    }
}

impl Sheet {
    /// Returns the table under the row that looks most like a header with at least one of the `required`
    /// columns, or `None` if there is no such row.
    pub fn table<K: Copy + PartialEq>(&self, columns: &[Column<K>], required: &[K]) -> Option<Table<'_, K>> {
        let words = |header: &str| header.split(' ').map(|word| (fold(word), word.ends_with('*'))).collect();
        let known: Vec<(K, Words)> = columns
            .iter()
            .flat_map(|column| column.headers.iter().map(|header| (column.key, words(header))))
            .collect();
        self.table_under(&known, required)
    }

    /// Like [`Self::table`], for columns whose names users defined. A header must have exactly a name's words.
    pub fn named_table<K: Copy + PartialEq>(&self, names: &[(K, &str)]) -> Option<Table<'_, K>> {
        let exact = |name: &str| header_words(name).split(' ').map(|word| (word.to_owned(), false)).collect();
        let cells = || self.rows.iter().take(HEADER_ROWS_MAX).flat_map(|row| &row.cells);
        let is_present = |name: &str| cells().any(|cell| header_words(cell) == header_words(name));
        let known: Vec<(K, Words)> = names
            .iter()
            .filter(|(_, name)| is_present(name))
            .map(|(key, name)| (*key, exact(name)))
            .collect();
        let keys: Vec<K> = known.iter().map(|(key, _)| *key).collect();
        self.table_under(&known, &keys)
    }

    fn table_under<K: Copy + PartialEq>(&self, known: &[(K, Words)], required: &[K]) -> Option<Table<'_, K>> {
        let candidates = self.rows.iter().take(HEADER_ROWS_MAX).map(|row| recognise(row, known)).enumerate();
        let (at, found) =
            candidates.filter(|(_, found)| found.iter().any(|(key, ..)| required.contains(key))).min_by_key(
                |(_, found)| std::cmp::Reverse(found.iter().map(|(.., score)| score).sum::<usize>()),
            )?;
        let header = &self.rows[at];
        let columns: Vec<(K, usize)> = found.into_iter().map(|(key, position, _)| (key, position)).collect();
        let is_known = |position: usize| columns.iter().any(|(_, one)| *one == position);
        let unknown = filled(header).filter(|(position, _)| !is_known(*position));
        let unknown = unknown.map(|(_, text)| clean(text)).collect();
        let mut skipped: Vec<_> = self.rows[..at].iter().map(|row| (row.number, Skipped::Title)).collect();
        let mut records = Vec::new();
        for row in &self.rows[at + 1..] {
            if let Some(kind) = classify(row, header, &columns) {
                skipped.push((row.number, kind));
                continue;
            }
            let values = columns.iter().map(|(key, position)| (*key, cell(row, *position)));
            let stray = filled(row).filter(|(position, _)| cell(header, *position).is_empty());
            records.push(Record {
                number: row.number,
                row,
                values: values.filter(|(_, text)| !text.is_empty()).collect(),
                stray: stray.map(|(_, text)| text).collect(),
            });
        }
        Some(Table { columns, header, unknown, records, skipped })
    }
}

fn header_words(text: &str) -> String {
    fold(&text.replace(['№', '#'], " n "))
}

fn cell(row: &Row, position: usize) -> &str {
    row.cells.get(position).map_or("", String::as_str)
}

fn filled(row: &Row) -> impl Iterator<Item = (usize, &str)> {
    row.cells.iter().map(String::as_str).enumerate().filter(|(_, text)| !text.is_empty())
}

/// Reads a row as a header. Returns each recognised column with its position and the score of the match.
fn recognise<K: Copy + PartialEq>(row: &Row, known: &[(K, Words)]) -> Vec<(K, usize, usize)> {
    let mut matches = Vec::new();
    for (position, text) in filled(row).filter(|(_, text)| text.chars().count() <= HEADER_LENGTH_MAX) {
        let text = header_words(text);
        let words: Vec<&str> = text.split(' ').collect();
        let scores = known.iter().filter_map(|(key, header)| Some((*key, position, score(&words, header)?)));
        matches.extend(scores.min_by_key(|(.., score)| std::cmp::Reverse(*score)));
    }
    // If several cells claim a column, the best match gets it.
    matches.sort_by_key(|(.., score)| std::cmp::Reverse(*score));
    let mut found: Vec<(K, usize, usize)> = Vec::new();
    for one in matches {
        if !found.iter().any(|(key, ..)| *key == one.0) {
            found.push(one);
        }
    }
    found
}

/// Scores a cell's words against a known header. The score grows with the share of the words that match.
fn score(words: &[&str], header: &Words) -> Option<usize> {
    for (n, (stem, any_ending)) in header.iter().enumerate() {
        let fits =
            |word: &&str| if *any_ending { word.starts_with(stem.as_str()) } else { *word == stem.as_str() };
        if !words.iter().take(if n == 0 { 1 } else { words.len() }).any(fits) {
            return None;
        }
    }
    Some(100 + 100 * header.len() / words.len())
}

fn classify<K>(row: &Row, header: &Row, columns: &[(K, usize)]) -> Option<Skipped> {
    let count = filled(row).count();
    let repeated = columns.iter().filter(|(_, position)| cell(row, *position) == cell(header, *position));
    let numbers_columns = count > 1 && filled(row).zip(1_u32..).all(|((_, text), n)| text.parse() == Ok(n));
    if repeated.count() * 2 > columns.len() || numbers_columns {
        return Some(Skipped::Header);
    }
    if is_total_row(row) {
        return Some(Skipped::Total);
    }
    (count == 1 && row.merged_across && !header.merged_across).then_some(Skipped::Title)
}

/// Returns true if a row's first words are the label of a total. A label that could also be a name, such as «Всего
/// понемногу», counts only if the row has nothing else but numbers.
fn is_total_row(row: &Row) -> bool {
    let cells = || filled(row).map(|(_, text)| text);
    let has_words = |text: &&str| text.contains(char::is_alphabetic) && date(text).is_none();
    let Some(rest) = cells().find(has_words).and_then(after_total) else { return false };
    is_scope(&rest) || (cells().filter(has_words).count() == 1 && !cells().any(|text| date(text).is_some()))
}

/// Returns true if a cell is the label of a total, such as «Итого за январь».
pub fn is_total(text: &str) -> bool {
    after_total(text).is_some()
}

/// Returns true if the folded words after «Итого» are absent, or say what is added up.
fn is_scope(rest: &str) -> bool {
    let first = rest.split(' ').next().unwrap_or_default();
    !first.contains(char::is_alphabetic) || ["по", "за", "for", "by"].iter().any(|word| fold(word) == first)
}

/// Returns the folded words that follow «Итого» or a similar word, unless the text is an organisation's name.
fn after_total(text: &str) -> Option<String> {
    if text.chars().count() > TOTAL_LENGTH_MAX {
        return None;
    }
    let label = fold(text);
    let mut rests = TOTALS.iter().filter_map(|total| label.strip_prefix(total.as_str()));
    let rest = rests.find(|rest| rest.is_empty() || rest.starts_with(' '))?.trim_start();
    let legal_forms = ["ооо", "оао", "зао", "пао", "ао", "ип", "ано", "llc", "ltd", "inc"].map(fold);
    let is_name = text.starts_with(['«', '"'])
        || rest.split(' ').any(|word| legal_forms.iter().any(|form| form == word));
    (is_scope(rest) || !is_name).then(|| rest.to_owned())
}
