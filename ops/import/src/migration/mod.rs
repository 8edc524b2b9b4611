//! Moves offices, staff, open cases and bookings in from spreadsheets, and out again.
//!
//! [`Known::fetch`] reads the names that rows may use, [`Plan::new`] reads the sheets, and [`run`] sends each row in a
//! call of its own. Every row appears in the [`Report`] exactly once.

mod applicant;
mod bookings;
mod cases;
mod cells;
mod columns;
mod directory;
mod export;
mod known;
mod moments;
mod plan;
mod report;
mod send;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tests_of_meaning;

pub(crate) use applicant::kind_label;
pub(crate) use cells::YES_NO;
pub use columns::Table;
pub use export::{Export, FileFormat, choices, export};
pub use known::Known;
pub use plan::Plan;
pub use report::{Fate, Line, Report};
pub use send::run;
