//! Decides the steps of a case's life cycle: whether a step is allowed, what it changes, and which timers and
//! messages follow.

use super::{
    Advanced, Case, DueDates, Event, INTERAGENCY_MAX, InteragencyRequest, Lifecycle, Outcome, Reply, Root,
    STEPS_MAX, State, Step, StepRecord, Stepped, check,
    deadlines::TermContext,
    decide::{done, known, stamp},
    get, life, timers,
};
use crate::{
    entity::{Context, Decision, Refusal},
    level,
    refusal::{
        CASE_LIMIT, CASE_STEP_IMPOSSIBLE, REQUEST_ANSWERED, REQUEST_UNKNOWN, REQUEST_WITH_CHANNEL,
        STORAGE_NOT_OVER, refuse,
    },
    validators::expect_len,
};
use std::sync::Arc;

/// The effect of a step on the case.
#[derive(Default)]
struct Change {
    life: Lifecycle,
    due: Option<DueDates>,
    request: Option<InteragencyRequest>,
    warnings: Vec<String>,
    /// The step to record, with its calculated values filled in. If `None`, the step is recorded as given.
    recorded: Option<Step>,
}

impl Case {
    pub(super) fn decide_step(&self, step: &Step, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let from = self.state();
        let possible = life::leads_to(from, step.kind());
        if possible.is_empty() {
            let allowed: Vec<_> = life::allowed(from).map(life::StepKind::name).collect();
            return Err(refuse(CASE_STEP_IMPOSSIBLE)
                .with("state", from.name())
                .with("step", step.name())
                .with("possible", allowed.join(", ")));
        }
        if self.root.steps_last >= STEPS_MAX {
            return Err(refuse(CASE_LIMIT).with("steps", format!("at most {STEPS_MAX}")));
        }
        let place = self.term_context(context.catalogue, context.directory)?;
        let Change { life, due, request, warnings, recorded } = self.change(step, &place, context)?;
        let to = life.state();
        debug_assert!(possible.contains(&to), "the table does not lead from {from:?} by {step:?} to {to:?}");

        let mut after =
            Root { life: life.clone(), due: due.clone(), marks: self.root.marks.clone(), ..Root::default() };
        let cleared = timers::clear_outdated(&mut after, context.now_ms, &place);
        let timers = timers::changes(&timers::wanted(&self.root, &place), &timers::wanted(&after, &place));

        let number = self.root.steps_last + 1;
        let reply = Advanced {
            step: number,
            state: to,
            deadline: after.deadline().map(|deadline| deadline.date),
            provisional: after.deadline().and_then(|deadline| deadline.provisional.clone()),
            request: request.as_ref().map_or(0, |request| request.number),
            warnings: warnings.clone(),
        };
        let record = StepRecord {
            number,
            step: recorded.unwrap_or_else(|| step.clone()),
            from,
            to,
            stamp: stamp(&self.root.office, context),
            warnings,
        };
        let stepped =
            Stepped { record: Arc::new(record), life, due, request: request.map(Arc::new), cleared };
        let mut decision = done(vec![Event::Stepped(Box::new(stepped))], Reply::Advanced(reply));
        decision.timers = timers;
        if matches!(to, State::Issued | State::Withdrawn | State::Unclaimed) {
            let (sends, timer) = self.ending(context);
            decision.sends = sends;
            decision.timers.extend(timer);
        }
        decision.sends.extend(self.feed(step, context));
        Ok(decision)
    }

    /// Validates the data of a step that the transition table allows, and returns its effect.
    fn change(&self, step: &Step, place: &TermContext<'_>, context: &Context<'_>) -> Result<Change, Refusal> {
        let now_ms = context.now_ms;
        let today = place.date(now_ms);
        let keep = |life: Lifecycle| Change { life, due: self.root.due.clone(), ..Change::default() };
        Ok(match step {
            Step::Accept | Step::AcceptFor(_) => self.accept(place, context)?,
            Step::RequestInteragency { authority, subject } => {
                check::required("authority", authority, check::LINE_MAX)?;
                check::required("subject", subject, check::TEXT_MAX)?;
                let number = self.root.requests_last + 1;
                if number > INTERAGENCY_MAX {
                    return Err(refuse(CASE_LIMIT).with("requests", format!("at most {INTERAGENCY_MAX}")));
                }
                let request = InteragencyRequest {
                    number,
                    authority: authority.clone(),
                    subject: subject.clone(),
                    sent_ms: now_ms,
                    answered_ms: None,
                    answer: String::new(),
                    ways: super::correspondence::Correspondences::default(),
                };
                Change { request: Some(request), ..keep(Lifecycle::Interagency) }
            }
            Step::InteragencyAnswered { request, answer } => self.answered(*request, answer, now_ms)?,
            Step::SendToAuthority { register_number } => {
                expect_len("register_number", register_number, check::LINE_MAX)?;
                self.expect_satisfied(context)?;
                keep(Lifecycle::AtAuthority { since_ms: now_ms })
            }
            Step::Suspend { reason, term } => {
                let (suspension, term) = self.suspension(reason, term.as_ref(), today, place)?;
                let recorded = Some(Step::Suspend { reason: reason.clone(), term });
                Change { recorded, ..keep(Lifecycle::Suspended(suspension)) }
            }
            Step::Resume { note } => {
                expect_len("note", note, check::TEXT_MAX)?;
                Change { due: self.due_resumed(place, now_ms)?, ..keep(self.life_resumed(now_ms)) }
            }
            Step::ReceiveResult { reference, note } => {
                expect_len("reference", reference, check::LINE_MAX)?;
                expect_len("note", note, check::TEXT_MAX)?;
                keep(Lifecycle::ResultReceived { reference: reference.clone() })
            }
            Step::ReceiveRefusal { reason, reference } => {
                check::required("reason", reason, check::TEXT_MAX)?;
                expect_len("reference", reference, check::LINE_MAX)?;
                let life = Lifecycle::Refused { reason: reason.clone(), reference: reference.clone() };
                Change { due: self.due_resumed(place, now_ms)?, ..keep(life) }
            }
            Step::MakeReady { note } => {
                expect_len("note", note, check::TEXT_MAX)?;
                self.ready(place, context)
            }
            Step::Issue { received_by, paper_copy: _ } => {
                check::required("received_by", received_by, check::LINE_MAX)?;
                keep(Lifecycle::Issued {
                    at_ms: now_ms,
                    outcome: self.outcome(),
                    received_by: received_by.clone(),
                })
            }
            Step::Withdraw { reason } => {
                expect_len("reason", reason, check::TEXT_MAX)?;
                keep(Lifecycle::Withdrawn { reason: reason.clone() })
            }
            Step::RefuseApplication { reason } => {
                check::required("reason", reason, check::TEXT_MAX)?;
                keep(Lifecycle::Withdrawn { reason: reason.clone() })
            }
            Step::MarkUnclaimed => {
                if let Lifecycle::ReadyForIssue { keep_until: Some(last), .. } = &self.root.life
                    && today <= *last
                {
                    return Err(refuse(STORAGE_NOT_OVER).with("keep_until", last.to_string()));
                }
                keep(Lifecycle::Unclaimed { since_ms: now_ms, outcome: self.outcome() })
            }
            Step::Archive => keep(Lifecycle::Archived { after: self.state() }),
            // Unreachable: the transition table never allows this step.
            Step::Recount { .. } => keep(self.root.life.clone()),
        })
    }

    /// Accepts the application. The term starts tomorrow (Civil Code 191). Missing documents only produce
    /// warnings, because the applicant may insist and some documents are obtained by interagency request.
    fn accept(&self, place: &TermContext<'_>, context: &Context<'_>) -> Result<Change, Refusal> {
        let today = place.date(context.now_ms);
        let deadlines = place.catalogue.service_deadlines(place.service, today, &place.office.region)?;
        let present: Vec<_> = self.documents.iter().map(|(_, document)| document.kind.as_str()).collect();
        let missing = place.service.missing_documents(&present);
        let due = DueDates {
            accepted_ms: context.now_ms,
            accepted_on: today,
            catalogue_version: place.catalogue.version(),
            deadlines,
            verified: place.service.term_verified(),
        };
        Ok(Change {
            life: Lifecycle::Accepted,
            due: Some(due),
            request: None,
            warnings: missing.map(|document| format!("DOCUMENT_MISSING {}", document.code)).collect(),
            recorded: level::allows(context.level, level::CALENDARS)
                .then(|| Step::AcceptFor(place.service.terms())),
        })
    }

    fn answered(&self, number: u32, answer: &str, now_ms: i64) -> Result<Change, Refusal> {
        check::required("answer", answer, check::TEXT_MAX)?;
        let request = get(&self.requests, number)
            .ok_or_else(|| refuse(REQUEST_UNKNOWN).with("request", number.to_string()))?;
        if request.answered_ms.is_some() {
            return Err(refuse(REQUEST_ANSWERED).with("request", number.to_string()));
        }
        if let Some(exchange) = self.exchange_of(number) {
            return Err(refuse(REQUEST_WITH_CHANNEL)
                .with("request", number.to_string())
                .with("channel", exchange.channel.clone()));
        }
        let request = InteragencyRequest {
            answered_ms: Some(now_ms),
            answer: answer.to_owned(),
            ..request.as_ref().clone()
        };
        let life = match &self.root.life {
            // An answer never ends a suspension.
            paused @ Lifecycle::Suspended(_) => paused.clone(),
            _ if self.blocking() > 1 => Lifecycle::Interagency,
            _ => Lifecycle::Accepted,
        };
        Ok(Change { life, due: self.root.due.clone(), request: Some(request), ..Change::default() })
    }

    /// Returns the due dates, excluding all suspensions, if the current one ends now.
    fn due_resumed(&self, place: &TermContext<'_>, now_ms: i64) -> Result<Option<DueDates>, Refusal> {
        let (Some(due), Lifecycle::Suspended(_)) = (&self.root.due, &self.root.life) else {
            return Ok(self.root.due.clone());
        };
        let deadlines = self.deadlines(due, Some(place.date(now_ms)), place)?;
        Ok(Some(DueDates { deadlines, ..due.clone() }))
    }

    fn life_resumed(&self, now_ms: i64) -> Lifecycle {
        let Lifecycle::Suspended(suspension) = &self.root.life else { return self.root.life.clone() };
        match suspension.from {
            State::AtAuthority => {
                let sent = self
                    .steps
                    .iter()
                    .rev()
                    .find(|(_, step)| matches!(step.step, Step::SendToAuthority { .. }));
                Lifecycle::AtAuthority { since_ms: sent.map_or(now_ms, |(_, step)| step.stamp.at_ms) }
            }
            State::Interagency if self.blocking() > 0 => Lifecycle::Interagency,
            _ => Lifecycle::Accepted,
        }
    }

    fn ready(&self, place: &TermContext<'_>, context: &Context<'_>) -> Change {
        let mut warnings = Vec::new();
        let keep_until = place.service.storage.as_ref().and_then(|storage| {
            match place.last_day(&storage.term, place.date(context.now_ms)) {
                Ok(last) => Some(last),
                Err(error) => {
                    // A missing calendar for next year must not block the hand-out. The storage term is left
                    // open instead.
                    warnings.push(format!("{} keep_until", Refusal::from(error).reason));
                    None
                }
            }
        });
        let life = Lifecycle::ReadyForIssue { since_ms: context.now_ms, outcome: self.outcome(), keep_until };
        Change { life, due: self.root.due.clone(), warnings, ..Change::default() }
    }

    fn outcome(&self) -> Outcome {
        match &self.root.life {
            Lifecycle::Refused { .. } => Outcome::Refusal,
            Lifecycle::ReadyForIssue { outcome, .. }
            | Lifecycle::Issued { outcome, .. }
            | Lifecycle::Unclaimed { outcome, .. } => *outcome,
            Lifecycle::Unopened
            | Lifecycle::Draft
            | Lifecycle::Accepted
            | Lifecycle::Interagency
            | Lifecycle::AtAuthority { .. }
            | Lifecycle::Suspended(_)
            | Lifecycle::ResultReceived { .. }
            | Lifecycle::Withdrawn { .. }
            | Lifecycle::Archived { .. } => Outcome::Result,
        }
    }
}
