//! Monitors the free space and latency of the data disk, and applies the consequences to this node and the
//! cluster.
//!
//! `okno_ops::disk` defines the fill levels. This task turns a level into actions: it raises an alarm,
//! restricts the leader's intake, and stops a follower from accepting entries. The cluster sees the alarms, and
//! moves leadership to a member with a better disk.
//!
//! A preallocated reserve file is deleted when writes must stop, so that flushes, compactions and log
//! truncation still have space. Its size still counts as used while it is deleted, so that deleting it does
//! not reopen the intake.
//!
//! All of these conditions clear automatically once there is space again.

use super::sync_probe::SyncProbe;
use okno_cluster::{ClusterHandle, api::Proposer};
use okno_infra::alarms::{Alarms, Duty, kinds};
use okno_ops::disk::{DiskSection, DiskSpace, Level, LevelTracker, SlowDiskDetector, cluster_level};
use okno_runtime::intake::{self, Intake, Reason};
use std::{
    collections::BTreeSet,
    fs::{File, OpenOptions},
    io,
    os::fd::AsRawFd,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio_util::sync::CancellationToken;

/// The interval between disk checks. A disk takes minutes to fill, and the thresholds allow for one second of
/// writes.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const SPACE: Duty = Duty::quick("disk checks");
/// The name of the reserve file in the data directory.
const RESERVE: &str = "reserve";
/// The reserve is limited to the size of the file system divided by this number.
const RESERVE_DIVISOR: u64 = 100;

/// The disk metrics, as of the last check.
#[derive(Debug, Default)]
pub struct DiskMetrics {
    free: AtomicU64,
    total: AtomicU64,
    level: AtomicU64,
    reserve: AtomicU64,
    slow: AtomicBool,
}

impl DiskMetrics {
    /// Returns the metrics as pairs of name suffix and value. `level` ranges from 0 (fine) to 3 (writes are
    /// stopped).
    pub fn list(&self) -> Vec<(&'static str, f64)> {
        let of = |metric: &AtomicU64| metric.load(Relaxed) as f64;
        vec![
            ("free_bytes", of(&self.free)),
            ("size_bytes", of(&self.total)),
            ("level", of(&self.level)),
            ("reserve_bytes", of(&self.reserve)),
            ("slow", f64::from(u8::from(self.slow.load(Relaxed)))),
        ]
    }
}

/// The dependencies of the disk task.
pub struct DiskTask {
    pub cluster: Arc<ClusterHandle>,
    pub alarms: Arc<Alarms>,
    pub intake: Arc<Intake>,
    pub directory: PathBuf,
    pub settings: DiskSection,
    pub metrics: Arc<DiskMetrics>,
    pub stop: CancellationToken,
}

fn room(directory: &Path) -> io::Result<DiskSpace> {
    okno_infra::disk::free_and_total_bytes(directory).map(|(free, total)| DiskSpace { free, total })
}

/// A preallocated file that is deleted to free space when the disk is full.
struct Reserve {
    path: PathBuf,
    wanted: u64,
}

impl Reserve {
    fn new(directory: &Path, settings: &DiskSection) -> Self {
        Self { path: directory.join(RESERVE), wanted: settings.reserve.as_u64() }
    }

    /// Returns the size that the reserve should have on a file system of `total` bytes.
    fn size(&self, total: u64) -> u64 {
        self.wanted.min(total / RESERVE_DIVISOR)
    }

    fn held(&self) -> u64 {
        std::fs::metadata(&self.path).map_or(0, |found| found.len())
    }

    fn release(&self) -> io::Result<()> {
        match std::fs::remove_file(&self.path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    #[allow(unsafe_code)]
    fn allocate(&self, size: u64) -> io::Result<()> {
        let file: File = OpenOptions::new().create(true).truncate(false).write(true).open(&self.path)?;
        let length = libc::off_t::try_from(size).map_err(io::Error::other)?;
        // SAFETY: `file` keeps the descriptor open during the call, which does not access our memory.
        let code = unsafe { libc::posix_fallocate(file.as_raw_fd(), 0, length) };
        if code != 0 {
            self.release()?;
            return Err(io::Error::from_raw_os_error(code));
        }
        Ok(())
    }
}

/// Deletes the reserve file if the disk is full. Call it before opening the database, because recovery needs
/// space to write its log.
pub fn release_reserve_if_full(directory: &Path, settings: &DiskSection) {
    let reserve = Reserve::new(directory, settings);
    let full = room(directory).is_ok_and(|room| room.free < settings.stop.of(room.total));
    if full && reserve.held() > 0 {
        match reserve.release() {
            Ok(()) => tracing::warn!("the disk is full: its reserve is given back"),
            Err(error) => tracing::error!(%error, "the disk's reserve cannot be given back"),
        }
    }
}

/// Measures the free space, and allocates or deletes the reserve accordingly. Returns the space, the fill
/// level and the reserve's current size.
fn check_space(
    directory: &Path,
    reserve: &Reserve,
    gauge: &mut LevelTracker,
) -> io::Result<(DiskSpace, Level, u64)> {
    let mut room = room(directory)?;
    let (size, held) = (reserve.size(room.total), reserve.held());
    room.free = room.free.saturating_sub(size.saturating_sub(held));
    let level = gauge.update(room);
    if level == Level::Stop && held > 0 {
        reserve.release()?;
    } else if level == Level::Fine && held != size && size > 0 {
        reserve.allocate(size)?;
    }
    Ok((room, level, reserve.held()))
}

/// Monitors the disk until the node stops.
pub async fn run(task: DiskTask) {
    let mut gauge = LevelTracker::new(task.settings.clone());
    let mut slowness = SlowDiskDetector::default();
    let mut probe = SyncProbe::default();
    let mut every = tokio::time::interval(POLL_INTERVAL);
    every.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = task.stop.cancelled() => return,
            _ = every.tick() => {}
        }
        task.alarms.progress(SPACE);
        let (directory, settings) = (task.directory.clone(), task.settings.clone());
        // A hung file system must not block a network thread.
        let checked = tokio::task::spawn_blocking(move || {
            let found = check_space(&directory, &Reserve::new(&directory, &settings), &mut gauge);
            (gauge, found, okno_infra::disk::free_and_total_inodes(&directory))
        });
        let Ok((after, found, inodes)) = checked.await else { return };
        gauge = after;
        let inodes = inodes.unwrap_or_default();
        let own = gauge.level().max(Level::of_inodes(inodes.0, inodes.1));
        task.alarms.report(SPACE, &found);
        if let Ok((room, _, reserve)) = found {
            task.report_space(room, inodes, own, reserve);
        }
        let (slow_appends, now) = task.cluster.disk_slow();
        // A vote needs two syncs.
        let limit = task.cluster.limits().vote / 2;
        task.alarms.report(Duty::new("sync checks"), &probe.check(&task.directory, limit).await);
        let slow = slowness.update(slow_appends, now || probe.is_slow());
        task.report_slow(slow, limit);
        task.update_intake(own, task.voters());
    }
}

impl DiskTask {
    fn report_space(&self, room: DiskSpace, (free, total): (u64, u64), level: Level, reserve: u64) {
        self.metrics.free.store(room.free, Relaxed);
        self.metrics.total.store(room.total, Relaxed);
        self.metrics.level.store(level as u64, Relaxed);
        self.metrics.reserve.store(reserve, Relaxed);
        let active = match level {
            Level::Fine => None,
            Level::Low => Some(kinds::DISK_LOW),
            Level::StopNew => Some(kinds::DISK_FULL),
            Level::Stop => Some(kinds::DISK_STOPPED),
        };
        let mib = |bytes: u64| bytes >> 20;
        for kind in [kinds::DISK_LOW, kinds::DISK_FULL, kinds::DISK_STOPPED] {
            let reason = if Level::of_inodes(free, total) == level {
                format!("{free} of {total} inodes are free")
            } else {
                format!("{} of {} MiB are free", mib(room.free), mib(room.total))
            };
            self.alarms.set(kind, (active == Some(kind)).then_some(reason));
        }
        self.cluster.set_disk_room(room.free.saturating_sub(self.settings.stop_new.of(room.total)));
        self.cluster.set_disk_stopped(level == Level::Stop);
    }

    fn report_slow(&self, slow: bool, limit: Duration) {
        self.metrics.slow.store(slow, Relaxed);
        let reason =
            || format!("within the last minute, an append stalled or syncs kept taking over {limit:?}");
        self.alarms.set(kinds::DISK_SLOW, slow.then(reason));
    }

    /// Returns the disk levels of the other voters, derived from their alarms. No alarm means fine. Learners
    /// are ignored, because their disks do not restrict the intake.
    fn voters(&self) -> Vec<Level> {
        let all = self.cluster.alarms();
        let own = self.cluster.node_id();
        let voters: BTreeSet<u64> = self.cluster.members().voters().collect();
        let others = all.iter().filter(|member| member.node != own && voters.contains(&member.node));
        let report = others.map(|member| {
            let active = |kind: &str| member.alarms.iter().any(|alarm| alarm.kind == kind);
            if active(kinds::DISK_STOPPED) {
                Level::Stop
            } else if active(kinds::DISK_FULL) {
                Level::StopNew
            } else if active(kinds::DISK_LOW) {
                Level::Low
            } else {
                Level::Fine
            }
        });
        report.collect()
    }

    /// Sets the intake level from the voters' disk levels. A follower does so too, so that its intake is
    /// correct if it becomes leader.
    fn update_intake(&self, own: Level, mut voters: Vec<Level>) {
        voters.push(own);
        // Voters that have not reported yet count as fine.
        voters.resize(voters.len().max(self.cluster.members().voters().count()), Level::Fine);
        let level = match cluster_level(own, &voters) {
            Level::Fine | Level::Low => intake::Level::Open,
            Level::StopNew => intake::Level::Completions,
            Level::Stop => intake::Level::Closed,
        };
        if level != self.intake.level_of(Reason::Disk) {
            tracing::warn!(?level, own = %own, "the disks move the intake");
        }
        self.intake.set(Reason::Disk, level, "");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_ops::disk::Threshold;

    #[test]
    fn the_reserve_is_taken_given_back_and_taken_again() {
        let root = tempfile::tempdir().expect("directory");
        let section = DiskSection { reserve: bytesize::ByteSize::kib(64), ..DiskSection::default() };
        let reserve = Reserve::new(root.path(), &section);
        let tight = |percent| {
            let all = Threshold { percent, bytes: bytesize::ByteSize(u64::MAX) };
            LevelTracker::new(DiskSection { warn: all, stop_new: all, stop: all, ..section.clone() })
        };
        let (room, level, held) = check_space(root.path(), &reserve, &mut tight(0.0)).expect("a file system");
        assert!(room.total > 0 && room.free <= room.total);
        assert_eq!((level, held), (Level::Fine, 64 * 1024));
        let (full, level, held) =
            check_space(root.path(), &reserve, &mut tight(100.0)).expect("a file system");
        assert_eq!((level, held), (Level::Stop, 0));
        assert!(full.total == room.total);
        let (_, level, held) = check_space(root.path(), &reserve, &mut tight(0.0)).expect("a file system");
        assert_eq!((level, held), (Level::Fine, 64 * 1024));
    }

    #[test]
    fn a_full_disk_gets_its_reserve_back_before_the_start() {
        let root = tempfile::tempdir().expect("directory");
        let all = Threshold { percent: 100.0, bytes: bytesize::ByteSize(u64::MAX) };
        let full = DiskSection { stop: all, reserve: bytesize::ByteSize::kib(64), ..DiskSection::default() };
        let reserve = Reserve::new(root.path(), &full);
        reserve.allocate(64 * 1024).expect("room");
        let room = DiskSection { stop: Threshold { percent: 0.0, ..all }, ..full.clone() };
        release_reserve_if_full(root.path(), &room);
        assert_eq!(reserve.held(), 64 * 1024);
        release_reserve_if_full(root.path(), &full);
        assert_eq!(reserve.held(), 0);
    }
}
