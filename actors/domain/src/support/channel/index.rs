//! In-memory indexes derived from a channel's messages, so that a call examines only a few of up to a hundred
//! thousand.
//!
//! A *lane* is a sequence of messages of which only the first, its *head*, may be dispatched. A channel
//! ordered by key has one lane per key, and a strict channel has a single lane. A message without a lane
//! counts as a head. Dead letters are in no lane.
//!
//! Invariants:
//!
//! - `ready` and `delayed` hold exactly the heads in those states.
//! - `expiring` holds exactly the messages that can currently expire ([`Outgoing::may_expire`]).
//! - `ages` holds exactly the messages that are neither dead nor awaiting an answer.
//! - `inbound_due` holds exactly the inbound messages that will be removed, with the time of removal.

use super::{
    settings::{Order, Settings},
    types::{InboundRecord, InboundState, MessageState, Outgoing},
};
use crate::time::{DAY_MS, year_over_ms};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub(super) type Messages = BTreeMap<u64, Arc<Outgoing>>;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Index {
    pub order: Order,
    /// How long the ids of inbound messages are remembered.
    pub remember_ms: i64,
    pub by_id: BTreeMap<String, u64>,
    pub lanes: BTreeMap<String, BTreeSet<u64>>,
    pub ready: BTreeSet<u64>,
    pub delayed: BTreeSet<(i64, u64)>,
    pub out: BTreeSet<u64>,
    pub asking: BTreeSet<u64>,
    pub awaiting: BTreeSet<u64>,
    /// Maps an external id to its message's sequence.
    pub by_external_id: BTreeMap<String, u64>,
    /// The dead letters, ordered by when they were dead-lettered.
    pub dead: BTreeSet<(i64, u64)>,
    /// The messages that are neither dead nor awaiting an answer, by acceptance time. A redriven message is
    /// older than its sequence suggests.
    pub ages: BTreeSet<(i64, u64)>,
    pub expiring: BTreeSet<(i64, u64)>,
    pub inbound_by_id: BTreeMap<String, u64>,
    pub parked: BTreeSet<u64>,
    pub taken: BTreeSet<u64>,
    pub inbound_due: BTreeSet<(i64, u64)>,
}

impl Index {
    /// Builds the index of these outgoing and inbound messages under these settings.
    pub fn of(
        settings: Option<&Settings>,
        messages: &Messages,
        letters: &BTreeMap<u64, Arc<InboundRecord>>,
    ) -> Self {
        let mut index = Self {
            order: settings.map_or(Order::Free, |settings| settings.order),
            remember_ms: settings.map_or(0, |settings| i64::from(settings.inbound.remember_days) * DAY_MS),
            ..Self::default()
        };
        for message in messages.values() {
            index.insert(messages, message);
        }
        for inbound in letters.values() {
            index.insert_inbound(inbound);
        }
        index
    }

    /// Returns the message's lane, if it is in one.
    pub fn lane<'a>(&self, message: &'a Outgoing) -> Option<&'a str> {
        match (self.order, &message.state) {
            (_, MessageState::Dead { .. }) | (Order::Free, _) => None,
            (Order::Strict, _) => Some(""),
            (Order::Key, _) => Some(message.key.as_str()).filter(|key| !key.is_empty()),
        }
    }

    /// Indexes a message that is already in `messages`.
    pub fn insert(&mut self, messages: &Messages, message: &Outgoing) {
        let sequence = message.sequence;
        self.by_id.insert(message.id.clone(), sequence);
        match message.state {
            MessageState::Out { .. } => {
                self.out.insert(sequence);
            }
            MessageState::Asking => {
                self.asking.insert(sequence);
            }
            MessageState::Dead { at_ms } => {
                self.dead.insert((at_ms, sequence));
            }
            MessageState::Awaiting { .. } => {
                self.awaiting.insert(sequence);
            }
            MessageState::Ready | MessageState::Delayed { .. } => {}
        }
        self.by_external_id.extend(message.outside.ids.iter().map(|id| (id.clone(), sequence)));
        if !matches!(message.state, MessageState::Dead { .. } | MessageState::Awaiting { .. }) {
            self.ages.insert((message.accepted_ms, sequence));
        }
        if let Some(at) = message.may_expire() {
            self.expiring.insert((at, sequence));
        }
        match self.lane(message) {
            None => self.list(message),
            Some(lane) => {
                let lane = self.lanes.entry(lane.to_owned()).or_default();
                let before = lane.first().copied();
                lane.insert(sequence);
                if before.is_none_or(|head| sequence < head) {
                    if let Some(old) = before.and_then(|head| messages.get(&head)) {
                        self.unlist(old);
                    }
                    self.list(message);
                }
            }
        }
    }

    /// Removes a message, given in its indexed state. `messages` holds the remaining ones.
    pub fn remove(&mut self, messages: &Messages, message: &Outgoing) {
        let sequence = message.sequence;
        self.by_id.remove(&message.id);
        self.out.remove(&sequence);
        self.asking.remove(&sequence);
        self.awaiting.remove(&sequence);
        for id in &message.outside.ids {
            self.by_external_id.remove(id);
        }
        self.ages.remove(&(message.accepted_ms, sequence));
        if let MessageState::Dead { at_ms } = message.state {
            self.dead.remove(&(at_ms, sequence));
        }
        if let Some(at) = message.may_expire() {
            self.expiring.remove(&(at, sequence));
        }
        self.unlist(message);
        let Some(name) = self.lane(message) else { return };
        let Some(lane) = self.lanes.get_mut(name) else { return };
        let was_head = lane.first() == Some(&sequence);
        lane.remove(&sequence);
        let next = lane.first().copied();
        if next.is_none() {
            self.lanes.remove(name);
        }
        if let Some(head) = next.filter(|_| was_head).and_then(|next| messages.get(&next)) {
            self.list(head);
        }
    }

    fn list(&mut self, message: &Outgoing) {
        match message.state {
            MessageState::Ready => {
                self.ready.insert(message.sequence);
            }
            MessageState::Delayed { until_ms } => {
                self.delayed.insert((until_ms, message.sequence));
            }
            MessageState::Out { .. }
            | MessageState::Asking
            | MessageState::Dead { .. }
            | MessageState::Awaiting { .. } => {}
        }
    }

    fn unlist(&mut self, message: &Outgoing) {
        self.ready.remove(&message.sequence);
        if let MessageState::Delayed { until_ms } = message.state {
            self.delayed.remove(&(until_ms, message.sequence));
        }
    }

    pub fn insert_inbound(&mut self, inbound: &InboundRecord) {
        self.inbound_by_id.insert(inbound.outside_id.clone(), inbound.number);
        if matches!(inbound.state, InboundState::Parked { .. }) {
            self.parked.insert(inbound.number);
        }
        self.taken.extend(matches!(inbound.state, InboundState::Taken { .. }).then_some(inbound.number));
        if let Some(due) = self.removal_ms(inbound) {
            self.inbound_due.insert((due, inbound.number));
        }
    }

    pub fn remove_inbound(&mut self, inbound: &InboundRecord) {
        self.inbound_by_id.remove(&inbound.outside_id);
        self.parked.remove(&inbound.number);
        self.taken.remove(&inbound.number);
        if let Some(due) = self.removal_ms(inbound) {
            self.inbound_due.remove(&(due, inbound.number));
        }
    }

    /// Returns the time at which an inbound message is removed, or `None` while it is being routed or is
    /// parked. It is retained for the deduplication period. A dropped one has no case to determine its
    /// retention, so it also stays for a calendar year after it was dropped (R-I2).
    pub fn removal_ms(&self, inbound: &InboundRecord) -> Option<i64> {
        let remembered = inbound.received_ms.saturating_add(self.remember_ms);
        match &inbound.state {
            InboundState::Routing { .. } | InboundState::Parked { .. } => None,
            InboundState::Taken { .. } => Some(remembered),
            InboundState::Dropped { at_ms, .. } => Some(remembered.max(year_over_ms(*at_ms, 0))),
        }
    }

    /// Returns the earliest time at which an outgoing message expires or an inbound one is removed.
    pub fn next_due(&self) -> Option<i64> {
        let message = self.expiring.first().map(|(at, _)| *at);
        let inbound = self.inbound_due.first().map(|(at, _)| *at);
        [message, inbound].into_iter().flatten().min()
    }
}
