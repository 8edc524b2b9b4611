//! Lowers the CPU and disk priority of background work, such as compactions and backups.
//!
//! If the kernel refuses, the work continues at normal priority. That is logged once per process, because it
//! can slow down requests for no visible reason.

use std::{io, sync::Once, thread};

/// The nice value of background threads, which gives them a tenth of a serving thread's CPU share. At 19, a
/// saturated host would delay compactions until writes stall, and a backup gets only 1.4 % of a core beside a
/// busy node.
const NICE: libc::c_int = 10;
/// The time slice of background threads, in nanoseconds. Since Linux 6.12, a waking thread preempts a running one only
/// if its own slice is shorter, whatever their nice values (`PREEMPT_SHORT`). Earlier kernels ignore it.
const SLICE_NS: u64 = 10_000_000;

/// Lowers a thread to nice 10; Linux has a nice value per thread. `thread` 0 is the calling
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
    let lowered = succeeded(outcome.into());
    if lowered {
        lengthen_slice(thread);
    }
    lowered
}

/// Runs `work` on a thread of low priority, and blocks until it ends. The thread is new each time, because a
/// thread without privileges cannot raise its priority again.
pub fn run_low<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| {
        let worker = scope.spawn(|| {
            lower(0);
            work()
        });
        worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// Lets waking threads preempt `thread`, which keeps its share of the processor.
#[allow(unsafe_code)]
pub fn lengthen_slice(thread: libc::id_t) {
    // SAFETY: the call takes only integers. It fails only for a thread that has exited, and then so does the next.
    let nice = unsafe { libc::getpriority(libc::PRIO_PROCESS, thread) };
    let attributes = libc::sched_attr {
        size: size_of::<libc::sched_attr>() as u32,
        sched_policy: libc::SCHED_OTHER as u32,
        sched_flags: 0,
        sched_nice: nice,
        sched_priority: 0,
        sched_runtime: SLICE_NS,
        sched_deadline: 0,
        sched_period: 0,
    };
    // SAFETY: the call only reads the struct, which outlives it. If it fails, the thread keeps its slice.
    unsafe { libc::syscall(libc::SYS_sched_setattr, thread, &raw const attributes, 0) };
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
