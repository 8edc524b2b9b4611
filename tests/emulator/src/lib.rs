//! An emulator of SMEV 3 (the inter-agency message bus), its data providers and ESIA (the state identity
//! provider), for tests and trials (docs/client-developer/emulator.md).
//!
//! It shares no code with the connector or the signer, so it exposes their mistakes instead of repeating
//! them. All state is in memory and bounded.

pub mod adapter;
pub mod control;
pub mod dsig;
pub mod esia;
pub mod ftp;
pub mod gost;
pub mod providers;
pub mod server;
pub mod smev;
pub mod xml;
