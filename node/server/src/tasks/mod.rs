//! The background tasks of a node. Each task has one responsibility and runs until the node stops.

pub mod access_alarm;
pub mod backups;
pub mod case_migration;
pub mod cluster_key;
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
