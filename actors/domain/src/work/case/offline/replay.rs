//! Replays an entry of an office's offline journal on a case (ADR 0021).
//!
//! | The case in the cluster | The entry |
//! |---|---|
//! | has executed the same request | changes nothing |
//! | matches the entry's precondition (`footing`) | is applied as decided, regardless of the current catalogue and directory |
//! | has changed since | is decided again at its original time; if that is refused, a task retains it |
//!
//! Invariants:
//!
//! - An acceptance or hand-out is applied with the office's dates even if the state machine would now reject
//!   it, because the visitor already holds the receipt. It is skipped only if the case already has one.
//! - Answers keep the edition whose form the office used, and a payment is recorded as unchecked.
//! - The case's queue is not sent messages that it already received in the office.
//! - Markers, timers and notices are derived from the cluster's state of the case. No timer fires before the
//!   rest of the journal has had time to arrive.

use crate::case::ledger;
use crate::{
    case::{
        Case, Command, Event, FeeRecord, Lifecycle, LinkAnswer, Marker, Reply, Root, State, Step, StepKind,
        StepRecord, Stepped,
        decide::{done, known},
        officer::is_done,
        routes::leads_to,
        scans::Action,
        timers,
    },
    entity::{Context, Decision, Entity, EventMeta, Kind, Refusal, TimerChange},
    message::Message,
    number::CaseNumber,
    refusal::{CASE_STEP_IMPOSSIBLE, DOCUMENT_UNKNOWN, PRINT_UNKNOWN, REQUEST_UNKNOWN, refuse},
    replay::{
        ConflictKind, Decided, OfflineAction, Replay, SyncedEntry, Warning, expect, invalid_entry, own_office,
    },
    time::MINUTE_MS,
};
use std::sync::Arc;

/// Overdue timers are delayed by the entry's age divided by this. A journal syncs much faster than it was
/// written, so the case's later entries arrive first, and nobody is notified "accepted" about a result they
/// have already collected.
const DELAY_DIVISOR: i64 = 10;
const DELAY_MIN_MS: i64 = 2_000;
const DELAY_MAX_MS: i64 = 30 * MINUTE_MS;

type CaseAction = Decided<Command, Event, Reply>;

/// Returns the entry's last step for which the visitor holds a paper: an acceptance, a registered result or a
/// hand-out.
fn binding_step(done: &CaseAction) -> Option<&Stepped> {
    steps(done).filter(|stepped| is_binding(stepped.record.step.kind())).last()
}

const fn is_binding(kind: StepKind) -> bool {
    matches!(kind, StepKind::Accept | StepKind::RegisterResult | StepKind::Issue)
}

fn steps(done: &CaseAction) -> impl Iterator<Item = &Stepped> {
    done.events.iter().filter_map(|event| match event {
        Event::Stepped(stepped) => Some(&**stepped),
        _ => None,
    })
}

impl Case {
    pub(crate) fn replay_entry(
        &self,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Result<Replay<Self>, Refusal> {
        let OfflineAction::Case(done) = &synced.entry.deed else { return Err(invalid_entry("deed")) };
        match &done.command {
            // No office serves these, and the exception for an officer's lost permission must not cover them.
            Some(
                Command::Erase(_)
                | Command::Import(_)
                | Command::Backfill(_)
                | Command::Complex(_)
                | Command::Amend(_)
                | Command::Work(_)
                | Command::Hold(_),
            ) => return Err(invalid_entry("command")),
            Some(Command::Authority(_) | Command::Automate(_)) => return Err(invalid_entry("command")),
            Some(Command::Ledger(own))
                if !matches!(
                    **own,
                    ledger::Command::Pay(_) | ledger::Command::Move { .. } | ledger::Command::Step { .. }
                ) =>
            {
                return Err(invalid_entry("command"));
            }
            Some(Command::ChooseIssuer { .. }) => return Err(invalid_entry("command")),
            Some(command)
                if !self.exists()
                    && let Some(opening) = command.opening() =>
            {
                own_office(&opening.office, synced.office)?
            }
            _ => known(self).and_then(|()| own_office(&self.root.office, synced.office))?,
        }
        let mut replay = match &done.command {
            None => self.take_answers(done, context)?,
            Some(command) => {
                // An officer may have lost the permission while the office was offline, so their action is
                // applied with a warning. Any other unauthorised caller is refused.
                let barred = match self.authorise(command, context) {
                    Err(refusal) if context.origin.principal.kind != "operator" => return Err(refusal),
                    allowed => allowed.err(),
                };
                let replay = self.take_command(command, done, synced, context)?;
                let counts = !replay.decision.events.is_empty();
                let barred = barred.map(|refusal| Warning {
                    refusal: Some(refusal),
                    ..Warning::new(ConflictKind::PersonBarred, true)
                        .with("person", context.origin.principal.id.as_str())
                });
                // The office may not have seen the check, which its precondition omits.
                let drops_checked = match command {
                    Command::RecordFee(new) => {
                        let kept = self.after(&replay.decision, context).payments();
                        !self.has_checked(new) && self.root.fee.as_ref().is_some_and(|own| own.checked)
                            || self
                                .payments()
                                .iter()
                                .any(|own| own.checked && kept.iter().all(|one| !one.is_same(own)))
                    }
                    Command::Ledger(own) if let ledger::Command::Pay(change) = &**own => {
                        self.payments().iter().any(|own| {
                            own.checked
                                && own.reference == change.replaces
                                && (&own.reference, own.share)
                                    != (&change.payment.reference, change.payment.share)
                        })
                    }
                    _ => false,
                };
                let stale = (drops_checked || self.has_other_basis(command, &synced.entry.footing))
                    .then(|| self.moved_warning(true, None));
                let blocked = self
                    .expect_unblocked_for(command)
                    .err()
                    .map(|refusal| Warning { stands: true, ..Warning::refused(refusal) });
                replay.with_warning(
                    blocked
                        .or(stale)
                        .or(self.catalogue_conflict(done, context))
                        .or(barred)
                        .filter(|_| counts),
                )
            }
        };
        // The office may have accepted a draft that has since begun to wait for another case.
        if let Some(fact) =
            binding_step(done).filter(|_| self.root.due.is_none() && !self.predecessors().is_empty())
            // Ignored: the recount that follows a new calendar moves the dates.
            && let Ok(recounted) = self.after(&replay.decision, context).recount(context)
        {
            replay.decision.events.extend(recounted.events);
            let moved = self.after(&replay.decision, context).other_deadline(fact);
            replay = replay.with_warning(moved);
        }
        replay.decision = self.reconcile(replay.command.as_ref(), replay.decision, synced, context)?;
        Ok(replay)
    }

    fn take_command(
        &self,
        command: &Command,
        done: &CaseAction,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Result<Replay<Self>, Refusal> {
        let nothing = || Replay::nothing(done.reply.as_ref());
        Ok(match command {
            Command::RecordPrint { sheet, .. } if synced.repeated && sheet.kopecks > 0 => nothing(),
            // The visitor holds the sheet that the office printed, so record it. Identical bytes are still
            // recorded once.
            Command::RecordPrint { sheet, .. } => self.redecide(
                &Command::RecordPrint { sheet: sheet.clone(), once: false },
                done,
                synced,
                context,
            ),
            _ if synced.repeated => {
                nothing().with_warning(binding_step(done).and_then(|fact| self.other_deadline(fact)))
            }
            // The case already exists. Its id is derived from the opening request, so the cluster has
            // executed that same request.
            Command::Open(_) if self.exists() => nothing(),
            // Another caller's choice has arrived later. The network may have held it back, so a head compares the two.
            Command::ChooseNotices(to)
                if self.stored_choices().any(|own| {
                    (to.party == 0 || [0, to.party].contains(&own.to.party))
                        && own.at_ms > context.now_ms
                        && own.by != context.origin.principal
                }) =>
            {
                let differs = self.stored_choices().all(|own| !own.to.all().eq(to.all()));
                nothing().with_warning(differs.then(|| self.moved_warning(false, None)))
            }
            // The address may belong to somebody who has left the case, or has withdrawn consent.
            Command::ChooseNotices(_) if self.has_other_basis(command, &synced.entry.footing) => {
                nothing().with_warning(Some(self.moved_warning(false, None)))
            }
            // These commands depend on state that preconditions exclude, and appear on no receipt. Decide
            // them again, ignoring a refusal.
            Command::ChooseNotices(_)
            | Command::TakeOver
            | Command::BringUpToDate
            | Command::Recount
            | Command::NoteCheck(_) => {
                self.decide_command(command, context).map_or_else(|_| nothing(), Replay::of)
            }
            // A checked payment stays, and an exemption may be another payer's. A head decides about the offline record.
            Command::RecordFee(new)
                if (self.root.fee.as_ref().is_some_and(|own| own.checked) || !new.exemption.is_empty())
                    && self.has_other_basis(command, &synced.entry.footing) =>
            {
                let with = |own: &FeeRecord| FeeRecord { checked: own.checked, ..FeeRecord::clone(new) };
                let differs = self.root.fee.as_deref().is_none_or(|own| *own != with(own));
                nothing().with_warning(differs.then(|| self.moved_warning(false, None)))
            }
            Command::Ledger(_)
                if command.step().is_none() && self.has_other_basis(command, &synced.entry.footing) =>
            {
                nothing().with_warning(Some(self.moved_warning(false, None)))
            }
            Command::Ledger(_) if binding_step(done).is_none() => {
                self.redecide(command, done, synced, context)
            }
            // Only the decision gives the ledger its entry with the reason.
            Command::Scan(change) if matches!(change.act, Action::Discard { .. }) => {
                self.redecide(command, done, synced, context)
            }
            // The same parties may have other ids here.
            Command::CorrectApplicants { .. } if self.has_other_basis(command, &synced.entry.footing) => {
                self.redecide(command, done, synced, context)
            }
            _ if synced.entry.footing.digest == self.precondition_of(None).digest => {
                self.adopt(command, done, synced, context)?
            }
            _ => match binding_step(done) {
                Some(fact) => self.apply_binding_step(fact, done, synced, context)?,
                None => self.redecide(command, done, synced, context),
            },
        })
    }

    /// Returns true if the cluster has checked this same payment.
    pub(crate) fn has_checked(&self, record: &FeeRecord) -> bool {
        self.root.fee.as_ref().is_some_and(|own| {
            own.checked && (&own.reference, own.paid_kopecks) == (&record.reference, record.paid_kopecks)
        })
    }

    /// Applies the entry's events as the office decided them.
    fn adopt(
        &self,
        command: &Command,
        done: &CaseAction,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Result<Replay<Self>, Refusal> {
        let mut decision = Replay::<Self>::nothing(done.reply.as_ref()).decision;
        decision.events.extend(done.events.iter().filter_map(|event| match event {
            _ if is_derived(event, context) => None,
            Event::Listed { .. } if self.listed => None,
            Event::Listed { applicants, officer } => Some(Event::Listed {
                applicants: *applicants,
                officer: self.officer.clone().or(officer.clone()),
            }),
            Event::FeeRecorded(record) => Some(Event::FeeRecorded(Box::new(FeeRecord {
                checked: self.has_checked(record),
                ..FeeRecord::clone(record)
            }))),
            other => Some(other.clone()),
        }));
        for event in &decision.events {
            if let Event::AnswersPut(stored) = event {
                let sent =
                    // Ignored: the only error is that the bytes differ.
                    command.answers().is_some_and(|answers| stored.body.verify(&answers.json.0).is_ok());
                expect(sent, "answers")?;
            }
        }
        self.expect_valid_events(&decision.events, synced.office, false, context)?;
        decision.sends = synced.entry.sends();
        decision.sends.iter().try_for_each(|send| self.expect_own(send, synced.office, context))?;
        // The gate derives the register entries from the cluster's own catalogue.
        decision.sends.retain(|send| send.target.kind != Kind::Entry);
        Ok(Replay { command: Some(command.clone()), ..Replay::of(decision) })
    }

    /// Decides the entry's command again on the cluster's state.
    fn redecide(
        &self,
        command: &Command,
        done: &CaseAction,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Replay<Self> {
        let nothing = || Replay::nothing(done.reply.as_ref());
        let Some(mut command) = self.renumbered(command, &synced.entry.footing).map(Command::offline) else {
            let gone = match command {
                Command::RemoveDocument { .. } => return nothing(),
                Command::Scan(_) => DOCUMENT_UNKNOWN,
                Command::AttachSigned { .. } => PRINT_UNKNOWN,
                _ => REQUEST_UNKNOWN,
            };
            return nothing().with_warning(Some(self.moved_warning(false, Some(refuse(gone)))));
        };
        // The office may have given its new parties other ids.
        if let Command::CorrectApplicants { ids, .. } = &mut command
            && ids.iter().any(|id| *id > crate::privacy::Party::ORIGINAL_IDS)
        {
            ids.clear();
        }
        // Added pages are appended to whatever the scan has now.
        if let Command::Scan(change) = &mut command
            && matches!(change.act, Action::Add(_))
        {
            change.revision = None;
        }
        // Refuse an offline resumption that is dated before the cluster's current suspension began. It was
        // meant for an earlier suspension.
        let paused = self.steps().filter(|step| step.step.kind() == StepKind::Suspend).last();
        let paused_ms =
            paused.filter(|_| self.state() == State::Suspended).map_or(0, |step| step.stamp.at_ms);
        let decided = match &command {
            Command::Advance { step: Step::Resume { .. } } if paused_ms > context.now_ms => {
                Err(refuse(CASE_STEP_IMPOSSIBLE).with("state", self.state().name()).with("step", "resume"))
            }
            _ if command.step().is_some() => {
                self.decide_command(&command, &Context { now_ms: context.now_ms.max(paused_ms), ..*context })
            }
            Command::PutAnswers(answers) => {
                let edition = done.events.iter().find_map(|event| match event {
                    Event::AnswersPut(stored) if self.state() == State::Draft => {
                        context.catalogue.edition(&self.root.service, stored.edition.number)
                    }
                    _ => None,
                });
                self.put_answers(answers, edition.or_else(|| self.service(context.dated())), context)
            }
            // The office could not see what the cluster has added since.
            Command::Submit(submission) => self.submit(submission, false, context),
            _ => self.decide_command(&command, context),
        };
        match decided {
            Ok(decision) => {
                let overwrites = matches!(command, Command::Submit(_)) && !decision.events.is_empty();
                let warning =
                    (overwrites || self.corrected_here(done)).then(|| self.moved_warning(true, None));
                Replay { decision, command: Some(command), warning }
            }
            // A ledger's step says more than its record does.
            // Ignored: the case has taken this step already.
            Err(_)
                if !matches!(command, Command::Ledger(_))
                    && steps(done).next().is_some_and(|stepped| self.has_taken(&stepped.record)) =>
            {
                nothing()
            }
            Err(refusal) => nothing().with_warning(Some(self.moved_warning(false, Some(refusal)))),
        }
    }

    /// Returns true if the cluster has already taken the office's step `record`: its latest step of that kind
    /// has the same data and the same or a higher step number.
    fn has_taken(&self, record: &StepRecord) -> bool {
        let last = self.steps().filter(|own| own.step.kind() == record.step.kind()).last();
        last.is_some_and(|own| own.step == record.step && own.number >= record.number)
    }

    /// Returns true if the entry corrects an applicant who was corrected differently in the cluster.
    fn corrected_here(&self, done: &CaseAction) -> bool {
        done.events.iter().any(|event| {
            let corrected = match event {
                Event::ApplicantsCorrected(corrected) => corrected,
                Event::ApplicantsReplaced(replaced) => {
                    return replaced.before != self.applicants && replaced.after != self.applicants;
                }
                _ => return false,
            };
            (1..).zip(&self.applicants).any(|(number, own)| {
                let synced = corrected.applicants.iter().find(|one| one.number == number);
                synced.is_some_and(|one| one.before != *own && one.after != *own)
            })
        })
    }

    /// Applies an offline acceptance or hand-out to a case that has changed since.
    fn apply_binding_step(
        &self,
        binding_step: &Stepped,
        done: &CaseAction,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Result<Replay<Self>, Refusal> {
        let (from, kind) = (self.state(), binding_step.record.step.kind());
        let to = match kind {
            StepKind::Accept => State::Accepted,
            StepKind::RegisterResult => State::ReadyForIssue,
            _ => State::Issued,
        };
        expect(binding_step.life.state() == to, "events")?;
        let nothing = Replay::nothing(done.reply.as_ref());
        let has_step = |kind| self.steps().any(|own| own.step.kind() == kind);
        // The office's replica was too old to show that the paper had left.
        let lacked_paper = !self.paper_lies_in(synced.office);
        let mut results =
            steps(done).map(|one| &one.record.step).filter(|step| step.result_details().is_some());
        let loses_result = results.any(|result| {
            (has_step(kind) || has_step(result.kind())) && self.steps().all(|own| own.step != *result)
        });
        if has_step(kind) {
            let same =
                if to == State::Issued { self.has_taken(&binding_step.record) } else { !is_done(from) };

            return Ok(nothing.with_warning(if same && !lacked_paper && !loses_result {
                self.other_deadline(binding_step)
            } else {
                Some(self.moved_warning(false, None))
            }));
        }
        let mut decision = nothing.decision;
        // A service that was completed on the spot has several steps. The case gets those that it lacks.
        let (mut number, mut state, mut due, mut forced) =
            (self.root.steps_last, from, self.root.due.clone(), lacked_paper || loses_result);
        for step in steps(done).filter(|step| !has_step(step.record.step.kind())) {
            let edition = step.edition.filter(|_| due.is_none());
            let route =
                steps(done).find_map(|step| step.edition).map_or(self.route(), |edition| edition.route);
            forced |= leads_to(route, state, step.record.step.kind()).is_empty();
            number += 1;
            let record = StepRecord { number, from: state, ..StepRecord::clone(&step.record) };
            (state, due) = (record.to, due.or_else(|| step.due.clone()));
            decision.events.push(Event::Stepped(Box::new(Stepped {
                record: Arc::new(record),
                life: step.life.clone(),
                due: due.clone(),
                request: None,
                cleared: Vec::new(),
                edition,
            })));
        }
        expect(state == to, "events")?;
        if let Reply::Advanced(advanced) = &mut decision.reply {
            advanced.step = number;
        }
        decision.events.extend(self.withdraw_internal(context.now_ms));
        self.expect_valid_events(&decision.events, synced.office, true, context)?;

        Ok(Replay { command: done.command.clone(), ..Replay::of(decision) }
            .with_warning(forced.then(|| self.moved_warning(true, None))))
    }

    /// Replays an answer that the case received from its queue while offline.
    fn take_answers(&self, done: &CaseAction, context: &Context<'_>) -> Result<Replay<Self>, Refusal> {
        let [event] = Vec::from_iter(done.events.iter().filter(|event| !is_derived(event, context)))[..]
        else {
            return Err(invalid_entry("events"));
        };
        let taken = match event {
            Event::NumberGiven(number) => return Ok(self.take_number(*number)),
            Event::TicketAnswered { answer } => {
                let link = self.root.ticket.as_ref();
                link.is_some_and(|link| link.answer != *answer && link.answer != LinkAnswer::Linked)
            }
            Event::OfficerSet(_) => self.officer.is_none(),
            _ => return Err(invalid_entry("events")),
        };
        Ok(Replay::of(done_with(taken.then(|| event.clone()))))
    }

    /// Applies the case number assigned offline, which is on the office's receipt. It replaces a number that
    /// the cluster assigned after the office's replica was last updated, unless that one was printed too.
    /// Acceptance in the cluster alone proves nothing, since its reply may never have arrived.
    fn take_number(&self, number: CaseNumber) -> Replay<Self> {
        let given = Replay::of(done_with(Some(Event::NumberGiven(number))));
        let Some(own) = self.root.number else { return given };
        let twice =
            |applied| Some(Warning::new(ConflictKind::NameTwice, applied).with("number", own.to_string()));
        let accepted_ms = self.root.due.as_ref().map_or(i64::MAX, |due| due.accepted_ms);
        if own == number {
            Replay::nothing(None)
        } else if self.prints().any(|print| print.stamp.at_ms >= accepted_ms) {
            Replay::nothing(None).with_warning(twice(false))
        } else {
            // The office's number replaces the cluster's. Warn if the case was accepted, since the portal and
            // notices may have shown the old one.

            given.with_warning(twice(true).filter(|_| self.root.due.is_some()))
        }
    }

    fn moved_warning(&self, applied: bool, refusal: Option<Refusal>) -> Warning {
        let mut warning = Warning { refusal, ..Warning::new(ConflictKind::CaseMoved, applied) }
            .with("state", self.state().name());
        if let Some(last) = self.steps().last() {
            let by = &last.stamp.by;
            warning = warning
                .with("step", last.step.name())
                .with("by", format!("{}/{}", by.kind, by.id))
                .with("at_ms", last.stamp.at_ms.to_string());
        }
        if let Some(office) = self.in_transit_to().or(self.other_holder()) {
            warning = warning.with("paper", office);
        }
        if let Lifecycle::Withdrawn { reason } = &self.root.life {
            warning = warning.with("reason", reason.as_str());
        }
        warning
    }

    /// Returns a warning if the cluster also accepted the case, with a different deadline from the one on the
    /// office's receipt.
    fn other_deadline(&self, binding_step: &Stepped) -> Option<Warning> {
        let synced =
            binding_step.due.as_ref().filter(|_| binding_step.record.step.kind() == StepKind::Accept)?;
        let own = self.root.due.as_ref()?.deadlines.ready.date;
        (own != synced.deadlines.ready.date)
            .then(|| Warning::new(ConflictKind::TermChanged, false).with("deadline", own.to_string()))
    }

    /// Returns a warning if the current catalogue contradicts an offline opening or acceptance: the service
    /// has ended or the deadline differs.
    fn catalogue_conflict(&self, done: &CaseAction, context: &Context<'_>) -> Option<Warning> {
        let accepted = binding_step(done)
            .filter(|fact| fact.record.to == State::Accepted)
            .and_then(|fact| fact.due.as_ref());
        let (code, office) = match done.command.as_ref().and_then(Command::opening) {
            Some(opening) => (&opening.service, &opening.office),
            None => accepted.map(|_| (&self.root.service, &self.root.office))?,
        };
        let in_force = context.dated().in_force(office, code);
        if in_force.is_none_or(|service| !service.active) {
            return Some(Warning::new(ConflictKind::ServiceEnded, true).with("service", code.as_str()));
        }
        // Ignored: a deadline that cannot be counted stays as the office has promised it.
        let (due, place) = (accepted?, self.term_context(context.dated()).ok()?);
        let service = in_force?;
        let now = context.catalogue.service_deadlines(service, due.accepted_on, &place.office.region).ok()?;
        (now.ready.date != due.deadlines.ready.date).then(|| {
            Warning::new(ConflictKind::TermChanged, true).with("deadline", now.ready.date.to_string())
        })
    }

    /// Reconciles a replayed decision's markers, timers and messages with state that only the cluster has.
    fn reconcile(
        &self,
        command: Option<&Command>,
        mut decision: Decision<Self>,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        // The gate still sends `CaseDone`: it is safe to repeat, and the office's queue may not have known of the assignment.
        decision.sends.retain(|send| send.target.kind != Kind::Queue);
        if decision.events.is_empty() {
            return Ok(decision);
        }
        // The office may have run out of case numbers, and feeds wait for an accepted case's number.
        if decision.events.iter().any(|event| matches!(event, Event::Stepped(_))) {
            decision = self.with_number(decision, context);
        }
        let age_ms = synced.now_ms.saturating_sub(context.now_ms);
        // The request could not be sent while the link was down, so its expiry period starts now.
        for send in &mut decision.sends {
            if let Message::ChannelRequest(request) = &mut send.message {
                request.expires_ms = request.expires_ms.map(|at_ms| at_ms.saturating_add(age_ms));
            }
        }
        let meta = EventMeta { time_ms: context.now_ms, origin: context.origin.clone() };
        let mut case = self.clone();
        for event in &mut decision.events {
            if let (Event::Stepped(stepped), Ok(place)) = (&mut *event, case.term_context(context.dated())) {
                stepped.due = case.dates_after(stepped, &meta, &place);
                let (life, due) = (stepped.life.clone(), stepped.due.clone());
                // If the step stopped the term, check the deadline markers as of its offline time rather than
                // now. A case finished in time then loses an overdue marker that the cluster set meanwhile.
                let goes_on = life.state().term_runs() || life.state() == case.state();
                let mut after = Root { life, due, marks: case.root.marks.clone(), ..Root::default() };
                let at_ms = if goes_on { synced.now_ms } else { context.now_ms };
                stepped.cleared = timers::clear_outdated(&mut after, at_ms, &place);
                let fetched =
                    stepped.record.to == State::Issued && after.marks.storage_over_ms > Some(context.now_ms);
                stepped.cleared.extend(fetched.then_some(Marker::StorageOver));
            }
            case.evolve(event, &meta);
        }
        // The office may have opened the case at a lower feature level, and after the cluster migrated its cases.
        decision.events.extend(case.missing_work_rows(context.level).filter(|_| !self.exists()));
        let of_mark = |timer: &TimerChange| {
            let (TimerChange::Set { name, .. } | TimerChange::Clear { name }) = timer;
            Marker::ALL.iter().any(|mark| mark.timer() == name)
        };
        decision.timers.retain(|timer| !of_mark(timer));
        // If the service no longer exists, the timers are those that the office calculated.
        // Ignored: the only refusals are a missing office or service.
        if case.term_context(context.dated()).is_err() {
            decision.timers.extend(synced.entry.timers().into_iter().filter(of_mark));
        }
        let mut decision = self.settle(command, decision, context)?;
        let delay_ms = (age_ms / DELAY_DIVISOR).clamp(DELAY_MIN_MS, DELAY_MAX_MS);
        for timer in &mut decision.timers {
            if let TimerChange::Set { due_ms, .. } = timer
                && *due_ms <= synced.now_ms
            {
                *due_ms = synced.now_ms + delay_ms;
            }
        }
        Ok(decision)
    }
}

fn done_with(event: Option<Event>) -> Decision<Case> {
    done(event.into_iter().collect(), Reply::None)
}

/// Returns true if the office's gate added the event. The cluster's gate adds its own.
fn is_derived(event: &Event, context: &Context<'_>) -> bool {
    let is_successor =
        |code: &str| context.directory.offices().any(|office| office.details.successor == code);
    // A choice that somebody has made is replayed from its command, so this one has followed a corrected contact.
    matches!(event, Event::Identified(_) | Event::Copied(_) | Event::Ledger(_) | Event::NoticesChosen(_))
        || event.located().is_some_and(|to| is_successor(&to.office))
}
