//! The text of `--version`, for example `okno 0.2.0 (commit 8841e53, feature level 8)`.
//!
//! The commit is compiled into each program's `main.rs` by [`start!`](crate::start), and into no
//! library. A new commit therefore relinks the programs and recompiles nothing else.

use std::sync::OnceLock;

/// The highest feature level that this release supports. It repeats `okno_storage::level::FEATURE_LEVEL` for
/// programs that do not link the store; `oknoctl` does not compile if the two differ.
pub const FEATURE_LEVEL: u32 = 12;

static TEXT: OnceLock<String> = OnceLock::new();

#[doc(hidden)]
pub fn set_commit(commit: Option<&str>) {
    TEXT.get_or_init(|| describe(commit));
}

/// Returns the text that follows the program's name, for `#[command(version = ...)]`.
pub fn text() -> &'static str {
    TEXT.get_or_init(|| describe(None))
}

fn describe(commit: Option<&str>) -> String {
    let commit = commit.filter(|commit| !commit.is_empty()).unwrap_or("unknown");
    format!("{} (commit {commit}, feature level {FEATURE_LEVEL})", env!("CARGO_PKG_VERSION"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_has_version_commit_and_feature_level() {
        let version = env!("CARGO_PKG_VERSION");
        let expected = |commit| format!("{version} (commit {commit}, feature level {FEATURE_LEVEL})");
        assert_eq!(describe(Some("8841e53")), expected("8841e53"));
        assert_eq!(describe(Some("")), expected("unknown"));
        assert_eq!(describe(None), expected("unknown"));
    }
}
