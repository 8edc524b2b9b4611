//! A sample of each record stored for revocations, extensions and corrections, for the golden files.

use crate::{bench::origin, node::START_MS};
use okno_domain::{
    case::{
        Document, DocumentForm, Event, Part, Stamp, State, Step, StepKind, StepRecord,
        amend::{Amended, Change},
        extend::Extension,
    },
    catalogue::{self, Deadline, ServiceDeadlines},
    entity::Kind,
    entry,
    level::SERVICES,
    message::Message,
    notice::Rules,
    register::RegisterMessage,
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

fn encoded(kind: RecordKind, value: &impl Serialize) -> Record {
    codec::encode_at(kind, SERVICES, value).expect("small")
}

pub fn records() -> Vec<Record> {
    let by = origin("operator", "anna").principal;
    let record = |step| {
        let stamp = Stamp { at_ms: START_MS, by: by.clone(), workstation: "ws-1".into(), window: "1".into() };
        let (from, to) = (State::AtAuthority, State::Accepted);
        Arc::new(StepRecord { number: 3, step, from, to, stamp, warnings: Vec::new(), grounds: None })
    };
    let document = |sheets| {
        Arc::new(Document {
            number: 1,
            kind: "passport".into(),
            form: DocumentForm::Copy,
            sheets,
            reference: "7".into(),
            note: String::new(),
            added_ms: START_MS,
            added_by: by.clone(),
            handling: Default::default(),
        })
    };
    let deadline = Deadline { date: jiff::civil::date(2026, 3, 2), provisional: None };
    let before = ServiceDeadlines { execution: deadline.clone(), ready: deadline };
    let extension = Extension { until: jiff::civil::date(2026, 4, 1), ground: "письмо".into(), before };
    let revocations = StepKind::ALL.into_iter().chain([StepKind::Extend]);
    let steps = revocations.map(|of| Step::Revoke { step: 2, of, reason: "ошибка".into() });
    let steps = steps.chain([Step::Extend(Box::new(extension))]);
    let mut records =
        Vec::from_iter(steps.map(|step| encoded(RecordKind::Part(Kind::Case), &Part::Step(record(step)))));

    let result =
        |reference: &str| record(Step::ReceiveResult { reference: reference.into(), note: String::new() });
    for change in [
        Change::Document { before: document(1), after: document(2) },
        Change::Struck(document(1)),
        Change::Result { before: result("7"), after: result("8") },
    ] {
        let event = Event::Amended(Box::new(Amended { change, reason: "ошибка".into() }));
        records.push(encoded(RecordKind::Event(Kind::Case), &event));
    }

    let values = vec![entry::Value { column: "what".into(), text: "8".into(), personal: None }];
    records.push(encoded(RecordKind::Event(Kind::Entry), &entry::Event::Restored(values.clone())));
    let messages = [RegisterMessage::Revoke, RegisterMessage::Correct(values)];
    records.extend(messages.map(|message| encoded(RecordKind::Message, &Message::Register(message))));

    let rules =
        Rules::read("format = 1\n[on.extended]\nsms = 'а'\n[on.corrected]\nsms = 'б'").expect("valid");
    records.push(encoded(RecordKind::Part(Kind::Catalogue), &catalogue::Part::Notices(Arc::new(rules))));
    records
}
