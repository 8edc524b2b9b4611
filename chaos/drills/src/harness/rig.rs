//! A test rig for the state systems next to a cluster: a trial certificate authority, and the signer, the
//! emulator `okno-state` and the connector `okno-smev` as separate processes, with the shipped modules
//! installed. `docs/client-developer/emulator.md` describes the emulator's responses and control commands.

use crate::harness::cluster::{Cluster, READY_WITHIN, bare, binary_path, sibling};
use crate::harness::plan::{self, path_value};
use crate::harness::process::Process;
use crate::harness::{channel, eventually, http, queue};
use okno_client::v1 as proto;
use serde_json::Value;
use std::fs::File;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

/// The name of the channel that all shipped modules use, and of its connector.
pub const CHANNEL: &str = "smev";
/// The timeout for a request's round trip on a busy host, including a leader change.
pub const ANSWERED_WITHIN: Duration = Duration::from_secs(90);
/// Okno's `client_id` in the emulator's ESIA.
pub const ESIA_CLIENT: &str = "OKNO";
/// The delay after which the emulator redelivers an unacknowledged message.
const REDELIVER_MS: &str = "4000";
const PROGRAMS: [&str; 3] = ["okno-signer", "okno-state", "okno-smev"];
/// The folder for certificates of SMEV that a test adds.
const PINNED: &str = "pinned";
const LOG_LINES_SHOWN: usize = 30;

/// Returns the directory of the shipped modules: `OKNO_MODULES` if set, otherwise the one that the package
/// installs with these programs, otherwise the one in the source tree.
pub fn modules() -> PathBuf {
    let packaged = binary_path("../share/okno/modules");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../ops/modules");
    let shipped = || if packaged.is_dir() { packaged } else { source };
    std::env::var_os("OKNO_MODULES").map_or_else(shipped, PathBuf::from)
}

/// Returns a message if a program or the modules that the rig needs are missing.
pub fn missing() -> Option<String> {
    let needed = PROGRAMS.map(binary_path).into_iter().chain([modules()]);
    needed.into_iter().find(|path| !path.exists()).map(|path| format!("{} is not there", path.display()))
}

pub struct Rig {
    /// The rig's directory, with the trial authority (`ca.pem`, `NAME.key`, `NAME.pem`), `signer.toml`,
    /// `signer.sock` and the three logs.
    pub keys: PathBuf,
    /// The emulator's SOAP, ESIA and control endpoint.
    pub http: SocketAddr,
    pub ftp: SocketAddr,
    /// The connector's settings. A change takes effect at its next start.
    pub settings: toml::Table,
    connector: Option<Process>,
    signer: Option<Process>,
    emulator: Process,
}

impl Rig {
    /// Starts a cluster with fixtures at the newest feature level, and a rig connected to it.
    pub async fn start(nodes: usize) -> (Cluster, Self) {
        let mut cluster = Cluster::prepare(nodes);
        let mut rig = Self::prepare(&cluster, &[]).await;
        cluster.start_all();
        cluster.wait_ready().await;
        cluster.fill().await;
        rig.connect(&cluster).await;
        (cluster, rig)
    }

    /// Starts the signer and the emulator (with extra `flags`), and adds the signer to the nodes' settings.
    /// The nodes must not be running yet. [`Rig::connect`] completes the setup.
    pub async fn prepare(cluster: &Cluster, flags: &[&str]) -> Self {
        let keys = cluster.scratch().join("state");
        let made = bare(&sibling("okno-signer")).args(["trial", "--dir"]).arg(&keys).output();
        let made = made.expect("okno-signer can be started");
        assert!(made.status.success(), "okno-signer trial: {}", String::from_utf8_lossy(&made.stderr));
        std::fs::create_dir_all(keys.join(PINNED)).expect("the folder is writable");
        let own = [
            "--keys",
            ".",
            "--listen",
            "127.0.0.1:0",
            "--ready",
            "state.json",
            "--redeliver-ms",
            REDELIVER_MS,
        ];
        let emulator = launch(&keys, "okno-state", &[&own, flags].concat());
        let (http, ftp) = eventually("the emulator's addresses", READY_WITHIN, async || {
            let line = std::fs::read(keys.join("state.json")).unwrap_or_default();
            let line: Value = serde_json::from_slice(&line).unwrap_or_default();
            let address = |name: &str| line[name].as_str()?.parse::<SocketAddr>().ok();
            address("http").zip(address("ftp")).ok_or_else(|| log(&keys, "okno-state"))
        })
        .await;
        for node in &cluster.file.nodes {
            let section = toml::Table::from_iter([
                ("socket".to_owned(), path_value(&keys.join("signer.sock"))),
                ("result_key".to_owned(), "system".into()),
            ]);
            plan::edit(node, |table| drop(table.insert("signer".into(), section.into())));
        }
        let settings = settings(cluster, http, ftp);
        let mut rig = Self { keys, http, ftp, settings, connector: None, signer: None, emulator };
        rig.start_signer().await;
        rig
    }

    /// Installs the modules and starts the connector. The cluster must be serving and have its catalogue.
    pub async fn connect(&mut self, cluster: &Cluster) {
        install(cluster).await;
        self.start_connector();
    }

    /// Adds a trial certificate to those by which SMEV may sign. A running connector reads it within seconds.
    pub fn pin(&self, name: &str) {
        let pinned = self.keys.join(PINNED);
        std::fs::copy(self.keys.join(format!("{name}.pem")), pinned.join(".new"))
            .expect("the certificate exists");
        std::fs::rename(pinned.join(".new"), pinned.join(name)).expect("the folder is writable");
    }

    /// Sets one of the connector's settings.
    pub fn set(&mut self, section: &str, key: &str, value: impl Into<toml::Value>) {
        let section = self.settings.entry(section).or_insert_with(|| toml::Table::new().into());
        section.as_table_mut().expect("a section is a table").insert(key.into(), value.into());
    }

    pub fn start_connector(&mut self) {
        assert!(self.connector.is_none(), "the connector runs already");
        std::fs::write(self.keys.join("smev.toml"), self.settings.to_string())
            .expect("the folder is writable");
        self.connector = Some(launch(&self.keys, "okno-smev", &["--config", "smev.toml"]));
    }

    /// Kills the connector with SIGKILL and waits for it to exit.
    pub fn kill_connector(&mut self) {
        drop(self.connector.take().expect("the connector runs"));
    }

    /// Returns the connector's process if it is running.
    pub fn connector(&mut self) -> Option<&mut Process> {
        self.connector.as_mut().and_then(|process| process.try_wait().is_none().then_some(process))
    }

    /// Returns the process ids of the emulator and, if it was started, of the connector.
    pub fn exchange_pids(&self) -> Vec<u32> {
        self.connector.iter().chain([&self.emulator]).map(Process::id).collect()
    }

    /// Starts the signer and waits until it accepts connections.
    pub async fn start_signer(&mut self) {
        assert!(self.signer.is_none(), "the signer runs already");
        self.signer = Some(launch(&self.keys, "okno-signer", &["--config", "signer.toml"]));
        eventually("the signer's socket", READY_WITHIN, async || {
            tokio::net::UnixStream::connect(self.socket()).await.map_err(|_| self.log("okno-signer"))
        })
        .await;
    }

    /// Kills the signer with SIGKILL and waits for it to exit.
    pub fn kill_signer(&mut self) {
        drop(self.signer.take().expect("the signer runs"));
    }

    /// Sends a signal to the signer, for example SIGSTOP to make it hang.
    pub fn signal_signer(&self, number: i32) {
        self.signer.as_ref().expect("the signer runs").signal(number);
    }

    pub fn socket(&self) -> PathBuf {
        self.keys.join("signer.sock")
    }

    /// Returns the log of `okno-signer`, `okno-state` or `okno-smev`.
    pub fn log(&self, program: &str) -> String {
        log(&self.keys, program)
    }

    /// Sends a control command to the emulator, such as `json!({"do": "lie", "lie": "changed-body"})`. If the
    /// command makes the emulator send Okno a request, the response contains its `id`.
    pub async fn order(&self, order: Value) -> Value {
        let answer = json(http::post(self.http, "/control", &order.to_string()).await);
        assert!(answer["error"].is_null(), "{order}: {answer}");
        answer
    }

    /// Returns the emulator's counters: `requests`, `responses`, `accepted`, `rejected`, `waiting`,
    /// `unacknowledged`, `held`, `orders` and others.
    pub async fn counts(&self) -> Value {
        json(http::get(self.http, "/control").await)
    }

    /// Returns the calls that the emulator received, oldest first, with `operation`, `id`, `root`, `xml`,
    /// `test`, `files`, and `fault` if refused.
    pub async fn received(&self) -> Vec<Value> {
        self.list("/control/received").await
    }

    /// Returns the messages that the emulator delivered, oldest first, with `id`, `original`, `lie` and
    /// `accepted`.
    pub async fn delivered(&self) -> Vec<Value> {
        self.list("/control/delivered").await
    }

    async fn list(&self, path: &str) -> Vec<Value> {
        serde_json::from_value(json(http::get(self.http, path).await)).expect("a list")
    }

    /// Waits until the named counter is at least `least`.
    pub async fn counted(&self, name: &str, least: u64) {
        eventually(&format!("{least} {name} at the emulator"), ANSWERED_WITHIN, async || {
            let counts = self.counts().await;
            if counts[name].as_u64().expect("a count") >= least { Ok(()) } else { Err(counts.to_string()) }
        })
        .await;
    }

    /// Waits until all control commands are used up and every message that is not held is delivered and
    /// acknowledged.
    pub async fn drained(&self) {
        eventually("empty queues at the emulator", ANSWERED_WITHIN, async || {
            let counts = self.counts().await;
            let empty = ["waiting", "unacknowledged", "orders"].iter().all(|name| counts[name] == 0);
            if empty { Ok(()) } else { Err(counts.to_string()) }
        })
        .await;
    }
}

impl Drop for Rig {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for program in PROGRAMS {
                let text = self.log(program);
                let lines: Vec<&str> = text.lines().collect();
                let tail = lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join("\n");
                eprintln!("---- the end of {program}'s log ----\n{tail}");
            }
        }
    }
}

/// Waits for the newest feature level, then installs the channel and every shipped module.
pub async fn install(cluster: &Cluster) {
    queue::wait_level(cluster).await;
    let folders = std::fs::read_dir(modules()).expect("the shipped modules are there");
    let mut files: Vec<PathBuf> = folders.flatten().map(|entry| entry.path().join("module.toml")).collect();
    files.retain(|file| file.is_file());
    files.sort();
    let admin = cluster.admin();
    for file in [modules().join("smev.toml")].into_iter().chain(files) {
        let text = std::fs::read_to_string(&file).expect("a module's file is readable");
        let request = proto::InstallModuleRequest { path: "module.toml".into(), text, ..Default::default() };
        admin.call(request).await.unwrap_or_else(|error| panic!("{}: {error:?}", file.display()));
    }
}

fn settings(cluster: &Cluster, http: SocketAddr, ftp: SocketAddr) -> toml::Table {
    let pair = channel::certificate(cluster, CHANNEL);
    let endpoints: Vec<String> = cluster.file.nodes.iter().map(|node| node.clients.to_string()).collect();
    let [ca, cert, key, modules] =
        [&cluster.file.authorities["clients"].certificate, &pair.certificate, &pair.key, &modules()]
            .map(|path| path_value(path));
    let name = &cluster.file.cluster;
    // List the foreign, expired and revoked certificates as SMEV's too, so that only their chain, dates or
    // revocation can cause their rejection.
    let text = format!(
        r#"format = 1
[okno]
endpoints = {endpoints:?}
cluster = "{name}"
ca = {ca}
cert = {cert}
key = {key}
[connector]
channel = "{CHANNEL}"
instance = "rig"
[signer]
socket = "signer.sock"
key = "system"
[kinds]
modules = {modules}
without_schemas = true
[smev]
url = "http://{http}/smev/v1.3/ws"
certificates = ["smev.pem", "foreign.pem", "expired.pem", "revoked.pem", "{PINNED}"]
poll_ms = 100
pollers = 32
answers_a_second = 250
calls_a_second = 100000
requests_a_second = 100000
lease_ms = 3000
[ftp]
address = "{ftp}"
"#
    );
    text.parse().expect("the connector's file is TOML")
}

fn launch(folder: &Path, program: &str, arguments: &[&str]) -> Process {
    let log = File::options().create(true).append(true).open(folder.join(format!("{program}.log")));
    let log = log.expect("the log opens");
    let mut command = bare(&std::path::absolute(sibling(program)).expect("a program has a path"));
    command.current_dir(folder).args(arguments).stdin(Stdio::null());
    command.stdout(log.try_clone().expect("the log can be shared")).stderr(log);
    Process::start(command, program).unwrap_or_else(|error| panic!("{program} does not start: {error}"))
}

fn log(folder: &Path, program: &str) -> String {
    String::from_utf8_lossy(&std::fs::read(folder.join(format!("{program}.log"))).unwrap_or_default())
        .into_owned()
}

fn json(response: Result<String, okno_http::Error>) -> Value {
    let body = response.expect("the emulator answers");
    serde_json::from_str(&body).unwrap_or_else(|error| panic!("the emulator's answer is no JSON: {error}"))
}
