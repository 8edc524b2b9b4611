//! A panic hook that writes each panic as one log line.
//!
//! A panic in an entity is caught and reported, so it belongs in the log like any other event. The standard
//! hook writes to the terminal instead. With `RUST_BACKTRACE` set, it also resolves symbols, which blocks the
//! shard and its other entities for a quarter of a second. This hook captures a backtrace only if
//! `OKNO_BACKTRACE=1`.

use std::{
    backtrace::Backtrace,
    panic::{self, PanicHookInfo},
};

/// The environment variable that enables backtraces when set to `1`. A shard is blocked while its backtrace
/// is captured.
pub const BACKTRACE: &str = "OKNO_BACKTRACE";

/// Replaces the standard panic hook for the whole process. Call it after logging is installed.
pub fn install() {
    let backtrace = std::env::var_os(BACKTRACE).is_some_and(|value| value == "1");
    panic::set_hook(Box::new(move |panic| log_panic(panic, backtrace)));
}

fn log_panic(panic: &PanicHookInfo<'_>, backtrace: bool) {
    let thread = std::thread::current();
    let thread = thread.name().unwrap_or("unnamed");
    let message = message_of(panic);
    let location = panic.location().map(ToString::to_string).unwrap_or_default();
    if backtrace {
        let backtrace = Backtrace::force_capture();
        tracing::error!(thread, location, panic = message, %backtrace, "panicked");
    } else {
        tracing::error!(thread, location, panic = message, "panicked");
    }
}

/// Returns the panic's message, or a placeholder if the payload is not a string. Okno's own panics always
/// carry a string.
fn message_of<'a>(panic: &'a PanicHookInfo<'_>) -> &'a str {
    panic.payload_as_str().unwrap_or("not a text")
}
