//! What all pages of an office show alike: windows and waiting visitors. One reader follows the queue for all pages of the office here,
//! because each follower reads the whole journal, and a hundred officers would ask for the same.
//!
//! It reads with the session of any officer whose page is open; when that one leaves, with another's.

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

/// Changes within this time are read once.
const READ_AFTER: Duration = Duration::from_millis(150);
/// Before the queue is followed again.
const AGAIN_AFTER: Duration = Duration::from_millis(500);
/// How often a node asks how the office's own machine is.
const MACHINE_EVERY: Duration = Duration::from_secs(10);

/// An office's queue at a moment.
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
    /// Somebody has done something that may be no event of the queue, or has left.
    wanted: Notify,
    /// The office's own machine, as a node's pages know it; `None`: it has none.
    machines: watch::Sender<Option<v1::OfficeMachines>>,
    /// Somebody may have closed a task.
    machines_wanted: Notify,
}

/// The offices whose pages are open here.
#[derive(Clone, Default)]
pub struct Halls(Arc<Mutex<HashMap<String, Arc<Hall>>>>);

/// A page's place in its office's hall.
pub struct Seat {
    hall: Arc<Hall>,
    number: u64,
    pub picture: watch::Receiver<Option<Arc<Picture>>>,
    pub machines: watch::Receiver<Option<v1::OfficeMachines>>,
}

impl Seat {
    /// Has the picture read anew, for everybody.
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
    /// Joins an office's hall with the client of an officer who works there.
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

    /// How an office's own machine was at the last look; `None`: it has none, or none of its pages is open here.
    pub fn machines(&self, office: &str) -> Option<v1::OfficeMachines> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(office)?.machines.borrow().clone()
    }

    /// Closes a hall that nobody sits in; false: somebody does.
    fn close(&self, office: &str, hall: &Hall) -> bool {
        let mut halls = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let empty = hall.readers().is_empty();
        // The office may have a new hall by now.
        if empty && halls.get(office).is_some_and(|open| std::ptr::eq(&**open, hall)) {
            halls.remove(office);
        }
        empty
    }
}

/// Any officer's session will do. One that does not, because it has ended or its officer works elsewhere now, is passed over until all
/// others have had their turn; its page leaves by itself.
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
            // A machine tells its pages itself.
            () = look_at_machine(&office, &hall, &reader), if settings.office.is_none() => {}
        }
    }
}

/// Never ends. The hall works without it: a node of the release before knows no machines.
async fn look_at_machine(office: &str, hall: &Hall, reader: &Reader) {
    loop {
        let request = v1::ListOfficeMachinesRequest { read: None, office: office.to_owned() };
        if let Ok(found) = reader.call(request).await {
            let found = found.offices.into_iter().next();
            hall.machines.send_if_modified(|known| std::mem::replace(known, found) != *known);
        }
        // Either way it is time to look again.
        let _ = tokio::time::timeout(MACHINE_EVERY, hall.machines_wanted.notified()).await;
    }
}

/// Reads with one officer's session as long as that goes well and somebody is there.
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
