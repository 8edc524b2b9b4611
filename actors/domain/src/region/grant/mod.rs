//! Grants, which limit what the certificates of portals, connectors and the cluster's operators may do (R-S1).
//! They are entries of the directory.
//!
//! - [`Directory::rights`](crate::directory::Directory::rights) finds the grant that applies to a caller.
//! - [`Grant::may_call`] decides which methods the caller may use at all.
//! - [`Case::reach`](crate::case::Case::reach) decides which cases a portal or connector reaches. Commands, reads,
//!   streams and inbound messages all use it.
//!
//! Invariants:
//!
//! - A grant is never removed, because a certificate without one has the default rights. Revoking leaves an empty
//!   grant.
//! - Nobody changes their own grant.

mod actions;

pub use actions::Action;

use crate::{
    entity::Refusal,
    level,
    limits::DOCUMENTS_MAX,
    refusal::{FIELD_INVALID, refuse},
    validators::expect_len,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::LazyLock};

/// The maximum number of grants in a region, including revoked ones.
pub const GRANTS_MAX: usize = 1_000;
/// The maximum number of services, and of offices, that one grant lists.
pub const LISTED_MAX: usize = 200;
/// The highest document number that a portal or connector may take. The rest are reserved for officers.
pub const OUTSIDE_DOCUMENTS_MAX: u32 = DOCUMENTS_MAX - 100;
/// The portal id under which a node books visits for applicants who have entered their receipt's code.
pub const RECEIPT_PORTAL: &str = "receipt";
const ID_BYTES_MAX: usize = 64;
const NOTE_MAX: usize = 500;

/// A kind of certificate that can have a grant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Grantee {
    Admin,
    Connector,
    Portal,
}

impl Grantee {
    pub const ALL: [Self; 3] = [Self::Admin, Self::Connector, Self::Portal];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Admin => "admin",
            Self::Connector => "connector",
            Self::Portal => "portal",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

/// The limits of one portal or connector. `None` stands for the default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Quotas {
    pub bookings_percent: Option<u32>,
    pub bookings_per_reference: Option<u32>,
    pub documents_per_case: Option<u32>,
}

impl Quotas {
    /// Returns the share of one service's slots on one day in one office that the caller may hold.
    pub fn bookings_percent(&self) -> u32 {
        self.bookings_percent.unwrap_or(50)
    }

    /// Returns the number of pending bookings that the caller may hold in one office under one reference.
    pub fn bookings_per_reference(&self) -> u32 {
        self.bookings_per_reference.unwrap_or(5)
    }

    /// Returns the number of documents that the caller may add to one case.
    pub fn documents_per_case(&self) -> u32 {
        self.documents_per_case.unwrap_or(100)
    }
}

/// The rights of one certificate identity.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    pub kind: Grantee,
    /// The certificate's id. It is empty in the default grants.
    pub id: String,
    pub actions: BTreeSet<Action>,
    /// The services to which the grant is limited. Empty means all.
    pub services: BTreeSet<String>,
    /// The offices to which the grant is limited. Empty means all.
    pub offices: BTreeSet<String>,
    /// True if the holder reaches every case of those services and offices, not only its own.
    pub all_cases: bool,
    pub quotas: Quotas,
    pub note: String,
}

impl Grant {
    /// Returns a grant that allows nothing.
    pub fn empty(kind: Grantee, id: &str) -> Self {
        Self {
            kind,
            id: id.to_owned(),
            actions: BTreeSet::new(),
            services: BTreeSet::new(),
            offices: BTreeSet::new(),
            all_cases: false,
            quotas: Quotas::default(),
            note: String::new(),
        }
    }

    /// Returns a grant of the actions that the kind of certificate has by default, for its own cases.
    pub fn standard(kind: Grantee, id: &str) -> Self {
        let actions = Action::ALL
            .iter()
            .copied()
            .filter(|action| action.kinds().contains(&kind) && !action.is_explicit())
            .collect();
        Self { actions, ..Self::empty(kind, id) }
    }

    /// Returns the rights that a certificate without a grant has in strict mode.
    pub fn default_of(kind: Grantee) -> &'static Self {
        static DEFAULTS: LazyLock<[Grant; 3]> =
            LazyLock::new(|| Grantee::ALL.map(|kind| Grant::standard(kind, "")));
        &DEFAULTS[kind as usize]
    }

    pub fn allows(&self, action: Action) -> bool {
        self.actions.contains(&action)
    }

    /// Returns the feature level that the grant's [explicit](Action::is_explicit) actions need, if it has any.
    pub(crate) fn explicit_level(&self) -> Option<u32> {
        let level = if self.allows(Action::ConfirmDelivery) {
            level::DELIVERIES
        } else if self.allows(Action::ReadScans) {
            level::LEDGERS
        } else {
            level::RULES
        };
        self.actions.iter().any(|action| action.is_explicit()).then_some(level)
    }

    pub fn covers_office(&self, office: &str) -> bool {
        self.offices.is_empty() || self.offices.contains(office)
    }

    /// Returns true if the grant's limits include both the office and the service.
    pub fn covers(&self, office: &str, service: &str) -> bool {
        self.covers_office(office) && (self.services.is_empty() || self.services.contains(service))
    }

    /// Validates everything but the existence of the listed services and offices.
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        let invalid = |field: &str, expected: String| Err(refuse(FIELD_INVALID).with(field, expected));
        let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._:-@".contains(&byte);
        if !(1..=ID_BYTES_MAX).contains(&self.id.len()) || !self.id.bytes().all(allowed) {
            return invalid("grant.id", format!("1 to {ID_BYTES_MAX} of A-Z a-z 0-9 . _ : - @"));
        }
        if let Some(action) = self.actions.iter().find(|action| !action.kinds().contains(&self.kind)) {
            let text = format!("actions of the kind {}, which {} is not", self.kind.name(), action.name());
            return invalid("grant.actions", text);
        }
        expect_len("grant.note", &self.note, NOTE_MAX)?;
        let is_admin = self.kind == Grantee::Admin;
        for (field, codes) in [("grant.services", &self.services), ("grant.offices", &self.offices)] {
            if is_admin && !codes.is_empty() {
                return invalid(field, "none for the kind admin".to_owned());
            }
            if codes.len() > LISTED_MAX {
                return invalid(field, format!("at most {LISTED_MAX} entries"));
            }
        }
        if is_admin && (self.all_cases || self.quotas != Quotas::default()) {
            return invalid("grant.kind", "portal or connector, for all_cases and quotas".to_owned());
        }
        let limits = [
            ("grant.quotas.bookings_percent", self.quotas.bookings_percent(), 100),
            ("grant.quotas.bookings_per_reference", self.quotas.bookings_per_reference(), 20_000),
            ("grant.quotas.documents_per_case", self.quotas.documents_per_case(), OUTSIDE_DOCUMENTS_MAX),
        ];
        match limits.into_iter().find(|(_, value, most)| value > most) {
            Some((field, _, most)) => invalid(field, format!("0 to {most}")),
            None => Ok(()),
        }
    }
}
