//! Tests a SMEV that forges, repeats and loses messages, and the recovery of parked ones.

use okno_client::v1 as proto;
use okno_e2e::channel::{self, exchanges};
use okno_e2e::rig::{self, Rig};
use okno_e2e::smev::{self, LIES, SmevRequest};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn every_forgery_is_parked_with_its_reason_and_the_real_answer_still_arrives() {
    let (cluster, mut rig) = Rig::start(3).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());

    // Each request gets only a forged answer; it does not matter which gets which.
    let mut requests = Vec::new();
    for (visitor, (lie, ..)) in (0..).zip(LIES) {
        smev::order_lie(&rig, lie, "held").await;
        requests.push(SmevRequest::charge(&officer, visitor).await);
    }
    let mut wrong = Vec::new();
    for lie in LIES {
        match smev::refused(&rig, &admin, lie).await {
            Err(how) => wrong.push(how),
            Ok(letter) => {
                println!("{}: {} {}", lie.0, letter.reason, letter.subject);
                // The received bytes are stored for investigation.
                let whose = Some(proto::get_channel_body_request::Whose::Letter(letter.number));
                let request =
                    proto::GetChannelBodyRequest { channel: rig::CHANNEL.into(), whose, read: None };
                let body = admin.call(request).await.unwrap().body;
                let stored = okno_client::state::Answer::read(&admin.client, &body).await.unwrap().received;
                let least = if lie.0 == "huge" { 50_000_000 } else { 2_000 };
                if stored.size < least {
                    wrong.push(format!("{}: {} bytes are kept", lie.0, stored.size));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    for one in &requests {
        let (request, answer) = one.read(&officer).await;
        assert_eq!((request.state.as_str(), answer), ("sent", None), "a lie has reached a case");
    }
    rig.order(json!({"do": "release"})).await;
    for one in &requests {
        one.check_answer(&officer).await.unwrap();
    }

    // An answer in an uninstalled version is genuine, so it is acknowledged and stored, and the officer is
    // notified.
    smev::order_lie(&rig, "unknown-version", "never").await;
    let (request, _) = SmevRequest::charge(&officer, 20).await.ended(&officer).await;
    assert!(request.state == "rejected" && request.summary.contains("99.0.0"), "{request:?}");
    smev::refused(&rig, &admin, ("unknown-version", "ANSWER_UNREADABLE", true)).await.unwrap();

    // A duplicate is dropped. A second answer under another id leaves the first unchanged and becomes an
    // inbound message of the case.
    for (order, letters) in [(json!({"do": "repeat"}), 0), (json!({"do": "lie", "lie": "twice"}), 1)] {
        let before = rig.counts().await["accepted"].as_u64().unwrap();
        rig.order(order.clone()).await;
        let one = SmevRequest::charge(&officer, 21).await;
        one.check_answer(&officer).await.unwrap();
        rig.counted("accepted", before + 2).await;
        okno_e2e::eventually("the case's letters", rig::ANSWERED_WITHIN, async || {
            let read = exchanges(&officer, &one.case).await.unwrap();
            if (read.exchanges.len(), read.letters.len()) == (1, letters) {
                Ok(())
            } else {
                Err(format!("{order}: {read:?}"))
            }
        })
        .await;
    }

    // A valid certificate that is not pinned may be SMEV's next one, so its message stays in the queue until an
    // operator drops it.
    smev::order_lie(&rig, "other-signer", "follows").await;
    SmevRequest::charge(&officer, 22).await.check_answer(&officer).await.unwrap();
    let number = smev::wait_parked(&admin, "ANSWER_CERTIFICATE", 1).await[0].number;
    assert!(
        rig.delivered().await.iter().all(|one| one["lie"] != "other-signer" || one["accepted"].is_null())
    );
    let (channel, reason) = (rig::CHANNEL.into(), "подделка".into());
    admin.call(proto::DropLetterRequest { meta: None, channel, number, reason }).await.unwrap();
    assert!(!smev::acknowledged(&rig, "other-signer").await.1);

    rig.drained().await;
    let counts = rig.counts().await;
    assert!(counts["requests"] == LIES.len() + 4 && counts["entity_fetched"] == 0, "{counts}");
    assert_eq!(smev::parked_wrongly(&rig, &admin).await, Vec::<String>::new());
    assert!(rig.connector().is_some(), "the connector has ended");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_parked_answer_is_recovered_from_its_stored_bytes_and_an_officer_can_ask_again() {
    let (cluster, mut rig) = Rig::start(1).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    // Nothing is delivered twice, so only a recheck can bring the answer.
    rig.order(json!({"do": "redeliver", "ms": 600_000})).await;
    rig.order(json!({"do": "rotate"})).await;
    rig.order(json!({"do": "attach", "bytes": 3_000})).await;
    let one = SmevRequest::charge(&officer, 1).await;
    smev::wait_parked(&admin, "ANSWER_CERTIFICATE", 1).await;
    let recheck = proto::RecheckLettersRequest { meta: None, channel: rig::CHANNEL.into() };
    assert_eq!(admin.call(recheck).await.unwrap().parked, 1);

    // A connector with another certificate takes over, and reads the envelope that the first one uploaded.
    rig.kill_connector();
    let pair = channel::certificate(&cluster, "smev-2");
    rig.set("okno", "cert", pair.certificate.to_str().unwrap());
    rig.set("okno", "key", pair.key.to_str().unwrap());
    rig.start_connector();
    cluster
        .wait_alarm_cause("CONNECTOR_PROBLEM", Some("unknown certificate"), rig::ANSWERED_WITHIN)
        .await
        .unwrap();
    assert_eq!(one.read(&officer).await.0.state, "sent");
    rig.pin("smev-next");
    one.check_answer(&officer).await.unwrap();
    smev::wait_parked(&admin, "ANSWER_CERTIFICATE", 0).await;
    let counts = rig.counts().await;
    assert!(counts["delivered"] == 1 && counts["rejected"] == 0, "{counts}");

    // The only answer to a request has a forged file, so the officer gives up and asks again.
    smev::order_lie(&rig, "forged-file", "never").await;
    let first = SmevRequest::charge(&officer, 2).await;
    smev::refused(&rig, &admin, ("forged-file", "ANSWER_SIGNATURE", false)).await.unwrap();
    let listed =
        officer.call(proto::ListKindRequestsRequest { case_id: first.case.clone(), read: None }).await;
    let restart = okno_client::state::Restart::of(&listed.unwrap().requests, first.number).unwrap();
    let give_up = proto::GiveUpAskRequest { meta: None, case_id: first.case.clone(), asking: restart.asking };
    officer.call(give_up).await.unwrap();
    let again = proto::AskKindsRequest {
        case_id: first.case.clone(),
        requests: restart.requests(),
        ..Default::default()
    };
    let number = officer.call(again).await.unwrap().requests[0];
    SmevRequest { number, ..first }.check_answer(&officer).await.unwrap();
}
