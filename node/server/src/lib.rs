//! The node connects storage, cluster, runtime and domain with each other and with the network. It decides nothing
//! itself.
//!
//! Code map
//! - `cli` the command line · `settings` what a node is told · `data` the data directory · `verify` its check
//! - `identity` who a certificate names · `access` who may call what · `tls` certificates, listeners, dialling
//! - `front` what every call passes · `sessions` and `credentials` of people and devices that work through pages · `services` one file per gRPC service · `convert` wire ↔ domain ·
//!   `failure` how a call without result is told · `token` page and resume tokens
//! - `pages` what browsers are served · `forms` filling printed forms · `reasons` the published codes
//! - `node` start and stop · `stores` what it stands on · `quarantine` what happens when its data are wrong ·
//!   `wiring` adapters between the parts · `observability` logs, metrics, health, alarms
//! - `machines` what a node knows of offices' own machines
//! - `files` scans and other files beside the log
//! - `keepers` what a node looks after by itself: disk, data, backups
//! - `certificates` authorities for a region that has none · `dev` a cluster on one machine

pub mod access;
mod certificates;
pub mod cli;
pub mod convert;
pub mod credentials;
pub mod data;
pub mod dev;
mod esia;
pub mod failure;
pub mod files;
pub mod forms;
pub mod front;
pub mod identity;
pub mod keepers;
pub mod machines;
pub mod moves;
mod node;
pub mod observability;
pub mod office;
pub mod pages;
#[cfg(test)]
mod published;
pub mod quarantine;
pub mod reasons;
pub mod services;
pub mod sessions;
pub mod settings;
pub mod signer;
pub mod stores;
pub mod tls;
pub mod token;
pub mod verify;
pub mod wiring;
