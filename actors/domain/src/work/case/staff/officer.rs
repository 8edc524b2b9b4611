//! Assigns a case to an officer: by workload or by a head (R-C13), or by takeover within the office (R-R1).
//! The assignment is released when the case is finished.
//!
//! An assignment records responsibility and is not a lock: any officer of the office may act on its cases at
//! any time. A case opened by an operator is assigned to that operator without involving the queue.

use crate::{
    case::{Assignment, Case, Event, Reply, State, check, decide::done},
    directory::Person,
    entity::{Context, Decision, Entity, EntityRef, Kind, Refusal, Send},
    level,
    message::Message,
    refusal::{ASSIGNMENT_CHANGED, CASE_CLOSED, OFFICER_ABSENT, refuse},
};
use std::sync::Arc;

impl Case {
    /// Asks the office's queue for an officer, unless an operator opened the case.
    pub(crate) fn want_officer(&self, office: &str, decision: &mut Decision<Self>, context: &Context<'_>) {
        if context.origin.principal.kind != "operator" {
            let target = EntityRef { kind: Kind::Queue, id: office.to_owned() };
            decision.sends.push(Send { target, message: Message::OfficerWanted });
        }
    }

    /// Asks the office's queue for a case number if the case has none. This repeats on every step until it
    /// gets one.
    pub(crate) fn with_number(&self, mut decision: Decision<Self>, context: &Context<'_>) -> Decision<Self> {
        if self.root.number.is_none() && level::allows(context.level, level::NUMBERS) {
            decision.sends.push(self.to_queue(Message::NumberWanted));
        }
        decision
    }

    /// Records the officer chosen by the office's queue, unless another has taken the case over in the
    /// meantime.
    pub(crate) fn officer_given(&self, officer: &str, now_ms: i64) -> Decision<Self> {
        let mut decision = done(Vec::new(), Reply::None);
        match &self.officer {
            Some(assignment) if assignment.officer == officer => {}
            // Another officer took the case over while this assignment was in flight. The queue is notified
            // of the takeover separately, so nothing needs correcting.
            Some(_) => {}
            None => decision.events.push(Event::OfficerSet(Arc::new(Assignment {
                officer: officer.to_owned(),
                since_ms: now_ms,
                by_load: true,
            }))),
        }
        decision
    }

    /// Returns the id of the case's officer, or an empty string if it has none.
    pub fn officer_id(&self) -> &str {
        match (&self.officer, &self.root.opened) {
            (Some(assignment), _) => &assignment.officer,
            (None, Some(opened)) if !self.listed && opened.by.kind == "operator" => &opened.by.id,
            (None, _) => "",
        }
    }

    pub(crate) fn take_over(&self, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        self.give_to(&context.origin.principal.id, context)
    }

    /// Decides a head's assignment. `expected` is the officer whom the head saw on the case.
    pub(crate) fn assign(
        &self,
        officer: &str,
        expected: Option<&str>,
        even_if_absent: bool,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let name = &self.colleague("officer", officer, context)?.name;
        let absence = context.directory.absence_on(officer, check::today(&self.root.office, context));
        if let Some(absence) = absence.filter(|_| !even_if_absent) {
            return Err(Refusal {
                text_ru: format!("{name} отсутствует по {}", absence.last_day.strftime("%d.%m.%Y")),
                text_en: format!("{name} is absent until {}", absence.last_day),
                ..refuse(OFFICER_ABSENT).with("last_day", absence.last_day.to_string())
            });
        }
        let decision = self.give_to(officer, context)?;
        let current = self.officer_id();
        if current.is_empty() || current == officer || expected.is_none_or(|expected| expected == current) {
            return Ok(decision);
        }
        let name = context.directory.person(current).map_or(current, |person| person.name.as_str());
        Err(Refusal {
            text_ru: format!("Дело уже передано другому сотруднику: его ведёт {name}"),
            text_en: format!("The case has already gone to someone else: {name} has it"),
            ..refuse(ASSIGNMENT_CHANGED).with("officer", current)
        })
    }

    fn give_to(&self, officer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if is_done(self.state()) {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        let (officer, before) = (officer.to_owned(), self.officer_id().to_owned());
        let mut decision =
            done(Vec::new(), Reply::TakenOver { officer: officer.clone(), before: before.clone() });
        if before != officer {
            decision.events.push(Event::OfficerSet(Arc::new(Assignment {
                officer: officer.clone(),
                since_ms: context.now_ms,
                by_load: false,
            })));
            decision.sends.push(self.to_queue(Message::OfficerTook { officer }));
        }
        Ok(decision)
    }

    /// Makes the assignment and the officer's workload follow the case into its state `after`. An officer who can no longer open
    /// the case, because its paper has moved on, loses it.
    pub(crate) fn workload_change(&self, after: &Self, context: &Context<'_>) -> Decision<Self> {
        let mut decision = done(Vec::new(), Reply::None);
        let counted = self.officer.as_deref().filter(|own| !self.is_openers(own));
        let reaches =
            |person: &Person| after.working_offices().any(|office| person.works_on_cases_in(office));
        let has_moved = self.exists() && self.holding_office() != after.holding_office();
        let is_lost = has_moved
            && !after.officer_id().is_empty()
            && !context.directory.person(after.officer_id()).is_some_and(reaches);
        decision
            .events
            .extend(is_lost.then(|| Event::OfficerSet(Arc::new(Assignment::own("", context.now_ms)))));
        let message = match (is_done(self.state()), is_done(after.state()) || is_lost) {
            // The queue is told even if its choice of officer has not arrived yet. Messages are delivered in order, so it makes the
            // assignment first and then releases it.
            (false, true) => (counted.is_some() || self.wanted_officer()).then_some(Message::CaseDone),
            (true, false) => counted
                .filter(|own| !own.officer.is_empty())
                .map(|own| Message::OfficerTook { officer: own.officer.clone() }),
            _ => None,
        };
        decision.sends.extend(message.map(|message| self.to_queue(message)));
        decision
    }

    /// Returns true if the case asked its office for an officer, because no operator opened it.
    fn wanted_officer(&self) -> bool {
        self.root.opened.as_ref().is_some_and(|opened| opened.by.kind != "operator")
    }

    /// Returns true if the assignment is the opener's implicit one, which the queue does not know about.
    fn is_openers(&self, assignment: &Assignment) -> bool {
        let opened = self.root.opened.as_ref().filter(|opened| opened.by.kind == "operator");
        opened.is_some_and(|opened| *assignment == Assignment::own(&opened.by.id, opened.at_ms))
    }

    fn to_queue(&self, message: Message) -> Send {
        Send { target: EntityRef { kind: Kind::Queue, id: self.root.office.clone() }, message }
    }
}

/// Returns true if a case in this state needs no further work by an officer.
pub const fn is_done(state: State) -> bool {
    match state {
        State::Issued | State::Withdrawn | State::Archived => true,
        State::Unopened
        | State::Draft
        | State::Accepted
        | State::Interagency
        | State::AtAuthority
        | State::Suspended
        | State::ResultReceived
        | State::Refused
        | State::ReadyForIssue
        | State::Unclaimed => false,
    }
}
