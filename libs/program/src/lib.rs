//! Code that all Okno programs share: manual pages and shell completion scripts.

pub mod man_pages;
