//! The program `okno-signer`.

use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, Result};
use clap::{Parser, Subcommand};
use okno_signer::backend::Backend;
use okno_signer::settings::Settings;
use okno_signer::{conform, engine, refresh, serve, trial};
use tracing_subscriber::EnvFilter;

const SETTINGS: &str = "/etc/okno-signer/signer.toml";

/// Signs and checks signatures by GOST R 34.10-2012 for Okno's nodes and connectors, behind a local socket.
#[derive(Parser)]
#[command(name = "okno-signer", version = okno_program::version::text(), args_conflicts_with_subcommands = true)]
struct Arguments {
    /// The settings: socket, keys, trusted authorities, revocation lists.
    #[arg(long, value_name = "FILE", default_value = SETTINGS)]
    config: PathBuf,
    /// Check the settings and every file that they name, report problems and exit.
    #[arg(long)]
    check: bool,
    /// Download no revocation lists, because `okno-signer refresh` runs beside this process.
    #[arg(long)]
    no_refresh: bool,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand)]
enum Command {
    /// Load the GOST engine and print the version of OpenSSL. Exits with 1 if the engine is missing.
    Engine,
    /// Download the revocation lists that the settings name. Exits with 1 if one cannot be refreshed.
    Refresh {
        /// The signer's settings.
        #[arg(long, value_name = "FILE", default_value = SETTINGS)]
        config: PathBuf,
        /// Keep running, and download them at the configured interval.
        #[arg(long)]
        repeat: bool,
    },
    /// Verify the time stamp of a file, or test the configured authority. Exits with 1 unless a trusted authority dates it.
    Stamp {
        /// The signer's settings.
        #[arg(long, value_name = "FILE", default_value = SETTINGS)]
        config: PathBuf,
        /// The file that was stamped or signed.
        #[arg(requires = "token")]
        file: Option<PathBuf>,
        /// Its time-stamp token, or its CMS signature with a token inside.
        token: Option<PathBuf>,
    },
    /// Create a trial certificate authority with keys, valid and invalid certificates and a signer.toml.
    Trial {
        /// The folder of the authority. An existing authority is left unchanged.
        #[arg(long)]
        dir: PathBuf,
        /// Revoke this holder's certificate as of now.
        #[arg(long, value_name = "NAME")]
        revoke: Option<String>,
        /// Reissue the revocation list, valid for this many days; a negative number makes it outdated.
        #[arg(long, value_name = "DAYS", allow_negative_numbers = true)]
        list_days: Option<i16>,
    },
    /// Test a running signer, of any vendor, against the contract. Exits with 1 if a rule is broken.
    Conform {
        /// The signer's socket.
        #[arg(long)]
        socket: PathBuf,
        /// A key of that signer whose certificate it trusts.
        #[arg(long, default_value = "system")]
        key: String,
        /// A trial authority whose ca.pem and crl.pem that signer was given: adds the rules about bad certificates.
        #[arg(long, value_name = "DIR")]
        trial: Option<PathBuf>,
    },
}

fn main() -> ExitCode {
    okno_program::start!();
    run(Arguments::parse()).unwrap_or_else(|error| {
        eprintln!("okno-signer: {error:#}");
        ExitCode::FAILURE
    })
}

fn run(arguments: Arguments) -> Result<ExitCode> {
    engine::enter()?;
    match arguments.command {
        Some(Command::Engine) => {
            println!("{} with the GOST engine", openssl::version::version());
        }
        Some(Command::Refresh { config, repeat: true }) => {
            start_log();
            refresh::forever(&Settings::load(&config)?);
        }
        Some(Command::Refresh { config, repeat: false }) => {
            let settings = Settings::load(&config)?;
            let outcomes = refresh::once(&settings);
            for (address, outcome) in &outcomes {
                match outcome {
                    Ok(true) => println!("new        {address}"),
                    Ok(false) => println!("unchanged  {address}"),
                    Err(error) => println!("FAILED     {address}: {error:#}"),
                }
            }
            if outcomes.is_empty() {
                println!("{} names no address under [refresh].", config.display());
            }
            if outcomes.iter().any(|(_, outcome)| outcome.is_err()) {
                return Ok(ExitCode::FAILURE);
            }
        }
        Some(Command::Stamp { config, file, token }) => {
            let backend = Backend::load(&Settings::load(&config)?)?;
            let read = |path: PathBuf| {
                std::fs::read(&path).with_context(|| format!("cannot read {}", path.display()))
            };
            let content = file.map(read).transpose()?.unwrap_or_default();
            let token = match token {
                Some(path) => {
                    okno_signing::signature_der(&read(path)?).context("the token is not DER or PEM")?
                }
                None => backend.stamp(&content)?.context("the settings have no [time_stamps]")?,
            };
            println!("{}", backend.describe_stamp(&token, &content)?);
        }
        Some(Command::Trial { dir, revoke, list_days }) => {
            let made = trial::make(&dir)?;
            if revoke.is_some() || list_days.is_some() {
                trial::reissue_crl(&dir, revoke.as_deref(), list_days.unwrap_or(3650).into())?;
                println!("The revocation list was issued anew.");
            }
            println!(
                "A trial authority {} {}. Its signatures have no legal force.",
                if made { "was made in" } else { "is in" },
                dir.display()
            );
            println!("Serve it: okno-signer --config {}", dir.join("signer.toml").display());
        }
        Some(Command::Conform { socket, key, trial }) => {
            let findings = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?
                .block_on(conform::run(&socket, &key, trial.as_deref()));
            for (rule, outcome) in &findings {
                match outcome {
                    Ok(()) => println!("ok      {rule}"),
                    Err(error) => println!("BROKEN  {rule}: {error:#}"),
                }
            }
            let passed = findings.iter().filter(|(_, outcome)| outcome.is_ok()).count();
            println!("{passed} of {} rules are kept.", findings.len());
            if trial.is_none() {
                println!("Expired, revoked and foreign certificates were not tried: that needs --trial.");
            }
            if passed < findings.len() {
                return Ok(ExitCode::FAILURE);
            }
        }
        None if arguments.check => {
            let settings = Settings::load(&arguments.config)?;
            let backend = Backend::load(&settings)?;
            let failing = backend.failing_keys();
            anyhow::ensure!(failing.is_empty(), "{}", failing.join("; "));
            backend.problems().iter().for_each(|problem| println!("warning: {}", problem.text));
            println!("{} can be served; keys: {}.", arguments.config.display(), settings.keys.len());
        }
        None => {
            start_log();
            let settings = Settings::load(&arguments.config)?;
            if !arguments.no_refresh {
                let settings = settings.clone();
                std::thread::spawn(move || refresh::forever(&settings));
            }
            serve::serve(settings)?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn start_log() {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"));
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .with_ansi(std::io::stderr().is_terminal())
        .init();
}
