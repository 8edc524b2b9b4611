//! Human-readable labels for the changes that catalogue files would make. [`okno_client::catalogue`] does the
//! comparison.

use crate::prelude::*;
use okno_client::catalogue::description::{Property, SERVICE};

pub use okno_client::catalogue::{
    Line, Record, compare, of_authority, of_calendar, of_definition, of_file, records,
};

fn label(properties: &[Property], key: &str) -> Option<&'static str> {
    properties.iter().find_map(|one| if one.key == key { Some(one.label) } else { label(one.members(), key) })
}

/// Shows a date as people write it, and any other text as it is.
fn readable(text: &str) -> String {
    if text.len() == "2028-01-01".len() { time::day(text) } else { text.to_owned() }
}

/// Returns the label of a catalogue key, e.g. `execution.days` → `срок исполнения › дней`.
pub fn key_label(l: Language, key: &str) -> String {
    let word = |part: &str| match (l, part) {
        (Language::English, _) => None,
        (_, "short") if key == "short" => Some("сокращённые дни"),
        (_, "short") => Some("кратко"),
        (_, "form") if key.starts_with("form") => Some("заявление"),
        (_, "fields") => Some("поля"),
        (_, "label") => Some("подпись"),
        (_, "type") => Some("вид"),
        (_, "required") => Some("обязательное"),
        (_, "choices") => Some("варианты"),
        (_, "holidays") => Some("праздники"),
        (_, "moved") => Some("переносы"),
        (_, "agreement") => Some("соглашение"),
        (_, "from") => Some("с"),
        (_, "to") => Some("на"),
        (_, "date") => Some("день"),
        (_, "provisional") => Some("предварительно"),
        _ => label(SERVICE, part),
    };
    key.split('.').map(|part| readable(word(part).unwrap_or(part))).collect::<Vec<_>>().join(" › ")
}

/// Returns the display text of a catalogue value, e.g. `true` → `да`.
pub fn value(l: Language, text: &str) -> String {
    readable(match (l, text) {
        (Language::Russian, "true") => "да",
        (Language::Russian, "false") => "нет",
        (Language::Russian, "working") => "рабочие",
        (Language::Russian, "calendar") => "календарные",
        _ => text,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_and_values_have_labels() {
        assert_eq!(key_label(Language::Russian, "execution.days"), "срок исполнения › дней");
        assert_eq!(key_label(Language::English, "execution.days"), "execution › days");
        assert_eq!(key_label(Language::Russian, "moved.2028-01-01.from"), "переносы › 01.01.2028 › с");
        assert_eq!(value(Language::Russian, "20280101"), "20280101");
        assert_eq!(value(Language::Russian, "working"), "рабочие");
    }
}
