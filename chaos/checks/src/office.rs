//! Checks an office that keeps working while offline (R-R8, R-R10). A ledger records the responses that
//! callers received, and compares them with the cluster's commits and its final state.
//!
//! Every request leaves a mark, a value that no other request to the same entity has, such as a document's
//! reference, a step's note or a ticket's number. The ledger therefore needs no domain rules.

use crate::{
    breaches::{Breach, Breaches},
    invariants::Invariant,
};
use std::collections::{BTreeMap, BTreeSet};

#[cfg(test)]
mod tests;

/// The maximum time from a link failure to the office's next response, in milliseconds.
pub const FAILOVER_MS: u64 = 3_000;

pub type RequestId = u128;

/// The kind of effect that a request leaves in the state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trace {
    /// The opening, a document or a step of a case. Only these are accepted from a retired office server.
    CaseChange,
    /// A ticket, whose mark is known only from the response.
    Ticket,
    /// The end of a visit.
    Visit,
    Booking,
    /// A draft's text, which replaces the previous one.
    Draft,
    Session,
    /// No effect that the ledger tracks.
    Nothing,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Answer {
    /// The request succeeded, either in the cluster (`None`) or offline on the office server of this
    /// generation.
    Done(Option<u64>),
    Refused,
}

#[derive(Debug, Clone)]
struct Request {
    trace: Trace,
    entity: String,
    mark: String,
    /// True if the request was sent towards the cluster.
    passed: bool,
    /// The generations of the office servers that were asked to decide the request offline.
    decided: BTreeSet<u64>,
    /// True if the first of those servers was already retired at that time.
    fenced: bool,
    answer: Option<Answer>,
    /// The number of requests completed so far, at two moments: when this one was issued, and when it
    /// completed (`usize::MAX` until then). It shows whether one request finished before another began.
    span: (usize, usize),
    /// The time that the office displayed for the request's effect.
    shown_ms: Option<i64>,
}

impl Request {
    /// Returns true if two deciders, the cluster or office servers, may have decided the request
    /// independently.
    fn crossed(&self) -> bool {
        usize::from(self.passed) + self.decided.len() > 1
    }

    fn key(&self) -> (String, String) {
        (self.entity.clone(), self.mark.clone())
    }
}

/// The data printed on a receipt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Receipt {
    pub number: Option<String>,
    pub accepted_ms: i64,
    pub deadline: String,
}

/// A case as stored in the cluster at the end of a run.
#[derive(Debug, Clone, Default)]
pub struct FinalCase {
    /// The case's marks, each with the time at which it was made.
    pub marks: Vec<(String, i64)>,
    pub number: Option<String>,
    pub receipt: Option<Receipt>,
}

/// An unfinished ticket as stored in the cluster at the end of a run.
#[derive(Debug, Clone)]
pub struct FinalTicket {
    pub mark: String,
    /// The ticket's day, which is also the prefix of its mark.
    pub day: String,
    /// The window at which the ticket is being called or served.
    pub window: Option<String>,
}

/// A booking whose visitor is still expected at the end of a run.
#[derive(Debug, Clone)]
pub struct FinalBooking {
    pub mark: String,
    pub slot: String,
}

/// The cluster's state at the end of a run. Cases and drafts are keyed by their entity names.
#[derive(Debug, Clone, Default)]
pub struct FinalState {
    /// The cases of all offices.
    pub cases: BTreeMap<String, FinalCase>,
    pub tickets: Vec<FinalTicket>,
    pub bookings: Vec<FinalBooking>,
    pub drafts: BTreeMap<String, String>,
}

impl FinalState {
    /// Returns the time of each occurrence of a request's mark in its case.
    fn times_of<'a>(&'a self, request: &'a Request) -> impl Iterator<Item = i64> + 'a {
        let marks = self.cases.get(&request.entity).into_iter().flat_map(|case| &case.marks);
        marks.filter(|(mark, _)| *mark == request.mark).map(|(_, at_ms)| *at_ms)
    }
}

/// Counts of what was checked, which show whether runs reach the situations that they are meant to test.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    pub runs: u64,
    /// The number of requests completed by the cluster. `offline` counts those completed by an offline office
    /// server, and `crossed` those that both, or two office servers, may have decided independently.
    pub linked: u64,
    pub offline: u64,
    pub crossed: u64,
    /// The receipts issued, followed by those issued offline.
    pub receipts: u64,
    pub receipts_offline: u64,
    pub tickets_offline: u64,
    pub tasks: u64,
    pub reunions: u64,
    /// The case changes accepted from retired office servers.
    pub admitted: u64,
    /// The responses that a caller waited for during a link failure, followed by the longest wait in
    /// milliseconds.
    pub waits: u64,
    pub wait_max_ms: u64,
}

impl Counts {
    pub fn add(&mut self, other: &Self) {
        self.runs += other.runs;
        self.linked += other.linked;
        self.offline += other.offline;
        self.crossed += other.crossed;
        self.receipts += other.receipts;
        self.receipts_offline += other.receipts_offline;
        self.tickets_offline += other.tickets_offline;
        self.tasks += other.tasks;
        self.reunions += other.reunions;
        self.admitted += other.admitted;
        self.waits += other.waits;
        self.wait_max_ms = self.wait_max_ms.max(other.wait_max_ms);
    }
}

/// The checker for an office's offline work. It records each request, its response and its arrival in the
/// cluster.
#[derive(Debug, Default)]
pub struct Ledger {
    requests: BTreeMap<RequestId, Request>,
    /// The completed requests, in the order of their responses.
    done: Vec<RequestId>,
    receipts: Vec<(RequestId, Receipt)>,
    /// The order in which marks reached the cluster, by entity and mark.
    arrived: BTreeMap<(String, String), usize>,
    /// The number of times that each visit was ended in the cluster.
    served: BTreeMap<String, usize>,
    /// The requests that a conflict task refers to, and whether each is in force nevertheless.
    tasks: BTreeMap<RequestId, bool>,
    /// The generations of office servers that were ever retired. `fenced` holds those that are retired and
    /// not currently admitted to sync.
    retired: BTreeSet<u64>,
    fenced: BTreeSet<u64>,
    impatient: bool,
    clock_wrong: bool,
    /// The ticket that each request has issued or finished in the cluster.
    stored: BTreeMap<RequestId, String>,
    /// The marks of the tickets that the cluster has moved back from a day that had not begun.
    redated: BTreeSet<String>,
    /// The tickets that the sync has issued or finished for requests that the cluster had executed already.
    repeated: Vec<(Trace, String)>,
    facts: Counts,
    breaches: Breaches,
}

impl Ledger {
    pub fn requested(&mut self, id: RequestId, trace: Trace, entity: String, mark: String) {
        let (decided, span) = (BTreeSet::new(), (self.done.len(), usize::MAX));
        let request = Request {
            trace,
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

    /// Records that a request was sent towards the cluster.
    pub fn passed(&mut self, id: RequestId) {
        self.requests.entry(id).and_modify(|request| request.passed = true);
    }

    /// Records that an offline office server received a request.
    pub fn decides(&mut self, id: RequestId, generation: u64) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        request.fenced |= request.decided.is_empty() && self.fenced.contains(&generation);
        request.decided.insert(generation);
    }

    pub fn refused(&mut self, id: RequestId) {
        self.requests.entry(id).and_modify(|request| request.answer = Some(Answer::Refused));
    }

    /// Records a successful response. `offline` is the generation of the office server that responded offline,
    /// if one did. `mark` is given if only the response reveals it.
    pub fn done(&mut self, id: RequestId, offline: Option<u64>, mark: Option<String>) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        request.answer = Some(Answer::Done(offline));
        if let Some(mark) = mark {
            request.mark = mark;
        }
        request.span.1 = self.done.len();
        self.done.push(id);
        self.facts.linked += u64::from(offline.is_none());
        self.facts.offline += u64::from(offline.is_some());
        self.facts.crossed += u64::from(request.crossed());
        self.facts.tickets_offline += u64::from(offline.is_some() && request.trace == Trace::Ticket);
        // A repeated request may get its response only after the cluster has stored the ticket.
        if let Some(ticket) = self.stored.remove(&id) {
            self.stored_ticket(id, &ticket);
        }
    }

    /// Checks the marks that the office server has for a case at the moment when it responds to a request on
    /// it.
    pub fn shown(&mut self, id: RequestId, marks: &[(String, i64)]) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        request.shown_ms = marks.iter().find(|(mark, _)| *mark == request.mark).map(|(_, at_ms)| *at_ms);
        let times = marks.iter().filter(|(mark, _)| *mark == request.mark).count();
        // A retry gets the original response, even if syncing has since turned the request into a task.
        if times != 1 && self.tasks.get(&id) != Some(&false) {
            let text = format!("the office answers {request:?}, and has it {times} times");
            self.breaches.add(Invariant::OfficeKept, text);
        }
    }

    /// Reports that the office server responded to a request without remembering it, so that an offline retry
    /// would execute it again.
    pub fn forgotten(&mut self, id: RequestId) {
        let text = format!("the office answers {:?}, and does not remember it", self.requests.get(&id));
        self.breaches.add(Invariant::OfficeKept, text);
    }

    /// Records the receipt that a visitor got for the request that accepted the case. `numbers` is how many
    /// case numbers the office server has left.
    pub fn receipt(&mut self, id: RequestId, receipt: Receipt, numbers: u64) {
        // If the cluster accepted the case, its number may follow a moment later.
        if let Some(request) = self.requests.get(&id).filter(|request| !request.passed)
            && receipt.number.is_none()
            && numbers > 0
        {
            self.breaches.add(Invariant::ReceiptTrue, format!("{request:?} gave a receipt without a number"));
        }
        let offline = self.requests.get(&id).is_some_and(|request| !request.decided.is_empty());
        self.facts.receipts += 1;
        self.facts.receipts_offline += u64::from(offline);
        self.receipts.push((id, receipt));
    }

    /// Records that a caller waited `ms` during a link failure, at an office server that was able to work
    /// offline.
    pub fn waited(&mut self, ms: u64, answered: bool) {
        self.facts.waits += u64::from(answered);
        self.facts.wait_max_ms = self.facts.wait_max_ms.max(ms);
        if ms > FAILOVER_MS {
            self.breaches.add(Invariant::OfficeGoesOn, format!("no answer for {ms} ms behind a broken line"));
        }
    }

    /// Records that a cluster commit has left this mark.
    pub fn arrived(&mut self, entity: String, mark: String) {
        let of = |request: &&Request| request.entity == entity && request.mark == mark;
        let barred = |request: &&Request| {
            request.fenced && request.decided.is_subset(&self.fenced) && !self.is_twice(request)
        };
        if let Some(request) = self.requests.values().filter(of).find(barred) {
            // Check only case changes, because another server's ticket may have the same number.
            if request.trace == Trace::CaseChange {
                self.breaches.add(Invariant::OfficeFenced, format!("the cluster takes {request:?}"));
            }
        }
        let before = self.arrived.len();
        self.arrived.entry((entity, mark)).or_insert(before);
    }

    /// Records that a cluster commit ended this ticket's visit at a window.
    pub fn served(&mut self, ticket: &str) {
        *self.served.entry(ended_mark(ticket)).or_default() += 1;
    }

    /// Records the ticket that a request has issued or finished in the cluster. If the office's clock gave it a later day,
    /// the request now refers to this ticket.
    pub fn stored_ticket(&mut self, id: RequestId, ticket: &str) {
        self.stored.insert(id, ticket.to_owned());
        let Some(request) = self.requests.get_mut(&id) else { return };
        let stored = if request.trace == Trace::Visit { ended_mark(ticket) } else { ticket.to_owned() };
        let number = |mark: &str| mark.split_once(' ').map(|(_day, number)| number.to_owned());
        if request.mark > stored && number(&request.mark) == number(&stored) && self.clock_wrong {
            request.mark = stored;
            self.redated.insert(ticket.to_owned());
        }
    }

    /// Records a ticket like [`Self::stored_ticket`] for a commit that names no request, because an earlier commit does.
    pub fn stored_again(&mut self, trace: Trace, ticket: String) {
        self.repeated.push((trace, ticket));
    }

    /// Records that a conflict task was opened for a request's journal entry. `applies` is true if the request
    /// is in force nevertheless.
    pub fn task(&mut self, id: Option<RequestId>, applies: bool) {
        self.facts.tasks += 1;
        if let Some(id) = id {
            *self.tasks.entry(id).or_insert(applies) &= applies;
        }
    }

    /// Records that the cluster retired a generation or, if `admitted`, allowed it to sync its journal.
    pub fn retired(&mut self, generation: u64, admitted: bool) {
        self.retired.insert(generation);
        if admitted {
            self.fenced.remove(&generation);
            // Entries that it syncs now may still be in flight if it is retired again.
            let own = self.requests.values_mut().filter(|request| request.decided.contains(&generation));
            own.for_each(|request| request.fenced = false);
        } else {
            self.fenced.insert(generation);
        }
    }

    /// Records a task reporting that the cluster corrected the office's timestamps.
    pub fn clock_wrong(&mut self) {
        self.clock_wrong = true;
    }

    /// Records that the cluster may have timed out waiting for a case to process a synced entry. An office
    /// may then go back online before all its case changes have arrived.
    pub fn waits_no_longer(&mut self) {
        self.impatient = true;
    }

    /// Checks an office server that has discarded its offline changes and works through the cluster again.
    /// All its case changes must have arrived there.
    pub fn returned(&mut self, generation: u64) {
        let missing = self.in_force().map(|(_, request)| request).find(|request| {
            request.trace == Trace::CaseChange
                && request.answer == Some(Answer::Done(Some(generation)))
                && !self.arrived.contains_key(&request.key())
        });
        if let Some(text) =
            missing.filter(|_| !self.impatient).map(|request| format!("back without {request:?}"))
        {
            self.breaches.add(Invariant::OfficeReturns, text);
        }
    }

    /// Records how many times the office's queue has returned to the cluster after offline work.
    pub fn reunions(&mut self, count: u64) {
        self.facts.reunions = count;
    }

    pub fn take_breaches(&mut self) -> Vec<Breach> {
        self.breaches.take()
    }

    pub const fn facts(&self) -> Counts {
        Counts { runs: 1, ..self.facts }
    }

    /// Returns true if a request's effect may legitimately be missing. Its server was retired, and the queue,
    /// drafts and sessions have had another owner since.
    fn is_void(&self, request: &Request) -> bool {
        request.trace != Trace::CaseChange && !request.decided.is_disjoint(&self.retired)
    }

    /// Returns the completed requests whose effects must be in force, in the order of their responses.
    fn in_force(&self) -> impl Iterator<Item = (RequestId, &Request)> {
        let done = self.done.iter().filter_map(|id| Some((*id, self.requests.get(id)?)));
        done.filter(|(id, request)| !self.is_void(request) && self.tasks.get(id) != Some(&false))
    }

    /// Returns true if two deciders may have executed the request, either under its own id or under another,
    /// as when both accept the same case.
    fn is_twice(&self, request: &Request) -> bool {
        let same = |other: &&Request| other.entity == request.entity && other.mark == request.mark;
        request.crossed() || self.requests.values().filter(same).count() > 1
    }

    fn is_visit_of(&self, ticket: RequestId, visit: &Request) -> bool {
        self.requests.get(&ticket).is_some_and(|ticket| ended_mark(&ticket.mark) == visit.mark)
    }

    /// Returns true if it is unknown whether the request took effect.
    fn is_in_doubt(request: &Request) -> bool {
        request.answer.is_none() || (request.answer == Some(Answer::Refused) && request.crossed())
    }

    /// Runs the final checks, after all faults have ended and every office server has synced.
    pub fn finish(&mut self, held: &FinalState) {
        for (trace, ticket) in std::mem::take(&mut self.repeated) {
            let crossed =
                self.requests.iter().filter(|(_, request)| request.trace == trace && request.crossed());
            crossed
                .map(|(id, _)| *id)
                .collect::<Vec<_>>()
                .into_iter()
                .for_each(|id| self.stored_ticket(id, &ticket));
        }
        let mut found = Breaches::default();
        self.check_effects(held, &mut found);
        self.in_order(&mut found);
        self.check_receipts(held, &mut found);
        self.hall(held, &mut found);
        self.drafts(held, &mut found);
        found.take().into_iter().for_each(|(id, text)| self.breaches.add(id, text));
        let admitted = self.in_force().filter(|(_, request)| !request.decided.is_disjoint(&self.retired));
        self.facts.admitted = admitted.count() as u64;
    }

    fn check_effects(&self, held: &FinalState, found: &mut Breaches) {
        let times = |request: &Request| held.times_of(request).count();
        for (_, request) in self.in_force() {
            let there = match request.trace {
                Trace::CaseChange => times(request) > 0,
                Trace::Nothing => true,
                // If a ticket is not in force, its task also covers its visit.
                Trace::Visit
                    if self.tasks.iter().any(|(id, applies)| !applies && self.is_visit_of(*id, request)) =>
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
            let times = match request.trace {
                Trace::CaseChange => times(request),
                Trace::Booking => held.bookings.iter().filter(|held| held.mark == request.mark).count(),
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

    /// Checks ordering: a request made offline after an earlier one on the same case had completed must reach
    /// the cluster after it.
    fn in_order(&self, found: &mut Breaches) {
        let mut before: BTreeMap<(&str, u64), Vec<(usize, &Request)>> = BTreeMap::new();
        for (_, request) in self.in_force().filter(|(_, request)| request.trace == Trace::CaseChange) {
            let Some(Answer::Done(Some(generation))) = request.answer else { continue };
            // A request decided twice may have reached the cluster before everything that the server synced.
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

    fn check_receipts(&self, held: &FinalState, found: &mut Breaches) {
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
            // Do not compare case numbers if a retired server and the cluster, or another server, may both
            // have assigned one. Which of the two remains depends on what was printed.
            let own = || self.requests.values().filter(|other| other.entity == request.entity);
            let sides: BTreeSet<_> = own().flat_map(|other| &other.decided).collect();
            let numbered_twice = sides.iter().any(|generation| self.retired.contains(generation))
                && (sides.len() > 1 || own().any(|other| other.passed));
            let there = held.cases.get(&request.entity).and_then(|case| case.receipt.as_ref());
            let same = there.is_some_and(|there| {
                // Of two acceptances, the cluster retains the time of its own.
                (there.accepted_ms == receipt.accepted_ms || self.is_twice(request))
                    && there.deadline == receipt.deadline
                    && (receipt.number.is_none() || numbered_twice || there.number == receipt.number)
            });
            if !same {
                let text = format!("{request:?} gave {receipt:?}, and the cluster has {there:?}");
                found.add(Invariant::ReceiptTrue, text);
            }
        }
        // The cluster's time may be earlier than the displayed one, because the office's clock may have been
        // ahead.
        for (_, request) in self.in_force().filter(|_| !self.clock_wrong) {
            let late = |at_ms: &i64| request.shown_ms.is_some_and(|shown_ms| *at_ms > shown_ms);
            if let Some(at_ms) = held.times_of(request).find(late).filter(|_| !self.is_twice(request)) {
                found.add(Invariant::ReceiptTrue, format!("the cluster dates {request:?} at {at_ms}"));
            }
        }
    }

    fn hall(&self, held: &FinalState, found: &mut Breaches) {
        let done = || self.done.iter().filter_map(|id| self.requests.get(id));
        let mut given = BTreeSet::new();
        // A false day begins its numbers again, so a ticket that was moved back from it may repeat one of today.
        for request in done().filter(|request| request.trace == Trace::Ticket && !self.is_void(request)) {
            if !given.insert(request.mark.as_str()) && !self.redated.contains(&request.mark) {
                found.add(Invariant::NumbersUnique, format!("two visitors hold {}", request.mark));
            }
        }
        let unowned: Vec<_> =
            held.tickets.iter().filter(|held| !given.contains(held.mark.as_str())).collect();
        // A stored ticket that no visitor holds needs a request that explains it. One decided both offline
        // and by the cluster does, if the office's ticket is not in force or is of another day, because the
        // cluster's own ticket then remains.
        let unknown = |(id, request): &(&RequestId, &Request)| {
            let other_day = self.redated.contains(&request.mark)
                || unowned.iter().any(|held| !request.mark.starts_with(&held.day));
            let stays = request.crossed() && (other_day || self.tasks.get(id) == Some(&false));
            request.trace == Trace::Ticket && (Self::is_in_doubt(request) || self.is_void(request) || stays)
        };
        if unowned.len() > self.requests.iter().filter(unknown).count() {
            found.add(Invariant::OfficeKept, format!("nobody holds {unowned:?}"));
        }
        for (_, visit) in self.in_force().filter(|(_, request)| request.trace == Trace::Visit) {
            let holders = 1 + self.redated.iter().filter(|mark| ended_mark(mark) == visit.mark).count();
            if self.served.get(&visit.mark).is_some_and(|times| *times > holders) && !self.is_twice(visit) {
                found.add(Invariant::TicketOnce, format!("recorded twice: {visit:?}"));
            }
        }
        let mut windows = BTreeSet::new();
        for ticket in &held.tickets {
            if ticket.window.as_ref().is_some_and(|window| !windows.insert(window)) {
                found.add(Invariant::TicketOnce, format!("{ticket:?} is the second at its window"));
            }
            let ended = |(_, request): (RequestId, &Request)| {
                request.trace == Trace::Visit && request.mark == ended_mark(&ticket.mark)
            };
            if self.in_force().any(ended) && !self.redated.contains(&ticket.mark) {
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

    /// Checks that each draft holds the last text written, or a text whose position in the order is unknown.
    fn drafts(&self, held: &FinalState, found: &mut Breaches) {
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

/// Returns the mark left by the end of a ticket's visit.
pub fn ended_mark(ticket: &str) -> String {
    format!("{ticket} ended")
}
