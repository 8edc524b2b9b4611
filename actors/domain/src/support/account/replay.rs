//! Replays the sign-ins made at an office while it was offline. The office server verified the password
//! against the same credential record, so a session that it opened remains valid in the cluster if that
//! record is still current.

use super::{Account, Command, Event, SignIn};
use crate::{
    access::has_account,
    entity::{Context, Entity, Refusal},
    replay::{ConflictKind, OfflineAction, Replay, SyncedEntry, Warning, expect, invalid_entry, is_name},
};

impl Account {
    pub(super) fn replay_entry(
        &self,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Result<Replay<Self>, Refusal> {
        let OfflineAction::Account(done) = &synced.entry.deed else { return Err(invalid_entry("deed")) };
        // A person who has since left the office no longer counts as one of its accounts.
        let own = has_account(context.directory, synced.office, &self.id) && self.is_open();
        let mut replay = Replay::<Self>::nothing(done.reply.as_ref());
        let events = &mut replay.decision.events;
        match &done.command {
            Some(Command::SignIn(sign_in)) => {
                expect(is_name(&sign_in.session) && is_name(&sign_in.address), "session")?;
                expect(sign_in.browser.is_empty() || is_name(&sign_in.browser), "browser")?;
                match self.rejection(own, sign_in) {
                    Some(why) => {
                        replay.warning =
                            Some(Warning::new(ConflictKind::PersonBarred, false).with("account", why))
                    }
                    // Skip the sign-in only if this very session exists. If the cluster executed the same
                    // request as the link failed, it may have opened a different session, whose secret nobody
                    // received.
                    None if self.sessions.contains_key(&sign_in.session) => {}
                    None => events.extend(self.signed_in_by_password(sign_in, context)),
                }
            }
            Some(Command::Use { session }) => {
                // Record the use even if the session seems to have timed out, because the activity that kept
                // it open happened at the office.
                let later = self.sessions.get(session).is_some_and(|known| known.used_ms < context.now_ms);
                events.extend((own && later).then(|| Event::Used { session: session.clone() }));
            }
            Some(
                command @ (Command::Fail { .. } | Command::FailInBrowser { .. } | Command::SignOut { .. }),
            ) => {
                if own && !synced.repeated {
                    events.extend(self.decide(command, context).into_iter().flat_map(|done| done.events));
                }
            }
            _ => return Err(invalid_entry("command")),
        }
        Ok(replay)
    }

    /// Returns why an offline sign-in cannot open a session in the cluster, if it cannot. Reuse of its code
    /// in the cluster is not a reason, because neither side could have known.
    fn rejection(&self, own: bool, sign_in: &SignIn) -> Option<&'static str> {
        if !self.is_open() {
            Some("closed")
        } else if !own {
            Some("not-of-the-office")
        } else {
            (self.root.last_record != sign_in.record).then_some("new-password")
        }
    }
}
