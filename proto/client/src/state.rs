//! The message formats of channels to government systems, shared by the desk and the connector
//! (docs/operator/smev.md).
//!
//! Requests and answers are JSON. A request is an object with the fields of its data kind; an answer is an
//! [`Answer`].

use crate::{CallError, Class, Client, Problem, v1};
use serde::{Deserialize, Serialize};

/// The JSON key of a request that holds its [`Extras`].
pub const EXTRAS: &str = "smev";

/// The keys of [`Answer::details`] with which a connector returns a request that the sending official must sign first.
pub mod to_sign {
    /// The request's XML.
    pub const CONTENT: &str = "to_sign.content";
    /// The canonical `SignedInfo`, whose raw signature is needed.
    pub const SIGNED_INFO: &str = "to_sign.signed_info";

    /// Builds a `ds:Signature`. The signature's value and its certificate are in base64.
    pub fn signature(signed_info: &str, value: &str, certificate: &str) -> String {
        format!(
            "<ds:Signature xmlns:ds=\"http://www.w3.org/2000/09/xmldsig#\">{signed_info}<ds:SignatureValue>{value}</ds:SignatureValue>\
             <ds:KeyInfo><ds:X509Data><ds:X509Certificate>{certificate}</ds:X509Certificate></ds:X509Data></ds:KeyInfo></ds:Signature>"
        )
    }
}

/// The keys of [`Answer::details`] that decide whether an answer may become a result without an officer.
pub mod verdict {
    /// The start of all these keys.
    pub const PREFIX: &str = "verdict.";
    /// This key is present if the authority's final answer is yet to come.
    pub const INTERIM: &str = "verdict.interim";
    /// The value says in Russian why an officer must read the answer.
    pub const DOUBT: &str = "verdict.doubt";
    /// This key is present if the requested document is in an attachment that could not be read.
    pub const UNREAD: &str = "verdict.unread";
    /// The name of a request's field follows. The value is what the answer has in that field.
    pub const SUBJECT: &str = "verdict.subject.";
}

/// Optional parts of a request besides the fields of its data kind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Extras {
    /// Marks a test message, for which the recipient must change no real data.
    pub test: bool,
    pub attachments: Vec<Enclosure>,
    /// Ready-made XML of the primary content. If empty, the data kind's template generates it.
    pub content: String,
    /// An officer's `ds:Signature` over the root of `content`; may be empty.
    pub signature: String,
}

/// A file to attach to an outbound request. The case's office must be allowed to read it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Enclosure {
    /// The id of the file.
    pub file: String,
    pub name: String,
    /// The id of the file that holds an officer's detached CMS signature of this attachment. If empty, the
    /// system signs the attachment itself.
    pub signature: String,
}

/// What it takes to give up on a request and ask again: `GiveUpAsk` for `asking`, and then `AskKinds` with
/// [`Restart::requests`]. Giving up withdraws every unanswered request that was sent together, so all are repeated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restart {
    pub asking: u32,
    /// The numbers of the requests to repeat.
    pub numbers: Vec<u32>,
    /// True if they were to be sent one after another.
    pub sequential: bool,
}

impl Restart {
    /// Plans the restart of a request among all those of its case. Returns `None` if its answer is not awaited.
    pub fn of(all: &[v1::KindExchange], number: u32) -> Option<Self> {
        let awaited =
            || all.iter().filter(|one| !one.letter && matches!(one.state.as_str(), "planned" | "sent"));
        let asking = awaited().find(|one| one.number == number)?.asking;
        let together = || awaited().filter(|one| one.asking == asking);
        let sequential = together().any(|one| one.state == "planned");
        Some(Self { asking, numbers: together().map(|one| one.number).collect(), sequential })
    }

    pub fn requests(&self) -> Vec<v1::KindRequest> {
        self.numbers.iter().map(|number| v1::KindRequest { again: *number, ..Default::default() }).collect()
    }
}

/// A verbatim SOAP envelope, stored inline as text or in a file attached to the case. If both are empty,
/// there is no envelope.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Raw {
    pub text: String,
    /// The id of the file that holds the envelope.
    pub file: String,
    /// The number of bytes received or sent. If it exceeds the connector's limit, the file holds only the
    /// beginning.
    pub size: u64,
    /// The HTTP content type, which includes the MTOM boundary.
    pub content_type: String,
}

/// A file that came with an answer; the case holds it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Attachment {
    /// The id of the file; empty if it could not be fetched or stored.
    pub file: String,
    pub name: String,
    pub media_type: String,
    /// The size in bytes.
    pub size: u64,
    /// The detached CMS signature that came with it, base64.
    pub signature: String,
    /// The signer of `signature`; empty if there is no valid signature.
    pub signed_by: String,
    /// A description in Russian of any problem with the file or its signature; empty if there is none.
    pub fault: String,
}

impl Answer {
    /// Parses a channel message body as an answer, downloading the full answer if it is stored in a file.
    /// Fails with `ANSWER_UNREADABLE` if the body is not an answer.
    pub async fn read(client: &Client, body: &[u8]) -> Result<Self, CallError> {
        let parse = |bytes: &[u8]| {
            serde_json::from_slice::<Self>(bytes).map_err(|error| {
                let problem = Problem::local(tonic::Code::DataLoss, "ANSWER_UNREADABLE", error.to_string());
                CallError::new(Class::Refused, problem)
            })
        };
        let answer = parse(body)?;
        if answer.whole.is_empty() {
            return Ok(answer);
        }
        parse(&client.download_file(&answer.whole).await?.1)
    }
}

impl Raw {
    /// Returns the envelope's bytes, downloading them if they are stored in a file.
    pub async fn bytes(&self, client: &Client) -> Result<Vec<u8>, CallError> {
        if self.file.is_empty() {
            return Ok(self.text.clone().into_bytes());
        }
        Ok(client.download_file(&self.file).await?.1)
    }
}

/// An authority's answer in the form shown to an officer, together with the original envelope from which it
/// was parsed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Answer {
    pub outcome: Outcome,
    /// A one-line summary in Russian.
    pub summary: String,
    pub sections: Vec<Section>,
    pub charges: Vec<Charge>,
    pub payments: Vec<Payment>,
    /// The values that an officer may copy into the case, by the name of the detail, such as `applicant.snils`.
    #[serde(skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub details: std::collections::BTreeMap<String, String>,
    /// The provider has another page of results.
    pub more: bool,
    /// The subject of the certificate that signed the answer.
    pub signed_by: String,
    /// True if this is the answer to a test message.
    pub test: bool,
    /// SMEV's id of the request, and that of the answer.
    pub message_id: String,
    pub answer_id: String,
    /// The SOAP envelope as it was received.
    pub received: Raw,
    /// Our response envelope, for an inbound request. The envelope of an outbound request is the first of its
    /// exchange's `others`.
    pub sent: Raw,
    pub attachments: Vec<Attachment>,
    /// Id of the file with the whole answer, if that is too large for a body; see [`Answer::read`].
    pub whole: String,
}

/// The overall result of a request to an authority.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    #[default]
    Data,
    /// The authority has no matching data, which is a valid answer.
    NoData,
    /// The authority refused to answer.
    Refused,
}

/// A titled group of rows in an answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Section {
    pub title: String,
    pub rows: Vec<Row>,
}

/// One fact of an answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Row {
    pub label: String,
    pub value: String,
}

/// A charge in GIS GMP, the state payments system. Sums are in kopecks, dates are `YYYY-MM-DD`, and fields
/// that were not reported are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Charge {
    pub uin: String,
    pub date: String,
    pub amount: i64,
    /// The amount still due; negative if overpaid.
    pub to_pay: i64,
    pub purpose: String,
    pub kbk: String,
    pub oktmo: String,
    pub payer: Payer,
    pub payee: Payee,
    /// The reconciliation status (`acknowledgmentStatus`), 1 to 5; 0 if not reported.
    pub reconciled: u8,
    /// The charge was annulled, so no payment document is printed for it.
    pub annulled: bool,
    /// The attributes of the charge's `BudgetIndex` XML element (details of a payment to the budget), by
    /// attribute name.
    pub budget: std::collections::BTreeMap<String, String>,
}

/// A payment in GIS GMP, in the units of [`Charge`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Payment {
    pub id: String,
    pub uin: String,
    pub date: String,
    pub amount: i64,
    pub purpose: String,
    pub payer: Payer,
    pub payee: Payee,
    pub annulled: bool,
}

/// The payer of a charge or payment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Payer {
    pub id: String,
    pub name: String,
}

/// The recipient of a payment, with bank details.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Payee {
    pub name: String,
    pub inn: String,
    pub kpp: String,
    pub account: String,
    pub bank: String,
    pub bik: String,
    pub correspondent_account: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restart_repeats_the_unanswered_requests_of_one_group() {
        let all = [(1, 1, "answered"), (2, 1, "sent"), (3, 1, "planned"), (4, 2, "sent")].map(
            |(number, asking, state)| v1::KindExchange {
                number,
                asking,
                state: state.into(),
                ..Default::default()
            },
        );
        assert_eq!(Restart::of(&all, 2), Some(Restart { asking: 1, numbers: vec![2, 3], sequential: true }));
        assert_eq!(Restart::of(&all, 4), Some(Restart { asking: 2, numbers: vec![4], sequential: false }));
        assert_eq!(Restart::of(&all, 1), None);
    }
}
