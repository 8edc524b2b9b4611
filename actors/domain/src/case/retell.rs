//! What a case makes of an entry of its office's journal (ADR 0021).
//!
//! | The case here | The entry |
//! |---|---|
//! | has carried the same request out | changes nothing |
//! | is what the office decided on (`footing`) | counts as it was decided, whatever catalogue and directory say now |
//! | has moved on | is decided again at its own time; if that is refused, a task keeps it |
//!
//! Invariants:
//! - an acceptance and an issue are facts with a paper: they count with the office's dates, also against the table of steps,
//!   unless the case has its own already;
//! - the case's queue hears nothing again that it heard in the office;
//! - marks, timers and notices follow from the case as it is here, and nothing fires before the rest of the journal can have come.

use super::{
    Case, Command, Event, Life, LinkAnswer, Mark, Reply, Root, State, Step, StepKind, StepRecord, Stepped,
    ask::BODIES_TIMER,
    decide::{done, known},
    life::leads_to,
    officer::is_done,
    scans::Act,
    terms,
};
use crate::{
    entity::{Context, Decision, Entity, EventMeta, Kind, Refusal, TimerChange},
    message::Message,
    number::CaseNumber,
    outpost::{
        Deed, Done, Doubt, Retelling, Told, Why,
        retelling::{expect, own_office, unsound},
    },
    refusal::{CASE_STEP_IMPOSSIBLE, DOCUMENT_UNKNOWN, PRINT_UNKNOWN, REQUEST_UNKNOWN, refuse},
    time::MINUTE_MS,
};
use std::sync::Arc;

/// A journal is told many times faster than it was written. So what is due waits for this part of an entry's age: by then the
/// case's later entries are here, and nobody is told "accepted" of what they have already collected.
const REST_PART: i64 = 10;
const REST_MIN_MS: i64 = 2_000;
const REST_MAX_MS: i64 = 30 * MINUTE_MS;

type Deeds = Done<Command, Event, Reply>;

/// The step of an entry that a visitor holds a paper of.
fn fact(done: &Deeds) -> Option<&Stepped> {
    stepped(done).filter(|stepped| matches!(stepped.record.step.kind(), StepKind::Accept | StepKind::Issue))
}

fn stepped(done: &Deeds) -> Option<&Stepped> {
    done.events.iter().find_map(|event| match event {
        Event::Stepped(stepped) => Some(&**stepped),
        _ => None,
    })
}

impl Case {
    pub(super) fn take_told(
        &self,
        told: &Told<'_>,
        context: &Context<'_>,
    ) -> Result<Retelling<Self>, Refusal> {
        let Deed::Case(done) = &told.entry.deed else { return Err(unsound("deed")) };
        match &done.command {
            Some(Command::Open(opening)) if !self.exists() => own_office(&opening.office, told.office)?,
            _ => known(self).and_then(|()| own_office(&self.root.office, told.office))?,
        }
        let mut retelling = match &done.command {
            None => self.take_answers(done)?,
            Some(command) => {
                // An officer may have lost the right since; anybody else never had it.
                let barred = match self.authorise(command, context) {
                    Err(refusal) if context.origin.principal.kind != "operator" => return Err(refusal),
                    allowed => allowed.err(),
                };
                let retelling = self.take_command(command, done, told, context)?;
                let counts = !retelling.decision.events.is_empty();
                let barred = barred.map(|refusal| Doubt {
                    refusal: Some(refusal),
                    ..Doubt::new(Why::PersonBarred, true).with("person", context.origin.principal.id.as_str())
                });
                retelling.doubted(self.other_world(done, context).or(barred).filter(|_| counts))
            }
        };
        retelling.decision = self.in_line(retelling.decision, told, context);
        Ok(retelling)
    }

    fn take_command(
        &self,
        command: &Command,
        done: &Deeds,
        told: &Told<'_>,
        context: &Context<'_>,
    ) -> Result<Retelling<Self>, Refusal> {
        let nothing = || Retelling::nothing(done.reply.as_ref());
        Ok(match command {
            // The sheet in the visitor's hand is the office's. The same bytes are recorded once.
            Command::RecordPrint { sheet, .. } => {
                self.anew(&Command::RecordPrint { sheet: sheet.clone(), once: false }, done, told, context)
            }
            _ if told.repeated => nothing().doubted(fact(done).and_then(|fact| self.other_deadline(fact))),
            // Its id derives from the request.
            Command::Open(_) if self.exists() => nothing(),
            Command::ChooseNotices(_)
                if self
                    .choice()
                    .is_some_and(|own| own.at_ms > context.now_ms && own.by != context.origin.principal) =>
            {
                nothing()
            }
            // They rest on what no footing has, and no paper shows them.
            Command::ChooseNotices(_)
            | Command::TakeOver
            | Command::BringUpToDate
            | Command::Recount
            | Command::NoteCheck(_) => {
                self.decide(command, context).map_or_else(|_| nothing(), Retelling::of)
            }
            _ if told.entry.footing.digest == self.rests_on(None).digest => {
                self.adopt(command, done, told, context)?
            }
            _ => match fact(done) {
                Some(fact) => self.take_fact(fact, done, told, context)?,
                None => self.anew(command, done, told, context),
            },
        })
    }

    /// The events as they were decided.
    fn adopt(
        &self,
        command: &Command,
        done: &Deeds,
        told: &Told<'_>,
        context: &Context<'_>,
    ) -> Result<Retelling<Self>, Refusal> {
        let mut decision = Retelling::<Self>::nothing(done.reply.as_ref()).decision;
        decision.events.extend(done.events.iter().filter_map(|event| match event {
            Event::Listed { .. } if self.listed => None,
            Event::Listed { applicants, officer } => Some(Event::Listed {
                applicants: *applicants,
                officer: self.officer.clone().or(officer.clone()),
            }),
            other => Some(other.clone()),
        }));
        self.expect_sound(&decision.events, told.office, false, context)?;
        decision.sends = told.entry.sends();
        decision.sends.iter().try_for_each(|send| self.expect_own(send, told.office, context))?;
        if stepped(done)
            .is_some_and(|one| matches!(one.record.to, State::Issued | State::Withdrawn | State::Unclaimed))
        {
            // Letters may have come, whose year begins now.
            decision.timers.extend(self.ending(context).1);
        }
        Ok(Retelling { command: Some(command.clone()), ..Retelling::of(decision) })
    }

    /// The command, decided again.
    fn anew(
        &self,
        command: &Command,
        done: &Deeds,
        told: &Told<'_>,
        context: &Context<'_>,
    ) -> Retelling<Self> {
        let nothing = || Retelling::nothing(done.reply.as_ref());
        let Some(mut command) = self.renumbered(command, &told.entry.footing) else {
            let gone = match command {
                Command::RemoveDocument { .. } => return nothing(),
                Command::Scan(_) => DOCUMENT_UNKNOWN,
                Command::AttachSigned { .. } => PRINT_UNKNOWN,
                _ => REQUEST_UNKNOWN,
            };
            return nothing().doubted(Some(self.moved(false, Some(refuse(gone)))));
        };
        // Pages go behind whatever is there.
        if let Command::Scan(change) = &mut command
            && matches!(change.act, Act::Add(_))
        {
            change.revision = None;
        }
        // A pause does not end before it began; and the one that the office has ended was another.
        let paused = self.steps().filter(|step| step.step.kind() == StepKind::Suspend).last();
        let paused_ms =
            paused.filter(|_| self.state() == State::Suspended).map_or(0, |step| step.stamp.at_ms);
        let decided = match &command {
            Command::Advance { step: Step::Resume { .. } } if paused_ms > context.now_ms => {
                Err(refuse(CASE_STEP_IMPOSSIBLE).with("state", self.state().name()).with("step", "resume"))
            }
            Command::Advance { .. } => {
                self.decide(&command, &Context { now_ms: context.now_ms.max(paused_ms), ..*context })
            }
            _ => self.decide(&command, context),
        };
        match decided {
            Ok(decision) => {
                let doubt = self.corrected_here(done).then(|| self.moved(true, None));
                Retelling { decision, command: Some(command), doubt }
            }
            Err(_) if stepped(done).is_some_and(|stepped| self.has_taken(&stepped.record)) => nothing(),
            Err(refusal) => nothing().doubted(Some(self.moved(false, Some(refusal)))),
        }
    }

    /// Somebody has taken the very same step here, and it was the last of its kind.
    fn has_taken(&self, record: &StepRecord) -> bool {
        let last = self.steps().filter(|own| own.step.kind() == record.step.kind()).last();
        last.is_some_and(|own| own.step == record.step && own.number >= record.number)
    }

    /// The entry corrects an applicant who was corrected here, too, and otherwise.
    fn corrected_here(&self, done: &Deeds) -> bool {
        done.events.iter().any(|event| {
            let Event::ApplicantsCorrected(corrected) = event else { return false };
            (1..).zip(&self.applicants).any(|(number, own)| {
                let told = corrected.applicants.iter().find(|one| one.number == number);
                told.is_some_and(|one| one.before != *own && one.after != *own)
            })
        })
    }

    /// An acceptance or an issue, in a case that has moved on.
    fn take_fact(
        &self,
        fact: &Stepped,
        done: &Deeds,
        told: &Told<'_>,
        context: &Context<'_>,
    ) -> Result<Retelling<Self>, Refusal> {
        let (from, kind) = (self.state(), fact.record.step.kind());
        let to = if kind == StepKind::Accept { State::Accepted } else { State::Issued };
        expect(fact.life.state() == to, "events")?;
        let nothing = Retelling::nothing(done.reply.as_ref());
        if self.steps().any(|own| own.step.kind() == kind) {
            let same = if to == State::Issued { self.has_taken(&fact.record) } else { !is_done(from) };
            return Ok(nothing.doubted(if same {
                self.other_deadline(fact)
            } else {
                Some(self.moved(false, None))
            }));
        }
        let record = StepRecord { number: self.root.steps_last + 1, from, ..StepRecord::clone(&fact.record) };
        let mut decision = nothing.decision;
        if let Reply::Advanced(advanced) = &mut decision.reply {
            advanced.step = record.number;
        }
        decision.events.push(Event::Stepped(Box::new(Stepped {
            record: Arc::new(record),
            life: fact.life.clone(),
            due: self.root.due.clone().or_else(|| fact.due.clone()),
            request: None,
            cleared: Vec::new(),
        })));
        self.expect_sound(&decision.events, told.office, true, context)?;
        if to == State::Issued {
            let (sends, timer) = self.ending(context);
            // A case that was over has called its requests off.
            decision.sends = if is_done(from) { Vec::new() } else { sends };
            decision.timers.extend(timer);
        } else if is_done(from) {
            decision.timers.push(TimerChange::Clear { name: BODIES_TIMER.to_owned() });
        }
        let decision = self.with_report(self.with_release(decision), context);
        Ok(Retelling::of(decision).doubted(leads_to(from, kind).is_empty().then(|| self.moved(true, None))))
    }

    /// What the queue has answered the case in the office.
    fn take_answers(&self, done: &Deeds) -> Result<Retelling<Self>, Refusal> {
        let [event] = &done.events[..] else { return Err(unsound("events")) };
        let taken = match event {
            Event::NumberGiven(number) => return Ok(self.take_number(*number)),
            Event::TicketAnswered { answer } => {
                let link = self.root.ticket.as_ref();
                link.is_some_and(|link| link.answer != *answer && link.answer != LinkAnswer::Linked)
            }
            Event::OfficerSet(_) => self.officer.is_none(),
            _ => return Err(unsound("events")),
        };
        Ok(Retelling::of(done_with(taken.then(|| event.clone()))))
    }

    /// The office's number is on its receipt. One that the cluster gave behind the office's copy gives way, unless it was printed
    /// too: that the case was accepted here says nothing, since that answer may never have arrived.
    fn take_number(&self, number: CaseNumber) -> Retelling<Self> {
        let given = Retelling::of(done_with(Some(Event::NumberGiven(number))));
        let Some(own) = self.root.number else { return given };
        let twice = |stands| Some(Doubt::new(Why::NameTwice, stands).with("number", own.to_string()));
        let accepted_ms = self.root.due.as_ref().map_or(i64::MAX, |due| due.accepted_ms);
        if own == number {
            Retelling::nothing(None)
        } else if self.prints().any(|print| print.stamp.at_ms >= accepted_ms) {
            Retelling::nothing(None).doubted(twice(false))
        } else {
            // From the acceptance on, the portal and notices may have named it.

            given.doubted(twice(true).filter(|_| self.root.due.is_some()))
        }
    }

    fn moved(&self, stands: bool, refusal: Option<Refusal>) -> Doubt {
        let mut doubt =
            Doubt { refusal, ..Doubt::new(Why::CaseMoved, stands) }.with("state", self.state().name());
        if let Some(last) = self.steps().last() {
            let by = &last.stamp.by;
            doubt = doubt
                .with("step", last.step.name())
                .with("by", format!("{}/{}", by.kind, by.id))
                .with("at_ms", last.stamp.at_ms.to_string());
        }
        if let Life::Withdrawn { reason } = &self.root.life {
            doubt = doubt.with("reason", reason.as_str());
        }
        doubt
    }

    /// The case was accepted here too, for another day than the office's receipt names.
    fn other_deadline(&self, fact: &Stepped) -> Option<Doubt> {
        let told = fact.due.as_ref().filter(|_| fact.record.step.kind() == StepKind::Accept)?;
        let own = self.root.due.as_ref()?.deadlines.ready.date;
        (own != told.deadlines.ready.date)
            .then(|| Doubt::new(Why::TermChanged, false).with("deadline", own.to_string()))
    }

    /// What the catalogue of now says against an opening or an acceptance.
    fn other_world(&self, done: &Deeds, context: &Context<'_>) -> Option<Doubt> {
        let accepted =
            fact(done).filter(|fact| fact.record.to == State::Accepted).and_then(|fact| fact.due.as_ref());
        let code = match &done.command {
            Some(Command::Open(opening)) => &opening.service,
            _ => accepted.map(|_| &self.root.service)?,
        };
        if context.catalogue.service(code).is_none_or(|service| !service.active) {
            return Some(Doubt::new(Why::ServiceEnded, true).with("service", code.as_str()));
        }
        let (due, place) = (accepted?, self.place(context.catalogue, context.directory).ok()?);
        let now =
            context.catalogue.service_deadlines(place.service, due.accepted_on, &place.office.region).ok()?;
        (now.ready.date != due.deadlines.ready.date)
            .then(|| Doubt::new(Why::TermChanged, true).with("deadline", now.ready.date.to_string()))
    }

    /// Brings marks, timers and messages of a decision into line with what only the cluster knows.
    fn in_line(
        &self,
        mut decision: Decision<Self>,
        told: &Told<'_>,
        context: &Context<'_>,
    ) -> Decision<Self> {
        // That the work is done may be said twice, and the office's queue may not have known of the work.
        decision.sends.retain(|send| send.target.kind != Kind::Queue || send.message == Message::CaseDone);
        if decision.events.is_empty() {
            return decision;
        }
        // The office had no numbers left. Feeds wait for an accepted case's number.
        if decision.events.iter().any(|event| matches!(event, Event::Stepped(_))) {
            decision = self.with_number(decision, context);
        }
        let age_ms = told.now_ms.saturating_sub(context.now_ms);
        // A request has waited for the line: its time for an answer begins now.
        for send in &mut decision.sends {
            if let Message::ChannelRequest(request) = &mut send.message {
                request.expires_ms = request.expires_ms.map(|at_ms| at_ms.saturating_add(age_ms));
            }
        }
        let meta = EventMeta { time_ms: context.now_ms, origin: context.origin.clone() };
        let mut case = self.clone();
        for event in &mut decision.events {
            if let (Event::Stepped(stepped), Ok(place)) =
                (&mut *event, case.place(context.catalogue, context.directory))
            {
                let (life, due) = (stepped.life.clone(), stepped.due.clone());
                // A term that was stopped in time has not run out, whatever was marked here since.
                let goes_on = life.state().term_runs() || life.state() == case.state();
                let mut after = Root { life, due, marks: case.root.marks.clone(), ..Root::default() };
                let at_ms = if goes_on { told.now_ms } else { context.now_ms };
                stepped.cleared = terms::clear_outdated(&mut after, at_ms, &place);
                let fetched =
                    stepped.record.to == State::Issued && after.marks.storage_over_ms > Some(context.now_ms);
                stepped.cleared.extend(fetched.then_some(Mark::StorageOver));
            }
            case.evolve(event, &meta);
        }
        let of_mark = |timer: &TimerChange| {
            let (TimerChange::Set { name, .. } | TimerChange::Clear { name }) = timer;
            Mark::ALL.iter().any(|mark| mark.timer() == name)
        };
        decision.timers.retain(|timer| !of_mark(timer));
        decision.timers.extend(match case.place(context.catalogue, context.directory) {
            Ok(place) => {
                terms::changes(&terms::wanted(&self.root, &place), &terms::wanted(&case.root, &place))
            }
            // Its service is gone: the office knew the days.
            Err(_) => told.entry.timers().into_iter().filter(of_mark).collect(),
        });
        let mut decision = self.with_notices(decision, context);
        let rest_ms = (age_ms / REST_PART).clamp(REST_MIN_MS, REST_MAX_MS);
        for timer in &mut decision.timers {
            if let TimerChange::Set { due_ms, .. } = timer
                && *due_ms <= told.now_ms
            {
                *due_ms = told.now_ms + rest_ms;
            }
        }
        decision
    }
}

fn done_with(event: Option<Event>) -> Decision<Case> {
    done(event.into_iter().collect(), Reply::None)
}
