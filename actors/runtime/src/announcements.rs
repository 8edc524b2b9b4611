//! Tells the readers of a node what it has applied.

use ahash::AHashMap;
use okno_domain::entity::Kind;
use okno_storage::state::AppliedSlice;
use parking_lot::Mutex;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};
use tokio::sync::broadcast;

/// The maximum number of accounts whose state is remembered. A large region has a few thousand clerks.
const ACCOUNTS_MAX: usize = 16_384;

#[derive(Default)]
struct Known {
    /// The last index at which an account may have changed.
    accounts_changed: u64,
    /// Whether each account that has called since then is closed.
    closed: AHashMap<String, bool>,
}

pub(crate) struct Announcements {
    pub all: broadcast::Sender<Arc<AppliedSlice>>,
    /// The slices with anything but commits of cases, which are most of a cluster's work.
    pub beside_cases: broadcast::Sender<Arc<AppliedSlice>>,
    /// The last index that was announced, or 0 in an office server.
    index: AtomicU64,
    known: Mutex<Known>,
}

/// Returns true if `test` holds for the kind of an entry. A slice without entries stands for an installed snapshot,
/// which may have changed anything.
fn may_have(slice: &AppliedSlice, test: fn(Option<&str>) -> bool) -> bool {
    slice.entries.is_empty()
        || slice.entries.iter().any(|entry| test(entry.entity.as_ref().map(|entity| entity.kind())))
}

impl Announcements {
    /// Creates channels in which a receiver may lag by `capacity` slices. The slices after `index` will be announced.
    pub fn new(capacity: usize, index: u64) -> Arc<Self> {
        let (all, beside_cases) = (broadcast::Sender::new(capacity), broadcast::Sender::new(capacity));
        Arc::new(Self { all, beside_cases, index: index.into(), known: Mutex::default() })
    }

    /// Passes a slice to the subscribers. An office server does no more, because its rows also change without one.
    pub fn broadcast(&self, slice: &Arc<AppliedSlice>) {
        // Having no receivers is not an error.
        if may_have(slice, |kind| kind != Some(Kind::Case.name())) {
            let _nobody = self.beside_cases.send(Arc::clone(slice));
        }
        let _nobody = self.all.send(Arc::clone(slice));
    }

    /// Announces a slice of the log.
    pub fn send(&self, slice: &Arc<AppliedSlice>) {
        self.broadcast(slice);
        let mut known = self.known.lock();
        if may_have(slice, |kind| kind == Some(Kind::Account.name())) {
            known.accounts_changed = slice.last;
            known.closed.clear();
        }
        self.index.store(slice.last, Ordering::Release);
    }

    pub fn index(&self) -> u64 {
        self.index.load(Ordering::Acquire)
    }

    /// Returns whether an account is closed at the index `applied` or later. It calls `read` unless that is known.
    pub fn is_closed<E>(
        &self,
        id: &str,
        applied: u64,
        read: impl FnOnce() -> Result<bool, E>,
    ) -> Result<bool, E> {
        let changed = {
            let known = self.known.lock();
            match known.closed.get(id) {
                // The store has a slice before it is announced.
                Some(closed) if self.index() >= applied.max(1) => return Ok(*closed),
                _ => known.accounts_changed,
            }
        };
        let (closed, mut known) = (read()?, self.known.lock());
        if known.accounts_changed == changed && known.closed.len() < ACCOUNTS_MAX {
            known.closed.insert(id.to_owned(), closed);
        }
        Ok(closed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_storage::{
        commit::{EntityKey, Outcome},
        state::AppliedEntry,
    };

    fn slice(index: u64, entity: &str) -> Arc<AppliedSlice> {
        let entity = EntityKey::parse(entity).ok();
        let entry = AppliedEntry {
            index,
            term: 1,
            outcome: Outcome::Applied,
            entity,
            sent: Vec::new(),
            timers: Vec::new(),
            changed: true,
        };
        Arc::new(AppliedSlice { first: index, last: index, entries: vec![entry], ..AppliedSlice::default() })
    }

    /// Asks about an account that the store has as `stored` at the index `applied`.
    fn is_closed(announcements: &Announcements, applied: u64, stored: bool) -> bool {
        announcements.is_closed::<()>("operator:anna", applied, || Ok(stored)).unwrap()
    }

    #[test]
    fn an_account_is_remembered_until_anything_may_have_changed_it() {
        let snapshot = Arc::new(AppliedSlice { first: 3, last: 3, ..AppliedSlice::default() });
        for change in [Some(slice(3, "account/operator:anna")), Some(snapshot), None] {
            let announcements = Announcements::new(8, 0);
            announcements.send(&slice(1, "case/a"));
            assert!(!is_closed(&announcements, 1, false));
            announcements.send(&slice(2, "case/a"));
            assert!(!is_closed(&announcements, 2, true), "the store is not read again");
            // Without a change, the store has applied a slice that is not announced yet.
            change.inspect(|change| announcements.send(change));
            assert!(is_closed(&announcements, 3, true));
        }
    }

    #[test]
    fn a_read_that_a_closure_overtook_is_not_remembered() {
        let announcements = Announcements::new(8, 0);
        let overtaken = || {
            announcements.send(&slice(1, "account/operator:anna"));
            Ok::<_, ()>(false)
        };
        assert_eq!(announcements.is_closed("operator:anna", 0, overtaken), Ok(false));
        assert!(is_closed(&announcements, 1, true));
    }

    #[test]
    fn commits_of_cases_wake_only_the_subscribers_of_everything() {
        let announcements = Announcements::new(8, 0);
        let (all, others) = (announcements.all.subscribe(), announcements.beside_cases.subscribe());
        announcements.send(&slice(1, "case/a"));
        announcements.send(&slice(2, "file/a"));
        assert_eq!((all.len(), others.len(), announcements.index()), (2, 1, 2));
    }
}
