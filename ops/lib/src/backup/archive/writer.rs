//! The writer of the log archive. It needs no lock: segments hold only committed entries, so a second writer only
//! repeats data.
//!
//! In a directory, a small segment grows by being written again under a new name with the same first index, after which
//! the smaller version is deleted. A bucket gets only the new entries, as a short segment of their own. When the segment
//! closes, it is written once as a whole and replaces the short ones.
//!
//! Invariants: a segment is created, and never overwritten. It is deleted only when a longer one covers it durably.

use super::{
    FORMAT, LogSource, MAGIC, Position, SEGMENT_BYTES_MAX, SegmentHeader, SegmentName, list, position_at,
};
use crate::backup::{
    BackupError, Observer,
    crypt::Recipients,
    manifest,
    objects::{self, HashingWriter},
    sidecar::{Sidecar, Sidecars},
    target::{Folder, sync_folder},
};
use okno_storage::log::{EntryKind, LogEntry};
use sha2::{Digest, Sha256};
use std::{
    io::Write,
    path::PathBuf,
    time::{Duration, Instant},
};

/// The age at which a segment is closed, which bounds the history lost with one damaged file.
const SEGMENT_AGE_MAX: Duration = Duration::from_secs(300);
/// The maximum number of entries read from the log at a time.
const ENTRIES: u64 = 1_024;
const ENTRIES_BYTES: usize = 1024 * 1024;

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

pub struct Archiver {
    folder: Folder,
    generation: u64,
    recipients: Recipients,
    /// For a restored cluster, the last entry of its predecessor. The archive may begin there, without a backup.
    continues: Option<u64>,
    /// The first index of a segment that was seen, or 0. Older segments are not listed.
    known: u64,
    /// The position of the last archived entry; `None` until the archive has been matched against the node's
    /// history.
    end: Option<Position>,
    open: Option<OpenSegment>,
    /// The short segments that the last closed one replaced. They are deleted when the next one closes, so that a
    /// listing in progress finds one or the other.
    replaced: Vec<PathBuf>,
}

impl Archiver {
    pub fn new(folder: Folder, generation: u64, recipients: Recipients) -> Self {
        let (continues, known, replaced) = Default::default();
        Self { folder, generation, recipients, continues, known, end: None, open: None, replaced }
    }

    /// Gives the writer what its node knows already: where its cluster began, and the first index of a recent segment.
    pub fn knowing(self, continues: Option<u64>, known: u64) -> Self {
        Self { continues, known, ..self }
    }

    /// Returns the last index that this writer has archived, or found archived.
    pub fn end(&self) -> Option<u64> {
        self.end.map(|end| end.index)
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
        let (mut current, mut covered) = list(&self.folder, self.generation, self.known)?;
        if current.is_empty() && self.known > 0 {
            (current, covered) = list(&self.folder, self.generation, 0)?;
        }
        // Readers list only from the last segment that they saw, so no segment may grow past another writer's.
        if current.iter().chain(&covered).any(|name| self.is_of_another_writer(name)) {
            self.reset();
        }
        self.known = current.last().map_or(0, |last| last.from);
        if self.end.is_none()
            && let Some(turn) = self.find_resume_point(source, applied, current.last(), &covered)?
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
                return Ok(gap_after(end.index));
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

    /// Returns true for a segment that has entries of this writer's open segment or later ones, and that it did not write.
    fn is_of_another_writer(&self, name: &SegmentName) -> bool {
        let Some(open) = &self.open else { return self.end.is_some_and(|end| name.to > end.index) };
        name.to >= open.start.from && !open.files.iter().any(|paths| paths[0].ends_with(name.text()))
    }

    /// Finds the position from which to continue and stores it in `end`. Returns a status instead if
    /// archiving cannot continue now.
    ///
    /// The archive normally continues after its `last` segment. If there is no segment, or the next entries
    /// were truncated from the log, it continues after the earliest later backup whose following entries are
    /// still in the log. That keeps as much history as possible restorable.
    fn find_resume_point(
        &mut self,
        source: &dyn LogSource,
        applied: u64,
        last: Option<&SegmentName>,
        covered: &[SegmentName],
    ) -> Result<Option<ArchiveStatus>, BackupError> {
        let archived = last.map_or(0, |name| name.to);
        if applied < archived {
            return Ok(Some(ArchiveStatus::Behind { archived }));
        }
        let mut begin = None;
        let is_in_log =
            |after: u64| Ok::<_, BackupError>(after == applied || log_contains(source, after + 1)?);
        if let Some(name) = last {
            if !is_own_history(source, name)? {
                return Err(BackupError::damaged(
                    self.folder.archive(self.generation).join(name.text()).display().to_string(),
                    "does not end in this node's history: another cluster writes there, or this node's data are wrong",
                ));
            }
            self.remove_covered(source, covered)?;
            begin = is_in_log(archived)?.then_some(archived);
        }
        if begin.is_none() {
            let backups = manifest::readable(&self.folder)?.into_iter();
            let backups = backups.filter(|one| one.generation == self.generation).map(|one| one.index);
            let mut starts = Vec::from_iter(backups.chain(self.continues));
            starts.sort_unstable();
            let Some(newest) = starts.last().copied() else { return Ok(Some(ArchiveStatus::NoBackup)) };
            if applied < newest {
                return Ok(Some(ArchiveStatus::Behind { archived }));
            }
            for start in starts.into_iter().filter(|start| *start > archived) {
                if is_in_log(start)? {
                    begin = Some(start);
                    break;
                }
            }
            if begin.is_none() {
                return Ok(Some(gap_after(archived.max(newest))));
            }
        }
        self.folder.prepare()?;
        self.end = begin.map(|index| position_at(source, index)).transpose()?;
        Ok(None)
    }

    /// Deletes segments that lie within a longer one. One of another history stays as evidence.
    fn remove_covered(&self, source: &dyn LogSource, covered: &[SegmentName]) -> Result<(), BackupError> {
        let (folder, generation) = (&self.folder, self.generation);
        let Some(first) = covered.first() else { return Ok(()) };
        if !folder.medium().is_bucket() {
            // The writer of the longer one may not have got this far.
            sync_folder(&folder.archive(generation))?;
        }
        let (sidecars, mut paths) = (Sidecars::list_from(folder, generation, first.from)?, Vec::new());
        for name in covered {
            if is_own_history(source, name)? {
                paths.push(folder.archive(generation).join(name.text()));
                paths.extend(sidecars.of(name).iter().map(|one| one.path(folder, generation)));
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
    pub(in crate::backup) fn close(&mut self, observer: &dyn Observer) -> Result<(), BackupError> {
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
        let staged = HashingWriter::new(self.folder.stage(&path)?);
        let mut seal = self.recipients.seal(staged).map_err(&io)?;
        for part in parts {
            hash.update(part);
            seal.write_all(part).map_err(&io)?;
        }
        seal.write_all(&hash.finalize()).map_err(&io)?;
        let HashingWriter { into: staged, hash, bytes } = seal.finish().map_err(&io)?;
        staged.sync()?;
        observer.step("segment written")?;
        if !staged.commit_new()? {
            // Another writer has stored the same entries.
            return Ok(vec![path.clone()]);
        }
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

fn gap_after(archived: u64) -> ArchiveStatus {
    let detail = format!("entry {} was cut from the log before it was archived", archived + 1);
    ArchiveStatus::Gap { archived, detail }
}

fn is_own_history(source: &dyn LogSource, name: &SegmentName) -> Result<bool, BackupError> {
    Ok(hex::encode(position_at(source, name.to)?.chain).starts_with(&name.chain))
}

/// Returns true if the log still contains the entry at `index`.
fn log_contains(source: &dyn LogSource, index: u64) -> Result<bool, BackupError> {
    let found = source.entries(index, index + 1, 1)?;
    Ok(found.first().is_some_and(|entry| entry.index == index))
}
