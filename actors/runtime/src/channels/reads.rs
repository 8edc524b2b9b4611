//! Channel reads for services. A backlog may hold a hundred thousand messages, so frequent reads load only
//! the root, the settings or single messages.

use crate::{
    codec::{self, RecordKind},
    load::unreadable,
    query::Snapshot,
    work::entity_key,
};
use okno_domain::{
    channel::{Breaker, InboundRecord, Mode, Outgoing, Part, Root, Settings, inbound_part, message_part},
    entity::EntityRef,
    registry::Kind,
};
use okno_storage::{
    commit::{EntityKey, Record},
    error::StorageError,
};
use std::sync::Arc;

/// A channel without its backlog.
#[derive(Debug, Clone, PartialEq)]
pub struct ChannelHead {
    pub code: String,
    pub root: Root,
    pub settings: Arc<Settings>,
    /// The log index of the channel's last commit.
    pub head_index: u64,
    pub applied_index: u64,
}

/// An estimate of when polling a channel for messages may succeed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PollHint {
    /// Messages may be available now.
    Now,
    /// No message is available before this time (Unix milliseconds) unless the channel changes.
    At(i64),
    /// No message is available until the channel changes.
    OnChange,
}

impl ChannelHead {
    /// Estimates when the channel may have messages to dispatch, to avoid useless requests. The channel
    /// entity makes the actual decision.
    pub fn poll_hint(&self, now_ms: i64) -> PollHint {
        let counts = &self.root.counts;
        let busy = counts.out.saturating_add(counts.asking).saturating_add(counts.awaiting);
        if self.root.mode == Mode::Paused || counts.live <= busy {
            return PollHint::OnChange;
        }
        let out = usize::try_from(counts.out).unwrap_or(usize::MAX);
        if out >= self.settings.slots() {
            return PollHint::OnChange;
        }
        let probes = self.settings.breaker.as_ref().map(|breaker| usize::from(breaker.probes));
        match (self.root.account.breaker, probes) {
            (Breaker::Open { until_ms, .. }, Some(_)) if now_ms < until_ms => PollHint::At(until_ms),
            (Breaker::Open { .. } | Breaker::HalfOpen { .. }, Some(probes)) if out >= probes => {
                PollHint::OnChange
            }
            _ => PollHint::Now,
        }
    }
}

fn key_of(code: &str) -> Option<EntityKey> {
    // A code that is not valid in a key cannot belong to a channel.
    entity_key(&EntityRef { kind: Kind::Channel, id: code.to_owned() }).ok()
}

fn part(key: &EntityKey, record: &Record) -> Result<Part, StorageError> {
    codec::decode(RecordKind::Part(Kind::Channel), record).map_err(|error| unreadable(key, &error))
}

impl Snapshot {
    /// Reads a channel's root and settings. Returns `None` if the channel has never been configured.
    pub fn channel_head(&self, code: &str) -> Result<Option<ChannelHead>, StorageError> {
        let Some(key) = key_of(code) else { return Ok(None) };
        let Some((head_index, record)) = self.view.root(&key)? else { return Ok(None) };
        let root: Root = codec::decode(RecordKind::Root(Kind::Channel), &record)
            .map_err(|error| unreadable(&key, &error))?;
        let Some(record) = self.view.part(&key, b"settings")? else { return Ok(None) };
        let Part::Settings(settings) = part(&key, &record)? else { return Ok(None) };
        Ok(Some(ChannelHead {
            code: code.to_owned(),
            root,
            settings,
            head_index,
            applied_index: self.applied_index,
        }))
    }

    /// Returns up to `limit` channel codes after `after`, in order.
    pub fn channels(&self, after: Option<&str>, limit: usize) -> Result<Vec<String>, StorageError> {
        let after = after.and_then(key_of);
        let found = self.view.entities(Kind::Channel.name(), after.as_ref(), limit)?;
        Ok(found.into_iter().map(|key| key.id().to_owned()).collect())
    }

    /// Reads one outbound message of the backlog by its sequence number.
    pub fn channel_message(&self, code: &str, sequence: u64) -> Result<Option<Arc<Outgoing>>, StorageError> {
        let Some(key) = key_of(code) else { return Ok(None) };
        let Some(record) = self.view.part(&key, message_part(sequence).as_bytes())? else { return Ok(None) };
        match part(&key, &record)? {
            Part::Message(message) => Ok(Some(message)),
            Part::Letter(_) | Part::Settings(_) | Part::Past(_) => Ok(None),
        }
    }

    /// Returns the unfinished outgoing messages from a sequence on.
    pub fn channel_messages_from(
        &self,
        code: &str,
        from: u64,
        limit: usize,
    ) -> Result<Vec<Arc<Outgoing>>, StorageError> {
        let Some(key) = key_of(code) else { return Ok(Vec::new()) };
        let mut found = Vec::new();
        for (_, record) in self.view.parts(&key, message_part(from).as_bytes(), limit)? {
            let Part::Message(message) = part(&key, &record)? else { break };
            found.push(message);
        }
        Ok(found)
    }

    /// Reads up to `limit` inbound messages in any state, in order, starting at the number `from`.
    pub fn channel_inbound_from(
        &self,
        code: &str,
        from: u64,
        limit: usize,
    ) -> Result<Vec<Arc<InboundRecord>>, StorageError> {
        let Some(key) = key_of(code) else { return Ok(Vec::new()) };
        let mut found = Vec::new();
        for (_, record) in self.view.parts(&key, inbound_part(from).as_bytes(), limit)? {
            // The other kinds of parts follow the inbound messages.
            let Part::Letter(inbound) = part(&key, &record)? else { break };
            found.push(inbound);
        }
        Ok(found)
    }

    /// Reads one inbound message by its number.
    pub fn channel_inbound(
        &self,
        code: &str,
        number: u64,
    ) -> Result<Option<Arc<InboundRecord>>, StorageError> {
        let Some(key) = key_of(code) else { return Ok(None) };
        let Some(record) = self.view.part(&key, inbound_part(number).as_bytes())? else { return Ok(None) };
        match part(&key, &record)? {
            Part::Letter(inbound) => Ok(Some(inbound)),
            Part::Message(_) | Part::Settings(_) | Part::Past(_) => Ok(None),
        }
    }
}
