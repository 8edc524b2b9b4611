//! Normalisation of typed text.

use crate::prelude::*;

/// Splits a list typed with commas, semicolons or line breaks into trimmed, non-empty items.
pub fn split_list(text: &str) -> Vec<String> {
    text.split([',', ';', '\n']).map(str::trim).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// Translates the cluster's English description of a valid field value into the page's language. Unrecognised
/// text is returned unchanged.
pub fn expected(l: Language, text: &str) -> String {
    okno_text::expectation_in_russian(text)
        .filter(|_| l == Language::Russian)
        .unwrap_or_else(|| text.to_owned())
}

/// Transliterates a Russian name into lowercase Latin letters, as used in sign-in names and device names.
pub fn latin(text: &str) -> String {
    const RUSSIAN: &str = "а б в г д е ё ж з и й к л м н о п р с т у ф х ц ч ш щ ъ ы ь э ю я";
    const LATIN: &str = "a b v g d e e zh z i y k l m n o p r s t u f kh ts ch sh shch - y - e yu ya";
    let pairs = || RUSSIAN.split(' ').zip(LATIN.split(' '));
    let letter = |letter: char| match pairs().find(|(russian, _)| russian.starts_with(letter)) {
        Some((_, "-")) => String::new(),
        Some((_, latin)) => latin.to_owned(),
        None if letter.is_ascii_alphanumeric() || letter == '-' => letter.to_string(),
        None => String::new(),
    };
    text.to_lowercase().chars().map(letter).collect()
}

/// Normalises a ticket prefix: converts it to uppercase and replaces Latin letters with their Cyrillic
/// lookalikes.
pub fn letter(text: &str) -> String {
    okno_text::folded(&text.trim().to_uppercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_taken_as_people_type_them() {
        assert_eq!(latin("Щукина-Образцова"), "shchukina-obraztsova");
        assert_eq!(latin("12А"), "12a");
        assert_eq!((letter(" a"), letter("б")), ("А".to_owned(), "Б".to_owned()));
        assert_eq!(crate::screens::directory::folded("Берёзкина АННА"), "березкина анна");
        assert_eq!(split_list("a, b\r\n\n c;"), ["a", "b", "c"]);
    }

    #[test]
    fn expected_formats_are_described_in_russian() {
        let translate = |text| expected(Language::Russian, text);
        assert_eq!(translate("1 to 240"), "Допустимо от 1 до 240");
        assert_eq!(translate("at most 300 characters"), "Не длиннее 300 знаков");
        assert_eq!(
            translate("1 to 64 of A-Z a-z 0-9 . _ -"),
            "Латинские буквы, цифры, точка и дефис; не больше 64"
        );
        assert_eq!(translate("1 to 8 letters and digits"), "Только буквы и цифры, без пробелов");
    }
}
