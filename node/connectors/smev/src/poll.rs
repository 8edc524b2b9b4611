//! Polls SMEV's queues. Two processes with one certificate would take each other's messages, so only the
//! holder of a lease from the cluster polls; the others stand by.

use crate::{Connector, Transient, envelope::Queue};
use okno_client::v1::{self, message_note::Said};
use sha2::{Digest, Sha256};
use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};
use tokio::{
    sync::{Notify, watch},
    task::JoinSet,
    time::{Instant, sleep, sleep_until, timeout},
};
use tokio_util::sync::CancellationToken;

/// The maximum number of concurrent polls of each low-traffic queue (inbound requests and statuses).
const FEW: u64 = 4;
/// The longest pause after polls that failed.
const PAUSE_MAX: Duration = Duration::from_secs(15);
/// How long fetched messages may take to finish at shutdown; SMEV redelivers the rest.
const DRAIN: Duration = Duration::from_secs(3);
/// Time limit for releasing the polling lease.
const RELEASE_WITHIN: Duration = Duration::from_secs(1);

/// The state shared by the tasks that poll one queue.
struct QueuePoller {
    connector: Arc<Connector>,
    queue: Queue,
    /// The expiry of this process's polling lease.
    lease_until: watch::Receiver<Instant>,
    /// Wakes a task when a poll is due, or when a message arrived and more may follow.
    busy: Notify,
    /// Polls in a row that failed.
    failures: AtomicU32,
    /// A counter of polls that have not yet returned a readable message; each holds a clone.
    in_flight: Arc<()>,
    /// The earliest time of the next poll that the rate limit allows.
    paced: Mutex<Instant>,
    stop: CancellationToken,
}

/// Polls until `stop`.
pub async fn run(connector: Arc<Connector>, stop: CancellationToken) {
    let smev = &connector.smev;
    let (granted, lease_until) = watch::channel(Instant::now());
    let few = |wanted: bool| if wanted { smev.pollers.min(FEW) } else { 0 };

    let mut tasks = JoinSet::new();
    for (queue, count) in [
        (Queue::Responses, smev.pollers),
        (Queue::Requests, few(smev.provider)),
        (Queue::Statuses, few(smev.has_statuses())),
    ] {
        let poller = Arc::new(QueuePoller {
            connector: connector.clone(),
            queue,
            lease_until: lease_until.clone(),
            busy: Notify::new(),
            failures: AtomicU32::new(0),
            in_flight: Arc::new(()),
            paced: Mutex::new(Instant::now()),
            stop: stop.clone(),
        });
        for _ in 0..count {
            tasks.spawn(poller.clone().work());
        }
        tasks.spawn(poller.tick());
    }
    let (rechecks, halt) = (crate::recheck::run(connector.clone(), lease_until), stop.clone());
    tasks.spawn(async move {
        halt.run_until_cancelled(rechecks).await;
    });
    let mut request = v1::HoldPolling {
        queue: String::new(),
        holder: okno_client::new_request_id().to_string(),
        for_ms: u32::try_from(smev.lease_ms).unwrap_or(u32::MAX),
    };
    stop.run_until_cancelled(hold(&connector, &mut request, &granted)).await;
    let _late = timeout(DRAIN, async { while tasks.join_next().await.is_some() {} }).await;
    tasks.shutdown().await;
    if *granted.borrow() > Instant::now() {
        // If this fails, the lease expires by itself.
        let _unheard = timeout(
            RELEASE_WITHIN,
            connector.notes.say(Said::Poll(v1::HoldPolling { for_ms: 0, ..request })),
        )
        .await;
    }
}

/// Acquires and renews the polling lease until cancelled.
async fn hold(connector: &Connector, request: &mut v1::HoldPolling, granted: &watch::Sender<Instant>) {
    let lease = Duration::from_millis(connector.smev.lease_ms);
    let mut logged = None;
    loop {
        // Count from before the request, with a margin for clock drift.
        let until = Instant::now() + lease.mul_f64(0.9);
        let outcome = async {
            let certificate = connector.signer.certificate(&connector.key).await?;
            request.queue = hex::encode(
                Sha256::new().chain_update(certificate).chain_update(&connector.smev.node_id).finalize(),
            );
            connector.notes.say(Said::Poll(request.clone())).await?;
            Ok::<_, Transient>(())
        };
        let why_not = outcome.await.err().map(|later| later.0);
        if why_not.is_none() {
            granted.send_replace(until);
        }
        if logged.as_ref() != Some(&why_not) {
            match &why_not {
                None => tracing::info!("this process polls SMEV"),
                Some(why) => tracing::warn!(why, "this process is not given the right to poll SMEV"),
            }
            logged = Some(why_not);
        }
        sleep(lease / 4).await;
    }
}

impl QueuePoller {
    /// Reserves the next time slot under the rate limit and the cluster's budget for background work.
    fn moment(&self) -> Instant {
        let mut paced = self.paced.lock().unwrap_or_else(PoisonError::into_inner);
        let moment = Instant::now().max(*paced);
        let own = Duration::from_secs(1) / self.connector.smev.answers_a_second;
        *paced = moment + own.max(self.connector.notes.inbound_interval());
        moment
    }

    /// Periodically wakes an idle task, so that one stalled message does not block the others.
    async fn tick(self: Arc<Self>) {
        let usual = Duration::from_millis(self.connector.smev.poll_ms);
        loop {
            // Another poll of a slow SMEV, or during a huge download, would only fetch the same message
            // again.
            if Arc::strong_count(&self.in_flight) == 1 {
                self.busy.notify_one();
            }
            let pause =
                okno_backoff::delay(usual, PAUSE_MAX.max(usual), self.failures.load(Ordering::Relaxed));
            if self.stop.run_until_cancelled(sleep(pause)).await.is_none() {
                return;
            }
        }
    }

    /// Polls when woken and continues while messages arrive; each message wakes another task.
    async fn work(self: Arc<Self>) {
        let (mut lease_until, mut rests) = (self.lease_until.clone(), true);
        loop {
            let turn = async {
                if rests {
                    self.busy.notified().await;
                }
                sleep_until(self.moment()).await;
                lease_until.wait_for(|until| *until > Instant::now()).await.is_ok()
            };
            if self.stop.is_cancelled() || self.stop.run_until_cancelled(turn).await != Some(true) {
                return;
            }
            let in_flight = self.in_flight.clone();
            let on_message = || {
                drop(in_flight);
                self.busy.notify_one();
            };
            let taken = self.connector.poll_once(self.queue, on_message).await;
            rests = !matches!(taken, Ok(true));
            match taken {
                Ok(_) => self.failures.store(0, Ordering::Relaxed),
                Err(why) => {
                    tracing::warn!(operation = self.queue.operation(), %why, "a poll failed");
                    self.failures.fetch_add(1, Ordering::Relaxed);
                }
            }
        }
    }
}
