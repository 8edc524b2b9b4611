//! The rules across cases. Every write to a case is rehearsed on copies here, and what must happen in other cases follows from
//! comparing each case before and after (ADR 0033).

use super::{Command as Ledger, claims::Claimants, plans::Plan};
use crate::{
    access,
    case::{
        Case, Command, Lifecycle, State,
        amend::{Action, DocumentEdit},
    },
    entity::{Context, Entity, EntityRef, Kind, Origin, Principal, Refusal, Serves},
    level,
    transfer::{self, Purpose, Transfer},
};
use std::collections::BTreeMap;

/// The cases that a rehearsal reads. It asks only for those that a change concerns.
pub trait Cases {
    type Error;

    /// Returns the case, which is empty if it does not exist.
    fn case(&self, id: &str) -> Result<Case, Self::Error>;
    /// Returns the cases for which [`Case::is_linked_to`] holds.
    fn linked(&self, case: &Case) -> Result<Vec<Case>, Self::Error>;
    fn claimants(&self, case: &Case) -> Result<Claimants, Self::Error>;
}

/// A command of a completed plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Order {
    pub case: String,
    pub command: Command,
    /// True if the caller may not change that case, or the case is blocked, so that the node does it.
    pub by_node: bool,
}

/// Why a rehearsal has ended early.
#[derive(Debug)]
pub enum Stop<E> {
    Unread(E),
    /// A case refuses one of the caller's own commands.
    Refused {
        case: Box<Case>,
        refusal: Refusal,
    },
    /// A rule across cases refuses.
    Forbidden(Refusal),
}

/// Returns the principal in whose name a node follows up on a change.
pub fn node() -> Principal {
    Principal { kind: "node".to_owned(), id: "cases".to_owned() }
}

impl Command {
    /// Returns false for a command that changes neither a case's state nor its payments, takes no paper away, and so needs no rehearsal.
    pub const fn is_rehearsed(&self) -> bool {
        !matches!(
            self,
            Self::Open(_)
                | Self::AddDocument { .. }
                | Self::Scan(_)
                | Self::ChooseNotices(_)
                | Self::TakeOver
                | Self::Work(_)
                | Self::Import(_)
                | Self::Backfill(_)
                | Self::BringUpToDate
                | Self::Recount
                | Self::NoteCheck(_)
        )
    }

    fn moves_papers(&self) -> bool {
        matches!(self, Self::Ledger(own) if matches!(**own, Ledger::Move { .. }))
    }

    /// Returns true for the commands that a change implies in other cases.
    pub(crate) fn is_follow_up(&self) -> bool {
        match self {
            Self::Ledger(own) => {
                matches!(
                    **own,
                    Ledger::Move { .. }
                        | Ledger::Give { .. }
                        | Ledger::Take { .. }
                        | Ledger::SettleDispute { overrule: false, .. }
                )
            }
            Self::ChooseNotices(_) => true,
            // Only the number of a shared original follows.
            Self::Amend(request) => matches!(
                &request.action,
                Action::CorrectDocument {
                    edit: DocumentEdit {
                        kind: None,
                        form: None,
                        sheets: None,
                        note: None,
                        reference: Some(_)
                    },
                    ..
                }
            ),
            _ => false,
        }
    }
}

pub struct Rehearsal<'a, C> {
    cases: &'a C,
    /// The caller's context. Its entity does not matter.
    context: &'a Context<'a>,
    serves: Serves<'a>,
    /// True in an offline office, which does not hold annulled cases.
    is_offline: bool,
    copies: BTreeMap<String, Case>,
}

impl<'a, C: Cases> Rehearsal<'a, C> {
    pub const fn new(cases: &'a C, context: &'a Context<'a>, serves: Serves<'a>, is_offline: bool) -> Self {
        Self { cases, context, serves, is_offline, copies: BTreeMap::new() }
    }

    /// Returns the plan with all that it implies. Each command comes after its follow-ups, so planning again after a cut gives the
    /// rest.
    pub fn complete(&mut self, plan: Plan) -> Result<Vec<Order>, Stop<C::Error>> {
        let mut orders = Vec::new();
        let count = plan.len();
        for (n, (id, command)) in (1..).zip(plan) {
            let own = Order { case: id, command: self.at_level(command), by_node: false };
            let before = self.copy(&own.case)?;
            let mut after = self
                .tried(&before, &own)
                .map_err(|refusal| Stop::Refused { case: Box::new(before.clone()), refusal })?;
            // A plan's own moves of a shared original agree only once all of them are made.
            let is_halfway = n < count && own.command.moves_papers();
            let implied = if is_halfway { Plan::new() } else { self.implied(&before, &after)? };
            let follow_ups = self.follow_ups(implied, &before, &after)?;
            if !follow_ups.is_empty() {
                orders.extend(follow_ups);
                after = self.tried(&self.copy(&own.case)?, &own).map_err(Stop::Forbidden)?;
            }
            self.copies.insert(own.case.clone(), after);
            orders.push(own);
        }
        Ok(orders)
    }

    /// Returns what must happen first in other cases, because a register moves its own by messages. Those on a register of unclaimed
    /// results end, and those on any other must agree on who has their originals. It is nothing if the register refuses `hand_over`, or without one if the caller may not print it.
    pub fn before_register(
        &mut self,
        register: &Transfer,
        hand_over: Option<&transfer::Command>,
    ) -> Result<Vec<Order>, Stop<C::Error>> {
        let this = EntityRef { kind: Kind::Transfer, id: register.id().to_owned() };
        let context = Context { this: &this, ..*self.context };
        let allowed = match hand_over {
            Some(command) => register
                .authorise(command, &context)
                .and_then(|()| register.decide(command, &context).map(drop)),
            None => access::officer_of(&context, register.office()),
        };
        // Ignored: the register itself gives its refusal.
        if allowed.is_err() {
            return Ok(Vec::new());
        }
        let mut orders = Vec::new();
        if register.head().purpose != Purpose::Unclaimed {
            for line in register.lines().into_iter().filter(|_| hand_over.is_none()) {
                let case = self.copy(&line.case)?;
                let plan = self.plan_originals(&case, &case, &self.linked(&case)?)?;
                orders.extend(self.follow_ups(plan, &case, &case)?);
            }
            return Ok(orders);
        }
        // All of them end first, so that none inherits from another.
        let mut changes = Vec::new();
        for line in register.lines() {
            let before = self.copy(&line.case)?;
            let mut ended = before.clone();
            ended.root.life = Lifecycle::Archived { after: State::Unclaimed };
            self.copies.insert(line.case.clone(), ended.clone());
            changes.push((before, ended));
        }
        for (before, ended) in changes {
            orders.extend(self.follow_ups(self.implied(&before, &ended)?, &before, &ended)?);
        }
        Ok(orders)
    }

    /// Tries the `plan` that the change from `before` to `after` requires first, and returns its orders.
    fn follow_ups(&mut self, plan: Plan, before: &Case, after: &Case) -> Result<Vec<Order>, Stop<C::Error>> {
        let mut orders = Vec::new();
        for (id, command) in plan {
            let command = self.at_level(command);
            // A change would start the retention term again. If the erasure fails, the verdict keeps money from counting twice.
            let is_erased = after.erased.is_some() && id == before.id();
            if is_erased || !level::allows(self.context.level, command.row().level) {
                continue;
            }
            let other = self.copy(&id)?;
            let order = Order { by_node: !self.works_on(&other) || other.is_blocked(), case: id, command };
            let tried = self.tried(&other, &order);
            // Ignored: the law requires an erasure, whatever another case says.
            if tried.is_err() && after.erased.is_some() {
                break;
            }
            // Ignored: nobody may correct the row of an ended case, or one that a system has sent. That must not keep this one wrong.
            if tried.is_err() && matches!(order.command, Command::Amend(_)) {
                continue;
            }
            let changed = tried.map_err(|refusal| {
                Stop::Forbidden(if order.by_node || order.case == before.id() {
                    Refusal { details: BTreeMap::new(), ..refusal }
                } else {
                    other.obstructs(refusal)
                })
            })?;
            self.copies.insert(order.case.clone(), changed);
            orders.push(order);
        }
        Ok(orders)
    }

    /// Returns a case as the rehearsal has left it.
    fn copy(&self, id: &str) -> Result<Case, Stop<C::Error>> {
        self.copies.get(id).cloned().map_or_else(|| self.cases.case(id).map_err(Stop::Unread), Ok)
    }

    /// Returns what the change from `before` to `after` requires first.
    fn implied(&self, before: &Case, after: &Case) -> Result<Plan, Stop<C::Error>> {
        // An outside system learns nothing about other cases. Its report is disputed instead.
        if self.is_staff() && before.payments() != after.payments() {
            let others = self.current(self.cases.claimants(after).map_err(Stop::Unread)?.cases);
            before.expect_unrefunded(after, &others, self.context.dated()).map_err(Stop::Forbidden)?;
        }
        if after.refunds().count() > before.refunds().count() && !before.unjudged().is_empty() {
            let claimants = self.cases.claimants(before).map_err(Stop::Unread)?;
            before.expect_no_unstored_dispute(&claimants, self.context.dated()).map_err(Stop::Forbidden)?;
        }
        let is_erased = before.erased.is_none() && after.erased.is_some();
        let has_ended = is_erased || before.is_open() && !after.is_open();
        let was_draft = before.state() == State::Draft;
        let is_accepted = was_draft && after.state() != State::Draft && !after.is_withdrawn() && !is_erased;
        let has_new_parties =
            was_draft && before.moved_from().is_some() && before.applicants != after.applicants;
        if !has_ended && !is_accepted && !has_new_parties && !before.moves_shared_original(after) {
            return Ok(Plan::new());
        }
        let linked = self.linked(before)?;
        let is_strangers =
            linked.iter().any(|old| Some(old.id()) == before.moved_from() && !old.shares_party_with(after));
        let mut plan = Plan::new();
        if !was_draft || is_accepted || has_ended {
            plan.extend(self.plan_originals(before, after, &linked)?);
        }
        if !was_draft && has_ended {
            plan.extend(before.plan_leaving(&linked));
        }
        if was_draft && !is_accepted && (has_ended || is_strangers) {
            plan.extend(before.plan_giving_back(&linked));
        }
        Ok(plan)
    }

    fn plan_originals(&self, before: &Case, after: &Case, linked: &[Case]) -> Result<Plan, Stop<C::Error>> {
        let can_reach = |other: &Case| self.works_on(other) && !other.is_blocked();
        before.plan_originals(after, linked, self.context.dated(), can_reach).map_err(Stop::Forbidden)
    }

    /// Returns the cases that a change of this one may concern. A move to another service links two batches, so the search goes on
    /// from both of its ends, and from each case that another refers to.
    fn linked(&self, case: &Case) -> Result<Vec<Case>, Stop<C::Error>> {
        let (mut found, mut next) = (vec![case.clone()], 0);
        while let Some(from) = found.get(next) {
            let is_named = found.iter().any(|one| one.linked_ids().any(|id| id == from.id()));
            // The cases of one batch that continue the same case lead to the same others, so one search serves them all.
            let is_alike = |one: &Case| {
                one.moved_from() == from.moved_from() && one.root.details.batch == from.root.details.batch
            };
            let is_new_move = from.moved_from().is_some() && !found[..next].iter().any(is_alike);
            if next == 0 || is_named || from.is_annulled() || is_new_move {
                let mut further = self.cases.linked(from).map_err(Stop::Unread)?;
                further.retain(|one| found.iter().all(|known| known.id != one.id));
                found.extend(self.current(further));
            }
            next += 1;
        }
        let mut linked = found.split_off(1);
        linked.retain(|other| !self.is_offline || !other.is_annulled());
        if !level::allows(self.context.level, level::CLAIMS) {
            linked.retain(|other| self.works_on(other) && !other.is_blocked() && !case.is_blocked());
        }
        Ok(linked)
    }

    /// Leaves out what the cluster's feature level cannot store.
    fn at_level(&self, mut command: Command) -> Command {
        if let Command::Ledger(own) = &mut command
            && let Ledger::Move { twin, .. } = &mut **own
            && !level::allows(self.context.level, level::CLAIMS)
        {
            *twin = 0;
        }
        command
    }

    /// Replaces stored cases by their copies.
    fn current(&self, stored: Vec<Case>) -> Vec<Case> {
        stored.into_iter().map(|case| self.copies.get(case.id()).cloned().unwrap_or(case)).collect()
    }

    fn is_staff(&self) -> bool {
        self.context.origin.principal.kind == "operator"
    }

    fn works_on(&self, case: &Case) -> bool {
        // Ignored: a refusal is the answer no.
        self.is_staff() && access::officer_of(self.context, case.acting_office(self.context)).is_ok()
    }

    /// Returns the case after an order, which passes the same checks as on the leader.
    fn tried(&self, case: &Case, order: &Order) -> Result<Case, Refusal> {
        let this = EntityRef { kind: Kind::Case, id: order.case.clone() };
        let of_node = Origin { principal: node(), workstation: String::new() };
        let origin = if order.by_node { &of_node } else { self.context.origin };
        let context = Context { this: &this, origin, ..*self.context };
        case.admit(&order.command, &context, self.serves)?;
        case.authorise(&order.command, &context)?;
        Ok(case.after(&case.decide(&order.command, &context)?, &context))
    }
}

impl Case {
    /// Words this case's refusal for a clerk who has acted on another one. Its details would be taken for those of that case.
    pub fn obstructs(&self, refusal: Refusal) -> Refusal {
        let number = self.root.public_number().map(|number| number.to_string()).unwrap_or_default();
        let state = self.state();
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
            details: BTreeMap::new(),
            ..refusal
        }
    }
}
