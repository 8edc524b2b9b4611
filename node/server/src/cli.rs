//! The command line of `okno`. Exit codes: 0 done, 1 refused or an invariant broken, 2 usage.

use crate::{
    certificates, data,
    moves::{self, Move},
    settings::{SETTINGS_PATH, Settings},
    verify,
};
use clap::{Args, CommandFactory, Parser, Subcommand};
use okno_infra::{chain, settings::Override};
use okno_program::man_pages;
use okno_proto::address::Address;
use okno_scans::{SUBCOMMAND as SCAN_WORKER, serve as scan_worker};
use okno_storage::identity::{IdentityRecord, Member};
use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};
use uuid::Uuid;

const REFUSED: u8 = 1;
const USAGE: u8 = 2;

#[derive(Debug, Parser)]
#[command(name = "okno", version = okno_program::version::text(), about = "A node of a cluster that runs a region's public service centres")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Make a node, once, in an empty directory.
    Init(InitArgs),
    /// Tell a stopped node at which addresses the members are from now on. For when so many have moved that there is no leader;
    /// run it on every node. With a leader: `oknoctl member move`.
    Move(MoveArgs),
    /// Run the node.
    Serve(SettingsArgs),
    /// Check the settings and the files they name, and print what is in effect.
    CheckConfig(SettingsArgs),
    /// Check the data of a stopped node: identity, log, hash chain, digest of all rows.
    Verify(VerifyArgs),
    /// Certificates for a region without an authority of its own: make, renew and revoke them
    Certificates(certificates::CertificatesArgs),
    /// Run a cluster on this machine for development, and tell a story with it.
    Dev(okno_dev::DevArgs),
    /// Write manual pages and completion scripts into a folder; for packages.
    #[command(hide = true)]
    Paper { into: PathBuf },
    /// Look into one file for the node that has started this process.
    #[command(hide = true, name = SCAN_WORKER)]
    ScanWorker,
}

/// Where settings come from; flag > environment > file > default.
#[derive(Debug, Clone, Args)]
struct SettingsArgs {
    /// Settings file.
    #[arg(long, value_name = "FILE", env = "OKNO_CONFIG", default_value = SETTINGS_PATH)]
    config: PathBuf,
    /// One setting, for example `--set node.data_dir=/data`; may be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    set: Vec<String>,
}

#[derive(Debug, Args)]
struct InitArgs {
    /// Settings file to take the directory, cluster id and node id from.
    #[arg(long, value_name = "FILE", env = "OKNO_CONFIG")]
    config: Option<PathBuf>,
    /// Data directory; empty or absent.
    #[arg(long, value_name = "DIR", required_unless_present = "config")]
    dir: Option<PathBuf>,
    /// The cluster's id, the same on all nodes.
    #[arg(long, value_name = "UUID", required_unless_present = "config")]
    cluster_id: Option<Uuid>,
    /// This node's id; never used before in this cluster.
    #[arg(long, value_name = "N", required_unless_present = "config")]
    node_id: Option<u64>,
    /// The full initial member list, the same on all nodes: `1=host:7401,2=host:7401,3=host:7401`.
    #[arg(long, value_name = "LIST")]
    members: String,
    /// Join a cluster that is there: the list is the one it began with, which does not hold this node. Then
    /// `oknoctl member add` on any member lets it in.
    #[arg(long)]
    join: bool,
}

#[derive(Debug, Args)]
struct MoveArgs {
    /// Data directory of a stopped node; otherwise the settings file's.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// The members with their addresses from now on, the same on all nodes: `1=new1:7401,2=new2:7401,3=new3:7401`. Those left
    /// out stay where they are.
    #[arg(long, value_name = "LIST")]
    members: String,
    #[command(flatten)]
    settings: SettingsArgs,
}

#[derive(Debug, Args)]
struct VerifyArgs {
    /// Data directory of a stopped node; otherwise the settings file's. Only with the settings, which name their key, scans and
    /// forms are read through.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Where full files of the node's security log were taken to: they are checked with those in the data directory.
    #[arg(long, value_name = "DIR")]
    security_archive: Option<PathBuf>,
    #[command(flatten)]
    settings: SettingsArgs,
}

/// Runs the command line to its exit code. Call it on the main thread, before any runtime.
pub fn run() -> ExitCode {
    let cli = Cli::parse();
    let outcome = match cli.command {
        Command::Init(arguments) => init(&arguments),
        Command::Move(arguments) => tell_moves(&arguments),
        Command::Serve(arguments) => serve(&arguments),
        Command::CheckConfig(arguments) => check_config(&arguments),
        Command::Verify(arguments) => verify(&arguments),
        Command::Certificates(arguments) => certificates::run(&arguments)
            .map_err(|error| Refusal { code: REFUSED, text: format!("{error:#}") }),
        Command::Dev(arguments) => return okno_dev::run(&arguments),
        Command::ScanWorker => return scan_worker(),
        Command::Paper { into } => {
            man_pages::write(Cli::command(), &into).map_err(|error| Refusal::of(&error))
        }
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(Refusal { code, text }) => {
            eprintln!("okno: {text}");
            ExitCode::from(code)
        }
    }
}

/// Why the command did nothing.
struct Refusal {
    code: u8,
    text: String,
}

impl Refusal {
    fn of(error: &dyn std::error::Error) -> Self {
        Self { code: REFUSED, text: chain(error) }
    }
}

fn load(arguments: &SettingsArgs) -> Result<Settings, Refusal> {
    load_from(&arguments.config, &arguments.set)
}

fn load_from(path: &Path, set: &[String]) -> Result<Settings, Refusal> {
    let usage = |error: okno_infra::settings::SettingsError| Refusal { code: USAGE, text: chain(&error) };
    let mut overrides = Override::from_environment(std::env::vars());
    for flag in set {
        overrides.push(Override::from_flag(flag).map_err(usage)?);
    }
    okno_infra::settings(Some(path), &overrides).map_err(usage)
}

fn members(list: &str) -> Result<Vec<Member>, Refusal> {
    let usage = |detail| Refusal { code: USAGE, text: format!("--members: {detail}") };
    okno_ops::members::parse(list).map_err(usage)
}

fn init(arguments: &InitArgs) -> Result<(), Refusal> {
    let settings = match &arguments.config {
        Some(path) => Some(load_from(path, &[])?),
        None => None,
    };
    let missing =
        |what: &str| Refusal { code: USAGE, text: format!("{what} is neither given nor in the settings") };
    let from_settings = settings.as_ref();
    let plan = data::InitPlan {
        directory: arguments
            .dir
            .clone()
            .or_else(|| from_settings.map(|settings| settings.node.data_dir.clone()))
            .ok_or_else(|| missing("--dir"))?,
        cluster: arguments
            .cluster_id
            .or_else(|| from_settings.and_then(|settings| settings.cluster.id))
            .ok_or_else(|| missing("--cluster-id"))?,
        node_id: arguments
            .node_id
            .or_else(|| from_settings.map(|settings| settings.node.id))
            .ok_or_else(|| missing("--node-id"))?,
        members: members(&arguments.members)?,
        join: arguments.join,
    };
    let made = data::init(&plan).map_err(|error| Refusal::of(&error))?;
    println!(
        "node {} of cluster {} made in {}, incarnation {}",
        made.node_id,
        made.cluster,
        plan.directory.display(),
        made.incarnation
    );
    if let Some(doubt) = from_settings.and_then(|settings| other_port(&made, settings.peers.listen.port())) {
        eprintln!("okno: {doubt}");
    }
    Ok(())
}

/// The members are told another port than the node listens on for them. That is right only behind something that maps ports.
fn other_port(made: &IdentityRecord, listens: u16) -> Option<String> {
    let own = made.members.iter().find(|member| member.node_id == made.node_id)?;
    let told: Address = own.peer_address.parse().ok()?;
    (told.port() != listens).then(|| {
        format!(
            "ATTENTION: the members look for this node at {told}, and the settings let it listen for them on port \
             {listens} (peers.listen)"
        )
    })
}

fn tell_moves(arguments: &MoveArgs) -> Result<(), Refusal> {
    let members = members(&arguments.members)?;
    let directory = directory(arguments.dir.as_ref(), &arguments.settings)?;
    let moves = moves::tell(&directory, &members).map_err(|error| Refusal::of(&error))?;
    for Move { node_id, from, to } in &moves {
        println!("node {node_id} is at {to} from now on (it was at {from})");
    }
    println!(
        "{}",
        match moves.as_slice() {
            [] => "the members are there already, as far as this node knows: nothing is to be told",
            _ => "tell every other member the same, then start them: the next leader tells the cluster",
        }
    );
    Ok(())
}

/// The data directory named, or that of the settings.
fn directory(named: Option<&PathBuf>, settings: &SettingsArgs) -> Result<PathBuf, Refusal> {
    match named {
        Some(directory) => Ok(directory.clone()),
        None => Ok(load(settings)?.node.data_dir),
    }
}

fn serve(arguments: &SettingsArgs) -> Result<(), Refusal> {
    let settings = load(arguments)?;
    crate::node::run(settings).map_err(|error| Refusal { code: REFUSED, text: format!("{error:#}") })
}

fn check_config(arguments: &SettingsArgs) -> Result<(), Refusal> {
    let settings = load(arguments)?;
    let (faults, others): (Vec<_>, Vec<_>) =
        crate::node::check_files(&settings).into_iter().partition(|finding| finding.fault);
    for finding in others {
        eprintln!("okno: warning: {finding}");
    }
    if faults.is_empty() {
        print!("{}", settings.to_toml());
        return Ok(());
    }
    let faults: Vec<String> = faults.into_iter().map(|finding| finding.text).collect();
    Err(Refusal { code: REFUSED, text: faults.join("\nokno: ") })
}

fn verify(arguments: &VerifyArgs) -> Result<(), Refusal> {
    let mut archive = arguments.security_archive.clone();
    let mut key = None;
    let directory = match &arguments.dir {
        Some(directory) => directory.clone(),
        None => {
            let settings = load(&arguments.settings)?;
            key = Some(settings::key_path(&settings));
            // Nothing may have gone there yet.
            let usual = settings.security.archive_of(settings.node.id).filter(|folder| folder.is_dir());
            archive = archive.or(usual);
            settings.node.data_dir
        }
    };
    let report = verify::verify(&directory, archive.as_deref(), key.as_deref())
        .map_err(|error| Refusal::of(&error))?;
    let text = serde_json::to_string_pretty(&report).map_err(|error| Refusal::of(&error))?;
    println!("{text}");
    for doubt in &report.doubts {
        eprintln!("okno: {doubt}");
    }
    if report.faults.is_empty() {
        return Ok(());
    }
    Err(Refusal { code: REFUSED, text: report.faults.join("; ") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_line_is_well_formed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn a_port_that_nobody_listens_on_is_told() {
        let members = okno_ops::members::parse("1=a:7400,2=b:7401").expect("a list");
        let made = |id| IdentityRecord::new(Uuid::nil(), id, Uuid::nil(), members.clone());
        let doubt = other_port(&made(1), 7401).expect("the clients' port");
        assert!(doubt.contains("a:7400") && doubt.contains("7401"), "{doubt}");
        assert_eq!((other_port(&made(2), 7401), other_port(&made(3), 7401)), (None, None));
    }

    #[test]
    fn init_needs_a_directory_and_ids_or_a_file() {
        let parse = |arguments: &[&str]| Cli::try_parse_from([&["okno", "init"], arguments].concat());
        assert!(parse(&["--members", "1=a:1"]).is_err());
        assert!(parse(&["--config", "f", "--members", "1=a:1"]).is_ok());
        let id = "0190b5f0-0000-7000-8000-000000000001";
        assert!(parse(&["--dir", "d", "--cluster-id", id, "--node-id", "1", "--members", "1=a:1"]).is_ok());
        assert!(
            parse(&["--dir", "d", "--cluster-id", id, "--node-id", "1"]).is_err(),
            "members are required"
        );
    }
}
