//! A child process, such as a node, together with any wrappers that launched it.
//!
//! Invariants:
//! - The process is killed when the thread that started it ends. On interruption or drop, its whole process
//!   group is killed, even if paused.
//! - A signal for the node reaches `okno` itself, not a wrapper.

use crate::cleanup;
use crate::harness::POLL;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStderr, ChildStdout, Command, ExitStatus};
use std::time::{Duration, Instant};

/// The maximum depth of wrapper processes searched for the program.
const WRAPPERS_MAX: usize = 8;

#[derive(Debug)]
pub struct Process {
    child: Child,
    /// The file name of the program, used to find it under its wrappers.
    program: String,
    _guard: cleanup::Guard,
}

impl Process {
    /// Starts a command in its own process group. `program` is the file name of the node's binary.
    pub fn start(mut command: Command, program: &str) -> std::io::Result<Self> {
        command.process_group(0);
        die_with_parent(&mut command);
        let child = command.spawn()?;
        let group = process_id(child.id());
        let guard = cleanup::register(format!("process group {group} ({program})"), move || {
            let _ = send(-group, libc::SIGKILL);
        });
        Ok(Self { child, program: program.to_owned(), _guard: guard })
    }

    /// Returns the process id of the program itself, skipping any wrappers.
    pub fn id(&self) -> u32 {
        let mut id = self.child.id();
        for _ in 0..WRAPPERS_MAX {
            if runs(id, &self.program) {
                return id;
            }
            let Some(below) = first_child(id) else { break };
            id = below;
        }
        self.child.id()
    }

    /// Takes the standard output and error pipes. Returns `None` if they are not pipes or were already taken.
    pub fn take_output(&mut self) -> Option<(ChildStdout, ChildStderr)> {
        Some((self.child.stdout.take()?, self.child.stderr.take()?))
    }

    /// Sends a signal to the node itself.
    pub fn signal(&self, number: i32) {
        let id = process_id(self.id());
        let outcome = send(id, number);
        assert!(outcome.is_ok(), "signal {number} to process {id}: {outcome:?}");
    }

    /// Returns true once SIGSTOP has stopped every thread, so that no system call is still in progress.
    pub fn is_stopped(&self) -> bool {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", self.id()));
        let states = tasks.into_iter().flatten().map(|entry| {
            let stat = std::fs::read_to_string(entry.ok()?.path().join("stat")).ok()?;
            stat.rsplit_once(") ")?.1.chars().next()
        });
        // An unreadable thread has just exited. It yields false, so the caller polls again.
        let states: Vec<_> = states.collect();
        !states.is_empty() && states.iter().all(|state| matches!(state, Some('T' | 't')))
    }

    /// Sends SIGKILL to the process group without waiting.
    pub fn kill(&mut self) {
        // An error means that the group's processes have already exited.
        let _ = send(-process_id(self.child.id()), libc::SIGKILL);
    }

    pub fn wait(&mut self) -> ExitStatus {
        self.child.wait().expect("a child can be waited for")
    }

    pub fn try_wait(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child can be asked for")
    }

    /// Waits asynchronously for the process to exit. Returns `None` on timeout.
    pub async fn ended(&mut self, within: Duration) -> Option<ExitStatus> {
        let until = Instant::now() + within;
        loop {
            if let Some(status) = self.try_wait() {
                return Some(status);
            }
            if Instant::now() > until {
                return None;
            }
            tokio::time::sleep(POLL).await;
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        // Ignore the error if it was already reaped.
        let _ = self.child.wait();
    }
}

/// Finds a live child of a process by program name, whichever thread started it.
pub fn child_of(parent: u32, program: &str) -> Option<u32> {
    let entries = std::fs::read_dir("/proc").ok()?.filter_map(Result::ok);
    let found = entries.filter_map(|entry| {
        let stat = std::fs::read_to_string(entry.path().join("stat")).ok()?;
        let (head, rest) = stat.rsplit_once(')')?;
        let (id, name) = head.split_once(" (")?;
        let own: u32 = rest.split_whitespace().nth(1)?.parse().ok()?;
        // Skip zombies.
        (name == program && own == parent && !rest.starts_with(" Z")).then(|| id.parse().ok())?
    });
    found.min()
}

/// Sends a signal to a process that a node has started, found by [`child_of`].
pub fn signal_child(id: u32, number: i32) {
    let outcome = send(process_id(id), number);
    assert!(outcome.is_ok(), "signal {number} to process {id}: {outcome:?}");
}

fn process_id(id: u32) -> libc::pid_t {
    libc::pid_t::try_from(id).expect("process ids are small")
}

/// Returns true if a process was started under this file name. Only root may read the `exe` of a program that forbids dumps.
fn runs(id: u32, program: &str) -> bool {
    let line = std::fs::read_to_string(format!("/proc/{id}/cmdline")).unwrap_or_default();
    line.split('\0').next().and_then(|path| path.rsplit('/').next()) == Some(program)
}

fn first_child(id: u32) -> Option<u32> {
    let text = std::fs::read_to_string(format!("/proc/{id}/task/{id}/children")).ok()?;
    text.split_whitespace().next()?.parse().ok()
}

/// Sends a signal to a process, or to a process group if `id` is negative.
#[allow(unsafe_code)]
pub(crate) fn send(id: libc::pid_t, number: i32) -> std::io::Result<()> {
    assert!(id != 0 && id != -1, "a signal to everybody");
    // SAFETY: kill(2) accesses no memory of this process. The target is an unreaped child or its group, so
    // the id has not been reused.
    if unsafe { libc::kill(id, number) } == 0 { Ok(()) } else { Err(std::io::Error::last_os_error()) }
}

/// Makes the kernel kill the child when the thread that started it ends for any reason.
#[allow(unsafe_code)]
pub(crate) fn die_with_parent(command: &mut Command) {
    // SAFETY: between fork and exec only prctl is called, which is async-signal-safe, and nothing is allocated.
    unsafe {
        command.pre_exec(|| {
            if libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) == 0 {
                Ok(())
            } else {
                Err(std::io::Error::last_os_error())
            }
        });
    }
}
