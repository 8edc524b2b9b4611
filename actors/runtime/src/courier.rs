//! The pure core of the courier, which delivers messages from the outbox to their target entities.
//! [`crate::shell::courier`] runs it.
//!
//! When the node becomes leader, the courier scans the outbox once and then follows applied commits. Each
//! message is in flight at most once per term, in FIFO order per (source, target) pair. The outbox holds the
//! backlog: at most [`PAIR_MAX`] messages per pair are in memory, and more are read when those are gone.
//!
//! Invariants:
//! - Only the oldest message of a pair is in flight.
//! - A pair with `more` set holds a prefix of its outbox rows; otherwise it holds all of them.
//! - A message is dropped from memory only when it has left the outbox (applied, gone or dead-lettered) or
//!   leadership has ended.
//! - A pair is parked only by the response to a message sent after the last quarantine change. The
//!   notification that ends this quarantine is therefore still to come.

use crate::{
    call::{Answer, Cause},
    depth::Depths,
};
use okno_storage::{
    commit::{CommitId, EntityKey, Message, MessageKey},
    error::StorageError,
    mutants::{self, Mutant},
    state::StateReader,
};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// The maximum number of messages in memory per pair. It is large enough to make refills rare.
pub const PAIR_MAX: usize = 64;
/// The maximum number of messages in flight. It fills the raft thread's batches without crowding out callers.
pub const IN_FLIGHT_MAX: usize = 256;
/// Failed deliveries before a message is moved to the dead letters.
pub const FAILURES_MAX: u32 = 8;
/// Rows read from the outbox at a time.
pub const PAGE: usize = 256;
/// The maximum number of new messages buffered during an outbox scan. On overflow the scan is repeated.
const STASH_MAX: usize = 16_384;
/// Bounds of the backoff after a failed or deferred delivery, in milliseconds.
const RETRY_MIN_MS: u64 = 100;
const RETRY_MAX_MS: u64 = 30_000;
/// The pause before retrying a delivery that found no leader. The end of leadership usually discards it
/// first.
const DEFERRED_MS: u64 = 50;

/// The courier's read access to the outbox.
pub trait OutboxReads {
    /// Messages with a key above `after`, in key order.
    fn outbox(&self, after: Option<&MessageKey>, limit: usize) -> Result<Vec<Message>, StorageError>;
}

impl OutboxReads for StateReader {
    fn outbox(&self, after: Option<&MessageKey>, limit: usize) -> Result<Vec<Message>, StorageError> {
        self.view().outbox(after, limit)
    }
}

#[derive(Debug)]
pub enum Event {
    /// The term in which this node leads and may run actors, or `None` if it does not lead.
    Role(Option<u64>),
    /// Applied commits added these messages to the outbox, in this order.
    Sent(Vec<Message>),
    /// The result of a delivery.
    Delivered(MessageKey, Answer),
    /// The result of moving a message to the dead letters.
    DeadLettered(MessageKey, Answer),
    /// Some entity entered or left quarantine.
    QuarantineChanged,
    /// Notifications of sent messages may have been missed, so the outbox must be scanned again.
    Missed,
    Tick,
}

#[derive(Debug, PartialEq)]
pub enum Effect {
    Deliver(Message),
    DeadLetter { key: MessageKey, reason: String },
}

type PairKey = (EntityKey, EntityKey);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Head {
    /// The pair's oldest message may be sent from time `at`.
    Ready {
        at: u64,
    },
    InFlight,
    DeadLettering,
    /// The target is quarantined.
    Parked,
}

#[derive(Debug)]
struct Pair {
    waiting: VecDeque<Message>,
    /// The outbox has more rows of this pair after the last one in `waiting`.
    more: bool,
    head: Head,
    /// A quarantine began or ended after the message in flight was sent, so a "quarantined" response may be
    /// stale.
    quarantine_changed: bool,
    failures: u32,
    /// The largest key seen so far. A message can arrive both from an outbox read and from the stream of
    /// applied commits. A pair's keys increase in apply order, so this watermark detects duplicates.
    last: MessageKey,
}

/// Counters for metrics.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CourierMetrics {
    pub pairs: usize,
    pub in_flight: usize,
    pub parked: usize,
    pub delivered: u64,
    pub failed: u64,
    pub dead_lettered: u64,
}

impl CourierMetrics {
    /// Returns the number of messages that wait because the courier has all that it may have in flight.
    pub const fn backlog(&self) -> usize {
        if self.in_flight < IN_FLIGHT_MAX {
            0
        } else {
            self.pairs.saturating_sub(self.parked + self.in_flight)
        }
    }
}

/// The state machine that delivers outbox messages to their target entities, in order per (source, target)
/// pair.
pub struct Courier {
    depths: Arc<Depths>,
    leading: bool,
    /// The state of the outbox scan: `None` if it has finished, `Some(None)` before its first page, and
    /// otherwise the key after which it continues.
    scan: Option<Option<MessageKey>>,
    pairs: BTreeMap<PairKey, Pair>,
    /// The messages in flight, across all scans of this term.
    in_flight: BTreeSet<MessageKey>,
    /// The messages that left the outbox during the scan.
    left: BTreeSet<MessageKey>,
    /// The messages applied during the scan. They are inserted when it ends.
    stash: Vec<Message>,
    /// The stash overflowed, so the outbox must be scanned again.
    rescan: bool,
    metrics: CourierMetrics,
}

impl Courier {
    pub fn new(depths: Arc<Depths>) -> Self {
        Self {
            depths,
            leading: false,
            scan: None,
            pairs: BTreeMap::new(),
            in_flight: BTreeSet::new(),
            left: BTreeSet::new(),
            stash: Vec::new(),
            rescan: false,
            metrics: CourierMetrics::default(),
        }
    }

    pub fn metrics(&self) -> CourierMetrics {
        CourierMetrics {
            pairs: self.pairs.len(),
            in_flight: self.in_flight.len(),
            parked: self.pairs.values().filter(|pair| pair.head == Head::Parked).count(),
            ..self.metrics
        }
    }

    pub fn on(
        &mut self,
        event: Event,
        now: u64,
        reads: &dyn OutboxReads,
        fx: &mut Vec<Effect>,
    ) -> Result<(), StorageError> {
        match event {
            Event::Role(term) => {
                self.leading = term.is_some();
                self.in_flight.clear();
                self.begin_scan();
                if !self.leading {
                    self.scan = None;
                }
            }
            Event::Missed => self.begin_scan(),
            Event::Sent(messages) => {
                if self.leading && self.scan.is_some() {
                    self.stash.extend(messages);
                    if self.stash.len() > STASH_MAX {
                        self.stash.clear();
                        self.rescan = true;
                    }
                } else if self.leading {
                    for message in messages {
                        self.insert(message, now);
                    }
                }
            }
            Event::Delivered(key, answer) => self.on_delivered(&key, answer, now, fx),
            Event::DeadLettered(key, answer) => self.on_dead_lettered(&key, &answer, now),
            Event::QuarantineChanged => {
                for pair in self.pairs.values_mut() {
                    match pair.head {
                        Head::Parked => pair.head = Head::Ready { at: now },
                        Head::InFlight => pair.quarantine_changed = true,
                        Head::Ready { .. } | Head::DeadLettering => {}
                    }
                }
            }
            Event::Tick => {}
        }
        if !self.leading {
            return Ok(());
        }
        self.continue_scan(now, reads)?;
        self.refill(now, reads)?;
        self.send(now, fx);
        Ok(())
    }

    /// Returns when the next [`Event::Tick`] is due, or `None` if only another event can change anything.
    pub fn next_wake(&self, now: u64) -> Option<u64> {
        if !self.leading {
            return None;
        }
        if self.scan.is_some() {
            return Some(now);
        }
        if self.in_flight.len() >= IN_FLIGHT_MAX {
            // Nothing can be sent until a delivery completes, and that arrives as an event.
            return None;
        }
        let ready = self.pairs.values().filter_map(|pair| match pair.head {
            Head::Ready { at } => Some(at),
            Head::InFlight | Head::DeadLettering | Head::Parked => None,
        });
        ready.min().map(|at| at.max(now + 1))
    }

    fn begin_scan(&mut self) {
        self.pairs.clear();
        self.depths.clear();
        self.left.clear();
        self.stash.clear();
        self.rescan = false;
        self.scan = Some(None);
    }

    /// Reads the next page of the outbox scan.
    fn continue_scan(&mut self, now: u64, reads: &dyn OutboxReads) -> Result<(), StorageError> {
        let Some(after) = self.scan.take() else { return Ok(()) };
        let page = reads.outbox(after.as_ref(), PAGE)?;
        let full = page.len() == PAGE;
        let last = page.last().map(|message| message.key.clone());
        for message in page {
            self.insert(message, now);
        }
        match last {
            Some(last) if full => self.scan = Some(Some(last)),
            _ if self.rescan => self.begin_scan(),
            _ => {
                for message in std::mem::take(&mut self.stash) {
                    self.insert(message, now);
                }
                self.left.clear();
            }
        }
        Ok(())
    }

    /// Adds a message to its pair, ignoring duplicates.
    fn insert(&mut self, message: Message, now: u64) {
        if self.left.contains(&message.key) {
            return;
        }
        let pair_key = (message.key.source.clone(), message.key.target.clone());
        let pair = self.pairs.entry(pair_key).or_insert_with(|| Pair {
            waiting: VecDeque::new(),
            more: false,
            head: Head::Ready { at: now },
            quarantine_changed: false,
            failures: 0,
            last: MessageKey { commit: CommitId::NONE, place: 0, ..message.key.clone() },
        });
        if message.key <= pair.last {
            return;
        }
        pair.last = message.key.clone();
        self.depths.add(&message);
        if self.in_flight.contains(&message.key) {
            pair.head = Head::InFlight;
            // The message was sent before this scan, and quarantine changes since then were not recorded.
            pair.quarantine_changed = true;
        }
        if pair.more || pair.waiting.len() >= PAIR_MAX {
            pair.more = true;
        } else {
            pair.waiting.push_back(message);
        }
    }

    fn on_delivered(&mut self, key: &MessageKey, answer: Answer, now: u64, fx: &mut Vec<Effect>) {
        self.in_flight.remove(key);
        if !self.leading {
            return;
        }
        let pair_key = (key.source.clone(), key.target.clone());
        let (retry_at, counted) = match &answer {
            Answer::Done { .. } | Answer::Gone => {
                self.metrics.delivered += 1;
                return self.forget(key, now);
            }
            Answer::Quarantined(_) => {
                if let Some(pair) = self.pairs.get_mut(&pair_key) {
                    pair.head = if pair.quarantine_changed {
                        Head::Ready { at: now + DEFERRED_MS }
                    } else {
                        Head::Parked
                    };
                }
                return;
            }
            Answer::NotApplied(Cause::EntityFailed) | Answer::Refused(_) => (None, true),
            Answer::NotApplied(Cause::NoLeader | Cause::Closed) | Answer::Unknown(_) => {
                (Some(now + DEFERRED_MS), false)
            }
            Answer::NotApplied(cause) => (Some(now + cause.retry_after_ms()), false),
        };
        let Some(pair) = self.pairs.get_mut(&pair_key) else { return };
        if pair.waiting.front().is_none_or(|head| head.key != *key) {
            return;
        }
        if counted {
            self.metrics.failed += 1;
            pair.failures += 1;
            if pair.failures >= FAILURES_MAX {
                pair.head = Head::DeadLettering;
                let last = match answer {
                    Answer::Refused(refusal) => refusal.reason,
                    _ => Cause::EntityFailed.code().to_owned(),
                };
                let reason = format!("{FAILURES_MAX} deliveries failed, the last: {last}");
                fx.push(Effect::DeadLetter { key: key.clone(), reason });
                return;
            }
        }
        let pause = okno_backoff::delay_ms(RETRY_MIN_MS, RETRY_MAX_MS, pair.failures);
        pair.head = Head::Ready { at: retry_at.unwrap_or(now + pause) };
    }

    fn on_dead_lettered(&mut self, key: &MessageKey, answer: &Answer, now: u64) {
        if matches!(answer, Answer::Done { .. } | Answer::Gone) {
            self.metrics.dead_lettered += 1;
            return self.forget(key, now);
        }
        // The next failed delivery retries the move to the dead letters.
        if let Some(pair) = self.pairs.get_mut(&(key.source.clone(), key.target.clone())) {
            pair.failures = FAILURES_MAX - 1;
            pair.head = Head::Ready { at: now + RETRY_MAX_MS };
        }
    }

    /// Drops a message that has left the outbox.
    fn forget(&mut self, key: &MessageKey, now: u64) {
        if self.scan.is_some() {
            self.left.insert(key.clone());
        }
        let pair_key = (key.source.clone(), key.target.clone());
        let Some(pair) = self.pairs.get_mut(&pair_key) else { return };
        let Ok(at) = pair.waiting.binary_search_by(|known| known.key.cmp(key)) else { return };
        if let Some(message) = pair.waiting.remove(at) {
            self.depths.remove(&message);
        }
        pair.failures = 0;
        pair.head = Head::Ready { at: now };
        if pair.waiting.is_empty() && !pair.more {
            self.pairs.remove(&pair_key);
        }
    }

    /// Reads more messages from the outbox for pairs that have none left in memory.
    fn refill(&mut self, now: u64, reads: &dyn OutboxReads) -> Result<(), StorageError> {
        if self.scan.is_some() {
            return Ok(());
        }
        let drained: Vec<PairKey> = self
            .pairs
            .iter()
            .filter(|(_, pair)| pair.more && pair.waiting.is_empty())
            .map(|(key, _)| key.clone())
            .collect();
        for (source, target) in drained {
            let before_all = MessageKey {
                target: target.clone(),
                source: source.clone(),
                commit: CommitId::NONE,
                place: 0,
            };
            let mut page = reads.outbox(Some(&before_all), PAIR_MAX + 1)?;
            page.retain(|message| message.key.source == source && message.key.target == target);
            let Some(pair) = self.pairs.get_mut(&(source.clone(), target.clone())) else { continue };
            pair.more = page.len() > PAIR_MAX;
            page.truncate(PAIR_MAX);
            // Add to the backlog counts the messages that apply has not announced yet. When it does, they are
            // skipped as duplicates.
            for message in page.iter().filter(|message| message.key > pair.last) {
                self.depths.add(message);
            }
            if let Some(newest) = page.last() {
                pair.last = pair.last.clone().max(newest.key.clone());
            }
            pair.waiting = page.into();
            pair.head = Head::Ready { at: now };
            if pair.waiting.is_empty() {
                self.pairs.remove(&(source, target));
            }
        }
        Ok(())
    }

    fn send(&mut self, now: u64, fx: &mut Vec<Effect>) {
        if self.scan.is_some() {
            // A pair's oldest message is known only after the scan.
            return;
        }
        for pair in self.pairs.values_mut() {
            if self.in_flight.len() >= IN_FLIGHT_MAX {
                return;
            }
            let Head::Ready { at } = pair.head else { continue };
            let Some(message) = pair.waiting.front().filter(|_| at <= now) else { continue };
            pair.head = Head::InFlight;
            pair.quarantine_changed = false;
            self.in_flight.insert(message.key.clone());
            fx.push(Effect::Deliver(message.clone()));
            if mutants::is(Mutant::DeliverTwice) {
                fx.push(Effect::Deliver(message.clone()));
            }
        }
    }
}
