//! The log archive: a copy of the log entries applied between backups, which allows point-in-time restore.
//!
//! One node appends to the archive on the backup target every few seconds. Entries are stored in segments. A
//! segment's name contains its first and last index and the hash chain after its last entry. A node cannot
//! decrypt what it wrote, but the name still shows where the archive ends and whether it belongs to the
//! node's own history.
//!
//! A segment appears complete or not at all. In a directory, a small segment grows by being rewritten under a new
//! name with the same first index, after which the smaller version is deleted. A bucket gets only the new entries, as
//! a short segment of their own. When the segment closes, it is written once as a whole and replaces the short ones.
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

use super::{
    BackupError, Observer, Phase,
    crypt::{Identities, Recipients},
    manifest::Manifest,
    objects::{self, HashingWriter, Progress},
    sidecar::{Sidecar, Sidecars},
    target::{Folder, WorkLock},
};
use okno_storage::{
    error::StorageError,
    log::{EntryKind, LogEntry},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::{
    io::{ErrorKind, Read, Write},
    path::PathBuf,
    time::{Duration, Instant},
};
use uuid::Uuid;

const MAGIC: &[u8; 8] = b"OKNOSEG1";
const FORMAT: u32 = 1;
/// The size at which a segment is closed and a new one started, which bounds the cost of rewriting it.
pub const SEGMENT_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The age at which a segment is closed, which bounds the history lost with one damaged file.
pub const SEGMENT_AGE_MAX: Duration = Duration::from_secs(300);
/// The maximum number of entries read from the log at a time.
const ENTRIES: u64 = 1_024;
const ENTRIES_BYTES: usize = 1024 * 1024;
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

/// Lists the segments that begin at `from` or later: the current ones, and those that lie within a longer one.
pub(super) fn list(
    folder: &Folder,
    generation: u64,
    from: u64,
) -> Result<(Vec<SegmentName>, Vec<SegmentName>), BackupError> {
    let names = folder.medium().names_after(&folder.archive(generation), &format!("{from:020}"))?;
    Ok(arrange(names.iter().map(String::as_str)))
}

/// Sorts the segments among file names into the current ones and those that lie within a longer one.
pub(super) fn arrange<'a>(names: impl Iterator<Item = &'a str>) -> (Vec<SegmentName>, Vec<SegmentName>) {
    let mut found: Vec<SegmentName> = names.filter_map(SegmentName::parse).collect();
    found.sort_by_key(|name| (name.from, std::cmp::Reverse(name.to)));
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

/// The status of the archive after one [`Archiver::turn`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ArchiveStatus {
    /// The archive is up to date: it reaches this index, which covers everything applied when the turn began.
    CaughtUp(u64),
    /// There is no backup for the archive to start from. The first backup becomes due automatically.
    NoBackup,
    /// The next entries were truncated from the log before they were archived. The archive can resume only
    /// after a new backup.
    Gap { archived: u64, detail: String },
    /// This node has applied less than the archive or the newest backup contains, and must catch up first.
    Behind { archived: u64 },
}

/// The place in the open segment at which a file begins.
#[derive(Clone, Copy)]
struct Start {
    from: u64,
    before: [u8; 32],
    first_ms: i64,
    /// The offset of the first entry in the segment's body.
    offset: usize,
}

/// The segment that is still being appended to.
struct OpenSegment {
    start: Start,
    /// The first entry that is not on the target yet.
    unwritten: Option<Start>,
    last: Position,
    body: Vec<u8>,
    begun: Instant,
    /// The files on the target that hold the segment so far, each with its sidecar.
    files: Vec<Vec<PathBuf>>,
}

/// The writer of the log archive. It holds the lock for [`super::target::Work::Archive`] until it is dropped.
pub struct Archiver {
    folder: Folder,
    generation: u64,
    recipients: Recipients,
    lock: WorkLock,
    /// The position of the last archived entry; `None` until the archive has been matched against the node's
    /// history.
    end: Option<Position>,
    open: Option<OpenSegment>,
    /// The short segments that the last closed one replaced. They are deleted when the next one closes, so that a
    /// listing in progress finds one or the other.
    replaced: Vec<PathBuf>,
}

impl Archiver {
    pub fn new(folder: Folder, generation: u64, recipients: Recipients, lock: WorkLock) -> Self {
        Self { folder, generation, recipients, lock, end: None, open: None, replaced: Vec::new() }
    }

    /// Archives the entries applied since the previous call. After an error, the in-memory state is discarded
    /// and the next call rereads the target.
    pub fn turn(
        &mut self,
        source: &dyn LogSource,
        observer: &dyn Observer,
    ) -> Result<ArchiveStatus, BackupError> {
        let turn = self.try_turn(source, observer);
        if turn.is_err() {
            self.reset();
        }
        turn
    }

    fn try_turn(
        &mut self,
        source: &dyn LogSource,
        observer: &dyn Observer,
    ) -> Result<ArchiveStatus, BackupError> {
        let applied = source.applied();
        if self.end.is_none()
            && let Some(turn) = self.find_resume_point(source, applied)?
        {
            return Ok(turn);
        }
        let Some(mut end) = self.end else { return Ok(ArchiveStatus::CaughtUp(applied)) };
        while end.index < applied {
            observer.step("entries")?;
            let to = applied.min(end.index + ENTRIES);
            let entries = source.entries(end.index + 1, to + 1, ENTRIES_BYTES)?;
            let positions = source.positions(end.index, entries.len())?;
            if entries.first().is_none_or(|e| e.index != end.index + 1) || positions.len() != entries.len() {
                self.write(observer)?;
                self.reset();
                let detail = format!("entry {} was cut from the log before it was archived", end.index + 1);
                return Ok(ArchiveStatus::Gap { archived: end.index, detail });
            }
            for (entry, position) in entries.iter().zip(positions) {
                if entry.index != position.index {
                    return Err(BackupError::damaged("journal", format!("row {} is missing", entry.index)));
                }
                self.push(end, entry, position);
                end = position;
            }
            if self.open.as_ref().is_some_and(|open| open.body.len() >= SEGMENT_BYTES_MAX) {
                self.write(observer)?;
                self.close(observer)?;
            }
        }
        self.write(observer)?;
        self.end = Some(end);
        if self.open.as_ref().is_some_and(|open| open.begun.elapsed() >= SEGMENT_AGE_MAX) {
            self.close(observer)?;
        }
        Ok(ArchiveStatus::CaughtUp(end.index))
    }

    /// Discards the in-memory state, so that the next turn rereads the target.
    pub fn reset(&mut self) {
        self.end = None;
        self.open = None;
    }

    /// Finds the position from which to continue and stores it in `end`. Returns a status instead if
    /// archiving cannot continue now.
    ///
    /// The archive normally continues after its last segment. If there is no segment, or the next entries
    /// were truncated from the log, it continues after the earliest later backup whose following entries are
    /// still in the log. That keeps as much history as possible restorable.
    fn find_resume_point(
        &mut self,
        source: &dyn LogSource,
        applied: u64,
    ) -> Result<Option<ArchiveStatus>, BackupError> {
        self.folder.medium().make_folder(&self.folder.archive(self.generation))?;
        let backups = super::manifest::readable(&self.folder)?;
        let mut backups: Vec<u64> =
            backups.iter().filter(|m| m.generation == self.generation).map(|m| m.index).collect();
        backups.sort_unstable();
        let Some(newest) = backups.last().copied() else { return Ok(Some(ArchiveStatus::NoBackup)) };
        let last = segments(&self.folder, self.generation)?.pop();
        let archived = last.as_ref().map_or(0, |name| name.to);
        if applied < archived.max(newest) {
            return Ok(Some(ArchiveStatus::Behind { archived }));
        }
        if let Some(name) = last {
            let position = position_at(source, archived)?;
            if !hex::encode(position.chain).starts_with(&name.chain) {
                return Err(BackupError::damaged(
                    self.folder.archive(self.generation).join(name.text()).display().to_string(),
                    "does not end in this node's history: another cluster writes there, or this node's data are wrong",
                ));
            }
            self.remove_outdated(source)?;
            if archived == applied || log_contains(source, archived + 1)? {
                self.end = Some(position);
                return Ok(None);
            }
            if newest <= archived {
                let detail = format!("entry {} was cut from the log before it was archived", archived + 1);
                return Ok(Some(ArchiveStatus::Gap { archived, detail }));
            }
        }
        let mut begin = newest;
        for index in backups.into_iter().filter(|index| *index > archived) {
            if index == applied || log_contains(source, index + 1)? {
                begin = index;
                break;
            }
        }
        self.end = Some(position_at(source, begin)?);
        Ok(None)
    }

    /// Deletes the outdated, smaller versions of segments that a crash left behind. One of another history stays as evidence.
    fn remove_outdated(&self, source: &dyn LogSource) -> Result<(), BackupError> {
        let (folder, generation) = (&self.folder, self.generation);
        let (_, outdated) = list(folder, generation, 0)?;
        let sidecars =
            if outdated.is_empty() { Sidecars::default() } else { Sidecars::list(folder, generation)? };
        let mut paths = Vec::new();
        for name in outdated {
            if hex::encode(position_at(source, name.to)?.chain).starts_with(&name.chain) {
                paths.push(folder.archive(generation).join(name.text()));
                paths.extend(sidecars.of(&name).iter().map(|one| one.path(folder, generation)));
            }
        }
        folder.medium().remove(&paths)
    }

    fn push(&mut self, before: Position, entry: &LogEntry, position: Position) {
        let start = Start { from: entry.index, before: before.chain, first_ms: position.time_ms, offset: 0 };
        let open = self.open.get_or_insert_with(|| OpenSegment {
            start,
            unwritten: None,
            last: position,
            body: Vec::new(),
            begun: Instant::now(),
            files: Vec::new(),
        });
        open.unwritten.get_or_insert(Start { offset: open.body.len(), ..start });
        let kind = match entry.kind {
            EntryKind::Normal => 0,
            EntryKind::Configuration => 1,
        };
        open.body.extend_from_slice(&entry.index.to_be_bytes());
        open.body.extend_from_slice(&entry.term.to_be_bytes());
        open.body.push(kind);
        open.body.extend_from_slice(&position.time_ms.to_be_bytes());
        let length = u32::try_from(entry.data.len()).expect("entries are bounded far below 4 GiB");
        open.body.extend_from_slice(&length.to_be_bytes());
        open.body.extend_from_slice(&entry.data);
        open.last = position;
    }

    /// Durably writes the open segment's new entries, if it has any.
    fn write(&mut self, observer: &dyn Observer) -> Result<(), BackupError> {
        let Some(mut open) = self.open.take() else { return Ok(()) };
        if let Some(unwritten) = open.unwritten.take() {
            if self.folder.medium().is_bucket() {
                let short = self.store(&open, unwritten, observer)?;
                open.files.push(short);
            } else {
                let longer = self.store(&open, open.start, observer)?;
                self.folder.medium().remove(&std::mem::replace(&mut open.files, vec![longer]).concat())?;
            }
        }
        self.open = Some(open);
        Ok(())
    }

    /// Ends the open segment, whose entries must all be written. If they lie in several files, one replaces them.
    pub(super) fn close(&mut self, observer: &dyn Observer) -> Result<(), BackupError> {
        let Some(open) = self.open.take().filter(|open| open.files.len() > 1) else { return Ok(()) };
        self.store(&open, open.start, observer)?;
        self.folder.medium().remove(&std::mem::replace(&mut self.replaced, open.files.concat()))
    }

    /// Writes the entries of `open` from `start` on as one file. Returns its path, and that of its sidecar.
    fn store(
        &mut self,
        open: &OpenSegment,
        start: Start,
        observer: &dyn Observer,
    ) -> Result<Vec<PathBuf>, BackupError> {
        let header = SegmentHeader {
            format: FORMAT,
            cluster: self.folder.cluster,
            generation: self.generation,
            from: start.from,
            to: open.last.index,
            chain_before: hex::encode(start.before),
            chain: hex::encode(open.last.chain),
            first_ms: start.first_ms,
            last_ms: open.last.time_ms,
        };
        let name = SegmentName {
            from: start.from,
            to: open.last.index,
            chain: header.chain[..16].to_owned(),
            encrypted: !self.recipients.is_empty(),
        };
        let text = serde_json::to_vec(&header).expect("plain values have a JSON form");
        let length = u32::try_from(text.len()).expect("a header has a few hundred bytes");
        let mut hash = Sha256::new();
        let parts: [&[u8]; 4] = [MAGIC, &length.to_be_bytes(), &text, &open.body[start.offset..]];
        observer.step("segment")?;
        let path = self.folder.archive(self.generation).join(name.text());
        let io = BackupError::io(&path);
        let staged = HashingWriter::new(self.folder.medium().stage(&self.lock.temporary(), &path)?);
        let mut seal = self.recipients.seal(staged).map_err(&io)?;
        for part in parts {
            hash.update(part);
            seal.write_all(part).map_err(&io)?;
        }
        seal.write_all(&hash.finalize()).map_err(&io)?;
        let HashingWriter { into: staged, hash, bytes } = seal.finish().map_err(&io)?;
        staged.sync()?;
        observer.step("segment written")?;
        self.lock.confirm()?;
        staged.commit()?;
        observer.step("segment in place")?;
        let sidecar = Sidecar {
            segment: name,
            chain_before: header.chain_before[..16].to_owned(),
            last_ms: header.last_ms,
            recipients: self.recipients.name(),
            stored: (bytes, objects::sum(hash)),
        };
        let written = sidecar.write(&self.folder, self.generation);
        let written = written.inspect_err(|error| tracing::warn!(%error, "a segment has no sidecar"));
        Ok([path.clone()].into_iter().chain(written).collect())
    }
}

/// Returns true if the log still contains the entry at `index`.
fn log_contains(source: &dyn LogSource, index: u64) -> Result<bool, BackupError> {
    let found = source.entries(index, index + 1, 1)?;
    Ok(found.first().is_some_and(|entry| entry.index == index))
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

/// Reads the archived entries that follow `after` (an index and its hash chain), segment by segment, up to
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
        if header.from == at + 1 && header.chain_before != chain {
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
