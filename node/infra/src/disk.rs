//! The size and free space of a file system.

use std::{ffi::CString, io, os::unix::ffi::OsStrExt, path::Path};

/// Returns the bytes that may still be written to the file system of `directory`.
pub fn free_bytes(directory: &Path) -> io::Result<u64> {
    free_and_total_bytes(directory).map(|(free, _)| free)
}

/// Returns the free space and the size of the file system of `directory`.
pub fn free_and_total_bytes(directory: &Path) -> io::Result<(u64, u64)> {
    stats(directory).map(|stats| (stats.f_bavail * stats.f_frsize, stats.f_blocks * stats.f_frsize))
}

/// Returns the free and the total inodes. A file system without a limit reports a total of 0.
pub fn free_and_total_inodes(directory: &Path) -> io::Result<(u64, u64)> {
    stats(directory).map(|stats| (stats.f_favail, stats.f_files))
}

#[allow(unsafe_code)]
fn stats(directory: &Path) -> io::Result<libc::statvfs> {
    let path = CString::new(directory.as_os_str().as_bytes()).map_err(io::Error::other)?;
    // SAFETY: an all-zero statvfs is a valid value of that plain C structure.
    let mut stats: libc::statvfs = unsafe { std::mem::zeroed() };
    // SAFETY: `path` is NUL-terminated, the second argument points to a valid statvfs, and both outlive the
    // call.
    if unsafe { libc::statvfs(path.as_ptr(), &raw mut stats) } != 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(stats)
}
