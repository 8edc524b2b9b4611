//! Spreads a reception's money over its draft cases.
//!
//! A change of the service or of the objects replaces those cases. Their payments are then noted in the draft, and stay in the
//! dropped cases until the next submission enters them in the new ones. Money for another payee stays there, and can be refunded.

use super::{
    application,
    draft::Reception,
    fee,
    following::{Note, party_fields},
    moving, service, visits,
};
use crate::prelude::*;
use okno_application::{payee::Destination, receipts::overlap};
use std::collections::BTreeMap;

/// The draft's field that holds the [`Carried`] payments, in JSON.
pub const CARRIED: &str = "fee_carried";
/// The draft's field with the ids of the dropped cases that had payments.
pub const DROPPED: &str = "fee_dropped";

/// The payments that the next submission spreads anew, by their references.
#[derive(Debug, Default, serde::Serialize, Deserialize)]
pub struct Carried(BTreeMap<String, Sums>);

#[derive(Debug, Default, Clone, Copy, serde::Serialize, Deserialize)]
struct Sums {
    /// What the reception's cases had of the payment. It is 0 for the one that the draft's own fields state.
    kopecks: u64,
    total: u64,
    checked: bool,
}

impl Carried {
    pub fn of(draft: &Fields) -> Self {
        serde_json::from_str(draft.get(CARRIED)).unwrap_or_default()
    }

    /// Returns the sum, without the payment that the clerk has typed again.
    pub fn kopecks_beside(&self, typed: &str) -> u64 {
        self.0.iter().filter(|(reference, _)| !overlap(reference, typed)).map(|(_, sums)| sums.kopecks).sum()
    }

    pub fn has(&self, reference: &str) -> bool {
        self.0.contains_key(reference)
    }

    fn add(&mut self, share: v1::CasePayment) {
        let sums = self.0.entry(share.reference).or_insert(Sums { checked: true, ..Sums::default() });
        sums.kopecks += share.paid_kopecks;
        sums.total = sums.total.max(share.total_kopecks);
        sums.checked &= share.checked;
    }

    fn text(&self) -> String {
        if self.0.is_empty() { String::new() } else { serde_json::json!(self).to_string() }
    }
}

/// Splits a sum as evenly as each case's unpaid rest allows. The first case takes what is left over.
pub fn split(kopecks: u64, rests: &[u64]) -> Vec<u64> {
    let mut order = Vec::from_iter((0..rests.len()).rev());
    order.sort_by_key(|n| rests[*n]);
    let (mut shares, mut left) = (vec![0; rests.len()], kopecks);
    for (done, n) in order.into_iter().enumerate() {
        shares[n] = rests[n].min(left / (rests.len() - done) as u64);
        left -= shares[n];
    }
    shares[0] += left;
    shares
}

/// Returns the payments of a case that no other case holds.
fn counted(case: &v1::Case) -> Vec<v1::CasePayment> {
    let disputes = Vec::from_iter(case.ledger.iter().flat_map(|ledger| &ledger.disputes));
    let mut payments = fee::payments_of(case);
    payments.retain(|one| disputes.iter().all(|dispute| dispute.reference != one.reference));
    payments
}

/// Returns true if a refund was applied for, which binds the money to its case.
fn has_refund(case: &v1::Case) -> bool {
    case.ledger.as_ref().is_some_and(|ledger| ledger.applied_kopecks > 0)
}

/// Returns what a case has, apart from the payments that `is_left_out` names.
pub fn held(case: &v1::Case, is_left_out: impl Fn(&str) -> bool) -> u64 {
    let payments = counted(case).into_iter().filter(|one| !is_left_out(&one.reference));
    let applied = case.ledger.as_ref().map_or(0, |ledger| ledger.applied_kopecks);
    payments.map(|one| one.paid_kopecks).sum::<u64>().saturating_sub(applied)
}

/// Returns true if one case has more than it owes while another has less.
pub fn is_lopsided(cases: &[v1::Case], due: u64, is_left_out: impl Fn(&str) -> bool) -> bool {
    let sums = Vec::from_iter(cases.iter().map(|case| held(case, &is_left_out)));
    sums.iter().any(|sum| *sum > due) && sums.iter().any(|sum| *sum < due)
}

/// Notes the payments of all of the reception's `cases` as carried. `dropped` are the ids of those that it gives up.
pub async fn carry(reception: &mut Reception, cases: &[v1::Case], dropped: &[&str]) -> PageResult<()> {
    let mut ids = Vec::from_iter(reception.fields.get(DROPPED).split_whitespace());
    for case in cases.iter().filter(|case| !fee::payments_of(case).is_empty()) {
        if dropped.contains(&case.case_id.as_str()) && !ids.contains(&case.case_id.as_str()) {
            ids.push(&case.case_id);
        }
    }
    let mut marks = Fields::from_iter([(DROPPED, ids.join(" "))]);
    if !cases.iter().any(has_refund) {
        // An annulled case gives its money to each new draft itself.
        let moved = match reception.fields.get(moving::COPIED_FROM) {
            "" => Vec::new(),
            id => fee::payments_of(&visits::case(&reception.signed, id).await?),
        };
        let (note, mut carried, mut other) = (Note::of(&reception.fields), Carried::default(), 0);
        for one in cases.iter().flat_map(counted) {
            if fee::is_same(&one.reference, note.payment()) {
                continue;
            }
            if moved.iter().any(|own| own.reference == one.reference) {
                other += one.paid_kopecks;
            } else {
                carried.add(one);
            }
        }
        carried.0.extend((!note.payment().is_empty()).then(|| (note.payment().to_owned(), Sums::default())));
        // An interrupted submission has noted its sums before it moved any.
        carried.0.extend(Carried::of(&reception.fields).0);
        if !carried.0.is_empty() {
            marks.set(CARRIED, carried.text());
            marks.merge(note.with_other(other).fields());
        }
    }
    reception.record_fields(marks).await
}

/// Returns the dropped cases that the clerk can still read.
async fn dropped(reception: &Reception) -> PageResult<Vec<v1::Case>> {
    let mut cases = Vec::new();
    for id in reception.fields.get(DROPPED).split_whitespace() {
        match visits::case(&reception.signed, id).await {
            Err(error) if visits::is_out_of_reach(&error) => {}
            case => cases.push(case?),
        }
    }
    Ok(cases)
}

fn have_common_party(one: &v1::Case, other: &v1::Case) -> bool {
    let [own, theirs] = [one, other].map(|case| application::identities(&party_fields(&case.applicants)));
    own.iter().any(|party| theirs.iter().any(|one| application::is_same_party(party, one)))
}

/// The calls that move the carried payments to a reception's new cases, in the order in which they are made.
#[derive(Default)]
pub struct Placement {
    /// The removals, from the new cases, of the payment that the clerk has typed again.
    pub retyped: Vec<v1::PutPaymentRequest>,
    /// The shares of the other payments. Their removals from the dropped cases come last, so that a case has each payment wherever
    /// the submission is cut.
    pub moves: Vec<v1::PutPaymentRequest>,
    /// True if a dropped case gives something up.
    pub takes_from_dropped: bool,
    /// What each new case lacks afterwards.
    pub rests: Vec<u64>,
}

/// Plans that the carried payments are entered in `cases`, which each owe `due`. The caller enters the payment that is `typed` in the draft.
pub async fn place(
    reception: &Reception,
    cases: &[v1::Case],
    due: u64,
    typed: &str,
) -> PageResult<Placement> {
    let (mut carried, own) =
        (Carried::of(&reception.fields), Note::of(&reception.fields).payment().to_owned());
    let dropped = dropped(reception).await?;
    // Since the cases were dropped, somebody may have applied for a refund, or replaced the applicant.
    for case in dropped.iter().filter(|case| has_refund(case) || !have_common_party(case, &cases[0])) {
        for one in
            fee::payments_of(case).iter().filter(|one| has_refund(case) || !overlap(&one.reference, typed))
        {
            carried.0.remove(&one.reference);
        }
    }
    let put = |case: &v1::Case, reference: &str, payment| v1::PutPaymentRequest {
        case_id: case.case_id.clone(),
        replaces: reference.to_owned(),
        payment,
        ..Default::default()
    };
    let is_placed_later = |reference: &str| carried.has(reference) || fee::is_same(reference, &own);
    let mut rests = Vec::from_iter(cases.iter().map(|case| due.saturating_sub(held(case, is_placed_later))));
    let mut placement = Placement::default();
    for (reference, sums) in carried.0.iter().filter(|(_, sums)| sums.kopecks > 0) {
        let total_kopecks = if cases.len() > 1 { sums.total.max(sums.kopecks) } else { sums.total };
        let (kopecks, calls) = if overlap(reference, typed) {
            (0, &mut placement.retyped)
        } else {
            (sums.kopecks, &mut placement.moves)
        };
        for (n, paid_kopecks) in split(kopecks, &rests).into_iter().enumerate() {
            let payment = v1::CasePayment {
                reference: reference.clone(),
                paid_kopecks,
                total_kopecks,
                checked: sums.checked,
            };
            calls.push(put(&cases[n], reference, Some(payment)));
            rests[n] = rests[n].saturating_sub(paid_kopecks);
        }
    }
    for case in dropped.iter().filter(|case| !case.blocked) {
        for one in fee::payments_of(case).iter().filter(|one| carried.has(&one.reference)) {
            placement.moves.push(put(case, &one.reference, None));
            placement.takes_from_dropped = true;
        }
    }
    Ok(Placement { rests, ..placement })
}

fn destination(service: &v1::Service) -> Option<Destination<'_>> {
    let payee = service.fee.as_ref()?.payee.as_ref();
    let inn_and_kbk = payee.map(|payee| (payee.inn.as_str(), payee.kbk.as_str()));
    Some(Destination { authority: &service.authority.as_ref()?.code, inn_and_kbk })
}

async fn is_paid_alike(reception: &Reception, code: &str, new: &v1::Service) -> PageResult<bool> {
    let old = service::of(&reception.signed, code).await?;
    Ok(destination(&old).zip(destination(new)).is_some_and(|(old, new)| old.is_same(new)))
}

/// Clears the typed payment before a change of service, unless it counts for the new one and no dropped case has it as it is typed.
pub async fn keep_for(reception: &mut Reception, new: &v1::Service) -> PageResult<()> {
    let names = ["fee_reference", "fee_paid", "fee_checked", "fee_slip", "fee_reused", CARRIED];
    if !names.iter().any(|name| reception.fields.has(name)) {
        return Ok(());
    }
    if !is_paid_alike(reception, reception.fields.get("service"), new).await? {
        return reception.record(names.map(|name| (name, String::new()))).await;
    }
    let (draft, mut stored) = (&reception.fields, Carried::default());
    let typed = draft.get("fee_reference");
    let payments = Vec::from_iter(dropped(reception).await?.iter().flat_map(counted));
    payments.into_iter().filter(|one| fee::is_same(&one.reference, typed)).for_each(|one| stored.add(one));
    let as_typed = (okno_application::kopecks(draft.get("fee_paid")), draft.has("fee_checked"));
    if stored.0.values().any(|sums| (Some(sums.kopecks), sums.checked) == as_typed) {
        // The dropped cases are its only source from now on, so a correction there is not lost.
        let names = ["fee_reference", "fee_paid", "fee_checked", "fee_slip", CARRIED];
        reception.record(names.map(|name| (name, String::new()))).await?;
    }
    Ok(())
}

/// Reads the carried payments from the dropped cases again, until the reception has new ones. Their payments may have been corrected
/// or refunded, and the clerk may have come back to a service that was paid for.
pub async fn follow(reception: &mut Reception) -> PageResult<()> {
    if reception.fields.has("opened") || !reception.fields.has(DROPPED) {
        return Ok(());
    }
    let dropped = dropped(reception).await?;
    // An office's replica forgets a withdrawn case after some days, and what it had is then known only from the draft.
    if reception.signed.visit.is_offline()
        && dropped.len() < reception.fields.get(DROPPED).split_whitespace().count()
    {
        return Ok(());
    }
    let new = service::of(&reception.signed, reception.fields.get("service")).await?;
    let mut carried = Carried::of(&reception.fields);
    carried.0.retain(|_, sums| sums.kopecks == 0);
    let typed_over = Vec::from_iter(carried.0.keys().cloned());
    for case in dropped.iter().filter(|case| !has_refund(case)) {
        if is_paid_alike(reception, &case.service, &new).await? {
            let others = counted(case).into_iter().filter(|one| !typed_over.contains(&one.reference));
            others.for_each(|one| carried.add(one));
        }
    }
    reception.record([(CARRIED, carried.text())]).await
}

/// Renders a note for each dropped case whose money does not count in this reception.
pub async fn left_behind(reception: &Reception) -> PageResult<Html> {
    let (l, carried) = (reception.l, Carried::of(&reception.fields));
    let left = |case: &v1::Case| {
        let refundable = case.obligations.as_ref().map_or(0, |owed| owed.refundable_kopecks);
        let typed = reception.fields.get("fee_reference");
        refundable.min(held(case, |reference| carried.has(reference) || overlap(reference, typed)))
    };
    Ok(html! {
        @for case in dropped(reception).await?.iter().filter(|case| left(case) > 0) {
            p.note role="status" {
                (l.t("Оплата за прежнюю услугу или объект здесь не зачтена: ", "A payment for the earlier service or object does not count here: "))
                (labels::roubles(l, left(case))) " "
                a href={ "/cases/" (case.case_id) "#fee" } { (l.t("Оформить возврат", "Apply for its refund")) }
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sum_is_split_evenly_up_to_each_rest() {
        assert_eq!(split(6_001, &[2_000; 3]), [2_001, 2_000, 2_000]);
        assert_eq!(split(3_001, &[4_000; 2]), [1_501, 1_500]);
        assert_eq!(split(4_000, &[0, 4_000]), [0, 4_000]);
        assert_eq!(split(5_000, &[4_000, 1_000, 4_000]), [2_000, 1_000, 2_000]);
    }
}
