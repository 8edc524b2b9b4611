//! Process exit on fatal errors, behind a trait so that tests can observe it.
//!
//! An I/O failure, a hung disk, or a panic on the raft or apply thread ends the process. systemd restarts it,
//! and it recovers from disk.

/// Exit code after an I/O failure or a disk that hangs (EX_IOERR).
pub const EXIT_IO: i32 = 74;
/// Exit code after a panic on the raft or apply thread (EX_SOFTWARE).
pub const EXIT_PANIC: i32 = 70;

/// Ends the process. A test implementation may return, in which case the calling thread ends.
pub trait Fatal: Send + Sync {
    fn exit(&self, code: i32, reason: &str);
}

/// The production [`Fatal`]. It logs the reason and exits at once, without running destructors.
#[derive(Debug, Default, Clone, Copy)]
pub struct ProcessExit;

impl Fatal for ProcessExit {
    fn exit(&self, code: i32, reason: &str) {
        tracing::error!(code, reason, "the process ends");
        okno_storage::exit::at_once(code);
    }
}
