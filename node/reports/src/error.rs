//! The errors of this crate, and helpers that build refusals for invalid requests and configuration files.

use okno_domain::{
    entity::Refusal,
    refusal::{REPORT_INVALID, Reason, refuse},
};
use serde::de::DeserializeOwned;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The request or a configuration file is invalid.
    #[error("{}", .0.text_en)]
    Refused(Refusal),
    /// The fact store is corrupted. It has been flagged as damaged, and the background task that owns it will
    /// rebuild it.
    #[error("the store of figures is damaged: {0}")]
    Damaged(String),
    #[error("the store of figures cannot be used: {0}")]
    Io(#[from] std::io::Error),
    #[error("the journal cannot be read: {0}")]
    Journal(String),
    #[error("the file cannot be made: {0}")]
    File(String),
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

/// The maximum length of a refusal's text in characters. The text may quote user input, so it must be
/// bounded.
const TEXT_MAX: usize = 400;

/// Builds a refusal with a custom message in both languages, prefixed with the field or location `location`.
pub(crate) fn refusal_at(reason: Reason, location: &str, russian: &str, english: &str) -> Refusal {
    let cut = |text: &str| format!("{location}: {text}").chars().take(TEXT_MAX).collect::<String>();
    let key: String = location.chars().take(80).collect();
    Refusal { text_ru: cut(russian), text_en: cut(english), ..refuse(reason).with(key, english) }
}

/// Builds a `REPORT_INVALID` refusal for an error at `location` in a configuration file.
pub(crate) fn invalid_file(location: &str, russian: &str, english: &str) -> Refusal {
    refusal_at(REPORT_INVALID, location, russian, english)
}

/// Parses TOML. On failure, the refusal gives the line number.
pub(crate) fn from_toml<T: DeserializeOwned>(text: &str) -> Result<T, Refusal> {
    let text = text.trim_start_matches('\u{feff}');
    okno_settings::from_toml(text).map_err(|error| {
        let refusal = invalid_file(&format!("line {}", error.line), &error.russian, &error.english);
        Refusal { text_ru: refusal.text_ru.replacen("line", "строка", 1), ..refusal }
    })
}

/// Checks that `code` is valid for use in file names and URLs.
pub(crate) fn expect_code(location: &str, code: &str) -> Result<(), Refusal> {
    if okno_domain::reporting::is_code(code) {
        return Ok(());
    }
    let russian = "нужны латинские буквы, цифры, «-» и «_», не больше 48";
    Err(invalid_file(location, russian, "expected 1 to 48 Latin letters, digits, - and _"))
}
