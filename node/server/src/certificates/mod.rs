//! `okno certificates`: authorities for a region that has none, and what they issue. No node is asked and none need run;
//! `docs/operator/certificates.md` is the manual.

pub mod listeners;

mod folder;

use self::folder::Folder;
use anyhow::{Result, bail};
use clap::{Args, Subcommand};
use okno_pki::moment;
use std::{path::PathBuf, time::Duration};

const TAKE_THEM: &str = "take them to the nodes: they count on each node that has them (clients.tls.revocation_lists, \
                         peers.tls.revocation_lists)";

#[derive(Debug, Args)]
pub struct CertificatesArgs {
    /// Folder that keeps the authorities' keys and everything that was issued
    #[arg(long, global = true, value_name = "DIR", default_value = "okno-certificates")]
    dir: PathBuf,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Make the folder with two authorities, one for clients and one for nodes
    Init {
        /// The cluster's name, as `cluster.name` in the settings
        #[arg(long, value_name = "NAME")]
        cluster: String,
    },
    /// Issue a node's certificates, for clients and for the other nodes
    Node {
        /// The node's id
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        id: u64,
        /// Names and addresses by which clients dial it
        #[arg(required = true, value_name = "HOST")]
        hosts: Vec<String>,
        #[command(flatten)]
        valid: Valid,
    },
    /// Issue certificates to callers
    Caller {
        /// Kind and id, e.g. kiosk/k1 or operator/lipova
        #[arg(required = true, value_name = "KIND/ID")]
        callers: Vec<String>,
        #[command(flatten)]
        valid: Valid,
    },
    /// Issue new certificates, with new keys, to those who have one; the old ones count until they end
    Renew {
        /// Kind and id; of a node peer/1
        #[arg(required_unless_present = "ending", value_name = "KIND/ID")]
        holders: Vec<String>,
        /// Everybody whose latest certificate ends within this time, e.g. 30d
        #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration)]
        ending: Option<Duration>,
        #[command(flatten)]
        valid: Valid,
    },
    /// Revoke all certificates of somebody, and write new revocation lists
    Revoke {
        /// Kind and id; of a node peer/1
        #[arg(required = true, value_name = "KIND/ID")]
        holders: Vec<String>,
        /// Only the one with this serial number, as `okno certificates list` shows it
        #[arg(long, value_name = "HEX")]
        serial: Option<String>,
        #[command(flatten)]
        current: Current,
    },
    /// Write new revocation lists; do it long before the last ones end
    Lists(Current),
    /// Show what was issued
    List,
}

#[derive(Debug, Clone, Copy, Args)]
struct Valid {
    /// How long they are valid
    #[arg(long, value_name = "TIME", default_value = "365d", value_parser = lasting)]
    valid: Duration,
}

#[derive(Debug, Clone, Copy, Args)]
struct Current {
    /// How long the lists are current: once they are over, nodes let nobody in
    #[arg(long, value_name = "TIME", default_value = "60d", value_parser = lasting)]
    current: Duration,
}

/// Between an hour and as long as an authority lasts.
fn lasting(text: &str) -> Result<Duration, String> {
    let time = humantime::parse_duration(text).map_err(|error| error.to_string())?;
    let bounds = Duration::from_secs(3_600)..=folder::AUTHORITY_VALID;
    if bounds.contains(&time) { Ok(time) } else { Err("expected 1h to 10y".to_owned()) }
}

pub fn run(arguments: &CertificatesArgs) -> Result<()> {
    let dir = &arguments.dir;
    let told = |paths: Vec<PathBuf>| paths.iter().for_each(|path| println!("{}", path.display()));
    match &arguments.command {
        Command::Init { cluster } => {
            Folder::create(dir, cluster)?;
            println!("{}: keep it off the nodes; whoever has it can be anybody", dir.display());
        }
        Command::Node { id, hosts, valid } => {
            told(vec![Folder::open(dir)?.node(*id, hosts, valid.valid)?]);
        }
        Command::Caller { callers, valid } => {
            let mut folder = Folder::open(dir)?;
            for caller in callers {
                told(vec![folder.caller(caller, valid.valid)?]);
            }
        }
        Command::Renew { holders, ending, valid } => {
            let mut folder = Folder::open(dir)?;
            let mut holders = holders.clone();
            holders.extend(ending.iter().flat_map(|within| folder.ending(*within)));
            holders.sort();
            holders.dedup();
            for holder in &holders {
                told(vec![folder.renew(holder, valid.valid)?]);
            }
        }
        Command::Revoke { holders, serial, current } => {
            if serial.is_some() && holders.len() > 1 {
                bail!("--serial goes with one holder");
            }
            let mut folder = Folder::open(dir)?;
            for holder in holders {
                let count = folder.revoke(holder, serial.as_deref())?;
                println!("{holder}: {count} revoked");
            }
            told(folder.write_lists(current.current)?);
            println!("{TAKE_THEM}");
        }
        Command::Lists(current) => {
            told(Folder::open(dir)?.write_lists(current.current)?);
            println!("{TAKE_THEM}");
        }
        Command::List => {
            for one in Folder::open(dir)?.issued() {
                let revoked =
                    one.revoked.map(|at| format!(", revoked on {}", moment(at))).unwrap_or_default();
                let (serial, ends) = (hex::encode_upper(&one.serial), moment(one.ends));
                println!("{} {serial} for {}, ends on {ends}{revoked}", one.holder, one.authority.name());
            }
        }
    }
    Ok(())
}
