//! Work lists (R-C13): cases by any combination of office, state, service, officer, urgency and day of opening.
//!
//! [`Table::CaseForWork`] has one key range per state and office, ordered by opening time. A query merges its ranges,
//! filters and counts by the keys alone, and loads only the cases of its page. It stops after a fixed number of rows.
//! The page then holds the matches up to the point that every range has reached, and the next page starts there.

use crate::{
    load::load_partial,
    query::{SCAN_ROWS_MAX, Snapshot, after_prefix},
};
use jiff::civil::Date;
use okno_domain::{
    case::{Case, State, is_done, todo::Queue, work::Comment},
    entity::{EntityRef, Kind},
    rows::{self, KeyDay, Table, WorkFacts},
    time::{local_date, local_hour_ms, plus_days},
};
use okno_storage::commit::EntityKey;
use okno_storage::error::StorageError;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, BinaryHeap},
};

/// The number of index rows that one call examines. A list of unfinished cases has no such limit, so its counts are exact.
pub const ROWS_MAX: usize = 150_000;
/// Loading a case's facts takes about as long as examining this many rows.
const LOAD_COST: usize = 40;
/// The number of rows that are read from one range before the merge turns to another.
const BATCH_MAX: usize = 4_096;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Urgency {
    /// The deadline has passed.
    Overdue,
    /// The deadline is today or has passed.
    Due,
    /// The last day for passing the case on is today or has passed.
    Transfer,
}

impl Urgency {
    fn holds(self, facts: &WorkFacts<'_>, today: KeyDay) -> bool {
        match self {
            Self::Overdue => facts.deadline < today,
            Self::Due => facts.deadline <= today,
            Self::Transfer => facts.transfer <= today,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Order {
    #[default]
    Newest,
    Oldest,
    /// By deadline. A list that one call cannot examine completely falls back to [`Order::Oldest`].
    Deadline,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Filter {
    /// The offices, with their UTC offsets in minutes.
    pub offices: BTreeMap<String, i32>,
    /// Empty means the unfinished states.
    pub states: Vec<State>,
    pub service: Option<String>,
    /// Empty means any officer. An empty id selects the cases without one.
    pub officers: Vec<String>,
    pub urgency: Option<Urgency>,
    pub queue: Option<Queue>,
    pub opened_from: Option<Date>,
    pub opened_to: Option<Date>,
}

impl Filter {
    /// Returns true if the list may reach into the archive.
    pub fn has_finished(&self) -> bool {
        State::ALL.into_iter().any(|state| is_done(state) && self.includes(state))
    }

    fn includes(&self, state: State) -> bool {
        let chosen = if self.states.is_empty() { !is_done(state) } else { self.states.contains(&state) };
        chosen
            && self.queue.is_none_or(|queue| queue.may_have(state))
            && (self.urgency.is_none() || state.term_runs())
    }

    fn matches(&self, facts: &WorkFacts<'_>, today: KeyDay) -> bool {
        self.urgency.is_none_or(|urgency| urgency.holds(facts, today))
            && self.service.as_ref().is_none_or(|service| service.as_bytes() == facts.service)
            && (self.officers.is_empty() || self.officers.iter().any(|id| id.as_bytes() == facts.officer))
            // A case that has rows in two of the offices counts only in its own.
            && (facts.home.is_empty() || !self.offices.contains_key(&*String::from_utf8_lossy(facts.home)))
    }
}

#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    pub filter: &'a Filter,
    /// For a later page, this must be the previous page's [`Page::order`].
    pub order: Order,
    /// The previous page's [`Page::next`], or empty.
    pub after: &'a [u8],
    pub size: usize,
    pub now_ms: i64,
    /// False while older cases may lack their rows. The query then loads the facts of each case.
    pub indexed: bool,
    /// False while older cases may lack their rows in the queues. A query for a queue then loads each case.
    pub has_queues: bool,
    pub rows_max: usize,
}

/// The number of an officer's unfinished cases, and how many of them have each [`Urgency`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Load {
    pub cases: u32,
    pub overdue: u32,
    pub due: u32,
    pub transfer: u32,
}

#[derive(Debug)]
pub struct Page {
    pub cases: Vec<Case>,
    pub order: Order,
    pub next: Option<Vec<u8>>,
    /// True if the call examined every remaining row. The counts of a first page are then exact.
    pub complete: bool,
    pub states: Vec<(State, u32)>,
    /// The loads by the bytes of the officer's id.
    pub officers: BTreeMap<Vec<u8>, Load>,
}

/// The rows of one state and office.
struct Range {
    state: State,
    today: KeyDay,
    prefix: Vec<u8>,
    from: Vec<u8>,
    to: Vec<u8>,
}

/// The first cases of a list, each with its position. Positions compare in the order of the list.
struct Best {
    size: usize,
    cases: BinaryHeap<(Vec<u8>, String)>,
}

impl Best {
    fn offer(&mut self, position: &[u8], entity: &[u8]) {
        // One case more than the page holds shows whether another page follows.
        if self.cases.len() > self.size {
            if self.cases.peek().is_some_and(|(last, _)| last.as_slice() <= position) {
                return;
            }
            self.cases.pop();
        }
        self.cases.push((position.to_vec(), case_id(entity)));
    }
}

pub(super) fn case_id(entity: &[u8]) -> String {
    String::from_utf8_lossy(entity).trim_start_matches("case/").to_owned()
}

/// A query in progress. A position in time is a row's key after its office, with its entity. For [`Order::Newest`] its
/// bits are inverted. A position by deadline has the deadline before that.
struct Merge<'a> {
    request: Request<'a>,
    /// The ids of the cases in the filter's queue, if it names one.
    queued: Option<BTreeSet<String>>,
    by_time: Best,
    by_deadline: Best,
    /// The counts by state number.
    states: [u32; 256],
    officers: BTreeMap<Vec<u8>, Load>,
    /// A buffer for the current row's position, which saves an allocation per row.
    position: Vec<u8>,
}

impl Merge<'_> {
    /// Converts between the end of a stored key and a position in time.
    fn directed(order: Order, bytes: &mut [u8]) {
        if order == Order::Newest {
            bytes.iter_mut().for_each(|byte| *byte = !*byte);
        }
    }

    fn take(&mut self, range: &Range, facts: &WorkFacts<'_>, key: &[u8], entity: &[u8]) {
        let is_queued = self.queued.as_ref().is_none_or(|ids| ids.contains(&case_id(entity)));
        if !is_queued || !self.request.filter.matches(facts, range.today) {
            return;
        }
        self.states[usize::from(range.state.number())] += 1;
        if !is_done(range.state) {
            let add = |load: &mut Load| {
                load.cases += 1;
                load.overdue += u32::from(Urgency::Overdue.holds(facts, range.today));
                load.due += u32::from(Urgency::Due.holds(facts, range.today));
                load.transfer += u32::from(Urgency::Transfer.holds(facts, range.today));
            };
            match self.officers.get_mut(facts.officer) {
                Some(load) => add(load),
                None => add(self.officers.entry(facts.officer.to_vec()).or_default()),
            }
        }
        self.position.clear();
        self.position.extend_from_slice(&facts.deadline.0);
        self.position.extend_from_slice(key);
        self.position.extend_from_slice(entity);
        Self::directed(self.request.order, &mut self.position);
        self.by_time.offer(&self.position[facts.deadline.0.len()..], entity);
        if self.request.order == Order::Deadline && self.position.as_slice() > self.request.after {
            self.by_deadline.offer(&self.position, entity);
        }
    }

    /// Examines up to `limit` rows of a range after the position `after`. Returns their number, and the last one's
    /// position if the range may have more.
    fn advance(
        &mut self,
        snapshot: &Snapshot,
        range: &Range,
        mut after: Vec<u8>,
        limit: usize,
    ) -> Result<(usize, Option<Vec<u8>>), StorageError> {
        let Request { order, indexed, .. } = self.request;
        let backwards = order == Order::Newest;
        let (mut from, mut to) = (range.from.clone(), range.to.clone());
        if !after.is_empty() {
            Self::directed(order, &mut after);
            let seen = [range.prefix.as_slice(), &after].concat();
            if backwards {
                to = to.min(seen);
            } else {
                from = from.max(after_prefix(&seen));
            }
        }
        let table = if indexed { Table::CaseForWork } else { Table::CaseByState };
        let (mut examined, mut last, mut to_load) = (0, None, Vec::new());
        snapshot.view.visit_rows(table.number(), (&from, &to), backwards, |key, entity| {
            let key = key.get(range.prefix.len()..).unwrap_or_default();
            match WorkFacts::parse(key) {
                Some(facts) => self.take(range, &facts, key, entity),
                None => to_load.push((key.to_vec(), entity.to_vec())),
            }
            examined += 1;
            if examined == limit {
                Self::directed(order, last.insert([key, entity].concat()).as_mut_slice());
            }
            examined < limit
        })?;
        for (key, entity) in to_load {
            let this = EntityRef { kind: Kind::Case, id: case_id(&entity) };
            if let Some(case) = snapshot.case_for_lists(&this)? {
                self.take(range, &case.work_facts(), &key, &entity);
            }
        }
        Ok((examined, last))
    }
}

fn ranges(filter: &Filter, now_ms: i64) -> Vec<Range> {
    let mut ranges = Vec::new();
    for (office, offset) in &filter.offices {
        let today = KeyDay::of(Some(local_date(now_ms, *offset)));
        let from_ms = filter.opened_from.map_or(i64::MIN, |day| local_hour_ms(day, 0, *offset));
        let to_ms = filter.opened_to.map_or(i64::MAX, |day| local_hour_ms(plus_days(day, 1), 0, *offset));
        ranges.extend(State::ALL.into_iter().filter(|state| filter.includes(*state)).map(|state| Range {
            state,
            today,
            prefix: rows::case_by_state_prefix(state, Some(office)),
            from: rows::case_by_state(state, office, from_ms).key,
            to: rows::case_by_state(state, office, to_ms).key,
        }));
    }
    ranges
}

impl Snapshot {
    /// Loads a case's root with only the parts that say who has the case and which indexes list it.
    pub(crate) fn case_for_lists(&self, this: &EntityRef) -> Result<Option<Case>, StorageError> {
        let parts = ["indexed", "ledger", "officer"].map(|kind| (format!("{kind}:"), format!("{kind};")));
        Ok(load_partial::<Case>(&self.view, this, |_| parts.into())?.map(|(case, _)| case))
    }

    /// Reads an office's rows of the deadline index. It seeks from day to day, past the other offices.
    pub(super) fn deadline_rows(
        &self,
        office: &str,
        (from, to): (&[u8], &[u8]),
        after: Option<(&[u8], &EntityKey)>,
        limit: usize,
    ) -> Result<Vec<(bytes::Bytes, EntityKey)>, StorageError> {
        let (table, mut from, mut found) = (Table::CaseByDeadline.number(), from.to_vec(), Vec::new());
        while found.len() < limit
            && let Some((key, _)) = self.view.rows(table, &from, to, after, 1)?.pop()
        {
            let day = &key[..size_of::<KeyDay>()];
            let own = [day, &rows::case_by_office_prefix(office)].concat();
            found.extend(self.view.rows(table, &own, &after_prefix(&own), after, limit - found.len())?);
            from = after_prefix(day);
        }
        Ok(found)
    }

    /// Returns the ids of the first `limit` cases in an office's queue, without loading any.
    pub fn queued(&self, queue: Queue, office: &str, limit: usize) -> Result<Vec<String>, StorageError> {
        let from = rows::case_by_applicant_prefix(&queue.list().key(office));
        let rows =
            self.view.rows(Table::CaseByApplicant.number(), &from, &after_prefix(&from), None, limit)?;
        Ok(rows.iter().map(|(_, entity)| entity.id().to_owned()).collect())
    }

    /// Returns the ids of the cases that stand in a queue of one of the filter's offices.
    fn queue_of(
        &self,
        queue: Queue,
        request: Request<'_>,
        ranges: &[Range],
    ) -> Result<BTreeSet<String>, StorageError> {
        let (offices, mut ids) = (&request.filter.offices, BTreeSet::new());
        if request.has_queues || queue.is_listed() && request.indexed {
            for office in offices.keys() {
                ids.extend(self.queued(queue, office, ROWS_MAX)?);
            }
            return Ok(ids);
        }
        let table = if request.indexed { Table::CaseForWork } else { Table::CaseByState };
        for range in ranges {
            for (_, entity) in
                self.view.rows(table.number(), &range.from, &range.to, None, ROWS_MAX / LOAD_COST)?
            {
                let is_queued = |case: &Case| {
                    case.queues().contains(&queue) && offices.contains_key(case.holding_office())
                };
                if self.entity::<Case>(entity.id())?.is_some_and(|read| is_queued(&read.value)) {
                    ids.insert(entity.id().to_owned());
                }
            }
        }
        Ok(ids)
    }

    pub fn work_list(&self, request: Request<'_>) -> Result<Page, StorageError> {
        let ranges = ranges(request.filter, request.now_ms);
        let best = || Best { size: request.size, cases: BinaryHeap::new() };
        let mut merge = Merge {
            request,
            queued: request.filter.queue.map(|queue| self.queue_of(queue, request, &ranges)).transpose()?,
            by_time: best(),
            by_deadline: best(),
            states: [0; 256],
            officers: BTreeMap::new(),
            position: Vec::new(),
        };
        let budget = if request.indexed { request.rows_max } else { request.rows_max / LOAD_COST };
        let batch = (budget / (2 * ranges.len() + 1)).clamp(1, BATCH_MAX);
        let start: &[u8] = if request.order == Order::Deadline { &[] } else { request.after };
        // The range that lags furthest behind is always read next.
        let mut open: BinaryHeap<_> = (0..ranges.len()).map(|at| Reverse((start.to_vec(), at))).collect();
        let (mut examined, mut reached) = (0, None);
        while let Some(Reverse((after, at))) = open.pop() {
            // Every range is read at least once, so that each page makes progress.
            if examined >= budget && after != start {
                reached = Some(after);
                break;
            }
            let (rows, last) = merge.advance(self, &ranges[at], after, batch)?;
            examined += rows;
            open.extend(last.map(|last| Reverse((last, at))));
        }
        let complete = reached.is_none();
        let (order, best) = match request.order {
            Order::Deadline if complete => (Order::Deadline, merge.by_deadline),
            Order::Deadline => (Order::Oldest, merge.by_time),
            order => (order, merge.by_time),
        };
        let mut found = best.cases.into_sorted_vec();
        found.retain(|(position, _)| reached.as_ref().is_none_or(|reached| position <= reached));
        let has_more = found.len() > request.size;
        found.truncate(request.size);
        let next = found.last().filter(|_| has_more).map(|(position, _)| position.clone()).or(reached);
        let mut cases = Vec::with_capacity(found.len());
        for (_, id) in &found {
            cases.extend(self.entity::<Case>(id)?.map(|read| read.value));
        }
        let states = State::ALL.map(|state| (state, merge.states[usize::from(state.number())]));
        let states = states.into_iter().filter(|(_, count)| *count > 0).collect();
        Ok(Page { cases, order, next, complete, states, officers: merge.officers })
    }

    /// Lists up to `limit` of a person's unread comments on `readable` cases, newest first.
    pub fn unread_comments(
        &self,
        addressee: &str,
        limit: usize,
        readable: impl Fn(&Case) -> bool,
    ) -> Result<Vec<(Case, Comment)>, StorageError> {
        let from = rows::case_by_officer_prefix(addressee);
        let rows = self.view.rows(
            Table::CommentUnread.number(),
            &from,
            &after_prefix(&from),
            None,
            SCAN_ROWS_MAX,
        )?;
        let mut found = Vec::new();
        for (key, entity) in rows {
            if found.len() == limit {
                break;
            }
            let Some(case) = self.entity::<Case>(entity.id())?.map(|read| read.value).filter(&readable)
            else {
                continue;
            };
            let comment =
                case.comments().find(|comment| Some(comment.number) == rows::comment_number(&key)).cloned();
            found.extend(comment.map(|comment| (case, comment)));
        }
        Ok(found)
    }
}
