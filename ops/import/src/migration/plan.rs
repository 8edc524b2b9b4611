//! Turns the sheets of a file into rows for the cluster, and rejects those that are wrong or repeated.

use super::{
    Fate, Known, Line, Report, Table, bookings, cases,
    cells::{self, Cells, Written},
    directory,
    export::HINTS,
};
use crate::{
    Halt, Mapping, Message, Mode, Reading,
    input::table_error,
    mapping::{self, PREVIEW_ROWS},
    report::quoted,
};
use okno_proto::v1::{self, check_import_row_request::Row};
use okno_tables::{Certainty, Layout, Record, Sheet, Skipped, column_name, values::fold};
use std::collections::HashMap;

type Found<'a> = okno_tables::Table<'a, usize>;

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

/// Returns the cells of a row as an export would write them.
fn written(row: &Row, known: &Known) -> Written {
    match row.clone() {
        Row::Office(office) => directory::write_office(&office),
        Row::Person(person) => directory::write_person(&person),
        Row::OpenCase(row) => cases::write(v1::ExportedCase { row: Some(row), ..Default::default() }, known),
        Row::Booking(v1::BookingRow { office, slot, purpose, service, category, code, reference }) => {
            let booking = Some(v1::BookingRef { code, ..Default::default() });
            bookings::write(
                v1::Booking {
                    office,
                    slot,
                    purpose,
                    service,
                    category,
                    reference,
                    booking,
                    ..Default::default()
                },
                known,
            )
        }
    }
}

/// Returns the titles of the required columns that a table lacks.
fn absent(table: Table, found: &Found<'_>) -> Vec<String> {
    let has = |name: &str| found.columns.iter().any(|(key, _)| table.fields()[*key].name == name);
    let absent = table.required().iter().filter(|name| !has(name) && !has(Table::substitute(name)));
    absent.filter_map(|name| table.column(name)).map(quoted).collect()
}

/// Marks the details that follow another person's name, as «СНИЛС» follows «ФИО ребёнка», because they may be that person's.
fn doubt_details(found: &mut Found<'_>) {
    const DETAILS: &str =
        "birth_date snils identity identity_kind series citizenship inn phone email address";
    let mut follows_other = false;
    for heading in &mut found.headings {
        let name = heading.key.map_or("", |key| Table::Cases.fields()[key].name);
        if !DETAILS.split(' ').any(|detail| detail == name) {
            let is_own = ["applicant", "last_name", "first_name", "middle_name"].contains(&name);
            follows_other = !is_own && okno_tables::is_party(&heading.title);
        } else if follows_other
            && heading.certainty == Certainty::Certain
            && !fold(&heading.title).contains("заявител")
        {
            heading.certainty = Certainty::Adjacent;
        }
    }
}

impl Plan {
    /// Reads a file within the limits that are safe on a node.
    pub fn of_upload(
        table: Table,
        bytes: &[u8],
        known: &Known,
        mapping: &Mapping,
        mode: Mode,
    ) -> Result<Self, Halt> {
        Self::new(
            table,
            &okno_tables::read(bytes).map_err(|error| table_error(&error))?,
            known,
            mapping,
            mode,
        )
    }

    pub fn reading(&self) -> &Reading {
        &self.report.reading
    }

    /// Reads every table that has the required columns.
    pub fn new(
        table: Table,
        sheets: &[Sheet],
        known: &Known,
        mapping: &Mapping,
        mode: Mode,
    ) -> Result<Self, Halt> {
        let (fields, columns) = (table.fields(), table.columns());
        let resolved = mapping.resolve(&columns)?;
        let required: Vec<_> =
            (0..fields.len()).filter(|key| table.required().contains(&fields[*key].name)).collect();
        let fits = |key: usize, text: &str| cells::fits(&fields[key], text);
        let layout = Layout {
            columns: &columns,
            required: &required,
            chosen: &resolved.chosen,
            fits: &fits,
            two_rows: true,
        };
        let sheets: Vec<_> = sheets.iter().filter(|sheet| sheet.name != HINTS).collect();
        let name = |sheet: &Sheet| if sheets.len() > 1 { sheet.name.clone() } else { String::new() };
        let all =
            sheets.iter().flat_map(|sheet| sheet.tables(&layout).into_iter().map(|found| (*sheet, found)));
        let (mut whole, partial): (Vec<_>, Vec<_>) =
            all.partition(|(_, found)| absent(table, found).is_empty());
        whole.iter_mut().filter(|_| table == Table::Cases).for_each(|(_, found)| doubt_details(found));
        let unread = |found: &Found<'_>| {
            let absent = absent(table, found).join(", ");
            Message::new(
                format!(
                    "Лист не прочитан: нет столбцов {absent}. Сверьте заголовки с шаблоном или укажите соответствие"
                ),
                format!(
                    "The sheet was not read: it lacks the columns {absent}. Compare it with the template, or map its columns"
                ),
            )
        };
        let mut reading = Reading::of(&columns);
        if whole.is_empty() {
            let best = partial.iter().rev().max_by_key(|(_, found)| found.columns.len());
            let (sheet, found) = best.ok_or_else(|| table_error(&okno_tables::Error::Empty))?;
            reading.add(found, &columns);
            return Err(reading.halt(unread(found).about(&name(sheet))));
        }
        whole.iter().for_each(|(_, found)| reading.add(found, &columns));
        reading.expect_uncontested()?;
        let report = Report {
            table,
            mode,
            dry_run: true,
            lines: Vec::new(),
            notes: Vec::new(),
            reading,
            stopped: None,
        };
        let mut plan = Self { report, rows: Vec::new(), version: known.version };
        for (sheet, found) in &whole {
            let (name, notes) = (
                name(sheet),
                layout_notes(table, sheet, found).into_iter().chain(mapping::hidden(sheet, found)),
            );
            plan.report.notes.extend(notes.map(|note| note.about(&name)));
            let headless = found.skipped.iter().filter(|(_, kind)| *kind == Skipped::Headless);
            plan.reject_unread(&name, headless.map(|(row, _)| *row), &mapping::headless());
            for record in &found.records {
                plan.add_row(
                    &name,
                    record,
                    Cells::new(table, &found.columns, (sheet, record.row), &resolved),
                    known,
                );
            }
        }
        for (sheet, found) in &partial {
            let continues = |row: &&okno_tables::Row| whole.iter().any(|(_, other)| other.resembles(row));
            let is_among_whole = whole.iter().any(|(other, _)| std::ptr::eq(*other, *sheet));
            if !is_among_whole && continues(&found.header) {
                plan.reject_unread(
                    &name(sheet),
                    sheet.rows.iter().filter(continues).map(|row| row.number),
                    &mapping::headless(),
                );
            } else if is_among_whole || table.required().len() - absent(table, found).len() >= 3 {
                plan.report.reading.add(found, &columns);
                plan.reject_unread(
                    &name(sheet),
                    found.records.iter().map(|record| record.number),
                    &unread(found),
                );
            } else {
                plan.report.notes.push(unread(found).about(&name(sheet)));
            }
        }
        plan.merge_people();
        plan.reject_repeats();
        let titled = |(name, text)| Some((table.column(name)?, text));
        let first = plan.rows.iter().take(PREVIEW_ROWS).filter(|_| mode != Mode::Undo);
        let Report { reading, notes, .. } = &mut plan.report;
        reading.show(&Vec::from_iter(
            first.map(|(_, row)| written(row, known).into_iter().filter_map(titled).collect()),
        ));
        notes.splice(..0, reading.warnings(mapping));
        Ok(plan)
    }

    fn reject_unread(&mut self, sheet: &str, rows: impl Iterator<Item = u32>, cause: &Message) {
        let line = |row| Line {
            sheet: sheet.to_owned(),
            row,
            fate: Fate::Rejected,
            messages: vec![cause.clone()],
            ..Line::default()
        };
        self.report.lines.extend(rows.map(line));
    }

    fn add_row(&mut self, sheet: &str, record: &Record<'_, usize>, mut cells: Cells, known: &Known) {
        let table = self.report.table;
        if let Some((position, _)) = record.stray.first() {
            let column = column_name(*position);
            cells.faults.push(Message::new(
                format!(
                    "Есть значение в столбце {column}, у которого нет заголовка: ячейки могли сдвинуться"
                ),
                format!("Column {column} has a value but no header: the cells may have shifted"),
            ));
        }
        cells.expect_current();
        for name in table.required() {
            if cells.optional(name).is_empty() && cells.optional(Table::substitute(name)).is_empty() {
                cells.missing(name);
            }
        }
        let row = match table {
            Table::Offices => Row::Office(directory::read_office(&mut cells, known)),
            Table::Staff => Row::Person(directory::read_person(&mut cells, known)),
            Table::Cases => Row::OpenCase(cases::read(&mut cells, known)),
            Table::Bookings => Row::Booking(bookings::read(&mut cells, known)),
        };
        let (office, state, is_named) = match &row {
            Row::OpenCase(case) => (case.office.as_str(), cases::state_label(case), !case.office.is_empty()),
            Row::Booking(booking) => {
                (booking.office.as_str(), String::new(), !booking.office.is_empty() && booking.slot.is_some())
            }
            Row::Office(_) | Row::Person(_) => ("", String::new(), true),
        };
        // A value that was not recognised has its own totals, under the words of the file.
        let or_typed = |recognised: String, name: &str| match cells.text(name) {
            typed if recognised.is_empty() && !typed.is_empty() => quoted(&typed),
            _ => recognised,
        };
        let office = format!("{office} {}", known.office_names.title(office)).trim().to_owned();
        let (office, state) = (or_typed(office, "office"), or_typed(state, "state"));
        let key = cells.text(if table == Table::Bookings { "code" } else { table.required()[0] });
        let mut line = Line {
            sheet: sheet.to_owned(),
            row: record.number,
            key,
            office,
            state,
            messages: cells.remarks,
            ..Line::default()
        };
        // An earlier import may have taken a row that is rejected now.
        if self.report.mode == Mode::Undo && is_named {
            (line.messages, cells.faults, cells.unknown) = Default::default();
        }
        if let Some(value) = cells.ignored {
            let message = Message::new("строка пропущена по соответствиям", "the mapping leaves the row out");
            (line.fate, line.messages) = (Fate::Ignored, vec![message.about(&value)]);
        } else if cells.faults.is_empty() {
            self.rows.push((self.report.lines.len(), row));
        } else {
            cells.faults.dedup();

            // No import has stored a booking without a time.
            let is_void =
                self.report.mode == Mode::Undo && matches!(&row, Row::Booking(one) if !one.office.is_empty());
            (line.fate, line.messages) = (if is_void { Fate::Ignored } else { Fate::Rejected }, cells.faults);
        }
        if line.fate != Fate::Ignored {
            cells.unknown.iter().for_each(|(column, text)| self.report.reading.add_value(column, text));
        }
        self.report.lines.push(line);
    }

    /// Joins the rows of a person who is listed once for each office.
    fn merge_people(&mut self) {
        let mut firsts = HashMap::new();
        for at in 0..self.rows.len() {
            let first = *firsts.entry(identity(&self.rows[at].1)).or_insert(at);
            let Ok([(_, Row::Person(one)), (line, Row::Person(other))]) =
                self.rows.get_disjoint_mut([first, at])
            else {
                continue;
            };
            let new: Vec<_> =
                other.offices.iter().filter(|office| !one.offices.contains(office)).cloned().collect();
            if !new.is_empty() && *one == (v1::OfficePerson { offices: one.offices.clone(), ..other.clone() })
            {
                one.offices.extend(new);
                let message = Message::new(
                    "Офис добавлен к первой строке сотрудника",
                    "The office was added to the person's first row",
                );
                (self.report.lines[*line].fate, self.report.lines[*line].messages) =
                    (Fate::Ignored, vec![message]);
            }
        }
        self.rows.retain(|(at, _)| self.report.lines[*at].fate != Fate::Ignored);
    }

    /// Keeps the first of identical rows. If rows about one thing differ, none is taken.
    fn reject_repeats(&mut self) {
        let (mut firsts, lines, is_undo) =
            (HashMap::new(), &mut self.report.lines, self.report.mode == Mode::Undo);
        for (at, row) in &self.rows {
            let (first, first_row) = *firsts.entry(identity(row)).or_insert((*at, row));
            let mut reject = |line: usize, other: usize, ru: &str, en: &str| {
                let other = lines[other].place();
                lines[line]
                    .reject(Message::new(format!("{ru}: {}", other.ru), format!("{en}: {}", other.en)));
                // No import has stored such a row.
                if is_undo {
                    lines[line].fate = Fate::Ignored;
                }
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
        self.rows.retain(|(at, _)| lines[*at].fate == Fate::Unconfirmed);
    }
}

/// Says how a sheet's columns were understood, and which of its rows are no records.
fn layout_notes(table: Table, sheet: &Sheet, found: &Found<'_>) -> Vec<Message> {
    let mut notes = Vec::new();
    let mut list = |ru: &str, en: &str, items: Vec<String>| {
        if !items.is_empty() {
            notes.push(Message::new(
                format!("{ru}: {}", items.join(", ")),
                format!("{en}: {}", items.join(", ")),
            ));
        }
    };
    let renamed = found.columns.iter().filter_map(|(key, _)| {
        let (field, header) = (&table.fields()[*key], found.title(*key));
        let differs = field.name != "ordinal" && fold(header) != fold(field.headers[0]);
        differs.then(|| format!("{} → {}", quoted(header), quoted(field.headers[0])))
    });
    list("Столбцы поняты так", "The columns were read as", renamed.collect());
    list(
        "Эти столбцы не переносятся",
        "These columns are not imported",
        found.unknown().map(quoted).collect(),
    );
    let skipped =
        found.skipped.iter().filter(|(_, kind)| *kind != Skipped::Headless).map(|(row, _)| row.to_string());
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
