//! Why there is no figure, and how a fault in a region's file is told.

use okno_domain::{
    entity::Refusal,
    refusal::{REPORT_INVALID, Reason, refuse},
};
use serde::de::DeserializeOwned;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The question, or a file, is wrong.
    #[error("{}", .0.text_en)]
    Refused(Refusal),
    /// The store is not as it was written. Its keeper has been told, and makes it anew.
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

/// Characters of a refusal's text: it may repeat what was typed.
const TEXT_MAX: usize = 400;

/// A refusal in words of its own.
pub(crate) fn told(reason: Reason, place: &str, russian: &str, english: &str) -> Refusal {
    let cut = |text: &str| format!("{place}: {text}").chars().take(TEXT_MAX).collect::<String>();
    let key: String = place.chars().take(80).collect();
    Refusal { text_ru: cut(russian), text_en: cut(english), ..refuse(reason).with(key, english) }
}

/// A fault at a place of a file.
pub(crate) fn fault(place: &str, russian: &str, english: &str) -> Refusal {
    told(REPORT_INVALID, place, russian, english)
}

/// Reads TOML; a fault names its line.
pub(crate) fn from_toml<T: DeserializeOwned>(text: &str) -> Result<T, Refusal> {
    let text = text.trim_start_matches('\u{feff}');
    toml::from_str(text).map_err(|error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        let (line, said) = (before.matches('\n').count() + 1, error.message());
        let refusal = fault(&format!("line {line}"), said, said);
        Refusal { text_ru: refusal.text_ru.replacen("line", "строка", 1), ..refusal }
    })
}

/// A code as files and addresses take it.
pub(crate) fn expect_code(place: &str, code: &str) -> Result<(), Refusal> {
    if okno_domain::reporting::is_code(code) {
        return Ok(());
    }
    let russian = "нужны латинские буквы, цифры, «-» и «_», не больше 48";
    Err(fault(place, russian, "expected 1 to 48 Latin letters, digits, - and _"))
}
