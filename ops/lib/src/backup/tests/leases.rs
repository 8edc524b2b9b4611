//! Tests of the lease that admits one writer of backups, on every kind of target.

use super::{host::Lone, *};
use crate::backup::{
    system::{LOCKS, Locks, at_work},
    tasks::BackupAlarm,
};
use okno_bucket::stand_in::empty_place;

/// Runs a check in a bucket, and in a directory with each kind of locks.
fn on_every_target(check: impl Fn(&Folder)) {
    let (section, _server) = empty_place();
    check(&buckets::in_bucket(false, &section).folder());
    for locks in [Locks::Shared, Locks::Local, Locks::Failing] {
        LOCKS.set(locks);
        check(&Fixture::new(false).folder());
    }
}

#[test]
fn a_lease_has_one_writer_or_many_readers() {
    on_every_target(|folder| {
        let writer = at_work(folder.lock_exclusive(Work::Backup, "node 2").expect("free"));
        let busy = folder.lock_exclusive(Work::Backup, "node 1").expect_err("taken").to_string();
        assert!(busy.contains("node 2"), "{busy}");
        assert!(folder.lock_shared().is_err(), "nor may it be read meanwhile");
        drop(folder.lock_exclusive(Work::Trail, "node 1").expect("another kind of work"));
        drop(writer);
        let readers = [0; 2].map(|_| at_work(folder.lock_shared().expect("readers share").0.expect("held")));
        assert!(folder.lock_exclusive(Work::Backup, "node 1").is_err(), "nor removed while it is read");
        drop(readers);
        let began = crate::backup::system::now();
        folder.lock_exclusive(Work::Backup, "node 1").expect("free again");
        assert_eq!(crate::backup::system::now(), began, "nobody waits for a lease that was released");
    });
}

#[test]
fn a_holder_that_makes_no_progress_loses_its_lease() {
    on_every_target(|folder| {
        let frozen = folder.lock_exclusive(Work::Backup, "node 1").expect("free");
        let next = at_work(folder.lock_exclusive(Work::Backup, "node 2").expect("taken over"));
        assert!(frozen.confirm().expect_err("lost").to_string().contains("lost the lease"));
        drop(frozen);
        next.confirm().expect("the former holder releases only its own lease");
        assert!(folder.lock_exclusive(Work::Backup, "node 3").is_err());
    });
}

#[test]
fn writers_that_race_for_a_lease_never_overlap() {
    on_every_target(|folder| {
        let (inside, entered) = (AtomicUsize::new(0), AtomicUsize::new(0));
        let race = || {
            for _ in 0..10 {
                // The racer gives up instead of waiting, because waiting would let a whole term pass on its clock.
                let request = crate::backup::lease::Request {
                    holder: "racer",
                    exclusive: true,
                    patience: Duration::ZERO,
                    observer: &StopIn("lease"),
                };
                if let Ok(lock) = folder.lock(Work::Backup, crate::backup::lock::Writers::Current, &request) {
                    assert_eq!(inside.fetch_add(1, Ordering::SeqCst), 0);
                    folder.backup_ids().expect("listed");
                    entered.fetch_add(1, Ordering::SeqCst);
                    inside.fetch_sub(1, Ordering::SeqCst);
                    drop(lock);
                }
            }
        };
        std::thread::scope(|scope| (0..4).for_each(|_| drop(scope.spawn(race))));
        assert!(entered.into_inner() > 0);
    });
}

#[test]
fn nobody_waits_for_a_process_of_this_host_that_has_ended() {
    let fixture = Fixture::new(false);
    let folder = fixture.folder();
    let held = folder.lock_exclusive(Work::Backup, "killed").expect("free");
    let mut ended = std::process::Command::new("true").spawn().unwrap();
    ended.wait().unwrap();
    let lease = folder.path().join("backup.lease");
    let file = lease.join(names_in(&lease).pop().unwrap());
    let text = fs::read_to_string(&file).unwrap();
    fs::write(
        &file,
        text.replace(&format!("\"id\":{}", std::process::id()), &format!("\"id\":{}", ended.id())),
    )
    .unwrap();
    let began = crate::backup::system::now();
    folder.lock_exclusive(Work::Backup, "restarted").expect("free");
    assert_eq!(crate::backup::system::now(), began);
    drop(held);
}

#[test]
fn below_level_12_a_backup_heeds_the_lock_of_earlier_programs_and_names_one_that_fails() {
    let host = Lone::new(Fixture::at_level(false, 11));
    let (tasks, folder) = (host.start(host.settings()), host.fixture().folder());
    tasks.create(&NoObserver).unwrap();
    let earlier = fs::File::open(folder.path().join("backup.lock")).unwrap();
    earlier.lock().unwrap();
    assert!(matches!(tasks.create(&NoObserver), Err(BackupError::Busy { .. })));
    assert!(matches!(folder.lock_exclusive(Work::Backup, "a command"), Err(BackupError::Busy { .. })));
    drop(earlier);

    LOCKS.set(Locks::Failing);
    host.told().now_ms += 86_400_000;
    tasks.check();
    let alarm = host.alarm_text(BackupAlarm::Failed);
    assert!(alarm.contains("No locks available") && alarm.contains("level raise"), "{alarm}");
    host.fixture().restore(Until::End, "out").expect("a share without locks still restores");
    host.fixture().node.raise(12);
    host.told().now_ms += 300_000;
    tasks.check();
    assert_eq!(
        (folder.newest().unwrap().unwrap().format, host.alarm_text(BackupAlarm::Failed)),
        (4, String::new())
    );
}

#[test]
fn a_node_whose_backup_is_slow_begins_no_second_one() {
    struct AsksAgain<'a>(&'a crate::backup::tasks::BackupTasks<Lone>);
    impl Observer for AsksAgain<'_> {
        fn step(&self, step: &'static str) -> Result<(), BackupError> {
            assert!(step != "digest" || matches!(self.0.create(&NoObserver), Err(BackupError::Busy { .. })));
            Ok(())
        }
    }
    let host = Lone::new(Fixture::at_level(false, 12));
    let tasks = host.start(host.settings());
    let backup = tasks.create(&AsksAgain(&tasks)).unwrap();
    host.fixture().verify(&backup.id).expect("whole");
}
