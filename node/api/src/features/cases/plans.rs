//! The handlers that act on several cases. They only ask the domain for a plan (`okno_domain::case::ledger::plans`).

use super::convert;
use crate::{
    call::{Call, NodeWrite, WriteCall},
    failure::{Failure, Result},
    lookup::case_ref,
};
use okno_domain::{
    case::{
        Case, Reply,
        ledger::{
            custody::Ticks,
            plans::{Intent, Plan},
        },
    },
    typed,
};
use okno_proto::v1;

impl Call {
    /// Loads a case that the caller works on.
    fn own_case(&self, id: &str) -> Result<Case> {
        let case = self.unchecked_case(&case_ref(id)?.id)?.value;
        self.check_case(&case)?;
        Ok(case)
    }

    /// Returns the other cases of a batch that the caller works on.
    fn own_batch(&self, case: &Case) -> Result<Vec<Case>> {
        let (mut others, scope) = (self.batch_beside(case)?, self.scope()?);
        others.retain(|one| scope.covers_case(one));
        Ok(others)
    }
}

pub(super) async fn take_step(call: WriteCall, message: v1::TakeStepRequest) -> Result<v1::TakeStepResponse> {
    let (advance, mut with) = (message.advance.unwrap_or_default(), message.with_case_ids);
    with.sort();
    with.dedup();
    let ticks = message.returned.map(|own| Ticks {
        returned: own.documents,
        rest_kept: own.rest_kept,
        rest_awaited: own.rest_awaited,
    });
    let intent =
        Intent { step: convert::step_from(advance.step)?, with, ticks, needed: typed::line(&message.needed) };
    call.require_level(intent.step.level()).await?;
    let plan = || {
        let case = call.own_case(&advance.case_id)?;
        let others = if intent.with.is_empty() { Vec::new() } else { call.own_batch(&case)? };
        case.plan_step(intent.clone(), &others).map_err(Failure::Refused)
    };
    Ok(v1::TakeStepResponse { meta: call.run_plan(&advance.case_id, plan).await?.1 })
}

pub(super) async fn correct_batch(
    call: WriteCall,
    message: v1::CorrectBatchRequest,
) -> Result<v1::CorrectBatchResponse> {
    let correction = message.correction.unwrap_or_default();
    call.read_barrier(None).await?;
    let (_, remarks) = call.correction(Some(&call.own_case(&correction.case_id)?), correction.clone())?;
    let plan = || {
        let (own, mut plan) = (call.own_case(&correction.case_id)?, Plan::new());
        let others = call.own_batch(&own)?;
        for case in own.corrected_with(&others).chain([&own]) {
            // The ids of the parties are those of the named case alone.
            let party_ids = if case.id() == own.id() { correction.party_ids.clone() } else { Vec::new() };
            let (command, _) = call
                .correction(Some(case), v1::CorrectApplicantsRequest { party_ids, ..correction.clone() })?;
            plan.push((case.id().to_owned(), command));
        }
        Ok(plan)
    };
    let (reply, meta) = call.run_plan(&correction.case_id, plan).await?;
    Ok(v1::CorrectBatchResponse { meta, warnings: [reply.into_warnings(), remarks].concat() })
}

pub(super) async fn move_case(call: NodeWrite, message: v1::MoveCaseRequest) -> Result<v1::MoveCaseResponse> {
    case_ref(&message.draft_id)
        .map_err(|_| Failure::field("draft_id", "ожидается UUID черновика", "expected the draft's UUID"))?;
    let plan = || {
        let (old, draft) = (call.own_case(&message.case_id)?, call.own_case(&message.draft_id)?);
        old.plan_move(&draft, call.dated(&call.query.world())).map_err(Failure::Refused)
    };
    match call.run_plan(&message.draft_id, plan).await? {
        (Reply::Judged { paid_kopecks, .. }, meta) => Ok(v1::MoveCaseResponse { meta, paid_kopecks }),
        // The draft's service is free.
        (_, meta) => Ok(v1::MoveCaseResponse { meta, paid_kopecks: 0 }),
    }
}
