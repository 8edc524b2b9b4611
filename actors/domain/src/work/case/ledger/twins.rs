//! Which rows of different cases list the same original.
//!
//! A reference to another case stores the number of the paper's row there, so the two rows stay twins whatever is corrected later.
//! Rows that have never referred to each other are twins if they read alike.

use super::custody::{Holder, Item, Move};
use crate::{
    case::{Case, Document, check::OTHER},
    catalogue::Dated,
};
use jiff::civil::Date;
use okno_application::documents::PASSPORT;
use std::collections::{BTreeMap, BTreeSet};

/// A test of whether this case's row and another's are the same paper.
type Likeness<'a> = &'a dyn Fn(&Document, &Document) -> bool;

/// Returns true if a row's reference tells its paper from others. «б/н» and a bare date do not.
fn is_number(reference: &str) -> bool {
    let rest = reference.trim_start_matches(|letter: char| !letter.is_ascii_digit());
    let is_date = !rest.chars().all(|letter| letter.is_ascii_digit())
        && okno_text::date_until(rest, Date::MAX).is_some();
    !rest.is_empty() && !is_date
}

impl Case {
    /// Returns the ids of the case that this one continues, and of those that have ever accounted for one of its originals.
    pub fn linked_ids(&self) -> impl Iterator<Item = &str> {
        let referred = self.ledger().moves.iter().filter_map(|one| match &one.to {
            Holder::Case(id) => Some(id.as_str()),
            _ => None,
        });
        self.moved_from().into_iter().chain(referred)
    }

    /// Returns false if no other case can share anything with this one.
    pub fn has_linked_cases(&self) -> bool {
        !self.root.details.batch.is_empty() || self.is_annulled() || self.linked_ids().next().is_some()
    }

    /// Returns true if the two cases may list the same original. A reference outlasts a correction that ends their batch.
    pub fn is_linked_to(&self, other: &Self) -> bool {
        let names = |one: &Self, named: &Self| one.linked_ids().any(|id| id == named.id());
        self.id != other.id
            && other.root.opened.is_some()
            && (names(self, other)
                || names(other, self)
                || self.moved_from().is_some() && self.moved_from() == other.moved_from()
                || self.shares_batch_with(other))
    }

    fn references_to<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a Move> {
        self.ledger().moves.iter().filter(|one| matches!(&one.to, Holder::Case(id) if id == other.id()))
    }

    /// Returns each row's number with every row that it is known to be: itself, and those that it has referred to, by case and number.
    fn identities(&self) -> impl Iterator<Item = (u32, (&str, u32))> {
        let referred = self.ledger().moves.iter().filter_map(|one| match (&one.items[..], &one.to) {
            ([Item::Document(own)], Holder::Case(id)) if one.twin > 0 => {
                Some((*own, (id.as_str(), one.twin)))
            }
            _ => None,
        });
        // A row that was struck out keeps its number, and what has referred to it.
        (1..=self.root.documents_last).map(|number| (number, (self.id(), number))).chain(referred)
    }

    /// Returns the pairs of row numbers, here and in the other case, that references have made one paper. That outlasts the erasure
    /// of a third case to which both have referred.
    fn stored_twins(&self, other: &Self) -> BTreeSet<(u32, u32)> {
        let theirs = BTreeMap::from_iter(other.identities().map(|(number, identity)| (identity, number)));
        self.identities().filter_map(|(own, identity)| Some((own, *theirs.get(&identity)?))).collect()
    }

    /// Returns true if `row` may have referred to `theirs` below feature level 12, when a reference named only the case.
    fn may_have_referred(&self, row: &Document, other: &Self, theirs: &Document) -> bool {
        self.references_to(other).any(|one| {
            one.twin == 0
                && one.items.contains(&Item::Document(row.number))
                && theirs.added_ms <= one.stamp.at_ms
        })
    }

    fn is_from_reception(&self, row: &Document) -> bool {
        self.root.due.as_ref().is_none_or(|due| row.added_ms <= due.accepted_ms)
    }

    /// Returns true if a reception may have copied one of the two rows from the other, or both from its own list.
    fn may_be_copy(&self, own: &Document, other: &Self, theirs: &Document) -> bool {
        (self.is_from_reception(own) || other.moved_from() == Some(self.id()))
            && (other.is_from_reception(theirs) || self.moved_from() == Some(other.id()))
    }

    /// Returns true if `new` has the name of this case's row `old`. A move turns a kind that the new service does not list into
    /// `OTHER`, whose note is that name, and a clerk may shorten or extend it.
    fn has_lent_name(&self, old: &Document, new: &Document, catalogue: Option<Dated<'_>>) -> bool {
        let listed = catalogue.and_then(|catalogue| self.service(catalogue)?.document(&old.kind));
        let names =
            listed.into_iter().flat_map(|kind| [&kind.name.ru, &kind.name.en]).chain([&old.note, &old.kind]);
        new.kind == OTHER
            && !new.note.is_empty()
            && names
                .filter(|name| !name.is_empty())
                .any(|name| name.starts_with(&new.note) || new.note.starts_with(name))
    }

    /// Pairs this case's originals with the rows that list the same papers in another. Only a move needs the `catalogue`.
    pub(super) fn twins_in(&self, other: &Self, catalogue: Option<Dated<'_>>) -> Vec<(Item, Item)> {
        let stored = self.stored_twins(other);
        // A row whose twin was struck out does not pair with a stranger, but with one that has its number.
        let is_free = |own: &Document, theirs: &Document| {
            stored.iter().all(|pair| pair.0 != own.number && pair.1 != theirs.number)
        };
        let is_linked = |own: &Document, theirs: &Document| {
            is_free(own, theirs)
                && (self.may_have_referred(own, other, theirs) || other.may_have_referred(theirs, self, own))
        };
        let is_copy =
            |own: &Document, theirs: &Document| is_free(own, theirs) && self.may_be_copy(own, other, theirs);
        let has_same_number = |own: &Document, theirs: &Document| {
            own.reference == theirs.reference && (is_number(&own.reference) || is_copy(own, theirs))
        };
        // The note is the name of a paper whose kind is `OTHER`.
        let has_same_name = |own: &Document, theirs: &Document| {
            own.kind == theirs.kind && (own.kind != OTHER || own.note == theirs.note)
        };
        let is_move = other.moved_from() == Some(self.id()) || self.moved_from() == Some(other.id());
        let is_moved = |own: &Document, theirs: &Document| {
            let has_name = has_same_name(own, theirs)
                || other.moved_from() == Some(self.id()) && self.has_lent_name(own, theirs, catalogue)
                || self.moved_from() == Some(other.id()) && other.has_lent_name(theirs, own, catalogue);
            is_move && has_name && is_copy(own, theirs)
        };
        let likenesses: [Likeness<'_>; 9] = [
            &|own, theirs| stored.contains(&(own.number, theirs.number)),
            &|own, theirs| {
                has_same_name(own, theirs) && is_linked(own, theirs) && own.reference == theirs.reference
            },
            &|own, theirs| has_same_name(own, theirs) && has_same_number(own, theirs),
            &|own, theirs| is_moved(own, theirs) && own.reference == theirs.reference,
            &|own, theirs| {
                is_move
                    && [own, theirs].iter().any(|one| one.kind == OTHER)
                    && own.reference == theirs.reference
                    && is_number(&own.reference)
            },
            // The clerk has added the number that one of the rows lacked. Two different numbers are two papers, except in the row of a
            // passport, which follows the corrected details of its holder.
            &|own, theirs| {
                is_moved(own, theirs)
                    && (!(is_number(&own.reference) && is_number(&theirs.reference))
                        || own.kind == PASSPORT && self.shares_party_with(other))
            },
            &|own, theirs| is_linked(own, theirs) && has_same_name(own, theirs),
            &|own, theirs| is_linked(own, theirs) && own.reference == theirs.reference,
            &|own, theirs| is_linked(own, theirs) && own.kind == theirs.kind,
        ];
        let [mut unpaired, mut left] =
            [self, other].map(|case| Vec::from_iter(case.documents().filter(|one| one.is_returnable())));
        let mut pairs = Vec::new();
        for is_alike in likenesses {
            unpaired.retain(|own| {
                let Some(at) = left.iter().position(|theirs| is_alike(own, theirs)) else { return true };
                pairs.push((Item::Document(own.number), Item::Document(left.remove(at).number)));
                false
            });
        }
        pairs.sort();
        pairs
    }

    /// Returns the rows of the `linked` cases that list this original, also those that are only a twin's twins.
    pub(super) fn twins_among<'a>(
        &'a self,
        item: Item,
        linked: &'a [Self],
        catalogue: Dated<'_>,
    ) -> Vec<(&'a Self, Item)> {
        let (mut found, mut left, mut next) = (vec![(self, item)], Vec::from_iter(linked), 0);
        while let Some(&(case, own)) = found.get(next) {
            left.retain(|other| {
                let pairs = case.twins_in(other, Some(catalogue)).into_iter();
                let twin = pairs.filter(|pair| pair.0 == own).find(|_| case.is_linked_to(other));
                found.extend(twin.map(|(_, twin)| (*other, twin)));
                twin.is_none()
            });
            next += 1;
        }
        found.split_off(1)
    }
}
