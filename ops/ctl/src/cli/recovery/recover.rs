//! `oknoctl recover`: forces a new single-node cluster from the data directory of the only surviving member.
//! It runs offline.

use super::{bucket::BucketArgs, restore::raise_level_advice};
use crate::cli::{Failure, Format};
use clap::Args;
use okno_ops::backup::{
    files::referenced,
    fork::Fork,
    generation,
    ledger::{Ledger, Origin, Pending},
    lineage::Lineage,
    target::Target,
    verify::DbSnapshot,
};
use okno_ops::standby::{control::restore_warnings, site::Site};
use okno_proto::address::Address;
use okno_storage::{
    error::StorageError,
    files,
    recover::{Survivor, SurvivorReport, recovered_generation},
    rocks::RocksOptions,
};
use serde_json::json;
use std::{error::Error, path::PathBuf};
use uuid::Uuid;

#[derive(Debug, Args)]
pub struct RecoverArgs {
    /// Data directory of the surviving node, which must be stopped
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Id of the cluster being abandoned. Without it, the command only shows what it would do
    #[arg(long, value_name = "UUID")]
    confirm: Option<Uuid>,
    /// New address at which other nodes will reach this node, if it changes
    #[arg(long, value_name = "HOST:PORT", value_parser = Address::for_others)]
    peer_address: Option<Address>,
    /// Directory or bucket URL of the backup target. It gives an unused generation and all erasures, which data that was
    /// reverted to a snapshot needs
    #[arg(long, value_name = "DIR|URL")]
    target: Option<PathBuf>,
    #[command(flatten)]
    bucket: BucketArgs,
}

/// Maps a storage error to a failure. An unusable directory is a usage error. Corrupted data and disk errors
/// are reported as faults; a disk error leaves the data unchanged.
fn failure(error: &StorageError) -> Failure {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text.push_str(": ");
        text.push_str(&cause.to_string());
        source = cause.source();
    }
    match error {
        StorageError::Directory { .. } => Failure::Usage(text),
        _ => Failure::Broken(format!("oknoctl: {text}")),
    }
}

/// Returns the ids of the files that the survivor's state references but its disk lacks. Returns `None`
/// instead of failing if they cannot be determined, so that the id of a newly created cluster is still
/// printed.
fn missing(args: &RecoverArgs, survivor: &Survivor) -> Option<Vec<String>> {
    let mut missing = Vec::new();
    let check =
        |id: &files::Id| missing.extend((!files::exists_in(&args.data_dir, id)).then(|| hex::encode(id)));
    DbSnapshot::open(&args.data_dir.join(&survivor.record().live_directory))
        .and_then(|data| Ok(referenced::for_each(&data.view(), check)?))
        .inspect_err(|error| eprintln!("oknoctl: which files are missing cannot be told: {error}"))
        .ok()?;
    Some(missing)
}

fn print_missing(missing: Option<&[String]>) {
    let Some(missing) = missing else { return };
    for id in missing {
        println!("missing file         {id}");
    }
    match missing.len() {
        0 => println!("every scan and form that the data name is here"),
        count => println!(
            "{count} scans and forms that the data name are not here: `oknoctl restore-files` brings them from a backup once \
             the node runs"
        ),
    }
}

/// Inspects the data directory and prints the recovery plan. With `--confirm`, performs the recovery.
pub fn run(args: &RecoverArgs, format: Format) -> Result<(), Failure> {
    let mut survivor = Survivor::open(&args.data_dir, &RocksOptions::default()).map_err(|e| failure(&e))?;
    let report = survivor.inspect().map_err(|e| failure(&e))?;
    let folder = args
        .target
        .as_ref()
        .map(|target| args.bucket.open(target))
        .transpose()?
        .map(|one| one.folder(report.cluster));
    if let Some(fork) = Fork::open(&args.data_dir, report.cluster)?.filter(|_| folder.is_none()) {
        return Err(Failure::Usage(format!(
            "--target is missing, and without it numbers could repeat: {}",
            fork.reason()
        )));
    }
    let mut generation = match &folder {
        Some(folder) => generation::next(folder, report.generation)?.generation,
        None => recovered_generation(report.generation, report.node_id),
    };
    let Some(confirmed) = args.confirm else {
        print_plan(&report, generation, missing(args, &survivor).as_deref(), format);
        return Ok(());
    };
    if confirmed != report.cluster {
        return Err(Failure::Usage(format!(
            "--confirm names cluster {confirmed}, the data are of cluster {}: nothing was changed",
            report.cluster
        )));
    }
    // The other members may have erased records that this one still has. The node reads their ledger when it starts.
    // A fork reuses log indexes, so with a target every erasure is repeated.
    let (cluster, index) = (Uuid::new_v4(), if folder.is_some() { 0 } else { report.applied });
    let pending =
        Pending::create(&args.data_dir, Origin { cluster: report.cluster, index, has_ledger: false })?;
    if let Some(folder) = &folder {
        pending.add(&Ledger::on(&Target::of(folder), &survivor.record().genesis_chain()))?;
        let claimed = generation::claim(folder, report.generation, cluster, report.log_last)?;
        if claimed.unrecorded {
            generation::test_writes(folder)?;
        }
        generation = claimed.generation;
        restore_warnings(&Site(folder.clone()).read()?)
            .iter()
            .for_each(|warning| eprintln!("ATTENTION: {warning}"));
    }
    Lineage {
        cluster,
        replaces: report.cluster,
        replaces_generation: report.generation,
        after: report.log_last,
    }
    .save(&args.data_dir)?;
    let made = survivor
        .recover_as((cluster, generation), Uuid::new_v4(), args.peer_address.clone().map(String::from))
        .map_err(|e| failure(&e))?;
    let (identity, missing) = (&made.identity, missing(args, &survivor));
    match format {
        Format::Json => println!(
            "{}",
            json!({
                "cluster": identity.cluster.to_string(), "generation": identity.later.generation, "node_id": identity.node_id,
                "last_index": made.index, "last_term": made.term, "replicated_time_ms": made.time_ms,
                "level": made.level, "former_cluster": report.cluster.to_string(), "given_up": report.abandoned,
                "missing_files": missing,
            })
        ),
        Format::Table => {
            println!(
                "node {} is a cluster of its own now\n\
             cluster id           {} (generation {}); set cluster.id in the settings, if it stands there\n\
             last index recovered {} (term {}), replicated time {} ms\n\
             given up             nodes {:?}: they never come back under these ids; remove their data\n\
             kept                 {}: remove it when all is well; the node does so itself if records were erased",
                identity.node_id,
                identity.cluster,
                identity.later.generation,
                made.index,
                made.term,
                made.time_ms,
                report.abandoned,
                args.data_dir.join(format!("before-recovery-{}", made.index)).display(),
            );
            print_missing(missing.as_deref());
            if let Some(advice) = raise_level_advice(made.level) {
                println!("{advice}");
            }
        }
    }
    Ok(())
}

fn print_plan(report: &SurvivorReport, next: u64, missing: Option<&[String]>, format: Format) {
    let SurvivorReport {
        cluster,
        node_id,
        generation,
        applied,
        log_last,
        log_last_term,
        abandoned: given_up,
    } = report;
    match format {
        Format::Json => println!(
            "{}",
            json!({
                "dry_run": true, "cluster": cluster.to_string(), "generation": generation, "node_id": node_id,
                "applied": applied, "last_index": log_last, "last_term": log_last_term, "given_up": given_up,
                "missing_files": missing,
            })
        ),
        Format::Table => println!(
            "nothing was changed. It would make a cluster of node {node_id} alone, with a new cluster id, generation {next}\n\
             last index that would be recovered {log_last} (term {log_last_term}); applied here so far {applied}\n\
             whatever other nodes or the backups hold beyond that is given up; node ids given up for ever: {given_up:?}\n\
             to do it: --confirm {cluster}"
        ),
    }
    if format == Format::Table {
        print_missing(missing);
    }
}
