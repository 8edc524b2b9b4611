//! Why a message cannot be made or read, and who can mend that.

use std::{fmt::Display, path::Path};

/// Why a message cannot be made or read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A module, a schema or a folder is not as it should be.
    #[error("{0}")]
    Setup(String),
    #[error("the schema {namespace} is not installed: okno-smev schemas install FOLDER")]
    SchemaMissing { namespace: String },
    /// The request's fields do not make a request.
    #[error("the request's fields: {0}")]
    Fields(String),
    /// What the template made of the fields is against the schema.
    #[error("against the schema: {0}")]
    Invalid(String),
    /// What came is of another kind, or of another version of it.
    #[error("it is of {found}, and the module knows {expected}")]
    Version { expected: String, found: String },
    /// What came is no XML within the bounds, or not what the template reads.
    #[error("it cannot be read: {0}")]
    Unreadable(String),
}

impl Error {
    pub(crate) fn at(path: &Path, what: impl Display) -> Self {
        Self::Setup(format!("{}: {what}", path.display()))
    }

    /// An operator can mend it, and the same message will pass then.
    pub const fn is_setup(&self) -> bool {
        matches!(self, Self::Setup(_) | Self::SchemaMissing { .. })
    }

    /// For the officer who asked.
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

/// At most so many characters of a text that others wrote, on one line.
pub(crate) fn cut(text: &str, chars: usize) -> String {
    let words = text.split(|c: char| c.is_control() || (c.is_whitespace() && c != '\u{a0}'));
    let mut line = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
    if line.chars().count() > chars {
        line = line.chars().take(chars.saturating_sub(1)).chain(['…']).collect();
    }
    line
}
