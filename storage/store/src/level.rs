//! Which replicated feature level allows which form of a durable record (docs/contributor/rules.md, "frozen formats").
//!
//! A release writes a new form only once the cluster's level says that every member reads it. Until then the cluster
//! can go back to the release before, one node at a time.
//!
//! A build with planted faults can act as the release after this one ([`planted::be_next_release`]): it knows one level
//! more, and from that level on writes commits in a form that no shipped binary decodes. That is how rolling upgrades
//! are tried with two binaries of which only the newer one reads what it writes.

use crate::planted::{self, Mutant};

/// Highest feature level this release knows. The domain marks what came with a level: fields with `Since`, events and
/// messages with their `level`.
pub const FEATURE_LEVEL: u32 = 8;

/// What the first release writes and every later one reads. A cluster below it, whose founders stopped within their first
/// second, is raised to it before it takes work.
pub const BASE: u32 = 3;

/// From which on members can be moved to other addresses.
pub const MOVES: u32 = 5;

/// From which on the journal keeps a commit's request id and its own time.
pub const REQUESTS_IN_JOURNAL: u32 = 8;

/// The form of all commits but notes.
pub(crate) const COMMIT_VERSION: u16 = 1;
/// The form of notes: the same bytes under another number.
pub(crate) const COMMIT_VERSION_NOTE: u16 = 2;
/// The commit's form in the pretended next release; no real form will ever have this number.
pub(crate) const COMMIT_VERSION_NEXT: u16 = 0x7FFF;

/// Highest feature level this process knows.
#[inline]
pub fn known() -> u32 {
    FEATURE_LEVEL + u32::from(planted::is_next_release())
}

/// The form in which this process writes a commit at `level`.
#[inline]
pub(crate) fn commit_version(level: u32, note: bool) -> u16 {
    let next = planted::is_next_release() && level > FEATURE_LEVEL;
    if next || planted::is(Mutant::EncodeBeforeLevel) {
        COMMIT_VERSION_NEXT
    } else if note {
        COMMIT_VERSION_NOTE
    } else {
        COMMIT_VERSION
    }
}

/// Does this process read a commit of this form?
#[inline]
pub(crate) fn reads_commit(version: u16) -> bool {
    let next = planted::is_next_release() || planted::is(Mutant::EncodeBeforeLevel);
    version <= COMMIT_VERSION_NOTE || (version == COMMIT_VERSION_NEXT && next)
}

/// The level from which on an encoded commit may stand in the log, by the form it is written in.
pub fn needed_by(data: &[u8]) -> u32 {
    let version = data.get(4..6).map_or(COMMIT_VERSION, |at| u16::from_be_bytes([at[0], at[1]]));
    if version == COMMIT_VERSION_NEXT { FEATURE_LEVEL + 1 } else { 1 }
}
