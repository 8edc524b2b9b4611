//! Sums match the test's own ledger of what visitors paid and were promised back.

use super::{facts::value_after, state};
use crate::{centre::Centre, typing::sum_field};
use okno_application::kopecks;
use okno_client::v1::{self, CaseState};
use okno_e2e::pages::Form;
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Ledger {
    /// The reference and the sum of each payment, or share of one, that Okno has accepted.
    payments: Vec<(String, u64)>,
    /// The sum in the last application for a refund that each case printed.
    refunds: BTreeMap<String, u64>,
    /// The sum of the last printed slip, which a reception takes for an empty one.
    slip: u64,
    /// The references that a clerk has overwritten in a reception, which stores that only with a later form.
    overwritten: Vec<String>,
}

fn fee(case: &v1::Case) -> v1::CaseFee {
    case.fee.clone().unwrap_or_default()
}

impl Ledger {
    /// Returns a reference for one of [`crate::typing::REFERENCES`].
    pub fn reference(&self, centre: &mut Centre, choice: &str) -> String {
        centre.serial += 1;
        match (choice, self.payments.last()) {
            ("?shared", Some((reference, _))) => reference.clone(),
            ("?long", _) => format!("1{:031}", centre.serial),
            _ => format!("7{:07}", centre.serial),
        }
    }

    pub fn note_payment(&mut self, reference: &str, kopecks: u64) {
        self.payments.push((reference.to_owned(), kopecks));
    }

    /// Notes the payments that were typed into a form.
    pub fn note_form(&mut self, blank: &Form, typed: &Form) {
        let value = |form: &Form, name: &str| {
            form.controls.iter().find(|one| one.name == name).map(|one| one.value.clone())
        };
        self.refunds.retain(|case, _| !typed.action.path().ends_with(&format!("{case}/fee/cancel-refund")));
        self.overwritten.extend(
            value(blank, "fee_reference").filter(|old| value(typed, "fee_reference").as_ref() != Some(old)),
        );
        for field in &typed.controls {
            if let Some(paid) = sum_field(typed, &field.name).filter(|paid| {
                [paid, &field.name].iter().any(|name| value(blank, name) != value(typed, name))
            }) {
                self.note_payment(
                    &field.value,
                    value(typed, &paid).and_then(|sum| kopecks(&sum)).unwrap_or(self.slip),
                );
            }
        }
    }

    pub fn note_slip(&mut self, text: &str) {
        self.slip = value_after(text, "К оплате").and_then(|sum| kopecks(&sum)).unwrap_or(self.slip);
    }

    pub fn note_printout(&mut self, text: &str, case: &v1::Case) {
        if let Some(sum) = value_after(text, "Прошу вернуть").and_then(|sum| kopecks(&sum)) {
            self.refunds.insert(case.case_id.clone(), sum);
        }
    }

    pub fn check(&self, before: &[v1::Case], cases: &[v1::Case], shown: Option<&Form>) -> Vec<String> {
        let mut broken = Vec::new();
        let names = |cases: &[v1::Case], reference: &str| {
            cases.iter().any(|case| fee(case).reference.contains(reference))
        };
        let is_erased = cases.iter().any(|case| case.service.is_empty());
        for (reference, _) in &self.payments {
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
        let paid: u64 = self.payments.iter().map(|(_, sum)| sum).sum();
        let served = cases.iter().filter(|case| {
            !case.annulled && !case.acceptance_refused && case.state() != CaseState::Withdrawn
        });
        let refundable =
            |case: &v1::Case| case.obligations.as_ref().map_or(0, |owed| owed.refundable_kopecks);
        let applied = |case: &v1::Case| case.ledger.as_ref().map_or(0, |ledger| ledger.applied_kopecks);
        let spent: u64 =
            served.map(|case| fee(case).paid_kopecks.saturating_sub(refundable(case) + applied(case))).sum();
        let printed: u64 = self.refunds.values().sum();
        if spent > paid {
            broken.push("more is spent than was paid".into());
        } else if printed > paid {
            broken.push("printed refunds exceed what was paid".into());
        } else if spent + printed > paid {
            broken.push("a sum is both spent and in a printed refund".into());
        } else if let Some(case) = cases
            .iter()
            .rfind(|case| refundable(case) > 0)
            .filter(|_| spent + printed + cases.iter().map(refundable).sum::<u64>() > paid)
        {
            broken.push(format!("more is refundable than is left ({})", state(case)));
        }
        for case in cases {
            let own = self.payments.iter().filter(|(reference, _)| fee(case).reference.contains(reference));
            let sums = Vec::from_iter(own.map(|(_, sum)| *sum));
            // A payment that has shares, or that several cases name, is covered by the totals above.
            let is_whole = sums.len() == fee(case).reference.split(',').count() && cases.len() == 1;
            if is_whole && sums.iter().sum::<u64>() != fee(case).paid_kopecks {
                broken.push("a case's paid sum differs from its payments".into());
            }
        }
        broken
    }
}
