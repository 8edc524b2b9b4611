//! Replays an entry of an office's offline journal as a commit of its entity, with the original time, origin
//! and request.
//!
//! Invariant: exactly one commit consumes the message that carries the entry, and that commit sends the
//! response. An entry that does not take effect is returned in full.

use super::{Cell, CellEnv, CellOutput, message_request_id, principal_text, propose::Trigger};
use crate::{
    attempts,
    fatal::FatalError,
    load::load_state,
    shard::{REQUEST_AHEAD_MS, REQUEST_WINDOW_MS},
    world::World,
};
use okno_domain::{
    entity::{Context, Decision, EntityRef, Fence, Kind, Origin, Send},
    file::{File, Reader},
    ids::request_time_ms,
    message::Message as DomainMessage,
    office_sync::{Conflict, ConflictKind, Entry, Replay, SyncedEntry, Warning},
    refusal::{ACCESS_DENIED, CASE_NUMBER_TAKEN, refuse},
    registry::Registered,
    rows,
};
use okno_storage::{
    commit::{Message, PRINCIPAL_BYTES_MAX, RequestKey, RequestRef, TIMER_NAME_BYTES_MAX},
    error::StorageError,
    mutants::{self, Mutant},
};
use std::sync::Arc;

/// The kinds of principal that can issue commands on an office server.
const OFFICE_PRINCIPALS: [&str; 6] = ["operator", "workstation", "kiosk", "board", "web", "node"];
/// The number of an entity's commits searched for a request whose record has expired. A request that reached
/// the cluster just as the link failed is among the first commits after the office's replica position.
const SEARCHED_MAX: usize = 256;

/// The result of looking up an offline journal entry's request in the cluster's request records. `repeated`
/// is true if the cluster has already executed the request.
#[derive(Default)]
struct RequestLookup {
    repeated: bool,
    /// The request to record, if it is new. One that is already too old is removed by the next purge but
    /// stays in the journal.
    new: Option<RequestRef>,
}

impl<E: Registered> Cell<E> {
    pub(super) fn replay(
        &mut self,
        (message, source): (&Message, &EntityRef),
        entry: &Arc<Entry>,
        world: &World,
        now_ms: i64,
        env: &CellEnv,
    ) -> CellOutput {
        let refusal = if source.kind == Kind::Outpost && is_well_formed(entry) {
            let lookup = self
                .lookup(entry, now_ms, env)
                .and_then(|lookup| Ok((lookup, self.number_is_taken(entry, env)?)));
            let lookup = match lookup {
                Ok((lookup, false)) => lookup,
                Ok((_, true)) => {
                    let warning = Warning {
                        why: ConflictKind::NameTwice,
                        ..Warning::refused(refuse(CASE_NUMBER_TAKEN))
                    };
                    return self.reject_entry((message, source), entry, warning, now_ms, env);
                }
                Err(error) => return CellOutput::Fatal { end: FatalError::of("request memory", &error) },
            };
            let context = Context {
                this: &self.this,
                now_ms: if mutants::is(Mutant::RetellAtClusterTime) { now_ms } else { entry.at_ms },
                origin: &entry.origin,
                request_id: entry
                    .request
                    .as_ref()
                    .map_or_else(|| message_request_id(message), |request| request.id),
                catalogue: &world.catalogue,
                directory: &world.directory,
                level: env.worlds.level(),
                fence: Fence { generation: (env.generation)(), term: self.term },
            };
            let repeated = lookup.repeated && !mutants::is(Mutant::IgnoreRepeated);
            let synced = SyncedEntry { office: &source.id, entry, repeated, now_ms };
            match self.state.replay(&synced, &context) {
                Ok(mut replayed) => {
                    if let Err(error) = withhold_foreign_files(&mut replayed.decision.sends, env) {
                        return CellOutput::Fatal { end: FatalError::of("a file's readers", &error) };
                    }
                    match self.accept_entry((message, source), entry, replayed, lookup, env) {
                        CellOutput::Refused { refusal, needs_rebuild: false, .. } => refusal,
                        output => return output,
                    }
                }
                Err(refusal) => refusal,
            }
        } else {
            refuse(ACCESS_DENIED)
        };
        self.reject_entry((message, source), entry, Warning::refused(refusal), now_ms, env)
    }

    fn accept_entry(
        &mut self,
        (message, source): (&Message, &EntityRef),
        entry: &Arc<Entry>,
        Replay { mut decision, command, warning }: Replay<E>,
        lookup: RequestLookup,
        env: &CellEnv,
    ) -> CellOutput {
        let applies = warning.as_ref().is_none_or(|warning| warning.stands);
        let returned = || if applies { entry.without_bodies() } else { Arc::clone(entry) };
        decision.sends.push(answer(source, warning.map(|warning| Conflict { entry: returned(), warning })));
        let command = command.map(E::command_into);
        let request = lookup.new.as_ref().filter(|_| applies);
        let trigger = Trigger::Replay { message, origin: &entry.origin, request, command: command.as_ref() };
        let last_ms = self.last_ms;
        let output = self.propose(decision, trigger, entry.at_ms, env, true);
        self.last_ms = last_ms.max(self.last_ms);
        output
    }

    fn reject_entry(
        &mut self,
        (message, source): (&Message, &EntityRef),
        entry: &Arc<Entry>,
        warning: Warning,
        now_ms: i64,
        env: &CellEnv,
    ) -> CellOutput {
        let conflict = Conflict { entry: Arc::clone(entry), warning };
        let sends = vec![answer(source, Some(conflict))];
        let decision = Decision { events: Vec::new(), reply: E::no_reply(), sends, timers: Vec::new() };
        let origin = Origin { principal: env.node.clone(), workstation: String::new() };
        self.propose(
            decision,
            Trigger::Replay { message, origin: &origin, request: None, command: None },
            now_ms,
            env,
            true,
        )
    }

    /// Returns true if another case already has the entry's number. This happens when an office server is
    /// restored from an old disk image. The case then requests a new number at its next step.
    fn number_is_taken(&self, entry: &Entry, env: &CellEnv) -> Result<bool, StorageError> {
        // An erased case discards the entry, whereas a task would retain it.
        let number = entry.number().filter(|_| self.state.tombstone().is_none());
        let (Some(number), Some(reader)) = (number, env.worlds.reader()) else { return Ok(false) };
        let row = rows::case_by_number(number);
        let found = reader.view().rows(row.table.number(), &row.key, &[], None, 1)?;
        Ok(found.iter().any(|(key, case)| *key == row.key && *case != self.key))
    }

    fn lookup(&self, entry: &Entry, now_ms: i64, env: &CellEnv) -> Result<RequestLookup, StorageError> {
        let (Some(request), Some(reader)) = (&entry.request, env.worlds.reader()) else {
            return Ok(RequestLookup::default());
        };
        let Some(made_ms) = request_time_ms(request.id) else { return Ok(RequestLookup::default()) };
        let key = RequestKey { id: request.id, principal: principal_text(&entry.origin) };
        if let Some(lookup) = reader.request(&key)? {
            let repeated = lookup.hash == request.hash && attempts::refusal_in(&lookup.reply).is_none();
            return Ok(RequestLookup { repeated, new: None });
        }
        if let Some(after) = request.perhaps_after.filter(|_| made_ms < now_ms - REQUEST_WINDOW_MS) {
            let since = reader.view().history(&self.key, after, SEARCHED_MAX)?;
            if since.iter().any(|row| row.request == Some(key.id) && row.principal == key.principal) {
                return Ok(RequestLookup { repeated: true, new: None });
            }
        }
        let new = (made_ms <= now_ms + REQUEST_AHEAD_MS).then_some(RequestRef { key, hash: request.hash });
        Ok(RequestLookup { repeated: false, new })
    }
}

/// Keeps an entry from making its office a reader of a file that others stored, since a hash does not prove that
/// the office has the file. The file is still held, and the office becomes its reader by uploading the bytes.
fn withhold_foreign_files(sends: &mut [Send], env: &CellEnv) -> Result<(), StorageError> {
    let Some(reader) = env.worlds.reader() else { return Ok(()) };
    for Send { target, message } in sends {
        if let DomainMessage::FileHeld { office } = message
            && let Some(file) = load_state::<File>(&reader.view(), target)?
            && file.state.head().kept.is_some()
            && !file.state.readers().any(|known| matches!(known, Reader::Office(own) if own == office))
        {
            office.clear();
        }
    }
    Ok(())
}

fn answer(source: &EntityRef, conflict: Option<Conflict>) -> Send {
    Send { target: source.clone(), message: DomainMessage::Replayed(conflict.map(Arc::new)) }
}

/// Returns true if the entry's names fit in a commit and its principal is of a kind that works in an office.
fn is_well_formed(entry: &Entry) -> bool {
    let origin = &entry.origin;
    let timer = |name: &String| (1..=TIMER_NAME_BYTES_MAX).contains(&name.len()) && !name.contains('\0');
    OFFICE_PRINCIPALS.contains(&origin.principal.kind.as_str())
        && principal_text(origin).len().max(origin.workstation.len()) <= PRINCIPAL_BYTES_MAX
        && entry.timers.iter().all(|(name, _)| timer(name))
}
