//! Tests applicants as their documents name them: single names, incomplete dates of birth, further identity
//! documents, and corrections that reach the list of documents.

use crate::entities::{
    replay_cases::case,
    services::{correct, refused, warnings, world_with},
    world::World,
};
use okno_domain::{
    case::{Command, DocumentForm, DocumentHandling, Opening, Reply},
    entity::Refusal,
    level,
    people::{Applicant, BirthDate, Contact, IdentityDocument, Person, PersonName},
    since,
};

fn person(born: &str, kind: &str, number: &str, issued: &str) -> Applicant {
    Applicant::Person(Person {
        name: PersonName { first_name: "Примеркумар".into(), ..PersonName::default() },
        birth_date: BirthDate::parse(born),
        identity: Some(IdentityDocument {
            kind: kind.into(),
            series: "0000".into(),
            number: number.into(),
            issued_on: issued.parse().ok(),
            ..IdentityDocument::default()
        }),
        ..Person::default()
    })
}

fn open(world: &mut World, applicant: Applicant) -> (String, Result<Reply, Refusal>) {
    world.open(&Opening::new("tikhaya", "paper", [applicant]).into())
}

#[test]
fn age_rules_invent_no_day_of_birth() {
    // Today is 2 March 2026.
    let mut world = world_with("", |_| {});
    let mut opened = |born, issued| open(&mut world, person(born, "passport", "000001", issued)).1;
    assert_eq!(warnings(opened("00.00.1950", "1964-01-01")), [""; 0]);
    assert_eq!(warnings(opened("02.2008", "")), [""; 0]);
    assert_eq!(warnings(opened("2008", "")), ["MINOR_UNREPRESENTED applicants[0]"]);
    for (born, issued) in [("1950", "1963-12-31"), ("2027", ""), ("1890", ""), ("2013", "")] {
        assert_eq!(refused(opened(born, issued)), "APPLICANT_INVALID", "{born}");
    }
}

#[test]
fn only_an_incomplete_date_of_birth_needs_the_new_level() {
    for (born, text, needed) in
        [("03.02.1950", "1950-02-03", None), ("1950", "00.00.1950", Some(level::INTAKE))]
    {
        let applicant = person(born, "passport", "000001", "");
        let written = since::write_at(level::OFFICES, || bincode::serialize(&applicant).unwrap());
        assert_eq!(written.needed, needed);
        let stored = bincode::serialize(&Some(text)).unwrap();
        assert!(written.value.windows(stored.len()).any(|bytes| bytes == stored), "{born}");
        let bytes = bincode::serialize(&applicant).unwrap();
        assert_eq!(bincode::deserialize::<Applicant>(&bytes).unwrap(), applicant);
    }
    let day = Some(jiff::civil::date(1950, 2, 3));
    assert_eq!(bincode::serialize(&day).unwrap(), bincode::serialize(&Some("1950-02-03")).unwrap());
}

#[test]
fn further_kinds_of_document_come_with_their_level() {
    let mut world = world_with("", |_| {});
    let soldier = || person("1990", "military_id", "0000001", "");
    assert_eq!(warnings(open(&mut world, soldier()).1), [""; 0]);
    world.level = level::OFFICES;
    assert_eq!(refused(open(&mut world, soldier()).1), "APPLICANT_INVALID");
}

#[test]
fn a_corrected_passport_corrects_its_row() {
    const OLD: &str = "0000 777777 от 01.03.2002";
    for (level, row) in [(level::INTAKE, "0000 777778 от 01.03.2004"), (level::OFFICES, OLD)] {
        let mut world = world_with("", |_| {});
        let id = open(&mut world, person("01.02.1982", "passport", "777777", "2002-03-01")).0;
        for (kind, reference) in [("passport", OLD), ("application", "7 от 01.03.2002")] {
            let add = Command::AddDocument {
                kind: kind.into(),
                form: DocumentForm::Original,
                sheets: 1,
                reference: reference.into(),
                note: String::new(),
                handling: DocumentHandling::default(),
            };
            world.case(&id, &add).unwrap();
        }
        world.level = level;
        world.case(&id, &correct([person("01.02.1982", "passport", "777778", "2004-03-01")])).unwrap();
        let references = Vec::from_iter(case(&world, &id).documents().map(|one| one.reference.clone()));
        assert_eq!(references, [row, "7 от 01.03.2002"]);
    }
}

#[test]
fn a_mistyped_name_or_telephone_is_named_in_a_warning() {
    let name =
        PersonName { last_name: "Пробов".into(), first_name: "Ал1".into(), ..PersonName::default() };
    let contact = Contact { phone: "998900000000".into(), ..Contact::default() };
    let doubts = Applicant::Person(Person { name, contact, ..Person::default() }).doubts("a");
    let paths = Vec::from_iter(doubts.iter().filter_map(|doubt| doubt.split(':').next()));
    assert_eq!(paths, ["FIELD_DOUBTFUL a.name.first_name", "FIELD_DOUBTFUL a.contact.phone"]);
}
