//! The invariants of what a centre holds for people: money, originals and results.

use super::Invariant::{Custody, Money};
use crate::histories::cluster::IN_MEMORY;
use crate::histories::{
    services::{FEE, URGENT, URGENT_FEE, is_ruled},
    world::World,
};
use okno_domain::case::{
    Document, StepKind,
    ledger::{
        Command, List,
        claims::Standing,
        custody::{Cause, Holder, Item},
    },
    release::Way,
};
use okno_domain::{
    case::{Case, DocumentForm, DocumentHandling, State, is_done},
    people::Applicant,
};
use okno_runtime::CaseFilter;

impl World {
    pub(super) fn check_money(&mut self, slot: usize, before: Option<&Case>, case: &Case) {
        let (world, paid, recorded) = (self.cluster.world(), case.paid_kopecks(), self.cases[slot].paid);
        self.expect(
            recorded.is_none_or(|sum| sum == paid),
            Money,
            "a case shows another sum than was paid",
            &(paid, recorded),
        );
        let Some(fee) = case.fee(world.at(self.cluster.now_ms)) else { return };
        let is_urgent = case.answers().is_some_and(|own| own.notes.facts.iter().any(|fact| fact == URGENT));
        let due = match (fee.exemption.is_empty(), is_ruled(case)) {
            (true, true) if is_urgent => URGENT_FEE,
            (true, _) => FEE,
            (false, true) => FEE / 2,
            (false, false) => 0,
        };
        let due = case
            .ledger()
            .money
            .assessed
            .as_ref()
            .map_or(due, |(_, sum)| if fee.exemption.is_empty() { *sum } else { due.min(*sum) });
        let (balance, applied) =
            (case.balance(world.at(self.cluster.now_ms)), self.cases[slot].refunds.values().sum::<u64>());
        let used = if case
            .steps()
            .filter(|one| one.to != State::Archived)
            .last()
            .is_some_and(|one| one.to == State::Withdrawn)
        {
            0
        } else {
            due
        };
        let adds_up = paid + balance.unpaid
            == used + balance.refundable + applied + balance.moved + balance.disputed
            && balance.unpaid.min(balance.refundable) == 0;
        self.expect(adds_up, Money, "the sums do not add up", &(due, applied, balance));

        self.check_spent_once();

        // Below feature level 12, a clerk is only warned of a reused payment.
        let accepted_by =
            case.steps().next().filter(|_| before.is_some_and(|old| old.state() == State::Draft));
        if let Some((record, total)) = accepted_by.zip(self.payments.get(&fee.reference)) {
            let served = self.cases.iter().filter_map(|one| one.seen.as_ref());
            let served = served.filter(|one| {
                !matches!(one.state(), State::Draft | State::Withdrawn) && !one.has_claim(Standing::Disputed)
            });
            let shares =
                served.filter_map(|one| one.head().fee.as_ref()).filter(|one| one.reference == fee.reference);
            let holds = record.stamp.by.kind == "operator"
                || !case.has_claim(Standing::Disputed)
                    && shares.map(|one| one.paid_kopecks).sum::<u64>() <= *total;
            self.expect(
                holds,
                Money,
                "a payment is spent twice without a warning",
                &(&record.stamp.by.kind, fee.status),
            );
        }
    }

    /// Checks that the cases together use and refund no more of a payment than the bank has got.
    fn check_spent_once(&mut self) {
        let (world, cases) =
            (self.cluster.world(), Vec::from_iter(self.cases.iter().filter_map(|one| one.seen.clone())));
        for (reference, total) in self.payments.clone() {
            let spent = |case: &Case| {
                let [payment] = &case.payments()[..] else { return 0 };
                // A payment from below feature level 12 counts as it did there.
                if payment.reference != reference || case.claim_on(payment).standing == Standing::Earlier {
                    return 0;
                }
                let (balance, fee) =
                    (case.balance(world.at(self.cluster.now_ms)), case.fee(world.at(self.cluster.now_ms)));
                let due = fee.filter(|_| !case.is_withdrawn()).map_or(0, |fee| fee.kopecks);
                due - balance.unpaid + balance.applied
            };
            let spenders = Vec::from_iter(cases.iter().filter(|case| spent(case) > 0));
            // Without a stated total, the clerk answers for what the cases of one batch share.
            let is_batch = spenders.iter().skip(1).all(|one| {
                one.head().details.batch == spenders[0].head().details.batch
                    && !one.head().details.batch.is_empty()
            });
            let sum: u64 = spenders.iter().map(|case| spent(case)).sum();
            self.expect(
                is_batch || sum <= total,
                Money,
                "a payment is spent twice",
                &(&reference, sum, total),
            );
        }
    }

    /// Checks that an original changes hands only with an act that moves it, and that one which is owed can reach its owner.
    fn check_originals(&mut self, before: &Case, case: &Case) {
        let steps = Vec::from_iter(case.all_steps().filter(|one| one.number > before.head().steps_last));
        let moves = &case.ledger().moves[before.ledger().moves.len()..];
        let awaited_at = self.cases.iter().find(|one| one.id == case.id()).and_then(|one| one.awaits_rest);
        let awaits_rest = steps.iter().any(|one| Some(one.number) == awaited_at);
        let is_original = |one: &&Document| {
            (&*one.kind, &*one.added_by.kind, one.form) == ("passport", "operator", DocumentForm::Original)
                && one.handling != DocumentHandling::Shown
        };
        for item in case.documents().filter(is_original).map(|one| Item::Document(one.number)) {
            let (Some(was), Some(is), Some(_)) = (before.holder(item), case.holder(item), &case.head().due)
            else {
                continue;
            };
            let has = |kinds: &[StepKind]| {
                steps.iter().any(|one| kinds.contains(&one.step.kind()) && one.stamp.by.kind != "portal")
            };
            let is_carried = before.placement() != case.placement();
            let is_explained = was == is
                || has(&[StepKind::Revoke])
                || moves.iter().any(|one| one.cause != Cause::Step && one.items.contains(&item))
                || match is {
                    Holder::Recipient | Holder::Kept => has(&[StepKind::Issue, StepKind::HandOut]),
                    Holder::Authority => {
                        is_carried
                            || has(&[StepKind::SendToAuthority])
                            || awaits_rest && has(&[StepKind::Issue])
                    }
                    Holder::Centre => {
                        is_carried
                            || has(&[
                                StepKind::ReceiveResult,
                                StepKind::ReceiveRefusal,
                                StepKind::ReturnForCorrection,
                                StepKind::MakeReady,
                            ])
                    }
                    _ => false,
                };
            self.expect(is_explained, Custody, "an original moves by itself", &(&was, &is, case.state()));
            if is_done(case.state())
                && !is_done(before.state())
                && (is == Holder::Centre || is == Holder::Authority && case.state() == State::Withdrawn)
            {
                let listed = self
                    .cluster
                    .snapshot()
                    .list_cases(&CaseFilter::Applicant(List::ToReturn.key(case.holding_office())), None, 100)
                    .expect(IN_MEMORY);
                self.expect(
                    listed.cases.iter().any(|one| one.value.id() == case.id()),
                    Custody,
                    "an owed original is on no list",
                    &(&is, case.state()),
                );
                let to = if is == Holder::Centre { Holder::Recipient } else { Holder::Centre };
                let refusal = self.tried(
                    case,
                    &Command::Move { items: vec![item], to, note: "лично".into(), seen: None, twin: 0 }
                        .into(),
                );
                self.expect(
                    refusal.is_none() || case.office_placement().is_some(),
                    Custody,
                    "an owed original cannot reach its owner",
                    &refusal,
                );
            }
        }
    }

    pub(super) fn check_custody(&mut self, before: Option<&Case>, case: &Case) {
        if let Some(before) = before {
            let decision = before.steps().find(|one| one.step.result_details().is_some());
            if decision.is_some_and(|old| case.revoked_steps().any(|one| one.number == old.number)) {
                let mut released =
                    case.release(Way::Desk, self.cluster.world().at(self.cluster.now_ms)).unwrap_or_default();
                released.retain(|one| one.number <= before.head().documents_last);
                self.expect(released.is_empty(), Custody, "a revoked result is released", &());
            }
            if self.has_ledgers() && !self.cluster.has_task(case.id()) {
                self.check_originals(before, case);
            }
        }
        // The rules of these services keep a result from an attorney, who is the portal's user here.
        let by_attorney = case.applicants().all(|one| matches!(one, Applicant::AuthorisedRepresentative(_)));
        if is_ruled(case) && by_attorney && case.is_external() {
            let is_released = case
                .scans()
                .flat_map(|scan| &scan.files)
                .any(|file| case.releases_result(file.id, self.cluster.world().at(self.cluster.now_ms)));
            self.expect(!is_released, Custody, "a result is released against the service's rules", &"portal");
        }
    }
}
