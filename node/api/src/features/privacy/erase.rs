//! Erasure on a person's request.
//!
//! A case is erased last, after its person's complaints about it, its register entries and the reception's drafts about
//! its people. Only the case says which those are, so a call that was interrupted finds the rest when it is repeated.

use super::{
    Also,
    find::complainant,
    records::{Content, Record},
    scan_deadline,
};
use crate::{
    backend::{Backend, WriteRequest, unexpected_reply},
    failure::Failure,
    middleware::CallContext,
    node_backend::NodeBackend,
};
use okno_domain::{
    case::Case,
    complaint::Complaint,
    entity::{EntityRef, Kind},
    entry::entry_id,
    erasure::{Ground, Order},
    privacy::{self, Party, Restrictions},
    refusal::{ERASURE_UNCONFIRMED, RECORD_HELD, refuse},
    typed,
};
use okno_proto::v1;
use okno_runtime::Snapshot;
use okno_storage::error::StorageError;
use std::{sync::Arc, time::Instant};

/// Returns true if the complaint is about the case.
pub(super) fn is_about(complaint: &Complaint, case: &Case) -> bool {
    let linked = complaint.head().recorded.as_ref().and_then(|recorded| recorded.lodged.case.as_ref());
    linked.is_some_and(|linked| {
        linked.id == case.id() || (linked.number.is_some() && linked.number == case.head().public_number())
    })
}

/// Returns the complaints of all offices that pass `filter`, or `None` if the time ran out.
pub(super) fn complaints(
    snapshot: &Snapshot,
    until: Instant,
    filter: impl Fn(&Complaint) -> bool,
) -> Result<Option<Vec<Record>>, StorageError> {
    let (mut found, mut after) = (Vec::new(), None);
    while Instant::now() < until {
        let page = snapshot.complaints_where(after.as_ref(), &filter)?;
        found.extend(page.items.into_iter().map(|(id, complaint)| Record {
            entity: EntityRef { kind: Kind::Complaint, id },
            content: Content::Complaint(complaint),
        }));
        after = page.next;
        if after.is_none() {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// What the erasure of one record affects.
#[derive(Default)]
struct Reach {
    /// The named record, followed by those that are erased with it.
    records: Vec<Record>,
    /// True if the named record is a case of several people.
    shared: bool,
    /// The complaints about that case which may be another person's.
    kept: Vec<Record>,
}

impl Backend {
    /// Returns the register entries that a case's result has created and that are not erased.
    pub(super) fn entries_of(&self, snapshot: &Snapshot, case: &Case) -> Result<Vec<Record>, StorageError> {
        let world = self.query.world();
        let ids = world.catalogue.registers().map(|register| entry_id(&register.code, case.id()));
        let mut entries = Record::load_all(snapshot, ids.map(|id| EntityRef { kind: Kind::Entry, id }))?;
        entries.retain(|entry| entry.tombstone().is_none());
        Ok(entries)
    }

    fn erasure_of(&self, context: &CallContext, name: &str) -> Result<Reach, Failure> {
        let record = self.record_named(name)?;
        let Content::Case(case) = &record.content else {
            return Ok(Reach { records: vec![record], ..Reach::default() });
        };
        let (complaints, entries) = self.blocking_read(|| {
            let snapshot = self.query.snapshot()?;
            let complaints = complaints(&snapshot, scan_deadline(context), |one| is_about(one, case))?;
            Ok((complaints, self.entries_of(&snapshot, case)?))
        })?;
        let complaints = complaints.ok_or_else(|| {
            Failure::exhausted("OVERLOADED", "the case's complaints were not found in time")
        })?;
        let people = Party::all(case.applicants());
        // The call does not say which of several people asks, so none of their complaints goes with the case.
        let shared = people.len() > 1 || case.applicants().len() > 1;
        let (own, kept): (Vec<_>, Vec<_>) = complaints.into_iter().partition(|one| {
            let Content::Complaint(complaint) = &one.content else { return false };
            !shared && people.iter().any(|person| person.is_named_in(complainant(complaint)))
        });
        Ok(Reach { records: [record].into_iter().chain(own).chain(entries).collect(), shared, kept })
    }
}

pub(super) async fn preview(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::PreviewErasureRequest,
) -> Result<v1::PreviewErasureResponse, Failure> {
    backend.enter_privacy(&context, message.read.as_ref(), Also::Nobody).await?;
    let (meta, world) = (backend.read_meta(), backend.query.world());
    let Reach { records, shared, kept } = backend.erasure_of(&context, &message.record)?;
    let convert =
        |all: &[Record]| -> Vec<_> { all.iter().map(|one| one.to_proto(&world.catalogue)).collect() };
    Ok(v1::PreviewErasureResponse { meta, records: convert(&records), shared, kept: convert(&kept) })
}

pub(super) async fn erase(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::EraseRecordRequest,
) -> Result<v1::EraseRecordResponse, Failure> {
    backend.enter_privacy(&context, None, Also::Nobody).await?;
    let reason = typed::line(&message.reason);
    privacy::expect_line("reason", "Основание", &reason).map_err(Failure::Refused)?;
    let Reach { records, kept, .. } = backend.erasure_of(&context, &message.record)?;
    let Some((first, others)) = records.split_first() else { return Err(unexpected_reply()) };
    // Each record checks this again. Checking all of them first keeps a refusal from erasing some.
    for record in &records {
        if !message.confirm_hold && record.restrictions().is_some_and(Restrictions::suspends_term) {
            return Err(Failure::Refused(refuse(RECORD_HELD).with("record", record.name())));
        }
        if !message.confirm_open && record.is_open() {
            return Err(Failure::Refused(refuse(ERASURE_UNCONFIRMED).with("record", record.name())));
        }
    }
    let mut targets: Vec<_> = others.iter().map(|record| record.entity.clone()).collect();
    if let Content::Case(case) = &first.content {
        targets.extend(backend.blocking_read(|| backend.query.snapshot()?.drafts_about(case))?);
    }
    let reason = backend.lasting_line(&reason, records.iter().chain(&kept).map(|one| one.entity.clone()))?;
    // The records of one call share an act. The end of an entry's id is as unique as a UUID.
    let act = first.entity.id.rsplit(':').next().unwrap_or_default();
    let order = Order {
        open: message.confirm_open,
        held: message.confirm_hold,
        ..Order::new(Ground::Request, act, &reason)
    };
    let command = |target: &EntityRef| order.clone().command(target.kind).ok_or_else(unexpected_reply);
    for target in targets {
        // Erasing twice is harmless, so these commands need no deduplication.
        let own = WriteRequest {
            principal: request.principal.clone(),
            request_id: backend.query.request_id(),
            attempt: 1,
            workstation: request.workstation.clone(),
            ..request
        };
        let command = command(&target)?;
        backend.command(&context, own, target, command).await?;
    }
    let command = command(&first.entity)?;
    let (_, meta) = backend.command(&context, request, first.entity.clone(), command).await?;
    // The erasure has taken effect, so a node that lags answers with what it has.
    let _ = backend.wait_applied(&context, meta.as_ref().map_or(0, |meta| meta.applied_index)).await;
    let entities = records.iter().map(|record| record.entity.clone());
    let erased = backend.blocking_read(|| Record::load_all(&backend.query.snapshot()?, entities))?;
    let world = backend.query.world();
    Ok(v1::EraseRecordResponse {
        meta,
        records: erased.iter().map(|one| one.to_proto(&world.catalogue)).collect(),
    })
}
