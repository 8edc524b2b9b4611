//! Guards replicated time against a step of all clocks at once (rule "replicated time").
//!
//! - **Hold.** If the clock gains over ten minutes on the host's uptime, the node stamps nothing. If the clock returns,
//!   nothing was damaged.
//! - **Accept.** A step looks like a resumed virtual machine, so it never needs an operator. It is accepted after an orderly
//!   stop, when most outside callers that are heard show the new time, or after [`HOLD_MAX_MS`] unless most show the old one.
//! - **Boot.** No uptime vouches for the time for which the host was off, so that gap is held too. It is also accepted once
//!   the kernel's clock is synchronised, and it waits only for [`BOOT_HOLD_MAX_MS`].
//! - **Probation.** For 72 hours, or until an operator confirms the time, the step does not count towards any erasure.

use crate::uptime;
use okno_cluster::{ClusterHandle, TimeLimit, core::clock::STEP_MS};
use okno_pki::atomic;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{
    cell::Cell,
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
const BOOT_HOLD_MAX_MS: i64 = 5 * MINUTE_MS;
/// How long a hold waits for the known callers. The first one to speak may share the false clock.
const HEARING_MS: i64 = 10_000;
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
    /// The part of the period that the jumps span. Earlier releases do not record it.
    jumped_ms: Option<(i64, i64)>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Saved {
    /// The last reading, with the accepted time in place of the wall clock's.
    accepted: Reading,
    doubt: Option<Doubt>,
    /// True after an orderly stop outside a hold. A clock that is set then is set on purpose.
    is_stopped: bool,
    /// True from a boot until the clock is accepted.
    #[serde(default)]
    is_booting: bool,
}

#[derive(Debug, Default)]
struct Guard {
    saved: Saved,
    /// The uptime at which the hold began.
    held_since_ms: Option<i64>,
    /// What the kernel last said about its clock while the host was booting.
    is_synchronised: bool,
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
        if saved.is_some() && !is_same_boot {
            (guard.saved.accepted.wall_ms, guard.saved.is_booting) = (last.wall_ms, true);
        }
        guard.saved.is_stopped = false;
        guard
    }

    fn accepted_ms(&self, now: Reading) -> i64 {
        self.saved.accepted.wall_ms + (now.uptime_ms - self.saved.accepted.uptime_ms)
    }

    fn accept(&mut self, now: Reading, from_ms: i64, is_jump: bool) {
        let jumped_ms = is_jump.then_some((from_ms, now.wall_ms));
        let new = Doubt {
            from_ms: from_ms.max(now.wall_ms - PROBATION_MS),
            to_ms: now.wall_ms,
            is_jump,
            jumped_ms,
        };
        let earlier = self.saved.doubt.filter(|earlier| from_ms - earlier.to_ms < PROBATION_MS);
        let joined = |earlier: Doubt| Doubt {
            from_ms: earlier.from_ms.min(new.from_ms),
            is_jump: is_jump || earlier.is_jump,
            jumped_ms: earlier.jumped_ms.into_iter().chain(jumped_ms).reduce(|one, other| (one.0, other.1)),
            ..new
        };
        self.saved.is_booting = false;
        (self.saved.doubt, self.saved.accepted, self.held_since_ms) =
            (Some(earlier.map_or(new, joined)), now, None);
    }

    fn turn(&mut self, now: Reading, replicated_ms: i64) {
        let (vouched_ms, is_booting) = (self.accepted_ms(now), self.saved.is_booting);
        if is_booting {
            // The saved time may be an hour old.
            self.saved.accepted = Reading { wall_ms: vouched_ms.max(replicated_ms), ..now };
        }
        let accepted_ms = self.accepted_ms(now);
        self.callers.retain(|_, (at_ms, _)| now.uptime_ms - *at_ms < CALLER_MS);
        self.saved.doubt =
            self.saved.doubt.filter(|doubt| now.wall_ms.min(accepted_ms) - doubt.to_ms < PROBATION_MS);
        if now.wall_ms - accepted_ms <= STEP_MS {
            // A clock that has fallen behind the cluster's time will be corrected, and that must not count as a step.
            let wall_ms = if now.wall_ms < replicated_ms - STEP_MS {
                now.wall_ms.max(accepted_ms)
            } else {
                if is_booting {
                    self.accept(now, vouched_ms, false);
                }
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
        let held_ms = now.uptime_ms - since_ms;
        let voters = if held_ms < HEARING_MS { self.callers.len() } else { shown.len() };
        let is_settled = if is_booting {
            // The true time is unknown after a boot, so any other time speaks against the clock.
            self.is_synchronised || held_ms >= BOOT_HOLD_MAX_MS && shown.len() <= 2 * new
        } else {
            held_ms >= HOLD_MAX_MS && old <= new
        };
        if now.wall_ms - replicated_ms <= STEP_MS || 2 * new > voters || is_settled {
            self.accept(now, vouched_ms, !is_booting);
        }
    }
}

/// The steps of replicated time that are on probation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Probation {
    pub steps_ms: i64,
    /// If some steps were jumps, and no shutdowns: the last entry before the first of them, and their sum.
    pub jumps: Option<(u64, i64)>,
    /// An entry that cannot be read. All of the time is then on probation.
    pub unreadable: Option<u64>,
}

impl Doubt {
    /// Returns the steps within this period, up to the entry `high`.
    fn probation(&self, time_of: &impl Fn(u64) -> i64, high: u64) -> Option<Probation> {
        let found = steps(time_of, last_until(time_of, high, self.from_ms).max(1).min(high), high);
        let is_jump = |(before, step_ms): &(u64, i64)| {
            self.jumped_ms.map_or(self.is_jump, |(from_ms, to_ms)| {
                (from_ms..to_ms).contains(&(time_of(*before) + step_ms / 2))
            })
        };
        let jumps = found.iter().copied().filter(is_jump).reduce(|one, other| (one.0, one.1 + other.1));
        let steps_ms = found.iter().map(|(_, step_ms)| step_ms).sum();
        (!found.is_empty()).then_some(Probation { steps_ms, jumps, unreadable: None })
    }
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

/// Returns the replicated time after each entry that can be read, and the last index.
fn journal(cluster: &ClusterHandle) -> (impl Fn(u64) -> Option<i64> + use<>, u64) {
    let (last, view) = (cluster.state().applied().0, cluster.state().view());
    (
        move |index: u64| match index {
            0 => Some(0),
            _ => Some(view.journal(index - 1, 1).ok()?.first()?.time_ms),
        },
        last,
    )
}

/// Runs a search over the entries' times. Fails with an entry that it needed and could not read.
fn search<T>(
    read: impl Fn(u64) -> Option<i64>,
    find: impl FnOnce(&dyn Fn(u64) -> i64) -> T,
) -> Result<T, u64> {
    let unreadable = Cell::new(None);
    let found = find(&|index| {
        read(index).unwrap_or_else(|| {
            unreadable.set(Some(index));
            0
        })
    });
    unreadable.get().map_or(Ok(found), Err)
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
        let saved = match std::fs::read(&file).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)) {
            Ok(saved) => Some(saved),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
            Err(error) => {
                tracing::warn!(file = %file.display(), %error, "the clock is doubted as after a boot");
                Some(Saved { is_booting: true, ..Saved::default() })
            }
        };
        let guard = Guard::start(saved, now);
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
        guard.is_synchronised = guard.saved.is_booting && uptime::is_synchronised();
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
        atomic::write(&self.file, 0o666, |file| file.write_all(&serde_json::to_vec(&saved)?))?;
        *written = Some((saved, is_held));
        Ok(())
    }

    /// Notes the time in an outside caller's request id. A retry's id may be old, so it counts only if it shows this host's
    /// time. The leader may see nothing but retries, if first attempts go to a follower.
    pub fn witness(&self, cluster: &ClusterHandle, principal: &str, id_ms: i64, is_retry: bool) {
        let mut hasher = DefaultHasher::new();
        principal.hash(&mut hasher);
        self.turn(cluster, |guard, now| {
            let has_room = guard.callers.len() < CALLERS_MAX || guard.callers.contains_key(&hasher.finish());
            if has_room && (!is_retry || (id_ms - now.wall_ms).abs() < STEP_MS / 2) {
                guard.callers.insert(hasher.finish(), (now.uptime_ms, id_ms));
            }
        });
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
        let ((read, last), mut doubt) = (journal(cluster), None);
        self.turn(cluster, |guard, _| doubt = guard.saved.doubt);
        let (doubt, mut searched) = (doubt?, self.searched.lock());
        let found = search(read, |time_of| {
            let high = (last_until(&time_of, last, doubt.to_ms) + 1).min(last);
            let known = searched.filter(|(known, until, _)| (*known, *until) == (doubt, high));
            known.unwrap_or_else(|| (doubt, high, doubt.probation(&time_of, high)))
        });
        match found {
            Ok(found) => searched.insert(found).2,
            Err(index) => Some(Probation { steps_ms: i64::MAX, jumps: None, unreadable: Some(index) }),
        }
    }

    /// Returns the time by which something may be erased: the replicated time without the steps on probation, and never
    /// later than this host's.
    pub fn trusted_ms(&self, cluster: &ClusterHandle) -> i64 {
        let replicated_ms = cluster.state().applied().1;
        (replicated_ms - self.probation(cluster).map_or(0, |one| one.steps_ms.min(replicated_ms)))
            .min(self.now_ms(cluster))
    }

    /// If replicated time is far ahead of `clock_ms`, returns its lead and the last entry that is not in the future,
    /// or an entry that cannot be read.
    pub fn lead(cluster: &ClusterHandle, clock_ms: i64) -> Option<(i64, Result<u64, u64>)> {
        let lead_ms = Some(cluster.state().applied().1 - clock_ms).filter(|lead_ms| *lead_ms > STEP_MS)?;
        let (read, last) = journal(cluster);
        Some((lead_ms, search(read, |time_of| last_until(&time_of, last, clock_ms))))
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
    fn a_restart_keeps_a_hold_but_an_orderly_stop_does_not() {
        let (saved, later) = (running().saved, at(5, 40));
        assert!(holds(&mut Guard::start(Some(saved), later), later));
        let mut guard = Guard::start(Some(Saved { is_stopped: true, ..saved }), later);
        assert!(!holds(&mut guard, later) && guard.saved.doubt.is_some_and(|doubt| doubt.is_jump));
    }

    #[test]
    fn a_gap_after_a_boot_waits_for_the_kernel_a_caller_or_five_minutes() {
        let at = |minutes, days| Reading { boot: 2, ..at(minutes, days) };
        let booted = |days| {
            let mut guard = Guard::start(Some(running().saved), at(0, days));
            assert_eq!(holds(&mut guard, at(0, days)), days > 0);
            guard
        };
        let accepts = |mut guard: Guard, now| {
            !holds(&mut guard, now) && guard.saved.doubt.is_some_and(|doubt| !doubt.is_jump)
        };
        let called = |days| Guard { callers: [(1, (0, at(0, days).wall_ms))].into(), ..booted(11) };
        assert!(accepts(booted(11), at(1, 0)), "the clock was corrected");
        assert!(!accepts(booted(11), at(4, 11)) && accepts(booted(11), at(5, 11)));
        assert!(
            !accepts(Guard::start(Some(booted(11).saved), at(1, 11)), at(1, 11)),
            "a restart proves nothing"
        );
        assert!(accepts(called(11), at(0, 11)) && !accepts(called(10), at(6, 11)));
        for days in [11, -9_000] {
            assert!(accepts(Guard { is_synchronised: true, ..booted(days) }, at(1, 11)));
        }
        assert!(
            holds(&mut Guard { is_synchronised: true, ..booted(0) }, at(1, 11)),
            "a later step is a jump"
        );
    }

    #[test]
    fn an_unreadable_record_vouches_for_no_time() {
        let data = tempfile::tempdir().unwrap();
        assert!(TimeGuard::open(data.path()).latest_ms() > Reading::now().wall_ms);
        std::fs::write(data.path().join(FILE), "{").unwrap();
        assert!(TimeGuard::open(data.path()).latest_ms() < BEGUN_MS);
    }

    #[test]
    fn a_jump_is_told_from_an_earlier_shutdown_and_an_unreadable_entry_is_named() {
        let mut guard = running();
        guard.accept(at(11, 11), at(10, 0).wall_ms, false);
        guard.accept(at(21, 12), at(21, 11).wall_ms, true);
        let time_of =
            |index: u64| at(index as i64, 11 * i64::from(index > 10) + i64::from(index > 20)).wall_ms;
        let without = |lost| {
            search(
                |index| (index != lost).then(|| time_of(index)),
                |time_of| guard.saved.doubt.unwrap().probation(&time_of, 22).unwrap(),
            )
        };
        assert_eq!(
            without(0).map(|found| (found.steps_ms / DAY_MS, found.jumps)),
            Ok((12, Some((20, DAY_MS + MINUTE_MS))))
        );
        assert_eq!(without(20), Err(20));
    }

    #[test]
    fn most_callers_decide() {
        let call = |guard: &mut Guard, caller, now: Reading| {
            guard.callers.insert(caller, (now.uptime_ms, now.wall_ms))
        };
        let mut guard = running();
        (1..=3).for_each(|caller| _ = call(&mut guard, caller, at(0, 0)));
        assert!(holds(&mut guard, at(1, 40)));
        call(&mut guard, 1, at(1, 40));
        assert!(holds(&mut guard, at(1, 40)), "one caller may share the false clock");
        call(&mut guard, 2, at(1, 0));
        assert!(holds(&mut guard, at(2, 40)), "another contradicts it");
        call(&mut guard, 3, at(2, 40));
        assert!(!holds(&mut guard, at(2, 40)));

        let mut guard = running();
        (1..=3).for_each(|caller| _ = call(&mut guard, caller, at(0, 0)));
        assert!(holds(&mut guard, at(1, 40)));
        call(&mut guard, 1, at(1, 40));
        assert!(!holds(&mut guard, at(2, 40)), "silent callers do not vote");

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
