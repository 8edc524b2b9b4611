//! Turns the sheets of a file into rows for the cluster, and rejects those that are wrong or repeated.

use super::{Fate, Known, Line, Report, Table, bookings, cases, cells::Cells, directory, export::HINTS};
use crate::{Message, input::table_error, report::quoted};
use okno_proto::v1::check_import_row_request::Row;
use okno_tables::{Column, Sheet, Skipped, values::fold};
use std::collections::HashMap;

/// The rows of a file, ready to be sent.
#[derive(Debug)]
pub struct Plan {
    /// The report in which the rows to send are [`Fate::Unconfirmed`].
    pub(super) report: Report,
    /// The rows to send, each with the index of its line.
    pub(super) rows: Vec<(usize, Row)>,
    pub(super) version: u64,
}

/// Returns what two rows share if they describe the same thing.
fn identity(row: &Row) -> String {
    match row {
        Row::Office(office) => office.code.to_lowercase(),
        Row::Person(person) => person.person_id.to_lowercase(),
        Row::OpenCase(case) => format!("{} {}", case.office, fold(&case.old_number)),
        Row::Booking(one) if one.code.is_empty() => {
            format!("{:?}", (&one.office, one.slot, one.purpose, &one.service, &one.reference))
        }
        Row::Booking(one) => format!("{:?}", (&one.office, one.slot, &one.code)),
    }
}

impl Plan {
    /// Reads a file within the limits that are safe on a node.
    pub fn of_upload(table: Table, bytes: &[u8], known: &Known) -> Result<Self, Message> {
        Self::new(table, &okno_tables::read(bytes).map_err(|error| table_error(&error))?, known)
    }

    /// Reads every sheet that has the table's required columns.
    pub fn new(table: Table, sheets: &[Sheet], known: &Known) -> Result<Self, Message> {
        let report = Report { table, dry_run: true, lines: Vec::new(), notes: Vec::new(), stopped: None };
        let mut plan = Self { report, rows: Vec::new(), version: known.version };
        let fields = table.fields();
        let columns: Vec<_> =
            fields.iter().enumerate().map(|(key, one)| Column { key, headers: one.headers }).collect();
        let required: Vec<_> =
            (0..fields.len()).filter(|key| table.required().contains(&fields[*key].name)).collect();
        let sheets: Vec<_> = sheets.iter().filter(|sheet| sheet.name != HINTS).collect();
        let mut unread = Vec::new();
        for sheet in &sheets {
            let name = if sheets.len() > 1 { sheet.name.as_str() } else { "" };
            let found = sheet.table(&columns, &required);
            let absent = required.iter().filter(|key| !found.as_ref().is_some_and(|found| found.has(**key)));
            let absent = absent.map(|key| quoted(fields[*key].headers[0])).collect::<Vec<_>>().join(", ");
            match found.filter(|_| absent.is_empty()) {
                Some(found) => {
                    let notes = layout_notes(table, sheet, &found);
                    plan.report.notes.extend(notes.into_iter().map(|note| note.about(name)));
                    plan.add_rows(name, &found, known);
                }
                None => unread.push(
                    Message::new(
                        format!("Лист не прочитан: нет столбцов {absent}. Сверьте заголовки с шаблоном"),
                        format!("The sheet was not read: it lacks the columns {absent}. Compare it with the template"),
                    )
                    .about(name),
                ),
            }
        }
        if unread.len() == sheets.len() {
            return Err(unread.into_iter().next().unwrap_or_else(|| table_error(&okno_tables::Error::Empty)));
        }
        plan.report.notes.extend(unread);
        plan.reject_repeats();
        Ok(plan)
    }

    fn add_rows(&mut self, sheet: &str, found: &okno_tables::Table<'_, usize>, known: &Known) {
        let table = self.report.table;
        for record in &found.records {
            let mut cells = Cells::new(table, &found.columns, record.row);
            if record.row.cells.len() > found.header.cells.len() {
                cells.faults.push(Message::new(
                    "Есть значения правее последнего заголовка: ячейки могли сдвинуться",
                    "There are values beyond the last header: the cells may have shifted",
                ));
            }
            for name in table.required() {
                if cells.optional(name).is_empty() {
                    cells.missing(name);
                }
            }
            let row = match table {
                Table::Offices => Row::Office(directory::read_office(&mut cells, known)),
                Table::Staff => Row::Person(directory::read_person(&mut cells, known)),
                Table::Cases => Row::OpenCase(cases::read(&mut cells, known)),
                Table::Bookings => Row::Booking(bookings::read(&mut cells, known)),
            };
            let (office, state) = match &row {
                Row::OpenCase(case) => (case.office.as_str(), cases::state_label(case)),
                Row::Booking(booking) => (booking.office.as_str(), String::new()),
                Row::Office(_) | Row::Person(_) => ("", String::new()),
            };
            // A value that was not recognised has its own totals, under the words of the file.
            let or_typed = |recognised: String, name: &str| match cells.text(name) {
                typed if recognised.is_empty() && !typed.is_empty() => quoted(&typed),
                _ => recognised,
            };
            let office = format!("{office} {}", known.office_names.title(office)).trim().to_owned();
            let (office, state) = (or_typed(office, "office"), or_typed(state, "state"));
            let mut line = Line {
                sheet: sheet.to_owned(),
                row: record.number,
                key: cells.text(if table == Table::Bookings { "code" } else { table.required()[0] }),
                office,
                state,
                fate: Fate::Unconfirmed,
                number: String::new(),
                messages: cells.remarks,
            };
            if cells.faults.is_empty() {
                self.rows.push((self.report.lines.len(), row));
            } else {
                cells.faults.dedup();
                (line.fate, line.messages) = (Fate::Rejected, cells.faults);
            }
            self.report.lines.push(line);
        }
    }

    /// Keeps the first of identical rows. If rows about one thing differ, none is taken, because an imported case
    /// cannot be replaced.
    fn reject_repeats(&mut self) {
        let (mut firsts, lines) = (HashMap::new(), &mut self.report.lines);
        for (at, row) in &self.rows {
            let (first, first_row) = *firsts.entry(identity(row)).or_insert((*at, row));
            let mut reject = |line: usize, other: usize, ru: &str, en: &str| {
                let other = lines[other].place();
                lines[line]
                    .reject(Message::new(format!("{ru}: {}", other.ru), format!("{en}: {}", other.en)));
            };
            if first != *at && first_row == row {
                reject(*at, first, "Точный повтор", "An exact duplicate");
            } else if first != *at {
                for (line, other) in [(*at, first), (first, *at)] {
                    reject(
                        line,
                        other,
                        "Повтор с другими данными, оставьте одну строку",
                        "A duplicate with other data, keep one row",
                    );
                }
            }
        }
        self.rows.retain(|(at, _)| lines[*at].fate != Fate::Rejected);
    }
}

/// Says how a sheet's columns were understood, and which of its rows are no records.
fn layout_notes(table: Table, sheet: &Sheet, found: &okno_tables::Table<'_, usize>) -> Vec<Message> {
    let mut notes = Vec::new();
    let mut list = |ru: &str, en: &str, items: Vec<String>| {
        if !items.is_empty() {
            notes.push(Message::new(
                format!("{ru}: {}", items.join(", ")),
                format!("{en}: {}", items.join(", ")),
            ));
        }
    };
    let renamed = found.columns.iter().filter_map(|(key, position)| {
        let (field, header) = (&table.fields()[*key], found.header.cells.get(*position)?);
        let differs = field.name != "ordinal" && fold(header) != fold(field.headers[0]);
        differs.then(|| format!("{} → {}", quoted(header), quoted(field.headers[0])))
    });
    list("Столбцы поняты так", "The columns were read as", renamed.collect());
    list(
        "Эти столбцы не переносятся",
        "These columns are not imported",
        found.unknown.iter().map(|one| quoted(one)).collect(),
    );
    let skipped = found.skipped.iter().map(|(row, _)| row.to_string());
    list("Пропущены строки заголовков и итогов", "Rows of titles and totals were skipped", skipped.collect());
    let totals: Vec<_> = found.skipped.iter().filter(|(_, kind)| *kind == Skipped::Total).collect();
    if let [(number, _)] = totals[..]
        && let Some(row) = sheet.rows.iter().find(|row| row.number == *number)
        && let Some(stated) =
            stated_count(&row.cells.join(";")).filter(|stated| *stated != found.records.len())
    {
        let count = found.records.len();
        notes.push(Message::new(
            format!("Итог не сходится: в строке {number} указано {stated}, а строк с данными {count}"),
            format!("The total does not agree: row {number} says {stated}, but {count} rows have data"),
        ));
    }
    notes
}

/// Returns the only number in a row of totals.
fn stated_count(text: &str) -> Option<usize> {
    text.replace(char::is_whitespace, "").trim_matches(|letter: char| !letter.is_ascii_digit()).parse().ok()
}
