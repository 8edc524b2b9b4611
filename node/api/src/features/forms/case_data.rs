//! The one source of what a case's form states. It reads nothing, so a print and the check of an earlier print get the same data.

use super::{application::Application, fee, sheets};
use crate::features::cases::papers;
use okno_domain::{
    case::{
        Case, Document, DocumentForm, DocumentHandling, Lifecycle, State,
        ledger::custody::{Holder, Item},
        printable::not_due,
        release::Way,
    },
    catalogue::Dated,
    entity::Refusal,
    time::DAY_MS,
};
use okno_templates::{Form, data};

/// What a form needs beside the case.
pub(super) struct Beside<'a> {
    pub catalogue: Dated<'a>,
    pub application: &'a Application,
    /// The other cases of the batch.
    pub batch: &'a [Case],
    /// What a paper copy shows.
    pub original: data::Original,
}

/// Returns a form's whole data, apart from the act of printing: who prints it where and when, their note, and the site's address.
pub(super) fn data(form: Form, case: &Case, beside: Beside<'_>) -> data::Case {
    let (catalogue, directory) = (beside.catalogue, beside.catalogue.directory);
    let mut data = data::Case { original: beside.original, ..sheets::case(case, catalogue, directory) };
    beside.application.add_to(&mut data);
    if matches!(form, Form::Issue | Form::PaperCopy | Form::Papers) {
        data.office = sheets::office(directory, case.holding_office());
    }
    match form {
        // A region's own template of the slip also prints `amount` as the sum to pay.
        Form::Fee => data.fee.amount = fee::written(case.balance(catalogue).unpaid),
        Form::Papers => data.moved = sheets::last_move(case, catalogue, directory).unwrap_or_default(),
        // What is signed before the acceptance has the number that is reserved for the case.
        Form::Application | Form::Consent if case.state() == State::Draft => {
            data.number = case.head().number.map(|number| number.to_string()).unwrap_or_default();
        }
        Form::Receipt => data.batch = receipt_rows(case, &data, beside.batch, catalogue),
        Form::Issue => {
            // The receipt is for the latest hand-out, so it names only the parties whose copies that covered.
            let latest = case.steps().filter(|record| record.step.kind().hands_out()).last();
            let mut parties = case.parties().into_iter();
            data.applicants
                .retain(|_| parties.next().is_some_and(|party| case.hand_out_to(party.id) == latest));
            let named = |one: &Document| sheets::paper(case, Item::Document(one.number), catalogue);
            data.originals =
                latest.into_iter().flat_map(|record| case.returned_with(record)).map(named).collect();
            let owed = case.papers().filter(|(item, _)| *item != Item::Result && case.is_owed(*item));
            data.originals_owed = Vec::from_iter(owed.map(|(item, holder)| {
                let place = if holder == Holder::Authority { "в ведомстве" } else { "в МФЦ" };
                format!("{} ({place})", sheets::paper(case, item, catalogue))
            }));
            // A blocked or withdrawn case releases no result.
            let results = case.release(Way::Desk, catalogue).into_iter().flatten();
            data.results =
                results.filter(|one| !(one.note.is_empty() && one.reference.is_empty())).map(named).collect();
            data.batch = issue_rows(case, beside.batch, catalogue);
        }
        _ => {}
    }
    data
}

/// Refuses a form that would lack a fact which it states.
pub(super) fn expect_stated(form: Form, data: &data::Case, has_numbers: bool) -> Result<(), Refusal> {
    let fee = &data.fee;
    let (facts, russian, english): (&[&String], _, _) = match form {
        // The queue assigns the case number shortly after the case is created.
        Form::Receipt if has_numbers => {
            (&[&data.number], "Номер дела ещё присваивается", "a case that has got its number: try again")
        }
        Form::Papers => {
            (&[&data.moved.direction], "Сначала отметьте передачу документов", "a recorded move of papers")
        }
        Form::Refund => (
            &[&fee.reference, &fee.paid, &fee.refundable],
            "В деле нет платежа, который можно вернуть",
            "a payment that can be refunded",
        ),
        Form::Fee => (
            &[&fee.amount, &fee.payee.account],
            "У пошлины нет суммы или реквизитов. Сообщите методологу",
            "a fee with a sum and bank details",
        ),
        _ => return Ok(()),
    };
    if facts.iter().any(|fact| fact.is_empty()) { Err(not_due(russian, english)) } else { Ok(()) }
}

/// Returns a row for each case of the batch for which `remark` says that it shares the sheet, oldest first.
fn rows(case: &Case, batch: &[Case], remark: impl Fn(&Case) -> Option<String>) -> Vec<data::BatchCase> {
    let mut members =
        Vec::from_iter(batch.iter().chain((!case.head().details.batch.is_empty()).then_some(case)));
    members.sort_by_key(|one| one.head().opened.as_ref().map(|stamp| stamp.at_ms));
    let row = |one: &Case| {
        let remark = remark(one)?;
        Some(data::BatchCase {
            number: one.head().public_number()?.to_string(),
            code: one.receipt_code(),
            object: if remark.is_empty() {
                one.object().to_owned()
            } else {
                format!("{} — {remark}", one.object())
            },
        })
    };
    members.into_iter().filter(|one| !one.is_annulled() && !one.is_blocked()).filter_map(row).collect()
}

/// Returns what a receipt says about each document that was taken from the applicant.
fn taken(case: &Case) -> impl Iterator<Item = (&str, DocumentForm, DocumentHandling, u32, &str, &str)> {
    let taken = case.documents().filter(|one| one.effective_kind() != okno_application::documents::RESULT);
    taken.map(|one| (&*one.kind, one.form, one.handling, one.sheets, &*one.reference, &*one.note))
}

/// Lists the cases for which the receipt's service, day, office and documents are true too. A row says if its fee stands otherwise.
fn receipt_rows(case: &Case, own: &data::Case, batch: &[Case], catalogue: Dated<'_>) -> Vec<data::BatchCase> {
    rows(case, batch, |one| {
        let other = sheets::case(one, catalogue, catalogue.directory);
        let reads_the_same = (&other.service.name, &other.ready_by, &other.collect_in)
            == (&own.service.name, &own.ready_by, &own.collect_in)
            && taken(one).eq(taken(case));
        let has_same_fee = (&other.fee.amount, &other.fee.status) == (&own.fee.amount, &own.fee.status);
        // Each party gets the receipt, and so the access codes on it.
        (reads_the_same && one.has_applicants_of(case)).then(|| {
            if has_same_fee {
                String::new()
            } else {
                format!("плата {}, {}", other.fee.amount, other.fee.status)
            }
        })
    })
}

/// Lists the cases that were issued to the same person on the same day. They may have ended differently, so a row names its result.
fn issue_rows(case: &Case, batch: &[Case], catalogue: Dated<'_>) -> Vec<data::BatchCase> {
    let recipient = |one: &Case| match &one.head().life {
        Lifecycle::Issued { received_by, at_ms, .. } => Some((received_by.clone(), at_ms / DAY_MS)),
        _ => None,
    };
    rows(case, batch, |one| {
        (recipient(one) == recipient(case)).then(|| papers::name(one, Item::Result, catalogue))
    })
}
