//! Checks that the node's threads make progress, and reports the result to systemd's watchdog and to
//! `/livez`.
//!
//! systemd must kill a hung process, and a plain timer would not detect one. The node is alive if the Raft
//! thread iterates, the applied index advances while entries are pending, and every shard responds. That this
//! task runs at all shows that the network threads work. A quarantined node has no Raft, apply or shard
//! threads, and counts as alive.

use okno_cluster::{
    ClusterHandle, NodePhase,
    api::{Proposer, Role},
    handle::Progress,
};
use okno_infra::systemd;
use okno_runtime::Gateway;
use parking_lot::Mutex;
use sd_notify::NotifyState;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio_util::sync::CancellationToken;

/// How long the Raft thread may go without an iteration. It normally ticks twenty times a second.
const RAFT_STALL_MAX: Duration = Duration::from_secs(1);
/// How long the applied index may stall while entries are pending. An apply batch is a few megabytes, and can
/// take seconds when the store throttles writes.
const APPLY_STALL_MAX: Duration = Duration::from_secs(10);
/// How long a shard may go without an iteration. Shards are woken every second.
const SHARD_STALL_MAX: Duration = Duration::from_secs(5);
/// How long a stall must last before `/livez` fails. It exceeds the time after which a slow append marks the
/// disk as hung.
const DEAD_AFTER: Duration = Duration::from_secs(15);
/// The interval between checks, unless systemd's watchdog needs a shorter one.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The amount by which the node extends systemd's start timeout at a time, because replaying a large log can
/// exceed it. The extensions stop after `START_MAX`.
const START_STEP: Duration = Duration::from_secs(30);
const START_MAX: Duration = Duration::from_secs(30 * 60);

/// The last observed value of a counter, and the time at which it last changed.
#[derive(Debug)]
struct Observed<T> {
    value: T,
    since: Instant,
}

impl<T: PartialEq> Observed<T> {
    /// Records an observation, and returns how long the value has been unchanged.
    fn unchanged_for(&mut self, value: T, now: Instant) -> Duration {
        if value != self.value {
            *self = Self { value, since: now };
        }
        now.saturating_duration_since(self.since)
    }
}

/// Detects stalled threads by comparing their counters with the previous check. An idle thread counts as
/// making progress.
#[derive(Debug)]
struct StallDetector {
    turns: Observed<u64>,
    applied: Observed<u64>,
    shards: Vec<Observed<u64>>,
}

impl StallDetector {
    fn new(now: Instant) -> Self {
        let observed = || Observed { value: 0, since: now };
        Self { turns: observed(), applied: observed(), shards: Vec::new() }
    }

    /// Checks the current counters. The error describes each stalled thread.
    fn check(&mut self, cluster: Progress, shards: &[u64], now: Instant) -> Result<(), String> {
        if !cluster.running {
            *self = Self::new(now);
            return Ok(());
        }
        let mut stuck = Vec::new();
        let stalled = self.turns.unchanged_for(cluster.turns, now);
        if stalled > RAFT_STALL_MAX {
            stuck.push(format!("the raft thread made no turn for {stalled:.1?}"));
        }
        let behind = cluster.committed > cluster.applied;
        let stalled = self.applied.unchanged_for(cluster.applied, now);
        if !behind {
            self.applied.since = now;
        } else if stalled > APPLY_STALL_MAX {
            stuck.push(format!(
                "apply stands at {} of {} for {stalled:.1?}",
                cluster.applied, cluster.committed
            ));
        }
        if self.shards.len() != shards.len() {
            self.shards = shards.iter().map(|turns| Observed { value: *turns, since: now }).collect();
        }
        for (index, (observed, turns)) in self.shards.iter_mut().zip(shards).enumerate() {
            let stalled = observed.unchanged_for(*turns, now);
            if stalled > SHARD_STALL_MAX {
                stuck.push(format!("shard {index} answers nothing for {stalled:.1?}"));
            }
        }
        if stuck.is_empty() { Ok(()) } else { Err(stuck.join("; ")) }
    }
}

/// The node's liveness: the start time and description of the current stall, if there is one.
#[derive(Debug, Default)]
pub struct Liveness(Mutex<Option<(Instant, String)>>);

impl Liveness {
    /// Returns the result for `/livez`. A short stall is tolerated, because restarting the process would cost
    /// more.
    pub fn check(&self) -> Result<(), String> {
        match &*self.0.lock() {
            Some((since, why)) if since.elapsed() >= DEAD_AFTER => Err(why.clone()),
            _ => Ok(()),
        }
    }

    fn record(&self, outcome: &Result<(), String>) {
        let mut stuck = self.0.lock();
        *stuck = match (stuck.take(), outcome) {
            (_, Ok(())) => None,
            (Some((since, _)), Err(why)) => Some((since, why.clone())),
            (None, Err(why)) => {
                tracing::error!(why, "the node stands still");
                Some((Instant::now(), why.clone()))
            }
        };
    }
}

/// Checks the threads until `stop` is cancelled. Feeds systemd's watchdog while all of them make progress,
/// and updates the service's status line.
pub async fn run(
    cluster: Arc<ClusterHandle>,
    gateway: Gateway,
    liveness: Arc<Liveness>,
    stop: CancellationToken,
) {
    let period = sd_notify::watchdog_enabled();
    let fed = period.is_some();
    // Check four times per watchdog period, so that one late check does not get the process killed.
    let every =
        period.map_or(POLL_INTERVAL, |period| (period / 4).clamp(Duration::from_millis(50), POLL_INTERVAL));
    let mut ticks = tokio::time::interval(every);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut detector = StallDetector::new(Instant::now());
    let mut reported = String::new();
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        let outcome = detector.check(cluster.progress(), &gateway.shard_turns(), Instant::now());
        liveness.record(&outcome);
        if fed && outcome.is_ok() {
            systemd::notify(&[NotifyState::Watchdog]);
        }
        let line = status_line(&cluster, &outcome);
        if line != reported {
            systemd::notify(&[NotifyState::Status(&line)]);
            reported = line;
        }
    }
}

/// Returns the status line that `systemctl status` displays.
fn status_line(cluster: &ClusterHandle, outcome: &Result<(), String>) -> String {
    if let Err(why) = outcome {
        return format!("standing still: {why}");
    }
    match &*cluster.phases().borrow() {
        NodePhase::Serving => {}
        other => return other.summary(),
    }
    match cluster.role().role {
        Role::Leader { .. } => "serving, leads".into(),
        Role::Follower { leader: Some(leader) } => format!("serving, node {leader} leads"),
        Role::Follower { leader: None } | Role::Candidate => "serving, no leader is known".into(),
    }
}

/// A guard that keeps extending systemd's start timeout until it is dropped.
pub struct Starting(tokio::task::JoinHandle<()>);

impl Starting {
    pub fn begin() -> Self {
        Self(tokio::spawn(async {
            let began = Instant::now();
            while began.elapsed() < START_MAX {
                extend_start_timeout();
                tokio::time::sleep(START_STEP / 3).await;
            }
        }))
    }
}

impl Drop for Starting {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Extends systemd's start timeout by `START_STEP`.
pub fn extend_start_timeout() {
    let micros = u32::try_from(START_STEP.as_micros()).unwrap_or(u32::MAX);
    systemd::notify(&[NotifyState::ExtendTimeoutUsec(micros)]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stalled_thread_is_reported() {
        let start = Instant::now();
        let at = |ms: u64| start + Duration::from_millis(ms);
        let mut detector = StallDetector::new(start);
        let progress = |turns, committed, applied| Progress { running: true, turns, committed, applied };
        assert_eq!(detector.check(progress(1, 5, 5), &[1, 1], at(0)), Ok(()));
        assert_eq!(detector.check(progress(9, 5, 5), &[2, 1], at(900)), Ok(()), "a shard may be late");
        // Having nothing to apply is not a stall.
        for second in 1..30 {
            let beat =
                detector.check(progress(10 + second, 5, 5), &[2 + second, 1 + second], at(second * 1_000));
            assert_eq!(beat, Ok(()));
        }
        let mut late = |turns, committed, applied, shards: [u64; 2], ms| {
            detector.check(progress(turns, committed, applied), &shards, at(ms)).err().unwrap_or_default()
        };
        assert_eq!(late(100, 50, 5, [100, 100], 30_000), "");
        assert!(late(100, 50, 5, [101, 101], 31_500).contains("raft thread"));
        assert_eq!(late(101, 50, 5, [102, 102], 32_000), "", "it moves again");
        assert!(late(102, 50, 5, [103, 103], 40_500).contains("apply stands at 5 of 50"));
        assert_eq!(late(103, 50, 6, [104, 104], 41_000), "");
        let stuck = late(104, 6, 6, [105, 104], 46_500);
        assert!(stuck.contains("shard 1") && !stuck.contains("shard 0"), "{stuck}");
    }

    #[test]
    fn a_node_without_threads_stays_up_to_report_why() {
        let start = Instant::now();
        let mut detector = StallDetector::new(start);
        let closed = Progress { running: false, turns: 7, committed: 9, applied: 1 };
        for second in 0..60 {
            assert_eq!(detector.check(closed, &[1], start + Duration::from_secs(second)), Ok(()));
        }
    }
}
