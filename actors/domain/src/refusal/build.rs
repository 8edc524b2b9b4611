//! Builds refusals from the listed reasons, and lists the reasons for the documentation.

use super::{ALL, Reason};
use crate::entity::Refusal;

/// The maximum length of a refusal detail, in characters. It is enough for any code or list of codes.
const DETAIL_MAX: usize = 300;

/// Creates a refusal with the reason's standard messages and no details.
pub fn refuse(reason: Reason) -> Refusal {
    Refusal {
        class: reason.class,
        reason: reason.code.to_owned(),
        text_ru: reason.text_ru.to_owned(),
        text_en: reason.text_en.to_owned(),
        details: Default::default(),
    }
}

impl Refusal {
    /// Adds a detail. A long value is truncated, because it may be the caller's own text and refusals are
    /// stored as remembered replies.
    #[must_use]
    pub fn with(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        let mut value = value.into();
        if let Some((end, _)) = value.char_indices().nth(DETAIL_MAX) {
            value.truncate(end);
            value.push('…');
        }
        self.details.insert(key.into(), value);
        self
    }
}

/// Returns all reasons of the domain, including the catalogue's, sorted by code.
pub fn all() -> impl Iterator<Item = &'static Reason> {
    let mut all: Vec<_> = ALL.iter().chain(crate::catalogue::REASONS).collect();
    all.sort_by_key(|reason| reason.code);
    all.into_iter()
}

/// Renders all reasons as a Markdown table, for `docs/client-developer/reasons.md`.
pub fn markdown() -> String {
    let mut text = String::from("| Reason | Class | Meaning | User message |\n|---|---|---|---|\n");
    for Reason { code, class, text_ru, text_en } in all() {
        text.push_str(&format!("| `{code}` | {class:?} | {text_en} | {text_ru} |\n"));
    }
    text
}
