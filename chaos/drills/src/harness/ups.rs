//! Scriptable uninterruptible power supplies (UPS): Debian's `upsd` with `dummy-ups` drivers, on a private
//! loopback port with private settings.
//!
//! Invariants:
//! - The processes are killed on drop and on interruption.
//! - The system's own NUT (Network UPS Tools) installation is not touched.

use crate::harness::cluster::Cluster;
use crate::harness::process::{self, Process};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant, SystemTime};
use tempfile::TempDir;

/// The directories where Debian, `make setup-test` and RED OS install the programs. `/usr/sbin` comes last, because
/// Debian's `upsd` there is a script that checks whether the service is enabled.
const PROGRAMS: [&str; 3] = ["/lib/nut", "/usr/local/lib/nut", "/usr/sbin"];
/// The timeout for the drivers and the server to start, with a margin for a busy host.
const STARTS_WITHIN: Duration = Duration::from_secs(20);
/// The driver silence after which `upsd` reports its data as stale.
const STALE_AFTER_S: u32 = 3;

/// Returns a message if NUT is not installed.
pub fn missing() -> Option<String> {
    let absent = ["upsd", "dummy-ups"].iter().any(|name| program(name).is_none());
    absent.then(|| "not installed: nut-server (make setup-drills)".to_owned())
}

fn program(name: &str) -> Option<PathBuf> {
    PROGRAMS.iter().map(|folder| Path::new(folder).join(name)).find(|path| path.is_file())
}

/// A running `upsd` server and its dummy supplies.
pub struct Supplies {
    server: Option<Process>,
    drivers: BTreeMap<String, Process>,
    port: u16,
    folder: TempDir,
}

impl Supplies {
    /// Starts supplies with these names, all on mains. Panics with the package name if NUT is not installed.
    pub async fn start(names: &[&str]) -> Self {
        if let Some(why) = missing() {
            panic!("{why}");
        }
        let folder = tempfile::Builder::new().prefix("okno-ups-").tempdir().expect("a temporary folder");
        // Restrict the sockets and settings to this user.
        std::fs::set_permissions(folder.path(), std::fs::Permissions::from_mode(0o700))
            .expect("our own folder");
        let port = {
            let free = TcpListener::bind("127.0.0.1:0").expect("a loopback port");
            free.local_addr().expect("bound").port()
        };
        let path = |name: &str| folder.path().join(name);
        let mut drivers = String::from("pollinterval = 1\n");
        for name in names {
            let file = path(&format!("{name}.dev"));
            drivers +=
                &format!("[{name}]\ndriver = dummy-ups\nmode = dummy-once\nport = {}\n", file.display());
        }
        let shown = folder.path().display();
        let server = format!("LISTEN 127.0.0.1 {port}\nMAXAGE {STALE_AFTER_S}\nSTATEPATH {shown}\n");
        let users = "[okno]\npassword = secret\nupsmon secondary\n";
        for (name, text) in [("ups.conf", drivers.as_str()), ("upsd.conf", &server), ("upsd.users", users)] {
            std::fs::write(path(name), text).expect("our own folder");
        }
        let mut supplies = Self { server: None, drivers: BTreeMap::new(), port, folder };
        for name in names {
            supplies.set_status(name, "OL", 100, 1_800);
            supplies.start_driver(name);
        }
        // The server connects only to drivers whose sockets exist.
        let until = Instant::now() + STARTS_WITHIN;
        while !names.iter().all(|name| supplies.path(&format!("dummy-ups-{name}")).exists()) {
            assert!(Instant::now() < until, "dummy-ups did not start: {}", supplies.log());
            tokio::time::sleep(crate::harness::POLL).await;
        }
        supplies.start_server();
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            assert!(Instant::now() < until, "upsd did not start: {}", supplies.log());
            tokio::time::sleep(crate::harness::POLL).await;
        }
        supplies
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    fn launch(&self, name: &str, arguments: &[&str]) -> Process {
        let log = File::options().create(true).append(true).open(self.path("log"));
        let log = log.expect("our own folder");
        let errors = log.try_clone().expect("the log can be shared");
        let mut command = Command::new(program(name).expect("looked for before"));
        for name in ["NUT_CONFPATH", "NUT_STATEPATH", "NUT_ALTPIDPATH"] {
            command.env(name, self.folder.path());
        }
        let user = crate::tools::run("id", ["-un"]);
        command.args(arguments).args(["-u", user.trim(), "-F"]);
        command.stdin(Stdio::null()).stdout(log).stderr(errors);
        Process::start(command, name).expect("looked for before")
    }

    fn start_driver(&mut self, name: &str) {
        let driver = self.launch("dummy-ups", &["-a", name]);
        self.drivers.insert(name.to_owned(), driver);
    }

    pub fn start_server(&mut self) {
        self.server = Some(self.launch("upsd", &[]));
    }

    /// Sets the status that a supply reports. Its driver polls every second.
    pub fn set_status(&self, name: &str, status: &str, charge: i32, runtime_s: i32) {
        let text = format!("ups.status: {status}\nbattery.charge: {charge}\nbattery.runtime: {runtime_s}\n");
        let (new, file) = (self.path(&format!("{name}.new")), self.path(&format!("{name}.dev")));
        std::fs::write(&new, text).expect("our own folder");
        // The driver detects changes by modification time in whole seconds, so each change needs a later
        // second.
        let now = SystemTime::now();
        let before = file.metadata().and_then(|before| before.modified());
        let at = before.map_or(now, |before| now.max(before + Duration::from_secs(1)));
        let timed = File::options().write(true).open(&new).and_then(|new| new.set_modified(at));
        timed.expect("our own folder");
        std::fs::rename(new, file).expect("our own folder");
    }

    /// Sends a NUT protocol query to `upsd` and returns the first line of the response.
    pub fn query(&self, request: &str) -> String {
        let exchange = || {
            let mut server = TcpStream::connect(("127.0.0.1", self.port))?;
            writeln!(server, "{request}")?;
            let mut line = String::new();
            BufReader::new(server).read_line(&mut line)?;
            Ok(line.trim_end().to_owned())
        };
        exchange().unwrap_or_else(|error: std::io::Error| error.to_string())
    }

    /// Pauses a supply's driver, so that `upsd` reports its data as stale.
    pub fn silence(&self, name: &str) {
        self.drivers[name].signal(libc::SIGSTOP);
    }

    pub fn wake(&self, name: &str) {
        self.drivers[name].signal(libc::SIGCONT);
    }

    /// Kills `upsd`.
    pub fn stop_server(&mut self) {
        drop(self.server.take());
    }

    /// Returns a supply's name in the format of a node's settings.
    pub fn address(&self, name: &str) -> String {
        format!("{name}@127.0.0.1:{}", self.port)
    }

    /// Configures a node to monitor these supplies, logged in as a NUT secondary.
    pub fn feed(&self, cluster: &Cluster, node: u64, names: &[&str]) {
        let password = self.path("password");
        std::fs::write(&password, "secret\n").expect("our own folder");
        let password = password.to_str().expect("temporary folders have plain names").to_owned();
        let tables = names.iter().map(|name| {
            let mut table = toml::Table::new();
            table.insert("name".into(), self.address(name).into());
            table.insert("user".into(), "okno".into());
            table.insert("password_file".into(), password.clone().into());
            toml::Value::Table(table)
        });
        cluster.set_of(node, "power", "ups", toml::Value::Array(tables.collect()));
    }
}

impl Drop for Supplies {
    fn drop(&mut self) {
        // SIGKILL also kills a paused driver.
        for driver in self.drivers.values_mut() {
            driver.kill();
        }
    }
}

/// Stops one thread of a process at its next system call, by pausing a tracer attached to it. The thread
/// resumes on drop.
pub struct HeldThread {
    tracer: Process,
}

impl HeldThread {
    /// Holds the named thread. This needs `strace` and permission to trace the process.
    pub async fn hold(process_id: u32, thread: &str) -> Self {
        let thread = crate::trace::thread(process_id, thread);
        let mut command = Command::new("strace");
        command.args(["-o", "/dev/null", "-p", &thread.to_string()]);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let tracer = process::Process::start(command, "strace").expect("strace can be started");
        let traced = async || {
            let status = std::fs::read_to_string(format!("/proc/{process_id}/task/{thread}/status"));
            let status = status.map_err(|error| error.to_string())?;
            let by = status.lines().find_map(|line| line.strip_prefix("TracerPid:")).unwrap_or("0").trim();
            if by == tracer.id().to_string() { Ok(()) } else { Err(format!("traced by {by}")) }
        };
        crate::harness::eventually("strace attaches", STARTS_WITHIN, traced).await;
        tracer.signal(libc::SIGSTOP);
        Self { tracer }
    }
}

impl Drop for HeldThread {
    fn drop(&mut self) {
        // The kernel detaches the thread when its tracer dies.
        self.tracer.kill();
    }
}
