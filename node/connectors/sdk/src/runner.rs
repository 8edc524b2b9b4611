//! A connector's main loop: attach, serve, reattach to another node after a failure, and shut down without
//! losing messages.

use crate::{
    book::Book,
    message::{Handler, Verdict},
    session::{self, Ended, Job},
};
use okno_backoff::Backoff;
use okno_client::{Class, Client};
use std::{sync::Arc, time::Duration};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

/// Initial delay between attempts to attach. It doubles each time, with jitter so that connectors do not all
/// return at once.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// Maximum workers of one process, which is the most deliveries that a stream may have in flight.
pub const WORKERS_MAX: usize = 64;
/// Capacity of the channel of finished jobs: one per worker, plus room for cancelled ones.
const FINISHED_MAX: usize = 2 * WORKERS_MAX;

/// The settings of a running connector.
#[derive(Debug, Clone)]
pub struct Setup {
    pub channel: String,
    /// The name of this process instance; it must be unique.
    pub instance: String,
    /// Name and version, for people.
    pub software: String,
    /// Messages worked on at once, 1 to [`WORKERS_MAX`].
    pub workers: usize,
    /// How long handlers may keep running after shutdown is requested.
    pub drain: Duration,
}

impl Setup {
    pub fn new(channel: impl Into<String>, software: impl Into<String>) -> Self {
        Self {
            channel: channel.into(),
            instance: instance(),
            software: software.into(),
            workers: 8,
            drain: Duration::from_secs(4),
        }
    }
}

/// Generates a unique instance name from the host name and the process id.
fn instance() -> String {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let host: String = host.chars().filter(|letter| letter.is_ascii_alphanumeric()).take(40).collect();
    format!("{host}-{}", std::process::id())
}

/// A job's end: message id, token, verdict.
pub(crate) struct Finished {
    pub id: String,
    pub token: String,
    pub verdict: Verdict,
}

/// The state of a connector that outlives its streams.
pub(crate) struct Runner<H> {
    pub client: Client,
    pub setup: Setup,
    pub handler: Arc<H>,
    pub book: Book<Job>,
    pub finished: mpsc::Sender<Finished>,
    pub received: mpsc::Receiver<Finished>,
    pub stop: CancellationToken,
}

/// Runs a connector until `stop`, then settles its messages and returns. No error from the cluster ends it,
/// because the channel may be installed, or may admit this connector, later.
pub async fn run<H: Handler>(client: Client, setup: Setup, handler: H, stop: CancellationToken) {
    let (finished, received) = mpsc::channel(FINISHED_MAX);
    let workers = setup.workers.clamp(1, WORKERS_MAX);
    let mut life = Runner {
        client,
        book: Book::new(workers),
        setup,
        handler: Arc::new(handler),
        finished,
        received,
        stop: stop.clone(),
    };
    let mut backoff = Backoff::new(PAUSE_MIN, PAUSE_MAX);
    loop {
        // If verdicts are still pending at shutdown, open one more stream to send them.
        if stop.is_cancelled() && life.book.is_idle() {
            return;
        }
        let ended = session::serve(&mut life).await;
        match ended {
            Ended::Drained => return,
            Ended::Broken { served, reason } => {
                tracing::info!(channel = life.setup.channel, reason, "the stream ended");
                if served {
                    backoff.reset();
                }
            }
            Ended::Refused(error) => {
                // Only an operator can fix this, so warn and keep retrying.
                tracing::warn!(channel = life.setup.channel, %error, "the cluster does not take this connector");
                if error.class() == Class::Refused {
                    backoff.skip_to_max();
                }
            }
        }
        if stop.is_cancelled() {
            // Abandon the remaining jobs; their messages are redelivered when the leases expire.
            life.abandon();
            return;
        }
        let (waited, chance) = (backoff.next_delay(), jitter());
        tokio::select! {
            () = stop.cancelled() => {}
            () = life.wait(waited.mul_f64(0.5 + chance / 2.0)) => {}
        }
    }
}

/// Returns a random number between 0 and 1.
fn jitter() -> f64 {
    let bytes = okno_client::new_request_id().into_bytes();
    f64::from(bytes[15]) / 255.0
}

impl<H: Handler> Runner<H> {
    /// Sleeps while handlers keep running, and collects their verdicts.
    async fn wait(&mut self, pause: Duration) {
        let until = tokio::time::Instant::now() + pause;
        while let Ok(Some(finished)) = tokio::time::timeout_at(until, self.received.recv()).await {
            self.note(finished);
        }
    }

    /// Queues a finished job's verdict.
    pub fn note(&mut self, Finished { id, token, verdict }: Finished) {
        if !self.book.finished(&id, &token, verdict) {
            tracing::debug!(message = id, "a verdict came too late");
        }
    }

    fn abandon(&mut self) {
        for (_, job) in self.book.jobs() {
            job.task.stop();
        }
    }
}
