//! Runs the domain's plans for several cases (`okno_domain::case::ledger::plans`).

use super::{convert, submit::further};
use crate::{
    backend::{Backend, WriteRequest},
    call::{Call, NodeWrite, WriteCall},
    failure::{Failure, Result},
    lookup::case_ref,
    preview::as_caller,
};
use okno_application::limits::BATCH_MAX;
use okno_domain::{
    case::{
        Case, Command, Reply,
        ledger::{
            List,
            custody::Ticks,
            plans::{Intent, Plan},
        },
    },
    entity::{Entity, EventMeta, Refusal},
    exchange::sha256,
    level, typed,
};
use okno_proto::v1;
use okno_runtime::CaseFilter;
use std::collections::BTreeMap;

impl Backend {
    /// Returns the other cases of a case's batch.
    pub(crate) fn batch_beside(&self, case: &Case) -> Result<Vec<Case>> {
        self.with_batch_key(case, |one| case.shares_batch_with(one))
    }

    /// Returns the wanted ones of the cases that may have this case's batch key. Those from below feature level 11 are found by
    /// their first applicant.
    fn with_batch_key(&self, case: &Case, is_wanted: impl Fn(&Case) -> bool) -> Result<Vec<Case>> {
        let (head, mut found) = (case.head(), BTreeMap::new());
        let keys = [Some(List::Batch.key(&head.details.batch)), head.applicant_keys.first().copied()];
        for key in keys.into_iter().flatten().filter(|_| !head.details.batch.is_empty()) {
            let mut after = None;
            loop {
                let page = self.blocking_read(|| {
                    self.query.list_cases(&CaseFilter::Applicant(key), after.as_ref(), BATCH_MAX)
                })?;
                let members = page.cases.into_iter().map(|read| read.value).filter(|one| is_wanted(one));
                found.extend(members.map(|one| ((convert::number(&one), one.id().to_owned()), one)));
                after = page.next;
                if after.is_none() {
                    break;
                }
            }
        }
        Ok(found.into_values().collect())
    }
}

impl Call {
    /// Loads a case that the caller works on, followed by the cases that its plans may change.
    pub(crate) async fn with_related(&self, id: &str) -> Result<Vec<Case>> {
        let id = case_ref(id)?.id;
        self.read_barrier(None).await?;
        let case = self.unchecked_case(&id)?.value;
        self.check_case(&case)?;
        let mut cases =
            self.with_batch_key(&case, |one| case.shares_batch_with(one) || one.refers_to(&case))?;
        let scope = self.scope()?;
        if let Some(old) = case.moved_from().filter(|_| self.platform.office().is_none()) {
            cases.extend(self.blocking_read(|| self.query.case(old))?.map(|read| read.value));
        }
        cases.retain(|one| scope.covers_case(one));
        cases.insert(0, case);
        Ok(cases)
    }
}

impl WriteCall {
    /// Tries a plan on copies of its cases, and then sends it. The last command has the call's own request id, and gives the reply.
    pub(crate) async fn run_plan(
        &self,
        mut cases: Vec<Case>,
        mut plan: Plan,
    ) -> Result<(Reply, Option<v1::WriteMeta>)> {
        let last = plan.pop().ok_or_else(crate::backend::unexpected_reply)?;
        plan.retain(|(_, command)| level::allows(self.platform.level(), command.row().level));
        let own = cases.iter().find(|case| case.id() == last.0).cloned();
        // A repeated call has only its last command left, which must get its remembered reply.
        for (id, command) in plan.iter().chain([&last]).filter(|_| !plan.is_empty()) {
            let Some(case) = cases.iter_mut().find(|case| case.id() == id) else { continue };
            let tried = as_caller(self, &case_ref(id)?, |domain| Ok(try_on(case, command, domain)))?;
            let Err(refusal) = tried else { continue };
            return as_caller(self, &case_ref(&last.0)?, |domain| {
                // Input that the caller's own case refuses too is no fault of the other one.
                let is_own = *id == last.0
                    || case.head().due.is_none()
                    || own.is_some_and(|mut own| try_on(&mut own, &last.1, domain).as_ref() == Err(&refusal));
                Err(if is_own { refusal } else { naming(case, refusal) })
            });
        }
        for (id, command) in plan {
            let hash = sha256(format!("{id} {command:?}").as_bytes());
            let own = WriteRequest {
                hash,
                ..further(&self.request, u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]))
            };
            self.with_request(own).command_to::<Case>(case_ref(&id)?, command).await?;
        }
        self.command_to::<Case>(case_ref(&last.0)?, last.1).await
    }
}

/// Applies a command to a copy of a case.
pub(super) fn try_on(
    case: &mut Case,
    command: &Command,
    context: &okno_domain::entity::Context<'_>,
) -> Result<(), Refusal> {
    case.authorise(command, context)?;
    let meta = EventMeta { time_ms: context.now_ms, origin: context.origin.clone() };
    case.decide(command, context)?.events.iter().for_each(|event| case.evolve(event, &meta));
    Ok(())
}

/// Says which other case refuses. Its details would be taken for those of the caller's own case.
fn naming(case: &Case, refusal: Refusal) -> Refusal {
    let (number, state) = (convert::number(case), case.state());
    Refusal {
        text_ru: format!(
            "Ничего не изменено: мешает дело {number} ({}). {}. Повторите без него",
            state.text_ru(),
            refusal.text_ru
        ),
        text_en: format!(
            "Nothing was changed, because case {number} ({}) refuses. {}. Repeat without it",
            state.name(),
            refusal.text_en
        ),
        details: Default::default(),
        ..refusal
    }
}

pub(super) async fn take_step(call: WriteCall, message: v1::TakeStepRequest) -> Result<v1::TakeStepResponse> {
    let (advance, mut with) = (message.advance.unwrap_or_default(), message.with_case_ids);
    with.sort();
    with.dedup();
    let ticks = message.returned.map(|own| Ticks { returned: own.documents, rest_kept: own.rest_kept });
    let intent =
        Intent { step: convert::step_from(advance.step)?, with, ticks, needed: typed::line(&message.needed) };
    call.require_level(intent.step.level()).await?;
    let cases = call.with_related(&advance.case_id).await?;
    let plan = cases[0].plan_step(intent, &cases[1..]).map_err(Failure::Refused)?;
    Ok(v1::TakeStepResponse { meta: call.run_plan(cases, plan).await?.1 })
}

pub(super) async fn correct_batch(
    call: WriteCall,
    message: v1::CorrectBatchRequest,
) -> Result<v1::CorrectBatchResponse> {
    let correction = message.correction.unwrap_or_default();
    let (cases, mut plan, mut remarks) =
        (call.with_related(&correction.case_id).await?, Plan::new(), Vec::new());
    for case in cases[0].corrected_with(&cases[1..]).chain([&cases[0]]) {
        // The ids of the parties are those of the named case alone.
        let party_ids = if case.id() == cases[0].id() { correction.party_ids.clone() } else { Vec::new() };
        let command: Command;
        (command, remarks) =
            call.correction(Some(case), v1::CorrectApplicantsRequest { party_ids, ..correction.clone() })?;
        plan.push((case.id().to_owned(), command));
    }
    let (reply, meta) = call.run_plan(cases, plan).await?;
    Ok(v1::CorrectBatchResponse { meta, warnings: [reply.into_warnings(), remarks].concat() })
}

pub(super) async fn move_case(call: NodeWrite, message: v1::MoveCaseRequest) -> Result<v1::MoveCaseResponse> {
    let mut cases = Vec::new();
    call.read_barrier(None).await?;
    case_ref(&message.draft_id)
        .map_err(|_| Failure::field("draft_id", "ожидается UUID черновика", "expected the draft's UUID"))?;
    for id in [&message.case_id, &message.draft_id] {
        let case = call.unchecked_case(&case_ref(id)?.id)?.value;
        call.check_case(&case)?;
        cases.push(case);
    }
    let plan = cases[0].plan_move(&cases[1], &call.query.world().catalogue).map_err(Failure::Refused)?;
    let (_, meta) = call.run_plan(cases, plan).await?;
    Ok(v1::MoveCaseResponse {
        paid_kopecks: call.case_after(&message.draft_id, meta.as_ref()).await?.paid_kopecks(),
        meta,
    })
}
