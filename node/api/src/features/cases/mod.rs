//! Handlers of `okno.v1.CaseService`, which opens, changes and lists cases.

pub(crate) mod answers;
pub(crate) mod convert;
pub(crate) mod corrections;
pub(crate) mod fee;
pub(crate) mod obligations;
pub(crate) mod old_numbers;
mod own;
pub(crate) mod papers;
pub(crate) mod people;
mod plans;
mod submit;

use crate::{
    access::scope::Scope,
    backend::{Backend, WriteRequest, case_not_in_replica, unexpected_reply},
    failure::Failure,
    lookup::case_ref,
    middleware::CallContext,
    node_backend::NodeBackend,
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
    wire::{self, date_opt, required},
};
use okno_domain::{
    case::{Advanced, Case, Command, Opening, Reply},
    entity::{EntityRef, Kind},
    ids::case_id,
    level,
    number::{CaseNumber, InvalidNumber},
    people::{NameQuery, applicant_key},
    refusal::{DIRECTORY_ENTRY_UNKNOWN, refuse},
    typed::{self, with_known},
};
use okno_proto::v1;
use okno_runtime::{CaseFilter, Read};
use std::sync::Arc;

const CASES_PAGE: (u32, u32) = (50, 200);
/// The maximum number of internal requests in a list.
const INTERNAL_REQUESTS_MAX: usize = 200;

impl Backend {
    /// Refuses a filter that names an unknown office or officer. Call it only after the list came back empty,
    /// because an entry removed from the directory may still have cases.
    async fn expect_known(&self, context: &CallContext, filter: &CaseFilter) -> Result<(), Failure> {
        if let Some(office) = office_of(filter) {
            return self.expect_office(context, office).await;
        }
        let directory = self.query.world().directory.clone();
        match filter {
            CaseFilter::Officer(officer) if directory.person(officer).is_none() => {
                let unknown = refuse(DIRECTORY_ENTRY_UNKNOWN);
                let people = directory.people().map(|person| person.id.as_str());
                Err(Failure::Refused(with_known(unknown, "person", officer, people)))
            }
            _ => Ok(()),
        }
    }

    /// On an office server, refuses a filter that needs cases missing from the replica: closed cases and
    /// those of other offices.
    fn expect_in_replica(&self, filter: &CaseFilter, scope: &Scope) -> Result<(), Failure> {
        let Some(own) = self.platform.office() else { return Ok(()) };
        let only_own =
            matches!(scope, Scope::Offices(offices) if offices.iter().all(|office| office == own.code()));
        let in_replica = match filter {
            CaseFilter::Held { .. } => false,
            CaseFilter::State { state, .. } if okno_runtime::office::CLOSED.contains(state) => false,
            CaseFilter::State { office: None, .. } | CaseFilter::Deadline { office: None, .. } => only_own,
            other => office_of(other).is_none_or(|office| office == own.code()),
        };
        if in_replica { Ok(()) } else { Err(crate::platform::link_needed()) }
    }

    /// Returns the command that corrects a case's parties, and the warnings that its reply will lack.
    fn correction(
        &self,
        case: Option<&Case>,
        message: v1::CorrectApplicantsRequest,
    ) -> Result<(Command, Vec<String>), Failure> {
        let (mut applicants, ids) = (people::applicants_from(message.applicants)?, message.party_ids);
        let mut warnings = case
            .filter(|_| !message.complete && !self.earlier.complete_corrections)
            .map(|case| case.complete_correction(&mut applicants, &ids))
            .unwrap_or_default();
        warnings.extend(people::doubts(&applicants));
        let refilled = match (case, applicants.first()) {
            (Some(case), Some(first)) => self.refilled(case, first)?,
            _ => None,
        };
        Ok((Command::CorrectApplicants { applicants, reason: message.reason, refilled, ids }, warnings))
    }

    /// Reads a case once this node has applied a write to it.
    async fn case_after(&self, id: &str, meta: Option<&v1::WriteMeta>) -> Result<Case, Failure> {
        self.wait_for_commit(meta.map_or(0, |meta| meta.applied_index)).await?;
        self.stored_case(&case_ref(id)?.id)
    }

    /// Refuses a caller who is no officer of the case, and records the denial. Handlers call it before they store a file.
    pub fn expect_officer(&self, context: &CallContext, case: &Case) -> Result<(), Failure> {
        case.expect_officer(&context.caller().id, &self.query.world().directory)
            .map_err(Failure::Refused)
            .inspect_err(|failure| self.record_denial(context, failure.reason()))
    }

    /// Loads a case, checks that the caller may read it, and records the read in the security log.
    pub fn readable_case(&self, context: &CallContext, id: &str) -> Result<Read<Case>, Failure> {
        let case = self.unchecked_case(context, id)?;
        self.check_case(context, &case.value)?;
        self.record_read(context, id)?;
        Ok(case)
    }

    /// Loads a case for an access check. A caller who may read no case is refused whether or not it exists.
    pub(crate) fn unchecked_case(&self, context: &CallContext, id: &str) -> Result<Read<Case>, Failure> {
        self.scope(context)?;
        let found = self.query.case(id).map_err(|error| self.storage_failure(error))?;
        found.ok_or_else(|| self.missing_case(context, id))
    }
}

/// Registers the handlers of `okno.v1.CaseService` and `okno.v1.LedgerService`.
pub fn routes(routes: &mut Routes) {
    routes
        .offline()
        .write(open_case)
        .write(submit::submit)
        .write(add_document)
        .write(remove_document)
        .write(advance_case)
        .write(take_over_case)
        .write(correct_applicants)
        .write(answers::put)
        .write(fee::record)
        .write(fee::put)
        .write(plans::take_step)
        .write(plans::correct_batch)
        .unary(answers::get)
        .unary(answers::check)
        .unary(get_case)
        .unary(list_cases);
    routes
        .online()
        .unary(list_internal_requests)
        .write(fee::cancel_refund)
        .write(plans::move_case)
        .write(papers::move_papers)
        .write(papers::recall)
        .write(papers::return_result)
        .unary(papers::list);
}

async fn open_case(
    backend: Arc<Backend>,
    context: CallContext,
    request: WriteRequest,
    mut message: v1::OpenCaseRequest,
) -> Result<v1::OpenCaseResponse, Failure> {
    message.office = backend.resolve_office(&message.office);
    let (json, edition) = (std::mem::take(&mut message.answers_json), message.edition);
    let opening = convert::open_from(message)?;
    let applicants = opening.applicants.clone();
    // The receipt code needs the key, which the leader may not have created yet.
    backend.ensure_key().await;
    // The id derives from the request, so that a retry opens the same case.
    let id = case_id(&request.principal, request.request_id);
    let target = EntityRef { kind: Kind::Case, id: id.clone() };
    let verdict =
        backend.judge_opening(&context, (&opening.office, &opening.service), &json, edition).await?;
    let outcome = match verdict.transpose() {
        None => backend.command_to::<Case>(&context, request, target, opening.into()).await,
        Some(verdict) => {
            let command = |answers| Command::from(Opening { answers: Some(answers), ..opening });
            backend.command_with_answers(&context, (request, target), verdict, command).await
        }
    };
    match outcome? {
        (Reply::Opened { state, mut warnings }, meta) => {
            warnings.extend(people::doubts(&applicants));
            Ok(v1::OpenCaseResponse { meta, case_id: id, state: wire::state(state).into(), warnings })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn add_document(
    backend: Arc<Backend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::AddDocumentRequest,
) -> Result<v1::AddDocumentResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    let command = convert::add_document_from(message)?;
    match backend.command_to::<Case>(&context, request, target, command).await? {
        (Reply::DocumentAdded { document }, meta) => {
            Ok(v1::AddDocumentResponse { meta, document_number: document, warnings: Vec::new() })
        }
        (Reply::DocumentDoubted { document, warnings }, meta) => {
            Ok(v1::AddDocumentResponse { meta, document_number: document, warnings })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn remove_document(
    backend: Arc<Backend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::RemoveDocumentRequest,
) -> Result<v1::RemoveDocumentResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    let command = Command::RemoveDocument { document: message.document_number };
    match backend.command_to::<Case>(&context, request, target, command).await? {
        (Reply::DocumentRemoved, meta) => Ok(v1::RemoveDocumentResponse { meta }),
        _ => Err(unexpected_reply()),
    }
}

async fn advance_case(
    backend: Arc<Backend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::AdvanceCaseRequest,
) -> Result<v1::AdvanceCaseResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    let step = convert::step_from(message.step)?;
    if step.level() >= level::SERVICES {
        // The leader may run the previous release, which could not decode the step.
        backend.require_level(&context, step.level()).await?;
    }
    let command = Command::Advance { step };
    match backend.command_to::<Case>(&context, request, target, command).await? {
        (Reply::Advanced(advanced), meta) => Ok(advanced_response(advanced, meta)),
        _ => Err(unexpected_reply()),
    }
}

async fn take_over_case(
    backend: Arc<Backend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::TakeOverCaseRequest,
) -> Result<v1::TakeOverCaseResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    match backend.command_to::<Case>(&context, request, target, Command::TakeOver).await? {
        (Reply::TakenOver { officer, before }, meta) => {
            Ok(v1::TakeOverCaseResponse { meta, officer, officer_before: before })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn correct_applicants(
    backend: Arc<Backend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::CorrectApplicantsRequest,
) -> Result<v1::CorrectApplicantsResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    if !message.party_ids.is_empty() {
        backend.require_level(&context, level::PARTIES).await?;
    }
    backend.read_barrier(&context, None).await?;
    let case = backend.query.case(&target.id).map_err(|error| backend.storage_failure(error))?;
    let (command, remarks) = backend.correction(case.as_ref().map(|read| &read.value), message)?;
    let (reply, meta) = backend.command_to::<Case>(&context, request, target, command).await?;
    Ok(v1::CorrectApplicantsResponse { meta, warnings: [reply.into_warnings(), remarks].concat() })
}

async fn get_case(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::GetCaseRequest,
) -> Result<v1::GetCaseResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let case = backend.unchecked_case(&context, &target.id)?;
    let only_progress = backend.reads_only_progress(context.caller(), &case.value);
    if only_progress {
        context.audit.access_granted();
    } else {
        backend.check_case(&context, &case.value)?;
    }
    backend.record_read(&context, &target.id)?;
    let mut whole = convert::case(&case.value, &backend.query.world().catalogue, context.language);
    // An older node would ignore a party's id, and hand out every copy.
    if backend.platform.level() >= level::PARTIES {
        whole.parties = convert::parties(&case.value);
    }
    if let Some(reader) = backend.outsider(context.caller()) {
        convert::hide_requests(&mut whole, &case.value, &reader);
        whole.documents.retain(|one| !one.superseded);
        whole.ledger = None;
        whole.key = case.value.key_for(context.caller().kind.name(), &context.caller().id).to_owned();
    }
    Ok(v1::GetCaseResponse {
        meta: backend.read_meta_at(case.applied_index),
        case: Some(if only_progress { convert::progress(whole) } else { whole }),
    })
}

async fn list_cases(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::ListCasesRequest,
) -> Result<v1::ListCasesResponse, Failure> {
    if crate::access::grants::is_outside(context.caller()) {
        return own::list(&backend, &context, &message).await;
    }
    if let Some(found) = super::cases::old_numbers::find_by_old_number(&backend, &context, &message).await? {
        return Ok(found);
    }
    let (filter, canonical) = filter_from(message.filter.as_ref())?;
    let filter = backend.resolve_filter(filter);
    let canonical = canonical.as_bytes();
    let page = backend.page(&context, message.page_size, CASES_PAGE, canonical, &message.page_token)?;
    let after = page.after.as_deref().map(cursor_from).transpose()?;
    backend.require_level(&context, level_of(&filter)).await?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let filter = backend.resolve_applicant_filter(filter, message.filter.as_ref())?;
    let scope = backend.scope(&context)?;
    if let Some(office) = office_of(&filter) {
        backend.check_scope(&context, &scope, office)?;
    }
    // The scope filters the result below.
    context.audit.access_granted();
    backend.expect_in_replica(&filter, &scope)?;
    context.audit.note_search(backend.filter_hashes(&filter));
    backend.record_read(&context, &subject_of(&filter))?;
    let found = backend.blocking_read(|| backend.query.list_cases(&filter, after.as_ref(), page.size))?;
    if found.cursor_lost {
        return Err(Failure::page_token_stale());
    }
    if found.cases.is_empty() && after.is_none() {
        backend.expect_known(&context, &filter).await?;
        // An empty search by applicant number is not refused: reception runs it for every visitor and must be
        // able to continue.
        let is_search = matches!(
            filter,
            CaseFilter::Number(_)
                | CaseFilter::Name { .. }
                | CaseFilter::Phone { .. }
                | CaseFilter::Office(_)
        );
        if is_search && backend.platform.office().is_some() {
            return Err(case_not_in_replica());
        }
    }
    let readable = found.cases.iter().filter(|case| scope.covers_case(&case.value));
    let erased = match &filter {
        CaseFilter::Number(number) if found.cases.is_empty() => {
            backend.blocking_read(|| backend.query.snapshot()?.erased_by_number("", &number.to_string()))?
        }
        _ => None,
    };
    Ok(v1::ListCasesResponse {
        erased_id: match erased {
            Some(case) if backend.erased_case(&context, &case.id)?.is_some() => case.id,
            _ => String::new(),
        },
        meta: backend.read_meta_at(found.applied_index),
        cases: readable.map(|case| convert::summary(&case.value)).collect(),
        next_page_token: found
            .next
            .map(|next| backend.next_page(&context, canonical, &cursor_bytes(&next)))
            .unwrap_or_default(),
    })
}

async fn list_internal_requests(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::ListInternalRequestsRequest,
) -> Result<v1::ListInternalRequestsResponse, Failure> {
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let office = backend.readable_office(&context, &message.office).await?;
    backend.record_read(&context, &format!("list internal requests office={office}"))?;
    let meta = backend.read_meta();
    let found = backend
        .blocking_read(|| backend.query.snapshot()?.internal_requests(&office, INTERNAL_REQUESTS_MAX + 1))?;
    let requests = found.iter().take(INTERNAL_REQUESTS_MAX).map(|(case, request)| v1::OpenInternalRequest {
        case: Some(convert::summary(case)),
        request: Some(crate::features::correspondence::convert::request(request)),
    });
    Ok(v1::ListInternalRequestsResponse {
        meta,
        requests: requests.collect(),
        truncated: found.len() > INTERNAL_REQUESTS_MAX,
    })
}

fn advanced_response(advanced: Advanced, meta: Option<v1::WriteMeta>) -> v1::AdvanceCaseResponse {
    let deadline = advanced.deadline.map(|date| v1::Deadline {
        date: date.to_string(),
        provisional: advanced.provisional.unwrap_or_default(),
        near: false,
        passed: false,
    });
    v1::AdvanceCaseResponse {
        meta,
        state: wire::state(advanced.state).into(),
        deadline,
        interagency_number: advanced.request,
        step_number: advanced.step,
        warnings: advanced.warnings,
    }
}

impl Backend {
    /// Resolves a filter by an applicant's identifying number. The typed text may be read as several
    /// different numbers, and the first one that has cases is used. If none has, or for another kind of
    /// filter, `filter` is returned unchanged.
    pub(crate) fn resolve_applicant_filter(
        &self,
        filter: CaseFilter,
        given: Option<&v1::CaseFilter>,
    ) -> Result<CaseFilter, Failure> {
        let Some(v1::case_filter::By::Applicant(text)) = given.and_then(|given| given.by.as_ref()) else {
            return Ok(filter);
        };
        for key in typed::applicant_numbers(text).iter().filter_map(|form| applicant_key(form)) {
            let form = CaseFilter::Applicant(key);
            if !self.blocking_read(|| self.query.list_cases(&form, None, 1))?.cases.is_empty() {
                return Ok(form);
            }
        }
        Ok(filter)
    }
}

/// Converts a protobuf filter. Also returns its canonical form, to which page tokens are bound.
pub(crate) fn filter_from(filter: Option<&v1::CaseFilter>) -> Result<(CaseFilter, String), Failure> {
    use v1::case_filter::By;
    let by = filter.and_then(|filter| filter.by.as_ref()).ok_or_else(|| {
        Failure::field(
            "filter",
            "ожидается applicant, name, phone, office, officer, deadline или number",
            "expected one of applicant, name, phone, office, officer, deadline, number",
        )
    })?;
    match by {
        By::Applicant(text) => {
            let text = typed::applicant_number(text);
            // Text without a digit is a name, not a number, and would match nothing.
            let number = Some(&text).filter(|text| text.contains(|ch: char| ch.is_ascii_digit()));
            let key = number.and_then(|number| applicant_key(number)).ok_or_else(|| {
                Failure::field(
                    "filter.applicant",
                    "ожидается номер: СНИЛС, ИНН, ОГРН или серия и номер документа; по фамилии ищет filter.name",
                    "expected a number: СНИЛС, ИНН, ОГРН, or series and number of a document; filter.name looks for names",
                )
            })?;
            let canonical = format!("applicant {}", hex::encode(key));
            Ok((CaseFilter::Applicant(key), canonical))
        }
        By::Office(by) => match wire::state_from("filter.office.state", by.state)? {
            None => {
                required("filter.office.office", &by.office)?;
                let office = typed::code(&by.office);
                let canonical = format!("office {office}");
                Ok((CaseFilter::Office(office), canonical))
            }
            Some(state) => {
                let office = Some(typed::code(&by.office)).filter(|office| !office.is_empty());
                let canonical = format!("state {} {}", state.name(), by.office);
                Ok((CaseFilter::State { state, office }, canonical))
            }
        },
        By::Deadline(by) => {
            let from = date_opt("filter.deadline.from", &by.from)?.unwrap_or(jiff::civil::Date::MIN);
            let to = date_opt("filter.deadline.to", &by.to)?.unwrap_or(jiff::civil::Date::MAX);
            if to < from {
                return Err(Failure::field(
                    "filter.deadline.to",
                    "не раньше from",
                    "expected no earlier than from",
                ));
            }
            let office = Some(typed::code(&by.office)).filter(|office| !office.is_empty());
            let canonical = format!("deadline {from} {to} {}", by.office);
            Ok((CaseFilter::Deadline { from, to, office }, canonical))
        }
        By::Number(text) => match text.parse::<CaseNumber>() {
            Ok(number) => Ok((CaseFilter::Number(number), format!("number {number}"))),
            Err(InvalidNumber::CheckDigit) => Err(Failure::field(
                "filter.number",
                "контрольная цифра не сходится: в номере ошибка",
                "the check digit is wrong: there is a mistake in the number",
            )),
            Err(InvalidNumber::Form) => Err(Failure::field(
                "filter.number",
                "ожидается не меньше 11 цифр",
                "expected at least 11 digits",
            )),
        },
        By::Name(by) => {
            required("filter.name.office", &by.office)?;
            let name = NameQuery::parse(&by.text).ok_or_else(|| {
                Failure::field("filter.name.text", "ожидается фамилия", "expected a last name")
            })?;
            let canonical = format!("name {} {}", by.office, name.text());
            Ok((CaseFilter::Name { office: typed::code(&by.office), name: name.in_any_part() }, canonical))
        }
        By::Phone(by) => {
            required("filter.phone.office", &by.office)?;
            let phone = typed::phone_key(&typed::phone(&by.text)).ok_or_else(|| {
                Failure::field("filter.phone.text", "ожидается номер телефона", "expected a telephone number")
            })?;
            let canonical = format!("phone {} {phone}", by.office);
            Ok((CaseFilter::Phone { office: typed::code(&by.office), phone }, canonical))
        }
        By::Held(by) => {
            let office = typed::code(required("filter.held.office", &by.office)?);
            let state = wire::state_from("filter.held.state", by.state)?;
            Ok((CaseFilter::Held { office, state }, format!("held {} {}", by.state, by.office)))
        }
        By::Officer(by) => {
            required("filter.officer.officer", &by.officer)?;
            Ok((CaseFilter::Officer(typed::code(&by.officer)), format!("officer {}", by.officer)))
        }
    }
}

/// Returns the feature level that introduced this kind of filter.
fn level_of(filter: &CaseFilter) -> u32 {
    match filter {
        CaseFilter::Name { .. } | CaseFilter::Phone { .. } | CaseFilter::Officer(_) => level::NUMBERS,
        CaseFilter::Applicant(_)
        | CaseFilter::Office(_)
        | CaseFilter::State { .. }
        | CaseFilter::Deadline { .. }
        // Below their level, these lists are rightly empty.
        | CaseFilter::Held { .. }
        | CaseFilter::ToForward(_)
        | CaseFilter::Number(_) => level::BASE,
    }
}

fn office_of(filter: &CaseFilter) -> Option<&str> {
    match filter {
        CaseFilter::Applicant(_) | CaseFilter::Number(_) | CaseFilter::Officer(_) => None,
        CaseFilter::Office(office) | CaseFilter::Name { office, .. } | CaseFilter::Phone { office, .. } => {
            Some(office)
        }
        CaseFilter::Held { office, .. } | CaseFilter::ToForward(office) => Some(office),
        CaseFilter::State { office, .. } | CaseFilter::Deadline { office, .. } => office.as_deref(),
    }
}

/// Describes a list query for the security log. Applicants' numbers, names and phone numbers are left out,
/// because the record has their keyed hashes.
fn subject_of(filter: &CaseFilter) -> String {
    match filter {
        CaseFilter::Applicant(_) => "list applicant=*".to_owned(),
        CaseFilter::Office(office) => format!("list office={office}"),
        CaseFilter::State { state, office } => {
            format!("list state={} office={}", state.name(), office.as_deref().unwrap_or("*"))
        }
        CaseFilter::Deadline { from, to, office } => {
            format!("list deadline={from}..{to} office={}", office.as_deref().unwrap_or("*"))
        }
        CaseFilter::Number(number) => format!("list number={number}"),
        CaseFilter::Name { office, .. } => format!("list name=* office={office}"),
        CaseFilter::Phone { office, .. } => format!("list phone=* office={office}"),
        CaseFilter::Officer(officer) => format!("list officer={officer}"),
        CaseFilter::Held { office, .. } | CaseFilter::ToForward(office) => {
            format!("list held office={office}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_differ_in_their_canonical_form() {
        use v1::case_filter::{By, DeadlineFilter, OfficeFilter};
        let canonical = |by: By| filter_from(Some(&v1::CaseFilter { by: Some(by) })).map(|(_, text)| text);
        let office = |office: &str, state: i32| By::Office(OfficeFilter { office: office.into(), state });
        let texts = [
            canonical(By::Applicant("112-233-445 95".into())),
            canonical(By::Applicant("112-233-445 96".into())),
            canonical(office("42-01", 0)),
            canonical(office("42-02", 0)),
            canonical(office("42-01", 1)),
            canonical(By::Deadline(DeadlineFilter::default())),
            canonical(By::Deadline(DeadlineFilter { to: "2026-01-01".into(), ..Default::default() })),
        ];
        for (n, one) in texts.iter().enumerate() {
            assert!(one.is_ok());
            assert!(texts[..n].iter().all(|other| other != one), "{one:?} stands twice");
        }
        assert_eq!(
            canonical(By::Applicant("112-233-445 95".into())),
            canonical(By::Applicant("11223344595".into())),
            "separators do not count"
        );
        assert!(canonical(office("", 0)).is_err());
        for text in ["--", "Проба", "Образцова Анна"] {
            assert!(canonical(By::Applicant(text.into())).is_err(), "{text}: no number");
        }
        assert!(filter_from(None).is_err());
    }

    #[test]
    fn case_ids_are_checked_and_canonical() {
        assert!(case_ref("").is_err());
        assert!(case_ref("case/1").is_err());
        let id = "0190B5F0-0000-7000-8000-00000000000A";
        assert_eq!(case_ref(id).map(|target| target.id), Ok(id.to_lowercase()));
    }
}
