//! Opens a case's files to the other offices that read the case.
//!
//! Once a second office is involved, each file gets the case as a reader ([`file::case_readers`]). No office is
//! named, so an office reads the files exactly as long as it reads the case.

use crate::{
    case::{Case, Event, Reply, decide::done, location::LocationChange},
    entity::{Context, Decision, Send, TimerChange},
    file::{self, FileId},
    message::Message,
};
use std::collections::BTreeSet;

/// The maximum number of files in one batch. It keeps the commit within its size limit.
const BATCH_MAX: usize = 200;
/// The pause between batches, in which the files take the previous one.
const PAUSE_MS: i64 = 1_000;
/// The timer of a later batch. Its name continues with the [`position`]s of the batch's first and last file.
pub(crate) const TIMER_PREFIX: &str = "share:";

/// Returns the beginning of a file's id. Two whole ids do not fit into a timer's name.
fn position(id: FileId) -> String {
    format!("{:.24}", id.to_string())
}

impl Case {
    /// Returns true if a part of the case refers to the file.
    pub fn holds_file(&self, id: FileId) -> bool {
        self.held_files().any(|held| held == id)
    }

    /// Shares all files if a decision sends or brings the paper to another office, and otherwise the files that it
    /// adds while the paper is away.
    pub(crate) fn share_files(&self, decision: &mut Decision<Self>, context: &Context<'_>) {
        // An arrival repeats the sharing, because an offline office may have synced files since the case was packed.
        let mut moves = decision.events.iter().filter_map(Event::located);
        if moves.any(|to| to.change != LocationChange::Chosen && to.office != self.root.office) {
            self.share(self.held_files().collect(), decision, context);
        } else if self.other_holder().is_some() || self.office_placement().is_some() {
            let held = Message::FileHeld { office: self.root.office.clone() };
            let added = decision.sends.iter().filter(|send| send.message == held);
            let added = added.filter_map(|send| FileId::parse(&send.target.id)).collect();
            self.share(added, decision, context);
        }
    }

    /// Decides the timer of a later batch. `range` is the rest of the timer's name.
    pub(crate) fn share_batch(&self, range: &str) -> Decision<Self> {
        let (first, last) = range.split_once('-').unwrap_or_default();
        let files: BTreeSet<_> =
            self.held_files().filter(|id| (first..=last).contains(&position(*id).as_str())).collect();
        Decision { sends: self.sharing(files), ..done(Vec::new(), Reply::None) }
    }

    /// Shares the first batch of `files`, and sets a timer for each further one.
    fn share(&self, files: BTreeSet<FileId>, decision: &mut Decision<Self>, context: &Context<'_>) {
        let files = Vec::from_iter(files);
        let mut batches = files.chunks(BATCH_MAX);
        decision.sends.extend(self.sharing(batches.next().into_iter().flatten().copied()));
        for (turn, batch) in (1..).zip(batches) {
            let name = format!("{TIMER_PREFIX}{}-{}", position(batch[0]), position(batch[batch.len() - 1]));
            decision.timers.push(TimerChange::Set { name, due_ms: context.now_ms + turn * PAUSE_MS });
        }
    }

    fn sharing(&self, files: impl IntoIterator<Item = FileId>) -> Vec<Send> {
        let readers = file::case_readers(&self.id);
        files.into_iter().flat_map(|id| file::shared(id, &readers)).collect()
    }
}
