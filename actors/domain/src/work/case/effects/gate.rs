//! The gate through which every decision of a case passes, whether a command, a message, a timer or a replay made it.
//!
//! A decision says only what has happened. The gate folds its events, adds what follows by itself, and derives the effects by
//! comparing the case before and after. Blocking, revoking, correcting and annulling therefore have no code for effects.
//!
//! A blocked case stores arrivals, moves of paper and offline acts. Its automatic steps and its disclosures wait.

use crate::{
    case::{
        Advanced, Case, Command, Event, FeeRecord, Reply, State, Step, ledger::Entry, notices,
        outbound::BODIES_TIMER, parties::identity::ID_MAX, timers,
    },
    entity::{Context, Decision, Entity, EntityRef, EventMeta, Kind, Send, TimerChange},
    level,
    message::{Message, privacy::PrivacyMessage, register::RegisterMessage},
    mutants::{self, Fault},
    privacy::Party,
    refusal::{
        CASE_LIMIT, COPY_COLLECTED, DETAILS_INHERITED, EXEMPTION_REMOVED, PARTY_REPLACED, PAYER_CHANGED,
        RECORD_BLOCKED, Refusal, refuse,
    },
};
use std::{collections::BTreeSet, sync::Arc};

struct Gate<'a> {
    before: &'a Case,
    after: Case,
    decision: Decision<Case>,
    context: &'a Context<'a>,
}

/// Returns true if a message makes personal data known outside the centre.
const fn discloses(message: &Message) -> bool {
    use Message as M;
    match message {
        M::ChannelRequest(_) | M::ChannelRequests(_) | M::Register(RegisterMessage::Enter(_)) => true,
        // An existing entry inherits the block, so its correction is not published.
        M::Register(
            RegisterMessage::Correct(_)
            | RegisterMessage::Revoke
            | RegisterMessage::Entered
            | RegisterMessage::PlaceWanted
            | RegisterMessage::PlaceGiven { .. },
        )
        | M::Refused { .. }
        | M::CaseOpened { .. }
        | M::TicketLinked { .. }
        | M::OfficerWanted
        | M::OfficerGiven { .. }
        | M::OfficerTook { .. }
        | M::CaseDone
        | M::OfficerNoted
        | M::ChannelAnswer(_)
        | M::ChannelAnswers(_)
        | M::ChannelProgress { .. }
        | M::RequestWithdrawn { .. }
        | M::ChannelLetter(_)
        | M::LetterTaken { .. }
        | M::ForgetBodies { .. }
        | M::BodiesForgotten { .. }
        | M::NumberWanted
        | M::NumberGiven { .. }
        | M::BlockWanted
        | M::BlockGiven { .. }
        | M::FileHeld { .. }
        | M::FileReleased
        | M::FileNoted
        | M::TransferOrder(_)
        | M::TransferReport(_)
        | M::Synced(_)
        | M::Replayed(_)
        | M::Offline(_)
        | M::OfflineNoted(_)
        | M::HallLost
        | M::Annulled
        | M::Erased(_)
        | M::FileErased
        | M::Privacy(_)
        | M::Complex(_) => false,
    }
}

impl Case {
    /// Completes a decision with its effects. `command` is its cause, unless that was a message or a timer.
    pub(crate) fn settle(
        &self,
        command: Option<&Command>,
        mut decision: Decision<Self>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        // The most frequent command has no effect but on notices, so it is spared the copy of the case.
        if let [Event::DocumentAdded(_)] = decision.events[..]
            && !self.is_at_authority()
            && !self.state().is_over()
            && !self.has_result()
            && !matches!(self.state(), State::Interagency | State::Suspended)
            && self.ledger().former_bases.is_empty()
        {
            decision.timers.extend(self.needs_round(&decision.events).then(|| notices::wake(context.now_ms)));
            return Ok(decision);
        }
        if decision.events.is_empty() && command != Some(&Command::Recount) {
            return Ok(decision);
        }
        // The warning tells the end of the block that this step's effects have waited.
        for event in decision.events.iter_mut().filter(|_| self.is_blocked()) {
            if let Event::Stepped(stepped) = event {
                Arc::make_mut(&mut stepped.record).warnings.push(RECORD_BLOCKED.code.to_owned());
            }
        }
        let mut gate = Gate { before: self, after: self.after(&decision, context), decision, context };
        if gate.after.erased.is_none() {
            self.expect_valid_payments(&gate.after)?;
            gate.follow_parties(command)?;
            gate.add(gate.after.relocation(context));
            gate.take_automatic_steps();
            gate.settle_requests();
            gate.decision.sends.extend(self.entry_changes(&gate.after, context));
            gate.withhold_disclosures();
            gate.merge(self.workload_change(&gate.after, context));
            gate.merge(self.line_change(&gate.after, command, context));
            gate.add(gate.after.record_copies(&gate.decision.sends, context));
            if level::allows(context.level, level::LEDGERS) {
                gate.add(
                    command
                        .map(|own| gate.after.subjects_of(own, context, self.root.requests_last))
                        .unwrap_or_default(),
                );
                gate.add(self.implied_moves(&gate.after, command, context));
                gate.add(self.claims_after(&gate.after, context));
                gate.add(self.files_after(
                    &gate.after,
                    command.is_some_and(|own| !own.is_arrival()),
                    context,
                ));
                gate.add(self.basis_change(&gate.after, context));
                gate.add(self.outdated_acceptance(&gate.after));
                gate.add(self.late_change(&gate.after, context));
                gate.add(self.return_shown(&gate.after, context));
                gate.add(gate.after.relist(context));
                gate.add(
                    gate.after.missing_search_rows(context.level).filter(|_| self.root.opened.is_none()),
                );
            }
            gate.pass_on_restrictions();
            gate.void_rating();
            self.share_files(&mut gate.decision, context);
            gate.set_timers();
        }
        self.tell_followers(&gate.after, &mut gate.decision, context);
        // It comes last, so that the events which histories show keep consecutive numbers.
        gate.add(gate.after.requeue(context.level));
        Ok(gate.decision)
    }
}

impl Gate<'_> {
    fn add(&mut self, events: impl IntoIterator<Item = Event>) {
        for event in events {
            self.after.evolve(
                &event,
                &EventMeta { time_ms: self.context.now_ms, origin: self.context.origin.clone() },
            );
            self.decision.events.push(event);
        }
    }

    fn merge(&mut self, next: Decision<Case>) {
        self.add(next.events);
        self.decision.sends.extend(next.sends);
    }

    fn warn(&mut self, code: &str) {
        if let Reply::Corrected { warnings } = &mut self.decision.reply {
            warnings.push(code.to_owned());
        }
    }

    /// Keeps what is a person's own with that person.
    fn follow_parties(&mut self, command: Option<&Command>) -> Result<(), Refusal> {
        if self.before.applicants.is_empty() || self.before.applicants == self.after.applicants {
            return Ok(());
        }
        let ids = if let Some(Command::CorrectApplicants { ids, .. }) = command { &ids[..] } else { &[] };
        let known = self.before.members();
        let members = Party::follow(&known, self.after.applicants(), ids);
        if members.len() > known.len() && members.iter().any(|member| member.id > ID_MAX) {
            return Err(refuse(CASE_LIMIT).with("parties", format!("at most {ID_MAX}, with the former ones")));
        }
        let has_left = |old: &&Party| {
            old.is_applicant() && members.iter().any(|new| new.id == old.id && new.is_former())
        };
        let left = Vec::from_iter(known.iter().filter(has_left));
        if let Some(party) =
            left.iter().find(|old| self.before.has_result() && self.before.hand_out_to(old.id).is_some())
        {
            return Err(refuse(COPY_COLLECTED).with("party_id", party.id.to_string()));
        }
        for old in &left {
            let is_new = |new: &&Party| known.iter().all(|one| one.id != new.id);
            let new =
                members.iter().filter(is_new).find(|new| new.is_applicant() && new.position == old.position);
            if let Some(kept) = new.map(|new| new.details_shared_with(old)).filter(|kept| !kept.is_empty()) {
                self.warn(&format!(
                    "{} applicants[{}]: {}",
                    DETAILS_INHERITED.code,
                    old.position - 1,
                    kept.join(", ")
                ));
            }
        }
        // Answers that a command states anew are those of the new parties. Refilled ones follow only the party's details.
        let is_answered = command.is_some_and(|own| own.opening().is_some() && own.answers().is_some());
        let is_outdated = !left.is_empty() || self.before.has_outdated_answers();
        if is_outdated
            && !is_answered
            && !self.after.has_outdated_answers()
            && level::allows(self.context.level, level::CLAIMS)
        {
            self.add(self.after.answers().map(|answers| Entry::AnswersOutdated(answers.body.number).into()));
        }
        let (ledger, last) = (self.after.ledger(), self.after.root.requests_last);
        let has_lost_number = |old: &Party| {
            let new = members.iter().find(|new| new.id == old.id && old.is_applicant());
            new.is_some_and(|new| old.identifiers().iter().any(|number| !new.has_identifier(number)))
        };
        if (!left.is_empty() || known.iter().any(has_lost_number))
            && (!ledger.waived.is_empty() || last > ledger.outdated_requests)
            && level::allows(self.context.level, level::DELIVERIES)
        {
            self.add([Entry::RequestsOutdated(last).into()]);
        }
        // An exemption is the payer's own. A submission states it anew.
        let payer = |all: &[Party], case: &Case| {
            let position = case.payer(self.context.dated());
            all.iter()
                .find(|one| one.is_applicant() && usize::from(one.position) == position)
                .map(|one| one.id)
        };
        let has_new_payer = payer(&members, &self.after) != payer(&known, self.before)
            && !matches!(command, Some(Command::Submit(submission)) if submission.fee.is_some());
        if has_new_payer && self.before.paid_kopecks() > 0 {
            self.warn(PAYER_CHANGED.code);
        }
        if has_new_payer
            && let Some(fee) = self.after.root.fee.as_deref().filter(|fee| !fee.exemption.is_empty())
        {
            self.add([Event::FeeRecorded(Box::new(FeeRecord { exemption: String::new(), ..fee.clone() }))]);
            self.warn(EXEMPTION_REMOVED.code);
        }
        // An older node would refuse these events in an office's offline correction.
        if level::allows(self.context.level, level::TASKS) {
            let clears = matches!(command, Some(Command::CorrectApplicants { clears_contacts: true, .. }));
            self.add(self.before.follow_contacts(&members, clears));
        }
        if level::allows(self.context.level, level::PARTIES) {
            self.add(self.after.identify(members));
            let has_receipt = self.before.state() != State::Draft;
            if has_receipt && !left.is_empty() || self.after.choices().len() < self.before.choices().len() {
                self.warn(PARTY_REPLACED.code);
            }
        }
        Ok(())
    }

    fn take_automatic_steps(&mut self) {
        if self.after.is_blocked() {
            return;
        }
        assert!(!(self.before.is_blocked() && mutants::is_active(Fault::PanicOnUnblock)));
        // If a suspension or another request prevents the step when the set is taken, an officer takes it later.
        let is_new = self.before.is_blocked() || !self.before.is_set_taken();
        let steps: Vec<Step> = self
            .after
            .delivery_step()
            .filter(|_| is_new)
            .into_iter()
            .chain(self.after.automatic_result(self.context))
            .collect();
        for step in steps {
            // Ignored: a step that cannot follow by itself is left to a clerk.
            let Ok(next) = self.after.decide_step(&step, self.context) else { return };
            self.merge(self.after.with_upgrade(next, self.context));
            if let Reply::Advanced(Advanced { state, .. }) | Reply::Asked { state, .. } =
                &mut self.decision.reply
            {
                *state = self.after.state();
            }
        }
    }

    /// Recalls the requests of a case that has ended or is blocked, and sends those that have waited.
    fn settle_requests(&mut self) {
        match [self.before, &self.after].map(|case| case.state().is_over() || case.is_blocked()) {
            [false, true] => {
                let mut recalls = self.after.withdrawals();
                recalls.retain(|recall| !self.decision.sends.contains(recall));
                self.decision.sends.extend(recalls);
            }
            [true, false] => self.merge(self.after.send_waiting(self.context)),
            _ => {}
        }
        // No channel will answer for the requests that a block has kept back.
        while self.after.state().is_over()
            && let Some(group) = self.after.unsent_group()
            // Ignored: a group that cannot be given up stays open, and the case shows it.
            && let Ok(next) = self.after.decide_give_up(group, self.context)
        {
            self.merge(next);
        }
    }

    fn withhold_disclosures(&mut self) {
        if self.after.is_blocked() && !mutants::is_active(Fault::DiscloseBlocked) {
            let withheld: Vec<Send> =
                self.decision.sends.extract_if(.., |send| discloses(&send.message)).collect();
            self.add(self.after.plan_again(&withheld));
        }
    }

    /// Hides the entries of a blocked case, and keeps the transfer sheets of a case that must not be erased.
    fn pass_on_restrictions(&mut self) {
        let [before, after] = [self.before, &self.after].map(|case| {
            let inherits = |kind| {
                if kind == Kind::Entry { case.is_blocked() } else { case.restrictions().suspends_term() }
            };
            BTreeSet::from_iter(case.recorded_copies().filter(|holder| inherits(holder.kind)))
        });
        for holder in before.symmetric_difference(&after) {
            let message = match (holder.kind, after.contains(holder)) {
                (Kind::Entry, true) => PrivacyMessage::Block,
                (Kind::Entry, false) => PrivacyMessage::Unblock,
                (_, is_kept) => PrivacyMessage::Keep(is_kept),
            };
            self.decision.sends.push(message.to(holder));
        }
    }

    fn void_rating(&mut self) {
        let is_annulled = self.after.is_withdrawn() && self.after.is_annulled() && !self.before.is_annulled();
        if is_annulled
            && self.after.root.due.is_some()
            && level::allows(self.context.level, level::AFTER_CASES)
        {
            let target = EntityRef { kind: Kind::Mark, id: self.after.id().to_owned() };
            self.decision.sends.push(Send { target, message: Message::Annulled });
        }
    }

    fn set_timers(&mut self) {
        let Self { before, after, decision, context } = self;
        // A timer that sets its marker is removed anyway.
        if !matches!(decision.events[..], [Event::Marked { .. }])
            // Ignored: a case without its office or service keeps its timers.
            && let Ok(place) = after.term_context(context.dated())
        {
            let mut changes =
                timers::changes(&timers::wanted(&before.root, &place), &timers::wanted(&after.root, &place));
            changes.extend(
                Some(after.delivery_timer(&place)).filter(|timer| *timer != before.delivery_timer(&place)),
            );
            changes.retain(|change| !decision.timers.contains(change));
            decision.timers.extend(changes);
        }
        let watch = after.procedures_timer(context);
        if watch != before.procedures_timer(context) && !decision.timers.contains(&watch) {
            decision.timers.push(watch);
        }
        match after.state() {
            state if state == before.state() => {}
            State::Issued | State::Withdrawn | State::Unclaimed => {
                decision.timers.extend(after.retention_timer(context))
            }
            state if before.state().is_over() && !state.is_over() => {
                decision.timers.push(TimerChange::Clear { name: BODIES_TIMER.to_owned() })
            }
            _ => {}
        }
        decision.timers.extend(before.needs_round(&decision.events).then(|| notices::wake(context.now_ms)));
    }
}
