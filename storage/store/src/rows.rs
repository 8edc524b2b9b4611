//! The frozen formats of the row values that apply writes. The key formats are in `keys`.
//!
//! As in `schema`, a struct here never changes once it is released.

use crate::{
    codec::{self, corrupt, kind},
    commit::{Commit, CommitId, EntityKey, MemberRecord, Message, MessageKey, Record, RecordTag},
    error::StorageError,
    hash::sha256,
    level, schema,
    state::{HashedEvents, JournalEntry, RememberedRequest},
};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_bytes::Bytes as Raw;
use uuid::Uuid;

const VERSION: u16 = 1;

fn frame_own<T: Serialize>(kind: u16, value: &T) -> Result<Vec<u8>, StorageError> {
    codec::frame_own(kind, VERSION, value)
}

fn payload<'a, T: Deserialize<'a>>(
    what: &'static str,
    bytes: &'a [u8],
    kind: u16,
) -> Result<T, StorageError> {
    let (_version, payload) = codec::unframe_own(what, bytes, kind, VERSION)?;
    codec::decode(what, payload)
}

/// The id and log index of an entity's last commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Head {
    pub id: CommitId,
    pub index: u64,
}

/// The size of a root row's fixed prefix: the head's term, counter and index (8 bytes each) and the record's
/// type and version (2 bytes each). The body follows. It avoids bincode because every commit writes a root
/// and every activation reads one.
const ROOT_PREFIX: usize = 28;

pub(crate) fn root(head: Head, tag: RecordTag, body: &[u8]) -> Vec<u8> {
    let mut out = codec::open_frame(ROOT_PREFIX + body.len());
    for number in [head.id.term, head.id.counter, head.index] {
        out.extend_from_slice(&number.to_be_bytes());
    }
    out.extend_from_slice(&tag.kind.to_be_bytes());
    out.extend_from_slice(&tag.version.to_be_bytes());
    out.extend_from_slice(body);
    codec::finish_frame(&mut out, RecordTag { kind: kind::ROOT, version: VERSION });
    out
}

pub(crate) fn parse_root(bytes: &Bytes) -> Result<(Head, Record), StorageError> {
    let (_version, payload) = codec::unframe_own("entity root", bytes, kind::ROOT, VERSION)?;
    let (prefix, body) = payload
        .split_first_chunk::<ROOT_PREFIX>()
        .ok_or_else(|| corrupt("entity root", "shorter than its fixed part"))?;
    let number = |at: usize| prefix[at..at + 8].iter().fold(0u64, |n, b| n << 8 | u64::from(*b));
    let short = |at: usize| u16::from_be_bytes([prefix[at], prefix[at + 1]]);
    let head = Head { id: CommitId { term: number(0), counter: number(8) }, index: number(16) };
    let tag = RecordTag { kind: short(24), version: short(26) };
    Ok((head, Record { tag, body: bytes.slice_ref(body) }))
}

/// The metadata of a journal row. The events follow it, encoded exactly as in the commit.
#[derive(Serialize, Deserialize)]
struct JournalV1<'a> {
    term: u64,
    outcome: u8,
    time_ms: i64,
    /// The entity key, or empty if the entry is not a commit.
    entity: &'a str,
    commit: (u64, u64),
    principal: &'a str,
    workstation: &'a str,
    rest: [u8; 32],
    chain: [u8; 32],
    /// H(events), stored only if the row omits the original events.
    events: Option<[u8; 32]>,
}

/// The fields that version 2 of a journal row adds to the metadata. Only rows with events use version 2.
#[derive(Serialize, Deserialize)]
struct JournalV2 {
    /// How many milliseconds before the row's replicated time the commit was decided, for example by an
    /// offline office.
    earlier_ms: i64,
    request: Option<[u8; 16]>,
}

const JOURNAL_VERSION_2: u16 = 2;
/// The version of a redacted row. It has the metadata of version 2 with H(events), and the events that stay.
const JOURNAL_VERSION_REDACTED: u16 = 3;

/// The data from which one log entry's journal row is encoded.
pub(crate) struct JournalRow<'a> {
    pub term: u64,
    pub outcome_code: u8,
    pub time_ms: i64,
    /// The replicated feature level.
    pub level: u32,
    pub commit: Option<&'a Commit>,
    pub rest: [u8; 32],
    pub chain: [u8; 32],
    pub events: [u8; 32],
    /// The encoded events of an applied commit, or empty if the row omits them.
    pub section: &'a [u8],
}

/// Encodes a journal row: the metadata's length (4 bytes), the metadata, and the events section.
pub(crate) fn journal(facts: &JournalRow<'_>) -> Result<Vec<u8>, StorageError> {
    let origin = facts.commit.and_then(|c| c.origin.as_ref());
    let v1 = JournalV1 {
        term: facts.term,
        outcome: facts.outcome_code,
        time_ms: facts.time_ms,
        entity: facts.commit.map_or("", |c| c.entity.as_str()),
        commit: facts.commit.map_or((0, 0), |c| (c.id.term, c.id.counter)),
        principal: origin.map_or("", |o| &o.principal),
        workstation: origin.map_or("", |o| &o.workstation),
        rest: facts.rest,
        chain: facts.chain,
        events: facts.section.is_empty().then_some(facts.events),
    };
    let mut out = codec::open_frame(256 + facts.section.len());
    let length_at = out.len();
    out.extend_from_slice(&[0; 4]);
    // A redaction finds a remembered reply by its request id, also if the commit had no events.
    let is_remembered =
        facts.level >= level::REPLIES_REDACTED && origin.is_some_and(|origin| origin.request.is_some());
    let second = is_remembered || !facts.section.is_empty() && facts.level >= level::REQUESTS_IN_JOURNAL;
    if second {
        let v2 = JournalV2 {
            earlier_ms: facts.commit.map_or(0, |commit| facts.time_ms.saturating_sub(commit.time_ms)),
            request: origin
                .and_then(|origin| origin.request.as_ref())
                .map(|request| request.key.id.into_bytes()),
        };
        codec::encode_into(&mut out, &(v1, v2))?;
    } else {
        codec::encode_into(&mut out, &v1)?;
    }
    let length = u32::try_from(out.len() - length_at - 4).unwrap_or(u32::MAX);
    out[length_at..length_at + 4].copy_from_slice(&length.to_be_bytes());
    out.extend_from_slice(facts.section);
    codec::finish_frame(
        &mut out,
        RecordTag { kind: kind::JOURNAL, version: if second { JOURNAL_VERSION_2 } else { VERSION } },
    );
    Ok(out)
}

/// Encodes `row` with other events, beside the hash of its original ones.
pub(crate) fn redacted_journal(row: &JournalEntry, events: &[Record]) -> Result<Vec<u8>, StorageError> {
    let v1 = JournalV1 {
        term: row.term,
        outcome: row.outcome_code,
        time_ms: row.time_ms,
        entity: row.entity.as_ref().map_or("", EntityKey::as_str),
        commit: (row.commit.term, row.commit.counter),
        principal: &row.principal,
        workstation: &row.workstation,
        rest: row.rest,
        chain: row.chain,
        events: Some(row.events_hash()),
    };
    let v2 = JournalV2 {
        earlier_ms: row.time_ms.saturating_sub(row.decided_ms),
        request: row.request.map(Uuid::into_bytes),
    };
    let mut metadata = Vec::new();
    codec::encode_into(&mut metadata, &(v1, v2))?;
    let mut out = codec::open_frame(256);
    out.extend_from_slice(&u32::try_from(metadata.len()).unwrap_or(u32::MAX).to_be_bytes());
    out.extend_from_slice(&metadata);
    schema::encode_events(&mut out, events)?;
    codec::finish_frame(&mut out, RecordTag { kind: kind::JOURNAL, version: JOURNAL_VERSION_REDACTED });
    Ok(out)
}

pub(crate) fn parse_journal(index: u64, bytes: &Bytes) -> Result<JournalEntry, StorageError> {
    const WHAT: &str = "journal row";
    let (version, payload) = codec::unframe_own(WHAT, bytes, kind::JOURNAL, JOURNAL_VERSION_REDACTED)?;
    let (length, rest) = payload.split_first_chunk::<4>().ok_or_else(|| corrupt(WHAT, "no length"))?;
    let (facts, section) = rest
        .split_at_checked(u32::from_be_bytes(*length) as usize)
        .ok_or_else(|| corrupt(WHAT, "facts are longer than the row"))?;
    let (v1, v2): (JournalV1<'_>, JournalV2) = if version >= JOURNAL_VERSION_2 {
        codec::decode(WHAT, facts)?
    } else {
        (codec::decode(WHAT, facts)?, JournalV2 { earlier_ms: 0, request: None })
    };
    let redacted = version == JOURNAL_VERSION_REDACTED;
    let section = bytes.slice_ref(section);
    let events =
        if redacted || v1.events.is_none() { schema::decode_events(WHAT, &section)? } else { Vec::new() };
    let entity = match v1.entity {
        "" => None,
        text => Some(EntityKey::parse(text).map_err(|e| corrupt(WHAT, e.to_string()))?),
    };
    Ok(JournalEntry {
        index,
        term: v1.term,
        outcome_code: v1.outcome,
        time_ms: v1.time_ms,
        decided_ms: v1.time_ms.saturating_sub(v2.earlier_ms),
        request: v2.request.map(Uuid::from_bytes),
        entity,
        commit: CommitId { term: v1.commit.0, counter: v1.commit.1 },
        principal: v1.principal.to_owned(),
        workstation: v1.workstation.to_owned(),
        events,
        rest: v1.rest,
        hashed: v1.events.map_or(HashedEvents::Section(section), HashedEvents::Hash),
        redacted,
        chain: v1.chain,
    })
}

/// Returns a journal row's events section, if it is the one that the hash chain covers.
pub(crate) fn hashed_events(index: u64, bytes: &Bytes) -> Result<Option<Bytes>, StorageError> {
    let hash = parse_journal(index, bytes)?.events_hash();
    let (_version, payload) = codec::unframe_own("journal row", bytes, kind::JOURNAL, u16::MAX)?;
    let split = payload.split_first_chunk::<4>();
    let section = split.and_then(|(length, rest)| rest.get(u32::from_be_bytes(*length) as usize..));
    Ok(section.filter(|section| sha256(&[section]) == hash).map(|section| bytes.slice_ref(section)))
}

#[derive(Serialize, Deserialize)]
struct MessageRowV1<'a> {
    hops: u16,
    /// The key of the request being responded to: target, source, term, counter and place.
    answers: Option<(&'a str, &'a str, u64, u64, u16)>,
    kind: u16,
    version: u16,
    #[serde(borrow)]
    body: &'a Raw,
}

pub(crate) fn message(message: &Message) -> Result<Vec<u8>, StorageError> {
    frame_own(
        kind::MESSAGE,
        &MessageRowV1 {
            hops: message.hops,
            answers: message
                .answers
                .as_ref()
                .map(|k| (k.target.as_str(), k.source.as_str(), k.commit.term, k.commit.counter, k.place)),
            kind: message.record.tag.kind,
            version: message.record.tag.version,
            body: Raw::new(&message.record.body),
        },
    )
}

pub(crate) fn parse_message(key: MessageKey, bytes: &Bytes) -> Result<Message, StorageError> {
    let v1: MessageRowV1<'_> = payload("message", bytes, kind::MESSAGE)?;
    let entity = |text: &str| EntityKey::parse(text).map_err(|e| corrupt("message", e.to_string()));
    let answers = match v1.answers {
        Some((target, source, term, counter, place)) => Some(MessageKey {
            target: entity(target)?,
            source: entity(source)?,
            commit: CommitId { term, counter },
            place,
        }),
        None => None,
    };
    let record =
        Record { tag: RecordTag { kind: v1.kind, version: v1.version }, body: bytes.slice_ref(v1.body) };
    Ok(Message { key, hops: v1.hops, answers, record })
}

/// A stored dead letter: the reason, the time, and the original outbox row.
#[derive(Serialize, Deserialize)]
struct DeadLetterV1<'a> {
    reason: &'a str,
    time_ms: i64,
    #[serde(borrow)]
    message: &'a Raw,
}

pub(crate) fn dead_letter(reason: &str, time_ms: i64, row: &[u8]) -> Result<Vec<u8>, StorageError> {
    frame_own(kind::DEAD_LETTER, &DeadLetterV1 { reason, time_ms, message: Raw::new(row) })
}

pub(crate) fn parse_dead_letter(
    key: MessageKey,
    bytes: &Bytes,
) -> Result<(Message, String, i64), StorageError> {
    let v1: DeadLetterV1<'_> = payload("dead letter", bytes, kind::DEAD_LETTER)?;
    Ok((parse_message(key, &bytes.slice_ref(v1.message))?, v1.reason.to_owned(), v1.time_ms))
}

#[derive(Serialize, Deserialize)]
struct RequestRowV1<'a> {
    hash: [u8; 32],
    index: u64,
    kind: u16,
    version: u16,
    #[serde(borrow)]
    body: &'a Raw,
}

pub(crate) fn request(hash: &[u8; 32], index: u64, reply: &Record) -> Result<Vec<u8>, StorageError> {
    let body = Raw::new(&reply.body);
    frame_own(
        kind::REQUEST,
        &RequestRowV1 { hash: *hash, index, kind: reply.tag.kind, version: reply.tag.version, body },
    )
}

pub(crate) fn parse_request(bytes: &Bytes) -> Result<RememberedRequest, StorageError> {
    let v1: RequestRowV1<'_> = payload("remembered request", bytes, kind::REQUEST)?;
    let reply =
        Record { tag: RecordTag { kind: v1.kind, version: v1.version }, body: bytes.slice_ref(v1.body) };
    Ok(RememberedRequest { hash: v1.hash, reply, index: v1.index })
}

/// The stored applied position: index, term, hash chain and replicated time.
#[derive(Serialize, Deserialize)]
pub(crate) struct MarkV1(pub u64, pub u64, pub [u8; 32], pub i64);

pub(crate) fn mark(mark: &MarkV1) -> Result<Vec<u8>, StorageError> {
    frame_own(kind::MARK, mark)
}

pub(crate) fn parse_mark(bytes: &[u8]) -> Result<MarkV1, StorageError> {
    payload("applied mark", bytes, kind::MARK)
}

/// The stored commit index and raft configuration state, as of the last apply batch.
#[derive(Serialize, Deserialize)]
pub(crate) struct NodeMarkV1<'a>(pub u64, #[serde(borrow)] pub &'a Raw);

pub(crate) fn node_mark(commit: u64, conf_state: &[u8]) -> Result<Vec<u8>, StorageError> {
    frame_own(kind::NODE_MARK, &NodeMarkV1(commit, Raw::new(conf_state)))
}

pub(crate) fn parse_node_mark(bytes: &Bytes) -> Result<(u64, Bytes), StorageError> {
    let NodeMarkV1(commit, conf_state) = payload("commit mark", bytes, kind::NODE_MARK)?;
    Ok((commit, bytes.slice_ref(conf_state)))
}

pub(crate) fn quarantine(reason: &str) -> Result<Vec<u8>, StorageError> {
    frame_own(kind::QUARANTINE, &reason)
}

pub(crate) fn parse_quarantine(bytes: &[u8]) -> Result<String, StorageError> {
    payload("quarantine", bytes, kind::QUARANTINE)
}

pub(crate) fn level(level: u32) -> Result<Vec<u8>, StorageError> {
    frame_own(kind::LEVEL, &level)
}

pub(crate) fn parse_level(bytes: &[u8]) -> Result<u32, StorageError> {
    payload("feature level", bytes, kind::LEVEL)
}

/// The stored founding record: the cluster id, and each member's node id, incarnation and address.
#[derive(Serialize, Deserialize)]
struct FoundingV1<'a>([u8; 16], #[serde(borrow)] Vec<(u64, [u8; 16], &'a str)>);

pub(crate) fn founding(cluster: Uuid, members: &[MemberRecord]) -> Result<Vec<u8>, StorageError> {
    let members =
        members.iter().map(|m| (m.node_id, *m.incarnation.as_bytes(), m.peer_address.as_str())).collect();
    frame_own(kind::FOUNDING, &FoundingV1(*cluster.as_bytes(), members))
}

pub(crate) fn parse_founding(bytes: &[u8]) -> Result<(Uuid, Vec<MemberRecord>), StorageError> {
    let FoundingV1(cluster, members) = payload("founding", bytes, kind::FOUNDING)?;
    let members = members
        .into_iter()
        .map(|(node_id, incarnation, address)| MemberRecord {
            node_id,
            incarnation: Uuid::from_bytes(incarnation),
            peer_address: address.to_owned(),
        })
        .collect();
    Ok((Uuid::from_bytes(cluster), members))
}
