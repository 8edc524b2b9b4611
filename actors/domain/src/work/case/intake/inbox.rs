//! The office's inbox (R-C17). Draft cases opened by a portal or connector wait there until an officer
//! accepts them like any draft, requests documents, or refuses them. A visitor at a window is refused in the
//! same way, so that the reason is recorded.

use crate::{
    access::stamp,
    case::{
        Case, Reply, Stamp, State, Step, check,
        decide::{done, known},
        handover::{HandoverEvent, event},
    },
    entity::{Context, Decision, Refusal},
    refusal::{APPLICATION_NOT_WAITING, FIELD_INVALID, refuse},
    time::plus_days,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

/// The maximum number of days an applicant may be given to supply documents. A later date is treated as a
/// mistyped year.
const DOCUMENTS_DAYS_MAX: i32 = 366;

/// An officer's response to an application that is not accepted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReviewResult {
    /// More documents are requested, and the application keeps waiting. `until` is the last day, in the
    /// office's local time.
    PapersAsked { what: String, until: Date },
    /// The application is refused and the case is closed.
    Refused { reason: String },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Review {
    pub verdict: ReviewResult,
    pub stamp: Stamp,
}

impl Case {
    /// Returns true if a portal or connector opened the case.
    pub fn is_external(&self) -> bool {
        self.root.opened.as_ref().is_some_and(|opened| opened.by.kind != "operator")
            && self.imported.is_none()
    }

    pub fn is_in_inbox(&self) -> bool {
        self.is_external() && self.state() == State::Draft
    }

    /// Returns the latest inbox review by an officer.
    pub fn review(&self) -> Option<&Review> {
        self.handover.as_ref()?.review.as_ref()
    }

    /// Returns true if a document or scan has arrived since documents were requested.
    pub fn documents_arrived(&self) -> bool {
        self.review().is_some_and(|review| {
            let scans = self.scans.iter().filter(|(_, scan)| !scan.files.is_empty());
            // An officer's edit, such as rotating a page, is not a submission.
            let submitted = scans.map(|(_, scan)| &scan.changed).filter(|stamp| stamp.by.kind != "operator");
            let mut times =
                self.documents().map(|document| document.added_ms).chain(submitted.map(|stamp| stamp.at_ms));
            matches!(review.verdict, ReviewResult::PapersAsked { .. })
                && times.any(|at_ms| at_ms > review.stamp.at_ms)
        })
    }

    pub(crate) fn decide_review(
        &self,
        verdict: &ReviewResult,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let turned_away = matches!(verdict, ReviewResult::Refused { .. }) && self.state() == State::Draft;
        if !self.is_in_inbox() && !turned_away {
            return Err(refuse(APPLICATION_NOT_WAITING).with("state", self.state().name()));
        }
        let mut decision = done(Vec::new(), Reply::None);
        match verdict {
            ReviewResult::PapersAsked { what, until } => {
                check::required("what", what, check::TEXT_MAX)?;
                let today = check::today(&self.root.office, context);
                if *until < today || *until > plus_days(today, DOCUMENTS_DAYS_MAX) {
                    return Err(refuse(FIELD_INVALID).with("until", "from today to a year ahead"));
                }
            }
            ReviewResult::Refused { reason } => {
                self.then_step(&mut decision, &Step::RefuseApplication { reason: reason.clone() }, context)?;
            }
        }
        let review = Review { verdict: verdict.clone(), stamp: stamp(&self.root.office, context) };
        decision.events.push(event(HandoverEvent::Reviewed(review)));
        Ok(decision)
    }
}
