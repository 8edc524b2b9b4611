//! Compatibility between releases: recorded data directories and rolling upgrades.

mod erasure;
mod released;
mod upgrade;
