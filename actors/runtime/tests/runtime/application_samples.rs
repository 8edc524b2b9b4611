//! A sample of each record stored for a case's edition, answers, parties, fee and route, for the golden files.

use crate::{bench::origin, node::START_MS};
use okno_domain::{
    case::{
        Addressee, CaseFee, Document, DocumentForm, DocumentHandling, DueDates, Edition, Event, FeeRecord,
        FeeStatus, Grounds, InteragencyRequest, InternalRequest, Lifecycle, Opened, Opening, Part, Replaced,
        Reply, Root, Stamp, State, Step, StepRecord, Stepped, StoredAnswers,
    },
    catalogue::{Deadline, Route, ServiceDeadlines},
    entity::{EntityRef, Kind},
    exchange::{BodyRef, Content},
    level::SERVICES,
    people::{
        Applicant, AuthorisedRepresentative, Contact, IdentityDocument, Person, PostalAddress,
        RepresentationBasis, Sex,
    },
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

pub fn encoded(what: fn(Kind) -> RecordKind, value: &impl Serialize) -> Record {
    codec::encode_at(what(Kind::Case), SERVICES, value).expect("small")
}

fn mother() -> Applicant {
    let address = PostalAddress { postcode: "000001".into(), house: "1".into(), ..PostalAddress::default() };
    Applicant::AuthorisedRepresentative(AuthorisedRepresentative {
        name: Default::default(),
        snils: String::new(),
        identity: Some(IdentityDocument { issuer_code: "000-001".into(), ..IdentityDocument::default() }),
        authority: Default::default(),
        contact: Contact { address_parts: Some(Box::new(address)), ..Contact::default() },
        principal: Box::new(Applicant::Person(Person { sex: Some(Sex::Female), ..Person::default() })),
        basis: RepresentationBasis::Parent,
        role: "child".into(),
    })
}

pub fn records() -> Vec<Record> {
    let by = origin("operator", "anna").principal;
    let stamp = Stamp { at_ms: START_MS, by: by.clone(), workstation: "ws-1".into(), window: "1".into() };
    let (day, edition) =
        (jiff::civil::date(2026, 3, 2), Edition { has_result_kinds: false, number: 2, route: Route::Centre });
    let holder = EntityRef { kind: Kind::Case, id: "sample".into() };
    let answers = Box::new(StoredAnswers {
        notes: Default::default(),
        edition,
        body: BodyRef::of(&holder, 1 << 40, &Content(b"{}".to_vec())),
    });
    let fee = Box::new(FeeRecord {
        exemption: "half".into(),
        reference: "7".into(),
        paid_kopecks: 100,
        checked: true,
    });
    let deadline = Deadline { date: day, provisional: None };
    let due = Some(DueDates {
        accepted_ms: START_MS,
        accepted_on: day,
        catalogue_version: 3,
        deadlines: ServiceDeadlines { execution: deadline.clone(), ready: deadline },
        verified: true,
        transfer: Some(day),
    });
    let record = |step, grounds| {
        let (from, to) = (State::AtAuthority, State::Accepted);
        Arc::new(StepRecord {
            number: 1,
            step,
            from,
            to,
            stamp: stamp.clone(),
            warnings: Vec::new(),
            grounds,
        })
    };
    let request = |addressee| {
        Arc::new(InteragencyRequest {
            number: 1,
            authority: "Отдел".into(),
            subject: "Проверьте".into(),
            sent_ms: START_MS,
            answered_ms: None,
            answer: String::new(),
            ways: Default::default(),
            internal: Some(Box::new(InternalRequest { addressee, due: day })),
        })
    };
    let opening = Arc::new(Opening::new("tikhaya", "paper", [mother()]));
    let after = opening.applicants.clone();
    let events = [
        Event::Opened(Box::new(Opened {
            opening,
            stamp: stamp.clone(),
            warnings: Vec::new(),
            edition: Some(edition),
            receipt_code: Some(123_456),
        })),
        Event::Stepped(Box::new(Stepped {
            record: record(Step::ReturnForCorrection { reason: "нет подписи".into() }, None),
            life: Lifecycle::Accepted,
            due: due.clone(),
            request: None,
            cleared: Vec::new(),
            edition: Some(edition),
        })),
        Event::AnswersPut(answers.clone()),
        Event::FeeRecorded(fee.clone()),
        Event::ApplicantsReplaced(Box::new(Replaced {
            before: Vec::new(),
            after,
            reason: "ошибка".into(),
            warnings: Vec::new(),
        })),
        Event::KeysListed(vec![[6; 16]]),
    ];
    let grounds = Grounds { codes: vec!["incomplete".into()], missing_documents: vec!["passport".into()] };
    let mut parts = vec![
        Part::Applicant(Arc::new(mother())),
        Part::Keys(vec![[6; 16]]),
        Part::Step(record(Step::RegisterResult { reference: "1".into(), note: "2".into() }, None)),
        Part::Step(record(Step::RefuseApplication { reason: "не всё".into() }, Some(Box::new(grounds)))),
    ];
    let addressees = [
        Addressee::Unit("Отдел".into()),
        Addressee::Head,
        Addressee::Officer("anna".into()),
        Addressee::Applicant,
    ];
    parts.extend(addressees.map(|addressee| Part::Request(request(addressee))));
    parts.extend([DocumentHandling::OriginalAndCopy, DocumentHandling::Shown].map(|handling| {
        Part::Document(Arc::new(Document {
            number: 1,
            kind: "passport".into(),
            form: DocumentForm::Original,
            sheets: 1,
            reference: String::new(),
            note: String::new(),
            added_ms: START_MS,
            added_by: by.clone(),
            handling,
        }))
    }));
    let replies = [FeeStatus::Due, FeeStatus::Exempt, FeeStatus::Paid, FeeStatus::Unchecked].map(|status| {
        Reply::FeeRecorded(CaseFee { kopecks: 100, exemption: "half".into(), status, reference: "7".into() })
    });
    let root =
        Root { due, edition: Some(edition), answers: Some(answers), fee: Some(fee), ..Root::default() };
    let mut records = vec![encoded(RecordKind::Root, &root)];
    records.extend(events.iter().map(|event| encoded(RecordKind::Event, event)));
    records.extend(parts.iter().map(|part| encoded(RecordKind::Part, part)));
    records.extend(replies.iter().map(|reply| encoded(RecordKind::Reply, reply)));
    records
}
