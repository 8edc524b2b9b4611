//! Runs a host of a standby site until it is promoted (ADR 0027). It listens only for metrics, health checks and, as a witness, the primary's nodes, so
//! clients and load balancers pass it by.
//!
//! After a promotion the process replaces itself with a new `okno serve`, which finds a node's data directory. That
//! keeps the process id for systemd, and does not wait for a compaction or a hung target.

use crate::{
    certificates::listeners::Sides,
    features::operations::http::{Checks, Ops, router},
    settings::{Settings, key_path},
    tasks::{connectors::Connectors, encryption, purge, witness},
};
use anyhow::{Context, Result, anyhow, ensure};
use okno_infra::{alarms::Alarms, logs::Logs, metrics::Metrics, systemd};
use okno_ops::{
    backup::{crypt::Identities, now_ms, target::Place},
    standby::{
        TURN, between_ms,
        local::Seat,
        member::{Plan, Standby, Turn},
    },
};
use okno_settings::InvalidSetting;
use okno_storage::rocks::RocksOptions;
use sd_notify::NotifyState;
use std::{
    os::unix::process::CommandExt,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    net::{TcpListener, TcpSocket},
    signal::unix::{SignalKind, signal},
    sync::oneshot,
};
use tokio_util::sync::CancellationToken;

/// The interval between checks of the certificates and the other files that the promoted node will need. A
/// promotion watches the members for longer, so it sees a fresh result.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// One in so many checks compares the recipients, which reads a manifest from the target.
const RECIPIENTS_CHECK_TURNS: u32 = 15;

/// Checks `[standby]` against the other sections.
pub fn check_settings(settings: &Settings) -> Result<(), InvalidSetting> {
    let Some(of) = settings.standby.of else { return Ok(()) };
    if settings.cluster.id == Some(of) {
        return Err(InvalidSetting::new(
            "cluster.id",
            "expected a new id for the standby, not that of standby.of",
        ));
    }
    if !settings.backup.has_target() {
        return Err(InvalidSetting::new(
            "standby.of",
            "a standby needs the primary's backup.target or backup.bucket",
        ));
    }
    Ok(())
}

/// Returns true if the host follows another cluster. A promoted host keeps its settings, but has a node's identity.
pub fn is_standby(settings: &Settings) -> bool {
    settings.standby.of.is_some() && !settings.node.data_dir.join("identity").exists()
}

/// Returns the target that a standby follows: the bucket if there is one.
pub fn followed(settings: &Settings) -> Result<Option<Place>> {
    Ok(settings.backup.places()?.pop())
}

fn plan(settings: &Settings) -> Result<Plan> {
    let section = &settings.standby;
    let members =
        okno_ops::members::parse(&section.members).map_err(|why| anyhow!("standby.members: {why}"))?;
    let seat = Seat {
        of: section.of.context("standby.of is not set")?,
        cluster: settings.cluster.id.context("cluster.id is not set")?,
        node: settings.node.id,
        members: members.into_iter().map(|member| (member.node_id, member.peer_address)).collect(),
    };
    ensure!(
        seat.members.contains_key(&seat.node),
        "standby.members: node {} itself is not among them",
        seat.node
    );
    let identities =
        section.identity.as_deref().map(Identities::load).transpose().context("standby.identity")?;
    Ok(Plan {
        seat,
        place: followed(settings)?.context("a standby needs a backup target")?,
        data: settings.node.data_dir.clone(),
        identities: identities.unwrap_or_default(),
        files_key: key_path(settings),
        options: RocksOptions { section: settings.storage.clone(), ..RocksOptions::default() },
        lease: section.lease,
        is_witness: section.witness,
    })
}

/// Returns the reason why the host cannot start as a standby, if it is one and cannot.
pub fn fault(settings: &Settings) -> Option<String> {
    is_standby(settings).then(|| plan(settings).err()).flatten().map(|error| format!("{error:#}"))
}

/// Repeats `turn` on a thread of its own, with the pause that it returns. The process never waits for these threads,
/// because a target may hang.
fn repeat(name: &str, mut turn: impl FnMut() -> Duration + Send + 'static) -> Result<()> {
    let work = move || {
        loop {
            std::thread::sleep(turn());
        }
    };
    std::thread::Builder::new().name(name.to_owned()).spawn(work).map(drop).context("starting a thread")
}

/// Names an address on which the promoted node could not listen. The test socket never listens, so it takes no connection.
fn taken_address(settings: &Settings) -> Option<String> {
    let addresses = [
        ("clients.listen", Some(settings.clients.listen)),
        ("peers.listen", (!settings.standby.witness).then_some(settings.peers.listen)),
        ("web.listen", settings.web.listen),
        ("web.public_listen", settings.web.public_listen),
    ];
    addresses.into_iter().find_map(|(key, address)| {
        let address = address?;
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
        let bound = socket.and_then(|socket| socket.set_reuseaddr(true).and_then(|()| socket.bind(address)));
        bound.err().map(|error| format!("{key}: cannot listen at {address}: {error}"))
    })
}

fn start_helpers(standby: &Arc<Standby>, settings: &Settings, alarms: Arc<Alarms>) -> Result<()> {
    let (own, mut follower) = (standby.clone(), None);
    repeat("standby-files", move || if own.files_turn(&mut follower) { Duration::ZERO } else { TURN })?;
    let (own, mut failed) = (standby.clone(), false);
    repeat("standby-report", move || {
        let outcome = own.publish();
        if let Some(error) = outcome.as_ref().err().filter(|_| !failed) {
            tracing::warn!(%error, "the standby cannot report to the target");
        }
        failed = outcome.is_err();
        TURN
    })?;
    let (own, checked) = (standby.clone(), settings.clone());
    let (mut turns, mut recipients) = ((0..RECIPIENTS_CHECK_TURNS).cycle(), Ok(None));
    repeat("standby-check", move || {
        if turns.next() == Some(0) || recipients.is_err() {
            recipients = own.wider_recipients(&checked.backup.recipients).map_err(|error| error.to_string());
        }
        own.check_host(
            crate::node::check_files(&checked)
                .into_iter()
                .min_by_key(|found| !found.fault)
                .map(|found| (found.fault, found.text))
                .into_iter()
                .chain(taken_address(&checked).map(|text| (true, text)))
                .chain(recipients.clone().unwrap_or_else(Some).map(|text| (false, text)))
                .min_by_key(|(fault, _)| !fault),
        );
        CHECK_INTERVAL
    })?;
    let (own, settings) = (standby.clone(), settings.clone());
    repeat("purge", move || {
        purge::standby_turn(own.reader().as_ref(), &settings.purge, &settings.node.data_dir, &alarms)
    })
}

fn status_line(standby: &Standby) -> String {
    let report = standby.report();
    let problem = report.problem.map(|problem| format!(": {problem}")).unwrap_or_default();
    format!("standby, {} at entry {}{problem}", report.stage.name(), report.index)
}

fn metrics(standby: &Standby) -> Vec<(&'static str, f64)> {
    let report = standby.report();
    let mut found = vec![
        ("follows", 1.0),
        ("index", report.index as f64),
        ("files_missing", report.files_missing as f64),
    ];
    if report.current_ms > 0 {
        found.push(("lag_seconds", between_ms(report.current_ms, now_ms()).as_secs_f64()));
    }
    found
}

/// Follows the primary until a signal arrives. After a promotion it does not return.
pub async fn serve(settings: Settings, logs: Arc<Logs>) -> Result<()> {
    let mut terminate = signal(SignalKind::terminate()).context("watching SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("watching SIGINT")?;
    // The certificates are reloaded by a timer, but the signal must not end the standby.
    let _hang_up = signal(SignalKind::hangup()).context("watching SIGHUP")?;
    let sides = Sides::load(&settings, &Arc::default())?;
    let (standby, mut follower) = Standby::open(plan(&settings)?)?;
    let listen = settings.ops.listen;
    let socket =
        TcpListener::bind(listen).await.with_context(|| format!("ops.listen: cannot listen at {listen}"))?;

    let (mut sources, mut ready, alarms) = (Metrics::new()?, Checks::default(), Arc::<Alarms>::default());
    let (measured, checked) = (standby.clone(), standby.clone());
    sources.add("standby", Box::new(move || metrics(&measured)));
    ready.add("phase", Box::new(move || Err(status_line(&checked))));
    tokio::spawn(alarms.clone().watch_duties());
    tokio::spawn(encryption::run(settings.clone(), alarms.clone(), CancellationToken::new()));
    let ops = Ops {
        client_addresses: Default::default(),
        connectors: Arc::new(Connectors::new(alarms.clone())),
        node_id: settings.node.id,
        started: Instant::now(),
        metrics: sources,
        live: Checks::default(),
        ready,
        alarms: alarms.clone(),
        traces: Arc::default(),
        logs,
        callers: sides.clients.callers.clone(),
        settings: settings.to_toml(),
    };
    tokio::spawn(okno_web::listen(
        okno_web::Listening::OPERATIONS,
        router(Arc::new(ops)),
        socket,
        std::future::pending(),
    )?);

    if settings.standby.witness {
        let listen = settings.peers.listen;
        let socket = TcpListener::bind(listen)
            .await
            .with_context(|| format!("peers.listen: cannot listen at {listen}"))?;
        tokio::spawn(witness::serve(standby.clone(), socket, sides.peers.clone(), settings.standby.lease));
        tokio::spawn(okno_infra::tls::watch(
            vec![sides.peers.clone()],
            Arc::default(),
            CancellationToken::new(),
        ));
    }
    start_helpers(&standby, &settings, alarms)?;
    let (ended, mut end) = oneshot::channel();
    let follow = move || {
        let mut turn = follower.turn();
        while turn == Turn::Continue {
            std::thread::sleep(TURN);
            turn = follower.turn();
        }
        // The follower holds the directory's lock, which must last until the process is replaced.
        drop(ended.send((turn, follower)));
    };
    std::thread::Builder::new().name("standby".to_owned()).spawn(follow).context("starting a thread")?;
    systemd::notify(&[NotifyState::Ready]);
    let mut ticks = tokio::time::interval(TURN);
    let (turn, _follower) = loop {
        tokio::select! {
            _ = terminate.recv() => return Ok(()),
            _ = interrupt.recv() => return Ok(()),
            ended = &mut end => break ended.context("the standby's thread has failed")?,
            _ = ticks.tick() => systemd::notify(&[NotifyState::Watchdog, NotifyState::Status(&status_line(&standby))]),
        }
    };
    tracing::info!(?turn, "the standby starts again");
    let mut arguments = std::env::args_os();
    // An upgrade may have replaced the program's file since the start.
    let program =
        std::env::current_exe().ok().filter(|path| path.exists()).unwrap_or_else(|| "/proc/self/exe".into());
    let error =
        std::process::Command::new(program).arg0(arguments.next().unwrap_or_default()).args(arguments).exec();
    Err(error).context("starting the program again")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standby_recognises_the_domains_tombstones() {
        assert_eq!(okno_ops::standby::TOMBSTONE_PART, okno_domain::erasure::PART);
    }

    #[test]
    fn an_address_that_another_program_holds_is_named() {
        let (mut settings, other) =
            (Settings::default(), std::net::TcpListener::bind("127.0.0.1:0").unwrap());
        let any = "127.0.0.1:0".parse().unwrap();
        (settings.clients.listen, settings.peers.listen) = (any, any);
        assert_eq!(taken_address(&settings), None);
        settings.web.listen = other.local_addr().ok();
        assert!(taken_address(&settings).unwrap().starts_with("web.listen: cannot listen"));
    }

    #[test]
    fn mistakes_in_a_standbys_settings_are_named() {
        let good = r#"
            backup.target = "/mnt/backups"
            cluster = { name = "region", id = "0198c0de-0000-7000-8000-000000000002" }
            node = { id = 11, data_dir = "/nonexistent" }
            clients.tls = { ca = "ca", certificate = "cert", key = "key" }
            peers.tls = { ca = "ca", certificate = "cert", key = "key" }
            standby.of = "0198c0de-0000-7000-8000-000000000001"
            standby.members = "11=b1.example:7401, 12=b2.example:7401"
        "#;
        let problem =
            |text: &str| match okno_infra::settings::from_text::<Settings>("okno.toml".as_ref(), text, &[]) {
                Ok(settings) => fault(&settings).unwrap_or_default(),
                Err(error) => error.to_string(),
            };
        assert_eq!(problem(good), "");
        for (from, to, expected) in [
            ("000000000002", "000000000001", "expected a new id"),
            ("backup.target", "# backup.target", "needs the primary's backup.target"),
            ("standby.of", "# standby.of", "standby.of: required"),
            ("11=b1", "13=b1", "node 11 itself is not among them"),
            (":7401, ", ":7401; ", "standby.members"),
            ("standby.of", "standby.identity = '/nonexistent'\nstandby.of", "standby.identity: /nonexistent"),
        ] {
            let found = problem(&good.replace(from, to));
            assert!(found.contains(expected), "{found:?} does not say {expected:?}");
        }
    }
}
