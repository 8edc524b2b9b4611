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
    case::{Case, Event, Reply, State, amend::explained},
    catalogue::Dated,
    entity::{Context, Decision, Principal, Refusal},
    level,
    mutants::{self, Fault},
    refusal::{PAYMENT_CONFLICT, PAYMENT_UNJUDGED, refuse},
};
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
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    pub reference: String,
    pub claimed_ms: i64,
    pub is_granted: bool,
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
        })
    }

    /// Returns true if a payment has this standing, which must be another than [`Standing::Earlier`].
    pub fn has_claim(&self, standing: Standing) -> bool {
        self.ledger().claims.iter().any(|claim| claim.standing == standing)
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
        let disputed =
            self.payments().into_iter().filter(|one| self.claim_on(one).standing == Standing::Disputed);
        disputed.map(|one| self.kept_of(&one)).fold(0, u64::saturating_add)
    }

    /// Returns true for a mistaken case or an abandoned draft. Another case may take its money until it refunds that.
    pub(super) fn is_void(&self) -> bool {
        self.is_annulled() || self.is_withdrawn() && self.root.due.is_none()
    }

    fn has_moved_share(&self, payment: &Payment) -> bool {
        self.ledger().money.taken.iter().any(|(_, references)| references.contains(&payment.reference))
    }

    /// Returns the id of the party that pays now, or 0 if there is none.
    fn payer_id(&self, catalogue: Dated<'_>) -> u32 {
        self.parties().get(self.payer(catalogue) - 1).map_or(0, |party| party.id)
    }

    /// Returns the entry that makes the claims follow the change from this case to `after`.
    pub(crate) fn claims_after(&self, after: &Self, context: &Context<'_>) -> Option<Event> {
        let (old, new) = (self.payments(), after.payments());
        let is_revived = self.is_void() && !after.is_void();
        let is_untouched = old == new
            && self.ledger().money.taken == after.ledger().money.taken
            && self.ledger().money.given == after.ledger().money.given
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
            };
            // The annulled case has given this share out of its granted money.
            if after.has_moved_share(payment) && !self.has_moved_share(payment) {
                return Claim { standing: Standing::Granted, ..fresh };
            }
            let Some(was) = old.iter().find(|one| one.is_same(payment)) else { return fresh };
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
                ..fresh
            }
        };
        let claims = Vec::from_iter(new.iter().map(follow));
        (claims != self.ledger().claims).then(|| Entry::Claims(claims).into())
    }

    /// Returns how much of a payment this case holds against others. Money whose refund was applied for is gone in any case.
    fn held_of(&self, payment: &Payment, yields_if_void: bool, catalogue: Dated<'_>) -> u64 {
        let is_disputed = self.claim_on(payment).standing == Standing::Disputed;
        if is_disputed || yields_if_void && self.is_void() {
            self.kept_of(payment).min(self.balance(catalogue).applied)
        } else {
            self.kept_of(payment)
        }
    }

    /// Returns the other cases together with which this one claims more of a payment than was paid. Without a total, only a batch
    /// may share one.
    fn rivals_for<'a>(
        &self,
        own: &Payment,
        others: &'a [Self],
        held: impl Fn(&Self, &Payment) -> u64,
    ) -> Vec<&'a Self> {
        let (mut total, mut claimed, mut sharers) = (own.total, self.kept_of(own), Vec::new());
        for other in others.iter().filter(|other| other.id != self.id && self.kept_of(own) > 0) {
            for payment in other.payments().iter().filter(|one| one.is_same(own)) {
                let share = held(other, payment);
                (total, claimed) = (total.max(payment.total), claimed.saturating_add(share));
                sharers.extend((share > 0).then_some(other));
            }
        }
        sharers.retain(|other| claimed > total && (total > 0 || !self.shares_batch_with(other)));
        sharers
    }

    /// Returns the cases that do not leave this one its share of a payment.
    pub fn rivals<'a>(&self, own: &Payment, others: &'a [Self], catalogue: Dated<'_>) -> Vec<&'a Self> {
        self.rivals_for(own, others, |other, payment| other.held_of(payment, true, catalogue))
    }

    fn verdicts(&self, claimants: &Claimants, catalogue: Dated<'_>) -> Vec<Verdict> {
        let judge = |payment: Payment| Verdict {
            claimed_ms: self.claim_on(&payment).claimed_ms,
            is_granted: !claimants.is_cut && self.rivals(&payment, &claimants.cases, catalogue).is_empty(),
            reference: payment.reference,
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

    /// Plans the verdicts on the unjudged payments. `claimants` must have been read after this case. Other cases first give up what
    /// this one is granted, so that they cannot refund it.
    pub fn plan_verdicts(&self, claimants: &Claimants, catalogue: Dated<'_>) -> Plan {
        let (mut plan, mut rest) = (Plan::new(), claimants.clone());
        for own in self.unjudged() {
            for other in self.rivals(&own, &claimants.cases, catalogue) {
                for theirs in
                    other.payments().iter().filter(|one| one.is_same(&own) && self.precedes(other, &own, one))
                {
                    let verdict = Verdict {
                        reference: theirs.reference.clone(),
                        claimed_ms: other.claim_on(theirs).claimed_ms,
                        is_granted: false,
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
        let (claimants, verdicts) = (&rest, self.verdicts(&rest, catalogue));
        for (own, _) in self.unjudged().iter().zip(&verdicts).filter(|(_, verdict)| verdict.is_granted) {
            let holders = self
                .rivals_for(own, &claimants.cases, |other, payment| other.held_of(payment, false, catalogue));
            for void in holders.into_iter().filter(|other| other.is_void()) {
                let applied = void.balance(catalogue).applied;
                let taken = void.payments().into_iter().filter(|one| one.is_same(own));
                plan.extend(
                    taken.map(|one| void.order(Command::Yield { reference: one.reference, applied })),
                );
            }
        }
        plan.push(self.order(Command::Judge(verdicts)));
        plan
    }

    /// Plans that other cases claim their disputed shares of this case's payments again, where those fit now. The cases of a batch
    /// get their new shares one after the other, so the first may have been disputed by the old share of the next.
    pub fn plan_reclaims(&self, claimants: &Claimants, catalogue: Dated<'_>) -> Plan {
        let (own, mut plan) = (self.payments(), Plan::new());
        for other in claimants.cases.iter().filter(|other| {
            other.id != self.id && !other.is_void() && !other.is_blocked() && !claimants.is_cut
        }) {
            let fits = |payment: &Payment| {
                other.claim_on(payment).standing == Standing::Disputed
                    && own.iter().any(|one| one.is_same(payment))
                    && other.rivals(payment, &claimants.cases, catalogue).is_empty()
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
    pub fn as_judged(mut self, claimants: &Claimants, catalogue: Dated<'_>) -> Self {
        for Verdict { reference, is_granted, .. } in self.verdicts(claimants, catalogue) {
            let standing = if is_granted { Standing::Granted } else { Standing::Disputed };
            if let Some(entry) = self.restated(&reference, |claim| Claim { standing, ..claim }) {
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
                if applies { Claim { standing, ..claim } } else { claim }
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
        applied: u64,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if !self.is_void() || self.balance(context.dated()).applied != applied {
            return Err(changed());
        }
        let entry = self.restated(reference, |claim| Claim { standing: Standing::Disputed, ..claim });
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
            (Standing::Disputed, true) => Claim { standing: Standing::Granted, ..claim },
            (Standing::Disputed, false) => Claim {
                standing: Standing::Claimed,
                claimed_ms: context.now_ms.max(claim.claimed_ms + 1),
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
                    "Этот платёж заявлен к возврату в другом деле. Чтобы его зачесть, руководитель отменяет то заявление. Если это другая квитанция, допишите к номеру её дату",
                    "Another case has applied for this payment's refund, which a head can cancel. If this is another receipt, add its date to the number",
                ));
            }
        }
        Ok(())
    }
}
