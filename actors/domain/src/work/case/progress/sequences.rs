//! Decisions that take several steps in one commit: a service completed on the spot, and an automatic result.
//! Both write the ordinary step records.

use crate::{
    case::{Advanced, Case, Reply, State, Step, decide::done},
    catalogue::Route,
    entity::{Context, Decision, Refusal},
};

/// The note of a result that nobody decided.
pub(crate) const AUTOMATIC_NOTE: &str = "Решение принято автоматически: все обязательные запросы исполнены";

impl Case {
    /// Appends steps to a decision. Returns the reply to the last one, with the warnings of all.
    fn then_steps(
        &self,
        decision: &mut Decision<Self>,
        steps: &[Step],
        context: &Context<'_>,
    ) -> Result<Option<Advanced>, Refusal> {
        let mut last: Option<Advanced> = None;
        for step in steps {
            let next = self.after(decision, context).decide_step(step, context)?;
            decision.events.extend(next.events);
            decision.sends.extend(next.sends);
            decision.timers.extend(next.timers);
            if let Reply::Advanced(mut reply) = next.reply {
                reply.warnings.splice(..0, last.take().into_iter().flat_map(|earlier| earlier.warnings));
                last = Some(reply);
            }
        }
        Ok(last)
    }

    pub(crate) fn complete_on_the_spot(
        &self,
        reference: &str,
        received_by: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        // The visitor is at the window, so the recipient need not be typed.
        let received_by = match (received_by.trim(), self.applicants().next()) {
            ("", Some(first)) => first.visitor_name(),
            (typed, _) => typed.to_owned(),
        };
        let steps = [
            Step::Accept,
            Step::ReceiveResult { reference: reference.to_owned(), note: String::new() },
            Step::MakeReady { note: String::new() },
            Step::Issue { received_by, paper_copy: false },
        ];
        let mut decision = done(Vec::new(), Reply::None);
        decision.reply =
            self.then_steps(&mut decision, &steps, context)?.map_or(Reply::None, Reply::Advanced);
        Ok(decision)
    }

    /// Makes the result of an automatic service ready once the decision leaves all its mandatory requests
    /// satisfied and nothing else open. If the service has no such requests, or one fails, an officer decides.
    pub(crate) fn with_automatic_result(
        &self,
        decision: Decision<Self>,
        context: &Context<'_>,
    ) -> Decision<Self> {
        if self.route() != Route::Automatic
            || !context.catalogue.request_groups_of(&self.root.service).any(|group| group.mandatory)
        {
            return decision;
        }
        let after = self.after(&decision, context);
        if after.state() != State::Accepted || after.expect_satisfied(context).is_err() {
            return decision;
        }
        let steps = [
            Step::ReceiveResult { reference: String::new(), note: AUTOMATIC_NOTE.to_owned() },
            Step::MakeReady { note: String::new() },
        ];
        let mut ready = decision.clone();
        if self.then_steps(&mut ready, &steps, context).is_err() {
            return decision;
        }
        if let Reply::Advanced(Advanced { state, .. }) | Reply::Asked { state, .. } = &mut ready.reply {
            *state = State::ReadyForIssue;
        }
        ready
    }
}
