//! A case's payments, and the balance from which every sum comes.
//!
//! Invariants:
//!
//! - paid = used + refundable + applied for + moved + disputed.
//! - `Root::fee` is the sum of the payments. After `RecordFee` has replaced it, it is the only payment.

use super::{Entry, nothing};
use crate::{
    case::{
        Case, CaseFee, Event, FeeRecord, FeeStatus, Reply, State, amend::explained, copies::payment_key,
        prints::Print,
    },
    catalogue::Dated,
    entity::{Context, Decision, Refusal},
    level, limits,
    mutants::{self, Fault},
    refusal::{CASE_CLOSED, CASE_LIMIT, FIELD_INVALID, PAYMENT_CONFLICT, PRINT_UNKNOWN, refuse},
    rows::ApplicantKey,
    since::Since,
    validators::expect_line,
};
use okno_application::receipts::{overlap, receipts};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of a case's payments. Each has an index row, of which a part has at most 9.
pub const PAYMENTS_MAX: usize = 6;
/// The sum above which a payment counts as mistyped: a billion roubles.
const KOPECKS_MAX: u64 = 100_000_000_000;
/// The code of the printed application for a refund.
pub const REFUND_FORM: &str = "refund";

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Payment {
    pub reference: String,
    /// This case's part of the payment, in kopecks.
    pub share: u64,
    /// The whole payment, or 0 if nobody has stated it.
    pub total: u64,
    pub checked: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PaymentChange {
    /// The reference of the payment that this one corrects or removes, or empty.
    pub replaces: String,
    /// The payment, which is left out if its share is 0.
    pub payment: Payment,
    /// `None` keeps the exemption.
    pub exemption: Option<String>,
    /// The fee as the clerk has calculated it. `None` keeps it, and 0 removes it.
    pub assessed: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Money {
    pub payments: Vec<Payment>,
    /// The fee that a clerk entered, with the fact of the answers that it was calculated for.
    pub assessed: Option<(String, u64)>,
    /// The print numbers of the cancelled applications for a refund.
    pub cancelled: BTreeSet<u32>,
    /// The shares that other cases have taken, by their ids.
    pub given: BTreeMap<String, Vec<Payment>>,
    /// The annulled case that this one continues, and the references of the payments taken from it.
    pub taken: Option<(String, Vec<String>)>,
    /// True if somebody else than this case's payer has made those payments.
    #[serde(with = "Since::<12>")]
    pub is_taken_from_other_payer: bool,
}

/// A case's sums, in kopecks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Balance {
    pub paid: u64,
    pub unpaid: u64,
    pub refundable: u64,
    /// The sum of the applications for a refund.
    pub applied: u64,
    pub moved: u64,
    /// What other cases hold of the payments.
    pub disputed: u64,
}

impl Payment {
    /// Returns the index keys under which other cases may list this payment. A record from below feature level 11 may name several.
    pub fn keys(&self) -> impl Iterator<Item = ApplicantKey> {
        receipts(&self.reference).into_iter().flat_map(|receipt| {
            let mut keys =
                Vec::from_iter([receipt.number(), receipt.typed].into_iter().filter_map(payment_key));
            keys.dedup();
            keys
        })
    }

    pub fn is_same(&self, other: &Self) -> bool {
        overlap(&self.reference, &other.reference)
    }
}

pub(super) fn sum<'a>(payments: impl IntoIterator<Item = &'a Payment>) -> u64 {
    payments.into_iter().fold(0, |sum, one| sum.saturating_add(one.share))
}

fn joined(payments: &[Payment], exemption: &str) -> FeeRecord {
    FeeRecord {
        exemption: exemption.to_owned(),
        reference: Vec::from_iter(payments.iter().map(|one| one.reference.as_str())).join(", "),
        paid_kopecks: sum(payments),
        checked: !payments.is_empty() && payments.iter().all(|one| one.checked),
    }
}

impl Case {
    pub fn payments(&self) -> Vec<Payment> {
        let Some(record) = self.root.fee.as_deref().filter(|record| !record.reference.is_empty()) else {
            return Vec::new();
        };
        let mut stored = self.ledger().money.payments.clone();
        let whole = joined(&stored, "");
        if (&whole.reference, whole.paid_kopecks) != (&record.reference, record.paid_kopecks) {
            return vec![Payment {
                reference: record.reference.clone(),
                share: record.paid_kopecks,
                total: 0,
                checked: record.checked,
            }];
        }
        if whole.checked != record.checked {
            stored.iter_mut().for_each(|one| one.checked = record.checked);
        }
        stored
    }

    /// Returns the applications for a refund that stand.
    pub fn refunds(&self) -> impl Iterator<Item = &Print> {
        self.prints().filter(|print| {
            print.sheet.form == REFUND_FORM && !self.ledger().money.cancelled.contains(&print.number)
        })
    }

    /// Returns the balance for a fee of `due` kopecks.
    pub(crate) fn balance_for(&self, due: u64) -> Balance {
        let (paid, moved) = (self.paid_kopecks(), sum(self.ledger().money.given.values().flatten()));
        let used = |is_withdrawn: bool| if is_withdrawn { 0 } else { due };
        let applied = self.refunds().filter(|_| !mutants::is_active(Fault::RefundTwice)).fold(
            0,
            |applied: u64, print| match print.sheet.kopecks {
                // A print from below feature level 11 has no sum. It asked for all that was refundable.
                0 => paid
                    .saturating_sub(used(self.is_withdrawn() && self.ended_ms() <= Some(print.stamp.at_ms)))
                    .max(applied),
                kopecks => applied.saturating_add(kopecks),
            },
        );
        let left = paid.saturating_sub(applied).saturating_sub(moved);
        let disputed = self.disputed_kopecks().min(left);
        let (held, used) = (left - disputed, used(self.is_withdrawn()));
        Balance {
            paid,
            unpaid: used.saturating_sub(held),
            refundable: held.saturating_sub(used),
            applied,
            moved,
            disputed,
        }
    }

    pub fn balance(&self, catalogue: Dated<'_>) -> Balance {
        match self.fee(catalogue) {
            Some(fee) if fee.status == FeeStatus::Unassessed => {
                Balance { unpaid: 0, ..self.balance_for(u64::MAX) }
            }
            fee => self.balance_for(fee.map_or(0, |fee| fee.kopecks)),
        }
    }

    /// Returns what the case has left of a payment after its moves.
    pub(super) fn kept_of(&self, payment: &Payment) -> u64 {
        payment.share.saturating_sub(sum(self
            .ledger()
            .money
            .given
            .values()
            .flatten()
            .filter(|one| one.is_same(payment))))
    }

    /// Refuses a paid sum that would not cover what has been applied for or moved.
    pub(crate) fn expect_covered(&self, paid: u64) -> Result<(), Refusal> {
        let applied = self.refunds().fold(0, |all: u64, print| all.saturating_add(print.sheet.kopecks));
        if paid
            < self
                .paid_kopecks()
                .min(applied.saturating_add(sum(self.ledger().money.given.values().flatten())))
        {
            return Err(explained(
                PAYMENT_CONFLICT,
                "Эти деньги уже перенесены в другое дело или заявлены к возврату. Заявление о возврате отменяет руководитель",
                "This money has moved to another case, or its refund was applied for. A head can cancel that application",
            ));
        }
        Ok(())
    }

    /// Refuses the change from this case to `after` if a new or changed payment cannot be true.
    pub(crate) fn expect_valid_payments(&self, after: &Self) -> Result<(), Refusal> {
        if self.root.fee == after.root.fee && self.ledger().money == after.ledger().money {
            return Ok(());
        }
        let old = self.payments();
        for new in after.payments() {
            let was = old.iter().find(|one| one.is_same(&new));
            if was.is_none_or(|was| (was.share, was.total) != (new.share, new.total)) {
                expect_plausible(new.share.max(new.total))?;
            }
            if was.is_none() && new.keys().next().is_none() {
                return invalid(
                    "reference",
                    "Впишите УИН или номер квитанции",
                    "the УИН or the number of the receipt",
                );
            }
            // A record of `RecordFee` may list a top-up beside the moved share, and state their sum.
            let is_same_money =
                |was: &Payment| receipts(&new.reference).len() <= receipts(&was.reference).len();
            let has_grown = was
                .is_some_and(|was| self.has_moved_share(was) && new.share > was.share && is_same_money(was));
            if has_grown && self.state() != State::Draft {
                return Err(explained(
                    PAYMENT_CONFLICT,
                    "Перенесённую долю увеличить нельзя. Остаток возвращают по заявлению в аннулированном деле, а доплату вносят отдельным платежом",
                    "A moved share cannot grow. The annulled case refunds the rest, and a top-up is a payment of its own",
                ));
            }
        }
        Ok(())
    }

    pub(crate) fn money(&self) -> Money {
        Money { payments: self.payments(), ..self.ledger().money.clone() }
    }

    /// Returns the decision that stores the money, and its sum in the root.
    pub(crate) fn store_money(
        &self,
        money: Money,
        exemption: Option<&str>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if money.payments.len() > PAYMENTS_MAX {
            return Err(refuse(CASE_LIMIT).with("payments", format!("at most {PAYMENTS_MAX}")));
        }
        let old = self.root.fee.as_deref().cloned().unwrap_or_default();
        let (record, mut decision) =
            (joined(&money.payments, exemption.unwrap_or(&old.exemption)), nothing());
        self.expect_covered(record.paid_kopecks)?;
        decision.events.extend((record != old).then(|| Event::FeeRecorded(Box::new(record))));
        if level::allows(context.level, level::LEDGERS) && money != self.after(&decision, context).money() {
            decision.events.push(Entry::Money(money).into());
        }
        decision.reply =
            self.after(&decision, context).fee(context.dated()).map_or(Reply::None, Reply::FeeRecorded);
        Ok(decision)
    }

    pub(crate) fn pay(
        &self,
        change: &PaymentChange,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let (mut money, mut new) = (self.money(), change.payment.clone());
        let listed = self.listed_fee(context.dated()).map(|(_, fee)| fee);
        // A payment can be corrected although its service has become free.
        if named(&money.payments, &change.replaces)?.is_empty() {
            listed.clone()?;
        }
        let exemption = change.exemption.as_ref().map(|code| listed.clone()?.exemption(code)).transpose()?;
        expect_plausible(change.assessed.unwrap_or(0))?;
        if (1..new.share).contains(&new.total) {
            return invalid(
                "total_kopecks",
                "Весь платёж не может быть меньше доли этого дела",
                "a total of at least this case's share",
            );
        }
        if new.share > 0 && money.payments.iter().all(|own| own.reference != new.reference) {
            expect_line("reference", &new.reference, limits::CODE_MAX)?;
        }
        let replaced = named(&money.payments, &change.replaces)?;
        let repeated = named(&money.payments, &new.reference)?;
        if let Some(own) = repeated.first() {
            if own.share != new.share && !replaced.contains(own) {
                return Err(explained(
                    PAYMENT_CONFLICT,
                    "Этот платёж уже записан в деле с другой суммой. Исправьте его на вкладке «Пошлина»",
                    "The case has this payment with another sum: correct that one",
                ));
            }
            new.checked |= own.checked && own.share == new.share;
            new.total = if new.total == 0 && own.share == new.share { own.total } else { new.total };
        }
        let is_old = |own: &Payment| replaced.contains(own) || repeated.contains(own);
        let place = money.payments.iter().position(is_old).unwrap_or(money.payments.len());
        money.payments.retain(|own| !is_old(own));
        money.payments.splice(place..place, (new.share > 0).then_some(new));
        match change.assessed {
            Some(1..) if listed?.assessed_above.is_none() => {
                return invalid(
                    "assessed_kopecks",
                    "У этой услуги твёрдая пошлина",
                    "no sum: this service has a flat fee",
                );
            }
            Some(kopecks) => money.assessed = (kopecks > 0).then(|| (self.value_fact().to_owned(), kopecks)),
            None => {}
        }
        let mut decision = self.store_money(money, exemption, context)?;
        if decision.reply == Reply::None {
            // The service has become free.
            let (exemption, reference) = (String::new(), String::new());
            decision.reply =
                Reply::FeeRecorded(CaseFee { kopecks: 0, exemption, status: FeeStatus::Exempt, reference });
        }
        Ok(decision)
    }

    pub(super) fn cancel_refund(&self, print: u32, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        self.expect_head_for(
            ("Отменить заявление о возврате", "cancel an application for a refund"),
            context,
        )?;
        let mut money = self.money();
        money.cancelled.insert(
            self.prints()
                .find(|one| one.number == print && one.sheet.form == REFUND_FORM)
                .ok_or_else(|| refuse(PRINT_UNKNOWN))?
                .number,
        );
        self.store_money(money, None, context)
    }

    pub(super) fn give(
        &self,
        to: &str,
        shares: &[Payment],
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut money = self.money();
        let before = money.given.remove(to).unwrap_or_default();
        // A plan gives disputed money only to the draft that holds it.
        let (balance, payments) = (self.balance(context.dated()), self.payments());
        let (mut disputed, mut undisputed) = (0, 0);
        for payment in &payments {
            let part = |of: &[Payment]| sum(of.iter().filter(|share| share.is_same(payment)));
            let more = part(shares).saturating_sub(part(&before));
            if more > self.kept_of(payment) {
                return Err(changed());
            }
            let held_by_draft = more.min(self.disputed_of(payment));
            disputed += held_by_draft;
            undisputed += more - held_by_draft;
        }
        let is_known = |share: &Payment| payments.iter().any(|payment| payment.is_same(share));
        if disputed > balance.disputed || undisputed > balance.refundable || !shares.iter().all(is_known) {
            return Err(changed());
        }
        money.given.extend((!shares.is_empty()).then(|| (to.to_owned(), shares.to_vec())));
        self.store_money(money, None, context)
    }

    /// Returns the payments that were not taken from an annulled case.
    pub(super) fn own_payments(&self) -> Vec<Payment> {
        let taken = &self.ledger().money.taken;
        self.payments()
            .into_iter()
            .filter(|own| taken.iter().all(|(_, references)| !references.contains(&own.reference)))
            .collect()
    }

    pub(super) fn take(
        &self,
        from: &str,
        shares: &[Payment],
        has_other_payer: bool,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if self.state() != State::Draft {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        let own =
            self.own_payments().into_iter().filter(|own| !shares.iter().any(|share| share.is_same(own)));
        let taken = Some((from.to_owned(), shares.iter().map(|one| one.reference.clone()).collect()));
        self.store_money(
            Money {
                payments: shares.iter().cloned().chain(own).collect(),
                taken,
                is_taken_from_other_payer: has_other_payer,
                ..self.money()
            },
            None,
            context,
        )
    }
}

/// Returns the payments that a reference names. A number without a date must not stand for several receipts.
fn named(payments: &[Payment], reference: &str) -> Result<Vec<Payment>, Refusal> {
    if let Some(exact) = payments.iter().find(|own| own.reference == reference) {
        return Ok(vec![exact.clone()]);
    }
    let wanted = Payment { reference: reference.to_owned(), ..Payment::default() };
    let found = Vec::from_iter(payments.iter().filter(|own| own.is_same(&wanted)).cloned());
    if found.len() > receipts(reference).len() {
        return invalid(
            "reference",
            "В деле несколько квитанций с этим номером. Впишите номер так, как он записан, вместе с датой",
            "the reference as it is recorded, with its date: the case has several receipts with this number",
        );
    }
    Ok(found)
}

fn invalid<T>(field: &str, russian: &str, english: &str) -> Result<T, Refusal> {
    Err(explained(FIELD_INVALID, russian, english).with(field, english))
}

fn expect_plausible(kopecks: u64) -> Result<(), Refusal> {
    if kopecks > KOPECKS_MAX {
        return invalid(
            "paid_kopecks",
            "Проверьте сумму: она больше миллиарда рублей",
            "at most a billion roubles",
        );
    }
    Ok(())
}

pub(crate) fn changed() -> Refusal {
    explained(
        PAYMENT_CONFLICT,
        "Суммы в деле только что изменились. Обновите страницу и повторите",
        "The case's sums have just changed: read it again and repeat",
    )
}
