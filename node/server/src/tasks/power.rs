//! Monitors the host's power supplies (UPS) and carries out the decisions of `okno_ops::power` (R-R4). It
//! raises alarms, by which the cluster moves leadership to a node on mains power. If the battery will not last, it shuts
//! the node down: the intake closes to new work, started work finishes, the process exits with code 0, and
//! the host may be powered off.
//!
//! Such a shutdown writes a marker file in the data directory. If the node is restarted without a reboot (as
//! `systemd` does), it leaves its data closed until it has seen mains power. After a reboot, power must have
//! returned, so the node waits only while a battery is low.
//!
//! The node stays logged in to `upsd` from opening its data until the process exits. The primary waits for
//! the logout before it cuts the load, for 15 s by default (`HOSTSYNC`). The shutdown takes less than that;
//! see [`PowerParts::shut_down`].

use super::watchdog;
use crate::settings::Settings;
use anyhow::{Context, Result, anyhow, ensure};
use okno_cluster::ClusterHandle;
use okno_infra::{
    alarms::{Alarm, Alarms, Duty},
    security_log::{self, Event, SecurityLog},
    systemd,
};
use okno_ops::power::{
    Action, AlarmText, Condition, Login, PollResult, PowerAlarm, PowerPolicy, PowerSection, SUPPLIES_MAX,
    UpsAddress, UpsSection, poll,
};
use okno_runtime::intake::{Intake, Level, Reason};
use okno_storage::snapshot::RocksHome;
use parking_lot::Mutex;
use sd_notify::NotifyState;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs::File,
    io::Write,
    os::unix::fs::PermissionsExt,
    path::Path,
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

/// The capacity of the queue of poll results: two for each supply that the settings allow.
const QUEUE_MAX: usize = 2 * SUPPLIES_MAX;
/// The interval at which time-based conditions are evaluated, even if no supply reports.
const TICK_INTERVAL: Duration = Duration::from_millis(500);
/// How long startup waits for the first response of every supply. A supply that has not responded by then
/// counts as silent.
const FIRST_POLL_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout of the command that powers the host off.
const SHUTDOWN_COMMAND_TIMEOUT: Duration = Duration::from_secs(10);
/// The name of the shutdown decision in the security log. Calls rejected after it have the same reason code.
const POWER_FAILING: &str = "POWER_FAILING";
/// The marker file which records that the node shut down because of a power failure.
const MARKER_FILE: &str = "power-left.json";
/// The size limit of a password file, which holds a single line.
const PASSWORD_FILE_BYTES_MAX: u64 = 4 * 1024;

/// The contents of the marker file that a power-failure shutdown leaves.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct ShutdownMarker {
    /// The kernel's boot id at the time of the shutdown.
    boot_id: String,
    reason: String,
    /// The time of the shutdown, in Unix milliseconds.
    since_ms: u64,
}

/// Receives the poll results of the host's power supplies, and derives the node's power state from them.
pub struct Power {
    /// This node's id.
    node: u64,
    rules: PowerSection,
    messages: mpsc::Receiver<PollResult>,
    /// True once the node's data is open. The pollers then log in to `upsd` (the UPS daemon), so that the
    /// host that controls the UPS waits for this node before it cuts the power.
    open: watch::Sender<bool>,
    watch: Arc<Mutex<PowerPolicy>>,
    began: Instant,
}

/// The parts of the node that the power task acts on.
pub struct PowerParts {
    pub cluster: Arc<ClusterHandle>,
    pub alarms: Arc<Alarms>,
    pub intake: Arc<Intake>,
    pub security: SecurityLog,
    pub data_dir: std::path::PathBuf,
    /// The node's database. It is `None` on a quarantined node, whose data must not be touched.
    pub home: Option<Arc<RocksHome>>,
    /// The task cancels this token to make the node shut down.
    pub shut_down: CancellationToken,
    pub stop: CancellationToken,
}

/// Reads the credentials for a supply's `upsd`, if any are configured. The error names the unreadable file.
fn login(ups: &UpsSection) -> Result<Option<Login>> {
    let Some(file) = &ups.password_file else { return Ok(None) };
    let text = okno_settings::read_text(file, PASSWORD_FILE_BYTES_MAX)
        .with_context(|| format!("power.ups: password_file {}", file.display()))?;
    Ok(Some(Login { user: ups.user.clone(), password: text.trim_end_matches(['\r', '\n']).to_owned() }))
}

/// Checks that the password files are readable and that the shutdown program is executable. A missing program
/// would otherwise be noticed only during a power failure.
pub fn check_files(power: &PowerSection) -> Result<()> {
    if let Some(program) = power.shutdown_command.first() {
        let found =
            std::fs::metadata(program).with_context(|| format!("power.shutdown_command: {program}"))?;
        let runs = found.is_file() && found.permissions().mode() & 0o111 != 0;
        ensure!(runs, "power.shutdown_command: {program} is no program");
    }
    power.ups.iter().try_for_each(|ups| login(ups).map(drop))
}

impl Power {
    /// Starts polling the supplies. Returns `None` if none is configured. Must be called within a Tokio
    /// runtime.
    pub fn start(settings: &Settings) -> Result<Option<Self>> {
        let power = &settings.power;
        if power.ups.is_empty() {
            return Ok(None);
        }
        let (sender, messages) = mpsc::channel(QUEUE_MAX);
        let open = watch::Sender::new(false);
        for (index, ups) in power.ups.iter().enumerate() {
            let address: UpsAddress =
                ups.name.parse().map_err(|detail: String| anyhow!("power.ups: {detail}"))?;
            let poller =
                poll(index, address, login(ups)?, open.subscribe(), power.poll_every, sender.clone());
            tokio::spawn(poller);
        }
        let (node, rules) = (settings.node.id, power.clone());
        let watch = Arc::new(Mutex::new(PowerPolicy::new(node, rules.clone(), 0)));
        let began = Instant::now();
        Ok(Some(Self { node, rules, messages, open, watch, began }))
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Waits until the power supply allows the node to open its data. After a power-failure shutdown without
    /// a reboot, this requires mains power. Otherwise, the battery must not be low.
    pub async fn wait(&mut self, data_dir: &Path) -> Result<()> {
        let left = read_marker(data_dir);
        let same_boot = left.as_ref().is_some_and(|left| left.boot_id == boot_id());
        let mut logged = None;
        loop {
            if let Ok(Some((index, reading))) =
                tokio::time::timeout(TICK_INTERVAL, self.messages.recv()).await
            {
                let _before_the_start = self.watch.lock().on_poll(index, reading, self.now_ms());
            }
            let (all, blocked) = {
                let watch = self.watch.lock();
                (watch.all_polled(), watch.start_blocked(same_boot, self.now_ms()))
            };
            if !all && self.began.elapsed() < FIRST_POLL_TIMEOUT {
                continue;
            }
            let Some(messages) = blocked else { break };
            watchdog::extend_start_timeout();
            if logged.as_ref() != Some(&messages) {
                tracing::warn!(reason = messages.english, "the start waits");
                systemd::notify(&[NotifyState::Status(&messages.english)]);
                logged = Some(messages);
            }
        }
        if left.is_some() {
            std::fs::remove_file(data_dir.join(MARKER_FILE)).context("removing the mark of a power cut")?;
            tracing::info!("power is back: the node starts");
        }
        self.open.send_replace(true);
        // Reset the state, so that nothing observed before the start counts.
        *self.watch.lock() = PowerPolicy::new(self.node, self.rules.clone(), self.now_ms());
        Ok(())
    }

    /// Returns a function that samples the power metrics.
    pub fn metrics(&self) -> impl Fn() -> Vec<(&'static str, f64)> + Send + Sync + use<> {
        let (watch, began) = (Arc::clone(&self.watch), self.began);
        move || {
            let now_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
            let metrics = watch.lock().metrics(now_ms);
            let mut found = vec![
                ("supplies", metrics.sources as f64),
                ("supplies_on_battery", metrics.sources_on_battery as f64),
                ("supplies_lost", metrics.sources_lost as f64),
                ("on_battery", f64::from(u8::from(metrics.on_battery))),
                ("on_battery_seconds", metrics.on_battery_ms as f64 / 1_000.0),
                ("failing", f64::from(u8::from(metrics.failing))),
            ];
            found.extend(metrics.charge_min.map(|percent| ("battery_charge_percent", f64::from(percent))));
            found.extend(metrics.runtime_min_s.map(|left| ("battery_runtime_seconds", f64::from(left))));
            found
        }
    }

    /// Monitors the supplies and carries out the resulting actions until the process exits.
    pub async fn run(mut self, parts: PowerParts) {
        let mut ticks = tokio::time::interval(TICK_INTERVAL);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut active = BTreeMap::new();
        loop {
            let reading = tokio::select! {
                Some(heard) = self.messages.recv() => Some(heard),
                _ = ticks.tick() => None,
            };
            parts.alarms.progress(Duty::quick("power checks"));
            let now_ms = self.now_ms();
            let actions = match reading {
                Some((index, reading)) => self.watch.lock().on_poll(index, reading, now_ms),
                None => self.watch.lock().tick(now_ms),
            };
            if parts.stop.is_cancelled() {
                continue;
            }
            for action in actions {
                parts.act(action, &mut active, self.rules.finish_within);
            }
        }
    }
}

/// The active power conditions, by kind and supply. All conditions of one kind share one alarm.
type ActiveConditions = BTreeMap<PowerAlarm, BTreeMap<Option<String>, AlarmText>>;

impl PowerParts {
    fn act(&self, action: Action, active: &mut ActiveConditions, finish_within: Duration) {
        match action {
            Action::Raise(Condition { kind, ups, text: messages }) => {
                self.record(kind.name(), &messages.english);
                active.entry(kind).or_default().insert(ups, messages);
                self.update_alarm(kind, active);
            }
            Action::Clear(Condition { kind, ups, text: messages }) => {
                self.record(kind.name(), &messages.english);
                if let Some(of_kind) = active.get_mut(&kind) {
                    of_kind.remove(&ups);
                }
                self.update_alarm(kind, active);
            }
            Action::Leave(messages) => self.shut_down(&messages, finish_within),
        }
    }

    fn update_alarm(&self, kind: PowerAlarm, active: &ActiveConditions) {
        let join = |of: fn(&AlarmText) -> &str| {
            let messages = active.get(&kind).into_iter().flat_map(BTreeMap::values);
            messages.map(of).collect::<Vec<_>>().join("; ")
        };
        let english = join(|messages| &messages.english);
        if english.is_empty() {
            self.alarms.clear(kind.name());
        } else {
            self.alarms
                .raise(Alarm::new(kind.name(), english).with_text_ru(join(|messages| &messages.russian)));
        }
    }

    /// Records a power event in the security log, which needs no quorum.
    fn record(&self, kind: &str, text: &str) {
        tracing::warn!(kind, text, "power");
        let node = format!("node/{}", self.cluster.node_id());
        let event =
            Event::new(security_log::Action::Power, node, String::new(), kind.to_owned(), text.to_owned());
        // An unwritable log raises its own alarm, and must not delay power handling.
        let _ = self.security.record(event);
    }

    /// Begins a shutdown because of a power failure. It is not cancelled even if mains power returns.
    ///
    /// With default settings, the process exits within 13 s: 5 s for `power.finish_within`, 3 s for the
    /// leadership transfer, and 5 s for `node.drain_timeout`. Memtables are flushed in the meantime, so that
    /// the final flush is short.
    fn shut_down(&self, why: &AlarmText, finish_within: Duration) {
        let detail = format!("the node leaves for want of power: {}", why.english);
        self.intake.set(Reason::Power, Level::Completions, &detail);
        self.record(POWER_FAILING, &why.english);
        if let Err(error) = write_marker(&self.data_dir, &why.english) {
            // Without the marker, the node restarts under systemd and shuts down again. That is noisy but
            // harmless.
            tracing::error!(%error, "the mark of a power cut cannot be written");
        }
        if let Some(home) = self.home.clone() {
            // The final shutdown flushes again and reports any error.
            tokio::task::spawn_blocking(move || home.live().flush());
        }
        let shut_down = self.shut_down.clone();
        tokio::spawn(async move {
            // Give officers time to finish their work, and other nodes time to learn of the shutdown.
            tokio::time::sleep(finish_within).await;
            shut_down.cancel();
        });
    }
}

/// Runs the command that powers the host off. Call it only after all data is on disk.
pub async fn switch_off(command: &[String]) {
    let Some((program, arguments)) = command.split_first() else { return };
    tracing::warn!(?command, "switching the machine off");
    let run =
        tokio::process::Command::new(program).args(arguments).stdin(std::process::Stdio::null()).status();
    match tokio::time::timeout(SHUTDOWN_COMMAND_TIMEOUT, run).await {
        Ok(Ok(status)) if status.success() => {}
        Ok(Ok(status)) => tracing::error!(%status, "the command that switches the machine off failed"),
        Ok(Err(error)) => tracing::error!(%error, "the command that switches the machine off cannot be run"),
        Err(_) => tracing::error!("the command that switches the machine off did not end in time"),
    }
}

/// Returns the kernel's id of the current boot. If it is unavailable, all boots get the same empty id, so a
/// node with a shutdown marker waits for mains power.
fn boot_id() -> String {
    std::fs::read_to_string("/proc/sys/kernel/random/boot_id")
        .map_or_else(|_| String::new(), |id| id.trim().to_owned())
}

/// Reads the shutdown marker, if there is one. An unreadable marker is treated as written during the current
/// boot. The node then waits for mains power, which is harmless.
fn read_marker(data_dir: &Path) -> Option<ShutdownMarker> {
    let text = match std::fs::read_to_string(data_dir.join(MARKER_FILE)) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return None,
        Err(_) => String::new(),
    };
    Some(serde_json::from_str(&text).unwrap_or_else(|_| ShutdownMarker {
        boot_id: boot_id(),
        reason: "unreadable".into(),
        since_ms: 0,
    }))
}

fn write_marker(data_dir: &Path, reason: &str) -> Result<()> {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let left = ShutdownMarker {
        boot_id: boot_id(),
        reason: reason.to_owned(),
        since_ms: u64::try_from(since.as_millis()).unwrap_or(u64::MAX),
    };
    let mut file = File::create(data_dir.join(MARKER_FILE))?;
    file.write_all(&serde_json::to_vec(&left)?)?;
    file.sync_all()?;
    File::open(data_dir)?.sync_all()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_that_cannot_be_run_is_named_before_it_is_needed() {
        let check = |program: &str| {
            let power =
                PowerSection { shutdown_command: vec![program.to_owned()], ..PowerSection::default() };
            check_files(&power).map_err(|error| error.to_string())
        };
        assert_eq!(check("/bin/sh"), Ok(()));
        for invalid in ["/usr/bin/tuch", "/etc/passwd", "/etc"] {
            let error = check(invalid).expect_err("no program");
            assert!(error.contains("power.shutdown_command") && error.contains(invalid), "{error}");
        }
        check_files(&PowerSection::default()).expect("nothing is named");
    }

    #[test]
    fn the_mark_of_a_power_cut_is_read_back() {
        let folder = tempfile::tempdir().expect("a folder");
        assert!(read_marker(folder.path()).is_none());
        write_marker(folder.path(), "the battery is low").expect("written");
        let left = read_marker(folder.path()).expect("there");
        assert_eq!((left.boot_id.as_str(), left.reason.as_str()), (boot_id().as_str(), "the battery is low"));
        std::fs::write(folder.path().join(MARKER_FILE), b"\xff{").expect("spoilt");
        assert_eq!(read_marker(folder.path()).expect("counts").boot_id, boot_id());
    }
}
