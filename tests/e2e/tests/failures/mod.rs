//! Failures and recovery: lost nodes, panics, corrupt data, backups and power loss.

mod backup;
mod failover;
mod panics;
mod power;
mod quarantine;
