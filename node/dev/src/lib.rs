//! `okno dev` runs a demo cluster of real processes on the local host. It narrates a visitor's case (the
//! "story") while background clients write and the leader is killed. It then verifies that every node has
//! every acknowledged write. `scenario` holds the overall sequence.
//!
//! A new cluster gets four weeks of history before its nodes start (`past`). From then on, the demo uses only the public
//! API, like any other client. Its only other intervention is SIGKILL.

mod application;
mod certificates;
mod channel;
mod client;
mod cluster;
mod colleagues;
mod demo;
mod entrance;
mod fixtures;
mod hall;
mod hours;
mod ledger;
mod mail;
mod office;
mod past;
mod ports;
mod prepare;
mod prints;
mod processes;
mod residents;
mod samples;
mod scanner;
mod scenario;
mod smev;
mod story;
mod summary;
mod terminal;
mod verify;
mod workstation;
mod writers;

pub use fixtures::CLUSTER;

use crate::terminal::{Terminal, tr};
use anyhow::{Context, Result, bail};
use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

/// The allowed cluster sizes. Fewer than three nodes tolerate no failure, and more than seven are impractical
/// on one host.
const NODES: std::ops::RangeInclusive<u64> = 1..=7;

/// Runs a development cluster on this machine and shows that it survives the loss of its leader.
#[derive(Debug, Clone, clap::Args)]
pub struct DevArgs {
    /// Run the demo once, verify the data, stop the cluster and exit.
    #[arg(long)]
    pub once: bool,
    /// The directory for certificates, settings, data and logs; temporary by default. If it already holds a
    /// development cluster, that cluster is started again with its data, and the story is played again.
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Number of nodes.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=7))]
    pub nodes: u64,
    /// Create the cluster's directory and files, but start nothing. Such a cluster gets no past.
    #[arg(long, requires = "dir", conflicts_with = "once")]
    pub prepare: bool,
    /// With --prepare, choose the nodes' ports from this range, such as 21000-21999.
    #[arg(long, value_name = "FIRST-LAST", requires = "prepare", value_parser = ports::parse_range)]
    pub ports: Option<std::ops::RangeInclusive<u16>>,
    /// Run as the demo's connector for this directory. A node of the cluster starts this mode.
    #[arg(long, requires = "dir", conflicts_with_all = ["once", "prepare"], hide = true)]
    pub connector: bool,
    /// Run only a stand-in document scanner, on this loopback port or a free one, to try the scan button.
    #[arg(long, value_name = "PORT", num_args = 0..=1, default_missing_value = "0", conflicts_with_all = ["once", "dir"])]
    pub scanner: Option<u16>,
    /// Repeat the random choices of an earlier run, using the seed that it printed.
    #[arg(long, value_name = "NUMBER")]
    pub seed: Option<u64>,
    /// The language of the output. By default, it is Russian in a Russian locale, and English otherwise.
    #[arg(long, value_name = "LANG", value_parser = ["ru", "en"])]
    pub lang: Option<String>,
    /// Tell every step, and also show a lost workstation, a repeated request and the day's reports.
    #[arg(long)]
    pub verbose: bool,
}

/// Runs `okno dev`. The exit code is 0 if every node has every acknowledged write exactly once, and 1 if not
/// or if the cluster could not run. Call it on the main thread, outside any runtime, because child processes
/// die with the thread that spawned them.
pub fn run(arguments: &DevArgs) -> ExitCode {
    let terminal = Terminal::new(arguments.lang.as_deref(), arguments.verbose);
    let outcome = (|| {
        if !NODES.contains(&arguments.nodes) {
            bail!("--nodes must be between {} and {}", NODES.start(), NODES.end());
        }
        if arguments.prepare {
            let directory = arguments.dir.as_deref().context("--prepare needs --dir")?;
            prepare::prepare(directory, arguments.nodes, arguments.ports.clone())?.write()?;
            println!("{}", prepare::DevFile::path(directory).display());
            return Ok(());
        }
        if let Some(port) = arguments.scanner {
            return runtime()?.block_on(scanner::run(port, &terminal));
        }
        if arguments.connector {
            let directory = arguments.dir.as_deref().context("--connector needs --dir")?;
            return runtime()?.block_on(channel::run_connector(directory));
        }
        let (directory, temporary) = match &arguments.dir {
            Some(directory) => (directory.clone(), false),
            None => (temporary_directory()?, true),
        };
        let (runtime, is_reused) = (runtime()?, prepare::is_prepared(&directory));
        if is_reused {
            expect_stopped(&directory, &terminal)?;
        }
        let outcome = runtime.block_on(scenario::run(arguments, &directory, &terminal));
        // Background tasks must not outlive the child processes that they call.
        runtime.shutdown_background();
        if is_reused && outcome.is_err() {
            terminal.plain(&tr!(
                terminal,
                "Демонстрации нужны её исходные услуги, соглашения и допуски. Если вы их изменили, укажите новый --dir",
                "The demo needs its own services, agreements and grants. If you have changed them, give a new --dir"
            ));
        }
        if temporary {
            match &outcome {
                Ok(()) => remove(&directory, &terminal),
                Err(_) => {
                    let directory = directory.display();
                    terminal.plain(&tr!(
                        terminal,
                        "Журналы и данные узлов оставлены в {directory}",
                        "The nodes' logs and data stay in {directory}"
                    ));
                }
            }
        }
        outcome
    })();
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("okno dev: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Refuses a cluster whose ports are taken. If its nodes run already, the scenario would change their data.
fn expect_stopped(directory: &Path, terminal: &Terminal) -> Result<()> {
    for node in prepare::DevFile::read(directory)?.nodes {
        let (address, directory) = (node.clients, directory.display());
        std::net::TcpListener::bind(address).with_context(|| {
            tr!(
                terminal,
                "Кластер в {directory} уже работает, или адрес {address} занят другой программой. Остановите их или укажите другой --dir",
                "The cluster in {directory} runs already, or another program has {address}. Stop it, or give another --dir"
            )
        })?;
    }
    Ok(())
}

fn runtime() -> Result<tokio::runtime::Runtime> {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    builder.enable_all().build().context("starting the runtime of okno dev")
}

fn temporary_directory() -> Result<PathBuf> {
    let name = format!("okno-dev-{}", uuid::Uuid::new_v4().simple());
    Ok(std::env::temp_dir().join(name))
}

/// Removes the temporary directory. The printed sheets that `--verbose` has named are moved out of it first.
fn remove(directory: &Path, terminal: &Terminal) {
    for file in ["application.html", "receipt.html"] {
        let kept = directory.with_extension(file);
        if terminal.verbose && std::fs::rename(directory.join(file), &kept).is_ok() {
            let kept = kept.display();
            terminal.plain(&tr!(
                terminal,
                "Напечатанный лист остался в {kept}",
                "A printed sheet stays in {kept}"
            ));
        }
    }
    if let Err(error) = std::fs::remove_dir_all(directory) {
        let directory = directory.display();
        terminal.plain(&tr!(
            terminal,
            "Не удалось удалить {directory}: {error}",
            "{directory} cannot be removed: {error}"
        ));
    }
}
