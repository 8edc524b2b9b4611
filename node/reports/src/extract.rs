//! Extracts facts from journal events.
//!
//! Invariant: the facts of an entry depend only on the journal up to that entry. Every node therefore derives
//! the same facts, wherever it started reading. The per-case state held in memory is only a cache of the
//! case's history.

use crate::{Error, Fact, FactKind};
use jiff::civil::Date;
use lru::LruCache;
use okno_domain::{
    case::{self, ExchangeState, InteragencyRequest, Lifecycle, Marker, Outcome, State, Step},
    catalogue::Route,
    complaint, directory,
    entity::{EntityRef, Kind, Principal},
    mutants::{self, Fault},
    queue::{self, statistics::Ending},
    rating,
    registry::AnyEvent,
    time::{DAY_MS, HOUR_MS, MINUTE_MS, local_date, plus_days},
};
use std::{collections::BTreeMap, num::NonZeroUsize};

/// The capacity of the case cache. An entry takes about 300 bytes, and this covers about two weeks at a
/// million cases a year.
const CASE_CACHE_SIZE: NonZeroUsize = NonZeroUsize::new(50_000).expect("not zero");
/// The maximum number of characters retained of an authority's name as an officer typed it.
const AUTHORITY_MAX: usize = 100;

/// One entry of the journal.
#[derive(Debug, Clone, Copy)]
pub struct Entry<'a> {
    pub index: u64,
    /// When the change was decided, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    /// The delay until the change reached the journal. It can be days if an office made the change offline.
    pub delay_ms: i64,
    pub entity: &'a EntityRef,
    pub events: &'a [AnyEvent],
}

/// Read access to earlier journal entries.
pub trait JournalHistory {
    /// Calls `each` for the entries of one entity with an index below `before`, oldest first.
    fn replay(&self, entity: &EntityRef, before: u64, each: &mut dyn FnMut(Entry<'_>)) -> Result<(), Error>;
}

/// Turns consecutive journal entries into facts. It may start at any entry but must not skip any.
pub struct Extractor {
    /// Each office's offset from UTC in minutes. It is retained after the office is removed.
    offsets: BTreeMap<String, i32>,
    cases: LruCache<String, CaseHistory>,
}

/// The parts of a case's history that its later facts depend on.
#[derive(Debug, Default)]
struct CaseHistory {
    office: String,
    /// The office that holds the paper, once that has moved.
    holder: Option<String>,
    service: String,
    officer: String,
    route: Route,
    deadline: Option<Date>,
    /// The day of the import. An earlier deadline was missed in the previous system.
    imported_on: Option<Date>,
    /// When the result became ready for issue. It can be `None` at issue, if an offline office handed out a
    /// case that the cluster had not made ready.
    ready_ms: Option<i64>,
    /// The day on which the case was counted as overdue, and the officer it was counted against.
    overdue: Option<(Date, String)>,
    /// The day on which the case's storage period was counted as expired, and for which office.
    storage_over: Option<(Date, String)>,
    /// The case's unanswered interagency requests.
    open: Vec<OpenRequest>,
    is_annulled: bool,
    /// The facts by the numbers of their steps, or by 0 if only an annulment retracts them. They are collected only once a revocation needs them.
    counted: Option<Vec<(u32, Fact)>>,
}

#[derive(Debug)]
struct OpenRequest {
    number: u32,
    sent_ms: i64,
    authority: String,
    /// The kind of request sent through a channel; empty if a person sent it.
    kind: String,
}

/// A journal entry with its office's UTC offset, from which a fact's local day and hour are derived.
struct LocalEntry<'a> {
    entry: Entry<'a>,
    offset: i32,
}

impl LocalEntry<'_> {
    fn fact(&self, kind: FactKind, office: &str) -> Fact {
        self.fact_on(kind, local_date(self.entry.time_ms, self.offset), office)
    }

    fn fact_on(&self, kind: FactKind, day: Date, office: &str) -> Fact {
        let Entry { index, time_ms, delay_ms, entity, .. } = self.entry;
        let late = local_date(time_ms + delay_ms, self.offset) > day;
        let hour = (time_ms + i64::from(self.offset) * MINUTE_MS).rem_euclid(DAY_MS) / HOUR_MS;
        Fact {
            index,
            // A late fact is a correction, so report the time at which it reached the journal.
            at_ms: if late { time_ms + delay_ms } else { time_ms },
            hour: u8::try_from(hour).unwrap_or(0),
            subject: entity.id.clone(),
            late,
            ..Fact::new(kind, day, office)
        }
    }
}

impl Extractor {
    /// Creates an extractor for the entries that follow the index `after`.
    pub fn new(history: &dyn JournalHistory, after: u64) -> Result<Self, Error> {
        let mut this = Self { offsets: BTreeMap::new(), cases: LruCache::new(CASE_CACHE_SIZE) };
        let directory = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() };
        history.replay(&directory, after.saturating_add(1), &mut |entry| this.note_offices(entry))?;
        Ok(this)
    }

    /// Appends the facts of the next journal entry to `facts`. After an error, the extractor must be
    /// recreated.
    pub fn process(
        &mut self,
        entry: Entry<'_>,
        history: &dyn JournalHistory,
        facts: &mut Vec<Fact>,
    ) -> Result<(), Error> {
        match entry.entity.kind {
            Kind::Directory => self.note_offices(entry),
            Kind::Case => self.case(entry, history, facts)?,
            Kind::Queue => self.queue(entry, facts),
            Kind::Mark => self.ratings(entry, facts),
            Kind::Complaint => self.complaint(entry, history, facts)?,
            _ => {}
        }
        Ok(())
    }

    fn note_offices(&mut self, entry: Entry<'_>) {
        for event in entry.events {
            if let AnyEvent::Directory(directory::Event::OfficePut(office)) = event {
                self.offsets.insert(office.code.clone(), office.utc_offset_minutes);
            }
        }
    }

    fn localize<'a>(&self, entry: Entry<'a>, office: &str) -> LocalEntry<'a> {
        LocalEntry { entry, offset: self.offsets.get(office).copied().unwrap_or(0) }
    }

    fn case(
        &mut self,
        entry: Entry<'_>,
        history: &dyn JournalHistory,
        facts: &mut Vec<Fact>,
    ) -> Result<(), Error> {
        use case::Event as E;
        let any = |wanted: fn(&E) -> bool| {
            entry.events.iter().any(|event| matches!(event, AnyEvent::Case(event) if wanted(event)))
        };
        let id = &entry.entity.id;
        let revokes = any(
            |event| matches!(event, E::Stepped(one) if matches!(one.record.step, Step::Revoke { .. } | Step::Annul { .. })),
        );
        if self.cases.peek(id).is_none_or(|cached| revokes && cached.counted.is_none()) {
            let mut cached = CaseHistory { counted: revokes.then(Vec::new), ..CaseHistory::default() };
            if !any(|event| matches!(event, E::Opened(_))) {
                if !any(gives_facts) {
                    return Ok(());
                }
                let mut discarded = Vec::new();
                history.replay(entry.entity, entry.index, &mut |old| {
                    cached.process(old, &self.offsets, &mut discarded)
                })?;
            }
            self.cases.put(id.clone(), cached);
        }
        if let Some(cached) = self.cases.get_mut(id) {
            cached.process(entry, &self.offsets, facts);
        }
        if any(
            |event| matches!(event, E::Stepped(step) if matches!(step.record.to, State::Issued | State::Withdrawn)),
        ) {
            self.cases.pop(id);
        }
        Ok(())
    }

    fn queue(&self, entry: Entry<'_>, facts: &mut Vec<Fact>) {
        let office = &entry.entity.id;
        let at = self.localize(entry, office);
        for event in entry.events {
            match event {
                AnyEvent::Queue(queue::Event::Moved(moved)) => {
                    // Count exactly what the queue's own statistics count, so that the two agree.
                    let Some(counted) = &moved.counted else { continue };
                    let outcome = match counted.ending {
                        Ending::Served => "served",
                        Ending::DidNotCome => "did-not-come",
                        Ending::Unserved => "unserved",
                        Ending::Left => "left",
                    };
                    facts.push(Fact {
                        hour: counted.hour.unsigned_abs(),
                        service: moved.ticket.service.clone(),
                        officer: moved.ticket.officer.clone(),
                        window: moved.window.clone(),
                        detail: moved.ticket.purpose.name().to_owned(),
                        outcome: outcome.to_owned(),
                        subject: moved.ticket.ticket.number.clone(),
                        value: counted.wait_ms,
                        second: counted.service_ms,
                        good: counted.in_norm,
                        ..at.fact_on(FactKind::Visit, counted.day, office)
                    });
                }
                AnyEvent::Queue(queue::Event::Uncounted { ticket, counted }) => facts.push(Fact {
                    subject: ticket.number.clone(),
                    retracts: true,
                    ..at.fact_on(FactKind::Visit, counted.day, office)
                }),
                AnyEvent::Queue(queue::Event::Consulted { consultation, .. }) => facts.push(Fact {
                    service: consultation.service.clone(),
                    officer: consultation.officer.clone(),
                    window: consultation.window.clone(),
                    detail: consultation.about.topic.clone(),
                    value: consultation.about.seconds.map(|seconds| i64::from(seconds) * 1_000),
                    subject: consultation.ticket.as_ref().map(|one| one.number.clone()).unwrap_or_default(),
                    ..at.fact_on(FactKind::Consultation, consultation.day, office)
                }),
                _ => {}
            }
        }
    }

    fn complaint(
        &self,
        entry: Entry<'_>,
        history: &dyn JournalHistory,
        facts: &mut Vec<Fact>,
    ) -> Result<(), Error> {
        use complaint::{Event as E, Recorded, Superseded};
        let recorded_in = |event: &AnyEvent| match event {
            AnyEvent::Complaint(E::Recorded(one) | E::Corrected { recorded: Some(one), .. }) => {
                Some(one.clone())
            }
            _ => None,
        };
        let fact = |kind, day, Recorded { lodged, .. }: &Recorded| Fact {
            detail: ground(lodged.ground).to_owned(),
            ..self.localize(entry, &lodged.office).fact_on(kind, day, &lodged.office)
        };
        for event in entry.events {
            let decided = match event {
                AnyEvent::Complaint(E::Ended(ended)) => Some((ended, false)),
                AnyEvent::Complaint(E::Corrected { correction, .. }) => match &correction.before {
                    Superseded::Decision(ended) => Some((ended, true)),
                    Superseded::Record(old) => {
                        facts.push(Fact { retracts: true, ..fact(FactKind::Complaint, old.on, old) });
                        None
                    }
                    Superseded::Attachment(_) => None,
                },
                _ => None,
            };
            facts.extend(recorded_in(event).map(|new| fact(FactKind::Complaint, new.on, &new)));
            let Some((ended, retracts)) = decided else { continue };
            let mut recorded = None;
            history.replay(entry.entity, entry.index, &mut |old| {
                recorded = old.events.iter().find_map(recorded_in).or(recorded.take())
            })?;
            let Some(recorded) = recorded else { continue };
            facts.push(Fact {
                outcome: ended.outcome.name().to_owned(),
                value: Some(days(recorded.on, ended.on) * DAY_MS),
                good: ended.deadline.as_ref().is_none_or(|deadline| ended.on <= deadline.date),
                retracts,
                ..fact(FactKind::ComplaintEnded, ended.on, &recorded)
            });
        }
        Ok(())
    }
}

/// Returns true if the event may give facts, which need the case's history.
fn gives_facts(event: &case::Event) -> bool {
    use case::Event as E;
    match event {
        E::Stepped(stepped) => stepped.record.step != Step::Archive || !case::is_done(stepped.record.from),
        E::Erased { tombstone, .. } => okno_domain::erasure::is_take_back(&tombstone.act),
        E::Work(event) => matches!(event, case::work::Event::Commented(one) if one.cause.is_some()),
        E::Marked { .. } | E::Asked(_) | E::Exchanged(_) => true,
        E::DocumentAdded { .. }
        | E::Opened { .. }
        | E::DocumentRemoved { .. }
        | E::TicketAnswered { .. }
        | E::OfficerSet { .. }
        | E::LetterTaken { .. }
        | E::BodiesForgotten { .. }
        | E::NumberGiven { .. }
        | E::Listed { .. }
        | E::ApplicantsCorrected { .. }
        | E::Scanned { .. }
        | E::ScanRemoved { .. }
        | E::Handover { .. }
        | E::Printed { .. }
        | E::NoticesChosen { .. }
        | E::Noticed { .. }
        | E::Signed { .. }
        | E::SignatureChecked { .. }
        | E::AnswersPut { .. }
        | E::FeeRecorded { .. }
        | E::ApplicantsReplaced { .. }
        | E::KeysListed { .. }
        | E::Released { .. }
        | E::Restricted { .. }
        | E::Amended { .. }
        | E::Imported { .. }
        | E::Complex { .. }
        | E::Identified { .. }
        | E::Copied { .. }
        | E::TimersSet
        | E::Ledger(_) => false,
    }
}

impl CaseHistory {
    fn process(&mut self, entry: Entry<'_>, offsets: &BTreeMap<String, i32>, facts: &mut Vec<Fact>) {
        use case::Event as E;
        for event in entry.events {
            let AnyEvent::Case(event) = event else { continue };
            if let Some(office) = event.arrival() {
                self.holder = Some(office.to_owned());
            }
            let at = LocalEntry { entry, offset: offsets.get(&self.office).copied().unwrap_or(0) };
            let first = facts.len();
            match event {
                E::Opened(opened) => {
                    self.office.clone_from(&opened.opening.office);
                    self.service.clone_from(&opened.opening.service);
                    self.route = opened.edition.map_or(self.route, |edition| edition.route);
                    self.officer = self.officer_for(&opened.stamp.by);
                }
                // The previous system has counted the work up to here.
                E::Imported(imported) => {
                    self.deadline = Some(imported.due.deadlines.ready.date);
                    self.ready_ms = imported.ready_ms();
                    self.imported_on =
                        Some(local_date(entry.time_ms, offsets.get(&self.office).copied().unwrap_or(0)));
                }
                E::OfficerSet(assignment) | E::Listed { officer: Some(assignment), .. } => {
                    self.officer.clone_from(&assignment.officer);
                }
                E::Stepped(stepped) => {
                    // Use the step's own timestamp, which the case's pages display. The entry's may be a few
                    // milliseconds later.
                    let entry = Entry { time_ms: stepped.record.stamp.at_ms, ..entry };
                    self.step(stepped, &LocalEntry { entry, ..at }, facts);
                }
                E::Marked { mark: Marker::DeadlinePassed } => self.record_overdue(&at, facts),
                E::Erased { tombstone, .. } if okno_domain::erasure::is_take_back(&tombstone.act) => {
                    self.retract_expiry(&at, facts);
                    self.retract_overdue(&at, facts);
                }
                E::Work(case::work::Event::Commented(comment))
                    if let Some(case::work::Cause::Missed(procedure)) = comment.cause
                        && Some(procedure.last_day) >= self.imported_on =>
                {
                    let fact =
                        at.fact_on(FactKind::ProcedureMissed, plus_days(procedure.last_day, 1), &self.office);
                    facts.push(Fact { hour: 0, ..self.about(fact) });
                }
                E::Marked { mark: Marker::StorageOver } => {
                    let fact = self.fact(FactKind::StorageOver, &at);
                    self.storage_over = Some((fact.day, fact.office.clone()));
                    facts.push(fact);
                }
                E::Asked(dealt) | E::Exchanged(dealt) if !self.is_annulled => {
                    for request in &dealt.requests {
                        let exchange = dealt.exchanges.iter().rfind(|one| one.number == request.number);
                        let outcome = match exchange.map(|exchange| &exchange.state) {
                            Some(ExchangeState::Closed { outcome, .. }) => outcome.name(),
                            // The case has stopped waiting for the request, but the channel has not confirmed
                            // that yet.
                            _ => "withdrawn",
                        };
                        let kind = exchange.map_or("", |exchange| &exchange.kind);
                        self.request(request, kind, outcome, &at, facts);
                    }
                }
                _ => {}
            }
            debug_assert!(facts.len() == first || gives_facts(event));
            if let (Some(counted), E::Work(_) | E::Asked(_) | E::Exchanged(_)) = (&mut self.counted, event) {
                counted.extend(facts[first..].iter().map(|fact| (0, fact.clone())));
            }
        }
    }

    /// Returns the officer to credit for an action: the actor if it is a person, and otherwise the case's
    /// officer.
    fn officer_for(&self, by: &Principal) -> String {
        if by.kind == "operator" { by.id.clone() } else { self.officer.clone() }
    }

    fn about(&self, fact: Fact) -> Fact {
        Fact { service: self.service.clone(), officer: self.officer.clone(), ..fact }
    }

    fn fact(&self, kind: FactKind, at: &LocalEntry<'_>) -> Fact {
        // The holder keeps and issues the result. The owner answers for the application and its term.
        let is_holders = matches!(kind, FactKind::Issued | FactKind::Unclaimed | FactKind::StorageOver);
        self.about(at.fact(kind, self.holder.as_ref().filter(|_| is_holders).unwrap_or(&self.office)))
    }

    fn step(&mut self, stepped: &case::Stepped, at: &LocalEntry<'_>, facts: &mut Vec<Fact>) {
        let (record, now_ms) = (&stepped.record, at.entry.time_ms);
        let first = facts.len();
        let before = self.deadline;
        self.deadline = stepped.due.as_ref().map(|due| due.deadlines.ready.date);
        if let Some(edition) = stepped.edition {
            self.route = edition.route;
        }
        let own = |kind| Fact {
            officer: self.officer_for(&record.stamp.by),
            window: record.stamp.window.clone(),
            ..self.fact(kind, at)
        };
        let named = |outcome: &Outcome| match outcome {
            Outcome::Result => "result".to_owned(),
            Outcome::Refusal => "refusal".to_owned(),
        };
        let done = |outcome: &Outcome, due: &case::DueDates| {
            let fact = self.fact(FactKind::Done, at);
            let (taken, last) = (days(due.accepted_on, fact.day), due.deadlines.ready.date);
            let term = days(due.accepted_on, last).max(1);
            Fact {
                value: Some((now_ms - due.accepted_ms).max(0)),
                second: Some((taken * 100 + term - 1) / term),
                good: fact.day <= last,
                outcome: named(outcome),
                ..fact
            }
        };
        match (&record.step, &stepped.life, &stepped.due) {
            (Step::Accept | Step::AcceptFor(_), ..) => facts.push(own(FactKind::Accepted)),
            (Step::ReceiveRefusal { .. }, ..) => facts.push(self.fact(FactKind::Refused, at)),
            (Step::MakeReady { .. }, Lifecycle::ReadyForIssue { outcome, .. }, Some(due)) => {
                facts.push(done(outcome, due));
                self.ready_ms = Some(now_ms);
            }
            // A result that was ordered elsewhere counts only as an issue.
            (Step::RegisterResult { .. }, ..) => self.ready_ms = Some(now_ms),
            // The office completes the case, but hands nothing out.
            (Step::Issue { .. }, Lifecycle::Issued { outcome, .. }, Some(due))
                if self.route == Route::IssuedByAuthority =>
            {
                facts.push(done(outcome, due));
            }
            (Step::Issue { .. }, Lifecycle::Issued { outcome, .. }, _) => facts.push(Fact {
                value: self.ready_ms.map(|ready_ms| (now_ms - ready_ms).max(0)),
                good: record.from != State::Unclaimed,
                outcome: named(outcome),
                ..own(FactKind::Issued)
            }),
            // A withdrawn draft does not count, because it was never an accepted application.
            (Step::Withdraw { .. }, _, Some(_)) => facts.push(own(FactKind::Withdrawn)),
            (Step::RefuseApplication { .. }, ..) => facts.push(own(FactKind::Declined)),
            (Step::MarkUnclaimed, ..) => facts.push(self.fact(FactKind::Unclaimed, at)),
            _ => {}
        }
        if let Some(request) = &stepped.request {
            self.request(request, "", "answered", at, facts);
        }
        let annuls = matches!(record.step, Step::Annul { .. });
        self.is_annulled =
            annuls || self.is_annulled && matches!(record.to, State::Withdrawn | State::Archived);
        // A closed case takes no manual answer. The requests stay in the list, because the step may be revoked.
        if case::is_done(record.to) && !case::is_done(record.from) {
            facts.extend(self.open.iter().filter(|open| open.kind.is_empty()).map(|open| Fact {
                authority: open.authority.clone(),
                outcome: "withdrawn".to_owned(),
                value: Some((now_ms - open.sent_ms).max(0)),
                good: false,
                ..self.fact(FactKind::Answered, at)
            }));
        }
        let revoked = if let Step::Revoke { step, .. } = record.step { Some(step) } else { None };
        if let Some(counted) = &mut self.counted {
            if annuls && !mutants::is_active(Fault::CountAnnulled) || revoked.is_some() {
                // A request that the revocation reopens or withdraws is not counted anew. An electronic one was
                // really sent, so it stays counted and needs its end.
                let ended = facts
                    .split_off(first)
                    .into_iter()
                    .filter(|fact| !annuls && fact.kind == FactKind::Answered && !fact.detail.is_empty());
                facts.extend(ended.inspect(|fact| counted.push((0, fact.clone()))));
                facts.extend(counted.extract_if(.., |(number, _)| annuls || Some(*number) == revoked).map(
                    |(_, fact)| {
                        let Fact { index, at_ms, late, .. } = at.fact_on(fact.kind, fact.day, &fact.office);
                        Fact { index, at_ms, late, retracts: true, ..fact }
                    },
                ));
            } else {
                counted.extend(facts[first..].iter().map(|fact| (record.number, fact.clone())));
            }
        }
        // Retract the expiry if an offline office handed the result out in time, or if it was never really ready.
        if annuls
            || (record.to == State::Issued || revoked.is_some())
                && stepped.cleared.contains(&Marker::StorageOver)
        {
            self.retract_expiry(at, facts);
        }
        let cleared = annuls || stepped.cleared.contains(&Marker::DeadlinePassed);
        let was_overdue = (cleared || before != self.deadline) && self.retract_overdue(at, facts);
        if was_overdue && !cleared {
            self.record_overdue(at, facts);
        }
    }

    fn retract_expiry(&mut self, at: &LocalEntry<'_>, facts: &mut Vec<Fact>) {
        if let Some((day, office)) = self.storage_over.take() {
            facts
                .push(Fact { retracts: true, ..self.about(at.fact_on(FactKind::StorageOver, day, &office)) });
        }
    }

    /// Returns true if the case was counted as overdue.
    fn retract_overdue(&mut self, at: &LocalEntry<'_>, facts: &mut Vec<Fact>) -> bool {
        let Some((day, officer)) = self.overdue.take() else { return false };
        facts.push(Fact {
            officer,
            hour: 0,
            retracts: true,
            ..self.about(at.fact_on(FactKind::Overdue, day, &self.office))
        });
        true
    }

    fn record_overdue(&mut self, at: &LocalEntry<'_>, facts: &mut Vec<Fact>) {
        let Some(day) =
            self.deadline.filter(|_| self.deadline >= self.imported_on).map(|last| plus_days(last, 1))
        else {
            return;
        };
        facts.push(Fact { hour: 0, ..self.about(at.fact_on(FactKind::Overdue, day, &self.office)) });
        self.overdue = Some((day, self.officer.clone()));
    }

    fn request(
        &mut self,
        request: &InteragencyRequest,
        kind: &str,
        outcome: &str,
        at: &LocalEntry<'_>,
        facts: &mut Vec<Fact>,
    ) {
        let place = self.open.iter().position(|open| open.number == request.number);
        match (request.answered_ms, place) {
            // Address lookups use a file next to the connector and involve no authority.
            (None, None) if kind.starts_with("gar.") => {}
            (None, None) if request.internal.is_some() => {}
            (None, None) => {
                // One channel serves many authorities, so take the authority from the data kind's prefix, as
                // in `fns.egrul`.
                let authority = kind.split_once('.').map_or(request.authority.trim(), |(owner, _)| owner);
                // A document set goes to the authority of the case's service, which an empty name denotes.
                let authority = if kind == case::handover::SET_KIND { "" } else { authority };
                let authority: String = authority.chars().take(AUTHORITY_MAX).collect();
                let open = OpenRequest {
                    number: request.number,
                    sent_ms: request.sent_ms,
                    authority,
                    kind: kind.to_owned(),
                };
                let fact = self.fact(FactKind::Requested, at);
                facts.push(Fact { authority: open.authority.clone(), detail: open.kind.clone(), ..fact });
                self.open.push(open);
            }
            (Some(answered_ms), Some(place)) => {
                let OpenRequest { authority, kind, .. } = self.open.swap_remove(place);
                facts.push(Fact {
                    authority,
                    detail: kind,
                    outcome: outcome.to_owned(),
                    value: Some((answered_ms - request.sent_ms).max(0)),
                    good: outcome == "answered",
                    ..self.fact(FactKind::Answered, at)
                });
            }
            (None, Some(_)) | (Some(_), None) => {}
        }
    }
}

impl Extractor {
    /// Extracts the facts of a rating. They contain neither the case id nor anything that could be traced to the
    /// case.
    fn ratings(&self, entry: Entry<'_>, facts: &mut Vec<Fact>) {
        for event in entry.events {
            let (given, retracts) = match event {
                AnyEvent::Mark(rating::Event::Given(given)) => (given, false),
                AnyEvent::Mark(rating::Event::Voided(given)) => (given, true),
                _ => continue,
            };
            let office = &given.about.office;
            let late =
                retracts && self.localize(entry, office).fact_on(FactKind::Rating, given.on, office).late;
            let rated = rating::CRITERIA.into_iter().zip(given.marks).filter(|(_, score)| *score != 0);
            facts.extend(rated.map(|(criterion, score)| Fact {
                index: entry.index,
                at_ms: entry.time_ms,
                service: given.about.service.clone(),
                detail: criterion.to_owned(),
                value: Some(score.into()),
                good: score >= 4,
                retracts,
                late,
                ..Fact::new(FactKind::Rating, given.on, office)
            }));
        }
    }
}

fn days(from: Date, to: Date) -> i64 {
    (from.duration_until(to).as_hours() / 24).max(0)
}

pub(crate) const fn ground(ground: complaint::Ground) -> &'static str {
    use complaint::Ground as G;
    match ground {
        G::RegistrationLate => "registration-late",
        G::ServiceLate => "service-late",
        G::ExtraDocuments => "extra-documents",
        G::DocumentsRefused => "documents-refused",
        G::ServiceRefused => "service-refused",
        G::ExtraPayment => "extra-payment",
        G::CorrectionRefused => "correction-refused",
        G::IssueWrong => "issue-wrong",
        G::Suspended => "suspended",
        G::NewDemands => "new-demands",
        G::Other => "other",
    }
}
