//! A case's deadlines, their timers and their extension.

pub(super) mod deadlines;
pub mod extend;
pub mod procedures;
pub(super) mod timers;
