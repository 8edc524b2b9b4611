//! Scans of documents: pages that are turned, moved and scanned again, signatures, and the officer's word (R-C3, docs/administrator/scans.md).
//!
//! Code map
//! - `edit` what a form does to a scan · `view` the pages and files of one · `case` those of a case; `reception::scans` has those of a
//!   visitor whose case is not opened yet
//!
//! A form names a page by its file and number, and says how it shall be, not what changes. So it means the same when it comes twice, or
//! minutes later behind a slow upload.

pub mod case;
pub mod edit;
pub mod view;

pub use case::routes;
