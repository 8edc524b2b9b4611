//! Feature levels, which determine the record formats that may be written (docs/contributor/rules.md, "frozen
//! formats").
//!
//! A release writes a new format only once the cluster's level guarantees that every member can read it.
//! Until then the cluster can roll back to the previous release, one node at a time.
//!
//! A build with mutants can pose as the next release ([`mutants::be_next_release`]). It supports one more
//! level, at which it writes commits in a format that no shipped binary decodes. Tests use it to exercise
//! rolling upgrades.

use crate::mutants::{self, Mutant};

/// The highest feature level that this release supports. The domain marks what each level added: fields with
/// `Since`, and events and messages with their `level`.
pub const FEATURE_LEVEL: u32 = 12;

/// The feature level of the first release, which every later release reads. A cluster below it, whose
/// founders stopped within their first second, is raised to it before it accepts work.
pub const BASE: u32 = 3;

/// The feature level from which members' addresses can be changed.
pub const MOVES: u32 = 5;

/// The feature level from which the journal stores a commit's request id and its own timestamp.
pub const REQUESTS_IN_JOURNAL: u32 = 8;

/// The feature level from which a redaction also reaches the remembered reply of a commit without events.
pub const REPLIES_REDACTED: u32 = 10;

/// The feature level from which purges, routine digests and the archive of files handle only a part of the data.
pub const PARTIAL_UPKEEP: u32 = 11;

/// The feature level from which backups have format 4: new scans are archived without a lock, and a lost list of them leaves a hole.
pub const SCAN_LISTS: u32 = 12;

/// The format version of all commits except notes.
pub(crate) const COMMIT_VERSION: u16 = 1;
/// The format version of commits that carry a `SystemOp::Note`. Their layout is the same as in
/// [`COMMIT_VERSION`].
pub(crate) const COMMIT_VERSION_NOTE: u16 = 2;
/// The commit format version of the simulated next release. No real format will ever use this number.
pub(crate) const COMMIT_VERSION_NEXT: u16 = 0x7FFF;

/// Returns the highest feature level that this process supports.
#[inline]
pub fn known() -> u32 {
    FEATURE_LEVEL + u32::from(mutants::is_next_release())
}

/// Returns the format version in which this process writes a commit at `level`.
#[inline]
pub(crate) fn commit_version(level: u32, note: bool) -> u16 {
    let next = mutants::is_next_release() && level > FEATURE_LEVEL;
    if next || mutants::is(Mutant::EncodeBeforeLevel) {
        COMMIT_VERSION_NEXT
    } else if note {
        COMMIT_VERSION_NOTE
    } else {
        COMMIT_VERSION
    }
}

/// Returns true if this process can read commits of this format version.
#[inline]
pub(crate) fn reads_commit(version: u16) -> bool {
    let next = mutants::is_next_release() || mutants::is(Mutant::EncodeBeforeLevel);
    version <= COMMIT_VERSION_NOTE || (version == COMMIT_VERSION_NEXT && next)
}

/// Returns the feature level that an encoded commit's format requires.
pub fn needed_by(data: &[u8]) -> u32 {
    let version = data.get(4..6).map_or(COMMIT_VERSION, |at| u16::from_be_bytes([at[0], at[1]]));
    if version == COMMIT_VERSION_NEXT { FEATURE_LEVEL + 1 } else { 1 }
}
