//! Tracks the leases of office servers (R-R8). Every node reports to the leader which servers have contacted
//! it. When a server falls silent, the leader notifies that office's sync entity. The tracking state is in
//! memory only, and its logic is pure ([`okno_runtime::office::Ledger`]).

use futures::{StreamExt, stream::FuturesUnordered};
use okno_api::{backend::Backend, features::offices::servers::OfficeServers, sessions::now_ms};
use okno_cluster::api::{Proposer, Role};
use okno_domain::{
    entity::{EntityRef, Kind},
    level,
    office_sync::Command,
    registry::AnyCommand,
};
use okno_infra::error_chain;
use okno_runtime::{
    CallResult,
    codec::{self, WIRE_FORM_OFFICES},
};
use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::time::MissedTickBehavior;

/// The interval at which followers report and the leader checks the leases.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The maximum number of office servers in one report, which keeps it under 100 KiB.
const REPORT_SERVERS_MAX: usize = 1_000;
/// The maximum number of commands in flight. If the data centre's own link fails, all leases expire together.
const COMMANDS_MAX: usize = 64;

/// Periodically reports to the leader which office servers have contacted this node, until the node stops.
/// There are no office servers below feature level 8, so no member receives a message format that it cannot
/// read.
pub async fn report_contacts(backend: Arc<Backend>, servers: Arc<OfficeServers>, progress: impl Fn()) {
    loop {
        progress();
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
        let Role::Follower { leader: Some(leader) } = servers.cluster().role().role else { continue };
        for chunk in servers.heard_here().chunks(REPORT_SERVERS_MAX) {
            let Some(reported) = codec::encode_wire(&chunk) else { continue };
            let payload = [&[WIRE_FORM_OFFICES], reported.as_ref()].concat().into();
            // No retry is needed: the next report follows soon, and goes to the leader at that time.
            if let Err(error) = servers
                .cluster()
                .forward(leader, payload, Instant::now() + backend.platform.limits().exchange / 2)
                .await
            {
                tracing::debug!(leader, ?error, "the leader was not told of the offices heard here");
                break;
            }
        }
    }
}

/// Expires the leases of silent office servers whenever this node is the leader. Returns when the node stops.
pub async fn run(backend: Arc<Backend>, servers: Arc<OfficeServers>, progress: impl Fn()) {
    let mut ticks = tokio::time::interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut in_flight, mut reported) = (FuturesUnordered::new(), BTreeSet::<String>::new());
    loop {
        progress();
        tokio::select! {
            () = backend.stop.cancelled() => return,
            Some(office) = in_flight.next(), if !in_flight.is_empty() => {
                reported.remove(&office);
            }
            _ = ticks.tick() => for (office, command) in expired_leases(&backend, &servers) {
                if reported.len() < COMMANDS_MAX && reported.insert(office.clone()) {
                    in_flight.push(expire(&backend, office, command));
                }
            },
        }
    }
}

fn expired_leases(backend: &Backend, servers: &OfficeServers) -> Vec<(String, Command)> {
    let cluster = servers.cluster();
    let Some(term) = cluster.role().leading_term().filter(|_| cluster.level() >= level::OFFICES) else {
        return Vec::new();
    };
    let syncs = match tokio::task::block_in_place(|| backend.query.snapshot()?.office_syncs()) {
        Ok(syncs) => syncs,
        Err(error) => {
            tracing::error!(error = error_chain(&error), "the offices' outposts cannot be read");
            return Vec::new();
        }
    };
    servers.record_report(&servers.heard_here());
    servers.ledger.lock().look(term, &syncs, servers.now_ms(), now_ms())
}

/// Notifies an office's sync entity that its server is silent, and returns the office code. If the command is
/// not applied, the next check produces it again.
async fn expire(backend: &Backend, office: String, command: Command) -> String {
    let target = EntityRef { kind: Kind::Outpost, id: office.clone() };
    match backend
        .internal_command(target, AnyCommand::Outpost(command), "", backend.platform.limits().command)
        .await
    {
        CallResult::Done { .. } => {
            tracing::info!(office, "an office's machine is silent, and counts as alone")
        }
        other => tracing::debug!(office, ?other, "an outpost was not told that its machine is silent"),
    }
    office
}
