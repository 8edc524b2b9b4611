//! Handlers of `okno.v1.ComplaintService`, which records, closes, lists and counts complaints.

mod changes;
pub(crate) mod convert;
mod sheet;

use crate::{
    backend::{Backend, WriteRequest},
    failure::Failure,
    lookup::{case_ref, case_unknown},
    middleware::CallContext,
    node_backend::NodeBackend,
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
    wire::{date_opt, required},
};
use jiff::civil::Date;
use okno_domain::{
    complaint::{Command, Complaint, DeadlineStatus, LinkedCase, Lodged, Outcome},
    directory::Role,
    entity::{EntityRef, Kind},
    ids,
    number::{CaseNumber, InvalidNumber},
    refusal::{COMPLAINT_AGAINST_CALLER, COMPLAINT_UNKNOWN, OFFICE_FOREIGN, refuse},
    typed,
};
use okno_infra::identity;
use okno_proto::v1::{self};
use okno_runtime::{
    CaseFilter,
    query::{Read, registers},
};
use std::{collections::BTreeMap, sync::Arc};

const PAGE: (u32, u32) = (50, 200);
/// The maximum number of complaints that one call counts. This takes about a second, and is far more than an
/// office ever receives.
const COUNT_MAX: u32 = 20_000;
const COUNT_BATCH: usize = 200;

fn complaint_ref(id: &str) -> Result<EntityRef, Failure> {
    let invalid =
        |_| Failure::field("complaint_id", "ожидается UUID жалобы", "expected the complaint's UUID");
    Ok(EntityRef { kind: Kind::Complaint, id: case_ref(id).map_err(invalid)?.id })
}

fn period(from: &str, to: &str) -> Result<(Date, Date), Failure> {
    let (from, to) = (date_opt("from", from)?.unwrap_or(Date::MIN), date_opt("to", to)?.unwrap_or(Date::MAX));
    if to < from {
        return Err(Failure::field("to", "не раньше from", "expected no earlier than from"));
    }
    Ok((from, to))
}

impl Backend {
    fn deadline_status(&self, complaint: &Complaint) -> DeadlineStatus {
        let world = self.query.world();
        complaint.deadline_status(&world.catalogue, &world.directory, self.wall_ms())
    }

    fn is_against_caller(&self, context: &CallContext, complaint: &Complaint) -> bool {
        let caller = context.caller();
        caller.kind == identity::Kind::Operator
            && complaint.is_against(&caller.id, &self.query.world().directory)
    }

    /// Returns false if the caller has no need of the complainant's contacts. An officer needs them only to forward a
    /// complaint, and knows those that they entered.
    fn sees_contact(&self, context: &CallContext, complaint: &Complaint) -> bool {
        let (caller, world) = (context.caller(), self.query.world());
        let person = world.directory.person(&caller.id).filter(|_| caller.kind == identity::Kind::Operator);
        let recorder = complaint.head().recorded.as_ref().map(|recorded| &recorded.by.id);
        let is_bystander =
            person.is_some_and(|person| person.role == Role::Officer && recorder != Some(&person.id));
        !is_bystander || complaint.recipient(&world.directory).is_some() || !world.directory.is_strict()
    }

    fn complaint_for(&self, context: &CallContext, id: &str, complaint: &Complaint) -> v1::Complaint {
        let mut shown = convert::complaint(id, complaint, &self.query.world(), self.wall_ms());
        if !self.sees_contact(context, complaint) {
            shown.contact.clear();
        }
        shown
    }

    /// Loads a complaint that the caller may read. A handler that returns its content must record the read.
    fn readable_complaint(
        &self,
        context: &CallContext,
        target: &EntityRef,
    ) -> Result<Read<Complaint>, Failure> {
        let found = self.blocking_read(|| self.query.snapshot()?.entity::<Complaint>(&target.id))?;
        let found = found.ok_or_else(|| Failure::Refused(refuse(COMPLAINT_UNKNOWN)))?;
        self.own_office(context, &found.value.recorded().map_err(Failure::Refused)?.lodged.office)?;
        if self.is_against_caller(context, &found.value) {
            self.record_denial(context, COMPLAINT_AGAINST_CALLER.code);
            return Err(Failure::Refused(refuse(COMPLAINT_AGAINST_CALLER)));
        }
        Ok(found)
    }

    /// Checks that the caller may list the complaints of an office, or of all. Returns the office, or `None` for all.
    fn complaint_office(
        &self,
        context: &CallContext,
        office: &str,
        all: bool,
    ) -> Result<Option<String>, Failure> {
        if !all {
            return self.own_office(context, office).map(Some);
        }
        if !self.scope(context)?.is_all() {
            return Err(Failure::Refused(refuse(OFFICE_FOREIGN)));
        }
        context.audit.access_granted();
        Ok(None)
    }

    /// Resolves the case that a complaint refers to, by id or number. People complain where they live, so the
    /// case may belong to another office. The complaint then gets only the case's number, because its id is
    /// reserved for those who may read it.
    async fn resolve_case(&self, context: &CallContext, text: &str) -> Result<Option<LinkedCase>, Failure> {
        if text.trim().is_empty() {
            return Ok(None);
        }
        self.read_barrier(context, None).await?;
        let scope = self.scope(context)?;
        let case = match (case_ref(text), text.parse::<CaseNumber>()) {
            (Ok(case), _) => self.blocking_read(|| self.query.case(&case.id))?,
            (_, Ok(number)) => self
                .blocking_read(|| self.query.list_cases(&CaseFilter::Number(number), None, 1))?
                .cases
                .pop(),
            (_, Err(InvalidNumber::CheckDigit)) => {
                return Err(Failure::field(
                    "case",
                    "в номере дела ошибка",
                    "the check digit of the number is wrong",
                ));
            }
            (_, Err(InvalidNumber::Form)) => {
                return Err(Failure::field(
                    "case",
                    "в номере дела 11 цифр",
                    "expected a case's number or id",
                ));
            }
        };
        let case = case.ok_or_else(case_unknown)?.value;
        let id = if scope.covers(&case.head().office) { case.id().to_owned() } else { String::new() };
        Ok(Some(LinkedCase { id, number: case.head().public_number() }))
    }
}

fn count(count: &mut v1::ComplaintCount, complaint: &Complaint, overdue: bool) {
    count.registered += 1;
    count.overdue += u32::from(overdue);
    *match complaint.head().ended.as_ref().map(|ended| &ended.outcome) {
        None => &mut count.open,
        Some(Outcome::Upheld) => &mut count.upheld,
        Some(Outcome::PartlyUpheld) => &mut count.partly_upheld,
        Some(Outcome::Rejected) => &mut count.rejected,
        Some(Outcome::Unanswered) => &mut count.unanswered,
        Some(Outcome::Forwarded { .. }) => &mut count.forwarded,
    } += 1;
}

/// Registers the handlers of `okno.v1.ComplaintService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .write(record_complaint)
        .write(end_complaint)
        .write(changes::correct)
        .write(changes::revoke)
        .write(changes::attach)
        .write(changes::remove_file)
        .write(changes::record_sent)
        .unary(sheet::render)
        .unary(get_complaint)
        .unary(list_complaints)
        .unary(get_complaint_counts);
}

async fn record_complaint(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::RecordComplaintRequest,
) -> Result<v1::RecordComplaintResponse, Failure> {
    let lodged = Lodged {
        office: backend.resolve_office(required("office", &message.office)?),
        complainant: typed::line(&message.complainant),
        contact: message.contact.trim().to_owned(),
        ground: convert::ground_from(message.ground)?,
        against: typed::line(&message.against),
        text: message.text.trim().to_owned(),
        respondent: convert::respondent_from(message.respondent)?,
        case: backend.resolve_case(&context, &message.case).await?,
    };
    let on = date_opt("registered_on", &message.registered_on)?;
    // The id derives from the request, like a case id, so that a retry records the same complaint.
    let id = ids::case_id(&request.principal, ids::derived(request.request_id, 0));
    let target = EntityRef { kind: Kind::Complaint, id: id.clone() };
    let command = Command::Record { lodged: Box::new(lodged), on };
    let ((), mut meta) = backend.command_to::<Complaint>(&context, request, target, command).await?;
    let numbered =
        backend.wait_for_number::<Complaint>(&context, &id, &mut meta, |one| one.head().number != 0).await;
    let number = numbered.map(|complaint| complaint.number()).unwrap_or_default();
    Ok(v1::RecordComplaintResponse { meta, complaint_id: id, number })
}

async fn end_complaint(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::EndComplaintRequest,
) -> Result<v1::EndComplaintResponse, Failure> {
    let target = complaint_ref(&message.complaint_id)?;
    let command = Command::End {
        outcome: convert::outcome_from(&message)?,
        answer: message.answer.trim().to_owned(),
        reference: message.reference.trim().to_owned(),
        on: date_opt("ended_on", &message.ended_on)?,
        remedy_by: date_opt("remedy_by", &message.remedy_by)?,
    };
    let ((), meta) = backend.command_to::<Complaint>(&context, request, target, command).await?;
    Ok(v1::EndComplaintResponse { meta })
}

async fn get_complaint(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::GetComplaintRequest,
) -> Result<v1::GetComplaintResponse, Failure> {
    let target = complaint_ref(&message.complaint_id)?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let found = backend.readable_complaint(&context, &target)?;
    backend.record_read(&context, &target.to_string())?;
    let with_contact = backend.sees_contact(&context, &found.value);
    Ok(v1::GetComplaintResponse {
        meta: backend.read_meta_at(found.applied_index),
        complaint: Some(backend.complaint_for(&context, &target.id, &found.value)),
        corrections: found.value.corrections().map(|one| convert::correction(one, with_contact)).collect(),
    })
}

async fn list_complaints(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::ListComplaintsRequest,
) -> Result<v1::ListComplaintsResponse, Failure> {
    let (from, to) = period(&message.from, &message.to)?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let office = backend.complaint_office(&context, &message.office, message.all_offices)?;
    let (open_only, pending_only) = (message.open_only, message.pending_only);
    let pending = if pending_only { " pending" } else { "" };
    let filter = format!(
        "complaints office={} days={from}..{to} open={open_only}{pending}",
        office.as_deref().unwrap_or("*")
    );
    let page = backend.page(&context, message.page_size, PAGE, filter.as_bytes(), &message.page_token)?;
    let after = page.after.as_deref().map(cursor_from).transpose()?;
    backend.record_read(&context, &filter)?;
    let meta = backend.read_meta();
    let which = registers::ComplaintFilter { office: office.as_deref(), from, to, open_only, pending_only };
    let found =
        backend.blocking_read(|| backend.query.snapshot()?.complaints(which, after.as_ref(), page.size))?;
    if found.items.is_empty()
        && let Some(office) = &office
    {
        backend.expect_office(&context, office).await?;
    }
    let shown = found.items.iter().filter(|(_, one)| !backend.is_against_caller(&context, one));
    let next = found.next.map(|next| backend.next_page(&context, filter.as_bytes(), &cursor_bytes(&next)));
    Ok(v1::ListComplaintsResponse {
        meta,
        complaints: shown.map(|(id, one)| backend.complaint_for(&context, id, one)).collect(),
        next_page_token: next.unwrap_or_default(),
    })
}

async fn get_complaint_counts(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::GetComplaintCountsRequest,
) -> Result<v1::GetComplaintCountsResponse, Failure> {
    let (from, to) = period(&message.from, &message.to)?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let office = backend.complaint_office(&context, &message.office, message.all_offices)?;
    let meta = backend.read_meta();
    let (mut all, mut grounds) = (v1::ComplaintCount::default(), BTreeMap::new());
    backend.blocking_read(|| {
        let (snapshot, mut after) = (backend.query.snapshot()?, None);
        let which = registers::ComplaintFilter {
            office: office.as_deref(),
            from,
            to,
            open_only: false,
            pending_only: false,
        };
        loop {
            let found = snapshot.complaints(which, after.as_ref(), COUNT_BATCH)?;
            for (_, complaint) in &found.items {
                let Some(recorded) = &complaint.head().recorded else { continue };
                let ground = convert::ground(recorded.lodged.ground);
                let own =
                    grounds.entry(ground).or_insert(v1::ComplaintCount { ground, ..Default::default() });
                let overdue = backend.deadline_status(complaint).overdue;
                count(own, complaint, overdue);
                count(&mut all, complaint, overdue);
            }
            after = found.next;
            if after.is_none() || all.registered > COUNT_MAX {
                return Ok(());
            }
        }
    })?;
    if all.registered > COUNT_MAX {
        return Err(Failure::field(
            "to",
            "слишком много жалоб: возьмите период короче",
            "expected a shorter period",
        ));
    }
    if all.registered == 0
        && let Some(office) = &office
    {
        backend.expect_office(&context, office).await?;
    }
    Ok(v1::GetComplaintCountsResponse { meta, all: Some(all), grounds: grounds.into_values().collect() })
}
