//! The pulled copy: a second target that a host fills by itself, and that no node can reach.
//!
//! The source may be in an attacker's hands. So a pull never overwrites a sound file of the copy, copies no deletion, checks each
//! file against its recorded checksum, and prunes by its own policy and by the times at which backups arrived. The copy is
//! an ordinary target, which every release can restore.
//!
//! A pull also scrubs the copy when that is due, and fetches again what is damaged or missing.

use super::{
    BackupError, BackupSection, Observer, Phase, archive, cutoff,
    files::{self, inventory::Scans, lists::Mark, pull::Coverage, sample::Sample},
    format_time, generation,
    inventory::Inventory,
    ledger,
    lineage::{self, Lineage},
    manifest::{self, Manifest},
    now_ms,
    objects::{self, HashingWriter, Progress, StoredForm, StoredForms},
    planted::{self, Planted},
    rehearsal::Receipt,
    retention::{self, Policy, select_retained},
    scrub::{self, ScrubRecord},
    sidecar::Sidecars,
    take,
    target::{Folder, Record, Target, Work, WorkLock},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};
use uuid::Uuid;

const DAY_MS: i64 = 86_400_000;
/// The number of problems that a result names.
const PROBLEMS_MAX: usize = 20;
/// The file whose random content tells a copy from others with the same path.
const COPY_ID: &str = "okno-copy.id";
const COPY_ID_BYTES_MAX: u64 = 1_024;

/// What a pull leaves on the source, so that the nodes notice when pulls stop. Each copy has its own
/// `pulled-<id>.json`. The last one is repeated in `pulled.json`, the only file that earlier releases know.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Pulled {
    pub at_ms: i64,
    pub problem: Option<String>,
    /// The copy's host and directory, and its last rehearsal. Earlier releases give neither.
    pub copy: Option<String>,
    pub rehearsed: Option<Receipt>,
    /// The newest format of backups that the pulling program reads. Releases up to 0.4.0 give none, and skip newer backups
    /// without a word.
    pub format: Option<u32>,
}

impl Pulled {
    /// Reads the file `name` if it is a copy's status, and no repetition.
    pub(super) fn read(folder: &Folder, name: &str) -> Result<Option<Self>, BackupError> {
        if name.starts_with("pulled-") && name.ends_with(".json") {
            folder.medium().read_json(&folder.path().join(name))
        } else if name == Self::FILE {
            Ok(folder.record::<Self>()?.filter(|pulled| pulled.copy.is_none()))
        } else {
            Ok(None)
        }
    }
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
    Ok(folder.record::<Arrivals>()?.is_some())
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
    /// The number of the copy's damaged or lost files that were fetched again.
    pub healed: u64,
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
    /// The copy's objects that this pull has found sound.
    checked: BTreeMap<PathBuf, StoredForm>,
}

/// What a pull has found out about one folder before it changes the copy.
struct Round<'a> {
    source: &'a Folder,
    copy: &'a Folder,
    lock: &'a WorkLock,
    /// The first entry that the copy is to restore.
    oldest: u64,
    /// The source's backups, and (`new`) those of them that the copy needs.
    listed: Vec<Manifest>,
    new: Vec<Manifest>,
    found: Inventory,
    arrivals: Arrivals,
    is_first: bool,
    coverage: Coverage,
}

/// Brings the copy `to` up to date with `from`.
pub fn pull(
    from: &Target,
    to: &Target,
    options: &Options,
    observer: &dyn Observer,
) -> Result<Outcome, BackupError> {
    let progress = Progress::new(observer, 0, Phase::Store);
    let mut puller =
        Puller { from, to, options, progress, outcome: Outcome::default(), checked: BTreeMap::new() };
    for cluster in to.clusters()? {
        if to.folder(cluster).record::<Policy>()?.is_some() {
            return Err(BackupError::Refused(format!(
                "{} is a target that nodes write to, and no copy: are --from and --to swapped?",
                to.root().display()
            )));
        }
    }
    let done = puller.update().and_then(|()| puller.judge());
    let problem = done.as_ref().err().map(ToString::to_string).or(puller.outcome.problems.first().cloned());
    // The source may be read-only for this host.
    if options.before_ms.is_none()
        && !matches!(done, Err(BackupError::Busy { .. }))
        && let Err(error) = puller.tell(problem)
    {
        tracing::warn!(%error, "the nodes are not told of the pull");
    }
    done.map(|()| puller.outcome)
}

impl Puller<'_> {
    fn update(&mut self) -> Result<(), BackupError> {
        let (from, to) = (self.from, self.to);
        let every = BackupSection::default().scrub_every;
        self.scrub(|last| scrub::due_in(last, every, now_ms()).is_zero())?;
        // No backup may arrive before the erasures and generations that its restore must know.
        self.ledger()?;
        for cluster in from.clusters()? {
            self.folder(&from.folder(cluster), &to.folder(cluster))?;
        }
        self.ledger()?;
        let has_healed = self.outcome.healed > 0;
        for damage in self.scrub(|last| has_healed && last.is_some_and(|last| last.damaged > 0))? {
            self.problem(damage);
        }
        Ok(())
    }

    /// Scrubs each folder of the copy whose record is unreadable or `is_due`. Returns the damage that is then known.
    fn scrub(&self, is_due: impl Fn(Option<&ScrubRecord>) -> bool) -> Result<Vec<String>, BackupError> {
        let mut damage = Vec::new();
        for copy in self.to.clusters()?.into_iter().map(|cluster| self.to.folder(cluster)) {
            let last = match copy.record() {
                Ok(last) if !is_due(last.as_ref()) => last,
                _ => Some(scrub::scrub(&copy, 0, self.progress.observer)?),
            };
            damage.extend(last.and_then(|last| last.alarm_text()));
        }
        Ok(damage)
    }

    /// Names what is wrong with the copy or the source.
    fn judge(&mut self) -> Result<(), BackupError> {
        let (from, to, options) = (self.from, self.to, self.options);
        let latest = to.latest()?;
        for folder in &latest {
            let found = Inventory::listed(folder, self.progress.observer)?;
            found.loss(0).into_iter().for_each(|loss| self.problem(loss));
            found.obstacle.iter().chain(&found.unreadable).for_each(|what| self.problem(what.clone()));
            let is_stale = |newest: &&Manifest| {
                options.before_ms.is_none() && options.now_ms - newest.created_ms > 2 * DAY_MS
            };
            if let Some(newest) = found.usable().next_back().filter(is_stale) {
                self.problem(format!("no backup has arrived since that of {}", newest.created));
            }
            if options.before_ms.is_none() && !from.clusters()?.contains(&folder.cluster) {
                self.problem(format!("the source has lost the folder of cluster {}", folder.cluster));
            } else if options.before_ms.is_none()
                && let Some(loss) =
                    Inventory::listed(&from.folder(folder.cluster), self.progress.observer)?.loss(0)
            {
                self.problem(format!("on the source, {loss}"));
            }
        }
        if latest.is_empty() {
            self.problem("the copy has no backup".to_owned());
        }
        retention::expired(to, &options.policy, options.now_ms)?
            .into_iter()
            .for_each(|old| self.problem(old));
        Ok(())
    }

    /// Leaves the copy's status on the source.
    fn tell(&self, problem: Option<String>) -> Result<(), BackupError> {
        let (medium, root) = (self.to.medium(), self.to.root());
        let root = root.canonicalize().unwrap_or_else(|_| root.to_owned());
        if medium.stat(&root.join(COPY_ID))?.is_none() {
            medium.create(&root.join(COPY_ID), Uuid::new_v4().to_string().as_bytes())?;
        }
        let random = medium.read(&root.join(COPY_ID), COPY_ID_BYTES_MAX)?.unwrap_or_default();
        let id = hex::encode(Sha256::digest([&random, root.as_os_str().as_encoded_bytes()].concat()));
        let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let copy = Some(format!("{}:{}", host.trim(), root.display()));
        for source in self.from.latest()? {
            // An unreadable receipt is among the problems.
            let rehearsed = self.to.folder(source.cluster).record::<Receipt>().unwrap_or_default();
            let pulled = Pulled {
                at_ms: self.options.now_ms,
                problem: problem.clone(),
                copy: copy.clone(),
                rehearsed,
                format: Some(manifest::FORMAT),
            };
            source.medium().write_json(&source.path().join(format!("pulled-{id:.12}.json")), &pulled)?;
            source.put_record(&pulled)?;
            let Some(own) = pulled.rehearsed else { continue };
            // A copy's success must not hide that the source itself does not restore.
            let yields = |known: Receipt| {
                known == own || known.at_ms < own.at_ms && (known.is_of_copy || known.error.is_none())
            };
            if source.record()?.is_none_or(yields) {
                source.put_record(&Receipt { is_of_copy: true, ..own })?;
            }
        }
        Ok(())
    }

    pub(super) fn healed(&mut self, is_healed: bool) {
        self.outcome.healed += u64::from(is_healed);
    }

    /// Makes a problem of a source's unreadable record, so that the backups are still copied.
    fn noting<T: Default>(&mut self, read: Result<T, BackupError>) -> T {
        read.inspect_err(|error| self.problem(error.to_string())).unwrap_or_default()
    }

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
        copy: &Folder,
        is_right: impl FnOnce(&StoredForm) -> bool,
    ) -> Result<Option<StoredForm>, BackupError> {
        self.progress.observer.step("pull")?;
        let place = self.place_in_copy(source);
        let Some((_, file)) = self.from.medium().open(source)? else { return Ok(None) };
        let mut staged = HashingWriter::new(copy.stage(&place)?);
        objects::copy(file, &mut staged, &mut self.progress)
            .map_err(|error| error.into_error(source, &place))?;
        let form = (staged.bytes, objects::sum(staged.hash));
        if !is_right(&form) {
            self.problem(format!("{} is damaged, and was not copied", source.display()));
            return Ok(None);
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
                let is_present = present.contains(&place);
                if is_present && !matches!(read(self.to, &place), Err(BackupError::Damaged { .. })) {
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
                    Ok(Some(bytes)) if is_present => {
                        self.to.medium().write(&place, &bytes)?;
                        self.healed(true);
                    }
                    read => drop(read?.map(|bytes| self.to.medium().create(&place, &bytes)).transpose()?),
                }
            }
        }
        Ok(())
    }

    fn folder(&mut self, source: &Folder, copy: &Folder) -> Result<(), BackupError> {
        let arrivals: Arrivals = copy.record()?.unwrap_or_default();
        // The marks and the lists come first, because a backup that has deleted lists is on the source by then.
        let marks = [Mark::Lists, Mark::Indexes].map(|mark| (mark, self.noting(mark.read(source))));
        let mut scans = Scans::open(source)?;
        let lists = scans.lists.sound.clone();
        let (listed, is_first) = (manifest::readable(source)?, arrivals.0.is_empty());
        let (found, mut new) = (Inventory::of(copy)?, Vec::new());
        let present = |id: &str| found.backups.iter().find(|(own, _)| own == id).map(|(_, read)| read);
        let is_wanted = |one: &&Manifest| match present(&one.id) {
            Some(Err(BackupError::Io { source, .. })) => source.kind() == std::io::ErrorKind::NotFound,
            Some(read) => matches!(read, Err(BackupError::Damaged { .. })),
            // No policy prunes the newest backup, so the copy has lost it.
            None => !arrivals.0.contains_key(&one.id) || listed.last() == Some(one),
        };
        for backup in listed.iter().filter(is_wanted) {
            if !self.is_late(&source.backups().join(&backup.id).join(manifest::FILE))? {
                new.push(backup.clone());
            }
        }
        let held = manifest::readable(copy)?;
        // Before its first backup, a restored cluster's archive continues its predecessor's.
        let continues = if listed.is_empty() { source.record::<Lineage>().unwrap_or_default() } else { None };
        let oldest = held.iter().chain(&new).map(|one| one.index).min();
        let Some(oldest) = oldest.or(continues.map(|lineage| lineage.after)) else { return Ok(()) };
        let lock = copy.lock_exclusive(Work::Backup, &format!("a pull, process {}", std::process::id()))?;
        let observer = lock.renewing(self.progress.observer);
        let mut puller = Puller {
            progress: Progress { done: self.progress.done, ..Progress::new(&observer, 0, Phase::Store) },
            outcome: std::mem::take(&mut self.outcome),
            checked: BTreeMap::new(),
            ..*self
        };
        let round = Round {
            source,
            copy,
            lock: &lock,
            oldest,
            listed,
            new,
            found,
            arrivals,
            is_first,
            coverage: Coverage { marks, lists },
        };
        let done = puller.round(round, &mut scans);
        (self.outcome, self.progress.done) = (puller.outcome, puller.progress.done);
        done
    }

    /// Copies what is new in one folder, heals it and prunes it. Every step renews the copy's lock.
    fn round(&mut self, round: Round<'_>, scans: &mut Scans<'_>) -> Result<(), BackupError> {
        let Round { source, copy, lock, oldest, listed, new, found, mut arrivals, is_first, coverage } =
            round;
        let mut held = manifest::readable(copy)?;
        // A later mark could be forged to disown the real cluster's backups.
        if is_first && held.is_empty() && source.is_rehearsal()? {
            lineage::mark_rehearsal(copy.medium(), copy.path())?;
        }
        if !matches!(copy.record::<Lineage>(), Ok(Some(_)))
            && !self.is_late(&source.path().join(Lineage::FILE))?
            && let Some(record) = self.noting(source.record::<Lineage>())
        {
            copy.put_record(&record)?;
        }
        self.noting(cutoff::record(source, copy, self.options.before_ms.is_some()));
        let mut archived = 0;
        for generation in archive::generations(source)? {
            self.archive(source, copy, (generation, oldest))?;
            archived = archive::last_segment(copy, generation, 0)?.map_or(archived, |last| last.to);
        }
        files::pull::files(scans, copy, oldest, self)?;
        let (forms, mut has_arrived) = (StoredForms::of(&listed), false);
        for mut backup in new {
            if self.objects(source, copy, &mut backup, (&forms, &mut StoredForms::of(&held)))? {
                if found.backups.iter().any(|(own, _)| *own == backup.id) {
                    copy.remove_backup(&backup.id)?;
                    self.healed(true);
                }
                take::publish(copy, lock, &backup, self.progress.observer)?;
                // Only the first pull believes the dates, since all its backups arrive at once.
                let now_ms = self.options.now_ms;
                arrivals.0.entry(backup.id.clone()).or_insert(if is_first {
                    backup.created_ms.min(now_ms)
                } else {
                    now_ms
                });
                self.outcome.backups.push(backup.id.clone());
                held.push(backup);
                has_arrived = true;
            }
        }
        coverage.write(copy, archived)?;
        lineage::guard_continuation(copy)?;
        // A new backup may have brought other forms, and the manifests that name the damaged files.
        let found = if has_arrived { Inventory::of(copy)? } else { found };
        self.heal(source, copy, &found)?;
        if let Some(own) = manifest::readable(copy)?.pop() {
            ledger::note_end(
                copy,
                ledger::Ledger::on(self.to, &own.chain_start()?).reached(own.cluster, 0)?,
            )?;
        }
        if let Some(sample) = self.noting(source.record::<Sample>())
            && (self.outcome.backups.contains(&sample.backup) || copy.record::<Sample>().is_err())
        {
            copy.put_record(&sample)?;
        }
        if !has_arrived {
            return Ok(());
        }
        arrivals.0.retain(|id, _| listed.iter().chain(&held).any(|one| one.id == *id));
        copy.put_record(&arrivals)?;
        let Options { policy, now_ms, .. } = self.options;
        let choose = |backups: &[(String, i64)]| {
            let dated =
                backups.iter().map(|(id, _)| (id.clone(), arrivals.0.get(id).copied().unwrap_or(*now_ms)));
            let mut dated = Vec::from_iter(dated);
            dated.sort_by_key(|(_, at_ms)| *at_ms);
            // No number of forged backups displaces one of the last days.
            let recent = dated.iter().filter(|(_, at_ms)| (now_ms - at_ms) / DAY_MS < policy.daily as i64);
            recent.map(|(id, _)| id.clone()).chain(select_retained(&dated, policy)).collect()
        };
        self.outcome
            .pruned
            .extend(retention::prune_by(copy, lock, choose, false, self.progress.observer)?.backups);
        Ok(())
    }

    /// Fetches the damaged and missing objects, and the damaged segments, in the forms that the copy has recorded.
    fn heal(&mut self, source: &Folder, copy: &Folder, found: &Inventory) -> Result<(), BackupError> {
        let held = StoredForms::of(found.readable().map(|(backup, _)| backup));
        let (sizes, mut seen) = (copy.medium().sizes(&copy.objects())?, BTreeSet::new());
        for (backup, _) in found.readable().filter(|_| !planted::is(Planted::CopyTrustsSize)) {
            let set = &backup.recipients_name;
            for file in backup.files() {
                let [from, to] =
                    [source, copy].map(|folder| objects::path(folder, set, backup.encrypted(), &file.sha256));
                let forms = held.forms(set, &file.sha256);
                let is_suspect = forms.iter().all(|form| sizes.get(&to) != Some(&form.0))
                    || found.scrubbed.as_ref().is_some_and(|scrub| scrub.suspects(copy, &to));
                if is_suspect && seen.insert(to.clone()) && self.sound_form(copy, &to, forms)?.is_none() {
                    let fetched = self.copy(&from, copy, |form| forms.contains(form))?;
                    self.healed(fetched.is_some());
                }
            }
        }
        for (generation, archive) in &found.archives {
            let sidecars = Sidecars::list(copy, *generation)?;
            for name in archive.segments.iter().filter(|one| one.is_damaged).map(|one| &one.name) {
                let path = source.archive(*generation).join(name.text());
                let fetched = self.copy(&path, copy, |form| form.0 > 0 && sidecars.allow(name, form))?;
                self.healed(fetched.is_some());
            }
        }
        Ok(())
    }

    /// Reads an object of the copy, and returns its form if that is among `forms`.
    fn sound_form(
        &mut self,
        copy: &Folder,
        object: &Path,
        forms: &[StoredForm],
    ) -> Result<Option<StoredForm>, BackupError> {
        if !self.checked.contains_key(object)
            && let Ok(form) = objects::read_stored(copy, object, &mut self.progress)?
            && forms.contains(&form)
        {
            self.checked.insert(object.to_owned(), form);
        }
        Ok(self.checked.get(object).cloned())
    }

    /// Copies a generation's segments after the entry `oldest`. Shorter versions stay, since a longer one may be forged.
    fn archive(
        &mut self,
        source: &Folder,
        copy: &Folder,
        (generation, oldest): (u64, u64),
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
                    self.copy(&path, copy, |form| form.0 > 0 && sidecars.allow(&name, form))?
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
    ) -> Result<bool, BackupError> {
        let (id, set, is_encrypted) = (backup.id.clone(), backup.recipients_name.clone(), backup.encrypted());
        for file in backup.database.iter_mut().chain(&mut backup.software) {
            let [from, to] =
                [source, copy].map(|folder| objects::path(folder, &set, is_encrypted, &file.sha256));
            let (recorded, offered) = (held.forms(&set, &file.sha256), forms.forms(&set, &file.sha256));
            let mut form =
                self.sound_form(copy, &to, if recorded.is_empty() { offered } else { recorded })?;
            if form.is_none() {
                form = self.copy(&from, copy, |form| offered.contains(form))?;
                self.healed(form.is_some() && !recorded.is_empty());
            }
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
