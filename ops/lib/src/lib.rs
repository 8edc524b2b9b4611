//! Operations code that the node and `oknoctl` share: backup and restore, the certificate authorities,
//! disk and power policies, the shipped catalogue.

pub mod backup;
pub mod certificates;
pub mod disk;
pub mod embedded;
pub mod encryption;
pub mod exposition;
pub mod members;
pub mod power;
pub mod redact;
pub mod standby;
pub mod volume;
