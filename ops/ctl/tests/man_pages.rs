//! Tests the generated man pages and completion scripts of `oknoctl`.

use clap::CommandFactory;
use okno_program::man_pages::write;
use std::{fs, io};

#[test]
fn every_command_has_a_page_and_every_shell_a_script() {
    let folder = tempfile::tempdir().expect("a folder");
    write(okno_ctl::cli::Cli::command(), folder.path()).expect("written");
    let names = |what: &str| {
        let entries = fs::read_dir(folder.path().join(what)).expect("a folder");
        let name = |entry: io::Result<fs::DirEntry>| {
            entry.expect("listed").file_name().into_string().expect("plain")
        };
        entries.map(name).collect::<std::collections::BTreeSet<_>>()
    };
    let pages = names("man");
    for page in ["oknoctl.1", "oknoctl-status.1", "oknoctl-case.1"] {
        assert!(pages.contains(page), "{page} is missing: {pages:?}");
    }
    assert!(!pages.contains("oknoctl-paper.1"), "what is hidden has no page");
    assert!(!pages.iter().any(|page| page.contains("-help")), "{pages:?}");
    assert_eq!(
        names("completion").into_iter().collect::<Vec<_>>(),
        ["_oknoctl", "oknoctl.bash", "oknoctl.fish"]
    );
    let page = fs::read_to_string(folder.path().join("man/oknoctl.1")).expect("text");
    assert!(page.contains(".TH"), "it is a manual page");
}
