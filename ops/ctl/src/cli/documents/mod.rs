//! The commands for files, printed forms, signatures and transfers.

pub(super) mod blanks;
pub(super) mod files;
pub(super) mod forms;
pub(super) mod handover;
pub(super) mod scans;
pub(super) mod signatures;
