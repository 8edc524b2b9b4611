//! Tests spelling, ranking, life situations and bad input on services that have only an official name.

use okno_search::{Document, Index, QUERY_CHARS_MAX, Situation};

const NAMES: [&str; 6] = [
    "Приём документов для замены паспорта гражданина Российской Федерации",
    "Оформление паспорта, удостоверяющего личность гражданина за пределами страны",
    "Регистрация граждан по месту жительства",
    "Постановка на учёт детей для зачисления в дошкольные организации",
    "Выдача разрешения на вырубку зелёных насаждений",
    "Copy of a certificate",
];

fn index<'a>(names: impl IntoIterator<Item = &'a str>) -> Index {
    Index::new(names.into_iter().map(|name| Document { names: vec![name], ..Document::default() }))
}

fn found(index: &Index, query: &str) -> Vec<usize> {
    index.search(query, |_| true).iter().map(|hit| hit.position).collect()
}

#[test]
fn a_word_is_found_however_it_is_typed() {
    let index = index(NAMES);
    for query in [
        "ПРОПИСКУ",
        "пропис",
        "прапизка",
        "проипска",
        "ghjgbcrf",
        "ghjgbcrf,",
        "propiska",
        "пpoпиcкa",
        "мне нужна прописка",
        "оформить прописку",
        "места жительства",
        ";bntkmcndj",
        "месторегистрации",
    ] {
        assert_eq!(found(&index, query), [2], "{query}");
    }
    assert_eq!(found(&index, "загран паспорт"), [1]);
    assert_eq!(found(&index, "зеленые"), [4]);
    assert_eq!(found(&index, "сщзн"), [5]);
}

#[test]
fn a_word_for_a_missing_service_finds_nothing() {
    let index = index(NAMES);
    for query in ["развод", "маткапитал", "жираф", "qqqq", "12345"] {
        assert_eq!(found(&index, query), [0; 0], "{query}");
    }
}

#[test]
fn an_unknown_word_makes_a_hit_incomplete() {
    let index = index(NAMES);
    let hit = |query| index.search(query, |_| true).first().map(|hit| (hit.position, hit.is_complete));
    assert_eq!((hit("садик"), hit("садик жираф")), (Some((3, true)), Some((3, false))));
}

#[test]
fn an_unwanted_service_does_not_hide_weaker_matches() {
    let index = index(NAMES);
    assert_eq!(found(&index, "паспорт за пределами"), [1]);
    assert_eq!(index.search("паспорт за пределами", |position| position != 1)[0].position, 0);
}

#[test]
fn life_situations_follow_from_the_wording() {
    let index = index(NAMES);
    let codes: Vec<_> = (0..NAMES.len()).map(|at| index.situations(at)[0].code).collect();
    assert_eq!(codes, ["documents", "documents", "moving", "family", "land", "other"]);
    assert_eq!((index.popularity(0), index.popularity(4)), (Some(0), None));
    assert_eq!(Situation::named(" жилье и НЕДВИЖИМОСТЬ").map(|one| one.code), Some("property"));
    assert_eq!(Situation::named(""), None);
}

#[test]
fn long_and_hostile_queries_are_answered_among_a_thousand_services() {
    let names: Vec<_> = (0..1_000).map(|n| format!("{} № {n}", NAMES[n % NAMES.len()])).collect();
    let index = index(names.iter().map(String::as_str));
    assert_eq!(found(&index, &names[604]).first(), Some(&604));
    assert_eq!(found(&index, " ").len(), 1_000);
    assert_eq!(found(&index, &"садик ".repeat(QUERY_CHARS_MAX / 6)), found(&index, "садик"));
    for query in
        ["садик ".repeat(QUERY_CHARS_MAX), "ы".repeat(QUERY_CHARS_MAX), "<script>\0İ\u{202E}💥".to_owned()]
    {
        assert_eq!(found(&index, &query), [0; 0]);
    }
}
