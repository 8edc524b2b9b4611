//! Counts what the reports say about each case.

use crate::histories::cluster::IN_MEMORY;
use okno_domain::entity::EntityRef;
use okno_reports::{
    Error,
    extract::{Entry, Extractor, JournalHistory},
};
use okno_runtime::Snapshot;
use std::collections::BTreeMap;

/// The number of facts of each kind, without zeros.
pub type Counts = BTreeMap<&'static str, i32>;

pub struct Reports {
    extractor: Extractor,
    through: u64,
    counts: BTreeMap<String, Counts>,
}

struct Journal<'a>(&'a Snapshot);

impl JournalHistory for Journal<'_> {
    fn replay(&self, entity: &EntityRef, before: u64, each: &mut dyn FnMut(Entry<'_>)) -> Result<(), Error> {
        for row in
            self.0.history(entity, 0, usize::MAX).expect(IN_MEMORY).iter().filter(|row| row.index < before)
        {
            each(Entry { index: row.index, time_ms: row.time_ms, delay_ms: 0, entity, events: &row.events });
        }
        Ok(())
    }
}

impl Reports {
    pub fn new(snapshot: &Snapshot) -> Self {
        let through = snapshot.applied_index;
        Self {
            extractor: Extractor::new(&Journal(snapshot), through).expect(IN_MEMORY),
            through,
            counts: BTreeMap::new(),
        }
    }

    pub fn catch_up(&mut self, snapshot: &Snapshot) {
        let (changes, mut facts) = (snapshot.changes(self.through, usize::MAX).expect(IN_MEMORY), Vec::new());
        for change in &changes.changes {
            let Some(entity) = &change.entity else { continue };
            let entry = Entry {
                index: change.index,
                time_ms: change.decided_ms,
                delay_ms: 0,
                entity,
                events: &change.events,
            };
            self.extractor.process(entry, &Journal(snapshot), &mut facts).expect(IN_MEMORY);
        }
        for fact in facts {
            let counts = self.counts.entry(fact.subject).or_default();
            *counts.entry(fact.kind.name()).or_default() += if fact.retracts { -1 } else { 1 };
            counts.retain(|_, count| *count != 0);
        }
        self.through = changes.through;
    }

    pub fn of(&self, case: &str) -> Counts {
        self.counts.get(case).cloned().unwrap_or_default()
    }
}
