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
        // The visitors are at the window, so the recipients need not be typed.
        let received_by = self.collectors(received_by);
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

    /// Returns the steps that make an automatic service's result ready, once all its mandatory requests are satisfied and nothing
    /// else is open. If the service has no such requests, or one fails, an officer decides.
    pub(crate) fn automatic_result(&self, context: &Context<'_>) -> Vec<Step> {
        let is_due = (self.route(), self.state()) == (Route::Automatic, State::Accepted)
            && context.catalogue.request_groups_of(&self.root.service).any(|group| group.mandatory)
            && !self.has_result_kinds()
            && self.unchecked_requests(context.dated()).is_empty()
            // Ignored: the refusal only names the request that is still open.
            && self.expect_satisfied(context).is_ok();
        if !is_due {
            return Vec::new();
        }
        vec![
            Step::ReceiveResult { reference: String::new(), note: AUTOMATIC_NOTE.to_owned() },
            Step::MakeReady { note: String::new() },
        ]
    }
}
