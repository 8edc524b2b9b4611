//! The handler of `okno.v1.CallCentreService`. An operator finds a case only by a full number that the caller
//! names, so the region's cases cannot be browsed.

use crate::{
    call::NodeRead,
    failure::{Failure, Result},
    features::{region, telephone::disclose_case},
    rpc::Routes,
};
use okno_domain::{directory::Role, people::applicant_key, typed};
use okno_proto::v1;
use okno_runtime::CaseFilter;

/// The maximum length of a query, in characters.
const QUERY_MAX: usize = 100;

/// Registers the handler of `okno.v1.CallCentreService`.
pub fn routes(routes: &mut Routes) {
    routes.online().unary(find_case_status);
}

/// Returns a filter for each way in which the text may identify an applicant.
fn applicant_filters(text: &str) -> Vec<CaseFilter> {
    let phone = typed::phone(text);
    let phone = typed::phone_key(&phone).filter(|_| okno_domain::validators::phone(&phone).is_ok());
    let mut numbers = std::collections::BTreeSet::from([typed::applicant_number(text)]);
    numbers.extend(typed::applicant_numbers(text));
    let by_number = numbers.iter().filter_map(|number| applicant_key(number)).map(CaseFilter::Applicant);
    by_number.chain(phone.map(|phone| CaseFilter::Phone { office: String::new(), phone })).collect()
}

async fn find_case_status(
    call: NodeRead,
    message: v1::FindCaseStatusRequest,
) -> Result<v1::FindCaseStatusResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.expect_role(&[Role::CallOperator])?;
    call.context.audit.access_granted();
    let text = message.query.trim();
    if text.chars().count() > QUERY_MAX || !text.contains(char::is_numeric) {
        return Err(Failure::field(
            "query",
            "нужен номер дела, телефон, СНИЛС, ИНН или номер документа",
            "expected a case number, a telephone number, СНИЛС, ИНН or a document number",
        ));
    }
    call.context.audit.note_search(call.search_hashes(text));
    call.record_read("search in all offices")?;
    let (meta, mut found, mut more) = (call.read_meta(), call.cases_by_any_number(text)?, false);
    for filter in applicant_filters(text) {
        let (cases, truncated) = region::search(&call, &filter, None)?;
        found.extend(cases);
        more |= truncated;
    }
    found.retain(|case| case.head().public_number().is_some() && call.context.reaches(&case.head().office));
    let ((found, more), world) = (region::newest(found, more), call.query.world());
    let mut cases = Vec::new();
    for case in &found {
        let office = world.directory.office(case.applicant_office(&world.directory));
        cases.push(v1::CaseStatus {
            case_id: case.id().to_owned(),
            status: Some(disclose_case(&call, case)?),
            applicant: case.caller_name(text),
            obligations: super::cases::obligations::with_papers(case, call.dated(&world))
                .map(super::cases::tasks::for_applicant),
            office_phone: office.map(|office| office.details.phone.clone()).unwrap_or_default(),
        });
    }
    Ok(v1::FindCaseStatusResponse { meta, cases, more })
}
