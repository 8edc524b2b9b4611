//! Read queries over the applied state, for the node's services. Each query reads one point-in-time view and
//! reports the applied index of that view. The caller establishes the consistency it needs beforehand (rule
//! "reads name their consistency"). Reads that must agree with each other share one [`Snapshot`].

pub mod accounts;
pub(crate) mod authority_sets;
pub(crate) mod complex;
pub(crate) mod cursors;
pub(crate) mod drafts;
pub mod entries;
pub(crate) mod feeds;
mod filters;
pub(crate) mod internal_requests;
mod linked;
mod mentions;
pub(crate) mod names;
pub mod old_numbers;
pub(crate) mod outdated;
mod owned;
pub mod privacy;
pub(crate) mod ratings;
mod recent;
pub mod registers;
mod similar_names;
pub(crate) mod transfers;
pub mod work_lists;

use crate::{
    announcements::Announcements,
    call::{Answer, CallResult},
    codec::{self, RecordKind},
    load::{LoadedState, load_partial, load_state, unreadable},
    query::cursors::is_personal,
    sys::{
        POWER_ENTITY, PowerNote, QUARANTINE_ENTITY, QUARANTINES_MAX, SysEvent, SystemJournalEvent, TrailHead,
        WITH_EVENTS,
    },
    work::{entity_key, entity_ref},
    world::{World, Worlds},
};
use bytes::Bytes;
use filters::{is_first, matches, range};
use jiff::civil::Date;
use okno_domain::{
    case::{Case, State},
    entity::{Entity, EntityRef, Origin, Principal, Row},
    exchange::BodyRef,
    number::CaseNumber,
    people::NameQuery,
    queue::{Queue, Subset},
    registry::{AnyEvent, Kind, Registered},
    rows::{self, ApplicantKey},
    with_kind,
};
use okno_storage::{
    commit::RequestKey,
    commit::{CommitId, EntityKey, Message, Record, TimerKey},
    error::StorageError,
    state::{AppliedSlice, JournalEntry, StateReader, StateView},
};
use std::sync::Arc;
use tokio::sync::broadcast;
use uuid::{NoContext, Timestamp, Uuid};

/// The maximum number of index rows scanned for one page. It stops a selective filter from reading the whole
/// index: the page is returned short, with a cursor.
pub(crate) const SCAN_ROWS_MAX: usize = 2_048;
/// The number of journal pages searched for the start time of a quarantine. It covers one entry for each of
/// [`QUARANTINES_MAX`] entities; paging bounds memory.
const QUARANTINE_PAGES_MAX: usize = QUARANTINES_MAX / QUARANTINE_PAGE;
const QUARANTINE_PAGE: usize = 1_024;

/// Selects the cases of a list. Each variant is served by one index, which determines the order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CaseFilter {
    /// Cases with this applicant identifier (R-C6), oldest first.
    Applicant(ApplicantKey),
    /// An office's cases, oldest first.
    Office(String),
    /// Cases in this state, oldest first. If `office` is `None`, they are listed office by office.
    State { state: State, office: Option<String> },
    /// Cases with a running deadline between `from` and `to` inclusive, earliest first (R-C2).
    Deadline { from: Date, to: Date, office: Option<String> },
    /// The accepted case with this number.
    Number(CaseNumber),
    /// Cases with a matching applicant name, newest first for each name.
    Name { office: String, name: NameQuery },
    /// Cases that match the last digits of an applicant's telephone number
    /// ([`okno_domain::typed::phone_key`]), newest first.
    Phone { office: String, phone: String },
    /// Cases assigned to this officer, oldest first.
    Officer(String),
    /// Other offices' unfinished cases whose paper this office holds, by state and then oldest first.
    Held { office: String, state: Option<State> },
    /// The results that this office holds and that are collected in another one, oldest first.
    ToForward(String),
}

/// A pagination cursor: the next page starts after this index row. In lists by name or telephone, `key` is
/// masked by [`Snapshot::mask_cursor`].
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct ListCursor {
    pub key: Vec<u8>,
    pub entity: String,
}

/// A value read from the applied state, with the log indexes that show how current it is.
#[derive(Debug, Clone, PartialEq)]
pub struct Read<T> {
    pub value: T,
    /// Log index of the entity's last commit.
    pub head_index: u64,
    /// The node's applied index at the time of the read.
    pub applied_index: u64,
}

/// One page of a case list.
#[derive(Debug, Clone, PartialEq)]
pub struct CasePage {
    pub cases: Vec<Read<Case>>,
    /// The cursor of the next page, or `None` on the last page.
    pub next: Option<ListCursor>,
    /// True if the cursor's row no longer exists, so the client must restart the list.
    pub cursor_lost: bool,
    pub applied_index: u64,
}

/// One commit of an entity's history.
#[derive(Debug, Clone, PartialEq)]
pub struct HistoryEntry {
    pub index: u64,
    /// The time of the decision. For an offline action it is the time at the office.
    pub time_ms: i64,
    pub commit: CommitId,
    pub origin: Origin,
    pub events: Vec<AnyEvent>,
}

/// One journal entry of a system entity: an operation by the cluster itself or by an administrator.
#[derive(Debug, Clone, PartialEq)]
pub struct SystemHistoryEntry {
    pub index: u64,
    pub time_ms: i64,
    pub origin: Origin,
    pub events: Vec<SystemJournalEvent>,
}

/// An applied log entry that changed an entity, as delivered to watchers.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    pub index: u64,
    /// Replicated time, which never decreases from one change to the next.
    pub time_ms: i64,
    /// The time of the decision. For an offline action it can be days before `time_ms`.
    pub decided_ms: i64,
    /// The changed entity, or `None` for a system entity.
    pub entity: Option<EntityRef>,
    pub key: EntityKey,
    pub origin: Origin,
    pub events: Vec<AnyEvent>,
}

/// A contiguous range of the journal.
#[derive(Debug, Clone, PartialEq)]
pub struct Changes {
    pub changes: Vec<Change>,
    /// The changes cover everything up to this index.
    pub through: u64,
}

/// Diagnostic information about an entity of any kind (`oknoctl entity show`).
#[derive(Debug, Clone, PartialEq)]
pub struct EntityInfo {
    pub key: EntityKey,
    /// The id and log index of the last commit, or `None` if there are no commits.
    pub head: Option<(CommitId, u64)>,
    pub parts: usize,
    /// The total size of the root and parts, in bytes.
    pub bytes: usize,
    pub timers: Vec<TimerKey>,
    /// The reason for the quarantine, if the entity is quarantined.
    pub quarantine: Option<String>,
    /// Replicated time at which the quarantine began.
    pub quarantined_ms: Option<i64>,
    /// Up to 100 outbox messages addressed to the entity.
    pub waiting: Vec<Message>,
    pub applied_index: u64,
}

/// A handle for reading this node's applied state. Each query uses one point-in-time view. Cheap to clone.
#[derive(Clone)]
pub struct Query {
    reader: StateReader,
    worlds: Arc<Worlds>,
    watchers: Arc<Announcements>,
    recent: Option<Arc<recent::RecentCases>>,
}

impl Query {
    pub(crate) fn new(reader: StateReader, worlds: Arc<Worlds>, watchers: Arc<Announcements>) -> Self {
        Self { reader, worlds, watchers, recent: None }
    }

    /// Adds a cache of cases. It needs a store in which a log index always means the same commit, which an office's is not.
    pub(crate) fn with_cache(self) -> Self {
        Self { recent: Some(Arc::default()), ..self }
    }

    /// Returns the applied index and the replicated time.
    pub fn applied(&self) -> (u64, i64) {
        self.reader.applied()
    }

    /// Creates a request id for this node's own calls. It is based on replicated time, so a wrong host clock
    /// cannot put it outside the window of ids that the cluster accepts.
    pub fn request_id(&self) -> Uuid {
        let now_ms = u64::try_from(self.applied().1).unwrap_or(0);
        let nanos = u32::try_from(now_ms % 1_000).unwrap_or(0) * 1_000_000;
        Uuid::new_v7(Timestamp::from_unix(NoContext, now_ms / 1_000, nanos))
    }

    /// Returns the result that the request memory holds for a request to an entity of this kind, as the leader would give it.
    pub fn remembered(
        &self,
        origin: &Origin,
        id: Uuid,
        hash: [u8; 32],
        kind: Kind,
    ) -> Result<Option<CallResult>, StorageError> {
        let key = RequestKey { id, principal: crate::cell::principal_text(origin) };
        Ok(self.reader.request(&key)?.map(|known| {
            let answer = if known.hash == hash {
                Answer::Done { reply: Some(known.reply), index: known.index }
            } else {
                Answer::Refused(crate::call::reused())
            };
            crate::attempts::result(kind, answer)
        }))
    }

    /// Subscribes to the slices applied on this node. A receiver that lags catches up with
    /// [`Query::changes`].
    pub fn subscribe(&self) -> broadcast::Receiver<Arc<AppliedSlice>> {
        self.watchers.all.subscribe()
    }

    /// Subscribes like [`Query::subscribe`], but is not woken by slices that hold only commits of cases.
    pub fn subscribe_beside_cases(&self) -> broadcast::Receiver<Arc<AppliedSlice>> {
        self.watchers.beside_cases.subscribe()
    }

    /// Returns the index up to which slices have been sent to the subscribers.
    pub fn announced(&self) -> u64 {
        self.watchers.index()
    }

    /// Returns the applied catalogue and directory.
    pub fn world(&self) -> Arc<World> {
        // A caller can see an applied index before the apply thread has announced what changed up to it.
        let applied = self.applied().0;
        if (1..applied).contains(&self.announced()) {
            self.worlds.require(applied);
        }
        self.worlds.last()
    }

    /// Returns true if the settings of a channel name the connector.
    pub fn channel_names(&self, channel: &str, connector: &str) -> bool {
        self.worlds.channel_names(channel, connector)
    }

    /// Returns the catalogue and a directory at least as new as the snapshot's. This is needed because a view
    /// can show a commit before the apply thread has announced it.
    pub fn world_of(&self, snapshot: &Snapshot) -> Result<Arc<World>, StorageError> {
        let this = EntityRef { kind: Kind::Directory, id: okno_domain::directory::ENTITY_ID.to_owned() };
        if let Ok(key) = entity_key(&this)
            && let Some((head_index, _)) = snapshot.view.root(&key)?
        {
            self.worlds.require(head_index);
        }
        self.worlds.current()
    }

    /// Takes a consistent point-in-time view. It pins storage resources, so hold it briefly.
    pub fn snapshot(&self) -> Result<Snapshot, StorageError> {
        Snapshot::of(self.reader.view())
    }

    pub fn case(&self, id: &str) -> Result<Option<Read<Case>>, StorageError> {
        let snapshot = self.snapshot()?;
        self.recent.as_ref().map_or_else(|| snapshot.entity(id), |recent| recent.case(&snapshot, id))
    }

    /// Loads an office's queue with only the parts that `share` selects.
    pub fn queue(&self, office: &str, share: Subset) -> Result<Option<Read<Queue>>, StorageError> {
        self.snapshot()?.queue(office, share)
    }

    pub fn list_cases(
        &self,
        filter: &CaseFilter,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<CasePage, StorageError> {
        self.snapshot()?.list_cases(filter, after, limit)
    }

    /// Scans the next `limit` cases of all offices for those that lack data introduced by a later feature
    /// level (a number, or index rows). Returns their ids and the next cursor, which is
    /// `None` on the last page.
    pub fn outdated_cases(
        &self,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<(Vec<String>, Option<ListCursor>), StorageError> {
        self.snapshot()?.outdated_cases((self.worlds.level(), &self.world()), after, limit)
    }

    /// Scans the next `limit` cases with calendar-dependent deadlines for those computed with a superseded
    /// calendar. Returns their ids and the next cursor, which is `None` on the last page.
    pub fn miscounted_cases(
        &self,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<(Vec<String>, Option<ListCursor>), StorageError> {
        self.snapshot()?.miscounted_cases(&self.world(), after, limit)
    }

    /// Returns an entity's history after log index `after`, oldest first.
    pub fn history(
        &self,
        entity: &EntityRef,
        after: u64,
        limit: usize,
    ) -> Result<Vec<HistoryEntry>, StorageError> {
        self.snapshot()?.history(entity, after, limit)
    }

    /// Returns the history of system entities before log index `before`, newest first.
    pub fn system_history(&self, before: u64, limit: usize) -> Result<Vec<SystemHistoryEntry>, StorageError> {
        self.snapshot()?.system_history(before, limit)
    }

    /// Returns the latest power note. `None` means that no node has ever reported a power problem.
    pub fn power_note(&self) -> Result<Option<PowerNote>, StorageError> {
        let key = system_key(POWER_ENTITY);
        let Some(row) = self.snapshot()?.view.last_of(&key)? else { return Ok(None) };
        let Some(record) = row.events.last() else { return Ok(None) };
        match SystemJournalEvent::decode(record).map_err(|error| unreadable(&key, &error))? {
            SystemJournalEvent::Power(note) => Ok(Some(note)),
            SystemJournalEvent::System(_) => Ok(None),
        }
    }

    /// Returns the newest committed head of a node's security log.
    pub fn trail_head(&self, node: u64) -> Result<Option<TrailHead>, StorageError> {
        let key = TrailHead::entity(node);
        let Some(row) = self.snapshot()?.view.last_of(&key)? else { return Ok(None) };
        let head = row.events.last().map(|record| codec::decode(RecordKind::TrailHead, record));
        head.transpose().map_err(|error| unreadable(&key, &error))
    }

    /// Returns the changes among the next `limit` journal entries after log index `after`.
    pub fn changes(&self, after: u64, limit: usize) -> Result<Changes, StorageError> {
        self.snapshot()?.changes(after, limit)
    }

    pub fn entity_info(&self, key: &EntityKey) -> Result<EntityInfo, StorageError> {
        self.snapshot()?.entity_info(key)
    }

    /// Returns the quarantined entities with their reasons.
    pub fn quarantines(&self, limit: usize) -> Result<Vec<(EntityKey, String)>, StorageError> {
        self.snapshot()?.view.quarantines(limit)
    }

    /// Counts dead letters, up to `limit`.
    pub fn dead_letters(&self, limit: usize) -> Result<usize, StorageError> {
        Ok(self.snapshot()?.view.dead_letters(None, limit)?.len())
    }
}

/// A point-in-time view of the applied state. All reads through it are consistent with each other.
pub struct Snapshot {
    pub(crate) view: StateView,
    pub applied_index: u64,
    /// Replicated time.
    pub time_ms: i64,
}

impl Snapshot {
    pub fn of(view: StateView) -> Result<Self, StorageError> {
        let (applied_index, time_ms) = view.applied()?;
        Ok(Self { view, applied_index, time_ms })
    }

    /// Reads a stored payload and verifies its SHA-256 against both the row and the reference (R-I2). Returns
    /// `None` if it was never stored or has been removed.
    pub fn body(&self, body: &BodyRef) -> Result<Option<Bytes>, StorageError> {
        let Ok(holder) = entity_key(&body.holder) else { return Ok(None) };
        let Row { table, key } = rows::body(body.number);
        let Some(record) = self.view.row(table.number(), &key, &holder)?.flatten() else { return Ok(None) };
        let bytes = codec::decode_payload(&record).map_err(|error| unreadable(&holder, &error))?;
        match body.verify(&bytes) {
            Ok(()) => Ok(Some(bytes)),
            Err(disproved) => Err(StorageError::Corrupt { what: "body", detail: disproved.to_string() }),
        }
    }

    /// Loads the entity of kind `E` with this id. An erased record is absent; see [`Snapshot::tombstone`].
    pub fn entity<E: Registered>(&self, id: &str) -> Result<Option<Read<E>>, StorageError> {
        let this = EntityRef { kind: E::KIND, id: id.to_owned() };
        let loaded = load_state::<E>(&self.view, &this)?.filter(|loaded| loaded.state.tombstone().is_none());
        Ok(loaded.map(|LoadedState { state, head_index, .. }| Read {
            value: state,
            head_index,
            applied_index: self.applied_index,
        }))
    }

    /// Loads an office's queue with only the parts that `share` selects.
    pub fn queue(&self, office: &str, share: Subset) -> Result<Option<Read<Queue>>, StorageError> {
        let this = EntityRef { kind: Kind::Queue, id: office.to_owned() };
        let loaded = load_partial::<Queue>(&self.view, &this, |root| share.ranges(root))?;
        Ok(loaded.map(|(value, head_index)| Read { value, head_index, applied_index: self.applied_index }))
    }

    pub fn list_cases(
        &self,
        filter: &CaseFilter,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<CasePage, StorageError> {
        match filter {
            CaseFilter::Name { office, name } if name.is_for_any_part() => {
                self.list_by_any_name(office, name, after, limit)
            }
            _ => self.list_range(filter, after, limit),
        }
    }

    /// Lists the cases in the key range of a filter.
    pub(crate) fn list_range(
        &self,
        filter: &CaseFilter,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<CasePage, StorageError> {
        let (table, from, to) = range(filter);
        let mut cases = Vec::new();
        let unmasked = match after {
            Some(after) if is_personal(table) => match self.unmask_cursor(table, after)? {
                None => {
                    return Ok(CasePage {
                        cases,
                        next: None,
                        cursor_lost: true,
                        applied_index: self.applied_index,
                    });
                }
                unmasked => unmasked,
            },
            _ => None,
        };
        let after = unmasked.as_ref().or(after);
        let mut place =
            after.and_then(|after| Some((after.key.clone(), EntityKey::parse(&after.entity).ok()?)));
        let mut seen = 0;
        loop {
            let want = (limit - cases.len()).min(SCAN_ROWS_MAX - seen);
            if want == 0 {
                break;
            }
            let start_after = place.as_ref().map(|(key, entity)| (key.as_slice(), entity));
            let rows = match filter {
                CaseFilter::Deadline { office: Some(office), .. } => {
                    self.deadline_rows(office, (&from, &to), start_after, want)?
                }
                _ => self.view.rows(table.number(), &from, &to, start_after, want)?,
            };
            let ended = rows.len() < want;
            seen += rows.len();
            for (key, entity) in rows {
                if matches(filter, &key)
                    && let Some(case) = self.entity::<Case>(entity.id())?
                    && (!is_personal(table) || is_first(&case.value, table, (&from, &to), filter, &key))
                {
                    cases.push(case);
                }
                place = Some((key.to_vec(), entity));
            }
            if ended {
                return Ok(CasePage {
                    cases,
                    next: None,
                    cursor_lost: false,
                    applied_index: self.applied_index,
                });
            }
        }
        let mut next = place.map(|(key, entity)| ListCursor { key, entity: entity.to_string() });
        let mut cursor_lost = false;
        if let (Some(place), true) = (&next, is_personal(table)) {
            next = self.mask_cursor(table, place)?;
            cursor_lost = next.is_none();
        }
        Ok(CasePage { cases, next, cursor_lost, applied_index: self.applied_index })
    }

    pub fn history(
        &self,
        entity: &EntityRef,
        after: u64,
        limit: usize,
    ) -> Result<Vec<HistoryEntry>, StorageError> {
        let Ok(key) = entity_key(entity) else { return Ok(Vec::new()) };
        let rows = self.view.history(&key, after, limit)?;
        rows.into_iter()
            .map(|row| {
                Ok(HistoryEntry {
                    index: row.index,
                    time_ms: row.decided_ms,
                    commit: row.commit,
                    origin: origin(&row),
                    events: events(entity.kind, &key, &row)?,
                })
            })
            .collect()
    }

    pub fn system_history(&self, before: u64, limit: usize) -> Result<Vec<SystemHistoryEntry>, StorageError> {
        let mut rows = Vec::new();
        for name in WITH_EVENTS {
            let key = system_key(name);
            for row in self.view.recent(&key, before, limit)? {
                let events: Result<Vec<_>, _> = row.events.iter().map(SystemJournalEvent::decode).collect();
                let events = events.map_err(|error| unreadable(&key, &error))?;
                rows.push(SystemHistoryEntry {
                    index: row.index,
                    time_ms: row.time_ms,
                    origin: origin(&row),
                    events,
                });
            }
        }
        rows.sort_unstable_by_key(|row| std::cmp::Reverse(row.index));
        rows.truncate(limit);
        Ok(rows)
    }

    pub fn changes(&self, after: u64, limit: usize) -> Result<Changes, StorageError> {
        self.changes_except(after, limit, |_| false)
    }

    /// Like [`Self::changes`], but skips the entries whose events are all `ignored`, without decoding them.
    pub fn changes_except(
        &self,
        after: u64,
        limit: usize,
        ignored: fn(&Record) -> bool,
    ) -> Result<Changes, StorageError> {
        let rows = self.view.journal(after, limit)?;
        let through = rows.last().map_or(after.max(self.applied_index), |row| row.index);
        let mut changes = Vec::new();
        for row in rows {
            let Some(key) = row.entity.clone().filter(|_| !row.events.iter().all(ignored)) else { continue };
            let entity = entity_ref(&key);
            let events = match &entity {
                Some(entity) => events(entity.kind, &key, &row)?,
                None => Vec::new(),
            };
            changes.push(Change {
                index: row.index,
                time_ms: row.time_ms,
                decided_ms: row.decided_ms,
                entity,
                key,
                origin: origin(&row),
                events,
            });
        }
        Ok(Changes { changes, through })
    }

    pub fn entity_info(&self, key: &EntityKey) -> Result<EntityInfo, StorageError> {
        let stored = self.view.entity(key)?;
        let mut info = EntityInfo {
            key: key.clone(),
            head: None,
            parts: 0,
            bytes: 0,
            timers: Vec::new(),
            quarantine: self.view.quarantined(key)?,
            quarantined_ms: None,
            waiting: self.view.outbox_of(key, 100)?,
            applied_index: self.applied_index,
        };
        if info.quarantine.is_some() {
            info.quarantined_ms = self.quarantined_ms(key)?;
        }
        if let Some(stored) = stored {
            info.head = Some((stored.head, stored.head_index));
            info.bytes =
                stored.root.body.len() + stored.parts.iter().map(|(_, part)| part.body.len()).sum::<usize>();
            for (name, record) in &stored.parts {
                if name.as_ref() == codec::TIMERS_PART {
                    info.timers =
                        codec::decode_timers(key, record).map_err(|error| unreadable(key, &error))?;
                } else {
                    info.parts += 1;
                }
            }
        }
        Ok(info)
    }

    /// Returns when an entity was last quarantined. The quarantine row holds only the reason, so the time
    /// comes from the journal.
    fn quarantined_ms(&self, key: &EntityKey) -> Result<Option<i64>, StorageError> {
        let owner = system_key(QUARANTINE_ENTITY);
        let (mut after, mut last) = (0, None);
        for _ in 0..QUARANTINE_PAGES_MAX {
            let rows = self.view.history(&owner, after, QUARANTINE_PAGE)?;
            for row in &rows {
                for record in &row.events {
                    let event: SysEvent = codec::decode(RecordKind::SystemEvent, record)
                        .map_err(|error| unreadable(&owner, &error))?;
                    if matches!(event, SysEvent::Quarantined { entity, .. } if entity == key.as_str()) {
                        last = Some(row.time_ms);
                    }
                }
            }
            match rows.last() {
                Some(row) if rows.len() == QUARANTINE_PAGE => after = row.index,
                _ => return Ok(last),
            }
        }
        // The search limit was reached. Report no time rather than a possibly outdated one.
        Ok(None)
    }
}

/// Returns the key of a system entity.
pub(crate) fn system_key(name: &str) -> EntityKey {
    EntityKey::parse(name).expect("names of system entities are well-formed")
}

/// Returns the principal and workstation that caused a journal entry.
pub(crate) fn origin(row: &JournalEntry) -> Origin {
    let (kind, id) = row.principal.split_once('/').unwrap_or(("", &row.principal));
    Origin {
        principal: Principal { kind: kind.to_owned(), id: id.to_owned() },
        workstation: row.workstation.clone(),
    }
}

pub(crate) fn events(kind: Kind, key: &EntityKey, row: &JournalEntry) -> Result<Vec<AnyEvent>, StorageError> {
    with_kind!(kind, E => {
        row.events
            .iter()
            .map(|record| {
                codec::decode::<<E as Entity>::Event>(RecordKind::Event(kind), record)
                    .map(<E as Registered>::event_into)
                    .map_err(|error| unreadable(key, &error))
            })
            .collect()
    })
}

/// Returns the smallest key greater than every key that starts with `prefix`.
pub(crate) fn after_prefix(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last + 1);
            return end;
        }
    }
    // Only an empty or all-0xff prefix gets here. Row keys are shorter than this bound.
    vec![u8::MAX; 64]
}
