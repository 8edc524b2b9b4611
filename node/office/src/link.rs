//! The two loops of an unlocked office server. One sends sync requests one after another, and the other
//! advances the office's clock.

use crate::{
    exchange::Exchange,
    report::{Report, State},
    services::Services,
};
use anyhow::Result;
use okno_api::offline::handle::Shared;
use okno_backoff::Backoff;
use okno_domain::office_sync::Verdict;
use okno_infra::systemd;
use okno_runtime::office::Frame;
use okno_sealed::Machine;
use okno_web::OfficeNews;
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
const IDLE: Duration = Duration::from_millis(15);
const UNANSWERED: Duration = Duration::from_millis(250);
const ADMITTED: Duration = Duration::from_secs(1);
/// The maximum backoff after refusals. Each refusal adds a line to a node's security log.
const REFUSED_MAX: Duration = Duration::from_secs(5);
/// The maximum interval between updates of the office's time to the pages.
const NEWS_EVERY: Duration = Duration::from_secs(30);

/// Sends sync requests forever. Fails only if the server's identity file cannot be written.
pub async fn ask(
    shared: &Shared,
    mut exchange: Exchange,
    machine: &mut Machine,
    report: &watch::Sender<Report>,
) -> Result<Infallible> {
    let mut backoff = Backoff::new(UNANSWERED, REFUSED_MAX);
    loop {
        let ask = shared.with(|office, now| office.ask(now)).await;
        let began = Instant::now();
        let said = match exchange.ask(ask).await {
            Ok(said) => said,
            Err(none) => {
                if !none.refused {
                    backoff.reset();
                }
                let pause = backoff.next_delay();
                report.send_modify(|report| {
                    if report.trouble.is_empty() {
                        tracing::warn!(trouble = none.why, "the cluster is not heard");
                    }
                    report.trouble = none.why;
                });
                sleep_until(began + pause).await;
                continue;
            }
        };
        backoff.reset();
        let (verdict, news) = (said.standing.verdict, said.frame.as_ref().is_some_and(Frame::is_news));
        if verdict == Verdict::InCharge {
            machine.confirm_start()?;
        }
        let untold = shared
            .with(|office, now| {
                office.heard(said, now)?;
                // Time spent on the local disk must not count as silence on the link.
                office.hears(Shared::now());
                Ok(office.status(now)?.untold)
            })
            .await;
        report.send_modify(|report| {
            (report.admitted, report.trouble) = (verdict == Verdict::Admitted, String::new())
        });
        let pause = match verdict {
            Verdict::InCharge if news => Duration::ZERO,
            Verdict::InCharge => IDLE,
            Verdict::Admitted if untold > 0 => IDLE,
            Verdict::Unattached => UNANSWERED,
            Verdict::Admitted => ADMITTED,
            Verdict::Fenced => REFUSED_MAX,
        };
        sleep_until(began + pause).await;
    }
}

/// Advances the office's clock and publishes its status, forever. It also feeds systemd's watchdog, since
/// each iteration proves that the store responds.
pub async fn tick(
    shared: &Shared,
    services: &Services,
    arriving: &AtomicBool,
    report: &watch::Sender<Report>,
    news: &watch::Sender<OfficeNews>,
) -> Infallible {
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut told_at, mut fed_at, mut said) = (Instant::now(), Instant::now(), None);
    loop {
        ticks.tick().await;
        let hears = arriving.swap(false, Relaxed);
        let (status, now_ms) = shared
            .with(move |office, now| {
                if hears {
                    office.hears(now);
                }
                office.tick(now)?;
                Ok((office.status(now)?, office.time(now)))
            })
            .await;
        report.send_modify(|report| report.take(&status, services.files_waiting()));
        let report = report.borrow().clone();
        let (Ok(words) | Err(words)) = report.health();
        if report.state != State::Waiting && said.replace(words) != Some(words) {
            tracing::info!(untold = report.untold, files = report.files, "the office's machine: {words}");
            systemd::notify(&[NotifyState::Status(words)]);
        }
        news.send_if_modified(|told| {
            let fresh = report.news(now_ms);
            let due =
                told_at.elapsed() >= NEWS_EVERY || *told != OfficeNews { now: told.now, ..fresh.clone() };
            if due {
                (*told, told_at) = (fresh, Instant::now());
            }
            due
        });
        if fed_at.elapsed() >= Duration::from_secs(1) {
            fed_at = Instant::now();
            systemd::notify(&[NotifyState::Watchdog]);
        }
    }
}
