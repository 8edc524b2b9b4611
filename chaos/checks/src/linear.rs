//! A linearizability checker. A history is linearizable (Herlihy and Wing) if each operation can be placed at
//! a point between its start and its end, such that a sequential model produces every observed outcome in
//! that order.
//!
//! The search is that of Wing and Gong ("Testing and verifying concurrent objects", 1993) with Lowe's
//! memoisation ("Testing for linearizability", 2017). A configuration is the set of placed operations plus
//! the model's state, and one that led nowhere is never entered again. Entities are checked separately,
//! because linearizability is a local property.
//!
//! This implementation adds the following:
//! - An unfinished operation may be placed anywhere after its start, or never. Of several equivalent ones
//!   only the first is tried, since the choice makes no difference.
//! - An operation that fits and leaves the state unchanged is placed immediately, because if any order
//!   exists, one exists that starts with it.
//! - Each operation carries a hint of its position, the log index that the cluster reported. The hint only
//!   orders the search, so a wrong one costs nothing but time.
//!
//! The search is bounded. A history that it cannot decide within the bound is reported as undecided, which
//! counts as a violation.

use ahash::RandomState;
use std::{collections::HashSet, hash::Hash};

/// The number of configurations explored before giving up. It is far more than real histories need, and takes
/// a few seconds at worst.
pub const CONFIGURATIONS_MAX: usize = 400_000;

/// A sequential specification of one entity.
pub trait Model {
    type State: Clone + Eq + Hash;
    type Op: PartialEq;

    fn initial(&self) -> Self::State;

    /// Appends to `next` every state that the operation can lead to with its observed outcome, or with any
    /// outcome if none was observed. It appends nothing if the operation is impossible in `state`.
    fn step(&self, state: &Self::State, op: &Self::Op, next: &mut Vec<Self::State>);

    /// Returns true if two unfinished operations are interchangeable, so that placing either one allows the
    /// same continuations.
    fn equivalent(&self, one: &Self::Op, other: &Self::Op) -> bool {
        one == other
    }

    /// Returns true if the operation, with its observed outcome, leaves unchanged every state in which it is
    /// possible.
    fn reads(&self, op: &Self::Op) -> bool;

    fn show_op(&self, op: &Self::Op) -> String;
    fn show_state(&self, state: &Self::State) -> String;
}

/// An operation with its start and end times.
#[derive(Debug, Clone)]
pub struct Timed<O> {
    pub op: O,
    pub begun: u64,
    /// The end time, or `None` if the operation is unfinished and may never take effect.
    pub ended: Option<u64>,
    /// A hint of the operation's likely position in the order.
    pub hint: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// A valid order exists, and was found after exploring this many configurations.
    Linearizable(usize),
    Broken(Broken),
    Undecided {
        configurations: usize,
    },
}

/// The evidence that a history is not linearizable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broken {
    /// The number of finished operations in the shortest non-linearizable prefix of the history.
    pub ended: usize,
    /// The time at which the last of those operations ended.
    pub by: u64,
    /// A human-readable account of the longest valid order and of the operations that fit nowhere.
    pub explanation: String,
}

/// Checks whether the operations of one entity are linearizable.
pub fn check<M: Model>(model: &M, operations: &[Timed<M::Op>]) -> Verdict {
    let mut order: Vec<usize> = (0..operations.len()).collect();
    order.sort_by_key(|place| operations[*place].begun);
    match search(model, operations, &order, u64::MAX, CONFIGURATIONS_MAX) {
        Found::Order { configurations } => Verdict::Linearizable(configurations),
        Found::Undecided => Verdict::Undecided { configurations: CONFIGURATIONS_MAX },
        Found::None { .. } => shortest(model, operations, &order),
    }
}

/// Finds the shortest non-linearizable prefix. Binary search works because every extension of such a prefix
/// is also non-linearizable.
fn shortest<M: Model>(model: &M, operations: &[Timed<M::Op>], order: &[usize]) -> Verdict {
    let mut ends: Vec<u64> = operations.iter().filter_map(|timed| timed.ended).collect();
    ends.sort_unstable();
    let (mut good, mut broken) = (0, ends.len());
    while broken - good > 1 {
        let middle = good + (broken - good) / 2;
        match search(model, operations, order, ends[middle - 1], CONFIGURATIONS_MAX) {
            Found::None { .. } => broken = middle,
            Found::Order { .. } | Found::Undecided => good = middle,
        }
    }
    let by = broken.checked_sub(1).map_or(0, |last| ends[last]);
    let furthest = match search(model, operations, order, by, CONFIGURATIONS_MAX) {
        Found::None { furthest } => furthest,
        Found::Order { .. } | Found::Undecided => Vec::new(),
    };
    let explanation = explain(model, operations, order, by, &furthest);
    Verdict::Broken(Broken { ended: broken, by, explanation })
}

enum Found {
    Order {
        configurations: usize,
    },
    /// No valid order exists. `furthest` is the longest partial one.
    None {
        furthest: Vec<usize>,
    },
    Undecided,
}

/// A frame of the depth-first search: one placed operation and its remaining successors. States are computed
/// on demand, so only those on the current path are held in memory.
struct Frame<S> {
    /// The operation that was placed to reach this frame, or `None` for the root.
    placed: Option<usize>,
    state: S,
    /// The operations that may be placed next, with the most promising last.
    open: Vec<usize>,
    /// The states produced by the last tried operation that have not been entered yet.
    ready: Vec<(usize, S)>,
}

/// The set of visited configurations, stored as 128-bit fingerprints because states can be large. A collision
/// is less likely than a CPU fault, and could only hide a valid order, never invent one.
struct Visited {
    hashers: [RandomState; 2],
    seen: HashSet<u128, RandomState>,
}

impl Visited {
    fn new() -> Self {
        Self {
            hashers: [RandomState::with_seeds(1, 2, 3, 4), RandomState::with_seeds(5, 6, 7, 8)],
            seen: HashSet::with_hasher(RandomState::with_seeds(9, 10, 11, 12)),
        }
    }

    /// Records a configuration, and returns true if it is new.
    fn enter(&mut self, configuration: &impl Hash) -> bool {
        let [high, low] = self.hashers.each_ref().map(|hasher| u128::from(hasher.hash_one(configuration)));
        self.seen.insert(high << 64 | low)
    }
}

/// Searches the prefix of the history up to time `until`. Operations that began later are omitted, and those
/// that ended later count as unfinished.
fn search<M: Model>(
    model: &M,
    operations: &[Timed<M::Op>],
    order: &[usize],
    until: u64,
    configurations_max: usize,
) -> Found {
    let count = order.partition_point(|place| operations[*place].begun <= until);
    let order = &order[..count];
    let ended = |place: usize| operations[place].ended.filter(|end| *end <= until);
    let mut left = order.iter().filter(|place| ended(**place).is_some()).count();
    let mut placed = Bits::new(operations.len());
    let mut visited = Visited::new();
    let mut stack: Vec<Frame<M::State>> = Vec::new();
    let mut configurations = 0;
    let (mut furthest, mut least_left) = (Vec::new(), usize::MAX);
    let mut first = 0;
    let mut next = Vec::new();
    let mut enter = Some((None, model.initial()));
    loop {
        if let Some((at, state)) = enter.take() {
            if let Some(place) = at {
                placed.set(place);
                left -= usize::from(ended(place).is_some());
            }
            if left == 0 {
                return Found::Order { configurations };
            }
            configurations += 1;
            if configurations > configurations_max {
                return Found::Undecided;
            }
            while first < order.len() && placed.has(order[first]) {
                first += 1;
            }
            let open = open(model, operations, &order[first..], &placed, &state, &ended);
            stack.push(Frame { placed: at, state, open, ready: Vec::new() });
            // Only the furthest dead end is worth reporting.
            if left < least_left {
                least_left = left;
                furthest.clear();
            }
        }
        let Some(frame) = stack.last_mut() else { return Found::None { furthest } };
        if let Some((place, next)) = frame.ready.pop() {
            placed.set(place);
            let new = visited.enter(&(&placed, &next));
            placed.clear(place);
            if new {
                enter = Some((Some(place), next));
            }
        } else if let Some(place) = frame.open.pop() {
            model.step(&frame.state, &operations[place].op, &mut next);
            frame.ready.extend(next.drain(..).map(|next| (place, next)));
        } else {
            if left == least_left && furthest.is_empty() {
                furthest = stack.iter().filter_map(|frame| frame.placed).collect();
            }
            if let Some(place) = stack.pop().and_then(|frame| frame.placed) {
                placed.clear(place);
                left += usize::from(ended(place).is_some());
                first = 0;
            }
        }
    }
}

/// Returns the operations that may be placed next in a configuration, with the most promising last.
fn open<M: Model>(
    model: &M,
    operations: &[Timed<M::Op>],
    order: &[usize],
    placed: &Bits,
    state: &M::State,
    ended: &impl Fn(usize) -> Option<u64>,
) -> Vec<usize> {
    let mut candidates = Vec::new();
    let mut earliest_end = u64::MAX;
    let mut next = Vec::new();
    for place in order.iter().copied() {
        let timed = &operations[place];
        // An operation can be next only if it began before any unplaced operation ended.
        if timed.begun > earliest_end {
            break;
        }
        if placed.has(place) {
            continue;
        }
        let end = ended(place);
        earliest_end = earliest_end.min(end.unwrap_or(u64::MAX));
        if end.is_some() && model.reads(&timed.op) {
            model.step(state, &timed.op, &mut next);
            if !next.is_empty() {
                return vec![place];
            }
            // This read does not fit the current state, so it must wait for another.
            continue;
        }
        let equivalent =
            |other: &usize| ended(*other).is_none() && model.equivalent(&operations[*other].op, &timed.op);
        if end.is_some() || !candidates.iter().any(equivalent) {
            candidates.push(place);
        }
    }
    // Prefer finished operations to unfinished ones, then follow the hint.
    candidates.sort_by_key(|place| {
        let timed = &operations[*place];
        std::cmp::Reverse((ended(*place).is_none(), timed.hint, timed.begun))
    });
    candidates
}

/// A bit set of operation indexes.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Bits(Box<[u64]>);

impl Bits {
    fn new(count: usize) -> Self {
        Self(vec![0; count.div_ceil(64).max(1)].into())
    }

    fn has(&self, place: usize) -> bool {
        self.0[place / 64] & 1 << (place % 64) != 0
    }

    fn set(&mut self, place: usize) {
        self.0[place / 64] |= 1 << (place % 64);
    }

    fn clear(&mut self, place: usize) {
        self.0[place / 64] &= !(1 << (place % 64));
    }
}

/// The maximum number of lines displayed for an order. The last ones are displayed, because they are the most
/// informative.
const SHOWN_MAX: usize = 16;

fn explain<M: Model>(
    model: &M,
    operations: &[Timed<M::Op>],
    order: &[usize],
    until: u64,
    furthest: &[usize],
) -> String {
    let show = |place: usize| {
        let timed = &operations[place];
        let end = timed.ended.map_or_else(|| "…".to_owned(), |end| end.to_string());
        format!("[{} .. {end}] {}", timed.begun, model.show_op(&timed.op))
    };
    let mut text = String::from("the longest order that is possible:\n");
    let mut states = vec![model.initial()];
    let hidden = furthest.len().saturating_sub(SHOWN_MAX);
    if hidden > 0 {
        text.push_str(&format!("    … {hidden} before\n"));
    }
    for (nth, place) in furthest.iter().copied().enumerate() {
        let mut next = Vec::new();
        for state in &states {
            model.step(state, &operations[place].op, &mut next);
        }
        if !next.is_empty() {
            states = next;
        }
        if nth >= hidden {
            text.push_str(&format!("    {}\n", show(place)));
        }
    }
    if let Some(state) = states.first() {
        text.push_str(&format!("then it is: {}\n", model.show_state(state)));
    }
    text.push_str("and of what had ended, this finds no place:\n");
    let rest = order.iter().copied().filter(|place| {
        !furthest.contains(place) && operations[*place].ended.is_some_and(|end| end <= until)
    });
    for place in rest.take(SHOWN_MAX) {
        text.push_str(&format!("    {}\n", show(place)));
    }
    text
}
