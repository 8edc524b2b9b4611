//! Replays an entry of an office's offline journal as a commit of its entity, with the original time, origin
//! and request.
//!
//! Invariant: exactly one commit consumes the message that carries the entry, and that commit sends the
//! response. An entry that does not take effect is returned in full.

use super::{Cell, CellEnv, CellOutput, message_request_id, principal_text, propose::Trigger};
use crate::{
    attempts,
    fatal::End,
    shard::{REQUEST_AHEAD_MS, REQUEST_WINDOW_MS, request_time_ms},
    world::World,
};
use okno_domain::{
    entity::{Context, Decision, EntityRef, Fence, Kind, Origin, Send},
    message::Message as DomainMessage,
    office_sync::{Doubt, Entry, Finding, Retelling, Told, Why},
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
const IN_AN_OFFICE: [&str; 6] = ["operator", "workstation", "kiosk", "board", "web", "node"];
/// The number of an entity's commits searched for a request whose record has expired. A request that reached
/// the cluster just as the link failed is among the first commits after the office's replica position.
const SEARCHED_MAX: usize = 256;

/// The result of looking up a journal entry's request in the cluster's request records.
#[derive(Default)]
struct Known {
    repeated: bool,
    /// The request to record, if it is new. One that is already too old is removed by the next purge but
    /// stays in the journal.
    new: Option<RequestRef>,
}

impl<E: Registered> Cell<E> {
    pub(super) fn retell(
        &mut self,
        (message, source): (&Message, &EntityRef),
        entry: &Arc<Entry>,
        world: &World,
        now_ms: i64,
        env: &CellEnv,
    ) -> CellOutput {
        let refusal = if source.kind == Kind::Outpost && is_plain(entry) {
            let known = self
                .known(entry, now_ms, env)
                .and_then(|known| Ok((known, self.number_is_taken(entry, env)?)));
            let known = match known {
                Ok((known, false)) => known,
                Ok((_, true)) => {
                    let doubt = Doubt { why: Why::NameTwice, ..Doubt::refused(refuse(CASE_NUMBER_TAKEN)) };
                    return self.give_back((message, source), entry, doubt, now_ms, env);
                }
                Err(error) => return CellOutput::Blind { end: End::of("request memory", &error) },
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
            let repeated = known.repeated && !mutants::is(Mutant::IgnoreRepeated);
            let told = Told { office: &source.id, entry, repeated, now_ms };
            match self.state.retell(&told, &context) {
                Ok(retelling) => match self.take_over((message, source), entry, retelling, known, env) {
                    CellOutput::Refused { refusal, spoiled: false, .. } => refusal,
                    output => return output,
                },
                Err(refusal) => refusal,
            }
        } else {
            refuse(ACCESS_DENIED)
        };
        self.give_back((message, source), entry, Doubt::refused(refusal), now_ms, env)
    }

    fn take_over(
        &mut self,
        (message, source): (&Message, &EntityRef),
        entry: &Arc<Entry>,
        Retelling { mut decision, command, doubt }: Retelling<E>,
        known: Known,
        env: &CellEnv,
    ) -> CellOutput {
        let stands = doubt.as_ref().is_none_or(|doubt| doubt.stands);
        let kept = || if stands { entry.without_bodies() } else { Arc::clone(entry) };
        decision.sends.push(answer(source, doubt.map(|doubt| Finding { entry: kept(), doubt })));
        let command = command.map(E::command_into);
        let request = known.new.as_ref().filter(|_| stands);
        let trigger = Trigger::Told { message, origin: &entry.origin, request, command: command.as_ref() };
        let last_ms = self.last_ms;
        let output = self.propose(decision, trigger, entry.at_ms, env, true);
        self.last_ms = last_ms.max(self.last_ms);
        output
    }

    fn give_back(
        &mut self,
        (message, source): (&Message, &EntityRef),
        entry: &Arc<Entry>,
        doubt: Doubt,
        now_ms: i64,
        env: &CellEnv,
    ) -> CellOutput {
        let finding = Finding { entry: Arc::clone(entry), doubt };
        let sends = vec![answer(source, Some(finding))];
        let decision = Decision { events: Vec::new(), reply: E::no_reply(), sends, timers: Vec::new() };
        let origin = Origin { principal: env.node.clone(), workstation: String::new() };
        self.propose(
            decision,
            Trigger::Told { message, origin: &origin, request: None, command: None },
            now_ms,
            env,
            true,
        )
    }

    /// Returns true if another case already has the entry's number. This happens when an office server is
    /// restored from an old disk image. The case then requests a new number at its next step.
    fn number_is_taken(&self, entry: &Entry, env: &CellEnv) -> Result<bool, StorageError> {
        let (Some(number), Some(reader)) = (entry.number(), env.worlds.reader()) else { return Ok(false) };
        let row = rows::case_by_number(number);
        let found = reader.view().rows(row.table.number(), &row.key, &[], None, 1)?;
        Ok(found.iter().any(|(key, case)| *key == row.key && *case != self.key))
    }

    fn known(&self, entry: &Entry, now_ms: i64, env: &CellEnv) -> Result<Known, StorageError> {
        let (Some(request), Some(reader)) = (&entry.request, env.worlds.reader()) else {
            return Ok(Known::default());
        };
        let Some(made_ms) = request_time_ms(request.id) else { return Ok(Known::default()) };
        let key = RequestKey { id: request.id, principal: principal_text(&entry.origin) };
        if let Some(known) = reader.request(&key)? {
            let repeated = known.hash == request.hash && attempts::refusal_in(&known.reply).is_none();
            return Ok(Known { repeated, new: None });
        }
        if let Some(after) = request.perhaps_after.filter(|_| made_ms < now_ms - REQUEST_WINDOW_MS) {
            let since = reader.view().history(&self.key, after, SEARCHED_MAX)?;
            if since.iter().any(|row| row.request == Some(key.id) && row.principal == key.principal) {
                return Ok(Known { repeated: true, new: None });
            }
        }
        let new = (made_ms <= now_ms + REQUEST_AHEAD_MS).then_some(RequestRef { key, hash: request.hash });
        Ok(Known { repeated: false, new })
    }
}

fn answer(source: &EntityRef, finding: Option<Finding>) -> Send {
    Send { target: source.clone(), message: DomainMessage::Retold(finding.map(Arc::new)) }
}

/// Returns true if the entry's names fit in a commit and its principal is of a kind that works in an office.
fn is_plain(entry: &Entry) -> bool {
    let origin = &entry.origin;
    let timer = |name: &String| (1..=TIMER_NAME_BYTES_MAX).contains(&name.len()) && !name.contains('\0');
    IN_AN_OFFICE.contains(&origin.principal.kind.as_str())
        && principal_text(origin).len().max(origin.workstation.len()) <= PRINCIPAL_BYTES_MAX
        && entry.timers.iter().all(|(name, _)| timer(name))
}
