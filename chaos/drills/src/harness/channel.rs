//! A test channel, cases that send requests to it, and raw connectors that use the gRPC protocol directly.

use crate::harness::cluster::{Cluster, Pair};
use crate::harness::desk::{self, Desk};
use crate::harness::pki::{self, Leaf};
use crate::harness::{PATIENCE, eventually, people};
use okno_client::{CallError, v1 as proto};
use proto::advance_case_request::Step;
use proto::attach_connector_request::Message as Up;
use proto::attach_connector_response::Message as Down;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

pub const CHANNEL: &str = "egrn";
/// The connectors that the channel's settings allow.
pub const CONNECTORS: [&str; 2] = ["egrn-1", "egrn-2"];
/// The heartbeat interval to configure for connector streams. It is short to keep tests and drills fast.
pub const HEARTBEAT_MS: u32 = 1_000;
/// The document kinds required to accept a case of [`people::SERVICE`].
const DOCUMENTS: [&str; 3] = ["application", "passport", "title"];

/// The channel settings that a test can choose.
pub struct Policy {
    pub ack_ms: u32,
    pub work_ms: u32,
    pub attempts: u32,
}

impl Default for Policy {
    fn default() -> Self {
        Self { ack_ms: 10_000, work_ms: 60_000, attempts: 8 }
    }
}

pub fn module(policy: &Policy) -> String {
    let Policy { ack_ms, work_ms, attempts } = policy;
    format!(
        r#"format = 1
[channel]
code = "{CHANNEL}"
title = {{ ru = "ЕГРН", en = "Land register" }}
connectors = ["egrn-1", "egrn-2"]
[channel.lease]
ack_ms = {ack_ms}
work_ms = {work_ms}
[channel.retry]
attempts = {attempts}
base_ms = 20
max_ms = 50
[channel.breaker]
failures = 0
[[process]]
service = "{service}"
[[process.ask]]
code = "extract"
title = {{ ru = "Выписка", en = "Extract" }}
requests = [{{ channel = "{CHANNEL}", kind = "extract" }}]
[[process.ask]]
code = "side"
title = {{ ru = "Справка", en = "Note" }}
requests = [{{ channel = "{CHANNEL}", kind = "note" }}]
blocking = false
"#,
        service = people::SERVICE,
    )
}

pub fn install(text: &str) -> proto::InstallModuleRequest {
    proto::InstallModuleRequest { meta: None, path: "egrn.toml".into(), text: text.into(), dry_run: false }
}

/// Issues a connector certificate.
pub fn certificate(cluster: &Cluster, id: &str) -> Pair {
    issue(cluster, "connector", id)
}

/// Issues a client certificate of any kind.
pub fn issue(cluster: &Cluster, kind: &str, id: &str) -> Pair {
    let uri = format!("okno://{}/{kind}/{id}", cluster.file.cluster);
    let leaf = Leaf::client(&uri, pki::fresh_serial());
    cluster.authority("clients").issue(cluster.scratch(), &format!("{kind}-{id}"), &leaf)
}

/// Returns a client that calls any node as the given connector.
pub fn connector(cluster: &Cluster, id: &str) -> Desk {
    cluster.desk_with(&certificate(cluster, id))
}

/// Like [`connector`], but calls only one node.
pub fn connector_at(cluster: &Cluster, node: u64, id: &str) -> Desk {
    Desk::connect(&cluster.file, &certificate(cluster, id), std::iter::once(cluster.entry(node)))
}

// ---- Outbound requests of cases ----

pub fn outbound_request(case: &str, code: &str, body: &[u8]) -> proto::AskChannelsRequest {
    proto::AskChannelsRequest {
        meta: None,
        case_id: case.into(),
        code: code.into(),
        bodies: vec![proto::AskBody {
            subject: "Выписка".into(),
            key: String::new(),
            body: body.to_vec().into(),
        }],
    }
}

/// Opens a case, adds the required documents and accepts it. Returns its id.
pub async fn accepted_case(officer: &Desk, visitor: u32) -> Result<String, CallError> {
    let case = officer.open(visitor).await?;
    for (number, kind) in (1..).zip(DOCUMENTS) {
        let mut document = desk::document(&case, &format!("д-{number}"));
        document.kind = kind.into();
        officer.call(document).await?;
    }
    officer.step(&case, Step::Accept(proto::AcceptStep {})).await?;
    Ok(case)
}

/// Returns a request body that identifies its case.
pub fn body_of(case: &str) -> Vec<u8> {
    format!("запрос по делу {case}").into_bytes()
}

/// Creates an accepted case and sends an outbound request from it. Returns the case id and the request body.
pub async fn case_with_request(
    officer: &Desk,
    visitor: u32,
    code: &str,
) -> Result<(String, Vec<u8>), CallError> {
    let case = accepted_case(officer, visitor).await?;
    let body = body_of(&case);
    officer.call(outbound_request(&case, code, &body)).await?;
    Ok((case, body))
}

pub async fn exchanges(officer: &Desk, case: &str) -> Result<proto::ListExchangesResponse, CallError> {
    officer.call(proto::ListExchangesRequest { case_id: case.into(), read: None }).await
}

pub async fn stats(admin: &Desk) -> Result<proto::ChannelFigures, CallError> {
    let request = proto::ShowChannelRequest { channel: CHANNEL.into(), read: None };
    Ok(admin.call(request).await?.figures.expect("a channel has figures"))
}

/// Computes the expected response to a request: its body reversed.
pub use crate::programs::connector::reversed as answer_to;

// ---- A raw connector ----

pub struct RawConnector {
    pub up: mpsc::Sender<proto::AttachConnectorRequest>,
    pub down: tonic::Streaming<proto::AttachConnectorResponse>,
}

impl RawConnector {
    /// Attaches to a node through the given client and grants delivery credit.
    pub async fn attach(desk: &Desk, instance: &str, credit: u32) -> Self {
        Self::try_attach(desk, instance, credit).await.expect("attached")
    }

    pub async fn try_attach(desk: &Desk, instance: &str, credit: u32) -> Result<Self, CallError> {
        Self::try_hello(desk, instance, credit, None).await
    }

    /// Attaches and declares the deliveries still held from an earlier stream.
    pub async fn try_resume(
        desk: &Desk,
        instance: &str,
        credit: u32,
        has: &[&proto::Delivery],
    ) -> Result<Self, CallError> {
        let deliveries = has.iter().map(|delivery| name(delivery)).collect();
        Self::try_hello(desk, instance, credit, Some(proto::DeliveriesHeld { deliveries })).await
    }

    async fn try_hello(
        desk: &Desk,
        instance: &str,
        credit: u32,
        holds: Option<proto::DeliveriesHeld>,
    ) -> Result<Self, CallError> {
        let (up, outbound) = mpsc::channel(64);
        let hello = proto::ConnectorHello {
            channel: CHANNEL.into(),
            instance: instance.into(),
            software: "raw".into(),
            holds,
        };
        up.send(request(Up::Hello(hello))).await.expect("room");
        let down = desk.client.attach_connector(None, ReceiverStream::new(outbound)).await?;
        let mut raw = Self { up, down };
        match raw.next().await {
            Some(Down::Welcome(welcome)) => assert_eq!(welcome.heartbeat_interval_ms, HEARTBEAT_MS),
            other => panic!("no welcome: {other:?}"),
        }
        if credit > 0 {
            raw.send(Up::Credit(proto::ConnectorCredit { messages: credit, bytes: 0 })).await;
        }
        Ok(raw)
    }

    pub async fn send(&self, message: Up) {
        self.up.send(request(message)).await.expect("the stream is open");
    }

    /// Returns the next message from the node, or `None` if the stream ended. Sends heartbeats while waiting.
    pub async fn next(&mut self) -> Option<Down> {
        let mut beat = tokio::time::interval(Duration::from_millis(200));
        let until = tokio::time::Instant::now() + PATIENCE;
        loop {
            tokio::select! {
                message = self.down.message() => {
                    return message.ok().flatten().map(|response| response.message.expect("a message"));
                }
                _ = beat.tick() => {
                    // Ignore send errors, because the receiving half reports the end of the stream.
                    let _ended = self.up.try_send(request(Up::Heartbeat(proto::ConnectorHeartbeat::default())));
                }
                () = tokio::time::sleep_until(until) => panic!("nothing came within {PATIENCE:?}"),
            }
        }
    }

    pub async fn delivery(&mut self) -> proto::Delivery {
        loop {
            match self.next().await.expect("the stream goes on") {
                Down::Delivery(delivery) => return delivery,
                Down::Heartbeat(_) | Down::State(_) => {}
                other => panic!("expected a delivery: {other:?}"),
            }
        }
    }

    pub async fn end_of_delivery(&mut self) -> proto::DeliveryEnd {
        loop {
            match self.next().await.expect("the stream goes on") {
                Down::End(end) => return end,
                Down::Heartbeat(_) | Down::State(_) => {}
                other => panic!("expected the end of a delivery: {other:?}"),
            }
        }
    }

    /// Waits for the stream to end and returns its status.
    pub async fn end(mut self) -> tonic::Status {
        loop {
            match tokio::time::timeout(PATIENCE, self.down.message()).await.expect("it ends in time") {
                Ok(Some(_)) => {}
                Ok(None) => return tonic::Status::ok("ended"),
                Err(status) => return status,
            }
        }
    }
}

pub fn request(message: Up) -> proto::AttachConnectorRequest {
    proto::AttachConnectorRequest { message: Some(message) }
}

pub fn name(delivery: &proto::Delivery) -> proto::DeliveryName {
    proto::DeliveryName { message_id: delivery.message_id.clone(), token: delivery.token.clone() }
}

pub fn acknowledge(delivery: &proto::Delivery) -> proto::AcknowledgeMessagesRequest {
    proto::AcknowledgeMessagesRequest { channel: CHANNEL.into(), deliveries: vec![name(delivery)] }
}

pub fn complete(delivery: &proto::Delivery, body: &[u8]) -> proto::Verdict {
    proto::Verdict {
        message_id: delivery.message_id.clone(),
        token: delivery.token.clone(),
        said: Some(proto::verdict::Said::Complete(proto::CompleteMessage {
            summary: "готово".into(),
            body: Some(body.to_vec().into()),
        })),
    }
}

pub fn settle(verdicts: Vec<proto::Verdict>) -> proto::SettleMessagesRequest {
    proto::SettleMessagesRequest {
        channel: CHANNEL.into(),
        instance: "raw".into(),
        verdicts,
        ..proto::SettleMessagesRequest::default()
    }
}

pub fn pull(messages: u32, wait_ms: u32) -> proto::PullMessagesRequest {
    proto::PullMessagesRequest {
        channel: CHANNEL.into(),
        instance: "raw".into(),
        messages,
        wait_ms,
        ..proto::PullMessagesRequest::default()
    }
}

/// Pulls until a message is delivered, and returns it.
pub async fn pulled(desk: &Desk) -> proto::Delivery {
    // A single pull waits no longer than one call attempt, so retry.
    eventually("a message is pulled", PATIENCE, async || {
        let answer = desk.call(pull(1, 20_000)).await.expect("a pull");
        answer.deliveries.into_iter().next().ok_or(answer.state)
    })
    .await
}

/// Sends a verdict with a body of `bytes` bytes, bypassing the client library, which would reject it. Returns
/// the node's error status.
pub async fn send_oversized(
    cluster: &Cluster,
    pair: &Pair,
    delivery: &proto::Delivery,
    bytes: usize,
) -> tonic::Status {
    let channel = desk::channel(&cluster.file, pair, &cluster.file.nodes[0]);
    let mut client =
        proto::connectors_client::ConnectorsClient::new(channel).max_encoding_message_size(2 * bytes);
    let mut request = settle(vec![complete(delivery, &vec![b'x'; bytes])]);
    request.meta = desk::meta(okno_client::new_request_id(), 1);
    client.settle_messages(request).await.expect_err("refused")
}

/// Returns the reason code of a gRPC status.
pub fn reason(status: &tonic::Status) -> String {
    okno_client::read_error(status).reason().to_owned()
}
