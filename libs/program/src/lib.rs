//! Code that all Okno programs share: their start, the version text, manual pages and shell completion scripts.

pub mod dumps;
pub mod man_pages;
pub mod version;

/// Forbids core dumps, and records the commit that the program was built from. It is the first statement of every `main`.
///
/// The commit comes from the variable `SOURCE_COMMIT` at compile time, which the Makefile sets.
#[macro_export]
macro_rules! start {
    () => {{
        $crate::dumps::forbid();
        $crate::version::set_commit(option_env!("SOURCE_COMMIT"));
    }};
}
