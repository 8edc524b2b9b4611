//! Searches the shipped services by the phrases of `phrases.txt`.

use okno_search::{Document, Index};
use toml::Value;

fn shipped() -> Vec<Value> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../ops/catalogue/services");
    let mut services = Vec::new();
    for file in std::fs::read_dir(folder).expect("the catalogue") {
        let text = std::fs::read_to_string(file.expect("a file").path()).expect("a text");
        let table: toml::Table = text.parse().expect("TOML");
        services.extend(table.get("service").and_then(Value::as_array).into_iter().flatten().cloned());
    }
    services.sort_by_key(|service| code(service).to_owned());
    services
}

fn code(service: &Value) -> &str {
    service["code"].as_str().expect("a code")
}

fn index(services: &[Value], with_synonyms: bool) -> Index {
    Index::new(services.iter().map(|service| {
        let names =
            ["short_name", "name"].into_iter().flat_map(|key| [&service[key]["ru"], &service[key]["en"]]);
        let synonyms = service["synonyms"].as_array().into_iter().flatten().filter(|_| with_synonyms);
        Document {
            names: names.filter_map(Value::as_str).collect(),
            synonyms: synonyms.filter_map(Value::as_str).collect(),
            others: vec![code(service)],
            is_variant: service.get("parent").is_some(),
        }
    }))
}

/// Returns the phrases whose service is not among the first `places`, with what was found instead.
fn misses(with_synonyms: bool, places: usize) -> Vec<String> {
    let services = shipped();
    let index = index(&services, with_synonyms);
    let phrases: Vec<_> =
        include_str!("phrases.txt").lines().filter_map(|line| line.split_once(" | ")).collect();
    assert_eq!(phrases.len(), 60);
    let miss = |(phrase, wanted): (&str, &str)| {
        let hits = index.search(phrase, |_| true);
        let found: Vec<_> = hits.iter().take(places).map(|hit| code(&services[hit.position])).collect();
        (!found.contains(&wanted)).then(|| format!("{phrase}: {found:?}"))
    };
    phrases.into_iter().filter_map(miss).collect()
}

#[test]
fn the_right_service_is_among_the_first_three_for_57_of_60_phrases() {
    let misses = misses(true, 3);
    assert!(misses.len() <= 3, "{misses:#?}");
}

#[test]
fn the_thesaurus_reaches_that_without_the_services_own_synonyms() {
    let misses = misses(false, 3);
    assert!(misses.len() <= 3, "{misses:#?}");
}

#[test]
fn the_commonest_words_find_their_service_first() {
    let services = shipped();
    let index = index(&services, true);
    for (query, wanted) in [
        ("прописка", "mvd.residence"),
        ("паспорт", "mvd.passport"),
        ("загранпаспорт", "mvd.passport-abroad"),
        ("права", "mvd.driving-licence"),
        ("регистрация прав", "rosreestr.rights"),
        ("маткапитал", "sfr.maternity-capital"),
        ("госуслуги", "portal.account"),
        ("квартира", "rosreestr.rights"),
        ("ЕГРН", "rosreestr.extract"),
        ("driving licence", "mvd.driving-licence"),
    ] {
        assert_eq!(code(&services[index.search(query, |_| true)[0].position]), wanted, "{query}");
    }
}
