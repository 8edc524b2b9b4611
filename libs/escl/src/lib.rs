//! A client for document scanners that speak eSCL, which is also called AirScan (docs/administrator/scanners.md).
//!
//! [`Scanner::start`] begins a [`Job`], and [`Job::next`] returns its files until the paper ends or a [`Problem`]
//! stops it. [`stand_in`] is a scanner without hardware, for tests and demonstrations.
//!
//! Invariants:
//! - Every request goes to the host and port that the [`Scanner`] was given. Redirects are not followed, and the
//!   host in a job's `Location` is ignored.
//! - A job ends without a problem only if the scanner's status shows no fault afterwards.
//! - Every response has a limit of size and time. Files are passed on without being parsed.

mod capabilities;
mod job;
mod scanner;
pub mod stand_in;
mod status;
mod tls;
mod xml;

pub use capabilities::Capabilities;
pub use job::Job;
pub use scanner::{Patience, Scanner};

/// Where the paper lies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    Glass,
    Feeder,
    /// The feeder, scanning both sides of each sheet.
    Duplex,
}

/// What to scan. The scanner's nearest resolution and colour mode are used if it lacks these.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settings {
    /// `None` selects the feeder, or the glass if the feeder is empty.
    pub source: Option<Source>,
    pub dpi: u32,
    pub grey: bool,
}

/// The reason why a scan did not start or did not finish.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    #[error("the scanner does not answer: {0}")]
    Unreachable(String),
    /// The text is the SHA-256 of the certificate that the scanner has presented.
    #[error("the scanner's certificate has the fingerprint {0}, which is not the listed one")]
    Certificate(String),
    #[error("no eSCL scanner answers at this address: {0}")]
    NotAScanner(String),
    #[error("the scanner is busy")]
    Busy,
    #[error("the feeder is empty")]
    FeederEmpty,
    #[error("the paper is jammed")]
    Jam,
    /// The feeder took no sheet, several at once, or one of a wrong size.
    #[error("the feeder did not take a sheet properly")]
    Misfeed,
    #[error("the cover is open")]
    CoverOpen,
    #[error("the scanner lacks this source: {0:?}")]
    NoSource(Source),
    /// The job was cancelled at the scanner, or it ended with paper in the feeder.
    #[error("the scanner stopped before the last sheet")]
    Stopped,
    #[error("the scanner sent a file of more than {0} bytes")]
    TooLarge(usize),
    #[error("the scanner failed: {0}")]
    Failed(String),
}
