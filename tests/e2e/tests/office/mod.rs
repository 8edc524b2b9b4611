//! Tests an office server with three real nodes: online, offline and reconnecting.

mod applications;
mod clock;
mod deliveries;
mod documents;
mod encryption;
mod erasure;
mod fencing;
mod links;
mod offline;
