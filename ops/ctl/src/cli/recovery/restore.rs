//! `oknoctl restore`: creates the data directories of a new cluster from a backup target, without contacting
//! any node (R-R7).

use super::{backup::identities, bucket::BucketArgs, dropped};
use crate::cli::{
    Failure,
    output::{self, Format, key_values},
    progress::Bar,
};
use clap::{Args, ValueEnum};
use okno_ops::{
    backup::{
        dropped::Review,
        format_time, generation,
        outlook::{Outlook, outlook},
        restore::{self, Plan, Until},
        target::Folder,
    },
    members,
    standby::{
        control::{check_restore, restore_warnings},
        site::Site,
    },
};
use okno_storage::{identity::Member, level::FEATURE_LEVEL};
use serde_json::json;
use std::path::PathBuf;
use uuid::Uuid;

/// Creates the data directories of a new cluster from a backup and the log archived after it.
///
/// Everything is verified before a directory becomes usable as a node. A directory that is not empty is
/// refused. For nodes on separate hosts, run the command once with --plan, and then on all hosts at the same time
/// with the flags that it prints and with each host's own --to.
#[derive(Debug, Args)]
pub struct RestoreArgs {
    /// Directory or bucket URL of the backup target
    #[arg(long, value_name = "DIR|URL")]
    from: PathBuf,
    /// Id of the cluster to restore; needed if the target holds backups of several clusters
    #[arg(long, value_name = "CLUSTER")]
    of: Option<Uuid>,
    /// Id of the backup to start from; defaults to the newest one that is not later than --until. For a restored
    /// cluster, it may be a backup of its predecessor
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    /// How far to replay the archived log: end, backup (no replay), a log index, or a time with its offset,
    /// such as 2026-11-22T08:30:00+07:00
    #[arg(long, default_value = "end")]
    until: Until,
    /// File with the secret key of an encrypted backup (as age-keygen writes it); may be repeated
    #[arg(long = "identity", value_name = "FILE")]
    secret: Vec<PathBuf>,
    /// All members of the new cluster: 1=host:port,2=host:port,…
    #[arg(long, required = true, value_name = "ID=HOST:PORT")]
    members: Vec<String>,
    /// Id and data directory of a node to create on this host; the directory must be absent or empty. Repeat
    /// for each node
    #[arg(long, required_unless_present = "plan", value_name = "ID=DIR", value_parser = directory)]
    to: Vec<(u64, PathBuf)>,
    /// Restore nothing, and print the new cluster's id, the backup and the last entry, for all hosts to use
    #[arg(long)]
    plan: bool,
    /// Id of the new cluster. It is generated if it is omitted, with --plan or on the host of the first member; every
    /// other host needs that id
    #[arg(long, value_name = "UUID")]
    new_cluster: Option<Uuid>,
    /// What to do about the history after the restored moment
    #[arg(long, value_enum, default_value_t = Later::KeepClosed)]
    later: Later,
    /// Do not verify the backup's programs and settings, so that a damaged one does not prevent the restore
    #[arg(long)]
    skip_software: bool,
    /// Restore up to a gap or damage in the archive, and lose everything after it; also accept a gap in the erasure ledger
    #[arg(long)]
    accept_loss: bool,
    /// Only rehearse: write nothing to the target. The new nodes must never do real work or get the real
    /// target, bucket or connectors; `okno-chaos live restore` uses this flag
    #[arg(long)]
    rehearsal: bool,
    /// Check only the hashes of the files, and print no digest. The nodes check every row while they serve, and take no backup until then
    #[arg(long, conflicts_with = "rehearsal")]
    verify_later: bool,
    #[command(flatten)]
    bucket: BucketArgs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Later {
    /// List what is dropped, and withdraw again the access that was withdrawn
    KeepClosed,
    /// Only list it, so that withdrawn access works again; for undoing withdrawals that were the fault
    ListOnly,
    /// Do not read it, which saves time and space; withdrawn access works again
    Ignore,
}

/// Generates the new cluster's id, unless another host may have generated one already. Hosts with different ids would
/// never form a cluster.
fn new_id(args: &RestoreArgs, members: &[Member], folder: &Folder) -> Result<Uuid, Failure> {
    let id = Uuid::new_v4();
    let is_here = |member: &Member| args.to.iter().any(|(node, _)| *node == member.node_id);
    if args.plan || members.iter().all(is_here) {
        return Ok(id);
    }
    let earlier = if args.rehearsal { Vec::new() } else { generation::unstarted(folder)? };
    let join = match (earlier.first(), members.iter().min_by_key(|member| member.node_id)) {
        (Some((cluster, index)), _) => format!(
            "cluster {cluster} was restored from this target and has not begun to work. To add this host to it, pass \
             --new-cluster {cluster} --until {index}"
        ),
        (None, Some(first)) if !is_here(first) => format!(
            "--plan prints the new cluster's id, as does the restore of node {}. Pass that id with --new-cluster",
            first.node_id
        ),
        (None, _) => return Ok(id),
    };
    Err(Failure::Usage(format!(
        "--new-cluster is missing, and without it this host would become a second cluster: {join}. Only if this is the first \
         host of another cluster, pass --new-cluster {id}"
    )))
}

fn split(text: &str) -> Result<(u64, &str), String> {
    let (id, rest) = text.split_once('=').ok_or("expected a node id, =, and what belongs to it")?;
    let id = id.trim().parse().ok().filter(|id| *id > 0).ok_or("expected a node id from 1")?;
    if rest.is_empty() { Err("nothing stands behind the node id".to_owned()) } else { Ok((id, rest)) }
}

fn directory(text: &str) -> Result<(u64, PathBuf), String> {
    split(text).map(|(id, path)| (id, PathBuf::from(path)))
}

pub fn run(mut args: RestoreArgs, format: Format) -> Result<(), Failure> {
    let members = members::parse(&args.members.join(","))
        .map_err(|detail| Failure::Usage(format!("--members: {detail}")))?;
    let folder = args.bucket.open(&args.from)?.choose(args.of)?;
    args.rehearsal |= folder.is_rehearsal()?;
    let cluster = args.new_cluster.map_or_else(|| new_id(&args, &members, &folder), Ok)?;
    if cluster == folder.cluster {
        return Err(Failure::Usage(
            "--new-cluster: the old cluster's id; a restored cluster is a new one".into(),
        ));
    }
    let identities = identities(&args.secret)?;
    let plan = Plan {
        folder: &folder,
        backup: args.backup.as_deref(),
        until: args.until,
        identities: &identities,
        cluster,
        members,
        into: std::mem::take(&mut args.to),
        skip_software: args.skip_software,
        accept_loss: args.accept_loss,
    };
    let site = Site(folder.clone());
    if matches!(plan.until, Until::End) && plan.backup.is_none() && !args.accept_loss && !args.rehearsal {
        check_restore(&site)?;
    }
    let mut warnings = if args.rehearsal { Vec::new() } else { restore_warnings(&site.read()?) };
    if let Some(newest) = folder.newest()? {
        warnings.extend(
            okno_ops::backup::files::sample::loss(&folder, &newest)
                .unwrap_or_else(|error| Some(error.to_string())),
        );
    }
    for (other, _) in generation::unstarted(&folder)?.into_iter().filter(|(other, _)| *other != cluster) {
        warnings.push(format!(
            "cluster {other} was restored from this target and has stored nothing on it. If it has worked, its changes \
             are not listed, and access that it has withdrawn works again"
        ));
    }
    let bar = Bar::new(format);
    if args.plan {
        let outlook = outlook(&plan, &bar);
        bar.end();
        print_plan(&plan, outlook?, warnings, format);
        return Ok(());
    }
    let mut comparison = dropped::Comparison::new(args.later == Later::KeepClosed);
    let review = (args.later != Later::Ignore).then_some(&mut comparison as &mut dyn Review);
    let mode = match (args.rehearsal, args.verify_later) {
        (true, _) => restore::Mode::Rehearsal,
        (_, true) => restore::Mode::VerifiedLater,
        _ => restore::Mode::Verified,
    };
    let restored = restore::run_as(&plan, &bar, mode, review);
    bar.end();
    let (restored, dropped) = (restored?, comparison.summary());
    let digest = (!args.verify_later).then(|| hex::encode(restored.digest));
    match format {
        Format::Json => output::line(
            &json!({
                "backup": restored.backup,
                "index": restored.index,
                "term": restored.term,
                "time_ms": restored.time_ms,
                "time": format_time(restored.time_ms),
                "chain": hex::encode(restored.chain),
                "digest": digest,
                "from_cluster": restored.from_cluster,
                "cluster": restored.cluster,
                "generation": restored.generation,
                "generation_forgotten": restored.unrecorded,
                "level": restored.level,
                "replayed": restored.replayed,
                "blobs": restored.blobs,
                "blobs_in_bucket": restored.in_bucket,
                "archive_ended": restored.archive_ended,
                "entries_lost": restored.lost,
                "erasures_lost": restored.ledger_gap,
                "erasures_pending": !restored.erasures.is_empty(),
                "erasures": restored.erasures,
                "dropped": dropped,
                "warnings": warnings,
                "rehearsal": args.rehearsal,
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
                (
                    "digest",
                    digest.unwrap_or_else(|| "none: the nodes verify the rows after they start".to_owned()),
                ),
                ("new cluster", format!("{}, generation {}", restored.cluster, restored.generation)),
            ]));
            if restored.lost > 0 {
                output::line(&format!(
                    "LOST: {} later entries, because the archive has a gap",
                    restored.lost
                ));
            } else if restored.archive_ended {
                output::line("the archive ends before the moment asked for: what came between is not in it");
            }
            if let Some((dropped, (_, directory))) = dropped.as_ref().zip(plan.into.first()) {
                output::line(&dropped.text(directory));
            }
            if let Some(gap) = &restored.ledger_gap {
                output::line(&format!("LOST: {gap}; erase those records again from the acts"));
            }
            for (cluster, count) in &restored.erasures {
                output::line(&format!(
                    "before they serve, the nodes erase up to {count} records again that cluster {cluster} has erased"
                ));
                if *cluster != restored.from_cluster {
                    output::line(
                        "that is ANOTHER cluster. The erasures of a predecessor or successor must be repeated. Only if it \
                         was a trial, do not start the nodes: move its folder under erasures/ off the target, and restore again",
                    );
                }
            }
            for warning in &warnings {
                output::line(&format!("ATTENTION: {warning}"));
            }
            if let Some(advice) = raise_level_advice(restored.level) {
                output::line(&advice);
            }
            if args.rehearsal {
                output::line(
                    "this is a rehearsal: these nodes must never do real work, so delete their directories afterwards. \
                     Give them addresses of their own, and not the real backup target, bucket or connectors",
                );
            } else if restored.unrecorded {
                output::line(
                    "the target cannot be written: another restore from it would give the same numbers of cases and tickets again",
                );
            }
            if plan.into.len() < plan.members.len() {
                output::line(&format!(
                    "on the other hosts, pass --new-cluster {} --until {}",
                    restored.cluster, restored.index
                ));
            }
            output::line(&format!(
                "set cluster.id = \"{}\" in the settings of every node, then start them",
                restored.cluster
            ));
            if restored.in_bucket > 0 {
                output::line(&format!(
                    "{} older files are in the bucket of old files: give every node the same files.bucket as before",
                    restored.in_bucket
                ));
            }
            if restored.blobs > 0 {
                output::line(&format!(
                    "the offices can work then; {} scans and forms come behind: `oknoctl restore-files --from {}{}`",
                    restored.blobs,
                    args.bucket.suggest(&args.from),
                    String::from_iter(args.secret.iter().map(|key| format!(" --identity {}", key.display())))
                ));
            }
        }
    }
    Ok(())
}

fn print_plan(plan: &Plan<'_>, outlook: Outlook, mut warnings: Vec<String>, format: Format) {
    let Outlook { backup, end, later, warnings: own } = outlook;
    let (cluster, of, time) = (plan.cluster, plan.folder.cluster, format_time(end.time_ms));
    let bytes: u64 = backup.database.iter().map(|file| file.size).sum();
    warnings.extend(own);
    if format == Format::Json {
        let plan = json!({
            "cluster": cluster, "of": of, "backup": backup.id, "index": end.index, "time": time, "bytes": bytes,
            "entries_lost": end.lost, "archive_ended": end.archive_ended, "later_clusters": later, "warnings": warnings,
        });
        return output::line(&plan.to_string());
    }
    output::line(&key_values([
        ("would restore", format!("backup {} ({})", backup.id, output::size(bytes))),
        ("up to", format!("{time} (entry {})", end.index)),
        ("new cluster", cluster.to_string()),
    ]));
    if end.lost > 0 {
        output::line(&format!("LOST: {} later entries, because the archive has a gap", end.lost));
    } else if end.archive_ended {
        output::line("the archive ends before the moment asked for: what came between is not in it");
    }
    later.iter().for_each(|other| output::line(&format!("DROPPED: the work of the later cluster {other}")));
    warnings.iter().for_each(|warning| output::line(&format!("ATTENTION: {warning}")));
    output::line(&format!(
        "nothing was restored. On all hosts, run this command without --plan, with that host's --to, and with\n  \
         --of {of} --backup {} --until {} --new-cluster {cluster}",
        backup.id, end.index
    ));
}

/// Returns advice to raise the feature level before the offices open, if the restored cluster is below this
/// binary's level. A lower level may not account for the numbers issued after the restore point, and would
/// issue them again.
pub fn raise_level_advice(level: u32) -> Option<String> {
    (level < FEATURE_LEVEL).then(|| {
        format!(
            "the cluster is at feature level {level}: say `oknoctl level raise` before the offices open, or numbers of tickets that \
             people hold are given again, and authorities are not asked again for lost answers"
        )
    })
}
