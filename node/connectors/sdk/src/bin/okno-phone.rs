//! `okno-phone`: answers Asterisk's voice menu, or has Asterisk call applicants (`docs/administrator/telephone.md`).

use anyhow::Result;
use clap::Parser;
use okno_connectors::{
    phone::{Settings, load, menu},
    program,
};
use std::{path::PathBuf, process::ExitCode};

/// Runs beside Asterisk: gives its voice menu the status of cases, or makes it call applicants
#[derive(Debug, Parser)]
#[command(name = "okno-phone", version = okno_program::version::text())]
struct Arguments {
    /// The settings file, with either [menu] or [calls]
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Check the settings and the certificates, then exit
    #[arg(long)]
    check: bool,
}

fn main() -> ExitCode {
    okno_program::start!();
    let arguments = Arguments::parse();
    program::main(|| start(&arguments))
}

fn start(Arguments { config, check }: &Arguments) -> Result<()> {
    match load(config)? {
        Settings::Menu { client, listen } => {
            program::look_over(&client.tls, *check)?;
            menu::serve(client, listen, *check)
        }
        Settings::Calls { attachment, dialler } => {
            program::look_over(&attachment.client.tls, *check)?;
            attachment.serve(concat!("okno-phone ", env!("CARGO_PKG_VERSION")), dialler, *check)
        }
    }
}
