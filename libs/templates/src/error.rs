//! Template errors, worded for the template's author.

use minijinja::ErrorKind;
use std::fmt;

/// An error in a template, with messages in Russian and English. `Display` shows the English one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Error {
    /// The template line, starting at 1, or `None` if no single line is at fault.
    pub line: Option<usize>,
    pub ru: String,
    pub en: String,
}

impl Error {
    pub(crate) fn new(line: Option<usize>, ru: impl Into<String>, en: impl Into<String>) -> Self {
        Self { line, ru: ru.into(), en: en.into() }
    }

    /// Creates an error at the line that contains this byte offset of the source.
    pub(crate) fn at(source: &str, byte: usize, ru: impl Into<String>, en: impl Into<String>) -> Self {
        let before = source.bytes().take(byte).filter(|byte| *byte == b'\n').count();
        Self::new(Some(before + 1), ru, en)
    }

    /// Returns the Russian message with the line number.
    pub fn russian(&self) -> String {
        self.line.map_or_else(|| self.ru.clone(), |line| format!("строка {line}: {}", self.ru))
    }

    /// Converts a minijinja error in the template `source`. minijinja's own details are available only in
    /// English.
    pub(crate) fn of(error: &minijinja::Error, source: &str) -> Self {
        let (ru, en) = match error.kind() {
            ErrorKind::SyntaxError | ErrorKind::BadEscape => ("ошибка в записи шаблона", "syntax error"),
            ErrorKind::UndefinedError => ("такой переменной нет", "there is no such variable"),
            ErrorKind::UnknownFilter
            | ErrorKind::UnknownTest
            | ErrorKind::UnknownFunction
            | ErrorKind::UnknownMethod => ("такой функции нет", "there is no such function"),
            ErrorKind::OutOfFuel => (
                "шаблон делает слишком много: бесконечный цикл или слишком длинный текст",
                "the template does too much: an endless loop, or too long a text",
            ),
            ErrorKind::TemplateNotFound => {
                ("включить можно только \"style\"", "only \"style\" can be included")
            }
            _ => ("это не удаётся вычислить", "this cannot be worked out"),
        };
        let place = error.range().and_then(|range| source.get(range));
        let details = [place, error.detail()].into_iter().flatten();
        let details: String =
            details.map(|fact| format!(" ({})", fact.chars().take(120).collect::<String>())).collect();
        Self::new(error.line(), format!("{ru}{details}"), format!("{en}{details}"))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "line {line}: {}", self.en),
            None => f.write_str(&self.en),
        }
    }
}

impl std::error::Error for Error {}
