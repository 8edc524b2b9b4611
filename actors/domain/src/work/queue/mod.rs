//! The electronic queue of an office (R-Q1 … R-Q13, R-R1, R-C13). Each office has an entity `queue/<office
//! code>`. `docs/administrator/queue.md` describes its behaviour and limits.
//!
//! - [`types`]: commands, events and state. [`v1`]: the legacy ticket format. `builder`: the builder of a
//!   decision.
//! - `tickets`: issuing and moving tickets. `order`: who is called next. `windows`: windows, workstations and
//!   automatic calls.
//! - [`bookings`], [`hindrances`]: appointments. [`board`], [`spoken`]: the hall display and announcements.
//! - `capacity`: the windows' room for bookings. [`guests`], [`texts`]: booking on the public pages, and its text
//!   messages. `forecast`: expected waits.
//! - [`statistics`], [`consultations`]: counts. [`officers`]: assigning cases.
//! - [`external`], `reported`, `timeline`: the events of external queue systems, and their effects.
//! - `day`: timers, the end of the day and cleanup. `restored`: avoiding reuse of numbers after a restore.
//! - [`numbers`]: the office's case numbers. [`Subset`]: partial loading for readers.
//! - `offline`: behaviour while the office is offline. `replay`: replay of its offline actions.
//! - `erase`: the notes about the visitor of an erased case.
//!
//! Invariants:
//!
//! - A ticket's number is unique within its office and day. Its sequence is unique within the queue forever.
//! - Every ticket reaches one final state: at a window, by leaving, or at the end of the day. Only a replayed
//!   offline action or an external system's report can change it afterwards.
//! - `waiting` holds exactly the waiting tickets, by lane and then in calling order.
//! - A window never calls a visitor ahead of one it could call who arrived more than the fairness bound
//!   earlier. The exception is an already called visitor who returned to the head of the queue (ADR 0013).
//! - `windows` holds exactly the tickets that are called or in service, at most one per window and day.
//! - Unless the office is offline: the timer `close` is set while a ticket is open (`sweep` for legacy
//!   tickets), `due` is set no later than the earliest due item, and `sweep` is set while there is anything
//!   to clean up.
//! - Board sequences have no gaps, except for one at each restore.

pub mod board;
pub mod bookings;
mod builder;
mod capacity;
pub mod consultations;
mod day;
mod erase;
pub mod external;
mod forecast;
pub mod guests;
pub mod hindrances;
pub mod numbers;
pub mod officers;
mod offline;
mod order;
mod quotas;
pub(crate) mod redact;
mod replay;
mod reported;
mod restored;
mod shortage;
pub mod spoken;
pub mod statistics;
mod subset;
pub mod texts;
mod tickets;
mod timeline;
pub mod types;
pub mod v1;
mod windows;

pub use board::{BOARD_TAIL, BoardEntry, BoardState, BoardUpdate};
pub use bookings::{BOOKINGS_MAX, Booking, BookingRef, BookingState};
pub use consultations::{About, CONSULTATIONS_PER_DAY_MAX, Consultation};
pub use day::DayEnd;
pub use erase::NotesErased;
pub use external::{EXTERNAL_EVENTS_PER_DAY_MAX, ExternalEvent, ExternalEventKind, ExternalName, SeenEvent};
pub use forecast::Forecast;
pub use guests::{Guest, GuestBooking, GuestCommand, PhoneCode};
pub use hindrances::Hindrance;
pub use numbers::Numbers;
pub use officers::{CaseAssignment, WORK_MAX};
pub use shortage::Shortage;
pub use statistics::{Consulted, Counted, Ending, Histogram, Statistics, Tally};
pub use subset::Subset;
pub use texts::{Recipient, TEXTS_TIMER, Text, TextState, Texted};
pub use timeline::{Source, Timeline};
pub use types::{
    CALLS_MAX, CASES_PER_TICKET_MAX, Closing, Command, Destination, Event, Move, Moved, Part, Purpose,
    REDIRECTS_MAX, Reply, Root, SWEEP_TICKETS_MAX, TICKETS_PER_PREFIX_MAX, Ticket, TicketRef, TicketState,
    VisitOutcome,
};
pub use v1::TicketV1;
pub use windows::{Unattended, WindowRecord, WindowState};

use crate::{
    access,
    entity::{
        BodyWrite, Context, Decision, Entity, EntityRef, EventMeta, Input, Kind, PartName, Refusal, Row,
    },
    grant::RECEIPT_PORTAL,
    level,
    message::Message,
    refusal::{OUTSIDE_FOREIGN, refuse},
    replay::{Replay, SyncedEntry},
};
use jiff::civil::Date;
use order::{Lane, Rank};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// An item that the timer `due` must handle.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Due {
    /// A deferred ticket returns to the queue.
    Back(TicketRef),
    /// The grace period of an unattended window ends.
    Grace(String),
    /// A booking lapses because its visitor did not come.
    Slot(BookingRef),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Queue {
    /// The office code.
    id: String,
    root: Root,
    tickets: BTreeMap<TicketRef, Arc<Ticket>>,
    desks: BTreeMap<String, Arc<WindowRecord>>,
    bookings: BTreeMap<BookingRef, Arc<Booking>>,
    /// The last [`BOARD_TAIL`] board entries, keyed by sequence.
    board: BTreeMap<u64, Arc<BoardEntry>>,
    /// The statistics tallies, keyed by part name.
    tallies: BTreeMap<PartName, Arc<Tally>>,
    /// The external events already processed, keyed by part name.
    seen: BTreeMap<PartName, Arc<SeenEvent>>,
    /// The assignments of cases to officers, keyed by case.
    work: BTreeMap<String, Arc<CaseAssignment>>,
    ends: BTreeMap<Date, Arc<DayEnd>>,
    /// The consultations, keyed by day and number.
    consultations: BTreeMap<(Date, u32), Arc<Consultation>>,
    /// The confirmation codes, keyed by the hash of the telephone number.
    codes: BTreeMap<u64, PhoneCode>,
    /// The text messages to visitors, keyed by day and body number.
    texts: BTreeMap<(Date, u64), Arc<Text>>,
    // The remaining fields are indexes derived from those above.
    waiting: BTreeMap<Lane, BTreeSet<Rank>>,
    /// The ticket that each window holds, keyed by day and window.
    windows: BTreeMap<(Date, String), TicketRef>,
    /// The tickets that have not reached a final state.
    open: BTreeSet<TicketRef>,
    dues: BTreeSet<(i64, Due)>,
    /// The booked slots, keyed by time and service. A slot has two bookings if the portal and an offline
    /// office both booked it.
    slots: BTreeMap<(i64, String), BTreeSet<BookingRef>>,
    /// The number of cases assigned to each officer.
    loads: BTreeMap<String, u32>,
}

impl Queue {
    /// Returns the office code.
    pub fn office(&self) -> &str {
        &self.id
    }

    /// Returns the queue's day, which is the day of its latest ticket.
    pub fn day(&self) -> Option<Date> {
        self.root.day
    }

    pub fn ticket(&self, ticket: &TicketRef) -> Option<&Ticket> {
        self.tickets.get(ticket).map(Arc::as_ref)
    }

    /// Returns the tickets of the queue's day, ordered by number (R-Q8).
    pub fn tickets(&self) -> impl Iterator<Item = &Ticket> {
        let day = self.root.day;
        self.tickets.values().map(Arc::as_ref).filter(move |ticket| Some(ticket.ticket.day) == day)
    }

    /// Returns all stored tickets, including those of past days.
    pub fn all_tickets(&self) -> impl Iterator<Item = &Ticket> {
        self.tickets.values().map(Arc::as_ref)
    }

    /// Returns the ticket that a window has called or is serving on the queue's day.
    pub fn at_window(&self, window: &str) -> Option<&Ticket> {
        self.root.day.and_then(|day| self.held_by(window, day))
    }

    fn held_by(&self, window: &str, day: Date) -> Option<&Ticket> {
        self.windows.get(&(day, window.to_owned())).and_then(|ticket| self.ticket(ticket))
    }

    /// Returns a window's last known state, or `None` if it was never opened.
    pub fn desk(&self, window: &str) -> Option<&WindowRecord> {
        self.desks.get(window).map(Arc::as_ref)
    }

    /// Returns the office's remaining case numbers.
    pub fn numbers(&self) -> &Numbers {
        &self.root.numbers
    }

    /// Returns the states of all windows, ordered by number.
    pub fn desks(&self) -> impl Iterator<Item = &WindowRecord> {
        self.desks.values().map(Arc::as_ref)
    }

    fn put(&mut self, ticket: Arc<Ticket>) {
        self.take_out(&ticket.ticket);
        let name = &ticket.ticket;
        match &ticket.state {
            TicketState::Waiting => {
                self.waiting.entry(order::lane(&ticket)).or_default().insert(order::rank(&ticket));
            }
            TicketState::Called { window, .. } | TicketState::InService { window, .. } => {
                self.windows.insert((name.day, window.clone()), name.clone());
            }
            TicketState::PutOff { until_ms } => {
                self.dues.insert((*until_ms, Due::Back(name.clone())));
            }
            TicketState::Finished { .. } | TicketState::Closed { .. } => {}
        }
        if !ticket.state.is_final() {
            self.open.insert(name.clone());
        }
        self.tickets.insert(name.clone(), ticket);
    }

    fn take_out(&mut self, name: &TicketRef) {
        let Some(ticket) = self.tickets.remove(name) else { return };
        match &ticket.state {
            TicketState::Waiting => {
                let lane = order::lane(&ticket);
                if let Some(turns) = self.waiting.get_mut(&lane) {
                    turns.remove(&order::rank(&ticket));
                    if turns.is_empty() {
                        self.waiting.remove(&lane);
                    }
                }
            }
            TicketState::Called { window, .. } | TicketState::InService { window, .. } => {
                self.windows.remove(&(name.day, window.clone()));
            }
            TicketState::PutOff { until_ms } => {
                self.dues.remove(&(*until_ms, Due::Back(name.clone())));
            }
            TicketState::Finished { .. } | TicketState::Closed { .. } => {}
        }
        self.open.remove(name);
    }

    /// Advances the day's counters for a newly issued ticket.
    fn number(&mut self, name: &TicketRef, sequence: u64) {
        self.root.note_generation(name, sequence);
        self.root.last_sequence = sequence;
        // An office may sync a ticket of a day that is already over in the cluster.
        if self.root.day > Some(name.day) {
            return;
        }
        if self.root.day != Some(name.day) {
            self.root.day = Some(name.day);
            self.root.last_numbers.clear();
        }
        let mut letters = name.number.chars();
        let prefix = letters.next().unwrap_or('?');
        let number = letters.as_str().parse().unwrap_or(TICKETS_PER_PREFIX_MAX);
        let last = self.root.last_numbers.entry(prefix).or_default();
        *last = number.max(*last);
    }

    fn moved(&mut self, moved: &Moved, meta: &EventMeta) {
        if moved.what == Move::Taken {
            self.number(&moved.ticket.ticket, moved.ticket.sequence);
        }
        self.put(Arc::clone(&moved.ticket));
        if let Some(entry) = BoardEntry::of(moved, meta.time_ms) {
            self.put_on_board(Arc::new(entry));
        }
        if let Some(counted) = &moved.counted {
            self.count(counted);
        }
    }

    /// Removes an expired part. Tickets are removed by [`Event::Swept`] instead.
    fn clear(&mut self, part: &str) {
        self.seen.remove(part);
        self.tallies.remove(part);
        match part.split_once(':') {
            Some(("booking", name)) => {
                if let Some(name) = BookingRef::parse(name) {
                    self.take_booking_out(&name);
                }
            }
            Some(("code", phone)) => {
                if let Ok(phone) = phone.parse::<u64>() {
                    self.codes.remove(&phone);
                }
            }
            Some(("text", name)) => {
                if let Some(name) = texts::parse(name, ':') {
                    self.texts.remove(&name);
                }
            }
            Some(("day", day)) => {
                if let Ok(day) = day.parse() {
                    self.ends.remove(&day);
                }
            }
            Some(("consultation", name)) => {
                if let Some(name) = consultations::parse(name) {
                    self.consultations.remove(&name);
                }
            }
            _ => {}
        }
    }
}

impl Entity for Queue {
    const KIND: Kind = Kind::Queue;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            root: Root::default(),
            tickets: BTreeMap::new(),
            desks: BTreeMap::new(),
            bookings: BTreeMap::new(),
            board: BTreeMap::new(),
            tallies: BTreeMap::new(),
            seen: BTreeMap::new(),
            work: BTreeMap::new(),
            ends: BTreeMap::new(),
            consultations: BTreeMap::new(),
            codes: BTreeMap::new(),
            texts: BTreeMap::new(),
            waiting: BTreeMap::new(),
            windows: BTreeMap::new(),
            open: BTreeSet::new(),
            dues: BTreeSet::new(),
            slots: BTreeMap::new(),
            loads: BTreeMap::new(),
        }
    }

    fn exists(&self) -> bool {
        self.root.day.is_some()
            || !self.bookings.is_empty()
            || !self.desks.is_empty()
            || !self.work.is_empty()
            || !self.ends.is_empty()
            || !self.seen.is_empty()
            || !self.consultations.is_empty()
            || !self.codes.is_empty()
            || !self.texts.is_empty()
            || self.numbers().series > 0
            || self.numbers().asked
            || self.root.alone
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let cancels = matches!(
            command,
            Command::CancelBooking { .. } | Command::Guest(guests::GuestCommand::Cancel { .. })
        );
        if matches!(command, Command::ReviewBookings | Command::EraseVisitor(_))
            || cancels && context.directory.successor(&self.id).is_some()
        {
            // The change may have been the removal of the office.
            return self.command(command, &self.at_office(context.directory.office(&self.id), context));
        }
        let at = self.at(context)?;
        if self.root.alone {
            return self.command_offline(command, &at);
        }
        let decision = self.command(command, &at)?;
        // Skip automatic calls, so that a visitor who was just returned is not called again at once. Nor is one
        // of a late report, who may have been served since.
        let skips = match command {
            Command::Outside(event) => event.at_ms < at.now_ms - external::SKEW_MS,
            _ => matches!(command, Command::ReturnToQueue { .. }),
        };
        Ok(if skips { decision } else { self.with_calls_by_load(decision, &at) })
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.take_message(source, message, context)
    }

    fn fire(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        self.take_timer(timer, context)
    }

    fn evolve(&mut self, event: &Event, meta: &EventMeta) {
        match event {
            Event::TicketTaken(ticket) => {
                self.number(&ticket.ticket, ticket.sequence);
                self.put(Arc::new(Ticket::from(&**ticket)));
            }
            Event::TicketCalled(ticket)
            | Event::ServiceBegun(ticket)
            | Event::TicketFinished(ticket)
            | Event::CaseLinked(ticket) => self.put(Arc::new(Ticket::from(&**ticket))),
            Event::Swept { tickets } => {
                for ticket in tickets {
                    self.take_out(ticket);
                }
            }
            Event::Moved(moved) => self.moved(moved, meta),
            Event::Uncounted { counted, .. } => self.uncount(counted),
            Event::WindowChanged(desk) => self.put_desk(Arc::clone(desk)),
            Event::BookingChanged(booking) => self.put_booking(Arc::clone(booking)),
            Event::OutsideTaken(seen) => {
                self.seen.insert(seen.part_name(), Arc::clone(seen));
            }
            Event::CaseGiven(work) => self.assign(Arc::clone(work)),
            Event::CaseLeft { case } => self.unassign(case),
            Event::DayClosed(end) => {
                self.ends.insert(end.day, Arc::clone(end));
            }
            Event::StatisticsFolded { parts } => self.fold_tallies(parts),
            Event::Cleared { parts } => {
                for part in parts {
                    self.clear(part);
                }
            }
            Event::Woke => {}
            Event::CodeChanged(code) => {
                self.codes.insert(code.phone, *code);
            }
            Event::Texted(texted) => self.put_text(Arc::clone(&texted.text)),
            Event::NotesErased(erased) => self.apply_erasure(erased),
            Event::Alone(alone) => self.root.alone = *alone,
            Event::HallLost(day) => self.root.skip_numbers(*day),
            Event::NumbersChanged(numbers) => self.root.numbers = Arc::clone(numbers),
            Event::Consulted { consultation, tallies } => self.consulted(consultation, tallies),
        }
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::TicketTaken(ticket)
            | Event::TicketCalled(ticket)
            | Event::ServiceBegun(ticket)
            | Event::TicketFinished(ticket)
            | Event::CaseLinked(ticket) => vec![ticket.ticket.part_name()],
            Event::Swept { tickets } => tickets.iter().map(TicketRef::part_name).collect(),
            Event::Moved(moved) => {
                let mut parts = vec![moved.ticket.ticket.part_name()];
                if moved.board > 0 {
                    parts.push(board::part_name(moved.board));
                }
                parts.extend(moved.counted.iter().flat_map(|counted| counted.parts()));
                parts
            }
            Event::WindowChanged(desk) => vec![desk.part_name()],
            Event::BookingChanged(booking) => vec![booking.booking.part_name()],
            Event::OutsideTaken(seen) => vec![seen.part_name()],
            Event::CaseGiven(work) => vec![officers::part_name(&work.case)],
            Event::CaseLeft { case } => vec![officers::part_name(case)],
            Event::DayClosed(end) => vec![end.part_name()],
            Event::StatisticsFolded { parts } => {
                let months: BTreeSet<_> =
                    parts.iter().filter_map(|part| statistics::month_part(part)).collect();
                parts.iter().cloned().chain(months).collect()
            }
            Event::Cleared { parts } => parts.clone(),
            Event::Uncounted { counted, .. } => counted.parts(),
            Event::NotesErased(erased) => erased.parts(),
            Event::CodeChanged(code) => vec![code.part_name()],
            Event::Texted(texted) => vec![texted.text.part_name()],
            Event::Woke | Event::NumbersChanged(_) | Event::Alone(_) | Event::HallLost(_) => Vec::new(),
            Event::Consulted { consultation, tallies } => {
                tallies.iter().cloned().chain([consultation.part_name()]).collect()
            }
        }
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        let (kind, key) = name.split_once(':')?;
        match kind {
            "ticket" => {
                let (day, number) = key.split_once(':')?;
                let ticket = TicketRef { day: day.parse().ok()?, number: number.to_owned() };
                self.tickets.get(&ticket).cloned().map(Part::Visit)
            }
            "window" => self.desks.get(key).cloned().map(Part::Window),
            "booking" => self.bookings.get(&BookingRef::parse(key)?).cloned().map(Part::Booking),
            "board" => self.board_part(key).map(Part::Board),
            "stats" => self.tally_part(name),
            "seen" => self.seen.get(name).cloned().map(Part::Seen),
            "work" => self.work.get(key).cloned().map(Part::Work),
            "consultation" => {
                self.consultations.get(&consultations::parse(key)?).cloned().map(Part::Consultation)
            }
            "code" => self.codes.get(&key.parse::<u64>().ok()?).copied().map(Part::Code),
            "text" => self.texts.get(&texts::parse(key, ':')?).cloned().map(Part::Text),
            "day" => self.ends.get(&key.parse().ok()?).cloned().map(Part::Day),
            _ => None,
        }
    }

    fn load(id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        let mut queue = Self { root, ..Self::empty(id) };
        for (name, part) in parts {
            match part {
                Part::Ticket(ticket) => queue.put(Arc::new(Ticket::from(&*ticket))),
                Part::Visit(ticket) => queue.put(ticket),
                Part::Window(desk) => queue.put_desk(desk),
                Part::Booking(booking) => queue.put_booking(booking),
                Part::Board(entry) => queue.put_on_board(entry),
                Part::Tally(tally) => {
                    queue.tallies.insert(name, tally);
                }
                Part::Seen(seen) => {
                    queue.seen.insert(name, seen);
                }
                Part::Work(work) => queue.assign(work),
                Part::Day(end) => {
                    queue.ends.insert(end.day, end);
                }
                Part::Consultation(consultation) => queue.put_consultation(consultation),
                Part::Code(code) => {
                    queue.codes.insert(code.phone, code);
                }
                Part::Text(text) => queue.put_text(text),
            }
        }
        queue
    }

    /// A queue has no index rows. Tickets are listed by reading its parts.
    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        let booking =
            part.and_then(|name| self.bookings.get(&BookingRef::parse(name.strip_prefix("booking:")?)?));
        let Some((booking, name)) = booking.zip(part) else { return Vec::new() };
        let phone = booking.guest.and_then(|guest| Some(guest.phone?.to_string()));
        crate::privacy::mentions::rows(&Vec::from_iter(booking.reference.split([',', ';'])), phone, name)
    }

    fn body_writes<'a>(&self, _input: &Input<'a, Self>, events: &'a [Event]) -> Vec<BodyWrite<'a>> {
        texts::body_writes(events)
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::Moved(moved) => moved.what.level(),
            Event::NumbersChanged(_) | Event::Consulted { .. } => level::NUMBERS,
            Event::Alone(_) | Event::HallLost(_) => level::OFFICES,
            Event::Uncounted { .. } => level::PARTIES,
            Event::NotesErased(_) => level::LIFE_CYCLE,
            Event::CodeChanged(_) | Event::Texted(_) => level::VISITORS,
            Event::BookingChanged(booking) if booking.guest.is_some() => level::VISITORS,
            _ => level::BASE,
        }
    }

    fn replay(&self, synced: &SyncedEntry<'_>, context: &Context<'_>) -> Result<Replay<Self>, Refusal> {
        self.replay_entry(synced, context)
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        self.expect_granted(command, context)?;
        let office = &self.id;
        match (context.origin.principal.kind.as_str(), command) {
            ("operator" | "admin", Command::EraseVisitor(_)) => access::expect_responsible(context),
            (_, Command::ImportBooking(_) | Command::TakeBackBooking(_)) => access::administrator(context),
            (_, Command::Guest(_)) if context.origin.principal.id != RECEIPT_PORTAL => {
                Err(access::denied(context))
            }
            ("operator", Command::CloseDay | Command::Vacate { .. }) => access::head_of(context, office),
            ("operator", Command::Book { .. } | Command::CancelBooking { .. }) => {
                access::books_for(context, office)
            }
            ("operator", _) => access::officer_of(context, office),
            ("workstation", _) => {
                let own = access::workstation_of(context, office)?;
                match command.window() {
                    Some(window) if *window != own.number => {
                        Err(access::denied(context).with("window", own.number.clone()))
                    }
                    Some(_) | None => Ok(()),
                }
            }
            ("kiosk", _) => {
                access::kiosk_of(context, office)?;
                self.own_booking(command, context)
            }
            ("connector", Command::Outside(event)) => {
                let settings = context.directory.queue_settings(office);
                if settings.may_report(&event.system, &context.origin.principal.id) {
                    Ok(())
                } else {
                    Err(refuse(OUTSIDE_FOREIGN).with("system", event.system.clone()))
                }
            }
            // The office's own queue system stands in for its kiosk.
            ("connector", Command::CheckIn { .. })
                if context
                    .directory
                    .queue_settings(office)
                    .outside
                    .iter()
                    .any(|own| own.connectors.contains(&context.origin.principal.id)) =>
            {
                Ok(())
            }
            ("connector" | "portal", _) => self.own_booking(command, context),
            ("node", _) => Ok(()),
            _ => Err(access::denied(context)),
        }
    }
}

impl Queue {
    /// Checks that a kiosk, portal or connector cancels only its own bookings, and that the last two check in no others.
    /// An unknown booking is left for the decision to refuse.
    fn own_booking(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        let booking = match command {
            Command::CancelBooking { booking } => booking,
            Command::CheckIn { booking } if context.origin.principal.kind != "kiosk" => booking,
            _ => return Ok(()),
        };
        match self.booking(booking) {
            Some(known) if known.booked_by != context.origin.principal => {
                Err(access::denied(context).with("expected", "whoever booked it"))
            }
            Some(_) | None => Ok(()),
        }
    }
}
