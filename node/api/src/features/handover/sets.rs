//! Handlers for the hand-over of single cases: the list of cases ready to send, document sets, and the inbox.

use super::convert;
use crate::{
    backend::unexpected_reply,
    call::{Call, ReadCall, WriteCall},
    failure::{Failure, Result},
    features::cases::convert::{stamp_actor, summary},
    lookup::case_ref,
    paging::{cursor_bytes, cursor_from},
    wire::{self, to_wire},
};
use okno_domain::{
    case::{
        Case, Command, Reply, RequestBody, State, StepKind,
        handover::{Dispatch, set_groups},
        inbox::ReviewResult,
        set::Medium,
        todo::Queue,
    },
    catalogue::{Dated, Service},
    exchange::Content,
    level,
    refusal::{AUTHORITY_UNKNOWN, SERVICE_UNKNOWN, refuse},
    transfer::{LineStatus, Purpose},
    typed::{self, with_known},
};
use okno_proto::v1::{self, review_application_request::Verdict as Told};
use okno_runtime::CaseFilter;

const PAGE: (u32, u32) = (50, 200);

fn service_of<'a>(catalogue: Dated<'a>, case: &Case) -> Result<&'a Service> {
    let code = &case.head().service;
    case.service(catalogue)
        .ok_or_else(|| Failure::Refused(refuse(SERVICE_UNKNOWN).with("service", code.clone())))
}

impl Call {
    /// Returns one page of the cases in the given states whose paper an office holds, with the next page's token.
    /// Without states, it returns the results that must go to another office. Records the read in the audit log.
    async fn cases_in(
        &self,
        office: &str,
        states: &[State],
        (size, token): (u32, &str),
    ) -> Result<(Vec<Case>, String, Option<v1::ReadMeta>)> {
        let office = self.readable_office(office).await?;
        self.platform.expect_replicated(&office)?;
        let names: Vec<_> = states.iter().map(|state| state.name()).collect();
        let subject = format!("list state={} office={office}", names.join(","));
        let page = self.page(size, PAGE, subject.as_bytes(), token)?;
        self.record_read(&subject)?;
        // Of the many results that are ready, only the few whose storage is over can leave.
        let has_queues = self.query.world().directory.cases_level() >= level::TASKS;
        let (queued, states): (Vec<State>, Vec<State>) =
            states.iter().partition(|state| has_queues && **state == State::ReadyForIssue);
        let queued = queued.iter().map(|_| CaseFilter::Applicant(Queue::EndStorage.list().key(&office)));
        let own =
            states.iter().map(|state| CaseFilter::State { state: *state, office: Some(office.clone()) });
        // A draft never leaves its office.
        let held = states.iter().filter(|state| **state != State::Draft);
        let held = held.map(|state| CaseFilter::Held { office: office.clone(), state: Some(*state) });
        let filters = own
            .chain(held)
            .chain(queued)
            .chain(names.is_empty().then(|| CaseFilter::ToForward(office.clone())));
        // A page position is an index into `filters`, followed by an optional cursor within that filter.
        let (first, mut after) = match page.after.as_deref() {
            None | Some([]) => (0, None),
            Some([first]) => (*first, None),
            Some([first, cursor @ ..]) => (*first, Some(cursor_from(cursor)?)),
        };
        let meta = self.read_meta();
        let mut cases = Vec::new();
        for (place, filter) in (0_u8..).zip(filters).skip(usize::from(first)) {
            let position = match page.size - cases.len() {
                0 => Some(Vec::new()),
                room => {
                    let found =
                        self.blocking_read(|| self.query.list_cases(&filter, after.take().as_ref(), room))?;
                    let all = found.cases.into_iter().map(|read| read.value);
                    cases.extend(all.filter(|case| case.holding_office() == office));
                    found.next.as_ref().map(cursor_bytes)
                }
            };
            if let Some(cursor) = position {
                let next = self.next_page(subject.as_bytes(), &[&[place], cursor.as_slice()].concat());
                return Ok((cases, next, meta));
            }
        }
        Ok((cases, String::new(), meta))
    }
}

pub async fn ready(call: ReadCall, message: v1::ListReadyCasesRequest) -> Result<v1::ListReadyCasesResponse> {
    let purpose = convert::purpose_from(message.purpose)?;
    let states: &[State] = match purpose {
        Purpose::Sets => &[State::Accepted],
        Purpose::Office => &[],
        Purpose::Unclaimed => &[State::Unclaimed, State::ReadyForIssue],
    };
    call.require_level(level::DOCUMENTS).await?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let page = (message.page_size, &*message.page_token);
    let (found, next_page_token, meta) = call.cases_in(&message.office, states, page).await?;
    let world = call.query.world();
    let authority = typed::code(&message.authority);
    if !authority.is_empty() && world.catalogue.authority(&authority).is_none() {
        let known = world.catalogue.authorities().map(|authority| authority.code.as_str());
        return Err(Failure::Refused(with_known(refuse(AUTHORITY_UNKNOWN), "authority", &authority, known)));
    }
    // A case that the centre decides is not offered for sending.
    let is_due = |case: &&Case| {
        case.expect_free_for(purpose).is_ok()
            && (purpose != Purpose::Sets || case.next_steps().contains(&StepKind::SendToAuthority))
    };
    let cases = found.iter().filter(is_due).filter_map(|case| {
        let service = case.service(call.dated(&world))?;
        (authority.is_empty() || service.authority == authority).then(|| v1::ReadyCase {
            case: Some(summary(case)),
            authority: service.authority.clone(),
            purpose: to_wire(&purpose),
            tasks: convert::tasks_before(purpose, case, call.dated(&world), call.platform.level()),
            gaps: match purpose {
                Purpose::Sets => {
                    convert::gaps(&case.set(service, Medium::Paper).gaps, service, call.context.language)
                }
                Purpose::Unclaimed | Purpose::Office => Vec::new(),
            },
        })
    });
    Ok(v1::ListReadyCasesResponse { meta, cases: cases.collect(), next_page_token })
}

pub async fn get(call: ReadCall, message: v1::GetDocumentSetRequest) -> Result<v1::GetDocumentSetResponse> {
    let id = case_ref(&message.case_id)?.id;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&id)?;
    let (case, world, language) = (&read.value, call.query.world(), call.context.language);
    let service = service_of(call.dated(&world), case)?;
    let set = case.set(service, Medium::Paper);
    let placement = case
        .placement()
        .filter(|placement| placement.stands != LineStatus::Off && placement.purpose != Purpose::Office);
    let sending = case.sending();
    let sent = sending.map(|(sending, _)| sending.reason.as_str());
    let reason = placement.map(|_| case.incomplete_reason(call.dated(&world))).or(sent);
    Ok(v1::GetDocumentSetResponse {
        meta: call.read_meta_at(read.applied_index),
        authority: service.authority.clone(),
        documents: set
            .documents
            .iter()
            .map(|one| convert::set_document(case, one, service, language))
            .collect(),
        paper_gaps: convert::gaps(&set.gaps, service, language),
        channel_gaps: convert::gaps(&case.set(service, Medium::Channel).gaps, service, language),
        asks: set_groups(call.dated(&world), &service.code).map(|ask| ask.code.clone()).collect(),
        transfer_id: placement.map(|placement| placement.transfer.clone()).unwrap_or_default(),
        transfer_number: placement.map(|placement| placement.number.clone()).unwrap_or_default(),
        line_state: to_wire(&placement.map_or(LineStatus::Off, |placement| placement.stands)),
        sending: sending.map_or("", |(_, state)| state.name()).to_owned(),
        reason: reason.unwrap_or_default().to_owned(),
    })
}

pub async fn send(
    call: WriteCall,
    message: v1::SendDocumentSetRequest,
) -> Result<v1::SendDocumentSetResponse> {
    let target = case_ref(&message.case_id)?;
    call.read_barrier(None).await?;
    let case = call.stored_case(&target.id)?;
    call.check_case(&case)?;
    let world = call.query.world();
    let service = service_of(call.dated(&world), &case)?;
    let (code, reason) = (typed::code(&message.ask), typed::line(&message.reason));
    // If the service has no outbound request with this code, the command is sent anyway. The case then
    // refuses it and lists the valid codes.
    let ask = set_groups(call.dated(&world), &service.code).find(|ask| code.is_empty() || ask.code == code);
    let set = case.set(service, Medium::Channel);
    let number = case.head().public_number().map(|number| number.to_string()).unwrap_or_default();
    let application = (call.case_answers(&case)?.map(|(_, answers)| answers), case.fee(call.dated(&world)));
    let body = RequestBody {
        subject: format!("Комплект документов по делу {number}"),
        key: target.id.clone(),
        body: Content(convert::set_body(
            &case,
            (service, world.catalogue.agreement(service)),
            &set,
            application,
            &reason,
        )),
    };
    let dispatch = Dispatch {
        code: ask.map_or(code, |ask| ask.code.clone()),
        reason,
        documents: set.documents,
        bodies: vec![body; ask.map_or(0, |ask| ask.requests.len())],
    };
    match call.command_to::<Case>(target, Command::SendSet(Box::new(dispatch))).await? {
        (Reply::Asked { asking, state }, meta) => {
            Ok(v1::SendDocumentSetResponse { meta, asking, state: to_wire(&state) })
        }
        _ => Err(unexpected_reply()),
    }
}

pub async fn inbox(call: ReadCall, message: v1::ListInboxRequest) -> Result<v1::ListInboxResponse> {
    call.require_level(level::DOCUMENTS).await?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let page = (message.page_size, &*message.page_token);
    let (found, next_page_token, meta) = call.cases_in(&message.office, &[State::Draft], page).await?;
    let entries = found.iter().filter(|case| case.is_in_inbox()).map(|case| v1::InboxEntry {
        case: Some(summary(case)),
        opened_by: case.head().opened.as_ref().and_then(stamp_actor),
        review: crate::features::cases::convert::review(case),
    });
    Ok(v1::ListInboxResponse { meta, entries: entries.collect(), next_page_token })
}

pub async fn review(
    call: WriteCall,
    message: v1::ReviewApplicationRequest,
) -> Result<v1::ReviewApplicationResponse> {
    let target = case_ref(&message.case_id)?;
    let verdict = match message.verdict {
        Some(Told::AskForPapers(requested)) => ReviewResult::PapersAsked {
            what: requested.what.trim().to_owned(),
            until: wire::date("until", &requested.until)?,
        },
        Some(Told::Refuse(refused)) => ReviewResult::Refused { reason: refused.reason.trim().to_owned() },
        None => {
            return Err(Failure::field(
                "verdict",
                "ожидается ask_for_papers или refuse",
                "expected ask_for_papers or refuse",
            ));
        }
    };
    let (_, meta) = call.command_to::<Case>(target, Command::Review(verdict)).await?;
    Ok(v1::ReviewApplicationResponse { meta })
}
