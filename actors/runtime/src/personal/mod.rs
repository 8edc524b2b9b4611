//! Finds, exports and plans the erasure of one person's data (152-ФЗ). The code only reads, so the API and the generated
//! histories run the same functions.

mod copies;
mod erasure;
mod export;
mod record;
mod search;
mod subjects;

pub use copies::{Kept, PersonalCopy};
pub use erasure::Reach;
pub use export::{ExportedRecord, Fact, Section};
pub use record::{Content, Record, is_about, scope_name};
pub use search::{Found, Match};
pub use subjects::matches_of;

use crate::{Snapshot, world::World};

/// The state that one call about personal data reads.
#[derive(Clone, Copy)]
pub struct Personal<'a> {
    pub snapshot: &'a Snapshot,
    pub world: &'a World,
    pub level: u32,
    /// Returns false once a scan must stop.
    pub in_time: &'a dyn Fn() -> bool,
}
