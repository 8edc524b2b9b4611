//! The contract of the signer's socket, and its client.
//!
//! Keys never enter a node or a connector: they ask a process of its own, which a region may replace by certified
//! means. [`contract`] is what travels (in words: docs/operator/signer.md), [`Signer`] is how Rust asks.

mod client;
pub mod contract;
mod upload;

pub use client::{Error, Signer};
pub use contract::{Algorithm, Reason, Refusal, Verified};
pub use upload::signature_der;

/// GOST R 34.11-2012 of 256 bits, computed in this process, in the order of bytes that `DigestValue` has.
pub fn streebog256(content: &[u8]) -> [u8; 32] {
    use streebog::Digest as _;
    streebog::Streebog256::digest(content).into()
}
