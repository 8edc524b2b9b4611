//! The simulated users in a run with an office. Clerks and a kiosk work in the office and act on what its
//! server displays. The portal, an authority, a clerk of a neighbouring office and an administrator call the
//! cluster directly. The administrator sets everything up, changes a service, and replaces fenced office
//! servers.

use super::{
    OfficeEvent, OfficeSim,
    calls::Pending,
    check::{self, ACCEPTED, OPENED},
    region::{self, CLERKS, NEIGHBOUR, OFFICE, SERVICES, entity},
    server::OfficeServer,
};
use crate::{clients::fixtures, port::CommandRequest, world::World};
use okno_checks::office::{Trace, ended_mark};
use okno_domain::{
    account::{self, Account, SignIn},
    case::{self, Case, DocumentForm, Opening, State, Step},
    draft::{self, draft_id},
    entity::{EntityRef, Kind, Principal},
    exchange::{Content, sha256},
    ids::case_id,
    office_sync::{self, OfficeSync, Stage},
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
    pub server: Option<usize>,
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
    markers: u64,
}

/// A planned call: its target, its command, the kind of effect it has, and the unique mark by which the
/// office checker finds that effect.
struct PlannedCall(EntityRef, AnyCommand, Trace, String);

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
        let person =
            |(role, pause_us)| Person { role, server: None, node: rng.gen_range(0..3), pause_us, call: None };
        Self {
            all: roles.map(person).collect(),
            script: region::commands().into(),
            admit_us: 0,
            cases: Vec::new(),
            working: VecDeque::new(),
            bookings: Vec::new(),
            markers: 0,
        }
    }

    fn marker(&mut self) -> String {
        self.markers += 1;
        format!("m{}", self.markers)
    }
}

/// Returns the command that invites a new office server, starting a new generation.
pub fn invitation(rng: &mut ChaCha8Rng) -> (EntityRef, AnyCommand) {
    to_office_sync(office_sync::Command::Invite { code: rng.r#gen(), reserve: 1 })
}

fn to_office_sync(command: office_sync::Command) -> (EntityRef, AnyCommand) {
    (entity(Kind::Outpost, OFFICE), AnyCommand::Outpost(command))
}

fn in_hall(command: queue::Command, leaves: Trace, marker: String) -> PlannedCall {
    PlannedCall(entity(Kind::Queue, OFFICE), AnyCommand::Queue(command), leaves, marker)
}

fn of_case(id: &str, command: case::Command, marker: String) -> PlannedCall {
    PlannedCall(entity(Kind::Case, id), AnyCommand::Case(command), Trace::CaseChange, marker)
}

/// Plans the opening of a case. Its id is filled in once the request id is known.
fn opening(opening: Opening) -> PlannedCall {
    of_case("", opening.into(), OPENED.to_owned())
}

fn document(id: &str, marker: String) -> PlannedCall {
    let (kind, form, reference) = ("passport".to_owned(), DocumentForm::Original, marker.clone());
    of_case(
        id,
        case::Command::AddDocument {
            kind,
            form,
            sheets: 1,
            reference,
            note: String::new(),
            handling: Default::default(),
        },
        marker,
    )
}

fn step(id: &str, step: Step) -> PlannedCall {
    let marker = check::step_marker(&step);
    of_case(id, case::Command::Advance { step }, marker)
}

impl OfficeSim {
    /// Moves a person in the office to the current server once that is ready. The first clerk stays on the
    /// old server until it reports being fenced. Returns true if the person moved.
    pub(super) fn find_server(&mut self, world: &World, who: usize) -> bool {
        let (current, person) = (self.current(), &mut self.people.all[who]);
        if !matches!(person.role, Role::Clerk(_) | Role::Kiosk) || person.server == current {
            return false;
        }
        let stays = |at: usize| self.servers[at].route(&world.w) != Some(Route::Fenced);
        let ready = |at: usize| self.servers[at].status(&world.w).is_some_and(|status| status.ready);
        let moves = current.is_some_and(ready)
            && !(person.role == Role::Clerk(0) && person.server.is_some_and(stays));
        if moves {
            person.server = current;
        }
        moves
    }

    /// Starts an idle person's next call, or schedules another try.
    pub(super) fn start_call(&mut self, world: &mut World, who: usize) {
        self.find_server(world, who);
        let Person { role, server, pause_us, .. } = self.people.all[who];
        if self.healed && role != Role::Administrator {
            return;
        }
        let reader = match (role, server) {
            (_, Some(at)) => self.servers[at].program.as_ref().map(|office| office.reader()),
            (Role::Clerk(_) | Role::Kiosk, None) => None,
            _ => {
                world.ready_leader().and_then(|node| Some(world.hosts[node].process.as_ref()?.reader.clone()))
            }
        };
        let begun = role == Role::Administrator || !self.servers.is_empty();
        let seen = reader.filter(|_| begun).and_then(|reader| Snapshot::of(reader.view()).ok());
        let Some((principal, PlannedCall(target, command, leaves, marker))) =
            seen.and_then(|seen| self.plan_call(world, role, &seen))
        else {
            return world.office_later(pause_us.clamp(100_000, 300_000), OfficeEvent::Person(who));
        };
        let mut request = self.request(principal, target, command, world.w.true_ms());
        if request.target.id.is_empty() {
            request.target.id = case_id(&request.principal, request.request_id);
            self.people.cases.push(request.target.id.clone());
        }
        world.log_office(|| {
            format!(
                "p{who} asks {} of {} ({marker}): {:?}",
                request.request_id, request.target, request.command
            )
        });
        if let Some(ledger) = &mut world.w.watch.office {
            ledger.requested(request.request_id.as_u128(), leaves, request.target.to_string(), marker);
        }
        self.people.all[who].call = Some(Pending::new(request, leaves, world));
    }

    fn plan_call(&mut self, world: &World, role: Role, seen: &Snapshot) -> Option<(Principal, PlannedCall)> {
        let (draw, marker) = (self.rng.gen_range(0..100), self.people.marker());
        let some_case = self.people.working.make_contiguous().choose(&mut self.rng).cloned();
        let (portal, applicant) = (region::principal("portal", "portal"), [fixtures::applicant()]);
        Some(match role {
            Role::Clerk(0) if draw < 5 => {
                (region::principal("web", &format!("office.{OFFICE}")), sign_in(seen, marker)?)
            }
            Role::Clerk(clerk) => {
                let plan_call = match draw {
                    0..12 => {
                        let draft = entity(Kind::Draft, &draft_id(OFFICE, &region::window(clerk)));
                        let digest = hex::encode(sha256(marker.as_bytes()));
                        let put = draft::Command::Put { text: Content(marker.into_bytes()), revision: 0 };
                        PlannedCall(draft, AnyCommand::Draft(put), Trace::Draft, digest)
                    }
                    12..42 => self.at_window(seen, clerk)?,
                    _ => self.with_case(seen, some_case.filter(|_| draw >= 52), clerk, marker)?,
                };
                (region::clerk(clerk), plan_call)
            }
            Role::Kiosk => match draw {
                0..15 => (region::kiosk(), self.booking(world, marker)),
                15..35 => {
                    let (booking, _) = self.people.bookings.pop()?;
                    (
                        region::kiosk(),
                        in_hall(queue::Command::CheckIn { booking }, Trace::Ticket, String::new()),
                    )
                }
                _ => {
                    let (purpose, service, category) =
                        (Purpose::Apply, SERVICES[0].to_owned(), String::new());
                    let take = queue::Command::TakeTicket { purpose, service, category };
                    (region::kiosk(), in_hall(take, Trace::Ticket, String::new()))
                }
            },
            Role::Portal => {
                let plan_call = match draw {
                    0..30 => self.booking(world, marker),
                    // The booking stays in the list, because the visitor may come anyway.
                    30..40 => {
                        let booking = self.people.bookings.iter().rfind(|(_, by)| *by == portal)?.0.clone();
                        in_hall(queue::Command::CancelBooking { booking }, Trace::Nothing, marker)
                    }
                    40..55 => opening(Opening::new(OFFICE, SERVICES[0], applicant)),
                    55..88 => document(&some_case?, marker),
                    _ => step(&some_case?, Step::Withdraw { reason: marker }),
                };
                (portal, plan_call)
            }
            Role::Authority => {
                let waits = |id: &&String| state_of(seen, id) == Some(State::AtAuthority);
                let result = Step::ReceiveResult { reference: marker, note: String::new() };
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
                    let next = self.administer(world, seen);
                    self.people.script.extend(next);
                }
                let (target, command) = self.people.script.front()?.clone();
                (fixtures::administrator(), PlannedCall(target, command, Trace::Nothing, marker))
            }
        })
    }

    fn booking(&mut self, world: &World, marker: String) -> PlannedCall {
        let slot_ms = (world.w.true_ms() / MINUTE_MS + self.rng.gen_range(2..=SLOTS)) * MINUTE_MS;
        let (purpose, service, category) = (Purpose::Apply, SERVICES[0].to_owned(), String::new());
        let book = queue::Command::Book { purpose, service, category, slot_ms, reference: marker.clone() };
        in_hall(book, Trace::Booking, marker)
    }

    fn at_window(&mut self, seen: &Snapshot, clerk: usize) -> Option<PlannedCall> {
        let (queue, window) = (seen.entity::<Queue>(OFFICE).ok()??.value, region::window(clerk));
        let plain = |command| in_hall(command, Trace::Nothing, String::new());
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
                let marker = ended_mark(&check::ticket_marker(&ticket));
                in_hall(
                    queue::Command::Finish { ticket, window, outcome: VisitOutcome::Served },
                    Trace::Visit,
                    marker,
                )
            }
        })
    }

    /// Plans the next step for a case, or opens a new case if none is given.
    fn with_case(
        &mut self,
        seen: &Snapshot,
        id: Option<String>,
        clerk: usize,
        marker: String,
    ) -> Option<PlannedCall> {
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
            _ if state.takes_documents() && self.rng.gen_bool(0.4) => document(&id, marker),
            State::Draft if self.people.all.iter().any(accepting) => return None,
            State::Draft => of_case(&id, case::Command::Advance { step: Step::Accept }, ACCEPTED.to_owned()),
            State::Accepted => step(&id, Step::SendToAuthority { register_number: marker }),
            State::AtAuthority if self.rng.gen_bool(0.5) => return None,
            State::AtAuthority => step(&id, Step::ReceiveResult { reference: marker, note: String::new() }),
            State::ResultReceived => step(&id, Step::MakeReady { note: marker }),
            State::ReadyForIssue => step(&id, Step::Issue { received_by: marker, paper_copy: false }),
            _ => {
                self.people.working.retain(|other| *other != id);
                return None;
            }
        })
    }

    /// Returns the administrator's next command for the office servers, if any: invite a replacement, or
    /// admit an abandoned server's unsynced work.
    pub(super) fn administer(&mut self, world: &World, seen: &Snapshot) -> Option<(EntityRef, AnyCommand)> {
        let useless = |server: &OfficeServer| {
            server.start_us == u64::MAX || server.route(&world.w) == Some(Route::Fenced)
        };
        let current = self.current().map(|at| &self.servers[at]);
        if current.is_none_or(useless) {
            return Some(invitation(&mut self.rng));
        }
        let office_sync = seen.entity::<OfficeSync>(OFFICE).ok()??.value;
        let waits = |server: &&OfficeServer| {
            let given_up =
                office_sync.server(server.pass.generation).is_some_and(|own| own.stage == Stage::GivenUp);
            given_up && !server.stolen && server.status(&world.w).is_some_and(|status| status.unsynced > 0)
        };
        let replaced = current.is_some_and(|server| server.pass.generation == office_sync.head().generation);
        let old =
            self.servers.iter().find(waits).filter(|_| replaced && world.w.now >= self.people.admit_us)?;
        Some(to_office_sync(office_sync::Command::Admit { generation: old.pass.generation }))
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
                // Switch off the servers that have not joined yet, since they never will, and those started
                // from a cloned disk.
                let gone = |server: &&mut OfficeServer| server.stolen || server.invitation.is_some();
                self.servers.iter_mut().filter(gone).for_each(OfficeServer::switch_off);
                self.servers.push(OfficeServer::invited(*code, &mut self.rng));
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

fn sign_in(seen: &Snapshot, marker: String) -> Option<PlannedCall> {
    let target = region::account(0);
    let record = seen.entity::<Account>(&target.id).ok()??.value.head().record.as_ref()?.number;
    let (session, address) = (marker.clone(), "192.0.2.1".to_owned());
    let sign_in = SignIn {
        texted: false,
        record,
        session,
        address,
        idle_ms: DAY_MS,
        code_period: None,
        recovery: None,
        browser: String::new(),
    };
    Some(PlannedCall(
        target,
        AnyCommand::Account(account::Command::SignIn(Box::new(sign_in))),
        Trace::Session,
        marker,
    ))
}
