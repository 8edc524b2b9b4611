//! The leader on which the past is played, with its clock and its random choices.

use anyhow::{Context, Result};
use okno_domain::{
    case::ledger::rehearsal,
    entity::{Origin, Principal},
    registry::Registered,
};
use okno_runtime::{solo::Solo, world::World};
use okno_storage::state::StateStore;
use rand::{SeedableRng, rngs::StdRng};
use std::sync::Arc;

pub struct Stage {
    pub leader: Solo,
    pub random: StdRng,
    /// The moment at which the clock stops, so that a late visit cannot run past the day's end or into the future.
    pub limit_ms: i64,
}

pub fn principal(kind: &str, id: &str) -> Principal {
    Principal { kind: kind.to_owned(), id: id.to_owned() }
}

pub fn employee(id: &str) -> Principal {
    principal("operator", id)
}

impl Stage {
    pub fn open(store: StateStore, now_ms: i64, seed: u64) -> Result<Self> {
        let leader = Solo::open(store, rehearsal::node(), now_ms)?;
        Ok(Self { leader, random: StdRng::seed_from_u64(seed), limit_ms: now_ms })
    }

    pub fn now_ms(&self) -> i64 {
        self.leader.now_ms
    }

    pub fn world(&self) -> Arc<World> {
        self.leader.world()
    }

    /// Lets time pass until this moment, or until the limit.
    pub fn wait_until(&mut self, at_ms: i64) -> Result<()> {
        Ok(self.leader.pass((at_ms.min(self.limit_ms) - self.now_ms()).max(0))?)
    }

    pub fn wait(&mut self, ms: i64) -> Result<()> {
        self.wait_until(self.now_ms() + ms)
    }

    /// Gives an entity a command, and delivers the messages that it causes.
    pub fn give<E: Registered>(&mut self, by: &Principal, id: &str, command: E::Command) -> Result<E::Reply> {
        let origin = Origin { principal: by.clone(), workstation: String::new() };
        let reply = self.leader.call(origin, id, E::command_into(command));
        let reply = reply.with_context(|| format!("{} {id}", E::KIND.name()))?;
        self.leader.pass(0)?;
        E::reply_from(reply).ok().context("a reply of another kind")
    }

    pub fn read<E: Registered>(&self, id: &str) -> Result<E> {
        self.leader.read(id)?.with_context(|| format!("there is no {} {id}", E::KIND.name()))
    }
}
