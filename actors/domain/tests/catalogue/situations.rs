//! The situations of every shipped service (`situations.toml`), each opened as a real case.

use super::support::shipped_load;
use crate::entities::{replay_cases::ADMIN, world::World};
use okno_application::{Form, rules::answer_facts};
use okno_domain::{
    case::{AnswerNotes, Command, FormAnswers, Opening},
    catalogue,
    exchange::Content,
    level,
    people::{
        Applicant, AuthorisedRepresentative, ForeignEntityRepresentative, ForeignPerson, IdentityDocument,
        LegalEntity, Person, PersonName, PowerOfAttorney, RepresentationBasis as Basis, Sex, SoleTrader,
    },
    time::local_date,
};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Situation {
    parties: Vec<String>,
    #[serde(default)]
    answers: okno_application::Answers,
    kopecks: Option<u64>,
    payer: Option<usize>,
    documents: Vec<String>,
    collect: String,
    #[serde(default)]
    requests: Vec<String>,
}

/// Builds a party from a text such as `buyer: person 45 female attorney`.
fn party(text: &str, number: usize, today: jiff::civil::Date) -> Applicant {
    let (role, text) = text.split_once(": ").unwrap_or(("", text));
    let words = Vec::from_iter(text.split(' '));
    let age = words.iter().find_map(|word| word.parse::<i16>().ok());
    let birth_date = age.map(|age| (today - jiff::Span::new().years(age)).into());
    let sex = [("male", Sex::Male), ("female", Sex::Female)]
        .into_iter()
        .find(|one| words.contains(&one.0))
        .map(|one| one.1);
    let name = PersonName { last_name: "Примеров".into(), ..PersonName::default() };
    let document = |number: usize| {
        Some(IdentityDocument { kind: "other".into(), number: format!("{number:06}"), ..Default::default() })
    };
    let (identity, authority) = (
        document(number),
        PowerOfAttorney { number: "1".into(), issued_on: Some(today), ..Default::default() },
    );
    let own = match words[0] {
        "person" => {
            Applicant::Person(Person { name: name.clone(), identity, birth_date, sex, ..Default::default() })
        }
        "non_citizen" => Applicant::ForeignPerson(ForeignPerson {
            name: name.clone(),
            identity,
            birth_date,
            sex,
            ..Default::default()
        }),
        "sole_trader" => Applicant::SoleTrader(SoleTrader {
            name: name.clone(),
            inn: "500100732259".into(),
            ..Default::default()
        }),
        "legal_entity" => Applicant::LegalEntity(LegalEntity {
            name: "ООО «Пример»".into(),
            inn: "0000000018".into(),
            ..Default::default()
        }),
        _ => Applicant::ForeignEntityRepresentative(ForeignEntityRepresentative {
            name: name.clone(),
            identity,
            organisation: "Example Ltd".into(),
            country: "CYP".into(),
            authority: authority.clone(),
            ..Default::default()
        }),
    };
    let basis = [Basis::Attorney, Basis::Parent, Basis::Guardian, Basis::Director]
        .into_iter()
        .find(|one| words.contains(&one.name()));
    let represented = |basis| {
        Applicant::AuthorisedRepresentative(AuthorisedRepresentative {
            name: PersonName { last_name: "Заменов".into(), ..name },
            snils: String::new(),
            identity: document(number + 100),
            authority,
            contact: Default::default(),
            principal: Box::new(own.clone()),
            basis,
            role: String::new(),
        })
    };
    basis.map_or_else(|| own.clone(), represented).with_role(role)
}

#[test]
fn every_shipped_service_gives_the_right_fee_documents_and_collector() {
    let tables: BTreeMap<String, Vec<Situation>> =
        toml::from_str(include_str!("../situations.toml")).unwrap();
    let (mut world, load) =
        (World::with_office(), catalogue::Load { calendars: Vec::new(), ..shipped_load() });
    world.level = level::LEDGERS;
    world.by(ADMIN, |world| world.load(catalogue::Command::Load(load.clone()))).unwrap();
    let today = local_date(world.now_ms, 180);
    for service in &load.services {
        let form = service.details.form.as_ref().map(|form| {
            (form.sha256, Form::parse(std::str::from_utf8(&load.forms[&form.sha256].0).unwrap()).unwrap())
        });
        let mut used = BTreeSet::new();
        for one in &tables[&service.code] {
            let answers = form.as_ref().map(|(sha256, form)| {
                let notes = AnswerNotes { facts: answer_facts(form, &one.answers), ..Default::default() };
                assert!(notes.facts.len() >= one.answers.len(), "{one:?} has an unknown answer");
                FormAnswers { form: *sha256, json: Content(b"{}".into()), notes }
            });
            let parties = one.parties.iter().enumerate().map(|(n, text)| party(text, n + 1, today));
            let (id, opened) = world
                .open(&Command::from(Opening { answers, ..Opening::new("tikhaya", &service.code, parties) }));
            opened.unwrap_or_else(|refusal| panic!("{} {one:?}: {refusal:?}", service.code));

            let (case, catalogue) = (&world.cases[&id].state, world.dated());
            let needs = case.requirements(service);
            let found = (
                case.fee(catalogue).map(|fee| fee.kopecks),
                case.payer(catalogue),
                Vec::from_iter(case.owed_documents(service).iter().map(|kind| kind.code.clone())),
                if needs.is_collected_in_person(service.representative) { "in_person" } else { "anybody" },
                Vec::from_iter(needs.requests().map(|kinds| kinds[0].clone())),
            );
            let expected = (
                one.kopecks,
                one.payer.unwrap_or(1),
                one.documents.clone(),
                one.collect.as_str(),
                one.requests.clone(),
            );
            assert_eq!(found, expected, "{} {one:?}", service.code);
            used.extend(needs.rules.into_iter().map(|rule| rule.code));
        }
        assert_eq!(
            used,
            service.details.rules.iter().map(|rule| rule.code.clone()).collect(),
            "{}: a rule has no situation",
            service.code
        );
    }
}
