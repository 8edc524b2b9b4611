//! Converts between domain types and durable records. No other module of this crate depends on the encoding.
//!
//! A record is a tag (record type and schema version) and a body; storage adds a length and a checksum.
//! [`RecordKind::number`] is the only place that assigns record type numbers. The body is the domain value in
//! bincode with variable-length integers.
//!
//! The version is the feature level at which the record was written, except that 1 stands for all levels up
//! to the first release. A struct is extended with fields marked [`Since`]. An enum is extended at its end,
//! and each new variant declares the level from which it may be written (`Entity::level`, `Message::level`).
//! Golden files of every version ever written must always decode (rule "frozen formats").
//!
//! [`Since`]: okno_domain::since::Since

use bincode::Options;
use bytes::Bytes;
use okno_domain::{level::BASE, registry::Kind, since};
use okno_storage::{
    commit::{COMMIT_BYTES_MAX, CommitId, EntityKey, Record, RecordTag, TimerKey},
    level,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// The schema version of records that are unchanged since the first release, and of all records written below
/// feature level 4.
pub const FIRST_VERSION: u16 = 1;

/// Returns the schema version of records written at a feature level.
fn version_at(level: u32) -> u16 {
    if level <= BASE { FIRST_VERSION } else { u16::try_from(level).unwrap_or(u16::MAX) }
}

/// Returns the feature level of a schema version, or `None` if no release up to this one writes that version.
fn level_of(version: u16) -> Option<u32> {
    match u32::from(version) {
        1 => Some(BASE),
        level => (level > BASE && level <= level::known()).then_some(level),
    }
}

/// The type of a record. Each entity kind has its own root, part, event and reply types; the others are
/// shared by all kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RecordKind {
    Root(Kind),
    Part(Kind),
    Event(Kind),
    Reply(Kind),
    /// A message between entities.
    Message,
    /// A refusal stored as the reply to its request.
    Refusal,
    /// The timers an entity has set: the reserved part [`TIMERS_PART`].
    Timers,
    /// The root, event and reply of system entities (`sys/…`).
    SystemRoot,
    SystemEvent,
    SystemReply,
    /// A power event: [`crate::sys::PowerNote`].
    PowerNote,
    /// A payload stored beside an entity (`okno_domain::entity::BodyWrite`): its SHA-256, then the unmodified
    /// bytes.
    Body,
    /// The head of a node's security log: [`crate::sys::TrailHead`].
    TrailHead,
    /// The event of a redaction: [`crate::erasure::Progress`] and a digest.
    Redaction,
    /// A signed checkpoint of the journal: [`crate::checkpoints::CheckpointNote`].
    Checkpoint,
}

impl RecordKind {
    /// Returns the stable record type number: `0x100 + 16 × entity kind number + offset`. The offset is 0 for
    /// a root, 1 for a part, 2 for an event and 3 for a reply; kind 0 holds the shared types. Numbers below
    /// `0x100` belong to storage. Never reuse a number.
    pub const fn number(self) -> u16 {
        const fn of(kind: Kind, place: u16) -> u16 {
            0x100 + 16 * kind.number() as u16 + place
        }
        match self {
            Self::Root(kind) => of(kind, 0),
            Self::Part(kind) => of(kind, 1),
            Self::Event(kind) => of(kind, 2),
            Self::Reply(kind) => of(kind, 3),
            Self::Message => 0x100,
            Self::Refusal => 0x101,
            Self::Timers => 0x102,
            Self::SystemRoot => 0x103,
            Self::SystemEvent => 0x104,
            Self::SystemReply => 0x105,
            Self::PowerNote => 0x106,
            Self::Body => 0x107,
            Self::TrailHead => 0x108,
            Self::Redaction => 0x10E,
            Self::Checkpoint => 0x109,
        }
    }

    /// Returns the tag of this record type in its first-release schema version.
    pub const fn tag(self) -> RecordTag {
        RecordTag { kind: self.number(), version: FIRST_VERSION }
    }
}

/// An error from decoding a record.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CodecError {
    #[error("record type {found} where {expected} was expected")]
    WrongType { expected: u16, found: u16 },
    #[error("record type {kind} of schema version {version} is newer than this binary knows")]
    Newer { kind: u16, version: u16 },
    #[error("record type {kind} cannot be decoded: {detail}")]
    Malformed { kind: u16, detail: String },
}

/// The reason why a value cannot be encoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unwritable {
    /// The value exceeds the maximum commit size.
    TooLarge,
    /// The value uses a field or variant that requires feature level `needed`.
    Level { needed: u32 },
}

fn options() -> impl Options {
    // The limit stops a corrupt length from causing a huge allocation. No record is larger than its commit.
    bincode::DefaultOptions::new().with_varint_encoding().with_limit(COMMIT_BYTES_MAX as u64)
}

/// Encodes a value in the format of the given feature level.
pub fn encode_at<T: Serialize + ?Sized>(
    record_kind: RecordKind,
    level: u32,
    value: &T,
) -> Result<Record, Unwritable> {
    let body = write(COMMIT_BYTES_MAX, level, Vec::with_capacity(256), value)?;
    Ok(Record { tag: RecordTag { kind: record_kind.number(), version: version_at(level) }, body })
}

/// Encodes a type that is unchanged since the first release. Returns `None` if it exceeds the maximum commit
/// size.
pub fn encode<T: Serialize + ?Sized>(record_kind: RecordKind, value: &T) -> Option<Record> {
    encode_at(record_kind, BASE, value).ok()
}

fn write<T: Serialize + ?Sized>(
    bytes_max: usize,
    level: u32,
    mut head: Vec<u8>,
    value: &T,
) -> Result<Bytes, Unwritable> {
    let before = head.len();
    // With a limit, bincode would traverse the value twice.
    let written = since::write_at(level, || options().with_no_limit().serialize_into(&mut head, value));
    match written {
        since::Written { needed: Some(needed), .. } => Err(Unwritable::Level { needed }),
        since::Written { value: Ok(()), .. } if head.len() - before <= bytes_max => Ok(Bytes::from(head)),
        since::Written { .. } => Err(Unwritable::TooLarge),
    }
}

/// Decodes any version ever written into the current type.
pub fn decode<T: DeserializeOwned>(record_kind: RecordKind, record: &Record) -> Result<T, CodecError> {
    if record.tag.kind != record_kind.number() {
        return Err(CodecError::WrongType { expected: record_kind.number(), found: record.tag.kind });
    }
    let level = level_of(record.tag.version)
        .ok_or(CodecError::Newer { kind: record.tag.kind, version: record.tag.version })?;
    since::read_at(level, || decode_body(record_kind.number(), &record.body))
}

/// Returns true for the event `DocumentAdded` of a case, without decoding its texts. A body begins with the number of
/// its variant.
pub fn adds_document(event: &Record) -> bool {
    event.tag.kind == RecordKind::Event(Kind::Case).number() && event.body.first() == Some(&0)
}

fn decode_body<T: DeserializeOwned>(kind: u16, body: &[u8]) -> Result<T, CodecError> {
    options().deserialize(body).map_err(|error| CodecError::Malformed { kind, detail: error.to_string() })
}

/// Encodes a payload for storage: its SHA-256, then the unmodified bytes.
pub fn encode_payload(body: &[u8]) -> Bytes {
    let mut decode_payload = Vec::with_capacity(32 + body.len());
    decode_payload.extend_from_slice(&okno_domain::exchange::sha256(body));
    decode_payload.extend_from_slice(body);
    Bytes::from(decode_payload)
}

/// Returns the bytes of a stored payload after verifying their SHA-256.
pub fn decode_payload(record: &Record) -> Result<Bytes, CodecError> {
    let kind = RecordKind::Body.number();
    let malformed = |detail: &str| CodecError::Malformed { kind, detail: detail.into() };
    if record.tag.kind != kind {
        return Err(CodecError::WrongType { expected: kind, found: record.tag.kind });
    }
    if record.tag.version != FIRST_VERSION {
        return Err(CodecError::Newer { kind, version: record.tag.version });
    }
    if record.body.len() < 32 {
        return Err(malformed("no hash"));
    }
    let bytes = record.body.slice(32..);
    if okno_domain::exchange::sha256(&bytes) != record.body[..32] {
        return Err(malformed("the bytes are not those of the hash"));
    }
    Ok(bytes)
}

/// Name of the part that lists an entity's timers; domain part names never begin with this byte.
pub const TIMERS_PART: &[u8] = b"\x01timers";

/// One timer in the reserved part; the entity is known from the part's key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct TimerV1 {
    name: String,
    due_ms: i64,
    generation: CommitId,
}

/// Encodes the reserved timers part. It maps each name to its due time and generation, so that resetting a
/// timer deletes exactly the old row.
pub fn encode_timers(timers: &[TimerKey]) -> Option<Record> {
    let rows: Vec<TimerV1> = timers
        .iter()
        .map(|t| TimerV1 { name: t.name.clone(), due_ms: t.due_ms, generation: t.generation })
        .collect();
    encode(RecordKind::Timers, &rows)
}

pub fn decode_timers(entity: &EntityKey, record: &Record) -> Result<Vec<TimerKey>, CodecError> {
    let rows: Vec<TimerV1> = decode(RecordKind::Timers, record)?;
    Ok(rows
        .into_iter()
        .map(|t| TimerKey {
            due_ms: t.due_ms,
            entity: entity.clone(),
            name: t.name,
            generation: t.generation,
        })
        .collect())
}

/// The format byte that starts a message forwarded between nodes. A new format gets a new number and is sent
/// only once the feature level guarantees that every member can read it.
const WIRE_FORM: u8 = 1;

/// The format of a forwarded entity call from feature level 4 on: this byte, the level (four bytes,
/// big-endian), and the call encoded at that level.
const WIRE_FORM_LEVEL: u8 = 6;

/// The format of a call with trace context: this byte, the length of the trace, the trace, and the call.
const WIRE_FORM_TRACED: u8 = 2;

/// The format in which nodes report their attached workstations to the leader (`okno.peer.v1.Attendance`).
/// The node handles it, not the gateway.
pub const WIRE_FORM_ATTENDANCE: u8 = 4;

/// The format of a membership change forwarded to the leader: this byte, then a message in format 1. The
/// response is plain format 1. The node handles it, not the gateway.
pub const WIRE_FORM_MEMBERS: u8 = 5;

/// The format in which nodes report contacts with office servers to the leader, from feature level 8 on: this
/// byte, then a list of [`crate::office::Contact`] in format 1. The node handles it, not the gateway.
pub const WIRE_FORM_OFFICES: u8 = 7;

/// Prepends trace context to the output of [`encode_wire`]. A trace that is empty or longer than 255 bytes is
/// omitted.
pub fn with_trace(payload: Bytes, trace: &str) -> Bytes {
    let Some(length) = u8::try_from(trace.len()).ok().filter(|length| *length > 0) else { return payload };
    let mut traced = Vec::with_capacity(2 + trace.len() + payload.len());
    traced.extend_from_slice(&[WIRE_FORM_TRACED, length]);
    traced.extend_from_slice(trace.as_bytes());
    traced.extend_from_slice(&payload);
    Bytes::from(traced)
}

/// Splits a traced payload into the trace and the call.
fn split_trace(bytes: &[u8]) -> Option<(&str, &[u8])> {
    let (trace, payload) = bytes
        .strip_prefix(&[WIRE_FORM_TRACED])?
        .split_first()
        .and_then(|(length, rest)| rest.split_at_checked(usize::from(*length)))?;
    Some((std::str::from_utf8(trace).ok()?, payload))
}

/// Returns the trace context of a forwarded call, if it has one.
pub fn trace_of(bytes: &[u8]) -> Option<&str> {
    split_trace(bytes).map(|(trace, _)| trace)
}

/// The limit of a forwarded call. It is twice the commit size, so that an oversized command is refused by the entity
/// rather than lost in transit.
const WIRE_BYTES_MAX: usize = 2 * COMMIT_BYTES_MAX;

/// Encodes a call between two gateways in the format of the given feature level.
pub fn encode_wire_at<T: Serialize>(level: u32, value: &T) -> Result<Bytes, Unwritable> {
    let mut head = Vec::with_capacity(512);
    if level <= BASE {
        head.push(WIRE_FORM);
    } else {
        head.push(WIRE_FORM_LEVEL);
        head.extend_from_slice(&level.to_be_bytes());
    }
    write(WIRE_BYTES_MAX, level, head, value)
}

/// Encodes a message between nodes in the first-release format. Returns `None` if it is too large to send.
pub fn encode_wire<T: Serialize>(value: &T) -> Option<Bytes> {
    encode_wire_at(BASE, value).ok()
}

pub fn decode_wire<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    let malformed = |detail: String| CodecError::Malformed { kind: 0, detail };
    let bytes = split_trace(bytes).map_or(bytes, |(_, payload)| payload);
    let (form, rest) = bytes.split_first().ok_or_else(|| malformed("empty".into()))?;
    let (level, body) = match *form {
        WIRE_FORM => (BASE, rest),
        WIRE_FORM_LEVEL => {
            let (level, body) = rest.split_first_chunk().ok_or_else(|| malformed("no level".into()))?;
            (u32::from_be_bytes(*level), body)
        }
        form => return Err(CodecError::Newer { kind: 0, version: u16::from(form) }),
    };
    if level > level::known() {
        return Err(CodecError::Newer { kind: 0, version: version_at(level) });
    }
    since::read_at(level, || options().with_limit(WIRE_BYTES_MAX as u64).deserialize(body))
        .map_err(|error| malformed(error.to_string()))
}

/// The format of requests about channel deliveries ([`crate::channels::wire`]).
const WIRE_FORM_CHANNELS: u8 = 3;

/// Encodes a request or response about channel deliveries. Returns `None` if it is too large to send.
pub fn encode_channels<T: Serialize>(value: &T) -> Option<Bytes> {
    let mut body = Vec::with_capacity(256);
    body.push(WIRE_FORM_CHANNELS);
    options().serialize_into(&mut body, value).ok()?;
    Some(Bytes::from(body))
}

/// Decodes a request or response about channel deliveries. Returns `None` if the bytes are in another format.
pub fn decode_channels<T: DeserializeOwned>(bytes: &[u8]) -> Option<Result<T, CodecError>> {
    bytes.strip_prefix(&[WIRE_FORM_CHANNELS]).map(|body| decode_body(0, body))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_travels_before_a_call_and_is_no_part_of_it() {
        let plain = encode_wire(&(7_u64, "seven")).expect("small");
        assert_eq!(trace_of(&plain), None);
        let traced = with_trace(plain.clone(), "00-abc-def-01");
        assert_eq!((traced[0], trace_of(&traced)), (2, Some("00-abc-def-01")));
        assert_eq!(decode_wire::<(u64, String)>(&traced).expect("readable"), (7, "seven".into()));
        for unfit in ["", &"x".repeat(256)] {
            assert_eq!(with_trace(plain.clone(), unfit), plain, "left out");
        }
        for cut in 0..traced.len() {
            assert!(decode_wire::<(u64, String)>(&traced[..cut]).is_err(), "cut at {cut}");
        }
    }
}
