//! Guards replicated time against a step of all clocks at once (rule "replicated time").
//!
//! - **Hold.** If the clock gains over ten minutes on the host's uptime, the node stamps nothing. If the clock returns,
//!   nothing was damaged.
//! - **Accept.** A step looks like a resumed virtual machine, so it never needs an operator. It is accepted after a reboot or
//!   an orderly stop, when most outside callers show the new time, or after [`HOLD_MAX_MS`] unless most show the old one.
//! - **Probation.** For 72 hours, or until an operator confirms the time, the step does not count towards any erasure.

use crate::uptime;
use okno_cluster::{ClusterHandle, TimeLimit, core::clock::STEP_MS};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
    io::Write,
    path::{Path, PathBuf},
    sync::atomic::{AtomicI64, Ordering::Relaxed},
    time::SystemTime,
};

const FILE: &str = "clock.json";
const MINUTE_MS: i64 = 60_000;
const HOLD_MAX_MS: i64 = 15 * MINUTE_MS;
const PROBATION_MS: i64 = 72 * 60 * MINUTE_MS;
const SAVE_EVERY_MS: i64 = 60 * MINUTE_MS;
/// How long a caller counts after its last command, and (`CALLERS_MAX`) how many are remembered.
const CALLER_MS: i64 = 15 * MINUTE_MS;
const CALLERS_MAX: usize = 1_000;

/// The host's clocks at one moment.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Reading {
    boot: u128,
    uptime_ms: i64,
    wall_ms: i64,
}

impl Reading {
    fn now() -> Self {
        let wall_ms = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis() as i64);
        Self { boot: uptime::boot_id(), uptime_ms: uptime::millis(), wall_ms }
    }
}

/// A period for which the uptime does not vouch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Doubt {
    from_ms: i64,
    to_ms: i64,
    /// True if the clock was set. Otherwise the host was off, which is the usual cause of a gap.
    is_jump: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Saved {
    /// The last reading, with the accepted time in place of the wall clock's.
    accepted: Reading,
    doubt: Option<Doubt>,
    /// True after an orderly stop outside a hold. A clock that is set then is set on purpose.
    is_stopped: bool,
}

#[derive(Debug, Default)]
struct Guard {
    saved: Saved,
    /// The uptime at which the hold began.
    held_since_ms: Option<i64>,
    /// For each caller, the uptime of its last command and the time in its request id.
    callers: BTreeMap<u64, (i64, i64)>,
}

impl Guard {
    fn start(saved: Option<Saved>, now: Reading) -> Self {
        let mut guard = Self { saved: saved.unwrap_or_default(), ..Self::default() };
        let last = guard.saved.accepted;
        let is_same_boot = saved.is_some() && last.boot == now.boot && last.uptime_ms <= now.uptime_ms;
        let has_jumped = is_same_boot && now.wall_ms - guard.accepted_ms(now) > STEP_MS;
        if !is_same_boot || has_jumped && guard.saved.is_stopped {
            guard.accept(now, last.wall_ms, has_jumped);
        }
        guard.saved.is_stopped = false;
        guard
    }

    fn accepted_ms(&self, now: Reading) -> i64 {
        self.saved.accepted.wall_ms + (now.uptime_ms - self.saved.accepted.uptime_ms)
    }

    fn accept(&mut self, now: Reading, from_ms: i64, is_jump: bool) {
        let new = Doubt { from_ms: from_ms.max(now.wall_ms - PROBATION_MS), to_ms: now.wall_ms, is_jump };
        let earlier = self.saved.doubt.filter(|earlier| from_ms - earlier.to_ms < PROBATION_MS);
        let joined = |earlier: Doubt| Doubt {
            from_ms: earlier.from_ms.min(new.from_ms),
            is_jump: is_jump || earlier.is_jump,
            ..new
        };
        (self.saved.doubt, self.saved.accepted, self.held_since_ms) =
            (Some(earlier.map_or(new, joined)), now, None);
    }

    fn turn(&mut self, now: Reading, replicated_ms: i64) {
        let accepted_ms = self.accepted_ms(now);
        self.callers.retain(|_, (at_ms, _)| now.uptime_ms - *at_ms < CALLER_MS);
        self.saved.doubt =
            self.saved.doubt.filter(|doubt| now.wall_ms.min(accepted_ms) - doubt.to_ms < PROBATION_MS);
        if now.wall_ms - accepted_ms <= STEP_MS {
            // A clock that has fallen behind the cluster's time will be corrected, and that must not count as a step.
            let wall_ms = if now.wall_ms < replicated_ms - STEP_MS {
                now.wall_ms.max(accepted_ms)
            } else {
                now.wall_ms
            };
            (self.saved.accepted, self.held_since_ms) = (Reading { wall_ms, ..now }, None);
            return;
        }
        let since_ms = *self.held_since_ms.get_or_insert(now.uptime_ms);
        let shown = self.callers.values().filter(|(at_ms, _)| *at_ms >= since_ms);
        let shown = Vec::from_iter(shown.map(|(at_ms, id_ms)| id_ms + (now.uptime_ms - at_ms)));
        let [old, new] = [accepted_ms, now.wall_ms]
            .map(|time| shown.iter().filter(|ms| (*ms - time).abs() < STEP_MS / 2).count());
        let is_overdue = now.uptime_ms - since_ms >= HOLD_MAX_MS && old <= new;
        if now.wall_ms - replicated_ms <= STEP_MS || 2 * new > self.callers.len() || is_overdue {
            self.accept(now, accepted_ms, true);
        }
    }
}

/// The steps of replicated time that are on probation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Probation {
    /// The last entry before the first step.
    pub before: u64,
    pub steps_ms: i64,
    pub is_jump: bool,
}

/// Returns the last index up to `last` whose time is at most `time_ms`, or 0.
fn last_until(time_of: &impl Fn(u64) -> i64, last: u64, time_ms: i64) -> u64 {
    let (mut low, mut high) = (0, last);
    while low < high {
        let middle = high - (high - low) / 2;
        (low, high) = if time_of(middle) <= time_ms { (middle, high) } else { (low, middle - 1) };
    }
    low
}

/// Returns each step between the entries `low` and `high`, as the index before it and its length.
fn steps(time_of: &impl Fn(u64) -> i64, low: u64, high: u64) -> Vec<(u64, i64)> {
    match time_of(high) - time_of(low) {
        ..=STEP_MS => Vec::new(),
        step_ms if high == low + 1 => Vec::from_iter((time_of(low) > 0).then_some((low, step_ms))),
        _ => [steps(time_of, low, low.midpoint(high)), steps(time_of, low.midpoint(high), high)].concat(),
    }
}

/// Returns the replicated time after each entry, and the last index. An unreadable entry has the time 0.
fn journal(cluster: &ClusterHandle) -> (impl Fn(u64) -> i64 + use<>, u64) {
    let (last, view) = (cluster.state().applied().0, cluster.state().view());
    (
        move |index: u64| {
            view.journal(index.saturating_sub(1), 1)
                .ok()
                .and_then(|rows| Some(rows.first()?.time_ms))
                .unwrap_or(0)
        },
        last,
    )
}

/// A doubt, the entries that enclose it, and the steps among them.
type Searched = (Doubt, u64, Option<Probation>);

#[derive(Debug)]
pub struct TimeGuard {
    file: PathBuf,
    guard: Mutex<Guard>,
    /// The accepted time minus the uptime, for the stamps, which take no lock.
    offset_ms: AtomicI64,
    written: Mutex<Option<(Saved, bool)>>,
    searched: Mutex<Option<Searched>>,
}

impl TimeLimit for TimeGuard {
    fn latest_ms(&self) -> i64 {
        self.offset_ms.load(Relaxed) + uptime::millis() + STEP_MS
    }
}

impl TimeGuard {
    pub fn open(data: &Path) -> Self {
        let (file, now) = (data.join(FILE), Reading::now());
        let guard = Guard::start(
            std::fs::read(&file).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()),
            now,
        );
        let offset_ms = AtomicI64::new(guard.accepted_ms(now) - now.uptime_ms);
        Self {
            file,
            guard: Mutex::new(guard),
            offset_ms,
            written: Mutex::default(),
            searched: Mutex::default(),
        }
    }

    /// Compares the clocks, lets `change` act on the result, and returns the accepted time.
    fn turn(&self, cluster: &ClusterHandle, change: impl FnOnce(&mut Guard, Reading)) -> i64 {
        let mut guard = self.guard.lock();
        let now = Reading::now();
        guard.turn(now, cluster.state().applied().1);
        change(&mut guard, now);
        self.offset_ms.store(guard.accepted_ms(now) - now.uptime_ms, Relaxed);
        guard.accepted_ms(now).min(now.wall_ms)
    }

    /// Compares the clocks, and saves the result if it has changed or is an hour old. Call it every second.
    pub fn tick(&self, cluster: &ClusterHandle, is_stopping: bool) -> std::io::Result<()> {
        let mut written = self.written.lock();
        self.turn(cluster, |guard, _| guard.saved.is_stopped |= is_stopping && guard.held_since_ms.is_none());
        let (saved, is_held) = {
            let guard = self.guard.lock();
            (guard.saved, guard.held_since_ms.is_some())
        };
        let offset = |one: &Saved| one.accepted.wall_ms - one.accepted.uptime_ms;
        let is_current = |(old, was_held): &(Saved, bool)| {
            (old.doubt, old.is_stopped, *was_held) == (saved.doubt, saved.is_stopped, is_held)
                && (offset(old) - offset(&saved)).abs() < MINUTE_MS
                && saved.accepted.uptime_ms - old.accepted.uptime_ms < SAVE_EVERY_MS
        };
        if written.as_ref().is_some_and(is_current) {
            return Ok(());
        }
        let temporary = self.file.with_extension("new");
        let mut file = std::fs::File::create(&temporary)?;
        file.write_all(&serde_json::to_vec(&saved)?).and_then(|()| file.sync_all())?;
        std::fs::rename(temporary, &self.file).map(|()| *written = Some((saved, is_held)))
    }

    /// Notes the time in the request id of an outside caller's first attempt.
    pub fn witness(&self, principal: &str, id_ms: i64) {
        let (mut hasher, mut guard) = (DefaultHasher::new(), self.guard.lock());
        principal.hash(&mut hasher);
        if guard.callers.len() < CALLERS_MAX || guard.callers.contains_key(&hasher.finish()) {
            guard.callers.insert(hasher.finish(), (uptime::millis(), id_ms));
        }
    }

    /// Takes an operator's word that the clock is right. Returns true if a hold or a probation has ended.
    pub fn confirm(&self, cluster: &ClusterHandle) -> bool {
        let mut has_ended = self.probation(cluster).is_some();
        self.turn(cluster, |guard, now| {
            has_ended |= guard.held_since_ms.take().is_some();
            guard.saved = Saved { accepted: now, ..Saved::default() };
        });
        has_ended
    }

    /// Returns this host's time without a step that is being held.
    pub fn now_ms(&self, cluster: &ClusterHandle) -> i64 {
        self.turn(cluster, |_, _| {})
    }

    pub fn probation(&self, cluster: &ClusterHandle) -> Option<Probation> {
        let ((time_of, last), mut doubt) = (journal(cluster), None);
        self.turn(cluster, |guard, _| doubt = guard.saved.doubt);
        let (doubt, mut searched) = (doubt?, self.searched.lock());
        let high = (last_until(&time_of, last, doubt.to_ms) + 1).min(last);
        if searched.is_none_or(|(known, until, _)| (known, until) != (doubt, high)) {
            let found = steps(&time_of, last_until(&time_of, high, doubt.from_ms).max(1).min(high), high);
            let steps_ms = found.iter().map(|(_, step_ms)| step_ms).sum();
            let probation = found.first().map(|(before, _)| Probation {
                before: *before,
                steps_ms,
                is_jump: doubt.is_jump,
            });
            *searched = Some((doubt, high, probation));
        }
        searched.and_then(|(.., probation)| probation)
    }

    /// Returns the time by which something may be erased: the replicated time without the steps on probation, and never
    /// later than this host's.
    pub fn trusted_ms(&self, cluster: &ClusterHandle) -> i64 {
        let replicated_ms = cluster.state().applied().1;
        (replicated_ms - self.probation(cluster).map_or(0, |one| one.steps_ms)).min(self.now_ms(cluster))
    }

    /// If replicated time is far ahead of `clock_ms`, returns its lead and the last entry that is not in the future.
    pub fn lead(cluster: &ClusterHandle, clock_ms: i64) -> Option<(i64, u64)> {
        let lead_ms = Some(cluster.state().applied().1 - clock_ms).filter(|lead_ms| *lead_ms > STEP_MS)?;
        let (time_of, last) = journal(cluster);
        Some((lead_ms, last_until(&time_of, last, clock_ms)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: i64 = 24 * 60 * MINUTE_MS;
    const BEGUN_MS: i64 = 20_000 * DAY_MS;

    /// Returns a reading after some minutes of uptime, with a clock that is off by some days.
    fn at(minutes: i64, off_days: i64) -> Reading {
        Reading {
            boot: 1,
            uptime_ms: minutes * MINUTE_MS,
            wall_ms: BEGUN_MS + minutes * MINUTE_MS + off_days * DAY_MS,
        }
    }

    fn running() -> Guard {
        Guard::start(Some(Saved { accepted: at(0, 0), ..Saved::default() }), at(0, 0))
    }

    fn holds(guard: &mut Guard, now: Reading) -> bool {
        guard.turn(now, BEGUN_MS);
        guard.held_since_ms.is_some()
    }

    #[test]
    fn a_step_is_held_until_it_returns_or_has_lasted() {
        let mut guard = running();
        assert!(holds(&mut guard, at(1, 40)) && !holds(&mut guard, at(3, 0)) && guard.saved.doubt.is_none());
        assert!(!holds(&mut guard, at(4, -40)) && !holds(&mut guard, at(30, 0)), "a correction is no step");
        assert!(
            holds(&mut guard, at(31, 40)) && holds(&mut guard, at(45, 40)) && !holds(&mut guard, at(46, 40))
        );
        assert!(guard.saved.doubt.is_some_and(|doubt| doubt.is_jump));
        assert!(!holds(&mut guard, at(46 + 72 * 60, 40)) && guard.saved.doubt.is_none());
    }

    #[test]
    fn a_restart_keeps_a_hold_but_a_reboot_or_an_orderly_stop_does_not() {
        let (saved, later) = (running().saved, at(5, 40));
        assert!(holds(&mut Guard::start(Some(saved), later), later));
        for (saved, now, is_jump) in
            [(saved, Reading { boot: 2, ..later }, false), (Saved { is_stopped: true, ..saved }, later, true)]
        {
            let mut guard = Guard::start(Some(saved), now);
            assert!(
                !holds(&mut guard, now) && guard.saved.doubt.is_some_and(|doubt| doubt.is_jump == is_jump)
            );
        }
    }

    #[test]
    fn most_callers_decide() {
        let call = |guard: &mut Guard, caller, now: Reading| {
            guard.callers.insert(caller, (now.uptime_ms, now.wall_ms))
        };
        let mut guard = running();
        (1..=3).for_each(|caller| _ = call(&mut guard, caller, at(0, 0)));
        assert!(holds(&mut guard, at(1, 40)));
        call(&mut guard, 1, at(2, 40));
        assert!(holds(&mut guard, at(2, 40)), "one caller may share the false clock");
        call(&mut guard, 2, at(2, 40));
        assert!(!holds(&mut guard, at(2, 40)));

        let mut guard = running();
        assert!(holds(&mut guard, at(1, 40)));
        call(&mut guard, 1, at(59, 0));
        assert!(holds(&mut guard, at(60, 40)), "the callers show the old time");
    }

    #[test]
    fn steps_are_found_among_the_entries() {
        let time_of = |index: u64| {
            BEGUN_MS
                + index as i64 * MINUTE_MS
                + DAY_MS * (i64::from(index > 700) + 2 * i64::from(index > 701))
        };
        assert_eq!(steps(&time_of, 1, 5_000), [(700, DAY_MS + MINUTE_MS), (701, 2 * DAY_MS + MINUTE_MS)]);
        assert_eq!(
            [0, time_of(700) + 5, i64::MAX].map(|ms| last_until(&time_of, 5_000, ms)),
            [0, 700, 5_000]
        );
    }
}
