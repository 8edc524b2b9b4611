//! Tests a SMEV that forges, repeats and loses messages.

use okno_client::v1 as proto;
use okno_e2e::channel::exchanges;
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

    rig.drained().await;
    let counts = rig.counts().await;
    assert!(counts["requests"] == LIES.len() + 3 && counts["entity_fetched"] == 0, "{counts}");
    assert_eq!(smev::parked_wrongly(&rig, &admin).await, Vec::<String>::new());
    assert!(rig.connector().is_some(), "the connector has ended");
}
