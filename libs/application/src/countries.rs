//! Countries and their names. A country is stored as its three-letter code of ISO 3166-1.
//!
//! `countries.txt` has a line for each: the code, the short Russian name, and other names, separated by `|`.
//! These are the full name of the Russian classifier (ОКСМ), what the country's passports print, and everyday
//! variants. English names and the two-letter and numeric codes come from `rust_iso3166`.

use crate::typed::{latin_look_alike, normalise};
use std::{collections::BTreeMap, sync::LazyLock};
use unicode_normalization::UnicodeNormalization;

const TABLE: &str = include_str!("countries.txt");
/// The code that passports use for a stateless person (ICAO 9303).
pub const STATELESS: &str = "XXA";
/// Words that may accompany a country's name without changing which country is meant.
const STATE_WORDS: [&str; 15] = [
    "республика",
    "респ",
    "королевство",
    "государство",
    "княжество",
    "гражданин",
    "гражданка",
    "гражданство",
    "republic",
    "kingdom",
    "state",
    "of",
    "the",
    "республикасы",
    "respublikasi",
];

/// The code of every name and code, by [`key`].
static CODES: LazyLock<BTreeMap<String, &'static str>> = LazyLock::new(|| {
    let mut codes = BTreeMap::new();
    for (code, names) in rows() {
        let iso = rust_iso3166::from_alpha3(code);
        let iso =
            iso.iter().flat_map(|iso| [iso.name.to_owned(), iso.alpha2.to_owned(), iso.numeric.to_string()]);
        for name in iso.chain(names.split('|').chain([code]).map(str::to_owned)) {
            codes.insert(key(&name, &[]), code);
        }
    }
    codes
});

fn rows() -> impl Iterator<Item = (&'static str, &'static str)> {
    TABLE.lines().filter_map(|line| line.split_once('|'))
}

/// Returns a name's words in sorted order, without case, accents, leading zeros and the `ignored` words.
fn key(name: &str, ignored: &[&str]) -> String {
    let lower = normalise(name).to_lowercase();
    let bare: String = lower
        .nfd()
        .filter(|letter| !matches!(letter, '\u{300}'..='\u{36F}' | '\'' | '’' | '‘' | 'ʼ' | 'ʻ' | '`' | '.'))
        .collect();
    let words = bare.split(|letter: char| !letter.is_alphanumeric()).map(|word| word.trim_start_matches('0'));
    let mut words: Vec<&str> = words.filter(|word| !word.is_empty() && !ignored.contains(word)).collect();
    words.sort_unstable();
    words.join(" ")
}

/// Returns the short Russian names, those of the neighbouring countries first.
pub fn names() -> impl Iterator<Item = &'static str> {
    rows().filter_map(|(_, names)| names.split('|').next())
}

/// Returns true if the text is exactly a country's three-letter code.
pub fn is_code(text: &str) -> bool {
    rows().any(|(code, _)| code == text)
}

/// Returns a country's short Russian name, or the code itself if it is unknown.
pub fn name(code: &str) -> &str {
    rows().find(|(known, _)| *known == code).and_then(|(_, names)| names.split('|').next()).unwrap_or(code)
}

/// Returns the code of a country that was typed as a name or as any of its codes. A name that fits two
/// countries, such as «Корея», gives `None`.
pub fn code(text: &str) -> Option<&'static str> {
    let find = |text: &str| {
        let latin: String = text
            .trim()
            .to_uppercase()
            .chars()
            .map(|letter| latin_look_alike(letter).unwrap_or(letter))
            .collect();
        let named = CODES.get(&key(text, &[])).or_else(|| CODES.get(&key(text, &STATE_WORDS)));
        named.copied().or_else(|| rows().map(|(code, _)| code).find(|code| *code == latin))
    };
    find(text).or_else(|| {
        // Passports print the name in two languages: «Україна / Ukraine».
        let mut codes = text.split('/').map(find);
        codes.next()?.filter(|first| codes.all(|other| other == Some(*first)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_country_is_known_as_passports_and_people_name_it() {
        for (expected, texts) in [
            (
                "BLR",
                &["Беларусь", "Белоруссия", "РЕСПУБЛИКА БЕЛАРУСЬ", "Рэспубліка Беларусь", "BY", "112"][..],
            ),
            (
                "KGZ",
                &[
                    "Кыргызстан",
                    "Киргизия",
                    "Кыргызская Республика",
                    "Kyrgyz Republic",
                    "Кыргыз Республикасы",
                ],
            ),
            ("ECU", &["Эквадор", " республика  эквадор ", "Ecuador", "ecu"]),
            ("KAZ", &["казахстан ", "КАZ", "Қазақстан Республикасы", "Republic of Kazakhstan", "398"]),
            ("UZB", &["O‘ZBEKISTON RESPUBLIKASI", "Респ. Узбекистан"]),
            ("MDA", &["Молдова, Республика", "Молдавия", "Republica Moldova"]),
            ("ARM", &["051", "51"]),
            ("UKR", &["УКРАЇНА / UKRAINE"]),
            ("KOR", &["Южная Корея", "Корея, Республика"]),
            ("PRK", &["КНДР", "Северная Корея"]),
            ("COD", &["ДР Конго", "Конго, Демократическая Республика"]),
            ("CIV", &["Кот д'Ивуар", "Кот-д’Ивуар", "Cote d'Ivoire"]),
            ("TWN", &["Republic of China"]),
            ("ABH", &["Абхазия", "895"]),
            ("OST", &["Республика Южная Осетия", "896"]),
            (STATELESS, &["лицо без гражданства", "ЛБГ", "апатрид", "нет", "stateless"]),
        ] {
            for text in texts {
                assert_eq!(code(text), Some(expected), "{text}");
            }
        }
        for text in ["Атлантида", "Корея", "РК", "Республика", "", "000", "Россия / Украина", "ZZZ"]
        {
            assert_eq!(code(text), None, "{text}");
        }
        assert_eq!((name("UZB"), name("ZZZ")), ("Узбекистан", "ZZZ"));
    }

    #[test]
    fn every_country_is_listed_and_no_name_means_two() {
        for iso in rust_iso3166::ALL {
            for text in [iso.name, iso.alpha2, iso.alpha3, &format!("{:03}", iso.numeric)] {
                assert_eq!(code(text), Some(iso.alpha3), "{text}");
            }
        }
        for (own, names) in rows() {
            for text in names.split('|') {
                assert_eq!(code(text), Some(own), "{text}");
            }
        }
    }
}
