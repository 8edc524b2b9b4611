//! Turns lists of services and JSON Schema forms into service definitions, and publishes them.
//!
//! [`Input`] holds the files, [`Plan::new`] reads them without a cluster, and [`run`] lays the plan over the
//! catalogue. The [`Report`] names every row and field that was not taken.
//!
//! [`migration`] moves offices, staff, open cases and bookings.

mod authorities;
mod codes;
mod documents;
mod fee;
mod forms;
mod input;
mod list;
mod mapping;
pub mod migration;
mod overlay;
mod plan;
mod publish;
mod registry;
mod report;
pub mod schema;
mod standing;
mod suffix;
mod term;
mod variants;

pub use documents::without_marker;
pub use input::{File, Input, UPLOAD_BYTES_MAX};
pub use mapping::{Halt, IGNORED, MAPPING_BYTES_MAX, Mapping, ReadColumn, Reading};
pub use okno_tables::Certainty;
pub use overlay::{DEFAULT_GROUP, DEFAULT_TERM, Options};
pub use plan::{Lacks, Plan};
pub use publish::{Catalogue, Mode, Remote, run};
pub use report::{Finding, Message, Note, Report, Severity};
pub use term::{parse_group, parse_term};

#[cfg(test)]
mod tests;
