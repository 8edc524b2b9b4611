//! The command line of `okno`. The exit code is 0 for success, 1 for a refusal or a broken invariant, and 2
//! for wrong usage.

use crate::{
    certificates, data,
    moves::{self, Move},
    settings::{SETTINGS_PATH, Settings},
    verify,
};
use clap::{Args, CommandFactory, Parser, Subcommand};
use okno_infra::security_log::{Action, Event, SecurityLog};
use okno_infra::{error_chain, settings::Override};
use okno_ops::backup::fork::Fork;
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
    /// Initialise a new node in an empty data directory. Run it once per node.
    Init(InitArgs),
    /// Give a stopped node the members' new addresses. Run it on every node when so many have moved that
    /// there is no leader. If there is a leader, use `oknoctl member move`.
    Move(MoveArgs),
    /// Let a stopped node serve again that has closed with HISTORY_FORKED, because a clone wrote to its backup target. The
    /// security log records this. The node closes again if the target still holds the other history.
    Reopen(SettingsArgs),
    /// Run the node, or follow the primary if the host belongs to a standby site.
    Serve(SettingsArgs),
    /// Check the settings and the files they name, and print the effective settings.
    CheckConfig(SettingsArgs),
    /// Verify a stopped node's data: its identity, log, hash chain and the digest of all rows.
    Verify(VerifyArgs),
    /// Issue, renew and revoke certificates, for a region that has no certificate authority
    Certificates(certificates::CertificatesArgs),
    /// Run a development cluster on this host, and play a demo scenario on it.
    Dev(okno_dev::DevArgs),
    /// Write man pages and shell completion scripts into a directory, for packaging.
    #[command(hide = true)]
    Paper { into: PathBuf },
    /// Process one scanned file on behalf of the node that started this process.
    #[command(hide = true, name = SCAN_WORKER)]
    ScanWorker,
}

/// The sources of settings. Flags override environment variables, which override the file, which overrides
/// the defaults.
#[derive(Debug, Clone, Args)]
struct SettingsArgs {
    /// Settings file.
    #[arg(long, value_name = "FILE", env = "OKNO_CONFIG", default_value = SETTINGS_PATH)]
    config: PathBuf,
    /// Override one setting, for example `--set node.data_dir=/data`. May be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    set: Vec<String>,
}

#[derive(Debug, Args)]
struct InitArgs {
    /// Settings file that provides the data directory, cluster id and node id.
    #[arg(long, value_name = "FILE", env = "OKNO_CONFIG")]
    config: Option<PathBuf>,
    /// Data directory. It must be empty or not exist.
    #[arg(long, value_name = "DIR", required_unless_present = "config")]
    dir: Option<PathBuf>,
    /// The cluster's id, the same on all nodes.
    #[arg(long, value_name = "UUID", required_unless_present = "config")]
    cluster_id: Option<Uuid>,
    /// This node's id. It must never have been used in this cluster.
    #[arg(long, value_name = "N", required_unless_present = "config")]
    node_id: Option<u64>,
    /// The full initial member list, the same on all nodes: `1=host:7401,2=host:7401,3=host:7401`.
    #[arg(long, value_name = "LIST")]
    members: String,
    /// Join an existing cluster. `--members` must be the cluster's initial member list, which does not
    /// include this node. Afterwards, run `oknoctl member add` against any member.
    #[arg(long)]
    join: bool,
}

#[derive(Debug, Args)]
struct MoveArgs {
    /// Data directory of a stopped node. Defaults to the one in the settings.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// The members' new addresses, the same on all nodes: `1=new1:7401,2=new2:7401,3=new3:7401`. Members that
    /// are not listed retain their addresses.
    #[arg(long, value_name = "LIST")]
    members: String,
    #[command(flatten)]
    settings: SettingsArgs,
}

#[derive(Debug, Args)]
struct VerifyArgs {
    /// Data directory of a stopped node. Defaults to the one in the settings. With this flag the contents of
    /// scans and forms are not verified, because only the settings name their encryption key.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Directory with the node's archived security log files. They are verified together with those in the
    /// data directory.
    #[arg(long, value_name = "DIR")]
    security_archive: Option<PathBuf>,
    #[command(flatten)]
    settings: SettingsArgs,
}

/// Parses the command line, runs the command and returns its exit code. Call it on the main thread, before
/// any tokio runtime is started.
pub fn run() -> ExitCode {
    let cli = Cli::parse();
    let outcome = match cli.command {
        Command::Init(arguments) => init(&arguments),
        Command::Move(arguments) => move_members(&arguments),
        Command::Reopen(arguments) => reopen(&arguments),
        Command::Serve(arguments) => serve(&arguments),
        Command::CheckConfig(arguments) => check_config(&arguments),
        Command::Verify(arguments) => verify(&arguments),
        Command::Certificates(arguments) => certificates::run(&arguments)
            .map_err(|error| CommandError { code: REFUSED, text: format!("{error:#}") }),
        Command::Dev(arguments) => return okno_dev::run(&arguments),
        Command::ScanWorker => return scan_worker(),
        Command::Paper { into } => {
            man_pages::write(Cli::command(), &into).map_err(|error| CommandError::from_error(&error))
        }
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(CommandError { code, text }) => {
            eprintln!("okno: {text}");
            ExitCode::from(code)
        }
    }
}

/// The exit code and error message of a failed command.
struct CommandError {
    code: u8,
    text: String,
}

impl CommandError {
    fn from_error(error: &dyn std::error::Error) -> Self {
        Self { code: REFUSED, text: error_chain(error) }
    }
}

fn load(arguments: &SettingsArgs) -> Result<Settings, CommandError> {
    load_from(&arguments.config, &arguments.set)
}

fn load_from(path: &Path, set: &[String]) -> Result<Settings, CommandError> {
    let usage =
        |error: okno_infra::settings::SettingsError| CommandError { code: USAGE, text: error_chain(&error) };
    let mut overrides = Override::from_environment(std::env::vars());
    for flag in set {
        overrides.push(Override::from_flag(flag).map_err(usage)?);
    }
    crate::settings::load(Some(path), &overrides).map_err(usage)
}

fn members(list: &str) -> Result<Vec<Member>, CommandError> {
    let usage = |detail| CommandError { code: USAGE, text: format!("--members: {detail}") };
    okno_ops::members::parse(list).map_err(usage)
}

fn init(arguments: &InitArgs) -> Result<(), CommandError> {
    let settings = match &arguments.config {
        Some(path) => Some(load_from(path, &[])?),
        None => None,
    };
    if settings.as_ref().is_some_and(crate::standby::is_standby) {
        let text =
            "the settings have standby.of, and a standby needs no `okno init`: just start it".to_owned();
        return Err(CommandError { code: USAGE, text });
    }
    let missing = |what: &str| CommandError {
        code: USAGE,
        text: format!("{what} is neither given nor in the settings"),
    };
    let from_settings = settings.as_ref();
    let plan = data::InitOptions {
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
    let identity = data::init(&plan).map_err(|error| CommandError::from_error(&error))?;
    println!(
        "node {} of cluster {} made in {}, incarnation {}",
        identity.node_id,
        identity.cluster,
        plan.directory.display(),
        identity.incarnation
    );
    if let Some(warning) =
        from_settings.and_then(|settings| port_mismatch(&identity, settings.peers.listen.port()))
    {
        eprintln!("okno: {warning}");
    }
    Ok(())
}

/// Returns a warning if the node's port in the member list differs from the port on which it listens for
/// peers. Such a setup works only behind a port mapping.
fn port_mismatch(identity: &IdentityRecord, listen_port: u16) -> Option<String> {
    let own = identity.members.iter().find(|member| member.node_id == identity.node_id)?;
    let advertised: Address = own.peer_address.parse().ok()?;
    (advertised.port() != listen_port).then(|| {
        format!(
            "ATTENTION: the members look for this node at {advertised}, and the settings let it listen for them on port \
             {listen_port} (peers.listen)"
        )
    })
}

fn move_members(arguments: &MoveArgs) -> Result<(), CommandError> {
    let members = members(&arguments.members)?;
    let directory = directory(arguments.dir.as_ref(), &arguments.settings)?;
    let moves = moves::store(&directory, &members).map_err(|error| CommandError::from_error(&error))?;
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

/// Returns the data directory given by `--dir`, or else the one in the settings.
fn directory(named: Option<&PathBuf>, settings: &SettingsArgs) -> Result<PathBuf, CommandError> {
    match named {
        Some(directory) => Ok(directory.clone()),
        None => Ok(load(settings)?.node.data_dir),
    }
}

fn serve(arguments: &SettingsArgs) -> Result<(), CommandError> {
    let settings = load(arguments)?;
    crate::node::run(settings).map_err(|error| CommandError { code: REFUSED, text: format!("{error:#}") })
}

fn reopen(arguments: &SettingsArgs) -> Result<(), CommandError> {
    let settings = load(arguments)?;
    let work = || -> anyhow::Result<String> {
        let (path, node) = (&settings.node.data_dir, settings.node.id);
        let data = crate::data::DataDirectory::open(path)?;
        let Some(fork) = Fork::open(path, data.identity.record().cluster)? else {
            anyhow::bail!("node {node} has not closed for a fork")
        };
        let log = SecurityLog::open(path, node, &settings.security)?;
        let subject = format!("dismissed: {}", fork.proof);
        let event = Event::new(
            Action::SettingsChanged,
            format!("node/{node}"),
            String::new(),
            "okno reopen".to_owned(),
            subject,
        );
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let is_recorded =
            log.record(event).is_ok() && runtime.block_on(log.flush(std::time::Duration::from_secs(10)));
        anyhow::ensure!(is_recorded, "the security log cannot be written");
        Fork::dismiss(path)?;
        Ok(fork.proof)
    };
    let proof = work().map_err(|error| CommandError { code: REFUSED, text: format!("{error:#}") })?;
    println!("dismissed: {proof}");
    Ok(())
}

fn check_config(arguments: &SettingsArgs) -> Result<(), CommandError> {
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
    Err(CommandError { code: REFUSED, text: faults.join("\nokno: ") })
}

fn verify(arguments: &VerifyArgs) -> Result<(), CommandError> {
    let mut archive = arguments.security_archive.clone();
    let mut key = None;
    let directory = match &arguments.dir {
        Some(directory) => directory.clone(),
        None => {
            let settings = load(&arguments.settings)?;
            key = Some(crate::settings::key_path(&settings));
            // The archive directory does not exist until the first file is archived.
            let usual = settings
                .security
                .archive_of(&settings.node.data_dir, settings.node.id)
                .filter(|folder| folder.is_dir());
            archive = archive.or(usual);
            settings.node.data_dir
        }
    };
    let report = verify::verify(&directory, archive.as_deref(), key.as_deref())
        .map_err(|error| CommandError::from_error(&error))?;
    let text = serde_json::to_string_pretty(&report).map_err(|error| CommandError::from_error(&error))?;
    println!("{text}");
    for warning in &report.doubts {
        eprintln!("okno: {warning}");
    }
    if report.faults.is_empty() {
        return Ok(());
    }
    Err(CommandError { code: REFUSED, text: report.faults.join("; ") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_line_is_well_formed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn a_port_without_a_listener_is_reported() {
        let members = okno_ops::members::parse("1=a:7400,2=b:7401").expect("a list");
        let identity = |id| IdentityRecord::new(Uuid::nil(), id, Uuid::nil(), members.clone());
        let warning = port_mismatch(&identity(1), 7401).expect("the clients' port");
        assert!(warning.contains("a:7400") && warning.contains("7401"), "{warning}");
        assert_eq!((port_mismatch(&identity(2), 7401), port_mismatch(&identity(3), 7401)), (None, None));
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
