//! Replays the drafts saved at an office while it was offline. If both sides changed a draft, the later text
//! wins. No task is created, since a draft is not an official document.

use super::{Command, Draft};
use crate::{
    entity::{Context, Entity, Refusal},
    office_sync::{
        Deed, Footing, Retelling, Told,
        replay::{digest, own_office, unsound},
    },
};

impl Draft {
    pub(super) fn rests_on(&self) -> Footing {
        Footing { digest: digest(&self.root.text.as_ref().map(|text| text.sha256)), ..Footing::default() }
    }

    pub(super) fn take_told(
        &self,
        told: &Told<'_>,
        context: &Context<'_>,
    ) -> Result<Retelling<Self>, Refusal> {
        let Deed::Draft(done) = &told.entry.deed else { return Err(unsound("deed")) };
        own_office(self.id.split_once(':').map_or("", |(office, _)| office), told.office)?;
        let command = match &done.command {
            Some(Command::Put { text, .. }) => Command::Put { text: text.clone(), revision: 0 },
            Some(Command::Remove) | None => Command::Remove,
        };
        // A removal by the expiry timer does not count as a later edit.
        let overtaken = told.entry.footing != self.rests_on()
            && self.root.changed_ms > context.now_ms
            && context.directory.person(&self.root.changed_by).is_some();
        Ok(match self.decide(&command, context) {
            Ok(decision) if !told.repeated && !overtaken => {
                Retelling { command: Some(command), ..Retelling::of(decision) }
            }
            _ => Retelling::nothing(done.reply.as_ref()),
        })
    }
}
