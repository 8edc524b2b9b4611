//! The lifecycle of a node. Startup does the cheap checks before it opens the database. Its order is:
//! settings, data directory lock, identity, certificates, sockets, database, cluster, peer listener, runtime,
//! client listener. A node with corrupt data does not exit, but starts in quarantine (see [`crate::stores`]).
//!
//! On SIGTERM or SIGINT, the node reports that it is not ready, transfers leadership, drains calls in flight,
//! and then stops the runtime, the cluster and the database. SIGHUP reloads the certificates.

mod erasures;
mod grpc;
mod health;
mod monitors;
mod site;

use self::monitors::{close_old_connections, follow_leader};
use crate::{
    certificates::listeners::{self, Sides},
    features::operations::http::{Checks, Ops, router},
    metrics::row_counts::RowCounts,
    pages, quarantine,
    settings::{Settings, warnings::warnings},
    stores::{LockedDirectory, Started},
    tasks::{
        access_alarm, backups, case_migration, clock, cluster_key, connectors, disk, encryption, feeds,
        memory, office_alarms, office_leases, power, power_notes, purge, report_mail, retention, scrub,
        site::while_open, supervisor::Supervisor, watchdog,
    },
    wiring,
};
use anyhow::{Context, Result, anyhow};
use arc_swap::ArcSwap;
use http::HeaderValue;
use okno_api::{
    access::{Listener, recorder::Recorder},
    backend::Backend,
    blobs::{self, BlobStore},
    features::{
        cluster::notices,
        connectors::dispatch,
        offices::servers::OfficeServers,
        proofs::notary::Notary,
        queue::board::Boards,
        reports,
        workstations::{
            self,
            attendance::{self, Attendance},
        },
    },
    middleware::{MiddlewareState, multiplex::MultiplexLayer},
    node_backend::{Member, NodeBackend},
    sessions::Sessions,
    tokens::Tokens,
    trail::{self, ClusterTrail},
};
use okno_cluster::{
    ClusterHandle, NodePhase, PeerService,
    api::{Proposer, Role},
};
use okno_infra::{
    alarms::Alarms,
    logs::{self, Logs},
    metrics::{MethodMetrics, Metrics},
    panics,
    security_log::{SecurityLog, trail::Trail},
    systemd,
    time_guard::TimeGuard,
    tls::{Finding, PeerDialer, watch},
    traces::Traces,
};
use okno_ops::{backup::fork::Fork, standby::watch::Watch};
use okno_runtime::{Runtime, RuntimeHandle, intake::Intake};
use okno_storage::snapshot::DatabaseHome;
use parking_lot::Mutex;
use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant, SystemTime},
};
use tokio::{
    net::TcpListener,
    runtime::Handle,
    signal::unix::{SignalKind, signal},
    sync::Notify,
};
use tokio_util::sync::CancellationToken;

/// The number of committed but unapplied entries above which a node reports that it is not ready.
const APPLY_LAG_MAX: u64 = 20_000;
/// A node more than this many entries behind another member is not ready, because its reads are stale.
const CATCHING_UP_MIN: u64 = 1_000;

/// Returns all current and upcoming problems with the settings and the files that they name.
pub fn check_files(settings: &Settings) -> Vec<Finding> {
    let power = power::check_files(&settings.power).err().map(|error| Finding::fault(format!("{error:#}")));
    let files =
        power.into_iter().chain(okno_hosting::check_files(&settings.web)).chain(listeners::check(settings));
    let siem = settings.security.siem.check_files().err();
    let siem = siem.map(|error| Finding::fault(format!("security.siem: {error}")));
    let lost = Watch::lost_place(&settings.node.data_dir, &settings.backup.places().unwrap_or_default());
    let lost = lost.map(|(standby, place)| {
        Finding::fault(format!(
            "backup: standby {standby} follows {place}, and the node would close without that target. Run `oknoctl standby \
             forget` on it first, as the manual's standby page says"
        ))
    });
    files.chain(siem).chain(lost).chain(warnings(settings)).collect()
}

/// Runs a node until a signal or a power failure stops it.
pub fn run(settings: Settings) -> Result<()> {
    let logs = logs::install(&settings.log).map_err(|detail| anyhow!(detail))?;
    panics::install();
    for finding in warnings(&settings) {
        tracing::warn!(%finding, "settings");
    }
    let threads = |name| {
        tokio::runtime::Builder::new_multi_thread()
            .worker_threads(settings.node.worker_threads)
            .thread_name(name)
            .enable_all()
            .build()
            .context("starting the network threads")
    };
    // A runtime polls its tasks in order, so on a shared one heartbeats would wait behind a burst of clients' calls.
    let (runtime, peers) = (threads("net")?, threads("peers")?);
    let outcome = if crate::standby::is_standby(&settings) {
        runtime.block_on(crate::standby::serve(settings, logs))
    } else {
        runtime.block_on(serve(settings, logs, peers.handle().clone()))
    };
    // Remaining tasks must not delay the exit, because all durable state is already closed.
    for runtime in [runtime, peers] {
        runtime.shutdown_timeout(Duration::from_secs(1));
    }
    outcome
}

/// The listening sockets, which are bound before the database is opened.
struct Sockets {
    clients: TcpListener,
    peers: TcpListener,
    ops: TcpListener,
    web: pages::Sockets,
}

impl Sockets {
    async fn bind(settings: &Settings) -> Result<Self> {
        let bind = |key: &'static str, address| async move {
            TcpListener::bind(address).await.with_context(|| format!("{key}: cannot listen at {address}"))
        };
        Ok(Self {
            clients: bind("clients.listen", settings.clients.listen).await?,
            peers: bind("peers.listen", settings.peers.listen).await?,
            ops: bind("ops.listen", settings.ops.listen).await?,
            web: pages::Sockets::bind(&settings.web).await?,
        })
    }
}

/// The components of a running node.
struct Node {
    settings: Settings,
    cluster: Arc<ClusterHandle>,
    runtime: Arc<Mutex<Option<RuntimeHandle>>>,
    /// The database, or `None` if the node started in quarantine and must not touch its data.
    home: Option<Arc<okno_storage::snapshot::RocksHome>>,
    alarms: Arc<Alarms>,
    /// Admission control: the classes of work that the disk and power monitors currently allow.
    intake: Arc<Intake>,
    logs: Arc<Logs>,
    traces: Arc<Traces>,
    security: SecurityLog,
    trail: Arc<ClusterTrail>,
    sides: Sides,
    /// The backup service, or `None` if no backup target is configured.
    backups: Option<Arc<backups::Backups>>,
    fork: backups::ForkProof,
    time: Arc<TimeGuard>,
    files: Arc<BlobStore>,
    stats: Arc<reports::facts::ReportFacts>,
    /// Tracks which workstations are present at the service windows, while this node is the leader.
    attendance: Arc<Attendance>,
    offices: Arc<OfficeServers>,
    notary: Arc<Notary>,
    /// The status of the connector processes that this node supervises.
    connectors: Arc<connectors::Connectors>,
    liveness: Arc<watchdog::Liveness>,
    /// The thread that serves pages.
    pages: Mutex<Option<pages::Pages>>,
    /// The power monitor, until its task takes it. `None` if no power supply is configured.
    supplies: Mutex<Option<power::Power>>,
    /// Cancelled when the node must shut down because power is failing.
    power_loss: CancellationToken,
    /// Cancelled to end streams and background tasks.
    stop: CancellationToken,
    /// Cancelled to stop accepting clients. Open connections remain until their calls finish.
    stop_clients: CancellationToken,
    /// Cancelled to stop accepting peers, shortly before `stop_peers` ends their connections.
    close_peer_port: CancellationToken,
    stop_peers: CancellationToken,
    /// Cancelled when the node may take backups, which a restored one may not at first.
    may_back_up: CancellationToken,
    tasks: Supervisor,
    /// The runtime of the peer listener and the links to other nodes.
    peer_threads: Handle,
    started_at: SystemTime,
    is_rehearsal: bool,
}

async fn serve(mut settings: Settings, logs: Arc<Logs>, peer_threads: Handle) -> Result<()> {
    // Install the handlers before any slow step, so that a signal during startup is not lost.
    let mut terminate = signal(SignalKind::terminate()).context("watching SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("watching SIGINT")?;
    let mut hang_up = signal(SignalKind::hangup()).context("watching SIGHUP")?;

    let claim = LockedDirectory::take(&settings)?;
    backups::confine_rehearsal(&mut settings)?;
    let starting = watchdog::Starting::begin();
    let mut supplies = power::Power::start(&settings)?;
    if let Some(supplies) = &mut supplies {
        tokio::select! {
            waited = supplies.wait(&settings.node.data_dir) => waited?,
            // Nothing needs an orderly shutdown yet.
            _ = terminate.recv() => return Ok(()),
            _ = interrupt.recv() => return Ok(()),
        }
    }
    let alarms = Arc::new(Alarms::accepting(settings.ops.accepted_alarms.clone()));
    let sides = Sides::load(&settings, &alarms)?;
    let sockets = Sockets::bind(&settings).await?;
    disk::release_reserve_if_full(&settings.node.data_dir, &settings.disk);
    if let LockedDirectory::Readable(data) = &claim
        && let record = data.identity.record()
        && record.later.generation > 1
    {
        okno_infra::security_log::archive_apart(&settings.node.data_dir, &record.cluster.to_string())?;
    }
    let security = SecurityLog::open(&settings.node.data_dir, settings.node.id, &settings.security)?;
    let dialer = PeerDialer::new(sides.peers.clone(), okno_cluster::limits::Limits::of(&settings.raft));
    let connector = Arc::new(wiring::Connector(dialer.clone()));
    let time = Arc::new(TimeGuard::open(&settings.node.data_dir));
    // The cluster spawns its links on the runtime that starts it.
    let started = peer_threads.spawn({
        let (settings, time) = (settings.clone(), time.clone());
        async move { claim.start(&settings, connector, time).await }
    });
    let Started { cluster, peer_service, home, record, lock: _lock } =
        started.await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))?;
    let intake = Arc::new(Intake::default());
    let runtime = Runtime::start(
        wiring::runtime_settings(&settings, &cluster, intake.clone()),
        cluster.clone(),
        cluster.state(),
        Arc::new(wiring::ClusterForwarder(cluster.clone())),
    )?;
    cluster.add_listener(runtime.listener());
    let traces = Arc::new(Traces::start(&settings.tracing, &settings.cluster.name, settings.node.id)?);
    let attendance = Arc::new(Attendance::default());
    let offices = Arc::new(OfficeServers::new(cluster.clone(), runtime.query.clone()));
    let forwarded = wiring::ForwardDispatcher {
        cluster: cluster.clone(),
        handler: runtime.forward_handler(),
        attendance: attendance.clone(),
        offices: offices.clone(),
        traces: traces.clone(),
    };
    cluster.set_forward_handler(Arc::new(forwarded));

    let files = BlobStore::new(
        settings.files.clone(),
        settings.node.data_dir.clone(),
        crate::settings::key_path(&settings),
        dialer.clone(),
        alarms.clone(),
        intake.clone(),
    );
    let files = Arc::new(files.context("starting the threads of files")?);
    if home.is_some() {
        files.open();
    }
    let trail = Trail::new(&settings.node.data_dir, settings.node.id, &settings.security, security.clone());
    let trail = ClusterTrail::new(
        trail,
        cluster.clone(),
        runtime.query.clone(),
        alarms.clone(),
        dialer,
        time.clone(),
    );
    let fork = Arc::new(Mutex::new(Fork::open(&settings.node.data_dir, cluster.status().cluster)?));
    let parts = backups::Parts {
        cluster: cluster.clone(),
        files: files.clone(),
        trail: trail.clone(),
        alarms: alarms.clone(),
        time: time.clone(),
        fork: fork.clone(),
    };
    let backups = backups::new(&settings, home.as_ref(), record.as_ref(), parts)?;
    let connectors = Arc::new(connectors::Connectors::new(alarms.clone()));
    let node = Node {
        is_rehearsal: okno_ops::backup::lineage::is_rehearsal(&settings.node.data_dir)?,
        stats: Arc::new(reports::facts::ReportFacts::new(&settings.node.data_dir, &settings.reports)),
        notary: Notary::new(settings.proof.clone(), sides.clients.clone()),
        settings,
        cluster,
        runtime: Arc::new(Mutex::new(Some(runtime))),
        home,
        tasks: Supervisor(alarms.clone()),
        alarms,
        intake,
        logs,
        traces,
        security,
        trail,
        sides,
        backups,
        fork,
        time,
        files,
        attendance,
        offices,
        connectors,
        liveness: Arc::default(),
        pages: Mutex::new(None),
        supplies: Mutex::new(supplies),
        power_loss: CancellationToken::new(),
        stop: CancellationToken::new(),
        stop_clients: CancellationToken::new(),
        close_peer_port: CancellationToken::new(),
        stop_peers: CancellationToken::new(),
        may_back_up: CancellationToken::new(),
        peer_threads,
        started_at: SystemTime::now(),
    };
    let reload = Arc::new(Notify::new());
    node.start(sockets, peer_service, &reload).await?;
    drop(starting);
    // For systemd, ready means started. A quarantined node also stays up, to report the reason.
    systemd::notify(&[sd_notify::NotifyState::Ready]);
    loop {
        tokio::select! {
            _ = terminate.recv() => break,
            _ = interrupt.recv() => break,
            _ = hang_up.recv() => reload.notify_one(),
            () = node.power_loss.cancelled() => break,
        }
    }
    systemd::notify(&[sd_notify::NotifyState::Stopping]);
    let switch_off = if node.power_loss.is_cancelled() {
        node.settings.power.shutdown_command.clone()
    } else {
        Vec::new()
    };
    node.stop().await?;
    power::switch_off(&switch_off).await;
    Ok(())
}

impl Node {
    async fn start(&self, sockets: Sockets, peer_service: PeerService, reload: &Arc<Notify>) -> Result<()> {
        let mut metrics = Metrics::new()?;
        let calls = MethodMetrics::register(&metrics.registry, okno_api::access::methods())?;
        let served_by = HeaderValue::from(self.settings.node.id);
        let backend = self.backend();
        let roles = self.settings.web.second_factor_roles();
        let sessions = Sessions::new(backend.platform.clone(), backend.query.clone(), roles);
        let sessions = Arc::new(sessions.with_password_age_max(self.settings.web.password_age_max));
        let (clients_phase, site) = self.start_site(&backend, &mut metrics, self.start_backups(&backend)?)?;
        let middleware = |listener| {
            Arc::new(MiddlewareState {
                listener,
                deadline_default: self.settings.clients.deadline_default,
                message_bytes_max: self.settings.clients.message_size_max.as_u64(),
                phase: match listener {
                    Listener::Clients => clients_phase.clone(),
                    Listener::Peers => self.cluster.phases(),
                },
                security: Recorder::new(self.security.clone(), self.settings.security.record_reads),
                metrics: calls.clone(),
                served_by: served_by.clone(),
                site: site.clone(),
                leader: ArcSwap::from_pointee(None),
                intake: self.intake.clone(),
                door: (listener == Listener::Clients).then(|| backend.door.clone()),
                traces: self.traces.clone(),
                sessions: (listener == Listener::Clients).then(|| sessions.clone()),
                refused_connectors: Default::default(),
            })
        };
        let (clients_state, peers_state) = (middleware(Listener::Clients), middleware(Listener::Peers));
        let (clients_metrics, peers_metrics) = (Arc::default(), Arc::default());

        self.serve_peers(sockets.peers, peer_service, &backend, peers_state, &peers_metrics);
        let listeners = [("clients", Arc::clone(&clients_metrics)), ("peers", peers_metrics)];
        self.start_data_tasks(&mut metrics, &backend, clients_phase.clone());
        let multiplex = MultiplexLayer::new(self.stop.clone());
        let source = multiplex.clone();
        metrics.add("multiplex", Box::new(move || vec![("calls_total", source.calls() as f64)]));
        let ops = self.ops(metrics, &backend, listeners, clients_phase.clone());
        let services = self
            .serve_clients(
                sockets.clients,
                &backend,
                &ops,
                (multiplex, clients_state.clone()),
                &clients_metrics,
            )
            .await?;
        let stop = pages::StopTokens { pages: self.stop.clone(), services: self.stop_peers.clone() };
        *self.pages.lock() =
            Some(pages::start(&self.settings, sockets.web, &services, &clients_state, &stop)?);
        self.start_checks(&backend, &clients_state);
        self.tasks.spawn(follow_leader(self.cluster.clone(), clients_state, self.stop.clone()));
        self.tasks.spawn(notices::monitor(
            self.cluster.clone(),
            backend.notices.clone(),
            self.alarms.clone(),
            self.security.clone(),
            self.stop.clone(),
        ));
        let progress = |name| crate::tasks::progress(&self.alarms, name);
        self.tasks.spawn(workstations::sweep(backend.shared(), progress("workstation checks")));
        self.tasks.spawn(dispatch::follow(backend.clone()));
        self.tasks.spawn(attendance::report_leases(
            backend.shared(),
            self.attendance.clone(),
            progress("workstation reports"),
        ));
        self.tasks.spawn(attendance::run_ledger(
            backend.shared(),
            self.attendance.clone(),
            progress("workstation leases"),
        ));
        self.tasks.spawn(office_leases::report_contacts(
            backend.shared(),
            self.offices.clone(),
            progress("office reports"),
        ));
        self.tasks.spawn(office_leases::run(
            backend.shared(),
            self.offices.clone(),
            progress("office leases"),
        ));
        self.tasks.spawn(access_alarm::run(backend.shared(), self.cluster.clone(), self.alarms.clone()));
        self.tasks.spawn(office_alarms::run(backend.shared(), self.offices.clone(), self.alarms.clone()));
        self.tasks.spawn(case_migration::run(backend.clone()));
        self.tasks.spawn(okno_api::features::automation::run(
            backend.clone(),
            self.settings.signer.result_key.clone(),
        ));
        let residency = self.runtime.lock().as_ref().expect("taken only when the node stops").residency();
        self.tasks.spawn(memory::run(
            memory::limit(&self.settings),
            residency,
            self.alarms.clone(),
            self.stop.clone(),
        ));
        self.tasks.spawn(retention::run(backend.clone()));
        self.tasks.spawn(cluster_key::run(backend.clone()));
        self.tasks.spawn(purge::run(
            backend.clone(),
            self.settings.purge.clone(),
            self.settings.node.data_dir.clone(),
        ));
        self.tasks.spawn(encryption::run(self.settings.clone(), self.alarms.clone(), self.stop.clone()));
        self.tasks.spawn(feeds::run(backend.clone()));
        self.tasks.spawn(quarantine::run(
            self.cluster.clone(),
            self.settings.node.data_dir.clone(),
            self.stop.clone(),
        ));
        self.tasks.spawn(watch(self.sides.both().to_vec(), reload.clone(), self.stop.clone()));
        self.tasks.spawn(pages::watch_certificate(
            self.settings.web.clone(),
            self.alarms.clone(),
            self.stop.clone(),
        ));
        self.tasks.spawn(close_old_connections(
            [
                (self.sides.clients.clone(), self.settings.clients.connection_age_max),
                (self.sides.peers.clone(), self.settings.peers.connection_age_max),
            ],
            self.stop.clone(),
        ));
        // Serve metrics and health until the very end, so that they can report the shutdown.
        let stop = self.stop_peers.clone().cancelled_owned();
        let routes = router(ops);
        #[cfg(feature = "test-faults")]
        let routes = routes.merge(crate::probe::router(backend.shared(), self.cluster.state()));
        let served = okno_web::listen(okno_web::Listening::OPERATIONS, routes, sockets.ops, stop)?;
        self.tasks.spawn(async move {
            if let Err(error) = served.await {
                tracing::error!(%error, "metrics and health are not served any more");
            }
        });
        if let Some(supplies) = self.supplies.lock().take() {
            self.tasks.spawn(supplies.run(self.power_parts()));
        }
        self.tasks.spawn(power_notes::run(power_notes::PowerNotesTask {
            alarms: self.alarms.clone(),
            cluster: self.cluster.clone(),
            query: backend.query.clone(),
            own: self.runtime.lock().as_ref().expect("taken only when the node stops").system_client(),
            stop: self.stop.clone(),
        }));
        self.tasks.spawn(watchdog::run(
            self.cluster.clone(),
            backend.gateway.clone(),
            self.liveness.clone(),
            self.stop.clone(),
        ));
        // Neither a quarantined node nor one that has closed for a standby runs connectors.
        if self.home.is_some() {
            for (name, connector) in self.settings.connectors.clone() {
                let connectors = self.connectors.clone();
                let keep =
                    move |stop| connectors::keep(name.clone(), connector.clone(), connectors.clone(), stop);
                self.tasks.spawn(while_open(clients_phase.clone(), self.stop.clone(), keep));
            }
        }
        Ok(())
    }

    /// Starts the disk, scrub, file and report tasks, unless the node started in quarantine.
    fn start_data_tasks(
        &self,
        metrics: &mut Metrics,
        backend: &Arc<NodeBackend>,
        clients_phase: tokio::sync::watch::Receiver<NodePhase>,
    ) {
        let Some(home) = self.home.clone() else { return };
        let (disk, scrub): (Arc<disk::DiskMetrics>, Arc<scrub::ScrubMetrics>) = Default::default();
        let source = disk.clone();
        metrics.add("disk", Box::new(move || source.list()));
        let source = scrub.clone();
        metrics.add("scrub", Box::new(move || source.list()));
        let source = self.files.clone();
        metrics.add("files", Box::new(move || source.metrics()));
        self.tasks.spawn(blobs::run(
            backend.clone(),
            backups::retained(self.backups.clone(), backend, &self.settings),
            clients_phase,
        ));
        self.tasks.spawn(clock::run(
            self.time.clone(),
            self.cluster.clone(),
            self.alarms.clone(),
            self.stop.clone(),
        ));
        self.tasks.spawn(trail::run(backend.clone(), self.settings.security.commit_interval));
        self.stats.start(self.cluster.state(), &self.alarms, self.stop.clone());
        self.tasks.spawn(report_mail::run(backend.clone()));
        self.tasks.spawn(self.notary.clone().run(backend.clone()));
        self.tasks.spawn(disk::run(disk::DiskTask {
            cluster: self.cluster.clone(),
            alarms: self.alarms.clone(),
            intake: self.intake.clone(),
            directory: self.settings.node.data_dir.clone(),
            settings: self.settings.disk.clone(),
            metrics: disk,
            stop: self.stop.clone(),
        }));
        self.tasks.spawn(scrub::run(scrub::ScrubTask {
            cluster: self.cluster.clone(),
            alarms: self.alarms.clone(),
            home,
            settings: self.settings.scrub.clone(),
            metrics: scrub,
            stop: self.stop.clone(),
        }));
    }

    fn power_parts(&self) -> power::PowerParts {
        power::PowerParts {
            cluster: self.cluster.clone(),
            alarms: self.alarms.clone(),
            intake: self.intake.clone(),
            security: self.security.clone(),
            data_dir: self.settings.node.data_dir.clone(),
            home: self.home.clone(),
            shut_down: self.power_loss.clone(),
            stop: self.stop.clone(),
        }
    }

    fn backend(&self) -> Arc<NodeBackend> {
        let runtime = self.runtime.lock();
        let runtime = runtime.as_ref().expect("taken only when the node stops");
        let clients = &self.settings.clients;
        let cluster_id = self.cluster.status().cluster;
        let member = Member {
            cluster: self.cluster.clone(),
            gateway: runtime.gateway.clone(),
            traffic: Arc::new(dispatch::Dispatcher::new(runtime.channels.clone(), &self.settings.channels)),
            reports: self.stats.clone(),
            trail: self.trail.clone(),
            time: self.time.clone(),
            is_rehearsal: self.is_rehearsal,
            alarms: self.alarms.clone(),
        };
        NodeBackend::new(member, |platform| Backend {
            node_id: self.settings.node.id,
            started_at: self.started_at,
            tokens: Tokens::new(cluster_id),
            platform,
            query: runtime.query.clone(),
            security: self.security.clone(),
            notices: Arc::default(),
            door: Arc::default(),
            leases: workstations::Leases::new(clients.workstation_lease, clients.workstations_max),
            form_renderer: okno_api::features::forms::renderer::FormRenderer::new(
                self.settings.web.applicant_addresses(),
            ),
            boards: Boards::default(),
            earlier: clients.earlier.clone(),
            openers: Default::default(),
            files: self.files.clone(),
            page_renderer: Default::default(),
            signer: self.settings.signer.socket.as_ref().map(okno_signing::Signer::new),
            watches: okno_infra::shares::Shares::new(clients.watches_max, 1),
            connection_watches: okno_infra::shares::Shares::of_each(
                (clients.streams_per_connection_max - clients.streams_per_connection_max / 16) as usize,
            ),
            stop: self.stop.clone(),
        })
    }

    /// Shuts the node down in the order that the module documentation describes.
    async fn stop(self) -> Result<()> {
        tracing::info!("stopping");
        // From here on, the node is not ready and streams must resume elsewhere. Other calls continue.
        self.stop.cancel();
        if let Some(backups) = &self.backups {
            backups.stop();
        }
        if matches!(self.cluster.role().role, Role::Leader { .. }) {
            match self.cluster.transfer_leader(None).await {
                Ok(leader) => tracing::info!(leader, "leadership handed over"),
                Err(error) => tracing::warn!(%error, "leadership was not handed over"),
            }
        }
        // Pages and clients share one drain deadline. Pages drain first, because they call the services.
        let drained_until = tokio::time::Instant::now() + self.settings.node.drain_timeout;
        let pages = self.pages.lock().take();
        if let Some(pages) = pages {
            pages.drained(self.settings.node.drain_timeout / 2).await;
        }
        self.stop_clients.cancel();
        let runtime = self.runtime.lock().take();
        let drained = async {
            // Wait for the last client connection to close. Idle ones close immediately.
            while self.sides.clients.connections.count() > 0 {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        if tokio::time::timeout_at(drained_until, drained).await.is_err() {
            tracing::warn!(
                connections = self.sides.clients.connections.count(),
                "connections did not end in time"
            );
        }
        if let Some(runtime) = runtime {
            runtime.shutdown().await;
        }
        self.stats.join().await;
        // If this node still leads, its followers take the closed port as proof that it is gone.
        self.close_peer_port.cancel();
        self.cluster.shutdown().await;
        self.traces.finish().await;
        self.stop_peers.cancel();
        if let Some(home) = self.home.clone() {
            if let Err(error) = self.time.tick(&self.cluster, true) {
                tracing::warn!(%error, "the time of the stop is not recorded");
            }
            tokio::task::spawn_blocking(move || home.live().flush())
                .await
                .context("flushing the database")??;
        }
        tracing::info!("stopped");
        Ok(())
    }
}
