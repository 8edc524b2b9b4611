//! Tests of what a node says about its target.

use super::{host::Lone, *};
use crate::backup::{
    BackupSection,
    inventory::Inventory,
    rehearsal::{Receipt, rehearse},
    sidecar::Sidecar,
    tasks::{BackupAlarm, BackupTasks},
};

const DAY_MS: i64 = 86_400_000;

/// Lets five minutes pass, and returns the text of an alarm.
fn after_check(tasks: &BackupTasks<Lone>, alarm: BackupAlarm) -> String {
    tasks.node.told().now_ms += 300_000;
    tasks.check();
    tasks.node.alarm_text(alarm)
}

fn backed_up() -> (Lone, Arc<BackupTasks<Lone>>) {
    let host = Lone::new(Fixture::new(true));
    let tasks = host.start(BackupSection {
        keep_last: 1,
        keep_daily: 0,
        keep_weekly: 0,
        keep_monthly: 0,
        ..host.settings()
    });
    host.fixture().node.grow(5);
    assert_eq!(after_check(&tasks, BackupAlarm::Gap), "");
    (host, tasks)
}

#[test]
fn a_gap_raises_an_alarm_until_a_backup_closes_it() {
    let (host, tasks) = backed_up();
    let mut fixture = host.fixture();
    let folder = fixture.folder();
    let ends = [0; 3].map(|_| fixture.work(5));
    fs::remove_file(fixture.segment(1)).unwrap();
    drop(fixture);
    let busy = crate::backup::system::at_work(folder.lock_exclusive(Work::Backup, "another node").unwrap());
    assert!(after_check(&tasks, BackupAlarm::Gap).contains(&format!("(entry {})", ends[0])));
    drop(busy);
    assert_eq!(after_check(&tasks, BackupAlarm::Gap), "");
    assert_eq!(Inventory::of(&folder).unwrap().unbroken().map(|(from, _)| from.index), Some(ends[2]));
}

#[test]
fn a_lost_or_damaged_last_segment_needs_an_accepted_loss() {
    for is_removed in [true, false] {
        let mut fixture = Fixture::new(true);
        fixture.take();
        let [kept, _] = [0; 2].map(|_| fixture.work(5));
        if is_removed { fs::remove_file(fixture.segment(1)) } else { fs::write(fixture.segment(1), "") }
            .unwrap();
        let refusal = fixture.restore(Until::End, "out").unwrap_err().to_string();
        assert!(refusal.contains("--accept-loss") && refusal.contains(&format!("entry {kept}")), "{refusal}");
        assert_eq!(fixture.restore(Until::Index(kept), "out").unwrap().index, kept);
    }
}

#[test]
fn a_named_backup_after_the_moment_asked_for_is_refused() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(5);
    let (backup, folder) = (fixture.take(), fixture.folder());
    for until in [Until::Index(backup.index - 1), Until::Time(backup.time_ms - 1)] {
        let plan = Plan { backup: Some(&backup.id), ..fixture.plan(&folder, until, "out") };
        assert!(restore(&plan, &NoObserver).unwrap_err().to_string().contains("is later than"));
    }
}

#[test]
fn vanished_backups_are_named_although_a_new_one_is_taken() {
    let (host, tasks) = backed_up();
    let folder = host.fixture().folder();
    fs::remove_dir_all(folder.path()).unwrap();
    assert!(after_check(&tasks, BackupAlarm::Gap).contains("had vanished"));
    assert_eq!(folder.backup_ids().unwrap().len(), 1);
    host.told().now_ms += DAY_MS;
    host.fixture().node.grow(1);
    assert_eq!(after_check(&tasks, BackupAlarm::Gap), "", "a pruned backup has not vanished");
}

#[test]
fn nothing_is_pruned_while_the_time_is_in_doubt() {
    let (host, tasks) = backed_up();
    for (doubts_time, expected) in [(true, 2), (false, 1)] {
        host.told().doubts_time = doubts_time;
        host.fixture().node.grow(1);
        tasks.create(&NoObserver).unwrap();
        assert_eq!(host.fixture().folder().backup_ids().unwrap().len(), expected);
    }
    assert_eq!(
        host.fixture().folder().record().unwrap(),
        Some(Policy { last: 1, daily: 0, weekly: 0, monthly: 0 })
    );
}

#[test]
fn a_full_target_and_a_former_clusters_old_backups_are_named() {
    let (host, tasks) = backed_up();
    host.told().space = Some((5_000_000, 1_000_000_000));
    assert!(after_check(&tasks, BackupAlarm::Upkeep).contains("only 5 MB of 1000 MB"));
    host.told().space = None;
    let (target, former) = (host.fixture().target.clone(), Uuid::from_u128(7));
    let old =
        Manifest { cluster: former, generation: 0, ..target.folder(CLUSTER).newest().unwrap().unwrap() };
    let lock = target.folder(former).lock_exclusive(Work::Backup, "test").unwrap();
    crate::backup::take::publish(&target.folder(former), &lock, &old, &NoObserver).unwrap();
    assert_eq!(after_check(&tasks, BackupAlarm::Upkeep), "");
    host.told().now_ms += 70 * DAY_MS;
    assert!(after_check(&tasks, BackupAlarm::Upkeep).contains(&former.to_string()));
    let choice = target.choose(None).unwrap_err().to_string();
    assert!(
        choice.lines().any(|line| line.contains(&CLUSTER.to_string()) && line.ends_with("THE LATEST")),
        "{choice}"
    );
}

#[test]
fn a_rehearsal_is_held_against_the_history_and_the_four_hours() {
    let (host, tasks) = backed_up();
    let mut fixture = host.fixture();
    let scan = fixture.node.upload("scan");
    fixture.take();
    let (index, folder, scratch) = (fixture.work(3), fixture.folder(), fixture.root.join("scratch"));
    let run = || rehearse(&folder, &fixture.identities, &scratch, &NoObserver).unwrap();
    let receipt = Receipt { at_ms: host.told().now_ms, ..run() };
    assert_eq!(
        (receipt.index, receipt.scans_read, &receipt.error, names_in(&scratch)),
        (index, 1, &None, vec![])
    );
    let other = fs::File::open(&scratch).unwrap();
    other.lock().unwrap();
    let refused = rehearse(&folder, &fixture.identities, &scratch, &NoObserver).unwrap_err();
    assert!(refused.to_string().contains("another rehearsal"), "{refused}");
    drop(other);
    fs::remove_file(&crate::backup::files::locations(&folder, &scan).unwrap()[0]).unwrap();
    let failed = run();
    drop(fixture);
    for (receipt, expected) in [
        (failed, "is missing"),
        (Receipt { seconds: 15_000.0, ..receipt.clone() }, "took 4.2 h"),
        (Receipt { at_ms: 0, ..receipt.clone() }, "no restore was rehearsed since"),
        (Receipt { chain: "00".into(), ..receipt.clone() }, "another history"),
        (receipt, ""),
    ] {
        folder.put_record(&receipt).unwrap();
        let text = after_check(&tasks, BackupAlarm::Upkeep);
        assert!(text.contains(expected) && text.is_empty() == expected.is_empty(), "{text}");
    }
}

#[test]
fn a_scrub_finds_a_damaged_ledger() {
    let fixture = Fixture::new(false);
    fixture.take();
    fixture.note_erasure(CLUSTER, 0, 9, "late");
    flip(&crate::backup::ledger::files(&fixture.target).unwrap()[0], 70);
    assert_eq!(crate::backup::scrub::scrub(&fixture.folder(), 0, &NoObserver).unwrap().damaged, 1);
    assert!(
        Inventory::of(&fixture.folder()).unwrap().obstacle.is_some()
            && fixture.restore(Until::End, "out").is_err()
    );
}

#[test]
fn an_archive_of_a_year_is_surveyed_in_seconds() {
    let fixture = Fixture::new(false);
    let (backup, folder) = (fixture.take(), fixture.folder());
    fs::create_dir_all(folder.archive(1)).unwrap();
    let (chain, sample) = (backup.chain[..16].to_owned(), fixture.root.join("sample"));
    let sidecar = |to| Sidecar {
        segment: archive::SegmentName { from: to, to, chain: chain.clone(), encrypted: false },
        chain_before: chain.clone(),
        last_ms: BEGUN_MS,
        recipients: "plain".into(),
        stored: (1, "0".repeat(32)),
    };
    sidecar(2).write(&folder, 1).unwrap();
    for to in 2..100_002 {
        // Links are faster than files, but a file takes only so many.
        if to % 10_000 == 2 {
            drop(fs::remove_file(&sample));
            fs::write(&sample, "x").unwrap();
        }
        fs::hard_link(&sample, folder.archive(1).join(sidecar(to).segment.text())).unwrap();
        drop(fs::hard_link(&sample, sidecar(to).path(&folder, 1)));
    }
    let began = std::time::Instant::now();
    assert_eq!(Inventory::of(&folder).unwrap().unbroken().map(|(_, to)| to.index), Some(100_001));
    println!("100,000 segments were surveyed in {:?}", began.elapsed());
}

#[test]
fn lost_scans_raise_an_alarm_until_a_backup_writes_them_again() {
    let (host, tasks) = backed_up();
    let (scan, folder) = {
        let mut fixture = host.fixture();
        (fixture.node.upload("scan"), fixture.folder())
    };
    tasks.create(&NoObserver).unwrap();
    fs::remove_dir_all(folder.files()).unwrap();
    let busy = crate::backup::system::at_work(folder.lock_exclusive(Work::Backup, "another node").unwrap());
    assert!(after_check(&tasks, BackupAlarm::Gap).contains("1 of 1 sampled scans and forms"));
    drop(busy);
    assert_eq!(after_check(&tasks, BackupAlarm::Gap), "");
    assert_eq!(host.fixture().text(&scan).as_deref(), Some("scan"));
}

#[test]
fn a_target_without_its_whole_archive_does_not_restore_silently() {
    let mut fixture = Fixture::new(false);
    fixture.take();
    fixture.work(5);
    fixture.follow(&mut Default::default(), 1);
    let folder = fixture.folder();
    for name in ["archive", "sidecars"] {
        fs::remove_dir_all(folder.path().join(name)).unwrap();
    }
    assert!(Inventory::of(&folder).unwrap().loss(0).is_some());
    assert!(fixture.restore(Until::End, "out").unwrap_err().to_string().contains("--accept-loss"));
}

#[test]
fn a_renamed_backup_keeps_its_files_and_is_named() {
    let (host, tasks) = backed_up();
    let folder = host.fixture().folder();
    let id = folder.backup_ids().unwrap().remove(0);
    host.fixture().work(5);
    fs::rename(folder.backups().join(&id), folder.backups().join("KEEP")).unwrap();
    tasks.create(&NoObserver).unwrap();
    assert!(after_check(&tasks, BackupAlarm::Upkeep).contains("renamed to KEEP"));
    fs::rename(folder.backups().join("KEEP"), folder.backups().join(&id)).unwrap();
    host.fixture().verify(&id).expect("it is whole");
}

#[test]
fn without_a_lineage_a_replaced_cluster_closes_at_its_start_and_one_that_outlived_a_trial_does_not() {
    for (later_ms, closes) in [(-DAY_MS, false), (DAY_MS, true)] {
        let (host, _) = backed_up();
        let (folder, cluster) = (host.fixture().folder(), Uuid::new_v4());
        let (own, other) = (folder.newest().unwrap().unwrap(), Target::of(&folder).folder(cluster));
        let created_ms = own.created_ms + later_ms;
        let first = Manifest { cluster, generation: 10, created_ms, genesis: hex::encode([0; 32]), ..own };
        let lock = other.lock_exclusive(Work::Backup, "the restored cluster").unwrap();
        crate::backup::take::publish(&other, &lock, &first, &NoObserver).unwrap();
        assert_eq!(host.start(host.settings()).compare_history(&folder).unwrap(), !closes);
        assert_eq!(
            host.told().fork.as_ref().is_some_and(|proof| proof.contains(&cluster.to_string())),
            closes
        );
    }
}

#[test]
fn a_false_date_on_an_idle_cluster_is_replaced_after_the_next_entry() {
    let (host, tasks) = backed_up();
    host.told().now_ms += 9 * DAY_MS;
    tasks.check();
    host.told().now_ms -= 9 * DAY_MS;
    assert!(after_check(&tasks, BackupAlarm::Upkeep).contains("in the future"));
    tasks.create(&NoObserver).unwrap();
    host.fixture().node.grow(1);
    assert_eq!(after_check(&tasks, BackupAlarm::Upkeep), "");
}

#[test]
fn a_restore_replaces_its_cluster_and_a_rehearsal_does_not_whatever_the_clocks_say() {
    use crate::backup::{lineage, pull, restore, take};
    for (is_rehearsal, later_ms) in [(false, -DAY_MS), (true, DAY_MS)] {
        let (host, running) = backed_up();
        let fixture = host.fixture();
        let (folder, target, root) = (fixture.folder(), fixture.target.clone(), fixture.root.clone());
        let Restored { cluster, generation, .. } =
            restore::run(&fixture.plan(&folder, Until::End, "out"), &NoObserver, is_rehearsal, None).unwrap();
        drop(fixture);
        let opens = || host.start(host.settings()).compare_history(&folder).unwrap();
        assert!(opens() && lineage::admit_rehearsal(&target).is_err());
        let (own, other) = (folder.newest().unwrap().unwrap(), target.folder(cluster));
        lineage::publish(&root.join("out/2"), &other).unwrap();
        let first = Manifest {
            cluster,
            generation,
            created_ms: own.created_ms + later_ms,
            database: vec![],
            software: vec![],
            ..own
        };
        take::publish(&other, &other.lock_exclusive(Work::Backup, "test").unwrap(), &first, &NoObserver)
            .unwrap();
        let copy = Target::init(&root.join("copy")).unwrap();
        let options = pull::Options { policy: Policy::default(), now_ms: 0, before_ms: None };
        pull::pull(&target, &copy, &options, &NoObserver).unwrap();
        fs::write(other.path().join("lineage.json"), "{").unwrap();
        for target in [&target, &copy] {
            let latest = Vec::from_iter(target.latest().unwrap().iter().map(|one| one.cluster));
            assert_eq!(latest, [if is_rehearsal { CLUSTER } else { cluster }]);
        }
        assert_eq!(after_check(&running, BackupAlarm::Gap).contains("has replaced"), !is_rehearsal);
        assert_eq!(opens(), is_rehearsal);
    }
}

#[test]
fn an_unreadable_scrub_record_raises_an_alarm_and_stops_pruning_until_the_next_scrub() {
    let (host, tasks) = backed_up();
    let folder = host.fixture().folder();
    fs::write(folder.path().join("scrubbed.json"), "{").unwrap();
    host.fixture().node.grow(1);
    tasks.create(&NoObserver).unwrap();
    assert!(after_check(&tasks, BackupAlarm::Gap).contains("scrubbed.json"));
    let found = Inventory::of(&folder).unwrap();
    assert!(found.backups.len() == 2 && found.evidence().contains("UNREADABLE"));
    tasks.scrub_turn(&NoObserver);
    assert_eq!(after_check(&tasks, BackupAlarm::Gap), "");
}

#[test]
fn a_file_that_cannot_be_examined_is_not_missing() {
    let fixture = Fixture::new(false);
    // File permissions would not stop root.
    let path = fixture.target.root().join("loop");
    std::os::unix::fs::symlink(&path, &path).unwrap();
    let medium = fixture.target.medium();
    assert!(medium.stat(&path).is_err() && medium.sizes(fixture.target.root()).is_err());
}
