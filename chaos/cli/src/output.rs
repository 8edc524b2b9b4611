//! Helpers shared by all commands: exit statuses, tables, JSON output and default seeds.

#[cfg(feature = "mutants")]
use anyhow::Context;
use comfy_table::{ContentArrangement, Table, presets::UTF8_HORIZONTAL_ONLY};
use serde::Serialize;
use std::{
    io::{ErrorKind, Write},
    process::ExitCode,
    time::{SystemTime, UNIX_EPOCH},
};

/// The result of a command, which determines the exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    Held,
    Broken,
    Usage,
    Interrupted,
}

impl From<Ending> for ExitCode {
    fn from(ending: Ending) -> Self {
        Self::from(match ending {
            Ending::Held => 0,
            Ending::Broken => 1,
            Ending::Usage => 2,
            Ending::Interrupted => 130,
        })
    }
}

/// Returns a time-based default seed, so that successive runs differ. Every report states its seed.
pub fn fresh_seed() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    // Seeds are a million apart per second, so that batches do not overlap, and short enough to type.
    since.as_secs().wrapping_mul(1_000_000) % 1_000_000_000_000
}

/// Returns the version and a host description for a report's header.
pub fn about() -> String {
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    format!("okno-chaos {} on {} with {cores} cores", env!("CARGO_PKG_VERSION"), std::env::consts::OS)
}

/// The table width when the output is not a terminal, unless the `COLUMNS` variable overrides it.
const COLUMNS: u16 = 100;

/// Creates a table that fits the terminal's width.
pub fn table<const N: usize>(headings: [&str; N]) -> Table {
    let mut table = Table::new();
    table
        .load_style(UTF8_HORIZONTAL_ONLY)
        .set_content_arrangement(ContentArrangement::Dynamic)
        .set_header(headings);
    if !table.is_tty() {
        let configured = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
        table.set_width(configured.filter(|columns| *columns > 0).unwrap_or(COLUMNS));
    }
    table
}

pub fn json(value: &impl Serialize) -> anyhow::Result<()> {
    print(&format!("{}\n", serde_json::to_string_pretty(value)?))
}

/// Writes to standard output. A closed pipe is ignored, so that it does not change the exit code.
pub fn print(text: &str) -> anyhow::Result<()> {
    match std::io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        other => Ok(other?),
    }
}

/// Writes a message for the user to standard error. A closed terminal is ignored.
pub fn warn(text: &str) {
    okno_drills::cleanup::say(text);
}

pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

/// Returns the path of another Okno binary, in `folder` or next to this program.
#[cfg(feature = "mutants")]
pub fn sibling(name: &str, folder: Option<&std::path::Path>) -> anyhow::Result<std::path::PathBuf> {
    let path = match folder {
        Some(folder) => folder.join(name),
        None => std::env::current_exe().context("finding this program's file")?.with_file_name(name),
    };
    anyhow::ensure!(
        path.is_file(),
        "{} is not there: build it first with `--workspace --bins --features okno-node/test-faults,okno-chaos/mutants`",
        path.display()
    );
    Ok(path)
}
