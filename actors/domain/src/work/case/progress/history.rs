//! The steps that an imported case took in the previous system.
//!
//! They are computed from the imported state and have the number 0, so rules treat the case like a native one. They are not
//! stored, because reports and feeds would count them as new, and they cannot be revoked.

use crate::{
    case::{Case, Lifecycle, Outcome, Stamp, State, Step, StepRecord, import::Imported},
    entity::Principal,
    time::DAY_MS,
};

impl Case {
    /// Returns the steps in force, after those from before an import.
    pub fn history(&self) -> impl DoubleEndedIterator<Item = &StepRecord> + Clone {
        self.prior.iter().chain(self.steps.iter().map(|(_, record)| record.as_ref()))
    }
}

impl Imported {
    pub(crate) fn steps(&self) -> Vec<StepRecord> {
        let (none, accepted_ms) = (String::new, self.due.accepted_ms);
        let sent = (Step::SendToAuthority { register_number: none() }, State::AtAuthority);
        let ready = (Step::MakeReady { note: none() }, State::ReadyForIssue);
        let decision = match self.outcome() {
            Some(Outcome::Refusal) => (
                Step::ReceiveRefusal { reason: self.refusal_reason().to_owned(), reference: none() },
                State::Refused,
            ),
            _ => (Step::ReceiveResult { reference: none(), note: none() }, State::ResultReceived),
        };
        let (later, since_ms) = match &self.life {
            Lifecycle::Interagency => (
                vec![(Step::RequestInteragency { authority: none(), subject: none() }, State::Interagency)],
                accepted_ms,
            ),
            Lifecycle::AtAuthority { since_ms } => (vec![sent], *since_ms),
            Lifecycle::Suspended(pause) => {
                let suspended =
                    (Step::Suspend { reason: pause.reason.clone(), term: None }, State::Suspended);
                let days = self.due.accepted_on.duration_until(pause.since).as_hours() / 24;
                (
                    (pause.from == State::AtAuthority)
                        .then_some(sent)
                        .into_iter()
                        .chain([suspended])
                        .collect(),
                    accepted_ms + days * DAY_MS,
                )
            }
            Lifecycle::ResultReceived { .. } | Lifecycle::Refused { .. } => (vec![decision], accepted_ms),
            Lifecycle::ReadyForIssue { since_ms, .. } => (vec![decision, ready], *since_ms),
            Lifecycle::Unclaimed { since_ms, .. } => {
                (vec![decision, ready, (Step::MarkUnclaimed, State::Unclaimed)], *since_ms)
            }
            _ => (Vec::new(), accepted_ms),
        };
        let mut state = State::Draft;
        let record = |(step, to)| {
            let at_ms = if state == State::Draft { accepted_ms } else { since_ms };
            let stamp = Stamp {
                at_ms,
                by: Principal { kind: "admin".to_owned(), id: none() },
                workstation: none(),
                window: none(),
            };
            StepRecord {
                number: 0,
                step,
                from: std::mem::replace(&mut state, to),
                to,
                stamp,
                warnings: Vec::new(),
                grounds: None,
            }
        };
        [(Step::Accept, State::Accepted)].into_iter().chain(later).map(record).collect()
    }
}
