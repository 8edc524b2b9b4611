//! Tests of whole clusters of real processes. What starts and hurts them is the drills' harness, shared so that a test
//! and a drill mean the same by "a node is killed".

pub use okno_drills::harness::*;

pub mod accounts;
pub mod browser;
pub mod calendars;
mod faulty;
pub mod receipts;
pub mod released;
pub mod signer;
pub mod station;

pub use faulty::faulty;
