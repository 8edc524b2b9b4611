//! Data kinds: the types of data that an officer can request from authorities, as defined by modules (R-C5,
//! R-I4; `docs/administrator/requests.md`).
//!
//! The catalogue stores them by module, and each kind's code belongs to one module. Here, a request is a JSON
//! object of validated fields; the connector converts it to the external format.
//!
//! This file has the model. `files` parses module files, `fill` has the sources that prefill
//! fields, `values` turns typed input into a request, and `payers` handles payer ids in GIS GMP.

pub(crate) mod files;
pub(crate) mod fill;
pub(crate) mod payers;
pub(crate) mod values;

pub use fill::of_applicant;
pub use payers::shown as payer_shown;
pub use values::{FieldErrors, Request};

use crate::catalogue::{Catalogue, ReceiverKind, Text};
use serde::{Deserialize, Serialize};

/// The maximum number of data kinds per module.
pub const KINDS_MAX: usize = 64;
/// The maximum number of modules in a region. Readers hold all of them in memory.
pub const MODULES_MAX: usize = 200;
/// The maximum number of fields per data kind.
pub const FIELDS_MAX: usize = 40;
/// The maximum length of a field's typed value, in characters.
pub const VALUE_MAX: usize = 2_000;
/// The request key that selects a page of the answer. No field may have this name.
pub const PAGE: &str = "page";
/// The request key that lists the attached files. No field may have this name.
pub const EXTRAS: &str = "smev";

/// The data kinds that one module provides.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KindsModule {
    pub code: String,
    pub title: Text,
    /// The code of the channel that carries the module's requests.
    pub channel: String,
    pub kinds: Vec<DataKind>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataKind {
    /// The kind's code, which is also the request kind in the channel.
    pub code: String,
    pub title: Text,
    /// The cases in which this kind can be requested.
    pub scope: Scope,
    /// True if officers can request it at the desk. Otherwise only the system sends or receives it.
    pub desk: bool,
    /// True if an accepted case must wait for the answer.
    pub blocking: bool,
    /// True if the answer may have further pages.
    pub paged: bool,
    /// How long an answer is useful, in milliseconds. If `None`, the channel's setting applies.
    pub expires_ms: Option<i64>,
    pub fields: Vec<Field>,
    /// The names of alternative fields: a request must fill in exactly one of them. Empty if this kind has no
    /// alternative fields.
    pub one_of: Vec<String>,
    pub proposals: Vec<Proposal>,
}

/// A filter on cases by service and kind of applicant. An empty list matches all.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Scope {
    pub services: Vec<String>,
    pub receivers: Vec<ReceiverKind>,
}

/// A rule that recommends requesting a data kind for certain cases, with the reason shown to the officer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal {
    pub scope: Scope,
    /// Document codes that restrict the proposal. It then applies only if the service lists one of them as
    /// obtainable by interagency request, and the applicant has not supplied it. An entry may also be a detail of the
    /// applicant, such as `applicant.snils`, which counts while the case lacks it. If the list is empty, the
    /// proposal applies to every case in `scope`.
    pub documents: Vec<String>,
    pub reason: Text,
    /// The roles of the parties for whom it is proposed, such as `child`. A service without such a role proposes it for all.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub roles: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Field {
    /// The field's key in the request.
    pub name: String,
    pub label: Text,
    /// A hint for the officer. Empty in both languages if there is none.
    pub hint: Text,
    pub holds: FieldType,
    pub required: bool,
    /// The case or officer data that prefills the field, as named in the module file, e.g. `applicant.name`.
    /// Empty if the field has no such source.
    pub fill: String,
    /// The value used when `fill` yields nothing.
    pub default: String,
    /// If true, the prefilled value cannot be edited.
    pub fixed: bool,
}

/// This is the name of no field, so earlier releases ignore it and take only full dates.
pub const PARTIAL: &str = "*";

/// The type of a field's value. A `length` of 0 allows every length that is valid for the identifier.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FieldType {
    /// One line of at most `max` characters.
    Text {
        max: u16,
    },
    /// A date that is not before the one in the field `not_before`, if that is set. With [`PARTIAL`] there, it may lack its day or month.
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
    /// The number of one of the case's documents, whose files are sent.
    Document,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Choice {
    pub value: String,
    pub label: Text,
    /// An alternative text that selects this choice when the field is prefilled or typed, in addition to
    /// `value` and the Russian label. May be empty.
    pub when: String,
}

impl FieldType {
    /// Returns the type's name in module files and in the API.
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
    /// Returns all data kinds, ordered by module.
    pub fn data_kinds(&self) -> impl Iterator<Item = (&KindsModule, &DataKind)> {
        self.kinds_modules().flat_map(|module| module.kinds.iter().map(move |kind| (module, kind)))
    }

    pub fn data_kind(&self, code: &str) -> Option<(&KindsModule, &DataKind)> {
        self.data_kinds().find(|(_, kind)| kind.code == code)
    }
}

pub(crate) fn text(ru: impl Into<String>, en: impl Into<String>) -> Text {
    Text { ru: ru.into(), en: en.into() }
}
