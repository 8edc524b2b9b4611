//! Code that all Okno programs share: the version text, manual pages and shell completion scripts.

pub mod man_pages;
pub mod version;
