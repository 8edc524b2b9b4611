//! Builds the facts of a visit, from its ticket to the end of its reception.
//!
//! While a visitor is in the hall, the feed stores the id of their last fact as `<visit>`, and the ids that later
//! facts link to as `<visit>/<type>`. These ids are UUIDv7, so they also tell when their facts happened.

use super::{
    Visit,
    facts::{Fact, opaque_id},
    gather::{BatchBuilder, Journal},
};
use crate::{
    case::Stamp,
    queue::{self, Consultation, Move, Moved, Source, TicketRef, TicketState},
    registry::AnyEvent,
};
use std::collections::BTreeMap;
use uuid::Uuid;

/// The types whose latest fact is stored for the rest of the visit.
const REMEMBERED: [&str; 6] =
    ["ticket-issued", "called", "attendance", "reception-started", "consultation", "reception-ended"];

/// The changes to the feed's stored visits. `None` deletes an entry.
type Changes = BTreeMap<String, Option<Visit>>;

pub(super) fn visit_name(office: &str, ticket: &TicketRef) -> String {
    format!("{office}/{}/{}", ticket.day, ticket.number)
}

/// What has been reported about one visit.
#[derive(Clone, Default)]
pub(super) struct Trail {
    name: String,
    office: String,
    /// The ticket's number. It is empty for a consultation without a ticket.
    ticket: String,
    last: Option<Uuid>,
    /// True if the visitor is being served.
    received: bool,
    /// The id of the latest fact of each type.
    ids: BTreeMap<&'static str, Uuid>,
}

impl Trail {
    /// Reads the state of a ticket's visit. `changes` take precedence over the batch and the feed.
    pub(super) fn of<J: Journal>(
        gathering: &BatchBuilder<'_, J>,
        changes: &Changes,
        office: &str,
        ticket: &TicketRef,
    ) -> Result<Self, J::Error> {
        let read = |name: &str| changes.get(name).map_or_else(|| gathering.visit(name), |visit| Ok(*visit));
        let mut trail = Self {
            name: visit_name(office, ticket),
            office: office.to_owned(),
            ticket: ticket.number.clone(),
            ..Self::default()
        };
        if let Some(visit) = read(&trail.name)? {
            (trail.last, trail.received) = (Some(visit.last), visit.received);
            for what in REMEMBERED {
                if let Some(entry) = read(&format!("{}/{what}", trail.name))? {
                    trail.ids.insert(what, entry.last);
                }
            }
        }
        Ok(trail)
    }

    /// Returns the entries that store this state.
    fn entries(&self) -> BTreeMap<String, Visit> {
        let Some(last) = self.last else { return BTreeMap::new() };
        let remembered = self.ids.iter().filter(|(what, _)| REMEMBERED.contains(what));
        let links = remembered
            .map(|(what, id)| (format!("{}/{what}", self.name), Visit { last: *id, received: false }));
        links.chain([(self.name.clone(), Visit { last, received: self.received })]).collect()
    }

    fn changes_since(&self, before: &Self) -> Changes {
        let (old, new) = (before.entries(), self.entries());
        let changed = old.keys().chain(new.keys()).filter(|name| old.get(*name) != new.get(*name));
        changed.map(|name| (name.clone(), new.get(name).copied())).collect()
    }

    /// Adds the `position`-th fact of the commit at `index` to the batch.
    fn report<J: Journal>(
        &mut self,
        gathering: &mut BatchBuilder<'_, J>,
        mut fact: Fact,
        (index, position): (u64, usize),
    ) {
        if !self.ticket.is_empty() {
            fact = fact.with("visit", opaque_id(&self.name)).with("ticket", &self.ticket);
        }
        let digest = fact.id(&self.office, index, position).into_bytes();
        let millis = u64::try_from(fact.at_ms).unwrap_or_default();
        let id = uuid::Builder::from_unix_timestamp_millis(millis, &std::array::from_fn(|at| digest[at]))
            .into_uuid();
        let link = fact.parent().and_then(|what| self.ids.get(what).copied());
        if fact.what == "attendance" {
            // A new reception begins, or none takes place.
            self.ids
                .retain(|what, _| !matches!(*what, "reception-started" | "consultation" | "reception-ended"));
        }
        self.ids.insert(fact.what, id);
        gathering.push_fact(fact, (id, self.last.replace(id), link), &self.office, &self.name);
    }

    /// Reports that the reception ended with an accepted application, unless its end is known already. Returns the
    /// ids of the visit's last fact and of the reception's end.
    pub(super) fn accept<J: Journal>(
        mut self,
        gathering: &mut BatchBuilder<'_, J>,
        index: u64,
        stamp: &Stamp,
    ) -> (Option<Uuid>, Option<Uuid>) {
        if self.received && !self.has_ended() {
            let before = self.clone();
            let fact = Fact::new("reception-ended", stamp.at_ms).with("window", &stamp.window);
            self.report(gathering, fact.with("how", "accepted"), (index, 0));
            gathering.batch.visits.extend(self.changes_since(&before));
        }
        (self.last, self.ids.get("reception-ended").copied())
    }

    fn has_ended(&self) -> bool {
        self.ids.contains_key("reception-ended")
    }

    /// Returns the fact of a consultation. It ends when the officer records it, and it starts with the reception
    /// or with the end of the reception's previous part. Outside a reception its start is unknown.
    fn consultation<J: Journal>(&self, gathering: &BatchBuilder<'_, J>, one: &Consultation) -> Fact {
        let time_ms = |what: &str| {
            let (seconds, nanos) = self.ids.get(what)?.get_timestamp()?.to_unix();
            Some(i64::try_from(seconds).ok()? * 1_000 + i64::from(nanos / 1_000_000))
        };
        let parts = ["reception-started", "consultation", "reception-ended"];
        let started_ms = parts.into_iter().filter_map(time_ms).max().filter(|_| self.received);
        let started = started_ms.map(|at_ms| gathering.moment(at_ms.min(one.at_ms), &self.office));
        Fact::new("consultation", one.at_ms)
            .with("service", &one.service)
            .with("window", &one.window)
            .with("started", started.unwrap_or_default())
            .with("channel", if one.ticket.is_some() { "in-person" } else { "" })
    }

    fn follow_move<J: Journal>(
        &mut self,
        gathering: &BatchBuilder<'_, J>,
        moved: &Moved,
        time_ms: i64,
    ) -> Vec<Fact> {
        let ticket = &moved.ticket;
        if matches!(ticket.source(), Source::Assumed | Source::Amended) || moved.what == Move::DayOver {
            // The time at which such a reception ended is unknown.
            return Vec::new();
        }
        let at_ms = match (moved.what, &ticket.state) {
            _ if let Source::Reported(at_ms) = ticket.source() => at_ms,
            (Move::Taken, _) => ticket.taken_ms,
            (Move::Called, TicketState::Called { called_ms, .. }) => *called_ms,
            (Move::Begun, TicketState::InService { begun_ms, .. }) => *begun_ms,
            (Move::Finished | Move::DidNotCome, TicketState::Finished { finished_ms, .. }) => *finished_ms,
            _ => time_ms,
        };
        let at_window = |what| Fact::new(what, at_ms).with("window", &moved.window);
        let was_received =
            std::mem::replace(&mut self.received, matches!(ticket.state, TicketState::InService { .. }));
        let ends = moved.what == Move::Finished || (was_received && !self.received);
        match moved.what {
            Move::Taken => vec![
                Fact::new("ticket-taken", at_ms)
                    .with("purpose", ticket.purpose.name())
                    .with("service", &ticket.service)
                    .with("booked", ticket.booking.is_some())
                    // The ticket of a visitor who came late does not hold the booked time.
                    .with(
                        "booked_for",
                        if ticket.booking.is_some() && ticket.wait_from_ms > at_ms {
                            gathering.moment(ticket.wait_from_ms, &self.office)
                        } else {
                            String::new()
                        },
                    ),
                Fact::new("ticket-issued", at_ms),
            ],
            Move::Called | Move::CalledAgain => vec![at_window("called")],
            Move::Begun => vec![
                at_window("attendance").with("came", true),
                at_window("reception-started").with("channel", "in-person"),
            ],
            Move::DidNotCome => vec![at_window("attendance").with("came", false)],
            _ if ends && !self.has_ended() => {
                vec![at_window("reception-ended").with("how", moved.what.name())]
            }
            _ => Vec::new(),
        }
    }
}

pub(super) fn of_queue<J: Journal>(
    gathering: &mut BatchBuilder<'_, J>,
    office: &str,
    (index, time_ms): (u64, i64),
    events: &[AnyEvent],
) -> Result<(), J::Error> {
    // Changes to visits are added to the batch only after every read has succeeded.
    let mut changes = Changes::new();
    let mut position = 0;
    for event in events {
        let (ticket, moved, consultation) = match event {
            AnyEvent::Queue(queue::Event::Moved(moved)) => (Some(&moved.ticket.ticket), Some(moved), None),
            AnyEvent::Queue(queue::Event::Consulted { consultation, .. }) => {
                (consultation.ticket.as_ref(), None, Some(consultation))
            }
            AnyEvent::Queue(queue::Event::Swept { tickets }) => {
                for ticket in tickets {
                    let left = Trail::of(gathering, &changes, office, ticket)?;
                    changes.extend(Trail::default().changes_since(&left));
                }
                continue;
            }
            _ => continue,
        };
        let before = match ticket {
            Some(ticket) => Trail::of(gathering, &changes, office, ticket)?,
            None => {
                Trail { name: format!("{office}/{index}"), office: office.to_owned(), ..Trail::default() }
            }
        };
        let mut trail = before.clone();
        let mut facts = moved.map(|moved| trail.follow_move(gathering, moved, time_ms)).unwrap_or_default();
        facts.extend(consultation.map(|one| trail.consultation(gathering, one)));
        for fact in facts {
            trail.report(gathering, fact, (index, position));
            position += 1;
        }
        if moved.map_or(before.last.is_none(), |moved| {
            moved.ticket.state.is_final() && !moved.ticket.awaits_report()
        }) {
            trail.last = None;
        }
        changes.extend(trail.changes_since(&before));
    }
    gathering.batch.visits.extend(changes);
    Ok(())
}
