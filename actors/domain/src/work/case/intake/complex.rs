//! Complex requests (210-ФЗ 15.1): several services that an applicant asks for in one visit.
//!
//! Each service is an ordinary case. A case joins a request by naming the request's first case, and may wait for the
//! results of its predecessors. A waiting case is accepted and numbered, but it cannot be passed on or decided.
//!
//! Invariants:
//!
//! - Only a draft can begin to wait, and only for accepted cases, so cases never wait for each other in a circle.
//! - The term of a waiting case starts on the day when the last result is expected, and then on the day when it came.
//!   That start no longer moves once the case has been passed on.
//! - A predecessor reports from a timer, which only the cluster fires. Steps of an offline office are therefore
//!   reported after their replay.
//! - A refused or withdrawn predecessor releases nobody. An officer withdraws the waiting case or lets it proceed.

use crate::{
    case::{
        Case, Lifecycle, Outcome, Reply, State, StepKind, Suspension, check,
        decide::{done, known},
        printable::not_due,
    },
    catalogue::Route,
    entity::{Context, Decision, EntityRef, Refusal, Row, Send, TimerChange, unexpected},
    message::Message,
    mutants::{self, Fault},
    number::CaseNumber,
    privacy::Party,
    refusal::{CASE_LIMIT, CASE_NOT_WAITING, CASE_WAITING, COMPLEX_REQUEST_IMPOSSIBLE, refuse},
    rows,
    validators::expect_text,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub use crate::message::complex::{ComplexMessage, Progress, Status};

/// The maximum number of cases in a complex request.
pub const CASES_MAX: usize = okno_application::limits::COMPLEX_MAX;
/// The maximum number of cases that one case reports to. It leaves room for drafts that were abandoned.
const FOLLOWERS_MAX: usize = 4 * CASES_MAX;
pub(crate) const TIMER: &str = "followers";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Predecessor {
    pub case: String,
    pub progress: Progress,
}

/// A case's place in a complex request. The first case has none.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// The id of the request's first case.
    pub request: String,
    /// The number of that case, which is also the request's number.
    pub number: CaseNumber,
    pub predecessors: Vec<Predecessor>,
}

/// A case's links to the other cases of its request, stored as the part `complex:0001`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Links {
    pub membership: Option<Membership>,
    /// The day from which the term is counted, if the case has predecessors.
    pub start: Option<Date>,
    /// The reason for which an officer let the case proceed without the results.
    pub waived: Option<String>,
    /// The ids of the cases that wait for this one.
    pub followers: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Joins a request. The node that receives the call builds the membership with [`Case::membership_in`].
    Join(Box<Membership>),
    StopWaiting {
        reason: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    Joined,
    FollowerAdded,
    Reported { before: Status, after: Status },
    Waived,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    pub change: Change,
    /// The links after the change.
    pub links: Arc<Links>,
}

impl Membership {
    fn last_day(&self) -> Option<Date> {
        self.predecessors.iter().map(|one| one.progress.day).max()
    }
}

/// Returns the end of a request's overall term, or `None` while one of its cases is suspended. A waiting case's
/// deadline includes the terms of its predecessors, so the latest deadline covers both chains and parallel cases.
pub fn overall_deadline(cases: &[Case]) -> Option<Date> {
    let counted = cases.iter().filter(|case| case.complex_status() != Status::Withdrawn);
    let days: Option<Vec<_>> = counted.map(|case| Some(case.root.deadline()?.date)).collect();
    days?.into_iter().max()
}

/// Refuses a request's receipt while its open cases give one person different names or birth dates. It would list two applicants.
pub fn expect_same_applicants(cases: &[Case]) -> Result<(), Refusal> {
    let open = cases.iter().filter(|case| case.is_open());
    let parties =
        Vec::from_iter(open.flat_map(|case| case.parties().into_iter().map(move |one| (case, one))));
    for (n, (case, one)) in parties.iter().enumerate() {
        let disagrees = |(other_case, other): &&(&Case, Party)| {
            other_case.id() != case.id()
                && one.is_same(other)
                && (one.name(), one.field("birth_date")) != (other.name(), other.field("birth_date"))
        };
        if let Some((other, _)) = parties[..n].iter().find(disagrees) {
            let [first, second] = [other, case]
                .map(|case| case.root.public_number().map(|number| number.to_string()).unwrap_or_default());
            return Err(not_due(
                &format!(
                    "В делах {first} и {second} у заявителя разные имя или дата рождения. Исправьте сведения, а потом напечатайте общую расписку"
                ),
                &format!("the same name and birth date of the applicant in the cases {first} and {second}"),
            ));
        }
    }
    Ok(())
}

fn require(holds: bool, russian: &str, english: &str) -> Result<(), Refusal> {
    if holds {
        return Ok(());
    }
    Err(Refusal {
        text_ru: russian.to_owned(),
        text_en: english.to_owned(),
        ..refuse(COMPLEX_REQUEST_IMPOSSIBLE)
    })
}

fn changed(change: Change, links: Links) -> Decision<Case> {
    done(vec![crate::case::Event::Complex(Event { change, links: Arc::new(links) })], Reply::None)
}

impl Case {
    pub fn links(&self) -> &Links {
        static NONE: Links = Links { membership: None, start: None, waived: None, followers: Vec::new() };
        self.links.as_deref().unwrap_or(&NONE)
    }

    /// Returns the id of the first case of this case's complex request, or its own id if it has joined none.
    pub fn first_case(&self) -> &str {
        self.links().membership.as_ref().map_or(self.id(), |membership| &membership.request)
    }

    pub fn predecessors(&self) -> &[Predecessor] {
        self.links().membership.as_ref().map_or(&[], |membership| &membership.predecessors)
    }

    /// Returns true if the case cannot be passed on or decided, because another case has not delivered its result.
    pub fn is_waiting(&self) -> bool {
        self.predecessors().iter().any(|one| one.progress.status != Status::Result)
            && self.links().waived.is_none()
            && self.awaits_transfer()
    }

    pub(crate) fn expect_not_waiting(&self) -> Result<(), Refusal> {
        if self.is_waiting() { Err(refuse(CASE_WAITING)) } else { Ok(()) }
    }

    /// Returns true if the step has to wait for the results of the predecessors.
    pub(crate) fn is_held_back(&self, step: StepKind) -> bool {
        // A set that was listed before a predecessor's result was revoked leaves with its register.
        let is_listed = self
            .placement()
            .is_some_and(|own| own.purpose == crate::transfer::Purpose::Sets && own.stands.holds());
        (step == StepKind::SendToAuthority && !is_listed || step == StepKind::ReceiveResult)
            && self.is_waiting()
    }

    /// Returns the day from which the terms of a case accepted on `accepted_on` are counted.
    pub(crate) fn term_start(&self, accepted_on: Date) -> Date {
        self.links().start.map_or(accepted_on, |start| start.max(accepted_on))
    }

    pub fn complex_status(&self) -> Status {
        match &self.root.life {
            Lifecycle::Draft
            | Lifecycle::Accepted
            | Lifecycle::Interagency
            | Lifecycle::AtAuthority { .. }
            | Lifecycle::Suspended(_) => Status::Pending,
            Lifecycle::Unopened
            | Lifecycle::Withdrawn { .. }
            | Lifecycle::Archived { after: State::Withdrawn } => Status::Withdrawn,
            Lifecycle::Refused { .. }
            | Lifecycle::ReadyForIssue { outcome: Outcome::Refusal, .. }
            | Lifecycle::Issued { outcome: Outcome::Refusal, .. }
            | Lifecycle::Unclaimed { outcome: Outcome::Refusal, .. } => Status::Refused,
            Lifecycle::Archived { .. } if self.history().any(|record| record.to == State::Refused) => {
                Status::Refused
            }
            Lifecycle::ResultReceived { .. }
            | Lifecycle::ReadyForIssue { .. }
            | Lifecycle::Issued { .. }
            | Lifecycle::Unclaimed { .. }
            | Lifecycle::Archived { .. } => Status::Result,
        }
    }

    fn progress(&self, today: Date) -> Progress {
        let status = self.complex_status();
        let due = self.root.due.as_ref().filter(|_| status == Status::Pending);
        Progress { status, day: due.map_or(today, |due| due.deadlines.ready.date) }
    }

    /// Checks that this case may join the request that consists of the accepted `cases`, and wait for those whose ids
    /// are in `after`. `is_first` says that other cases have joined this one.
    pub fn membership_in(
        &self,
        cases: &[Self],
        after: &[String],
        is_first: bool,
        today: Date,
    ) -> Result<Membership, Refusal> {
        let others: Vec<_> = cases.iter().filter(|case| case.id() != self.id()).collect();
        let first = others.first().and_then(|case| {
            let joined = case.links().membership.as_ref().map(|membership| membership.number);
            Some((*case, joined.or(case.root.public_number())?))
        });
        let (first, number) = first.ok_or_else(|| refuse(COMPLEX_REQUEST_IMPOSSIBLE))?;
        others.iter().try_for_each(|case| case.restrictions().expect_unblocked())?;
        require(
            !is_first,
            "С этого дела уже начат комплексный запрос",
            "The case already begins a complex request",
        )?;
        require(
            first.root.office == self.root.office,
            "Все услуги комплексного запроса принимает один офис",
            "One office accepts all services of a complex request",
        )?;
        require(
            self.shares_party_with(first),
            "В комплексном запросе другой заявитель: примите эту услугу отдельно",
            "The complex request has another applicant",
        )?;
        require(
            others.len() < CASES_MAX,
            &format!("В комплексном запросе не больше {CASES_MAX} услуг"),
            &format!("A complex request has at most {CASES_MAX} services"),
        )?;
        require(
            after.iter().all(|id| others.iter().any(|case| case.id() == id)),
            "Ждать можно только другое принятое дело того же комплексного запроса",
            "A case can wait only for another accepted case of the same complex request",
        )?;
        let awaited = others.iter().filter(|case| after.iter().any(|id| id == case.id()));
        let predecessors: Vec<_> = awaited
            .map(|case| Predecessor { case: case.id().to_owned(), progress: case.progress(today) })
            .collect();
        require(
            predecessors.iter().all(|one| matches!(one.progress.status, Status::Pending | Status::Result)),
            "Нельзя ждать дело, которое отозвано или по которому отказано",
            "A case cannot wait for one that was refused or withdrawn",
        )?;
        Ok(Membership { request: first.first_case().to_owned(), number, predecessors })
    }

    pub(crate) fn decide_complex(
        &self,
        command: &Command,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        match command {
            Command::Join(membership) => self.join_request(membership),
            Command::StopWaiting { .. } if !self.is_waiting() => Err(refuse(CASE_NOT_WAITING)),
            Command::StopWaiting { reason } => {
                expect_text("reason", "Причина", reason, check::LINE_MAX)?;
                let start = Some(check::today(&self.root.office, context));
                let links = Links { start, waived: Some(reason.clone()), ..self.links().clone() };
                let decision = changed(Change::Waived, links);
                // The term starts now, so a year without a calendar is refused as it is at an acceptance.
                self.after(&decision, context).recount(context)?;
                Ok(self.with_new_start(decision, context))
            }
        }
    }

    fn join_request(&self, membership: &Membership) -> Result<Decision<Self>, Refusal> {
        let (is_draft, waits) = (self.state() == State::Draft, !membership.predecessors.is_empty());
        require(
            is_draft || self.links().membership.is_none(),
            "Дело уже входит в комплексный запрос",
            "The case already belongs to a complex request",
        )?;
        require(
            is_draft || !waits,
            "Дело уже принято, и его срок идёт: ждать другое дело оно не может",
            "Only a draft can begin to wait: the term of an accepted case is already running",
        )?;
        require(
            !(waits && matches!(self.route(), Route::OnTheSpot | Route::ResultOnly)),
            "Эта услуга оказывается сразу и ждать другое дело не может",
            "This service is provided at once and cannot wait",
        )?;
        let links = Links {
            membership: Some(membership.clone()),
            start: membership.last_day(),
            ..self.links().clone()
        };
        let sends = membership.predecessors.iter().map(|one| ComplexMessage::Follow.to(&one.case)).collect();
        Ok(Decision { sends, ..changed(Change::Joined, links) })
    }

    /// Decides a message from another case.
    pub(crate) fn take_complex(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let today = check::today(&self.root.office, context);
        match message {
            Message::Complex(ComplexMessage::Follow) => {
                let mut links = self.links().clone();
                links.followers.retain(|id| *id != source.id);
                links.followers.push(source.id.clone());
                if links.followers.len() > FOLLOWERS_MAX {
                    return Err(refuse(CASE_LIMIT).with("followers", format!("at most {FOLLOWERS_MAX}")));
                }
                let sends = vec![ComplexMessage::Progress(self.forecast(context)).to(&source.id)];
                Ok(Decision { sends, ..changed(Change::FollowerAdded, links) })
            }
            Message::Complex(ComplexMessage::Progress(progress)) => {
                Ok(self.note_predecessor(&source.id, *progress, context))
            }
            // The predecessor will never report, so an officer has to decide.
            Message::Refused { .. } => Ok(self.note_predecessor(
                &source.id,
                Progress { status: Status::Withdrawn, day: today },
                context,
            )),
            _ => Err(unexpected(source, message)),
        }
    }

    fn note_predecessor(&self, id: &str, progress: Progress, context: &Context<'_>) -> Decision<Self> {
        let mut links = self.links().clone();
        let is_news = |old: Progress| {
            old != progress && (old.status != progress.status || old.status == Status::Pending)
        };
        let mut all = links.membership.iter_mut().flat_map(|membership| &mut membership.predecessors);
        let Some(predecessor) = all.find(|one| one.case == id && is_news(one.progress)) else {
            return done(Vec::new(), Reply::None);
        };
        let change = Change::Reported { before: predecessor.progress.status, after: progress.status };
        predecessor.progress = progress;
        if links.waived.is_none() && (self.state() == State::Draft || self.awaits_transfer()) {
            let today =
                (progress.status == Status::Pending).then(|| check::today(&self.root.office, context));
            links.start = links.membership.as_ref().and_then(Membership::last_day).max(today);
        }
        self.with_new_start(changed(change, links), context)
    }

    /// Appends the recalculation of the dates if the decision moves the start of the term. If a year's calendar is
    /// missing, the dates stay until it is loaded.
    fn with_new_start(&self, mut decision: Decision<Self>, context: &Context<'_>) -> Decision<Self> {
        let after = self.after(&decision, context);
        if after.links().start != self.links().start
            // Ignored: the recount that follows a new calendar moves the dates.
            && let Ok(recounted) = after.recount(context)
        {
            decision.events.extend(recounted.events);
            decision.timers.extend(recounted.timers);
        }
        decision
    }

    /// Returns the progress, with the deadline that the case will have if its suspension lasts as long as planned.
    fn forecast(&self, context: &Context<'_>) -> Progress {
        let mut progress = self.progress(check::today(&self.root.office, context));
        if let (Lifecycle::Suspended(Suspension { until: Some(until), .. }), Some(due)) =
            (&self.root.life, &self.root.due)
            && !mutants::is_active(Fault::IgnoreSuspension)
        {
            // Ignored: the suspension's last day is then the estimate.
            let place = self.term_context(context.dated()).ok();
            let resumed = place.and_then(|place| self.deadlines(due, Some(*until), &place).ok());
            progress.day = resumed.map_or(progress.day, |dates| dates.ready.date).max(*until);
        }
        progress
    }

    /// Starts the term anew if the case still waits for a result that was expected earlier, because waiting is a pause.
    pub(crate) fn keep_waiting(&self, context: &Context<'_>) -> Option<Decision<Self>> {
        let start = Some(check::today(&self.root.office, context));
        let is_late = self.links().start < start
            && self.predecessors().iter().any(|one| one.progress.status == Status::Pending);
        let change = Change::Reported { before: Status::Pending, after: Status::Pending };
        (is_late && self.is_waiting())
            .then(|| self.with_new_start(changed(change, Links { start, ..self.links().clone() }), context))
    }

    /// Arranges a report to the waiting cases if the state `after` changes this case's progress.
    pub(crate) fn tell_followers(&self, after: &Self, decision: &mut Decision<Self>, context: &Context<'_>) {
        if self.links().followers.is_empty() {
            return;
        }
        let (old, new) = (self.forecast(context), after.forecast(context));
        if after.erased.is_some() {
            // An erased case forgets its followers, so this is its last report. A result that it had stays valid.
            decision.sends.extend(self.progress_messages(if old.status == Status::Pending {
                new
            } else {
                old
            }));
        } else if new != old {
            decision.timers.push(TimerChange::Set { name: TIMER.to_owned(), due_ms: context.now_ms });
        }
    }

    pub(crate) fn report_to_followers(&self, context: &Context<'_>) -> Decision<Self> {
        let progress = self.forecast(context);
        Decision { sends: self.progress_messages(progress), ..done(Vec::new(), Reply::None) }
    }

    fn progress_messages(&self, progress: Progress) -> Vec<Send> {
        self.links().followers.iter().map(|id| ComplexMessage::Progress(progress).to(id)).collect()
    }

    pub(crate) fn complex_rows(&self) -> Vec<Row> {
        self.links()
            .membership
            .iter()
            .map(|membership| rows::case_by_complex_request(&membership.request))
            .collect()
    }
}
