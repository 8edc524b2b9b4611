//! Monitors the host's power supplies (UPS) and carries out the decisions of `okno_ops::power` (R-R4). It
//! raises alarms and transfers leadership to a node on mains power. If the battery will not last, it shuts
//! the node down: the intake closes to new work, started work finishes, the process exits with code 0, and
//! the host may be powered off.
//!
//! Such a shutdown writes a marker file in the data directory. If the node is restarted without a reboot (as
//! `systemd` does), it leaves its data closed until it has seen mains power. After a reboot, power must have
//! returned, so the node waits only while a battery is low.
//!
//! The node stays logged in to `upsd` from opening its data until the process exits. The primary waits for
//! the logout before it cuts the load, for 15 s by default (`HOSTSYNC`). The shutdown takes less than that;
//! see [`Parts::leave`].

use super::watchdog;
use crate::settings::Settings;
use anyhow::{Context, Result, anyhow, ensure};
use okno_cluster::{
    ClusterHandle, NodeId,
    api::{Proposer, Role},
};
use okno_infra::{
    alarms::{Alarm, Alarms},
    security_log::{Event, EventKind, SecurityLog},
    systemd,
};
use okno_ops::power::{
    Action, Condition, Kind, Login, Polled, PowerSection, PowerWatch, SUPPLIES_MAX, UpsAddress, UpsSection,
    Words, poll,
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
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How long startup waits for the first response of every supply. A supply that has not responded by then
/// counts as silent.
const FIRST_WORD_WITHIN: Duration = Duration::from_secs(5);
/// The delay before a failed leadership transfer is retried.
const HAND_OVER_EVERY: Duration = Duration::from_secs(30);
/// The timeout of the command that powers the host off.
const SHUTDOWN_COMMAND_WITHIN: Duration = Duration::from_secs(10);
/// The name of the shutdown decision in the security log. Calls rejected after it have the same reason code.
const POWER_FAILING: &str = "POWER_FAILING";
/// The marker file which records that the node shut down because of a power failure.
const LEFT_FILE: &str = "power-left.json";
/// The size limit of a password file, which holds a single line.
const PASSWORD_FILE_BYTES_MAX: u64 = 4 * 1024;

/// The contents of the marker file that a power-failure shutdown leaves.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Left {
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
    words: mpsc::Receiver<Polled>,
    /// True once the node's data is open. The pollers then log in to `upsd`, so that the primary waits for
    /// this node.
    open: watch::Sender<bool>,
    watch: Arc<Mutex<PowerWatch>>,
    began: Instant,
}

/// The parts of the node that the power task acts on.
pub struct Parts {
    pub cluster: Arc<ClusterHandle>,
    pub alarms: Arc<Alarms>,
    pub intake: Arc<Intake>,
    pub security: SecurityLog,
    pub data_dir: std::path::PathBuf,
    /// The node's database. It is `None` on a quarantined node, whose data must not be touched.
    pub home: Option<Arc<RocksHome>>,
    /// The task cancels this token to make the node shut down.
    pub leave: CancellationToken,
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
        let (tell, words) = mpsc::channel(QUEUE_MAX);
        let open = watch::Sender::new(false);
        for (place, ups) in power.ups.iter().enumerate() {
            let address: UpsAddress =
                ups.name.parse().map_err(|detail: String| anyhow!("power.ups: {detail}"))?;
            let asking = poll(place, address, login(ups)?, open.subscribe(), power.poll_every, tell.clone());
            tokio::spawn(asking);
        }
        let (node, rules) = (settings.node.id, power.clone());
        let watch = Arc::new(Mutex::new(PowerWatch::new(node, rules.clone(), 0)));
        let began = Instant::now();
        Ok(Some(Self { node, rules, words, open, watch, began }))
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Waits until the power supply allows the node to open its data. After a power-failure shutdown without
    /// a reboot, this requires mains power. Otherwise, the battery must not be low.
    pub async fn wait(&mut self, data_dir: &Path) -> Result<()> {
        let left = read_left(data_dir);
        let same_start = left.as_ref().is_some_and(|left| left.boot_id == boot_id());
        let mut told = None;
        loop {
            if let Ok(Some((place, heard))) = tokio::time::timeout(LOOK_EVERY, self.words.recv()).await {
                let _before_the_start = self.watch.lock().heard(place, heard, self.now_ms());
            }
            let (all, blocked) = {
                let watch = self.watch.lock();
                (watch.all_asked(), watch.start_blocked(same_start, self.now_ms()))
            };
            if !all && self.began.elapsed() < FIRST_WORD_WITHIN {
                continue;
            }
            let Some(words) = blocked else { break };
            watchdog::extend();
            if told.as_ref() != Some(&words) {
                tracing::warn!(reason = words.english, "the start waits");
                systemd::notify(&[NotifyState::Status(&words.english)]);
                told = Some(words);
            }
        }
        if left.is_some() {
            std::fs::remove_file(data_dir.join(LEFT_FILE)).context("removing the mark of a power cut")?;
            tracing::info!("power is back: the node starts");
        }
        self.open.send_replace(true);
        // Reset the state, so that nothing observed before the start counts.
        *self.watch.lock() = PowerWatch::new(self.node, self.rules.clone(), self.now_ms());
        Ok(())
    }

    /// Returns a function that samples the power metrics.
    pub fn figures(&self) -> impl Fn() -> Vec<(&'static str, f64)> + Send + Sync + use<> {
        let (watch, began) = (Arc::clone(&self.watch), self.began);
        move || {
            let now_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
            let figures = watch.lock().figures(now_ms);
            let mut found = vec![
                ("supplies", figures.sources as f64),
                ("supplies_on_battery", figures.sources_on_battery as f64),
                ("supplies_lost", figures.sources_lost as f64),
                ("on_battery", f64::from(u8::from(figures.on_battery))),
                ("on_battery_seconds", figures.on_battery_ms as f64 / 1_000.0),
                ("failing", f64::from(u8::from(figures.failing))),
            ];
            found.extend(figures.charge_min.map(|percent| ("battery_charge_percent", f64::from(percent))));
            found.extend(figures.runtime_min_s.map(|left| ("battery_runtime_seconds", f64::from(left))));
            found
        }
    }

    /// Monitors the supplies and carries out the resulting actions until the process exits.
    pub async fn keep(mut self, parts: Parts) {
        let mut look = tokio::time::interval(LOOK_EVERY);
        look.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut standing = BTreeMap::new();
        let mut tried: Option<Instant> = None;
        loop {
            let heard = tokio::select! {
                Some(heard) = self.words.recv() => Some(heard),
                _ = look.tick() => None,
            };
            let now_ms = self.now_ms();
            let (actions, on_battery) = {
                let mut watch = self.watch.lock();
                let actions = match heard {
                    Some((place, heard)) => watch.heard(place, heard, now_ms),
                    None => watch.tick(now_ms),
                };
                (actions, watch.on_battery())
            };
            if parts.stop.is_cancelled() {
                continue;
            }
            for action in actions {
                parts.act(action, &mut standing, self.rules.finish_within);
            }
            if on_battery
                && tried.is_none_or(|at| at.elapsed() >= HAND_OVER_EVERY)
                && let Some(to) = parts.on_mains()
            {
                tried = Some(Instant::now());
                tracing::warn!(to, "on battery: leadership goes to a node on mains");
                let cluster = parts.cluster.clone();
                tokio::spawn(async move {
                    if let Err(error) = cluster.transfer_leader(Some(to)).await {
                        tracing::warn!(%error, "leadership was not handed over");
                    }
                });
            }
        }
    }
}

/// The active power conditions, by kind and supply. All conditions of one kind share one alarm.
type Standing = BTreeMap<Kind, BTreeMap<Option<String>, Words>>;

impl Parts {
    fn act(&self, action: Action, standing: &mut Standing, finish_within: Duration) {
        match action {
            Action::Raise(Condition { kind, ups, words }) => {
                self.record(kind.name(), &words.english);
                standing.entry(kind).or_default().insert(ups, words);
                self.show(kind, standing);
            }
            Action::Clear(Condition { kind, ups, words }) => {
                self.record(kind.name(), &words.english);
                if let Some(of_kind) = standing.get_mut(&kind) {
                    of_kind.remove(&ups);
                }
                self.show(kind, standing);
            }
            Action::Leave(words) => self.leave(&words, finish_within),
        }
    }

    fn show(&self, kind: Kind, standing: &Standing) {
        let join = |of: fn(&Words) -> &str| {
            let words = standing.get(&kind).into_iter().flat_map(BTreeMap::values);
            words.map(of).collect::<Vec<_>>().join("; ")
        };
        let english = join(|words| &words.english);
        if english.is_empty() {
            self.alarms.clear(kind.name());
        } else {
            self.alarms.raise(Alarm::new(kind.name(), english).russian(join(|words| &words.russian)));
        }
    }

    /// Records a power event in the security log, which needs no quorum.
    fn record(&self, kind: &str, text: &str) {
        tracing::warn!(kind, text, "power");
        let event = Event {
            kind: EventKind::Power,
            principal: format!("node/{}", self.cluster.node_id()),
            remote: String::new(),
            method: kind.to_owned(),
            subject: text.to_owned(),
        };
        // An unwritable log raises its own alarm, and must not delay power handling.
        let _ = self.security.record(event);
    }

    /// Begins a shutdown because of a power failure. It is not cancelled even if mains power returns.
    ///
    /// With default settings, the process exits within 13 s: 5 s for `power.finish_within`, 3 s for the
    /// leadership transfer, and 5 s for `node.drain_timeout`. Memtables are flushed in the meantime, so that
    /// the final flush is short.
    fn leave(&self, why: &Words, finish_within: Duration) {
        let detail = format!("the node leaves for want of power: {}", why.english);
        self.intake.set(Reason::Power, Level::Completions, &detail);
        self.record(POWER_FAILING, &why.english);
        if let Err(error) = write_left(&self.data_dir, &why.english) {
            // Without the marker, the node restarts under systemd and shuts down again. That is noisy but
            // harmless.
            tracing::error!(%error, "the mark of a power cut cannot be written");
        }
        if let Some(home) = self.home.clone() {
            // The final shutdown flushes again and reports any error.
            tokio::task::spawn_blocking(move || home.live().flush());
        }
        let leave = self.leave.clone();
        tokio::spawn(async move {
            // Give officers time to finish their work, and other nodes time to learn of the shutdown.
            tokio::time::sleep(finish_within).await;
            leave.cancel();
        });
    }

    /// If this node is the leader, returns a connected voter that has no battery alarm and can take over.
    fn on_mains(&self) -> Option<NodeId> {
        if !matches!(self.cluster.role().role, Role::Leader { ready: true }) {
            return None;
        }
        let status = self.cluster.status();
        let short = [Kind::OnBattery.name(), Kind::PowerFailing.name()];
        let dark: Vec<NodeId> = self
            .cluster
            .alarms()
            .into_iter()
            .filter(|said| said.alarms.iter().any(|alarm| short.contains(&alarm.kind.as_str())))
            .map(|said| said.node)
            .collect();
        let fit = status.members.iter().filter(|member| {
            member.id != status.node_id
                && !member.learner
                && member.connected
                && !member.quarantined
                && !dark.contains(&member.id)
        });
        // The member with the longest log can take over fastest.
        fit.max_by_key(|member| (member.match_index, member.id)).map(|member| member.id)
    }
}

/// Runs the command that powers the host off. Call it only after all data is on disk.
pub async fn switch_off(command: &[String]) {
    let Some((program, arguments)) = command.split_first() else { return };
    tracing::warn!(?command, "switching the machine off");
    let run =
        tokio::process::Command::new(program).args(arguments).stdin(std::process::Stdio::null()).status();
    match tokio::time::timeout(SHUTDOWN_COMMAND_WITHIN, run).await {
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
fn read_left(data_dir: &Path) -> Option<Left> {
    let text = match std::fs::read_to_string(data_dir.join(LEFT_FILE)) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return None,
        Err(_) => String::new(),
    };
    Some(serde_json::from_str(&text).unwrap_or_else(|_| Left {
        boot_id: boot_id(),
        reason: "unreadable".into(),
        since_ms: 0,
    }))
}

fn write_left(data_dir: &Path, reason: &str) -> Result<()> {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let left = Left {
        boot_id: boot_id(),
        reason: reason.to_owned(),
        since_ms: u64::try_from(since.as_millis()).unwrap_or(u64::MAX),
    };
    let mut file = File::create(data_dir.join(LEFT_FILE))?;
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
        for wrong in ["/usr/bin/tuch", "/etc/passwd", "/etc"] {
            let error = check(wrong).expect_err("no program");
            assert!(error.contains("power.shutdown_command") && error.contains(wrong), "{error}");
        }
        check_files(&PowerSection::default()).expect("nothing is named");
    }

    #[test]
    fn the_mark_of_a_power_cut_is_read_back() {
        let folder = tempfile::tempdir().expect("a folder");
        assert!(read_left(folder.path()).is_none());
        write_left(folder.path(), "the battery is low").expect("written");
        let left = read_left(folder.path()).expect("there");
        assert_eq!((left.boot_id.as_str(), left.reason.as_str()), (boot_id().as_str(), "the battery is low"));
        std::fs::write(folder.path().join(LEFT_FILE), b"\xff{").expect("spoilt");
        assert_eq!(read_left(folder.path()).expect("counts").boot_id, boot_id());
    }
}
