//! Commands, events and state of an account.

use super::{KeyedLock, Lock};
use crate::{
    command::{completes, rows},
    exchange::{BodyRef, Content},
    level,
    method::Method,
    since::Since,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub use crate::holder::Holder;

/// A sign-in whose password and second factor, if any, a node has verified against the stored credential
/// record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignIn {
    /// The number of the credential record that was used for verification.
    pub record: u64,
    /// The digest of the session's secret; see [`Session::id`].
    pub session: String,
    /// The browser's network address.
    pub address: String,
    /// The session's idle timeout in milliseconds, or 0 for none.
    pub idle_ms: i64,
    /// The TOTP period of the code that was entered (RFC 6238). Each period is accepted once.
    pub code_period: Option<u64>,
    /// The index of the recovery code that was entered. Each code is accepted once.
    pub recovery: Option<u8>,
    /// The digest of the secret that the browser keeps between sessions, or empty if it sent none.
    #[serde(with = "Since::<9>")]
    pub browser: String,
    /// True if the node has verified a code that it sent by text message.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub texted: bool,
}

/// A sign-in through ESIA, whose token a node has verified.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EsiaSignIn {
    /// The person's id in ESIA.
    pub oid: u64,
    /// The digest of the session's secret. This and the next two fields are as in [`SignIn`].
    pub session: String,
    pub address: String,
    pub idle_ms: i64,
    /// True if the region accepts this ESIA sign-in as a second factor.
    pub with_second_factor: bool,
}

/// The authentication method by which a session was opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum AuthMethod {
    /// A password, or a device's one-time code.
    #[default]
    Password,
    Esia,
    /// ESIA, which also counted as the second factor.
    EsiaWithSecondFactor,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Opens the account, or resets it with a new initial password or one-time code.
    Put {
        record: Content,
    },
    /// Closes the account and ends all its sessions.
    Close,
    SignIn(Box<SignIn>),
    /// A node reports a wrong password or code.
    Fail {
        record: u64,
    },
    SignOut {
        session: String,
    },
    /// Records activity in a session, which resets its idle timeout.
    Use {
        session: String,
    },
    /// Replaces the password or second factor after the holder has proved the old password. All other
    /// sessions end.
    Change {
        /// The number of the credential record that the old password was verified against.
        old: u64,
        record: Content,
        second_factor: bool,
        code_period: Option<u64>,
        /// The session that stays open. Empty if none does.
        session: String,
    },
    SignInByEsia(Box<EsiaSignIn>),
    /// Links the account to ESIA after the holder has proved both the password of `record` and the ESIA
    /// identity `oid`.
    LinkEsia {
        record: u64,
        oid: u64,
    },
    /// Sets the ESIA link on an administrator's authority. An `oid` of 0 removes it, which the holder may
    /// also do.
    SetEsiaLink {
        oid: u64,
    },
    /// A node reports a wrong password or code from a browser that the account knows.
    FailInBrowser {
        record: u64,
        browser: String,
    },
    /// A node reports an attempt at a missing account to its decoy; see [`super::decoy_of`].
    FailUnknown {
        key: String,
    },
    /// Lifts all lockouts and forgets the wrong passwords.
    Unlock,
}

// All account commands are allowed while new work is blocked by a full disk or a power failure: former
// employees must be locked out, and staff must sign in to finish their work.
rows! { Command {
    Self::Put { .. } => completes(&[Method::PutAccount]).since(level::NUMBERS),
    Self::Close => completes(&[Method::CloseAccount]).since(level::NUMBERS),
    Self::SignIn(_) => completes(&[Method::SignIn]).since(level::NUMBERS),
    Self::Fail { .. } => completes(&[]).since(level::NUMBERS),
    Self::SignOut { .. } => completes(&[Method::SignOut]).since(level::NUMBERS),
    Self::Use { .. } => completes(&[]).since(level::NUMBERS),
    Self::Change { .. } => completes(&[Method::SetPassword, Method::SetSecondFactor]).since(level::NUMBERS),
    Self::SignInByEsia(_) => completes(&[Method::SignInByEsia]).since(level::STATE),
    Self::LinkEsia { .. } => completes(&[Method::LinkEsia]).since(level::STATE),
    Self::SetEsiaLink { .. } => completes(&[Method::SetEsiaLink]).since(level::STATE),
    Self::FailInBrowser { .. } => completes(&[]).since(level::ACCESS),
    Self::FailUnknown { .. } => completes(&[]).since(level::ACCESS),
    Self::Unlock => completes(&[Method::UnlockAccount]).since(level::ACCESS),
} }

/// An open session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// The first half of the SHA-256 of the session's secret, in hexadecimal.
    pub id: String,
    pub opened_ms: i64,
    pub used_ms: i64,
    /// The idle timeout, or 0 for none.
    pub idle_ms: i64,
    /// The absolute expiry time, or 0 for none.
    pub until_ms: i64,
    pub address: String,
    #[serde(with = "Since::<7>")]
    pub way: AuthMethod,
}

impl Session {
    pub const fn is_open(&self, now_ms: i64) -> bool {
        (self.until_ms == 0 || now_ms < self.until_ms)
            && (self.idle_ms == 0 || now_ms < self.used_ms.saturating_add(self.idle_ms))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// The account was opened, or reset with a new initial password or one-time code.
    Put {
        record: BodyRef,
        /// The expiry time of a one-time code, or 0 for a password.
        until_ms: i64,
        /// The sessions that this event ends.
        ended: Vec<String>,
    },
    Closed {
        ended: Vec<String>,
    },
    SignedIn {
        session: Arc<Session>,
        code_period: Option<u64>,
        recovery: Option<u8>,
        /// The sessions that this sign-in ends: expired ones, and the least recently used if there are too
        /// many.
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
    /// The account was linked to the ESIA person `oid`, or unlinked if it is 0.
    EsiaLinked {
        oid: u64,
        /// The sessions opened through the previous link, which now end.
        ended: Vec<String>,
    },
    /// The holder signed in from this browser.
    BrowserRemembered {
        browser: String,
        /// The lock of unknown browsers after this sign-in.
        common: Lock,
    },
    /// A wrong password was counted against a known browser or, in a decoy, against a name.
    KeyFailed {
        key: String,
        lock: Lock,
        /// The key that is forgotten to make room.
        evicted: Option<String>,
    },
    Unlocked,
    /// Sessions ended, and the account retains when it was last used.
    LastUseRetained {
        used_ms: i64,
    },
    /// The preceding [`Event::Changed`] replaced the password.
    PasswordChosen,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    SignedIn,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// When the account was opened, or 0 if it never was.
    pub opened_ms: i64,
    pub closed: bool,
    /// The credential record that passwords and codes are verified against. It is stored as a body, because
    /// the journal retains events forever.
    pub record: Option<BodyRef>,
    pub last_record: u64,
    /// True if the password or code was issued by an administrator and has not been replaced yet.
    pub first: bool,
    /// The expiry time of a one-time code, or 0 if the record does not expire.
    pub record_until_ms: i64,
    pub second_factor: bool,
    /// The latest TOTP period whose code was used.
    pub code_period: u64,
    /// A bit mask of the recovery codes that were used.
    pub recovery_used: u32,
    /// The number of recent wrong passwords from unknown browsers.
    pub failures: u32,
    pub locked_until_ms: i64,
    /// The ESIA id of the person who may sign in to this account, or 0 if there is no link.
    #[serde(with = "Since::<7>")]
    pub esia: u64,
    /// The locks of the known browsers, most recently used first. A decoy holds those of names.
    #[serde(with = "Since::<9>")]
    pub locks: Vec<KeyedLock>,
    /// When the account was last used before one of its sessions ended, or 0.
    #[serde(with = "Since::<9>")]
    pub used_ms: i64,
    /// When the holder last chose a password, or 0 if that is not known.
    #[serde(with = "Since::<9>")]
    pub password_set_ms: i64,
}

/// A part of an account, named `session:<id>`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Session(Arc<Session>),
}
