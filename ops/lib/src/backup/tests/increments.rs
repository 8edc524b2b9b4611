//! Tests that a backup costs in proportion to what changed, and that damage is still found and repaired.

use super::*;
use crate::backup::{objects, scrub};
use sha2::{Digest, Sha256};

/// Returns the bytes that this thread has read and written, as the kernel counts them.
fn transferred() -> (u64, u64) {
    let text = fs::read_to_string("/proc/thread-self/io").expect("the kernel counts I/O");
    let count =
        |name| text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).expect(name);
    (count("rchar:"), count("wchar:"))
}

impl Node {
    /// Commits `count` cases of 5 KB that do not compress.
    fn grow_heavy(&mut self, count: u64) {
        let (from, tag) = (self.log.last_index(), RecordTag { kind: 1, version: 1 });
        let case = |n: u64| {
            let mut made =
                commit(&format!("case/{n:08}"), n, CommitId::NONE, BEGUN_MS + n.cast_signed() * STEP_MS);
            let body: Vec<u8> = (0..160).flat_map(|part| Sha256::digest(format!("{n}.{part}"))).collect();
            made.root = Some(Value { tag, body: Body::Inline(body[..100].to_vec().into()) });
            made.events = vec![Record { tag, body: body.into() }];
            made
        };
        (from..from + count).map(case).collect::<Vec<_>>().chunks(100).for_each(|slice| self.append(slice));
    }
}

/// Returns a fixture of about 20 MB at this feature level, with its first backup.
fn large(mut fixture: Fixture, level: u32) -> (Fixture, Manifest) {
    fixture.node.raise(level);
    fixture.node.grow_heavy(2_000);
    let first = fixture.take();
    assert_eq!((first.level, first.format, first.digest.len()), (level, 1, 64));
    (fixture, first)
}

/// Adds cases and takes a backup. Returns it with the bytes that it has read and written.
fn next(fixture: &mut Fixture, cases: u64) -> (Manifest, u64, u64) {
    fixture.node.grow_heavy(cases);
    let before = transferred();
    let manifest = fixture.take();
    let after = transferred();
    (manifest, after.0 - before.0, after.1 - before.1)
}

fn largest_table(fixture: &Fixture, manifest: &Manifest) -> PathBuf {
    let table = manifest.database.iter().max_by_key(|file| file.size).expect("a table");
    objects::path(&fixture.folder(), &manifest.recipients_name, manifest.encrypted(), &table.sha256)
}

/// Flips a byte as a failing medium does, which leaves the file's time as it was.
fn rot(path: &Path) {
    let modified = path.metadata().and_then(|found| found.modified()).expect("it is there");
    flip(path, 300);
    fs::File::open(path).and_then(|file| file.set_modified(modified)).expect("our own file");
}

#[test]
fn a_backup_reads_and_writes_only_what_changed() {
    let (mut fixture, first) = large(Fixture::new(true), 9);
    let (second, read, written) = next(&mut fixture, 10);
    println!("of {} bytes, {} are new: {read} read, {written} written", first.bytes(), second.new_bytes);
    assert!(read < first.bytes() / 10 && written < first.bytes() / 50, "{read} read, {written} written");
    assert_eq!((second.format, second.digest.as_str()), (2, ""));
    let (third, read_more, written_more) = next(&mut fixture, 200);
    println!("{} are new: {read_more} read, {written_more} written", third.new_bytes);
    // A new table is checked, hashed and copied.
    assert!((third.new_bytes..read + 4 * third.new_bytes).contains(&read_more), "{read_more}");
    assert!((third.new_bytes..written + 2 * third.new_bytes).contains(&written_more), "{written_more}");
    for manifest in [&first, &second, &third] {
        fixture.verify(&manifest.id).expect("whole");
    }
    assert_eq!(fixture.restore(Until::Backup, "out").expect("restored").digest, fixture.node.digest());

    flip(&fixture.node.work.join("backup-known"), 100);
    let (again, read, _) = next(&mut fixture, 1);
    assert!(
        read > first.bytes() && again.new_bytes < first.bytes() / 50,
        "without its memory, it read {read}"
    );
    assert_eq!(again.digest, hex::encode(fixture.node.digest()));
}

#[test]
fn a_bucket_is_not_read_again_either() {
    let (section, _server) = okno_bucket::stand_in::empty_place();
    let (mut fixture, _) = large(buckets::in_bucket(true, &section), 9);
    struct Stored(AtomicUsize);
    impl Observer for Stored {
        fn progress(&self, phase: crate::backup::Phase, done: u64, _: u64) {
            if phase == crate::backup::Phase::Store {
                self.0.store(done as usize, Ordering::Relaxed);
            }
        }
    }
    fixture.node.grow_heavy(10);
    let stored = Stored(AtomicUsize::new(0));
    let second = fixture.try_take(&stored).expect("taken");
    assert!((1..second.bytes() / 20).contains(&(stored.0.into_inner() as u64)));
    fixture.verify(&second.id).expect("whole");
}

#[test]
fn below_level_9_every_manifest_is_one_that_earlier_releases_read() {
    let (mut fixture, _) = large(Fixture::new(false), 8);
    let (second, ..) = next(&mut fixture, 10);
    assert_eq!((second.format, second.digest), (1, hex::encode(fixture.node.digest())));
}

#[test]
fn damage_to_an_unread_object_is_found_and_then_repaired() {
    let (mut fixture, first) = large(Fixture::new(true), 9);
    let object = largest_table(&fixture, &first);
    rot(&object);
    let (second, ..) = next(&mut fixture, 1);
    assert!(
        fixture.verify(&second.id).expect_err("damaged").to_string().contains(&object.display().to_string())
    );
    assert_eq!(scrub::scrub(&fixture.folder(), 0, &NoObserver).expect("read").damaged, 1);
    let (third, ..) = next(&mut fixture, 1);
    for manifest in [&first, &second, &third] {
        fixture.verify(&manifest.id).expect("the repaired object serves all backups");
    }
    // A lost object needs no scrub.
    assert_eq!(scrub::scrub(&fixture.folder(), 0, &NoObserver).expect("read").damaged, 0);
    fs::remove_file(&object).expect("removed");
    let (fourth, ..) = next(&mut fixture, 1);
    fixture.verify(&fourth.id).expect("whole");
}

#[test]
fn a_corrupt_new_table_fails_the_backup() {
    let (mut fixture, first) = large(Fixture::new(false), 9);
    fixture.node.grow_heavy(50);
    fixture.node.engine.flush().expect("flushed");
    let database = fixture.node.work.join("db");
    let mut new = names_in(&database);
    new.retain(|name| name.ends_with(".sst") && first.database.iter().all(|file| file.name != *name));
    let table =
        new.iter().map(|name| database.join(name)).max_by_key(|path| path.metadata().unwrap().len()).unwrap();
    flip(&table, 50_000);
    let failure = fixture.try_take(&NoObserver).expect_err("corrupt").to_string();
    assert!(failure.contains("block checksums"), "{failure}");
    assert_eq!(fixture.folder().backup_ids().expect("listed"), [first.id]);
    flip(&table, 50_000);
    let second = fixture.take();
    fixture.verify(&second.id).expect("whole");
}
