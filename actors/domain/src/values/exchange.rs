//! The data that cases and integration channels exchange: requests, answers, inbound messages and their
//! bodies (R-I1, R-I2, R-C11).
//!
//! A body is the bytes sent to or received from an external system. It is stored once, by the entity that had
//! it first: a case stores what it sends, and a channel stores what its connectors submit. All others hold a
//! [`BodyRef`], which gives the holder, the body's number there, and the SHA-256 against which the bytes are
//! verified on every read.

use crate::{file_ref::FileId, ids::EntityRef, since::Since};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::fmt;

pub use crate::digest::{hex, sha256};

/// The maximum size of a body, in bytes. Three fit in one commit; larger bodies would need a store outside
/// the log.
pub const BODY_BYTES_MAX: usize = 64 * 1024;
pub use crate::validators::CODE_MAX;
/// The maximum length of a subject or external id, in characters.
pub const LINE_MAX: usize = 300;
/// The maximum length of a summary, reason or progress report, in characters.
pub const TEXT_MAX: usize = 2_000;
/// The maximum nesting depth of requests. A case's request has depth 0, and a subrequest that its connector
/// sends to another channel has depth 1.
pub const DEPTH_MAX: u8 = 3;
/// The maximum number of subrequests per request. Together with [`DEPTH_MAX`], it bounds how many bodies one
/// answer can refer to.
pub const SUBREQUESTS_MAX: usize = 8;
/// The maximum number of bodies an answer may refer to besides its own: those of failed attempts and of
/// subrequests. Deeper bodies that do not fit are retained forever rather than deleted too early.
pub const OTHERS_MAX: usize = 24;
/// The maximum number of files that an answer or inbound message may refer to. The same limit applies to the
/// files that a message accumulates while it waits.
pub const FILES_MAX: usize = 32;

/// The raw bytes of a message sent to or received from an external system. They are serialized as one byte
/// string, and hidden from logs because they contain personal data.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Content(pub Vec<u8>);

impl Content {
    pub fn sha256(&self) -> [u8; 32] {
        sha256(&self.0)
    }
}

impl fmt::Debug for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Bytes;
        impl de::Visitor<'_> for Bytes {
            type Value = Content;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }
            fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Content, E> {
                Ok(Content(bytes.to_vec()))
            }
            fn visit_byte_buf<E: de::Error>(self, bytes: Vec<u8>) -> Result<Content, E> {
                Ok(Content(bytes))
            }
        }
        deserializer.deserialize_byte_buf(Bytes)
    }
}

/// A reference to a stored body: its location, digest and size.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BodyRef {
    /// The entity in whose rows the body is stored.
    pub holder: EntityRef,
    /// The body's number within the holder. It is never reused.
    pub number: u64,
    pub sha256: [u8; 32],
    pub bytes: u32,
}

/// The error returned when a body that was read back differs from what was stored.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("body {number} of {holder} should be {expected}, and is {found}")]
pub struct BodyMismatch {
    pub holder: EntityRef,
    pub number: u64,
    pub expected: String,
    pub found: String,
}

impl BodyRef {
    pub fn of(holder: &EntityRef, number: u64, content: &Content) -> Self {
        Self {
            holder: holder.clone(),
            number,
            sha256: content.sha256(),
            // The size was already checked against BODY_BYTES_MAX.
            bytes: u32::try_from(content.0.len()).unwrap_or(u32::MAX),
        }
    }

    /// Verifies that `bytes` match the stored body's digest and size (R-I2).
    pub fn verify(&self, bytes: &[u8]) -> Result<(), BodyMismatch> {
        let found = sha256(bytes);
        if found == self.sha256 && usize::try_from(self.bytes) == Ok(bytes.len()) {
            return Ok(());
        }
        Err(BodyMismatch {
            holder: self.holder.clone(),
            number: self.number,
            expected: hex(&self.sha256),
            found: hex(&found),
        })
    }
}

/// A request to a channel's external system. It comes from a case, or from another channel as a subrequest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelRequest {
    /// Our message id, which the external system uses as the idempotency key. It is `<case>.<request>`, or
    /// `<id>.<n>` for a subrequest.
    pub id: String,
    /// The id of the case that the request is made for.
    pub case: String,
    /// The kind of request, as a code that the connector understands.
    pub kind: String,
    /// The ordering key, or empty. If the channel orders by key, requests with the same key are delivered in
    /// order.
    pub key: String,
    pub subject: String,
    pub body: BodyRef,
    /// The time after which an answer is no longer useful.
    pub expires_ms: Option<i64>,
    /// The nesting depth; see [`DEPTH_MAX`].
    pub depth: u8,
}

/// How a request ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The external system fulfilled the request.
    Answered,
    /// The external system rejected the request permanently.
    Rejected { reason: String },
    /// No answer arrived in time.
    Expired,
    /// A person discarded the request.
    Discarded { reason: String },
    /// The requester no longer needed the answer.
    Withdrawn,
    /// The channel did not accept the request. `reason` is a reason code.
    Refused { reason: String },
}

impl Outcome {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Answered => "answered",
            Self::Rejected { .. } => "rejected",
            Self::Expired => "expired",
            Self::Discarded { .. } => "discarded",
            Self::Withdrawn => "withdrawn",
            Self::Refused { .. } => "refused",
        }
    }

    /// Returns why the request was not answered, or an empty string if the outcome carries no reason.
    pub fn reason(&self) -> &str {
        match self {
            Self::Answered | Self::Expired | Self::Withdrawn => "",
            Self::Rejected { reason } | Self::Discarded { reason } | Self::Refused { reason } => reason,
        }
    }

    pub const fn is_answered(&self) -> bool {
        matches!(self, Self::Answered)
    }
}

/// The single, final answer to a [`ChannelRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelAnswer {
    /// The id of the request being answered.
    pub id: String,
    pub outcome: Outcome,
    /// A human-readable summary of the answer.
    pub summary: String,
    pub body: Option<BodyRef>,
    /// The bodies of failed attempts, of subrequests and of their answers, at most [`OTHERS_MAX`]. They are
    /// retained as long as the answer's own body.
    pub others: Vec<BodyRef>,
    /// The connector that answered. Empty if none did.
    pub connector: String,
    /// The files that the bodies refer to, at most twice [`FILES_MAX`]. The entity that retains the bodies
    /// also holds these files.
    #[serde(with = "Since::<7>")]
    pub files: Vec<FileId>,
}

/// An inbound message: one that an external system sent without being asked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboundMessage {
    /// The message's number within the channel.
    pub number: u64,
    /// The id that the sender gave the message.
    pub outside_id: String,
    /// The kind of message, as a code that the receiving process understands.
    pub kind: String,
    pub subject: String,
    pub body: BodyRef,
    pub received_ms: i64,
    /// The connector that submitted the message.
    pub connector: String,
    /// The files that the body refers to, at most [`FILES_MAX`].
    #[serde(with = "Since::<7>")]
    pub files: Vec<FileId>,
    /// True if the connector chose the case and a grant limits it, so that the case must check its reach.
    #[serde(with = "Since::<9>")]
    pub limited: bool,
}

/// Returns the id of the case that a message id belongs to.
pub fn case_of(id: &str) -> &str {
    id.split_once('.').map_or(id, |(case, _)| case)
}

/// Returns the id of the `n`-th request made within the request or case `id`.
pub fn child_id(id: &str, n: impl fmt::Display) -> String {
    format!("{id}.{n}")
}

/// Splits a request id into its parent's id and its number within the parent.
pub fn parent_of(id: &str) -> Option<(&str, u32)> {
    let (parent, n) = id.rsplit_once('.')?;
    Some((parent, n.parse().ok()?))
}

/// The content of one request in a request group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestBody {
    pub subject: String,
    /// The ordering key, or empty. If the channel orders by key, requests with the same key are delivered in
    /// order.
    pub key: String,
    pub body: Content,
}
