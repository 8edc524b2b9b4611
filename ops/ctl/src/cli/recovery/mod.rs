//! The commands for backups, restores and the standby site.

pub(super) mod backup;
pub(super) mod backup_extract;
pub(super) mod bucket;
mod copies;
mod coverage;
pub(super) mod dropped;
pub(super) mod recover;
pub(super) mod restore;
pub(super) mod restore_files;
pub(super) mod standby;
