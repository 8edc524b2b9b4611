//! Tests that the commands which vouch for a target notice what it has lost.

use super::{host::Lone, *};
use crate::backup::{
    files::{self, follow::FileArchiver},
    inventory::Inventory,
    pull,
    rehearsal::rehearse,
    scrub::scrub,
    tasks::BackupAlarm,
};
use okno_storage::files::Id;

/// Returns a target with a backup, later entries, an erasure, and scans from before and after the backup.
fn small_target(level: u32) -> (Fixture, Vec<Id>) {
    let mut fixture = Fixture::at_level(true, level);
    let mut scans = vec![fixture.node.upload("early")];
    fixture.take();
    for text in ["late", "later"] {
        scans.push(fixture.node.upload(text));
        fixture.work(1);
        fixture.follow(&mut FileArchiver::default(), 1);
    }
    fixture.node.bury("case/erased");
    let index = fixture.work(0);
    fixture.follow(&mut FileArchiver::default(), 1);
    fixture.note_erasure(CLUSTER, 0, index, "erased");
    crate::backup::ledger::note_end(&fixture.folder(), index).unwrap();
    (fixture, scans)
}

/// Returns true if a default restore from this folder gives the node's state, and the folder has all its scans.
fn restores_everything(fixture: &Fixture, folder: &Folder, scans: &[Id]) -> bool {
    let plan = Plan { into: vec![(1, fixture.root.join("out"))], ..fixture.plan(folder, Until::End, "") };
    let restored = crate::backup::restore::run(&plan, &NoObserver, true, None);
    crate::backup::target::remove(&fixture.root.join("out")).unwrap();
    restored.is_ok_and(|restored| restored.digest == fixture.node.digest())
        && scans.iter().all(|id| !files::locations(folder, id).unwrap().is_empty())
}

/// Returns the commands that exit with 0 on the folder, and a pulled copy of it.
fn passing(fixture: &Fixture, folder: &Folder) -> (Vec<&'static str>, Folder) {
    let is_sound = || Inventory::listed(folder, &NoObserver).is_ok_and(|found| found.objection().is_none());
    let (keys, scratch) = (&fixture.identities, fixture.root.join("scratch"));
    let newest = folder.backup_ids().unwrap().pop().unwrap_or_default();
    crate::backup::target::remove(&fixture.root.join("copy")).unwrap();
    let copy = Target::init(&fixture.root.join("copy")).unwrap();
    let options =
        pull::Options { policy: Policy::default(), now_ms: crate::backup::now_ms(), before_ms: None };
    // The commands that leave no finding on the target come first.
    let outcomes = [
        (
            "pull",
            pull::pull(&Target::of(folder), &copy, &options, &NoObserver)
                .is_ok_and(|done| done.problems.is_empty()),
        ),
        ("rehearse", rehearse(folder, keys, &scratch, &NoObserver).unwrap().error.is_none()),
        (
            "verify",
            verify(folder, &newest, keys, &scratch, &NoObserver).is_ok_and(|read| read.blobs.lacking == 0)
                && is_sound(),
        ),
        ("scrub", scrub(folder, 0, &NoObserver).is_ok_and(|read| read.damaged == 0) && is_sound()),
    ];
    (outcomes.into_iter().filter(|(_, passes)| *passes).map(|(name, _)| name).collect(), copy.folder(CLUSTER))
}

fn copy_of(fixture: &Fixture) -> (PathBuf, Folder) {
    let root = fixture.root.join("victim");
    crate::backup::target::remove(&root).unwrap();
    let mut copy = std::process::Command::new("cp");
    assert!(copy.arg("-a").arg(fixture.target.root()).arg(&root).status().unwrap().success());
    (root.clone(), Target::open(&root).unwrap().folder(CLUSTER))
}

#[test]
fn each_deleted_file_is_reported_by_every_check_or_harmless() {
    for level in [11, 12] {
        let (fixture, scans) = small_target(level);
        assert_eq!(passing(&fixture, &copy_of(&fixture).1).0.len(), 4);
        let all = fixture.target.medium().sizes(fixture.target.root()).unwrap().into_keys();
        // The levels differ only in their scans.
        let is_tried = |path: &PathBuf| level == 12 || path.starts_with(fixture.folder().files());
        let all = Vec::from_iter(all.filter(|path| is_tried(path) && !path.ends_with("okno-target.json")));
        let mut harmful = 0;
        for path in &all {
            let (root, folder) = copy_of(&fixture);
            fs::remove_file(root.join(path.strip_prefix(fixture.target.root()).unwrap())).unwrap();
            let is_harmless = restores_everything(&fixture, &folder, &scans);
            let (passing, copy) = passing(&fixture, &folder);
            assert!(is_harmless || passing.is_empty(), "{path:?} is lost, and {passing:?} pass");
            assert!(!passing.contains(&"pull") || restores_everything(&fixture, &copy, &scans), "{path:?}");
            harmful += usize::from(!is_harmless);
        }
        println!("level {level}: {harmful} of {} files are needed", all.len());
        assert!(harmful >= 3);
    }
}

#[test]
fn files_that_are_lost_with_their_records_are_noticed() {
    let (fixture, scans) = small_target(12);
    let late = |folder: &Folder| files::locations(folder, &scans[2]).unwrap().remove(0);
    let list = |folder: &Folder, at: usize| files::lists::names(folder).unwrap()[at].path(folder);
    type Loss<'a> = &'a dyn Fn(&Folder) -> Vec<PathBuf>;
    let losses: [Loss<'_>; 5] = [
        &|folder| vec![folder.files()],
        &|folder| vec![folder.files(), folder.path().join("scan-lists"), folder.path().join("sample.json")],
        &|folder| vec![late(folder), list(folder, 1)],
        &|folder| vec![late(folder), list(folder, 1), list(folder, 2)],
        &|folder| {
            let last =
                crate::backup::sidecar::Sidecars::list(folder, 1).unwrap().all().last().cloned().unwrap();
            vec![folder.archive(1).join(last.segment.text()), last.path(folder, 1)]
        },
    ];
    for (number, loss) in losses.into_iter().enumerate() {
        let (_, folder) = copy_of(&fixture);
        loss(&folder).iter().for_each(|path| crate::backup::target::remove(path).unwrap());
        assert_eq!(passing(&fixture, &folder).0, [""; 0], "loss {number}");
    }
}

#[test]
fn an_archive_of_scans_that_has_stopped_is_noticed_without_a_key() {
    let mut fixture = Fixture::at_level(true, 12);
    fixture.take();
    fixture.node.upload("never archived");
    fixture.work(100);
    assert_eq!(passing(&fixture, &fixture.folder()).0, [""; 0]);
}

#[test]
fn the_nodes_name_a_copy_whose_program_cannot_read_their_backups() {
    let (fixture, _) = small_target(12);
    let (folder, at_ms) = (fixture.folder(), crate::backup::now_ms());
    for format in [None, Some(manifest::FORMAT)] {
        folder.put_record(&pull::Pulled { at_ms, format, ..Default::default() }).unwrap();
        let faults = Inventory::of(&folder)
            .unwrap()
            .faults(&crate::backup::coverage::Live { now_ms: at_ms, ..Default::default() });
        assert_eq!(faults.iter().any(|fault| fault.text.contains("too old")), format.is_none());
    }
}

#[test]
fn a_scan_that_no_record_knows_stays_and_then_expires() {
    let (mut fixture, scans) = small_target(12);
    fs::remove_dir_all(fixture.folder().path().join("scan-lists")).unwrap();
    fixture.node.remove(&scans[1]);
    let folder = fixture.folder();
    let lock = folder.lock_exclusive(Work::Backup, "test").unwrap();
    let pruned = prune(&folder, &lock, &Policy::default(), false, &NoObserver).unwrap();
    assert!(pruned.leftovers().is_some_and(|text| text.contains("is lost")), "{pruned:?}");
    drop(lock);
    for expected in [Some("late"), None] {
        fixture.node.grow(1);
        fixture.take();
        fixture.keep_last(1, false);
        assert_eq!(fixture.text(&scans[1]).as_deref(), expected);
    }
}

#[test]
fn a_backup_refuses_a_wrong_journal_row_and_a_failed_rehearsal_marks_one_that_has_it() {
    let host = Lone::new(Fixture::at_level(false, 12));
    let tasks = host.start(host.settings());
    let older = tasks.create(&NoObserver).unwrap();
    host.fixture().work(5);
    let newer = tasks.create(&NoObserver).unwrap();
    let fixture = host.fixture();
    let (folder, scratch) = (fixture.folder(), fixture.root.join("scratch"));
    // The manifest states another digest, which no scrub can see.
    let (text, sum) = Manifest { digest: "00".repeat(32), ..newer.clone() }.encode();
    for (name, bytes) in [(manifest::FILE, text), (manifest::SUM, sum)] {
        fs::write(folder.backups().join(&newer.id).join(name), bytes).unwrap();
    }
    let error = rehearse(&folder, &fixture.identities, &scratch, &NoObserver).unwrap().error.unwrap();
    assert!(error.contains(&format!("--backup {}", older.id)), "{error}");
    assert!(Inventory::of(&folder).unwrap().objection().is_some_and(|text| text.contains("is damaged")));

    let mut batch = okno_storage::engine::Batch::default();
    batch.put(okno_storage::engine::Cf::Journal, okno_storage::keys::journal(2).to_vec(), "wrong".into());
    fixture.node.engine.write(batch, okno_storage::engine::Sync::Yes).unwrap();
    drop(fixture);
    host.told().now_ms += 300_000;
    tasks.check();
    assert!(host.alarm_text(BackupAlarm::Failed).contains("corrupt"), "{:?}", host.told().alarms);
    assert_eq!(folder.backup_ids().unwrap(), [older.id, newer.id]);
}

/// `OKNO_PARTITIONS=256` measures ten million scans. The default is one partition of that size, which is all that is in memory.
#[test]
fn the_inventory_of_ten_million_scans_needs_little_memory() {
    let partitions: u16 = std::env::var("OKNO_PARTITIONS").map_or(1, |text| text.parse().unwrap());
    let fixture = Fixture::at_level(true, 12);
    let (backup, folder) = (fixture.take(), fixture.folder());
    for first in 0..partitions {
        let path = folder.files().join(&backup.recipients_name).join(format!("{first:02x}"));
        fs::create_dir_all(&path).unwrap();
        fs::write(path.join("sample"), "x").unwrap();
        let mut lines = String::new();
        for id in (0..39_063).map(|number| format!("{first:02x}{number:062x}")) {
            fs::hard_link(path.join("sample"), path.join(format!("{id}.age"))).unwrap();
            lines += &format!("{id} {} whole 1 {id}\n", backup.index);
        }
        let sum = hex::encode(<sha2::Sha256 as sha2::Digest>::digest(&lines));
        fs::write(path.join("index"), format!("{lines}{sum}\n")).unwrap();
    }
    let began = std::time::Instant::now();
    let found = Inventory::listed(&folder, &NoObserver).unwrap().scans.unwrap();
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let peak = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    println!("{} scans were compared in {:?}, with a peak of {peak:?} kB", found.files, began.elapsed());
    assert_eq!((found.files, found.faults), (u64::from(partitions) * 39_063, 0));
    // Other tests of the same process would count too.
    assert!(peak.unwrap() < 200_000 || std::env::var_os("NEXTEST").is_none());
}
