//! An applicant downloads a signed result instead of coming to the office.

use crate::support::region::{Region, message};
use okno_client::v1::{self, advance_case_request::Step};
use okno_e2e::{
    cluster::Cluster,
    desk,
    pages::Tab,
    people::{QUIET_OFFICE, SERVICE},
    receipts,
    rig::Rig,
    signer::sign,
};
use std::io::Read as _;

const PHONE: &str = "9000000007";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signed_result_goes_only_to_the_applicants_own_number_and_counts_as_handed_out() {
    let cluster = Cluster::prepare(1);
    let rig = Rig::prepare(&cluster, &[]).await;
    let region = Region::start_on(cluster).await;
    let (cluster, admin) = (&region.cluster, region.cluster.admin());
    let (officer, pages) = (cluster.officer(), cluster.desk("web", "pages"));
    let export = v1::ExportServiceRequest { code: SERVICE.into(), ..Default::default() };
    let mut file = admin.call(export).await.unwrap().file.unwrap();
    file.text = file.text.replacen("active = true", "active = true\nelectronic_result = true", 1);
    admin.call(v1::LoadCatalogueRequest { files: vec![file], ..Default::default() }).await.unwrap();

    let xml = "<Решение>выдать</Решение>".as_bytes();
    let ready = async |visitor, signature: &[u8]| {
        let case = receipts::accepted(&officer, visitor, PHONE).await;
        let (case_id, mut files) = (case.case_id.clone(), Vec::new());
        let result = v1::AddDocumentRequest { kind: "result".into(), ..desk::document(&case_id, "1") };
        let document = officer.call(result).await.unwrap().document_number;
        for (name, bytes) in [("решение.xml", xml), ("решение.xml.sig", signature)] {
            files.push(v1::NamedFile {
                id: officer.client.upload_file(QUIET_OFFICE, name, bytes).await.unwrap().id,
                name: name.into(),
            });
        }
        let (signature, signs) = (files.pop(), files[0].id.clone());
        officer
            .call(v1::AddScanRequest { meta: None, case_id: case_id.clone(), document, files })
            .await
            .unwrap();
        officer
            .call(v1::AttachSignatureRequest {
                by_party: false,
                meta: None,
                case_id,
                document,
                signs,
                signature,
            })
            .await
            .unwrap();
        let early =
            v1::SendResultCodeRequest { meta: None, receipt: receipts::receipt(&case), phone: PHONE.into() };
        assert_eq!(pages.call(early.clone()).await.unwrap_err().reason(), "RESULT_NOT_ELECTRONIC");
        receipts::make_ready(&officer, &case).await;
        (case, early)
    };
    let (_, send) = ready(1, &sign(&rig, "expired", xml).await).await;
    assert_eq!(pages.call(send).await.unwrap_err().reason(), "RESULT_NOT_ELECTRONIC");
    let signature = sign(&rig, "provider", xml).await;
    let (revoked, send) = ready(3, &signature).await;
    for step in officer.case(&revoked.case_id).await.unwrap().steps.iter().rev().take(2) {
        let (case_id, step_number, reason) = (revoked.case_id.clone(), step.number, "Ошибка".into());
        officer.call(v1::RevokeStepRequest { meta: None, case_id, step_number, reason }).await.unwrap();
    }
    let refusal = v1::ReceiveRefusalStep { reason: "Нет права".into(), ..Default::default() };
    for step in [Step::ReceiveRefusal(refusal), Step::MakeReady(Default::default())] {
        officer.step(&revoked.case_id, step).await.unwrap();
    }
    assert_eq!(pages.call(send).await.unwrap_err().reason(), "RESULT_NOT_ELECTRONIC");
    let (case, send) = ready(2, &signature).await;

    let (phone, receipt) = (Tab::open(cluster, 1), send.receipt.clone().unwrap());
    phone.go("/status").await;
    phone.fill("number", &receipt.number);
    phone.fill("code", &receipt.code);
    phone.click("form.panel button").await;
    phone.fill("phone", "9000000008");
    phone.click("#download button").await;
    phone.see("main", "который записан в заявлении");
    phone.back();
    phone.fill("phone", &format!("8 {PHONE}"));
    phone.click("#download button").await;
    let code: String = message(&region, PHONE, "код подтверждения ").await.chars().take(6).collect();
    phone.fill("sms", if code == "000000" { "000001" } else { "000000" });
    phone.is_accessible().await;
    phone.click("#result button").await;
    phone.see("main", "Код не под");
    phone.back();
    assert_eq!(officer.case(&case.case_id).await.unwrap().state(), v1::CaseState::ReadyForIssue);

    phone.fill("sms", &code);
    phone.click("#result button").await;
    let archive = phone.page().body;
    let mut zip = zip::ZipArchive::new(std::io::Cursor::new(archive)).unwrap();
    for (name, content) in [("решение.xml", xml), ("решение.xml.sig", &signature)] {
        let mut bytes = Vec::new();
        zip.by_name(name).unwrap().read_to_end(&mut bytes).unwrap();
        assert_eq!(bytes, content, "{name}");
    }
    let issued = officer.case(&case.case_id).await.unwrap();
    assert!(
        issued.state() == v1::CaseState::Issued && format!("{issued:?}").contains("скачано по коду"),
        "{issued:?}"
    );
    let again =
        v1::DownloadResultRequest { meta: None, receipt: send.receipt.clone(), phone: PHONE.into(), code };
    assert_eq!(pages.call(again).await.unwrap_err().reason(), "PHONE_CODE_VOID");
    pages.call(send).await.unwrap();
}
