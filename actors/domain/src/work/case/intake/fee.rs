//! The fee of a case: the sum due, an exemption from it, and its payment.
//!
//! An unpaid fee never blocks acceptance, because the office may not demand proof of payment (210-ФЗ, article 7).

use crate::{
    case::{Case, Event, Lifecycle, Reply, State, check, decide::done, officer::is_done},
    catalogue::{Catalogue, Fee, Service},
    entity::{Context, Decision, Refusal},
    limits,
    refusal::{
        CASE_CLOSED, FEE_EXEMPTION_UNKNOWN, FEE_NONE, FEE_UNDERPAID, FEE_UNPAID, FIELD_INVALID, refuse,
    },
    typed,
    validators::expect_line,
};
use okno_application::rules::Requirements;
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

impl Case {
    /// Returns the state of the case's fee, or `None` if its service is free.
    pub fn fee(&self, catalogue: &Catalogue) -> Option<CaseFee> {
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

    /// Returns the part of the fee that no recorded payment covers.
    pub fn unpaid_kopecks(&self, catalogue: &Catalogue) -> u64 {
        self.fee(catalogue).map_or(0, |fee| fee.kopecks.saturating_sub(self.paid_kopecks()))
    }

    /// Returns the sum whose refund the payer may apply for: an overpayment, or all of it if the case was withdrawn.
    pub fn refundable_kopecks(&self, catalogue: &Catalogue) -> u64 {
        if self.paid_kopecks() == 0 {
            return 0;
        }
        let is_withdrawn = matches!(
            self.root.life,
            Lifecycle::Withdrawn { .. } | Lifecycle::Archived { after: State::Withdrawn }
        );
        let due = self.fee(catalogue).filter(|_| !is_withdrawn).map_or(0, |fee| fee.kopecks);
        self.paid_kopecks().saturating_sub(due)
    }

    fn fee_under(&self, service: &Service, needs: &Requirements) -> Option<CaseFee> {
        let none = FeeRecord::default();
        Some(Self::assess(service.details.fee.as_ref()?, needs, self.root.fee.as_deref().unwrap_or(&none)))
    }

    /// Calculates the sum due, and compares the record with it.
    fn assess(fee: &Fee, needs: &Requirements, record: &FeeRecord) -> CaseFee {
        let exemption = fee.exemptions.iter().find(|exemption| exemption.code == record.exemption);
        let kopecks = needs.fee(fee.kopecks, fee.legal_entity_kopecks, exemption.map(|one| one.kopecks));
        let status = match (kopecks, record.checked) {
            (0, _) => FeeStatus::Exempt,
            _ if record.paid_kopecks < kopecks => FeeStatus::Due,
            (_, true) => FeeStatus::Paid,
            (_, false) => FeeStatus::Unchecked,
        };
        let exemption = exemption.map(|exemption| exemption.code.clone()).unwrap_or_default();
        CaseFee { kopecks, exemption, status, reference: record.reference.clone() }
    }

    /// Returns the warning for a case that is accepted under `service` while its fee is due.
    pub(crate) fn fee_warning(&self, service: &Service, needs: &Requirements) -> Option<String> {
        self.fee_under(service, needs)
            .filter(|fee| fee.status == FeeStatus::Due)
            .map(|_| FEE_UNPAID.code.to_owned())
    }

    pub(crate) fn record_fee(
        &self,
        given: &FeeRecord,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if is_done(self.state()) {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        let service = self.fee(context.catalogue).and(self.service(context.catalogue));
        let (service, fee) = service
            .and_then(|service| Some((service, service.details.fee.as_ref()?)))
            .ok_or_else(|| refuse(FEE_NONE))?;
        expect_line("exemption", &given.exemption, limits::CODE_MAX)?;
        expect_line("reference", &given.reference, limits::CODE_MAX)?;
        let codes = || fee.exemptions.iter().map(|exemption| exemption.code.as_str());
        let exemption = match given.exemption.trim() {
            "" => "",
            code => typed::resolve(code, codes()).ok_or_else(|| {
                typed::with_known(refuse(FEE_EXEMPTION_UNKNOWN), "exemption", code, codes())
            })?,
        };
        let reference = given.reference.trim();
        if reference.is_empty() && given.paid_kopecks > 0 {
            return Err(refuse(FIELD_INVALID).with("reference", "the УИН or the number of the receipt"));
        }
        let record = FeeRecord {
            exemption: exemption.to_owned(),
            reference: reference.to_owned(),
            paid_kopecks: given.paid_kopecks,
            checked: given.checked && !reference.is_empty(),
        };
        let assessed = Self::assess(
            fee,
            &self.requirements_on(service, check::today(&self.root.office, context)),
            &record,
        );
        if !reference.is_empty() && assessed.status == FeeStatus::Due {
            return Err(refuse(FEE_UNDERPAID)
                .with("due_kopecks", assessed.kopecks.to_string())
                .with("paid_kopecks", record.paid_kopecks.to_string()));
        }
        let event = (self.root.fee.as_deref() != Some(&record)).then(|| Event::FeeRecorded(Box::new(record)));
        Ok(done(event.into_iter().collect(), Reply::FeeRecorded(assessed)))
    }
}
