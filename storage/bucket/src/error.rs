//! The causes for which a call to a bucket fails. Their texts appear in alarms, so they contain no secrets.

use std::{error::Error, io, time::Duration};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BucketError {
    /// The settings, or a file that they name, cannot be used.
    #[error("{0}")]
    Settings(String),
    #[error("the bucket is unreachable: {0}")]
    Unreachable(String),
    #[error("the bucket is too slow: it did not answer within {0:?}")]
    Slow(Duration),
    #[error("the bucket is full ({0})")]
    Full(String),
    #[error("the bucket denies access ({0}): check the credentials, their rights, the region and the clock")]
    Denied(String),
    #[error("the bucket does not exist: create it on the server first")]
    NoBucket,
    #[error("the bucket has no such object")]
    NotFound,
    /// The condition of a read or write did not hold.
    #[error("the object was changed by another writer")]
    Conflict,
    #[error("the bucket ignores conditional writes: {0}")]
    IgnoresConditions(&'static str),
    #[error(
        "the bucket keeps versions, so erased and expired data stay in it: use a bucket that never had versioning"
    )]
    Versioned,
    #[error("the bucket returns wrong bytes: {0}")]
    WrongBytes(&'static str),
    /// Somebody else holds a lease, or owns the bucket.
    #[error("{0}")]
    Held(String),
    #[error("the bucket failed: {0}")]
    Failed(String),
}

impl BucketError {
    /// Returns the bucket's error that a reader or writer wrapped in an I/O error.
    pub fn within(error: &io::Error) -> Option<&Self> {
        error.get_ref()?.downcast_ref()
    }
}

impl From<BucketError> for io::Error {
    fn from(error: BucketError) -> Self {
        let kind = match error {
            BucketError::NotFound => io::ErrorKind::NotFound,
            _ => io::ErrorKind::Other,
        };
        Self::new(kind, error)
    }
}

impl From<object_store::Error> for BucketError {
    fn from(error: object_store::Error) -> Self {
        use object_store::Error::{AlreadyExists, NotFound, NotModified, Precondition};
        // The transport and the credentials have already classified their own failures.
        let mut causes = std::iter::successors(error.source(), |cause| (*cause).source());
        if let Some(own) = causes.find_map(|cause| cause.downcast_ref::<Self>()) {
            return own.clone();
        }
        match error {
            NotFound { .. } => Self::NotFound,
            AlreadyExists { .. } | Precondition { .. } | NotModified { .. } => Self::Conflict,
            other => {
                Self::Failed(other.to_string().chars().filter(|c| !c.is_control()).take(TEXT_MAX).collect())
            }
        }
    }
}

/// The maximum length of an error text that may quote the server.
const TEXT_MAX: usize = 300;
