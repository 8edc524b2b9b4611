//! A case's scans, printed forms and signatures.

pub mod amend;
pub mod basis;
pub mod printable;
pub mod prints;
pub mod scans;
pub(super) mod sharing;
pub mod signatures;
