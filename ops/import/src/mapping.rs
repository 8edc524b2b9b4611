//! What a user says about a file's headers and values, and how the file was read.

use crate::{Message, report::quoted};
use okno_tables::{
    Certainty, Column, Sheet, Table, column_name,
    values::{clean, fold},
};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The target of a column that is not imported, and of a value whose rows are not.
pub const IGNORED: &str = "-";
/// The target of something that the user has yet to map.
const UNDECIDED: &str = "?";
/// The number of unknown values of one column that are offered for mapping.
const VALUES_MAX: usize = 50;
/// The number of rows in a preview.
pub(crate) const PREVIEW_ROWS: usize = 5;
/// The maximum size of a mapping's file, in bytes.
pub const MAPPING_BYTES_MAX: usize = 1 << 20;

#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Mapping {
    /// The title of Okno's column for each header of the file.
    pub columns: BTreeMap<String, String>,
    /// For each of Okno's columns, the values to read in place of the file's.
    pub values: BTreeMap<String, BTreeMap<String, String>>,
}

/// A mapping whose targets are known columns.
pub(crate) struct Resolved<'a, K> {
    pub chosen: Vec<(&'a str, Option<K>)>,
    values: Vec<(K, HashMap<String, &'a str>)>,
}

impl<'a, K: PartialEq> Resolved<'a, K> {
    /// Returns the text to read in place of a cell's, or [`IGNORED`].
    pub fn value(&self, key: K, text: &str) -> Option<&'a str> {
        self.values.iter().find(|(one, _)| *one == key)?.1.get(&fold(text)).copied()
    }
}

impl Mapping {
    pub fn parse(bytes: &[u8]) -> Result<Self, Message> {
        let invalid = |cause: String| {
            Message::new(
                format!("Файл соответствий не прочитан: {cause}"),
                format!("The mapping cannot be read: {cause}"),
            )
        };
        if bytes.len() > MAPPING_BYTES_MAX {
            return Err(invalid(format!("> {} MB", MAPPING_BYTES_MAX >> 20)));
        }
        let text = okno_settings::text::decode(bytes).map_err(|error| invalid(error.to_string()))?;
        okno_client::from_toml(&text).map_err(|error| invalid(error.to_string()))
    }

    pub fn to_toml(&self) -> String {
        // A JSON string without control characters is also a TOML string.
        let string = |text: &str| serde_json::Value::from(clean(text)).to_string();
        let lines = |pairs: &BTreeMap<String, String>| -> String {
            pairs.iter().map(|(from, to)| format!("{} = {}\n", string(from), string(to))).collect()
        };
        let values = self
            .values
            .iter()
            .map(|(column, pairs)| format!("\n[values.{}]\n{}", string(column), lines(pairs)));
        let legend =
            format!("# \"{IGNORED}\": не переносить / do not import; \"{UNDECIDED}\": не решено / undecided");
        format!("{legend}\n[columns]\n{}{}", lines(&self.columns), values.collect::<String>())
    }

    pub(crate) fn resolve<K: Copy>(&self, columns: &[Column<K>]) -> Result<Resolved<'_, K>, Message> {
        let key = |target: &str| {
            columns.iter().find(|one| fold(one.headers[0]) == fold(target)).map(|one| one.key).ok_or_else(
                || {
                    let all = columns.iter().map(|one| one.headers[0]).collect::<Vec<_>>().join("; ");
                    let target = quoted(target);
                    Message::new(
                        format!("В соответствиях назван столбец {target}, а есть только такие: {all}"),
                        format!("The mapping names the column {target}, but there are only these: {all}"),
                    )
                },
            )
        };
        let mut resolved = Resolved { chosen: Vec::new(), values: Vec::new() };
        for (header, target) in self.columns.iter().filter(|(_, target)| target.trim() != UNDECIDED) {
            let is_ignored = ["", IGNORED].contains(&target.trim());
            resolved.chosen.push((header, if is_ignored { None } else { Some(key(target)?) }));
        }
        for (column, pairs) in &self.values {
            let decided = pairs.iter().filter(|(_, to)| to.trim() != UNDECIDED);
            resolved.values.push((key(column)?, decided.map(|(from, to)| (fold(from), to.trim())).collect()));
        }
        Ok(resolved)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadColumn {
    pub header: String,
    /// The title of Okno's column, if it is imported.
    pub target: Option<&'static str>,
    pub certainty: Certainty,
    /// Its first value.
    pub sample: String,
}

/// How a file was understood.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Reading {
    /// The titles of Okno's columns.
    pub targets: Vec<&'static str>,
    pub columns: Vec<ReadColumn>,
    /// The values that were not understood, by Okno's column.
    pub values: BTreeMap<&'static str, BTreeSet<String>>,
    /// The first rows as they will be stored: each column's title with its values.
    pub preview: Vec<(&'static str, Vec<String>)>,
}

/// The reason why nothing of a file is imported. If the reading has columns, a mapping can help.
#[derive(Debug, Clone)]
pub struct Halt {
    pub message: Message,
    pub reading: Box<Reading>,
}

impl From<Message> for Halt {
    fn from(message: Message) -> Self {
        Self { message, reading: Box::default() }
    }
}

pub(crate) fn title_of<K: PartialEq>(columns: &[Column<K>], key: &K) -> &'static str {
    columns.iter().find(|one| one.key == *key).map_or("", |one| one.headers[0])
}

impl Reading {
    pub(crate) fn of<K>(columns: &[Column<K>]) -> Self {
        Self { targets: columns.iter().map(|one| one.headers[0]).collect(), ..Self::default() }
    }

    pub(crate) fn add<K: PartialEq>(&mut self, table: &Table<'_, K>, columns: &[Column<K>]) {
        for heading in &table.headings {
            let mut values = table.records.iter().map(|record| record.row.cell(heading.position));
            let column = ReadColumn {
                header: heading.title.clone(),
                target: heading.key.as_ref().map(|key| title_of(columns, key)),
                certainty: heading.certainty,
                sample: values.find(|text| !text.is_empty()).map(quoted).unwrap_or_default(),
            };
            match self.columns.iter_mut().find(|one| one.header == column.header) {
                Some(known) if column.certainty == Certainty::Contested => *known = column,
                Some(_) => {}
                None => self.columns.push(column),
            }
        }
    }

    pub(crate) fn add_value(&mut self, column: &'static str, text: &str) {
        let values = self.values.entry(column).or_default();
        values.extend((values.len() < VALUES_MAX).then(|| clean(text)));
    }

    /// Sets the preview from rows of titles and values, and leaves out the empty columns.
    pub(crate) fn show(&mut self, rows: &[Vec<(&'static str, String)>]) {
        let value = |row: &Vec<(&str, String)>, title| {
            row.iter().find(|(one, _)| *one == title).map(|(_, text)| text.clone())
        };
        let column = |title: &&'static str| {
            (*title, rows.iter().map(|row| value(row, *title).unwrap_or_default()).collect())
        };
        self.preview = self.targets.iter().map(column).collect();
        self.preview.retain(|(_, values)| values.iter().any(|text| !text.is_empty()));
    }

    pub fn with(&self, certainty: Certainty) -> impl Iterator<Item = &ReadColumn> {
        self.columns.iter().filter(move |one| one.certainty == certainty)
    }

    /// Returns the mapping that confirms this reading, and lists the unknown values after those of `given`.
    pub fn mapping(&self, given: &Mapping) -> Mapping {
        let mut mapping = given.clone();
        for one in &self.columns {
            let is_open = one.header.starts_with('[') && one.certainty != Certainty::Chosen;
            let target = one.target.unwrap_or(if is_open { UNDECIDED } else { IGNORED });
            mapping.columns.insert(one.header.clone(), target.to_owned());
        }
        for (column, value) in
            self.values.iter().flat_map(|(column, all)| all.iter().map(move |one| (column, one)))
        {
            mapping
                .values
                .entry((*column).to_owned())
                .or_default()
                .entry(value.clone())
                .or_insert_with(|| UNDECIDED.to_owned());
        }
        mapping
    }

    pub fn guesses(&self) -> impl Iterator<Item = &ReadColumn> {
        self.columns.iter().filter(|one| one.certainty.is_guess())
    }

    pub(crate) fn halt(&self, message: Message) -> Halt {
        Halt { message, reading: Box::new(self.clone()) }
    }

    pub(crate) fn expect_uncontested(&self) -> Result<(), Halt> {
        let rivals =
            self.with(Certainty::Contested).map(|one| quoted(&one.header)).collect::<Vec<_>>().join(", ");
        if rivals.is_empty() {
            return Ok(());
        }
        Err(self.halt(Message::new(
            format!("Ничего не перенесено: на один столбец претендуют несколько заголовков ({rivals}). Укажите, какой из них нужен"),
            format!("Nothing was imported: several headers claim one column ({rivals}). Say which of them is meant"),
        )))
    }

    /// Warns about each guess, and about the entries of the mapping that found no header.
    pub(crate) fn warnings(&self, given: &Mapping) -> Vec<Message> {
        let guesses = self.guesses().map(|one| {
            let (header, target) = (quoted(&one.header), quoted(one.target.unwrap_or_default()));
            let (ru, en) = match one.certainty {
                Certainty::Adjacent => {
                    ("хотя стоит после имени другого лица", "although it follows another party's name")
                }
                Certainty::Preferred => ("хотя подходит и другой", "although another one fits too"),
                _ => ("хотя заголовок лишь похож", "although its header is only similar"),
            };
            Message::new(
                format!("ПРОВЕРЬТЕ: столбец {header} понят как {target}, {ru}"),
                format!("PLEASE CHECK: the column {header} was read as {target}, {en}"),
            )
        });
        let unused = given
            .columns
            .keys()
            .filter(|header| self.columns.iter().all(|one| fold(&one.header) != fold(header)));
        let unused = unused.map(|header| quoted(header)).map(|header| {
            Message::new(
                format!("В файле нет столбца {header} из соответствий"),
                format!("The file lacks the mapping's column {header}"),
            )
        });
        guesses.chain(unused).collect()
    }
}

/// Names the hidden parts of a table, which are read like the others.
pub(crate) fn hidden<K>(sheet: &Sheet, table: &Table<'_, K>) -> Vec<Message> {
    let list = |ru: &str, en: &str, items: Vec<String>| {
        let more = items
            .len()
            .checked_sub(VALUES_MAX + 1)
            .map(|more| format!(" … +{}", more + 1))
            .unwrap_or_default();
        let shown = items[..items.len().min(VALUES_MAX)].join(", ");
        (!items.is_empty())
            .then(|| Message::new(format!("{ru}: {shown}{more}"), format!("{en}: {shown}{more}")))
    };
    let rows =
        table.records.iter().filter(|record| record.row.is_hidden).map(|record| record.number.to_string());
    let columns = table
        .columns
        .iter()
        .filter(|(_, at)| sheet.hidden_columns.contains(at))
        .map(|(_, at)| column_name(*at));
    let whole = sheet
        .is_hidden
        .then(|| Message::new("Лист скрыт, но тоже прочитан", "The sheet is hidden, but was read too"));
    let rows = list(
        "Эти строки скрыты, но тоже прочитаны",
        "These rows are hidden, but were read too",
        rows.collect(),
    );
    let columns = list(
        "Эти столбцы скрыты, но тоже прочитаны",
        "These columns are hidden, but were read too",
        columns.collect(),
    );
    [whole, rows, columns].into_iter().flatten().collect()
}

pub(crate) fn headless() -> Message {
    Message::new(
        "Над строкой нет заголовка: скопируйте его сюда из таблицы",
        "The row has no header above it: copy the table's header here",
    )
}
