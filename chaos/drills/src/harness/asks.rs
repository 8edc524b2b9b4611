//! Requests to the state as an officer makes them, and the lies that the emulator can answer with.

use crate::harness::desk::Desk;
use crate::harness::eventually;
use crate::harness::rig::{ANSWERED_WITHIN, CHANNEL, Rig};
use okno_client::v1 as proto;
use serde_json::json;

/// The emulator has an unpaid charge of 2,000 roubles under it.
pub const UIN: &str = "18810000000000000001";
const PURPOSE: &str = "Учебная пошлина за регистрацию права";

/// A lie, the reason with which it must be parked, and whether its Ack says `accepted`. The true answer may still come after each.
pub const LIES: [(&str, &str, bool); 12] = [
    ("changed-body", "ANSWER_SIGNATURE", false),
    ("foreign-certificate", "ANSWER_SIGNATURE", false),
    ("expired-certificate", "ANSWER_SIGNATURE", false),
    ("revoked-certificate", "ANSWER_SIGNATURE", false),
    ("other-signer", "ANSWER_SIGNATURE", false),
    ("wrong-element", "ANSWER_SIGNATURE", false),
    ("wrapped", "ANSWER_SIGNATURE", false),
    ("unsigned", "ANSWER_SIGNATURE", false),
    ("xml-bomb", "ANSWER_MALFORMED", false),
    ("external-entity", "ANSWER_MALFORMED", false),
    ("huge", "ANSWER_TOO_LARGE", false),
    ("unasked", "ANSWER_UNASKED", true),
];

/// One request of a case.
#[derive(Debug, Clone)]
pub struct Asked {
    pub case: String,
    pub number: u32,
}

impl Asked {
    /// A new case asks for the charge under [`UIN`].
    pub async fn charge(officer: &Desk, visitor: u32) -> Self {
        let case = officer.open(visitor).await.expect("a case is opened");
        Self::kind(officer, &case, "gmp.charges-by-uin", &[("uin", UIN)]).await
    }

    /// `values`: by the names of the kind's fields, as typed.
    pub async fn kind(officer: &Desk, case: &str, kind: &str, values: &[(&str, &str)]) -> Self {
        let values = values.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        let request = proto::KindRequest { kind: kind.into(), values, ..Default::default() };
        let ask =
            proto::AskKindsRequest { case_id: case.into(), requests: vec![request], ..Default::default() };
        let number = officer.call(ask).await.expect("the request is taken").requests[0];
        Self { case: case.into(), number }
    }

    /// How it stands now, and its answer if it has one.
    pub async fn read(&self, officer: &Desk) -> (proto::KindExchange, Option<proto::AuthorityAnswer>) {
        let request =
            proto::GetAnswerRequest { case_id: self.case.clone(), number: self.number, ..Default::default() };
        let read = officer.call(request).await.expect("a request can be read");
        (read.request.expect("the request is there"), read.answer)
    }

    /// Waits for its end, whichever that is.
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

    /// Of [`Asked::charge`]: waits for its end; the error says how that differs from the emulator's true answer.
    pub async fn truly_answered(&self, officer: &Desk) -> Result<(), String> {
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

/// What waits for a person in the state's channel, oldest first.
pub async fn parked(admin: &Desk) -> Vec<proto::ParkedLetter> {
    let request =
        proto::ListParkedLettersRequest { channel: CHANNEL.into(), page_size: 1_000, ..Default::default() };
    admin.call(request).await.expect("parked letters are listed").letters
}

/// Orders a lie in answer to the next request; `truth`: `follows`, `held` or `never`.
pub async fn order_lie(rig: &Rig, lie: &str, truth: &str) {
    rig.order(json!({"do": "lie", "lie": lie, "truth": truth})).await;
}

/// Waits until a lie of this name is acknowledged; gives its message id, and `accepted` of the Ack.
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

/// Waits until a lie is acknowledged, and gives its parked letter. The error: it was not parked by then, or with another reason,
/// or acknowledged otherwise.
pub async fn refused(
    rig: &Rig,
    admin: &Desk,
    (lie, reason, accepted): (&str, &str, bool),
) -> Result<proto::ParkedLetter, String> {
    let (id, said) = acknowledged(rig, lie).await;
    let mut letters = parked(admin).await;
    letters.retain(|letter| letter.outside_id.contains(&id));
    // One that came again before its Ack arrived was signed anew, and may be kept again.
    match letters.first() {
        Some(first) if said == accepted && letters.iter().all(|letter| letter.reason == reason) => {
            Ok(first.clone())
        }
        _ => Err(format!("{lie}: acknowledged with accepted={said}, parked as {letters:?}")),
    }
}

/// Subjects of the parked letters that are no lies of the emulator.
pub async fn parked_wrongly(rig: &Rig, admin: &Desk) -> Vec<String> {
    let (letters, deliveries) = (parked(admin).await, rig.delivered().await);
    let lies = deliveries.iter().filter(|one| !one["lie"].is_null());
    let ids: Vec<&str> = lies.filter_map(|one| one["id"].as_str()).collect();
    let others = letters.into_iter().filter(|letter| !ids.iter().any(|id| letter.outside_id.contains(id)));
    others.map(|letter| letter.subject).collect()
}
