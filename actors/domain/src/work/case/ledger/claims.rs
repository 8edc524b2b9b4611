//! The standing of a case's payments among all cases that name the same ones (ADR 0033).
//!
//! A new or grown share is written as a claim first, and judged afterwards against every undisputed share in the index. Of two
//! claims that race, at least one therefore sees the other.
//!
//! Invariant: only granted money is refunded, moved or accepted automatically, and disputed money is unpaid.

use super::{
    Command, Entry,
    money::{Payment, changed, sum},
    nothing,
    plans::Plan,
};
use crate::{
    case::{Case, Event, Reply, State, amend::explained, copies::Audience, printable::not_due},
    catalogue::Dated,
    entity::{Context, Decision, Principal, Refusal},
    level,
    mutants::{self, Fault},
    refusal::{PAYMENT_CONFLICT, PAYMENT_UNJUDGED, refuse},
};
use okno_application::receipts::{overlap, receipts};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Standing {
    /// It was recorded below feature level 12. It counts as paid, and is judged before it leaves the case.
    Earlier,
    /// It counts as paid, and awaits its verdict.
    Claimed,
    Granted,
    /// Other cases hold this money.
    Disputed,
}

impl Standing {
    pub const fn is_judged(self) -> bool {
        matches!(self, Self::Granted | Self::Disputed)
    }
}

/// Stands for the payer of a payment that may be somebody else's. No party has this id, so no export shows the payment.
const NOBODY: u32 = u32::MAX;

/// What a case knows about one of its payments, apart from the sums.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    pub reference: String,
    pub standing: Standing,
    /// When the share was last claimed. A verdict names it, so that a late one does not apply to a later claim.
    pub claimed_ms: i64,
    /// The id of the party that was the payer when the payment was recorded, or 0 if that is unknown.
    pub payer: u32,
    /// The caller that reported the sum, if it is known.
    pub reporter: Option<Principal>,
    /// The part of a disputed share that others hold, if the case is void and keeps the rest. Otherwise it is 0.
    pub yielded: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    pub reference: String,
    pub claimed_ms: i64,
    pub is_granted: bool,
    /// See [`Claim::yielded`].
    pub yielded: u64,
}

/// The cases that the index lists for the payments of a case.
#[derive(Debug, Clone, Default)]
pub struct Claimants {
    pub cases: Vec<Case>,
    /// True if the index lists more than were read. Nothing is granted then.
    pub is_cut: bool,
}

impl Case {
    /// Returns the claim on one of the case's payments.
    pub fn claim_on(&self, payment: &Payment) -> Claim {
        let stored = self.ledger().claims.iter().find(|claim| claim.reference == payment.reference);
        stored.cloned().unwrap_or_else(|| Claim {
            reference: payment.reference.clone(),
            standing: Standing::Earlier,
            claimed_ms: 0,
            payer: 0,
            reporter: None,
            yielded: 0,
        })
    }

    /// Returns true if a payment has this standing, which must be another than [`Standing::Earlier`].
    pub fn has_claim(&self, standing: Standing) -> bool {
        self.ledger().claims.iter().any(|claim| claim.standing == standing)
    }

    /// Returns true if a standing application for a refund was printed while the case had this claim.
    fn is_named_by_refund(&self, claim: &Claim) -> bool {
        self.refunds().any(|print| claim.claimed_ms <= print.stamp.at_ms)
    }

    /// Returns the payments that count against other cases: the case's own, and those whose number was corrected or removed after
    /// an application for a refund had named it. The bank pays that application out by the printed number.
    pub fn bound_payments(&self) -> Vec<Payment> {
        let mut payments = self.payments();
        for claim in &self.ledger().claims {
            if payments.iter().all(|own| !overlap(&own.reference, &claim.reference))
                && self.is_named_by_refund(claim)
            {
                let share = self.balance_for(0).applied;
                payments.push(Payment { reference: claim.reference.clone(), share, total: 0, checked: true });
            }
        }
        payments
    }

    /// Returns the payments that have no verdict.
    pub fn unjudged(&self) -> Vec<Payment> {
        self.payments().into_iter().filter(|payment| !self.claim_on(payment).standing.is_judged()).collect()
    }

    /// Returns the sum of the disputed shares.
    pub(crate) fn disputed_kopecks(&self) -> u64 {
        if !self.has_claim(Standing::Disputed) || mutants::is_active(Fault::CountDisputed) {
            return 0;
        }
        self.payments().iter().map(|one| self.disputed_of(one)).fold(0, u64::saturating_add)
    }

    /// Returns how much of a payment other cases hold.
    pub(super) fn disputed_of(&self, payment: &Payment) -> u64 {
        match self.claim_on(payment) {
            Claim { standing: Standing::Disputed, yielded: 0, .. } => self.kept_of(payment),
            Claim { standing: Standing::Disputed, yielded, .. } => yielded.min(self.kept_of(payment)),
            _ => 0,
        }
    }

    /// Returns true for a mistaken case or an abandoned draft. Another case of its party may take its money until it refunds that.
    pub(crate) fn is_void(&self) -> bool {
        self.is_annulled() || self.is_withdrawn() && self.root.due.is_none()
    }

    pub(super) fn has_moved_share(&self, payment: &Payment) -> bool {
        self.ledger().money.taken.iter().any(|(_, references)| references.contains(&payment.reference))
    }

    /// Returns the id of the party that pays now, or 0 if there is none.
    fn payer_id(&self, catalogue: Dated<'_>) -> u32 {
        self.parties().get(self.payer(catalogue) - 1).map_or(0, |party| party.id)
    }

    /// Returns false if a payment was made by somebody who does not pay in the draft.
    pub(super) fn is_payer_in(&self, draft: &Self, payment: &Payment, catalogue: Dated<'_>) -> bool {
        let (members, payer) = (self.members(), self.claim_on(payment).payer);
        let (own, theirs) = (members.iter().find(|member| member.id == payer), draft.parties());
        payer != NOBODY
            && own.zip(theirs.get(draft.payer(catalogue) - 1)).is_none_or(|(own, other)| own.is_same(other))
    }

    /// Returns the entry that makes the claims follow the change from this case to `after`.
    pub(crate) fn claims_after(&self, after: &Self, context: &Context<'_>) -> Option<Event> {
        let (old, new) = (self.payments(), after.payments());
        let is_revived = self.is_void() && !after.is_void();
        let is_untouched = old == new
            && self.ledger().money.taken == after.ledger().money.taken
            && self.ledger().money.given == after.ledger().money.given
            && self.ledger().money.cancelled == after.ledger().money.cancelled
            && self.applicants == after.applicants;
        if !level::allows(context.level, level::CLAIMS) || is_untouched && !is_revived {
            return None;
        }
        let follow = |payment: &Payment| {
            let fresh = Claim {
                reference: payment.reference.clone(),
                standing: Standing::Claimed,
                claimed_ms: context.now_ms,
                payer: after.payer_id(context.dated()),
                reporter: Some(context.origin.principal.clone()),
                yielded: 0,
            };
            // The annulled case has given this share out of its granted money.
            if after.has_moved_share(payment) && !self.has_moved_share(payment) {
                let payer = if after.ledger().money.is_taken_from_other_payer { NOBODY } else { fresh.payer };
                return Claim { standing: Standing::Granted, payer, ..fresh };
            }
            let Some(was) = old.iter().find(|one| one.is_same(payment)) else {
                // This may be a former party's payment with a corrected reference, or the new party's own one.
                let mut replaced = old.iter().filter(|one| new.iter().all(|kept| !kept.is_same(one)));
                let is_unclear = replaced.any(|one| {
                    self.audience_of(one) != Audience::Payer && self.claim_on(one).payer != fresh.payer
                });
                return Claim { payer: if is_unclear { NOBODY } else { fresh.payer }, ..fresh };
            };
            let known = self.claim_on(was);
            let asks_more = after.kept_of(payment) > self.kept_of(was)
                || (&payment.reference, payment.total) != (&was.reference, was.total);
            let is_corrected =
                known.standing == Standing::Disputed && after.kept_of(payment) != self.kept_of(was);
            let (standing, claimed_ms) = if asks_more || is_corrected || is_revived {
                (Standing::Claimed, context.now_ms.max(known.claimed_ms + 1))
            } else {
                (known.standing, known.claimed_ms)
            };
            // The payer of an earlier payment is the present one, unless the parties have changed since.
            let has_former = self.members().iter().any(|member| member.is_former());
            Claim {
                standing,
                claimed_ms,
                payer: if known.payer == 0 && !has_former {
                    self.payer_id(context.dated())
                } else {
                    known.payer
                },
                reporter: if payment.share == was.share { known.reporter } else { fresh.reporter },
                yielded: if standing == Standing::Disputed { known.yielded } else { 0 },
                ..fresh
            }
        };
        let mut claims = Vec::from_iter(new.iter().map(follow));
        // A claim that a refund names stays behind those on the payments, whatever happens to its own one.
        for known in old.iter().map(|one| self.claim_on(one)).chain(self.ledger().claims.iter().cloned()) {
            let is_held = known.standing != Standing::Disputed || known.yielded > 0;
            let is_kept =
                claims.iter().any(|one| one.reference == known.reference && after.is_named_by_refund(one));
            if is_held && !is_kept && after.is_named_by_refund(&known) {
                claims.push(Claim { standing: Standing::Granted, yielded: 0, ..known });
            }
        }
        (claims != self.ledger().claims).then(|| Entry::Claims(claims).into())
    }

    /// Returns true if this case's claims go before those of another one, which is void and for the same party.
    fn takes_over(&self, other: &Self) -> bool {
        other.is_void() && self.shares_party_with(other)
    }

    /// Returns a time by which the case had this payment.
    fn recorded_ms(&self, payment: &Payment) -> i64 {
        match self.claim_on(payment).claimed_ms {
            // A payment may be recorded after the end, for the sake of its refund.
            0 => self
                .refunds()
                .map(|print| print.stamp.at_ms)
                .fold(self.ended_ms().unwrap_or(self.root.changed_ms), i64::max),
            claimed_ms => claimed_ms,
        }
    }

    /// Returns the payments of another case that may be this one's `own`. A receipt is not one that was recorded before its date.
    fn same_in(&self, own: &Payment, other: &Self) -> Vec<Payment> {
        let (own_receipts, own_ms) = (receipts(&own.reference), self.recorded_ms(own));
        let is_same = |theirs: &Payment| {
            let their_ms = other.recorded_ms(theirs);
            receipts(&theirs.reference).iter().any(|one| {
                own_receipts.iter().any(|mine| {
                    mine.is_same(one) && !mine.predates(own_ms, one) && !one.predates(their_ms, mine)
                })
            })
        };
        other.bound_payments().into_iter().filter(is_same).collect()
    }

    /// Returns how much of a payment this case holds against others. Money whose refund was applied for is gone in any case.
    fn held_of(&self, payment: &Payment, yields: bool, catalogue: Dated<'_>) -> u64 {
        let kept = self.kept_of(payment);
        let undisputed = if yields { 0 } else { kept - self.disputed_of(payment) };
        if undisputed == kept { kept } else { undisputed.max(kept.min(self.balance(catalogue).applied)) }
    }

    /// Returns by how much this case's share and what the others hold exceed a payment. A case may be void because its sum was
    /// mistyped, so all of it counts as excess until a case that is not void states the total.
    fn excess_of(&self, own: &Payment, others: &[Self], catalogue: Dated<'_>) -> u64 {
        let mut named = vec![(self, own.clone())];
        for other in others.iter().filter(|other| other.id != self.id) {
            named.extend(self.same_in(own, other).into_iter().map(|one| (other, one)));
        }
        let held = named[1..].iter().map(|(case, one)| case.held_of(one, false, catalogue));
        let claimed = held.fold(self.kept_of(own), u64::saturating_add);
        let is_confirmed = named.iter().any(|(case, one)| !case.is_void() && one.total > 0);
        let stated = named.iter().map(|(_, one)| one.total).filter(|total| is_confirmed && *total > 0).min();
        claimed.saturating_sub(stated.unwrap_or(0))
    }

    /// Plans that the void cases of this case's party give up what it needs of a payment. They can refund a confirmed rest.
    fn plan_yields(&self, own: &Payment, others: &[Self], catalogue: Dated<'_>) -> Plan {
        let holders = self.rivals_for(own, others, |other, payment| other.held_of(payment, false, catalogue));
        let (mut excess, mut plan) = (self.excess_of(own, others, catalogue), Plan::new());
        for void in holders.into_iter().filter(|other| self.takes_over(other)) {
            for theirs in self.same_in(own, void) {
                let free = void.held_of(&theirs, false, catalogue) - void.held_of(&theirs, true, catalogue);
                let part = excess.min(free);
                excess -= part;
                if part > 0 {
                    let (kopecks, applied) =
                        (void.disputed_of(&theirs) + part, void.balance(catalogue).applied);
                    plan.push(void.order(Command::Yield { reference: theirs.reference, applied, kopecks }));
                }
            }
        }
        plan
    }

    /// Returns the other cases together with which this one claims more of a payment than was paid. Of totals that disagree, the
    /// smallest counts. Without a total, only a batch may share a payment, and only until one of its cases has refunded its share.
    fn rivals_for<'a>(
        &self,
        own: &Payment,
        others: &'a [Self],
        held: impl Fn(&Self, &Payment) -> u64,
    ) -> Vec<&'a Self> {
        let (mut totals, mut claimed, mut sharers) = (vec![own.total], self.kept_of(own), Vec::new());
        for other in others.iter().filter(|other| other.id != self.id && self.kept_of(own) > 0) {
            for payment in &self.same_in(own, other) {
                let share = held(other, payment);
                if share > 0 {
                    claimed = claimed.saturating_add(share);
                    totals.push(payment.total);
                    sharers.push(other);
                }
            }
        }
        let claimed_ms = self.claim_on(own).claimed_ms;
        let had_refunded = |other: &Self| other.refunds().any(|print| print.stamp.at_ms < claimed_ms);
        match totals.into_iter().filter(|total| *total > 0).min() {
            Some(total) if claimed <= total => sharers.clear(),
            Some(_) => {}
            None => sharers.retain(|other| !self.shares_batch_with(other) || had_refunded(other)),
        }
        sharers
    }

    /// Returns the cases that do not leave this one its share of a payment.
    pub fn rivals<'a>(&self, own: &Payment, others: &'a [Self], catalogue: Dated<'_>) -> Vec<&'a Self> {
        self.rivals_for(own, others, |other, theirs| other.held_of(theirs, self.takes_over(other), catalogue))
    }

    fn verdicts(&self, claimants: &Claimants, catalogue: Dated<'_>) -> Vec<Verdict> {
        let judge = |payment: Payment| {
            let is_granted =
                !claimants.is_cut && self.rivals(&payment, &claimants.cases, catalogue).is_empty();
            let keeps_rest = !is_granted && !claimants.is_cut && self.is_void();
            Verdict {
                claimed_ms: self.claim_on(&payment).claimed_ms,
                is_granted,
                yielded: if keeps_rest { self.excess_of(&payment, &claimants.cases, catalogue) } else { 0 },
                reference: payment.reference,
            }
        };
        self.unjudged().into_iter().map(judge).collect()
    }

    /// Returns true if both cases recorded a payment below feature level 12, and the other one must give way: it was opened later,
    /// and none of its money has left.
    fn precedes(&self, other: &Self, own: &Payment, theirs: &Payment) -> bool {
        let opened = |case: &Self| (case.root.opened.as_ref().map(|stamp| stamp.at_ms), case.id.clone());
        [self.claim_on(own), other.claim_on(theirs)].iter().all(|claim| claim.standing == Standing::Earlier)
            && opened(self) < opened(other)
            && other.refunds().next().is_none()
            && other.ledger().money.given.is_empty()
    }

    /// Plans the disputes of the cases that this one [precedes](Self::precedes), and returns the claimants as they are afterwards.
    fn plan_precedence(&self, claimants: &Claimants, catalogue: Dated<'_>) -> (Plan, Claimants) {
        let (mut plan, mut rest) = (Plan::new(), claimants.clone());
        for own in self.unjudged() {
            for other in self.rivals(&own, &claimants.cases, catalogue) {
                for theirs in self.same_in(&own, other).iter().filter(|one| self.precedes(other, &own, one)) {
                    let verdict = Verdict {
                        reference: theirs.reference.clone(),
                        claimed_ms: other.claim_on(theirs).claimed_ms,
                        is_granted: false,
                        yielded: 0,
                    };
                    plan.push(other.order(Command::Judge(vec![verdict])));
                    let entry = other
                        .restated(&theirs.reference, |claim| Claim { standing: Standing::Disputed, ..claim });
                    for copy in rest.cases.iter_mut().filter(|copy| copy.id == other.id) {
                        entry.iter().for_each(|entry| copy.apply_entry(entry));
                    }
                }
            }
        }
        (plan, rest)
    }

    /// Plans the verdicts on the unjudged payments. `claimants` must have been read after this case. Other cases first give up what
    /// this one is granted, so that they cannot refund it.
    pub fn plan_verdicts(&self, claimants: &Claimants, catalogue: Dated<'_>) -> Plan {
        let (mut plan, claimants) = self.plan_precedence(claimants, catalogue);
        let verdicts = self.verdicts(&claimants, catalogue);
        for (own, _) in self.unjudged().iter().zip(&verdicts).filter(|(_, verdict)| verdict.is_granted) {
            plan.extend(self.plan_yields(own, &claimants.cases, catalogue));
        }
        plan.push(self.order(Command::Judge(verdicts)));
        plan
    }

    /// Plans that other cases claim their disputed shares of this case's payments again, where those fit now. The cases of a batch
    /// get their new shares one after the other, so the first may have been disputed by the old share of the next.
    pub fn plan_reclaims(&self, claimants: &Claimants, catalogue: Dated<'_>) -> Plan {
        let (own, mut plan) = (self.payments(), Plan::new());
        for other in claimants
            .cases
            .iter()
            .filter(|other| other.id != self.id && !other.is_blocked() && !claimants.is_cut)
        {
            let fits = |payment: &Payment| {
                let has_room = || match other.is_void() {
                    true => {
                        !self.is_void()
                            && other.excess_of(payment, &claimants.cases, catalogue)
                                < other.disputed_of(payment)
                    }
                    false => other.rivals(payment, &claimants.cases, catalogue).is_empty(),
                };
                other.claim_on(payment).standing == Standing::Disputed
                    && own.iter().any(|one| one.is_same(payment))
                    && has_room()
            };
            let reclaim = |payment: Payment| {
                other.order(Command::SettleDispute { reference: payment.reference, overrule: false })
            };
            plan.extend(other.payments().into_iter().filter(fits).map(reclaim));
        }
        plan
    }

    /// Returns the case as it would be after its verdicts. Readers use it for payments that have none, such as all below feature
    /// level 12.
    #[must_use]
    pub fn as_judged(mut self, claimants: &Claimants, catalogue: Dated<'_>, level: u32) -> Self {
        // A case can make another give way only where verdicts are stored.
        let after_precedence =
            level::allows(level, level::CLAIMS).then(|| self.plan_precedence(claimants, catalogue).1);
        let claimants = after_precedence.as_ref().unwrap_or(claimants);
        for Verdict { reference, is_granted, yielded, .. } in self.verdicts(claimants, catalogue) {
            let standing = if is_granted { Standing::Granted } else { Standing::Disputed };
            if let Some(entry) = self.restated(&reference, |claim| Claim { standing, yielded, ..claim }) {
                self.apply_entry(&entry);
            }
        }
        self
    }

    /// Returns the entry that changes the claim on a payment, if the case has that payment and anything changes.
    fn restated(&self, reference: &str, change: impl FnOnce(Claim) -> Claim) -> Option<Entry> {
        let known = self.claim_on(self.payments().iter().find(|one| one.reference == reference)?);
        Some(change(known.clone())).filter(|new| *new != known).map(Entry::Judged)
    }

    pub(super) fn judge(&self, verdicts: &[Verdict], context: &Context<'_>) -> Decision<Self> {
        let mut decision = nothing();
        for verdict in verdicts {
            let standing = if verdict.is_granted { Standing::Granted } else { Standing::Disputed };
            let entry = self.restated(&verdict.reference, |claim| {
                let applies = !claim.standing.is_judged() && claim.claimed_ms == verdict.claimed_ms;
                if applies { Claim { standing, yielded: verdict.yielded, ..claim } } else { claim }
            });
            decision.events.extend(entry.map(Event::from));
        }
        decision.reply = self.after(&decision, context).judged_reply(context.dated());
        decision
    }

    /// Returns the reply that says what the case's payments come to.
    pub fn judged_reply(&self, catalogue: Dated<'_>) -> Reply {
        Reply::Judged {
            fee: self.fee(catalogue),
            paid_kopecks: self.paid_kopecks(),
            is_disputed: self.has_claim(Standing::Disputed),
        }
    }

    pub(super) fn yield_payment(
        &self,
        reference: &str,
        (applied, kopecks): (u64, u64),
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if !self.is_void() || self.balance(context.dated()).applied != applied {
            return Err(changed());
        }
        // Of two cases that ask at once, each has counted what it could see.
        let known = self
            .payments()
            .iter()
            .find(|one| one.reference == reference)
            .map_or(0, |one| self.disputed_of(one));
        let entry = self.restated(reference, |claim| Claim {
            standing: Standing::Disputed,
            yielded: kopecks.max(known),
            ..claim
        });
        Ok(Decision { events: Vec::from_iter(entry.map(Event::from)), ..nothing() })
    }

    pub(super) fn settle_dispute(
        &self,
        reference: &str,
        overrule: bool,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if overrule {
            self.expect_head_for(("Зачесть спорный платёж", "overrule a dispute"), context)?;
        }
        let entry = self.restated(reference, |claim| match (claim.standing, overrule) {
            (Standing::Disputed, true) => Claim { standing: Standing::Granted, yielded: 0, ..claim },
            (Standing::Disputed, false) => Claim {
                standing: Standing::Claimed,
                claimed_ms: context.now_ms.max(claim.claimed_ms + 1),
                yielded: 0,
                ..claim
            },
            _ => claim,
        });
        let entry = entry.ok_or_else(|| {
            explained(
                PAYMENT_CONFLICT,
                "Спора об этом платеже в деле уже нет. Обновите страницу",
                "The case has no dispute about this payment: read it again",
            )
        })?;
        let mut decision = Decision { events: vec![entry.into()], ..nothing() };
        decision.reply = self.after(&decision, context).judged_reply(context.dated());
        Ok(decision)
    }

    /// Refuses a decision that relies on money without a verdict.
    pub(crate) fn expect_judged(
        &self,
        decision: &Decision<Self>,
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        let relies = |event: &Event| match event {
            Event::Printed(print) => {
                print.sheet.kopecks > 0 && self.prints().all(|own| own.number != print.number)
            }
            Event::Ledger(entry) if let Entry::Money(money) = &**entry => {
                sum(money.given.values().flatten()) > sum(self.ledger().money.given.values().flatten())
            }
            Event::Stepped(_) => self.state() == State::Draft && context.origin.principal.kind == "node",
            _ => false,
        };
        if level::allows(context.level, level::CLAIMS)
            && decision.events.iter().any(relies)
            && !self.unjudged().is_empty()
        {
            return Err(refuse(PAYMENT_UNJUDGED));
        }
        Ok(())
    }

    /// Refuses a refund while a payment is disputed and the case does not store that, as below feature level 12. The case would count
    /// the disputed money as refundable, and so could not refuse a second application for the same sum.
    pub(super) fn expect_no_unstored_dispute(
        &self,
        claimants: &Claimants,
        catalogue: Dated<'_>,
    ) -> Result<(), Refusal> {
        if self.verdicts(claimants, catalogue).iter().all(|verdict| verdict.is_granted) {
            return Ok(());
        }
        Err(not_due(
            "Один из платежей дела записан и в другом деле. Сначала уберите или исправьте его на вкладке «Пошлина»",
            "no payment that another case has too: remove or correct it first",
        ))
    }

    /// Refuses the change from this case to `after` if it would spend money whose refund another case has applied for. A conflict
    /// that the case already has does not stop a correction, but it stops the check of that payment.
    pub(super) fn expect_unrefunded(
        &self,
        after: &Self,
        others: &[Self],
        catalogue: Dated<'_>,
    ) -> Result<(), Refusal> {
        let old = self.payments();
        for payment in after.payments() {
            let was = old.iter().find(|one| one.is_same(&payment) && (one.checked || !payment.checked));
            let known = was.map(|was| self.rivals(was, others, catalogue)).unwrap_or_default();
            let is_refunded =
                |one: &&Self| one.refunds().next().is_some() && known.iter().all(|other| other.id != one.id);
            if after.rivals(&payment, others, catalogue).iter().any(is_refunded) {
                return Err(explained(
                    PAYMENT_CONFLICT,
                    "Этот платёж заявлен к возврату в другом деле. Чтобы его зачесть, руководитель отменяет то заявление. Если это другая квитанция, допишите к номеру её дату (здесь и в том деле), а если общая — впишите всю её сумму",
                    "Another case has applied for this payment's refund, which a head can cancel. If this is another receipt, add its date to the number in both cases. If it is a shared one, state its total",
                ));
            }
        }
        Ok(())
    }
}
