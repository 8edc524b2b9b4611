//! Operations code that the node and `oknoctl` share: backup and restore, disk and power policies, the shipped catalogue.

pub mod backup;
pub mod disk;
pub mod embedded;
pub mod exposition;
pub mod members;
pub mod power;
pub mod redact;
pub mod volume;
