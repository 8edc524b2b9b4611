//! What it means when a case's folder comes back from the authority, on a register or without one.

use crate::{
    case::{
        Case, Command, Reply, State, Step, StepKind,
        amend::explained,
        decide::done,
        handover::{HandoverEvent, Placement, event, report},
        ledger::{
            self,
            custody::{Holder, Item},
            plans::Plan,
        },
        routes::leads_to,
    },
    catalogue::Dated,
    entity::{Context, Decision, Refusal},
    level,
    refusal::{CASE_CHECKED_OFF, CASE_NOT_ON_TRANSFER, CASE_ON_TRANSFER, PAPER_CONFLICT, PAPER_LEFT, refuse},
    transfer::{AuthorityResponse, LineStatus, Report},
};

/// The reason that a case's history gives for a sending that did not take place.
const LEFT_BEHIND: &str = "Дело значилось в реестре, но осталось в МФЦ";

impl Case {
    /// Returns the step that enters the decision which has come, unless the case has one or is past that.
    fn decision_on_arrival(&self, back: &AuthorityResponse) -> Option<Step> {
        let reference = back.reference.clone();
        match (self.state(), back.refusal.clone()) {
            // The authority's own staff have entered the decision, and only its paper was missing.
            (State::ResultReceived, None) | (State::Refused, _) => None,
            (State::ResultReceived, Some(reason)) => Some(Step::ReceiveRefusal { reason, reference }),
            _ if !self.is_at_authority() => None,
            (_, None) => Some(Step::ReceiveResult { reference, note: String::new() }),
            (_, Some(reason)) => Some(Step::ReceiveRefusal { reason, reference }),
        }
    }

    /// Returns true if a decision that arrives in this office can be made ready there. An authority that issues the result itself
    /// leaves nothing to prepare.
    fn is_prepared_here(&self) -> bool {
        !self.is_blocked()
            && self.holding_office() == self.issuing_office()
            && !leads_to(self.route(), State::ResultReceived, StepKind::MakeReady).is_empty()
    }

    /// Appends the steps that follow from the folder's arrival.
    pub(crate) fn then_arrive(
        &self,
        decision: &mut Decision<Self>,
        back: &AuthorityResponse,
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        if let Some(step) = self.decision_on_arrival(back) {
            self.then_step(decision, &step, context)?;
        }
        let after = self.after(decision, context);
        let is_decided = matches!(after.state(), State::ResultReceived | State::Refused);
        if back.ready && is_decided && self.is_prepared_here() && !after.awaits_signature(context.dated()) {
            self.then_step(decision, &Step::MakeReady { note: String::new() }, context)?;
        }
        Ok(())
    }

    /// Returns the papers that come without a decision. It refuses if the case awaits nothing from the authority, or a register
    /// awaits the case.
    fn awaited_papers(&self, back: &AuthorityResponse) -> Result<Vec<Item>, Refusal> {
        if let Some(own) = self.placement().filter(|own| own.stands.holds()) {
            return Err(refuse(CASE_ON_TRANSFER).with("transfer", own.number.clone()));
        }
        if self.must_follow(Item::Result) {
            return Err(explained(
                PAPER_CONFLICT,
                "Результат с ошибкой ещё числится в МФЦ. Сначала нажмите в деле «Дослать документы»",
                "The misprinted result is still in the centre: record that it has gone to the authority first",
            ));
        }
        if self.decision_on_arrival(back).is_some() {
            return Ok(Vec::new());
        }
        let papers = self.to_send_back().unwrap_or_default();
        let is_unprepared =
            matches!(self.state(), State::ResultReceived | State::Refused) && self.is_prepared_here();
        if papers.is_empty() && !(back.ready && is_unprepared) {
            let refusal = match self.sending_step() {
                Some(_) => refuse(CASE_CHECKED_OFF),
                None => explained(
                    CASE_NOT_ON_TRANSFER,
                    "Дело не передавалось в ведомство",
                    "The case has not gone to an authority",
                ),
            };
            return Err(refusal.with("state", self.state().name()));
        }
        Ok(papers)
    }

    /// Decides the arrival of a folder that no register awaits. The reply is [`Reply::Advanced`] if it has brought the decision.
    pub(crate) fn arrive_unlisted(
        &self,
        back: &AuthorityResponse,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let papers = self.awaited_papers(back)?;
        let mut decision = done(Vec::new(), Reply::None);
        if !papers.is_empty() {
            decision = self.move_papers(&papers, (&Holder::Centre, 0), "", None, context)?;
        }
        if let Some(step) = self.decision_on_arrival(back) {
            decision.reply = self.decide_step(&step, context)?.reply;
        }
        self.then_arrive(&mut decision, back, context)?;
        Ok(decision)
    }

    /// Plans the arrival of a folder that no register awaits. Below feature level 12, that takes a command for each step.
    pub fn plan_arrival(
        &self,
        back: &AuthorityResponse,
        catalogue: Dated<'_>,
        level: u32,
    ) -> Result<Plan, Refusal> {
        let own = |command: Command| (self.id().to_owned(), command);
        if level::allows(level, level::TASKS) {
            return Ok(vec![own(ledger::Command::Arrive(back.clone()).into())]);
        }
        let (items, mut plan) = (self.awaited_papers(back)?, Plan::new());
        if !items.is_empty() {
            let (to, note) = (Holder::Centre, String::new());
            plan.push(own(ledger::Command::Move { items, to, note, seen: None, twin: 0 }.into()));
        }
        let decided = self.decision_on_arrival(back);
        let is_unsigned = match decided {
            Some(_) => self.known_service(catalogue)?.details.signed_decision,
            None => self.awaits_signature(catalogue),
        };
        let has_decision =
            decided.is_some() || matches!(self.state(), State::ResultReceived | State::Refused);
        plan.extend(decided.map(|step| own(Command::Advance { step })));
        if back.ready && has_decision && self.is_prepared_here() && !is_unsigned {
            plan.push(own(Command::Advance { step: Step::MakeReady { note: String::new() } }));
        }
        if plan.is_empty() { Err(refuse(CASE_CHECKED_OFF)) } else { Ok(plan) }
    }

    /// Takes back the sending of a folder that is on a signed register, but has never left the office.
    pub(crate) fn leave_behind(
        &self,
        transfer: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let own = self.sent_on().filter(|own| own.transfer == transfer && own.stands == LineStatus::Out);
        let own = own.ok_or_else(|| refuse(CASE_NOT_ON_TRANSFER).with("state", self.state().name()))?;
        let is_last = self.last_taken().is_some_and(|last| last.step.kind() == StepKind::SendToAuthority);
        if !is_last || self.set_receipt().is_some() {
            return Err(explained(
                PAPER_LEFT,
                "Ведомство уже получило это дело или работает с ним. Найденные бумаги дошлите со вкладки «Передача»",
                "The authority has received the case or has worked on it: send the papers after it",
            ));
        }
        let mut decision = done(Vec::new(), Reply::None);
        self.then_undo(&mut decision, LEFT_BEHIND, context)?;
        let stands = LineStatus::Off;
        decision.events.push(event(HandoverEvent::Placed(Placement { stands, ..own.clone() })));
        decision.sends.push(report(transfer, Report { answers: false, stands, declined: None }));
        Ok(decision)
    }
}
