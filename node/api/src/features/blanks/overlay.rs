//! Decides what is printed on a blank: the value of each place, and the answers and parties that have no place
//! and so go to the continuation sheet.

use super::{
    layout::Place,
    sources::{case_value, party_of, party_value},
};
use crate::written::joined;
use okno_application::Answers;
use okno_scans::blank::{Entry, Overlay};
use okno_templates::data;
use std::collections::{BTreeMap, BTreeSet};

const ANSWERS: &str = "answers.";

/// A case's values by key.
struct Values<'a> {
    case: &'a data::Case,
    /// The stored form of every answer by its path, which ticks compare.
    flat: BTreeMap<String, String>,
    /// The path, the label with its headings, and the printed text of each answer.
    lines: Vec<(&'a str, String, &'a str)>,
}

impl<'a> Values<'a> {
    fn new(case: &'a data::Case, answers: &Answers) -> Self {
        let (mut headings, mut lines) = (Vec::new(), Vec::new());
        for line in &case.answers {
            headings.truncate(line.depth);
            headings.push(line.label.as_str());
            if !line.heading {
                lines.push((line.path.as_str(), headings.join(" — "), line.value.as_str()));
            }
        }
        Self { case, flat: okno_application::to_flat(answers), lines }
    }

    /// Returns the stored values at a path and below it: the answer itself, its options or its address parts.
    fn stored<'b>(&'b self, path: &'b str) -> impl Iterator<Item = (&'b String, &'b String)> {
        let below = move |key: &str| {
            key.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        self.flat.iter().filter(move |(key, _)| below(key))
    }

    /// Returns the label and the printed text of a value.
    fn get(&self, key: &str) -> Option<(String, String)> {
        if let Some(path) = key.strip_prefix(ANSWERS) {
            let line = |path: &str| self.lines.iter().find(|line| line.0 == path);
            return match line(path) {
                Some((_, label, text)) => Some((label.clone(), (*text).to_owned())),
                // This is a part of an address.
                None => Some((line(path.rsplit_once('.')?.0)?.1.clone(), self.flat.get(path)?.clone())),
            };
        }
        if let Some(name) = key.strip_prefix("case.") {
            return case_value(self.case, name);
        }
        let (index, name) = party_of(self.case, key)?;
        let (label, text) = party_value(&self.case.applicants[index], name)?;
        Some((format!("{} — {label}", self.party_title(index)), text))
    }

    fn party_title(&self, index: usize) -> String {
        let role = &self.case.applicants[index].role;
        format!("Участник № {} ({})", index + 1, if role.is_empty() { "заявитель" } else { role })
    }

    fn is_ticked(&self, key: &str, equals: &str) -> bool {
        let matches =
            |value: &str| if equals.is_empty() { !matches!(value, "" | "false") } else { value == equals };
        match key.strip_prefix(ANSWERS) {
            Some(path) => self.stored(path).any(|(_, value)| matches(value)),
            None => self.get(key).is_some_and(|(_, text)| matches(&text)),
        }
    }

    /// Returns true if the places show the whole answer at `path`.
    fn is_placed(&self, path: &str, places: &[Place]) -> bool {
        let of = |path: &str, place: &Place| place.source.strip_prefix(ANSWERS) == Some(path);
        self.stored(path).all(|(part, value)| {
            places.iter().any(|place| match place.tick.as_deref() {
                None => of(path, place) || of(part, place),
                // A box for a yes-or-no answer shows both answers: by its cross, and by staying empty.
                Some("" | "true" | "false") if matches!(value.as_str(), "true" | "false") => of(path, place),
                Some(equals) => of(path, place) && equals == value,
            })
        })
    }
}

fn describe(party: &data::Party) -> String {
    let with =
        |word: &str, text: &str| if text.is_empty() { String::new() } else { format!("{word} {text}") };
    joined([
        party.name.clone(),
        with("дата рождения", &party.birth_date),
        party.identity.clone(),
        with("СНИЛС", &party.snils),
        with("ИНН", &party.inn),
        with("КПП", &party.kpp),
        with("ОГРН", &party.ogrn),
        party.address.clone(),
        party.phone.clone(),
    ])
}

/// Builds the overlay of a case. `answers` are those from which `case.answers` was made.
pub fn overlay(places: &[Place], case: &data::Case, answers: &Answers) -> Overlay {
    let values = Values::new(case, answers);
    let mut placed: Vec<(&Place, Entry)> = Vec::new();
    for place in places.iter().filter(|place| !place.source.is_empty()) {
        let same = |first: &Place| first.source == place.source && first.tick.is_none();
        if let Some((_, entry)) = placed.iter_mut().rfind(|(first, _)| place.continues && same(first)) {
            entry.areas.push(place.area());
            continue;
        }
        let (label, value) = match &place.tick {
            Some(equals) if values.is_ticked(&place.source, equals) => (String::new(), "да".to_owned()),
            Some(_) => Default::default(),
            None => values.get(&place.source).unwrap_or_default(),
        };
        placed.push((place, Entry { label, value, areas: vec![place.area()] }));
    }
    let mut entries: Vec<Entry> = placed.into_iter().map(|(_, entry)| entry).collect();
    let mut continued = |label, value| entries.push(Entry { label, value, areas: Vec::new() });

    // Each item is a party's index, and whether the place is about its representative.
    let named: BTreeSet<(usize, bool)> = places
        .iter()
        .filter_map(|place| party_of(case, &place.source))
        .map(|(index, name)| (index, name.starts_with("representative.")))
        .collect();
    for (index, one) in case.applicants.iter().enumerate() {
        if !named.contains(&(index, false)) {
            continued(values.party_title(index), describe(&one.party));
        }
        if !named.contains(&(index, true)) && !one.representative.name.is_empty() {
            let text = joined([describe(&one.representative), one.acts_by.clone()]);
            continued(format!("{} — представитель", values.party_title(index)), text);
        }
    }
    for (_, label, text) in values.lines.iter().filter(|(path, ..)| !values.is_placed(path, places)) {
        continued(label.clone(), (*text).to_owned());
    }
    if !case.note.is_empty() && !places.iter().any(|place| place.source == "case.note") {
        continued("Примечание".to_owned(), case.note.clone());
    }
    let number =
        if case.number.is_empty() { String::new() } else { format!(" (дело № {})", case.number) };
    Overlay {
        entries,
        subject: format!("к заявлению{number}: {}", case.service.name),
        signers: case.applicants.iter().map(|one| one.signs.clone()).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::features::{blanks::sources, forms::application::Application};
    use serde_json::json;

    #[test]
    fn values_without_a_place_go_on_a_continuation_page() {
        let form = json!({ "fields": [
            { "name": "post", "label": "Почтой", "type": "boolean" },
            { "name": "aims", "label": "Цели", "type": "multiple_choice", "choices": [{ "value": "a" }, { "value": "b" }] },
            { "name": "home", "label": "Адрес", "type": "address" },
            { "name": "plots", "label": "Участок", "type": "list", "fields": [{ "name": "area", "label": "Площадь", "type": "number" }] },
        ] });
        let answers = json!({
            "post": false, "aims": ["a", "b"], "home": { "locality": "Примерск" }, "plots": [{ "area": "1.5" }, { "area": "2" }],
        });
        let application = Application {
            form: serde_json::from_value(form).unwrap(),
            answers: serde_json::from_value(answers).unwrap(),
        };
        let roles =
            [("seller", "Продавец"), ("buyer", "Покупатель")].map(|(code, name)| (code.into(), name.into()));
        let mut case = application.example(data::Service::default(), roles.to_vec());
        case.applicants.iter_mut().for_each(|one| one.representative = data::Party::default());
        let places = [
            ("answers.post", Some("")),
            ("answers.aims", Some("a")),
            ("answers.home.locality", None),
            ("answers.plots.0.area", None),
            ("roles.buyer.0.surname", None),
            ("roles.buyer.1.surname", None),
        ]
        .map(|(source, tick)| Place {
            source: source.into(),
            tick: tick.map(str::to_owned),
            ..Place::default()
        });
        let listed = sources::list(&application.form, &[]);
        assert!(places[..4].iter().all(|place| listed.iter().any(|source| source.key == place.source)));

        let entries = overlay(&places, &case, &application.answers).entries;
        let (placed, continued) = entries.split_at(places.len());
        let texts: Vec<_> = placed.iter().map(|entry| entry.value.as_str()).collect();
        assert_eq!(texts, ["", "да", "Примерск", "1,5", "Образцова", ""]);
        let labels: Vec<_> = continued.iter().map(|entry| entry.label.as_str()).collect();
        assert_eq!(labels, ["Участник № 1 (Продавец)", "Цели", "Участок № 2 — Площадь"]);
    }
}
