//! Clerks who send results to other offices on transfer registers and issue them there. Meanwhile a further clerk
//! tries to issue, receive or take back the same paper in any office. [`okno_checks::custody`] judges the commits.

use super::{
    caller::{CallOutcome, CallRequest, Caller},
    fixtures,
};
use crate::port::{Action, Clients, Event, NodeId};
use okno_domain::{
    case::{self, Opening, Step},
    directory::{self, Office, Person, Role},
    entity::{EntityRef, Kind, Principal},
    file::{FileId, FileRef, Media},
    ids::case_id,
    refusal::TRANSFER_BUSY,
    registry::AnyCommand,
    transfer::{self, AuthorityResponse, Purpose, transfer_id},
};
use std::collections::VecDeque;

/// The offices. Each has one clerk, whose id is the office's code.
pub const OFFICES: [&str; 3] = ["levaya", "pravaya", "srednyaya"];
/// The number of clients that send paper. One more client interferes.
const SENDERS: usize = 2;
/// The number of repeats after which a client gives up its trip.
const REPEATS_MAX: u32 = 12;

/// A call, with the office whose clerk makes it.
type Planned = (&'static str, EntityRef, AnyCommand);

struct Clerk {
    caller: Caller,
    /// The remaining calls of the current trip. The first one is under way.
    plan: VecDeque<Planned>,
    repeats: u32,
    rests_until: u64,
}

pub struct Deliveries {
    clerks: Vec<Clerk>,
    /// The case and register of each sender's latest addition to a register.
    latest: [Option<(String, String)>; SENDERS],
    registers: u32,
    winding_down: bool,
}

/// Returns the directory's entries for the offices and their clerks.
pub fn entries() -> impl Iterator<Item = directory::Command> {
    OFFICES.into_iter().flat_map(|code| {
        let (name, utc_offset_minutes) = (format!("МФЦ {code}"), fixtures::OFFSET_MINUTES);
        let office = Office { code: code.into(), name, utc_offset_minutes, ..Office::default() };
        let (name, offices) = (format!("Вымыслов {code}"), vec![code.to_owned()]);
        let clerk =
            Person { id: code.into(), name, role: Role::Officer, offices, position: Default::default() };
        [directory::Command::PutOffice(office), directory::Command::PutPerson(clerk)]
    })
}

fn clerk(office: &str) -> Principal {
    Principal { kind: "operator".into(), id: office.into() }
}

fn of_case(office: &'static str, id: &str, command: case::Command) -> Planned {
    (office, EntityRef { kind: Kind::Case, id: id.into() }, AnyCommand::Case(command))
}

fn of_register(office: &'static str, id: &str, command: transfer::Command) -> Planned {
    (office, EntityRef { kind: Kind::Transfer, id: id.into() }, AnyCommand::Transfer(command))
}

fn issue(office: &'static str, id: &str) -> Planned {
    let step = Step::Issue { received_by: "Вымыслова".into(), paper_copy: false };
    of_case(office, id, case::Command::Advance { step })
}

fn check_off(case: &str) -> transfer::Command {
    let back = AuthorityResponse { refusal: None, reference: String::new(), ready: true };
    transfer::Command::CheckOff { case: case.into(), back }
}

impl Deliveries {
    pub fn new(seed: u64, nodes: &[NodeId], stream: u64) -> Self {
        let clerks = (stream..).take(SENDERS + 1).map(|stream| Clerk {
            caller: Caller::new(seed, stream, nodes),
            plan: VecDeque::new(),
            repeats: 0,
            rests_until: 0,
        });
        Self { clerks: clerks.collect(), latest: Default::default(), registers: 0, winding_down: false }
    }

    /// Plans a result's way from the office that registers it, through one or two others, to the applicant.
    fn trip(&mut self, client: usize, opening: uuid::Uuid) -> Vec<Planned> {
        let random = &mut self.clerks[client].caller.random;
        let mut at = random.index(OFFICES.len());
        let id = case_id(&clerk(OFFICES[at]), opening);
        let step = Step::RegisterResult { reference: "1".into(), note: String::new() };
        let mut plan = vec![
            of_case(
                OFFICES[at],
                &id,
                Opening::new(OFFICES[at], "result-only", [fixtures::applicant()]).into(),
            ),
            of_case(OFFICES[at], &id, case::Command::Advance { step }),
        ];
        for _ in 0..=random.below(2) {
            let from = OFFICES[at];
            at = (at + 1 + random.index(OFFICES.len() - 1)) % OFFICES.len();
            self.registers += 1;
            let (to, register) = (OFFICES[at], transfer_id(from, self.registers));
            let file = FileRef {
                id: FileId(random.bytes()),
                size: 1,
                media: Media::Html,
                pages: 0,
                name: "1".into(),
            };
            let sending = [
                transfer::Command::Open { authority: to.into(), purpose: Purpose::Office },
                transfer::Command::Add { case: id.clone(), reason: String::new() },
                transfer::Command::KeepPrint { revision: 1, file, rows: None },
                transfer::Command::HandOver {
                    given_by: "Вымыслов".into(), taken_by: "Курьеров".into()
                },
            ];
            plan.extend(sending.map(|command| of_register(from, &register, command)));
            plan.push(of_register(to, &register, check_off(&id)));
            plan.push(of_case(to, &id, case::Command::ChooseIssuer { office: to.into() }));
        }
        plan.push(issue(OFFICES[at], &id));
        plan
    }

    fn interference(&mut self) -> Option<Planned> {
        let random = &mut self.clerks[SENDERS].caller.random;
        let (case, register) = self.latest[random.index(SENDERS)].as_ref()?;
        let office = OFFICES[random.index(OFFICES.len())];
        Some(match random.below(10) {
            0 => of_register(office, register, transfer::Command::Remove { case: case.clone() }),
            1 | 2 => of_register(office, register, check_off(case)),
            _ => issue(office, case),
        })
    }

    fn begin(&mut self, client: usize, now: u64, wall_ms: i64, out: &mut Vec<Action>) {
        let request = self.clerks[client].caller.request(wall_ms);
        if self.clerks[client].plan.is_empty() {
            if self.winding_down {
                return;
            }
            let plan = if client < SENDERS {
                self.trip(client, request)
            } else {
                Vec::from_iter(self.interference())
            };
            (self.clerks[client].plan, self.clerks[client].repeats) = (plan.into(), 0);
        }
        let Some((office, target, command)) = self.clerks[client].plan.front().cloned() else {
            return self.clerks[client].rest(100_000, now, out);
        };
        if let AnyCommand::Transfer(transfer::Command::Add { case, .. }) = &command {
            self.latest[client] = Some((case.clone(), target.id.clone()));
        }
        self.clerks[client].caller.call(CallRequest::new(clerk(office), target, command, request), now, out);
    }
}

impl Clerk {
    fn rest(&mut self, longest_us: u64, now: u64, out: &mut Vec<Action>) {
        self.rests_until = now + self.caller.random.within(1_000, longest_us);
        out.push(Action::Wake { at_us: self.rests_until });
    }
}

impl Clients for Deliveries {
    fn count(&self) -> usize {
        self.clerks.len()
    }

    fn on(&mut self, client: usize, event: Event, now_us: u64, wall_ms: i64, out: &mut Vec<Action>) {
        let own = &mut self.clerks[client];
        if own.caller.is_free() {
            if matches!(event, Event::Awake) && now_us >= own.rests_until {
                self.begin(client, now_us, wall_ms, out);
            }
            return;
        }
        let Some((call, outcome)) = own.caller.on(event, now_us, out) else { return };
        match outcome {
            _ if own.repeats >= REPEATS_MAX => own.plan.clear(),
            CallOutcome::Unknown | CallOutcome::NotApplied if self.winding_down => own.plan.clear(),
            CallOutcome::Unknown | CallOutcome::NotApplied => {
                own.repeats += 1;
                return own.caller.call(call, now_us, out);
            }
            CallOutcome::Refused(reason) if reason == TRANSFER_BUSY.code => own.repeats += 1,
            // The plan goes on after a refusal, because its later calls must then do no harm.
            CallOutcome::Refused(_) | CallOutcome::Done { .. } => drop(own.plan.pop_front()),
        }
        own.rest(if client < SENDERS { 10_000 } else { 50_000 }, now_us, out);
    }

    fn wind_down(&mut self) {
        self.winding_down = true;
    }

    fn idle(&self) -> bool {
        self.winding_down && self.clerks.iter().all(|own| own.caller.is_free() && own.plan.is_empty())
    }
}
