//! Signs and checks signatures by GOST R 34.10-2012, behind a local socket.
//!
//! The mathematics and the building of chains are the system's OpenSSL with its GOST engine. These means are not
//! certified: a region that needs certified ones replaces the whole program (docs/operator/signer.md).

pub mod backend;
mod cms;
mod command;
pub mod conform;
mod der;
pub mod engine;
mod gost;
mod keys;
pub mod refresh;
pub mod serve;
pub mod settings;
mod stamps;
pub mod trial;
mod trust;
