//! The kinds of identity document, and their series and numbers. Only Russian passports and birth certificates
//! have a fixed format. The number of any other document is kept as it is printed.

use super::{digits, is_russian, latin, line, look_alike, normalise, separated, strip_labels};
use jiff::civil::Date;

/// A kind of identity document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DocumentKind {
    /// The code in the API and in stored cases.
    pub code: &'static str,
    pub russian: &'static str,
    pub english: &'static str,
    /// True if the kind needs feature level 9.
    pub recent: bool,
}

const fn kind(code: &'static str, russian: &'static str, english: &'static str) -> DocumentKind {
    DocumentKind { code, russian, english, recent: false }
}

const fn recent(code: &'static str, russian: &'static str, english: &'static str) -> DocumentKind {
    DocumentKind { code, russian, english, recent: true }
}

/// The kinds in the order of a drop-down list.
pub const DOCUMENT_KINDS: [DocumentKind; 20] = [
    kind("passport", "Паспорт гражданина РФ", "Passport of a citizen of Russia"),
    kind("foreign_passport", "Паспорт иностранного гражданина", "Foreign passport"),
    kind("residence_permit", "Вид на жительство", "Residence permit"),
    kind("birth_certificate", "Свидетельство о рождении", "Birth certificate"),
    recent("temporary_id", "Временное удостоверение личности", "Temporary identity card"),
    recent("international_passport", "Заграничный паспорт гражданина РФ", "Russian international passport"),
    recent("military_id", "Военный билет", "Military card"),
    recent("officer_id", "Удостоверение личности военнослужащего", "Serviceman's identity card"),
    recent("seafarer_id", "Удостоверение личности моряка", "Seafarer's identity document"),
    recent("ussr_passport", "Паспорт гражданина СССР", "Passport of the USSR"),
    recent("diplomatic_passport", "Дипломатический или служебный паспорт", "Diplomatic or service passport"),
    recent("release_certificate", "Справка об освобождении", "Certificate of release"),
    recent("foreign_id", "Иностранное удостоверение личности", "Foreign identity card"),
    recent("foreign_birth_certificate", "Иностранное свидетельство о рождении", "Foreign birth certificate"),
    recent("temporary_residence_permit", "Разрешение на временное проживание", "Temporary residence permit"),
    recent("stateless_id", "Удостоверение лица без гражданства", "Stateless person's identity document"),
    recent("asylum_certificate", "Свидетельство о временном убежище", "Certificate of temporary asylum"),
    recent("asylum_application", "Свидетельство о ходатайстве беженца", "Asylum seeker's certificate"),
    kind("refugee_certificate", "Удостоверение беженца", "Refugee certificate"),
    kind("other", "Другой документ", "Another document"),
];

impl DocumentKind {
    pub fn of(code: &str) -> Option<Self> {
        DOCUMENT_KINDS.into_iter().find(|kind| kind.code == code)
    }

    /// Returns true for a code of a document that only a child presents.
    pub fn is_of_child(code: &str) -> bool {
        matches!(code, "birth_certificate" | "foreign_birth_certificate")
    }
}

/// Splits a series and a number that were typed as one text. Returns `None` if the text cannot be the number
/// of such a document.
pub fn document(kind: &str, text: &str) -> Option<(String, String)> {
    let text = normalise(text);
    let words = text.split([' ', '№']).map(strip_labels).filter(|word| !word.is_empty());
    let words: Vec<&str> = words.collect();
    let whole = words.join(" ");
    if kind == "passport" {
        let all: String = whole.chars().filter(|letter| letter.is_alphanumeric()).collect();
        let is_complete = all.len() == 10 && all.bytes().all(|byte| byte.is_ascii_digit());
        return is_complete.then(|| (all[..4].to_owned(), all[4..].to_owned()));
    }
    let (before, after) =
        whole.split_at(whole.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == ' ').len());
    if let Some(series) = certificate(before).filter(|_| kind == "birth_certificate" && !after.is_empty()) {
        return Some((series, digits(after)));
    }
    let has_digit = |text: &str| text.contains(|letter: char| letter.is_ascii_digit());
    let (series, number) = match words[..] {
        // A German number may happen to have no digit.
        [number]
            if has_digit(number)
                || (number.len() > 5 && number.bytes().all(|byte| byte.is_ascii_uppercase())) =>
        {
            ("", whole.clone())
        }
        _ if !has_digit(&whole) => return None,
        [series, number] if number.len() > series.len() => (series, number.to_owned()),
        [series, ..] if !has_digit(series) => (series, words[1..].join(" ")),
        _ => ("", whole.clone()),
    };
    Some((self::series(kind, series), document_number(kind, &number)))
}

/// Normalises a document's series according to the document's kind.
pub fn series(kind: &str, text: &str) -> String {
    match kind {
        "passport" => separated(text),
        "birth_certificate" => certificate(&separated(text)).unwrap_or_else(|| as_printed(kind, text)),
        _ => as_printed(kind, text),
    }
}

/// Normalises a document's number according to the document's kind.
pub fn document_number(kind: &str, text: &str) -> String {
    if kind == "passport" { digits(text) } else { as_printed(kind, text) }
}

/// Removes only labels and needless spaces. In a foreign passport, a word of mixed alphabets is a Latin one.
fn as_printed(kind: &str, text: &str) -> String {
    let text = normalise(text);
    let words = strip_labels(&text).split_whitespace();
    words
        .map(|word| if kind == "foreign_passport" { latin(word) } else { line(word) })
        .collect::<Vec<_>>()
        .join(" ")
}

/// Normalises a birth certificate's series, a Roman numeral and two Russian letters, accepting look-alikes
/// for both. Returns `None` for any other text.
pub fn certificate(text: &str) -> Option<String> {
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
    let good = !roman.is_empty() && letters.chars().all(is_russian);
    good.then(|| format!("{roman}-{letters}"))
}

/// Writes the six digits of the office that issued a passport as `770-001`.
pub fn issuer_code(text: &str) -> Option<String> {
    let digits = digits(text);
    let is_code = digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_code.then(|| format!("{}-{}", &digits[..3], &digits[3..]))
}

/// A document as a row of a case's list of documents cites it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Citation {
    /// The series and the number.
    pub number: String,
    pub issued_on: Option<Date>,
}

impl Citation {
    /// Writes the citation as `0000 000001 от 01.03.2010`.
    pub fn written(&self) -> String {
        let day = self.issued_on.map(|day| day.strftime(" от %d.%m.%Y").to_string());
        format!("{}{}", self.number, day.unwrap_or_default())
    }
}

/// Applies corrections, each a citation before and after, to a row's reference. The row may cite several
/// documents, separated by semicolons. Whatever else it says is kept.
pub fn corrected_reference(reference: &str, corrections: &[(Citation, Citation)]) -> String {
    let corrected = |text: &str| {
        corrections
            .iter()
            .find_map(|(before, after)| recited(text, before, after))
            .unwrap_or_else(|| text.to_owned())
    };
    reference.split(';').map(corrected).collect::<Vec<_>>().join(";")
}

/// Returns the text with the new citation, or `None` if it does not cite the old number.
fn recited(text: &str, before: &Citation, after: &Citation) -> Option<String> {
    let (start, end) = find_number(text, &before.number)?;
    let (head, mut tail) = (&text[..start], text[end..].to_owned());
    let number = if before.number == after.number { &text[start..end] } else { &after.number };
    for format in ["%d.%m.%Y", "%Y-%m-%d"] {
        let [old, new] = [before, after].map(|one| one.issued_on.map(|day| day.strftime(format).to_string()));
        tail = match (old, new) {
            (Some(old), Some(new)) => tail.replacen(&old, &new, 1),
            (Some(old), None) => tail.replacen(&format!(" от {old}"), "", 1),
            (None, Some(new)) if tail.is_empty() => format!(" от {new}"),
            (None, _) => tail,
        };
    }
    Some(format!("{head}{number}{tail}"))
}

/// Returns the byte range of a number that stands in the text as whole words, whatever its separators.
fn find_number(text: &str, number: &str) -> Option<(usize, usize)> {
    let wanted: Vec<char> = number.chars().filter(|letter| letter.is_alphanumeric()).collect();
    let letters: Vec<(usize, char)> =
        text.char_indices().filter(|(_, letter)| letter.is_alphanumeric()).collect();
    letters.windows(wanted.len().max(1)).find_map(|found| {
        let ((start, _), (last, letter)) = (*found.first()?, *found.last()?);
        let end = last + letter.len_utf8();
        let is_whole = !text[..start].ends_with(char::is_alphanumeric)
            && !text[end..].starts_with(char::is_alphanumeric);
        (is_whole && found.iter().map(|(_, letter)| letter).eq(&wanted)).then_some((start, end))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn a_document_is_split_into_series_and_number() {
        for (kind, text, series, number) in [
            ("passport", "45 12 № 123456", "4512", "123456"),
            ("passport", "Паспорт: серия 45\u{a0}12, номер 123456", "4512", "123456"),
            ("birth_certificate", "IV-АИ № 123456", "IV-АИ", "123456"),
            ("birth_certificate", "П-AИ123456", "II-АИ", "123456"),
            ("birth_certificate", "AA 0000001", "AA", "0000001"),
            ("foreign_passport", "C0000000L", "", "C0000000L"),
            ("foreign_passport", "С0000000L", "", "C0000000L"),
            ("foreign_passport", "№ 00AB00001", "", "00AB00001"),
            ("foreign_passport", "N 12345678", "N", "12345678"),
            ("foreign_passport", "CFGHJKLMN", "", "CFGHJKLMN"),
            ("foreign_id", "000-0000/01", "", "000-0000/01"),
            ("foreign_id", "000 000 001", "", "000 000 001"),
            ("residence_permit", "82№0000001", "82", "0000001"),
        ] {
            assert_eq!(document(kind, text), Some((series.to_owned(), number.to_owned())), "{text:?}");
        }
        for (kind, text) in [
            ("passport", "4512 12345"),
            ("passport", "IV-АИ 123456 7890"),
            ("other", "без номера"),
            ("other", ""),
        ] {
            assert_eq!(document(kind, text), None, "{text:?}");
        }
    }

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
    fn a_correction_changes_only_the_corrected_citation() {
        let cite =
            |number: &str, year| Citation { number: number.to_owned(), issued_on: Some(date(year, 3, 1)) };
        let corrections = [(cite("0000 777777", 2002), cite("0000 777778", 2004))];
        for (before, after) in [
            ("0000 777777 от 01.03.2002", "0000 777778 от 01.03.2004"),
            ("00 00 № 777777, выдан 2002-03-01, с пропиской", "0000 777778, выдан 2004-03-01, с пропиской"),
            ("0000 000001 от 01.03.2002; 0000777777", "0000 000001 от 01.03.2002; 0000 777778"),
            ("10000 777777 от 01.03.2002", "10000 777777 от 01.03.2002"),
        ] {
            assert_eq!(corrected_reference(before, &corrections), after);
        }
        let undated = Citation { issued_on: None, ..cite("0000 777777", 2002) };
        let dated = corrected_reference("0000 777777", &[(undated.clone(), cite("0000 777777", 2002))]);
        assert_eq!(dated, "0000 777777 от 01.03.2002");
        assert_eq!(corrected_reference(&dated, &[(cite("0000 777777", 2002), undated)]), "0000 777777");
    }
}
