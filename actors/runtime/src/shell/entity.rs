//! The actor of one entity: a mailbox around a cell. It holds no state that cannot be rebuilt from storage.

use super::inbox::Inbox;
use crate::{
    admission::{self, Class},
    cell::{AnyCell, CellEnv, CellInput},
    shard::Input,
    work::Work,
};
use actix::{Actor, ActorContext, Addr, Context, Handler, Message};
use std::{sync::Arc, time::Instant};

/// The mailbox capacity. It exceeds all the calls, messages and timers that a leader can have in flight, so the mailbox
/// never fills. An empty mailbox costs nothing.
pub const MAILBOX_CAPACITY: usize = (Class::ALL.len() + 1) * admission::Settings::LEADER.most;

pub struct EntityActor {
    pub activation: u64,
    pub cell: Box<dyn AnyCell>,
    pub env: Arc<CellEnv>,
    pub inbox: Arc<Inbox>,
}

impl Actor for EntityActor {
    type Context = Context<Self>;
}

impl EntityActor {
    /// Starts the actor with its full mailbox capacity. Buffered work is delivered in the turn that starts
    /// the actor, and would overflow actix's default of sixteen before `started` runs.
    pub fn launch(self) -> Addr<Self> {
        Self::create(|context| {
            context.set_mailbox_capacity(MAILBOX_CAPACITY);
            self
        })
    }
}

impl Drop for EntityActor {
    /// Notifies the shard that the actor is gone, whether it stopped or panicked.
    fn drop(&mut self) {
        self.inbox.push(Input::Gone { activation: self.activation });
    }
}

#[derive(Message)]
#[rtype(result = "()")]
pub struct Decide(pub CellInput);

impl Handler<Decide> for EntityActor {
    type Result = ();

    fn handle(&mut self, Decide(input): Decide, _: &mut Self::Context) {
        let began = Instant::now();
        let output = self.cell.handle(&input, &self.env);
        if let Work::Call(call) = &*input.work {
            call.decided.get_or_init(|| (began, Instant::now()));
        }
        self.inbox.push(Input::Output { activation: self.activation, output });
    }
}

#[derive(Message)]
#[rtype(result = "()")]
pub struct Halt;

impl Handler<Halt> for EntityActor {
    type Result = ();

    fn handle(&mut self, _: Halt, context: &mut Self::Context) {
        context.stop();
    }
}
