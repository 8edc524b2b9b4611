//! Feeds the hall and channel checkers of `okno-checks` during a run. It translates committed events,
//! responses to callers and the final stores into the checkers' types. The only thing derived here is which
//! call caused which commit.

use crate::clients::{hall::StationStatus, places, translate};
use convert::{channel_move, hall_move, message, request_state, slot, ticket, to_verdict, token, window};
use okno_checks::{
    breaches::{Breach, Breaches},
    custody::Custody,
    exchange::{self, Cause, Digest, Exchange},
    hall::{self, Hall, Rules, outside},
    history::TicketName,
    invariants::Invariant,
    office,
};
use okno_domain::{
    case::{self, Case, ExchangeState},
    channel::{self, Channel, MessageState},
    entity::{EntityRef, Kind, Principal, Row},
    exchange::{BodyRef, sha256},
    queue::{self, ExternalEvent, ExternalEventKind, Queue},
    refusal::{OUTSIDE_FOREIGN, PAPER_ELSEWHERE, PAPER_TRAVELLING},
    registry::{AnyCommand, AnyReply},
    rows,
    time::MINUTE_MS,
};
use okno_runtime::{
    call::CallResult,
    channels::DeliveryRef,
    codec::{self, CodecError, RecordKind},
    load::load_state,
    work::{entity_key, entity_ref},
};
use okno_storage::{
    commit::{Commit, Record},
    error::StorageError,
    state::StateView,
};
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use uuid::Uuid;

mod convert;
mod custody;

/// The number of a queue's commits read per page.
const HISTORY_PAGE: usize = 1_024;

/// A call: its caller, target and command.
#[derive(Debug, Clone)]
struct Request {
    principal: Principal,
    target: EntityRef,
    command: AnyCommand,
}

/// Event counts from the hall, channel and office checkers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Facts {
    pub hall: hall::Counts,
    pub exchange: exchange::Counts,
    pub office: office::Counts,
    pub custody: okno_checks::custody::Counts,
}

impl Facts {
    /// Returns named counters for the summary of a batch. They show whether the runs reach the situations
    /// they are meant to test.
    pub fn named(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let Self { hall, exchange, office, custody } = self;
        [
            ("tickets", hall.taken),
            ("visits", hall.served),
            ("came-back", hall.came_back),
            ("windows-left", hall.unattended),
            ("to-head", hall.to_head),
            ("slots", hall.slots),
            ("outside-taken", hall.outside),
            ("outside-told", hall.sent_outside),
            ("outside-foreign", hall.foreign),
            ("requests", exchange.asked),
            ("answers", exchange.answered),
            ("deliveries", exchange.handed),
            ("acknowledged", exchange.acknowledged),
            ("given-back", exchange.given_back),
            ("unheard", exchange.unheard),
            ("overdue", exchange.overdue),
            ("overdue-anew", exchange.overdue_anew),
            ("gone", exchange.gone),
            ("buried", exchange.buried),
            ("old-tokens", exchange.old_tokens),
            ("within", exchange.within),
            ("within-expired", exchange.within_expired),
            ("deepest", exchange.deepest),
            ("impossible", exchange.impossible),
            ("letters", exchange.letters),
            ("paper-arrivals", custody.arrivals),
            ("issued-elsewhere", custody.issued_elsewhere),
            ("issues-refused", custody.refused),
            ("offices", office.runs),
            ("done-alone", office.offline),
            ("done-on-both-sides", office.crossed),
            ("receipts-alone", office.receipts_offline),
            ("tasks", office.tasks),
            ("reunions", office.reunions),
            ("papers-admitted", office.admitted),
            ("longest-wait-ms", office.wait_max_ms),
        ]
        .into_iter()
    }
}

/// The checkers of a run's hall and channels.
#[derive(Debug, Default)]
pub struct ServiceCheckers {
    hall: Option<(&'static str, Hall)>,
    exchange: Option<Exchange>,
    custody: Option<Custody>,
    requests: BTreeMap<Uuid, Request>,
    /// The commit index of each request that changed an entity.
    done: BTreeMap<Uuid, u64>,
    /// The number of refused calls from principals that posed as an external queue system.
    foreign: u64,
    violations: Breaches,
}

impl ServiceCheckers {
    /// Creates the checkers, or returns `None` if the run has no hall, channels or deliveries.
    pub fn new(hall: Option<&'static str>, exchange: bool, deliveries: bool) -> Option<Self> {
        let rules = Rules {
            fairness_ms: i64::from(places::FAIRNESS_MINUTES) * MINUTE_MS,
            windows: places::windows(),
            outside: places::outside(),
        };
        (hall.is_some() || exchange || deliveries).then(|| Self {
            custody: deliveries.then(Custody::default),
            hall: hall.map(|office| (office, Hall::new(rules))),
            exchange: exchange.then(|| Exchange::with_leases(places::ACK_MS.into(), places::WORK_MS.into())),
            ..Self::default()
        })
    }

    /// Records a forced recovery of the cluster.
    pub fn recovered(&mut self) {
        if let Some((_, hall)) = &mut self.hall {
            hall.recovered();
        }
    }

    /// Sets the time of the following events.
    pub fn now(&mut self, now_us: u64) {
        if let Some(checker) = &mut self.exchange {
            checker.now(now_us);
        }
    }

    /// Records that a node became leader in this term.
    pub fn leads(&mut self, term: u64) {
        if let Some(checker) = &mut self.exchange {
            checker.leads(term);
        }
    }

    /// Records that the leader's lease task received the acknowledgement of a delivery.
    pub fn acknowledged(&mut self, term: u64, id: &str, of: channel::Token) {
        if let Some(checker) = &mut self.exchange {
            checker.acknowledged(term, id, token(of));
        }
    }

    /// Records that the leader's lease task received a report on a delivery.
    pub fn reported(&mut self, term: u64, id: &str, of: channel::Token) {
        if let Some(checker) = &mut self.exchange {
            checker.reported(term, id, token(of));
        }
    }

    /// Records that a node lost its connection to the holder of these deliveries.
    pub fn given_back(&mut self, deliveries: &[DeliveryRef], gone: bool) {
        if let Some(checker) = &mut self.exchange {
            deliveries.iter().for_each(|own| checker.given_back(&own.id, token(own.token), gone));
        }
    }

    /// Records that the leader's lease task declared the leases of these deliveries expired.
    pub fn lapses(&mut self, term: u64, lapsed: &[channel::Lapsed]) {
        let why = |why| match why {
            channel::Lapse::Unheard => exchange::LapseReason::Unheard,
            channel::Lapse::Overdue => exchange::LapseReason::Overdue,
            channel::Lapse::Gone => exchange::LapseReason::Gone,
        };
        if let Some(checker) = &mut self.exchange {
            lapsed.iter().for_each(|own| checker.lapses(term, &own.id, token(own.token), why(own.why)));
        }
    }

    /// Records a call when it is first sent.
    pub fn record_call(&mut self, id: Uuid, principal: &Principal, target: &EntityRef, command: &AnyCommand) {
        let request =
            || Request { principal: principal.clone(), target: target.clone(), command: command.clone() };
        self.requests.entry(id).or_insert_with(request);
    }

    /// Returns the violations found since the last call.
    pub fn take_violations(&mut self) -> Vec<Breach> {
        let mut all = self.violations.take();
        all.extend(self.custody.iter_mut().flat_map(Custody::take_breaches));
        all.extend(self.hall.iter_mut().flat_map(|(_, hall)| hall.take_breaches()));
        all.extend(self.exchange.iter_mut().flat_map(Exchange::take_breaches));
        all
    }

    /// Returns the checkers' event counts, for reports.
    pub fn facts(&self) -> Facts {
        let hall = self.hall.as_ref().map(|(_, hall)| hall.facts()).unwrap_or_default();
        Facts {
            hall: hall::Counts { foreign: self.foreign, ..hall },
            exchange: self.exchange.as_ref().map(Exchange::facts).unwrap_or_default(),
            office: office::Counts::default(),
            custody: self.custody.as_ref().map(|model| model.counts).unwrap_or_default(),
        }
    }

    /// Checks a commit when the first node applies it.
    pub fn committed(&mut self, index: u64, commit: &Commit, time_ms: i64) {
        let Some(this) = entity_ref(&commit.entity).filter(|_| !commit.events.is_empty()) else { return };
        let request = commit.replies.first().map(|reply| reply.request.key.id);
        let known = request.and_then(|id| self.requests.get(&id)).cloned();
        if let (Some(id), Some(_)) = (request, &known)
            && let Some(before) = self.done.insert(id, index)
        {
            let text = format!("request {id} moved {this} at {before} and at {index}");
            self.violations.add(Invariant::OnceARequest, text);
        }
        if let (Some(model), Some(request)) = (&mut self.custody, &known) {
            custody::register(model, request);
        }
        let checked = match this.kind {
            Kind::Queue => self.queue(&this, commit, known.as_ref(), time_ms),
            Kind::Channel => self.channel(&this, commit, known.as_ref()),
            Kind::Case => self.case(&this, commit),
            _ => Ok(()),
        };
        if let Err(error) = checked {
            let text = format!("entry {index} of {this} cannot be read: {error}");
            self.violations.add(Invariant::SameState, text);
        }
    }

    fn queue(
        &mut self,
        this: &EntityRef,
        commit: &Commit,
        request: Option<&Request>,
        time_ms: i64,
    ) -> Result<(), CodecError> {
        let telling = request.and_then(outside_report);
        let Some((_, checker)) = self.hall.as_mut().filter(|(office, _)| *office == this.id) else {
            if let Some(telling) = telling {
                let text = format!("{this}, which names no outside system, took {telling:?}");
                self.violations.add(Invariant::Refused, text);
            }
            return Ok(());
        };
        let by_number = |ticket: &queue::Ticket| match request.map(|request| &request.command) {
            Some(AnyCommand::Queue(queue::Command::CallNumber { ticket: named, .. })) => {
                *named == ticket.ticket
            }
            _ => false,
        };
        let mut taken = Vec::new();
        for event in events::<queue::Event>(Kind::Queue, commit)? {
            // Automatic calls follow the record of the report.
            let is_reported = |moved: &queue::Moved| {
                telling.is_some() && taken.is_empty() && moved.what != queue::Move::Taken
            };
            if let Some(reported) = export_event(&this.id, &event, commit.time_ms) {
                checker.record_outbound(reported);
            }
            let what = match event {
                queue::Event::Moved(moved) => hall::QueueFact::Moved {
                    by_number: by_number(&moved.ticket),
                    ticket: ticket(&moved.ticket),
                    what: if is_reported(&moved) { hall::Move::Reported } else { hall_move(moved.what) },
                },
                queue::Event::Swept { tickets } => {
                    hall::QueueFact::Swept(tickets.iter().map(translate::ticket_name).collect())
                }
                queue::Event::WindowChanged(desk) => hall::QueueFact::Window(window(&desk)),
                queue::Event::BookingChanged(booking) => hall::QueueFact::Slot(slot(&booking)),
                queue::Event::Cleared { parts } => hall::QueueFact::SlotsForgotten(
                    parts
                        .iter()
                        .filter_map(|part| part.strip_prefix("booking:"))
                        .map(str::to_owned)
                        .collect(),
                ),
                queue::Event::OutsideTaken(seen) => {
                    taken.push(outside::Taken {
                        day: translate::day(seen.day),
                        event: (seen.system.clone(), seen.id.clone()),
                        ticket: seen.ticket.as_ref().map(translate::ticket_name),
                    });
                    continue;
                }
                _ => continue,
            };
            checker.happened(time_ms, what);
        }
        checker.check_inbound(telling.as_ref(), &taken);
        Ok(())
    }

    fn channel(
        &mut self,
        this: &EntityRef,
        commit: &Commit,
        request: Option<&Request>,
    ) -> Result<(), CodecError> {
        let Some(checker) = &mut self.exchange else { return Ok(()) };
        let code = || this.id.clone();
        let mut all = Vec::new();
        for event in events::<channel::Event>(Kind::Channel, commit)? {
            all.push(match event {
                channel::Event::Moved { message: own, why } => exchange::ChannelFact::Moved {
                    channel: code(),
                    message: message(&own),
                    what: channel_move(why),
                },
                channel::Event::Redriven { message: own, .. } => {
                    exchange::ChannelFact::Redriven { channel: code(), message: message(&own) }
                }
                channel::Event::Ended(ended) => exchange::ChannelFact::Ended {
                    channel: code(),
                    id: ended.id,
                    outcome: ended.outcome.name().to_owned(),
                    body: ended.body.map(|body| body.sha256),
                },
                channel::Event::LetterMoved { letter } => exchange::ChannelFact::Letter {
                    channel: code(),
                    number: letter.number,
                    outside_id: letter.outside_id.clone(),
                    body: letter.body.sha256,
                },
                channel::Event::LettersForgotten { numbers, .. } => {
                    exchange::ChannelFact::LettersForgotten { channel: code(), numbers }
                }
                channel::Event::Configured { .. }
                | channel::Event::BodiesForgotten { .. }
                | channel::Event::Remembered { .. }
                | channel::Event::Polled(_)
                | channel::Event::Reviewed(_)
                | channel::Event::RecheckAsked
                | channel::Event::Steered { .. }
                | channel::Event::Accounted(_) => continue,
            });
        }
        let cause = request.map_or(Cause::Other, |request| cause(request, commit.term));
        checker.committed(commit.time_ms, &cause, all);
        Ok(())
    }

    fn case(&mut self, this: &EntityRef, commit: &Commit) -> Result<(), CodecError> {
        if let Some(model) = &mut self.custody {
            custody::case(model, &this.id, commit)?;
        }
        let Some(checker) = &mut self.exchange else { return Ok(()) };
        let mut all = Vec::new();
        for event in events::<case::Event>(Kind::Case, commit)? {
            match event {
                case::Event::Asked(dealt) | case::Event::Exchanged(dealt) => {
                    all.extend(dealt.exchanges.iter().map(|own| exchange::ChannelFact::Request {
                        id: own.id.clone(),
                        state: request_state(&own.state),
                        answer: own.answer.as_ref().map(|body| body.sha256),
                        others: own.others.iter().map(|body| body.sha256).collect(),
                    }));
                }
                case::Event::LetterTaken(letter) => all.push(exchange::ChannelFact::CaseLetter {
                    case: this.id.clone(),
                    channel: letter.channel.clone(),
                    number: letter.letter.number,
                    body: letter.letter.body.sha256,
                }),
                _ => {}
            }
        }
        checker.committed(commit.time_ms, &Cause::Other, all);
        Ok(())
    }

    /// Checks the response to a call, which may arrive long after the caller gave up.
    pub fn record_response(&mut self, id: Uuid, result: &CallResult) {
        let Some(request @ Request { command, target, .. }) = self.requests.get(&id) else { return };
        if let Some(telling) = outside_report(request) {
            let named = self.hall.as_mut().filter(|(office, _)| *office == target.id);
            match (named, result) {
                (Some((_, checker)), CallResult::Done { reply: AnyReply::Queue(reply), .. }) => {
                    let ticket = reply.ticket().map(|told| translate::ticket_name(&told.ticket));
                    checker.answered_outside(&telling, ticket.as_ref());
                }
                (None, CallResult::Done { .. }) => {
                    let text = format!("{target} names no outside system and answered {telling:?}");
                    self.violations.add(Invariant::Refused, text);
                }
                (_, CallResult::Refused(refusal)) if refusal.reason == OUTSIDE_FOREIGN.code => {
                    self.foreign += 1;
                }
                (_, CallResult::Refused(refusal)) if JAMS.contains(&refusal.reason.as_str()) => {
                    self.violations
                        .add(Invariant::OutsideOnce, format!("{telling:?} got {}", refusal.reason));
                }
                _ => {}
            }
        }
        if let (Some(model), CallResult::Refused(refusal)) = (&mut self.custody, result) {
            let is_away = [PAPER_ELSEWHERE.code, PAPER_TRAVELLING.code].contains(&refusal.reason.as_str());
            model.counts.refused += u64::from(is_away);
        }
        match (result, command) {
            (CallResult::Done { reply: AnyReply::Queue(reply), .. }, _) => {
                let own = self.hall.as_mut().filter(|(office, _)| *office == target.id);
                if let (Some((_, checker)), Some(told)) = (own, reply.ticket()) {
                    checker.reported(&translate::ticket_name(&told.ticket), told.revision);
                }
            }
            (CallResult::Done { reply: AnyReply::Channel(reply), .. }, AnyCommand::Channel(command)) => {
                if let Some(checker) = &mut self.exchange {
                    reported(checker, &target.id, command, reply);
                }
            }
            // If a call carries a single verdict, the call's refusal is the result of that verdict.
            (
                CallResult::Refused(refusal),
                AnyCommand::Channel(channel::Command::Exchange { verdicts, .. }),
            ) => {
                if let (Some(checker), [verdict]) = (&mut self.exchange, verdicts.as_slice()) {
                    checker.check_response(&to_verdict(verdict), &refusal.reason);
                }
            }
            _ => {}
        }
    }

    /// Checks a node's store after the cluster has settled. `cases` lists the cases that may have been
    /// opened.
    pub fn check_store<'a>(
        &mut self,
        node: u64,
        view: &StateView,
        time_ms: i64,
        cases: impl Iterator<Item = &'a str>,
    ) -> Result<(), StorageError> {
        if let Some((office, checker)) = &mut self.hall {
            let queue = load_state::<Queue>(view, &places::queue(office))?;
            checker.held(
                &queue.map_or_else(hall::FinalQueue::default, |queue| stored_queue(node, &queue.state)),
                time_ms,
            );
            checker.exported(node, &exported(view, office)?);
        }
        if let Some(checker) = &mut self.exchange {
            checker.held(&stored_channels(node, view, cases)?);
        }
        Ok(())
    }

    /// Returns true if no window's grace period is still running.
    pub fn graces_over(&self) -> bool {
        self.hall.as_ref().is_none_or(|(_, checker)| checker.graces_over())
    }

    /// Returns the workstations whose windows do not yet reflect whether they are connected.
    pub fn stale_stations<'a>(
        &self,
        stations: impl Iterator<Item = StationStatus> + 'a,
    ) -> Vec<StationStatus> {
        let Some((_, checker)) = &self.hall else { return Vec::new() };
        let known = |station: &StationStatus| {
            let window = checker.window_now(station.window);
            match station.alive {
                true => window.is_some_and(|window| window.leased && window.unattended.is_none()),
                false => window.is_none_or(|window| !window.leased),
            }
        };
        stations.filter(|station| !known(station)).collect()
    }
}

/// Returns true if the channels have no work left: no outbound message, no inbound message being routed, and
/// no unanswered request.
pub fn channels_settled<'a>(
    view: &StateView,
    cases: impl Iterator<Item = &'a str>,
) -> Result<bool, StorageError> {
    for code in places::CHANNELS {
        let Some(read) = load_state::<Channel>(view, &places::channel(code))? else { continue };
        let routing =
            |letter: &channel::InboundRecord| matches!(letter.state, channel::InboundState::Routing { .. });
        let letters = !read.state.inbound().any(routing);
        if read.state.messages().next().is_some() || !letters {
            return Ok(false);
        }
    }
    for id in cases {
        let case = load_state::<Case>(view, &EntityRef { kind: Kind::Case, id: id.to_owned() })?;
        let open = |own: &case::Exchange| matches!(own.state, ExchangeState::Sent { .. });
        if case.is_some_and(|case| case.state.exchanges().any(open)) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn events<E: DeserializeOwned>(kind: Kind, commit: &Commit) -> Result<Vec<E>, CodecError> {
    commit.events.iter().map(|record| codec::decode(RecordKind::Event(kind), record)).collect()
}

fn reported(checker: &mut Exchange, code: &str, command: &channel::Command, reply: &channel::Reply) {
    match (command, reply) {
        (channel::Command::Exchange { verdicts, .. }, channel::Reply::Exchanged(exchanged)) => {
            for (verdict, settled) in verdicts.iter().zip(&exchanged.results) {
                checker.check_response(&to_verdict(verdict), &settled.reason);
            }
            for message in &exchanged.handed {
                if let MessageState::Out { token: own, .. } = message.state {
                    checker.check_dispatch(&message.id, token(own));
                }
            }
        }
        (channel::Command::Receive { .. }, channel::Reply::Received { results }) => {
            for received in results.iter().filter(|received| received.reason.is_empty()) {
                checker.check_inbound(code, &received.outside_id, received.number, received.duplicate);
            }
        }
        _ => {}
    }
}

/// The reasons with which rules for staff would refuse an event that has happened already.
const JAMS: [&str; 8] = [
    "WINDOW_BUSY",
    "WINDOW_CLOSED",
    "WINDOW_OTHER",
    "WINDOW_ON_BREAK",
    "WINDOW_UNATTENDED",
    "TICKET_BOUND",
    "CALLS_TOO_FEW",
    "OFFICE_CLOSED",
];

/// Returns the external queue system's event that this call reports, if any.
fn outside_report(request: &Request) -> Option<outside::InboundEvent> {
    let AnyCommand::Queue(queue::Command::Outside(event)) = &request.command else { return None };
    Some(outside::InboundEvent {
        by: request.principal.id.clone(),
        event: (event.system.clone(), event.id.clone()),
        ticket: event.ticket.clone(),
    })
}

/// Converts a queue event to the form in which an external queue system receives it.
fn export_event(office: &str, event: &queue::Event, at_ms: i64) -> Option<outside::OutboundEvent> {
    use hall::TicketStatus;
    let queue::Event::Moved(moved) = event else { return None };
    let reported = ExternalEvent::of(office, event, at_ms)?;
    let stand = match reported.happened {
        ExternalEventKind::Called { window } | ExternalEventKind::CalledAgain { window } => {
            TicketStatus::Called(window)
        }
        ExternalEventKind::Begun { window } => TicketStatus::InService(window),
        ExternalEventKind::PutOff { minutes, .. } => {
            TicketStatus::PutOff { until_ms: reported.at_ms + i64::from(minutes) * MINUTE_MS }
        }
        ExternalEventKind::Registered { .. }
        | ExternalEventKind::CameBack
        | ExternalEventKind::Redirected { .. }
        | ExternalEventKind::Returned { .. } => TicketStatus::Waiting,
        ExternalEventKind::Finished { .. }
        | ExternalEventKind::DidNotCome { .. }
        | ExternalEventKind::Left => TicketStatus::Ended,
    };
    // The day is taken from the id, because the receiver has nothing else to take it from.
    let day =
        reported.id.split(':').nth(1).and_then(|day| day.parse().ok()).unwrap_or(moved.ticket.ticket.day);
    let ticket = TicketName { day: translate::day(day), number: reported.ticket };
    Some(outside::OutboundEvent { id: reported.id, ticket, stand })
}

/// Returns the ids of all events of an office's queue that a node's journal exports to an external system.
fn exported(view: &StateView, office: &str) -> Result<Vec<String>, StorageError> {
    let Ok(key) = entity_key(&places::queue(office)) else { return Ok(Vec::new()) };
    let (mut ids, mut after) = (Vec::new(), 0);
    loop {
        let page = view.history(&key, after, HISTORY_PAGE)?;
        for row in &page {
            after = row.index;
            // An undecodable event leaves a gap, which the checker detects.
            let events = row
                .events
                .iter()
                .filter_map(|record| codec::decode(RecordKind::Event(Kind::Queue), record).ok());
            let time_ms = row.time_ms;
            ids.extend(events.filter_map(|event| Some(export_event(office, &event, time_ms)?.id)));
        }
        if page.len() < HISTORY_PAGE {
            return Ok(ids);
        }
    }
}

/// Returns the cause of a commit that the leader of `term` made for this request.
fn cause(request: &Request, term: u64) -> Cause {
    match &request.command {
        AnyCommand::Channel(channel::Command::Exchange { verdicts, .. }) => Cause::Exchange {
            connector: request.principal.id.clone(),
            verdicts: verdicts.iter().map(to_verdict).collect(),
        },
        AnyCommand::Channel(channel::Command::Lapse { lapsed, .. }) => Cause::Lapse {
            term,
            deliveries: lapsed.iter().map(|lapsed| (lapsed.id.clone(), token(lapsed.token))).collect(),
        },
        AnyCommand::Channel(channel::Command::Receive { letters }) => Cause::Receive(
            letters.iter().map(|letter| (letter.outside_id.clone(), letter.body.sha256())).collect(),
        ),
        _ => Cause::Other,
    }
}

fn stored_queue(node: u64, queue: &Queue) -> hall::FinalQueue {
    let order: Vec<TicketName> =
        queue.in_order().into_iter().map(|own| translate::ticket_name(&own.ticket)).collect();
    hall::FinalQueue {
        node,
        tickets: queue.all_tickets().map(ticket).collect(),
        order,
        day: queue.day().map_or(0, translate::day),
        windows: queue.desks().map(window).collect(),
    }
}

fn stored_channels<'a>(
    node: u64,
    view: &StateView,
    cases: impl Iterator<Item = &'a str>,
) -> Result<exchange::FinalChannels, StorageError> {
    let mut check_store = exchange::FinalChannels { node, ..exchange::FinalChannels::default() };
    let mut body = |what: String, body: &BodyRef| -> Result<(), StorageError> {
        check_store.bodies.push((what, body.sha256, read_back(view, body)?));
        Ok(())
    };
    for code in places::CHANNELS {
        let Some(read) = load_state::<Channel>(view, &places::channel(code))? else { continue };
        check_store.messages.extend(read.state.messages().map(|own| (code.to_owned(), message(own))));
        // An inbound message that a case has accepted is checked with the case, which retains the body or
        // deletes it after a year.
        for letter in read.state.inbound() {
            if !matches!(letter.state, channel::InboundState::Taken { .. }) {
                body(format!("letter {} of {code}", letter.number), &letter.body)?;
            }
        }
    }
    for id in cases {
        let this = EntityRef { kind: Kind::Case, id: id.to_owned() };
        let Some(case) = load_state::<Case>(view, &this)? else { continue };
        for own in case.state.exchanges() {
            check_store.requests.push((own.id.clone(), request_state(&own.state)));
            if !own.forgotten {
                body(format!("request {}", own.id), &own.body)?;
                if let Some(answer) = &own.answer {
                    body(format!("the answer to {}", own.id), answer)?;
                }
                for other in &own.others {
                    body(format!("what passed between channels for {}", own.id), other)?;
                }
            }
        }
        for letter in case.state.inbound_messages().filter(|letter| !letter.forgotten) {
            body(format!("letter {} of case {id}", letter.number), &letter.letter.body)?;
        }
    }
    Ok(check_store)
}

/// The digest of the body stored under a reference.
fn read_back(view: &StateView, body: &BodyRef) -> Result<Option<Digest>, StorageError> {
    let Ok(holder) = entity_key(&body.holder) else { return Ok(None) };
    let Row { table, key } = rows::body(body.number);
    let record: Option<Record> = view.row(table.number(), &key, &holder)?.flatten();
    // A record that does not match its own hash counts as missing.
    Ok(record.and_then(|record| codec::decode_payload(&record).ok()).map(|bytes| sha256(&bytes)))
}
