//! Reads the files in `data/`. Each line has a label and the official wordings that it applies to; the head of
//! `thesaurus.txt` describes the format.

use crate::words;
use std::{collections::BTreeSet, sync::LazyLock};

pub static THESAURUS: LazyLock<Vec<Rule>> = LazyLock::new(|| parse(include_str!("../data/thesaurus.txt")));
pub static SITUATIONS: LazyLock<Vec<Rule>> = LazyLock::new(|| parse(include_str!("../data/situations.txt")));
pub static POPULAR: LazyLock<Vec<Rule>> = LazyLock::new(|| parse(include_str!("../data/popular.txt")));

pub struct Rule {
    pub label: &'static str,
    /// The rule applies if all conditions of any one wording hold.
    wordings: Vec<Vec<Condition>>,
}

struct Condition {
    /// The beginning of a word. It ends with a space if it must be the whole word.
    start: String,
    is_wanted: bool,
}

/// The distinct words of a service's names, sorted, each followed by a space.
pub struct Wording(Vec<String>);

impl Wording {
    pub fn of(names: &[&str]) -> Self {
        let words = names.iter().flat_map(|name| words::split(name)).map(|word| word + " ");
        Self(words.collect::<BTreeSet<_>>().into_iter().collect())
    }

    fn has(&self, start: &str) -> bool {
        self.0
            .get(self.0.partition_point(|word| word.as_str() < start))
            .is_some_and(|word| word.starts_with(start))
    }
}

impl Rule {
    pub fn applies_to(&self, wording: &Wording) -> bool {
        self.wordings.iter().any(|all| all.iter().all(|one| wording.has(&one.start) == one.is_wanted))
    }
}

fn lines(file: &str) -> impl Iterator<Item = &str> {
    file.lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
}

fn parse(file: &'static str) -> Vec<Rule> {
    let condition = |word: &str| Condition {
        start: word.trim_start_matches('-').replace('.', " "),
        is_wanted: !word.starts_with('-'),
    };
    let rule = |(label, wordings): (&'static str, &str)| Rule {
        label,
        wordings: wordings.split(',').map(|one| one.split_whitespace().map(condition).collect()).collect(),
    };
    lines(file).filter_map(|line| line.split_once(" = ")).map(rule).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Situation;

    #[test]
    fn a_wording_has_beginnings_whole_words_and_exceptions() {
        let rules = parse("# A comment.\nlabel = паспорт -загранич, ип.");
        let applies = |name| rules[0].applies_to(&Wording::of(&[name]));
        assert!(applies("Замена паспорта") && applies("Регистрация ИП"));
        assert!(!applies("Заграничный паспорт") && !applies("Ипотека"));
    }

    #[test]
    fn every_line_of_the_data_files_is_a_rule_that_can_apply() {
        for (file, rules) in [
            (include_str!("../data/thesaurus.txt"), &THESAURUS),
            (include_str!("../data/situations.txt"), &SITUATIONS),
            (include_str!("../data/popular.txt"), &POPULAR),
        ] {
            assert_eq!(lines(file).count(), rules.len());
            for rule in rules.iter() {
                for wording in &rule.wordings {
                    assert!(wording.iter().any(|one| one.is_wanted), "{}", rule.label);
                    for one in wording {
                        assert_eq!(words::split(&one.start), [one.start.trim_end()], "{}", rule.label);
                    }
                }
            }
        }
        for rule in SITUATIONS.iter() {
            assert!(Situation::named(rule.label).is_some(), "{}", rule.label);
        }
    }
}
