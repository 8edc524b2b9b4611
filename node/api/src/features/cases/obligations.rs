//! What the parties of a case owe and are owed. The case's page, its receipt, the status page and the work list all show this.

use crate::wire::date_text;
use okno_domain::{
    case::{Case, FeeStatus},
    catalogue::{Catalogue, DocumentKind},
};
use okno_proto::v1;

pub(crate) fn obligations(case: &Case, catalogue: &Catalogue) -> Option<v1::Obligations> {
    let service = case.service(catalogue)?;
    let (needs, missing) = (case.requirements(service), case.owed_documents(service));
    let named = |kind: &&DocumentKind| v1::Ground {
        code: kind.code.clone(),
        name: Some(v1::Text { ru: kind.name.ru.clone(), en: kind.name.en.clone() }),
    };
    let unpaid = case.fee(catalogue).filter(|fee| fee.status == FeeStatus::Due && case.is_open());
    let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    Some(v1::Obligations {
        missing_documents: missing.iter().map(named).collect(),
        documents_due: date_text(case.documents_due().filter(|_| !missing.is_empty())),
        unpaid_kopecks: unpaid.map_or(0, |_| case.unpaid_kopecks(catalogue)),
        refundable_kopecks: case.refundable_kopecks(catalogue),
        payer: count(needs.payer + 1),
        in_person: needs.is_collected_in_person(service.representative),
        awaited_requests: if case.is_open() { case.awaited_requests(catalogue) } else { Vec::new() },
        copies_left: count(case.copies_left()),
        correctable: case.is_correctable(),
    })
}
