//! Code shared by connector programs: the `[okno]` and `[connector]` sections of their settings, logging, and
//! shutdown on a signal.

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

/// Size limit of a connector's settings file, so that a large file named by mistake is not read whole.
pub const FILE_MAX: u64 = 64 * 1024;
/// Upper limit of the durations in a connector's settings: one hour.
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
    /// Builds client settings, resolving paths against `folder`.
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
    /// The name of this process instance; `None` generates one.
    pub instance: Option<String>,
}

impl Attachment {
    /// Validates the two sections, resolving paths against `folder`.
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

    /// Runs the handler until SIGTERM or SIGINT. With `check`, it returns as soon as setup has succeeded.
    pub fn serve(self, software: &str, handler: impl Handler, check: bool) -> Result<()> {
        self.serve_by(software, async |client, setup, stop| {
            if !check {
                run(client, setup, handler, stop).await;
            }
            Ok(())
        })
    }

    /// Runs a connector that does more than handle messages. `life` must return once a signal cancels its
    /// token.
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
            let on_signal = stop.clone();
            tokio::spawn(async move {
                tokio::select! {
                    _ = terminate.recv() => {}
                    _ = interrupt.recv() => {}
                }
                on_signal.cancel();
            });
            life(client, setup, stop).await
        })
    }
}

/// Logs any warnings about a certificate. With `check`, a fault is returned as an error.
pub fn look_over(files: &TlsFiles, check: bool) -> Result<()> {
    for remark in files.remarks() {
        // A running connector only warns, because the certificate may be replaced while it runs.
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
            // Log at error level, so that the reason for exiting passes the log filter.
            tracing::error!("{error:#}");
            ExitCode::from(2)
        }
    }
}
