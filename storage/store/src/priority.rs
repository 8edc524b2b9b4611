//! Lowers the CPU and disk priority of background work: compactions and backups.
//!
//! If the kernel refuses, the work continues at normal priority. That is logged once per process, because it
//! can slow down requests for no visible reason.

use std::{io, sync::Once};

/// The nice value of background threads, which gives them a tenth of a serving thread's CPU share. At 19, a
/// saturated host would delay compactions until writes stall, and a backup gets only 1.4 % of a core beside a
/// busy node.
const NICE: libc::c_int = 10;

/// Lowers a thread of this process to nice 10; Linux has a nice value per thread. `thread` 0 is the calling
/// thread. Returns true if its priority is now at most that.
#[allow(unsafe_code)]
pub fn lower(thread: libc::id_t) -> bool {
    // SAFETY: both calls take only integers and touch no memory. A `getpriority` error gives −1, which is
    // below `NICE`.
    let outcome = unsafe {
        if libc::getpriority(libc::PRIO_PROCESS, thread) >= NICE {
            return true;
        }
        libc::setpriority(libc::PRIO_PROCESS, thread, NICE)
    };
    succeeded(outcome.into())
}

/// Moves the calling thread to the idle I/O scheduling class. Returns true on success.
#[allow(unsafe_code)]
pub fn set_idle_io() -> bool {
    const IOPRIO_WHO_PROCESS: libc::c_int = 1;
    const IOPRIO_CLASS_IDLE: libc::c_int = 3 << 13;
    // SAFETY: the call takes only integers (0 is the calling thread) and touches no memory.
    succeeded(unsafe { libc::syscall(libc::SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_CLASS_IDLE) })
}

fn succeeded(outcome: libc::c_long) -> bool {
    static WARNED: Once = Once::new();
    if outcome == 0 {
        return true;
    }
    let error = io::Error::last_os_error();
    // ESRCH means that the thread has exited, which needs no warning.
    if error.raw_os_error() != Some(libc::ESRCH) {
        WARNED.call_once(|| {
            tracing::warn!(
                %error,
                "compactions and backups cannot lower their priority and may hold up calls: allow setpriority and \
                 ioprio_set (systemd: SystemCallFilter=@resources)"
            );
        });
    }
    false
}
