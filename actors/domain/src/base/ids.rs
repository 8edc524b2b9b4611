//! The identities of entities, callers and tickets. Ids are derived from request ids, so a retry produces the same ones.

use crate::kind::Kind;
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::fmt;
use uuid::{Builder, Uuid};

/// Returns the `n`-th id derived from a request, a name-based UUID (version 8) using SHA-256.
pub fn derived(request_id: Uuid, n: u32) -> Uuid {
    let mut hash = Sha256::new();
    hash.update(b"okno/derived/1");
    hash.update(request_id.as_bytes());
    hash.update(n.to_be_bytes());
    from_digest(&hash.finalize())
}

/// Returns the creation time of a UUIDv7 in Unix milliseconds, or `None` for any other UUID version.
pub fn request_time_ms(id: Uuid) -> Option<i64> {
    (id.get_version_num() == 7).then(|| {
        let bytes = id.as_bytes();
        bytes[..6].iter().fold(0, |ms, byte| ms << 8 | i64::from(*byte))
    })
}

/// Returns the id of the case that a request opens. A request is identified by principal and request id
/// together, so two principals that happen to use the same request id open two cases.
pub fn case_id(principal: &Principal, request_id: Uuid) -> String {
    let mut hash = Sha256::new();
    hash.update(b"okno/case/1");
    hash.update(request_id.as_bytes());
    hash.update(principal.kind.as_bytes());
    hash.update([0]);
    hash.update(principal.id.as_bytes());
    from_digest(&hash.finalize()).to_string()
}

/// Returns the id of the case that its `owner` calls `key`.
pub fn keyed_case_id(owner: &Principal, key: &str) -> String {
    case_id(owner, from_digest(&Sha256::new().chain_update(b"okno/case-key/1").chain_update(key).finalize()))
}

/// Returns the receipt code of a case that was opened before the cluster had its key ([`crate::secret`]).
pub(crate) fn unkeyed_receipt_code(case_id: &str) -> String {
    let digest = Sha256::new().chain_update(b"okno/receipt/1").chain_update(case_id.as_bytes()).finalize();
    let number = digest[..8].iter().fold(0_u64, |sum, byte| sum << 8 | u64::from(*byte));
    format!("{:06}", number % 1_000_000)
}

fn from_digest(digest: &[u8]) -> Uuid {
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&digest[..16]);
    Builder::from_custom_bytes(bytes).into_uuid()
}

/// Identifies an entity by its kind and its id within that kind.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct EntityRef {
    pub kind: Kind,
    pub id: String,
}

impl fmt::Display for EntityRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.kind.name(), self.id)
    }
}

/// The caller's identity, as established by its certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Principal {
    /// The kind of identity: operator, workstation, kiosk, board, connector, portal, auditor, admin or node.
    pub kind: String,
    pub id: String,
}

/// The caller and workstation that issued a command. It is recorded with every step (R-C2).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    pub principal: Principal,
    /// Workstation id, or empty.
    pub workstation: String,
}

/// Identifies a ticket within its office's queue.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TicketRef {
    /// The office's local date on which the ticket was issued.
    pub day: Date,
    /// The prefix and three digits, e.g. "А015".
    pub number: String,
}

impl TicketRef {
    /// Returns the name of the ticket's part.
    pub fn part_name(&self) -> String {
        format!("ticket:{}:{}", self.day, self.number)
    }
}
