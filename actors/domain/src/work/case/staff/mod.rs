//! Who reaches a case, and who works on it.

pub(super) mod callers;
pub(super) mod officer;
pub mod work;
