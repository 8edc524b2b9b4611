//! What travels over a channel to the state's systems, as the desk and the connector both read it (docs/operator/smev.md).
//!
//! Both are JSON. A request is one object with the fields of its kind of data. An answer is an [`Answer`].

use crate::{CallError, Class, Client, Problem};
use serde::{Deserialize, Serialize};

/// The key of a request under which its [`Extras`] stand.
pub const EXTRAS: &str = "smev";

/// What a request may carry beside the fields of its kind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Extras {
    /// The other side must change no real data.
    pub test: bool,
    pub attachments: Vec<Enclosure>,
    /// XML of the primary content, ready made; empty: the kind's template makes it.
    pub content: String,
    /// An officer's `ds:Signature` over the root of `content`; may be empty.
    pub signature: String,
}

/// A file to send, which the case's office may read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Enclosure {
    /// Its id.
    pub file: String,
    pub name: String,
    /// Id of the file with an officer's detached CMS signature over it; empty: the system signs.
    pub signature: String,
}

/// An envelope byte for byte: as text, or in a file that the case holds. Neither: there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Raw {
    pub text: String,
    /// Id of the file.
    pub file: String,
    /// Bytes that came or left. Of more than the connector keeps, the file has the beginning.
    pub size: u64,
    /// As HTTP said it; it has the boundary of MTOM.
    pub content_type: String,
}

/// A file that came with an answer; the case holds it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Attachment {
    /// Its id; empty: it could not be had or kept.
    pub file: String,
    pub name: String,
    pub media_type: String,
    /// Bytes.
    pub size: u64,
    /// The detached CMS signature that came with it, base64.
    pub signature: String,
    /// Whose that is; empty: there is none that holds.
    pub signed_by: String,
    /// What is wrong with file or signature, in Russian; empty: nothing.
    pub fault: String,
}

impl Answer {
    /// The answer that a body of a channel stands for, whatever its size. `ANSWER_UNREADABLE`: the body is none.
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
    /// Its bytes, wherever they lie.
    pub async fn bytes(&self, client: &Client) -> Result<Vec<u8>, CallError> {
        if self.file.is_empty() {
            return Ok(self.text.clone().into_bytes());
        }
        Ok(client.download_file(&self.file).await?.1)
    }
}

/// An answer as an officer reads it, and the bytes from which it was read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Answer {
    pub outcome: Outcome,
    /// One line, in Russian.
    pub summary: String,
    pub sections: Vec<Section>,
    pub charges: Vec<Charge>,
    pub payments: Vec<Payment>,
    /// The other side has a further page.
    pub more: bool,
    /// Whose certificate signed the answer.
    pub signed_by: String,
    /// It answers a test message.
    pub test: bool,
    /// SMEV's id of the request, and that of the answer.
    pub message_id: String,
    pub answer_id: String,
    /// The envelope that came.
    pub received: Raw,
    /// Of a request that came to us: our response. The envelope of a request of ours is the first of its exchange's `others`.
    pub sent: Raw,
    pub attachments: Vec<Attachment>,
    /// Id of the file with the whole answer, if that is too large for a body; see [`Answer::read`].
    pub whole: String,
}

/// What an answer comes to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    #[default]
    Data,
    /// The authority knows nothing of it. That is an answer, too.
    NoData,
    /// The authority will not say.
    Refused,
}

/// Lines under a title.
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

/// A charge in GIS GMP. Sums are kopecks; days are `YYYY-MM-DD`; what was not told is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Charge {
    pub uin: String,
    pub date: String,
    pub amount: i64,
    /// Below zero: overpaid.
    pub to_pay: i64,
    pub purpose: String,
    pub kbk: String,
    pub oktmo: String,
    pub payer: Payer,
    pub payee: Payee,
    /// `acknowledgmentStatus`, 1 to 5; 0: not told.
    pub reconciled: u8,
    /// No payment document is printed for it.
    pub annulled: bool,
    /// Fields of `BudgetIndex`, by the names of its attributes.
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

/// Who owes or has paid.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Payer {
    pub id: String,
    pub name: String,
}

/// Who is paid, and where to.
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
