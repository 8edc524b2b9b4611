//! Revokes a case's last step.
//!
//! A revocation is itself a step record, so whatever follows the case's state also follows it. The previous state is
//! rebuilt from the remaining records, and its dates are recalculated under the current calendars.
//!
//! Invariants:
//!
//! - No record is deleted, and step numbers only grow.
//! - `Case::steps` holds only the steps in force. Revoked steps and their revocations are in `Case::revoked`.
//! - Nothing is revoked that a signed paper, an electronic signature or an outside system confirms.

use crate::case::ledger::custody::Cause;
use crate::{
    access::{self, stamp},
    case::{
        Advanced, Case, Event, GroupState, InteragencyRequest, Lifecycle, Marker, Outcome, Reply, STEPS_MAX,
        State, Step, StepKind, StepRecord, Stepped, Suspension,
        amend::{decided, explained},
        deadlines::TermContext,
        decide::done,
        get,
        handover::Placement,
        inbox::ReviewResult,
        put,
        sequences::AUTOMATIC_NOTE,
        signatures::Subject,
        timers,
    },
    entity::{Context, Decision, Refusal},
    exchange,
    mutants::{self, Fault},
    refusal::{CASE_LIMIT, HEAD_REQUIRED, PAPER_LEFT, STEP_IRREVOCABLE, STEP_NOT_LAST, refuse},
    transfer::{LineStatus, Purpose},
};
use std::sync::Arc;

impl Case {
    /// Returns the revoked steps and their revocations, ordered by number.
    pub fn revoked_steps(&self) -> impl DoubleEndedIterator<Item = &StepRecord> {
        self.revoked.iter().map(|(_, record)| record.as_ref())
    }

    /// Returns every step record, whether it is in force or not, ordered by number.
    pub fn all_steps(&self) -> impl DoubleEndedIterator<Item = &StepRecord> {
        let mut all: Vec<_> = self.steps().chain(self.revoked_steps()).collect();
        all.sort_by_key(|record| record.number);
        all.into_iter()
    }

    /// Stores the next step record. A revocation takes its step out of force, with the recounts that followed it.
    pub(crate) fn put_step(&mut self, record: Arc<StepRecord>) {
        let Step::Revoke { step, .. } = record.step else {
            return put(&mut self.steps, record.number, record);
        };
        let first = self.steps.partition_point(|(number, _)| *number < step);
        for (number, record) in self.steps.drain(first..).chain([(record.number, record)]) {
            put(&mut self.revoked, number, record);
        }
    }

    pub(crate) fn is_step_signed(&self, step: u32) -> bool {
        self.signed.iter().any(|(_, signed)| signed.signing.subject == Subject::Decision(step))
    }

    /// Returns true for a hand-out in which no office's paper takes part.
    fn is_remote_hand_out(&self, record: &StepRecord) -> bool {
        record.is_download()
            || record.step.kind().hands_out() && self.route() == crate::catalogue::Route::IssuedByAuthority
    }

    pub(crate) fn last_taken(&self) -> Option<&StepRecord> {
        self.steps().filter(|record| record.step.kind() != StepKind::Recount).last()
    }

    /// Returns the step that a revocation would take back, or the reason why there is none.
    pub fn revocable(&self) -> Result<&StepRecord, Refusal> {
        let barred = |russian: &str, english: &str| Err(explained(STEP_IRREVOCABLE, russian, english));
        let Some(last) = self.last_taken() else {
            return barred("В деле нет шага, который можно отменить", "The case has no step to revoke");
        };
        if last.step.kind() == StepKind::Accept {
            return barred(
                "Приём документов отменить нельзя: у заявителя расписка. Если дело не нужно, оформите отзыв заявления",
                "An acceptance cannot be revoked, because the applicant has a receipt: withdraw the case instead",
            );
        }
        if last.from == State::Draft && self.root.due.is_some() {
            return barred(
                "Приём документов отменить нельзя: у заявителя расписка. Если дело заведено по ошибке, руководитель может его аннулировать",
                "An acceptance cannot be revoked, because the applicant has a receipt: a head can annul a case that was entered by mistake",
            );
        }
        if last.step.kind() == StepKind::Annul {
            return barred(
                "Аннулирование отменить нельзя: заведите дело заново",
                "An annulment cannot be revoked: enter the case again",
            );
        }
        // Only an offline office's step can follow the archive.
        if last.from == State::Archived && last.step.kind() != StepKind::HandOut {
            return barred(
                "Этот шаг сделан без связи, когда дело уже было в архиве. Отменить его нельзя",
                "This step was taken offline after the case had been archived, and cannot be revoked",
            );
        }
        if !self.is_remote_hand_out(last) {
            self.expect_paper_stayed(last)?;
        }
        let is_reviewed =
            self.review().is_some_and(|review| matches!(review.verdict, ReviewResult::Refused { .. }));
        if last.from == State::Draft && is_reviewed {
            return barred(
                "Отказ в приёме уже направлен заявителю, отменить его нельзя. Нужно новое заявление",
                "The refusal has gone to the applicant and cannot be revoked: a new application is needed",
            );
        }
        if self.is_step_signed(last.number) {
            return barred(
                "Последний шаг подписан электронной подписью, отменить его нельзя",
                "The last step has an electronic signature and cannot be revoked",
            );
        }
        if self.request_of_step(last).is_some_and(|request| self.exchange_of(request.number).is_some()) {
            return barred(
                "Электронный запрос и ответ на него отменить нельзя: они уже прошли через систему ведомства",
                "An electronic request or its answer cannot be revoked, because the authority's system has it",
            );
        }
        let is_automatic = last.step.result_details().is_some_and(|(_, note)| note == AUTOMATIC_NOTE);
        if last.stamp.by.kind != "operator" && !last.is_download() || is_automatic {
            return barred(
                "Последний шаг сделал не сотрудник, а информационная система, отменить его нельзя",
                "A system took the last step, so staff cannot revoke it",
            );
        }
        let is_resumption = last.from == State::Suspended && last.to != State::Suspended;
        if is_resumption && self.steps().any(|record| record.step == Step::Accept) {
            return barred(
                "В этом старом деле не записан исходный срок, поэтому шаг отменить нельзя",
                "This old case does not record its original term, so the step cannot be revoked",
            );
        }
        Ok(last)
    }

    /// Refuses if the documents have left the office with this step or after it.
    fn expect_paper_stayed(&self, last: &StepRecord) -> Result<(), Refusal> {
        let left = |russian: &str, english: &str| {
            let (russian, english) =
                (format!("Шаг отменить нельзя: {russian}"), format!("The step cannot be revoked: {english}"));
            Err(explained(PAPER_LEFT, russian, english))
        };
        let mut acts =
            self.ledger().moves.iter().filter(|one| one.cause == Cause::Clerk && one.step >= last.number);
        if last.step.kind() == StepKind::Withdraw && acts.next().is_some() {
            return left(
                "после отзыва документы уже переданы по акту. Примите их заново",
                "papers have moved since the withdrawal, so accept them again",
            );
        }
        let kind = last.step.kind();
        let register = match kind {
            StepKind::SendToAuthority => self.sent_on(),
            _ => self.placement().filter(|placement| placement.stands == LineStatus::Returned),
        };
        if let Some(Placement { number, .. }) = register {
            return left(
                &format!("документы уже переданы в ведомство по реестру № {number}"),
                &format!("the documents have gone to the authority on transfer register {number}"),
            );
        }
        let is_received = || {
            self.set_receipt().is_some() || matches!(self.sending(), Some((_, GroupState::Satisfied { .. })))
        };
        if kind == StepKind::SendToAuthority && is_received() {
            return left("ведомство уже получило комплект", "the authority has received the set");
        }
        let is_back = self.sent_on().is_some_and(|own| own.stands == LineStatus::PapersBack);
        let was_out = self
            .steps()
            .filter(|one| one.number < last.number && one.to != State::Suspended)
            .last()
            .is_some_and(|one| one.to == State::AtAuthority);
        if kind == StepKind::Withdraw && is_back && was_out {
            return left("ведомство уже вернуло документы", "the authority has returned the documents");
        }
        if self.paper_moved_since(last.number) {
            return left(
                "документы уже отправлены в другой офис",
                "the documents have gone to another office",
            );
        }
        let is_signed_for =
            self.prints().any(|print| print.stamp.at_ms >= last.stamp.at_ms && !print.signed.is_empty());
        if kind.hands_out() && is_signed_for {
            return left(
                "получатель уже расписался за документы",
                "the recipient has signed for the documents",
            );
        }
        Ok(())
    }

    /// Returns the place on the register that took the documents to the authority the last time, if one did.
    pub(crate) fn sent_on(&self) -> Option<&Placement> {
        let sent = self.steps.iter().rev().find_map(|(_, record)| match &record.step {
            Step::SendToAuthority { register_number } => Some(register_number),
            _ => None,
        })?;
        self.placement().filter(|own| {
            own.purpose == Purpose::Sets
                && own.number == *sent
                && !matches!(own.stands, LineStatus::Off | LineStatus::Listed)
        })
    }

    /// Returns the request that a step made or answered. Each request has one step, in the order of their numbers.
    pub fn request_of_step(&self, record: &StepRecord) -> Option<&InteragencyRequest> {
        match record.step {
            Step::InteragencyAnswered { request, .. } => get(&self.requests, request).map(Arc::as_ref),
            Step::RequestInteragency { .. } => {
                let mut made = self
                    .prior
                    .iter()
                    .chain(self.all_steps())
                    .filter(|one| one.step.kind() == StepKind::RequestInteragency);
                self.requests().nth(made.position(|one| one.number == record.number)?)
            }
            _ => None,
        }
    }

    /// Refuses unless the caller is the head of the office. The texts name the action in Russian and English.
    pub(crate) fn expect_head_for(&self, action: (&str, &str), context: &Context<'_>) -> Result<(), Refusal> {
        access::head_of(context, self.acting_office(context)).map_err(|_| {
            let russian = format!("{} может только руководитель офиса", action.0);
            explained(HEAD_REQUIRED, russian, format!("Only the head of the office may {}", action.1))
        })
    }

    /// Refuses if the caller may have meant another step than the one that is now the last.
    fn expect_meant(&self, step: u32) -> Result<(), Refusal> {
        let last = self.last_taken().map_or(0, |record| record.number);
        let is_meant = match step {
            // The caller may not know of the revocation, even if it was made under the same name.
            0 => get(&self.revoked, self.root.steps_last).is_none(),
            named => named == last,
        };
        if is_meant { Ok(()) } else { Err(refuse(STEP_NOT_LAST).with("last_step", last.to_string())) }
    }

    pub(crate) fn revoke(
        &self,
        step: u32,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.expect_meant(step)?;
        let last = self.revocable()?;
        let of = last.step.kind();
        if of.hands_out() {
            self.expect_head_for(("Документы уже выданы. Отменить выдачу", "revoke a hand-out"), context)?;
            if !self.is_remote_hand_out(last) {
                self.expect_paper(context)?;
            }
        }
        self.undo(last, reason, context)
    }

    /// Appends the revocation of the last step, whatever has confirmed it.
    pub(crate) fn then_undo(
        &self,
        decision: &mut Decision<Self>,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        let case = self.after(decision, context);
        decision.events.extend(
            case.undo(case.last_taken().ok_or_else(|| refuse(STEP_IRREVOCABLE))?, reason, context)?.events,
        );
        Ok(())
    }

    fn undo(
        &self,
        last: &StepRecord,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let of = last.step.kind();
        let request = self
            .request_of_step(last)
            .filter(|_| !mutants::is_active(Fault::KeepRevokedRequest))
            .map(|request| Arc::new(reverted(request, of, context.now_ms)));
        let mut earlier = self.clone();
        earlier.steps.retain(|(number, _)| *number < last.number);
        let reopened = self.withdrawn_with(last);
        for request in request.iter().chain(&reopened) {
            put(&mut earlier.requests, request.number, Arc::clone(request));
        }
        let place = self.term_context(context.dated())?;
        if of != StepKind::HandOut {
            earlier.root.life = earlier.rebuilt_life(last.from, &place)?;
        }
        if let (Step::Extend(extension), Some(due)) = (&last.step, &mut earlier.root.due) {
            due.deadlines = extension.before.clone();
        }
        // The return restarted the term for passing the case on, which is not recalculated at the authority.
        if let (StepKind::ReturnForCorrection, Some(due)) = (of, &mut earlier.root.due) {
            let returned = earlier.steps.iter().rfind(|(_, record)| record.step.kind() == of);
            let start = returned.map_or(due.accepted_on, |(_, record)| place.date(record.stamp.at_ms));
            due.transfer = self.transfer_day(self.term_start(start), &place)?;
        }
        let revocation = Step::Revoke { step: last.number, of, reason: reason.to_owned() };
        let mut decision = self.corrective_step(earlier, revocation, request, context)?;
        if !reopened.is_empty() {
            decision.events.push(Event::Exchanged(Box::new(crate::case::ExchangeUpdate {
                requests: reopened,
                ..Default::default()
            })));
        }
        Ok(decision)
    }

    /// Rebuilds the data of `state` from the step in force that led to it.
    fn rebuilt_life(&self, state: State, place: &TermContext<'_>) -> Result<Lifecycle, Refusal> {
        match state {
            State::Draft => return Ok(Lifecycle::Draft),
            State::Accepted | State::Interagency if self.blocking() > 0 => {
                return Ok(Lifecycle::Interagency);
            }
            State::Accepted | State::Interagency => return Ok(Lifecycle::Accepted),
            _ => {}
        }
        let imported = self.imported().map(|imported| imported.life.clone());
        let mut entries =
            self.steps.iter().rev().filter(|(_, record)| record.to == state && record.from != state);
        // A resumption keeps the time at which the case went to the authority.
        let entry =
            entries.clone().find(|(_, record)| record.step.kind() != StepKind::Resume).or(entries.next());
        let Some((_, entry)) = entry else {
            return imported.filter(|life| life.state() == state).ok_or_else(|| refuse(STEP_IRREVOCABLE));
        };
        let is_refusal = self.history().any(|record| record.to == State::Refused);
        let (since_ms, outcome) =
            (entry.stamp.at_ms, if is_refusal { Outcome::Refusal } else { Outcome::Result });
        let since = place.date(since_ms);
        Ok(match entry.step.clone() {
            Step::SendToAuthority { .. } | Step::Resume { .. } => Lifecycle::AtAuthority { since_ms },
            Step::Suspend { reason, term } => {
                let until = term.map(|term| place.last_day(&term, since)).transpose()?;
                Lifecycle::Suspended(Suspension { from: entry.from, reason, since, until })
            }
            // The recalculation fills in the last day of storage.
            Step::MakeReady { .. } | Step::RegisterResult { .. } => {
                Lifecycle::ReadyForIssue { since_ms, outcome, keep_until: None }
            }
            Step::Issue { received_by, .. } => Lifecycle::Issued { at_ms: since_ms, outcome, received_by },
            Step::Withdraw { reason } | Step::RefuseApplication { reason } | Step::Annul { reason } => {
                Lifecycle::Withdrawn { reason }
            }
            Step::MarkUnclaimed => Lifecycle::Unclaimed { since_ms, outcome },
            other => decided(&other).ok_or_else(|| refuse(STEP_IRREVOCABLE))?,
        })
    }

    /// Records a revocation or an extension. `target` is the case as the step leaves it, apart from the step's own
    /// record and the recalculated dates.
    pub(crate) fn corrective_step(
        &self,
        mut target: Self,
        step: Step,
        request: Option<Arc<InteragencyRequest>>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if self.root.steps_last >= STEPS_MAX && crate::case::size::is_repeatable(step.kind()) {
            return Err(refuse(CASE_LIMIT).with("steps", format!("at most {STEPS_MAX}")));
        }
        let place = self.term_context(context.dated())?;
        let mut record = Arc::new(StepRecord {
            number: self.root.steps_last + 1,
            step,
            from: self.state(),
            to: target.state(),
            stamp: stamp(self.acting_office(context), context),
            warnings: Vec::new(),
            grounds: None,
        });
        target.put_step(Arc::clone(&record));
        let mut after = match target.recalculated(&place) {
            // A missing calendar leaves the storage term open, as it does when a result becomes ready. The recount that follows a new
            // calendar fills it in.
            Err(error) if record.to == State::ReadyForIssue => {
                Arc::make_mut(&mut record)
                    .warnings
                    .push(format!("{} keep_until", Refusal::from(error).reason));
                *target.root
            }
            recalculated => recalculated?,
        };
        let mut cleared = timers::clear_outdated(&mut after, context.now_ms, &place);
        if record.to.term_runs() && after.marks.storage_over_ms.take().is_some() {
            cleared.push(Marker::StorageOver);
        }

        let reply = Reply::Advanced(Advanced {
            step: record.number,
            state: record.to,
            deadline: after.deadline().map(|deadline| deadline.date),
            provisional: after.deadline().and_then(|deadline| deadline.provisional.clone()),
            request: request.as_ref().map_or(0, |request| request.number),
            warnings: record.warnings.clone(),
        });
        let stepped = Stepped { record, life: after.life, due: after.due, request, cleared, edition: None };
        Ok(done(vec![Event::Stepped(Box::new(stepped))], reply))
    }

    /// Returns the internal requests that were withdrawn because of a step, as they were before.
    fn withdrawn_with(&self, step: &StepRecord) -> Vec<Arc<InteragencyRequest>> {
        let ends = matches!(step.to, State::Withdrawn | State::Refused);
        let own = self.requests().filter(|one| {
            ends && one.internal.is_some()
                && one.answered_ms == Some(step.stamp.at_ms)
                && one.answer == exchange::Outcome::Withdrawn.name()
        });
        own.map(|one| Arc::new(reverted(one, StepKind::InteragencyAnswered, 0))).collect()
    }
}

/// Returns a request after the revocation of its step: open again without its answer, or else withdrawn.
fn reverted(request: &InteragencyRequest, revoked: StepKind, now_ms: i64) -> InteragencyRequest {
    let mut request = request.clone();
    if revoked == StepKind::InteragencyAnswered {
        (request.answered_ms, request.answer, request.ways.answered) = (None, String::new(), None);
    } else {
        (request.answered_ms, request.answer) =
            (Some(now_ms), exchange::Outcome::Withdrawn.name().to_owned());
    }
    request
}
