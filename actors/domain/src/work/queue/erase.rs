//! Removes the free text that a queue holds about the visitor of an erased case (ADR 0024).

use super::{BookingRef, BookingState, Event, Queue, TicketRef, consultations, redact};
use crate::{
    directory::Role,
    entity::{Context, Decision, PartName, Principal, Refusal, decision_of},
    erasure::Notice,
    refusal::{IMPORT_IN_USE, refuse},
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The notes of one visit that were removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotesErased {
    pub ticket: TicketRef,
    pub booking: Option<BookingRef>,
    /// The numbers of the visit's consultations, within the ticket's day.
    pub consultations: Vec<u32>,
}

impl NotesErased {
    pub(super) fn parts(&self) -> Vec<PartName> {
        let consulted =
            self.consultations.iter().map(|number| consultations::part_name(self.ticket.day, *number));
        consulted
            .chain([self.ticket.part_name()])
            .chain(self.booking.iter().map(BookingRef::part_name))
            .collect()
    }
}

impl Queue {
    /// Returns the events that release an erased case's officer and remove the notes of its visit.
    pub(super) fn erase_case(&self, notice: &Notice) -> Vec<Event> {
        let left =
            self.work.contains_key(&notice.case).then(|| Event::CaseLeft { case: notice.case.clone() });
        left.into_iter().chain(notice.ticket.as_ref().and_then(|ticket| self.erase_notes(ticket))).collect()
    }

    fn erase_notes(&self, name: &TicketRef) -> Option<Event> {
        let ticket = self.ticket(name);
        let booking = ticket.and_then(|ticket| self.booking(ticket.booking.as_ref()?));
        let booking =
            booking.filter(|booking| !booking.reference.is_empty()).map(|booking| booking.booking.clone());
        let noted = self
            .consultations(name.day)
            .filter(|one| one.ticket.as_ref() == Some(name) && !one.note.is_empty());
        let consultations: Vec<_> = noted.map(|one| one.number).collect();
        let any = ticket.is_some_and(|ticket| !ticket.note.is_empty())
            || booking.is_some()
            || !consultations.is_empty();
        any.then(|| {
            Event::NotesErased(Box::new(NotesErased { ticket: name.clone(), booking, consultations }))
        })
    }

    /// Folds [`Event::NotesErased`]. No index depends on a note.
    pub(super) fn apply_erasure(&mut self, erased: &NotesErased) {
        if let Some(ticket) = self.tickets.get_mut(&erased.ticket) {
            *ticket = redact::ticket(ticket);
        }
        if let Some(booking) = erased.booking.as_ref().and_then(|name| self.bookings.get_mut(name)) {
            *booking = redact::booking(booking);
        }
        for number in &erased.consultations {
            if let Some(consultation) = self.consultations.get_mut(&(erased.ticket.day, *number)) {
                *consultation = redact::consultation(consultation);
            }
        }
    }

    /// Those who follow the queue see the booking cancelled. It is then removed, so that its code is free again.
    pub(super) fn take_back_booking(
        &self,
        name: &BookingRef,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let by_administrator = |by: &Principal| match by.kind.as_str() {
            "operator" => {
                context.directory.person(&by.id).is_some_and(|person| person.role == Role::Administrator)
            }
            kind => kind == "admin",
        };
        let booking = self
            .booking(name)
            .filter(|one| one.state == BookingState::Booked && by_administrator(&one.booked_by));
        let mut cancelled = redact::booking(booking.ok_or_else(|| refuse(IMPORT_IN_USE))?);
        Arc::make_mut(&mut cancelled).state = BookingState::Cancelled { at_ms: context.now_ms };
        Ok(decision_of(
            vec![Event::BookingChanged(cancelled), Event::Cleared { parts: vec![name.part_name()] }],
            super::Reply::None,
        ))
    }

    pub(super) fn erase_visitor(&self, name: &BookingRef) -> Decision<Self> {
        decision_of(
            Vec::from_iter(self.booking(name).map(redact::booking).map(Event::BookingChanged)),
            super::Reply::None,
        )
    }
}
