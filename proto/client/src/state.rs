//! What travels over a channel to the state's systems, as the desk and the connector both read it (docs/smev.md).
//!
//! Both are JSON. A request is one object with the fields of its kind of data. An answer is an [`Answer`].

use serde::{Deserialize, Serialize};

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
