//! Starts a node's cluster layer: opens and checks its stores, then starts the threads and peer links.
//!
//! Invariant: unusable data does not end the process. The node starts quarantined, with its health and admin
//! services available (rule "stop on wrong data").

use crate::{
    api::{Role, RoleState},
    core::{
        driver::{Driver, Timing},
        event::{Event, Quarantine},
        log_view::LogReadError,
        open::{self, OpenError, Opened as Stores},
        pins::Members,
        turn::TurnRunner,
    },
    handle::ClusterHandle,
    settings::{ClusterSettings, GOSSIP_EVERY},
    shell::{
        apply_thread::{ApplyThread, digest_thread},
        digests::digests,
        fatal::{EXIT_PANIC, Fatal},
        hub::{Hub, HubParts},
        raft_log,
        raft_thread::{RaftThread, ThreadShell},
        snapshots::Snapshots,
        system, watchdog,
    },
    status::NodePhase,
    transport::{
        PeerConnector, Transport,
        grpc::{GrpcTransport, PeerService},
    },
};
use okno_storage::{
    engine::Engine, error::StorageError, identity::Identity, log::LogStore, snapshot::DatabaseHome,
    state::StateStore,
};
use parking_lot::Mutex;
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    thread::JoinHandle,
};
use uuid::Uuid;

/// An error that prevented the cluster layer from starting. If the data is at fault, use
/// [`Cluster::start_quarantined`].
#[derive(Debug, thiserror::Error)]
pub enum ClusterError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("identity: {0}")]
    Identity(String),
    #[error("raft: {0}")]
    Raft(String),
    #[error("cannot start a thread: {0}")]
    Thread(#[from] std::io::Error),
}

impl From<OpenError> for ClusterError {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::Storage(error) => Self::Storage(error),
            OpenError::Identity(detail) => Self::Identity(detail),
            OpenError::Raft(detail) => Self::Raft(detail),
        }
    }
}

/// The dependencies that the node supplies to its cluster layer.
pub struct ClusterParts {
    pub engine: Arc<dyn Engine>,
    pub identity: Identity,
    /// The location of the node's databases, of which `engine` is the live one. If `None`, the node neither
    /// takes nor installs snapshots.
    pub home: Option<Arc<dyn DatabaseHome>>,
    pub connector: Arc<dyn PeerConnector>,
    /// The handler of fatal errors: [`crate::ProcessExit`] in production.
    pub fatal: Arc<dyn Fatal>,
}

/// The entry point for starting a node's cluster layer.
pub struct Cluster;

impl Cluster {
    /// Opens the log and the state, and starts the raft and apply threads and the peer links. It must be
    /// called inside a tokio runtime. Serve the returned service on the node's peer listener, whose TLS layer
    /// inserts [`crate::PeerIdentity`] into each request's extensions.
    pub async fn start(
        settings: ClusterSettings,
        parts: ClusterParts,
    ) -> Result<(Arc<ClusterHandle>, PeerService), ClusterError> {
        Self::open_and_run(settings, parts, None).await
    }

    /// Starts a node whose data is unusable. Raft and peer links stay closed, and the phase, status and
    /// health report the reason. `parts.engine` is an empty stand-in, so that the real data stays untouched.
    pub async fn start_quarantined(
        settings: ClusterSettings,
        parts: ClusterParts,
        why: Quarantine,
    ) -> Result<(Arc<ClusterHandle>, PeerService), ClusterError> {
        Self::open_and_run(settings, parts, Some(why)).await
    }

    async fn open_and_run(
        settings: ClusterSettings,
        parts: ClusterParts,
        why: Option<Quarantine>,
    ) -> Result<(Arc<ClusterHandle>, PeerService), ClusterError> {
        let connector = parts.connector.clone();
        let opened = tokio::task::spawn_blocking(move || open(settings, parts, why))
            .await
            .map_err(|e| ClusterError::Raft(e.to_string()))??;
        let hub = opened.hub.clone();
        let (transport, service) = GrpcTransport::start(hub.own, &connector, hub.clone());
        let handle = opened.run(transport)?;
        Ok((handle, service))
    }
}

/// A cluster layer whose stores are opened and checked, but whose threads have not started.
struct Opened {
    hub: Arc<Hub>,
    cluster: Uuid,
    identity: Identity,
    log: LogStore,
    state: StateStore,
    founded: bool,
    unreadable: LogReadError,
    /// The raft driver, or `None` if the node is quarantined.
    driver: Option<Driver>,
}

fn open(
    settings: ClusterSettings,
    parts: ClusterParts,
    why: Option<Quarantine>,
) -> Result<Opened, ClusterError> {
    let record = parts.identity.record().clone();
    let logger = raft_log::logger();
    let moved = settings.moved.clone();
    let stores = open::open(&parts.engine, &record, Timing::from(&settings), system::boot_id(), &logger)?;
    let Stores { log, state, founded, table, unreadable, driver } = stores;
    let hub = Hub::new(HubParts {
        own: record.node_id,
        settings,
        members: Members::new(&record, table).with_overrides(moved),
        reader: state.reader(),
        fatal: parts.fatal,
        role: RoleState { term: record.term, role: Role::Follower { leader: None } },
        phase: NodePhase::Starting,
        snapshots: Snapshots::new(parts.home, record.clone()),
        runtime: tokio::runtime::Handle::current(),
    });
    let closed = match (why, &driver) {
        (Some(why), _) => Some(why),
        (None, Err(invalid)) => {
            Some(Quarantine { reason: invalid.reason.clone(), remedy: invalid.remedy.to_owned() })
        }
        (None, Ok(_)) => None,
    };
    if let Some(Quarantine { reason, remedy }) = &closed {
        hub.quarantine(reason, remedy);
    }
    let driver = driver.ok().filter(|_| closed.is_none());
    Ok(Opened {
        hub,
        cluster: record.cluster,
        identity: parts.identity,
        log,
        state,
        founded,
        unreadable,
        driver,
    })
}

impl Opened {
    /// Starts the threads.
    fn run(self, transport: Arc<dyn Transport>) -> Result<Arc<ClusterHandle>, ClusterError> {
        let hub = self.hub;
        if hub.transport.set(transport.clone()).is_err() {
            return Err(ClusterError::Raft("started twice".into()));
        }
        let mut threads = Vec::new();
        let Some(driver) = self.driver else {
            // A node that starts quarantined runs no threads or links. It only serves health and status.
            transport.close();
            for event in hub.inbox.close() {
                hub.reject_event(event);
            }
            return Ok(Arc::new(ClusterHandle::new(hub, self.cluster, threads)));
        };
        if hub.members.lock().pinned() {
            hub.set_serving();
        }
        hub.check_pins();
        hub.dial();
        let joined = self.identity.record().later.joined && self.identity.record().pins.is_empty();
        let state = Arc::new(Mutex::new(self.state));
        let (digests, views) = digests();
        // This cannot fail, because a node opens its log only once.
        let _ = hub.log.set(self.log.clone());
        let apply = ApplyThread {
            hub: hub.clone(),
            state: state.clone(),
            log: self.log.clone(),
            founded: self.founded,
            cluster: self.cluster,
            joined,
            digests,
        };
        let raft = RaftThread {
            turns: TurnRunner::new(driver),
            shell: ThreadShell {
                hub: hub.clone(),
                log: self.log,
                identity: self.identity,
                state,
                transport: transport.clone(),
            },
            unreadable: self.unreadable,
        };
        threads.push(thread(&hub, "okno-raft", move || raft.run())?);
        threads.push(thread(&hub, "okno-apply", move || apply.run())?);
        let digest_hub = hub.clone();
        threads.push(thread(&hub, "okno-digest", move || digest_thread(&digest_hub, &views))?);
        let dog_hub = hub.clone();
        threads.push(thread(&hub, "okno-watchdog", move || watchdog::run(&dog_hub))?);
        tokio::spawn(crate::shell::pulse::run(hub.clone(), transport.clone()));
        tokio::spawn(gossip(hub.clone(), transport));
        Ok(Arc::new(ClusterHandle::new(hub, self.cluster, threads)))
    }
}

/// Spawns a thread whose panic ends the process.
fn thread(
    hub: &Arc<Hub>,
    name: &str,
    body: impl FnOnce() + Send + 'static,
) -> std::io::Result<JoinHandle<()>> {
    let (hub, own_name) = (hub.clone(), name.to_owned());
    std::thread::Builder::new().name(name.to_owned()).spawn(move || {
        if catch_unwind(AssertUnwindSafe(body)).is_err() {
            hub.fatal.exit(EXIT_PANIC, &format!("thread {own_name} panicked"));
        }
    })
}

async fn gossip(hub: Arc<Hub>, transport: Arc<dyn Transport>) {
    let mut every = tokio::time::interval(GOSSIP_EVERY);
    every.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut phase = hub.phase.subscribe();
    while !hub.is_stopping() {
        tokio::select! {
            _ = every.tick() => {}
            _ = phase.changed() => {}
        }
        if matches!(*phase.borrow_and_update(), NodePhase::Quarantined { .. }) {
            // Announce the quarantine to the peers before closing the links.
            transport.gossip(&hub.gossip());
            tokio::time::sleep(GOSSIP_EVERY).await;
            transport.close();
            return;
        }
        transport.gossip(&hub.gossip());
        let probe = hub.peers.lock().probe.due(hub.now_ms());
        if let Some(read) = probe {
            hub.push(Event::Read(read));
        }
    }
}
