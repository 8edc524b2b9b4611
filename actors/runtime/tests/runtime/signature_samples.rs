//! A sample of each record stored for verified signatures, for the golden files.

use crate::{bench::origin, form_samples::encoded, node::START_MS};
use okno_domain::{
    case::{
        self, Stamp,
        scans::{ChangeKind, Scan, Signature},
        signatures::{Check, Fault, Holder, Signed, Signing, Subject},
    },
    entity::Kind,
    file::{FileId, FileRef, Media},
    signatory,
};
use okno_runtime::codec::RecordKind;
use okno_storage::commit::Record;
use std::sync::Arc;

pub fn records() -> Vec<Record> {
    let by = origin("operator", "anna").principal;
    let stamp = Stamp { at_ms: START_MS, by, workstation: "ws-1".into(), window: "1".into() };
    let file =
        |byte, media| FileRef {
            id: FileId([byte; 32]), size: 900, media, pages: 0, name: "решение".into()
        };
    let valid = Check::Valid(Box::new(Holder {
        name: "Вымыслова Анна".into(),
        issuer: "CN=УЦ".into(),
        serial: "0a".into(),
        from_ms: START_MS,
        until_ms: START_MS + 1,
        revocation_checked: true,
        revoked_ms: Some(START_MS + 2),
    }));
    let signed = |subject| {
        let signing = Signing {
            subject,
            content: file(1, Media::Other),
            signature: file(2, Media::Signature),
            check: valid.clone(),
        };
        Arc::new(Signed { number: 1, signing, stamp: stamp.clone() })
    };
    let beside = |check| Signature {
        file: file(2, Media::Signature),
        signs: FileId([1; 32]),
        check,
        stamp: stamp.clone(),
    };
    let faults = [
        Fault::Malformed,
        Fault::UnsupportedAlgorithm,
        Fault::Mismatch,
        Fault::Untrusted,
        Fault::NotYetValid,
        Fault::Expired,
        Fault::WrongUsage,
        Fault::Revoked,
        Fault::NotOwn,
        Fault::NoSignatory,
    ];
    let scan = Arc::new(Scan {
        document: 1,
        revision: 1,
        after_step: 0,
        files: vec![file(1, Media::Xml)],
        pages: Vec::new(),
        composed: None,
        signatures: faults.map(Check::Invalid).map(beside).into(),
        certified: Some(beside(valid.clone())),
        changed: stamp.clone(),
    });
    let events = [Subject::Decision, Subject::Request, Subject::Scan, Subject::Document]
        .map(|of| case::Event::Signed(signed(of(1))));
    let events = events.into_iter().chain([
        case::Event::SignatureChecked(signed(Subject::Decision(1))),
        case::Event::Scanned { what: ChangeKind::Checked, scan },
    ]);
    let mut records: Vec<_> = events.map(|event| encoded(RecordKind::Event(Kind::Case), &event)).collect();
    let snils = "11223344595".to_owned();
    records.extend([
        encoded(RecordKind::Part(Kind::Case), &case::Part::Signed(signed(Subject::Request(2)))),
        encoded(RecordKind::Event(Kind::Signatory), &signatory::Event::Put { snils: snils.clone() }),
        encoded(RecordKind::Root(Kind::Signatory), &signatory::Root { snils: Some(snils) }),
        encoded(RecordKind::Reply(Kind::Signatory), &()),
    ]);
    records
}
