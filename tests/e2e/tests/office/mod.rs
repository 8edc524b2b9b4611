//! Tests an office server with three real nodes: online, offline and reconnecting.

mod custody;
mod documents;
mod fencing;
mod links;
mod offline;
