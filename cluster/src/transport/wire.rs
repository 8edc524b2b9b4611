//! Conversions between this crate's types and `okno.peer.v1`. Inbound data is untrusted, so its sizes are
//! checked.

use super::{Gossip, Hello, Refusal};
use crate::{
    core::{agreement::POINTS_MAX, latency::LatencyReport},
    settings::{ADMITTED_MAX, ALARM_TEXT_BYTES_MAX, ALARMS_MAX},
    status::{HashPoint, MemberAlarm},
};
use bytes::Bytes;
use okno_proto::okno::peer::v1 as pb;
use okno_storage::members::PEER_ADDRESS_BYTES_MAX;
use prost_raft::Message as _;
use raft::eraftpb::Message;
use uuid::Uuid;

pub fn hello_out(hello: &Hello) -> pb::Hello {
    pb::Hello {
        cluster_id: Bytes::copy_from_slice(hello.cluster.as_bytes()),
        node_id: hello.node,
        incarnation: Bytes::copy_from_slice(hello.incarnation.as_bytes()),
        members_hash: Bytes::copy_from_slice(&hello.members_hash),
        feature_level: hello.feature_level,
        protocol: hello.protocol,
        to_node_id: hello.to,
        peer_address: hello.address.clone(),
    }
}

pub fn hello_in(hello: &pb::Hello) -> Result<Hello, Refusal> {
    let uuid = |bytes: &Bytes, what| Uuid::from_slice(bytes).map_err(|_| Refusal::Malformed(what));
    Ok(Hello {
        cluster: uuid(&hello.cluster_id, "cluster id")?,
        node: hello.node_id,
        incarnation: uuid(&hello.incarnation, "incarnation")?,
        members_hash: hello.members_hash[..].try_into().map_err(|_| Refusal::Malformed("members hash"))?,
        feature_level: hello.feature_level,
        protocol: hello.protocol,
        to: hello.to_node_id,
        address: Some(&hello.peer_address)
            .filter(|a| a.len() <= PEER_ADDRESS_BYTES_MAX)
            .ok_or(Refusal::Malformed("address"))?
            .clone(),
    })
}

fn point_out((index, hash): &HashPoint) -> pb::ChainPoint {
    pb::ChainPoint { index: *index, hash: Bytes::copy_from_slice(hash) }
}

fn point_in(point: &pb::ChainPoint) -> Option<HashPoint> {
    Some((point.index, point.hash[..].try_into().ok()?))
}

/// Converts gossip to its wire form. `clock_ms` is this node's clock when the frame is built.
pub fn gossip_out(gossip: &Gossip, clock_ms: i64) -> pb::Gossip {
    pb::Gossip {
        clock_ms,
        applied_index: gossip.applied,
        chains: gossip.chains.iter().map(point_out).collect(),
        digest: gossip.digest.as_ref().map(point_out),
        quarantined: gossip.quarantined,
        pinned: gossip.pinned,
        alarms: gossip.alarms.iter().take(ALARMS_MAX).map(alarm_out).collect(),
        sent_ms: gossip.latency.sent_ms,
        echoes: gossip.latency.echoes.clone(),
        commit_ms: gossip.latency.commit_ms,
    }
}

fn alarm_out(alarm: &MemberAlarm) -> pb::Alarm {
    pb::Alarm {
        kind: truncate(&alarm.kind),
        severity: u32::from(alarm.severity),
        since_ms: alarm.since_ms,
        text_ru: truncate(&alarm.text_ru),
        text_en: truncate(&alarm.text_en),
    }
}

fn alarm_in(alarm: &pb::Alarm) -> MemberAlarm {
    MemberAlarm {
        kind: truncate(&alarm.kind),
        severity: u8::try_from(alarm.severity).unwrap_or(1),
        since_ms: alarm.since_ms,
        text_ru: truncate(&alarm.text_ru),
        text_en: truncate(&alarm.text_en),
    }
}

/// Truncates a text to the alarm size limit, at a character boundary.
fn truncate(text: &str) -> String {
    text[..text.floor_char_boundary(ALARM_TEXT_BYTES_MAX)].to_owned()
}

/// Converts gossip from its wire form, dropping malformed hashes and entries beyond the limits.
pub fn gossip_in(gossip: &pb::Gossip) -> Gossip {
    Gossip {
        clock_ms: gossip.clock_ms,
        applied: gossip.applied_index,
        chains: gossip.chains.iter().take(POINTS_MAX).filter_map(point_in).collect(),
        digest: gossip.digest.as_ref().and_then(point_in),
        quarantined: gossip.quarantined,
        pinned: gossip.pinned,
        alarms: gossip.alarms.iter().take(ALARMS_MAX).map(alarm_in).collect(),
        latency: LatencyReport {
            sent_ms: gossip.sent_ms,
            echoes: gossip.echoes.iter().take(ADMITTED_MAX).map(|(node, ms)| (*node, *ms)).collect(),
            commit_ms: gossip.commit_ms,
        },
    }
}

pub fn message_out(message: &Message) -> Bytes {
    message.encode_to_vec().into()
}

pub fn messages_in(encoded: &[Bytes]) -> Result<Vec<Message>, Refusal> {
    encoded
        .iter()
        .map(|bytes| Message::decode(&bytes[..]).map_err(|_| Refusal::Malformed("raft message")))
        .collect()
}

/// Estimates a message's size in a queue: its entries plus a fixed overhead.
pub fn weight(message: &Message) -> usize {
    64 + message.entries.iter().map(|e| e.data.len() + 24).sum::<usize>()
}
