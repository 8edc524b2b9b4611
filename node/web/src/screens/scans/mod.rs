//! Scans of documents: rotating, reordering and rescanning pages, attaching signatures, and certification by
//! the officer (R-C3, docs/administrator/scans.md).
//!
//! Code map:
//! - `edit`: applies a form's change to a scan.
//! - `view`: renders a scan's pages and files.
//! - `notes`: tells the officer what the pages do not show.
//! - `case`: the scans of a case. `reception::scans` handles those made before the case is opened.
//!
//! A form identifies a page by its file and number, and describes the desired state rather than a relative
//! change. It therefore has the same effect if it arrives twice, or minutes late behind a slow upload.

pub mod case;
pub mod edit;
pub mod notes;
pub mod view;

pub use case::routes;
