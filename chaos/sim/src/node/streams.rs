//! The virtual connector streams. A stream tracks which deliveries were sent on it and which were
//! acknowledged, and returns deliveries when it ends. The leader's responses come from production code
//! ([`super::leases`]). The streams are simulated, because production's are gRPC streams in `okno-api`,
//! which the simulator does not import.
//!
//! A connector receives deliveries as responses to its calls. Deliveries from the node it is attached to
//! belong to its stream. All others count as pulled, and are returned only when their lease expires.
//!
//! Invariant: a stream that ends returns its unacknowledged deliveries, or all of them after a goodbye.

use super::{Map, Process};
use crate::{core::Core, net::Packet, port::StreamMessage};
use okno_cluster::api::Role;
use okno_domain::{
    channel::{Channel, Exchanged, MessageState, Reply, Token},
    refusal::{DELIVERY_LOST, MESSAGE_UNKNOWN},
    registry::AnyReply,
};
use okno_runtime::{
    call::CallResult,
    channels::{DeliveryRef, LeaderRequest, LeaderResponse},
    load::load_state,
};
use std::collections::BTreeMap;

/// The silence after which a connector counts as lost: three heartbeats. Production's heartbeats are less
/// frequent.
const SILENCE_MAX_MS: u64 = 900;
/// How long a query to the leader is retried.
const QUERY_WITHIN_MS: u64 = 5_000;

struct Stream {
    channel: &'static str,
    connector: &'static str,
    heard_ms: u64,
    /// The stream's deliveries by message id, each with its token and whether the leader has recorded its
    /// acknowledgement.
    held: BTreeMap<String, (Token, bool)>,
}

/// A query that no leader has answered yet.
struct PendingQuery {
    query: LeaderRequest,
    until_ms: u64,
    /// The client whose stream the query concerns.
    client: usize,
}

#[derive(Default)]
pub(super) struct Streams {
    /// The open streams by client.
    open: Map<usize, Stream>,
    pending: Map<u64, PendingQuery>,
}

impl Process {
    /// Handles a connector's message on its stream, opening the stream if necessary.
    pub(super) fn on_stream(
        &mut self,
        w: &mut Core,
        client: usize,
        (channel, connector): (&'static str, &'static str),
        up: StreamMessage,
    ) {
        let heard_ms = self.now_ms(w);
        let stream = self.streams.open.entry(client).or_insert_with(|| Stream {
            channel,
            connector,
            heard_ms,
            held: BTreeMap::new(),
        });
        stream.heard_ms = heard_ms;
        match up {
            StreamMessage::Heartbeat => {}
            StreamMessage::Acknowledgement(deliveries) => {
                let (channel, connector) = (channel.to_owned(), connector.to_owned());
                self.query_leader(w, client, LeaderRequest::Acknowledge { channel, connector, deliveries });
            }
            StreamMessage::End { goodbye } => self.end_stream(w, client, goodbye),
        }
    }

    /// Updates a client's stream, if it is attached here, with the deliveries in a call's response.
    pub(super) fn stream_answered(&mut self, client: usize, result: &CallResult) {
        let Some(stream) = self.streams.open.get_mut(&client) else { return };
        let CallResult::Done { reply: AnyReply::Channel(Reply::Exchanged(exchanged)), .. } = result else {
            return;
        };
        let Exchanged { results, handed, .. } = &**exchanged;
        for result in results {
            if [DELIVERY_LOST.code, MESSAGE_UNKNOWN.code].contains(&result.reason.as_str()) {
                stream.held.remove(&result.id);
            }
        }
        for message in handed {
            if let MessageState::Out { token, .. } = message.state {
                stream.held.insert(message.id.clone(), (token, false));
            }
        }
    }

    /// Runs with every gossip round: ends silent streams, prunes the others, and retries unanswered queries.
    pub(super) fn maintain_streams(&mut self, w: &mut Core) {
        let now = self.now_ms(w);
        let silent = |stream: &Stream| now.saturating_sub(stream.heard_ms) > SILENCE_MAX_MS;
        let ends: Vec<usize> = self
            .streams
            .open
            .iter()
            .filter(|(_, stream)| silent(stream))
            .map(|(client, _)| *client)
            .collect();
        for client in ends {
            self.end_stream(w, client, false);
        }
        self.prune_deliveries(w);
        self.streams.pending.retain(|_, pending| now < pending.until_ms);
        let again: Vec<u64> = self.streams.pending.keys().copied().collect();
        for id in again {
            self.send_query(w, id);
        }
    }

    /// Drops deliveries from the streams once the channel no longer shows them as dispatched with the same
    /// token.
    fn prune_deliveries(&mut self, w: &mut Core) {
        let mut streams = std::mem::take(&mut self.streams.open);
        for stream in streams.values_mut().filter(|stream| !stream.held.is_empty()) {
            match load_state::<Channel>(&self.reader.view(), &crate::clients::places::channel(stream.channel))
            {
                Ok(Some(read)) => {
                    let out: BTreeMap<&str, Token> = read
                        .state
                        .messages()
                        .filter_map(|message| match message.state {
                            MessageState::Out { token, .. } => Some((message.id.as_str(), token)),
                            _ => None,
                        })
                        .collect();
                    stream.held.retain(|id, (token, _)| out.get(id.as_str()) == Some(token));
                }
                Ok(None) => {}
                Err(error) => self.failed(w, "a channel cannot be read", &error),
            }
        }
        self.streams.open = streams;
    }

    fn end_stream(&mut self, w: &mut Core, client: usize, goodbye: bool) {
        let Some(Stream { channel, connector, held, .. }) = self.streams.open.remove(&client) else {
            return;
        };
        let left = held.into_iter().filter(|(_, (_, acknowledged))| goodbye || !acknowledged);
        let deliveries: Vec<DeliveryRef> = left.map(|(id, (token, _))| DeliveryRef { id, token }).collect();
        if deliveries.is_empty() {
            return;
        }
        if let Some(services) = &mut w.watch.services {
            services.given_back(&deliveries, goodbye);
        }
        let (channel, connector) = (channel.to_owned(), connector.to_owned());
        self.query_leader(w, client, LeaderRequest::Lost { channel, connector, deliveries, gone: goodbye });
    }

    fn query_leader(&mut self, w: &mut Core, client: usize, query: LeaderRequest) {
        let (id, until_ms) = (w.next_id(), self.now_ms(w) + QUERY_WITHIN_MS);
        self.streams.pending.insert(id, PendingQuery { query, until_ms, client });
        self.send_query(w, id);
    }

    fn send_query(&mut self, w: &mut Core, id: u64) {
        let Some(query) = self.streams.pending.get(&id).map(|pending| pending.query.clone()) else { return };
        match self.role.role {
            Role::Leader { .. } => {
                let response = self.answer_deliveries(w, &query);
                self.on_deliveries_response(id, response);
            }
            Role::Follower { leader: Some(leader) } => {
                w.send_lossy(self.ix, Self::index_of(leader), Packet::Deliveries { id, query });
            }
            Role::Follower { leader: None } | Role::Candidate => {}
        }
    }

    /// Answers a query from another node that believes this one to be the leader.
    pub fn on_deliveries_query(&mut self, w: &mut Core, from: usize, id: u64, query: &LeaderRequest) {
        let response = self.answer_deliveries(w, query);
        w.send_lossy(self.ix, from, Packet::DeliveriesResponse { id, response });
    }

    /// Handles the leader's response to a query.
    pub fn on_deliveries_response(&mut self, id: u64, response: LeaderResponse) {
        // That node no longer leads. The query is retried until its deadline.
        if response == LeaderResponse::NotLeading {
            return;
        }
        let Some(PendingQuery { query, client, .. }) = self.streams.pending.remove(&id) else { return };
        let (LeaderRequest::Acknowledge { deliveries, .. }, LeaderResponse::Acknowledged(reasons)) =
            (query, response)
        else {
            return;
        };
        let Some(stream) = self.streams.open.get_mut(&client) else { return };
        for (DeliveryRef { id, token }, reason) in deliveries.into_iter().zip(reasons) {
            let held = stream.held.get_mut(&id).filter(|(own, _)| *own == token);
            match (held, reason.as_str()) {
                (Some((_, acknowledged)), "") => *acknowledged = true,
                (Some(_), _) => {
                    stream.held.remove(&id);
                }
                (None, _) => {}
            }
        }
    }
}
