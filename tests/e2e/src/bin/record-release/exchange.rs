//! Builds a busy channel, with waiting, in-progress, answered, refused and dead outbound messages, and some
//! inbound messages.

use crate::{
    cases::{self, OFFICER},
    recorder::Teller,
};
use okno_e2e::channel::{CHANNEL, Policy, module};
use serde_json::{Value, json};

const ADMIN: &str = "admin/dev";
const CONNECTOR: &str = "connector/egrn-1";
const INSTANCE: &str = "one";
/// The request and answer bodies «Запрос» and «Ответ», in base64 as JSON encodes bytes.
const SENT: &str = "0JfQsNC/0YDQvtGB";
const RECEIVED: &str = "0J7RgtCy0LXRgg==";

/// Creates an accepted case that has sent a request through the channel.
async fn asks(teller: &Teller<'_>, n: u32, code: &str) -> String {
    let case = cases::open(teller, OFFICER, n, Value::Null).await;
    cases::advance(teller, &case, &["accept"]).await;
    let bodies = json!([{"subject": "Выписка", "key": "99:00:0000001:1", "body": SENT}]);
    let ask = json!({"case_id": case, "code": code, "bodies": bodies});
    teller.tell(OFFICER, "ExchangeService/AskChannels", ask).await;
    case
}

/// The next message, acknowledged.
async fn pulled(teller: &Teller<'_>) -> Value {
    let pull = json!({"channel": CHANNEL, "instance": INSTANCE, "messages": 1, "wait_ms": 10_000});
    let answer = teller.tell(CONNECTOR, "Connectors/PullMessages", pull).await;
    let delivery = &answer["deliveries"][0];
    if delivery["delivery"] != 1 {
        // The pull had to wait for this redelivery, and such a response is not stored under its request id,
        // so it cannot be replayed.
        teller.forget_last();
    }
    let name = json!({"message_id": delivery["message_id"], "token": delivery["token"]});
    let arrived = json!({"channel": CHANNEL, "deliveries": [name]});
    let refused = teller.read(CONNECTOR, "Connectors/AcknowledgeMessages", arrived).await;
    assert_eq!(refused["refused"], json!([]), "{delivery}");
    name
}

async fn settle(teller: &Teller<'_>, mut verdict: Value, said: &str, what: Value) {
    verdict[said] = what;
    let request = json!({"channel": CHANNEL, "instance": INSTANCE, "verdicts": [verdict]});
    let settled = teller.tell(CONNECTOR, "Connectors/SettleMessages", request).await;
    assert_eq!(settled["results"][0]["reason"], "", "{settled}");
}

pub async fn today(teller: &Teller<'_>) {
    let policy = Policy { ack_ms: 10_000, work_ms: 7 * 24 * 3_600_000, attempts: 2 };
    let install = json!({"path": "egrn.toml", "text": module(&policy)});
    teller.tell(ADMIN, "ChannelService/InstallModule", install).await;

    asks(teller, 30, "extract").await;
    let message = pulled(teller).await;
    settle(teller, message, "complete", json!({"summary": "Выписка готова", "body": RECEIVED})).await;
    asks(teller, 31, "extract").await;
    let message = pulled(teller).await;
    settle(teller, message, "reject", json!({"reason": "Объекта нет", "body": RECEIVED})).await;
    asks(teller, 32, "side").await;
    for _ in 0..policy.attempts {
        let message = pulled(teller).await;
        settle(teller, message, "fail", json!({"reason": "Нет связи", "body": RECEIVED})).await;
    }
    let busy = asks(teller, 33, "extract").await;
    let message = pulled(teller).await;
    settle(teller, message, "progress", json!({"text": "Запрос принят"})).await;
    asks(teller, 34, "extract").await;
    asks(teller, 35, "side").await;

    let letter = |outside_id: &str, about: &str| {
        json!({"outside_id": outside_id, "about": about, "kind": "notice", "subject": "Уведомление",
            "body": RECEIVED})
    };
    let letters = json!([letter("П-1", &busy), letter("П-2", ""), letter("П-3", ""), letter("П-4", "")]);
    let bring = json!({"channel": CHANNEL, "letters": letters});
    let brought = teller.tell(CONNECTOR, "Connectors/BringLetters", bring).await;
    let number = |n: usize| brought["results"][n]["number"].clone();
    let assign = json!({"channel": CHANNEL, "number": number(2), "case_id": busy});
    teller.tell(ADMIN, "ChannelService/AssignLetter", assign).await;
    let drop = json!({"channel": CHANNEL, "number": number(3), "reason": "Реклама"});
    teller.tell(ADMIN, "ChannelService/DropLetter", drop).await;
}
