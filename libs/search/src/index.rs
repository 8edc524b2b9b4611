//! Indexes services and ranks them for a query.
//!
//! A service consists of phrases: its names, its synonyms and the thesaurus's phrases for its wording. Each term
//! scores by its best match in any phrase, and rare terms score more. The phrase that the query covers best adds a
//! bonus, so that «права» finds the service that is called just that before those that only mention rights.

use crate::{
    query::{self, QUERY_CHARS_MAX, Term},
    rules::{self, Wording},
    situations::{SITUATIONS, Situation},
    vocabulary::Vocabulary,
    words,
};

/// The weight of each kind of phrase.
const NAME: f32 = 1.0;
const SYNONYM: f32 = 0.93;
const THESAURUS: f32 = 0.85;
const OTHER: f32 = 0.5;
/// The bonus for a phrase that the query covers entirely, as a share of its terms' score.
const PHRASE_BONUS: f32 = 0.7;
const WEAK_TERM: f32 = 0.2;
const VARIANT: f32 = 0.97;
/// The share of the best score that a service needs if it lacks some words: when the best one has all, and when
/// it does not.
const BESIDE_COMPLETE: f32 = 0.75;
const BESIDE_PARTIAL: f32 = 0.5;

/// The searchable texts of a service.
#[derive(Default)]
pub struct Document<'a> {
    /// The short and full names. The thesaurus and the life situations follow from them.
    pub names: Vec<&'a str>,
    /// The service's own everyday phrases.
    pub synonyms: Vec<&'a str>,
    /// Texts that count less, such as the code and the authority.
    pub others: Vec<&'a str>,
    /// A variant of another service yields to an equal match.
    pub is_variant: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Hit {
    /// The position of the service among the indexed ones.
    pub position: usize,
    /// True if the service matches every meaningful word of the query.
    pub is_complete: bool,
}

struct Phrase {
    document: usize,
    weight: f32,
    /// The number of its distinct stems.
    length: usize,
}

struct Entry {
    /// The factor of the score. It prefers main services and short names.
    prior: f32,
    situations: Vec<&'static Situation>,
    popularity: Option<usize>,
}

pub struct Index {
    vocabulary: Vocabulary,
    /// The phrases that have each stem.
    postings: Vec<Vec<usize>>,
    phrases: Vec<Phrase>,
    entries: Vec<Entry>,
}

/// What a query has matched in a service or in a phrase.
#[derive(Clone, Copy, Default)]
struct Tally {
    score: f32,
    terms: usize,
    has_word: bool,
}

impl Index {
    pub fn new<'a>(documents: impl IntoIterator<Item = Document<'a>>) -> Self {
        let mut index = Self {
            vocabulary: Vocabulary::default(),
            postings: Vec::new(),
            phrases: Vec::new(),
            entries: Vec::new(),
        };
        // All words of the thesaurus are known, so that one for a missing service is not taken for a typing error.
        let phrases = |rule: &rules::Rule| rule.label.split(',').map(|phrase| index.stems(phrase)).collect();
        let everyday: Vec<Vec<Vec<usize>>> = rules::THESAURUS.iter().map(phrases).collect();
        for document in documents {
            for (texts, weight) in
                [(&document.names, NAME), (&document.synonyms, SYNONYM), (&document.others, OTHER)]
            {
                for text in texts {
                    let stems = index.stems(text);
                    index.add_phrase(&stems, weight);
                }
            }
            let wording = Wording::of(&document.names);
            for (rule, phrases) in rules::THESAURUS.iter().zip(&everyday) {
                if rule.applies_to(&wording) {
                    phrases.iter().for_each(|stems| index.add_phrase(stems, THESAURUS));
                }
            }
            index.entries.push(Entry::new(&document, &wording));
        }
        index
    }

    fn stems(&mut self, text: &str) -> Vec<usize> {
        let meaningful = words::split(text).into_iter().filter(|word| !words::is_stop_word(word));
        let mut stems: Vec<usize> = meaningful.map(|word| self.vocabulary.add(word)).collect();
        stems.sort_unstable();
        stems.dedup();
        self.postings.resize_with(self.vocabulary.stem_count(), Vec::new);
        stems
    }

    /// Adds a phrase to the document that is being indexed.
    fn add_phrase(&mut self, stems: &[usize], weight: f32) {
        for stem in stems {
            self.postings[*stem].push(self.phrases.len());
        }
        self.phrases.push(Phrase { document: self.entries.len(), weight, length: stems.len() });
    }

    /// Returns the life situations that a service's wording suggests. There is at least one.
    pub fn situations(&self, position: usize) -> &[&'static Situation] {
        &self.entries[position].situations
    }

    /// Returns the line of `data/popular.txt` that a service's wording matches, counted from 0.
    pub fn popularity(&self, position: usize) -> Option<usize> {
        self.entries[position].popularity
    }

    /// Ranks the services that `is_wanted` accepts, the best match first. A query without words finds all of them
    /// in their order, and one of more than [`QUERY_CHARS_MAX`] characters finds none.
    pub fn search(&self, query: &str, is_wanted: impl Fn(usize) -> bool) -> Vec<Hit> {
        if query.chars().nth(QUERY_CHARS_MAX).is_some() {
            return Vec::new();
        }
        let terms = query::terms(&self.vocabulary, query);
        if terms.is_empty() {
            let all = (0..self.entries.len()).filter(|position| is_wanted(*position));
            return all.map(|position| Hit { position, is_complete: true }).collect();
        }
        let required = terms.iter().filter(|term| !term.is_weak).count();
        let mut found: Vec<(f32, Hit)> = Vec::new();
        for (position, tally) in self.tallies(&terms).into_iter().enumerate() {
            let is_complete = tally.terms == required;
            if (is_complete || tally.has_word) && is_wanted(position) {
                let share = tally.terms as f32 / required as f32;
                let score = tally.score * (1.0 + share) * self.entries[position].prior;
                found.push((score, Hit { position, is_complete }));
            }
        }
        found.sort_by(|one, other| other.0.total_cmp(&one.0));
        let Some(&(best, first)) = found.first() else { return Vec::new() };
        let least = best * if first.is_complete { BESIDE_COMPLETE } else { BESIDE_PARTIAL };
        found
            .into_iter()
            .filter(|(score, hit)| hit.is_complete || *score >= least)
            .map(|(_, hit)| hit)
            .collect()
    }

    fn tallies(&self, terms: &[Term]) -> Vec<Tally> {
        let mut documents = vec![Tally::default(); self.entries.len()];
        let mut phrases = vec![Tally::default(); self.phrases.len()];
        let (mut in_phrase, mut in_document) = (vec![0.0_f32; phrases.len()], vec![0.0_f32; documents.len()]);
        for term in terms {
            let (mut hit_phrases, mut hit_documents) = (Vec::new(), Vec::new());
            for (stem, quality) in &term.matches {
                for &at in &self.postings[*stem] {
                    let phrase = &self.phrases[at];
                    raise(&mut in_phrase, &mut hit_phrases, at, quality * phrase.weight);
                    raise(&mut in_document, &mut hit_documents, phrase.document, quality * phrase.weight);
                }
            }
            let rarity = (1.0 + documents.len() as f32 / hit_documents.len().max(1) as f32).ln();
            let weight = if term.is_weak { rarity * WEAK_TERM } else { rarity };
            for at in hit_phrases {
                phrases[at].score += weight * std::mem::take(&mut in_phrase[at]);
                phrases[at].terms += 1;
            }
            for at in hit_documents {
                documents[at].score += weight * std::mem::take(&mut in_document[at]);
                documents[at].terms += usize::from(!term.is_weak);
                documents[at].has_word |= !term.is_weak && !term.is_slight;
            }
        }
        let mut bonuses = vec![0.0_f32; documents.len()];
        for (tally, phrase) in phrases.iter().zip(&self.phrases).filter(|(tally, _)| tally.terms > 0) {
            let covered = (tally.terms as f32 / phrase.length as f32).min(1.0);
            bonuses[phrase.document] = bonuses[phrase.document].max(tally.score * covered);
        }
        for (document, bonus) in documents.iter_mut().zip(bonuses) {
            document.score += PHRASE_BONUS * bonus;
        }
        documents
    }
}

/// Raises a score, and lists its position when it is first raised.
fn raise(scores: &mut [f32], raised: &mut Vec<usize>, at: usize, score: f32) {
    if scores[at] == 0.0 {
        raised.push(at);
    }
    scores[at] = scores[at].max(score);
}

impl Entry {
    fn new(document: &Document<'_>, wording: &Wording) -> Self {
        let suggested = |situation: &&Situation| {
            rules::SITUATIONS.iter().any(|rule| rule.label == situation.code && rule.applies_to(wording))
        };
        let mut situations: Vec<_> = SITUATIONS.iter().filter(suggested).collect();
        if situations.is_empty() {
            situations.extend(SITUATIONS.last());
        }
        let title = document.names.iter().find(|name| !name.is_empty());
        let length = title.map_or(0, |title| title.chars().count());
        let brevity = 1.0 / (1.0 + length.min(500) as f32 / 5_000.0);
        Self {
            prior: if document.is_variant { brevity * VARIANT } else { brevity },
            situations,
            popularity: rules::POPULAR.iter().position(|rule| rule.applies_to(wording)),
        }
    }
}
