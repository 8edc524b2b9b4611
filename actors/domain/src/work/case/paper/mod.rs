//! Where the documents are, and how they reach the authority.

pub mod authority;
mod download;
pub mod handover;
pub mod location;
pub mod set;
