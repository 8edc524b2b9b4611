//! Compatibility between releases: recorded data directories and journeys, and rolling upgrades.

mod deadlines;
mod earlier;
mod erasure;
mod frozen;
mod journeys;
mod released;
mod upgrade;
