//! Handlers of `okno.v1.WorkstationService` (R-R1). An attached workstation holds a lease, which it renews
//! with heartbeats, and receives the cluster's notices. Leases are in this node's memory and use its
//! monotonic clock.

pub mod attendance;

use crate::{
    backend::Backend,
    call::Call,
    failure::{Failure, Language, Result},
    features::cluster::notices::NoticeText,
    journal_stream::stopping,
    rpc::Routes,
};
use futures::Stream;
use okno_domain::{directory::Role, entity::RefusalClass};
use okno_infra::identity::Kind;
use okno_proto::v1::{self, attach_request::Message as Up, attach_response::Message as Down};
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, HashMap},
    pin::Pin,
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::{
    sync::{Notify, broadcast::error::RecvError, mpsc},
    time::Instant,
};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};
use uuid::Uuid;

/// The maximum number of responses buffered for one workstation. A workstation that reads none within a lease
/// period is lost anyway.
const QUEUE_MAX: usize = 64;
/// The timeout for a stream's first message, the hello.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval between checks for expired leases.
const SWEEP_EVERY: Duration = Duration::from_millis(500);

/// The workstation leases on this node.
///
/// Invariants:
///
/// - A workstation has at most one lease, which its newest stream holds.
/// - A lease outlives its stream until it expires. A workstation that reconnects in time gets the same lease.
#[derive(Debug)]
pub struct Leases {
    lease: Duration,
    max: usize,
    held: Mutex<HashMap<String, WindowLease>>,
    /// Signals that a workstation attached or detached, so that the leader learns it at once.
    changed: Notify,
}

#[derive(Debug, Clone)]
struct WindowLease {
    id: Uuid,
    expires: Instant,
    /// Cancelled when a newer stream takes the lease over.
    stream: CancellationToken,
}

impl Leases {
    pub fn new(lease: Duration, max: usize) -> Self {
        Self { lease, max, held: Mutex::default(), changed: Notify::new() }
    }

    pub fn count(&self) -> usize {
        self.held.lock().len()
    }

    pub fn lease(&self) -> Duration {
        self.lease
    }

    /// Returns the remaining time of each unexpired lease, by workstation name.
    pub fn active(&self, now: Instant) -> BTreeMap<String, Duration> {
        let held = self.held.lock();
        let active = held.iter().filter(|(_, held)| held.expires > now);
        active.map(|(name, held)| (name.clone(), held.expires - now)).collect()
    }

    /// Waits until a workstation attaches or detaches.
    pub async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Acquires a workstation's lease, or takes it over from an older stream. Returns `None` if the node has
    /// too many leases.
    fn acquire(&self, workstation: &str, now: Instant) -> Option<WindowLease> {
        let mut held = self.held.lock();
        let before = held.get(workstation).filter(|before| before.expires > now).cloned();
        if before.is_none() && held.len() >= self.max {
            return None;
        }
        let id = match &before {
            Some(before) => {
                before.stream.cancel();
                before.id
            }
            None => Uuid::new_v4(),
        };
        let lease = WindowLease { id, expires: now + self.lease, stream: CancellationToken::new() };
        held.insert(workstation.to_owned(), lease.clone());
        self.changed.notify_one();
        Some(lease)
    }

    /// Renews a lease. Returns false if it has expired or was replaced.
    fn renew(&self, workstation: &str, id: Uuid, now: Instant) -> bool {
        match self.held.lock().get_mut(workstation) {
            Some(held) if held.id == id && held.expires > now => {
                held.expires = now + self.lease;
                true
            }
            _ => false,
        }
    }

    fn release(&self, workstation: &str, id: Uuid) {
        let mut held = self.held.lock();
        if held.get(workstation).is_some_and(|held| held.id == id) {
            held.remove(workstation);
            self.changed.notify_one();
        }
    }

    /// Removes expired leases, and returns the names of their workstations.
    fn sweep(&self, now: Instant) -> Vec<String> {
        let mut held = self.held.lock();
        let mut lost: Vec<String> =
            held.iter().filter(|(_, held)| held.expires <= now).map(|(name, _)| name.clone()).collect();
        lost.sort();
        for name in &lost {
            if let Some(held) = held.remove(name) {
                held.stream.cancel();
            }
        }
        lost
    }
}

/// Periodically expires leases and reports the lost workstations, until the node stops.
///
/// It calls `progress` at each turn.
pub async fn sweep(backend: Arc<Backend>, progress: impl Fn()) {
    let mut ticker = tokio::time::interval(SWEEP_EVERY);
    loop {
        progress();
        tokio::select! {
            () = backend.stop.cancelled() => return,
            _ = ticker.tick() => {}
        }
        for name in backend.leases.sweep(Instant::now()) {
            tracing::info!(workstation = name, "a workstation is lost");
            backend.notices.publish(&NoticeText {
                severity: v1::Severity::Info,
                kind: "WORKSTATION_LOST",
                russian: format!("Рабочее место {name} не отвечает"),
                english: format!("workstation {name} does not answer"),
            });
        }
    }
}

type AttachStream = Pin<Box<dyn Stream<Item = Result<v1::AttachResponse, Status>> + Send>>;

/// Registers the handlers of `okno.v1.WorkstationService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().duplex(attach);
}

async fn attach(call: Call, mut up: Streaming<v1::AttachRequest>) -> Result<AttachStream> {
    let hello = hello_of(&mut up).await?;
    check_hello(&call, &hello).await?;
    let lease = call.leases.acquire(&hello.workstation, Instant::now());
    let lease = lease.ok_or_else(|| Failure::exhausted("WORKSTATIONS_FULL", "too many workstations"))?;
    let (down, received) = mpsc::channel(QUEUE_MAX);
    let attached = Attached {
        backend: call.backend.clone(),
        language: call.context.language,
        workstation: hello.workstation,
        lease,
        down,
    };
    tokio::spawn(attached.run(up));
    Ok(Box::pin(ReceiverStream::new(received)) as AttachStream)
}

async fn hello_of(up: &mut Streaming<v1::AttachRequest>) -> Result<v1::AttachHello> {
    let first = tokio::time::timeout(HELLO_TIMEOUT, up.message()).await;
    match first {
        Ok(Ok(Some(v1::AttachRequest { message: Some(Up::Hello(hello)) }))) => Ok(hello),
        _ => Err(Failure::field(
            "hello",
            "ожидается первым сообщением",
            "expected as the first message, within 5 s",
        )),
    }
}

async fn check_hello(call: &Call, hello: &v1::AttachHello) -> Result<()> {
    let name = &hello.workstation;
    let form_ok = name.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b':' | b'-'));
    if name.is_empty() || name.len() > 64 || !form_ok {
        return Err(Failure::field(
            "hello.workstation",
            "ожидается от 1 до 64 латинских букв, цифр и знаков . _ : -",
            "expected 1 to 64 of letters, digits and . _ : -",
        ));
    }
    let caller = call.caller();
    let foreign = |russian: &str, english: &str| {
        call.record_denial("WORKSTATION_FOREIGN");
        Err(Failure::refused(RefusalClass::PermissionDenied, "WORKSTATION_FOREIGN", russian, english))
    };
    if caller.kind == Kind::Workstation && caller.id.as_ref() != name {
        return foreign("Сертификат другого рабочего места", "the certificate is another workstation's");
    }
    if caller.kind == Kind::Operator {
        // An officer may use only workstations of their own offices, because taking one over ends its current
        // stream.
        let own = || {
            let world = call.query.world();
            match (world.directory.window_of(name), world.directory.person(&caller.id)) {
                (Some(window), Some(person)) => {
                    matches!(person.role, Role::Officer | Role::Head)
                        && call.context.reaches(&window.office)
                        && person.offices.contains(&window.office)
                }
                _ => false,
            }
        };
        if !own() {
            // An office assigned a moment ago may not have applied here yet.
            call.read_barrier(None).await?;
        }
        if !own() {
            return foreign(
                "Рабочее место не относится к вашим офисам",
                "the workstation does not belong to an office of yours",
            );
        }
    }
    Ok(())
}

/// The stream of one attached workstation.
struct Attached {
    backend: Arc<Backend>,
    language: Language,
    workstation: String,
    lease: WindowLease,
    down: mpsc::Sender<Result<v1::AttachResponse, Status>>,
}

impl Attached {
    async fn run(self, mut up: Streaming<v1::AttachRequest>) {
        let (active, mut notices) = self.backend.notices.subscribe();
        if !self.send(Down::Lease(self.lease_message(0))).await || !self.send_all(active).await {
            return;
        }
        loop {
            tokio::select! {
                // Check cancellation first, so that a replaced stream can no longer change anything.
                biased;
                () = self.lease.stream.cancelled() => return self.end(&lost()).await,
                () = self.backend.stop.cancelled() => return self.end(&stopping()).await,
                message = up.message() => match message.ok().flatten().and_then(|request| request.message) {
                    Some(Up::Heartbeat(heartbeat)) => {
                        if !self.backend.leases.renew(&self.workstation, self.lease.id, Instant::now()) {
                            return self.end(&lost()).await;
                        }
                        if !self.send(Down::Lease(self.lease_message(heartbeat.sequence))).await {
                            return;
                        }
                    }
                    Some(Up::Detach(_)) => {
                        self.backend.leases.release(&self.workstation, self.lease.id);
                        return;
                    }
                    Some(Up::Hello(_)) => {
                        let again = Failure::field("hello", "только первым сообщением", "expected once, first");
                        return self.end(&again).await;
                    }
                    // The stream broke. The lease expires unless the workstation reconnects in time.
                    None => return,
                },
                notice = notices.recv() => {
                    let sent = match notice {
                        Ok(notice) => self.send(Down::Notice(notice)).await,
                        Err(RecvError::Lagged(_)) => {
                            let (active, fresh) = self.backend.notices.subscribe();
                            notices = fresh;
                            self.send_all(active).await
                        }
                        Err(RecvError::Closed) => false,
                    };
                    if !sent {
                        return;
                    }
                }
            }
        }
    }

    fn lease_message(&self, sequence: u64) -> v1::Lease {
        let lease = self.backend.leases.lease;
        v1::Lease {
            lease_id: self.lease.id.to_string(),
            expires_at: Some((SystemTime::now() + lease).into()),
            heartbeat_interval_ms: u32::try_from(lease.as_millis() / 3).unwrap_or(u32::MAX),
            sequence,
            served_by: self.backend.node_id,
            leader: self.backend.leader().unwrap_or_default(),
        }
    }

    async fn send_all(&self, notices: Vec<v1::Notice>) -> bool {
        for notice in notices {
            if !self.send(Down::Notice(notice)).await {
                return false;
            }
        }
        true
    }

    /// Sends a message. Returns false if the workstation has disconnected, or has read nothing for a whole
    /// lease period.
    async fn send(&self, message: Down) -> bool {
        let response = Ok(v1::AttachResponse { message: Some(message) });
        self.down.send_timeout(response, self.backend.leases.lease).await.is_ok()
    }

    async fn end(&self, failure: &Failure) {
        let status = Err(failure.status(self.language));
        // The workstation may have disconnected already.
        let _ = self.down.send_timeout(status, Duration::from_secs(1)).await;
    }
}

fn lost() -> Failure {
    Failure::not_applied(
        "LEASE_LOST",
        Duration::from_millis(100),
        "the lease has run out or another stream of this workstation holds it: attach again",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_is_one_per_workstation_and_runs_out() {
        let lease = Duration::from_secs(10);
        let leases = Leases::new(lease, 2);
        let start = Instant::now();
        let first = leases.acquire("w1", start).expect("room");
        assert!(leases.renew("w1", first.id, start + Duration::from_secs(9)));
        // A timely reconnect gets the same lease, and cancels the older stream.
        let second = leases.acquire("w1", start + Duration::from_secs(18)).expect("room");
        assert_eq!(second.id, first.id);
        assert!(first.stream.is_cancelled() && !second.stream.is_cancelled());
        assert!(leases.acquire("w2", start).is_some());
        assert!(leases.acquire("w3", start).is_none(), "bounded");
        assert_eq!(leases.sweep(start + lease), ["w2"]);
        assert!(leases.sweep(start + lease).is_empty());
        // A late reconnect gets a new lease.
        let late = start + Duration::from_secs(60);
        assert!(!leases.renew("w1", first.id, late));
        let third = leases.acquire("w1", late).expect("room");
        assert_ne!(third.id, first.id);
        leases.release("w1", first.id);
        assert_eq!(leases.count(), 1, "only the holder releases");
        leases.release("w1", third.id);
        assert_eq!(leases.count(), 0);
    }
}
