//! The commands, events and state of a case, and its limits and index rows.

mod command;
pub(super) mod evolve;
pub mod life;
pub(super) mod listing;
pub mod routes;
pub(super) mod size;
pub(super) mod specs;
pub mod types;
