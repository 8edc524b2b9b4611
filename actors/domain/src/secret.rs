//! The cluster's secret key, and the values that are derived from it.
//!
//! A node draws the key once, at feature level [`crate::level::ACCESS`]. The directory stores it, so every
//! node, backup and office server has the same one. No method returns it, and it is never printed.

use hmac::{Hmac, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;
use std::fmt;
use uuid::Builder;

/// The number of different receipt codes.
pub const RECEIPT_CODES: u32 = 1_000_000;

/// The bytes of a secret key. Its `Debug` form hides them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyBytes([u8; 32]);

impl From<[u8; 32]> for KeyBytes {
    fn from(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }
}

impl KeyBytes {
    pub const fn expose(&self) -> &[u8; 32] {
        &self.0
    }
}

impl fmt::Debug for KeyBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("<hidden>")
    }
}

/// The cluster's key and the time at which it was stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterKey {
    bytes: KeyBytes,
    since_ms: i64,
}

impl ClusterKey {
    pub const fn new(bytes: KeyBytes, since_ms: i64) -> Self {
        Self { bytes, since_ms }
    }

    /// Returns the receipt code of a new case. A retry gets the same code, in the cluster and in an office.
    pub fn receipt_code(&self, case_id: &str) -> u32 {
        let number = u128::from_be_bytes(self.derive("receipt", case_id.as_bytes()));
        (number % u128::from(RECEIPT_CODES)) as u32
    }

    /// Returns the id that stands for a case in a message to an external system. A message that was accepted
    /// before the key existed has none, because it may already have been sent under the case id.
    pub fn case_alias(&self, case_id: &str, accepted_ms: i64) -> Option<String> {
        let alias = || Builder::from_custom_bytes(self.derive("alias", case_id.as_bytes())).into_uuid();
        (!case_id.is_empty() && accepted_ms >= self.since_ms).then(|| alias().to_string())
    }

    /// Returns the id of the case that had this number in an office's previous system.
    pub fn imported_case_id(&self, office: &str, old_number: &str) -> String {
        let name = format!("{office}\0{}", crate::case::import::number_words(old_number).join("-"));
        Builder::from_custom_bytes(self.derive("import", name.as_bytes())).into_uuid().to_string()
    }

    /// Returns the hash by which the audit trail names a search term, as 32 hexadecimal digits.
    pub fn search_hash(&self, term: &[u8]) -> String {
        format!("{:032x}", u128::from_be_bytes(self.derive("search", term)))
    }

    /// Returns the first half of the HMAC-SHA-256 of `data`. Each purpose gets unrelated values.
    fn derive(&self, purpose: &str, data: &[u8]) -> [u8; 16] {
        let mac = Hmac::<Sha256>::new_from_slice(&self.bytes.0).expect("HMAC takes a key of any length");
        let tag = mac.chain_update(purpose).chain_update([0]).chain_update(data).finalize().into_bytes();
        std::array::from_fn(|at| tag[at])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CASE: &str = "a470480c-46cf-8d6b-8487-9e59d918ae33";

    fn key(byte: u8) -> ClusterKey {
        ClusterKey::new([byte; 32].into(), 1_000)
    }

    /// Receipts, external systems and the audit trail retain these values, so they must never change.
    #[test]
    fn derived_values_are_pinned_and_depend_on_the_key() {
        assert_eq!(key(7).receipt_code(CASE), 758_293);
        assert_eq!(key(7).case_alias(CASE, 1_000).as_deref(), Some("6bdce9e3-d69d-87ff-842a-bfb24d24c98c"));
        assert_eq!(key(7).search_hash(b"term"), "fec8fa40dd472f79a676a2e25cf1e983");
        assert_ne!(key(8).receipt_code(CASE), key(7).receipt_code(CASE));
        assert_ne!(key(8).case_alias(CASE, 1_000), key(7).case_alias(CASE, 1_000));
        assert_ne!(key(8).search_hash(b"term"), key(7).search_hash(b"term"));
    }

    #[test]
    fn a_message_from_before_the_key_keeps_its_id() {
        assert_eq!(key(7).case_alias(CASE, 999), None);
        assert_eq!(key(7).case_alias("", 1_000), None);
    }

    #[test]
    fn the_key_is_not_printed() {
        assert_eq!(format!("{:?}", key(7)), "ClusterKey { bytes: <hidden>, since_ms: 1000 }");
    }
}
