//! `okno-chaos live`: runs guarded drills against a running cluster. The guards are in `okno_drills::live`, and
//! this module prompts the operator and writes the reports.

use crate::{
    cli::{Format, LiveArgs},
    drill,
    output::{self, Ending},
};
use okno_checks::report::{DrillReport, Outcome, Text};
use okno_drills::live::{self, Console, LiveCluster, LiveError, Means, Options, Preset, Rehearsal};
use okno_drills::promises::Target;
use std::io::{BufRead, IsTerminal, Write};

pub fn run(args: &LiveArgs) -> anyhow::Result<Ending> {
    if args.names.iter().any(|name| name == "list") {
        list(args.output)?;
        return Ok(Ending::Held);
    }
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    let (reports, interrupted) = match runtime.block_on(confirm_and_run(args)) {
        Ok(Some(ended)) => ended,
        Ok(None) => return Ok(Ending::Held),
        Err(error) => {
            output::warn(&format!("okno-chaos: {error}"));
            return Ok(match error {
                LiveError::Setup(_) | LiveError::Usage(_) => Ending::Usage,
                LiveError::Unsafe(_) | LiveError::NotConfirmed { .. } => Ending::Broken,
            });
        }
    };
    // Write the files first, because the terminal may be gone.
    let written = args.report.as_ref().map_or(Ok(()), |folder| drill::write_report(folder, &reports));
    if args.output == Format::Json {
        output::json(&reports)?;
    }
    written?;
    let broken = reports.iter().any(|report| report.verdict == Outcome::Broken);
    Ok(if interrupted && !broken { Ending::Interrupted } else { drill::ending(&reports) })
}

fn options(args: &LiveArgs) -> Result<Options, LiveError> {
    let means = match (&args.inventory, &args.stop_command, &args.start_command) {
        (Some(inventory), ..) => Some(Means::Preset(Preset::load(inventory, &args.ssh)?)),
        (None, Some(fault), Some(undo)) if !fault.trim().is_empty() && !undo.trim().is_empty() => {
            Some(Means::Own { fault: fault.clone(), undo: undo.clone() })
        }
        _ => None,
    };
    let target = args.target.clone().map(|place| Target { place, bucket: args.bucket.clone() });
    let rehearsal = target.clone().zip(args.spare.clone()).map(|(target, spare)| Rehearsal {
        target,
        record: args.record,
        identity: args.identity.clone(),
        spare,
        max_rto: args.max_rto,
        standby_lease: args.standby_lease,
    });
    Ok(Options {
        hold: args.hold,
        verify_within: args.verify_within,
        max_downtime: args.max_downtime,
        max_rpo: args.max_rpo,
        target,
        follower: args.node,
        means,
        rehearsal,
    })
}

/// Returns the reports and whether a signal arrived, or `None` after a dry run.
async fn confirm_and_run(args: &LiveArgs) -> Result<Option<(Vec<DrillReport>, bool)>, LiveError> {
    if let Some(folder) = &args.bin_dir {
        okno_drills::harness::cluster::use_binaries_of(folder);
    }
    let (drills, options) = (live::select(&args.names)?, options(args)?);
    drills.iter().try_for_each(|drill| drill.validate(&options))?;
    let context =
        args.context.as_ref().ok_or_else(|| LiveError::Usage("a live drill needs --context FILE".into()))?;
    let cluster = LiveCluster::open(context)?;
    // Check first, so that the operator knows that the drills are safe before confirming.
    let state = cluster.serving().await?;
    output::warn(&format!("cluster {}: node {} leads in term {}.", cluster.name(), state.leader, state.term));
    for drill in &drills {
        output::warn(&drill.check(&cluster, &options).await?);
    }
    if args.dry_run {
        output::warn("this was a dry run: nothing was done");
        return Ok(None);
    }
    let confirmed = cluster.confirm(&args.yes.clone().unwrap_or_else(|| prompt(cluster.name())))?;
    if let Some(folder) = &args.report {
        let unusable = |error| LiveError::Usage(format!("--report {}: {error}", folder.display()));
        std::fs::create_dir_all(folder).map_err(unusable)?;
    }
    let console =
        Console::start().map_err(|error| LiveError::Unsafe(format!("signals cannot be handled: {error}")))?;
    let mut reports: Vec<DrillReport> = Vec::new();
    for (number, drill) in (1..).zip(&drills) {
        let report = if console.interrupted() || reports.iter().any(|report| report.verdict != Outcome::Held)
        {
            let why =
                Text::new("Серия учений остановлена раньше.", "The series of drills was stopped earlier.");
            drill.skipped(&cluster, &console, why)
        } else {
            console.say(format!("[{number}/{}] {}: {}", drills.len(), drill.name, drill.title));
            match drill.run(&cluster, &confirmed, &options, &console).await {
                Ok(report) => report,
                Err(error) if reports.is_empty() => return Err(error),
                Err(error) => {
                    let why = Text::new(
                        format!("Проверка перед учением не пройдена ({error})."),
                        error.to_string(),
                    );
                    drill.skipped(&cluster, &console, why)
                }
            }
        };
        console.say(drill::line(&report));
        reports.push(report);
    }
    Ok(Some((reports, console.interrupted())))
}

/// Prompts for the cluster's name. Returns an empty string if standard input is not a terminal.
fn prompt(cluster: &str) -> String {
    if !std::io::stdin().is_terminal() {
        return String::new();
    }
    // Ignore a failure to show the prompt, since no input means no confirmation.
    let _ = write!(std::io::stderr(), "Type the cluster's name ({cluster}) to go on: ");
    let mut line = String::new();
    match std::io::stdin().lock().read_line(&mut line) {
        Ok(_) => line,
        Err(_) => String::new(),
    }
}

fn list(format: Format) -> anyhow::Result<()> {
    if format == Format::Json {
        let row = |drill: &live::LiveDrill| serde_json::json!({ "name": drill.name, "faults": drill.faults, "title": drill.title });
        return output::json(&live::ALL.iter().map(row).collect::<Vec<_>>());
    }
    output::print(
        &live::ALL.iter().map(|drill| format!("{:<18} {}\n", drill.name, drill.title)).collect::<String>(),
    )
}
