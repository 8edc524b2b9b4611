//! The known words, and how well a typed word matches each of them.

use crate::{spelling, words};
use std::collections::BTreeMap;

/// The quality of each kind of match, from 0 to 1.
pub const SAME_STEM: f32 = 1.0;
pub const BEGINNING: f32 = 0.8;
const SAME_ROOT: f32 = 0.6;
/// A whole known word that begins another one, as «дом» begins «домовая», is seldom meant as its beginning.
const BEGINNING_OF_ANOTHER: f32 = 0.4;
const SAME_SOUND: f32 = 0.78;
const PER_ERROR: f32 = 0.12;
const INSIDE: f32 = 0.5;

/// The numbers of the stems that a typed word matches, each with the quality of the match.
pub type Matches = BTreeMap<usize, f32>;

struct Word {
    stem: usize,
    sound: Vec<char>,
    stem_sound: Vec<char>,
}

#[derive(Default)]
pub struct Vocabulary {
    words: BTreeMap<String, Word>,
    stems: BTreeMap<String, usize>,
}

impl Vocabulary {
    /// Adds a word, and returns the number of its stem. Stems are numbered from 0 without gaps.
    pub fn add(&mut self, word: String) -> usize {
        if let Some(known) = self.words.get(&word) {
            return known.stem;
        }
        let (stem, next) = (words::stem(&word), self.stems.len());
        let (sound, stem_sound) = (spelling::sound(&word), spelling::sound(&stem));
        let stem = *self.stems.entry(stem).or_insert(next);
        self.words.insert(word, Word { stem, sound, stem_sound });
        stem
    }

    pub fn stem_count(&self) -> usize {
        self.stems.len()
    }

    pub fn knows(&self, word: &str) -> bool {
        self.stems.contains_key(&words::stem(word))
    }

    /// Matches a word that is spelled correctly: its forms, the words that it begins, and those of the same root.
    pub fn matches(&self, typed: &str) -> Matches {
        let (stem, mut matches) = (words::stem(typed), Matches::new());
        let own = self.stems.get(&stem);
        if let Some(own) = own {
            matches.insert(*own, SAME_STEM);
        }
        if words::is_number(typed) {
            return matches;
        }
        if own.is_none() || typed.chars().count() > 3 {
            let quality = if own.is_some() { BEGINNING_OF_ANOTHER } else { BEGINNING };
            for (_, word) in beginning_with(&self.words, typed) {
                raise(&mut matches, word.stem, quality);
            }
        }
        let start: String = stem.chars().take(5).collect();
        if start.chars().count() == 5 {
            for (_, number) in beginning_with(&self.stems, &start).filter(|other| share_root(&stem, other.0))
            {
                raise(&mut matches, *number, SAME_ROOT);
            }
        }
        matches
    }

    /// Matches a word that may be mistyped or lack its beginning. This scans all known words.
    pub fn guesses(&self, typed: &str) -> Matches {
        let (sound, stem_sound) = (spelling::sound(typed), spelling::sound(&words::stem(typed)));
        let (letters, mut matches) = (typed.chars().count(), Matches::new());
        if sound.len() < 2 || letters < 3 || words::is_number(typed) {
            return matches;
        }
        let errors = |typed: &[char], known: &[char]| {
            // A short word with another first letter is usually another word.
            let allowed = match typed.len() {
                0..=4 => 0,
                5..=6 => usize::from(typed.first() == known.first()),
                7..=8 => 1,
                _ => 2,
            };
            spelling::errors(typed, known, allowed)
        };
        for (text, word) in &self.words {
            let of_stems = match stem_sound.len() {
                0..=3 => None,
                4..=5 => (stem_sound == word.stem_sound).then_some(0),
                _ => errors(&stem_sound, &word.stem_sound),
            };
            // Four letters with one error count only if a letter is missing or two are swapped.
            let is_short_slip = sound.len() == 4
                && sound.first() == word.sound.first()
                && sound.iter().all(|letter| word.sound.contains(letter))
                && spelling::errors(&sound, &word.sound, 1).is_some();
            let is_begun = sound.len() >= 5 && word.sound.starts_with(&sound);
            let counts = [errors(&sound, &word.sound), of_stems, (is_short_slip || is_begun).then_some(1)];
            if let Some(errors) = counts.into_iter().flatten().min() {
                raise(&mut matches, word.stem, SAME_SOUND - PER_ERROR * errors as f32);
            } else if letters >= 6 && text.contains(typed) {
                raise(&mut matches, word.stem, INSIDE);
            }
        }
        let best = quality(&matches);
        matches.retain(|_, quality| *quality >= best);
        matches
    }
}

/// Returns the quality of the best match, or 0.
pub fn quality(matches: &Matches) -> f32 {
    matches.values().copied().fold(0.0, f32::max)
}

pub fn raise(matches: &mut Matches, stem: usize, quality: f32) {
    let known = matches.entry(stem).or_default();
    *known = known.max(quality);
}

fn beginning_with<'a, T>(
    all: &'a BTreeMap<String, T>,
    start: &'a str,
) -> impl Iterator<Item = (&'a String, &'a T)> {
    all.range(start.to_owned()..).take_while(move |(word, _)| word.starts_with(start))
}

/// Returns true if two stems differ only in a suffix, as those of «кадастр» and «кадастровый» do.
fn share_root(one: &str, other: &str) -> bool {
    let common = one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count();
    let (one, other) = (one.chars().count() - common, other.chars().count() - common);
    let (shorter, longer) = (one.min(other), one.max(other));
    (shorter == 0 && longer <= 4)
        || (common >= 6 && shorter <= 2 && longer <= 4)
        || (common >= 8 && longer <= 5)
}
