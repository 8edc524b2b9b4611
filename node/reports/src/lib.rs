//! Figures from the journal: facts, reports, their files, and signs of trouble (`docs/administrator/reports.md`, ADR 0018).
//!
//! The way of a figure: [`extract`] turns the journal's events into [`fact`]s, [`store`] keeps them by day, [`compute`] sums them up as
//! a [`definition`] says, in [`figure`]s and by [`dimension`]s, and [`files`] writes that for spreadsheets. [`plan`], [`schedule`] and
//! [`sight`] read the region's other files; [`export`] is the journal for those who count by themselves.
//!
//! Nothing here knows the cluster or the clock, and only [`store`] touches a disk.

pub mod compute;
pub mod definition;
pub mod dimension;
mod error;
pub mod export;
pub mod extract;
pub mod fact;
pub mod figure;
pub mod files;
mod formula;
pub mod plan;
pub mod schedule;
pub mod sight;
pub mod signs;
pub mod store;
pub mod words;

pub use compute::{Question, Table, figures};
pub use definition::Definition;
pub use error::Error;
pub use fact::{Fact, FactKind, Period};
pub use sight::Sight;
pub use store::{Store, View};
