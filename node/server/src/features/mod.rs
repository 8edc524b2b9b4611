//! The handlers that need the node's database or its backups. All other features are in `okno-api`.

pub mod backups;
pub mod operations;
