//! The requests that a node sends to the leader about deliveries and connectors. They cause no commit, so
//! nothing here is durable. They are forwarded in their own wire format.

use super::presence::{Session, SessionName};
use crate::codec::{self, CodecError};
use bytes::Bytes;
use okno_domain::channel::Token;
use serde::{Deserialize, Serialize};

/// Identifies a delivery by its message id and fencing token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeliveryRef {
    pub id: String,
    pub token: Token,
}

/// A node's request to the leader about deliveries or attached connectors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaderRequest {
    /// Reports that the connector has received these deliveries.
    Acknowledge { channel: String, connector: String, deliveries: Vec<DeliveryRef> },
    /// Reports a lost connection to the connector of these deliveries. `gone` means that it will not return
    /// for them.
    Lost { channel: String, connector: String, deliveries: Vec<DeliveryRef>, gone: bool },
    /// Reports that a connector process has attached and holds exactly these deliveries.
    Resumed { channel: String, connector: String, instance: String, holds: Vec<DeliveryRef> },
    /// Checks whether the connector holds this delivery.
    Holds { channel: String, connector: String, delivery: DeliveryRef },
    /// Reports all connector sessions of a node.
    Present { node: u64, sessions: Vec<Session> },
    /// Lists the sessions attached to a channel.
    Attached { channel: String },
}

/// The leader's response to an [`LeaderRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaderResponse {
    /// The node is not, or not yet, the leader.
    NotLeading,
    /// The response to [`LeaderRequest::Acknowledge`]: a reason code per delivery, empty if the acknowledgement was
    /// accepted.
    Acknowledged(Vec<String>),
    Done,
    /// The response to [`LeaderRequest::Holds`]: the message's sequence number, or a reason code.
    Holds(Result<u64, String>),
    /// The response to [`LeaderRequest::Present`]: the sessions replaced by newer ones, each with its attach time.
    Replaced(Vec<(SessionName, i64)>),
    /// The response to [`LeaderRequest::Attached`]: the sessions, each with its node id.
    Attached(Vec<(u64, Session)>),
}

/// Encodes a request. Returns `None` if it is too large to send.
pub fn encode_request(request: &LeaderRequest) -> Option<Bytes> {
    codec::encode_channels(request)
}

/// Decodes a request. Returns `None` if the payload is another kind of forwarded message.
pub fn decode_request(payload: &[u8]) -> Option<Result<LeaderRequest, CodecError>> {
    codec::decode_channels(payload)
}

pub fn encode_response(response: &LeaderResponse) -> Bytes {
    // A response is no larger than its request warrants. A node that cannot decode it retries.
    codec::encode_channels(response).unwrap_or_default()
}

pub fn decode_response(payload: &[u8]) -> Option<LeaderResponse> {
    codec::decode_channels(payload)?.ok()
}
