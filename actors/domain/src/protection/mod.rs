//! The restriction and erasure of personal data.

pub mod erasure;
pub mod privacy;
