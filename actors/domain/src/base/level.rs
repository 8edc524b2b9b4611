//! Replicated feature levels. Data that some cluster member may not be able to read yet is neither written
//! nor sent until the level allows it. The storage crate stores the level and uses the same numbering.
//!
//! An event declares its required level in `Entity::level`, a message in `Message::level`, and a command in
//! its specification ([`crate::command`]).

use crate::refusal::{FEATURE_LEVEL_LOW, Refusal, refuse};

/// The level that the first release writes and every later release reads. Nothing is decided below it.
pub const BASE: u32 = 3;
/// The level that adds case numbers.
pub const NUMBERS: u32 = 4;
/// The level that applies the production calendar to offices and open cases, lets members change address,
/// lets a change depend on the previously seen state, and prevents reissuing what was issued before a
/// restore.
pub const CALENDARS: u32 = 5;
/// The level that adds files, printed forms, registers, complaints, guides and notices to applicants.
pub const DOCUMENTS: u32 = 6;
/// The level that adds verified signatures, data kinds, links to ESIA, feeds to state systems and quality
/// ratings.
pub const STATE: u32 = 7;
/// The level that adds office servers, which work offline and sync their actions afterwards.
pub const OFFICES: u32 = 8;
/// The level that adds editions of services, application forms, parties, routes, fees and blanks.
pub const SERVICES: u32 = 9;
/// The level that adds grants, the security officer's role, keyed receipt codes and the audit trail's
/// committed head.
pub const ACCESS: u32 = 9;
/// The level that adds partial birth dates, more identity documents and the scanners of windows.
pub const INTAKE: u32 = 9;
/// The level that adds retention terms, erasure, files in a bucket and signed checkpoints.
pub const LIFE_CYCLE: u32 = 9;
/// The level at which a restored cluster asks external systems again for answers that it may have lost.
pub const RECOVERY: u32 = 9;
/// The level that adds booking on the public pages, and slots that follow the windows.
pub const VISITORS: u32 = 9;
/// The level that adds the canary records of live drills.
pub const DRILLS: u32 = 9;
/// The level that adds the delivery reports of notices.
pub const DELIVERY_REPORTS: u32 = 9;
/// The level at which connectors check parked messages again.
pub const RECHECKS: u32 = 9;
/// The level that adds the identities of parties, the list of copies, annulment and the closing of offices.
pub const PARTIES: u32 = 10;
/// Rules of services, applications in one commit, batches, and corrections of accepted applications.
pub const RULES: u32 = 10;

/// The level that adds a case's ledger: its payments, the moves of its papers and the subjects of its requests.
pub const LEDGERS: u32 = 11;

/// The level at which a draft records how late its last change arrived.
pub const DRAFT_DELAYS: u32 = 12;
/// The level that adds the standing of a payment, and at which a node does in other cases what an outside system's step implies.
pub const CLAIMS: u32 = 12;

/// The level at which a decision names its files, a delivery ends a case, and a head waives a request.
pub const DELIVERIES: u32 = 12;
/// The level at which a rating ends with its annulled case, and a complaint outlives its case with its person's keys.
pub const AFTER_CASES: u32 = 12;
/// The level at which a head closes a window that has a visitor.
pub const VACATING: u32 = 12;
/// The level at which a case stands in queues, a clerk closes a task, and a signed application is outdated by a correction.
pub const TASKS: u32 = 12;

/// Returns true if a cluster at `level` may use a feature that requires `needed`.
pub const fn allows(level: u32, needed: u32) -> bool {
    needed <= BASE || needed <= level
}

/// Returns the refusal for a feature that requires a higher level than the cluster has.
pub fn too_low(level: u32, needed: u32) -> Refusal {
    refuse(FEATURE_LEVEL_LOW).with("level", level.to_string()).with("needed", needed.to_string())
}
