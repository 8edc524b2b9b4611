//! Compatibility between releases: recorded data directories and rolling upgrades.

mod released;
mod upgrade;
