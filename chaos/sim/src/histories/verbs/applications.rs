//! Whole applications and their payments: a portal's orders, and batches.

use super::cases::{answers, document, opening, start};
use crate::histories::{
    checks::Invariant::Offered,
    commands::kinds_of,
    region::{Resident, admin, principal},
    services::{self, FEE},
    world::World,
};
use okno_domain::case::ledger::money::PAYMENTS_MAX;
use okno_domain::{
    case::{Case, Command, FeeRecord, FeeStatus, Opening, State, submit::Submission},
    catalogue::Route,
    directory::{self, Directory},
    entity::Principal,
    file::Media,
    grant::{Action, Grant, Grantee},
    people::Applicant,
    registry::AnyCommand,
};
use std::sync::Arc;

super::verbs! {
    offline {}
    online { confirm_delivery Papers 30, order Inbox 20, repeat_order Inbox 2, change_order Inbox 6, pay Fee 10, add_to_batch Batches 8, }
}

/// Returns the portal whose grant lets it report payments.
fn shop() -> Principal {
    principal("portal", "shop")
}

fn submission(opening: Opening, fee: Option<FeeRecord>) -> Submission {
    let documents = vec![document("passport", "")];
    Submission {
        opening: Arc::new(opening),
        documents,
        fee,
        case_bytes_max: u64::MAX,
        is_final: false,
        key: "order-1".into(),
    }
}

/// Makes a payment at the bank, or names one that was made earlier.
fn payment(w: &mut World, kopecks: u64) -> FeeRecord {
    let earlier = w.payments.keys().next().cloned().filter(|_| !w.varies());
    let reference = earlier.unwrap_or_else(|| format!("payment-{}", w.cluster.commands));
    let mut cases = w.cases.iter().filter_map(|tracked| tracked.seen.as_ref());
    let is_listed =
        cases.any(|case| case.bound_payments().iter().any(|one| one.reference.contains(&reference)));
    let total = w.payments.entry(reference.clone()).or_insert(kopecks);
    // While no case lists the payment, the product knows no other sum of it than this one.
    if !is_listed {
        *total = kopecks.max(*total);
    }
    FeeRecord { reference, paid_kopecks: kopecks, ..FeeRecord::default() }
}

/// Lets the portal confirm that the first applicant of its order has got the result.
fn confirm_delivery(w: &mut World) -> Option<()> {
    let (names_party, names_files) = (w.varies(), w.pick(2) == 0);
    // Few orders get this far by chance.
    for _ in 0..4 {
        if w.case().filter(|case| case.is_external())?.state() != State::ReadyForIssue {
            super::cases::advance(w)?;
        }
    }
    super::cases::attach_result(w)?;
    let case = w.case().filter(|case| case.state() == State::ReadyForIssue)?;
    let mut grant = w.cluster.world().directory.grant(Grantee::Portal, &shop().id)?.clone();
    if grant.actions.insert(Action::ConfirmDelivery) {
        w.send::<Directory>(&admin(), directory::ENTITY_ID, directory::Command::PutGrant(Box::new(grant)))?;
    }
    let first = case.parties().first()?.id;
    let results = case.documents().filter(|one| one.effective_kind() == "result").map(|one| one.number);
    let (party, documents) = (if names_party { first } else { 0 }, results.filter(|_| names_files).collect());
    let confirm = okno_domain::case::ledger::Command::ConfirmDelivery { party, documents };
    w.send::<Case>(&shop(), case.id(), confirm.into())?;
    w.tracked().collectors.extend(case.applicants().next().map(Resident::of));
    Some(())
}

pub fn order(w: &mut World) -> Option<()> {
    let service = services::ruled(w.one_of([Route::Automatic, Route::Authority])?);
    let answers = Some(answers(w, &service, false)?);
    let opening = Opening { answers, ..opening(w, Some(service))? };
    if w.cluster.world().directory.grant(Grantee::Portal, &shop().id).is_none() {
        let mut grant = Grant::standard(Grantee::Portal, &shop().id);
        grant.actions.insert(Action::ReportPayments);
        w.send::<Directory>(&admin(), directory::ENTITY_ID, directory::Command::PutGrant(Box::new(grant)))?;
    }
    let order = submission(opening, (!w.varies()).then(|| payment(w, FEE)));
    start(w, &shop(), Command::Submit(Box::new(order.clone())))?;
    w.tracked().order = Some(order);
    Some(())
}

/// Sends the last order again, as a portal does that has lost the response.
fn repeat_order(w: &mut World) -> Option<()> {
    let case = w.case().filter(|case| !case.is_blocked() && !w.tracked().is_order_old)?;
    let order = Submission { is_final: true, ..w.tracked().order.clone()? };
    let refusal = w.refusal_of(&shop(), Command::Submit(Box::new(order)));
    w.expect(refusal.is_none(), Offered, "an unchanged submission is refused", &refusal);
    let is_same = w.cluster.read::<Case>(case.id()).as_ref() == Some(&case);
    w.expect(is_same, Offered, "an unchanged submission changes the case", &());
    Some(())
}

/// Submits a portal's draft with another answer, document or contact.
fn change_order(w: &mut World) -> Option<()> {
    let case = w.case().filter(|case| case.state() == State::Draft && !case.is_blocked())?;
    let mut order = Submission { fee: None, ..w.tracked().order.clone()? };
    let opening = Arc::make_mut(&mut order.opening);
    opening.applicants = case.applicants().cloned().map(Arc::new).collect();
    match (w.pick(4), Arc::make_mut(&mut opening.applicants[0])) {
        (0, Applicant::Person(person)) => person.contact.email = "other@mail.example".into(),
        (1, _) => (order.documents[0].note, order.documents[0].files) = (w.text(), vec![w.file(Media::Pdf)]),
        _ => opening.answers = answers(w, &opening.service, true),
    }
    let (plan, _) = case.plan(&order, &shop(), w.cluster.world().at(w.cluster.now_ms)).ok()?;
    let plan = Vec::from_iter(plan.into_iter().filter_map(|one| kinds_of(&AnyCommand::Case(one))[0]));
    match w.refusal_of(&shop(), Command::Submit(Box::new(order.clone()))) {
        Some(reason) => w.expect(false, Offered, "a planned submission is refused", &(reason, plan)),
        None => w.tracked().order = Some(order),
    }
    Some(())
}

/// Pays what the case shows as unpaid. Its portal reports that sum, whereas a clerk records and checks the total.
fn pay(w: &mut World) -> Option<()> {
    let (case, world) = (w.case().filter(|case| case.is_open() && !case.is_blocked())?, w.cluster.world());
    let (status, unpaid) =
        (case.fee(world.at(w.cluster.now_ms))?.status, case.balance(world.at(w.cluster.now_ms)).unpaid);
    let old = case.head().fee.as_deref().cloned().unwrap_or_default();
    if status != FeeStatus::Due {
        (status == FeeStatus::Unchecked).then_some(())?;
        return w.give(Command::RecordFee(Box::new(FeeRecord { checked: true, ..old })));
    }
    let (by, paid_kopecks, checked) = match w.tracked().order {
        Some(_) => (shop(), unpaid, false),
        _ => (w.head_of(case.holding_office()), old.paid_kopecks + unpaid, true),
    };
    let record = FeeRecord { paid_kopecks, checked, exemption: old.exemption, ..payment(w, unpaid) };
    // A further payment has a reference of its own.
    let record = if old.paid_kopecks > 0 { FeeRecord { reference: w.text(), ..record } } else { record };
    (case.payments().len() < PAYMENTS_MAX).then_some(())?;
    let has_refund = |other: &Case| {
        other.refunds().next().is_some()
            && other.bound_payments().iter().any(|one| one.reference == record.reference)
    };
    let is_refunded = w.others(&case).iter().any(has_refund);
    // A new payment takes the place of a disputed one.
    let is_summed = !w.cluster.is_cut && case.balance(world.at(w.cluster.now_ms)).disputed == 0;
    match w.refusal_of(&by, Command::RecordFee(Box::new(record))) {
        Some(_) if is_refunded && by.kind == "operator" => return None,
        Some(reason) => {
            let part = if old.paid_kopecks > 0 { "rest" } else { "whole" };
            w.expect(false, Offered, "the unpaid sum is refused", &(reason, by.kind, part));
        }
        None => w.tracked().paid = is_summed.then_some(old.paid_kopecks + unpaid),
    }
    Some(())
}

/// Opens a further case in the batch that is named after the current one, with the same parties and a share of the same payment.
fn add_to_batch(w: &mut World) -> Option<()> {
    let case = w.case().filter(|case| w.has_rules() && !case.is_blocked())?;
    let (root, free) = (case.head(), w.cases.iter().position(|tracked| tracked.id.is_empty())?);

    let mut opening = Opening::new(&root.office, &root.service, case.applicants().cloned());
    opening.details.batch = format!("batch-{}", w.slot);
    let share = root.fee.as_deref().filter(|fee| w.payments.contains_key(&fee.reference));
    let share = share.map(|fee| FeeRecord { exemption: String::new(), ..fee.clone() });
    let (own, by) = (std::mem::replace(&mut w.slot, free), w.head_of(&root.office));
    let opened = start(w, &by, Command::Submit(Box::new(submission(opening, share.clone()))));
    w.slot = own;
    if let Some(share) = opened.and(share) {
        *w.payments.get_mut(&share.reference)? += share.paid_kopecks;
    }
    opened
}
