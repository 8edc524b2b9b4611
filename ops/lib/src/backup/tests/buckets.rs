//! Tests of targets in a bucket. Those that use `empty_place` also run against a real server in `make test-extended`.

use super::{host::Lone, *};
use crate::backup::{
    BackupSection,
    files::follow::FileArchiver,
    scrub::scrub,
    tasks::{BackupAlarm, Targets},
};
use okno_bucket::{
    Bucket, BucketSection,
    stand_in::{Fault, StandIn, empty_place},
};

pub(super) fn in_bucket(encrypted: bool, section: &BucketSection) -> Fixture {
    let target = Target::init(Bucket::new(section).expect("valid settings")).expect("prepared");
    Fixture { target, ..Fixture::new(encrypted) }
}

#[test]
fn every_operation_works_in_a_bucket() {
    let (section, _server) = empty_place();
    let mut fixture = in_bucket(true, &section);
    let folder = fixture.folder();
    fixture.node.raise(12);
    fixture.node.grow(100);
    let (early, lasting) = (fixture.node.upload("early"), fixture.node.upload("lasting"));
    let first = fixture.take();
    let mut archiver = fixture.archiver();
    fixture.node.remove(&early);
    archiver.turn(&fixture.node, &NoObserver).expect("archived");
    let second = fixture.take();
    let late = fixture.node.upload("late");
    let (middle, digest) = (fixture.node.index(), fixture.node.digest());
    fixture.node.grow(10);
    archiver.turn(&fixture.node, &NoObserver).expect("archived");
    assert_eq!(fixture.follow(&mut FileArchiver::default(), 1), fixture.node.index());

    assert_eq!(fixture.target.clusters().expect("listed"), [CLUSTER]);
    assert_eq!(folder.backup_ids().expect("listed"), [first.id.clone(), second.id.clone()]);
    let verified = fixture.verify(&first.id).expect("whole");
    assert_eq!((verified.archived_to, verified.blobs.files), (fixture.node.index(), 3));
    let scrubbed = scrub(&folder, 0, &NoObserver).expect("read");
    assert_eq!((scrubbed.damaged, folder.record().unwrap()), (0, Some(scrubbed.clone())));
    assert_eq!(fixture.keep_last(1, false), 1);
    assert_eq!(folder.backup_ids().expect("listed"), [second.id]);
    assert_eq!(
        [early, lasting, late].map(|id| fixture.text(&id)),
        [None, Some("lasting".into()), Some("late".into())]
    );
    let restored = fixture.restore(Until::Index(middle), "one").expect("restored");
    assert_eq!((restored.digest, restored.generation, restored.unrecorded), (digest, 10, false));
    check_member(&fixture.root.join("one/1"), 1, &restored);
    assert_eq!(fixture.restore(Until::End, "other").expect("restored").generation, 20);
}

#[test]
fn a_bucket_gets_each_entry_at_most_twice_and_keeps_one_segment() {
    let server = StandIn::start();
    let mut fixture = in_bucket(false, &server.section("p"));
    let (folder, prefix) = (fixture.folder(), format!("p/{CLUSTER}/archive/"));
    fixture.node.grow(1);
    let manifest = fixture.take();
    let mut archiver = fixture.archiver();
    for turns in [20, 2] {
        for _ in 0..turns {
            fixture.node.grow(20);
            archiver.turn(&fixture.node, &NoObserver).expect("archived");
        }
        let last = archive::last_segment(&folder, 1, u64::MAX).expect("listed");
        assert_eq!(last.map(|name| name.to), Some(fixture.node.index()));
        archiver.close(&NoObserver).expect("closed");
    }
    assert_eq!(archive::segments(&folder, 1).expect("listed").len(), 2);
    assert_eq!(server.objects(&prefix).len(), 2 + 2, "the short segments of the last one stay for now");
    drop(archiver);
    fixture.archiver().turn(&fixture.node, &NoObserver).expect("resumed");
    let kept: u64 = server.objects(&prefix).values().map(|bytes| bytes.len() as u64).sum();
    assert!(server.objects(&prefix).len() == 2 && server.traffic("PUT", &prefix).1 < kept * 21 / 10);
    assert_eq!(fixture.verify(&manifest.id).expect("whole").archived_to, fixture.node.index());
}

#[test]
fn a_reader_follows_a_segment_that_is_replaced_meanwhile() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(1);
    let manifest = fixture.take();
    fixture.node.grow(1);
    fixture.archiver().turn(&fixture.node, &NoObserver).expect("archived");
    let (mut archiver, folder) = (fixture.archiver(), fixture.folder());
    let mut grow = |node: &mut Node| {
        node.grow(1);
        archiver.turn(node, &NoObserver).map(|_| true)
    };
    grow(&mut fixture.node).expect("archived");
    let (after, keys) = ((manifest.index, manifest.chain.as_str()), Identities::default());
    let reached = archive::read(&folder, 1, after, &keys, &NoObserver, |_, _| grow(&mut fixture.node));
    assert_eq!(reached.expect("read"), manifest.index + 3);
}

/// An observer that switches a fault on at the first step with this name.
struct FaultAt<'a>(&'a StandIn, Fault, &'static str);

impl Observer for FaultAt<'_> {
    fn step(&self, step: &'static str) -> Result<(), BackupError> {
        if step == self.2 {
            self.0.set_fault(self.1);
        }
        Ok(())
    }
}

#[test]
fn a_failing_bucket_spoils_no_backup_and_allows_a_restore_while_it_can_be_read() {
    let server = StandIn::start();
    let mut fixture = in_bucket(true, &server.section("p"));
    let folder = fixture.folder();
    fixture.node.grow(20);
    let first = fixture.take();
    // The leases that a failed writer could not release would expire by themselves.
    let recover = || {
        server.set_fault(Fault::None);
        server.lose(&format!("p/{CLUSTER}/backup.lock"));
    };
    for (fault, step, cause) in [
        (Fault::Down, "object written", "unreachable"),
        (Fault::Full, "manifest written", "is full"),
        (Fault::LosesAnswers, "manifest", "unreachable"),
    ] {
        fixture.node.grow(1);
        let error =
            fixture.try_take(&FaultAt(&server, fault, step)).expect_err("a faulty bucket").to_string();
        assert!(error.contains(cause), "{error}");
        recover();
        assert_eq!(folder.backup_ids().expect("listed"), std::slice::from_ref(&first.id));
    }
    // Wrong bytes are refused, and never lead to a deletion.
    let lock = folder.lock_exclusive(Work::Backup, "test").expect("free");
    let stored = server.objects("").len();
    server.set_fault(Fault::WrongBytes);
    let pruned = prune(&folder, &lock, &Policy::default(), false, &NoObserver).expect("looked at");
    assert_eq!((pruned.held_by, server.objects("").len()), (Some(first.id.clone()), stored));
    drop(lock);
    assert!(fixture.restore(Until::End, "wrong").is_err());
    recover();
    for fault in [Fault::Full, Fault::ReadOnly] {
        server.set_fault(fault);
        let restored = fixture.restore(Until::End, &format!("{fault:?}")).expect("restored");
        assert!(restored.unrecorded && restored.index == first.index);
    }
    recover();
    let last = fixture.take();
    fixture.verify(&last.id).expect("whole");
}

#[test]
fn init_refuses_a_bucket_that_is_unsafe_or_in_other_use() {
    let server = StandIn::start();
    let refusal = |prefix| Target::init(server.bucket(prefix)).expect_err("refused").to_string();
    for fault in [Fault::IgnoresConditions, Fault::RacyConditions] {
        server.set_fault(fault);
        assert!(refusal("p").contains("ignores conditional writes"), "{fault:?}");
    }
    server.set_fault(Fault::None);
    assert!(server.objects("").is_empty());
    assert!(Target::open(server.bucket("p")).expect_err("not prepared").to_string().contains("backup init"));
    for _ in 0..2 {
        Target::init(server.bucket("p")).expect("prepared, or opened");
    }
    assert!(refusal("").contains("holds \"p\""));
}

#[test]
fn a_directory_goes_on_while_the_bucket_beside_it_fails() {
    let (server, fixture) = (StandIn::start(), Fixture::new(false));
    Target::init(server.bucket("p")).expect("prepared");
    let (target, bucket) = (fixture.target.root().to_owned(), server.section("p"));
    let settings = BackupSection { target, bucket, same_medium: true, ..BackupSection::default() };
    let lone = Lone::new(fixture);
    let targets = Targets::new(lone.clone(), &settings).expect("valid settings");
    assert_eq!(targets.oldest(), None, "a backup may be under way");
    let first = targets.create(&NoObserver).expect("taken on both");
    assert_eq!(targets.oldest(), Some((first.time_ms, false)));
    let mut writers = [0; 2].map(|_| crate::backup::tasks::LogTask::default());
    // Returns the index after which the node must retain the log, and the text of the alarm about the targets.
    let mut turn = || {
        lone.fixture().node.grow(5);
        for (tasks, writer) in targets.each().iter().zip(&mut writers) {
            tasks.archive_turn(writer, &NoObserver);
            tasks.check();
        }
        let alarm = lone.alarm_text(BackupAlarm::Target);
        (lone.told().retained - first.index, alarm)
    };
    assert_eq!(turn().0, 5);
    for (fault, cause) in
        [(Fault::Down, "unreachable"), (Fault::WrongBytes, "wrong bytes"), (Fault::Full, "is full")]
    {
        server.set_fault(fault);
        let (retained, alarm) = turn();
        assert!(
            retained == 5 && alarm.contains(cause) && alarm.contains(&settings.bucket.url),
            "{retained} {alarm}"
        );
    }
    let error = targets.create(&NoObserver).expect_err("the bucket is full").to_string();
    assert!(
        error.contains("is full") && targets.each()[0].inventory().expect("listed").backups.len() == 2,
        "{error}"
    );
    server.set_fault(Fault::None);
    let (retained, alarm) = turn();
    assert!(retained == 25 && !alarm.contains("bucket"), "{retained} {alarm}");
}

#[test]
fn foreign_names_and_unreadable_backups_stop_no_work_on_a_share() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(5);
    let (first, folder) = (fixture.take(), fixture.folder());
    fixture.node.grow(5);
    fixture.archiver().turn(&fixture.node, &NoObserver).expect("archived");
    let all: Vec<_> = walkdir::WalkDir::new(fixture.target.root()).into_iter().flatten().collect();
    for one in all.iter().filter(|one| one.file_type().is_dir()) {
        fs::create_dir(one.path().join("@eaDir")).expect("created");
        fs::write(one.path().join(".DS_Store"), "x").expect("written");
    }
    fs::create_dir(folder.backups().join(format!("{} - копия", first.id))).expect("created");
    assert_eq!(fixture.restore(Until::End, "out").expect("restored").digest, fixture.node.digest());
    fixture.verify(&first.id).expect("whole");
    let lock = folder.lock_exclusive(Work::Backup, "test").expect("free");
    let pruned =
        prune(&folder, &lock, &BackupSection::default().policy(), false, &NoObserver).expect("pruned");
    assert_eq!((pruned.held_by, pruned.objects), (None, 0));
    drop(lock);

    fs::create_dir(folder.backups().join("29990101T000000Z-1")).expect("created");
    let (target, index) = (fixture.target.root().to_owned(), fixture.node.index());
    let settings =
        BackupSection { target, same_medium: true, every: Duration::from_nanos(1), ..Default::default() };
    let lone = Lone::new(fixture);
    lone.told().now_ms = first.created_ms + 1_000;
    Targets::new(lone.clone(), &settings).expect("valid settings").each()[0].check();
    assert_eq!(manifest::readable(&folder).expect("listed").last().map(|newest| newest.index), Some(index));
}

#[test]
fn backups_are_ordered_by_index_whatever_their_dates() {
    let fixture = Fixture::new(false);
    let (folder, ids) =
        (fixture.folder(), ["20260101T000001Z-2", "20260101T000000Z-6", "20260101T000000Z-11"]);
    ids.iter().for_each(|id| fs::create_dir_all(folder.backups().join(id)).expect("created"));
    assert_eq!(folder.backup_ids().expect("listed"), ids);
}

#[test]
fn throttling_is_retried_and_versions_are_refused_or_named() {
    let server = StandIn::start();
    server.set_fault(Fault::Throttles);
    assert_eq!(server.bucket("p").check(), Ok(()));
    server.set_fault(Fault::None);
    let lone = Lone::new(in_bucket(false, &server.section("p")));
    server.set_fault(Fault::KeepsVersions);
    assert!(Target::init(server.bucket("new")).unwrap_err().to_string().contains("keeps versions"));
    let settings = BackupSection { bucket: server.section("p"), ..BackupSection::default() };
    Targets::new(lone.clone(), &settings).unwrap().each()[0].check();
    assert!(lone.alarm_text(BackupAlarm::Upkeep).contains("keeps versions"));
    assert_eq!(lone.fixture().folder().backup_ids().unwrap().len(), 1, "backups go on");
}
