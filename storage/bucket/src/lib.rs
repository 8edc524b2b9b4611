//! S3-compatible object storage for backups and old scans (ADR 0025).
//!
//! A [`Bucket`] is a blocking client on top of `object_store`. Every call ends within the configured time-out, and
//! every failure is a [`BucketError`] that names its cause.
//!
//! The library uses explicit credentials only. It reads them from one file, reads no environment variable, and sends
//! all requests through one HTTP client that can connect only to the configured server.

mod client;
pub mod cold;
mod credentials;
mod error;
mod probe;
mod settings;
#[cfg(feature = "stand-in")]
pub mod stand_in;
mod transfer;
mod transport;

pub use client::{Bucket, Condition, Listing, Object, Version};
pub use error::BucketError;
pub use probe::PROBES;
pub use settings::BucketSection;
pub use transfer::{Download, PART_BYTES, Upload};

/// Returns the wall-clock time in milliseconds since the Unix epoch.
fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}
