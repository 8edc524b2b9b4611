//! Erasure on a person's request.
//!
//! A case is erased last, after its person's complaints about it, its register entries and the reception's drafts about
//! its people. Only the case says which those are, so a call that was interrupted finds the rest when it is repeated.

use super::{
    Also,
    records::{copies_proto, record_proto},
};
use crate::{
    backend::{WriteRequest, unexpected_reply},
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Result},
};
use okno_domain::{
    entity::EntityRef,
    erasure::{Ground, Order, is_take_back},
    privacy,
    refusal::{ERASURE_UNCONFIRMED, RECORD_HELD, refuse},
    typed,
};
use okno_proto::v1;
use okno_runtime::personal::{Reach, Record};

impl Call {
    fn erasure_of(&self, name: &str) -> Result<Reach> {
        let record = self.record_named(name)?;
        self.personal(|data| data.erasure_of(record))?
            .ok_or_else(|| Failure::exhausted("OVERLOADED", "the case's complaints were not found in time"))
    }
}

pub(super) async fn preview(
    call: NodeRead,
    message: v1::PreviewErasureRequest,
) -> Result<v1::PreviewErasureResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.enter_privacy(Also::Nobody).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let Reach { records, shared, kept, copies, .. } = call.erasure_of(&message.record)?;
    let convert =
        |all: &[Record]| -> Vec<_> { all.iter().map(|one| record_proto(one, &world.catalogue)).collect() };
    Ok(v1::PreviewErasureResponse {
        meta,
        records: convert(&records),
        shared,
        kept: convert(&kept),
        copies: copies_proto(&copies, call.context.language),
    })
}

pub(super) async fn erase(
    call: NodeWrite,
    message: v1::EraseRecordRequest,
) -> Result<v1::EraseRecordResponse> {
    call.read_barrier(None).await?;
    call.enter_privacy(Also::Nobody).await?;
    let reason = typed::line(&message.reason);
    privacy::expect_line("reason", "Основание", &reason).map_err(Failure::Refused)?;
    let Reach { records, kept, copies, held, .. } = call.erasure_of(&message.record)?;
    let Some((first, others)) = records.split_first() else { return Err(unexpected_reply()) };
    if first.tombstone().is_some_and(|tombstone| is_take_back(&tombstone.act)) {
        return Err(Failure::field(
            "record",
            "перенос этого дела отменён, и его могли перенести снова под другим номером: найдите человека заново",
            "this case's import was taken back, and it may have returned under another number: search for the person again",
        ));
    }
    // Each record checks this again. Checking all of them first keeps a refusal from erasing some.
    if let Some(record) = held.first().filter(|_| !message.confirm_hold) {
        return Err(Failure::Refused(refuse(RECORD_HELD).with("record", record)));
    }
    for record in &records {
        if !message.confirm_open && record.is_open() {
            return Err(Failure::Refused(refuse(ERASURE_UNCONFIRMED).with("record", record.name())));
        }
    }

    let reason = call.lasting_line(&reason, records.iter().chain(&kept).map(|one| one.entity.clone()))?;
    // The records of one call share an act. The end of an entry's id is as unique as a UUID.
    let act = first.entity.id.rsplit(':').next().unwrap_or_default();
    let order = Order {
        open: message.confirm_open,
        held: message.confirm_hold,
        ..Order::new(Ground::Request, act, &reason)
    };
    let command = |target: &EntityRef| order.clone().command(target.kind).ok_or_else(unexpected_reply);
    let linked = others.iter().filter_map(|one| Some((one.entity.clone(), command(&one.entity).ok()?)));
    for (target, command) in
        Vec::from_iter(linked.chain(copies.iter().filter_map(|copy| copy.erasure(&order))))
    {
        // Erasing twice is harmless, so these commands need no deduplication.
        let own = WriteRequest {
            principal: call.request.principal.clone(),
            request_id: call.query.request_id(),
            attempt: 1,
            workstation: call.request.workstation.clone(),
            ..call.request.clone()
        };

        call.with_request(own).command(target, command).await?;
    }
    if first.entity.kind == okno_domain::entity::Kind::Case {
        // The complaints that have just been erased need no keys.
        call.read_barrier(None).await?;
        call.prepare_erasure(&first.entity.id, call.context.deadline).await?;
    }
    let command = command(&first.entity)?;
    let (_, meta) = call.command(first.entity.clone(), command).await?;
    // The erasure has taken effect, so a node that lags answers with what it has.
    let _ = call.wait_applied(meta.as_ref().map_or(0, |meta| meta.applied_index)).await;
    let entities = records.iter().map(|record| record.entity.clone());
    let erased = call.blocking_read(|| Record::load_all(&call.query.snapshot()?, entities))?;
    let world = call.query.world();
    Ok(v1::EraseRecordResponse {
        meta,
        copies: copies_proto(&copies, call.context.language),
        records: erased.iter().map(|one| record_proto(one, &world.catalogue)).collect(),
    })
}
