//! The fee of a case: the handler that records an exemption or a payment, and its description in the history.

use crate::{
    backend::{Backend, WriteRequest, unexpected_reply},
    event_text::{EventText, event_text},
    failure::{Failure, Language},
    lookup::case_ref,
    middleware::CallContext,
};
use okno_client::money::roubles;
use okno_domain::{
    case::{Case, CaseFee, Command, FeeRecord, FeeStatus, Reply, State, copies::payment_key},
    refusal::PAYMENT_REUSED,
    typed,
};
use okno_proto::v1;
use okno_runtime::CaseFilter;
use std::sync::Arc;

pub(super) async fn record(
    backend: Arc<Backend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::RecordFeeRequest,
) -> Result<v1::RecordFeeResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    let command = Command::RecordFee(Box::new(record_from(&backend, &message)));
    match backend.command_to::<Case>(&context, request, target.clone(), command).await? {
        (Reply::FeeRecorded(recorded), meta) => {
            let warnings =
                Vec::from_iter(reuse_warning(&backend, &context, (&target.id, ""), &recorded.reference));
            Ok(v1::RecordFeeResponse { meta, fee: Some(fee(recorded, message.paid_kopecks)), warnings })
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

/// Returns the sums that cases outside this case's batch have recorded for the same payment.
pub(crate) fn other_uses(
    backend: &Backend,
    (id, batch): (&str, &str),
    reference: &str,
) -> Result<Vec<u64>, Failure> {
    if reference.is_empty() {
        return Ok(Vec::new());
    }
    let filters = reference.split(',').filter_map(payment_key).map(CaseFilter::Applicant);
    let lists = filters.map(|filter| backend.query.list_cases(&filter, None, SAME_PAYMENT_MAX));
    let lists: Vec<_> = backend.blocking_read(|| lists.collect())?;
    let is_other = |other: &Case| {
        other.id() != id
            && other.state() != State::Withdrawn
            && (batch.is_empty() || other.head().details.batch != batch)
    };
    Ok(lists
        .into_iter()
        .flat_map(|same| same.cases)
        .filter(|other| is_other(&other.value))
        .map(|other| other.value.paid_kopecks())
        .collect())
}

/// Returns a warning for staff if another case has the payment. An outside system learns nothing about other cases.
/// The change is committed by now, so a failed search warns too.
pub(super) fn reuse_warning(
    backend: &Backend,
    context: &CallContext,
    case: (&str, &str),
    reference: &str,
) -> Option<String> {
    let is_staff = !crate::access::grants::is_outside(context.caller());
    (is_staff && !other_uses(backend, case, reference).is_ok_and(|others| others.is_empty()))
        .then(|| PAYMENT_REUSED.code.to_owned())
}

/// Normalizes a payment's reference. A УИН loses its separators, and the number of a receipt keeps them.
fn reference_from(text: &str) -> String {
    let digits = typed::digits(text);
    if okno_domain::validators::uin(&digits).is_ok() { digits } else { typed::line(text) }
}

pub(super) fn fee(fee: CaseFee, paid_kopecks: u64) -> v1::CaseFee {
    let status = match fee.status {
        FeeStatus::Unknown => v1::FeeStatus::Unknown,
        FeeStatus::Due => v1::FeeStatus::Due,
        FeeStatus::Exempt => v1::FeeStatus::Exempt,
        FeeStatus::Paid => v1::FeeStatus::Paid,
        FeeStatus::Unchecked => v1::FeeStatus::Unchecked,
    };
    v1::CaseFee {
        kopecks: fee.kopecks,
        exemption: fee.exemption,
        status: status.into(),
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
const SAME_PAYMENT_MAX: usize = 16;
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
