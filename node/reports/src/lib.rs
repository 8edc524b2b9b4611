//! Reports and early warnings, derived from the journal (`docs/administrator/reports.md`, ADR 0018).
//!
//! A report is produced in these steps:
//!
//! 1. [`extract`] turns journal events into [`fact`]s, which are countable occurrences such as an accepted
//!    case.
//! 2. [`store`] stores the facts by day.
//! 3. [`compute`] aggregates them as a report's [`definition`] specifies, into measures ([`measure`]) grouped
//!    by [`dimension`]s.
//! 4. [`files`] writes the result as a spreadsheet.
//!
//! [`plan`], [`schedule`] and [`visibility`] parse a region's other configuration files. [`export`] exports
//! journal events for independent analysis, and [`early_warnings`] detects early warnings.
//!
//! This crate has no access to the cluster or the clock, and only [`store`] does disk I/O.

pub mod compute;
pub mod definition;
pub mod dimension;
pub mod early_warnings;
mod error;
pub mod export;
pub mod extract;
pub mod fact;
pub mod files;
mod formula;
pub mod labels;
pub mod measure;
pub mod plan;
pub mod schedule;
pub mod store;
pub mod visibility;

pub use compute::{ReportRequest, Table, measure_values};
pub use definition::Definition;
pub use error::Error;
pub use fact::{Fact, FactKind, Period};
pub use store::{Store, View};
pub use visibility::Visibility;
