//! One member of a standby. It follows the archive until the target holds a fence for its standby, and then finishes the
//! promotion by itself:
//!
//! 1. It waits until the primary has closed, or until the primary's lease has ended.
//! 2. It proposes the archive's end as the cut. The first proposal holds for all members.
//! 3. It applies the archive up to the cut, notes the erasures that it lacks, and becomes a node.
//!
//! Every step can be repeated, so a member that was stopped or interrupted continues when it runs again. A member lists
//! the archive before it looks for a fence, and applies nothing more until there is a cut. It is therefore never beyond
//! the cut.

use super::{
    between_ms,
    files::{FileFollower, FilesState},
    local::{Local, Promoted, Seat},
    refuse,
    replica::{self, Replica},
    site::{Cut, Fence, Heartbeat, Report, Site, Sites, Stage},
    trail,
    witness::{Request, Witness},
};
use crate::backup::{
    BackupError, NoObserver,
    crypt::Identities,
    generation,
    manifest::{self, Manifest},
    now_ms,
    target::{Folder, Place, Target},
};
use okno_storage::{
    level::FEATURE_LEVEL,
    rocks::RocksOptions,
    state::{AppliedPosition, StateReader},
};
use std::{
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// The number of turns without progress after which a newer backup replaces the replica. The archive is normally a few
/// seconds behind a new backup.
pub const RESEED_TURNS: u32 = 10;
/// The number of turns between readings of the erasure ledger.
const LEDGER_TURNS: u32 = 10;
/// The number of turns that a promotion waits for the newest files.
pub const FILES_TURNS: u32 = 10;
/// The age at which another member's report no longer holds up a promotion whose loss was accepted.
const REPORT_AGE_MAX: Duration = Duration::from_secs(30);
/// The pause before a backup that could not be read is read again.
const SEED_PAUSE: Duration = Duration::from_secs(30);
/// The pause between looks for a new backup's audit trail.
const TRAIL_PAUSE: Duration = Duration::from_secs(10);

pub struct Plan {
    pub seat: Seat,
    pub place: Place,
    pub data: PathBuf,
    pub identities: Identities,
    /// The key of this host's blob store.
    pub files_key: PathBuf,
    pub options: RocksOptions,
    /// The shortest time to wait for a primary that does not answer.
    pub lease: Duration,
    /// True if the member grants leases to the primary.
    pub is_witness: bool,
}

/// The outcome of one turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Turn {
    Continue,
    /// A newer backup is ready to replace the replica. Open the member again.
    Reseeded,
    /// The data directory belongs to a node now.
    Promoted,
}

#[derive(Default)]
struct Shared {
    report: Report,
    reader: Option<StateReader>,
    files_reached: u64,
    /// True once the followed cluster is known to be on the target. A mistyped id must not get a folder there.
    found: bool,
}

/// The part of a member that its threads share.
pub struct Standby {
    plan: Plan,
    shared: Mutex<Shared>,
    witness: Mutex<Witness>,
    trail: Mutex<TrailCopy>,
}

/// The state of the member's copy of the audit trail. Its lock admits one writer.
#[derive(Default)]
struct TrailCopy {
    /// The backup whose trail is here, and the time of the last look for a newer one.
    backup: Option<(String, Instant)>,
    /// True once a promotion has added the records that the primary handed over.
    is_final: bool,
}

/// The state of the thread that follows the log.
pub struct Follower {
    standby: Arc<Standby>,
    local: Local,
    replica: Option<Replica>,
    /// True once the target has shown that no cluster has had the standby's id.
    is_id_new: bool,
    turns: u32,
    stalled_turns: u32,
    files_turns: u32,
    /// The fence's number, and the time at which this process first saw it.
    fenced: Option<(u64, Instant)>,
    /// The last backup that could not be read, with the time and the reason.
    failed_seed: Option<(String, Instant, String)>,
}

impl Standby {
    /// Locks the data directory, and touches neither the database nor the target.
    pub fn open(plan: Plan) -> Result<(Arc<Self>, Follower), BackupError> {
        let local = Local::open(&plan.data, plan.seat.clone())?;
        let witness = (plan.is_witness && !plan.lease.is_zero()).then_some(local.record.directory);
        let shared =
            Mutex::new(Shared { report: Report { witness, ..report_of(&plan.seat) }, ..Shared::default() });
        let witness = Mutex::new(Witness::open(&plan.data)?);
        let standby = Arc::new(Self { plan, shared, witness, trail: Mutex::default() });
        let follower = Follower {
            standby: standby.clone(),
            local,
            replica: None,
            is_id_new: false,
            turns: 0,
            stalled_turns: 0,
            files_turns: 0,
            fenced: None,
            failed_seed: None,
        };
        Ok((standby, follower))
    }

    fn shared(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn folder(&self) -> Result<Folder, BackupError> {
        let (target, of, found) =
            (Target::open(self.plan.place.clone())?, self.plan.seat.of, self.shared().found);
        let folder = if found { target.folder(of) } else { target.choose(Some(of))? };
        self.shared().found = true;
        Ok(folder)
    }

    pub fn report(&self) -> Report {
        Report { at_ms: now_ms(), ..self.shared().report.clone() }
    }

    /// Returns the replica's state, once there is one.
    pub fn reader(&self) -> Option<StateReader> {
        self.shared().reader.clone()
    }

    /// Says how this host's `backup.recipients` would open its backups to more readers than the primary's newest backup has.
    pub fn wider_recipients(&self, own: &[String]) -> Result<Option<String>, BackupError> {
        let Some(newest) = self.folder()?.newest()? else { return Ok(None) };
        let foreign = own
            .iter()
            .find(|key| !newest.recipients.iter().any(|used| used.eq_ignore_ascii_case(key.trim())));
        let reader = foreign
            .map(String::as_str)
            .or(own.is_empty().then_some("anybody"))
            .filter(|_| newest.encrypted());
        Ok(reader.map(|reader| format!("its backup.recipients differs from the primary's: after a promotion, {reader} could read the backups")))
    }

    /// Reports the worst finding about the host, with true if it is a fault. Also tests the writes that a promotion needs.
    pub fn check_host(&self, finding: Option<(bool, String)>) {
        let refused = self.folder().ok().and_then(|folder| generation::test_writes(&folder).err());
        let finding = refused
            .map(|error| (true, format!("a promotion could not write to the target: {error}")))
            .or(finding);
        let report = &mut self.shared().report;
        report.host_is_fit = finding.as_ref().is_none_or(|(is_fault, _)| !is_fault);
        report.host_problem = finding.map(|(_, text)| text);
    }

    fn witness(&self) -> MutexGuard<'_, Witness> {
        self.witness.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Answers a node of the primary with the lease that it may count from the start of its request. It never touches the
    /// target.
    pub fn grant(&self, request: &Request) -> Option<Duration> {
        let is_meant =
            request.cluster == self.plan.seat.of && self.shared().report.witness == Some(request.directory);
        (is_meant && self.witness().grant(self.plan.lease, request.unarchived)).then_some(self.plan.lease)
    }

    /// Brings the audit trail up to date. With a fence, it adds what the primary has handed over.
    fn follow_trail(&self, folder: &Folder, fence: Option<u64>) -> Result<(), BackupError> {
        let mut copy = self.trail.lock().unwrap_or_else(PoisonError::into_inner);
        let is_recent = copy.backup.as_ref().is_some_and(|(_, looked)| looked.elapsed() < TRAIL_PAUSE);
        if fence.is_none() && (copy.is_final || is_recent) {
            return Ok(());
        }
        let Some(newest) = folder.backup_ids()?.pop() else { return Ok(()) };
        if fence.is_some() || copy.backup.as_ref().is_none_or(|(id, _)| *id != newest) {
            copy.is_final = fence.is_some();
            trail::follow(&self.plan.data, folder, &self.plan.identities, fence)?;
        }
        copy.backup = Some((newest, Instant::now()));
        Ok(())
    }

    /// Writes the member's report to the target.
    pub fn publish(&self) -> Result<(), BackupError> {
        Site(self.folder()?).report(&self.report())
    }

    /// Runs one turn of the files' thread, whose state is `follower`. Returns true if there is more to copy at once.
    pub fn files_turn(&self, follower: &mut Option<FileFollower>) -> bool {
        let Some(reader) = self.reader() else { return false };
        let turn = || -> Result<FilesState, BackupError> {
            let follower = match follower {
                Some(follower) => follower,
                None => follower.insert(FileFollower::open(&self.plan.data, &self.plan.files_key, reader)?),
            };
            let folder = self.folder()?;
            let state = follower.turn(&folder, &self.plan.identities)?;
            self.follow_trail(&folder, None).map(|()| state)
        };
        let outcome = turn();
        let mut shared = self.shared();
        shared.report.files_problem = match &outcome {
            Ok(FilesState { unavailable: 0, .. }) => None,
            Ok(state) => Some(format!("{} files are not on the target", state.unavailable)),
            Err(error) => Some(format!("files are not copied: {error}")),
        };
        let Ok(state) = outcome else { return false };
        (shared.report.files_missing, shared.files_reached) = (state.missing, state.reached);
        state.busy
    }

    fn reached(&self, position: &AppliedPosition) {
        let report = &mut self.shared().report;
        (report.index, report.current_ms) = (position.index, report.current_ms.max(position.time_ms));
        report.chain = hex::encode(position.chain);
    }
}

fn report_of(seat: &Seat) -> Report {
    let (standby, node, members) = (seat.cluster, seat.node, seat.members.clone());
    Report { standby, node, members, level: FEATURE_LEVEL, at_ms: now_ms(), ..Report::default() }
}

impl Follower {
    /// Runs one turn. An error goes into the member's report, and the next turn tries again.
    pub fn turn(&mut self) -> Turn {
        let outcome = self.try_turn();
        let problem = outcome.as_ref().err().map(ToString::to_string);
        let before = std::mem::replace(&mut self.standby.shared().report.problem, problem.clone());
        if let Some(problem) = problem.filter(|problem| Some(problem) != before.as_ref()) {
            tracing::warn!(problem, "the standby cannot go on");
        }
        outcome.unwrap_or(Turn::Continue)
    }

    fn try_turn(&mut self) -> Result<Turn, BackupError> {
        let standby = self.standby.clone();
        let replica = match self.replica.take() {
            Some(replica) => Some(replica),
            None => Replica::open(&self.local, &standby.plan.options)?,
        };
        let Some(mut replica) = replica else {
            let folder = standby.folder()?;
            let sites = Site(folder.clone()).read()?;
            self.check_id(&folder, &sites)?;
            let Some(manifest) = newest_backup(&folder, sites.cut())? else {
                return refuse(format!("cluster {} has no backup on the target yet", folder.cluster));
            };
            return self.seed(&folder, &manifest).map(|()| Turn::Continue);
        };
        standby.shared().reader = Some(replica.reader());
        standby.reached(replica.position());
        let outcome = self.advance(&mut replica);
        self.replica = Some(replica);
        outcome
    }

    fn seed(&mut self, folder: &Folder, manifest: &Manifest) -> Result<(), BackupError> {
        if let Some((id, at, why)) = &self.failed_seed
            && *id == manifest.id
            && at.elapsed() < SEED_PAUSE
        {
            return refuse(why.clone());
        }
        let identities = &self.standby.plan.identities;
        if manifest.encrypted() && identities.is_empty() {
            return refuse(
                "the backups are encrypted: set standby.identity to the file with their secret key",
            );
        }
        tracing::info!(backup = manifest.id, bytes = manifest.bytes(), "the standby reads a backup");
        self.standby.shared().report.stage = Stage::Seeding;
        let seeded = replica::seed(&mut self.local, folder, manifest, identities, &NoObserver);
        self.failed_seed =
            seeded.as_ref().err().map(|why| (manifest.id.clone(), Instant::now(), why.to_string()));
        seeded
    }

    fn advance(&mut self, replica: &mut Replica) -> Result<Turn, BackupError> {
        if self.local.record.decided.is_some() {
            return replica.become_node(&self.local, false).map(|()| Turn::Promoted);
        }
        let (standby, before) = (self.standby.clone(), replica.position().index);
        let site = Site(standby.folder()?);
        let end = replica.archive_end(&site.0);
        let sites = site.read()?;
        self.check_turn_is_ours(&sites)?;
        self.check_id(&site.0, &sites)?;
        standby.shared().report.stage =
            if sites.fence().is_some() { Stage::Promoting } else { Stage::Following };
        let has_more = end.as_ref().is_ok_and(|end| *end > before);
        let outcome = end.and_then(|end| match sites.fence() {
            None => self.follow(replica, &site.0, &sites, end),
            Some(fence) => self.promote(replica, &site, &sites, fence, end),
        });
        let stalled = match &outcome {
            Ok(Turn::Continue) => !has_more,
            Err(BackupError::Damaged { .. }) => true,
            _ => false,
        };
        let index = replica.position().index;
        self.stalled_turns = if stalled && index == before { self.stalled_turns + 1 } else { 0 };
        if self.stalled_turns >= RESEED_TURNS {
            self.stalled_turns = 0;
            let helps = |backup: u64| backup > index || sites.cut().is_some_and(|cut| index > cut);
            // An id ends in the backup's index, which spares reading the manifests.
            let indexes =
                site.0.backup_ids()?.into_iter().filter_map(|id| id.rsplit('-').next()?.parse().ok());
            if indexes.into_iter().any(helps)
                && let Some(manifest) =
                    newest_backup(&site.0, sites.cut())?.filter(|found| helps(found.index))
            {
                return self.seed(&site.0, &manifest).map(|()| Turn::Reseeded);
            }
        }
        outcome
    }

    /// Fails if the standby has the id of an earlier cluster, whose fence would close it right after its promotion. Until
    /// this has passed, the member stays in its first stage, in which no flag lets a promotion begin.
    fn check_id(&mut self, folder: &Folder, sites: &Sites) -> Result<(), BackupError> {
        let own = self.standby.plan.seat.cluster;
        if !self.is_id_new && !sites.cuts.contains_key(&own) && generation::is_used(folder, own)? {
            return refuse(format!(
                "cluster.id {own} was used before: give all members of the standby a new one"
            ));
        }
        self.is_id_new = true;
        Ok(())
    }

    fn check_turn_is_ours(&self, sites: &Sites) -> Result<(), BackupError> {
        let own = self.standby.plan.seat.cluster;
        match (sites.cuts.get(&own), sites.fence()) {
            (Some(Cut::Never), _) => {
                refuse("this standby was forgotten: give all its members a new cluster.id to use it again")
            }
            (Some(Cut::Alone(_)), _) => refuse(
                "another member was promoted alone: empty this data directory, remove [standby], and add the host to \
                 that cluster as a new member",
            ),
            (_, Some(fence)) if fence.standby != own => refuse(format!(
                "standby {} is promoted instead of this one: once it serves, empty this data directory and set standby.of \
                 to that id",
                fence.standby
            )),
            _ => Ok(()),
        }
    }

    fn follow(
        &mut self,
        replica: &mut Replica,
        folder: &Folder,
        sites: &Sites,
        end: u64,
    ) -> Result<Turn, BackupError> {
        let standby = &self.standby;
        let replayed =
            replica.replay(folder, end, &standby.plan.identities, |position| standby.reached(position));
        // A member that is stuck before a gap needs the ledger most, because it may have to go on without the target.
        if self.turns.is_multiple_of(LEDGER_TURNS) {
            replica.follow_ledger(&self.local, Some(&Target::of(folder)))?;
        }
        self.turns = self.turns.wrapping_add(1);
        replayed?;
        // An unknown chain does not stop the following, but it does stop a switchover.
        for beat in sites.heartbeats.iter().filter(|beat| !beat.chain.is_empty()) {
            if replica.differs(beat.applied, &beat.chain)? {
                return refuse(format!(
                    "node {} of the primary has another entry {} than the standby",
                    beat.node, beat.applied
                ));
            }
        }
        // An idle primary commits rarely, but its heartbeats say that there is nothing more.
        let newest = sites.heartbeats.iter().max_by_key(|beat| (beat.applied, beat.at_ms));
        if let Some(beat) = newest.filter(|beat| beat.applied <= replica.position().index) {
            let report = &mut standby.shared().report;
            report.current_ms = report.current_ms.max(beat.at_ms);
        }
        Ok(Turn::Continue)
    }

    fn promote(
        &mut self,
        replica: &mut Replica,
        site: &Site,
        sites: &Sites,
        fence: &Fence,
        end: u64,
    ) -> Result<Turn, BackupError> {
        let standby = self.standby.clone();
        let Plan { seat, identities, .. } = &standby.plan;
        standby.witness().fence()?;
        let decision = match sites.cuts.get(&seat.cluster) {
            Some(decision) => *decision,
            None => match self.propose(replica, &site.0, sites, fence, end)? {
                Some(proposal) => site.cut(seat.cluster, proposal)?,
                None => return Ok(Turn::Continue),
            },
        };
        // Any other decision is reported in the next turn.
        let (Cut::At(cut) | Cut::Lossless(cut)) = decision else { return Ok(Turn::Continue) };
        replica.replay(&site.0, cut, identities, |position| standby.reached(position))?;
        if replica.position().index > cut {
            let detail =
                format!("it has entries after {cut}, where the others continue, and needs an older backup");
            return Err(BackupError::damaged("the standby's database", detail));
        }
        self.files_turns += 1;
        if standby.shared().files_reached < cut && self.files_turns <= FILES_TURNS {
            return Ok(Turn::Continue);
        }
        if let Err(error) = standby.follow_trail(&site.0, Some(fence.number)) {
            tracing::warn!(%error, "this member lacks the newest records of the audit trail");
        }
        replica.follow_ledger(&self.local, Some(&Target::of(&site.0)))?;
        if !site.take_seat(seat.cluster, seat.node, self.local.record.directory)? {
            return refuse(format!(
                "node {} was promoted from another data directory, and a node id dies with its data: remove [standby], \
                 and add this host under a new id (`oknoctl member replace`)",
                seat.node
            ));
        }
        let claimed = generation::claim(&site.0, replica.generation(), seat.cluster, cut)?;
        if claimed.unrecorded {
            generation::test_writes(&site.0)?;
            return refuse("the target has not recorded the new cluster's generation");
        }
        replica.decide(&mut self.local, decision, claimed.generation)?;
        replica.become_node(&self.local, false).map(|()| Turn::Promoted)
    }

    /// Returns the cut that this member proposes, or `None` while the primary may still serve.
    fn propose(
        &mut self,
        replica: &mut Replica,
        folder: &Folder,
        sites: &Sites,
        fence: &Fence,
        end: u64,
    ) -> Result<Option<Cut>, BackupError> {
        let plan = &self.standby.plan;
        let seen =
            self.fenced.filter(|(number, _)| *number == fence.number).map_or_else(Instant::now, |(_, at)| at);
        self.fenced = Some((fence.number, seen));
        let primary = sites.primary();
        let closed: Vec<u64> = primary
            .iter()
            .filter_map(|(_, beat)| beat.and_then(|beat| beat.closed))
            .filter_map(|(number, index)| (number == fence.number).then_some(index))
            .collect();
        let leases =
            primary.iter().filter_map(|(_, beat)| *beat).map(|beat| Duration::from_millis(beat.lease_ms));
        // The tenth allows for clocks that run at different rates, and for the time that a node needs to close.
        let expired = seen.elapsed() >= leases.fold(plan.lease, Duration::max) / 10 * 11;
        let all_closed = !closed.is_empty() && closed.len() == primary.len();
        if !all_closed {
            let directory = self.local.record.directory;
            let trusts_another = |beat: &&Heartbeat| {
                beat.witnesses.get(&fence.standby).is_some_and(|all| !all.contains(&directory))
            };
            let other = sites.heartbeats.iter().find(trusts_another);
            let other = other.map(|beat| {
                format!("node {} takes grants from an earlier data directory of this member", beat.node)
            });
            match sites.unguarded(fence.standby).or(other) {
                _ if !expired => return Ok(None),
                Some(why) if !sites.forced.contains(&fence.standby) => {
                    return refuse(format!("the primary has not closed, and {why}"));
                }
                _ => {}
            }
        }
        let accepted = sites.loss_accepted.contains(&fence.standby);
        let (reach, damage) = replica.reach(folder, &plan.identities)?;
        let is_recent = |report: &&Report| !accepted || between_ms(report.at_ms, now_ms()) < REPORT_AGE_MAX;
        if let Some(ahead) =
            sites.reports_of(fence.standby).filter(is_recent).find(|other| other.index > reach)
        {
            return Err(damage.unwrap_or_else(|| replica::gap(reach, ahead.index)));
        }
        // The promotion can be cancelled only until the cut, so everything that may fail is tried before it.
        generation::test_writes(folder)?;
        let acknowledged = closed.into_iter().max().unwrap_or(0);
        if all_closed && reach >= acknowledged {
            // No cut lies before this entry, unless a loss is accepted.
            replica
                .replay(folder, acknowledged, &plan.identities, |position| self.standby.reached(position))?;
            let mut has_forked = false;
            for beat in primary.iter().filter_map(|(_, beat)| *beat) {
                has_forked |= beat.is_forked
                    || replica.differs(beat.closed.map_or(0, |(_, index)| index), &beat.closed_chain)?;
            }
            return match (has_forked, self.standby.follow_trail(folder, Some(fence.number))) {
                (false, Ok(())) => Ok(Some(Cut::Lossless(reach))),
                _ if accepted => Ok(Some(Cut::At(reach))),
                (true, _) => refuse(
                    "the primary has another history than the standby or cannot read its own, so a switchover may lose work",
                ),
                (_, Err(error)) => refuse(format!("the audit trail cannot be carried over: {error}")),
            };
        }
        let unarchived = self.standby.witness().promises.unarchived;
        match damage {
            _ if accepted && (expired || reach < end) => Ok(Some(Cut::At(reach))),
            Some(damage) => Err(damage),
            None if reach < end => Err(replica::gap(reach, end)),
            None if reach < unarchived && expired => refuse(format!(
                "the primary worked without its target up to entry {unarchived}, but its archive ends at {reach}"
            )),
            None if reach >= acknowledged.max(unarchived) => Ok(Some(Cut::At(reach))),
            None if !expired => Ok(None),
            None => {
                refuse(format!("the primary closed at entry {acknowledged}, but its archive ends at {reach}"))
            }
        }
    }
}

/// Returns the newest readable backup that is not later than the cut.
fn newest_backup(folder: &Folder, cut: Option<u64>) -> Result<Option<Manifest>, BackupError> {
    let usable =
        manifest::readable(folder)?.into_iter().filter(|found| cut.is_none_or(|cut| found.index <= cut));
    Ok(usable.max_by_key(|found| found.index))
}

impl Promoted {
    /// Tells the old site and the operator that this node serves. A member that was promoted alone sets its fence only
    /// now. Returns a description of the conflict if the target shows that others have taken over as well.
    pub fn announce(&self, target: &Target) -> Result<Option<String>, BackupError> {
        if !target.clusters()?.contains(&self.seat.of) {
            return Ok(None);
        }
        let (site, own) = (Site(target.folder(self.seat.of)), self.seat.cluster);
        let (fence, _) = match site.cut(own, self.cut)? {
            cut if cut == self.cut => site.fence(&site.read()?, own)?,
            Cut::Never => {
                return Ok(Some(format!(
                    "this standby was forgotten, so cluster {} may serve too",
                    self.seat.of
                )));
            }
            _ => return Ok(Some("other members of this standby were promoted separately".to_owned())),
        };
        if fence.standby != own {
            return Ok(Some(format!("standby {} was promoted too", fence.standby)));
        }
        let index = self.cut.index().unwrap_or(0);
        site.report(&Report { stage: Stage::Serving, index, ..report_of(&self.seat) }).map(|()| None)
    }
}
