//! The shared handle of an office server's [`Office`]. The office blocks on disk I/O, so one thread owns it
//! and runs submitted work in order.

use okno_infra::uptime;
use okno_runtime::{
    call::{Call, CallResult, Cause},
    office::{Notes, Now, Office, Route},
    query::Query,
};
use okno_storage::{error::StorageError, state::StateReader};
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc, LazyLock,
        atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering},
    },
    time::Instant,
};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};

/// The exit status after a disk error, which is the same as a node's.
const EXIT_IO: i32 = okno_cluster::shell::fatal::EXIT_IO;
/// The capacity of the thread's work queue. Senders wait while it is full.
const WAITING_MAX: usize = 256;
/// The maximum number of commands in the work queue. It is below the capacity, so that the link's own work
/// always finds room.
const COMMANDS_MAX: usize = 128;

type Work = Box<dyn FnOnce(&mut Office) + Send>;

/// The office's status as of the last [`OfficeHandle::with`], which can be read without waiting for the thread.
struct CachedStatus {
    route: watch::Sender<Route>,
    /// The office's time minus the host's uptime, in milliseconds.
    booted_ms: AtomicI64,
    /// True if the replica is complete.
    ready: AtomicBool,
    /// The number of offline periods that have ended.
    offline_periods: AtomicU64,
    /// The applied index when the office last went offline. Its own journal has every later commit.
    offline_from: AtomicU64,
}

const fn is_offline(route: Route) -> bool {
    matches!(route, Route::Local | Route::Wait)
}

impl CachedStatus {
    fn update(&self, office: &Office, now: Now) {
        self.booted_ms.store(office.time(now) - now.uptime_ms, Ordering::Relaxed);
        self.ready.store(office.is_ready(), Ordering::Release);
        let (before, route) = (is_offline(*self.route.borrow()), office.route(now));
        if before && !is_offline(route) {
            self.offline_periods.fetch_add(1, Ordering::AcqRel);
        } else if !before && is_offline(route) {
            self.offline_from.store(office.reader().applied().0, Ordering::Release);
        }
        self.route.send_replace(route);
    }
}

/// A handle that submits work to the thread that owns the [`Office`]. The thread ends when the handle is
/// dropped.
pub struct OfficeHandle {
    work: mpsc::Sender<Work>,
    commands: Semaphore,
    status: Arc<CachedStatus>,
    code: Box<str>,
    term: u64,
    query: Query,
    reader: StateReader,
    notes: Notes,
}

/// Exits the process, because the state of the store is unknown. After a restart, the program recovers from
/// what is on disk.
pub fn exit_on_error(reason: &str) -> ! {
    tracing::error!(reason, "the office's store cannot be used: the program ends");
    std::process::exit(EXIT_IO)
}

/// Unwraps the result of a store operation, and exits the process on an error.
pub fn or_exit<T>(result: Result<T, StorageError>) -> T {
    result.unwrap_or_else(|error| exit_on_error(&okno_infra::error_chain(&error)))
}

impl OfficeHandle {
    pub fn new(mut office: Office) -> Arc<Self> {
        let (work, mut waiting) = mpsc::channel::<Work>(WAITING_MAX);
        let status = CachedStatus {
            route: watch::Sender::new(Route::Cluster),
            booted_ms: AtomicI64::default(),
            ready: AtomicBool::default(),
            offline_periods: AtomicU64::default(),
            offline_from: AtomicU64::default(),
        };
        status.update(&office, Self::now());
        let handle = Self {
            work,
            commands: Semaphore::new(COMMANDS_MAX),
            status: Arc::new(status),
            code: office.code().into(),
            term: office.fence().1,
            query: office.query(),
            reader: office.reader(),
            notes: office.notes(),
        };
        let serve = move || {
            while let Some(work) = waiting.blocking_recv() {
                if catch_unwind(AssertUnwindSafe(|| work(&mut office))).is_err() {
                    exit_on_error("work on it panicked");
                }
            }
        };
        if let Err(error) = std::thread::Builder::new().name("office".to_owned()).spawn(serve) {
            exit_on_error(&format!("its thread does not start: {error}"));
        }
        Arc::new(handle)
    }

    /// Reads the host's clocks.
    pub fn now() -> Now {
        static BEGAN: LazyLock<Instant> = LazyLock::new(Instant::now);
        let steady_ms = u64::try_from(BEGAN.elapsed().as_millis()).unwrap_or(u64::MAX);
        Now {
            wall_ms: crate::sessions::now_ms(),
            monotonic_ms: steady_ms,
            uptime_ms: uptime::millis(),
            boot: uptime::boot_id(),
        }
    }

    /// Runs work on the office, and then notifies [`OfficeHandle::changes`]. Queued work runs even if the caller
    /// stops waiting. An error exits the process with status 74.
    pub async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Office, Now) -> Result<T, StorageError> + Send + 'static,
    ) -> T {
        let status = Arc::clone(&self.status);
        self.run(move |office| {
            let done = or_exit(work(office, Self::now()));
            status.update(office, Self::now());
            done
        })
        .await
    }

    /// Runs read-only work on the office, without notifying anyone. An error exits the process.
    pub async fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Office, Now) -> Result<T, StorageError> + Send + 'static,
    ) -> T {
        self.run(move |office| or_exit(work(office, Self::now()))).await
    }

    async fn run<T: Send + 'static>(&self, work: impl FnOnce(&mut Office) -> T + Send + 'static) -> T {
        let (done, result) = oneshot::channel();
        // If the thread has ended, the work and its result sender are dropped, which is detected below.
        let _ = self.work.send(Box::new(move |office| drop(done.send(work(office))))).await;
        result.await.unwrap_or_else(|_| exit_on_error("its thread has ended"))
    }

    /// Decides a command locally. Nothing is applied unless the route is [`Route::Local`].
    pub async fn call(&self, call: Call) -> CallResult {
        let not_now = |cause: Cause| CallResult::NotApplied {
            reason: cause.code().to_owned(),
            retry_after_ms: cause.retry_after_ms(),
        };
        let Ok(_place) = self.commands.try_acquire() else { return not_now(Cause::Overloaded) };
        self.with(move |office, now| office.call(call, now)).await
    }

    /// Returns where calls are routed, as of the last [`OfficeHandle::with`].
    pub fn route(&self) -> Route {
        *self.status.route.borrow()
    }

    /// Returns a receiver that is notified after every [`OfficeHandle::with`], when the route or the replica may
    /// have changed.
    pub fn changes(&self) -> watch::Receiver<Route> {
        self.status.route.subscribe()
    }

    /// Returns the office's note store. Key spaces 1 to 4 are reserved for the API's services.
    pub fn notes(&self) -> Notes {
        self.notes.clone()
    }

    /// Returns the office's code.
    pub fn code(&self) -> &str {
        &self.code
    }

    /// Returns the office server's estimate of the cluster's time, in milliseconds since the Unix epoch.
    pub fn time_ms(&self) -> i64 {
        uptime::millis() + self.status.booted_ms.load(Ordering::Relaxed)
    }

    /// Returns whether the office is offline: it decides commands itself, or holds calls during a
    /// reconnection that may still fail.
    pub fn is_offline(&self) -> bool {
        is_offline(self.route())
    }

    pub fn is_ready(&self) -> bool {
        self.status.ready.load(Ordering::Acquire)
    }

    /// Returns a number that identifies the current or next offline period.
    pub fn offline_period(&self) -> u64 {
        self.status.offline_periods.load(Ordering::Acquire)
    }

    /// Waits until the given offline period has ended.
    pub async fn offline_period_over(&self, offline_period: u64) {
        // This cannot fail, because `self` owns the sender.
        let _ = self.changes().wait_for(|_| self.offline_period() != offline_period).await;
    }

    /// Returns whether the office's own journal has every commit after `index`.
    pub fn knows_since(&self, index: u64) -> bool {
        (self.status.offline_from.load(Ordering::Acquire)..=self.reader.applied().0).contains(&index)
    }

    pub const fn term(&self) -> u64 {
        self.term
    }

    pub const fn reader(&self) -> &StateReader {
        &self.reader
    }

    pub const fn query(&self) -> &Query {
        &self.query
    }
}
