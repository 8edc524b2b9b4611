//! Calculates a case's dates from the terms it was accepted under, its suspensions and the current production
//! calendars.
//!
//! A deadline is always recalculated from the day of acceptance. The same rules therefore apply when a
//! suspension ends and when a new calendar is loaded. In the latter case, a node asks every affected case to
//! recalculate ([`Case::recount`]).

use crate::{
    access::stamp,
    case::{
        Case, DueDates, Event, Lifecycle, Reply, Root, State, Step, StepKind, StepRecord, Stepped,
        Suspension,
        decide::{done, known},
        timers,
    },
    catalogue::{
        Catalogue, CatalogueError, Dated, DayKind, Pause, Route, Service, ServiceDeadlines, SuspensionReason,
        Term,
    },
    directory::{Directory, Office},
    entity::{Context, Decision, Entity, EventMeta, Refusal, TimerChange},
    mutants::{self, Fault},
    refusal::{FIELD_INVALID, OFFICE_UNKNOWN, SUSPENSION_REASON_UNKNOWN, SUSPENSION_TOO_LONG, refuse},
    time::local_date,
};
use jiff::civil::Date;
use std::sync::Arc;

/// The catalogue, office and service that a case's dates depend on.
#[derive(Clone, Copy)]
pub(crate) struct TermContext<'a> {
    pub catalogue: &'a Catalogue,
    pub office: &'a Office,
    pub service: &'a Service,
}

/// What a term is counted from.
enum Start<'a> {
    On(Date),
    /// The dates that an imported case's applicant was told.
    Given(&'a ServiceDeadlines),
    /// The case was accepted before acceptances recorded the service's terms.
    Unrecorded,
}

impl TermContext<'_> {
    /// Returns the office's local date at a timestamp.
    pub fn date(&self, at_ms: i64) -> Date {
        local_date(at_ms, self.office.utc_offset_minutes)
    }

    /// Returns the last day of a term triggered by an event on `start`.
    pub fn last_day(&self, term: &Term, start: Date) -> Result<Date, CatalogueError> {
        Ok(self.catalogue.deadline(term, start, &self.office.region)?.date)
    }

    /// Returns the last day for passing on a case that was accepted or returned on `start`.
    pub fn transfer_day(&self, start: Date) -> Result<Option<Date>, CatalogueError> {
        let details = &self.service.details;
        let term = details
            .transfer
            .or_else(|| self.catalogue.agreement(self.service)?.transfer)
            .filter(|_| matches!(details.route, Route::Authority | Route::IssuedByAuthority));
        term.map(|term| self.last_day(&term, start)).transpose()
    }

    /// Moves given dates by a pause: the days that remained when it began continue from its end.
    fn after_pause(
        &self,
        mut dates: ServiceDeadlines,
        pause: &Pause,
    ) -> Result<ServiceDeadlines, CatalogueError> {
        let (kind, region) = (self.service.execution.kind, &self.office.region);
        for deadline in [&mut dates.execution, &mut dates.ready] {
            if pause.resumed > pause.since && pause.since <= deadline.date {
                let days = self.catalogue.days_between(kind, pause.since, deadline.date, region)?;
                *deadline = self.catalogue.deadline(&Term { days, kind }, pause.resumed, region)?;
            }
        }
        Ok(dates)
    }
}

impl Case {
    pub(crate) fn term_context<'a>(&self, catalogue: Dated<'a>) -> Result<TermContext<'a>, Refusal> {
        let office = catalogue.directory.office(&self.root.office);
        let office =
            office.ok_or_else(|| refuse(OFFICE_UNKNOWN).with("office", self.root.office.as_str()))?;
        Ok(TermContext { catalogue: catalogue.catalogue, office, service: self.known_service(catalogue)? })
    }

    /// Returns the last day for passing the case on, counted from `start`. A case from below feature level 9
    /// has none.
    pub(crate) fn transfer_day(
        &self,
        start: Date,
        place: &TermContext<'_>,
    ) -> Result<Option<Date>, CatalogueError> {
        if self.root.edition.is_some() { place.transfer_day(start) } else { Ok(None) }
    }

    /// Returns the last day for passing the case to the authority, if its service sets a term for that.
    pub fn transfer_due(&self) -> Option<Date> {
        self.root.due.as_ref()?.transfer
    }

    /// Returns the finished suspensions with their reasons. If `today` is given, the current suspension is
    /// included as ending then.
    fn pauses(&self, today: Option<Date>, term_context: &TermContext<'_>) -> Vec<(&str, Pause)> {
        let (mut pauses, mut open) = (Vec::new(), None);
        for record in self.history() {
            let day = term_context.date(record.stamp.at_ms);
            if let Step::Suspend { reason, .. } = &record.step {
                open = Some((reason.as_str(), day));
            } else if record.from == State::Suspended && record.to != State::Suspended {
                pauses.extend(open.take().map(|(reason, since)| (reason, Pause { since, resumed: day })));
            }
        }
        let present = open.zip(today).map(|((reason, since), resumed)| (reason, Pause { since, resumed }));
        pauses.extend(present);
        pauses
    }

    /// Calculates the deadlines under the current calendars. If `today` is given, the current suspension ends then.
    ///
    /// The acceptance or the import starts the term and fixes the days for delivery. An extension starts it anew. Suspensions and
    /// the wait for another case are pauses, whose overlaps count once.
    pub(crate) fn deadlines(
        &self,
        due: &DueDates,
        today: Option<Date>,
        place: &TermContext<'_>,
    ) -> Result<ServiceDeadlines, CatalogueError> {
        let (catalogue, region, mut terms) = (place.catalogue, &place.office.region, place.service.terms());
        let mut start = Start::Unrecorded;
        for record in self.history() {
            match (&record.step, self.imported()) {
                (Step::AcceptFor(accepted), _) => (terms, start) = (*accepted, Start::On(due.accepted_on)),
                (Step::Accept, Some(imported)) => {
                    let given = &imported.due.deadlines;
                    // A single date from the other system already includes the delivery.
                    if given.execution == given.ready && !mutants::is_active(Fault::DeliverTwice) {
                        terms.delivery.days = 0;
                    }
                    start = Start::Given(given);
                }
                (Step::Extend(extension), _) => {
                    let (day, until) = (
                        place.date(record.stamp.at_ms),
                        catalogue.next_working_day(extension.until, region)?.date,
                    );
                    (terms.execution.days, start) =
                        (catalogue.days_between(terms.execution.kind, day, until, region)?, Start::On(day));
                }
                _ => {}
            }
        }
        let count = |from: Date, today| {
            let from = self.term_start(from);
            let counted = |(_, pause): (&str, Pause)| Pause { since: pause.since.max(from), ..pause };
            catalogue.paused_deadlines(
                &terms,
                from,
                &Vec::from_iter(self.pauses(today, place).into_iter().map(counted)),
                region,
            )
        };
        match start {
            Start::On(day) => count(day, today),
            // Dates that agree with the service's terms move as those do.
            Start::Given(given)
                if catalogue.paused_deadlines(&terms, due.accepted_on, &[], region).as_ref() == Ok(given) =>
            {
                count(due.accepted_on, today)
            }
            Start::Given(given) => self
                .pauses(today, place)
                .iter()
                .try_fold(given.clone(), |dates, (_, pause)| place.after_pause(dates, pause)),
            // The catalogue's current terms apply if they reproduce the stored deadlines, or if a calendar change explains the difference.
            // Otherwise the terms have changed since the acceptance, so the count starts from the stored deadlines.
            Start::Unrecorded => {
                let (now, stored) = (count(due.accepted_on, None)?, &due.deadlines);
                let same = (now.execution.date, now.ready.date) == (stored.execution.date, stored.ready.date);
                let moved = now.ready.provisional != stored.ready.provisional
                    || !catalogue.is_working_day(stored.execution.date, region)?
                    || !catalogue.is_working_day(stored.ready.date, region)?;
                match (today, &self.root.life) {
                    _ if same || moved => count(due.accepted_on, today),
                    (Some(today), Lifecycle::Suspended(suspension)) => {
                        catalogue.resumed_deadlines(place.service, stored, suspension.since, today, region)
                    }
                    _ => Ok(stored.clone()),
                }
            }
        }
    }

    /// Returns a suspension starting `today`, and its term: the requested one, or else the longest that the
    /// legal act allows.
    pub(crate) fn suspension(
        &self,
        reason: &str,
        requested: Option<&Term>,
        today: Date,
        term_context: &TermContext<'_>,
    ) -> Result<(Suspension, Option<Term>), Refusal> {
        let Some(known) = term_context.service.suspension(reason) else {
            let known: Vec<_> =
                term_context.service.suspensions.iter().map(|reason| reason.code.as_str()).collect();
            return Err(refuse(SUSPENSION_REASON_UNKNOWN)
                .with("reason", reason)
                .with("known", known.join(", ")));
        };
        if requested.is_some_and(|term| term.days == 0) {
            return Err(refuse(FIELD_INVALID).with("term.days", "at least 1"));
        }
        let term = match &known.longest {
            Some(longest) => Some(self.within_act(known, longest, requested, today, term_context)?),
            None => requested.copied(),
        };
        let until = term.map(|term| term_context.last_day(&term, today)).transpose()?;
        Ok((Suspension { from: self.state(), reason: reason.to_owned(), since: today, until }, term))
    }

    /// Checks a suspension's term against the legal act's limit. The limit covers all suspensions for one
    /// reason together, so ending one and starting another gains no days.
    fn within_act(
        &self,
        reason: &SuspensionReason,
        longest: &Term,
        requested: Option<&Term>,
        today: Date,
        term_context: &TermContext<'_>,
    ) -> Result<Term, Refusal> {
        let mut used = Term { days: 0, ..*longest };
        for (_, pause) in self.pauses(None, term_context).iter().filter(|(code, _)| *code == reason.code) {
            let days = term_context.catalogue.days_between(
                used.kind,
                pause.since,
                pause.resumed,
                &term_context.office.region,
            )?;
            used.days = used.days.saturating_add(days);
        }
        let left = Term { days: longest.days.saturating_sub(used.days), ..*longest };
        let term = *requested.unwrap_or(&left);
        let fits = if term.kind == left.kind {
            term.days <= left.days
        } else {
            term_context.last_day(&term, today)? <= term_context.last_day(&left, today)?
        };
        if fits && left.days > 0 {
            return Ok(term);
        }
        let mut refusal = refuse(SUSPENSION_TOO_LONG)
            .with("reason", reason.code.clone())
            .with("longest", longest.to_string())
            .with("act", reason.source.act.clone());
        let (of_ru, of_en) = if used.days == 0 {
            (String::new(), String::new())
        } else {
            refusal = refusal.with("had", used.to_string());
            (
                format!(", из них уже использовано {}", used.days),
                format!(", of which it has had {}", used.days),
            )
        };
        refusal.text_ru = format!(
            "Акт допускает приостановление по этому основанию не дольше {}{of_ru}",
            genitive_days(longest)
        );
        refusal.text_en = format!("The act allows a suspension for this reason of at most {longest}{of_en}");
        Err(refusal)
    }

    /// Returns a partial root with the case's dates recalculated under the current calendars. Only the life
    /// cycle state, deadlines and markers (`Markers`) are filled in.
    pub(crate) fn recalculated(&self, term_context: &TermContext<'_>) -> Result<Root, CatalogueError> {
        let region = term_context.office.region.as_str();
        let rolled = |day: Date| Ok(term_context.catalogue.next_working_day(day, region)?.date);
        let mut life = self.root.life.clone();
        match &mut life {
            Lifecycle::Suspended(Suspension { since, until: Some(until), .. }) => {
                let term = self.steps.iter().rev().find_map(|(_, record)| match &record.step {
                    Step::Suspend { term, .. } => *term,
                    _ => None,
                });
                *until = match term {
                    Some(term) => term_context.last_day(&term, *since)?,
                    None => rolled(*until)?,
                };
            }
            Lifecycle::ReadyForIssue { since_ms, keep_until, .. } => {
                *keep_until = match (*keep_until, &term_context.service.storage) {
                    // The storage term may have changed since. Only roll the date forward, so a result is
                    // stored longer rather than shorter.
                    (Some(last), _) => Some(rolled(last)?),
                    // The year's calendar was missing when the result became ready.
                    (None, Some(storage)) => {
                        Some(term_context.last_day(&storage.term, term_context.date(*since_ms))?)
                    }
                    (None, None) => None,
                };
            }
            _ => {}
        }
        let mut due = self.root.due.clone();
        if let Some(due) =
            due.as_mut().filter(|_| life.state().term_runs() || life.state() == State::Suspended)
        {
            due.deadlines = self.deadlines(due, None, term_context)?;
            if self.awaits_transfer() {
                let start = self.returned().map_or(due.accepted_on, |(_, at_ms)| term_context.date(at_ms));
                due.transfer = self.transfer_day(self.term_start(start), term_context)?;
            }
        }
        Ok(Root { life, due, marks: self.root.marks.clone(), ..Root::default() })
    }

    /// Returns the dates that the case must have after a replayed step. The office and the cluster may have taken
    /// the same suspension or return on different days, so dates that depend on one are counted from this case's
    /// own steps. Other dates stay as the office decided them.
    pub(crate) fn dates_after(
        &self,
        stepped: &Stepped,
        meta: &EventMeta,
        term_context: &TermContext<'_>,
    ) -> Option<DueDates> {
        let mut after = self.clone();
        after.evolve(&Event::Stepped(Box::new(stepped.clone())), meta);
        let moves_dates = |record: &StepRecord| {
            record.from == State::Suspended
                || matches!(record.step.kind(), StepKind::ReturnForCorrection | StepKind::Extend)
        };
        match after.recalculated(term_context) {
            Ok(recalculated) if after.steps().any(moves_dates) => recalculated.due,
            _ => stepped.due.clone(),
        }
    }

    /// Returns true if [`Command::Recount`](crate::case::Command::Recount) would change the case's dates or timers.
    /// `timer` returns the due time of a named timer.
    pub fn needs_recount(
        &self,
        catalogue: &Catalogue,
        directory: &Directory,
        timer: impl Fn(&str) -> Option<i64>,
    ) -> bool {
        // A draft has no dates, so the moment does not matter.
        let dated = Dated { catalogue, directory, now_ms: self.root.changed_ms };
        // Ignored: nothing can be counted without the office and the service.
        let Ok(term_context) = self.term_context(dated) else { return false };
        // Ignored: a missing calendar changes no date, and its load starts another recount.
        let Ok(now) = self.recalculated(&term_context) else { return false };
        self.moves_due(directory).next().is_some()
            || !self.has_same_dates(&now)
            || timers::wanted(&self.root, &term_context)
                .iter()
                .any(|(mark, due_ms)| timer(mark.timer()) != Some(*due_ms))
    }

    /// Returns true if the calendars of `catalogue` give the case another last day than it has.
    pub fn is_moved_by(&self, catalogue: &Catalogue, directory: &Directory) -> bool {
        let dated = Dated { catalogue, directory, now_ms: self.root.changed_ms };
        // Ignored: a recount leaves a case that cannot be counted as it is.
        let now = self.term_context(dated).ok().and_then(|place| self.recalculated(&place).ok());
        now.is_some_and(|now| now.awaited() != self.root.awaited())
    }

    fn has_same_dates(&self, now: &Root) -> bool {
        (&self.root.life, &self.root.due) == (&now.life, &now.due)
    }

    pub(crate) fn recount(&self, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let term_context = self.term_context(context.dated())?;
        let mut now = self.recalculated(&term_context)?;
        let event = if self.has_same_dates(&now) {
            Event::TimersSet
        } else {
            let cleared = timers::clear_outdated(&mut now, context.now_ms, &term_context);
            let state = self.state();
            let record = StepRecord {
                number: self.root.steps_last + 1,
                step: Step::Recount {
                    catalogue: context.catalogue.version(),
                    before: self.root.awaited(),
                    after: now.awaited(),
                },
                from: state,
                to: state,
                stamp: stamp(&self.root.office, context),
                warnings: Vec::new(),
                grounds: None,
            };
            Event::Stepped(Box::new(Stepped {
                record: Arc::new(record),
                life: now.life.clone(),
                due: now.due.clone(),
                request: None,
                cleared,
                edition: None,
            }))
        };
        // The existing timers were calculated with another calendar, so set them all again.
        let timers: Vec<_> = timers::wanted(&now, &term_context)
            .into_iter()
            .map(|(mark, due_ms)| TimerChange::Set { name: mark.timer().to_owned(), due_ms })
            .collect();
        let changes = !timers.is_empty() || matches!(event, Event::Stepped(_));
        let mut decision = done(changes.then_some(event).into_iter().collect(), Reply::None);
        decision.timers = timers;
        Ok(decision)
    }
}

impl Root {
    /// Returns the date that matters to the applicant: when the result is due or, once it is ready, its last
    /// day of storage.
    fn awaited(&self) -> Option<Date> {
        match &self.life {
            Lifecycle::ReadyForIssue { keep_until, .. } => *keep_until,
            _ => self.due.as_ref().map(|due| due.deadlines.ready.date),
        }
    }
}

/// Formats a term in the Russian genitive that follows "не дольше", e.g. `30 календарных дней`.
fn genitive_days(term: &Term) -> String {
    let [one, many] = match term.kind {
        DayKind::Working => ["рабочего дня", "рабочих дней"],
        DayKind::Calendar => ["календарного дня", "календарных дней"],
    };
    okno_text::counted(term.days.into(), [one, many, many])
}
