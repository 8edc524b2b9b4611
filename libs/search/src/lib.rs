//! Finds public services by what people type, and sorts them into life situations.
//!
//! Code map:
//! - `words`: splits texts into words, and stems them.
//! - `spelling`: other readings of a word: the keyboard layout, Latin letters and typing errors.
//! - `rules`: reads the files in `data/`, which recognize official wording.
//! - `situations`: the life situations.
//! - `vocabulary`: matches one typed word to the known ones.
//! - `query`: turns a query into terms.
//! - `index`: indexes documents and ranks them.
//!
//! The thesaurus is applied to documents and not to queries. Its everyday words are therefore found in any form,
//! spelling and layout, like a service's own words.

mod index;
mod query;
mod rules;
mod situations;
mod spelling;
mod vocabulary;
mod words;

pub use index::{Document, Hit, Index};
pub use query::QUERY_CHARS_MAX;
pub use situations::{SITUATIONS, Situation};
pub use spelling::readings;
