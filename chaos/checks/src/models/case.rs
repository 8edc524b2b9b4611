//! The model of a case: its stage, its documents and its interagency requests, and how many steps it took.

use super::{Op, works_in};
use crate::{
    history::{Call, CaseSeen, Outcome, Reply, Route, Seen, Setting, Stage, Step, TicketName},
    linear::Model,
};
use std::collections::BTreeMap;

/// The limits on a case's documents, interagency requests and steps, and on a document's sheets.
const DOCUMENTS_MAX: u32 = 500;
const REQUESTS_MAX: u32 = 64;
const STEPS_MAX: u32 = 1_000;
const SHEETS_MAX: u32 = 10_000;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct State<'a> {
    /// The case's stage, or `None` if the case does not exist.
    stage: Option<Stage>,
    office: &'a str,
    service: &'a str,
    ticket: Option<&'a TicketName>,
    /// The number and reference of each document, sorted by number.
    documents: Vec<(u32, &'a str)>,
    documents_last: u32,
    steps_last: u32,
    requests_last: u32,
    /// The unanswered interagency requests as a bit set, in which request number `n` is bit `n - 1`.
    open: u64,
    /// The stage in which the case resumes after a suspension.
    before: Stage,
    /// The steps in force, from the last one that no officer can revoke.
    taken: Vec<Taken>,
}

/// A step in force, with the part of the state that preceded it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Taken {
    number: u32,
    request: u32,
    stage: Stage,
    open: u64,
    before: Stage,
    /// The reason for which its revocation is refused.
    barred: Option<&'static str>,
}

/// The sequential model of one case.
pub struct CaseModel<'a> {
    setting: &'a Setting,
    /// The document numbers that reads have shown, by reference. A document's number never changes.
    numbers: BTreeMap<&'a str, u32>,
    /// The document references that reads have shown, by number. A number is never reused.
    references: BTreeMap<u32, &'a str>,
    /// The first date of the run. While no later date is possible, no period measured in days can have ended.
    first_day: u32,
}

enum Decision<'a> {
    Refused(&'static str),
    Done(Box<State<'a>>, Reply),
}

impl<'a> CaseModel<'a> {
    /// Creates the model. `reads` must contain every observed state of this case.
    pub fn new(setting: &'a Setting, reads: impl Iterator<Item = &'a CaseSeen>) -> Self {
        let references: BTreeMap<u32, &str> = reads
            .flat_map(|seen| &seen.documents)
            .map(|(number, reference)| (*number, reference.as_str()))
            .collect();
        Self {
            setting,
            numbers: references.iter().map(|(number, reference)| (*reference, *number)).collect(),
            references,
            first_day: setting.days.first().map_or(0, |(_, day)| *day),
        }
    }

    fn decide(&self, state: &State<'a>, op: &Op<'a>) -> Vec<Decision<'a>> {
        let refused = |reason| vec![Decision::Refused(reason)];
        let setting = self.setting;
        if let Call::OpenCase { office, service, ticket } = op.call {
            if !works_in(setting, op.client, office) {
                return refused("OFFICE_FOREIGN");
            }
            if state.stage.is_some() {
                return refused("CASE_EXISTS");
            }
            return match setting.services.get(service) {
                None => refused("SERVICE_UNKNOWN"),
                Some(known) if !known.active => refused("SERVICE_INACTIVE"),
                Some(_) => {
                    let opened = State {
                        stage: Some(Stage::Draft),
                        office,
                        service,
                        ticket: ticket.as_ref(),
                        ..self.initial()
                    };
                    vec![Decision::Done(Box::new(opened), Reply::Opened)]
                }
            };
        }
        let Some(stage) = state.stage else { return refused("CASE_UNKNOWN") };
        if !works_in(setting, op.client, state.office) {
            return refused("OFFICE_FOREIGN");
        }
        match op.call {
            Call::AddDocument { reference, sheets } => {
                if !takes_documents(stage) {
                    return refused("CASE_CLOSED");
                }
                if *sheets > SHEETS_MAX {
                    return refused("FIELD_INVALID");
                }
                let document = state.documents_last + 1;
                if document > DOCUMENTS_MAX {
                    return refused("CASE_LIMIT");
                }
                let another = self.numbers.get(reference.as_str()).is_some_and(|number| *number != document);
                if another || self.references.get(&document).is_some_and(|shown| shown != reference) {
                    return Vec::new();
                }
                let mut next = state.clone();
                next.documents.push((document, reference));
                next.documents_last = document;
                vec![Decision::Done(Box::new(next), Reply::DocumentAdded { document })]
            }
            Call::RemoveDocument { document } => {
                if !state.documents.iter().any(|(number, _)| number == document) {
                    return refused("DOCUMENT_UNKNOWN");
                }
                if stage != Stage::Draft {
                    return refused("DOCUMENT_TAKEN_IN");
                }
                let mut next = state.clone();
                next.documents.retain(|(number, _)| number != document);
                vec![Decision::Done(Box::new(next), Reply::DocumentRemoved)]
            }
            Call::Advance(Step::Revoke { step }) => vec![revoke(state, *step)],
            Call::Advance(step) => self.advance(state, stage, step, op),
            // Queue calls and invalid requests can never be applied to a case.
            _ => Vec::new(),
        }
    }

    fn advance(&self, state: &State<'a>, stage: Stage, step: &Step, op: &Op<'a>) -> Vec<Decision<'a>> {
        let refused = |reason| vec![Decision::Refused(reason)];
        let service = self.setting.services.get(state.service);
        let route = service.map_or(Route::Authority, |service| service.route);
        // Released clients send every case to an authority, so the centre's route lets them.
        let tolerated = route == Route::Centre && stage == Stage::Accepted && *step == Step::SendToAuthority;
        if !possible(route, stage, step) && !tolerated {
            return refused("CASE_STEP_IMPOSSIBLE");
        }
        let repeatable =
            matches!(step, Step::Suspend { .. } | Step::ReturnForCorrection | Step::RequestInteragency);
        if state.steps_last >= STEPS_MAX && repeatable {
            return refused("CASE_LIMIT");
        }
        let mut next = state.clone();
        let mut request = 0;
        let to = match step {
            Step::Accept | Step::ReturnForCorrection => Stage::Accepted,
            Step::RequestInteragency => {
                request = state.requests_last + 1;
                if request > REQUESTS_MAX {
                    return refused("CASE_LIMIT");
                }
                next.requests_last = request;
                next.open |= bit(request);
                Stage::Interagency
            }
            Step::InteragencyAnswered { request: asked } => {
                if *asked == 0 || *asked > state.requests_last {
                    return refused("REQUEST_UNKNOWN");
                }
                if state.open & bit(*asked) == 0 {
                    return refused("REQUEST_ANSWERED");
                }
                request = *asked;
                next.open &= !bit(request);
                match stage {
                    Stage::Suspended => Stage::Suspended,
                    _ if next.open != 0 => Stage::Interagency,
                    _ => Stage::Accepted,
                }
            }
            Step::SendToAuthority => Stage::AtAuthority,
            Step::Suspend { reason } => {
                if !service.is_some_and(|service| service.suspensions.contains(reason)) {
                    return refused("SUSPENSION_REASON_UNKNOWN");
                }
                next.before = stage;
                Stage::Suspended
            }
            Step::Resume => match state.before {
                Stage::Interagency if state.open == 0 => Stage::Accepted,
                before => before,
            },
            Step::ReceiveResult => Stage::ResultReceived,
            Step::ReceiveRefusal => Stage::Refused,
            Step::MakeReady | Step::RegisterResult => Stage::ReadyForIssue,
            Step::CompleteOnTheSpot => {
                // The acceptance, the result and its readiness are recorded before the issue.
                next.steps_last += 3;
                Stage::Issued
            }
            Step::Issue => Stage::Issued,
            Step::Withdraw | Step::RefuseAcceptance => Stage::Withdrawn,
            Step::MarkUnclaimed => Stage::Unclaimed,
            Step::Archive => Stage::Archived,
            Step::Revoke { .. } => return Vec::new(),
        };
        // Reset the field once it no longer matters, so that fewer states are distinct.
        if to != Stage::Suspended {
            next.before = Stage::Draft;
        }
        next.stage = Some(to);
        next.steps_last += 1;
        // The clients are officers, and only a head revokes a hand-out.
        let barred = match step {
            Step::Accept | Step::RegisterResult => Some("STEP_IRREVOCABLE"),
            Step::Issue | Step::CompleteOnTheSpot => Some("HEAD_REQUIRED"),
            _ => None,
        };
        if barred.is_some() {
            next.taken.clear();
        }
        next.taken.push(Taken {
            number: next.steps_last,
            request,
            stage,
            open: state.open,
            before: state.before,
            barred,
        });
        let reply = Reply::Advanced { step: next.steps_last, stage: to, request };
        let mut decisions = Vec::with_capacity(2);
        let mut may = true;
        if *step == Step::MarkUnclaimed && service.is_some_and(|service| service.storage) {
            decisions.push(Decision::Refused("STORAGE_NOT_OVER"));
            may = op.latest_day > self.first_day;
        }
        // The regulation limits the total days of all suspensions for one reason.
        if matches!(step, Step::Suspend { .. }) && op.latest_day > self.first_day {
            decisions.push(Decision::Refused("SUSPENSION_TOO_LONG"));
        }
        if may {
            decisions.push(Decision::Done(Box::new(next), reply));
        }
        decisions
    }

    fn matches(&self, state: &State<'a>, seen: &Seen) -> bool {
        match (state.stage, seen) {
            (None, Seen::Absent) => true,
            (Some(stage), Seen::Case(case)) => {
                let same = |(one, other): (&(u32, &str), &(u32, String))| *one == (other.0, other.1.as_str());
                case.stage == stage
                    && case.documents_last == state.documents_last
                    && case.steps_last == state.steps_last
                    && case.requests_last == state.requests_last
                    && case.requests_open == state.open.count_ones()
                    && case.documents.len() == state.documents.len()
                    && state.documents.iter().zip(&case.documents).all(same)
                    && case.link.as_ref().map(|(ticket, _)| ticket) == state.ticket
            }
            _ => false,
        }
    }
}

impl<'a> Model for CaseModel<'a> {
    type State = State<'a>;
    type Op = Op<'a>;

    fn initial(&self) -> State<'a> {
        State {
            stage: None,
            office: "",
            service: "",
            ticket: None,
            documents: Vec::new(),
            documents_last: 0,
            steps_last: 0,
            requests_last: 0,
            open: 0,
            before: Stage::Draft,
            taken: Vec::new(),
        }
    }

    fn step(&self, state: &State<'a>, op: &Op<'a>, next: &mut Vec<State<'a>>) {
        if let (Call::ReadCase, Some(Outcome::Done { reply: Reply::Read(seen), .. })) = (op.call, op.seen) {
            if self.matches(state, seen) {
                next.push(state.clone());
            }
            return;
        }
        for decision in self.decide(state, op) {
            match (decision, op.seen) {
                (Decision::Done(state, _), None) => next.push(*state),
                // A refusal that nobody observed is equivalent to the call never happening.
                (Decision::Refused(_), None) => {}
                (Decision::Done(state, reply), Some(Outcome::Done { reply: seen, .. })) if reply == *seen => {
                    next.push(*state);
                }
                (Decision::Refused(reason), Some(Outcome::Refused(seen))) if reason == seen => {
                    next.push(state.clone());
                }
                _ => {}
            }
        }
    }

    fn reads(&self, op: &Op<'a>) -> bool {
        op.reads()
    }

    fn equivalent(&self, one: &Op<'a>, other: &Op<'a>) -> bool {
        // Documents that no read ever showed are interchangeable, because their references were never
        // observed.
        let unseen = |op: &Op<'a>| match op.call {
            Call::AddDocument { reference, sheets } if op.seen.is_none() => {
                let named = self.numbers.contains_key(reference.as_str());
                (!named).then(|| (*sheets > SHEETS_MAX, self.setting.officers.get(&op.client)))
            }
            _ => None,
        };
        one == other || unseen(one).is_some_and(|one| unseen(other) == Some(one))
    }

    fn show_op(&self, op: &Op<'a>) -> String {
        op.show()
    }

    fn show_state(&self, state: &State<'a>) -> String {
        format!("{state:?}")
    }
}

/// Revokes the step with this number, by restoring the state that preceded it. No number is ever reused.
fn revoke<'a>(state: &State<'a>, number: u32) -> Decision<'a> {
    let mut next = state.clone();
    let Some(last) = next.taken.pop().filter(|last| last.number == number) else {
        return Decision::Refused("STEP_NOT_LAST");
    };
    if let Some(reason) = last.barred.or((state.steps_last >= STEPS_MAX).then_some("CASE_LIMIT")) {
        return Decision::Refused(reason);
    }
    (next.stage, next.open, next.before) = (Some(last.stage), last.open, last.before);
    next.steps_last += 1;
    let reply = Reply::Advanced { step: next.steps_last, stage: last.stage, request: last.request };
    Decision::Done(Box::new(next), reply)
}

const fn bit(request: u32) -> u64 {
    1 << ((request - 1) % 64)
}

const fn takes_documents(stage: Stage) -> bool {
    !matches!(stage, Stage::Issued | Stage::Withdrawn | Stage::Unclaimed | Stage::Archived)
}

/// Returns true if a step is allowed from a stage on a route, according to the table in
/// `docs/administrator/case-states.md`.
pub const fn possible(route: Route, from: Stage, step: &Step) -> bool {
    use Stage as F;
    let by_authority = matches!(route, Route::Authority | Route::IssuedByAuthority);
    let issued_by_authority = matches!(route, Route::IssuedByAuthority);
    let result_only = matches!(route, Route::ResultOnly);
    let decided = matches!(from, F::ResultReceived | F::Refused);
    let awaits_decision = matches!(from, F::AtAuthority) || (matches!(from, F::Accepted) && !by_authority);
    match step {
        Step::Accept => matches!(from, F::Draft) && !result_only,
        Step::RegisterResult => matches!(from, F::Draft) && result_only,
        Step::CompleteOnTheSpot => matches!((route, from), (Route::OnTheSpot, F::Draft)),
        Step::RefuseAcceptance => matches!(from, F::Draft),
        Step::ReturnForCorrection => matches!(from, F::AtAuthority) && by_authority,
        Step::RequestInteragency => matches!(from, F::Accepted | F::Interagency),
        Step::InteragencyAnswered { .. } => matches!(from, F::Interagency | F::Suspended),
        Step::SendToAuthority => matches!(from, F::Accepted) && by_authority,
        Step::Suspend { .. } => matches!(from, F::Accepted | F::Interagency | F::AtAuthority),
        Step::Resume => matches!(from, F::Suspended),
        Step::ReceiveResult => awaits_decision,
        Step::ReceiveRefusal => awaits_decision || matches!(from, F::Suspended),
        Step::MakeReady => decided && !issued_by_authority,
        Step::Issue => matches!(from, F::ReadyForIssue | F::Unclaimed) || (decided && issued_by_authority),
        Step::Withdraw => {
            matches!(from, F::Draft | F::Accepted | F::Interagency | F::AtAuthority | F::Suspended)
        }
        Step::MarkUnclaimed => matches!(from, F::ReadyForIssue),
        Step::Archive => matches!(from, F::Issued | F::Withdrawn | F::Unclaimed),
        Step::Revoke { .. } => false,
    }
}
