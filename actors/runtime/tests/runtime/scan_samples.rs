//! A sample of each record stored for files and a case's scans, for the golden files.

use crate::{bench::origin, form_samples::encoded, node::START_MS};
use okno_domain::{
    case::{
        self, Stamp,
        scans::{ChangeKind, Check, Page, Scan, Signature},
    },
    entity::Kind,
    file::{Cold, Event, FileId, FileInfo, FileRef, Media, Reader, Reply, Root},
    level::{INTAKE, LIFE_CYCLE},
    message::Message,
};
use okno_runtime::codec::{RecordKind, encode_at};
use okno_storage::commit::Record;
use std::sync::Arc;

fn of_files() -> Vec<Record> {
    let facts = |media| FileInfo { size: 900, media, pages: 2, holders: vec![1, 3] };
    let (office, portal) =
        (Reader::Office("tikhaya".into()), Reader::System("portal".into(), "region".into()));
    let kept = Root {
        kept: Some(facts(Media::Pdf)),
        changed_ms: START_MS,
        references: 1,
        until_ms: None,
        brought_by: Some(office.clone()),
        removed: None,
        cold: None,
        awaited: false,
    };
    let removed = Root { changed_ms: START_MS, removed: Some(facts(Media::Pdf)), ..Root::default() };
    use Media::{Html, Jpeg, Other, Pdf, Png, Tiff, Xml};
    let stored = [Pdf, Jpeg, Png, Tiff, Media::Signature, Html, Xml, Other].map(|media| Event::Stored {
        facts: facts(media),
        reader: portal.clone(),
        until_ms: Some(START_MS),
    });
    let events = stored.into_iter().chain([
        Event::Held { reader: office.clone() },
        Event::Released { until_ms: Some(START_MS) },
        Event::Removed { readers: vec![office.clone(), portal.clone()] },
    ]);
    let mut records: Vec<_> = events.map(|event| encoded(RecordKind::Event(Kind::File), &event)).collect();
    records.extend([kept, removed].map(|root| encoded(RecordKind::Root(Kind::File), &root)));
    records.extend([office, portal].map(|reader| encoded(RecordKind::Part(Kind::File), &reader)));
    records.push(encoded(RecordKind::Reply(Kind::File), &Reply::None));
    let messages =
        [Message::FileHeld { office: "tikhaya".into() }, Message::FileReleased, Message::FileNoted];
    records.extend(messages.map(|message| encoded(RecordKind::Message, &message)));
    records
}

/// Returns the records of a file in the bucket.
pub fn cold_records() -> [Record; 2] {
    let cold = Cold { name: "0198c0de.0123456789abcdef".into(), key: [7; 32].into() };
    let root = Root { changed_ms: START_MS, cold: Some(cold.clone()), ..Root::default() };
    let records = [
        encode_at(RecordKind::Root(Kind::File), LIFE_CYCLE, &root),
        encode_at(RecordKind::Event(Kind::File), LIFE_CYCLE, &Event::Moved { cold }),
    ];
    records.map(|record| record.expect("small"))
}

/// Returns a record with each of the picture types that level 9 adds.
pub fn picture_records() -> [Record; 5] {
    [Media::Heif, Media::Avif, Media::Webp, Media::Bmp, Media::Gif].map(|media| {
        let facts = FileInfo { size: 900, media, pages: 1, holders: vec![1, 3] };
        let stored = Event::Stored { facts, reader: Reader::Office("tikhaya".into()), until_ms: None };
        encode_at(RecordKind::Event(Kind::File), INTAKE, &stored).expect("small")
    })
}

pub fn records() -> Vec<Record> {
    let by = origin("operator", "anna").principal;
    let stamp = Stamp { at_ms: START_MS, by, workstation: "ws-1".into(), window: "1".into() };
    let file =
        |byte, media| FileRef { id: FileId([byte; 32]), size: 900, media, pages: 2, name: "скан".into() };
    let signature = |byte, signs| Signature {
        file: file(byte, Media::Signature),
        signs: FileId([signs; 32]),
        check: Check::Unchecked,
        stamp: stamp.clone(),
    };
    let scan = Arc::new(Scan {
        document: 1,
        revision: 2,
        after_step: 0,
        files: vec![file(1, Media::Tiff)],
        pages: vec![Page { file: 0, page: 2, turn: 1 }],
        composed: Some(file(2, Media::Pdf)),
        signatures: vec![signature(3, 1)],
        certified: Some(signature(4, 2)),
        changed: stamp.clone(),
    });
    let events = [ChangeKind::Pages, ChangeKind::Composed, ChangeKind::Signed, ChangeKind::Certified]
        .map(|what| case::Event::Scanned { what, scan: Arc::clone(&scan) });
    let events = events.into_iter().chain([case::Event::ScanRemoved { document: 1 }]);
    let mut records = of_files();
    records.extend(events.map(|event| encoded(RecordKind::Event(Kind::Case), &event)));
    records.push(encoded(RecordKind::Part(Kind::Case), &case::Part::Scan(scan)));
    records.push(encoded(RecordKind::Reply(Kind::Case), &case::Reply::Scanned { revision: 2 }));
    records
}
