//! A limited number of places, such as connections or watches, of which no single holder can take all.
//!
//! A holder gets another place only while it holds fewer than remain free. One holder therefore gets half of
//! the places, a second greedy one half of the rest, and so on.

use parking_lot::Mutex;
use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

#[derive(Debug, Clone)]
pub struct Shares(Arc<Mutex<Places>>);

#[derive(Debug)]
struct Places {
    free: usize,
    assured: usize,
    most: usize,
    /// The number of places of each holder that has any.
    held: HashMap<Arc<str>, usize>,
}

/// A place, which is released when this is dropped.
#[derive(Debug)]
pub struct Place {
    shares: Shares,
    holder: Arc<str>,
}

impl Shares {
    /// Creates `total` places. A holder with fewer than `assured` may take any free one.
    pub fn new(total: usize, assured: usize) -> Self {
        Self(Arc::new(Mutex::new(Places { free: total, assured, most: total, held: HashMap::new() })))
    }

    /// Creates as many places as are asked for, but at most `most` for each holder.
    pub fn of_each(most: usize) -> Self {
        Self(Arc::new(Mutex::new(Places { free: usize::MAX, assured: most, most, held: HashMap::new() })))
    }

    /// Takes a place, or returns `None` if none is free or `holder` has its share.
    pub fn take(&self, holder: &str) -> Option<Place> {
        let mut places = self.0.lock();
        let held = places.held.get(holder).copied().unwrap_or(0);
        if places.free == 0 || held >= places.free.max(places.assured).min(places.most) {
            return None;
        }
        let holder = Arc::<str>::from(holder);
        places.free -= 1;
        places.held.insert(holder.clone(), held + 1);
        Some(Place { shares: self.clone(), holder })
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut places = self.shares.0.lock();
        places.free += 1;
        if let Some(held) = places.held.remove(&self.holder).filter(|held| *held > 1) {
            places.held.insert(self.holder.clone(), held - 1);
        }
    }
}

/// Lets a few pieces of costly work, such as prints or reports, run at once. The holders that wait take turns, so nobody waits
/// behind the whole backlog of another.
#[derive(Debug)]
pub struct Turns {
    at_once: usize,
    running: Arc<Semaphore>,
    waiting: Shares,
    /// Each holder's own line, which lets only `at_once` of its pieces into the common one.
    lines: Mutex<HashMap<String, Weak<Semaphore>>>,
}

/// The right to run, which ends when this is dropped.
#[derive(Debug)]
pub struct Turn {
    _running: OwnedSemaphorePermit,
    _own: OwnedSemaphorePermit,
}

impl Turns {
    /// One holder may have `waiting_max` pieces waiting, and all together twice as many.
    pub fn new(at_once: usize, waiting_max: usize) -> Self {
        let waiting = Shares::new(waiting_max.saturating_mul(2), 1);
        let running = Arc::new(Semaphore::new(at_once));
        Self { at_once, running, waiting, lines: Mutex::default() }
    }

    /// Waits for a turn. Returns `None` at once if `holder` has its share of the places for waiting.
    pub async fn take(&self, holder: &str) -> Option<Turn> {
        let _place = self.waiting.take(holder)?;
        let own = self.line_of(holder).acquire_owned().await.ok()?;
        let running = self.running.clone().acquire_owned().await.ok()?;
        Some(Turn { _running: running, _own: own })
    }

    fn line_of(&self, holder: &str) -> Arc<Semaphore> {
        let mut lines = self.lines.lock();
        if let Some(line) = lines.get(holder).and_then(Weak::upgrade) {
            return line;
        }
        lines.retain(|_, line| line.strong_count() > 0);
        let line = Arc::new(Semaphore::new(self.at_once));
        lines.insert(holder.to_owned(), Arc::downgrade(&line));
        line
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::future::join_all;

    #[tokio::test]
    async fn nobody_waits_behind_the_backlog_of_a_greedy_holder() {
        let (turns, order) = (Turns::new(1, 4), Mutex::new(String::new()));
        let work = async |holder: &str| {
            let _turn = turns.take(holder).await?;
            tokio::task::yield_now().await;
            order.lock().push_str(holder);
            Some(())
        };
        let done = join_all(["g", "g", "g", "g", "g", "g", "g", "c"].map(work)).await;
        assert_eq!(done.iter().filter(|done| done.is_none()).count(), 2);
        assert_eq!(*order.lock(), "gcgggg");
    }

    #[test]
    fn a_greedy_holder_leaves_room_for_others() {
        let shares = Shares::new(64, 1);
        let all_of = |holder| std::iter::from_fn(|| shares.take(holder)).collect::<Vec<_>>();
        let (first, second) = (all_of("a"), all_of("b"));
        assert_eq!((first.len(), second.len()), (32, 16));
        assert!(shares.take("c").is_some());
        drop((first, second));
        assert!(shares.0.lock().held.is_empty());
        assert_eq!(all_of("b").len(), 32);
    }
}
