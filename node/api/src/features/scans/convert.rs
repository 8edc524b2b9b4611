//! Converts files and a case's scans to and from protobuf, and describes scans for the case's history.

use crate::{
    event_text::{EventText, event_text},
    failure::{Failure, Language},
    features::signatures::convert::{check, describe_check},
    wire::{Converted, actor, file_ref, timestamp},
};
use okno_domain::{
    case::{
        Case,
        scans::{ChangeKind, Scan, Signature},
    },
    file::FileId,
};
use okno_proto::v1;

/// Converts a clockwise rotation from degrees to quarter turns.
pub fn turn_from(path: &str, degrees: u32) -> Converted<u8> {
    if degrees.is_multiple_of(90) {
        Ok((degrees / 90 % 4) as u8)
    } else {
        Err(Failure::field(path, "ожидается 0, 90, 180 или 270", "expected 0, 90, 180 or 270"))
    }
}

fn signature(signature: &Signature, language: Language) -> v1::ScanSignature {
    let (check, finding) = check(&signature.check, language);
    let stamp = &signature.stamp;
    v1::ScanSignature {
        file: Some(file_ref(&signature.file)),
        signs: signature.signs.to_string(),
        check: check.into(),
        finding,
        by: actor(&stamp.by, &stamp.workstation, &stamp.window),
        at: timestamp(stamp.at_ms),
    }
}

pub fn scan(case: &Case, scan: &Scan, language: Language) -> v1::Scan {
    let page = |(file, page, turn): (FileId, u32, u8)| v1::ScanPage {
        file: file.to_string(),
        page,
        turn: u32::from(turn) * 90,
    };
    v1::Scan {
        document: scan.document,
        revision: scan.revision,
        files: scan.files.iter().map(file_ref).collect(),
        pages: scan.displayed().map(page).collect(),
        whole: scan.whole().map(file_ref),
        undrawn: scan.undrawn().map(file_ref).collect(),
        signatures: scan.signatures.iter().map(|one| signature(one, language)).collect(),
        certified: scan.certified.as_ref().map(|one| signature(one, language)),
        fixed: case.is_frozen(scan) || !case.state().takes_documents(),
        changed_by: actor(&scan.changed.by, &scan.changed.workstation, &scan.changed.window),
        changed_at: timestamp(scan.changed.at_ms),
    }
}

/// Describes a change of a scan for the case's history. The details include the file digests, so that a third
/// party can verify which content was meant.
pub(crate) fn describe(what: ChangeKind, scan: &Scan, language: Language) -> EventText {
    let (number, pages) = (scan.document, scan.pages.len());
    let signature = match what {
        ChangeKind::Pages | ChangeKind::Composed | ChangeKind::Checked => None,
        ChangeKind::Signed => scan.signatures.last(),
        ChangeKind::Certified => scan.certified.as_ref(),
    };
    let signatures = signature
        .into_iter()
        .chain(scan.signatures.iter().chain(&scan.certified).filter(|_| what == ChangeKind::Checked));
    let (found_ru, found_en): (Vec<_>, Vec<_>) = signatures.map(|one| describe_check(&one.check)).unzip();
    let (found_ru, found_en) = (found_ru.join("; "), found_en.join("; "));
    let (kind, russian, english) = match what {
        ChangeKind::Checked => (
            "signature_checked",
            format!("Повторная проверка документа № {number}: {found_ru}"),
            format!("document {number} checked again: {found_en}"),
        ),
        ChangeKind::Pages => (
            "scanned",
            format!("Скан документа № {number}: страниц — {pages}"),
            format!("scan of document {number}, pages: {pages}"),
        ),
        ChangeKind::Composed => (
            "scan_composed",
            format!("Страницы документа № {number} собраны в один файл"),
            format!("the pages of document {number} are one file"),
        ),
        ChangeKind::Signed => (
            "signature_attached",
            format!("К документу № {number} приложена подпись ({found_ru})"),
            format!("a signature lies beside document {number} ({found_en})"),
        ),
        ChangeKind::Certified => (
            "scan_certified",
            format!("Скан документа № {number} соответствует бумаге ({found_ru})"),
            format!("the scan of document {number} matches the paper ({found_en})"),
        ),
    };
    let files: Vec<_> = scan.files.iter().map(|file| file.id.to_string()).collect();
    let details = [
        ("document", number.to_string()),
        ("files", files.join(" ")),
        ("whole", scan.whole().map(|file| file.id.to_string()).unwrap_or_default()),
        ("signature", signature.map(|signature| signature.file.id.to_string()).unwrap_or_default()),
    ];
    event_text(kind, language, russian, english, details)
}
