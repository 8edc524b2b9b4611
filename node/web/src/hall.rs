//! The queue state (windows and waiting visitors) shared by all open pages of an office. One task per office
//! watches the queue on behalf of all pages on this server, because each watcher reads the whole journal and
//! a hundred officers would request the same data.
//!
//! The task borrows the session of any officer who has a page open, and switches to another when that officer
//! leaves.

use crate::{office::LinkWatch, screens::lists::every, server::Settings};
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
const READ_DEBOUNCE: Duration = Duration::from_millis(150);
/// The delay before the queue watch is reopened.
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// How often a node polls the status of the office server.
const SERVER_POLL_INTERVAL: Duration = Duration::from_secs(10);

/// A snapshot of an office's queue.
#[derive(Debug)]
pub struct QueueSnapshot {
    pub desks: Vec<v1::Desk>,
    pub windows: Vec<v1::Window>,
    pub waiting: Vec<v1::Ticket>,
}

#[derive(Default)]
struct Hall {
    readers: Mutex<BTreeMap<u64, Client>>,
    snapshot: watch::Sender<Option<Arc<QueueSnapshot>>>,
    /// Wakes the watch task when a page has closed, or has done something that may not produce a queue event.
    refresh: Notify,
    /// The status of the office server as last polled by this node, or `None` if the office has no server.
    servers: watch::Sender<Option<v1::OfficeMachines>>,
    /// Requests an immediate poll of the office server's status, because someone may have closed a task.
    refresh_servers: Notify,
}

/// The shared queue state of each office that has pages open on this server, by office code.
#[derive(Clone, Default)]
pub struct Halls(Arc<Mutex<HashMap<String, Arc<Hall>>>>);

/// One page's subscription to its office's queue state. Dropping it unsubscribes.
pub struct Subscription {
    hall: Arc<Hall>,
    number: u64,
    pub snapshot: watch::Receiver<Option<Arc<QueueSnapshot>>>,
    pub servers: watch::Receiver<Option<v1::OfficeMachines>>,
}

impl Subscription {
    /// Requests a re-read of the queue for all pages of the office.
    pub fn refresh(&self) {
        if self.servers.borrow().as_ref().is_some_and(|one| one.tasks_open > 0 || one.alone_since.is_some()) {
            self.hall.refresh_servers.notify_one();
        }
        self.hall.refresh.notify_one();
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.hall.readers().remove(&self.number);
        self.hall.refresh.notify_one();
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
    pub fn subscribe(&self, office: &str, client: Client, settings: &Settings) -> Subscription {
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
        Subscription { snapshot: hall.snapshot.subscribe(), servers: hall.servers.subscribe(), hall, number }
    }

    /// Returns the last polled status of an office's server, or `None` if the office has no server or no page
    /// open here.
    pub fn servers(&self, office: &str) -> Option<v1::OfficeMachines> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(office)?.servers.borrow().clone()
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
    let mut link = LinkWatch::of(&settings);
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
            tokio::time::sleep(RETRY_DELAY).await;
        };
        tokio::select! {
            () = turn => after = number + 1,
            () = link.switched() => {}
            // An office server reports its status to its pages directly, so only nodes poll.
            () = poll_office_server(&office, &hall, &reader), if settings.office.is_none() => {}
        }
    }
}

/// Polls the office server's status forever. Errors are ignored, because a node of the previous release does
/// not support the call and the hall works without it.
async fn poll_office_server(office: &str, hall: &Hall, reader: &Reader) {
    loop {
        let request = v1::ListOfficeMachinesRequest { read: None, office: office.to_owned() };
        if let Ok(found) = reader.call(request).await {
            let found = found.offices.into_iter().next();
            hall.servers.send_if_modified(|known| std::mem::replace(known, found) != *known);
        }
        // Poll again on either a notification or the timeout.
        let _ = tokio::time::timeout(SERVER_POLL_INTERVAL, hall.refresh_servers.notified()).await;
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
                Ok(Some(_)) => due = due.or(Some(Instant::now() + READ_DEBOUNCE)),
                Ok(None) => return Ok(()),
                Err(status) => return Err(okno_client::read_error(&status)),
            },
            () = hall.refresh.notified() => {
                if halls.close(office, hall) {
                    return Ok(());
                }
                due = Some(Instant::now());
            }
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                due = None;
                hall.snapshot.send_replace(Some(Arc::new(reader.snapshot(office).await?)));
            }
        }
    }
}

struct Reader(Client);

impl Reader {
    async fn call<C: Call>(&self, request: C) -> Result<C::Response, CallError> {
        Ok(self.0.call(request).await?.response)
    }

    async fn snapshot(&self, office: &str) -> Result<QueueSnapshot, CallError> {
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
        Ok(QueueSnapshot { desks: desks.desks, windows: windows.windows, waiting })
    }
}
