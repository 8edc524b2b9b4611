//! The command line arguments and their limits.

use clap::{Args, Parser, Subcommand, ValueEnum};
use std::{path::PathBuf, time::Duration};

/// Injects faults into Okno and reports the results.
///
/// Exit codes: 0 if every invariant held, 1 if one was violated or a run did not test what it should, 2 for a
/// usage error, 130 after a signal.
#[derive(Debug, Parser)]
#[command(name = "okno-chaos", version = okno_program::version::text(), max_term_width = 100)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Simulate whole clusters of production code in virtual time, one run per seed
    Sim(SimArgs),
    /// Run generated histories of cases, paper, privacy and offline work, and check that features are right together
    Histories(HistoryArgs),
    /// Inject faults into real processes: run one drill, several, or all
    Drill(DrillArgs),
    /// Run guarded drills against a running cluster: lose a node, or rehearse a restore or a promotion
    Live(Box<LiveArgs>),
    /// Inject one known bug (mutant) at a time and show which check catches it
    Mutants(MutantArgs),
    /// Run a test workstation or connector, which drills start, pause and kill
    #[command(hide = true)]
    Play {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        part: Vec<String>,
    },
    /// List the invariants that the simulator and the drills check
    Invariants {
        #[arg(short, long, value_enum, default_value_t = Format::Text)]
        output: Format,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    Text,
    Json,
}

#[derive(Debug, Args)]
pub struct SimArgs {
    /// Run exactly this seed
    #[arg(long, group = "one", conflicts_with_all = ["seeds", "for_time", "from"])]
    pub seed: Option<u64>,
    /// Number of seeds to run; with --for, the minimum number
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    pub seeds: u64,
    /// The first seed (default: derived from the current time)
    #[arg(long)]
    pub from: Option<u64>,
    /// Keep running for this long, e.g. 300s
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    pub for_time: Option<Duration>,
    /// Repeat a run as printed by a failure, e.g. 'seed=7 steps=900 kinds=loss,crash'
    #[arg(long, group = "one", value_name = "LINE", conflicts_with_all = ["seed", "seeds", "for_time", "from"])]
    pub run: Option<String>,
    /// Kinds of fault to enable: `all`, `none`, or comma-separated names
    #[arg(long, value_name = "KINDS")]
    pub kinds: Option<String>,
    /// Give every run an office that loses its link (default: one run in sixteen)
    #[arg(long)]
    pub office: bool,
    /// Number of steps in a run before faults stop
    #[arg(long, default_value_t = okno_sim::config::STEPS, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pub steps: u64,
    /// Number of threads (default: one per core); each seed runs on one thread
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub threads: Option<u16>,
    /// Print the trace of the run given by --seed or --run
    #[arg(long, requires = "one")]
    pub trace: bool,
    /// Run every seed twice and compare the trace hashes
    #[arg(long)]
    pub twice: bool,
    /// Do not search for a smaller run with the same failure
    #[arg(long)]
    pub no_minimise: bool,
    #[arg(short, long, value_enum, default_value_t = Format::Text)]
    pub output: Format,
}

#[derive(Debug, Args)]
pub struct DrillArgs {
    /// Drill names, `all` to run every drill, or `list` to list them
    #[arg(required = true)]
    pub names: Vec<String>,
    /// Write report.html and report.json to this directory
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
    /// Seed for the drills' random choices (default: derived from the current time)
    #[arg(long)]
    pub seed: Option<u64>,
    /// Length of the outage in power loss drills
    #[arg(long, value_name = "TIME", default_value = "15m", value_parser = duration)]
    pub wait: Duration,
    /// Directory of `okno`, `oknoctl` and `okno-faulty` (default: next to this program)
    #[arg(long, value_name = "DIR", env = "OKNO_BIN_DIR")]
    pub bin_dir: Option<PathBuf>,
    /// Number of times to run each drill
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=100))]
    pub times: u32,
    /// Omit drills that need root instead of reporting them as skipped
    #[arg(long)]
    pub without_root: bool,
    #[arg(short, long, value_enum, default_value_t = Format::Text)]
    pub output: Format,
}

#[derive(Debug, Args)]
pub struct LiveArgs {
    /// Drill names, or `list` to list them; the series stops at the first drill that does not pass
    #[arg(required = true, value_name = "NAME")]
    pub names: Vec<String>,
    /// The context file that oknoctl uses for this cluster
    #[arg(long, value_name = "FILE")]
    pub context: Option<PathBuf>,
    /// Confirm with the cluster's name instead of typing it at the prompt
    #[arg(long, value_name = "CLUSTER")]
    pub yes: Option<String>,
    /// Only run the checks and show the commands
    #[arg(long)]
    pub dry_run: bool,
    /// Write summary.ru.html and summary.en.html for management, report.html and report.json to this directory
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
    #[arg(short, long, value_enum, default_value_t = Format::Text)]
    pub output: Format,
    /// How long a fault lasts, and how long a rehearsal measures the backup's lag
    #[arg(long, value_name = "TIME", default_value = "20s", value_parser = minutes)]
    pub hold: Duration,
    /// Cause faults through ssh and systemd on the hosts of this inventory.json from `oknoctl deploy render`
    #[arg(long, value_name = "FILE", conflicts_with_all = ["stop_command", "start_command"], help_heading = FAULTS)]
    pub inventory: Option<PathBuf>,
    /// Command that runs ssh for --inventory, e.g. 'ssh -i drill.key'
    #[arg(long, value_name = "COMMAND", default_value = "ssh", help_heading = FAULTS)]
    pub ssh: String,
    /// Your own command that causes the fault; run through `sh -c` with the node's id in $OKNO_NODE, its host in
    /// $DRILL_HOST, and stop, kill, pause or isolate in $DRILL_FAULT
    #[arg(long, visible_alias = "fault-command", value_name = "COMMAND", help_heading = FAULTS)]
    pub stop_command: Option<String>,
    /// Your own command that undoes the fault; run like --stop-command, also if that failed
    #[arg(long, visible_alias = "undo-command", value_name = "COMMAND", help_heading = FAULTS)]
    pub start_command: Option<String>,
    /// The follower to use (default: the one that writes the archive, or else the one with the highest id)
    #[arg(long, value_name = "ID", help_heading = FAULTS)]
    pub node: Option<u64>,
    /// How long a fault may take to show after its command
    #[arg(long, value_name = "TIME", default_value = "2m", value_parser = minutes, help_heading = FAULTS)]
    pub verify_within: Duration,
    /// Longest allowed wait for the service; a longer one ends the fault at once and fails the drill
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = minutes, help_heading = FAULTS)]
    pub max_downtime: Duration,
    /// Directory or bucket URL of the backup target, which is only read; without it, a fault's drill asks a node for the listing
    #[arg(long, value_name = "DIR|URL")]
    pub target: Option<PathBuf>,
    /// Directory for a temporary copy of the data; it needs twice the size of a backup
    #[arg(long, value_name = "DIR", help_heading = REHEARSALS)]
    pub spare: Option<PathBuf>,
    /// File with the secret key of encrypted backups
    #[arg(long, value_name = "FILE", help_heading = REHEARSALS)]
    pub identity: Option<PathBuf>,
    /// Largest allowed lag of the backup
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = minutes)]
    pub max_rpo: Duration,
    /// Let `restore` write its receipt to the target, as `oknoctl backup rehearse` does
    #[arg(long, help_heading = REHEARSALS)]
    pub record: bool,
    /// Longest allowed recovery (default: 4h for a restore, 2m for a promotion)
    #[arg(long, value_name = "TIME", value_parser = duration, help_heading = REHEARSALS)]
    pub max_rto: Option<Duration>,
    /// The nodes' setting standby.lease, which is added to the RTO of a promotion
    #[arg(long, value_name = "TIME", default_value = "45s", value_parser = minutes, help_heading = REHEARSALS)]
    pub standby_lease: Duration,
    /// Directory of `okno` and `oknoctl` (default: next to this program)
    #[arg(long, value_name = "DIR", env = "OKNO_BIN_DIR")]
    pub bin_dir: Option<PathBuf>,
    /// For a bucket: the --bucket-… options of oknoctl
    #[arg(last = true, value_name = "BUCKET OPTIONS", help_heading = REHEARSALS)]
    pub bucket: Vec<String>,
}

const FAULTS: &str = "Faults";
const REHEARSALS: &str = "Rehearsals";

#[derive(Debug, Args)]
pub struct MutantArgs {
    /// The mutants to test (default: all)
    pub names: Vec<String>,
    /// Number of seeds within which each mutant must be caught
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    pub seeds: u64,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    pub from: u64,
    /// For mutants that skip an fsync, also run a power loss drill with and without the mutant
    #[arg(long)]
    pub drills: bool,
    /// Directory of `okno` and `okno-faulty` (default: next to this program)
    #[arg(long, value_name = "DIR", env = "OKNO_BIN_DIR")]
    pub bin_dir: Option<PathBuf>,
    #[arg(short, long, value_enum, default_value_t = Format::Text)]
    pub output: Format,
}

fn duration(text: &str) -> Result<Duration, String> {
    humantime::parse_duration(text).map_err(|error| error.to_string())
}

/// Parses a time of a live drill. The limit keeps the drill within the canary records of one run.
fn minutes(text: &str) -> Result<Duration, String> {
    let time = duration(text)?;
    if time > Duration::from_secs(300) { Err("expected at most 5m".to_owned()) } else { Ok(time) }
}

#[derive(Debug, Args)]
pub struct HistoryArgs {
    /// Run exactly this seed, and print its script
    #[arg(long, conflicts_with_all = ["seeds", "from"])]
    pub seed: Option<u64>,
    /// Run a script, as a failure or --seed prints it
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seed", "seeds", "from"])]
    pub script: Option<PathBuf>,
    /// Number of seeds to run; from 1000 on, a gap in the coverage is a failure
    #[arg(long, default_value_t = 2_000, value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    pub seeds: u64,
    /// The first seed (default: derived from the current time)
    #[arg(long, value_parser = clap::value_parser!(u64).range(..u64::MAX / 2))]
    pub from: Option<u64>,
    /// Number of threads (default: one per core)
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub threads: Option<u16>,
    /// Number of seeds to shrink and print for each violated clause
    #[arg(long, default_value_t = 1)]
    pub examples: usize,
}
