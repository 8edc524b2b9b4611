//! The office sync state: the cluster's record of an office's own server, which can work offline and later
//! syncs its journal (R-R8, R-R10; ADR 0021). Each office has an entity `outpost/<office code>`. Each server
//! installed for the office is a numbered generation.
//!
//! - `types`: commands, events and state. [`crate::replay`]: journal entries and their replay.
//! - `servers`: generations and fencing. `sync`: syncing the journal, ownership of the hall, case numbers
//!   and tasks.
//!
//! Invariants:
//!
//! - At most one generation is invited or in charge, and it is the latest.
//! - Each entry is forwarded to its entity once, in journal order: one commit advances the cursor and sends
//!   the message.
//! - An entry that is not applied is retained whole in a task. From an abandoned server, only cases and
//!   bookings are accepted.
//! - A block of case numbers belongs to one generation and is never reallocated.
//! - The queue learns that the office is offline before its first entry, and that it is back after its last.

mod servers;
mod sync;
mod types;

pub use crate::replay::{
    Conflict, ConflictKind, Decided, DeferredMessage, ENTRY_BYTES_MAX, Entry, OfflineAction, Precondition,
    Replay, Request, SyncedEntry, Warning,
};
pub use sync::{ENTRIES_MAX, RESERVE, RESERVE_MAX, TASKS_OPEN_MAX, UNSETTLED_MAX};
pub use types::{
    Block, Command, Event, HallOwner, Part, Pass, PassStatus, Reply, Root, Server, Stage, SyncBatch, Task,
};

use crate::{
    access,
    entity::{
        BodyWrite, Context, Decision, Entity, EntityRef, EventMeta, Input, Kind, PartName, Refusal, Send,
        TimerChange,
    },
    level,
    message::Message,
};
use std::{collections::BTreeMap, sync::Arc};

pub use crate::access::has_account;
pub use okno_application::limits::OFFLINE_MAX_MS;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OfficeSync {
    /// The office code.
    id: Box<str>,
    root: Root,
    servers: BTreeMap<u64, Arc<Server>>,
    tasks: BTreeMap<u64, Arc<Task>>,
}

impl OfficeSync {
    /// The range `[from, to)` of the part names that hold office servers. Checking a pass needs no other
    /// parts.
    pub const SERVERS: (&str, &str) = ("machine:", "machine;");

    /// Returns the office code.
    pub fn office(&self) -> &str {
        &self.id
    }

    pub fn head(&self) -> &Root {
        &self.root
    }

    /// Returns the office's servers, ordered by generation.
    pub fn servers(&self) -> impl DoubleEndedIterator<Item = &Server> {
        self.servers.values().map(Arc::as_ref)
    }

    pub fn server(&self, generation: u64) -> Option<&Server> {
        self.servers.get(&generation).map(Arc::as_ref)
    }

    /// Returns the server that may decide offline, if there is one.
    pub fn in_charge(&self) -> Option<&Server> {
        self.server(self.root.generation).filter(|server| server.stage == Stage::InCharge)
    }

    /// Returns the open tasks, oldest first.
    pub fn tasks(&self) -> impl DoubleEndedIterator<Item = &Task> {
        self.tasks.values().map(Arc::as_ref)
    }

    fn work<'a>(&'a self, context: &'a Context<'a>) -> Work<'a> {
        Work {
            sync: self,
            context,
            root: self.root.clone(),
            events: Vec::new(),
            sends: Vec::new(),
            timers: Vec::new(),
        }
    }
}

/// Builds one decision of the office sync state.
struct Work<'a> {
    sync: &'a OfficeSync,
    context: &'a Context<'a>,
    root: Root,
    events: Vec<Event>,
    sends: Vec<Send>,
    timers: Vec<TimerChange>,
}

impl Work<'_> {
    fn put(&mut self, server: Server) {
        if self.sync.server(server.generation) != Some(&server) {
            self.events.push(Event::MachineChanged(Arc::new(server)));
        }
    }

    fn done(mut self, reply: Reply) -> Decision<OfficeSync> {
        if self.root != self.sync.root || !self.timers.is_empty() {
            self.events.push(Event::Stands(Arc::new(self.root)));
        }
        Decision { events: self.events, reply, sends: self.sends, timers: self.timers }
    }
}

fn part_name(kind: &str, number: u64) -> PartName {
    format!("{kind}:{number:020}")
}

impl Entity for OfficeSync {
    const KIND: Kind = Kind::Outpost;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self { id: id.into(), root: Root::default(), servers: BTreeMap::new(), tasks: BTreeMap::new() }
    }

    fn exists(&self) -> bool {
        self.root.generation != 0
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let mut work = self.work(context);
        match command {
            Command::Invite { code, reserve } => work.invite(code, *reserve)?,
            Command::GiveUp => work.give_up()?,
            Command::Admit { generation } => work.admit(*generation)?,
            Command::Claim { code, pass, secret } => work.claim(code, pass, secret)?,
            Command::Attach { pass, written, knows } => work.attach(pass, *written, *knows)?,
            Command::Lapse { generation, reunions, since_ms } => {
                work.lapse(*generation, *reunions, *since_ms)
            }
            Command::Tell(telling) => work.take(telling)?,
            Command::CloseTask { number, note } => work.close_task(*number, note)?,
        }
        let reply = Reply::Generation(work.root.generation);
        Ok(work.done(reply))
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut work = self.work(context);
        work.take_message(source, message)?;
        Ok(work.done(Reply::None))
    }

    fn fire(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let mut work = self.work(context);
        work.wake(timer)?;
        Ok(work.done(Reply::None))
    }

    fn evolve(&mut self, event: &Event, _meta: &EventMeta) {
        match event {
            Event::TaskOpened(task) => drop(self.tasks.insert(task.number, Arc::clone(task))),
            Event::MachineChanged(server) => drop(self.servers.insert(server.generation, Arc::clone(server))),
            Event::TaskClosed { number, .. } => drop(self.tasks.remove(number)),
            Event::Stands(root) => self.root = Root::clone(root),
        }
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::TaskOpened(task) => vec![part_name("task", task.number)],
            Event::TaskClosed { number, .. } => vec![part_name("task", *number)],
            Event::MachineChanged(server) => vec![part_name("machine", server.generation)],
            Event::Stands(_) => Vec::new(),
        }
    }

    fn level(_event: &Event) -> u32 {
        level::OFFICES
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        match name.split_once(':')? {
            ("task", number) => self.tasks.get(&number.parse().ok()?).cloned().map(Part::Task),
            ("machine", number) => self.servers.get(&number.parse().ok()?).cloned().map(Part::Machine),
            _ => None,
        }
    }

    fn load(id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        let mut sync = Self { root, ..Self::empty(id) };
        for (_, part) in parts {
            match part {
                Part::Task(task) => drop(sync.tasks.insert(task.number, task)),
                Part::Machine(server) => drop(sync.servers.insert(server.generation, server)),
            }
        }
        sync
    }

    fn body_writes<'a>(&self, input: &Input<'a, Self>, events: &'a [Event]) -> Vec<BodyWrite<'a>> {
        match input {
            Input::Command(Command::Claim { secret, .. }) if !events.is_empty() => {
                vec![BodyWrite { number: self.root.generation, body: Some(&secret.0) }]
            }
            _ => Vec::new(),
        }
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        match command {
            Command::Invite { .. } | Command::Admit { .. } => access::administrator(context),
            // A head whose server has failed can reopen the hall without waiting for an administrator.
            Command::GiveUp if context.origin.principal.kind == "operator" => {
                access::administrator(context).or_else(|_| access::head_of(context, &self.id))
            }
            Command::GiveUp | Command::Lapse { .. } => Ok(()),
            Command::CloseTask { .. } => access::officer_of(context, &self.id),
            Command::Claim { .. } | Command::Attach { .. } | Command::Tell(_) => {
                if context.origin.principal.id == *self.id { Ok(()) } else { Err(access::denied(context)) }
            }
        }
    }
}
