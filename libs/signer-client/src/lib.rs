//! The protocol of the signer's socket, and its client.
//!
//! Keys never enter a node or a connector. These call a separate signer process, which a region may replace
//! with a certified product. [`contract`] defines the messages (described in docs/operator/signer.md), and
//! [`Signer`] is the Rust client.

mod client;
pub mod contract;
pub mod forms;

pub use client::{Error, Signer};
pub use contract::{Algorithm, Reason, Refusal, Verified};

/// Returns the binary form of a CMS signature given as DER, as PEM, or as bare base64 in lines (also in UTF-16, as
/// Windows writes text). Returns `None` if the file is none of these. Several signatures in one file become one with
/// all their signers. Nothing is verified.
pub fn signature_der(file: &[u8]) -> Option<Vec<u8>> {
    okno_ber::cms::merged(&okno_ber::armor::decode(file)?)
}

/// Computes the 256-bit GOST R 34.11-2012 digest in this process, in the byte order of `DigestValue`.
pub fn streebog256(content: &[u8]) -> [u8; 32] {
    use streebog::Digest as _;
    streebog::Streebog256::digest(content).into()
}
