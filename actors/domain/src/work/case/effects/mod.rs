//! What follows from a step: notices and register entries.

pub(super) mod feed;
pub mod notices;
