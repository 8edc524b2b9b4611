//! Checks delivery timeouts whenever a leader reports one (`docs/client-developer/channels.md`). A delivery
//! gets its full time to be acknowledged and then to be processed, and a new leader restarts the processing
//! time. Only a lost connection or a connector's graceful disconnect ends it sooner.
//!
//! Each leader relies only on what it has heard itself. A leader that was paused or cut off and then deposed
//! may wrongly report a timeout. Such a report must not end a delivery, which is checked when the timeout
//! commits.

use super::{Exchange, Token};
use crate::invariants::Invariant;
use std::collections::{BTreeMap, BTreeSet};

/// The fraction (numerator, denominator) of a timeout that must really elapse, since a clock may run 20%
/// fast. `SLACK_US` allows for rounding to milliseconds.
const FAST: (u64, u64) = (5, 6);
const SLACK_US: u64 = 5_000;

/// The reason why a delivery timed out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LapseReason {
    /// The delivery was never acknowledged.
    Unheard,
    /// The delivery was not settled in time.
    Overdue,
    /// The connector disconnected gracefully.
    Gone,
}

#[derive(Debug, Default)]
struct Delivery {
    handed_us: u64,
    /// The events that each term's leader has heard for this delivery.
    heard: BTreeMap<u64, Heard>,
    /// True if the connection to the connector was lost. `gone` is true if it disconnected gracefully.
    lost: bool,
    gone: bool,
}

/// The times at which a leader heard a delivery's acknowledgement and its latest progress report.
#[derive(Debug, Clone, Copy, Default)]
struct Heard {
    working_us: Option<u64>,
    progressed_us: Option<u64>,
}

/// The state of the delivery timeout checker. Times are microseconds on the run's global clock.
#[derive(Debug, Default)]
pub(super) struct Clocks {
    now_us: u64,
    ack_us: u64,
    work_us: u64,
    /// The time at which each term's leader took office.
    leaders: BTreeMap<u64, u64>,
    out: BTreeMap<(String, Token), Delivery>,
    /// The timeouts that leaders have reported: term, message id and token.
    declared: BTreeSet<(u64, String, Token)>,
}

impl Clocks {
    /// Returns true if the leader of this term has reported a timeout of this delivery.
    pub fn declared(&self, term: u64, id: &str, token: Token) -> bool {
        self.declared.contains(&(term, id.to_owned(), token))
    }

    pub fn handed(&mut self, id: &str, token: Token) {
        let delivery = Delivery { handed_us: self.now_us, ..Delivery::default() };
        self.out.insert((id.to_owned(), token), delivery);
    }

    /// Returns true if the leader of this term may time the delivery out now, for this reason.
    fn may_lapse(&self, term: u64, id: &str, token: Token, why: LapseReason) -> bool {
        let Some(delivery) = self.out.get(&(id.to_owned(), token)) else { return false };
        let over =
            |since_us: u64, span_us: u64| self.now_us + SLACK_US >= since_us + span_us * FAST.0 / FAST.1;
        let (_, handed_in, _) = token;
        let heard = delivery.heard.get(&term).copied().unwrap_or_default();
        // A new leader treats every delivery as acknowledged when its term began.
        let begun = if handed_in == term { heard.working_us } else { self.leaders.get(&term).copied() };
        let working = begun.max(heard.progressed_us);
        match why {
            LapseReason::Unheard => {
                let waited = delivery.lost || delivery.gone || over(delivery.handed_us, self.ack_us);
                handed_in == term && heard.working_us.is_none() && waited
            }
            LapseReason::Overdue => working.is_some_and(|since| over(since, self.work_us)),
            LapseReason::Gone => delivery.gone && working.is_some(),
        }
    }
}

impl Exchange {
    /// Creates a checker with the given time limits for acknowledging and for processing a delivery.
    pub fn with_leases(ack_ms: u64, work_ms: u64) -> Self {
        let clocks = Clocks { ack_us: ack_ms * 1_000, work_us: work_ms * 1_000, ..Clocks::default() };
        Self { clocks, ..Self::default() }
    }

    /// Sets the time of the following events.
    pub fn now(&mut self, now_us: u64) {
        self.clocks.now_us = now_us;
    }

    /// Records that a node became the leader of this term.
    pub fn leads(&mut self, term: u64) {
        let now_us = self.clocks.now_us;
        self.clocks.leaders.entry(term).or_insert(now_us);
    }

    /// Records that the leader of this term heard a delivery's acknowledgement.
    pub fn acknowledged(&mut self, term: u64, id: &str, token: Token) {
        let now_us = self.clocks.now_us;
        if let Some(delivery) = self.clocks.out.get_mut(&(id.to_owned(), token)) {
            let heard = delivery.heard.entry(term).or_default();
            if heard.working_us.is_none() {
                self.facts.acknowledged += 1;
                heard.working_us = Some(now_us);
            }
        }
    }

    /// Records that the leader of this term heard a progress report on a delivery, which other nodes may have
    /// applied earlier. If the delivery was not acknowledged yet, the report counts as its acknowledgement.
    pub fn reported(&mut self, term: u64, id: &str, token: Token) {
        let now_us = self.clocks.now_us;
        if let Some(delivery) = self.clocks.out.get_mut(&(id.to_owned(), token)) {
            let heard = delivery.heard.entry(term).or_default();
            heard.working_us.get_or_insert(now_us);
            heard.progressed_us = Some(now_us);
        }
    }

    /// Records that the connection to a delivery's holder was lost. `gone` is true if the holder disconnected
    /// gracefully.
    pub fn given_back(&mut self, id: &str, token: Token, gone: bool) {
        self.facts.given_back += 1;
        if let Some(delivery) = self.clocks.out.get_mut(&(id.to_owned(), token)) {
            delivery.lost = true;
            delivery.gone |= gone;
        }
    }

    /// Checks a timeout that the leader of this term reports for a delivery.
    pub fn lapses(&mut self, term: u64, id: &str, token: Token, why: LapseReason) {
        match why {
            LapseReason::Unheard => self.facts.unheard += 1,
            LapseReason::Overdue => self.facts.overdue += 1,
            LapseReason::Gone => self.facts.gone += 1,
        }
        self.clocks.declared.insert((term, id.to_owned(), token));
        self.facts.overdue_anew += u64::from(why == LapseReason::Overdue && token.1 != term);
        if !self.clocks.may_lapse(term, id, token, why) {
            let led = self.clocks.leaders.get(&term);
            let delivery = self.clocks.out.get(&(id.to_owned(), token));
            let text = format!(
                "{id} with {token:?} lapses as {why:?} at {} in term {term}, led since {led:?}: {delivery:?}",
                self.clocks.now_us
            );
            self.breaches.add(Invariant::LeaseKept, text);
        }
    }
}
