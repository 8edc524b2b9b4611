//! The gate that every write to a case passes, for callers and tasks, on nodes and office servers (ADR 0033).
//!
//! It reads the cases behind a barrier, lets the domain rehearse the write ([`Rehearsal`]), sends what that implies, and has new
//! claims on payments judged. It has no rules of its own.

use super::submit::further;
use crate::{
    access::grants::is_outside,
    backend::{Backend, WriteRequest, unexpected_reply},
    call::WriteCall,
    failure::{Failure, Result},
    lookup::case_ref,
};
use okno_domain::{
    case::{
        Case, Command, Reply,
        ledger::{
            self,
            claims::{Claimants, Standing},
            plans::Plan,
            rehearsal::{self, Cases, Order, Rehearsal, Stop},
        },
    },
    catalogue::Dated,
    entity::{Context, Entity, EntityRef, Fence, Kind, Origin},
    exchange::sha256,
    level,
    refusal::{PAYMENT_REUSED, PAYMENT_UNJUDGED},
    registry::{AnyCommand, AnyReply},
    transfer::{self, Transfer},
};
use okno_proto::v1;
use okno_runtime::{CallResult, Cause, personal::Personal, world::World};
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    time::Instant,
};
use uuid::Uuid;

/// The number that the request id of a call's verdict is derived with.
const VERDICT: u32 = u32::MAX;

impl Cases for Backend {
    type Error = Failure;

    fn case(&self, id: &str) -> Result<Case> {
        let stored = self.query.case(id).map_err(|error| self.storage_failure(error))?;
        Ok(stored.map_or_else(|| Case::empty(id), |read| read.value))
    }

    fn linked(&self, case: &Case) -> Result<Vec<Case>> {
        if !case.has_linked_cases() {
            return Ok(Vec::new());
        }
        self.blocking_read(|| self.query.snapshot()?.linked(case))
    }

    fn claimants(&self, case: &Case) -> Result<Claimants> {
        self.blocking_read(|| self.query.snapshot()?.claimants(case))
    }
}

impl Backend {
    /// Returns the catalogue as it stands now.
    pub(crate) fn dated<'a>(&self, world: &'a World) -> Dated<'a> {
        world.at(self.wall_ms())
    }

    /// Returns the other cases of a case's batch.
    pub(crate) fn batch_beside(&self, case: &Case) -> Result<Vec<Case>> {
        if case.head().details.batch.is_empty() {
            return Ok(Vec::new());
        }
        self.blocking_read(|| self.query.snapshot()?.related(case, |one| case.shares_batch_with(one)))
    }

    /// Returns a case with a verdict on every payment. It reads other cases only for a payment that has none stored.
    pub(crate) fn as_judged(&self, case: Case) -> Result<Case> {
        if case.unjudged().is_empty() {
            return Ok(case);
        }
        let claimants = self.claimants(&case)?;
        Ok(case.as_judged(&claimants, self.dated(&self.query.world()), self.platform.level()))
    }

    /// Returns true if verdicts can be stored. An offline office leaves its claims to the cluster.
    pub(crate) fn can_judge(&self) -> bool {
        self.platform.office().is_none() && level::allows(self.platform.level(), level::CLAIMS)
    }

    /// Stores the verdicts on a case's unjudged payments, and returns [`Reply::Judged`]. A repeated `request_id` gets the first reply.
    /// Disputes of other cases that this one no longer causes end first.
    pub(crate) async fn judge_payments(
        &self,
        id: &str,
        request_id: Uuid,
        deadline: Instant,
    ) -> Result<(Reply, u64)> {
        self.catch_up(deadline).await?;
        let case = self.case(id)?;
        let claimants = self.claimants(&case)?;
        let reclaims = case.plan_reclaims(&claimants, self.dated(&self.query.world()));
        if reclaims.is_empty() {
            return self.store_verdicts(&case, &claimants, request_id, deadline).await;
        }
        for (other, command) in reclaims {
            match self.send_as_node(&other, command, self.query.request_id(), deadline).await {
                // Somebody else has settled that dispute meanwhile.
                Err(Failure::Refused(_)) => continue,
                sent => sent?,
            };
            self.judge_alone(&other, self.query.request_id(), deadline).await?;
        }
        self.judge_alone(id, request_id, deadline).await
    }

    async fn judge_alone(&self, id: &str, request_id: Uuid, deadline: Instant) -> Result<(Reply, u64)> {
        self.catch_up(deadline).await?;
        let case = self.case(id)?;
        self.store_verdicts(&case, &self.claimants(&case)?, request_id, deadline).await
    }

    /// The claimants must have been read after the case, so that they include every claim that was written before its own.
    async fn store_verdicts(
        &self,
        case: &Case,
        claimants: &Claimants,
        request_id: Uuid,
        deadline: Instant,
    ) -> Result<(Reply, u64)> {
        let mut plan = case.plan_verdicts(claimants, self.dated(&self.query.world()));
        let (id, verdicts) = plan.pop().ok_or_else(unexpected_reply)?;
        for (other, command) in plan {
            self.send_as_node(&other, command, self.query.request_id(), deadline).await?;
        }
        self.send_as_node(&id, verdicts, request_id, deadline).await
    }

    async fn send_as_node(
        &self,
        id: &str,
        command: Command,
        request_id: Uuid,
        deadline: Instant,
    ) -> Result<(Reply, u64)> {
        match self.send_for_node(case_ref(id)?, AnyCommand::Case(command), request_id, deadline).await? {
            (AnyReply::Case(reply), index) => Ok((reply, index)),
            _ => Err(unexpected_reply()),
        }
    }

    async fn send_for_node(
        &self,
        target: EntityRef,
        command: AnyCommand,
        request_id: Uuid,
        deadline: Instant,
    ) -> Result<(AnyReply, u64)> {
        let origin = Origin { principal: rehearsal::node(), workstation: String::new() };
        match self.send_internal(origin, request_id, target, command, deadline).await {
            CallResult::Done { reply, index } => Ok((reply, index)),
            CallResult::Refused(refusal) => Err(Failure::Refused(refusal)),
            CallResult::NotApplied { reason, retry_after_ms } => {
                Err(crate::backend::not_applied(reason, retry_after_ms))
            }
            CallResult::Unknown { reason } => Err(Failure::Unknown { reason }),
        }
    }

    /// Completes a plan on this node's state, which must be current. Payments that it relies on are judged first.
    async fn rehearse(
        &self,
        origin: &Origin,
        plan: impl Fn() -> Result<Plan>,
        deadline: Instant,
    ) -> Result<Vec<Order>> {
        let mut asked = plan()?;
        let mut completed = self.complete(origin, asked.clone());
        if let Err(Stop::Refused { case, refusal }) = &completed
            && refusal.reason == PAYMENT_UNJUDGED.code
            && self.can_judge()
        {
            self.judge_payments(case.id(), self.query.request_id(), deadline).await?;
            self.catch_up(deadline).await?;
            asked = plan()?;
            completed = self.complete(origin, asked.clone());
        }
        let (own, command) = asked.pop().ok_or_else(unexpected_reply)?;
        match completed {
            Ok(orders) => Ok(orders),
            Err(Stop::Unread(failure)) => Err(failure),
            Err(Stop::Forbidden(refusal)) => Err(Failure::Refused(refusal)),
            // The leader gives the refusal of a single command, and remembers it for a retry.
            Err(Stop::Refused { .. }) if asked.is_empty() => {
                Ok(vec![Order { case: own, command, by_node: false }])
            }
            Err(Stop::Refused { case, refusal }) => {
                // Input that the caller's own case refuses too is no fault of the other one.
                let is_own = case.id() == own
                    || case.head().due.is_none()
                    || matches!(self.complete(origin, vec![(own, command)]), Err(Stop::Refused { refusal: same, .. }) if same == refusal);
                Err(Failure::Refused(if is_own { refusal } else { case.obstructs(refusal) }))
            }
        }
    }

    fn complete(&self, origin: &Origin, plan: Plan) -> Result<Vec<Order>, Stop<Failure>> {
        self.with_rehearsal(origin, |rehearsal| rehearsal.complete(plan))
    }

    fn with_rehearsal(
        &self,
        origin: &Origin,
        rehearse: impl FnOnce(&mut Rehearsal<'_, Self>) -> Result<Vec<Order>, Stop<Failure>>,
    ) -> Result<Vec<Order>, Stop<Failure>> {
        let world = self.query.world();
        let context = Context {
            this: &EntityRef { kind: Kind::Case, id: String::new() },
            now_ms: self.wall_ms(),
            origin,
            request_id: Uuid::nil(),
            catalogue: &world.catalogue,
            directory: &world.directory,
            level: self.platform.level(),
            fence: Fence { generation: self.platform.generation(), term: 0 },
        };
        let serves = |channel: &str| self.query.channel_names(channel, &origin.principal.id);
        // A rule that panics here would panic in the entity, and the caller gets the same answer.
        catch_unwind(AssertUnwindSafe(|| {
            rehearse(&mut Rehearsal::new(self, &context, &serves, self.platform.office().is_some()))
        }))
        .unwrap_or_else(|_| {
            let cause = Cause::EntityFailed;
            Err(Stop::Unread(crate::backend::not_applied(cause.code().to_owned(), cause.retry_after_ms())))
        })
    }

    /// Gives the complaints that outlive a case the keys by which their people find them.
    pub(crate) async fn prepare_erasure(&self, id: &str, deadline: Instant) -> Result<()> {
        let case = self.case(id)?;
        let commands = self.blocking_read(|| {
            let (snapshot, world) = (self.query.snapshot()?, self.query.world());
            let in_time = || Instant::now() < deadline;
            Personal { snapshot: &snapshot, world: &world, level: self.platform.level(), in_time: &in_time }
                .keys_for_complaints(&case)
        })?;
        let commands = commands.ok_or_else(|| {
            Failure::exhausted("OVERLOADED", "the case's complaints were not found in time")
        })?;
        for (complaint, command) in commands {
            self.send_for_node(complaint, command, self.query.request_id(), deadline).await?;
        }
        Ok(())
    }

    /// Returns the annulled case to which a draft's money goes back, if the command erases that draft.
    pub(crate) fn lender_of(&self, id: &str, command: &Command) -> Result<Option<String>> {
        if !matches!(command, Command::Erase(_)) || !self.can_judge() {
            return Ok(None);
        }
        let Some(read) = self.blocking_read(|| self.query.case(id))? else { return Ok(None) };
        // Money that was used or refunded stays spent, although the erased case no longer says so.
        let is_unspent = read.value.head().due.is_none() && read.value.refunds().next().is_none();
        Ok(read.value.moved_from().filter(|_| is_unspent).map(str::to_owned))
    }

    /// Judges the money that an annulled case has got back from an erased draft. The draft lists that money until its erasure, so
    /// the leader's task may have disputed it in between. A dispute is therefore judged once more.
    pub(crate) async fn judge_returned(&self, id: &str, deadline: Instant) -> Result<()> {
        self.catch_up(deadline).await?;
        let found = self.blocking_read(|| self.query.case(id))?;
        if found.is_none_or(|read| read.value.payments().is_empty()) {
            return Ok(());
        }
        self.judge_payments(id, self.query.request_id(), deadline).await?;
        self.catch_up(deadline).await?;
        let case = self.case(id)?;
        for payment in
            case.payments().into_iter().filter(|one| case.claim_on(one).standing == Standing::Disputed)
        {
            let command = ledger::Command::SettleDispute { reference: payment.reference, overrule: false };
            match self.send_as_node(id, command.into(), self.query.request_id(), deadline).await {
                // The case is blocked, or somebody else has settled that dispute meanwhile.
                Err(Failure::Refused(_)) => continue,
                sent => sent?,
            };
            self.judge_payments(id, self.query.request_id(), deadline).await?;
        }
        Ok(())
    }

    /// Does what a task's command implies. The task then sends the command itself. Returns what [`Self::lender_of`] does.
    pub(crate) async fn prepare_for_task(
        &self,
        origin: &Origin,
        id: &str,
        command: &Command,
        deadline: Instant,
    ) -> Result<Option<String>> {
        if matches!(command, Command::Erase(_)) {
            self.prepare_erasure(id, deadline).await?;
        }
        if !command.is_rehearsed() {
            return Ok(None);
        }
        self.catch_up(deadline).await?;
        let mut orders =
            self.rehearse(origin, || Ok(vec![(id.to_owned(), command.clone())]), deadline).await?;
        orders.pop();
        for order in orders {
            self.send_as_node(&order.case, order.command, self.query.request_id(), deadline).await?;
        }
        self.lender_of(id, command)
    }
}

/// Converts a failure after the call's command has been committed, which must not read as "not applied".
fn unknown(failure: Failure) -> Failure {
    Failure::Unknown { reason: failure.reason().to_owned() }
}

fn moves_money(command: &Command) -> bool {
    let Command::Ledger(own) = command else { return false };
    matches!(**own, ledger::Command::Give { .. } | ledger::Command::Take { .. })
}

impl WriteCall {
    /// Returns a case with a verdict on every payment, for a command that is built from its sums. The verdicts are stored if they can be.
    pub(crate) async fn with_verdicts(&self, case: Case) -> Result<Case> {
        if !self.can_judge() || case.unjudged().is_empty() {
            return self.as_judged(case);
        }
        let (_, index) =
            self.judge_payments(case.id(), self.query.request_id(), self.context.deadline).await?;
        self.wait_for_commit(index).await?;
        self.stored_case(case.id())
    }

    /// Returns the reply that an entity of this kind has given to an earlier attempt of the call. A handler asks for it if it would
    /// otherwise take that attempt's work for somebody else's. The caller must have passed a read barrier.
    pub(crate) fn first_reply(&self, kind: Kind) -> Result<Option<(AnyReply, Option<v1::WriteMeta>)>> {
        let remembered =
            self.query.remembered(&self.origin(), self.request.request_id, self.request.hash, kind);
        remembered
            .map_err(|error| self.storage_failure(error))?
            .map(|result| self.conclude(result))
            .transpose()
    }

    /// Runs the commands that `plan` returns. The last is for the case `id`, has the call's own request id, and gives the reply.
    /// A request that has been answered is not planned again, so a retry gets the first reply, and a reused id changes nothing.
    pub(crate) async fn run_plan(
        &self,
        id: &str,
        plan: impl Fn() -> Result<Plan>,
    ) -> Result<(Reply, Option<v1::WriteMeta>)> {
        let (target, origin) = (case_ref(id)?, self.origin());
        self.context.audit.note_command(&target);
        self.read_barrier(None).await?;
        let (reply, meta) = match self.first_reply(Kind::Case)? {
            Some(first) => first,
            None => {
                let mut orders = self.rehearse(&origin, plan, self.context.deadline).await?;
                let last = orders.pop().ok_or_else(unexpected_reply)?;
                let lender = self.lender_of(id, &last.command)?;
                let own = AnyCommand::Case(last.command);
                if !orders.is_empty() {
                    self.expect_reach(&target, &own).await?;
                }
                let changed = Vec::from_iter(
                    orders.iter().filter(|order| moves_money(&order.command)).map(|order| order.case.clone()),
                );
                for order in orders {
                    self.send_order(order).await?;
                }
                let sent = self.send(target.clone(), own).await?;
                // Money that another case has got, or got back, is a new claim there.
                for other in changed.iter().filter(|_| self.can_judge()) {
                    self.judge_payments(other, self.query.request_id(), self.context.deadline)
                        .await
                        .map_err(unknown)?;
                }
                if let Some(lender) = lender {
                    Box::pin(self.judge_returned(&lender, self.context.deadline)).await.map_err(unknown)?;
                }
                sent
            }
        };
        let AnyReply::Case(reply) = reply else { return Err(unexpected_reply()) };
        self.with_verdict(&target.id, reply, meta).await
    }

    /// Passes on what the cases on a register share with others. The originals pass before the print, so that
    /// the sheet shows what leaves. The notices pass with `hand_over`, because a printed register may still be cancelled.
    pub(crate) async fn prepare_register(
        &self,
        register: &Transfer,
        hand_over: Option<&transfer::Command>,
    ) -> Result<()> {
        let orders = match self.with_rehearsal(&self.origin(), |own| own.before_register(register, hand_over))
        {
            Ok(orders) => orders,
            Err(Stop::Unread(failure)) => return Err(failure),
            Err(Stop::Forbidden(refusal) | Stop::Refused { refusal, .. }) => {
                return Err(Failure::Refused(refusal));
            }
        };
        for order in orders {
            if matches!(order.command, Command::ChooseNotices(_)) == hand_over.is_some() {
                self.send_order(order).await?;
                self.catch_up(self.context.deadline).await?;
            }
        }
        Ok(())
    }

    fn origin(&self) -> Origin {
        Origin { principal: self.request.principal.clone(), workstation: self.request.workstation.clone() }
    }

    /// Sends a command that precedes the call's own. Its request id derives from its contents, so a retry does not repeat it.
    async fn send_order(&self, Order { case, command, by_node }: Order) -> Result<()> {
        let hash = sha256(format!("{case} {command:?}").as_bytes());
        let request = WriteRequest {
            hash,
            ..further(&self.request, u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]))
        };
        if by_node {
            self.send_as_node(&case, command, request.request_id, self.context.deadline).await?;
            self.context.audit.note_commit();
            return Ok(());
        }
        self.with_request(request).send(case_ref(&case)?, AnyCommand::Case(command)).await.map(drop)
    }

    /// Adds the verdict to the reply of a command that may have claimed money. A reply about the fee becomes [`Reply::Judged`].
    async fn with_verdict(
        &self,
        id: &str,
        reply: Reply,
        meta: Option<v1::WriteMeta>,
    ) -> Result<(Reply, Option<v1::WriteMeta>)> {
        let is_about_fee = matches!(reply, Reply::FeeRecorded(_) | Reply::Judged { .. });
        let states_verdict = is_about_fee || matches!(reply, Reply::Submitted { .. });
        // Any other command may claim a payment again, as the revocation of a draft's withdrawal does.
        if !states_verdict && (!self.can_judge() || self.case(id).map_err(unknown)?.payments().is_empty()) {
            return Ok((reply, meta));
        }
        let case = self.case_after(id, meta.as_ref()).await.map_err(unknown)?;
        if !states_verdict && !case.has_claim(Standing::Claimed) {
            return Ok((reply, meta));
        }
        let (verdict, meta) = if self.can_judge() && (is_about_fee || case.has_claim(Standing::Claimed)) {
            let request_id = further(&self.request, VERDICT).request_id;
            let (verdict, index) =
                self.judge_payments(id, request_id, self.context.deadline).await.map_err(unknown)?;
            (verdict, self.write_meta(index))
        } else {
            let world = self.query.world();
            // A verdict that is not stored only warns.
            let is_disputed = self.as_judged(case.clone()).map_err(unknown)?.has_claim(Standing::Disputed);
            (
                Reply::Judged {
                    fee: case.fee(self.dated(&world)),
                    paid_kopecks: case.paid_kopecks(),
                    is_disputed,
                },
                meta,
            )
        };
        match reply {
            Reply::Submitted { state, documents, mut warnings } => {
                warnings
                    .extend(self.dispute_warning(matches!(verdict, Reply::Judged { is_disputed: true, .. })));
                Ok((Reply::Submitted { state, documents, warnings }, meta))
            }
            _ if is_about_fee => Ok((verdict, meta)),
            reply => Ok((reply, meta)),
        }
    }

    /// Returns the warning about a disputed payment. An outside system learns nothing about other cases.
    pub(super) fn dispute_warning(&self, is_disputed: bool) -> Vec<String> {
        Vec::from_iter((is_disputed && !is_outside(self.caller())).then(|| PAYMENT_REUSED.code.to_owned()))
    }
}
