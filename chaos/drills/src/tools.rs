//! Runs system programs to completion.

use std::ffi::OsStr;
use std::process::{Command, Stdio};

/// Runs a program and returns its standard output. If it fails, the drill ends with its standard error and
/// without a result.
pub fn run<S: AsRef<OsStr>>(program: &str, arguments: impl IntoIterator<Item = S>) -> String {
    try_run(program, arguments).unwrap_or_else(|why| crate::drill::no_fault(why))
}

/// Like [`run`], but returns the error instead of panicking. Used for cleanup.
pub fn try_run<S: AsRef<OsStr>>(
    program: &str,
    arguments: impl IntoIterator<Item = S>,
) -> Result<String, String> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null());
    // A user's `PATH` may omit the system directories.
    let path = std::env::var("PATH").unwrap_or_default();
    command.env("PATH", format!("{path}:/usr/sbin:/sbin"));
    let command_line = format!("{command:?}");
    let output = command.output().map_err(|error| format!("{command_line}: {error}"))?;
    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    } else {
        let errors = String::from_utf8_lossy(&output.stderr);
        Err(format!("{command_line}: {}: {}", output.status, errors.trim()))
    }
}
