//! Payer ids in GIS GMP, the state payments system. A person may be charged under each of their documents, so
//! all are queried at once.
//!
//! People do not know these ids, so they enter the documents instead: `паспорт 4500 123456, СНИЛС 112-233-445
//! 95, ИНН 7700000009/770001001`.

use super::text;
use crate::{
    catalogue::Text,
    people::{Applicant, IdentityDocument},
    typed, validators,
};

/// The maximum number of payer ids per request, as set by the schema.
const PAYERS_MAX: usize = 100;
/// The width of the document number in a person's payer id.
const NUMBER_PLACES: usize = 19;

/// A person's document types, as (code in a payer id, name that officers type, identity document kind). A
/// name precedes any shorter one with which it begins.
const DOCUMENTS: [(&str, &str, &str); 15] = [
    ("13", "паспорт СССР", "ussr_passport"),
    ("01", "паспорт", "passport"),
    ("02", "свидетельство", "birth_certificate"),
    ("03", "удостоверение моряка", "seafarer_id"),
    ("04", "удостоверение военнослужащего", "officer_id"),
    ("05", "военный билет", "military_id"),
    ("06", "временное удостоверение", "temporary_id"),
    ("07", "справка об освобождении", "release_certificate"),
    ("08", "иностранный паспорт", "foreign_passport"),
    ("09", "ВНЖ", "residence_permit"),
    ("10", "РВП", "temporary_residence_permit"),
    ("11", "удостоверение беженца", "refugee_certificate"),
    ("14", "СНИЛС", ""),
    ("21", "ИНН", ""),
    ("22", "ВУ", ""),
];
const TRADER: &str = "ИП";

/// Returns the documents under which an applicant may be charged, in the format that [`read`] parses.
pub(super) fn of(applicant: &Applicant) -> String {
    let named = |word: &str, number: &str| (!number.is_empty()).then(|| format!("{word} {number}"));
    let document = |identity: &Option<IdentityDocument>| {
        let identity = identity.as_ref()?;
        let (_, word, _) =
            DOCUMENTS.iter().find(|(_, _, kind)| !kind.is_empty() && *kind == identity.kind)?;
        named(word, format!("{} {}", identity.series, identity.number).trim())
    };
    let all = match applicant {
        Applicant::Person(one) => {
            vec![document(&one.identity), named("СНИЛС", &one.snils), named("ИНН", &one.inn)]
        }
        Applicant::ForeignPerson(one) => vec![document(&one.identity), named("СНИЛС", &one.snils)],
        Applicant::SoleTrader(one) => vec![named(TRADER, &one.inn), named("ИНН", &one.inn)],
        Applicant::LegalEntity(one) => vec![named("ИНН", &format!("{}/{}", one.inn, one.kpp))],
        Applicant::ForeignEntityRepresentative(_) | Applicant::AuthorisedRepresentative(_) => Vec::new(),
    };
    // Data from an external system may have a wrong check digit. Skip it so that it does not block the
    // others.
    all.into_iter().flatten().filter(|one| id(one).is_some()).collect::<Vec<_>>().join(", ")
}

/// Parses a typed list of documents into payer ids, without duplicates.
pub(super) fn read(typed: &str) -> Result<Vec<String>, Text> {
    let mut ids = Vec::new();
    for one in typed.split([',', ';', '\n']).map(typed::line).filter(|one| !one.is_empty()) {
        let shown: String = one.chars().take(60).collect();
        let id = id(&one).ok_or_else(|| {
            text(
                format!("«{shown}» — не паспорт, СНИЛС или ИНН (у организации ИНН/КПП); проверьте цифры"),
                format!("a passport, СНИЛС, ИНН (ИНН/КПП of a company) or payer's id, not \"{shown}\""),
            )
        })?;
        if !ids.contains(&id) {
            ids.push(id);
        }
    }
    if !(1..=PAYERS_MAX).contains(&ids.len()) {
        return Err(text(
            format!("укажите от 1 до {PAYERS_MAX} документов"),
            format!("1 to {PAYERS_MAX} payers"),
        ));
    }
    Ok(ids)
}

fn id(typed: &str) -> Option<String> {
    let upper = typed.to_uppercase();
    let bare = |text: &str| text.chars().filter(|ch| ch.is_alphanumeric()).collect::<String>();
    if let Some(inn) = upper.strip_prefix(TRADER).map(bare) {
        return validators::inn_of_person(&inn).ok().map(|()| format!("4000000000{inn}"));
    }
    if let Some((inn, kpp)) = upper.trim_start_matches("ИНН").split_once('/') {
        let (inn, kpp) = (bare(inn), bare(kpp));
        validators::inn_of_entity(&inn).and(validators::kpp(&kpp)).ok()?;
        // Foreign organisations have an ИНН issued by inspectorate 9909.
        return Some(format!("{}00{inn}{kpp}", if inn.starts_with("9909") { 3 } else { 2 }));
    }
    let named =
        DOCUMENTS.iter().find_map(|(code, word, _)| Some((*code, upper.strip_prefix(&word.to_uppercase())?)));
    let (code, number) = named.map_or_else(|| ("", bare(&upper)), |(code, number)| (code, bare(number)));
    let (length, digits) = (number.chars().count(), number.bytes().all(|byte| byte.is_ascii_digit()));
    let code = match (code, length) {
        ("", 22) => {
            let head = number.starts_with(['1', '2', '3', '4'])
                && number.chars().take(3).all(|ch| ch.is_ascii_digit());
            return head.then_some(number);
        }
        ("" | "01", 10) if digits => "01",
        ("" | "14", 11) if validators::snils(&number).is_ok() => "14",
        ("" | "21", 12) if validators::inn_of_person(&number).is_ok() => "21",
        ("" | "01" | "14" | "21", _) => return None,
        (_, 1..=NUMBER_PLACES) => code,
        _ => return None,
    };
    Some(format!("1{code}{number:0>NUMBER_PLACES$}"))
}

/// Formats a payer id as the document that it encodes. An id of an unknown form is returned unchanged.
pub fn shown(id: &str) -> String {
    let part = |from: usize, count: usize| id.chars().skip(from).take(count).collect::<String>();
    let document = DOCUMENTS.iter().find(|(code, ..)| *code == part(1, 2));
    match (id.chars().next(), document) {
        (Some('1'), Some((code, word, _))) => {
            let number = match *code {
                "01" => format!("{} {}", part(12, 4), part(16, 6)),
                "14" => part(11, 11),
                "21" => part(10, 12),
                _ => part(3, NUMBER_PLACES).trim_start_matches('0').to_owned(),
            };
            format!("{word} {number}")
        }
        (Some('2'), _) => format!("ИНН {}/{}", part(3, 10), part(13, 9)),
        (Some('4'), _) => format!("{TRADER} {}", part(10, 12)),
        _ => id.to_owned(),
    }
}
