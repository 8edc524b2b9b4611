//! Serves one stream between a connector and a node. The node sends as many messages as the connector has
//! granted credit for. The connector runs a handler for each, and sends the verdicts in batches.

use crate::{
    book::{Book, Taken},
    message::{Handler, Message, Verdict, Work},
    runner::{Finished, Runner},
};
use futures::FutureExt;
use okno_client::{CallError, Effect, classify, read_error, v1};
use std::{
    panic::AssertUnwindSafe,
    time::{Duration, Instant},
};
use tokio::{
    sync::mpsc,
    time::{Instant as Moment, sleep_until, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::Streaming;
use v1::{attach_connector_request::Message as Up, attach_connector_response::Message as Down};

/// Capacity of the outbound queue: several times what one loop iteration can send.
const UP_MAX: usize = 256;
/// How long the node may take to answer the greeting.
const WELCOME_WITHIN: Duration = Duration::from_secs(10);
/// How long verdicts and acknowledgements are batched; less than a commit takes.
const GATHER: Duration = Duration::from_millis(3);
/// Limit on the SDK's automatic progress reports, which renew a long job's lease. The channel accepts 32,
/// including the handler's own.
const REPORTS_MAX: u32 = 24;
/// Capacity of one handler's queue of progress reports.
const PROGRESS_MAX: usize = 8;
/// How long the last verdicts may take once all handlers have ended.
const FINAL_FLUSH: Duration = Duration::from_secs(2);

/// Why a stream ended.
pub(crate) enum Ended {
    /// Shutdown was requested and everything is settled.
    Drained,
    /// The connection is lost, or the node ended the stream; `served`: the node had welcomed it.
    Broken { served: bool, reason: String },
    /// The stream could not be opened.
    Refused(CallError),
}

/// A handler at work.
pub(crate) struct Job {
    cancelled: CancellationToken,
    progress: mpsc::Receiver<String>,
    /// When progress was last reported to the cluster.
    last_report: Instant,
}

impl Job {
    pub fn stop(&self) {
        self.cancelled.cancel();
    }
}

/// Serves one stream to its end.
pub(crate) async fn serve<H: Handler>(runner: &mut Runner<H>) -> Ended {
    let (up, outbound) = mpsc::channel(UP_MAX);
    let held = runner.book.held();
    let hello = v1::ConnectorHello {
        channel: runner.setup.channel.clone(),
        instance: runner.setup.instance.clone(),
        software: runner.setup.software.clone(),
        // Omit the list of held deliveries if it is too long. The node then redelivers lost ones only when
        // their leases expire.
        holds: (held.len() <= NAMED_MAX).then_some(v1::DeliveriesHeld { deliveries: held }),
    };
    let broken = |served: bool, reason: &str| Ended::Broken { served, reason: reason.to_owned() };
    if up.try_send(request(Up::Hello(hello))).is_err() {
        return broken(false, "no room for the first message");
    }
    let mut down = match runner.client.attach_connector(None, ReceiverStream::new(outbound)).await {
        Ok(down) => down,
        Err(error) => return Ended::Refused(error),
    };
    let welcome = match timeout(WELCOME_WITHIN, down.message()).await {
        Ok(Ok(Some(v1::AttachConnectorResponse { message: Some(Down::Welcome(welcome)) }))) => welcome,
        Ok(Err(status)) => return Ended::Refused(read_error(&status)),
        _ => return broken(false, "no welcome"),
    };
    let heartbeat = Duration::from_millis(welcome.heartbeat_interval_ms.max(10).into());
    let mut session = Session {
        work_within: Duration::from_millis(welcome.work_within_ms.max(100).into()),
        heartbeat,
        up,
        heard: Instant::now(),
        beats: 0,
        acknowledged: Vec::new(),
        gather_until: None,
        leaving: None,
    };
    session.serve(runner, &mut down).await
}

struct Session {
    heartbeat: Duration,
    work_within: Duration,
    up: mpsc::Sender<v1::AttachConnectorRequest>,
    heard: Instant,
    beats: u64,
    /// Deliveries waiting to be acknowledged.
    acknowledged: Vec<v1::DeliveryName>,
    /// When the current batch is sent.
    gather_until: Option<Moment>,
    /// The shutdown deadline for handlers; unfinished messages are then given back.
    leaving: Option<Moment>,
}

fn request(message: Up) -> v1::AttachConnectorRequest {
    v1::AttachConnectorRequest { message: Some(message) }
}

/// The stream cannot go on.
struct StreamLost(String);

impl Session {
    async fn serve<H: Handler>(
        &mut self,
        runner: &mut Runner<H>,
        down: &mut Streaming<v1::AttachConnectorResponse>,
    ) -> Ended {
        match self.begin(runner) {
            Ok(()) => {}
            Err(StreamLost(reason)) => return Ended::Broken { served: true, reason },
        }
        let mut beat = tokio::time::interval(self.heartbeat);
        beat.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            if self.leaving.is_some() && runner.book.is_idle() {
                return Ended::Drained;
            }
            let (stop, is_leaving) = (runner.stop.clone(), self.leaving.is_some());
            let (gathered, leave) = (self.gather_until, self.leaving);
            let turn = tokio::select! {
                message = down.message() => match message {
                    Ok(Some(response)) => {
                        self.heard = Instant::now();
                        response.message.map_or(Ok(()), |message| self.on_message(runner, message))
                    }
                    Ok(None) if self.leaving.is_some() => return self.left(runner),
                    Ok(None) => Err(StreamLost("the node closed the stream".into())),
                    Err(status) => {
                        let error = read_error(&status);
                        // The cluster refused the verdicts as a whole and would do so again, so drop them.
                        // Errors from a proxy or the transport are not refusals; those verdicts are resent.
                        if classify(&status, Effect::Mutates).is_judged() && runner.book.is_settling() {
                            let dropped = runner.book.refused();
                            tracing::warn!(dropped, %error, "verdicts were refused and are given up");
                        }
                        Err(StreamLost(error.to_string()))
                    }
                },
                Some(finished) = runner.received.recv() => {
                    runner.note(finished);
                    self.gather();
                    Ok(())
                }
                () = at(gathered) => self.flush(runner),
                _ = beat.tick() => self.on_beat(runner),
                () = stop.cancelled(), if !is_leaving => self.leave(runner),
                () = at(leave) => {
                    if !self.cancel_jobs(runner) {
                        return Ended::Broken { served: true, reason: "the last verdicts were not taken".into() };
                    }
                    self.flush(runner)
                }
            };
            if let Err(StreamLost(reason)) = turn {
                return Ended::Broken { served: true, reason };
            }
        }
    }

    /// Starts a stream: resends what the previous one left unconfirmed, keeps the running jobs and gives
    /// credit.
    fn begin<H>(&mut self, runner: &mut Runner<H>) -> Result<(), StreamLost> {
        if let Some(again) = runner.book.settle_again() {
            self.send(Up::Settle(again))?;
        }
        for (id, job) in runner.book.jobs() {
            if !job.heard {
                let name = v1::DeliveryName { message_id: id.clone(), token: job.token.clone() };
                self.acknowledged.push(name);
            }
        }
        let free = runner.book.free().saturating_sub(runner.book.asked_for());
        if free > 0 && !runner.stop.is_cancelled() {
            self.give_credit(free)?;
        }
        self.flush(runner)
    }

    fn give_credit(&self, messages: usize) -> Result<(), StreamLost> {
        let messages = u32::try_from(messages).unwrap_or(u32::MAX);
        self.send(Up::Credit(v1::ConnectorCredit { messages, bytes: 0 }))
    }

    fn on_message<H: Handler>(&mut self, runner: &mut Runner<H>, message: Down) -> Result<(), StreamLost> {
        match message {
            Down::Delivery(delivery) => self.take(runner, delivery),
            Down::Settled(settled) => {
                for (id, reason) in runner.book.settled(&settled.results) {
                    tracing::info!(message = id, reason, "a verdict does not count");
                }
                if runner.book.has_unsaid() {
                    self.gather();
                }
                Ok(())
            }
            Down::End(end) => {
                tracing::info!(message = end.message_id, reason = end.reason, "a delivery counts no longer");
                if end.reason == WITHDRAWN {
                    return self.give_up(runner, end);
                }
                let asked_for = runner.book.asked_for();
                let stopped = runner.book.lost(&end.message_id, &end.token).inspect(Job::stop);
                // A final verdict normally requests the next message. This delivery ended without one, so
                // grant credit for its worker explicitly.
                let freed = stopped.is_some() || runner.book.asked_for() < asked_for;
                if freed && self.leaving.is_none() { self.give_credit(1) } else { Ok(()) }
            }
            Down::State(state) => {
                tracing::debug!(?state, "why nothing comes");
                Ok(())
            }
            Down::Welcome(_) | Down::Heartbeat(_) => Ok(()),
        }
    }

    /// Handles a withdrawn message, which the connector holds until it settles it. Stops the handler and
    /// gives the message back at once instead of waiting for the lease to expire.
    fn give_up<H: Handler>(
        &mut self,
        runner: &mut Runner<H>,
        end: v1::DeliveryEnd,
    ) -> Result<(), StreamLost> {
        let job = runner.book.jobs().find(|(id, job)| **id == end.message_id && job.token == end.token);
        if let Some((_, job)) = job {
            job.task.stop();
            let verdict = Verdict::fail("whoever asked needs it no longer");
            runner.note(Finished { id: end.message_id, token: end.token, verdict });
            self.gather();
        }
        Ok(())
    }

    fn take<H: Handler>(&mut self, runner: &mut Runner<H>, delivery: v1::Delivery) -> Result<(), StreamLost> {
        let (id, token) = (delivery.message_id.clone(), delivery.token.clone());
        let name = v1::DeliveryName { message_id: id.clone(), token: token.clone() };
        match runner.book.take(&id, &token) {
            Taken::NoRoom => {
                // Leave the delivery unacknowledged, so that the channel dispatches it to another process.
                tracing::warn!(message = id, "more messages came than there are workers");
                return Ok(());
            }
            Taken::Known => {}
            Taken::Begin { stop } => {
                if let Some(older) = stop {
                    older.stop();
                }
                let job = begin_job(runner, delivery);
                runner.book.began(id, token, job);
            }
        }
        self.acknowledged.push(name);
        self.gather();
        Ok(())
    }

    fn gather(&mut self) {
        self.gather_until.get_or_insert_with(|| Moment::now() + GATHER);
    }

    /// Sends the batched verdicts and acknowledgements.
    fn flush<H>(&mut self, runner: &mut Runner<H>) -> Result<(), StreamLost> {
        self.gather_until = None;
        let frame = v1::SettleMessagesRequest {
            meta: Some(v1::RequestMeta {
                request_id: okno_client::new_request_id().to_string(),
                attempt: 1,
                ..Default::default()
            }),
            channel: runner.setup.channel.clone(),
            instance: runner.setup.instance.clone(),
            ..Default::default()
        };
        if let Some(settle) = runner.book.settle(frame, self.leaving.is_none()) {
            // A delivery whose verdict is in this call needs no separate acknowledgement.
            self.acknowledged.retain(|name| !settle.verdicts.iter().any(|v| v.message_id == name.message_id));
            self.send(Up::Settle(settle))?;
        }
        if !self.acknowledged.is_empty() {
            let count = self.acknowledged.len().min(NAMED_MAX);
            let deliveries: Vec<v1::DeliveryName> = self.acknowledged.drain(..count).collect();
            for (id, job) in runner.book.jobs() {
                job.heard |= deliveries.iter().any(|name| name.message_id == *id && name.token == job.token);
            }
            self.send(Up::Acknowledgement(v1::ConnectorAcknowledgement { deliveries }))?;
        }
        if !self.acknowledged.is_empty() {
            self.gather();
        }
        Ok(())
    }

    /// Checks that the node is alive, then sends a heartbeat and queues progress reports for long jobs.
    fn on_beat<H: Handler>(&mut self, runner: &mut Runner<H>) -> Result<(), StreamLost> {
        if self.heard.elapsed() > self.heartbeat * 3 {
            return Err(StreamLost("nothing was heard of the node for three heartbeats".into()));
        }
        self.beats += 1;
        let problem = runner.handler.problem().unwrap_or_default();
        self.send(Up::Heartbeat(v1::ConnectorHeartbeat { sequence: self.beats, problem }))?;
        self.report(&mut runner.book);
        if runner.book.has_unsaid() && !runner.book.is_settling() {
            self.gather();
        }
        Ok(())
    }

    fn report(&self, book: &mut Book<Job>) {
        let mut reports = Vec::new();
        for (id, job) in book.jobs() {
            let mut latest = None;
            while let Ok(text) = job.task.progress.try_recv() {
                latest = Some(text);
            }
            let due = job.task.last_report.elapsed() > self.work_within / 3 && job.reports < REPORTS_MAX;
            if let Some(text) = latest.or_else(|| due.then(String::new)) {
                job.task.last_report = Instant::now();
                reports.push((id.clone(), text));
            }
        }
        for (id, text) in reports {
            book.report(&id, text);
        }
    }

    /// Begins shutdown: takes no more messages and gives handlers time to finish.
    fn leave<H>(&mut self, runner: &mut Runner<H>) -> Result<(), StreamLost> {
        self.leaving = Some(Moment::now() + runner.setup.drain);
        tracing::info!(channel = runner.setup.channel, "the connector ends: what it has is settled first");
        self.send(Up::Goodbye(v1::ConnectorGoodbye {}))
    }

    /// Cancels the handlers still running at the shutdown deadline; returns false if there were none. No
    /// verdicts are sent, because the external system did not fail and the node redelivers at once what a
    /// stream holds after its goodbye.
    fn cancel_jobs<H: Handler>(&mut self, runner: &mut Runner<H>) -> bool {
        let left: Vec<(String, String)> = runner
            .book
            .jobs()
            .map(|(id, job)| {
                job.task.stop();
                (id.clone(), job.token.clone())
            })
            .collect();
        if left.is_empty() {
            return false;
        }
        for (id, token) in left {
            tracing::info!(message = id, "given back: the connector was told to end");
            let _stopped = runner.book.lost(&id, &token);
        }
        self.leaving = Some(Moment::now() + FINAL_FLUSH);
        true
    }

    /// Returns the outcome of a stream that the node closed after the connector's goodbye: drained if no work
    /// remains, and broken otherwise.
    fn left<H>(&self, runner: &Runner<H>) -> Ended {
        if runner.book.is_idle() {
            return Ended::Drained;
        }
        Ended::Broken { served: true, reason: "the node closed the stream before all was said".into() }
    }

    fn send(&self, message: Up) -> Result<(), StreamLost> {
        // A full queue means that the node is not reading, so treat the stream as lost.
        self.up.try_send(request(message)).map_err(|_| StreamLost("the node takes nothing".into()))
    }
}

/// The reason code of a delivery that is still valid but no longer wanted.
const WITHDRAWN: &str = "WITHDRAWN";
/// Limit on the deliveries listed in one stream message.
const NAMED_MAX: usize = 64;

/// Sleeps until the moment, or forever if there is none.
async fn at(moment: Option<Moment>) {
    match moment {
        Some(moment) => sleep_until(moment).await,
        None => std::future::pending().await,
    }
}

/// Spawns a handler. It either sends its verdict or is dropped when the delivery is lost.
fn begin_job<H: Handler>(runner: &Runner<H>, delivery: v1::Delivery) -> Job {
    let (progress, reports) = mpsc::channel(PROGRESS_MAX);
    let cancelled = CancellationToken::new();
    let (id, token) = (delivery.message_id.clone(), delivery.token.clone());
    let (handler, finished) = (runner.handler.clone(), runner.finished.clone());
    let left = delivery.left.clone().map(|body| (delivery.outside_id.clone(), body));
    let work = Work {
        progress,
        cancelled: cancelled.clone(),
        alias: None,
        token: token.clone(),
        left,
        doubted: delivery.doubted,
    }
    .with_alias(&delivery.case, &delivery.case_alias);
    let stopped = cancelled.clone();
    tokio::spawn(async move {
        let job = AssertUnwindSafe(handler.handle(Message::of(delivery), work)).catch_unwind();
        let verdict = tokio::select! {
            () = stopped.cancelled() => return,
            verdict = job => verdict.unwrap_or_else(|_| Verdict::fail("the connector failed")),
        };
        // The receiver lives as long as the connector.
        let _closed = finished.send(Finished { id, token, verdict }).await;
    });
    Job { cancelled, progress: reports, last_report: Instant::now() }
}
