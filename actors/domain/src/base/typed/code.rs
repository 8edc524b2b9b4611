//! Matches typed catalogue and directory codes to known ones, and suggests the nearest one for a typo.

use super::{latin, normalise};
use crate::refusal::Refusal;

/// Normalises a typed code, replacing Russian look-alikes with Latin letters.
pub fn code(text: &str) -> String {
    let plain = normalise(text);
    let all =
        plain.chars().map(|letter| super::latin_look_alike(letter).unwrap_or(letter)).collect::<String>();
    if all.is_ascii() { all } else { latin(&plain) }
}

/// A longer text is not a code, and gets no suggestion.
const CODE_LETTERS_MAX: usize = 64;

/// Returns the comparison key of a code, under which `Birth_Certificate` equals `birth-certificate`.
fn folded(text: &str) -> String {
    code(text).chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns the known code that equals the text, or else the only one that differs just in case and
/// separators.
pub fn resolve<'a>(text: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let wanted = folded(text);
    let mut alike = None;
    for one in known {
        if one == text {
            return Some(one);
        }
        if folded(one) == wanted {
            // If two codes match, the text is ambiguous.
            alike = if alike.is_none() { Some(Some(one)) } else { Some(None) };
        }
    }
    alike.flatten().filter(|_| !wanted.is_empty())
}

/// Returns the known code closest to the typed one, if the difference could be a typo.
pub fn nearest<'a>(text: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let wanted = folded(text);
    if wanted.chars().count() > CODE_LETTERS_MAX {
        return None;
    }
    okno_application::typed::nearest(&wanted, known.into_iter().map(|one| (folded(one), one)))
}

/// Adds details to the refusal of an unknown code: the typed text, the nearest known code, and all known
/// codes.
#[must_use]
pub fn with_known<'a>(
    refusal: Refusal,
    field: &str,
    text: &str,
    known: impl IntoIterator<Item = &'a str>,
) -> Refusal {
    let known: Vec<&str> = known.into_iter().collect();
    let near = nearest(text, known.iter().copied());
    let refusal = refusal.with(field, text);
    let refusal = match near {
        Some(near) => refusal.with("nearest", near),
        None => refusal,
    };
    refusal.with("known", known.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KNOWN: [&str; 4] = ["passport", "power-of-attorney", "mvd.passport", "application"];

    #[test]
    fn codes_match_in_any_case_and_alphabet() {
        for text in ["passport", "Passport", " PASSPORT ", "раssроrt", "pass\u{ad}port"] {
            assert_eq!(resolve(text, KNOWN), Some("passport"), "{text:?}");
        }
        for text in ["power_of_attorney", "Power of attorney", "power–of–attorney"] {
            assert_eq!(resolve(text, KNOWN), Some("power-of-attorney"), "{text:?}");
        }
        for text in ["pasport", "паспорт", "", "-"] {
            assert_eq!(resolve(text, KNOWN), None, "{text:?}");
        }
        assert_eq!(resolve("A-1", ["a1", "a.1"]), None, "two differ in that alone");
        assert_eq!(resolve("a1", ["a.1", "a1"]), Some("a1"));
        assert_eq!(
            (code("КАZ"), code("42–01"), code("Казахстан")),
            ("KAZ".into(), "42-01".into(), "Казахстан".into())
        );
    }

    #[test]
    fn a_mistyped_code_suggests_the_nearest_one() {
        for text in ["pasport", "passprot", "passpor", "Pasport"] {
            assert_eq!(nearest(text, KNOWN), Some("passport"), "{text:?}");
        }
        for text in ["", "xy", "certificate", "справка", &"passport".repeat(100_000)] {
            assert_eq!(nearest(text, KNOWN), None, "{} letters", text.len());
        }
    }
}
