//! Handlers of `okno.v1.CaseService`, which opens, changes and lists cases.

pub(crate) mod answers;
pub(crate) mod convert;
pub(crate) mod corrections;
pub(crate) mod fee;
mod gate;
pub(crate) mod obligations;
pub(crate) mod old_numbers;
mod own;
pub(crate) mod papers;
pub(crate) mod people;
mod plans;
mod results;
mod submit;
mod task_texts;
pub(crate) mod tasks;

use crate::{
    access::{outside, scope::Scope},
    backend::{Backend, case_not_in_replica, unexpected_reply},
    call::{Call, NodeRead, ReadCall, WriteCall},
    failure::{Failure, Result},
    lookup::case_ref,
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
    wire::{self, date_opt, required, to_wire},
};
use okno_domain::{
    case::{Advanced, Case, Command, Opening, Reply},
    checked::Checked,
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

const CASES_PAGE: (u32, u32) = (50, 200);
/// The maximum number of internal requests in a list.
const INTERNAL_REQUESTS_MAX: usize = 200;

impl Backend {
    /// On an office server, refuses a filter that needs cases missing from the replica: closed cases and
    /// those of other offices.
    fn expect_in_replica(&self, filter: &CaseFilter, scope: &Scope) -> Result<()> {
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

    /// Reads a case once this node has applied a write to it.
    async fn case_after(&self, id: &str, meta: Option<&v1::WriteMeta>) -> Result<Case> {
        self.wait_for_commit(meta.map_or(0, |meta| meta.applied_index)).await?;
        self.stored_case(&case_ref(id)?.id)
    }
}

impl Call {
    /// Returns the command that corrects a case's parties, and the warnings that its reply will lack.
    fn correction(
        &self,
        case: Option<&Case>,
        message: v1::CorrectApplicantsRequest,
    ) -> Result<(Command, Vec<String>)> {
        let (mut applicants, ids) = (people::applicants_from(message.applicants)?, message.party_ids);
        let mut warnings = case
            .filter(|_| !message.complete && !self.earlier.complete_corrections)
            .map(|case| case.complete_correction(&mut applicants, &ids))
            .unwrap_or_default();
        warnings.extend(people::doubts(&applicants));
        if let Some(case) = case.filter(|_| !crate::access::grants::is_outside(self.caller()))
            && self.cases_beside(case)?.iter().any(|other| case.leaves_uncorrected(other, &applicants))
        {
            warnings.push(okno_domain::refusal::COMPLEX_UNCORRECTED.code.to_owned());
        }
        let refilled =
            match case.zip(applicants.first()).map(|(case, first)| self.refilled(case, first)).transpose()? {
                Some(Checked::Yes(refilled)) => Some(refilled),
                Some(Checked::No) | None => None,
                Some(Checked::Unknown(why)) => {
                    warnings.push(why.reason);
                    None
                }
            };
        let clears_contacts = message.complete && level::allows(self.platform.level(), level::TASKS);
        Ok((
            Command::CorrectApplicants { applicants, reason: message.reason, refilled, ids, clears_contacts },
            warnings,
        ))
    }

    /// Refuses a filter that names an unknown office or officer. Call it only after the list came back empty,
    /// because an entry removed from the directory may still have cases.
    async fn expect_known(&self, filter: &CaseFilter) -> Result<()> {
        if let Some(office) = office_of(filter) {
            return self.expect_office(office).await;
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

    /// Refuses a caller who is no officer of the case, and records the denial. Handlers call it before they store a file.
    pub fn expect_officer(&self, case: &Case) -> Result<()> {
        case.expect_officer(&self.caller().id, &self.query.world().directory)
            .map_err(Failure::Refused)
            .inspect_err(|failure| self.record_denial(failure.reason()))
    }

    /// Loads a case, checks that the caller may read it, and records the read in the security log.
    pub fn readable_case(&self, id: &str) -> Result<Read<Case>> {
        let case = self.unchecked_case(id)?;
        self.check_case(&case.value)?;
        self.record_read(id)?;
        Ok(case)
    }

    /// Loads a case for an access check. A caller who may read no case is refused whether or not it exists.
    pub(crate) fn unchecked_case(&self, id: &str) -> Result<Read<Case>> {
        self.scope()?;
        let found = self.query.case(id).map_err(|error| self.storage_failure(error))?;
        found.ok_or_else(|| self.missing_case(id))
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
        .write(fee::settle_dispute)
        .write(results::name)
        .write(results::confirm_delivery)
        .write(results::waive_request)
        .write(tasks::close)
        .write(plans::move_case)
        .write(papers::move_papers)
        .write(papers::recall)
        .write(papers::return_result)
        .unary(papers::list);
}

async fn open_case(call: WriteCall, mut message: v1::OpenCaseRequest) -> Result<v1::OpenCaseResponse> {
    message.office = call.resolve_office(&message.office);
    let (json, edition) = (std::mem::take(&mut message.answers_json), message.edition);
    let opening = convert::open_from(message)?;
    let applicants = opening.applicants.clone();
    // The receipt code needs the key, which the leader may not have created yet.
    call.ensure_key().await;
    // The id derives from the request, so that a retry opens the same case.
    let id = case_id(&call.request.principal, call.request.request_id);
    let target = EntityRef { kind: Kind::Case, id: id.clone() };
    let verdict = call.judge_opening((&opening.office, &opening.service), &json, edition).await?;
    let outcome = match verdict.transpose() {
        None => call.command_to::<Case>(target, opening.into()).await,
        Some(verdict) => {
            let command = |answers| Command::from(Opening { answers: Some(answers), ..opening });
            call.command_with_answers(target, verdict, command).await
        }
    };
    match outcome? {
        (Reply::Opened { state, mut warnings }, meta) => {
            warnings.extend(people::doubts(&applicants));
            Ok(v1::OpenCaseResponse { meta, case_id: id, state: to_wire(&state), warnings })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn add_document(call: WriteCall, message: v1::AddDocumentRequest) -> Result<v1::AddDocumentResponse> {
    let target = case_ref(&message.case_id)?;
    let command = convert::add_document_from(message)?;
    match call.command_to::<Case>(target, command).await? {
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
    call: WriteCall,
    message: v1::RemoveDocumentRequest,
) -> Result<v1::RemoveDocumentResponse> {
    let target = case_ref(&message.case_id)?;
    let command = Command::RemoveDocument { document: message.document_number };
    match call.command_to::<Case>(target, command).await? {
        (Reply::DocumentRemoved, meta) => Ok(v1::RemoveDocumentResponse { meta }),
        _ => Err(unexpected_reply()),
    }
}

async fn advance_case(call: WriteCall, message: v1::AdvanceCaseRequest) -> Result<v1::AdvanceCaseResponse> {
    let target = case_ref(&message.case_id)?;
    let step = convert::step_from(message.step)?;
    if step.level() >= level::SERVICES {
        // The leader may run the previous release, which could not decode the step.
        call.require_level(step.level()).await?;
    }
    let command = Command::Advance { step };
    match call.command_to::<Case>(target, command).await? {
        (Reply::Advanced(advanced), meta) => Ok(advanced_response(advanced, meta)),
        _ => Err(unexpected_reply()),
    }
}

async fn take_over_case(
    call: WriteCall,
    message: v1::TakeOverCaseRequest,
) -> Result<v1::TakeOverCaseResponse> {
    let target = case_ref(&message.case_id)?;
    match call.command_to::<Case>(target, Command::TakeOver).await? {
        (Reply::TakenOver { officer, before }, meta) => {
            Ok(v1::TakeOverCaseResponse { meta, officer, officer_before: before })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn correct_applicants(
    call: WriteCall,
    message: v1::CorrectApplicantsRequest,
) -> Result<v1::CorrectApplicantsResponse> {
    let target = case_ref(&message.case_id)?;
    if !message.party_ids.is_empty() {
        call.require_level(level::PARTIES).await?;
    }
    call.read_barrier(None).await?;
    let case = call.query.case(&target.id).map_err(|error| call.storage_failure(error))?;
    let (command, remarks) = call.correction(case.as_ref().map(|read| &read.value), message)?;
    let (reply, meta) = call.command_to::<Case>(target, command).await?;
    Ok(v1::CorrectApplicantsResponse { meta, warnings: [reply.into_warnings(), remarks].concat() })
}

async fn get_case(call: ReadCall, message: v1::GetCaseRequest) -> Result<v1::GetCaseResponse> {
    let target = case_ref(&message.case_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let case = call.unchecked_case(&target.id)?;
    let only_progress = call.reads_only_progress(call.caller(), &case.value);
    if only_progress {
        call.context.audit.access_granted();
    } else {
        call.check_case(&case.value)?;
    }
    call.record_read(&target.id)?;
    let mut whole = convert::case(&case.value, call.dated(&call.query.world()), call.context.language);
    // An older node would ignore a party's id, and hand out every copy.
    if call.platform.level() >= level::PARTIES {
        whole.parties = convert::parties(&case.value);
    }
    let shown = match call.outsider(call.caller()) {
        _ if only_progress => outside::progress(whole),
        Some(reader) => reader.case(&case.value, whole),
        None => {
            if let Some(ledger) = &mut whole.ledger {
                let (others, scope) = (call.batch_beside(&case.value)?, call.scope()?);
                ledger.disputes = call.disputes(&case.value, |one| scope.covers_case(one))?;
                let world = call.query.world();
                let row = |one| v1::CaseSummary {
                    obligations: obligations::obligations(one, call.dated(&world)),
                    ..convert::summary(one)
                };
                ledger.batch = others.iter().filter(|one| scope.covers_case(one)).map(row).collect();
            }
            whole
        }
    };
    Ok(v1::GetCaseResponse { meta: call.read_meta_at(case.applied_index), case: Some(shown) })
}

async fn list_cases(call: ReadCall, message: v1::ListCasesRequest) -> Result<v1::ListCasesResponse> {
    if crate::access::grants::is_outside(call.context().caller()) {
        return own::list(call, &message).await;
    }
    if let Some(found) =
        super::cases::old_numbers::find_by_old_number(call.before_barrier(), &message).await?
    {
        return Ok(found);
    }
    let (filter, canonical) = filter_from(message.filter.as_ref())?;
    let filter = call.before_barrier().resolve_filter(filter);
    let canonical = canonical.as_bytes();
    let page = call.page(message.page_size, CASES_PAGE, canonical, &message.page_token)?;
    let after = page.after.as_deref().map(cursor_from).transpose()?;
    call.require_level(level_of(&filter)).await?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let filter = call.resolve_applicant_filter(filter, message.filter.as_ref())?;
    let scope = call.scope()?;
    if let Some(office) = office_of(&filter) {
        call.check_scope(&scope, office)?;
    }
    // The scope filters the result below.
    call.context.audit.access_granted();
    call.expect_in_replica(&filter, &scope)?;
    call.context.audit.note_search(call.filter_hashes(&filter));
    call.record_read(&subject_of(&filter))?;
    let found = call.blocking_read(|| call.query.list_cases(&filter, after.as_ref(), page.size))?;
    if found.cursor_lost {
        return Err(Failure::page_token_stale());
    }
    if found.cases.is_empty() && after.is_none() {
        call.expect_known(&filter).await?;
        // An empty search by applicant number is not refused: reception runs it for every visitor and must be
        // able to continue.
        let is_search = matches!(
            filter,
            CaseFilter::Number(_)
                | CaseFilter::Name { .. }
                | CaseFilter::Phone { .. }
                | CaseFilter::Office(_)
        );
        if is_search && call.platform.office().is_some() {
            return Err(case_not_in_replica());
        }
    }
    let readable = found.cases.iter().filter(|case| scope.covers_case(&case.value));
    let erased = match &filter {
        CaseFilter::Number(number) if found.cases.is_empty() => {
            call.blocking_read(|| call.query.snapshot()?.erased_by_number("", &number.to_string()))?
        }
        _ => None,
    };
    let similar_names = match (&filter, message.filter.and_then(|given| given.by)) {
        (CaseFilter::Name { office, .. }, Some(v1::case_filter::By::Name(by)))
            if message.suggest && found.cases.is_empty() =>
        {
            call.blocking_read(|| call.query.snapshot()?.similar_names(office, &by.text))?
        }
        _ => Vec::new(),
    };
    Ok(v1::ListCasesResponse {
        similar_names,
        erased_id: match erased {
            Some(case) if call.erased_case(&case.id)?.is_some() => case.id,
            _ => String::new(),
        },
        meta: call.read_meta_at(found.applied_index),
        cases: readable.map(|case| found_summary(&case.value, &filter)).collect(),
        next_page_token: found
            .next
            .map(|next| call.next_page(canonical, &cursor_bytes(&next)))
            .unwrap_or_default(),
    })
}

async fn list_internal_requests(
    call: NodeRead,
    message: v1::ListInternalRequestsRequest,
) -> Result<v1::ListInternalRequestsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let office = call.readable_office(&message.office).await?;
    call.record_read(&format!("list internal requests office={office}"))?;
    let meta = call.read_meta();
    let found =
        call.blocking_read(|| call.query.snapshot()?.internal_requests(&office, INTERNAL_REQUESTS_MAX + 1))?;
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
        state: to_wire(&advanced.state),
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
    ) -> Result<CaseFilter> {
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
pub(crate) fn filter_from(filter: Option<&v1::CaseFilter>) -> Result<(CaseFilter, String)> {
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
        By::Object(text) => {
            let number = okno_application::typed::cadastral_number(text).ok_or_else(|| {
                Failure::field("filter.object", "ожидается кадастровый номер", "expected a cadastral number")
            })?;
            Ok((
                CaseFilter::Applicant(okno_domain::case::ledger::List::Object.key(&number)),
                format!("object {number}"),
            ))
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

/// Returns a case's summary with the party that the filter matched.
fn found_summary(case: &Case, filter: &CaseFilter) -> v1::CaseSummary {
    let matched = case.applicants().find_map(|party| match filter {
        CaseFilter::Name { name, .. } => name.found_name(party).map(|parts| typed::line(&parts.join(" "))),
        CaseFilter::Phone { phone, .. } => party.phone_keys().contains(phone).then(|| party.display_name()),
        CaseFilter::Applicant(key) => party
            .identifiers()
            .iter()
            .any(|own| applicant_key(own) == Some(*key))
            .then(|| party.display_name()),
        _ => None,
    });
    let summary = convert::summary(case);
    let matched = matched.filter(|name| !summary.applicant.contains(name) && !case.is_blocked());
    v1::CaseSummary { matched_party: matched.unwrap_or_default(), ..summary }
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
