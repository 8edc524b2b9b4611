//! Lists the recent commits of cases that portals opened. All watches of a node share the list, so that each commit is read
//! once for them, however many portals watch.

use crate::{backend::Backend, failure::Failure};
use okno_domain::entity::{EntityRef, Kind};
use okno_infra::identity;
use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
};
use tokio::sync::Mutex;

/// The maximum number of listed commits, and of cases whose opener is remembered.
const LISTED_MAX: usize = 10_000;
/// The number of journal rows that one call reads.
const ROWS_MAX: usize = 256;

#[derive(Default)]
pub struct Openers(Mutex<Recent>);

#[derive(Default)]
struct Recent {
    /// The list covers the log indexes after `after`, up to and including `through`.
    after: u64,
    through: u64,
    /// The index of each commit, and the portal that opened its case.
    commits: VecDeque<(u64, Arc<str>)>,
    portals: HashMap<String, Option<Arc<str>>>,
}

impl Openers {
    /// Returns the last log index up to which no commit after `after` concerns the portal's cases. Returns `None` if the list
    /// does not reach back to `after`.
    pub(super) async fn skip(
        &self,
        backend: &Backend,
        portal: &str,
        after: u64,
    ) -> Result<Option<u64>, Failure> {
        let mut recent = self.0.lock().await;
        if after > recent.through.saturating_add(LISTED_MAX as u64) || recent.through == 0 {
            *recent = Recent { after, through: after, ..Recent::default() };
        }
        if after < recent.after {
            return Ok(None);
        }
        if recent.through < backend.query.applied().0 {
            recent.extend(backend)?;
        }
        let first = recent.commits.partition_point(|(index, _)| *index <= after);
        let own = recent.commits.range(first..).find(|(_, opener)| **opener == *portal);
        Ok((after >= recent.after).then(|| own.map_or(recent.through.max(after), |(index, _)| index - 1)))
    }
}

impl Recent {
    fn extend(&mut self, backend: &Backend) -> Result<(), Failure> {
        let found = backend.blocking_read(|| backend.query.changes(self.through, ROWS_MAX))?;
        let mut commits = Vec::new();
        for change in found.changes {
            if let Some(case) = change.entity.filter(|entity| entity.kind == Kind::Case) {
                commits.extend(self.portal_of(backend, case)?.map(|portal| (change.index, portal)));
            }
        }
        self.commits.extend(commits);
        self.through = found.through;
        let dropped = self.commits.drain(..self.commits.len().saturating_sub(LISTED_MAX)).next_back();
        self.after = dropped.map_or(self.after, |(index, _)| index);
        Ok(())
    }

    /// Reads the opener from a case's first journal row, which an erasure keeps.
    fn portal_of(&mut self, backend: &Backend, case: EntityRef) -> Result<Option<Arc<str>>, Failure> {
        if let Some(portal) = self.portals.get(&case.id) {
            return Ok(portal.clone());
        }
        let first = backend.blocking_read(|| backend.query.history(&case, 0, 1))?.pop();
        let opener = first.map(|entry| entry.origin.principal);
        let portal =
            opener.filter(|by| by.kind == identity::Kind::Portal.name()).map(|by| Arc::from(by.id.as_str()));
        if self.portals.len() >= LISTED_MAX {
            self.portals.clear();
        }
        self.portals.insert(case.id, portal.clone());
        Ok(portal)
    }
}
