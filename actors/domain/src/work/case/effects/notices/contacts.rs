//! Keeps the addresses for notices in step with the parties' contacts, and finds the applicants whom no invitation has reached.

use super::{Addresses, Choice, Notice, NoticeStatus, recipients::has};
use crate::{
    case::{Case, Event, StepKind},
    notice::{self, Occasion},
    privacy::Party,
};
use std::sync::Arc;

/// Returns the contact that replaces an address after a correction from `before` to `after`.
///
/// A caller may give anybody's address, so it follows only if it was one member's own contact, and no member has it any longer.
/// A removed contact replaces nothing, because released clients may leave contacts out of a correction.
fn replacement<'a>(address: &str, before: &[Party], after: &'a [Party]) -> Option<&'a str> {
    let present = |member: &&Party| !member.is_former();
    if address.is_empty() || after.iter().filter(present).any(|member| has(member, address)) {
        return None;
    }
    let path = if address.contains('@') { "contact.email" } else { "contact.phone" };
    let owners = before.iter().filter(present).filter(|member| has(member, address));
    let corrected = owners.filter_map(|old| after.iter().filter(present).find(|new| new.id == old.id));
    corrected.map(|new| new.field(path)).find(|contact| !contact.is_empty())
}

impl Case {
    /// Returns the events by which the addresses follow a correction of this case's members to `after`.
    ///
    /// A choice keeps its number and its time, so that it overrides neither a later choice nor a withdrawn consent.
    pub(crate) fn follow_contacts(&self, after: &[Party]) -> Vec<Event> {
        let before = self.members();
        let follow = |address: &String, normalised: fn(&str) -> Option<String>| {
            // A number that takes no text messages ends them, because the former number is wrong.
            replacement(address, &before, after)
                .map_or(address.clone(), |new| normalised(new).unwrap_or_default())
        };
        let changed = self.choices().into_iter().filter_map(|choice| {
            let to = Addresses {
                email: follow(&choice.to.email, |new| {
                    // Ignored: an address that cannot get mail is no address to follow.
                    crate::validators::email(new).is_ok().then(|| new.to_owned())
                }),
                phone: follow(&choice.to.phone, notice::mobile),
                call: follow(&choice.to.call, notice::callable),
                party: choice.to.party,
            };
            (to != choice.to).then(|| Event::NoticesChosen(Arc::new(Choice { to, ..choice.clone() })))
        });
        changed.collect()
    }

    /// Returns the last invitation to collect the result, if every one to a present address has failed.
    pub(crate) fn failed_invitation(&self) -> Option<&Notice> {
        let mut invitations = self.notices().filter(|notice| notice.occasion == Occasion::Ready).peekable();
        invitations.peek()?;
        let ready = self
            .history()
            .rfind(|record| matches!(record.step.kind(), StepKind::MakeReady | StepKind::RegisterResult))?;
        let is_wanted = |notice: &&Notice| {
            let recipients = self.recipients(notice.way);
            recipients.iter().any(|one| one.to == notice.to && !one.is_silenced && !one.has_collected)
        };
        let own = Vec::from_iter(invitations.filter(|notice| notice.reports(ready)).filter(is_wanted));
        let may_arrive = |notice: &&Notice| notice.fate.is_open() || notice.fate == NoticeStatus::Sent;
        if own.iter().any(may_arrive) {
            return None;
        }
        own.into_iter().rfind(|notice| matches!(notice.fate, NoticeStatus::Failed(_)))
    }
}
