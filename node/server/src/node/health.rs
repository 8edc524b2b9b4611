//! Sets up a node's metric sources, the health checks behind `/livez` and `/readyz`, and the checks of its surroundings.

use super::{
    APPLY_LAG_MAX, Arc, CATCHING_UP_MIN, Checks, DatabaseHome, Instant, Metrics, Mutex, Node, NodeBackend,
    NodePhase, Ops, Ordering, Proposer, Role, RowCounts, wiring,
};
use crate::{
    metrics::{channels, row_counts, samples},
    tasks::{backups, calendar_alarm, channel_alarms, host_alarms, member_checks, signer_alarms, volumes},
};
use okno_api::middleware::MiddlewareState;
use okno_domain::command::Class;
use okno_infra::tls::ListenerMetrics;
use okno_infra::{
    alarms::{Duty, kinds, listing},
    logs,
    metrics::Sample,
};
use tokio::sync::watch;

impl Node {
    /// Registers the metric sources, starts the background counts, and builds the state that the operations
    /// endpoints report.
    pub(super) fn ops(
        &self,
        mut metrics: Metrics,
        backend: &Arc<NodeBackend>,
        listeners: [(&'static str, Arc<ListenerMetrics>); 2],
        phases: watch::Receiver<NodePhase>,
    ) -> Arc<Ops> {
        self.add_sources(&mut metrics, backend, listeners);
        let latest: Arc<Mutex<RowCounts>> = Arc::default();
        // A quarantined node has no rows to count.
        if self.home.is_some() {
            let (query, stop) = (backend.query.clone(), self.stop.clone());
            let duty = |name| (self.alarms.clone(), Duty::new(name));
            let (stored, alarms) = (latest.clone(), self.alarms.clone());
            let publish = move |counts: RowCounts| {
                let reason =
                    format!("entities in quarantine: {}; `oknoctl journal` names them", counts.quarantined);
                alarms.set(kinds::ENTITIES_QUARANTINED, (counts.quarantined > 0).then_some(reason));
                let shortages = counts.ticket_shortages.iter().cloned();
                alarms.set(kinds::TICKETS_EXHAUSTED, listing("ticket numbers have run short", shortages));
                *stored.lock() = counts;
            };
            self.tasks.spawn(row_counts::run(query, duty("row counts"), row_counts::collect, publish, stop));
            metrics.add_samples(Box::new(move || samples::row_counts(&latest.lock())));
            let latest: Arc<Mutex<Vec<Sample>>> = Arc::default();
            let (query, stop) = (backend.query.clone(), self.stop.clone());
            let stored = latest.clone();
            let publish = move |samples: Vec<Sample>| *stored.lock() = samples;
            self.tasks.spawn(row_counts::run(
                query,
                duty("channel counts"),
                channels::collect,
                publish,
                stop,
            ));
            metrics.add_samples(Box::new(move || latest.lock().clone()));
            let traffic = backend.traffic.clone();
            metrics.add_samples(Box::new(move || {
                channels::local(&traffic.attached(), &traffic.tracker.metrics())
            }));
            let connectors = self.connectors.clone();
            metrics.add_samples(Box::new(move || connectors.metrics()));
        }
        Arc::new(Ops {
            node_id: self.settings.node.id,
            started: Instant::now(),
            metrics,
            live: self.live(),
            ready: self.ready(phases),
            alarms: self.alarms.clone(),
            logs: self.logs.clone(),
            traces: self.traces.clone(),
            callers: self.sides.clients.callers.clone(),
            settings: self.settings.to_toml(),
            client_addresses: (self.settings.cluster.client_addresses.iter())
                .filter_map(|(node, address)| Some((node.parse().ok()?, address.clone())))
                .collect(),
            connectors: self.connectors.clone(),
        })
    }

    /// Starts the tasks that raise alarms about silent duties, the host, its volumes, the calendars, the signer and the connectors.
    pub(super) fn start_checks(&self, backend: &Arc<NodeBackend>, clients: &Arc<MiddlewareState>) {
        let (alarms, stop) = (&self.alarms, &self.stop);
        self.tasks.spawn(stop.clone().run_until_cancelled_owned(alarms.clone().watch_duties()));
        let trial = "this cluster was restored for a rehearsal, and must never do real work";
        alarms.set(kinds::REHEARSAL, self.is_rehearsal.then(|| trial.to_owned()));
        let absent = match self.is_rehearsal {
            true => "this node is a REHEARSAL, and takes backups only on a target of its own",
            false => "neither backup.target nor backup.bucket is set, so this node takes no backups",
        };
        alarms.set(kinds::BACKUP_ABSENT, (!self.settings.backup.has_target()).then(|| absent.to_owned()));
        self.tasks.spawn(host_alarms::run(alarms.clone(), stop.clone()));
        if !self.settings.ops.accepted_alarms.iter().any(|kind| kind == kinds::SCAN_DECODER_UNFIT) {
            self.tasks.spawn(host_alarms::check_decoders(alarms.clone(), stop.clone()));
        }
        self.tasks.spawn(calendar_alarm::run(backend.shared(), self.cluster.clone(), alarms.clone()));
        if let Some(socket) = &self.settings.signer.socket {
            self.tasks.spawn(signer_alarms::run(
                okno_signing::Signer::new(socket),
                alarms.clone(),
                stop.clone(),
            ));
        }
        if self.home.is_some() {
            self.tasks.spawn(member_checks::run(backend.clone()));
            self.tasks.spawn(volumes::run(self.settings.clone(), alarms.clone(), stop.clone()));
            self.tasks.spawn(channel_alarms::run(backend.clone(), clients.clone(), alarms.clone()));
        }
    }

    fn ready(&self, phases: watch::Receiver<NodePhase>) -> Checks {
        let mut checks = Checks::default();
        checks.add(
            "phase",
            Box::new(move || match &*phases.borrow() {
                NodePhase::Serving => Ok(()),
                other => Err(other.summary()),
            }),
        );
        let stop = self.stop.clone();
        checks.add(
            "stopping",
            Box::new(move || if stop.is_cancelled() { Err("the node is going down".into()) } else { Ok(()) }),
        );
        let cluster = self.cluster.clone();
        checks.add(
            "leader",
            Box::new(move || match cluster.role().role {
                Role::Leader { ready: true } | Role::Follower { leader: Some(_) } => Ok(()),
                Role::Leader { ready: false } => Err("elected, not ready yet".into()),
                Role::Follower { leader: None } | Role::Candidate => Err("none is known".into()),
            }),
        );
        let cluster = self.cluster.clone();
        checks.add(
            "apply",
            Box::new(move || {
                let status = cluster.status();
                let lag = status.commit.saturating_sub(status.applied);
                if lag > APPLY_LAG_MAX { Err(format!("{lag} entries behind")) } else { Ok(()) }
            }),
        );
        let cluster = self.cluster.clone();
        checks.add(
            "caught-up",
            Box::new(move || {
                let status = cluster.status();
                let others = status.members.iter().filter(|member| member.id != status.node_id);
                let furthest = others.filter_map(|member| member.applied).max().unwrap_or(0);
                let behind = furthest.saturating_sub(status.applied);
                if behind > CATCHING_UP_MIN {
                    Err(format!("catching up: {behind} entries behind ({} of {furthest})", status.applied))
                } else {
                    Ok(())
                }
            }),
        );
        let cluster = self.cluster.clone();
        checks.add("reads", Box::new(move || cluster.check_reads()));
        let intake = self.intake.clone();
        checks.add(
            "intake",
            Box::new(move || {
                intake.refuses_here(Class::New).map_or(Ok(()), |shut| Err(shut.cause.code().to_owned()))
            }),
        );
        let security = self.security.clone();
        checks.add(
            "security-log",
            Box::new(move || if security.is_failed() { Err("cannot be written".into()) } else { Ok(()) }),
        );
        checks
    }

    fn add_sources(
        &self,
        metrics: &mut Metrics,
        backend: &Arc<NodeBackend>,
        listeners: [(&'static str, Arc<ListenerMetrics>); 2],
    ) {
        let (cluster, seen) = (self.cluster.clone(), self.cluster.clone());
        metrics.add("cluster", Box::new(move || cluster.metrics()));
        metrics.add_samples(Box::new(move || samples::cluster(&seen)));
        let door = backend.door.clone();
        metrics.add("door", Box::new(move || wiring::door_metrics(&door)));
        let started = Instant::now();
        metrics.add_samples(Box::new(move || samples::program(started)));
        if let Some(home) = self.home.clone() {
            let families = home.clone();
            metrics.add_samples(Box::new(move || samples::storage(&families.live())));
            metrics.add(
                "storage",
                Box::new(move || {
                    home.engine().stats().into_iter().map(|(name, value)| (name, value as f64)).collect()
                }),
            );
        }
        if let Some(backups) = self.backups.clone() {
            let archive = backups.clone();
            metrics.add("backup", Box::new(move || backups::backup_metrics(&backups.metrics())));
            metrics.add("archive", Box::new(move || backups::archive_metrics(&archive.metrics())));
        }
        let runtime = self.runtime.clone();
        metrics.add(
            "runtime",
            Box::new(move || {
                let runtime = runtime.lock();
                runtime
                    .as_ref()
                    .map(|runtime| wiring::runtime_metrics(&runtime.metrics()))
                    .unwrap_or_default()
            }),
        );
        let runtime = self.runtime.clone();
        metrics.add_samples(Box::new(move || {
            let runtime = runtime.lock();
            runtime
                .as_ref()
                .map(|runtime| samples::lateness(&runtime.metrics().timers.late))
                .unwrap_or_default()
        }));
        let security = self.security.clone();
        metrics.add(
            "security",
            Box::new(move || {
                let (written, dropped) = security.metrics();
                vec![
                    ("events_total", written as f64),
                    ("events_dropped_total", dropped as f64),
                    ("log_failed", f64::from(u8::from(security.is_failed()))),
                    ("siem_backlog", security.siem().backlog().unwrap_or(0) as f64),
                ]
            }),
        );
        if let Some(supplies) = &*self.supplies.lock() {
            metrics.add("power", Box::new(supplies.metrics()));
        }
        if self.settings.signer.socket.is_some() {
            let alarms = self.alarms.clone();
            let up = move || vec![("up", f64::from(u8::from(!alarms.is_active(kinds::SIGNER_DOWN))))];
            metrics.add("signer", Box::new(up));
        }
        let alarms = self.alarms.clone();
        metrics.add_samples(Box::new(move || alarms.duty_samples()));
        metrics.add("log", Box::new(|| vec![("lines_dropped_total", logs::dropped_lines() as f64)]));
        let traces = self.traces.metrics();
        metrics.add("traces", Box::new(move || traces.list()));
        let leases = backend.clone();
        metrics.add("workstations", Box::new(move || vec![("attached", leases.leases.count() as f64)]));
        let attendance = self.attendance.clone();
        metrics.add("attendance", Box::new(move || attendance.metrics()));
        let boards = backend.clone();
        metrics.add("board", Box::new(move || boards.boards.metrics()));
        let sides = self.sides.both();
        for ((name, listener), side) in listeners.into_iter().zip(sides) {
            metrics.add(
                name,
                Box::new(move || {
                    let count =
                        |counter: &std::sync::atomic::AtomicU64| counter.load(Ordering::Relaxed) as f64;
                    vec![
                        ("connections", side.connections.count() as f64),
                        ("connections_total", count(&listener.accepted)),
                        ("handshakes_failed_total", count(&listener.handshakes_failed)),
                        ("connections_turned_away_total", count(&listener.rejected)),
                        ("certificate_ends_seconds", side.active().material.not_after() as f64),
                    ]
                }),
            );
        }
    }

    fn live(&self) -> Checks {
        let mut checks = Checks::default();
        let liveness = self.liveness.clone();
        checks.add("threads", Box::new(move || liveness.check()));
        checks
    }
}
