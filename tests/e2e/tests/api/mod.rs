//! The public API: sessions, certificates, invalid input and third-party clients.

mod accounts;
mod bad_input;
mod certificates;
mod honest;
mod multiplex;
pub(crate) mod outside;
mod portal;
mod third_party;
