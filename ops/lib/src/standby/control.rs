//! The operator's side of a standby: choosing it on a target, the checks before a promotion, and forgetting it. These
//! functions only set the fence. The standby's members do the rest, so an interrupted command loses nothing.

use super::{
    between_ms, refuse,
    settings::LAG_MAX,
    site::{Cut, Fence, Report, Site, Sites, Stage},
};
use crate::backup::{BackupError, generation, inventory::Inventory, lineage, manifest, target::Target};
use uuid::Uuid;

/// What the operator allows a promotion to do.
#[derive(Debug, Clone, Copy, Default)]
pub struct Consent {
    /// Close a primary that is running.
    pub switchover: bool,
    /// Continue before a gap or damage in the archive, or without some scans.
    pub accept_loss: bool,
    /// Go on although the primary may not close by itself.
    pub force: bool,
}

/// Returns the site folder of the cluster `of`. Without it, returns that of the only cluster whose standby has not taken
/// over, or else that of the latest promotion.
pub fn choose(target: &Target, of: Option<Uuid>) -> Result<Site, BackupError> {
    if of.is_some() {
        return target.choose(of).map(Site);
    }
    let (mut open, mut done) = (Vec::new(), Vec::new());
    for cluster in target.clusters()? {
        let sites = Site(target.folder(cluster)).read()?;
        match sites.cut() {
            Some(_) => done.push((target.folder(cluster).newest()?.map(|own| own.generation), cluster)),
            None if !sites.reports.is_empty() => open.push(cluster),
            None => {}
        }
    }
    match (open.as_slice(), done.into_iter().max()) {
        ([cluster], _) => Ok(Site(target.folder(*cluster))),
        ([], Some((_, cluster))) => Ok(Site(target.folder(cluster))),
        ([], None) => refuse(format!("no standby reports to {}", target.root().display())),
        _ => refuse(format!("several clusters have a standby, name one with --of: {}", list(&open))),
    }
}

fn list<T: ToString>(items: impl IntoIterator<Item = T>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

/// Returns the standby named by `to`, or else the one that is being promoted, or else the only one.
pub fn choose_standby(sites: &Sites, to: Option<Uuid>) -> Result<Uuid, BackupError> {
    let standbys = Vec::from_iter(sites.standbys());
    match (to.or(sites.fence().map(|fence| fence.standby)), standbys.as_slice()) {
        (_, []) => refuse("the cluster has no standby"),
        (Some(to), _) if standbys.contains(&to) => Ok(to),
        (Some(to), _) => refuse(format!("the cluster has no standby {to}; it has: {}", list(&standbys))),
        (None, [only]) => Ok(*only),
        (None, _) => {
            refuse(format!("the cluster has several standbys, name one with --to: {}", list(&standbys)))
        }
    }
}

/// Describes the cluster that a restore or recovery has put in the place of a silent primary, if there is one. It knows
/// nothing of the standby, so no fence would close it.
pub fn successor(site: &Site, sites: &Sites) -> Result<Option<String>, BackupError> {
    let own = manifest::readable(&site.0)?.pop();
    let (genesis, generation) = own.map(|own| (own.genesis, own.generation)).unwrap_or_default();
    let later = lineage::successors(&site.0, &genesis, generation)?;
    let mut found = Vec::from_iter(later.iter().map(|first| first.cluster));
    // A restore without a backup of its own was a trial if the primary has worked since.
    for (cluster, _) in generation::unstarted(&site.0)? {
        let is_silent_since = match site.beats_at_restore(cluster)? {
            Some(then) => sites.heartbeats.iter().all(|beat| then.contains(beat)),
            // An earlier release has left only the time.
            None => generation::claimed_ms(&site.0, cluster)? > sites.heard_ms(),
        };
        found.extend(is_silent_since.then_some(cluster));
    }
    Ok(found.first().map(|cluster| {
        format!("cluster {cluster} was restored or recovered in the place of cluster {}", site.0.cluster)
    }))
}

/// Fails if a standby has entries that the target lacks, as after a revert of the nodes together with their target.
pub fn check_restore(site: &Site) -> Result<(), BackupError> {
    // A standby follows the archive, so its report is read first.
    let sites = site.read()?;
    if let Err(error) = sites.expect_readable("standby-") {
        return refuse(format!(
            "{error}, so the standby may have more than the target; --accept-loss restores anyway"
        ));
    }
    let following =
        sites.reports.iter().filter(|one| sites.fence().is_none() && !sites.is_forgotten(one.standby));
    let Some(report) = following.max_by_key(|report| report.index) else { return Ok(()) };
    match Inventory::of(&site.0)?.spans().pop().filter(|last| last.to.index < report.index) {
        Some(last) => refuse(format!(
            "standby {} has entry {}, but the target ends at {}. `oknoctl standby promote --switchover --accept-loss` keeps \
             the standby's work and erasures; a restore with --accept-loss gives them up",
            report.standby, report.index, last.to
        )),
        None => Ok(()),
    }
}

/// Returns what the operator who restores a cluster must know about its standbys.
pub fn restore_warnings(sites: &Sites) -> Vec<String> {
    if let Some(fence) = sites.fence() {
        return vec![format!(
            "standby {} was promoted in the place of this cluster, and may have later work: make sure that it is switched off \
             before you start these nodes, or restore it instead with --of",
            fence.standby
        )];
    }
    let warning = |standby: Uuid| {
        format!(
            "standby {standby} follows the old cluster, and does not protect the new one: retire it with `oknoctl standby \
             forget`, empty its data directories, and give it a new cluster.id and standby.of"
        )
    };
    sites.standbys().into_iter().map(warning).collect()
}

/// Two readings of a site folder, some seconds apart. Whoever has written in between is running.
pub struct Observed {
    pub before: Sites,
    pub after: Sites,
}

impl Observed {
    pub fn running_primary(&self) -> Vec<u64> {
        let changed = self.after.heartbeats.iter().filter(|beat| !self.before.heartbeats.contains(beat));
        changed.map(|beat| beat.node).collect()
    }

    pub fn whole_primary_runs(&self) -> bool {
        let running = self.running_primary();
        !running.is_empty() && self.after.primary().iter().all(|(id, _)| running.contains(id))
    }

    pub fn running_members(&self, standby: Uuid) -> Vec<&Report> {
        self.after.reports_of(standby).filter(|report| !self.before.reports.contains(report)).collect()
    }

    /// Fails with the reason why `standby` must not be promoted now.
    pub fn check(&self, site: &Site, standby: Uuid, consent: Consent) -> Result<(), BackupError> {
        self.after.expect_readable(&format!("cut-{standby}"))?;
        let primary = self.running_primary();
        if primary.is_empty()
            && !consent.force
            && let Some(why) = successor(site, &self.after)?
        {
            return refuse(format!(
                "{why}, and the standby has none of its work: make sure that it is switched off, and add --force"
            ));
        }
        // A working site must not close for a standby that keeps the offices waiting, or that lacks scans for good.
        let is_planned = consent.switchover && !consent.accept_loss && !primary.is_empty();
        let lag = |report: &Report| between_ms(report.current_ms, self.after.heard_ms().unwrap_or(0));
        let (members, running) = (self.after.members_of(standby), self.running_members(standby));
        if let Some(pair) = running.windows(2).find(|pair| pair[0].members != pair[1].members) {
            return refuse(format!(
                "members {} and {} differ in standby.members",
                pair[0].node, pair[1].node
            ));
        }
        let forked = self.after.heartbeats.iter().find(|beat| beat.is_forked && primary.contains(&beat.node));
        if let Some(beat) = forked.filter(|_| !consent.accept_loss) {
            return refuse(format!(
                "node {} has another history than the target or the standby (HISTORY_FORKED): --accept-loss continues with the \
                 standby's, and loses what only the nodes have",
                beat.node
            ));
        }
        let is_unfit = |report: &Report| report.host_problem.is_some() && !report.host_is_fit;
        let problem = |id: &u64| match running.iter().find(|report| report.node == *id) {
            None => Some(format!("member {id} is not running")),
            Some(report) if is_unfit(report) && !primary.is_empty() && !consent.force => {
                report.host_problem.as_ref().map(|why| format!("member {id} could not serve: {why}"))
            }
            Some(report) => match (&report.problem, report.stage) {
                (Some(_), Stage::Following) if consent.accept_loss => None,
                (Some(problem), _) => {
                    Some(format!("member {id} has the data up to entry {}: {problem}", report.index))
                }
                (None, Stage::Seeding) => Some(format!("member {id} is still reading a backup")),
                (None, _) if is_planned && lag(report) > LAG_MAX => {
                    Some(format!("member {id} is {} s behind", lag(report).as_secs()))
                }
                (None, _) if is_planned => {
                    report.files_problem.as_ref().map(|why| format!("member {id}: {why}"))
                }
                (None, _) => None,
            },
        };
        let problems: Vec<String> = members.iter().filter_map(problem).collect();
        if 2 * problems.len() >= members.len() {
            let has_gap = running.iter().any(|report| {
                report.stage == Stage::Following
                    && !is_unfit(report)
                    && (report.problem.is_some() || report.files_problem.is_some())
            });
            let advice =
                if has_gap { "\n--accept-loss promotes the standby with the data that it has" } else { "" };
            return refuse(format!(
                "most members of the standby are not ready:\n{}{advice}",
                problems.join("\n")
            ));
        }
        if !primary.is_empty() && !consent.switchover {
            return refuse(format!(
                "the old site is alive (its nodes {} are running): --switchover closes it first, and loses nothing",
                list(&primary)
            ));
        }
        let all_answer = self.whole_primary_runs();
        if consent.switchover && !consent.accept_loss {
            let doubt = if all_answer {
                let mut beats = self.after.primary().into_iter().filter_map(|(_, beat)| beat);
                beats.find(|beat| beat.chain.is_empty()).map(|beat| {
                    format!("node {} does not report its hash chain: upgrade or repair it", beat.node)
                })
            } else {
                Some(
                    "not every node of the primary is running and writes to the target: start them"
                        .to_owned(),
                )
            };
            if let Some(why) = doubt {
                return refuse(format!(
                    "a switchover cannot rule out a loss, because {why}, or add --accept-loss"
                ));
            }
        }
        let unguarded = self.after.unguarded(standby).filter(|_| !all_answer);
        let elsewhere = self.after.primary().iter().any(|(_, beat)| beat.is_some_and(|beat| beat.elsewhere));
        match (unguarded, elsewhere) {
            _ if consent.force => Ok(()),
            (Some(why), _) => refuse(format!(
                "the old site may go on serving, because {why}: make sure that it is switched off, and add --force"
            )),
            (None, true) => refuse(
                "the cluster has another standby on another target: make sure that nobody promotes that one, and add --force",
            ),
            (None, false) => Ok(()),
        }
    }
}

/// Begins the promotion of `standby`. Returns its fence, and false if another command had begun it. Fails if another
/// standby is being promoted.
pub fn begin(
    site: &Site,
    seen: &Sites,
    standby: Uuid,
    consent: Consent,
) -> Result<(Fence, bool), BackupError> {
    let (fence, is_own) = site.fence(seen, standby)?;
    if fence.standby != standby {
        return refuse(format!("standby {} is promoted already, so standby {standby} is not", fence.standby));
    }
    if consent.switchover {
        site.mark_planned(standby)?;
    }
    if consent.accept_loss {
        site.accept_loss(standby)?;
    }
    if consent.force {
        site.force(standby)?;
    }
    Ok((fence, is_own))
}

/// Makes sure that `standby` is never promoted, which also cancels its unfinished promotion. The primary then needs no
/// lease for it.
pub fn forget(site: &Site, standby: Uuid) -> Result<(), BackupError> {
    match site.cut(standby, Cut::Never)? {
        Cut::Never => Ok(()),
        _ => refuse(format!("standby {standby} has taken over already; only a failback returns the work")),
    }
}
