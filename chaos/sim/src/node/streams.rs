//! The virtual connector streams. A stream tracks which deliveries were sent on it and which were
//! acknowledged, and returns deliveries when it ends. The leader's responses come from production code
//! ([`super::keepers`]). The streams are simulated, because production's are gRPC streams in `okno-node`,
//! which the simulator does not import.
//!
//! A connector receives deliveries as responses to its calls. Deliveries from the node it is attached to
//! belong to its stream. All others count as pulled, and are returned only when their lease expires.
//!
//! Invariant: a stream that ends returns its unacknowledged deliveries, or all of them after a goodbye.

use super::{Live, Map};
use crate::{core::Core, net::Packet, port::Up};
use okno_cluster::api::Role;
use okno_domain::{
    channel::{Channel, Exchanged, MessageState, Reply, Token},
    refusal::{DELIVERY_LOST, MESSAGE_UNKNOWN},
    registry::AnyReply,
};
use okno_runtime::{
    call::CallResult,
    channels::{Ask, Delivered, LeaderAnswer},
    load::load_state,
};
use std::collections::BTreeMap;

/// The silence after which a connector counts as lost: three heartbeats. Production's heartbeats are less
/// frequent.
const PATIENCE_MS: u64 = 900;
/// How long a query to the leader is retried.
const ASK_WITHIN_MS: u64 = 5_000;

struct Stream {
    channel: &'static str,
    connector: &'static str,
    heard_ms: u64,
    /// The stream's deliveries by message id, each with its token and whether the leader has recorded its
    /// acknowledgement.
    held: BTreeMap<String, (Token, bool)>,
}

/// A query that no leader has answered yet.
struct Asked {
    ask: Ask,
    until_ms: u64,
    /// The client whose stream the query concerns.
    client: usize,
}

#[derive(Default)]
pub(super) struct Streams {
    /// The open streams by client.
    open: Map<usize, Stream>,
    asked: Map<u64, Asked>,
}

impl Live {
    /// Handles a connector's message on its stream, opening the stream if necessary.
    pub(super) fn on_stream(
        &mut self,
        w: &mut Core,
        client: usize,
        (channel, connector): (&'static str, &'static str),
        up: Up,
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
            Up::Heartbeat => {}
            Up::Acknowledgement(deliveries) => {
                let (channel, connector) = (channel.to_owned(), connector.to_owned());
                self.ask_leader(w, client, Ask::Acknowledge { channel, connector, deliveries });
            }
            Up::End { goodbye } => self.end_stream(w, client, goodbye),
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
    pub(super) fn tend_streams(&mut self, w: &mut Core) {
        let now = self.now_ms(w);
        let silent = |stream: &Stream| now.saturating_sub(stream.heard_ms) > PATIENCE_MS;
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
        self.look_over(w);
        self.streams.asked.retain(|_, asked| now < asked.until_ms);
        let again: Vec<u64> = self.streams.asked.keys().copied().collect();
        for id in again {
            self.ask_once(w, id);
        }
    }

    /// Drops deliveries from the streams once the channel no longer shows them as dispatched with the same
    /// token.
    fn look_over(&mut self, w: &mut Core) {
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
        let deliveries: Vec<Delivered> = left.map(|(id, (token, _))| Delivered { id, token }).collect();
        if deliveries.is_empty() {
            return;
        }
        if let Some(services) = &mut w.watch.services {
            services.given_back(&deliveries, goodbye);
        }
        let (channel, connector) = (channel.to_owned(), connector.to_owned());
        self.ask_leader(w, client, Ask::Lost { channel, connector, deliveries, gone: goodbye });
    }

    fn ask_leader(&mut self, w: &mut Core, client: usize, ask: Ask) {
        let (id, until_ms) = (w.next_id(), self.now_ms(w) + ASK_WITHIN_MS);
        self.streams.asked.insert(id, Asked { ask, until_ms, client });
        self.ask_once(w, id);
    }

    fn ask_once(&mut self, w: &mut Core, id: u64) {
        let Some(ask) = self.streams.asked.get(&id).map(|asked| asked.ask.clone()) else { return };
        match self.role.role {
            Role::Leader { .. } => {
                let told = self.answer_of_deliveries(w, &ask);
                self.told_of_deliveries(id, told);
            }
            Role::Follower { leader: Some(leader) } => {
                w.send_news(self.ix, Self::place(leader), Packet::Deliveries { id, ask });
            }
            Role::Follower { leader: None } | Role::Candidate => {}
        }
    }

    /// Answers a query from another node that believes this one to be the leader.
    pub fn asked_of_deliveries(&mut self, w: &mut Core, from: usize, id: u64, ask: &Ask) {
        let told = self.answer_of_deliveries(w, ask);
        w.send_news(self.ix, from, Packet::DeliveriesTold { id, told });
    }

    /// Handles the leader's response to a query.
    pub fn told_of_deliveries(&mut self, id: u64, told: LeaderAnswer) {
        // That node no longer leads. The query is retried until its deadline.
        if told == LeaderAnswer::NotLeading {
            return;
        }
        let Some(Asked { ask, client, .. }) = self.streams.asked.remove(&id) else { return };
        let (Ask::Acknowledge { deliveries, .. }, LeaderAnswer::Acknowledged(reasons)) = (ask, told) else {
            return;
        };
        let Some(stream) = self.streams.open.get_mut(&client) else { return };
        for (Delivered { id, token }, reason) in deliveries.into_iter().zip(reasons) {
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
