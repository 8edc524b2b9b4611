//! Delivery leases. A connector must acknowledge a delivery within seconds and settle it within the work
//! timeout. The code is pure: it takes applied commits and the time, and returns expired leases.
//!
//! Invariants:
//! - Exactly the messages that are dispatched as of `through` have a lease, which holds the token of their
//!   newest delivery.
//! - The `parallel` setting of the channels therefore bounds the number of leases.
//! - An expired lease is reported repeatedly until a commit ends it, so a lost `Lapse` command cannot block a
//!   message forever.

use super::wire::{DeliveryRef, LeaderRequest, LeaderResponse};
use okno_domain::{
    channel::{Channel, Event, ITEMS_MAX, Lapse, Lapsed, MessageState, Move, Outgoing, Settings, Token},
    refusal::{DELIVERY_LOST, LEASE_FOREIGN, MESSAGE_UNKNOWN},
};
use std::collections::{BTreeMap, BTreeSet};

/// The delay before an expired lease is reported again if its `Lapse` command has not been applied.
const LAPSE_RETRY_MS: u64 = 5_000;

/// The known progress of a delivery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// The message was dispatched but is not acknowledged yet.
    Delivered,
    /// The connector has acknowledged the message.
    Working,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Lease {
    sequence: u64,
    token: Token,
    connector: String,
    instance: String,
    phase: Phase,
    /// The expiry time, in monotonic milliseconds.
    until_ms: u64,
    /// True if the connector gave the delivery up by detaching, or reattached without it.
    gone: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct ChannelLeases {
    ack_ms: u64,
    work_ms: u64,
    /// The log index up to which the channel's commits have been processed.
    through: u64,
    /// The leases, by message id.
    leases: BTreeMap<String, Lease>,
}

/// A reason code that explains why a delivery is no longer valid.
pub type Reason = &'static str;

/// The acknowledgement and work deadlines of all dispatched messages, tracked by the leader for one term.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Leases {
    channels: BTreeMap<String, ChannelLeases>,
}

impl Leases {
    /// Loads a channel at the start of leadership. Deliveries from earlier terms get a full work timeout,
    /// because their leases lived in the previous leader's memory. Deliveries from this term were made before
    /// tracking began, so they cannot have been acknowledged.
    pub fn begin(&mut self, code: &str, channel: &Channel, through: u64, term: u64, now_ms: u64) {
        let initial = |token: Token| if token.term == term { Phase::Delivered } else { Phase::Working };
        self.load_with(code, channel, through, initial, now_ms);
    }

    /// Loads a channel's current state: when it is new, after missed commits, or after the task was
    /// restarted. A known delivery keeps its lease; any other gets a full lease in phase `initial`.
    pub fn reload(&mut self, code: &str, channel: &Channel, through: u64, initial: Phase, now_ms: u64) {
        self.load_with(code, channel, through, |_| initial, now_ms);
    }

    fn load_with(
        &mut self,
        code: &str,
        channel: &Channel,
        through: u64,
        initial: impl Fn(Token) -> Phase,
        now_ms: u64,
    ) {
        let mut before = self.channels.remove(code).unwrap_or_default();
        let mut tracked = ChannelLeases { through, ..ChannelLeases::default() };
        tracked.configure(channel.settings());
        for message in channel.messages() {
            let MessageState::Out { token, .. } = &message.state else { continue };
            let known = before.leases.remove(&message.id).filter(|lease| lease.token == *token);
            match known {
                Some(lease) => {
                    tracked.leases.insert(message.id.clone(), lease);
                }
                None => tracked.grant(message, initial(*token), now_ms),
            }
        }
        self.channels.insert(code.to_owned(), tracked);
    }

    /// Returns the log index up to which a channel's commits have been processed, or `None` for an unknown
    /// channel.
    pub fn through(&self, code: &str) -> Option<u64> {
        self.channels.get(code).map(|tracked| tracked.through)
    }

    /// Returns the codes of the tracked channels.
    pub fn codes(&self) -> impl Iterator<Item = &str> {
        self.channels.keys().map(String::as_str)
    }

    /// Updates the leases with the events of one commit of a tracked channel.
    pub fn on_commit(&mut self, code: &str, index: u64, events: &[Event], now_ms: u64) {
        let Some(tracked) = self.channels.get_mut(code).filter(|tracked| tracked.through < index) else {
            return;
        };
        tracked.through = index;
        for event in events {
            match event {
                Event::Moved { message, why } => tracked.put(message, *why, now_ms),
                Event::Redriven { message, .. } => {
                    tracked.leases.remove(&message.id);
                }
                Event::Ended(ended) => {
                    tracked.leases.remove(&ended.id);
                }
                Event::Configured { settings, .. } => tracked.configure(Some(settings)),
                Event::LetterMoved { .. }
                | Event::LettersForgotten { .. }
                | Event::BodiesForgotten { .. }
                | Event::Steered { .. }
                | Event::Accounted(_)
                | Event::Remembered { .. }
                | Event::Polled(_)
                | Event::Reviewed(_)
                | Event::RecheckAsked => {}
            }
        }
    }

    /// Records that a delivery has arrived and starts its work timeout. A repeated acknowledgement changes
    /// nothing.
    pub fn acknowledge(
        &mut self,
        code: &str,
        connector: &str,
        (id, token): (&str, Token),
        now_ms: u64,
    ) -> Result<(), Reason> {
        let tracked = self.channels.get_mut(code).ok_or(MESSAGE_UNKNOWN.code)?;
        let until_ms = now_ms + tracked.work_ms;
        let lease = tracked.held(connector, id, token)?;
        // An acknowledgement also revives a delivery marked as `gone`, because the connector may have
        // received it again by retrying its last call.
        if lease.phase == Phase::Delivered || lease.gone {
            lease.phase = Phase::Working;
            lease.gone = false;
            lease.until_ms = until_ms;
        }
        Ok(())
    }

    /// Checks that the connector holds this delivery, and returns the message's sequence number in the
    /// channel.
    pub fn holds(&mut self, code: &str, connector: &str, (id, token): (&str, Token)) -> Result<u64, Reason> {
        let tracked = self.channels.get_mut(code).ok_or(MESSAGE_UNKNOWN.code)?;
        tracked.held(connector, id, token).map(|lease| lease.sequence)
    }

    /// Serves a node's request about deliveries. Requests about attached connectors are not handled here and
    /// yield `NotLeading`.
    pub fn respond(&mut self, request: &LeaderRequest, now_ms: u64) -> LeaderResponse {
        match request {
            LeaderRequest::Acknowledge { channel, connector, deliveries } => {
                let results = deliveries.iter().map(|DeliveryRef { id, token }| {
                    let results = self.acknowledge(channel, connector, (id, *token), now_ms);
                    results.err().unwrap_or_default().to_owned()
                });
                LeaderResponse::Acknowledged(results.collect())
            }
            LeaderRequest::Lost { channel, connector, deliveries, gone } => {
                for DeliveryRef { id, token } in deliveries {
                    self.lost(channel, connector, (id, *token), *gone, now_ms);
                }
                LeaderResponse::Done
            }
            LeaderRequest::Resumed { channel, connector, instance, holds } => {
                let holds: Vec<_> = holds.iter().map(|held| (held.id.as_str(), held.token)).collect();
                self.resumed(channel, (connector, instance), &holds, now_ms);
                LeaderResponse::Done
            }
            LeaderRequest::Holds { channel, connector, delivery: DeliveryRef { id, token } } => {
                LeaderResponse::Holds(self.holds(channel, connector, (id, *token)).map_err(str::to_owned))
            }
            LeaderRequest::Present { .. } | LeaderRequest::Attached { .. } => LeaderResponse::NotLeading,
        }
    }

    /// Records that the connection to a delivery's connector is lost. An unacknowledged delivery may never
    /// have arrived and expires now. An acknowledged one keeps its lease unless the connector detached
    /// deliberately (`gone`).
    pub fn lost(&mut self, code: &str, connector: &str, (id, token): (&str, Token), gone: bool, now_ms: u64) {
        let Some(tracked) = self.channels.get_mut(code) else { return };
        let Ok(lease) = tracked.held(connector, id, token) else { return };
        if gone || lease.phase == Phase::Delivered {
            lease.gone |= gone;
            lease.until_ms = lease.until_ms.min(now_ms);
        }
    }

    /// Records that a connector process has reattached and holds only the deliveries in `holds`. Any other
    /// delivery sent to it never arrived or was lost with its memory, and expires now. Without this report a
    /// new leader could not distinguish such a delivery from one in progress.
    pub fn resumed(
        &mut self,
        code: &str,
        (connector, instance): (&str, &str),
        holds: &[(&str, Token)],
        now_ms: u64,
    ) {
        let Some(tracked) = self.channels.get_mut(code) else { return };
        for (id, lease) in &mut tracked.leases {
            let own = lease.connector == connector && lease.instance == instance;
            if own && !holds.contains(&(id.as_str(), lease.token)) {
                lease.gone = true;
                lease.until_ms = lease.until_ms.min(now_ms);
            }
        }
    }

    /// Returns the expired leases by channel code, at most `ITEMS_MAX` per channel (one `Lapse` command).
    /// Channels in `busy` already have such a command in flight and are skipped.
    pub fn due(&mut self, now_ms: u64, busy: &BTreeSet<String>) -> Vec<(String, Vec<Lapsed>)> {
        let mut initial = Vec::new();
        for (code, tracked) in self.channels.iter_mut().filter(|(code, _)| !busy.contains(*code)) {
            let due = tracked.leases.iter_mut().filter(|(_, lease)| lease.until_ms <= now_ms);
            let lapsed: Vec<Lapsed> = due
                .take(ITEMS_MAX)
                .map(|(id, lease)| {
                    lease.until_ms = now_ms + LAPSE_RETRY_MS;
                    let why = match lease.phase {
                        Phase::Delivered => Lapse::Unheard,
                        Phase::Working if lease.gone => Lapse::Gone,
                        Phase::Working => Lapse::Overdue,
                    };
                    Lapsed { id: id.clone(), token: lease.token, why }
                })
                .collect();
            if !lapsed.is_empty() {
                initial.push((code.clone(), lapsed));
            }
        }
        initial
    }

    /// Returns the numbers of a channel's unacknowledged and acknowledged deliveries.
    pub fn count(&self, code: &str) -> (usize, usize) {
        let Some(tracked) = self.channels.get(code) else { return (0, 0) };
        let working = tracked.leases.values().filter(|lease| lease.phase == Phase::Working).count();
        (tracked.leases.len() - working, working)
    }
}

impl ChannelLeases {
    fn configure(&mut self, settings: Option<&Settings>) {
        if let Some(settings) = settings {
            self.ack_ms = settings.ack_ms.into();
            self.work_ms = settings.work_ms.into();
        }
    }

    fn grant(&mut self, message: &Outgoing, phase: Phase, now_ms: u64) {
        let MessageState::Out { token, connector, instance, .. } = &message.state else { return };
        let span = if phase == Phase::Working { self.work_ms } else { self.ack_ms };
        let lease = Lease {
            sequence: message.sequence,
            token: *token,
            connector: connector.clone(),
            instance: instance.clone(),
            phase,
            until_ms: now_ms + span,
            gone: false,
        };
        self.leases.insert(message.id.clone(), lease);
    }

    fn put(&mut self, message: &Outgoing, why: Move, now_ms: u64) {
        let MessageState::Out { token, .. } = &message.state else {
            self.leases.remove(&message.id);
            return;
        };
        match self.leases.get_mut(&message.id).filter(|lease| lease.token == *token) {
            // A progress report implies that the connector has received the message.
            Some(lease) if why == Move::Progressed => {
                lease.phase = Phase::Working;
                lease.until_ms = now_ms + self.work_ms;
            }
            Some(_) => {}
            None => self.grant(message, Phase::Delivered, now_ms),
        }
    }

    fn held(&mut self, connector: &str, id: &str, token: Token) -> Result<&mut Lease, Reason> {
        let lease = self.leases.get_mut(id).ok_or(MESSAGE_UNKNOWN.code)?;
        if lease.token != token {
            return Err(DELIVERY_LOST.code);
        }
        if lease.connector != connector {
            return Err(LEASE_FOREIGN.code);
        }
        Ok(lease)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::{
        channel::{Ended, Part, Root, message_part},
        entity::{Entity, EntityRef},
        exchange::{BodyRef, Content, Outcome},
        registry::Kind,
    };
    use std::sync::Arc;

    const ACK: u64 = 1_000;
    const WORK: u64 = 10_000;

    fn token(sequence: u64) -> Token {
        Token { generation: 1, term: 2, sequence }
    }

    fn message(sequence: u64, state: MessageState) -> Arc<Outgoing> {
        let case = EntityRef { kind: Kind::Case, id: "c".into() };
        Arc::new(Outgoing {
            sequence,
            id: format!("m{sequence}"),
            source: case.clone(),
            case: "c".into(),
            kind: "k".into(),
            key: String::new(),
            subject: String::new(),
            body: BodyRef::of(&case, 1, &Content::default()),
            accepted_ms: 0,
            expires_ms: None,
            depth: 0,
            attempts: 0,
            deliveries: 1,
            unheard: 0,
            progress: 0,
            withdrawn: false,
            state,
            subs: Vec::new(),
            failure: String::new(),
            received: Vec::new(),
            outside: Default::default(),
        })
    }

    fn out(sequence: u64, of: u64) -> Arc<Outgoing> {
        message(
            sequence,
            MessageState::Out {
                token: token(of),
                connector: "one".into(),
                instance: "a".into(),
                since_ms: 0,
            },
        )
    }

    fn on_commit(message: Arc<Outgoing>, why: Move) -> Event {
        Event::Moved { message, why }
    }

    /// Builds a channel in which these messages are dispatched.
    fn channel(messages: &[Arc<Outgoing>]) -> Channel {
        let settings = Settings { ack_ms: 1_000, work_ms: 10_000, ..Settings::default() };
        let mut parts = vec![("settings".to_owned(), Part::Settings(Arc::new(settings)))];
        parts.extend(messages.iter().map(|m| (message_part(m.sequence), Part::Message(m.clone()))));
        Channel::load("egrn", Root::default(), parts)
    }

    fn leases(messages: &[Arc<Outgoing>], initial: Phase) -> Leases {
        let mut leases = Leases::default();
        leases.reload("egrn", &channel(messages), 7, initial, 0);
        leases
    }

    fn due(leases: &mut Leases, now: u64) -> Vec<(String, Lapse)> {
        let due = leases.due(now, &BTreeSet::new()).into_iter().flat_map(|(_, lapsed)| lapsed);
        due.map(|lapsed| (lapsed.id, lapsed.why)).collect()
    }

    #[test]
    fn unacknowledged_leases_expire_and_acknowledged_ones_get_their_work_time() {
        let mut leases = leases(&[], Phase::Working);
        let handed = [on_commit(out(1, 1), Move::HandedOut), on_commit(out(2, 2), Move::HandedOut)];
        leases.on_commit("egrn", 8, &handed, 0);
        leases.on_commit("egrn", 8, &handed, 500);
        assert_eq!(leases.acknowledge("egrn", "one", ("m2", token(2)), 900), Ok(()));
        assert_eq!(leases.count("egrn"), (1, 1));
        assert!(due(&mut leases, ACK - 1).is_empty());
        assert_eq!(due(&mut leases, ACK), [("m1".to_owned(), Lapse::Unheard)]);
        assert!(due(&mut leases, ACK + 1).is_empty(), "said once");
        assert_eq!(due(&mut leases, ACK + LAPSE_RETRY_MS).len(), 1, "and again until a commit ends it");
        leases.on_commit("egrn", 9, &[on_commit(message(1, MessageState::Ready), Move::Unheard)], 7_000);
        assert_eq!(due(&mut leases, 900 + WORK), [("m2".to_owned(), Lapse::Overdue)]);
        // A repeated acknowledgement does not restart the timeout.
        assert_eq!(leases.acknowledge("egrn", "one", ("m2", token(2)), 9_999), Ok(()));
        leases.on_commit("egrn", 10, &[Event::Ended(Box::new(ended(2)))], 12_000);
        assert_eq!(leases.count("egrn"), (0, 0));
    }

    fn ended(sequence: u64) -> Ended {
        Ended {
            sequence,
            id: format!("m{sequence}"),
            outcome: Outcome::Answered,
            body: None,
            attempts: 0,
            received: Vec::new(),
        }
    }

    #[test]
    fn a_report_restarts_the_work_time_and_acknowledges() {
        let mut leases = leases(&[out(1, 1)], Phase::Delivered);
        leases.on_commit("egrn", 8, &[on_commit(out(1, 1), Move::Progressed)], 900);
        assert!(due(&mut leases, 900 + WORK - 1).is_empty());
        leases.on_commit("egrn", 9, &[on_commit(out(1, 1), Move::Withdrawn)], 5_000);
        assert_eq!(due(&mut leases, 900 + WORK), [("m1".to_owned(), Lapse::Overdue)], "nothing else does");
    }

    #[test]
    fn only_the_newest_token_of_the_right_connector_counts() {
        let mut leases = leases(&[out(1, 1)], Phase::Working);
        leases.on_commit("egrn", 8, &[on_commit(out(1, 5), Move::HandedOut)], 0);
        let mut said =
            |id: &str, connector: &str, of| leases.acknowledge("egrn", connector, (id, token(of)), 0);
        assert_eq!(said("m1", "one", 1), Err("DELIVERY_LOST"));
        assert_eq!(said("m1", "two", 5), Err("LEASE_FOREIGN"));
        assert_eq!(said("m2", "one", 5), Err("MESSAGE_UNKNOWN"));
        assert_eq!(said("m1", "one", 5), Ok(()));
        assert_eq!(leases.acknowledge("other", "one", ("m1", token(5)), 0), Err("MESSAGE_UNKNOWN"));
        assert_eq!(leases.holds("egrn", "one", ("m1", token(5))), Ok(1));
        assert_eq!(leases.holds("egrn", "two", ("m1", token(5))), Err("LEASE_FOREIGN"));
    }

    #[test]
    fn a_lost_stream_releases_unacknowledged_leases_and_a_goodbye_releases_all() {
        let messages = [out(1, 1), out(2, 2)];
        let mut leases = leases(&messages, Phase::Delivered);
        assert_eq!(leases.acknowledge("egrn", "one", ("m2", token(2)), 0), Ok(()));
        for sequence in [1, 2] {
            leases.lost("egrn", "one", (&format!("m{sequence}"), token(sequence)), false, 10);
        }
        assert_eq!(due(&mut leases, 10), [("m1".to_owned(), Lapse::Unheard)]);
        leases.lost("egrn", "two", ("m2", token(2)), true, 11);
        assert!(due(&mut leases, 11).is_empty(), "not its own");
        leases.lost("egrn", "one", ("m2", token(2)), true, 12);
        assert_eq!(due(&mut leases, 12), [("m2".to_owned(), Lapse::Gone)]);
    }

    #[test]
    fn leases_missing_from_a_reconnected_process_are_released() {
        // The deliveries as a new leader finds them. The third went to another process with the same
        // certificate.
        let of_b =
            MessageState::Out { token: token(3), connector: "one".into(), instance: "b".into(), since_ms: 0 };
        let mut leases = leases(&[out(1, 1), out(2, 2), message(3, of_b)], Phase::Working);
        // The process names an older delivery of the second message, which does not count.
        leases.resumed("egrn", ("one", "a"), &[("m1", token(1)), ("m2", token(1))], 10);
        leases.resumed("egrn", ("two", "b"), &[], 10);
        assert_eq!(due(&mut leases, 10), [("m2".to_owned(), Lapse::Gone)]);
        // The process retried its last call and learned of the second delivery.
        leases.resumed("egrn", ("one", "a"), &[("m1", token(1))], 15);
        assert_eq!(leases.acknowledge("egrn", "one", ("m2", token(2)), 15), Ok(()));
        assert!(due(&mut leases, 10 + LAPSE_RETRY_MS).is_empty());
        // This message was just dispatched, possibly to a stream that no longer exists.
        leases.on_commit("egrn", 8, &[on_commit(out(4, 4), Move::HandedOut)], 20);
        leases.resumed("egrn", ("one", "a"), &[("m1", token(1)), ("m2", token(2))], 20);
        assert_eq!(due(&mut leases, 20), [("m4".to_owned(), Lapse::Unheard)], "no attempt was made");
        assert_eq!(due(&mut leases, 15 + WORK).len(), 4, "the rest has its full time");
    }

    #[test]
    fn a_new_leader_grants_one_full_work_time_and_missed_commits_are_made_up_for() {
        let mut leases = leases(&[out(1, 1)], Phase::Working);
        assert!(due(&mut leases, WORK - 1).is_empty());
        // After missed commits, known deliveries keep their leases, new ones are unacknowledged, and ended
        // ones are dropped.
        leases.reload("egrn", &channel(&[out(1, 1), out(2, 2)]), 20, Phase::Delivered, 4_000);
        assert_eq!(leases.through("egrn"), Some(20));
        assert_eq!(due(&mut leases, 4_000 + ACK), [("m2".to_owned(), Lapse::Unheard)]);
        assert_eq!(
            due(&mut leases, WORK),
            [("m1".to_owned(), Lapse::Overdue), ("m2".to_owned(), Lapse::Unheard)]
        );
        leases.reload("egrn", &channel(&[]), 21, Phase::Delivered, 30_000);
        assert!(due(&mut leases, u64::MAX / 2).is_empty());
    }

    #[test]
    fn deliveries_dispatched_before_lease_tracking_are_unacknowledged() {
        let earlier = Token { term: 1, ..token(2) };
        let of_another =
            MessageState::Out { token: earlier, connector: "one".into(), instance: "a".into(), since_ms: 0 };
        let mut leases = Leases::default();
        leases.begin("egrn", &channel(&[out(1, 1), message(2, of_another)]), 7, 2, 0);
        assert_eq!(leases.count("egrn"), (1, 1));
        assert_eq!(leases.acknowledge("egrn", "one", ("m1", token(1)), ACK - 100), Ok(()));
        assert!(due(&mut leases, WORK - 1).is_empty());
        assert_eq!(due(&mut leases, WORK), [("m2".to_owned(), Lapse::Overdue)]);
        assert!(due(&mut leases, ACK - 101 + WORK).is_empty(), "its whole work time counts from here on");
        assert_eq!(due(&mut leases, ACK - 100 + WORK), [("m1".to_owned(), Lapse::Overdue)]);
        let mut leases = Leases::default();
        leases.begin("egrn", &channel(&[out(1, 1)]), 7, 2, 0);
        assert_eq!(due(&mut leases, ACK), [("m1".to_owned(), Lapse::Unheard)]);
    }

    #[test]
    fn lease_expiries_per_command_are_bounded() {
        let many: Vec<_> = (1..=100).map(|sequence| out(sequence, sequence)).collect();
        let mut leases = leases(&many, Phase::Delivered);
        assert_eq!(due(&mut leases, ACK).len(), ITEMS_MAX);
        assert_eq!(due(&mut leases, ACK).len(), 100 - ITEMS_MAX);
        assert!(due(&mut leases, ACK).is_empty());
    }
}
