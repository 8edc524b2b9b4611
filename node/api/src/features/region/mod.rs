//! Handlers of `okno.v1.RegionService`, with which an officer looks beyond their own offices. These reads are
//! separate methods, so that the audit trail shows each of them as such.

pub(crate) mod convert;

use crate::{
    backend::Backend,
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Result},
    features::cases::{convert::summary, filter_from, people},
    lookup::case_ref,
    rpc::Routes,
    wire::required,
};
use okno_domain::{
    case::{Case, Command, copies::issuer_key},
    directory::Role,
    refusal::{ACCESS_DENIED, refuse},
    typed,
};
use okno_proto::v1::{self, case_filter::By};
use okno_runtime::CaseFilter;
use std::cmp::Reverse;

/// The maximum number of cases that a search shows.
const FOUND_MAX: usize = 20;
/// The number of cases that are loaded at a time.
const LOADED_MAX: usize = 400;
/// The number of one applicant's cases that a search reads.
const HISTORY_MAX: usize = 10_000;
/// The number of cases whose spellings of an issuer are compared.
const ISSUER_CASES_MAX: usize = 50;

/// Registers the handlers of `okno.v1.RegionService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .unary(search_region)
        .unary(get_region_case)
        .unary(find_issuer)
        .write(choose_issuing_office);
}

/// Checks that the caller is an officer or head of some office.
fn expect_clerk(call: &Call) -> Result<()> {
    call.expect_role(&[Role::Officer, Role::Head])?;
    let world = call.query.world();
    if world.directory.person(&call.caller().id).is_none_or(|person| person.offices.is_empty()) {
        return Err(Failure::Refused(refuse(ACCESS_DENIED)));
    }
    call.context.audit.access_granted();
    Ok(())
}

/// Applies a filter to every office. Returns the newest cases before a position that are not blocked, and whether there are more.
pub(crate) fn search(
    backend: &Backend,
    filter: &CaseFilter,
    before: Option<&[u8]>,
) -> Result<(Vec<Case>, bool)> {
    let offices = backend.query.world().directory.index_offices().into_iter();
    let filters: Vec<_> = match filter {
        CaseFilter::Name { name, .. } => {
            offices.map(|office| CaseFilter::Name { office, name: name.clone().by_beginning() }).collect()
        }
        CaseFilter::Phone { phone, .. } => {
            offices.map(|office| CaseFilter::Phone { office, phone: phone.clone() }).collect()
        }
        other => {
            return history(backend, other, before).map(|(cases, older, is_cut)| (cases, older || is_cut));
        }
    };
    let mut before = before.and_then(<[u8]>::split_first_chunk).map(|(opened, id)| {
        (i64::from_be_bytes(*opened) ^ i64::MIN, String::from_utf8_lossy(id).into_owned())
    });
    backend.blocking_read(|| {
        let (snapshot, mut cases) = (backend.query.snapshot()?, Vec::new());
        loop {
            let mut found = snapshot.newest_matches(&filters, before.as_ref(), FOUND_MAX + 1)?;
            for (_, id) in &found {
                cases.extend(
                    snapshot.entity::<Case>(id)?.map(|read| read.value).filter(|case| !case.is_blocked()),
                );
            }
            if cases.len() > FOUND_MAX || found.len() <= FOUND_MAX {
                return Ok(newest(cases, false));
            }
            before = found.pop_first();
        }
    })
}

/// Returns the newest of an applicant's cases before a position, whether there are older ones, and whether the scan was cut.
fn history(backend: &Backend, filter: &CaseFilter, before: Option<&[u8]>) -> Result<(Vec<Case>, bool, bool)> {
    backend.blocking_read(|| {
        let (snapshot, mut found, mut cursor) = (backend.query.snapshot()?, (Vec::new(), false), None);
        // The index is not ordered by time.
        for _ in 0..HISTORY_MAX / LOADED_MAX {
            let page = snapshot.list_cases(filter, cursor.as_ref(), LOADED_MAX)?;
            let cases = page.cases.into_iter().map(|read| read.value);
            found.0.extend(cases.filter(|case| before.is_none_or(|before| &position(case)[..] < before)));
            (found, cursor) = (newest(found.0, found.1), page.next);
            if cursor.is_none() {
                break;
            }
        }
        Ok((found.0, found.1, cursor.is_some()))
    })
}

/// Returns the key that orders cases by the time of their opening.
fn position(case: &Case) -> Vec<u8> {
    let opened = case.head().opened.as_ref().map_or(0, |stamp| stamp.at_ms);
    [&(opened ^ i64::MIN).to_be_bytes(), case.id().as_bytes()].concat()
}

/// Keeps the newest of the cases that are not blocked, and says whether there are more.
pub(crate) fn newest(mut cases: Vec<Case>, more: bool) -> (Vec<Case>, bool) {
    cases.retain(|case| !case.restrictions().is_blocked());
    cases.sort_by_cached_key(|case| Reverse(position(case)));
    // The owner and the holder both index a case.
    cases.dedup_by(|one, other| one.id() == other.id());
    let more = more || cases.len() > FOUND_MAX;
    cases.truncate(FOUND_MAX);
    (cases, more)
}

async fn find_issuer(call: NodeRead, message: v1::FindIssuerRequest) -> Result<v1::FindIssuerResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    expect_clerk(&call)?;
    let found =
        okno_application::typed::issuer_code(&message.code).and_then(|code| Some((issuer_key(&code)?, code)));
    let (key, code) =
        found.ok_or_else(|| Failure::field("code", "ожидается шесть цифр", "expected six digits"))?;
    let year = crate::wire::date_opt("issued_on", &message.issued_on)?.map(|day| day.year());
    let page =
        call.blocking_read(|| call.query.list_cases(&CaseFilter::Applicant(key), None, ISSUER_CASES_MAX))?;
    let usable = page.cases.iter().map(|read| &read.value).filter(|case| {
        !case.is_blocked() && !case.is_annulled() && (case.head().due.is_some() || !case.is_external())
    });
    let all = Vec::from_iter(usable.flat_map(Case::passports).filter(|one| one.issuer_code == code));
    let best = all.iter().min_by_key(|one| {
        let distance = year.map(|year| one.issued_on.map_or(u16::MAX, |day| day.year().abs_diff(year)));
        (distance, Reverse(all.iter().filter(|other| other.issued_by == one.issued_by).count()))
    });
    Ok(v1::FindIssuerResponse {
        meta: call.read_meta(),
        name: best.map(|one| one.issued_by.clone()).unwrap_or_default(),
    })
}

async fn search_region(
    call: NodeRead,
    mut message: v1::SearchRegionRequest,
) -> Result<v1::SearchRegionResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    expect_clerk(&call)?;
    let meta = call.read_meta();
    let (mut imported, mut next_page_token) = (Vec::new(), String::new());
    match message.filter.as_mut().and_then(|filter| filter.by.as_mut()) {
        // The conversion requires an office, which the search replaces.
        Some(By::Name(by) | By::Phone(by)) => "all".clone_into(&mut by.office),
        Some(By::Number(text)) => {
            imported = call.cases_by_old_number(text)?;
        }
        Some(By::Applicant(_) | By::Object(_)) => {}
        _ => {
            let russian = "ожидается number, applicant, name или phone";
            return Err(Failure::field("filter", russian, "expected one of number, applicant, name, phone"));
        }
    }
    let (found, more) = match filter_from(message.filter.as_ref()) {
        Ok((filter, _)) => {
            let filter = call.resolve_applicant_filter(filter, message.filter.as_ref())?;
            call.context.audit.note_search(call.filter_hashes(&filter));
            let key = if let CaseFilter::Applicant(key) = &filter {
                key.to_vec()
            } else {
                format!("{filter:?}").into_bytes()
            };
            let page = call.page(0, (1, 1), &key, &message.page_token)?;
            let (cases, more) = search(&call, &filter, page.after.as_deref())?;
            if let Some(last) = cases.last().filter(|_| more) {
                next_page_token = call.next_page(&key, &position(last));
            }
            (cases, more)
        }
        Err(failure) if imported.is_empty() => return Err(failure),
        Err(_) => Default::default(),
    };
    call.record_read("search in all offices")?;
    let (cases, truncated) = newest([found, imported].concat(), more);
    Ok(v1::SearchRegionResponse {
        meta,
        cases: cases.iter().map(summary).collect(),
        truncated,
        next_page_token,
    })
}

async fn get_region_case(
    call: NodeRead,
    message: v1::GetRegionCaseRequest,
) -> Result<v1::GetRegionCaseResponse> {
    let id = case_ref(&message.case_id)?.id;
    let call = call.read_barrier(message.read.as_ref()).await?;
    expect_clerk(&call)?;
    let meta = call.read_meta();
    call.record_read(&id)?;
    let case = call.stored_case(&id)?;
    case.restrictions().expect_unblocked().map_err(Failure::Refused)?;
    let applicants = case.applicants().map(people::applicant).collect();
    Ok(v1::GetRegionCaseResponse { meta, case: Some(summary(&case)), applicants })
}

async fn choose_issuing_office(
    call: NodeWrite,
    message: v1::ChooseIssuingOfficeRequest,
) -> Result<v1::ChooseIssuingOfficeResponse> {
    let target = case_ref(&message.case_id)?;
    let office = call.resolve_office(&typed::code(required("office", &message.office)?));
    let (_, meta) = call.command_to::<Case>(target, Command::ChooseIssuer { office }).await?;
    Ok(v1::ChooseIssuingOfficeResponse { meta })
}
