//! The program's life: locked, open, and its end.

use crate::services::{Parts, Services};
use crate::{
    exchange::Exchange,
    link, listeners,
    locked::{self, Door, Knock, Opened},
    nodes::Nodes,
    ops::{self, Ops},
    passing::Passing,
    report::{Report, State},
    settings::Settings,
    switch::Switch,
};
use anyhow::{Context as _, Result, anyhow, bail};
use okno_api::offline::{handle::Shared, pass::pass_header};
use okno_infra::{logs, panics, systemd, tls::Side};
use okno_runtime::office::SILENT_MS;
use okno_sealed::Machine;
use okno_web::OfficeNews;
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

/// Threads for the line, calls and pages, and those for files and passwords. The store has one more.
const THREADS: usize = 2;
const BLOCKING_THREADS: usize = 8;
/// How long SIGTERM waits for requests under way.
const DRAIN: Duration = Duration::from_secs(3);
/// How long a machine that has been alone for too long keeps a key that the cluster has just given, unless it hears it again.
const GRACE: Duration = Duration::from_secs(30);
/// For open pages to show why the program ends.
const LAST_WORD: Duration = Duration::from_secs(2);

/// Why the program has ended without an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    Asked,
    /// It has been alone for ten days. The key goes with the process.
    TooLong,
}

/// Runs the machine until it is told to stop.
pub fn run(settings: &Settings) -> Result<End> {
    let _logs = logs::install(&settings.log).map_err(|detail| anyhow!(detail))?;
    panics::install();
    for finding in settings.findings() {
        // A certificate that has run out must not keep an office from working alone; files that are no good fail below.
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
    // What was answered is on the disk: nothing is left to close.
    runtime.shutdown_timeout(Duration::from_secs(1));
    outcome
}

/// Bound before the disk is opened, and kept while the notice gives way to the pages.
fn bind(key: &str, address: SocketAddr) -> Result<std::net::TcpListener> {
    let socket =
        std::net::TcpListener::bind(address).with_context(|| format!("{key}: cannot listen at {address}"))?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

/// What is there from the start.
struct Program<'a> {
    settings: &'a Settings,
    nodes: Arc<Nodes>,
    report: watch::Sender<Report>,
    registry: Registry,
    web: Option<std::net::TcpListener>,
    clients: Option<(std::net::TcpListener, Arc<Side>)>,
    /// No new requests; then, when those under way have ended, no services.
    stop_listeners: CancellationToken,
    stop: CancellationToken,
    listeners: TaskTracker,
}

async fn serve(settings: &Settings) -> Result<End> {
    // Before anything that takes time: a signal during the start must not be lost.
    let mut terminate = signal(SignalKind::terminate()).context("watching SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("watching SIGINT")?;
    let _hang_up = signal(SignalKind::hangup()).context("watching SIGHUP")?;
    let (office, directory) = (&settings.office.code, &settings.office.data_dir);
    let mut machine = Machine::load(directory)?;
    if machine.office() != office {
        bail!("office.code: {} holds the data of {}, not of {office}", directory.display(), machine.office());
    }
    let nodes = Nodes::new(settings).context("cluster.tls")?;
    settings.is_own_certificate().map_err(|detail| anyhow!("cluster.tls: {detail}"))?;
    machine.begin_start()?;
    let clients = |address| -> Result<_> {
        let side = Side::load(
            "clients",
            &settings.cluster.name,
            settings.clients.tls.as_of_a_node(),
            Arc::default(),
        )?;
        Ok((bind("clients.listen", address)?, side))
    };
    let program = Program {
        settings,
        nodes,
        report: watch::Sender::new(Report {
            office: office.clone(),
            generation: machine.generation(),
            ..Report::default()
        }),
        registry: Registry::new(),
        web: settings.web.listen.map(|address| bind("web.listen", address)).transpose()?,
        clients: settings.clients.listen.map(clients).transpose()?,
        stop_listeners: CancellationToken::new(),
        stop: CancellationToken::new(),
        listeners: TaskTracker::new(),
    };
    let (knock, knocks) = mpsc::channel(1);
    let door = || Door::new(knock.clone(), program.report.subscribe());
    let ops = program.serve_ops(door())?;
    tracing::info!(office, generation = machine.generation(), start = machine.starts(), "started, locked");
    systemd::notify(&[NotifyState::Ready, NotifyState::Status("locked")]);
    let work = async {
        let mut exchange = Exchange::new(program.nodes.clone());
        let opened = program.locked(&mut machine, &mut exchange, door(), knocks).await?;
        program.open(opened, &mut machine, exchange).await
    };
    let asked = async {
        tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} }
        systemd::notify(&[NotifyState::Stopping]);
        program.stop_listeners.cancel();
        program.listeners.close();
        // The link goes on meanwhile: answers wait for it. Streams would never end by themselves.
        let _ = timeout(DRAIN, program.listeners.wait()).await;
    };
    let end = tokio::select! {
        end = work => end,
        () = asked => Ok(End::Asked),
    };
    program.stop.cancel();
    if end.is_err() {
        // Whoever has just typed a code is told of the failure when the report's sender goes.
        let Program { report, stop_listeners, listeners, .. } = program;
        drop(report);
        stop_listeners.cancel();
        listeners.close();
        let _ = timeout(LAST_WORD, async { tokio::join!(ops, listeners.wait()) }).await;
    }
    tracing::info!("stopped");
    end
}

impl Program<'_> {
    fn serve_ops(&self, door: Door) -> Result<JoinHandle<io::Result<()>>> {
        let listen = self.settings.ops.listen;
        let socket = TcpListener::from_std(bind("ops.listen", listen)?)?;
        let router = ops::router(Ops {
            listens: listen.ip(),
            report: self.report.subscribe(),
            registry: self.registry.clone(),
            bytes: self.nodes.bytes.clone(),
            door,
        });
        // As pages are served, for their bound on connections.
        Ok(tokio::spawn(okno_web::listen(None, router, socket, self.stop.clone().cancelled_owned())?))
    }

    fn web_socket(&self) -> Result<Option<TcpListener>> {
        Ok(self.web.as_ref().map(|socket| TcpListener::from_std(socket.try_clone()?)).transpose()?)
    }

    /// Shows the notice until the disk is open.
    async fn locked(
        &self,
        machine: &mut Machine,
        exchange: &mut Exchange,
        door: Door,
        knocks: mpsc::Receiver<Knock>,
    ) -> Result<Opened> {
        let unlocked = self.stop_listeners.child_token();
        if let Some(socket) = self.web_socket()? {
            let tls = okno_api::web::of_web(&self.settings.web).tls;
            let router = locked::page::router(door, self.report.subscribe());
            let served = okno_web::listen(tls, router, socket, unlocked.clone().cancelled_owned());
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
            opened = locked::open(machine, &self.settings.office.data_dir, exchange, knocks, &self.report) => opened,
            never = alive => never,
        }
    }

    async fn open(&self, opened: Opened, machine: &mut Machine, exchange: Exchange) -> Result<End> {
        let Opened { mut office, keys, by_cluster } = opened;
        // Opening has taken its time, which is no silence of the line.
        office.hears(Shared::now());
        let (shared, pass) = (Shared::new(office), locked::pass_of(machine));
        let services = Services::start(Parts {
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
        let passing = Passing::new(self.nodes.clone(), pass_header(&pass));
        let switch = Switch::new(shared.clone(), services.clone(), passing, self.report.subscribe(), calls);
        let (carrier, channel) = (services.clone(), self.nodes.channel());
        tokio::spawn(async move { carrier.carry(channel, pass).await });
        let (news, arriving) = (watch::Sender::new(OfficeNews::default()), exchange.arriving.clone());
        let (failed, mut failure) = mpsc::channel(1);
        let serving = async {
            let mut report = self.report.subscribe();
            // A machine that the cluster has opened may have been given up: it hears that before it takes a call.
            let heard = report.wait_for(|report| report.open && (report.line_up || !by_cluster));
            drop(timeout(Duration::from_millis(SILENT_MS), heard).await);
            self.serve_calls(switch, news.subscribe(), failed)?;
            if by_cluster {
                drop(
                    timeout(GRACE, report.wait_for(|report| report.open && report.state != State::TooLong))
                        .await,
                );
            }
            loop {
                drop(report.wait_for(|report| report.open && report.state == State::TooLong).await?);
                sleep(LAST_WORD).await;
                if report.borrow().state == State::TooLong {
                    tracing::error!(
                        "alone for ten days: the key is dropped, and the next start waits for the cluster"
                    );
                    return Ok(End::TooLong);
                }
            }
        };
        tokio::select! {
            end = serving => end,
            // Nobody could work, and nothing would show it: better to be started again.
            Some(error) = failure.recv() => Err(error).context("pages are not served any more"),
            failed = link::ask(&shared, exchange, machine, &self.report) => failed.map(|never| match never {}),
            never = link::tick(&shared, &services, &arriving, &self.report, &news) => match never {},
        }
    }

    fn serve_calls(
        &self,
        switch: Switch,
        news: watch::Receiver<OfficeNews>,
        failed: mpsc::Sender<io::Error>,
    ) -> Result<()> {
        if let Some((socket, side)) = &self.clients {
            let (socket, stop) = (TcpListener::from_std(socket.try_clone()?)?, self.stop_listeners.clone());
            self.listeners.spawn(listeners::for_clients(switch.clone(), socket, side.clone(), stop));
        }
        let Some(socket) = self.web_socket()? else { return Ok(()) };
        let web = okno_web::Settings { office: Some(news), ..okno_api::web::of_web(&self.settings.web) };
        let client = listeners::for_pages(switch, self.stop.clone());
        let served = okno_web::serve(web, client, socket, self.stop_listeners.clone().cancelled_owned());
        self.listeners.spawn(async move {
            if let Err(error) = served.await {
                let _ = failed.try_send(error);
            }
        });
        Ok(())
    }
}
