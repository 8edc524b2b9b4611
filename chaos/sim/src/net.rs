//! The simulated network: directed links between nodes, and client connections. A packet's delay, loss or
//! duplication is drawn when it is sent, and the link is checked again when it arrives.
//!
//! Invariants:
//! - Only raft messages and gossip are lost, duplicated or reordered, because they are designed to tolerate
//!   it. Forwarded calls, their responses and client requests use connections: they arrive in order and once,
//!   or are lost with the connection.
//! - Packets in flight when a connection breaks never arrive.

use crate::{
    core::Core,
    port::{self, CommandRequest},
    queue::{Recipient, SimEvent},
};
use bytes::Bytes;
use okno_cluster::transport::{Gossip, Hello};
use okno_storage::snapshot::ChunkPosition;
use raft::eraftpb::Message;
use rand::Rng;
use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
};
use uuid::Uuid;

/// The number of raft messages retained for redelivery by the `stale` fault.
const OLD_MAX: usize = 256;
/// The range of normal packet delays, in microseconds.
const DELAY_US: (u64, u64) = (80, 600);
/// The range of extra delay that a lost segment causes on a connection.
const RETRANSMIT_US: (u64, u64) = (200_000, 400_000);
/// The time after which both sides know that a cut link is down.
pub const KNOWN_DOWN_US: u64 = 2_000_000;

/// The sender or receiver of a packet. Nodes are identified by zero-based host index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Endpoint {
    Node(usize),
    Client(usize),
}

pub enum Packet {
    Raft(Vec<Message>),
    /// The pulse of the leader of this term.
    Pulse(u64),
    Gossip {
        gossip: Box<Gossip>,
        /// The receiver's incarnation, if the sender has accepted its hello.
        taken: Option<Uuid>,
    },
    Hello {
        hello: Box<Hello>,
        /// The receiver's incarnation, if this hello responds to the receiver's hello.
        answers: Option<Uuid>,
    },
    /// Rejects a hello because a different incarnation of its sender is pinned.
    Disowned,
    /// Rejects a hello because its sender was removed from the cluster.
    Removed,
    /// Starts a snapshot transfer.
    SnapshotBegin {
        transfer: u64,
        manifest: Bytes,
        message: Box<Message>,
    },
    /// The snapshot receiver requests the next chunk.
    SnapshotWanted {
        transfer: u64,
        wanted: ChunkPosition,
    },
    SnapshotChunk {
        transfer: u64,
        at: ChunkPosition,
        data: Bytes,
        crc: u32,
    },
    SnapshotDone {
        transfer: u64,
        installed: bool,
    },
    Forward {
        id: u64,
        payload: Bytes,
    },
    /// The response to a forwarded call. `None` means that the call was rejected and never started.
    Forwarded {
        id: u64,
        result: Option<Bytes>,
    },
    Command {
        attempt: port::AttemptId,
        request: Box<CommandRequest>,
    },
    Read {
        attempt: port::AttemptId,
        query: Box<dyn port::Query>,
    },
    /// A one-way message from a program attached to the node.
    Notice(port::Notice),
    /// Reports to the leader the workstations attached to a node, each with how long it still counts as
    /// attached.
    Attendance(Vec<(String, u64)>),
    /// A query about deliveries to the leader's lease task. `DeliveriesResponse` is the response.
    Deliveries {
        id: u64,
        query: okno_runtime::channels::LeaderRequest,
    },
    DeliveriesResponse {
        id: u64,
        response: okno_runtime::channels::LeaderResponse,
    },
    Response(Box<port::Event>),
}

impl fmt::Debug for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Raft(messages) => {
                write!(f, "raft")?;
                for m in messages {
                    write!(f, " {:?}", m.get_msg_type())?;
                    write!(f, "(term {} index {} commit {}", m.term, m.index, m.commit)?;
                    if !m.entries.is_empty() {
                        write!(f, " +{}", m.entries.len())?;
                    }
                    write!(f, "{})", if m.reject { " reject" } else { "" })?;
                }
                Ok(())
            }
            Self::Gossip { gossip, .. } => write!(f, "gossip, applied {}", gossip.applied),
            Self::Pulse(term) => write!(f, "pulse of term {term}"),
            Self::Hello { .. } => write!(f, "hello"),
            Self::Disowned => write!(f, "refused: another incarnation"),
            Self::Removed => write!(f, "refused: removed"),
            Self::SnapshotBegin { transfer, .. } => write!(f, "copy {transfer} begins"),
            Self::SnapshotWanted { transfer, wanted } => write!(f, "copy {transfer} wants {wanted:?}"),
            Self::SnapshotChunk { transfer, at, data, .. } => {
                write!(f, "copy {transfer} {at:?} +{}", data.len())
            }
            Self::SnapshotDone { transfer, installed } => write!(f, "copy {transfer} installed: {installed}"),
            Self::Forward { id, .. } => write!(f, "forward {id}"),
            Self::Forwarded { id, result } => {
                write!(f, "answer to forward {id}{}", if result.is_none() { ": refused" } else { "" })
            }
            Self::Command { attempt, request } => {
                write!(
                    f,
                    "attempt {attempt}.{}: {} {:?}",
                    request.attempt_number, request.target, request.command
                )
            }
            Self::Read { attempt, .. } => write!(f, "read, attempt {attempt}"),
            Self::Notice(notice) => write!(f, "{notice:?}"),
            Self::Attendance(stations) => write!(f, "attendance {stations:?}"),
            Self::Deliveries { id, query } => write!(f, "question {id}: {query:?}"),
            Self::DeliveriesResponse { id, response } => write!(f, "answer to question {id}: {response:?}"),
            Self::Response(event) => write!(f, "{event:?}"),
        }
    }
}

#[derive(Debug)]
pub struct Arrival {
    pub from: Endpoint,
    pub to: Endpoint,
    /// The number of resets that the packet's connection had undergone when it was sent. A later reset drops
    /// the packet. With `None`, the packet survives resets.
    epoch: Option<u32>,
    pub packet: Packet,
}

/// A directed link between two nodes.
#[derive(Debug, Clone)]
pub struct Link {
    /// The time at which the link was cut, if it is cut.
    pub cut: Option<u64>,
    /// If true, no chunk of a snapshot gets through.
    pub stalls_snapshots: bool,
    pub loss_pm: u32,
    pub duplicate_pm: u32,
    pub reorder_pm: u32,
    pub delay_us: (u64, u64),
    epoch: u32,
    last_us: u64,
}

impl Default for Link {
    fn default() -> Self {
        Self {
            cut: None,
            stalls_snapshots: false,
            loss_pm: 0,
            duplicate_pm: 0,
            reorder_pm: 0,
            delay_us: DELAY_US,
            epoch: 0,
            last_us: 0,
        }
    }
}

/// The link between a client and a node.
#[derive(Debug, Clone, Copy, Default)]
pub struct ClientLink {
    pub cut: bool,
    epoch: u32,
}

#[derive(Debug)]
pub struct Net {
    nodes: usize,
    links: Vec<Link>,
    clients: Vec<ClientLink>,
    /// The attempts in flight, mapping (client, attempt) to the node.
    pub open: BTreeMap<(usize, port::AttemptId), usize>,
    old: VecDeque<(usize, usize, Message)>,
    pub keep_old: bool,
}

impl Net {
    pub fn new(nodes: usize, clients: usize) -> Self {
        Self {
            nodes,
            links: vec![Link::default(); nodes * nodes],
            clients: vec![ClientLink::default(); clients * nodes],
            open: BTreeMap::new(),
            old: VecDeque::new(),
            keep_old: false,
        }
    }

    pub fn link(&mut self, from: usize, to: usize) -> &mut Link {
        &mut self.links[from * self.nodes + to]
    }

    pub fn client(&mut self, client: usize, node: usize) -> &mut ClientLink {
        &mut self.clients[client * self.nodes + node]
    }

    pub fn nodes(&self) -> usize {
        self.nodes
    }

    pub fn count_clients(&self) -> usize {
        self.clients.len() / self.nodes.max(1)
    }

    /// Clears all faults on a link.
    pub fn restore(&mut self, from: usize, to: usize) {
        let link = self.link(from, to);
        *link = Link { epoch: link.epoch, last_us: link.last_us, ..Link::default() };
    }

    /// Clears all faults on all links.
    pub fn heal(&mut self) {
        for link in &mut self.links {
            *link = Link { epoch: link.epoch, last_us: link.last_us, ..Link::default() };
        }
        for client in &mut self.clients {
            client.cut = false;
        }
    }

    /// Resets the connection that `from` opened to `to`.
    pub fn break_connection(&mut self, from: usize, to: usize) {
        self.link(from, to).epoch += 1;
    }

    /// Resets a client's connections to a node and returns the attempts that were in flight.
    pub fn break_client(&mut self, client: usize, node: usize) -> Vec<port::AttemptId> {
        self.client(client, node).epoch += 1;
        let gone: Vec<_> = self
            .open
            .iter()
            .filter(|((c, _), n)| *c == client && **n == node)
            .map(|((_, a), _)| *a)
            .collect();
        for attempt in &gone {
            self.open.remove(&(client, *attempt));
        }
        gone
    }

    /// Returns a previously sent raft message for redelivery.
    pub fn old(&mut self, pick: usize) -> Option<(usize, usize, Message)> {
        let at = pick % self.old.len().max(1);
        self.old.get(at).cloned()
    }

    /// Discards the retained raft messages, because their cluster no longer exists.
    pub fn forget(&mut self) {
        self.old.clear();
    }

    fn remember(&mut self, from: usize, to: usize, message: &Message) {
        if self.keep_old {
            if self.old.len() >= OLD_MAX {
                self.old.pop_front();
            }
            self.old.push_back((from, to, message.clone()));
        }
    }
}

impl Core {
    fn travel(&mut self, (from, to): (usize, usize), ordered: bool) -> u64 {
        let now = self.now;
        let link = self.net.link(from, to);
        let delay = self.rng.net.gen_range(link.delay_us.0..=link.delay_us.1);
        let mut at = now + delay;
        let link = self.net.link(from, to);
        if ordered {
            at = at.max(link.last_us + 1);
            link.last_us = at;
        }
        at
    }

    fn arrive(&mut self, at: u64, from: Endpoint, to: Endpoint, epoch: Option<u32>, packet: Packet) {
        self.queue.push(
            at,
            Recipient::World,
            SimEvent::Arrive(Box::new(Arrival { from, to, epoch, packet })),
        );
    }

    /// Sends a node's raft messages: one packet per receiver, or one per message if the link is faulty or
    /// messages are being retained.
    pub fn send_raft(&mut self, from: usize, messages: Vec<Message>) {
        let mut by_node: Vec<Vec<Message>> = vec![Vec::new(); self.net.nodes];
        for message in messages {
            let Some(to) = usize::try_from(message.to).ok().and_then(|id| id.checked_sub(1)) else {
                continue;
            };
            if to < by_node.len() && to != from {
                by_node[to].push(message);
            }
        }
        for (to, messages) in by_node.into_iter().enumerate() {
            if messages.is_empty() {
                continue;
            }
            let link = self.net.link(from, to);
            let faulty = link.loss_pm + link.duplicate_pm + link.reorder_pm > 0;
            if !faulty && !self.net.keep_old {
                self.send_batch(from, to, messages, true);
                continue;
            }
            for message in messages {
                self.net.remember(from, to, &message);
                self.send_one(from, to, message);
            }
        }
    }

    fn send_one(&mut self, from: usize, to: usize, message: Message) {
        let link = self.net.link(from, to).clone();
        if self.rng.net.gen_range(0..1_000) < link.loss_pm {
            if self.rng.net.gen_bool(0.2) {
                self.unreachable(from, to, 1_000);
            }
            return;
        }
        if self.rng.net.gen_range(0..1_000) < link.duplicate_pm {
            let ordered = self.rng.net.gen_bool(0.5);
            self.send_batch(from, to, vec![message.clone()], ordered);
        }
        let ordered = self.rng.net.gen_range(0..1_000) >= link.reorder_pm;
        self.send_batch(from, to, vec![message], ordered);
    }

    fn send_batch(&mut self, from: usize, to: usize, messages: Vec<Message>, ordered: bool) {
        let mut at = self.travel((from, to), ordered);
        if !ordered {
            at += self.rng.net.gen_range(0..50_000);
        }
        let link = self.net.link(from, to);
        let (cut, epoch) = (link.cut, link.epoch);
        if cut.is_none() {
            self.arrive(at, Endpoint::Node(from), Endpoint::Node(to), Some(epoch), Packet::Raft(messages));
        }
    }

    /// Redelivers an old message, regardless of the state of its original connection.
    pub fn send_old(&mut self, from: usize, to: usize, message: Message) {
        let at = self.now + 1;
        self.arrive(at, Endpoint::Node(from), Endpoint::Node(to), None, Packet::Raft(vec![message]));
    }

    /// Sends gossip or a hello, which may be lost.
    pub fn send_lossy(&mut self, from: usize, to: usize, packet: Packet) {
        let at = self.travel((from, to), true);
        let link = self.net.link(from, to);
        let (cut, epoch, loss) = (link.cut, link.epoch, link.loss_pm);
        if cut.is_none() && self.rng.net.gen_range(0..1_000) >= loss {
            self.arrive(at, Endpoint::Node(from), Endpoint::Node(to), Some(epoch), packet);
        }
    }

    /// Sends a forwarded call. Returns false, without sending, if the link is known to be down.
    pub fn send_forward(&mut self, from: usize, to: usize, id: u64, payload: Bytes) -> bool {
        let now = self.now;
        if self.net.link(from, to).cut.is_some_and(|since| now >= since + KNOWN_DOWN_US) {
            return false;
        }
        let packet = Packet::Forward { id, payload };
        self.send_on_connection((from, to), (from, to), packet);
        true
    }

    /// Sends the response to a forwarded call on the connection that the call arrived on.
    pub fn send_forwarded(&mut self, from: usize, to: usize, id: u64, result: Option<Bytes>) {
        self.send_on_connection((from, to), (to, from), Packet::Forwarded { id, result });
    }

    fn send_on_connection(&mut self, direction: (usize, usize), connection: (usize, usize), packet: Packet) {
        let mut at = self.travel(direction, true);
        let (cut, loss) =
            (self.net.link(direction.0, direction.1).cut, self.net.link(direction.0, direction.1).loss_pm);
        if self.rng.net.gen_range(0..1_000) < loss {
            at += self.rng.net.gen_range(RETRANSMIT_US.0..=RETRANSMIT_US.1);
        }
        let epoch = self.net.link(connection.0, connection.1).epoch;
        if cut.is_none() {
            self.arrive(at, Endpoint::Node(direction.0), Endpoint::Node(direction.1), Some(epoch), packet);
        }
    }

    /// Notifies `from`, within `after_us`, that its connection to `to` is lost.
    pub fn unreachable(&mut self, from: usize, to: usize, after_us: u64) {
        let Some(boot) = self.boots[from] else { return };
        let at = self.now + self.rng.net.gen_range(1..=after_us.max(1));
        self.queue.push(at, Recipient::Node { node: from, boot }, SimEvent::Unreachable(to));
    }

    /// Lets `node` conclude, in `after_us`, that `suspect` is gone.
    pub fn gone(&mut self, node: usize, suspect: usize, after_us: u64) {
        if let Some(boot) = self.boots[node] {
            self.at_node(node, boot, after_us, SimEvent::Gone(suspect));
        }
    }

    /// Lets `peer` answer a new dial of `node` in `after_us`.
    pub fn connected(&mut self, node: usize, peer: usize, after_us: u64) {
        if let Some(boot) = self.boots[node] {
            self.at_node(node, boot, after_us, SimEvent::Connected(peer));
        }
    }

    /// Lets `node` find the port of the `ended` process closed. That needs both directions of their link, and in a run with
    /// faults it may come late or never.
    pub fn finds_port_closed(&mut self, node: usize, ended: usize) {
        if self.net.link(node, ended).cut.is_some() || self.net.link(ended, node).cut.is_some() {
            return;
        }
        // The stream ends, the node dials, and the refusal comes back.
        let trips =
            [(ended, node), (node, ended), (ended, node)].map(|(from, to)| self.net.link(from, to).delay_us);
        let trips_us: u64 = trips.into_iter().map(|(low, high)| self.rng.net.gen_range(low..=high)).sum();
        let late_us = match self.rng.net.gen_range(0..10) {
            0 if !self.tune.sure_evidence => return,
            1 if !self.tune.sure_evidence => self.rng.net.gen_range(0..2_000_000),
            _ => 0,
        };
        self.gone(node, ended, trips_us + late_us);
    }

    /// Sends a client's attempt to a node.
    pub fn send_from_client(&mut self, client: usize, node: usize, attempt: port::AttemptId, packet: Packet) {
        self.net.open.insert((client, attempt), node);
        let at = self.now + self.rng.net.gen_range(DELAY_US.0..=DELAY_US.1);
        let link = *self.net.client(client, node);
        if !link.cut {
            self.arrive(at, Endpoint::Client(client), Endpoint::Node(node), Some(link.epoch), packet);
        }
    }

    /// Sends a one-way message from a client to a node.
    pub fn send_notice(&mut self, client: usize, node: usize, notice: port::Notice) {
        let at = self.now + self.rng.net.gen_range(DELAY_US.0..=DELAY_US.1);
        let link = *self.net.client(client, node);
        if !link.cut {
            self.arrive(
                at,
                Endpoint::Client(client),
                Endpoint::Node(node),
                Some(link.epoch),
                Packet::Notice(notice),
            );
        }
    }

    /// Sends a node's response to a client's attempt.
    pub fn send_to_client(
        &mut self,
        node: usize,
        client: usize,
        attempt: port::AttemptId,
        event: port::Event,
    ) {
        // The attempt was abandoned with its connection, so nobody is waiting.
        if !self.net.open.contains_key(&(client, attempt)) {
            return;
        }
        let at = self.now + self.rng.net.gen_range(DELAY_US.0..=DELAY_US.1);
        let link = *self.net.client(client, node);
        if !link.cut {
            let packet = Packet::Response(Box::new(event));
            self.arrive(at, Endpoint::Node(node), Endpoint::Client(client), Some(link.epoch), packet);
        }
    }

    /// Notifies a client, within `after_us`, that the connection of an attempt is lost.
    pub fn broken(&mut self, client: usize, attempt: port::AttemptId, sent: bool, after_us: u64) {
        self.net.open.remove(&(client, attempt));
        let at = self.now + self.rng.net.gen_range(1..=after_us.max(1));
        let event = Box::new(port::Event::Broken { attempt, sent });
        self.queue.push(at, Recipient::World, SimEvent::Client { client, event });
    }

    /// Returns true if an arriving packet is delivered: its link is not cut and its connection was not reset.
    pub fn gets_through(&mut self, arrival: &Arrival) -> bool {
        match (arrival.from, arrival.to) {
            (Endpoint::Node(from), Endpoint::Node(to)) => {
                let link = self.net.link(from, to);
                if link.cut.is_some()
                    || link.stalls_snapshots && matches!(arrival.packet, Packet::SnapshotChunk { .. })
                {
                    return false;
                }
                let epoch = match arrival.packet {
                    Packet::Forwarded { .. } => self.net.link(to, from).epoch,
                    _ => self.net.link(from, to).epoch,
                };
                arrival.epoch.is_none_or(|e| e == epoch)
            }
            (Endpoint::Client(client), Endpoint::Node(node))
            | (Endpoint::Node(node), Endpoint::Client(client)) => {
                let link = self.net.client(client, node);
                !link.cut && arrival.epoch == Some(link.epoch)
            }
            (Endpoint::Client(_), Endpoint::Client(_)) => false,
        }
    }
}
