//! Divides a long list of a service's variants by the words at which their names part, so that a clerk answers a
//! few short questions.

use std::collections::BTreeMap;

/// So many variants are simply listed.
const LISTED_MAX: usize = 12;

/// The names that begin with the same words.
#[derive(Debug, PartialEq, Eq)]
pub struct Branch {
    pub start: String,
    /// The end of `start` that the other branches do not have.
    pub own: String,
    pub count: usize,
}

pub fn starts_with(name: &str, start: &str) -> bool {
    let mut words = name.split_whitespace();
    start.split_whitespace().all(|word| words.next() == Some(word))
}

fn common<'a>(names: &[&'a str]) -> Vec<&'a str> {
    let shared = |start: Vec<&'a str>, words: Vec<&'a str>| {
        start.into_iter().zip(words).take_while(|(one, other)| one == other).map(|(word, _)| word).collect()
    };
    names.iter().map(|name| name.split_whitespace().collect()).reduce(shared).unwrap_or_default()
}

/// Returns the branches with several names each. A name that is in none of them must be listed.
pub fn branches(names: &[&str]) -> Vec<Branch> {
    let shared = common(names).len();
    let mut groups = BTreeMap::<&str, Vec<&str>>::new();
    for name in names.iter().filter(|_| names.len() > LISTED_MAX) {
        if let Some(word) = name.split_whitespace().nth(shared) {
            groups.entry(word).or_default().push(name);
        }
    }
    let branch = |group: Vec<&str>| {
        let words = common(&group);
        Branch { start: words.join(" "), own: words[shared..].join(" "), count: group.len() }
    };
    groups.into_values().filter(|group| group.len() > 1).map(branch).collect()
}

#[test]
fn a_long_list_parts_at_the_first_word_that_differs() {
    let mut names = Vec::from_iter((0..10).map(|n| format!("Адрес для  участка путём раздела {n}")));
    names.extend(["Адрес", "Адрес гаража", "Адрес здания (ФЛ)", "Адрес здания (ЮЛ)"].map(String::from));
    let names = Vec::from_iter(names.iter().map(String::as_str));
    let found = branches(&names);
    let shown = Vec::from_iter(found.iter().map(|branch| (branch.own.as_str(), branch.count)));
    assert_eq!(shown, [("для участка путём раздела", 10), ("здания", 2)]);
    assert_eq!(names.iter().filter(|name| starts_with(name, &found[0].start)).count(), 10);
    assert_eq!(branches(&names[..LISTED_MAX]), []);
    assert_eq!(branches(&["Одно имя"; 20]), []);
}
