//! The parts of an office server that handlers use (ADR 0021): the handle of its replica, its notes about files, and the pass that
//! it presents to nodes. The rest of the office server is in the crate `okno-office`.

pub mod file_notes;
pub mod handle;
pub mod pass;

/// The response header of `RecordOfficeEvents` that carries the address of the status page, which receipts print.
pub const STATUS_HEADER: &str = "okno-status-address-bin";
/// The file name under which an office server uploads a printed form. The cluster cannot recognize a form by its content.
pub const SHEET_NAME: &str = "sheet.html";
