//! Transfer registers, sets through a channel, and the office's inbox.

use okno_client::v1::{
    self as proto, CaseState, TransferLineState as Line, TransferPurpose, TransferState,
    advance_case_request::Step,
    review_application_request::{AskForPapers, Refuse, Verdict},
};
use okno_e2e::{
    PATIENCE,
    channel::{self, CHANNEL},
    cluster::Cluster,
    desk::{self, Desk},
    eventually,
    members::oknoctl,
    people::{self, QUIET_OFFICE},
    queue,
};
use std::path::Path;

const COMPLETE: &[&str] = &["application", "passport", "title"];

fn sample(name: &str) -> Vec<u8> {
    std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("samples").join(name)).unwrap()
}

async fn upload(desk: &Desk, name: &str) -> proto::NamedFile {
    let file = desk.client.upload_file(QUIET_OFFICE, name, &sample(name)).await.unwrap();
    proto::NamedFile { id: file.id, name: name.into() }
}

async fn draft(desk: &Desk, visitor: u32, kinds: &[&str]) -> String {
    let case = desk.open(visitor).await.unwrap();
    for kind in kinds {
        let form = proto::DocumentForm::Original.into();
        desk.call(proto::AddDocumentRequest { kind: (*kind).into(), form, ..desk::document(&case, "") })
            .await
            .unwrap();
    }
    case
}

async fn accept(officer: &Desk, case: &str) -> proto::Case {
    officer.step(case, Step::Accept(proto::AcceptStep {})).await.unwrap();
    eventually("the case's number", PATIENCE, async || {
        Some(officer.case(case).await.unwrap()).filter(|case| !case.number.is_empty()).ok_or("none yet")
    })
    .await
}

fn open(authority: &str, purpose: TransferPurpose) -> proto::OpenTransferRequest {
    let (office, authority) = (QUIET_OFFICE.into(), authority.into());
    proto::OpenTransferRequest { office, authority, purpose: purpose.into(), ..Default::default() }
}

fn add(transfer: &str, case: &str, reason: &str) -> proto::AddToTransferRequest {
    proto::AddToTransferRequest {
        meta: None,
        transfer_id: transfer.into(),
        case: case.into(),
        reason: reason.into(),
        check_tasks: false,
    }
}

fn get(transfer: &str) -> proto::GetTransferRequest {
    proto::GetTransferRequest { read: None, transfer_id: transfer.into() }
}

fn hand_over(transfer: &str) -> proto::HandOverTransferRequest {
    let (given_by, taken_by) = ("Липова В. П.".into(), "Курьеров К. К.".into());
    proto::HandOverTransferRequest {
        meta: None,
        transfer_id: transfer.into(),
        given_by,
        taken_by,
        check_tasks: false,
    }
}

/// Prints a register and returns the stored sheet.
async fn print(officer: &Desk, transfer: &str) -> String {
    let request = proto::PrintTransferRequest { meta: None, transfer_id: transfer.into() };
    let file = officer.call(request).await.unwrap().transfer.unwrap().print.unwrap();
    String::from_utf8(officer.client.download_file(&file.id).await.unwrap().1).unwrap()
}

/// Lists the ready cases, two per page, as (case number, number of gaps in its document set).
async fn ready(officer: &Desk, purpose: TransferPurpose) -> Vec<(String, usize)> {
    let (office, purpose) = (QUIET_OFFICE.into(), purpose.into());
    let mut request = proto::ListReadyCasesRequest { office, purpose, page_size: 2, ..Default::default() };
    let mut found = Vec::new();
    loop {
        let page = officer.call(request.clone()).await.unwrap();
        found.extend(page.cases.into_iter().map(|ready| (ready.case.unwrap().number, ready.gaps.len())));
        if page.next_page_token.is_empty() {
            return found;
        }
        request.page_token = page.next_page_token;
    }
}

#[tokio::test]
async fn cases_go_out_on_one_register_come_back_and_unclaimed_results_return() {
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let mut cases = Vec::new();
    for (visitor, kinds) in [(1, COMPLETE), (2, COMPLETE), (3, &COMPLETE[..2])] {
        cases.push(accept(&officer, &draft(&officer, visitor, kinds).await).await);
    }
    let [first, second, short] = [0, 1, 2].map(|n| cases[n].number.clone());
    let expected = [(first.clone(), 0), (second.clone(), 0), (short.clone(), 1)];
    assert_eq!(ready(&officer, TransferPurpose::Sets).await, expected);

    // Two desks begin a register at the same moment, and reach for the same case.
    let elsewhere = cluster.desk_at(cluster.follower().await, "operator", people::OFFICER);
    let mut request = open("rosreestr", TransferPurpose::Sets);
    request.meta = desk::meta(okno_client::new_request_id(), 1);
    let (one, other) =
        tokio::join!(officer.call(request.clone()), elsewhere.call(open("rosreestr", TransferPurpose::Sets)));
    let mut ids = [one, other].map(|opened| opened.unwrap().transfer.unwrap().transfer_id);
    request.meta.as_mut().unwrap().attempt = 2;
    assert_eq!(officer.call(request).await.unwrap().transfer.unwrap().transfer_id, ids[0], "said again");
    ids.sort();
    assert_eq!(ids, ["tikhaya:1", "tikhaya:2"]);
    let (one, other) =
        tokio::join!(officer.call(add(&ids[0], &first, "")), elsewhere.call(add(&ids[1], &first, "")));
    let (id, lost, refusal) = match (one, other) {
        (Ok(_), Err(refusal)) => (&ids[0], &ids[1], refusal),
        (Err(refusal), Ok(_)) => (&ids[1], &ids[0], refusal),
        both => panic!("one of them has it: {both:?}"),
    };
    assert_eq!(refusal.reason(), "CASE_ON_TRANSFER");
    officer.call(proto::CancelTransferRequest { meta: None, transfer_id: lost.clone() }).await.unwrap();
    let police = officer.call(open("mvd", TransferPurpose::Sets)).await.unwrap().transfer.unwrap();
    assert_eq!(
        officer.call(add(&police.transfer_id, &second, "")).await.unwrap_err().reason(),
        "AUTHORITY_OTHER"
    );

    let typed = format!("№ {} {}", &second[..3], &second[3..]);
    let said = oknoctl(&cluster, &["transfer", "add", id, &typed]).await;
    assert_eq!(said.code, 0, "{said:?}");
    let refusal = officer.call(add(id, &short, "")).await.unwrap_err();
    assert_eq!(
        (refusal.reason(), refusal.problem().details["title"].as_str()),
        ("SET_INCOMPLETE", "document")
    );
    officer.call(add(id, &short, "договор <b>донесут</b>")).await.unwrap();
    assert_eq!(officer.call(add(id, "12345", "")).await.unwrap_err().reason(), "FIELD_INVALID");
    assert_eq!(ready(&officer, TransferPurpose::Sets).await, []);
    let stranger = cluster.desk("operator", &people::writer(0));
    assert_eq!(stranger.call(get(id)).await.unwrap_err().reason(), "OFFICE_FOREIGN");
    assert_eq!(stranger.call(hand_over(id)).await.unwrap_err().reason(), "OFFICE_FOREIGN");

    assert_eq!(officer.call(hand_over(id)).await.unwrap_err().reason(), "TRANSFER_NOT_PRINTED");
    let outdated = print(&officer, id).await;
    let paper = proto::AddDocumentRequest {
        note: "Справка из архива".into(),
        ..desk::document(&cases[0].case_id, "")
    };
    officer.call(paper).await.unwrap();
    let sheet = print(&officer, id).await;
    assert!(sheet.contains("Справка из архива (копия") && !outdated.contains("Справка из архива"), "{sheet}");
    for words in ["кадастра и картографии", "Липова Вера", &first[7..], &short[7..], "договор &lt;b&gt;"]
    {
        assert!(sheet.contains(words), "{words}: {sheet}");
    }
    let handed = officer.call(hand_over(id)).await.unwrap().transfer.unwrap();
    assert_eq!((handed.state(), handed.out, handed.settled), (TransferState::HandedOver, 3, true));
    let case = officer.case(&cases[0].case_id).await.unwrap();
    let step = case.steps.last().unwrap();
    assert_eq!((case.state(), &step.note), (CaseState::AtAuthority, &handed.number));
    assert_eq!(step.actor.as_ref().unwrap().id, people::OFFICER);
    let scan = upload(&officer, "page.jpg").await;
    let attach = proto::AttachTransferScanRequest {
        meta: None,
        transfer_id: id.clone(),
        file_id: scan.id,
        name: scan.name,
    };
    officer.call(attach).await.unwrap();

    let leader = cluster.leader().await;
    cluster.kill(leader);
    let back =
        |case: &str| proto::CheckOffCaseRequest { case: case.into(), make_ready: true, ..Default::default() };
    assert_eq!(officer.call(back(&first)).await.unwrap().transfer.unwrap().out, 2);
    assert_eq!(officer.call(back(&first)).await.unwrap_err().reason(), "CASE_CHECKED_OFF");
    let outcome = proto::CaseOutcome::Refusal.into();
    officer
        .call(proto::CheckOffCaseRequest {
            outcome, reason: "нет договора".into(), ..back(&short)
        })
        .await
        .unwrap();
    let shown = officer.call(get(id)).await.unwrap().transfer.unwrap();
    let lines: Vec<_> =
        shown.lines.iter().map(|line| (line.state(), line.case.as_ref().unwrap().state())).collect();
    let ready_for_issue = CaseState::ReadyForIssue;
    assert_eq!(
        lines,
        [
            (Line::ResultBack, ready_for_issue),
            (Line::Out, CaseState::AtAuthority),
            (Line::RefusalBack, ready_for_issue)
        ]
    );
    assert_eq!((shown.taken_by.as_str(), shown.scans.len()), ("Курьеров К. К.", 1));
    assert_eq!(print(&officer, id).await, sheet, "what was signed stays as it was");
    cluster.start_node(leader);
    assert_eq!(officer.call(back(&second)).await.unwrap().transfer.unwrap().state(), TransferState::Closed);

    officer.step(&cases[2].case_id, Step::MarkUnclaimed(proto::MarkUnclaimedStep {})).await.unwrap();
    assert_eq!(ready(&officer, TransferPurpose::Unclaimed).await, [(short.clone(), 0)]);
    let returns =
        officer.call(open("rosreestr", TransferPurpose::Unclaimed)).await.unwrap().transfer.unwrap();
    let returns = &returns.transfer_id;
    assert_eq!(officer.call(add(returns, &first, "")).await.unwrap_err().reason(), "CASE_NOT_READY");
    officer.call(add(returns, &short, "")).await.unwrap();
    assert!(print(&officer, returns).await.contains("Уведомление об отказе"));
    assert_eq!(
        officer.call(hand_over(returns)).await.unwrap().transfer.unwrap().state(),
        TransferState::Closed
    );
    assert_eq!(officer.case(&cases[2].case_id).await.unwrap().state(), CaseState::Archived);

    let list = async |unfinished, page_token| {
        let office = QUIET_OFFICE.into();
        let request = proto::ListTransfersRequest {
            office,
            unfinished,
            page_size: 3,
            page_token,
            ..Default::default()
        };
        let page = officer.call(request).await.unwrap();
        (page.transfers.into_iter().map(|one| one.number).collect::<Vec<_>>(), page.next_page_token)
    };
    let (numbers, next) = list(false, String::new()).await;
    assert_eq!([numbers, list(false, next).await.0].concat(), ["4", "3", "2", "1"]);
    assert_eq!(list(true, String::new()).await.0, [police.number]);
    cluster.wait_ready().await;
    cluster.assert_alike().await;
}

#[tokio::test]
async fn a_portal_application_is_corrected_accepted_and_forwarded_with_its_files() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let module =
        channel::module(&channel::Policy::default()).replace("kind = \"extract\"", "kind = \"document-set\"");
    cluster.admin().call(channel::install(&module)).await.unwrap();
    let (officer, portal) = (cluster.officer(), cluster.desk("portal", "region"));
    draft(&officer, 1, &[]).await;
    let (case_id, refused) = (draft(&portal, 2, &COMPLETE[..2]).await, draft(&portal, 3, &[]).await);
    let inbox = async || {
        let request = proto::ListInboxRequest { office: QUIET_OFFICE.into(), ..Default::default() };
        let entries = officer.call(request).await.unwrap().entries.into_iter();
        entries
            .map(|one| (one.case.unwrap().case_id, one.review.map(|review| review.papers_came)))
            .collect::<Vec<_>>()
    };
    assert_eq!(inbox().await, [(case_id.clone(), None), (refused.clone(), None)]);

    let review = |case: &str, verdict| proto::ReviewApplicationRequest {
        meta: None,
        case_id: case.into(),
        verdict: Some(verdict),
    };
    let refuse = review(&refused, Verdict::Refuse(Refuse { reason: "Заявление не подписано".into() }));
    assert_eq!(portal.call(refuse.clone()).await.unwrap_err().reason(), "METHOD_NOT_ALLOWED");
    officer.call(refuse).await.unwrap();
    let seen = portal.case(&refused).await.unwrap();
    assert_eq!((seen.state(), seen.reason.as_str()), (CaseState::Withdrawn, "Заявление не подписано"));
    assert!(seen.review.unwrap().refused);
    let until = okno_e2e::calendars::day(10);
    let asked = AskForPapers { what: "Договор".into(), until: until.strftime("%d.%m.%Y").to_string() };
    officer.call(review(&case_id, Verdict::AskForPapers(asked))).await.unwrap();
    let seen = portal.case(&case_id).await.unwrap().review.unwrap();
    assert_eq!((seen.refused, seen.text.as_str(), seen.until), (false, "Договор", until.to_string()));
    assert_eq!(inbox().await, [(case_id.clone(), Some(false))]);

    let title = proto::AddDocumentRequest { kind: "title".into(), ..desk::document(&case_id, "") };
    let document = portal.call(title).await.unwrap().document_number;
    let (scan, signature) = (upload(&portal, "page.jpg").await, upload(&portal, "page.sig").await);
    let files = vec![scan.clone()];
    portal
        .call(proto::AddScanRequest { meta: None, case_id: case_id.clone(), document, files })
        .await
        .unwrap();
    let (signs, signature) = (scan.id.clone(), Some(signature));
    let sign = proto::AttachSignatureRequest {
        by_party: false,
        meta: None,
        case_id: case_id.clone(),
        document,
        signs,
        signature,
    };
    portal.call(sign).await.unwrap();
    assert_eq!(inbox().await, [(case_id.clone(), Some(true))]);
    let number = accept(&officer, &case_id).await.number;
    assert_eq!(inbox().await, []);

    let set =
        officer.call(proto::GetDocumentSetRequest { read: None, case_id: case_id.clone() }).await.unwrap();
    let lacks = |gaps: &[proto::SetGap]| {
        gaps.iter().map(|gap| format!("{} {}", gap.kind, gap.lack)).collect::<Vec<_>>()
    };
    assert_eq!(lacks(&set.paper_gaps), ["title original"]);
    // The catalogue lists the passport as shown and returned, so the set does not need it.
    assert_eq!(lacks(&set.channel_gaps), ["application scan"]);
    let send = proto::SendDocumentSetRequest { case_id: case_id.clone(), ..Default::default() };
    assert_eq!(officer.call(send.clone()).await.unwrap_err().reason(), "SET_INCOMPLETE");
    officer
        .call(proto::SendDocumentSetRequest {
            reason: "заполнены на портале".into(), ..send
        })
        .await
        .unwrap();

    let connector = channel::connector(&cluster, channel::CONNECTORS[0]);
    let delivery = connector.call(channel::pull(1, 20_000)).await.unwrap().deliveries.remove(0);
    let body: serde_json::Value = serde_json::from_slice(&delivery.body).unwrap();
    assert_eq!((delivery.kind.as_str(), &body["number"]), ("document-set", &number.into()));
    assert_eq!(
        (&body["reason"], &body["lacking"][0]["kind"]),
        (&"заполнены на портале".into(), &"application".into())
    );
    let file = &body["documents"][2]["files"][0];
    let (message_id, token) = (delivery.message_id.clone(), delivery.token.clone());
    let carried = Some(proto::CarriedMessage { channel: CHANNEL.into(), message_id, token });
    for (listed, name) in [(file, "page.jpg"), (&file["signatures"][0], "page.sig")] {
        let id = listed["id"].as_str().unwrap();
        assert!(connector.client.download_file(id).await.is_err(), "only as an attachment of its message");
        let request =
            proto::GetFileContentRequest { id: id.into(), carried: carried.clone(), ..Default::default() };
        let (mut content, mut bytes) = (connector.client.file_content(request).await.unwrap(), Vec::new());
        while let Some(piece) = content.next().await.unwrap() {
            bytes.extend_from_slice(&piece.data);
        }
        assert!(bytes == sample(name) && listed["size"] == bytes.len(), "{name}: {listed}");
    }
    connector.call(channel::settle(vec![channel::complete(&delivery, b"taken")])).await.unwrap();
    eventually("the case at the authority", PATIENCE, async || {
        match portal.case(&case_id).await.unwrap().state() {
            CaseState::AtAuthority => Ok(()),
            other => Err(other),
        }
    })
    .await;
    cluster.assert_alike().await;
}
