//! The sending side of a response stream that is fed from the event journal. Case watches
//! (`features::cases::watch`) and queue watches (`features::queue::stream`) use it. It queues responses,
//! tracks when the last one was sent, and reports why the stream ended.

use crate::{
    backend::{Backend, WatchPermit},
    failure::{Failure, Language},
};
use futures::{Stream, StreamExt};

use okno_storage::state::AppliedSlice;
use std::{pin::Pin, sync::Arc, time::Duration};
use tokio::{
    sync::{
        broadcast::{self, error::RecvError},
        mpsc, oneshot,
    },
    time::Instant,
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// The maximum number of responses queued for one client, which is one journal batch. When the queue is full,
/// reading the journal pauses.
const QUEUE_MAX: usize = 64;
/// The delay before the journal is read, so that one read covers several commits.
pub const BATCH_DELAY: Duration = Duration::from_millis(10);
/// The maximum time without a response. A progress message is then sent, which keeps the client's resume
/// token fresh even if no commit concerns it.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

pub struct Subscriber<R> {
    responses: mpsc::Sender<R>,
    last_sent: Instant,
    _permit: WatchPermit,
}

/// The reason why [`Subscriber::wait`] returned.
pub enum Wakeup {
    /// New commits have been applied.
    Applied,
    /// Nothing has been sent for [`PROGRESS_INTERVAL`], so a progress message is due.
    Idle,
}

/// Spawns `run` to produce responses, and returns the stream of them. `run` returns the failure that ends the
/// stream, or `None` if the client has disconnected or has received everything.
pub fn stream<R, F>(
    permit: WatchPermit,
    language: Language,
    run: impl FnOnce(Subscriber<R>) -> F,
) -> Pin<Box<dyn Stream<Item = Result<R, Status>> + Send>>
where
    R: Send + 'static,
    F: Future<Output = Option<Failure>> + Send + 'static,
{
    let (responses, received) = mpsc::channel(QUEUE_MAX);
    let (ended, end) = oneshot::channel();
    let producer = run(Subscriber { responses, last_sent: Instant::now(), _permit: permit });
    tokio::spawn(async move {
        let failure = producer.await;
        // The client may have disconnected.
        let _ = ended.send(failure);
    });
    // The final error is sent after all queued responses.
    let end = futures::stream::once(end).filter_map(move |end| async move {
        end.ok().flatten().map(|failure: Failure| Err(failure.status(language)))
    });
    Box::pin(ReceiverStream::new(received).map(Ok).chain(end))
}

impl<R> Subscriber<R> {
    /// Queues a response. An error means that the stream must end: it holds a failure if the client has read
    /// nothing for [`STALL_TIMEOUT`], and `None` if the client has disconnected.
    pub async fn send(&mut self, response: R) -> Result<(), Option<Failure>> {
        self.last_sent = Instant::now();
        match self.responses.send_timeout(response, STALL_TIMEOUT).await {
            Ok(()) => Ok(()),
            Err(mpsc::error::SendTimeoutError::Timeout(_)) => Err(Some(Failure::exhausted(
                "WATCH_TOO_SLOW",
                "nothing was taken for 30 s: resume with the last resume token",
            ))),
            Err(mpsc::error::SendTimeoutError::Closed(_)) => Err(None),
        }
    }

    /// Lets other tasks run between two batches of a long catch-up. Returns true if a progress message is due, and an error if
    /// the client has disconnected.
    pub async fn pause(&self) -> Result<bool, Option<Failure>> {
        tokio::task::yield_now().await;
        if self.responses.is_closed() { Err(None) } else { Ok(self.last_sent.elapsed() >= PROGRESS_INTERVAL) }
    }

    /// Waits until new commits are applied or a progress message is due. An error means that the client has
    /// disconnected (`None`), or the node is stopping or has no leader.
    pub async fn wait(
        &self,
        backend: &Backend,
        slices: &mut broadcast::Receiver<Arc<AppliedSlice>>,
        delay: Duration,
    ) -> Result<Wakeup, Option<Failure>> {
        tokio::select! {
            slice = slices.recv() => match slice {
                Ok(_) | Err(RecvError::Lagged(_)) => {
                    tokio::time::sleep(delay).await;
                    *slices = slices.resubscribe();
                    Ok(Wakeup::Applied)
                }
                Err(RecvError::Closed) => Err(Some(stopping())),
            },
            () = tokio::time::sleep_until(self.last_sent + PROGRESS_INTERVAL) => Ok(Wakeup::Idle),
            () = self.responses.closed() => Err(None),
            () = backend.stop.cancelled() => Err(Some(stopping())),
            failure = backend.platform.leader_lost() => Err(Some(failure)),
        }
    }
}

/// The time after which the stream of a client that reads nothing is closed. The client can then resume.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(30);

pub fn stopping() -> Failure {
    Failure::not_applied(
        "NODE_STOPPING",
        Duration::from_millis(200),
        "the node is going down: resume on another",
    )
}
