//! The command line of `okno-office`. The exit code is 0 for success, 1 for a refusal, 2 for wrong usage, 74
//! after a disk failure, and 75 after ten days offline.

use crate::{
    join,
    nodes::{Lane, Nodes},
    ops,
    serve::{self, ExitReason},
    settings::{SETTINGS_PATH, Settings},
};
use anyhow::{Context as _, Result, bail};
use clap::{CommandFactory, Parser, Subcommand};
use futures::future::join_all;
use okno_infra::{
    error_chain,
    settings::{Override, SettingsError, load_as},
};
use okno_sealed::RecoveryCode;
use std::{
    io::{self, BufRead, IsTerminal, Read},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    process::ExitCode,
};

const REFUSED: u8 = 1;
const USAGE: u8 = 2;
const OFFLINE_TOO_LONG: u8 = 75;

#[derive(Debug, Parser)]
#[command(name = "okno-office", version = okno_program::version::text())]
#[command(about = "An office's own machine: it serves the pages, and works on when the line is down")]
struct Cli {
    /// Settings file.
    #[arg(long, global = true, value_name = "FILE", default_value = SETTINGS_PATH)]
    config: PathBuf,
    /// Override one setting, for example `--set office.data_dir=/data`; may be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    set: Vec<String>,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the office server. This is the default command.
    Serve,
    /// Check the settings and the files they refer to, connect to each node, and print the effective settings.
    #[command(alias = "check-config")]
    Check {
        /// Fail unless every node answers, and list the nodes in place of the settings. Otherwise a silent node is a warning, because
        /// the link may be down.
        #[arg(long)]
        nodes: bool,
    },
    /// Join the cluster with a one-time invitation. The last line printed is the recovery code.
    Join {
        /// The invitation code, received from the administrator.
        #[arg(long)]
        code: String,
    },
    /// Unlock the running server with the recovery code, which is read from standard input.
    Unlock,
    /// Replace a lost recovery code. The cluster must be reachable, and the server must be stopped.
    NewRecoveryCode,
    /// Print the status of the running server as JSON.
    Status,
    /// Write man pages and shell completion scripts into a directory, for packaging.
    #[command(hide = true)]
    Paper { into: PathBuf },
    /// Process one scanned file on behalf of the parent process.
    #[command(hide = true, name = okno_scans::SUBCOMMAND)]
    ScanWorker,
}

/// Runs the command line and returns the exit code. Call it on the main thread, before starting any runtime.
pub fn run() -> ExitCode {
    let cli = Cli::parse();
    let outcome = match &cli.command {
        Some(Command::ScanWorker) => return okno_scans::serve(),
        Some(Command::Paper { into }) => okno_program::man_pages::write(Cli::command(), into)
            .map(|()| ExitCode::SUCCESS)
            .map_err(Into::into),
        command => match load(&cli) {
            Ok(settings) => with_settings(command.as_ref(), &settings),
            Err(error) => {
                eprintln!("okno-office: {}", error_chain(&error));
                return ExitCode::from(USAGE);
            }
        },
    };
    outcome.unwrap_or_else(|error| {
        eprintln!("okno-office: {error:#}");
        ExitCode::from(REFUSED)
    })
}

fn load(cli: &Cli) -> Result<Settings, SettingsError> {
    let overrides = cli.set.iter().map(|flag| Override::from_flag(flag)).collect::<Result<Vec<_>, _>>()?;
    load_as(Some(&cli.config), &overrides)
}

fn with_settings(command: Option<&Command>, settings: &Settings) -> Result<ExitCode> {
    match command {
        Some(Command::Check { nodes }) => check(settings, *nodes)?,
        Some(Command::Join { code }) => {
            let (generation, recovery) = run_online(settings, join::join(settings, code))?;
            println!("This machine is generation {generation} of the office {}.", settings.office.code);
            print_recovery_code(&recovery);
        }
        Some(Command::NewRecoveryCode) => {
            print_recovery_code(&run_online(settings, join::new_code(settings))?)
        }
        Some(Command::Unlock) => {
            print!("{}", call_server(settings, "/unlock", Some(&read_recovery_code()?))?)
        }
        Some(Command::Status) => print!("{}", call_server(settings, "/status", None)?),
        _ if serve::run(settings)? == ExitReason::OfflineTooLong => {
            return Ok(ExitCode::from(OFFLINE_TOO_LONG));
        }
        _ => {}
    }
    Ok(ExitCode::SUCCESS)
}

fn check(settings: &Settings, needs_nodes: bool) -> Result<()> {
    let (faults, others): (Vec<_>, Vec<_>) =
        settings.findings().into_iter().partition(|finding| finding.fault);
    for finding in others {
        eprintln!("okno-office: warning: {finding}");
    }
    if !faults.is_empty() {
        bail!(
            "{}",
            faults.into_iter().map(|finding| finding.text).collect::<Vec<_>>().join("\nokno-office: ")
        );
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (nodes, mut silent) = (Nodes::new(settings)?, 0);
    let dialled = runtime.block_on(join_all(nodes.all.iter().map(|node| node.open(Lane::Exchange))));
    for (node, outcome) in nodes.all.iter().zip(dialled) {
        match outcome {
            Ok(_) if needs_nodes => {
                println!("{} answers as a node of {}", node.address(), settings.cluster.name)
            }
            Ok(_) => {}
            Err(error) => {
                silent += 1;
                eprintln!(
                    "okno-office: warning: cluster.nodes: {} does not answer: {}",
                    node.address(),
                    error_chain(&error)
                );
            }
        }
    }
    // A name's look-up that has not ended must not hold the command up.
    runtime.shutdown_background();
    if !needs_nodes {
        print!("{}", toml::to_string_pretty(settings)?);
    } else if silent > 0 {
        bail!("{silent} of {} nodes do not answer: check cluster.nodes and the link", nodes.all.len());
    }
    Ok(())
}

fn run_online<T>(settings: &Settings, work: impl Future<Output = Result<T>>) -> Result<T> {
    check_owner(&settings.office.data_dir, user())?;
    if let Err(detail) = settings.check_certificate() {
        bail!("cluster.tls: {detail}");
    }
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(work)
}

#[allow(unsafe_code)]
fn user() -> u32 {
    // SAFETY: geteuid(2) does not access our memory and cannot fail.
    unsafe { libc::geteuid() }
}

/// Fails if the directory belongs to another user. The service could not read files that a different user,
/// even root, writes there.
fn check_owner(directory: &Path, user: u32) -> Result<()> {
    match directory.metadata().map(|found| found.uid()) {
        Ok(owner) if owner != user => bail!(
            "{} belongs to another user (uid {owner}), who could not read what this command writes. \
             Run it as that user: runuser -u okno-office -- okno-office …",
            directory.display()
        ),
        _ => Ok(()),
    }
}

fn print_recovery_code(recovery: &RecoveryCode) {
    println!(
        "Its recovery code opens the disk when the machine starts without its line. It is shown only now:"
    );
    println!("write it down, and keep it in the office's safe, away from the machine.");
    println!("{}", *recovery.formatted());
}

fn read_recovery_code() -> Result<String> {
    if io::stdin().is_terminal() {
        eprint!("Recovery code: ");
    }
    let mut line = String::new();
    io::stdin().lock().take(ops::BODY_BYTES_MAX as u64).read_line(&mut line).context("reading the code")?;
    Ok(line)
}

fn call_server(settings: &Settings, path: &str, body: Option<&str>) -> Result<String> {
    let listen = settings.ops.listen;
    let response = ops::send_request(listen, path, body);
    match response
        .with_context(|| format!("the program does not answer at {listen} (ops.listen); does it run?"))?
    {
        (true, text) => Ok(text),
        (false, text) => bail!("{}", text.trim()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_of_another_user_is_refused() {
        let directory = std::env::temp_dir();
        let owner = directory.metadata().unwrap().uid();
        assert!(check_owner(&directory, owner).is_ok());
        assert!(check_owner(&directory, owner ^ 1).unwrap_err().to_string().contains("runuser"));
        assert!(check_owner(&directory.join("not/made/yet"), owner ^ 1).is_ok());
    }

    #[test]
    fn command_line_is_well_formed() {
        Cli::command().debug_assert();
    }
}
