//! `oknoctl backup pull` and `backup rehearse`, which timers run on a host that is not a node.

use super::{
    backup::{KeepArgs, TargetArgs, identities},
    bucket::BucketArgs,
};
use crate::cli::{
    Failure,
    output::{self, Format, size},
    progress::Bar,
};
use clap::Args;
use okno_ops::backup::{
    coverage::RESTORE_TIME_MAX,
    format_time, now_ms,
    pull::{self, Options},
    rehearsal,
    retention::Policy,
    target::Target,
};
use serde_json::json;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub struct PullArgs {
    /// Directory or bucket URL of the target to copy
    #[arg(long, value_name = "DIR|URL")]
    from: PathBuf,
    /// Directory of the copy, initialized with `oknoctl backup init`
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    /// After a break-in, make a clean copy of the copy: leave out whatever arrived after this time, such as
    /// 2026-11-22T08:30:00+07:00
    #[arg(long, value_name = "TIME")]
    arrived_before: Option<jiff::Timestamp>,
    #[command(flatten)]
    keep: KeepArgs,
    #[command(flatten)]
    bucket: BucketArgs,
}

#[derive(Debug, Args)]
pub struct RehearseArgs {
    #[command(flatten)]
    place: TargetArgs,
    /// File with the secret key of an encrypted backup; may be repeated
    #[arg(long = "identity", value_name = "FILE")]
    secret: Vec<PathBuf>,
    /// Directory on an encrypted volume with room for the database. It holds erased people until the command ends
    #[arg(long, value_name = "DIR")]
    scratch: PathBuf,
}

pub fn pull(args: &PullArgs, format: Format) -> Result<(), Failure> {
    let (from, to) = (args.bucket.open(&args.from)?, Target::open(&args.to)?);
    if from.root().canonicalize().ok() == to.root().canonicalize().ok() {
        return Err(Failure::Usage("--from and --to are the same directory".to_owned()));
    }
    let before_ms = args.arrived_before.map(jiff::Timestamp::as_millisecond);
    if before_ms > Some(now_ms()) {
        return Err(Failure::Usage("--arrived-before is in the future: check its time zone".to_owned()));
    }
    if before_ms.is_some() && !to.clusters()?.is_empty() {
        return Err(Failure::Usage(
            "--arrived-before needs a new copy, but --to holds backups already".to_owned(),
        ));
    }
    let (options, bar) = (
        Options { policy: args.keep.over(Policy::default()), now_ms: now_ms(), before_ms },
        Bar::new(format),
    );
    let outcome = pull::pull(&from, &to, &options, &bar);
    bar.end();
    let outcome = outcome?;
    match format {
        Format::Json => output::line(&json!(outcome).to_string()),
        Format::Table => {
            let (backups, pruned) = (outcome.backups.len(), outcome.pruned.len());
            output::line(&format!(
                "copied: {backups} backups, {} files, {}; pruned: {pruned} backups",
                outcome.files,
                size(outcome.bytes)
            ));
            if outcome.healed > 0 {
                output::line(&format!(
                    "{} damaged or lost files of the copy were fetched again: check its disk",
                    outcome.healed
                ));
            }
            for path in &outcome.set_aside {
                output::line(&format!(
                    "SET ASIDE, so a restore does not repeat its erasures: {}",
                    path.display()
                ));
            }
            for folder in to.latest()? {
                output::line(&super::coverage::Surveyed::of(&folder)?.text());
            }
        }
    }
    if outcome.problems.is_empty() { Ok(()) } else { Err(Failure::Broken(outcome.problems.join("\n"))) }
}

pub fn rehearse(args: &RehearseArgs, format: Format) -> Result<(), Failure> {
    let (folder, identities, bar) =
        (args.place.latest_folder()?, identities(&args.secret)?, Bar::new(format));
    let receipt = rehearsal::rehearse(&folder, &identities, &args.scratch, &bar);
    bar.end();
    let receipt = receipt?;
    let recorded = folder.put_record(&receipt);
    match (format, &receipt.error) {
        (Format::Json, _) => output::line(&json!(receipt).to_string()),
        (Format::Table, None) => output::line(&format!(
            "backup {} and its archive restored entry {} of {} in {:.0} s; all its scans are listed{}, and {} were read as a sample",
            receipt.backup,
            receipt.index,
            format_time(receipt.time_ms),
            receipt.seconds,
            match receipt.scans_under_way {
                0 => String::new(),
                count => format!(" except {count} of the last seconds, which have not reached the target"),
            },
            receipt.scans_read
        )),
        (Format::Table, Some(_)) => {}
    }
    match receipt.error {
        Some(error) => Err(Failure::Broken(format!("the restore failed: {error}"))),
        None if receipt.seconds > RESTORE_TIME_MAX.as_secs_f64() => {
            Err(Failure::Broken("a restore may take at most 4 hours".to_owned()))
        }
        None => recorded
            .map_err(|error| Failure::NotDone(format!("the nodes are not told of the rehearsal: {error}"))),
    }
}
