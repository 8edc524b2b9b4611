//! A case's ledger, the part `ledger:0001`: payments, moves of papers and the subjects of requests (ADR 0030).
//!
//! Each fact has one reader, which also answers for a case without a ledger. A replay never adopts an office's entries: it decides
//! their commands again, and the gate derives the rest.

pub mod claims;
pub mod custody;
pub mod money;
mod moves;
mod originals;
pub mod plans;
pub mod rehearsal;
pub mod results;
pub mod subject;
mod twins;

use crate::{
    case::{
        self, Case, Event, Reply, Step, StepKind,
        basis::{FormerBasis, LateChanges},
        check,
        copies::payment_key,
        decide::{done, known},
        todo::{Closable, Closed, Queued},
    },
    catalogue::{Dated, Term},
    entity::{Context, Decision, Refusal},
    level,
    people::applicant_key,
    refusal::{CASE_LIMIT, refuse},
    rows::ApplicantKey,
    since::Since,
    transfer::AuthorityResponse,
    validators::expect_line,
};
use claims::{Claim, Verdict};
use custody::{Holder, Item, Move, Ticks};
use money::{Money, Payment, PaymentChange};
use okno_application::receipts::receipts;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// The number of moves and notes after which staff can add no further one.
const ENTRIES_MAX: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Sets one payment. The reply is [`Reply::FeeRecorded`].
    Pay(PaymentChange),
    /// Cancels the application for a refund that has this print number.
    CancelRefund { print: u32 },
    /// Sets the shares that an annulled case gives to the case `to`.
    Give { to: String, shares: Vec<Payment> },
    /// Sets the shares that a draft takes from the annulled case `from`.
    Take {
        from: String,
        shares: Vec<Payment>,
        #[serde(with = "Since::<12>")]
        has_other_payer: bool,
    },
    /// Records who holds some papers now. `seen` is the number of moves that the caller knew, and `twin` is as in [`Move`].
    Move {
        items: Vec<Item>,
        to: Holder,
        note: String,
        seen: Option<u32>,
        #[serde(default, with = "Since::<12>", skip_serializing_if = "Since::<12>::is_absent")]
        twin: u32,
    },
    /// Asks the authority to send back the papers that it holds.
    Recall { reason: String },
    /// Takes the decision out of force, so that the authority corrects its result within the term.
    ReturnResult { reason: String, term: Term },
    /// Takes a step, with the originals that a hand-out returns, or with what a suspension needs. The reply is [`Reply::Advanced`].
    Step { step: Step, ticks: Option<Ticks>, needed: String },
    /// Records the verdicts on claims. Issued by nodes. The reply is [`Reply::Judged`].
    Judge(Vec<Verdict>),
    /// A void case gives up so much of a payment to cases that are granted it, unless it has applied for other refunds than these. Issued by nodes.
    Yield { reference: String, applied: u64, kopecks: u64 },
    /// Has a disputed payment judged again, or lets a head grant it. The reply is [`Reply::Judged`].
    SettleDispute { reference: String, overrule: bool },
    /// Sets the result documents that belong to the decision in force.
    NameResult { documents: Vec<u32> },
    /// An outside system has delivered these documents to a party.
    ConfirmDelivery { party: u32, documents: Vec<u32> },
    /// A head lets the case go on without a required request that cannot be sent.
    WaiveRequest { kind: String, reason: String },
    /// Ends a task that leaves no other trace, with a note on what was done. `seen` is the occasion that the caller has read.
    CloseTask { task: Closable, note: String, seen: Option<u32> },
    /// The folder has come from the authority, and no register awaits it.
    Arrive(AuthorityResponse),
    /// The folder has never left, although this register was handed over with it.
    LeaveBehind { transfer: String },
    /// Removes the scans of a print's signed paper. The reply is [`Reply::Printed`].
    DiscardSigned { print: u32, reason: String },
}

impl case::Command {
    pub(crate) fn is_arrival(&self) -> bool {
        matches!(self, Self::Ledger(own) if matches!(**own, Command::Arrive(_)))
    }
}

impl From<Command> for case::Command {
    fn from(command: Command) -> Self {
        Self::Ledger(Box::new(command))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Topic {
    /// Why the papers are ordered back.
    Recall,
    /// What the authority must correct in its result.
    Misprint,
    /// What the applicant must do to end a suspension.
    Needed,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    pub topic: Topic,
    /// The number of the case's last step at that time.
    pub step: u32,
    pub text: String,
}

/// A list of cases, which shares the index of applicants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum List {
    /// An office's ended cases with papers that their owners must get back.
    ToReturn,
    /// An office's cases with papers that must follow their set.
    ToSend,
    /// The cases whose papers an authority must send back.
    Recalled,
    Batch,
    /// All cases of a service.
    Service,
    /// The cases that have a request for a channel.
    Channel,
    /// The cases about a cadastral number.
    Object,
    /// The cases of the region with a claim that awaits its verdict.
    Claimed,
    /// An office's cases with a disputed payment that they need.
    Disputed,
    /// The cases whose decision an authority has yet to issue.
    ToIssue,
    /// An office's orders without papers, which end by themselves unless their delivery is confirmed.
    Undelivered,
    /// The cases that continue a case, or have referred to it for an original.
    Linked,
    /// This list and the following ones are an office's queues (`case::todo::Queue`).
    Inbox,
    ToAccept,
    ToCorrect,
    ToPassOn,
    ToDecide,
    ToPrepare,
    ToCall,
    StorageOver,
}

impl List {
    /// Returns the index key for an office, an authority, a batch, a service, a channel, an object or a case.
    pub fn key(self, owner: &str) -> ApplicantKey {
        // A key ignores punctuation and case, which tell codes apart.
        let owner = String::from_iter(owner.bytes().map(|byte| format!("{byte:03}")));
        // `hidden_key` would cut the text, so that long codes shared a list.
        applicant_key(&format!("list{}{owner}", self as u8)).unwrap_or_default().map(|byte| !byte)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Lists {
    /// The index keys of the case's lists, and of its payments after the first.
    pub keys: BTreeSet<ApplicantKey>,
    /// True if the case has ended with papers to return, so that its retention term waits.
    pub owes_papers: bool,
}

/// The digest of an outside system's last submission, the numbers that its documents got, and its key.
pub type Order = ([u8; 16], Vec<u32>, String);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Entry {
    Money(Money),
    Moved(Move),
    Noted(Note),
    Asked(subject::About),
    Submitted(Order),
    Listed(Lists),
    /// The case has its rows for the searches in the region and the lists of authorities from now on.
    Indexed {
        applicants: u32,
    },
    /// The claims on all payments, after those have changed.
    Claims(Vec<Claim>),
    /// One claim has got another standing.
    Judged(Claim),
    /// The answers with this body number were given before a party left.
    AnswersOutdated(u64),
    Decided(results::Decided),
    /// A required request was waived. Only the history keeps the reason.
    Waived {
        kind: String,
        reason: String,
    },
    /// A party has left or has other numbers now, so the waivers and the letters up to this request may be about the earlier ones.
    RequestsOutdated(u32),
    /// The application's data has changed, so what was printed and signed until now is outdated.
    Outdated(FormerBasis),
    /// Only the history keeps the note.
    TaskClosed {
        closed: Closed,
        note: String,
    },
    /// Why a document's scan was removed. It is only for the history.
    ScanDiscarded {
        document: u32,
        reason: String,
    },
    /// The case stands in these queues from now on.
    Queued(Queued),
    /// The scans of this print's signed paper are removed. Only the history keeps the reason.
    SignedDiscarded {
        print: u32,
        reason: String,
    },
    /// A corrected contact cannot get the notices that the choice with this number sent to the former one.
    AddressLost(u32),
    /// The applicant may read the reason of the return with this step number. Releases showed such reasons only to the centre.
    ReturnShown(u32),
    ChangedLate(LateChanges),
}

impl Event {
    /// Returns true for an event that only moves index rows, and follows almost every step. Histories and streams leave it out.
    pub fn is_queueing(&self) -> bool {
        matches!(self, Self::Ledger(entry) if matches!(**entry, Entry::Queued(_)))
    }
}

impl From<Entry> for Event {
    fn from(entry: Entry) -> Self {
        Self::Ledger(Box::new(entry))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Ledger {
    pub money: Money,
    pub moves: Vec<Move>,
    pub notes: Vec<Note>,
    pub subjects: Vec<subject::About>,
    pub order: Option<Order>,
    pub lists: Lists,
    pub indexed: bool,
    #[serde(with = "Since::<12>")]
    pub claims: Vec<Claim>,
    /// The body number of the last answers that were given before a party left, or 0.
    #[serde(with = "Since::<12>")]
    pub outdated_answers: u64,
    #[serde(with = "Since::<12>")]
    pub decided: Option<results::Decided>,
    /// The kinds of the required requests that a head has waived.
    #[serde(with = "Since::<12>")]
    pub waived: Vec<String>,
    /// The number of the last request that was made before a party left or got other numbers.
    #[serde(with = "Since::<12>")]
    pub outdated_requests: u32,
    #[serde(with = "Since::<12>")]
    pub former_bases: Vec<FormerBasis>,
    #[serde(with = "Since::<12>")]
    pub closed: Vec<Closed>,
    #[serde(with = "Since::<12>")]
    pub queued: Queued,
    /// The numbers of the choices of notices that have lost an address to a correction.
    #[serde(with = "Since::<12>")]
    pub lost_addresses: Vec<u32>,
    /// The step number of the last return for correction whose reason the applicant may read, or 0.
    #[serde(with = "Since::<12>")]
    pub shown_return: u32,
    #[serde(with = "Since::<12>")]
    pub late_changes: LateChanges,
}

impl Case {
    pub fn ledger(&self) -> &Ledger {
        static NONE: std::sync::LazyLock<Ledger> = std::sync::LazyLock::new(Ledger::default);
        self.ledger.as_deref().unwrap_or(&NONE)
    }

    pub(crate) fn apply_entry(&mut self, entry: &Entry) {
        let ledger = Arc::make_mut(self.ledger.get_or_insert_default());
        match entry.clone() {
            Entry::Money(money) => ledger.money = money,
            Entry::Moved(moved) => ledger.moves.push(moved),
            Entry::Noted(note) => ledger.notes.push(note),
            Entry::Asked(about) => ledger.subjects.push(about),
            Entry::Submitted(order) => ledger.order = Some(order),
            Entry::Listed(lists) => ledger.lists = lists,
            Entry::Indexed { .. } => ledger.indexed = true,
            Entry::Claims(claims) => ledger.claims = claims,
            Entry::Judged(claim) => {
                match ledger.claims.iter_mut().find(|own| own.reference == claim.reference) {
                    Some(own) => *own = claim,
                    None => ledger.claims.push(claim),
                }
            }
            Entry::AnswersOutdated(number) => ledger.outdated_answers = number,
            Entry::Decided(decided) => ledger.decided = Some(decided),
            Entry::Waived { kind, .. } => ledger.waived.push(kind),
            Entry::ScanDiscarded { .. } => {}
            Entry::SignedDiscarded { print, .. } => self.clear_signed(print),
            Entry::AddressLost(choice) => ledger.lost_addresses.push(choice),
            Entry::ChangedLate(changes) => ledger.late_changes = changes,
            Entry::ReturnShown(step) => ledger.shown_return = step,
            Entry::Queued(queued) => ledger.queued = queued,
            Entry::Outdated(former) => ledger.former_bases.push(former),
            Entry::TaskClosed { closed, .. } => ledger.closed.push(closed),
            Entry::RequestsOutdated(last) => {
                ledger.waived.clear();
                ledger.outdated_requests = last;
            }
        }
    }

    /// Returns the text on a topic, until a later step settles it.
    pub fn note(&self, topic: Topic) -> Option<&str> {
        let note = self.ledger().notes.iter().rfind(|note| note.topic == topic)?;
        let mut later = self.steps().filter(|record| record.number > note.step && record.from != record.to);
        let holds = match topic {
            Topic::Misprint => {
                self.is_at_authority() && later.all(|record| record.step.result_details().is_none())
            }
            Topic::Needed => later.next().is_none() && self.state() == case::State::Suspended,
            Topic::Recall => {
                later.next().is_none() && self.papers().any(|(_, holder)| holder == Holder::Authority)
            }
        };
        holds.then_some(&note.text)
    }

    fn expect_room(&self, field: &str, text: &str) -> Result<(), Refusal> {
        if self.ledger().moves.len() + self.ledger().notes.len() >= ENTRIES_MAX {
            return Err(refuse(CASE_LIMIT).with("moves", format!("at most {ENTRIES_MAX}")));
        }
        expect_line(field, text, check::LINE_MAX)
    }

    /// Appends a note, unless its text is empty.
    pub(crate) fn then_note(
        &self,
        decision: &mut Decision<Self>,
        (topic, text): (Topic, &str),
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        if !text.is_empty() {
            self.expect_room(if topic == Topic::Needed { "needed" } else { "reason" }, text)?;
            let step = self.after(decision, context).root.steps_last;
            decision.events.push(Entry::Noted(Note { topic, step, text: text.to_owned() }).into());
        }
        Ok(())
    }

    pub(crate) fn decide_ledger(
        &self,
        command: &Command,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        match command {
            Command::Pay(change) => self.pay(change, context),
            Command::CancelRefund { print } => self.cancel_refund(*print, context),
            Command::Judge(verdicts) => Ok(self.judge(verdicts, context)),
            Command::Yield { reference, applied, kopecks } => {
                self.yield_payment(reference, (*applied, *kopecks), context)
            }
            Command::SettleDispute { reference, overrule } => {
                self.settle_dispute(reference, *overrule, context)
            }
            Command::NameResult { documents } => self.name_result(documents),
            Command::ConfirmDelivery { party, documents } => {
                self.confirm_delivery(*party, documents, context)
            }
            Command::WaiveRequest { kind, reason } => self.waive_request(kind, reason, context),
            Command::CloseTask { task, note, seen } => self.close_task((*task, *seen), note, context),
            Command::DiscardSigned { print, reason } => self.discard_signed(*print, reason),
            Command::Arrive(back) => self.arrive_unlisted(back, context),
            Command::LeaveBehind { transfer } => self.leave_behind(transfer, context),
            Command::Give { to, shares } => self.give(to, shares, context),
            Command::Take { from, shares, has_other_payer } => {
                self.take(from, shares, *has_other_payer, context)
            }
            Command::Move { items, to, note, seen, twin } => {
                self.move_papers(items, (to, *twin), note, *seen, context)
            }
            Command::Recall { reason } => self.recall(reason, context),
            Command::ReturnResult { reason, term } => self.return_result(reason, term, context),
            Command::Step { step, needed, .. } => {
                let mut decision = self.with_upgrade(self.decide_step(step, context)?, context);
                if step.kind() == StepKind::Suspend {
                    self.then_note(&mut decision, (Topic::Needed, needed), context)?;
                }
                Ok(decision)
            }
        }
    }

    pub(crate) fn is_on(&self, list: List, owner: &str) -> bool {
        let keys = &self.ledger().lists.keys;
        !keys.is_empty() && keys.contains(&list.key(owner))
    }

    /// Returns the list on which the case awaits the delivery of its result, with that list's owner.
    fn delivery_list<'a>(&'a self, catalogue: Dated<'a>, level: u32) -> Option<(List, &'a str)> {
        if !level::allows(level, level::DELIVERIES) {
            None
        } else if self.awaits_authoritys_issue() {
            Some((List::ToIssue, &self.service(catalogue)?.authority))
        } else {
            self.is_paperless_order(catalogue).then_some((List::Undelivered, &self.root.office))
        }
    }

    /// Returns the index keys of the payments, apart from the root's row for the text before the first comma.
    fn payment_keys(&self) -> Vec<ApplicantKey> {
        let reference = self.root.fee.as_ref().map_or("", |fee| &fee.reference);
        let payments = self.bound_payments();
        let receipts = payments.iter().flat_map(|payment| receipts(&payment.reference));
        let numbers = receipts.take(money::PAYMENTS_MAX).filter_map(|one| payment_key(one.number()));
        numbers.filter(|key| Some(*key) != payment_key(reference)).collect()
    }

    /// Returns true if the case lacks a list that a lower feature level did not have: of deliveries, a queue, or that of the bare
    /// number of a payment that was typed with words or a date.
    pub fn lacks_list(&self, catalogue: Dated<'_>, level: u32) -> bool {
        let lacks_payment = || self.payment_keys().iter().any(|key| !self.ledger().lists.keys.contains(key));
        self.delivery_list(catalogue, level).is_some_and(|(list, owner)| !self.is_on(list, owner))
            || level::allows(level, level::CLAIMS) && lacks_payment()
            || self.requeue(level).is_some()
    }

    /// Returns the entry that puts the case on the lists on which it belongs.
    pub(crate) fn relist(&self, context: &Context<'_>) -> Option<Event> {
        let (office, batch) = (self.holding_office(), &self.root.details.batch);
        let owes_papers = self.owes_papers();
        let sends = self.is_at_authority() && self.papers().any(|(item, _)| self.must_follow(item));
        let authority = self.service(context.dated()).map_or("", |service| &service.authority);
        let is_sent_back = level::allows(context.level, level::TASKS)
            && self.returned().is_some()
            && self.set_holder() == Holder::Authority;
        let lists = [
            (List::ToReturn, office, owes_papers),
            (List::ToSend, office, sends),
            (List::Recalled, authority, self.is_recalled() || is_sent_back),
            (List::Batch, batch, !batch.is_empty()),
            (List::Object, self.object(), !self.object().is_empty()),
            (List::Disputed, office, self.needs_disputed_payment()),
        ];
        let keys = lists.into_iter().filter(|(_, _, is_on)| *is_on).map(|(list, owner, _)| list.key(owner));
        let keys = keys
            .chain(self.delivery_list(context.dated(), context.level).map(|(list, owner)| list.key(owner)));
        let keys = keys.chain(self.exchanges().map(|exchange| List::Channel.key(&exchange.channel)));
        let keys = keys.chain(self.linked_ids().map(|id| List::Linked.key(id)));
        let lists = Lists { keys: keys.chain(self.payment_keys()).collect(), owes_papers };
        (lists != self.ledger().lists).then(|| Entry::Listed(lists).into())
    }
}

fn nothing() -> Decision<Case> {
    done(Vec::new(), Reply::None)
}
