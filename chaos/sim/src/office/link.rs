//! An office's WAN link and the node side of office sync.
//!
//! A sync request's command goes through the node's gateway, and the response is read once that command has
//! been applied on the node. A refusal is returned only after a ReadIndex request. A pull with nothing new is
//! held back (long polling). The leader tracks the office's lease.

use super::{
    OfficeEvent, OfficeSim, TaggedResult,
    faults::Cut,
    region::{self, OFFICE},
};
use crate::{clients::hash_of, config::Kind, port::CommandRequest, world::World};
use bytes::Bytes;
use okno_checks::invariants::Invariant;
use okno_domain::{
    entity::{EntityRef, Kind as EntityKind, Principal},
    office_sync::{self, Pass, PassStatus},
    registry::AnyCommand,
};
use okno_runtime::{
    call::CallResult,
    office::{Asked, Contact, Frame, Ledger, PULL_WAIT_MS, SyncRequest},
};
use okno_storage::error::StorageError;
use rand::Rng;
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeMap;

/// The timeout of a command on a node, in milliseconds.
pub const COMMAND_WITHIN_MS: u64 = 2_500;
/// The time after which a node abandons any request, in microseconds.
const JOB_US: u64 = 6_000_000;
/// How long after a successful ReadIndex request a node may answer the office's current server without making
/// another one. This and the interval of the leader's lease check below match production.
const CONFIRMED_US: u64 = 1_000_000;
const LEASE_CHECK_US: u64 = 500_000;
/// The latency within the cluster's own network.
const NEAR_US: u64 = 400;
/// The transmission time of one byte at 256 kbit/s.
const NARROW_US: u64 = 31;

#[derive(Debug)]
pub enum Up {
    Sync(Bytes),
    /// A user's command, such as opening a case, with the pass (credentials) of the office server that
    /// forwards it. The pass is `None` if the user calls the cluster directly.
    Call(Option<Pass>, Box<CommandRequest>),
}

#[derive(Debug)]
pub enum Down {
    Synced(Bytes),
    Result(CallResult),
    /// The node is down or cannot respond.
    Failed,
}

/// The way in which all responses to an office server's sync requests fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failing {
    Lost,
    /// The node cannot encode the response, and returns an error instead.
    TooLarge,
}

#[derive(Debug, Default)]
pub struct OfficeLink {
    delay_us: (u64, u64),
    byte_us: u64,
    /// The virtual time until which traffic towards the cluster is dropped. `down_cut_us` is the same for
    /// traffic towards the office, and `cut_since_us` is the start of the outage.
    pub up_cut_us: u64,
    pub down_cut_us: u64,
    pub cut_since_us: u64,
    /// A pending cut, and the number of messages that get through before it.
    pub cut_after: Option<(u32, Cut)>,
    /// The time until which responses may be lost. Until `late_us`, requests may be delayed.
    pub lossy_us: u64,
    pub late_us: u64,
    /// How responses to sync requests fail, and until when.
    pub failing: Option<(Failing, u64)>,
    /// The time at which the office server last received a response to a sync request.
    pub heard_us: u64,
}

impl OfficeLink {
    pub fn draw(rng: &mut ChaCha8Rng) -> Self {
        let delay_us = [(500, 3_000), (4_000, 15_000), (15_000, 60_000)][rng.gen_range(0..3)];
        Self { delay_us, byte_us: if rng.gen_bool(0.3) { NARROW_US } else { 0 }, ..Self::default() }
    }

    pub const fn is_cut(&self, now: u64) -> bool {
        now < self.up_cut_us || now < self.down_cut_us
    }

    pub fn heal(&mut self) {
        *self = Self { delay_us: self.delay_us, byte_us: self.byte_us, ..Self::default() };
    }

    fn latency_us(&self, bytes: usize, rng: &mut ChaCha8Rng) -> u64 {
        rng.gen_range(self.delay_us.0..=self.delay_us.1) + self.byte_us * bytes as u64
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Waiting for the command's result.
    Commanding,
    Reading,
    /// Waiting for the node to apply this index.
    Applying(u64),
    /// A pull (a request for the cluster's changes) found nothing new. It is held until the node applies an
    /// index above the first value, or until the virtual time in the second, in microseconds.
    Holding(u64, u64),
}

/// A request that a node is processing for an office server or a direct caller.
#[derive(Debug)]
pub struct Job {
    /// The index of the sending office server (`None` if a user calls the cluster directly), and the tag by
    /// which the sender matches the response.
    from: (Option<usize>, u64),
    node: usize,
    boot: u32,
    since_us: u64,
    /// The office server's sync request that this job answers. It is `None` if the job runs a user's command
    /// ([`Up::Call`]), whose result is sent back as it is.
    sync_request: Option<SyncRequest>,
    stage: Stage,
    /// True once a ReadIndex request has succeeded for this job, which proves that the node's state is recent
    /// enough to answer from.
    current: bool,
}

/// The nodes' in-memory state about the office's lease.
#[derive(Debug, Default)]
pub struct Lease {
    /// The leader's lease ledger. Other nodes' reports reach it instantly.
    ledger: Ledger,
    checked_us: u64,
    /// The start time of the last successful ReadIndex request of each process, by boot number.
    confirmed_us: BTreeMap<u32, u64>,
}

impl OfficeSim {
    /// Sends a request to a node. `node` wraps around the current members, like an index into an address
    /// list.
    pub(super) fn send_up(
        &mut self,
        world: &mut World,
        server: Option<usize>,
        node: usize,
        tag: u64,
        up: Up,
    ) {
        let members: Vec<usize> = (0..world.hosts.len()).filter(|node| world.is_member(*node)).collect();
        let Some(&node) = members.get(node % members.len().max(1)) else { return };
        let mut after_us = NEAR_US;
        if let Some(link) = server.map(|at| &self.servers[at].link) {
            if world.w.now < link.up_cut_us {
                return;
            }
            after_us =
                link.latency_us(if let Up::Sync(bytes) = &up { bytes.len() } else { 300 }, &mut self.rng);
            if world.w.now < link.late_us && self.rng.gen_bool(0.5) {
                world.w.count(Kind::LateAsk);
                after_us += self.rng.gen_range(500_000..7_000_000);
            }
        }
        world.office_later(after_us, OfficeEvent::Up { server, node, tag, up });
    }

    fn send_down(&mut self, world: &mut World, (server, tag): (Option<usize>, u64), mut down: Down) {
        let mut after_us = NEAR_US;
        if let Some(link) = server.map(|at| &self.servers[at].link) {
            if let (Down::Synced(_), Some((how, until_us))) = (&down, link.failing)
                && world.w.now < until_us
            {
                world.w.count(Kind::AnswersFail);
                match how {
                    Failing::Lost => return,
                    Failing::TooLarge => down = Down::Failed,
                }
            }
            if world.w.now < link.lossy_us && self.rng.gen_bool(0.4) {
                return world.w.count(Kind::LostAnswer);
            }
            after_us = link
                .latency_us(if let Down::Synced(bytes) = &down { bytes.len() } else { 300 }, &mut self.rng);
        }
        world.office_later(after_us, OfficeEvent::Down { server, tag, down });
    }

    pub(super) fn on_response(&mut self, world: &mut World, server: Option<usize>, tag: u64, down: Down) {
        world.w.trace.mix(world.w.now << 16 | 43 << 8);
        if let Some(at) = server {
            if world.w.now < self.servers[at].link.down_cut_us {
                return;
            }
            self.count_message(world, at);
            self.answered(world, at, tag, &down);
        }
        self.call_answered(world, tag, down);
    }

    pub(super) fn at_node(&mut self, world: &mut World, from: (Option<usize>, u64), node: usize, up: Up) {
        world.w.trace.mix(world.w.now << 16 | 44 << 8 | node as u64);
        if let Some(at) = from.0 {
            self.count_message(world, at);
        }
        let (host, foreign) = (&world.hosts[node], world.is_foreign(node));
        if host.paused_until > world.w.now {
            let after_us = host.paused_until - world.w.now;
            return world.office_later(after_us, OfficeEvent::Up { server: from.0, node, tag: from.1, up });
        }
        let Some(live) = host.process.as_ref().filter(|live| live.serves() && !foreign) else {
            if self.rng.gen_bool(0.7) {
                self.send_down(world, from, Down::Failed);
            }
            return;
        };
        let (boot, since_us) = (live.boot, world.w.now);
        let mut job =
            Job { from, node, boot, since_us, sync_request: None, stage: Stage::Applying(0), current: false };
        let request = match up {
            Up::Call(pass, request) => {
                let in_charge = |pass: &Pass| {
                    let verdict =
                        live.source(&world.w, OFFICE, |source| Ok(source.office_sync()?.check_pass(pass)));
                    verdict.is_ok_and(|verdict| verdict == PassStatus::InCharge)
                };
                if !pass.as_ref().is_none_or(in_charge) {
                    return self.send_down(world, from, Down::Failed);
                }
                Some(*request)
            }
            Up::Sync(bytes) => {
                let decoded = match Asked::decode(&bytes) {
                    Ok(decoded) => decoded,
                    Err(error) => {
                        return world
                            .w
                            .watch
                            .violation(Invariant::StopsWhenWrong, format!("an ask: {error}"));
                    }
                };
                let (command, wall_ms) = (decoded.command(), live.wall_ms(&world.w));
                world.log_office(|| {
                    format!("n{} is asked by m{:?}: {}", node + 1, from.0, summarise(&decoded.ask))
                });
                job.sync_request = Some(decoded.ask);
                command
                    .map(|command| self.sync_command(region::principal("office", OFFICE), command, wall_ms))
            }
        };
        let tag = world.w.next_id();
        if let (Some(request), Some(live)) = (request, &mut world.hosts[node].process) {
            job.stage = Stage::Commanding;
            live.command_tagged(&mut world.w, tag, request);
        }
        self.jobs.insert(tag, job);
    }

    fn sync_command(
        &mut self,
        principal: Principal,
        command: office_sync::Command,
        wall_ms: i64,
    ) -> CommandRequest {
        self.request(
            principal,
            region::entity(EntityKind::Outpost, OFFICE),
            AnyCommand::Outpost(command),
            wall_ms,
        )
    }

    /// Builds a new request, with an id derived from the wall time `wall_ms`.
    pub(super) fn request(
        &mut self,
        principal: Principal,
        target: EntityRef,
        command: AnyCommand,
        wall_ms: i64,
    ) -> CommandRequest {
        let millis = u64::try_from(wall_ms).unwrap_or(0);
        let request_id = uuid::Builder::from_unix_timestamp_millis(millis, &self.rng.r#gen()).into_uuid();
        let (workstation, hash, timeout_ms) = (String::new(), hash_of(request_id), COMMAND_WITHIN_MS);
        CommandRequest {
            principal,
            workstation,
            request_id,
            attempt_number: 1,
            hash,
            target,
            command,
            timeout_ms,
        }
    }

    /// Advances the requests that nodes are processing: takes in the results of their commands and ReadIndex
    /// requests, drops those that expired or lost their process, and answers those that are ready.
    pub(super) fn work(&mut self, world: &mut World) {
        for (tag, outcome) in std::mem::take(&mut world.w.tagged_results) {
            let Some(mut job) = self.jobs.remove(&tag) else { continue };
            job.stage = match outcome {
                TaggedResult::Command(result) if job.sync_request.is_none() => {
                    self.send_down(world, job.from, Down::Result(result));
                    continue;
                }
                TaggedResult::Command(CallResult::Done { index, .. }) => Stage::Applying(index),
                TaggedResult::Command(CallResult::Refused(refusal)) => {
                    world.log_office(|| format!("an ask is refused: {}", refusal.reason));
                    self.read_index(world, tag, job);
                    continue;
                }
                TaggedResult::Read(true) => {
                    job.current = true;
                    self.lease.confirmed_us.insert(job.boot, job.since_us);
                    Stage::Applying(0)
                }
                TaggedResult::Command(_) | TaggedResult::Read(false) => {
                    self.send_down(world, job.from, Down::Failed);
                    continue;
                }
            };
            self.jobs.insert(tag, job);
        }
        let now = world.w.now;
        self.jobs.retain(|_, job| world.w.boots[job.node] == Some(job.boot) && now < job.since_us + JOB_US);
        let is_due = |job: &Job| {
            let host = &world.hosts[job.node];
            let Some(live) = host.process.as_ref().filter(|live| live.serves() && host.paused_until <= now)
            else {
                return false;
            };
            match job.stage {
                Stage::Commanding | Stage::Reading => false,
                Stage::Applying(index) => live.applied() >= index,
                Stage::Holding(index, until) => live.applied() > index || now >= until,
            }
        };
        let due: Vec<u64> = self.jobs.iter().filter(|(_, job)| is_due(job)).map(|(tag, _)| *tag).collect();
        for tag in due {
            if let Some(job) = self.jobs.remove(&tag) {
                self.answer(world, tag, job);
            }
        }
    }

    fn read_index(&mut self, world: &mut World, tag: u64, job: Job) {
        if world.hosts[job.node].process.as_mut().is_some_and(|live| live.read_tagged(&mut world.w, tag)) {
            self.jobs.insert(tag, Job { stage: Stage::Reading, ..job });
        } else {
            self.send_down(world, job.from, Down::Failed);
        }
    }

    fn answer(&mut self, world: &mut World, tag: u64, job: Job) {
        let (Some(live), Some(sync_request)) = (&world.hosts[job.node].process, &job.sync_request) else {
            return;
        };
        let response = match live.source(&world.w, OFFICE, |source| source.respond(sync_request)) {
            Ok(response) => response,
            Err(error) => {
                unreadable(world, job.node, &error);
                return self.send_down(world, job.from, Down::Failed);
            }
        };
        let in_charge = response.standing.verdict == PassStatus::InCharge;
        let confirmed =
            self.lease.confirmed_us.get(&job.boot).is_some_and(|at| job.since_us < at + CONFIRMED_US);
        if !(job.current || (in_charge && confirmed)) {
            return self.read_index(world, tag, job);
        }
        if in_charge {
            self.owners.request_served(job.from.1, world.w.now);
        }
        if in_charge && sync_request.renews_lease() {
            let heard =
                Contact { office: OFFICE.to_owned(), generation: response.standing.generation, ago_ms: 0 };
            self.lease.ledger.record_contact(&heard, world.w.now / 1_000);
        }
        let until = job.since_us + PULL_WAIT_MS * 1_000;
        let waits = matches!(sync_request, SyncRequest::Pull { wait: true, .. }) && world.w.now < until;
        if waits && !response.frame.as_ref().is_none_or(Frame::has_changes) {
            self.jobs.insert(tag, Job { stage: Stage::Holding(response.standing.index, until), ..job });
        } else {
            self.send_down(world, job.from, response.encode().map_or(Down::Failed, Down::Synced));
        }
    }

    /// Lets the leader mark the office as offline when its server has been silent for a whole lease.
    pub(super) fn check_lease(&mut self, world: &mut World) {
        let Some(node) = world.ready_leader().filter(|node| world.hosts[*node].paused_until <= world.w.now)
        else {
            return;
        };
        let Some(live) = world.hosts[node].process.as_mut() else { return };
        let now = world.w.now;
        if now < self.lease.checked_us + LEASE_CHECK_US {
            return;
        }
        self.lease.checked_us = now;
        let Ok(outpost) = live.source(&world.w, OFFICE, |source| source.office_sync()) else { return };
        let wall_ms = live.wall_ms(&world.w);
        let term = live.role.term;
        let lapses = self.lease.ledger.look(term, [&outpost], now / 1_000, wall_ms);
        let keeps_hall = lapses.is_empty();
        for (_, lapse) in lapses {
            let request =
                self.sync_command(region::principal("node", &(node + 1).to_string()), lapse, wall_ms);
            let tag = world.w.next_id();
            live.command_tagged(&mut world.w, tag, request);
        }
        self.check_owners(world, term, &outpost, keeps_hall);
    }
}

/// Reports a read error as a violation, unless the node was damaged on purpose.
pub(super) fn unreadable(world: &mut World, node: usize, error: &StorageError) {
    if !world.hosts[node].damaged {
        world.w.watch_unreadable(node, &error.to_string());
    }
}

fn summarise(sync_request: &SyncRequest) -> String {
    match sync_request {
        SyncRequest::Claim { .. } => "claim".to_owned(),
        SyncRequest::Push(telling) => {
            let sequences: Vec<u64> = telling.entries.iter().map(|entry| entry.sequence).collect();
            format!("tell {sequences:?}, last: {}", telling.last)
        }
        other => format!("{other:?}"),
    }
}
