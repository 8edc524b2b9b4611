//! The cluster's secret key, and the values that are derived from it.
//!
//! A node draws the key once, at feature level [`crate::level::ACCESS`]. The directory stores it, so every
//! node, backup and office server has the same one. No method returns it, and it is never printed.

use crate::{digest::sha256, ids::TicketRef};
use hmac::{Hmac, KeyInit, Mac};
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
        let name = format!("{office}\0{}", crate::number::number_words(old_number).join("-"));
        Builder::from_custom_bytes(self.derive("import", name.as_bytes())).into_uuid().to_string()
    }

    /// Returns the hash by which the audit trail names a search term, as 32 hexadecimal digits.
    pub fn search_hash(&self, term: &[u8]) -> String {
        format!("{:032x}", u128::from_be_bytes(self.derive("search", term)))
    }

    /// Returns the hash under which a queue counts a visitor's network address or telephone number.
    pub fn visitor_hash(&self, text: &str) -> u64 {
        u128::from_be_bytes(self.derive("visitor", text.as_bytes())) as u64
    }

    /// Returns the six digits that confirm a telephone number, given its hash and the time of sending.
    pub fn phone_code(&self, office: &str, phone: u64, sent_ms: i64) -> String {
        let data = format!("{office} {phone} {sent_ms}");
        format!("{:06}", u128::from_be_bytes(self.derive("phone", data.as_bytes())) % 1_000_000)
    }

    /// Returns the secret by which a visitor opens a booking.
    pub fn booking_link(&self, office: &str, id: u64) -> String {
        self.link("booking", &format!("{office}.{id:x}"))
    }

    /// Returns the office and the id that a booking's link names, unless the link is forged.
    pub fn open_booking_link<'a>(&self, link: &'a str) -> Option<(&'a str, u64)> {
        let (office, id) = self.open_link("booking", link)?.rsplit_once('.')?;
        Some((office, u64::from_str_radix(id, 16).ok()?))
    }

    /// Returns the secret by which a visitor sees a ticket's place in the queue.
    pub fn place_link(&self, office: &str, ticket: &TicketRef) -> String {
        let mut number = ticket.number.chars();
        let prefix = number.next().map_or(0, u32::from);
        self.link("place", &format!("{office}.{}.{prefix}.{}", ticket.day, number.as_str()))
    }

    /// Returns the office and the ticket that a place's link names, unless the link is forged.
    pub fn open_place_link<'a>(&self, link: &'a str) -> Option<(&'a str, TicketRef)> {
        let mut parts = self.open_link("place", link)?.rsplitn(4, '.');
        let (digits, prefix) = (parts.next()?, char::from_u32(parts.next()?.parse().ok()?)?);
        let ticket = TicketRef { day: parts.next()?.parse().ok()?, number: format!("{prefix}{digits}") };
        Some((parts.next()?, ticket))
    }

    /// Appends a tag of 96 bits to a name, which is short enough for a text message.
    fn link(&self, purpose: &str, name: &str) -> String {
        format!("{name}.{:024x}", u128::from_be_bytes(self.derive(purpose, name.as_bytes())) >> 32)
    }

    fn open_link<'a>(&self, purpose: &str, link: &'a str) -> Option<&'a str> {
        let (name, _) = link.rsplit_once('.')?;
        // Comparing digests takes the same time however much of the tag is right.
        (sha256(self.link(purpose, name).as_bytes()) == sha256(link.as_bytes())).then_some(name)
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
    fn a_link_opens_only_unchanged_and_for_its_own_purpose() {
        let ticket = TicketRef { day: jiff::civil::date(2026, 3, 2), number: "А015".into() };
        let (booking, place) = (key(7).booking_link("mfc.1", 77), key(7).place_link("mfc.1", &ticket));
        assert_eq!(key(7).open_booking_link(&booking), Some(("mfc.1", 77)));
        assert_eq!(key(7).open_place_link(&place), Some(("mfc.1", ticket)));
        assert_eq!(key(8).open_booking_link(&booking), None);
        assert_eq!(key(7).open_booking_link(&place), None);
        assert_eq!(key(7).open_place_link(&place.replace(".015.", ".016.")), None);
        assert_eq!(key(7).open_booking_link(""), None);
    }

    #[test]
    fn the_key_is_not_printed() {
        assert_eq!(format!("{:?}", key(7)), "ClusterKey { bytes: <hidden>, since_ms: 1000 }");
    }
}
