//! Units of work for entities: calls, system operations, messages and timers.

use crate::sys;
use okno_domain::{
    command::Class,
    entity::{EntityRef, Origin, Principal},
    registry::{AnyCommand, Kind},
};
use okno_storage::commit::{EntityKey, EntityKeyError, Message, RequestRef, SystemOp, TimerKey};
use std::{sync::OnceLock, time::Instant};

/// One unit of work for an entity. It is immutable and shared between the shard that tracks it and the actor
/// that decides it.
#[derive(Debug, Clone)]
pub enum Work {
    Call(CallWork),
    System(SystemWork),
    /// A message from another entity, delivered by the courier.
    Message(Message),
    /// A timer that the scanner found due.
    Timer(TimerKey),
}

#[derive(Debug, Clone)]
pub struct CallWork {
    pub entity: EntityKey,
    pub origin: Origin,
    pub request: RequestRef,
    pub command: AnyCommand,
    /// The deadline for starting the work, in milliseconds on the runtime's monotonic clock.
    pub expires_ms: u64,
    /// The times at which an actor first began and finished deciding the command.
    pub decided: OnceLock<(Instant, Instant)>,
}

#[derive(Debug, Clone)]
pub struct SystemWork {
    pub entity: EntityKey,
    pub op: SystemOp,
    pub origin: Origin,
    /// The caller's request, or `None` for an operation that the cluster starts itself.
    pub request: Option<RequestRef>,
    pub expires_ms: u64,
}

/// How long a node's own system operation may wait before it starts.
const INTERNAL_TIMEOUT_MS: u64 = 30_000;

impl SystemWork {
    /// Creates the work for a system operation that a node starts itself. `now_ms` is the runtime's monotonic
    /// clock.
    pub fn internal(op: SystemOp, node: Principal, now_ms: u64) -> Self {
        Self {
            entity: sys::key_of(&op),
            op,
            origin: Origin { principal: node, workstation: String::new() },
            request: None,
            expires_ms: now_ms + INTERNAL_TIMEOUT_MS,
        }
    }
}

impl Work {
    pub fn entity(&self) -> &EntityKey {
        match self {
            Self::Call(call) => &call.entity,
            Self::System(system) => &system.entity,
            Self::Message(message) => &message.key.target,
            Self::Timer(timer) => &timer.entity,
        }
    }

    pub fn request(&self) -> Option<&RequestRef> {
        match self {
            Self::Call(call) => Some(&call.request),
            Self::System(system) => system.request.as_ref(),
            Self::Message(_) | Self::Timer(_) => None,
        }
    }

    /// Returns the monotonic deadline for starting this work, if it has one.
    pub fn expires_ms(&self) -> Option<u64> {
        match self {
            Self::Call(call) => Some(call.expires_ms),
            Self::System(system) => Some(system.expires_ms),
            Self::Message(_) | Self::Timer(_) => None,
        }
    }

    /// Returns the admission class (new work or completion) of a caller's work, or `None` for the cluster's
    /// own work. An administrator's system operation counts as a completion, because it is small and may be
    /// the remedy for the shortage.
    pub fn class(&self) -> Option<Class> {
        match self {
            Self::Call(call) => Some(call.command.row().class),
            Self::System(system) => system.request.is_some().then_some(Class::Completion),
            Self::Message(_) | Self::Timer(_) => None,
        }
    }
}

/// Returns the storage key of a domain entity.
pub fn entity_key(entity: &EntityRef) -> Result<EntityKey, EntityKeyError> {
    let mut text = String::with_capacity(entity.kind.name().len() + 1 + entity.id.len());
    text.push_str(entity.kind.name());
    text.push('/');
    text.push_str(&entity.id);
    EntityKey::parse(&text)
}

/// Returns the domain entity of a storage key, or `None` for `sys/…` and for kinds unknown to this binary.
pub fn entity_ref(key: &EntityKey) -> Option<EntityRef> {
    Some(EntityRef { kind: Kind::parse(key.kind())?, id: key.id().to_owned() })
}

/// Returns the shard that owns an entity. It uses FNV-1a, which is the same in every process, so that the
/// logs of different nodes can be compared.
pub fn shard_of(key: &EntityKey, shards: u16) -> u16 {
    let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
    for byte in key.as_str().bytes() {
        hash = (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
    }
    // The high half is better mixed than the low one.
    ((hash >> 32) % u64::from(shards.max(1))) as u16
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_a_storage_key() {
        for &kind in Kind::ALL {
            let entity = EntityRef { kind, id: "1".to_owned() };
            assert_eq!(entity_ref(&entity_key(&entity).unwrap()), Some(entity));
        }
    }
}
