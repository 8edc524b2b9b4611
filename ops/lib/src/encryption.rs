//! Tells whether a path lies on an encrypted volume (R-S4).
//!
//! It reads only `/proc` and `/sys`, which need no privileges and stay visible in the unit's sandbox. A block device is
//! encrypted if it is a dm-crypt mapping, or if everything that it is made of is encrypted: the disk of a partition,
//! the members of an LVM volume or a RAID array, or the file behind a loop device.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// The beginnings of the device-mapper UUIDs that cryptsetup gives to encrypting mappings. `CRYPT-VERITY-` and
/// `CRYPT-INTEGRITY-` only authenticate.
const ENCRYPTING: [&str; 6] =
    ["CRYPT-LUKS2-", "CRYPT-LUKS1-", "CRYPT-PLAIN-", "CRYPT-TCRYPT-", "CRYPT-BITLK-", "CRYPT-LOOPAES-"];
/// The maximum number of stacked devices. It also ends a cycle of loop devices.
const DEPTH_MAX: usize = 16;

/// The kernel's view of a host.
#[derive(Debug)]
pub struct Host {
    sys: PathBuf,
    proc: PathBuf,
}

/// A line of `/proc/self/mountinfo`.
struct Mount {
    /// The device's number, as `major:minor`.
    device: String,
    point: PathBuf,
    kind: String,
    source: PathBuf,
}

impl Mount {
    fn parse(line: &str) -> Option<Self> {
        let (mount, file_system) = line.split_once(" - ")?;
        let (mut mount, mut file_system) = (mount.split(' '), file_system.split(' '));
        Some(Self {
            device: mount.nth(2)?.to_owned(),
            point: unescape(mount.nth(1)?),
            kind: file_system.next()?.to_owned(),
            source: unescape(file_system.next()?),
        })
    }
}

/// Decodes the octal escapes of a path in `/proc`.
fn unescape(text: &str) -> PathBuf {
    text.replace("\\040", " ").replace("\\011", "\t").replace("\\012", "\n").replace("\\134", "\\").into()
}

fn read(path: &Path) -> Option<String> {
    fs::read(path).ok().map(|bytes| String::from_utf8_lossy(&bytes).trim_end().to_owned())
}

fn children(directory: &Path) -> Vec<PathBuf> {
    let mut found: Vec<_> =
        fs::read_dir(directory).into_iter().flatten().flatten().map(|one| one.path()).collect();
    found.sort();
    found
}

/// Resolves the links in a path, of which the last components need not exist yet.
pub fn resolve(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let resolved = |base: &Path| Some(base.canonicalize().ok()?.join(path.strip_prefix(base).ok()?));
    // Joining an empty rest appends a slash, which the components omit.
    path.ancestors().find_map(resolved).as_ref().unwrap_or(&path).components().collect()
}

impl Host {
    /// Describes the host whose `sys` and `proc` are in the directory `root`, which is normally `/`.
    pub fn at(root: &Path) -> Self {
        Self { sys: root.join("sys"), proc: root.join("proc") }
    }

    /// Checks that a resolved path lies on an encrypted volume. The error says why it is not known to.
    pub fn check(&self, path: &Path) -> Result<(), String> {
        self.check_path(path, 0)
    }

    /// Checks every active swap area. Returns the path and the reason of each one that is not known to be encrypted.
    pub fn unencrypted_swap(&self) -> Vec<(PathBuf, String)> {
        let swaps = read(&self.proc.join("swaps")).unwrap_or_default();
        let check = |line: &str| {
            let mut fields = line.split_whitespace();
            let (path, kind) = (unescape(fields.next()?), fields.next()?);
            let checked = match self.named(&path).filter(|_| kind == "partition") {
                Some(device) => self.check_device(&device, 0),
                None if kind == "file" => self.check(&path),
                None => Err("its device is unknown".to_owned()),
            };
            Some((path, checked.err()?))
        };
        swaps.lines().skip(1).filter_map(check).collect()
    }

    fn check_path(&self, path: &Path, depth: usize) -> Result<(), String> {
        let mounts = read(&self.proc.join("self/mountinfo")).ok_or("the list of mounts cannot be read")?;
        // Of mounts on the same point the last one is visible, and `max_by_key` returns the last.
        let mounts = mounts.lines().filter_map(Mount::parse).filter(|mount| path.starts_with(&mount.point));
        let mount = mounts.max_by_key(|mount| mount.point.as_os_str().len()).ok_or("no mount holds it")?;
        let numbered = self.sys.join("dev/block").join(&mount.device);
        let devices = match mount.kind.as_str() {
            // Memory reaches a disk only through swap, which is checked separately.
            "tmpfs" | "ramfs" => return Ok(()),
            "btrfs" => self.named(&mount.source).map(|device| self.btrfs_members(device)),
            _ => numbered.exists().then(|| vec![numbered]),
        };
        let unknown = || format!("the encryption of its file system ({}) cannot be checked", mount.kind);
        devices.ok_or_else(unknown)?.iter().try_for_each(|device| self.check_device(device, depth))
    }

    /// Finds a device by its path in `/dev`, which the sandbox hides: by its device-mapper name, or its kernel name.
    fn named(&self, path: &Path) -> Option<PathBuf> {
        let (name, all) = (path.file_name()?.to_str()?, self.sys.join("class/block"));
        if path.parent().is_some_and(|parent| parent.ends_with("mapper")) {
            let is_it = |device: &PathBuf| read(&device.join("dm/name")).as_deref() == Some(name);
            return children(&all).into_iter().find(is_it);
        }
        Some(all.join(name)).filter(|device| device.exists())
    }

    /// Returns all devices of the btrfs file system that `device` belongs to. Its mounts name only one of them.
    fn btrfs_members(&self, device: PathBuf) -> Vec<PathBuf> {
        let mut all =
            children(&self.sys.join("fs/btrfs")).into_iter().map(|one| children(&one.join("devices")));
        all.find(|members| members.iter().any(|member| member.file_name() == device.file_name()))
            .unwrap_or_else(|| vec![device])
    }

    fn check_device(&self, link: &Path, depth: usize) -> Result<(), String> {
        let device = link.canonicalize().map_err(|error| format!("{}: {error}", link.display()))?;
        let name = device.file_name().unwrap_or_default().to_string_lossy();
        if depth > DEPTH_MAX {
            return Err(format!("the devices under {name} are stacked too deeply"));
        }
        if read(&device.join("dm/uuid"))
            .is_some_and(|uuid| ENCRYPTING.iter().any(|kind| uuid.starts_with(kind)))
        {
            return Ok(());
        }
        if name.starts_with("zram") && read(&device.join("backing_dev")).is_none_or(|disk| disk == "none") {
            return Ok(());
        }
        if let Some(file) = read(&device.join("loop/backing_file")) {
            return self.check_path(Path::new(&file), depth + 1);
        }
        let plain = || format!("the device {name} is not encrypted");
        if let Some(disk) = device.parent().filter(|_| device.join("partition").exists()) {
            return self.check_device(disk, depth + 1).map_err(|_| plain());
        }
        let members = children(&device.join("slaves"));
        if members.is_empty() {
            return Err(plain());
        }
        members.iter().try_for_each(|member| self.check_device(member, depth + 1))
    }
}

#[cfg(test)]
mod tests;
