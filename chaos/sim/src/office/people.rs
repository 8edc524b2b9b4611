//! The simulated users in a run with an office. Clerks and a kiosk work in the office and act on what its
//! server displays. The portal, an authority, a clerk of a neighbouring office and an administrator call the
//! cluster directly. The administrator sets everything up, changes a service, and replaces fenced office
//! servers.

use super::{
    Happening, Offices,
    calls::Pending,
    check::{self, ACCEPTED, OPENED},
    region::{self, CLERKS, NEIGHBOUR, OFFICE, SERVICES, entity},
    server::Machine,
};
use crate::{clients::fixtures, port::CommandRequest, world::World};
use okno_checks::office::{Leaves, ended_mark};
use okno_domain::{
    account::{self, Account, SignIn},
    case::{self, Case, DocumentForm, Opening, State, Step},
    draft::{self, draft_id},
    entity::{EntityRef, Kind, Principal},
    exchange::{Content, sha256},
    ids::case_id,
    office_sync::{self, Outpost, Stage},
    queue::{self, BookingRef, Purpose, Queue, TicketState, VisitOutcome},
    registry::{AnyCommand, AnyReply},
    time::{DAY_MS, MINUTE_MS},
};
use okno_runtime::{call::CallResult, office::Route, query::Snapshot};
use rand::{Rng, seq::SliceRandom};
use rand_chacha::ChaCha8Rng;
use std::collections::VecDeque;

/// The number of cases in progress at once. It is small so that the office and the cluster conflict over
/// them.
const CASES: usize = 4;
/// How many minutes ahead slots are booked. It is small so that bookings conflict.
const SLOTS: i64 = 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Clerk(usize),
    Kiosk,
    Portal,
    Authority,
    Neighbour,
    Administrator,
}

#[derive(Debug)]
pub struct Person {
    role: Role,
    /// The office server that the person uses. With `None`, the person calls the cluster directly at `node`.
    pub machine: Option<usize>,
    pub node: usize,
    /// The typical time between two calls.
    pub pause_us: u64,
    pub call: Option<Pending>,
}

#[derive(Debug)]
pub struct People {
    pub all: Vec<Person>,
    /// The administrator's pending commands. The first one is retried until it succeeds.
    pub script: VecDeque<(EntityRef, AnyCommand)>,
    /// The earliest time at which an abandoned office server is admitted.
    pub admit_us: u64,
    /// Every case that somebody tried to open. `working` lists the office's cases in progress.
    pub cases: Vec<String>,
    pub working: VecDeque<String>,
    /// The bookings whose visitors have not checked in, each with the principal that made it.
    bookings: Vec<(BookingRef, Principal)>,
    marks: u64,
}

/// A planned call: its target, its command, the kind of trace it leaves, and the marker that identifies it.
struct Wish(EntityRef, AnyCommand, Leaves, String);

impl People {
    pub fn draw(rng: &mut ChaCha8Rng) -> Self {
        let desk_us = rng.gen_range(150_000..500_000);
        let others = [
            (Role::Kiosk, 2 * desk_us),
            (Role::Portal, 900_000),
            (Role::Authority, 700_000),
            (Role::Neighbour, 2_500_000),
            (Role::Administrator, 10_000),
        ];
        let roles = (0..CLERKS).map(|clerk| (Role::Clerk(clerk), desk_us)).chain(others);
        let person = |(role, pause_us)| Person {
            role,
            machine: None,
            node: rng.gen_range(0..3),
            pause_us,
            call: None,
        };
        Self {
            all: roles.map(person).collect(),
            script: region::commands().into(),
            admit_us: 0,
            cases: Vec::new(),
            working: VecDeque::new(),
            bookings: Vec::new(),
            marks: 0,
        }
    }

    fn mark(&mut self) -> String {
        self.marks += 1;
        format!("m{}", self.marks)
    }
}

/// Returns the command that invites a new office server, starting a new generation.
pub fn invitation(rng: &mut ChaCha8Rng) -> (EntityRef, AnyCommand) {
    to_outpost(office_sync::Command::Invite { code: rng.r#gen(), reserve: 1 })
}

fn to_outpost(command: office_sync::Command) -> (EntityRef, AnyCommand) {
    (entity(Kind::Outpost, OFFICE), AnyCommand::Outpost(command))
}

fn in_hall(command: queue::Command, leaves: Leaves, mark: String) -> Wish {
    Wish(entity(Kind::Queue, OFFICE), AnyCommand::Queue(command), leaves, mark)
}

fn of_case(id: &str, command: case::Command, mark: String) -> Wish {
    Wish(entity(Kind::Case, id), AnyCommand::Case(command), Leaves::Paper, mark)
}

/// Plans the opening of a case. Its id is filled in once the request id is known.
fn opening(opening: Opening) -> Wish {
    of_case("", opening.into(), OPENED.to_owned())
}

fn document(id: &str, mark: String) -> Wish {
    let (kind, form, reference) = ("passport".to_owned(), DocumentForm::Original, mark.clone());
    of_case(id, case::Command::AddDocument { kind, form, sheets: 1, reference, note: String::new() }, mark)
}

fn step(id: &str, step: Step) -> Wish {
    let mark = check::step_mark(&step);
    of_case(id, case::Command::Advance { step }, mark)
}

impl Offices {
    /// Moves a person in the office to the current server once that is ready. The first clerk stays on the
    /// old server until it reports being fenced. Returns true if the person moved.
    pub(super) fn find_machine(&mut self, world: &World, who: usize) -> bool {
        let (current, person) = (self.current(), &mut self.people.all[who]);
        if !matches!(person.role, Role::Clerk(_) | Role::Kiosk) || person.machine == current {
            return false;
        }
        let stays = |at: usize| self.machines[at].route(&world.w) != Some(Route::Fenced);
        let ready = |at: usize| self.machines[at].status(&world.w).is_some_and(|status| status.ready);
        let moves = current.is_some_and(ready)
            && !(person.role == Role::Clerk(0) && person.machine.is_some_and(stays));
        if moves {
            person.machine = current;
        }
        moves
    }

    /// Starts an idle person's next call, or schedules another try.
    pub(super) fn think(&mut self, world: &mut World, who: usize) {
        self.find_machine(world, who);
        let Person { role, machine, pause_us, .. } = self.people.all[who];
        if self.healed && role != Role::Administrator {
            return;
        }
        let reader = match (role, machine) {
            (_, Some(at)) => self.machines[at].program.as_ref().map(|office| office.reader()),
            (Role::Clerk(_) | Role::Kiosk, None) => None,
            _ => {
                world.ready_leader().and_then(|node| Some(world.machines[node].live.as_ref()?.reader.clone()))
            }
        };
        let begun = role == Role::Administrator || !self.machines.is_empty();
        let seen = reader.filter(|_| begun).and_then(|reader| Snapshot::of(reader.view()).ok());
        let Some((principal, Wish(target, command, leaves, mark))) =
            seen.and_then(|seen| self.wish(world, role, &seen))
        else {
            return world.office_later(pause_us.clamp(100_000, 300_000), Happening::Person(who));
        };
        let mut request = self.request(principal, target, command, world.w.true_ms());
        if request.target.id.is_empty() {
            request.target.id = case_id(&request.principal, request.request_id);
            self.people.cases.push(request.target.id.clone());
        }
        world.note(|| {
            format!(
                "p{who} asks {} of {} ({mark}): {:?}",
                request.request_id, request.target, request.command
            )
        });
        if let Some(ledger) = &mut world.w.watch.office {
            ledger.asked(request.request_id.as_u128(), leaves, request.target.to_string(), mark);
        }
        self.people.all[who].call = Some(Pending::new(request, leaves, world));
    }

    fn wish(&mut self, world: &World, role: Role, seen: &Snapshot) -> Option<(Principal, Wish)> {
        let (draw, mark) = (self.rng.gen_range(0..100), self.people.mark());
        let some_case = self.people.working.make_contiguous().choose(&mut self.rng).cloned();
        let (portal, applicant) = (region::principal("portal", "portal"), [fixtures::applicant()]);
        Some(match role {
            Role::Clerk(0) if draw < 5 => {
                (region::principal("web", &format!("office.{OFFICE}")), sign_in(seen, mark)?)
            }
            Role::Clerk(clerk) => {
                let wish = match draw {
                    0..12 => {
                        let draft = entity(Kind::Draft, &draft_id(OFFICE, &region::window(clerk)));
                        let digest = hex::encode(sha256(mark.as_bytes()));
                        let put = draft::Command::Put { text: Content(mark.into_bytes()), revision: 0 };
                        Wish(draft, AnyCommand::Draft(put), Leaves::Draft, digest)
                    }
                    12..42 => self.at_window(seen, clerk)?,
                    _ => self.with_case(seen, some_case.filter(|_| draw >= 52), clerk, mark)?,
                };
                (region::clerk(clerk), wish)
            }
            Role::Kiosk => match draw {
                0..15 => (region::kiosk(), self.booking(world, mark)),
                15..35 => {
                    let (booking, _) = self.people.bookings.pop()?;
                    (
                        region::kiosk(),
                        in_hall(queue::Command::CheckIn { booking }, Leaves::Ticket, String::new()),
                    )
                }
                _ => {
                    let (purpose, service, category) =
                        (Purpose::Apply, SERVICES[0].to_owned(), String::new());
                    let take = queue::Command::TakeTicket { purpose, service, category };
                    (region::kiosk(), in_hall(take, Leaves::Ticket, String::new()))
                }
            },
            Role::Portal => {
                let wish = match draw {
                    0..30 => self.booking(world, mark),
                    // The booking stays in the list, because the visitor may come anyway.
                    30..40 => {
                        let booking = self.people.bookings.iter().rfind(|(_, by)| *by == portal)?.0.clone();
                        in_hall(queue::Command::CancelBooking { booking }, Leaves::Nothing, mark)
                    }
                    40..55 => opening(Opening::new(OFFICE, SERVICES[0], applicant)),
                    55..88 => document(&some_case?, mark),
                    _ => step(&some_case?, Step::Withdraw { reason: mark }),
                };
                (portal, wish)
            }
            Role::Authority => {
                let waits = |id: &&String| state_of(seen, id) == Some(State::AtAuthority);
                let result = Step::ReceiveResult { reference: mark, note: String::new() };
                (
                    region::principal("connector", "bureau"),
                    step(self.people.working.iter().find(waits)?, result),
                )
            }
            Role::Neighbour => {
                (region::clerk(CLERKS), opening(Opening::new(NEIGHBOUR, SERVICES[0], applicant)))
            }
            Role::Administrator => {
                if self.people.script.is_empty() {
                    let next = self.tend(world, seen);
                    self.people.script.extend(next);
                }
                let (target, command) = self.people.script.front()?.clone();
                (fixtures::administrator(), Wish(target, command, Leaves::Nothing, mark))
            }
        })
    }

    fn booking(&mut self, world: &World, mark: String) -> Wish {
        let slot_ms = (world.w.true_ms() / MINUTE_MS + self.rng.gen_range(2..=SLOTS)) * MINUTE_MS;
        let (purpose, service, category) = (Purpose::Apply, SERVICES[0].to_owned(), String::new());
        let book = queue::Command::Book { purpose, service, category, slot_ms, reference: mark.clone() };
        in_hall(book, Leaves::Booking, mark)
    }

    fn at_window(&mut self, seen: &Snapshot, clerk: usize) -> Option<Wish> {
        let (queue, window) = (seen.entity::<Queue>(OFFICE).ok()??.value, region::window(clerk));
        let plain = |command| in_hall(command, Leaves::Nothing, String::new());
        let Some(visitor) = queue.at_window(&window) else {
            let opens = self.rng.gen_bool(0.1);
            return Some(plain(if opens {
                queue::Command::OpenWindow { window }
            } else {
                queue::Command::CallNext { window }
            }));
        };
        let ticket = visitor.ticket.clone();
        Some(match visitor.state {
            TicketState::Called { .. } if self.rng.gen_bool(0.15) => {
                plain(queue::Command::PutOff { ticket, window, minutes: 1 })
            }
            TicketState::Called { .. } => plain(queue::Command::Begin { ticket, window }),
            _ => {
                let mark = ended_mark(&check::ticket_mark(&ticket));
                in_hall(
                    queue::Command::Finish { ticket, window, outcome: VisitOutcome::Served },
                    Leaves::Visit,
                    mark,
                )
            }
        })
    }

    /// Plans the next step for a case, or opens a new case if none is given.
    fn with_case(&mut self, seen: &Snapshot, id: Option<String>, clerk: usize, mark: String) -> Option<Wish> {
        let Some(id) = id else {
            let mut new = Opening::new(OFFICE, SERVICES.choose(&mut self.rng)?, [fixtures::applicant()]);
            let queue = seen.entity::<Queue>(OFFICE).ok()?;
            new.ticket =
                queue.and_then(|queue| Some(queue.value.at_window(&region::window(clerk))?.ticket.clone()));
            return Some(opening(new));
        };
        let state = state_of(seen, &id)?;
        // Only one clerk may accept a case at a time, because two such requests would have the same marker.
        let accepting = |person: &Person| {
            person
                .call
                .as_ref()
                .is_some_and(|call| call.request.target.id == id && check::accepts(&call.request))
        };
        Some(match state {
            _ if state.takes_documents() && self.rng.gen_bool(0.4) => document(&id, mark),
            State::Draft if self.people.all.iter().any(accepting) => return None,
            State::Draft => of_case(&id, case::Command::Advance { step: Step::Accept }, ACCEPTED.to_owned()),
            State::Accepted => step(&id, Step::SendToAuthority { register_number: mark }),
            State::AtAuthority if self.rng.gen_bool(0.5) => return None,
            State::AtAuthority => step(&id, Step::ReceiveResult { reference: mark, note: String::new() }),
            State::ResultReceived => step(&id, Step::MakeReady { note: mark }),
            State::ReadyForIssue => step(&id, Step::Issue { received_by: mark, paper_copy: false }),
            _ => {
                self.people.working.retain(|other| *other != id);
                return None;
            }
        })
    }

    /// Returns the administrator's next command for the office servers, if any: invite a replacement, or
    /// admit an abandoned server's unsynced work.
    pub(super) fn tend(&mut self, world: &World, seen: &Snapshot) -> Option<(EntityRef, AnyCommand)> {
        let useless = |machine: &Machine| {
            machine.start_us == u64::MAX || machine.route(&world.w) == Some(Route::Fenced)
        };
        let current = self.current().map(|at| &self.machines[at]);
        if current.is_none_or(useless) {
            return Some(invitation(&mut self.rng));
        }
        let outpost = seen.entity::<Outpost>(OFFICE).ok()??.value;
        let waits = |machine: &&Machine| {
            let given_up =
                outpost.machine(machine.pass.generation).is_some_and(|own| own.stage == Stage::GivenUp);
            given_up && !machine.stolen && machine.status(&world.w).is_some_and(|status| status.untold > 0)
        };
        let replaced = current.is_some_and(|machine| machine.pass.generation == outpost.head().generation);
        let old =
            self.machines.iter().find(waits).filter(|_| replaced && world.w.now >= self.people.admit_us)?;
        Some(to_outpost(office_sync::Command::Admit { generation: old.pass.generation }))
    }

    /// Updates the people's knowledge after a call has ended. `result` is `None` if the caller gave up.
    pub(super) fn learn(
        &mut self,
        world: &World,
        who: usize,
        request: &CommandRequest,
        result: Option<&CallResult>,
    ) {
        let administrator = self.people.all[who].role == Role::Administrator;
        let reply = match (result, &request.command) {
            (Some(CallResult::Done { reply, .. }), _) => reply,
            (_, AnyCommand::Outpost(office_sync::Command::Admit { .. })) => {
                return drop(self.people.script.pop_front());
            }
            _ => return,
        };
        if administrator {
            self.people.script.pop_front();
        }
        match (&request.command, reply) {
            (AnyCommand::Outpost(office_sync::Command::Invite { code, .. }), _) => {
                // A server that has not joined yet never will, and stolen servers are switched off.
                let gone = |machine: &&mut Machine| machine.stolen || machine.invitation.is_some();
                self.machines.iter_mut().filter(gone).for_each(Machine::switch_off);
                self.machines.push(Machine::invited(*code, &mut self.rng));
                self.people.admit_us = world.w.now + self.rng.gen_range(0..12_000_000);
            }
            (AnyCommand::Case(case::Command::Open(opening)), _) if opening.office == OFFICE => {
                self.people.working.push_front(request.target.id.clone());
                self.people.working.truncate(CASES);
            }
            (
                AnyCommand::Queue(queue::Command::Book { .. }),
                AnyReply::Queue(queue::Reply::Booking(booked)),
            ) => {
                self.people.bookings.push((booked.booking.clone(), request.principal.clone()));
            }
            _ => {}
        }
    }
}

fn state_of(seen: &Snapshot, case: &str) -> Option<State> {
    Some(seen.entity::<Case>(case).ok()??.value.state())
}

fn sign_in(seen: &Snapshot, mark: String) -> Option<Wish> {
    let target = region::account(0);
    let record = seen.entity::<Account>(&target.id).ok()??.value.head().record.as_ref()?.number;
    let (session, address) = (mark.clone(), "192.0.2.1".to_owned());
    let sign_in = SignIn { record, session, address, idle_ms: DAY_MS, code_period: None, recovery: None };
    Some(Wish(
        target,
        AnyCommand::Account(account::Command::SignIn(Box::new(sign_in))),
        Leaves::Session,
        mark,
    ))
}
