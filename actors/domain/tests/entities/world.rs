//! The test world: an in-memory region with stored entities, an outbox that delivers at once, and timers that
//! fire as the clock passes them. Every commit is checked against the invariants of `okno_domain::entity`:
//!
//! - Loading the stored root and parts gives the same state as folding the events.
//! - An event changes only the parts that it lists, and only their rows and the root's.
//! - The bytes of document, ticket and message parts are contained in their events' bytes.
//! - No two parts of an entity share a row, which would be deleted with the first of them.
//! - A body is written once, under a new number, and matches the references to it.
//! - Retrying a decision gives the same decision.

mod offline;
mod stored;
mod time;

pub use time::{local, moment};

pub use offline::Partition;
pub use stored::Stored;

use okno_domain::{
    account::Account,
    case::Case,
    catalogue::{self, Catalogue, SourceFile, files},
    channel::{self, Channel},
    directory::{self, Directory},
    draft::Draft,
    entity::{
        Context, Decision, Entity, EntityRef, EventMeta, Fence, Input, Kind, Origin, Principal, Refusal,
        Send, TimerChange,
    },
    exchange::BodyRef,
    ids,
    message::{Message, MessageRole},
    queue::{self, Queue},
    registry::{AnyCommand, AnyEvent, Registered},
};
use std::{
    any::Any,
    collections::{BTreeMap, VecDeque},
};
use uuid::Uuid;

/// The offices' UTC offset in these tests: UTC+7.
pub const OFFSET_MINUTES: i32 = 420;
/// The maximum number of deliveries that one command may cause. More indicates a loop.
const DELIVERIES_MAX: usize = 10_000;

fn encode(value: &impl serde::Serialize) -> Vec<u8> {
    bincode::serialize(value).expect("what the domain makes can be encoded")
}

fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> T {
    bincode::deserialize(bytes).expect("what was encoded can be decoded")
}

#[derive(Clone)]
pub struct World {
    pub now_ms: i64,
    /// The replicated feature level.
    pub level: u32,
    pub origin: Origin,
    pub catalogue: Catalogue,
    pub directory: Stored<Directory>,
    pub cases: BTreeMap<String, Stored<Case>>,
    pub queues: BTreeMap<String, Stored<Queue>>,
    pub channels: BTreeMap<String, Stored<Channel>>,
    pub accounts: BTreeMap<String, Stored<Account>>,
    pub drafts: BTreeMap<String, Stored<Draft>>,
    /// The entities of all other kinds.
    others: BTreeMap<EntityRef, Box<dyn Other>>,
    /// The stored bodies, keyed by holder and number.
    pub bodies: BTreeMap<(EntityRef, u64), Vec<u8>>,
    /// The body numbers that each holder has assigned.
    numbered: BTreeMap<EntityRef, std::collections::BTreeSet<u64>>,
    /// Counts the channel requests per message id. `answered` counts answers and refusals.
    pub requested: BTreeMap<String, u32>,
    pub answered: BTreeMap<String, u32>,
    /// The leader's term.
    pub term: u64,
    /// The cluster's generation, which every restore increases.
    pub generation: u64,
    timers: BTreeMap<(EntityRef, String), i64>,
    outbox: VecDeque<(EntityRef, Send)>,
    requests: u128,
    /// If set, the next request has an id from this time.
    pub requested_ms: Option<i64>,
    /// Each case's place in the order of opening, from 1.
    places: BTreeMap<String, usize>,
    /// The transcript lines produced since they were last read.
    pub log: Vec<String>,
    /// All queue events, each with its time.
    pub queue_events: Vec<(i64, queue::Event)>,
    /// Every commit with its time, if the test enables this. An entry's index is its position, from 1.
    pub journal: Option<Vec<(i64, EntityRef, Vec<AnyEvent>)>>,
    /// The offline journal, if this world is an office's replica.
    offline: Option<Vec<okno_domain::office_sync::Entry>>,
}

impl World {
    /// Creates a world with the fixture catalogue and no offices, at 10:00 on Monday 2 March 2026.
    pub fn new() -> Self {
        let file = SourceFile::new("catalogue.toml", include_str!("../fixtures/catalogue.toml"));
        let mut load = files::read(&[file], &Catalogue::empty("region")).expect("the fixture is right");
        // Change the load rather than the fixture file, which other golden bytes depend on.
        suspend_in_person(&mut load);
        Self {
            now_ms: 1_772_420_400_000,
            level: okno_domain::level::BASE,
            origin: origin("admin", "root", ""),
            catalogue: Catalogue::of(&load).expect("the fixture is right"),
            directory: Stored::new(directory::ENTITY_ID),
            cases: BTreeMap::new(),
            queues: BTreeMap::new(),
            channels: BTreeMap::new(),
            accounts: BTreeMap::new(),
            drafts: BTreeMap::new(),
            others: BTreeMap::new(),
            bodies: BTreeMap::new(),
            numbered: BTreeMap::new(),
            requested: BTreeMap::new(),
            answered: BTreeMap::new(),
            term: 1,
            generation: 1,
            timers: BTreeMap::new(),
            outbox: VecDeque::new(),
            requests: 0,
            requested_ms: None,
            places: BTreeMap::new(),
            log: Vec::new(),
            queue_events: Vec::new(),
            journal: None,
            offline: None,
        }
    }

    /// Creates a world with the office `tikhaya`, windows 1 and 2, and officer `anna` as the caller.
    pub fn with_office() -> Self {
        let mut world = Self::new();
        world.put_office("tikhaya", &["veterans"]);
        for number in ["1", "2"] {
            let workstation = format!("ws-{number}");
            let window = directory::Window {
                office: "tikhaya".into(),
                number: number.into(),
                ticket_groups: Vec::new(),
                workstation,
                scanner: None,
            };
            world.directory(&directory::Command::PutWindow(window)).expect("a good window");
        }
        let person = directory::Person {
            id: "anna".into(),
            name: "Вымыслова Анна".into(),
            role: directory::Role::Officer,
            offices: vec!["tikhaya".into()],
            position: Default::default(),
        };
        world.directory(&directory::Command::PutPerson(person)).expect("a good person");
        world.origin = origin("operator", "anna", "ws-1");
        world.log.clear();
        world
    }

    pub fn dated(&self) -> catalogue::Dated<'_> {
        catalogue::Dated { catalogue: &self.catalogue, directory: &self.directory.state, now_ms: self.now_ms }
    }

    pub fn put_office(&mut self, code: &str, categories: &[&str]) {
        let office = directory::Office {
            code: code.into(),
            name: format!("МФЦ {code}"),
            utc_offset_minutes: OFFSET_MINUTES,
            kiosks: vec!["kiosk-1".into()],
            priority_categories: categories.iter().map(|category| (*category).to_owned()).collect(),
            ..directory::Office::default()
        };
        self.directory(&directory::Command::PutOffice(office)).expect("a good office");
    }

    /// Returns the next request id. The sequence is the same in every run.
    fn request(&mut self) -> Uuid {
        self.requests += 1;
        if let Some(ms) = self.requested_ms.take() {
            return uuid::Builder::from_unix_timestamp_millis(ms.unsigned_abs(), &[0; 10]).into_uuid();
        }
        Uuid::from_u128(self.requests)
    }

    /// Skips to unused request ids, as callers never reuse one even after a restore.
    pub fn forget_requests(&mut self, generation: u64) {
        self.requests += u128::from(generation) << 64;
    }

    pub fn directory(&mut self, command: &directory::Command) -> Result<directory::Reply, Refusal> {
        let this = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.into() };
        let request = self.request();
        let snapshot = self.directory.state.clone();
        let decision = decide(&self.directory.state, command, &self.context(&this, request, &snapshot))?;
        Ok(self.commit(&this, decision, &Input::Command(command)))
    }

    /// Opens a case under the id derived from the request.
    pub fn open(
        &mut self,
        command: &okno_domain::case::Command,
    ) -> (String, Result<okno_domain::case::Reply, Refusal>) {
        let request = self.request();
        let id = ids::case_id(&self.origin.principal, request);
        let reply = self.case_with(&id, command, request);
        (id, reply)
    }

    pub fn case(
        &mut self,
        id: &str,
        command: &okno_domain::case::Command,
    ) -> Result<okno_domain::case::Reply, Refusal> {
        let request = self.request();
        self.case_with(id, command, request)
    }

    fn case_with(
        &mut self,
        id: &str,
        command: &okno_domain::case::Command,
        request: Uuid,
    ) -> Result<okno_domain::case::Reply, Refusal> {
        let this = EntityRef { kind: Kind::Case, id: id.into() };
        let empty = Stored::new(id);
        let state = &self.cases.get(id).unwrap_or(&empty).state;
        let decision = decide(state, command, &self.context(&this, request, &self.directory.state))?;
        let reply = self.commit(&this, decision, &Input::Command(command));
        self.deliver();
        Ok(reply)
    }

    pub fn channel(&mut self, code: &str, command: &channel::Command) -> Result<channel::Reply, Refusal> {
        let request = self.request();
        let this = EntityRef { kind: Kind::Channel, id: code.into() };
        let empty = Stored::new(code);
        let state = &self.channels.get(code).unwrap_or(&empty).state;
        let decision = decide(state, command, &self.context(&this, request, &self.directory.state))?;
        let reply = self.commit(&this, decision, &Input::Command(command));
        self.deliver();
        Ok(reply)
    }

    /// Issues a command to an entity of any kind.
    pub fn give<E: Registered>(&mut self, id: &str, command: &E::Command) -> Result<E::Reply, Refusal> {
        let request = self.request();
        let this = EntityRef { kind: E::KIND, id: id.into() };
        let state = self.held::<E>(id).state.clone();
        let decision = decide(&state, command, &self.context(&this, request, &self.directory.state))?;
        let reply = self.commit(&this, decision, &Input::Command(command));
        self.deliver();
        Ok(reply)
    }

    /// Returns a stored entity, creating an empty one if needed.
    pub fn held<E: Registered>(&mut self, id: &str) -> &mut Stored<E> {
        fn of<'a, E: Entity>(all: &'a mut BTreeMap<String, Stored<E>>, id: &str) -> &'a mut dyn Any {
            all.entry(id.to_owned()).or_insert_with(|| Stored::new(id))
        }
        let stored: &mut dyn Any = match E::KIND {
            Kind::Case => of(&mut self.cases, id),
            Kind::Queue => of(&mut self.queues, id),
            Kind::Channel => of(&mut self.channels, id),
            Kind::Account => of(&mut self.accounts, id),
            Kind::Draft => of(&mut self.drafts, id),
            Kind::Directory => &mut self.directory,
            kind => {
                let entry = self.others.entry(EntityRef { kind, id: id.to_owned() });
                entry.or_insert_with(|| Box::new(Stored::<E>::new(id))).as_mut() as &mut dyn Any
            }
        };
        stored.downcast_mut().expect("an entity of its kind")
    }

    /// Loads processes into the catalogue, as an administrator would.
    pub fn processes(&mut self, processes: &[std::sync::Arc<catalogue::Process>]) -> Result<(), Refusal> {
        self.load(catalogue::Command::LoadProcesses(processes.to_vec()))
    }

    /// Defines a register, as an administrator would.
    pub fn register(&mut self, definition: okno_domain::register::Definition) -> Result<(), Refusal> {
        self.load(catalogue::Command::PutRegister(std::sync::Arc::new(definition)))
    }

    /// Loads a year's calendar with changes.
    pub fn calendar(
        &mut self,
        year: i16,
        change: impl FnOnce(&mut catalogue::Calendar),
    ) -> Result<(), Refusal> {
        let mut calendar = self.catalogue.calendar(year, "").expect("a year of the fixture").clone();
        change(&mut calendar);
        let calendars = vec![std::sync::Arc::new(calendar)];
        self.load(catalogue::Command::Load(catalogue::Load { calendars, ..catalogue::Load::default() }))
    }

    /// Returns true if a node would have this case recalculate its dates.
    pub fn is_miscounted(&self, case: &str) -> bool {
        let this = EntityRef { kind: Kind::Case, id: case.into() };
        let timer = |name: &str| self.timers.get(&(this.clone(), name.to_owned())).copied();
        self.cases[case].state.needs_recount(&self.catalogue, &self.directory.state, timer)
    }

    pub fn load(&mut self, command: catalogue::Command) -> Result<(), Refusal> {
        let this = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.into() };
        let request = self.request();
        let context = self.context(&this, request, &self.directory.state);
        let decision = self.catalogue.decide(&command, &context)?;
        let meta = EventMeta { time_ms: self.now_ms, origin: self.origin.clone() };
        decision.events.iter().for_each(|event| self.catalogue.evolve(event, &meta));
        Ok(())
    }

    /// Returns a stored body after verifying it against its reference.
    pub fn body(&self, body: &BodyRef) -> Option<&[u8]> {
        let bytes = self.bodies.get(&(body.holder.clone(), body.number))?;
        body.verify(bytes).expect("what was kept is what was sent");
        Some(bytes)
    }

    pub fn queue(
        &mut self,
        office: &str,
        command: &okno_domain::queue::Command,
    ) -> Result<okno_domain::queue::Reply, Refusal> {
        let request = self.request();
        let this = EntityRef { kind: Kind::Queue, id: office.into() };
        let empty = Stored::new(office);
        let state = &self.queues.get(office).unwrap_or(&empty).state;
        let decision = decide(state, command, &self.context(&this, request, &self.directory.state))?;
        let reply = self.commit(&this, decision, &Input::Command(command));
        self.deliver();
        Ok(reply)
    }

    /// Advances the clock, firing each timer at its due time.
    pub fn advance_to(&mut self, at_ms: i64) {
        loop {
            let next = self.timers.iter().map(|(timer, due)| (*due, timer)).min();
            let Some((due, timer)) = next.filter(|(due, _)| *due <= at_ms) else { break };
            let (entity, name) = timer.clone();
            self.now_ms = self.now_ms.max(due);
            self.timers.remove(&(entity.clone(), name.clone()));
            self.log.push(format!("fires {} {name}", self.show(&entity)));
            let request = self.request();
            okno_domain::with_kind!(entity.kind, E => {
                let state = self.held::<E>(&entity.id).state.clone();
                let decision = state.fire(&name, &self.context(&entity, request, &self.directory.state));
                self.commit(&entity, decision.expect("an entity's own timer"), &Input::Timer);
            });
            self.deliver();
        }
        self.now_ms = self.now_ms.max(at_ms);
    }

    /// Returns the timers that are set, earliest first.
    pub fn timers(&self) -> Vec<(i64, EntityRef, String)> {
        let mut timers: Vec<_> =
            self.timers.iter().map(|((entity, name), due)| (*due, entity.clone(), name.clone())).collect();
        timers.sort();
        timers
    }

    /// Delivers the outbox in order, including the messages that the deliveries produce.
    fn deliver(&mut self) {
        for _ in 0..DELIVERIES_MAX {
            let Some((source, Send { target, message })) = self.outbox.pop_front() else { return };
            let message: Message = decode(&encode(&message));
            let (from, to) = (self.show(&source), self.show(&target));
            let request = self.request();
            let context = self.context(&target, request, &self.directory.state);
            let refused = match target.kind {
                Kind::Case => {
                    let empty = Stored::new(&target.id);
                    let state = &self.cases.get(&target.id).unwrap_or(&empty).state;
                    state.receive(&source, &message, &context).map(|decision| {
                        self.commit(&target, decision, &Input::Message(&message));
                    })
                }
                Kind::Queue => {
                    let empty = Stored::new(&target.id);
                    let state = &self.queues.get(&target.id).unwrap_or(&empty).state;
                    state.receive(&source, &message, &context).map(|decision| {
                        self.commit(&target, decision, &Input::Message(&message));
                    })
                }
                Kind::Channel => {
                    let empty = Stored::new(&target.id);
                    let state = &self.channels.get(&target.id).unwrap_or(&empty).state;
                    state.receive(&source, &message, &context).map(|decision| {
                        self.commit(&target, decision, &Input::Message(&message));
                    })
                }
                Kind::Directory => {
                    let state = &self.directory.state;
                    state.receive(&source, &message, &context).map(|decision| {
                        self.commit(&target, decision, &Input::Message(&message));
                    })
                }
                kind => okno_domain::with_kind!(kind, E => {
                    let state = self.held::<E>(&target.id).state.clone();
                    let context = self.context(&target, request, &self.directory.state);
                    state.receive(&source, &message, &context).map(|decision| {
                        self.commit(&target, decision, &Input::Message(&message));
                    })
                }),
            };
            match &message {
                Message::ChannelRequest(request) => {
                    *self.requested.entry(request.id.clone()).or_default() += 1
                }
                Message::ChannelAnswer(answer) => *self.answered.entry(answer.id.clone()).or_default() += 1,
                Message::ChannelRequests(all) => {
                    all.iter().for_each(|one| *self.requested.entry(one.id.clone()).or_default() += 1)
                }
                Message::ChannelAnswers(all) => {
                    all.iter().for_each(|one| *self.answered.entry(one.id.clone()).or_default() += 1)
                }
                Message::Refused { of, .. } => {
                    if let Message::ChannelRequest(request) = of.as_ref() {
                        *self.answered.entry(request.id.clone()).or_default() += 1;
                    }
                }
                _ => {}
            }
            self.log.push(format!("{from} -> {to}: {}", message.name()));
            if let Err(refusal) = refused {
                self.log.push(format!("{to} refuses {}", refusal.reason));
                if message.role() == MessageRole::Request {
                    let message = Message::Refused { reason: refusal.reason, of: Box::new(message) };
                    self.outbox.push_back((target, Send { target: source, message }));
                }
            }
        }
        panic!("messages go round in circles");
    }

    /// Calls `ask` with the context in which an office's queue would decide now.
    pub fn in_queue<T>(&self, office: &str, ask: impl FnOnce(&Context<'_>) -> T) -> T {
        let this = EntityRef { kind: Kind::Queue, id: office.to_owned() };
        ask(&self.context(&this, Uuid::nil(), &self.directory.state))
    }

    /// Installs a queue with its parts and one timer, as if an older binary had written it.
    pub fn take_up(&mut self, queue: Queue, parts: impl Iterator<Item = String>, timer: (&str, i64)) {
        let this = EntityRef { kind: Kind::Queue, id: queue.office().to_owned() };
        self.queues.insert(this.id.clone(), Stored::found(queue, parts));
        self.timers.insert((this, timer.0.to_owned()), timer.1);
    }

    pub fn context<'a>(
        &'a self,
        this: &'a EntityRef,
        request_id: Uuid,
        directory: &'a Directory,
    ) -> Context<'a> {
        Context {
            this,
            now_ms: self.now_ms,
            origin: &self.origin,
            request_id,
            catalogue: &self.catalogue,
            directory,
            level: self.level,
            fence: Fence { generation: self.generation, term: self.term },
        }
    }

    fn commit<E: Registered>(
        &mut self,
        entity: &EntityRef,
        decision: Decision<E>,
        input: &Input<'_, E>,
    ) -> E::Reply {
        let decision = self.journaled(entity, decision, input);
        let meta = EventMeta { time_ms: self.now_ms, origin: self.origin.clone() };
        let sets = decision.timers.iter().any(|change| matches!(change, TimerChange::Set { .. }));
        assert!(!sets || !decision.events.is_empty(), "a timer is set without an event");
        if entity.kind == Kind::Case {
            let next = self.places.len() + 1;
            self.places.entry(entity.id.clone()).or_insert(next);
        }
        let name = self.show(entity);
        for change in decision.timers {
            match change {
                TimerChange::Set { name: timer, due_ms } => {
                    self.log.push(format!("{name} sets {timer} at {}", local(due_ms)));
                    self.timers.insert((entity.clone(), timer), due_ms);
                }
                TimerChange::Clear { name: timer } => {
                    self.log.push(format!("{name} clears {timer}"));
                    self.timers.remove(&(entity.clone(), timer));
                }
            }
        }
        for event in &decision.events {
            if let AnyEvent::Queue(event) = E::event_into(event.clone()) {
                self.queue_events.push((self.now_ms, event));
            }
        }
        if let Some(journal) = &mut self.journal {
            journal.push((
                self.now_ms,
                entity.clone(),
                decision.events.iter().cloned().map(E::event_into).collect(),
            ));
        }
        let kept = self.held::<E>(&entity.id).state.body_writes(input, &decision.events);
        assert!(kept.is_empty() || !decision.events.is_empty(), "a row is written without an event");
        for kept in kept {
            let key = (entity.clone(), kept.number);
            let Some(body) = kept.body else {
                self.bodies.remove(&key);
                continue;
            };
            let given = self.numbered.entry(entity.clone()).or_default();
            assert!(given.insert(kept.number), "the number of a body is given twice");
            self.bodies.insert(key, body.to_vec());
        }
        if !decision.events.is_empty() {
            self.held::<E>(&entity.id).commit(&entity.id, &decision.events, &meta);
        }
        self.outbox.extend(decision.sends.into_iter().map(|send| (entity.clone(), send)));
        decision.reply
    }

    /// Formats a message id for transcripts, using its case's short name.
    pub fn show_id(&self, id: &str) -> String {
        let case = okno_domain::exchange::case_of(id);
        let shown = self.show(&EntityRef { kind: Kind::Case, id: case.to_owned() });
        format!("{shown}{}", &id[case.len()..])
    }

    /// Formats an entity for transcripts. Cases are numbered in the order of opening.
    pub fn show(&self, entity: &EntityRef) -> String {
        match entity.kind {
            Kind::Case => {
                self.places.get(&entity.id).map_or_else(|| "case?".into(), |place| format!("case{place}"))
            }
            _ => entity.to_string(),
        }
    }
}

/// Adds a suspension reason of ten working days to the service that counts calendar days.
fn suspend_in_person(load: &mut catalogue::Load) {
    let find = |load: &catalogue::Load, code| load.services.iter().position(|service| service.code == code);
    let (paper, quick) =
        (find(load, "paper").expect("a service"), find(load, "in-person").expect("a service"));
    let mut reason = load.services[paper].suspensions[0].clone();
    reason.code = "call-back".into();
    reason.longest = Some(catalogue::Term::working(10));
    reason.source.act = "Вымышленный приказ № 2".into();
    std::sync::Arc::make_mut(&mut load.services[quick]).suspensions.push(reason);
}

/// A stored entity of any kind.
trait Other: Any {
    fn copy(&self) -> Box<dyn Other>;
}

impl<E: Entity> Other for Stored<E> {
    fn copy(&self) -> Box<dyn Other> {
        Box::new(self.clone())
    }
}

impl Clone for Box<dyn Other> {
    fn clone(&self) -> Self {
        self.as_ref().copy()
    }
}

/// Authorises and decides like a leader. It decides twice, to check that a retry gives the same.
fn decide<E: Registered>(
    state: &E,
    command: &E::Command,
    context: &Context<'_>,
) -> Result<Decision<E>, Refusal> {
    let any = E::command_into(command.clone());
    assert_eq!(any.kind(), E::KIND);
    let any: AnyCommand = decode(&encode(&any));
    let command = E::command_of(&any).expect("the command is of this kind");
    state.admit(command, context, &|_| false)?;
    state.authorise(command, context)?;
    let decision = state.decide(command, context)?;
    let again = state.decide(command, context)?;
    assert_eq!(
        (&decision.events, &decision.reply),
        (&again.events, &again.reply),
        "a retry decides otherwise"
    );
    assert_eq!(decode::<E::Reply>(&encode(&decision.reply)), decision.reply);
    Ok(decision)
}

pub fn origin(kind: &str, id: &str, workstation: &str) -> Origin {
    Origin { principal: Principal { kind: kind.into(), id: id.into() }, workstation: workstation.into() }
}
