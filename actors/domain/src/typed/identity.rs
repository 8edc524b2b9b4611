//! Normalises the series and numbers of identity documents, in which people confuse look-alike letters and
//! digits.

use super::{latin_look_alike, look_alike, separated};

/// Normalises a document's series according to the document's kind.
pub fn series(kind: &str, text: &str) -> String {
    let text = separated(text);
    let certificate = if kind == "birth_certificate" { certificate(&text) } else { None };
    certificate.unwrap_or(text)
}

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

/// Normalises a birth certificate's series, a Roman numeral and two Russian letters, accepting look-alikes
/// for both.
fn certificate(text: &str) -> Option<String> {
    let all: Vec<char> =
        text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_uppercase).collect();
    let (roman, letters) = all.split_at_checked(all.len().checked_sub(2)?)?;
    let roman: String = roman
        .iter()
        .map(|letter| match letter {
            'I' | '1' | 'І' => Some("I"),
            'П' => Some("II"),
            'Ш' => Some("III"),
            'V' | 'У' => Some("V"),
            'X' | 'Х' => Some("X"),
            'L' => Some("L"),
            'C' | 'С' => Some("C"),
            _ => None,
        })
        .collect::<Option<_>>()?;
    let letters: String = letters.iter().map(|letter| look_alike(*letter).unwrap_or(*letter)).collect();
    let good = !roman.is_empty() && letters.chars().all(super::is_russian);
    good.then(|| format!("{roman}-{letters}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::people::applicant_key;

    #[test]
    fn birth_certificates_have_roman_and_russian_letters() {
        for text in ["IV-АИ", "iv-аи", "IV–AИ", "IVАИ", "1V АИ", "ІV-АИ"] {
            assert_eq!(series("birth_certificate", text), "IV-АИ", "{text:?}");
        }
        assert_eq!(series("birth_certificate", "П-АИ"), "II-АИ");
        assert_eq!(series("birth_certificate", "без серии"), "без серии", "it is shown as it was typed");
        assert_eq!(series("passport", "45\u{a0}12"), "45 12");
        assert_eq!(series("foreign_passport", "IVAB"), "IVAB");
    }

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
