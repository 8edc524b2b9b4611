//! `oknoctl restore`: creates the data directories of a new cluster from a backup target, without contacting
//! any node (R-R7).

use super::{
    Failure,
    backup::identities,
    output::{self, Format, key_values},
    progress::Bar,
};
use clap::Args;
use okno_ops::{
    backup::{
        format_time,
        restore::{Plan, Until, restore},
        target::Target,
    },
    members,
};
use okno_storage::level::FEATURE_LEVEL;
use serde_json::json;
use std::path::PathBuf;
use uuid::Uuid;

/// Creates the data directories of a new cluster from a backup and the log archived after it.
///
/// Everything is verified before a directory becomes usable as a node. A directory that is not empty is
/// refused. For nodes on separate hosts, run the command on each host with the same --members, --until,
/// --backup and --new-cluster, and with that host's --to.
#[derive(Debug, Args)]
pub struct RestoreArgs {
    /// Directory of the backup target
    #[arg(long, value_name = "DIR")]
    from: PathBuf,
    /// Id of the cluster to restore; needed if the target holds backups of several clusters
    #[arg(long, value_name = "CLUSTER")]
    of: Option<Uuid>,
    /// Id of the backup to start from; defaults to the newest one that is not later than --until
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    /// How far to replay the archived log: end, backup (no replay), a log index, or a time with its offset,
    /// such as 2026-11-22T08:30:00+07:00
    #[arg(long, default_value = "end")]
    until: Until,
    /// File with the secret key of an encrypted backup (as age-keygen writes it)
    #[arg(long = "identity", value_name = "FILE")]
    secret: Option<PathBuf>,
    /// All members of the new cluster: 1=host:port,2=host:port,…
    #[arg(long, required = true, value_name = "ID=HOST:PORT")]
    members: Vec<String>,
    /// Id and data directory of a node to create on this host; the directory must be absent or empty. Repeat
    /// for each node
    #[arg(long, required = true, value_name = "ID=DIR", value_parser = directory)]
    to: Vec<(u64, PathBuf)>,
    /// Id of the new cluster; generated if omitted
    #[arg(long, value_name = "UUID")]
    new_cluster: Option<Uuid>,
}

fn split(text: &str) -> Result<(u64, &str), String> {
    let (id, rest) = text.split_once('=').ok_or("expected a node id, =, and what belongs to it")?;
    let id = id.trim().parse().ok().filter(|id| *id > 0).ok_or("expected a node id from 1")?;
    if rest.is_empty() { Err("nothing stands behind the node id".to_owned()) } else { Ok((id, rest)) }
}

fn directory(text: &str) -> Result<(u64, PathBuf), String> {
    split(text).map(|(id, path)| (id, PathBuf::from(path)))
}

pub fn run(args: RestoreArgs, format: Format) -> Result<(), Failure> {
    let members = members::parse(&args.members.join(","))
        .map_err(|detail| Failure::Usage(format!("--members: {detail}")))?;
    let folder = Target::open(&args.from)?.choose(args.of)?;
    let cluster = args.new_cluster.unwrap_or_else(Uuid::new_v4);
    if cluster == folder.cluster {
        return Err(Failure::Usage(
            "--new-cluster: the old cluster's id; a restored cluster is a new one".into(),
        ));
    }
    let identities = identities(args.secret.as_ref())?;
    let plan = Plan {
        folder: &folder,
        backup: args.backup.as_deref(),
        until: args.until,
        identities: &identities,
        cluster,
        members,
        into: args.to,
    };
    let bar = Bar::new(format);
    let restored = restore(&plan, &bar);
    bar.end();
    let restored = restored?;
    match format {
        Format::Json => output::line(
            &json!({
                "backup": restored.backup,
                "index": restored.index,
                "term": restored.term,
                "time_ms": restored.time_ms,
                "time": format_time(restored.time_ms),
                "chain": hex::encode(restored.chain),
                "digest": hex::encode(restored.digest),
                "from_cluster": restored.from_cluster,
                "cluster": restored.cluster,
                "generation": restored.generation,
                "generation_forgotten": restored.unrecorded,
                "level": restored.level,
                "replayed": restored.replayed,
                "blobs": restored.blobs,
                "archive_ended": restored.archive_ended,
                "nodes": plan.into.iter().map(|(id, _)| id).collect::<Vec<_>>(),
            })
            .to_string(),
        ),
        Format::Table => {
            output::line(&key_values([
                (
                    "restored from",
                    format!("backup {} and {} archived entries", restored.backup, restored.replayed),
                ),
                ("up to entry", format!("{} (term {})", restored.index, restored.term)),
                ("up to", format_time(restored.time_ms)),
                ("digest", hex::encode(restored.digest)),
                ("new cluster", format!("{}, generation {}", restored.cluster, restored.generation)),
            ]));
            if restored.archive_ended {
                output::line("the archive ends before the moment asked for: what came between is not in it");
            }
            if let Some(advice) = raise_level_advice(restored.level) {
                output::line(&advice);
            }
            if restored.unrecorded {
                output::line(
                    "the target cannot be written: another restore from it would give the same numbers of cases and tickets again",
                );
            }
            output::line(&format!(
                "set cluster.id = \"{}\" in the settings of every node, then start them",
                restored.cluster
            ));
            if restored.blobs > 0 {
                output::line(&format!(
                    "the offices can work then; {} scans and forms come behind: `oknoctl restore-files --from {}`",
                    restored.blobs,
                    args.from.display()
                ));
            }
        }
    }
    Ok(())
}

/// Returns advice to raise the feature level before the offices open, if the restored cluster is below this
/// binary's level. A lower level may not account for the numbers issued after the restore point, and would
/// issue them again.
pub fn raise_level_advice(level: u32) -> Option<String> {
    (level < FEATURE_LEVEL).then(|| {
        format!(
            "the cluster is at feature level {level}: say `oknoctl level raise` before the offices open, or numbers of tickets that \
             people hold are given again"
        )
    })
}
