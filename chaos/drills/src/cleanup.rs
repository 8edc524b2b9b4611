//! Guaranteed cleanup of nodes, mounts, namespaces, frozen file systems and directories.
//!
//! Invariants:
//! - An action runs exactly once: when its guard is dropped or when the program is signalled to exit,
//!   whichever comes first.
//! - An action is registered **before** the change that it undoes, so there is no unprotected moment. It must
//!   therefore tolerate having nothing to undo.
//! - On a signal, the newest action runs first.

use std::collections::BTreeMap;
use std::io::Write;
use std::sync::{Condvar, Mutex, MutexGuard, Once, PoisonError};
use std::time::{Duration, Instant};

/// The exit code after a signal: 128 + SIGINT, by shell convention.
pub const EXIT_INTERRUPTED: i32 = 130;
/// How long to wait for actions that other threads have started before exiting anyway.
const UNDER_WAY_WITHIN: Duration = Duration::from_secs(15);

type Action = Box<dyn FnOnce() + Send>;

struct Registry {
    next: u64,
    actions: BTreeMap<u64, (String, Action)>,
    /// The number of actions currently running.
    running: usize,
    ending: bool,
}

static REGISTRY: Mutex<Registry> =
    Mutex::new(Registry { next: 0, actions: BTreeMap::new(), running: 0, ending: false });
static FINISHED: Condvar = Condvar::new();

fn registry() -> MutexGuard<'static, Registry> {
    REGISTRY.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs a cleanup action when dropped.
#[derive(Debug)]
#[must_use = "dropped at once, it undoes at once"]
pub struct Guard {
    id: u64,
}

impl Guard {
    /// Runs the action now.
    pub fn run(self) {
        drop(self);
    }

    /// Cancels the action without running it.
    pub fn disarm(self) {
        registry().actions.remove(&self.id);
        std::mem::forget(self);
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        let Some((_, action)) = take(Some(self.id)) else { return };
        perform(action);
    }
}

/// Registers the cleanup action for a change that is about to be made.
pub fn register(what: impl Into<String>, action: impl FnOnce() + Send + 'static) -> Guard {
    let mut registry = registry();
    while registry.ending {
        // The program is exiting, so block instead of starting anything new. The exiting thread does not wait
        // for this one.
        registry = FINISHED.wait(registry).unwrap_or_else(PoisonError::into_inner);
    }
    let id = registry.next;
    registry.next += 1;
    registry.actions.insert(id, (what.into(), Box::new(action)));
    Guard { id }
}

/// Returns the descriptions of the registered actions, oldest first.
pub fn registered() -> Vec<String> {
    registry().actions.values().map(|(what, _)| what.clone()).collect()
}

/// Removes the given action, or the newest one, from the registry. The caller must run it.
fn take(id: Option<u64>) -> Option<(String, Action)> {
    let mut registry = registry();
    let taken = match id {
        Some(id) => registry.actions.remove(&id),
        None => registry.actions.pop_last().map(|(_, entry)| entry),
    };
    registry.running += usize::from(taken.is_some());
    taken
}

fn perform(action: Action) {
    struct Done;
    impl Drop for Done {
        fn drop(&mut self) {
            registry().running -= 1;
            FINISHED.notify_all();
        }
    }
    let _done = Done;
    // A panicking action must not prevent the others from running. Its message is already on standard error.
    let _ = std::panic::catch_unwind(std::panic::AssertUnwindSafe(action));
}

/// Writes a line to standard error. Unlike `eprintln!`, it does not panic if the terminal has been closed.
pub fn say(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

/// Runs all registered actions, newest first, and waits for those that other threads have started.
pub fn run_all() {
    registry().ending = true;
    while let Some((what, action)) = take(None) {
        say(&format!("cleaning up: {what}"));
        perform(action);
    }
    let until = Instant::now() + UNDER_WAY_WITHIN;
    let mut registry = registry();
    while registry.running > 0 && Instant::now() < until {
        registry =
            FINISHED.wait_timeout(registry, UNDER_WAY_WITHIN).unwrap_or_else(PoisonError::into_inner).0;
    }
}

/// Installs handlers that clean up and exit on SIGINT, SIGTERM and SIGHUP.
pub fn on_signals() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let watch = || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()
                .expect("a runtime of one thread can be made");
            runtime.block_on(async {
                use tokio::signal::unix::{SignalKind, signal};
                let listen = |kind| signal(kind).expect("handlers of common signals can be set");
                let mut interrupt = listen(SignalKind::interrupt());
                let mut terminate = listen(SignalKind::terminate());
                let mut hang_up = listen(SignalKind::hangup());
                tokio::select! {
                    _ = interrupt.recv() => {}
                    _ = terminate.recv() => {}
                    _ = hang_up.recv() => {}
                }
            });
            say("interrupted");
            run_all();
            std::process::exit(EXIT_INTERRUPTED);
        };
        std::thread::Builder::new().name("signals".into()).spawn(watch).expect("a thread can be started");
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};

    #[test]
    fn a_guard_undoes_once_and_a_disarmed_one_never() {
        let times = Arc::new(AtomicU32::new(0));
        let count = |name: &str| {
            let times = Arc::clone(&times);
            register(name, move || {
                times.fetch_add(1, Ordering::SeqCst);
            })
        };
        let first = count("undone by hand");
        assert!(registered().contains(&"undone by hand".to_owned()));
        first.run();
        assert_eq!(times.load(Ordering::SeqCst), 1);
        drop(count("undone by its end"));
        assert_eq!(times.load(Ordering::SeqCst), 2);
        count("not needed any more").disarm();
        assert_eq!(times.load(Ordering::SeqCst), 2);
        assert!(
            !registered().iter().any(|what| what.starts_with("undone") || what.starts_with("not needed"))
        );
    }

    #[test]
    fn an_action_that_panics_harms_nobody() {
        drop(register("a bad one", || panic!("it cannot be undone")));
        assert!(!registered().contains(&"a bad one".to_owned()));
    }
}
