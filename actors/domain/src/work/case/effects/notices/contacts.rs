//! Keeps the addresses for notices in step with the parties' contacts, and finds the applicants whom no invitation has reached.

use super::{Addresses, Choice, Notice, NoticeStatus, recipients::has};
use crate::{
    case::{Case, Event, StepKind, StepRecord, ledger::Entry},
    notice::{self, Occasion},
    privacy::Party,
};
use std::sync::Arc;

/// Returns the contact that replaces an address after a correction from `before` to `after`.
///
/// A caller may give anybody's address, so it follows only if it was one member's own contact, and no member has it any longer.
/// It is empty if the contact was removed.
fn replacement<'a>(address: &str, before: &[Party], after: &'a [Party]) -> Option<&'a str> {
    let present = |member: &&Party| !member.is_former();
    if address.is_empty() || after.iter().filter(present).any(|member| has(member, address)) {
        return None;
    }
    let path = if address.contains('@') { "contact.email" } else { "contact.phone" };
    let owners = before.iter().filter(present).filter(|member| has(member, address));
    let corrected = owners.filter_map(|old| after.iter().filter(present).find(|new| new.id == old.id));
    corrected.map(|new| new.field(path)).min_by_key(|contact| contact.is_empty())
}

impl Addresses {
    /// Returns these addresses after a correction of the members from `before` to `after`.
    fn following(&self, before: &[Party], after: &[Party], clears: bool) -> Self {
        let follow = |address: &String, normalised: fn(&str) -> Option<String>| {
            // A number that takes no text messages ends them, because the former number is wrong. A clerk then calls (`Task::Call`).
            replacement(address, before, after)
                .filter(|new| clears || !new.is_empty())
                .map_or(address.clone(), |new| normalised(new).unwrap_or_default())
        };
        Self {
            email: follow(&self.email, |new| {
                // Ignored: an address that cannot get mail is no address to follow.
                crate::validators::email(new).is_ok().then(|| new.to_owned())
            }),
            phone: follow(&self.phone, notice::mobile),
            call: follow(&self.call, notice::callable),
            party: self.party,
        }
    }
}

impl Case {
    /// Returns a choice's addresses for another case of the batch, whose members are `there`, under this case's ids.
    ///
    /// A correction may have reached only one of the two cases. If this one has written to the other's contact before, the correction
    /// was made here, and its own address is the right one.
    pub(crate) fn addresses_for(&self, choice: &Choice, there: &[Party]) -> Addresses {
        let followed = choice.to.following(&self.members(), there, false);
        let is_former = followed.all().any(|address| {
            choice.to.all().all(|own| own != address) && self.notices().any(|notice| notice.to == address)
        });
        if is_former { choice.to.clone() } else { followed }
    }

    /// Returns the events by which the addresses follow a correction of this case's members to `after`.
    ///
    /// A choice keeps its number and its time, so that it overrides neither a later choice nor a withdrawn consent.
    /// A removed contact ends its notices only if the correction `clears` it, because released clients may leave contacts out.
    pub(crate) fn follow_contacts(&self, after: &[Party], clears: bool) -> Vec<Event> {
        let before = self.members();
        let mut events = Vec::new();
        for choice in self.choices() {
            let to = choice.to.following(&before, after, clears);
            let is_lost = to.all().count() < choice.to.all().count();
            if to != choice.to {
                events.push(Event::NoticesChosen(Arc::new(Choice { to, ..choice.clone() })));
            }
            events.extend(is_lost.then(|| Entry::AddressLost(choice.number).into()));
        }
        events
    }

    /// Returns a number for the cause why no invitation to collect the result reaches an applicant who has asked for one.
    /// A later cause has another number.
    pub(crate) fn missed_invitation(&self) -> Option<u32> {
        let ready = self
            .history()
            .rfind(|record| matches!(record.step.kind(), StepKind::MakeReady | StepKind::RegisterResult))?;
        // The numbers of notices count up from 1, so those of steps count down.
        let unreachable = || self.has_unreachable_party().then_some(u32::MAX - ready.number);
        self.failed_invitation(ready).map(|notice| notice.number).or_else(unreachable)
    }

    /// Returns true if a correction has left a choice without any address, and its owners still wait for their result.
    fn has_unreachable_party(&self) -> bool {
        let is_lost = |choice: &&Choice| {
            self.ledger().lost_addresses.contains(&choice.number) && choice.to.all().next().is_none()
        };
        self.choices().into_iter().filter(is_lost).any(|choice| {
            let mut owners = self.members();
            owners.retain(|member| choice.owners.is_empty() || choice.owners.contains(&member.id));
            let has_collected = choice.to.party != 0 && self.hand_out_to(choice.to.party).is_some();
            self.objection_ms(&owners) < Some(choice.at_ms) && !has_collected
        })
    }

    /// Returns the last invitation that reports the step `ready`, if every one to a present address has failed.
    fn failed_invitation(&self, ready: &StepRecord) -> Option<&Notice> {
        let invitations = self.notices().filter(|notice| notice.occasion == Occasion::Ready);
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
