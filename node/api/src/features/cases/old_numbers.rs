//! Finds an imported case by the number that it had in the previous system.

use crate::{call::Call, failure::Result, features::cases::convert::summary};
use okno_proto::v1;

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
    let mut cases = call.cases_by_old_number(text)?;
    cases.retain(|case| scope.covers_case(case));
    if cases.is_empty() {
        return Ok(None);
    }
    call.context.audit.access_granted();
    call.record_read("list number=*")?;
    let own = call.case_by_own_number(text)?.filter(|own| scope.covers_case(own) && !cases.contains(own));
    let cases = own.iter().chain(&cases).map(summary).collect();
    Ok(Some(v1::ListCasesResponse { meta, cases, ..Default::default() }))
}
