//! Generates man pages and shell completion scripts from a program's command-line definition, so that they
//! always match it.

use clap::Command;
use clap_complete::{Shell, generate_to};
use std::{fs, io, path::Path};

/// Writes man pages for the command and its subcommands to `into/man`, and completion scripts to
/// `into/completion`. Hidden commands get no page.
pub fn write(mut command: Command, into: &Path) -> io::Result<()> {
    let (pages, scripts) = (into.join("man"), into.join("completion"));
    fs::create_dir_all(&pages)?;
    fs::create_dir_all(&scripts)?;
    let name = command.get_name().to_owned();
    for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
        generate_to(shell, &mut command, &name, &scripts)?;
    }
    command.build();
    write_pages(&command, &pages)
}

/// Writes the pages recursively, skipping `help` subcommands, for which `clap_mangen` would write about a
/// hundred pages.
fn write_pages(command: &Command, into: &Path) -> io::Result<()> {
    let visible = |command: &&Command| !command.is_hide_set() && command.get_name() != "help";
    for subcommand in command.get_subcommands().filter(visible) {
        write_pages(subcommand, into)?;
    }
    clap_mangen::Man::new(command.clone()).generate_to(into).map(drop)
}
