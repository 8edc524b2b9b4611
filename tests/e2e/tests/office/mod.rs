//! Tests an office server with three real nodes: online, offline and reconnecting.

mod applications;
mod documents;
mod encryption;
mod fencing;
mod links;
mod offline;
