//! The time since the host started, which nobody can set, and the identity of that start.

use std::sync::LazyLock;

/// Returns the milliseconds since the host started. Unlike `Instant`, they include time spent suspended, and they
/// mean the same in every process.
#[allow(unsafe_code)]
pub fn millis() -> i64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the pointer is to a valid timespec that outlives the call. The call cannot fail for this clock.
    unsafe { libc::clock_gettime(libc::CLOCK_BOOTTIME, &raw mut time) };
    time.tv_sec * 1_000 + time.tv_nsec / 1_000_000
}

/// Returns true if a time service has told the kernel that the wall clock is right.
#[allow(unsafe_code)]
pub fn is_synchronised() -> bool {
    // SAFETY: all zeros are a valid timex that changes nothing, and it outlives the call.
    let state = unsafe { libc::adjtimex(&mut std::mem::zeroed()) };
    (libc::TIME_OK..libc::TIME_ERROR).contains(&state)
}

/// Returns the kernel's random id of this start of the host, or 0 if it is unreadable.
pub fn boot_id() -> u128 {
    static ID: LazyLock<u128> = LazyLock::new(|| {
        let text = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
        u128::from_str_radix(&text.trim().replace('-', ""), 16).unwrap_or(0)
    });
    *ID
}
