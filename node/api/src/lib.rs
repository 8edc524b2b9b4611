//! The gRPC API of Okno, which nodes and office servers both serve.
//!
//! A call passes the [`middleware`] (identity, [`sessions`], [`access`] rule, deadline), is routed by [`rpc`], and reaches a
//! handler in [`features`]. The handler converts the message, and then queries the store or sends a command to an entity through
//! its [`call`] object. An error becomes a gRPC status in [`failure`].
//!
//! The [`platform`] hides most differences between a node and an office server that works [`offline`]. Handlers that need the
//! cluster take a [`call::NodeCall`], which an office server cannot construct.

pub mod access;
pub mod attempts;
pub mod backend;
pub mod blobs;
pub mod call;
mod case_numbers;
pub(crate) mod event_text;
pub mod failure;
pub mod features;
pub mod journal_stream;
pub(crate) mod lookup;
pub mod middleware;
pub mod node_backend;
pub mod offline;
pub mod paging;
pub mod platform;
mod preview;
pub mod purge;
pub mod rpc;
mod secrets;
pub mod sessions;
pub mod settings;
pub mod tokens;
pub mod trail;
pub mod web;
pub mod wire;
pub(crate) mod written;
