//! Fault injection. The kind, time, target and duration of each fault derive from a plan drawn from the seed
//! before the run starts.
//!
//! Invariants:
//! - Each kind has its own random stream, so enabling or disabling one kind does not change the plan for the
//!   others.
//! - At most a minority of nodes is ever permanently damaged. All other faults end by themselves or when the
//!   fault phase ends.

use crate::{
    config::{Config, Kind},
    core::{DRIFT_MAX_PPM, ExitKind, stream},
    members::Absence,
    office,
    queue::{Recipient, SimEvent},
    world::World,
};
use okno_cluster::core::retention::Retention;
use okno_storage::commit::{EntityKey, SystemOp};
use rand::{Rng, SeedableRng, seq::SliceRandom};
use rand_chacha::ChaCha8Rng;

/// The probability that an enabled kind of fault is selected for a run.
const SELECT_CHANCE: f64 = 0.35;
/// The range of the number of steps between two faults of one kind.
const GAP: (u64, u64) = (30, 4_000);
/// How long a corrected clock still counts as faulty. Peers remember a reading for 2 s, and the reading may
/// first spend several seconds in transit to a stalled node.
const CLOCK_REMEMBERED_US: u64 = 8_000_000;
const MS: u64 = 1_000;
const SECOND_MS: i64 = 1_000;
const HOUR_MS: i64 = 3_600 * SECOND_MS;

/// The first random stream number for fault kinds. Lower numbers serve other purposes.
const KINDS_FROM: u64 = 1 << 32;

/// Returns the random stream number of a kind. It is a hash of the id, so adding a kind does not change
/// recorded seeds.
fn stream_number(kind: Kind) -> u64 {
    kind.id()
        .bytes()
        .fold(0xcbf2_9ce4, |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0193) & 0xffff_ffff)
}

#[derive(Debug, Clone)]
struct Planned {
    step: u64,
    kind: Kind,
    seed: u64,
}

/// A scheduled action that ends or continues a fault.
#[derive(Debug, Clone)]
pub enum FollowUp {
    /// Restores these links.
    Links(Vec<(usize, usize)>),
    ClientCut(Vec<(usize, usize)>),
    /// Cuts the links one by one, then heals them one by one.
    Swizzle {
        links: Vec<(usize, usize)>,
        next: usize,
        pause_us: u64,
    },
    Disk(usize),
    Clock(usize),
    /// Runs the operators' membership maintenance, `rounds` more times.
    MaintainMembers {
        rounds: u32,
    },
    /// Runs the next step of an upload.
    Upload(usize),
    /// Runs file repair and removal on all members.
    Files,
    /// Continues a member's absence or return.
    Absent(Absence),
    /// Starts or stops a host of the cluster that forced recovery abandoned.
    Ghost {
        node: usize,
        over: bool,
    },
    /// Alternately quarantines and releases an entity.
    CloseAndOpen {
        entity: EntityKey,
        left: u32,
        pause_us: u64,
    },
    Strobe {
        node: usize,
        offset_ms: i64,
        left: u32,
        pause_us: u64,
    },
}

#[derive(Debug, Default)]
pub struct Faults {
    plan: Vec<Planned>,
    next: usize,
    follow_ups: Vec<Option<FollowUp>>,
    client_offsets_ms: Vec<i64>,
}

impl Faults {
    pub fn plan(config: &Config, _nodes: usize, clients: usize) -> Self {
        let mut rng = stream(config.seed, 6);
        let slower = rng.gen_range(1..=3);
        let skewed = config.kinds.contains(&Kind::ClockSkew) && rng.gen_bool(SELECT_CHANCE);
        let client_offsets_ms = (0..clients)
            .map(|_| {
                let (usual, far) = (rng.gen_range(-2_000..=2_000), rng.gen_range(-240_000..=240_000));
                if skewed && rng.gen_bool(0.2) { far } else { usual }
            })
            .collect();
        let mut plan = Vec::new();
        let with_office = office::has_office(config);
        let longer = if with_office { office::STEPS_FACTOR } else { 1 };
        for kind in config.kinds.iter().filter(|kind| with_office || !kind.is_of_office()) {
            let mut rng = stream(config.seed, KINDS_FROM + stream_number(*kind));
            // Link cuts are always selected, because an office that stays online tests nothing.
            if !rng.gen_bool(SELECT_CHANCE) && *kind != Kind::LineCut {
                continue;
            }
            let mut step = 0;
            loop {
                // Scale the gaps so that the cluster gets as many faults as in a run without an office.
                let stretch =
                    if kind.is_of_office() { 1 + u64::from(*kind != Kind::LineCut) } else { slower * longer };
                step += rng.gen_range(GAP.0..=GAP.1) * stretch;
                let seed = rng.r#gen();
                if step >= config.steps * longer {
                    break;
                }
                plan.push(Planned { step, kind: *kind, seed });
            }
        }
        plan.sort_by_key(|planned| (planned.step, planned.kind));
        Self { plan, next: 0, follow_ups: Vec::new(), client_offsets_ms }
    }

    /// Returns true if this run selects the given kind of fault.
    pub fn plans(config: &Config, kind: Kind) -> bool {
        config.kinds.contains(&kind)
            && stream(config.seed, KINDS_FROM + stream_number(kind)).gen_bool(SELECT_CHANCE)
    }

    /// Returns true if the network must retain old messages for the `stale` fault.
    pub fn wants_old(&self) -> bool {
        self.plan.iter().any(|planned| planned.kind == Kind::Stale)
    }

    pub fn client_offset_ms(&self, client: usize) -> i64 {
        self.client_offsets_ms.get(client).copied().unwrap_or(0)
    }
}

impl World {
    /// Returns true while a fault is making a member fall behind or install a snapshot.
    pub fn is_somebody_away(&self) -> bool {
        self.faults.follow_ups.iter().flatten().any(|follow_up| matches!(follow_up, FollowUp::Absent(_)))
    }

    /// Injects the planned faults that are due at the current step.
    pub fn inject_due_faults(&mut self) {
        while let Some(planned) = self.faults.plan.get(self.faults.next).filter(|p| p.step <= self.steps) {
            let Planned { kind, seed, .. } = *planned;
            self.faults.next += 1;
            let rng = ChaCha8Rng::seed_from_u64(seed);
            if let Some(detail) = self.inject(kind, rng) {
                self.w.count(kind);
                self.w.trace.mix(seed);
                if self.w.trace.is_enabled() {
                    self.w.trace.log(self.w.now, format_args!("FAULT {kind}: {detail}"));
                }
            }
        }
    }

    pub fn schedule(&mut self, after_us: u64, follow_up: FollowUp) {
        let at = self.w.now + after_us;
        self.faults.follow_ups.push(Some(follow_up));
        let index = self.faults.follow_ups.len() - 1;
        self.w.queue.push(at, Recipient::World, SimEvent::Fault(index));
    }

    /// Picks a node: the leader half of the time, otherwise any initialised node.
    fn pick(&self, rng: &mut ChaCha8Rng) -> usize {
        let made: Vec<usize> = (0..self.hosts.len()).filter(|n| !self.w.cluster_of[*n].is_nil()).collect();
        let any = made[rng.gen_range(0..made.len())];
        if rng.gen_bool(0.5) { self.ready_leader().unwrap_or(any) } else { any }
    }

    /// Picks two different nodes.
    fn pair(&self, rng: &mut ChaCha8Rng) -> Option<(usize, usize)> {
        if self.hosts.len() < 2 {
            return None;
        }
        let one = self.pick(rng);
        let other = (one + rng.gen_range(1..self.hosts.len())) % self.hosts.len();
        Some((one, other))
    }

    fn links(&self) -> Vec<(usize, usize)> {
        let count = self.hosts.len();
        (0..count).flat_map(|a| (0..count).map(move |b| (a, b))).filter(|(a, b)| a != b).collect()
    }

    /// Picks either all directed links or a random half of them.
    fn some_links(&self, rng: &mut ChaCha8Rng) -> Vec<(usize, usize)> {
        let mut links = self.links();
        if rng.gen_bool(0.5) {
            links.retain(|_| rng.gen_bool(0.5));
        }
        links
    }

    fn cut(&mut self, links: &[(usize, usize)]) {
        let now = self.w.now;
        for (from, to) in links {
            self.w.net.link(*from, *to).cut.get_or_insert(now);
        }
    }

    fn running(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.hosts.len()).filter(|node| self.hosts[*node].process.is_some())
    }

    /// Injects one fault and returns its description, or `None` if it is not possible now and must not be
    /// counted.
    fn inject(&mut self, kind: Kind, mut rng: ChaCha8Rng) -> Option<String> {
        let r = &mut rng;
        match kind {
            Kind::Loss | Kind::Duplicate | Kind::Reorder | Kind::Delay => return self.network_fault(kind, r),
            Kind::OneWayCut | Kind::PartialCut | Kind::Isolate | Kind::Swizzle => return self.cuts(kind, r),
            Kind::ClockSkew
            | Kind::ClockDrift
            | Kind::ClockJump
            | Kind::ClockStrobe
            | Kind::ClocksTogether => {
                return self.clock_fault(kind, r);
            }
            Kind::SlowDisk | Kind::FailedFsync | Kind::HungDisk | Kind::Rot | Kind::IdentityRot => {
                return self.disk_fault(kind, r);
            }
            Kind::Crash
            | Kind::PowerLoss
            | Kind::PowerLossAll
            | Kind::TornIdentity
            | Kind::Stop
            | Kind::Pause
            | Kind::Wipe => {
                return self.process_fault(kind, r);
            }
            _ if kind.is_of_office() => return self.office_fault(kind, r),
            _ => {}
        }
        match kind {
            Kind::Join
            | Kind::Leave
            | Kind::Replace
            | Kind::Recover
            | Kind::Away
            | Kind::TwoCopies
            | Kind::CutCopy
            | Kind::InstallUnnamed
            | Kind::InstallTorn
            | Kind::InstallNamed => self.member_fault(kind, r),
            Kind::Upload | Kind::FilePowerLoss => self.upload(kind, r),
            Kind::Reset => {
                let (a, b) = self.pair(r)?;
                self.w.net.break_connection(a, b);
                self.w.unreachable(a, b, 5 * MS);
                Some(format!("n{} -> n{}", a + 1, b + 1))
            }
            Kind::Suspicion => {
                let suspect = self.pick(r);
                let nodes = Vec::from_iter(self.running().filter(|node| *node != suspect && r.gen_bool(0.5)));
                for node in &nodes {
                    self.w.gone(*node, suspect, r.gen_range(1..20 * MS));
                    if r.gen_bool(0.5) {
                        self.w.connected(*node, suspect, r.gen_range(1..40 * MS));
                    }
                }
                (!nodes.is_empty()).then(|| format!("{} nodes suspect n{}", nodes.len(), suspect + 1))
            }
            Kind::Stale => {
                let mut sent = 0;
                for _ in 0..r.gen_range(1..6) {
                    let (from, to, message) = self.w.net.old(r.gen_range(0..4_096))?;
                    self.w.send_old(from, to, message);
                    sent += 1;
                }
                Some(format!("{sent} messages"))
            }
            Kind::ClientCut => {
                let node = self.pick(r);
                let mut links: Vec<_> =
                    (0..self.w.net.count_clients()).map(|client| (client, node)).collect();
                links.retain(|_| r.gen_bool(0.5));
                for (client, node) in &links {
                    self.w.net.client(*client, *node).cut = true;
                }
                self.schedule(r.gen_range(100 * MS..3_000 * MS), FollowUp::ClientCut(links.clone()));
                (!links.is_empty()).then(|| format!("{} clients from n{}", links.len(), node + 1))
            }
            Kind::ClientReset => {
                let node = self.pick(r);
                let mut broken = 0;
                for client in 0..self.w.net.count_clients() {
                    if r.gen_bool(0.5) {
                        for attempt in self.w.net.break_client(client, node) {
                            self.w.broken(client, attempt, true, 10 * MS);
                            broken += 1;
                        }
                    }
                }
                (broken > 0).then(|| format!("{broken} attempts at n{}", node + 1))
            }
            Kind::Transfer => {
                let leader = self.ready_leader()?;
                let to = r.gen_bool(0.7).then(|| r.gen_range(1..=self.hosts.len() as u64));
                let live = self.hosts[leader].process.as_mut()?;
                live.transfer(&mut self.w, to);
                Some(format!("from n{} to {to:?}", leader + 1))
            }
            Kind::Panic | Kind::ActorDies => {
                let leader = self.ready_leader()?;
                let count = if r.gen_bool(0.7) { 1 } else { r.gen_range(2..6) };
                let panics = &self.hosts[leader].panics;
                let which = if kind == Kind::Panic { &panics.cells } else { &panics.actors };
                which.fetch_add(count, std::sync::atomic::Ordering::Relaxed);
                Some(format!("{count} on n{}", leader + 1))
            }
            Kind::SlowApply => {
                let node = self.pick(r);
                self.w.apply_held_until[node] = self.w.now + r.gen_range(50 * MS..1_500 * MS);
                Some(format!("n{}", node + 1))
            }
            Kind::Starve => {
                let node = self.pick(r);
                self.w.starved_until[node] = self.w.now + r.gen_range(100 * MS..2_000 * MS);
                Some(format!("n{}", node + 1))
            }
            Kind::MissedFeed => {
                let leader = self.ready_leader()?;
                self.w.missed[leader] = true;
                Some(format!("n{}", leader + 1))
            }
            Kind::CloseAndOpen => {
                let leader = self.ready_leader()?;
                let live = self.hosts[leader].process.as_mut()?;
                let entity = live.busiest()?;
                let detail = format!("{entity} at n{}", leader + 1);
                // A slow append makes the entity's commits, the quarantine and the release land in one batch.
                let low = r.gen_range(MS..40 * MS);
                self.hosts[leader].disk.slow_us = Some((low, 2 * low));
                self.schedule(r.gen_range(50 * MS..400 * MS), FollowUp::Disk(leader));
                let (left, pause_us) = (2 * r.gen_range(1..8), r.gen_range(MS / 2..15 * MS));
                self.schedule(1, FollowUp::CloseAndOpen { entity, left, pause_us });
                Some(detail)
            }
            Kind::CutLog => {
                let tail = r.gen_range(1..=60);
                let within_ms = r.gen_range(300..=3_000);
                self.w.retention = (Retention { tail, bytes_max: r.gen_range(2_000..200_000) }, within_ms);
                Some(format!("to {tail} entries, kept for who was heard within {within_ms} ms"))
            }
            Kind::Marker => {
                let leader = self.ready_leader()?;
                let live = self.hosts[leader].process.as_mut()?;
                live.submit_system_op(&mut self.w, SystemOp::Marker, crate::node::Handle::Nobody);
                Some(format!("asked for at n{}", leader + 1))
            }
            _ => None,
        }
    }

    fn network_fault(&mut self, kind: Kind, r: &mut ChaCha8Rng) -> Option<String> {
        let links = self.some_links(r);
        let (loss, duplicate, reorder) =
            (r.gen_range(10..=300), r.gen_range(50..=500), r.gen_range(50..=600));
        let delay = (r.gen_range(0..20 * MS), r.gen_range(20 * MS..250 * MS));
        for (from, to) in &links {
            let link = self.w.net.link(*from, *to);
            match kind {
                Kind::Loss => link.loss_pm = loss,
                Kind::Duplicate => link.duplicate_pm = duplicate,
                Kind::Reorder => link.reorder_pm = reorder,
                _ => link.delay_us = delay,
            }
        }
        let count = links.len();
        self.schedule(r.gen_range(300 * MS..4_000 * MS), FollowUp::Links(links));
        (count > 0).then(|| format!("{count} links"))
    }

    fn cuts(&mut self, kind: Kind, r: &mut ChaCha8Rng) -> Option<String> {
        let (a, b) = self.pair(r)?;
        let span = r.gen_range(200 * MS..4_000 * MS);
        let links = match kind {
            Kind::OneWayCut => vec![(a, b)],
            Kind::PartialCut => vec![(a, b), (b, a)],
            Kind::Isolate => self.links().into_iter().filter(|(from, to)| *from == a || *to == a).collect(),
            _ => {
                let mut links = self.links();
                links.shuffle(r);
                let pause_us = r.gen_range(10 * MS..200 * MS);
                let count = links.len();
                self.schedule(1, FollowUp::Swizzle { links, next: 0, pause_us });
                return Some(format!("{count} links"));
            }
        };
        self.cut(&links);
        self.schedule(span, FollowUp::Links(links.clone()));
        Some(format!("{:?}", links.iter().map(|(from, to)| (from + 1, to + 1)).collect::<Vec<_>>()))
    }

    fn clock_fault(&mut self, kind: Kind, r: &mut ChaCha8Rng) -> Option<String> {
        let node = self.pick(r);
        let sign = if r.gen_bool(0.6) { 1 } else { -1 };
        let offset_ms = sign
            * match r.gen_range(0..3) {
                0 => r.gen_range(SECOND_MS..30 * SECOND_MS),
                1 => r.gen_range(60 * SECOND_MS..HOUR_MS),
                _ => r.gen_range(HOUR_MS..48 * HOUR_MS),
            };
        if kind == Kind::ClocksTogether {
            let jump = match r.gen_range(0..3) {
                0 => r.gen_range(HOUR_MS..12 * HOUR_MS),
                1 => r.gen_range(24 * HOUR_MS..10 * 24 * HOUR_MS),
                _ => r.gen_range(20 * 24 * HOUR_MS..60 * 24 * HOUR_MS),
            };
            self.w.global_jump_ms += jump;
            self.note_clocks();
            return Some(format!("{} h", jump / HOUR_MS));
        }
        // Only a minority of clocks may be faulty, or nobody can determine the correct time.
        let voters = self.w.voters();
        let bad = voters.iter().filter(|n| **n != node && self.w.is_bad_clock(**n));
        if bad.count() + 1 > voters.len().saturating_sub(1) / 2 && voters.len() > 1 || !voters.contains(&node)
        {
            return None;
        }
        if voters.len() == 1 && offset_ms > 0 {
            // A sole voter's clock is the cluster's clock, and must not be far ahead of the clients' clocks.
            return None;
        }
        self.w.clock_bad_until[node] = u64::MAX;
        match kind {
            Kind::ClockSkew | Kind::ClockJump => {
                self.set_clock(node, |clock, _| clock.offset_ms += offset_ms)
            }
            Kind::ClockDrift => {
                let ppm = r.gen_range(-DRIFT_MAX_PPM..=DRIFT_MAX_PPM);
                self.set_clock(node, |clock, now| clock.set_drift(now, ppm));
                self.schedule(r.gen_range(500 * MS..6_000 * MS), FollowUp::Clock(node));
                return Some(format!("n{} {ppm} ppm", node + 1));
            }
            _ => {
                let pause_us = r.gen_range(20 * MS..400 * MS);
                self.set_clock(node, |clock, _| clock.offset_ms += offset_ms);
                let left = r.gen_range(2..12);
                self.schedule(pause_us, FollowUp::Strobe { node, offset_ms, left, pause_us });
                return Some(format!("n{} by {offset_ms} ms", node + 1));
            }
        }
        let span = if kind == Kind::ClockJump { r.gen_range(100 * MS..1_500 * MS) } else { 5_000 * MS };
        self.schedule(span, FollowUp::Clock(node));
        Some(format!("n{} by {offset_ms} ms", node + 1))
    }

    fn disk_fault(&mut self, kind: Kind, r: &mut ChaCha8Rng) -> Option<String> {
        let node = self.pick(r);
        let disk = &mut self.hosts[node].disk;
        match kind {
            Kind::SlowDisk => {
                let low = r.gen_range(10 * MS..100 * MS);
                disk.slow_us = Some((low, low + r.gen_range(10 * MS..1_500 * MS)));
                self.schedule(r.gen_range(500 * MS..5_000 * MS), FollowUp::Disk(node));
            }
            Kind::FailedFsync => {
                self.hosts[node].process.as_ref()?;
                self.hosts[node].disk.fail = true;
            }
            Kind::HungDisk => {
                let long = r.gen_bool(0.2);
                disk.hang_us = Some(if long { 12_000 * MS } else { r.gen_range(500 * MS..4_000 * MS) });
            }
            Kind::IdentityRot => {
                let (slot, byte) = (r.gen_range(0..2), r.gen_range(0..200));
                if !self.hosts[node].corrupt_identity(slot, byte) {
                    return None;
                }
                return Some(format!("n{} slot {slot}", node + 1));
            }
            _ => {
                if !self.may_damage() || !self.w.voters().contains(&node) {
                    return None;
                }
                let what = self.hosts[node].corrupt(r.r#gen())?;
                self.w.damaged[node] = true;
                return Some(format!("n{} {what}", node + 1));
            }
        }
        Some(format!("n{}", node + 1))
    }

    fn process_fault(&mut self, kind: Kind, r: &mut ChaCha8Rng) -> Option<String> {
        let node = self.pick(r);
        let down = (r.gen_range(5 * MS..100 * MS), r.gen_range(100 * MS..2_500 * MS));
        if kind == Kind::PowerLossAll {
            let all: Vec<usize> = self.running().collect();
            for node in &all {
                self.stop(*node, ExitKind::PowerLost);
                self.start_later(*node, down);
            }
            return (!all.is_empty()).then(|| format!("{} nodes", all.len()));
        }
        self.hosts[node].process.as_ref()?;
        match kind {
            Kind::Wipe => {
                // A sole founder starts without peers, so after a wipe it would form a new cluster with the
                // same id.
                let votes = self.w.voters().contains(&node) && self.member_changes.founders.len() > 1;
                if self.w.tune.from_scratch || !votes || !self.may_damage() {
                    return None;
                }
                self.stop(node, ExitKind::PowerLost);
                let record = self.reinitialised(node, 0xB000 + u128::from(r.r#gen::<u32>()));
                self.hosts[node].wipe(record);
                (self.w.damaged[node], self.w.wiped[node]) = (true, true);
                self.start_later(node, down);
            }
            Kind::Crash | Kind::PowerLoss => {
                let how = if kind == Kind::Crash { ExitKind::Killed } else { ExitKind::PowerLost };
                if r.gen_bool(0.5) {
                    // Stop at the worst moment: after messages were sent but before the append is durable.
                    self.hosts[node].disk.cut = Some(how);
                    return Some(format!("n{} at its next append", node + 1));
                }
                self.stop(node, how);
                self.start_later(node, down);
            }
            Kind::TornIdentity => {
                self.hosts[node].tear(&mut self.w);
                self.stop(node, ExitKind::PowerLost);
                self.start_later(node, down);
            }
            Kind::Stop => {
                let live = self.hosts[node].process.as_mut()?;
                if live.leads() {
                    live.transfer(&mut self.w, None);
                }
                let boot = live.boot;
                self.w.at_node(node, boot, r.gen_range(5 * MS..2_500 * MS), SimEvent::Halt);
            }
            _ => {
                let until = self.w.now + r.gen_range(50 * MS..4_000 * MS);
                self.hosts[node].paused_until = until;
            }
        }
        Some(format!("n{}", node + 1))
    }

    /// Runs the scheduled follow-up action with the given index.
    pub fn continue_fault(&mut self, index: usize) {
        let Some(follow_up) = self.faults.follow_ups.get_mut(index).and_then(Option::take) else { return };
        match follow_up {
            FollowUp::Links(links) => {
                for (from, to) in links {
                    self.w.net.restore(from, to);
                }
            }
            FollowUp::ClientCut(links) => {
                for (client, node) in links {
                    self.w.net.client(client, node).cut = false;
                }
            }
            FollowUp::Swizzle { links, next, pause_us } => {
                if let Some(link) = links.get(next % links.len()).copied() {
                    if next < links.len() {
                        self.cut(&[link]);
                    } else {
                        self.w.net.restore(link.0, link.1);
                    }
                }
                if next + 1 < 2 * links.len() {
                    self.schedule(pause_us, FollowUp::Swizzle { links, next: next + 1, pause_us });
                }
            }
            FollowUp::CloseAndOpen { entity, left, pause_us } => {
                let op = if left % 2 == 0 {
                    SystemOp::Quarantine { entity: entity.clone(), reason: "closed by mistake".into() }
                } else {
                    SystemOp::Release { entity: entity.clone() }
                };
                if let Some(leader) = self.ready_leader()
                    && let Some(live) = self.hosts[leader].process.as_mut()
                {
                    live.submit_system_op(&mut self.w, op, crate::node::Handle::Nobody);
                }
                if left > 1 {
                    self.schedule(pause_us, FollowUp::CloseAndOpen { entity, left: left - 1, pause_us });
                }
            }
            FollowUp::MaintainMembers { rounds } => self.poll_members(rounds),
            FollowUp::Upload(index) => self.step_upload(index),
            FollowUp::Files => self.maintain_files_periodically(),
            FollowUp::Absent(absence) => self.poll_absence(absence),
            FollowUp::Ghost { node, over } => self.toggle_ghost(node, over),
            FollowUp::Disk(node) => self.hosts[node].disk.slow_us = None,
            FollowUp::Clock(node) => self.correct_clock(node),
            FollowUp::Strobe { node, offset_ms, left, pause_us } => {
                let offset = if left % 2 == 0 { offset_ms } else { -offset_ms };
                if left == 0 {
                    self.correct_clock(node);
                } else {
                    self.set_clock(node, |clock, _| clock.offset_ms += offset);
                    self.schedule(pause_us, FollowUp::Strobe { node, offset_ms, left: left - 1, pause_us });
                }
            }
        }
    }

    fn correct_clock(&mut self, node: usize) {
        self.set_clock(node, |clock, now| clock.correct(now));
        if self.w.clock_bad_until[node] == u64::MAX {
            self.w.clock_bad_until[node] = self.w.now + CLOCK_REMEMBERED_US;
        }
    }

    /// Ends all faults. Damaged nodes are taken out of service, because they cannot repair themselves.
    pub fn heal(&mut self) {
        if self.w.trace.is_enabled() {
            self.w.trace.log(self.w.now, format_args!("all faults end"));
        }
        self.faults.next = self.faults.plan.len();
        self.faults.follow_ups.iter_mut().for_each(|follow_up| *follow_up = None);
        self.w.net.heal();
        self.end_members();
        self.heal_office();
        for node in 0..self.hosts.len() {
            self.correct_clock(node);
            self.w.starved_until[node] = 0;
            self.w.apply_held_until[node] = 0;
            let machine = &mut self.hosts[node];
            machine.disk = crate::node::Disk::default();
            machine.panics.clear();
            machine.paused_until = 0;
            if machine.damaged {
                machine.gone = true;
                self.stop(node, ExitKind::Killed);
            } else {
                self.start_later(node, (1, 50 * MS));
            }
        }
    }

    /// Releases quarantined entities, as an operator would after repeated panics. Returns true if there were
    /// any.
    pub fn release(&mut self) -> bool {
        let Some(leader) = self.ready_leader() else { return false };
        let Some(live) = self.hosts[leader].process.as_mut() else { return false };
        let Ok(closed) = live.reader.view().quarantines(64) else { return false };
        let any = !closed.is_empty();
        for (entity, _) in closed {
            live.submit_system_op(&mut self.w, SystemOp::Release { entity }, crate::node::Handle::Nobody);
        }
        any
    }
}
