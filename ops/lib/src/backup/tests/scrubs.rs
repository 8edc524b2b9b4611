//! Tests that a scrub finds corruption on a target, and that the next backup fixes it.

use super::{
    super::{
        objects,
        retention::{BackupState, state},
        scrub,
    },
    *,
};
use std::time::Duration;

fn object_of(fixture: &Fixture, manifest: &Manifest) -> PathBuf {
    let table = manifest.database.iter().find(|f| f.name.ends_with(".sst")).expect("a table");
    objects::path(&fixture.folder(), &manifest.recipients_name, manifest.encrypted(), &table.sha256)
}

#[test]
fn the_next_backup_repairs_shared_data_for_all_backups() {
    for encrypted in [false, true] {
        let mut fixture = Fixture::new(encrypted);
        fixture.node.grow(300);
        let first = fixture.take();
        flip(&object_of(&fixture, &first), 300);
        // Writing the file has changed its time, whatever the resolution of the clock.
        let later = std::time::SystemTime::now() + Duration::from_secs(1);
        fs::File::open(object_of(&fixture, &first)).expect("there").set_modified(later).expect("set");
        assert!(fixture.verify(&first.id).is_err());
        fixture.node.grow(1);
        let second = fixture.take();
        fixture.verify(&second.id).expect("nothing rests on the damaged file");
        fixture.verify(&first.id).expect("the mended file is the first one's as well, sealed anew or not");
        let listed = manifest::readable(&fixture.folder()).expect("listed");
        assert!(listed.iter().all(|m| is_usable(&fixture, m, &StoredForms::of(&listed))));
        assert_eq!(scrub::scrub(&fixture.folder(), 0, &NoObserver).expect("read").damaged, 0);
    }
}

#[test]
fn a_flipped_byte_a_missing_file_and_a_torn_manifest_are_found_without_a_key() {
    for encrypted in [false, true] {
        let mut fixture = Fixture::new(encrypted);
        fixture.node.grow(200);
        let first = fixture.take();
        let mut archiver = fixture.archiver();
        fixture.node.grow(40);
        archiver.turn(&fixture.node, &NoObserver).expect("archived");
        let whole = scrub::scrub(&fixture.folder(), 0, &NoObserver).expect("read");
        assert_eq!((whole.damaged, whole.alarm_text()), (0, None), "{whole:?}");
        assert!(whole.files > first.files().count() as u64, "the archive is read too: {whole:?}");
        assert_eq!(fixture.folder().record().unwrap(), Some(whole.clone()));

        let (object, segment) = (object_of(&fixture, &first), segment(&fixture));
        let manifest = fixture.folder().backups().join(&first.id).join(manifest::FILE);
        let scrub_corrupted = |path: &Path| {
            flip(path, 40);
            let found = scrub::scrub(&fixture.folder(), 0, &NoObserver).expect("read");
            flip(path, 40);
            found
        };
        let found = scrub_corrupted(&object);
        assert_eq!(found.damaged, 1, "{found:?}");
        let state_of = |damage: &Damage| state(&fixture.folder(), &first, &StoredForms::of([&first]), damage);
        assert_eq!(
            state_of(&Damage::found_by(&fixture.folder(), None).unwrap()),
            BackupState::Complete,
            "its files lie there in their sizes"
        );
        let damage = Damage::on(&fixture.folder()).expect("listed");
        let (now, minute) = (std::time::SystemTime::now(), Duration::from_secs(60));
        let written = |at| fs::File::open(&object).expect("there").set_modified(at).expect("set");
        written(now - minute);
        assert_eq!(state_of(&damage), BackupState::Damaged, "{found:?}");
        written(now + minute);
        assert_eq!(state_of(&damage), BackupState::Complete, "written anew since");
        assert!(found.alarm_text().expect("told").contains("SHA-256 as stored"), "{found:?}");
        assert_eq!(scrub_corrupted(&manifest).damaged, 1);
        assert_eq!(scrub_corrupted(&segment).damaged, 1);
        fs::rename(&object, fixture.root.join("away")).expect("moved");
        let found = scrub::scrub(&fixture.folder(), 0, &NoObserver).expect("read");
        assert!(found.alarm_text().expect("told").contains("is missing"), "{found:?}");
        fs::rename(fixture.root.join("away"), &object).expect("moved");
        assert_eq!(scrub::scrub(&fixture.folder(), 0, &NoObserver).expect("read").damaged, 0);
    }
}

fn segment(fixture: &Fixture) -> PathBuf {
    let names = archive::segments(&fixture.folder(), 1).expect("listed");
    fixture.folder().archive(1).join(names[0].text())
}

#[test]
fn a_scrub_is_due_when_the_last_one_is_old_unknown_or_from_the_future() {
    let every = Duration::from_secs(100);
    let last = |at_ms| scrub::ScrubRecord {
        at_ms,
        at: String::new(),
        files: 1,
        bytes: 1,
        damaged: 0,
        named: vec![],
        places: vec![],
    };
    assert_eq!(scrub::due_in(None, every, 0), Duration::ZERO);
    assert_eq!(scrub::due_in(Some(&last(0)), every, 40_000), Duration::from_secs(60));
    assert_eq!(scrub::due_in(Some(&last(0)), every, 100_000), Duration::ZERO);
    assert_eq!(scrub::due_in(Some(&last(50_000)), every, 40_000), Duration::ZERO);
    // After damage is found, the next scrub is due in a day instead of a week.
    let week = Duration::from_secs(7 * 24 * 3_600);
    assert_eq!(scrub::due_in(Some(&last(0)), week, 0), week);
    let damaged = scrub::ScrubRecord { damaged: 1, ..last(0) };
    assert_eq!(scrub::due_in(Some(&damaged), week, 0), Duration::from_secs(24 * 3_600));
}

#[test]
fn a_scrub_that_is_stopped_leaves_the_last_record() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(50);
    fixture.take();
    let whole = scrub::scrub(&fixture.folder(), 0, &NoObserver).expect("read");
    let stopped = scrub::scrub(&fixture.folder(), 0, &StopAt::new(3));
    assert!(matches!(stopped, Err(BackupError::Stopped)), "{stopped:?}");
    assert_eq!(fixture.folder().record().unwrap(), Some(whole));
}
