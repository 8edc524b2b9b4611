//! Modules, schemas and addresses, without a cluster.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod addresses;
mod answers;
mod drafts;
mod everyday;
mod forms;
mod requests;
mod schemas;

use okno_client::state::Answer;
use okno_data_kinds::{Error, Kinds, MessageInfo, Setup, cli::Command};
use std::path::{Path, PathBuf};

fn shipped() -> PathBuf {
    PathBuf::from("../../../ops/modules")
}

fn trial() -> Setup {
    Setup { modules: shipped(), without_schemas: true, ..Setup::default() }
}

fn kinds() -> Kinds {
    Kinds::open(&trial()).unwrap()
}

fn about() -> MessageInfo {
    MessageInfo { id: "1".to_owned(), now: "2026-12-01T07:00:00Z".parse().unwrap(), test: false }
}

fn put(folder: &Path, name: &str, bytes: impl AsRef<[u8]>) {
    let path = folder.join(name);
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, bytes).unwrap();
}

/// Runs an `okno-smev` subcommand and returns its output and result.
fn run_cli(setup: &Setup, args: &[&str]) -> (String, Result<(), Error>) {
    #[derive(clap::Parser)]
    struct Line {
        #[command(subcommand)]
        command: Command,
    }
    let line = <Line as clap::Parser>::try_parse_from(["okno-smev"].iter().chain(args)).unwrap();
    let mut out = Vec::new();
    let ended = line.command.run(setup, &mut out);
    (String::from_utf8(out).unwrap(), ended)
}

fn value<'a>(answer: &'a Answer, label: &str) -> &'a str {
    let mut rows = answer.sections.iter().flat_map(|section| &section.rows);
    &rows.find(|row| row.label == label).unwrap_or_else(|| panic!("no row {label} in {answer:?}")).value
}
