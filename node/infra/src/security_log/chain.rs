//! The hash chain that links the security log's lines across all its files: resuming it at startup, and
//! verifying it.
//!
//! Rotated files may be moved to an archive. The file [`END_FILE`] therefore stores the chain's head as of the
//! last rotation, so that the chain can continue without them. A log written by an older release has no such
//! file, and its first available line is trusted.

use super::{Event, FILE, SecurityLogError};
use okno_pki::atomic;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use std::{
    fs::File,
    io::{BufRead, BufReader, ErrorKind, Write},
    path::{Path, PathBuf},
};

/// The name of the file that stores the chain's head at the end of the last rotated file.
const END_FILE: &str = "security.end";
const MISSING: &str = "a line is missing or doubled";

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Line {
    pub sequence: u64,
    pub time_ms: u64,
    #[serde(flatten)]
    pub event: Event,
    pub previous: String,
}

/// The head of the hash chain: the sequence number and hash of its last line.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    pub sequence: u64,
    pub hash: String,
    /// The total size of the complete lines in the last file.
    #[serde(skip)]
    pub(super) bytes: u64,
}

impl Head {
    /// Returns the head of an empty chain.
    pub(super) fn start() -> Self {
        Self { sequence: 0, hash: "0".repeat(64), bytes: 0 }
    }
}

pub(super) fn hash(line: &[u8]) -> String {
    let mut text = vec![0; 64];
    hex::encode_to_slice(digest(&SHA256, line), &mut text).expect("SHA-256 has 32 bytes");
    String::from_utf8(text).expect("hexadecimal digits are ASCII")
}

/// The result of verifying the chain: its head and the ranges that could not be checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedChain {
    pub head: Head,
    /// Inclusive ranges of sequence numbers that are in none of the checked files. These lines were archived
    /// or lost.
    pub gaps: Vec<(u64, u64)>,
}

/// Returns the head from which the log continues after a restart. Verifies only the newest file.
pub(super) fn resume(directory: &Path) -> Result<Head, SecurityLogError> {
    let path = directory.join(FILE);
    let (first, end) = (first_sequence(&path)?, read_end(directory)?);
    let reaches = |end: &Head| first == Some(end.sequence + 1);
    let mut before = end.clone();
    if !end.as_ref().is_some_and(reaches) {
        // Either the node crashed right after a rotation, or an older release rotated the file without
        // storing the head.
        let last = rotated_files(directory)?.pop().map(|last| verify_file(&last, None)).transpose()?;
        before = before.into_iter().chain(last).max_by_key(|head| head.sequence);
    }
    match first {
        Some(_) if before.as_ref().is_some_and(reaches) => verify_file(&path, before.as_ref()),
        Some(_) if end.is_some() => Err(broken(&path, 1, MISSING)),
        Some(_) => verify_file(&path, None),
        None => {
            let before = Head { bytes: 0, ..before.unwrap_or_else(Head::start) };
            write_end(directory, &before).map_err(|source| SecurityLogError::Io { path, source })?;
            Ok(before)
        }
    }
}

/// Verifies the whole chain across the files in `directory` and, if given, in `archive`.
pub fn verify(directory: &Path, archive: Option<&Path>) -> Result<VerifiedChain, SecurityLogError> {
    let mut files = rotated_files(directory)?;
    let here: Vec<_> = files.iter().filter_map(|path| path.file_name()).map(ToOwned::to_owned).collect();
    for archived in archive.map(rotated_files).transpose()?.unwrap_or_default() {
        if !archived.file_name().is_some_and(|name| here.iter().any(|other| other == name)) {
            files.push(archived);
        }
    }
    files.sort_by(|one, other| one.file_name().cmp(&other.file_name()));
    files.push(directory.join(FILE));
    let (mut head, mut gaps) = (Head::start(), Vec::new());
    for path in files {
        let Some(first) = first_sequence(&path)? else { continue };
        let follows = first <= head.sequence + 1;
        let named = path.file_stem().and_then(|stem| stem.to_str()?.strip_prefix("security-")?.parse().ok());
        let expected: Option<u64> = match named {
            None if !follows => read_end(directory)?.map(|end| end.sequence + 1),
            named => named,
        };
        if expected.is_some_and(|expected| expected != first) {
            return Err(broken(&path, 1, MISSING));
        }
        if !follows {
            gaps.push((head.sequence + 1, first - 1));
        }
        head = verify_file(&path, follows.then_some(&head))?;
    }
    // Nothing was written since the last rotation, and the last rotated file is absent.
    if let Some(end) = read_end(directory)?.filter(|end| end.sequence > head.sequence) {
        gaps.push((head.sequence + 1, end.sequence));
        head = end;
    }
    Ok(VerifiedChain { head, gaps })
}

/// Atomically stores the chain's head in [`END_FILE`], so that the chain can continue without the rotated files.
pub(super) fn write_end(directory: &Path, end: &Head) -> std::io::Result<()> {
    atomic::write(&directory.join(END_FILE), 0o600, |file| file.write_all(&serde_json::to_vec(end)?))
}

fn read_end(directory: &Path) -> Result<Option<Head>, SecurityLogError> {
    let path = directory.join(END_FILE);
    match std::fs::read(&path) {
        Ok(text) => serde_json::from_slice(&text)
            .map(Some)
            .map_err(|error| broken(&path, 1, &format!("not the end of a file: {error}"))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(source) => Err(SecurityLogError::Io { path, source }),
    }
}

/// Lists the rotated files, oldest first. Their names sort in sequence order.
pub(super) fn rotated_files(directory: &Path) -> Result<Vec<PathBuf>, SecurityLogError> {
    let io = |source| SecurityLogError::Io { path: directory.to_owned(), source };
    let mut found = Vec::new();
    for entry in std::fs::read_dir(directory).map_err(io)? {
        let path = entry.map_err(io)?.path();
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        if name.starts_with("security-") && name.ends_with(".log") {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}

/// Returns the sequence number of the file's first line, or `None` if the file is missing or has no complete
/// line.
pub(super) fn first_sequence(path: &Path) -> Result<Option<u64>, SecurityLogError> {
    Ok(first_line(path)?.map(|line| line.sequence))
}

pub(super) fn first_line(path: &Path) -> Result<Option<Line>, SecurityLogError> {
    let io = |source| SecurityLogError::Io { path: path.to_owned(), source };
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(source) => return Err(io(source)),
    };
    let mut text = Vec::new();
    BufReader::new(file).read_until(b'\n', &mut text).map_err(io)?;
    if text.pop() != Some(b'\n') {
        return Ok(None);
    }
    parse_line(&text).map(Some).map_err(|detail| broken(path, 1, &detail))
}

pub(super) fn parse_line(text: &[u8]) -> Result<Line, String> {
    serde_json::from_slice(text).map_err(|error| format!("not a record: {error}"))
}

fn broken(path: &Path, line: u64, detail: &str) -> SecurityLogError {
    SecurityLogError::Broken { path: path.to_owned(), line, detail: detail.to_owned() }
}

/// Verifies the lines of one file and returns the resulting head. If `before` is given, the first line must
/// continue it. A last line without a newline, torn by a power cut, is ignored.
fn verify_file(path: &Path, before: Option<&Head>) -> Result<Head, SecurityLogError> {
    let io = |source| SecurityLogError::Io { path: path.to_owned(), source };
    let mut head = before.map(|before| Head { bytes: 0, ..before.clone() });
    let mut reader = BufReader::new(File::open(path).map_err(io)?);
    let mut text = Vec::new();
    for line_number in 1_u64.. {
        text.clear();
        let length = reader.read_until(b'\n', &mut text).map_err(io)?;
        if length == 0 || text.pop() != Some(b'\n') {
            break;
        }
        let line = parse_line(&text).map_err(|detail| broken(path, line_number, &detail))?;
        let before = head.unwrap_or_else(|| match line.sequence {
            1 => Head::start(),
            later => Head { sequence: later.saturating_sub(1), hash: line.previous.clone(), bytes: 0 },
        });
        if line.sequence != before.sequence + 1 {
            return Err(broken(path, line_number, MISSING));
        }
        if line.previous != before.hash {
            return Err(broken(path, line_number, "the line before was changed"));
        }
        head = Some(Head { sequence: line.sequence, hash: hash(&text), bytes: before.bytes + length as u64 });
    }
    Ok(head.unwrap_or_else(Head::start))
}
