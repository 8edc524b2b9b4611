//! The cluster's side of the office link. It builds an office's sync status and the frames of its share, the
//! part of the state that the office replicates. It reads one view and holds no per-server state, so any node
//! can serve any request.
//!
//! Frames carry state, not events, so sending a change twice is harmless. For the same reason the initial
//! fetch needs no snapshot: whatever changes during it is sent again from the journal.

use super::wire::{
    Frame, InitialFetch, Piece, ReplicaPosition, StoredReply, SyncRequest, SyncResponse, SyncStatus,
};
use crate::{
    codec::{self, RecordKind, TIMERS_PART},
    load::unreadable,
    query::Snapshot,
    work::entity_ref,
};
use ahash::AHashMap;
use bytes::Bytes;
use okno_domain::{
    account,
    case::{self, State},
    catalogue,
    directory::Directory,
    draft,
    entity::{Entity, EntityRef, Kind},
    erasure,
    exchange::{BodyRef, Content, sha256},
    form,
    office_sync::{OfficeSync, PassStatus, has_account},
    rows::{self, Table},
    with_kind,
};
use okno_storage::{
    commit::{EntityKey, Record, RequestKey},
    error::StorageError,
    keys,
    mutants::{self, Mutant},
    state::{JournalEntry, StateView},
};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};

/// The size limit of a frame, in bytes. Compressed, it takes under a second at 256 kbit/s.
const FRAME_BYTES: usize = 96 * 1024;
/// The estimated size of a changed part, used before the part is read.
const PART_BYTES: usize = 256;
/// The maximum number of parts of a large entity in one piece of the initial fetch.
const PARTS_AT_ONCE: usize = 128;
/// The maximum number of journal rows or entities scanned for one frame (some tens of milliseconds).
const SCANNED_MAX: usize = 32_768;
const PAGE: usize = 512;
/// The number of recent journal pages whose requests are sent with an initial fetch, as far as one frame
/// allows. It covers about a minute in a busy region.
const LAST_PAGES: usize = 16;
/// The number of the latest erasures, of all offices, that an initial fetch looks through.
const LAST_ERASURES: usize = 8_192;
/// A replica that lags by more entries than this is fetched from scratch, which is faster.
const LAG_MAX: u64 = 4_000_000;
/// The capacity of the case-to-office cache.
const OWNERS_MAX: usize = 100_000;
/// The stored size above which a case is left out of the share, so that it cannot block the link. The office
/// then serves it only online. Releases without a size limit could write such cases.
pub const CASE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The maximum number of left-out cases that a node remembers for its alarm.
const LEFT_OUT_MAX: usize = 64;

/// The kinds of large entities, for which only changed parts are sent. They have no index rows.
pub(super) const BY_PARTS: [Kind; 3] = [Kind::Catalogue, Kind::Directory, Kind::Queue];
/// The entity kinds of the initial fetch, in order. Open cases follow them.
const KINDS: [Kind; 8] = [
    Kind::Catalogue,
    Kind::Directory,
    Kind::Queue,
    Kind::Account,
    Kind::Signatory,
    Kind::Form,
    Kind::Guide,
    Kind::Draft,
];
/// The kinds that are replicated only for the office's own staff and devices. Signatories are needed because
/// requests to authorities name the officer's СНИЛС.
pub(super) const STAFF_KINDS: [Kind; 2] = [Kind::Account, Kind::Signatory];
/// The case states in which an office has no further work to do.
pub const CLOSED: [State; 4] = [State::Issued, State::Withdrawn, State::Unclaimed, State::Archived];

/// A cache of the office that each case belongs to. Every office follows the whole journal, so a node shares
/// one cache among all of them. It also remembers the cases that were too large to send.
#[derive(Default)]
pub struct Owners {
    offices: Mutex<AHashMap<EntityKey, Box<str>>>,
    left_out: Mutex<BTreeSet<EntityKey>>,
}

impl Owners {
    /// Describes the open cases that this node has left out of their offices' shares, and forgets the closed
    /// ones.
    pub fn left_out(&self, snapshot: &Snapshot) -> Result<Vec<String>, StorageError> {
        let (entities, mut found) = (self.left_out.lock().clone(), Vec::new());
        for entity in entities {
            match case_root(&snapshot.view, &entity)?.filter(|root| !CLOSED.contains(&root.life.state())) {
                Some(case::Root { office, number: Some(number), .. }) => {
                    found.push(format!("{number} in {office}"))
                }
                Some(root) => found.push(format!("a case without a number in {}", root.office)),
                None => {
                    self.left_out.lock().remove(&entity);
                }
            }
        }
        Ok(found)
    }

    /// Returns true if a change to this entity may concern the office. It does not read storage, so it
    /// returns true for an uncached case.
    pub fn may_concern(&self, office: &str, entity: &EntityKey) -> bool {
        match Kind::parse(entity.kind()) {
            Some(Kind::Queue | Kind::Outpost) => entity.id() == office,
            Some(Kind::Draft) => entity.id().split_once(':').is_some_and(|(own, _)| own == office),
            Some(Kind::Case) => self.offices.lock().get(entity).is_none_or(|own| **own == *office),
            kind => kind.is_some_and(|kind| KINDS.contains(&kind)),
        }
    }
}

/// The point-in-time view from which a node builds its response to an office.
pub struct Source<'a> {
    pub snapshot: &'a Snapshot,
    /// The directory, at least as new as the snapshot.
    pub directory: &'a Directory,
    pub owners: &'a Owners,
    /// The office's code, taken from its certificate.
    pub office: &'a str,
    /// The cluster's generation.
    pub origin: u64,
    /// The node's clock, milliseconds since the Unix epoch.
    pub now_ms: i64,
}

impl Source<'_> {
    /// Loads the office's sync state without its tasks.
    pub fn office_sync(&self) -> Result<OfficeSync, StorageError> {
        self.snapshot.office_sync(self.office)
    }

    /// Builds the response to a request whose command has been applied on this node. A result other than
    /// [`PassStatus::InCharge`] is a refusal, so it may be sent only from a snapshot taken after a ReadIndex.
    pub fn respond(&self, request: &SyncRequest) -> Result<SyncResponse, StorageError> {
        let office_sync = self.office_sync()?;
        let mut pass = request.pass().clone();
        if matches!(request, SyncRequest::Claim { .. }) {
            let own = office_sync.in_charge().filter(|server| server.proof == sha256(&pass.machine));
            pass.generation = own.map_or(0, |server| server.generation);
        }
        let verdict = office_sync.check_pass(&pass);
        let server = office_sync.server(pass.generation).filter(|_| verdict != PassStatus::Fenced);
        let (root, in_charge) = (office_sync.head(), verdict == PassStatus::InCharge);
        let status = SyncStatus {
            verdict,
            generation: pass.generation,
            origin: self.origin,
            index: self.snapshot.applied_index,
            level: self.view().level()?,
            // This node's clock may lag replicated time.
            now_ms: self.now_ms.max(self.snapshot.time_ms),
            synced: server.filter(|server| server.follows(&pass)).map(|server| server.told),
            keeping: root.keeping,
            blocks: if in_charge { root.blocks.clone() } else { Vec::new() },
            tasks_open: if in_charge { root.tasks_open } else { 0 },
        };
        let mut response = SyncResponse { standing: status, frame: None, secret: None };
        match (request, server.and_then(|server| server.secret.as_ref())) {
            (SyncRequest::Attach { written: None, .. }, Some(secret))
                if verdict != PassStatus::Unattached =>
            {
                response.secret = self.snapshot.body(secret)?.map(|secret| Content(secret.to_vec()));
            }
            (SyncRequest::Pull { place, .. }, _) if in_charge => {
                response.frame = Some(self.frame(place.as_ref())?)
            }
            _ => {}
        }
        Ok(response)
    }

    const fn view(&self) -> &StateView {
        &self.snapshot.view
    }

    fn frame(&self, place: Option<&ReplicaPosition>) -> Result<Frame, StorageError> {
        let applied = self.snapshot.applied_index;
        let known = place
            .filter(|place| place.origin == self.origin && applied.saturating_sub(place.index) <= LAG_MAX);
        let first = || ReplicaPosition {
            origin: self.origin,
            index: applied,
            filling: Some(InitialFetch::default()),
        };
        let place = known.cloned().unwrap_or_else(first);
        let frame =
            Frame { fresh: known.is_none(), pieces: Vec::new(), answered: Vec::new(), place, level: false };
        let mut builder = FrameBuilder { frame, bytes: 0, scanned: 0 };
        if builder.frame.fresh {
            self.add_recent_requests(&mut builder)?;
            self.add_recent_tombstones(&mut builder)?;
        }
        // A node that lags behind the replica has nothing to send.
        if builder.frame.place.index <= applied {
            while let Some(fetch) = builder.frame.place.filling.clone().filter(|_| builder.has_room()) {
                builder.frame.place.filling = self.fill(fetch, &mut builder)?;
            }
            if builder.frame.place.filling.is_none() {
                self.follow(&mut builder)?;
            }
        }
        Ok(builder.frame)
    }

    /// Performs one step of the initial fetch. Returns the next position, or `None` when the fetch is
    /// complete.
    fn fill(
        &self,
        at: InitialFetch,
        builder: &mut FrameBuilder,
    ) -> Result<Option<InitialFetch>, StorageError> {
        builder.scanned += 16;
        let next_stage = InitialFetch { stage: at.stage + 1, ..InitialFetch::default() };
        let Some(&kind) = KINDS.get(at.stage) else {
            let mut open = State::ALL.into_iter().filter(|state| !CLOSED.contains(state));
            let Some(state) = open.nth(at.stage - KINDS.len()) else { return Ok(None) };
            let from = rows::case_by_state_prefix(state, Some(self.office));
            let after = at.after.as_ref().map(|entity| (at.key.as_slice(), entity));
            let found = self.view().rows(Table::CaseByState.number(), &from, &[], after, 1)?.pop();
            let Some((key, entity)) = found.filter(|(key, _)| key.starts_with(&from)) else {
                return Ok(Some(next_stage));
            };
            builder.add(self.full_piece(kind_of(&entity), &entity)?);
            return Ok(Some(InitialFetch { after: Some(entity), key: key.to_vec(), ..at }));
        };
        if let Some(entity) = at.after.as_ref().filter(|_| !at.key.is_empty()) {
            return self.add_parts(entity.clone(), at, builder).map(Some);
        }
        // Seek directly to the office's queue and drafts. For the other kinds, scan all entities.
        let own = |name: String| EntityKey::parse(&name).ok();
        let next = match (kind, &at.after) {
            (Kind::Queue, None) => own(format!("queue/{}", self.office)),
            (Kind::Queue, Some(_)) => None,
            (Kind::Draft, after) => {
                let after = after.clone().or_else(|| own(format!("draft/{}:", self.office)));
                self.view()
                    .entities(kind.name(), after.as_ref(), 1)?
                    .pop()
                    .filter(|entity| self.is_own_draft(entity))
            }
            (_, after) => self.view().entities(kind.name(), after.as_ref(), 1)?.pop(),
        };
        let Some(entity) = next else { return Ok(Some(next_stage)) };
        if BY_PARTS.contains(&kind) {
            return self.add_parts(entity, at, builder).map(Some);
        }
        if self.belongs(kind, &entity)? {
            let piece = self.full_piece(kind, &entity)?;
            if piece.root.is_some() {
                builder.add(piece);
            }
        }
        Ok(Some(InitialFetch { after: Some(entity), ..at }))
    }

    fn add_parts(
        &self,
        entity: EntityKey,
        at: InitialFetch,
        builder: &mut FrameBuilder,
    ) -> Result<InitialFetch, StorageError> {
        let root = self.view().root(&entity)?;
        let mut piece = Piece {
            entity: entity.clone(),
            whole: at.key.is_empty(),
            root,
            parts: Vec::new(),
            bodies: Vec::new(),
        };
        let (mut bytes, mut next) = (builder.bytes, Vec::new());
        for (name, record) in self.view().parts(&entity, &at.key, PARTS_AT_ONCE + 1)? {
            if piece.parts.len() == PARTS_AT_ONCE || (bytes >= FRAME_BYTES && !piece.parts.is_empty()) {
                next = name.to_vec();
                break;
            }
            let form = self.form_of(&entity, &name, &record)?;
            bytes += record.body.len() + form.as_ref().map_or(0, |(_, form)| form.body.len());
            piece.bodies.extend(form);
            piece.parts.push((name, Some(record)));
        }
        builder.add(piece);
        Ok(InitialFetch { after: Some(entity), key: next, ..at })
    }

    /// Returns the number and record of the application form to send to the office with a catalogue part.
    /// Each form is sent once, with the service edition that stored it; other parts return `None`.
    fn form_of(
        &self,
        entity: &EntityKey,
        name: &[u8],
        part: &Record,
    ) -> Result<Option<(u64, Record)>, StorageError> {
        if kind_of(entity) != Kind::Catalogue || name == TIMERS_PART {
            return Ok(None);
        }
        let part = codec::decode(RecordKind::Part(Kind::Catalogue), part)
            .map_err(|error| unreadable(entity, &error))?;
        let catalogue::Part::Edition(edition) = part else { return Ok(None) };
        let Some(form) = edition.stored_form() else { return Ok(None) };
        let row = self.view().row(Table::Body.number(), &rows::body(form.number).key, entity)?;
        Ok(row.flatten().map(|record| (form.number, record)))
    }

    fn follow(&self, builder: &mut FrameBuilder) -> Result<(), StorageError> {
        let mut touched: BTreeMap<EntityKey, BTreeSet<Bytes>> = BTreeMap::new();
        'pages: while builder.has_room() {
            let rows = self.view().journal(builder.frame.place.index, PAGE)?;
            if rows.is_empty() {
                builder.frame.level = true;
                break;
            }
            for row in rows {
                if !builder.has_room() {
                    break 'pages;
                }
                builder.scanned += 1;
                builder.frame.place.index = row.index;
                self.add_row(&row, &mut touched, builder)?;
            }
        }
        for (entity, names) in touched {
            // A directory change may have moved people to this office, so send its staff again. Skip that if
            // only the root changed, as for a block of case numbers; `names` then holds just the timers part.
            if kind_of(&entity) == Kind::Directory && names.len() > 1 {
                STAFF_KINDS.into_iter().try_for_each(|kind| self.add_staff(kind, builder))?;
            }
            let (mut parts, mut bodies) = (Vec::new(), Vec::new());
            for name in names {
                let part = self.view().part(&entity, &name)?;
                if let Some(part) = &part {
                    bodies.extend(self.form_of(&entity, &name, part)?);
                }
                parts.push((name, part));
            }
            builder.add(Piece { root: self.view().root(&entity)?, entity, whole: false, parts, bodies });
        }
        Ok(())
    }

    fn add_row(
        &self,
        row: &JournalEntry,
        touched: &mut BTreeMap<EntityKey, BTreeSet<Bytes>>,
        builder: &mut FrameBuilder,
    ) -> Result<(), StorageError> {
        let Some(entity) = row.entity.as_ref().filter(|_| !row.events.is_empty()) else { return Ok(()) };
        let Some(EntityRef { kind, .. }) = entity_ref(entity) else { return Ok(()) };
        if !self.belongs(kind, entity)? {
            return Ok(());
        }
        if BY_PARTS.contains(&kind) {
            let names =
                touched.entry(entity.clone()).or_insert_with(|| [Bytes::from_static(TIMERS_PART)].into());
            for record in &row.events {
                let parts = with_kind!(kind, E => {
                    codec::decode::<<E as Entity>::Event>(RecordKind::Event(kind), record).map(|event| E::touched(&event))
                });
                for name in parts.map_err(|error| unreadable(entity, &error))? {
                    let name = Bytes::from(name);
                    if names.insert(name.clone()) {
                        builder.bytes += self.part_bytes(kind, entity, &name)?;
                    }
                }
            }
        } else if self.view().root(entity)?.is_some_and(|(head, _)| head == row.index) {
            // Send the entity only at the journal row of its last commit, so that it is sent once.
            builder.add(self.full_piece(kind, entity)?);
        }
        self.add_request(row, kind, builder)
    }

    /// Returns the size that a changed part adds to a frame. Only the catalogue's parts are large enough to be
    /// worth measuring.
    fn part_bytes(&self, kind: Kind, entity: &EntityKey, name: &Bytes) -> Result<usize, StorageError> {
        let part = if kind == Kind::Catalogue { self.view().part(entity, name)? } else { None };
        let Some(part) = part else { return Ok(PART_BYTES) };
        Ok(part.body.len() + self.form_of(entity, name, &part)?.map_or(0, |(_, form)| form.body.len()))
    }

    fn add_request(
        &self,
        row: &JournalEntry,
        kind: Kind,
        builder: &mut FrameBuilder,
    ) -> Result<(), StorageError> {
        let is_sent = super::SYNCED_KINDS.contains(&kind) && !mutants::is(Mutant::FrameWithoutRequests);
        if let Some(id) = row.request.filter(|_| is_sent && (row.redacted || !row.events.is_empty())) {
            let key = RequestKey { id, principal: row.principal.clone() };
            if let Some(known) = self.view().request(&key)? {
                builder.bytes += 64 + known.reply.body.len();
                builder.frame.answered.push(StoredReply { key, hash: known.hash, reply: known.reply });
            }
        }
        Ok(())
    }

    /// Adds the office's cases among the most recent erasures to an initial fetch, so that the office also removes
    /// them from its journal.
    fn add_recent_tombstones(&self, builder: &mut FrameBuilder) -> Result<(), StorageError> {
        let Some(last) = self.snapshot.last_erasure()? else { return Ok(()) };
        // The table is read only forwards, so widen the span of log indexes until it holds enough.
        let (mut recent, mut span) = (Vec::new(), LAST_ERASURES as u64);
        loop {
            let from = last.saturating_sub(span - 1);
            let found =
                self.view().rows(keys::TABLE_BY_INDEX, &keys::journal(from), &[], None, LAST_ERASURES + 1)?;
            if found.len() > LAST_ERASURES {
                break;
            }
            (recent, span) = (found, span.saturating_mul(2));
            if from == 0 {
                break;
            }
        }
        for (_, entity) in recent.iter().rev().filter(|(_, entity)| entity.kind() == Kind::Case.name()) {
            if builder.has_room() && self.belongs(Kind::Case, entity)? {
                builder.add(self.full_piece(Kind::Case, entity)?);
            }
        }
        Ok(())
    }

    /// Adds the most recent requests to an initial fetch. The fetched state includes their effects, and their
    /// callers may still retry them.
    fn add_recent_requests(&self, builder: &mut FrameBuilder) -> Result<(), StorageError> {
        let mut before = builder.frame.place.index;
        for _ in 0..LAST_PAGES {
            let after = before.saturating_sub(PAGE as u64);
            for row in self.view().journal(after, PAGE)?.iter().rev().filter(|row| row.index <= before) {
                let Some(entity) = row.entity.as_ref().filter(|_| row.request.is_some()) else { continue };
                if builder.has_room() && self.belongs(kind_of(entity), entity)? {
                    self.add_request(row, kind_of(entity), builder)?;
                }
            }
            if after == 0 || !builder.has_room() {
                break;
            }
            before = after;
        }
        Ok(())
    }

    /// Adds all the office's entities of one kind from [`STAFF_KINDS`], because a directory change may have
    /// moved people to this office.
    fn add_staff(&self, kind: Kind, builder: &mut FrameBuilder) -> Result<(), StorageError> {
        let mut after = None;
        loop {
            let found = self.view().entities(kind.name(), after.as_ref(), PAGE)?;
            for entity in found.iter().filter(|entity| is_own_person(self.directory, self.office, entity)) {
                builder.frame.pieces.retain(|piece| piece.entity != *entity);
                builder.add(self.full_piece(kind, entity)?);
            }
            let Some(last) = found.into_iter().next_back() else { return Ok(()) };
            after = Some(last);
        }
    }

    fn is_own_draft(&self, entity: &EntityKey) -> bool {
        entity.id().split_once(':').is_some_and(|(office, _)| office == self.office)
    }

    fn belongs(&self, kind: Kind, entity: &EntityKey) -> Result<bool, StorageError> {
        Ok(match kind {
            Kind::Queue => entity.id() == self.office,
            Kind::Draft => self.is_own_draft(entity),
            Kind::Account | Kind::Signatory => is_own_person(self.directory, self.office, entity),
            Kind::Case => self.is_own_case(entity)?,
            other => KINDS.contains(&other),
        })
    }

    fn is_own_case(&self, entity: &EntityKey) -> Result<bool, StorageError> {
        if let Some(office) = self.owners.offices.lock().get(entity) {
            return Ok(**office == *self.office);
        }
        let Some(root) = case_root(self.view(), entity)? else { return Ok(false) };
        let mut owners = self.owners.offices.lock();
        if owners.len() >= OWNERS_MAX {
            owners.clear();
        }
        // A case never changes its office.
        owners.insert(entity.clone(), root.office.as_str().into());
        Ok(root.office == self.office)
    }

    fn full_piece(&self, kind: Kind, entity: &EntityKey) -> Result<Piece, StorageError> {
        let mut piece =
            Piece { entity: entity.clone(), whole: true, root: None, parts: Vec::new(), bodies: Vec::new() };
        if let Some(tombstone) = self.view().part(entity, erasure::PART.as_bytes())? {
            // The piece has no root, so it removes the replica's copy. Its part says why.
            piece.parts.push((Bytes::from_static(erasure::PART.as_bytes()), Some(tombstone)));
            return Ok(piece);
        }
        let Some(stored) = self.view().entity(entity)? else { return Ok(piece) };
        if kind == Kind::Case
            && stored.parts.iter().map(|(_, record)| record.body.len()).sum::<usize>() > CASE_BYTES_MAX
        {
            let mut left_out = self.owners.left_out.lock();
            if left_out.len() < LEFT_OUT_MAX {
                left_out.insert(entity.clone());
            }
            // A piece without a root removes the replica's outdated copy.
            return Ok(piece);
        }
        let body = body_of(kind, entity, &stored.root)?;
        if kind == Kind::Draft && body.is_none() {
            return Ok(piece);
        }
        if let Some(number) = body {
            let row = self.view().row(Table::Body.number(), &rows::body(number).key, entity)?;
            piece.bodies.extend(row.flatten().map(|record| (number, record)));
        }
        piece.root = Some((stored.head_index, stored.root));
        piece.parts = stored.parts.into_iter().map(|(name, record)| (name, Some(record))).collect();
        Ok(piece)
    }
}

fn case_root(view: &StateView, entity: &EntityKey) -> Result<Option<case::Root>, StorageError> {
    let root = view.root(entity)?.map(|(_, root)| codec::decode(RecordKind::Root(Kind::Case), &root));
    root.transpose().map_err(|error| unreadable(entity, &error))
}

/// Returns the number of the payload that an office needs with an entity: a case's answers, a draft's text, an account's
/// password verifier, or a form's current template.
pub(super) fn body_of(kind: Kind, entity: &EntityKey, root: &Record) -> Result<Option<u64>, StorageError> {
    let (what, number) = (RecordKind::Root(kind), |body: Option<BodyRef>| body.map(|body| body.number));
    let body = match kind {
        Kind::Case => {
            codec::decode(what, root).map(|root: case::Root| number(root.answers.map(|answers| answers.body)))
        }
        Kind::Draft => codec::decode(what, root).map(|root: draft::Root| number(root.text)),
        Kind::Account => codec::decode(what, root).map(|root: account::Root| number(root.record)),
        Kind::Form => codec::decode(what, root).map(|root: form::Root| Some(root.versions.into())),
        _ => Ok(None),
    };
    body.map_err(|error| unreadable(entity, &error))
}

/// Returns true if an account or signatory (see [`STAFF_KINDS`]) belongs to the office.
pub(super) fn is_own_person(directory: &Directory, office: &str, entity: &EntityKey) -> bool {
    match kind_of(entity) {
        Kind::Signatory => {
            has_account(directory, office, &account::account_id(account::Holder::Operator, entity.id()))
        }
        _ => has_account(directory, office, entity.id()),
    }
}

/// Returns the kind of an entity in an office's share.
pub(super) fn kind_of(entity: &EntityKey) -> Kind {
    Kind::parse(entity.kind()).unwrap_or(Kind::Outpost)
}

/// A frame under construction, with its size and scan budgets.
struct FrameBuilder {
    frame: Frame,
    bytes: usize,
    scanned: usize,
}

impl FrameBuilder {
    const fn has_room(&self) -> bool {
        self.bytes < FRAME_BYTES && self.scanned < SCANNED_MAX
    }

    fn add(&mut self, piece: Piece) {
        let parts = piece.parts.iter().filter_map(|(_, record)| record.as_ref());
        let records = piece.root.iter().chain(&piece.bodies).map(|(_, record)| record).chain(parts);
        self.bytes += records.map(|record| 32 + record.body.len()).sum::<usize>();
        self.frame.pieces.push(piece);
    }
}
