//! Decides the steps of a case's life cycle: whether a step is allowed, and what it changes.

use crate::{
    access::stamp,
    case::{
        Advanced, Case, DueDates, Edition, Event, Grounds, INTERAGENCY_MAX, InteragencyRequest,
        InternalRequest, Lifecycle, Outcome, Reply, Root, STEPS_MAX, State, Step, StepKind, StepRecord,
        Stepped, check,
        deadlines::TermContext,
        decide::{done, known},
        get, grounds,
        internal::internal_request,
        roles, routes, timers,
    },
    catalogue::Route,
    entity::{Context, Decision, Refusal},
    level,
    refusal::{
        CASE_LIMIT, CASE_STEP_IMPOSSIBLE, COPIES_ISSUED_TOGETHER, FIELD_INVALID, REQUEST_ANSWERED,
        REQUEST_UNKNOWN, REQUEST_WITH_CHANNEL, RESULT_UNNAMED, ROUTE_BYPASSED, SERVICE_INACTIVE,
        SIGNATURE_MISSING, STORAGE_NOT_OVER, refuse,
    },
    validators::expect_len,
};
use jiff::civil::Date;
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
    grounds: Option<Grounds>,
}

impl Case {
    pub(crate) fn decide_step(&self, step: &Step, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let from = self.state();
        if step.level() >= level::SERVICES {
            context.require_level(step.level())?;
        }
        if let Some(closing) = self.closing_step(step)? {
            return self.decide_step(&closing, context);
        }
        // A draft ends under the edition in force, and follows that edition's route.
        let in_force = self.service(context.dated()).filter(|_| from == State::Draft);
        let edition = in_force.and_then(|service| Edition::recorded(service, context));
        let route = edition.map_or(self.route(), |edition| edition.route);
        let possible = routes::leads_to(route, from, step.kind());
        if possible.is_empty() {
            let allowed: Vec<_> = self.steps_on(route).into_iter().map(StepKind::name).collect();
            return Err(refuse(CASE_STEP_IMPOSSIBLE)
                .with("state", from.name())
                .with("step", step.name())
                .with("possible", allowed.join(", ")));
        }
        if self.is_held_back(step.kind()) {
            self.expect_not_waiting()?;
        }
        if self.root.steps_last >= STEPS_MAX && crate::case::size::is_repeatable(step.kind()) {
            return Err(refuse(CASE_LIMIT).with("steps", format!("at most {STEPS_MAX}")));
        }
        self.expect_paper_for(step.kind(), context)?;
        if let Step::CompleteOnTheSpot { reference, received_by } = step {
            return self.complete_on_the_spot(reference, received_by, context);
        }
        let mut place = self.term_context(context.dated())?;
        // A draft that is turned away stays on its own edition, whose lists the officer saw.
        let edition = edition.filter(|_| !possible.contains(&State::Withdrawn));
        if let (Some(stored), None) = (self.stored_service(context.catalogue), edition) {
            place.service = stored;
        }
        let Change { life, due, request, mut warnings, recorded, grounds } =
            self.change(step, &place, context)?;
        if routes::is_tolerated(route, step.kind()) {
            warnings.push(ROUTE_BYPASSED.code.to_owned());
        }
        warnings.extend(self.skipped_tasks(step.kind(), context));
        let to = life.state();
        debug_assert!(possible.contains(&to), "the table does not lead from {from:?} by {step:?} to {to:?}");

        let mut after =
            Root { life: life.clone(), due: due.clone(), marks: self.root.marks.clone(), ..Root::default() };
        let cleared = timers::clear_outdated(&mut after, context.now_ms, &place);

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
            stamp: stamp(self.acting_office(context), context),
            warnings,
            grounds: grounds.map(Box::new),
        };
        let stepped =
            Stepped { record: Arc::new(record), life, due, request: request.map(Arc::new), cleared, edition };
        let mut decision = done(vec![Event::Stepped(Box::new(stepped))], Reply::Advanced(reply));

        if matches!(to, State::Withdrawn | State::Refused) {
            decision.events.extend(self.withdraw_internal(context.now_ms));
        }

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
                self.request(authority, subject, None, now_ms)?
            }
            Step::RequestInternal { addressee, subject, term } => {
                let (internal, authority) = internal_request(self, addressee, term, place, context)?;
                let change = self.request(&authority, subject, Some(internal), now_ms)?;
                Change {
                    recorded: Some(Step::RequestInteragency { authority, subject: subject.clone() }),
                    ..change
                }
            }
            Step::InteragencyAnswered { request, answer } => self.answered(*request, answer, now_ms)?,
            Step::SendToAuthority { register_number } => {
                expect_len("register_number", register_number, check::LINE_MAX)?;
                self.expect_satisfied(context)?;
                let warnings = self.unchecked_requests(context.dated());
                Change { warnings, ..keep(Lifecycle::AtAuthority { since_ms: now_ms }) }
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
                // On the automatic route, an officer decides exactly when a mandatory request has failed.
                let mut warnings = Vec::new();
                if self.state() == State::Accepted && self.route() != Route::Automatic {
                    self.expect_satisfied(context)?;
                    warnings = self.unchecked_requests(context.dated());
                }
                Change { warnings, ..keep(Lifecycle::ResultReceived { reference: reference.clone() }) }
            }
            Step::ReceiveRefusal { reason, reference } => {
                grounds::resolve(&[], &[], reason)?;
                expect_len("reference", reference, check::LINE_MAX)?;
                let life = Lifecycle::Refused { reason: reason.clone(), reference: reference.clone() };
                Change { due: self.due_resumed(place, now_ms)?, ..keep(life) }
            }
            Step::RefuseOnGrounds { grounds, reason, reference } => {
                expect_len("reference", reference, check::LINE_MAX)?;
                let (codes, reason) =
                    grounds::resolve(grounds, &place.service.details.refusal_grounds, reason)?;
                let life = Lifecycle::Refused { reason: reason.clone(), reference: reference.clone() };
                Change {
                    due: self.due_resumed(place, now_ms)?,
                    recorded: Some(Step::ReceiveRefusal { reason, reference: reference.clone() }),
                    grounds: Some(Grounds { codes, missing_documents: Vec::new() }),
                    ..keep(life)
                }
            }
            Step::ReturnForCorrection { reason } => {
                check::required("reason", reason, check::TEXT_MAX)?;
                let transfer = self.transfer_day(today, place)?;
                let due = self.root.due.clone().map(|due| DueDates { transfer, ..due });
                Change { due, ..keep(Lifecycle::Accepted) }
            }
            Step::RegisterResult { reference, note } => {
                check::required("reference", reference, check::LINE_MAX)?;
                expect_len("note", note, check::TEXT_MAX)?;
                // The case gets its dates, because its number is hidden without them.
                let Change { due, mut warnings, .. } = self.accept(place, context)?;
                let ready = self.ready(place, context);
                warnings.extend(ready.warnings);
                Change { due, warnings, ..keep(ready.life) }
            }
            Step::MakeReady { note } => {
                expect_len("note", note, check::TEXT_MAX)?;
                if self.awaits_signature(context.dated()) {
                    return Err(refuse(SIGNATURE_MISSING));
                }
                self.ready(place, context)
            }
            Step::Issue { received_by, paper_copy: _ } => {
                check::required("received_by", received_by, check::LINE_MAX)?;
                let life = Lifecycle::Issued {
                    at_ms: now_ms,
                    outcome: self.outcome(),
                    received_by: received_by.clone(),
                };
                let mut warnings = self.recipient_warnings(received_by, place, today);
                let is_collected = !matches!(self.route(), Route::IssuedByAuthority | Route::OnTheSpot);
                if is_collected && level::allows(context.level, level::PARTIES) && self.owed().len() > 1 {
                    warnings.push(COPIES_ISSUED_TOGETHER.code.to_owned());
                }
                Change { warnings, ..keep(life) }
            }
            Step::HandOut { received_by, .. } => {
                check::required("received_by", received_by, check::LINE_MAX)?;
                Change {
                    warnings: self.recipient_warnings(received_by, place, today),
                    ..keep(self.root.life.clone())
                }
            }
            Step::Withdraw { reason } => {
                expect_len("reason", reason, check::TEXT_MAX)?;
                keep(Lifecycle::Withdrawn { reason: reason.clone() })
            }
            Step::RefuseApplication { reason } => {
                check::required("reason", reason, check::TEXT_MAX)?;
                self.turn_away(Vec::new(), reason.clone(), place, context)
            }
            Step::RefuseAcceptance { grounds, reason } => {
                let list = &place.service.details.acceptance_grounds;
                if grounds.is_empty() && !list.is_empty() {
                    let codes: Vec<_> = list.iter().map(|ground| ground.code.as_str()).collect();
                    return Err(crate::case::amend::explained(
                        FIELD_INVALID,
                        "Отметьте основание отказа",
                        "Choose a ground for the refusal",
                    )
                    .with("grounds", format!("at least one of {}", codes.join(", "))));
                }
                let (codes, reason) = grounds::resolve(grounds, list, reason)?;
                self.turn_away(codes, reason, place, context)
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
            // Unreachable: the transition table never allows the first four, and the last is taken as four steps.
            Step::Recount { .. }
            | Step::Revoke { .. }
            | Step::Extend(_)
            | Step::Annul { .. }
            | Step::CompleteOnTheSpot { .. } => keep(self.root.life.clone()),
        })
    }

    /// Returns the warnings about whoever collects. Released clients do not state a capacity, so it is read from the text.
    fn recipient_warnings(&self, received_by: &str, place: &TermContext<'_>, today: Date) -> Vec<String> {
        let mut warnings = check::recipient(&self.applicants, received_by, today);
        let is_attorney =
            ["доверенност", "attorney"].iter().any(|word| received_by.to_lowercase().contains(word));
        if is_attorney
            && self.requirements(place.service).is_collected_in_person(place.service.representative)
        {
            warnings.push(crate::refusal::REPRESENTATIVE_NOT_ALLOWED.code.to_owned());
        }
        warnings
    }

    fn request(
        &self,
        authority: &str,
        subject: &str,
        internal: Option<InternalRequest>,
        now_ms: i64,
    ) -> Result<Change, Refusal> {
        check::required("authority", authority, check::LINE_MAX)?;
        check::required("subject", subject, check::TEXT_MAX)?;
        let number = self.root.requests_last + 1;
        if number > INTERAGENCY_MAX {
            return Err(refuse(CASE_LIMIT).with("requests", format!("at most {INTERAGENCY_MAX}")));
        }
        let request = InteragencyRequest {
            number,
            authority: authority.to_owned(),
            subject: subject.to_owned(),
            sent_ms: now_ms,
            answered_ms: None,
            answer: String::new(),
            ways: crate::case::correspondence::Correspondences::default(),
            internal: internal.map(Box::new),
        };
        let (life, due) = (Lifecycle::Interagency, self.root.due.clone());
        Ok(Change { life, due, request: Some(request), ..Change::default() })
    }

    /// Refuses the application and records the missing documents, because nothing else may be demanded when
    /// the applicant comes again.
    fn turn_away(
        &self,
        codes: Vec<String>,
        reason: String,
        place: &TermContext<'_>,
        context: &Context<'_>,
    ) -> Change {
        let recorded = self.state() == State::Draft && level::allows(context.level, level::SERVICES);
        let needs = self.requirements_on(place.service, place.date(context.now_ms));
        let missing_documents =
            self.lacking(place.service, &needs).iter().map(|kind| kind.code.clone()).collect();
        Change {
            life: Lifecycle::Withdrawn { reason: reason.clone() },
            due: self.root.due.clone(),
            recorded: Some(Step::RefuseApplication { reason }),
            grounds: recorded.then_some(Grounds { codes, missing_documents }),
            ..Change::default()
        }
    }

    /// Accepts the application. The term starts tomorrow (Civil Code 191). Missing documents only produce
    /// warnings, because the applicant may insist and some documents are obtained by interagency request.
    fn accept(&self, place: &TermContext<'_>, context: &Context<'_>) -> Result<Change, Refusal> {
        let today = place.date(context.now_ms);
        let deadlines =
            place.catalogue.service_deadlines(place.service, self.term_start(today), &place.office.region)?;
        self.expect_same_form(place.service, place.catalogue)?;
        roles::expect_known_roles(&self.applicants, place.service)?;
        let needs = self.requirements_on(place.service, today);
        let mut warnings: Vec<_> = self
            .lacking(place.service, &needs)
            .iter()
            .map(|kind| format!("DOCUMENT_MISSING {}", kind.code))
            .collect();
        warnings.extend(self.answers_warning(place.service));
        warnings.extend(roles::expect_counts(&self.applicants, place.service)?);
        warnings.extend(roles::minor_warnings(&self.applicants, today, context));
        warnings.extend(check::expired_documents(&self.applicants, today));
        warnings.extend(self.fee_warning(place.service, &needs));
        let is_offered = place.service.active && place.service.is_offered_in(&self.root.office);
        warnings.extend((!is_offered).then(|| SERVICE_INACTIVE.code.to_owned()));
        let due = DueDates {
            accepted_ms: context.now_ms,
            accepted_on: today,
            catalogue_version: place.catalogue.version(),
            deadlines,
            verified: place.service.term_verified(),
            transfer: place.transfer_day(self.term_start(today))?,
        };
        Ok(Change {
            life: Lifecycle::Accepted,
            due: Some(due),
            request: None,
            warnings,
            grounds: None,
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
            State::AtAuthority => Lifecycle::AtAuthority {
                since_ms: self.sending_step().map_or(now_ms, |step| step.stamp.at_ms),
            },
            State::Interagency if self.blocking() > 0 => Lifecycle::Interagency,
            _ => Lifecycle::Accepted,
        }
    }

    fn ready(&self, place: &TermContext<'_>, context: &Context<'_>) -> Change {
        let has_unnamed = self.documents().any(|one| self.is_unnamed(one));
        let mut warnings = Vec::from_iter(has_unnamed.then(|| RESULT_UNNAMED.code.to_owned()));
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

    pub(crate) fn outcome(&self) -> Outcome {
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
