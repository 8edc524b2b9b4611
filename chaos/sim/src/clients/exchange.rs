//! Simulated users of channels. Officers open cases and send outbound requests. Connectors take and
//! acknowledge deliveries; complete, fail, reject or report on them; make nested requests to other channels;
//! and submit inbound messages. Connectors also misbehave: they use old tokens and other connectors'
//! messages, repeat verdicts and inbound messages, respond late, and crash.
//!
//! The results are checked from the commits (`crate::services`) and from the responses to calls.
//!
//! Invariants:
//! - A crashed connector sends nothing and has forgotten its deliveries. Old tokens are retained only to
//!   forge verdicts.
//! - During wind-down there are no new requests or forged verdicts, and connectors work until nothing is
//!   left.

use super::{
    caller::{CallOutcome, CallRequest, Caller},
    fixtures, places,
};
use crate::port::{Action, Event, NOTICE_ATTEMPT, NodeId, Notice, StreamMessage};
use okno_checks::random::Random;
use okno_domain::{
    case,
    channel::{
        Command, Exchanged, MessageState, Mode, NewInbound, NewSubRequest, Reply, Selection, Settled, Take,
        Token, Verdict, VerdictKind,
    },
    entity::{EntityRef, Kind, Principal},
    exchange::Content,
    ids,
    registry::{AnyCommand, AnyReply},
};
use okno_runtime::channels::DeliveryRef;
use std::collections::VecDeque;

/// The maximum number of cases in a run, which bounds the final reads.
const CASES_MAX: usize = 8;
/// The number of past deliveries retained for forging verdicts.
const OLD_MAX: usize = 24;
const REPEATS_MAX: usize = 6;
/// The number of distinct external ids of inbound messages. It is small so that some repeat.
const INBOUND_IDS_MAX: u64 = 12;
/// The range of downtimes of a crashed connector.
const AWAY_US: (u64, u64) = (600_000, 4_000_000);
/// The range of pauses between calls of an idle connector, and of all clients during wind-down.
const QUIET_US: (u64, u64) = (150_000, 450_000);
/// Interval of a connector's heartbeats on its stream.
const HEARTBEAT_US: u64 = 300_000;
/// The maximum number of deliveries that a connector takes in one call.
const TAKE_MAX: u64 = 4;
/// The range of expiry times of nested requests. Expiry is the only thing that ends requests that wait for
/// each other.
const NESTED_EXPIRY_MS: (u64, u64) = (200, 3_000);
/// One more than the number of nested requests that a message may make.
const TOO_MANY: u64 = 9;
/// A value, out of `0..100`, for which a connector's random choice of verdict is a failure. It is forced
/// while the external system is down.
const FAIL_DRAW: u64 = 70;
/// A channel that does not exist.
const NO_CHANNEL: &str = "nowhere";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Requester(usize),
    Connector(usize),
    /// The administrator, who pauses and resumes channels, redrives dead letters, and discards them at the
    /// end.
    Administrator,
}

/// A delivery that a connector is working on.
#[derive(Debug, Clone)]
struct Delivery {
    id: String,
    token: Token,
    due_us: u64,
    depth: u8,
    /// True if nested requests were already made for this delivery.
    requested: bool,
}

struct Actor {
    role: Role,
    caller: Caller,
    rest_until: u64,
    away_until: u64,
    held: Vec<Delivery>,
    /// The node a connector is attached to, and the time of its next heartbeat.
    stream: Option<(NodeId, u64)>,
    repeats: VecDeque<CallRequest>,
}

#[derive(Debug, Clone)]
struct KnownCase {
    id: String,
    accepted: bool,
    over: bool,
}

/// The officers, connectors and administrator that use the channels in a run.
pub struct Exchange {
    actors: Vec<Actor>,
    cases: Vec<KnownCase>,
    /// Recent deliveries to any connector, used to forge verdicts.
    old: VecDeque<(String, Token)>,
    think_us: (u64, u64),
    /// The percentage chance of a forged verdict. `crashes` is the chance of a crash.
    forgeries: u64,
    crashes: u64,
    /// The percentage chance that a connector makes nested requests first.
    nested_chance: u64,
    /// The percentage chance that the external system is down.
    down: u64,
    bodies: u64,
    winding_down: bool,
}

impl Exchange {
    pub fn new(seed: u64, nodes: &[u64], stream: u64) -> Self {
        let mut random = Random::new(seed, stream);
        let requesters = (0..places::REQUESTERS.len()).map(Role::Requester);
        let connectors = (0..places::CONNECTORS.len()).map(Role::Connector);
        let roles = requesters.chain(connectors).chain([Role::Administrator]);
        let actors = roles
            .zip(1..)
            .map(|(role, own)| Actor {
                role,
                caller: Caller::new(seed, stream + own, nodes),
                rest_until: 0,
                away_until: 0,
                held: Vec::new(),
                stream: None,
                repeats: VecDeque::new(),
            })
            .collect();
        let hurry = random.within(2, 10);
        Self {
            actors,
            cases: Vec::new(),
            old: VecDeque::new(),
            think_us: (1_000 * hurry, 12_000 * hurry),
            forgeries: random.within(2, 14),
            crashes: random.within(0, 6),
            nested_chance: random.within(4, 24),
            down: if random.percent(30) { random.within(30, 70) } else { 0 },
            bodies: 0,
            winding_down: false,
        }
    }

    pub fn count(&self) -> usize {
        self.actors.len()
    }

    /// Returns the ids of the cases that were or may have been opened.
    pub fn cases(&self) -> impl Iterator<Item = &str> {
        self.cases.iter().map(|case| case.id.as_str())
    }

    pub fn wind_down(&mut self) {
        self.winding_down = true;
    }

    /// Returns true if the run is winding down and no call is in progress.
    pub fn idle(&self) -> bool {
        self.winding_down && self.actors.iter().all(|actor| actor.caller.is_free())
    }

    pub fn on(&mut self, at: usize, event: Event, now: u64, wall_ms: i64, out: &mut Vec<Action>) {
        if now < self.actors[at].away_until {
            return;
        }
        if matches!(event, Event::Broken { attempt: NOTICE_ATTEMPT, .. }) {
            // The stream ended, so the connector reattaches to any node that responds.
            self.actors[at].stream = None;
        }
        self.maintain_stream(at, now, out);
        if let Some((requested, ending)) = self.actors[at].caller.on(event, now, out) {
            self.ended(at, requested, &ending, now, out);
        }
        let actor = &self.actors[at];
        if actor.caller.is_free() && now >= actor.rest_until {
            self.act(at, now, wall_ms, out);
        }
    }

    /// Maintains a connector's stream to the node that its calls go to, and occasionally breaks it at random.
    fn maintain_stream(&mut self, at: usize, now: u64, out: &mut Vec<Action>) {
        let Actor { role, caller, stream, .. } = &mut self.actors[at];
        if !matches!(role, Role::Connector(_)) {
            return;
        }
        let node = caller.node(now);
        match *stream {
            Some((_, next)) if now < next => return,
            Some((own, _)) if own != node || caller.random.percent(8) => {
                self.notify(at, own, StreamMessage::End { goodbye: false }, out);
            }
            _ => {}
        }
        self.notify(at, node, StreamMessage::Heartbeat, out);
        let next = now + HEARTBEAT_US;
        self.actors[at].stream = Some((node, next));
        out.push(Action::Wake { at_us: next });
    }

    fn notify(&self, at: usize, node: NodeId, up: StreamMessage, out: &mut Vec<Action>) {
        let Role::Connector(own) = self.actors[at].role else { return };
        let (connector, channel) = places::CONNECTORS[own];
        out.push(Action::Notify { node, notice: Notice::Stream { channel, connector, up } });
    }

    fn rest(&mut self, at: usize, now: u64, (from, to): (u64, u64), out: &mut Vec<Action>) {
        let actor = &mut self.actors[at];
        actor.rest_until = now + 1 + actor.caller.random.within(from, to);
        out.push(Action::Wake { at_us: actor.rest_until });
    }

    fn ended(
        &mut self,
        at: usize,
        requested: CallRequest,
        ending: &CallOutcome,
        now: u64,
        out: &mut Vec<Action>,
    ) {
        let mut pause = if self.winding_down { QUIET_US } else { self.think_us };
        match ending {
            CallOutcome::Done { reply: AnyReply::Channel(Reply::Exchanged(exchanged)), .. } => {
                let nothing = exchanged.handed.is_empty() && self.actors[at].held.is_empty();
                self.on_exchanged(at, &requested, exchanged, now, out);
                if nothing {
                    pause = QUIET_US;
                }
            }
            CallOutcome::Done { reply: AnyReply::Case(reply), .. } => self.learn(&requested.target.id, reply),
            // A refused verdict means that the connector has lost the delivery.
            CallOutcome::Refused(_) => {
                if let AnyCommand::Channel(Command::Exchange { verdicts, .. }) = &requested.command {
                    for verdict in verdicts {
                        self.actors[at].held.retain(|own| own.token != verdict.token);
                    }
                }
                if let AnyCommand::Case(case::Command::Open(_)) = &requested.command {
                    self.cases.retain(|case| case.id != requested.target.id || case.accepted);
                }
            }
            CallOutcome::Done { .. } | CallOutcome::NotApplied | CallOutcome::Unknown => {}
        }
        let actor = &mut self.actors[at];
        if actor.repeats.len() >= REPEATS_MAX {
            actor.repeats.pop_front();
        }
        if !matches!(ending, CallOutcome::NotApplied) {
            actor.repeats.push_back(requested);
        }
        self.rest(at, now, pause, out);
    }

    /// Handles the response to a connector's call: drops the settled deliveries and holds the newly
    /// dispatched ones.
    fn on_exchanged(
        &mut self,
        at: usize,
        requested: &CallRequest,
        exchanged: &Exchanged,
        now: u64,
        out: &mut Vec<Action>,
    ) {
        let AnyCommand::Channel(Command::Exchange { verdicts, .. }) = &requested.command else { return };
        let Self { actors, old, .. } = self;
        let Actor { caller, held, stream, .. } = &mut actors[at];
        for (verdict, Settled { reason, .. }) in verdicts.iter().zip(&exchanged.results) {
            let goes_on = matches!(verdict.said, VerdictKind::Progress { .. }) && reason.is_empty();
            if !goes_on {
                held.retain(|delivery| delivery.token != verdict.token);
            }
        }
        let mut arrived = Vec::new();
        for message in &exchanged.handed {
            let MessageState::Out { token, .. } = message.state else { continue };
            if old.len() >= OLD_MAX {
                old.pop_front();
            }
            old.push_back((message.id.clone(), token));
            if held.iter().any(|delivery| delivery.token == token) {
                continue;
            }
            // Most are settled at once, some late, a few so late that another connector has them by then.
            let due_us = now
                + match caller.random.below(12) {
                    0 => caller.random.within(900_000, 3_000_000),
                    1..=3 => caller.random.within(50_000, 600_000),
                    _ => caller.random.within(0, 20_000),
                };
            held.push(Delivery {
                id: message.id.clone(),
                token,
                due_us,
                depth: message.depth,
                requested: !message.subs.is_empty(),
            });
            arrived.push(DeliveryRef { id: message.id.clone(), token });
        }
        // Sometimes deliveries are not acknowledged, as if they had not arrived.
        if !arrived.is_empty() && !caller.random.percent(20) {
            let node = stream.map_or_else(|| caller.node(now), |(node, _)| node);
            self.notify(at, node, StreamMessage::Acknowledgement(arrived), out);
        }
    }

    fn learn(&mut self, id: &str, reply: &case::Reply) {
        let Some(case) = self.cases.iter_mut().find(|case| case.id == id) else { return };
        match reply {
            case::Reply::Advanced(advanced) => match advanced.state {
                case::State::Withdrawn => case.over = true,
                _ => case.accepted = true,
            },
            case::Reply::Asked { .. } => case.accepted = true,
            _ => {}
        }
    }

    fn act(&mut self, at: usize, now: u64, wall_ms: i64, out: &mut Vec<Action>) {
        let role = self.actors[at].role;
        let again = !self.winding_down && self.actors[at].caller.random.percent(5);
        if again && let Some(requested) = self.actors[at].repeats.pop_front() {
            return self.actors[at].caller.call(requested, now, out);
        }
        match role {
            Role::Requester(own) => {
                if !self.winding_down {
                    self.act_as_officer(at, own, now, wall_ms, out);
                }
            }
            Role::Connector(own) => self.work(at, own, now, wall_ms, out),
            Role::Administrator => self.administer(at, now, wall_ms, out),
        }
    }

    fn content(&mut self, what: &str) -> Content {
        self.bodies += 1;
        Content(format!("{what} {}", self.bodies).into_bytes())
    }

    /// Makes an officer's next call: opens or accepts a case, sends an outbound request, or occasionally
    /// cancels a request or withdraws the case.
    fn act_as_officer(&mut self, at: usize, own: usize, now: u64, wall_ms: i64, out: &mut Vec<Action>) {
        let principal = Principal { kind: "operator".into(), id: places::REQUESTERS[own].into() };
        let request = self.actors[at].caller.request(wall_ms);
        let live: Vec<KnownCase> = self.cases.iter().filter(|case| !case.over).cloned().collect();
        let random = &mut self.actors[at].caller.random;
        let new = self.cases.len() < CASES_MAX && (live.is_empty() || random.percent(6));
        let Some(case) = random.one_of(&live).cloned().filter(|_| !new) else {
            if self.cases.len() >= CASES_MAX {
                return self.rest(at, now, QUIET_US, out);
            }
            let id = ids::case_id(&principal, request);
            self.cases.push(KnownCase { id: id.clone(), accepted: false, over: false });
            let opening =
                case::Opening::new(places::HALLS[0], places::REQUESTING_SERVICE, [fixtures::applicant()]);
            let target = EntityRef { kind: Kind::Case, id };
            let requested = CallRequest::new(principal, target, AnyCommand::Case(opening.into()), request);
            return self.actors[at].caller.call(requested, now, out);
        };
        let (draw, key) = (random.below(100), random.below(3));
        let (code, count) = places::OUTBOUND_REQUESTS[random.index(places::OUTBOUND_REQUESTS.len())];
        let asking = u32::try_from(random.within(1, 6)).unwrap_or(1);
        let command = match draw {
            _ if !case.accepted => case::Command::Advance { step: case::Step::Accept },
            0 => case::Command::Advance { step: case::Step::Withdraw { reason: String::new() } },
            1..=6 => case::Command::GiveUpAsk { asking },
            _ => {
                let body = |n: usize, this: &mut Self| case::RequestBody {
                    subject: format!("справка {n}"),
                    key: if key == 0 { String::new() } else { format!("key-{key}") },
                    body: this.content("question"),
                };
                let bodies = (0..count).map(|n| body(n, self)).collect();
                case::Command::Ask { code: code.into(), bodies }
            }
        };
        let target = EntityRef { kind: Kind::Case, id: case.id };
        let requested = CallRequest::new(principal, target, AnyCommand::Case(command), request);
        self.actors[at].caller.call(requested, now, out);
    }

    fn work(&mut self, at: usize, own: usize, now: u64, wall_ms: i64, out: &mut Vec<Action>) {
        let (connector, channel) = places::CONNECTORS[own];
        let honest = self.winding_down;
        let random = &mut self.actors[at].caller.random;
        if !honest && random.percent(self.crashes) {
            return self.die(at, now, out);
        }
        let command = match random.below(100) {
            0..=6 if !honest => self.inbound_messages(at),
            draw => {
                let mut verdicts = self.verdicts(at, now);
                let forge = self.actors[at].caller.random.percent(self.forgeries);
                if !honest && forge {
                    verdicts.extend(self.forge(at));
                }
                let random = &mut self.actors[at].caller.random;
                let messages = if draw < 90 { random.within(1, TAKE_MAX) } else { 0 };
                let messages = u16::try_from(messages).unwrap_or(1);
                Command::Exchange { verdicts, take: Take { messages, bytes: 64 * 1024 } }
            }
        };
        let principal = Principal { kind: "connector".into(), id: connector.into() };
        let request = self.actors[at].caller.request(wall_ms);
        let requested =
            CallRequest::new(principal, places::channel(channel), AnyCommand::Channel(command), request);
        self.actors[at].caller.call(requested, now, out);
    }

    fn die(&mut self, at: usize, now: u64, out: &mut Vec<Action>) {
        // A killed process has its connections closed, a host without power goes silent, and a clean shutdown
        // sends a goodbye.
        if let Some((node, _)) = self.actors[at].stream.take() {
            let how = self.actors[at].caller.random.below(3);
            if how < 2 {
                self.notify(at, node, StreamMessage::End { goodbye: how == 0 }, out);
            }
        }
        let actor = &mut self.actors[at];
        actor.caller.die();
        actor.held.clear();
        actor.away_until = now + actor.caller.random.within(AWAY_US.0, AWAY_US.1);
        actor.rest_until = actor.away_until;
        out.push(Action::Wake { at_us: actor.away_until });
    }

    /// Returns the connector's verdicts on the deliveries whose processing time has elapsed.
    fn verdicts(&mut self, at: usize, now: u64) -> Vec<Verdict> {
        let honest = self.winding_down;
        let due: Vec<Delivery> =
            self.actors[at].held.iter().filter(|own| own.due_us <= now || honest).cloned().collect();
        due.into_iter()
            .map(|delivery| {
                if !honest && let Some(said) = self.nested_requests(at, &delivery) {
                    return Verdict { id: delivery.id, token: delivery.token, said };
                }
                let Delivery { id, token, .. } = delivery;
                let random = &mut self.actors[at].caller.random;
                let draw = match random.below(100) {
                    _ if honest => 0,
                    _ if random.percent(self.down) => FAIL_DRAW,
                    draw => draw,
                };
                let said = match draw {
                    0..=59 => {
                        VerdictKind::Complete { summary: "да".into(), body: Some(self.content("answer")) }
                    }
                    60..=64 => VerdictKind::Complete { summary: String::new(), body: None },
                    65..=82 => VerdictKind::Fail {
                        reason: "занято".into(),
                        retry_after_ms: (draw % 3 == 0).then_some(draw * 3),
                        body: (draw % 2 == 0).then(|| self.content("busy")),
                    },
                    83..=88 => {
                        VerdictKind::Reject { reason: "нет".into(), body: Some(self.content("no")) }
                    }
                    _ => VerdictKind::Progress { text: "идёт".into() },
                };
                Verdict { id, token, said }
            })
            .collect()
    }

    /// Randomly makes nested requests to other channels. Some are invalid: too many, to its own channel, or
    /// to a nonexistent one.
    fn nested_requests(&mut self, at: usize, delivery: &Delivery) -> Option<VerdictKind> {
        let Role::Connector(own) = self.actors[at].role else { return None };
        let (_, channel) = places::CONNECTORS[own];
        let random = &mut self.actors[at].caller.random;
        // Nested requests are likelier to nest further, so that runs reach the depth limit. A delivery that
        // already made some occasionally makes more.
        let chance = match (delivery.requested, delivery.depth) {
            (true, _) => self.nested_chance / 4,
            (false, depth) => self.nested_chance << depth,
        };
        if !random.percent(chance) {
            return None;
        }
        let count = if random.percent(4) { TOO_MANY } else { random.within(1, 3) };
        let requests = (0..count).map(|_| self.nested_request(at, channel)).collect();
        Some(VerdictKind::Ask { requests })
    }

    fn nested_request(&mut self, at: usize, own: &str) -> NewSubRequest {
        let body = self.content("question within");
        let random = &mut self.actors[at].caller.random;
        let other = places::CHANNELS[usize::from(own == places::CHANNELS[0])];
        let channel = match random.below(40) {
            0 => own,
            1 => NO_CHANNEL,
            _ => other,
        };
        let key = match random.below(3) {
            0 => String::new(),
            key => format!("key-{key}"),
        };
        let span = u32::try_from(random.within(NESTED_EXPIRY_MS.0, NESTED_EXPIRY_MS.1)).unwrap_or(1);
        // A request without an ordering key never queues behind a waiting message, so it cannot deadlock and
        // may omit the expiry (which defaults to a day).
        let expires_ms = (!key.is_empty() || random.percent(70)).then_some(span);
        NewSubRequest {
            channel: channel.into(),
            kind: "extract".into(),
            key,
            subject: "справка".into(),
            body,
            expires_ms,
        }
    }

    /// Forges an invalid verdict on a delivery that the connector never held or no longer holds.
    fn forge(&mut self, at: usize) -> Option<Verdict> {
        let body = self.content("a lie");
        let random = &mut self.actors[at].caller.random;
        let (id, mut token) = random.one_of(self.old.make_contiguous()).cloned()?;
        match random.below(4) {
            0 => token.sequence += random.within(1, 50),
            1 => token.term = token.term.saturating_sub(1),
            _ => {}
        }
        let said = match random.below(3) {
            0 => VerdictKind::Fail { reason: "ложь".into(), retry_after_ms: None, body: None },
            _ => VerdictKind::Complete { summary: "ложь".into(), body: Some(body) },
        };
        Some(Verdict { id, token, said })
    }

    /// Builds a command that submits inbound messages. Some are repeats, a few with a different body.
    fn inbound_messages(&mut self, at: usize) -> Command {
        let case = self.actors[at].caller.random.one_of(&self.cases).map(|case| case.id.clone());
        let random = &mut self.actors[at].caller.random;
        let count = random.within(1, 2);
        let inbound_messages = (0..count)
            .map(|_| {
                let number = random.below(INBOUND_IDS_MAX);
                let other = if random.percent(8) { " другое" } else { "" };
                // A third of the messages never refer to a case. The others do if any case is known yet.
                let about =
                    if number.is_multiple_of(3) { String::new() } else { case.clone().unwrap_or_default() };
                NewInbound {
                    outside_id: format!("вх-{number}"),
                    about,
                    kind: "notice".into(),
                    subject: "письмо".into(),
                    body: Content(format!("letter {number}{other}").into_bytes()),
                }
            })
            .collect();
        Command::Receive { letters: inbound_messages }
    }

    fn administer(&mut self, at: usize, now: u64, wall_ms: i64, out: &mut Vec<Action>) {
        let caller = &mut self.actors[at].caller;
        let channel = places::CHANNELS[caller.random.index(places::CHANNELS.len())];
        let which = Selection::Oldest(u16::try_from(caller.random.within(1, 8)).unwrap_or(1));
        let command = match (self.winding_down, caller.random.below(10)) {
            (true, 0..=4) => Command::Steer { mode: Mode::Open, reason: String::new() },
            (true, _) => Command::Discard { which, reason: "закрыто".into() },
            (false, 0) => Command::Steer { mode: Mode::Paused, reason: "работы".into() },
            (false, 1) => Command::Steer { mode: Mode::Draining, reason: "работы".into() },
            (false, 2..=5) => Command::Steer { mode: Mode::Open, reason: String::new() },
            (false, 6) => Command::Discard { which, reason: "не нужно".into() },
            (false, _) => Command::Redrive { which },
        };
        let request = caller.request(wall_ms);
        let target = places::channel(channel);
        let requested =
            CallRequest::new(fixtures::administrator(), target, AnyCommand::Channel(command), request);
        caller.call(requested, now, out);
    }
}
