//! The tasks of the centre's own staff.

use super::{Closable, Task};
use crate::{
    case::{
        Case, GroupState, Lifecycle, State, StepKind,
        complex::Status,
        ledger::{
            claims::Standing,
            custody::{Holder, Item},
        },
    },
    catalogue::{Dated, Route},
    transfer::Purpose,
};

/// The steps that end a draft with its acceptance, the usual one first.
const ACCEPTANCES: [StepKind; 3] = [StepKind::CompleteOnTheSpot, StepKind::RegisterResult, StepKind::Accept];

impl Case {
    pub(super) fn centres_tasks<'a>(&'a self, catalogue: Dated<'a>) -> Vec<Task<'a>> {
        let mut tasks = Vec::from_iter(self.needs_disputed_payment().then_some(Task::Dispute));
        tasks.extend(self.corrections(catalogue));
        if matches!(self.state(), State::Accepted | State::Interagency) {
            let owed = self.owed_requests(catalogue).into_iter();
            tasks.extend(owed.filter(|owed| !self.is_asking(owed)).map(Task::Request));
        }
        if self.state() == State::Draft && !self.awaits_asked_papers(catalogue) {
            let offered = self.steps_on(self.route_ahead(catalogue));
            tasks.extend(ACCEPTANCES.into_iter().find(|step| offered.contains(step)).map(Task::Accept));
        }
        let mut onward = self.onward_tasks();
        if self.awaits_mandatory_requests(catalogue) {
            onward.retain(|task| !matches!(task, Task::Send | Task::Decide));
        }
        let is_unsigned = matches!(self.state(), State::ResultReceived | State::Refused)
            && !self.awaits_authoritys_issue()
            && self.awaits_signature(catalogue);
        tasks.extend(is_unsigned.then_some(Task::SignDecision));
        tasks.extend(onward);
        if self.state() == State::Unclaimed && self.originals_to_return().is_empty() && self.is_external() {
            // Its portal has probably delivered the result.
            tasks.insert(
                tasks.len() - usize::from(matches!(tasks.last(), Some(Task::HandOut))),
                Task::Archive,
            );
        }
        let refundable = if self.is_annulled() { self.balance(catalogue).refundable } else { 0 };
        tasks.extend((refundable > 0).then_some(Task::MoveMoney(refundable)));
        tasks
    }

    /// Returns true if the case has a disputed payment, and has not given it up.
    pub(crate) fn needs_disputed_payment(&self) -> bool {
        self.has_claim(Standing::Disputed) && !self.is_void()
    }

    /// Returns what must be put right in the case's data while it can still be changed.
    fn corrections<'a>(&'a self, catalogue: Dated<'a>) -> Vec<Task<'a>> {
        let mut tasks = self.corrections_without_rules();
        let is_changeable = self.state() == State::Draft || self.is_correctable();
        if let Some(service) =
            self.service(catalogue).filter(|_| is_changeable && !self.is_closed(Closable::Ask))
        {
            // A new fact changes what is signed, so it is asked for first.
            let place = tasks.iter().position(|task| matches!(task, Task::SignAgain)).unwrap_or(tasks.len());
            let unknown = self.unknown_facts(service).into_iter();
            tasks.splice(place..place, unknown.map(|(party, fact)| Task::Ask { party, fact }));
        }
        tasks
    }

    /// Returns the corrections that do not depend on the catalogue.
    pub(super) fn corrections_without_rules(&self) -> Vec<Task<'_>> {
        let mut tasks = Vec::new();
        // Ignored: the only refusal says that the answers are outdated, and the task says the same.
        if self.expect_current_answers().is_err() {
            tasks.push(Task::CheckAnswers);
        }
        if let Some(reason) = self.uncorrected_return() {
            tasks.push(Task::Correct { reason });
        }
        if self.needs_new_signature() {
            tasks.push(Task::SignAgain);
        }
        if self.has_left_outdated() {
            tasks.push(Task::Inform);
        }
        if self.is_result_lost() {
            tasks.push(Task::Duplicate);
        }
        let lost = self.unsettled_losses();
        if !lost.is_empty() {
            tasks.push(Task::Loss(lost));
        }
        tasks
    }

    /// Returns true if somebody decides, or has decided, by other data than today's.
    pub(super) fn has_left_outdated(&self) -> bool {
        self.ledger().late_changes.is_open && self.has_left() && !self.is_closed(Closable::Inform)
    }

    /// Returns the lost originals, until a clerk has settled their loss with the applicant.
    pub(super) fn unsettled_losses(&self) -> Vec<Item> {
        if self.ledger().moves.is_empty() || self.is_closed(Closable::Loss) {
            return Vec::new();
        }
        let lost = self.papers().filter(|(item, holder)| *holder == Holder::Lost && *item != Item::Result);
        lost.map(|(item, _)| item).collect()
    }

    /// Returns true if the case has a result or a refusal whose paper nobody will bring.
    pub(crate) fn is_result_lost(&self) -> bool {
        self.is_result_away() && self.holder(Item::Result) != Some(Holder::Authority)
    }

    /// Returns the authority's reason for a return that no clerk has dealt with, until the set leaves again.
    pub(super) fn uncorrected_return(&self) -> Option<&str> {
        let (reason, _) = self.returned()?;
        (!self.is_set_under_way() && !self.is_closed(Closable::Correct)).then_some(reason)
    }

    pub(super) fn needs_new_signature(&self) -> bool {
        self.is_correctable() && self.has_only_outdated_signatures() && !self.is_closed(Closable::SignAgain)
    }

    /// Returns true if a channel has the set, or has delivered it.
    pub(crate) fn is_set_under_way(&self) -> bool {
        matches!(self.sending(), Some((_, GroupState::Open | GroupState::Satisfied { .. })))
    }

    /// Returns true if the case cannot go on until somebody outside the centre has sent or answered a request.
    fn awaits_mandatory_requests(&self, catalogue: Dated<'_>) -> bool {
        self.state() == State::Accepted
            && self.route() != Route::Automatic
            && (!self.unsatisfied_groups(catalogue).is_empty()
                || self.owed_requests(catalogue).iter().any(|owed| self.is_asking(owed)))
    }

    /// Returns the tasks that move the case or its papers on. They do not depend on the catalogue.
    pub(super) fn onward_tasks(&self) -> Vec<Task<'_>> {
        if self.in_transit_to().is_some() {
            return Vec::new();
        }
        let following =
            Vec::from_iter(self.papers().map(|(item, _)| item).filter(|item| self.must_follow(*item)));
        let mut tasks = Vec::from_iter((!following.is_empty()).then_some(Task::SendOn(following)));
        if let Some(location) = self.office_placement().and(self.location()) {
            tasks.push(Task::Forward(&location.destination));
            return tasks;
        }
        tasks.extend(self.waits_in_vain().then_some(Task::StopWaiting));
        tasks.extend(
            self.requests_to_applicant().filter(|one| self.has_brought_after(one.sent_ms)).map(Task::Settle),
        );
        match self.state() {
            State::Suspended if self.can_resume() => tasks.push(Task::Resume),
            State::Accepted => tasks.extend(self.passing_on()),
            State::Issued | State::Withdrawn | State::Archived => tasks.extend(self.ending()),
            _ if self.has_result() && !self.awaits_authoritys_issue() && !self.is_result_away() => {
                tasks.extend(self.delivery())
            }
            _ => {}
        }
        tasks
    }

    /// Returns true if the case waits for the result of one that has ended without any.
    pub(super) fn waits_in_vain(&self) -> bool {
        let has_failed = |status| matches!(status, Status::Refused | Status::Withdrawn);
        self.is_waiting() && self.predecessors().iter().any(|one| has_failed(one.progress.status))
    }

    /// Returns true if the suspension's term is over, or a document has come since it began.
    fn can_resume(&self) -> bool {
        self.root.marks.suspension_over_ms.is_some() || self.has_document_since_suspension()
    }

    pub(super) fn has_document_since_suspension(&self) -> bool {
        let suspension = self.history().rfind(|record| record.step.kind() == StepKind::Suspend);
        suspension.is_some_and(|record| self.has_brought_after(record.stamp.at_ms))
    }

    fn passing_on(&self) -> Option<Task<'_>> {
        let steps = self.next_steps();
        let is_in_channel = matches!(self.sending(), Some((_, GroupState::Open)));
        if steps.contains(&StepKind::SendToAuthority) {
            (!is_in_channel && !self.awaits_paper()).then_some(Task::Send)
        } else {
            steps.contains(&StepKind::ReceiveResult).then_some(Task::Decide)
        }
    }

    /// Returns true if the case has a result or a refusal, and no office has its paper.
    pub(super) fn is_result_away(&self) -> bool {
        self.has_result()
            && !self.awaits_authoritys_issue()
            && matches!(self.holder(Item::Result), Some(Holder::Authority | Holder::Kept | Holder::Lost))
    }

    /// Returns the tasks of a result that lies in an office.
    fn delivery(&self) -> Vec<Task<'_>> {
        let storage_end = Task::EndStorage {
            to_authority: self.paper_sending().is_some() && self.route() == Route::Authority,
        };
        match &self.root.life {
            // The applicant has asked for it, so it has come back from the authority.
            Lifecycle::Unclaimed { .. } if self.is_owed(Item::Result) => vec![Task::HandOut],
            Lifecycle::Unclaimed { .. } => {
                let goes_back = matches!(storage_end, Task::EndStorage { to_authority: true });
                let is_listed = self
                    .placement()
                    .is_some_and(|own| own.purpose == Purpose::Unclaimed && own.stands.holds());
                let end = (goes_back || is_listed).then_some(Task::EndStorage { to_authority: true });
                end.into_iter().chain([Task::HandOut]).collect()
            }
            _ if self.holding_office() != self.issuing_office() => vec![Task::Forward(self.issuing_office())],
            Lifecycle::ReadyForIssue { .. } if self.root.marks.storage_over_ms.is_some() => {
                vec![storage_end, Task::HandOut]
            }
            Lifecycle::ReadyForIssue { .. } => {
                let must_call = self.missed_invitation().is_some() && !self.is_closed(Closable::Call);
                must_call.then_some(Task::Call).into_iter().chain([Task::HandOut]).collect()
            }
            _ => vec![Task::Prepare],
        }
    }

    /// Returns the originals of an ended case that lie in the centre.
    pub(super) fn originals_to_return(&self) -> Vec<Item> {
        let here = self.papers().filter(|(item, holder)| *holder == Holder::Centre && *item != Item::Result);
        here.map(|(item, _)| item).filter(|item| self.is_owed(*item)).collect()
    }

    fn ending(&self) -> Option<Task<'_>> {
        let originals = self.originals_to_return();
        if !originals.is_empty() {
            return Some(Task::Return(originals));
        }
        // An imported case lists no papers, so only its archiving says that they are back.
        let awaits_papers = self.is_recalled() && self.imported().is_none();
        (self.state() != State::Archived && !awaits_papers).then_some(Task::Archive)
    }
}
