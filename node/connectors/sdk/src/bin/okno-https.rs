//! `okno-https`: a connector that delivers one channel's messages to an HTTPS service. Its settings are
//! described in `okno_connectors::https::settings`.

use anyhow::Result;
use clap::Parser;
use okno_client::TlsFiles;
use okno_connectors::{
    https::{HttpsConnector, sets::SetsConnector, settings},
    program,
};
use std::{path::PathBuf, process::ExitCode};

/// Delivers a channel's messages to an HTTPS service and returns its answers
#[derive(Debug, Parser)]
#[command(name = "okno-https", version = okno_program::version::text())]
struct Arguments {
    /// The connector's settings file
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

fn start(arguments: &Arguments) -> Result<()> {
    let settings::File {
        settings: settings::Settings { attachment, service },
        proxy,
        sets,
        case_ids,
        signing,
        ..
    } = settings::load_all(&arguments.config)?;
    program::look_over(&attachment.client.tls, arguments.check)?;
    if let Some((cert, key)) = service.own.clone() {
        program::look_over(&TlsFiles { ca: service.ca.clone(), cert, key }, arguments.check)?;
    }
    if let Some(signing) = signing.as_ref().filter(|_| arguments.check) {
        tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(signing.check())?;
    }
    let software = concat!("okno-https ", env!("CARGO_PKG_VERSION"));
    let plain = HttpsConnector::with_proxy(service, proxy)?.with_case_ids(case_ids).with_signing(signing);
    let Some(sets) = sets else { return attachment.serve(software, plain, arguments.check) };
    attachment.serve_by(software, async |client, setup, stop| {
        if !arguments.check {
            let handler = SetsConnector::new(plain, sets, client.clone(), &setup.channel);
            okno_connectors::run(client, setup, handler, stop).await;
        }
        Ok(())
    })
}
