//! The last slow calls of this node, for `oknoctl top` and the support bundle. A line has a time, a method and durations, and
//! nothing from the request or about its caller.

use okno_cluster::timeline::Step;
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    time::{Duration, SystemTime},
};

const SLOW: Duration = Duration::from_millis(250);
const CALLS_MAX: usize = 64;
/// One method, such as a report that is always slow, must not displace the others.
const CALLS_PER_METHOD_MAX: usize = 8;
/// These methods wait for work on purpose.
const LONG_POLLS: [&str; 2] = ["PullMessages", "ExchangeWithOffice"];

#[derive(Default)]
pub struct SlowCalls(Mutex<VecDeque<(&'static str, String)>>);

impl SlowCalls {
    pub fn observe(&self, path: &'static str, took: Duration, steps: &[Step]) {
        if took < SLOW {
            return;
        }
        let method = path.rsplit('/').next().unwrap_or(path);
        if LONG_POLLS.contains(&method) {
            return;
        }
        let mut sums: Vec<(&str, Duration)> = Vec::new();
        for Step { name, began, ended } in steps {
            match sums.iter_mut().find(|(known, _)| known == name) {
                Some((_, sum)) => *sum += *ended - *began,
                None => sums.push((name, *ended - *began)),
            }
        }
        sums.push(("other", took.saturating_sub(sums.iter().map(|(_, sum)| sum).sum())));
        let sums = Vec::from_iter(sums.iter().map(|(name, sum)| format!("{name} {}", sum.as_millis())));
        let now = humantime::format_rfc3339_seconds(SystemTime::now());
        let mut calls = self.0.lock();
        calls.push_front((method, format!("{now} {method} {} ms: {}", took.as_millis(), sums.join(", "))));
        let mut same = 0;
        calls.retain(|(other, _)| {
            same += usize::from(*other == method);
            *other != method || same <= CALLS_PER_METHOD_MAX
        });
        calls.truncate(CALLS_MAX);
    }

    /// Returns the lines, newest first.
    pub fn list(&self) -> Vec<String> {
        self.0.lock().iter().map(|(_, line)| line.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_call_is_kept_with_its_steps_whatever_other_methods_do() {
        let (calls, began) = (SlowCalls::default(), std::time::Instant::now());
        let step = |name| Step { name, began, ended: began + SLOW };
        calls.observe("/a/OpenCase", SLOW * 4, &[step("syncing"), step("apply"), step("syncing")]);
        calls.observe("/a/GetCase", SLOW / 2, &[]);
        calls.observe("/a/PullMessages", SLOW, &[]);
        (0..100).for_each(|_| calls.observe("/a/GetReport", SLOW, &[]));
        let list = calls.list();
        assert_eq!(list.len(), 9);
        assert!(list[8].ends_with("Z OpenCase 1000 ms: syncing 500, apply 250, other 250"), "{list:?}");
    }
}
