//! The commands for requests to authorities, channels and connectors.

pub(super) mod bodies;
pub(super) mod channel;
pub(super) mod connector;
pub(super) mod correspondence;
pub(super) mod desk;
pub(super) mod exchanges;
pub(super) mod notify;
pub(super) mod ratings;
