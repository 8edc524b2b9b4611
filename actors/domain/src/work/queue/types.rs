//! The commands, events, replies and state of a queue. The legacy ticket format is in [`super::v1`].
//!
//! The root has the day's counters and is written with every commit; parts are written when they change.
//! Variant order is part of the encoding, so new variants go last. `Event::Moved` and `Part::Visit` have the
//! same index, as do the window and booking variants, so a commit stores a part's bytes once, within its
//! event.

pub use crate::purpose::Purpose;

use super::{
    board::BoardEntry,
    bookings::{Booking, BookingRef},
    consultations::Consultation,
    day::DayEnd,
    external::{ExternalEvent, ExternalEventKind, ExternalName, SeenEvent},
    guests::{GuestCommand, PhoneCode},
    numbers::Numbers,
    officers::CaseAssignment,
    statistics::{Counted, Tally},
    texts::{Text, Texted},
    v1::TicketV1,
    windows::WindowRecord,
};
use crate::{
    command::{begins, completes, rows},
    level,
    method::Method,
    since::Since,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

pub use crate::ids::TicketRef;

/// The maximum tickets per prefix and day. Three digits are announced and displayed (R-Q3).
pub const TICKETS_PER_PREFIX_MAX: u32 = 999;
/// The maximum number of cases opened from one ticket. A visitor with more takes another.
pub const CASES_PER_TICKET_MAX: usize = 16;
/// The maximum number of past tickets removed per sweep, to keep its commit well below 256 KiB.
pub const SWEEP_TICKETS_MAX: usize = 200;
/// The maximum length of a note in characters: one line on an officer's screen.
pub const NOTE_MAX: usize = 200;
/// The maximum number of calls of one visitor to one window, so a display cannot blink forever.
pub const CALLS_MAX: u8 = 20;
/// The maximum number of times a visitor is redirected to another window or service.
pub const REDIRECTS_MAX: u8 = 16;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Issues a ticket to a visitor (R-Q1).
    TakeTicket {
        purpose: Purpose,
        /// The service's code in the catalogue. Empty if the visitor names none.
        service: String,
        /// One of the office's priority categories (R-Q12). Empty for most visitors.
        category: String,
    },
    /// Calls the next visitor to a window (R-Q4, R-Q9).
    CallNext {
        window: String,
    },
    /// Begins serving a called visitor who has come to the window.
    Begin {
        ticket: TicketRef,
        window: String,
    },
    /// Finishes serving the visitor (R-Q6), or records that they did not come.
    Finish {
        ticket: TicketRef,
        window: String,
        outcome: VisitOutcome,
    },
    /// Calls a waiting or deferred visitor out of turn (R-Q10).
    CallNumber {
        ticket: TicketRef,
        window: String,
    },
    /// Calls the visitor of this window once more.
    CallAgain {
        ticket: TicketRef,
        window: String,
    },
    /// Defers the called visitor, who returns to the queue automatically after `minutes` (R-Q5).
    PutOff {
        ticket: TicketRef,
        window: String,
        minutes: u16,
    },
    /// Redirects a window's visitor (R-Q7), who retains their original place in the queue.
    Redirect {
        ticket: TicketRef,
        window: String,
        to: Destination,
    },
    /// Binds a waiting ticket to one window (R-Q9). An empty `window` unbinds it.
    Bind {
        ticket: TicketRef,
        window: String,
    },
    /// Returns the called visitor to their original place in the queue.
    ReturnToQueue {
        ticket: TicketRef,
        window: String,
    },
    /// Records that the visitor left without being served.
    Leave {
        ticket: TicketRef,
    },
    /// Opens the window for visitors, ending any break.
    OpenWindow {
        window: String,
    },
    CloseWindow {
        window: String,
    },
    StartBreak {
        window: String,
        minutes: u16,
    },
    /// The leader's attendance task reports that the window's workstation is lost (R-R1).
    Unattended {
        window: String,
        /// The term of the reporting leader. A former leader's report is refused.
        term: u64,
    },
    /// The leader's attendance task reports that the workstation is present or back.
    Attended {
        window: String,
        term: u64,
    },
    /// Books a slot (R-Q1).
    Book {
        purpose: Purpose,
        /// The service code. Visitors who name none share one set of slots.
        service: String,
        category: String,
        slot_ms: i64,
        /// Free text from whoever books, such as a case number or a name and a telephone. An erasure removes it.
        reference: String,
    },
    CancelBooking {
        booking: BookingRef,
    },
    /// Checks in a visitor who has a booking, and issues a ticket.
    CheckIn {
        booking: BookingRef,
    },
    /// Ends the office's day early and closes the remaining tickets.
    CloseDay,
    /// Applies an event of an external queue system (R-Q13), once per id.
    Outside(ExternalEvent),
    /// Sets a note for staff about a waiting visitor. An empty note removes it.
    SetNote {
        ticket: TicketRef,
        note: String,
    },
    /// Records that an officer gave a consultation (R-C9).
    Consult {
        /// The window's number. Empty if none is given.
        window: String,
        ticket: Option<TicketRef>,
        /// The code of the service discussed. Empty for another topic.
        service: String,
        note: String,
        #[serde(
            default,
            with = "crate::since::Since::<10>",
            skip_serializing_if = "crate::since::Since::<10>::is_absent"
        )]
        about: super::About,
    },
    ImportBooking(Box<super::bookings::OldBooking>),
    /// A visitor books, moves or cancels on the public pages.
    Guest(GuestCommand),
    /// A node reports a change that may hinder booked visits, so that their visitors are warned.
    ReviewBookings,
    /// Removes what a booking says about its visitor. The visit stays booked.
    EraseVisitor(BookingRef),
    /// Removes an imported booking that has not changed since.
    TakeBackBooking(BookingRef),
    /// Returns a ticket that was closed as a no-show to its place in the queue.
    Reinstate(TicketRef),
    /// Closes a window whose officer is gone, and returns its visitor to the head of the queue.
    Vacate {
        ticket: TicketRef,
        window: String,
    },
}

rows! { Command {
    // A node sends these as the portal `RECEIPT_PORTAL`, for the callers of `AppointmentService`.
    Self::Guest(GuestCommand::Cancel { .. }) => completes(&[]).by(&["portal"]).since(level::VISITORS),
    Self::Guest(GuestCommand::UseCode { .. }) => completes(&[]).by(&["portal"]).since(level::RULES),
    Self::Guest(_) => begins(&[]).by(&["portal"]).since(level::VISITORS),
    Self::EraseVisitor(_) => crate::erasure::SPEC.since(level::PARTIES),
    Self::ReviewBookings => completes(&[]).since(level::VISITORS),
    Self::TakeBackBooking(_) => completes(&[Method::TakeBackImport]).since(level::PARTIES),
    Self::ImportBooking(_) => begins(&[Method::ImportBooking]).since(level::SERVICES),
    Self::TakeTicket { .. } => begins(&[Method::TakeTicket]),
    // Visitors already in the hall are still called and served while the kiosk turns others away.
    Self::CallNext { .. } => completes(&[Method::CallNext]),
    Self::Begin { .. } => completes(&[Method::BeginService]),
    Self::Finish { .. } => completes(&[Method::FinishService]),
    Self::CallNumber { .. } => completes(&[Method::CallNumber]),
    Self::CallAgain { .. } => completes(&[Method::CallAgain]),
    Self::PutOff { .. } => completes(&[Method::PutOffTicket]),
    Self::Redirect { .. } => completes(&[Method::RedirectTicket]),
    Self::Bind { .. } => completes(&[Method::BindTicket]),
    Self::ReturnToQueue { .. } => completes(&[Method::ReturnTicket]),
    Self::Reinstate(_) => completes(&[Method::ReturnTicket]).since(level::LEDGERS),
    Self::Leave { .. } => completes(&[Method::LeaveQueue]),
    Self::OpenWindow { .. } => completes(&[Method::OpenWindow]),
    Self::CloseWindow { .. } => completes(&[Method::CloseWindow]),
    Self::Vacate { .. } => completes(&[Method::CloseWindow]).since(level::VACATING),
    Self::StartBreak { .. } => completes(&[Method::StartBreak]),
    Self::Unattended { .. } => completes(&[]),
    Self::Attended { .. } => completes(&[]),
    Self::Book { .. } => begins(&[Method::BookSlot]),
    Self::CancelBooking { .. } => completes(&[Method::CancelBooking]),
    // A visitor who has an appointment and has come is not turned away.
    Self::CheckIn { .. } => completes(&[Method::CheckIn]),
    Self::CloseDay => completes(&[Method::CloseDay]),
    // Only the registration of a new visitor counts as new work.
    Self::Outside(ExternalEvent { happened: ExternalEventKind::Registered { .. }, .. }) =>
        begins(&[Method::TellOutsideEvent]),
    Self::Outside(_) => completes(&[Method::TellOutsideEvent]),
    Self::SetNote { .. } => completes(&[Method::SetTicketNote]).since(4),
    // The consultation has already been given, and only needs recording.
    Self::Consult { about, .. } if !about.topic.is_empty() || about.seconds.is_some() => completes(&[Method::RecordConsultation]).since(level::RULES),
    Self::Consult { .. } => completes(&[Method::RecordConsultation]).since(level::NUMBERS),
} }

/// The destination of a redirected visitor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Destination {
    Window(String),
    /// Any window that serves the group of the service with this code.
    Service(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum VisitOutcome {
    Served,
    /// The visitor was called but did not come. This is only possible before service begins.
    NoShow,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    pub ticket: TicketRef,
    pub purpose: Purpose,
    pub service: String,
    pub category: String,
    /// True if the ticket has a head start (R-Q12).
    pub priority: bool,
    /// The prefix of the group that serves the ticket. A redirect changes this, not the number.
    pub group: char,
    /// The ticket's position in the order of issue. It is never reused within the queue.
    pub sequence: u64,
    pub taken_ms: i64,
    /// The start of the wait: the time of issue, or the slot of a booked visitor who came early.
    pub wait_from_ms: i64,
    /// The ticket's rank: `wait_from_ms` minus the head start. The lowest is called first.
    pub rank_ms: i64,
    /// True if the ticket returned from an unattended window and so goes before all others.
    pub at_head: bool,
    pub state: TicketState,
    /// The number of calls to the ticket's current or last window.
    pub calls: u8,
    pub put_offs: u8,
    pub redirects: u8,
    /// The number of changes to the ticket, from 1. It distinguishes newer from older copies.
    pub revision: u32,
    pub called_first_ms: Option<i64>,
    /// The time in service at windows that then redirected the ticket, in milliseconds.
    pub served_before_ms: i64,
    /// The only window that may call the ticket. If empty, any may.
    pub bound: String,
    /// The officer who last called the ticket. Empty if unknown.
    pub officer: String,
    /// The caller that requested the ticket, as `kind/id`.
    pub taken_by: String,
    pub booking: Option<BookingRef>,
    pub outside: Option<ExternalName>,
    /// The ids of the cases opened from the ticket.
    pub cases: Vec<String>,
    /// A note for staff only. It is not shown in the hall or sent to external systems.
    #[serde(with = "Since::<4>")]
    pub note: String,
    /// True if the ticket's end is not counted in statistics: offline sync reopened it or found a duplicate.
    #[serde(with = "Since::<8>")]
    pub counted_before: bool,
    /// It is set once an external system has reported on the visit.
    #[serde(default, with = "Since::<11>", skip_serializing_if = "Since::<11>::is_absent")]
    pub timeline: Option<Box<super::Timeline>>,
}

/// The state of a ticket. Later states retain the times of earlier ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum TicketState {
    Waiting,
    Called {
        window: String,
        called_ms: i64,
    },
    InService {
        window: String,
        called_ms: i64,
        begun_ms: i64,
    },
    /// The visit ended at a window. `begun_ms` is `None` if the visitor did not come.
    Finished {
        window: String,
        called_ms: i64,
        begun_ms: Option<i64>,
        finished_ms: i64,
    },
    /// The ticket is deferred, and returns to the queue automatically at `until_ms`.
    PutOff {
        until_ms: i64,
    },
    /// The ticket ended without an outcome at a window.
    Closed {
        closed_ms: i64,
        why: Closing,
    },
}

/// The reason a ticket ended without an outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Closing {
    /// The day ended while the ticket was waiting, deferred or called.
    DayOver,
    /// The day ended while the ticket was in service, and no outcome was recorded.
    DayOverInService,
    /// The visitor left.
    Left,
}

impl TicketState {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Called { .. } => "called",
            Self::InService { .. } => "in-service",
            Self::Finished { .. } => "finished",
            Self::PutOff { .. } => "put-off",
            Self::Closed { .. } => "closed",
        }
    }

    /// Returns the window that called the ticket, unless it is waiting, deferred or closed.
    pub fn window(&self) -> Option<&str> {
        match self {
            Self::Called { window, .. } | Self::InService { window, .. } | Self::Finished { window, .. } => {
                Some(window)
            }
            Self::Waiting | Self::PutOff { .. } | Self::Closed { .. } => None,
        }
    }

    /// Returns the window that the ticket occupies while it is called or in service.
    pub fn occupies(&self) -> Option<&str> {
        match self {
            Self::Called { window, .. } | Self::InService { window, .. } => Some(window),
            Self::Waiting | Self::Finished { .. } | Self::PutOff { .. } | Self::Closed { .. } => None,
        }
    }

    /// Returns true if the ticket has ended.
    pub const fn is_final(&self) -> bool {
        match self {
            Self::Finished { .. } | Self::Closed { .. } => true,
            Self::Waiting | Self::Called { .. } | Self::InService { .. } | Self::PutOff { .. } => false,
        }
    }
}

impl Ticket {
    /// Creates a waiting ticket with only the mandatory fields set.
    pub fn new(ticket: TicketRef, purpose: Purpose, sequence: u64, taken_ms: i64) -> Self {
        Self {
            purpose,
            service: String::new(),
            category: String::new(),
            priority: false,
            group: ticket.number.chars().next().unwrap_or('?'),
            sequence,
            taken_ms,
            wait_from_ms: taken_ms,
            rank_ms: taken_ms,
            at_head: false,
            state: TicketState::Waiting,
            calls: 0,
            put_offs: 0,
            redirects: 0,
            revision: 0,
            called_first_ms: None,
            served_before_ms: 0,
            bound: String::new(),
            officer: String::new(),
            taken_by: String::new(),
            booking: None,
            outside: None,
            cases: Vec::new(),
            note: String::new(),
            counted_before: false,
            timeline: None,
            ticket,
        }
    }

    /// Returns the prefix of the ticket's number.
    pub fn prefix(&self) -> char {
        self.ticket.number.chars().next().unwrap_or('?')
    }

    /// Returns how long the visitor waited until first called.
    pub fn wait_ms(&self) -> Option<i64> {
        self.called_first_ms.map(|called| (called - self.wait_from_ms).max(0))
    }
}

/// The kind of a change to a ticket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Move {
    Taken,
    Called,
    CalledAgain,
    Begun,
    PutOff,
    /// The ticket's deferral ended, and it returned to the queue.
    CameBack,
    Redirected,
    Bound,
    /// An officer returned the ticket to the queue.
    Returned,
    /// The ticket returned to the head of the queue, because its window was unattended.
    ReturnedToHead,
    Finished,
    DidNotCome,
    Left,
    DayOver,
    CaseLinked,
    Noted,
}

impl Move {
    /// Returns the lowest feature level at which the move may be written.
    pub const fn level(self) -> u32 {
        match self {
            Self::Noted => 4,
            _ => level::BASE,
        }
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Taken => "taken",
            Self::Called => "called",
            Self::CalledAgain => "called-again",
            Self::Begun => "begun",
            Self::PutOff => "put-off",
            Self::CameBack => "came-back",
            Self::Redirected => "redirected",
            Self::Bound => "bound",
            Self::Returned => "returned",
            Self::ReturnedToHead => "returned-to-head",
            Self::Finished => "finished",
            Self::DidNotCome => "did-not-come",
            Self::Left => "left",
            Self::DayOver => "day-over",
            Self::CaseLinked => "case-linked",
            Self::Noted => "noted",
        }
    }
}

/// A change to a ticket, with everything that an external reader needs (R-Q13).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moved {
    /// The ticket's new state. It comes first, so the part's bytes are contained in the event.
    pub ticket: Arc<Ticket>,
    pub what: Move,
    /// The window involved, even if the ticket has just left it. Empty if there is none.
    pub window: String,
    /// The move's sequence on the hall board, or 0 if it is not displayed.
    pub board: u64,
    /// The statistics record, if the ticket reached its final state.
    pub counted: Option<Box<Counted>>,
}

/// An event of a queue. A ticket event holds the ticket's new state. The first five variants use the legacy
/// format and are no longer written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    TicketTaken(Arc<TicketV1>),
    TicketCalled(Arc<TicketV1>),
    ServiceBegun(Arc<TicketV1>),
    TicketFinished(Arc<TicketV1>),
    CaseLinked(Arc<TicketV1>),
    /// Tickets of past days were removed. Their history remains in the journal.
    Swept {
        tickets: Vec<TicketRef>,
    },
    Moved(Box<Moved>),
    WindowChanged(Arc<WindowRecord>),
    BookingChanged(Arc<Booking>),
    OutsideTaken(Arc<SeenEvent>),
    CaseGiven(Arc<CaseAssignment>),
    CaseLeft {
        case: String,
    },
    DayClosed(Arc<DayEnd>),
    /// Daily tallies were folded into their monthly ones.
    StatisticsFolded {
        parts: Vec<String>,
    },
    /// Expired parts were removed.
    Cleared {
        parts: Vec<String>,
    },
    /// A timer fired but found nothing to do yet.
    Woke,
    /// The office's case numbers changed. Holds their new state.
    NumbersChanged(Arc<Numbers>),
    /// A consultation was recorded, and is counted in these tallies.
    Consulted {
        consultation: Arc<Consultation>,
        tallies: Vec<String>,
    },
    /// The office server took over the hall (`true`) or returned it (`false`).
    Alone(bool),
    /// Visitors may hold tickets of this day that were never synced to the cluster.
    HallLost(Date),
    NotesErased(Box<super::NotesErased>),
    CodeChanged(PhoneCode),
    Texted(Texted),
    /// A visit's count was taken back, because an offline office or an external system knew more about it.
    Uncounted {
        ticket: TicketRef,
        counted: Box<super::statistics::Counted>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The empty reply to messages and timers.
    None,
    /// The legacy form of `Given`, which may be remembered for a retry; see [`Reply::ticket`].
    Taken {
        ticket: Arc<TicketV1>,
        /// The number of tickets ahead of this one.
        ahead: u32,
    },
    /// The legacy form of `Shown`.
    Ticket(Arc<TicketV1>),
    /// A ticket was issued.
    Given {
        ticket: Arc<Ticket>,
        /// The number of tickets ahead of this one.
        ahead: u32,
    },
    Shown(Arc<Ticket>),
    Window(Arc<WindowRecord>),
    Booking(Arc<Booking>),
    /// The day was ended. `left` tickets remain for the timer to close.
    DayClosed {
        left: u32,
    },
    /// The reply to an external event, with the ticket that it concerned.
    Outside(Option<Arc<Ticket>>),
    Consultation(Arc<Consultation>),
    /// The confirmation code was wrong, and nothing was booked.
    CodeWrong {
        guesses_left: u8,
    },
}

impl Reply {
    /// Returns the reply's ticket, converting it from the legacy format if needed.
    pub fn ticket(&self) -> Option<Arc<Ticket>> {
        match self {
            Self::Taken { ticket, .. } | Self::Ticket(ticket) => Some(Arc::new(Ticket::from(&**ticket))),
            Self::Given { ticket, .. } | Self::Shown(ticket) => Some(Arc::clone(ticket)),
            Self::Outside(ticket) => ticket.clone(),
            Self::None
            | Self::Window(_)
            | Self::Booking(_)
            | Self::DayClosed { .. }
            | Self::CodeWrong { .. }
            | Self::Consultation(_) => None,
        }
    }

    /// Returns the ticket that was issued, if any, and the number of tickets ahead of it.
    pub fn given(&self) -> Option<(Arc<Ticket>, u32)> {
        match self {
            Self::Taken { ahead, .. } | Self::Given { ahead, .. } => {
                self.ticket().map(|ticket| (ticket, *ahead))
            }
            Self::None
            | Self::Ticket(_)
            | Self::Shown(_)
            | Self::Window(_)
            | Self::Booking(_)
            | Self::DayClosed { .. }
            | Self::Outside(_)
            | Self::CodeWrong { .. }
            | Self::Consultation(_) => None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The day that the counters belong to. `None` before the first ticket.
    pub day: Option<Date>,
    /// The last number issued for each prefix on that day.
    pub last_numbers: BTreeMap<char, u32>,
    /// The last sequence given to a ticket.
    pub last_sequence: u64,
    /// The office's case numbers.
    #[serde(with = "Since::<4>")]
    pub numbers: Arc<Numbers>,
    /// The day of the first ticket since the cluster was last restored, if it ever was.
    #[serde(with = "Since::<5>")]
    pub resumed: Option<Date>,
    /// True while the office is offline and its own server runs the hall.
    #[serde(with = "Since::<8>")]
    pub alone: bool,
    /// The day on which numbering skips the tickets that an abandoned server may have issued.
    #[serde(with = "Since::<8>")]
    pub hall_lost: Option<Date>,
}

/// A part of a queue:
///
/// | Name | Contents |
/// |---|---|
/// | `ticket:2026-11-21:А015` | a ticket, in either format |
/// | `window:5` | a window's state for the day |
/// | `booking:2026-11-21:052916` | a booking, by the day of its slot |
/// | `board:017` | an entry of the hall board; the number is its sequence modulo [`super::BOARD_TAIL`] |
/// | `stats:d:2026-11-21:hour:10`, `stats:m:2026-11:all` | a tally of a day or a month |
/// | `seen:2026-11-21:<system>:<id>` | a processed external event |
/// | `work:<case>` | a case's assignment to an officer |
/// | `day:2026-11-21` | the end of a day |
/// | `consultation:2026-11-21:0007` | a consultation |
/// | `code:<hash>` | a telephone number's confirmation code |
/// | `text:2026-11-21:<body>` | a text message to a visitor |
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Ticket(Arc<TicketV1>),
    Board(Arc<BoardEntry>),
    Tally(Arc<Tally>),
    Seen(Arc<SeenEvent>),
    Work(Arc<CaseAssignment>),
    Day(Arc<DayEnd>),
    Visit(Arc<Ticket>),
    Window(Arc<WindowRecord>),
    Booking(Arc<Booking>),
    Consultation(Arc<Consultation>),
    Code(PhoneCode),
    Text(Arc<Text>),
}
