//! Tests of backed-up files (scans and forms): each is stored once, retained while any restorable point needs
//! it, and copied again if it is missing or damaged.

use super::*;
use crate::backup::{
    Phase,
    files::{self, copy::Copier, follow::Follower, maintenance, referenced},
    objects::Course,
    scrub::scrub,
    throttle::Pace,
};
use okno_storage::{commit::RowChange, files::Id};
use sha2::{Digest, Sha256};
use std::io::Read as _;

impl Node {
    /// Commits the row that references a file, or its removal, in the same form as the domain.
    fn name(&mut self, id: &Id, named: bool) {
        let key = format!("file/{}", hex::encode(id));
        let before =
            self.state.reader().view().last_of(&EntityKey::parse(&key).expect("a key")).expect("reads");
        let mut made = commit(&key, self.index(), before.map_or(CommitId::NONE, |row| row.commit), BEGUN_MS);
        let tag = RecordTag { kind: 1, version: 1 };
        made.events = vec![Record { tag, body: "event".into() }];
        made.root = Some(Value { tag, body: Body::Inline("root".into()) });
        made.rows =
            vec![RowChange { table: referenced::TABLE, key: "".into(), value: named.then_some(None) }];
        self.append(&[made]);
    }

    fn upload(&mut self, text: &str) -> Id {
        let (id, _) = self.files.put(None, text.as_bytes()).expect("kept");
        self.name(&id, true);
        id
    }

    fn remove(&mut self, id: &Id) {
        self.name(id, false);
        self.files.remove(id).expect("removed");
    }
}

impl Room {
    /// Runs the file archive for `turns` cycles and returns the log index reached.
    fn follow(&self, follower: &mut Follower, turns: usize) -> u64 {
        let folder = self.folder();
        let mut held = folder.take_on(Work::Files, "test").expect("free");
        let backup = manifest::readable(&folder).expect("listed").pop().expect("a backup").index;
        let course = Course { watch: &Silent, pace: Pace::new(0), phase: Phase::Blobs, done: 0, total: 0 };
        let (recipients, store) = (&self.recipients, Some(&self.node.files));
        let mut copier = Copier { folder: &folder, held: &mut held, recipients, store, course };
        let mut turn =
            || follower.turn(|| self.node.state.reader().view(), backup, &mut copier).expect("archived");
        (0..turns).fold(0, |_, _| turn())
    }

    fn place(&self, id: &Id) -> Option<PathBuf> {
        files::places(&self.folder(), id).expect("listed").pop()
    }

    fn text(&self, id: &Id) -> Option<String> {
        let mut text = String::new();
        files::open(&self.place(id)?, &self.identities)
            .expect("opens")
            .read_to_string(&mut text)
            .expect("reads");
        Some(text)
    }

    fn keep_last(&self, last: usize, dry_run: bool) -> u64 {
        let folder = self.folder();
        let held = folder.take_on(Work::Backup, "test").expect("free");
        let policy = Policy { last, daily: 0, weekly: 0, monthly: 0 };
        prune(&folder, &held, &policy, dry_run, &Silent).expect("pruned").blobs
    }
}

#[test]
fn a_file_is_written_once_and_stays_while_any_moment_needs_it() {
    for sealed in [false, true] {
        let mut room = Room::new(sealed);
        let (lasting, early) = (room.node.upload("lasting"), room.node.upload("early"));
        room.take();
        let written =
            |room: &Room| room.place(&lasting).and_then(|place| place.metadata().ok()?.modified().ok());
        let first = written(&room).expect("it lies there");
        room.node.remove(&early);
        room.take();
        // This file exists only between two backups, so no backup references it.
        let between = room.node.upload("between");
        assert_eq!(room.follow(&mut Follower::default(), 1), room.node.index());
        room.node.remove(&between);
        let third = room.take();
        let late = room.node.upload("late");
        room.follow(&mut Follower::default(), 1);
        assert_eq!(written(&room), Some(first));
        assert_eq!(
            room.verify(&third.id).expect("whole").blobs,
            maintenance::Read { files: 2, bytes: 11, lacking: 0 }
        );
        assert_eq!(room.restore(Until::Backup, "out").expect("restored").blobs, 1);

        let left = |room: &Room| {
            [lasting, early, between, late].iter().filter_map(|id| room.text(id)).collect::<Vec<_>>()
        };
        assert_eq!((room.keep_last(3, false), room.keep_last(1, true)), (0, 2));
        assert_eq!(left(&room), ["lasting", "early", "between", "late"]);
        assert_eq!(room.keep_last(2, false), 1);
        assert_eq!(left(&room), ["lasting", "between", "late"]);
        assert_eq!(room.keep_last(1, false), 1);
        assert_eq!(left(&room), ["lasting", "late"]);
        room.verify(&third.id).expect("whole");
    }
}

#[test]
fn what_the_node_lacks_holds_up_nothing_and_is_made_up_for() {
    let mut room = Room::new(true);
    let (old, new): (Id, Id) = (Sha256::digest("old").into(), Sha256::digest("new").into());
    room.node.name(&old, true);
    let manifest = room.take();
    assert_eq!(maintenance::lacking(&room.folder(), &manifest, 10).expect("counted"), 1);
    assert_eq!(room.verify(&manifest.id).expect("the rest is whole").blobs.lacking, 1);
    room.node.name(&new, true);
    let behind = room.node.upload("behind");
    let mut follower = Follower::default();
    assert_eq!(room.follow(&mut follower, 2), manifest.index, "the archive does not claim what it lacks");
    assert!(room.place(&behind).is_some() && room.place(&new).is_none());
    for text in ["old", "new"] {
        room.node.files.put(None, text.as_bytes()).expect("fetched");
    }
    assert_eq!(room.follow(&mut follower, 256), room.node.index());
    assert_eq!(maintenance::lacking(&room.folder(), &manifest, 10).expect("counted"), 0);
    assert_eq!(
        room.verify(&manifest.id).expect("whole").blobs,
        maintenance::Read { files: 3, bytes: 12, lacking: 0 }
    );
}

#[test]
fn a_backup_for_new_recipients_does_not_wait_for_all_files_and_the_old_copies_stay_meanwhile() {
    let mut room = Room::new(false);
    let id = room.node.upload("a paper");
    room.take();
    let sealed = Room::new(true);
    (room.recipients, room.identities, room.files_within) =
        (sealed.recipients, sealed.identities, Duration::ZERO);
    room.node.grow(1);
    let second = room.take();
    assert_eq!(maintenance::lacking(&room.folder(), &second, 10).expect("counted"), 1);
    assert_eq!((room.keep_last(1, false), room.text(&id).as_deref()), (0, Some("a paper")));
    room.follow(&mut Follower::default(), 256);
    assert_eq!((room.keep_last(1, false), room.text(&id).as_deref()), (1, Some("a paper")));
    assert!(room.place(&id).is_some_and(|place| place.extension().is_some_and(|end| end == "age")));
}

#[test]
fn a_damaged_file_or_index_is_found_and_written_anew() {
    for sealed in [false, true] {
        let mut room = Room::new(sealed);
        let id = room.node.upload("a paper");
        let first = room.take();
        let place = room.place(&id).expect("it lies there");
        let index = place.with_file_name("index");
        let hurts: [&dyn Fn(); 3] =
            [&|| flip(&place, 3), &|| fs::remove_file(&place).expect("removed"), &|| flip(&index, 70)];
        for hurt in hurts {
            hurt();
            assert!(matches!(room.verify(&first.id), Err(BackupError::Damaged { .. })));
            assert_eq!(scrub(&room.folder(), 0, &Silent).expect("read").damaged, 1);
            assert_eq!(room.keep_last(9, false), 0);
            room.node.grow(1);
            room.take();
            assert_eq!(scrub(&room.folder(), 0, &Silent).expect("read").damaged, 0);
            assert_eq!(room.verify(&first.id).expect("whole again").blobs.files, 1);
        }
    }
}

#[test]
fn a_shelf_has_all_its_files_and_no_others() {
    let mut room = Room::new(false);
    let id = |first: u8, n: u16| -> Id {
        let mut id = [if n.is_multiple_of(2) { 0 } else { 0xff }; 32];
        id[0] = first;
        id[29..31].copy_from_slice(&n.to_be_bytes());
        id
    };
    // The middle partition has more than one page of rows, and both its neighbours have files.
    for (first, count) in [(0x09, 2), (0x0a, 1_030), (0x0b, 2)] {
        (0..count).for_each(|n| room.node.name(&id(first, n), true));
    }
    let view = room.node.state.reader().view();
    let counts =
        [0x08, 0x09, 0x0a, 0x0b].map(|first| referenced::on_shelf(&view, first).expect("reads").len());
    let mut all = 0;
    referenced::each(&view, |_| all += 1).expect("reads");
    assert_eq!((counts, all), ([0, 2, 1_030, 2], 1_034));
}
