//! The queue state (windows and waiting visitors) shared by all open pages of an office. One task per office
//! watches the queue on behalf of all pages on this server, because each watcher reads the whole journal and
//! a hundred officers would request the same data.
//!
//! The task borrows the session of any officer who has a page open, and switches to another when that officer
//! leaves.

use crate::{office::Line, screens::lists::every, server::Settings};
use okno_client::{Call, CallError, Client, v1};
use std::{
    collections::{BTreeMap, HashMap},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::{
    sync::{Notify, watch},
    time::{Instant, sleep_until},
};

/// Debounce delay: queue changes within this interval cause a single re-read.
const READ_AFTER: Duration = Duration::from_millis(150);
/// The delay before the queue watch is reopened.
const AGAIN_AFTER: Duration = Duration::from_millis(500);
/// How often a node polls the status of the office server.
const MACHINE_EVERY: Duration = Duration::from_secs(10);

/// A snapshot of an office's queue.
#[derive(Debug)]
pub struct Picture {
    pub desks: Vec<v1::Desk>,
    pub windows: Vec<v1::Window>,
    pub waiting: Vec<v1::Ticket>,
}

#[derive(Default)]
struct Hall {
    readers: Mutex<BTreeMap<u64, Client>>,
    picture: watch::Sender<Option<Arc<Picture>>>,
    /// Wakes the watch task when a page has closed, or has done something that may not produce a queue event.
    wanted: Notify,
    /// The status of the office server as last polled by this node, or `None` if the office has no server.
    machines: watch::Sender<Option<v1::OfficeMachines>>,
    /// Requests an immediate poll of the office server's status, because someone may have closed a task.
    machines_wanted: Notify,
}

/// The shared queue state of each office that has pages open on this server, by office code.
#[derive(Clone, Default)]
pub struct Halls(Arc<Mutex<HashMap<String, Arc<Hall>>>>);

/// One page's subscription to its office's queue state. Dropping it unsubscribes.
pub struct Seat {
    hall: Arc<Hall>,
    number: u64,
    pub picture: watch::Receiver<Option<Arc<Picture>>>,
    pub machines: watch::Receiver<Option<v1::OfficeMachines>>,
}

impl Seat {
    /// Requests a re-read of the queue for all pages of the office.
    pub fn refresh(&self) {
        if self.machines.borrow().as_ref().is_some_and(|one| one.tasks_open > 0 || one.alone_since.is_some())
        {
            self.hall.machines_wanted.notify_one();
        }
        self.hall.wanted.notify_one();
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        self.hall.readers().remove(&self.number);
        self.hall.wanted.notify_one();
    }
}

impl Hall {
    fn readers(&self) -> std::sync::MutexGuard<'_, BTreeMap<u64, Client>> {
        self.readers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Halls {
    /// Subscribes to an office's queue state, starting the watch task if needed. `client` must act for an
    /// officer of that office, because the task may read with it.
    pub fn enter(&self, office: &str, client: Client, settings: &Settings) -> Seat {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let mut halls = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = halls.get(office).cloned();
        let hall = known.clone().unwrap_or_default();
        hall.readers().insert(number, client);
        if known.is_none() {
            halls.insert(office.to_owned(), hall.clone());
            tokio::spawn(follow(self.clone(), office.to_owned(), hall.clone(), settings.clone()));
        }
        Seat { picture: hall.picture.subscribe(), machines: hall.machines.subscribe(), hall, number }
    }

    /// Returns the last polled status of an office's server, or `None` if the office has no server or no page
    /// open here.
    pub fn machines(&self, office: &str) -> Option<v1::OfficeMachines> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(office)?.machines.borrow().clone()
    }

    /// Removes a hall if it has no subscribers. Returns false if it still has some.
    fn close(&self, office: &str, hall: &Hall) -> bool {
        let mut halls = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let empty = hall.readers().is_empty();
        // The office may already have a new hall, which must not be removed.
        if empty && halls.get(office).is_some_and(|open| std::ptr::eq(&**open, hall)) {
            halls.remove(office);
        }
        empty
    }
}

/// Watches an office's queue until no page is subscribed, using the subscribers' sessions in turn. A session
/// that fails, because it has ended or its officer has moved to another office, is skipped until all others
/// have been tried. Its page unsubscribes by itself.
async fn follow(halls: Halls, office: String, hall: Arc<Hall>, settings: Settings) {
    let mut line = Line::of(&settings);
    let mut after = 0;
    while !halls.close(&office, &hall) {
        let next = {
            let readers = hall.readers();
            let next = readers.range(after..).chain(readers.iter()).next();
            next.map(|(number, client)| (*number, Reader(client.clone())))
        };
        let Some((number, reader)) = next else { continue };
        let turn = async {
            if let Err(error) = read(&halls, &office, &hall, &reader).await {
                tracing::debug!(office, reason = error.reason(), "an office's queue is read anew");
            }
            tokio::time::sleep(AGAIN_AFTER).await;
        };
        tokio::select! {
            () = turn => after = number + 1,
            () = line.switched() => {}
            // An office server reports its status to its pages directly, so only nodes poll.
            () = look_at_machine(&office, &hall, &reader), if settings.office.is_none() => {}
        }
    }
}

/// Polls the office server's status forever. Errors are ignored, because a node of the previous release does
/// not support the call and the hall works without it.
async fn look_at_machine(office: &str, hall: &Hall, reader: &Reader) {
    loop {
        let request = v1::ListOfficeMachinesRequest { read: None, office: office.to_owned() };
        if let Ok(found) = reader.call(request).await {
            let found = found.offices.into_iter().next();
            hall.machines.send_if_modified(|known| std::mem::replace(known, found) != *known);
        }
        // Poll again on either a notification or the timeout.
        let _ = tokio::time::timeout(MACHINE_EVERY, hall.machines_wanted.notified()).await;
    }
}

/// Watches the queue with one officer's session and publishes snapshots, until the stream ends, a call fails
/// or no subscriber is left.
async fn read(halls: &Halls, office: &str, hall: &Hall, reader: &Reader) -> Result<(), CallError> {
    let request =
        v1::WatchQueueRequest { office: office.to_owned(), resume_token: String::new(), follow: true };
    let mut changes = reader.0.watch_queue(None, request).await?;
    let mut due = Some(Instant::now());
    loop {
        tokio::select! {
            change = changes.message() => match change {
                Ok(Some(change)) if change.event.is_none() => {}
                Ok(Some(_)) => due = due.or(Some(Instant::now() + READ_AFTER)),
                Ok(None) => return Ok(()),
                Err(status) => return Err(okno_client::read_error(&status)),
            },
            () = hall.wanted.notified() => {
                if halls.close(office, hall) {
                    return Ok(());
                }
                due = Some(Instant::now());
            }
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                due = None;
                hall.picture.send_replace(Some(Arc::new(reader.picture(office).await?)));
            }
        }
    }
}

struct Reader(Client);

impl Reader {
    async fn call<C: Call>(&self, request: C) -> Result<C::Response, CallError> {
        Ok(self.0.call(request).await?.response)
    }

    async fn picture(&self, office: &str) -> Result<Picture, CallError> {
        let office = || office.to_owned();
        let waiting = async {
            let states = || vec![v1::TicketState::Waiting.into()];
            Ok::<_, CallError>(every!(
                self.call,
                ListTicketsRequest { office: office(), states: states() },
                tickets
            ))
        };
        let (desks, windows, waiting) = tokio::try_join!(
            self.call(v1::ListDesksRequest { office: office(), ..Default::default() }),
            self.call(v1::ListWindowsRequest { office: office(), ..Default::default() }),
            waiting,
        )?;
        Ok(Picture { desks: desks.desks, windows: windows.windows, waiting })
    }
}
