//! Assigns cases to officers by workload (R-C13).
//!
//! A case that arrives without an officer, from a portal or through a channel, asks its office's queue for
//! one, because the queue knows who is at work. It goes to the officer with the fewest such cases, preferring
//! those at an open window. The queue tracks the assignment until the case reports that it is finished or was
//! taken over.

use super::{
    CASES_PER_TICKET_MAX, Event, Move, Queue, Reply, TicketState, WindowState,
    builder::{Builder, QueueContext},
    tickets::wrong_state,
};
use crate::{
    directory::{Person, Role},
    entity::{Context, Decision, EntityRef, Kind, Refusal, Send},
    message::Message,
    refusal::{MESSAGE_UNEXPECTED, OFFICER_NONE, TICKET_CASES_LIMIT, WORK_LIMIT, refuse},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// The maximum number of assigned cases per office. It bounds memory to about 2 MB.
pub const WORK_MAX: usize = 10_000;

/// The assignment of a case to an officer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseAssignment {
    pub case: String,
    /// The officer's id in the directory.
    pub officer: String,
    pub since_ms: i64,
}

pub(super) fn part_name(case: &str) -> String {
    format!("work:{case}")
}

impl Queue {
    /// Returns the officer assigned to a case.
    pub fn officer_of(&self, case: &str) -> Option<&str> {
        self.work.get(case).map(|work| work.officer.as_str())
    }

    /// Returns the number of cases assigned to an officer.
    pub fn load_of(&self, officer: &str) -> u32 {
        self.loads.get(officer).copied().unwrap_or(0)
    }

    pub(super) fn assign(&mut self, work: Arc<CaseAssignment>) {
        self.unassign(&work.case);
        *self.loads.entry(work.officer.clone()).or_default() += 1;
        self.work.insert(work.case.clone(), work);
    }

    pub(super) fn unassign(&mut self, case: &str) {
        let Some(old) = self.work.remove(case) else { return };
        if let Some(load) = self.loads.get_mut(&old.officer) {
            *load -= 1;
            if *load == 0 {
                self.loads.remove(&old.officer);
            }
        }
    }

    /// Decides a message from a case, a channel, the directory or the office sync entity.
    pub(super) fn take_message(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let at = self.at_office(context.directory.office(&self.id), context);
        let mut draft = self.draft(&at);
        let unexpected = || {
            Err(refuse(MESSAGE_UNEXPECTED).with("message", message.name()).with("source", source.to_string()))
        };
        match source.kind {
            Kind::Case => {}
            Kind::Channel => return Ok(self.take_text_answer(message, draft)),
            Kind::Directory => return self.take_block(source, message, draft),
            Kind::Outpost if source.id == self.id => {
                let offline = match message {
                    Message::Offline(offline) => *offline,
                    Message::HallLost => {
                        draft.events.push(Event::HallLost(at.day));
                        false
                    }
                    _ => return unexpected(),
                };
                return Ok(self.set_offline(source, offline, draft));
            }
            _ => return unexpected(),
        }
        let case = &source.id;
        let answer = match message {
            Message::CaseOpened { ticket: name } => {
                let ticket = self.known_ticket(name)?;
                // The visitor may have been served and left by the time the message arrives.
                if matches!(ticket.state, TicketState::Waiting | TicketState::PutOff { .. }) {
                    return Err(wrong_state(&ticket.state, "called, in-service, finished"));
                }
                if !ticket.cases.contains(case) {
                    if ticket.cases.len() >= CASES_PER_TICKET_MAX {
                        return Err(refuse(TICKET_CASES_LIMIT)
                            .with("cases", format!("at most {CASES_PER_TICKET_MAX}")));
                    }
                    let mut linked = ticket.clone();
                    linked.cases.push(case.clone());
                    draft.moved(linked, Move::CaseLinked, "");
                }
                Message::TicketLinked { ticket: name.clone() }
            }
            Message::OfficerWanted => {
                let officer = match self.officer_of(case) {
                    Some(officer) => officer.to_owned(),
                    None => self.least_loaded(&at)?.id.clone(),
                };
                self.assign_case(case, &officer, &mut draft)?;
                Message::OfficerGiven { officer }
            }
            Message::OfficerTook { officer } => {
                self.assign_case(case, officer, &mut draft)?;
                Message::OfficerNoted
            }
            Message::CaseDone => {
                if self.work.contains_key(case) {
                    draft.events.push(Event::CaseLeft { case: case.clone() });
                }
                Message::OfficerNoted
            }
            Message::Erased(notice) => {
                draft.events.extend(self.erase_case(notice));
                return Ok(draft.done(Reply::None));
            }
            // This is answered once a number is available.
            Message::NumberWanted => {
                self.number_wanted(case, &mut draft)?;
                return Ok(draft.done(Reply::None));
            }
            _ => return unexpected(),
        };
        draft.sends.push(Send { target: source.clone(), message: answer });
        Ok(draft.done(Reply::None))
    }

    fn assign_case(&self, case: &str, officer: &str, draft: &mut Builder<'_>) -> Result<(), Refusal> {
        match self.officer_of(case) {
            Some(known) if known == officer => return Ok(()),
            Some(_) => {}
            None if self.work.len() >= WORK_MAX => {
                return Err(refuse(WORK_LIMIT).with("cases", format!("at most {WORK_MAX}")));
            }
            None => {}
        }
        draft.events.push(Event::CaseGiven(Arc::new(CaseAssignment {
            case: case.to_owned(),
            officer: officer.to_owned(),
            since_ms: draft.at.now_ms,
        })));
        Ok(())
    }

    /// Returns the office's officer with the fewest cases, preferring those at work and skipping the absent.
    fn least_loaded<'a>(&self, at: &QueueContext<'a>) -> Result<&'a Person, Refusal> {
        let at_work: BTreeSet<&str> = self
            .desks()
            .filter(|desk| {
                desk.day == at.day && desk.state != WindowState::Closed && desk.unattended.is_none()
            })
            .map(|desk| desk.officer.as_str())
            .collect();
        at.context
            .directory
            .people()
            .filter(|person| person.role == Role::Officer && person.offices.contains(&self.id))
            .filter(|person| at.context.directory.absence_on(&person.id, at.day).is_none())
            .min_by_key(|person| {
                (!at_work.contains(person.id.as_str()), self.load_of(&person.id), person.id.clone())
            })
            .ok_or_else(|| refuse(OFFICER_NONE).with("office", self.id.clone()))
    }
}
