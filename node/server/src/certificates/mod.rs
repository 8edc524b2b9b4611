//! `okno certificates`: certificate authorities for a region that has none. The commands work on local files
//! and need no running node. The manual is `docs/operator/certificates.md`.

pub mod listeners;

use anyhow::{Result, bail};
use clap::{Args, Subcommand};
use okno_ops::certificates::{AUTHORITY_VALIDITY, Folder};
use okno_pki::format_time;
use std::{path::PathBuf, time::Duration};

const DEPLOY_LISTS_HINT: &str = "take them to the nodes: they count on each node that has them (clients.tls.revocation_lists, \
                         peers.tls.revocation_lists)";

#[derive(Debug, Args)]
pub struct CertificatesArgs {
    /// Directory that stores the authorities' keys and all issued certificates
    #[arg(long, global = true, value_name = "DIR", default_value = "okno-certificates")]
    dir: PathBuf,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create the directory with two authorities, one for clients and one for nodes
    Init {
        /// The cluster's name, as `cluster.name` in the settings
        #[arg(long, value_name = "NAME")]
        cluster: String,
    },
    /// Issue a node's two certificates, one for its clients and one for the other nodes
    Node {
        /// The node's id
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        id: u64,
        /// Host names and addresses that clients use to reach the node
        #[arg(required = true, value_name = "HOST")]
        hosts: Vec<String>,
        #[command(flatten)]
        valid: ValidityArgs,
    },
    /// Issue client certificates to people, devices or programs
    Caller {
        /// Kind and id, e.g. kiosk/k1 or operator/lipova
        #[arg(required = true, value_name = "KIND/ID")]
        callers: Vec<String>,
        #[command(flatten)]
        valid: ValidityArgs,
    },
    /// Issue new certificates and keys to existing holders; the old certificates stay valid until they expire
    Renew {
        /// Kind and id, e.g. kiosk/k1, or peer/1 for a node
        #[arg(required_unless_present = "ending", value_name = "KIND/ID")]
        holders: Vec<String>,
        /// Renew every holder whose latest certificate expires within this time, e.g. 30d
        #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration)]
        ending: Option<Duration>,
        #[command(flatten)]
        valid: ValidityArgs,
    },
    /// Revoke all certificates of a holder, and write new revocation lists
    Revoke {
        /// Kind and id, e.g. kiosk/k1, or peer/1 for a node
        #[arg(required = true, value_name = "KIND/ID")]
        holders: Vec<String>,
        /// Revoke only the certificate with this serial number, as shown by `okno certificates list`
        #[arg(long, value_name = "HEX")]
        serial: Option<String>,
        #[command(flatten)]
        current: ListValidityArgs,
    },
    /// Write new revocation lists; do this well before the current ones expire
    Lists(ListValidityArgs),
    /// List all issued certificates
    List,
}

#[derive(Debug, Clone, Copy, Args)]
struct ValidityArgs {
    /// Validity period of the new certificates
    #[arg(long, value_name = "TIME", default_value = "365d", value_parser = parse_validity)]
    valid: Duration,
}

#[derive(Debug, Clone, Copy, Args)]
struct ListValidityArgs {
    /// Validity period of the revocation lists; once they expire, nodes refuse all new connections
    #[arg(long, value_name = "TIME", default_value = "60d", value_parser = parse_validity)]
    current: Duration,
}

/// Parses a validity period, which must be between one hour and the lifetime of an authority.
fn parse_validity(text: &str) -> Result<Duration, String> {
    let time = humantime::parse_duration(text).map_err(|error| error.to_string())?;
    let bounds = Duration::from_secs(3_600)..=AUTHORITY_VALIDITY;
    if bounds.contains(&time) { Ok(time) } else { Err("expected 1h to 10y".to_owned()) }
}

pub fn run(arguments: &CertificatesArgs) -> Result<()> {
    let dir = &arguments.dir;
    let print_paths = |paths: Vec<PathBuf>| paths.iter().for_each(|path| println!("{}", path.display()));
    match &arguments.command {
        Command::Init { cluster } => {
            Folder::create(dir, cluster)?;
            println!("{}: keep it off the nodes; whoever has it can be anybody", dir.display());
        }
        Command::Node { id, hosts, valid } => {
            print_paths(vec![Folder::open(dir)?.node(*id, hosts, valid.valid)?]);
        }
        Command::Caller { callers, valid } => {
            let mut folder = Folder::open(dir)?;
            for caller in callers {
                print_paths(vec![folder.caller(caller, valid.valid)?]);
            }
        }
        Command::Renew { holders, ending, valid } => {
            let mut folder = Folder::open(dir)?;
            let mut holders = holders.clone();
            holders.extend(ending.iter().flat_map(|within| folder.expiring(*within)));
            holders.sort();
            holders.dedup();
            for holder in &holders {
                print_paths(vec![folder.renew(holder, valid.valid)?]);
            }
        }
        Command::Revoke { holders, serial, current } => {
            if serial.is_some() && holders.len() > 1 {
                bail!("--serial goes with one holder");
            }
            let mut folder = Folder::open(dir)?;
            let counts = folder.revoke_all(holders, serial.as_deref());
            // An earlier command may have been interrupted before it wrote the lists.
            if folder.has_unpublished() {
                let paths = folder.write_lists(current.current)?;
                holders
                    .iter()
                    .zip(counts.iter().flatten())
                    .for_each(|(holder, count)| println!("{holder}: {count} revoked"));
                print_paths(paths);
                println!("{DEPLOY_LISTS_HINT}");
            }
            counts.map_err(|error| anyhow::anyhow!("{error:#}; this command has revoked nothing"))?;
        }
        Command::Lists(current) => {
            print_paths(Folder::open(dir)?.write_lists(current.current)?);
            println!("{DEPLOY_LISTS_HINT}");
        }
        Command::List => {
            for entry in Folder::open(dir)?.issued() {
                let revoked =
                    entry.revoked.map(|at| format!(", revoked on {}", format_time(at))).unwrap_or_default();
                let (serial, ends) = (hex::encode_upper(&entry.serial), format_time(entry.ends));
                println!("{} {serial} for {}, ends on {ends}{revoked}", entry.holder, entry.authority.name());
            }
        }
    }
    Ok(())
}
