//! What the programs of connectors share: the sections `[okno]` and `[connector]` of their files, their log, and a life that
//! ends with a signal.

use crate::{
    message::Handler,
    runner::{Setup, WORKERS_MAX, run},
};
use anyhow::{Context as _, Result, bail};
use okno_client::TlsFiles;
use serde::Deserialize;
use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;

/// Bytes of a connector's file. Far above any real one; a wrong one named by mistake is not read whole.
pub const FILE_MAX: u64 = 64 * 1024;
/// The longest of its times: an hour.
pub const TIME_MAX_MS: u64 = 3_600_000;

/// The section `[okno]`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OknoV1 {
    endpoints: Vec<String>,
    cluster: String,
    ca: PathBuf,
    cert: PathBuf,
    key: PathBuf,
}

/// The section `[connector]`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConnectorV1 {
    channel: String,
    #[serde(default = "workers")]
    workers: usize,
    #[serde(default)]
    instance: String,
}

impl OknoV1 {
    /// Paths are relative to `folder`.
    pub(crate) fn settings(self, folder: &Path) -> Result<okno_client::Settings> {
        let context = okno_client::Context {
            endpoints: self.endpoints,
            cluster: self.cluster,
            ca: Some(folder.join(self.ca)),
            cert: Some(folder.join(self.cert)),
            key: Some(folder.join(self.key)),
            ..okno_client::Context::default()
        };
        Ok(context.settings()?)
    }
}

const fn workers() -> usize {
    8
}

/// Which cluster and channel a connector works for.
#[derive(Debug)]
pub struct Attachment {
    pub client: okno_client::Settings,
    pub channel: String,
    pub workers: usize,
    /// Of the process; `None`: one is made.
    pub instance: Option<String>,
}

impl Attachment {
    /// Paths are relative to `folder`.
    pub fn of(okno: OknoV1, connector: ConnectorV1, folder: &Path) -> Result<Self> {
        if !(1..=WORKERS_MAX).contains(&connector.workers) {
            bail!("connector.workers: expected 1 to {WORKERS_MAX}");
        }
        Ok(Self {
            client: okno.settings(folder)?,
            channel: connector.channel,
            workers: connector.workers,
            instance: Some(connector.instance).filter(|instance| !instance.is_empty()),
        })
    }

    /// Works until SIGTERM or SIGINT; with `check` it ends once all is ready.
    pub fn serve(self, software: &str, handler: impl Handler, check: bool) -> Result<()> {
        self.serve_by(software, async |client, setup, stop| {
            if !check {
                run(client, setup, handler, stop).await;
            }
            Ok(())
        })
    }

    /// For a connector that does more than handle messages: `life` is to end once its token is cancelled by a signal.
    pub fn serve_by(
        self,
        software: &str,
        life: impl AsyncFnOnce(okno_client::Client, Setup, CancellationToken) -> Result<()>,
    ) -> Result<()> {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()
            .context("starting the network threads")?;
        let mut setup = Setup::new(self.channel, software);
        setup.workers = self.workers;
        if let Some(instance) = self.instance {
            setup.instance = instance;
        }
        runtime.block_on(async {
            let client = okno_client::Client::new(self.client)?;
            let stop = CancellationToken::new();
            let mut terminate = signal(SignalKind::terminate()).context("watching SIGTERM")?;
            let mut interrupt = signal(SignalKind::interrupt()).context("watching SIGINT")?;
            let told = stop.clone();
            tokio::spawn(async move {
                tokio::select! {
                    _ = terminate.recv() => {}
                    _ = interrupt.recv() => {}
                }
                told.cancel();
            });
            life(client, setup, stop).await
        })
    }
}

/// Logs what there is to say about a certificate; with `check`, a fault is an error.
pub fn look_over(files: &TlsFiles, check: bool) -> Result<()> {
    for remark in files.remarks() {
        // A connector that runs is patient: somebody may bring a new certificate.
        if check && remark.fault {
            bail!("{remark}");
        }
        tracing::warn!("{remark}");
    }
    Ok(())
}

/// Sets up the log and does the program's work. An error is logged, and the exit code is 2.
pub fn main(work: impl FnOnce() -> Result<()>) -> ExitCode {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"));
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).with_ansi(false).init();
    match work() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // The log filter may hide messages; the reason why it ends is always shown.
            tracing::error!("{error:#}");
            ExitCode::from(2)
        }
    }
}
