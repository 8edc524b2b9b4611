//! The invariants of what a centre holds for people: money, originals and results.

use super::Invariant::{Custody, Money};
use crate::histories::{
    services::{FEE, URGENT, URGENT_FEE, is_ruled},
    world::World,
};
use okno_domain::{
    case::{Case, DocumentForm, DocumentHandling, State, is_done},
    people::Applicant,
};

impl World {
    pub(super) fn check_money(&mut self, slot: usize, before: Option<&Case>, case: &Case) {
        let (world, paid, recorded) = (self.cluster.world(), case.paid_kopecks(), self.cases[slot].paid);
        self.expect(
            recorded.is_none_or(|sum| sum == paid),
            Money,
            "a case shows another sum than was paid",
            &(paid, recorded),
        );
        let Some(fee) = case.fee(&world.catalogue) else { return };
        let is_urgent = case.answers().is_some_and(|own| own.notes.facts.iter().any(|fact| fact == URGENT));
        let due = match (fee.exemption.is_empty(), is_ruled(case)) {
            (true, true) if is_urgent => URGENT_FEE,
            (true, _) => FEE,
            (false, true) => FEE / 2,
            (false, false) => 0,
        };
        let (unpaid, refundable) =
            (case.unpaid_kopecks(&world.catalogue), case.refundable_kopecks(&world.catalogue));
        let adds_up = match case.state() {
            State::Withdrawn => refundable == paid,
            State::Archived => refundable <= paid,
            _ => paid + unpaid == due + refundable && unpaid.min(refundable) == 0,
        };
        self.expect(adds_up, Money, "the sums do not add up", &(due, paid, unpaid, refundable));

        // The API warns a clerk of a reused payment, so this concerns the cases that no clerk accepts.
        let accepted_by =
            case.steps().next().filter(|_| before.is_some_and(|old| old.state() == State::Draft));
        if let Some((record, total)) = accepted_by.zip(self.payments.get(&fee.reference)) {
            let served = self.cases.iter().filter_map(|one| one.seen.as_ref());
            let served = served.filter(|one| !matches!(one.state(), State::Draft | State::Withdrawn));
            let shares =
                served.filter_map(|one| one.head().fee.as_ref()).filter(|one| one.reference == fee.reference);
            let holds = record.stamp.by.kind == "operator"
                || shares.map(|one| one.paid_kopecks).sum::<u64>() <= *total;
            self.expect(
                holds,
                Money,
                "a payment is spent twice without a warning",
                &(&record.stamp.by.kind, fee.status),
            );
        }
    }

    pub(super) fn check_custody(&mut self, case: &Case) {
        let has_originals = case.documents().any(|one| {
            (&*one.kind, &*one.added_by.kind, one.form) == ("passport", "operator", DocumentForm::Original)
                && one.handling != DocumentHandling::Shown
        });
        if let Some(last) =
            case.steps().last().filter(|last| has_originals && is_done(last.to) && !is_done(last.from))
        {
            // A clerk who has the originals gives them back with the last step or with a copy of the result.
            let mut at_desk =
                case.steps().filter(|one| one.stamp.by.kind == "operator" && one.from != State::AtAuthority);
            let is_returned = at_desk.any(|one| one.number == last.number || one.step.kind().hands_out());
            let holds = is_returned || self.cluster.has_task(case.id());
            self.expect(
                holds,
                Custody,
                "a closed case keeps originals without a task",
                &(last.to, &last.stamp.by.kind, last.from),
            );
        }
        // The rules of these services keep a result from an attorney, who is the portal's user here.
        let by_attorney = case.applicants().all(|one| matches!(one, Applicant::AuthorisedRepresentative(_)));
        if is_ruled(case) && by_attorney && case.is_external() {
            let is_released = case
                .scans()
                .flat_map(|scan| &scan.files)
                .any(|file| case.releases_result(file.id, &self.cluster.world().catalogue));
            self.expect(!is_released, Custody, "a result is released against the service's rules", &"portal");
        }
    }
}
