//! Helpers for an officer's requests to state systems through SMEV, and for the false responses that the
//! emulator can send.

use crate::harness::desk::Desk;
use crate::harness::eventually;
use crate::harness::rig::{ANSWERED_WITHIN, CHANNEL, Rig};
use okno_client::v1 as proto;
use serde_json::json;

/// The payment id (UIN) under which the emulator has an unpaid charge of 2,000 roubles.
pub const UIN: &str = "18810000000000000001";
const PURPOSE: &str = "Учебная пошлина за регистрацию права";

/// The emulator's kinds of false response: the name, the reason code with which Okno must park it, and the
/// `accepted` flag that Okno's acknowledgement (SMEV's Ack) must have. The genuine response may still follow
/// each.
pub const LIES: [(&str, &str, bool); 15] = [
    ("changed-body", "ANSWER_SIGNATURE", false),
    ("foreign-certificate", "ANSWER_SIGNATURE", false),
    ("expired-certificate", "ANSWER_SIGNATURE", false),
    ("revoked-certificate", "ANSWER_SIGNATURE", false),
    ("wrong-element", "ANSWER_SIGNATURE", false),
    ("wrapped", "ANSWER_SIGNATURE", false),
    ("unsigned", "ANSWER_SIGNATURE", false),
    ("changed-part", "ANSWER_SIGNATURE", false),
    ("forged-file", "ANSWER_SIGNATURE", false),
    ("missing-part", "ANSWER_MALFORMED", false),
    ("part-twice", "ANSWER_MALFORMED", false),
    ("xml-bomb", "ANSWER_MALFORMED", false),
    ("external-entity", "ANSWER_MALFORMED", false),
    ("huge", "ANSWER_TOO_LARGE", false),
    ("unasked", "ANSWER_UNASKED", true),
];

/// One outbound request of a case.
#[derive(Debug, Clone)]
pub struct SmevRequest {
    pub case: String,
    pub number: u32,
}

impl SmevRequest {
    /// Opens a new case and requests the charge under [`UIN`].
    pub async fn charge(officer: &Desk, visitor: u32) -> Self {
        let case = officer.open(visitor).await.expect("a case is opened");
        Self::kind(officer, &case, "gmp.charges-by-uin", &[("uin", UIN)]).await
    }

    /// Sends a request of the given data kind. `values` holds field names and values as an officer would type
    /// them.
    pub async fn kind(officer: &Desk, case: &str, kind: &str, values: &[(&str, &str)]) -> Self {
        let values = values.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        let request = proto::KindRequest { kind: kind.into(), values, ..Default::default() };
        let call =
            proto::AskKindsRequest { case_id: case.into(), requests: vec![request], ..Default::default() };
        let number = officer.call(call).await.expect("the request is taken").requests[0];
        Self { case: case.into(), number }
    }

    /// Returns the request's current status, and its response if there is one.
    pub async fn read(&self, officer: &Desk) -> (proto::KindExchange, Option<proto::AuthorityAnswer>) {
        let request =
            proto::GetAnswerRequest { case_id: self.case.clone(), number: self.number, ..Default::default() };
        let read = officer.call(request).await.expect("a request can be read");
        (read.request.expect("the request is there"), read.answer)
    }

    /// Waits until the request has ended with any outcome.
    pub async fn ended(&self, officer: &Desk) -> (proto::KindExchange, Option<proto::AuthorityAnswer>) {
        eventually(&format!("the end of {self:?}"), ANSWERED_WITHIN, async || {
            let (request, answer) = self.read(officer).await;
            if matches!(request.state.as_str(), "planned" | "sent") {
                Err(request)
            } else {
                Ok((request, answer))
            }
        })
        .await
    }

    /// Waits for a request made by [`SmevRequest::charge`] to end. The error describes how its result differs from
    /// the emulator's genuine response.
    pub async fn check_answer(&self, officer: &Desk) -> Result<(), String> {
        let (request, answer) = self.ended(officer).await;
        let charges = answer.iter().flat_map(|answer| &answer.charges);
        let found: Vec<_> =
            charges.map(|charge| (charge.uin.as_str(), charge.purpose.as_str(), charge.to_pay)).collect();
        if request.state == "answered" && found == [(UIN, PURPOSE, 200_000)] {
            return Ok(());
        }
        Err(format!("{self:?} is {} ({}) with {found:?}", request.state, request.summary))
    }
}

/// Returns the inbound messages parked for manual handling in the SMEV channel, oldest first.
pub async fn parked(admin: &Desk) -> Vec<proto::ParkedLetter> {
    let request =
        proto::ListParkedLettersRequest { channel: CHANNEL.into(), page_size: 1_000, ..Default::default() };
    admin.call(request).await.expect("parked letters are listed").letters
}

/// Waits until exactly `count` messages are parked with this reason, and returns them.
pub async fn wait_parked(admin: &Desk, reason: &str, count: usize) -> Vec<proto::ParkedLetter> {
    eventually(&format!("{count} messages parked as {reason}"), ANSWERED_WITHIN, async || {
        let mut messages = parked(admin).await;
        messages.retain(|letter| letter.reason == reason);
        if messages.len() == count { Ok(messages) } else { Err(messages) }
    })
    .await
}

/// Makes the emulator answer the next request with a false response. `truth` says when the genuine one is
/// sent: `follows`, `held` or `never`.
pub async fn order_lie(rig: &Rig, lie: &str, truth: &str) {
    rig.order(json!({"do": "lie", "lie": lie, "truth": truth})).await;
}

/// Waits until the named false response is acknowledged. Returns its message id and the Ack's `accepted`
/// flag.
pub async fn acknowledged(rig: &Rig, lie: &str) -> (String, bool) {
    eventually(&format!("an Ack of the lie {lie}"), ANSWERED_WITHIN, async || {
        let mut deliveries = rig.delivered().await;
        deliveries.retain(|delivery| delivery["lie"] == lie);
        let found = deliveries
            .iter()
            .find_map(|one| Some((one["id"].as_str()?.to_owned(), one["accepted"].as_bool()?)));
        found.ok_or_else(|| format!("delivered {} times", deliveries.len()))
    })
    .await
}

/// Waits until a false response is acknowledged, and returns its parked message. Fails if it was not parked
/// by then, was parked with another reason, or has the wrong Ack.
pub async fn refused(
    rig: &Rig,
    admin: &Desk,
    (lie, reason, accepted): (&str, &str, bool),
) -> Result<proto::ParkedLetter, String> {
    let (id, acked) = acknowledged(rig, lie).await;
    let mut messages = parked(admin).await;
    messages.retain(|letter| letter.outside_id.contains(&id));
    // A message redelivered before its Ack arrived is signed again, and may be parked twice.
    match messages.first() {
        Some(first) if acked == accepted && messages.iter().all(|letter| letter.reason == reason) => {
            Ok(first.clone())
        }
        _ => Err(format!("{lie}: acknowledged with accepted={acked}, parked as {messages:?}")),
    }
}

/// Returns the subjects of parked messages that are not among the emulator's false responses.
pub async fn parked_wrongly(rig: &Rig, admin: &Desk) -> Vec<String> {
    let (messages, deliveries) = (parked(admin).await, rig.delivered().await);
    let lies = deliveries.iter().filter(|one| !one["lie"].is_null());
    let ids: Vec<&str> = lies.filter_map(|one| one["id"].as_str()).collect();
    let others = messages.into_iter().filter(|letter| !ids.iter().any(|id| letter.outside_id.contains(id)));
    others.map(|letter| letter.subject).collect()
}
