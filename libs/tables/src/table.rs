//! Finds a sheet's tables: their headers of one or two rows, and the records apart from titles and totals.

use crate::{
    Column, Row, Sheet,
    grid::column_name,
    header::{Rank, Vocabulary, header_words, is_party, is_unit},
    totals::is_total_row,
    values::{clean, date},
};
use std::collections::HashMap;

/// The number of rows with values among which the first header is looked for.
const HEADER_ROWS_MAX: usize = 30;
/// The number of values by which a column that is only similar is judged.
const SAMPLE_MAX: usize = 100;

/// What a caller looks for in a sheet.
pub struct Layout<'a, K> {
    pub columns: &'a [Column<K>],
    /// A header has at least one of these columns.
    pub required: &'a [K],
    /// The headers that the user has mapped to a column, or to `None` to ignore them.
    pub chosen: &'a [(&'a str, Option<K>)],
    /// Returns true if a value may belong to the column.
    pub fits: &'a dyn Fn(K, &str) -> bool,
    /// True if a header may take two rows.
    pub two_rows: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Certainty {
    Certain,
    /// The header only resembles the column's, and the values fit it.
    Similar,
    /// Another header claims the column too, but less exactly.
    Preferred,
    /// The header follows the name of another person, whom it may describe.
    Adjacent,
    /// Several headers claim the column. The first has it as a guess.
    Contested,
    /// The user has mapped or ignored the header.
    Chosen,
}

impl Certainty {
    /// Returns true if the user should confirm the column.
    pub const fn is_guess(self) -> bool {
        matches!(self, Self::Similar | Self::Preferred | Self::Adjacent | Self::Contested)
    }
}

/// A column of the file.
#[derive(Debug, Clone)]
pub struct Heading<K> {
    pub position: usize,
    /// Its unique name: the header, `upper / lower` for two rows, or `[C]` if it has none.
    pub title: String,
    pub key: Option<K>,
    pub certainty: Certainty,
}

#[derive(Debug, Clone)]
pub struct Table<'a, K> {
    /// The recognised columns with their positions, from 0.
    pub columns: Vec<(K, usize)>,
    /// The header, or its lower row.
    pub header: &'a Row,
    pub headings: Vec<Heading<K>>,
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
    /// A total, or a footer that names the author.
    Total,
    /// A row above the header that looks like a record.
    Headless,
}

#[derive(Debug, Clone)]
pub struct Record<'a, K> {
    /// The row's number as a spreadsheet program displays it.
    pub number: u32,
    pub row: &'a Row,
    /// The values in recognised columns. Empty cells are left out.
    pub values: Vec<(K, &'a str)>,
    /// The values in columns without a header, with their positions.
    pub stray: Vec<(usize, &'a str)>,
}

impl<'a, K: PartialEq> Record<'a, K> {
    /// Returns a cell's text with its line breaks, or an empty text if the column is absent.
    pub fn raw(&self, key: K) -> &'a str {
        self.values.iter().find(|(one, _)| *one == key).map_or("", |(_, text)| text)
    }

    /// Returns a cell's text as one [`clean`] line.
    pub fn text(&self, key: K) -> String {
        Some(self.raw(key)).filter(|text| !crate::values::is_null(text)).map(clean).unwrap_or_default()
    }
}

impl<K: PartialEq> Table<'_, K> {
    pub fn has(&self, key: K) -> bool {
        self.columns.iter().any(|(one, _)| *one == key)
    }

    /// Returns the titles of the columns that are not read.
    pub fn unknown(&self) -> impl Iterator<Item = &str> {
        self.headings.iter().filter(|one| one.key.is_none()).map(|one| one.title.as_str())
    }

    /// Returns the title of a column, or an empty text.
    pub fn title(&self, key: K) -> &str {
        self.headings.iter().find(|one| one.key.as_ref() == Some(&key)).map_or("", |one| &one.title)
    }

    /// Returns true if a row has dates, numbers and codes where the first record has them.
    pub fn resembles(&self, row: &Row) -> bool {
        let Some(first) = self.records.first().map(|record| record.row) else { return false };
        let shape = |text: &str| (date(text).is_some(), has_digit(text) || text.is_ascii());
        let pairs =
            first.filled().map(|(at, text)| (text, row.cell(at))).filter(|(_, other)| !other.is_empty());
        let alike: Vec<_> =
            pairs.filter(|(one, other)| shape(one) == shape(other)).map(|(one, _)| shape(one)).collect();
        alike.len() >= 2
            && alike.len() * 4 >= first.filled().count().max(row.filled().count()) * 3
            && alike.iter().any(|one| one.1)
    }
}

fn has_digit(text: &str) -> bool {
    text.contains(|letter: char| letter.is_ascii_digit())
}

/// A cell of a header, with the column that it claims.
#[derive(PartialEq)]
struct Claim<K> {
    position: usize,
    title: String,
    meaning: Option<(Option<K>, Rank)>,
}

struct Header<K> {
    /// The index of its first row, and its number of rows.
    at: usize,
    height: usize,
    claims: Vec<Claim<K>>,
}

impl<K: Copy + PartialEq> Header<K> {
    fn keys(&self) -> impl Iterator<Item = (K, Rank)> {
        self.claims.iter().filter_map(|one| one.meaning.and_then(|(key, rank)| Some((key?, rank))))
    }

    fn score(&self) -> usize {
        self.keys().map(|(_, rank)| if rank > Rank::Similar { 2 } else { 1 }).sum()
    }
}

struct Finder<'a, K> {
    layout: &'a Layout<'a, K>,
    vocabulary: Vocabulary<K>,
    chosen: HashMap<String, Option<K>>,
}

impl<K: Copy + PartialEq> Finder<'_, K> {
    /// Returns true if two rows are one header: groups above their members, or names above their units.
    fn is_pair(&self, upper: &Row, lower: &Row) -> bool {
        let own: Vec<_> = lower.filled().filter(|(at, text)| upper.cell(*at) != *text).collect();
        let groups: Vec<_> = upper.filled().collect();
        if upper.number + 1 != lower.number
            || own.is_empty()
            || own.iter().chain(&groups).any(|(_, text)| has_digit(text))
        {
            return false;
        }
        let is_known = |text: &str| self.vocabulary.is_certain(text);
        let are_known = |cells: &[(usize, &str)], or: fn(&str) -> bool| {
            cells.iter().filter(|(_, text)| is_known(text) || or(text)).count() * 2 >= cells.len()
        };
        if let [(at, text)] = groups[..] {
            return at > own[0].0 && is_party(text) && are_known(&own, is_unit);
        }
        let has_members = own.iter().any(|(at, text)| {
            if upper.cell(*at).is_empty() {
                *at > groups[0].0
            } else {
                is_party(upper.cell(*at)) && is_known(text) && !is_party(text)
            }
        });
        let completes = |(at, text): &(usize, &str)| {
            is_unit(text) || (!is_known(text) && is_known(&format!("{text} {}", upper.group(*at))))
        };
        are_known(&groups, is_party)
            && (own.iter().all(|(_, text)| is_unit(text))
                || (has_members && own.iter().all(completes))
                || (has_members && are_known(&own, is_unit)))
    }

    fn header(&self, rows: &[Row], at: usize) -> Header<K> {
        let (first, none) = (&rows[at], Row::default());
        let (upper, lower, height) = match rows.get(at + 1) {
            Some(second) if self.layout.two_rows && self.is_pair(first, second) => (first, second, 2),
            _ => (&none, first, 1),
        };
        let (mut claims, mut uses) = (Vec::<Claim<K>>::new(), HashMap::<String, usize>::new());
        for position in 0..upper.cells.len().max(lower.cells.len()) {
            let own = clean(lower.cell(position));
            let group = clean(if own.is_empty() { upper.cell(position) } else { upper.group(position) });
            let (title, mut words) = match (group.as_str(), own.as_str()) {
                ("", "") => continue,
                ("", only) | (only, "") => (only.to_owned(), only.to_owned()),
                _ if group == own => (own, group),
                _ if is_unit(&own) => (format!("{group} / {own}"), format!("{group} {own}")),
                _ => (format!("{group} / {own}"), format!("{own} {group}")),
            };
            let follows_series = position > 0 && header_words(lower.cell(position - 1)).starts_with("серия");
            if follows_series
                && ["номер", "n"].map(header_words).contains(&header_words(lower.cell(position)))
            {
                words.push_str(" документа");
            }
            let count = uses.entry(header_words(&title)).and_modify(|count| *count += 1).or_insert(1);
            let title = if *count > 1 { format!("{title} ({count})") } else { title };
            let chosen = self.chosen.get(&header_words(&title)).map(|key| (*key, Rank::Chosen));
            let meaning =
                chosen.or_else(|| self.vocabulary.meaning(&words).map(|(key, rank)| (Some(key), rank)));
            claims.push(Claim { position, title, meaning });
        }
        Header { at, height, claims }
    }

    fn has_required(&self, header: &Header<K>) -> bool {
        header.keys().any(|(key, _)| self.layout.required.contains(&key))
    }

    /// Returns the headers from top to bottom. If none is recognised, the first wide row stands for one.
    fn headers(&self, rows: &[Row]) -> Vec<Header<K>> {
        let (mut all, mut at) = (Vec::new(), 0);
        while let Some(row) = rows.get(at) {
            let is_record =
                || row.filled().any(|(_, text)| date(text).is_some() || text.parse::<u64>().is_ok());
            if at >= HEADER_ROWS_MAX && is_record() {
                at += 1;
                continue;
            }
            let header = self.header(rows, at);
            at += header.height;
            all.extend(Some(header).filter(|header| self.has_required(header)));
        }
        let first = all.iter().take_while(|one| one.at < HEADER_ROWS_MAX);
        let Some(best) = first.min_by_key(|one| std::cmp::Reverse(one.score())) else {
            let widths = || rows.iter().take(HEADER_ROWS_MAX).map(|row| row.filled().count());
            let widest = widths().max().unwrap_or(0);
            return Vec::from_iter(
                widths().position(|width| width * 3 >= widest * 2).map(|at| self.header(rows, at)),
            );
        };
        let (best, least) = (best.at, best.claims.len().min(2));
        all.retain(|one| {
            let certain = one.keys().filter(|(_, rank)| *rank > Rank::Similar).count();
            one.at == best || (certain >= least && certain * 2 >= one.claims.len())
        });
        all
    }

    /// Gives each column to the header with the best claim.
    fn settle(&self, claims: &[Claim<K>], rows: &[&Row]) -> Vec<Heading<K>> {
        let values = |claim: &Claim<K>| {
            let position = claim.position;
            rows.iter().map(move |row| row.cell(position))
        };
        let holds = |claim: &Claim<K>| {
            let (Some(key), rank) = claim.meaning? else { return None };
            let sample: Vec<_> = values(claim).filter(|text| !text.is_empty()).take(SAMPLE_MAX).collect();
            let fits =
                || sample.iter().filter(|text| (self.layout.fits)(key, text)).count() * 2 >= sample.len();
            // An empty column yields to a rival, unless that is only similar.
            let strength = (rank == Rank::Chosen, rank > Rank::Similar, !sample.is_empty(), rank);
            (rank > Rank::Similar || fits()).then_some((key, strength))
        };
        let held: Vec<_> = claims.iter().map(holds).collect();
        let heading = |(at, claim): (usize, &Claim<K>)| {
            let rank = claim.meaning.map(|(_, rank)| rank);
            let own = held[at].filter(|(key, strength)| {
                held.iter().flatten().all(|other| other.0 != *key || other.1 <= *strength)
            });
            let rivals: Vec<_> =
                (0..claims.len()).filter(|other| own.is_some() && held[*other] == own).collect();
            let key = own.filter(|_| rivals[0] == at).map(|(key, _)| key);
            let is_loser = |other: usize| {
                held[other].is_some_and(|(one, (.., is_filled, rank))| {
                    Some(one) == key && is_filled && rank > Rank::Vague
                }) && values(&claims[other]).ne(values(claim))
            };
            let certainty = match rank {
                _ if rivals.iter().any(|other| *other != at && values(&claims[*other]).ne(values(claim))) => {
                    Certainty::Contested
                }
                Some(Rank::Chosen) => Certainty::Chosen,
                Some(Rank::Similar) if key.is_some() => Certainty::Similar,
                _ if key.is_some() && (0..claims.len()).any(is_loser) => Certainty::Preferred,
                _ => Certainty::Certain,
            };
            Heading { position: claim.position, title: claim.title.clone(), key, certainty }
        };
        claims.iter().enumerate().map(heading).collect()
    }

    fn table<'a>(&self, mut claims: Vec<Claim<K>>, header: &'a Row, body: &[&'a Row]) -> Table<'a, K> {
        let (mut skipped, mut rows) = (Vec::new(), Vec::new());
        for row in body {
            match classify(row, header, &claims) {
                Some(kind) => skipped.push((row.number, kind)),
                None => rows.push(*row),
            }
        }
        let (left, mut strays) = (claims.first().map_or(0, |one| one.position), Vec::new());
        for position in 0..rows.iter().map(|row| row.cells.len()).max().unwrap_or(0) {
            let values = || rows.iter().map(|row| row.cell(position)).filter(|text| !text.is_empty());
            if claims.iter().any(|one| one.position == position) || values().next().is_none() {
                continue;
            }
            let title = format!("[{}]", column_name(position));
            let meaning = self.chosen.get(&header_words(&title)).map(|key| (*key, Rank::Chosen));
            let is_ordinal =
                position < left && values().all(|text| text.trim_end_matches('.').parse::<u32>().is_ok());
            strays.extend((meaning.is_none() && !is_ordinal).then_some(position));
            claims.push(Claim { position, title, meaning });
        }
        claims.sort_by_key(|one| one.position);
        let headings = self.settle(&claims, &rows);
        let columns: Vec<_> = headings.iter().filter_map(|one| Some((one.key?, one.position))).collect();
        let record = |row: &'a Row| Record {
            number: row.number,
            row,
            values: columns
                .iter()
                .map(|(key, at)| (*key, row.cell(*at)))
                .filter(|(_, text)| !text.is_empty())
                .collect(),
            stray: strays
                .iter()
                .map(|at| (*at, row.cell(*at)))
                .filter(|(_, text)| !text.is_empty())
                .collect(),
        };
        let records = rows.into_iter().map(record).collect();
        Table { columns, header, headings, records, skipped }
    }
}

impl Sheet {
    /// Returns the tables from top to bottom. A repeated header continues its table, and another one begins the next. If no
    /// header is recognised, the only table lacks the required columns.
    pub fn tables<K: Copy + PartialEq>(&self, layout: &Layout<'_, K>) -> Vec<Table<'_, K>> {
        let chosen = layout.chosen.iter().map(|(title, key)| (header_words(title), *key)).collect();
        let finder = Finder { layout, vocabulary: Vocabulary::new(layout.columns), chosen };
        let mut headers = finder.headers(&self.rows).into_iter().peekable();
        let above = &self.rows[..headers.peek().map_or(0, |first| first.at)];
        let mut tables = Vec::new();
        while let Some(header) = headers.next() {
            let (mut from, mut body, mut skipped) = (header.at + header.height, Vec::new(), Vec::new());
            loop {
                let mut rows = &self.rows[from..headers.peek().map_or(self.rows.len(), |next| next.at)];
                if let [.., before, title] = rows
                    && headers.peek().is_some()
                    && header.claims.len() > 2
                    && title.filled().count() == 1
                    && title.number > before.number + 1
                    && !is_total_row(title)
                {
                    skipped.push((title.number, Skipped::Title));
                    rows = &rows[..rows.len() - 1];
                }
                body.extend(rows);
                let Some(again) = headers.next_if(|next| next.claims == header.claims) else { break };
                from = again.at + again.height;
                skipped.extend(self.rows[again.at..from].iter().map(|row| (row.number, Skipped::Header)));
            }
            let mut table = finder.table(header.claims, &self.rows[header.at + header.height - 1], &body);
            for row in above.iter().filter(|_| tables.is_empty()) {
                skipped.push((
                    row.number,
                    if table.resembles(row) { Skipped::Headless } else { Skipped::Title },
                ));
            }
            table.skipped.extend(skipped);
            table.skipped.sort_by_key(|(number, _)| *number);
            tables.push(table);
        }
        tables
    }

    /// Returns the tables that have one of the `required` columns, for a caller without a mapping that reads the header row itself.
    pub fn tables_with<K: Copy + PartialEq>(
        &self,
        columns: &[Column<K>],
        required: &[K],
    ) -> Vec<Table<'_, K>> {
        let mut tables =
            self.tables(&Layout { columns, required, chosen: &[], fits: &|_, _| true, two_rows: false });
        tables.retain(|table| required.iter().any(|key| table.has(*key)));
        tables
    }

    /// Returns the tables of columns whose names users defined. A header must have exactly a name's words.
    pub fn named_tables<K: Copy + PartialEq>(&self, names: &[(&str, Option<K>)]) -> Vec<Table<'_, K>> {
        let required: Vec<K> = names.iter().filter_map(|(_, key)| *key).collect();
        let mut tables = self.tables(&Layout {
            columns: &[],
            required: &required,
            chosen: names,
            fits: &|_, _| true,
            two_rows: false,
        });
        tables.retain(|table| !table.columns.is_empty());
        tables
    }
}

fn classify<K>(row: &Row, header: &Row, claims: &[Claim<K>]) -> Option<Skipped> {
    let count = row.filled().count();
    let known = || claims.iter().filter(|one| one.meaning.is_some()).map(|one| one.position);
    let repeated = known().filter(|at| !row.cell(*at).is_empty() && row.cell(*at) == header.cell(*at));
    let numbers_columns = count > 1 && row.filled().zip(1_u32..).all(|((_, text), n)| text.parse() == Ok(n));
    if repeated.count() * 2 > known().count() || numbers_columns {
        return Some(Skipped::Header);
    }
    if is_total_row(row) {
        return Some(Skipped::Total);
    }
    (count == 1 && !row.spans.is_empty() && header.spans.is_empty()).then_some(Skipped::Title)
}
