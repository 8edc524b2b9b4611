//! Originals that several cases list. One of them accounts for the paper, and the others refer to that case ([`Holder::Case`]).
//!
//! These plans keep the references true when a case ends, is erased or moved, or gives the paper back.

use super::{
    Command as Ledger,
    custody::{Cause, Holder, Item},
    moves::conflict,
    plans::Plan,
};
use crate::{
    case::{Case, Command, Document, check::OTHER},
    entity::Refusal,
};

/// The note of a move that repeats what happened to a paper in the case that accounts for it.
const AS_IN_LINKED_CASE: &str = "По связанному делу";

/// A test of whether this case's row and another's are the same paper.
type Likeness<'a> = &'a dyn Fn(&Document, &Document) -> bool;

/// Returns true if no set can contain a paper with this holder.
const fn is_gone(holder: &Holder) -> bool {
    matches!(holder, Holder::Recipient | Holder::Lost)
}

impl Case {
    /// Returns true if the other case accounts for one of this case's originals. That outlasts a correction which ends their batch.
    pub fn refers_to(&self, other: &Self) -> bool {
        self.papers().any(|(_, holder)| matches!(holder, Holder::Case(id) if id == other.id()))
    }

    /// Plans the move of a paper, unless it has that holder.
    pub(super) fn place(&self, item: Item, to: Holder) -> Option<(String, Command)> {
        let note = if is_gone(&to) { AS_IN_LINKED_CASE.to_owned() } else { String::new() };
        (self.holder(item)? != to)
            .then(|| self.order(Ledger::Move { items: vec![item], to, note, seen: None }))
    }

    /// Returns true if a row has ever referred to another case. Its twins are then one paper, and not just papers of the same name.
    fn has_referred(&self, item: Item) -> bool {
        self.ledger().moves.iter().any(|one| one.items.contains(&item) && matches!(one.to, Holder::Case(_)))
    }

    fn twin_of(&self, item: Item, other: &Self) -> Option<Item> {
        self.twins_in(other).into_iter().find(|(own, _)| *own == item).map(|(_, twin)| twin)
    }

    /// Pairs this case's originals with the rows that list the same papers in another. Once a row refers to the other case, it stays
    /// paired although its kind or its number is corrected in only one of them.
    pub(super) fn twins_in(&self, other: &Self) -> Vec<(Item, Item)> {
        let refers = |case: &Self, row: &Document, to: &Self| {
            case.holder(Item::Document(row.number)) == Some(Holder::Case(to.id.to_string()))
        };
        let is_linked =
            |own: &Document, theirs: &Document| refers(self, own, other) || refers(other, theirs, self);
        let likenesses: [Likeness<'_>; 4] = [
            &|own, theirs| own.kind == theirs.kind && own.reference == theirs.reference,
            &|own, theirs| theirs.kind == OTHER && own.reference == theirs.reference,
            &|own, theirs| is_linked(own, theirs) && own.kind == theirs.kind,
            &|own, theirs| is_linked(own, theirs) && own.reference == theirs.reference,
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

    /// Returns true if a paper of this case, which has this holder, lies with the other case's set.
    fn lies_with(&self, holder: &Holder, other: &Self) -> bool {
        *holder == other.set_holder() && self.paper_lies_in(other.holding_office())
    }

    /// Plans that another case accounts for the originals which lie with its own set. For the others, it refers to this case.
    pub(super) fn pass_originals(&self, to: &Self) -> Plan {
        let mut plan = Plan::new();
        for (own, twin) in self.twins_in(to) {
            match self.holder(own) {
                Some(holder) if self.lies_with(&holder, to) => {
                    plan.extend(to.place(twin, holder));
                    plan.extend(self.place(own, Holder::Case(to.id.to_string())));
                }
                Some(Holder::Centre | Holder::Authority) => {
                    plan.extend(to.place(twin, Holder::Case(self.id.to_string())));
                }
                _ => {}
            }
        }
        plan
    }

    /// Plans that one of the `open` cases accounts for an original that this one gives up. A case that has yet to send it goes first.
    /// If the paper lies with none of them, it stays in this case, unless that `forgets` it.
    pub(super) fn plan_heir(&self, item: Item, open: &[&Self], forgets: bool) -> Plan {
        let (mut plan, this) = (Plan::new(), Holder::Case(self.id.to_string()));
        let Some(holder) = self.holder(item) else { return plan };
        let mut rows =
            Vec::from_iter(open.iter().filter_map(|other| Some((*other, self.twin_of(item, other)?))));
        rows.sort_by_key(|(other, _)| !other.awaits_transfer());
        let referring = rows.iter().filter(|(other, twin)| other.holder(*twin).as_ref() == Some(&this));
        if !matches!(holder, Holder::Centre | Holder::Authority) {
            if forgets {
                plan.extend(referring.filter_map(|(other, twin)| other.place(*twin, holder.clone())));
            }
            return plan;
        }
        let heir = rows.iter().find(|(other, _)| self.lies_with(&holder, other));
        let Some((heir, twin)) = heir.or_else(|| referring.clone().next().filter(|_| forgets)) else {
            // The cases of a batch that were accepted one by one each list the paper as their own.
            plan.extend(
                rows.first().filter(|_| !forgets).and_then(|(other, twin)| other.place(*twin, this.clone())),
            );
            return plan;
        };
        let there = Holder::Case(heir.id.to_string());
        plan.extend(heir.place(*twin, holder));
        plan.extend(self.place(item, there.clone()).filter(|_| !forgets));
        for (other, twin) in referring.filter(|(other, _)| other.id != heir.id) {
            plan.extend(other.place(*twin, there.clone()));
        }
        plan
    }

    /// Returns true if this case has ended, and its original that lay in the centre is with the applicant in `after`.
    fn returns_late(&self, after: &Self, item: Item) -> bool {
        !self.is_open()
            && self.holder(item) == Some(Holder::Centre)
            && after.holder(item) == Some(Holder::Recipient)
    }

    /// Returns true if this case's reference to another's original has become the paper itself in `after`.
    fn calls_in(&self, after: &Self, item: Item) -> bool {
        matches!(self.holder(item), Some(Holder::Case(_))) && after.holder(item) == Some(Holder::Centre)
    }

    /// Returns true if the change to `after` may concern an original that cases share.
    pub(super) fn moves_shared_original(&self, after: &Self) -> bool {
        let has_move = self.ledger().moves.len() < after.ledger().moves.len();
        let is_in_batch = !self.root.details.batch.is_empty();
        (has_move || is_in_batch)
            && self.papers().any(|(item, holder)| {
                let changes_presence = after.holder(item).is_none_or(|new| is_gone(&new) != is_gone(&holder));
                has_move && (self.returns_late(after, item) || self.calls_in(after, item))
                    || is_in_batch && item != Item::Result && changes_presence
            })
    }

    /// Plans heirs for the originals that this case shares, and no longer lists in `after`.
    pub(super) fn plan_unlisting(&self, after: &Self, linked: &[Self]) -> Plan {
        let referring =
            Vec::from_iter(linked.iter().filter(|other| other.is_open() && other.refers_to(self)));
        let unlisted = self.papers().filter(|(item, _)| after.holder(*item).is_none());
        unlisted.flat_map(|(item, _)| self.plan_heir(item, &referring, true)).collect()
    }

    /// Plans that the other cases agree with what `after` says about a shared original, whichever of them has accounted for it.
    ///
    /// | Here, the paper | Elsewhere |
    /// |---|---|
    /// | goes back or is lost | It is gone from the case that had it, and from those that have yet to send it. |
    /// | comes back, or a clerk records its arrival | The open cases that had it or missed it refer to this one. |
    pub(super) fn plan_presence(&self, after: &Self, linked: &[Self]) -> Plan {
        let mut plan = Plan::new();
        for other in linked {
            for (own, twin) in self.twins_in(other) {
                let (Some(was), Some(is), Some(theirs)) =
                    (self.holder(own), after.holder(own), other.holder(twin))
                else {
                    continue;
                };
                let [is_referring, is_theirs_referring] =
                    [&was, &theirs].map(|one| matches!(one, Holder::Case(_)));
                let has_paper = matches!(theirs, Holder::Centre | Holder::Authority);
                let has_left = !is_gone(&was) && is_gone(&is);
                let has_arrived = is_gone(&was) && matches!(is, Holder::Centre | Holder::Authority)
                    || self.calls_in(after, own)
                        && after.last_move(own).is_some_and(|last| last.cause == Cause::Clerk);
                if !self.has_referred(own) && !other.has_referred(twin) {
                    continue;
                }
                if has_left && (is_theirs_referring && other.awaits_transfer() || is_referring && has_paper) {
                    plan.extend(other.place(twin, is));
                } else if has_arrived && other.is_open() && (is_gone(&theirs) || has_paper) {
                    plan.extend(other.place(twin, Holder::Case(self.id.to_string())));
                }
            }
        }
        plan
    }

    /// Refuses to return an original that has come back after this case's end, while another case has yet to send it.
    pub(super) fn expect_unneeded(&self, after: &Self, other: &Self) -> Result<(), Refusal> {
        let is_needed = |(own, twin): (Item, Item)| {
            self.returns_late(after, own) && matches!(other.holder(twin), Some(Holder::Case(_)))
        };
        if !other.awaits_transfer() || !self.twins_in(other).into_iter().any(is_needed) {
            return Ok(());
        }
        let number = other.root.number.map(|number| number.to_string()).unwrap_or_default();
        conflict(
            &format!(
                "Один из этих оригиналов нужен делу {number}. Отметьте в нём «Поступили в МФЦ», и оригинал перейдёт туда"
            ),
            &format!(
                "Case {number} needs one of these originals: record its arrival there, and it passes to that case"
            ),
        )
    }

    /// Plans that the ended cases give up the originals whose arrival this case records.
    pub(super) fn plan_calling_in(&self, after: &Self, linked: &[Self]) -> Plan {
        let mut plan = Plan::new();
        for other in linked.iter().filter(|other| !other.is_open()) {
            for (own, twin) in self.twins_in(other) {
                if self.calls_in(after, own) && other.holder(twin) == Some(Holder::Centre) {
                    plan.extend(other.place(twin, Holder::Case(self.id.to_string())));
                }
            }
        }
        plan
    }

    /// Plans that a draft which is accepted takes the originals of the annulled case that it continues.
    pub(super) fn plan_taking_originals(&self, linked: &[Self]) -> Result<Plan, Refusal> {
        let Some(old) = linked.iter().find(|old| Some(old.id()) == self.moved_from()) else {
            return Ok(Plan::new());
        };
        let twins = old.twins_in(self);
        if twins.iter().any(|(own, _)| old.last_move(*own).is_some_and(|last| is_gone(&last.to))) {
            return conflict(
                "По аннулированному делу оригиналы уже возвращены или утрачены. Уберите их на шаге «Документы». Если их принесли снова, запишите в том деле «Поступили в МФЦ»",
                "The annulled case has returned or lost some of these originals: leave them out, or record their arrival there",
            );
        }
        let mut plan = old.pass_originals(self);
        // The annulled case may have passed an original on to the rest of its batch.
        for (own, twin) in twins {
            if let Some(Holder::Case(id)) =
                old.holder(own).filter(|holder| *holder != Holder::Case(self.id.to_string()))
            {
                plan.extend(self.place(twin, Holder::Case(id)));
            }
        }
        Ok(plan)
    }
}
