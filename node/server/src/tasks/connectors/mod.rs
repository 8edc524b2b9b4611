//! Supervises the connector processes that run on this node's host (R-I4). They start and stop with the node,
//! and are restarted with backoff when they exit. Each line of their output goes to the node's log.
//!
//! Invariants:
//!
//! - Each connector has one process, which never outlives the node, however the node exits.
//! - An operator's restart is immediate and does not count as a failure.
//! - A connector that keeps failing is restarted once a minute and does not affect the others. Its sixth
//!   consecutive failure raises the alarm `CONNECTOR_FAILS`, which clears after it has run for a minute.

mod output;

use self::output::log;
use okno_backoff::Backoff;
use okno_infra::{
    alarms::{Alarms, kinds::CONNECTOR_FAILS},
    metrics::Sample,
};
use okno_settings::{InvalidSetting, section};
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    io,
    os::unix::process::CommandExt,
    process::Stdio,
    sync::{Arc, mpsc},
    time::{Duration, Instant},
};
use tokio::{
    process::{Child, Command},
    sync::{Notify, oneshot},
};
use tokio_util::sync::CancellationToken;

/// The initial delay before a restart. The delay doubles each time, and resets once the connector has run for
/// [`STABLE_AFTER`].
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(60);
const STABLE_AFTER: Duration = Duration::from_secs(60);
/// How long a connector may take to settle its messages after SIGTERM before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the output of an ended connector is still read. Its last line usually names the cause.
const OUTPUT_TIMEOUT: Duration = Duration::from_millis(200);
/// The number of consecutive failures that raises the alarm. They take about half a minute.
const ALARM_FAILURES: u32 = 6;

/// The maximum number of connectors on one host. Each is a separate process.
const CONNECTORS_MAX: usize = 64;

section! {
    /// A connector process that this node starts and supervises.
    pub struct ConnectorSection {
        /// Required. The full path of the program, followed by its arguments. It runs as the node's user, and
        /// its output goes to the node's log.
        command: Vec<String> = Vec::new();
    }
    check = full_path;
}

fn full_path(connector: &ConnectorSection) -> Result<(), InvalidSetting> {
    if connector.command.first().is_some_and(|program| program.starts_with('/')) {
        return Ok(());
    }
    Err(InvalidSetting::new("command", "expected a program by its full path"))
}

/// Checks that there are not too many connectors, and that each name is safe to use in logs and metric
/// labels.
pub fn check_names<'a>(names: impl ExactSizeIterator<Item = &'a String>) -> Result<(), InvalidSetting> {
    if names.len() > CONNECTORS_MAX {
        return Err(InvalidSetting::new("connectors", format!("expected at most {CONNECTORS_MAX}")));
    }
    let legal = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '.' | '-' | '_');
    for name in names {
        if name.is_empty() || name.len() > 64 || !name.chars().all(legal) {
            let detail = format!("{name:?}: expected a name of 1 to 64 of a-z, 0-9, '.', '-', '_'");
            return Err(InvalidSetting::new("connectors", detail));
        }
    }
    Ok(())
}

/// The status of all connectors of this node. It is stored in one place because they share one alarm.
pub struct Connectors {
    alarms: Arc<Alarms>,
    statuses: Mutex<BTreeMap<String, ConnectorStatus>>,
}

#[derive(Debug, Default)]
struct ConnectorStatus {
    /// Notified when an operator asks for a restart.
    restart: Arc<Notify>,
    running: bool,
    /// The number of starts, including those that failed.
    starts: u64,
    /// The number of consecutive runs that ended within [`STABLE_AFTER`].
    failures: u32,
}

impl Connectors {
    pub fn new(alarms: Arc<Alarms>) -> Self {
        Self { alarms, statuses: Mutex::default() }
    }

    fn update(&self, name: &str, change: impl FnOnce(&mut ConnectorStatus)) {
        let mut statuses = self.statuses.lock();
        change(statuses.entry(name.to_owned()).or_default());
        let failing: Vec<&str> = statuses
            .iter()
            .filter(|(_, status)| status.failures >= ALARM_FAILURES)
            .map(|(name, _)| name.as_str())
            .collect();
        let reason = format!("connectors that end again and again: {}", failing.join(", "));
        self.alarms.set(CONNECTOR_FAILS, (!failing.is_empty()).then_some(reason));
    }

    /// Asks for a restart of the named connector. If there is none, returns the names of all connectors.
    pub fn restart(&self, name: &str) -> Result<(), Vec<String>> {
        let statuses = self.statuses.lock();
        statuses
            .get(name)
            .map(|status| status.restart.notify_one())
            .ok_or_else(|| statuses.keys().cloned().collect())
    }

    pub fn metrics(&self) -> Vec<Sample> {
        let statuses = self.statuses.lock();
        let samples = statuses.iter().flat_map(|(name, status)| {
            let label = format!("connector=\"{name}\"");
            [
                Sample::labelled(
                    "okno_connector_running",
                    label.clone(),
                    f64::from(u8::from(status.running)),
                ),
                Sample::labelled("okno_connector_starts_total", label, status.starts as f64),
            ]
        });
        samples.collect()
    }
}

/// The exponential backoff between restarts of a connector.
#[derive(Debug)]
struct Pauses(Backoff);

impl Pauses {
    /// Returns the delay before restarting a process that ran for `ran`.
    fn next(&mut self, ran: Duration) -> Duration {
        if ran >= STABLE_AFTER {
            self.0.reset();
        }
        self.0.next_delay()
    }
}

/// Runs one connector, restarting it whenever it exits, until `stop` is cancelled.
pub async fn keep(
    name: String,
    section: ConnectorSection,
    connectors: Arc<Connectors>,
    stop: CancellationToken,
) {
    if section.command.is_empty() {
        return;
    }
    let parent = match Spawner::start() {
        Ok(parent) => parent,
        Err(error) => {
            tracing::error!(connector = name, %error, "a connector has no thread to be started from");
            return;
        }
    };
    let mut backoff = Pauses(Backoff::new(BACKOFF_MIN, BACKOFF_MAX));
    let restart = Arc::new(Notify::new());
    connectors.update(&name, |status| status.restart = restart.clone());
    while !stop.is_cancelled() {
        let (began, mut requested) = (Instant::now(), false);
        connectors.update(&name, |statuses| statuses.starts += 1);
        match parent.start_one(&section.command).await {
            Ok(child) => {
                tracing::info!(connector = name, id = child.id(), "a connector was started");
                connectors.update(&name, |statuses| statuses.running = true);
                requested = supervise(&name, child, &connectors, &restart, &stop).await;
                connectors.update(&name, |statuses| statuses.running = false);
            }
            Err(error) => tracing::error!(connector = name, %error, "a connector cannot be started"),
        }
        if requested || stop.is_cancelled() {
            continue;
        }
        let ran = began.elapsed();
        if ran < STABLE_AFTER {
            connectors.update(&name, |statuses| statuses.failures = statuses.failures.saturating_add(1));
        }
        tokio::select! {
            () = stop.cancelled() => return,
            () = restart.notified() => {}
            () = tokio::time::sleep(backoff.next(ran)) => {}
        }
    }
}

/// A request to the spawning thread: the command line, and the channel for the started process.
type SpawnRequest = (Vec<String>, oneshot::Sender<io::Result<Child>>);

/// A dedicated thread that spawns a connector's processes. The kernel kills a child when the thread that
/// spawned it exits, so the thread must outlive the child. A Tokio worker may not: after `block_in_place` it
/// hands over its work and can exit.
struct Spawner {
    requests: mpsc::Sender<SpawnRequest>,
}

impl Spawner {
    fn start() -> io::Result<Self> {
        let (requests, receiver) = mpsc::channel::<SpawnRequest>();
        let runtime = tokio::runtime::Handle::current();
        std::thread::Builder::new().name("connector".to_owned()).spawn(move || {
            let _within = runtime.enter();
            // Connectors do background work, and inherit this priority (ADR 0029).
            okno_storage::priority::lower(0);
            // The loop ends when the supervising task drops the sender. The task has waited for its last
            // child by then.
            for (command, reply) in receiver {
                // If the receiver is gone, the child is dropped, which kills it.
                let _ = reply.send(start(&command));
            }
        })?;
        Ok(Self { requests })
    }

    async fn start_one(&self, command: &[String]) -> io::Result<Child> {
        let (reply, started) = oneshot::channel();
        let gone = || io::Error::other("the thread that starts connectors is gone");
        self.requests.send((command.to_vec(), reply)).map_err(|_| gone())?;
        started.await.map_err(|_| gone())?
    }
}

fn start(command: &[String]) -> io::Result<Child> {
    let (program, arguments) =
        command.split_first().ok_or_else(|| io::Error::from(io::ErrorKind::InvalidInput))?;
    let mut command = std::process::Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    // Remove the node's own settings from the connector's environment.
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with(okno_infra::settings::ENV_PREFIX) {
            command.env_remove(name);
        }
    }
    command.process_group(0);
    die_with_the_node(&mut command);
    Command::from(command).kill_on_drop(true).spawn()
}

/// Waits until the process has ended. Returns true if an operator's restart ended it.
async fn supervise(
    name: &str,
    mut child: Child,
    connectors: &Connectors,
    restart: &Notify,
    stop: &CancellationToken,
) -> bool {
    let lines = [
        child.stdout.take().map(|out| tokio::spawn(log(name.to_owned(), out))),
        child.stderr.take().map(|out| tokio::spawn(log(name.to_owned(), out))),
    ];
    let steady = async {
        tokio::time::sleep(STABLE_AFTER).await;
        connectors.update(name, |statuses| statuses.failures = 0);
        std::future::pending::<()>().await;
    };
    let mut requested = false;
    let asked_to_end = async {
        requested = stop.run_until_cancelled(restart.notified()).await.is_some();
    };
    tokio::select! {
        ended = child.wait() => match ended {
            Ok(status) => tracing::warn!(connector = name, %status, "a connector ended"),
            Err(error) => tracing::error!(connector = name, %error, "a connector cannot be waited for"),
        },
        () = steady => {}
        () = asked_to_end => {
            terminate(&child);
            if tokio::time::timeout(STOP_TIMEOUT, child.wait()).await.is_err() {
                tracing::warn!(connector = name, "a connector did not end in time and is killed");
                if let Err(error) = child.kill().await {
                    tracing::error!(connector = name, %error, "a connector cannot be killed");
                }
            }
        }
    }
    for mut lines in lines.into_iter().flatten() {
        // A process that the connector started may hold the pipe for ever.
        if tokio::time::timeout(OUTPUT_TIMEOUT, &mut lines).await.is_err() {
            lines.abort();
        }
    }
    requested
}

/// Sends SIGTERM to the child's process group, which includes the processes that it started.
#[allow(unsafe_code)]
fn terminate(child: &Child) {
    let Some(group) = child.id().and_then(|id| libc::pid_t::try_from(id).ok()) else { return };
    // SAFETY: kill(2) does not access our memory. The child has not been reaped, so the group id still
    // belongs to it.
    if unsafe { libc::kill(-group, libc::SIGTERM) } != 0 {
        let error = std::io::Error::last_os_error();
        tracing::warn!(group, %error, "a connector cannot be asked to end");
    }
}

/// Makes the kernel kill the child when the spawning thread exits, and therefore whenever the node exits for
/// any reason.
#[allow(unsafe_code)]
fn die_with_the_node(command: &mut std::process::Command) {
    let node = std::process::id();
    // SAFETY: between fork and exec only prctl and getppid are called. Both are async-signal-safe, and nothing is
    // allocated.
    unsafe {
        command.pre_exec(move || {
            if libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) != 0 {
                return Err(io::Error::last_os_error());
            }
            // The node may have exited before the prctl call.
            if u32::try_from(libc::getppid()).is_ok_and(|parent| parent == node) {
                Ok(())
            } else {
                Err(io::Error::from_raw_os_error(libc::ESRCH))
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_settings::Value as _;

    #[test]
    fn invalid_connector_settings_are_reported() {
        let good = ["egrn", "a.B-c_2"].map(str::to_owned);
        assert_eq!(check_names(good.iter()), Ok(()));
        for bad in [String::new(), "a b".to_owned(), "x".repeat(65)] {
            assert_eq!(check_names([&bad].into_iter()).expect_err("wrong").key, "connectors");
        }
        let many = vec!["x".to_owned(); CONNECTORS_MAX + 1];
        assert_eq!(check_names(many.iter()).expect_err("wrong").detail, "expected at most 64");
        assert_eq!(shell("").check(), Ok(()));
        for bad in [&[][..], &["okno-https"]] {
            let command = bad.iter().map(|part| (*part).to_owned()).collect();
            assert_eq!(ConnectorSection { command }.check().expect_err("wrong").key, "command");
        }
    }

    fn connectors() -> Arc<Connectors> {
        Arc::new(Connectors::new(Arc::default()))
    }

    fn metric(connectors: &Connectors, family: &str) -> f64 {
        let metrics = connectors.metrics();
        metrics.iter().find(|sample| sample.name == family).map_or(-1.0, |sample| sample.value)
    }

    fn shell(script: &str) -> ConnectorSection {
        ConnectorSection { command: ["/bin/sh", "-c", script].map(str::to_owned).to_vec() }
    }

    async fn until(what: &str, mut holds: impl FnMut() -> bool) {
        let began = Instant::now();
        while !holds() {
            assert!(began.elapsed() < Duration::from_secs(30), "{what}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_connector_runs_at_background_priority() {
        let spawner = Spawner::start().expect("a thread");
        let child = spawner.start_one(&["nice".to_owned()]).await.expect("it starts");
        let output = child.wait_with_output().await.expect("it ends").stdout;
        assert!(String::from_utf8_lossy(&output).trim().parse::<i32>().expect("a nice value") >= 10);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_connector_that_ends_is_started_again_and_ends_with_the_node() {
        let folder = tempfile::tempdir().expect("a folder");
        let [starts, listens, ended] = ["starts", "listens", "ended"].map(|name| folder.path().join(name));
        // The script exits by itself on its first run. It then runs until SIGTERM, which it records in a
        // file.
        let script = format!(
            "echo x >> {starts}; if [ $(wc -l < {starts}) -lt 2 ]; then exit 3; fi; \
             trap 'touch {ended}; exit 0' TERM; touch {listens}; while :; do sleep 0.05; done",
            starts = starts.display(),
            listens = listens.display(),
            ended = ended.display(),
        );
        let stop = CancellationToken::new();
        let statuses = connectors();
        let task = tokio::spawn(keep("egrn".into(), shell(&script), statuses.clone(), stop.clone()));
        let count = || std::fs::read_to_string(&starts).map_or(0, |text| text.lines().count());
        until("it is started again", || count() == 2).await;
        until("it listens", || listens.exists()).await;
        until("it is told", || metric(&statuses, "okno_connector_running") == 1.0).await;
        stop.cancel();
        task.await.expect("the keeper ends");
        assert!(ended.exists(), "it was asked, not killed");
        assert_eq!(count(), 2);
        assert_eq!(metric(&statuses, "okno_connector_starts_total"), 2.0);
        assert_eq!(metric(&statuses, "okno_connector_running"), 0.0);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_connector_that_ignores_the_stop_signal_is_killed() {
        let folder = tempfile::tempdir().expect("a folder");
        let ready = folder.path().join("ready");
        let script = format!(
            "trap '' TERM; echo $$ >{0}.part; mv {0}.part {0}; while :; do sleep 0.05; done",
            ready.display()
        );
        let stop = CancellationToken::new();
        let task = tokio::spawn(keep("deaf".into(), shell(&script), connectors(), stop.clone()));
        until("it runs", || ready.exists()).await;
        let pid = std::fs::read_to_string(&ready).expect("its process id");
        let process = std::path::Path::new("/proc").join(pid.trim());
        assert!(process.exists());
        stop.cancel();
        tokio::time::timeout(STOP_TIMEOUT * 3, task).await.expect("in time").expect("the task ends");
        until("the process is gone", || !process.exists()).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_operators_restart_is_not_a_failure() {
        let (stop, statuses) = (CancellationToken::new(), connectors());
        let task = tokio::spawn(keep("egrn".into(), shell("exec sleep 600"), statuses.clone(), stop.clone()));
        for starts in 1..=ALARM_FAILURES + 2 {
            until("it runs", || {
                metric(&statuses, "okno_connector_starts_total") == f64::from(starts)
                    && metric(&statuses, "okno_connector_running") == 1.0
            })
            .await;
            assert_eq!(statuses.restart("egrn"), Ok(()));
        }
        assert!(statuses.alarms.list().is_empty());
        assert_eq!(statuses.restart("egrm"), Err(vec!["egrn".to_owned()]));
        stop.cancel();
        task.await.expect("the keeper ends");
    }

    #[test]
    fn pauses_double_up_to_a_minute_and_begin_anew_after_a_steady_run() {
        let mut backoff = Pauses(Backoff::new(BACKOFF_MIN, BACKOFF_MAX));
        let soon = Duration::from_millis(10);
        let seconds: Vec<u64> = (0..8).map(|_| backoff.next(soon).as_secs()).collect();
        assert_eq!(seconds, [1, 2, 4, 8, 16, 32, 60, 60]);
        assert_eq!(backoff.next(STABLE_AFTER), BACKOFF_MIN);
        assert_eq!(backoff.next(soon), BACKOFF_MIN * 2);
    }

    #[test]
    fn a_repeatedly_failing_connector_is_reported_until_stable() {
        let alarms = Arc::new(Alarms::default());
        let connectors = Connectors::new(alarms.clone());
        let fail = |name: &str| connectors.update(name, |statuses| statuses.failures += 1);
        for _ in 1..ALARM_FAILURES {
            fail("egrn");
            fail("fns");
        }
        assert!(alarms.list().is_empty(), "a restart or two are nobody's concern");
        fail("egrn");
        let reason = || alarms.list().first().map(|standing| standing.alarm.reason.clone());
        assert_eq!(reason().as_deref(), Some("connectors that end again and again: egrn"));
        fail("fns");
        connectors.update("egrn", |statuses| statuses.failures = 0);
        assert_eq!(reason().as_deref(), Some("connectors that end again and again: fns"));
        connectors.update("fns", |statuses| statuses.failures = 0);
        assert!(alarms.list().is_empty());
        for sample in connectors.metrics() {
            assert!(okno_infra::metrics::catalogue::find(&sample.name).is_some(), "{}", sample.name);
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_missing_program_blocks_nothing_else() {
        let (stop, statuses) = (CancellationToken::new(), connectors());
        let section = ConnectorSection { command: vec!["/nowhere/okno-https".into()] };
        let task = tokio::spawn(keep("absent".into(), section, statuses.clone(), stop.clone()));
        until("it is tried again", || metric(&statuses, "okno_connector_starts_total") >= 2.0).await;
        assert_eq!(metric(&statuses, "okno_connector_running"), 0.0);
        stop.cancel();
        // The task is cancelled during a restart delay.
        tokio::time::timeout(Duration::from_secs(5), task).await.expect("at once").expect("the keeper ends");
    }

    /// A Tokio worker that blocks in place hands over its work and later exits. This must not kill the
    /// connector.
    #[test]
    fn a_connector_survives_the_exit_of_a_runtime_thread() {
        let keep_alive = Duration::from_millis(20);
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .thread_keep_alive(keep_alive)
            .enable_all()
            .build()
            .expect("a runtime");
        let (stop, statuses) = (CancellationToken::new(), connectors());
        let task = keep("egrn".into(), shell("exec sleep 600"), statuses.clone(), stop.clone());
        let task = runtime.spawn(task);
        runtime.block_on(async {
            until("it runs", || metric(&statuses, "okno_connector_running") == 1.0).await;
            for _ in 0..3 {
                let blocked =
                    async move { tokio::task::block_in_place(|| std::thread::sleep(keep_alive * 5)) };
                tokio::spawn(blocked).await.expect("it does not panic");
                tokio::time::sleep(keep_alive * 5).await;
            }
            assert_eq!(metric(&statuses, "okno_connector_running"), 1.0);
            assert_eq!(metric(&statuses, "okno_connector_starts_total"), 1.0, "never started again");
            stop.cancel();
            task.await.expect("the keeper ends");
        });
    }
}
