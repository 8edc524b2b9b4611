//! Appointments (R-Q1): slots, booking, cancelling, checking in, and late or absent visitors.
//!
//! A slot is a time on a service's grid, which starts when the office opens. It holds as many visitors as the
//! windows have room for (`capacity`), or one for each service in an office that does not count its windows.
//!
//! A booking is identified by its day and a six-digit code, which the visitor types at the kiosk. A
//! visitor who has not arrived some minutes after the slot starts loses it, but may still get an ordinary
//! ticket that day if the office allows it. [`super::hindrances`] covers bookings that can no longer take
//! place.

use super::{
    Due, Event, Guest, Hindrance, Purpose, Queue, Reply, TicketRef,
    builder::{Builder, QueueContext},
    day, restored,
    tickets::Visitor,
};
use crate::{
    directory::OpeningHours,
    entity::{Context, Decision, Principal, Refusal},
    mutants::{self, Fault},
    refusal::{
        BOOKING_EARLY, BOOKING_LATE, BOOKING_OFF, BOOKING_STATE, BOOKING_UNKNOWN, BOOKINGS_LIMIT,
        FIELD_INVALID, IMPORT_CONFLICT, OFFICE_CLOSED, SLOT_PAST, SLOT_TAKEN, SLOT_TOO_FAR, SLOT_UNKNOWN,
        refuse,
    },
    since::Since,
    time::{MINUTE_MS, local_date, plus_days},
    validators::expect_len,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// The maximum number of stored bookings per office, which bounds memory. It allows for more than 14 days of
/// 1,000.
pub const BOOKINGS_MAX: usize = 20_000;
/// The maximum length of a booking's reference, in characters.
const REFERENCE_MAX: usize = 64;
/// The number of days ahead beyond which an imported booking's date counts as mistyped.
const IMPORT_HORIZON_DAYS: i32 = 366;
/// The number of codes tried when looking for an unused one.
const CODES_TRIED_MAX: u32 = 64;
/// The number of possible six-digit codes.
const CODES: u32 = 1_000_000;

/// Identifies a booking within its office's queue.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct BookingRef {
    /// The office's local date of the slot.
    pub day: Date,
    /// The six-digit code, e.g. "052916".
    pub code: String,
}

impl BookingRef {
    pub fn part_name(&self) -> String {
        format!("booking:{}:{}", self.day, self.code)
    }

    /// Parses a reference such as `2026-11-21:052916`.
    pub fn parse(text: &str) -> Option<Self> {
        let (day, code) = text.split_once(':')?;
        Some(Self { day: day.parse().ok()?, code: code.to_owned() })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum BookingState {
    Booked,
    Cancelled {
        at_ms: i64,
    },
    Came {
        at_ms: i64,
        ticket: TicketRef,
        /// True if the visitor arrived after losing the slot and got an ordinary ticket.
        late: bool,
    },
    /// The visitor did not arrive in time.
    Lapsed {
        at_ms: i64,
    },
}

impl BookingState {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Booked => "booked",
            Self::Cancelled { .. } => "cancelled",
            Self::Came { .. } => "came",
            Self::Lapsed { .. } => "lapsed",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Booking {
    pub booking: BookingRef,
    pub purpose: Purpose,
    /// The service code. Empty if none was given.
    pub service: String,
    pub category: String,
    pub slot_ms: i64,
    /// The time until which the slot is held for the visitor.
    pub lapses_ms: i64,
    pub reference: String,
    pub booked_ms: i64,
    pub booked_by: Principal,
    pub state: BookingState,
    /// Set if the visitor booked on the public pages.
    #[serde(with = "Since::<9>")]
    pub guest: Option<Guest>,
}

/// A booking as another system describes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OldBooking {
    pub purpose: Purpose,
    pub service: String,
    pub category: String,
    pub slot_ms: i64,
    /// The six digits that the visitor knows. If it is empty, the booking gets a new code.
    pub code: String,
    pub reference: String,
}

impl Queue {
    pub fn booking(&self, booking: &BookingRef) -> Option<&Booking> {
        self.bookings.get(booking).map(Arc::as_ref)
    }

    /// Returns all bookings, ordered by day and code.
    pub fn bookings(&self) -> impl Iterator<Item = &Booking> {
        self.bookings.values().map(Arc::as_ref)
    }

    /// Returns one day's bookings, ordered by code.
    pub(super) fn bookings_of(&self, day: Date) -> impl Iterator<Item = &Booking> {
        let from = self.bookings.range(BookingRef { day, code: String::new() }..);
        from.take_while(move |(name, _)| name.day == day).map(|(_, booking)| booking.as_ref())
    }

    /// Returns true if a service's slot at this time is booked.
    pub fn slot_taken(&self, service: &str, slot_ms: i64) -> bool {
        self.slots.contains_key(&(slot_ms, service.to_owned()))
    }

    pub(super) fn slot_holder(&self, service: &str, slot_ms: i64) -> Option<&Booking> {
        self.booking(self.slots.get(&(slot_ms, service.to_owned()))?.first()?)
    }

    pub(super) fn put_booking(&mut self, booking: Arc<Booking>) {
        self.take_booking_out(&booking.booking);
        let slot = (booking.slot_ms, booking.service.clone());
        match booking.state {
            BookingState::Booked => {
                self.dues.insert((booking.lapses_ms, Due::Slot(booking.booking.clone())));
                self.slots.entry(slot).or_default().insert(booking.booking.clone());
            }
            BookingState::Came { .. } | BookingState::Lapsed { .. } => {
                self.slots.entry(slot).or_default().insert(booking.booking.clone());
            }
            BookingState::Cancelled { .. } => {}
        }
        self.bookings.insert(booking.booking.clone(), booking);
    }

    pub(super) fn take_booking_out(&mut self, name: &BookingRef) {
        let Some(old) = self.bookings.remove(name) else { return };
        self.dues.remove(&(old.lapses_ms, Due::Slot(name.clone())));
        let slot = (old.slot_ms, old.service.clone());
        // A cancelled booking's slot may now belong to another booking.
        if self.slots.get_mut(&slot).is_some_and(|names| names.remove(name) && names.is_empty()) {
            self.slots.remove(&slot);
        }
    }

    pub(super) fn book(
        &self,
        purpose: Purpose,
        service: &str,
        category: &str,
        slot_ms: i64,
        reference: &str,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let visit = (purpose, service, category);
        let name = self.admit_booking(visit, slot_ms, reference, at)?;
        self.add_booking(Arc::new(self.new_booking(name, visit, slot_ms, reference, at)), self.draft(at))
    }

    /// Checks that the caller may book this slot, and returns the new booking's name.
    pub(super) fn admit_booking(
        &self,
        (purpose, service, category): (Purpose, &str, &str),
        slot_ms: i64,
        reference: &str,
        at: &QueueContext<'_>,
    ) -> Result<BookingRef, Refusal> {
        let settings = &at.settings.booking;
        if !settings.enabled {
            return Err(refuse(BOOKING_OFF));
        }
        let group = self.group(purpose, service, local_date(slot_ms, at.offset_minutes), at)?;
        self.weight(category, at)?;
        expect_len("reference", reference, REFERENCE_MAX)?;
        let day = self.slot(service, slot_ms, at)?;
        let step = at.settings.step_minutes(service);
        let taken = if settings.capacity.by_windows {
            let (plan, visit) =
                (self.day_plan(group, day, at), (slot_ms, slot_ms + i64::from(step) * MINUTE_MS));
            if !plan.is_staffed(visit) {
                return Err(refuse(SLOT_UNKNOWN).with("step_minutes", step.to_string()));
            }
            !plan.has_room(visit) && !mutants::is_active(Fault::Overbook)
        } else {
            self.slot_taken(service, slot_ms)
        };
        if taken {
            return Err(refuse(SLOT_TAKEN).with("slot_ms", slot_ms.to_string()));
        }
        self.expect_booking_quota((service, group, day), reference, at)?;
        self.free_name(day, at)
    }

    /// Imports a booking, or replies with the one that an earlier import made. The time was promised to the visitor,
    /// so it need not be a free slot.
    pub(super) fn import_booking(
        &self,
        old: &OldBooking,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let day = local_date(old.slot_ms, at.offset_minutes);
        let name = BookingRef { day, code: old.code.clone() };
        let is_same = |known: &&Arc<Booking>| {
            (known.slot_ms, known.purpose, &known.service) == (old.slot_ms, old.purpose, &old.service)
                && if old.code.is_empty() { known.reference == old.reference } else { known.booking == name }
        };
        if let Some(known) = self.bookings.values().find(is_same) {
            return Ok(self.draft(at).done(Reply::Booking(Arc::clone(known))));
        }
        if self.bookings.contains_key(&name) {
            return Err(refuse(IMPORT_CONFLICT));
        }
        if old.slot_ms <= at.now_ms {
            return Err(refuse(SLOT_PAST).with("slot_ms", old.slot_ms.to_string()));
        }
        if day > plus_days(at.day, IMPORT_HORIZON_DAYS) {
            return Err(refuse(SLOT_TOO_FAR).with("horizon_days", IMPORT_HORIZON_DAYS.to_string()));
        }
        self.group(old.purpose, &old.service, day, at)?;
        self.weight(&old.category, at)?;
        expect_len("reference", &old.reference, REFERENCE_MAX)?;
        let name = match old.code.len() {
            0 => self.free_name(day, at)?,
            6 if old.code.bytes().all(|byte| byte.is_ascii_digit()) => name,
            _ => return Err(refuse(FIELD_INVALID).with("code", "six digits")),
        };
        let booking = self.new_booking(
            name,
            (old.purpose, &old.service, &old.category),
            old.slot_ms,
            &old.reference,
            at,
        );
        self.add_booking(Arc::new(booking), self.draft(at))
    }

    pub(super) fn new_booking(
        &self,
        name: BookingRef,
        (purpose, service, category): (Purpose, &str, &str),
        slot_ms: i64,
        reference: &str,
        at: &QueueContext<'_>,
    ) -> Booking {
        Booking {
            booking: name,
            purpose,
            service: service.to_owned(),
            category: category.to_owned(),
            slot_ms,
            lapses_ms: slot_ms + i64::from(at.settings.booking.late_minutes) * MINUTE_MS,
            reference: reference.to_owned(),
            booked_ms: at.now_ms,
            booked_by: at.context.origin.principal.clone(),
            state: BookingState::Booked,
            guest: None,
        }
    }

    pub(super) fn add_booking(
        &self,
        booking: Arc<Booking>,
        mut draft: Builder<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        // Cancelled bookings do not count towards the limit: the oldest is removed to make room.
        let full = self.bookings.len() >= BOOKINGS_MAX;
        let oldest = full.then(|| self.oldest_cancelled()).flatten();
        if full && oldest.is_none() {
            return Err(refuse(BOOKINGS_LIMIT).with("bookings", format!("at most {BOOKINGS_MAX}")));
        }
        draft.due(booking.lapses_ms);
        if let Some(oldest) = oldest {
            draft.events.push(Event::Cleared { parts: vec![oldest.part_name()] });
        }
        draft.events.push(Event::BookingChanged(Arc::clone(&booking)));
        self.ensure_sweep(&mut draft);
        Ok(draft.done(Reply::Booking(booking)))
    }

    fn oldest_cancelled(&self) -> Option<&BookingRef> {
        let cancelled = self.bookings.values().filter_map(|booking| match booking.state {
            BookingState::Cancelled { at_ms } => Some((at_ms, &booking.booking)),
            BookingState::Booked | BookingState::Came { .. } | BookingState::Lapsed { .. } => None,
        });
        cancelled.min().map(|(_, name)| name)
    }

    /// Checks that the service has a slot at this time within the booking horizon, and returns its local
    /// date.
    fn slot(&self, service: &str, slot_ms: i64, at: &QueueContext<'_>) -> Result<Date, Refusal> {
        if slot_ms <= at.now_ms {
            return Err(refuse(SLOT_PAST).with("slot_ms", slot_ms.to_string()));
        }
        let day = local_date(slot_ms, at.offset_minutes);
        let horizon = at.settings.booking.horizon_days;
        if day > plus_days(at.day, i32::from(horizon)) {
            return Err(refuse(SLOT_TOO_FAR).with("horizon_days", horizon.to_string()));
        }
        let closed = || refuse(OFFICE_CLOSED).with("day", day.to_string());
        if self.ends.contains_key(&day) {
            return Err(closed());
        }
        let OpeningHours::Hours { opens_ms, closes_ms } = at.timetable.opening(day) else {
            return Err(closed());
        };
        let step = at.settings.step_minutes(service);
        let step_ms = i64::from(step) * MINUTE_MS;
        if slot_ms < opens_ms || slot_ms >= closes_ms {
            return Err(closed());
        }
        if (slot_ms - opens_ms) % step_ms != 0 || slot_ms + step_ms > closes_ms {
            return Err(refuse(SLOT_UNKNOWN).with("step_minutes", step.to_string()));
        }
        Ok(day)
    }

    /// Returns the start times of a service's slots on a day that can be booked now, to apply for it.
    pub fn free_slots(&self, service: &str, day: Date, context: &Context<'_>) -> Vec<i64> {
        self.free_slots_for((Purpose::Apply, service), day, usize::MAX, context)
    }

    /// Returns the start times of the first `most` slots on a day that can be booked now for a visit.
    pub fn free_slots_for(
        &self,
        (purpose, service): (Purpose, &str),
        day: Date,
        most: usize,
        context: &Context<'_>,
    ) -> Vec<i64> {
        let Ok(at) = self.at(context) else { return Vec::new() };
        let edition = context.catalogue.service_on(service, day);
        if purpose == Purpose::Apply && edition.is_some_and(|known| !known.is_offered_in(&self.id)) {
            return Vec::new();
        }
        let settings = at.settings;
        let OpeningHours::Hours { opens_ms, closes_ms } = at.timetable.opening(day) else {
            return Vec::new();
        };
        let step_ms = i64::from(settings.step_minutes(service)) * MINUTE_MS;
        let steps = (closes_ms - opens_ms).max(0) / step_ms.max(1);
        let by_windows = settings.booking.capacity.by_windows;
        let plan = by_windows.then(|| self.day_plan(self.prefix(purpose, service, day, &at), day, &at));
        (0..steps)
            .map(|step| opens_ms + step * step_ms)
            .filter(|slot_ms| settings.booking.enabled && self.slot(service, *slot_ms, &at).is_ok())
            .filter(|slot_ms| match &plan {
                Some(plan) => plan.has_room((*slot_ms, slot_ms + step_ms)),
                None => !self.slot_taken(service, *slot_ms),
            })
            .take(most)
            .collect()
    }

    /// Returns the earliest slot on a day that can be booked now to apply for any service.
    pub fn first_free_slot(&self, day: Date, context: &Context<'_>) -> Option<i64> {
        let at = self.at(context).ok()?;
        // Services of one group and slot length have the same room, so one of each is enough.
        let mut kinds = BTreeMap::new();
        for service in
            context.catalogue.services_on(day).filter(|one| one.active && one.is_offered_in(&self.id))
        {
            let code = service.code.as_str();
            kinds
                .entry((self.prefix(Purpose::Apply, code, day, &at), at.settings.step_minutes(code)))
                .or_insert(code);
        }
        kinds
            .into_values()
            .flat_map(|code| self.free_slots_for((Purpose::Apply, code), day, 1, context))
            .min()
    }

    /// Returns a six-digit code that no other booking of the day has. It is derived from the request id.
    pub(super) fn free_name(&self, day: Date, at: &QueueContext<'_>) -> Result<BookingRef, Refusal> {
        (0..CODES_TRIED_MAX)
            .map(|n| {
                let [a, b, c, d, ..] = *at.context.fresh_id(n).as_bytes();
                let code =
                    restored::code(u32::from_be_bytes([a, b, c, d]), CODES, self.is_offline(), at.context);
                BookingRef { day, code: format!("{code:06}") }
            })
            .find(|name| !self.bookings.contains_key(name))
            .ok_or_else(|| refuse(BOOKINGS_LIMIT).with("day", day.to_string()))
    }

    pub(super) fn cancel_booking(
        &self,
        name: &BookingRef,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let cancelled = self.cancelled(self.known_booking(name)?, at)?;
        let mut draft = self.draft(at);
        draft.events.push(Event::BookingChanged(Arc::clone(&cancelled)));
        Ok(draft.done(Reply::Booking(cancelled)))
    }

    /// Returns a booking as cancelled, or refuses if it can no longer be cancelled.
    pub(super) fn cancelled(
        &self,
        booking: &Booking,
        at: &QueueContext<'_>,
    ) -> Result<Arc<Booking>, Refusal> {
        if booking.state != BookingState::Booked {
            return Err(wrong_state(booking));
        }
        let latest_ms = booking.slot_ms - i64::from(at.settings.booking.cancel_minutes) * MINUTE_MS;
        // A visitor whom the office cannot serve may choose another time until the last moment.
        let is_hindered = || booking.guest.is_some() && self.hindrance_at(booking, at).is_some();
        if at.now_ms > latest_ms && !is_hindered() {
            return Err(refuse(BOOKING_LATE).with("until_ms", latest_ms.to_string()));
        }
        Ok(Arc::new(Booking { state: BookingState::Cancelled { at_ms: at.now_ms }, ..booking.clone() }))
    }

    pub(super) fn check_in(
        &self,
        name: &BookingRef,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let booking = self.known_booking(name)?;
        let settings = &at.settings.booking;
        match booking.state {
            BookingState::Booked | BookingState::Lapsed { .. } => {}
            BookingState::Cancelled { .. } | BookingState::Came { .. } => return Err(wrong_state(booking)),
        }
        let from_ms = booking.slot_ms - i64::from(settings.early_minutes) * MINUTE_MS;
        if at.now_ms < from_ms {
            return Err(refuse(BOOKING_EARLY).with("from_ms", from_ms.to_string()));
        }
        // The timer may not have fired yet, so compare the times too.
        let late = at.now_ms > booking.lapses_ms || booking.state != BookingState::Booked;
        if name.day != at.day || (late && !settings.late_joins_queue) {
            return Err(refuse(BOOKING_LATE).with("until_ms", booking.lapses_ms.to_string()));
        }
        // Late visitors are subject to opening hours like anybody else, unless the office closed that time
        // after they booked.
        if late && self.hindrance_at(booking, at) != Some(Hindrance::Closed) {
            self.open_now(at)?;
        }
        let visitor = Visitor {
            purpose: booking.purpose,
            service: &booking.service,
            category: &booking.category,
            weight: if late { 0 } else { settings.weight },
            // An early visitor's wait is counted from the start of the slot.
            wait_from_ms: if late { at.now_ms } else { booking.slot_ms.max(at.now_ms) },
            booking: Some(name.clone()),
        };
        let mut draft = self.draft(at);
        let ticket = self.register(&visitor, &mut draft)?;
        let mut came = booking.clone();
        came.state = BookingState::Came { at_ms: at.now_ms, ticket: ticket.ticket.clone(), late };
        draft.events.push(Event::BookingChanged(Arc::new(came)));
        Ok(self.given(ticket, draft))
    }

    /// Marks a booking as lapsed because its visitor did not arrive.
    pub(super) fn lapse(&self, name: &BookingRef, draft: &mut Builder<'_>) {
        let Some(booking) = self.booking(name) else { return };
        let mut lapsed = booking.clone();
        lapsed.state = BookingState::Lapsed { at_ms: draft.at.now_ms };
        draft.events.push(Event::BookingChanged(Arc::new(lapsed)));
    }

    fn known_booking(&self, name: &BookingRef) -> Result<&Booking, Refusal> {
        let unknown = || refuse(BOOKING_UNKNOWN).with("booking", format!("{} {}", name.day, name.code));
        self.booking(name).ok_or_else(unknown)
    }

    /// Sets the nightly sweep timer when the first item is added to an empty queue.
    pub(super) fn ensure_sweep(&self, draft: &mut Builder<'_>) {
        if self.is_bare() {
            let due_ms = day::next_sweep_ms(draft.at);
            draft.set_timer(day::SWEEP_TIMER, due_ms);
        }
    }
}

fn wrong_state(booking: &Booking) -> Refusal {
    refuse(BOOKING_STATE).with("state", booking.state.name())
}
