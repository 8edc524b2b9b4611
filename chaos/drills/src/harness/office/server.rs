//! The office server `okno-office` as a child process: its files, lifecycle and status.
//!
//! Invariants:
//! - Its files are in the cluster's directory and are deleted with it.
//! - Its addresses stay the same across restarts.
//! - A failing test prints the end of its log.

use super::link::{CERTIFICATES_LAST, WanLink};
use super::{Account, Time};
use crate::harness::cluster::{self, Cluster, Pair, STOP_WITHIN};
use crate::harness::desk::{self, Desk};
use crate::harness::pki::{self, Leaf};
use crate::harness::plan::path_value;
use crate::harness::process::Process;
use crate::harness::{PATIENCE, eventually, http, in_time, members, people, queue};
use crate::tools;
use okno_client::{CallError, TlsFiles, v1 as proto};
use serde::Deserialize;
use std::fs::File;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Output, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

pub const PROGRAM: &str = "okno-office";
const LOG_LINES_SHOWN: usize = 60;

/// Options for an office server. The default serves the quiet office over an unlimited link proxied by this
/// process.
#[derive(Debug, Clone)]
pub struct Setup {
    pub office: String,
    /// Runs the server in its own network namespace, which needs root.
    pub namespace: bool,
    /// The cluster's adjustable clock, if it has one.
    pub time: Option<Time>,
    /// The number of case numbers to reserve for offline use, or 0 for the cluster's default.
    pub reserve: u32,
    /// The link's bandwidth in kbit/s, or 0 for unlimited.
    pub kilobits: u32,
    /// Requires officers and heads to use a second factor.
    pub second_factor: bool,
}

impl Default for Setup {
    fn default() -> Self {
        let office = people::QUIET_OFFICE.to_owned();
        Self { office, namespace: false, time: None, reserve: 0, kilobits: 0, second_factor: false }
    }
}

/// The response of `/status`. Counts that are unknown while the disk is locked are 0.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Status {
    /// One of `locked`, `linked`, `alone` (offline), `waiting`, `fenced` or `too-long`.
    pub state: String,
    /// True if the server has everything it needs to work offline.
    pub ready: bool,
    pub line_up: bool,
    /// The number of journal entries not yet synced to the cluster.
    #[serde(deserialize_with = "count")]
    pub untold: u64,
    /// The number of cases and tickets that the unsynced entries concern.
    #[serde(deserialize_with = "count")]
    pub things: u64,
    /// The number of files waiting to be uploaded.
    #[serde(deserialize_with = "count")]
    pub files: u64,
    /// The number of reserved case numbers left.
    #[serde(deserialize_with = "count")]
    pub numbers: u64,
    pub alone_since_ms: Option<i64>,
    /// One of `right`, `ignored`, `unconfirmed` or `lost`.
    pub clock: String,
    pub alarm: String,
}

fn count<'de, D: serde::Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    Option::deserialize(from).map(Option::unwrap_or_default)
}

pub struct OfficeServer {
    pub office: String,
    /// The recovery code. It is empty until the server has joined.
    pub recovery: String,
    /// The generation from the invitation in [`OfficeServer::start`], otherwise 0.
    pub generation: u64,
    pub data: PathBuf,
    pub settings: PathBuf,
    /// The server's certificate and key.
    pub pair: Pair,
    pub ops: SocketAddr,
    pub clients: SocketAddr,
    /// The listen address of its web pages. `pages` is their URL for a browser.
    pub web: SocketAddr,
    pub pages: String,
    process: Option<Process>,
    pub link: WanLink,
    folder: PathBuf,
    setup: Setup,
    clock: Option<usize>,
    cluster: String,
    caller: TlsFiles,
}

/// Invites an office server, starting a new generation. Returns the one-time code and the generation number.
pub async fn invite(cluster: &Cluster, office: &str, reserve: u32) -> (String, u64) {
    let code = okno_client::new_code(24);
    let request =
        proto::InviteMachineRequest { meta: None, office: office.to_owned(), code: code.clone(), reserve };
    (code, cluster.admin().call(request).await.expect("a machine is invited").generation)
}

/// Returns the cluster's record of an office's servers.
pub async fn machines(admin: &Desk, office: &str) -> proto::OfficeMachines {
    let request = proto::ListOfficeMachinesRequest { read: None, office: office.to_owned() };
    admin.call(request).await.expect("machines are listed").offices.pop().unwrap_or_default()
}

impl OfficeServer {
    /// Invites, joins and starts an office server, and waits until it could work offline. Its replica
    /// includes the accounts created earlier.
    pub async fn start(cluster: &Cluster, setup: Setup) -> Self {
        queue::wait_level(cluster).await;
        let (code, generation) = invite(cluster, &setup.office, setup.reserve).await;
        let mut office_server = Self::prepare(cluster, setup).await;
        office_server.generation = generation;
        office_server
            .join(&code)
            .await
            .unwrap_or_else(|output_text| panic!("the machine did not join: {output_text}"));
        office_server.run();
        office_server.settled().await;
        office_server
    }

    /// Creates certificates, settings and a link, without starting the server.
    pub async fn prepare(cluster: &Cluster, setup: Setup) -> Self {
        static NUMBER: AtomicU64 = AtomicU64::new(1);
        let folder = cluster.scratch().join(format!("office-{}", NUMBER.fetch_add(1, Ordering::Relaxed)));
        std::fs::create_dir(&folder).expect("the test's folder is writable");
        let (name, authority) = (&cluster.file.cluster, cluster.authority("clients"));
        let issue = |stem, leaf| {
            authority.issue(&folder, stem, &Leaf { not_after: SystemTime::now() + CERTIFICATES_LAST, ..leaf })
        };
        let (own, as_node) =
            (format!("okno://{name}/office/{}", setup.office), format!("okno://{name}/peer/1"));
        let pair = issue("office", Leaf::client(&own, pki::fresh_serial()));
        let server = issue("server", Leaf::server(&as_node, pki::fresh_serial()));
        let mut link = WanLink::to(cluster, setup.namespace).await;
        if setup.kilobits > 0 {
            link.narrow(setup.kilobits, Duration::ZERO);
        }
        let [ops, clients, web] = [(); 3].map(|()| link.assign_port(members::free_port()));
        let office_server = Self {
            office: setup.office.clone(),
            recovery: String::new(),
            generation: 0,
            data: folder.join("data"),
            settings: folder.join("office.toml"),
            pair,
            ops,
            clients,
            web,
            pages: format!("http://office.localhost:{}", web.port()),
            process: None,
            link,
            clock: setup.time.as_ref().map(Time::add),
            cluster: name.clone(),
            caller: desk::tls(&cluster.file, cluster.identity("web", "pages")),
            folder,
            setup,
        };
        office_server.write_settings(&server);
        office_server
    }

    fn write_settings(&self, server: &Pair) {
        std::fs::write(&self.settings, "").expect("the test's folder is writable");
        self.set("cluster", "name", self.cluster.as_str());
        self.set("cluster", "nodes", self.link.nodes());
        self.set("office", "code", self.office.as_str());
        self.set("office", "data_dir", path_value(&self.data));
        for (section, pair) in [("cluster.tls", &self.pair), ("clients.tls", server)] {
            self.set(section, "ca", path_value(&self.caller.ca));
            self.set(section, "certificate", path_value(&pair.certificate));
            self.set(section, "key", path_value(&pair.key));
        }
        for (section, address) in [("ops", self.ops), ("clients", self.clients), ("web", self.web)] {
            self.set(section, "listen", address.to_string());
        }
        self.set("web", "addresses", vec![self.pages.as_str()]);
        let roles = if self.setup.second_factor { vec!["officer", "head"] } else { Vec::new() };
        self.set("web", "second_factor", roles);
        self.set("log", "format", "text");
    }

    /// Sets one setting, effective from the next start. `section` may be a dotted path.
    pub fn set(&self, section: &str, key: &str, value: impl Into<toml::Value>) {
        let text = std::fs::read_to_string(&self.settings).expect("the settings are readable");
        let mut all: toml::Table = text.parse().expect("the settings are TOML");
        let table = section.split('.').fold(&mut all, |table, name| {
            table.entry(name).or_insert_with(|| toml::Table::new().into()).as_table_mut().expect("a section")
        });
        table.insert(key.to_owned(), value.into());
        std::fs::write(&self.settings, all.to_string()).expect("the settings are writable");
    }

    /// Returns a stopped clone with a copy of the data directory and its own link and ports. A running server
    /// is paused during the copy, so the copy is what a power cut would leave.
    pub async fn clone_disk(&self, cluster: &Cluster) -> Self {
        let mut twin = Self::prepare(cluster, self.setup.clone()).await;
        twin.recovery.clone_from(&self.recovery);
        twin.generation = self.generation;
        if let Some(process) = &self.process {
            process.signal(libc::SIGSTOP);
            eventually("the machine stands still", PATIENCE, async || {
                process.is_stopped().then_some(()).ok_or(())
            })
            .await;
        }
        tools::run("cp", [Path::new("-a"), &self.data, &twin.data]);
        if let Some(process) = &self.process {
            process.signal(libc::SIGCONT);
        }
        twin
    }

    // ---- The process ----

    fn launcher(&self) -> Command {
        let (program, prefix) = (cluster::sibling(PROGRAM), self.link.prefix());
        let mut command = cluster::bare(prefix.first().map_or(program.as_path(), Path::new));
        if let Some((_, rest)) = prefix.split_first() {
            command.args(rest).arg(&program);
        }
        if let Some((time, clock)) = self.setup.time.as_ref().zip(self.clock) {
            command.envs(time.environment(clock));
        }
        command.arg("--config").arg(&self.settings);
        command
    }

    /// Starts the server without waiting for it to be ready.
    pub fn run(&mut self) {
        assert!(self.process.is_none(), "the machine runs already");
        let log = File::options().create(true).append(true).open(self.folder.join("office.log"));
        let (log, mut command) = (log.expect("the log opens"), self.launcher());
        command.stdin(Stdio::null()).stdout(log.try_clone().expect("the log can be shared")).stderr(log);
        self.process = Some(Process::start(command, PROGRAM).expect("okno-office can be started"));
    }

    /// Runs `okno-office` to completion with this server's settings and the given arguments.
    pub async fn command(&self, arguments: &[&str]) -> Output {
        self.command_with(arguments, "").await
    }

    async fn command_with(&self, arguments: &[&str], input: &str) -> Output {
        let folder = tempfile::tempdir_in(&self.folder).expect("the test's folder is writable");
        let [typed, out, errors] = ["in", "out", "errors"].map(|name| folder.path().join(name));
        std::fs::write(&typed, input).expect("the test's folder is writable");
        let create = |path| File::create(path).expect("the test's folder is writable");
        let mut command = self.launcher();
        command.args(arguments).stdin(File::open(&typed).expect("just written"));
        command.stdout(create(&out)).stderr(create(&errors));
        let mut process = Process::start(command, PROGRAM).expect("okno-office can be started");
        let status = process.ended(PATIENCE).await;
        let status =
            status.unwrap_or_else(|| panic!("{PROGRAM} {arguments:?} did not end within {PATIENCE:?}"));
        let [stdout, stderr] = [out, errors].map(|path| std::fs::read(path).expect("made above"));
        Output { status, stdout, stderr }
    }

    /// Joins with an invitation code. Returns the recovery code, or the program's output as an error.
    pub async fn join(&mut self, code: &str) -> Result<String, String> {
        let said = output_text(&self.command(&["join", "--code", code]).await)?;
        said.lines().last().unwrap_or_default().trim().clone_into(&mut self.recovery);
        Ok(self.recovery.clone())
    }

    /// Unlocks the running server with a recovery code. The error is the program's output.
    pub async fn unlock(&self, code: &str) -> Result<(), String> {
        output_text(&self.command_with(&["unlock"], &format!("{code}\n")).await).map(drop)
    }

    /// Kills the server with SIGKILL and waits for it to exit.
    pub fn kill(&mut self) {
        drop(self.process.take().expect("a running machine"));
    }

    /// Sends SIGTERM and waits for the server to exit.
    pub async fn terminate(&mut self) -> ExitStatus {
        self.signal(libc::SIGTERM);
        self.ended(STOP_WITHIN).await.expect("the machine ends on SIGTERM")
    }

    /// Waits for the server to exit by itself. Returns its status, or `None` on timeout.
    pub async fn ended(&mut self, within: Duration) -> Option<ExitStatus> {
        let status = self.process.as_mut().expect("a running machine").ended(within).await?;
        self.process = None;
        Some(status)
    }

    pub fn signal(&self, number: i32) {
        self.process.as_ref().expect("a running machine").signal(number);
    }

    /// Simulates a power cut while offline: kills and restarts the server, and unlocks it with its recovery
    /// code.
    pub async fn reopen(&mut self) {
        self.process = None;
        self.run();
        self.wait("locked").await;
        self.unlock(&self.recovery)
            .await
            .unwrap_or_else(|output_text| panic!("it stays locked: {output_text}"));
        self.until("the machine is open", |status| status.state != "locked").await;
    }

    /// Offsets this server's clock from the cluster's. A negative offset puts it behind. Requires
    /// [`Setup::time`].
    pub fn clock_off(&self, off_ms: i64) {
        let (time, clock) = self.setup.time.as_ref().zip(self.clock).expect("it was set up with a time");
        time.set_off(clock, off_ms);
    }

    // ---- Status ----

    async fn get(&self, path: &str) -> Result<String, String> {
        http::get(self.ops, path).await.map_err(|error| error.to_string())
    }

    pub async fn status(&self) -> Result<Status, String> {
        let body = self.get("/status").await?;
        serde_json::from_str(&body).map_err(|error| format!("{error}: {body}"))
    }

    pub async fn metrics(&self) -> String {
        eventually("the machine's figures", PATIENCE, async || self.get("/metrics").await).await
    }

    /// Waits up to [`PATIENCE`] for the status to satisfy `holds`. Panics on timeout.
    pub async fn until(&self, what: &str, holds: impl Fn(&Status) -> bool) -> Status {
        self.within(PATIENCE, what, holds).await.unwrap_or_else(|error| panic!("{error}"))
    }

    /// Like [`OfficeServer::until`], but with a given timeout, after which it returns an error with the last
    /// status.
    pub async fn within(
        &self,
        within: Duration,
        what: &str,
        holds: impl Fn(&Status) -> bool,
    ) -> Result<Status, String> {
        in_time(what, within, async || match self.status().await? {
            status if holds(&status) => Ok(status),
            status => Err(format!("{status:?}")),
        })
        .await
    }

    pub async fn wait(&self, state: &str) -> Status {
        self.until(&format!("the machine is {state}"), |status| status.state == state).await
    }

    /// Waits until the server is online, ready to work offline, and has nothing left to sync.
    pub async fn settled(&self) -> Status {
        self.until("the machine is linked and has told everything", |status| {
            status.state == "linked" && status.ready && status.untold == 0 && status.files == 0
        })
        .await
    }

    pub fn log(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.folder.join("office.log")).unwrap_or_default())
            .into_owned()
    }

    /// Returns the running server's peak resident memory in bytes.
    pub fn peak_memory(&self) -> u64 {
        self.memory("VmHWM:")
    }

    /// Returns the resident size of the server's binary and libraries in bytes.
    pub fn resident_code(&self) -> u64 {
        self.memory("RssFile:")
    }

    fn memory(&self, name: &str) -> u64 {
        let id = self.process.as_ref().expect("a running machine").id();
        let text = std::fs::read_to_string(format!("/proc/{id}/status")).expect("it runs");
        let link = text.lines().find_map(|link| link.strip_prefix(name)).expect("it runs");
        link.trim().trim_end_matches(" kB").parse::<u64>().expect("a number of KiB") * 1_024
    }

    // ---- The cluster's view of the server ----

    /// Returns the number of journal entries of this server's generation that the cluster has synced.
    pub async fn synced(&self, cluster: &Cluster) -> u64 {
        let machines = machines(&cluster.admin(), &self.office).await.machines;
        machines.iter().find(|one| one.generation == self.generation).map_or(0, |own| own.told)
    }

    /// Waits until the cluster has synced more than `before` entries.
    pub async fn wait_synced(&self, cluster: &Cluster, before: u64) -> u64 {
        eventually("a telling", PATIENCE, async || match self.synced(cluster).await {
            synced if synced > before => Ok(synced),
            synced => Err(synced),
        })
        .await
    }

    // ---- Callers ----

    /// Returns a client that calls this server as a web server, without a session.
    pub fn server(&self) -> Desk {
        Desk::at(&self.cluster, self.caller.clone(), vec![self.clients.to_string()])
    }

    /// Signs an account in at this server and returns its client.
    pub async fn sign_in(&self, account: &Account) -> Result<Desk, CallError> {
        account.sign_in(&self.server()).await
    }
}

/// Returns the standard output of a successful command, or all its output as an error.
fn output_text(output: &Output) -> Result<String, String> {
    let (out, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    if output.status.success() {
        Ok(out.into_owned())
    } else {
        Err(format!("{}: {out}{errors}", output.status))
    }
}

impl Drop for OfficeServer {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let text = self.log();
            let lines: Vec<&str> = text.lines().collect();
            let tail = lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join("\n");
            eprintln!("---- the end of the log in {} ----\n{tail}", self.folder.display());
        }
    }
}
