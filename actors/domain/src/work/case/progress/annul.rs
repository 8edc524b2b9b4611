//! Annuls a case that was entered by mistake. It ends as withdrawn, the gate retracts its effects, and reports forget it.

use crate::{
    case::{Case, Lifecycle, Step, StepKind, amend::explained, is_done},
    entity::{Context, Decision},
    refusal::{CASE_CLOSED, CORRECTION_IMPOSSIBLE, Refusal, refuse},
};

impl Case {
    /// Returns true if the case has ended without a decision, also once it is archived.
    pub fn is_withdrawn(&self) -> bool {
        matches!(
            self.root.life,
            Lifecycle::Withdrawn { .. } | Lifecycle::Archived { after: crate::case::State::Withdrawn }
        )
    }

    /// Returns true if the case was annulled, and no offline office has taken it further.
    pub fn is_annulled(&self) -> bool {
        let moved =
            self.steps().filter(|record| record.from != record.to && record.step != Step::Archive).last();
        moved.is_some_and(|record| record.step.kind() == StepKind::Annul)
    }

    pub(crate) fn annul(&self, reason: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        self.expect_head_for(("Аннулировать дело", "annul a case"), context)?;
        if self.steps().any(|record| record.step.kind().hands_out()) {
            return Err(explained(
                CORRECTION_IMPOSSIBLE,
                "По делу уже выданы документы. Сначала отмените выдачу",
                "Documents have been handed out: revoke the hand-out first",
            ));
        }
        if is_done(self.state()) {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        let mut target = self.clone();
        target.root.life = Lifecycle::Withdrawn { reason: reason.to_owned() };
        let mut decision =
            self.corrective_step(target, Step::Annul { reason: reason.to_owned() }, None, context)?;
        decision.events.extend(self.withdraw_internal(context.now_ms));
        Ok(decision)
    }
}
