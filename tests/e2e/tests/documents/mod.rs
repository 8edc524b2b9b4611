//! Files, forms, registers and notices on three real nodes, through the public contract.

mod batches;
mod bucket;
pub mod case_scans;
mod changed_sheets;
mod complete_scans;
mod complex;
mod cut_off;
pub mod files;
mod forms;
mod handover;
mod notices;
pub mod registers;
mod retention;
mod scans;
mod volume;
