//! The reason codes with which this crate refuses inputs, their messages, and helpers for building refusals.
//!
//! The codes are part of the public interface: they are stable and never change meaning.
//! `docs/client-developer/reasons.md` is generated from [`all`]. Refusals are
//! built only from listed reasons, so the list is complete.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A refusal's reason code, with its error class and messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reason {
    pub code: &'static str,
    pub class: RefusalClass,
    /// The human-readable message in Russian, the default language.
    pub text_ru: &'static str,
    pub text_en: &'static str,
}

macro_rules! reasons {
    ($($code:ident $class:ident $ru:literal $en:literal;)+) => {
        $(
            #[doc = $en]
            pub const $code: Reason =
                Reason { code: stringify!($code), class: RefusalClass::$class, text_ru: $ru, text_en: $en };
        )+

        /// All reasons defined in this module.
        pub(super) const LISTED: &[Reason] = &[$($code,)+];
    };
}

mod queue;
mod reasons;
mod warnings;
pub use queue::*;
pub use reasons::*;
pub use warnings::*;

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
    /// Places the invalid fields below `parent`. Other refusals stay as they are.
    #[must_use]
    pub fn within(mut self, parent: &str) -> Self {
        if ![FIELD_INVALID.code, FIELD_TOO_LONG.code].contains(&self.reason.as_str()) {
            return self;
        }
        for (field, expected) in std::mem::take(&mut self.details) {
            for text in [&mut self.text_ru, &mut self.text_en] {
                if text.starts_with(&format!("{field}: ")) {
                    text.insert_str(0, &format!("{parent}."));
                }
            }
            self.details.insert(format!("{parent}.{field}"), expected);
        }
        self
    }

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

/// Returns all reasons of the domain, sorted by code.
pub fn all() -> impl Iterator<Item = &'static Reason> {
    let mut all: Vec<_> = [reasons::LISTED, queue::LISTED, warnings::LISTED].into_iter().flatten().collect();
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

/// The category of error that a refusal is reported as.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RefusalClass {
    InvalidArgument,
    NotFound,
    FailedPrecondition,
    PermissionDenied,
}

/// The rejection of an input by a business rule. Reason codes are stable, SCREAMING_SNAKE_CASE, and listed in
/// `docs/client-developer/reasons.md`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    pub class: RefusalClass,
    pub reason: String,
    /// The human-readable message in Russian, the default language. English is shown on request.
    pub text_ru: String,
    pub text_en: String,
    /// Maps a field path to what was expected there, or holds other facts about the refusal.
    pub details: BTreeMap<String, String>,
}
