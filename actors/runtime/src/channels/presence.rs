//! The leader's table of which connectors are attached to which node, built from the nodes' reports. The code
//! is pure.
//!
//! Invariants:
//! - Among sessions with the same channel, certificate and instance, only the newest is retained, whichever
//!   node it is on.
//! - A session that has not been reported for [`FORGET_MS`] is dropped.
//! - A node reports at most [`SESSIONS_MAX`] sessions, so the number of members bounds the table.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The time after which an unreported session is dropped: five report intervals.
pub const FORGET_MS: u64 = 10_000;
/// The maximum number of sessions per node. Even with the longest names, they fit in one message between
/// nodes.
pub const SESSIONS_MAX: usize = 512;

/// A connector process that is attached to a channel.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    pub channel: String,
    /// The id in the connector's certificate.
    pub connector: String,
    pub instance: String,
    /// The connector's software name and version, for display.
    pub software: String,
    /// The time of attachment by the node's clock, in Unix milliseconds.
    pub attached_ms: i64,
    pub heard_ms: i64,
    /// The number of deliveries not yet acknowledged. `working` counts the acknowledged ones.
    pub unacknowledged: u32,
    pub working: u32,
}

/// The identity of a session: channel code, certificate id and instance.
pub type SessionName = (String, String, String);

impl Session {
    pub fn name(&self) -> SessionName {
        (self.channel.clone(), self.connector.clone(), self.instance.clone())
    }
}

#[derive(Debug, Clone)]
struct Present {
    node: u64,
    session: Session,
    /// The time of the last report, in monotonic milliseconds.
    reported_ms: u64,
}

/// The leader's table of attached connector sessions and the nodes that they are on.
#[derive(Debug, Clone, Default)]
pub struct Presence {
    sessions: BTreeMap<SessionName, Present>,
}

impl Presence {
    /// Records a node's report of all its sessions. Returns those that a newer session has replaced. Each
    /// comes with its attach time, because the name may belong to a third session by the time the node gets
    /// the response.
    pub fn report(&mut self, node: u64, sessions: Vec<Session>, now_ms: u64) -> Vec<(SessionName, i64)> {
        self.sessions.retain(|_, present| present.node != node && present.reported_ms + FORGET_MS > now_ms);
        let mut replaced = Vec::new();
        for session in sessions.into_iter().take(SESSIONS_MAX) {
            let name = session.name();
            let newer = self
                .sessions
                .get(&name)
                .is_some_and(|other| (other.session.attached_ms, other.node) > (session.attached_ms, node));
            if newer {
                replaced.push((name, session.attached_ms));
            } else {
                self.sessions.insert(name, Present { node, session, reported_ms: now_ms });
            }
        }
        replaced
    }

    /// Returns the sessions attached to a channel, each with its node id.
    pub fn of(&self, channel: &str, now_ms: u64) -> Vec<(u64, Session)> {
        self.sessions
            .values()
            .filter(|present| present.session.channel == channel && present.reported_ms + FORGET_MS > now_ms)
            .map(|present| (present.node, present.session.clone()))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn session(instance: &str, attached_ms: i64) -> Session {
        Session {
            channel: "egrn".into(),
            connector: "egrn-1".into(),
            instance: instance.into(),
            software: "test".into(),
            attached_ms,
            heard_ms: attached_ms,
            unacknowledged: 0,
            working: 0,
        }
    }

    #[test]
    fn the_newer_stream_wins_and_silent_ones_are_forgotten() {
        let mut presence = Presence::default();
        assert!(presence.report(1, vec![session("a", 10), session("b", 10)], 0).is_empty());
        assert!(presence.report(2, vec![session("a", 20)], 1).is_empty(), "the newer one takes the place");
        assert_eq!(
            presence.report(1, vec![session("a", 10), session("b", 10)], 2),
            [(session("a", 10).name(), 10)]
        );
        let attached: Vec<_> =
            presence.of("egrn", 3).into_iter().map(|(node, s)| (node, s.instance)).collect();
        assert_eq!(attached, [(2, "a".to_owned()), (1, "b".to_owned())]);
        assert!(presence.of("other", 3).is_empty());
        // A session missing from the same node's next report is dropped.
        presence.report(1, Vec::new(), 4);
        assert_eq!(presence.of("egrn", 4).len(), 1);
        assert!(presence.of("egrn", 1 + FORGET_MS).is_empty(), "a node that fell silent");
    }
}
