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
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    #[command(flatten)]
    Kinds(okno_data_kinds::cli::Command),
    Acceptance(okno_smev::acceptance::Options),
}

fn main() -> ExitCode {
    okno_program::start!();
    let arguments = Arguments::parse();
    program::main(|| start(arguments))
}

fn start(Arguments { config, check, modules, command }: Arguments) -> Result<()> {
    if let Some(Command::Kinds(command)) = &command {
        let kinds = match modules {
            Some(modules) => okno_data_kinds::Setup { modules, ..Default::default() },
            None => settings::kinds(&config)?,
        };
        return Ok(command.run(&kinds, &mut std::io::stdout())?);
    }
    ensure!(modules.is_none(), "--modules needs a command, such as `module list`");
    let (attachment, mut own) = settings::load(&config)?;
    if let Some(Command::Acceptance(options)) = &command {
        let smev = &mut own.smev;
        ensure!(own.adapter.is_none(), "the adapter has its own test mode: use settings without [adapter]");
        let is_in_use = smev.reserve_url.iter().chain([&smev.url]).any(|url| options.names(url));
        ensure!(
            smev.test || !is_in_use,
            "--url is the working address of these settings: name the test environment"
        );
        (smev.url, smev.reserve_url, smev.reserve_proxy) = (options.url.clone(), None, None);
    }
    program::look_over(&attachment.client.tls, check)?;
    if own.kinds.without_schemas {
        tracing::warn!("kinds.without_schemas is set, so messages that have no schema leave unchecked");
    }
    attachment.serve_by(concat!("okno-smev ", env!("CARGO_PKG_VERSION")), async |client, setup, stop| {
        let connector = Connector::new(client, &setup.channel, own)?.with_workers(setup.workers);
        if let Some(Command::Acceptance(options)) = &command {
            let (passed, all) = connector.accept(options).await?;
            writeln!(
                std::io::stdout(),
                "{passed} of {all} kinds passed; the protocol is {}",
                options.into.join("protocol.txt").display()
            )?;
            ensure!(passed == all && all > 0, "not every kind has passed");
        } else if check {
            writeln!(std::io::stdout(), "ready; signs as {}", connector.check().await?)?;
        } else {
            connector.run(setup, stop).await;
        }
        Ok(())
    })
}
