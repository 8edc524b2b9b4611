//! Clock faults for real processes. A preloaded library offsets one node's wall clock, and time namespaces
//! offset its monotonic clocks.
//!
//! Invariants:
//! - The library changes only that node's wall clock and uptime, and only while their offsets are non-zero.
//! - The library counts the readings it altered, in the same memory-mapped file that holds the offset.
//! - In an end-to-end test, offsets count from the time that `scripts/run-test.sh` gives to all its processes.

use crate::tools;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The library's source. It is compiled where the drill runs, to match that host's C library.
const SOURCE: &str = include_str!("skew.c");
/// The size of the control file: four 8-byte numbers and a ring of pairs. The numbers are the wall clock's offset in
/// nanoseconds, the count of its altered readings, the uptime's offset and the count of pairs.
const FILE_BYTES: u64 = 32 + 16 * JUMPS;
const JUMPS: u64 = 1_024;

/// The environment variable that names the library. A test removes it for pip and npm, which need the real date to
/// check a registry's certificate.
pub const PRELOADED: &str = "LD_PRELOAD";
/// The environment variable that names the control file.
const FILE: &str = "SKEW_FILE";

/// The compiled clock skew library.
#[derive(Debug)]
pub struct Library {
    path: PathBuf,
    folder: PathBuf,
}

impl Library {
    pub fn build(folder: &Path) -> Self {
        let source = folder.join("skew.c");
        let path = folder.join("libokno-skew.so");
        std::fs::write(&source, SOURCE).expect("the drill's folder is writable");
        tools::run(
            "cc",
            ["-shared", "-fPIC", "-O2", "-fno-builtin", "-o"].map(Path::new).into_iter().chain([
                path.as_path(),
                source.as_path(),
                Path::new("-ldl"),
            ]),
        );
        Self { path, folder: folder.to_owned() }
    }

    /// Creates a clock for one node, initially with no offset.
    pub fn clock(&self, node: u64) -> Clock {
        let path = self.folder.join(format!("skew-{node}"));
        let file = File::options()
            .create(true)
            .truncate(true)
            .read(true)
            .write(true)
            .open(&path)
            .expect("the drill's folder is writable");
        file.set_len(FILE_BYTES).expect("the drill's folder is writable");
        Clock { file, path, library: self.path.clone() }
    }
}

/// A handle that controls one node's wall clock.
#[derive(Debug)]
pub struct Clock {
    file: File,
    path: PathBuf,
    library: PathBuf,
}

impl Clock {
    /// Returns the clock that the current process was started with, or `None` if it uses the host's clock.
    pub fn own() -> Option<Self> {
        let (path, library) = (std::env::var_os(FILE)?, std::env::var_os(PRELOADED)?);
        let file =
            File::options().read(true).write(true).open(&path).expect("the clock's file lies where it was");
        Some(Self { file, path: path.into(), library: library.into() })
    }

    /// Returns the environment variables that the node must be started with.
    pub fn environment(&self) -> Vec<(String, String)> {
        let text = |path: &Path| path.to_str().expect("temporary folders have plain names").to_owned();
        vec![(PRELOADED.into(), text(&self.library)), (FILE.into(), text(&self.path))]
    }

    /// Sets the clock's offset. A negative offset puts the clock behind.
    pub fn set(&self, offset_ms: i64) {
        let offset_ns = offset_ms * 1_000_000;
        self.file.write_all_at(&offset_ns.to_ne_bytes(), 0).expect("the file has room for the numbers");
    }

    /// Moves the uptime alone. A node that starts with less uptime than it last had takes that for a boot.
    pub fn set_uptime(&self, offset_ms: i64) {
        self.file
            .write_all_at(&(offset_ms * 1_000_000).to_ne_bytes(), 16)
            .expect("the file has room for the numbers");
    }

    /// Lets time pass: the wall clock and the host's uptime advance together.
    pub fn advance(&self, by_ms: i64) {
        self.set_uptime(self.number_at(16) / 1_000_000 + by_ms);
        self.set(self.offset_ms() + by_ms);
    }

    /// Advances this process's [own](Self::own) clock. The dates of later files follow it.
    pub fn advance_own(seconds: i64) {
        let clock = Self::own().expect("this process was started with a clock of its own");
        let (count, offset_ms) = (clock.number_at(24).unsigned_abs(), clock.offset_ms());
        let jump = [jiff::Timestamp::now().as_millisecond() - offset_ms, offset_ms / 1_000 + seconds]
            .map(i64::to_ne_bytes);
        for (bytes, place) in
            [(jump.as_flattened(), 32 + 16 * (count % JUMPS)), (&(count + 1).to_ne_bytes(), 24)]
        {
            clock.file.write_all_at(bytes, place).expect("the file has room for the numbers");
        }
        clock.advance(seconds * 1_000);
    }

    /// Returns the clock's offset in milliseconds. A negative offset means that the clock is behind.
    pub fn offset_ms(&self) -> i64 {
        self.number_at(0) / 1_000_000
    }

    /// Returns the number of times that the node read an altered time.
    pub fn readings(&self) -> u64 {
        u64::try_from(self.number_at(8)).expect("a count")
    }

    fn number_at(&self, place: u64) -> i64 {
        let mut bytes = [0; 8];
        self.file.read_exact_at(&mut bytes, place).expect("the file has room for the numbers");
        i64::from_ne_bytes(bytes)
    }
}

/// Returns the command prefix that runs a process with its monotonic clocks `seconds` ahead.
pub fn monotonic_ahead(seconds: u64) -> Vec<String> {
    let seconds = seconds.to_string();
    ["unshare", "--time", "--monotonic", &seconds, "--boottime", &seconds].map(str::to_owned).to_vec()
}

/// Returns the offset of a process's monotonic clock in seconds, or `None` if the process has exited.
pub fn monotonic_offset(process: u32) -> Option<i64> {
    let text = std::fs::read_to_string(format!("/proc/{process}/timens_offsets")).ok()?;
    let line = text.lines().find(|line| line.starts_with("monotonic"))?;
    line.split_whitespace().nth(1)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_preloaded_clock_applies_and_counts_the_configured_offset() {
        let folder = tempfile::tempdir().expect("a folder");
        let library = Library::build(folder.path());
        let clock = library.clock(1);
        let shown = || {
            let mut date = std::process::Command::new("date");
            let output = date.arg("+%s").envs(clock.environment()).output().expect("date runs");
            String::from_utf8_lossy(&output.stdout).trim().parse::<i64>().expect("seconds")
        };
        let right = shown();
        assert_eq!(clock.readings(), 0);
        clock.set(-3_600_500);
        let behind = shown();
        assert!((right - 3_602..=right - 3_590).contains(&behind), "{right} {behind}");
        assert!(clock.readings() > 0);
        clock.set(0);
        assert!(shown() >= right);
    }

    #[test]
    fn a_timed_wait_follows_a_clock_that_is_behind() {
        const WAIT: &str = "#include <pthread.h>
            pthread_cond_t never = PTHREAD_COND_INITIALIZER;
            pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
            int main(void) {
                struct timespec until;
                clock_gettime(CLOCK_REALTIME, &until);
                until.tv_sec += 1;
                pthread_mutex_lock(&lock);
                while (pthread_cond_timedwait(&never, &lock, &until) == 0) {}
            }";
        let folder = tempfile::tempdir().expect("a folder");
        let (source, program) = (folder.path().join("wait.c"), folder.path().join("wait"));
        std::fs::write(&source, WAIT).expect("written");
        crate::tools::run(
            "cc",
            [source.as_os_str(), "-pthread".as_ref(), "-o".as_ref(), program.as_os_str()],
        );
        let clock = Library::build(folder.path()).clock(1);
        clock.set(-3_600_500);
        let began = std::time::Instant::now();
        let status = std::process::Command::new(program).envs(clock.environment()).status().expect("it runs");
        assert!(status.success() && began.elapsed().as_millis() >= 990, "{:?}", began.elapsed());
    }
}
