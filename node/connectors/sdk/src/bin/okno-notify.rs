//! `okno-notify`: a connector that sends one channel's notices as e-mail or SMS
//! (`docs/administrator/notices.md`).

use anyhow::{Context as _, Result, bail};
use clap::Parser;
use okno_connectors::{
    Verdict,
    notify::{Settings, load},
    program,
};
use std::{path::PathBuf, process::ExitCode};

/// Sends the notices of a channel to applicants: by mail, or as text messages through a gateway
#[derive(Debug, Parser)]
#[command(name = "okno-notify", version = okno_program::version::text())]
struct Arguments {
    /// The connector's settings file
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Check the settings, the certificates and the secret, then exit
    #[arg(long)]
    check: bool,
    /// Send one test message to this address or number (+79000000000) without the cluster, then exit
    #[arg(long = "try", value_name = "TO", conflicts_with = "check")]
    trial: Option<String>,
}

fn main() -> ExitCode {
    okno_program::start!();
    let arguments = Arguments::parse();
    program::main(|| start(&arguments))
}

fn start(arguments: &Arguments) -> Result<()> {
    let Settings { attachment, notifier } = load(&arguments.config)?;
    if let Some(to) = &arguments.trial {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        return match runtime.context("starting the network")?.block_on(notifier.trial(to)) {
            Verdict::Complete { summary, .. } => {
                tracing::info!("taken: {summary}");
                Ok(())
            }
            Verdict::Fail { reason, .. } => bail!("not now, a notice would be tried again: {reason}"),
            Verdict::Reject { reason, .. } => bail!("rejected, a notice would have failed: {reason}"),
            Verdict::Ask(_) | Verdict::Await | Verdict::Postpone(_) => {
                bail!("it cannot be sent without the cluster")
            }
        };
    }
    program::look_over(&attachment.client.tls, arguments.check)?;
    attachment.serve(concat!("okno-notify ", env!("CARGO_PKG_VERSION")), notifier, arguments.check)
}
