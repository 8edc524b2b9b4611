//! A sample of each record that feature level 9 adds to the catalogue and the directory, for the golden files.

use crate::world::fixture;
use jiff::civil::date;
use okno_domain::{
    catalogue::{
        self, Catalogue, Edition, Fee, FeeExemption, FeePayee, Ground, PartyRole, Route, Service,
        ServiceDetails, Term, Text, files,
    },
    directory::{self, Person, Role},
    entity::{EntityRef, Kind},
    exchange::{BodyRef, Content},
    level::SERVICES,
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

pub fn encoded<T: Serialize>(what: RecordKind, values: impl IntoIterator<Item = T>) -> Vec<Record> {
    values.into_iter().map(|value| codec::encode_at(what, SERVICES, &value).expect("small")).collect()
}

fn text(ru: &str) -> Text {
    Text { ru: ru.into(), en: String::new() }
}

fn details() -> ServiceDetails {
    let payee = FeePayee {
        name: "Учебная казна".into(),
        inn: "0000000018".into(),
        kpp: "000001001".into(),
        account: "1".repeat(20),
        bank: "Учебный банк".into(),
        bik: "000000001".into(),
        bank_account: "2".repeat(20),
        kbk: "3".repeat(20),
        oktmo: "00000001".into(),
    };
    let holder = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.into() };
    ServiceDetails {
        rules: Vec::new(),
        questions: Vec::new(),
        signed_decision: false,
        electronic_result: false,
        result_kinds: String::new(),
        edition: 2,
        in_force_from: Some(date(2027, 4, 1)),
        short_name: text("Продажа"),
        parent: "rights".into(),
        synonyms: vec!["сделка".into()],
        situations: vec!["property".into()],
        registry_ids: vec!["100".into()],
        offices: vec!["tikhaya".into()],
        department: "Учебный отдел".into(),
        route: Route::Authority,
        roles: vec![PartyRole { code: "seller".into(), name: text("Продавец"), min: 1, max: 4 }],
        fee: Some(Fee {
            name: text("Пошлина"),
            kopecks: 400_000,
            legal_entity_kopecks: Some(4_400_000),
            assessed_above: None,
            exemptions: vec![FeeExemption {
                code: "half".into(), name: text("Льгота"), kopecks: 200_000
            }],
            payee: Some(payee),
        }),
        acceptance_grounds: vec![Ground {
            code: "incomplete".into(), name: text("Не все документы")
        }],
        refusal_grounds: vec![Ground { code: "no-right".into(), name: text("Нет права") }],
        transfer: Some(Term::working(2)),
        returned_documents: vec!["passport".into()],
        form: Some(BodyRef::of(&holder, 3, &Content(b"{}".to_vec()))),
    }
}

/// Returns an edition with a rule, which needs feature level 10.
pub fn ruled() -> catalogue::Part {
    let load = files::read(&[fixture()], &Catalogue::default()).expect("the fixture is right");
    let texts = |text: &str| vec![text.to_owned()];
    let rule = okno_application::rules::Rule {
        code: "lost".into(),
        name: "Утрата".into(),
        name_en: "Loss".into(),
        when: texts("applicant.kind=person"),
        require: texts("photo"),
        waive: texts("passport"),
        fee_kopecks: Some(150_000),
        payer: "buyer".into(),
        requests: texts("esia.restore"),
        collect: "in_person".into(),
    };
    let questions = okno_application::rules::questions(&Default::default(), &[], &["person"])[..1].to_vec();
    let details = ServiceDetails {
        edition: 1,
        rules: vec![rule],
        questions,
        signed_decision: true,
        electronic_result: true,
        result_kinds: "fns.egrul".into(),
        ..Default::default()
    };
    let service = Arc::new(Service { details, ..Service::clone(&load.services[0]) });
    catalogue::Part::Edition(Edition { service, published_on: date(2027, 3, 1), stores_form: false })
}

pub fn records() -> Vec<Record> {
    let load = files::read(&[fixture()], &Catalogue::default()).expect("the fixture is right");
    let edition = |details, stores_form| {
        let service = Arc::new(Service { details, ..Service::clone(&load.services[0]) });
        catalogue::Part::Edition(Edition { service, published_on: date(2027, 3, 1), stores_form })
    };
    let routes =
        Route::ALL.map(|route| edition(ServiceDetails { edition: 1, route, ..Default::default() }, false));
    let full = edition(details(), true);
    let editor = Arc::new(Person {
        id: "vera".into(),
        name: "Примерова Вера".into(),
        role: Role::Editor,
        offices: Vec::new(),
        position: Default::default(),
    });
    [
        encoded(RecordKind::Event(Kind::Catalogue), [catalogue::Event::Put(full.clone())]),
        encoded(RecordKind::Part(Kind::Catalogue), routes.into_iter().chain([full])),
        encoded(RecordKind::Event(Kind::Directory), [directory::Event::PersonPut(editor.clone())]),
        encoded(RecordKind::Part(Kind::Directory), [directory::Part::Person(editor)]),
    ]
    .concat()
}

pub fn authority() -> catalogue::Authority {
    let load = files::read(&[fixture()], &Catalogue::default()).expect("the fixture is right");
    catalogue::Authority::clone(&load.authorities[0])
}
