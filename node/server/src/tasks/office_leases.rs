//! Tracks the leases of office servers (R-R8). Every node reports to the leader which servers have contacted
//! it. When a server falls silent, the leader notifies that office's sync entity. The tracking state is in
//! memory only, and its logic is pure ([`okno_runtime::office::Ledger`]).

use futures::{StreamExt, stream::FuturesUnordered};
use okno_api::{backend::Backend, features::offices::servers::Machines, sessions::now_ms};
use okno_cluster::api::{Proposer, Role};
use okno_domain::{
    entity::{EntityRef, Kind},
    level,
    office_sync::Command,
    registry::AnyCommand,
};
use okno_infra::chain;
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
const EVERY: Duration = Duration::from_millis(500);
const TELL_WITHIN: Duration = Duration::from_secs(1);
/// The maximum number of office servers in one report, which keeps it under 100 KiB.
const TOLD_AT_ONCE_MAX: usize = 1_000;
/// The maximum number of commands in flight. If the data centre's own link fails, all leases expire together.
const COMMANDS_MAX: usize = 64;
const COMMAND_WITHIN: Duration = Duration::from_secs(5);

/// Periodically reports to the leader which office servers have contacted this node, until the node stops.
/// There are no office servers below feature level 8, so no member receives a message format that it cannot
/// read.
pub async fn tell(backend: Arc<Backend>, machines: Arc<Machines>) {
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = tokio::time::sleep(EVERY) => {}
        }
        let Role::Follower { leader: Some(leader) } = machines.cluster().role().role else { continue };
        for some in machines.heard_here().chunks(TOLD_AT_ONCE_MAX) {
            let Some(told) = codec::encode_wire(&some) else { continue };
            let payload = [&[WIRE_FORM_OFFICES], told.as_ref()].concat().into();
            // No retry is needed: the next report follows soon, and goes to the leader at that time.
            if let Err(error) =
                machines.cluster().forward(leader, payload, Instant::now() + TELL_WITHIN).await
            {
                tracing::debug!(leader, ?error, "the leader was not told of the offices heard here");
                break;
            }
        }
    }
}

/// Expires the leases of silent office servers whenever this node is the leader. Returns when the node stops.
pub async fn keep(backend: Arc<Backend>, machines: Arc<Machines>) {
    let mut looks = tokio::time::interval(EVERY);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut under_way, mut told) = (FuturesUnordered::new(), BTreeSet::<String>::new());
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            Some(office) = under_way.next(), if !under_way.is_empty() => {
                told.remove(&office);
            }
            _ = looks.tick() => for (office, command) in silent(&backend, &machines) {
                if told.len() < COMMANDS_MAX && told.insert(office.clone()) {
                    under_way.push(lapse(&backend, office, command));
                }
            },
        }
    }
}

fn silent(backend: &Backend, machines: &Machines) -> Vec<(String, Command)> {
    let cluster = machines.cluster();
    let Some(term) = cluster.role().leading_term().filter(|_| cluster.level() >= level::OFFICES) else {
        return Vec::new();
    };
    let outposts = match tokio::task::block_in_place(|| backend.query.snapshot()?.outposts()) {
        Ok(outposts) => outposts,
        Err(error) => {
            tracing::error!(error = chain(&error), "the offices' outposts cannot be read");
            return Vec::new();
        }
    };
    machines.take(&machines.heard_here());
    machines.ledger.lock().look(term, &outposts, machines.now_ms(), now_ms())
}

/// Notifies an office's sync entity that its server is silent, and returns the office code. If the command is
/// not applied, the next check produces it again.
async fn lapse(backend: &Backend, office: String, command: Command) -> String {
    let target = EntityRef { kind: Kind::Outpost, id: office.clone() };
    match backend.own_command(target, AnyCommand::Outpost(command), "", COMMAND_WITHIN).await {
        CallResult::Done { .. } => {
            tracing::info!(office, "an office's machine is silent, and counts as alone")
        }
        other => tracing::debug!(office, ?other, "an outpost was not told that its machine is silent"),
    }
    office
}
