//! Finds the fields of services and commands that never varied.
//!
//! It reads the derived `Debug` text, which names every field, whereas the encoding omits the empty fields of later levels.

use std::collections::BTreeMap;

/// The types and fields that need not vary, with the reasons.
const EXCUSES: &[(&str, &str)] = &[
    (
        "Person PersonName IdentityDocument Contact AuthorisedRepresentative PowerOfAttorney Fee.legal_entity_kopecks",
        "The residents are adult citizens with only the details that the checks trace.",
    ),
    (
        "ServiceDetails.short_name ServiceDetails.synonyms ServiceDetails.situations ServiceDetails.registry_ids \
         ServiceDetails.department Fee.payee DocumentKind.form Sheet.shows",
        "Only pages, printed forms and connectors use them.",
    ),
    ("Addresses.phone Addresses.call", "The region sends no text messages and makes no calls."),
    ("Holder", "The signer describes a certificate, and the histories have no signer."),
    ("Party.position", "A backfill names only former parties, whose position is 0."),
    ("Opening.ticket", "Tickets belong to the hall, which the cluster simulator runs."),
    ("Order.held Order.earlier", "No history overrides a legal hold or restores a backup."),
];

/// What is known about the values of one field.
#[derive(Debug, PartialEq)]
enum Seen {
    Empty,
    /// The text does not say which variant of an enum is the default, so a field must have two.
    Variant(String),
    Varied,
}

/// The fields that were seen, each named `Type.field`.
#[derive(Debug, Default)]
pub struct Fields(BTreeMap<String, Seen>);

impl Fields {
    pub fn note(&mut self, value: &dyn std::fmt::Debug) {
        self.value(&mut format!("{value:?}").as_str());
    }

    pub fn merge(&mut self, other: Self) {
        other.0.into_iter().for_each(|(name, seen)| self.put(name, seen));
    }

    fn put(&mut self, name: String, seen: Seen) {
        let own = self.0.entry(name).or_insert(Seen::Empty);
        if seen != Seen::Empty && seen != *own {
            *own = if *own == Seen::Empty { seen } else { Seen::Varied };
        }
    }

    /// Takes one value from the start of a text, and notes the fields within it.
    fn value(&mut self, text: &mut &str) -> Seen {
        if let Some(rest) = text.strip_prefix('"') {
            let mut end = 0;
            while rest.as_bytes()[end] != b'"' {
                end += if rest.as_bytes()[end] == b'\\' { 2 } else { 1 };
            }
            *text = &rest[end + 1..];
            return if end == 0 { Seen::Empty } else { Seen::Varied };
        }
        let end = text.find(['(', '[', '{', ',', '}', ']', ')']).unwrap_or(text.len());
        let word = text[..end].trim();
        *text = &text[end..];
        if !text.starts_with(['(', '[', '{']) {
            return match word {
                "0" | "0 bytes" | "false" | "None" => Seen::Empty,
                _ if word.starts_with(char::is_uppercase) => Seen::Variant(word.to_owned()),
                _ => Seen::Varied,
            };
        }
        let (is_struct, mut is_filled) = (text.starts_with("{ "), word == "Some");
        *text = &text[1..];
        loop {
            *text = text.trim_start_matches([',', ':', ' ', '.']);
            if let Some(rest) = text.strip_prefix(['}', ']', ')']) {
                *text = rest;
                return match word {
                    _ if is_filled => Seen::Varied,
                    "" => Seen::Empty,
                    _ if is_struct => Seen::Empty,
                    variant => Seen::Variant(variant.to_owned()),
                };
            }
            let field = is_struct.then(|| {
                let (field, rest) = text.split_once(": ").expect("a field has a name");
                *text = rest;
                [word, ".", field].concat()
            });
            let seen = self.value(text);
            is_filled |= seen != Seen::Empty;
            if let Some(field) = field {
                self.put(field, seen);
            }
        }
    }

    fn constant(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(_, seen)| **seen != Seen::Varied).map(|(name, _)| name.as_str())
    }

    /// Describes the fields that never varied, and the excuses that no field needs.
    pub fn gaps(&self) -> Vec<String> {
        let excuses = || EXCUSES.iter().flat_map(|(names, _)| names.split_whitespace());
        let covers = |excuse: &str, name: &str| name == excuse || name.split('.').next() == Some(excuse);
        let constant = self.constant().filter(|name| !excuses().any(|excuse| covers(excuse, name)));
        let unused = excuses().filter(|excuse| !self.constant().any(|name| covers(excuse, name)));
        let unused = unused.map(|excuse| format!("{excuse} needs no excuse"));
        constant.map(|name| format!("{name} never varied")).chain(unused).collect()
    }
}
