//! The values that several kinds of entity store or exchange.

pub mod exchange;
pub mod feed_source;
pub mod file_ref;
pub mod holder;
pub mod limits;
pub mod people;
pub mod purpose;
pub mod rows;
pub mod stamp;
pub mod state;
pub mod tombstone;
