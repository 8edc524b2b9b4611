//! Who holds each original and the paper result.
//!
//! A paper follows the case's steps and registers until it has a move of its own. The gate stores a move whenever that reading
//! would be wrong, and for each paper that a closing case has not returned.

use super::{Command, Entry, Topic};
use crate::{
    access::stamp,
    case::{
        self, Case, Document, DocumentForm, DocumentHandling, Event, Stamp, State, Step, StepKind,
        StepRecord, get, is_done,
    },
    catalogue::{Dated, InSet, Route},
    entity::Context,
    mutants::{self, Fault},
    since::Since,
    transfer::{LineStatus, Purpose},
};
use okno_application::documents::{KEPT, RESULT};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The note of the move by which a case at the authority takes over an original that has never left the centre.
pub(super) const STILL_TO_SEND: &str = "Оригинал остался в МФЦ, его нужно дослать";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Item {
    Result,
    Document(u32),
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Holder {
    /// The case's holding office, or its courier.
    Centre,
    Authority,
    /// The authority keeps it for good.
    Kept,
    Recipient,
    /// The case with this id lists the same paper, and accounts for it.
    Case(String),
    Lost,
    /// The case closed below feature level 11 without a hand-out at the desk.
    Unknown,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    pub items: Vec<Item>,
    pub to: Holder,
    /// Who took the papers, or what happened to them.
    pub note: String,
    pub stamp: Stamp,
    /// The step that caused the move, or else the case's last step.
    pub step: u32,
    pub cause: Cause,
    /// For a reference to another case, the number of the paper's row there. It is 0 below feature level 12.
    #[serde(default, with = "Since::<12>", skip_serializing_if = "Since::<12>::is_absent")]
    pub twin: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// The move ends with its step's revocation.
    Step,
    /// A register or another command implied it.
    Implied,
    /// A clerk recorded it, and can print its act.
    Clerk,
}

/// The originals that a hand-out returns.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticks {
    pub returned: Vec<u32>,
    /// True if the authority has kept the others. Otherwise the centre still owes them.
    pub rest_kept: bool,
    /// True if the others have not come back from the authority yet.
    #[serde(default, with = "Since::<12>", skip_serializing_if = "Since::<12>::is_absent")]
    pub rest_awaited: bool,
}

impl Document {
    pub(crate) fn is_paper(&self) -> bool {
        self.handling != DocumentHandling::Shown && self.added_by.kind == "operator" && self.kind != RESULT
    }

    /// Returns true for an original that the applicant has left and must get back.
    pub fn is_returnable(&self) -> bool {
        self.is_paper() && self.form == DocumentForm::Original && !KEPT.contains(&self.kind.as_str())
    }
}

impl Case {
    /// Returns the step of the decision in force.
    pub(crate) fn decision(&self) -> Option<&StepRecord> {
        self.history().rfind(|record| record.step.result_details().is_some())
    }

    /// Returns the last sending, unless a channel took the set and left its paper behind.
    pub(crate) fn paper_sending(&self) -> Option<&StepRecord> {
        self.sending_step().filter(|record| !matches!(&record.step, Step::SendToAuthority { register_number } if self.exchanges().any(|one| one.channel == *register_number)))
    }

    /// Returns who holds the case's set.
    pub fn set_holder(&self) -> Holder {
        let is_out = match self.placement().map(|own| (own.purpose, own.stands)) {
            Some((_, LineStatus::Returned) | (Purpose::Sets, LineStatus::Out)) => true,
            _ if self.paper_sending().is_none() => false,
            _ if self.route() == Route::IssuedByAuthority && self.decision().is_some() => {
                let mut since_sending = self
                    .history()
                    .rev()
                    .map(|record| record.step.kind())
                    .take_while(|kind| *kind != StepKind::SendToAuthority);
                since_sending.all(|kind| kind != StepKind::ReturnForCorrection)
            }
            _ => self.is_at_authority() && self.sent_on().is_none(),
        };
        if is_out { Holder::Authority } else { Holder::Centre }
    }

    pub(super) fn is_late(&self, document: &Document) -> bool {
        self.paper_sending().is_some_and(|sent| sent.number == 0 || document.added_ms > sent.stamp.at_ms)
    }

    /// Returns true for a paper that the service never puts into a set.
    pub(super) fn stays_in_office(&self, item: Item, catalogue: Dated<'_>) -> bool {
        let kind = self.document_of(item).and_then(|one| self.service(catalogue)?.document(&one.kind));
        kind.is_some_and(|kind| kind.set == InSet::Never)
    }

    pub fn document_of(&self, item: Item) -> Option<&Document> {
        if let Item::Document(number) = item { get(&self.documents, number).map(|one| &**one) } else { None }
    }

    /// Returns a paper's moves, without those of revoked steps.
    pub(super) fn moves_in_force(&self, item: Item) -> impl DoubleEndedIterator<Item = &Move> {
        self.ledger().moves.iter().filter(move |one| {
            one.items.contains(&item) && (one.cause != Cause::Step || get(&self.steps, one.step).is_some())
        })
    }

    /// Returns a paper's latest move in force.
    pub fn last_move(&self, item: Item) -> Option<&Move> {
        self.moves_in_force(item).next_back()
    }

    /// Returns who holds a paper, or `None` if the case has no such paper. A further copy counts until the authority has decided.
    pub fn holder(&self, item: Item) -> Option<Holder> {
        let document = self.document_of(item);
        let exists = match item {
            Item::Document(_) => document.is_some_and(|one| {
                one.is_returnable() || self.is_at_authority() && one.is_paper() && self.is_late(one)
            }),
            Item::Result if self.is_withdrawn() || self.route() == Route::IssuedByAuthority => false,
            Item::Result => self.decision().is_some() || self.note(Topic::Misprint).is_some(),
        };
        exists.then_some(())?;
        let is_with_set = || {
            self.decision().is_some() && self.state().is_over()
                || document.is_none_or(|one| !self.is_late(one))
        };
        Some(
            match (self.last_move(item), self.steps().find(|record| record.step.kind() == StepKind::Issue)) {
                (Some(last), _) => last.to.clone(),
                (_, Some(issue)) if item == Item::Result || !issue.is_download() => Holder::Recipient,
                _ if self.is_withdrawn() && self.root.due.is_none() => Holder::Recipient,
                _ if self.set_holder() == Holder::Authority && is_with_set() => Holder::Authority,
                _ if is_done(self.state()) => Holder::Unknown,
                _ => Holder::Centre,
            },
        )
    }

    pub fn papers(&self) -> impl Iterator<Item = (Item, Holder)> {
        let items = [Item::Result].into_iter().chain(self.documents().map(|one| Item::Document(one.number)));
        items.filter_map(|item| Some((item, self.holder(item)?)))
    }

    /// Returns true if the case has ended, and the centre must still get this paper to its owner.
    pub fn is_owed(&self, item: Item) -> bool {
        let is_uncollected =
            || self.decision().is_some() && self.steps().all(|record| record.step.kind() != StepKind::Issue);
        self.state().is_over()
            && match self.holder(item) {
                Some(Holder::Centre) => {
                    item != Item::Result
                        || self.state() == State::Unclaimed
                            && self.last_move(item).is_some_and(|last| last.cause == Cause::Clerk)
                }
                Some(Holder::Authority) => {
                    self.is_withdrawn() || !is_uncollected() || self.note(Topic::Recall).is_some()
                }
                _ => false,
            }
    }

    /// Returns true for a misprinted result or a further paper that has yet to go to the authority.
    pub fn must_follow(&self, item: Item) -> bool {
        self.is_at_authority()
            && self.holder(item) == Some(Holder::Centre)
            && self.document_of(item).is_none_or(|one| match self.last_move(item) {
                Some(last) => last.cause == Cause::Implied && last.note == STILL_TO_SEND,
                None => self.is_late(one),
            })
    }

    /// Returns true if the authority must send papers back.
    pub fn is_recalled(&self) -> bool {
        // An imported case lists no papers, so its whole set is awaited until a clerk archives the case.
        let has_unlisted_set = self.imported.is_some()
            && self.state() == State::Withdrawn
            && self.paper_sending().is_some_and(|sent| {
                self.history()
                    .skip_while(|one| *one != sent)
                    .all(|one| one.step.kind() != StepKind::ReturnForCorrection)
            })
            && self.decision().is_none()
            && self.placement().is_none();
        self.note(Topic::Recall).is_some()
            || has_unlisted_set
            || self.is_withdrawn() && self.set_holder() == Holder::Authority
            || self.state().is_over()
                && self.papers().any(|(item, holder)| holder == Holder::Authority && self.is_owed(item))
    }

    /// Returns the originals that went back with a hand-out.
    pub fn returned_with(&self, record: &StepRecord) -> impl Iterator<Item = &Document> {
        let is_its = move |item| {
            self.last_move(item).map_or(record.step.kind() == StepKind::Issue, |last| {
                (last.cause, last.step) == (Cause::Step, record.number)
            })
        };
        self.papers()
            .filter(move |(item, holder)| *holder == Holder::Recipient && is_its(*item))
            .filter_map(|(item, _)| self.document_of(item))
    }

    /// Returns the moves that the state `after` needs, so that each paper is where the decision has left it.
    pub(crate) fn implied_moves(
        &self,
        after: &Self,
        command: Option<&case::Command>,
        context: &Context<'_>,
    ) -> Vec<Event> {
        use Holder::{Authority, Centre};
        let own = if let Some(case::Command::Ledger(own)) = command { Some(&**own) } else { None };
        let is_explicit = own.is_some_and(|own| {
            !matches!(
                own,
                Command::Step { .. }
                    | Command::ConfirmDelivery { .. }
                    | Command::Arrive(_)
                    | Command::LeaveBehind { .. }
            )
        });
        let is_unchanged =
            after.root.steps_last == self.root.steps_last && after.placement() == self.placement();
        // A revocation says that nothing has moved, and a visitor who is turned away keeps their papers.
        if is_unchanged
            || after.revoked.len() > self.revoked.len() && !is_explicit
            || after.root.due.is_none()
            || mutants::is_active(Fault::ForgetPapers)
        {
            return Vec::new();
        }
        let new = Vec::from_iter(
            after.steps().filter(|record| record.number > self.root.steps_last && !is_explicit),
        );
        let (has, ticks) = (
            |kind| new.iter().any(|record| record.step.kind() == kind),
            if let Some(Command::Step { ticks, .. }) = own { ticks.as_ref() } else { None },
        );
        let is_at_desk = after.route() != Route::IssuedByAuthority
            && new.iter().any(|record| record.step.kind().hands_out() && !record.is_download());
        let (is_remote, way) =
            (matches!(command, Some(case::Command::Authority(_))), (self.set_holder(), after.set_holder()));
        let is_decided = has(StepKind::ReceiveResult) || has(StepKind::ReceiveRefusal);
        let comes_back = !is_remote
            && way.1 == Centre
            && (is_decided || way.0 == Authority && after.is_withdrawn() == self.is_withdrawn());
        let mut moved = BTreeMap::<Holder, Vec<Item>>::new();
        for (item, read) in after.papers() {
            let (document, last) = (after.document_of(item), self.last_move(item));
            let stays = after.stays_in_office(item, context.dated());
            let is_missed = last
                .zip(self.decision())
                .is_some_and(|(last, decision)| last.cause == Cause::Clerk && last.step >= decision.number);
            let to = match self.holder(item) {
                _ if after.ledger().moves[self.ledger().moves.len()..]
                    .iter()
                    .any(|one| one.items.contains(&item)) =>
                {
                    continue;
                }
                None if is_remote && way.0 == Authority => Authority,
                None => continue,
                Some(holder) if is_explicit => holder,
                Some(_) if item == Item::Result && has(StepKind::Issue) => Holder::Recipient,
                Some(_) if item == Item::Result && is_decided && comes_back => Centre,
                Some(_) if item == Item::Result && is_decided && is_remote => Authority,
                Some(Centre) if is_at_desk && let Some(document) = document => match ticks {
                    Some(ticks) if ticks.returned.contains(&document.number) => Holder::Recipient,
                    Some(ticks) if ticks.rest_kept => Holder::Kept,
                    Some(ticks) if ticks.rest_awaited => Authority,
                    None if has(StepKind::Issue) => Holder::Recipient,
                    _ => Centre,
                },
                Some(Authority) if has(StepKind::Issue) && way.0 == Authority => Holder::Recipient,
                Some(Authority) if comes_back || has(StepKind::MakeReady) && !is_missed => Centre,
                Some(Centre) if way == (Centre, Authority) && !stays => Authority,
                Some(holder) => holder,
            };
            if to != read {
                moved.entry(to).or_default().push(item);
            }
        }
        let (step, cause) = new
            .first()
            .map_or((after.root.steps_last, Cause::Implied), |record| (record.number, Cause::Step));
        let stamp =
            new.first().map_or_else(|| stamp(after.holding_office(), context), |record| record.stamp.clone());
        moved
            .into_iter()
            .map(|(to, items)| {
                Entry::Moved(Move {
                    items,
                    to,
                    note: String::new(),
                    stamp: stamp.clone(),
                    step,
                    cause,
                    twin: 0,
                })
                .into()
            })
            .collect()
    }
}
