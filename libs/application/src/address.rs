//! The members of an address, and its form on one line.

use crate::{Answers, Field, typed, value::scalar};
use serde_json::Value;
use std::sync::LazyLock;

struct Part {
    name: &'static str,
    ru: &'static str,
    en: &'static str,
    example: &'static str,
    /// What is printed before a bare number.
    prefix: &'static str,
    /// The words by which the part is recognised in a line.
    words: &'static [&'static str],
}

#[rustfmt::skip]
const PARTS: [Part; 8] = [
    Part { name: "postcode", ru: "Индекс", en: "Postcode", example: "123456", prefix: "", words: &[] },
    Part { name: "region", ru: "Регион", en: "Region", example: "Примерная область", prefix: "",
        words: &["область", "обл", "край", "республика", "респ", "автономный", "ао"] },
    Part { name: "district", ru: "Район", en: "District", example: "Образцовый район", prefix: "",
        words: &["район", "р-н"] },
    Part { name: "locality", ru: "Населённый пункт", en: "Town or village", example: "г. Примерск", prefix: "",
        words: &[] },
    Part { name: "street", ru: "Улица", en: "Street", example: "ул. Образцовая", prefix: "",
        words: &["улица", "ул", "проспект", "пр-кт", "пр-т", "пр", "переулок", "пер", "бульвар", "б-р", "шоссе", "ш",
            "площадь", "пл", "набережная", "наб", "проезд", "тракт", "аллея", "тупик"] },
    Part { name: "house", ru: "Дом", en: "House", example: "1", prefix: "д. ", words: &["дом", "д", "здание", "зд", "владение", "влд", "вл"] },
    Part { name: "building", ru: "Корпус, строение", en: "Building", example: "2", prefix: "корп. ",
        words: &["корпус", "корп", "к", "строение", "стр", "литера", "литер", "лит"] },
    Part { name: "flat", ru: "Квартира, помещение", en: "Flat or premises", example: "3", prefix: "кв. ",
        words: &["квартира", "кв", "помещение", "помещ", "пом", "офис", "оф", "комната", "комн", "ком", "кабинет", "каб"] },
];
const POSTCODE: usize = 0;
const LOCALITY: usize = 3;
const STREET: usize = 4;
const HOUSE: usize = 5;
const FLAT: usize = 7;
const COUNTRY: [&str; 3] = ["россия", "рф", "российская федерация"];
/// The words that mark a settlement, a territory or a plot, none of which is a street.
#[rustfmt::skip]
const TERRITORIES: [&str; 19] = ["г", "город", "с", "село", "д", "деревня", "п", "пос", "посёлок", "поселок", "пгт",
    "мкр", "микрорайон", "квартал", "снт", "тер", "уч", "участок", "км"];

const SETTLEMENTS: [&str; 8] = ["с", "село", "д", "деревня", "п", "пос", "посёлок", "поселок"];

/// Only the locality is required, because a plot of land may have no street or house.
pub(crate) fn members() -> &'static [Field] {
    static MEMBERS: LazyLock<Vec<Field>> = LazyLock::new(|| {
        let member = |(index, part): (usize, &Part)| Field {
            name: part.name.to_owned(),
            label: part.ru.to_owned(),
            label_en: part.en.to_owned(),
            required: index == LOCALITY,
            pattern: if index == POSTCODE { "[0-9]{6}" } else { "" }.to_owned(),
            example: part.example.to_owned(),
            ..Field::default()
        };
        PARTS.iter().enumerate().map(member).collect()
    });
    &MEMBERS
}

fn is_numbered(text: &str) -> bool {
    text.starts_with(|letter: char| letter.is_ascii_digit())
}

/// Writes an address on one line.
pub(crate) fn line(address: &Answers) -> String {
    let parts = PARTS.iter().filter_map(|part| {
        let text = scalar(address.get(part.name)?).filter(|text| !text.trim().is_empty())?;
        Some(format!("{}{text}", if is_numbered(&text) { part.prefix } else { "" }))
    });
    parts.collect::<Vec<_>>().join(", ")
}

fn words(piece: &str) -> Vec<String> {
    piece.split([' ', '.']).filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

/// Returns the part that a piece names with a word such as «ул.».
fn named_part(piece: &str) -> Option<usize> {
    let words = words(piece);
    // «д. 5» is a house, but «д. Примерово» is a village.
    let numbered = words.get(1).is_some_and(|word| is_numbered(word));
    // «с. Красный Край» is a village too.
    if !numbered
        && words.len() > 1
        && SETTLEMENTS.contains(&words[0].as_str())
        && words.iter().all(|word| !PARTS[STREET].words.contains(&word.as_str()))
        && piece.split(' ').skip(1).all(|word| word.starts_with(char::is_uppercase))
    {
        return Some(LOCALITY);
    }
    PARTS.iter().position(|part| match part.prefix {
        "" => words.iter().any(|word| part.words.contains(&word.as_str())),
        "корп. " if matches!(&words[..], [_, letter] if letter.chars().count() == 1) => {
            part.words.contains(&words[0].as_str())
        }
        _ => numbered && part.words.contains(&words[0].as_str()),
    })
}

/// Puts the missing space into «д5» and «кв12».
fn spaced(text: &str) -> String {
    let spaced = text.split(' ').map(|word| {
        let (name, number) =
            word.split_at(word.find(|letter: char| letter.is_ascii_digit()).unwrap_or_default());
        if [HOUSE, FLAT].iter().any(|part| PARTS[*part].words.contains(&name)) {
            format!("{name}. {number}")
        } else {
            word.to_owned()
        }
    });
    Vec::from_iter(spaced).join(" ")
}

/// Splits a line at its commas, and where one was left out before «ул. Мира», «д. 5» or «кв. 7».
fn pieces(text: &str) -> Vec<&str> {
    let mut pieces = Vec::new();
    for piece in text.split(',') {
        let mut start = 0;
        for (at, _) in piece.match_indices(' ') {
            let next = piece[at..].split_whitespace().take(2).collect::<Vec<_>>().join(" ");
            let starts_part = match words(&next).as_slice() {
                [first, second, ..] if is_numbered(second) => {
                    PARTS[HOUSE..].iter().any(|part| part.words.contains(&first.as_str()))
                }
                [first, _, ..] => first == "ул" && piece[start..at].trim_start().starts_with("г."),
                _ => false,
            };
            if starts_part {
                pieces.push(piece[start..at].trim());
                start = at;
            }
        }
        pieces.push(piece[start..].trim());
    }
    pieces.retain(|piece| !piece.is_empty());
    pieces
}

/// Splits «Мира 5» into the street and the house.
fn street_and_house(piece: &str) -> Option<(&str, &str)> {
    let is_name = |word: &String| !PARTS[STREET].words.contains(&word.as_str());
    // «Линия 5-я» has an ordinal number in its name.
    let is_house = |text: &str| is_numbered(text) && !text.ends_with(['я', 'й']);
    piece.rsplit_once(' ').filter(|(street, house)| is_house(house) && words(street).iter().any(is_name))
}

/// Returns the members of a line that is an answer. Only they are stored, so a line that they would print differently stays whole.
pub(crate) fn of_line(text: &str) -> Answers {
    Some(split(text)).filter(|parts| line(parts) == typed::line(text)).unwrap_or_else(|| whole(text))
}

fn whole(text: &str) -> Answers {
    Answers::from_iter([(PARTS[LOCALITY].name.to_owned(), typed::line(text).into())])
}

/// Splits a line into members. If any of them is uncertain, the whole line stays in the locality.
pub fn split(text: &str) -> Answers {
    certain_parts(text).unwrap_or_else(|| whole(text))
}

/// Returns true if a piece is this part and nothing else. `is_named` says that a word such as «кв.» marks it.
fn is_certain(part: usize, piece: &str, is_named: bool) -> bool {
    let words = words(piece);
    let has = |words: &[String], marks: &[&str]| words.iter().any(|word| marks.contains(&word.as_str()));
    // An initial, as in «ул. Д. Бедного», marks nothing.
    let has_number = words.windows(2).any(|pair| is_numbered(&pair[1]) && has(&pair[..1], &TERRITORIES));
    match part {
        POSTCODE | LOCALITY => true,
        STREET => {
            piece.contains(char::is_alphabetic)
                && !has_number
                && !has(&words, &["а/я", "уч", "участок", "км"])
                && !has(words.get(1..words.len().saturating_sub(1)).unwrap_or_default(), PARTS[STREET].words)
        }

        HOUSE.. if !is_named => words.len() == 1 && is_numbered(piece) && !piece.contains('-'),
        HOUSE.. => words.iter().skip(2).all(|word| word.chars().count() == 1 && !is_numbered(word)),
        _ => is_named && !has(&words, &TERRITORIES) && !has(&words, PARTS[STREET].words),
    }
}

/// An unmarked name between the locality and a house number is the street.
fn certain_parts(text: &str) -> Option<Answers> {
    let mut parts: [Vec<&str>; 8] = Default::default();
    let text = spaced(&typed::line(text));
    let pieces = pieces(&text);
    let named: Vec<_> = pieces.iter().map(|piece| named_part(piece)).collect();
    let (has_street, has_flat) = (named.contains(&Some(STREET)), named.contains(&Some(FLAT)));
    let is_postcode = |piece: &str| piece.len() == 6 && piece.bytes().all(|byte| byte.is_ascii_digit());
    let mut last = POSTCODE;
    for (at, &piece) in pieces.iter().enumerate() {
        let house_follows = pieces.get(at + 1).is_some_and(|next| {
            named[at + 1] == Some(HOUSE) || (is_numbered(next) && !next.contains(' ') && !is_postcode(next))
        });
        let may_be_street = || {
            let is_plain =
                |piece: &str| words(piece).iter().all(|word| !TERRITORIES.contains(&word.as_str()));
            let in_country =
                parts[LOCALITY].last().is_some_and(|one| COUNTRY.contains(&one.to_lowercase().as_str()));
            last == LOCALITY && !has_street && !in_country && is_plain(piece)
        };
        let before = last;
        last = match named[at] {
            // After a flat, «к. 2» is a room.
            Some(_) if last == FLAT && words(piece).first().is_some_and(|word| word == "к") => FLAT,
            Some(index) => index,
            None if is_postcode(piece) => POSTCODE,
            None if last == STREET && is_numbered(piece) => HOUSE,
            None if last == HOUSE && !has_flat && piece.bytes().all(|byte| byte.is_ascii_digit()) => FLAT,
            None if last >= HOUSE && parts[LOCALITY].is_empty() && !is_numbered(piece) => LOCALITY,
            None if (house_follows || street_and_house(piece).is_some()) && may_be_street() => STREET,
            None => last.max(LOCALITY),
        };
        let divided = street_and_house(piece).filter(|_| last == STREET && !house_follows);
        let mut found = divided.map_or(vec![(last, piece, named[at].is_some())], |(street, house)| {
            vec![(STREET, street, true), (HOUSE, house, false)]
        });
        // The reception teaches «Мира 5-12» for a house and a flat at the end of a line.
        if let Some(&(HOUSE, both, false)) = found.last()
            && let Some((house, flat)) = both.split_once('-').filter(|_| at + 1 == pieces.len())
        {
            found.pop();
            found.extend([(HOUSE, house, false), (FLAT, flat, false)]);
        }
        for (part, piece, is_named) in found {
            let may_continue = part == before && (part == LOCALITY || part > HOUSE && is_named);
            // Before a house, «кв. 95» may be a quarter.
            if part == HOUSE && !parts[FLAT].is_empty()
                || !(is_certain(part, piece, is_named) && (parts[part].is_empty() || may_continue))
            {
                return None;
            }
            let bare = piece.strip_prefix(PARTS[part].prefix.trim_end()).map(str::trim_start);
            parts[part]
                .push(bare.filter(|bare| is_numbered(bare) && parts[part].is_empty()).unwrap_or(piece));
            last = part;
        }
    }
    let filled = PARTS.iter().zip(parts).filter(|(_, pieces)| !pieces.is_empty());
    Some(filled.map(|(part, pieces)| (part.name.to_owned(), Value::String(pieces.join(", ")))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_prints_as_it_was_typed_and_gets_no_false_house() {
        let houses = ["5", "5-7", "", "", "", "зд. 5", "", ""];
        for (text, house) in include_str!("../../../tests/inputs/t2-addresses.txt").lines().zip(houses) {
            assert_eq!(line(&of_line(text)), text);
            assert_eq!(split(text).get("house").and_then(Value::as_str).unwrap_or_default(), house, "{text}");
        }
    }

    #[test]
    fn a_line_is_split_as_people_write_it() {
        for (text, expected) in [
            ("Казань, Баумана 5-12", "Казань|Баумана|5|12"),
            ("Казань, Баумана, 5а-12", "Казань|Баумана|5а|12"),
            ("Казань, Мира, 5, 12", "Казань|Мира|5|12"),
            ("Казань, ул Мира д5 кв12", "Казань|ул Мира|5|12"),
            ("ул. Мира, 5, кв. 12, Казань", "Казань|ул. Мира|5|12"),
            ("Казань, ул. Мира, д. 5, корп. А, помещ. 3", "Казань|ул. Мира|5|помещ. 3"),
            ("г. Казань ул. Баумана д. 5 кв.12", "г. Казань|ул. Баумана|5|12"),
            ("Казань, 8 Марта 5/1", "Казань|8 Марта|5/1|"),
            ("Казань, ул. Линия 2, д. 5-7, кв. 1", "Казань|ул. Линия 2|5-7|1"),
            ("Казань, пос. Примерный, д. 5", "Казань, пос. Примерный||5|"),
            ("Россия, Казань, д. 5", "Россия, Казань||5|"),
            ("г. Ангарск, кв. 95, д. 3", "г. Ангарск, кв. 95, д. 3|||"),
            ("Казань, квартал 12", "Казань, квартал 12|||"),
            ("Казань, ул. Мира, д. 5, кв. 3, к. 2", "Казань|ул. Мира|5|3, к. 2"),
            ("с. Красный Край, ул. Мира, д. 5", "с. Красный Край|ул. Мира|5|"),
            ("ул. Мира, д. 5, г. Примерск", "г. Примерск|ул. Мира|5|"),
        ] {
            let parts = split(text);
            let part = |name: &str| parts.get(name).and_then(Value::as_str).unwrap_or_default();
            assert_eq!(["locality", "street", "house", "flat"].map(part).join("|"), expected, "{text}");
        }
    }
}
