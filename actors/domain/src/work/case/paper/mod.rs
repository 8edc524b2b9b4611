//! Where the documents are, and how they reach the authority.

mod arrival;
pub mod authority;
pub(crate) mod delivery;
pub mod handover;
pub mod location;
pub mod release;
pub mod set;
