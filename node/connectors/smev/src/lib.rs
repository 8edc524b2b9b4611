//! The connector to SMEV 3, the inter-agency message bus (docs/operator/smev.md). It is stateless: message
//! ids, envelopes and the polling lease are stored in the channel.
//!
//! Invariants:
//! - Nothing is sent before the cluster has its id and bytes.
//! - Nothing is acknowledged before the cluster has its bytes.
//! - Only the element whose signature was verified is read.

pub mod acceptance;
pub mod adapter;
mod answers;
mod attachments;
mod body;
pub mod canonical;
pub mod dsig;
pub mod envelope;
mod extracts;
pub mod fault;
mod ftp;
mod health;
mod http;
pub mod ids;
mod pins;
mod poll;
mod provide;
mod rate;
mod receive;
pub mod received;
mod recheck;
mod results;
mod send;
pub mod settings;
mod soap;
mod wrapping;
pub mod xml;
pub mod xop;

use okno_client::{Client, v1};
use okno_connectors::{Setup, notes::Notes};
use okno_data_kinds::LiveKinds;
use okno_signing::Signer;
use settings::{Ftp, Smev};
use std::{sync::Arc, time::Duration};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Message size from which processing must not block the async runtime.
const HEAVY_BYTES: usize = 128 * 1024;
/// Interval between checks of whether the channel accepts notes yet.
const READY_PAUSE: Duration = Duration::from_secs(1);
/// Number of failed readiness checks per log line.
const READY_LOG_EVERY: u32 = 60;

/// All that the tasks of the connector share.
pub struct Connector {
    client: Client,
    channel: String,
    notes: Notes,
    beat: rate::Beat,
    signer: Signer,
    key: String,
    /// A lookup returns an `Arc<Kind>`, which stays valid when the modules are reloaded.
    kinds: LiveKinds,
    pins: pins::Pins,
    smev: Smev,
    ftp: Option<Ftp>,
    adapter: Option<settings::Adapter>,
    http: http::Http,
    /// The result of the latest check of this host, which heartbeats carry to the node.
    problem: watch::Sender<Option<String>>,
    /// Why the latest poll of the adapter failed, and why its latest recovery did.
    adapter_faults: watch::Sender<[Option<String>; 2]>,
}

/// A temporary failure; the operation may succeed later. The message is in Russian, for users, and includes
/// no message contents.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{0}")]
struct Transient(String);

impl From<okno_client::CallError> for Transient {
    fn from(error: okno_client::CallError) -> Self {
        Self(format!("Кластер не выполнил вызов: {}", error.reason()))
    }
}

impl From<okno_connectors::notes::Unnoted> for Transient {
    fn from(error: okno_connectors::notes::Unnoted) -> Self {
        Self(format!("Канал не принял запись: {error}"))
    }
}

impl From<okno_signing::Error> for Transient {
    fn from(error: okno_signing::Error) -> Self {
        Self(format!("Средство подписи недоступно: {error}"))
    }
}

/// Runs work proportional to `bytes`. Large work uses `block_in_place`, so that heartbeats continue.
fn heavy<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes < HEAVY_BYTES { work() } else { tokio::task::block_in_place(work) }
}

impl Connector {
    /// Reads the modules. Needs a runtime with several threads.
    pub fn new(client: Client, channel: &str, own: settings::SmevSettings) -> anyhow::Result<Self> {
        let kinds = LiveKinds::open(&own.kinds)?;
        for (kind, folder) in &own.smev.folders {
            // A misspelt kind would be sent instead.
            anyhow::ensure!(kinds.get(kind).is_some(), "smev.folders: there is no kind {kind}");
            anyhow::ensure!(folder.is_dir(), "smev.folders: {} is not a folder", folder.display());
        }
        Ok(Self {
            beat: rate::Beat::new(&own.smev, 0),
            notes: Notes::new(client.clone(), channel.to_owned()),
            client,
            channel: channel.to_owned(),
            signer: Signer::new(own.signer.socket),
            key: own.signer.key,
            kinds,
            http: http::Http::new(&own.smev)?,
            pins: if own.adapter.is_some() {
                pins::Pins::default()
            } else {
                pins::Pins::open(&own.smev.certificates)?
            },
            smev: own.smev,
            ftp: own.ftp,
            adapter: own.adapter,
            problem: watch::Sender::new(None),
            adapter_faults: watch::Sender::default(),
        })
    }

    /// Says how many requests are handled at a time, which lets the connector batch its writes.
    #[must_use]
    pub fn with_workers(self, workers: usize) -> Self {
        Self { beat: rate::Beat::new(&self.smev, workers), ..self }
    }

    /// Checks that every kind has its schema and valid settings, and that our key signs and its certificate is valid. Returns the
    /// certificate's subject. Sends nothing to SMEV.
    pub async fn check(&self) -> anyhow::Result<String> {
        self.kinds.check_schemas()?;
        self.kinds.current().check_settings()?;
        if let Some(adapter) = &self.adapter {
            return Ok(format!("the adapter's system {}; the adapter was not called", adapter.system));
        }
        let probe = b"okno-smev --check";
        let certificate = self.signer.certificate(&self.key).await?;
        let signature = self.signer.sign_raw(&self.key, probe).await?;
        Ok(self.signer.verify_raw(&certificate, probe, &signature).await?.subject)
    }

    /// Sends the channel's messages to SMEV and polls SMEV's queues, until `stop` is cancelled.
    pub async fn run(self, setup: Setup, stop: CancellationToken) {
        if stop.run_until_cancelled(self.ready()).await.is_none() {
            return;
        }
        let connector = Arc::new(self);
        let sender = send::Sender(connector.clone());
        tokio::join!(
            okno_connectors::run(connector.client.clone(), setup, sender, stop.clone()),
            async {
                match &connector.adapter {
                    Some(own) => drop(stop.run_until_cancelled(connector.poll_adapter(own)).await),
                    None => poll::run(connector.clone(), stop.clone()).await,
                }
            },
            health::run(connector.clone(), stop.clone())
        );
    }

    /// Waits until the channel exists and admits this connector, and the cluster's feature level allows
    /// notes.
    async fn ready(&self) {
        let probe = v1::message_note::Said::Find(v1::FindMessage::default());
        let mut attempts = 0_u32;
        while let Err(error) = self.notes.say(probe.clone()).await {
            if attempts.is_multiple_of(READY_LOG_EVERY) {
                tracing::warn!(channel = self.channel, %error, "the channel does not take this connector yet");
            }
            attempts = attempts.wrapping_add(1);
            tokio::time::sleep(READY_PAUSE).await;
        }
    }
}
