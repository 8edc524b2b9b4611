//! Originals that several cases list. One of them, the keeper, accounts for the paper, and the others refer to it ([`Holder::Case`]).
//!
//! Whatever changes in one of these cases, [`Case::plan_originals`] asks the same three questions about each paper:
//!
//! 1. **Where is it?** Where the change has put it, or else where its keeper says.
//! 2. **Who keeps it?** The same case, unless that has ended or no longer lists it, and an open case can take it over.
//! 3. **What do the other rows say?** They refer to the keeper, or say that the paper has gone back or is lost.
//!
//! An ended case keeps an old reference, because a change would start its retention term again.

use super::{
    Command as Ledger, Topic,
    custody::{Holder, Item, STILL_TO_SEND},
    moves::conflict,
    plans::Plan,
};
use crate::{
    case::{Case, Command, DocumentHandling, State, StepKind, amend, check::OTHER},
    catalogue::Dated,
    entity::Refusal,
    transfer::{LineStatus, Purpose},
};
use std::cmp::Reverse;

/// The note of a move that repeats what happened to a paper in the case that accounts for it.
const AS_IN_LINKED_CASE: &str = "По связанному делу";

/// Returns true if no set can contain a paper with this holder.
const fn is_gone(holder: &Holder) -> bool {
    matches!(holder, Holder::Recipient | Holder::Lost)
}

/// Returns true if the case with this holder accounts for a paper that the centre or the authority has.
const fn is_held(holder: &Holder) -> bool {
    matches!(holder, Holder::Centre | Holder::Authority | Holder::Kept)
}

/// One case's row for an original.
#[derive(Clone)]
struct Row<'a> {
    /// The case before the change, and after it. They are the same for every case but the changed one.
    case: &'a Case,
    after: &'a Case,
    item: Item,
    holder: Holder,
}

impl<'a> Row<'a> {
    fn of(case: &'a Case, item: Item) -> Option<Self> {
        Some(Self { case, after: case, item, holder: case.holder(item)? })
    }

    const fn number(&self) -> u32 {
        if let Item::Document(number) = self.item { number } else { 0 }
    }

    /// Returns the row's kind after the change, and the name that a clerk has given to a paper of no listed kind.
    fn description(&self) -> Option<(&'a str, &'a str)> {
        let row = self.after.document_of(self.item)?;
        Some((&row.kind, if row.kind == OTHER { &row.note } else { "" }))
    }

    fn is(&self, other: &Self) -> bool {
        self.case.id == other.case.id
    }

    fn refers_to(&self, case: &Case) -> bool {
        matches!(&self.holder, Holder::Case(id) if id == case.id())
    }

    /// Returns false if the change strikes the row out, makes it a copy, erases the case or ends it as a draft.
    fn stays(&self) -> bool {
        let is_turned_away = self.after.is_withdrawn() && self.after.root.due.is_none();
        !is_turned_away && self.after.document_of(self.item).is_some_and(|row| row.is_returnable())
    }

    fn is_open(&self) -> bool {
        self.stays() && self.after.is_open()
    }

    /// Returns true if the case is on a register to its authority, or goes there with this change.
    fn is_leaving(&self) -> bool {
        let is_listed = self
            .after
            .placement()
            .is_some_and(|own| own.purpose == Purpose::Sets && own.stands == LineStatus::Listed);
        is_listed
            || self.case.awaits_transfer()
                && self.after.set_holder() == Holder::Authority
                && self.case.set_holder() == Holder::Centre
    }

    fn has_authority_of(&self, other: &Self, catalogue: Dated<'_>) -> bool {
        let [own, theirs] =
            [self, other].map(|row| row.case.service(catalogue).map(|service| &service.authority));
        own == theirs
    }

    /// Returns when the authority last had the paper from this case, if it ever has.
    fn at_authority_until_ms(&self) -> Option<i64> {
        if matches!(self.holder, Holder::Authority | Holder::Kept) {
            return Some(i64::MAX);
        }
        let moves = Vec::from_iter(self.case.moves_in_force(self.item));
        if let Some(sent) = moves.iter().rposition(|one| matches!(one.to, Holder::Authority | Holder::Kept)) {
            return moves.get(sent + 1).map(|next| next.stamp.at_ms);
        }
        // Without a move of its own, the paper has left and come back with its set.
        let sent = self.case.paper_sending()?;
        let has_left = !self.case.is_late(self.case.document_of(self.item)?)
            && moves.iter().all(|one| one.step >= sent.number);
        let mut later = self.case.steps().filter(|record| record.number > sent.number);
        let back = later.find(|record| {
            record.step.result_details().is_some() || record.step.kind() == StepKind::ReturnForCorrection
        });
        moves
            .first()
            .map(|next| next.stamp.at_ms)
            .into_iter()
            .chain(back.map(|record| record.stamp.at_ms))
            .min()
            .filter(|_| has_left)
    }

    /// Returns true if this case can take over a paper that lies in the keeper's office.
    fn lies_beside(&self, keeper: &Self) -> bool {
        let office = keeper.case.holding_office();
        keeper.case.paper_lies_in(office) && self.after.paper_lies_in(office)
    }

    /// Returns true if this case can take over a paper from where the keeper has it.
    fn can_take(&self, keeper: &Self, catalogue: Dated<'_>) -> bool {
        match keeper.holder {
            Holder::Centre => self.lies_beside(keeper),
            Holder::Authority => {
                (self.after.set_holder() == Holder::Authority || self.is_leaving())
                    && self.has_authority_of(keeper, catalogue)
            }
            _ => false,
        }
    }

    fn moved(&self, to: Holder, note: &str, twin: u32) -> Option<(String, Command)> {
        let (items, note) = (vec![self.item], note.to_owned());
        (self.holder != to).then(|| self.case.order(Ledger::Move { items, to, note, seen: None, twin }))
    }

    fn referring_to(&self, keeper: &Self) -> Option<(String, Command)> {
        self.moved(Holder::Case(keeper.case.id.to_string()), "", keeper.number())
    }
}

/// All rows of one original, while one of their cases changes.
struct Paper<'a> {
    own: Row<'a>,
    others: Vec<Row<'a>>,
    catalogue: Dated<'a>,
}

impl<'a> Paper<'a> {
    fn of(
        before: &'a Case,
        after: &'a Case,
        item: Item,
        linked: &'a [Case],
        catalogue: Dated<'a>,
    ) -> Option<Self> {
        let own = Row { after, ..Row::of(before, item)? };
        let twins = before.twins_among(item, linked, catalogue);
        let mut others = Vec::from_iter(twins.into_iter().filter_map(|(case, item)| Row::of(case, item)));
        // A case that was never accepted has not taken the paper, unless a joint acceptance has made it the keeper in advance.
        let all = [&others[..], std::slice::from_ref(&own)].concat();
        others.retain(|row| row.case.root.due.is_some() || all.iter().any(|one| one.refers_to(row.case)));
        let is_used = after.root.due.is_some() || all.iter().any(|one| one.refers_to(before));
        let is_shared = !others.is_empty() || matches!(own.holder, Holder::Case(_));
        (is_shared && (is_used || before.root.due.is_some())).then_some(Self { own, others, catalogue })
    }

    fn rows(&self) -> impl Iterator<Item = &Row<'a>> + Clone {
        [&self.own].into_iter().chain(&self.others)
    }

    fn is_accepted_now(&self) -> bool {
        self.own.case.state() == State::Draft && self.own.stays()
    }

    /// Returns the changed case's row afterwards, if the change has moved the paper.
    fn news(&self) -> Option<Row<'a>> {
        // A correction says that the paper was only shown, so the applicant has had it all along.
        let row = self.own.after.document_of(self.own.item);
        if self.own.holder == Holder::Centre && row.is_some_and(|row| row.handling == DocumentHandling::Shown)
        {
            return Some(Row { holder: Holder::Recipient, ..self.own.clone() });
        }
        let holder = self.own.after.holder(self.own.item).filter(|_| self.own.stays())?;
        let is_news = holder != self.own.holder && (is_held(&holder) || is_gone(&holder));
        // A row that was entered separately, or copied, knows less than one whose paper has gone to the authority.
        let is_elsewhere = (self.own.is_leaving() || self.is_accepted_now())
            && self.others.iter().any(|row| matches!(row.holder, Holder::Authority | Holder::Kept));
        // A service on the spot returns its papers as it is accepted, but not one that an open case counts on.
        let is_in_use =
            self.is_accepted_now() && self.others.iter().any(|row| row.is_open() && !is_gone(&row.holder));
        (is_news && !is_elsewhere && !is_in_use).then(|| Row { holder, ..self.own.clone() })
    }

    /// Returns the row that knows where the paper is. Rows disagree only if they were entered separately, or if their cases have ended.
    fn best_informed(&self) -> Option<&Row<'a>> {
        // A draft's row is only a copy of the others, until an accepted case refers to it.
        let is_accepted = |row: &&Row<'_>| row.case.root.due.is_some();
        let is_copy = |row: &Row<'_>| {
            !is_accepted(&row) && !self.rows().filter(is_accepted).any(|one| one.refers_to(row.case))
        };
        let rows = self.rows().filter(|row| !(row.is(&self.own) && is_copy(row)));
        rows.filter(|row| is_held(&row.holder) || is_gone(&row.holder)).max_by_key(|row| {
            let is_keeper = is_held(&row.holder);
            (
                !is_copy(row),
                is_keeper,
                matches!(row.holder, Holder::Authority | Holder::Kept),
                is_keeper && self.rows().any(|one| one.refers_to(row.case)),
                is_keeper && row.case.is_open(),
                is_keeper && row.is_leaving(),
                row.case.last_move(row.item).map(|last| last.stamp.at_ms),
                Reverse(row.case.root.due.as_ref().map(|due| due.accepted_ms)),
            )
        })
    }

    /// Returns the case that takes a paper over from its keeper. One that has yet to send it goes first.
    fn heir_of(&self, keeper: &Row<'a>) -> Option<&Row<'a>> {
        let last_step = keeper.after.steps().last();
        let has_left_desk = keeper.case.is_open()
            && last_step.is_some_and(|last| last.step.kind().hands_out() && !last.is_download());
        // At the desk, a clerk has said what happens to the originals.
        if keeper.is_open() || keeper.stays() && has_left_desk {
            return None;
        }
        // The paper must come back to the case that has asked for it.
        if keeper.stays() && keeper.holder == Holder::Authority && keeper.case.note(Topic::Recall).is_some() {
            return None;
        }
        // A case that had ended before keeps the paper until somebody fetches it: for a case that joins, or that leaves for the authority.
        let joins = self.is_accepted_now() || !self.own.case.is_open() && self.own.is_open();
        if !keeper.case.is_open() && keeper.stays() && !joins && !self.own.is_leaving() {
            return None;
        }
        let others = self.rows().filter(|row| !row.is(keeper) && row.stays());
        let able = others.clone().filter(|row| row.is_open() && row.can_take(keeper, self.catalogue));
        let heir = able.min_by_key(|row| {
            // A draft is among the rows if a joint acceptance has chosen it as the keeper.
            let is_chosen = row.after.state() == State::Draft;
            (
                !is_chosen,
                !row.is_leaving(),
                !row.after.awaits_transfer(),
                row.after.set_holder() != keeper.holder,
            )
        });
        // Somebody must go on accounting for a paper that its keeper forgets.
        heir.or_else(|| others.filter(|_| !keeper.stays()).min_by_key(|row| !row.is_open()))
    }

    /// Returns true if this case has gone to its authority on paper, and that authority has not had the original since.
    fn is_missed_by(&self, row: &Row<'a>) -> bool {
        let mut same_authority = self.rows().filter(|one| one.has_authority_of(row, self.catalogue));
        row.case.is_at_authority()
            && !row.case.stays_in_office(row.item, self.catalogue)
            && row.case.paper_sending().is_some_and(|sent| {
                same_authority.all(|one| one.at_authority_until_ms() < Some(sent.stamp.at_ms))
            })
    }

    fn plan(&self) -> Result<Plan, Refusal> {
        let (own, news) = (&self.own, self.news());
        let Some(known) = news.as_ref().or_else(|| self.best_informed()) else {
            // The keeper was erased while this case had ended.
            let is_reopened = !own.case.is_open() && own.is_open();
            let is_dangling = is_reopened && matches!(own.holder, Holder::Case(_));
            return Ok(Plan::from_iter(own.moved(Holder::Unknown, "", 0).filter(|_| is_dangling)));
        };
        // A service on the spot is accepted and handed out at once, so its own news says nothing about what it was given.
        let given = self.best_informed().filter(|_| self.is_accepted_now()).map(|row| &row.holder);
        if given.is_some_and(|holder| !matches!(holder, Holder::Centre | Holder::Authority))
            && own.case.moved_from().is_some()
        {
            return conflict(
                "По аннулированному делу оригиналы уже возвращены, утрачены или остались в ведомстве. Уберите их на шаге «Документы». Если их принесли снова, запишите в том деле «Поступили в МФЦ»",
                "Some of the annulled case's originals are returned, lost or kept by the authority: leave them out, or record their arrival there",
            );
        }
        // The applicant has brought the paper again for a later case of the batch.
        if given.is_some_and(is_gone) && news.is_none() {
            let open = self.others.iter().filter(|row| row.is_open());
            return Ok(open.filter_map(|row| row.referring_to(own)).collect());
        }
        let heir = self.heir_of(known).filter(|_| news.is_none() && is_held(&known.holder));
        let keeper = heir.unwrap_or(known);
        let mut plan = Plan::from_iter(heir.and_then(|heir| {
            let must_follow = known.holder == Holder::Centre && self.is_missed_by(heir);
            heir.moved(known.holder.clone(), if must_follow { STILL_TO_SEND } else { "" }, 0)
        }));
        // A reference to a row that goes must be replaced even in an ended case. An erasure spares those of a paper that is gone.
        let ends_references = !own.stays() && (own.after.erased.is_none() || is_held(&known.holder));
        for row in self.rows().filter(|row| !row.is(keeper) && row.stays()) {
            if row.is_open() || is_held(&row.holder) || ends_references && row.refers_to(own.case) {
                plan.extend(if is_held(&known.holder) {
                    row.referring_to(keeper)
                } else {
                    row.moved(known.holder.clone(), AS_IN_LINKED_CASE, 0)
                });
            }
        }
        Ok(plan)
    }

    /// Plans that the open cases' rows get the number that a clerk has corrected in this one, because one paper has one number.
    /// A correction of the parties reaches those cases by itself. A row that now describes another paper keeps its number to itself.
    fn plan_number(&self) -> Plan {
        let own = &self.own;
        let number = |case: &'a Case, item| case.document_of(item).map(|row| &row.reference);
        let is_corrected = own.stays()
            && number(own.case, own.item) != number(own.after, own.item)
            && own.case.applicants == own.after.applicants;
        let reference = number(own.after, own.item);
        let behind = self
            .others
            .iter()
            .filter(|row| is_corrected && row.is_open() && number(row.case, row.item) != reference);
        let corrections = behind.filter(|row| row.description() == own.description()).map(|row| {
            let edit = amend::DocumentEdit { reference: reference.cloned(), ..Default::default() };
            let action = amend::Action::CorrectDocument { document: row.number(), edit };
            row.case.order(Command::Amend(Box::new(amend::Request {
                action,
                reason: AS_IN_LINKED_CASE.to_owned(),
            })))
        });
        corrections.collect()
    }

    /// Returns an open case that needs the paper which the changed case, after its end, gives back to the applicant.
    fn needed_by(&self) -> impl Iterator<Item = &'a Case> {
        let is_returned = !self.own.case.is_open()
            && self.own.holder == Holder::Centre
            && self.news().is_some_and(|row| row.holder == Holder::Recipient);
        let referring =
            self.others.iter().filter(move |row| is_returned && matches!(row.holder, Holder::Case(_)));
        referring.filter(move |row| row.case.awaits_transfer() || self.is_missed_by(row)).map(|row| row.case)
    }
}

impl Case {
    fn originals(&self) -> impl Iterator<Item = Item> {
        self.documents().filter(|row| row.is_returnable()).map(|row| Item::Document(row.number))
    }

    /// Returns true if the change to `after` may concern an original that cases share.
    pub(super) fn moves_shared_original(&self, after: &Self) -> bool {
        self.has_linked_cases()
            && (self.is_open() != after.is_open()
                || self.set_holder() != after.set_holder()
                || self.originals().ne(after.originals())
                || self.originals().any(|item| {
                    self.holder(item) != after.holder(item)
                        || self.document_of(item) != after.document_of(item)
                }))
    }

    /// Plans that all cases agree on where this one's originals are once it has changed to `after`. `can_reach` says whether the
    /// caller can work on a case, which a refusal may then send them to.
    pub(super) fn plan_originals(
        &self,
        after: &Self,
        linked: &[Self],
        catalogue: Dated<'_>,
        can_reach: impl Fn(&Self) -> bool,
    ) -> Result<Plan, Refusal> {
        let mut plan = Plan::new();
        for paper in self.originals().filter_map(|item| Paper::of(self, after, item, linked, catalogue)) {
            if let Some(other) = paper.needed_by().find(|other| can_reach(other)) {
                let number = other.root.number.map(|number| number.to_string()).unwrap_or_default();
                let (mark, act) = if other.is_at_authority() {
                    ("Переданы в ведомство", "its sending to the authority")
                } else {
                    ("Поступили в МФЦ", "its arrival")
                };
                return conflict(
                    &format!(
                        "Один из этих оригиналов нужен делу {number}. Отметьте в нём «{mark}», и оригинал перейдёт туда"
                    ),
                    &format!(
                        "Case {number} needs one of these originals: record {act} there, and it passes to that case"
                    ),
                );
            }
            plan.extend(paper.plan()?);
            plan.extend(paper.plan_number());
        }
        Ok(plan)
    }

    fn rows_with<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (Row<'a>, Row<'a>)> {
        let pairs = self.twins_in(other, None).into_iter();
        pairs.filter_map(|(own, twin)| Row::of(self, own).zip(Row::of(other, twin)))
    }

    /// Plans that a draft which is accepted together with this one refers to it for their originals.
    pub(super) fn plan_keeping_for(&self, draft: &Self) -> Plan {
        self.rows_with(draft).filter_map(|(own, twin)| twin.referring_to(&own)).collect()
    }

    /// Returns true if the other case accounts for this one's original, which lies in the centre.
    pub(super) fn has_original_in(&self, item: Item, other: &Self) -> bool {
        self.rows_with(other).any(|(own, twin)| own.item == item && twin.holder == Holder::Centre)
    }

    /// Plans that another case, which is handed out together with this one, takes over the originals that lie at the desk.
    pub(super) fn pass_originals(&self, to: &Self) -> Plan {
        let at_desk =
            self.rows_with(to).filter(|(own, twin)| own.holder == Holder::Centre && twin.lies_beside(own));
        at_desk
            .flat_map(|(own, twin)| [twin.moved(Holder::Centre, "", 0), own.referring_to(&twin)])
            .flatten()
            .collect()
    }
}
