//! An ext4 file system for one node, stored in a file behind a loop device.
//!
//! Power loss is simulated with `EXT4_IOC_SHUTDOWN`. After that call nothing reaches the device, the page
//! cache contents are lost, and every file operation fails. Unlike in a real outage, a write that the device
//! has accepted is never lost or torn. This therefore tests whether the node syncs its writes.
//!
//! Invariants:
//! - Mounts and loop devices are removed with their volume, even if the drill is interrupted. A frozen file
//!   system is thawed first.
//! - Only a volume's owner uses its image file.

use crate::cleanup::{self, Guard};
use crate::drill::no_fault;
use crate::tools;
use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// `_IOR('X', 125, __u32)`.
const EXT4_IOC_SHUTDOWN: libc::c_ulong = 0x8004_587d;
/// `_IOWR('X', 119, int)`, `_IOWR('X', 120, int)`.
const FIFREEZE: libc::c_ulong = 0xc004_5877;
const FITHAW: libc::c_ulong = 0xc004_5878;
/// The unmount timeout. A killed process releases its files with a short delay.
const UNMOUNT_WITHIN: Duration = Duration::from_secs(10);
/// The e2fsck exit code for "errors were corrected".
const FSCK_CORRECTED: i32 = 1;

/// The data that a simulated power cut loses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PowerCut {
    /// All unsynced writes are lost, including metadata.
    EverythingUnsynced,
    /// The journal is flushed first, so metadata survives but the unsynced data that it describes is lost.
    DataOnly,
}

/// The ext4 journalling mode, which determines the ordering of unsynced writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Journal {
    /// The ext4 default: data is written before the metadata that refers to it.
    Ordered,
    /// Metadata may reach the disk before its data.
    Writeback,
}

/// A file system that stays mounted while this value lives, except during power cuts.
#[derive(Debug)]
pub struct Volume {
    image: PathBuf,
    mounted_at: PathBuf,
    journal: Journal,
    _guard: Guard,
}

impl Volume {
    /// Creates `<folder>/<name>.img` and mounts it at `<folder>/<name>`.
    pub fn create(folder: &Path, name: &str, mebibytes: u64, journal: Journal) -> Self {
        let image = folder.join(format!("{name}.img"));
        let mounted_at = folder.join(name);
        let file = File::create_new(&image).expect("the drill's folder is writable");
        file.set_len(mebibytes << 20).expect("a sparse file takes no room");
        std::fs::create_dir(&mounted_at).expect("the drill's folder is writable");
        // Disable lazy initialisation, which would make the file system write in the background.
        tools::run(
            "mkfs.ext4",
            ["-q", "-F", "-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0"]
                .map(Path::new)
                .into_iter()
                .chain([image.as_path()]),
        );
        let guard = cleanup::register(format!("the file system at {}", mounted_at.display()), {
            let mounted_at = mounted_at.clone();
            move || {
                if is_mounted(&mounted_at) {
                    // Thawing fails harmlessly if the file system is not frozen.
                    let _ = control(&mounted_at, FITHAW, 0);
                    // Unmount lazily, because the node may still be exiting. The loop device is freed with
                    // its last user.
                    if let Err(why) = tools::try_run("umount", [Path::new("-l"), &mounted_at]) {
                        eprintln!("{why}");
                    }
                }
            }
        });
        let volume = Self { image, mounted_at, journal, _guard: guard };
        volume.mount();
        volume
    }

    /// Returns the mount point.
    pub fn path(&self) -> &Path {
        &self.mounted_at
    }

    pub fn image(&self) -> &Path {
        &self.image
    }

    pub fn mount(&self) {
        let options = match self.journal {
            Journal::Ordered => "defaults",
            // Without `noauto_da_alloc`, ext4 flushes data early for programs that rename unsynced files into
            // place.
            Journal::Writeback => "data=writeback,noauto_da_alloc",
        };
        // `mount -o loop` would reuse the image's device. If a mount namespace was created meanwhile, it keeps the file
        // system on that device as the power cut left it.
        let device = tools::run("losetup", [Path::new("--find"), Path::new("--show"), &self.image]);
        let device = Path::new(device.trim());
        let mounted =
            tools::try_run("mount", [Path::new("-o"), Path::new(options), device, &self.mounted_at]);
        // The kernel detaches a device that is in use when its last user has gone.
        tools::run("losetup", [Path::new("--detach"), device]);
        mounted.unwrap_or_else(|why| no_fault(why));
    }

    /// Unmounts the volume, retrying until its last user has gone.
    pub async fn unmount(&self) {
        let until = Instant::now() + UNMOUNT_WITHIN;
        loop {
            match tools::try_run("umount", [&self.mounted_at]) {
                Ok(_) => return,
                Err(why) if Instant::now() > until => panic!("{why}"),
                Err(_) => tokio::time::sleep(crate::harness::POLL).await,
            }
        }
    }

    /// Cuts the power: no further write reaches the device, and everything not yet on it is lost.
    pub fn cut_power(&self, how: PowerCut) {
        let flags = match how {
            PowerCut::DataOnly => 1,
            PowerCut::EverythingUnsynced => 2,
        };
        control(&self.mounted_at, EXT4_IOC_SHUTDOWN, flags).unwrap_or_else(|why| {
            no_fault(format!("cutting the power of {}: {why}", self.mounted_at.display()))
        });
    }

    /// Restores power by remounting, which replays the file system journal.
    pub async fn restore_power(&self) {
        self.unmount().await;
        self.mount();
    }

    /// Freezes the file system, so that all writers block as on a hung disk.
    pub fn freeze(&self) -> Frozen {
        let guard = cleanup::register(format!("the frozen disk at {}", self.mounted_at.display()), {
            let path = self.mounted_at.clone();
            move || {
                // An error means that the file system is not frozen.
                let _ = control(&path, FITHAW, 0);
            }
        });
        control(&self.mounted_at, FIFREEZE, 0)
            .unwrap_or_else(|why| no_fault(format!("freezing {}: {why}", self.mounted_at.display())));
        Frozen { _guard: guard }
    }

    /// Copies the device's image while it is being written, as a naive backup tool would.
    pub async fn copy_in_flight(&self) -> PathBuf {
        let copy = self.image.with_extension("copy");
        let (from, to) = (self.image.clone(), copy.clone());
        let copied = tokio::task::spawn_blocking(move || {
            let plain = ["--sparse=always", "--reflink=never"].map(Path::new);
            tools::run("cp", plain.into_iter().chain([from.as_path(), to.as_path()]));
        });
        copied.await.expect("the copy can be made");
        copy
    }

    /// Replaces the device's image with a copy and repairs it with e2fsck. Returns e2fsck's output.
    pub async fn replace_by(&self, copy: &Path) -> String {
        self.unmount().await;
        std::fs::rename(copy, &self.image).expect("both lie in one folder");
        let checked = std::process::Command::new("e2fsck")
            .env("PATH", "/usr/sbin:/sbin:/usr/bin:/bin")
            .args(["-f", "-y"])
            .arg(&self.image)
            .output()
            .expect("e2fsck was looked for before");
        let output = String::from_utf8_lossy(&checked.stdout).into_owned();
        if checked.status.code().is_none_or(|code| code > FSCK_CORRECTED) {
            no_fault(format!("the copied file system cannot be repaired: {output}"));
        }
        self.mount();
        output
    }

    /// Fills the volume completely with a filler file, and returns that file's size.
    pub fn fill(&self) -> u64 {
        use std::io::Write;
        let mut file = File::create(self.filler()).expect("the volume is mounted and writable");
        // Use ever smaller blocks, so that no space is left.
        for bytes in [1 << 20, 64 << 10, 4 << 10] {
            let block = vec![0xa5; bytes];
            while file.write_all(&block).is_ok() {}
            // Space is allocated only at writeback, and some may be free again afterwards.
            let _ = file.sync_all();
        }
        file.metadata().map_or(0, |metadata| metadata.len())
    }

    /// Extends the filler file until about `left` bytes are free, and returns its size.
    pub fn fill_to(&self, left: u64) -> u64 {
        use std::io::Write;
        const BLOCK: usize = 64 << 10;
        let file = File::options().create(true).append(true).open(self.filler());
        let mut file = file.expect("the volume is mounted and writable");
        let block = vec![0xa5; BLOCK];
        while self.available() > left + BLOCK as u64 {
            // Write several blocks per free space check, because each check starts a program.
            let blocks = ((self.available() - left) / BLOCK as u64).min(256);
            for _ in 0..blocks {
                if file.write_all(&block).is_err() {
                    break;
                }
            }
            let _ = file.sync_all();
        }
        file.metadata().map_or(0, |metadata| metadata.len())
    }

    /// Removes what [`Volume::fill`] wrote.
    pub fn free(&self) {
        std::fs::remove_file(self.filler()).expect("it was written before");
    }

    fn filler(&self) -> PathBuf {
        self.mounted_at.join("filler")
    }

    /// Returns the bytes available to an unprivileged user.
    pub fn available(&self) -> u64 {
        let output =
            tools::run("df", [Path::new("--output=avail"), Path::new("-B1"), self.mounted_at.as_path()]);
        output.lines().nth(1).and_then(|line| line.trim().parse().ok()).expect("df prints a number")
    }
}

/// Cuts the power of several volumes as close to simultaneously as one host allows.
pub fn cut_power_at_once(volumes: &[&Volume], how: PowerCut) {
    let barrier = std::sync::Barrier::new(volumes.len());
    std::thread::scope(|scope| {
        for volume in volumes {
            scope.spawn(|| {
                barrier.wait();
                volume.cut_power(how);
            });
        }
    });
}

/// A guard that keeps a file system frozen until it is dropped.
#[derive(Debug)]
#[must_use = "dropped at once, it thaws at once"]
pub struct Frozen {
    _guard: Guard,
}

fn is_mounted(path: &Path) -> bool {
    let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    let wanted = path.to_string_lossy();
    mounts.lines().any(|line| line.split(' ').nth(1) == Some(&wanted))
}

#[allow(unsafe_code)]
fn control(path: &Path, request: libc::c_ulong, value: u32) -> std::io::Result<()> {
    let directory = File::open(path)?;
    // SAFETY: the descriptor is open, and each of the three requests either ignores its argument or takes a
    // pointer to a 32-bit number, which outlives the call.
    let outcome = unsafe { libc::ioctl(directory.as_raw_fd(), request, &value) };
    if outcome < 0 { Err(std::io::Error::last_os_error()) } else { Ok(()) }
}
