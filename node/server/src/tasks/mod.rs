//! What a node does by itself as long as it runs: each keeper is a task that looks after one thing, and ends with the
//! node.

pub mod backups;
pub mod case_migration;
pub mod connectors;
pub mod disk;
pub mod feeds;
pub mod office_alarms;
pub mod office_leases;
pub mod power;
pub mod power_notes;
pub mod report_mail;
pub mod scrub;
pub mod watchdog;
