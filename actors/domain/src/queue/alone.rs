//! The cluster's queue while the office's own machine keeps the hall (ADR 0021): it takes bookings and what cases say, and its
//! timers rest. What the office did meanwhile comes through `retell`.

use super::{
    Command, Desk, Event, Queue, Reply,
    draft::{At, Draft},
};
use crate::{
    entity::{Decision, EntityRef, Refusal, Send},
    message::Message,
    refusal::{OFFICE_ALONE, refuse},
};
use std::sync::Arc;

impl Queue {
    /// The office's machine keeps the hall, and what is known of it here may be old.
    pub const fn is_alone(&self) -> bool {
        self.root.alone
    }

    pub(super) fn command_alone(&self, command: &Command, at: &At<'_>) -> Result<Decision<Self>, Refusal> {
        match command {
            Command::Book { .. } | Command::CancelBooking { .. } | Command::Attended { .. } => {
                self.command(command, at)
            }
            // From here every workstation looks lost. It is not refused, or the keeper would say it again and again.
            Command::Unattended { window, term } => {
                let mut decision = self.unattended(window, *term, at)?;
                decision.timers.clear();
                decision.events.clear();
                if let Some(desk) = self.desk(window) {
                    let after = Arc::new(Desk { leased: false, ..desk.clone() });
                    decision.events.extend(desk.leased.then(|| Event::WindowChanged(Arc::clone(&after))));
                    decision.reply = Reply::Window(after);
                }
                Ok(decision)
            }
            _ => Err(refuse(OFFICE_ALONE).with("office", self.id.clone())),
        }
    }

    /// The outpost says who keeps the hall. An office says `false` to its own copy and tells nobody, so that changes nothing but
    /// the flag and the timers.
    pub(super) fn keep_hall(&self, outpost: &EntityRef, alone: bool, mut draft: Draft<'_>) -> Decision<Self> {
        if alone != self.root.alone {
            draft.events.push(Event::Alone(alone));
        }
        if alone {
            // It was the line that went, not the officers. Where one did go, the office knows and will tell.
            let missed = self.desks().filter(|desk| desk.unattended.is_some_and(|missed| !missed.over));
            let back = missed.map(|desk| Desk { unattended: None, ..desk.clone() });
            draft.events.extend(back.map(Arc::new).map(Event::WindowChanged));
        } else {
            self.set_timers(&mut draft);
            if draft.events.is_empty() && !draft.timers.is_empty() {
                draft.events.push(Event::Woke);
            }
        }
        draft.sends.push(Send { target: outpost.clone(), message: Message::AloneNoted(alone) });
        draft.done(Reply::None)
    }
}
