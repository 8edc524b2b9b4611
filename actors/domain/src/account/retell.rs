//! Sign-ins at an office that worked alone. Its machine has checked the password against the same record, so a session that it
//! opened goes on in the cluster for as long as that record is the account's.

use super::{Account, Command, Event, SignIn, Way};
use crate::{
    entity::{Context, Entity, Refusal},
    outpost::{
        Deed, Doubt, Retelling, Told, Why, has_account,
        retelling::{expect, is_name, unsound},
    },
};

impl Account {
    pub(super) fn take_told(
        &self,
        told: &Told<'_>,
        context: &Context<'_>,
    ) -> Result<Retelling<Self>, Refusal> {
        let Deed::Account(done) = &told.entry.deed else { return Err(unsound("deed")) };
        // Whoever has left the office meanwhile is a stranger to it, too.
        let own = has_account(context.directory, told.office, &self.id) && self.is_open();
        let mut retelling = Retelling::<Self>::nothing(done.reply.as_ref());
        let events = &mut retelling.decision.events;
        match &done.command {
            Some(Command::SignIn(sign_in)) => {
                expect(is_name(&sign_in.session) && is_name(&sign_in.address), "session")?;
                match self.bar(own, sign_in) {
                    Some(why) => {
                        retelling.doubt = Some(Doubt::new(Why::PersonBarred, false).with("account", why))
                    }
                    // A request that crossed the breaking line may have opened another session, of which nobody has the secret.
                    None if self.sessions.contains_key(&sign_in.session) => {}
                    None => events.push(self.signed_in(sign_in, Way::Password, context)),
                }
            }
            Some(Command::Use { session }) => {
                // It may look idle from here: the uses in between were the office's.
                let later = self.sessions.get(session).is_some_and(|known| known.used_ms < context.now_ms);
                events.extend((own && later).then(|| Event::Used { session: session.clone() }));
            }
            Some(command @ (Command::Fail { .. } | Command::SignOut { .. })) => {
                if own && !told.repeated {
                    events.extend(self.decide(command, context).into_iter().flat_map(|done| done.events));
                }
            }
            _ => return Err(unsound("command")),
        }
        Ok(retelling)
    }

    /// Why the sign-in opens no session here. That its code was used in the cluster too is no reason: neither side could know.
    fn bar(&self, own: bool, sign_in: &SignIn) -> Option<&'static str> {
        if !self.is_open() {
            Some("closed")
        } else if !own {
            Some("not-of-the-office")
        } else {
            (self.root.last_record != sign_in.record).then_some("new-password")
        }
    }
}
