//! A case's deadlines, their timers and their extension.

pub(super) mod deadlines;
pub mod extend;
pub(super) mod timers;
