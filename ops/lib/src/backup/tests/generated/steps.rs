//! The steps of a generated history: the node's work, and the faults of the target, the clock and the operator.

use super::*;
use crate::backup::{
    files,
    inventory::Inventory,
    pull,
    scrub::scrub,
    system::{LOCKS, Locks},
    tests::host::Failure,
};

pub(super) const MINUTE_MS: i64 = 60_000;
pub(super) const HOUR_MS: i64 = 60 * MINUTE_MS;
/// What is left of a record that was cut off.
const CUT: &[u8] = b"{";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Work,
    WorkUnarchived,
    Upload,
    RemoveScan,
    Erase,
    Check,
    PassDay,
    Restart,
    AbortBackup,
    ChangeKey,
    ClockAhead,
    AddForeignFiles,
    DeleteSegment,
    TruncateSegment,
    FlipSegment,
    DeleteObject,
    FlipObject,
    BreakManifest,
    CutRecord,
    DamageCopy,
    Wipe,
    Prune,
    Pull,
    Snapshot,
    Revert,
    Follow,
    Judge,
    FailNode,
    Freeze,
    DeleteScan,
    RaiseLevel,
}

/// The steps with their weights. Those above 2 are in every history.
pub(super) const STEPS: [(Step, u32); 31] = {
    use Step::*;
    [
        (Work, 8),
        (WorkUnarchived, 1),
        (Upload, 2),
        (RemoveScan, 1),
        (Erase, 2),
        (Check, 3),
        (PassDay, 3),
        (Restart, 2),
        (AbortBackup, 1),
        (ChangeKey, 2),
        (ClockAhead, 2),
        (AddForeignFiles, 1),
        (DeleteSegment, 2),
        (TruncateSegment, 2),
        (FlipSegment, 2),
        (DeleteObject, 1),
        (FlipObject, 2),
        (BreakManifest, 1),
        (CutRecord, 2),
        (DamageCopy, 2),
        (Wipe, 1),
        (Prune, 2),
        (Pull, 2),
        (Snapshot, 2),
        (Revert, 2),
        (Follow, 1),
        (Judge, 2),
        (FailNode, 2),
        (Freeze, 2),
        (DeleteScan, 2),
        (RaiseLevel, 1),
    ]
};

impl World {
    /// `choice` decides on encryption, the medium, its locks and the feature level.
    pub fn new(choice: usize) -> Self {
        let (is_encrypted, is_bucket) = (!choice.is_multiple_of(4), choice.is_multiple_of(7));
        let locks = [Locks::Shared, Locks::Local, Locks::Failing][choice % 3];
        let level = if locks != Locks::Failing && choice % 5 < 2 { 11 } else { 12 };
        LOCKS.set(locks);
        let (bucket, _server) =
            if is_bucket { okno_bucket::stand_in::empty_place() } else { Default::default() };
        let mut fixture = if is_bucket { buckets::in_bucket(false, &bucket) } else { Fixture::new(false) };
        fixture.node.raise(level);
        let host = Lone::new(fixture);
        let target = if is_bucket { PathBuf::new() } else { host.settings().target };
        let settings = BackupSection {
            target,
            bucket,
            keep_last: 1,
            keep_daily: 2,
            keep_weekly: 0,
            keep_monthly: 0,
            ..host.settings()
        };
        let mut world = Self {
            nodes: BTreeMap::new(),
            _server,
            host,
            settings,
            standby: None,
            copy: None,
            keys: BTreeMap::new(),
            model: BTreeMap::new(),
            scans: BTreeSet::new(),
            removed: BTreeSet::new(),
            lost: BTreeSet::new(),
            erasures: Vec::new(),
            snapshot: None,
            is_reverted: false,
            needs_scrub: false,
            has_lost_scans: false,
            restores: 0,
        };
        if is_encrypted {
            world.change_key();
        } else {
            world.restart();
        }
        world.commit();
        world.check();
        world.take_snapshot();
        world
    }

    pub fn folder(&self) -> Folder {
        self.host.fixture_folder()
    }

    pub fn level(&self) -> u32 {
        self.host.fixture().node.state.reader().view().level().unwrap()
    }

    pub fn index(&self) -> u64 {
        self.host.fixture().node.index()
    }

    pub fn identities(&self) -> Identities {
        Identities::parse(&self.keys.values().cloned().collect::<String>()).unwrap_or_default()
    }

    /// Records the entry that `change` commits, unless it belongs to a fork.
    fn record(&mut self, change: impl FnOnce(&mut Node, &mut BTreeSet<Id>)) {
        let node = &mut self.host.fixture().node;
        change(node, &mut self.scans);
        let (at, digest) = (node.state.position(), node.digest());
        if !self.is_reverted {
            self.model.insert(
                at.index,
                Entry { chain: at.chain, digest, time_ms: at.time_ms, scans: self.scans.clone() },
            );
        }
    }

    pub fn commit(&mut self) {
        self.host.told().now_ms += STEP_MS;
        let now_ms = self.host.told().now_ms;
        self.record(|node, _| {
            let (mut made, tag) = (
                commit(&format!("case/{now_ms}"), node.index(), CommitId::NONE, now_ms),
                RecordTag { kind: 1, version: 1 },
            );
            made.events = vec![Record { tag, body: now_ms.to_string().into() }];
            made.root = Some(Value { tag, body: Body::Inline("root".into()) });
            node.append(&[made]);
        });
    }

    pub fn upload(&mut self) -> Id {
        let (text, mut id) =
            (format!("scan {}", self.host.told().now_ms + self.index().cast_signed()), [0; 32]);
        self.record(|node, scans| {
            id = node.upload(&text);
            scans.insert(id);
        });
        id
    }

    /// Lets five minutes pass, in which the first node looks at its target.
    pub fn check(&mut self) {
        self.host.told().now_ms += 5 * MINUTE_MS;
        let first = self.first();
        drop(first.compare_history(&self.folder()));
        first.check();
    }

    fn restart(&mut self) {
        self.host.told().alarms.clear();
        self.nodes = (1..=3).map(|id| (id, nodes::Process::start(&self.host, id, &self.settings))).collect();
    }

    fn change_key(&mut self) {
        let secret = Identities::generate();
        let recipients = Recipients::parse(&Identities::parse(&secret).unwrap().recipients()).unwrap();
        self.settings.recipients = recipients.texts().to_vec();
        self.keys.insert(recipients.name(), secret);
        (self.host.fixture().recipients, self.standby) = (recipients, None);
        self.restart();
    }

    fn take_snapshot(&mut self) {
        let fixture = self.host.fixture();
        let path = fixture.root.join("snapshot");
        crate::backup::target::remove(&path).unwrap();
        fixture.node.engine.checkpoint(&path).unwrap();
        self.snapshot = Some((fixture.node.index(), self.scans.clone()));
    }

    /// Puts the snapshot back. With `keeps_memory`, the node's tasks go on as they were.
    fn revert(&mut self, keeps_memory: bool) -> Verdict {
        // The fixture's blob store is not part of the snapshot.
        let Some((index, scans)) = self.snapshot.take().filter(|(_, scans)| scans.is_subset(&self.scans))
        else {
            return Ok(());
        };
        let (folder, ledger) =
            (self.folder(), crate::backup::ledger::Ledger::on(&self.host.fixture().target, &[0; 32]));
        let witnessed = [
            archive::last_segment(&folder, 1, 0).unwrap().map_or(0, |last| last.to),
            folder.newest().unwrap().map_or(0, |newest| newest.index),
            ledger.reached(CLUSTER, 0).unwrap(),
            self.site().read().unwrap().reports.iter().map(|report| report.index).max().unwrap_or(0),
        ];
        self.is_reverted = witnessed.into_iter().any(|seen| seen > index);
        // A target that has lost its evidence, and a copy that keeps it, are beyond this model.
        if !self.is_reverted
            && (self.copy.is_some()
                || Inventory::of(&folder).unwrap().loss(0).is_some()
                || !self.erasures.is_empty())
        {
            return Ok(());
        }
        self.host.told().failed = None;
        let mut fixture = self.host.fixture();
        let path = fixture.root.join(format!("reverted-{}", Uuid::new_v4()));
        fs::rename(fixture.root.join("snapshot"), &path).unwrap();
        fixture.node = Node::open(&fixture.node.work, &path);
        drop(fixture);
        self.scans = scans;
        if !self.is_reverted {
            self.model.retain(|known, _| *known <= index);
        }
        if !keeps_memory || !self.is_reverted {
            self.restart();
        }
        // The nodes may work before the target answers, and so pass its last index. The ledger has no chain to show that.
        let has_chain = [0, 1, 3].iter().any(|at| witnessed[*at] > index);
        for _ in 0..self.index() % 3 * 4 * u64::from(has_chain) {
            self.commit();
        }
        self.check();
        let is_detected = self.host.told().fork.is_some();
        ensure(is_detected || !self.is_reverted, || "the revert is not detected".to_owned())
    }

    pub fn site(&self) -> crate::standby::site::Site {
        crate::standby::site::Site(self.folder())
    }

    /// Victims are chosen by their place in the history, since ciphertext is random.
    fn segment(&self, choice: usize) -> Option<PathBuf> {
        let all = archive::segments(&self.folder(), 1).unwrap();
        Some(self.folder().archive(1).join(all.get(choice % all.len().max(1))?.text()))
    }

    fn backup(&self, choice: usize) -> Option<Manifest> {
        let all = manifest::readable(&self.folder()).unwrap();
        all.get(choice % all.len().max(1)).cloned()
    }

    fn object(&self, choice: usize) -> Option<PathBuf> {
        let backup = self.backup(choice)?;
        let file = backup.files().nth(choice / 7 % backup.files().count())?;
        let path = crate::backup::objects::path(
            &self.folder(),
            &backup.recipients_name,
            backup.encrypted(),
            &file.sha256,
        );
        self.folder().medium().stat(&path).unwrap().map(|_| path)
    }

    fn flip(&mut self, path: Option<PathBuf>, choice: usize) {
        if let Some((path, size @ 1..)) =
            path.map(|path| (path.clone(), path.metadata().unwrap().len() as usize))
        {
            flip(&path, choice % size);
            self.needs_scrub = true;
        }
    }

    pub fn scrub(&mut self) {
        if std::mem::take(&mut self.needs_scrub) && self.folder().path().exists() {
            scrub(&self.folder(), 0, &NoObserver).unwrap();
            // File times are coarse, and a repair must be seen to be later than the scrub.
            let record = fs::File::open(self.folder().path().join("scrubbed.json"))
                .unwrap()
                .metadata()
                .unwrap()
                .modified()
                .unwrap();
            std::thread::sleep(
                (record + Duration::from_millis(12))
                    .duration_since(std::time::SystemTime::now())
                    .unwrap_or_default(),
            );
        }
    }

    fn pull(&mut self) -> Result<Folder, String> {
        let (source, root) = (Target::of(&self.folder()), self.host.fixture().root.clone());
        let copy = self.copy.get_or_insert_with(|| Target::init(&root.join("copy")).unwrap());
        let options = pull::Options {
            policy: self.settings.policy(),
            now_ms: self.host.told().now_ms,
            before_ms: None,
        };
        pull::pull(&source, copy, &options, &NoObserver)
            .map_err(|error| format!("the pull fails: {error}"))?;
        Ok(copy.folder(CLUSTER))
    }

    fn cut_record(&mut self, choice: usize) -> Verdict {
        let names = ["scrubbed.json", "policy.json", "rehearsed.json", "pulled.json", "files/archived"];
        let (folder, name) = (self.folder(), names[choice % names.len()]);
        // Its folder may be missing.
        if fs::write(folder.path().join(name), CUT).is_err() {
            return Ok(());
        }
        self.needs_scrub = true;
        let faults = Inventory::of(&folder).unwrap().faults(&Default::default());
        ensure(faults.iter().any(|fault| fault.text.contains(name)), || format!("{name} passes for absent"))
    }

    /// Changes or deletes a file of the copy that the source has too. The next pull must bring it back.
    fn damage_copy(&mut self, choice: usize) -> Verdict {
        let (source, copy) = (self.folder(), self.pull()?);
        let Some(newest) = copy.newest().unwrap() else { return Ok(()) };
        let path = match choice % 3 {
            0 => self.object(choice),
            1 => self.segment(choice).filter(|_| archive::segments(&source, 1).unwrap()[0].to > newest.index),
            _ => Some(source.backups().join(&newest.id).join(manifest::FILE)),
        };
        let Some(path) = path else { return Ok(()) };
        let twin = copy.path().join(path.strip_prefix(source.path()).unwrap());
        let sound = fs::read(&twin).unwrap_or_default();
        if sound.is_empty() || fs::read(&path).ok().as_ref() != Some(&sound) {
            return Ok(());
        }
        let newest_moment = || Inventory::of(&copy).unwrap().spans().pop();
        // No pull can bring the scans and lists that the source has lost, and the copy rightly names them.
        let named = || scrub(&copy, 0, &NoObserver).unwrap().named;
        let mut lacking = if self.has_lost_scans { named() } else { Vec::new() };
        lacking.retain(|text| text.contains("/files/") || text.contains("the list of the scans"));
        let before = newest_moment();
        if choice.is_multiple_of(2) {
            fs::remove_file(&twin).unwrap();
        } else {
            flip(&twin, choice % sound.len());
            scrub(&copy, 0, &NoObserver).unwrap();
        }
        self.pull()?;
        let is_healed = newest_moment() == before && named().iter().all(|text| lacking.contains(text));
        ensure(is_healed, || format!("the copy does not heal {}", twin.display()))
    }

    /// Deletes a scan, its list, or both. If the cluster still has the scan, a listing must notice.
    fn delete_scan(&mut self, choice: usize) -> Verdict {
        let id = self.upload();
        (0..3).for_each(|turn| self.archive(turn));
        let folder = self.folder();
        let (places, list) =
            (files::locations(&folder, &id).unwrap(), files::lists::names(&folder).unwrap().pop());
        if !choice.is_multiple_of(3) {
            folder.medium().remove(&Vec::from_iter(list.map(|name| name.path(&folder)))).unwrap();
        }
        if choice % 3 == 1 || places.is_empty() {
            return Ok(());
        }
        folder.medium().remove(&places).unwrap();
        self.lost.insert(id);
        let objection = Inventory::listed(&folder, &NoObserver).unwrap().objection();
        ensure(objection.is_some(), || "no check notices a lost scan".to_owned())
    }

    pub fn take(&mut self, step: Step, choice: usize) -> Verdict {
        let (folder, root) = (self.folder(), self.host.fixture().root.clone());
        let medium = folder.medium();
        // A backup replaces the lists before it, so a copy that cannot take that backup lacks them too.
        self.has_lost_scans |=
            matches!(step, Step::DeleteScan | Step::BreakManifest | Step::DeleteObject | Step::FlipObject);
        match step {
            // These need a file system, or file times that are finer than a bucket's seconds.
            Step::AddForeignFiles
            | Step::FlipSegment
            | Step::FlipObject
            | Step::CutRecord
            | Step::DamageCopy
                if medium.is_bucket() => {}
            Step::Work | Step::WorkUnarchived => {
                (0..=choice % 3).for_each(|_| self.commit());
                if step == Step::Work {
                    self.archive(choice);
                }
                // Most rounds end their segment.
                self.nodes
                    .values_mut()
                    .filter_map(|node| node.log.writer.as_mut())
                    .filter(|_| !choice.is_multiple_of(5))
                    .for_each(Archiver::reset);
            }
            Step::Upload => {
                self.upload();
                self.archive(choice);
            }
            Step::RemoveScan => {
                if let Some(id) = self.scans.pop_first() {
                    self.record(|node, _| node.remove(&id));
                    self.removed.insert(id);
                }
            }
            Step::FailNode => {
                let failure = if choice.is_multiple_of(2) {
                    Failure::CutOff(self.index())
                } else {
                    Failure::Quarantined
                };
                self.host.told().failed = Some((1 + choice as u64 % 3, failure));
                self.expect_archived(choice)?;
            }
            Step::Freeze => self.freeze(choice)?,
            Step::DeleteScan => self.delete_scan(choice)?,
            Step::RaiseLevel if self.level() < 12 => self.record(|node, _| node.raise(12)),
            Step::Erase if !self.is_reverted => {
                let case = format!("erased-{}", self.index());
                self.record(|node, _| node.bury(&format!("case/{case}")));
                let (after, index) = (self.erasures.last().copied().unwrap_or(0), self.index());
                self.host.fixture().note_erasure(CLUSTER, after, index, &case);
                self.erasures.push(index);
            }
            Step::Check => {
                self.check();
                self.nodes[&(1 + choice as u64 % 3)].tasks.check();
            }
            Step::PassDay => {
                self.host.told().now_ms += 24 * HOUR_MS;
                self.commit();
                self.check();
            }
            Step::Restart => self.restart(),
            Step::AbortBackup => drop(self.first().create(&StopAt::new(choice % 40))),
            Step::ChangeKey => self.change_key(),
            Step::ClockAhead => {
                self.commit();
                self.host.told().now_ms += 200 * HOUR_MS;
                self.check();
                self.host.told().now_ms -= 200 * HOUR_MS;
            }
            Step::AddForeignFiles => {
                let all = Vec::from_iter(walkdir::WalkDir::new(root.join("target")).into_iter().flatten());
                for one in
                    all.iter().filter(|one| one.file_type().is_dir() && !one.path().ends_with("@eaDir"))
                {
                    fs::create_dir_all(one.path().join("@eaDir")).unwrap();
                    fs::write(one.path().join(".DS_Store"), "x").unwrap();
                }
            }
            Step::DeleteSegment => medium.remove(self.segment(choice).as_slice()).unwrap(),
            Step::TruncateSegment => self
                .segment(choice)
                .iter()
                .for_each(|path| medium.write(path, &b"cut"[..choice % 2 * 3]).unwrap()),
            Step::FlipSegment => self.flip(self.segment(choice), choice),
            Step::DeleteObject => medium.remove(self.object(choice).as_slice()).unwrap(),
            Step::FlipObject => self.flip(self.object(choice), choice),
            Step::BreakManifest => {
                if let Some(path) =
                    self.backup(choice).map(|one| folder.backups().join(&one.id).join(manifest::FILE))
                {
                    let mut bytes = medium.read(&path, u64::MAX).unwrap().unwrap();
                    bytes[choice % 100] ^= 0x10;
                    medium.write(&path, &bytes).unwrap();
                }
            }
            Step::Wipe if medium.is_bucket() => {
                medium.remove(&Vec::from_iter(medium.sizes(folder.path()).unwrap().into_keys())).unwrap()
            }
            Step::Wipe => crate::backup::target::remove(folder.path()).unwrap(),
            Step::Prune => {
                let policy = Policy { last: 1, daily: choice % 3, weekly: 0, monthly: 0 };
                let lock = folder.lock_exclusive(Work::Backup, "operator").unwrap();
                let is_blind = fs::read(folder.path().join("scrubbed.json")).is_ok_and(|bytes| bytes == CUT);
                let pruned = prune(&folder, &lock, &policy, false, &NoObserver);
                ensure(pruned.is_err() == is_blind, || format!("pruning gives {pruned:?}"))?;
            }
            Step::Pull => drop(self.pull()?),
            Step::CutRecord => self.cut_record(choice)?,
            Step::DamageCopy => self.damage_copy(choice)?,
            Step::Snapshot if !self.is_reverted => self.take_snapshot(),
            Step::Revert if !self.is_reverted => self.revert(choice.is_multiple_of(2))?,
            Step::Follow if !self.is_reverted && !medium.names(folder.path()).unwrap().is_empty() => {
                self.follow()
            }
            Step::Judge => self.judge(choice)?,
            Step::Erase | Step::Snapshot | Step::Revert | Step::Follow | Step::RaiseLevel => {}
        }
        ensure(self.is_reverted || self.host.told().fork.is_none(), || {
            format!("a healthy node closes: {:?}", self.host.told().fork)
        })
    }
}
