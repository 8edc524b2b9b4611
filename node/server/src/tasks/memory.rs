//! Keeps the node within `node.memory_max`. The database's caches have fixed sizes, so the task limits the one large
//! consumer that grows, the leader's entities in memory. It steers by the resident size that the kernel reports, which
//! also covers large entities and fragmentation.

use crate::settings::Settings;
use okno_infra::{
    alarms::{Alarms, Duty, kinds},
    cgroup,
};
use okno_runtime::Residency;
use okno_settings::{ByteSize, InvalidSetting};
use std::{sync::Arc, time::Duration};
use tokio_util::sync::CancellationToken;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The memory that a node needs beside the database's caches: by default, and at least.
const REST_DEFAULT: ByteSize = ByteSize::mib(768);
const REST_MIN: ByteSize = ByteSize::mib(256);
/// The shares of the limit above which the number of entities stops growing, and above which it is reduced.
const HOLD_PERCENT: u64 = 85;
const SHRINK_PERCENT: u64 = 97;
/// The share of the limit from which the node raises an alarm.
const WARN_PERCENT: u64 = 110;
/// The number of polls after which a reduction is repeated although the size has not grown. The allocator's background
/// thread returns freed memory to the kernel over ten seconds.
const SHRINK_AGAIN_AFTER: u32 = 100;
/// The number of entities that may always stay in memory. A node cannot work without its queues and channels.
const ENTITIES_MIN: usize = 2_048;

fn caches(settings: &Settings) -> u64 {
    settings.storage.block_cache.as_u64().saturating_add(settings.storage.write_buffers.as_u64())
}

/// Returns the limit in bytes, resolving 0 to the default.
fn configured(settings: &Settings) -> u64 {
    match settings.node.memory_max.as_u64() {
        0 => caches(settings).saturating_add(REST_DEFAULT.as_u64()),
        bytes => bytes,
    }
}

/// Returns the limit in force. It leaves a tenth of a cgroup's limit, because the kernel kills a process at that one.
pub fn limit(settings: &Settings) -> u64 {
    own_cgroup_limit().map_or(configured(settings), |bytes| configured(settings).min(bytes / 10 * 9))
}

fn own_cgroup_limit() -> Option<u64> {
    cgroup::limit(&["memory.max", "memory.high", "memory.limit_in_bytes"])
}

pub fn check_settings(settings: &Settings) -> Result<(), InvalidSetting> {
    let least = caches(settings).saturating_add(REST_MIN.as_u64());
    if configured(settings) >= least {
        return Ok(());
    }
    let detail = format!(
        "expected 0B or at least {}MiB: storage.block_cache, storage.write_buffers and {}MiB for the rest; the value is {}MiB",
        least.div_ceil(1 << 20),
        REST_MIN.as_u64() >> 20,
        configured(settings) >> 20
    );
    Err(InvalidSetting::new("node.memory_max", detail))
}

/// Returns a warning if the host or the cgroup has less memory than the setting.
pub fn beyond_host(settings: &Settings) -> Option<String> {
    let host = kernel_size("/proc/meminfo", "MemTotal:").map(|bytes| (bytes >> 20, "this host has"));
    let (least, what) =
        host.into_iter().chain(own_cgroup_limit().map(|bytes| (bytes >> 20, "its cgroup allows"))).min()?;
    let limit = configured(settings) >> 20;
    (limit > least).then(|| format!("node.memory_max: the limit is {limit}MiB, but {what} only {least}MiB"))
}

/// Decides how many entities may stay in memory.
struct Governor {
    limit: u64,
    allowed: usize,
    /// The size at the last reduction, and the number of polls since.
    shrunk: Option<(u64, u32)>,
    /// Whether the alarm has been raised since the size was last within the limit.
    warned: bool,
}

impl Governor {
    const fn new(limit: u64) -> Self {
        Self { limit, allowed: usize::MAX, shrunk: None, warned: false }
    }

    /// Returns true once each time that the size goes well beyond the limit.
    const fn must_warn(&mut self, size: u64) -> bool {
        let due = !self.warned && size / (self.limit / 100) >= WARN_PERCENT;
        self.warned = due || (self.warned && size > self.limit);
        due
    }

    fn step(&mut self, size: u64, entities: usize) -> usize {
        let percent = size / (self.limit / 100);
        if percent < HOLD_PERCENT {
            *self = Self::new(self.limit);
            return self.allowed;
        }
        self.allowed = self.allowed.min(entities);
        let waits = |(at, polls): (u64, u32)| size < at + self.limit / 100 && polls < SHRINK_AGAIN_AFTER;
        if percent >= SHRINK_PERCENT && !self.shrunk.is_some_and(waits) {
            self.allowed -= self.allowed / 5;
            self.shrunk = Some((size, 0));
        } else if let Some((_, polls)) = &mut self.shrunk {
            *polls = polls.saturating_add(1);
        }
        self.allowed = self.allowed.max(ENTITIES_MIN);
        self.allowed
    }
}

/// Returns the resident size of this process in bytes.
fn resident_size() -> Option<u64> {
    kernel_size("/proc/self/status", "VmRSS:")
}

/// Returns a size in bytes from a file in `/proc`, which gives it in KiB.
fn kernel_size(path: &str, field: &str) -> Option<u64> {
    let text = std::fs::read_to_string(path).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix(field))?;
    Some(line.split_whitespace().next()?.parse::<u64>().ok()? * 1024)
}

pub async fn run(limit: u64, residency: Residency, alarms: Arc<Alarms>, stop: CancellationToken) {
    let (mut governor, limit_mib) = (Governor::new(limit), limit >> 20);
    tracing::info!(limit_mib, "node.memory_max applies");
    while stop.run_until_cancelled(tokio::time::sleep(POLL_INTERVAL)).await.is_some() {
        alarms.progress(Duty::quick("memory checks"));
        if let Some(size) = resident_size() {
            residency.limit(governor.step(size, residency.entities()));
            if governor.must_warn(size) {
                let (resident_mib, entities) = (size >> 20, residency.entities());
                tracing::warn!(resident_mib, limit_mib, entities, "the node uses more than node.memory_max");
                alarms.set(
                    kinds::MEMORY_HIGH,
                    Some(format!("the node uses {resident_mib}MiB, and its limit is {limit_mib}MiB")),
                );
            } else if size <= limit {
                alarms.clear(kinds::MEMORY_HIGH);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn entities_stop_growing_near_the_limit_and_are_evicted_at_it() {
        let mut governor = Governor::new(1_000 * MIB);
        assert_eq!(governor.step(840 * MIB, 100_000), usize::MAX);
        assert_eq!(governor.step(860 * MIB, 100_000), 100_000);
        assert_eq!(governor.step(900 * MIB, 100_500), 100_000);
        assert_eq!(governor.step(980 * MIB, 100_000), 80_000);
        assert_eq!(governor.step(981 * MIB, 80_000), 80_000, "freed memory is not returned at once");
        assert_eq!(governor.step(995 * MIB, 80_000), 64_000, "the size is still growing");
        let later = (0..50 * SHRINK_AGAIN_AFTER).map(|_| governor.step(995 * MIB, 64_000));
        assert_eq!(later.last(), Some(ENTITIES_MIN));
        assert_eq!(governor.step(500 * MIB, ENTITIES_MIN), usize::MAX);
    }

    #[test]
    fn the_limit_leaves_room_beside_the_caches() {
        let mut settings = Settings::default();
        assert_eq!(limit(&settings), 1_024 * MIB);
        settings.storage.block_cache = ByteSize::gib(4);
        assert!(check_settings(&settings).is_ok(), "the default follows the caches");
        settings.node.memory_max = ByteSize::gib(4);
        assert!(format!("{:?}", check_settings(&settings).unwrap_err()).contains("the value is 4096MiB"));
    }

    #[test]
    fn a_limit_or_caches_beyond_the_host_give_a_warning() {
        let (mut limit, mut caches) = (Settings::default(), Settings::default());
        assert_eq!(beyond_host(&limit), None);
        limit.node.memory_max = ByteSize::tib(100);
        caches.storage.block_cache = ByteSize::tib(100);
        for settings in [limit, caches] {
            let found = crate::settings::warnings::warnings(&settings);
            assert!(found.iter().any(|one| !one.fault && one.text.contains("this host has only")));
        }
    }

    #[test]
    fn each_excess_is_logged_once() {
        let mut governor = Governor::new(1_000 * MIB);
        let warnings = [1_050, 1_200, 1_050, 1_300, 990, 1_150].map(|mib| governor.must_warn(mib * MIB));
        assert_eq!(warnings, [false, true, false, false, false, true]);
    }

    #[test]
    fn the_kernel_reports_the_resident_size() {
        let before = resident_size().unwrap();
        let held = std::hint::black_box(vec![1_u8; 64 << 20]);
        assert!(resident_size().unwrap() > before + 32 * MIB);
        drop(held);
    }
}
