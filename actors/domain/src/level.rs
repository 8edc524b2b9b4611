//! Replicated feature levels as the domain knows them: what a member of the cluster may not yet be able to read is
//! neither written nor sent before the level allows it. Storage keeps the level itself and counts alike.
//!
//! An event says in `Entity::level` from which level on it may be written, a message in `Message::level`, a command in its
//! row ([`crate::command`]).

use crate::{
    entity::{Context, Refusal},
    refusal::{FEATURE_LEVEL_LOW, refuse},
};

/// What the first release writes and every later one reads; nothing is decided below it.
pub const BASE: u32 = 3;
/// From this level on cases have numbers.
pub const NUMBERS: u32 = 4;
/// From this level on the production calendar counts for offices and open cases, members move to new addresses, a change may
/// rest on what was seen before, and what was given out before a restore is not given again.
pub const CALENDARS: u32 = 5;
/// From this level on there are files, printed forms, registers, complaints, guides and notices to applicants.
pub const PAPERS: u32 = 6;
/// From this level on there are checked signatures, kinds of data, links to ESIA, feeds to the state and quality marks.
pub const STATE: u32 = 7;
/// From this level on offices have machines of their own, and tell what they did alone.
pub const OFFICES: u32 = 8;

/// May a cluster at `level` have what needs the level `needed`?
pub const fn allows(level: u32, needed: u32) -> bool {
    needed <= BASE || needed <= level
}

/// Refuses what the cluster's level does not allow yet.
pub fn needs(needed: u32, context: &Context<'_>) -> Result<(), Refusal> {
    if allows(context.level, needed) { Ok(()) } else { Err(low(context.level, needed)) }
}

/// The refusal of what needs a higher level than the cluster has.
pub fn low(level: u32, needed: u32) -> Refusal {
    refuse(FEATURE_LEVEL_LOW).with("level", level.to_string()).with("needed", needed.to_string())
}
