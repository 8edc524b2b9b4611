//! The child processes of `okno dev` and their logs.
//!
//! Invariants:
//!
//! - A node has at most one running process.
//! - Every child dies with this process, however it exits. A child is killed on drop, or by the kernel's
//!   parent-death signal if this process is killed.
//! - Children are signalled only by their own process id.

use anyhow::{Context, Result, bail};
use std::{
    ffi::OsString,
    fs::File,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    time::Duration,
};
use tokio::process::{Child, Command};

/// How long a node may take to hand over leadership, drain and flush after SIGTERM before it is killed.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(15);

/// One node of the development cluster, running or not.
pub struct NodeProcess {
    pub id: u64,
    binary: PathBuf,
    arguments: Vec<OsString>,
    log: PathBuf,
    child: Option<Child>,
}

impl NodeProcess {
    pub fn new(id: u64, binary: &Path, settings: &Path, log: &Path) -> Self {
        Self { id, ..Self::program(binary, vec!["serve".into(), "--config".into(), settings.into()], log) }
    }

    /// Creates a handle for a helper program that is managed like a node. Its `id` is 0.
    pub fn program(binary: &Path, arguments: Vec<OsString>, log: &Path) -> Self {
        Self { id: 0, binary: binary.to_owned(), arguments, log: log.to_owned(), child: None }
    }

    /// Starts the process, appending its output to its log file.
    pub fn start(&mut self) -> Result<()> {
        if self.child.is_some() {
            bail!("node {} is running already", self.id);
        }
        let log = File::options()
            .create(true)
            .append(true)
            .open(&self.log)
            .with_context(|| format!("opening the log {}", self.log.display()))?;
        let errors = log.try_clone().context("sharing a log file")?;
        let mut command = Command::new(&self.binary);
        // A setting in the developer's environment would override the settings file of every node.
        for name in settings_env_vars() {
            command.env_remove(name);
        }
        command.args(&self.arguments).stdin(Stdio::null()).stdout(log).stderr(errors).kill_on_drop(true);
        let command = die_with_parent(&mut command);
        let child = command.spawn().with_context(|| format!("starting {}", self.binary.display()))?;
        self.child = Some(child);
        Ok(())
    }

    /// Returns the process id while the process runs.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().and_then(Child::id)
    }

    pub fn is_started(&self) -> bool {
        self.child.is_some()
    }

    /// Returns the exit status if the process has exited by itself since it was started.
    pub fn exit_status(&mut self) -> Result<Option<ExitStatus>> {
        match &mut self.child {
            None => Ok(None),
            Some(child) => child.try_wait().with_context(|| format!("asking after node {}", self.id)),
        }
    }

    /// Kills the process with SIGKILL, and waits until it is gone.
    pub async fn kill(&mut self) -> Result<()> {
        let Some(mut child) = self.child.take() else { return Ok(()) };
        child.kill().await.with_context(|| format!("killing node {}", self.id))
    }

    /// Sends SIGTERM, followed by SIGKILL after [`STOP_TIMEOUT`]. Returns the exit status, or `None` if the
    /// process had to be killed or was not running.
    pub async fn stop(&mut self) -> Result<Option<ExitStatus>> {
        let Some(mut child) = self.child.take() else { return Ok(None) };
        if let Some(pid) = child.id() {
            terminate(pid);
        }
        match tokio::time::timeout(STOP_TIMEOUT, child.wait()).await {
            Ok(status) => Ok(Some(status.with_context(|| format!("waiting for node {}", self.id))?)),
            Err(_) => {
                child.kill().await.with_context(|| format!("killing node {}", self.id))?;
                Ok(None)
            }
        }
    }

    /// Returns the last lines of the log, which help to diagnose a failed start.
    pub fn log_tail(&self, lines: usize) -> String {
        let text = std::fs::read(&self.log).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        let text = text.unwrap_or_default();
        let all: Vec<&str> = text.lines().collect();
        all[all.len().saturating_sub(lines)..].join("\n")
    }

    pub fn log_path(&self) -> &Path {
        &self.log
    }
}

/// Returns the names of the environment variables that a node would read as settings.
pub fn settings_env_vars() -> Vec<OsString> {
    let names = std::env::vars_os().map(|(name, _)| name);
    names.filter(|name| name.to_string_lossy().starts_with(okno_settings::ENV_PREFIX)).collect()
}

/// Makes the kernel kill the child when the spawning thread exits. `okno dev` spawns all children from its
/// main thread (its runtime is single-threaded), which exits only with the process.
#[cfg(target_os = "linux")]
#[allow(unsafe_code)]
fn die_with_parent(command: &mut Command) -> &mut Command {
    let parent = std::process::id();
    // SAFETY: between fork and exec only prctl and getppid are called, both async-signal-safe, and nothing is
    // allocated: the error values are made of plain numbers.
    unsafe {
        command.pre_exec(move || {
            if libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) != 0 {
                return Err(std::io::Error::last_os_error());
            }
            // The parent may have died before the call above took effect.
            if u32::try_from(libc::getppid()) != Ok(parent) {
                return Err(std::io::Error::from_raw_os_error(libc::ESRCH));
            }
            Ok(())
        })
    }
}

#[cfg(not(target_os = "linux"))]
fn die_with_parent(command: &mut Command) -> &mut Command {
    command
}

#[allow(unsafe_code)]
fn terminate(pid: u32) {
    let Ok(pid) = libc::pid_t::try_from(pid) else { return };
    // SAFETY: kill(2) does not access our memory. The caller holds the handle of this unreaped child, so its
    // id cannot have been reused.
    unsafe {
        libc::kill(pid, libc::SIGTERM);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a shell script that replaces `okno serve`. A separate process writes the file. Otherwise
    /// a child forked by a concurrent test could inherit it open for writing, and running it would fail with
    /// "text file busy".
    fn script(directory: &Path, body: &str) -> PathBuf {
        let path = directory.join("node.sh");
        let written = std::process::Command::new("/bin/sh")
            .args(["-c", "printf '#!/bin/sh\\n%s\\n' \"$1\" >\"$0\" && chmod 755 \"$0\""])
            .args([path.as_os_str(), body.as_ref()])
            .status();
        assert!(written.unwrap().success());
        path
    }

    async fn wait_for_log(node: &NodeProcess, text: &str) {
        let deadline = tokio::time::Instant::now() + Duration::from_secs(10);
        while !node.log_tail(10).contains(text) {
            assert!(
                tokio::time::Instant::now() < deadline,
                "the log never said {text:?}: {}",
                node.log_tail(10)
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    #[tokio::test]
    async fn a_node_is_stopped_by_sigterm_and_its_log_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let binary = script(
            directory.path(),
            "trap 'echo bye; exit 0' TERM\necho \"$@\"\nwhile :; do sleep 0.02; done",
        );
        let mut node = NodeProcess::new(1, &binary, Path::new("a.toml"), &directory.path().join("node.log"));
        node.start().unwrap();
        assert!(node.start().is_err(), "a node runs at most once");
        wait_for_log(&node, "serve --config a.toml").await;
        let status = node.stop().await.unwrap().expect("it was not killed");
        assert!(status.success());
        assert!(node.log_tail(1).contains("bye"));
        assert!(!node.is_started());
    }

    #[tokio::test]
    async fn a_killed_node_is_gone_and_can_be_started_again() {
        let directory = tempfile::tempdir().unwrap();
        let binary = script(directory.path(), "echo started; exec sleep 600");
        let mut node = NodeProcess::new(2, &binary, Path::new("a.toml"), &directory.path().join("node.log"));
        node.start().unwrap();
        let pid = node.pid().unwrap();
        wait_for_log(&node, "started").await;
        node.kill().await.unwrap();
        assert!(!Path::new(&format!("/proc/{pid}")).exists() || cfg!(not(target_os = "linux")));
        node.start().unwrap();
        assert_ne!(node.pid().unwrap(), pid);
        node.kill().await.unwrap();
    }

    #[tokio::test]
    async fn a_node_that_ends_by_itself_is_noticed() {
        let directory = tempfile::tempdir().unwrap();
        let binary = script(directory.path(), "echo no >&2; exit 1");
        let mut node = NodeProcess::new(3, &binary, Path::new("a.toml"), &directory.path().join("node.log"));
        node.start().unwrap();
        let deadline = tokio::time::Instant::now() + Duration::from_secs(10);
        let status = loop {
            if let Some(status) = node.exit_status().unwrap() {
                break status;
            }
            assert!(tokio::time::Instant::now() < deadline);
            tokio::time::sleep(Duration::from_millis(5)).await;
        };
        assert_eq!(status.code(), Some(1));
        assert_eq!(node.log_tail(5), "no");
    }
}
