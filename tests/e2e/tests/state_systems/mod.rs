//! Messages to the state on three real nodes, with signer, connector and emulator.

mod desk;
mod feeds;
mod kinds;
mod lies;
mod signatures;
mod smev;
