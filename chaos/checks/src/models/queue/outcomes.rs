//! Reads the days and tickets that a client observed from the outcome of a call.

use super::{Day, Outcome, Reply, Seen, TicketSeen};

/// Returns the dates that appear in a reply.
pub fn days_of(outcome: &Outcome) -> Vec<Day> {
    let Outcome::Done { reply, .. } = outcome else { return Vec::new() };
    match reply {
        Reply::TicketTaken { ticket, .. } | Reply::Ticket(ticket) => vec![ticket.name.day],
        // A window can be opened on a day that has no ticket yet.
        Reply::Window(window) => vec![window.day],
        Reply::Read(Seen::Queue(queue)) => {
            let windows = queue.windows.iter().flatten().map(|window| window.day);
            windows.chain((queue.day != 0).then_some(queue.day)).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the tickets that appear in a reply.
pub fn tickets_of(outcome: &Outcome) -> &[TicketSeen] {
    let Outcome::Done { reply, .. } = outcome else { return &[] };
    match reply {
        Reply::TicketTaken { ticket, .. } | Reply::Ticket(ticket) => std::slice::from_ref(ticket),
        Reply::Read(Seen::Queue(queue)) => &queue.tickets,
        _ => &[],
    }
}
