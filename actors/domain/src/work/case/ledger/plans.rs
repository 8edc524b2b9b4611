//! Operations on several cases. A plan lists the commands that lead from a snapshot to the intended state.
//!
//! A plan is not atomic. Its last command is the one that the caller asked for, and planning again after a cut gives only the rest.

use super::{
    Command as Ledger,
    claims::Standing,
    custody::{Holder, Item, Ticks},
    money::{Payment, sum},
    moves::conflict,
};
use crate::{
    case::{Case, Command, State, Step, amend::explained, notices::Addresses},
    catalogue::Dated,
    entity::{Principal, Refusal},
    mutants::{self, Fault},
    privacy::Party,
    refusal::{CORRECTION_IMPOSSIBLE, FIELD_INVALID},
};

/// Commands with the ids of their cases.
pub type Plan = Vec<(String, Command)>;

/// A step, with what the clerk has chosen beside it.
#[derive(Debug, Clone)]
pub struct Intent {
    pub step: Step,
    /// The other cases of the batch that are accepted or handed out too.
    pub with: Vec<String>,
    pub ticks: Option<Ticks>,
    pub needed: String,
}

impl Case {
    /// Returns true if both cases are of one batch. Its key is free text, which strangers may choose too, so the cases must also
    /// have one office, one owner and the same applicants.
    pub fn shares_batch_with(&self, other: &Self) -> bool {
        let key = &self.root.details.batch;
        self.id != other.id
            && !key.is_empty()
            && *key == other.root.details.batch
            && self.root.office == other.root.office
            && self.outside_opener() == other.outside_opener()
            // A correction may have added a party to one of them.
            && (self.has_applicants_of(other) || other.has_applicants_of(self))
    }

    /// Returns who has opened the case, unless staff have. They act as one, because a colleague may continue a reception.
    fn outside_opener(&self) -> Option<&Principal> {
        self.root.opened.as_ref().map(|stamp| &stamp.by).filter(|by| by.kind != "operator")
    }

    /// Returns true if the other case has applicants, and each of them is an applicant of this one.
    pub fn has_applicants_of(&self, other: &Self) -> bool {
        let (own, others) = (self.parties(), other.parties());
        !others.is_empty() && others.iter().all(|party| own.iter().any(|one| one.is_surely(party)))
    }

    /// Returns the id of the annulled case that this one continues.
    pub fn moved_from(&self) -> Option<&str> {
        self.ledger().money.taken.as_ref().map(|(from, _)| from.as_str())
    }

    pub(super) fn order(&self, command: impl Into<Command>) -> (String, Command) {
        (self.id.to_string(), command.into())
    }

    /// Plans a step that the clerk takes in several cases. `related` are the other cases of the batch.
    pub fn plan_step(&self, intent: Intent, related: &[Self]) -> Result<Plan, Refusal> {
        let (Intent { step, with, ticks, needed }, mut plan) = (intent, Plan::new());
        let mut returned = ticks.iter().flat_map(|own| &own.returned).map(|number| Item::Document(*number));
        let handed_out = related.iter().filter(|one| with.iter().any(|id| id == one.id()));
        if returned.any(|item| match self.holder(item) {
            Some(Holder::Case(_)) => !handed_out.clone().any(|other| self.has_original_in(item, other)),
            holder => matches!(holder, Some(Holder::Authority | Holder::Kept | Holder::Lost)),
        }) {
            return conflict(
                "Одного из отмеченных оригиналов нет в выдаваемых делах. Обновите страницу и проверьте, где он",
                "One of these originals is not with the cases that are handed out: read the case again",
            );
        }
        for id in &with {
            let other = related.iter().find(|one| one.id() == id && self.shares_batch_with(one));
            let other = other.ok_or_else(|| {
                explained(
                    FIELD_INVALID,
                    "Одного из дел больше нет в этом приёме. Обновите страницу",
                    "A case is not of this batch",
                )
                .with("with_case_ids", "cases of the same batch")
            })?;
            if step.kind().hands_out() {
                plan.extend(self.plan_copies(other, &step, ticks.is_some())?);
            } else if other.state() == State::Draft {
                if step == Step::Accept {
                    plan.extend(self.plan_keeping_for(other));
                }
                plan.push(other.order(Command::Advance { step: step.clone() }));
            }
        }
        let is_plain = ticks.is_none() && needed.is_empty();
        plan.push(if is_plain {
            self.order(Command::Advance { step })
        } else {
            self.order(Ledger::Step { step, ticks, needed })
        });
        Ok(plan)
    }

    /// Plans the hand-out of another case's copies to the people whom a step serves in this one. Their ids may differ there.
    /// If the clerk `has_ticked` the originals that go back, one that only the other case lists stays owed, because it had no box.
    fn plan_copies(&self, other: &Self, step: &Step, has_ticked: bool) -> Result<Plan, Refusal> {
        let (Step::Issue { received_by, paper_copy } | Step::HandOut { received_by, paper_copy, .. }) = step
        else {
            return Ok(Plan::new());
        };
        let served = Vec::from_iter(
            self.owed()
                .into_iter()
                .filter(|one| !matches!(step, Step::HandOut { party, .. } if *party != one.id)),
        );
        let mut parties = other.parties();
        parties.retain(|party| served.iter().any(|one| one.is_same(party)));
        if parties.is_empty() && !served.is_empty() {
            let number = other.root.number.map(|number| number.to_string()).unwrap_or_default();
            return conflict(
                &format!("В деле {number} другой заявитель. Снимите его отметку: ничего не выдано"),
                &format!("Case {number} has another applicant: leave it out"),
            );
        }
        let mut plan = if served.is_empty() { Plan::new() } else { other.pass_originals(self) };
        for party in parties.iter().filter(|party| other.hand_out_to(party.id).is_none()) {
            let step =
                Step::HandOut { party: party.id, received_by: received_by.clone(), paper_copy: *paper_copy };
            plan.push(if has_ticked {
                let ticks = Some(Ticks { returned: Vec::new(), rest_kept: false, rest_awaited: false });
                other.order(Ledger::Step { step, ticks, needed: String::new() })
            } else {
                other.order(Command::Advance { step })
            });
        }
        Ok(plan)
    }

    /// Plans that a draft gives back the money that it took, because it ends unaccepted or has become a stranger's.
    pub(super) fn plan_giving_back(&self, linked: &[Self]) -> Plan {
        // A payment that the draft has corrected is its own, so it must not count in the annulled case again.
        let mut taken = self.ledger().money.taken.iter().flat_map(|(_, references)| references);
        let is_intact = taken.all(|one| self.payments().iter().any(|own| own.reference == *one));
        let Some(old) = linked.iter().find(|old| Some(old.id()) == self.moved_from() && is_intact) else {
            return Plan::new();
        };
        // The draft keeps the money whose refund it has applied for.
        let applied: u64 = self.refunds().map(|print| print.sheet.kopecks).sum();
        let mut needed = applied.saturating_sub(sum(&self.own_payments()));
        let mut kept = Vec::new();
        for payment in self.payments().into_iter().filter(|one| self.has_moved_share(one)) {
            let share = needed.min(payment.share);
            needed -= share;
            kept.extend((share > 0).then_some(Payment { share, ..payment }));
        }
        if kept.is_empty() {
            return old.plan_shares(self, kept, false);
        }
        vec![
            self.order(Ledger::Take {
                from: old.id.to_string(),
                shares: kept.clone(),
                has_other_payer: self.ledger().money.is_taken_from_other_payer,
            }),
            old.order(Ledger::Give { to: self.id.to_string(), shares: kept }),
        ]
    }

    /// Plans that the next case of a batch takes over the notices of this one, which ends.
    pub(super) fn plan_leaving(&self, linked: &[Self]) -> Plan {
        let mut open = linked.iter().filter(|one| one.is_open() && self.is_linked_to(one));
        let twin = open.clone().find(|one| one.applicants == self.applicants);
        match twin.or_else(|| open.find(|one| self.shares_batch_with(one))) {
            Some(next) => self.plan_notices(next),
            None => Plan::new(),
        }
    }

    /// Plans that another case takes over this one's choices of notices, unless it has others of its own.
    fn plan_notices(&self, next: &Self) -> Plan {
        // A correction may have reached only one of the two cases, and their parties may have other ids.
        let members = next.members();
        let in_next = |own: &Party| {
            members.iter().find(|one| {
                !one.is_former() && one.representative == own.representative && one.is_surely(own)
            })
        };
        // The next case takes a choice as a new consent, which would undo a withdrawal in either case.
        let may_pass = |owners: &[Party]| {
            let there: Option<Vec<Party>> = owners.iter().map(|own| in_next(own).cloned()).collect();
            self.objection_ms(owners).is_none()
                && there.is_some_and(|there| next.objection_ms(&there).is_none())
        };
        let own_members = self.members();
        let there = Vec::from_iter(
            own_members.iter().filter_map(|own| Some(Party { id: own.id, ..in_next(own)?.clone() })),
        );
        let mut passed = Vec::new();
        for choice in self.choices().into_iter().filter(|one| may_pass(&self.owners_of(one))) {
            let named = self.parties().into_iter().find(|party| party.id == choice.to.party);
            let party = named.map_or(Some(0), |own| in_next(&own).map(|one| one.id));
            passed.extend(party.map(|party| Addresses { party, ..self.addresses_for(choice, &there) }));
        }
        // A case that has ended before has passed on a choice then, which a later one replaces.
        let has_ended_before = self.revoked_steps().any(|record| record.to.is_over());
        let latest_ms = self.choices().iter().map(|choice| choice.at_ms).max().filter(|_| has_ended_before);
        let known = next.choices();
        if !known.iter().all(|own| passed.contains(&own.to) || Some(own.at_ms) < latest_ms) {
            return Plan::new();
        }
        passed.retain(|one| known.iter().all(|own| own.to != *one));
        passed.into_iter().map(|to| next.order(Command::ChooseNotices(Box::new(to)))).collect()
    }

    /// Returns the other cases of the batch that a correction of this one's parties also concerns.
    pub fn corrected_with<'a>(&self, related: &'a [Self]) -> impl Iterator<Item = &'a Self> {
        related
            .iter()
            .filter(|one| self.shares_batch_with(one) && one.is_open() && one.applicants == self.applicants)
    }

    /// Plans that a draft has these shares of this case's payments. Wherever it is cut, no sum counts in both cases.
    fn plan_shares(&self, draft: &Self, shares: Vec<Payment>, has_other_payer: bool) -> Plan {
        let take = |shares| draft.order(Ledger::Take { from: self.id.to_string(), shares, has_other_payer });
        let is_given = self.ledger().money.given.get(draft.id()).map_or(&[][..], Vec::as_slice) == shares;
        let mut plan = Plan::new();
        if !is_given {
            plan.extend([
                take(if mutants::is_active(Fault::TakeBeforeGiving) { shares.clone() } else { Vec::new() }),
                self.order(Ledger::Give { to: draft.id.to_string(), shares: shares.clone() }),
            ]);
        }
        plan.push(take(shares));
        plan
    }

    /// Plans that a draft continues this annulled case. It takes as much money as it needs, if both fees have the same payee.
    pub fn plan_move(&self, draft: &Self, catalogue: Dated<'_>) -> Result<Plan, Refusal> {
        self.restrictions().expect_unblocked()?;
        if !self.is_annulled() || draft.moved_from().is_some_and(|from| from != self.id()) {
            return Err(explained(
                CORRECTION_IMPOSSIBLE,
                "Черновик может продолжить только одно аннулированное дело",
                "A draft can continue only one annulled case",
            ));
        }
        let fits = |payment: &Payment| {
            let slips =
                self.prints().filter(|print| print.sheet.form == "fee").map(|print| print.stamp.at_ms);
            let slip_ms = slips.filter(|at_ms| *at_ms <= self.claim_on(payment).claimed_ms).max();
            let paid_to = self.destination(catalogue, slip_ms);
            paid_to
                .zip(draft.destination(catalogue, Some(catalogue.now_ms)))
                .is_some_and(|(old, new)| old.is_same(new))
        };
        let (payments, given) =
            (self.payments(), self.ledger().money.given.get(draft.id()).cloned().unwrap_or_default());
        let own = sum(draft.own_payments().iter().filter(|own| !payments.iter().any(|one| one.is_same(own))));
        let due = draft.fee(catalogue).filter(|_| self.shares_party_with(draft)).map_or(0, |fee| fee.kopecks);
        // A clerk may have typed the payment into the draft first, which has made this case give it up.
        let yielded = |one: &Payment| {
            let typed = draft
                .payments()
                .into_iter()
                .filter(|own| own.is_same(one) && draft.claim_on(own).standing == Standing::Granted);
            sum(&Vec::from_iter(typed)).min(self.disputed_of(one))
        };
        let balance = self.balance(catalogue);
        let movable = balance.refundable
            + sum(&given)
            + payments.iter().map(yielded).sum::<u64>().min(balance.disputed);
        let mut wanted = due.saturating_sub(own).min(movable);
        let shares = payments.iter().filter(|one| fits(one)).filter_map(|one| {
            let left = self.kept_of(one) - self.disputed_of(one) + yielded(one);
            let share = wanted.min(left + sum(given.iter().filter(|own| own.is_same(one))));
            wanted -= share;
            let total = if self.root.details.batch.is_empty() { one.total.max(one.share) } else { one.total };
            (share > 0).then(|| Payment { share, total, ..one.clone() })
        });
        let shares = Vec::from_iter(shares);
        let has_other_payer = shares.iter().any(|one| !self.is_payer_in(draft, one, catalogue));
        Ok(self.plan_shares(draft, shares, has_other_payer))
    }
}
