//! A sample of each record of complex requests and of a complaint's later changes, for the golden files.

use crate::catalogue_samples::encoded;
use jiff::civil::{Date, date};
use okno_domain::{
    case::{
        self,
        complex::{self, Change, ComplexMessage, Links, Membership, Predecessor, Progress, Status},
    },
    complaint::{self, Correction, Ended, Ground, Lodged, Outcome, Recorded, Respondent, Sent, Superseded},
    entity::{Kind, Principal},
    file::{FileId, FileRef, Media},
    message::Message,
    number::CaseNumber,
};
use okno_runtime::codec::RecordKind;
use okno_storage::commit::Record;
use std::sync::Arc;

const AT_MS: i64 = 1_772_420_400_000;
const DAY: Date = date(2026, 3, 2);

fn requests() -> Vec<Record> {
    let progress = [Status::Pending, Status::Result, Status::Refused, Status::Withdrawn]
        .map(|status| Progress { status, day: DAY });
    let predecessors = progress.map(|progress| Predecessor { case: "first".into(), progress }).to_vec();
    let links = Arc::new(Links {
        membership: Some(Membership {
            request: "first".into(),
            number: CaseNumber::of(1, 7).expect("a number"),
            predecessors,
        }),
        start: Some(DAY),
        waived: Some("Принёс сам".into()),
        followers: vec!["third".into()],
    });
    let reported = Change::Reported { before: Status::Pending, after: Status::Result };
    let events = [Change::Joined, Change::FollowerAdded, reported, Change::Waived]
        .map(|change| case::Event::Complex(complex::Event { change, links: Arc::clone(&links) }));
    [
        encoded(RecordKind::Event(Kind::Case), events),
        encoded(RecordKind::Part(Kind::Case), [case::Part::Complex(links)]),
        encoded(
            RecordKind::Message,
            [ComplexMessage::Follow, ComplexMessage::Progress(progress[1])].map(Message::Complex),
        ),
    ]
    .concat()
}

fn complaints() -> Vec<Record> {
    use complaint::Event;
    let by = || Principal { kind: "operator".into(), id: "anna".into() };
    let recorded = |respondent| {
        let lodged = Lodged {
            office: "tikhaya".into(),
            complainant: "Образцов".into(),
            contact: String::new(),
            ground: Ground::Other,
            against: String::new(),
            text: "Долго".into(),
            case: None,
            respondent: Some(respondent),
        };
        Box::new(Recorded { lodged, on: DAY, at_ms: AT_MS, by: by() })
    };
    let ended = Ended {
        outcome: Outcome::Upheld,
        answer: "Ответ".into(),
        reference: String::new(),
        on: DAY,
        at_ms: AT_MS,
        by: by(),
        deadline: None,
        remedy_by: Some(date(2026, 3, 5)),
        answer_due: Some(date(2026, 3, 3)),
    };
    let file =
        FileRef {
            id: FileId([7; 32]), size: 1_000, media: Media::Pdf, pages: 1, name: "скан.pdf".into()
        };
    let sent = Sent { on: DAY, means: "Письмом".into(), by: by() };
    let correction = |before| {
        Arc::new(Correction { number: 1, before, reason: "Описка".into(), at_ms: AT_MS, by: by() })
    };
    let events = [
        Event::Recorded(recorded(Respondent::Employee)),
        Event::Recorded(recorded(Respondent::Head)),
        Event::Corrected {
            correction: correction(Superseded::Record(recorded(Respondent::Centre))),
            recorded: Some(recorded(Respondent::Authority)),
        },
        Event::Attached(Box::new(file.clone())),
        Event::AnswerSent(Box::new(sent.clone())),
    ];
    let parts = [Superseded::Decision(Box::new(ended)), Superseded::Attachment(Box::new(file.clone()))];
    let root = complaint::Root { attachments: vec![file], sent: Some(sent), ..Default::default() };
    [
        encoded(RecordKind::Event(Kind::Complaint), events),
        encoded(RecordKind::Part(Kind::Complaint), parts.map(correction).map(complaint::Part::Correction)),
        encoded(RecordKind::Root(Kind::Complaint), [root]),
    ]
    .concat()
}

pub fn records() -> Vec<Record> {
    [requests(), complaints()].concat()
}
