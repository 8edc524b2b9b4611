//! Infrastructure that the node and the office server share: TLS listeners, settings files, logs,
//! metrics, traces, alarms and the security log. It knows nothing about cases or gRPC methods.

pub mod alarms;
pub mod cgroup;
pub mod disk;
mod log_output;
pub mod logs;
pub mod metrics;
pub mod panics;
pub mod rate_limit;
pub mod security_log;
pub mod settings;
pub mod shares;
pub mod slow_calls;
pub mod systemd;
pub mod time_guard;
pub mod tls;
pub mod traces;
pub mod uptime;

pub use okno_pki::identity;

use std::error::Error;

/// Formats an error and all its causes as one line for the log. Okno's errors do not repeat their source in
/// `Display`, so nothing appears twice.
pub fn error_chain(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(inner) = cause {
        text.push_str(": ");
        text.push_str(&inner.to_string());
        cause = inner.source();
    }
    text
}
