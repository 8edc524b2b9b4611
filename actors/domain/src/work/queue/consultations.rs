//! Consultations (R-C9): records of the questions that officers answered, with or without a ticket. Each is a
//! separate part. They are counted in the statistics and retained as long as the daily statistics.

use super::{
    Event, Queue, Reply, TicketRef, TicketState,
    builder::QueueContext,
    shortage::UNSERVED_ASSURED,
    statistics::{self, Consulted},
    types::NOTE_MAX,
};
use crate::{
    entity::{Decision, Refusal},
    level,
    refusal::{CONSULTATIONS_LIMIT, FIELD_INVALID, SERVICE_UNKNOWN, refuse},
    typed::with_known,
    validators::expect_line,
};
use jiff::civil::Date;
use okno_application::topics::TOPICS;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of consultations per office and day: over thirty for each of thirty windows. With at
/// most 93 days retained, it bounds memory to about 25 MB.
pub const CONSULTATIONS_PER_DAY_MAX: u32 = 1_000;
/// The number of further ones for officers who have recorded few, so that one program in a loop does not stop them.
const CONSULTATIONS_RESERVE: u32 = 1_000;
/// A longer consultation is treated as a typing error.
const SECONDS_MAX: u32 = 4 * 3_600;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consultation {
    pub day: Date,
    /// The consultation's number within the day, from 1.
    pub number: u32,
    pub at_ms: i64,
    /// The code of the service discussed. Empty for another topic.
    pub service: String,
    pub note: String,
    /// The officer's id. Empty if unknown.
    pub officer: String,
    /// The window's number. Empty if none was given.
    pub window: String,
    /// The visitor's ticket, if any.
    pub ticket: Option<TicketRef>,
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub about: About,
}

/// A consultation's topic and length. Each may be unknown.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct About {
    /// The code of one of [`TOPICS`], or empty.
    pub topic: String,
    pub seconds: Option<u32>,
}

impl Consultation {
    /// Returns the name of the consultation's part. Names sort by day and number.
    pub fn part_name(&self) -> String {
        part_name(self.day, self.number)
    }
}

pub(super) fn part_name(day: Date, number: u32) -> String {
    format!("consultation:{day}:{number:04}")
}

/// Parses the day and number from the end of a part name.
pub(super) fn parse(name: &str) -> Option<(Date, u32)> {
    let (day, number) = name.split_once(':')?;
    Some((day.parse().ok()?, number.parse().ok()?))
}

/// The details of a consultation, as entered by an officer.
pub(super) struct NewConsultation<'a> {
    pub window: &'a str,
    pub ticket: Option<&'a TicketRef>,
    pub service: &'a str,
    pub note: &'a str,
    pub about: &'a About,
}

impl Queue {
    /// Returns a day's consultations in the order recorded.
    pub fn consultations(&self, day: Date) -> impl Iterator<Item = &Consultation> {
        self.consultations.range((day, 0)..=(day, u32::MAX)).map(|(_, consultation)| consultation.as_ref())
    }

    /// Returns the number of the day's next consultation, unless this officer may record no more.
    pub(super) fn next_consultation(&self, day: Date, officer: &str) -> Result<u32, Refusal> {
        let number = self.consultations(day).last().map_or(0, |last| last.number) + 1;
        let has_few = || {
            let own = self.consultations(day).filter(|one| one.officer == officer).count();
            u32::try_from(own).is_ok_and(|own| own < UNSERVED_ASSURED)
        };
        if number <= CONSULTATIONS_PER_DAY_MAX
            || (number <= CONSULTATIONS_PER_DAY_MAX + CONSULTATIONS_RESERVE && has_few())
        {
            return Ok(number);
        }
        Err(refuse(CONSULTATIONS_LIMIT).with("consultations", format!("at most {CONSULTATIONS_PER_DAY_MAX}")))
    }

    pub(super) fn consult(
        &self,
        input: &NewConsultation<'_>,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let note = input.note.trim();
        expect_line("note", note, NOTE_MAX)?;
        if !input.service.is_empty() && at.context.catalogue.service(input.service).is_none() {
            return Err(refuse(SERVICE_UNKNOWN).with("service", input.service));
        }
        let mut about = input.about.clone();
        if !about.topic.is_empty() && TOPICS.iter().all(|(code, ..)| *code != about.topic) {
            return Err(with_known(
                refuse(FIELD_INVALID),
                "topic",
                &about.topic,
                TOPICS.map(|(code, ..)| code),
            ));
        }
        if about.seconds.is_some_and(|seconds| seconds > SECONDS_MAX) {
            return Err(refuse(FIELD_INVALID).with("seconds", format!("at most {SECONDS_MAX}")));
        }
        if let Some(ticket) = input.ticket
            && let TicketState::InService { begun_ms, .. } = self.known_ticket(ticket)?.state
            && level::allows(at.context.level, level::RULES)
        {
            // It began with the visit, or when the visit's previous consultation ended.
            let earlier = self.consultations(at.day).filter(|one| one.ticket.as_ref() == Some(ticket));
            let began_ms = earlier.map(|one| one.at_ms).fold(begun_ms, i64::max);
            about.seconds = about.seconds.or(u32::try_from((at.now_ms - began_ms) / 1_000)
                .ok()
                .filter(|seconds| *seconds <= SECONDS_MAX));
        }
        let window = self.resolve_window(input.window, at)?;
        let officer = self.officer_at(&window, at);
        let number = self.next_consultation(at.day, &officer)?;
        let consultation = Arc::new(Consultation {
            day: at.day,
            number,
            at_ms: at.now_ms,
            service: input.service.to_owned(),
            note: note.to_owned(),
            officer,
            window,
            ticket: input.ticket.cloned(),
            about,
        });
        let mut draft = self.draft(at);
        self.ensure_sweep(&mut draft);
        let tallies = self.tallies_of(&consultation);
        draft.events.push(Event::Consulted { consultation: Arc::clone(&consultation), tallies });
        Ok(draft.done(Reply::Consultation(consultation)))
    }

    /// Resolves a consultation's window. If none is given and the caller is a workstation, its own window is
    /// used.
    fn resolve_window(&self, window: &str, at: &QueueContext<'_>) -> Result<String, Refusal> {
        if !window.is_empty() {
            return self.known_window(window, at).map(|window| window.number.clone());
        }
        let caller = &at.context.origin.principal;
        let own = at.context.directory.window_of(&caller.id).filter(|_| caller.kind == "workstation");
        Ok(own.map_or_else(String::new, |own| own.number.clone()))
    }

    /// Returns the names of the tallies that count this consultation.
    pub(super) fn tallies_of(&self, consultation: &Consultation) -> Vec<String> {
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

    /// Returns the part names of the consultations on days before `before`.
    pub(super) fn past_consultations(&self, before: Date) -> impl Iterator<Item = String> {
        self.consultations.range(..(before, 0)).map(|(_, consultation)| consultation.part_name())
    }
}
