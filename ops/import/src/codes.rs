//! Derives catalogue codes from names. A code depends only on the text, so it is the same in every import.

use okno_application::limits::CODE_MAX;
use okno_tables::values::{clean, fold};
use sha2::{Digest as _, Sha256};

/// The maximum length of the readable part of a code that is made from a name.
const WORDS_MAX: usize = 32;
const LATIN: [&str; 32] = [
    "a", "b", "v", "g", "d", "e", "zh", "z", "i", "y", "k", "l", "m", "n", "o", "p", "r", "s", "t", "u", "f",
    "h", "ts", "ch", "sh", "sch", "", "y", "", "e", "yu", "ya",
];

pub fn is_valid(code: &str) -> bool {
    let legal = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b".-_".contains(&byte);
    (1..=CODE_MAX).contains(&code.len())
        && code.bytes().all(legal)
        && code.bytes().any(|b| b.is_ascii_alphanumeric())
}

/// Makes a code from a name and from the texts that distinguish it from its namesakes.
pub fn of_name(name: &str, context: &[&str]) -> String {
    // A Latin lookalike in a Russian name must not change the code, but an English name stays readable.
    let is_english = !name.contains(|letter| matches!(letter, 'А'..='я'));
    let readable = if is_english { clean(name).to_lowercase() } else { fold(name) };
    let identity: Vec<String> = context.iter().chain([&name]).map(|text| fold(text)).collect();
    with_digest(&transliterated(&readable), WORDS_MAX, &identity.join("\n"))
}

/// Returns the text itself if it is a valid code in lower case, and otherwise a code that resembles it.
pub fn of_code(text: &str) -> String {
    let text = clean(text).to_lowercase();
    if is_valid(&text) { text } else { with_digest(&transliterated(&text), CODE_MAX - 9, &text) }
}

/// Returns the name of a form's file without its folder and the usual endings.
pub fn stem(path: &str) -> String {
    let name = clean(path.rsplit(['/', '\\']).next().unwrap_or(path)).to_lowercase();
    let endings = [".json", ".schema", "_schema", "_usluga"];
    endings.iter().fold(name.as_str(), |name, ending| name.strip_suffix(ending).unwrap_or(name)).to_owned()
}

fn transliterated(text: &str) -> String {
    let mut latin = String::new();
    for letter in text.chars() {
        match letter {
            'а'..='я' => latin.push_str(LATIN[letter as usize - 'а' as usize]),
            'a'..='z' | '0'..='9' | '_' => latin.push(letter),
            _ if latin.is_empty() || latin.ends_with('-') => {}
            _ => latin.push('-'),
        }
    }
    latin
}

fn with_digest(latin: &str, length: usize, identity: &str) -> String {
    let digest: String = Sha256::digest(identity).iter().take(4).map(|byte| format!("{byte:02x}")).collect();
    match latin[..latin.len().min(length)].trim_end_matches(['-', '_']) {
        "" => digest,
        words => format!("{words}-{digest}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_valid_and_ignore_spelling() {
        let code = of_name("Приём заявлений", &["Архив"]);
        // A released code must never change, or a re-import would duplicate every service.
        assert_eq!(code, "priem-zayavleniy-91985b1a");
        assert_eq!(of_name(" ПPИЕМ  заявлений.", &["архив"]), code);
        assert_ne!(of_name("Приём заявлений", &["ЗАГС"]), code);
        let long = "a_".repeat(60);
        assert_ne!(of_code(&format!("{long}1")), of_code(&format!("{long}2")));
        for code in [
            of_name("«»", &[]),
            of_name(&"Щ".repeat(712), &[]),
            of_code(&long),
            of_code("Код 1"),
            of_code(".."),
        ] {
            assert!(is_valid(&code), "{code}");
        }
        assert_eq!(of_code(&stem("forms\\Land_1_usluga_schema.JSON")), "land_1");
    }
}
