//! Samples of the records of registers, complaints, manual requests and guides, for the golden files. They do
//! not form a history; each format appears once.

use okno_domain::{
    case::{
        self,
        correspondence::{Correspondence, Correspondences, Means},
    },
    catalogue::{self, Deadline},
    complaint::{self, Ended, Ground, LinkedCase, Lodged, Outcome, Recorded},
    entity::{Kind, Principal},
    entry::{self, NewEntry, Value},
    guide,
    message::Message,
    register::{self, Column, Definition, RegisterMessage, Source, ValueKind},
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

const AT_MS: i64 = 1_772_420_400_000;
const DAY: jiff::civil::Date = jiff::civil::date(2026, 3, 2);

struct Samples {
    level: u32,
    records: Vec<Record>,
}

impl Samples {
    fn add<T: Serialize>(&mut self, what: RecordKind, values: impl IntoIterator<Item = T>) {
        let record = |value| codec::encode_at(what, self.level, &value).expect("small, and of this level");
        self.records.extend(values.into_iter().map(record));
    }
}

/// Returns all samples encoded at `level`, which must support them.
pub fn all(level: u32) -> Vec<Record> {
    let mut samples = Samples { level, records: Vec::new() };
    for write in [registers, complaints, others] {
        write(&mut samples);
    }
    samples.records
}

fn registers(to: &mut Samples) {
    let sources = [
        Source::Hand,
        Source::Service,
        Source::Office,
        Source::ResultDate,
        Source::ResultReference,
        Source::ResultNote,
        Source::CaseNumber,
        Source::ApplicantName,
        Source::ApplicantInn,
        Source::ApplicantSnils,
        Source::ApplicantAddress,
    ];
    let kinds = [ValueKind::Text, ValueKind::Date, ValueKind::Number].into_iter().cycle();
    let column = |(source, kind)| Column {
        code: "c".into(),
        name: "Графа".into(),
        kind,
        source,
        required: true,
        publish_personal: false,
    };
    let definition = Definition {
        code: "permits".into(),
        name: "Разрешения".into(),
        public: true,
        closed: false,
        columns: sources.into_iter().zip(kinds).map(column).collect(),
        services: vec!["paper".into()],
        revision: 2,
    };
    let part = catalogue::Part::Register(Arc::new(definition));
    to.add(RecordKind::Event(Kind::Catalogue), [catalogue::Event::Put(part.clone())]);
    to.add(RecordKind::Part(Kind::Catalogue), [part]);
    to.add(RecordKind::Root(Kind::Register), [register::Root { last: 7 }]);
    to.add(RecordKind::Event(Kind::Register), [register::Event::PlaceGiven { number: 7 }]);

    let values =
        vec![Value {
            column: "c".into(), text: "Образцов".into(), personal: Some(Source::ApplicantName)
        }];
    let content = NewEntry { office: "tikhaya".into(), case: "golden".into(), values: values.clone() };
    let words = [
        RegisterMessage::Enter(Box::new(content.clone())),
        RegisterMessage::Entered,
        RegisterMessage::PlaceWanted,
        RegisterMessage::PlaceGiven { number: 7 },
    ];
    to.add(RecordKind::Message, words.map(Message::Register));
    let events = [
        entry::Event::Made(content.clone()),
        entry::Event::Numbered { number: 7 },
        entry::Event::Corrected { values, reason: "опечатка".into() },
        entry::Event::Struck { reason: "отменено".into() },
    ];
    to.add(RecordKind::Event(Kind::Entry), events);
    let struck = Some("отменено".into());
    let root = entry::Root {
        content,
        number: 7,
        revision: 3,
        made_ms: AT_MS,
        changed_ms: AT_MS + 1,
        struck,
        ..Default::default()
    };
    to.add(RecordKind::Root(Kind::Entry), [root]);
    to.add(RecordKind::Part(Kind::Entry), [entry::Part::Words]);
}

fn complaints(to: &mut Samples) {
    let by = Principal { kind: "operator".into(), id: "anna".into() };
    let recorded = |ground| {
        let lodged = Lodged {
            office: "tikhaya".into(),
            complainant: "Образцов".into(),
            contact: "ул. Тихая, 2".into(),
            ground,
            against: "Бюро".into(),
            text: "Долго".into(),
            respondent: None,
            case: Some(LinkedCase { id: "golden".into(), number: None }),
        };
        Recorded { lodged, on: DAY, at_ms: AT_MS, by: by.clone() }
    };
    let ended = |outcome| {
        let deadline = Some(Deadline { date: DAY, provisional: None });
        Ended {
            outcome,
            answer: "Ответ".into(),
            reference: "12-34".into(),
            on: DAY,
            at_ms: AT_MS,
            by: by.clone(),
            deadline,
            remedy_by: None,
            answer_due: None,
        }
    };
    let grounds =
        [Ground::RegistrationLate, Ground::DocumentsRefused, Ground::CorrectionRefused, Ground::Other];
    let forwarded = Outcome::Forwarded { to: "Бюро".into() };
    let outcomes =
        [Outcome::Upheld, Outcome::PartlyUpheld, Outcome::Rejected, Outcome::Unanswered, forwarded];
    let event = RecordKind::Event(Kind::Complaint);
    to.add(event, grounds.map(|ground| complaint::Event::Recorded(Box::new(recorded(ground)))));
    to.add(event, [complaint::Event::Numbered { number: 12 }]);
    to.add(event, outcomes.map(|outcome| complaint::Event::Ended(Box::new(ended(outcome)))));
    let root = complaint::Root {
        recorded: Some(recorded(Ground::Other)),
        number: 12,
        ended: Some(ended(Outcome::Upheld)),
        ..Default::default()
    };
    to.add(RecordKind::Root(Kind::Complaint), [root]);
}

fn others(to: &mut Samples) {
    let text = String::from("# Вопрос: Где?\nТут.");
    to.add(RecordKind::Event(Kind::Guide), [guide::Event::Put { text: text.clone() }]);
    to.add(RecordKind::Root(Kind::Guide), [guide::Root { text, revision: 1, changed_ms: AT_MS }]);
    to.add(RecordKind::Reply(Kind::Guide), [guide::Reply { revision: 1, articles: 1 }]);

    let way = |means| {
        Some(Box::new(Correspondence {
            means,
            number: "12-34".into(),
            person: "Иванова".into(),
            phone: "2-14-07".into(),
            on: Some(DAY),
        }))
    };
    let request = |(sent, answered)| case::InteragencyRequest {
        number: 1,
        authority: "ЗАГС".into(),
        subject: "Брак".into(),
        sent_ms: AT_MS,
        answered_ms: Some(AT_MS + 1),
        answer: "Состоит".into(),
        ways: Correspondences { sent: way(sent), answered: way(answered) },
        internal: None,
    };
    let means = [(Means::Letter, Means::Telephone), (Means::Courier, Means::Fax)];
    to.add(RecordKind::Part(Kind::Case), means.map(|means| case::Part::Request(Arc::new(request(means)))));
}
