//! The pulled copy: a second target that a host fills by itself, and that no node can reach.
//!
//! The source may be in an attacker's hands. So a pull never overwrites a file of the copy, copies no deletion, checks each
//! file against its recorded checksum, and prunes by its own policy and by the times at which backups arrived. The copy is
//! an ordinary target, which every release can restore.

use super::{
    BackupError, Observer, Phase, archive,
    files::{follow, maintenance, sample::Sample},
    format_time, generation,
    inventory::Inventory,
    ledger,
    manifest::{self, Manifest},
    objects::{self, HashingWriter, Progress, StoredForm, StoredForms},
    rehearsal::Receipt,
    retention::{self, Policy, select_retained},
    sidecar::Sidecars,
    take,
    target::{Folder, Record, Target, Work, WorkLock},
    throttle::Throttle,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

const DAY_MS: i64 = 86_400_000;
/// The number of problems that a result names.
const PROBLEMS_MAX: usize = 20;

/// What a pull leaves on the source, so that the nodes notice when pulls stop.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pulled {
    pub at_ms: i64,
    pub problem: Option<String>,
}

impl Record for Pulled {
    const FILE: &'static str = "pulled.json";
}

/// The time by which the copy retains each backup that has ever arrived. A backup that the copy has pruned stays listed for
/// as long as the source has it, so it is not pulled again.
#[derive(Default, Serialize, Deserialize)]
struct Arrivals(BTreeMap<String, i64>);

impl Record for Arrivals {
    const FILE: &'static str = "arrivals.json";
}

/// Returns true if pulls fill this folder. No node records a policy there.
pub fn is_copy(folder: &Folder) -> Result<bool, BackupError> {
    Ok(folder.try_record::<Arrivals>()?.is_some())
}

pub struct Options {
    pub policy: Policy,
    pub now_ms: i64,
    /// If set, the source's files that were written after this time are set aside.
    pub before_ms: Option<i64>,
}

#[derive(Debug, Default, Serialize)]
pub struct Outcome {
    pub backups: Vec<String>,
    pub files: u64,
    pub bytes: u64,
    pub pruned: Vec<String>,
    /// The files of the erasure ledger that [`Options::before_ms`] has set aside.
    pub set_aside: Vec<PathBuf>,
    pub problems: Vec<String>,
}

pub(super) struct Puller<'a> {
    from: &'a Target,
    to: &'a Target,
    options: &'a Options,
    progress: Progress<'a>,
    outcome: Outcome,
}

/// Brings the copy `to` up to date with `from`.
pub fn pull(
    from: &Target,
    to: &Target,
    options: &Options,
    observer: &dyn Observer,
) -> Result<Outcome, BackupError> {
    let progress = Progress { observer, throttle: Throttle::new(0), phase: Phase::Store, done: 0, total: 0 };
    let mut puller = Puller { from, to, options, progress, outcome: Outcome::default() };
    for cluster in to.clusters()? {
        if to.folder(cluster).try_record::<Policy>()?.is_some() {
            return Err(BackupError::Refused(format!(
                "{} is a target that nodes write to, and no copy: are --from and --to swapped?",
                to.root().display()
            )));
        }
    }
    // No backup may arrive before the erasures and generations that its restore must know.
    puller.ledger()?;
    for cluster in from.clusters()? {
        puller.folder(&from.folder(cluster), &to.folder(cluster))?;
    }
    puller.ledger()?;
    let latest = to.latest()?;
    for folder in &latest {
        let found = Inventory::of(folder)?;
        found.loss(0).into_iter().for_each(|loss| puller.problem(loss));
        let is_stale = |newest: &&Manifest| {
            options.before_ms.is_none() && options.now_ms - newest.created_ms > 2 * DAY_MS
        };
        if let Some(newest) = found.usable().next_back().filter(is_stale) {
            puller.problem(format!("no backup has arrived since that of {}", newest.created));
        }
        if options.before_ms.is_none() && !from.clusters()?.contains(&folder.cluster) {
            puller.problem(format!("the source has lost the folder of cluster {}", folder.cluster));
        } else if options.before_ms.is_none()
            && let Some(loss) = Inventory::of(&from.folder(folder.cluster))?.loss(0)
        {
            puller.problem(format!("on the source, {loss}"));
        }
    }
    if latest.is_empty() {
        puller.problem("the copy has no backup".to_owned());
    }
    retention::expired(to, &options.policy, options.now_ms)?.into_iter().for_each(|old| puller.problem(old));
    let pulled = Pulled { at_ms: options.now_ms, problem: puller.outcome.problems.first().cloned() };
    for copy in latest.iter().filter(|_| options.before_ms.is_none()) {
        // The source may be read-only for this host.
        let (source, rehearsed) = (from.folder(copy.cluster), copy.record::<Receipt>());
        let newer =
            rehearsed.filter(|own| source.record::<Receipt>().is_none_or(|known| known.at_ms < own.at_ms));
        if let Err(error) =
            source.put_record(&pulled).and_then(|()| newer.map_or(Ok(()), |own| source.put_record(&own)))
        {
            tracing::warn!(%error, "the nodes are not told of the pull");
        }
    }
    Ok(puller.outcome)
}

impl Puller<'_> {
    pub(super) fn problem(&mut self, text: String) {
        if self.outcome.problems.len() < PROBLEMS_MAX && !self.outcome.problems.contains(&text) {
            self.outcome.problems.push(text);
        }
    }

    fn place_in_copy(&self, source: &Path) -> PathBuf {
        self.to.root().join(source.strip_prefix(self.from.root()).unwrap_or(source))
    }

    fn is_late(&self, source: &Path) -> Result<bool, BackupError> {
        let Some(before_ms) = self.options.before_ms else { return Ok(false) };
        Ok(self.from.medium().stat(source)?.is_some_and(|found| found.modified_ms > before_ms))
    }

    /// Copies a file that the copy lacks. Returns its form, or `None` if it is gone or `is_right` refuses it.
    pub(super) fn copy(
        &mut self,
        source: &Path,
        lock: &mut WorkLock,
        is_right: impl FnOnce(&StoredForm) -> bool,
    ) -> Result<Option<StoredForm>, BackupError> {
        self.progress.observer.step("pull")?;
        let place = self.place_in_copy(source);
        let Some((_, file)) = self.from.medium().open(source)? else { return Ok(None) };
        let mut staged = HashingWriter::new(self.to.medium().stage(&lock.temporary(), &place)?);
        objects::copy(file, &mut staged, &mut self.progress)
            .map_err(|error| error.into_error(source, &place))?;
        let form = (staged.bytes, objects::sum(staged.hash));
        if !is_right(&form) {
            self.problem(format!("{} is damaged, and was not copied", source.display()));
            return staged.into.discard().map(|()| None);
        }
        staged.into.sync()?;
        staged.into.commit()?;
        (self.outcome.files, self.outcome.bytes) = (self.outcome.files + 1, self.outcome.bytes + form.0);
        Ok(Some(form))
    }

    /// Copies the erasure ledger and the generations of restored clusters.
    fn ledger(&mut self) -> Result<(), BackupError> {
        type Files = fn(&Target) -> Result<Vec<PathBuf>, BackupError>;
        type Read = fn(&Target, &Path) -> Result<Option<Vec<u8>>, BackupError>;
        let kinds: [(Files, Read); 2] =
            [(ledger::files, ledger::read_file), (generation::files, generation::read_file)];
        for (files, read) in kinds {
            let present = BTreeSet::from_iter(files(self.to)?);
            for source in files(self.from)? {
                let place = self.place_in_copy(&source);
                if present.contains(&place) {
                    continue;
                }
                // A late generation is kept, because a gap in the numbers does no harm.
                if source.starts_with(self.from.root().join(ledger::FOLDER)) && self.is_late(&source)? {
                    let is_new = !self.outcome.set_aside.contains(&source);
                    self.outcome.set_aside.extend(is_new.then_some(source));
                    continue;
                }
                match read(self.from, &source) {
                    Err(error @ BackupError::Damaged { .. }) => self.problem(error.to_string()),
                    read => drop(read?.map(|bytes| self.to.medium().create(&place, &bytes)).transpose()?),
                }
            }
        }
        Ok(())
    }

    fn folder(&mut self, source: &Folder, copy: &Folder) -> Result<(), BackupError> {
        let mut arrivals: Arrivals = copy.try_record()?.unwrap_or_default();
        let (listed, is_first) = (manifest::readable(source)?, arrivals.0.is_empty());
        let (present, mut new) = (copy.backup_ids()?, Vec::new());
        for backup in
            listed.iter().filter(|one| !arrivals.0.contains_key(&one.id) && !present.contains(&one.id))
        {
            if !self.is_late(&source.backups().join(&backup.id).join(manifest::FILE))? {
                new.push(backup.clone());
            }
        }
        let mut held = manifest::readable(copy)?;
        let Some(oldest) = held.iter().chain(&new).map(|one| one.index).min() else { return Ok(()) };
        let mut lock =
            copy.lock_exclusive(Work::Backup, &format!("a pull, process {}", std::process::id()))?;
        let mut archived = 0;
        for generation in archive::generations(source)? {
            self.archive(source, copy, (generation, oldest), &mut lock)?;
            archived = archive::last_segment(copy, generation, 0)?.map_or(archived, |last| last.to);
        }
        maintenance::pull(source, copy, (oldest, follow::reached(source).min(archived)), self, &mut lock)?;
        let (forms, mut has_arrived) = (StoredForms::of(&listed), false);
        for mut backup in new {
            if self.objects(source, copy, &mut backup, (&forms, &mut StoredForms::of(&held)), &mut lock)? {
                take::publish(copy, &mut lock, &backup, self.progress.observer)?;
                // Only the first pull believes the dates, since all its backups arrive at once.
                let now_ms = self.options.now_ms;
                arrivals
                    .0
                    .insert(backup.id.clone(), if is_first { backup.created_ms.min(now_ms) } else { now_ms });
                self.outcome.backups.push(backup.id.clone());
                held.push(backup);
                has_arrived = true;
            }
        }
        if !has_arrived {
            return Ok(());
        }
        arrivals.0.retain(|id, _| listed.iter().chain(&held).any(|one| one.id == *id));
        copy.put_record(&arrivals)?;
        if let Some(sample) =
            source.record::<Sample>().filter(|one| self.outcome.backups.contains(&one.backup))
        {
            copy.put_record(&sample)?;
        }
        let Options { policy, now_ms, .. } = self.options;
        let choose = |usable: &[&Manifest]| {
            let dated = usable
                .iter()
                .map(|one| (one.id.clone(), arrivals.0.get(&one.id).copied().unwrap_or(*now_ms)));
            let mut dated = Vec::from_iter(dated);
            dated.sort_by_key(|(_, at_ms)| *at_ms);
            // No number of forged backups displaces one of the last days.
            let recent = dated.iter().filter(|(_, at_ms)| (now_ms - at_ms) / DAY_MS < policy.daily as i64);
            recent.map(|(id, _)| id.clone()).chain(select_retained(&dated, policy)).collect()
        };
        self.outcome
            .pruned
            .extend(retention::prune_by(copy, &lock, choose, false, self.progress.observer)?.backups);
        Ok(())
    }

    /// Copies a generation's segments after the entry `oldest`. Shorter versions stay, since a longer one may be forged.
    fn archive(
        &mut self,
        source: &Folder,
        copy: &Folder,
        (generation, oldest): (u64, u64),
        lock: &mut WorkLock,
    ) -> Result<(), BackupError> {
        let (sidecars, present) = (
            Sidecars::list(source, generation)?,
            BTreeSet::from_iter(archive::all_segments(copy, generation)?),
        );
        // After a cut-off, the shorter versions are all that is left.
        let list = if self.options.before_ms.is_some() { archive::all_segments } else { archive::segments };
        for name in
            list(source, generation)?.into_iter().filter(|name| name.to > oldest && !present.contains(name))
        {
            let path = source.archive(generation).join(name.text());
            if !self.is_late(&path)?
                && let Some(form) =
                    self.copy(&path, lock, |form| form.0 > 0 && sidecars.allow(&name, form))?
                && let Some(sidecar) = sidecars.of(&name).iter().find(|one| one.describes(&form))
            {
                sidecar.write(copy, generation)?;
            }
        }
        Ok(())
    }

    /// Copies a backup's files, and returns false if one is missing. The manifest gets the forms that the copy has, because
    /// the source may have encrypted the same content again.
    fn objects(
        &mut self,
        source: &Folder,
        copy: &Folder,
        backup: &mut Manifest,
        (forms, held): (&StoredForms, &mut StoredForms),
        lock: &mut WorkLock,
    ) -> Result<bool, BackupError> {
        let (id, set, is_encrypted) = (backup.id.clone(), backup.recipients_name.clone(), backup.encrypted());
        for file in backup.database.iter_mut().chain(&mut backup.software) {
            let [from, to] =
                [source, copy].map(|folder| objects::path(folder, &set, is_encrypted, &file.sha256));
            let size = copy.medium().stat(&to)?.map(|found| found.size);
            let form = match held.forms(&set, &file.sha256).iter().rfind(|form| Some(form.0) == size) {
                Some(form) => Some(form.clone()),
                None => self.copy(&from, lock, |form| forms.forms(&set, &file.sha256).contains(form))?,
            };
            let Some(form) = form else {
                if source.backup_ids()?.last() == Some(&id) {
                    self.problem(format!(
                        "backup {id} of {} lacks {}",
                        format_time(backup.time_ms),
                        from.display()
                    ));
                }
                return Ok(false);
            };
            (file.stored_size, file.stored_sha256) = form;
            held.note(&set, file);
        }
        Ok(true)
    }
}
