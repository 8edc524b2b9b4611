//! Consultations (R-C9): what officers were asked, with or without a ticket. Each is a part of its own; they stay as long as the
//! days of the statistics do, in which they are counted.

use super::{
    Event, Queue, Reply, TicketRef,
    draft::At,
    statistics::{self, Consulted},
    types::NOTE_MAX,
};
use crate::{
    entity::{Decision, Refusal},
    refusal::{CONSULTATIONS_LIMIT, SERVICE_UNKNOWN, refuse},
    validators::expect_line,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Consultations of one office and day: thirty windows with more than thirty each. With the 93 days that are kept at most, it
/// bounds memory to some 25 MB.
pub const CONSULTATIONS_PER_DAY_MAX: u32 = 1_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consultation {
    pub day: Date,
    /// Within the day, from 1.
    pub number: u32,
    pub at_ms: i64,
    /// Code of the service it was about; empty: something else.
    pub service: String,
    pub note: String,
    /// Empty: not known.
    pub officer: String,
    /// Empty: none was named.
    pub window: String,
    /// The visitor's.
    pub ticket: Option<TicketRef>,
}

impl Consultation {
    /// The name of its part; names order like numbers.
    pub fn part_name(&self) -> String {
        part_name(self.day, self.number)
    }
}

pub(super) fn part_name(day: Date, number: u32) -> String {
    format!("consultation:{day}:{number:04}")
}

/// Day and number in the end of a part's name.
pub(super) fn parse(name: &str) -> Option<(Date, u32)> {
    let (day, number) = name.split_once(':')?;
    Some((day.parse().ok()?, number.parse().ok()?))
}

/// What an officer says of one.
pub(super) struct Told<'a> {
    pub window: &'a str,
    pub ticket: Option<&'a TicketRef>,
    pub service: &'a str,
    pub note: &'a str,
}

impl Queue {
    /// The consultations of a day, as they were recorded.
    pub fn consultations(&self, day: Date) -> impl Iterator<Item = &Consultation> {
        self.consultations.range((day, 0)..=(day, u32::MAX)).map(|(_, consultation)| consultation.as_ref())
    }

    pub(super) fn consult(&self, told: &Told<'_>, at: &At<'_>) -> Result<Decision<Self>, Refusal> {
        let note = told.note.trim();
        expect_line("note", note, NOTE_MAX)?;
        if !told.service.is_empty() && at.context.catalogue.service(told.service).is_none() {
            return Err(refuse(SERVICE_UNKNOWN).with("service", told.service));
        }
        if let Some(ticket) = told.ticket {
            self.known_ticket(ticket)?;
        }
        let window = self.place_of(told.window, at)?;
        let number = self.consultations(at.day).last().map_or(0, |last| last.number) + 1;
        if number > CONSULTATIONS_PER_DAY_MAX {
            return Err(refuse(CONSULTATIONS_LIMIT)
                .with("consultations", format!("at most {CONSULTATIONS_PER_DAY_MAX}")));
        }
        let consultation = Arc::new(Consultation {
            day: at.day,
            number,
            at_ms: at.now_ms,
            service: told.service.to_owned(),
            note: note.to_owned(),
            officer: self.officer_at(&window, at),
            window,
            ticket: told.ticket.cloned(),
        });
        let mut draft = self.draft(at);
        self.keep_sweep(&mut draft);
        let tallies = self.consulted_as(&consultation);
        draft.events.push(Event::Consulted { consultation: Arc::clone(&consultation), tallies });
        Ok(draft.done(Reply::Consultation(consultation)))
    }

    /// The window that was named; a workstation that names none means its own.
    fn place_of(&self, window: &str, at: &At<'_>) -> Result<String, Refusal> {
        if !window.is_empty() {
            return self.known_window(window, at).map(|window| window.number.clone());
        }
        let caller = &at.context.origin.principal;
        let own = at.context.directory.window_of(&caller.id).filter(|_| caller.kind == "workstation");
        Ok(own.map_or_else(String::new, |own| own.number.clone()))
    }

    /// The names of the tallies that count it.
    pub(super) fn consulted_as(&self, consultation: &Consultation) -> Vec<String> {
        let Consultation { day, service, officer, .. } = consultation;
        let mut names = vec![statistics::day_part(*day, Consulted::ALL, "")];
        for (what, key) in [(Consulted::SERVICE, service), (Consulted::OFFICER, officer)] {
            if !key.is_empty() {
                names.push(statistics::day_part(*day, what, &self.counted_as(*day, what, key)));
            }
        }
        names
    }

    pub(super) fn consulted(&mut self, consultation: &Arc<Consultation>, tallies: &[String]) {
        self.put_consultation(Arc::clone(consultation));
        for name in tallies {
            Arc::make_mut(self.tallies.entry(name.clone()).or_default()).visits += 1;
        }
    }

    pub(super) fn put_consultation(&mut self, consultation: Arc<Consultation>) {
        self.consultations.insert((consultation.day, consultation.number), consultation);
    }

    /// The parts of those of days before `before`.
    pub(super) fn past_consultations(&self, before: Date) -> impl Iterator<Item = String> {
        self.consultations.range(..(before, 0)).map(|(_, consultation)| consultation.part_name())
    }
}
