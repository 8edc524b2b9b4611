//! Helpers for tests of cases at feature level 9: editions of the fixture's service, answers, parties and fees.

use crate::entities::{laws::person, replay_cases::ADMIN, world::World};
use okno_application::{Field, Form};
use okno_domain::{
    case::{Command, FeeRecord, FormAnswers, Opening, Reply, Step},
    catalogue::{self, Fee, FeeExemption, Ground, Load, PartyRole, Route, Service, Text},
    entity::Refusal,
    exchange::Content,
    level,
    people::{Applicant, Person, PersonName},
};

pub fn text(ru: &str) -> Text {
    Text { ru: ru.into(), en: "Sample".into() }
}

/// Publishes an edition of the service `paper`. Its form has one field of this name, or none if it is empty.
pub fn publish(world: &mut World, field: &str, change: impl FnOnce(&mut Service)) {
    let mut service = world.catalogue.service("paper").unwrap().clone();
    service.details.in_force_from = None;
    change(&mut service);
    let field =
        (!field.is_empty())
            .then(|| Field { name: field.into(), label: "Поле".into(), ..Field::default() });
    let mut load = Load::default();
    load.add_service(service, &Form { fields: field.into_iter().collect() });
    world.by(ADMIN, |world| world.load(catalogue::Command::Load(load))).unwrap();
}

/// Returns a world in which `paper` has the given form field and details.
pub fn world_with(field: &str, change: impl FnOnce(&mut Service)) -> World {
    let mut world = World::with_office();
    world.level = level::SERVICES;
    publish(&mut world, field, change);
    world
}

pub fn world_on(route: Route) -> World {
    world_with("", |service| service.details.route = route)
}

/// Returns a fee of 2,000 roubles, or 22,000 for a legal entity, with a full and a partial exemption.
pub fn fee() -> Fee {
    let exemption =
        |code: &str, kopecks| FeeExemption { code: code.into(), name: text("Льгота"), kopecks };
    Fee {
        name: text("Пошлина"),
        kopecks: 200_000,
        legal_entity_kopecks: Some(2_200_000),
        assessed_above: None,
        exemptions: vec![exemption("veteran", 0), exemption("half", 100_000)],
        payee: None,
    }
}

pub fn pay(exemption: &str, reference: &str, paid_kopecks: u64) -> Command {
    let (exemption, reference) = (exemption.into(), reference.into());
    Command::RecordFee(Box::new(FeeRecord { exemption, reference, paid_kopecks, checked: true }))
}

pub fn role(code: &str, min: u32, max: u32) -> PartyRole {
    PartyRole { code: code.into(), name: text("Роль"), min, max }
}

pub fn ground(code: &str, name: &str) -> Ground {
    Ground { code: code.into(), name: text(name) }
}

/// Returns answers to the form of the latest edition.
pub fn answers(world: &World, json: &str) -> FormAnswers {
    let form = world.catalogue.service("paper").unwrap().details.form.as_ref().unwrap();
    FormAnswers { notes: Default::default(), form: form.sha256, json: Content(json.into()) }
}

pub fn put(answers: FormAnswers) -> Command {
    Command::PutAnswers(Box::new(answers))
}

/// Opens a case of `paper` with answers to the form of the latest edition.
pub fn open_with(world: &mut World, json: &str) -> String {
    let opening =
        Opening { answers: Some(answers(world, json)), ..Opening::new("tikhaya", "paper", [person()]) };
    let (id, opened) = world.open(&opening.into());
    opened.unwrap();
    id
}

pub fn stored<'a>(world: &'a World, id: &str) -> &'a str {
    let body = &world.cases[id].state.answers().unwrap().body;
    std::str::from_utf8(world.body(body).unwrap()).unwrap()
}

/// Returns a person whose only identifier is a birth certificate with this number.
pub fn numbered(number: usize) -> Applicant {
    let identity = okno_domain::people::IdentityDocument {
        kind: "birth_certificate".into(),
        number: format!("{number:06}"),
        ..Default::default()
    };
    let name = PersonName { last_name: "Примеров".into(), ..PersonName::default() };
    Applicant::Person(Person { name, identity: Some(identity), ..Person::default() })
}

pub fn correct(applicants: impl IntoIterator<Item = Applicant>) -> Command {
    Command::CorrectApplicants {
        applicants: applicants.into_iter().map(Into::into).collect(),
        reason: String::new(),
        refilled: None,
        ids: Vec::new(),
        clears_contacts: false,
    }
}

pub fn advance(world: &mut World, id: &str, step: Step) -> Result<Reply, Refusal> {
    world.case(id, &Command::Advance { step })
}

pub fn returned() -> Step {
    Step::ReturnForCorrection { reason: "нет подписи".into() }
}

pub fn on_the_spot() -> Step {
    Step::CompleteOnTheSpot { reference: "№ 1".into(), received_by: String::new() }
}

pub fn register_result() -> Step {
    Step::RegisterResult { reference: "№ 1".into(), note: String::new() }
}

/// Returns a reply's warnings, except those about missing documents.
pub fn warnings(reply: Result<Reply, Refusal>) -> Vec<String> {
    let mut all = match reply.unwrap() {
        Reply::Opened { warnings, .. } | Reply::Corrected { warnings } => warnings,
        Reply::Advanced(advanced) => advanced.warnings,
        other => panic!("{other:?}"),
    };
    all.retain(|warning| !warning.starts_with("DOCUMENT_MISSING"));
    all
}

pub fn refused(reply: Result<Reply, Refusal>) -> String {
    reply.unwrap_err().reason
}
