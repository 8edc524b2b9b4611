//! Lists a directory while ignoring the entries that file systems create themselves, so that a fresh volume
//! counts as empty.

use std::{
    ffi::{OsStr, OsString},
    fs, io,
    path::Path,
};

/// The directories that file systems create: for recovered files (ext) and for snapshots (NFS servers, btrfs,
/// ZFS).
const SYSTEM_DIRECTORIES: [&str; 4] = ["lost+found", ".snapshot", ".snapshots", ".zfs"];
/// The prefix, followed by a hexadecimal number, that an NFS client gives a file that was deleted while open.
const NFS_PREFIX: &str = ".nfs";

/// Returns the sorted names in a directory, excluding the file system's own entries. A missing directory
/// counts as empty.
pub fn contents(directory: &Path) -> io::Result<Vec<OsString>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut names = Vec::new();
    for entry in entries {
        let entry = entry?;
        if !is_system_entry(&entry.file_name(), entry.file_type()?.is_dir()) {
            names.push(entry.file_name());
        }
    }
    names.sort();
    Ok(names)
}

fn is_system_entry(name: &OsStr, directory: bool) -> bool {
    let Some(name) = name.to_str() else { return false };
    if directory {
        return SYSTEM_DIRECTORIES.contains(&name);
    }
    let number = name.strip_prefix(NFS_PREFIX).unwrap_or_default();
    !number.is_empty() && number.bytes().all(|b| b.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fresh_volume_is_empty() {
        let root = tempfile::tempdir().expect("directory");
        let path = root.path();
        assert_eq!(contents(&path.join("absent")).expect("reads").len(), 0);
        for name in SYSTEM_DIRECTORIES {
            fs::create_dir(path.join(name)).expect("made");
        }
        fs::write(path.join(".nfs000000000a1b2c3d00000001"), "").expect("written");
        assert_eq!(contents(path).expect("reads").len(), 0);
        for name in [".nfs", ".nfs-mine", "lost", "db"] {
            fs::write(path.join(name), "").expect("written");
            assert_eq!(contents(path).expect("reads"), [name], "{name}");
            fs::remove_file(path.join(name)).expect("removed");
        }
        fs::remove_dir(path.join("lost+found")).expect("removed");
        fs::write(path.join("lost+found"), "no directory").expect("written");
        assert_eq!(contents(path).expect("reads"), ["lost+found"]);
    }
}
