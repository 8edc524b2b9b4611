//! Originals that several cases list. One of them accounts for the paper, and the others refer to that case ([`Holder::Case`]).
//!
//! These plans keep the references true when a case ends, is erased or moved, or gives the paper back.

use super::{
    Command as Ledger,
    custody::{Holder, Item},
    moves::conflict,
    plans::Plan,
};
use crate::{
    case::{Case, Command, Document, Lifecycle, State, check::OTHER},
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

/// Returns true if the case with this holder accounts for a paper that the centre or the authority has.
const fn is_held(holder: &Holder) -> bool {
    matches!(holder, Holder::Centre | Holder::Authority | Holder::Kept)
}

impl Case {
    /// Returns the ids of the cases that have ever accounted for one of this case's originals.
    pub fn referred_cases(&self) -> impl Iterator<Item = &str> {
        self.ledger().moves.iter().filter_map(|one| match &one.to {
            Holder::Case(id) => Some(id.as_str()),
            _ => None,
        })
    }

    /// Returns true if the other case has accounted for one of this case's originals. That outlasts a correction which ends their batch.
    pub fn refers_to(&self, other: &Self) -> bool {
        self.referred_cases().any(|id| id == other.id())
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

    /// Pairs this case's originals with the rows that list the same papers in another. Once a row has referred to the other case, it
    /// stays paired although its kind or its number is corrected in only one of them.
    pub(super) fn twins_in(&self, other: &Self) -> Vec<(Item, Item)> {
        let has_referred = |case: &Self, row: &Document, to: &Self| {
            let mut moves =
                case.ledger().moves.iter().filter(|one| one.items.contains(&Item::Document(row.number)));
            moves.any(|one| matches!(&one.to, Holder::Case(id) if id == to.id()))
        };
        let is_linked = |own: &Document, theirs: &Document| {
            has_referred(self, own, other) || has_referred(other, theirs, self)
        };
        let is_move = other.moved_from() == Some(self.id()) || self.moved_from() == Some(other.id());
        let is_from_reception = |case: &Self, row: &Document| {
            case.root.due.as_ref().is_none_or(|due| row.added_ms <= due.accepted_ms)
        };
        // Papers without numbers are the same only if a reception has copied the row.
        let has_same_number = |own: &Document, theirs: &Document| {
            let is_copied = is_move || is_from_reception(self, own) && is_from_reception(other, theirs);
            own.reference == theirs.reference && (is_copied || !own.reference.is_empty())
        };
        // The note is the name of a paper whose kind is `OTHER`.
        let has_same_name = |own: &Document, theirs: &Document| {
            own.kind == theirs.kind && (own.kind != OTHER || own.note == theirs.note)
        };
        let likenesses: [Likeness<'_>; 7] = [
            &|own, theirs| {
                has_same_name(own, theirs) && is_linked(own, theirs) && own.reference == theirs.reference
            },
            &|own, theirs| has_same_name(own, theirs) && has_same_number(own, theirs),
            // A move turns a kind that the new service does not list into `OTHER`, and never the other way round.
            &|own, theirs| {
                let (old, new) =
                    if self.moved_from() == Some(other.id()) { (theirs, own) } else { (own, theirs) };
                is_move && old.kind != OTHER && new.kind == OTHER && old.reference == new.reference
            },
            &|own, theirs| {
                let is_renamed = is_move
                    && own.kind == theirs.kind
                    && (own.note.starts_with(&theirs.note) || theirs.note.starts_with(&own.note));
                [own, theirs].iter().any(|one| one.kind == OTHER)
                    && own.reference == theirs.reference
                    && (is_renamed || !own.reference.is_empty())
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

    /// Plans that one of the `open` cases accounts for an original that this one gives up in `after`. A case that has yet to send it
    /// goes first. If the paper lies with none of them, it stays here, unless this case forgets it or goes back to the authority.
    pub(super) fn plan_heir(&self, after: &Self, item: Item, open: &[&Self]) -> Plan {
        let forgets = after.holder(item).is_none();
        let is_unclaimed = matches!(after.root.life, Lifecycle::Archived { after: State::Unclaimed })
            || after.state() == State::Unclaimed;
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
        let Some((heir, twin)) = heir.or_else(|| {
            referring.clone().next().filter(|_| forgets || is_unclaimed && holder == Holder::Centre)
        }) else {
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

    /// Returns the new holder of a paper, if the other cases that list it must learn that. They need not while it only travels with
    /// this case, or while a plan passes it here, which is when the caller has not `stated` the change.
    fn news_of(&self, after: &Self, item: Item, is_stated: bool) -> Option<Holder> {
        let (was, is) = self.holder(item).zip(after.holder(item)).filter(|(was, is)| was != is)?;
        let is_news = is_gone(&was) || is_gone(&is) || is_stated && matches!(was, Holder::Case(_));
        (is_news && item != Item::Result && !matches!(is, Holder::Case(_) | Holder::Unknown)).then_some(is)
    }

    /// Returns true if the change to `after` may concern an original that cases share.
    pub(super) fn moves_shared_original(&self, after: &Self) -> bool {
        let is_reopened = !self.is_open() && after.is_open();
        self.has_linked_cases()
            && self.papers().filter(|(item, _)| *item != Item::Result).any(|(item, _)| {
                is_reopened || after.holder(item).is_none() || self.news_of(after, item, true).is_some()
            })
    }

    /// Returns false if no other case can share anything with this one.
    pub fn has_linked_cases(&self) -> bool {
        !self.root.details.batch.is_empty()
            || self.is_annulled()
            || self.moved_from().is_some()
            || self.referred_cases().next().is_some()
    }

    /// Plans heirs for the originals that this case shares, and no longer lists in `after`.
    pub(super) fn plan_unlisting(&self, after: &Self, linked: &[Self]) -> Plan {
        let referring =
            Vec::from_iter(linked.iter().filter(|other| other.is_open() && other.refers_to(self)));
        let unlisted = self.papers().filter(|(item, _)| after.holder(*item).is_none());
        unlisted.flat_map(|(item, _)| self.plan_heir(after, item, &referring)).collect()
    }

    /// Plans that the other cases agree with what `after` says about a shared original, whichever of them has accounted for it.
    ///
    /// If the paper has gone back or is lost, their rows say so too. Otherwise they refer to this case. An ended case changes only if
    /// it had the paper, because a change starts its retention term again.
    pub(super) fn plan_agreement(&self, after: &Self, linked: &[Self], is_stated: bool) -> Plan {
        let mut plan = Plan::new();
        for other in linked {
            for (own, twin) in self.twins_in(other) {
                let Some(holder) = self.news_of(after, own, is_stated) else { continue };
                let has_paper = other.holder(twin).as_ref().is_some_and(is_held);
                if (self.has_referred(own) || other.has_referred(twin)) && (has_paper || other.is_open()) {
                    let there = if is_gone(&holder) { holder } else { Holder::Case(self.id.to_string()) };
                    plan.extend(other.place(twin, there));
                }
            }
        }
        plan
    }

    /// Plans that a case which opens again learns what has happened to its shared originals since its end.
    pub(super) fn plan_reopening(&self, after: &Self, linked: &[Self]) -> Plan {
        let mut plan = Plan::new();
        // A paper that the reopening itself moves is this case's own news.
        let unmoved = self.papers().filter(|(item, holder)| after.holder(*item).as_ref() == Some(holder));
        for (item, holder) in
            unmoved.filter(|(_, holder)| is_gone(holder) || matches!(holder, Holder::Case(_)))
        {
            let rows = Vec::from_iter(linked.iter().filter_map(|other| {
                let twin = self
                    .twin_of(item, other)
                    .filter(|twin| self.has_referred(item) || other.has_referred(*twin))?;
                Some((other, other.holder(twin)?))
            }));
            let keeper = rows.iter().find(|(_, theirs)| is_held(theirs));
            let place = match keeper {
                Some((other, _)) => Some(Holder::Case(other.id.to_string())),
                None if is_gone(&holder) => None,
                None => rows.into_iter().map(|(_, theirs)| theirs).find(is_gone),
            };
            plan.extend(place.and_then(|to| self.place(item, to)));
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
