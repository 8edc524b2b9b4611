//! Runs `oknoctl` for its JSON.

use crate::harness::cluster::{bare, binary_path};
use crate::harness::process::die_with_parent;
use serde_json::Value;
use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::process::Stdio;

pub(super) struct Output {
    /// What the command printed, also if it failed.
    pub json: Option<Value>,
    /// The message of a command that failed.
    pub error: Option<String>,
}

/// Dropping the future kills the program.
pub(super) async fn run(arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Output {
    let mut command = bare(&binary_path("oknoctl"));
    command.args(["--output", "json"]).args(arguments).stdin(Stdio::null()).process_group(0);
    die_with_parent(&mut command);
    match tokio::process::Command::from(command).kill_on_drop(true).output().await {
        Ok(output) => Output {
            json: serde_json::from_slice(&output.stdout).ok(),
            error: (!output.status.success()).then(|| message(&String::from_utf8_lossy(&output.stderr))),
        },
        Err(error) => Output { json: None, error: Some(format!("it cannot be run: {error}")) },
    }
}

/// Returns the message of an error that `oknoctl` printed as JSON, or else the last line.
fn message(errors: &str) -> String {
    let last = errors.trim().lines().last().unwrap_or_default();
    let error: Value =
        serde_json::from_str(errors).or_else(|_| serde_json::from_str(last)).unwrap_or_default();
    error["error"]["message"].as_str().unwrap_or(last).replace(char::is_control, " ")
}
