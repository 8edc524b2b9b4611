//! Tests that background work lowers its priority, and that in a sandbox which forbids this everything still
//! works and one warning is logged. Neither the sandbox, which applies to the test's thread, nor the
//! once-per-process warning can be undone.

use okno_storage::{
    priority,
    rocks::{RocksEngine, RocksOptions},
};
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};
use tracing::{Event, Level, Metadata, Subscriber, span};

/// Counts warnings.
struct Warnings(Arc<AtomicUsize>);

impl Subscriber for Warnings {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() == Level::WARN
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn event(&self, _: &Event<'_>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}

/// Makes `setpriority` and `ioprio_set` fail with `EPERM` on this thread, as under systemd's
/// `SystemCallFilter=~@resources`.
#[allow(unsafe_code)]
fn forbid_priorities() {
    let step = |code: u32, jt, jf, k| libc::sock_filter {
        code: u16::try_from(code).expect("codes have 16 bits"),
        jt,
        jf,
        k,
    };
    let number = |call: libc::c_long| u32::try_from(call).expect("calls have small numbers");
    let is = libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K;
    let answer = libc::BPF_RET | libc::BPF_K;
    let refusal = libc::SECCOMP_RET_ERRNO | u32::try_from(libc::EPERM).expect("a small number");
    let mut steps = [
        // The system call number is the first field of the filter's input.
        step(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 0, 0),
        step(is, 1, 0, number(libc::SYS_setpriority)),
        step(is, 0, 1, number(libc::SYS_ioprio_set)),
        step(answer, 0, 0, refusal),
        step(answer, 0, 0, libc::SECCOMP_RET_ALLOW),
    ];
    let program = libc::sock_fprog { len: 5, filter: steps.as_mut_ptr() };
    // SAFETY: the kernel copies the program, which outlives both calls.
    unsafe {
        assert_eq!(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
        assert_eq!(libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER, &raw const program), 0);
    }
}

/// Returns the calling thread's nice value.
fn nice() -> i32 {
    let stat = std::fs::read_to_string("/proc/thread-self/stat").expect("Linux");
    // proc(5): nice is field 19; the name in brackets is field 2.
    let rest = stat.rsplit_once(')').expect("a name").1;
    rest.split_whitespace().nth(16).expect("a field").parse().expect("a number")
}

#[test]
fn lowering_priority_affects_only_the_calling_thread() {
    let before = nice();
    let lowered = std::thread::spawn(|| (priority::lower(0), priority::set_idle_io(), nice()));
    assert_eq!(lowered.join().expect("it ends"), (true, true, before.max(10)));
    assert_eq!(priority::run_low(nice), before.max(10));
    assert_eq!(nice(), before);
}

#[test]
fn a_refused_priority_is_logged_once_and_stops_nothing() {
    let root = tempfile::tempdir().expect("directory");
    let warnings = Arc::new(AtomicUsize::new(0));
    tracing::subscriber::with_default(Warnings(warnings.clone()), || {
        forbid_priorities();
        for name in ["one", "two"] {
            RocksEngine::open(root.path().join(name), &RocksOptions::default()).expect("opened all the same");
        }
        assert!(!priority::lower(0) && !priority::set_idle_io());
    });
    assert_eq!(warnings.load(Ordering::Relaxed), 1);
}
