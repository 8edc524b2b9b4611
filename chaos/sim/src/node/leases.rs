//! The leader's virtual lease tasks, which track delivery leases and workstation attendance. They run only in
//! runs with a hall or channels.
//!
//! Production's [`Leases`] and [`Ledger`] decide when a delivery lapses, how to answer other nodes about it,
//! and which workstations are lost. Reading channels and queues and submitting commands is simulated, because
//! production does it in tasks, partly in `okno-api`. Workstation leases are shorter than in production,
//! because runs are short.
//!
//! Invariant: the leader state belongs to one term and is discarded when that term ends.

use super::{Map, Phase, Process, gateway::CallSource};
use crate::{clients::places, core::Core, net::Packet, port::Notice};
use okno_cluster::api::Role;
use okno_domain::{
    channel::{Channel, Command as ChannelCommand, Event, MessageState, Move},
    entity::{EntityRef, Kind, Origin},
    queue::{Command as QueueCommand, Queue},
    registry::AnyCommand,
};
use okno_runtime::{
    attendance::{Ledger, is_final},
    call::CallResult,
    channels::{
        DeliveryRef, LeaderRequest, LeaderResponse,
        leases::{Leases, Phase as Clock},
    },
    codec::{self, RecordKind},
    load::{load_state, unreadable},
    work::entity_key,
};
use okno_storage::{error::StorageError, state::AppliedSlice};
use rand::Rng;
use std::collections::BTreeSet;

/// The silence after which a workstation no longer counts as attached. Production's lease is fifteen times as
/// long.
const LEASE_MS: u64 = 1_000;
/// The timeout after which a command is submitted again.
const COMMAND_WITHIN_MS: u64 = 5_000;
/// The number of a channel's commits read per page.
const HISTORY_PAGE: usize = 256;

/// A command of a lease task that is in progress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LeaseCommand {
    /// Expires deliveries of this channel.
    Lapse(String),
    Station {
        term: u64,
        workstation: String,
        there: bool,
    },
}

#[derive(Default)]
pub(super) struct LeaseTasks {
    /// The leadership term that `leases` and `ledger` belong to.
    term: Option<u64>,
    leases: Leases,
    lapsing: BTreeSet<String>,
    ledger: Ledger,
    commanding: BTreeSet<String>,
    /// The workstations attached to this node, each with its lease expiry.
    stations: Map<String, u64>,
}

impl Process {
    /// Runs the lease tasks. It is called every 250 ms with gossip, whereas production reports workstations
    /// every 2 s and checks deadlines every 200 ms.
    pub(super) fn run_lease_tasks(&mut self, w: &mut Core) {
        if self.phase != Phase::Serving {
            return;
        }
        let now = self.now_ms(w);
        if let Err(error) = self.follow_term(now) {
            return self.failed(w, "channels or queues cannot be read", &error);
        }
        self.maintain_streams(w);
        self.report_stations(w, now);
        self.submit_expired(w, now);
    }

    /// Initialises or discards the leader state when leadership changes.
    fn follow_term(&mut self, now: u64) -> Result<(), StorageError> {
        let term = self.role.leading_term();
        if self.lease_tasks.term == term {
            // The ledger resets itself after a stall, and must be initialised again.
            if let Some(term) = term
                && self.lease_tasks.ledger.term() != Some(term)
            {
                let leased = self.leased()?;
                self.lease_tasks.ledger.begin(term, leased, LEASE_MS, now);
            }
            return Ok(());
        }
        let (mut leases, mut ledger) = (Leases::default(), Ledger::default());
        if let Some(term) = term {
            for code in places::CHANNELS {
                if let Some(read) = load_state::<Channel>(&self.reader.view(), &places::channel(code))? {
                    leases.begin(code, &read.state, read.head_index, term, now);
                }
            }
            ledger.begin(term, self.leased()?, LEASE_MS, now);
        }
        let stations = std::mem::take(&mut self.lease_tasks.stations);
        self.lease_tasks = LeaseTasks { term, leases, ledger, stations, ..LeaseTasks::default() };
        Ok(())
    }

    /// Returns the workstations whose windows are recorded as leased.
    fn leased(&self) -> Result<BTreeSet<String>, StorageError> {
        let mut leased = BTreeSet::new();
        for hall in places::HALLS {
            let queue = load_state::<Queue>(&self.reader.view(), &places::queue(hall))?;
            let desks = queue.iter().flat_map(|queue| queue.state.desks()).filter(|desk| desk.leased);
            leased.extend(desks.map(|desk| places::workstation(hall, &desk.window).id));
        }
        Ok(leased)
    }

    fn take_up(&self, leases: &mut Leases, code: &str, found: Clock, now: u64) -> Result<(), StorageError> {
        if let Some(read) = load_state::<Channel>(&self.reader.view(), &places::channel(code))? {
            leases.reload(code, &read.state, read.head_index, found, now);
        }
        Ok(())
    }

    /// Updates the leases of the channels that a slice changed.
    pub(super) fn leases_applied(&mut self, w: &mut Core, slice: &AppliedSlice) -> Result<(), StorageError> {
        if self.lease_tasks.term.is_none() {
            return Ok(());
        }
        let moved: BTreeSet<String> = slice
            .entries
            .iter()
            .filter(|entry| entry.changed)
            .filter_map(|entry| entry.entity.as_ref())
            .filter(|entity| entity.kind() == Kind::Channel.name())
            .map(|entity| entity.id().to_owned())
            .collect();
        moved.iter().try_for_each(|code| self.catch_up(w, code))
    }

    /// Updates a channel's leases from its newly applied events.
    fn catch_up(&mut self, w: &mut Core, code: &str) -> Result<(), StorageError> {
        let mut leases = std::mem::take(&mut self.lease_tasks.leases);
        let taken = self.catch_up_in(w, &mut leases, code);
        self.lease_tasks.leases = leases;
        taken
    }

    fn catch_up_in(&self, w: &mut Core, leases: &mut Leases, code: &str) -> Result<(), StorageError> {
        let now = self.now_ms(w);
        let term = self.lease_tasks.term;
        let Some(mut after) = leases.through(code) else {
            return self.take_up(leases, code, Clock::Delivered, now);
        };
        let Ok(key) = entity_key(&places::channel(code)) else { return Ok(()) };
        let view = self.reader.view();
        loop {
            let rows = view.history(&key, after, HISTORY_PAGE)?;
            for row in &rows {
                let events: Result<Vec<Event>, _> = row
                    .events
                    .iter()
                    .map(|record| codec::decode(RecordKind::Event(Kind::Channel), record))
                    .collect();
                let events = events.map_err(|error| unreadable(&key, &error))?;
                leases.on_commit(code, row.index, &events, now);
                for event in &events {
                    if let (Event::Moved { message, why: Move::Progressed }, Some(services), Some(term)) =
                        (event, &mut w.watch.services, term)
                        && let MessageState::Out { token, .. } = message.state
                    {
                        services.reported(term, &message.id, token);
                    }
                }
                after = row.index;
            }
            if rows.len() < HISTORY_PAGE {
                return Ok(());
            }
        }
    }

    fn submit_expired(&mut self, w: &mut Core, now: u64) {
        let Some(term) = self.lease_tasks.term else { return };
        for (code, lapsed) in self.lease_tasks.leases.due(now, &self.lease_tasks.lapsing.clone()) {
            self.lease_tasks.lapsing.insert(code.clone());
            if let Some(services) = &mut w.watch.services {
                services.lapses(term, &lapsed);
            }
            let target = places::channel(&code);
            let command = AnyCommand::Channel(ChannelCommand::Lapse { lapsed, term });
            self.submit_lease_command(w, LeaseCommand::Lapse(code), &target, command);
        }
        self.lease_tasks.ledger.poll(now);
        for (workstation, there) in self.lease_tasks.ledger.pending().clone() {
            let of = places::HALLS.iter().flat_map(|hall| places::WINDOWS.map(|window| (*hall, window)));
            let mut of = of.filter(|(hall, window)| places::workstation(hall, window).id == workstation);
            let Some((hall, window)) = of.next() else { continue };
            if !self.lease_tasks.commanding.insert(workstation.clone()) {
                continue;
            }
            let window = window.to_owned();
            let command = if there {
                QueueCommand::Attended { window, term }
            } else {
                QueueCommand::Unattended { window, term }
            };
            let pending = LeaseCommand::Station { term, workstation, there };
            self.submit_lease_command(w, pending, &places::queue(hall), AnyCommand::Queue(command));
        }
    }

    fn submit_lease_command(
        &mut self,
        w: &mut Core,
        pending: LeaseCommand,
        target: &EntityRef,
        command: AnyCommand,
    ) {
        let millis = u64::try_from(self.wall_ms(w)).unwrap_or(0);
        let id = uuid::Builder::from_unix_timestamp_millis(millis, &w.rng.threads.r#gen()).into_uuid();
        let origin = Origin { principal: self.env.node.clone(), workstation: String::new() };
        if let Some(services) = &mut w.watch.services {
            services.record_call(id, &origin.principal, target, &command);
        }
        let deadline_ms = self.now_ms(w) + COMMAND_WITHIN_MS;
        self.call(w, CallSource::LeaseTask(pending), origin, (id, [0; 32]), target, command, 1, deadline_ms);
    }

    /// Handles the result of a lease task's command.
    pub(super) fn lease_command_done(&mut self, pending: LeaseCommand, result: &CallResult) {
        match pending {
            LeaseCommand::Lapse(code) => {
                self.lease_tasks.lapsing.remove(&code);
            }
            LeaseCommand::Station { term, workstation, there } => {
                self.lease_tasks.commanding.remove(&workstation);
                let settled = match result {
                    CallResult::Done { .. } => true,
                    CallResult::Refused(refusal) => is_final(&refusal.reason),
                    CallResult::NotApplied { .. } | CallResult::Unknown { .. } => false,
                };
                if settled {
                    self.lease_tasks.ledger.settled(term, &workstation, there);
                }
            }
        }
    }

    fn report_stations(&mut self, w: &mut Core, now: u64) {
        self.lease_tasks.stations.retain(|_, until| *until > now);
        let attached: Vec<(String, u64)> =
            self.lease_tasks.stations.iter().map(|(name, until)| (name.clone(), until - now)).collect();
        match self.role.role {
            Role::Leader { .. } => self.lease_tasks.ledger.record_report(attached, now),
            Role::Follower { leader: Some(leader) } if !attached.is_empty() => {
                w.send_lossy(self.ix, Self::index_of(leader), Packet::Attendance(attached));
            }
            Role::Follower { .. } | Role::Candidate => {}
        }
    }

    /// Handles another node's report of its attached workstations.
    pub fn on_stations_report(&mut self, w: &Core, attached: Vec<(String, u64)>) {
        let now = self.now_ms(w);
        self.lease_tasks.ledger.record_report(attached, now);
    }

    /// Handles a one-way message from an attached program. Returns false if the node is not serving.
    pub fn on_notice(&mut self, w: &mut Core, client: usize, notice: Notice) -> bool {
        if self.phase != Phase::Serving {
            return false;
        }
        match notice {
            Notice::Heartbeat { workstation } => {
                let until = self.now_ms(w) + LEASE_MS;
                self.lease_tasks.stations.insert(workstation, until);
            }
            Notice::Stream { channel, connector, up } => self.on_stream(w, client, (channel, connector), up),
        }
        true
    }

    /// Answers a node's query about deliveries on the leader, as production's channel task does.
    pub(super) fn answer_deliveries(&mut self, w: &mut Core, query: &LeaderRequest) -> LeaderResponse {
        let Some(term) = self.lease_tasks.term.filter(|term| self.role.leading_term() == Some(*term)) else {
            return LeaderResponse::NotLeading;
        };
        let (LeaderRequest::Acknowledge { channel, .. }
        | LeaderRequest::Lost { channel, .. }
        | LeaderRequest::Resumed { channel, .. }
        | LeaderRequest::Holds { channel, .. }) = query
        else {
            return LeaderResponse::NotLeading;
        };
        if let Err(error) = self.catch_up(w, channel) {
            self.failed(w, "a channel cannot be read", &error);
            return LeaderResponse::NotLeading;
        }
        let now = self.now_ms(w);
        let response = self.lease_tasks.leases.respond(query, now);
        if let (LeaderRequest::Acknowledge { deliveries, .. }, LeaderResponse::Acknowledged(reasons)) =
            (query, &response)
            && let Some(services) = &mut w.watch.services
        {
            for (DeliveryRef { id, token }, _) in
                deliveries.iter().zip(reasons).filter(|(_, why)| why.is_empty())
            {
                services.acknowledged(term, id, *token);
            }
        }
        response
    }
}
