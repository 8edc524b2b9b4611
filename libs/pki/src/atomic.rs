//! Replaces a file so that a reader sees the old contents or the new ones, also after a loss of power.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::OpenOptionsExt,
    path::Path,
};

/// Creates `<path>.new` with `mode` less the umask, lets `fill` write it, syncs it and renames it to `path`.
///
/// A path may have only one writer at a time. A caller that must not get the old contents back after a loss of power
/// also syncs the directory.
pub fn write(path: &Path, mode: u32, fill: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<()> {
    write_through(&path.with_added_extension("new"), path, mode, fill)
}

/// Like [`write()`], with a temporary name of the caller's choice on the same file system.
pub fn write_through(
    temporary: &Path,
    path: &Path,
    mode: u32,
    fill: impl FnOnce(&mut File) -> io::Result<()>,
) -> io::Result<()> {
    // A leftover from an interrupted run may have other permissions.
    let _ = fs::remove_file(temporary);
    let mut file = File::options().write(true).create_new(true).mode(mode).open(temporary)?;
    fill(&mut file)?;
    file.sync_all()?;
    fs::rename(temporary, path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{io::Write, os::unix::fs::PermissionsExt};

    #[test]
    fn a_leftover_passes_on_neither_its_contents_nor_its_mode() {
        let directory = tempfile::tempdir().unwrap();
        let [path, leftover] = ["key.pem", "key.pem.new"].map(|name| directory.path().join(name));
        fs::write(&leftover, "a longer leftover").unwrap();
        fs::set_permissions(&leftover, fs::Permissions::from_mode(0o666)).unwrap();
        write(&path, 0o600, |file| file.write_all(b"new")).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert!(!leftover.exists());
    }

    #[test]
    fn only_a_complete_write_replaces_the_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state");
        fs::write(&path, "old").unwrap();
        let failed =
            write(&path, 0o644, |file| file.write_all(b"ne").and(Err(io::ErrorKind::StorageFull.into())));
        assert_eq!(failed.unwrap_err().kind(), io::ErrorKind::StorageFull);
        assert_eq!(fs::read(&path).unwrap(), b"old");
        write(&path, 0o644, |file| file.write_all(b"new")).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
    }
}
