//! Files, forms, registers and notices on three real nodes, through the public contract.

mod case_scans;
mod files;
mod forms;
mod handover;
mod notices;
mod registers;
mod retention;
mod scans;
