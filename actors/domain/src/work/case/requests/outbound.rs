//! Decides a case's request groups: creates them, sends their requests to channels, records the answers, and
//! deletes the bodies a year after the case ends.
//!
//! A blocking group moves the case to `interagency` and back, like a manual request. A non-blocking group
//! leaves the state unchanged. Answers are accepted in every state and never refused, because everything
//! received must be retained (R-I2).

use crate::{
    access::stamp,
    case::{
        Case, CaseInbound, Event, Exchange, ExchangeState, ExchangeUpdate, GroupState, INBOUND_MAX,
        INTERAGENCY_MAX, InteragencyRequest, Lifecycle, Reply, RequestBody, RequestGroup, STEPS_MAX, State,
        Step, StepRecord, check,
        decide::{done, known},
        get,
    },
    catalogue::{GroupSpec, SendOrder, Wait},
    channel::{CALL_BYTES_MAX, by_holder},
    entity::{Context, Decision, EntityRef, Kind, Principal, Refusal, Send, TimerChange},
    exchange::{self, BODY_BYTES_MAX, BodyRef, ChannelAnswer, ChannelRequest, InboundMessage, Outcome},
    file,
    message::Message,
    refusal::{
        ASK_OPEN, ASK_UNKNOWN, ASK_UNSATISFIED, BODY_TOO_LARGE, CALL_TOO_LARGE, CASE_LIMIT,
        CASE_STEP_IMPOSSIBLE, FIELD_INVALID, MESSAGE_UNEXPECTED, REQUEST_UNKNOWN, refuse,
    },
    time::year_over_ms,
    validators::expect_line,
};
use std::sync::Arc;

/// The timer that deletes bodies when their retention period ends.
pub(crate) const BODIES_TIMER: &str = "bodies-over";
/// The number of exchanges whose bodies one sweep deletes. Each may refer to about twenty bodies.
const SWEEP_EXCHANGES: usize = 8;
const SWEEP_INBOUND: usize = 16;
/// The delay before the next sweep if one leaves bodies undeleted.
const SWEEP_PAUSE_MS: i64 = 1_000;

/// Builds an update to a case's requests. Lookups see the pending changes first, then the case.
struct UpdateBuilder<'a> {
    case: &'a Case,
    now_ms: i64,
    dealt: ExchangeUpdate,
    sends: Vec<Send>,
}

impl Case {
    fn group_list(&self) -> &[(u32, Arc<RequestGroup>)] {
        self.traffic.as_ref().map_or(&[], |dealings| dealings.groups.as_slice())
    }

    pub(crate) fn exchange_list(&self) -> &[(u32, Arc<Exchange>)] {
        self.traffic.as_ref().map_or(&[], |dealings| dealings.exchanges.as_slice())
    }

    /// Returns the exchange of a request, or `None` for a manual request, which a person makes and answers.
    pub(crate) fn exchange_of(&self, number: u32) -> Option<&Arc<Exchange>> {
        self.traffic.as_ref().and_then(|dealings| get(&dealings.exchanges, number))
    }

    fn inbound_list(&self) -> &[(u32, Arc<CaseInbound>)] {
        self.traffic.as_ref().map_or(&[], |dealings| dealings.inbound.as_slice())
    }

    fn this(&self) -> EntityRef {
        EntityRef { kind: Kind::Case, id: self.id.to_string() }
    }

    /// Returns true if the request is open and blocks the case. Only a channel request can be non-blocking.
    pub(crate) fn blocks(&self, request: &InteragencyRequest) -> bool {
        request.answered_ms.is_none()
            && self.exchange_of(request.number).is_none_or(|exchange| exchange.blocking)
    }

    /// Returns the number of open requests that block the case.
    pub(crate) fn blocking(&self) -> usize {
        self.requests.iter().filter(|(_, request)| self.blocks(request)).count()
    }

    /// Returns the state of the latest request group with this code.
    pub(crate) fn group_state(&self, code: &str) -> Option<GroupState> {
        self.group_list().iter().rev().find(|(_, asking)| asking.code == code).map(|(_, asking)| asking.state)
    }

    /// Checks that every mandatory request group of the service has succeeded, which is required before the
    /// case goes to the authority.
    pub(crate) fn expect_satisfied(&self, context: &Context<'_>) -> Result<(), Refusal> {
        self.expect_satisfied_but(None, context)
    }

    /// Checks that every mandatory request group of the service has succeeded, except the one with this code.
    pub(crate) fn expect_satisfied_but(
        &self,
        code: Option<&str>,
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        self.expect_current_answers()?;
        let asks = context.catalogue.request_groups_of(&self.root.service);
        for ask in asks.filter(|ask| ask.mandatory && Some(ask.code.as_str()) != code) {
            let state = self.group_state(&ask.code);
            if !matches!(state, Some(GroupState::Satisfied { .. })) {
                return Err(refuse(ASK_UNSATISFIED)
                    .with("ask", ask.code.clone())
                    .with("state", state.map_or("not asked", GroupState::name)));
            }
        }
        match self.awaited_requests(context.dated()).into_iter().next() {
            Some(kind) => Err(refuse(ASK_UNSATISFIED).with("ask", kind).with("state", "not answered")),
            None => Ok(()),
        }
    }

    pub(crate) fn decide_request_group(
        &self,
        code: &str,
        bodies: &[RequestBody],
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let state = self.state();
        if !matches!(state, State::Accepted | State::Interagency) {
            return Err(refuse(CASE_STEP_IMPOSSIBLE).with("state", state.name()).with("step", "ask"));
        }
        let mut asks = context.catalogue.request_groups_of(&self.root.service);
        let ask = asks.find(|ask| ask.code == code).ok_or_else(|| {
            let known: Vec<_> = context
                .catalogue
                .request_groups_of(&self.root.service)
                .map(|ask| ask.code.as_str())
                .collect();
            refuse(ASK_UNKNOWN).with("ask", code).with("known", known.join(", "))
        })?;
        if self.group_list().iter().any(|(_, asking)| asking.code == code && asking.state == GroupState::Open)
        {
            return Err(refuse(ASK_OPEN).with("ask", code));
        }
        self.create_group(ask, bodies, &[], context)
    }

    /// Creates a request group and sends the requests that are due. `spans` optionally overrides the group's
    /// expiry for each request.
    pub(crate) fn create_group(
        &self,
        ask: &GroupSpec,
        bodies: &[RequestBody],
        spans: &[Option<i64>],
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let state = self.state();
        self.expect_bodies(ask, bodies)?;
        let mut builder = UpdateBuilder::of(self, context);
        let number = self.group_list().last().map_or(0, |(number, _)| *number) + 1;
        let mut asking = RequestGroup {
            number,
            code: ask.code.clone(),
            wait: ask.wait,
            order: ask.order,
            blocking: ask.blocking,
            requests: Vec::with_capacity(bodies.len()),
            asked_ms: context.now_ms,
            state: GroupState::Open,
        };
        let to = if ask.blocking { State::Interagency } else { state };
        for (n, (request, given)) in (1..).zip(ask.requests.iter().zip(bodies)) {
            let number = self.root.requests_last + n;
            asking.requests.push(number);
            let exchange = Exchange {
                number,
                id: exchange::child_id(&self.id, number),
                asking: asking.number,
                channel: request.channel.clone(),
                kind: request.kind.clone(),
                key: given.key.clone(),
                body: BodyRef::of(&self.this(), u64::from(number), &given.body),
                blocking: ask.blocking,
                span_ms: spans.get(n as usize - 1).copied().flatten().or(ask.expires_ms),
                state: ExchangeState::Planned,
                progress: String::new(),
                answer: None,
                others: Vec::new(),
                forgotten: false,
                files: Vec::new(),
            };
            builder.dealt.requests.push(Arc::new(InteragencyRequest {
                number,
                authority: request.channel.clone(),
                subject: given.subject.clone(),
                sent_ms: context.now_ms,
                answered_ms: None,
                answer: String::new(),
                ways: crate::case::correspondence::Correspondences::default(),
                internal: None,
            }));
            let step = Step::RequestInteragency {
                authority: request.channel.clone(),
                subject: given.subject.clone(),
            };
            let from = if n == 1 { state } else { to };
            builder.record(step, from, to, stamp(&self.root.office, context));
            if ask.order == SendOrder::Parallel || n == 1 {
                builder.send(exchange, &given.subject);
            } else {
                builder.dealt.exchanges.push(Arc::new(exchange));
            }
        }
        builder.dealt.asking = Some(Arc::new(asking));
        builder.dealt.life = ask.blocking.then_some(Lifecycle::Interagency);
        let UpdateBuilder { dealt, sends, .. } = builder;
        let mut decision =
            done(vec![Event::Asked(Box::new(dealt))], Reply::Asked { asking: number, state: to });
        decision.sends = sends;
        Ok(decision)
    }

    fn expect_bodies(&self, ask: &GroupSpec, bodies: &[RequestBody]) -> Result<(), Refusal> {
        if bodies.len() != ask.requests.len() {
            return Err(refuse(FIELD_INVALID).with("requests", format!("{} of them", ask.requests.len())));
        }
        for body in bodies {
            check::required("subject", &body.subject, exchange::LINE_MAX)?;
            expect_line("subject", &body.subject, exchange::LINE_MAX)?;
            expect_line("key", &body.key, exchange::CODE_MAX)?;
            if body.body.0.len() > BODY_BYTES_MAX {
                return Err(refuse(BODY_TOO_LARGE).with("bytes", format!("at most {BODY_BYTES_MAX}")));
            }
        }
        if bodies.iter().map(|body| body.body.0.len()).sum::<usize>() > CALL_BYTES_MAX {
            return Err(refuse(CALL_TOO_LARGE).with("bytes", format!("at most {CALL_BYTES_MAX}")));
        }
        let more = u32::try_from(bodies.len()).unwrap_or(u32::MAX);
        if self.root.requests_last.saturating_add(more) > INTERAGENCY_MAX {
            return Err(refuse(CASE_LIMIT).with("requests", format!("at most {INTERAGENCY_MAX}")));
        }
        if self.root.steps_last.saturating_add(more) > STEPS_MAX {
            return Err(refuse(CASE_LIMIT).with("steps", format!("at most {STEPS_MAX}")));
        }
        Ok(())
    }

    /// Abandons a request group on an officer's command. The group fails, and its open requests are withdrawn
    /// from their channels.
    pub(crate) fn decide_give_up(
        &self,
        number: u32,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        // The service says whether a result follows once nothing is awaited.
        self.known_service(context.dated())?;
        let found = self.group_list().iter().find(|(own, _)| *own == number);
        let asking = found
            .map(|(_, asking)| asking)
            .filter(|asking| asking.state == GroupState::Open)
            .ok_or_else(|| refuse(REQUEST_UNKNOWN).with("asking", number.to_string()))?;
        let mut builder = UpdateBuilder::of(self, context);
        builder.cancel(asking);
        let state = GroupState::Failed { at_ms: context.now_ms };
        builder.dealt.asking = Some(Arc::new(RequestGroup { state, ..asking.as_ref().clone() }));
        builder.resume();
        let to = builder.dealt.life.as_ref().map_or(self.state(), Lifecycle::state);
        Ok(builder.finish(Reply::Asked { asking: number, state: to }))
    }

    /// Decides a message from a channel.
    pub(crate) fn take_channel(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let unexpected =
            || refuse(MESSAGE_UNEXPECTED).with("message", message.name()).with("source", source.to_string());
        let exchange = |id: &str| {
            let own = self.exchange_list().iter().map(|(_, exchange)| exchange);
            own.into_iter().find(|exchange| exchange.id == id && exchange.channel == source.id)
        };
        match message {
            Message::ChannelAnswer(answer) => {
                let exchange = exchange(&answer.id).ok_or_else(unexpected)?;
                Ok(self.answered_by(exchange, answer, context))
            }
            Message::ChannelProgress { id, text } => {
                let exchange = exchange(id).ok_or_else(unexpected)?;
                let mut builder = UpdateBuilder::of(self, context);
                let summary = Exchange { progress: text.clone(), ..exchange.as_ref().clone() };
                builder.dealt.exchanges.push(Arc::new(summary));
                Ok(builder.finish(Reply::None))
            }
            Message::ChannelLetter(letter) => self.take_inbound(source, letter, context),
            Message::BodiesForgotten { .. } => Ok(done(Vec::new(), Reply::None)),
            Message::Refused { reason, of } => match of.as_ref() {
                Message::ChannelRequest(request) => {
                    let exchange = exchange(&request.id).ok_or_else(unexpected)?;
                    let answer = ChannelAnswer {
                        id: request.id.clone(),
                        outcome: Outcome::Refused { reason: reason.clone() },
                        summary: String::new(),
                        body: None,
                        others: Vec::new(),
                        connector: String::new(),
                        files: Vec::new(),
                    };
                    Ok(self.answered_by(exchange, &answer, context))
                }
                // The channel refused a withdrawal or a deletion. It does not have the request or bodies, so
                // there is nothing left to do.
                Message::RequestWithdrawn { .. } | Message::ForgetBodies { .. } => {
                    Ok(done(Vec::new(), Reply::None))
                }
                _ => Err(unexpected()),
            },
            _ => Err(unexpected()),
        }
    }

    /// Records the final answer to a request. The answer is stored even if the case no longer needs it.
    fn answered_by(
        &self,
        exchange: &Arc<Exchange>,
        answer: &ChannelAnswer,
        context: &Context<'_>,
    ) -> Decision<Self> {
        let mut builder = UpdateBuilder::of(self, context);
        let has_bodies = answer.body.is_some() || !answer.others.is_empty();
        let state = ExchangeState::Closed { at_ms: context.now_ms, outcome: answer.outcome.clone() };
        builder.dealt.exchanges.push(Arc::new(Exchange {
            state,
            answer: answer.body.clone(),
            others: answer.others.clone(),
            forgotten: exchange.forgotten && !has_bodies,
            files: answer.files.clone(),
            ..exchange.as_ref().clone()
        }));
        builder.sends.extend(answer.files.iter().map(|id| file::held(*id, &self.root.office)));
        if builder.answer_request(exchange.number, &summary(answer)) {
            let by = if answer.connector.is_empty() {
                context.origin.principal.clone()
            } else {
                Principal { kind: "connector".to_owned(), id: answer.connector.clone() }
            };
            builder.evaluate(exchange.asking);
            builder.resume();
            let to = builder.dealt.life.as_ref().map_or(self.state(), Lifecycle::state);
            let step = Step::InteragencyAnswered { request: exchange.number, answer: summary(answer) };
            let mut stamp = stamp(&self.root.office, context);
            stamp.by = by;
            builder.record(step, self.state(), to, stamp);
        }
        let mut decision = builder.finish(Reply::None);
        decision.timers.extend(self.forget_later(context, has_bodies));
        decision
    }

    fn take_inbound(
        &self,
        source: &EntityRef,
        letter: &InboundMessage,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        self.admit_inbound(&source.id, letter, context)?;
        let number = self.inbound_list().last().map_or(0, |(number, _)| *number) + 1;
        if number > INBOUND_MAX {
            return Err(refuse(CASE_LIMIT).with("letters", format!("at most {INBOUND_MAX}")));
        }
        let taken = CaseInbound {
            number,
            channel: source.id.clone(),
            letter: letter.clone(),
            taken_ms: context.now_ms,
            forgotten: false,
        };
        let mut decision = done(vec![Event::LetterTaken(Arc::new(taken))], Reply::None);
        let message = Message::LetterTaken { number: letter.number };
        decision.sends.push(Send { target: source.clone(), message });
        decision.sends.extend(letter.files.iter().map(|id| file::held(*id, &self.root.office)));
        decision.timers.extend(self.forget_later(context, true));
        Ok(decision)
    }

    /// Returns the timer for the one-year retention of the bodies of a case that ends now.
    pub(crate) fn retention_timer(&self, context: &Context<'_>) -> Option<TimerChange> {
        let kept = !self.exchange_list().is_empty() || !self.inbound_list().is_empty();
        kept.then(|| self.forget_at(context.now_ms, context))
    }

    /// Returns the number of an open group that has no request in a channel.
    pub(crate) fn unsent_group(&self) -> Option<u32> {
        let mut open =
            self.request_groups().filter(|group| group.state == GroupState::Open).map(|group| group.number);
        open.find(|group| {
            !self
                .exchanges()
                .any(|own| own.asking == *group && matches!(own.state, ExchangeState::Sent { .. }))
        })
    }

    /// Returns the event that makes the requests among these withheld messages wait.
    pub(crate) fn plan_again(&self, withheld: &[Send]) -> Option<Event> {
        let is_withheld = |own: &&Exchange| {
            withheld
                .iter()
                .any(|send| matches!(&send.message, Message::ChannelRequest(request) if request.id == own.id))
        };
        let exchanges: Vec<_> = self
            .exchanges()
            .filter(is_withheld)
            .map(|own| Arc::new(Exchange { state: ExchangeState::Planned, ..own.clone() }))
            .collect();
        (!exchanges.is_empty())
            .then(|| Event::Exchanged(Box::new(ExchangeUpdate { exchanges, ..Default::default() })))
    }

    /// Sends the requests that [`Self::plan_again`] made wait.
    pub(crate) fn send_waiting(&self, context: &Context<'_>) -> Decision<Self> {
        let mut builder = UpdateBuilder::of(self, context);
        for group in self.request_groups().filter(|group| group.state == GroupState::Open) {
            let open = self.exchanges().filter(|own| {
                own.asking == group.number && !matches!(own.state, ExchangeState::Closed { .. })
            });
            let due = open.take(if group.order == SendOrder::Parallel { usize::MAX } else { 1 });
            for exchange in due.filter(|own| own.state == ExchangeState::Planned) {
                builder.send(
                    exchange.clone(),
                    get(&self.requests, exchange.number).map_or("", |request| &request.subject),
                );
            }
        }
        if builder.sends.is_empty() { done(Vec::new(), Reply::None) } else { builder.finish(Reply::None) }
    }

    /// Returns the messages that withdraw the open requests from their channels.
    pub(crate) fn withdrawals(&self) -> Vec<Send> {
        let sent = self.exchanges().filter(|exchange| matches!(exchange.state, ExchangeState::Sent { .. }));
        sent.map(withdraw).collect()
    }

    /// Returns the retention timer for a body that arrives after the case has ended. The body is retained as
    /// long as the others, or for its own year if they are already deleted.
    fn forget_later(&self, context: &Context<'_>, body: bool) -> Option<TimerChange> {
        if !body || !self.state().is_over() {
            return None;
        }
        let ended_ms = self.ended_ms()?;
        let TimerChange::Set { name, due_ms } = self.forget_at(ended_ms, context) else { return None };
        if due_ms > context.now_ms {
            return Some(TimerChange::Set { name, due_ms });
        }
        Some(self.forget_at(context.now_ms, context))
    }

    fn forget_at(&self, from_ms: i64, context: &Context<'_>) -> TimerChange {
        let office = context.directory.office(&self.root.office);
        let due_ms = year_over_ms(from_ms, office.map_or(0, |office| office.utc_offset_minutes));
        TimerChange::Set { name: BODIES_TIMER.to_owned(), due_ms }
    }

    /// Deletes bodies after the retention year (R-I2). The case deletes what it sent and asks the holders to
    /// delete what was received. The hashes remain.
    pub(crate) fn forget_bodies(&self, context: &Context<'_>) -> Decision<Self> {
        let mut exchanges = self.exchange_list().iter().filter(|(_, exchange)| !exchange.forgotten);
        let mut letters = self.inbound_list().iter().filter(|(_, letter)| !letter.forgotten);
        let gone: Vec<_> = exchanges.by_ref().take(SWEEP_EXCHANGES).map(|(_, exchange)| exchange).collect();
        let read: Vec<_> = letters.by_ref().take(SWEEP_INBOUND).map(|(_, letter)| letter).collect();
        if gone.is_empty() && read.is_empty() {
            return done(Vec::new(), Reply::None);
        }
        let elsewhere = gone
            .iter()
            .flat_map(|exchange| exchange.answer.iter().chain(&exchange.others))
            .chain(read.iter().map(|letter| &letter.letter.body))
            .filter(|body| body.holder.kind == Kind::Channel);
        let sends = by_holder(elsewhere).into_iter();
        let sends =
            sends.map(|(target, numbers)| Send { target, message: Message::ForgetBodies { numbers } });
        let event = Event::BodiesForgotten {
            exchanges: gone
                .iter()
                .map(|exchange| Arc::new(Exchange { forgotten: true, ..exchange.as_ref().clone() }))
                .collect(),
            letters: read
                .iter()
                .map(|letter| Arc::new(CaseInbound { forgotten: true, ..letter.as_ref().clone() }))
                .collect(),
        };
        let mut decision = done(vec![event], Reply::None);
        decision.sends = sends.collect();
        let files = gone.iter().flat_map(|exchange| &exchange.files);
        let files = files.chain(read.iter().flat_map(|letter| &letter.letter.files));
        decision.sends.extend(files.map(|id| file::released(*id)));
        if exchanges.next().is_some() || letters.next().is_some() {
            let due_ms = context.now_ms + SWEEP_PAUSE_MS;
            decision.timers.push(TimerChange::Set { name: BODIES_TIMER.to_owned(), due_ms });
        }
        decision
    }
}

impl State {
    /// Returns true if the case has ended and no longer waits for answers.
    pub(crate) const fn is_over(self) -> bool {
        matches!(self, Self::Issued | Self::Withdrawn | Self::Unclaimed | Self::Archived)
    }
}

/// Formats the outcome of a request as human-readable text.
fn summary(answer: &ChannelAnswer) -> String {
    let text = match (&answer.outcome, answer.summary.as_str()) {
        (Outcome::Answered, "") => return answer.outcome.name().to_owned(),
        (Outcome::Answered, summary) => summary.to_owned(),
        (outcome, _) if outcome.reason().is_empty() => return outcome.name().to_owned(),
        (outcome, _) => format!("{}: {}", outcome.name(), outcome.reason()),
    };
    text.chars().take(check::TEXT_MAX).collect()
}

fn withdraw(exchange: &Exchange) -> Send {
    Send {
        target: EntityRef { kind: Kind::Channel, id: exchange.channel.clone() },
        message: Message::RequestWithdrawn { id: exchange.id.clone() },
    }
}

impl<'a> UpdateBuilder<'a> {
    fn of(case: &'a Case, context: &Context<'_>) -> Self {
        Self { case, now_ms: context.now_ms, dealt: ExchangeUpdate::default(), sends: Vec::new() }
    }

    fn record(&mut self, step: Step, from: State, to: State, stamp: crate::case::Stamp) {
        let last = self.dealt.records.last().map_or(self.case.root.steps_last, |record| record.number);
        let record =
            StepRecord { number: last + 1, step, from, to, stamp, warnings: Vec::new(), grounds: None };
        self.dealt.records.push(Arc::new(record));
    }

    fn exchange(&self, number: u32) -> Option<&Arc<Exchange>> {
        let changed = self.dealt.exchanges.iter().rev().find(|exchange| exchange.number == number);
        changed.or_else(|| self.case.exchange_of(number))
    }

    fn request(&self, number: u32) -> Option<&Arc<InteragencyRequest>> {
        let changed = self.dealt.requests.iter().rev().find(|request| request.number == number);
        changed.or_else(|| get(&self.case.requests, number))
    }

    /// Sends a planned request to its channel.
    fn send(&mut self, exchange: Exchange, subject: &str) {
        self.sends.push(Send {
            target: EntityRef { kind: Kind::Channel, id: exchange.channel.clone() },
            message: Message::ChannelRequest(Box::new(ChannelRequest {
                id: exchange.id.clone(),
                case: self.case.id.to_string(),
                kind: exchange.kind.clone(),
                key: exchange.key.clone(),
                subject: subject.to_owned(),
                body: exchange.body.clone(),
                expires_ms: exchange.span_ms.map(|span| self.now_ms.saturating_add(span)),
                depth: 0,
            })),
        });
        let state = ExchangeState::Sent { at_ms: self.now_ms };
        self.dealt.exchanges.push(Arc::new(Exchange { state, ..exchange }));
    }

    /// Marks a request as answered. Returns false if it already was.
    fn answer_request(&mut self, number: u32, answer: &str) -> bool {
        let Some(request) = self.request(number).filter(|request| request.answered_ms.is_none()) else {
            return false;
        };
        let answered = InteragencyRequest {
            answered_ms: Some(self.now_ms),
            answer: answer.to_owned(),
            ..request.as_ref().clone()
        };
        self.dealt.requests.push(Arc::new(answered));
        true
    }

    /// Evaluates a request group after an answer: either finishes the group or sends its next request.
    fn evaluate(&mut self, number: u32) {
        let found = self.case.group_list().iter().find(|(own, _)| *own == number);
        let Some(asking) = found.map(|(_, asking)| asking).filter(|asking| asking.state == GroupState::Open)
        else {
            return;
        };
        let (mut good, mut bad, mut sent, mut planned) = (0, 0, 0, None);
        for exchange in asking.requests.iter().filter_map(|number| self.exchange(*number)) {
            match &exchange.state {
                ExchangeState::Planned => planned = planned.or(Some(exchange.number)),
                ExchangeState::Sent { .. } => sent += 1,
                ExchangeState::Closed { outcome, .. } if outcome.is_answered() => good += 1,
                ExchangeState::Closed { .. } => bad += 1,
            }
        }
        // No further requests are sent for a case that has ended or is blocked.
        let stops = self.case.state().is_over() || self.case.restrictions().is_blocked();
        let at_ms = self.now_ms;
        let over = match asking.wait {
            Wait::Any if good > 0 => Some(GroupState::Satisfied { at_ms }),
            Wait::All if bad == 0 && sent == 0 && planned.is_none() => Some(GroupState::Satisfied { at_ms }),
            // One unsuccessful request fails a group that needs all answers, but only once the requests in
            // flight have ended. Its planned requests are never sent.
            Wait::All if bad > 0 && sent == 0 => Some(GroupState::Failed { at_ms }),
            Wait::Any if sent == 0 && planned.is_none() => Some(GroupState::Failed { at_ms }),
            Wait::All | Wait::Any if sent == 0 && stops => Some(GroupState::Failed { at_ms }),
            Wait::All | Wait::Any => None,
        };
        if let Some(state) = over {
            self.cancel(asking);
            self.dealt.asking = Some(Arc::new(RequestGroup { state, ..asking.as_ref().clone() }));
        } else if sent == 0
            && let Some(next) = planned.and_then(|number| self.exchange(number)).cloned()
        {
            let subject =
                self.request(next.number).map(|request| request.subject.clone()).unwrap_or_default();
            self.send(next.as_ref().clone(), &subject);
        }
    }

    /// Withdraws the open requests of a group.
    fn cancel(&mut self, asking: &RequestGroup) {
        let open: Vec<_> =
            asking.requests.iter().filter_map(|number| self.exchange(*number)).cloned().collect();
        for exchange in open {
            match exchange.state {
                ExchangeState::Closed { .. } => continue,
                ExchangeState::Sent { .. } => self.sends.push(withdraw(&exchange)),
                ExchangeState::Planned => {
                    let state = ExchangeState::Closed { at_ms: self.now_ms, outcome: Outcome::Withdrawn };
                    self.dealt.exchanges.push(Arc::new(Exchange { state, ..exchange.as_ref().clone() }));
                }
            }
            self.answer_request(exchange.number, Outcome::Withdrawn.name());
        }
    }

    /// Returns the case to `accepted` once no open request blocks it. An answer never ends a suspension.
    fn resume(&mut self) {
        let open = self.case.requests.iter().filter(|(number, request)| {
            self.case.blocks(request) && self.request(*number).is_some_and(|now| now.answered_ms.is_none())
        });
        if matches!(self.case.root.life, Lifecycle::Interagency) && open.count() == 0 {
            self.dealt.life = Some(Lifecycle::Accepted);
        }
    }

    fn finish(self, reply: Reply) -> Decision<Case> {
        let mut decision = done(vec![Event::Exchanged(Box::new(self.dealt))], reply);
        decision.sends = self.sends;
        decision
    }
}
