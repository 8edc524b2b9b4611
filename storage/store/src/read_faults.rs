//! Lets a test fail one read of a client's call, to see that the call does not take the failure for "nothing there".
//!
//! The reads of Raft, apply and background work never fail here. Without the feature `mutants`, nothing does.

#[cfg(feature = "mutants")]
mod armed {
    use crate::error::StorageError;
    use std::{
        cell::Cell,
        future::poll_fn,
        pin::pin,
        sync::atomic::{AtomicU64, Ordering::Relaxed},
    };

    /// The number of reads up to the one that fails, or 0 if none will.
    static LEFT: AtomicU64 = AtomicU64::new(0);

    thread_local! {
        static IS_IN_CALL: Cell<bool> = const { Cell::new(false) };
    }

    /// Fails the `n`-th read that calls make from now on, or none if `n` is 0. Returns true if the previous order was still waiting.
    pub fn fail_nth(n: u64) -> bool {
        LEFT.swap(n, Relaxed) > 0
    }

    /// Marks a future as the work of a call.
    pub async fn of_call<F: Future>(work: F) -> F::Output {
        let mut work = pin!(work);
        poll_fn(|context| {
            let was = IS_IN_CALL.replace(true);
            let polled = work.as_mut().poll(context);
            IS_IN_CALL.set(was);
            polled
        })
        .await
    }

    /// Counts a lookup or a scan, and fails if it is the chosen one.
    pub fn next_read() -> Result<(), StorageError> {
        if IS_IN_CALL.get() && LEFT.try_update(Relaxed, Relaxed, |left| left.checked_sub(1)) == Ok(1) {
            return Err(StorageError::Engine("a test has failed this read".into()));
        }
        Ok(())
    }
}

#[cfg(feature = "mutants")]
pub use armed::{fail_nth, next_read, of_call};

/// Returns the future unchanged.
#[cfg(not(feature = "mutants"))]
#[inline(always)]
pub const fn of_call<F: Future>(work: F) -> F {
    work
}

/// Never fails.
#[cfg(not(feature = "mutants"))]
#[inline(always)]
pub const fn next_read() -> Result<(), crate::error::StorageError> {
    Ok(())
}
