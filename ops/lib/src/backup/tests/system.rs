//! The clock and the file locks of the thread that runs a test. Time passes only when somebody waits, so a lease's term
//! costs nothing, and a holder is silent unless it is [`at_work`].

use crate::backup::target::WorkLock;
use std::{
    cell::{Cell, RefCell},
    fs::{File, TryLockError},
    rc::{Rc, Weak},
    time::{Duration, Instant},
};

/// What `flock` does on the target's share.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Locks {
    Shared,
    /// Each host locks only for itself, as NFS does with `nolock`.
    Local,
    /// NFS without its lock service.
    Failing,
}

thread_local! {
    static NOW: Cell<Instant> = Cell::new(Instant::now());
    static WORKING: RefCell<Vec<Weak<WorkLock>>> = const { RefCell::new(Vec::new()) };
    pub static LOCKS: Cell<Locks> = const { Cell::new(Locks::Shared) };
}

pub fn now() -> Instant {
    NOW.get()
}

pub fn sleep(time: Duration) {
    NOW.set(NOW.get() + time.max(Duration::from_secs(10)));
    for lock in WORKING.with_borrow(|all| Vec::from_iter(all.iter().filter_map(Weak::upgrade))) {
        lock.confirm().expect("a holder at work keeps its lease");
    }
}

/// Makes a lock's holder take steps while others wait.
pub fn at_work(lock: WorkLock) -> Rc<WorkLock> {
    let lock = Rc::new(lock);
    WORKING.with_borrow_mut(|all| all.push(Rc::downgrade(&lock)));
    lock
}

pub fn try_lock(file: &File, exclusive: bool) -> Result<(), TryLockError> {
    match LOCKS.get() {
        Locks::Shared if exclusive => file.try_lock(),
        Locks::Shared => file.try_lock_shared(),
        Locks::Local => Ok(()),
        Locks::Failing => Err(TryLockError::Error(std::io::Error::from_raw_os_error(libc::ENOLCK))),
    }
}
