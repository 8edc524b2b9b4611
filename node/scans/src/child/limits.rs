//! The resource limits that the worker process sets on itself before reading a file. The decoders inherit the
//! limits and the priority.

use crate::Limits;
use std::io;

#[cfg(target_env = "gnu")]
type Resource = libc::__rlimit_resource_t;
#[cfg(not(target_env = "gnu"))]
type Resource = libc::c_int;

/// The process's nice value: well below the node's priority, but still with some CPU on a busy host.
const NICE: libc::c_int = 10;

#[allow(unsafe_code)]
pub fn enter(limits: &Limits) -> io::Result<()> {
    // The node's unit makes it the OOM killer's last choice; make this process the first. Some kernels do not
    // allow it.
    // SAFETY: prctl gets no pointer. Only a dumpable process owns its files in /proc. This one holds no data yet, and is
    // made undumpable again below.
    unsafe { libc::prctl(libc::PR_SET_DUMPABLE, 1 as libc::c_ulong) };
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
        // Keep plaintext off the disk by forbidding both files and core dumps. The limit also applies to files in
        // memory, so it is raised while one is written.
        (libc::RLIMIT_FSIZE, 0, limits.memory),
        (libc::RLIMIT_CORE, 0, 0),
    ];
    for (resource, soft, hard) in all {
        let most = get(resource)?.rlim_max;
        set(resource, soft.min(most), hard.min(most))?;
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

#[allow(unsafe_code)]
fn get(resource: Resource) -> io::Result<libc::rlimit> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the call gets a pointer to a struct that lives through it.
    if unsafe { libc::getrlimit(resource, &mut limit) } == 0 {
        Ok(limit)
    } else {
        Err(io::Error::last_os_error())
    }
}

#[allow(unsafe_code)]
fn set(resource: Resource, soft: u64, hard: u64) -> io::Result<()> {
    let limit = libc::rlimit { rlim_cur: soft, rlim_max: hard };
    // SAFETY: the call gets a pointer to a struct that lives through it.
    if unsafe { libc::setrlimit(resource, &limit) } == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Allows files while `write` fills one in memory.
pub fn while_writing(write: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    let most = get(libc::RLIMIT_FSIZE)?.rlim_max;
    set(libc::RLIMIT_FSIZE, most, most)?;
    let written = write();
    set(libc::RLIMIT_FSIZE, 0, most).and(written)
}

/// Forbids files irrevocably in a program that is about to start, unless it `writes` its output to one in memory.
pub fn fix_file_size(writes: bool) -> io::Result<()> {
    let most = if writes { get(libc::RLIMIT_FSIZE)?.rlim_max } else { 0 };
    set(libc::RLIMIT_FSIZE, most, most)
}

/// Returns true if the programs of this job have together used the CPU time that the kernel allows each of them.
#[allow(unsafe_code)]
pub fn programs_used_up_cpu() -> bool {
    // SAFETY: the struct consists of integers, and the call gets a pointer to it that lives through it.
    let usage = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::getrusage(libc::RUSAGE_CHILDREN, &mut usage);
        usage
    };
    let seconds = (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec).unsigned_abs();
    get(libc::RLIMIT_CPU).is_ok_and(|limit| seconds >= limit.rlim_cur)
}
