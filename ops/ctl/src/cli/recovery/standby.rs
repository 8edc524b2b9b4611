//! `oknoctl standby`: shows, promotes, forgets and rehearses a warm standby. The commands work on the backup target and
//! contact no node, since the primary may be gone.

use super::{backup::identities, bucket::BucketArgs};
use crate::cli::{
    Failure,
    confirm::confirm_offline,
    output::{self, Format, key_values, table},
    progress::Bar,
};
use clap::{Args, Subcommand};
use okno_ops::{
    backup::{format_time, inventory::Inventory, now_ms},
    members,
    standby::{
        TURN, between_ms,
        control::{self, Consent, Observed},
        offline::{self, NewCluster},
        settings::LAG_MAX,
        site::{Cut, Report, Site, Sites, Stage},
        trail::HandedOver,
        watch::trouble,
    },
};
use serde_json::{Value, json};
use std::{
    path::PathBuf,
    time::{Duration, Instant},
};
use uuid::Uuid;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The shortest and the longest time for which a promotion watches both sites to see who is running.
const OBSERVE_MIN: Duration = TURN.saturating_mul(4);
const OBSERVE_MAX: Duration = TURN.saturating_mul(12);
/// How long most members may report a problem before the command stops waiting. A member gets over a gap within this
/// time if there is a later backup.
const STUCK_AFTER: Duration = TURN.saturating_mul(20);

#[derive(Debug, Subcommand)]
pub enum StandbyCommand {
    /// Show how far each member of the standby is; exit code 1 if one is behind or silent
    Status {
        #[command(flatten)]
        site: SiteArgs,
        /// Lag or silence above which a member counts as unhealthy [default: 60s]
        #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration)]
        lag_max: Option<Duration>,
    },
    /// Fence the primary for good, and make the standby the working cluster
    ///
    /// The standby's members do the work, and the command waits until they serve. It can be interrupted and run again.
    Promote(PromoteArgs),
    /// Retire a standby, or cancel its unfinished promotion
    Forget {
        #[command(flatten)]
        site: SiteArgs,
        /// The standby's cluster.id
        standby: Uuid,
    },
    /// Build and promote a standby in a spare directory; fences nothing and writes nothing to the target
    Rehearse(RehearseArgs),
    /// Make a stopped member a cluster of one node, if the target was lost with the primary
    PromoteAlone {
        /// Data directory of the member
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
    },
}

#[derive(Debug, Args)]
pub struct SiteArgs {
    /// Directory or bucket URL of the backup target that the standby follows
    #[arg(long, value_name = "DIR|URL")]
    target: PathBuf,
    /// Id of the primary cluster; needed only if the target leaves a choice
    #[arg(long, value_name = "CLUSTER")]
    of: Option<Uuid>,
    #[command(flatten)]
    bucket: BucketArgs,
}

#[derive(Debug, Args)]
pub struct PromoteArgs {
    #[command(flatten)]
    site: SiteArgs,
    /// The standby's cluster.id; needed if the cluster has several standbys
    #[arg(long, value_name = "CLUSTER")]
    to: Option<Uuid>,
    /// The primary is running: close it first, and lose nothing
    #[arg(long)]
    switchover: bool,
    /// Continue before a gap or damage in the archive and lose the later work, or switch over although something may be lost
    #[arg(long)]
    accept_loss: bool,
    /// The primary may not close by itself, and you have made sure that it is switched off
    #[arg(long)]
    force: bool,
    /// How long to wait until the standby serves
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = humantime::parse_duration)]
    wait: Duration,
}

#[derive(Debug, Args)]
pub struct RehearseArgs {
    #[command(flatten)]
    site: SiteArgs,
    /// File with the secret key of an encrypted backup (as age-keygen writes it); may be repeated
    #[arg(long = "identity", value_name = "FILE")]
    secret: Vec<PathBuf>,
    /// Empty directory with room for the database
    #[arg(long, value_name = "DIR")]
    into: PathBuf,
    /// Id and peer address of the node that the directory becomes
    #[arg(long, value_name = "ID=HOST:PORT", default_value = "1=127.0.0.1:7401")]
    member: String,
}

impl SiteArgs {
    fn open(&self) -> Result<Site, Failure> {
        Ok(control::choose(&self.bucket.open(&self.target)?, self.of)?)
    }
}

pub fn run(command: StandbyCommand, format: Format, yes: bool) -> Result<(), Failure> {
    match command {
        StandbyCommand::Status { site, lag_max } => status(&site.open()?, lag_max.unwrap_or(LAG_MAX), format),
        StandbyCommand::Promote(args) => promote(&args, format, yes),
        StandbyCommand::Forget { site, standby } => forget(&site.open()?, standby, format, yes),
        StandbyCommand::Rehearse(args) => rehearse(&args, format),
        StandbyCommand::PromoteAlone { dir } => {
            let new = offline::promote_alone(&dir, |seat, index, time_ms| {
                let what = format!(
                    "This member has cluster {} up to entry {index}, of {}. Nothing fences the old site or the other members \
                     until the target is back: make sure that they are switched off.",
                    seat.of,
                    format_time(time_ms)
                );
                confirm_offline(&what, yes)
            })?;
            print(format, &cluster_json(&new), || {
                format!(
                    "node {} is cluster {} now: start it, then add the other hosts with `oknoctl member add`",
                    new.seat.node, new.seat.cluster
                )
            });
            Ok(())
        }
    }
}

fn print(format: Format, json: &Value, text: impl FnOnce() -> String) {
    output::line(&if format == Format::Json { json.to_string() } else { text() });
}

fn lag(report: &Report) -> Option<f64> {
    (report.current_ms > 0).then(|| between_ms(report.current_ms, now_ms()).as_secs_f64())
}

/// Returns what is wrong with a member.
fn problem(report: Option<&Report>, lag_max: Duration) -> Option<String> {
    let Some(report) = report else { return Some("it has never reported".to_owned()) };
    let silence = between_ms(report.at_ms, now_ms());
    match report.stage {
        Stage::Serving => None,
        _ if silence > lag_max => Some(format!("it has not reported for {} s", silence.as_secs())),
        _ => report.problem.clone().or_else(|| trouble(report, lag_max)),
    }
}

fn status(site: &Site, lag_max: Duration, format: Format) -> Result<(), Failure> {
    let sites = site.read()?;
    let (mut rows, mut members, mut problems) = (Vec::new(), Vec::new(), Vec::new());
    for standby in sites.standbys() {
        for node in sites.members_of(standby) {
            let report = sites.reports_of(standby).find(|report| report.node == node);
            let (problem, shown) = (problem(report, lag_max), report.cloned().unwrap_or_default());
            let stage = report.map_or("absent", |report| report.stage.name());
            members.push(json!({
                "standby": standby, "node_id": node, "stage": stage, "index": shown.index, "lag_seconds": lag(&shown),
                "files_missing": shown.files_missing, "problem": problem,
            }));
            let lag = lag(&shown).map(|lag| format!("{lag:.1} s")).unwrap_or_default();
            let (index, files) = (shown.index.to_string(), shown.files_missing.to_string());
            rows.push([standby.to_string(), node.to_string(), stage.to_owned(), index, lag, files]);
            problems.extend(problem.map(|problem| format!("member {node}: {problem}")));
        }
        problems.extend(sites.unguarded(standby).filter(|_| sites.fence().is_none()));
    }
    problems.extend(sites.unreadable.iter().map(|path| format!("{} is unreadable", path.display())));
    if rows.is_empty() {
        problems.push(format!("cluster {} has no standby", site.0.cluster));
    }
    let forked = sites.heartbeats.iter().filter(|beat| beat.is_forked && sites.fence().is_none());
    problems.extend(
        forked.map(|beat| format!("node {} of the primary has closed with HISTORY_FORKED", beat.node)),
    );
    let heard_ms = sites.heard_ms();
    if sites.fence().is_none() && heard_ms.is_some_and(|ms| between_ms(ms, now_ms()) > lag_max) {
        problems.extend(control::successor(site, &sites)?);
    }
    let json = json!({
        "of": site.0.cluster, "primary_heard_ms": heard_ms, "fenced_for": sites.fence().map(|fence| fence.standby),
        "cut": sites.cut(), "members": members, "problems": problems,
    });
    print(format, &json, || {
        let state = match (sites.fence(), sites.cut(), heard_ms) {
            (Some(fence), Some(cut), _) => {
                format!("is fenced; standby {} continues after entry {cut}", fence.standby)
            }
            (Some(fence), None, _) => format!("is fenced; standby {} is being promoted", fence.standby),
            (None, _, Some(ms)) => format!("was last heard {} s ago", between_ms(ms, now_ms()).as_secs()),
            (None, _, None) => "has not been heard".to_owned(),
        };
        let members = table(["STANDBY", "NODE", "STAGE", "ENTRY", "LAG", "FILES MISSING"], rows);
        format!("cluster {} {state}\n{members}", site.0.cluster)
    });
    if problems.is_empty() { Ok(()) } else { Err(Failure::Broken(problems.join("\n"))) }
}

/// Watches the site folder until it is clear who is running.
fn observe(site: &Site, before: Sites, standby: Uuid, switchover: bool) -> Result<Observed, Failure> {
    let (began, mut observed) = (Instant::now(), Observed { after: before.clone(), before });
    loop {
        std::thread::sleep(POLL_INTERVAL);
        observed.after = site.read()?;
        let all_run = observed.running_members(standby).len() >= observed.after.members_of(standby).len()
            && (!switchover || observed.whole_primary_runs());
        if began.elapsed() >= if all_run { OBSERVE_MIN } else { OBSERVE_MAX } {
            return Ok(observed);
        }
    }
}

fn promote(args: &PromoteArgs, format: Format, yes: bool) -> Result<(), Failure> {
    let (began, site) = (Instant::now(), args.site.open()?);
    let say = |text: &str| {
        if format == Format::Table {
            eprintln!("{text}");
        }
    };
    let consent = Consent { switchover: args.switchover, accept_loss: args.accept_loss, force: args.force };
    let (mut sites, of) = (site.read()?, site.0.cluster);
    let standby = control::choose_standby(&sites, args.to)?;
    if sites.fence().is_none() {
        say("checking which nodes of both sites are running");
        let observed = observe(&site, sites, standby, args.switchover)?;
        if observed.after.fence().is_none() {
            observed.check(&site, standby, consent)?;
            if !observed.running_primary().is_empty() && !consent.accept_loss {
                // The new site has no backup of its own at first.
                let advice = "take a backup with `oknoctl backup now`, or add --accept-loss";
                Inventory::of(&site.0)?
                    .loss(0)
                    .map_or(Ok(()), |loss| Err(Failure::Broken(format!("{loss}: {advice}"))))?;
            }
            let current_ms = observed.after.reports_of(standby).map(|report| report.current_ms).max();
            let loss = if observed.running_primary().is_empty() {
                " The primary is NOT running, so whatever it has not archived is lost; a switchover needs it started first."
            } else {
                ""
            };
            let what = format!(
                "Standby {standby} has the data up to {}. It takes over, and cluster {of} never serves again.{loss}",
                format_time(current_ms.unwrap_or_default())
            );
            if yes {
                say(&what);
            }
            confirm_offline(&what, yes)?;
        }
        sites = observed.after;
    }
    let (fence, is_own) = control::begin(&site, &sites, standby, consent)?;
    say(&if is_own {
        format!("cluster {of} is fenced; the standby waits until it has closed or its lease has ended")
    } else {
        format!(
            "the promotion of this standby began at {}; this command only waits for it",
            format_time(fence.at_ms)
        )
    });
    let sites = wait_until_serving(&site, standby, args.wait)?;
    let (serving, waiting): (Vec<u64>, Vec<u64>) = sites.members_of(standby).into_iter().partition(|node| {
        sites.reports_of(standby).any(|report| report.node == *node && report.stage == Stage::Serving)
    });
    let lossless = matches!(sites.cuts.get(&standby), Some(Cut::Lossless(_)));
    let is_whole = |handed: HandedOver| {
        handed.fence == fence.number && sites.primary().iter().all(|(node, _)| handed.nodes.contains(node))
    };
    let handed = site.0.record().inspect_err(|error| eprintln!("oknoctl: {error}"));
    let has_trail = lossless && handed.is_ok_and(|handed| handed.is_some_and(is_whole));
    let seconds = began.elapsed().as_secs_f64();
    let json = json!({
        "cluster": standby, "from_cluster": of, "index": sites.cut(), "serving": serving, "waiting": waiting,
        "lossless": lossless, "audit_trail_carried": has_trail, "begun_here": is_own, "seconds": seconds,
    });
    let lost = match (lossless, has_trail) {
        (true, true) => "nothing",
        (true, false) => {
            "no work, but the audit records since the last backup: keep the old site's data directories"
        }
        (false, _) => "whatever the old site had not archived, and the audit records since the last backup",
    };
    print(format, &json, || {
        let rest = if waiting.is_empty() {
            String::new()
        } else {
            format!("; {waiting:?} join when they are ready")
        };
        let facts = key_values([
            ("cluster", standby.to_string()),
            ("continues after", format!("entry {} of cluster {of}", sites.cut().unwrap_or_default())),
            ("lost", lost.to_owned()),
            (
                "retention terms",
                if lossless { "as before" } else { "paused: see `oknoctl privacy show`" }.to_owned(),
            ),
            ("serving", format!("nodes {serving:?} after {seconds:.0} s{rest}")),
        ]);
        format!("{facts}\ncheck the service with `oknoctl doctor`, and the scans with `oknoctl file status`")
    });
    if sites.planned.contains(&standby) && !has_trail && !sites.loss_accepted.contains(&standby) {
        return Err(Failure::Broken(format!("the standby serves, but the switchover may have lost {lost}")));
    }
    Ok(())
}

/// Waits until most members serve. Fails if the promotion is cancelled or stuck, or takes longer than `wait`.
fn wait_until_serving(site: &Site, standby: Uuid, wait: Duration) -> Result<Sites, Failure> {
    let (began, mut last_hope) = (Instant::now(), Instant::now());
    loop {
        let sites = match site.read() {
            Ok(sites) => sites,
            Err(error) => {
                return Err(Failure::NotDone(format!(
                    "{error}\nthe promotion goes on: run the command again"
                )));
            }
        };
        if sites.is_forgotten(standby) {
            return Err(Failure::Broken(
                "the promotion was cancelled with `oknoctl standby forget`".to_owned(),
            ));
        }
        let members = sites.members_of(standby).len();
        if 2 * sites.reports_of(standby).filter(|report| report.stage == Stage::Serving).count() > members {
            return Ok(sites);
        }
        let problem = |report: &Report| Some(format!("member {}: {}", report.node, report.problem.as_ref()?));
        let problems: Vec<String> = sites.reports_of(standby).filter_map(problem).collect();
        if 2 * problems.len() < members {
            last_hope = Instant::now();
        }
        if last_hope.elapsed() >= STUCK_AFTER || began.elapsed() >= wait {
            let way_back = if sites.cut().is_none() {
                format!(
                    "--accept-loss or --force may let it go on, and `oknoctl standby forget {standby}` cancels it and opens \
                     the old site again"
                )
            } else {
                "it cannot be cancelled any more; see the logs of the standby's hosts".to_owned()
            };
            let state = "the old site is fenced, and the standby does not serve yet".to_owned();
            let advice = format!("the promotion goes on, and the command can be run again; {way_back}");
            return Err(Failure::NotDone([vec![state], problems, vec![advice]].concat().join("\n")));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn forget(site: &Site, standby: Uuid, format: Format, yes: bool) -> Result<(), Failure> {
    let (sites, of) = (site.read()?, site.0.cluster);
    let what = if sites.fence().is_some_and(|fence| fence.standby == standby) {
        format!("The promotion of standby {standby} is cancelled, and cluster {of} serves again.")
    } else if sites.standbys().contains(&standby) {
        format!("Standby {standby} can never be promoted afterwards.")
    } else {
        format!(
            "No standby {standby} of cluster {of} reports to this target. The nodes forget it if they remember it."
        )
    };
    confirm_offline(&what, yes)?;
    control::forget(site, standby)?;
    print(format, &json!({"of": of, "forgotten": standby}), || what);
    Ok(())
}

fn cluster_json(new: &NewCluster) -> Value {
    json!({
        "cluster": new.seat.cluster, "from_cluster": new.seat.of, "generation": new.generation, "node_id": new.seat.node,
        "index": new.index, "time_ms": new.time_ms, "time": format_time(new.time_ms), "erasures": new.erasures,
    })
}

fn rehearse(args: &RehearseArgs, format: Format) -> Result<(), Failure> {
    let usage = |detail: String| Failure::Usage(format!("--member: {detail}"));
    let [member] = <[_; 1]>::try_from(members::parse(&args.member).map_err(usage)?)
        .map_err(|_| usage("expected one member".to_owned()))?;
    let folder = args.site.bucket.open(&args.site.target)?.choose(args.site.of)?;
    let (identities, bar) = (identities(&args.secret)?, Bar::new(format));
    let rehearsed = offline::rehearse(&folder, &identities, &args.into, member, &bar);
    bar.end();
    let rehearsed = rehearsed?;
    let (seeding, promoting) = (rehearsed.seeding.as_secs_f64(), rehearsed.promoting.as_secs_f64());
    let mut json = cluster_json(&rehearsed.cluster);
    (json["backup"], json["replayed"]) = (json!(rehearsed.backup), json!(rehearsed.replayed));
    (json["seed_seconds"], json["promote_seconds"]) = (json!(seeding), json!(promoting));
    print(format, &json, || {
        let NewCluster { seat, index, time_ms, .. } = &rehearsed.cluster;
        let facts = key_values([
            (
                "seeded from",
                format!("backup {} and {} entries in {seeding:.1} s", rehearsed.backup, rehearsed.replayed),
            ),
            ("up to", format!("entry {index}, {}", format_time(*time_ms))),
            ("promoted", format!("in {promoting:.1} s, as node {} of cluster {}", seat.node, seat.cluster)),
        ]);
        format!(
            "{facts}\nthis node must never get the real target, bucket or connectors; delete its directory afterwards"
        )
    });
    Ok(())
}
