//! Builds a busy channel, with waiting, in-progress, answered, refused and dead outbound messages, and some
//! inbound messages.

use crate::{
    cases::{self, OFFICER},
    recorder::Recorder,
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
async fn case_with_request(recorder: &Recorder<'_>, n: u32, code: &str) -> String {
    let case = cases::open(recorder, OFFICER, n, Value::Null).await;
    cases::advance(recorder, &case, &["accept"]).await;
    let bodies = json!([{"subject": "Выписка", "key": "99:00:0000001:1", "body": SENT}]);
    let ask = json!({"case_id": case, "code": code, "bodies": bodies});
    recorder.mutate(OFFICER, "ExchangeService/AskChannels", ask).await;
    case
}

/// The next message, acknowledged.
async fn pulled(recorder: &Recorder<'_>) -> Value {
    let pull = json!({"channel": CHANNEL, "instance": INSTANCE, "messages": 1, "wait_ms": 10_000});
    let answer = recorder.mutate(CONNECTOR, "Connectors/PullMessages", pull).await;
    let delivery = &answer["deliveries"][0];
    if delivery["delivery"] != 1 {
        // The pull had to wait for this redelivery, and such a response is not stored under its request id,
        // so it cannot be replayed.
        recorder.forget_last();
    }
    let name = json!({"message_id": delivery["message_id"], "token": delivery["token"]});
    let arrived = json!({"channel": CHANNEL, "deliveries": [name]});
    let refused = recorder.read(CONNECTOR, "Connectors/AcknowledgeMessages", arrived).await;
    assert_eq!(refused["refused"], json!([]), "{delivery}");
    name
}

async fn settle(recorder: &Recorder<'_>, mut verdict: Value, outcome: &str, what: Value) {
    verdict[outcome] = what;
    let request = json!({"channel": CHANNEL, "instance": INSTANCE, "verdicts": [verdict]});
    let settled = recorder.mutate(CONNECTOR, "Connectors/SettleMessages", request).await;
    assert_eq!(settled["results"][0]["reason"], "", "{settled}");
}

pub async fn today(recorder: &Recorder<'_>) {
    let policy = Policy { ack_ms: 10_000, work_ms: 7 * 24 * 3_600_000, attempts: 2 };
    let install = json!({"path": "egrn.toml", "text": module(&policy)});
    recorder.mutate(ADMIN, "ChannelService/InstallModule", install).await;

    case_with_request(recorder, 30, "extract").await;
    let message = pulled(recorder).await;
    settle(recorder, message, "complete", json!({"summary": "Выписка готова", "body": RECEIVED})).await;
    case_with_request(recorder, 31, "extract").await;
    let message = pulled(recorder).await;
    settle(recorder, message, "reject", json!({"reason": "Объекта нет", "body": RECEIVED})).await;
    case_with_request(recorder, 32, "side").await;
    for _ in 0..policy.attempts {
        let message = pulled(recorder).await;
        settle(recorder, message, "fail", json!({"reason": "Нет связи", "body": RECEIVED})).await;
    }
    let busy = case_with_request(recorder, 33, "extract").await;
    let message = pulled(recorder).await;
    settle(recorder, message, "progress", json!({"text": "Запрос принят"})).await;
    case_with_request(recorder, 34, "extract").await;
    case_with_request(recorder, 35, "side").await;

    let letter = |outside_id: &str, about: &str| {
        json!({"outside_id": outside_id, "about": about, "kind": "notice", "subject": "Уведомление",
            "body": RECEIVED})
    };
    let letters = json!([letter("П-1", &busy), letter("П-2", ""), letter("П-3", ""), letter("П-4", "")]);
    let bring = json!({"channel": CHANNEL, "letters": letters});
    let brought = recorder.mutate(CONNECTOR, "Connectors/BringLetters", bring).await;
    let number = |n: usize| brought["results"][n]["number"].clone();
    let assign = json!({"channel": CHANNEL, "number": number(2), "case_id": busy});
    recorder.mutate(ADMIN, "ChannelService/AssignLetter", assign).await;
    let drop = json!({"channel": CHANNEL, "number": number(3), "reason": "Реклама"});
    recorder.mutate(ADMIN, "ChannelService/DropLetter", drop).await;
}
