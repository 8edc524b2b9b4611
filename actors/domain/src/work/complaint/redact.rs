//! What stays of an erased complaint's events: the figures that reports count, and no text.
//!
//! The functions name every field, so that a new field does not compile until somebody decides on it.

use super::{Correction, Ended, Event, Lodged, Outcome, Recorded, Superseded};
use std::sync::Arc;

impl Event {
    /// Returns the event without anything about the complainant, or `None` if nothing of it stays.
    pub(crate) fn redacted(&self) -> Option<Self> {
        Some(match self {
            Self::Recorded(one) => Self::Recorded(record(one)),
            Self::Ended(one) => Self::Ended(decision(one)),
            Self::Corrected { correction, recorded } => Self::Corrected {
                correction: Arc::new(Correction {
                    number: correction.number,
                    before: match &correction.before {
                        Superseded::Record(one) => Superseded::Record(record(one)),
                        Superseded::Decision(one) => Superseded::Decision(decision(one)),
                        Superseded::Attachment(_) => return None,
                    },
                    reason: String::new(),
                    at_ms: correction.at_ms,
                    by: correction.by.clone(),
                }),
                recorded: recorded.as_deref().map(record),
            },
            Self::Numbered { .. } | Self::Erased(_) => self.clone(),
            Self::Restricted(_) | Self::Attached(_) | Self::AnswerSent(_) | Self::Identified(_) => {
                return None;
            }
        })
    }
}

fn record(recorded: &Recorded) -> Box<Recorded> {
    let lodged = Lodged {
        office: recorded.lodged.office.clone(),
        complainant: String::new(),
        contact: String::new(),
        ground: recorded.lodged.ground,
        against: String::new(),
        text: String::new(),
        case: None,
        respondent: None,
    };
    Box::new(Recorded { lodged, on: recorded.on, at_ms: recorded.at_ms, by: recorded.by.clone() })
}

fn decision(ended: &Ended) -> Box<Ended> {
    Box::new(Ended {
        outcome: match &ended.outcome {
            Outcome::Forwarded { .. } => Outcome::Forwarded { to: String::new() },
            decided => decided.clone(),
        },
        answer: String::new(),
        reference: String::new(),
        on: ended.on,
        at_ms: ended.at_ms,
        by: ended.by.clone(),
        deadline: ended.deadline.clone(),
        remedy_by: None,
        answer_due: None,
    })
}
