//! A sample of each record stored for templates and a case's printed forms, for the golden files.

use crate::{bench::origin, node::START_MS};
use okno_domain::{
    case::{
        self, Stamp,
        prints::{Print, Sheet},
    },
    entity::Kind,
    exchange::{BodyRef, Content},
    file::{FileId, FileRef, Media},
    form::{BLANK, Event, Reply, Root, Version, form_ref},
    level::{DOCUMENTS, SERVICES},
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

pub fn encoded(what: RecordKind, value: &impl Serialize) -> Record {
    codec::encode_at(what, DOCUMENTS, value).expect("small")
}

/// Returns the records of official blanks, which feature level 9 adds.
pub fn blank_records() -> Vec<Record> {
    let text = Some(BodyRef::of(&form_ref(BLANK, "paper"), 1, &Content(b"{}".to_vec())));
    let file =
        FileRef {
            id: FileId([5; 32]), size: 900, media: Media::Pdf, pages: 2, name: "бланк.pdf".into()
        };
    let by = origin("operator", "anna").principal;
    let version =
        Version { number: 1, text, note: "приказ".into(), at_ms: START_MS, by, file: Some(file) };
    vec![
        codec::encode_at(RecordKind::Part(Kind::Form), SERVICES, &version).expect("small"),
        codec::encode_at(RecordKind::Event(Kind::Form), SERVICES, &Event::Changed(version)).expect("small"),
    ]
}

pub fn records() -> Vec<Record> {
    let by = origin("operator", "anna").principal;
    let text = Some(BodyRef::of(&form_ref("application", "paper"), 1, &Content(b"<p>".to_vec())));
    let put =
        Version { number: 1, text, note: "герб".into(), at_ms: START_MS, by: by.clone(), file: None };
    let reset = Version { number: 2, text: None, note: String::new(), ..put.clone() };
    let file =
        |byte, media, pages| FileRef {
            id: FileId([byte; 32]), size: 900, media, pages, name: "лист".into()
        };
    let sheet = Sheet {
        kopecks: 0,
        form: "application".into(),
        version: 1,
        of_service: true,
        applicants: [3; 32],
        file: file(1, Media::Html, 0),
        shows: vec![FileId([4; 32])],
        is_comparable: false,
    };
    let stamp = Stamp { at_ms: START_MS, by, workstation: "ws-1".into(), window: "1".into() };
    let print = Arc::new(Print { number: 1, sheet, stamp, signed: vec![file(2, Media::Pdf, 1)] });
    vec![
        encoded(RecordKind::Root(Kind::Form), &Root { versions: 2 }),
        encoded(RecordKind::Part(Kind::Form), &put),
        encoded(RecordKind::Event(Kind::Form), &Event::Changed(put)),
        encoded(RecordKind::Event(Kind::Form), &Event::Changed(reset)),
        encoded(RecordKind::Reply(Kind::Form), &Reply::None),
        encoded(RecordKind::Reply(Kind::Form), &Reply::Version(2)),
        encoded(RecordKind::Part(Kind::Case), &case::Part::Print(Arc::clone(&print))),
        encoded(RecordKind::Event(Kind::Case), &case::Event::Printed(Arc::clone(&print))),
        encoded(RecordKind::Reply(Kind::Case), &case::Reply::Printed(print)),
    ]
}
