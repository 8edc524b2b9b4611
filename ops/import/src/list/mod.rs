//! Reads lists of services and of authorities from a table's sheets.

mod columns;
mod values;

use crate::{
    Halt, Mapping, Message, Reading, Severity,
    authorities::{self, Listed},
    codes, fee,
    input::table_error,
    mapping::{self, IGNORED, Resolved, title_of},
    plan::{Draft, russian},
    report::{Notes, quoted},
    standing::Standing,
    term::term_under,
};
use columns::{AUTHORITIES, Key, SERVICES};
use okno_proto::v1;
use okno_tables::{
    Layout, Record, Sheet, Skipped, Table,
    values::{clean, fold},
};
use values::{items, read_cell, read_documents};
pub(crate) use values::{receivers, receivers_doubt};

/// A service of a list or a folder, before it has a code and a parent.
#[derive(Debug, Clone, Default)]
pub(crate) struct Entry {
    /// The service. Its code is empty unless the source gives one.
    pub draft: Draft,
    /// The source's own id, by which other rows name this one as their parent.
    pub id: String,
    /// The parent's id, code or name.
    pub parent: String,
    /// True if `parent` comes from the column of services, so that it is a name.
    pub parent_is_name: bool,
    pub form_file: String,
}

#[derive(Debug, Default)]
pub(crate) struct List {
    pub entries: Vec<Entry>,
    pub authorities: Vec<Listed>,
    pub names_authorities: bool,
    pub reading: Reading,
}

/// A sheet and the name under which messages refer to it.
struct Origin(String);

impl Origin {
    fn of(file: &str, sheet: &Sheet) -> Self {
        Self(if sheet.name.is_empty() {
            clean(file)
        } else {
            format!("{} {}", clean(file), quoted(&sheet.name))
        })
    }

    fn whole(&self) -> Message {
        Message::plain(&self.0)
    }

    fn row(&self, number: u32) -> Message {
        Message::new(format!("{}, строка {number}", self.0), format!("{}, row {number}", self.0))
    }

    /// Reports the rows and columns that hold no data of the list.
    fn report(&self, sheet: &Sheet, table: &Table<'_, Key>, notes: &mut Notes) {
        mapping::hidden(sheet, table)
            .into_iter()
            .for_each(|one| notes.add(Severity::Assumed, &self.whole(), one));
        for (number, kind) in &table.skipped {
            let (ru, en) = match kind {
                Skipped::Title | Skipped::Header => ("заголовок пропущен", "a heading was skipped"),
                Skipped::Total => ("строка итога пропущена", "a row of totals was skipped"),
                Skipped::Headless => {
                    notes.add(Severity::NotTaken, &self.row(*number), mapping::headless());
                    continue;
                }
            };
            notes.remark(&self.row(*number), ru, en);
        }
        for header in table.unknown().map(quoted) {
            let (ru, en) =
                (format!("столбец {header} не используется"), format!("the column {header} is not used"));
            notes.remark(&self.whole(), ru, en);
        }
        for record in table.records.iter().filter(|record| !record.stray.is_empty()) {
            let value = quoted(&Vec::from_iter(record.stray.iter().map(|(_, text)| *text)).join(" "));
            let ru = format!("значение {value} стоит в столбце без заголовка");
            notes.not_taken(
                &self.row(record.number),
                ru,
                format!("the value {value} is in a column without a header"),
            );
        }
    }
}

fn sheets(file: &str, bytes: &[u8]) -> Result<Vec<Sheet>, Message> {
    okno_tables::read(bytes).map_err(|error| table_error(&error).about(file))
}

/// Returns true if a value may belong to a column whose header is only similar.
fn fits(key: Key, text: &str) -> bool {
    match key {
        Key::Term | Key::WorkingTerm => term_under("", false, text).is_ok(),
        Key::Fee | Key::EntityFee => fee::read(text, "").is_ok(),
        Key::TermUnit => okno_tables::is_unit(text),
        Key::Name | Key::Variant | Key::Authority | Key::Documents => text.contains(char::is_alphabetic),
        _ => true,
    }
}

fn bodies_of<'a>(sheet: &'a Sheet, mapping: &Resolved<'_, Key>) -> Vec<Table<'a, Key>> {
    let own = |key: Key| match key {
        Key::Authority => Some(Key::Name),
        _ => AUTHORITIES.iter().any(|one| one.key == key).then_some(key),
    };
    let chosen: Vec<_> = mapping.chosen.iter().map(|(header, key)| (*header, key.and_then(own))).collect();
    let mut tables = sheet.tables(&Layout {
        columns: &AUTHORITIES,
        required: &[Key::Name],
        chosen: &chosen,
        fits: &fits,
        two_rows: true,
    });
    tables.retain(|table| table.has(Key::Name));
    tables
}

/// Reads every sheet that lists services or authorities.
pub(crate) fn read(file: &str, bytes: &[u8], given: &Mapping, notes: &mut Notes) -> Result<List, Halt> {
    let (mut list, mapping) =
        (List { reading: Reading::of(&SERVICES), ..List::default() }, given.resolve(&SERVICES)?);
    let layout = Layout {
        columns: &SERVICES,
        required: &[Key::Name, Key::Variant],
        chosen: &mapping.chosen,
        fits: &fits,
        two_rows: true,
    };
    let (sheets, mut read, mut unread) = (sheets(file, bytes)?, Vec::new(), Vec::new());
    for sheet in &sheets {
        let origin = Origin::of(file, sheet);
        let (services, others): (Vec<_>, Vec<_>) = sheet
            .tables(&layout)
            .into_iter()
            .partition(|table| table.has(Key::Name) || table.has(Key::Variant));
        let bodies = bodies_of(sheet, &mapping);
        let names: Vec<_> =
            bodies.iter().flat_map(|table| &table.records).map(|record| record.raw(Key::Name)).collect();
        let named = names.iter().filter(|name| authorities::is_name_of_body(name)).count();
        if named * 2 > names.len() && !services.iter().any(|table| table.has(Key::Authority)) {
            for table in &bodies {
                list.authorities.extend(authorities_of(&origin, sheet, table, notes)?);
            }
            continue;
        }
        unread.extend(others.into_iter().map(|table| (sheet, table)));
        for table in services {
            origin.report(sheet, &table, notes);
            list.reading.add(&table, &SERVICES);
            list.names_authorities |= table.has(Key::Authority);
            list.entries.extend(services_of(&origin, &table, &mapping, &mut list.reading, notes));
            read.push(table);
        }
    }
    list.reading.expect_uncontested()?;
    for (sheet, table) in &unread {
        let place = Origin::of(file, sheet).whole();
        if read.iter().any(|other| other.resembles(table.header)) {
            notes.add(Severity::NotTaken, &place, mapping::headless());
        } else {
            notes.remark(
                &place,
                "лист пропущен: в нём нет столбца «Наименование услуги»",
                "the sheet was skipped: it has no column \"service\"",
            );
        }
    }
    list.reading
        .warnings(given)
        .into_iter()
        .for_each(|one| notes.add(Severity::Assumed, &Message::plain(&clean(file)), one));
    if read.iter().all(|table| table.records.is_empty()) && list.authorities.is_empty() {
        unread.iter().take(1).for_each(|(_, table)| list.reading.add(table, &SERVICES));
        let ru =
            "услуги не найдены: нужна строка заголовков со столбцом «Наименование услуги» и строки под ней";
        let en =
            "no services were found: expected a header row with the column \"service\", and rows under it";
        return Err(list.reading.halt(Message::new(ru, en).about(file)));
    }
    Ok(list)
}

/// Reads a list that names the files of forms.
pub(crate) fn read_index(
    file: &str,
    bytes: &[u8],
    mapping: &Mapping,
    notes: &mut Notes,
) -> Result<List, Halt> {
    let list = read(file, bytes, mapping, notes)?;
    if list.entries.iter().all(|entry| entry.form_file.is_empty()) {
        let ru = "в указателе нет столбца «Файл» с именами файлов форм";
        return Err(list.reading.halt(
            Message::new(ru, "the index has no column \"file\" with the names of the forms' files")
                .about(file),
        ));
    }
    Ok(list)
}

pub(crate) fn read_authorities(
    file: &str,
    bytes: &[u8],
    mapping: &Mapping,
    notes: &mut Notes,
) -> Result<Vec<Listed>, Halt> {
    let (mut listed, mapping) = (Vec::new(), mapping.resolve(&SERVICES)?);
    for sheet in sheets(file, bytes)? {
        for table in bodies_of(&sheet, &mapping) {
            listed.extend(authorities_of(&Origin::of(file, &sheet), &sheet, &table, notes)?);
        }
    }
    if listed.is_empty() {
        let ru = "ведомства не найдены: нужны столбцы «Наименование» и «Краткое наименование»";
        return Err(Message::new(
            ru,
            "no authorities were found: expected the columns \"name\" and \"short\"",
        )
        .about(file)
        .into());
    }
    Ok(listed)
}

fn authorities_of(
    origin: &Origin,
    sheet: &Sheet,
    table: &Table<'_, Key>,
    notes: &mut Notes,
) -> Result<Vec<Listed>, Halt> {
    let mut reading = Reading::of(&SERVICES);
    reading.add(table, &SERVICES);
    reading.expect_uncontested()?;
    reading
        .warnings(&Mapping::default())
        .into_iter()
        .for_each(|one| notes.add(Severity::Assumed, &origin.whole(), one));
    origin.report(sheet, table, notes);
    let mut listed = Vec::new();
    for record in &table.records {
        let (place, name, short) =
            (origin.row(record.number), record.text(Key::Name), record.text(Key::Short));
        if name.is_empty() {
            notes.not_taken(&place, "нет названия ведомства", "the authority has no name");
        } else {
            listed.push(Listed { place, short: if short.is_empty() { name.clone() } else { short }, name });
        }
    }
    Ok(listed)
}

/// Returns a name without the number before it, such as `12. `, or `None` if it has no number.
fn without_number(name: &str) -> Option<&str> {
    let rest = name.trim_start_matches(|letter: char| letter.is_ascii_digit());
    let words = rest.trim_start_matches(|letter: char| letter.is_ascii_digit() || ".) ".contains(letter));
    (rest.len() < name.len() && rest.starts_with(['.', ')']) && !words.is_empty()).then_some(words)
}

/// Removes the full stop at the end of a name, unless it ends an abbreviation.
fn without_full_stop(name: &str) -> &str {
    let is_word = |rest: &&str| rest.rsplit([' ', '.']).next().is_some_and(|word| word.chars().count() > 3);
    name.strip_suffix('.').filter(is_word).unwrap_or(name)
}

/// Returns true for a mark such as `-//-`, `-"-` or «то же».
fn is_ditto(text: &str) -> bool {
    match fold(text).as_str() {
        "" => text.contains("//") || text.contains(['"', '«', '»', '“', '”', '„', '〃']),
        words => ["то же", "тоже", "то же самое", "тот же", "та же", "те же", "ditto"]
            .iter()
            .any(|one| fold(one) == words),
    }
}

/// Replaces each ditto mark with the cell above it.
fn resolve_dittos(origin: &Origin, records: &mut [Record<'_, Key>], notes: &mut Notes) {
    let mut above: Vec<(Key, &str)> = Vec::new();
    for record in records {
        let place = origin.row(record.number);
        record.values.retain_mut(|(key, text)| {
            if is_ditto(text) {
                let Some((_, value)) = above.iter().find(|(one, _)| one == key) else {
                    let ru = "знак повтора стоит под пустой ячейкой";
                    notes.not_taken(&place, ru, "a ditto mark is under an empty cell");
                    // An unknown fee must not make the service free.
                    return matches!(key, Key::Fee | Key::EntityFee);
                };
                *text = *value;
            }
            true
        });
        above.clone_from(&record.values);
    }
}

/// Returns true if a name is that of a section or a body, rather than of a service.
fn is_heading(name: &str) -> bool {
    let words: Vec<String> = name.to_lowercase().split(' ').map(str::to_owned).collect();
    authorities::is_name_of_body(&words[..words.len().min(2)].join(" "))
        || name.ends_with(':')
        || ["раздел", "глава", "часть"].contains(&words[0].as_str())
        || (words.len() > 1
            && words.iter().take(3).any(|word| word.trim_end_matches(',') == "услуги")
            && words[0] != "услуги")
}

fn is_in_force(place: &Message, record: &Record<'_, Key>, notes: &mut Notes) -> bool {
    let ended = record.raw(Key::Ended);
    let all = [
        (Key::Status, Standing::of_status(record.raw(Key::Status))),
        (Key::Ended, Standing::of_ended(ended, okno_tables::values::date(ended))),
        (Key::Active, Standing::of_active(record.raw(Key::Active))),
    ];
    for (key, standing) in all {
        let severity = if standing == Standing::Void { Severity::NotTaken } else { Severity::Assumed };
        let cell = format!("{} {}", title_of(&SERVICES, &key), quoted(record.raw(key)));
        standing.message().into_iter().for_each(|one| notes.add(severity, place, one.about(&cell)));
    }
    all.iter().all(|(_, standing)| *standing != Standing::Void)
}

/// Applies the mapping's values, and leaves out the rows that describe no service in force.
fn current<'a>(
    origin: &Origin,
    table: &Table<'a, Key>,
    mapping: &Resolved<'a, Key>,
    notes: &mut Notes,
) -> Vec<Record<'a, Key>> {
    let is_bare = |record: &Record<'_, Key>| record.row.filled().count() == 1;
    let has_details = table.records.iter().any(|record| !is_bare(record));
    let mut records = table.records.clone();
    records.retain_mut(|record| {
        let (place, mut is_ignored) = (origin.row(record.number), false);
        for (key, text) in &mut record.values {
            let mapped = mapping.value(*key, text);
            (*text, is_ignored) = (mapped.unwrap_or(text), is_ignored || mapped == Some(IGNORED));
        }
        record.values.retain(|(_, text)| !text.is_empty() && !okno_tables::values::is_null(text));
        let name = record.text(Key::Name);
        let first = fold(without_number(&name).unwrap_or(&name));
        if is_ignored {
            notes.remark(&place, "строка пропущена по соответствиям", "the mapping leaves the row out");
        } else if ["утратил", "исключен ", "исключена ", "отменен "]
            .iter()
            .any(|word| format!("{first} ").starts_with(word))
        {
            notes.remark(&place, "пункт, утративший силу, пропущен", "a repealed item was skipped");
        } else if !is_in_force(&place, record, notes) {
            return false;
        } else if is_bare(record) && has_details && is_heading(&name) {
            let name = quoted(&name);
            notes.add(
                Severity::Assumed,
                &place,
                Message::new(
                    format!("{name} принято за заголовок раздела и пропущено"),
                    format!("{name} was taken for a section's heading, and skipped"),
                ),
            );
        } else {
            if is_bare(record)
                && has_details
                && table.has(Key::RowNumber)
                && !name.starts_with(char::is_lowercase)
            {
                notes.add(
                    Severity::Assumed,
                    &place,
                    Message::new(
                        "у строки нет номера: проверьте, не заголовок ли это",
                        "the row has no number: check that it is no heading",
                    ),
                );
            }
            return true;
        }
        false
    });
    records
}

fn services_of<'a>(
    origin: &Origin,
    table: &Table<'a, Key>,
    mapping: &Resolved<'a, Key>,
    reading: &mut Reading,
    notes: &mut Notes,
) -> Vec<Entry> {
    let mut records = current(origin, table, mapping, notes);
    resolve_dittos(origin, &mut records, notes);
    // The ids restore the order of a list that somebody has sorted.
    if records.iter().all(|record| record.raw(Key::Id).parse::<u64>().is_ok()) {
        records.sort_by_key(|record| record.raw(Key::Id).parse::<u64>().ok());
    }
    let numbered = records.iter().filter(|record| without_number(record.raw(Key::Name)).is_some()).count()
        * 2
        > records.len();
    let mut rows: Vec<(&Record<'_, Key>, String)> = Vec::new();
    for record in &records {
        let name = record.text(Key::Name);
        match rows.last_mut() {
            Some((first, whole)) if continues(first, record, numbered) => {
                *whole = format!("{whole} {name}");
                let ru = "строка присоединена к названию из предыдущей";
                notes.remark(
                    &origin.row(record.number),
                    ru,
                    "the row was joined to the name in the row above",
                );
            }
            _ => rows.push((record, without_number(&name).filter(|_| numbered).unwrap_or(&name).to_owned())),
        }
    }
    rows.iter()
        .filter_map(|(record, name)| entry(origin.row(record.number), (table, record), name, reading, notes))
        .collect()
}

/// Returns true if a row holds only the rest of the name that begins in the row `first`.
fn continues(first: &Record<'_, Key>, row: &Record<'_, Key>, numbered: bool) -> bool {
    let is_copied =
        |key: Key, text: &str| matches!(key, Key::Parent | Key::Authority) && first.raw(key) == text;
    let adds_nothing = row.values.iter().all(|(key, text)| match key {
        Key::Name => true,
        _ => numbered && (*key == Key::Id || is_copied(*key, text)),
    });
    let is_lower = |record: &Record<'_, Key>| record.raw(Key::Name).starts_with(char::is_lowercase);
    adds_nothing && is_lower(row) && !is_lower(first) && !first.raw(Key::Name).is_empty()
}

/// Returns true if a stray separator has moved a row's values into the next columns.
fn is_shifted(table: &Table<'_, Key>, record: &Record<'_, Key>) -> bool {
    let overflows =
        |one: &Record<'_, Key>| one.stray.iter().any(|(at, _)| table.columns.iter().all(|(_, own)| own < at));
    let is_unusual = table.records.len() == 1
        || table.records.iter().filter(|one| overflows(one)).count() * 2 <= table.records.len();
    let is_authority = |text: &str| {
        authorities::is_name_of_body(text)
            || table.records.iter().any(|other| other.raw(Key::Authority) == text)
    };
    let has_authority_as_term = [Key::Term, Key::WorkingTerm]
        .map(|key| record.raw(key))
        .iter()
        .any(|text| !text.is_empty() && !fits(Key::Term, text) && is_authority(text));
    overflows(record) && is_unusual || has_authority_as_term
}

fn entry(
    place: Message,
    (table, record): (&Table<'_, Key>, &Record<'_, Key>),
    name: &str,
    reading: &mut Reading,
    notes: &mut Notes,
) -> Option<Entry> {
    let variant = record.text(Key::Variant);
    let (name, variant) = (without_full_stop(name), without_full_stop(&variant));
    let parent_is_name = !name.is_empty() && !variant.is_empty() && fold(name) != fold(variant);
    let own_name = match variant {
        "" => name.to_owned(),
        // A variant such as «для юридических лиц» means nothing without the service's name.
        _ if parent_is_name && variant.starts_with(char::is_lowercase) => format!("{name}: {variant}"),
        _ => variant.to_owned(),
    };
    if !own_name.contains(char::is_alphabetic) || own_name.starts_with('#') {
        notes.not_taken(&place, "в строке нет названия услуги", "the row has no name of a service");
        return None;
    }
    if is_shifted(table, record) {
        notes.not_taken(
            &place,
            "значения сдвинуты на столбец вправо, и строка пропущена: проверьте лишний разделитель",
            "the values are shifted to the right, so the row was skipped: look for a stray separator",
        );
        return None;
    }
    let form_file = record.text(Key::Form);
    let code = match (record.raw(Key::Code), form_file.as_str()) {
        ("", "") => String::new(),
        ("", file) => codes::of_code(&codes::stem(file)),
        (code, _) => codes::of_code(code),
    };
    let mut draft = Draft::named(place, code, &own_name);
    draft.service.name = Some(v1::Text { ru: own_name, en: record.text(Key::English) });
    draft.service.short_name = russian(&record.text(Key::Short));
    draft.service.department = record.text(Key::Department);
    draft.service.synonyms = items(record.raw(Key::Synonyms), &[';', ',', '\n']);
    (draft.authority, draft.act) = (record.text(Key::Authority), record.text(Key::Act));
    for key in [Key::Fee, Key::EntityFee] {
        let text = record.raw(key);
        if text.trim_matches([' ', '-', '–', '—']).is_empty() {
            continue;
        }
        let refuse = |message: Message| {
            reading.add_value(title_of(&SERVICES, &key), text);
            notes.add(Severity::NotTaken, &draft.place, message.about(&quoted(text)));
        };
        let fee = fee::read(text, table.title(key)).map_err(refuse).ok()?;
        draft.fee =
            Some(draft.fee.map_or(fee, |person| fee::Fee { legal_entity: Some(fee.kopecks), ..person }));
    }
    read_documents(&mut draft, record.raw(Key::Documents), notes);
    for (key, text) in record.values.iter().filter(|(_, text)| text.contains(char::is_alphanumeric)) {
        match read_cell(&mut draft, (*key, table.title(*key), record.raw(Key::TermUnit)), text) {
            Ok(assumed) => {
                assumed.into_iter().for_each(|one| notes.add(Severity::Assumed, &draft.place, one))
            }
            Err(message) => {
                reading.add_value(title_of(&SERVICES, key), text);
                notes.add(Severity::NotTaken, &draft.place, message.about(&quoted(text)));
                // Without its list of applicants, the service would admit everybody.
                if *key == Key::Receivers {
                    return None;
                }
            }
        }
    }
    let parent = if parent_is_name { name.to_owned() } else { record.text(Key::Parent) };
    Some(Entry { draft, id: record.text(Key::Id), parent, parent_is_name, form_file })
}

/// Returns a service's values under the titles of their columns.
pub(crate) fn written(draft: &Draft) -> Vec<(&'static str, String)> {
    let (service, roubles) =
        (&draft.service, |kopecks: u64| format!("{},{:02} ₽", kopecks / 100, kopecks % 100));
    let fee = |fee: fee::Fee| {
        roubles(fee.kopecks)
            + &fee.legal_entity.map(|sum| format!("; ЮЛ {}", roubles(sum))).unwrap_or_default()
    };
    let document = |one: &v1::DocumentKind| {
        let mark = if one.need() == v1::DocumentNeed::Required { "" } else { " [не всегда]" };
        format!("{}{mark}", one.name.clone().unwrap_or_default().ru)
    };
    let cells = [
        (Key::Code, service.code.clone()),
        (Key::Name, draft.name().to_owned()),
        (Key::Parent, service.parent.clone()),
        (Key::Authority, draft.authority.clone()),
        (Key::Term, service.execution.map(|term| crate::term::describe(term).ru).unwrap_or_default()),
        (Key::Fee, draft.fee.map(fee).unwrap_or_default()),
        (Key::Receivers, Vec::from_iter(service.receivers().map(crate::migration::kind_label)).join("; ")),
        (Key::Documents, Vec::from_iter(service.documents.iter().map(document)).join("; ")),
    ];
    cells.into_iter().map(|(key, text)| (title_of(&SERVICES, &key), text)).collect()
}

pub(crate) fn no_reading() -> Reading {
    Reading::of(&SERVICES)
}
