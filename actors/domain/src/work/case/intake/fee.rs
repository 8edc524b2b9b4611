//! The fee of a case: the sum due, an exemption from it, and its payment.
//!
//! An unpaid fee never blocks acceptance, because the office may not demand proof of payment (210-ФЗ, article 7).

use crate::{
    case::{
        Case, Event, Reply, State,
        amend::explained,
        check,
        decide::done,
        ledger::{
            claims::Standing,
            money::{Payment, PaymentChange},
        },
        officer::is_done,
    },
    catalogue::{Dated, Fee, FeePayee, Service},
    entity::{Context, Decision, Refusal},
    limits,
    refusal::{
        CASE_CLOSED, FEE_EXEMPTION_UNKNOWN, FEE_NONE, FEE_UNDERPAID, FEE_UNPAID, FIELD_INVALID,
        PAYMENT_CONFLICT, refuse,
    },
    typed,
    validators::expect_line,
};
use okno_application::{
    payee::Destination,
    rules::{HIGH_VALUE, Requirements},
};
use serde::{Deserialize, Serialize};

/// What an officer recorded about the fee. The default records nothing.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FeeRecord {
    /// The code of one of the fee's exemptions, or empty.
    pub exemption: String,
    /// The payment's УИН or the number of its receipt. It is empty if nothing was paid.
    pub reference: String,
    pub paid_kopecks: u64,
    /// True if the officer has checked the payment, which is impossible in an offline office.
    pub checked: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FeeStatus {
    /// No payment is recorded, or it does not cover the sum due.
    Due,
    /// An exemption leaves nothing to pay.
    Exempt,
    Paid,
    /// A payment is recorded, but nobody has checked it.
    Unchecked,
    /// The case was imported, and nothing has been recorded since.
    Unknown,
    /// The flat sum does not apply, and no clerk has entered the right one.
    Unassessed,
}

/// The state of a case's fee.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseFee {
    /// The sum due after any exemption.
    pub kopecks: u64,
    pub exemption: String,
    pub status: FeeStatus,
    pub reference: String,
}

impl Fee {
    /// Returns the code of a typed exemption, or an empty text for none.
    pub(crate) fn exemption(&self, typed: &str) -> Result<&str, Refusal> {
        expect_line("exemption", typed, limits::CODE_MAX)?;
        let codes = || self.exemptions.iter().map(|exemption| exemption.code.as_str());
        match typed.trim() {
            "" => Ok(""),
            code => typed::resolve(code, codes())
                .ok_or_else(|| typed::with_known(refuse(FEE_EXEMPTION_UNKNOWN), "exemption", code, codes())),
        }
    }
}

impl Case {
    /// Returns the state of the case's fee, or `None` if its service is free.
    pub fn fee(&self, catalogue: Dated<'_>) -> Option<CaseFee> {
        // A case from below feature level 9 does not owe a fee that was entered after its acceptance.
        let service =
            self.service(catalogue).filter(|_| self.root.edition.is_some() || self.root.due.is_none())?;
        service.details.fee.as_ref()?;
        let is_unknown = |fee: &CaseFee| {
            fee.status == FeeStatus::Due && self.imported.is_some() && self.root.fee.is_none()
        };
        self.fee_under(service, &self.requirements(service))
            .map(|fee| if is_unknown(&fee) { CaseFee { status: FeeStatus::Unknown, ..fee } } else { fee })
    }

    /// Returns the sum that was paid.
    pub fn paid_kopecks(&self) -> u64 {
        self.root.fee.as_ref().map_or(0, |record| record.paid_kopecks)
    }

    fn fee_under(&self, service: &Service, needs: &Requirements) -> Option<CaseFee> {
        let none = FeeRecord::default();
        let record = self.root.fee.as_deref().unwrap_or(&none);
        Some(self.assess(service.details.fee.as_ref()?, needs, record, self.disputed_kopecks()))
    }

    /// Calculates the sum due, and compares the record with it.
    fn assess(&self, fee: &Fee, needs: &Requirements, record: &FeeRecord, disputed: u64) -> CaseFee {
        let exemption = fee.exemptions.iter().find(|exemption| exemption.code == record.exemption);
        let (left, fact) = (exemption.map(|one| one.kopecks), self.value_fact());
        let assessed = self.ledger().money.assessed.as_ref().filter(|(basis, _)| basis == fact);
        let is_unassessed = assessed.is_none() && !fact.is_empty() && left != Some(0);
        let kopecks = match assessed {
            Some((_, full)) => left.map_or(*full, |left| left.min(*full)),
            None if is_unassessed => 0,
            None => needs.fee(fee.kopecks, fee.legal_entity_kopecks, left),
        };
        let applied: u64 =
            self.refunds().filter(|_| !self.is_withdrawn()).map(|print| print.sheet.kopecks).sum();
        let status = match (kopecks, record.checked) {
            _ if is_unassessed => FeeStatus::Unassessed,
            (0, _) => FeeStatus::Exempt,
            _ if record.paid_kopecks.saturating_sub(applied).saturating_sub(disputed) < kopecks => {
                FeeStatus::Due
            }
            (_, true) => FeeStatus::Paid,
            (_, false) => FeeStatus::Unchecked,
        };
        let exemption = exemption.map(|exemption| exemption.code.clone()).unwrap_or_default();
        CaseFee { kopecks, exemption, status, reference: record.reference.clone() }
    }

    /// Returns the warning for a case that is accepted under `service` while its fee is due.
    pub(crate) fn fee_warning(&self, service: &Service, needs: &Requirements) -> Option<String> {
        self.fee_under(service, needs)
            .filter(|fee| matches!(fee.status, FeeStatus::Due | FeeStatus::Unassessed))
            .map(|_| FEE_UNPAID.code.to_owned())
    }

    /// Returns the fact which says that the flat fee does not apply, or an empty text.
    pub(crate) fn value_fact(&self) -> &str {
        self.answers()
            .and_then(|own| own.notes.facts.iter().find(|fact| fact.starts_with(HIGH_VALUE)))
            .map_or("", String::as_str)
    }

    /// Returns the fee towards which payments are recorded. A draft's payment may follow the slip of an earlier edition, although the
    /// service has become free.
    pub(crate) fn listed_fee<'a>(&self, catalogue: Dated<'a>) -> Result<(&'a Service, &'a Fee), Refusal> {
        let present = self.fee(catalogue).and(self.service(catalogue));
        let earlier = || self.stored_service(catalogue.catalogue).filter(|_| self.state() == State::Draft);
        present
            .or_else(earlier)
            .and_then(|service| Some((service, service.details.fee.as_ref()?)))
            .ok_or_else(|| refuse(FEE_NONE))
    }

    /// Returns the bank details for a payment that is made today. Unlike the sum, they follow the edition in force.
    pub fn payee<'a>(&self, catalogue: Dated<'a>) -> Option<&'a FeePayee> {
        let editions = [catalogue.in_force(&self.root.office, &self.root.service), self.service(catalogue)];
        editions.into_iter().flatten().find_map(|service| service.details.fee.as_ref()?.payee.as_ref())
    }

    /// Returns where a slip of this time sent the money. Without a slip, the case's own edition says it.
    pub(crate) fn destination<'a>(
        &self,
        catalogue: Dated<'a>,
        slip_ms: Option<i64>,
    ) -> Option<Destination<'a>> {
        // Ignored: a case without a fee has no payee.
        let (service, fee) = self.listed_fee(catalogue).ok()?;
        let payee = match slip_ms {
            Some(now_ms) => self.payee(Dated { now_ms, ..catalogue }),
            None => fee.payee.as_ref(),
        };
        let inn_and_kbk = payee.map(|payee| (&*payee.inn, &*payee.kbk));
        Some(Destination { authority: &service.authority, inn_and_kbk })
    }

    /// Returns the payment of a record that is too small to replace the others, but covers the unpaid rest or repeats one of them.
    pub(crate) fn top_up(&self, given: &FeeRecord, catalogue: Dated<'_>) -> Option<Payment> {
        let (fee, payments, balance) = (self.fee(catalogue)?, self.payments(), self.balance(catalogue));
        let new = Payment {
            reference: given.reference.trim().to_owned(),
            share: given.paid_kopecks,
            total: 0,
            checked: given.checked,
        };
        let fits = match payments.iter().find(|own| own.is_same(&new)) {
            Some(own) => payments.len() > 1 && own.share == new.share,
            None => (1..=new.share).contains(&balance.unpaid),
        };
        (fits && new.share < fee.kopecks + balance.applied && given.exemption == fee.exemption).then_some(new)
    }

    /// Returns true if the caller's record may take the place of this payment. Without a known reporter, a payment that the ledger
    /// lists counts as a clerk's.
    fn may_replace(&self, payment: &Payment, context: &Context<'_>) -> bool {
        let by = &context.origin.principal;
        by.kind == "operator"
            || match self.claim_on(payment).reporter {
                Some(reporter) => reporter == *by,
                None => self.ledger().money.payments.iter().all(|own| own.reference != payment.reference),
            }
    }

    pub(crate) fn record_fee(
        &self,
        given: &FeeRecord,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if is_done(self.state()) {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        let (service, fee) = self.listed_fee(context.dated())?;
        let (exemption, reference) = (fee.exemption(&given.exemption)?, given.reference.trim());
        if self.root.fee.as_ref().is_none_or(|own| own.reference != reference) {
            expect_line("reference", &given.reference, limits::CODE_MAX)?;
        }
        // An outside system replaces only what it has reported itself.
        let (own, foreign): (Vec<_>, Vec<_>) =
            self.payments().into_iter().partition(|one| self.may_replace(one, context));
        if !foreign.is_empty() && self.top_up(given, context.dated()).is_none() {
            let payment = Payment {
                reference: reference.to_owned(),
                share: given.paid_kopecks,
                total: 0,
                checked: false,
            };
            let counts =
                |one: &&Payment| !one.is_same(&payment) && self.claim_on(one).standing != Standing::Disputed;
            let (others, due) = (
                foreign.iter().filter(counts).map(|one| one.share).sum::<u64>(),
                self.fee(context.dated()).map_or(0, |fee| fee.kopecks),
            );
            // It may be the same money under another reference, which must not become refundable.
            if others >= due && foreign.iter().all(|one| !one.is_same(&payment)) {
                return Err(explained(
                    PAYMENT_CONFLICT,
                    "Оплата уже записана в деле. Второй платёж записывает специалист",
                    "The case has its payment already. An officer records a second one",
                ));
            }
            if others.saturating_add(payment.share) < due {
                return Err(refuse(FEE_UNDERPAID)
                    .with("due_kopecks", due.to_string())
                    .with("paid_kopecks", payment.share.to_string()));
            }
            let replaces = Vec::from_iter(own.iter().map(|one| one.reference.as_str())).join(", ");
            return self.pay(&PaymentChange { payment, replaces, ..PaymentChange::default() }, context);
        }
        if let Some(payment) = self.top_up(given, context.dated()) {
            return self.pay(&PaymentChange { payment, ..PaymentChange::default() }, context);
        }
        self.expect_covered(given.paid_kopecks)?;
        if reference.is_empty() && given.paid_kopecks > 0 {
            return Err(refuse(FIELD_INVALID).with("reference", "the УИН or the number of the receipt"));
        }
        let record = FeeRecord {
            exemption: exemption.to_owned(),
            reference: reference.to_owned(),
            paid_kopecks: given.paid_kopecks,
            checked: given.checked && !reference.is_empty(),
        };
        let today = check::today(&self.root.office, context);
        let under =
            |service: &Service, fee| self.assess(fee, &self.requirements_on(service, today), &record, 0);
        let assessed = under(service, fee);
        // A sum that was right for the draft's earlier edition is a part payment.
        let was_enough = self.stored_service(context.catalogue).is_some_and(|earlier| {
            earlier.details.fee.as_ref().is_some_and(|fee| under(earlier, fee).status != FeeStatus::Due)
        });
        if !reference.is_empty() && assessed.status == FeeStatus::Due && !was_enough {
            return Err(refuse(FEE_UNDERPAID)
                .with("due_kopecks", assessed.kopecks.to_string())
                .with("paid_kopecks", record.paid_kopecks.to_string()));
        }
        let event = (self.root.fee.as_deref() != Some(&record)).then(|| Event::FeeRecorded(Box::new(record)));
        Ok(done(event.into_iter().collect(), Reply::FeeRecorded(assessed)))
    }
}
