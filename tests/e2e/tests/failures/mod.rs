//! Failures and recovery: lost nodes, panics, corrupt data, backups and power loss.

mod backup;
mod erased_restore;
mod failover;
mod false_history;
mod lineage;
mod overload;
mod panics;
mod power;
mod quarantine;
mod recovery_kit;
