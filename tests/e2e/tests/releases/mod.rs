//! Compatibility between releases: recorded data directories and rolling upgrades.

mod erasure;
mod frozen;
mod released;
mod upgrade;
