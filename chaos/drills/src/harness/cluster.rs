//! A cluster whose nodes are child processes of a test or drill.
//!
//! Invariants:
//! - A cluster holds its share of the host until it is dropped.
//! - No process outlives its test. It is killed on drop, on interruption, or by the kernel if the test
//!   process dies.
//! - A failing test prints the end of every node's log, and copies the logs to the folder `TEST_LOGS`.

use crate::cleanup;
use crate::harness::desk::{self, Desk};
use crate::harness::plan::{self, Launch, Plan};
use crate::harness::process::{self, Process};
use crate::harness::{POLL, eventually, in_time, people, pki};
use okno_client::v1 as proto;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// The timeout for a first start, including pinning and election, on a busy two-core host.
pub const READY_WITHIN: Duration = Duration::from_secs(60);
/// The timeout for a returning node to catch up.
pub const CATCH_UP_WITHIN: Duration = Duration::from_secs(60);
/// The timeout for a node to exit after SIGTERM, including leadership transfer, drain and flush.
pub const STOP_WITHIN: Duration = Duration::from_secs(20);
const LOG_LINES_SHOWN: usize = 40;

/// The parts of `dev.json` that tests use.
#[derive(Debug, Clone, Deserialize)]
pub struct DevFile {
    pub cluster: String,
    pub cluster_id: uuid::Uuid,
    pub nodes: Vec<NodeEntry>,
    pub authorities: BTreeMap<String, AuthorityFiles>,
    pub identities: BTreeMap<String, Pair>,
    pub context: PathBuf,
}

#[derive(Debug, Clone, Deserialize)]
pub struct NodeEntry {
    pub id: u64,
    pub clients: SocketAddr,
    pub peers: SocketAddr,
    pub health: SocketAddr,
    /// The address of the node's web pages. It is empty for older releases, which serve none.
    #[serde(default)]
    pub pages: String,
    pub settings: PathBuf,
    pub data: PathBuf,
    pub log: PathBuf,
    pub server: Pair,
    pub peer: Pair,
}

/// A certificate and its key.
#[derive(Debug, Clone, Deserialize)]
pub struct Pair {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

#[derive(Debug, Clone, Deserialize)]
pub struct AuthorityFiles {
    pub certificate: PathBuf,
    pub key: PathBuf,
    pub revocation_list: PathBuf,
}

/// The directory of the binaries. It is set once, before anything is started.
static BIN_DIR: OnceLock<PathBuf> = OnceLock::new();

/// Sets the directory of the binaries. Returns false if a different one was already set.
pub fn use_binaries_of(folder: &Path) -> bool {
    BIN_DIR.get_or_init(|| folder.to_owned()) == folder
}

/// Returns the binary under test: `OKNO_BIN` if set, otherwise `okno` as found by [`sibling`].
pub fn binary() -> PathBuf {
    if let Some(path) = std::env::var_os("OKNO_BIN") {
        return path.into();
    }
    sibling("okno")
}

/// Returns the path of a workspace binary. Panics if it does not exist.
pub fn sibling(name: &str) -> PathBuf {
    let path = binary_path(name);
    assert!(path.is_file(), "{} is missing: build it first (make build)", path.display());
    path
}

/// Returns the expected path of a workspace binary: in the configured directory, in `OKNO_BIN_DIR`, or next
/// to the running program.
pub fn binary_path(name: &str) -> PathBuf {
    if let Some(folder) = BIN_DIR.get() {
        return folder.join(name);
    }
    if let Some(folder) = std::env::var_os("OKNO_BIN_DIR") {
        return Path::new(&folder).join(name);
    }
    programs_folder().join(name)
}

/// Returns the folder of the running program, or for a test that of its profile's programs.
pub fn programs_folder() -> PathBuf {
    let own = std::env::current_exe().expect("a running program has a file");
    // A test is <target>/<profile>/build/<package>/<hash>/out/<name>.
    match Vec::from_iter(own.ancestors().skip(1))[..] {
        [out, _, _, build, profile, ..] if out.ends_with("out") && build.ends_with("build") => {
            profile.to_owned()
        }
        _ => own.with_file_name(""),
    }
}

/// Runs `okno` with the given arguments to completion.
pub fn okno(arguments: &[&str]) -> Output {
    okno_of(None, arguments)
}

/// Like [`okno`], but optionally runs a different binary.
pub fn okno_of(other: Option<&Path>, arguments: &[&str]) -> Output {
    let path = other.map_or_else(binary, Path::to_owned);
    bare(&path).args(arguments).stdin(Stdio::null()).output().expect("okno can be started")
}

/// Takes the host-wide cluster lock, which waits until no other cluster runs.
pub fn exclusive_lock() -> super::slots::Reservation {
    super::slots::reserve_all()
}

/// Builds a command that does not inherit this process's `OKNO_*` variables or `RUST_BACKTRACE`.
pub fn bare(binary: &Path) -> Command {
    let mut command = Command::new(binary);
    // Printing a backtrace blocks the panicking thread, and so its shard, for a quarter of a second.
    command.env_remove("RUST_BACKTRACE");
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("OKNO_")) {
        command.env_remove(name);
    }
    command
}

/// A cluster dedicated to one test or drill.
pub struct Cluster {
    pub file: DevFile,
    directory: TempDir,
    nodes: BTreeMap<u64, Process>,
    binary: PathBuf,
    env: BTreeMap<String, OsString>,
    launch: BTreeMap<u64, Launch>,
    pub(super) admin_at: BTreeMap<u64, Desk>,
    /// The founding members, as a `--members` argument.
    pub(super) founders: String,
    running: Arc<Mutex<BTreeMap<u64, u32>>>,
    _folder: cleanup::Guard,
    _lock: super::slots::Reservation,
}

impl Cluster {
    /// Starts a cluster and loads the shipped catalogue and a small directory.
    pub async fn start(nodes: usize) -> Self {
        let cluster = Self::start_empty(nodes).await;
        cluster.fill().await;
        cluster
    }

    /// Starts an empty cluster and waits until it serves.
    pub async fn start_empty(nodes: usize) -> Self {
        let mut cluster = Self::prepare(nodes);
        cluster.start_all();
        cluster.wait_ready().await;
        cluster
    }

    /// Creates certificates, settings and data directories without starting any node.
    pub fn prepare(nodes: usize) -> Self {
        Self::prepare_as(&Plan::of(nodes))
    }

    /// Like [`Cluster::prepare`], but follows the given plan.
    pub fn prepare_as(plan: &Plan) -> Self {
        let reservation = super::slots::reserve();
        desk::set_ahead(Duration::ZERO);
        let directory = tempfile::Builder::new().prefix("okno-test-").tempdir().expect("a temporary folder");
        let own = directory.path().to_owned();
        let folder = cleanup::register(format!("folder {}", own.display()), move || {
            // Ignore errors: the directory may already be gone, and leftovers are only temporary files.
            let _ = std::fs::remove_dir_all(own);
        });
        let path = directory.path().join("cluster");
        let (path_text, nodes) =
            (path.to_str().expect("temporary folders have plain names"), plan.nodes.to_string());
        let ports = super::slots::ports();
        let ports = format!("{}-{}", ports.start, ports.end - 1);
        let arguments = ["dev", "--prepare", "--dir", path_text, "--nodes", &nodes, "--ports", &ports];
        let output = okno_of(plan.binary.as_deref(), &arguments);
        assert!(
            output.status.success(),
            "okno dev --prepare failed: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        let text = std::fs::read(path.join("dev.json")).expect("dev.json was written");
        let mut file: DevFile = serde_json::from_slice(&text).expect("dev.json is as documented");
        assert_eq!(file.nodes.len(), plan.nodes);
        plan::rehome(&mut file, plan);
        file.nodes.iter().for_each(super::members::reserve_ports);
        let founders: Vec<String> = file.nodes.iter().map(|n| format!("{}={}", n.id, n.peers)).collect();
        let mut cluster = Self {
            file,
            directory,
            nodes: BTreeMap::new(),
            binary: plan.binary.clone().unwrap_or_else(binary),
            env: plan.env.clone(),
            launch: plan.launch.clone(),
            admin_at: BTreeMap::new(),
            founders: founders.join(","),
            running: Arc::default(),
            _folder: folder,
            _lock: reservation,
        };
        cluster.admin_at =
            cluster.ids().into_iter().map(|id| (id, cluster.desk_at(id, "admin", "dev"))).collect();
        // The check of decoders would double the cost of starting a node. Another build may not know its alarm.
        if cluster.binary.with_file_name("okno") == sibling("okno") && std::env::var_os("OKNO_BIN").is_none()
        {
            cluster.set(
                "ops",
                "accepted_alarms",
                vec!["BACKUP_ABSENT", "CONNECTOR_ABSENT", "SCAN_DECODER_UNFIT"],
            );
        }
        for (section, key, value) in &plan.settings {
            cluster.set(section, key, value.clone());
        }
        cluster
    }

    /// Returns the test's temporary directory, which is deleted at the end.
    pub fn scratch(&self) -> &Path {
        self.directory.path()
    }

    pub fn ids(&self) -> Vec<u64> {
        self.file.nodes.iter().map(|node| node.id).collect()
    }

    pub fn entry(&self, node: u64) -> &NodeEntry {
        self.file.nodes.iter().find(|entry| entry.id == node).expect("a node of this cluster")
    }

    /// Changes a setting in every node's file. It takes effect at each node's next start.
    pub fn set(&self, section: &str, key: &str, value: impl Into<toml::Value>) {
        let value = value.into();
        for node in self.ids() {
            self.set_of(node, section, key, value.clone());
        }
    }

    /// Like [`Cluster::set`], but for one node.
    pub fn set_of(&self, node: u64, section: &str, key: &str, value: impl Into<toml::Value>) {
        plan::edit(self.entry(node), |table| plan::put(table, section, key, value.into()));
    }

    /// Configures a connector that the node starts and supervises, from its next start on.
    pub fn add_connector(&self, node: u64, name: &str, command: Vec<String>) {
        let section = toml::Table::from_iter([("command".to_owned(), toml::Value::from(command))]);
        plan::edit(self.entry(node), |table| {
            let all = table.entry("connectors").or_insert_with(|| toml::Table::new().into());
            all.as_table_mut().expect("connectors are a table").insert(name.to_owned(), section.into());
        });
    }

    // ---- Processes ----

    pub fn start_all(&mut self) {
        for node in self.ids() {
            self.start_node(node);
        }
    }

    /// Like [`Cluster::start_all`], but switches to another binary first.
    pub fn start_all_of(&mut self, binary: &Path) {
        self.binary = binary.to_owned();
        self.start_all();
    }

    pub fn start_node(&mut self, node: u64) {
        assert!(!self.nodes.contains_key(&node), "node {node} runs already");
        let log = File::options().create(true).append(true).open(&self.entry(node).log);
        let started = self.launch(node, log.expect("the log opens"));
        self.nodes.insert(node, started);
        self.note_running();
    }

    fn launch(&self, node: u64, log: File) -> Process {
        let plain = Launch::default();
        let launch = self.launch.get(&node).unwrap_or(&plain);
        let mut command = match launch.prefix.split_first() {
            None => bare(&self.binary),
            Some((first, rest)) => {
                let mut command = bare(Path::new(first));
                command.args(rest).arg(&self.binary);
                command
            }
        };
        let errors = log.try_clone().expect("the log can be shared");
        command
            .arg("serve")
            .arg("--config")
            .arg(&self.entry(node).settings)
            .envs(&self.env)
            .envs(&launch.env)
            .stdin(Stdio::null())
            .stdout(log)
            .stderr(errors);
        let program = self.binary.file_name().expect("a binary is a file").to_string_lossy();
        Process::start(command, &program).expect("okno can be started")
    }

    /// Sets how a node is launched from its next start on.
    pub fn set_launch(&mut self, node: u64, launch: Launch) {
        self.launch.insert(node, launch);
    }

    /// Sets the binary used for later starts.
    pub fn set_binary(&mut self, binary: &Path) {
        self.binary = binary.to_owned();
    }

    /// Runs `okno serve` for a node that must refuse to start, and returns its exit status and output. Panics
    /// if it keeps running.
    pub fn start_refused(&self, node: u64, within: Duration) -> (ExitStatus, String) {
        let log = self.scratch().join(format!("refused-{node}.log"));
        let mut process = self.launch(node, File::create(&log).expect("a log file"));
        let until = Instant::now() + within;
        let mut status = process.try_wait();
        while status.is_none() && Instant::now() < until {
            std::thread::sleep(POLL);
            status = process.try_wait();
        }
        let text = std::fs::read_to_string(&log).unwrap_or_default();
        let Some(status) = status else {
            panic!("node {node} was expected to refuse to start, but ran on: {text}");
        };
        (status, text)
    }

    /// Sends SIGKILL to a node and waits for it to exit.
    pub fn kill(&mut self, node: u64) {
        let mut process = self.nodes.remove(&node).expect("a running node");
        process.kill();
        process.wait();
        self.note_running();
    }

    /// Sends SIGKILL to all nodes first, then waits for them to exit.
    pub fn kill_all(&mut self) {
        let mut processes: Vec<Process> = std::mem::take(&mut self.nodes).into_values().collect();
        for process in &mut processes {
            process.kill();
        }
        for process in &mut processes {
            process.wait();
        }
        self.note_running();
    }

    /// Sends SIGTERM to a node and waits for it to exit.
    pub async fn terminate(&mut self, node: u64) -> ExitStatus {
        let mut process = self.nodes.remove(&node).expect("a running node");
        self.note_running();
        process.signal(libc::SIGTERM);
        let ended = process.ended(STOP_WITHIN).await;
        ended.unwrap_or_else(|| panic!("node {node} did not end within {STOP_WITHIN:?} of SIGTERM"))
    }

    /// Waits for a node to exit by itself. Returns its status, or `None` on timeout.
    pub async fn ended(&mut self, node: u64, within: Duration) -> Option<ExitStatus> {
        let status = self.nodes.get_mut(&node).expect("a running node").ended(within).await?;
        self.nodes.remove(&node);
        self.note_running();
        Some(status)
    }

    /// Returns true if a started node has exited by itself.
    pub fn has_ended(&mut self, node: u64) -> bool {
        self.nodes.get_mut(&node).is_some_and(|process| process.try_wait().is_some())
    }

    /// Pauses a node with SIGSTOP, leaving its connections open.
    pub fn pause(&self, node: u64) {
        self.signal(node, libc::SIGSTOP);
    }

    /// Resumes a paused node with SIGCONT.
    pub fn resume(&self, node: u64) {
        self.signal(node, libc::SIGCONT);
    }

    /// Sends a signal to the node's own process.
    pub fn signal(&self, node: u64, number: i32) {
        self.nodes[&node].signal(number);
    }

    /// Returns the id of the node's own process, not that of its launcher.
    pub fn pid(&self, node: u64) -> Option<u32> {
        self.nodes.get(&node).map(Process::id)
    }

    /// Returns the nodes that were started and are not known to have exited.
    pub fn running(&self) -> Vec<u64> {
        self.nodes.keys().copied().collect()
    }

    /// Returns a shared, continuously updated map from node to process id, for monitors.
    pub fn processes(&self) -> Arc<Mutex<BTreeMap<u64, u32>>> {
        Arc::clone(&self.running)
    }

    fn note_running(&self) {
        let now = self.nodes.iter().map(|(node, process)| (*node, process.id())).collect();
        *self.running.lock().unwrap_or_else(PoisonError::into_inner) = now;
    }

    /// Returns the processor time that all nodes have used.
    pub fn processor_time(&self) -> Duration {
        let ticks = |node| {
            let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.pid(node)?)).ok()?;
            // proc(5): `utime` and `stime` are fields 14 and 15, in hundredths of a second. The name is field 2.
            let fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
            fields.map(|field| field.parse::<u64>().ok()).sum::<Option<u64>>()
        };
        Duration::from_millis(
            10 * self.ids().into_iter().map(|node| ticks(node).expect("it runs")).sum::<u64>(),
        )
    }

    /// Panics if any node has exited by itself.
    pub fn assert_running(&mut self) {
        for (node, process) in &mut self.nodes {
            let ended = process.try_wait();
            assert!(ended.is_none(), "node {node} has ended by itself: {ended:?}");
        }
    }

    pub fn log(&self, node: u64) -> String {
        let bytes = std::fs::read(&self.entry(node).log).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Asserts that a stopped node's identity, log, hash chain and rows pass `okno verify`.
    pub fn assert_verified(&self, node: u64) {
        self.verified(node).unwrap_or_else(|problem| panic!("{problem}"));
    }

    /// Like [`Cluster::assert_verified`], but returns the output of `okno verify` as an error.
    pub fn verified(&self, node: u64) -> Result<(), String> {
        let data = &self.entry(node).data;
        let output = okno_of(Some(&self.binary), &["verify", "--dir", &data.to_string_lossy()]);
        let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        let problem = || format!("node {node} does not pass its check: {}{}", out.trim(), err.trim());
        output.status.success().then_some(()).ok_or_else(problem)
    }

    // ---- Callers ----

    pub fn identity(&self, kind: &str, id: &str) -> &Pair {
        self.file.identities.get(&format!("{kind}/{id}")).expect("an identity of the development cluster")
    }

    /// Returns a client with the given identity that calls any node.
    pub fn desk(&self, kind: &str, id: &str) -> Desk {
        Desk::connect(&self.file, self.identity(kind, id), self.file.nodes.iter())
    }

    /// Returns a client with the given identity that calls only one node.
    pub fn desk_at(&self, node: u64, kind: &str, id: &str) -> Desk {
        Desk::connect(&self.file, self.identity(kind, id), [self.entry(node)].into_iter())
    }

    /// Returns a client that uses a certificate issued by the test.
    pub fn desk_with(&self, pair: &Pair) -> Desk {
        Desk::connect(&self.file, pair, self.file.nodes.iter())
    }

    /// Returns a client for the officer of the quiet office, which the background load does not use.
    pub fn officer(&self) -> Desk {
        self.desk("operator", people::OFFICER)
    }

    pub fn admin(&self) -> Desk {
        self.desk("admin", "dev")
    }

    pub fn authority(&self, realm: &str) -> pki::Authority {
        pki::Authority::open(&self.file.authorities[realm])
    }

    // ---- State ----

    pub async fn status(&self, node: u64) -> Result<proto::GetStatusResponse, okno_client::CallError> {
        self.admin_at[&node].status().await
    }

    /// Waits until all running nodes are serving and agree on the leader. Returns the leader and its term.
    pub async fn wait_ready(&mut self) -> (u64, u64) {
        let running: Vec<u64> = self.nodes.keys().copied().collect();
        let until = Instant::now() + READY_WITHIN;
        loop {
            self.assert_running();
            let mut views = Vec::new();
            for node in &running {
                views.push((*node, self.status(*node).await));
            }
            let serving: Vec<(u64, u64)> = views
                .iter()
                .filter_map(|(_, status)| status.as_ref().ok())
                .filter(|status| status.phase() == proto::NodePhase::Serving && status.leader != 0)
                .map(|status| (status.leader, status.term))
                .collect();
            if serving.len() == running.len()
                && let Some(first) = serving.first()
                && running.contains(&first.0)
                && serving.iter().all(|view| view == first)
            {
                return *first;
            }
            assert!(Instant::now() < until, "the cluster was not ready within {READY_WITHIN:?}: {views:?}");
            tokio::time::sleep(POLL).await;
        }
    }

    /// Returns the leader reported by the running node with the highest term.
    pub async fn leader(&self) -> u64 {
        eventually("a leader", READY_WITHIN, async || {
            let mut best = (0, 0);
            for node in self.nodes.keys() {
                if let Ok(status) = self.status(*node).await
                    && status.leader != 0
                {
                    best = best.max((status.term, status.leader));
                }
            }
            if best.1 == 0 { Err("none is known") } else { Ok(best.1) }
        })
        .await
    }

    /// Returns a running node that is not the leader.
    pub async fn follower(&self) -> u64 {
        let leader = self.leader().await;
        *self.nodes.keys().find(|node| **node != leader).expect("more than one node runs")
    }

    /// Waits until a node has applied `index`, and returns its applied index.
    pub async fn wait_applied(&self, node: u64, index: u64) -> u64 {
        eventually(&format!("node {node} at index {index}"), CATCH_UP_WITHIN, async || {
            match self.status(node).await {
                Ok(status)
                    if status.applied_index >= index && status.phase() == proto::NodePhase::Serving =>
                {
                    Ok(status.applied_index)
                }
                Ok(status) => Err(format!("{:?} at {}", status.phase(), status.applied_index)),
                Err(error) => Err(error.to_string()),
            }
        })
        .await
    }

    /// Loads the shipped catalogue and a small directory.
    pub async fn fill(&self) {
        self.fill_with(&shipped_catalogue()).await;
    }

    /// Loads the given catalogue and a small directory.
    pub async fn fill_with(&self, catalogue: &[proto::CatalogueFile]) {
        let admin = self.admin();
        // The shipped services need the feature level that a new cluster reaches in its first second.
        let loaded = eventually("the level of the catalogue", READY_WITHIN, async || {
            match admin.load_catalogue(catalogue).await {
                Err(error) if error.reason() == "FEATURE_LEVEL_LOW" => Err(error),
                loaded => Ok(loaded),
            }
        });
        loaded.await.expect("the catalogue loads");
        for office in people::offices() {
            let request = proto::PutOfficeRequest { meta: None, office: Some(office) };
            admin.call(request).await.expect("an office is taken");
        }
        for window in people::windows() {
            let request = proto::PutWindowRequest { meta: None, window: Some(window) };
            admin.call(request).await.expect("a window is taken");
        }
        for person in people::people() {
            let request = proto::PutPersonRequest { meta: None, person: Some(person) };
            admin.call(request).await.expect("a person is taken");
        }
    }

    /// Commits a marker and asserts that all running nodes have the same row digest, and the same chain hash
    /// at a common index.
    pub async fn assert_alike(&self) {
        let running = self.running();
        self.alike(&running).await.unwrap_or_else(|difference| panic!("{difference}"));
    }

    /// Like [`Cluster::assert_alike`], but for the given nodes. Returns a summary, or the difference as an
    /// error.
    pub async fn alike(&self, nodes: &[u64]) -> Result<String, String> {
        let placed = self.admin().call(proto::PlaceMarkerRequest { meta: None }).await;
        let marker = placed.map_err(|error| format!("no marker: {error}"))?.marker_index;
        let digests = in_time("a digest of every node", CATCH_UP_WITHIN, async || {
            let mut own = BTreeMap::new();
            for node in nodes {
                let response =
                    self.admin_at[node].call(proto::GetDigestsRequest {}).await.map_err(|e| e.to_string())?;
                let of_node =
                    response.members.into_iter().find(|m| m.node_id == *node && m.marker_index == marker);
                own.insert(*node, of_node.ok_or_else(|| format!("node {node} has none yet"))?.digest);
            }
            Ok::<_, String>(own)
        })
        .await?;
        let first = digests.values().next().ok_or("no node runs")?;
        if first.is_empty() || digests.values().any(|digest| digest != first) {
            return Err(format!("digests at index {marker} differ: {digests:?}"));
        }
        let heads = in_time("hash chains at a common index", CATCH_UP_WITHIN, async || {
            let mut heads = BTreeMap::new();
            for node in nodes {
                let status = self.status(*node).await.map_err(|error| error.to_string())?;
                heads.insert(*node, (status.applied_index, status.chain));
            }
            let index = heads.values().next().map(|(index, _)| *index);
            if heads.values().any(|(other, _)| Some(*other) != index) {
                return Err(format!("{heads:?}"));
            }
            Ok(heads)
        })
        .await?;
        let (index, chain) = heads.values().next().ok_or("no node runs")?;
        if heads.values().any(|(_, other)| other != chain) {
            return Err(format!("hash chains at {index} differ: {heads:?}"));
        }
        Ok(format!("{} nodes alike: rows at {marker}, chain at {index}", nodes.len()))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for node in self.ids() {
                let text = self.log(node);
                let lines: Vec<&str> = text.lines().collect();
                let tail = lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join("\n");
                eprintln!("---- the end of node {node}'s log ----\n{tail}");
            }
            if let Some(folder) = std::env::var_os("TEST_LOGS") {
                let kept = Path::new(&folder).join(self.scratch().file_name().unwrap_or_default());
                // RocksDB's write-ahead logs have numbers for names.
                let copy = r#"mkdir -p "$0" && find . -name '[a-z]*.log' -exec cp --parents -t "$0" {} +"#;
                match Command::new("sh").args(["-c", copy]).arg(&kept).current_dir(self.scratch()).status() {
                    Ok(status) if status.success() => eprintln!("The logs are kept in {}", kept.display()),
                    failed => eprintln!("Not all logs were copied to {}: {failed:?}", kept.display()),
                }
            }
        }
        // Kill the nodes before their directory is deleted.
        self.nodes.clear();
    }
}

/// Returns the files of the catalogue that this repository ships, with provisional calendars up to next year.
pub fn shipped_catalogue() -> Vec<proto::CatalogueFile> {
    let file =
        |(path, text): &(&str, &str)| proto::CatalogueFile { path: (*path).into(), text: (*text).into() };
    let mut files = catalogue::FILES.iter().map(file).collect();
    okno_client::trial_calendars::extend(&mut files, people::today().year());
    files
}

mod catalogue {
    include!(concat!(env!("OUT_DIR"), "/catalogue.rs"));
}

/// Sends a signal to a child process that has not been waited for yet.
pub fn signal_process(child: &Child, number: i32) {
    let id = libc::pid_t::try_from(child.id()).expect("process ids are small");
    let outcome = process::send(id, number);
    assert!(outcome.is_ok(), "signal {number} to process {id}: {outcome:?}");
}
