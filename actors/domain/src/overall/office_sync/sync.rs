//! Syncs an office's journal into the cluster. It maintains the cursor, the ownership of the hall, the
//! office's case numbers, and the tasks for conflicts.

use super::{
    Block, Conflict, ConflictKind, Decided, Entry, Event, HallOwner, OfflineAction, PassStatus, Server,
    SyncBatch, Task, Warning, Work,
};
use crate::{
    access, case, directory,
    entity::{EntityRef, Kind, Refusal, Send, TimerChange},
    message::Message,
    mutants::{self, Fault},
    queue,
    refusal::{
        FIELD_INVALID, MESSAGE_UNEXPECTED, OFFICE_MACHINE_FENCED, OFFICE_TASK_UNKNOWN, OFFICE_TELLING_WAITS,
        TIMER_UNKNOWN, refuse,
    },
    time::MINUTE_MS,
    validators::expect_len,
};
use okno_application::limits::NOTE_MAX;
use std::{collections::BTreeSet, sync::Arc};

/// The maximum number of entries in one sync batch.
pub const ENTRIES_MAX: usize = 256;
/// The maximum number of forwarded entries that their entities have not answered. It is below the limit on
/// one source's messages in flight.
pub const UNSETTLED_MAX: u32 = 768;
/// The number of open tasks at which an office's sync is paused. Tasks are loaded with the entity, so they
/// must be bounded.
pub const TASKS_OPEN_MAX: u32 = 5_000;
/// The default reserve of case numbers that an office server holds: ten days of 500 cases.
pub const RESERVE: u32 = 5_000;
/// The largest reserve of case numbers that an invitation may request.
pub const RESERVE_MAX: u32 = 50_000;
/// How long to wait for an entity that does not answer, e.g. a quarantined one. Its entries stay queued in
/// order, so the office need not remain offline for them.
const ANSWER_TIMEOUT_MS: i64 = MINUTE_MS;
/// The clock error of an office server above which a task is opened.
const CLOCK_SLACK_MS: i64 = 5 * MINUTE_MS;
const ANSWER_TIMER: &str = "patience";

/// Returns true if the entry is a step of a case. Steps put dates on papers and fix deadlines.
fn is_step(entry: &Entry) -> bool {
    let stepped = |event: &case::Event| matches!(event, case::Event::Stepped(_));
    matches!(&entry.deed, OfflineAction::Case(done) if done.events.iter().any(stepped))
}

impl Work<'_> {
    pub(super) fn lapse(&mut self, generation: u64, reunions: u64, since_ms: i64) {
        let in_charge = self.sync.in_charge().is_some_and(|server| server.generation == generation);
        if in_charge && reunions == self.root.reunions && self.root.keeping == HallOwner::Cluster {
            self.go_offline(since_ms.min(self.context.now_ms));
        }
    }

    pub(super) fn take(&mut self, batch: &SyncBatch) -> Result<(), Refusal> {
        let status = self.sync.check_pass(&batch.pass);
        let let_in = matches!(status, PassStatus::InCharge | PassStatus::Admitted);
        let server = self.sync.server(batch.pass.generation).filter(|_| let_in);
        let mut server = server.ok_or_else(|| refuse(OFFICE_MACHINE_FENCED))?.clone();
        let follows = |pair: &[Arc<Entry>]| pair[0].sequence.checked_add(1) == Some(pair[1].sequence);
        if batch.entries.len() > ENTRIES_MAX || !batch.entries.windows(2).all(follows) {
            return Err(refuse(FIELD_INVALID).with("entries", format!("at most {ENTRIES_MAX}, without gaps")));
        }
        if let Some(first) = batch.entries.first().filter(|_| !server.follows(&batch.pass)) {
            // If the batch contains the entry at the cursor, it is a resend from the same journal, and the
            // cursor remains valid.
            let taken = |entry: &Arc<Entry>| (entry.sequence, entry.at_ms) == (server.told, server.told_ms);
            if !batch.entries.iter().any(taken) {
                // Otherwise the cursor and its time belong to another copy of the disk, so reset both.
                (server.told, server.told_ms) =
                    (first.sequence.saturating_sub(1), server.told_ms.min(first.at_ms));
            }
            (server.anew, server.starts, server.start) = (false, batch.pass.starts, batch.pass.start);
        }
        if let Some(first) = batch.entries.first().filter(|_| mutants::is_active(Fault::IgnoreCursor)) {
            server.told = server.told.min(first.sequence.saturating_sub(1));
        }
        let new: Vec<_> = batch.entries.iter().filter(|entry| entry.sequence > server.told).collect();
        if let Some(first) = new.first() {
            let gap = first.sequence - 1 != server.told;
            let crowded = self.root.unsettled as usize + new.len() > UNSETTLED_MAX as usize;
            if (gap && !batch.oldest) || crowded || self.root.tasks_open >= TASKS_OPEN_MAX {
                return Err(refuse(OFFICE_TELLING_WAITS).with("told", server.told.to_string()));
            }
            if gap {
                let warning =
                    Warning::new(ConflictKind::EntriesMissing, true).with("told", server.told.to_string());
                self.open_task(first.without_bodies(), warning);
            }
            if status == PassStatus::InCharge {
                self.go_offline(first.at_ms.min(self.context.now_ms));
            }
        }
        let mut misdated = Vec::new();
        for told in new {
            let entry = self.clamp_time(told, &server);
            let impossible = entry.at_ms.abs_diff(told.at_ms) > CLOCK_SLACK_MS.unsigned_abs();
            let doubted = batch.doubted.is_some_and(|(first, last)| (first..=last).contains(&told.sequence));
            if impossible || (doubted && is_step(told)) {
                misdated.push((told, entry.at_ms));
            }
            (server.told, server.told_ms) = (entry.sequence, server.told_ms.max(entry.at_ms));
            self.forward(entry, status);
        }
        self.report_clock(&misdated);
        self.put(server);
        if status == PassStatus::InCharge {
            self.root.blocks.retain(|block| (block.series, block.to) > batch.numbers_below);
            self.want_numbers();
            if batch.last && self.root.keeping == HallOwner::Office {
                self.root.keeping = HallOwner::Settling;
                self.settle();
            }
        }
        Ok(())
    }

    /// Clamps an entry's time so that it is not ahead of the cluster's, nor more than the clock slack before
    /// the previous entry's.
    fn clamp_time(&self, entry: &Arc<Entry>, server: &Server) -> Arc<Entry> {
        let at_ms = entry.at_ms.max(server.told_ms.saturating_sub(CLOCK_SLACK_MS)).min(self.context.now_ms);
        if at_ms == entry.at_ms {
            Arc::clone(entry)
        } else {
            Arc::new(Entry { at_ms, ..Entry::clone(entry) })
        }
    }

    /// Opens a task for each case that took a step under a wrong clock, or one task if no case did. Each entry comes
    /// with the time that the cluster records for it.
    fn report_clock(&mut self, misdated: &[(&Arc<Entry>, i64)]) {
        let has_steps = misdated.iter().any(|(entry, _)| is_step(entry));
        let open = self.sync.tasks().map(|task| &task.finding);
        let open = open.filter(|open| open.warning.why == ConflictKind::ClockWrong && is_step(&open.entry));
        let mut listed: BTreeSet<String> = open.map(|open| open.entry.entity.clone()).collect();
        for (place, (entry, at_ms)) in misdated.iter().enumerate() {
            // Beyond half the limit, further cases are not listed, so that these tasks do not stop the sync.
            let reported = if has_steps && self.root.tasks_open < TASKS_OPEN_MAX / 2 {
                is_step(entry) && listed.insert(entry.entity.clone())
            } else {
                place == 0
            };
            if reported {
                let warning = Warning::new(ConflictKind::ClockWrong, true).with("at_ms", at_ms.to_string());
                self.open_task(entry.without_bodies(), warning);
            }
        }
    }

    fn forward(&mut self, mut entry: Arc<Entry>, status: PassStatus) {
        if status == PassStatus::Admitted {
            let late = Arc::make_mut(&mut entry);
            // The hall and sessions have had another owner since. Only cases and bookings still matter,
            // because visitors hold receipts for them.
            match &mut late.deed {
                OfflineAction::Case(_) => {}
                OfflineAction::Queue(Decided {
                    command: Some(queue::Command::Book { .. } | queue::Command::CancelBooking { .. }),
                    events,
                    ..
                }) => {
                    events.retain(|event| matches!(event, queue::Event::BookingChanged(_)));
                }
                OfflineAction::Queue(_) | OfflineAction::Draft(_) | OfflineAction::Account(_) => return,
            }
            if let Some(request) = &mut late.request {
                // Another copy of the disk may have synced this request at any time, so search the entity's
                // history for a duplicate from the beginning.
                request.perhaps_after = Some(0);
            }
        }
        let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._:-".contains(&byte);
        if entry.entity.is_empty() || entry.entity.len() > 88 || !entry.entity.bytes().all(plain) {
            return self.open_task(entry, Warning::refused(access::denied(self.context)));
        }
        if self.root.unsettled == 0 {
            self.start_timeout();
        }
        self.root.unsettled += 1;
        self.sends.push(Send { target: entry.target(), message: Message::Synced(entry) });
    }

    fn go_offline(&mut self, since_ms: i64) {
        if matches!(self.root.keeping, HallOwner::Cluster | HallOwner::Returning) {
            self.send_to_queue(Message::Offline(true));
        }
        self.root.keeping = HallOwner::Office;
        if self.root.alone_ms == 0 {
            self.root.alone_ms = since_ms;
        }
    }

    /// Returns the hall to the cluster, which takes effect once the queue acknowledges. `lost` means that the
    /// office's activity was not fully synced.
    pub(super) fn return_hall(&mut self, lost: bool) {
        if matches!(self.root.keeping, HallOwner::Office | HallOwner::Settling) {
            self.root.keeping = HallOwner::Returning;
            self.send_to_queue(if lost { Message::HallLost } else { Message::Offline(false) });
            self.start_timeout();
        }
    }

    fn settle(&mut self) {
        if self.root.keeping == HallOwner::Settling
            && (self.root.unsettled == 0 || mutants::is_active(Fault::ReuniteUnsettled))
        {
            self.return_hall(false);
        }
    }

    fn reunite(&mut self) {
        if self.root.keeping == HallOwner::Returning {
            (self.root.keeping, self.root.alone_ms) = (HallOwner::Cluster, 0);
            self.root.reunions += 1;
        }
    }

    fn send_to_queue(&mut self, message: Message) {
        let target = EntityRef { kind: Kind::Queue, id: self.sync.office().to_owned() };
        self.sends.push(Send { target, message });
    }

    /// Starts the timeout for an awaited answer.
    fn start_timeout(&mut self) {
        self.root.stirred_ms = self.context.now_ms;
        let due_ms = self.context.now_ms + ANSWER_TIMEOUT_MS;
        self.timers.push(TimerChange::Set { name: ANSWER_TIMER.to_owned(), due_ms });
    }

    pub(super) fn wake(&mut self, timer: &str) -> Result<(), Refusal> {
        if timer == super::servers::ADMISSION_TIMER {
            self.end_admissions(None);
            return Ok(());
        }
        if timer != ANSWER_TIMER {
            return Err(refuse(TIMER_UNKNOWN).with("timer", timer));
        }
        if self.root.unsettled == 0 && self.root.keeping != HallOwner::Returning {
            return Ok(());
        }
        let due_ms = self.root.stirred_ms + ANSWER_TIMEOUT_MS;
        if self.context.now_ms < due_ms {
            self.timers.push(TimerChange::Set { name: ANSWER_TIMER.to_owned(), due_ms });
            return Ok(());
        }
        self.root.unsettled = 0;
        self.reunite();
        self.settle();
        Ok(())
    }

    pub(super) fn want_numbers(&mut self) {
        let held: u64 = self.root.blocks.iter().map(|block| block.to - block.from).sum();
        // Hold one extra block, because the first may be nearly used up.
        if held < u64::from(self.root.reserve) + crate::number::BLOCK && !self.root.asked {
            self.root.asked = true;
            let target = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() };
            self.sends.push(Send { target, message: Message::BlockWanted });
        }
    }

    pub(super) fn take_message(&mut self, source: &EntityRef, message: &Message) -> Result<(), Refusal> {
        match message {
            Message::Replayed(conflict) => self.settled(conflict.clone()),
            // This may acknowledge an earlier message rather than the latest, but the queue processes them in
            // order.
            Message::OfflineNoted(false) => self.reunite(),
            Message::OfflineNoted(true) => {}
            Message::Erased(notice) => self.erase_tasks(&notice.case),
            Message::BlockGiven { series, from, to } => {
                self.root.asked = false;
                if self.sync.in_charge().is_some() {
                    self.root.blocks.push(Block { series: *series, from: *from, to: *to });
                    self.want_numbers();
                }
            }
            Message::Refused { reason, of } => match of.as_ref() {
                Message::Synced(entry) => {
                    let warning = Warning::new(ConflictKind::Refused, false).with("reason", reason.as_str());
                    self.settled(Some(Arc::new(Conflict { entry: Arc::clone(entry), warning })));
                }
                Message::Offline(false) | Message::HallLost => self.reunite(),
                Message::BlockWanted => self.root.asked = false,
                _ => {}
            },
            other => {
                return Err(refuse(MESSAGE_UNEXPECTED)
                    .with("message", other.name())
                    .with("source", source.to_string()));
            }
        }
        Ok(())
    }

    fn settled(&mut self, conflict: Option<Arc<Conflict>>) {
        self.root.unsettled = self.root.unsettled.saturating_sub(1);
        self.root.stirred_ms = self.context.now_ms;
        if let Some(conflict) = conflict.filter(|conflict| !self.is_reported(conflict)) {
            self.open_task(Arc::clone(&conflict.entry), conflict.warning.clone());
        }
        self.settle();
    }

    /// Returns true if an open task already reports the same conflict for the same case. An entry that was
    /// not applied is never a duplicate, because only its own task retains it.
    fn is_reported(&self, new: &Conflict) -> bool {
        let of_case = |conflict: &Conflict| {
            conflict.warning.stands && matches!(conflict.entry.deed, OfflineAction::Case(_))
        };
        let same =
            |open: &Conflict| (open.warning.why, &open.entry.entity) == (new.warning.why, &new.entry.entity);
        of_case(new) && self.sync.tasks().any(|task| of_case(&task.finding) && same(&task.finding))
    }

    fn open_task(&mut self, entry: Arc<Entry>, warning: Warning) {
        self.root.last_task += 1;
        self.root.tasks_open += 1;
        let conflict = Arc::new(Conflict { entry, warning });
        let task = Task { number: self.root.last_task, found_ms: self.context.now_ms, finding: conflict };
        self.events.push(Event::TaskOpened(Arc::new(task)));
    }

    /// Closes the tasks that hold an entry of an erased case.
    fn erase_tasks(&mut self, case: &str) {
        let of_case = |entry: &Entry| entry.deed.kind() == Kind::Case && entry.entity == case;
        for task in self.sync.tasks().filter(|task| of_case(&task.finding.entry)) {
            self.root.tasks_open = self.root.tasks_open.saturating_sub(1);
            self.events.push(Event::TaskClosed { number: task.number, note: String::new() });
        }
    }

    pub(super) fn close_task(&mut self, number: u64, note: &str) -> Result<(), Refusal> {
        if !self.sync.tasks.contains_key(&number) {
            return Err(refuse(OFFICE_TASK_UNKNOWN).with("task", number.to_string()));
        }
        if note.trim().is_empty() {
            return Err(refuse(FIELD_INVALID).with("note", "what was done about it"));
        }
        expect_len("note", note, NOTE_MAX)?;
        self.root.tasks_open = self.root.tasks_open.saturating_sub(1);
        self.events.push(Event::TaskClosed { number, note: note.trim().to_owned() });
        Ok(())
    }
}
