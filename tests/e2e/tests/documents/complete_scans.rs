//! Tests that a document is composed, certified and copied only with all of its sheets, and that the officer is told what
//! its pages do not show.

use okno_client::v1::{self as proto, advance_case_request::Step, copy_original::Of};
use okno_e2e::{cluster::Cluster, members::oknoctl, people::QUIET_OFFICE, queue};
use std::path::Path;

#[tokio::test]
async fn a_document_is_certified_only_with_every_sheet_shown() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let case_id = officer.open(1).await.unwrap();
    officer.step(&case_id, Step::Accept(Default::default())).await.unwrap();
    let document = officer.add(&case_id, "решение").await.unwrap();
    let upload = async |folder: &str, name: &str| {
        let bytes = std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder).join(name)).unwrap();
        let file = officer.client.upload_file(QUIET_OFFICE, name, &bytes).await.unwrap();
        proto::NamedFile { id: file.id, name: file.name }
    };
    let mut files = Vec::new();
    for name in ["b-sheet-1.jpg", "b-sheet-2.heic", "c1-signed.pdf", "c2-xml-attached.pdf", "d7-zip64.zip"] {
        files.push(upload("../../node/scans/tests/data/inputs", name).await);
    }
    let archive = files[4].id.clone();
    officer
        .call(proto::AddScanRequest { meta: None, case_id: case_id.clone(), document, files })
        .await
        .unwrap();
    let scan = async || {
        let request = proto::ListScansRequest { case_id: case_id.clone(), read: None };
        officer.call(request).await.unwrap().scans.remove(0)
    };

    let composed = oknoctl(&cluster, &["scan", "compose", &case_id, &document.to_string()]).await;
    assert_eq!(composed.code, 0, "{composed:?}");
    for words in
        ["d7-zip64.zip cannot be drawn", "c1-signed.pdf is signed", "c2-xml-attached.pdf has attachments"]
    {
        assert!(format!("{composed:?}").contains(words), "{words}: {composed:?}");
    }
    let incomplete = scan().await;
    assert_eq!((incomplete.files[1].media_type.as_str(), incomplete.undrawn.len()), ("image/heif", 1));
    let signature = upload("samples", "officer.sig").await;
    let certify = |whole: proto::FileRef| proto::CertifyScanRequest {
        meta: None,
        case_id: case_id.clone(),
        document,
        signs: whole.id,
        signature: Some(signature.clone()),
    };
    let copy = || proto::PrintCaseFormRequest {
        case_id: case_id.clone(),
        form: "paper-copy".into(),
        original: Some(proto::CopyOriginal { of: Some(Of::Document(document)), ..Default::default() }),
        ..Default::default()
    };
    assert_eq!(
        officer.call(certify(incomplete.whole.unwrap())).await.unwrap_err().reason(),
        "SCAN_INCOMPLETE"
    );
    assert_eq!(officer.call(copy()).await.unwrap_err().reason(), "SCAN_INCOMPLETE");

    let without_archive = proto::ArrangeScanRequest {
        case_id: case_id.clone(),
        document,
        pages: incomplete.pages,
        without: vec![archive],
        ..Default::default()
    };
    officer.call(without_archive).await.unwrap();
    officer.call(proto::ComposeScanRequest { meta: None, case_id: case_id.clone(), document }).await.unwrap();
    let whole = scan().await.whole.unwrap();
    assert_eq!(whole.pages, 4);
    officer.call(certify(whole)).await.unwrap();
    let sheet = officer.call(copy()).await.unwrap().sheet;
    assert_eq!(sheet.matches("<img").count(), 4);
    assert!(sheet.contains("без вложенных файлов"), "{sheet}");
}
