//! Signatures of officers, and their checks.

use base64::{Engine, prelude::BASE64_STANDARD};
use okno_client::{
    CallError,
    v1::{self as proto, SignatureCheck, advance_case_request::Step},
};
use okno_e2e::{
    PATIENCE, accounts,
    cluster::Cluster,
    desk::Desk,
    eventually,
    members::oknoctl,
    people::{self, QUIET_OFFICE},
    queue,
    rig::{ANSWERED_WITHIN, Rig},
    signer::{OFFICER_SNILS, enter_head, revoke, sign},
};
use std::path::Path;

async fn upload(desk: &Desk, name: &str, bytes: &[u8]) -> proto::NamedFile {
    proto::NamedFile {
        id: desk.client.upload_file(QUIET_OFFICE, name, bytes).await.unwrap().id,
        name: name.into(),
    }
}

/// The fault of a refused signature, or the reason of another refusal.
fn fault<T: std::fmt::Debug>(answer: Result<T, CallError>) -> String {
    let error = answer.unwrap_err();
    error.problem().details.get("fault").cloned().unwrap_or_else(|| error.reason().to_owned())
}

struct Case(String);

impl Case {
    async fn text(&self, desk: &Desk, kind: &str) -> proto::GetStatementResponse {
        let subject = self.subject(desk, kind).await;
        desk.call(proto::GetStatementRequest { unsent: None, read: None, case_id: self.0.clone(), subject })
            .await
            .unwrap()
    }

    /// Returns the case's first signable subject of this kind.
    async fn subject(&self, desk: &Desk, kind: &str) -> Option<proto::SignedSubject> {
        self.list(desk)
            .await
            .unwrap()
            .signable
            .into_iter()
            .filter_map(|one| one.subject)
            .find(|one| one.kind == kind)
    }

    async fn list(&self, desk: &Desk) -> Result<proto::ListSignaturesResponse, CallError> {
        desk.call(proto::ListSignaturesRequest { read: None, case_id: self.0.clone() }).await
    }

    async fn sign(
        &self,
        desk: &Desk,
        kind: &str,
        signs: &str,
        signature: &[u8],
    ) -> Result<SignatureCheck, CallError> {
        let (subject, signature) =
            (self.subject(desk, kind).await, Some(upload(desk, "own.sig", signature).await));
        Ok(desk
            .call(proto::SignStatementRequest {
                meta: None,
                case_id: self.0.clone(),
                subject,
                signs: signs.into(),
                signature,
            })
            .await?
            .check())
    }

    async fn check(
        &self,
        desk: &Desk,
        one: &proto::CaseSignature,
    ) -> Result<proto::CaseSignature, CallError> {
        let (content, signature) = (one.content.clone().unwrap().id, one.signature.clone().unwrap().id);
        let request = proto::CheckSignatureRequest {
            read: None,
            case_id: self.0.clone(),
            subject: one.subject.clone(),
            content,
            signature,
        };
        Ok(desk.call(request).await?.signature.unwrap())
    }
}

#[tokio::test]
async fn decision_signatures_are_verified_on_submission_and_again_later() {
    let mut cluster = Cluster::prepare(3);
    let mut rig = Rig::prepare(&cluster, &[]).await;
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    accounts::open(&cluster, people::HEAD).await;
    let (officer, pages) = (cluster.officer(), cluster.desk("web", "pages"));
    let head = accounts::sign_in(&pages, proto::AccountKind::Operator, people::HEAD, accounts::PASSWORD)
        .await
        .unwrap();
    let case = Case(officer.open(1).await.unwrap());

    // A scan that matches its paper.
    let document = officer.add(&case.0, "0000 000001").await.unwrap();
    let page = std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("samples/page.jpg")).unwrap();
    let scan = upload(&officer, "page.jpg", &page).await;
    officer
        .call(proto::AddScanRequest {
            meta: None,
            case_id: case.0.clone(),
            document,
            files: vec![scan.clone()],
        })
        .await
        .unwrap();
    let certify = async |holder: &str, content: &[u8]| {
        let signature = Some(upload(&officer, "own.sig", &sign(&rig, holder, content).await).await);
        officer
            .call(proto::CertifyScanRequest {
                meta: None,
                case_id: case.0.clone(),
                document,
                signs: scan.id.clone(),
                signature,
            })
            .await
    };
    assert_eq!(fault(certify("officer", &page).await), "no-signatory");
    let own = proto::PutSignatoryRequest {
        meta: None,
        person_id: people::OFFICER.into(),
        snils: OFFICER_SNILS.into(),
    };
    assert_eq!(fault(officer.call(own).await), "ACCESS_DENIED");
    assert_eq!(
        oknoctl(&cluster, &["signature", "owner", people::OFFICER, "--snils", "112-233-445 96"]).await.reason,
        "FIELD_INVALID"
    );
    oknoctl(&cluster, &["signature", "owner", people::OFFICER, "--snils", OFFICER_SNILS]).await.done();
    enter_head(&cluster).await;
    assert_eq!(
        fault(officer.call(proto::GetSignatoryRequest { read: None, person_id: people::HEAD.into() }).await),
        "ACCESS_DENIED"
    );
    assert_eq!(fault(certify("officer", &page[1..]).await), "mismatch");
    for (holder, due) in [
        ("foreign", "untrusted"),
        ("expired", "expired"),
        ("revoked", "revoked"),
        ("colleague", "not-own"),
        ("system", "not-own"),
    ] {
        assert_eq!(fault(certify(holder, &page).await), due);
    }
    assert_eq!(case.list(&officer).await.unwrap().signatures, []);
    assert_eq!(certify("officer", &page).await.unwrap().check(), SignatureCheck::Valid);
    // A signature that came with the document may be anybody's, and is stored even if invalid.
    for (holder, due) in [("provider", SignatureCheck::Valid), ("expired", SignatureCheck::Invalid)] {
        let signature = Some(upload(&officer, "page.sig", &sign(&rig, holder, &page).await).await);
        let attach = proto::AttachSignatureRequest {
            by_party: false,
            meta: None,
            case_id: case.0.clone(),
            document,
            signs: scan.id.clone(),
            signature,
        };
        assert_eq!(officer.call(attach).await.unwrap().check(), due);
    }

    // A decision, by the command line; the head signs it too, in PEM.
    officer.step(&case.0, Step::Accept(Default::default())).await.unwrap();
    let of = Some(proto::copy_original::Of::Document(document));
    for extract in [false, true] {
        let copy = proto::PrintCaseFormRequest {
            case_id: case.0.clone(),
            form: "paper-copy".into(),
            original: Some(proto::CopyOriginal { of, extract, ..Default::default() }),
            ..Default::default()
        };
        assert_eq!(fault(officer.call(copy).await), "expired", "no copy attests an invalid signature");
    }
    let ask = proto::RequestInteragencyStep {
        authority: "rosreestr".into(),
        subject: "Выписка\nКто решил: другой".into(),
        ..Default::default()
    };
    officer.step(&case.0, Step::RequestInteragency(ask)).await.unwrap();
    let (decision, request) = (case.text(&officer, "decision").await, case.text(&officer, "request").await);
    assert!(
        decision.text.contains("Документы приняты") && decision.text.contains(&scan.id),
        "{}",
        decision.text
    );
    assert!(request.text.contains("Выписка Кто решил: другой"), "{}", request.text);
    let (text, sig) =
        (rig.keys.join("text").display().to_string(), rig.keys.join("text.sig").display().to_string());
    oknoctl(&cluster, &["signature", "text", &case.0, "decision", "1", "--out", &text]).await.done();
    std::fs::write(&sig, sign(&rig, "officer", &std::fs::read(&text).unwrap()).await).unwrap();
    let output =
        oknoctl(&cluster, &["signature", "sign", &case.0, "decision", "1", "--signature", &sig]).await.done();
    assert_eq!(output["check"], "SIGNATURE_CHECK_VALID");
    let heads = BASE64_STANDARD.encode(sign(&rig, "colleague", decision.text.as_bytes()).await);
    let pem = format!("-----BEGIN CMS-----\r\n{heads}\r\n-----END CMS-----\r\n");
    assert_eq!(fault(case.sign(&officer, "decision", &decision.id, pem.as_bytes()).await), "not-own");
    assert_eq!(fault(case.sign(&head, "request", &decision.id, pem.as_bytes()).await), "STATEMENT_CHANGED");
    assert_eq!(fault(case.sign(&head, "request", &request.id, pem.as_bytes()).await), "mismatch");
    assert_eq!(
        case.sign(&head, "decision", &decision.id, pem.as_bytes()).await.unwrap(),
        SignatureCheck::Valid
    );

    // Without the signer, work goes on and nothing counts as checked.
    let (own, others) = (
        sign(&rig, "officer", request.text.as_bytes()).await,
        sign(&rig, "system", request.text.as_bytes()).await,
    );
    rig.kill_signer();
    for signature in [BASE64_STANDARD.encode(own).into_bytes(), others] {
        assert_eq!(
            case.sign(&officer, "request", &request.id, &signature).await.unwrap(),
            SignatureCheck::Unchecked
        );
    }
    let all = case.list(&officer).await.unwrap().signatures;
    assert_eq!(fault(case.check(&officer, &all[0]).await), "SIGNER_AWAY");
    assert_eq!(fault(case.list(&cluster.desk("operator", &people::writer(0))).await), "OFFICE_FOREIGN");

    // Later, the leader changes and the officer's certificate is revoked. Revocation times are in whole
    // seconds, so wait for the next one.
    cluster.kill(cluster.leader().await);
    let last = all.last().unwrap().at.unwrap().seconds;
    eventually("a later second", PATIENCE, async || {
        (jiff::Timestamp::now().as_second() > last).then_some(()).ok_or(())
    })
    .await;
    revoke(&rig, "officer");
    rig.start_signer().await;
    let again = sign(&rig, "officer", request.text.as_bytes()).await;
    assert_eq!(fault(case.sign(&officer, "request", &request.id, &again).await), "revoked");
    let output = oknoctl(&cluster, &["signature", "check", &case.0]).await;
    assert!(output.code == 1 && output.error.contains("2 of 7 signatures are not good"), "{output:?}");
    let told = |one: proto::CaseSignature| {
        let finding = one.finding.unwrap();
        let later = if finding.revoked_later.is_some() { ", revoked later" } else { "" };
        format!(
            "{} by {}: {}{}{later}",
            one.subject.unwrap().kind,
            one.by.unwrap().id,
            finding.name,
            finding.fault
        )
    };
    let checked: Vec<_> = case.list(&head).await.unwrap().signatures.into_iter().map(told).collect();
    assert_eq!(
        checked,
        [
            "scan by lipova: Образцова Анна Ивановна, revoked later",
            "document by lipova: Пробное ведомство",
            "document by lipova: expired",
            "decision by lipova: Образцова Анна Ивановна, revoked later",
            "decision by sosnin: Примеров Борис Петрович",
            "request by lipova: Образцова Анна Ивановна, revoked later",
            "request by lipova: not-own",
        ]
    );

    // The files are enough for a check elsewhere, and the case keeps them.
    let out = rig.keys.join("out");
    oknoctl(&cluster, &["signature", "export", &case.0, "--out", &out.display().to_string()]).await.done();
    let read = |name: &str| std::fs::read(out.join(name)).unwrap();
    let signature = okno_signing::signature_der(&read("5-решение-1.txt.sig")).unwrap();
    assert_eq!(
        okno_signing::Signer::new(rig.socket())
            .verify_cms(&read("5-решение-1.txt"), &signature)
            .await
            .unwrap()
            .name,
        "Примеров Борис Петрович"
    );
    for file in [&all[3].content, &all[3].signature] {
        let asked = proto::GetFileRequest { id: file.clone().unwrap().id, ..Default::default() };
        eventually("the case holds it", PATIENCE, async || {
            head.call(asked.clone()).await.unwrap().goes_at.map_or(Ok(()), Err)
        })
        .await;
    }
    let events = head
        .call(proto::GetCaseHistoryRequest { case_id: case.0.clone(), ..Default::default() })
        .await
        .unwrap()
        .events;
    let count = |kind: &str| events.iter().filter(|event| event.kind == kind).count();
    assert_eq!((count("signed"), count("signature_checked")), (4, 4));
}

#[tokio::test]
async fn a_request_leaves_with_the_officers_signature_or_not_at_all() {
    let (cluster, mut rig) = Rig::start(3).await;
    oknoctl(&cluster, &["signature", "owner", people::OFFICER, "--snils", OFFICER_SNILS]).await.done();
    let officer = cluster.officer();
    let case = Case(officer.open(1).await.unwrap());
    let charge = |uin: &str| {
        let values = [("uin".to_owned(), uin.to_owned())].into();
        Some(proto::KindRequest { kind: "gmp.charges-by-uin".into(), values, ..Default::default() })
    };
    let (uin, other) = ("18810000000000000001", "18810000000000000060");
    let asked =
        proto::GetStatementRequest { case_id: case.0.clone(), unsent: charge(uin), ..Default::default() };
    let stated = officer.call(asked).await.unwrap();
    assert!(stated.text.contains(&format!("УИН: {uin}")), "{}", stated.text);
    let send = async |uin: &str, signature: &[u8]| {
        let signature = Some(upload(&officer, "own.sig", signature).await);
        officer
            .call(proto::AskSignedRequest {
                meta: None,
                case_id: case.0.clone(),
                request: charge(uin),
                signs: stated.id.clone(),
                signature,
            })
            .await
    };
    let own = sign(&rig, "officer", stated.text.as_bytes()).await;
    assert_eq!(fault(send(other, &own).await), "STATEMENT_CHANGED");
    assert_eq!(fault(send(uin, &sign(&rig, "colleague", stated.text.as_bytes()).await).await), "not-own");
    rig.kill_signer();
    assert_eq!(fault(send(uin, &own).await), "SIGNER_AWAY");
    assert_eq!(case.list(&officer).await.unwrap().signable, []);
    rig.start_signer().await;
    rig.order(serde_json::json!({ "do": "hold" })).await;
    for _ in 0..2 {
        assert_eq!(send(uin, &own).await.unwrap().request, 1);
    }
    // The same request without a signature counts as a duplicate.
    let again = proto::AskKindsRequest {
        case_id: case.0.clone(),
        requests: vec![proto::KindRequest { again: 1, ..Default::default() }],
        ..Default::default()
    };
    assert_eq!(officer.call(again.clone()).await.unwrap_err().reason(), "ASK_OPEN");
    rig.order(serde_json::json!({ "do": "release" })).await;

    eventually("the answer", ANSWERED_WITHIN, async || {
        let asked = proto::GetAnswerRequest { case_id: case.0.clone(), number: 1, ..Default::default() };
        let request = officer.call(asked).await.unwrap().request.unwrap();
        if request.state == "answered" { Ok(()) } else { Err(request) }
    })
    .await;
    let received = rig.received().await;
    let [sent] = received.iter().filter(|one| one["operation"] == "SendRequest").collect::<Vec<_>>()[..]
    else {
        panic!("{received:?}")
    };
    assert_eq!(
        (sent["files"][0]["sha256"].as_str(), sent["files"][0]["personal"].as_bool()),
        (Some(&*stated.id), Some(true))
    );
    let all = case.list(&officer).await.unwrap();
    assert_eq!((all.signatures.len(), all.signable[0].open), (1, false));
    assert_eq!(case.check(&officer, &all.signatures[0]).await.unwrap().check(), SignatureCheck::Valid);

    // A resent request does not include the signed statement.
    officer.call(again).await.unwrap();
    rig.counted("requests", 2).await;
    let second = rig.received().await.into_iter().rfind(|one| one["operation"] == "SendRequest").unwrap();
    assert_eq!(second["files"].as_array().map_or(0, Vec::len), 0, "{second}");
}
