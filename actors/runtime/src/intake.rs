//! Decides which work is still accepted when disk space or power runs short.
//!
//! It is checked in two places. The leader considers every reason, whichever node received the call; it first
//! looks for a stored reply, so that finished requests still get their result. The receiving node considers
//! only shortages of its own host ([`Reason::is_local`]), because the caller can switch to another node at
//! once.
//!
//! Invariants: each reason has one level, which only the background task that monitors it changes. The
//! strictest level decides what is accepted.

use crate::call::Cause;
use okno_domain::command::Class;
use parking_lot::Mutex;
use std::{
    array,
    sync::atomic::{AtomicU8, Ordering},
};

/// An admission level, from least to most restrictive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
#[repr(u8)]
pub enum Level {
    #[default]
    Open = 0,
    /// Work in progress can be completed, but new work is rejected.
    Completions = 1,
    /// All writes are rejected. Reads continue.
    Closed = 2,
}

impl Level {
    const fn of(number: u8) -> Self {
        match number {
            0 => Self::Open,
            1 => Self::Completions,
            _ => Self::Closed,
        }
    }

    fn stops(self, class: Class) -> bool {
        match class {
            Class::New => self >= Self::Completions,
            Class::Completion => self >= Self::Closed,
        }
    }
}

/// The resource that is running short. If two reasons have the same level, the first is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// This host is about to lose power.
    Power,
    /// Disks are filling up on enough voters to affect the whole cluster.
    Disk,
}

impl Reason {
    pub const ALL: [Self; 2] = [Self::Power, Self::Disk];

    /// Returns true if the shortage affects only this host, so that another node can take the call.
    pub const fn is_local(self) -> bool {
        match self {
            Self::Power => true,
            Self::Disk => false,
        }
    }

    pub const fn cause(self) -> Cause {
        match self {
            Self::Power => Cause::PowerFailing,
            Self::Disk => Cause::DiskFull,
        }
    }
}

/// The reason why this node rejects a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejection {
    pub cause: Cause,
    /// A diagnostic message for engineers.
    pub detail: String,
}

/// The admission level and diagnostic message of one [`Reason`].
#[derive(Debug, Default)]
struct ReasonState {
    level: AtomicU8,
    detail: Mutex<String>,
}

/// The node's admission control state. Background tasks set it; shards and request handlers check it.
#[derive(Debug)]
pub struct Intake {
    /// One entry per reason, in the order of [`Reason::ALL`].
    states: [ReasonState; Reason::ALL.len()],
}

impl Default for Intake {
    fn default() -> Self {
        Self { states: array::from_fn(|_| ReasonState::default()) }
    }
}

impl Intake {
    /// Sets the admission level for one reason. It stays in force until it is set again.
    pub fn set(&self, reason: Reason, level: Level, detail: &str) {
        let state_of = self.state_of(reason);
        detail.clone_into(&mut state_of.detail.lock());
        state_of.level.store(level as u8, Ordering::Relaxed);
    }

    /// Returns the admission level for one reason.
    pub fn level_of(&self, reason: Reason) -> Level {
        Level::of(self.state_of(reason).level.load(Ordering::Relaxed))
    }

    /// Returns the strictest level of all reasons.
    pub fn level(&self) -> Level {
        Reason::ALL.into_iter().map(|reason| self.level_of(reason)).max().unwrap_or_default()
    }

    /// Returns the cause for which the leader currently rejects work of this class, if any.
    pub fn refuses(&self, class: Class) -> Option<Cause> {
        self.strictest(class, |_| true).map(Reason::cause)
    }

    /// Returns the local shortage for which this node currently rejects its own clients' calls of this class,
    /// if any.
    pub fn refuses_here(&self, class: Class) -> Option<Rejection> {
        let reason = self.strictest(class, Reason::is_local)?;
        Some(Rejection { cause: reason.cause(), detail: self.state_of(reason).detail.lock().clone() })
    }

    fn strictest(&self, class: Class, counts: fn(Reason) -> bool) -> Option<Reason> {
        let mut found: Option<(Level, Reason)> = None;
        for reason in Reason::ALL.into_iter().filter(|reason| counts(*reason)) {
            let level = self.level_of(reason);
            if level.stops(class) && found.is_none_or(|(strictest, _)| level > strictest) {
                found = Some((level, reason));
            }
        }
        found.map(|(_, reason)| reason)
    }

    fn state_of(&self, reason: Reason) -> &ReasonState {
        match reason {
            Reason::Power => &self.states[0],
            Reason::Disk => &self.states[1],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn both(intake: &Intake) -> [Option<Cause>; 2] {
        [Class::New, Class::Completion].map(|class| intake.refuses(class))
    }

    #[test]
    fn completions_are_admitted_when_new_work_is_not() {
        let intake = Intake::default();
        assert_eq!(both(&intake), [None, None]);
        intake.set(Reason::Disk, Level::Completions, "");
        assert_eq!(both(&intake), [Some(Cause::DiskFull), None]);
        intake.set(Reason::Disk, Level::Closed, "");
        assert_eq!(both(&intake), [Some(Cause::DiskFull); 2]);
        intake.set(Reason::Disk, Level::Open, "");
        assert_eq!((intake.level(), intake.refuses(Class::New)), (Level::Open, None));
    }

    #[test]
    fn the_strictest_limit_applies_and_each_is_lifted_separately() {
        let intake = Intake::default();
        intake.set(Reason::Power, Level::Completions, "low");
        assert_eq!(both(&intake), [Some(Cause::PowerFailing), None]);
        intake.set(Reason::Disk, Level::Completions, "full");
        assert_eq!(both(&intake), [Some(Cause::PowerFailing), None], "of two alike the first is told");
        intake.set(Reason::Disk, Level::Closed, "full");
        assert_eq!(both(&intake), [Some(Cause::DiskFull); 2]);
        // Freeing disk space does not lift the restriction for power.
        intake.set(Reason::Disk, Level::Open, "");
        assert_eq!(both(&intake), [Some(Cause::PowerFailing), None]);
        assert_eq!((intake.level(), intake.level_of(Reason::Disk)), (Level::Completions, Level::Open));
        intake.set(Reason::Disk, Level::Completions, "full");
        intake.set(Reason::Power, Level::Open, "");
        assert_eq!(both(&intake), [Some(Cause::DiskFull), None]);
        intake.set(Reason::Disk, Level::Open, "");
        assert_eq!((both(&intake), intake.level()), ([None, None], Level::Open));
    }

    #[test]
    fn a_node_rejects_calls_only_for_local_reasons() {
        let intake = Intake::default();
        intake.set(Reason::Disk, Level::Closed, "full");
        assert_eq!(intake.refuses_here(Class::New), None, "the leader says so, after request memory");
        intake.set(Reason::Power, Level::Completions, "the battery is low");
        let shut = Rejection { cause: Cause::PowerFailing, detail: "the battery is low".into() };
        assert_eq!(intake.refuses_here(Class::New), Some(shut));
        assert_eq!(intake.refuses_here(Class::Completion), None);
    }

    #[test]
    fn every_reason_has_its_own_slot() {
        for reason in Reason::ALL {
            let intake = Intake::default();
            intake.set(reason, Level::Closed, "");
            let shut: Vec<_> =
                Reason::ALL.into_iter().filter(|other| intake.level_of(*other) == Level::Closed).collect();
            assert_eq!((shut, intake.refuses(Class::New)), (vec![reason], Some(reason.cause())));
        }
    }
}
