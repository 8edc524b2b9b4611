//! Queries for outdated cases: those that lack data introduced by a later feature level, and those whose
//! deadlines were computed with a superseded production calendar. A node updates them in the background.

use crate::{
    load::load_state,
    query::{ListCursor, Snapshot, after_prefix},
    world::World,
};
use okno_domain::{
    case::{Case, Command, State},
    entity::{EntityRef, Kind},
    rows::{self, Table},
};
use okno_storage::{commit::EntityKey, error::StorageError};

/// The ids of the cases found, and the cursor of the next page (`None` on the last page).
type Page = (Vec<String>, Option<ListCursor>);

impl Snapshot {
    /// See [`Query::outdated_cases`](crate::query::Query::outdated_cases).
    pub(crate) fn outdated_cases(
        &self,
        (level, world): (u32, &World),
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<Page, StorageError> {
        self.scan_after(Table::CaseByOffice, (&[], &after_prefix(&[])), after, limit, |this| {
            Ok(self.upgrade_of(this, level, world)?.is_some())
        })
    }

    /// See [`Query::miscounted_cases`](crate::query::Query::miscounted_cases).
    pub(crate) fn miscounted_cases(
        &self,
        world: &World,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<Page, StorageError> {
        self.running_cases(after, limit, |loaded| {
            let timer =
                |name: &str| loaded.timers.iter().find(|timer| timer.name == name).map(|timer| timer.due_ms);
            loaded.state.needs_recount(&world.catalogue, &world.directory, timer)
        })
    }

    /// Scans a page of the open cases for those whose deadline the calendars of `world` would move.
    pub fn moved_cases(
        &self,
        world: &World,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<Page, StorageError> {
        self.running_cases(after, limit, |loaded| {
            loaded.state.is_moved_by(&world.catalogue, &world.directory)
        })
    }

    fn running_cases(
        &self,
        after: Option<&ListCursor>,
        limit: usize,
        is_wanted: impl Fn(crate::load::LoadedState<Case>) -> bool,
    ) -> Result<Page, StorageError> {
        // The states from acceptance to hand-over are adjacent in the index.
        let from = rows::case_by_state_prefix(State::Accepted, None);
        let to = after_prefix(&rows::case_by_state_prefix(State::ReadyForIssue, None));
        self.scan_after(Table::CaseByState, (&from, &to), after, limit, |this| {
            Ok(load_state::<Case>(&self.view, this)?.is_some_and(&is_wanted))
        })
    }

    fn scan_after(
        &self,
        table: Table,
        (from, to): (&[u8], &[u8]),
        after: Option<&ListCursor>,
        limit: usize,
        is_outdated: impl Fn(&EntityRef) -> Result<bool, StorageError>,
    ) -> Result<Page, StorageError> {
        let place =
            after.and_then(|after| Some((after.key.as_slice(), EntityKey::parse(&after.entity).ok()?)));
        let scan_after = place.as_ref().map(|(key, entity)| (*key, entity));
        let rows = self.view.rows(table.number(), from, to, scan_after, limit)?;
        let next = rows.last().filter(|_| rows.len() == limit);
        let next = next.map(|(key, entity)| ListCursor { key: key.to_vec(), entity: entity.to_string() });
        let mut found = Vec::new();
        for (_, entity) in rows {
            let this = EntityRef { kind: Kind::Case, id: entity.id().to_owned() };
            if is_outdated(&this)? {
                found.push(this.id);
            }
        }
        Ok((found, next))
    }

    /// Returns the next command that a case needs at a feature level. It depends on the state alone, so an interrupted migration
    /// resumes wherever it stopped.
    pub fn upgrade_of(
        &self,
        this: &EntityRef,
        level: u32,
        world: &World,
    ) -> Result<Option<Command>, StorageError> {
        let is_outdated = |case: Case| {
            case.head().number.is_none()
                || !case.is_listed()
                || case.missing_work_rows(level).or(case.missing_search_rows(level)).is_some()
        };
        let listed = self.case_for_lists(this)?;
        let may_lack_list = |case: &Case| case.is_open() || case.has_result() || !case.payments().is_empty();
        let whole =
            if listed.as_ref().is_some_and(may_lack_list) { self.entity::<Case>(&this.id)? } else { None };
        let lacks_list = |case: Case| case.lacks_list(world.at(case.head().changed_ms), level);
        if listed.is_some_and(is_outdated) || whole.map(|read| read.value).is_some_and(lacks_list) {
            return Ok(Some(Command::BringUpToDate));
        }
        if level < okno_domain::level::PARTIES {
            return Ok(None);
        }
        Ok(self.backfill_of(&this.id, &world.catalogue)?.map(|found| Command::Backfill(Box::new(found))))
    }
}
