//! The raft thread's inbox: a thread-safe [`Mailbox`] that wakes the raft thread.

use crate::core::{
    event::Event,
    mailbox::{Mailbox, Pins, Taken},
};
use parking_lot::{Condvar, Mutex};
use raft::eraftpb::Message;
use std::time::Instant;

#[derive(Default)]
struct State {
    mail: Mailbox,
    asleep: bool,
}

#[derive(Default)]
pub struct Inbox {
    state: Mutex<State>,
    wake: Condvar,
}

impl Inbox {
    fn change<T>(&self, wake: bool, change: impl FnOnce(&mut Mailbox) -> T) -> T {
        let mut state = self.state.lock();
        let out = change(&mut state.mail);
        if wake && std::mem::take(&mut state.asleep) {
            drop(state);
            self.wake.notify_one();
        }
        out
    }

    /// Queues an event, or returns it if the raft thread has ended.
    pub fn push(&self, event: Event) -> Result<(), Event> {
        self.change(true, |mail| mail.push(event))
    }

    /// Queues events with one wake-up, and returns those that are refused because the raft thread has ended.
    pub fn push_all(&self, events: Vec<Event>) -> Vec<Event> {
        self.change(true, |mail| events.into_iter().filter_map(|event| mail.push(event).err()).collect())
    }

    /// Queues raft messages from a peer. Returns false if they were dropped because the inbox is full or
    /// closed.
    pub fn messages(&self, from: u64, messages: Vec<Message>) -> bool {
        self.change(true, |mail| mail.messages(from, messages))
    }

    /// Records apply's progress, and wakes the raft thread only if `wake` is set.
    pub fn applied(&self, index: u64, founded: bool, wake: bool) {
        self.change(wake, |mail| mail.applied(index, founded));
    }

    pub fn pins(&self, pins: Pins) {
        self.change(true, |mail| mail.pins(pins));
    }

    pub fn later_pins(&self, pins: Pins) {
        self.change(true, |mail| mail.later_pins(pins));
    }

    pub fn stop(&self) {
        self.change(true, Mailbox::stop);
    }

    /// Closes the inbox and returns the events still queued.
    pub fn close(&self) -> Vec<Event> {
        self.change(false, Mailbox::close)
    }

    /// Waits for input, but no later than `until`, and takes all of it; see [`Mailbox::has_input`] and
    /// [`Mailbox::take`].
    pub fn take(&self, until: Instant, wanted: bool, spare: Vec<Event>) -> Taken {
        let mut state = self.state.lock();
        while !state.mail.has_input(wanted) {
            state.asleep = true;
            if self.wake.wait_until(&mut state, until).timed_out() {
                break;
            }
        }
        state.asleep = false;
        state.mail.take(spare)
    }
}
