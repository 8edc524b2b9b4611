//! The resource limits that the worker process sets on itself before reading a file. `pdftoppm` inherits the
//! limits and the priority.

use crate::Limits;
use std::io;

/// The process's nice value: well below the node's priority, but still with some CPU on a busy host.
const NICE: libc::c_int = 10;

#[allow(unsafe_code)]
pub fn enter(limits: &Limits) -> io::Result<()> {
    // The node's unit makes it the OOM killer's last choice; make this process the first. Some kernels do not
    // allow it.
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    // Add the address space already in use, by code and the allocator, to the job's limit.
    let statm = std::fs::read_to_string("/proc/self/statm")?;
    let pages: u64 = statm.split(' ').next().and_then(|pages| pages.parse().ok()).unwrap_or(0);
    // SAFETY: `sysconf` takes no pointers and only returns a number.
    let page_bytes = u64::try_from(unsafe { libc::sysconf(libc::_SC_PAGESIZE) }).unwrap_or(4_096);
    let memory = (pages * page_bytes).saturating_add(limits.memory);
    let cpu = limits.cpu.as_secs().max(1);
    let all = [
        (libc::RLIMIT_AS, memory, memory),
        // Set the soft limit lower, so that the process ends with SIGXCPU, which tells the node the cause.
        (libc::RLIMIT_CPU, cpu, cpu + 2),
        // Keep plaintext off the disk by forbidding both files and core dumps.
        (libc::RLIMIT_FSIZE, 0, 0),
        (libc::RLIMIT_CORE, 0, 0),
    ];
    for (resource, soft, hard) in all {
        let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
        // SAFETY: both calls get a pointer to a struct that lives through them.
        let failed = unsafe {
            libc::getrlimit(resource, &mut limit) != 0 || {
                limit =
                    libc::rlimit { rlim_cur: soft.min(limit.rlim_max), rlim_max: hard.min(limit.rlim_max) };
                libc::setrlimit(resource, &limit) != 0
            }
        };
        if failed {
            return Err(io::Error::last_os_error());
        }
    }
    let alarm = u32::try_from(limits.time.as_secs()).unwrap_or(u32::MAX).saturating_add(5);
    // SAFETY: system calls without pointers, in a process of one thread.
    unsafe {
        // A write to a file fails instead of ending the process: fontconfig tries to keep a cache.
        libc::signal(libc::SIGXFSZ, libc::SIG_IGN);
        // Core dumps piped to a program ignore `RLIMIT_CORE`.
        libc::prctl(libc::PR_SET_DUMPABLE, 0 as libc::c_ulong);
        // Fails only where the priority is lower already.
        libc::setpriority(libc::PRIO_PROCESS, 0, NICE);
        // A fallback timeout, in case the node has died and cannot kill this process.
        libc::alarm(alarm);
    }
    Ok(())
}
