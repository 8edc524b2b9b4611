//! Commands, events and state of an account.

use crate::{
    command::{KEEPERS, NODE, completes, rows},
    exchange::{BodyRef, Content},
    level,
    since::Since,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Certificates of web servers, by which people and devices sign in.
const WEB: crate::command::Callers = &["web"];
/// Whoever has an account, for the own one.
const HOLDER: crate::command::Callers = &["operator", "workstation", "kiosk", "board"];

/// Whose account it is. The names are those of the kinds of certificate that do the same work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Holder {
    /// A person of the directory.
    Operator,
    Workstation,
    Kiosk,
    Board,
}

impl Holder {
    pub const ALL: [Self; 4] = [Self::Operator, Self::Workstation, Self::Kiosk, Self::Board];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Operator => "operator",
            Self::Workstation => "workstation",
            Self::Kiosk => "kiosk",
            Self::Board => "board",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|holder| holder.name() == name)
    }

    pub const fn is_device(self) -> bool {
        !matches!(self, Self::Operator)
    }
}

/// A sign-in whose password, and second factor if there is one, a node has checked against the kept record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignIn {
    /// Number of the record that it was checked against.
    pub record: u64,
    /// Digest of the session's secret; see [`Session::id`].
    pub session: String,
    /// The browser's address.
    pub address: String,
    /// How long the session lasts without use; 0: it does not end by itself.
    pub idle_ms: i64,
    /// The period whose code was given (RFC 6238); each counts once.
    pub code_period: Option<u64>,
    /// Place of the recovery code that was given; each counts once.
    pub recovery: Option<u8>,
}

/// A sign-in through ESIA, whose token a node has checked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EsiaSignIn {
    /// ESIA's id of the person.
    pub oid: u64,
    /// These three as in [`SignIn`].
    pub session: String,
    pub address: String,
    pub idle_ms: i64,
    /// The region takes ESIA's word for the second factor.
    pub with_second_factor: bool,
}

/// How a session was opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Way {
    /// Or a device's one-time code.
    #[default]
    Password,
    Esia,
    /// Through ESIA, which counted as second factor.
    EsiaWithSecondFactor,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Opens the account, or gives it a new first password or one-time code.
    Put {
        record: Content,
    },
    /// Ends the account with all its sessions.
    Close,
    SignIn(Box<SignIn>),
    /// A node has found a password or code wrong.
    Fail {
        record: u64,
    },
    SignOut {
        session: String,
    },
    /// A session is in use.
    Use {
        session: String,
    },
    /// The holder has proved the old password and has a new one, or a new second factor. Other sessions end.
    Change {
        /// Number of the record that the proof was checked against.
        old: u64,
        record: Content,
        second_factor: bool,
        code_period: Option<u64>,
        /// The one that stays; empty: none.
        session: String,
    },
    SignInByEsia(Box<EsiaSignIn>),
    /// The holder has proved the password of this record, and to be this person of ESIA.
    LinkEsia {
        record: u64,
        oid: u64,
    },
    /// An administrator's word; 0: no link, which the holder may say, too.
    SetEsiaLink {
        oid: u64,
    },
}

// Somebody who left is locked out now, and whoever must finish work signs in, whatever the disks and the power do.
rows! { Command {
    Self::Put { .. } => completes(&["/okno.v1.AccountService/PutAccount"], KEEPERS).since(level::NUMBERS),
    Self::Close => completes(&["/okno.v1.AccountService/CloseAccount"], KEEPERS).since(level::NUMBERS),
    Self::SignIn(_) => completes(&["/okno.v1.AccountService/SignIn"], WEB).since(level::NUMBERS),
    Self::Fail { .. } => completes(&[], NODE).since(level::NUMBERS),
    Self::SignOut { .. } => completes(&["/okno.v1.AccountService/SignOut"], HOLDER).since(level::NUMBERS),
    Self::Use { .. } => completes(&[], NODE).since(level::NUMBERS),
    Self::Change { .. } => completes(
        &["/okno.v1.AccountService/SetPassword", "/okno.v1.AccountService/SetSecondFactor"],
        &["operator"],
    ).since(level::NUMBERS),
    Self::SignInByEsia(_) => completes(&["/okno.v1.EsiaService/SignInByEsia"], WEB).since(level::STATE),
    Self::LinkEsia { .. } => completes(&["/okno.v1.EsiaService/LinkEsia"], &["operator"]).since(level::STATE),
    Self::SetEsiaLink { .. } => completes(&["/okno.v1.EsiaService/SetEsiaLink"], KEEPERS).since(level::STATE),
} }

/// An open session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// The first half of the SHA-256 of its secret, in hexadecimal digits.
    pub id: String,
    pub opened_ms: i64,
    pub used_ms: i64,
    /// How long it lasts without use; 0: it does not end by itself.
    pub idle_ms: i64,
    /// Ends then at the latest; 0: never.
    pub until_ms: i64,
    pub address: String,
    #[serde(with = "Since::<7>")]
    pub way: Way,
}

impl Session {
    pub const fn is_open(&self, now_ms: i64) -> bool {
        (self.until_ms == 0 || now_ms < self.until_ms)
            && (self.idle_ms == 0 || now_ms < self.used_ms.saturating_add(self.idle_ms))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// Opened, or given a new first password or one-time code.
    Put {
        record: BodyRef,
        /// A one-time code is good until then; 0: a password.
        until_ms: i64,
        /// The sessions that ended with it.
        ended: Vec<String>,
    },
    Closed {
        ended: Vec<String>,
    },
    SignedIn {
        session: Arc<Session>,
        code_period: Option<u64>,
        recovery: Option<u8>,
        /// Sessions that ended with it: outdated ones, or the oldest of too many.
        ended: Vec<String>,
    },
    Failed {
        failures: u32,
        locked_until_ms: i64,
    },
    SignedOut {
        session: String,
    },
    Used {
        session: String,
    },
    Changed {
        record: BodyRef,
        second_factor: bool,
        code_period: Option<u64>,
        ended: Vec<String>,
    },
    /// Linked to this person of ESIA; 0: to nobody.
    EsiaLinked {
        oid: u64,
        /// The sessions that came through the link before.
        ended: Vec<String>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    SignedIn,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// 0: there never was one.
    pub opened_ms: i64,
    pub closed: bool,
    /// What passwords and codes are checked against. It lies beside the state, because the journal keeps events for ever.
    pub record: Option<BodyRef>,
    pub last_record: u64,
    /// The password or code was given by an administrator and not replaced yet.
    pub first: bool,
    /// A one-time code is good until then; 0: no end.
    pub record_until_ms: i64,
    pub second_factor: bool,
    /// The last period whose code was used.
    pub code_period: u64,
    /// A bit for each recovery code that was used.
    pub recovery_used: u32,
    /// Wrong passwords in a row.
    pub failures: u32,
    pub locked_until_ms: i64,
    /// ESIA's id of the person who may sign in here; 0: nobody.
    #[serde(with = "Since::<7>")]
    pub esia: u64,
}

/// Parts are named `session:<id>`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Session(Arc<Session>),
}
