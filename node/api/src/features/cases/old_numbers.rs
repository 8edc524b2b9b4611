//! Finds an imported case by the number that it had in the previous system.

use crate::{backend::Backend, call::Call, failure::Result, features::cases::convert::summary};
use okno_domain::{case::Case, number::CaseNumber};
use okno_proto::v1;
use okno_runtime::CaseFilter;

pub(crate) fn by_old_number(backend: &Backend, text: &str) -> Result<Vec<Case>> {
    let found = backend.query.snapshot().and_then(|snapshot| snapshot.cases_by_old_number(text));
    found.map_err(|error| backend.storage_failure(error))
}

/// Returns the case whose own number is `text`.
pub(crate) fn by_own_number(backend: &Backend, text: &str) -> Result<Option<Case>> {
    let Ok(number) = text.parse::<CaseNumber>() else { return Ok(None) };
    let found = backend.query.list_cases(&CaseFilter::Number(number), None, 1);
    Ok(found.map_err(|error| backend.storage_failure(error))?.cases.pop().map(|read| read.value))
}

/// Answers a search by number if the caller may read a case that had this number in another system. A case that has
/// it as its own number comes first.
pub(crate) async fn find_by_old_number(
    call: &Call,
    message: &v1::ListCasesRequest,
) -> Result<Option<v1::ListCasesResponse>> {
    let Some(v1::CaseFilter { by: Some(v1::case_filter::By::Number(text)) }) = &message.filter else {
        return Ok(None);
    };
    call.read_barrier(message.read.as_ref()).await?;
    let (meta, scope) = (call.read_meta(), call.scope()?);
    let mut cases = by_old_number(call, text)?;
    cases.retain(|case| scope.covers_case(case));
    if cases.is_empty() {
        return Ok(None);
    }
    call.context.audit.access_granted();
    call.record_read("list number=*")?;
    let own = by_own_number(call, text)?.filter(|own| scope.covers_case(own) && !cases.contains(own));
    let cases = own.iter().chain(&cases).map(summary).collect();
    Ok(Some(v1::ListCasesResponse { meta, cases, ..Default::default() }))
}

/// Returns the id of the caller's only case that had this number in another system, unless one of the caller's cases has
/// it as its own number.
pub(crate) async fn id_by_old_number(call: &Call, text: &str) -> Result<Option<String>> {
    call.read_barrier(None).await?;
    let mut cases = by_old_number(call, text)?;
    if cases.is_empty() {
        return Ok(None);
    }
    let scope = call.scope()?;
    cases.extend(by_own_number(call, text)?);
    cases.retain(|case| scope.covers_case(case));
    // A corrected row of an import has the old number of the annulled case that it replaces.
    if cases.len() > 1 {
        cases.retain(|case| !case.is_annulled());
    }
    Ok(if let [only] = &cases[..] { Some(only.id().to_owned()) } else { None })
}
