//! The templates of one module: compiled once, run within bounds. In `*.xml` every value is escaped.

use crate::{Error, error::one_line};
use minijinja::{AutoEscape, Environment, ErrorKind, Output, State, UndefinedBehavior, Value};
use std::{io, path::Path};

pub(crate) const TEMPLATE_BYTES_MAX: u64 = 256 * 1024;
/// Limit on a template's output. A channel message body has at most 64 KiB, and escaping can turn one byte
/// into six.
const OUTPUT_BYTES_MAX: usize = 1024 * 1024;
/// Limit on the instructions of one run. A page of a hundred charges takes about ten thousand.
const FUEL: u64 = 1_000_000;
/// Depth of macros and loops, as the engine counts it: safe on a thread with 2 MiB of stack.
const DEPTH_MAX: usize = 60;

#[derive(Debug)]
pub(crate) struct Templates(Environment<'static>);

impl Templates {
    /// Compiles every `*.xml` and `*.j2` file in the folder, so that they can include each other.
    pub fn of(folder: &Path) -> Result<Self, Error> {
        let mut engine = Environment::new();
        engine.set_debug(false);
        engine.set_fuel(Some(FUEL));
        engine.set_recursion_limit(DEPTH_MAX);
        engine.set_undefined_behavior(UndefinedBehavior::SemiStrict);
        engine.set_auto_escape_callback(|name| {
            if name.ends_with(".xml") { AutoEscape::Html } else { AutoEscape::None }
        });
        engine.set_formatter(escaped);
        engine.add_function("fail", |why: String| Err::<Value, _>(failure(why)));
        engine.add_filter("day", day);
        engine.add_filter("instant", instant);
        engine.add_filter("next_day", next_day);
        engine.add_filter("rubles", rubles);
        engine.add_filter("digits", |text: &str| digits(text));
        engine.add_filter("snils", snils);
        for path in crate::entries(folder)? {
            let Some(name) = path.file_name().and_then(|name| name.to_str()) else { continue };
            if name.ends_with(".xml") || name.ends_with(".j2") {
                let source = okno_client::text::read_text(&path, TEMPLATE_BYTES_MAX);
                let source = source.map_err(|error| Error::at(&path, error))?;
                engine
                    .add_template_owned(name.to_owned(), source)
                    .map_err(|error| Error::at(&path, error))?;
            }
        }
        Ok(Self(engine))
    }

    pub fn has(&self, name: &str) -> bool {
        self.0.get_template(name).is_ok()
    }

    /// Renders an XML template and removes its line breaks and indentation.
    pub fn write(&self, name: &str, context: Value) -> Result<String, Error> {
        let text = self.run(name, context).map_err(Error::Fields)?;
        let mut xml = String::with_capacity(text.len());
        // Line breaks in values are escaped, so these are the template's own.
        for line in text.lines().map(|line| line.trim_matches([' ', '\t'])).filter(|line| !line.is_empty()) {
            if !(xml.is_empty() || xml.ends_with('>') || line.starts_with(['<', '>'])) {
                xml.push(' ');
            }
            xml.push_str(line);
        }
        Ok(xml)
    }

    /// Renders a template. The error gives the cause and the template line.
    pub fn run(&self, name: &str, context: Value) -> Result<String, String> {
        let mut output = Bounded(Vec::new());
        let template = self.0.get_template(name).map_err(|error| error.to_string())?;
        match template.render_captured_to(context, &mut output) {
            Ok(_) => Ok(String::from_utf8_lossy(&output.0).into_owned()),
            Err(error) => Err(describe_error(&error)),
        }
    }
}

fn describe_error(error: &minijinja::Error) -> String {
    let mut error = error;
    while let Some(cause) = std::error::Error::source(error).and_then(|cause| cause.downcast_ref()) {
        error = cause;
    }
    let what = match (error.kind(), error.detail()) {
        (ErrorKind::OutOfFuel, _) => format!("шаблон делает больше {FUEL} шагов"),
        (ErrorKind::WriteFailure, _) => format!("получается больше {OUTPUT_BYTES_MAX} байт"),
        (ErrorKind::UndefinedError, _) => "нет значения".to_owned(),
        (_, Some(detail)) => one_line(detail, 300),
        (kind, None) => kind.to_string(),
    };
    match (error.name(), error.line()) {
        (Some(name), Some(line)) => format!("{what} ({name}:{line})"),
        _ => what,
    }
}

pub(crate) fn failure(why: impl Into<String>) -> minijinja::Error {
    minijinja::Error::new(ErrorKind::InvalidOperation, why.into())
}

fn escaped(out: &mut Output<'_>, state: &mut State<'_, '_>, value: &Value) -> Result<(), minijinja::Error> {
    if value.is_none() || value.is_undefined() {
        return Err(ErrorKind::UndefinedError.into());
    }
    if value.kind() == minijinja::value::ValueKind::Bool {
        return Ok(out.write_str(if value.is_true() { "true" } else { "false" })?);
    }
    let text = value.to_string();
    if matches!(state.auto_escape(), AutoEscape::None) || value.is_safe() {
        return Ok(out.write_str(&text)?);
    }
    for c in text.chars() {
        match c {
            '&' => out.write_str("&amp;"),
            '<' => out.write_str("&lt;"),
            '>' => out.write_str("&gt;"),
            '"' => out.write_str("&quot;"),
            '\'' => out.write_str("&apos;"),
            '\t' | '\n' | '\r' => write!(out, "&#{};", u32::from(c)),
            '\0'..' ' | '\u{fffe}' | '\u{ffff}' => {
                return Err(failure(format!("знак U+{:04X} нельзя передать в XML", u32::from(c))));
            }
            _ => out.write_str(c.encode_utf8(&mut [0; 4])),
        }?;
    }
    Ok(())
}

fn date(text: &str) -> Result<jiff::civil::Date, minijinja::Error> {
    let day = text.get(..10).and_then(|day| day.parse().ok());
    day.ok_or_else(|| failure(format!("«{}» — не дата", one_line(text, 40))))
}

/// Formats `2026-12-25…` as `25.12.2026`; empty input stays empty.
pub(crate) fn day(text: &str) -> Result<String, minijinja::Error> {
    if text.is_empty() { Ok(String::new()) } else { Ok(date(text)?.strftime("%d.%m.%Y").to_string()) }
}

/// Returns the milliseconds since 1970. A time without a zone is Moscow's.
fn instant(text: &str) -> Result<i64, minijinja::Error> {
    let at = text.parse().or_else(|_| format!("{text}+03:00").parse());
    at.map(jiff::Timestamp::as_millisecond)
        .map_err(|_| failure(format!("«{}» — не время", one_line(text, 40))))
}

fn next_day(text: &str) -> Result<String, minijinja::Error> {
    date(text)?.tomorrow().map(|day| day.to_string()).map_err(|error| failure(error.to_string()))
}

/// Formats kopecks as `1 250,50 ₽`; empty input stays empty.
fn rubles(kopecks: &Value) -> Result<String, minijinja::Error> {
    let text = kopecks.to_string();
    if text.is_empty() {
        return Ok(text);
    }
    let kopecks: i64 =
        text.trim().parse().map_err(|_| failure(format!("«{}» — не сумма", one_line(&text, 40))))?;
    Ok(format!("{}\u{a0}₽", okno_text::written_sum(kopecks)))
}

fn digits(text: &str) -> String {
    text.chars().filter(char::is_ascii_digit).collect()
}

/// Formats a СНИЛС as `000-000-000 00`. Fails unless it has eleven digits.
fn snils(text: &str) -> Result<String, minijinja::Error> {
    match digits(text) {
        all if all.len() == 11 => Ok(format!("{}-{}-{} {}", &all[..3], &all[3..6], &all[6..9], &all[9..])),
        _ => Err(failure("в СНИЛС должно быть 11 цифр")),
    }
}

struct Bounded(Vec<u8>);

impl io::Write for Bounded {
    fn write(&mut self, more: &[u8]) -> io::Result<usize> {
        if self.0.len() + more.len() > OUTPUT_BYTES_MAX {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.0.extend_from_slice(more);
        Ok(more.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
