//! The pure core of admission: which call runs, which waits, and which is refused. Production and the simulator both run it.
//!
//! Invariants:
//! - A caller's calls are admitted in their order.
//! - A call waits only while neither its class has room nor its caller is below its share.

use super::{
    CallerId, Class, Settings,
    limit::{Downstream, Limit, Reading},
};
use okno_storage::mutants::{self, Mutant};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

/// However busy the staff are, outsiders keep the limit divided by this.
const OUTSIDE_DIVISOR: usize = 10;
/// For this long after a refusal, the caller's calls are refused at once if its short queue is full.
const REFUSING_FOR: Duration = Duration::from_secs(1);
/// A caller's cap rises by one after this many of its calls, so about one call in this many is refused by the next gate.
const CALLS_PER_RAISE: u32 = 16;

/// Identifies a waiting call. Later calls have greater tickets.
pub type Ticket = u64;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    /// The call may run, and must [`Gate::leave`] afterwards.
    Admitted,
    /// The call waits until [`Gate::admit_next`] returns it, or until it is withdrawn.
    Waiting(Ticket),
    Refused,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct GateMetrics {
    pub limit: usize,
    /// The calls in flight that the limit applies to.
    pub in_flight: usize,
    pub waiting: usize,
    pub refused: u64,
}

/// A caller with calls that run or wait.
struct Caller<W> {
    in_flight: usize,
    waiting: VecDeque<(Ticket, W)>,
    refusing_until: Duration,
    cap: Option<Cap>,
}

/// The number of a caller's calls that the next gate takes. Further ones are refused here, which costs far less.
#[derive(Clone, Copy)]
struct Cap {
    calls: usize,
    until: Duration,
    ended_since_raise: u32,
}

/// The callers of one class.
struct Group<W> {
    callers: BTreeMap<u64, Caller<W>>,
    in_flight: usize,
    /// The callers that wait, by their calls in flight and then by their oldest ticket.
    turns: BTreeSet<(usize, Ticket, u64)>,
}

impl<W> Group<W> {
    /// Changes a caller, and updates what is derived from it.
    fn change<T>(&mut self, name: u64, change: impl FnOnce(&mut Caller<W>) -> T) -> T {
        let new =
            || Caller { in_flight: 0, waiting: VecDeque::new(), refusing_until: Duration::ZERO, cap: None };
        let caller = self.callers.entry(name).or_insert_with(new);
        let turn = |caller: &Caller<W>| {
            let in_flight = if mutants::is(Mutant::IgnoreShares) { 0 } else { caller.in_flight };
            caller.waiting.front().map(|(ticket, _)| (in_flight, *ticket, name))
        };
        let (turn_before, in_flight_before) = (turn(caller), caller.in_flight);
        let result = change(caller);
        self.in_flight = self.in_flight + caller.in_flight - in_flight_before;
        if turn(caller) != turn_before {
            turn_before.inspect(|before| _ = self.turns.remove(before));
            self.turns.extend(turn(caller));
        }
        if caller.in_flight == 0 && caller.waiting.is_empty() {
            self.callers.remove(&name);
        }
        result
    }
}

/// `W` is what the shell needs to resume a waiting call. All times are offsets from an arbitrary start.
pub struct Gate<W> {
    settings: Settings,
    limit: Limit,
    groups: [Group<W>; Class::ALL.len()],
    last_ticket: Ticket,
    refused: u64,
}

impl<W> Gate<W> {
    pub fn new(settings: Settings) -> Self {
        let groups =
            Class::ALL.map(|_| Group { callers: BTreeMap::new(), in_flight: 0, turns: BTreeSet::new() });
        Self { settings, limit: Limit::new(settings), groups, last_ticket: 0, refused: 0 }
    }

    pub fn enter(&mut self, id: CallerId, now: Duration, waiter: impl FnOnce() -> W) -> Entry {
        let own = self.groups[id.class as usize].callers.get(&id.name);
        if own.is_some_and(|own| {
            own.cap.is_some_and(|cap| now < cap.until && own.in_flight + own.waiting.len() >= cap.calls)
        }) {
            self.refused += 1;
            return Entry::Refused;
        }
        if self.has_room(id) {
            self.group(id).change(id.name, |caller| caller.in_flight += 1);
            self.limit.note_in_flight(self.in_flight());
            return Entry::Admitted;
        }
        // A short queue keeps the places filled. A long one lets a burst in, and serves a caller that waits for its replies.
        let short = self.limit.get() / 2;
        let long = short.max(self.settings.most / self.group(id).callers.len().max(1));
        let ticket = self.last_ticket + 1;
        let entry = self.group(id).change(id.name, |caller| {
            let room = if now < caller.refusing_until { short } else { long };
            if id.class.patience().is_zero() || caller.waiting.len() >= room {
                caller.refusing_until = now + REFUSING_FOR;
                return Entry::Refused;
            }
            caller.waiting.push_back((ticket, waiter()));
            Entry::Waiting(ticket)
        });
        self.last_ticket = ticket;
        self.refused += u64::from(entry == Entry::Refused);
        entry
    }

    /// Frees the place of an admitted call.
    pub fn leave(&mut self, id: CallerId) {
        self.group(id).change(id.name, |caller| {
            caller.in_flight -= 1;
            if let Some(cap) = &mut caller.cap {
                cap.ended_since_raise = (cap.ended_since_raise + 1) % CALLS_PER_RAISE;
                cap.calls += usize::from(cap.ended_since_raise == 0);
            }
        });
    }

    /// Records that the next gate has refused one of the caller's calls in flight, and so takes only the others.
    pub fn on_refused_further_on(&mut self, id: CallerId, now: Duration) {
        let assured = self.settings.assured;
        self.group(id).change(id.name, |caller| {
            let calls = caller.in_flight.saturating_sub(1).max(assured);
            caller.cap = Some(Cap { calls, until: now + REFUSING_FOR, ended_since_raise: 0 });
        });
    }

    /// Removes a call that its caller has given up. Returns `None` if it has been admitted in the meantime.
    pub fn withdraw(&mut self, id: CallerId, ticket: Ticket) -> Option<W> {
        self.group(id).change(id.name, |caller| {
            let at = caller.waiting.binary_search_by_key(&ticket, |(own, _)| *own).ok()?;
            caller.waiting.remove(at).map(|(_, waiter)| waiter)
        })
    }

    /// Like [`Self::withdraw`], for a call that has waited too long and is refused.
    pub fn expire(&mut self, id: CallerId, ticket: Ticket, now: Duration) -> Option<W> {
        let waiter = self.withdraw(id, ticket)?;
        self.group(id).change(id.name, |caller| caller.refusing_until = now + REFUSING_FOR);
        self.refused += 1;
        Some(waiter)
    }

    /// Admits a waiting call if there is room for one. After any other change, call this until it returns `None`.
    pub fn admit_next(&mut self) -> Option<W> {
        // If the caller with the fewest calls in flight has no room, nobody of its class has.
        let first = |class: Class| {
            self.groups[class as usize].turns.first().map(|&(.., name)| CallerId { class, name })
        };
        let id = Class::ALL.into_iter().filter_map(first).find(|id| self.has_room(*id))?;
        let (_, waiter) = self.group(id).change(id.name, |caller| {
            caller.in_flight += 1;
            caller.waiting.pop_front()
        })?;
        self.limit.note_in_flight(self.in_flight());
        Some(waiter)
    }

    /// Records the latency of a command that was committed or has timed out, and the courier's backlog.
    pub fn on_command(&mut self, began: Duration, now: Duration, backlog: usize) {
        if let Some(reading) = self.limit.on_command(began, now, backlog) {
            self.steer(reading, now);
        }
    }

    /// Ends a window whose delay the shell has measured.
    pub fn on_delay(&mut self, delay: Duration, now: Duration) {
        self.steer(Reading { delay, downstream: Downstream::Clear }, now);
    }

    fn steer(&mut self, reading: Reading, now: Duration) {
        let [staff, outside] =
            [Class::Staff, Class::Outside].map(|class| self.groups[class as usize].in_flight);
        let is_outsiders = outside > staff || !self.groups[Class::Outside as usize].turns.is_empty();
        let tolerated =
            if is_outsiders { self.settings.delay_by_outsiders } else { self.settings.delay_by_staff };
        self.limit.steer(reading, tolerated, now);
        self.limit.note_in_flight(self.in_flight());
    }

    /// Returns true if so few calls run, under a limit that has recovered, that no reading could change anything.
    pub fn is_at_rest(&self) -> bool {
        self.in_flight() <= self.settings.least && self.limit.get() >= self.settings.start
    }

    pub fn metrics(&self) -> GateMetrics {
        let callers = self.groups.iter().flat_map(|group| group.callers.values());
        let waiting = callers.map(|caller| caller.waiting.len()).sum();
        GateMetrics { limit: self.limit.get(), in_flight: self.in_flight(), waiting, refused: self.refused }
    }

    pub fn all_in_flight(&self) -> usize {
        self.groups.iter().map(|group| group.in_flight).sum()
    }

    const fn in_flight(&self) -> usize {
        self.groups[Class::Staff as usize].in_flight + self.groups[Class::Outside as usize].in_flight
    }

    const fn group(&mut self, id: CallerId) -> &mut Group<W> {
        &mut self.groups[id.class as usize]
    }

    /// A caller below its share never waits for a place of a greedy one. The limit is then exceeded for a moment, until the
    /// greedy one's calls have ended.
    fn has_room(&self, id: CallerId) -> bool {
        let (group, limit) = (&self.groups[id.class as usize], self.limit.get());
        if group.in_flight >= self.settings.most {
            return false;
        }
        let of_class = match id.class {
            Class::Staff => limit,
            Class::Outside => limit
                .saturating_sub(self.groups[Class::Staff as usize].in_flight)
                .max(limit / OUTSIDE_DIVISOR),
            Class::Background | Class::Exempt => return true,
        };
        let own = group.callers.get(&id.name).map_or(0, |caller| caller.in_flight);
        // Calls that cost nothing, such as those whose message never comes, let the limit rise to the bound.
        if own >= self.settings.most - group.in_flight {
            return false;
        }
        if group.in_flight < of_class || mutants::is(Mutant::IgnoreShares) {
            return group.in_flight < of_class;
        }
        own < self.settings.assured.max(of_class / group.callers.len().max(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn gate() -> Gate<&'static str> {
        Gate::new(Settings { least: 4, start: 40, most: 200, assured: 1, ..Settings::LEADER })
    }

    fn id(caller: &str) -> CallerId {
        CallerId::new(Class::of_kind(caller.split('/').next().unwrap()), caller)
    }

    /// Offers calls at once, and returns how many run, wait and are refused.
    fn offer(gate: &mut Gate<&'static str>, caller: &'static str, calls: usize, now: Duration) -> [usize; 3] {
        let mut counts = [0; 3];
        for _ in 0..calls {
            counts[match gate.enter(id(caller), now, || caller) {
                Entry::Admitted => 0,
                Entry::Waiting(_) => 1,
                Entry::Refused => 2,
            }] += 1;
        }
        counts
    }

    /// Ends calls of a caller, and returns whose calls are admitted instead.
    fn end(gate: &mut Gate<&'static str>, caller: &str, calls: usize) -> Vec<&'static str> {
        (0..calls).for_each(|_| gate.leave(id(caller)));
        std::iter::from_fn(|| gate.admit_next()).collect()
    }

    #[test]
    fn a_greedy_caller_delays_nobody_and_ends_with_an_equal_share() {
        let mut gate = gate();
        assert_eq!(offer(&mut gate, "kiosk/looping", 100, Duration::ZERO), [40, 60, 0]);
        assert_eq!(offer(&mut gate, "operator/anna", 30, Duration::ZERO), [20, 10, 0]);
        assert!(end(&mut gate, "kiosk/looping", 20).is_empty());
        assert_eq!(end(&mut gate, "operator/anna", 1), ["operator/anna"]);
        assert_eq!(end(&mut gate, "kiosk/looping", 1), ["kiosk/looping"]);
    }

    #[test]
    fn calls_that_never_end_take_at_most_half_of_the_bound() {
        let mut gate = Gate::new(Settings { start: 200, most: 200, ..Settings::DOOR });
        assert_eq!(offer(&mut gate, "kiosk/stalled", 400, Duration::ZERO), [100, 200, 100]);
        assert_eq!(offer(&mut gate, "operator/anna", 10, Duration::ZERO), [10, 0, 0]);
    }

    #[test]
    fn staff_go_before_portals_which_keep_a_tenth() {
        let mut gate = gate();
        assert_eq!(offer(&mut gate, "portal/region", 60, Duration::ZERO), [40, 20, 0]);
        assert_eq!(offer(&mut gate, "operator/anna", 60, Duration::ZERO), [40, 20, 0]);
        assert_eq!(end(&mut gate, "portal/region", 40), ["portal/region"; 4]);
        assert_eq!(
            offer(&mut gate, "node/1", 201, Duration::ZERO),
            [200, 0, 1],
            "leases have only the bound"
        );
    }

    #[test]
    fn once_a_call_has_waited_too_long_its_caller_is_refused_at_once_for_a_second() {
        let mut gate = gate();
        assert_eq!(offer(&mut gate, "portal/region", 61, Duration::ZERO), [40, 21, 0]);
        assert_eq!(gate.expire(id("portal/region"), 1, SECOND), Some("portal/region"));
        assert_eq!(offer(&mut gate, "portal/region", 5, SECOND), [0, 0, 5]);
        assert_eq!(offer(&mut gate, "portal/other", 45, SECOND), [20, 25, 0]);
        assert_eq!(
            offer(&mut gate, "portal/region", 100, 2 * SECOND),
            [0, 80, 20],
            "the long queue is bounded too"
        );
        assert_eq!(gate.metrics(), GateMetrics { limit: 40, in_flight: 60, waiting: 125, refused: 26 });
    }

    #[test]
    fn a_caller_that_the_next_gate_refuses_is_capped_here_and_nobody_else_is() {
        let (mut gate, portal) = (gate(), "portal/region");
        offer(&mut gate, portal, 30, Duration::ZERO);
        gate.on_refused_further_on(id(portal), Duration::ZERO);
        end(&mut gate, portal, 1);
        assert_eq!(offer(&mut gate, portal, 5, Duration::ZERO), [0, 0, 5]);
        assert_eq!(offer(&mut gate, "portal/other", 5, Duration::ZERO), [5, 0, 0]);
        end(&mut gate, portal, 15);
        assert_eq!(offer(&mut gate, portal, 20, Duration::ZERO), [16, 0, 4], "the cap creeps up");
        assert_eq!(offer(&mut gate, portal, 5, SECOND), [5, 0, 0], "and ends");
    }

    #[test]
    fn an_admitted_call_cannot_be_withdrawn_and_a_caller_without_calls_is_forgotten() {
        let mut gate = gate();
        offer(&mut gate, "operator/anna", 42, Duration::ZERO);
        assert_eq!(gate.withdraw(id("operator/anna"), 2), Some("operator/anna"));
        assert_eq!(end(&mut gate, "operator/anna", 40).len(), 1);
        assert_eq!(gate.withdraw(id("operator/anna"), 1), None);
        end(&mut gate, "operator/anna", 1);
        assert!(gate.groups.iter().all(|group| group.callers.is_empty() && group.turns.is_empty()));
    }
}
