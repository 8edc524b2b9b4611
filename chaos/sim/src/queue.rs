//! The event queue. Events are ordered by virtual time, and simultaneous events by the order in which they
//! were scheduled.

use crate::{core::ExitKind, net::Arrival, office::OfficeEvent, port};
use std::{cmp::Ordering, collections::BinaryHeap};

/// A simulation event, addressed either to a node's process or to the world.
#[derive(Debug)]
pub enum SimEvent {
    // Events of a node. They are dropped when its process ends.
    Tick,
    Raft,
    Disk,
    Apply,
    Shard(u16),
    Decide {
        shard: u16,
        activation: u64,
    },
    Courier,
    Scanner,
    Gossip,
    /// A waiting call is polled again. `round` identifies the wait, so that outdated events are ignored.
    Call {
        call: u64,
        round: u32,
    },
    /// A call's deadline.
    Deadline(u64),
    /// The deadline of a forwarded call on the node that received it.
    Received(u64),
    /// The watchdog ends the process if this append still hangs.
    Watchdog {
        append: u64,
    },
    /// A snapshot of the database is taken.
    Snapshot,
    /// The inactivity timeout of this snapshot transfer expires.
    SnapshotTimeout(u64),
    /// The waiting period of a graceful shutdown ends.
    Halt,
    /// A fault ends the process.
    Cut(ExitKind),
    /// The connection to this node is known to be lost.
    Unreachable(usize),
    /// This node's stream has ended, and its port refuses connections.
    Gone(usize),
    /// This node has answered a new dial.
    Connected(usize),
    /// A forwarded call has waited long enough for this leader's readiness.
    ReceivedEarly(u64),
    /// A command has waited long enough for a place at the leader.
    Patience(okno_runtime::admission::Ticket),
    /// It is time to send a pulse, or to check for one.
    Pulse,
    // Events of the world.
    Arrive(Box<Arrival>),
    Client {
        client: usize,
        event: Box<port::Event>,
    },
    Start {
        node: usize,
    },
    /// A fault ends or continues with its next stage.
    Fault(usize),
    Office(Box<OfficeEvent>),
}

impl SimEvent {
    /// Returns the number that represents this kind of event in the trace hash.
    pub const fn tag(&self) -> u64 {
        match self {
            Self::Tick => 1,
            Self::Raft => 2,
            Self::Disk => 3,
            Self::Apply => 4,
            Self::Shard(_) => 5,
            Self::Decide { .. } => 6,
            Self::Courier => 7,
            Self::Scanner => 8,
            Self::Gossip => 9,
            Self::Call { .. } => 10,
            Self::Deadline(_) => 11,
            Self::Received(_) => 12,
            Self::Watchdog { .. } => 13,
            Self::Halt => 14,
            Self::Cut(_) => 20,
            Self::Unreachable(_) => 15,
            Self::Snapshot => 21,
            Self::SnapshotTimeout(_) => 22,
            Self::Arrive(_) => 16,
            Self::Client { .. } => 17,
            Self::Start { .. } => 18,
            Self::Fault(_) => 19,
            Self::Office(_) => 23,
            Self::Gone(_) => 24,
            Self::ReceivedEarly(_) => 25,
            Self::Patience(_) => 26,
            Self::Pulse => 27,
            Self::Connected(_) => 28,
        }
    }
}

/// The recipient of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recipient {
    World,
    /// A node's process, identified by its boot number.
    Node {
        node: usize,
        boot: u32,
    },
}

#[derive(Debug)]
pub struct Entry {
    pub at: u64,
    pub seq: u64,
    /// The time for which the event was scheduled. It differs from `at` if the node was paused.
    pub due: u64,
    pub to: Recipient,
    pub event: SimEvent,
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        (self.at, self.seq) == (other.at, other.seq)
    }
}
impl Eq for Entry {}
impl PartialOrd for Entry {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Entry {
    /// Reverses the order, so that the max-heap pops the earliest event.
    fn cmp(&self, other: &Self) -> Ordering {
        (other.at, other.seq).cmp(&(self.at, self.seq))
    }
}

#[derive(Debug, Default)]
pub struct Queue {
    heap: BinaryHeap<Entry>,
    seq: u64,
}

impl Queue {
    pub fn push(&mut self, at: u64, to: Recipient, event: SimEvent) {
        self.seq += 1;
        self.heap.push(Entry { at, seq: self.seq, due: at, to, event });
    }

    /// Postpones an event to `at`, behind the events already scheduled for that time.
    pub fn defer(&mut self, mut entry: Entry, at: u64) {
        self.seq += 1;
        (entry.at, entry.seq) = (at, self.seq);
        self.heap.push(entry);
    }

    pub fn pop(&mut self) -> Option<Entry> {
        self.heap.pop()
    }

    pub fn len(&self) -> usize {
        self.heap.len()
    }

    pub fn is_empty(&self) -> bool {
        self.heap.is_empty()
    }
}

/// The next wake-up time of a simulated thread. The earliest request wins and also serves the later ones.
#[derive(Debug, Clone, Copy)]
pub struct Wakeup(u64);

impl Default for Wakeup {
    fn default() -> Self {
        Self(u64::MAX)
    }
}

impl Wakeup {
    /// Requests a wake-up at `at`. Returns true if the caller must schedule an event for it.
    pub fn want(&mut self, at: u64) -> bool {
        let sooner = at < self.0;
        if sooner {
            self.0 = at;
        }
        sooner
    }

    /// Consumes the wake-up scheduled for `due`. Returns false if an earlier wake-up has superseded it.
    pub fn take(&mut self, due: u64) -> bool {
        let mine = self.0 == due;
        if mine {
            self.0 = u64::MAX;
        }
        mine
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_in_order_of_time_and_then_of_scheduling() {
        let mut queue = Queue::default();
        for (at, node) in [(5, 1), (3, 2), (5, 3), (3, 4)] {
            queue.push(at, Recipient::World, SimEvent::Start { node });
        }
        let mut order = Vec::new();
        while let Some(Entry { at, event: SimEvent::Start { node }, .. }) = queue.pop() {
            order.push((at, node));
        }
        assert_eq!(order, [(3, 2), (3, 4), (5, 1), (5, 3)]);
    }

    #[test]
    fn the_earliest_requested_wakeup_fires() {
        let mut wake = Wakeup::default();
        assert!(wake.want(10));
        assert!(!wake.want(12));
        assert!(wake.want(8));
        assert!(wake.take(8));
        assert!(!wake.take(10), "covered by the earlier turn");
    }
}
