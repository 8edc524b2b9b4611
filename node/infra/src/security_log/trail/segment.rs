//! The segments that a node can reach: their names, their listing, and reading lines from them.

use super::{Trail, at, line};
use crate::{
    error_chain,
    security_log::{FILE, SecurityLogError, chain},
};
use std::{
    collections::BTreeMap,
    fmt,
    fs::{self, File},
    io,
    os::unix::fs::{FileExt, MetadataExt},
    path::{Path, PathBuf},
    time::Duration,
};

/// The length of the hashes in a name, in hexadecimal digits.
const HASH_DIGITS: usize = 12;
/// The size of the first read when a line's length is unknown.
const PROBE_BYTES: u64 = 2048;
/// The longest line that is read. A longer run of bytes without a newline is damage.
const LINE_BYTES_MAX: u64 = 2 << 20;
/// How long a caller waits while another one lists the archive.
const ARCHIVE_WAIT: Duration = Duration::from_millis(500);

/// The name of a segment: `<node>-<time>-<sequence>-<hash>` of its first line. Names sort by node and then by age.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SegmentName {
    pub node: u64,
    pub first_ms: u64,
    pub first_sequence: u64,
    hash: String,
    /// Set for a copy that holds records which its node no longer has. It is the hash of the copy's last line.
    branch: Option<String>,
}

impl SegmentName {
    pub(super) fn of(node: u64, first_line: &[u8]) -> Option<Self> {
        let (first_sequence, first_ms) = line::start(first_line)?;
        Some(Self { node, first_ms, first_sequence, hash: short_hash(first_line), branch: None })
    }

    /// Parses a name. The name of a valid segment is safe to use as a file name.
    pub fn parse(text: &str) -> Option<Self> {
        let hash = |text: &str| {
            let valid = text.len() == HASH_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit());
            valid.then(|| text.to_owned())
        };
        let (text, branch) = match text.split_once("-cut-") {
            Some((text, branch)) => (text, Some(hash(branch)?)),
            None => (text, None),
        };
        let mut parts = text.splitn(4, '-');
        let mut number = || parts.next()?.parse().ok();
        let (node, first_ms, first_sequence) = (number()?, number()?, number()?);
        Some(Self { node, first_ms, first_sequence, hash: hash(parts.next()?)?, branch })
    }

    pub fn is_branch(&self) -> bool {
        self.branch.is_some()
    }

    pub(super) fn branch_at(&self, last_line: &[u8]) -> Self {
        Self { branch: Some(short_hash(last_line)), ..self.clone() }
    }

    /// Returns whether a segment of this name starts with `first_line`.
    pub(super) fn starts_with(&self, first_line: &[u8]) -> bool {
        Self::of(self.node, first_line)
            .is_some_and(|name| Self { branch: self.branch.clone(), ..name } == *self)
    }
}

impl fmt::Display for SegmentName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}-{}-{}", self.node, self.first_ms, self.first_sequence, self.hash)?;
        self.branch.as_ref().map_or(Ok(()), |branch| write!(f, "-cut-{branch}"))
    }
}

fn short_hash(line: &[u8]) -> String {
    chain::hash(line)[..HASH_DIGITS].to_owned()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// This node's own log, in the data directory.
    Own,
    Copy,
    /// Any node's directory in the archive.
    Archive,
}

#[derive(Debug, Clone)]
pub struct Segment {
    pub name: SegmentName,
    pub place: Place,
    pub path: PathBuf,
    /// The size of the complete lines. For the active file, it covers only synced lines.
    pub bytes: u64,
    pub last_sequence: u64,
    pub last_ms: u64,
}

/// The inode and the length that a file had when it was read.
type Stamp = (u64, u64);
/// Segments by path, each with the stamp of its file.
pub type Known = BTreeMap<PathBuf, (Stamp, Segment)>;

#[derive(Default)]
pub struct Listing {
    /// Sorted by name. A segment that is in several places appears once for each, the longest first.
    pub segments: Vec<Segment>,
    /// The files and directories that cannot be read, with the node whose records they hold.
    pub problems: Vec<(u64, String)>,
}

impl Listing {
    /// Returns the longest file of each segment.
    pub fn distinct(&self) -> Vec<&Segment> {
        let mut segments: Vec<&Segment> = self.segments.iter().collect();
        segments.dedup_by(|one, other| one.name == other.name);
        segments
    }

    pub fn find(&self, name: &SegmentName) -> Option<&Segment> {
        self.segments.iter().find(|segment| segment.name == *name)
    }
}

impl Trail {
    /// Lists this node's own files, its copies, and the archive if that can be reached.
    pub(super) fn list(&self) -> Result<Listing, SecurityLogError> {
        let mut listing = self.list_local()?;
        // A file is in the archive before it leaves the data directory, so this order misses none.
        let archive = &self.0.settings.archive;
        if !archive.as_os_str().is_empty() {
            let listed = match self.0.archived.try_lock_for(ARCHIVE_WAIT) {
                Some(mut known) => {
                    self.list_archive(&mut known, &mut listing).map_err(|error| error_chain(&error))
                }
                None => Err(format!("{} does not answer", archive.display())),
            };
            if let Err(reason) = listed {
                listing.problems.push((self.0.node, format!("the archive is not searched: {reason}")));
            }
        }
        listing.segments.sort_by(|one, other| (&one.name, other.bytes).cmp(&(&other.name, one.bytes)));
        Ok(listing)
    }

    /// Lists this node's own files and its copies, in no particular order.
    pub(super) fn list_local(&self) -> Result<Listing, SecurityLogError> {
        let (inner, mut listing) = (&*self.0, Listing::default());
        let mut known = inner.local.lock();
        let mut seen = Known::new();
        let mut add = |path: PathBuf, node, place, name, limit| match summarize(
            &known,
            &path,
            (node, place, name),
            limit,
        ) {
            Ok(Some((stamp, segment))) => {
                listing.segments.push(segment.clone());
                seen.insert(path, (stamp, segment));
            }
            Ok(None) => {}
            Err(error) => listing.problems.push((node, error_chain(&error))),
        };
        // The active file comes first, so that a rotation after it cannot hide it.
        inner.log.with_synced(|synced| {
            add(inner.data.join(FILE), inner.node, Place::Own, None, Some(synced.bytes))
        });
        for path in chain::rotated_files(&inner.data)? {
            add(path, inner.node, Place::Own, None, None);
        }
        for (name, path) in self.named("log")? {
            add(path, name.node, Place::Copy, Some(name), None);
        }
        *known = seen;
        Ok(listing)
    }

    fn list_archive(&self, known: &mut Known, listing: &mut Listing) -> Result<(), SecurityLogError> {
        let archive = &self.0.settings.archive;
        let mut seen = Known::new();
        for entry in fs::read_dir(archive).map_err(at(archive))? {
            let directory = entry.map_err(at(archive))?.path();
            let node = directory
                .file_name()
                .and_then(|name| name.to_str()?.strip_prefix("node-")?.split('_').next()?.parse().ok());
            let Some(node) = node else { continue };
            let files = match chain::rotated_files(&directory) {
                Ok(files) => files,
                Err(error) if node == self.0.node => return Err(error),
                // Another node's directory may be closed to this one, which has copies instead.
                Err(_) => continue,
            };
            for path in files {
                match summarize(known, &path, (node, Place::Archive, None), None) {
                    Ok(Some((stamp, segment))) => {
                        listing.segments.push(segment.clone());
                        seen.insert(path, (stamp, segment));
                    }
                    Err(error) if node == self.0.node => listing.problems.push((node, error_chain(&error))),
                    Ok(None) | Err(_) => {}
                }
            }
        }
        *known = seen;
        Ok(())
    }

    /// Lists the files in the trail's directory that have this extension.
    pub(super) fn named(&self, extension: &str) -> Result<Vec<(SegmentName, PathBuf)>, SecurityLogError> {
        let directory = &self.0.directory;
        let mut found = Vec::new();
        let entries = match fs::read_dir(directory) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(found),
            entries => entries.map_err(at(directory))?,
        };
        for entry in entries {
            let path = entry.map_err(at(directory))?.path();
            let stem = path.file_stem().filter(|_| path.extension().is_some_and(|found| found == extension));
            if let Some(name) = stem.and_then(|stem| SegmentName::parse(stem.to_str()?)) {
                found.push((name, path));
            }
        }
        Ok(found)
    }

    /// Opens a listed segment, following it if it was rotated or archived since. Returns `None` if it is gone.
    pub(super) fn reader(&self, segment: &Segment) -> Result<Option<Reader>, SecurityLogError> {
        if let Some(reader) = Reader::open_segment(segment)? {
            return Ok(Some(reader));
        }
        self.list()?.find(&segment.name).map_or(Ok(None), Reader::open_segment)
    }
}

/// Reads the first and the last line of a file, unless `known` has them. Returns `None` if the file is absent or
/// has no complete line.
fn summarize(
    known: &Known,
    path: &Path,
    (node, place, name): (u64, Place, Option<SegmentName>),
    limit: Option<u64>,
) -> Result<Option<(Stamp, Segment)>, SecurityLogError> {
    let stamp = match path.metadata() {
        Ok(found) => (found.ino(), found.len().min(limit.unwrap_or(u64::MAX))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(at(path)(error)),
    };
    if let Some(found) = known.get(path).filter(|(before, _)| *before == stamp) {
        return Ok(Some(found.clone()));
    }
    let Some(reader) = Reader::open(path, stamp.1)? else { return Ok(None) };
    let Some((offset, last)) = reader.line_before(reader.bytes)? else { return Ok(None) };
    let first = reader.line_at(0)?.unwrap_or_default();
    let name = name.or_else(|| SegmentName::of(node, &first)).filter(|name| name.starts_with(&first));
    let name = name.ok_or_else(|| reader.damaged("the first line was changed"))?;
    let (last_sequence, last_ms) =
        line::start(&last).ok_or_else(|| reader.damaged("the last line is not a record"))?;
    let bytes = offset + last.len() as u64 + 1;
    Ok(Some((stamp, Segment { name, place, path: path.to_owned(), bytes, last_sequence, last_ms })))
}

/// An open file of which only the first `bytes` are read.
pub struct Reader {
    file: File,
    path: PathBuf,
    pub bytes: u64,
}

impl Reader {
    /// Opens a file to read at most `limit` bytes of it. Returns `None` if it is absent.
    pub fn open(path: &Path, limit: u64) -> Result<Option<Self>, SecurityLogError> {
        let file = match File::open(path) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(at(path)(error)),
        };
        let bytes = file.metadata().map_err(at(path))?.len().min(limit);
        Ok(Some(Self { file, path: path.to_owned(), bytes }))
    }

    /// Opens a segment at its listed path. Returns `None` if another file, or none, is there now.
    pub fn open_segment(segment: &Segment) -> Result<Option<Self>, SecurityLogError> {
        let Some(reader) = Self::open(&segment.path, segment.bytes)? else { return Ok(None) };
        Ok(reader.line_at(0)?.is_some_and(|first| segment.name.starts_with(&first)).then_some(reader))
    }

    pub fn damaged(&self, detail: &str) -> SecurityLogError {
        at(&self.path)(io::Error::new(io::ErrorKind::InvalidData, detail))
    }

    /// Reads up to `length` bytes.
    pub fn read(&self, offset: u64, length: u64) -> Result<Vec<u8>, SecurityLogError> {
        let mut bytes = vec![0; length.min(self.bytes.saturating_sub(offset)) as usize];
        self.file.read_exact_at(&mut bytes, offset).map_err(at(&self.path))?;
        Ok(bytes)
    }

    /// Reads the complete lines among `length` bytes, or one line if that is longer. The result is empty at the end.
    pub fn lines(&self, offset: u64, mut length: u64) -> Result<Vec<u8>, SecurityLogError> {
        loop {
            let mut bytes = self.read(offset, length)?;
            match memchr::memrchr(b'\n', &bytes) {
                Some(end) => bytes.truncate(end + 1),
                None if offset + length >= self.bytes => bytes.clear(),
                None if length >= LINE_BYTES_MAX => return Err(self.damaged("a line has no end")),
                None => {
                    length = (length * 4).min(LINE_BYTES_MAX);
                    continue;
                }
            }
            return Ok(bytes);
        }
    }

    /// Returns the bytes from `offset` to the next newline.
    pub fn line_at(&self, offset: u64) -> Result<Option<Vec<u8>>, SecurityLogError> {
        let mut bytes = self.lines(offset, PROBE_BYTES)?;
        Ok(memchr::memchr(b'\n', &bytes).map(|end| {
            bytes.truncate(end);
            bytes
        }))
    }

    /// Returns the last line that is complete before `end`, with its offset.
    pub fn line_before(&self, end: u64) -> Result<Option<(u64, Vec<u8>)>, SecurityLogError> {
        let mut length = PROBE_BYTES;
        loop {
            let from = end.saturating_sub(length);
            let bytes = self.read(from, end - from)?;
            let last = memchr::memrchr(b'\n', &bytes);
            let start = last.and_then(|last| memchr::memrchr(b'\n', &bytes[..last])).map(|before| before + 1);
            match (start.or((from == 0).then_some(0)), last) {
                (Some(start), Some(last)) => {
                    return Ok(Some((from + start as u64, bytes[start..last].to_vec())));
                }
                (Some(_), None) => return Ok(None),
                (None, _) if length >= 2 * LINE_BYTES_MAX => return Err(self.damaged("a line has no start")),
                (None, _) => length *= 4,
            }
        }
    }

    /// Returns the offset of the first line whose sequence number is at least `sequence`, or the end of the file.
    pub fn seek(&self, sequence: u64) -> Result<u64, SecurityLogError> {
        // Both bounds are the starts of lines. All lines before `low` are lower, and none from `high` is.
        let (mut low, mut high) = (0, self.bytes);
        while low < high {
            let middle = low + (high - low) / 2;
            let next = middle + self.line_at(middle)?.map_or(high, |rest| rest.len() as u64 + 1);
            let offset = if next < high { next } else { low };
            let Some(text) = self.line_at(offset)? else { break };
            let (found, _) = line::start(&text).ok_or_else(|| self.damaged("a line is not a record"))?;
            if found < sequence {
                low = offset + text.len() as u64 + 1;
            } else {
                high = offset;
            }
        }
        Ok(low)
    }

    /// Returns the line with this sequence number.
    pub fn line_of(&self, sequence: u64) -> Result<Option<Vec<u8>>, SecurityLogError> {
        let text = self.line_at(self.seek(sequence)?)?;
        Ok(text.filter(|text| line::start(text).is_some_and(|(found, _)| found == sequence)))
    }
}
