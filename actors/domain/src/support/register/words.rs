//! Word search for register entries and guides. It matches word prefixes and ignores case, alphabet and word
//! order.

use crate::typed::name_key;

/// The maximum number of words used from a query. More would find nothing that fewer do not.
pub const QUERY_WORDS_MAX: usize = 8;

/// Returns a text's search words as used in index keys. A number with separators, such as a СНИЛС or
/// cadastral number, yields both the whole and each piece. A stored date also yields its day-first form. This
/// function is frozen, like [`name_key`].
pub fn of(text: &str) -> impl Iterator<Item = String> {
    let pieces = |word| str::split(word, |letter: char| !letter.is_alphanumeric());
    let words = text.split_whitespace().flat_map(move |word| std::iter::once(word).chain(pieces(word)));
    let number = (!text.contains(char::is_alphabetic)).then_some(text);
    let date = number.filter(|text| text.split('-').map(str::len).eq([4, 2, 2]));
    let date = date.map(|date| name_key(&date.rsplit('-').collect::<String>()));
    words.chain(number).map(name_key).chain(date).filter(|key| !key.is_empty())
}

/// A search query: the normalised word prefixes to look for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Asked(Vec<String>);

impl Asked {
    pub fn parse(text: &str) -> Self {
        Self(
            text.split_whitespace()
                .map(name_key)
                .filter(|key| !key.is_empty())
                .take(QUERY_WORDS_MAX)
                .collect(),
        )
    }

    /// Strips Russian word endings from the query, for searching prose: «пошлина» then finds «пошлины».
    #[must_use]
    pub fn without_endings(mut self) -> Self {
        const STEM_MIN: usize = 4;
        for word in &mut self.0 {
            while word.chars().count() > STEM_MIN && word.ends_with(|last| "АЕИОУЫЬЭЮЯ".contains(last))
            {
                word.pop();
            }
        }
        self
    }

    /// Returns the longest, and so most selective, word. Returns `None` if the query is empty.
    pub fn longest(&self) -> Option<&str> {
        self.0.iter().max_by_key(|word| word.chars().count()).map(String::as_str)
    }

    /// Returns true if every word of the query is a prefix of some word in these texts.
    pub fn finds<'a>(&self, texts: impl IntoIterator<Item = &'a str>) -> bool {
        if self.0.is_empty() {
            return true;
        }
        let words: Vec<String> = texts.into_iter().flat_map(of).collect();
        self.0.iter().all(|prefix| words.iter().any(|word| word.starts_with(prefix.as_str())))
    }
}
