//! The scans of a case: pages, signatures, certification.

use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    desk::Desk,
    eventually,
    members::oknoctl,
    people::{self, QUIET_OFFICE},
    queue,
};
use std::path::Path;

pub async fn upload(desk: &Desk, name: &str) -> proto::NamedFile {
    let bytes = std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("samples").join(name)).unwrap();
    let file = desk.client.upload_file(QUIET_OFFICE, name, &bytes).await.unwrap();
    proto::NamedFile { id: file.id, name: format!("C:\\Сканы\\{name}") }
}

async fn scan(desk: &Desk, case: &str) -> proto::Scan {
    let request = proto::ListScansRequest { case_id: case.into(), read: None };
    desk.call(request).await.unwrap().scans.remove(0)
}

#[tokio::test]
async fn scans_become_one_certified_document_that_outlives_the_leader() {
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let case_id = officer.open(1).await.unwrap();
    let document = officer.add(&case_id, "0000 000001").await.unwrap();
    let (tiff, jpeg) = (upload(&officer, "pages.tif").await, upload(&officer, "page.jpg").await);
    let add = |files: &[&proto::NamedFile]| proto::AddScanRequest {
        meta: None,
        case_id: case_id.clone(),
        document,
        files: files.iter().copied().cloned().collect(),
    };
    officer.call(add(&[&tiff, &jpeg])).await.unwrap();
    let added = scan(&officer, &case_id).await;
    assert_eq!((added.files[0].name.as_str(), &added.whole), ("pages.tif", &None));
    let unknown = proto::NamedFile { id: "ab".repeat(32), name: String::new() };
    assert_eq!(officer.call(add(&[&unknown])).await.unwrap_err().reason(), "FILE_UNKNOWN");

    // Move the last page to the front and rotate it.
    let last = format!("{}:-90", added.pages.len());
    let output = oknoctl(&cluster, &["scan", "arrange", &case_id, &document.to_string(), &last, "1"]).await;
    assert_eq!(output.code, 0, "{output:?}");
    let pages = scan(&officer, &case_id).await.pages;
    let pages: Vec<_> = pages.iter().map(|page| (&page.file, page.page, page.turn)).collect();
    assert_eq!(pages, [(&jpeg.id, 1, 270), (&tiff.id, 1, 0)]);

    let (signs, signature) = (jpeg.id.clone(), Some(upload(&officer, "page.sig").await));
    let attach = proto::AttachSignatureRequest {
        by_party: false,
        meta: None,
        case_id: case_id.clone(),
        document,
        signs,
        signature,
    };
    officer.call(attach).await.unwrap();
    let compose = proto::ComposeScanRequest { meta: None, case_id: case_id.clone(), document };
    let whole = officer.call(compose.clone()).await.unwrap().whole.unwrap();
    assert_eq!((whole.media_type.as_str(), whole.pages), ("application/pdf", 2));
    assert_eq!(officer.call(compose.clone()).await.unwrap().whole.as_ref(), Some(&whole));
    let (signs, signature) = (whole.id.clone(), Some(upload(&officer, "officer.sig").await));
    let certify =
        proto::CertifyScanRequest { meta: None, case_id: case_id.clone(), document, signs, signature };
    officer.call(certify).await.unwrap();
    officer.step(&case_id, Step::Accept(Default::default())).await.unwrap();

    cluster.kill(cluster.leader().await);
    let kept = scan(&officer, &case_id).await;
    let certified = kept.certified.unwrap();
    assert_eq!(certified.check(), proto::SignatureCheck::Unchecked);
    assert_eq!((certified.signs, certified.by.unwrap().id), (whole.id.clone(), people::OFFICER.into()));
    assert_eq!((kept.signatures.len(), kept.fixed), (1, true));
    let late = upload(&officer, "again.png").await;
    assert_eq!(officer.call(add(&[&late])).await.unwrap_err().reason(), "SCAN_FIXED");
    assert!(officer.client.download_file(&whole.id).await.unwrap().1.starts_with(b"%PDF-"));

    // Files that the case refers to are retained; unreferenced files have an expiry date.
    let expiry = async |id: &str| {
        officer.call(proto::GetFileRequest { id: id.into(), ..Default::default() }).await.unwrap().goes_at
    };
    eventually("the case holds its files", PATIENCE, async || expiry(&whole.id).await.map_or(Ok(()), Err))
        .await;
    assert!(expiry(&late.id).await.is_some());

    let stranger = cluster.desk("operator", &people::writer(0));
    assert_eq!(stranger.call(compose).await.unwrap_err().reason(), "OFFICE_FOREIGN");
    let request = proto::GetCaseHistoryRequest { case_id: case_id.clone(), ..Default::default() };
    let events = officer.call(request).await.unwrap().events;
    let certified_event =
        events.iter().find(|event| event.kind == "scan_certified").expect("it stands in the history");
    assert_eq!(certified_event.details["whole"], whole.id);
}
