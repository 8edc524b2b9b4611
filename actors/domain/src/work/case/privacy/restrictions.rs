//! A case's legal hold, blocking and withdrawn consent ([`crate::privacy`]), and when its retention term begins.
//!
//! A blocked case sends nothing out: it recalls its open requests and notices, and joins no transfer register. It
//! still stores the answers that arrive (R-I2), and its deadlines run on.

use crate::{
    case::{Case, Command, Event, Reply, State, Step, decide::known, notices},
    entity::{Context, Decision, EntityRef, Refusal, decision_of},
    privacy::{Age, HoldChange, PrivacyMessage, RecordClass, Restriction, Restrictions},
};

impl Case {
    pub fn restrictions(&self) -> &Restrictions {
        static NONE: Restrictions = Restrictions::NONE;
        self.restrictions.as_deref().unwrap_or(&NONE)
    }

    /// Returns what decides the case's retention term, or `None` while the case is in progress.
    pub fn age(&self) -> Option<Age<'_>> {
        let (class, since_ms) = match self.state() {
            State::Draft => (RecordClass::Draft, self.root.changed_ms),
            // An unclaimed result may still be handed out later, and the term then begins again.
            state if state.is_over() => (RecordClass::Case, self.ended_ms().unwrap_or(self.root.changed_ms)),
            _ => return None,
        };
        Some(Age { class, scope: &self.root.service, since_ms })
    }

    /// Refuses a command to a blocked case, unless it serves to settle the dispute or only keeps the case's own
    /// records in order.
    pub(crate) fn expect_unblocked_for(&self, command: &Command) -> Result<(), Refusal> {
        match command {
            Command::CorrectApplicants { .. }
            | Command::Advance { step: Step::Withdraw { .. } }
            | Command::Hold(_)
            | Command::Erase(_)
            | Command::GiveUpAsk { .. }
            // A new comment is refused where it is decided.
            | Command::Work(_)
            | Command::BringUpToDate
            | Command::Recount
            | Command::NoteCheck(_) => Ok(()),
            _ => self.restrictions().expect_unblocked(),
        }
    }

    /// Returns true if no notice may go to the addresses that the applicant chose at `chosen_ms`.
    pub(crate) fn is_silenced(&self, chosen_ms: i64) -> bool {
        let restrictions = self.restrictions();
        restrictions.is_blocked() || restrictions.consent_withdrawn_ms.is_some_and(|at_ms| chosen_ms <= at_ms)
    }

    pub(crate) fn change_hold(
        &self,
        change: &HoldChange,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        Ok(decision_of(vec![restricted(self.restrictions().decide(change, context)?)], Reply::None))
    }

    pub(crate) fn take_restriction(
        &self,
        source: &EntityRef,
        message: PrivacyMessage,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let mut decision: Decision<Self> =
            self.restrictions().receive((source, message), context.now_ms, restricted)?;
        if !decision.events.is_empty() && self.choice().is_some() {
            decision.timers.push(notices::wake(context.now_ms));
        }
        if message == PrivacyMessage::Block && !self.restrictions().is_blocked() && !self.state().is_over() {
            decision.sends.extend(self.withdrawals());
        }
        Ok(decision)
    }

    pub(crate) fn apply_restriction(&mut self, change: &Restriction) {
        let mut restrictions = self.restrictions().clone();
        restrictions.apply(change);
        self.restrictions = (restrictions != Restrictions::NONE).then(|| restrictions.into());
    }
}

fn restricted(change: Restriction) -> Event {
    Event::Restricted(Box::new(change))
}
