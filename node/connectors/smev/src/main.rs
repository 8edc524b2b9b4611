//! `okno-smev`: a connector that exchanges one channel's messages with SMEV 3. Its settings are described in
//! `okno_smev::settings`.

use anyhow::{Result, ensure};
use clap::Parser;
use okno_connectors::program;
use okno_smev::{Connector, settings};
use std::{io::Write, path::PathBuf, process::ExitCode};

/// Sends a channel's requests to SMEV 3, returns the answers, and serves requests that come from SMEV
#[derive(Debug, Parser)]
#[command(name = "okno-smev", version = okno_program::version::text())]
struct Arguments {
    /// The connector's settings file
    #[arg(long, value_name = "FILE", global = true, default_value = "/etc/okno/smev.toml")]
    config: PathBuf,
    /// Check the settings, the modules and their schemas, the certificates and the signer, then exit
    #[arg(long)]
    check: bool,
    /// For commands: use the modules in this folder, and read no settings file
    #[arg(long, value_name = "FOLDER", global = true)]
    modules: Option<PathBuf>,
    #[command(subcommand)]
    command: Option<okno_data_kinds::cli::Command>,
}

fn main() -> ExitCode {
    okno_program::record_commit!();
    let arguments = Arguments::parse();
    program::main(|| start(arguments))
}

fn start(Arguments { config, check, modules, command }: Arguments) -> Result<()> {
    if let Some(command) = command {
        let kinds = match modules {
            Some(modules) => okno_data_kinds::Setup { modules, ..Default::default() },
            None => settings::kinds(&config)?,
        };
        return Ok(command.run(&kinds, &mut std::io::stdout())?);
    }
    ensure!(modules.is_none(), "--modules needs a command, such as `module list`");
    let (attachment, own) = settings::load(&config)?;
    program::look_over(&attachment.client.tls, check)?;
    if own.kinds.without_schemas {
        tracing::warn!("kinds.without_schemas is set, so messages that have no schema leave unchecked");
    }
    attachment.serve_by(concat!("okno-smev ", env!("CARGO_PKG_VERSION")), async |client, setup, stop| {
        let connector = Connector::new(client, &setup.channel, own)?;
        if check {
            writeln!(std::io::stdout(), "ready; signs as {}", connector.check().await?)?;
        } else {
            connector.run(setup, stop).await;
        }
        Ok(())
    })
}
