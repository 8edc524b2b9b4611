//! Manual pages and completion scripts, made from the command line itself so that they say what it does.

use clap::Command;
use clap_complete::{Shell, generate_to};
use std::{fs, io, path::Path};

/// Writes a page for the command and for each of its commands into `into/man`, and scripts into
/// `into/completion`; hidden commands have none.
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

/// `clap_mangen` alone would write a page for every `help` as well, some hundred of them.
fn write_pages(command: &Command, into: &Path) -> io::Result<()> {
    let shown = |command: &&Command| !command.is_hide_set() && command.get_name() != "help";
    for below in command.get_subcommands().filter(shown) {
        write_pages(below, into)?;
    }
    clap_mangen::Man::new(command.clone()).generate_to(into).map(drop)
}
