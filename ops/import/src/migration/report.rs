//! What became of each row of an import, and the totals.

use super::{FileFormat, Table};
use crate::{Message, Mode, Reading, input::table_error};
use okno_client::CallError;
use okno_tables::write;
use std::collections::{BTreeMap, HashMap};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Fate {
    Created,
    Changed,
    Unchanged,
    Rejected,
    /// The import stopped before the cluster answered for the row.
    #[default]
    Unconfirmed,
    /// The mapping leaves the row out, or another row includes it.
    Ignored,
    TakenBack,
}

impl Fate {
    pub const ALL: [Self; 7] = [
        Self::Created,
        Self::Changed,
        Self::TakenBack,
        Self::Unchanged,
        Self::Ignored,
        Self::Rejected,
        Self::Unconfirmed,
    ];

    pub fn title(self) -> Message {
        match self {
            Self::Created => Message::new("новые", "new"),
            Self::Changed => Message::new("изменённые", "changed"),
            Self::Unchanged => Message::new("уже есть", "unchanged"),
            Self::Rejected => Message::new("с ошибками", "rejected"),
            Self::Unconfirmed => Message::new("не обработаны", "unconfirmed"),
            Self::Ignored => Message::new("пропущены", "ignored"),
            Self::TakenBack => Message::new("отменены", "undone"),
        }
    }
}

/// One row of the file.
#[derive(Debug, Clone, Default)]
pub struct Line {
    /// The sheet's name, if the file has several.
    pub sheet: String,
    pub row: u32,
    /// The number, code or login in the row.
    pub key: String,
    pub(super) office: String,
    pub(super) state: String,
    pub fate: Fate,
    /// The case's number or the booking's code in the cluster.
    pub number: String,
    /// The reasons of a rejection, or else remarks.
    pub messages: Vec<Message>,
}

impl Line {
    pub fn place(&self) -> Message {
        Message::new(format!("строка {}", self.row), format!("row {}", self.row)).about(&self.sheet)
    }

    pub(super) fn reject(&mut self, reason: Message) {
        (self.fate, self.messages) = (Fate::Rejected, vec![reason]);
    }
}

#[derive(Debug, Clone)]
pub struct Report {
    pub table: Table,
    pub mode: Mode,
    pub dry_run: bool,
    pub lines: Vec<Line>,
    /// Remarks on the file as a whole.
    pub notes: Vec<Message>,
    pub reading: Reading,
    /// The error that ended the import early. The rows that were imported before it stay.
    pub stopped: Option<CallError>,
}

impl Report {
    pub fn count(&self, fate: Fate) -> usize {
        self.lines.iter().filter(|line| line.fate == fate).count()
    }

    fn title(&self, fate: Fate) -> Message {
        match (self.mode, fate) {
            (Mode::Undo, Fate::Unchanged) => Message::new("отменять нечего", "nothing to undo"),
            (Mode::Undo, Fate::Rejected) => Message::new("оставлены", "kept"),
            _ => fate.title(),
        }
    }

    pub fn summary(&self, english: bool) -> String {
        let counts = Fate::ALL.map(|fate| (fate, self.count(fate)));
        let made = if self.mode == Mode::Undo { Fate::TakenBack } else { Fate::Created };
        let shown = counts
            .iter()
            .filter(|(fate, count)| *count > 0 || [made, Fate::Unchanged, Fate::Rejected].contains(fate));
        let parts: Vec<_> =
            shown.map(|(fate, count)| format!("{}: {count}", self.title(*fate).of(english))).collect();
        let (rows, of) = if english {
            ("Rows in the file", "Of them")
        } else {
            ("Строк в файле", "Из них")
        };
        format!("{rows}: {}. {of} {}.", self.lines.len(), parts.join(", "))
    }

    /// Returns what the reader must know besides the summary.
    pub fn advice(&self) -> Option<Message> {
        if self.dry_run {
            return Some(Message::new(
                "Это проверка: ничего не записано.",
                "This was a dry run: nothing was written.",
            ));
        }
        self.stopped.as_ref().map(|_| {
            Message::new(
                "Перенос прерван. Повторите его с тем же файлом: перенесённое не удвоится.",
                "The import was interrupted. Repeat it with the same file: nothing is imported twice.",
            )
        })
    }

    /// Returns the totals by office and by state, to compare with the other system's. Each table begins with its header.
    pub fn totals(&self, english: bool) -> Vec<Vec<[String; 5]>> {
        let by = |title: Message, group: fn(&Line) -> &str| {
            let mut counts = BTreeMap::<&str, [usize; 4]>::new();
            for line in &self.lines {
                let count = counts.entry(group(line)).or_default();
                count[0] += 1;
                count[match line.fate {
                    Fate::Created | Fate::Changed | Fate::TakenBack => 1,
                    Fate::Unchanged => 2,
                    Fate::Rejected | Fate::Unconfirmed | Fate::Ignored => 3,
                }] += 1;
            }
            let (header, other) = if english {
                ([title.of(true), "In the file", "New", "Unchanged", "Not taken"], "not given")
            } else {
                ([title.of(false), "В файле", "Новые", "Уже есть", "Не приняты"], "не указано")
            };
            let rows = counts.iter().map(|(name, count)| {
                let [all, new, same, rest] = count.map(|count| count.to_string());
                [if name.is_empty() { other } else { *name }.to_owned(), all, new, same, rest]
            });
            let table: Vec<_> = std::iter::once(header.map(str::to_owned)).chain(rows).collect();
            counts.keys().any(|name| !name.is_empty()).then_some(table)
        };
        if self.mode == Mode::Undo {
            return Vec::new();
        }
        let offices = by(Message::new("Офис", "Office"), |line| &line.office);
        offices.into_iter().chain(by(Message::new("Состояние", "State"), |line| &line.state)).collect()
    }

    /// Returns the messages of the rejected rows, or of the others. Each comes once, after up to `places_max` of its rows.
    pub fn findings(&self, rejected: bool, english: bool, places_max: usize) -> Vec<(String, &str)> {
        let (mut found, mut index) = (Vec::<(&str, Vec<&Line>)>::new(), HashMap::new());
        for line in self.lines.iter().filter(|line| (line.fate == Fate::Rejected) == rejected) {
            for message in line.messages.iter().map(|message| message.of(english)) {
                let at = *index.entry(message).or_insert(found.len());
                if at == found.len() {
                    found.push((message, Vec::new()));
                }
                found[at].1.push(line);
            }
        }
        let places = |lines: &[&Line]| {
            let shown = lines.iter().take(places_max).map(|line| line.place().of(english).to_owned());
            let more = (lines.len() > places_max).then(|| format!("… +{}", lines.len() - places_max));
            shown.chain(more).collect::<Vec<_>>().join(", ")
        };
        found.into_iter().map(|(message, lines)| (places(&lines), message)).collect()
    }

    /// Writes every row with its fate, its new number and its messages.
    pub fn to_bytes(&self, format: FileFormat, english: bool) -> Result<Vec<u8>, Message> {
        let header = if english {
            ["Sheet", "Row", "In the file", "Outcome", "In Okno", "Messages"]
        } else {
            ["Лист", "Строка", "В файле", "Итог", "В Окне", "Сообщения"]
        };
        let rows = self.lines.iter().map(|line| {
            let messages: Vec<_> = line.messages.iter().map(|message| message.of(english)).collect();
            let fate = self.title(line.fate).of(english).to_owned();
            vec![
                line.sheet.clone(),
                line.row.to_string(),
                line.key.clone(),
                fate,
                line.number.clone(),
                messages.join(". "),
            ]
        });
        let rows: Vec<_> = std::iter::once(header.map(str::to_owned).to_vec()).chain(rows).collect();
        match format {
            FileFormat::Csv => Ok(write::csv(&rows)),
            FileFormat::Xlsx => write::xlsx(&[(self.table.title().of(english), rows.as_slice())])
                .map_err(|error| table_error(&error)),
        }
    }
}
