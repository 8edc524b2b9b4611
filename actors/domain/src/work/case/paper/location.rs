//! Which office holds a case's paper, and in which one the applicant collects the result (R-C4, R-C6).
//!
//! The office that opened a case owns it for good (`Root::office`). The paper moves on transfer registers with
//! [`Purpose::Office`].
//!
//! Invariants:
//!
//! - Exactly one office holds the paper. It changes only when the receiving office checks the case off.
//! - Only the holder issues the result, and nobody does while the case is on a register to another office.
//! - The owner and the holder work on the case.

use crate::{
    access::known_office,
    case::{
        APPLICANTS_MAX, Case, Event, Lifecycle, Outcome, Reply, State, Step, StepKind,
        decide::{done, known},
        handover::{self, HandoverEvent, Placement},
        officer::is_done,
        part_name,
        routes::leads_to,
    },
    catalogue::Route,
    directory::Directory,
    entity::{Context, Decision, PartName, Refusal, Row},
    refusal::{CASE_CLOSED, CASE_LIMIT, PAPER_ELSEWHERE, PAPER_NOT_ARRIVED, PAPER_TRAVELLING, refuse},
    rows,
    transfer::{LineStatus, Purpose},
};
use crate::{
    case::{
        amend::explained,
        ledger::custody::{Holder, Item},
    },
    refusal::PAPER_CONFLICT,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The number of registers after which a case goes on no further one between offices.
const REGISTERS_MAX: usize = 64;

/// Where a case's paper is. A case has none until a second office is involved.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Location {
    pub holder: String,
    /// The office in which the applicant collects the result.
    pub issuer: String,
    /// The receiving office of the case's latest register between offices.
    pub destination: String,
    pub arrivals: u32,
    /// The number of the case's last step at the latest arrival, or 0 if there was none.
    pub arrived_after: u32,
    /// When the holder or the issuer last changed.
    pub changed_ms: i64,
    /// The ids of the registers that have named the case, so that an erasure reaches them.
    pub registers: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LocationChange {
    /// The applicant will collect the result in the office.
    Chosen,
    /// The case was put on a register to the office.
    Addressed,
    /// The office received the paper.
    Arrived,
    /// The holder has closed, and its successor has taken over.
    Inherited,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Located {
    pub change: LocationChange,
    pub office: String,
    /// The office's name at that time, for the case's history.
    pub office_name: String,
    pub at_ms: i64,
}

impl Location {
    pub(crate) fn at(office: &str) -> Self {
        Self { holder: office.to_owned(), issuer: office.to_owned(), ..Self::default() }
    }

    pub(crate) fn apply(&mut self, event: &Located, last_step: u32) {
        let office = event.office.clone();
        match event.change {
            LocationChange::Addressed => self.destination = office,
            LocationChange::Chosen => (self.issuer, self.changed_ms) = (office, event.at_ms),
            LocationChange::Inherited => {
                (self.holder, self.changed_ms, self.arrivals) = (office, event.at_ms, self.arrivals + 1)
            }
            LocationChange::Arrived => {
                (self.holder, self.changed_ms) = (office, event.at_ms);
                (self.arrivals, self.arrived_after) = (self.arrivals + 1, last_step);
            }
        }
    }
}

impl Event {
    /// Returns the office that has become the holder, if the event is an arrival.
    pub fn arrival(&self) -> Option<&str> {
        self.located()
            .filter(|located| matches!(located.change, LocationChange::Arrived | LocationChange::Inherited))
            .map(|located| &*located.office)
    }

    /// Returns the change of location, if the event is one.
    pub fn located(&self) -> Option<&Located> {
        let Self::Handover(event) = self else { return None };
        if let HandoverEvent::Located(located) = &**event { Some(located) } else { None }
    }
}

/// Returns the part that stores the location, and those whose index rows depend on it.
pub(crate) fn touched() -> Vec<PartName> {
    let applicants = (1..).take(APPLICANTS_MAX).map(|number| part_name("applicant", number));
    applicants.chain(["handover", "officer"].map(|kind| part_name(kind, 1))).collect()
}

fn located(change: LocationChange, office: &str, context: &Context<'_>) -> Result<Event, Refusal> {
    // Paper that was on its way still reaches a closed office.
    let arrived = context.directory.office(office).filter(|_| change == LocationChange::Arrived);
    let office_name = arrived.map_or_else(|| known_office(office, context), Ok)?.name.clone();
    let located = Located { change, office: office.to_owned(), office_name, at_ms: context.now_ms };
    Ok(handover::event(HandoverEvent::Located(located)))
}

impl Case {
    pub fn location(&self) -> Option<&Location> {
        self.handover.as_ref()?.location.as_ref()
    }

    /// Returns the office that holds the paper. The sender holds it until the receiver checks it off.
    pub fn holding_office(&self) -> &str {
        self.location().map_or(&self.root.office, |location| &location.holder)
    }

    /// Returns the office in which the applicant collects the result.
    pub fn issuing_office(&self) -> &str {
        self.location().map_or(&self.root.office, |location| &location.issuer)
    }

    /// Returns the holder if it is not the owner.
    pub fn other_holder(&self) -> Option<&str> {
        Some(self.holding_office()).filter(|holder| *holder != self.root.office)
    }

    /// Returns the case's place on a register to another office, until it is received or taken off.
    pub fn office_placement(&self) -> Option<&Placement> {
        self.placement().filter(|placement| placement.purpose == Purpose::Office && placement.stands.holds())
    }

    /// Returns the office to which a courier is carrying the paper.
    pub fn in_transit_to(&self) -> Option<&str> {
        self.office_placement().filter(|placement| placement.stands == LineStatus::Out)?;
        Some(&self.location()?.destination)
    }

    /// Returns true if the paper lies in this office and is not about to leave for another one.
    pub fn paper_lies_in(&self, office: &str) -> bool {
        self.holding_office() == office && self.office_placement().is_none()
    }

    /// Returns true if the paper is on a register to another office, or has reached one since this step.
    pub fn paper_moved_since(&self, step: u32) -> bool {
        self.office_placement().is_some()
            || self.location().is_some_and(|location| location.arrivals > 0 && location.arrived_after >= step)
    }

    /// Returns true if the paper is a result or a refusal that the applicant has yet to collect.
    pub fn has_result(&self) -> bool {
        matches!(
            self.state(),
            State::ResultReceived | State::Refused | State::ReadyForIssue | State::Unclaimed
        )
    }

    /// Returns the offices that work on the case, the holder first.
    pub fn working_offices(&self) -> impl Iterator<Item = &str> {
        self.other_holder().into_iter().chain([self.root.office.as_str()])
    }

    /// Returns the offices that read the case: those that work on it, and the one that is about to receive it.
    pub fn reading_offices(&self) -> impl Iterator<Item = &str> {
        self.working_offices().chain(self.in_transit_to())
    }

    /// Returns the office for which the caller acts: the holder if they work there, and otherwise the owner. Somebody
    /// who works in both acts for the owner while they sit at one of its windows.
    pub fn acting_office(&self, context: &Context<'_>) -> &str {
        let owner = self.root.office.as_str();
        let Some(holder) = self.other_holder() else { return owner };
        let person = context.directory.person(&context.origin.principal.id);
        let works_in =
            |office: &str| person.is_some_and(|person| person.offices.iter().any(|own| own == office));
        let window = context.directory.window_of(&context.origin.workstation);
        let at_owner = works_in(owner) && window.is_some_and(|window| window.office == owner);
        if works_in(holder) && !at_owner { holder } else { owner }
    }

    /// Returns the office to which the applicant is directed now. It is never a closed one.
    pub fn applicant_office<'a>(&'a self, directory: &'a crate::directory::Directory) -> &'a str {
        let office = match self.root.life {
            Lifecycle::ResultReceived { .. }
            | Lifecycle::Refused { .. }
            | Lifecycle::ReadyForIssue { .. } => self.issuing_office(),
            _ if self.state().is_over() => self.holding_office(),
            _ => &self.root.office,
        };
        directory.successor(office).unwrap_or(office)
    }

    /// Returns the state that the applicant is told. A result is ready for them only where they collect it.
    pub fn applicant_state(&self) -> State {
        match self.root.life {
            _ if self.paper_lies_in(self.issuing_office()) => self.state(),
            Lifecycle::ReadyForIssue { outcome: Outcome::Result, .. } => State::ResultReceived,
            Lifecycle::ReadyForIssue { outcome: Outcome::Refusal, .. } => State::Refused,
            _ => self.state(),
        }
    }

    /// Checks that the caller has the paper at hand.
    pub fn expect_paper(&self, context: &Context<'_>) -> Result<(), Refusal> {
        if let Some(placement) = self.office_placement() {
            return Err(refuse(PAPER_TRAVELLING).with("transfer", placement.number.clone()));
        }
        if self.acting_office(context) != self.holding_office() {
            return Err(refuse(PAPER_ELSEWHERE).with("office", self.holding_office()));
        }
        Ok(())
    }

    /// Refuses a step that needs the paper somewhere else than it is.
    pub(crate) fn expect_paper_for(&self, step: StepKind, context: &Context<'_>) -> Result<(), Refusal> {
        match (step, self.route()) {
            // A download needs no paper.
            _ if step.hands_out() && super::release::delivers_remotely(&context.origin.principal) => Ok(()),
            _ if step.hands_out()
                && self.last_move(Item::Result).is_some_and(|last| last.to != Holder::Centre) =>
            {
                Err(explained(
                    PAPER_CONFLICT,
                    "Результат не числится в МФЦ. Сначала отметьте, что он поступил",
                    "The centre does not hold the result: record its arrival first",
                ))
            }
            // The authority hands this result out, and the other two routes make theirs ready by themselves.
            (StepKind::Issue, Route::IssuedByAuthority)
            | (StepKind::MakeReady, Route::Automatic | Route::OnTheSpot) => Ok(()),
            (StepKind::MakeReady, _) if self.holding_office() != self.issuing_office() => {
                Err(refuse(PAPER_NOT_ARRIVED).with("office", self.issuing_office()))
            }
            // An order without papers ends by itself, whichever office has it by then.
            (StepKind::MarkUnclaimed, _)
                if context.origin.principal.kind != "operator"
                    && self.is_paperless_order(context.dated()) =>
            {
                Ok(())
            }
            // A set that a channel has delivered needs no paper.
            (StepKind::SendToAuthority, _) if self.is_set_taken() => Ok(()),
            (
                StepKind::SendToAuthority
                | StepKind::MakeReady
                | StepKind::Issue
                | StepKind::MarkUnclaimed
                | StepKind::HandOut,
                _,
            ) => self.expect_paper(context),
            _ => Ok(()),
        }
    }

    pub(crate) fn is_set_taken(&self) -> bool {
        matches!(self.sending(), Some((_, crate::case::GroupState::Satisfied { .. })))
    }

    pub(crate) fn choose_issuer(
        &self,
        office: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        if is_done(self.state()) {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        let event = located(LocationChange::Chosen, office, context)?;
        Ok(done(Vec::from_iter((office != self.issuing_office()).then_some(event)), Reply::None))
    }

    /// Returns the event that addresses the paper to the receiving office of a register.
    pub(crate) fn address_to(&self, office: &str, context: &Context<'_>) -> Result<Event, Refusal> {
        self.expect_free_for(Purpose::Office)?;
        if self.location().is_some_and(|location| location.registers.len() >= REGISTERS_MAX) {
            return Err(refuse(CASE_LIMIT).with("transfers", format!("at most {REGISTERS_MAX}")));
        }
        located(LocationChange::Addressed, office, context)
    }

    /// Makes the receiving office the holder. With `ready`, a result that has reached the office where it is collected
    /// is also made ready.
    pub(crate) fn arrive(
        &self,
        placement: &Placement,
        ready: bool,
        decision: &mut Decision<Self>,
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        // Either office may have closed while the paper was on its way.
        let serving = |office| context.directory.successor(office).unwrap_or(office);
        let office = serving(self.in_transit_to().unwrap_or_default());
        let delivered = Placement { stands: LineStatus::Delivered, ..placement.clone() };
        decision.events.push(handover::event(HandoverEvent::Placed(delivered)));
        decision.events.push(located(LocationChange::Arrived, office, context)?);
        let is_due = !leads_to(self.route(), self.state(), StepKind::MakeReady).is_empty()
            && !self.awaits_signature(context.dated());
        if ready && is_due && office == serving(self.issuing_office()) && !self.restrictions().is_blocked() {
            self.then_step(decision, &Step::MakeReady { note: String::new() }, context)?;
        }
        Ok(())
    }

    /// Returns the holder's index rows. They belong to the officer part, which every step touches.
    pub(crate) fn location_rows(&self) -> Vec<Row> {
        let state = self.state();
        let (Some(opened), false) = (&self.root.opened, is_done(state)) else { return Vec::new() };
        let must_travel = self.has_result()
            && self.route() != Route::IssuedByAuthority
            && self.holding_office() != self.issuing_office();
        let held = self.other_holder().map(|holder| rows::case_held(holder, state, opened.at_ms));
        held.into_iter()
            .chain(must_travel.then(|| rows::case_to_forward(self.holding_office(), opened.at_ms)))
            .collect()
    }

    /// Returns the moves by which an open case leaves the offices that have closed.
    pub(crate) fn moves_due<'a>(
        &'a self,
        directory: &'a Directory,
    ) -> impl Iterator<Item = (LocationChange, &'a str)> {
        let holder = directory.successor(self.holding_office()).filter(|_| self.in_transit_to().is_none());
        let moves = [
            (LocationChange::Chosen, directory.successor(self.issuing_office())),
            (LocationChange::Inherited, holder),
        ];
        moves
            .into_iter()
            .filter_map(|(change, to)| Some((change, to?)))
            .filter(|_| self.root.due.is_some() && !is_done(self.state()))
    }

    pub(crate) fn relocation(&self, context: &Context<'_>) -> Vec<Event> {
        self.moves_due(context.directory)
            // Ignored: a move that is refused stays due, so the next recount tries it again.
            .filter_map(|(change, to)| located(change, to, context).ok())
            .collect()
    }
}
