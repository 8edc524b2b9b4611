//! The invariants of one case's state and effects.

use super::{
    Invariant::{Blocked, Effects, Identity, NoDeadEnd, Offline, Revoked, Twin},
    reports::Counts,
};
use crate::histories::{
    cluster::IN_MEMORY,
    region::{REGISTER, Resident},
    services::BUYER,
    world::World,
};
use okno_domain::{
    case::{Case, Command, FeeStatus, Lifecycle, State, Step, StepKind, amend::Action, is_done},
    channel::Outgoing,
    entry::{Entry, entry_id},
    transfer::{LineStatus, Purpose, Transfer},
};
use std::sync::Arc;

/// A case with what the reports say about it.
pub struct View {
    case: Arc<Case>,
    reports: Counts,
}

/// Returns the result or refusal that is in force.
pub fn decision_of(case: &Case) -> Option<&Step> {
    case.steps().map(|record| &record.step).filter(|step| step.result_details().is_some()).last()
}

pub fn payer_of(case: &Case) -> Option<Resident> {
    case.applicants().min_by_key(|one| one.role() != BUYER).map(Resident::of)
}

fn has(case: &Case, person: Resident) -> bool {
    case.applicants().any(|one| Resident::of(one) == person)
}

fn open_requests(case: &Case) -> Vec<u32> {
    case.requests().filter(|request| request.answered_ms.is_none()).map(|request| request.number).collect()
}

impl World {
    pub fn view(&self, slot: usize) -> Option<View> {
        let case = self.cases[slot].seen.clone()?;
        Some(View { reports: self.reports.of(case.id()), case })
    }

    pub fn check_case(&mut self, slot: usize, before: Option<&Case>) {
        let Some(case) = self.cases[slot].seen.clone() else { return };
        // Between two different blocks the case may have been free.
        if let Some(before) =
            before.filter(|before| !before.restrictions().blocks.is_disjoint(&case.restrictions().blocks))
        {
            // Offline acts are stored, and have their tasks.
            let got_ready = case.state() == State::ReadyForIssue && before.state() != State::ReadyForIssue;
            self.expect(
                !got_ready || self.cluster.has_task(case.id()),
                Blocked,
                "a blocked case becomes ready",
                &before.state(),
            );
        }
        self.check_entry(slot, &case);
        self.check_notices(slot, &case);
        self.check_twin(slot, &case);
        self.check_waiting(&case);
        self.check_names(slot, &case);
        if slot == self.slot || before != Some(&case) {
            self.check_parties(slot, &case);
            self.check_paper(&case);
            self.check_ends(&case);
            self.check_money(slot, before, &case);
            self.check_facts(slot, &case);
            if self.has_rules() && !case.is_blocked() {
                self.check_offers(slot, &case);
                self.check_tasks(before, &case);
                self.check_custody(before, &case);
                before.inspect(|before| self.check_hand_out(before, &case));
            }
            before.inspect(|before| self.check_reminders(before, &case));
            let counts = self.reports.of(case.id());
            let is_sane = counts.iter().all(|(kind, count)| {
                *count == 1 || *count > 1 && ["requested", "answered", "procedure-missed"].contains(kind)
            });
            self.expect(
                is_sane || self.cluster.has_task(case.id()),
                Effects,
                "a report counts a case twice or less than never",
                &counts,
            );
        }
    }

    /// Checks a message that a connector has received.
    pub fn check_outgoing(&mut self, message: &Outgoing) {
        let case = self.cluster.read::<Case>(&message.case);
        self.expect(
            case.is_some_and(|case| !case.restrictions().is_blocked()),
            Blocked,
            "a connector gets a blocked or erased case",
            &message.kind,
        );
    }

    pub fn check_letter(&mut self, letter: &Outgoing) {
        let Some(slot) = self.cases.iter().position(|tracked| tracked.id == letter.case) else { return };
        let body = self.cluster.snapshot().body(&letter.body).expect(IN_MEMORY).unwrap_or_default();
        let text = String::from_utf8_lossy(&body);
        let Some(to) = Resident::in_cases().find(|one| text.contains(&one.email())) else { return };
        let tracked = &mut self.cases[slot];
        tracked.told.insert(to, letter.subject.clone());
        let (objects, is_party, is_old) = (
            tracked.objectors.contains(&to),
            tracked.seen.as_ref().is_some_and(|case| has(case, to)),
            tracked.is_old,
        );
        self.expect(!objects || is_old && !is_party, Identity, "a notice ignores a withdrawn consent", &to);
        self.expect(is_party || is_old, Identity, "a former party gets a notice", &to);
        self.expect(
            !is_party || text.contains(to.last_name()),
            Identity,
            "a notice has another person's name",
            &to,
        );
    }

    fn check_notices(&mut self, slot: usize, case: &Case) {
        let is_ready =
            case.applicant_state() == State::ReadyForIssue && case.head().marks.storage_over_ms.is_none();
        if case.restrictions().is_blocked() || self.cases[slot].is_old {
            return;
        }
        for person in &self.cases[slot].listeners - &self.cases[slot].collectors {
            let last = self.cases[slot].told.get(&person).cloned().unwrap_or_default();
            let is_invited = ["ready", "storage-ending"].contains(&&*last);
            self.expect(
                !is_ready || is_invited || last == "corrected",
                Effects,
                "the applicant is not invited",
                &(person, &last),
            );
            self.expect(
                !is_invited || !(case.state().term_runs() || case.is_annulled()),
                Effects,
                "a wrong invitation is not corrected",
                &person,
            );
        }
    }

    fn check_entry(&mut self, slot: usize, case: &Case) {
        let entry = self.cluster.read::<Entry>(&entry_id(REGISTER, case.id()));
        let active = entry.as_ref().map(Entry::head).filter(|entry| entry.struck.is_none());
        let (is_old, is_edited) = (self.cases[slot].is_old, self.cases[slot].is_entry_edited);
        if case.restrictions().is_blocked() {
            return self.expect(
                is_old || active.is_none_or(|entry| entry.restrictions.is_blocked()),
                Blocked,
                "a blocked case is published",
                &(),
            );
        }
        let result = decision_of(case)
            .filter(|step| step.kind() != StepKind::ReceiveRefusal && !case.is_annulled())
            .and_then(Step::result_details);
        let expected = result
            .zip(case.applicants().next())
            .map(|((reference, _), first)| vec![first.display_name(), reference.to_owned()]);
        let shown =
            active.map(|entry| Vec::from_iter(entry.content.values.iter().map(|value| value.text.clone())));
        let agrees =
            shown.as_ref().map(|texts| texts.concat()) == expected.as_ref().map(|texts| texts.concat());
        self.expect(
            agrees || is_edited || is_old,
            Effects,
            "the public entry differs from the case",
            &(shown, expected),
        );
        let is_stuck =
            active.is_some_and(|entry| entry.restrictions.is_blocked()) && self.requests.is_empty();
        self.expect(!is_stuck, Effects, "an entry stays blocked", &());
    }

    fn check_names(&mut self, slot: usize, case: &Case) {
        if case.applicants().eq(&self.cases[slot].named) {
            return;
        }
        self.cases[slot].named = case.applicants().cloned().collect();
        for person in case.applicants().map(Resident::of) {
            let name = case.caller_name(&person.snils());
            self.expect(
                name.starts_with(person.last_name()),
                Identity,
                "the call centre sees another name",
                &name,
            );
        }
    }

    fn check_parties(&mut self, slot: usize, case: &Case) {
        let people: Vec<_> = case.applicants().map(Resident::of).collect();
        let is_exempt = case
            .fee(self.cluster.world().at(self.cluster.now_ms))
            .is_some_and(|fee| !fee.exemption.is_empty() || fee.status == FeeStatus::Exempt);
        self.expect(
            !is_exempt || payer_of(case).is_some_and(|payer| self.cases[slot].exempt.contains(&payer)),
            Identity,
            "an exemption passes to another payer",
            &people,
        );
        if case.links().membership.is_some() {
            let receipt = self.cluster.snapshot().cases_beside(case).expect(IN_MEMORY);
            let is_shared = receipt.iter().all(|other| people.iter().any(|person| has(other, *person)));
            self.expect(is_shared, Identity, "strangers share a complex request", &people);
        }
    }

    fn check_paper(&mut self, case: &Case) {
        let Some(own) = case.placement() else { return };
        let line = self
            .cluster
            .read::<Transfer>(&own.transfer)
            .and_then(|register| Some(register.line(case.id())?.stands));
        self.expect(
            line == Some(own.stands) || line == Some(LineStatus::Astray),
            Effects,
            "a register and its case disagree",
            &(line, own.stands),
        );
        if case.state() == State::AtAuthority && case.sending().is_none() && !self.cluster.has_task(case.id())
        {
            let went_on_it = case.sending_step().is_some_and(|record| {
                record.step == Step::SendToAuthority { register_number: own.number.clone() }
            });
            let is_elsewhere = if own.purpose == Purpose::Office {
                own.stands.holds()
            } else {
                went_on_it
                    && own.stands != LineStatus::Out
                    && case.note(okno_domain::case::ledger::Topic::Misprint).is_none()
            };
            self.expect(
                !is_elsewhere,
                Effects,
                "a case is at the authority, and its paper is not",
                &(own.purpose, own.stands),
            );
        }
    }

    fn can_cancel(&self, case: &Case) -> bool {
        let is_collected = case.steps().any(|record| record.step.kind().hands_out());
        is_collected || self.tried(case, &Action::Annul.because("ошибка")).is_none()
    }

    fn check_ends(&mut self, case: &Case) {
        if is_done(case.state()) || case.restrictions().is_blocked() || !self.has_rules() {
            return;
        }
        self.expect(
            self.can_cancel(case),
            NoDeadEnd,
            "nobody can cancel the case",
            &(case.state(), case.route()),
        );
        if case.state() == State::ReadyForIssue && case.office_placement().is_none() {
            let issue = Command::Advance {
                step: Step::Issue { received_by: "получатель".into(), paper_copy: false },
            };
            self.expect(
                self.tried(case, &issue).is_none(),
                NoDeadEnd,
                "nobody can hand the result out",
                &case.holding_office(),
            );
        }
        let world = self.cluster.world();
        let opens = world
            .directory
            .person(case.officer_id())
            .is_none_or(|officer| case.expect_officer(&officer.id, &world.directory).is_ok());
        self.expect(opens, NoDeadEnd, "the assigned officer cannot open the case", &case.officer_id());
    }

    fn check_waiting(&mut self, case: &Case) {
        let Some(due) = case.head().deadline().filter(|_| case.is_waiting()) else { return };
        for other in case.predecessors() {
            let Some(other) =
                self.cluster.read::<Case>(&other.case).filter(|other| other.is_open() && !other.has_result())
            else {
                continue;
            };
            let expected = match &other.head().life {
                Lifecycle::Suspended(pause) => pause.until,
                _ => other.head().deadline().map(|deadline| deadline.date),
            };
            self.expect(
                Some(due.date) >= expected,
                NoDeadEnd,
                "a case is due before its predecessor",
                &(due.date, expected),
            );
            self.expect(due.date >= self.today(), NoDeadEnd, "a waiting case is overdue", &due.date);
        }
    }

    fn check_twin(&mut self, slot: usize, case: &Case) {
        let Some(twin) = self.cases[slot].twin.as_ref().and_then(|id| self.cluster.read::<Case>(id)) else {
            return;
        };
        // A row has one date, so the twin cannot tell that only the days for delivery are left.
        if case.head().due.as_ref().is_some_and(|due| due.deadlines.execution.date <= self.today()) {
            self.cases[slot].twin = None;
            return;
        }
        let [own, other] = [case, &twin]
            .map(|one| (one.state(), one.head().deadline().map(|due| due.date), one.next_steps()));
        let delivery =
            case.service(self.cluster.world().at(self.cluster.now_ms)).map(|service| service.delivery.kind);
        self.expect(own == other, Twin, "the twin has another state or deadline", &(delivery, &own, &other));
        let owes = |one: &Case| {
            one.fee(self.cluster.world().at(self.cluster.now_ms))
                .is_some_and(|fee| fee.status == FeeStatus::Due)
        };
        self.expect(owes(case) || !owes(&twin), Twin, "the twin owes a fee that was paid", &());
    }

    /// Compares the views around a step and its immediate revocation. `before` is the view before the last action.
    pub fn check_revocation(&mut self, before: Option<View>) {
        let earlier = self.undoable.take().filter(|(slot, _)| *slot == self.slot);
        let Some((before, after)) = before.zip(self.view(self.slot)) else { return };
        let last = after
            .case
            .all_steps()
            .next_back()
            .filter(|last| last.number == before.case.head().steps_last + 1);
        match (last.map(|last| (&last.step, last.number)), earlier) {
            (Some((Step::Revoke { step, .. }, number)), Some((_, earlier))) if step + 1 == number => {
                let [was, is] = [&earlier, &after].map(|View { case, .. }| {
                    (case.state(), open_requests(case), case.head().deadline().map(|due| due.date))
                });
                self.expect(was == is, Revoked, "a revocation leaves another case", &(&was, &is));
                self.expect(
                    earlier.reports == after.reports,
                    Revoked,
                    "a revocation leaves other reports",
                    &(&earlier.reports, &after.reports),
                );
            }
            // A request that was withdrawn from a channel cannot be put back, and a sync may bring more than the step.
            (Some(_), _)
                if before.case.exchanges().next().is_none()
                    && last.is_some_and(|last| {
                        self.cluster.now_ms - last.stamp.at_ms <= okno_domain::time::MINUTE_MS
                    }) =>
            {
                self.undoable = Some((self.slot, before))
            }
            _ => {}
        }
    }

    /// Checks what has become of the offline acts.
    pub fn check_sync(&mut self) {
        for slot in 0..self.cases.len() {
            let tracked = &mut self.cases[slot];
            let (texts, decision, payment) = (
                std::mem::take(&mut tracked.offline_texts),
                tracked.offline_decision.take(),
                tracked.online_payment.take(),
            );
            let Some(case) =
                self.cluster.read::<Case>(&tracked.id).filter(|case| !self.cluster.has_task(case.id()))
            else {
                continue;
            };
            let lost = texts.iter().find(|text| self.journals()(text).is_empty());
            self.expect(lost.is_none(), Offline, "an offline act is lost without a task", &lost);
            self.expect(
                decision.is_none() || decision.as_ref() == decision_of(&case),
                Offline,
                "a changed decision was handed out without a task",
                &decision,
            );
            let is_kept = payment
                .iter()
                .flat_map(|all| all.split(", "))
                .all(|one| case.head().fee.iter().any(|fee| fee.reference.split(", ").any(|own| own == one)));
            self.expect(is_kept, Offline, "a checked payment is replaced without a task", &payment);
        }
    }
}
