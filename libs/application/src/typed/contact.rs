//! Normalises typed or pasted telephone numbers and e-mail addresses.

use super::{latin, normalise, separated};

/// The separator between a telephone number and its extension.
pub const EXTENSION: &str = " доб. ";
/// The words and symbols with which people introduce an extension.
const EXTENSIONS: [&str; 9] =
    ["добавочный", "доб", "внутренний", "внутр", "вн", "extension", "ext", "#", "x"];

/// Normalises a telephone number's separators, and writes any extension after [`EXTENSION`]. It does not
/// validate: other text is passed through.
pub fn phone(text: &str) -> String {
    let text = separated(text);
    // Business cards put the country code in brackets: (+7) 900.
    let text = text
        .strip_prefix("(+")
        .map_or_else(|| text.clone(), |rest| format!("+{}", rest.replacen(')', "", 1)));
    let lower = text.to_lowercase();
    // Lower-casing preserves the byte offsets of Russian and Latin letters, and a number contains no others.
    let marker = EXTENSIONS.iter().find_map(|marker| Some((lower.find(marker)?, marker.len())));
    let parted = marker.filter(|_| lower.len() == text.len()).and_then(|(at, length)| {
        let number = text.get(..at)?.trim_end_matches([' ', ',', ';', '(']);
        let extension = text.get(at + length..)?.trim_matches([' ', '.', ':', ')', '№']);
        let is_number = !extension.is_empty() && extension.bytes().all(|byte| byte.is_ascii_digit());
        is_number.then(|| (dashed(number), extension.to_owned()))
    });
    match parted {
        Some((number, extension)) => format!("{number}{EXTENSION}{extension}"),
        None => dashed(&text),
    }
}

/// Converts the dots and slashes between digit groups to hyphens.
fn dashed(number: &str) -> String {
    number.trim_end_matches(['.', ',', ';']).replace(['.', '/'], "-")
}

/// Normalises an e-mail address: strips what mail programs put around it, and replaces Russian look-alikes in
/// Latin parts.
pub fn email(text: &str) -> String {
    let text = normalise(text);
    let within = text.rsplit_once('<').and_then(|(_, address)| address.split_once('>'));
    let address = within.map_or(text.as_str(), |(address, _)| address).trim();
    let address = address.strip_prefix("mailto:").unwrap_or(address);
    let address = address.trim_matches(['.', ',', ';', '"', '\'', '(', ')', ' ']);
    let parts = address.split('@').map(|part| {
        let labels: Vec<_> = part.trim().split('.').map(latin).collect();
        labels.join(".")
    });
    parts.collect::<Vec<_>>().join("@")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::validators;

    #[test]
    fn phone_numbers_may_have_an_extension() {
        for (text, number) in [
            ("+7 (900) 000-00-00", "+7 (900) 000-00-00"),
            ("\u{202a}+7\u{a0}900\u{a0}000‑00‑00\u{202c}", "+7 900 000-00-00"),
            ("тел.: 8.900.000.00.00", "8-900-000-00-00"),
            ("8 (3842) 00-00-00 доб. 12", "8 (3842) 00-00-00 доб. 12"),
            ("8 (3842) 00-00-00, доб.12", "8 (3842) 00-00-00 доб. 12"),
            ("8 3842 000000 (ДОБАВОЧНЫЙ 12)", "8 3842 000000 доб. 12"),
            ("+73842000000 ext 12", "+73842000000 доб. 12"),
            ("83842000000#12", "83842000000 доб. 12"),
        ] {
            assert_eq!(phone(text), number, "{text:?}");
            assert_eq!(phone(number), number, "{text:?}: what is plain stays as it is");
            assert_eq!(validators::phone(number), Ok(()), "{number}");
        }
        for text in ["звоните", "8 900 000-00-00, 8 900 000-00-01", "доб. 12", "", "8 3842 000000 доб."]
        {
            assert!(validators::phone(&phone(text)).is_err(), "{text:?}");
        }
    }

    #[test]
    fn addresses_are_found_in_what_mail_programs_copy() {
        for text in [
            "anna@example.ru",
            "<anna@example.ru>",
            "Анна Образцова <anna@example.ru>",
            "mailto:anna@example.ru",
            " anna@example.ru.\n",
            "anna @ example.ru",
            "аnnа@ехаmрlе.ru",
            "anna@example\u{200b}.ru",
        ] {
            assert_eq!(email(text), "anna@example.ru", "{text:?}");
        }
        assert_eq!(email("почта@пример.рф"), "почта@пример.рф", "an address may be Russian");
        for text in ["anna petrova@example.ru", "anna@example,ru", "anna@example.ru, ivan@example.ru", "анна"]
        {
            assert!(validators::email(&email(text)).is_err(), "{text:?}");
        }
    }
}
