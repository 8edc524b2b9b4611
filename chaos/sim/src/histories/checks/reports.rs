//! Counts and checks what the reports say about each case.

use super::Invariant::Facts;
use crate::histories::{cluster::IN_MEMORY, world::World};
use jiff::civil::Date;
use okno_domain::{
    case::{Case, is_done},
    entity::EntityRef,
};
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
    /// The extractor of a node that has restarted.
    restarted: Option<Extractor>,
    /// The day and kind of each case's earliest fact.
    earliest: BTreeMap<String, (Date, &'static str)>,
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
            restarted: None,
            earliest: BTreeMap::new(),
            through,
            counts: BTreeMap::new(),
        }
    }

    pub fn restart(&mut self, snapshot: &Snapshot) {
        self.restarted = Some(Extractor::new(&Journal(snapshot), self.through).expect(IN_MEMORY));
    }

    /// Counts the new facts, and returns the kinds of those on which the two extractors disagree.
    pub fn catch_up(&mut self, snapshot: &Snapshot) -> Vec<&'static str> {
        let mut others = Vec::new();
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
            if let Some(restarted) = &mut self.restarted {
                restarted.process(entry, &Journal(snapshot), &mut others).expect(IN_MEMORY);
            }
        }
        let differing = facts.iter().chain(&others).filter(|fact| {
            let [own, other] = [&facts, &others].map(|all| all.iter().filter(|one| one == fact).count());
            self.restarted.is_some() && own != other
        });
        let differing = differing.map(|fact| fact.kind.name()).collect();
        for fact in facts {
            let dated = (fact.day, fact.kind.name());
            self.earliest
                .entry(fact.subject.clone())
                .and_modify(|own| *own = dated.min(*own))
                .or_insert(dated);
            let counts = self.counts.entry(fact.subject).or_default();
            *counts.entry(fact.kind.name()).or_default() += if fact.retracts { -1 } else { 1 };
            counts.retain(|_, count| *count != 0);
        }
        self.through = changes.through;
        differing
    }

    pub fn of(&self, case: &str) -> Counts {
        self.counts.get(case).cloned().unwrap_or_default()
    }
}

impl World {
    pub(super) fn check_facts(&mut self, slot: usize, case: &Case) {
        let counts = self.reports.of(case.id());
        let way = if case.exchanges().next().is_some() { "electronic" } else { "manual" };
        if case.is_annulled() {
            for kind in counts.keys() {
                self.expect(false, Facts, "a report counts an annulled case", &(kind, way));
            }
        } else if is_done(case.state()) && self.taken.iter().all(|request| request.case != case.id()) {
            let have_ended = counts.get("requested") <= counts.get("answered");
            let way = if case.requests().len() > case.exchanges().count() { "manual" } else { way };
            self.expect(have_ended, Facts, "a request of a closed case has no end", &way);
        }
        if let Some((day, kind)) = self.reports.earliest.get(case.id()).copied() {
            self.expect(
                Some(day) >= self.cases[slot].imported_on,
                Facts,
                "a report counts a day before the import",
                &kind,
            );
        }
    }
}
