//! Kinds of data: what an officer can ask of authorities, as modules describe it (R-C5, R-I4; `docs/administrator/requests.md`).
//!
//! The catalogue keeps them, module by module. A kind's code belongs to one module. What a request looks like outside is the
//! connector's business: here it is a JSON object of checked fields.
//!
//! - here: the model · `files`: a module's file · `fill`: what a case knows, and what is proposed
//! - `values`: from what was typed to a request · `payers`: ids of payers in GIS GMP

pub(crate) mod files;
mod fill;
mod payers;
mod values;

pub use fill::{Filling, Offer, ungiven};
pub use payers::shown as payer_shown;
pub use values::{Faults, Request};

use crate::catalogue::{Catalogue, ReceiverKind, Text};
use serde::{Deserialize, Serialize};

/// Kinds of one module.
pub const KINDS_MAX: usize = 64;
/// Modules of a region: readers hold them all in memory.
pub const MODULES_MAX: usize = 200;
/// Fields of one kind.
pub const FIELDS_MAX: usize = 40;
/// Characters of what is typed into one field.
pub const VALUE_MAX: usize = 2_000;
/// The key of a request that says which page of the answer is wanted; no field has this name.
pub const PAGE: &str = "page";
/// The key under which a request names the files that go with it; no field has this name either.
pub const EXTRAS: &str = "smev";

/// The kinds of data that one module brings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KindsModule {
    pub code: String,
    pub title: Text,
    /// Code of the channel through which all of them travel.
    pub channel: String,
    pub kinds: Vec<DataKind>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataKind {
    /// Also the kind of its messages in the channel.
    pub code: String,
    pub title: Text,
    /// In which cases it can be asked.
    pub scope: Scope,
    /// False: only the system sends or gets it.
    pub desk: bool,
    /// An accepted case waits for the answer.
    pub blocking: bool,
    /// Its answer may have further pages.
    pub paged: bool,
    /// How long an answer is of use, milliseconds; `None`: as the channel's settings say.
    pub expires_ms: Option<i64>,
    pub fields: Vec<Field>,
    /// Names of fields of which exactly one is sent; empty: no such rule.
    pub one_of: Vec<String>,
    pub proposals: Vec<Proposal>,
}

/// Cases of these services with applicants of these kinds. An empty list stands for all.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Scope {
    pub services: Vec<String>,
    pub receivers: Vec<ReceiverKind>,
}

/// When a request is needed, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal {
    pub scope: Scope,
    /// Codes of documents: the service has an authority give one of them, and the applicant has not brought it. Empty: no such
    /// condition.
    pub documents: Vec<String>,
    pub reason: Text,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Field {
    /// Its key in the request.
    pub name: String,
    pub label: Text,
    /// Both empty: none.
    pub hint: Text,
    pub holds: Holds,
    pub required: bool,
    /// What fills it in, as the file names it; empty: nothing.
    pub fill: String,
    /// Stands in it where `fill` gives nothing.
    pub default: String,
    /// Nobody can type anything else.
    pub fixed: bool,
}

/// What a field takes. A `length` of 0 allows every length that such a number has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Holds {
    /// One line of at most so many characters.
    Text {
        max: u16,
    },
    /// Not before the day in the named field, if one is named.
    Day {
        not_before: String,
    },
    Uin,
    Inn {
        length: u8,
    },
    Ogrn {
        length: u8,
    },
    Snils,
    Digits {
        length: u8,
    },
    Phone,
    Email,
    Choice(Vec<Choice>),
    Payers,
    /// The number of a document of the case; its files are sent.
    Document,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Choice {
    pub value: String,
    pub label: Text,
    /// It is taken when the field's `fill` gives this; empty: only when it gives `value`.
    pub when: String,
}

impl Holds {
    /// As files and the contract name it.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Text { .. } => "text",
            Self::Day { .. } => "day",
            Self::Uin => "uin",
            Self::Inn { .. } => "inn",
            Self::Ogrn { .. } => "ogrn",
            Self::Snils => "snils",
            Self::Digits { .. } => "digits",
            Self::Phone => "phone",
            Self::Email => "email",
            Self::Choice(_) => "choice",
            Self::Payers => "payers",
            Self::Document => "document",
        }
    }
}

impl Scope {
    pub fn holds(&self, service: &str, receiver: ReceiverKind) -> bool {
        (self.services.is_empty() || self.services.iter().any(|one| one == service))
            && (self.receivers.is_empty() || self.receivers.contains(&receiver))
    }
}

impl Catalogue {
    /// All kinds of data, module by module.
    pub fn data_kinds(&self) -> impl Iterator<Item = (&KindsModule, &DataKind)> {
        self.kinds_modules().flat_map(|module| module.kinds.iter().map(move |kind| (module, kind)))
    }

    pub fn data_kind(&self, code: &str) -> Option<(&KindsModule, &DataKind)> {
        self.data_kinds().find(|(_, kind)| kind.code == code)
    }
}

fn text(ru: impl Into<String>, en: impl Into<String>) -> Text {
    Text { ru: ru.into(), en: en.into() }
}
