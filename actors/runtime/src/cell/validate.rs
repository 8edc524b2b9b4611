//! Checks the invariants of a cell. They relate each output to the earlier ones, so they are checked on those.

use super::{CellInput, CellOutput};
use crate::{
    codec::{self, RecordKind},
    work::Work,
};
use okno_domain::message::Message;
use okno_storage::{
    commit::{Commit, CommitId},
    validate::{Validity, require},
};

/// What one activation of a cell has answered so far.
#[derive(Debug, Default)]
pub struct CellHistory {
    proposals: u64,
    /// The base that the next commit must have. The first proposal reveals it.
    head: Option<CommitId>,
    last_ms: i64,
    has_failed: bool,
}

impl CellHistory {
    /// Checks the cell's next output, and adds it to the history.
    pub fn validate(&mut self, input: &CellInput, output: &CellOutput) -> Validity {
        let is_failure = matches!(output, CellOutput::Failed { .. });
        require(!self.has_failed || is_failure, "a failed cell decides nothing more")?;
        self.has_failed = is_failure || matches!(output, CellOutput::Refused { needs_rebuild: true, .. });
        match output {
            CellOutput::Proposed { seq, data, .. } => {
                self.proposals += 1;
                require(*seq == self.proposals, "proposals are numbered without gaps")?;
                self.validate_commit(input, &Commit::decode(data).map_err(|error| error.to_string())?)
            }
            CellOutput::Refused { decided_on, immediate: false, .. } => {
                require(*decided_on == self.proposals, "a refusal waits for every earlier proposal")
            }
            _ => Ok(()),
        }
    }

    fn validate_commit(&mut self, input: &CellInput, commit: &Commit) -> Validity {
        require(commit.entity == *input.work.entity(), "a cell changes only its own entity")?;
        require(
            self.head.is_none_or(|head| head == commit.base),
            "a commit builds on the last one with events",
        )?;
        self.head = Some(if commit.events.is_empty() { commit.base } else { commit.id });
        require(
            commit.time_ms >= self.last_ms || is_replay(&input.work),
            "an entity's time does not go back",
        )?;
        self.last_ms = self.last_ms.max(commit.time_ms);
        Ok(())
    }
}

/// Returns true for an action that an office has decided offline, which keeps its time.
fn is_replay(work: &Work) -> bool {
    let Work::Message(message) = work else { return false };
    matches!(codec::decode(RecordKind::Message, &message.record), Ok(Message::Synced(_)))
}
