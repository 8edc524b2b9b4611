//! The [`Office`] for everybody in the program: one thread works with it, in the order of asking, because it blocks on the disk.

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

/// Exit status after an error of the disk, as a node's.
const EXIT_IO: i32 = okno_cluster::shell::fatal::EXIT_IO;
/// Work that waits for the thread; whoever brings more waits to bring it.
const WAITING_MAX: usize = 256;
/// Commands among it. Fewer, so that the line's own work always finds room.
const COMMANDS_MAX: usize = 128;

type Work = Box<dyn FnOnce(&mut Office) + Send>;

/// What is known without asking the thread, as of the last [`Shared::with`].
struct Seen {
    route: watch::Sender<Route>,
    /// What the office's time is ahead of the machine's clock, in milliseconds.
    ahead_ms: AtomicI64,
    /// The copy is whole.
    ready: AtomicBool,
    /// Counts the times that the office ceased to be alone.
    spells: AtomicU64,
    /// The applied index when it went alone last: its own journal has all that came behind.
    alone_from: AtomicU64,
}

const fn is_alone(route: Route) -> bool {
    matches!(route, Route::Here | Route::Wait)
}

impl Seen {
    fn note(&self, office: &Office, now: Now) {
        self.ahead_ms.store(office.time(now) - now.wall_ms, Ordering::Relaxed);
        self.ready.store(office.is_ready(), Ordering::Release);
        let (before, route) = (is_alone(*self.route.borrow()), office.route(now));
        if before && !is_alone(route) {
            self.spells.fetch_add(1, Ordering::AcqRel);
        } else if !before && is_alone(route) {
            self.alone_from.store(office.reader().applied().0, Ordering::Release);
        }
        self.route.send_replace(route);
    }
}

/// See the module. The thread ends when the last of these is dropped.
pub struct Shared {
    work: mpsc::Sender<Work>,
    commands: Semaphore,
    seen: Arc<Seen>,
    code: Box<str>,
    term: u64,
    query: Query,
    reader: StateReader,
    notes: Notes,
}

/// Ends the program, because nobody knows what its store holds now. It is started again, and finds out.
pub fn end(reason: &str) -> ! {
    tracing::error!(reason, "the office's store cannot be used: the program ends");
    std::process::exit(EXIT_IO)
}

/// The result of work on the store; an error ends the program.
pub fn sure<T>(result: Result<T, StorageError>) -> T {
    result.unwrap_or_else(|error| end(&okno_infra::chain(&error)))
}

impl Shared {
    pub fn new(mut office: Office) -> Arc<Self> {
        let (work, mut waiting) = mpsc::channel::<Work>(WAITING_MAX);
        let seen = Seen {
            route: watch::Sender::new(Route::Cluster),
            ahead_ms: AtomicI64::default(),
            ready: AtomicBool::default(),
            spells: AtomicU64::default(),
            alone_from: AtomicU64::default(),
        };
        seen.note(&office, Self::now());
        let shared = Self {
            work,
            commands: Semaphore::new(COMMANDS_MAX),
            seen: Arc::new(seen),
            code: office.code().into(),
            term: office.fence().1,
            query: office.query(),
            reader: office.reader(),
            notes: office.notes(),
        };
        let serve = move || {
            while let Some(work) = waiting.blocking_recv() {
                if catch_unwind(AssertUnwindSafe(|| work(&mut office))).is_err() {
                    end("work on it panicked");
                }
            }
        };
        if let Err(error) = std::thread::Builder::new().name("office".to_owned()).spawn(serve) {
            end(&format!("its thread does not start: {error}"));
        }
        Arc::new(shared)
    }

    /// The machine's clocks.
    pub fn now() -> Now {
        static BEGAN: LazyLock<Instant> = LazyLock::new(Instant::now);
        let steady_ms = u64::try_from(BEGAN.elapsed().as_millis()).unwrap_or(u64::MAX);
        Now { wall_ms: crate::sessions::now_ms(), steady_ms }
    }

    /// Works with the office, and then tells [`Shared::changes`]. Work that was taken is done also when nobody waits any more.
    /// An error ends the program with status 74.
    pub async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Office, Now) -> Result<T, StorageError> + Send + 'static,
    ) -> T {
        let seen = Arc::clone(&self.seen);
        self.run(move |office| {
            let done = sure(work(office, Self::now()));
            seen.note(office, Self::now());
            done
        })
        .await
    }

    /// The same for work that changes nothing: nobody is told.
    pub async fn look<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Office, Now) -> Result<T, StorageError> + Send + 'static,
    ) -> T {
        self.run(move |office| sure(work(office, Self::now()))).await
    }

    async fn run<T: Send + 'static>(&self, work: impl FnOnce(&mut Office) -> T + Send + 'static) -> T {
        let (done, result) = oneshot::channel();
        // Without the thread the work is dropped, and so is the way of its result.
        let _ = self.work.send(Box::new(move |office| drop(done.send(work(office))))).await;
        result.await.unwrap_or_else(|_| end("its thread has ended"))
    }

    /// Decides a command; unless the route is [`Route::Here`], nothing is applied.
    pub async fn call(&self, call: Call) -> CallResult {
        let not_now = |cause: Cause| CallResult::NotApplied {
            reason: cause.code().to_owned(),
            retry_after_ms: cause.retry_after_ms(),
        };
        let Ok(_place) = self.commands.try_acquire() else { return not_now(Cause::Overloaded) };
        self.with(move |office, now| office.call(call, now)).await
    }

    /// Where calls go, as of the last [`Shared::with`].
    pub fn route(&self) -> Route {
        *self.seen.route.borrow()
    }

    /// Fires after every [`Shared::with`]: the route or the copy may have changed.
    pub fn changes(&self) -> watch::Receiver<Route> {
        self.seen.route.subscribe()
    }

    /// Spaces 1 to 4 are the services'.
    pub fn notes(&self) -> Notes {
        self.notes.clone()
    }

    /// Code of the office.
    pub fn code(&self) -> &str {
        &self.code
    }

    /// The cluster's time as far as the machine can tell, milliseconds since the Unix epoch.
    pub fn time_ms(&self) -> i64 {
        crate::sessions::now_ms() + self.seen.ahead_ms.load(Ordering::Relaxed)
    }

    /// It decides, or holds calls for a reunion that may fail.
    pub fn is_alone(&self) -> bool {
        is_alone(self.route())
    }

    pub fn is_ready(&self) -> bool {
        self.seen.ready.load(Ordering::Acquire)
    }

    /// Another number for each time that the office is alone.
    pub fn spell(&self) -> u64 {
        self.seen.spells.load(Ordering::Acquire)
    }

    /// Returns when that time is over.
    pub async fn spell_over(&self, spell: u64) {
        // The sender is our own.
        let _ = self.changes().wait_for(|_| self.spell() != spell).await;
    }

    /// Whether the office's own journal has everything behind this index.
    pub fn knows_since(&self, index: u64) -> bool {
        (self.seen.alone_from.load(Ordering::Acquire)..=self.reader.applied().0).contains(&index)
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
