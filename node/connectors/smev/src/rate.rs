//! Limits the rate of calls to SMEV, which may throttle or block a system that calls too often.

use crate::settings::Smev;
use std::{
    sync::{Mutex, PoisonError},
    time::Duration,
};
use tokio::time::{Instant, sleep_until};

const BEAT_MAX: Duration = Duration::from_millis(250);

/// Lets the tasks of one process write to the cluster at the same moments, so that their notes and verdicts share commits.
pub struct Beat {
    start: Instant,
    interval: Duration,
}

impl Beat {
    /// A message waits for two beats at most. They take less than the rate limits would let its task idle.
    pub fn new(smev: &Smev, workers: usize) -> Self {
        let idle = (Duration::from_secs(smev.pollers) / smev.answers_a_second)
            .min(Duration::from_secs(workers as u64) / smev.requests_a_second);
        Self { start: Instant::now(), interval: (idle / 3).min(BEAT_MAX) }
    }

    pub async fn next(&self) {
        // The timer counts whole milliseconds.
        if let Some(passed) = self.start.elapsed().as_millis().checked_div(self.interval.as_millis()) {
            let next = u64::try_from((passed + 1) * self.interval.as_millis()).unwrap_or(0);
            sleep_until(self.start + Duration::from_millis(next)).await;
        }
    }
}

/// Spreads events evenly over time, in the order of their arrival. A pause does not allow a burst after it.
struct Pace {
    interval: Duration,
    next: Mutex<Instant>,
}

impl Pace {
    fn new(per_second: u32) -> Self {
        Self { interval: Duration::from_secs(1) / per_second.max(1), next: Mutex::new(Instant::now()) }
    }

    /// Reserves the first free time slot that is not before `now`.
    fn reserve(&self, now: Instant) -> Instant {
        let mut next = self.next.lock().unwrap_or_else(PoisonError::into_inner);
        let slot = now.max(*next);
        *next = slot + self.interval;
        slot
    }

    async fn wait(&self) {
        let now = Instant::now();
        let slot = self.reserve(now);
        if slot > now {
            sleep_until(slot).await;
        }
    }
}

/// The limits of one process. The numbers of workers and pollers bound how many calls can wait.
pub struct CallRates {
    calls: Pace,
    requests: Pace,
}

impl CallRates {
    pub fn new(smev: &Smev) -> Self {
        Self { calls: Pace::new(smev.calls_a_second), requests: Pace::new(smev.requests_a_second) }
    }

    /// Waits until a call of this SOAP operation is allowed. Requests pass their own limit first, so that a
    /// backlog of them leaves calls for polls and acknowledgements.
    pub async fn wait(&self, operation: &str) {
        if operation == "SendRequest" {
            self.requests.wait().await;
        }
        self.calls.wait().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_are_even_and_a_pause_allows_no_burst() {
        let pace = Pace::new(20);
        let start = Instant::now();
        let slots = [0, 0, 0, 120, 5_000, 5_000].map(|ms| pace.reserve(start + Duration::from_millis(ms)));
        assert_eq!(slots.map(|slot| (slot - start).as_millis()), [0, 50, 100, 150, 5_000, 5_050]);
    }

    #[tokio::test]
    async fn requests_pass_both_limits_and_other_calls_only_the_common_one() {
        let rates = CallRates::new(&Smev { calls_a_second: 100, requests_a_second: 20, ..Smev::default() });
        let start = Instant::now();
        let untouched = *rates.requests.next.lock().unwrap();
        for operation in ["GetResponse", "Ack", "GetStatus"] {
            rates.wait(operation).await;
        }
        assert!(start.elapsed() >= Duration::from_millis(20));
        assert_eq!(*rates.requests.next.lock().unwrap(), untouched);
        for _ in 0..3 {
            rates.wait("SendRequest").await;
        }
        assert!(start.elapsed() >= Duration::from_millis(120));
    }
}
