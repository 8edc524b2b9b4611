//! What follows from a step: notices and register entries.

pub(super) mod feed;
pub(super) mod gate;
pub mod notices;
