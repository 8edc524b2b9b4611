//! Compatibility between releases: recorded data directories and rolling upgrades.

mod deadlines;
mod earlier;
mod erasure;
mod frozen;
mod released;
mod upgrade;
