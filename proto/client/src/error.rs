//! The errors of a call (docs/contributor/rules.md, "three honest outcomes") and how they are derived from a
//! gRPC status.

use crate::trust_error::TrustError;
use okno_proto::calls::Effect;
use std::{collections::BTreeMap, error::Error as StdError, fmt, path::PathBuf, time::Duration};
use tonic::{Code, Status};
use tonic_types::StatusExt;
use uuid::Uuid;

/// The client could not be set up; nothing was called.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    #[error("{}: {cause}", path.display())]
    File { path: PathBuf, cause: String },
    #[error("{key}: {found:?} is not valid: expected {expected}")]
    Value { key: &'static str, found: String, expected: &'static str },
    #[error("{key} is missing: give --{key}, set OKNOCTL_{env}, or name a context file with --config", env = key.to_uppercase().replace('-', "_"))]
    Missing { key: &'static str },
    #[error("TLS: {0}")]
    Tls(String),
}

/// The three classes of failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Class {
    /// The call was rejected by a rule; retrying does not help.
    Refused,
    /// Nothing happened and nothing will: a new call is safe.
    NotApplied,
    /// It may or may not take effect: only a retry with the same request id is safe.
    Unknown,
}

impl Class {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Refused => "refused",
            Self::NotApplied => "not applied",
            Self::Unknown => "unknown",
        }
    }
}

/// Why a call did not succeed.
#[derive(Debug, Clone)]
pub struct Problem {
    /// Stable reason code. Where no node of the cluster gave one: `UNREACHABLE`, `GRPC_…`, or `CERTIFICATE_…` if nodes do not
    /// accept the caller's certificate.
    pub reason: String,
    pub code: Code,
    /// A human-readable message in the requested language.
    pub message: String,
    /// Machine-readable details of the error, as key-value pairs from the status's `ErrorInfo`.
    pub details: BTreeMap<String, String>,
    /// Invalid fields, each with a description of what was expected.
    pub violations: Vec<(String, String)>,
    /// How long the cluster asks the caller to wait before retrying.
    pub retry_after: Option<Duration>,
    /// The request id; present for mutating calls.
    pub request_id: Option<Uuid>,
    /// Attempts made.
    pub attempts: u32,
}

impl Problem {
    /// Creates a problem detected by the client rather than reported by a node.
    #[doc(hidden)]
    pub fn local(code: Code, reason: &str, message: impl Into<String>) -> Self {
        Self {
            reason: reason.to_owned(),
            code,
            message: message.into(),
            details: BTreeMap::new(),
            violations: Vec::new(),
            retry_after: None,
            request_id: None,
            attempts: 0,
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.reason)?;
        if !self.message.is_empty() {
            write!(f, ": {}", self.message)?;
        }
        for (field, expected) in &self.violations {
            write!(f, "; {field}: {expected}")?;
        }
        Ok(())
    }
}

/// A call that did not succeed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum CallError {
    #[error("refused: {0}")]
    Refused(Box<Problem>),
    #[error("not applied: {0}")]
    NotApplied(Box<Problem>),
    #[error("outcome unknown: {0}")]
    Unknown(Box<Problem>),
}

impl CallError {
    pub(crate) fn new(class: Class, problem: Problem) -> Self {
        let problem = Box::new(problem);
        match class {
            Class::Refused => Self::Refused(problem),
            Class::NotApplied => Self::NotApplied(problem),
            Class::Unknown => Self::Unknown(problem),
        }
    }

    pub fn class(&self) -> Class {
        match self {
            Self::Refused(_) => Class::Refused,
            Self::NotApplied(_) => Class::NotApplied,
            Self::Unknown(_) => Class::Unknown,
        }
    }

    pub fn problem(&self) -> &Problem {
        match self {
            Self::Refused(problem) | Self::NotApplied(problem) | Self::Unknown(problem) => problem,
        }
    }

    pub fn reason(&self) -> &str {
        &self.problem().reason
    }
}

/// The classification of one failed attempt.
#[derive(Debug)]
pub struct Reading {
    pub class: Class,
    pub problem: Problem,
    /// The error came from a cluster node (`ErrorInfo` with Okno's domain), not from the transport or a
    /// proxy.
    pub authentic: bool,
    /// The request never left: no connection.
    pub unreachable: bool,
    /// The node is not serving any clients now; another node may be.
    pub closed: bool,
    /// A certificate was rejected. Waiting does not help, but another node may have newer files.
    pub mistrust: bool,
}

/// Reason codes of a node that is not serving any clients, regardless of the other nodes' state.
const CLOSED: [&str; 3] = ["NODE_CLOSED", "NODE_NOT_READY", "NODE_QUARANTINED"];

/// The origin of a failed attempt's status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Said {
    /// A node of the cluster: `ErrorInfo` with our domain.
    ByNode,
    /// The transport: a broken connection, a timeout or a proxy.
    Between,
    /// The client itself: there was no connection, so the request was never sent.
    Unsent,
}

impl Reading {
    /// Classifies an attempt that ended with `problem`.
    ///
    /// Only the cluster can guarantee that nothing happened. A bare UNAVAILABLE may come from a connection
    /// that broke after the request was sent, so for a mutating call the outcome is unknown. A failed connect
    /// is the exception.
    pub fn new(problem: Problem, origin: Said, effect: Effect) -> Self {
        let class = match (origin, problem.code) {
            (Said::ByNode, Code::Unavailable | Code::ResourceExhausted) | (Said::Unsent, _) => {
                Class::NotApplied
            }
            (
                Said::ByNode,
                Code::Aborted | Code::DeadlineExceeded | Code::Cancelled | Code::Unknown | Code::Internal,
            ) => Class::Unknown,
            (Said::ByNode, _) => Class::Refused,
            // Without Okno's `ErrorInfo`, these codes mean that the call was rejected before a handler saw
            // it.
            (
                Said::Between,
                Code::InvalidArgument
                | Code::NotFound
                | Code::AlreadyExists
                | Code::PermissionDenied
                | Code::Unauthenticated
                | Code::FailedPrecondition
                | Code::Unimplemented,
            ) => Class::Refused,
            // The response exceeds this client's size limit, and would again on a retry.
            (Said::Between, Code::OutOfRange) if effect == Effect::Reads => Class::Refused,
            (Said::Between, _) => Class::Unknown,
        };
        // A read has no effect that could be unknown.
        let class =
            if class == Class::Unknown && effect == Effect::Reads { Class::NotApplied } else { class };
        let authentic = origin == Said::ByNode;
        let closed = authentic && class == Class::NotApplied && CLOSED.contains(&problem.reason.as_str());
        Self { class, problem, authentic, unreachable: origin == Said::Unsent, closed, mistrust: false }
    }
}

/// Reads the status of one attempt; see [`Reading::new`].
pub fn classify(status: &Status, effect: Effect) -> Reading {
    let details = status.get_error_details();
    let info = details.error_info().filter(|info| info.domain == okno_proto::metadata::ERROR_DOMAIN);
    let origin = match info {
        Some(_) => Said::ByNode,
        None if is_connect_error(status) => Said::Unsent,
        None => Said::Between,
    };
    let mistrust = status.source().and_then(TrustError::behind);
    let reason = match (info, origin) {
        (Some(info), _) => info.reason.clone(),
        (None, Said::Unsent) => mistrust.map_or("UNREACHABLE", |found| found.reason).to_owned(),
        (None, _) => format!("GRPC_{}", code_name(status.code())),
    };
    let violations = details
        .bad_request()
        .map(|bad| bad.field_violations.iter().map(|v| (v.field.clone(), v.description.clone())).collect())
        .unwrap_or_default();
    // The human-readable text is in LocalizedMessage when it differs from the status message.
    let message =
        details.localized_message().map_or_else(|| status.message().to_owned(), |text| text.message.clone());
    let problem = Problem {
        reason,
        code: status.code(),
        message,
        details: info.map(|info| info.metadata.clone().into_iter().collect()).unwrap_or_default(),
        violations,
        retry_after: details.retry_info().and_then(|info| info.retry_delay),
        request_id: None,
        attempts: 0,
    };
    let reading = Reading { mistrust: mistrust.is_some(), ..Reading::new(problem, origin, effect) };
    match mistrust {
        Some(found) if found.refused => {
            let problem = Problem { code: Code::Unauthenticated, ..reading.problem };
            Reading { class: Class::Refused, problem, ..reading }
        }
        _ => reading,
    }
}

fn is_connect_error(status: &Status) -> bool {
    let mut source = status.source();
    while let Some(error) = source {
        if error.is::<tonic::ConnectError>() {
            return true;
        }
        source = error.source();
    }
    false
}

const fn code_name(code: Code) -> &'static str {
    match code {
        Code::Ok => "OK",
        Code::Cancelled => "CANCELLED",
        Code::Unknown => "UNKNOWN",
        Code::InvalidArgument => "INVALID_ARGUMENT",
        Code::DeadlineExceeded => "DEADLINE_EXCEEDED",
        Code::NotFound => "NOT_FOUND",
        Code::AlreadyExists => "ALREADY_EXISTS",
        Code::PermissionDenied => "PERMISSION_DENIED",
        Code::ResourceExhausted => "RESOURCE_EXHAUSTED",
        Code::FailedPrecondition => "FAILED_PRECONDITION",
        Code::Aborted => "ABORTED",
        Code::OutOfRange => "OUT_OF_RANGE",
        Code::Unimplemented => "UNIMPLEMENTED",
        Code::Internal => "INTERNAL",
        Code::Unavailable => "UNAVAILABLE",
        Code::DataLoss => "DATA_LOSS",
        Code::Unauthenticated => "UNAUTHENTICATED",
    }
}
