//! Splits texts into words in the form in which they are compared, and stems them.

use rust_stemmers::{Algorithm, Stemmer};
use std::{collections::BTreeSet, sync::LazyLock};

/// The number of letters of a word that count. It bounds the cost of comparing two words.
const LETTERS_MAX: usize = 40;

/// Words that say nothing about a service.
const STOP_WORDS: &str = "а бы был была были было в вам вас весь во вот все всех вы где да для до его ее если есть \
    еще же за здравствуйте и из или им их к как какая какие какой когда ко куда ли либо меня мне могу мое моего моей \
    моему можно мои мой мою моя мы на надо нам нас наш наша не необходимо нет ни но нужен нужна нужно нужны о об от \
    по под подскажите пожалуйста положен положена положено положены после при про с свое свои свой свою себе себя \
    сколько со срочно так также то том у уже хотел хотела хотим хочу через чем что чтобы это этом я \
    a an and at can do for from how i in is its my need of on or the to want with";

/// Words that fit almost any service. They affect the order of results, but a result need not have them.
const WEAK_WORDS: &str = "взять выдать выдача документ заказать заявление мфц новый оформить \
    оформление подать подача получение получить предоставление прием сделать узнать услуга get apply";

/// Returns the lower-case words of a text. «ё» becomes «е», invisible characters and accents are dropped, and
/// Latin lookalikes in a Russian word become Russian letters.
pub fn split(text: &str) -> Vec<String> {
    let is_ignored = |letter: char| matches!(letter, '\u{AD}' | '\u{300}'..='\u{36F}' | '\u{200B}'..='\u{200F}' | '\u{2060}' | '\u{FEFF}');
    let text = text.to_lowercase().replace("и\u{306}", "й").replace('ё', "е").replace(is_ignored, "");
    let word = |word: &str| {
        let is_russian = word.chars().any(is_russian);
        let letters = word.chars().take(LETTERS_MAX);
        letters.map(|letter| if is_russian { okno_text::lower_look_alike(letter) } else { letter }).collect()
    };
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).map(word).collect()
}

pub fn is_russian(letter: char) -> bool {
    matches!(letter, 'а'..='я')
}

pub fn is_number(word: &str) -> bool {
    word.chars().all(char::is_numeric)
}

pub fn stem(word: &str) -> String {
    if word.is_ascii() {
        return Stemmer::create(Algorithm::English).stem(word).into_owned();
    }
    // The stemmer would cut abbreviations, such as «ИНН» and «ГАИ», down to two letters.
    if word.chars().count() <= 3 {
        return word.to_owned();
    }
    let stem = Stemmer::create(Algorithm::Russian).stem(word);
    // A fleeting vowel is dropped, so that «участок» and «участка» have one stem.
    for (ending, shortened) in [("ок", "к"), ("ец", "ц")] {
        if let Some(start) = stem.strip_suffix(ending).filter(|start| start.chars().count() >= 4) {
            return format!("{start}{shortened}");
        }
    }
    stem.into_owned()
}

pub fn is_stop_word(word: &str) -> bool {
    static WORDS: LazyLock<BTreeSet<&str>> = LazyLock::new(|| STOP_WORDS.split_whitespace().collect());
    WORDS.contains(word)
}

pub fn is_weak_stem(word_stem: &str) -> bool {
    static STEMS: LazyLock<BTreeSet<String>> =
        LazyLock::new(|| WEAK_WORDS.split_whitespace().map(stem).collect());
    STEMS.contains(word_stem)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_lose_case_accents_and_lookalikes() {
        assert_eq!(
            split("Ребё\u{AD}нок, ЗAМEНA: мои\u{306} <b>SNILS-2"),
            ["ребенок", "замена", "мой", "b", "snils", "2"]
        );
    }

    #[test]
    fn forms_of_a_word_share_a_stem() {
        for (one, other) in [("участок", "участками"), ("ребенок", "ребенку"), ("справку", "справки")]
        {
            assert_eq!(stem(one), stem(other));
        }
    }
}
