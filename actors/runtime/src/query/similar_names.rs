//! Suggests the names that a mistyped query may mean.
//!
//! The name index serves as a trie. A word's variants are tried only as far as some name begins like them, so the
//! number of reads depends on the query and not on the size of the office.

use crate::query::{Snapshot, after_prefix};
use okno_domain::{
    people::NameQuery,
    rows::{self, NAME_SEPARATOR, Table},
};
use okno_storage::error::StorageError;

/// The maximum number of suggestions.
const SIMILAR_MAX: usize = 5;
/// The length from which a word may have a typing error.
const TYPO_LETTERS_MIN: usize = 4;

/// An office's names, as their parts with separators between them.
struct Trie<'a> {
    snapshot: &'a Snapshot,
    office: &'a str,
}

impl Trie<'_> {
    /// Returns the first name that begins with `prefix`, after all those that begin with `after`.
    fn first(&self, prefix: &str, after: Option<&str>) -> Result<Option<String>, StorageError> {
        let key = |text| rows::case_by_name_prefix(self.office, text);
        let from = after.map_or_else(|| key(prefix), |after| after_prefix(&key(after)));
        let found = self.snapshot.view.rows(
            Table::CaseByName.number(),
            &from,
            &after_prefix(&key(prefix)),
            None,
            1,
        )?;
        Ok(found
            .first()
            .and_then(|(key, _)| rows::case_by_name_parts(key))
            .map(|parts| parts.join(NAME_SEPARATOR)))
    }

    /// Returns `prefix` with each letter that follows it in some name.
    fn children(&self, prefix: &str) -> Result<Vec<String>, StorageError> {
        let (mut all, mut last) = (Vec::new(), format!("{prefix}{NAME_SEPARATOR}"));
        while let Some(name) = self.first(prefix, Some(&last))? {
            last = name.chars().take(prefix.chars().count() + 1).collect();
            all.push(last.clone());
        }
        Ok(all)
    }

    /// Returns the beginnings of names that are `head`, then `word` with at most one error, and then `tail`.
    fn near(&self, head: &str, word: &str, tail: &str) -> Result<Vec<String>, StorageError> {
        let letters = Vec::from_iter(word.chars());
        let from = |at: usize| String::from_iter(letters.iter().skip(at));
        let mut variants = vec![format!("{head}{word}")];
        for at in (0..=letters.len()).filter(|_| letters.len() >= TYPO_LETTERS_MIN) {
            let before = format!("{head}{}", String::from_iter(&letters[..at]));
            if self.first(&before, None)?.is_none() {
                break;
            }
            for child in self.children(&before)? {
                variants.extend([format!("{child}{}", from(at + 1)), format!("{child}{}", from(at))]);
            }
            if let [one, next, ..] = letters[at..] {
                variants.push(format!("{before}{next}{one}{}", from(at + 2)));
            }
            variants.push(format!("{before}{}", from(at + 1)));
        }
        let mut found = Vec::<String>::new();
        for variant in variants.into_iter().map(|variant| variant + tail) {
            // A variant that only shortens or extends a better one adds nothing that was asked for.
            let is_new = !found.iter().any(|known| known.starts_with(&variant) || variant.starts_with(known));
            if is_new && found.len() < SIMILAR_MAX && self.first(&variant, None)?.is_some() {
                found.push(variant);
            }
        }
        Ok(found)
    }

    /// Corrects the words of a query that begins with the last name. The words from an initial on stay as they are.
    fn correct(&self, words: &[&str]) -> Result<Vec<String>, StorageError> {
        let whole =
            words.iter().take(3).position(|word| word.chars().count() < 3).unwrap_or(words.len().min(3));
        let mut heads = Vec::from_iter((whole > 0).then(String::new));
        for (at, word) in words[..whole].iter().enumerate() {
            let tail = if at + 1 < whole { NAME_SEPARATOR } else { "" };
            for head in std::mem::take(&mut heads).iter().take(SIMILAR_MAX) {
                heads.extend(self.near(head, word, tail)?);
            }
        }
        let query =
            |head: &String| [&Vec::from_iter(head.split(NAME_SEPARATOR)), &words[whole..]].concat().join(" ");
        Ok(heads.iter().take(SIMILAR_MAX).map(query).collect())
    }
}

impl Snapshot {
    /// Returns queries that differ from `text` by the keyboard's layout, and by at most one error in each word.
    pub fn similar_names(&self, office: &str, text: &str) -> Result<Vec<String>, StorageError> {
        let trie = Trie { snapshot: self, office };
        for reading in NameQuery::readings(text).iter().map(NameQuery::text) {
            let mut words = Vec::from_iter(reading.split(' '));
            // The last name is the first word or the last one.
            for _ in 0..words.len().min(2) {
                let found = trie.correct(&words)?;
                if !found.is_empty() {
                    return Ok(found);
                }
                words.rotate_right(1);
            }
        }
        Ok(Vec::new())
    }
}
