//! Services whose result is an authority's answer or file (R-C11, R-C17).

use crate::support::region::{Region, message};
use okno_client::v1::{self, CaseState, advance_case_request::Step};
use okno_e2e::{
    channel,
    cluster::Cluster,
    desk::{self, Desk},
    eventually,
    people::{self, QUIET_OFFICE},
    receipts,
    rig::{ANSWERED_WITHIN, Rig},
    signer::sign,
};
use std::time::{Duration, Instant};

fn extract(visitor: u32, number: &str) -> v1::OpenCaseRequest {
    v1::OpenCaseRequest {
        service: "fns.register-extract.electronic".into(),
        answers_json: format!(r#"{{"subject_number":"{number}"}}"#),
        ..desk::open(QUIET_OFFICE, visitor)
    }
}

async fn apply(portal: &Desk, visitor: u32, number: &str) -> String {
    let request = v1::SubmitApplicationRequest {
        application: Some(extract(visitor, number)),
        key: visitor.to_string(),
        ..Default::default()
    };
    portal.call(request).await.unwrap().case_id
}

pub(super) async fn reaches(desk: &Desk, id: &str, state: CaseState) -> v1::Case {
    eventually(state.as_str_name(), ANSWERED_WITHIN, async || match desk.case(id).await {
        Ok(case) if case.state() == state => Ok(case),
        other => Err(other),
    })
    .await
}

/// Returns each result file, after verifying its signature.
pub(super) async fn results(desk: &Desk, rig: &Rig, id: &str) -> Vec<Vec<u8>> {
    let mut all = Vec::new();
    for scan in
        desk.call(v1::ListScansRequest { case_id: id.into(), ..Default::default() }).await.unwrap().scans
    {
        let ([file], [signature]) = (&scan.files[..], &scan.signatures[..]) else { panic!("{scan:?}") };
        let content = desk.client.download_file(&file.id).await.unwrap().1;
        let signature = desk.client.download_file(&signature.file.as_ref().unwrap().id).await.unwrap().1;
        okno_signing::Signer::new(rig.socket()).verify_cms(&content, &signature).await.unwrap();
        all.push(content);
    }
    all
}

/// Returns the comment that leaves the case to an officer.
pub(super) async fn stopped(officer: &Desk, id: &str) -> String {
    eventually("a comment", ANSWERED_WITHIN, async || {
        assert_eq!(
            officer.case(id).await.unwrap().outcome(),
            v1::CaseOutcome::Unspecified,
            "a result was made"
        );
        let list = v1::ListCommentsRequest { case_id: id.into(), ..Default::default() };
        officer
            .call(list)
            .await
            .unwrap()
            .comments
            .pop()
            .filter(|one| !one.addressee.is_empty())
            .map(|one| one.text)
            .ok_or("none")
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_positive_answer_becomes_a_signed_result_without_an_officer() {
    let (cluster, rig) = Rig::start(1).await;
    let (portal, officer) = (cluster.desk("portal", "region"), cluster.officer());
    for (visitor, number, words) in
        [(1, "1020000000008", "Юридическое лицо"), (2, "304000000000007", "ОГРНИП")]
    {
        let began = Instant::now();
        let id = apply(&portal, visitor, number).await;
        let case = reaches(&portal, &id, CaseState::ReadyForIssue).await;
        println!("ready after {:?}", began.elapsed());
        assert!(began.elapsed() < Duration::from_secs(10));
        let text = String::from_utf8(results(&officer, &rig, &id).await.concat()).unwrap();
        assert!(
            [number, words, &case.number, "ИдЗап=", "SignatureValue"].iter().all(|part| text.contains(part)),
            "{text}"
        );
    }
    // The register lacks the first number, and the second has a wrong check digit.
    for (visitor, number, state, words) in [
        (3, "9999000006", CaseState::Accepted, "сведений не найдено"),
        (4, "1020000000003", CaseState::Draft, "ошибка"),
    ] {
        let id = apply(&portal, visitor, number).await;
        let text = stopped(&officer, &id).await;
        assert!(text.contains(words), "{text}");
        assert_eq!(
            (officer.case(&id).await.unwrap().state(), results(&officer, &rig, &id).await.len()),
            (state, 0)
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_request_makes_a_new_result_after_a_download_is_revoked() {
    const PHONE: &str = "9000000007";
    let cluster = Cluster::prepare(1);
    let mut rig = Rig::prepare(&cluster, &[]).await;
    let region = Region::start_on(cluster).await;
    let cluster = &region.cluster;
    rig.connect(cluster).await;
    let (officer, pages) = (cluster.officer(), cluster.desk("web", "pages"));
    let contact = Some(v1::Contact { phone: PHONE.into(), ..Default::default() });
    let kind = Some(v1::applicant::Kind::Person(v1::Person { contact, ..people::person(1) }));
    let application = Some(v1::OpenCaseRequest {
        applicants: vec![v1::Applicant { kind, ..Default::default() }],
        ..extract(1, "1020000000008")
    });
    let order = v1::SubmitApplicationRequest { application, key: "1".into(), ..Default::default() };
    let id = cluster.desk("portal", "region").call(order).await.unwrap().case_id;
    let receipt = receipts::receipt(&reaches(&officer, &id, CaseState::ReadyForIssue).await);

    let send = v1::SendResultCodeRequest { meta: None, receipt: receipt.clone(), phone: PHONE.into() };
    pages.call(send.clone()).await.unwrap();
    let code = message(&region, PHONE, "код подтверждения ").await.chars().take(6).collect();
    pages.call(v1::DownloadResultRequest { meta: None, receipt, phone: PHONE.into(), code }).await.unwrap();
    let revoke =
        v1::RevokeStepRequest {
            case_id: id.clone(), reason: "Чужой номер".into(), ..Default::default()
        };
    cluster.desk_with(&channel::issue(cluster, "operator", people::HEAD)).call(revoke).await.unwrap();
    assert_eq!(pages.call(send.clone()).await.unwrap_err().reason(), "RESULT_NOT_ELECTRONIC");

    let requests = vec![v1::KindRequest { again: 1, ..Default::default() }];
    officer.call(v1::AskKindsRequest { case_id: id.clone(), requests, ..Default::default() }).await.unwrap();
    eventually("a result to download", ANSWERED_WITHIN, async || pages.call(send.clone()).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_automatic_service_completes_once_although_the_leader_dies_at_each_step() {
    let (mut cluster, mut rig) = Rig::start(3).await;
    let (portal, officer) = (cluster.desk("portal", "region"), cluster.officer());
    async fn kill_leader(cluster: &mut Cluster) {
        let leader = cluster.leader().await;
        cluster.kill(leader);
        cluster.start_node(leader);
        cluster.wait_ready().await;
    }
    // Each program is stopped until the case waits for it.
    rig.kill_connector();
    let id = apply(&portal, 1, "1020000000008").await;
    kill_leader(&mut cluster).await;
    reaches(&portal, &id, CaseState::Interagency).await;
    kill_leader(&mut cluster).await;
    for node in cluster.ids() {
        cluster.set_of(node, "signer", "socket", cluster.scratch().join("late.sock").to_str().unwrap());
        cluster.kill(node);
        cluster.start_node(node);
        cluster.wait_ready().await;
    }
    rig.start_connector();
    reaches(&portal, &id, CaseState::Accepted).await;
    kill_leader(&mut cluster).await;
    assert!(results(&officer, &rig, &id).await.is_empty());
    std::os::unix::fs::symlink(rig.socket(), cluster.scratch().join("late.sock")).unwrap();
    kill_leader(&mut cluster).await;
    reaches(&portal, &id, CaseState::ReadyForIssue).await;
    kill_leader(&mut cluster).await;
    // A later case shows that the new leader has looked at the index.
    reaches(&portal, &apply(&portal, 2, "304000000000007").await, CaseState::ReadyForIssue).await;
    assert_eq!(results(&officer, &rig, &id).await.len(), 2);
    assert_eq!((officer.case(&id).await.unwrap().steps.len(), rig.received().await.len()), (5, 2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_case_goes_to_rosreestr_as_its_statement_and_the_signed_extract_is_the_result() {
    let (cluster, rig) = Rig::start(1).await;
    let officer = cluster.officer();
    let copy = async |id: &str, of| {
        let original = Some(v1::CopyOriginal { of: Some(of), ..Default::default() });
        officer
            .call(v1::PrintCaseFormRequest {
                case_id: id.into(),
                form: "paper-copy".into(),
                original,
                ..Default::default()
            })
            .await
    };
    for (visitor, number) in
        [(1, "50:00:0000000:1"), (4, "50:00:0000000:9004"), (2, "50:00:0000000:9999"), (3, "50:00:0000000:3")]
    {
        let answers_json = format!(r#"{{"extract":"main","cadastral_number":"{number}"}}"#);
        let open = v1::OpenCaseRequest {
            service: "rosreestr.extract".into(),
            answers_json,
            ..desk::open(QUIET_OFFICE, visitor)
        };
        let id = officer.call(open).await.unwrap().case_id;
        officer.step(&id, Step::Accept(Default::default())).await.unwrap();
        let mut request = v1::KindRequest {
            kind: "egrn.extract".into(),
            values: [("object".into(), "flat".into())].into(),
            ..Default::default()
        };
        // The third number is mistyped in the request.
        request.values.extend((visitor == 3).then(|| ("cadastral_number".into(), "50:00:0000000:8".into())));
        let ask = v1::AskKindsRequest { case_id: id.clone(), requests: vec![request], ..Default::default() };
        assert_eq!(officer.call(ask).await.unwrap().state, "at-authority");
        if visitor == 1 {
            reaches(&officer, &id, CaseState::ResultReceived).await;
            let [text, archive, ..] = &results(&officer, &rig, &id).await[..] else {
                panic!("a file is missing")
            };
            assert!(String::from_utf8_lossy(text).contains(number) && archive.starts_with(b"PK"));
            officer.step(&id, Step::MakeReady(Default::default())).await.unwrap();
            let sheet = copy(&id, v1::copy_original::Of::Document(2)).await.unwrap().sheet;
            assert!(
                ["quarter_cad_number", "Пробное ведомство", "МФЦ, верна"]
                    .iter()
                    .all(|words| sheet.contains(words)),
                "{sheet}"
            );
            let sheet = copy(&id, v1::copy_original::Of::Document(1)).await.unwrap().sheet;
            assert!(sheet.contains(&format!("Кадастровый номер: {number}")), "{sheet}");
        } else if visitor == 4 {
            assert!(stopped(&officer, &id).await.contains("расходится с запросом"));
            assert_eq!(
                copy(&id, v1::copy_original::Of::Answer(1)).await.unwrap_err().reason(),
                "FIELD_INVALID"
            );
        } else {
            assert!(stopped(&officer, &id).await.contains(if visitor == 2 {
                "Объект не найден"
            } else {
                "расходится с заявлением"
            }));
            assert_eq!(officer.case(&id).await.unwrap().state(), CaseState::AtAuthority);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_authority_attaches_its_result_unless_the_signature_is_invalid() {
    let (cluster, rig) = Rig::start(1).await;
    let position = Some(v1::StaffPosition { authority: "rosreestr".into(), ..Default::default() });
    let person = v1::OfficePerson {
        person_id: "inspector".into(),
        name: "Примеров".into(),
        role: "authority".into(),
        position,
        ..Default::default()
    };
    cluster.admin().call(v1::PutPersonRequest { person: Some(person), ..Default::default() }).await.unwrap();
    let (officer, staff) =
        (cluster.officer(), cluster.desk_with(&channel::issue(&cluster, "operator", "inspector")));
    let id = channel::accepted_case(&officer, 1).await.unwrap();
    officer.step(&id, Step::SendToAuthority(Default::default())).await.unwrap();
    let upload = async |desk: &Desk, name: &str, bytes: &[u8]| {
        Some(v1::NamedFile {
            id: desk.client.upload_file(QUIET_OFFICE, name, bytes).await.unwrap().id,
            name: name.into(),
        })
    };
    let xml = "<Решение>выдать</Решение>".as_bytes();
    let decide = async |file, holder| {
        let signature = upload(&staff, "решение.sig", &sign(&rig, holder, xml).await).await;
        let action = v1::AuthorityAction::Result.into();
        let request = v1::HandleAuthoritySetRequest {
            case_id: id.clone(),
            action,
            file,
            signature,
            ..Default::default()
        };
        staff.call(request).await.map(drop).map_err(|error| error.reason().to_owned())
    };
    let own = upload(&staff, "решение.xml", xml).await;
    assert_eq!(
        decide(upload(&officer, "чужой.xml", b"<a/>").await, "provider").await.unwrap_err(),
        "FILE_UNKNOWN"
    );
    assert_eq!(decide(own.clone(), "expired").await.unwrap_err(), "SIGNATURE_INVALID");
    decide(own, "provider").await.unwrap();
    reaches(&officer, &id, CaseState::ResultReceived).await;
    assert_eq!(results(&officer, &rig, &id).await, [xml]);
}
