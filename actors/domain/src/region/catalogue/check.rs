//! Validates a catalogue load, both record by record and as a whole. All problems are reported, so that the
//! files can be fixed in one pass. A single problem refuses the whole load.

use super::{
    calendar::TERM_DAYS_MAX,
    check_details,
    entity::{Catalogue, Load},
    model::{Authority, Calendar, Service, Source, Term, Text},
    process::{GROUPS_MAX, Process, REQUESTS_MAX, SEQUENTIAL_MAX, SendOrder, Wait},
};
use crate::{
    entity::Refusal,
    purpose::Purpose,
    refusal::{CATALOGUE_INVALID, refuse},
};
use jiff::civil::{Date, Weekday, date};
use std::{collections::BTreeSet, fmt, sync::Arc};

pub use okno_application::limits::CODE_MAX;
pub use okno_application::limits::NAME_MAX;

/// The maximum number of problems reported at once, about a page. Further ones are only counted.
pub const PROBLEMS_MAX: usize = 50;
/// The maximum length of a short name, act or clause, in characters. These texts appear on receipts and boards.
pub const TEXT_MAX: usize = 400;
/// The maximum number of documents, suspension reasons, holidays or moved days in a record. It is several
/// times the longest known list.
pub const LIST_MAX: usize = 100;
/// The maximum number of records of one kind in a load. It bounds validation; a commit's 256 KiB holds fewer.
pub const RECORDS_MAX: usize = 1_000;
/// The years for which a calendar can be loaded: from the current Labour Code to a sensible upper bound.
pub const YEARS: std::ops::RangeInclusive<i16> = 2002..=2100;

/// A validation error in a catalogue or module file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The file's path. Empty if the record did not come from a file.
    pub file: String,
    /// The line number in the file, from 1, if known.
    pub line: Option<usize>,
    /// The key, e.g. `service[0].execution.days`.
    pub key: String,
    pub expected: String,
    pub found: String,
}

impl Problem {
    /// Formats the problem's location as `file:line key`, omitting the unknown parts.
    pub fn location(&self) -> String {
        let mut location = self.file.clone();
        if let Some(line) = self.line {
            location.push_str(&format!(":{line}"));
        }
        if !location.is_empty() && !self.key.is_empty() {
            location.push(' ');
        }
        location.push_str(&self.key);
        location
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: expected {}, found {}", self.location(), self.expected, self.found)
    }
}

/// Returns the refusal of a load, with a detail for each problem.
pub fn refusal(problems: &[Problem]) -> Refusal {
    let mut refusal = refuse(CATALOGUE_INVALID);
    for problem in problems.iter().take(PROBLEMS_MAX) {
        let detail = format!("expected {}, found {}", problem.expected, problem.found);
        refusal.details.entry(problem.location()).or_insert(detail);
    }
    if let Some(first) = problems.first() {
        let (count, location) = (problems.len(), first.location());
        // Only the limits of a whole load have no location.
        refusal.text_ru = if location.is_empty() {
            "Каталог не загружен: за один раз принимается до 1 МБ и до 1000 файлов. Загрузите его по частям"
                .to_owned()
        } else {
            format!("Каталог не загружен, ошибок: {count}. Первая — {location}")
        };
        refusal.text_en = format!("The catalogue was not loaded, errors: {count}. The first: {first}");
    }
    refusal
}

/// A problem with its explanation for the staff who edit services.
pub(super) struct Fault {
    pub problem: Problem,
    /// The Russian sentence. It is empty for records that exist only in files, such as calendars.
    pub ru: String,
    /// The English sentence, unless it is made from the expected and found values.
    pub en: Option<String>,
}

/// Collects problems under a key prefix.
#[derive(Default)]
pub(super) struct Checker {
    prefix: String,
    pub faults: Vec<Fault>,
}

impl Checker {
    fn problem(&self, key: &str, expected: String, found: String) -> Problem {
        let key = match (self.prefix.as_str(), key) {
            (prefix, "") => prefix.to_owned(),
            ("", key) => key.to_owned(),
            (prefix, key) => format!("{prefix}.{key}"),
        };
        Problem { file: String::new(), line: None, key, expected, found }
    }

    pub fn fault(
        &mut self,
        key: &str,
        ru: impl Into<String>,
        expected: impl Into<String>,
        found: impl fmt::Display,
    ) {
        let problem = self.problem(key, expected.into(), found.to_string());
        self.faults.push(Fault { problem, ru: ru.into(), en: None });
    }

    /// Adds a fault that is already worded in both languages.
    pub fn worded(&mut self, key: &str, message: Text, expected: &str) {
        let problem = self.problem(key, expected.to_owned(), message.en.clone());
        self.faults.push(Fault { problem, ru: message.ru, en: Some(message.en) });
    }

    fn at(&mut self, key: &str, expected: impl Into<String>, found: impl fmt::Display) {
        self.fault(key, "", expected, found);
    }

    fn problems(self) -> Vec<Problem> {
        self.faults.into_iter().map(|fault| fault.problem).collect()
    }

    pub fn under(&mut self, prefix: String, run: impl FnOnce(&mut Self)) {
        let outer = std::mem::replace(&mut self.prefix, prefix);
        if !outer.is_empty() {
            self.prefix = format!("{outer}.{}", self.prefix);
        }
        run(self);
        self.prefix = outer;
    }

    pub fn text_of(&mut self, key: &str, text: &str, max: usize) {
        let length = text.chars().count();
        let ru = if text.trim().is_empty() {
            "Заполните это поле".to_owned()
        } else if length > max {
            format!("Текст слишком длинный: знаков {length}, а допускается {max}")
        } else if text.chars().any(char::is_control) {
            "Уберите переводы строк и другие служебные знаки".to_owned()
        } else {
            return;
        };
        self.fault(
            key,
            ru,
            format!("a text of 1 to {max} characters without control characters"),
            quoted(text),
        );
    }

    pub fn text(&mut self, key: &str, text: &str) {
        self.text_of(key, text, TEXT_MAX);
    }

    fn texts(&mut self, key: &str, text: &Text) {
        self.text(&format!("{key}.ru"), &text.ru);
        self.text(&format!("{key}.en"), &text.en);
    }

    /// Checks a name whose English text is optional.
    pub fn name(&mut self, key: &str, name: &Text, max: usize) {
        self.text_of(&format!("{key}.ru"), &name.ru, max);
        if !name.en.is_empty() {
            self.text_of(&format!("{key}.en"), &name.en, max);
        }
    }

    pub fn code(&mut self, key: &str, code: &str) {
        let legal = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '-' | '_');
        if code.is_empty() || code.len() > CODE_MAX || !code.chars().all(legal) {
            let ru =
                format!("Нужен код до {CODE_MAX} знаков из строчных латинских букв, цифр, «.», «-» и «_»");
            self.fault(
                key,
                ru,
                format!("a code of 1 to {CODE_MAX} of a-z, 0-9, '.', '-', '_'"),
                quoted(code),
            );
        }
    }

    pub fn list_of(&mut self, key: &str, length: usize, max: usize) {
        if length > max {
            let ru = format!("Список слишком длинный: строк {length}, а допускается {max}");
            self.fault(key, ru, format!("at most {max} entries"), length);
        }
    }

    pub fn list(&mut self, key: &str, length: usize) {
        self.list_of(key, length, LIST_MAX);
    }

    pub fn term(&mut self, key: &str, term: &Term) {
        if term.days > TERM_DAYS_MAX {
            let ru = format!("Срок не может быть больше {TERM_DAYS_MAX} дней");
            self.fault(&format!("{key}.days"), ru, format!("0 to {TERM_DAYS_MAX}"), term.days);
        }
    }

    /// Checks a source. An unverified one needs only its date.
    fn source(&mut self, key: &str, source: &Source) {
        for (name, text) in [("act", &source.act), ("clause", &source.clause), ("against", &source.against)] {
            if source.verified || !text.is_empty() {
                self.text(&format!("{key}.{name}"), text);
            }
        }
        if !(date(2020, 1, 1)..=date(2100, 12, 31)).contains(&source.checked) {
            let ru = "Укажите дату с 2020 по 2100 год";
            self.fault(&format!("{key}.checked"), ru, "a date from 2020 to 2100", source.checked);
        }
    }

    pub fn unique<'a>(&mut self, what: &str, codes: impl Iterator<Item = (String, &'a str)>) {
        let mut seen = BTreeSet::new();
        for (key, code) in codes {
            if !seen.insert(code) {
                let ru = format!("Код {} встречается дважды", quoted(code));
                self.fault(&key, ru, format!("a {what} named once"), quoted(code));
            }
        }
    }
}

/// Quotes and truncates a value for an error message.
pub(super) fn quoted(text: &str) -> String {
    const SHOWN_MAX: usize = 60;
    let cut: String = text.chars().take(SHOWN_MAX).collect();
    if cut.len() < text.len() { format!("{cut:?}…") } else { format!("{cut:?}") }
}

/// Returns all problems of applying `load` on top of the catalogue `present`.
pub fn load(load: &Load, present: &Catalogue) -> Vec<Problem> {
    faults(load, present).into_iter().map(|fault| fault.problem).collect()
}

pub(super) fn faults(load: &Load, present: &Catalogue) -> Vec<Fault> {
    let mut checker = Checker::default();
    for (kind, count) in [
        ("authority", load.authorities.len()),
        ("service", load.services.len()),
        ("calendar", load.calendars.len()),
    ] {
        if count > RECORDS_MAX {
            let ru = format!("За один раз принимается не больше {RECORDS_MAX} записей");
            checker.fault(kind, ru, format!("at most {RECORDS_MAX} records in one load"), count);
        }
    }
    if !checker.faults.is_empty() {
        return checker.faults;
    }
    for (n, authority) in load.authorities.iter().enumerate() {
        checker.under(format!("authority[{n}]"), |checker| {
            check_authority(checker, authority);
            let is_service = |code: &str| {
                present.service(code).is_some() || load.services.iter().any(|one| one.code == code)
            };
            if let Some(agreement) = &authority.agreement {
                checker.under("agreement".to_owned(), |checker| agreement.check(checker, is_service));
            }
        });
    }
    for (n, service) in load.services.iter().enumerate() {
        checker.under(format!("service[{n}]"), |checker| {
            check_service(checker, service, present);
            check_details::check(checker, service, load, present);
            let known = load.authorities.iter().any(|authority| authority.code == service.authority)
                || present.authority(&service.authority).is_some();
            if !known {
                checker.fault(
                    "authority",
                    "Такого органа нет в каталоге: выберите другой или укажите название нового",
                    "the code of an authority of this load or of the catalogue",
                    quoted(&service.authority),
                );
            }
        });
    }
    for (n, calendar) in load.calendars.iter().enumerate() {
        checker.under(format!("calendar[{n}]"), |checker| {
            check_calendar(checker, calendar);
            let country = calendar.region.is_empty()
                || load.calendars.iter().any(|other| other.region.is_empty() && other.year == calendar.year)
                || present.calendar(calendar.year, "").is_some();
            if !country {
                checker.at("year", "a year the whole country has a calendar for", calendar.year);
            }
        });
    }
    let name = |kind: &str, n: usize| format!("{kind}[{n}].code");
    checker.unique(
        "authority",
        load.authorities.iter().enumerate().map(|(n, a)| (name("authority", n), a.code.as_str())),
    );
    checker.unique(
        "service",
        load.services.iter().enumerate().map(|(n, s)| (name("service", n), s.code.as_str())),
    );
    let mut keys = BTreeSet::new();
    for (n, calendar) in load.calendars.iter().enumerate() {
        if !keys.insert(calendar.key()) {
            checker.at(&format!("calendar[{n}].year"), "one calendar for a year and region", calendar.key());
        }
    }
    checker.faults
}

fn check_authority(checker: &mut Checker, authority: &Authority) {
    checker.code("code", &authority.code);
    checker.name("name", &authority.name, NAME_MAX);
    checker.name("short", &authority.short, TEXT_MAX);
    if !authority.registry_id.is_empty() {
        checker.text("registry_id", &authority.registry_id);
    }
}

const ZERO_TERM: &str = "Укажите хотя бы один день или оставьте срок пустым";

fn check_service(checker: &mut Checker, service: &Service, present: &Catalogue) {
    checker.code("code", &service.code);
    checker.name("name", &service.name, NAME_MAX);
    checker.code("authority", &service.authority);
    let mut letters = service.group.chars();
    if !matches!((letters.next(), letters.next()), (Some('А'..='Я'), None)) {
        checker.fault(
            "group",
            "Нужна одна заглавная русская буква",
            "one upper-case Russian letter",
            quoted(&service.group),
        );
    }
    // A service that had a reserved prefix before those were refused may be reloaded unchanged.
    let unchanged = || present.service(&service.code).is_some_and(|known| known.group == service.group);
    if service.group.chars().any(Purpose::has_prefix) && !unchanged() {
        let ru = "Буквы У, С, Р и П заняты общими талонами: выберите другую";
        checker.fault("group", ru, Purpose::OTHER_PREFIXES, quoted(&service.group));
    }
    checker.term("execution", &service.execution);
    checker.term("delivery", &service.delivery);
    checker.source("source", &service.source);
    checker.source("delivery.source", &service.delivery_source);
    if service.receivers.is_empty() {
        checker.fault(
            "receivers",
            "Отметьте, кто может получить услугу",
            "at least one kind of applicant",
            "none",
        );
    }
    let distinct: BTreeSet<_> = service.receivers.iter().collect();
    if distinct.len() != service.receivers.len() {
        checker.fault("receivers", "Вид заявителя указан дважды", "each kind of applicant once", "one twice");
    }
    checker.list("documents", service.documents.len());
    checker.list("suspensions", service.suspensions.len());
    if service.documents.is_empty() {
        checker.fault("documents", "Добавьте хотя бы один документ", "at least one document", "none");
    }
    for (n, document) in service.documents.iter().enumerate() {
        checker.code(&format!("documents[{n}].code"), &document.code);
        checker.name(&format!("documents[{n}].name"), &document.name, NAME_MAX);
    }
    checker.source("documents_source", &service.documents_source);
    for (n, reason) in service.suspensions.iter().enumerate() {
        checker.code(&format!("suspensions[{n}].code"), &reason.code);
        checker.name(&format!("suspensions[{n}].name"), &reason.name, NAME_MAX);
        if let Some(longest) = &reason.longest {
            checker.term(&format!("suspensions[{n}].longest"), longest);
            if longest.days == 0 {
                checker.fault(
                    &format!("suspensions[{n}].longest.days"),
                    ZERO_TERM,
                    "at least 1, or no `longest`",
                    0,
                );
            }
        }
        checker.source(&format!("suspensions[{n}].source"), &reason.source);
    }
    let documents = service.documents.iter().enumerate();
    checker.unique("document", documents.map(|(n, d)| (format!("documents[{n}].code"), d.code.as_str())));
    let reasons = service.suspensions.iter().enumerate();
    checker.unique(
        "suspension reason",
        reasons.map(|(n, r)| (format!("suspensions[{n}].code"), r.code.as_str())),
    );
    if let Some(storage) = &service.storage {
        checker.term("storage", &storage.term);
        if storage.term.days == 0 {
            checker.fault("storage.days", ZERO_TERM, "at least 1, or no `storage`", 0);
        }
        checker.source("storage.source", &storage.source);
    }
}

/// The maximum time to wait for an answer, in milliseconds. It equals the longest service term.
const EXPIRES_MAX_MS: i64 = TERM_DAYS_MAX as i64 * crate::time::DAY_MS;

/// Returns all problems of applying `processes` on top of the catalogue `present`.
pub fn processes(processes: &[Arc<Process>], present: &Catalogue) -> Vec<Problem> {
    let mut checker = Checker::default();
    if processes.len() > RECORDS_MAX {
        checker.at("process", format!("at most {RECORDS_MAX} records in one load"), processes.len());
        return checker.problems();
    }
    let mut seen = BTreeSet::new();
    for (n, process) in processes.iter().enumerate() {
        checker.under(format!("process[{n}]"), |checker| {
            check_process(checker, process);
            if present.service(&process.service).is_none() {
                checker.at("service", "the code of a service of the catalogue", quoted(&process.service));
            }
            if !seen.insert((&process.service, &process.module)) {
                checker.at("service", "one process for a service", quoted(&process.service));
            }
            // Only other modules' codes can conflict, because this module's are replaced.
            let loaded = |module: &str| {
                processes.iter().any(|other| other.service == process.service && other.module == module)
            };
            let elsewhere: BTreeSet<&str> = present
                .processes_of(&process.service)
                .filter(|other| !loaded(&other.module))
                .chain(
                    processes
                        .iter()
                        .map(Arc::as_ref)
                        .filter(|other| other.service == process.service && other.module != process.module),
                )
                .flat_map(|other| other.asks.iter().chain(&other.claimed).map(|ask| ask.code.as_str()))
                .collect();
            for (m, ask) in process.asks.iter().enumerate() {
                if elsewhere.contains(ask.code.as_str()) {
                    checker.at(&format!("asks[{m}].code"), "a code no other module uses", quoted(&ask.code));
                }
            }
        });
    }
    checker.problems()
}

fn check_process(checker: &mut Checker, process: &Process) {
    checker.code("module", &process.module);
    if process.asks.len() > GROUPS_MAX {
        checker.at("asks", format!("at most {GROUPS_MAX} entries"), process.asks.len());
    }
    for (n, ask) in process.asks.iter().enumerate() {
        checker.under(format!("asks[{n}]"), |checker| {
            checker.code("code", &ask.code);
            checker.texts("title", &ask.title);
            if ask.requests.is_empty() || ask.requests.len() > REQUESTS_MAX {
                checker.at("requests", format!("1 to {REQUESTS_MAX} requests"), ask.requests.len());
            } else if (ask.order, ask.wait) == (SendOrder::Sequential, Wait::Any)
                && ask.requests.len() > SEQUENTIAL_MAX
            {
                let expected =
                    format!("1 to {SEQUENTIAL_MAX} requests where one after the other waits for any");
                checker.at("requests", expected, ask.requests.len());
            }
            for (m, request) in ask.requests.iter().enumerate() {
                checker.code(&format!("requests[{m}].channel"), &request.channel);
                checker.code(&format!("requests[{m}].kind"), &request.kind);
            }
            if let Some(expires_ms) = ask.expires_ms
                && !(1_000..=EXPIRES_MAX_MS).contains(&expires_ms)
            {
                checker.at("expires_ms", format!("1000 to {EXPIRES_MAX_MS}"), expires_ms);
            }
        });
    }
    let codes = process.asks.iter().enumerate();
    checker.unique("ask", codes.map(|(n, ask)| (format!("asks[{n}].code"), ask.code.as_str())));
}

fn weekend(date: Date) -> bool {
    matches!(date.weekday(), Weekday::Saturday | Weekday::Sunday)
}

fn check_calendar(checker: &mut Checker, calendar: &Calendar) {
    if !YEARS.contains(&calendar.year) {
        checker.at("year", format!("a year from {} to {}", YEARS.start(), YEARS.end()), calendar.year);
        return;
    }
    if !calendar.region.is_empty() {
        checker.code("region", &calendar.region);
    }
    checker.list("holidays", calendar.holidays.len());
    checker.list("moved", calendar.moved.len());
    checker.list("short", calendar.short.len());
    checker.source("source", &calendar.source);
    if let Some(reason) = &calendar.provisional {
        checker.text("provisional", reason);
    }
    let in_year = |date: Date| date.year() == calendar.year;
    let mut holidays = BTreeSet::new();
    for (n, holiday) in calendar.holidays.iter().enumerate() {
        let key = format!("holidays[{n}].date");
        if !in_year(holiday.date) {
            checker.at(&key, format!("a date of {}", calendar.year), holiday.date);
        }
        if !holidays.insert(holiday.date) {
            checker.at(&key, "a holiday named once", holiday.date);
        }
        checker.text(&format!("holidays[{n}].name"), &holiday.name);
    }
    let (mut from_days, mut to_days) = (BTreeSet::new(), BTreeSet::new());
    for (n, moved) in calendar.moved.iter().enumerate() {
        let (from, to) = (format!("moved[{n}].from"), format!("moved[{n}].to"));
        if !in_year(moved.from) || !weekend(moved.from) {
            checker.at(&from, format!("a Saturday or Sunday of {}", calendar.year), moved.from);
        }
        if !from_days.insert(moved.from) {
            checker.at(&from, "a day off moved once", moved.from);
        }
        if !in_year(moved.to) || weekend(moved.to) || holidays.contains(&moved.to) {
            checker.at(&to, format!("a day of {} that would work otherwise", calendar.year), moved.to);
        }
        if !to_days.insert(moved.to) {
            checker.at(&to, "a day made off once", moved.to);
        }
    }
    let mut short = BTreeSet::new();
    for (n, &day) in calendar.short.iter().enumerate() {
        let off =
            holidays.contains(&day) || to_days.contains(&day) || (weekend(day) && !from_days.contains(&day));
        if !in_year(day) || off || !short.insert(day) {
            checker.at(
                &format!("short[{n}]"),
                format!("a working day of {}, named once", calendar.year),
                day,
            );
        }
    }
}
