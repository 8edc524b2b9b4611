//! The modules that know several kinds of entity, or all of them.

pub mod feed;
pub mod module_file;
pub mod office_sync;
pub mod rating;
pub mod redact;
pub mod registry;
pub mod withdrawal;
