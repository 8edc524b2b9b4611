//! What must hold of an office that works on without its line (R-R8, R-R10). A ledger of what callers were told, against what
//! the cluster's commits did and what it holds in the end.
//!
//! Everything that a caller asks for has a mark that no other request to its entity has: a document's reference, a step's
//! note, a ticket's number. So the ledger needs no rule of the domain.

use crate::{
    breaches::{Breach, Breaches},
    invariants::Invariant,
};
use std::collections::{BTreeMap, BTreeSet};

#[cfg(test)]
mod tests;

/// From the broken line to the next answer in the office, milliseconds.
pub const GOES_ON_MS: u64 = 3_000;

pub type RequestId = u128;

/// What a request leaves behind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leaves {
    /// An opening, a document or a step of a case. Only these are taken from a machine that was given up.
    Paper,
    /// Its mark is known from the answer.
    Ticket,
    /// The end of a visit.
    Visit,
    Booking,
    /// A text that takes the place of the one before.
    Draft,
    Session,
    /// Nothing that is followed.
    Nothing,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Answer {
    /// By the cluster, or by the machine of this generation.
    Done(Option<u64>),
    Refused,
}

#[derive(Debug, Clone)]
struct Request {
    leaves: Leaves,
    entity: String,
    mark: String,
    /// It was sent towards the cluster.
    passed: bool,
    /// Generations that were asked to decide it alone.
    decided: BTreeSet<u64>,
    /// The first of them was given up by then.
    fenced: bool,
    answer: Option<Answer>,
    /// Requests that had been done when it was asked, and when it was done itself.
    span: (usize, usize),
    /// The time that the office showed for it.
    shown_ms: Option<i64>,
}

impl Request {
    /// Two sides may have decided it, neither knowing of the other.
    fn crossed(&self) -> bool {
        usize::from(self.passed) + self.decided.len() > 1
    }

    fn key(&self) -> (String, String) {
        (self.entity.clone(), self.mark.clone())
    }
}

/// What stands on a receipt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Receipt {
    pub number: Option<String>,
    pub accepted_ms: i64,
    pub deadline: String,
}

/// A case as the cluster holds it.
#[derive(Debug, Clone, Default)]
pub struct HeldCase {
    /// Each with the time at which it was made.
    pub marks: Vec<(String, i64)>,
    pub number: Option<String>,
    pub receipt: Option<Receipt>,
}

/// A ticket that is not over.
#[derive(Debug, Clone)]
pub struct HeldTicket {
    pub mark: String,
    /// The mark begins with it.
    pub day: String,
    /// Where it is called or served.
    pub window: Option<String>,
}

/// A booking whose visitor is expected.
#[derive(Debug, Clone)]
pub struct HeldBooking {
    pub mark: String,
    pub slot: String,
}

/// What the cluster holds in the end. Cases and drafts are named as their entities.
#[derive(Debug, Clone, Default)]
pub struct Held {
    /// Of all offices.
    pub cases: BTreeMap<String, HeldCase>,
    pub tickets: Vec<HeldTicket>,
    pub bookings: Vec<HeldBooking>,
    pub drafts: BTreeMap<String, String>,
}

impl Held {
    /// When a case got a request's mark, as often as it has it.
    fn times_of<'a>(&'a self, request: &'a Request) -> impl Iterator<Item = i64> + 'a {
        let marks = self.cases.get(&request.entity).into_iter().flat_map(|case| &case.marks);
        marks.filter(|(mark, _)| *mark == request.mark).map(|(_, at_ms)| *at_ms)
    }
}

/// What was judged: it shows whether runs reach what they are there for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Facts {
    pub runs: u64,
    /// Requests done by the cluster, and by a machine alone; those of both that had reached two sides.
    pub linked: u64,
    pub alone: u64,
    pub crossed: u64,
    /// Receipts, and those of them that were given alone.
    pub receipts: u64,
    pub receipts_alone: u64,
    pub tickets_alone: u64,
    pub tasks: u64,
    pub reunions: u64,
    /// Papers of machines that were given up.
    pub admitted: u64,
    /// Answers that somebody waited for behind a broken line, and the longest wait in milliseconds.
    pub waits: u64,
    pub wait_max_ms: u64,
}

impl Facts {
    pub fn add(&mut self, other: &Self) {
        self.runs += other.runs;
        self.linked += other.linked;
        self.alone += other.alone;
        self.crossed += other.crossed;
        self.receipts += other.receipts;
        self.receipts_alone += other.receipts_alone;
        self.tickets_alone += other.tickets_alone;
        self.tasks += other.tasks;
        self.reunions += other.reunions;
        self.admitted += other.admitted;
        self.waits += other.waits;
        self.wait_max_ms = self.wait_max_ms.max(other.wait_max_ms);
    }
}

/// See the module.
#[derive(Debug, Default)]
pub struct Ledger {
    requests: BTreeMap<RequestId, Request>,
    /// Those that were done, in the order of their answers.
    done: Vec<RequestId>,
    receipts: Vec<(RequestId, Receipt)>,
    /// Entity and mark → how many marks had come to the cluster before it.
    arrived: BTreeMap<(String, String), usize>,
    /// How often each visit has ended there.
    served: BTreeMap<String, usize>,
    /// Requests that a task names, and whether they are in force all the same.
    tasks: BTreeMap<RequestId, bool>,
    /// Generations that were given up at some time, and those that are not admitted now.
    given_up: BTreeSet<u64>,
    fenced: BTreeSet<u64>,
    impatient: bool,
    clock_wrong: bool,
    facts: Facts,
    breaches: Breaches,
}

impl Ledger {
    pub fn asked(&mut self, id: RequestId, leaves: Leaves, entity: String, mark: String) {
        let (decided, span) = (BTreeSet::new(), (self.done.len(), usize::MAX));
        let request = Request {
            leaves,
            entity,
            mark,
            passed: false,
            decided,
            fenced: false,
            answer: None,
            span,
            shown_ms: None,
        };
        self.requests.insert(id, request);
    }

    /// A request sets out for the cluster.
    pub fn passed(&mut self, id: RequestId) {
        self.requests.entry(id).and_modify(|request| request.passed = true);
    }

    /// A machine that is alone is given a request.
    pub fn decides(&mut self, id: RequestId, generation: u64) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        request.fenced |= request.decided.is_empty() && self.fenced.contains(&generation);
        request.decided.insert(generation);
    }

    pub fn refused(&mut self, id: RequestId) {
        self.requests.entry(id).and_modify(|request| request.answer = Some(Answer::Refused));
    }

    /// A caller is told that it is done. `alone`: the generation that says so without the cluster. `mark`: if only the answer has it.
    pub fn done(&mut self, id: RequestId, alone: Option<u64>, mark: Option<String>) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        request.answer = Some(Answer::Done(alone));
        if let Some(mark) = mark {
            request.mark = mark;
        }
        request.span.1 = self.done.len();
        self.done.push(id);
        self.facts.linked += u64::from(alone.is_none());
        self.facts.alone += u64::from(alone.is_some());
        self.facts.crossed += u64::from(request.crossed());
        self.facts.tickets_alone += u64::from(alone.is_some() && request.leaves == Leaves::Ticket);
    }

    /// The marks that the machine has of a case at the moment when it answers a request to it.
    pub fn shown(&mut self, id: RequestId, marks: &[(String, i64)]) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        request.shown_ms = marks.iter().find(|(mark, _)| *mark == request.mark).map(|(_, at_ms)| *at_ms);
        let times = marks.iter().filter(|(mark, _)| *mark == request.mark).count();
        // A caller who asks again is answered as before, though the reunion may have made a task of it.
        if times != 1 && self.tasks.get(&id) != Some(&false) {
            let text = format!("the office answers {request:?}, and has it {times} times");
            self.breaches.add(Invariant::OfficeKept, text);
        }
    }

    /// The machine answers a request that it does not know: repeated alone, it would be done again.
    pub fn forgotten(&mut self, id: RequestId) {
        let text = format!("the office answers {:?}, and does not remember it", self.requests.get(&id));
        self.breaches.add(Invariant::OfficeKept, text);
    }

    /// The visitor leaves with this for the request that accepted the case. `numbers`: those that the machine has at hand.
    pub fn receipt(&mut self, id: RequestId, receipt: Receipt, numbers: u64) {
        // The cluster's number may come a moment after its acceptance.
        if let Some(request) = self.requests.get(&id).filter(|request| !request.passed)
            && receipt.number.is_none()
            && numbers > 0
        {
            self.breaches.add(Invariant::ReceiptTrue, format!("{request:?} gave a receipt without a number"));
        }
        let alone = self.requests.get(&id).is_some_and(|request| !request.decided.is_empty());
        self.facts.receipts += 1;
        self.facts.receipts_alone += u64::from(alone);
        self.receipts.push((id, receipt));
    }

    /// Somebody at a machine that could work alone has waited so long behind a broken line.
    pub fn waited(&mut self, ms: u64, answered: bool) {
        self.facts.waits += u64::from(answered);
        self.facts.wait_max_ms = self.facts.wait_max_ms.max(ms);
        if ms > GOES_ON_MS {
            self.breaches.add(Invariant::OfficeGoesOn, format!("no answer for {ms} ms behind a broken line"));
        }
    }

    /// A commit of the cluster has left this mark.
    pub fn arrived(&mut self, entity: String, mark: String) {
        let of = |request: &&Request| request.entity == entity && request.mark == mark;
        let barred = |request: &&Request| {
            request.fenced && request.decided.is_subset(&self.fenced) && !self.is_twice(request)
        };
        if let Some(request) = self.requests.values().filter(of).find(barred) {
            // Another machine's ticket may have its number.
            if request.leaves == Leaves::Paper {
                self.breaches.add(Invariant::OfficeFenced, format!("the cluster takes {request:?}"));
            }
        }
        let before = self.arrived.len();
        self.arrived.entry((entity, mark)).or_insert(before);
    }

    /// A commit of the cluster has ended this ticket's visit at a window.
    pub fn served(&mut self, ticket: &str) {
        *self.served.entry(ended_mark(ticket)).or_default() += 1;
    }

    /// A task is opened; it keeps this request's entry.
    pub fn task(&mut self, id: Option<RequestId>, stands: bool) {
        self.facts.tasks += 1;
        if let Some(id) = id {
            *self.tasks.entry(id).or_insert(stands) &= stands;
        }
    }

    /// The cluster gives a generation up, or lets it tell its journal.
    pub fn given_up(&mut self, generation: u64, admitted: bool) {
        self.given_up.insert(generation);
        if admitted {
            self.fenced.remove(&generation);
            // What it tells now may still be on its way when it is given up again.
            let own = self.requests.values_mut().filter(|request| request.decided.contains(&generation));
            own.for_each(|request| request.fenced = false);
        } else {
            self.fenced.insert(generation);
        }
    }

    /// A task says that the cluster has put the office's times right.
    pub fn clock_wrong(&mut self) {
        self.clock_wrong = true;
    }

    /// The cluster may have given up waiting for a case that does not answer.
    pub fn waits_no_longer(&mut self) {
        self.impatient = true;
    }

    /// A machine has undone what it did alone, and works through the cluster again.
    pub fn returned(&mut self, generation: u64) {
        let missing = self.in_force().map(|(_, request)| request).find(|request| {
            request.leaves == Leaves::Paper
                && request.answer == Some(Answer::Done(Some(generation)))
                && !self.arrived.contains_key(&request.key())
        });
        if let Some(text) =
            missing.filter(|_| !self.impatient).map(|request| format!("back without {request:?}"))
        {
            self.breaches.add(Invariant::OfficeReturns, text);
        }
    }

    /// The cluster has got the hall back so many times.
    pub fn reunions(&mut self, count: u64) {
        self.facts.reunions = count;
    }

    pub fn take_breaches(&mut self) -> Vec<Breach> {
        self.breaches.take()
    }

    pub const fn facts(&self) -> Facts {
        Facts { runs: 1, ..self.facts }
    }

    /// Somebody else has kept hall, drafts and sessions since a machine decided it: it need not be there.
    fn is_void(&self, request: &Request) -> bool {
        request.leaves != Leaves::Paper && !request.decided.is_disjoint(&self.given_up)
    }

    /// Those that were done and must be in force, in the order of their answers.
    fn in_force(&self) -> impl Iterator<Item = (RequestId, &Request)> {
        let done = self.done.iter().filter_map(|id| Some((*id, self.requests.get(id)?)));
        done.filter(|(id, request)| !self.is_void(request) && self.tasks.get(id) != Some(&false))
    }

    /// Two sides may have done it: under its id, or, as a case may be accepted on both, under another.
    fn is_twice(&self, request: &Request) -> bool {
        let same = |other: &&Request| other.entity == request.entity && other.mark == request.mark;
        request.crossed() || self.requests.values().filter(same).count() > 1
    }

    fn is_visit_of(&self, ticket: RequestId, visit: &Request) -> bool {
        self.requests.get(&ticket).is_some_and(|ticket| ended_mark(&ticket.mark) == visit.mark)
    }

    /// Nobody knows whether it took effect.
    fn is_in_doubt(request: &Request) -> bool {
        request.answer.is_none() || (request.answer == Some(Answer::Refused) && request.crossed())
    }

    /// Judges the end: the faults are over, and every machine has told all.
    pub fn finish(&mut self, held: &Held) {
        let mut found = Breaches::default();
        self.kept(held, &mut found);
        self.in_order(&mut found);
        self.papers_true(held, &mut found);
        self.hall(held, &mut found);
        self.drafts(held, &mut found);
        found.take().into_iter().for_each(|(id, text)| self.breaches.add(id, text));
        let admitted = self.in_force().filter(|(_, request)| !request.decided.is_disjoint(&self.given_up));
        self.facts.admitted = admitted.count() as u64;
    }

    fn kept(&self, held: &Held, found: &mut Breaches) {
        let times = |request: &Request| held.times_of(request).count();
        for (_, request) in self.in_force() {
            let there = match request.leaves {
                Leaves::Paper => times(request) > 0,
                Leaves::Nothing => true,
                // The task of a ticket that is not in force stands for its visit.
                Leaves::Visit
                    if self.tasks.iter().any(|(id, stands)| !stands && self.is_visit_of(*id, request)) =>
                {
                    true
                }
                _ => self.arrived.contains_key(&request.key()),
            };
            if !there {
                found.add(Invariant::OfficeKept, format!("neither in force nor in a task: {request:?}"));
            }
        }
        for request in self.requests.values() {
            let times = match request.leaves {
                Leaves::Paper => times(request),
                Leaves::Booking => held.bookings.iter().filter(|held| held.mark == request.mark).count(),
                _ => continue,
            };
            if times > 1 {
                found.add(Invariant::OfficeKept, format!("{times} times in force: {request:?}"));
            }
            if times > 0 && request.answer == Some(Answer::Refused) && !self.is_twice(request) {
                found.add(Invariant::NothingUnasked, format!("refused and in force: {request:?}"));
            }
        }
    }

    /// What was asked of a machine alone after it had answered something else of the case comes to the cluster after that.
    fn in_order(&self, found: &mut Breaches) {
        let mut before: BTreeMap<(&str, u64), Vec<(usize, &Request)>> = BTreeMap::new();
        for (_, request) in self.in_force().filter(|(_, request)| request.leaves == Leaves::Paper) {
            let Some(Answer::Done(Some(generation))) = request.answer else { continue };
            // The cluster may have had it before all that the machine told.
            let Some(place) = self.arrived.get(&request.key()).filter(|_| !self.is_twice(request)) else {
                continue;
            };
            let before = before.entry((&request.entity, generation)).or_default();
            let overtaken = |(at, other): &&(usize, &Request)| at > place && other.span.1 < request.span.0;
            if let Some((_, other)) = before.iter().find(overtaken) {
                let text = format!("{}: {} has overtaken {}", request.entity, request.mark, other.mark);
                found.add(Invariant::OfficeOrder, text);
            }
            before.push((*place, request));
        }
    }

    fn papers_true(&self, held: &Held, found: &mut Breaches) {
        let mut numbers: BTreeMap<&str, &str> = BTreeMap::new();
        let on_paper = self.receipts.iter().filter_map(|(id, receipt)| {
            Some((self.requests.get(id)?.entity.as_str(), receipt.number.as_deref()?))
        });
        let in_cluster =
            held.cases.iter().filter_map(|(case, held)| Some((case.as_str(), held.number.as_deref()?)));
        for (case, number) in on_paper.chain(in_cluster) {
            if let Some(other) = numbers.insert(number, case).filter(|other| *other != case) {
                found.add(Invariant::CaseNumberOnce, format!("{other} and {case} have the number {number}"));
            }
        }
        for (id, receipt) in self.receipts.iter().filter(|(id, _)| self.tasks.get(id) != Some(&false)) {
            let Some(request) = self.requests.get(id) else { continue };
            // A machine that was given up may have numbered it beside somebody else. Which number stays depends on the prints.
            let own = || self.requests.values().filter(|other| other.entity == request.entity);
            let sides: BTreeSet<_> = own().flat_map(|other| &other.decided).collect();
            let numbered_twice = sides.iter().any(|generation| self.given_up.contains(generation))
                && (sides.len() > 1 || own().any(|other| other.passed));
            let there = held.cases.get(&request.entity).and_then(|case| case.receipt.as_ref());
            let same = there.is_some_and(|there| {
                // Of two acceptances the cluster keeps the time of its own.
                (there.accepted_ms == receipt.accepted_ms || self.is_twice(request))
                    && there.deadline == receipt.deadline
                    && (receipt.number.is_none() || numbered_twice || there.number == receipt.number)
            });
            if !same {
                let text = format!("{request:?} gave {receipt:?}, and the cluster has {there:?}");
                found.add(Invariant::ReceiptTrue, text);
            }
        }
        // It may be earlier: the office's clock may have been ahead.
        for (_, request) in self.in_force().filter(|_| !self.clock_wrong) {
            let late = |at_ms: &i64| request.shown_ms.is_some_and(|shown_ms| *at_ms > shown_ms);
            if let Some(at_ms) = held.times_of(request).find(late).filter(|_| !self.is_twice(request)) {
                found.add(Invariant::ReceiptTrue, format!("the cluster dates {request:?} at {at_ms}"));
            }
        }
    }

    fn hall(&self, held: &Held, found: &mut Breaches) {
        let done = || self.done.iter().filter_map(|id| self.requests.get(id));
        let mut given = BTreeSet::new();
        // A ticket that a wrong clock dated on another day is in a task, and that day gives its number too.
        let misdated = |id: &&RequestId| self.clock_wrong && self.tasks.get(id) == Some(&false);
        let misdated: BTreeSet<_> = self
            .done
            .iter()
            .filter(misdated)
            .filter_map(|id| self.requests.get(id))
            .map(|request| &request.mark)
            .collect();
        for request in done().filter(|request| request.leaves == Leaves::Ticket && !self.is_void(request)) {
            if !given.insert(request.mark.as_str()) && !misdated.contains(&request.mark) {
                found.add(Invariant::NumbersUnique, format!("two visitors hold {}", request.mark));
            }
        }
        let nobodys: Vec<_> =
            held.tickets.iter().filter(|held| !given.contains(held.mark.as_str())).collect();
        // What the cluster gave for a request that the office answered stays, if the office's ticket is not in force or of another day.
        let unknown = |(id, request): &(&RequestId, &Request)| {
            let other_day = nobodys.iter().any(|held| !request.mark.starts_with(&held.day));
            let stays = request.crossed() && (other_day || self.tasks.get(id) == Some(&false));
            request.leaves == Leaves::Ticket && (Self::is_in_doubt(request) || self.is_void(request) || stays)
        };
        if nobodys.len() > self.requests.iter().filter(unknown).count() {
            found.add(Invariant::OfficeKept, format!("nobody holds {nobodys:?}"));
        }
        for (_, visit) in self.in_force().filter(|(_, request)| request.leaves == Leaves::Visit) {
            if self.served.get(&visit.mark).is_some_and(|times| *times > 1) && !self.is_twice(visit) {
                found.add(Invariant::TicketOnce, format!("recorded twice: {visit:?}"));
            }
        }
        let mut windows = BTreeSet::new();
        for ticket in &held.tickets {
            if ticket.window.as_ref().is_some_and(|window| !windows.insert(window)) {
                found.add(Invariant::TicketOnce, format!("{ticket:?} is the second at its window"));
            }
            let ended = |(_, request): (RequestId, &Request)| {
                request.leaves == Leaves::Visit && request.mark == ended_mark(&ticket.mark)
            };
            if self.in_force().any(ended) {
                found.add(Invariant::TicketOnce, format!("{ticket:?} was served, and is in the hall"));
            }
        }
        let named = |mark: &str| {
            self.tasks.keys().filter_map(|id| self.requests.get(id)).any(|request| request.mark == mark)
        };
        let mut slots = BTreeMap::new();
        for booking in held.bookings.iter().filter(|booking| !named(&booking.mark)) {
            if let Some(other) =
                slots.insert(&booking.slot, &booking.mark).filter(|other| **other != booking.mark)
            {
                found.add(Invariant::SlotOnce, format!("{other} and {booking:?}, and no task"));
            }
        }
    }

    /// A draft holds the text that was put last, or one of which nobody knows when it came.
    fn drafts(&self, held: &Held, found: &mut Breaches) {
        for (draft, text) in &held.drafts {
            let own = |request: &Request| request.entity == *draft;
            let last = self.in_force().filter(|(_, request)| own(request)).last();
            let open = |request: &Request| {
                own(request) && request.mark == *text && (Self::is_in_doubt(request) || self.is_void(request))
            };
            if last.is_some_and(|(_, last)| last.mark != *text) && !self.requests.values().any(open) {
                found.add(
                    Invariant::OfficeOrder,
                    format!("{draft} holds {text}, and was given {last:?} last"),
                );
            }
        }
    }
}

/// The mark of the end of a ticket's visit.
pub fn ended_mark(ticket: &str) -> String {
    format!("{ticket} ended")
}
