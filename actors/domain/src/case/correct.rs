//! Corrects mistakes in the applicants' details, which is possible until the hand-out. The previous values
//! remain in the case's history.

use super::{
    Case, Corrected, Correction, Event, Reply, applicant_keys, check, decide::done, officer::is_done,
};
use crate::{
    entity::{Context, Decision, Refusal},
    people::Applicant,
    refusal::{CASE_CLOSED, FIELD_INVALID, refuse},
    validators::expect_len,
};
use std::sync::Arc;

impl Case {
    /// Decides a correction. The number and kinds of the applicants cannot change, because their eligibility
    /// for the service was checked when the case was opened.
    pub(super) fn correct(
        &self,
        applicants: &[Arc<Applicant>],
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if is_done(self.state()) {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        expect_len("reason", reason, check::LINE_MAX)?;
        let pairs = || self.applicants.iter().zip(applicants);
        if applicants.len() != self.applicants.len() || !pairs().all(|(before, after)| before.is_like(after))
        {
            return Err(refuse(FIELD_INVALID).with(
                "applicants",
                format!("{}, of the same kinds in the same order", self.applicants.len()),
            ));
        }
        let warnings =
            check::corrected(&self.applicants, applicants, check::today(&self.root.office, context))?;
        let changed: Vec<_> = (1..)
            .zip(pairs())
            .filter(|(_, (before, after))| before != after)
            .map(|(number, (before, after))| Correction {
                number,
                before: Arc::clone(before),
                after: Arc::clone(after),
            })
            .collect();
        let mut decision = done(Vec::new(), Reply::Corrected { warnings: warnings.clone() });
        if !changed.is_empty() {
            let corrected = Corrected { applicants: changed, reason: reason.trim().to_owned(), warnings };
            decision.events.push(Event::ApplicantsCorrected(Box::new(corrected)));
        }
        Ok(decision)
    }

    pub(super) fn apply_correction(&mut self, corrected: &Corrected) {
        for Correction { number, after, .. } in &corrected.applicants {
            let at = usize::try_from(*number).ok().and_then(|number| number.checked_sub(1));
            if let Some(applicant) = at.and_then(|at| self.applicants.get_mut(at)) {
                *applicant = Arc::clone(after);
            }
        }
        self.root.applicant_keys = applicant_keys(&self.applicants);
        // The warnings stored at opening described the old applicant data, so replace them with the
        // correction's.
        self.root.warnings.clone_from(&corrected.warnings);
    }
}
