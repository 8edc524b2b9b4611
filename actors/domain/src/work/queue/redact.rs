//! What stays of a queue's events and replies once personal data must go.

use crate::queue::{self, Booking, Consultation, Ticket};
use std::sync::Arc;

pub(crate) fn ticket(ticket: &Ticket) -> Arc<Ticket> {
    Arc::new(Ticket { note: String::new(), ..ticket.clone() })
}

pub(crate) fn booking(booking: &Booking) -> Arc<Booking> {
    let guest = booking.guest.map(|guest| queue::Guest { address: 0, phone: None, ..guest });
    Arc::new(Booking { reference: String::new(), guest, ..booking.clone() })
}

pub(crate) fn consultation(consultation: &Consultation) -> Arc<Consultation> {
    Arc::new(Consultation { note: String::new(), ..consultation.clone() })
}

pub(crate) fn queue_event(event: &queue::Event) -> queue::Event {
    let mut event = event.clone();
    match &mut event {
        queue::Event::Moved(moved) => moved.ticket = ticket(&moved.ticket),
        queue::Event::BookingChanged(one) => *one = booking(one),
        queue::Event::CodeChanged(code) => (code.phone, code.address) = (0, 0),
        queue::Event::Texted(texted) => Arc::make_mut(&mut texted.text).body.sha256 = [0; 32],
        queue::Event::Consulted { consultation: one, .. } => *one = consultation(one),
        _ => {}
    }
    event
}

pub(crate) fn queue_reply(reply: &mut queue::Reply) {
    use queue::Reply as R;
    match reply {
        R::Given { ticket: one, .. } | R::Shown(one) | R::Outside(Some(one)) => *one = ticket(one),
        R::Booking(one) => *one = booking(one),
        R::Consultation(one) => *one = consultation(one),
        R::None
        | R::Taken { .. }
        | R::Ticket(_)
        | R::Window(_)
        | R::DayClosed { .. }
        | R::CodeWrong { .. }
        | R::Outside(None) => {}
    }
}
