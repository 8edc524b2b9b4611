//! What the parties of a case owe and are owed. The case's page, its receipt, the status page and the work list all show this.

use super::tasks;
use crate::wire::date_text;
use okno_domain::case::{
    Lifecycle,
    ledger::{Topic, custody::Cause},
};
use okno_domain::{
    case::{Case, FeeStatus},
    catalogue::{Dated, DocumentKind},
};
use okno_proto::v1;

/// Returns the obligations for a row of a list: without the papers, and without the sentences of the tasks.
pub(crate) fn obligations(case: &Case, catalogue: Dated<'_>) -> Option<v1::Obligations> {
    let tasks = case.todo(catalogue).iter().map(|task| tasks::brief(case, task)).collect();
    Some(v1::Obligations { tasks, ..facts(case, catalogue)? })
}

fn facts(case: &Case, catalogue: Dated<'_>) -> Option<v1::Obligations> {
    let service = case.service(catalogue)?;
    let (needs, missing) = (case.requirements(service), case.owed_documents(service));
    let named = |kind: &&DocumentKind| v1::Ground {
        code: kind.code.clone(),
        name: Some(v1::Text { ru: kind.name.ru.clone(), en: kind.name.en.clone() }),
    };
    let unpaid = case.fee(catalogue).filter(|fee| fee.status == FeeStatus::Due && case.is_open());
    let balance = case.balance(catalogue);
    let ground = if let Lifecycle::Suspended(pause) = &case.head().life {
        service.suspension(&pause.reason)
    } else {
        None
    };
    let owed = if case.is_open() { case.owed_requests(catalogue) } else { Vec::new() };
    let unsendable = owed.iter().filter(|one| one.obstacle.is_some()).map(|one| v1::Ground {
        code: one.kind.code.clone(),
        name: Some(v1::Text { ru: one.kind.title.ru.clone(), en: one.kind.title.en.clone() }),
    });
    let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    Some(v1::Obligations {
        missing_documents: missing.iter().map(named).collect(),
        documents_due: date_text(case.documents_due().filter(|_| !missing.is_empty())),
        unpaid_kopecks: unpaid.map_or(0, |_| balance.unpaid),
        refundable_kopecks: balance.refundable,
        payer: count(needs.payer + 1),
        in_person: needs.is_collected_in_person(service.representative),
        awaited_requests: owed.iter().map(|one| one.kind.code.clone()).collect(),
        unsendable_requests: unsendable.collect(),
        copies_left: count(case.copies_left()),
        correctable: case.is_correctable(),
        papers: Vec::new(),
        tasks: Vec::new(),
        recalled: case.is_recalled(),
        correcting: case.note(Topic::Misprint).is_some(),
        suspension_ground: ground.map(|own| v1::Text { ru: own.name.ru.clone(), en: own.name.en.clone() }),
        needed: case.note(Topic::Needed).unwrap_or_default().to_owned(),
    })
}

pub(crate) fn with_papers(case: &Case, catalogue: Dated<'_>) -> Option<v1::Obligations> {
    Some(v1::Obligations {
        papers: super::papers::papers(case, catalogue),
        tasks: case.todo(catalogue).iter().map(|task| tasks::described(case, task, catalogue)).collect(),
        ..facts(case, catalogue)?
    })
}

pub(super) fn ledger(case: &Case, catalogue: Dated<'_>) -> v1::CaseLedger {
    let (balance, ledger) = (case.balance(catalogue), case.ledger());
    let payments = case.payments().into_iter().map(|one| v1::CasePayment {
        reference: one.reference,
        paid_kopecks: one.share,
        total_kopecks: one.total,
        checked: one.checked,
    });
    v1::CaseLedger {
        payments: payments.collect(),
        refunds: case.refunds().map(|print| print.number).collect(),
        applied_kopecks: balance.applied,
        moved_to: ledger.money.given.keys().cloned().collect(),
        moved_kopecks: balance.moved,
        moved_from: case.moved_from().unwrap_or_default().to_owned(),
        moves: u32::try_from(ledger.moves.len()).unwrap_or(u32::MAX),
        has_act: ledger.moves.iter().any(|one| one.cause == Cause::Clerk),
        result_returnable: case.can_return_result(),
        batch: Vec::new(),
        disputes: Vec::new(),
        answers_outdated: case.has_outdated_answers() && (case.takes_answers() || case.is_correctable()),
    }
}
