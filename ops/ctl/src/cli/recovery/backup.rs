//! `oknoctl backup …`: requests backups from nodes, and maintains a backup target directly, without
//! contacting a node.

use super::{
    backup_extract::{self, ExtractArgs},
    bucket::BucketArgs,
    copies::{self, PullArgs, RehearseArgs},
    coverage::{self, Surveyed},
};
use crate::cli::{
    Failure, Session,
    confirm::ask_offline,
    output::{self, Format, key_values, size, table, timestamp},
    progress::Bar,
};
use clap::{Args, Subcommand};
use okno_client::v1::{Backup, ListBackupsRequest, ListBackupsResponse, create_backup_response::Update};
use okno_ops::backup::{
    BackupError, NoObserver,
    crypt::Identities,
    lineage::Lineage,
    manifest,
    pull::is_copy,
    retention::{BackupState, Policy, prune},
    scrub::scrub,
    target::{Folder, Target, Work},
    verify::verify,
};
use serde_json::json;
use std::path::PathBuf;
use uuid::Uuid;

#[derive(Debug, Subcommand)]
pub enum BackupCommand {
    /// Initialize an empty directory on a separate medium, or an empty bucket, as a backup target
    Init {
        /// Directory, or URL of a bucket: https://HOST/BUCKET[/PREFIX]
        #[arg(long, value_name = "DIR|URL")]
        target: PathBuf,
        #[command(flatten)]
        bucket: BucketArgs,
    },
    /// Take a backup now and wait for it; runs on a follower unless --node is given
    Now,
    /// List the backups on the node's target, or on --target without contacting a node
    List {
        /// Directory or bucket URL of a target to read directly, without contacting a node
        #[arg(long, value_name = "DIR|URL")]
        target: Option<PathBuf>,
        /// Cluster id; needed if the target holds backups of several clusters
        #[arg(long, value_name = "CLUSTER", requires = "target")]
        of: Option<Uuid>,
        #[command(flatten)]
        bucket: BucketArgs,
    },
    /// List the scans and forms that a node (chosen with --node) is missing; `restore-files` restores them
    MissingFiles,
    /// Verify a backup and the log archived after it: read every byte, open the snapshot, and recompute the
    /// hash chain and digest
    Verify(VerifyArgs),
    /// Write the programs, settings and modules of a backup to an empty directory, and name the secrets that it lacks
    Extract(ExtractArgs),
    /// Reread every stored byte of a target (no key needed) and record any damage on the target, where the
    /// nodes pick it up
    Scrub(TargetArgs),
    /// Delete backups outside the retention policy, and files and archived log that are no longer needed
    ///
    /// Without --keep-… flags it uses the policy that the cluster has recorded on the target. On a terminal it asks first.
    Prune(PruneArgs),
    /// Bring a copy of a target up to date, on a host that the nodes cannot reach; never copies a deletion or a change
    Pull(PullArgs),
    /// Restore the newest moment into a scratch directory, delete it again, and record the result for the nodes
    Rehearse(RehearseArgs),
}

/// Selects a backup target and one cluster's backups on it.
#[derive(Debug, Clone, Args)]
pub struct TargetArgs {
    /// Directory or bucket URL of the target
    #[arg(long, value_name = "DIR|URL")]
    pub target: PathBuf,
    /// Cluster id; needed if the target holds backups of several clusters
    #[arg(long, value_name = "CLUSTER")]
    pub of: Option<Uuid>,
    #[command(flatten)]
    bucket: BucketArgs,
}

impl TargetArgs {
    pub fn folder(&self) -> Result<Folder, Failure> {
        Ok(self.bucket.open(&self.target)?.choose(self.of)?)
    }

    /// Like [`Self::folder`], but passes over the clusters that a restore or a promotion has replaced.
    pub fn latest_folder(&self) -> Result<Folder, Failure> {
        match &self.bucket.open(&self.target)?.latest()?[..] {
            [only] if self.of.is_none() => Ok(only.clone()),
            _ => self.folder(),
        }
    }
}

#[derive(Debug, Args)]
pub struct KeepArgs {
    /// Number of most recent backups to keep [built in: 2]
    #[arg(long)]
    keep_last: Option<usize>,
    /// Number of days for which to keep each day's newest backup [built in: 7]
    #[arg(long)]
    keep_daily: Option<usize>,
    /// Number of weeks for which to keep each week's newest backup [built in: 5]
    #[arg(long)]
    keep_weekly: Option<usize>,
    /// Number of months for which to keep each month's newest backup [built in: 12]
    #[arg(long)]
    keep_monthly: Option<usize>,
}

impl KeepArgs {
    pub fn over(&self, policy: Policy) -> Policy {
        Policy {
            last: self.keep_last.unwrap_or(policy.last),
            daily: self.keep_daily.unwrap_or(policy.daily),
            weekly: self.keep_weekly.unwrap_or(policy.weekly),
            monthly: self.keep_monthly.unwrap_or(policy.monthly),
        }
    }
}

#[derive(Debug, Args)]
pub struct VerifyArgs {
    #[command(flatten)]
    place: TargetArgs,
    /// Id of the backup; defaults to the newest
    id: Option<String>,
    /// File with the secret key of an encrypted backup (as age-keygen writes it); may be repeated
    #[arg(long = "identity", value_name = "FILE")]
    secret: Vec<PathBuf>,
    /// Directory in which to assemble the snapshot temporarily; needs as much space as the database
    #[arg(long, value_name = "DIR", default_value_os_t = std::env::temp_dir())]
    scratch: PathBuf,
}

#[derive(Debug, Args)]
pub struct PruneArgs {
    #[command(flatten)]
    place: TargetArgs,
    #[command(flatten)]
    keep: KeepArgs,
    /// Only show what would be deleted
    #[arg(long)]
    dry_run: bool,
}

impl From<BackupError> for Failure {
    fn from(error: BackupError) -> Self {
        match error {
            // These errors changed nothing, and a later attempt may succeed.
            BackupError::Io { .. } | BackupError::Busy { .. } | BackupError::Stopped => {
                Self::NotDone(error.to_string())
            }
            other => Self::Broken(other.to_string()),
        }
    }
}

/// Runs a subcommand that works directly on a target. Returns `None` if the subcommand needs a node.
pub fn offline(command: &BackupCommand, format: Format, yes: bool) -> Option<Result<(), Failure>> {
    match command {
        BackupCommand::Init { target, bucket } => Some(init(target, bucket, format)),
        BackupCommand::List { target: Some(target), of, bucket } => {
            Some(list_target(&TargetArgs { target: target.clone(), of: *of, bucket: bucket.clone() }, format))
        }
        BackupCommand::Verify(args) => Some(verify_one(args, format)),
        BackupCommand::Extract(args) => Some(backup_extract::run(args, format)),
        BackupCommand::Scrub(place) => Some(scrub_target(place, format)),
        BackupCommand::Prune(args) => Some(prune_target(args, format, yes)),
        BackupCommand::Pull(args) => Some(copies::pull(args, format)),
        BackupCommand::Rehearse(args) => Some(copies::rehearse(args, format)),
        BackupCommand::Now | BackupCommand::MissingFiles | BackupCommand::List { target: None, .. } => None,
    }
}

pub async fn run(session: &Session, command: BackupCommand) -> Result<(), Failure> {
    match command {
        BackupCommand::Now => now(session).await,
        BackupCommand::MissingFiles => super::restore_files::list(session).await,
        BackupCommand::List { .. } => {
            let response = session.call(ListBackupsRequest {}).await?;
            output::print(session.format, &response, by_target);
            Ok(())
        }
        BackupCommand::Init { .. }
        | BackupCommand::Verify(_)
        | BackupCommand::Extract(_)
        | BackupCommand::Scrub(_)
        | BackupCommand::Pull(_)
        | BackupCommand::Rehearse(_)
        | BackupCommand::Prune(_) => Ok(()),
    }
}

async fn now(session: &Session) -> Result<(), Failure> {
    let endpoint = match session.endpoint() {
        Some(endpoint) => Some(endpoint),
        None => follower(session).await,
    };
    let mut stream = session.client.create_backup(endpoint).await?;
    let bar = Bar::new(session.format);
    loop {
        let response = match stream.message().await {
            Ok(Some(response)) => response,
            Ok(None) => return Err(Failure::Broken("the node closed the stream".to_owned())),
            Err(status) => return Err(okno_client::read_error(&status).into()),
        };
        match &response.update {
            Some(Update::Progress(progress)) => bar.show(&progress.phase, progress.done, progress.total),
            Some(Update::Backup(backup)) => {
                bar.end();
                output::print(session.format, &response, |_| details(backup));
                return Ok(());
            }
            None => {}
        }
    }
}

/// Returns the endpoint of a follower, if one responds, to keep the backup's load off the leader.
async fn follower(session: &Session) -> Option<usize> {
    session.client.find_leader().await;
    let leader = session.client.leader()?;
    (1..=session.client.endpoints().count() as u64 + 1)
        .filter(|node| *node != leader)
        .find_map(|node| session.client.endpoint_of(node))
}

fn details(backup: &Backup) -> String {
    key_values([
        ("backup", backup.id.clone()),
        ("made by", format!("node {}", backup.node_id)),
        ("cluster", format!("{}, generation {}", backup.cluster, backup.generation)),
        ("up to entry", format!("{} (term {})", backup.index, backup.term)),
        ("up to", timestamp(backup.cluster_time.as_ref())),
        (
            "digest",
            if backup.digest.is_empty() {
                "none: only the changes were read"
            } else {
                backup.digest.as_str()
            }
            .to_owned(),
        ),
        ("size", format!("{}, {} of it new", size(backup.bytes), size(backup.new_bytes))),
        ("encrypted", if backup.encrypted { "yes" } else { "NO" }.to_owned()),
        ("seconds", format!("{:.1}", backup.seconds)),
    ])
}

/// Returns one table for each of the node's targets.
fn by_target(response: &ListBackupsResponse) -> String {
    let table = |of_one: &[Backup]| {
        // An older node has one target, and names it only once.
        let target = of_one.first().map(|backup| &backup.target).filter(|target| !target.is_empty());
        let target = target.unwrap_or(&response.target);
        let ranges = Vec::from_iter(response.restorable.iter().filter(|one| one.target == *target).cloned());
        let prefix = format!("{target}: ");
        let faults = Vec::from_iter(
            response.faults.iter().filter_map(|one| one.strip_prefix(&prefix).map(str::to_owned)),
        );
        // An older node does not say what is restorable.
        let is_told = !ranges.is_empty() || !faults.is_empty() || of_one.is_empty();
        let restorable =
            if is_told { format!("\n\n{}", coverage::text(&ranges, &faults)) } else { String::new() };
        format!("{target}\n\n{}{restorable}", backups(of_one))
    };
    let tables: Vec<String> = response.backups.chunk_by(|a, b| a.target == b.target).map(table).collect();
    if tables.is_empty() { table(&[]) } else { tables.join("\n\n") }
}

fn backups(backups: &[Backup]) -> String {
    let rows = backups.iter().map(|b| {
        let state = match (b.problem.is_empty(), b.complete) {
            (false, _) => b.problem.clone(),
            (true, true) => "complete".to_owned(),
            (true, false) => "FILES MISSING".to_owned(),
        };
        [
            b.id.clone(),
            timestamp(b.created.as_ref()),
            b.index.to_string(),
            size(b.bytes),
            size(b.new_bytes),
            if b.encrypted { "yes" } else { "no" }.to_owned(),
            state,
        ]
    });
    table(["BACKUP", "CREATED", "UP TO", "SIZE", "NEW", "ENCRYPTED", "STATE"], rows)
}

fn init(target: &std::path::Path, bucket: &BucketArgs, format: Format) -> Result<(), Failure> {
    let target = Target::init(bucket.place(target)?)?;
    match format {
        Format::Json => output::line(&json!({"target": target.root()}).to_string()),
        Format::Table => output::line(&format!("{} is a backup target", target.root().display())),
    }
    Ok(())
}

fn list_target(place: &TargetArgs, format: Format) -> Result<(), Failure> {
    let folder = place.folder()?;
    // A rehearsal measures the archive's lag against this time.
    let (surveyed, read_ms) = (Surveyed::of(&folder)?, okno_ops::backup::now_ms());
    let (found, mut rows, mut values) = (&surveyed.found, Vec::new(), Vec::new());
    let newest = found.backups.last().map(|(id, _)| id);
    for (id, read) in &found.backups {
        match read {
            Ok((m, state)) => {
                let (archived, files_to) = (found.reach(m).index, found.files_to.max(m.index));
                // Missing files can be counted only for the newest backup.
                let lacking = found.scans.as_ref().filter(|_| newest == Some(id)).map(|scans| scans.lacking);
                rows.push([
                    id.clone(),
                    m.time.clone(),
                    m.index.to_string(),
                    archived.to_string(),
                    match lacking {
                        Some(count @ 1..) => format!("{files_to}, {count} LACKING"),
                        _ => files_to.to_string(),
                    },
                    size(m.bytes()),
                    if m.encrypted() { "yes" } else { "no" }.to_owned(),
                    state.name().to_owned(),
                ]);
                let complete = *state == BackupState::Complete;
                values.push(json!({
                    "manifest": m, "complete": complete, "state": state.name(), "archived_to": archived, "files_to": files_to,
                    "files_lacking": lacking, "archive_read_ms": read_ms, "bytes": m.bytes(), "encrypted": m.encrypted(),
                }));
            }
            Err(error) => {
                values.push(json!({"id": id, "problem": error.to_string()}));
                let empty = String::new;
                rows.push([
                    id.clone(),
                    empty(),
                    empty(),
                    empty(),
                    empty(),
                    empty(),
                    empty(),
                    error.to_string(),
                ]);
            }
        }
    }
    let header = ["BACKUP", "STATE OF", "UP TO", "ARCHIVE TO", "FILES TO", "SIZE", "ENCRYPTED", "STATE"];
    output::line(&match format {
        Format::Json => surveyed.add_to(json!({"cluster": folder.cluster, "backups": values})),
        Format::Table => format!("{}\n\n{}", table(header, rows), surveyed.text()),
    });
    Ok(())
}

/// Returns the id of the newest backup, even if it is unreadable, so that a damaged backup is never silently
/// skipped.
pub fn newest(folder: &Folder) -> Result<String, Failure> {
    let last = manifest::list(folder)?.pop();
    let none = match folder.record() {
        Ok(Some(Lineage { replaces, .. })) => {
            format!(
                "there is no backup: this cluster continues those of {replaces}, and `backup rehearse` checks it"
            )
        }
        _ => "there is no backup".to_owned(),
    };
    last.map(|(id, _)| id).ok_or(Failure::Broken(none))
}

pub fn identities(paths: &[PathBuf]) -> Result<Identities, Failure> {
    let mut all = Identities::default();
    for path in paths {
        all.add(Identities::load(path)?);
    }
    Ok(all)
}

fn verify_one(args: &VerifyArgs, format: Format) -> Result<(), Failure> {
    let folder = args.place.folder()?;
    let id = match &args.id {
        Some(id) => id.clone(),
        None => newest(&folder)?,
    };
    let identities = identities(&args.secret)?;
    let bar = Bar::new(format);
    let found = verify(&folder, &id, &identities, &args.scratch, &bar);
    bar.end();
    let (found, surveyed) = (found?, Surveyed::of(&folder)?);
    // A gap behind an older backup loses nothing that a newer one restores.
    let sound = if newest(&folder)? == id { surveyed.expect_sound() } else { Ok(()) };
    match format {
        Format::Json => output::line(&surveyed.add_to(json!({
            "backup": found.id, "files": found.files, "bytes": found.bytes, "index": found.index,
            "archived_to": found.archived_to, "whole": found.blobs.lacking == 0 && sound.is_ok(),
            "blobs": found.blobs.files, "blob_bytes": found.blobs.bytes, "blobs_lacking": found.blobs.lacking,
            "blobs_in_bucket": found.blobs.in_bucket, "blobs_under_way": found.blobs.under_way,
        }))),
        Format::Table => output::line(&format!(
            "backup {} {}: {} files, {}; it can be restored to any entry from {} to {}\n\
             with it {} scans, signatures and forms, {}\n\n{}",
            found.id,
            if sound.is_ok() { "is whole" } else { "was read" },
            found.files,
            size(found.bytes),
            found.index,
            found.archived_to,
            found.blobs.files,
            size(found.blobs.bytes),
            surveyed.text()
        )),
    }
    if format == Format::Table && found.blobs.in_bucket > 0 {
        output::line(&format!(
            "{} more are in the bucket of old files, and were not checked",
            found.blobs.in_bucket
        ));
    }
    if format == Format::Table && found.blobs.under_way > 0 {
        output::line(&format!(
            "{} more are of the archive's last seconds, and have not reached the target",
            found.blobs.under_way
        ));
    }
    match found.blobs.lacking {
        0 => sound,
        count => Err(Failure::Broken(format!(
            "{count} files that it names are not on the target: the archive has yet to write them, or its node lacks them (`oknoctl backup missing-files`)"
        ))),
    }
}

fn scrub_target(place: &TargetArgs, format: Format) -> Result<(), Failure> {
    let folder = place.folder()?;
    let bar = Bar::new(format);
    let found = scrub(&folder, 0, &bar);
    bar.end();
    let (found, surveyed) = (found?, Surveyed::of(&folder)?);
    output::line(&match format {
        Format::Json => surveyed.add_to(json!(found)),
        Format::Table => format!(
            "{} files, {} read; {} damaged\n\n{}",
            found.files,
            size(found.bytes),
            found.damaged,
            surveyed.text()
        ),
    });
    match found.alarm_text() {
        Some(trouble) => Err(Failure::Broken(trouble)),
        None => surveyed.expect_sound(),
    }
}

fn prune_target(args: &PruneArgs, format: Format, yes: bool) -> Result<(), Failure> {
    let folder = args.place.folder()?;
    let held = folder.lock_exclusive(Work::Backup, &format!("oknoctl, process {}", std::process::id()))?;
    let recorded: Option<Policy> = folder.record()?;
    let policy @ Policy { last, daily, weekly, monthly } = args.keep.over(recorded.unwrap_or_default());
    let doomed =
        if args.dry_run { Vec::new() } else { prune(&folder, &held, &policy, true, &NoObserver)?.backups };
    if !doomed.is_empty() {
        // A node records its policy after it has pruned by it, so a sound record leaves no backup to delete.
        let KeepArgs { keep_last, keep_daily, keep_weekly, keep_monthly } = args.keep;
        let stated = [keep_last, keep_daily, keep_weekly, keep_monthly].map(|count| count.is_some());
        let falls_back = recorded.is_none() && stated.contains(&false) && !is_copy(&folder)?;
        if (falls_back || !stated.contains(&true)) && !yes {
            return Err(BackupError::Refused(format!(
                "nothing was deleted: {} backups that were kept until now would go, so policy.json may be missing or wrong. \
                 See them with --dry-run, and then state the policy with all four --keep flags, or add --yes",
                doomed.len()
            ))
            .into());
        }
        let whose = if recorded == Some(policy) {
            "the cluster's policy"
        } else {
            "NOT a policy that the cluster has recorded"
        };
        let kept = format!(
            "The last {last}, {daily} daily, {weekly} weekly and {monthly} monthly backups stay, which is {whose}."
        );
        ask_offline(&format!("{kept} These are deleted:\n{}", doomed.join("\n")), yes)?;
    }
    let bar = Bar::new(format);
    let pruned = prune(&folder, &held, &policy, args.dry_run, &bar);
    bar.end();
    let pruned = pruned?;
    match format {
        Format::Json => output::line(
            &json!({
                "dry_run": args.dry_run, "backups": pruned.backups, "objects": pruned.objects,
                "segments": pruned.segments, "blobs": pruned.blobs, "bytes": pruned.bytes, "held_by": pruned.held_by,
                "leftovers": pruned.leftovers(),
            })
            .to_string(),
        ),
        Format::Table => {
            let verb = if args.dry_run { "would go" } else { "removed" };
            for id in &pruned.backups {
                output::line(&format!("backup {id} {verb}"));
            }
            output::line(&format!(
                "{} files, {} scans and forms, and {} archive segments {verb}, {}",
                pruned.objects, pruned.blobs, pruned.segments, size(pruned.bytes)
            ));
        }
    }
    match &pruned.held_by {
        Some(id) => Err(Failure::Broken(format!(
            "files stay: backup {id} cannot be read, and what it needs is not known; remove its folder by hand if it is \
             to go"
        ))),
        None => pruned.leftovers().map_or(Ok(()), |text| Err(Failure::Broken(text))),
    }
}
