//! Reads and sets a process's resource limits (file descriptors, address space) and measures its usage.

use std::collections::BTreeSet;
use std::io;

/// A per-process resource that the kernel limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource {
    Descriptors,
    AddressSpace,
}

impl Resource {
    const fn number(self) -> libc::__rlimit_resource_t {
        match self {
            Self::Descriptors => libc::RLIMIT_NOFILE,
            Self::AddressSpace => libc::RLIMIT_AS,
        }
    }
}

/// Returns a process's current soft limit.
pub fn limit(process: u32, resource: Resource) -> io::Result<u64> {
    swap_limit(process, resource, None)
}

/// Sets a process's soft limit. The hard limit is unchanged, so the old value can be restored without root.
pub fn set_limit(process: u32, resource: Resource, limit: u64) -> io::Result<()> {
    swap_limit(process, resource, Some(limit)).map(drop)
}

#[allow(unsafe_code)]
fn swap_limit(process: u32, resource: Resource, limit: Option<u64>) -> io::Result<u64> {
    let process = libc::pid_t::try_from(process).map_err(io::Error::other)?;
    let mut old = libc::rlimit64 { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: with a null new limit, prlimit64(2) only writes the old one into `old`, which outlives the
    // call.
    let outcome = unsafe { libc::prlimit64(process, resource.number(), std::ptr::null(), &raw mut old) };
    if outcome != 0 {
        return Err(io::Error::last_os_error());
    }
    if let Some(limit) = limit {
        let new = libc::rlimit64 { rlim_cur: limit.min(old.rlim_max), rlim_max: old.rlim_max };
        // SAFETY: with a null old limit, prlimit64(2) only reads `new`, which outlives the call.
        let outcome =
            unsafe { libc::prlimit64(process, resource.number(), &raw const new, std::ptr::null_mut()) };
        if outcome != 0 {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(old.rlim_cur)
}

/// Returns a process's lowest free file descriptor. Used as the limit, it prevents opening new descriptors
/// without affecting open ones.
pub fn lowest_free_descriptor(process: u32) -> io::Result<u64> {
    let mut taken = BTreeSet::new();
    for entry in std::fs::read_dir(format!("/proc/{process}/fd"))? {
        taken.insert(entry?.file_name().to_string_lossy().parse::<u64>().map_err(io::Error::other)?);
    }
    Ok((0..).find(|number| !taken.contains(number)).expect("fewer are taken than there are numbers"))
}

/// Returns the mapped address space of a process in bytes.
pub fn address_space(process: u32) -> Option<u64> {
    kib(process, "VmSize:").map(|kib| kib * 1024)
}

/// Returns the resident memory of a process in bytes, or `None` if the process has exited.
pub fn resident(process: u32) -> Option<u64> {
    kib(process, "VmRSS:").map(|kib| kib * 1024)
}

fn kib(process: u32, what: &str) -> Option<u64> {
    let text = std::fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix(what))?;
    line.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_is_lowered_and_put_back() {
        let own = std::process::id();
        let before = limit(own, Resource::Descriptors).unwrap();
        set_limit(own, Resource::Descriptors, before - 1).unwrap();
        assert_eq!(limit(own, Resource::Descriptors).unwrap(), before - 1);
        set_limit(own, Resource::Descriptors, before).unwrap();
        assert_eq!(limit(own, Resource::Descriptors).unwrap(), before);
        assert!(lowest_free_descriptor(own).unwrap() >= 3);
        assert!(resident(own).unwrap() > 0 && address_space(own).unwrap() > resident(own).unwrap());
    }
}
