//! Turns a query into terms: it picks the reading of each word, joins and splits words, and drops stop words.

use crate::{
    spelling,
    vocabulary::{self, BEGINNING, Matches, SAME_STEM, Vocabulary, quality},
    words,
};

/// The length of the longest query, in characters. It is that of the longest name of a service.
pub const QUERY_CHARS_MAX: usize = 1_000;
/// The number of words of a query that count. The longest official name has about a hundred.
const WORDS_MAX: usize = 128;
/// The number of scans of the vocabulary for one query. Further unknown words are not corrected.
const GUESSES_MAX: usize = 12;

/// One meaningful word of a query.
pub struct Term {
    pub matches: Matches,
    /// True if the word fits almost any service.
    pub is_weak: bool,
    /// True for a number or a letter or two, which finds nothing unless the other words match too.
    pub is_slight: bool,
}

struct Reader<'a> {
    vocabulary: &'a Vocabulary,
    guesses_left: usize,
}

pub fn terms(vocabulary: &Vocabulary, query: &str) -> Vec<Term> {
    let mut reader = Reader { vocabulary, guesses_left: GUESSES_MAX };
    let lower = query.to_lowercase();
    let read = lower.split_whitespace().take(WORDS_MAX).flat_map(|typed| reader.best_reading(typed));
    let mut all = joined(vocabulary, read.take(WORDS_MAX).collect());
    // A stop word that stands alone is the beginning of a word that is being typed.
    if all.iter().any(|word| !words::is_stop_word(word)) {
        all.retain(|word| !words::is_stop_word(word));
    }
    let mut seen = std::collections::BTreeSet::new();
    all.retain(|word| seen.insert(words::stem(word)));
    reader.guesses_left = GUESSES_MAX;
    let mut terms: Vec<Term> = all.iter().flat_map(|word| reader.terms(word)).collect();
    if terms.iter().all(|term| term.is_weak) {
        terms.iter_mut().for_each(|term| term.is_weak = false);
    }
    terms
}

/// Joins neighbours that are one known word, such as «гос услуги».
fn joined(vocabulary: &Vocabulary, all: Vec<String>) -> Vec<String> {
    let mut result: Vec<String> = Vec::new();
    for word in all {
        let is_one_word = |last: &str| {
            let whole = format!("{last}{word}");
            let can_begin = last == "не" || !(words::is_stop_word(last) || words::is_number(last));
            // The stemmer would take a short second word for an ending.
            can_begin && word.chars().count() > 3 && vocabulary.knows(&whole)
        };
        match result.last_mut() {
            Some(last) if is_one_word(last) => last.push_str(&word),
            _ => result.push(word),
        }
    }
    result
}

impl Reader<'_> {
    /// Returns the words of the reading that the vocabulary knows best. The text as typed wins a tie.
    fn best_reading(&mut self, typed: &str) -> Vec<String> {
        let plain = words::split(typed);
        let others = spelling::readings(typed);
        let readings: Vec<_> =
            std::iter::once(plain).chain(others.iter().map(|one| words::split(one))).collect();
        let is_russian = typed.chars().any(words::is_russian);
        let mut best = (0, 0.0);
        for may_guess in [false, true] {
            for (at, reading) in readings.iter().enumerate() {
                // Russian letters are read as English only if that gives one whole word.
                if is_russian
                    && at > 0
                    && !matches!(&reading[..], [word] if word.len() > 3 && self.vocabulary.knows(word))
                {
                    continue;
                }
                let fit = self.fit(reading, may_guess);
                if fit > best.1 {
                    best = (at, fit);
                }
            }
            if is_russian || best.1 >= BEGINNING {
                break;
            }
        }
        readings.into_iter().nth(best.0).unwrap_or_default()
    }

    /// Returns how well the worst word of a reading is known.
    fn fit(&mut self, reading: &[String], may_guess: bool) -> f32 {
        let fit = |word: &String| match word {
            word if words::is_stop_word(word) || words::is_number(word) => SAME_STEM,
            word if words::is_weak_stem(&words::stem(word)) => SAME_STEM,
            word if may_guess => quality(&self.matches(word)),
            word => quality(&self.vocabulary.matches(word)),
        };
        reading.iter().map(fit).reduce(f32::min).unwrap_or(0.0)
    }

    fn matches(&mut self, word: &str) -> Matches {
        let mut matches = self.vocabulary.matches(word);
        if quality(&matches) < BEGINNING && self.guesses_left > 0 {
            self.guesses_left -= 1;
            for (stem, quality) in self.vocabulary.guesses(word) {
                vocabulary::raise(&mut matches, stem, quality);
            }
        }
        matches
    }

    /// Returns the term of a word, or two terms if it is two known words without their space.
    fn terms(&mut self, word: &str) -> Vec<Term> {
        let vocabulary = self.vocabulary;
        let is_weak = |word: &str| words::is_weak_stem(&words::stem(word));
        let is_slight =
            |word: &str| words::is_number(word) || (word.chars().count() < 3 && !vocabulary.knows(word));
        let term = |word: &str, matches| Term { matches, is_weak: is_weak(word), is_slight: is_slight(word) };
        let matches = if is_weak(word) { vocabulary.matches(word) } else { self.matches(word) };
        if matches.is_empty() && !is_weak(word) && self.guesses_left > 0 {
            let is_word = |part: &str| part.chars().count() >= 3 && vocabulary.knows(part);
            let mut cuts = word.char_indices().rev().map(|(at, _)| word.split_at(at));
            if let Some((first, second)) = cuts.find(|(first, second)| is_word(first) && is_word(second)) {
                return [first, second].map(|part| term(part, vocabulary.matches(part))).into();
            }
        }
        vec![term(word, matches)]
    }
}
