//! Gathers the calls that a busy network thread receives in a row, so that the next thread wakes once for all of them.
//!
//! Passed on singly, each call wakes that thread, which preempts the receiver. Every later stage then works on a few
//! calls at a time with cold caches, and each of those small batches costs frames and fsyncs (ADR 0020).

use parking_lot::Mutex;

/// With fewer calls in flight, the host has time to spare, and a call is passed on at once.
const BUSY_FROM: usize = 8;
/// The size at which a batch is passed on although calls still arrive.
const BATCH_MAX: usize = 96;
/// The number of scheduler rounds without a new call that end a batch. A call needs one round from its socket to its
/// task, and another to get here.
const QUIET_ROUNDS: u32 = 2;

pub struct Gather<T>(Mutex<Vec<T>>);

impl<T> Default for Gather<T> {
    fn default() -> Self {
        Self(Mutex::new(Vec::new()))
    }
}

/// Passes the batch on when it is dropped, so that a cancelled call strands no others.
struct Open<'a, T, F: Fn(Vec<T>)>(&'a Gather<T>, F);

impl<T, F: Fn(Vec<T>)> Drop for Open<'_, T, F> {
    fn drop(&mut self) {
        let batch = std::mem::take(&mut *self.0.0.lock());
        if !batch.is_empty() {
            self.1(batch);
        }
    }
}

impl<T> Gather<T> {
    /// Adds a call to the current batch, which one of its calls gives to `pass`. No timer is involved: the first call
    /// waits only while the runtime keeps finding more.
    pub async fn add(&self, call: T, in_flight: usize, pass: impl Fn(Vec<T>)) {
        let mut size = {
            let mut batch = self.0.lock();
            batch.push(call);
            batch.len()
        };
        if (2..BATCH_MAX).contains(&size) {
            return;
        }
        let (_open, mut quiet) = (Open(self, pass), 0);
        while in_flight >= BUSY_FROM && (1..BATCH_MAX).contains(&size) && quiet < QUIET_ROUNDS {
            tokio::task::yield_now().await;
            let before = std::mem::replace(&mut size, self.0.lock().len());
            if size < before {
                // Another call has passed this batch on.
                return;
            }
            quiet = if size == before { quiet + 1 } else { 0 };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use std::sync::Arc;

    /// Returns the batches in which `count` concurrent calls are passed on.
    async fn batches(count: usize, in_flight: usize) -> Vec<Vec<usize>> {
        let (gather, passed) = (Arc::new(Gather::default()), Arc::new(Mutex::new(Vec::new())));
        let calls = (0..count).map(|call| {
            let (gather, passed) = (gather.clone(), passed.clone());
            tokio::spawn(async move { gather.add(call, in_flight, |batch| passed.lock().push(batch)).await })
        });
        futures::future::try_join_all(calls).await.unwrap();
        passed.lock().clone()
    }

    #[tokio::test]
    async fn a_busy_node_passes_every_call_on_once_in_order_and_in_few_batches() {
        let batches = batches(BATCH_MAX + 5, BUSY_FROM).await;
        assert_eq!(batches.concat(), Vec::from_iter(0..BATCH_MAX + 5));
        assert!(batches.len() <= 3 && batches[0].len() <= BATCH_MAX, "{batches:?}");
    }

    #[tokio::test]
    async fn a_quiet_node_delays_no_call() {
        assert_eq!(batches(2, BUSY_FROM - 1).await, [[0], [1]]);
    }

    #[tokio::test]
    async fn a_cancelled_call_does_not_strand_those_that_joined_it() {
        let (gather, passed) = (Gather::default(), Mutex::new(Vec::new()));
        let pass = |batch| passed.lock().push(batch);
        let mut first = Box::pin(gather.add(1, BUSY_FROM, pass));
        assert!((&mut first).now_or_never().is_none());
        gather.add(2, BUSY_FROM, pass).await;
        drop(first);
        assert_eq!(*passed.lock(), [[1, 2]]);
    }
}
