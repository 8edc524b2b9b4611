//! The two loops of an unlocked office server. One sends sync requests one after another, and the other
//! advances the office's clock.

use crate::{
    exchange::Exchange,
    report::{ServerStatus, State},
    services::Services,
};
use anyhow::Result;
use okno_api::offline::handle::OfficeHandle;
use okno_backoff::Backoff;
use okno_domain::office_sync::PassStatus;
use okno_infra::{alarms::kinds::OFFICE_EXCHANGE_FAILS, systemd};
use okno_runtime::office::{ClockFault, FAILING_MS, Frame};
use okno_sealed::ServerIdentity;
use okno_web::OfficeStatus;
use sd_notify::NotifyState;
use std::{
    convert::Infallible,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};
use tokio::{
    sync::watch,
    time::{Instant, MissedTickBehavior, interval, sleep_until},
};

const TICK: Duration = Duration::from_millis(100);
/// The minimum interval between sync requests after a response without changes. The next two apply after a
/// failed request, and to a retired server with nothing left to sync.
const IDLE_DELAY: Duration = Duration::from_millis(15);
const RETRY_DELAY: Duration = Duration::from_millis(250);
const ADMITTED_DELAY: Duration = Duration::from_secs(1);
/// The maximum backoff after refusals. Each refusal adds a line to a node's security log.
const BACKOFF_MAX: Duration = Duration::from_secs(5);
/// The maximum interval at which the office's status and current time are published to the pages, even if the
/// status is unchanged.
const NEWS_INTERVAL: Duration = Duration::from_secs(30);

/// Sends sync requests forever. Fails only if the server's identity file cannot be written.
pub async fn sync(
    shared: &OfficeHandle,
    mut exchange: Exchange,
    server: &mut ServerIdentity,
    report: &watch::Sender<ServerStatus>,
) -> Result<Infallible> {
    let mut backoff = Backoff::new(RETRY_DELAY, BACKOFF_MAX);
    let mut answered_at = Instant::now();
    loop {
        let sync = shared.with(|office, now| office.next_request(now)).await;
        let began = Instant::now();
        let response = match exchange.request(sync).await {
            Ok(response) => response,
            Err(error) => {
                if !error.refused {
                    backoff.reset();
                }
                let pause = backoff.next_delay();
                report.send_modify(|report| {
                    if report.trouble.is_empty() {
                        tracing::warn!(trouble = error.why, "the cluster is not heard");
                    }
                    if answered_at.elapsed() >= Duration::from_millis(FAILING_MS) {
                        let reason = format!("the exchange of {} fails: {}", report.office, error.why);
                        if report.alarm.is_empty() {
                            tracing::error!(alarm = OFFICE_EXCHANGE_FAILS, reason, "alarm");
                        }
                        report.alarm = format!("{OFFICE_EXCHANGE_FAILS}: {reason}");
                    }
                    report.trouble = error.why;
                });
                sleep_until(began + pause).await;
                continue;
            }
        };
        backoff.reset();
        let (verdict, news) =
            (response.standing.verdict, response.frame.as_ref().is_some_and(Frame::has_changes));
        if verdict == PassStatus::InCharge {
            server.confirm_start()?;
        }
        let unsynced = shared
            .with(|office, now| {
                office.on_response(response, now)?;
                // Time spent on the local disk must not count as silence on the link.
                office.on_bytes(OfficeHandle::now());
                Ok(office.status(now)?.unsynced)
            })
            .await;
        answered_at = Instant::now();
        report.send_modify(|report| {
            if !std::mem::take(&mut report.alarm).is_empty() {
                tracing::info!(alarm = OFFICE_EXCHANGE_FAILS, "alarm over");
            }
            (report.admitted, report.trouble) = (verdict == PassStatus::Admitted, String::new())
        });
        let pause = match verdict {
            PassStatus::InCharge if news => Duration::ZERO,
            PassStatus::InCharge => IDLE_DELAY,
            PassStatus::Admitted if unsynced > 0 => IDLE_DELAY,
            PassStatus::Unattached => RETRY_DELAY,
            PassStatus::Admitted => ADMITTED_DELAY,
            PassStatus::Fenced => BACKOFF_MAX,
        };
        sleep_until(began + pause).await;
    }
}

/// Advances the office's clock and publishes its status, forever. It also feeds systemd's watchdog, since
/// each iteration proves that the store responds.
pub async fn tick(
    shared: &OfficeHandle,
    services: &Services,
    arriving: &AtomicBool,
    report: &watch::Sender<ServerStatus>,
    news: &watch::Sender<OfficeStatus>,
) -> Infallible {
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut published_at, mut fed_at, mut response) = (Instant::now(), Instant::now(), None);
    let mut clock = None;
    loop {
        ticks.tick().await;
        let receiving = arriving.swap(false, Relaxed);
        let (status, now_ms) = shared
            .with(move |office, now| {
                if receiving {
                    office.on_bytes(now);
                }
                office.tick(now)?;
                Ok((office.status(now)?, office.time(now)))
            })
            .await;
        if std::mem::replace(&mut clock, status.clock) != status.clock {
            match status.clock {
                Some(fault @ (ClockFault::Ignored | ClockFault::Lost)) => {
                    tracing::warn!(?fault, "the host's clock is wrong")
                }
                fault => tracing::info!(?fault, "the state of the clock has changed"),
            }
        }
        report.send_modify(|report| report.update(&status, services.pending_file_count()));
        let report = report.borrow().clone();
        let (Ok(message) | Err(message)) = report.health();
        if report.state != State::Waiting && response.replace(message) != Some(message) {
            tracing::info!(untold = report.untold, files = report.files, "the office's machine: {message}");
            systemd::notify(&[NotifyState::Status(message)]);
        }
        news.send_if_modified(|published| {
            let fresh = report.news(now_ms);
            let due = published_at.elapsed() >= NEWS_INTERVAL
                || *published != OfficeStatus { now: published.now, ..fresh.clone() };
            if due {
                (*published, published_at) = (fresh, Instant::now());
            }
            due
        });
        if fed_at.elapsed() >= Duration::from_secs(1) {
            fed_at = Instant::now();
            systemd::notify(&[NotifyState::Watchdog]);
        }
    }
}
