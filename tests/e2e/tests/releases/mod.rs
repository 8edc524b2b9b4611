//! Compatibility between releases: recorded data directories and rolling upgrades.

mod deadlines;
mod erasure;
mod frozen;
mod released;
mod upgrade;
