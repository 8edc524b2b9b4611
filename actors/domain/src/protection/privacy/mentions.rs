//! The index of free texts that may name a person. A key is the hash of a term ‖ the text's place in its entity.
//!
//! Invariant: a text that [`Party::is_named_in`], [`Party::has_number_in`] or [`Party::is_identified_by`] accepts has one of the person's [`terms_of`].

use super::Party;
use crate::{
    people::hidden_key,
    rows::{Row, Table},
    typed,
};
use std::collections::BTreeSet;

pub const HASH_BYTES: usize = 8;
/// The hash of a term.
pub type Key = [u8; HASH_BYTES];

/// The number of terms above which a text is listed once, as a candidate for everybody. It bounds a commit's size.
const TERMS_MAX: usize = 16;
const EVERYBODY: [u8; HASH_BYTES] = [0; HASH_BYTES];
/// The length of the shortest telephone number that identifies somebody.
const LAST_DIGITS: usize = 6;

pub fn hashes(terms: impl IntoIterator<Item = String>) -> BTreeSet<Key> {
    terms.into_iter().filter_map(|term| hidden_key(&term)?.first_chunk().copied()).collect()
}

fn last_digits(text: &str) -> Option<String> {
    let mut digits = String::from_iter(text.chars().filter(char::is_ascii_digit));
    Some(digits.split_off(digits.len().checked_sub(LAST_DIGITS)?))
}

/// Returns the rows of a record's values, and of further terms that stand as they are.
pub(crate) fn rows(values: &[&str], further: impl IntoIterator<Item = String>, place: &str) -> Vec<Row> {
    let words = values.iter().flat_map(|value| {
        value.split(|letter: char| letter.is_whitespace() || letter == '.').chain([*value])
    });
    let numbers = values
        .iter()
        .flat_map(|value| super::party::numbers_in(value))
        .flat_map(|number| last_digits(&number).into_iter().chain([number]));
    let all = hashes(
        words
            .map(str::to_owned)
            .chain(values.iter().filter_map(|value| last_digits(value)))
            .chain(numbers)
            .chain(further),
    );
    let all = if all.len() > TERMS_MAX { [EVERYBODY].into() } else { all };
    all.iter().map(|hash| row(hash, place)).collect()
}

pub(crate) fn row(hash: &Key, place: &str) -> Row {
    Row { table: Table::Mention, key: [hash, place.as_bytes()].concat() }
}

pub fn terms_of(person: &Party) -> impl Iterator<Item = String> {
    let surname = person.name_parts().next().and_then(|name| name.split_whitespace().next());
    let phone = typed::phone_key(person.field("contact.phone")).and_then(|phone| last_digits(&phone));
    person
        .identifiers()
        .into_iter()
        .chain(surname.into_iter().flat_map(|name| name.split('-').take(1).chain([name])).map(str::to_owned))
        .chain(phone)
}

/// Returns the key prefixes of the texts that may have one of these terms.
pub fn prefixes(terms: impl IntoIterator<Item = String>) -> impl Iterator<Item = [u8; HASH_BYTES]> {
    hashes(terms).into_iter().chain([EVERYBODY])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_text_about_a_person_has_one_of_their_terms() {
        let mut person = Party::named("Образцова-Тёстова Анна Примеровна");
        person.fields.extend(
            [("snils", "112-233-445 95"), ("contact.phone", "+7 900 000-12-34")]
                .map(|(path, text)| (path.into(), text.into())),
        );
        let is_found = |values: &[&str]| {
            prefixes(terms_of(&person))
                .any(|prefix| rows(values, None, "").iter().any(|row| row.key == prefix))
        };
        for text in [
            "А.П.ОБРАЗЦОВА-ТЕСТОВА",
            "паспорт; 112 233 445 95",
            "СНИЛС 112-233-445 95 на 2 лиц",
            "Образцова Тестова Анна",
            "8 (900) 000-12-34 после 18",
            "Анна 8 (900) 000 12 34",
            "б в г д е ж з и к л м н о п р с Анна 9000001234",
        ] {
            let values = Vec::from_iter(text.split(';'));
            assert!(
                person.is_named_in(text) || person.is_identified_by(&values) || person.has_number_in(&values),
                "{text}"
            );
            assert!(is_found(&values), "{text}");
        }
        assert!(!is_found(&["Примерова Анна Примеровна", "+7 900 000-12-35"]));
    }
}
