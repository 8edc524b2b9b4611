//! Handlers of `okno.v1.TelephoneService`, which reports a case's status to a telephone caller who keys in
//! the digits of a receipt (R-I13).
//!
//! All calls arrive from one telephone exchange, so failed attempts count against the person calling, never
//! against the certificate or its address. They are counted separately from attempts on the applicant's web
//! page, so a telephone caller cannot lock that page.

use crate::{
    attempts::AttemptLimiter,
    backend::Backend,
    call::{Call, NodeRead},
    failure::{Failure, Result},
    features::{
        applicants::{attempts_exhausted, receipt_unknown},
        cases,
    },
    rpc::Routes,
    wire::to_wire,
};
use okno_domain::{
    case::{Case, State},
    number::CaseNumber,
    typed,
};
use okno_proto::v1;
use okno_runtime::CaseFilter;
use std::{cmp::Reverse, sync::Arc, time::Instant};

/// The maximum number of invalid receipts per caller, hour and node.
const TRIES_OF_CALLER: u32 = 5;
/// The maximum number of invalid codes per case, hour and node, from all callers together. It exceeds one
/// caller's limit, so no single caller can lock a case. It does not apply to the applicant's own telephone.
const TRIES_OF_NUMBER: u32 = TRIES_OF_CALLER + 1;
/// The number of digits in a phone number with its area code. A shorter number does not identify a caller.
const PHONE_DIGITS: usize = 10;
/// The maximum size in bytes of the phone number and of the call id that an exchange reports.
const CALLER_MAX: usize = 64;
/// The maximum number of cases listed, one for each key from 1 to 9.
const LISTED_MAX: usize = 9;

struct AttemptLimits {
    callers: AttemptLimiter,
    numbers: AttemptLimiter,
}

struct Caller {
    /// The phone number, normalized as in the index of cases. `None` if the number is hidden.
    phone: Option<String>,
    /// The key under which failed attempts are counted: the phone number, or the call id if the number is
    /// hidden.
    key: String,
}

impl Caller {
    fn of(caller: Option<v1::TelephoneCaller>) -> Result<Self> {
        let v1::TelephoneCaller { phone, call } = caller.unwrap_or_default();
        let bounded = phone.len() <= CALLER_MAX && call.len() <= CALLER_MAX;
        match typed::phone_key(&phone).filter(|key| key.len() >= PHONE_DIGITS) {
            Some(phone) if bounded => Ok(Self { key: phone.clone(), phone: Some(phone) }),
            None if bounded && !call.is_empty() => Ok(Self { key: format!("call {call}"), phone: None }),
            _ => Err(Failure::field(
                "caller",
                "нужен номер звонящего или идентификатор звонка, не длиннее 64 знаков",
                "expected the calling number or the id of the call, at most 64 bytes each",
            )),
        }
    }

    fn owns(&self, case: &Case) -> bool {
        self.phone.as_ref().is_some_and(|phone| case.applicants().any(|one| one.phone_keys().contains(phone)))
    }
}

impl AttemptLimits {
    /// Fails if the caller has too many failed attempts. Call it before any read, so that guessing costs the
    /// cluster nothing.
    fn admit(&self, call: &Call, caller: &Caller) -> Result<()> {
        self.callers.check(&caller.key, Instant::now()).map_err(|wait| attempts_exhausted(call, wait))
    }

    fn record_failure(&self, call: &Call, caller: &Caller) -> Failure {
        self.callers.record_failure(&caller.key, Instant::now());
        call.record_denial("RECEIPT_UNKNOWN");
        receipt_unknown()
    }
}

pub(crate) fn disclose_case(call: &Call, case: &Case) -> Result<v1::TelephoneCase> {
    call.record_read(case.id())?;
    let world = call.query.world();
    let view = cases::convert::case(case, call.dated(&world), call.context.language);
    let office = world.directory.office(case.applicant_office(&world.directory)).cloned().unwrap_or_default();
    Ok(v1::TelephoneCase {
        number: case.head().public_number().map(|number| number.to_string()).unwrap_or_default(),
        state: to_wire(&case.applicant_state()),
        outcome: view.outcome,
        deadline: view.deadline,
        suspended_until: view.suspension.map(|suspension| suspension.until).unwrap_or_default(),
        keep_until: view.keep_until,
        service: view.service,
        office: case.applicant_office(&world.directory).to_owned(),
        service_name: view.service_name,
        office_name: office.name,
        office_address: office.address,
    })
}

/// The number of a telephone's newest cases that are read.
const SCANNED_MAX: usize = 200;

/// Returns the accepted cases in all offices whose applicants have this phone number, newest first, and whether older
/// ones are left out.
fn cases_of(backend: &Backend, phone: &str) -> Result<(Vec<Case>, bool)> {
    let world = backend.query.world();
    let mut cases = Vec::new();
    backend.blocking_read(|| {
        let snapshot = backend.query.snapshot()?;
        let filters = world
            .directory
            .index_offices()
            .into_iter()
            .map(|office| CaseFilter::Phone { office, phone: phone.to_owned() });
        for (_, id) in snapshot.newest_matches(&Vec::from_iter(filters), None, SCANNED_MAX)? {
            cases.extend(snapshot.entity::<Case>(&id)?.map(|read| read.value));
        }
        Ok(())
    })?;
    let is_cut = cases.len() == SCANNED_MAX;
    cases.retain(|case| case.head().public_number().is_some());
    cases.sort_by_key(|case| Reverse(case.head().due.as_ref().map(|due| due.accepted_ms)));
    Ok((cases, is_cut))
}

/// Registers the handlers of `okno.v1.TelephoneService`.
pub fn routes(routes: &mut Routes) {
    let guard = AttemptLimits {
        callers: AttemptLimiter::new(TRIES_OF_CALLER),
        numbers: AttemptLimiter::new(TRIES_OF_NUMBER),
    };
    routes.online().with(Arc::new(guard)).unary(get_case_by_telephone).unary(list_caller_cases);
}

async fn get_case_by_telephone(
    call: NodeRead,
    guard: Arc<AttemptLimits>,
    message: v1::GetCaseByTelephoneRequest,
) -> Result<v1::GetCaseByTelephoneResponse> {
    let caller = Caller::of(message.caller)?;
    guard.admit(call.before_barrier(), &caller)?;
    let receipt = message.receipt.unwrap_or_default();
    let Ok(number) = receipt.number.parse::<CaseNumber>() else {
        return Err(guard.record_failure(call.before_barrier(), &caller));
    };
    let call = call.read_barrier(message.read.as_ref()).await?;
    // Check again, because the caller's concurrent attempts may have failed in the meantime.
    guard.admit(&call, &caller)?;
    let (meta, case) = (call.read_meta(), call.case_by_number(number)?);
    let (key, now) = (number.to_string(), Instant::now());
    if !case.as_ref().is_some_and(|case| caller.owns(case)) {
        guard.numbers.check(&key, now).map_err(|wait| attempts_exhausted(&call, wait))?;
    }
    match case.filter(|case| case.receipt_code() == typed::digits(&receipt.code)) {
        Some(case) => {
            call.context.audit.access_granted();
            Ok(v1::GetCaseByTelephoneResponse { meta, case: Some(disclose_case(&call, &case)?) })
        }
        None => {
            // Count the failure even if there is no such case, so that the refusal does not reveal which
            // numbers exist.
            guard.numbers.record_failure(&key, now);
            Err(guard.record_failure(&call, &caller))
        }
    }
}

async fn list_caller_cases(
    call: NodeRead,
    guard: Arc<AttemptLimits>,
    message: v1::ListCallerCasesRequest,
) -> Result<v1::ListCallerCasesResponse> {
    let caller = Caller::of(message.caller)?;
    let Some(phone) = &caller.phone else {
        return Err(Failure::field("caller.phone", "номер звонящего скрыт", "expected the calling number"));
    };
    guard.admit(call.before_barrier(), &caller)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    guard.admit(&call, &caller)?;
    let (meta, (mut cases, is_cut)) = (call.read_meta(), cases_of(&call, phone)?);
    let code = typed::digits(&message.code);
    if !cases.iter().any(|case| case.receipt_code() == code) {
        return Err(guard.record_failure(&call, &caller));
    }
    call.context.audit.access_granted();
    cases.retain(|case| !matches!(case.state(), State::Issued | State::Withdrawn | State::Archived));
    if cases.is_empty() {
        call.context.audit.nothing_disclosed()?;
    }
    let listed = cases.iter().take(LISTED_MAX).map(|case| disclose_case(&call, case));
    let listed = listed.collect::<Result<_, _>>()?;
    Ok(v1::ListCallerCasesResponse { meta, cases: listed, more: is_cut || cases.len() > LISTED_MAX })
}
