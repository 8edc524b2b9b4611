//! Support code for tests of whole clusters of real processes. Starting nodes and injecting faults is done by
//! the drills' harness, so that tests and drills mean the same by "a node is killed".

pub use okno_drills::harness::*;

pub mod accounts;
pub mod browser;
pub mod calendars;
mod faulty;
pub mod pages;
pub mod receipts;
pub mod released;
pub mod signer;
pub mod station;
pub mod strangers;

pub use faulty::faulty;
