//! The virtual apply thread. Applying slices, membership changes and the founding commit is production code
//! ([`steps`]), as is deriving notifications for the courier and the timer scanner ([`runtime::slice_changes`]).
//! Only the wake-ups and the wait at a membership change are simulated, because the production thread blocks
//! there.

use super::{Phase, Process};
use crate::{core::Core, queue::SimEvent};
use okno_cluster::core::{change::Configured, steps, table::Answers};
use okno_runtime::{courier, runtime, timers};
use okno_storage::{
    error::StorageError,
    log::{EntryKind, LogEntry},
    members::{MemberChange, Members as MemberTable},
    state::AppliedSlice,
};
use rand::Rng;
use std::sync::Arc;

impl Process {
    /// Raises the index up to which entries may be applied.
    pub(super) fn raise_watermark(&mut self, w: &mut Core, watermark: u64) {
        self.apply.watermark = self.apply.watermark.max(watermark);
        self.wake_apply(w);
    }

    pub(super) fn wake_apply(&mut self, w: &mut Core) {
        if self.apply.stopped {
            return;
        }
        let (low, high) = w.tune.apply_us;
        let mut after = w.rng.threads.gen_range(low..=high) + w.wake_us(self.ix);
        after = after.max(w.apply_held_until[self.ix].saturating_sub(w.now));
        if self.apply.wake.want(w.now + after) {
            self.at(w, after, SimEvent::Apply);
        }
    }

    /// Applies one slice of entries.
    pub(super) fn apply_turn(&mut self, w: &mut Core) {
        if self.apply.stopped {
            return;
        }
        if let Err(error) = self.apply_slice(w) {
            let next = self.state.position().index + 1;
            self.failed(w, &format!("entry {next} cannot be applied"), &error);
            return;
        }
        if self.state.position().index < self.apply.watermark {
            self.wake_apply(w);
        }
    }

    /// Handles a configuration entry. Returns the applied slice, or `None` while waiting for the raft thread
    /// to process the change.
    fn configuration(
        &mut self,
        w: &mut Core,
        entry: LogEntry,
        watermark: u64,
    ) -> Result<Option<AppliedSlice>, StorageError> {
        if self.reached.is_some() {
            return Ok(None);
        }
        match steps::decode_change(&self.state, &entry)? {
            None => steps::apply_configuration(&mut self.state, &entry, watermark, None).map(Some),
            Some(reached) => {
                self.push(w, reached.event());
                self.reached = Some((entry, reached));
                Ok(None)
            }
        }
    }

    /// Applies the pending membership change once the raft thread has switched to the new configuration.
    pub(super) fn configured(&mut self, w: &mut Core, configured: Configured) {
        let Some((entry, reached)) = self.reached.take_if(|(_, r)| r.index == configured.index) else {
            return;
        };
        if self.state.position().index + 1 != reached.index {
            return;
        }
        let led_to = Some((&reached.change, configured.conf_state));
        let applied = steps::apply_configuration(&mut self.state, &entry, self.apply.watermark, led_to)
            .and_then(|slice| {
                let mark = self.state.position();
                w.watch.applied(self.ix, std::slice::from_ref(&entry), &slice, mark.chain);
                w.trace.mix(u64::from_le_bytes(mark.chain[..8].try_into().expect("eight of 32 bytes")));
                if reached.table.is_removed(self.ix as u64 + 1) {
                    self.leave(w);
                }
                self.applied_slice(w, &slice)
            });
        if let Err(error) = applied {
            return self.failed(w, &format!("entry {} cannot be applied", reached.index), &error);
        }
        if let MemberChange::Promote { node_id } = &reached.change
            && self.leads()
        {
            w.promoted.push((Self::index_of(*node_id), reached.index));
        }
        if w.trace.is_enabled() {
            w.trace.log(w.now, format_args!("n{} changes the members: {:?}", self.ix + 1, reached.change));
        }
        if self.state.position().index < self.apply.watermark {
            self.wake_apply(w);
        }
    }

    pub(super) fn set_table(&mut self, w: &mut Core, table: Arc<MemberTable>) {
        super::set_members(&mut self.peers, &table);
        w.members(self.ix, &table);
        self.members.set_table(table);
    }

    fn apply_slice(&mut self, w: &mut Core) -> Result<(), StorageError> {
        let watermark = self.apply.watermark;
        let mut entries = steps::next_slice(&self.state, &self.log, watermark)?;
        if entries.is_empty() {
            return Ok(());
        }
        if w.tune.short_slices && entries.len() > 1 && w.rng.threads.gen_bool(0.5) {
            // Pretend that the remaining entries were committed a moment later.
            let keep = w.rng.threads.gen_range(1..=entries.len());
            entries.truncate(keep);
        }
        let slice = if entries[0].kind == EntryKind::Configuration {
            let Some(slice) = self.configuration(w, entries[0].clone(), watermark)? else { return Ok(()) };
            slice
        } else {
            self.state.apply(&entries, watermark)?
        };
        let mark = self.state.position();
        w.watch.applied(self.ix, &entries, &slice, mark.chain);
        w.watch.encoded(&entries[..slice.entries.len()], self.reader.level());
        w.trace.mix(u64::from_le_bytes(mark.chain[..8].try_into().expect("eight of 32 bytes")));
        if w.trace.is_enabled() {
            for entry in &slice.entries {
                let entity = entry.entity.as_ref().map_or("-", |key| key.as_str()).to_owned();
                w.trace.log(
                    w.now,
                    format_args!(
                        "n{} applies {} of term {}: {entity} {:?}",
                        self.ix + 1,
                        entry.index,
                        entry.term,
                        entry.outcome
                    ),
                );
            }
        }
        self.applied_slice(w, &slice)
    }

    /// Announces an applied slice to listeners, waiters and raft, in that order.
    fn applied_slice(&mut self, w: &mut Core, slice: &AppliedSlice) -> Result<(), StorageError> {
        w.watch_valid(self.ix, "apply", self.state.validate());
        if !self.founded {
            let record = self.identity.record();
            let joined = record.later.joined && record.pins.is_empty();
            let (cluster, pins) = (record.cluster, self.members.pins().filter(|_| !joined));
            if let Some(founding) = steps::founded(&self.state, slice, cluster, pins.as_deref())? {
                if joined && founding.agrees {
                    self.raft.mail.pins(founding.pins());
                    self.wake_raft(w);
                }
                self.set_table(w, founding.table);
                if !founding.agrees {
                    self.quarantine(w, "the first commit names other members than those pinned here");
                }
                self.founded = true;
                self.founded_here = true;
            }
        }
        if let Some(why) = steps::level_above(&self.reader) {
            self.quarantine(w, &why);
        }
        if w.watch.services.is_some() {
            self.leases_applied(w, slice)?;
        }
        let leading = self.ready();
        let moved = runtime::slice_changes(slice, leading, &self.worlds);
        let missed = w.take_missed(self.ix);
        if !moved.sent.is_empty() || missed {
            let event = if missed { courier::Event::Missed } else { courier::Event::Sent(moved.sent) };
            self.notify_courier(w, event);
        }
        if !moved.timers.is_empty() || missed {
            let event = if missed { timers::Event::Missed } else { timers::Event::Set(moved.timers) };
            self.notify_scanner(w, event);
        }
        if moved.quarantine {
            self.notify_courier(w, courier::Event::QuarantineChanged);
            self.notify_scanner(w, timers::Event::QuarantineChanged);
        }
        let mut answers = Answers::default();
        self.table.settle(slice, &mut answers);
        self.deliver(w, answers);
        self.report_applied(w, slice.last);
        if steps::is_compare_point(&self.state, slice) {
            let mark = self.state.position();
            let found = self.peers.chain(self.ix as u64 + 1, (mark.index, mark.chain));
            self.handle_disagreements(w, found.into_iter().collect());
        }
        if let Some(index) = slice.marker
            && self.phase == Phase::Serving
        {
            let digest = self.state.reader().view().digest()?;
            let found = self.peers.digest(self.ix as u64 + 1, (index, digest));
            self.handle_disagreements(w, found.into_iter().collect());
        }
        Ok(())
    }
}
