//! The description of one event in a history.

use crate::failure::Language;
use std::collections::BTreeMap;

/// The description of one event: its stable kind name, localized text and details.
pub struct EventText {
    pub kind: &'static str,
    pub text: String,
    pub details: BTreeMap<String, String>,
}

pub(crate) fn event_text<const N: usize>(
    kind: &'static str,
    language: Language,
    russian: String,
    english: String,
    details: [(&str, String); N],
) -> EventText {
    let text = match language {
        Language::Russian => russian,
        Language::English => english,
    };
    let details = details.into_iter().filter(|(_, value)| !value.is_empty());
    EventText { kind, text, details: details.map(|(name, value)| (name.to_owned(), value)).collect() }
}
