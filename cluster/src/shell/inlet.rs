//! Handles what the transport receives: handshakes, raft messages, gossip and forwarded calls.

use super::{hub::Hub, snapshots::Snapshots};
use crate::{
    api::{NodeId, Role},
    core::{event::Event, pins::Members},
    status::{REASON_REMOVED, REMEDY_DISOWNED, REMEDY_NEW_ID},
    transport::{ForwardRefusal, Gossip, Hello, Inlet, PeerIdentity, Refusal, SnapshotSink},
};
use bytes::Bytes;
use futures::future::BoxFuture;
use raft::eraftpb::{Message, MessageType};
use std::sync::{
    Arc,
    atomic::Ordering::{Acquire, Relaxed},
};
use uuid::Uuid;

impl Hub {
    /// Applies a hello to the admission state, then persists new pins and dials new addresses.
    fn learn(&self, hello: impl FnOnce(&mut Members, u32) -> Result<bool, Refusal>) -> Result<(), Refusal> {
        let level = self.reader.level();
        let (changed, later) = {
            let mut members = self.members.lock();
            (hello(&mut members, level)?, members.later_pins())
        };
        if changed {
            self.inbox.later_pins(later);
            self.dial();
        }
        self.check_pins();
        Ok(())
    }
}

impl Inlet for Hub {
    fn hello(&self, to: NodeId) -> Hello {
        self.members.lock().hello(to)
    }

    fn on_hello(&self, hello: &Hello, certificate: &PeerIdentity) -> Result<(), Refusal> {
        if !self.is_open() {
            return Err(Refusal::Closed);
        }
        if certificate.node_id != hello.node {
            return Err(Refusal::Certificate(format!(
                "names node {}, the hello node {}",
                certificate.node_id, hello.node
            )));
        }
        if let Some(cluster) = &self.settings.certificate_cluster
            && *cluster != certificate.cluster
        {
            return Err(Refusal::Certificate(format!("names cluster {:?}", certificate.cluster)));
        }
        self.learn(|members, level| members.on_hello(hello, level))
    }

    fn on_hello_reply(&self, hello: &Hello) -> Result<(), Refusal> {
        if !self.is_open() {
            return Err(Refusal::Closed);
        }
        self.learn(|members, level| members.on_hello_reply(hello, level))
    }

    fn on_clone(&self, node: NodeId, is_running: bool) {
        self.alarm(&format!("NODE_CLONED: two processes send as node {node}"), is_running);
    }

    fn on_accepted(&self, by: NodeId, incarnation: Uuid) {
        self.members.lock().on_accepted(by, incarnation);
        self.check_pins();
    }

    fn messages(&self, from: NodeId, messages: Vec<Message>) {
        let mut messages = messages;
        if self.disk_stopped.load(Acquire) {
            // Drop entries; the leader resends them later. Other messages need no disk space, and they
            // prevent elections.
            let before = messages.len();
            messages.retain(|m| m.get_msg_type() != MessageType::MsgAppend || m.entries.is_empty());
            self.count.disk_full_messages.fetch_add((before - messages.len()) as u64, Relaxed);
        }
        let count = messages.len() as u64;
        if !self.inbox.messages(from, messages) {
            self.count.dropped_messages.fetch_add(count, Relaxed);
        }
    }

    fn pulse(&self, from: NodeId, term: u64) {
        self.peers.lock().silence.on_pulse(from, term, self.now_ms());
    }

    fn gossip(&self, from: NodeId, gossip: Gossip) -> Result<(), Refusal> {
        // A removed node may never receive the entry that removed it, because a leader sends only to members.
        // Closing its link makes it learn that from the next handshake.
        {
            let members = self.members.lock();
            if members.table().is_removed(from) {
                return Err(Refusal::Removed(from));
            }
            // The member table has named another incarnation since this node's hello was accepted.
            if members.barred().contains(&from) {
                return Err(Refusal::Incarnation(from));
            }
        }
        if gossip.quarantined {
            self.push(Event::Gone(from));
        }
        let now_ms = self.now_ms();
        let found = self.peers.lock().on_gossip(from, &gossip, now_ms);
        self.handle_disagreements(found);
        Ok(())
    }

    fn forward(&self, from: NodeId, payload: Bytes) -> Result<BoxFuture<'static, Bytes>, ForwardRefusal> {
        if !self.is_open() {
            return Err(ForwardRefusal::Closed);
        }
        let handler = self.handler.get().ok_or(ForwardRefusal::Closed)?;
        self.count.forwards_received.fetch_add(1, Relaxed);
        Ok(handler.handle(from, payload))
    }

    fn unreachable(&self, node: NodeId) {
        // If the raft thread has ended, it does not need this event.
        let _ = self.inbox.push(Event::Unreachable(node));
    }

    fn on_outbound_link(&self, node: NodeId) {
        // A starting node begins its election once it has heard a quorum.
        if let Some(transport) = self.transport.get() {
            transport.gossip(&Hub::gossip(self));
        }
        self.peers.lock().silence.on_connected(node);
        self.push(Event::Connected(node));
    }

    fn on_inbound_link_ended(self: Arc<Self>, node: NodeId) {
        let is_leader = self.role.borrow().role == Role::Follower { leader: Some(node) };
        let Some(transport) = self.transport.get().filter(|_| is_leader) else { return };
        let (is_gone, hub) = (transport.is_gone(node), self.clone());
        self.runtime.spawn(async move {
            if is_gone.await {
                tracing::warn!(node, "the leader's stream has ended, and its port refuses connections");
                hub.push(Event::Gone(node));
            }
        });
    }

    fn on_rejected(&self, by: NodeId) {
        if self.members.lock().rejected_by(by) {
            self.quarantine(
                "the other members have pinned another incarnation of this node: its id died with its old data",
                REMEDY_DISOWNED,
            );
        } else {
            self.check_pins();
        }
    }

    fn removed(&self, by: NodeId) {
        tracing::warn!(by, "a member says that this node was removed");
        self.quarantine(REASON_REMOVED, REMEDY_NEW_ID);
    }

    fn receive_snapshot(
        self: Arc<Self>,
        from: NodeId,
        manifest: &[u8],
        message: &[u8],
    ) -> Result<Box<dyn SnapshotSink>, String> {
        if !self.is_open() {
            return Err("the node is closed".into());
        }
        Snapshots::receive(&self, from, manifest, message)
    }

    fn limits(&self) -> crate::Limits {
        self.limits
    }

    fn clock_ms(&self) -> i64 {
        self.wall_ms()
    }
}
