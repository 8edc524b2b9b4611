//! Whose the addresses for notices are.
//!
//! A choice may name its party. Otherwise an address belongs to the members who have it among their contacts, and if nobody has,
//! it may be anybody's. Notices stop when somebody to whom the address may belong leaves the case or withdraws their consent.

use super::{Addresses, Choice};
use crate::{case::Case, notice::Method, privacy::Party, refusal::Refusal, typed::phone_key};
use std::collections::BTreeSet;

/// One address that gets notices.
pub(super) struct Recipient<'a> {
    pub choice: &'a Choice,
    pub to: &'a str,
    /// The name of the party that the notices are for.
    pub name: String,
    /// True if the case is blocked, or a consent has been withdrawn since the choice.
    pub is_silenced: bool,
    pub has_collected: bool,
}

impl Addresses {
    pub fn all(&self) -> impl Iterator<Item = &str> {
        Method::ALL.into_iter().filter_map(|method| self.of(method))
    }
}

impl Choice {
    /// Returns the number of the part that stores the choice.
    pub(crate) const fn slot(&self) -> u32 {
        self.to.party + 1
    }
}

pub(super) fn has(member: &Party, to: &str) -> bool {
    match to.contains('@') {
        true => member.field("contact.email").eq_ignore_ascii_case(to),
        false => phone_key(member.field("contact.phone")) == phone_key(to),
    }
}

/// Returns those of the members to whom one of the addresses may belong.
fn holders<'a>(members: &[Party], addresses: impl IntoIterator<Item = &'a str>) -> Vec<Party> {
    let addresses = Vec::from_iter(addresses);
    let may_own = |member: &&Party| {
        addresses.iter().any(|to| has(member, to) || !members.iter().any(|other| has(other, to)))
    };
    members.iter().filter(may_own).cloned().collect()
}

impl Case {
    pub fn stored_choices(&self) -> impl Iterator<Item = &Choice> {
        self.told.iter().flat_map(|state| &state.choices).map(|(_, choice)| choice.as_ref())
    }

    pub(crate) fn owners_of_new(&self, to: &Addresses) -> Result<Vec<Party>, Refusal> {
        let (mut members, named) =
            (self.members(), (to.party != 0).then(|| self.party(to.party)).transpose()?);
        members.retain(|member| {
            !member.is_former() && named.as_ref().is_none_or(|party| party.position == member.position)
        });
        Ok(holders(&members, to.all()))
    }

    /// Returns the members to whom a choice's addresses may belong.
    pub fn owners_of(&self, choice: &Choice) -> Vec<Party> {
        let mut members = self.members();
        // A choice from below feature level 10 names nobody, and a backfill gives the former members new ids.
        let was_there = |one: &Party| {
            one.id <= Party::ORIGINAL_IDS || one.is_former() && choice.to.all().any(|to| has(one, to))
        };
        members.retain(|one| choice.owners.contains(&one.id) || choice.owners.is_empty() && was_there(one));
        holders(&members, choice.to.all())
    }

    /// Returns when consent was last withdrawn by one of these owners of an address, or by a party for whom one of them acts.
    /// Only a later choice is a new consent.
    pub(crate) fn objection_ms(&self, owners: &[Party]) -> Option<i64> {
        let mut parties = self.parties();
        parties.retain(|party| owners.iter().any(|owner| owner.position == party.position));
        owners.iter().chain(&parties).filter_map(|one| self.consent_withdrawn_ms(one)).max()
    }

    /// Returns the choices in force. The one that names no party comes first.
    pub fn choices(&self) -> Vec<&Choice> {
        let since =
            self.stored_choices().find(|choice| choice.to.party == 0).map_or(0, |common| common.number);
        let recent = || self.stored_choices().filter(|choice| choice.number >= since);
        let has_own = |owner: &Party| {
            // Ignored: the only refusal is that the party has left.
            recent().any(|own| self.party(own.to.party).is_ok_and(|party| party.position == owner.position))
        };
        let is_in_force = |choice: &&Choice| {
            let owners = self.owners_of(choice);
            let is_replaced = if choice.to.party == 0 {
                !owners.is_empty() && owners.iter().all(has_own)
            } else {
                // Ignored: the only refusal is that the party has left.
                self.party(choice.to.party).is_err()
            };
            !is_replaced && !owners.iter().any(Party::is_former)
        };
        recent().filter(is_in_force).collect()
    }

    /// Returns the first choice in force.
    pub fn choice(&self) -> Option<&Choice> {
        self.choices().first().copied()
    }

    /// Returns those of a choice's addresses that get nothing, because of a block or a withdrawn consent.
    pub fn silenced(&self, choice: &Choice) -> BTreeSet<&str> {
        let all = Method::ALL.into_iter().flat_map(|method| self.recipients(method));
        all.filter(|one| one.is_silenced && choice.to.all().any(|to| to == one.to))
            .map(|one| one.to)
            .collect()
    }

    /// Returns the addresses of a method, each of them once.
    pub(super) fn recipients(&self, method: Method) -> Vec<Recipient<'_>> {
        let mut all = Vec::new();
        for (choice, to) in
            self.choices().into_iter().filter_map(|choice| Some((choice, choice.to.of(method)?)))
        {
            let (owners, mut parties) = (holders(&self.owners_of(choice), [to]), self.parties());
            parties.retain(|party| owners.iter().any(|owner| owner.position == party.position));
            let objects = self.objection_ms(&owners) >= Some(choice.at_ms);
            let name = parties.iter().min_by_key(|party| party.id).map(Party::name).unwrap_or_default();
            let has_collected = parties.iter().all(|party| self.hand_out_to(party.id).is_some());
            all.push(Recipient {
                choice,
                to,
                name,
                is_silenced: objects || self.is_blocked(),
                has_collected,
            });
        }
        all.sort_by_key(|one| (one.to, one.is_silenced, one.has_collected));
        all.dedup_by_key(|one| one.to);
        all
    }
}
