//! Decides which charge of GIS GMP is still due, so that nobody is sent to pay twice (R-I7).
//!
//! A case may hold several answers about one charge. The newest description of the charge counts, less the payments that later
//! answers report. For example, if one answer shows 400 roubles to pay and a later one shows a payment of 400, nothing is due.
//! All amounts are in kopecks.

use crate::{
    case::{
        Case, Exchange, ExchangeState,
        kinds::{DESK_GROUP, RESULT_GROUP},
        printable::not_due,
    },
    catalogue::Dated,
    entity::Refusal,
    validators,
};
use std::collections::BTreeMap;

/// The amounts and the state of a charge, as one answer reports them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Balance {
    pub amount: i64,
    /// The remaining amount. It is negative if the charge is overpaid.
    pub to_pay: i64,
    /// The `acknowledgmentStatus` of GIS GMP, 1 to 5, or 0 if the answer has none.
    pub reconciled: u8,
    pub annulled: bool,
}

/// The payment status of a charge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChargeStatus {
    Due,
    Paid,
    Annulled,
}

impl Balance {
    pub const fn status(&self) -> ChargeStatus {
        if self.annulled {
            ChargeStatus::Annulled
        } else if self.to_pay <= 0 || matches!(self.reconciled, 1 | 4 | 5) {
            // A charge that is reconciled (with a payment, without one, or by force) is paid, whatever amount remains.
            ChargeStatus::Paid
        } else {
            ChargeStatus::Due
        }
    }

    /// Refuses a payment document unless the charge is due and the payee's bank details are valid.
    pub fn expect_payable(&self, payee_name: &str, account: &str, bik: &str) -> Result<(), Refusal> {
        let has_account = account.len() == 20 && account.bytes().all(|byte| byte.is_ascii_digit());
        match self.status() {
            ChargeStatus::Annulled => Err(not_due(
                "Начисление аннулировано: платить по нему не нужно",
                "a charge that is not annulled",
            )),
            ChargeStatus::Paid => Err(not_due("Начисление уже оплачено", "a charge that is not paid")),
            // Ignored: every fault of the details gets the same refusal.
            ChargeStatus::Due if !has_account || validators::bik(bik).is_err() || payee_name.is_empty() => {
                Err(not_due(
                    "В ответе нет счёта получателя: запросите начисление по УИН",
                    "a charge with the payee's account",
                ))
            }
            ChargeStatus::Due => Ok(()),
        }
    }
}

/// Combines the answers about one charge, oldest first. `D` holds the details to print, such as payer and payee.
#[derive(Debug)]
pub struct ChargeHistory<D> {
    charge: Option<(Balance, D)>,
    /// The amounts of the payments reported since the last description of the charge, by payment id.
    payments: BTreeMap<String, i64>,
}

impl<D> Default for ChargeHistory<D> {
    fn default() -> Self {
        Self { charge: None, payments: BTreeMap::new() }
    }
}

impl<D> ChargeHistory<D> {
    /// Adds a payment. A later report of the same payment replaces the earlier one.
    pub fn add_payment(&mut self, id: &str, amount: i64, annulled: bool) {
        self.payments.insert(id.to_owned(), if annulled { 0 } else { amount });
    }

    /// Adds a description of the charge. An answer about reconciliation names no account; it updates the balance and keeps the
    /// earlier details.
    pub fn add_charge(&mut self, balance: Balance, names_account: bool, details: D) {
        // The new remaining amount already accounts for earlier payments, and for refunds.
        self.payments.clear();
        self.charge = Some(match self.charge.take() {
            Some((earlier, details)) if !names_account => (
                Balance { amount: earlier.amount, annulled: balance.annulled || earlier.annulled, ..balance },
                details,
            ),
            _ => (balance, details),
        });
    }

    /// Returns the current balance and details, or `None` if no answer described the charge.
    pub fn current(self) -> Option<(Balance, D)> {
        let (balance, details) = self.charge?;
        let paid = self.payments.into_values().fold(0, i64::saturating_add);
        Some((
            Balance { to_pay: balance.to_pay.min(balance.amount.saturating_sub(paid)), ..balance },
            details,
        ))
    }
}

impl Case {
    /// Returns a charge's balance after the payment that the case records under its УИН. It refuses if the rest is unknown:
    /// GIS GMP may already count that payment, or the record may add up several.
    pub fn after_recorded_payment(&self, uin: &str, balance: Balance) -> Result<Balance, Refusal> {
        let record = self.root.fee.as_ref().filter(|record| record.reference.replace(' ', "").contains(uin));
        let Some(record) = record.filter(|_| balance.status() == ChargeStatus::Due) else {
            return Ok(balance);
        };
        let to_pay = balance.amount.saturating_sub_unsigned(record.paid_kopecks);
        let digits = |text: &str| text.replace(|letter: char| !letter.is_ascii_digit(), "");
        if digits(&record.reference) != digits(uin) || to_pay > 0 && balance.to_pay != balance.amount {
            return Err(not_due(
                "Остаток нельзя рассчитать: по этому УИН в деле записана оплата, и платежей несколько. Сверьте их в ГИС ГМП. На остаток пошлины печатайте квитанцию на оплату",
                "a charge whose rest is known: the case records a payment under its УИН, and there are several payments",
            ));
        }
        Ok(Balance { to_pay, ..balance })
    }

    /// Returns the requests that clerks made at the desk, as opposed to those of the service's process.
    pub fn desk_requests(&self) -> impl Iterator<Item = &Exchange> {
        let own = |number| {
            self.request_groups().any(|asking| {
                asking.number == number && [DESK_GROUP, RESULT_GROUP].contains(&asking.code.as_str())
            })
        };
        self.exchanges().filter(move |exchange| own(exchange.asking))
    }

    /// Returns the answered desk requests that went through the same module as `request`, oldest answer first, each with the time
    /// of its answer.
    pub fn answers_of_module(&self, request: &Exchange, catalogue: Dated<'_>) -> Vec<(i64, &Exchange)> {
        let module = |one: &Exchange| catalogue.data_kind(&one.kind).map(|(module, _)| &module.code);
        let mut answers: Vec<_> = self
            .desk_requests()
            .filter(|one| module(one) == module(request))
            .filter_map(|one| match &one.state {
                ExchangeState::Closed { at_ms, outcome } if outcome.is_answered() => Some((*at_ms, one)),
                _ => None,
            })
            .collect();
        answers.sort_by_key(|(at_ms, one)| (*at_ms, one.number));
        answers
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DUE: Balance = Balance { amount: 40_000, to_pay: 40_000, reconciled: 3, annulled: false };

    fn history() -> ChargeHistory<&'static str> {
        let mut history = ChargeHistory::default();
        history.add_charge(DUE, true, "first");
        history
    }

    #[test]
    fn a_recorded_payment_counts_only_if_the_rest_is_certain() {
        for (reference, paid_kopecks, to_pay, rest) in [
            ("18", 10_000, 40_000, Some(40_000)),
            ("УИН 1 7", 10_000, 40_000, Some(30_000)),
            ("17", 40_000, 25_000, Some(0)),
            ("17", 25_000, 25_000, None),
            ("17, 18", 10_000, 40_000, None),
        ] {
            let mut case = <Case as crate::entity::Entity>::empty("case");
            case.root.fee = Some(
                crate::case::FeeRecord { reference: reference.into(), paid_kopecks, ..Default::default() }
                    .into(),
            );
            let balance = case.after_recorded_payment("17", Balance { to_pay, ..DUE });
            assert_eq!(balance.ok().map(|balance| balance.to_pay), rest, "{reference} {paid_kopecks}");
        }
    }

    #[test]
    fn later_payments_reduce_the_amount_once_unless_annulled() {
        let mut history = history();
        history.add_payment("a", 10_000, false);
        history.add_payment("a", 10_000, false);
        history.add_payment("b", 30_000, false);
        history.add_payment("b", 30_000, true);
        assert_eq!(history.current(), Some((Balance { to_pay: 30_000, ..DUE }, "first")));
    }

    #[test]
    fn a_newer_description_replaces_earlier_payments_and_details() {
        let mut history = history();
        history.add_payment("a", 40_000, false);
        history.add_charge(DUE, true, "after a refund");
        assert_eq!(history.current(), Some((DUE, "after a refund")));
    }

    #[test]
    fn a_reconciliation_updates_the_balance_and_keeps_the_details() {
        let mut history = history();
        history.add_charge(
            Balance { amount: 0, to_pay: 40_000, reconciled: 4, annulled: false },
            false,
            "no account",
        );
        let (balance, details) = history.current().unwrap();
        assert_eq!((balance.amount, balance.status(), details), (40_000, ChargeStatus::Paid, "first"));
    }

    #[test]
    fn only_a_due_charge_with_bank_details_is_payable() {
        let (account, bik) = ("03100643000000017300", "004525988");
        let expected = |balance: Balance, account| {
            balance.expect_payable("УФК", account, bik).map_err(|refusal| refusal.text_ru)
        };
        assert_eq!(expected(DUE, account), Ok(()));
        assert!(expected(DUE, "").unwrap_err().contains("нет счёта"));
        assert!(expected(Balance { to_pay: 0, ..DUE }, account).unwrap_err().contains("оплачено"));
        assert!(expected(Balance { annulled: true, ..DUE }, account).unwrap_err().contains("аннулировано"));
    }
}
