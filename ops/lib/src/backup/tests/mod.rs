//! End-to-end backup tests on a real database. They check that all corruption is detected, that interruptions
//! leave complete backups intact, and that a restore returns the original data.
#![allow(deprecated, reason = "operators' keys are X25519, which Debian's `age` reads")]

mod archives;
mod buckets;
mod coverage;
mod dropped;
mod files;
mod generated;
mod host;
mod increments;
mod leases;
mod ledgers;
mod lineages;
mod losses;
mod pulls;
mod restores;
mod scrubs;
mod software;
mod standbys;

use super::{
    BackupError, NoObserver, Observer,
    archive::{self, ArchiveStatus, Archiver, LogSource, Position},
    crypt::{Identities, Recipients},
    manifest::{self, Manifest},
    objects::StoredForms,
    restore::{Plan, Restored, Until, restore},
    retention::{self, Policy, prune},
    scrub::Damage,
    take::{BackupInfo, Options, take},
    target::{Folder, Target, Work},
    verify::{low_memory_options, no_genesis, verify},
};
use age::secrecy::ExposeSecret;
use okno_storage::{
    commit::{Body, Commit, CommitId, EntityKey, MemberRecord, Record, RecordTag, SystemOp, Value},
    engine::Engine,
    error::StorageError,
    files::{Files, Key},
    identity::{FileIdentityMedium, Identity, Member},
    log::{EntryKind, LogEntry, LogStore},
    rocks::RocksEngine,
    state::StateStore,
};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};
use tempfile::TempDir;
use uuid::Uuid;

const CLUSTER: Uuid = Uuid::from_u128(0x0190_b5f0);
const TERM: u64 = 3;
/// The replicated time of the first commit, and the interval between commits.
const BEGUN_MS: i64 = 1_790_000_000_000;
const STEP_MS: i64 = 1_000;

fn members() -> Vec<Member> {
    (1..=3).map(|id| Member { node_id: id, peer_address: format!("node{id}.test:7401") }).collect()
}

fn commit(key: &str, counter: u64, base: CommitId, time_ms: i64) -> Commit {
    let entity = EntityKey::parse(key).expect("a well-formed key");
    Commit::bare(entity, CommitId { term: TERM, counter }, base, time_ms)
}

/// A node's stores, written the way the Raft and apply threads write them.
struct Node {
    engine: RocksEngine,
    log: LogStore,
    state: StateStore,
    work: PathBuf,
    files: Files,
}

impl Node {
    fn new(directory: &Path, cluster: Uuid) -> Self {
        let mut node = Self::open(directory, &directory.join("db"));
        let members = members()
            .into_iter()
            .map(|m| MemberRecord {
                node_id: m.node_id,
                incarnation: Uuid::from_u128(m.node_id.into()),
                peer_address: m.peer_address,
            })
            .collect();
        let mut found = commit("sys/founding", 0, CommitId::NONE, BEGUN_MS);
        found.system = Some(SystemOp::Found { cluster, members });
        node.append(&[found]);
        node
    }

    fn open(directory: &Path, database: &Path) -> Self {
        let engine = RocksEngine::open(database, &low_memory_options()).expect("opens");
        let shared: Arc<dyn Engine> = Arc::new(engine.clone());
        let log = LogStore::open(shared.clone()).expect("opens");
        let state = StateStore::open(shared, no_genesis()).expect("opens");
        let files = Files::open(directory, Key::of([7; 32])).expect("opens");
        Self { engine, log, state, work: directory.to_owned(), files }
    }

    fn append(&mut self, commits: &[Commit]) {
        let from = self.log.last_index() + 1;
        let entries: Vec<LogEntry> = commits
            .iter()
            .zip(from..)
            .map(|(commit, index)| LogEntry {
                index,
                term: TERM,
                kind: EntryKind::Normal,
                data: commit.encode().expect("encodes"),
            })
            .collect();
        self.log.persist(entries.clone(), None, true).expect("persists");
        let last = self.log.last_index();
        let slice = self.state.apply(&entries, last).expect("applies");
        assert_eq!(slice.last, last);
    }

    fn raise(&mut self, level: u32) {
        let key = format!("sys/level-{level}");
        let mut raise = commit(&key, self.index(), CommitId::NONE, BEGUN_MS);
        raise.system = Some(SystemOp::Level { level });
        self.append(&[raise]);
        assert_eq!(self.state.reader().view().level().unwrap(), level);
    }

    /// Commits `count` new cases of about 600 bytes each.
    fn grow(&mut self, count: u64) {
        let from = self.log.last_index();
        let tag = RecordTag { kind: 1, version: 1 };
        let commits: Vec<Commit> = (from..from + count)
            .map(|n| {
                let time = BEGUN_MS + n.cast_signed() * STEP_MS;
                let mut made = commit(&format!("case/{n:08}"), n, CommitId::NONE, time);
                let body: Vec<u8> = (0..500_u64).map(|i| (i * 31 + n * 7) as u8).collect();
                made.events = vec![Record { tag, body: body.clone().into() }];
                made.root = Some(Value { tag, body: Body::Inline(body[..100].to_vec().into()) });
                made
            })
            .collect();
        for slice in commits.chunks(200) {
            self.append(slice);
        }
    }

    fn digest(&self) -> [u8; 32] {
        self.state.reader().view().digest().expect("reads")
    }

    fn index(&self) -> u64 {
        self.state.position().index
    }
}

impl LogSource for Node {
    fn applied(&self) -> u64 {
        self.index()
    }
    fn entries(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<LogEntry>, StorageError> {
        self.log.entries(from, to, bytes_max)
    }
    fn positions(&self, after: u64, limit: usize) -> Result<Vec<Position>, StorageError> {
        let rows = self.state.reader().view().journal(after, limit)?;
        Ok(rows
            .into_iter()
            .map(|row| Position { index: row.index, chain: row.chain, time_ms: row.time_ms })
            .collect())
    }
}

/// Returns true if a backup is listed as complete, ignoring any scrub results.
fn is_usable(fixture: &Fixture, manifest: &Manifest, stored: &StoredForms) -> bool {
    retention::state(&fixture.folder(), manifest, stored, &Damage::found_by(&fixture.folder(), None).unwrap())
        == retention::BackupState::Complete
}

/// A test fixture: a node, a backup target, and the operator's key.
struct Fixture {
    _dir: TempDir,
    root: PathBuf,
    node: Node,
    target: Target,
    recipients: Recipients,
    identities: Identities,
    files_within: Duration,
}

impl Fixture {
    fn new(encrypted: bool) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let root = dir.path().to_owned();
        let key = age::x25519::Identity::generate();
        let recipients = if encrypted { vec![key.to_public().to_string()] } else { vec![] };
        Self {
            node: Node::new(&root.join("data"), CLUSTER),
            target: Target::init(&root.join("target")).expect("prepared"),
            recipients: Recipients::parse(&recipients).expect("a recipient"),
            identities: Identities::parse(key.to_string().expose_secret()).expect("an identity"),
            files_within: Duration::MAX,
            root,
            _dir: dir,
        }
    }

    fn at_level(encrypted: bool, level: u32) -> Self {
        let mut fixture = Self::new(encrypted);
        fixture.node.raise(level);
        fixture
    }

    fn folder(&self) -> Folder {
        self.target.folder(CLUSTER)
    }

    fn info(&self) -> BackupInfo {
        let program = self.root.join("okno");
        fs::write(&program, b"the program").expect("written");
        BackupInfo {
            cluster_name: "kuzbass".into(),
            generation: 1,
            genesis: [0; 32],
            node: 2,
            version: "0.0.0".into(),
            now_ms: super::now_ms(),
            software: vec![("okno".into(), program)],
        }
    }

    fn try_take(&self, observer: &dyn Observer) -> Result<Manifest, BackupError> {
        let folder = self.folder();
        let lock = folder.lock_exclusive(Work::Backup, "test")?;
        let options = Options {
            recipients: &self.recipients,
            rate: 0,
            files_within: self.files_within,
            work: &self.node.work,
            store: Some(&self.node.files),
        };
        let source = |into: &Path| self.node.engine.checkpoint(into);
        take(&folder, &lock, &source, &self.info(), &options, observer)
    }

    fn take(&self) -> Manifest {
        // A backup's id consists of the time in seconds and the index, which may be unchanged.
        self.try_take(&NoObserver).expect("a backup is taken")
    }

    /// Takes a backup of a restored cluster.
    fn take_in(&self, folder: &Folder, generation: u64) {
        let (Self { recipients, node, .. }, lock) =
            (self, folder.lock_exclusive(Work::Backup, "test").unwrap());
        let options =
            Options { recipients, rate: 0, files_within: Duration::MAX, work: &node.work, store: None };
        let info = BackupInfo { generation, ..self.info() };
        take(folder, &lock, &|into: &Path| node.engine.checkpoint(into), &info, &options, &NoObserver)
            .unwrap();
    }

    fn archiver(&self) -> Archiver {
        Archiver::new(self.folder(), 1, self.recipients.clone())
    }

    fn verify(&self, id: &str) -> Result<super::verify::Verified, BackupError> {
        verify(&self.folder(), id, &self.identities, &self.root.join("scratch"), &NoObserver)
    }

    fn restore(&self, until: Until, into: &str) -> Result<Restored, BackupError> {
        restore(&self.plan(&self.folder(), until, into), &NoObserver)
    }

    fn plan<'a>(&'a self, folder: &'a Folder, until: Until, into: &str) -> Plan<'a> {
        Plan {
            folder,
            backup: None,
            until,
            identities: &self.identities,
            cluster: Uuid::new_v4(),
            members: members(),
            into: (1..=3).map(|id| (id, self.root.join(into).join(id.to_string()))).collect(),
            skip_software: false,
            accept_loss: false,
        }
    }

    /// Returns all files on the target except the lock files.
    fn files(&self) -> Vec<PathBuf> {
        walkdir::WalkDir::new(self.folder().path())
            .into_iter()
            .map(|entry| entry.expect("listed"))
            .filter(|entry| entry.file_type().is_file())
            .map(|entry| entry.into_path())
            .filter(|path| path.extension().is_none_or(|extension| extension != "lock"))
            .collect()
    }
}

fn flip(path: &Path, at: usize) {
    let mut bytes = fs::read(path).expect("read");
    bytes[at] ^= 0x10;
    fs::write(path, bytes).expect("written");
}

/// An observer that cancels the operation after a given number of steps.
struct StopAt {
    left: AtomicUsize,
}

impl StopAt {
    fn new(steps: usize) -> Self {
        Self { left: AtomicUsize::new(steps) }
    }
}

impl Observer for StopAt {
    fn step(&self, _: &'static str) -> Result<(), BackupError> {
        let left = self.left.load(Ordering::Relaxed);
        if left == 0 {
            return Err(BackupError::Stopped);
        }
        self.left.store(left - 1, Ordering::Relaxed);
        Ok(())
    }
}

/// An observer that cancels the operation at the first step with this name.
struct StopIn(&'static str);

impl Observer for StopIn {
    fn step(&self, step: &'static str) -> Result<(), BackupError> {
        if step == self.0 { Err(BackupError::Stopped) } else { Ok(()) }
    }
}

#[test]
fn a_backup_comes_back_as_it_was_with_the_archive_behind_it() {
    for encrypted in [false, true] {
        let mut fixture = Fixture::new(encrypted);
        fixture.node.grow(500);
        let (index, digest) = (fixture.node.index(), fixture.node.digest());
        let manifest = fixture.take();
        assert_eq!((manifest.index, &manifest.digest), (index, &hex::encode(digest)));
        let mut archiver = fixture.archiver();
        fixture.node.grow(300);
        assert_eq!(
            archiver.turn(&fixture.node, &NoObserver).expect("archived"),
            ArchiveStatus::CaughtUp(fixture.node.index())
        );
        // The existing segment grows; no second one is created.
        fixture.node.grow(50);
        let (middle, middle_digest) = (fixture.node.index(), fixture.node.digest());
        archiver.turn(&fixture.node, &NoObserver).expect("archived");
        assert_eq!(archive::segments(&fixture.folder(), 1).expect("listed").len(), 1);
        fixture.node.grow(20);
        drop(archiver);
        // A new archiver knows only what is on the target.
        let mut archiver = fixture.archiver();
        archiver.turn(&fixture.node, &NoObserver).expect("archived");
        assert_eq!(archive::segments(&fixture.folder(), 1).expect("listed").len(), 2);
        let end = fixture.node.index();
        assert_eq!(fixture.verify(&manifest.id).expect("whole").archived_to, end);

        for (name, until, to, expected) in [
            ("backup", Until::Backup, index, digest),
            ("index", Until::Index(middle), middle, middle_digest),
            (
                "time",
                Until::Time(BEGUN_MS + (middle.cast_signed() - 1) * STEP_MS + STEP_MS / 2),
                middle,
                middle_digest,
            ),
            ("end", Until::End, end, fixture.node.digest()),
        ] {
            let restored = fixture.restore(until, name).expect(name);
            assert_eq!((restored.index, restored.digest), (to, expected), "{name}");
            assert_eq!(restored.replayed, to - index, "{name}");
            assert!(!restored.archive_ended, "{name}");
            for id in 1..=3 {
                check_member(&fixture.root.join(name).join(id.to_string()), id, &restored);
            }
        }
        let late = fixture.restore(Until::Time(i64::MAX), "late").expect("as far as it goes");
        assert!(late.archive_ended && late.index == end);
        let beyond = fixture.restore(Until::Index(end + 1), "beyond").expect_err("not archived").to_string();
        assert!(beyond.contains(&format!("reaches to entry {end}")), "{beyond}");
        assert!(super::target::names(&fixture.root.join("beyond/1")).expect("listed").is_empty());
    }
}

/// Checks that `directory` is a valid data directory for node `id` of the new cluster.
fn check_member(directory: &Path, id: u64, restored: &Restored) {
    let medium = FileIdentityMedium::new(directory.join("identity")).expect("opens");
    let identity = Identity::open(Box::new(medium)).expect("an identity");
    let record = identity.record();
    assert_eq!((record.cluster, record.node_id), (restored.cluster, id));
    assert_eq!((record.synced_term, record.synced_index), (restored.term, restored.index));
    assert!(record.term > restored.term, "no commit id of the old cluster comes again");
    assert_eq!((record.later.generation, record.genesis_chain()), (restored.generation, [0; 32]));
    let engine =
        RocksEngine::open(directory.join(&record.live_directory), &low_memory_options()).expect("opens");
    let shared: Arc<dyn Engine> = Arc::new(engine);
    let log = LogStore::open(shared.clone()).expect("opens");
    assert_eq!((log.first_index(), log.last_index()), (restored.index + 1, restored.index));
    let state = StateStore::open(shared, no_genesis()).expect("opens");
    let mark = state.position();
    assert_eq!((mark.index, mark.chain, mark.commit), (restored.index, restored.chain, restored.index));
    let (cluster, members) = state.reader().view().founding().expect("reads").expect("founded");
    assert_eq!(cluster, restored.cluster);
    assert!(members.iter().map(|m| (m.node_id, m.incarnation)).eq(record.pins.iter().copied()));
    assert_eq!(names_in(directory), ["db", super::ledger::PENDING, "identity", "lineage.json"]);
}

fn names_in(directory: &Path) -> Vec<String> {
    super::target::names(directory).expect("listed")
}

#[test]
fn the_second_backup_adds_only_what_is_new_also_after_a_compaction() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(3_000);
    let first = fixture.take();
    fixture.node.grow(10);
    let second = fixture.take();
    assert!(
        second.new_bytes < first.new_bytes / 4,
        "{} new bytes after {}",
        second.new_bytes,
        first.new_bytes
    );
    // Compacted tables are new objects, and the old ones remain for the old backups.
    fixture.node.grow(3_000);
    fixture.node.engine.flush().expect("flushed");
    let third = fixture.take();
    for manifest in [&first, &second, &third] {
        fixture.verify(&manifest.id).expect("every one of them is whole");
    }
}

#[test]
fn one_flipped_byte_in_any_file_is_found_and_nothing_is_restored() {
    for encrypted in [false, true] {
        let mut fixture = Fixture::new(encrypted);
        fixture.node.grow(200);
        let manifest = fixture.take();
        fixture.node.grow(40);
        let mut archiver = fixture.archiver();
        archiver.turn(&fixture.node, &NoObserver).expect("archived");
        fixture.verify(&manifest.id).expect("whole");
        for path in fixture.files() {
            let size = fs::metadata(&path).expect("there").len() as usize;
            // Corrupt each file at several offsets, and the small checksum file at every offset.
            let places: Vec<usize> = if path.ends_with(manifest::SUM) {
                (0..size).collect()
            } else {
                [0, size / 3, size / 2, size.saturating_sub(1)].into_iter().filter(|at| *at < size).collect()
            };
            for at in places {
                flip(&path, at);
                assert!(fixture.verify(&manifest.id).is_err(), "{} byte {at}", path.display());
                let restored = fixture.restore(Until::End, "out");
                // A restore is refused if any file is corrupted, including the software files.
                assert!(restored.is_err(), "{} byte {at}: {restored:?}", path.display());
                for id in ["1", "2", "3"] {
                    assert!(names_in(&fixture.root.join("out").join(id)).is_empty(), "nothing is left of it");
                }
                flip(&path, at);
            }
        }
        fixture.verify(&manifest.id).expect("whole again");
    }
}

#[test]
fn missing_foreign_newer_and_unreadable_backups_are_told_apart() {
    let mut fixture = Fixture::new(true);
    fixture.node.grow(50);
    let manifest = fixture.take();
    let error_text = |result: Result<super::verify::Verified, BackupError>| match result {
        Err(error) => error.to_string(),
        Ok(found) => panic!("must be refused: {found:?}"),
    };
    // No key, and the wrong key.
    let verify_with = |identities: &Identities| {
        error_text(verify(
            &fixture.folder(),
            &manifest.id,
            identities,
            &fixture.root.join("scratch"),
            &NoObserver,
        ))
    };
    assert!(verify_with(&Identities::default()).contains("--identity"));
    let other = age::x25519::Identity::generate();
    let other = Identities::parse(other.to_string().expose_secret()).expect("an identity");
    assert!(verify_with(&other).contains("not encrypted for any key"));
    // A missing file.
    let object =
        fixture.files().into_iter().find(|path| path.starts_with(fixture.folder().objects())).expect("one");
    let aside = fixture.root.join("aside");
    fs::rename(&object, &aside).expect("moved");
    assert!(error_text(fixture.verify(&manifest.id)).contains("is missing"));
    assert!(!is_usable(&fixture, &manifest, &StoredForms::default()));
    fs::rename(&aside, &object).expect("moved back");
    // Manifests with a valid checksum but a newer format, another cluster's id or false contents.
    let path = fixture.folder().backups().join(&manifest.id);
    let rewrite = |change: &dyn Fn(&mut Manifest)| {
        let mut changed = manifest.clone();
        change(&mut changed);
        let (text, sum) = changed.encode();
        fs::write(path.join(manifest::FILE), text).expect("written");
        fs::write(path.join(manifest::SUM), sum).expect("written");
        error_text(fixture.verify(&manifest.id))
    };
    assert!(rewrite(&|m| m.format = 5).contains("format 5, this program knows formats up to 4"));
    assert!(rewrite(&|m| m.cluster = Uuid::from_u128(9)).contains("lies under cluster"));
    assert!(rewrite(&|m| m.index += 1).contains("index of the data"));
    assert!(rewrite(&|m| m.digest = "00".repeat(32)).contains("digest of the data"));
    assert!(rewrite(&|m| m.database[0].name = "../escape".into()).contains("names a file"));
    // Another cluster's data must not be backed up into this cluster's folder.
    let foreign = Node::new(&fixture.root.join("strange"), Uuid::from_u128(9));
    let folder = fixture.folder();
    let lock = folder.lock_exclusive(Work::Backup, "test").expect("free");
    let options = Options {
        recipients: &fixture.recipients,
        rate: 0,
        work: &foreign.work,
        store: None,
        files_within: Duration::MAX,
    };
    let source = |into: &Path| foreign.engine.checkpoint(into);
    let refused = take(&folder, &lock, &source, &fixture.info(), &options, &NoObserver);
    assert!(refused.expect_err("another cluster").to_string().contains("the data are of cluster"));
}

#[test]
fn interrupted_anywhere_the_backup_before_stays_usable_and_the_next_succeeds() {
    let mut fixture = Fixture::new(true);
    fixture.node.grow(100);
    let first = fixture.take();
    // Grow only once: new tables in every checkpoint would add steps faster than the loop does.
    fixture.node.grow(3);
    let mut steps = 0;
    loop {
        match fixture.try_take(&StopAt::new(steps)) {
            Err(BackupError::Stopped) => {
                assert_eq!(manifest::list(&fixture.folder()).expect("listed").len(), 1, "step {steps}");
                if steps % 7 == 0 {
                    fixture.verify(&first.id).expect("the one before is whole");
                }
            }
            Err(other) => panic!("step {steps}: {other}"),
            Ok(last) => {
                fixture.verify(&last.id).expect("whole");
                break;
            }
        }
        steps += 1;
    }
    assert!(steps > 20, "{steps} steps were interrupted");
    assert!(names_in(&fixture.folder().tmp()).is_empty(), "what they left is cleared away");
    // Interrupt another backup just after its first new table is in place.
    fixture.node.grow(3);
    assert!(matches!(fixture.try_take(&StopIn("object in place")), Err(BackupError::Stopped)));
    let folder = fixture.folder();
    let lock = folder.lock_exclusive(Work::Backup, "test").expect("free");
    let pruned = prune(&folder, &lock, &Policy::default(), false, &NoObserver).expect("pruned");
    assert!(pruned.backups.is_empty() && pruned.objects > 0, "files of no backup go: {pruned:?}");
    for manifest in manifest::readable(&folder).expect("listed") {
        drop(fixture.folder());
        assert!(is_usable(&fixture, &manifest, &StoredForms::default()));
    }
}

#[test]
fn a_target_that_goes_away_is_an_error_and_an_unprepared_one_is_refused() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(50);
    let first = fixture.take();
    // Simulates unplugging the medium midway: the whole target vanishes between two steps.
    struct PullOut {
        root: PathBuf,
        aside: PathBuf,
        left: AtomicUsize,
    }
    impl Observer for PullOut {
        fn step(&self, _: &'static str) -> Result<(), BackupError> {
            if self.left.fetch_sub(1, Ordering::Relaxed) == 1 {
                fs::rename(&self.root, &self.aside).expect("moved away");
            }
            Ok(())
        }
    }
    fixture.node.grow(500);
    let pull = PullOut {
        root: fixture.target.root().to_owned(),
        aside: fixture.root.join("pulled"),
        left: AtomicUsize::new(12),
    };
    assert!(matches!(fixture.try_take(&pull), Err(BackupError::Io { .. })));
    assert!(!fixture.root.join("data/checkpoint").exists(), "the copy on the node's own disk is gone");
    // An empty mount point remains, and nothing may be written under it.
    fs::create_dir(fixture.target.root()).expect("made");
    let refused = Target::open(fixture.target.root()).expect_err("no medium").to_string();
    assert!(refused.contains("not mounted"), "{refused}");
    fs::remove_dir(fixture.target.root()).expect("still empty");
    fs::rename(&pull.aside, &pull.root).expect("back");
    fixture.verify(&first.id).expect("the one before is whole");
    fixture.take();
    fs::write(fixture.root.join("foreign"), b"x").expect("written");
    assert!(Target::init(&fixture.root).is_err(), "not into a directory that holds other things");
    fs::write(fixture.target.root().join("okno-target.json"), br#"{"format":9}"#).expect("written");
    assert!(matches!(Target::open(fixture.target.root()), Err(BackupError::Newer { found: 9, .. })));
}

#[test]
fn pruning_keeps_what_a_kept_backup_needs() {
    let mut fixture = Fixture::new(false);
    let mut taken = Vec::new();
    let mut archiver = fixture.archiver();
    for _ in 0..4 {
        fixture.node.grow(400);
        // In the first iteration there is no backup yet for the archive to start from.
        archiver.turn(&fixture.node, &NoObserver).expect("archived");
        taken.push(fixture.take());
        archiver.reset();
    }
    let folder = fixture.folder();
    let lock = folder.lock_exclusive(Work::Backup, "test").expect("free");
    let policy = Policy { last: 2, daily: 0, weekly: 0, monthly: 0 };
    let dry = prune(&folder, &lock, &policy, true, &NoObserver).expect("looked at");
    assert_eq!(dry.backups, [taken[0].id.clone(), taken[1].id.clone()]);
    assert_eq!(manifest::list(&folder).expect("listed").len(), 4, "a dry run removes nothing");
    // An unreadable manifest may reference any file, so no file is deleted.
    let sum = folder.backups().join(&taken[3].id).join(manifest::SUM);
    flip(&sum, 0);
    let careful = prune(&folder, &lock, &policy, false, &NoObserver).expect("pruned");
    assert_eq!(careful.held_by.as_deref(), Some(taken[3].id.as_str()));
    assert_eq!((careful.backups.as_slice(), careful.objects), (&[taken[0].id.clone()][..], 0));
    flip(&sum, 0);
    let pruned = prune(&folder, &lock, &policy, false, &NoObserver).expect("pruned");
    assert_eq!(pruned.backups, [taken[1].id.clone()]);
    assert!(pruned.objects > 0 && pruned.segments > 0, "{pruned:?}");
    drop(lock);
    for manifest in &taken[2..] {
        let found = fixture.verify(&manifest.id).expect("whole");
        assert_eq!(found.archived_to, fixture.node.index(), "and so is the archive behind it");
    }
}
