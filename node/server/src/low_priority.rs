//! Runs scans of the database at the background priority, so that they delay no command.

use std::thread;

/// Runs `work` on a thread of low priority, and blocks until it ends. The thread is new each time, because a
/// thread without privileges cannot raise its priority again.
pub fn run<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| {
        let worker = scope.spawn(|| {
            okno_storage::priority::lower(0);
            work()
        });
        worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

#[cfg(test)]
mod tests {
    /// Returns the calling thread's nice value, which is field 19 in proc(5). The name is field 2.
    fn nice() -> i32 {
        let stat = std::fs::read_to_string("/proc/thread-self/stat").expect("Linux");
        let fields = stat.rsplit_once(')').expect("a name").1;
        fields.split_whitespace().nth(16).expect("a field").parse().expect("a number")
    }

    #[test]
    fn the_work_has_a_low_priority_and_the_caller_keeps_its_own() {
        let before = nice();
        assert_eq!(super::run(nice), before.max(10));
        assert_eq!(nice(), before);
    }
}
