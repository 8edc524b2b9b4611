//! Tests on made-up trees of `/sys` and `/proc`, laid out as the kernel's `sysfs-block`, `sysfs-block-dm` and
//! `proc.rst` describe them.

use super::{Host, resolve};
use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

const LUKS2: &str = "CRYPT-LUKS2-0123456789abcdef0123456789abcdef-okno";
const LVM: &str = "LVM-0123456789abcdef0123456789abcdef";

struct Machine {
    root: tempfile::TempDir,
    mounts: String,
}

impl Machine {
    /// Creates a host with the disks `sda` and `sdb`, of two partitions each, whose root is on `sda1`.
    fn new() -> Self {
        let mut machine = Self { root: tempfile::tempdir().expect("a folder"), mounts: String::new() };
        for (disk, minor) in [("sda", 0), ("sdb", 16)] {
            let path = format!("pci0000:00/block/{disk}");
            machine.device(&path, &format!("8:{minor}"), &[]);
            for number in 1..=2 {
                machine.partition(&path, &format!("{disk}{number}"), &format!("8:{}", minor + number));
            }
        }
        machine.mount("8:1", "/", "ext4 /dev/sda1");
        machine
    }

    fn path(&self, path: &str) -> PathBuf {
        self.root.path().join(path)
    }

    fn write(&self, path: &str, text: &str) {
        fs::create_dir_all(self.path(path).parent().expect("a parent")).expect("a folder");
        fs::write(self.path(path), format!("{text}\n")).expect("a file");
    }

    fn link(&self, from: &str, to: &str) {
        fs::create_dir_all(self.path(from).parent().expect("a parent")).expect("a folder");
        symlink(self.path(to).canonicalize().expect("a device"), self.path(from)).expect("a link");
    }

    fn device(&self, path: &str, number: &str, members: &[&str]) {
        let (name, path) = (path.rsplit('/').next().expect("a name"), format!("sys/devices/{path}"));
        self.write(&format!("{path}/dev"), number);
        self.link(&format!("sys/dev/block/{number}"), &path);
        self.link(&format!("sys/class/block/{name}"), &path);
        for member in members {
            self.link(&format!("{path}/slaves/{member}"), &format!("sys/class/block/{member}"));
        }
    }

    fn partition(&self, disk: &str, name: &str, number: &str) {
        self.device(&format!("{disk}/{name}"), number, &[]);
        self.write(&format!("sys/devices/{disk}/{name}/partition"), "1");
    }

    /// Adds the device `dm-<minor>`, which is also `/dev/mapper/map<minor>`.
    fn mapping(&self, minor: u32, uuid: &str, members: &[&str]) {
        let path = format!("virtual/block/dm-{minor}");
        self.device(&path, &format!("253:{minor}"), members);
        self.write(&format!("sys/devices/{path}/dm/uuid"), uuid);
        self.write(&format!("sys/devices/{path}/dm/name"), &format!("map{minor}"));
    }

    fn mount(&mut self, number: &str, point: &str, kind_and_source: &str) {
        self.mounts +=
            &format!("36 35 {number} / {point} rw,noatime shared:1 master:2 - {kind_and_source} rw\n");
        self.write("proc/self/mountinfo", &self.mounts);
    }

    fn check(&self, path: &str) -> Result<(), String> {
        Host::at(self.root.path()).check(Path::new(path))
    }

    /// Mounts a device on the data directory, and checks that directory.
    fn with_data_on(&mut self, number: &str) -> Result<(), String> {
        self.mount(number, "/var/lib/okno", "ext4 /dev/disk");
        self.check("/var/lib/okno/db")
    }
}

fn plain(device: &str) -> Result<(), String> {
    Err(format!("the device {device} is not encrypted"))
}

#[test]
fn the_innermost_mount_decides() {
    let mut machine = Machine::new();
    assert_eq!(machine.check("/var/lib/okno"), plain("sda1"));
    machine.mapping(0, LUKS2, &["sda2"]);
    assert_eq!(machine.with_data_on("253:0"), Ok(()));
    assert_eq!(machine.check("/var/lib/okno-old"), plain("sda1"));
    machine.mount("253:0", "/srv/security\\040archive", "xfs /dev/mapper/map0");
    assert_eq!(machine.check("/srv/security archive/2026"), Ok(()));
    assert_eq!(machine.with_data_on("8:17"), plain("sdb1"), "a later mount hides the earlier one");
}

#[test]
fn every_member_under_lvm_or_raid_must_be_encrypted() {
    let mut machine = Machine::new();
    machine.mapping(0, LUKS2, &["sda2"]);
    machine.mapping(1, LUKS2, &["sdb2"]);
    machine.mapping(2, LVM, &["dm-0", "dm-1"]);
    assert_eq!(machine.with_data_on("253:2"), Ok(()));
    machine.mapping(3, LVM, &["dm-0", "sdb1"]);
    assert_eq!(machine.with_data_on("253:3"), plain("sdb1"));
    machine.device("virtual/block/md0", "9:0", &["dm-0", "dm-1"]);
    machine.partition("virtual/block/md0", "md0p1", "259:0");
    assert_eq!(machine.with_data_on("259:0"), Ok(()));
    machine.device("virtual/block/md1", "9:1", &["sda2", "sdb2"]);
    assert_eq!(machine.with_data_on("9:1"), plain("sda2"));
    machine.mapping(4, LVM, &["md1"]);
    machine.mapping(5, LUKS2, &["dm-4"]);
    assert_eq!(machine.with_data_on("253:5"), Ok(()), "LUKS on LVM on RAID");
}

#[test]
fn mappings_that_only_authenticate_do_not_count() {
    let mut machine = Machine::new();
    for (minor, uuid) in
        [(0, "CRYPT-INTEGRITY-okno"), (1, "CRYPT-VERITY-0123-okno"), (2, "mpath-3600"), (3, "")]
    {
        machine.mapping(minor, uuid, &["sda2"]);
        assert_eq!(machine.with_data_on(&format!("253:{minor}")), plain("sda2"), "{uuid}");
    }
}

#[test]
fn btrfs_is_checked_on_all_its_devices() {
    let mut machine = Machine::new();
    machine.mapping(0, LUKS2, &["sda2"]);
    machine.mount("0:35", "/data", "btrfs /dev/mapper/map0");
    machine.link("sys/fs/btrfs/1111/devices/dm-0", "sys/class/block/dm-0");
    machine.link("sys/fs/btrfs/2222/devices/sdb2", "sys/class/block/sdb2");
    assert_eq!(machine.check("/data"), Ok(()));
    machine.link("sys/fs/btrfs/1111/devices/sdb1", "sys/class/block/sdb1");
    assert_eq!(machine.check("/data"), plain("sdb1"));
}

#[test]
fn a_loop_device_is_as_encrypted_as_its_file() {
    let mut machine = Machine::new();
    machine.mapping(0, LUKS2, &["sda2"]);
    machine.mount("253:0", "/secret", "ext4 /dev/mapper/map0");
    machine.device("virtual/block/loop0", "7:0", &[]);
    for (file, encrypted) in [("/secret/image", true), ("/image", false), ("/var/lib/okno/image", false)] {
        machine.write("sys/devices/virtual/block/loop0/loop/backing_file", file);
        assert_eq!(machine.with_data_on("7:0").is_ok(), encrypted, "{file}");
    }
}

#[test]
fn what_cannot_be_checked_is_not_taken_for_encrypted() {
    let mut machine = Machine::new();
    machine.mount("0:50", "/net", "nfs4 server:/export");
    assert!(machine.check("/net/archive").unwrap_err().contains("(nfs4) cannot be checked"));
    machine.mount("0:25", "/run", "tmpfs tmpfs");
    assert_eq!(machine.check("/run/okno/files.key"), Ok(()));
    assert!(Host::at(&machine.path("absent")).check(Path::new("/run")).is_err());
}

#[test]
fn every_swap_area_is_checked() {
    let machine = Machine::new();
    let swap = || Host::at(machine.root.path()).unencrypted_swap();
    machine.write("proc/swaps", "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority");
    assert_eq!(swap(), []);
    machine.mapping(0, "CRYPT-PLAIN-swap", &["sda2"]);
    machine.device("virtual/block/zram0", "252:0", &[]);
    machine.write("sys/devices/virtual/block/zram0/backing_dev", "none");
    let areas = ["/dev/dm-0 partition", "/dev/zram0 partition", "/dev/sdb2 partition", "/swap\\040file file"];
    let lines: Vec<_> = areas.iter().map(|area| format!("{area}\t1048572\t\t0\t\t-2")).collect();
    machine.write("proc/swaps", &format!("Filename Type Size Used Priority\n{}", lines.join("\n")));
    let found: Vec<_> = swap().into_iter().map(|(path, reason)| (path, Err(reason))).collect();
    assert_eq!(found, [(PathBuf::from("/dev/sdb2"), plain("sdb2")), ("/swap file".into(), plain("sda1"))]);
}

#[test]
fn links_are_resolved_also_in_a_path_that_does_not_exist_yet() {
    let machine = Machine::new();
    machine.write("volume/file", "");
    machine.link("data", "volume");
    assert_eq!(
        resolve(&machine.path("data/new/db")),
        machine.path("volume").canonicalize().unwrap().join("new/db")
    );
    assert!(resolve(&machine.path("data/file")).to_str().unwrap().ends_with("volume/file"));
}
