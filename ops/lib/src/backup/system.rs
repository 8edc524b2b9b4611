//! The clock and the file locks that leases and locks use. Tests replace this module with `tests/system.rs`, so that a
//! term passes at once, and a share's locks can be local or fail.

use std::{
    fs::{File, TryLockError},
    time::Instant,
};

pub use std::thread::sleep;

pub fn now() -> Instant {
    Instant::now()
}

pub fn try_lock(file: &File, exclusive: bool) -> Result<(), TryLockError> {
    if exclusive { file.try_lock() } else { file.try_lock_shared() }
}
