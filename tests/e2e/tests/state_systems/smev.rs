//! The connector to SMEV 3 between a cluster and the emulator (R-I1, R-I2, R-I5, R-I6, R-I9).

use base64::{Engine as _, prelude::BASE64_STANDARD};
use okno_client::{state::Answer, v1};
use okno_e2e::{
    channel::{self, exchanges},
    cluster::{Cluster, bare, sibling},
    desk::Desk,
    eventually, people,
    process::Process,
    rig::{ANSWERED_WITHIN, CHANNEL, Rig},
    smev::{self, SmevRequest, UIN},
};
use okno_signing::{Signer, streebog256};
use serde_json::{Value, json};

async fn wait_stats(admin: &Desk, what: &str, holds: impl Fn(&v1::ChannelFigures) -> bool) {
    eventually(what, ANSWERED_WITHIN, async || {
        let request = v1::ShowChannelRequest { channel: CHANNEL.into(), read: None };
        let wait_stats = admin.call(request).await.unwrap().figures.unwrap();
        if holds(&wait_stats) { Ok(()) } else { Err(wait_stats) }
    })
    .await;
}

async fn body(officer: &Desk, case: &str, body: Option<&v1::BodyReference>) -> Vec<u8> {
    let request = v1::GetMessageBodyRequest { case_id: case.into(), body: body.cloned(), read: None };
    officer.call(request).await.unwrap().body.to_vec()
}

/// Waits for the end of a request, and gives what the case keeps of it.
async fn ended(officer: &Desk, asked: &SmevRequest) -> (v1::CaseExchange, Answer) {
    let exchange = eventually(&format!("the end of {asked:?}"), ANSWERED_WITHIN, async || {
        let all = exchanges(officer, &asked.case).await.unwrap().exchanges;
        let exchange = all.into_iter().find(|one| one.number == asked.number).unwrap();
        if exchange.state == "sent" { Err(exchange) } else { Ok(exchange) }
    })
    .await;
    if exchange.received.is_none() {
        return (exchange, Answer::default());
    }
    let bytes = body(officer, &asked.case, exchange.received.as_ref()).await;
    // The case gains access to a file one commit after the answer, so retry.
    let answer =
        eventually("an answer", ANSWERED_WITHIN, async || Answer::read(&officer.client, &bytes).await).await;
    (exchange, answer)
}

async fn file(officer: &Desk, id: &str) -> Vec<u8> {
    eventually("a file of the case", ANSWERED_WITHIN, async || officer.client.download_file(id).await).await.1
}

/// The calls of `SendRequest` whose content has this text, and those that were refused unread with this fault.
async fn calls(rig: &Rig, text: &str, fault: &str) -> Vec<Value> {
    let mut calls = rig.received().await;
    calls.retain(|call| {
        let has_text = call["xml"].as_str().is_some_and(|xml| xml.contains(text));
        call["operation"] == "SendRequest" && (has_text || call["fault"] == fault)
    });
    calls
}

/// Sends a request that the emulator's control commands can single out. Returns it with the text that
/// identifies it.
async fn marked(officer: &Desk, visitor: u32) -> (SmevRequest, String) {
    let case = officer.open(visitor).await.unwrap();
    (SmevRequest::kind(officer, &case, "gmp.charges-by-payer", &[]).await, marker(visitor))
}

fn marker(visitor: u32) -> String {
    format!(">101{visitor:019}<")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_keeps_its_id_and_gets_its_answer_whoever_is_killed() {
    let (mut cluster, mut rig) = Rig::start(3).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let smev = |arguments: &[&str]| {
        let mut command = bare(&sibling("okno-smev"));
        command.current_dir(&rig.keys).args(arguments);
        command
    };
    let checked = smev(&["--config", "smev.toml", "--check"]).output().unwrap();
    assert!(checked.status.success() && checked.stdout.starts_with(b"ready; signs as "), "{checked:?}");
    let mut second = smev(&["--config", "second.toml"]);

    // SMEV takes one request and its receipt is lost; it refuses another for now. Then leader and connector are killed.
    rig.order(json!({"do": "hold"})).await;
    rig.order(json!({"do": "lose", "what": "reply", "times": 1_000, "matching": marker(1)})).await;
    rig.order(json!({"do": "fault", "fault": "SMEVFailure", "times": 1_000, "matching": marker(2)})).await;
    let asked = [marked(&officer, 1).await, marked(&officer, 2).await, marked(&officer, 3).await];
    for ((one, _), why) in asked.iter().zip(["Нет связи", "SMEVFailure"]) {
        eventually("a word on why it waits", ANSWERED_WITHIN, async || {
            let exchange = exchanges(&officer, &one.case).await.unwrap().exchanges.remove(0);
            if exchange.progress.contains(why) { Ok(()) } else { Err(exchange) }
        })
        .await;
    }
    wait_stats(&admin, "a request that waits at SMEV", |figures| figures.awaiting == 1).await;
    // A retry that the dying connector has just leased would wait five minutes for the lease's end.
    admin
        .call(v1::PauseChannelRequest { meta: None, channel: CHANNEL.into(), reason: "работы".into() })
        .await
        .unwrap();
    wait_stats(&admin, "no lease", |figures| figures.out == 0).await;
    let leader = cluster.leader().await;
    cluster.kill(leader);
    rig.kill_connector();
    cluster.leader().await;
    admin.call(v1::ResumeChannelRequest { meta: None, channel: CHANNEL.into() }).await.unwrap();
    rig.order(json!({"do": "behave", "hold": true})).await;

    // Restart the connector as if on another host, with a new certificate and instance and no old state.
    let pair = channel::certificate(&cluster, "smev-2");
    rig.set("okno", "cert", pair.certificate.to_str().unwrap());
    rig.set("okno", "key", pair.key.to_str().unwrap());
    rig.set("connector", "instance", "elsewhere");
    rig.start_connector();
    // The answers stay held until then, because a request that is answered first is not sent again.
    eventually("the unconfirmed request to be sent again", ANSWERED_WITHIN, async || {
        let calls = calls(&rig, &marker(1), "none").await;
        if calls.len() > 1 { Ok(()) } else { Err(calls) }
    })
    .await;
    rig.order(json!({"do": "release"})).await;
    for ((one, mark), fault) in asked.iter().zip(["none", "SMEVFailure", "none"]) {
        let (exchange, answer) = ended(&officer, one).await;
        assert_eq!((exchange.state.as_str(), answer.charges.len()), ("answered", 3), "{exchange:?}");
        let calls = calls(&rig, mark, fault).await;
        assert!(one.case == asked[2].0.case || calls.len() > 1, "it was sent again: {calls:?}");
        assert!(calls.iter().all(|call| call["id"] == answer.message_id), "{calls:?}");
        assert_eq!(calls.iter().filter(|call| call["fault"] == "").count(), 1, "{calls:?}");
        let sent = String::from_utf8(body(&officer, &one.case, exchange.others.first()).await).unwrap();
        assert!(
            [&answer.message_id, mark, "SignatureValue"].iter().all(|text| sent.contains(*text)),
            "{sent}"
        );
        assert!(
            answer.received.text.contains("SMEVSignature")
                && answer.received.text.contains(&answer.answer_id)
        );
        assert!(!answer.signed_by.is_empty() && !answer.test, "{answer:?}");
    }
    cluster.start_node(leader);

    // A second process stands by, and polls once the first has gone.
    rig.set("connector", "instance", "second");
    std::fs::write(rig.keys.join("second.toml"), rig.settings.to_string()).unwrap();
    let log = rig.keys.join("second.log");
    second.stderr(std::fs::File::create(&log).unwrap());
    let _second = Process::start(second, "okno-smev").unwrap();
    let wait_log = async |expected: &str| {
        eventually(expected, ANSWERED_WITHIN, async || {
            let text = std::fs::read_to_string(&log).unwrap();
            if text.contains(expected) { Ok(()) } else { Err(text) }
        })
        .await;
    };
    wait_log("POLLER_OTHER").await;
    let poll = v1::HoldPolling { queue: "q".into(), holder: "h".into(), for_ms: 60_000 };
    let notes = vec![v1::MessageNote { said: Some(v1::message_note::Said::Poll(poll)) }];
    let stranger = channel::connector(&cluster, "egrn-1");
    let refused = stranger
        .call(v1::NoteMessagesRequest { meta: None, channel: CHANNEL.into(), notes, awaited_from: Some(0) })
        .await;
    assert_eq!(refused.unwrap_err().reason(), "CHANNEL_FOREIGN");
    let first = rig.connector().unwrap();
    first.signal(libc::SIGTERM);
    assert!(first.ended(ANSWERED_WITHIN).await.unwrap().success());
    wait_log("this process polls SMEV").await;
    SmevRequest::charge(&officer, 4).await.check_answer(&officer).await.unwrap();
    rig.drained().await;
    wait_stats(&admin, "an empty channel", |figures| {
        (figures.live, figures.dead, figures.letters) == (0, 0, 0)
    })
    .await;
    assert_eq!(rig.counts().await["requests"], 4);
}

/// The expected outcome of a request after a fault.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Expected {
    /// It is answered after a second call, using this many message ids in total.
    Answered(usize),
    /// It becomes a dead letter, and is answered after an operator redrives it.
    Dead,
    Rejected,
    /// It is not sent again.
    Waits,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_fault_and_status_has_its_reaction() {
    let (cluster, rig) = Rig::start(1).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let table = [
        ("SMEVFailure DestinationOverflow", Expected::Answered(1)),
        ("StaleMessageId EndOfLifeReached QuoteLimitExceeded", Expected::Answered(2)),
        ("SenderIsNotRegistered CertificateIsNotFound CertificateIsExpired", Expected::Answered(2)),
        ("MessageIsAlreadySent", Expected::Waits),
        ("AttachmentSizeLimitExceeded InvalidContent", Expected::Rejected),
        (
            "InvalidMessageIdFormat AttachmentContentMiscoordination TransactionCodeInvalid IncorrectResponseContentType",
            Expected::Dead,
        ),
        (
            "AccessDenied PersonalAccessDenied RecipientIsNotFound BusinessDataTypeIsNotSupported UnknownMessageType",
            Expected::Dead,
        ),
        (
            "PoorSOAPEnvelopeFormat NoSignatureFound IncorrectSignatureTarget SignatureIsInvalid",
            Expected::Dead,
        ),
    ];
    for (fault, on) in
        [("SMEVFailure", "GetResponse"), ("SMEVFailure", "Ack"), ("TargetMessageIsNotFound", "Ack")]
    {
        rig.order(json!({"do": "fault", "fault": fault, "on": on})).await;
    }
    let mut asked = Vec::new();
    let faults = table.iter().flat_map(|(names, then)| names.split(' ').map(move |name| (name, *then)));
    for (visitor, (fault, then)) in (1..).zip(faults) {
        rig.order(json!({"do": "fault", "fault": fault, "matching": marker(visitor)})).await;
        asked.push((fault, then, marked(&officer, visitor).await));
    }
    let statuses = [
        (json!({"with": "no-data"}), "answered", "Сведений нет"),
        (json!({"with": "access-denied"}), "rejected", "ACCESS_DENIED"),
        (json!({"with": "unknown-request"}), "rejected", "UNKNOWN_REQUEST_DESCRIPTION"),
        (json!({"with": "failure"}), "rejected", "FAILURE"),
        (json!({"with": "rejected-by-smev"}), "rejected", "requestIsRejectedBySmev"),
        (json!({"with": "rejected-in-status-queue"}), "rejected", "requestIsRejectedBySmev"),
        (json!({"with": "interim"}), "answered", "Начислений"),
        (json!({"with": "status", "code": 1}), "answered", "Начислений"),
        (json!({"with": "status", "code": 11}), "rejected", "код 11"),
        (json!({"with": "status", "code": 234}), "rejected", "код 234"),
    ];
    let mut told = Vec::new();
    for (visitor, (mut order, state, words)) in (100..).zip(statuses) {
        (order["do"], order["matching"]) = ("answer".into(), marker(visitor).into());
        rig.order(order).await;
        told.push((marked(&officer, visitor).await.0, state, words));
    }
    for (one, state, words) in &told {
        let (exchange, answer) = ended(&officer, one).await;
        assert!(
            exchange.state == *state && answer.summary.contains(words),
            "{words}: {exchange:?} {answer:?}"
        );
    }

    let dead: Vec<_> = asked.iter().filter(|(_, then, _)| *then == Expected::Dead).collect();
    wait_stats(&admin, "dead letters", |figures| figures.dead as usize == dead.len()).await;
    let letters =
        admin.call(v1::ListDeadLettersRequest { channel: CHANNEL.into(), ..Default::default() }).await;
    let letters = letters.unwrap().letters;
    for (fault, _, (one, _)) in dead {
        assert!(
            letters.iter().any(|letter| letter.case == one.case && letter.reason.contains(fault)),
            "{fault}: {letters:?}"
        );
    }
    admin
        .call(v1::RedriveDeadLettersRequest { channel: CHANNEL.into(), oldest: 64, ..Default::default() })
        .await
        .unwrap();
    wait_stats(&admin, "one request left", |figures| {
        (figures.live, figures.awaiting, figures.dead) == (1, 1, 0)
    })
    .await;
    for (fault, then, (one, mark)) in &asked {
        let calls = calls(&rig, mark, fault).await;
        let ids =
            calls.iter().map(|call| call["id"].to_string()).collect::<std::collections::BTreeSet<_>>().len();
        let (state, expected) = match then {
            Expected::Answered(ids) => ("answered", (2, *ids)),
            Expected::Dead => ("answered", (2, 2)),
            Expected::Rejected => ("rejected", (1, 1)),
            Expected::Waits => ("sent", (1, 1)),
        };
        assert_eq!((calls.len(), ids), expected, "{fault}: {calls:?}");
        if *then != Expected::Waits {
            let (exchange, _) = ended(&officer, one).await;
            assert!(
                exchange.state == state && (state == "answered" || exchange.reason.contains(fault)),
                "{fault}: {exchange:?}"
            );
        }
    }
    rig.drained().await;
    assert_eq!(smev::parked(&admin).await, []);
}

/// Installs a module that lets cases send arbitrary bodies to the SMEV channel.
async fn install_raw_asks(cluster: &Cluster) {
    let ask = |kind: &str| {
        format!(
            "[[process.ask]]\ncode = \"raw.{kind}\"\ntitle = {{ ru = \"Запрос\", en = \"Request\" }}\nblocking = false\n\
             requests = [{{ channel = \"{CHANNEL}\", kind = \"{kind}\" }}]\n"
        )
    };
    let text = channel::module(&channel::Policy::default()) + &ask("mfc.result");
    cluster.admin().call(channel::install(&text)).await.unwrap();
}

async fn raw(officer: &Desk, visitor: u32, kind: &str, fields: &Value) -> SmevRequest {
    let case = channel::accepted_case(officer, visitor).await.unwrap();
    officer
        .call(channel::outbound_request(&case, &format!("raw.{kind}"), fields.to_string().as_bytes()))
        .await
        .unwrap();
    SmevRequest { case, number: 1 }
}

/// An XML signature over an element that is written as SMEV's transform would write it.
async fn signed(signer: &Signer, key: &str, content: &str) -> String {
    let (exclusive, gost) =
        ("http://www.w3.org/2001/10/xml-exc-c14n#", "urn:ietf:params:xml:ns:cpxmlsec:algorithms:gostr34");
    let with = |name: &str, algorithm: &str| format!("<{name} Algorithm=\"{algorithm}\"></{name}>");
    let info = format!(
        "<SignedInfo xmlns=\"http://www.w3.org/2000/09/xmldsig#\">{}{}<Reference URI=\"#mine\"><Transforms>{}{}</Transforms>{}\
         <DigestValue>{}</DigestValue></Reference></SignedInfo>",
        with("CanonicalizationMethod", exclusive),
        with("SignatureMethod", &format!("{gost}102012-gostr34112012-256")),
        with("Transform", exclusive),
        with("Transform", "urn://smev-gov-ru/xmldsig/transform"),
        with("DigestMethod", &format!("{gost}112012-256")),
        BASE64_STANDARD.encode(streebog256(content.as_bytes())),
    );
    format!(
        "<Signature xmlns=\"http://www.w3.org/2000/09/xmldsig#\">{info}<SignatureValue>{}</SignatureValue><KeyInfo><X509Data>\
         <X509Certificate>{}</X509Certificate></X509Data></KeyInfo></Signature>",
        BASE64_STANDARD.encode(signer.sign_raw(key, info.as_bytes()).await.unwrap()),
        BASE64_STANDARD.encode(signer.certificate(key).await.unwrap()),
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_and_large_answers_travel_both_ways_and_an_officer_signs() {
    let (cluster, mut rig) = Rig::start(3).await;
    let (officer, signer) = (cluster.officer(), Signer::new(rig.socket()));
    install_raw_asks(&cluster).await;
    rig.kill_connector();
    rig.set("ftp", "from_bytes", 200_000);
    rig.start_connector();

    // Inbound: the case's officers can read the attachments and the envelope in which they came.
    for (visitor, transport) in (1..).zip(["inline", "mtom", "ftp"]) {
        rig.order(json!({"do": "attach", "way": transport, "bytes": 100_000, "matching": marker(visitor)}))
            .await;
        let (_, answer) = ended(&officer, &marked(&officer, visitor).await.0).await;
        let [attachment] = &answer.attachments[..] else { panic!("{transport}: {answer:?}") };
        assert!(
            attachment.fault.is_empty() && !attachment.signed_by.is_empty(),
            "{transport}: {attachment:?}"
        );
        let bytes = file(&officer, &attachment.file).await;
        assert_eq!((bytes.len(), attachment.size), (100_000, 100_000), "{transport}");
        signer.verify_cms(&bytes, &BASE64_STANDARD.decode(&attachment.signature).unwrap()).await.unwrap();
        let held =
            officer.call(v1::GetFileRequest { id: attachment.file.clone(), ..Default::default() }).await;
        assert_eq!(held.unwrap().goes_at, None, "{transport}");
        // Even with FTP the envelope is binary, because the file's signature is an MTOM part.
        assert_eq!(file(&officer, &answer.received.file).await.len() as u64, answer.received.size);
    }
    rig.order(json!({"do": "charges", "count": 130})).await;
    let (exchange, answer) = ended(&officer, &marked(&officer, 4).await.0).await;
    assert!(answer.charges.len() == 100 && answer.more && exchange.received.unwrap().bytes < 2_000);

    // Outbound: attachments go inside the message, even when it exceeds a channel body and must be sent
    // twice, or by FTP.
    let upload =
        async |bytes: &[u8]| officer.client.upload_file(people::QUIET_OFFICE, "", bytes).await.unwrap().id;
    let result = |number: &str, extras: Value| json!({"to": "MFC99", "number": number, "service": "Справка", "applicant": "Образцова Анна", "outcome": "result", "text": "Готово", "smev": extras});
    rig.order(json!({"do": "lose", "what": "request", "matching": "within"})).await;
    for (visitor, (number, size)) in (10..).zip([("within", 100_000), ("by-ftp", 300_000)]) {
        let bytes = vec![b'7'; size];
        let own = upload(&signer.sign_cms("officer", &bytes).await.unwrap()).await;
        let attachments = json!([
            {"file": upload(&bytes).await, "name": "справка 1.txt", "signature": own},
            {"file": upload(b"second").await, "name": "b.txt"},
        ]);
        let asked = raw(
            &officer,
            visitor,
            "mfc.result",
            &result(number, json!({"attachments": attachments, "test": true})),
        )
        .await;
        let (exchange, answer) = ended(&officer, &asked).await;
        assert!(exchange.state == "answered" && answer.test, "{exchange:?}");
        let call = calls(&rig, number, "none").await.pop().unwrap();
        assert!(call["test"] == true && call["files"].as_array().unwrap().len() == 2, "{call}");
        let mut sent = body(&officer, &asked.case, exchange.others.first()).await;
        if let Ok(elsewhere) = serde_json::from_slice::<okno_client::state::Raw>(&sent) {
            sent = file(&officer, &elsewhere.file).await;
        }
        let sent = String::from_utf8(sent).unwrap();
        assert_eq!(
            (sent.contains("RefAttachmentHeader"), sent.len() > size),
            (number == "by-ftp", number == "within")
        );
    }

    // An officer's personal signature is forwarded; an invalid one stops the request before it is sent.
    let fields = [
        ("From", "MFC00"),
        ("To", "MFC99"),
        ("SenderCase", "personal"),
        ("Service", "Справка"),
        ("Applicant", "Образцова"),
        ("Outcome", "result"),
        ("Text", "Готово"),
    ];
    let fields: String =
        fields.iter().map(|(name, text)| format!("<ns1:{name}>{text}</ns1:{name}>")).collect();
    let content = format!(
        "<ns1:ResultRequest xmlns:ns1=\"urn://okno/mfc/result/1.0.0\" Id=\"mine\">{fields}</ns1:ResultRequest>"
    );
    let (good, revoked) =
        (signed(&signer, "officer", &content).await, signed(&signer, "revoked", &content).await);
    let asked =
        raw(&officer, 20, "mfc.result", &json!({"smev": {"content": content, "signature": good}})).await;
    let (exchange, _) = ended(&officer, &asked).await;
    assert_eq!(exchange.state, "answered", "{exchange:?}");
    let sent = String::from_utf8(body(&officer, &asked.case, exchange.others.first()).await).unwrap();
    assert!(sent.contains(&format!("PersonalSignature>{good}<")), "{sent}");
    let of_other = upload(&signer.sign_cms("officer", b"other").await.unwrap()).await;
    let taken = rig.counts().await["requests"].clone();
    let refused = [
        (json!({"smev": {"content": content.replace("Готово", "Отказ"), "signature": good}}), "изменено"),
        (json!({"smev": {"content": content, "signature": revoked}}), "отозван"),
        (
            result(
                "1",
                json!({"attachments": [{"file": upload(b"one").await, "name": "a", "signature": of_other}]}),
            ),
            "Подпись вложения",
        ),
        (result("1", json!({"attachments": [{"file": "0".repeat(64), "name": "a"}]})), "у офиса нет"),
        (json!([UIN]), "заполнен неверно"),
    ];
    for (visitor, (fields, why)) in (30..).zip(refused) {
        let (exchange, _) = ended(&officer, &raw(&officer, visitor, "mfc.result", &fields).await).await;
        assert!(exchange.state == "rejected" && exchange.reason.contains(why), "{why}: {exchange:?}");
    }
    assert_eq!(rig.counts().await["requests"], taken);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_portal_learns_a_cases_progress_and_another_centres_result_reaches_its_case() {
    let (cluster, rig) = Rig::start(1).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let case = channel::accepted_case(&officer, 1).await.unwrap();
    let number = eventually("the case's number", ANSWERED_WITHIN, async || {
        let read = officer.call(v1::GetCaseRequest { read: None, case_id: case.clone() }).await.unwrap();
        Some(read.case.unwrap().number).filter(|number| !number.is_empty()).ok_or("none yet")
    })
    .await;
    // Scripts an inbound request and returns Okno's response, once the request is acknowledged.
    let respond = async |order: Value| {
        let before = rig.received().await.len();
        rig.order(order).await;
        rig.drained().await;
        let mut calls = rig.received().await.split_off(before);
        calls.retain(|call| call["operation"] != "Ack");
        assert!(
            calls.iter().all(|call| call["operation"] == "SendResponse" && call["id"] == calls[0]["id"]),
            "{calls:?}"
        );
        calls.retain(|call| call["fault"] == "");
        let [taken] = &calls[..] else { panic!("{calls:?}") };
        taken["xml"].as_str().unwrap().to_owned()
    };

    rig.order(json!({"do": "lose", "what": "reply", "on": "SendResponse"})).await;
    let progress = respond(json!({"do": "ask-progress", "number": number})).await;
    assert!(progress.contains(&number) && progress.contains("Заявление принято"), "{progress}");
    let shown = cluster.desk("connector", "smev").case(&case).await.unwrap();
    assert_eq!(
        (shown.number.as_str(), shown.applicants.len(), shown.receipt_code.as_str()),
        (number.as_str(), 0, "")
    );
    assert!(respond(json!({"do": "ask-progress", "number": "12345"})).await.contains("NO_DATA"));
    wait_stats(&admin, "two questions kept", |figures| (figures.letters, figures.parked) == (2, 0)).await;

    // The acknowledgement fails, so the request is redelivered. The case gets it once, and SMEV gets one
    // response.
    rig.order(json!({"do": "attach", "way": "mtom", "bytes": 1_000})).await;
    rig.order(json!({"do": "fault", "fault": "TargetMessageIsNotFound", "on": "Ack"})).await;
    assert!(respond(json!({"do": "send-result", "number": number})).await.contains("true"));
    let letters = eventually("the case's letters", ANSWERED_WITHIN, async || {
        let letters = exchanges(&officer, &case).await.unwrap().letters;
        if letters.is_empty() { Err("none yet") } else { Ok(letters) }
    })
    .await;
    assert_eq!(letters.iter().map(|letter| letter.kind.as_str()).collect::<Vec<_>>(), ["mfc.result"]);
    let result =
        Answer::read(&officer.client, &body(&officer, &case, letters[0].body.as_ref()).await).await.unwrap();
    assert_eq!(file(&officer, &result.attachments[0].file).await.len(), 1_000);
    assert!(!result.sections.is_empty(), "{result:?}");
    assert!(
        String::from_utf8(result.sent.bytes(&officer.client).await.unwrap())
            .unwrap()
            .contains("ResultResponse")
    );

    // A result for no case of ours, and a request of a kind that we do not serve, wait for a person.
    respond(json!({"do": "send-result", "number": "12345"})).await;
    let strange = respond(json!({"do": "ask", "xml": "<Strange xmlns=\"urn://example/1.0\"/>"})).await;
    assert!(strange.contains("UNKNOWN_REQUEST_DESCRIPTION"), "{strange}");
    let reasons: Vec<String> = smev::parked(&admin).await.into_iter().map(|letter| letter.reason).collect();
    assert_eq!(reasons, ["LETTER_UNADDRESSED", "ANSWER_UNREADABLE"]);
}
