//! Uses `strace` fault injection to make system calls fail, stall or kill the process.
//!
//! strace attaches only to the relevant threads of a running process. Only the raft thread syncs the log and
//! `identity`, and untraced threads run at full speed.
//!
//! Invariants:
//! - The tracer detaches and exits on drop, and also if the drill is interrupted.
//! - Whether a fault occurred is determined from strace's own output.

use crate::cleanup::{self, Guard};
use crate::harness::process;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// The name of the thread that syncs the log and `identity`.
pub const RAFT_THREAD: &str = "okno-raft";
const ATTACHED_WITHIN: Duration = Duration::from_secs(10);
/// The system calls that make a write durable.
pub const SYNCS: &str = "fdatasync,fsync";

/// The threads to trace.
#[derive(Debug, Clone, Copy)]
pub enum Threads<'a> {
    Named(&'a str),
    All,
}

/// The fault to inject into a system call.
#[derive(Debug, Clone, Copy)]
pub enum Tamper {
    /// Fails `times` calls with EIO without executing them, starting with call number `first`.
    Eio { first: u32, times: u32 },
    /// Delays the start of every call by this duration.
    Delay(Duration),
    /// Kills the process at call number `at`, before the call executes.
    Kill { at: u32 },
}

/// A running strace process.
pub struct Tracer {
    child: Option<Child>,
    record: PathBuf,
    guard: Option<Guard>,
}

impl Tracer {
    /// Starts injecting faults into a running process, writing the trace to the new file `record`. Returns
    /// once strace has attached, and panics if it does not.
    pub async fn attach(
        process: u32,
        threads: Threads<'_>,
        calls: &str,
        tamper: Tamper,
        record: &Path,
    ) -> Self {
        let what = match tamper {
            Tamper::Eio { first, times } => format!("error=EIO:when={first}..{}", first + times - 1),
            Tamper::Delay(time) => format!("delay_enter={}", time.as_micros()),
            Tamper::Kill { at } => format!("signal=KILL:when={at}"),
        };
        let messages = record.with_extension("messages");
        let errors = std::fs::File::create(&messages).expect("the drill's folder is writable");
        let mut command = Command::new("strace");
        command.arg("-o").arg(record).args(["-e", &format!("trace={calls}")]);
        command.args(["-e", &format!("inject={calls}:{what}")]);
        match threads {
            Threads::Named(name) => {
                command.args(["-p", &thread(process, name).to_string()]);
            }
            Threads::All => {
                command.args(["-f", "-p", &process.to_string()]);
            }
        }
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(errors);
        let child = command.spawn().expect("strace was looked for before");
        let guard = cleanup::register("a tracer", {
            let id = process_id(&child);
            move || {
                // Whether the tracer is killed now or has already exited, the traced threads are detached and
                // continue.
                let _ = process::send(id, libc::SIGKILL);
            }
        });
        let mut tracer = Self { child: Some(child), record: record.to_owned(), guard: Some(guard) };
        let until = Instant::now() + ATTACHED_WITHIN;
        loop {
            let output = std::fs::read_to_string(&messages).unwrap_or_default();
            if output.contains("attached") {
                return tracer;
            }
            let ended =
                tracer.child.as_mut().expect("not ended").try_wait().expect("a child can be asked for");
            if ended.is_some() || Instant::now() >= until {
                crate::drill::no_fault(format!("strace did not attach to process {process}: {output}"));
            }
            tokio::time::sleep(crate::harness::POLL).await;
        }
    }

    /// Returns the number of calls tampered with so far, according to the trace.
    pub fn injected(&self) -> u64 {
        let text = std::fs::read(&self.record).unwrap_or_default();
        count(&String::from_utf8_lossy(&text))
    }

    /// Returns true if the trace shows that the process was killed by SIGKILL.
    pub fn killed(&self) -> bool {
        let text = std::fs::read(&self.record).unwrap_or_default();
        String::from_utf8_lossy(&text).contains("killed by SIGKILL")
    }

    /// Detaches and returns the number of calls that were tampered with.
    pub fn detach(mut self) -> u64 {
        self.end();
        self.injected()
    }

    fn end(&mut self) {
        if let Some(mut child) = self.child.take() {
            // SIGTERM makes strace detach cleanly, so that no thread stays stopped. It may have exited
            // already.
            if child.try_wait().ok().flatten().is_none() {
                let _ = process::send(process_id(&child), libc::SIGTERM);
            }
            let _ = child.wait();
        }
        // Disarm the cleanup, because the process id may now be reused.
        if let Some(guard) = self.guard.take() {
            guard.disarm();
        }
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        self.end();
    }
}

fn process_id(child: &Child) -> libc::pid_t {
    libc::pid_t::try_from(child.id()).expect("process ids are small")
}

fn count(record: &str) -> u64 {
    let tampered = |line: &&str| line.contains("(INJECTED)") || line.contains("(DELAYED)");
    record.lines().filter(tampered).count() as u64
}

/// Returns the id of a process's thread with this name.
pub fn thread(process: u32, name: &str) -> u32 {
    let tasks = PathBuf::from(format!("/proc/{process}/task"));
    let entries = std::fs::read_dir(&tasks).unwrap_or_else(|error| panic!("{}: {error}", tasks.display()));
    entries
        .filter_map(Result::ok)
        .find(|entry| {
            std::fs::read_to_string(entry.path().join("comm")).is_ok_and(|comm| comm.trim_end() == name)
        })
        .and_then(|entry| entry.file_name().to_string_lossy().parse().ok())
        .unwrap_or_else(|| panic!("process {process} has no thread {name}"))
}
