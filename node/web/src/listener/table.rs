//! The open connections of one listener: when each must close, and which gives way to a new one.
//!
//! A connection is *waiting* while the server waits for its client: for a handshake, a request or more of a
//! body. Only waiting connections are evicted, so a request in progress and a live page are never interrupted.

use futures::task::AtomicWaker;
use okno_http::network_of;
use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// The time limit for a request's headers. For the first request it includes the TLS handshake.
const HEADERS_TIMEOUT: Duration = Duration::from_secs(15);
/// A connection without a request in progress is closed if nothing could be sent on it for this long. It
/// exceeds the minute for which proxies and Prometheus keep their connections.
const IDLE_TIMEOUT: Duration = Duration::from_secs(65);

/// The limits of one listener.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    pub connections_max: usize,
    pub per_address_max: usize,
}

impl Limits {
    /// The limits of the listener for metrics and health checks.
    pub const OPERATIONS: Self = Self { connections_max: 128, per_address_max: 64 };

    /// Lowers the limits so that the listener takes at most `descriptors` file descriptors, and one address at
    /// most three quarters of the connections.
    pub(super) fn within(self, descriptors: usize) -> Self {
        let connections_max = self.connections_max.min(descriptors).max(1);
        let per_address_max = self.per_address_max.min(connections_max - connections_max / 4);
        Self { connections_max, per_address_max }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self { connections_max: 8_192, per_address_max: 4_096 }
    }
}

/// What a connection is doing.
#[derive(Debug)]
pub struct Activity {
    /// The requests in progress. HTTP/2 allows several.
    pub requests: usize,
    /// The requests in progress that wait for more of their body.
    pub stalled: usize,
    /// True once the connection is a WebSocket, which detects a silent browser by its own pings.
    pub upgraded: bool,
    pub closed: bool,
    /// True once a request has arrived.
    used: bool,
    /// When the connection was opened, or last made progress.
    progressed: Instant,
    /// When the headers that are still incomplete began.
    headers_began: Option<Instant>,
}

impl Activity {
    pub fn request_began(&mut self, now: Instant) {
        self.requests += 1;
        self.used = true;
        self.progress(now);
    }

    pub fn request_ended(&mut self, now: Instant) {
        self.requests -= 1;
        self.progress(now);
    }

    pub fn received(&mut self, now: Instant) {
        if self.requests == 0 {
            self.headers_began.get_or_insert(now);
        } else {
            self.progressed = now;
        }
    }

    /// Notes that the connection made progress. What precedes the first request does not count.
    pub fn progress(&mut self, now: Instant) {
        if self.used {
            (self.progressed, self.headers_began) = (now, None);
        }
    }

    fn is_waiting(&self) -> bool {
        !self.upgraded && self.stalled >= self.requests
    }

    fn is_overdue(&self, now: Instant) -> bool {
        let late_headers = self.headers_began.is_some_and(|began| now >= began + HEADERS_TIMEOUT);
        !self.upgraded && self.requests == 0 && (late_headers || now >= self.progressed + IDLE_TIMEOUT)
    }
}

/// The state that a connection shares with its requests and with the table.
#[derive(Debug)]
pub struct Slot {
    id: u64,
    network: IpAddr,
    activity: Mutex<Activity>,
    /// Wakes the connection's task when the table closes it.
    pub waker: AtomicWaker,
}

impl Slot {
    pub fn activity(&self) -> MutexGuard<'_, Activity> {
        self.activity.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

type Slots = HashMap<u64, Arc<Slot>>;

pub struct Table {
    limits: Limits,
    /// The trusted proxies. Each carries many clients, so it has no limit of its own.
    proxies: Vec<IpAddr>,
    networks: HashMap<IpAddr, Slots>,
    count: usize,
    last_id: u64,
}

impl Table {
    pub fn new(limits: Limits, proxies: &[IpAddr]) -> Self {
        let proxies = proxies.iter().map(IpAddr::to_canonical).collect();
        Self { limits, proxies, networks: HashMap::new(), count: 0, last_id: 0 }
    }

    /// Registers a new connection, evicting a waiting one at a limit. Returns `None` if none is waiting.
    pub fn admit(&mut self, address: IpAddr, now: Instant) -> Option<Arc<Slot>> {
        let is_proxy = self.proxies.contains(&address.to_canonical());
        let network = if is_proxy { address.to_canonical() } else { network_of(address) };
        let own = self.networks.get(&network);
        if let Some(own) = own.filter(|own| !is_proxy && own.len() >= self.limits.per_address_max) {
            let (_, slot) = waiting(own)?;
            self.close(&slot);
        } else if self.count >= self.limits.connections_max && !self.evict() {
            return None;
        }
        let activity = Activity {
            requests: 0,
            stalled: 0,
            upgraded: false,
            closed: false,
            used: false,
            progressed: now,
            headers_began: Some(now),
        };
        self.last_id += 1;
        let (id, activity) = (self.last_id, Mutex::new(activity));
        let slot = Arc::new(Slot { id, network, activity, waker: AtomicWaker::new() });
        self.networks.entry(network).or_default().insert(id, slot.clone());
        self.count += 1;
        Some(slot)
    }

    /// Closes a waiting connection of the address that has the most of them. Returns false if there is none.
    pub fn evict(&mut self) -> bool {
        let all = self.networks.values().filter_map(waiting);
        let greediest = all.max_by_key(|(count, slot)| (*count, std::cmp::Reverse(slot.id)));
        greediest.map(|(_, slot)| self.close(&slot)).is_some()
    }

    pub fn close_overdue(&mut self, now: Instant) {
        let all = self.networks.values().flat_map(Slots::values);
        let overdue: Vec<_> = all.filter(|slot| slot.activity().is_overdue(now)).cloned().collect();
        overdue.iter().for_each(|slot| self.close(slot));
    }

    /// Removes a connection and makes its reads and writes fail. Closing it again does nothing.
    pub fn close(&mut self, slot: &Slot) {
        let Some(own) = self.networks.get_mut(&slot.network) else { return };
        self.count -= usize::from(own.remove(&slot.id).is_some());
        if own.is_empty() {
            self.networks.remove(&slot.network);
        }
        slot.activity().closed = true;
        slot.waker.wake();
    }
}

/// Returns the number of waiting connections among `slots`, and the one that has waited longest.
fn waiting(slots: &Slots) -> Option<(usize, Arc<Slot>)> {
    let mut count = 0;
    let waiting = slots.values().filter_map(|slot| {
        let activity = slot.activity();
        count += usize::from(activity.is_waiting());
        activity.is_waiting().then_some(((activity.progressed, slot.id), slot))
    });
    let (_, longest) = waiting.min_by_key(|(since, _)| *since)?;
    Some((count, longest.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(connections_max: usize, per_address_max: usize) -> Table {
        Table::new(Limits { connections_max, per_address_max }, &[ip("192.0.2.100")])
    }

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn open(slots: &[Arc<Slot>]) -> usize {
        slots.iter().filter(|slot| !slot.activity().closed).count()
    }

    #[test]
    fn the_address_with_the_most_waiting_connections_gives_way() {
        let (mut table, now) = (table(10, 8), Instant::now());
        let office: Vec<_> = (0..6).map(|_| table.admit(ip("192.0.2.1"), now).unwrap()).collect();
        office[1..].iter().for_each(|slot| slot.activity().upgraded = true);
        let flood: Vec<_> =
            (0..100).map(|n| table.admit(ip(&format!("2001:db8::{n:x}")), now).unwrap()).collect();
        assert_eq!((open(&office), open(&flood)), (6, 4));
        assert!(table.admit(ip("192.0.2.2"), now).is_some());
        assert_eq!((open(&office), open(&flood[97..]), table.count), (6, 3, 10));
    }

    #[test]
    fn an_address_has_a_share_and_a_proxy_has_none() {
        let (mut table, now) = (table(10, 2), Instant::now());
        let busy: Vec<_> = (0..2).map(|_| table.admit(ip("192.0.2.1"), now).unwrap()).collect();
        busy.iter().for_each(|slot| slot.activity().request_began(now));
        assert!(table.admit(ip("::ffff:192.0.2.1"), now).is_none(), "requests are not interrupted");
        busy[1].activity().stalled = 1;
        assert!(table.admit(ip("192.0.2.1"), now).is_some());
        assert_eq!((open(&busy[..1]), open(&busy[1..])), (1, 0));
        let proxy: Vec<_> = (0..8).map(|_| table.admit(ip("192.0.2.100"), now).unwrap()).collect();
        assert_eq!(open(&proxy), 8);
    }

    #[test]
    fn slow_headers_and_idle_connections_time_out() {
        let (mut table, start) = (table(10, 10), Instant::now());
        let slots: Vec<_> = (0..5).map(|_| table.admit(ip("192.0.2.1"), start).unwrap()).collect();
        let [silent, trickling, idle, working, live] = &slots[..] else { unreachable!() };
        for slot in [trickling, idle, live] {
            slot.activity().request_began(start);
            slot.activity().request_ended(start);
        }
        working.activity().request_began(start);
        live.activity().upgraded = true;
        silent.activity().progress(start + HEADERS_TIMEOUT / 2);
        trickling.activity().received(start);
        trickling.activity().received(start + HEADERS_TIMEOUT / 2);
        table.close_overdue(start + HEADERS_TIMEOUT);
        assert_eq!((open(&slots[..2]), open(&slots[2..])), (0, 3));
        table.close_overdue(start + IDLE_TIMEOUT);
        assert_eq!((open(&slots[..3]), open(&slots[3..])), (0, 2));
    }

    #[test]
    fn limits_fit_the_file_descriptors() {
        assert_eq!(Limits::default().within(512), Limits { connections_max: 512, per_address_max: 384 });
        assert_eq!(Limits::default().within(32_768), Limits::default());
    }
}
