//! The command line of `okno-office`. Exit codes: 0 done, 1 refused, 2 usage, 74 the disk has failed, 75 alone for ten days.

use crate::{
    join, ops,
    serve::{self, End},
    settings::{SETTINGS_PATH, Settings},
};
use anyhow::{Context as _, Result, bail};
use clap::{CommandFactory, Parser, Subcommand};
use okno_infra::{
    chain,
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
const TOO_LONG: u8 = 75;

#[derive(Debug, Parser)]
#[command(name = "okno-office", version = okno_program::version::text())]
#[command(about = "An office's own machine: it serves the pages, and works on when the line is down")]
struct Cli {
    /// Settings file.
    #[arg(long, global = true, value_name = "FILE", default_value = SETTINGS_PATH)]
    config: PathBuf,
    /// One setting, for example `--set office.data_dir=/data`; may be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    set: Vec<String>,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the machine; the same without a command.
    Serve,
    /// Check the settings and the files they name, and print what is in effect.
    #[command(alias = "check-config")]
    Check,
    /// Take the cluster's invitation, once. The last line printed is the recovery code.
    Join {
        /// The invitation's code, as the administrator has passed it on.
        #[arg(long)]
        code: String,
    },
    /// Give the running, locked program the recovery code, which is read from standard input.
    Unlock,
    /// Replace a lost recovery code. It needs the line, and the program must be stopped.
    NewRecoveryCode,
    /// Print how the running program gets on, as JSON.
    Status,
    /// Write manual pages and completion scripts into a folder; for packages.
    #[command(hide = true)]
    Paper { into: PathBuf },
    /// Look into one file for the program that has started this process.
    #[command(hide = true, name = okno_scans::SUBCOMMAND)]
    ScanWorker,
}

/// Runs the command line to its exit code. Call it on the main thread, before any runtime.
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
                eprintln!("okno-office: {}", chain(&error));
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
    leave_no_dumps().context("switching core dumps off")?;
    match command {
        Some(Command::Check) => check(settings)?,
        Some(Command::Join { code }) => {
            let (generation, recovery) = at_the_cluster(settings, join::join(settings, code))?;
            println!("This machine is generation {generation} of the office {}.", settings.office.code);
            show(&recovery);
        }
        Some(Command::NewRecoveryCode) => show(&at_the_cluster(settings, join::new_code(settings))?),
        Some(Command::Unlock) => print!("{}", running(settings, "/unlock", Some(&typed()?))?),
        Some(Command::Status) => print!("{}", running(settings, "/status", None)?),
        _ if serve::run(settings)? == End::TooLong => return Ok(ExitCode::from(TOO_LONG)),
        _ => {}
    }
    Ok(ExitCode::SUCCESS)
}

/// A dump would put the key and people's data on the disk, readable.
#[allow(unsafe_code)]
fn leave_no_dumps() -> io::Result<()> {
    let none = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the first call gets a pointer to a struct that lives through it, the second none. Dumps that go to a program pass by
    // their limit, hence both.
    let failed = unsafe {
        libc::setrlimit(libc::RLIMIT_CORE, &none) != 0
            || libc::prctl(libc::PR_SET_DUMPABLE, 0 as libc::c_ulong) != 0
    };
    if failed { Err(io::Error::last_os_error()) } else { Ok(()) }
}

fn check(settings: &Settings) -> Result<()> {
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
    print!("{}", toml::to_string_pretty(settings)?);
    Ok(())
}

fn at_the_cluster<T>(settings: &Settings, work: impl Future<Output = Result<T>>) -> Result<T> {
    is_own_directory(&settings.office.data_dir, user())?;
    if let Err(detail) = settings.is_own_certificate() {
        bail!("cluster.tls: {detail}");
    }
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(work)
}

#[allow(unsafe_code)]
fn user() -> u32 {
    // SAFETY: geteuid(2) reads nothing of ours and cannot fail.
    unsafe { libc::geteuid() }
}

/// Files that another user writes there, even root, the service cannot read.
fn is_own_directory(directory: &Path, user: u32) -> Result<()> {
    match directory.metadata().map(|found| found.uid()) {
        Ok(owner) if owner != user => bail!(
            "{} belongs to another user (uid {owner}), who could not read what this command writes. \
             Run it as that user: runuser -u okno-office -- okno-office …",
            directory.display()
        ),
        _ => Ok(()),
    }
}

fn show(recovery: &RecoveryCode) {
    println!(
        "Its recovery code opens the disk when the machine starts without its line. It is shown only now:"
    );
    println!("write it down, and keep it in the office's safe, away from the machine.");
    println!("{}", *recovery.written());
}

fn typed() -> Result<String> {
    if io::stdin().is_terminal() {
        eprint!("Recovery code: ");
    }
    let mut line = String::new();
    io::stdin().lock().take(ops::TYPED_BYTES_MAX as u64).read_line(&mut line).context("reading the code")?;
    Ok(line)
}

fn running(settings: &Settings, path: &str, body: Option<&str>) -> Result<String> {
    let listen = settings.ops.listen;
    let answer = ops::ask(listen, path, body);
    match answer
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
        assert!(is_own_directory(&directory, owner).is_ok());
        assert!(is_own_directory(&directory, owner ^ 1).unwrap_err().to_string().contains("runuser"));
        assert!(is_own_directory(&directory.join("not/made/yet"), owner ^ 1).is_ok());
    }

    #[test]
    fn command_line_is_well_formed() {
        Cli::command().debug_assert();
    }
}
