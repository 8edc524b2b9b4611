//! How a case ends if nobody comes to the desk.
//!
//! An outside system confirms that it has delivered the result. An authority that issues its results itself keeps the case until it
//! confirms that. Released portals never confirm, so an order without papers becomes unclaimed when its storage ends. Its
//! retention term then runs, while the portal can still fetch the files and a clerk can still hand the result out.

use crate::{
    case::{
        Case, Lifecycle, Outcome, Reply, State, Step, amend::explained, deadlines::TermContext, decide::done,
        ledger::List, release::Way,
    },
    catalogue::{Dated, Route},
    entity::{Context, Decision, Refusal, TimerChange},
    mutants::{self, Fault},
    refusal::{CASE_STEP_IMPOSSIBLE, RESULT_NOT_ELECTRONIC, refuse},
    time::{local_hour_ms, plus_days},
};

pub(crate) const TIMER: &str = "delivery-over";
/// The number of days for which an order waits for its confirmation if the service has no storage term.
const WAITING_DAYS: i32 = 30;

impl Case {
    /// Returns true while the authority has yet to issue the decision that it has made.
    pub(crate) fn awaits_authoritys_issue(&self) -> bool {
        self.route() == Route::IssuedByAuthority
            && matches!(self.state(), State::ResultReceived | State::Refused)
    }

    /// Returns the numbers of the documents that a portal delivers. A refusal that never was on paper needs none.
    fn deliverable(&self, catalogue: Dated<'_>) -> Result<Vec<u32>, Refusal> {
        let released = self.release(Way::Portal, catalogue)?;
        let files = Vec::from_iter(
            released.iter().map(|one| one.number).filter(|number| self.scan(*number).is_some()),
        );
        if files.is_empty() && (self.outcome() == Outcome::Result || self.paper_sending().is_some()) {
            return Err(refuse(RESULT_NOT_ELECTRONIC));
        }
        Ok(files)
    }

    /// Refuses a confirmation if the files are not the whole result. A scan does not replace a paper that the authority has sent, or
    /// a result that must be collected in person, unless the service says that its results are electronic.
    fn expect_wholly_electronic(&self, catalogue: Dated<'_>) -> Result<(), Refusal> {
        let service = self.known_service(catalogue)?;
        let is_in_person = self.requirements(service).is_collected_in_person(service.representative);
        let is_paper = self.outcome() == Outcome::Result
            && !service.details.electronic_result
            && (self.paper_sending().is_some() || is_in_person);
        if is_paper || self.release(Way::Portal, catalogue)?.iter().any(|one| self.scan(one.number).is_none())
        {
            return Err(explained(
                RESULT_NOT_ELECTRONIC,
                "Результат или его часть выдаётся на бумаге в МФЦ",
                "The centre hands out the result, or a part of it, on paper",
            ));
        }
        Ok(())
    }

    /// Returns true for an outside system's order that is ready, and of which the centre has no paper.
    pub(crate) fn is_paperless_order(&self, catalogue: Dated<'_>) -> bool {
        self.state() == State::ReadyForIssue
            && self.is_external()
            && self.paper_sending().is_none()
            && self.in_transit_to().is_none()
            && !self.documents().any(|one| one.is_paper())
            // Ignored: whatever keeps the result from its portal leaves the case to a clerk.
            && self.deliverable(catalogue).is_ok()
    }

    /// Returns the state that the timer of an unconfirmed order must have.
    pub(crate) fn delivery_timer(&self, place: &TermContext<'_>) -> TimerChange {
        let name = TIMER.to_owned();
        match self.root.life {
            Lifecycle::ReadyForIssue { since_ms, keep_until, .. }
                if self.is_on(List::Undelivered, &self.root.office) =>
            {
                let last = keep_until.unwrap_or_else(|| plus_days(place.date(since_ms), WAITING_DAYS));
                TimerChange::Set {
                    name,
                    due_ms: local_hour_ms(plus_days(last, 1), 0, place.office.utc_offset_minutes),
                }
            }
            _ => TimerChange::Clear { name },
        }
    }

    pub(crate) fn end_undelivered(&self, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let mut decision = done(Vec::new(), Reply::None);
        // A step that was decided just before may have made the timer obsolete.
        if self.is_paperless_order(context.dated()) && !mutants::is_active(Fault::KeepUnconfirmed) {
            self.then_step(&mut decision, &Step::MarkUnclaimed, context)?;
        }
        Ok(decision)
    }

    /// Returns the step with which the authority has issued its decision. Without a name, every party has got it.
    pub(crate) fn issue_by_authority(&self, received_by: &str) -> Result<Step, Refusal> {
        if !self.awaits_authoritys_issue() {
            return Err(refuse(CASE_STEP_IMPOSSIBLE)
                .with("state", self.state().name())
                .with("step", "issue"));
        }
        Ok(Step::Issue { received_by: self.collectors(received_by), paper_copy: false })
    }

    /// Records that a party has got the result, or the first applicant if `party` is 0. `seen` are the documents that were delivered,
    /// if the caller names them. A repeated confirmation records nothing.
    pub(crate) fn confirm_delivery(
        &self,
        party: u32,
        seen: &[u32],
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut decision = done(Vec::new(), Reply::None);
        let party =
            self.party(if party == 0 { self.parties().first().map_or(0, |first| first.id) } else { party })?;
        if self.hand_out_to(party.id).is_some() {
            return Ok(decision);
        }
        let step = if self.route() == Route::IssuedByAuthority {
            self.issue_by_authority("")?
        } else {
            let files = self.deliverable(context.dated())?;
            self.expect_wholly_electronic(context.dated())?;
            if !seen.is_empty()
                && (files.iter().any(|one| !seen.contains(one))
                    || seen.iter().any(|one| !files.contains(one)))
            {
                return Err(explained(
                    RESULT_NOT_ELECTRONIC,
                    "Файлы результата изменились: получите их заново",
                    "The result's files have changed: fetch them again",
                ));
            }
            let received_by = format!("{} (доставлено в электронном виде)", party.name());
            Step::HandOut { party: party.id, received_by, paper_copy: false }
        };
        self.then_step(&mut decision, &step, context)?;
        Ok(decision)
    }
}
