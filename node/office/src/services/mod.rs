//! The gRPC services of an office server (ADR 0021): the middleware, sessions and handlers of `okno-api` over the office's replica.
//!
//! Invariants:
//!
//! - Data that the replica lacks is reported as `LINE_NEEDED`, never as not found.
//! - No plain text is written outside the encrypted store.
//! - A file stays on disk until the cluster has committed it.

mod routing;
mod security_log;
mod serve;
mod upload;

pub use routing::Routing;
pub use serve::{Services, ServicesConfig, is_declined};
