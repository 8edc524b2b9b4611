//! Replays the drafts saved at an office while it was offline. If both sides changed a draft, the later text
//! wins. No task is created, since a draft is not an official document.

use super::{Command, Draft};
use crate::{
    entity::{Context, Entity, Refusal},
    replay::{OfflineAction, Precondition, Replay, SyncedEntry, digest, invalid_entry, own_office},
};

impl Draft {
    pub(super) fn precondition_of(&self) -> Precondition {
        Precondition {
            digest: digest(&self.root.text.as_ref().map(|text| text.sha256)),
            ..Precondition::default()
        }
    }

    pub(super) fn replay_entry(
        &self,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Result<Replay<Self>, Refusal> {
        let OfflineAction::Draft(done) = &synced.entry.deed else { return Err(invalid_entry("deed")) };
        own_office(self.office(), synced.office)?;
        let command = match &done.command {
            Some(Command::Put { text, .. }) => Command::Put { text: text.clone(), revision: 0 },
            Some(Command::Remove | Command::Erase(_)) | None => Command::Remove,
        };
        // Skip the office's change if a person changed the draft later in the cluster. What counts is when they
        // asked for it, not when it arrived. A removal by the expiry timer does not count.
        let overtaken = synced.entry.footing != self.precondition_of()
            && self.root.changed_ms - self.root.delay_ms > context.now_ms
            && context.directory.person(&self.root.changed_by).is_some();
        Ok(match self.decide(&command, context) {
            Ok(decision) if !synced.repeated && !overtaken => {
                Replay { command: Some(command), ..Replay::of(decision) }
            }
            _ => Replay::nothing(done.reply.as_ref()),
        })
    }
}
