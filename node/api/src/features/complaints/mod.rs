//! Handlers of `okno.v1.ComplaintService`, which records, closes, lists and counts complaints.

mod changes;
pub(crate) mod convert;
mod sheet;

use crate::{
    backend::Backend,
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Result},
    lookup::case_ref,
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
    wire::{date_opt, from_wire, required, to_wire},
};
use jiff::civil::Date;
use okno_domain::{
    complaint::{Command, Complaint, DeadlineStatus, LinkedCase, Lodged, Outcome},
    directory::Role,
    entity::{EntityRef, Kind},
    ids,
    refusal::{COMPLAINT_AGAINST_CALLER, COMPLAINT_UNKNOWN, OFFICE_FOREIGN, refuse},
    typed,
};
use okno_infra::identity;
use okno_proto::v1::{self};
use okno_runtime::query::{Read, registers};
use std::collections::BTreeMap;

const PAGE: (u32, u32) = (50, 200);
/// The maximum number of complaints that one call counts. This takes about a second, and is far more than an
/// office ever receives.
const COUNT_MAX: u32 = 20_000;
const COUNT_BATCH: usize = 200;

fn complaint_ref(id: &str) -> Result<EntityRef> {
    let invalid =
        |_| Failure::field("complaint_id", "ожидается UUID жалобы", "expected the complaint's UUID");
    Ok(EntityRef { kind: Kind::Complaint, id: case_ref(id).map_err(invalid)?.id })
}

fn period(from: &str, to: &str) -> Result<(Date, Date)> {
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
}

impl Call {
    fn is_against_caller(&self, complaint: &Complaint) -> bool {
        let caller = self.caller();
        caller.kind == identity::Kind::Operator
            && complaint.is_against(&caller.id, &self.query.world().directory)
    }

    /// Returns false if the caller has no need of the complainant's contacts. An officer needs them only to forward a
    /// complaint, and knows those that they entered.
    fn sees_contact(&self, complaint: &Complaint) -> bool {
        let (caller, world) = (self.caller(), self.query.world());
        let person = world.directory.person(&caller.id).filter(|_| caller.kind == identity::Kind::Operator);
        let recorder = complaint.head().recorded.as_ref().map(|recorded| &recorded.by.id);
        let is_bystander =
            person.is_some_and(|person| person.role == Role::Officer && recorder != Some(&person.id));
        !is_bystander || complaint.recipient(&world.directory).is_some() || !world.directory.is_strict()
    }

    fn complaint_for(&self, id: &str, complaint: &Complaint) -> v1::Complaint {
        let mut shown = convert::complaint(id, complaint, &self.query.world(), self.wall_ms());
        if !self.sees_contact(complaint) {
            shown.contact.clear();
        }
        shown
    }

    /// Loads a complaint that the caller may read. A handler that returns its content must record the read.
    fn readable_complaint(&self, target: &EntityRef) -> Result<Read<Complaint>> {
        let found = self.blocking_read(|| self.query.snapshot()?.entity::<Complaint>(&target.id))?;
        let found = found.ok_or_else(|| Failure::Refused(refuse(COMPLAINT_UNKNOWN)))?;
        self.own_office(&found.value.recorded().map_err(Failure::Refused)?.lodged.office)?;
        if self.is_against_caller(&found.value) {
            self.record_denial(COMPLAINT_AGAINST_CALLER.code);
            return Err(Failure::Refused(refuse(COMPLAINT_AGAINST_CALLER)));
        }
        Ok(found)
    }

    /// Checks that the caller may list the complaints of an office, or of all. Returns the office, or `None` for all.
    fn complaint_office(&self, office: &str, all: bool) -> Result<Option<String>> {
        if !all {
            return self.own_office(office).map(Some);
        }
        if !self.scope()?.is_all() {
            return Err(Failure::Refused(refuse(OFFICE_FOREIGN)));
        }
        self.context.audit.access_granted();
        Ok(None)
    }

    /// Resolves the case that a complaint refers to, by id or number. People complain where they live, so the
    /// case may belong to another office. The complaint then gets only the case's number, because its id is
    /// reserved for those who may read it.
    async fn resolve_case(&self, text: &str) -> Result<Option<LinkedCase>> {
        if text.trim().is_empty() {
            return Ok(None);
        }
        self.read_barrier(None).await?;
        let scope = self.scope()?;
        let case = self.typed_case("case", text, |case| scope.covers_case(case))?;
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
    call: NodeWrite,
    message: v1::RecordComplaintRequest,
) -> Result<v1::RecordComplaintResponse> {
    let lodged = Lodged {
        office: call.resolve_office(required("office", &message.office)?),
        complainant: typed::line(&message.complainant),
        contact: message.contact.trim().to_owned(),
        ground: from_wire("ground", message.ground)?,
        against: typed::line(&message.against),
        text: message.text.trim().to_owned(),
        respondent: from_wire("respondent", message.respondent)?,
        case: call.resolve_case(&message.case).await?,
    };
    let on = date_opt("registered_on", &message.registered_on)?;
    // The id derives from the request, like a case id, so that a retry records the same complaint.
    let id = ids::case_id(&call.request.principal, ids::derived(call.request.request_id, 0));
    let target = EntityRef { kind: Kind::Complaint, id: id.clone() };
    let command = Command::Record { lodged: Box::new(lodged), on };
    let ((), mut meta) = call.command_to::<Complaint>(target, command).await?;
    let numbered = call.wait_for_number::<Complaint>(&id, &mut meta, |one| one.head().number != 0).await;
    let number = numbered.map(|complaint| complaint.number()).unwrap_or_default();
    Ok(v1::RecordComplaintResponse { meta, complaint_id: id, number })
}

async fn end_complaint(
    call: NodeWrite,
    message: v1::EndComplaintRequest,
) -> Result<v1::EndComplaintResponse> {
    let target = complaint_ref(&message.complaint_id)?;
    let command = Command::End {
        outcome: convert::outcome_from(&message)?,
        answer: message.answer.trim().to_owned(),
        reference: message.reference.trim().to_owned(),
        on: date_opt("ended_on", &message.ended_on)?,
        remedy_by: date_opt("remedy_by", &message.remedy_by)?,
    };
    let ((), meta) = call.command_to::<Complaint>(target, command).await?;
    Ok(v1::EndComplaintResponse { meta })
}

async fn get_complaint(call: NodeRead, message: v1::GetComplaintRequest) -> Result<v1::GetComplaintResponse> {
    let target = complaint_ref(&message.complaint_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let found = call.readable_complaint(&target)?;
    call.record_read(&target.to_string())?;
    let with_contact = call.sees_contact(&found.value);
    Ok(v1::GetComplaintResponse {
        meta: call.read_meta_at(found.applied_index),
        complaint: Some(call.complaint_for(&target.id, &found.value)),
        corrections: found.value.corrections().map(|one| convert::correction(one, with_contact)).collect(),
    })
}

async fn list_complaints(
    call: NodeRead,
    message: v1::ListComplaintsRequest,
) -> Result<v1::ListComplaintsResponse> {
    let (from, to) = period(&message.from, &message.to)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let office = call.complaint_office(&message.office, message.all_offices)?;
    let (open_only, pending_only) = (message.open_only, message.pending_only);
    let pending = if pending_only { " pending" } else { "" };
    let filter = format!(
        "complaints office={} days={from}..{to} open={open_only}{pending}",
        office.as_deref().unwrap_or("*")
    );
    let page = call.page(message.page_size, PAGE, filter.as_bytes(), &message.page_token)?;
    let after = page.after.as_deref().map(cursor_from).transpose()?;
    call.record_read(&filter)?;
    let meta = call.read_meta();
    let which = registers::ComplaintFilter { office: office.as_deref(), from, to, open_only, pending_only };
    let found = call.blocking_read(|| call.query.snapshot()?.complaints(which, after.as_ref(), page.size))?;
    if found.items.is_empty()
        && let Some(office) = &office
    {
        call.expect_office(office).await?;
    }
    let shown = found.items.iter().filter(|(_, one)| !call.is_against_caller(one));
    let next = found.next.map(|next| call.next_page(filter.as_bytes(), &cursor_bytes(&next)));
    Ok(v1::ListComplaintsResponse {
        meta,
        complaints: shown.map(|(id, one)| call.complaint_for(id, one)).collect(),
        next_page_token: next.unwrap_or_default(),
    })
}

async fn get_complaint_counts(
    call: NodeRead,
    message: v1::GetComplaintCountsRequest,
) -> Result<v1::GetComplaintCountsResponse> {
    let (from, to) = period(&message.from, &message.to)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let office = call.complaint_office(&message.office, message.all_offices)?;
    let meta = call.read_meta();
    let (mut all, mut grounds) = (v1::ComplaintCount::default(), BTreeMap::new());
    call.blocking_read(|| {
        let (snapshot, mut after) = (call.query.snapshot()?, None);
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
                let ground = to_wire(&recorded.lodged.ground);
                let own =
                    grounds.entry(ground).or_insert(v1::ComplaintCount { ground, ..Default::default() });
                let overdue = call.deadline_status(complaint).overdue;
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
        call.expect_office(office).await?;
    }
    Ok(v1::GetComplaintCountsResponse { meta, all: Some(all), grounds: grounds.into_values().collect() })
}
