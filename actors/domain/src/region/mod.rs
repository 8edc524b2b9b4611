//! A region's configuration and rights, which every decision may read.

pub mod access;
pub mod catalogue;
pub mod command;
pub mod directory;
pub mod grant;
pub mod kinds;
pub mod method;
pub mod notice;
pub mod retention;
