//! Lower priorities for work that may wait: compactions and backups.
//!
//! Where the kernel refuses, the work goes on as it was. The log says so once in the life of the process, because those
//! who serve are then held up by it and nobody would know why.

use std::{io, sync::Once};

/// A tenth of the share of a thread that serves. The last place, 19, would let a machine that is at its limit put
/// compactions off until writes are stopped for them, and left a backup 1.4 % of a core beside a busy node.
const NICE: libc::c_int = 10;

/// Gives a thread of this process a tenth of the others' share of the processor (nice 10); 0 is the calling one. Linux
/// keeps a nice value for each thread. Returns whether it has no more than that now.
#[allow(unsafe_code)]
pub fn lower(thread: libc::id_t) -> bool {
    // SAFETY: plain numbers; no memory is touched. An error of the first call is −1, which is below.
    let outcome = unsafe {
        if libc::getpriority(libc::PRIO_PROCESS, thread) >= NICE {
            return true;
        }
        libc::setpriority(libc::PRIO_PROCESS, thread, NICE)
    };
    done(outcome.into())
}

/// Puts the calling thread last at the disk: the idle class. Returns whether it is there.
#[allow(unsafe_code)]
pub fn last_at_the_disk() -> bool {
    const IOPRIO_WHO_PROCESS: libc::c_int = 1;
    const IOPRIO_CLASS_IDLE: libc::c_int = 3 << 13;
    // SAFETY: plain numbers, 0 naming the calling thread; no memory is touched.
    done(unsafe { libc::syscall(libc::SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_CLASS_IDLE) })
}

fn done(outcome: libc::c_long) -> bool {
    static TOLD: Once = Once::new();
    if outcome == 0 {
        return true;
    }
    let error = io::Error::last_os_error();
    // A thread that has ended since needs none.
    if error.raw_os_error() != Some(libc::ESRCH) {
        TOLD.call_once(|| {
            tracing::warn!(
                %error,
                "compactions and backups cannot lower their priority and may hold up calls: allow setpriority and \
                 ioprio_set (systemd: SystemCallFilter=@resources)"
            );
        });
    }
    false
}
