//! The behaviour of the cluster's queue while the office is offline and its own server runs the hall (ADR
//! 0021). It accepts bookings and messages from cases, and its timers are suspended. The office's actions
//! arrive later through `replay`.

use super::{
    Command, Event, Queue, Reply, WindowRecord,
    builder::{Builder, QueueContext},
};
use crate::{
    entity::{Decision, EntityRef, Refusal, Send},
    message::Message,
    refusal::{OFFICE_ALONE, refuse},
};
use std::sync::Arc;

impl Queue {
    /// Returns true if the office server runs the hall, in which case this state may be stale.
    pub const fn is_offline(&self) -> bool {
        self.root.alone
    }

    pub(super) fn command_offline(
        &self,
        command: &Command,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        match command {
            Command::Book { .. }
            | Command::CancelBooking { .. }
            | Command::Guest(_)
            | Command::Attended { .. } => self.command(command, at),
            // While the link is down, every workstation looks lost from the cluster. Accept the report but
            // start no grace period. If it were refused, the leader would keep repeating it.
            Command::Unattended { window, term } => {
                let mut decision = self.unattended(window, *term, at)?;
                decision.timers.clear();
                decision.events.clear();
                if let Some(desk) = self.desk(window) {
                    let after = Arc::new(WindowRecord { leased: false, ..desk.clone() });
                    decision.events.extend(desk.leased.then(|| Event::WindowChanged(Arc::clone(&after))));
                    decision.reply = Reply::Window(after);
                }
                Ok(decision)
            }
            _ => Err(refuse(OFFICE_ALONE).with("office", self.id.clone())),
        }
    }

    /// Switches the hall's owner as the office sync entity directs. An office also applies `false` to its own
    /// replica without syncing it, so that must change only the flag and the timers.
    pub(super) fn set_offline(
        &self,
        source: &EntityRef,
        offline: bool,
        mut draft: Builder<'_>,
    ) -> Decision<Self> {
        if offline != self.root.alone {
            draft.events.push(Event::Alone(offline));
        }
        if offline {
            // Cancel the running grace periods: the workstations only looked lost because the link failed. If
            // one really was lost, the office will sync that.
            let missed = self.desks().filter(|desk| desk.unattended.is_some_and(|missed| !missed.over));
            let back = missed.map(|desk| WindowRecord { unattended: None, ..desk.clone() });
            draft.events.extend(back.map(Arc::new).map(Event::WindowChanged));
        } else {
            self.set_timers(&mut draft);
            if draft.events.is_empty() && !draft.timers.is_empty() {
                draft.events.push(Event::Woke);
            }
        }
        draft.sends.push(Send { target: source.clone(), message: Message::OfflineNoted(offline) });
        draft.done(Reply::None)
    }
}
