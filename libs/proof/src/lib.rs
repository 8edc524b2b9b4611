//! Proof of the journal to an outsider (R-I21, ADR 0026). `docs/security-officer/proof.md` describes its use.
//!
//! - `tree`: the Merkle tree of RFC 9162.
//! - `leaf`: the fields of a journal row that the tree covers.
//! - `signed`: signatures by a node's certificate.
//! - `checkpoint`: a signed root over a range of rows.
//! - `history`: the exported history of one entity, and its verification.
//! - `deposit`: a directory of checkpoints that another organisation keeps.
//!
//! All formats here are frozen, because outsiders hold the files. This crate knows nothing about the database or the
//! domain.

mod checkpoint;
mod deposit;
mod encoding;
mod history;
mod leaf;
mod signed;
pub mod tree;

pub use checkpoint::{Checkpoint, LogHead};
pub use deposit::Deposit;
pub use encoding::{Base64, Hash, Time};
pub use history::{Entry, EventText, History, Statement, Subject, Verified};
pub use leaf::Leaf;
pub use signed::{Anchors, Document, Signed, SigningKey};

use std::{io, path::PathBuf};

/// The reason why something cannot be signed, read or believed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The input does not have the expected format.
    #[error("{0}")]
    Malformed(String),
    /// A signature is wrong, or its certificate is not trusted.
    #[error("{0}")]
    Signature(String),
    /// The content differs from what was signed.
    #[error("{0}")]
    Changed(String),
    #[error("{path}: {source}")]
    Io {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
}
