//! Tests messages to government systems on three real nodes, with the signer, the connector and the emulator.

mod automatic;
mod copies;
mod desk;
pub mod feeds;
mod forgeries;
mod kinds;
mod signatures;
mod sizing;
mod smev;
mod subjects;
mod transports;
mod verdicts;
