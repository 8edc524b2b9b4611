//! The officers' workload: their number, their pace, and the choice of their next call based on what all of
//! them have seen. That knowledge may be stale or wrong on purpose, to provoke refusals.

use super::{desks, fixtures};
use okno_checks::history::{
    Call, Entity as Subject, Operation, Outcome, Phase, Purpose, Reply, Seen, Stage, Step, TicketName,
    TicketSeen,
};
use okno_checks::random::Random;

/// The number of tickets per office that clients remember. The oldest are forgotten first.
const TICKETS_MAX: usize = 32;
/// The number of documents per case that clients remember.
const DOCUMENTS_MAX: usize = 32;
/// The maximum number of cases in a run, including closed ones. It bounds the final reads.
const CASES_MAX: usize = 60;

/// The behaviour of a run's officers, drawn from its seed.
#[derive(Debug, Clone)]
pub struct Workload {
    pub clients: usize,
    /// The maximum number of cases in progress at once.
    pub cases_max: usize,
    /// The range of pauses between two operations of one client.
    pub think_us: (u64, u64),
    pub attempt_timeout_us: u64,
    pub deadline_us: u64,
    /// The percentage chance that a client abandons a call almost at once.
    pub impatient: u64,
    /// The percentage chance that a client resends an earlier request.
    pub replays: u64,
    /// The percentage chance of an invalid request: different content under a used id, or a malformed id.
    pub invalid: u64,
    /// The weights of opening a case, changing documents, advancing a case, reading a case, taking a ticket,
    /// using a window and reading a queue.
    pub weights: [u32; 7],
}

impl Workload {
    pub fn draw(seed: u64) -> Self {
        let mut random = Random::new(seed, u64::MAX);
        let hurry = random.within(1, 10);
        let few = random.percent(60);
        Self {
            clients: usize::try_from(random.within(4, fixtures::CLIENTS_MAX as u64))
                .unwrap_or(fixtures::CLIENTS_MAX),
            cases_max: if few { 2 + random.index(5) } else { 40 },
            think_us: (500 * hurry, 8_000 * hurry),
            attempt_timeout_us: random.within(5, 30) * 100_000,
            deadline_us: random.within(3, 20) * 1_000_000,
            impatient: random.within(0, 6),
            replays: random.within(0, 8),
            invalid: random.within(0, 4),
            weights: [
                random.within(3, 10) as u32,
                random.within(10, 40) as u32,
                random.within(10, 40) as u32,
                random.within(3, 20) as u32,
                random.within(3, 25) as u32,
                random.within(3, 40) as u32,
                random.within(1, 10) as u32,
            ],
        }
    }
}

#[derive(Debug, Clone)]
struct KnownCase {
    id: String,
    stage: Option<Stage>,
    documents: Vec<u32>,
    requests_last: u32,
    /// The numbers of the steps that are believed to be in force.
    steps: Vec<u32>,
}

#[derive(Debug, Clone, Default)]
struct KnownOffice {
    tickets: Vec<(TicketName, Phase)>,
}

/// The clients' shared knowledge of cases and tickets.
#[derive(Debug, Clone)]
pub struct Knowledge {
    cases: Vec<KnownCase>,
    offices: Vec<KnownOffice>,
    references: u64,
    /// The office codes, in the order of `offices`.
    codes: Vec<&'static str>,
}

/// The next call to make. `Open` has no subject, because a new case's id is derived from its request id.
#[derive(Debug, Clone)]
pub enum NextCall {
    Open(Call),
    Of(Subject, Call),
}

impl Default for Knowledge {
    fn default() -> Self {
        Self::new()
    }
}

impl Knowledge {
    pub fn new() -> Self {
        Self {
            cases: Vec::new(),
            offices: vec![KnownOffice::default(); fixtures::OFFICES.len()],
            references: 0,
            codes: fixtures::OFFICES.to_vec(),
        }
    }

    /// Creates the initial knowledge of the officers who compete for the visitors of one office.
    pub fn of_desks() -> Self {
        Self { offices: vec![KnownOffice::default()], codes: vec![fixtures::DESKS], ..Self::new() }
    }

    /// Returns all known cases and queues.
    pub fn subjects(&self) -> impl Iterator<Item = Subject> {
        let queues = self.codes.iter().map(|office| Subject::Queue((*office).to_owned()));
        self.cases.iter().map(|case| Subject::Case(case.id.clone())).chain(queues)
    }

    pub fn next_call(&mut self, workload: &Workload, client: usize, random: &mut Random) -> NextCall {
        if self.codes == [fixtures::DESKS] {
            return NextCall::Of(
                Subject::Queue(fixtures::DESKS.to_owned()),
                desks::next_call(&self.offices[0].tickets, random),
            );
        }
        let mut office = random.index(fixtures::OFFICES.len());
        // The single-office client is refused in the other office, so send it there only occasionally.
        if u32::try_from(client) == Ok(fixtures::SINGLE_OFFICE_CLIENT) && random.percent(80) {
            office = 0;
        }
        let live = self.cases.iter().filter(|case| case.is_live()).count();
        let mut choice = random.weighted(&workload.weights);
        if live == 0 && (1..=3).contains(&choice) && self.cases.len() < CASES_MAX {
            choice = 0;
        }
        if choice == 0 && (live >= workload.cases_max || self.cases.len() >= CASES_MAX) {
            choice = 1 + random.index(3);
        }
        match choice {
            0 => self.open(office, random),
            1 => self.document(client, random),
            2 => self.advance(random),
            3 => {
                let case = &self.cases[self.some_case(random)];
                NextCall::Of(Subject::Case(case.id.clone()), Call::ReadCase)
            }
            4 => take_ticket(office, random),
            5 => self.window(office, random),
            _ => NextCall::Of(queue(office), Call::ReadQueue),
        }
    }

    /// Picks the index of a case, usually one still in progress. At least one case must be known.
    fn some_case(&self, random: &mut Random) -> usize {
        let start = random.index(self.cases.len());
        if random.percent(8) {
            return start;
        }
        let turned = (start..self.cases.len()).chain(0..start);
        turned.into_iter().find(|place| self.cases[*place].is_live()).unwrap_or(start)
    }

    fn open(&self, office: usize, random: &mut Random) -> NextCall {
        let tickets = &self.offices[office].tickets;
        let ticket =
            if random.percent(60) { random.one_of(tickets).map(|(name, _)| name.clone()) } else { None };
        let service = match random.below(20) {
            0 => fixtures::CLOSED_SERVICE,
            1 => "nowhere-known",
            2..8 => fixtures::ROUTED_SERVICES[random.index(fixtures::ROUTED_SERVICES.len())].0,
            other => fixtures::SERVICES[usize::from(other % 2 == 0)],
        };
        NextCall::Open(Call::OpenCase {
            office: fixtures::OFFICES[office].to_owned(),
            service: service.to_owned(),
            ticket,
        })
    }

    fn document(&mut self, client: usize, random: &mut Random) -> NextCall {
        self.references += 1;
        let case = &self.cases[self.some_case(random)];
        let call = if random.percent(15) {
            let known = random.one_of(&case.documents).copied().filter(|_| random.percent(80));
            let document = known.unwrap_or_else(|| u32::try_from(random.within(1, 9)).unwrap_or(1));
            Call::RemoveDocument { document }
        } else {
            // Occasionally exceed the limit on sheets per document.
            let sheets = if random.percent(3) { 1_000_000 } else { 1 };
            Call::AddDocument { reference: format!("{client}-{}", self.references), sheets }
        };
        NextCall::Of(Subject::Case(case.id.clone()), call)
    }

    fn advance(&self, random: &mut Random) -> NextCall {
        let case = &self.cases[self.some_case(random)];
        // Clients share their knowledge, so several of them may revoke the same step at once.
        if let Some(&step) = case.steps.iter().max().filter(|_| random.percent(20)) {
            return NextCall::Of(Subject::Case(case.id.clone()), Call::Advance(Step::Revoke { step }));
        }
        let usual: &[Step] = match case.stage {
            Some(Stage::Draft) => &[
                Step::Accept,
                Step::Accept,
                Step::Accept,
                Step::Accept,
                Step::Withdraw,
                Step::RegisterResult,
                Step::CompleteOnTheSpot,
            ],
            Some(Stage::Accepted) => &[
                Step::RequestInteragency,
                Step::RequestInteragency,
                Step::SendToAuthority,
                Step::ReceiveResult,
                Step::Suspend { reason: String::new() },
            ],
            Some(Stage::Interagency) => &[
                Step::RequestInteragency,
                Step::InteragencyAnswered { request: 0 },
                Step::InteragencyAnswered { request: 0 },
                Step::Suspend { reason: String::new() },
            ],
            Some(Stage::AtAuthority) => &[
                Step::ReceiveResult,
                Step::ReceiveRefusal,
                Step::ReturnForCorrection,
                Step::Suspend { reason: String::new() },
            ],
            Some(Stage::Suspended) => {
                &[Step::Resume, Step::Resume, Step::InteragencyAnswered { request: 0 }, Step::ReceiveRefusal]
            }
            Some(Stage::ResultReceived | Stage::Refused) => &[Step::MakeReady, Step::MakeReady, Step::Issue],
            Some(Stage::ReadyForIssue) => &[Step::Issue, Step::MarkUnclaimed],
            Some(Stage::Issued | Stage::Withdrawn | Stage::Unclaimed) => &[Step::Archive],
            Some(Stage::Archived) | None => &[Step::Accept],
        };
        const ANY: [Step; 16] = [
            Step::ReturnForCorrection,
            Step::RegisterResult,
            Step::CompleteOnTheSpot,
            Step::RefuseAcceptance,
            Step::Accept,
            Step::RequestInteragency,
            Step::InteragencyAnswered { request: 0 },
            Step::SendToAuthority,
            Step::Resume,
            Step::ReceiveResult,
            Step::ReceiveRefusal,
            Step::MakeReady,
            Step::Issue,
            Step::Withdraw,
            Step::MarkUnclaimed,
            Step::Archive,
        ];
        let from = if random.percent(12) { &ANY } else { usual };
        let step = match random.one_of(from).cloned().unwrap_or(Step::Accept) {
            Step::InteragencyAnswered { .. } => Step::InteragencyAnswered {
                request: u32::try_from(random.within(1, u64::from(case.requests_last.max(1)))).unwrap_or(1),
            },
            Step::Suspend { .. } => {
                let reason = if random.percent(95) { fixtures::SUSPENSION } else { "no-such-reason" };
                Step::Suspend { reason: reason.to_owned() }
            }
            other => other,
        };
        NextCall::Of(Subject::Case(case.id.clone()), Call::Advance(step))
    }

    fn window(&self, office: usize, random: &mut Random) -> NextCall {
        let window = (*random.one_of(&fixtures::WINDOWS).unwrap_or(&"1")).to_owned();
        let window = if random.percent(2) { "99".to_owned() } else { window };
        let tickets = &self.offices[office].tickets;
        // Prefer the visitor that the window is known to hold, because a window that is never freed calls
        // nobody.
        let held = tickets
            .iter()
            .find(|(_, phase)| matches!(phase, Phase::Called(at) | Phase::InService(at) if *at == window));
        let call = match held {
            Some((ticket, Phase::Called(_))) if random.percent(80) => {
                let ticket = ticket.clone();
                if random.percent(75) {
                    Call::Begin { ticket, window }
                } else {
                    Call::Finish { ticket, window, served: false }
                }
            }
            Some((ticket, Phase::InService(_))) if random.percent(80) => {
                Call::Finish { ticket: ticket.clone(), window, served: true }
            }
            _ => match random.one_of(tickets).filter(|_| random.percent(15)) {
                Some((ticket, _)) if random.percent(50) => Call::Begin { ticket: ticket.clone(), window },
                Some((ticket, _)) => {
                    Call::Finish { ticket: ticket.clone(), window, served: random.percent(50) }
                }
                // If nobody is known to be waiting, usually add a visitor.
                None if random.percent(60) && !tickets.iter().any(|(_, phase)| *phase == Phase::Waiting) => {
                    return take_ticket(office, random);
                }
                None => Call::CallNext { window },
            },
        };
        NextCall::Of(queue(office), call)
    }

    /// Records a case that somebody tried to open. It may exist whatever the response was.
    pub fn heard_of(&mut self, id: &str) {
        if !self.cases.iter().any(|case| case.id == id) {
            let case = KnownCase {
                id: id.to_owned(),
                stage: None,
                documents: Vec::new(),
                requests_last: 0,
                steps: Vec::new(),
            };
            self.cases.push(case);
        }
    }

    /// Updates the shared knowledge from an operation's outcome.
    pub fn learn(&mut self, operation: &Operation) {
        let Outcome::Done { reply, .. } = &operation.outcome else {
            // Forget a case whose opening was refused.
            if let (Outcome::Refused(_), Call::OpenCase { .. }, Subject::Case(id)) =
                (&operation.outcome, &operation.call, &operation.entity)
            {
                self.cases.retain(|case| case.id != *id || case.stage.is_some());
            }
            return;
        };
        match &operation.entity {
            Subject::Case(id) => {
                self.heard_of(id);
                let Some(case) = self.cases.iter_mut().find(|case| case.id == *id) else { return };
                match reply {
                    Reply::Opened => case.stage = Some(Stage::Draft),
                    Reply::DocumentAdded { document } => {
                        if case.documents.len() >= DOCUMENTS_MAX {
                            case.documents.remove(0);
                        }
                        case.documents.push(*document);
                    }
                    Reply::Advanced { step, stage, request } => {
                        match &operation.call {
                            Call::Advance(Step::Revoke { step: revoked }) => {
                                case.steps.retain(|own| own != revoked)
                            }
                            _ => case.steps.push(*step),
                        }
                        case.stage = Some(*stage);
                        case.requests_last = case.requests_last.max(*request);
                    }
                    Reply::Read(Seen::Case(seen)) => {
                        case.stage = Some(seen.stage);
                        case.documents = seen.documents.iter().map(|(number, _)| *number).collect();
                        case.requests_last = seen.requests_last;
                    }
                    _ => {}
                }
            }
            Subject::Queue(code) => {
                let Some(place) = self.codes.iter().position(|office| office == code) else { return };
                let office = &mut self.offices[place];
                match reply {
                    Reply::TicketTaken { ticket, .. } | Reply::Ticket(ticket) => office.put(ticket),
                    Reply::Read(Seen::Queue(seen)) => {
                        seen.tickets.iter().for_each(|ticket| office.put(ticket))
                    }
                    _ => {}
                }
            }
        }
    }
}

impl KnownCase {
    /// Returns true unless the case is known to be closed.
    const fn is_live(&self) -> bool {
        !matches!(self.stage, Some(Stage::Issued | Stage::Withdrawn | Stage::Unclaimed | Stage::Archived))
    }
}

impl KnownOffice {
    fn put(&mut self, seen: &TicketSeen) {
        match self.tickets.iter_mut().find(|(name, _)| *name == seen.name) {
            Some((_, phase)) => *phase = seen.phase.clone(),
            None => {
                if self.tickets.len() >= TICKETS_MAX {
                    self.tickets.remove(0);
                }
                self.tickets.push((seen.name.clone(), seen.phase.clone()));
            }
        }
    }
}

fn queue(office: usize) -> Subject {
    Subject::Queue(fixtures::OFFICES[office].to_owned())
}

fn take_ticket(office: usize, random: &mut Random) -> NextCall {
    let (purpose, service) = match random.below(16) {
        0 => (Purpose::AskStatus, String::new()),
        1 => (Purpose::CollectResult, fixtures::SERVICES[0].to_owned()),
        2 => (Purpose::Apply, fixtures::CLOSED_SERVICE.to_owned()),
        3 => (Purpose::Apply, "nowhere-known".to_owned()),
        other => (Purpose::Apply, fixtures::SERVICES[usize::from(other % 2 == 0)].to_owned()),
    };
    let category = match random.below(12) {
        0 => "nobodys".to_owned(),
        1..=3 => fixtures::CATEGORY.to_owned(),
        _ => String::new(),
    };
    NextCall::Of(queue(office), Call::TakeTicket { purpose, service, category })
}
