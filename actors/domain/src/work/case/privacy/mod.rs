//! The restriction and erasure of a case.

pub mod copies;
pub(super) mod erase;
pub(crate) mod redact;
pub(super) mod restrictions;
