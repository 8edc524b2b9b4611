//! A service as it is typed in the editor. Every value is kept as text, so a wrong one is saved too and can be
//! corrected later.

use super::properties::List;
pub use crate::forms::one_line;
use crate::{prelude::*, screens::admin::fields::latin};
use okno_application::{Form, documents};
use serde::Serialize;
use std::collections::BTreeMap;

/// The length at which a generated code is cut, before a number makes it unique.
const CODE_LEN: usize = 32;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sheet {
    pub values: Fields,
    /// The entries of each list. Every entry has a `code`.
    pub lists: BTreeMap<String, Vec<Fields>>,
    pub form: Form,
}

impl Sheet {
    pub fn entries(&self, list: &str) -> &[Fields] {
        self.lists.get(list).map_or(&[], Vec::as_slice)
    }

    pub fn entries_mut(&mut self, list: &str) -> &mut Vec<Fields> {
        self.lists.entry(list.to_owned()).or_default()
    }

    /// Returns the name for lists and headings.
    pub fn title(&self) -> &str {
        match self.values.get("short_name.ru") {
            "" => self.values.get("name.ru"),
            short => short,
        }
    }

    /// Appends an entry, unless the list has one of that name. A resubmitted form therefore adds nothing.
    /// The number or bullet of a pasted list is removed.
    pub fn add_entry(&mut self, list: &List, name: &str) {
        let name = okno_import::without_marker(name);
        let entries = self.entries_mut(list.key);
        if entries.iter().any(|entry| entry.get("name.ru") == name) {
            return;
        }
        let mut entry = Fields::default();
        entry.put("code", &new_code(name, '-', |code| find(entries, code).is_some()));
        entry.put("name.ru", name);
        for (key, value) in list.defaults {
            entry.put(key, value);
        }
        // The reception knows the shared kinds of document by their codes.
        if let Some(kind) = documents::named(name)
            .filter(|kind| list.key == "documents" && find(entries, kind.code).is_none())
        {
            entry.put("code", kind.code);
            entry.put("name.en", kind.name_en);
            entry.put("returned", if kind.returned { "1" } else { "" });
        }
        entries.push(entry);
    }

    /// Takes over what somebody else changed between `base` and `theirs`. Where both sides changed the same
    /// value, or both changed the form, this sheet wins.
    pub fn merge(&mut self, base: &Self, theirs: &Self) {
        self.values.rebase(&base.values, &theirs.values);
        for (list, their_entries) in &theirs.lists {
            let (old, own) = (base.entries(list), self.entries_mut(list));
            if own.as_slice() == old {
                own.clone_from(their_entries);
                continue;
            }
            own.retain(|entry| find(their_entries, entry.get("code")).is_some() || !old.contains(entry));
            for their in their_entries {
                let code = their.get("code");
                match (find(old, code), find(own, code)) {
                    (Some(before), Some(place)) => own[place].rebase(&old[before], their),
                    (None, None) => own.push(their.clone()),
                    _ => {}
                }
            }
        }
        if self.form == base.form {
            self.form.clone_from(&theirs.form);
        }
    }
}

/// Returns the position of the entry with this code.
pub fn find(entries: &[Fields], code: &str) -> Option<usize> {
    entries.iter().position(|entry| entry.get("code") == code)
}

/// Moves an item to a position. Repeating the move changes nothing.
pub fn move_to<T>(items: &mut Vec<T>, from: usize, to: usize) {
    let item = items.remove(from);
    items.insert(to.min(items.len()), item);
}

/// Generates a code from a name: its first words in Latin letters, and a number if that code is `taken`.
pub fn new_code(name: &str, separator: char, taken: impl Fn(&str) -> bool) -> String {
    let mut stem = String::new();
    for word in
        name.split(|letter: char| !letter.is_alphanumeric()).map(latin).filter(|word| !word.is_empty())
    {
        if !stem.is_empty() {
            if stem.len() + word.len() >= CODE_LEN {
                break;
            }
            stem.push(separator);
        }
        stem.push_str(&word);
    }
    stem.truncate(CODE_LEN);
    // A number would read as a row in a path.
    if !stem.starts_with(|letter: char| letter.is_ascii_lowercase()) {
        stem.insert(0, 'n');
    }
    let (mut code, mut number) = (stem.clone(), 1);
    while taken(&code) {
        number += 1;
        code = format!("{stem}{separator}{number}");
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::screens::editor::properties::SECTIONS;

    #[test]
    fn codes_are_short_latin_and_unique() {
        let free = |name: &str| new_code(name, '_', |_| false);
        assert_eq!(free("Площадь, кв. м"), "ploshchad_kv_m");
        assert_eq!((free("2-НДФЛ"), free("«»")), ("n2_ndfl".to_owned(), "n".to_owned()));
        assert_eq!(free(&"я".repeat(700)).len(), CODE_LEN);
        assert_eq!(new_code("Паспорт", '-', |code| ["pasport", "pasport-2"].contains(&code)), "pasport-3");
    }

    #[test]
    fn a_merge_has_the_changes_of_both_sides() {
        let list = SECTIONS.iter().flat_map(|section| section.lists).next().expect("a list");
        let mut base = Sheet::default();
        base.values.put("department", "Первый отдел");
        for name in ["1. Продавец", "2) Свидетель", "Продавец"] {
            base.add_entry(list, name);
        }
        let (mut own, mut theirs) = (base.clone(), base.clone());
        own.values.put("execution.days", "7");
        own.add_entry(list, "Покупатель");
        theirs.values.put("execution.days", "9");
        theirs.values.put("department", "");
        theirs.entries_mut(list.key).pop();
        theirs.entries_mut(list.key)[0].put("max", "2");
        theirs.add_entry(list, "Ребёнок");
        own.merge(&base, &theirs);
        assert_eq!((own.values.get("execution.days"), own.values.get("department")), ("7", ""));
        let roles: Vec<_> =
            own.entries(list.key).iter().map(|one| (one.get("code"), one.get("max"))).collect();
        assert_eq!(roles, [("prodavets", "2"), ("pokupatel", ""), ("rebenok", "")]);
    }
}
