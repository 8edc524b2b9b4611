//! The simulated world of one run: hosts, clients, network and faults, driven by a single event queue.

use crate::{
    clients::{Population, crowd::AllClients, fixtures, workload::Workload},
    clock::{Clock, START_MS},
    config::{Config, Kind},
    core::{Core, Exit, ExitKind},
    faults::Faults,
    files::Files,
    image,
    members::{MemberChanges, SPARES},
    net::{Arrival, Endpoint as At, Packet},
    node::{Machine, Process, StartError},
    office::{self, OfficeSim},
    params::Params,
    port::{Action, AttemptId, Clients, CommandRequest, Event, NOTICE_ATTEMPT},
    queue::{Entry, Recipient, SimEvent},
    services::ServiceCheckers,
};
use okno_checks::invariants::Invariant;
use okno_cluster::status::REASON_REMOVED;
use okno_storage::level;
use rand::Rng;
use std::collections::BTreeMap;
use uuid::Uuid;

const _: () = assert!(START_MS == fixtures::START_MS, "nodes and clients agree on when a run begins");

/// The range of delays before an exited process is restarted, in microseconds.
const RESTART_US: (u64, u64) = (50_000, 1_500_000);
/// The maximum number of packets buffered for paused processes. Further packets are lost.
const BUFFERED_MAX: usize = 4_096;
/// The number of exits after which a damaged node is taken out of service.
const DAMAGED_STARTS_MAX: u32 = 4;
/// A duration longer than any run. See [`World::note_clocks`].
const HORIZON_MS: i64 = 10 * 60_000;
/// The number of steps between checks of the resource limits.
const SAMPLE_EVERY: u64 = 64;

pub struct World {
    pub w: Core,
    pub hosts: Vec<Machine>,
    pub clients: AllClients,
    pub faults: Faults,
    pub member_changes: MemberChanges,
    pub files: Files,
    pub office: Option<Box<OfficeSim>>,
    pub seed: u64,
    /// The number of events delivered so far.
    pub steps: u64,
    /// Pairs of a virtual time and a wall time that the fastest clock may have shown from then on.
    pub clocks: Vec<(u64, i64)>,
    /// The virtual time and the fastest clock's reading at each moment when a clock was changed.
    pub fastest: Vec<(u64, i64)>,
    boots: u32,
    buffered: usize,
    starts: Vec<u32>,
    /// The request id of each command attempt, by (client, attempt), used to pass its response to the hall
    /// and channel checkers. The officers' attempts are not included.
    requests: BTreeMap<(usize, AttemptId), Uuid>,
}

impl World {
    pub fn new(config: &Config) -> Self {
        let mut workload = Workload::draw(config.seed);
        let tune = Params::draw(config);
        if let Some(clients) = config.clients {
            workload.clients = clients.clamp(1, fixtures::CLIENTS_MAX);
        }
        let with_office = office::has_office(config);
        if with_office {
            workload.clients = 0;
        }
        // Build the image even if this run does not use it, so that all runs of the process find it ready.
        let image = image::image(tune.nodes);
        let mut hosts = if tune.from_scratch { image::empty(tune.nodes) } else { image.machines() };
        if [Kind::Join, Kind::Replace, Kind::Recover].iter().any(|kind| Faults::plans(config, *kind)) {
            let places = hosts.len()..hosts.len() + SPARES;
            hosts.extend(places.map(image::spare));
        }
        let places = hosts.len();
        let nodes: Vec<u64> = (1..=places as u64).collect();
        let officers = Population::new(config.seed, &nodes, workload);
        let clients = if with_office {
            AllClients::only(officers)
        } else {
            AllClients::draw(config.seed, &nodes, officers)
        };
        let faults = Faults::plan(config, tune.nodes, clients.count());
        let w = Core::new(config.seed, places, clients.count(), tune, config.trace);
        let hall = clients.hall.as_ref().map(|hall| hall.office);
        let services = ServiceCheckers::new(hall, clients.exchange.is_some(), clients.deliveries.is_some());
        let mut world = Self::with(w, hosts, clients, faults, config.seed);
        if world.w.tune.from_scratch {
            image::load_fixtures(&mut world);
        }
        world.w.watch.services = services;
        world.begin_clients();
        if with_office {
            world.begin_office(config.erasure);
        }
        world
    }

    /// Creates a world with no clients and no faults.
    pub fn quiet(tune: Params, hosts: Vec<Machine>, seed: u64, trace: bool) -> Self {
        let nodes = tune.nodes;
        let workload = Workload { clients: 0, ..Workload::draw(0) };
        let ids: Vec<u64> = (1..=nodes as u64).collect();
        let clients = AllClients::only(Population::new(0, &ids, workload));
        let w = Core::new(seed, nodes, 0, tune, trace);
        Self::with(w, hosts, clients, Faults::default(), seed)
    }

    fn with(mut w: Core, hosts: Vec<Machine>, clients: AllClients, faults: Faults, seed: u64) -> Self {
        w.net.keep_old = faults.wants_old();
        let nodes = hosts.len();
        let first = image::record(0, w.tune.nodes);
        w.cluster = first.cluster;
        let member_changes = MemberChanges::new(first.members);
        let mut world = Self {
            w,
            hosts,
            clients,
            faults,
            member_changes,
            files: Files::new(seed),
            office: None,
            seed,
            steps: 0,
            clocks: Vec::new(),
            fastest: Vec::new(),
            boots: 0,
            buffered: 0,
            starts: vec![0; nodes],
            requests: BTreeMap::new(),
        };
        world.note_clocks();
        for node in 0..nodes {
            world.start(node);
        }
        let Some(live) = &world.hosts[0].process else { return world };
        let view = live.reader.view();
        // A freshly opened, undamaged store is always readable.
        let outbox = view.outbox(None, usize::MAX).unwrap_or_default();
        let timers = view.timers(None, i64::MAX, usize::MAX).unwrap_or_default();
        let (index, time_ms) = live.reader.applied();
        world.w.watch.begin(index, time_ms, outbox.into_iter().map(|m| m.key).collect(), timers);
        world
    }

    fn begin_clients(&mut self) {
        self.note_clocks();
        for client in 0..self.clients.count() {
            let at = self.w.now + self.w.rng.world.gen_range(0..200_000);
            self.w.queue.push(
                at,
                Recipient::World,
                SimEvent::Client { client, event: Box::new(Event::Awake) },
            );
        }
    }

    /// Records the fastest clock's current reading, and the reading it may reach before the run ends. Both
    /// are needed because midnight may be near, so events can be dated on either day.
    pub fn note_clocks(&mut self) {
        let (now, together) = (self.w.now, self.w.global_jump_ms);
        let fastest = self.hosts.iter().map(|m| m.clock.wall_ms(now, together)).max();
        self.clocks.extend(fastest.into_iter().flat_map(|wall| [(now, wall), (now, wall + HORIZON_MS)]));
        self.fastest.extend(fastest.map(|wall| (now, wall)));
    }

    /// Processes the next event. An empty queue is a progress violation.
    pub fn step(&mut self) {
        let Some(entry) = self.w.queue.pop() else {
            self.w.watch.violation(Invariant::Progress, "nothing is left to happen".into());
            self.w.now += 1_000_000;
            return;
        };
        self.w.now = entry.at;
        if let Some(services) = &mut self.w.watch.services {
            services.now(entry.at);
        }
        let counted = match entry.to {
            Recipient::Node { node, boot } => self.at_node(node, boot, entry),
            Recipient::World => self.at_world(entry),
        };
        if counted {
            self.steps += 1;
            if self.steps.is_multiple_of(SAMPLE_EVERY) {
                self.sample();
            }
        }
        while let Some(node) = self.w.appends.pop() {
            self.hosts[node].begin_appends(&mut self.w);
        }
        while let Some(exit) = self.w.exits.pop() {
            self.ended(exit);
        }
        self.observe_members();
        self.observe_files();
        self.poll_office();
    }

    fn mix(&mut self, tag: u64, at: usize) {
        self.w.trace.mix(self.w.now << 16 | tag << 8 | at as u64);
    }

    fn at_node(&mut self, node: usize, boot: u32, entry: Entry) -> bool {
        let host = &mut self.hosts[node];
        let Some(live) = host.process.as_mut().filter(|live| live.boot == boot) else { return false };
        if host.paused_until > self.w.now {
            let until = host.paused_until;
            self.w.queue.defer(entry, until);
            return false;
        }
        let tag = entry.event.tag();
        if !live.on(entry.event, entry.due, &mut self.w) {
            return false;
        }
        self.mix(tag, node);
        true
    }

    fn at_world(&mut self, entry: Entry) -> bool {
        match &entry.event {
            SimEvent::Arrive(arrival) => {
                if let At::Node(node) = arrival.to
                    && self.hosts[node].paused_until > self.w.now
                {
                    // The packet waits in the paused host's buffers.
                    if self.buffered < BUFFERED_MAX {
                        self.buffered += 1;
                        let until = self.hosts[node].paused_until;
                        self.w.queue.defer(entry, until);
                    }
                    return false;
                }
            }
            SimEvent::Client { .. } | SimEvent::Start { .. } | SimEvent::Fault(_) | SimEvent::Office(_) => {}
            _ => return false,
        }
        if entry.at != entry.due {
            self.buffered = self.buffered.saturating_sub(1);
        }
        match entry.event {
            SimEvent::Arrive(arrival) => self.arrive(*arrival),
            SimEvent::Client { client, event } => {
                self.mix(40, client);
                self.client(client, *event);
                true
            }
            SimEvent::Start { node } => {
                self.start(node);
                false
            }
            SimEvent::Office(happening) => {
                self.in_office(*happening);
                false
            }
            SimEvent::Fault(at) => {
                self.continue_fault(at);
                false
            }
            _ => false,
        }
    }

    /// Delivers a packet from the network. Returns false if it was dropped.
    fn arrive(&mut self, arrival: Arrival) -> bool {
        if !self.w.gets_through(&arrival) {
            return false;
        }
        let node = match arrival.to {
            At::Client(client) => {
                let Packet::Response(event) = arrival.packet else { return false };
                if let Event::Response { attempt, .. } | Event::ReadResponse { attempt, .. } = &*event {
                    self.w.net.open.remove(&(client, *attempt));
                }
                self.mix(41, client);
                self.client(client, *event);
                return true;
            }
            At::Node(node) => node,
        };
        if let At::Node(from) = arrival.from
            && !self.is_connected(from, node, &arrival.packet)
        {
            return false;
        }
        let foreign = self.is_foreign(node);
        let Some(live) = self.hosts[node].process.as_mut().filter(|_| {
            // Clients never contact an abandoned cluster.
            !foreign || matches!(arrival.from, At::Node(_))
        }) else {
            self.reject_packet(node, arrival);
            return false;
        };
        let w = &mut self.w;
        // Pulses are not counted as steps, or they would use up most of a run.
        if let (At::Node(from), Packet::Pulse(term)) = (arrival.from, &arrival.packet) {
            live.on_pulse(w, from as u64 + 1, *term);
            return false;
        }
        if w.trace.is_enabled() && !matches!(arrival.packet, Packet::Gossip { .. }) {
            let line = format!("{:?} -> n{}: {:?}", arrival.from, node + 1, arrival.packet);
            w.trace.log(w.now, format_args!("{line}"));
        }
        match (arrival.from, arrival.packet) {
            (At::Node(from), Packet::Raft(messages)) => live.messages(w, from as u64 + 1, messages),
            (At::Node(from), Packet::Gossip { gossip, taken }) => {
                live.on_gossip(w, from as u64 + 1, &gossip, taken)
            }
            (At::Node(_), Packet::Hello { hello, answers }) => live.greeted(w, &hello, answers),
            (
                At::Node(from),
                packet @ (Packet::SnapshotBegin { .. }
                | Packet::SnapshotWanted { .. }
                | Packet::SnapshotChunk { .. }
                | Packet::SnapshotDone { .. }),
            ) => live.snapshot_packet(w, from, packet),
            (At::Node(from), Packet::Disowned) => live.disowned(w, from as u64 + 1),
            (At::Node(_), Packet::Removed) => live.on_removed(w),
            (At::Node(from), Packet::Forward { id, payload }) => live.forwarded(w, from, id, &payload),
            (At::Node(_), Packet::Forwarded { id, result }) => live.forward_answered(w, id, result.as_ref()),
            (At::Client(client), Packet::Command { attempt, request }) => {
                live.command(w, client, attempt, *request);
            }
            (At::Client(client), Packet::Read { attempt, query }) => live.read(w, client, attempt, query),
            (At::Client(client), Packet::Notice(word)) => {
                if !live.on_notice(w, client, word) {
                    w.broken(client, NOTICE_ATTEMPT, false, 2_000);
                }
            }
            (At::Node(_), Packet::Attendance(stations)) => live.on_stations_report(w, stations),
            (At::Node(from), Packet::Deliveries { id, query: ask }) => {
                live.on_deliveries_query(w, from, id, &ask)
            }
            (At::Node(_), Packet::DeliveriesResponse { id, response: told }) => {
                live.on_deliveries_response(id, told)
            }
            _ => return false,
        }
        self.mix(42, node);
        true
    }

    /// Returns true if a connection exists for this packet, meaning that both sides have accepted each
    /// other's hello. Raft messages and snapshots from an abandoned cluster are let through anyway: the new
    /// cluster remembers the old cluster's ids, and the receiver must reject them itself.
    fn is_connected(&self, from: usize, to: usize, packet: &Packet) -> bool {
        let (sender, receiver) = (&self.hosts[from], &self.hosts[to]);
        let took = |host: &Machine, other: &Machine, place| {
            host.process.as_ref().is_none_or(|live| live.has_greeted(place, other.incarnation))
        };
        match packet {
            Packet::Hello { .. } | Packet::Disowned | Packet::Removed => true,
            Packet::Raft(_) | Packet::SnapshotBegin { .. } if self.is_foreign(from) => !self.is_foreign(to),
            _ => took(receiver, sender, from) && took(sender, receiver, to),
        }
    }

    /// Handles a packet for a process that is down. The sender is usually, but not always, notified.
    fn reject_packet(&mut self, node: usize, arrival: Arrival) {
        let notifies = self.w.rng.net.gen_bool(0.7);
        match (arrival.from, arrival.packet) {
            (At::Node(from), Packet::Forward { id, .. }) if notifies => {
                self.w.send_forwarded(node, from, id, None);
            }
            (At::Node(from), Packet::Raft(_)) if notifies && self.w.rng.net.gen_bool(0.1) => {
                self.w.unreachable(from, node, 2_000);
            }
            (At::Client(client), Packet::Command { attempt, .. } | Packet::Read { attempt, .. })
                if notifies =>
            {
                self.w.broken(client, attempt, false, 2_000);
            }
            (At::Client(client), Packet::Notice(_)) if notifies => {
                self.w.broken(client, NOTICE_ATTEMPT, false, 2_000)
            }
            _ => {}
        }
    }

    fn client(&mut self, client: usize, event: Event) {
        if self.w.trace.is_enabled() && !matches!(event, Event::Awake) {
            let line = format!("client {client} learns {event:?}");
            self.w.trace.log(self.w.now, format_args!("{line}"));
        }
        if let Event::Response { attempt, result, .. } = &event
            && let Some(request) = self.requests.remove(&(client, *attempt))
            && let Some(services) = &mut self.w.watch.services
        {
            services.record_response(request, result);
            self.w.watch.check_services();
        }
        let mut actions = Vec::new();
        let wall = self.w.true_ms() + self.faults.client_offset_ms(client);
        self.clients.on(client, event, self.w.now, wall, &mut actions);
        for action in actions {
            match action {
                Action::Wake { at_us } => {
                    let event = Box::new(Event::Awake);
                    let at = at_us.max(self.w.now + 1);
                    self.w.queue.push(at, Recipient::World, SimEvent::Client { client, event });
                }
                Action::Notify { node, notice: word } => self.w.send_notice(client, node as usize - 1, word),
                Action::AdvanceClocks { ms } => self.advance_clocks(ms),
                Action::Command { attempt, node, request } => {
                    if client >= self.clients.officers.count()
                        && let Some(services) = &mut self.w.watch.services
                    {
                        let CommandRequest { request_id, principal, target, command, .. } = &*request;
                        services.record_call(*request_id, principal, target, command);
                        self.requests.insert((client, attempt), *request_id);
                    }
                    let packet = Packet::Command { attempt, request };
                    self.w.send_from_client(client, node as usize - 1, attempt, packet);
                }
                Action::Read { attempt, node, query } => {
                    self.w.send_from_client(
                        client,
                        node as usize - 1,
                        attempt,
                        Packet::Read { attempt, query },
                    );
                }
            }
        }
    }

    /// Advances all clocks together by `ms`.
    pub fn advance_clocks(&mut self, ms: i64) {
        self.w.global_jump_ms += ms;
        self.note_clocks();
    }

    // Processes.

    /// Starts a node's process if it is down and allowed to run.
    pub fn start(&mut self, node: usize) {
        let host = &mut self.hosts[node];
        if host.process.is_some() || host.gone || host.held {
            return;
        }
        self.boots += 1;
        // Raft's timers are drawn from the seed, so that elections differ between runs.
        match Process::start(host, self.boots, self.seed, &mut self.w) {
            Ok(live) => {
                self.w.boots[node] = Some(live.boot);
                if self.w.trace.is_enabled() {
                    let applied = live.applied();
                    self.w.trace.log(self.w.now, format_args!("n{} starts, applied {applied}", node + 1));
                }
                host.process = Some(live);
            }
            Err(StartError::Io(error)) => {
                self.w.watch.violation(Invariant::StopsWhenWrong, format!("node {}: {error}", node + 1));
            }
            Err(StartError::InvalidData(reason)) => {
                host.gone = true;
                if reason == REASON_REMOVED {
                    return self.w.watch_left(node);
                }
                let damaged = host.damaged;
                self.w.watch_quarantine(node, damaged, &format!("at its start: {reason}"));
            }
        }
    }

    /// Stops a node's process and breaks the attempts that it had not answered.
    pub fn stop(&mut self, node: usize, how: ExitKind) {
        let host = &mut self.hosts[node];
        let Some(live) = &host.process else { return };
        let attempts = live.attempts();
        host.down(how, &mut self.w);
        self.w.boots[node] = None;
        self.files_down(node, how);
        if self.w.trace.is_enabled() {
            self.w.trace.log(self.w.now, format_args!("n{} is down: {how:?}", node + 1));
        }
        // A host that lost power may not reset its connections.
        let quiet = how == ExitKind::PowerLost && self.w.rng.net.gen_bool(0.5);
        for other in 0..self.hosts.len() {
            if other != node {
                self.w.net.break_connection(node, other);
                self.w.net.break_connection(other, node);
                if let Some(live) = &mut self.hosts[other].process {
                    live.disconnected(node);
                }
                if !quiet {
                    self.w.unreachable(other, node, 20_000);
                    self.w.finds_port_closed(other, node);
                }
            }
        }
        if !quiet {
            for (client, attempt) in attempts {
                self.w.broken(client, attempt, true, 20_000);
            }
        }
    }

    /// Handles the exit of a process and schedules its restart.
    fn ended(&mut self, exit: Exit) {
        let Exit { node, how, reason, expected } = exit;
        if self.hosts[node].process.is_none() {
            return;
        }
        if self.w.trace.is_enabled() {
            self.w.trace.log(self.w.now, format_args!("n{} ends: {reason}", node + 1));
        }
        if !expected {
            let detail = format!("the process of sound node {} ends: {reason}", node + 1);
            self.w.watch.violation(Invariant::StopsWhenWrong, detail);
        }
        self.stop(node, how);
        if self.hosts[node].damaged {
            self.starts[node] += 1;
            // An operator takes a repeatedly failing host out of service.
            self.hosts[node].gone |= self.starts[node] >= DAMAGED_STARTS_MAX;
        }
        self.start_later(node, RESTART_US);
    }

    pub fn start_later(&mut self, node: usize, (from, to): (u64, u64)) {
        let at = self.w.now + self.w.rng.world.gen_range(from..=to);
        self.w.queue.push(at, Recipient::World, SimEvent::Start { node });
    }

    pub fn set_clock(&mut self, node: usize, change: impl Fn(&mut Clock, u64)) {
        let now = self.w.now;
        let host = &mut self.hosts[node];
        change(&mut host.clock, now);
        if let Some(live) = &mut host.process {
            live.clock = host.clock;
        }
        self.note_clocks();
    }

    // Queries.

    /// Returns the ready leader. If several nodes claim to lead, returns the one with the highest term.
    pub fn ready_leader(&self) -> Option<usize> {
        let leads = |(node, host): (usize, &Machine)| {
            let live = host.process.as_ref().filter(|live| live.is_open() && live.ready())?;
            Some((live.role.term, node))
        };
        let own = |(node, _): &(usize, &Machine)| !self.is_foreign(*node);
        self.hosts.iter().enumerate().filter(own).filter_map(leads).max().map(|(_, node)| node)
    }

    /// Returns true if the node is a member of the current cluster.
    pub fn is_member(&self, node: usize) -> bool {
        !self.is_foreign(node) && self.w.table.get(node as u64 + 1).is_some()
    }

    /// Returns true if the node has applied the highest feature level that this release knows.
    pub fn is_at_latest_level(&self, node: usize) -> bool {
        self.hosts[node].process.as_ref().is_some_and(|live| live.reader.level() >= level::known())
    }

    /// Returns true if every running member has applied all entries.
    pub fn all_caught_up(&self) -> bool {
        let mut running =
            self.hosts.iter().filter_map(|m| m.process.as_ref()).filter(|live| self.is_member(live.ix));
        let Some(first) = running.next() else { return false };
        let (index, watermark) = (first.applied(), first.watermark());
        let last = self.w.watch.last();
        index == watermark && index == last && running.all(|live| live.applied() == index)
    }

    fn sample(&mut self) {
        for host in &self.hosts {
            if let Some(live) = &host.process {
                live.sample(&mut self.w);
            }
        }
    }
}
