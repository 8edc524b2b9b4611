//! The log archive: a copy of the log entries applied between backups, which allows point-in-time restore.
//!
//! Nodes append to the archive on the backup target every few seconds (`writer`). Entries are stored in segments. A
//! segment's name contains its first and last index and the hash chain after its last entry. A node cannot
//! decrypt what it wrote, but the name still shows where the archive ends and whether it belongs to the
//! node's own history.
//!
//! A segment appears complete or not at all, and never changes. Segments may overlap, because there may be several writers.
//!
//! The plaintext layout is as follows, with sizes in bytes and big-endian integers:
//!
//! ```text
//! segment: magic (8) · header length (4) · JSON header · entries · SHA-256 of all the above
//! entry:   index (8) · term (8) · kind (1) · replicated time (8) · length (4) · data
//! ```
//!
//! Invariant: segments are contiguous, or else readers report where the gap starts ([`check`], [`read`]). A
//! writer never leaves a gap silently: it resumes only after a new backup.

mod writer;

pub use writer::{ArchiveStatus, Archiver};

use super::{
    BackupError, Observer, Phase,
    crypt::Identities,
    manifest::Manifest,
    objects::{self, Progress},
    sidecar::Sidecars,
    target::{self, Folder},
};
use okno_storage::{
    error::StorageError,
    log::{EntryKind, LogEntry},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::{
    io::{ErrorKind, Read},
    path::PathBuf,
};
use uuid::Uuid;

const MAGIC: &[u8; 8] = b"OKNOSEG1";
const FORMAT: u32 = 1;
/// The size at which a segment is closed and a new one started, which bounds the cost of rewriting it.
pub const SEGMENT_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The maximum size of a segment file that is read into memory; a larger one is damaged. It leaves room for
/// encryption and for overshooting [`SEGMENT_BYTES_MAX`], since an entry is far smaller than a segment.
const FILE_BYTES_MAX: u64 = 2 * SEGMENT_BYTES_MAX as u64 + 1024 * 1024;
const ENTRY_PREFIX: usize = 29;

/// The state of the history after one log entry: its index, hash chain and time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Position {
    pub index: u64,
    pub chain: [u8; 32],
    /// The replicated time, in milliseconds since the Unix epoch.
    pub time_ms: i64,
}

/// Read access to the local node's log and journal, from which the archive is written.
pub trait LogSource: Send + Sync {
    /// The last applied index.
    fn applied(&self) -> u64;
    /// Returns the applied entries in `[from, to)`: at least one, and then more up to `bytes_max`. Returns
    /// none if they were truncated from the log.
    fn entries(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<LogEntry>, StorageError>;
    /// Returns the positions of up to `limit` consecutive entries that follow the index `after`.
    fn positions(&self, after: u64, limit: usize) -> Result<Vec<Position>, StorageError>;
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SegmentHeader {
    pub format: u32,
    pub cluster: Uuid,
    pub generation: u64,
    pub from: u64,
    pub to: u64,
    /// The hash chain before entry `from` and after entry `to`, in hexadecimal.
    pub chain_before: String,
    pub chain: String,
    /// The replicated time after entry `from` and after entry `to`.
    pub first_ms: i64,
    pub last_ms: i64,
}

/// The parsed file name of a segment.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SegmentName {
    pub from: u64,
    pub to: u64,
    /// The first 16 hexadecimal digits of the hash chain after entry `to`.
    pub chain: String,
    pub encrypted: bool,
}

impl SegmentName {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (text, encrypted) = match text.strip_suffix(".age") {
            Some(text) => (text, true),
            None => (text, false),
        };
        let mut parts = text.strip_suffix(".seg")?.splitn(3, '-');
        let (from, to, chain) = (parts.next()?, parts.next()?, parts.next()?);
        let name =
            Self { from: from.parse().ok()?, to: to.parse().ok()?, chain: chain.to_owned(), encrypted };
        (name.from > 0 && name.from <= name.to && chain.len() == 16).then_some(name)
    }

    pub fn text(&self) -> String {
        let end = if self.encrypted { ".age" } else { "" };
        format!("{:020}-{:020}-{}.seg{end}", self.from, self.to, self.chain)
    }
}

/// Returns the generations that have an archive, in ascending order.
pub fn generations(folder: &Folder) -> Result<Vec<u64>, BackupError> {
    let mut found: Vec<u64> = folder
        .medium()
        .names(&folder.path().join("archive"))?
        .iter()
        .filter_map(|name| name.parse().ok())
        .collect();
    found.sort_unstable();
    Ok(found)
}

/// Returns a generation's segments in log order, without those that lie within a longer one.
pub fn segments(folder: &Folder, generation: u64) -> Result<Vec<SegmentName>, BackupError> {
    Ok(list(folder, generation, 0)?.0)
}

/// Returns all of a generation's segments, including those that lie within a longer one.
pub fn all_segments(folder: &Folder, generation: u64) -> Result<Vec<SegmentName>, BackupError> {
    let (current, outdated) = list(folder, generation, 0)?;
    Ok([outdated, current].concat())
}

/// Returns the last segment. `known` is the first index of a segment that was seen earlier, or 0. It spares listing
/// the older ones, of which a year has a hundred thousand.
pub fn last_segment(
    folder: &Folder,
    generation: u64,
    known: u64,
) -> Result<Option<SegmentName>, BackupError> {
    match list(folder, generation, known)?.0.pop() {
        None if known > 0 => last_segment(folder, generation, 0),
        last => Ok(last),
    }
}

/// Lists the segments that begin at `from` or later: the current ones, and those that lie within a longer one. In a
/// directory, it adds those that begin earlier and reach `from`, because another writer's segment may still grow there.
pub(super) fn list(
    folder: &Folder,
    generation: u64,
    from: u64,
) -> Result<(Vec<SegmentName>, Vec<SegmentName>), BackupError> {
    let (medium, directory, from) = (folder.medium(), folder.archive(generation), format!("{from:020}"));
    let names = if medium.is_bucket() {
        medium.names_after(&directory, &from)?
    } else {
        let mut names = target::unsorted_names(&directory)?;
        names.retain(|name| name.split_once('-').is_some_and(|(_, to)| to >= from.as_str()));
        names
    };
    Ok(arrange(names.iter().map(String::as_str)))
}

/// Sorts the segments among file names into the current ones and those that lie within a longer one.
pub(super) fn arrange<'a>(names: impl Iterator<Item = &'a str>) -> (Vec<SegmentName>, Vec<SegmentName>) {
    let mut found: Vec<SegmentName> = names.filter_map(SegmentName::parse).collect();
    // The order is total, so that two writers never choose different ones of two equal segments.
    found.sort_by(|one, other| (one.from, other.to, one).cmp(&(other.from, one.to, other)));
    let mut reached = 0;
    found.into_iter().partition(|name| {
        let extends = name.to > reached;
        reached = reached.max(name.to);
        extends
    })
}

/// An archived log entry with its replicated time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Archived {
    pub entry: LogEntry,
    pub time_ms: i64,
}

pub(super) fn position_at(source: &dyn LogSource, index: u64) -> Result<Position, BackupError> {
    let found = source.positions(index.saturating_sub(1), 1)?;
    match found.first() {
        Some(position) if position.index == index => Ok(*position),
        _ => Err(BackupError::damaged("journal", format!("row {index} is missing"))),
    }
}

/// Reads and decrypts a whole segment and verifies its checksum and header. Returns the header and the
/// encoded entries.
fn load(
    folder: &Folder,
    generation: u64,
    name: &SegmentName,
    identities: &Identities,
) -> Result<(SegmentHeader, Vec<u8>), BackupError> {
    let path: PathBuf = folder.archive(generation).join(name.text());
    let location = path.display().to_string();
    let damaged = |detail: &str| BackupError::damaged(&location, detail);
    let file = folder.medium().read(&path, FILE_BYTES_MAX)?.ok_or_else(|| BackupError::missing(&path))?;
    let mut bytes = Vec::new();
    identities
        .open(&location, name.encrypted, &file[..])?
        .read_to_end(&mut bytes)
        .map_err(|error| damaged(&format!("cannot be decrypted: {error}")))?;
    let Some(body) = bytes.len().checked_sub(32).filter(|body| *body >= MAGIC.len() + 4) else {
        return Err(damaged("cut short"));
    };
    if Sha256::digest(&bytes[..body])[..] != bytes[body..] {
        return Err(damaged("does not match its SHA-256"));
    }
    if bytes[..MAGIC.len()] != MAGIC[..] {
        return Err(damaged("no segment begins here"));
    }
    let rest = &bytes[MAGIC.len()..body];
    let (length, rest) = rest.split_first_chunk::<4>().ok_or_else(|| damaged("cut short"))?;
    let text = rest.get(..u32::from_be_bytes(*length) as usize).ok_or_else(|| damaged("cut short"))?;
    #[derive(Deserialize)]
    struct Versioned {
        format: u32,
    }
    let bad = |error: serde_json::Error| damaged(&error.to_string());
    let Versioned { format } = serde_json::from_slice(text).map_err(bad)?;
    if format > FORMAT {
        return Err(BackupError::Newer { place: location.clone(), found: format, known: FORMAT });
    }
    let header: SegmentHeader = serde_json::from_slice(text).map_err(bad)?;
    if header.cluster != folder.cluster || header.generation != generation {
        return Err(damaged(&format!("of cluster {}, generation {}", header.cluster, header.generation)));
    }
    if (header.from, header.to) != (name.from, name.to) || !header.chain.starts_with(&name.chain) {
        return Err(damaged("says another place than its name"));
    }
    Ok((header, rest[text.len()..].to_vec()))
}

fn parse(header: &SegmentHeader, body: Vec<u8>, location: &str) -> Result<Vec<Archived>, BackupError> {
    let damaged = |detail: &str| BackupError::damaged(location, detail);
    let body = bytes::Bytes::from(body);
    let mut out = Vec::new();
    let mut at = 0;
    let mut next = header.from;
    while at < body.len() {
        let prefix = body.get(at..at + ENTRY_PREFIX).ok_or_else(|| damaged("an entry is cut short"))?;
        let number = |from: usize| prefix[from..from + 8].iter().fold(0_u64, |n, b| n << 8 | u64::from(*b));
        let (index, term, time) = (number(0), number(8), number(17));
        let kind = match prefix[16] {
            0 => EntryKind::Normal,
            1 => EntryKind::Configuration,
            _ => return Err(damaged("an entry of unknown kind")),
        };
        let length = u32::from_be_bytes([prefix[25], prefix[26], prefix[27], prefix[28]]) as usize;
        at += ENTRY_PREFIX;
        if index != next || body.len() - at < length {
            return Err(damaged("its entries do not follow one another"));
        }
        let data = body.slice(at..at + length);
        out.push(Archived { entry: LogEntry { index, term, kind, data }, time_ms: time.cast_signed() });
        at += length;
        next += 1;
    }
    if next != header.to + 1 {
        return Err(damaged("its last entries are missing"));
    }
    Ok(out)
}

/// Reads every segment of a generation, and compares it with its sidecar. An unencrypted segment is also verified against
/// its own checksum. Returns the number of segments, and each damaged one with a description, newest first.
pub fn scrub(
    folder: &Folder,
    generation: u64,
    progress: &mut Progress<'_>,
) -> Result<(u64, Vec<(PathBuf, String)>), BackupError> {
    let (mut count, mut damaged, sidecars) = (0, Vec::new(), Sidecars::list(folder, generation)?);
    for name in segments(folder, generation)?.into_iter().rev() {
        let location = folder.archive(generation).join(name.text());
        let read = objects::read_stored(folder, &location, progress)?;
        // The segment was pruned, or rewritten under a new name, after it was listed.
        if read.is_err() && folder.medium().stat(&location)?.is_none() {
            continue;
        }
        count += 1;
        let checked = match read {
            Ok(form) if form.0 == 0 || name.encrypted && !sidecars.allow(&name, &form) => Err(
                BackupError::damaged(location.display().to_string(), "does not match its SHA-256 as stored"),
            ),
            Ok(_) if name.encrypted => Ok(()),
            Ok(_) => load(folder, generation, &name, &Identities::default()).map(|_| ()),
            Err(detail) => Err(BackupError::damaged(location.display().to_string(), detail)),
        };
        match checked {
            Ok(()) | Err(BackupError::Newer { .. }) => {}
            Err(BackupError::Io { source, .. }) if source.kind() == ErrorKind::NotFound => {}
            Err(error @ BackupError::Damaged { .. }) => damaged.push((location, error.to_string())),
            Err(error) => return Err(error),
        }
    }
    Ok((count, damaged))
}

/// Reads the archived entries that follow `after` (an index and its hash chain, if that is known), segment by segment, up to
/// the first gap. `take` receives each segment's entries and returns whether to continue. Returns the last
/// index passed to `take`.
pub fn read(
    folder: &Folder,
    generation: u64,
    after: (u64, &str),
    identities: &Identities,
    observer: &dyn Observer,
    take: impl FnMut(SegmentHeader, Vec<Archived>) -> Result<bool, BackupError>,
) -> Result<u64, BackupError> {
    read_from(folder, (generation, 0), after, identities, observer, take)
}

/// Like [`read`]. `known` is the first index of a segment that was read earlier, which spares listing the older ones.
pub fn read_from(
    folder: &Folder,
    (generation, known): (u64, u64),
    after: (u64, &str),
    identities: &Identities,
    observer: &dyn Observer,
    mut take: impl FnMut(SegmentHeader, Vec<Archived>) -> Result<bool, BackupError>,
) -> Result<u64, BackupError> {
    let (mut at, mut chain) = (after.0, after.1.to_owned());
    let mut names = list(folder, generation, known)?.0;
    // In a bucket, a segment that begins earlier may have replaced the next ones.
    if known > 0 && names.iter().find(|name| name.to > at).is_none_or(|next| next.from > at + 1) {
        names = segments(folder, generation)?;
    }
    let last = names.last().map_or(0, |name| name.to);
    while let Some(name) = names.get(names.partition_point(|name| name.to <= at)).cloned() {
        if name.from > at + 1 {
            // The segments after the gap continue from a later backup.
            tracing::debug!(at, next = name.from, "the archive has a gap here");
            break;
        }
        observer.step("segment")?;
        observer.progress(Phase::Replay, at, last);
        let (header, body) = match load(folder, generation, &name, identities) {
            // A running archiver has replaced the segment by a longer one.
            Err(BackupError::Io { path, source }) if source.kind() == ErrorKind::NotFound => {
                names = segments(folder, generation)?;
                if names.contains(&name) || names.last().is_none_or(|newest| newest.to < name.to) {
                    return Err(BackupError::Io { path, source });
                }
                continue;
            }
            other => other?,
        };
        let location = name.text();
        if header.from == at + 1 && !chain.is_empty() && header.chain_before != chain {
            return Err(BackupError::damaged(
                location,
                "the hash chain before it is not the one it continues",
            ));
        }
        let entries = parse(&header, body, &location)?;
        (at, chain) = (header.to, header.chain.clone());
        if !take(header, entries)? {
            break;
        }
    }
    Ok(at)
}

/// Verifies every archived segment after a backup. Returns the highest index to which the backup can be
/// restored.
pub fn check(
    folder: &Folder,
    manifest: &Manifest,
    identities: &Identities,
    observer: &dyn Observer,
) -> Result<u64, BackupError> {
    read(folder, manifest.generation, (manifest.index, &manifest.chain), identities, observer, |_, _| {
        Ok(true)
    })
}
