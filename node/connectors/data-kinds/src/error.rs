//! Errors in generating or parsing a message, classified by who can fix them.

use std::{fmt::Display, path::Path};

/// The reason that a message cannot be generated or parsed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A module, schema or folder is missing or invalid.
    #[error("{0}")]
    Setup(String),
    #[error("the schema {namespace} is not installed: okno-smev schemas install FOLDER")]
    SchemaMissing { namespace: String },
    /// The request's fields are missing or invalid.
    #[error("the request's fields: {0}")]
    Fields(String),
    /// The XML generated from the fields violates the schema.
    #[error("against the schema: {0}")]
    Invalid(String),
    /// The received message is of another kind, or of another version of this kind.
    #[error("it is of {found}, and the module knows {expected}")]
    Version { expected: String, found: String },
    /// The received message is not XML within the limits, or the template cannot read it.
    #[error("it cannot be read: {0}")]
    Unreadable(String),
}

impl Error {
    pub(crate) fn at(path: &Path, what: impl Display) -> Self {
        Self::Setup(format!("{}: {what}", path.display()))
    }

    /// Returns true if an operator can fix the cause, after which the same message will succeed.
    pub const fn is_setup(&self) -> bool {
        matches!(self, Self::Setup(_) | Self::SchemaMissing { .. })
    }

    /// Returns a message in Russian for the officer who made the request.
    pub fn in_russian(&self) -> String {
        match self {
            Self::Setup(what) => format!("Модуль не настроен, сообщите администратору: {what}"),
            Self::SchemaMissing { namespace } => {
                format!("Схема {namespace} не установлена, сообщите администратору")
            }
            Self::Fields(what) => format!("Запрос заполнен неверно: {what}"),
            Self::Invalid(what) => format!("Запрос не соответствует схеме вида сведений: {what}"),
            Self::Version { expected, found } => {
                format!("Пришло сообщение вида {found}, а установлен {expected}")
            }
            Self::Unreadable(what) => format!("Сообщение не удалось прочитать: {what}"),
        }
    }
}

/// Collapses untrusted text to one line of at most `chars` characters.
pub(crate) fn one_line(text: &str, chars: usize) -> String {
    let words = text.split(|c: char| c.is_control() || (c.is_whitespace() && c != '\u{a0}'));
    let mut line = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
    if line.chars().count() > chars {
        line = line.chars().take(chars.saturating_sub(1)).chain(['…']).collect();
    }
    line
}
