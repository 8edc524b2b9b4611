//! Tests membership changes and snapshots on virtual clusters of drivers, with golden scripts and random
//! steps.

mod random;
mod scripts;
mod show;
mod successor;
mod world;
