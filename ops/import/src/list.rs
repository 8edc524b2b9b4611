//! Reads lists of services and of authorities from a table's sheets.

use crate::{
    Message, Severity,
    authorities::{self, Listed},
    codes, documents, fee,
    input::table_error,
    plan::{Draft, russian},
    report::{Notes, quoted},
    term::{is_in_months, parse_group, term_in},
};
use okno_proto::v1::{self, DayKind, ReceiverKind};
use okno_search::Situation;
use okno_tables::{
    Column, Record, Sheet, Skipped, Table,
    values::{clean, fold},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Key {
    Name,
    Variant,
    Short,
    English,
    Code,
    Id,
    RowNumber,
    Parent,
    Authority,
    Department,
    Term,
    WorkingTerm,
    Act,
    Group,
    Fee,
    Synonyms,
    Situations,
    RegistryIds,
    Documents,
    Receivers,
    Form,
}

const fn column(key: Key, headers: &'static [&'static str]) -> Column<Key> {
    Column { key, headers }
}

const SHORT: Column<Key> =
    column(Key::Short, &["short", "short name", "кратк*", "сокращ*", "наименование кратк*", "аббревиатура"]);
const ROW_NUMBER: Column<Key> = column(Key::RowNumber, &["n", "no", "номер п", "n п", "пп"]);

/// The headers of a list of services. docs/administrator/import.md lists the main ones.
const SERVICES: [Column<Key>; 21] = [
    column(
        Key::Name,
        &[
            "service",
            "services",
            "service name",
            "name",
            "title",
            "caption",
            "услуга",
            "услуги",
            "наименование",
            "название",
            "наименование услуг*",
            "название услуг*",
            "полное наименование",
            "полное название",
            "государственн* услуг*",
            "муниципальн* услуг*",
            "перечень услуг",
        ],
    ),
    column(
        Key::Variant,
        &[
            "variant",
            "subservice",
            "вариант*",
            "подуслуг*",
            "наименование подуслуг*",
            "наименование вариант*",
            "цель обращения",
        ],
    ),
    SHORT,
    column(Key::English, &["name en", "english", "наименование английск*", "название английск*"]),
    column(Key::Code, &["code", "service code", "код", "код услуги"]),
    column(Key::Id, &["id", "service id", "ид", "идентификатор"]),
    ROW_NUMBER,
    column(
        Key::Parent,
        &["parent", "parent id", "родител*", "основная услуга", "код родител*", "код основной услуги"],
    ),
    column(
        Key::Authority,
        &[
            "authority",
            "agency",
            "ведомство",
            "орган",
            "огв",
            "оив",
            "омсу",
            "организация",
            "наименование орган*",
            "наименование орган* услуг*",
            "наименование ведомства",
            "ответственн* орган*",
            "уполномоченн* орган*",
            "поставщик",
        ],
    ),
    column(Key::Department, &["department", "подразделение", "отдел"]),
    column(Key::Term, &["term", "days", "срок", "сроки"]),
    column(Key::WorkingTerm, &["term working", "working days", "срок раб*", "сроки раб*"]),
    column(Key::Act, &["act", "нпа", "регламент", "административный регламент", "нормативн* акт*"]),
    column(Key::Group, &["ticket group", "letter", "буква", "группа талон*"]),
    column(
        Key::Fee,
        &[
            "fee",
            "пошлина",
            "госпошлина",
            "государственная пошлина",
            "плата",
            "стоимость",
            "размер платы",
            "размер госпошлины",
        ],
    ),
    column(Key::Synonyms, &["synonyms", "синонимы", "ключевые слова"]),
    column(Key::Situations, &["situations", "life situations", "жизненная ситуация", "жизненные ситуации"]),
    column(
        Key::RegistryIds,
        &[
            "registry",
            "фргу",
            "код фргу",
            "id фргу",
            "идентификатор фргу",
            "реестровый номер",
            "номер реестр*",
        ],
    ),
    column(Key::Documents, &["documents", "документы", "перечень документов", "необходимые документы"]),
    column(
        Key::Receivers,
        &[
            "receivers",
            "applicants",
            "заявители",
            "получатели",
            "категори* заявител*",
            "категори* получател*",
        ],
    ),
    column(Key::Form, &["form", "form schema", "schema", "file", "файл", "схема"]),
];

const AUTHORITIES: [Column<Key>; 3] = [
    column(
        Key::Name,
        &[
            "name",
            "full name",
            "authority",
            "наименование",
            "название",
            "полное",
            "ведомство",
            "орган",
            "организация",
        ],
    ),
    SHORT,
    ROW_NUMBER,
];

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
    fn report(&self, table: &Table<'_, Key>, notes: &mut Notes) {
        for (number, kind) in &table.skipped {
            let (ru, en) = match kind {
                Skipped::Title | Skipped::Header => ("заголовок пропущен", "a heading was skipped"),
                Skipped::Total => ("строка итога пропущена", "a row of totals was skipped"),
            };
            notes.remark(&self.row(*number), ru, en);
        }
        for header in table.unknown.iter().map(|header| quoted(header)) {
            let (ru, en) =
                (format!("столбец {header} не используется"), format!("the column {header} is not used"));
            notes.remark(&self.whole(), ru, en);
        }
        for record in table.records.iter().filter(|record| !record.stray.is_empty()) {
            let value = quoted(&record.stray.join(" "));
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

/// Reads every sheet that lists services or authorities.
pub(crate) fn read(file: &str, bytes: &[u8], notes: &mut Notes) -> Result<List, Message> {
    let mut list = List::default();
    for sheet in sheets(file, bytes)? {
        let origin = Origin::of(file, &sheet);
        let services = sheet.table(&SERVICES, &[Key::Name, Key::Variant]);
        let bodies = sheet.table(&AUTHORITIES, &[Key::Name]).filter(|table| {
            let named =
                table.records.iter().filter(|record| authorities::is_name_of_body(record.raw(Key::Name)));
            named.count() * 2 > table.records.len()
                && !services.as_ref().is_some_and(|table| table.has(Key::Authority))
        });
        if let Some(table) = bodies {
            list.authorities.extend(authorities_of(&origin, &table, notes));
        } else if let Some(table) = services {
            origin.report(&table, notes);
            list.names_authorities |= table.has(Key::Authority);
            list.entries.extend(services_of(&origin, table.records, notes));
        } else {
            notes.remark(
                &origin.whole(),
                "лист пропущен: в нём нет столбца «Наименование услуги»",
                "the sheet was skipped: it has no column \"service\"",
            );
        }
    }
    if list.entries.is_empty() && list.authorities.is_empty() {
        let ru =
            "услуги не найдены: нужна строка заголовков со столбцом «Наименование услуги» и строки под ней";
        let en =
            "no services were found: expected a header row with the column \"service\", and rows under it";
        return Err(Message::new(ru, en).about(file));
    }
    Ok(list)
}

/// Reads a list that names the files of forms.
pub(crate) fn read_index(file: &str, bytes: &[u8], notes: &mut Notes) -> Result<Vec<Entry>, Message> {
    let entries = read(file, bytes, notes)?.entries;
    if entries.iter().all(|entry| entry.form_file.is_empty()) {
        let ru = "в указателе нет столбца «Файл» с именами файлов форм";
        return Err(Message::new(ru, "the index has no column \"file\" with the names of the forms' files")
            .about(file));
    }
    Ok(entries)
}

pub(crate) fn read_authorities(file: &str, bytes: &[u8], notes: &mut Notes) -> Result<Vec<Listed>, Message> {
    let mut listed = Vec::new();
    for sheet in sheets(file, bytes)? {
        if let Some(table) = sheet.table(&AUTHORITIES, &[Key::Name]) {
            listed.extend(authorities_of(&Origin::of(file, &sheet), &table, notes));
        }
    }
    if listed.is_empty() {
        let ru = "ведомства не найдены: нужны столбцы «Наименование» и «Краткое наименование»";
        return Err(Message::new(
            ru,
            "no authorities were found: expected the columns \"name\" and \"short\"",
        )
        .about(file));
    }
    Ok(listed)
}

fn authorities_of(origin: &Origin, table: &Table<'_, Key>, notes: &mut Notes) -> Vec<Listed> {
    origin.report(table, notes);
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
    listed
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
                    return *key == Key::Fee;
                };
                *text = *value;
            }
            true
        });
        above.clone_from(&record.values);
    }
}

fn services_of(origin: &Origin, mut records: Vec<Record<'_, Key>>, notes: &mut Notes) -> Vec<Entry> {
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
    rows.iter().filter_map(|(record, name)| entry(origin.row(record.number), record, name, notes)).collect()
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

fn entry(place: Message, record: &Record<'_, Key>, name: &str, notes: &mut Notes) -> Option<Entry> {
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
    let fee = record.raw(Key::Fee);
    if !fee.trim_matches([' ', '-', '–', '—']).is_empty() {
        let refuse =
            |message: Message| notes.add(Severity::NotTaken, &draft.place, message.about(&quoted(fee)));
        draft.fee = Some(fee::read(fee).map_err(refuse).ok()?);
    }
    read_documents(&mut draft, record.raw(Key::Documents), notes);
    for (key, text) in record.values.iter().filter(|(_, text)| text.contains(char::is_alphanumeric)) {
        if let Err(message) = read_cell(&mut draft, *key, text) {
            notes.add(Severity::NotTaken, &draft.place, message.about(&quoted(text)));
        } else if matches!(key, Key::Term | Key::WorkingTerm) && is_in_months(text) {
            let message = Message::new(
                "месяц принят за 30 календарных дней, срок помечен как непроверенный",
                "a month is taken as 30 calendar days, and the term is marked unverified",
            );
            notes.add(Severity::Assumed, &draft.place, message);
        }
    }
    let parent = if parent_is_name { name.to_owned() } else { record.text(Key::Parent) };
    Some(Entry { draft, id: record.text(Key::Id), parent, parent_is_name, form_file })
}

fn read_documents(draft: &mut Draft, text: &str, notes: &mut Notes) {
    let mut names = items(text, &[';', '\n']);
    if let [line] = names.as_slice()
        && line.contains(',')
    {
        names = documents::split_at_commas(line);
        let message = Message::new(
            "документы разделены запятыми, а запятая бывает и в названии: проверьте перечень или разделите его знаком «;»",
            "the documents are separated by commas, which names may also contain: check the list, or separate it with \";\"",
        );
        notes.add(Severity::Assumed, &draft.place, message);
    }
    for name in names.iter().filter(|name| name.contains(char::is_alphanumeric)) {
        let name = without_full_stop(documents::without_marker(name));
        documents::add(&mut draft.service.documents, &codes::of_name(name, &[]), name, true);
    }
}

/// Reads life situations by their names or codes, and returns the codes.
fn situations(text: &str) -> Result<Vec<String>, Message> {
    let code = |name: &String| Situation::named(name).map(|situation| situation.code.to_owned());
    let codes: Option<Vec<String>> = items(text, &[';', ',', '\n']).iter().map(code).collect();
    codes.ok_or_else(|| {
        Message::new(
            "такой жизненной ситуации нет: напишите её так, как она называется в редакторе услуг",
            "there is no such life situation: write it as the editor of services names it",
        )
    })
}

/// Reads a cell whose value may be invalid.
fn read_cell(draft: &mut Draft, key: Key, text: &str) -> Result<(), Message> {
    let service = &mut draft.service;
    match key {
        Key::Term => service.execution = Some(term_in(text, DayKind::Calendar)?),
        Key::WorkingTerm => service.execution = Some(term_in(text, DayKind::Working)?),
        Key::Group => service.ticket_group = parse_group(text)?,
        Key::RegistryIds if text.contains(['E', 'e', 'Е']) && text.contains(['.', ',', '+']) => {
            return Err(Message::new(
                "таблица округлила номер: задайте столбцу текстовый формат и введите номер заново",
                "the spreadsheet has rounded the id: format the column as text and enter the id again",
            ));
        }
        Key::RegistryIds => service.registry_ids = items(text, &[';', ',', '\n', ' ']),
        Key::Receivers => service.receivers = receivers(text)?,
        Key::Situations => service.situations = situations(text)?,
        _ => {}
    }
    Ok(())
}

/// Splits a cell into its distinct items.
fn items(text: &str, separators: &[char]) -> Vec<String> {
    let mut seen = std::collections::BTreeSet::new();
    let items = text.split(separators).map(|item| clean(item.trim().trim_start_matches(['-', '–', '•'])));
    items.filter(|item| !item.is_empty() && seen.insert(fold(item))).collect()
}

fn receivers(text: &str) -> Result<Vec<i32>, Message> {
    let kinds: [(&[&str], ReceiverKind); 4] = [
        (&["физ", "фл", "граждане", "person"], ReceiverKind::Person),
        (&["физ", "фл", "иностран", "person"], ReceiverKind::NonCitizen),
        (&["ип", "индивид", "предприним", "sole"], ReceiverKind::SoleTrader),
        (&["юр", "юл", "организац", "legal"], ReceiverKind::LegalEntity),
    ];
    let text = fold(text);
    let is_named = |stem: &&str| text.split(' ').any(|word| word.starts_with(&fold(stem)));
    let found: Vec<i32> = kinds
        .iter()
        .filter(|(stems, _)| stems.iter().any(is_named))
        .map(|(_, kind)| (*kind).into())
        .collect();
    if found.is_empty() {
        return Err(Message::new(
            "заявителей обозначают так: ФЛ, ИП, ЮЛ",
            "applicants are written as: person, sole trader, legal entity",
        ));
    }
    Ok(found)
}
