//! Parses and validates the catalogue's TOML files into a [`Load`]. It does no I/O: it takes texts and
//! returns records or problems.
//!
//! Any file may contain `[[authority]]`, `[[service]]` and `[[calendar]]` tables; the split into files is
//! only for convenience. An unknown key is an error, so that a misspelt `delivery` does not silently mean "no
//! delivery". The format is described in `ops/catalogue/README.md`.

use super::{
    check::{self, Problem, quoted},
    entity::{Catalogue, Load},
    model::{Authority, Calendar, Holiday, MovedDay, Source, Text},
    service_file::ServiceV1,
};
use jiff::civil::Date;
use serde::Deserialize;
use std::{ops::Range, sync::Arc};
use toml::de::{DeTable, DeValue};

/// The only version of the file format so far; each file states it.
pub const FORMAT: u32 = 1;
/// The maximum number of files in one load. The shipped catalogue has about twenty.
pub const FILES_MAX: usize = 1_000;
/// The maximum total size of the files, including comments and indentation. It is four times the size of a
/// commit.
pub const BYTES_MAX: usize = 1 << 20;

/// The text of a source file. Its path is used only in messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourceFile {
    pub path: String,
    pub text: String,
}

impl SourceFile {
    pub fn new(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self { path: path.into(), text: text.into() }
    }
}

/// Parses and validates files to be loaded on top of `present`. Returns either all records or all problems.
pub fn read(files: &[SourceFile], present: &Catalogue) -> Result<Load, Vec<Problem>> {
    let whole = |expected: String, found: usize| {
        vec![Problem {
            file: String::new(),
            line: None,
            key: String::new(),
            expected,
            found: found.to_string(),
        }]
    };
    if files.len() > FILES_MAX {
        return Err(whole(format!("at most {FILES_MAX} files"), files.len()));
    }
    let bytes = files.iter().map(|file| file.text.len()).sum::<usize>();
    if bytes > BYTES_MAX {
        return Err(whole(format!("at most {BYTES_MAX} bytes in all files of one load"), bytes));
    }
    let mut read = Reader::default();
    for file in files {
        read.file(file);
    }
    read.finish(present)
}

/// The source of a record in the load: its file, and its index in that file's list.
struct Location<'a> {
    file: &'a SourceFile,
    n: usize,
}

#[derive(Default)]
struct Reader<'a> {
    load: Load,
    authorities: Vec<Location<'a>>,
    services: Vec<Location<'a>>,
    calendars: Vec<Location<'a>>,
    problems: Vec<Problem>,
}

impl<'a> Reader<'a> {
    fn file(&mut self, file: &'a SourceFile) {
        let parsed: FileV1 = match toml::from_str(&file.text) {
            Ok(parsed) => parsed,
            Err(error) => {
                self.problems.push(syntax(file, &error));
                return;
            }
        };
        if parsed.format != FORMAT {
            self.problem(file, "format", format!("{FORMAT}"), parsed.format.to_string());
            return;
        }
        for (n, authority) in parsed.authority.into_iter().enumerate() {
            let authority = Arc::new(authority.into());
            // Each exported service carries its authority.
            let mut earlier = self.authorities.iter().zip(&self.load.authorities);
            if !earlier.any(|(at, known)| at.file != file && *known == authority) {
                self.authorities.push(Location { file, n });
                self.load.authorities.push(authority);
            }
        }
        for (n, service) in parsed.service.into_iter().enumerate() {
            self.services.push(Location { file, n });
            let (service, form) = service.into_parts();
            self.load.add_service(service, &form);
        }
        for (n, calendar) in parsed.calendar.into_iter().enumerate() {
            let stated = calendar.working_days;
            let calendar = Calendar::from(calendar);
            if let Some(stated) = stated {
                let key = format!("calendar[{n}].working_days");
                let (working, ..) = calendar.counts();
                if !calendar.region.is_empty() {
                    self.problem(
                        file,
                        &key,
                        "no such key in a region's calendar".to_owned(),
                        stated.to_string(),
                    );
                } else if working != stated {
                    self.problem(
                        file,
                        &key,
                        format!("{working}, as the days listed give"),
                        stated.to_string(),
                    );
                }
            }
            self.calendars.push(Location { file, n });
            self.load.calendars.push(Arc::new(calendar));
        }
    }

    fn problem(&mut self, file: &SourceFile, key: &str, expected: String, found: String) {
        let line = line_of(&file.text, key);
        self.problems.push(Problem { file: file.path.clone(), line, key: key.to_owned(), expected, found });
    }

    fn finish(mut self, present: &Catalogue) -> Result<Load, Vec<Problem>> {
        // Validation numbers records across the whole load, but messages must number them within their file.
        for problem in check::load(&self.load, present) {
            match self.place(&problem.key) {
                Some((file, key)) => self.problem(file, &key, problem.expected, problem.found),
                None => self.problems.push(problem),
            }
        }
        if self.problems.is_empty() { Ok(self.load) } else { Err(self.problems) }
    }

    fn place(&self, key: &str) -> Option<(&'a SourceFile, String)> {
        let (kind, rest) = key.split_once('[')?;
        let (n, rest) = rest.split_once(']')?;
        let places = match kind {
            "authority" => &self.authorities,
            "service" => &self.services,
            "calendar" => &self.calendars,
            _ => return None,
        };
        let place = places.get(n.parse::<usize>().ok()?)?;
        Some((place.file, format!("{kind}[{}]{rest}", place.n)))
    }
}

pub(crate) fn syntax(file: &SourceFile, error: &toml::de::Error) -> Problem {
    let span = error.span();
    let found = span
        .as_ref()
        .and_then(|span| file.text.get(span.clone()))
        .map_or_else(|| "something else".to_owned(), quoted);
    let line = span.as_ref().map(|span| line_at(&file.text, span.start));
    let key = span.and_then(|span| key_at(&file.text, span.start)).unwrap_or_default();
    let cause = okno_toml_errors::TomlError::new(&file.text, error).english;
    // A problem prints the wrong value itself.
    let expected = match cause.rsplit_once(", expected ") {
        Some((start, wanted)) if start.starts_with("invalid ") => wanted.to_owned(),
        _ if toml::de::DeTable::parse(&file.text).is_err() => format!("valid TOML ({cause})"),
        _ => cause,
    };
    Problem { file: file.path.clone(), line, key, expected, found }
}

fn line_at(text: &str, offset: usize) -> usize {
    text.bytes().take(offset).filter(|&byte| byte == b'\n').count() + 1
}

/// Returns the line number of a key such as `service[0].execution.days`, or of the nearest enclosing table if
/// the key is absent.
pub(crate) fn line_of(text: &str, key: &str) -> Option<usize> {
    let document = DeTable::parse(text).ok()?;
    let mut span: Option<Range<usize>> = None;
    let mut table: Option<&DeTable<'_>> = Some(document.get_ref());
    for step in key.split('.') {
        let (name, index) = match step.split_once('[') {
            Some((name, rest)) => (name, Some(rest.trim_end_matches(']').parse::<usize>().ok()?)),
            None => (step, None),
        };
        let Some((key, found)) = table.and_then(|table| table.iter().find(|(key, _)| key.get_ref() == name))
        else {
            break;
        };
        span = Some(key.span());
        let mut value = found.get_ref();
        if let Some(index) = index {
            let Some(item) = value.as_array().and_then(|array| array.get(index)) else { break };
            span = Some(item.span());
            value = item.get_ref();
        }
        table = value.as_table();
    }
    span.map(|span| line_at(text, span.start))
}

/// Returns the key whose value contains a byte offset, for parser errors that give only a position.
fn key_at(text: &str, offset: usize) -> Option<String> {
    let document = DeTable::parse(text).ok()?;
    let mut path = String::new();
    let mut table = document.get_ref();
    loop {
        let around = |span: Range<usize>| span.start <= offset && offset <= span.end;
        let (key, value) = table.iter().find(|(key, value)| around(key.span()) || within(value, offset))?;
        if !path.is_empty() {
            path.push('.');
        }
        path.push_str(key.get_ref());
        let mut inner = value.get_ref();
        if let DeValue::Array(array) = inner
            && let Some((n, item)) = array.iter().enumerate().find(|(_, item)| within(item, offset))
        {
            path.push_str(&format!("[{n}]"));
            inner = item.get_ref();
        }
        match inner {
            DeValue::Table(next)
                if next.iter().any(|(key, value)| around(key.span()) || within(value, offset)) =>
            {
                table = next
            }
            _ => return Some(path),
        }
    }
}

/// Returns true if the offset is within the value. A table's own span covers only its header, so its entries
/// are checked too.
fn within(value: &toml::Spanned<DeValue<'_>>, offset: usize) -> bool {
    let span = value.span();
    if span.start <= offset && offset <= span.end {
        return true;
    }
    match value.get_ref() {
        DeValue::Array(array) => array.iter().any(|item| within(item, offset)),
        DeValue::Table(table) => table.iter().any(|(key, value)| {
            let span = key.span();
            (span.start <= offset && offset <= span.end) || within(value, offset)
        }),
        _ => false,
    }
}

// ---- the file format, version 1 ----

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    format: u32,
    #[serde(default)]
    authority: Vec<AuthorityV1>,
    #[serde(default)]
    service: Vec<ServiceV1>,
    #[serde(default)]
    calendar: Vec<CalendarV1>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TextV1 {
    pub ru: String,
    pub en: String,
}

impl From<TextV1> for Text {
    fn from(text: TextV1) -> Self {
        Text { ru: text.ru, en: text.en }
    }
}

/// A name whose English text is optional.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NameV1 {
    ru: String,
    #[serde(default)]
    en: String,
}

impl From<NameV1> for Text {
    fn from(name: NameV1) -> Self {
        Text { ru: name.ru, en: name.en }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SourceV1 {
    #[serde(default)]
    act: String,
    #[serde(default)]
    clause: String,
    checked: DateV1,
    #[serde(default)]
    against: String,
    verified: bool,
}

impl From<SourceV1> for Source {
    fn from(source: SourceV1) -> Self {
        Source {
            act: source.act,
            clause: source.clause,
            checked: source.checked.0,
            against: source.against,
            verified: source.verified,
        }
    }
}

/// A bare TOML date: `2026-01-09`.
pub(super) struct DateV1(pub Date);

impl<'de> Deserialize<'de> for DateV1 {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        use serde::de::Error as _;
        let written = toml::value::Datetime::deserialize(deserializer)?;
        let (Some(date), None, None) = (written.date, written.time, written.offset) else {
            return Err(D::Error::custom("expected a date without a time, such as 2026-01-09"));
        };
        let fields = (i16::try_from(date.year), i8::try_from(date.month), i8::try_from(date.day));
        let (Ok(year), Ok(month), Ok(day)) = fields else {
            return Err(D::Error::custom("expected a date such as 2026-01-09"));
        };
        Date::new(year, month, day)
            .map(DateV1)
            .map_err(|_| D::Error::custom("expected a date such as 2026-01-09"))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AuthorityV1 {
    code: String,
    name: NameV1,
    short: NameV1,
    agreement: Option<super::agreement::AgreementV1>,
    #[serde(default)]
    registry_id: String,
}

impl From<AuthorityV1> for Authority {
    fn from(authority: AuthorityV1) -> Self {
        Authority {
            code: authority.code,
            name: authority.name.into(),
            short: authority.short.into(),
            agreement: authority.agreement.map(|one| Box::new(one.into())),
            registry_id: authority.registry_id,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct HolidayV1 {
    date: DateV1,
    name: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MovedV1 {
    from: DateV1,
    to: DateV1,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CalendarV1 {
    year: i16,
    #[serde(default)]
    region: String,
    /// The published number of working days in the year. It is checked against the listed days.
    working_days: Option<u16>,
    provisional: Option<String>,
    source: SourceV1,
    #[serde(default)]
    holidays: Vec<HolidayV1>,
    #[serde(default)]
    moved: Vec<MovedV1>,
    #[serde(default)]
    short: Vec<DateV1>,
}

impl From<CalendarV1> for Calendar {
    fn from(calendar: CalendarV1) -> Self {
        Calendar {
            year: calendar.year,
            region: calendar.region,
            holidays: calendar
                .holidays
                .into_iter()
                .map(|h| Holiday { date: h.date.0, name: h.name })
                .collect(),
            moved: calendar.moved.into_iter().map(|m| MovedDay { from: m.from.0, to: m.to.0 }).collect(),
            short: calendar.short.into_iter().map(|day| day.0).collect(),
            source: calendar.source.into(),
            provisional: calendar.provisional,
        }
    }
}
