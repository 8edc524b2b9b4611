//! Normalises the document numbers that are typed into a search, in which people confuse look-alike letters
//! and digits.

use super::{certificate, latin_look_alike, look_alike, separated};

/// Normalises an identifier typed to search for an applicant, in the same way as when it was stored.
pub fn applicant_number(text: &str) -> String {
    let text = separated(text);
    let number = text.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == ' ').len();
    let (before, number) = text.split_at(number);
    // Foreign passport numbers also start with Latin letters, so those alone do not indicate a birth
    // certificate.
    let is_certificate = before.contains('-') || before.contains(super::is_russian);
    let series = if is_certificate { certificate(before) } else { None };
    series.map_or_else(|| text.clone(), |series| format!("{series} {}", number.trim()))
}

/// Returns every form in which an identifier may have been stored, the likeliest first. A foreign passport's
/// letters are typed in either alphabet, and records from before series were normalised hold the text as
/// typed.
pub fn applicant_numbers(text: &str) -> Vec<String> {
    let typed = separated(text);
    let upper: Vec<char> = typed.chars().flat_map(char::to_uppercase).collect();
    let latin = upper.iter().map(|letter| latin_look_alike(*letter).unwrap_or(*letter)).collect();
    let russian = upper.iter().map(|letter| look_alike(*letter).unwrap_or(*letter)).collect();
    let mut forms: Vec<String> = Vec::new();
    for form in [applicant_number(text), typed, latin, russian] {
        if !forms.contains(&form) {
            forms.push(form);
        }
    }
    forms
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::people::applicant_key;

    #[test]
    fn an_applicant_is_found_however_the_number_is_typed() {
        let same = |typed: &str, taken: &str| {
            assert_eq!(applicant_key(&applicant_number(typed)), applicant_key(taken), "{typed:?}");
        };
        same("СНИЛС 112‑233‑445 95", "11223344595");
        same("４５１２ 123456", "4512123456");
        same("паспорт 4512 № 123456", "4512123456");
        same("iv-AИ № 123456", "IV-АИ123456");
        same("XAB 123456", "XAB123456");
        let found = |typed: &str, taken: &str| {
            let mut forms = applicant_numbers(typed).into_iter();
            assert!(forms.any(|form| applicant_key(&form) == applicant_key(taken)), "{typed:?} {taken:?}");
        };
        found("AB 1234567", "АВ1234567");
        found("ав 1234567", "AB1234567");
        found("1V-АИ 123456", "1V-АИ123456");
        found("П-АИ № 123456", "П-АИ№123456");
    }
}
