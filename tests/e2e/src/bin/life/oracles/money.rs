//! Sums match the test's own ledger of what the bank got, and of the refunds that visitors were promised.
//!
//! A reference stands for one receipt, however often it is typed. Cases may spend it, offer it for a refund or promise it back only
//! once between them. An erased case leaves the ledger, because Okno must forget its payments too.

use super::{facts::value_after, state};
use crate::{centre::Centre, typing::sum_field};
use okno_application::kopecks;
use okno_client::v1::{self, CaseState, FeeStatus};
use okno_e2e::pages::Form;
use std::collections::{BTreeMap, BTreeSet};

/// What people have said about one reference, in kopecks.
#[derive(Default)]
struct Receipt {
    /// Each sum that was entered for a case or a batch.
    shares: Vec<u64>,
    /// The largest sum that was entered as the whole payment.
    total: u64,
    /// The sum of the other receipts with this number, for which a head has vouched.
    namesakes: u64,
}

impl Receipt {
    /// Returns what the bank got. Entering the receipt again adds nothing, unless it is a share of a stated total.
    fn kopecks(&self) -> u64 {
        let whole = self.shares.iter().fold(self.total, |whole, share| whole.max(*share));
        whole.min(self.shares.iter().sum()) + self.namesakes
    }
}

#[derive(Default)]
pub struct Ledger {
    receipts: BTreeMap<String, Receipt>,
    /// The reference that was entered last.
    last: Option<String>,
    /// The sum of each printed application for a refund that stands, by its case and its number.
    refunds: BTreeMap<(String, u32), u64>,
    /// The sum of the last printed slip, which a reception takes for an empty one.
    slip: u64,
    /// The references that a clerk has overwritten in a reception, which stores that only with a later form.
    overwritten: Vec<String>,
}

fn fee(case: &v1::Case) -> v1::CaseFee {
    case.fee.clone().unwrap_or_default()
}

fn refundable(case: &v1::Case) -> u64 {
    case.obligations.as_ref().map_or(0, |owed| owed.refundable_kopecks)
}

/// Returns the sum of a case's shares with these references.
fn shares(case: &v1::Case, is_meant: impl Fn(&str) -> bool) -> u64 {
    let payments = case.ledger.iter().flat_map(|ledger| &ledger.payments);
    payments.filter(|one| is_meant(&one.reference)).map(|one| one.paid_kopecks).sum()
}

/// Returns the sum of the shares that other cases hold, which counts as unpaid.
pub fn disputed(case: &v1::Case) -> u64 {
    let disputes = Vec::from_iter(case.ledger.iter().flat_map(|ledger| &ledger.disputes));
    shares(case, |reference| disputes.iter().any(|one| one.reference == reference))
}

/// Returns what a case has used for its fee. That is what it no longer asks for, or else what it does not account for otherwise.
fn spent(case: &v1::Case) -> u64 {
    let (fee, ledger) = (fee(case), case.ledger.clone().unwrap_or_default());
    if case.annulled
        || case.acceptance_refused
        || case.steps.iter().any(|step| step.to() == CaseState::Withdrawn)
    {
        return 0;
    }
    let covered = match (fee.status(), case.obligations.as_ref().map_or(0, |owed| owed.unpaid_kopecks)) {
        (FeeStatus::Paid | FeeStatus::Unchecked, _) => fee.kopecks,
        (FeeStatus::Due, unpaid @ 1..) => fee.kopecks.saturating_sub(unpaid),
        _ => 0,
    };
    let elsewhere = refundable(case) + ledger.applied_kopecks + ledger.moved_kopecks + disputed(case);
    covered.max(fee.paid_kopecks.saturating_sub(elsewhere))
}

impl Ledger {
    /// Returns a reference for one of [`crate::typing::REFERENCES`].
    pub fn reference(&self, centre: &mut Centre, choice: &str, cases: &[v1::Case]) -> String {
        centre.serial += 1;
        let known = match choice {
            "?shared" => self.last.as_deref(),
            "?oldest" => cases.iter().find_map(|case| self.references(case).first().copied()),
            _ => None,
        };
        match known {
            Some(reference) => reference.to_owned(),
            None if choice == "?long" => format!("1{:031}", centre.serial),
            None => format!("7{:07}", centre.serial),
        }
    }

    /// Returns the known references that a case names.
    fn references(&self, case: &v1::Case) -> BTreeSet<&str> {
        let named = fee(case).reference;
        self.receipts.keys().map(String::as_str).filter(|reference| named.contains(reference)).collect()
    }

    pub fn note_payment(&mut self, reference: &str, kopecks: u64) {
        if !reference.is_empty() {
            self.receipts.entry(reference.to_owned()).or_default().shares.push(kopecks);
            self.last = Some(reference.to_owned());
        }
    }

    /// Notes what a form that succeeded has said about money. `cases` are as they were before it.
    pub fn note_form(&mut self, blank: &Form, typed: &Form, cases: &[v1::Case]) {
        let value = |form: &Form, name: &str| {
            form.controls.iter().find(|one| one.name == name).map(|one| one.value.clone())
        };
        let sum = |name: &str| value(typed, name).and_then(|sum| kopecks(&sum));
        let path = typed.action.path();
        self.refunds.retain(|(case, print), _| {
            !path.ends_with(&format!("{case}/fee/cancel-refund"))
                || value(typed, "print") != Some(print.to_string())
        });
        if let Some(case) = cases.iter().find(|case| path.ends_with(&format!("{}/fee/dispute", case.case_id)))
            && let (Some(reference), Some(_)) = (value(typed, "reference"), value(typed, "overrule"))
        {
            let share = shares(case, |own| own == reference);
            self.receipts.entry(reference).or_default().namesakes += share;
        }
        self.overwritten.extend(
            value(blank, "fee_reference").filter(|old| value(typed, "fee_reference").as_ref() != Some(old)),
        );
        for field in &typed.controls {
            let Some(paid) = sum_field(typed, &field.name) else { continue };
            if [&paid, &field.name].iter().any(|name| value(blank, name) != value(typed, name)) {
                self.note_payment(&field.value, sum(&paid).unwrap_or(self.slip));
            }
            if let Some(receipt) = self.receipts.get_mut(&field.value) {
                receipt.total = receipt.total.max(sum("total").unwrap_or(0));
            }
        }
    }

    pub fn note_slip(&mut self, text: &str) {
        self.slip = value_after(text, "К оплате").and_then(|sum| kopecks(&sum)).unwrap_or(self.slip);
    }

    /// Notes a fresh printout of a case. If it applies for a refund, returns the invariants that this breaks.
    pub fn note_refund(&mut self, text: &str, case: &v1::Case, cases: &[v1::Case]) -> Option<Vec<String>> {
        let sum = value_after(text, "Прошу вернуть").and_then(|sum| kopecks(&sum))?;
        let ledger = case.ledger.clone().unwrap_or_default();
        // A second tab gets the same application again.
        self.refunds.insert((case.case_id.clone(), ledger.refunds.last().copied().unwrap_or(0)), sum);
        let mut broken = self.overdrawn(cases);
        if self.promised(case) != ledger.applied_kopecks {
            broken.push("a case's refunded sum differs from its printed refunds".into());
        }
        if !self.references(case).iter().any(|reference| text.contains(reference)) {
            broken.push("a printed refund names no payment of its case".into());
        }
        Some(broken)
    }

    /// Returns the sum of a case's printed refunds.
    fn promised(&self, case: &v1::Case) -> u64 {
        self.refunds.iter().filter(|((id, _), _)| *id == case.case_id).map(|(_, sum)| sum).sum()
    }

    /// Groups the cases that are linked by common references. Each group comes with its references.
    fn groups<'a>(&self, cases: &'a [v1::Case]) -> Vec<(BTreeSet<&str>, Vec<&'a v1::Case>)> {
        let mut groups = Vec::<(BTreeSet<&str>, Vec<&v1::Case>)>::new();
        for case in cases.iter().filter(|case| !case.service.is_empty()) {
            let own = self.references(case);
            let mut joined = (own.clone(), vec![case]);
            for (references, members) in
                groups.extract_if(.., |(references, _)| !references.is_disjoint(&own))
            {
                joined.0.extend(references);
                joined.1.extend(members);
            }
            groups.push(joined);
        }
        groups
    }

    /// Compares what cases do with their receipts with what the bank got for them.
    fn overdrawn(&self, cases: &[v1::Case]) -> Vec<String> {
        let judge = |(references, cases): (BTreeSet<&str>, Vec<&v1::Case>)| {
            let got: u64 = references.iter().map(|reference| self.receipts[*reference].kopecks()).sum();
            let total = |of: &dyn Fn(&v1::Case) -> u64| cases.iter().map(|case| of(case)).sum::<u64>();
            let (spent, printed) = (total(&spent), total(&|case| self.promised(case)));
            if spent > got {
                Some("more is spent than the bank got".to_owned())
            } else if printed > got {
                Some("printed refunds exceed what the bank got".into())
            } else if spent + printed > got {
                Some("a sum is both spent and in a printed refund".into())
            } else if spent + printed + total(&refundable) > got {
                let case = cases.iter().find(|case| refundable(case) > 0)?;
                Some(format!("more is refundable than is left ({})", state(case)))
            } else {
                None
            }
        };
        self.groups(cases).into_iter().filter_map(judge).collect()
    }

    /// Tells whether several cases name one receipt.
    pub fn is_reused(&self, cases: &[v1::Case]) -> bool {
        self.groups(cases).iter().any(|(_, cases)| cases.len() > 1)
    }

    pub fn check(&self, before: &[v1::Case], cases: &[v1::Case], shown: Option<&Form>) -> Vec<String> {
        let mut broken = self.overdrawn(cases);
        let names = |cases: &[v1::Case], reference: &str| {
            cases.iter().any(|case| fee(case).reference.contains(reference))
        };
        let is_erased = cases.iter().any(|case| case.service.is_empty());
        for reference in self.receipts.keys() {
            let was_shown = shown.is_some_and(|form| {
                form.controls.iter().any(|one| one.usable && one.value.contains(reference))
            });
            if names(before, reference)
                && !names(cases, reference)
                && !was_shown
                && !self.overwritten.contains(reference)
                && !is_erased
            {
                broken.push("a payment is lost by somebody who did not see it".to_owned());
            }
        }
        // A payment that has shares, or that several cases name, is covered by the totals.
        if let [case] = cases {
            let sums =
                Vec::from_iter(self.references(case).into_iter().flat_map(|own| &self.receipts[own].shares));
            let is_whole = sums.len() == fee(case).reference.split(',').count();
            if is_whole && sums.into_iter().sum::<u64>() != fee(case).paid_kopecks {
                broken.push("a case's paid sum differs from its payments".into());
            }
        }
        broken
    }
}
