//! The fee of a case: the handler that records an exemption or a payment, and its description in the history.

use crate::{
    backend::{Backend, unexpected_reply},
    call::{Call, NodeWrite, WriteCall},
    event_text::{EventText, event_text},
    failure::{Failure, Language, Result},
    lookup::case_ref,
    preview::as_caller,
    wire::{to_wire, wire_enum},
};
use okno_client::money::roubles;
use okno_domain::{
    case::{
        Case, CaseFee, Command, FeeRecord, FeeStatus, Reply,
        ledger::{
            self,
            money::{Payment, PaymentChange},
        },
    },
    entity::Entity,
    refusal::{PAYMENT_CONFLICT, PAYMENT_REUSED, Refusal, refuse},
    typed,
};
use okno_proto::v1;
use okno_runtime::CaseFilter;
use std::collections::BTreeMap;

pub(super) async fn record(call: WriteCall, message: v1::RecordFeeRequest) -> Result<v1::RecordFeeResponse> {
    let target = case_ref(&message.case_id)?;
    let command = Command::RecordFee(Box::new(record_from(&call, &message)));
    call.expect_unrefunded(&message.case_id, &command).await?;
    match call.command_to::<Case>(target.clone(), command).await? {
        (Reply::FeeRecorded(recorded), meta) => {
            let case = call.case_after(&target.id, meta.as_ref()).await;
            let paid = case
                .as_ref()
                .ok()
                .filter(|_| recorded.reference.contains(','))
                .map_or(message.paid_kopecks, Case::paid_kopecks);
            Ok(v1::RecordFeeResponse {
                meta,
                fee: Some(fee(recorded, paid)),
                warnings: Vec::from_iter(call.reuse_warning(&case)),
            })
        }
        _ => Err(unexpected_reply()),
    }
}

pub(super) fn record_from(backend: &Backend, message: &v1::RecordFeeRequest) -> FeeRecord {
    let reference = reference_from(&message.reference);
    // An offline office cannot reach the payment system.
    let checked = message.checked && !reference.is_empty() && backend.platform.office().is_none();
    FeeRecord {
        exemption: typed::code(&message.exemption),
        reference,
        paid_kopecks: message.paid_kopecks,
        checked,
    }
}

impl Backend {
    /// Returns the cases together with which this one claims more of a payment than was paid.
    pub(crate) fn rivals(&self, case: &Case) -> Result<Vec<Case>> {
        let mut others = BTreeMap::new();
        for key in case.payments().iter().flat_map(Payment::keys) {
            let page = self.blocking_read(|| {
                self.query.list_cases(&CaseFilter::Applicant(key), None, SAME_PAYMENT_MAX)
            })?;
            others.extend(page.cases.into_iter().map(|read| (read.value.id().to_owned(), read.value)));
        }
        let others = Vec::from_iter(others.into_values());
        Ok(case.rivals(&others, &self.query.world().catalogue).into_iter().cloned().collect())
    }
}

impl Call {
    /// Refuses a change after which a case would spend money whose refund another case has applied for. An outside system
    /// learns nothing about other cases, and its report stays unchecked until an officer looks at it.
    pub(super) async fn expect_unrefunded(&self, id: &str, command: &Command) -> Result<()> {
        if crate::access::grants::is_outside(self.caller()) {
            return Ok(());
        }
        let target = case_ref(id)?;
        self.read_barrier(None).await?;
        let stored = self.blocking_read(|| self.query.case(&target.id))?;
        let mut case = stored.map_or_else(|| Case::empty(&target.id), |read| read.value);
        let (mut known, before) = (self.rivals(&case)?, case.payments());
        // The command itself gives any other refusal.
        if as_caller(self, &target, |domain| super::plans::try_on(&mut case, command, domain)).is_err() {
            return Ok(());
        }
        // A conflict that the case already has does not stop a correction, but it stops the check of that payment.
        for checked in case.payments().iter().filter(|payment| payment.checked) {
            if before.iter().any(|earlier| earlier.is_same(checked) && !earlier.checked) {
                known.retain(|other| !other.payments().iter().any(|payment| payment.is_same(checked)));
            }
        }
        let is_refunded =
            |one: &Case| one.refunds().next().is_some() && known.iter().all(|other| other.id() != one.id());
        if self.rivals(&case)?.iter().any(is_refunded) {
            return Err(Failure::Refused(Refusal {
text_ru: "Этот платёж заявлен к возврату в другом деле. Чтобы его зачесть, руководитель отменяет то заявление. Если это другая квитанция, допишите к номеру её дату".into(),
text_en: "Another case has applied for this payment's refund, which a head can cancel. If this is another receipt, add its date to the number".into(),
..refuse(PAYMENT_CONFLICT) }));
        }
        Ok(())
    }

    /// Returns a warning for staff if a payment is overspent. An outside system learns nothing about other cases.
    /// The change is committed by now, so a failed read warns too.
    pub(super) fn reuse_warning(&self, case: &Result<Case>) -> Option<String> {
        let is_sound =
            || case.as_ref().is_ok_and(|case| self.rivals(case).is_ok_and(|rivals| rivals.is_empty()));
        (!crate::access::grants::is_outside(self.caller()) && !is_sound())
            .then(|| PAYMENT_REUSED.code.to_owned())
    }
}

pub(super) async fn put(call: WriteCall, message: v1::PutPaymentRequest) -> Result<v1::PutPaymentResponse> {
    let v1::CasePayment { reference, paid_kopecks: share, total_kopecks: total, checked } =
        message.payment.unwrap_or_default();
    let payment = Payment {
        reference: reference_from(&reference),
        share,
        total,
        checked: checked && call.platform.office().is_none(),
    };
    let change = PaymentChange {
        replaces: reference_from(&message.replaces),
        payment,
        exemption: message.exemption.as_deref().map(typed::code),
        assessed: message.assessed_kopecks,
    };
    let command = ledger::Command::Pay(change).into();
    call.expect_unrefunded(&message.case_id, &command).await?;
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command).await?;
    let case = call.case_after(&message.case_id, meta.as_ref()).await;
    Ok(v1::PutPaymentResponse {
        meta,
        warnings: Vec::from_iter(call.reuse_warning(&case)),
        paid_kopecks: case?.paid_kopecks(),
    })
}

pub(super) async fn cancel_refund(
    call: NodeWrite,
    message: v1::CancelRefundRequest,
) -> Result<v1::CancelRefundResponse> {
    let command = ledger::Command::CancelRefund { print: message.print };
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command.into()).await?;
    Ok(v1::CancelRefundResponse { meta })
}

/// Normalizes a payment's reference. A УИН loses its separators, and the number of a receipt keeps them.
fn reference_from(text: &str) -> String {
    let digits = typed::digits(text);
    if okno_domain::validators::uin(&digits).is_ok() { digits } else { typed::line(text) }
}

wire_enum! { FeeStatus = v1::FeeStatus { Unknown, Unassessed, Due, Exempt, Paid, Unchecked } }

pub(super) fn fee(fee: CaseFee, paid_kopecks: u64) -> v1::CaseFee {
    v1::CaseFee {
        kopecks: fee.kopecks,
        exemption: fee.exemption,
        status: to_wire(&fee.status),
        reference: fee.reference,
        paid_kopecks,
    }
}

pub(crate) fn describe(record: &FeeRecord, language: Language) -> EventText {
    let FeeRecord { exemption, reference, paid_kopecks, checked } = record;
    let (mut russian, mut english) = (Vec::new(), Vec::new());
    if !exemption.is_empty() {
        russian.push(format!("льгота {exemption}"));
        english.push(format!("exemption {exemption}"));
    }
    if !reference.is_empty() {
        let sum = roubles(i64::try_from(*paid_kopecks).unwrap_or(i64::MAX));
        let (ru, en) =
            if *checked { ("проверен", "checked") } else { ("не проверен", "not checked") };
        russian.push(format!("платёж {reference} на {sum} {ru}"));
        english.push(format!(
            "payment {reference} of {}.{:02} roubles, {en}",
            paid_kopecks / 100,
            paid_kopecks % 100
        ));
    }
    if russian.is_empty() {
        russian.push("сведения удалены".to_owned());
        english.push("the record was cleared".to_owned());
    }
    event_text(
        "fee_recorded",
        language,
        format!("Оплата: {}", russian.join("; ")),
        format!("fee: {}", english.join("; ")),
        [
            ("exemption", exemption.clone()),
            ("reference", reference.clone()),
            ("paid_kopecks", paid_kopecks.to_string()),
            ("checked", checked.to_string()),
        ],
    )
}

/// The number of cases with one payment that are read.
const SAME_PAYMENT_MAX: usize = 2 * okno_application::limits::BATCH_MAX;
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_history_says_whether_a_payment_was_checked() {
        let record = FeeRecord { reference: "17-2".into(), paid_kopecks: 35_050, ..FeeRecord::default() };
        let text = |record: &FeeRecord, language| describe(record, language).text.replace('\u{a0}', " ");
        assert_eq!(text(&record, Language::Russian), "Оплата: платёж 17-2 на 350,50 руб. не проверен");
        assert_eq!(text(&record, Language::English), "fee: payment 17-2 of 350.50 roubles, not checked");
        assert_eq!(text(&FeeRecord::default(), Language::Russian), "Оплата: сведения удалены");
        assert_eq!(reference_from(" 17-2 "), "17-2");
    }
}
