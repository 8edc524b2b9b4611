//! The fee of a case: the handler that records an exemption or a payment, and its description in the history.

use crate::{
    backend::{Backend, unexpected_reply},
    call::{NodeWrite, WriteCall},
    event_text::{EventText, event_text},
    failure::{Language, Result},
    lookup::case_ref,
    wire::{to_wire, wire_enum},
};
use okno_client::money::roubles;
use okno_domain::{
    case::{
        Case, CaseFee, Command, FeeRecord, FeeStatus, Reply,
        ledger::{
            self,
            claims::Standing,
            money::{Payment, PaymentChange},
            rehearsal::Cases,
        },
    },
    typed,
};
use okno_proto::v1;

pub(super) async fn record(call: WriteCall, message: v1::RecordFeeRequest) -> Result<v1::RecordFeeResponse> {
    let target = case_ref(&message.case_id)?;
    let command = Command::RecordFee(Box::new(record_from(&call, &message)));
    match call.command_to::<Case>(target, command).await? {
        (Reply::Judged { fee: recorded, paid_kopecks, is_disputed }, meta) => Ok(v1::RecordFeeResponse {
            meta,
            fee: recorded.map(|own| fee(own, paid_kopecks)),
            warnings: call.dispute_warning(is_disputed),
        }),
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
    match call.command_to::<Case>(case_ref(&message.case_id)?, command).await? {
        (Reply::Judged { paid_kopecks, is_disputed, .. }, meta) => {
            Ok(v1::PutPaymentResponse { meta, paid_kopecks, warnings: call.dispute_warning(is_disputed) })
        }
        _ => Err(unexpected_reply()),
    }
}

pub(super) async fn settle_dispute(
    call: NodeWrite,
    message: v1::SettleDisputeRequest,
) -> Result<v1::SettleDisputeResponse> {
    let command = ledger::Command::SettleDispute { reference: message.reference, overrule: message.overrule };
    match call.command_to::<Case>(case_ref(&message.case_id)?, command.into()).await? {
        (Reply::Judged { is_disputed, .. }, meta) => {
            Ok(v1::SettleDisputeResponse { meta, warnings: call.dispute_warning(is_disputed) })
        }
        _ => Err(unexpected_reply()),
    }
}

impl Backend {
    /// Returns a case's disputed payments, each with those of the cases that hold it now which the reader may see.
    pub(super) fn disputes(
        &self,
        case: &Case,
        is_visible: impl Fn(&Case) -> bool,
    ) -> Result<Vec<v1::PaymentDispute>> {
        if !case.has_claim(Standing::Disputed) {
            return Ok(Vec::new());
        }
        let (others, world) = (self.claimants(case)?.cases, self.query.world());
        let disputed =
            case.payments().into_iter().filter(|one| case.claim_on(one).standing == Standing::Disputed);
        let dispute = |payment: Payment| {
            let numbers = case
                .rivals(&payment, &others, self.dated(&world))
                .into_iter()
                .filter(|one| !one.is_blocked() && is_visible(one))
                .filter_map(|one| one.head().public_number());
            v1::PaymentDispute {
                case_numbers: numbers.map(|number| number.to_string()).collect(),
                reference: payment.reference,
            }
        };
        Ok(disputed.map(dispute).collect())
    }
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
