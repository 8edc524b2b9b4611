//! Delivers a case's document set (`set`) to the authority (R-C4), either on a transfer register or through a
//! channel.
//!
//! Invariants:
//!
//! - At most one register holds a case, and none does while its set is in flight in a channel.
//! - If a step moves the case while a register holds it, the register is notified.
//! - Steps ordered by a register are recorded in the name of the officer who gave the register the command.

use crate::{
    case::{
        Case, Command, Event, GroupState, Lifecycle, Outcome, Reply, RequestBody, State, Step, StepKind,
        amend::explained,
        copies::RECORDED_MAX,
        decide::{done, known},
        inbox::Review,
        location::{Located, Location},
        routes::leads_to,
        set::{Gap, Medium, SetDocument},
    },
    catalogue::{Dated, GroupSpec, Route},
    entity::{Context, Decision, Entity, EntityRef, EventMeta, Kind, Refusal, Send, unexpected},
    file::FileId,
    level,
    message::Message,
    refusal::{
        ASK_OPEN, ASK_UNKNOWN, AUTHORITY_OTHER, CASE_LIMIT, CASE_NOT_ON_TRANSFER, CASE_NOT_READY,
        CASE_ON_TRANSFER, FIELD_INVALID, OFFICE_FOREIGN, PAPER_ELSEWHERE, SET_CHANGED, SET_INCOMPLETE,
        SET_TAKEN, refuse,
    },
    transfer::{self, AuthorityResponse, LineStatus, OrderKind, Purpose, Report},
    validators::expect_line,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The kind of a channel request that carries a document set.
pub const SET_KIND: &str = "document-set";

/// A case's inbox, transfer register and set delivery state, stored as the part `handover:0001`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Handover {
    /// The case's placement on its latest transfer register.
    pub placement: Option<Placement>,
    /// The latest sending of the case's set through a channel.
    pub sending: Option<Sending>,
    /// The latest inbox review by an officer.
    pub review: Option<Review>,
    #[serde(with = "crate::since::Since::<9>")]
    pub location: Option<Location>,
    /// The authority's latest confirmation that the set has arrived.
    #[serde(with = "crate::since::Since::<9>")]
    pub receipt: Option<crate::case::authority::SetReceipt>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    /// The id of the transfer register. `number` is its printed number.
    pub transfer: String,
    pub number: String,
    pub purpose: Purpose,
    pub stands: LineStatus,
    /// The reason for sending an incomplete set. Empty if the set was complete.
    pub reason: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sending {
    /// The number of the request group that carries the set.
    pub asking: u32,
    /// The reason for sending an incomplete set. Empty if the set was complete.
    pub reason: String,
    /// The files that were sent, including signatures. This list remains after the body is deleted.
    pub files: Vec<FileId>,
}

/// A change to one of the fields of [`Handover`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum HandoverEvent {
    Placed(Placement),
    SetSent(Sending),
    Reviewed(Review),
    Located(Located),
    Received(crate::case::authority::SetReceipt),
}

/// A document set that a node has serialized for the channels of a request group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dispatch {
    /// The code of the request group.
    pub code: String,
    /// The reason for sending the set if it is incomplete.
    pub reason: String,
    /// The documents that the bodies list. The case checks that they still match its set.
    pub documents: Vec<SetDocument>,
    pub bodies: Vec<RequestBody>,
}

/// Returns the service's request groups that carry document sets.
pub fn set_groups<'a>(catalogue: Dated<'a>, service: &'a str) -> impl Iterator<Item = &'a GroupSpec> {
    catalogue
        .catalogue
        .request_groups_of(service)
        .filter(|ask| ask.requests.iter().all(|request| request.kind == SET_KIND))
}

pub(crate) fn event(event: HandoverEvent) -> Event {
    Event::Handover(Box::new(event))
}

pub(crate) fn report(transfer: &str, report: Report) -> Send {
    Send {
        target: EntityRef { kind: Kind::Transfer, id: transfer.to_owned() },
        message: Message::TransferReport(Box::new(report)),
    }
}

/// Returns the reason to store for an incomplete set, refusing if none is given. A complete set stores no
/// reason.
fn incomplete_reason(gaps: &[Gap], reason: &str) -> Result<String, Refusal> {
    expect_line("reason", reason, transfer::LINE_MAX)?;
    match (gaps.is_empty(), reason.trim()) {
        (true, _) => Ok(String::new()),
        (false, "") => Err(gaps
            .iter()
            .fold(refuse(SET_INCOMPLETE), |refusal, gap| refusal.with(gap.kind.clone(), gap.lack.name()))),
        (false, reason) => Ok(reason.to_owned()),
    }
}

impl Case {
    /// Returns the case's placement on its latest transfer register.
    pub fn placement(&self) -> Option<&Placement> {
        self.handover.as_ref()?.placement.as_ref()
    }

    /// Returns why the set is on its register despite being incomplete. Empty if it was complete, or was
    /// completed before the handover.
    pub fn incomplete_reason(&self, catalogue: Dated<'_>) -> &str {
        let complete = |service| self.set(service, Medium::Paper).gaps.is_empty();
        let completed = |placement: &&Placement| {
            placement.stands == LineStatus::Listed && self.service(catalogue).is_some_and(complete)
        };
        self.placement().filter(|placement| !completed(placement)).map_or("", |placement| &placement.reason)
    }

    /// Returns true if the case is accepted and has yet to go to the authority, for the first time or again.
    pub(crate) fn awaits_transfer(&self) -> bool {
        let state = match &self.root.life {
            Lifecycle::Suspended(suspension) => suspension.from,
            life => life.state(),
        };
        matches!(state, State::Accepted | State::Interagency)
    }

    /// Returns true if the authority has decided or returned the case, and its register still awaits the paper.
    pub fn awaits_paper(&self) -> bool {
        let is_out = |own: &Placement| own.purpose == Purpose::Sets && own.stands == LineStatus::Out;
        self.placement().is_some_and(is_out) && (self.has_result() || self.awaits_transfer())
    }

    /// Returns the status of a line on which the case's result or refusal has come back.
    fn outcome_back(&self) -> LineStatus {
        match self.outcome() {
            Outcome::Result => LineStatus::ResultBack,
            Outcome::Refusal => LineStatus::RefusalBack,
        }
    }

    /// Returns the authority's reason and the time of the return, while the case is back for correction.
    pub fn returned(&self) -> Option<(&str, i64)> {
        let latest = self.steps.iter().rev().find_map(|(_, record)| match &record.step {
            Step::ReturnForCorrection { reason } => Some((reason.as_str(), record.stamp.at_ms)),
            _ => None,
        });
        latest.filter(|_| self.awaits_transfer())
    }

    /// Returns the number of requests that the case had made when it was last returned for correction.
    fn requests_before_return(&self) -> usize {
        let returns = self.steps().filter(|record| record.step.kind() == StepKind::ReturnForCorrection);
        let Some(returned) = returns.last() else { return 0 };
        // A request keeps its number when its step is revoked.
        let earlier =
            self.prior.iter().chain(self.all_steps()).take_while(|record| record.number < returned.number);
        earlier.filter(|record| record.step.kind() == StepKind::RequestInteragency).count()
    }

    /// Returns the latest sending of the set through a channel, and its status. A set that the authority has
    /// returned for correction no longer counts.
    pub fn sending(&self) -> Option<(&Sending, GroupState)> {
        let sending = self.handover.as_ref()?.sending.as_ref()?;
        let asking = self.request_groups().find(|asking| asking.number == sending.asking)?;
        let is_current =
            asking.requests.iter().any(|request| *request as usize > self.requests_before_return());
        is_current.then_some((sending, asking.state))
    }

    /// Checks that the case's state allows putting it on a register with this purpose, or sending its set
    /// through a channel.
    pub fn expect_free_for(&self, purpose: Purpose) -> Result<(), Refusal> {
        if let Some(placement) = self.placement().filter(|placement| placement.stands.holds()) {
            return Err(refuse(CASE_ON_TRANSFER).with("transfer", placement.number.clone()));
        }
        match (purpose, self.sending()) {
            (Purpose::Sets, _) if self.is_waiting() => return self.expect_not_waiting(),
            (Purpose::Sets, Some((_, GroupState::Open))) => return Err(refuse(ASK_OPEN)),
            (Purpose::Sets, Some((_, GroupState::Satisfied { .. }))) => return Err(refuse(SET_TAKEN)),
            _ => {}
        }
        if self.suits(purpose) {
            return Ok(());
        }
        let refusal = match (purpose, self.state()) {
            (Purpose::Sets | Purpose::Office, _) if self.is_at_authority() => explained(
                CASE_NOT_READY,
                "Дело уже передано в ведомство",
                "The case is already with the authority",
            ),
            (Purpose::Sets, _) if self.has_result() => {
                explained(CASE_NOT_READY, "По делу уже есть решение", "The case has already been decided")
            }
            _ => refuse(CASE_NOT_READY),
        };
        Err(refusal.with("state", self.state().name()))
    }

    fn suits(&self, purpose: Purpose) -> bool {
        match (purpose, self.state()) {
            (Purpose::Sets, state) => !leads_to(self.route(), state, StepKind::SendToAuthority).is_empty(),
            (Purpose::Office, state) => {
                self.root.due.is_some()
                    && (self.ledger().lists.owes_papers || !matches!(state, State::Issued | State::Archived))
                    && (!self.is_at_authority() || self.is_set_taken())
            }
            (Purpose::Unclaimed, _) if self.is_result_lost() => false,
            (Purpose::Unclaimed, State::Unclaimed) => true,
            (Purpose::Unclaimed, State::ReadyForIssue) => self.root.marks.storage_over_ms.is_some(),
            _ => false,
        }
    }

    pub(crate) fn apply_handover(&mut self, event: &HandoverEvent) {
        let handover = Arc::make_mut(self.handover.get_or_insert_default());
        match event {
            HandoverEvent::Placed(placement) => {
                if let Some(location) = &mut handover.location {
                    location.registers.insert(placement.transfer.clone());
                }
                handover.placement = Some(placement.clone());
            }
            HandoverEvent::Located(located) => {
                let location = handover.location.get_or_insert_with(|| Location::at(&self.root.office));
                location.apply(located, self.root.steps_last);
            }
            HandoverEvent::SetSent(sending) => handover.sending = Some(sending.clone()),
            HandoverEvent::Reviewed(review) => handover.review = Some(review.clone()),
            HandoverEvent::Received(receipt) => handover.receipt = Some(receipt.clone()),
        }
    }

    /// Returns a copy of the case with the decision's events folded in.
    pub(crate) fn after(&self, decision: &Decision<Self>, context: &Context<'_>) -> Self {
        let mut case = self.clone();
        let meta = EventMeta { time_ms: context.now_ms, origin: context.origin.clone() };
        decision.events.iter().for_each(|event| case.evolve(event, &meta));
        case
    }

    /// Appends a step to a decision, with the same effects as if an officer had taken it.
    pub(crate) fn then_step(
        &self,
        decision: &mut Decision<Self>,
        step: &Step,
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        let case = self.after(decision, context);
        let next = case.with_upgrade(case.decide_step(step, context)?, context);
        decision.events.extend(next.events);
        decision.sends.extend(next.sends);

        Ok(())
    }

    /// Moves the case's line on its transfer register if the case reaches the state `after` without that register's order.
    ///
    /// A listed case that no longer suits the register is taken off it. The authority's answer brings the paper back, and its
    /// revocation takes it out again. If the authority's own staff enter the answer, the paper counts as back once an officer makes it
    /// ready, unless the authority issues the result itself.
    pub(crate) fn line_change(
        &self,
        after: &Self,
        command: Option<&Command>,
        context: &Context<'_>,
    ) -> Decision<Self> {
        let nothing = done(Vec::new(), Reply::None);
        let Some(placement) = self.placement().filter(|own| after.placement() == Some(own)) else {
            return nothing;
        };
        let paper_follows = matches!(command, Some(Command::Authority(_)))
            && (self.route() != Route::IssuedByAuthority || after.awaits_transfer());
        let stands = match (placement.stands, after.state()) {
            (LineStatus::Listed, _) if !after.suits(placement.purpose) || after.is_blocked() => {
                LineStatus::Off
            }
            (LineStatus::Listed, _)
                // Ignored: whatever keeps the case from leaving takes it off the register.
                if placement.purpose == Purpose::Sets && after.expect_satisfied(context).is_err() =>
            {
                LineStatus::Off
            }
            (_, state) if placement.purpose == Purpose::Office || state == self.state() => return nothing,
            (LineStatus::Out, State::ReadyForIssue) => after.outcome_back(),
            (LineStatus::Out, _) if paper_follows || !self.is_at_authority() => return nothing,
            (LineStatus::Out, State::ResultReceived | State::Refused) => after.outcome_back(),
            (LineStatus::Out, State::Accepted) => LineStatus::PapersBack,
            // A returned result travels without its set.
            (_, _) if after.note(crate::case::ledger::Topic::Misprint).is_some() => return nothing,
            (stands, _) if !stands.holds() && after.is_at_authority() && after.sent_on().is_some() => {
                LineStatus::Out
            }
            _ => return nothing,
        };
        let sends = vec![report(&placement.transfer, Report { answers: false, stands, declined: None })];
        Decision {
            sends,
            events: vec![event(HandoverEvent::Placed(Placement { stands, ..placement.clone() }))],
            ..nothing
        }
    }

    /// Decides an order from a transfer register. A declined order is still answered with a report, which
    /// includes the full refusal.
    pub(crate) fn take_order(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let Message::TransferOrder(order) = message else {
            return Err(unexpected(source, message));
        };
        let context = &Context { origin: &order.by, ..*context };
        let own = self.placement().filter(|placement| placement.transfer == source.id);
        let mut previous = own.map_or(LineStatus::Off, |placement| placement.stands);
        let mut decision = done(Vec::new(), Reply::None);
        let followed = match (&order.what, own.map(|own| (own, own.stands))) {
            (OrderKind::List { number, authority, purpose, reason }, _) => {
                self.list(&source.id, authority, *purpose, reason, &mut decision, context).map(|reason| {
                    let (transfer, number) = (source.id.clone(), number.clone());
                    Some(Placement {
                        transfer,
                        number,
                        purpose: *purpose,
                        stands: LineStatus::Listed,
                        reason,
                    })
                })
            }
            (OrderKind::Unlist, Some((own, LineStatus::Listed))) => {
                Ok(Some(Placement { stands: LineStatus::Off, ..own.clone() }))
            }
            (OrderKind::Unlist, Some((own, LineStatus::Out))) if own.purpose == Purpose::Office => {
                Ok(Some(Placement { stands: LineStatus::PapersBack, ..own.clone() }))
            }
            (OrderKind::CheckOff(back), Some((own, LineStatus::Out))) if own.purpose == Purpose::Office => {
                // The arrival records its own placement, because a step may follow it.
                let arrived = self.arrive(own, back.ready, &mut decision, context);
                arrived.inspect(|()| previous = LineStatus::Delivered).map(|()| None)
            }
            (OrderKind::Unlist, _) => Ok(None),
            // A block took the case off the register just as the courier took its paper.
            (OrderKind::HandOver, Some((own, stands)))
                if stands == LineStatus::Listed
                    || stands == LineStatus::Off && self.is_blocked() && self.suits(own.purpose) =>
            {
                let reason = self.incomplete_reason(context.dated()).to_owned();
                let handed = self.hand_over(own, &mut decision, context);
                handed.map(|stands| Some(Placement { stands, reason, ..own.clone() }))
            }
            (OrderKind::CheckOff(back), Some((own, LineStatus::Out))) => self
                .come_back(back, &mut decision, context)
                .map(|stands| Some(Placement { stands, ..own.clone() })),
            (OrderKind::HandOver | OrderKind::CheckOff(_), _) => {
                Err(refuse(CASE_NOT_ON_TRANSFER).with("state", self.state().name()))
            }
        };
        let (placement, declined) = match followed {
            Ok(placement) => (placement, None),
            Err(refusal) => {
                decision = done(Vec::new(), Reply::None);
                // If a listed case declines the handover order, mark it as off the register. Otherwise the
                // register would hold it forever.
                let left =
                    own.filter(|_| order.what == OrderKind::HandOver && previous == LineStatus::Listed);
                (left.map(|own| Placement { stands: LineStatus::Off, ..own.clone() }), Some(refusal))
            }
        };
        let stands = placement.as_ref().map_or(previous, |placement| placement.stands);
        decision.events.extend(placement.map(HandoverEvent::Placed).map(event));
        decision.sends.push(report(&source.id, Report { answers: true, stands, declined }));
        Ok(decision)
    }

    /// Checks that the case may be put on the register. Returns the reason to store for an incomplete set.
    fn list(
        &self,
        transfer: &str,
        authority: &str,
        purpose: Purpose,
        reason: &str,
        decision: &mut Decision<Self>,
        context: &Context<'_>,
    ) -> Result<String, Refusal> {
        match transfer::parse_id(transfer) {
            Some((office, _)) if office == self.holding_office() => {}
            Some((office, _)) if office == self.root.office => {
                return Err(refuse(PAPER_ELSEWHERE).with("office", self.holding_office()));
            }
            _ => return Err(refuse(OFFICE_FOREIGN)),
        }
        self.restrictions().expect_unblocked()?;
        if self.recorded_copies().count() >= RECORDED_MAX {
            return Err(refuse(CASE_LIMIT).with("transfers", format!("at most {RECORDED_MAX}")));
        }
        if purpose == Purpose::Office {
            decision.events.push(self.address_to(authority, context)?);
            return Ok(String::new());
        }
        let service = self.term_context(context.dated())?.service;
        if service.authority != authority {
            return Err(refuse(AUTHORITY_OTHER).with("authority", service.authority.clone()));
        }
        self.expect_free_for(purpose)?;
        match purpose {
            Purpose::Sets => {
                self.expect_satisfied(context)?;
                incomplete_reason(&self.set(service, Medium::Paper).gaps, reason)
            }
            Purpose::Unclaimed | Purpose::Office => Ok(String::new()),
        }
    }

    fn hand_over(
        &self,
        placement: &Placement,
        decision: &mut Decision<Self>,
        context: &Context<'_>,
    ) -> Result<LineStatus, Refusal> {
        if placement.purpose == Purpose::Office {
            return Ok(LineStatus::Out);
        }
        if placement.purpose == Purpose::Sets {
            let step = Step::SendToAuthority { register_number: placement.number.clone() };
            return self.then_step(decision, &step, context).map(|()| LineStatus::Out);
        }
        if self.state() == State::ReadyForIssue {
            self.then_step(decision, &Step::MarkUnclaimed, context)?;
        }
        self.then_step(decision, &Step::Archive, context).map(|()| LineStatus::Returned)
    }

    fn come_back(
        &self,
        back: &AuthorityResponse,
        decision: &mut Decision<Self>,
        context: &Context<'_>,
    ) -> Result<LineStatus, Refusal> {
        if matches!(self.state(), State::Withdrawn | State::Archived) || self.awaits_transfer() {
            return Ok(LineStatus::PapersBack);
        }
        self.then_arrive(decision, back, context)?;
        Ok(self.after(decision, context).outcome_back())
    }

    /// Decides a request group with caller-supplied bodies. Document sets cannot be sent this way.
    pub(crate) fn plain_request(
        &self,
        code: &str,
        bodies: &[RequestBody],
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let is_set = set_groups(context.dated(), &self.root.service).any(|ask| ask.code == code);
        if is_set && level::allows(context.level, level::DOCUMENTS) {
            return Err(refuse(FIELD_INVALID).with("code", "no ask of a set: SendDocumentSet sends those"));
        }
        self.decide_request_group(code, bodies, context)
    }

    pub(crate) fn send_set(
        &self,
        dispatch: &Dispatch,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        self.expect_free_for(Purpose::Sets)?;
        let asks = || set_groups(context.dated(), &self.root.service);
        let ask = asks().find(|ask| ask.code == dispatch.code).ok_or_else(|| {
            let known: Vec<_> = asks().map(|ask| ask.code.as_str()).collect();
            refuse(ASK_UNKNOWN).with("ask", dispatch.code.clone()).with("known", known.join(", "))
        })?;
        self.expect_satisfied_but(Some(&ask.code), context)?;
        let service = self.term_context(context.dated())?.service;
        let set = self.set(service, Medium::Channel);
        if let Some(agreement) = context.catalogue.agreement(service) {
            let mut files = set.documents.iter().flat_map(|document| &document.files);
            files.try_for_each(|one| agreement.expect_file(&one.file, !one.signatures.is_empty()))?;
        }
        let reason = incomplete_reason(&set.gaps, &dispatch.reason)?;
        if set.documents != dispatch.documents {
            return Err(refuse(SET_CHANGED));
        }
        let mut decision = self.decide_request_group(&dispatch.code, &dispatch.bodies, context)?;
        if let Reply::Asked { asking, .. } = decision.reply {
            decision.events.push(event(HandoverEvent::SetSent(Sending {
                asking,
                reason,
                files: set.files(),
            })));
        }
        Ok(decision)
    }

    /// Returns the step that moves the case to the authority, if the authority's system has accepted the set.
    pub(crate) fn delivery_step(&self) -> Option<Step> {
        let (sending, _) =
            self.sending().filter(|_| self.is_set_taken() && self.state() == State::Accepted)?;
        let by = self.exchanges().find(|exchange| exchange.asking == sending.asking)?;
        Some(Step::SendToAuthority { register_number: by.channel.clone() })
    }
}
