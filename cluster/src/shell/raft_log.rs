//! Forwards the `slog` output of raft-rs to the node's `tracing` log.

use slog::{Drain, Level, Logger, Never, OwnedKVList, Record};

/// The `tracing` target of raft-rs output, for use in log filters.
pub const TARGET: &str = "raft";

/// Returns the logger for raft-rs. Each level has its own call site, so that filters match the same target
/// that the output shows.
pub fn logger() -> Logger {
    Logger::root(Lines, slog::o!())
}

struct Lines;

impl Drain for Lines {
    type Ok = ();
    type Err = Never;

    fn log(&self, record: &Record<'_>, _values: &OwnedKVList) -> Result<(), Never> {
        macro_rules! line {
            ($level:ident) => {
                tracing::event!(target: TARGET, tracing::Level::$level, module = record.module(), "{}", record.msg())
            };
        }
        match record.level() {
            Level::Critical | Level::Error => line!(ERROR),
            Level::Warning => line!(WARN),
            Level::Info => line!(INFO),
            Level::Debug => line!(DEBUG),
            Level::Trace => line!(TRACE),
        }
        Ok(())
    }
}
