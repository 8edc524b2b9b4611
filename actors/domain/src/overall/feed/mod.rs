//! A feed reports events to an external system through a channel (R-I9, R-I12;
//! `docs/administrator/feeds.md`). There are two: `feed/statuses` and `feed/facts`.
//!
//! Cases and queues know nothing about feeds. The leader reads the journal after the feed's cursor, turns the
//! entries into messages, and submits them as a batch. One commit stores the batch and advances the cursor.
//! Entries that the feed has no room for wait in the journal.
//!
//! Invariants:
//!
//! - Every journal entry up to the cursor has produced its messages exactly once, and no later entry has
//!   produced any.
//! - Only the oldest message of each key is at the channel, so their order is preserved even if the channel
//!   refuses some.
//! - A message leaves the feed only when it is answered, rejected, or discarded by a person, or when its case is
//!   erased or its step revoked while it waits.
//!
//! `types` has the state, `gather` builds batches from the journal, `facts`, `hall` and `statuses` build the
//! messages, and `files` parses `[[feed]]`.

mod facts;
pub(crate) mod files;
mod gather;
mod hall;
mod statuses;
mod types;

pub use gather::{BatchBuilder, Journal, Stall};
pub use types::{Batch, Command, Event, Held, Item, Part, Reply, Root, Settings, Source, Visit};

use crate::{
    access,
    entity::{
        BodyWrite, Context, Decision, Entity, EntityRef, EventMeta, Input, Kind, PartName, Refusal, Send,
        TimerChange, unexpected,
    },
    erasure::Notice,
    exchange::{BodyRef, ChannelAnswer, ChannelRequest, LINE_MAX, Outcome},
    level,
    message::Message,
    refusal::{CALL_TOO_LARGE, TIMER_UNKNOWN, refuse},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The maximum number of messages that a feed holds, whether at the channel or waiting.
pub const HELD_MAX: usize = 2_048;
/// The maximum number of messages in a batch. Gathering stops at half of this, and no single journal entry
/// produces the other half.
pub const BATCH_MAX: usize = 128;
/// The maximum number of a feed's messages at the channel. With two feeds, it leaves room for cases within
/// the limit on messages pending for one entity.
pub const OUT_MAX: usize = 384;
/// The maximum number of messages that one commit sends, and the number of bodies batched into one deletion
/// request.
const AT_ONCE: usize = 64;
/// How long sending pauses after the channel refuses a message or lets it expire.
pub const PAUSE_MS: i64 = 5_000;
/// The pause grows to a tenth of the oldest message's age, up to this limit, because each attempt writes commits.
const PAUSE_MAX_MS: i64 = 120_000;
/// The delay after which answer bodies are deleted even if they do not fill a batch.
const SWEEP_MS: i64 = 60_000;
const PAUSE: &str = "rest";
const SWEEP: &str = "sweep";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Feed {
    id: String,
    root: Root,
    held: BTreeMap<u64, Arc<Held>>,
    visits: BTreeMap<String, Visit>,
}

/// Returns the name of the part that records the last fact reported for a visit.
pub fn visit_part(visit: &str) -> PartName {
    format!("visit:{visit}")
}

fn held_part(number: u64) -> PartName {
    format!("held:{number:020}")
}

fn channel(code: &str) -> EntityRef {
    EntityRef { kind: Kind::Channel, id: code.to_owned() }
}

fn decided(events: Vec<Event>, reply: Reply) -> Decision<Feed> {
    Decision { events, reply, sends: Vec::new(), timers: Vec::new() }
}

impl Root {
    /// Returns true if the feed is enabled and has room for another batch.
    pub fn takes(&self) -> bool {
        self.settings.as_ref().is_some_and(|settings| settings.on)
            && self.held as usize + BATCH_MAX <= HELD_MAX
    }
}

impl Feed {
    pub fn head(&self) -> &Root {
        &self.root
    }

    fn take(&self, batch: &Batch, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if batch.items.len() > BATCH_MAX {
            return Err(refuse(CALL_TOO_LARGE).with("messages", format!("at most {BATCH_MAX}")));
        }
        // Ignore the batch unless the feed has room and the batch continues from its cursor. This rejects a
        // former leader's batch, and a retry of one that was accepted but whose reply was lost.
        if !self.root.takes() || batch.after != self.root.cursor || batch.through <= batch.after {
            return Ok(decided(Vec::new(), Reply::Taken(false)));
        }
        // The batch is gathered again if it counts on withholding a message that has gone out.
        if batch.withdrawn.iter().any(|number| self.held.get(number).is_none_or(|held| held.out)) {
            return Ok(decided(Vec::new(), Reply::Taken(false)));
        }
        let new = (self.root.last + 1..).zip(&batch.items).map(|(number, item)| {
            Arc::new(Held {
                number,
                key: item.key.clone(),
                case: item.case.clone(),
                subject: item.subject.clone(),
                at_ms: item.at_ms,
                body: BodyRef::of(context.this, number, &item.body),
                out: false,
            })
        });
        let new: Vec<_> = new.collect();
        let taken = Event::Taken { through: batch.through, held: new.clone(), visits: batch.visits.clone() };
        let mut decision = decided(vec![taken], Reply::Taken(true));
        let withdrawn = batch.withdrawn.iter();
        decision
            .events
            .extend(withdrawn.map(|&number| Event::Ended { number, given_up: Some("revoked".to_owned()) }));
        if !self.root.resting {
            let staying = self.held.values().filter(|held| !batch.withdrawn.contains(&held.number));
            self.send(staying.chain(&new), context, &mut decision);
        }
        Ok(decision)
    }

    /// Sends the oldest message of each ordering key in `held` to the channel, unless it is already there,
    /// within [`OUT_MAX`] and [`AT_ONCE`]. The channel's answers trigger sending the rest.
    fn send<'a>(
        &self,
        held: impl Iterator<Item = &'a Arc<Held>> + Clone,
        context: &Context<'_>,
        decision: &mut Decision<Self>,
    ) {
        let Some(settings) = &self.root.settings else { return };
        let room = OUT_MAX.saturating_sub(held.clone().filter(|one| one.out).count()).min(AT_ONCE);
        let mut keys = BTreeSet::new();
        let heads = held.filter(|one| keys.insert(one.key.as_str()) && !one.out);
        let (mut numbers, mut requests) = (Vec::new(), Vec::new());
        for one in heads.take(room) {
            numbers.push(one.number);
            requests.push(ChannelRequest {
                id: format!("{}-{}", self.id, one.number),
                case: one.case.clone(),
                kind: settings.kind.clone(),
                key: one.key.clone(),
                subject: one.subject.clone(),
                body: one.body.clone(),
                expires_ms: None,
                depth: 0,
            });
        }
        for together in requests.chunks(if level::allows(context.level, level::LEDGERS) {
            crate::message::TOGETHER_MAX
        } else {
            1
        }) {
            let message = match together {
                [one] => Message::ChannelRequest(Box::new(one.clone())),
                _ => Message::ChannelRequests(together.to_vec()),
            };
            decision.sends.push(Send { target: channel(&settings.channel), message });
        }
        if !numbers.is_empty() {
            decision.events.push(Event::Sent { numbers });
        }
    }

    /// Returns the number of the message with this id, if it is at the channel.
    fn out(&self, id: &str) -> Option<u64> {
        let number = id.strip_prefix(&self.id)?.strip_prefix('-')?.parse().ok()?;
        self.held.get(&number).filter(|held| held.out).map(|held| held.number)
    }

    /// Takes back the messages that the channel has refused.
    fn refused(
        &self,
        requests: &[ChannelRequest],
        reason: &str,
        context: &Context<'_>,
    ) -> Option<Decision<Self>> {
        let events = requests
            .iter()
            .filter_map(|one| Some(Event::Returned { number: self.out(&one.id)?, reason: line(reason) }));
        self.settle(events.collect(), &[], context)
    }

    fn answered(&self, answers: &[ChannelAnswer], context: &Context<'_>) -> Option<Decision<Self>> {
        let events = answers.iter().filter_map(|answer| {
            let number = self.out(&answer.id)?;
            Some(match &answer.outcome {
                Outcome::Answered => Event::Ended { number, given_up: None },
                Outcome::Rejected { reason } | Outcome::Discarded { reason } => {
                    Event::Ended { number, given_up: Some(line(reason)) }
                }
                Outcome::Expired | Outcome::Withdrawn | Outcome::Refused { .. } => {
                    Event::Returned { number, reason: line(answer.outcome.name()) }
                }
            })
        });
        self.settle(events.collect(), answers, context)
    }

    /// Sends the next messages after some have ended, or pauses if one has come back. Returns `None` without events.
    fn settle(
        &self,
        events: Vec<Event>,
        answers: &[ChannelAnswer],
        context: &Context<'_>,
    ) -> Option<Decision<Self>> {
        events.first()?;
        let ended =
            Vec::from_iter(events.iter().filter_map(|event| {
                if let Event::Ended { number, .. } = event { Some(*number) } else { None }
            }));
        let (has_returned, mut decision) = (ended.len() < events.len(), decided(events, Reply::None));
        self.discard_bodies(answers, context, &mut decision);
        let age_ms = self.root.oldest_ms.map_or(0, |oldest_ms| context.now_ms - oldest_ms);
        match (self.root.resting, has_returned) {
            (true, _) => {}
            (_, true) => decision.timers.push(TimerChange::Set {
                name: PAUSE.to_owned(),
                due_ms: context.now_ms + (age_ms / 10).clamp(PAUSE_MS, PAUSE_MAX_MS),
            }),
            _ => self.send(
                self.held.values().filter(|held| !ended.contains(&held.number)),
                context,
                &mut decision,
            ),
        }
        Some(decision)
    }

    /// Queues the answers' bodies for deletion, since nobody reads them. The channel is asked to delete them
    /// in batches.
    fn discard_bodies(
        &self,
        answers: &[ChannelAnswer],
        context: &Context<'_>,
        decision: &mut Decision<Self>,
    ) {
        let bodies = answers
            .iter()
            .flat_map(|answer| answer.body.iter().chain(&answer.others))
            .filter(|body| body.holder.kind == Kind::Channel);
        let bodies: Vec<_> = bodies.map(|body| (body.holder.id.clone(), body.number)).collect();
        if self.root.spent.len() + bodies.len() >= AT_ONCE {
            sweep(self.root.spent.iter().chain(&bodies), decision);
        } else if !bodies.is_empty() {
            if self.root.spent.is_empty() {
                decision
                    .timers
                    .push(TimerChange::Set { name: SWEEP.to_owned(), due_ms: context.now_ms + SWEEP_MS });
            }
            decision.events.push(Event::Spent { bodies });
        }
    }

    /// Drops the waiting messages of an erased case, and has the channel discard the one that it holds.
    fn erase_case(&self, notice: &Notice) -> Decision<Self> {
        let mut decision = decided(Vec::new(), Reply::None);
        for held in self.held.values().filter(|held| held.case == notice.case) {
            if held.out {
                decision
                    .sends
                    .extend(self.root.settings.iter().map(|own| notice.to(Kind::Channel, &own.channel)));
            } else {
                decision
                    .events
                    .push(Event::Ended { number: held.number, given_up: Some("erased".to_owned()) });
            }
        }
        decision
    }

    fn count(&mut self) {
        self.root.held = u32::try_from(self.held.len()).unwrap_or(u32::MAX);
        self.root.oldest_ms = self.held.values().next().map(|held| held.at_ms);
    }

    fn set_out(&mut self, number: u64, out: bool) {
        if let Some(held) = self.held.get_mut(&number) {
            Arc::make_mut(held).out = out;
        }
    }
}

fn line(text: &str) -> String {
    text.chars().take(LINE_MAX).collect()
}

fn sweep<'a>(bodies: impl Iterator<Item = &'a (String, u64)>, decision: &mut Decision<Feed>) {
    let mut holders = BTreeMap::<&str, Vec<u64>>::new();
    for (holder, number) in bodies {
        holders.entry(holder).or_default().push(*number);
    }
    let forget =
        |(holder, numbers)| Send { target: channel(holder), message: Message::ForgetBodies { numbers } };
    decision.sends.extend(holders.into_iter().map(forget));
    decision.events.push(Event::Swept);
    decision.timers.push(TimerChange::Clear { name: SWEEP.to_owned() });
}

impl Entity for Feed {
    const KIND: Kind = Kind::Feed;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self { id: id.to_owned(), root: Root::default(), held: BTreeMap::new(), visits: BTreeMap::new() }
    }

    fn exists(&self) -> bool {
        self.root.settings.is_some()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        match command {
            Command::Take(batch) => self.take(batch, context),
            Command::Configure { settings, from } => {
                let changes = self.root.settings.as_ref().map_or(settings.on, |old| old != settings);
                let configured =
                    changes.then(|| Event::Configured { settings: settings.clone(), from: *from });
                Ok(decided(configured.into_iter().collect(), Reply::None))
            }
        }
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let nothing = || decided(Vec::new(), Reply::None);
        let decision = match message {
            Message::Erased(notice) => Some(self.erase_case(notice)),
            _ if source.kind != Kind::Channel => None,
            Message::ChannelAnswer(answer) => self.answered(std::slice::from_ref(answer), context),
            Message::ChannelAnswers(answers) => self.answered(answers, context),
            Message::Refused { reason, of } => match of.as_ref() {
                Message::ChannelRequest(request) => {
                    self.refused(std::slice::from_ref(request), reason, context)
                }
                Message::ChannelRequests(requests) => self.refused(requests, reason, context),
                _ => Some(nothing()),
            },
            Message::ChannelProgress { .. } | Message::BodiesForgotten { .. } => Some(nothing()),
            _ => None,
        };
        decision.ok_or_else(|| unexpected(source, message))
    }

    fn fire(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let mut decision = decided(Vec::new(), Reply::None);
        match timer {
            PAUSE => {
                decision.events.push(Event::Rested);
                self.send(self.held.values(), context, &mut decision);
            }
            SWEEP => {
                sweep(self.root.spent.iter(), &mut decision);
                // The timer has just fired, so it needs no clearing.
                decision.timers.clear();
            }
            _ => return Err(refuse(TIMER_UNKNOWN).with("timer", timer)),
        }
        Ok(decision)
    }

    fn evolve(&mut self, event: &Event, _meta: &EventMeta) {
        match event {
            Event::Configured { settings, from } => {
                if self.root.settings.replace(settings.clone()).is_none() {
                    (self.root.from, self.root.cursor) = (*from, *from);
                }
            }
            Event::Taken { through, held, visits } => {
                self.root.cursor = *through;
                self.root.last += held.len() as u64;
                self.held.extend(held.iter().map(|one| (one.number, Arc::clone(one))));
                for (name, visit) in visits {
                    match visit {
                        Some(visit) => self.visits.insert(name.clone(), *visit),
                        None => self.visits.remove(name),
                    };
                }
            }
            Event::Sent { numbers } => numbers.iter().for_each(|number| self.set_out(*number, true)),
            Event::Returned { number, .. } => {
                self.set_out(*number, false);
                self.root.resting = true;
            }
            Event::Rested => self.root.resting = false,
            Event::Ended { number, given_up } => {
                self.held.remove(number);
                *if given_up.is_some() { &mut self.root.given_up } else { &mut self.root.delivered } += 1;
            }
            Event::Spent { bodies } => self.root.spent.extend_from_slice(bodies),
            Event::Swept => self.root.spent.clear(),
        }
        self.count();
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::Taken { held, visits, .. } => {
                let held = held.iter().map(|one| held_part(one.number));
                held.chain(visits.keys().map(|name| visit_part(name))).collect()
            }
            Event::Sent { numbers } => numbers.iter().copied().map(held_part).collect(),
            Event::Returned { number, .. } | Event::Ended { number, .. } => vec![held_part(*number)],
            Event::Configured { .. } | Event::Rested | Event::Spent { .. } | Event::Swept => Vec::new(),
        }
    }

    fn level(_event: &Event) -> u32 {
        level::STATE
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        match name.split_once(':')? {
            ("held", number) => self.held.get(&number.parse().ok()?).cloned().map(Part::Held),
            ("visit", name) => self.visits.get(name).copied().map(Part::Visit),
            _ => None,
        }
    }

    fn load(id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        let mut feed = Self { root, ..Self::empty(id) };
        for (name, part) in parts {
            match part {
                Part::Held(held) => drop(feed.held.insert(held.number, held)),
                Part::Visit(visit) => {
                    feed.visits.extend(name.split_once(':').map(|(_, name)| (name.to_owned(), visit)))
                }
            }
        }
        feed
    }

    fn body_writes<'a>(&self, input: &Input<'a, Self>, events: &'a [Event]) -> Vec<BodyWrite<'a>> {
        let mut writes = Vec::new();
        if let (Input::Command(Command::Take(batch)), Some(Event::Taken { held, .. })) =
            (input, events.first())
        {
            let bodies = held.iter().zip(&batch.items);
            writes.extend(
                bodies.map(|(held, item)| BodyWrite { number: held.number, body: Some(&item.body.0) }),
            );
        }
        writes.extend(events.iter().filter_map(|event| match event {
            Event::Ended { number, .. } => Some(BodyWrite { number: *number, body: None }),
            _ => None,
        }));
        writes
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        match command {
            Command::Configure { .. } => access::administrator(context),
            Command::Take(_) => Ok(()),
        }
    }
}
