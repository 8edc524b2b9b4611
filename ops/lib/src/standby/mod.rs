//! A warm standby at a second site (ADR 0027). The two sites share a backup target, and talk to each other only for [`witness`].
//!
//! - [`site`]: the small files on the target through which the sites coordinate.
//! - [`settings`]: the `[standby]` section.
//! - [`local`]: a standby member's data directory.
//! - `replica`: its database, which a backup seeds and the archive extends.
//! - [`files`]: its copies of scans and forms; [`trail`]: its copy of the audit trail.
//! - [`member`]: following the archive, and finishing a promotion.
//! - [`watch`]: the primary's side, with the lease and the standby's health.
//! - [`control`]: the operator's commands on the target.
//! - [`offline`]: a rehearsal, and a promotion without the target.
//!
//! Invariant: a standby's members become nodes only after every node of the primary has closed or its lease has ended.
//! All functions block.

pub mod control;
pub mod files;
pub mod local;
pub mod member;
pub mod offline;
mod replica;
pub mod settings;
pub mod site;
pub mod trail;
pub mod watch;
pub mod witness;

pub use replica::TOMBSTONE_PART;
pub use settings::StandbySection;

use crate::backup::BackupError;
use std::time::Duration;

/// The interval at which both sites read the target and write their state to it.
pub const TURN: Duration = Duration::from_secs(1);

fn refuse<T>(text: impl Into<String>) -> Result<T, BackupError> {
    Err(BackupError::Refused(text.into()))
}

/// Returns the time from `earlier_ms` to `later_ms`, or zero if they are in the other order.
pub fn between_ms(earlier_ms: i64, later_ms: i64) -> Duration {
    Duration::from_millis(u64::try_from(later_ms.saturating_sub(earlier_ms)).unwrap_or(0))
}
