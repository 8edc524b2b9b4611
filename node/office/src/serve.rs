//! The lifecycle of the office server: it starts locked, serves once its store is unlocked, and shuts down.

use crate::{
    exchange::Exchange,
    link, listeners,
    locked::{self, UnlockRequest, Unlocked, Unlocker},
    nodes::Nodes,
    ops::{self, Ops},
    proxy::Proxy,
    report::{ServerStatus, State},
    services::{Services, ServicesConfig},
    settings::Settings,
    switch::Switch,
};
use anyhow::{Context as _, Result, anyhow, bail};
use okno_api::offline::{handle::OfficeHandle, pass::pass_header};
use okno_infra::{logs, panics, systemd, tls::Side};
use okno_runtime::office::SILENT_MS;
use okno_sealed::ServerIdentity;
use okno_web::OfficeStatus;
use prometheus::{IntCounterVec, Opts, Registry};
use sd_notify::NotifyState;
use std::{io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    net::TcpListener,
    signal::unix::{SignalKind, signal},
    sync::{mpsc, watch},
    task::JoinHandle,
    time::{sleep, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// The number of async threads, which serve the link, calls and pages. Files and password hashing use the
/// blocking threads below, and the store has its own thread.
const THREADS: usize = 2;
const BLOCKING_THREADS: usize = 8;
/// How long shutdown waits for requests in flight.
const DRAIN: Duration = Duration::from_secs(3);
/// A grace period for a server that was offline for too long but has just received its key from the cluster.
/// It drops the key unless it syncs within this time.
const GRACE: Duration = Duration::from_secs(30);
/// How long the exit is delayed, so that open pages can display its reason.
const EXIT_DELAY: Duration = Duration::from_secs(2);

/// The reason for an exit without an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExitReason {
    Signal,
    /// The server has been offline for ten days. Exiting drops the key from memory.
    OfflineTooLong,
}

/// Runs the office server until it receives a stop signal or has been offline for too long.
pub fn run(settings: &Settings) -> Result<ExitReason> {
    let _logs = logs::install(&settings.log).map_err(|detail| anyhow!(detail))?;
    panics::install();
    for finding in settings.findings() {
        // Only warn: an expired certificate must not prevent offline work. Unusable files cause an error
        // later.
        tracing::warn!(fault = finding.fault, "{finding}");
    }
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(THREADS)
        .max_blocking_threads(BLOCKING_THREADS)
        .thread_name("net")
        .enable_all()
        .build()
        .context("starting the network threads")?;
    let outcome = runtime.block_on(serve(settings));
    // Everything acknowledged is already on disk, so nothing needs to be closed.
    runtime.shutdown_timeout(Duration::from_secs(1));
    outcome
}

/// Binds a listening socket. Sockets are bound before the store is unlocked, and stay open while the lock
/// notice is replaced by the real pages. `key` names the setting in the error.
fn bind(key: &str, address: SocketAddr) -> Result<std::net::TcpListener> {
    let socket =
        std::net::TcpListener::bind(address).with_context(|| format!("{key}: cannot listen at {address}"))?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

/// The parts of the server that exist from startup, before the store is unlocked.
struct OfficeServer<'a> {
    settings: &'a Settings,
    nodes: Arc<Nodes>,
    report: watch::Sender<ServerStatus>,
    registry: Registry,
    web: Option<std::net::TcpListener>,
    public: Option<std::net::TcpListener>,
    clients: Option<(std::net::TcpListener, Arc<Side>)>,
    /// Stops accepting new requests. Once requests in flight have finished, `stop` ends the services.
    stop_listeners: CancellationToken,
    stop: CancellationToken,
    listeners: TaskTracker,
}

async fn serve(settings: &Settings) -> Result<ExitReason> {
    // Install the handlers first, so that a signal during startup is not lost.
    let mut terminate = signal(SignalKind::terminate()).context("watching SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("watching SIGINT")?;
    let _hang_up = signal(SignalKind::hangup()).context("watching SIGHUP")?;
    let (office, directory) = (&settings.office.code, &settings.office.data_dir);
    let mut machine = ServerIdentity::load(directory)?;
    if machine.office() != office {
        bail!("office.code: {} holds the data of {}, not of {office}", directory.display(), machine.office());
    }
    let nodes = Nodes::new(settings).context("cluster.tls")?;
    settings.check_certificate().map_err(|detail| anyhow!("cluster.tls: {detail}"))?;
    machine.begin_start()?;
    let clients = |address| -> Result<_> {
        let side = Side::load(
            "clients",
            &settings.cluster.name,
            settings.clients.tls.to_tls_section(),
            Arc::default(),
        )?;
        Ok((bind("clients.listen", address)?, side))
    };
    let program = OfficeServer {
        settings,
        nodes,
        report: watch::Sender::new(ServerStatus {
            office: office.clone(),
            generation: machine.generation(),
            ..ServerStatus::default()
        }),
        registry: Registry::new(),
        web: settings.web.listen.map(|address| bind("web.listen", address)).transpose()?,
        public: settings.web.public_listen.map(|address| bind("web.public_listen", address)).transpose()?,
        clients: settings.clients.listen.map(clients).transpose()?,
        stop_listeners: CancellationToken::new(),
        stop: CancellationToken::new(),
        listeners: TaskTracker::new(),
    };
    let (unlock_tx, unlock_rx) = mpsc::channel(1);
    let unlocker = || Unlocker::new(unlock_tx.clone(), program.report.subscribe());
    let ops = program.serve_ops(unlocker())?;
    tracing::info!(office, generation = machine.generation(), start = machine.starts(), "started, locked");
    systemd::notify(&[NotifyState::Ready, NotifyState::Status("locked")]);
    let work = async {
        let mut exchange = Exchange::new(program.nodes.clone());
        let opened = program.locked(&mut machine, &mut exchange, unlocker(), unlock_rx).await?;
        program.open(opened, &mut machine, exchange).await
    };
    let signalled = async {
        tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} }
        systemd::notify(&[NotifyState::Stopping]);
        program.stop_listeners.cancel();
        program.listeners.close();
        // Syncing continues during the drain, because a proxied call responds only once its change has
        // reached the replica. The timeout is needed because streams never end by themselves.
        let _ = timeout(DRAIN, program.listeners.wait()).await;
    };
    let end = tokio::select! {
        end = work => end,
        () = signalled => Ok(ExitReason::Signal),
    };
    program.stop.cancel();
    if end.is_err() {
        // Dropping the status sender reports the failure to anyone who has just submitted a recovery code.
        let OfficeServer { report, stop_listeners, listeners, .. } = program;
        drop(report);
        stop_listeners.cancel();
        listeners.close();
        let _ = timeout(EXIT_DELAY, async { tokio::join!(ops, listeners.wait()) }).await;
    }
    tracing::info!("stopped");
    end
}

impl OfficeServer<'_> {
    fn serve_ops(&self, unlocker: Unlocker) -> Result<JoinHandle<io::Result<()>>> {
        let listen = self.settings.ops.listen;
        let socket = TcpListener::from_std(bind("ops.listen", listen)?)?;
        let router = ops::router(Ops {
            listen_ip: listen.ip(),
            report: self.report.subscribe(),
            registry: self.registry.clone(),
            bytes: self.nodes.bytes.clone(),
            unlocker,
        });
        // Use the page server's listener, because it limits the number of connections.
        Ok(tokio::spawn(okno_web::listen(
            okno_web::Listening::OPERATIONS,
            router,
            socket,
            self.stop.clone().cancelled_owned(),
        )?))
    }

    fn web_socket(&self) -> Result<Option<TcpListener>> {
        Ok(self.web.as_ref().map(|socket| TcpListener::from_std(socket.try_clone()?)).transpose()?)
    }

    /// Serves the lock notice until the store is unlocked.
    async fn locked(
        &self,
        machine: &mut ServerIdentity,
        exchange: &mut Exchange,
        unlocker: Unlocker,
        unlock_rx: mpsc::Receiver<UnlockRequest>,
    ) -> Result<Unlocked> {
        let unlocked = self.stop_listeners.child_token();
        if let Some(socket) = self.web_socket()? {
            let listening = okno_hosting::server_settings(&self.settings.web).listening();
            let router = locked::page::router(unlocker, self.report.subscribe());
            let served = okno_web::listen(listening, router, socket, unlocked.clone().cancelled_owned());
            self.listeners.spawn(served.context("web.certificate")?);
        }
        let _ends = unlocked.drop_guard();
        let alive = async {
            loop {
                systemd::notify(&[NotifyState::Watchdog]);
                sleep(Duration::from_secs(1)).await;
            }
        };
        tokio::select! {
            opened = locked::open(machine, &self.settings.office.data_dir, exchange, unlock_rx, &self.report) => opened,
            never = alive => never,
        }
    }

    async fn open(
        &self,
        opened: Unlocked,
        machine: &mut ServerIdentity,
        exchange: Exchange,
    ) -> Result<ExitReason> {
        let Unlocked { mut office, keys, by_cluster } = opened;
        // Time spent opening the store must not count as silence on the link.
        office.on_bytes(OfficeHandle::now());
        let (shared, pass) = (OfficeHandle::new(office), locked::pass_of(machine));
        // Pages and request ids must not follow a host clock that was set wrongly.
        let own = shared.clone();
        okno_client::clock::replace(move || own.time_ms());
        let services = Services::start(ServicesConfig {
            shared: shared.clone(),
            cluster: self.settings.cluster.name.clone(),
            data_dir: self.settings.office.data_dir.clone(),
            files_key: keys.files(),
            web: self.settings.web.clone(),
            registry: self.registry.clone(),
            stop: self.stop.clone(),
        })?;
        drop(keys);
        let calls = Opts::new(
            "okno_office_calls_total",
            "Calls by responder: cluster, copy (the replica, while online) or here (this server)",
        );
        let calls = IntCounterVec::new(calls, &["way"])?;
        self.registry.register(Box::new(calls.clone()))?;
        let proxy = Proxy::new(self.nodes.clone(), pass_header(&pass));
        let switch = Switch::new(shared.clone(), services.clone(), proxy, self.report.subscribe(), calls);
        let (uploader, channel) = (services.clone(), self.nodes.channel());
        tokio::spawn(async move { uploader.run_uploads(channel, pass).await });
        let (news, arriving) = (watch::Sender::new(OfficeStatus::default()), exchange.arriving.clone());
        let (failed, mut failure) = mpsc::channel(1);
        let serving = async {
            let mut report = self.report.subscribe();
            // A server that the cluster unlocked may have been retired. Wait for a sync response before
            // accepting calls.
            let synced = report.wait_for(|report| report.open && (report.line_up || !by_cluster));
            drop(timeout(Duration::from_millis(SILENT_MS), synced).await);
            self.serve_calls(switch, news.subscribe(), failed)?;
            if by_cluster {
                drop(
                    timeout(GRACE, report.wait_for(|report| report.open && report.state != State::TooLong))
                        .await,
                );
            }
            loop {
                drop(report.wait_for(|report| report.open && report.state == State::TooLong).await?);
                sleep(EXIT_DELAY).await;
                if report.borrow().state == State::TooLong {
                    tracing::error!(
                        "alone for ten days: the key is dropped, and the next start waits for the cluster"
                    );
                    return Ok(ExitReason::OfflineTooLong);
                }
            }
        };
        tokio::select! {
            end = serving => end,
            // Without pages nobody can work, and nothing would report it. Exit so that the server is
            // restarted.
            Some(error) = failure.recv() => Err(error).context("pages are not served any more"),
            failed = link::sync(&shared, exchange, machine, &self.report) => failed.map(|never| match never {}),
            never = link::tick(&shared, &services, &arriving, &self.report, &news) => match never {},
        }
    }

    fn serve_calls(
        &self,
        switch: Switch,
        news: watch::Receiver<OfficeStatus>,
        failed: mpsc::Sender<io::Error>,
    ) -> Result<()> {
        if let Some((socket, side)) = &self.clients {
            let (socket, stop) = (TcpListener::from_std(socket.try_clone()?)?, self.stop_listeners.clone());
            self.listeners.spawn(listeners::for_clients(switch.clone(), socket, side.clone(), stop));
        }
        let web = &self.settings.web;
        let pages = [
            (&self.web, okno_hosting::server_settings(web)),
            (&self.public, okno_hosting::public_settings(web)),
        ];
        for (socket, web) in pages {
            let Some(socket) = socket else { continue };
            let socket = TcpListener::from_std(socket.try_clone()?)?;
            let web = okno_web::Settings { office: Some(news.clone()), ..web };
            let client = listeners::for_pages(switch.clone(), self.stop.clone());
            let served = okno_web::serve(web, client, socket, self.stop_listeners.clone().cancelled_owned());
            let failed = failed.clone();
            self.listeners.spawn(async move {
                if let Err(error) = served.await {
                    let _ = failed.try_send(error);
                }
            });
        }
        Ok(())
    }
}
