//! Client library of Okno (R-O3): any node may be called, and a call may be retried safely.
//!
//! A [`Client`] holds a list of endpoints and mutual TLS, gives every mutating call a request id and an attempt number
//! that grows with unknown outcomes, follows leader hints, and tells three classes of failure apart: *refused*,
//! *not applied*, *unknown* — see [`CallError`]. Every unary method of `okno.v1` is a [`Call`]:
//! `client.call(GetCaseRequest { .. }).await`.
//!
//! Bounds: attempts per call ([`MAX_ATTEMPTS`]), message size ([`MAX_MESSAGE`]), deadline and time of an attempt
//! ([`Settings`]); there is no queue besides the one of the connection itself.

#[doc(hidden)]
pub mod advice;
mod board;
pub mod catalogue;
mod client;
pub mod clock;
mod connect;
mod context;
#[doc(hidden)]
pub mod erased;
mod error;
mod files;
mod hold_back;
pub mod letters;
#[doc(hidden)]
pub mod money;
#[doc(hidden)]
pub mod multiplex;
#[doc(hidden)]
pub mod pager;
pub mod reason;
mod resumable;
pub mod retry;
#[cfg(feature = "search")]
pub mod search;
pub mod state;
mod successor;
pub mod tickets;
#[doc(hidden)]
pub mod trial_calendars;
mod trust_error;
mod watch;

pub use board::{Board, BoardWatch};
pub use client::{Answer, CallOptions, Client, MAX_MESSAGE, OnBehalf, Settings, read_error};
pub use connect::{Connector, TlsFiles};
pub use context::{Context, IdentityFiles, parse_endpoint};
pub use error::{CallError, Class, Problem, SetupError, classify};
pub use files::FileContent;
pub use retry::{MAX_ATTEMPTS, Route};
pub use watch::{CaseWatch, QueueWatch};

/// Reading of text files as editors save them, for programs that read other files besides their context file.
pub use okno_settings::text;

/// The `meta.workstation` with which an import writes offices and people, so that `TakeBackImport` can tell its changes.
pub const IMPORT_WORKSTATION: &str = "import";
/// Parsing of TOML with errors that name the cause.
pub use okno_settings::{TomlError, from_toml};

pub use okno_proto::{
    calls::{Call, Effect, Hints, PATHS, WithCall, with_call},
    fields, v1,
};

/// Returns a random code for people to read and retype. It has no look-alike characters; each character
/// carries five random bits.
pub fn new_code(characters: usize) -> String {
    const ALPHABET: &[u8; 32] = b"23456789ABCDEFGHJKLMNPQRSTUVWXYZ";
    // The first six bytes of a UUIDv4 are all random.
    let bytes =
        std::iter::repeat_with(|| *uuid::Uuid::new_v4().as_bytes()).flat_map(|id| id.into_iter().take(6));
    bytes.take(characters).map(|byte| char::from(ALPHABET[usize::from(byte % 32)])).collect()
}

/// A fresh request id. It is a UUIDv7, because the cluster reads the id's age from it.
pub fn new_request_id() -> uuid::Uuid {
    clock::new_id()
}
