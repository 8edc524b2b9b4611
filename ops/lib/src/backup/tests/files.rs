//! Tests of backed-up files (scans and forms): each is stored once, retained while any restorable point needs
//! it, and copied again if it is missing or damaged.

use super::*;
use crate::backup::{
    Phase,
    files::{
        self,
        copy::Copier,
        follow::{Base, FileArchiver, Share},
        referenced,
        verify::VerifiedFiles,
    },
    inventory::Inventory,
    lock::Writers,
    objects::Progress,
    scrub::scrub,
};
use okno_storage::{commit::RowChange, files::Id};
use sha2::{Digest, Sha256};
use std::io::Read as _;

impl Node {
    /// Commits the row that references a file, or its removal, in the same form as the domain.
    fn name(&mut self, id: &Id, named: bool) {
        self.set_row(id, referenced::TABLE, named);
    }

    fn set_row(&mut self, id: &Id, table: u16, named: bool) {
        let key = format!("file/{}", hex::encode(id));
        let before =
            self.state.reader().view().last_of(&EntityKey::parse(&key).expect("a key")).expect("reads");
        let mut made = commit(&key, self.index(), before.map_or(CommitId::NONE, |row| row.commit), BEGUN_MS);
        let tag = RecordTag { kind: 1, version: 1 };
        made.events = vec![Record { tag, body: "event".into() }];
        made.root = Some(Value { tag, body: Body::Inline("root".into()) });
        made.rows = vec![RowChange { table, key: "".into(), value: named.then_some(None) }];
        self.append(&[made]);
    }

    pub(super) fn upload(&mut self, text: &str) -> Id {
        let (id, _) = self.files.put(None, text.as_bytes()).expect("kept");
        self.name(&id, true);
        id
    }

    pub(super) fn remove(&mut self, id: &Id) {
        self.name(id, false);
        self.files.remove(id).expect("removed");
    }
}

impl Fixture {
    /// Runs the file archive for `turns` cycles and returns the log index reached.
    pub(super) fn follow(&self, archiver: &mut FileArchiver, turns: usize) -> u64 {
        let folder = self.folder();
        let newest = manifest::readable(&folder).expect("listed").pop().expect("a backup");
        let base = Base {
            index: newest.index,
            writers: Writers::beside(Some(&newest)),
            archived: archive::last_segment(&folder, 1, 0).expect("listed").map_or(0, |last| last.to),
        };
        let (recipients, store) = (&self.recipients, Some(&self.node.files as &dyn files::copy::FileSource));
        let mut copier = Copier {
            folder: &folder,
            recipients,
            store,
            progress: Progress::new(&NoObserver, 0, Phase::Blobs),
        };
        let (view, share) = (|| self.node.state.reader().view(), Share::All { applied: self.node.index() });
        let mut turn = || archiver.turn(view, || Ok(Some(base)), share, &mut copier).expect("archived");
        (0..turns).fold(0, |_, _| turn())
    }

    fn lacking(&self) -> u64 {
        Inventory::listed(&self.folder(), &NoObserver).expect("listed").scans.expect("counted").lacking
    }

    fn place(&self, id: &Id) -> Option<PathBuf> {
        files::locations(&self.folder(), id).expect("listed").pop()
    }

    pub(super) fn text(&self, id: &Id) -> Option<String> {
        let mut text = String::new();
        files::open(&self.folder(), &self.place(id)?, &self.identities)
            .expect("opens")
            .read_to_string(&mut text)
            .expect("reads");
        Some(text)
    }

    pub(super) fn keep_last(&self, last: usize, dry_run: bool) -> u64 {
        let folder = self.folder();
        let lock = folder.lock_exclusive(Work::Backup, "test").expect("free");
        let policy = Policy { last, daily: 0, weekly: 0, monthly: 0 };
        prune(&folder, &lock, &policy, dry_run, &NoObserver).expect("pruned").blobs
    }
}

#[test]
fn a_file_is_written_once_and_stays_while_any_moment_needs_it() {
    for (sealed, level) in [(false, 11), (true, 11), (false, 12), (true, 12)] {
        let mut fixture = Fixture::at_level(sealed, level);
        let (lasting, early) = (fixture.node.upload("lasting"), fixture.node.upload("early"));
        fixture.take();
        let written = |fixture: &Fixture| {
            fixture.place(&lasting).and_then(|place| place.metadata().ok()?.modified().ok())
        };
        let first = written(&fixture).expect("it lies there");
        fixture.node.remove(&early);
        fixture.take();
        // This file exists only between two backups, so no backup references it.
        let between = fixture.node.upload("between");
        assert_eq!(fixture.follow(&mut FileArchiver::default(), 1), fixture.node.index());
        fixture.node.remove(&between);
        let third = fixture.take();
        let late = fixture.node.upload("late");
        fixture.follow(&mut FileArchiver::default(), 1);
        assert_eq!(written(&fixture), Some(first));
        assert_eq!(
            fixture.verify(&third.id).expect("whole").blobs,
            VerifiedFiles { files: 2, bytes: 11, lacking: 0, in_bucket: 0, under_way: 0 }
        );
        assert_eq!(fixture.restore(Until::Backup, "out").expect("restored").blobs, 1);

        let left = |fixture: &Fixture| {
            [lasting, early, between, late].iter().filter_map(|id| fixture.text(id)).collect::<Vec<_>>()
        };
        assert_eq!((fixture.keep_last(3, false), fixture.keep_last(1, true)), (0, 2));
        assert_eq!(left(&fixture), ["lasting", "early", "between", "late"]);
        assert_eq!(fixture.keep_last(2, false), 1);
        assert_eq!(left(&fixture), ["lasting", "between", "late"]);
        assert_eq!(fixture.keep_last(1, false), 1);
        assert_eq!(left(&fixture), ["lasting", "late"]);
        fixture.verify(&third.id).expect("whole");
    }
}

#[test]
fn files_missing_on_the_node_do_not_block_a_backup_and_are_added_later() {
    for level in [11, 12] {
        let mut fixture = Fixture::at_level(true, level);
        let (old, new): (Id, Id) = (Sha256::digest("old").into(), Sha256::digest("new").into());
        fixture.node.name(&old, true);
        let manifest = fixture.take();
        assert_eq!(fixture.lacking(), 1);
        assert_eq!(fixture.verify(&manifest.id).expect("the rest is whole").blobs.lacking, 1);
        fixture.node.name(&new, true);
        let behind = fixture.node.upload("behind");
        let mut archiver = FileArchiver::default();
        assert_eq!(
            fixture.follow(&mut archiver, 2),
            manifest.index,
            "the archive does not claim what it lacks"
        );
        assert!(fixture.place(&behind).is_some() && fixture.place(&new).is_none());
        for text in ["old", "new"] {
            fixture.node.files.put(None, text.as_bytes()).expect("fetched");
        }
        assert_eq!(fixture.follow(&mut archiver, 1), fixture.node.index());
        assert_eq!(fixture.lacking(), 0);
        assert_eq!(
            fixture.verify(&manifest.id).expect("whole").blobs,
            VerifiedFiles { files: 3, bytes: 12, lacking: 0, in_bucket: 0, under_way: 0 }
        );
    }
}

#[test]
fn a_backup_for_new_recipients_does_not_wait_for_all_files_and_the_old_copies_stay_meanwhile() {
    let mut fixture = Fixture::new(false);
    let id = fixture.node.upload("a paper");
    fixture.take();
    let sealed = Fixture::new(true);
    (fixture.recipients, fixture.identities, fixture.files_within) =
        (sealed.recipients, sealed.identities, Duration::ZERO);
    fixture.node.grow(1);
    fixture.take();
    assert_eq!(fixture.lacking(), 1);
    assert_eq!((fixture.keep_last(1, false), fixture.text(&id).as_deref()), (0, Some("a paper")));
    fixture.follow(&mut FileArchiver::default(), 1);
    assert_eq!((fixture.keep_last(1, false), fixture.text(&id).as_deref()), (1, Some("a paper")));
    assert!(fixture.place(&id).is_some_and(|place| place.extension().is_some_and(|end| end == "age")));
}

#[test]
fn a_damaged_file_or_index_is_found_and_written_anew() {
    for (sealed, level) in [(false, 11), (true, 11), (false, 12), (true, 12)] {
        let mut fixture = Fixture::at_level(sealed, level);
        let id = fixture.node.upload("a paper");
        let first = fixture.take();
        let place = fixture.place(&id).expect("it lies there");
        let index = place.with_file_name("index");
        let hurts: [&dyn Fn(); 3] =
            [&|| flip(&place, 3), &|| fs::remove_file(&place).expect("removed"), &|| flip(&index, 70)];
        for hurt in hurts {
            hurt();
            assert!(matches!(fixture.verify(&first.id), Err(BackupError::Damaged { .. })));
            assert_eq!(scrub(&fixture.folder(), 0, &NoObserver).expect("read").damaged, 1);
            assert_eq!(fixture.keep_last(9, false), 0);
            fixture.node.grow(1);
            fixture.take();
            assert_eq!(scrub(&fixture.folder(), 0, &NoObserver).expect("read").damaged, 0);
            assert_eq!(fixture.verify(&first.id).expect("whole again").blobs.files, 1);
        }
    }
}

#[test]
fn a_blob_store_has_exactly_its_own_files() {
    let mut fixture = Fixture::new(false);
    let id = |first: u8, n: u16| -> Id {
        let mut id = [if n.is_multiple_of(2) { 0 } else { 0xff }; 32];
        id[0] = first;
        id[29..31].copy_from_slice(&n.to_be_bytes());
        id
    };
    // The middle partition has more than one page of rows, and both its neighbours have files.
    for (first, count) in [(0x09, 2), (0x0a, 1_030), (0x0b, 2)] {
        (0..count).for_each(|n| fixture.node.name(&id(first, n), true));
    }
    let view = fixture.node.state.reader().view();
    let counts = [0x08, 0x09, 0x0a, 0x0b]
        .map(|first| referenced::in_partition(&view, first).expect("reads").local.len());
    let mut all = 0;
    referenced::for_each(&view, |_| all += 1).expect("reads");
    assert_eq!((counts, all), ([0, 2, 1_030, 2], 1_034));
}

#[test]
fn files_in_the_bucket_are_not_copied_and_keep_the_copies_they_have() {
    let mut fixture = Fixture::new(false);
    let copied = fixture.node.upload("copied");
    fixture.take();
    let (never, local) = (fixture.node.upload("never"), fixture.node.upload("local"));
    for id in [copied, never] {
        fixture.node.set_row(&id, referenced::COLD_TABLE, true);
        fixture.node.files.remove(&id).expect("evicted");
    }
    let second = fixture.take();
    assert_eq!(fixture.lacking(), 0);
    assert_eq!(
        fixture.verify(&second.id).expect("whole").blobs,
        VerifiedFiles { files: 2, bytes: 11, lacking: 0, in_bucket: 1, under_way: 0 }
    );
    let restored = fixture.restore(Until::End, "out").expect("restored");
    assert_eq!((restored.blobs, restored.in_bucket), (1, 2));
    // New recipients get only the local file, and the old copy of the other outlives the old backups.
    let sealed = Fixture::new(true);
    (fixture.recipients, fixture.identities) = (sealed.recipients, sealed.identities);
    fixture.node.grow(1);
    fixture.take();
    assert_eq!(fixture.keep_last(1, false), 1);
    assert_eq!(
        [copied, never, local].map(|id| fixture.text(&id)),
        [Some("copied".into()), None, Some("local".into())]
    );
}

#[test]
fn a_partition_that_vanishes_with_its_index_is_damage_until_the_next_backup() {
    let mut fixture = Fixture::new(true);
    fixture.node.upload("early");
    let backup = fixture.take();
    let late = fixture.node.upload("late");
    fixture.work(0);
    fixture.follow(&mut FileArchiver::default(), 1);
    std::fs::remove_dir_all(fixture.place(&late).unwrap().parent().unwrap()).unwrap();
    assert_eq!(scrub(&fixture.folder(), 0, &NoObserver).unwrap().damaged, 1);
    assert!(fixture.verify(&backup.id).unwrap_err().to_string().contains("is missing"));
    // The next file of the partition starts a new index, which lacks the lost one.
    let mut texts = (0..).map(|number| format!("later {number}"));
    let neighbour = texts.find(|text| <sha2::Sha256 as sha2::Digest>::digest(text)[0] == late[0]).unwrap();
    let later = fixture.node.upload(&neighbour);
    fixture.follow(&mut FileArchiver::default(), 1);
    assert_eq!((fixture.text(&later), fixture.text(&late)), (Some(neighbour), None));
    assert_eq!(scrub(&fixture.folder(), 0, &NoObserver).unwrap().damaged, 1);
    assert!(fixture.verify(&backup.id).unwrap_err().to_string().contains("is missing"));
    fixture.take();
    assert_eq!(scrub(&fixture.folder(), 0, &NoObserver).unwrap().damaged, 0);
    assert_eq!(fixture.text(&late).as_deref(), Some("late"));
}

/// Returns the bytes that this thread has read and written.
fn traffic() -> [u64; 2] {
    let text = fs::read_to_string("/proc/thread-self/io").unwrap();
    ["rchar: ", "wchar: "]
        .map(|name| text.lines().find_map(|line| line.strip_prefix(name)?.parse().ok()).unwrap())
}

fn neighbours() -> impl Iterator<Item = String> {
    (0..).map(|number| format!("scan {number}")).filter(|text| Sha256::digest(text)[0] == 200)
}

#[test]
fn a_small_file_among_ten_million_costs_few_bytes() {
    let (mut fixture, mut texts) = (Fixture::at_level(true, 12), neighbours());
    let first = fixture.node.upload(&texts.next().unwrap());
    fixture.take();
    let lines =
        String::from_iter((0..40_000).map(|number| format!("c8{number:062x} 1 whole 9 {number:064x}\n")));
    fs::write(
        fixture.place(&first).unwrap().with_file_name("index"),
        format!("{lines}{}\n", hex::encode(Sha256::digest(&lines))),
    )
    .unwrap();
    // An archiver reads each index once when it starts, to find the files that the target lacks.
    let mut archiver = FileArchiver::default();
    fixture.follow(&mut archiver, 1);
    let text = texts.next().unwrap();
    let (id, before) = (fixture.node.upload(&text), traffic());
    // In so many turns, it comes to every partition again.
    assert_eq!(fixture.follow(&mut archiver, 256), fixture.node.index());
    let [read, written] = [0, 1].map(|at| traffic()[at] - before[at]);
    println!("{read} bytes were read, and {written} written");
    assert!(read < 64_000 && written < 64_000);
    assert_eq!(fixture.text(&id), Some(text));
}

#[test]
fn the_lists_of_every_release_are_verified_scrubbed_and_heeded_by_pruning() {
    for level in [11, 12] {
        let (mut fixture, texts) = (Fixture::at_level(true, level), Vec::from_iter(neighbours().take(3)));
        let [again, gone] = [0, 1].map(|at| fixture.node.upload(&texts[at]));
        fixture.take();
        [again, gone].iter().for_each(|id| fixture.node.remove(id));
        let (backup, folder) = (fixture.take(), fixture.folder());
        let index = fixture.place(&again).unwrap().with_file_name("index");
        let before = fs::read(&index).unwrap();
        let [_, late] = [0, 2].map(|at| fixture.node.upload(&texts[at]));
        fixture.follow(&mut FileArchiver::default(), 1);
        let list = match files::lists::names(&folder).unwrap().pop() {
            Some(name) => name.path(&folder),
            None => {
                // Version 0.4.0 leaves a large index as it is, and writes the new entries beside it.
                let list = index.with_file_name("new/00000001");
                folder.medium().create(&list, &fs::read(&index).unwrap()).unwrap();
                fs::write(&index, before).unwrap();
                list
            }
        };
        assert_eq!(fixture.verify(&backup.id).unwrap().blobs.files, 2);
        for damaged in [1, 0] {
            flip(&list, 3);
            assert_eq!(scrub(&folder, 0, &NoObserver).unwrap().damaged, damaged);
        }
        assert_eq!(fixture.keep_last(1, false), 1);
        assert_eq!([again, gone, late].map(|id| fixture.text(&id).is_some()), [true, false, true]);
        assert_eq!(fixture.verify(&backup.id).unwrap().blobs.files, 2);
        fixture.take();
        assert!(!list.exists());
    }
}
