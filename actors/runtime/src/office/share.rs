//! The cluster's side of the office link. It builds an office's sync status and the frames of its share, the
//! part of the state that the office replicates. It reads one view and holds no per-server state, so any node
//! can serve any request.
//!
//! Frames carry state, not events, so sending a change twice is harmless. For the same reason the initial
//! fetch needs no snapshot: whatever changes during it is sent again from the journal.

use super::wire::{Answered, Ask, Filling, Frame, Piece, Place, Said, Standing};
use crate::{
    codec::{self, TIMERS_PART, What},
    load::unreadable,
    query::Snapshot,
    work::entity_ref,
};
use ahash::AHashMap;
use bytes::Bytes;
use okno_domain::{
    account,
    case::{self, State},
    directory::Directory,
    draft,
    entity::{Entity, EntityRef, Kind},
    exchange::{BodyRef, Content, sha256},
    form,
    office_sync::{Outpost, Verdict, has_account},
    rows::{self, Table},
    with_kind,
};
use okno_storage::{
    commit::{EntityKey, Record, RequestKey},
    error::StorageError,
    mutants::{self, Mutant},
    state::{JournalEntry, StateView},
};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};

/// The size limit of a frame, in bytes. Compressed, it takes under a second at 256 kbit/s.
const FRAME_BYTES: usize = 96 * 1024;
/// The estimated size of a changed part, used before the part is read.
const PART_BYTES: usize = 256;
/// The number of parts of a large entity in one piece of the initial fetch.
const PARTS_AT_ONCE: usize = 128;
/// The maximum number of journal rows or entities scanned for one frame (some tens of milliseconds).
const LOOKS_MAX: usize = 32_768;
const PAGE: usize = 512;
/// The number of recent journal pages whose requests are sent with an initial fetch, as far as one frame
/// allows. It covers about a minute in a busy region.
const LAST_PAGES: usize = 16;
/// A replica that lags by more entries than this is fetched from scratch, which is faster.
const BEHIND_MAX: u64 = 4_000_000;
/// The capacity of the case-to-office cache.
const OWNERS_MAX: usize = 100_000;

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
pub(super) const OF_PEOPLE: [Kind; 2] = [Kind::Account, Kind::Signatory];
/// The case states in which an office has no further work to do.
pub const CLOSED: [State; 4] = [State::Issued, State::Withdrawn, State::Unclaimed, State::Archived];

/// A cache of the office that each case belongs to. Every office follows the whole journal, so a node shares
/// one cache among all of them.
#[derive(Default)]
pub struct Owners(Mutex<AHashMap<EntityKey, Box<str>>>);

impl Owners {
    /// Returns true if a change to this entity may concern the office. It does not read storage, so it
    /// returns true for an uncached case.
    pub fn may_concern(&self, office: &str, entity: &EntityKey) -> bool {
        match Kind::parse(entity.kind()) {
            Some(Kind::Queue | Kind::Outpost) => entity.id() == office,
            Some(Kind::Draft) => entity.id().split_once(':').is_some_and(|(own, _)| own == office),
            Some(Kind::Case) => self.0.lock().get(entity).is_none_or(|own| **own == *office),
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
    pub fn outpost(&self) -> Result<Outpost, StorageError> {
        self.snapshot.outpost(self.office)
    }

    /// Builds the response to a request whose command has been applied on this node. A result other than
    /// [`Verdict::InCharge`] is a refusal, so it may be sent only from a snapshot taken after a ReadIndex.
    pub fn answer(&self, ask: &Ask) -> Result<Said, StorageError> {
        let outpost = self.outpost()?;
        let mut pass = ask.pass().clone();
        if matches!(ask, Ask::Claim { .. }) {
            let own = outpost.in_charge().filter(|machine| machine.proof == sha256(&pass.machine));
            pass.generation = own.map_or(0, |machine| machine.generation);
        }
        let verdict = outpost.judge(&pass);
        let machine = outpost.machine(pass.generation).filter(|_| verdict != Verdict::Fenced);
        let (root, in_charge) = (outpost.head(), verdict == Verdict::InCharge);
        let standing = Standing {
            verdict,
            generation: pass.generation,
            origin: self.origin,
            index: self.snapshot.applied_index,
            level: self.view().level()?,
            // This node's clock may lag replicated time.
            now_ms: self.now_ms.max(self.snapshot.time_ms),
            told: machine.filter(|machine| machine.follows(&pass)).map(|machine| machine.told),
            keeping: root.keeping,
            blocks: if in_charge { root.blocks.clone() } else { Vec::new() },
            tasks_open: if in_charge { root.tasks_open } else { 0 },
        };
        let mut said = Said { standing, frame: None, secret: None };
        match (ask, machine.and_then(|machine| machine.secret.as_ref())) {
            (Ask::Attach { written: None, .. }, Some(secret)) if verdict != Verdict::Unattached => {
                said.secret = self.snapshot.body(secret)?.map(|secret| Content(secret.to_vec()));
            }
            (Ask::Pull { place, .. }, _) if in_charge => said.frame = Some(self.frame(place.as_ref())?),
            _ => {}
        }
        Ok(said)
    }

    const fn view(&self) -> &StateView {
        &self.snapshot.view
    }

    fn frame(&self, place: Option<&Place>) -> Result<Frame, StorageError> {
        let applied = self.snapshot.applied_index;
        let known = place
            .filter(|place| place.origin == self.origin && applied.saturating_sub(place.index) <= BEHIND_MAX);
        let first = || Place { origin: self.origin, index: applied, filling: Some(Filling::default()) };
        let place = known.cloned().unwrap_or_else(first);
        let frame =
            Frame { fresh: known.is_none(), pieces: Vec::new(), answered: Vec::new(), place, level: false };
        let mut making = Making { frame, bytes: 0, looks: 0 };
        if making.frame.fresh {
            self.last_requests(&mut making)?;
        }
        // A node that lags behind the replica has nothing to send.
        if making.frame.place.index <= applied {
            while let Some(filling) = making.frame.place.filling.clone().filter(|_| making.has_room()) {
                making.frame.place.filling = self.fill(filling, &mut making)?;
            }
            if making.frame.place.filling.is_none() {
                self.follow(&mut making)?;
            }
        }
        Ok(making.frame)
    }

    /// Performs one step of the initial fetch. Returns the next position, or `None` when the fetch is
    /// complete.
    fn fill(&self, at: Filling, making: &mut Making) -> Result<Option<Filling>, StorageError> {
        making.looks += 16;
        let next_stage = Filling { stage: at.stage + 1, ..Filling::default() };
        let Some(&kind) = KINDS.get(at.stage) else {
            let mut open = State::ALL.into_iter().filter(|state| !CLOSED.contains(state));
            let Some(state) = open.nth(at.stage - KINDS.len()) else { return Ok(None) };
            let from = rows::case_by_state_prefix(state, Some(self.office));
            let after = at.after.as_ref().map(|entity| (at.key.as_slice(), entity));
            let found = self.view().rows(Table::CaseByState.number(), &from, &[], after, 1)?.pop();
            let Some((key, entity)) = found.filter(|(key, _)| key.starts_with(&from)) else {
                return Ok(Some(next_stage));
            };
            making.add(self.whole(kind_of(&entity), &entity)?);
            return Ok(Some(Filling { after: Some(entity), key: key.to_vec(), ..at }));
        };
        if let Some(entity) = at.after.as_ref().filter(|_| !at.key.is_empty()) {
            return self.some_parts(entity.clone(), at, making).map(Some);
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
            return self.some_parts(entity, at, making).map(Some);
        }
        if self.belongs(kind, &entity)? {
            let piece = self.whole(kind, &entity)?;
            if piece.root.is_some() {
                making.add(piece);
            }
        }
        Ok(Some(Filling { after: Some(entity), ..at }))
    }

    fn some_parts(
        &self,
        entity: EntityKey,
        at: Filling,
        making: &mut Making,
    ) -> Result<Filling, StorageError> {
        let mut parts = self.view().parts(&entity, &at.key, PARTS_AT_ONCE + 1)?;
        let next = if parts.len() > PARTS_AT_ONCE { parts.pop() } else { None };
        making.add(Piece {
            entity: entity.clone(),
            whole: at.key.is_empty(),
            root: self.view().root(&entity)?,
            parts: parts.into_iter().map(|(name, record)| (name, Some(record))).collect(),
            bodies: Vec::new(),
        });
        Ok(Filling { after: Some(entity), key: next.map_or_else(Vec::new, |(name, _)| name.to_vec()), ..at })
    }

    fn follow(&self, making: &mut Making) -> Result<(), StorageError> {
        let mut touched: BTreeMap<EntityKey, BTreeSet<Bytes>> = BTreeMap::new();
        'pages: while making.has_room() {
            let rows = self.view().journal(making.frame.place.index, PAGE)?;
            if rows.is_empty() {
                making.frame.level = true;
                break;
            }
            for row in rows {
                if !making.has_room() {
                    break 'pages;
                }
                making.looks += 1;
                making.frame.place.index = row.index;
                self.take_row(&row, &mut touched, making)?;
            }
        }
        for (entity, names) in touched {
            // Skip this when only the root changed, as for a block of case numbers. `names` always contains
            // the timers part.
            if kind_of(&entity) == Kind::Directory && names.len() > 1 {
                OF_PEOPLE.into_iter().try_for_each(|kind| self.people(kind, making))?;
            }
            let part = |name: Bytes| Ok((name.clone(), self.view().part(&entity, &name)?));
            let parts = names.into_iter().map(part).collect::<Result<_, StorageError>>()?;
            making.add(Piece {
                root: self.view().root(&entity)?,
                entity,
                whole: false,
                parts,
                bodies: Vec::new(),
            });
        }
        Ok(())
    }

    fn take_row(
        &self,
        row: &JournalEntry,
        touched: &mut BTreeMap<EntityKey, BTreeSet<Bytes>>,
        making: &mut Making,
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
                    codec::decode::<<E as Entity>::Event>(What::Event(kind), record).map(|event| E::touched(&event))
                });
                for name in parts.map_err(|error| unreadable(entity, &error))? {
                    making.bytes += if names.insert(name.into()) { PART_BYTES } else { 0 };
                }
            }
        } else if self.view().root(entity)?.is_some_and(|(head, _)| head == row.index) {
            // If this is not the entity's last commit, a later row sends it.
            making.add(self.whole(kind, entity)?);
        }
        self.take_request(row, kind, making)
    }

    fn take_request(&self, row: &JournalEntry, kind: Kind, making: &mut Making) -> Result<(), StorageError> {
        let travels = super::DECIDED.contains(&kind) && !mutants::is(Mutant::FrameWithoutRequests);
        if let Some(id) = row.request.filter(|_| travels) {
            let key = RequestKey { id, principal: row.principal.clone() };
            if let Some(known) = self.view().request(&key)? {
                making.bytes += 64 + known.reply.body.len();
                making.frame.answered.push(Answered { key, hash: known.hash, reply: known.reply });
            }
        }
        Ok(())
    }

    /// Adds the most recent requests to an initial fetch. The fetched state includes their effects, and their
    /// callers may still retry them.
    fn last_requests(&self, making: &mut Making) -> Result<(), StorageError> {
        let mut before = making.frame.place.index;
        for _ in 0..LAST_PAGES {
            let after = before.saturating_sub(PAGE as u64);
            for row in self.view().journal(after, PAGE)?.iter().rev().filter(|row| row.index <= before) {
                let Some(entity) = row.entity.as_ref().filter(|_| row.request.is_some()) else { continue };
                if making.has_room() && self.belongs(kind_of(entity), entity)? {
                    self.take_request(row, kind_of(entity), making)?;
                }
            }
            if after == 0 || !making.has_room() {
                break;
            }
            before = after;
        }
        Ok(())
    }

    /// Adds all the office's entities of one kind from [`OF_PEOPLE`], because a directory change may have
    /// moved people to this office.
    fn people(&self, kind: Kind, making: &mut Making) -> Result<(), StorageError> {
        let mut after = None;
        loop {
            let found = self.view().entities(kind.name(), after.as_ref(), PAGE)?;
            for entity in found.iter().filter(|entity| is_own_person(self.directory, self.office, entity)) {
                making.frame.pieces.retain(|piece| piece.entity != *entity);
                making.add(self.whole(kind, entity)?);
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
        if let Some(office) = self.owners.0.lock().get(entity) {
            return Ok(**office == *self.office);
        }
        let Some((_, root)) = self.view().root(entity)? else { return Ok(false) };
        let root: case::Root =
            codec::decode(What::Root(Kind::Case), &root).map_err(|error| unreadable(entity, &error))?;
        let mut owners = self.owners.0.lock();
        if owners.len() >= OWNERS_MAX {
            owners.clear();
        }
        // A case never changes its office.
        owners.insert(entity.clone(), root.office.as_str().into());
        Ok(root.office == self.office)
    }

    fn whole(&self, kind: Kind, entity: &EntityKey) -> Result<Piece, StorageError> {
        let mut piece =
            Piece { entity: entity.clone(), whole: true, root: None, parts: Vec::new(), bodies: Vec::new() };
        let Some(stored) = self.view().entity(entity)? else { return Ok(piece) };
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

/// Returns the number of the payload that an office needs with an entity: a draft's text, an account's
/// password verifier, or a form's current template.
pub(super) fn body_of(kind: Kind, entity: &EntityKey, root: &Record) -> Result<Option<u64>, StorageError> {
    let (what, number) = (What::Root(kind), |body: Option<BodyRef>| body.map(|body| body.number));
    let body = match kind {
        Kind::Draft => codec::decode(what, root).map(|root: draft::Root| number(root.text)),
        Kind::Account => codec::decode(what, root).map(|root: account::Root| number(root.record)),
        Kind::Form => codec::decode(what, root).map(|root: form::Root| Some(root.versions.into())),
        _ => Ok(None),
    };
    body.map_err(|error| unreadable(entity, &error))
}

/// Returns true if an account or signatory (see [`OF_PEOPLE`]) belongs to the office.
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
struct Making {
    frame: Frame,
    bytes: usize,
    looks: usize,
}

impl Making {
    const fn has_room(&self) -> bool {
        self.bytes < FRAME_BYTES && self.looks < LOOKS_MAX
    }

    fn add(&mut self, piece: Piece) {
        let parts = piece.parts.iter().filter_map(|(_, record)| record.as_ref());
        let records = piece.root.iter().chain(&piece.bodies).map(|(_, record)| record).chain(parts);
        self.bytes += records.map(|record| 32 + record.body.len()).sum::<usize>();
        self.frame.pieces.push(piece);
    }
}
