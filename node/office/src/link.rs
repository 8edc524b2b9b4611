//! The two loops that keep an open office going: its asks, one after the other, and its clock.

use crate::services::Services;
use crate::{
    exchange::Exchange,
    report::{Report, State},
};
use anyhow::Result;
use okno_api::offline::handle::Shared;
use okno_domain::outpost::Verdict;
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
/// Least time from one ask to the next: after an answer without news, after none, and for a machine that has nothing to do.
const IDLE: Duration = Duration::from_millis(15);
const UNANSWERED: Duration = Duration::from_millis(250);
const ADMITTED: Duration = Duration::from_secs(1);
/// Refusals are asked again ever more slowly, up to this: each is a line in a node's security log.
const REFUSED_MAX: Duration = Duration::from_secs(5);
/// The pages are told the office's time at least so often.
const NEWS_EVERY: Duration = Duration::from_secs(30);

/// Asks for ever. An error is that of the machine's file.
pub async fn ask(
    shared: &Shared,
    mut exchange: Exchange,
    machine: &mut Machine,
    report: &watch::Sender<Report>,
) -> Result<Infallible> {
    let mut refused_for = UNANSWERED;
    loop {
        let ask = shared.with(|office, now| office.ask(now)).await;
        let began = Instant::now();
        let said = match exchange.ask(ask).await {
            Ok(said) => said,
            Err(none) => {
                let pause = if none.refused { refused_for } else { UNANSWERED };
                refused_for = (pause * 2).min(REFUSED_MAX);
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
        refused_for = UNANSWERED;
        let (verdict, news) = (said.standing.verdict, said.frame.as_ref().is_some_and(Frame::is_news));
        if verdict == Verdict::InCharge {
            machine.confirm_start()?;
        }
        let untold = shared
            .with(|office, now| {
                office.heard(said, now)?;
                // The time that the own disk has taken is no silence of the line.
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

/// Lets the office's time pass, and tells how it gets on. That it runs shows systemd's watchdog that the store answers.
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
