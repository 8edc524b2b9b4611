//! Emptying SMEV's queues. Two processes with one certificate would take each other's messages, so only the one polls to
//! which the cluster has given the right; the others stand by.

use crate::{Connector, Later, envelope::Queue};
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

/// Calls at once for the queues that carry little.
const FEW: u64 = 4;
/// The longest pause after polls that failed.
const PAUSE_MAX: Duration = Duration::from_secs(15);
/// How long messages that were fetched may take once the connector is told to end; SMEV brings the others again.
const DRAIN: Duration = Duration::from_secs(3);
/// How long it may take to give the right up.
const LAST_WORD: Duration = Duration::from_secs(1);

/// One queue, for those who empty it.
struct Line {
    connector: Arc<Connector>,
    queue: Queue,
    /// Until when this process may poll.
    right: watch::Receiver<Instant>,
    /// It is time to ask, or a message came and there may be more.
    busy: Notify,
    /// Polls in a row that failed.
    failures: AtomicU32,
    /// Has a further owner for each poll that has brought no readable message yet.
    asking: Arc<()>,
    /// When the next call may be made.
    paced: Mutex<Instant>,
    stop: CancellationToken,
}

/// Polls until `stop`.
pub async fn run(connector: Arc<Connector>, stop: CancellationToken) {
    let smev = &connector.smev;
    let (granted, right) = watch::channel(Instant::now());
    let few = |wanted: bool| if wanted { smev.pollers.min(FEW) } else { 0 };
    let statuses = smev.statuses.unwrap_or(smev.version.as_str() >= "1.2");
    let mut tasks = JoinSet::new();
    for (queue, count) in [
        (Queue::Responses, smev.pollers),
        (Queue::Requests, few(smev.provider)),
        (Queue::Statuses, few(statuses)),
    ] {
        let line = Arc::new(Line {
            connector: connector.clone(),
            queue,
            right: right.clone(),
            busy: Notify::new(),
            failures: AtomicU32::new(0),
            asking: Arc::new(()),
            paced: Mutex::new(Instant::now()),
            stop: stop.clone(),
        });
        for _ in 0..count {
            tasks.spawn(line.clone().work());
        }
        tasks.spawn(line.prompt());
    }
    let mut asked = v1::HoldPolling {
        queue: String::new(),
        holder: okno_client::new_request_id().to_string(),
        for_ms: u32::try_from(smev.lease_ms).unwrap_or(u32::MAX),
    };
    stop.run_until_cancelled(hold(&connector, &mut asked, &granted)).await;
    let _late = timeout(DRAIN, async { while tasks.join_next().await.is_some() {} }).await;
    tasks.shutdown().await;
    if *granted.borrow() > Instant::now() {
        // If this fails, the right runs out by itself.
        let _unheard =
            timeout(LAST_WORD, connector.notes.say(Said::Poll(v1::HoldPolling { for_ms: 0, ..asked }))).await;
    }
}

/// Asks for the right, and for more of it, for ever.
async fn hold(connector: &Connector, asked: &mut v1::HoldPolling, granted: &watch::Sender<Instant>) {
    let lease = Duration::from_millis(connector.smev.lease_ms);
    let mut said = None;
    loop {
        // Counted from before the question, and with a margin for clocks that differ.
        let until = Instant::now() + lease.mul_f64(0.9);
        let outcome = async {
            let certificate = connector.signer.certificate(&connector.key).await?;
            asked.queue = hex::encode(
                Sha256::new().chain_update(certificate).chain_update(&connector.smev.node_id).finalize(),
            );
            connector.notes.say(Said::Poll(asked.clone())).await?;
            Ok::<_, Later>(())
        };
        let why_not = outcome.await.err().map(|later| later.0);
        if why_not.is_none() {
            granted.send_replace(until);
        }
        if said.as_ref() != Some(&why_not) {
            match &why_not {
                None => tracing::info!("this process polls SMEV"),
                Some(why) => tracing::warn!(why, "this process is not given the right to poll SMEV"),
            }
            said = Some(why_not);
        }
        sleep(lease / 4).await;
    }
}

impl Line {
    /// Gives out moments at even distances.
    fn moment(&self) -> Instant {
        let mut paced = self.paced.lock().unwrap_or_else(PoisonError::into_inner);
        let moment = Instant::now().max(*paced);
        *paced = moment + Duration::from_secs(1) / self.connector.smev.answers_a_second;
        moment
    }

    /// Wakes one who is free from time to time, so that a message that waits for something holds up no other.
    async fn prompt(self: Arc<Self>) {
        let usual = Duration::from_millis(self.connector.smev.poll_ms);
        loop {
            // Asking more of a slow SMEV, or while something huge is read, would only fetch the same again.
            if Arc::strong_count(&self.asking) == 1 {
                self.busy.notify_one();
            }
            let pause = usual.saturating_mul(2_u32.saturating_pow(self.failures.load(Ordering::Relaxed)));
            if self.stop.run_until_cancelled(sleep(pause.min(PAUSE_MAX).max(usual))).await.is_none() {
                return;
            }
        }
    }

    /// Polls when it is woken, and on while messages come; each of those wakes another.
    async fn work(self: Arc<Self>) {
        let (mut right, mut rests) = (self.right.clone(), true);
        loop {
            let turn = async {
                if rests {
                    self.busy.notified().await;
                }
                sleep_until(self.moment()).await;
                right.wait_for(|until| *until > Instant::now()).await.is_ok()
            };
            if self.stop.is_cancelled() || self.stop.run_until_cancelled(turn).await != Some(true) {
                return;
            }
            let asking = self.asking.clone();
            let came = || {
                drop(asking);
                self.busy.notify_one();
            };
            let taken = self.connector.take(self.queue, came).await;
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
