//! The audit trail: this node's log and its copies of the other nodes' logs, searched as one.
//!
//! The unit of the trail is the segment, which is one file of one node's log. A segment only grows, and its
//! name derives from its first line. A log that starts again after a loss or a restore therefore has new
//! names, and never overwrites a copy of the old one.
//!
//! ```text
//! <data>/trail/<segment>.log    a copy of a segment
//! <data>/trail/<segment>.index  the index of any segment; it can be deleted and is rebuilt
//! <data>/trail/<segment>.gone   the mark of a copy that retention removed, so that it is not fetched again
//! <data>/trail/backup/          hard links to the segments that a backup is reading
//! ```
//!
//! All methods of [`Trail`] block on the disk.

mod check;
mod copy;
mod index;
mod line;
mod scan;
mod segment;
#[cfg(test)]
mod tests;
mod tidy;

pub use check::{Anchor, LogStatus};
pub use copy::{Extended, Offer, Wanted};
pub use segment::SegmentName;

use super::{Action, Record, SecurityLog, SecurityLogError, SecuritySection};
use parking_lot::Mutex;
use std::{
    fs::DirBuilder,
    io,
    ops::Range,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The name of the trail's directory within the data directory. A restore puts the backed-up segments there.
pub const DIRECTORY: &str = "trail";

/// Selects records. A record must meet every condition that is set.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Filter {
    /// Case ids and keyed hashes of searches. A record matches if it names any of them.
    pub keys: Option<Vec<String>>,
    /// The caller, as `<kind>/<id>`.
    pub principal: Option<String>,
    /// Empty matches all.
    pub actions: Vec<Action>,
    pub time_ms: Option<Range<u64>>,
    /// Only records before this position match. Pass the last record of a page to get the next page.
    pub before: Option<Position>,
}

/// The place of a record in the order of the trail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub time_ms: u64,
    pub node: u64,
    pub sequence: u64,
}

impl Record {
    pub fn position(&self) -> Position {
        Position { time_ms: self.time_ms, node: self.node, sequence: self.sequence }
    }
}

/// A handle for reading the trail and for extending its copies. It is cheap to clone.
#[derive(Clone)]
pub struct Trail(Arc<Inner>);

struct Inner {
    /// The data directory, which holds this node's own log.
    data: PathBuf,
    /// The directory of copies and indexes.
    directory: PathBuf,
    node: u64,
    settings: SecuritySection,
    log: SecurityLog,
    /// The segments of the last listing. A file whose length is unchanged is not read again.
    local: Mutex<segment::Known>,
    /// The same for the archive. A caller that waits for a hung archive holds this lock, and others give up.
    archived: Mutex<segment::Known>,
    /// Held while a copy is extended, renamed or removed.
    writing: Mutex<()>,
    /// Held while an index is built.
    indexing: Mutex<()>,
    /// The index of the newest lines of each node.
    tails: Mutex<std::collections::BTreeMap<segment::SegmentName, index::Lines>>,
    /// The oldest and newest time in each fully indexed segment, by its name and length.
    bounds: Mutex<std::collections::BTreeMap<segment::SegmentName, (u64, [u64; 2])>>,
}

impl Trail {
    /// Returns the trail of `node`, whose own `log` is in the directory `data`.
    pub fn new(data: &Path, node: u64, settings: &SecuritySection, log: SecurityLog) -> Self {
        Self(Arc::new(Inner {
            data: data.to_owned(),
            directory: data.join(DIRECTORY),
            node,
            settings: settings.clone(),
            log,
            local: Mutex::default(),
            archived: Mutex::default(),
            writing: Mutex::default(),
            indexing: Mutex::default(),
            tails: Mutex::default(),
            bounds: Mutex::default(),
        }))
    }

    /// Creates the trail's directory. It is created before the first write, so that a node starts on a full disk.
    fn make_directory(&self) -> Result<(), SecurityLogError> {
        let directory = &self.0.directory;
        DirBuilder::new().recursive(true).mode(0o700).create(directory).map_err(at(directory))
    }

    /// Returns this node's own log.
    pub fn log(&self) -> &SecurityLog {
        &self.0.log
    }

    /// Returns the path of a segment's copy, index or mark.
    fn path(&self, name: &SegmentName, extension: &str) -> PathBuf {
        self.0.directory.join(format!("{name}.{extension}"))
    }
}

/// Returns a function for `map_err` that attaches `path` to an I/O error.
fn at(path: &Path) -> impl Fn(io::Error) -> SecurityLogError + '_ {
    move |source| SecurityLogError::Io { path: path.to_owned(), source }
}

/// Removes a file, which may be absent already.
fn remove(path: &Path) -> Result<(), SecurityLogError> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(at(path)(error)),
        _ => Ok(()),
    }
}
