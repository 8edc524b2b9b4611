//! What was typed in an office that worked alone: of two texts the later one stays. Nobody is asked, since a draft is nobody's paper.

use super::{Command, Draft};
use crate::{
    entity::{Context, Entity, Refusal},
    outpost::{
        Deed, Footing, Retelling, Told,
        retelling::{digest, own_office, unsound},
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
        // The timer that removes an old text is nobody's later word.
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
