//! Validators for the format and check digits of official identifiers.
//!
//! On failure, each function returns what was expected. An empty text is never valid here: the caller knows
//! whether a field is optional.

use crate::{countries, typed::EXTENSION};

/// The result of a validator. The error describes what was expected.
pub type Check = Result<(), &'static str>;

/// Validates a СНИЛС: eleven digits, with optional separators. The last two are Σ digitᵢ·(9…1) mod 101, with
/// 100 → 00. Numbers up to 001-001-998 have no check digits.
pub fn snils(text: &str) -> Check {
    const EXPECTED: &str = "СНИЛС of 11 digits with its check digits, e.g. 112-233-445 95";
    let digits = digits_of(text, &['-', ' ']).ok_or(EXPECTED)?;
    let [number @ .., tens, ones] = digits.as_slice() else { return Err(EXPECTED) };
    if number.len() != 9 {
        return Err(EXPECTED);
    }
    let value = number.iter().fold(0, |value, digit| value * 10 + digit);
    if value == 0 {
        return Err(EXPECTED);
    }
    let sum: u32 = number.iter().zip((1..=9).rev()).map(|(digit, weight)| digit * weight).sum();
    if value <= 1_001_998 || sum % 101 % 100 == tens * 10 + ones { Ok(()) } else { Err(EXPECTED) }
}

/// Validates the ИНН of a legal entity: ten digits, the last of which is a check digit.
pub fn inn_of_entity(text: &str) -> Check {
    const EXPECTED: &str = "ИНН of 10 digits with its check digit";
    let digits = digits_of(text, &[]).filter(|digits| digits.len() == 10).ok_or(EXPECTED)?;
    if not_all_zero(&digits) && inn_digit(&digits, &[2, 4, 10, 3, 5, 9, 4, 6, 8]) {
        Ok(())
    } else {
        Err(EXPECTED)
    }
}

/// Validates the ИНН of a person: twelve digits, the last two of which are check digits.
pub fn inn_of_person(text: &str) -> Check {
    const EXPECTED: &str = "ИНН of 12 digits with its check digits";
    let digits = digits_of(text, &[]).filter(|digits| digits.len() == 12).ok_or(EXPECTED)?;
    let first = inn_digit(&digits, &[7, 2, 4, 10, 3, 5, 9, 4, 6, 8]);
    let second = inn_digit(&digits, &[3, 7, 2, 4, 10, 3, 5, 9, 4, 6, 8]);
    if not_all_zero(&digits) && first && second { Ok(()) } else { Err(EXPECTED) }
}

/// Validates an ОГРН: thirteen digits, the last of which is the number formed by the first twelve mod 11 mod 10.
pub fn ogrn(text: &str) -> Check {
    const EXPECTED: &str = "ОГРН of 13 digits with its check digit";
    if remainder_digit(text, 13, 11) { Ok(()) } else { Err(EXPECTED) }
}

/// Validates an ОГРНИП: fifteen digits, the last of which is the number formed by the first fourteen mod 13
/// mod 10.
pub fn ogrnip(text: &str) -> Check {
    const EXPECTED: &str = "ОГРНИП of 15 digits with its check digit";
    if remainder_digit(text, 15, 13) { Ok(()) } else { Err(EXPECTED) }
}

/// Validates a КПП: four digits, two digits or Latin capitals, and three digits.
pub fn kpp(text: &str) -> Check {
    let valid = text.len() == 9
        && text
            .bytes()
            .enumerate()
            .all(|(i, byte)| byte.is_ascii_digit() || ((4..6).contains(&i) && byte.is_ascii_uppercase()));
    if valid { Ok(()) } else { Err("КПП: 4 digits, 2 digits or Latin capitals, 3 digits") }
}

/// Validates an ОКТМО: eight or eleven digits.
pub fn oktmo(text: &str) -> Check {
    if only_digits(text, &[8, 11]) { Ok(()) } else { Err("ОКТМО of 8 or 11 digits") }
}

/// Validates a БИК: nine digits.
pub fn bik(text: &str) -> Check {
    if only_digits(text, &[9]) { Ok(()) } else { Err("БИК of 9 digits") }
}

/// Validates a КБК: twenty digits.
pub fn kbk(text: &str) -> Check {
    if only_digits(text, &[20]) { Ok(()) } else { Err("КБК of 20 digits") }
}

/// Validates a УИН: twenty letters and digits, or twenty-five digits.
///
/// The check digit of an all-digit УИН is the weighted sum mod 11, with weights 1 to 10 repeating from the
/// left. If that is 10, it is recomputed with weights starting from 3; if it is 10 again, it is 0. The values
/// of letters are not published with the rule, so only the format of a УИН with letters is checked.
pub fn uin(text: &str) -> Check {
    const EXPECTED: &str = "УИН of 20 letters and digits, or of 25 digits with its check digit";
    let length = text.chars().count();
    let form = (length == 20 && text.chars().all(|letter| letter.is_alphanumeric() || letter == '_'))
        || only_digits(text, &[25]);
    if !form {
        return Err(EXPECTED);
    }
    let Some(digits) = digits_of(text, &[]) else { return Ok(()) };
    let [number @ .., check] = digits.as_slice() else { return Err(EXPECTED) };
    let weighted = |from: u32| {
        number.iter().zip(0..).map(|(digit, i)| digit * ((i + from - 1) % 10 + 1)).sum::<u32>() % 11
    };
    let expected = match weighted(1) {
        10 => match weighted(3) {
            10 => 0,
            again => again,
        },
        first => first,
    };
    if not_all_zero(&digits) && *check == expected { Ok(()) } else { Err(EXPECTED) }
}

/// Validates the series of a Russian passport: four digits, with optional spaces or hyphens.
pub fn passport_series(text: &str) -> Check {
    let valid = digits_of(text, &[' ', '-']).is_some_and(|digits| digits.len() == 4);
    if valid { Ok(()) } else { Err("passport series of 4 digits") }
}

/// Validates the number of a Russian passport: six digits.
pub fn passport_number(text: &str) -> Check {
    if only_digits(text, &[6]) { Ok(()) } else { Err("passport number of 6 digits") }
}

/// Validates a GUID of the state address register (ФИАС).
pub fn fias(text: &str) -> Check {
    let hyphens = [8, 13, 18, 23];
    let valid = text.len() == 36
        && text
            .bytes()
            .enumerate()
            .all(|(i, byte)| if hyphens.contains(&i) { byte == b'-' } else { byte.is_ascii_hexdigit() });
    if valid { Ok(()) } else { Err("a ФИАС GUID, e.g. 0c5b2444-70a0-4932-980c-b4dc0d3f02b5") }
}

/// Validates a telephone number: ten to fifteen digits, with optional separators and leading plus. After a
/// foreign country code, seven digits in all are enough. It may be followed by an extension in the format of
/// [`crate::typed::phone`].
pub fn phone(text: &str) -> Check {
    const EXPECTED: &str = "one telephone number of 10 to 15 digits, e.g. +7 900 000-00-00";
    let (number, extension) = text.split_once(EXTENSION).unwrap_or((text, "0"));
    let rest = number.strip_prefix('+').unwrap_or(number);
    let digits = digits_of(rest, &[' ', '-', '(', ')']).ok_or(EXPECTED)?;
    let shortest = if number.starts_with('+') && digits.first() != Some(&7) { 7 } else { 10 };
    if (shortest..=15).contains(&digits.len()) && only_digits(extension, &[1, 2, 3, 4, 5, 6]) {
        Ok(())
    } else {
        Err(EXPECTED)
    }
}

/// Validates the syntax of an e-mail address.
pub fn email(text: &str) -> Check {
    let valid = text.len() <= 254
        && text.split_once('@').is_some_and(|(name, host)| {
            !name.is_empty()
                && host.contains('.')
                && text.split(['.', '@']).all(|part| !part.is_empty())
                && !host.contains('@')
                && !text.contains(|letter: char| {
                    letter.is_whitespace() || letter.is_control() || "<>()[]\\,;:\"".contains(letter)
                })
        });
    if valid { Ok(()) } else { Err("an e-mail address, e.g. anna@example.ru") }
}

/// Validates an ISO 3166-1 alpha-3 country code.
pub fn country(text: &str) -> Check {
    if countries::is_code(text) {
        Ok(())
    } else {
        Err("a country's name, or its code of three Latin capitals (ISO 3166-1 alpha-3), e.g. KAZ")
    }
}

/// Returns the digits of a text, or `None` if it contains anything but digits and these separators.
fn digits_of(text: &str, separators: &[char]) -> Option<Vec<u32>> {
    text.chars().filter(|letter| !separators.contains(letter)).map(|letter| letter.to_digit(10)).collect()
}

fn only_digits(text: &str, lengths: &[usize]) -> bool {
    lengths.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn not_all_zero(digits: &[u32]) -> bool {
    digits.iter().any(|digit| *digit != 0)
}

/// Returns true if the digit after the weighted digits equals their weighted sum mod 11 mod 10.
fn inn_digit(digits: &[u32], weights: &[u32]) -> bool {
    let sum: u32 = digits.iter().zip(weights).map(|(digit, weight)| digit * weight).sum();
    digits.get(weights.len()) == Some(&(sum % 11 % 10))
}

/// Returns true if the text has `length` digits and the last equals the number before it mod `modulus` mod 10.
fn remainder_digit(text: &str, length: usize, modulus: u64) -> bool {
    if !only_digits(text, &[length]) {
        return false;
    }
    let (number, check) = text.split_at(length - 1);
    match (number.parse::<u64>(), check.parse::<u64>()) {
        (Ok(number), Ok(check)) => number != 0 && number % modulus % 10 == check,
        _ => false,
    }
}
