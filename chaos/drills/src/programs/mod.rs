//! Helper programs that drills and tests run as separate processes in order to kill or pause them:
//! `okno-chaos play PART …`. [`workstation`] acts as a workstation, and [`connector`] is an SDK connector
//! that answers every message with its body reversed.
//!
//! Each prints one line per action on standard output, which the parent process reads.

pub mod connector;
pub mod workstation;

use okno_client::{Client, Settings, TlsFiles};
use std::io::Write as _;
use std::process::ExitCode;

/// Runs the helper program named by the arguments until it is terminated.
pub fn play(arguments: &[String]) -> ExitCode {
    match arguments.split_first() {
        Some((part, rest)) if part == "workstation" => workstation::run(rest),
        Some((part, rest)) if part == "connector" => connector::run(rest),
        _ => usage("play workstation|connector …"),
    }
}

fn usage(text: &str) -> ExitCode {
    eprintln!("usage: {text}");
    ExitCode::from(2)
}

fn caller(
    cluster: &str,
    ca: &str,
    cert: &str,
    key: &str,
    endpoints: &[String],
) -> Result<Client, okno_client::SetupError> {
    let tls = TlsFiles { ca: ca.into(), cert: cert.into(), key: key.into() };
    let mut settings = Settings::new(endpoints.to_vec(), tls);
    cluster.clone_into(&mut settings.cluster);
    Client::new(settings)
}

/// Prints a line, ignoring errors because the reader may have exited.
fn print_line(line: &str) {
    let mut out = std::io::stdout();
    let _ = writeln!(out, "{line}").and_then(|()| out.flush());
}
