//! Small sequential models of the entities, which define the possible results of a call in a state, including
//! refusals. They are written from the requirements and `docs/administrator/case-states.md`, independently of
//! the domain's code.
//!
//! A model specifies only what an observer can know. Outcomes that depend on the calendar, such as a change
//! of day or the end of a storage period, are left open only as far as the run's possible dates allow.

pub mod case;
pub mod queue;

use crate::history::{Call, Day, Outcome, Setting};

/// A call and its observed outcome, as input to a model.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Op<'a> {
    pub client: u32,
    pub call: &'a Call,
    /// The observed outcome, or `None` if it is unknown.
    pub seen: Option<&'a Outcome>,
    /// The latest local date that a node may have used when it decided the call. `latest_ms` is the latest
    /// such timestamp, in Unix milliseconds.
    pub latest_day: Day,
    pub latest_ms: i64,
}

impl Op<'_> {
    /// Returns true if the operation changes nothing, because it is a read or was refused.
    pub fn reads(&self) -> bool {
        self.call.reads() || matches!(self.seen, Some(Outcome::Refused(_)))
    }

    pub fn show(&self) -> String {
        let seen = self.seen.map_or_else(|| "nobody knows".to_owned(), |seen| format!("{seen:?}"));
        format!("client {}: {:?} → {seen}", self.client, self.call)
    }
}

/// Returns true if the client may work in this office.
fn works_in(setting: &Setting, client: u32, office: &str) -> bool {
    setting.officers.get(&client).is_none_or(|offices| offices.contains(office))
}
