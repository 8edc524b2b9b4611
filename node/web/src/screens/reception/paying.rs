//! Enters a reception's payment in its draft cases.

use super::{
    draft::Reception,
    fee::{Paid, Payment, is_same},
    following::{Note, Snapshot},
    opening::Contents,
    shares,
};
use crate::prelude::*;

/// Stores the draft's payment in its cases, beside their other payments. `now` is their state.
pub async fn store(
    reception: &mut Reception,
    contents: &Contents,
    mut now: Snapshot,
    has_other_cases: bool,
) -> PageResult<()> {
    let due = contents.payment.as_ref().map_or(0, |payment| payment.due) / now.cases.len() as u64;
    let noted = Note::of(&reception.fields);
    if shares::is_lopsided(&now.cases, due, |reference| is_same(reference, noted.payment())) {
        shares::carry(reception, &now.cases, &[]).await?;
    }
    let carrying = contents.payment.as_ref().filter(|_| reception.fields.has(shares::CARRIED));
    let has_carried = carrying.is_some();
    if let Some(typed) = carrying {
        take_over(reception, typed, &now.cases, due).await?;
        now = Snapshot::read(reception).await?;
    }
    let note = Note::of(&reception.fields);
    let is_own = |reference: &str| is_same(reference, note.payment());
    let (signed, source) = (&reception.signed, reception.fields.get(super::moving::COPIED_FROM).to_owned());
    let stored = Paid::of(reception, &now.cases, note.payment()).own.unwrap_or_default();
    let exemption = now.cases[0].fee.as_ref().map_or("", |fee| &fee.exemption);
    let assessed = |payment: &Payment| {
        payment
            .assessed
            .map(|sum| forms::digest(format!("{:?}", (sum, &contents.answers))))
            .unwrap_or_default()
    };
    let payment = contents.payment.as_ref().filter(|payment| payment.errors.is_empty()).filter(|payment| {
        let is_stored = is_same(&payment.reference, &stored.reference)
            && (payment.paid, payment.checked, payment.exemption.as_str())
                == (stored.paid_kopecks, stored.checked, exemption)
            && assessed(payment) == note.assessed();
        let is_blank =
            payment.reference.is_empty() && payment.exemption.is_empty() && payment.assessed.is_none();
        let is_misplaced = has_other_cases || has_carried || shares::is_lopsided(&now.cases, due, |_| false);
        !is_stored || is_misplaced && !is_blank
    });
    if payment.is_none() && source.is_empty() && !has_carried {
        return Ok(());
    }
    let mut is_reused = false;
    let is_replaced = |reference: &str| {
        is_own(reference)
            || payment.is_some_and(|new| okno_application::receipts::overlap(reference, &new.reference))
    };
    let rests =
        Vec::from_iter(now.cases.iter().map(|case| due.saturating_sub(shares::held(case, is_replaced))));
    for (n, case_id) in now.cases.iter().map(|case| case.case_id.clone()).enumerate() {
        if let Some(payment) = payment {
            let request = v1::PutPaymentRequest {
                meta: None,
                case_id: case_id.clone(),
                payment: Some(payment.share(n, &rests)),
                replaces: note.payment().to_owned(),
                exemption: Some(payment.exemption.clone())
                    .filter(|own| !own.is_empty() || !exemption.is_empty()),
                assessed_kopecks: payment.assessed.or((!note.assessed().is_empty()).then_some(0)),
            };
            is_reused |= !signed.call(request).await?.warnings.is_empty();
        }
        if !source.is_empty() {
            signed
                .call(v1::MoveCaseRequest { meta: None, case_id: source.clone(), draft_id: case_id })
                .await?;
        }
    }
    let mut marks = Fields::from_iter(has_carried.then_some((shares::CARRIED, "")));
    // The note counts the carried payments among the others again.
    reception.fields.merge(marks.clone());
    let note = match payment {
        Some(payment) => {
            // Where the cases store no verdict, only the reply tells.
            marks.set("fee_reused", if is_reused { &payment.reference } else { "" });
            note.with_payment(&payment.reference, &assessed(payment))
        }
        None => note,
    };
    Snapshot::read(reception)
        .await?
        .noted(reception, note)
        .iter()
        .for_each(|(name, text)| marks.set(name, text));
    reception.record_fields(marks).await
}

/// Moves the carried payments from the dropped cases to `cases`, which each owe `due`.
async fn take_over(
    reception: &mut Reception,
    typed: &Payment,
    cases: &[v1::Case],
    due: u64,
) -> PageResult<()> {
    let placement = shares::place(reception, cases, due, &typed.reference).await?;
    for request in placement.retyped {
        reception.signed.call(request).await?;
    }
    // The typed payment may be refused, so the dropped cases give nothing up before it is entered. Its verdict and its exact shares
    // are known only afterwards, when `store` enters it again.
    if placement.takes_from_dropped && typed.errors.is_empty() && !typed.reference.is_empty() {
        let note = Note::of(&reception.fields);
        for (n, case) in cases.iter().enumerate() {
            let request = v1::PutPaymentRequest {
                case_id: case.case_id.clone(),
                payment: Some(typed.share(n, &placement.rests)),
                replaces: note.payment().to_owned(),
                ..Default::default()
            };
            reception.signed.call(request).await?;
        }
        let assessed = note.assessed().to_owned();
        let marks =
            Snapshot::read(reception).await?.noted(reception, note.with_payment(&typed.reference, &assessed));
        reception.record_fields(marks).await?;
    }
    for request in placement.moves {
        reception.signed.call(request).await?;
    }
    Ok(())
}
