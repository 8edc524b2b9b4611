//! State shared by all parts of a run: virtual time, the event queue, randomness, the network, the trace and
//! the invariant monitor.

use crate::{
    clock::START_MS,
    config::Kind,
    monitor::Monitor,
    net::Net,
    office::TaggedResult,
    params::Params,
    queue::{Queue, Recipient, SimEvent},
    trace::Trace,
};
use okno_checks::invariants::Invariant;
use okno_cluster::core::retention::Retention;
use okno_runtime::call::CallResult;
use okno_storage::{commit::EntityKey, members::Members as MemberTable};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// Independent random streams, one per concern. Disabling one kind of fault then barely affects the rest of
/// the run, which makes it possible to minimise a failing run.
#[derive(Debug)]
pub struct Streams {
    pub net: ChaCha8Rng,
    pub disk: ChaCha8Rng,
    pub threads: ChaCha8Rng,
    pub world: ChaCha8Rng,
}

pub fn stream(seed: u64, concern: u64) -> ChaCha8Rng {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(concern);
    rng
}

impl Streams {
    pub fn new(seed: u64) -> Self {
        Self { net: stream(seed, 1), disk: stream(seed, 2), threads: stream(seed, 3), world: stream(seed, 4) }
    }
}

/// How a process ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExitKind {
    /// The process was killed or exited. The operating system retains its writes.
    Killed,
    /// The host lost power. Any suffix of the unsynced writes may be lost.
    PowerLost,
    /// An fsync failed. The writes it covered may or may not be durable.
    FsyncFailed,
}

/// A process exit that takes effect after the current event.
#[derive(Debug)]
pub struct Exit {
    pub node: usize,
    pub how: ExitKind,
    pub reason: String,
    /// True if an injected fault explains the exit. Otherwise the exit is a bug in the product.
    pub expected: bool,
}

pub struct Core {
    /// Virtual time in microseconds.
    pub now: u64,
    pub queue: Queue,
    pub rng: Streams,
    pub net: Net,
    pub trace: Trace,
    pub watch: Monitor,
    pub tune: Params,
    /// The boot number of each node's running process, or `None` if the node is down.
    pub boots: Vec<Option<u32>>,
    /// The amount by which all clocks have jumped forward together.
    pub global_jump_ms: i64,
    pub injected: BTreeMap<Kind, u64>,
    pub exits: Vec<Exit>,
    /// The time until which each node is starved of CPU.
    pub starved_until: Vec<u64>,
    pub apply_held_until: Vec<u64>,
    /// The nodes that started a log append during the current event.
    pub appends: Vec<usize>,
    /// True for each node whose stored data was corrupted.
    pub damaged: Vec<bool>,
    /// True for each node whose courier and timer scanner will miss the next slice of applied entries.
    pub missed: Vec<bool>,
    /// The time until which each node's clock counts as faulty. This includes the time for which peers may
    /// remember its bad readings.
    pub clock_bad_until: Vec<u64>,
    /// The number of calls by outcome, as seen by the node that received them.
    pub outcomes: BTreeMap<&'static str, u64>,
    /// The log retention limits, and how recently (in milliseconds) a member must have been heard for the log
    /// to be retained for it.
    pub retention: (Retention, u64),
    /// The id of the current cluster: the initial one, or the one created from it by forced recovery.
    pub cluster: Uuid,
    /// The cluster id in each host's `identity` file.
    pub cluster_of: Vec<Uuid>,
    /// True for each host whose data was deleted and reinitialised under the old node id.
    pub wiped: Vec<bool>,
    /// The most recent member table that any node has applied.
    pub table: Arc<MemberTable>,
    /// The learners promoted to voter during the current event, each with the index of the promoting entry.
    pub promoted: Vec<(usize, u64)>,
    /// The results that nodes produced for requests of [`crate::office`] and [`crate::liveness`], by request tag.
    pub tagged_results: Vec<(u64, TaggedResult)>,
    next_id: u64,
}

/// The maximum error of a clock that still counts as correct.
pub const CLOCK_GOOD_MS: i64 = 300;
/// The maximum drift, in either direction, of the `clock-drift` fault.
pub const DRIFT_MAX_PPM: i64 = 200_000;

impl Core {
    pub fn new(seed: u64, nodes: usize, clients: usize, tune: Params, readable: bool) -> Self {
        Self {
            now: 0,
            queue: Queue::default(),
            rng: Streams::new(seed),
            net: Net::new(nodes, clients),
            trace: Trace::new(readable),
            watch: Monitor::default(),
            tune,
            boots: vec![None; nodes],
            global_jump_ms: 0,
            injected: BTreeMap::new(),
            exits: Vec::new(),
            starved_until: vec![0; nodes],
            apply_held_until: vec![0; nodes],
            appends: Vec::new(),
            damaged: vec![false; nodes],
            missed: vec![false; nodes],
            clock_bad_until: vec![0; nodes],
            outcomes: BTreeMap::new(),
            retention: (Retention { tail: 10_000, bytes_max: 4 << 30 }, 600_000),
            cluster: Uuid::nil(),
            cluster_of: vec![Uuid::nil(); nodes],
            wiped: vec![false; nodes],
            table: Arc::default(),
            promoted: Vec::new(),
            tagged_results: Vec::new(),
            next_id: 1,
        }
    }

    pub fn next_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    pub fn count(&mut self, kind: Kind) {
        *self.injected.entry(kind).or_default() += 1;
    }

    /// Returns a random delay for a thread of the node to wake up and notice pending work.
    pub fn wake_us(&mut self, node: usize) -> u64 {
        let rng = &mut self.rng.threads;
        if self.starved_until[node] > self.now {
            return rng.gen_range(1..20_000);
        }
        let draw: u32 = rng.r#gen();
        match draw % 64 {
            0 => u64::from(draw >> 8) % 2_000,
            _ => 1 + u64::from(draw >> 8) % 40,
        }
    }

    pub fn at_node(&mut self, node: usize, boot: u32, after_us: u64, what: SimEvent) {
        self.queue.push(self.now + after_us, Recipient::Node { node, boot }, what);
    }

    /// Returns the host indexes of the voters.
    pub fn voters(&self) -> Vec<usize> {
        self.table.voters().filter_map(|id| usize::try_from(id - 1).ok()).collect()
    }

    /// Records that a node applied a member table.
    pub fn members(&mut self, node: usize, table: &Arc<MemberTable>) {
        if self.cluster_of[node] == self.cluster && table.changed_index >= self.table.changed_index {
            self.table = table.clone();
        }
    }

    pub fn true_ms(&self) -> i64 {
        START_MS + i64::try_from(self.now / 1_000).unwrap_or(i64::MAX) + self.global_jump_ms
    }

    pub fn bad_clocks(&self) -> usize {
        (0..self.clock_bad_until.len()).filter(|node| self.is_bad_clock(*node)).count()
    }

    /// Returns true if the node's clock is faulty or was faulty recently.
    pub fn is_bad_clock(&self, node: usize) -> bool {
        self.clock_bad_until[node] > self.now
    }

    pub fn take_missed(&mut self, node: usize) -> bool {
        std::mem::take(&mut self.missed[node])
    }

    pub fn outcome(&mut self, result: &CallResult) {
        let name = match result {
            CallResult::Done { .. } => "done",
            CallResult::Refused(_) => "refused",
            CallResult::NotApplied { .. } => "not_applied",
            CallResult::Unknown { .. } => "unknown",
        };
        *self.outcomes.entry(name).or_default() += 1;
    }

    pub fn read_outcome(&mut self, seen: bool) {
        *self.outcomes.entry(if seen { "read" } else { "read_failed" }).or_default() += 1;
    }

    // The following methods check what a node reports about itself and its peers.

    pub fn watch_quarantine(&mut self, node: usize, damaged: bool, reason: &str) {
        if self.trace.is_enabled() {
            self.trace.log(self.now, format_args!("n{} quarantines itself: {reason}", node + 1));
        }
        if !damaged {
            let detail = format!("sound node {} quarantines itself: {reason}", node + 1);
            self.watch.violation(Invariant::StopsWhenWrong, detail);
        }
    }

    /// Takes the result of a state machine's `validate`. A node with damaged data need not be consistent.
    pub fn watch_valid(&mut self, node: usize, part: &str, validity: Result<(), String>) {
        if let Err(broken) = validity
            && !self.damaged[node]
        {
            self.watch.violation(Invariant::CoreValid, format!("node {}, {part}: {broken}", node + 1));
        }
    }

    pub fn watch_differs(&mut self, node: usize, what: &str, index: u64) {
        if !self.damaged.get(node).copied().unwrap_or(false) {
            let detail = format!("sound node {}'s {what} at {index} differs from the majority's", node + 1);
            self.watch.violation(Invariant::SameState, detail);
        }
    }

    pub fn watch_tie(&mut self, what: &str, index: u64) {
        if !self.damaged.contains(&true) {
            self.watch
                .violation(Invariant::SameState, format!("nobody has a majority for the {what} at {index}"));
        }
    }

    pub fn watch_refused_hello(&mut self, node: usize, refusal: &str) {
        let detail = format!("node {} refuses a member's hello: {refusal}", node + 1);
        self.watch.violation(Invariant::StopsWhenWrong, detail);
    }

    /// Reports a violation: node `by` accepted the wiped `node` under its old id.
    pub fn watch_wiped(&mut self, by: usize, node: usize) {
        let detail =
            format!("node {} takes in node {} under its old id though its data were wiped", by + 1, node + 1);
        self.watch.violation(Invariant::StopsWhenWrong, detail);
    }

    /// Checks that a node that shuts down as removed really was removed.
    pub fn watch_left(&mut self, node: usize) {
        if !self.table.is_removed(node as u64 + 1) {
            let detail = format!("node {} takes itself for removed, and is a member", node + 1);
            self.watch.violation(Invariant::StopsWhenWrong, detail);
        }
    }

    pub fn watch_foreign(&mut self, node: usize, from: usize) {
        let detail = format!("node {} takes in node {}, which is of another cluster", node + 1, from + 1);
        self.watch.violation(Invariant::StopsWhenWrong, detail);
    }

    pub fn watch_unusable(&mut self, node: usize, entity: &EntityKey, reason: &str) {
        let detail = format!("node {} cannot use the rows of {entity}: {reason}", node + 1);
        self.watch.violation(Invariant::SameState, detail);
    }

    pub fn watch_unreadable(&mut self, node: usize, error: &str) {
        let detail = format!("sound node {} cannot read its rows: {error}", node + 1);
        self.watch.violation(Invariant::SameState, detail);
    }
}
