//! A case's legal hold, blocking and withdrawn consent ([`crate::privacy`]), and when its retention term begins.
//!
//! A blocked case sends nothing out: it recalls its open requests and notices, and joins no transfer register. It
//! still stores the answers that arrive (R-I2), and its deadlines run on.

use crate::case::ledger;
use crate::{
    case::{Case, Command, Event, Reply, State, Step, decide::known},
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
            _ if self.ledger().lists.owes_papers => return None,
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
            | Command::Backfill(_)
            | Command::BringUpToDate
            | Command::Recount
            | Command::NoteCheck(_) => Ok(()),
            Command::Amend(request) if request.action == crate::case::amend::Action::Annul => Ok(()),
            Command::RecordPrint { sheet, .. } if sheet.form == "papers" => Ok(()),
            Command::Ledger(own) if matches!(**own, ledger::Command::Move { .. } | ledger::Command::Judge(_) | ledger::Command::Yield { .. }) => Ok(()),
            _ => self.restrictions().expect_unblocked(),
        }
    }

    pub fn is_blocked(&self) -> bool {
        self.restrictions().is_blocked()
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
        self.restrictions().receive((source, message), context.now_ms, restricted)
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
