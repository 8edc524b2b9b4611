//! Errors from opening an office server's identity file or store.

use std::{
    io,
    path::{Path, PathBuf},
};

/// An error from the sealed store or its key management. No message contains a secret or a recovery code.
#[derive(Debug, thiserror::Error)]
pub enum SealedError {
    #[error("{path}: {why}")]
    Io { path: PathBuf, why: io::Error },
    #[error("{0} is in use by another process")]
    InUse(PathBuf),
    #[error(
        "this machine has not joined a cluster ({0} holds no finished join): run `okno-office join` with an invitation"
    )]
    NotJoined(PathBuf),
    #[error(
        "this machine has joined already, as generation {generation} of {office}; to join anew, move {directory} aside: \
         it may hold work that the cluster has not been told"
    )]
    Joined { directory: PathBuf, office: String, generation: u64 },
    #[error("{what} is damaged, or of a newer release: {why}")]
    Damaged { what: String, why: String },
    #[error(
        "the key does not fit the store: it is that of another machine or generation; nothing was changed"
    )]
    WrongKey,
    #[error(
        "the recovery code has a slip in it: compare it with the paper, six groups of five letters and digits"
    )]
    CodeMistyped,
    #[error(
        "the recovery code is typed correctly, but is not this machine's: it is another's, or was replaced"
    )]
    CodeWrong,
    #[error("the secret of a disk has 32 bytes, not {0}")]
    SecretLength(usize),
    #[error("the system gives no random numbers")]
    NoRandom,
    #[error("the store: {0}")]
    Store(String),
}

impl SealedError {
    pub(crate) fn io(path: &Path) -> impl Fn(io::Error) -> Self {
        move |why| Self::Io { path: path.into(), why }
    }
}
