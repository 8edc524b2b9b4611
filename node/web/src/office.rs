//! What the program of an office's machine tells the pages that it serves.

use std::time::SystemTime;

/// How the office and its line are. The pages show the newest; it may be sent as often as it changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OfficeNews {
    /// The office's code.
    pub office: String,
    /// Since when the machine answers by itself, by the office's clock. `None`: calls go to the cluster.
    pub alone_since: Option<SystemTime>,
    /// The office's clock when this was sent.
    pub now: Option<SystemTime>,
    /// The cluster answers.
    pub line_up: bool,
    /// Cases and tickets of which the cluster has not been told everything.
    pub things: u64,
    /// Files that the cluster does not have yet.
    pub files: u64,
    /// Case numbers at hand.
    pub numbers: u64,
    /// Open tasks of the office, as the copy has them.
    pub tasks: u64,
    /// The machine was given up, or another took its place: it serves nothing.
    pub fenced: bool,
    /// It has been alone for longer than it may, and serves nothing until the line is back.
    pub too_long: bool,
}
