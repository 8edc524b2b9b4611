//! The virtual courier and timer scanner. Production's [`courier::Courier`] and [`timers::Scanner`] make the
//! decisions. Wake-ups and delivery to shards are simulated, because production uses tokio tasks and queues
//! for them.

use super::{Process, shards::Handle};
use crate::{core::Core, queue::SimEvent};
use okno_cluster::core::clock;
use okno_runtime::{
    courier,
    shard::Input,
    sys,
    timers::{self, TimerReads},
    work::{SystemWork, Work},
};
use okno_storage::{
    commit::{SystemOp, TimerKey},
    error::StorageError,
    state::StateReader,
};
use std::sync::Arc;

struct Timers<'a> {
    reader: &'a StateReader,
    stamp_ms: Option<i64>,
}

impl TimerReads for Timers<'_> {
    fn timers(
        &self,
        after: Option<&TimerKey>,
        until_ms: i64,
        limit: usize,
    ) -> Result<Vec<TimerKey>, StorageError> {
        self.reader.view().timers(after, until_ms, limit)
    }

    fn replicated_ms(&self) -> i64 {
        self.reader.applied().1
    }

    fn stamp_ms(&self) -> Option<i64> {
        self.stamp_ms
    }

    fn last_marker_ms(&self) -> Result<Option<i64>, StorageError> {
        sys::last_marker_ms(&self.reader.view())
    }
}

impl Process {
    /// Notifies the courier and the timer scanner of a leadership change. They have their own channel, so
    /// they may learn of it later than other components.
    pub(super) fn notify_role(&mut self, w: &mut Core) {
        let term = self.role.leading_term();
        if self.notified_term != Some(term) {
            self.notified_term = Some(term);
            self.notify_courier(w, courier::Event::Role(term));
            self.notify_scanner(w, timers::Event::Role(term));
        }
    }

    pub(super) fn notify_courier(&mut self, w: &mut Core, event: courier::Event) {
        self.courier.inbox.push_back(event);
        let after = w.wake_us(self.ix);
        if self.courier.wake.want(w.now + after) {
            self.at(w, after, SimEvent::Courier);
        }
    }

    pub(super) fn notify_scanner(&mut self, w: &mut Core, event: timers::Event) {
        self.scanner.inbox.push_back(event);
        let after = w.wake_us(self.ix);
        if self.scanner.wake.want(w.now + after) {
            self.at(w, after, SimEvent::Scanner);
        }
    }

    pub(super) fn courier_turn(&mut self, w: &mut Core) {
        let now = self.now_ms(w);
        let mut fx = Vec::new();
        let mut failed = None;
        if self.courier.inbox.is_empty() {
            self.courier.inbox.push_back(courier::Event::Tick);
        }
        while let Some(event) = self.courier.inbox.pop_front() {
            if let Err(error) = self.courier.core.on(event, now, &self.reader, &mut fx) {
                failed = Some(error);
                break;
            }
        }
        if let Some(error) = failed {
            return self.exit(w, crate::core::ExitKind::Killed, format!("courier: {error}"), false);
        }
        for effect in fx {
            match effect {
                courier::Effect::Deliver(message) => {
                    let shard = self.shard_for(&message.key.target);
                    self.input(w, shard, Input::Message(message));
                }
                courier::Effect::DeadLetter { key, reason } => {
                    let op = SystemOp::BuryMessage { message: key.clone(), reason };
                    self.submit_system_op(w, op, Handle::Bury(key));
                }
            }
        }
        if let Some(at) = self.courier.core.next_wake(now) {
            let after = self.after_us(w, at);
            if self.courier.wake.want(w.now + after) {
                self.at(w, after, SimEvent::Courier);
            }
        }
    }

    pub(super) fn scanner_turn(&mut self, w: &mut Core) {
        let now = self.now_ms(w);
        let wall_ms = self.wall_ms(w);
        let stamp_ms = clock::stamp(&self.clock_status(w), wall_ms, self.reader.applied().1).ok();
        let reads = Timers { reader: &self.reader, stamp_ms };
        let mut fx = Vec::new();
        let mut failed = None;
        if self.scanner.inbox.is_empty() {
            self.scanner.inbox.push_back(timers::Event::Tick);
        }
        while let Some(event) = self.scanner.inbox.pop_front() {
            if let Err(error) = self.scanner.core.on(event, now, &reads, &mut fx) {
                failed = Some(error);
                break;
            }
        }
        if let Some(error) = failed {
            return self.exit(w, crate::core::ExitKind::Killed, format!("timer scanner: {error}"), false);
        }
        for effect in fx {
            match effect {
                timers::Effect::Fire(key) => {
                    let shard = self.shard_for(&key.entity);
                    self.input(w, shard, Input::Timer(key));
                }
                timers::Effect::Time => self.submit_system_op(w, SystemOp::Time, Handle::Time),
                timers::Effect::Purge { before_ms } => {
                    self.submit_system_op(w, SystemOp::PurgeRequests { before_ms }, Handle::Purge);
                }
                timers::Effect::Marker => self.submit_system_op(w, SystemOp::Marker, Handle::Marker),
            }
        }
        if let Some(at) = self.scanner.core.next_wake(now) {
            let after = self.after_us(w, at);
            if self.scanner.wake.want(w.now + after) {
                self.at(w, after, SimEvent::Scanner);
            }
        }
    }

    /// Submits a system operation with the node as its principal.
    pub fn submit_system_op(&mut self, w: &mut Core, op: SystemOp, handle: Handle) {
        let work = SystemWork::internal(op, self.env.node.clone(), self.now_ms(w));
        let shard = self.shard_for(&work.entity);
        self.input(w, shard, Input::Call { work: Arc::new(Work::System(work)), attempt: 1, handle });
    }
}
