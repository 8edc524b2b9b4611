//! Tests of the log archive: where it starts and resumes, how it survives interruptions, and how a restore
//! handles its gaps.

use super::{BEGUN_MS, CLUSTER, Fixture, Node, StopAt, commit};
use crate::backup::{
    NoObserver,
    archive::{self, ArchiveStatus, LogSource, Position},
    restore::Until,
};
use bytes::Bytes;
use okno_storage::{
    commit::{Body, CommitId, Record, RecordTag, Value},
    error::StorageError,
    log::LogEntry,
};
use std::fs;

#[test]
fn the_archive_reports_gaps_and_foreign_histories() {
    let mut fixture = Fixture::new(true);
    fixture.node.grow(10);
    let mut archiver = fixture.archiver();
    let turn = archiver.turn(&fixture.node, &NoObserver).expect("looked at");
    assert_eq!(turn, ArchiveStatus::NoBackup, "nothing to begin behind");
    let manifest = fixture.take();
    assert_eq!(
        archiver.turn(&fixture.node, &NoObserver).expect("archived"),
        ArchiveStatus::CaughtUp(fixture.node.index())
    );
    fixture.node.grow(10);
    archiver.turn(&fixture.node, &NoObserver).expect("archived");
    drop(archiver);
    // A node with the same cluster id but a different history.
    let mut foreign = Node::new(&fixture.root.join("strange"), CLUSTER);
    let mut other = commit("case/other", 1, CommitId::NONE, BEGUN_MS + 1);
    other.events =
        vec![Record { tag: RecordTag { kind: 1, version: 1 }, body: Bytes::from_static(b"other") }];
    other.root = Some(Value { tag: RecordTag { kind: 1, version: 1 }, body: Body::Inline(Bytes::new()) });
    foreign.append(&[other]);
    let mut archiver = fixture.archiver();
    let behind = archiver.turn(&foreign, &NoObserver).expect("looked at");
    assert_eq!(behind, ArchiveStatus::Behind { archived: fixture.node.index() });
    foreign.grow(40);
    let refused = archiver.turn(&foreign, &NoObserver).expect_err("another history").to_string();
    assert!(refused.contains("this node's history"), "{refused}");
    drop(archiver);
    // A missing segment ends the restorable range. Later entries are not applied across the gap.
    let mut archiver = fixture.archiver();
    fixture.node.grow(5);
    archiver.turn(&fixture.node, &NoObserver).expect("archived");
    let segments = archive::segments(&fixture.folder(), 1).expect("listed");
    assert_eq!(segments.len(), 2);
    let path = fixture.folder().archive(1).join(segments[0].text());
    fs::remove_file(path).expect("removed");
    assert_eq!(fixture.verify(&manifest.id).expect("the backup is whole").archived_to, manifest.index);
}

#[test]
fn a_killed_archiver_loses_nothing_that_was_archived() {
    let mut fixture = Fixture::new(true);
    fixture.node.grow(10);
    let manifest = fixture.take();
    let mut reached = manifest.index;
    for steps in 0..40 {
        let mut archiver = fixture.archiver();
        fixture.node.grow(4);
        let _ = archiver.turn(&fixture.node, &StopAt::new(steps % 8));
        fixture.node.grow(2);
        let _ = archiver.turn(&fixture.node, &StopAt::new(steps / 5));
        drop(archiver);
        let to =
            archive::check(&fixture.folder(), &manifest, &fixture.identities, &NoObserver).expect("whole");
        assert!(to >= reached, "step {steps}: {to} after {reached}");
        reached = to;
    }
    let mut archiver = fixture.archiver();
    archiver.turn(&fixture.node, &NoObserver).expect("archived");
    let restored = fixture.restore(Until::End, "out").expect("restored");
    assert_eq!((restored.index, restored.digest), (fixture.node.index(), fixture.node.digest()));
}

#[test]
fn points_between_backups_are_restorable_even_if_archiving_began_later() {
    let mut fixture = Fixture::new(true);
    fixture.node.grow(10);
    let first = fixture.take();
    fixture.node.grow(10);
    let (between, digest) = (fixture.node.index(), fixture.node.digest());
    fixture.node.grow(10);
    fixture.take();
    fixture.node.grow(5);
    let mut archiver = fixture.archiver();
    archiver.turn(&fixture.node, &NoObserver).expect("archived");
    assert_eq!(fixture.verify(&first.id).expect("whole").archived_to, fixture.node.index());
    let restored = fixture.restore(Until::Index(between), "out").expect("restored");
    assert_eq!((restored.index, restored.digest), (between, digest));
}

/// A log whose entries before `first` have been truncated.
struct TruncatedLog<'a> {
    node: &'a Node,
    first: u64,
}

impl LogSource for TruncatedLog<'_> {
    fn applied(&self) -> u64 {
        self.node.applied()
    }
    fn entries(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<LogEntry>, StorageError> {
        self.node.entries(from.max(self.first), to, bytes_max)
    }
    fn positions(&self, after: u64, limit: usize) -> Result<Vec<Position>, StorageError> {
        self.node.positions(after, limit)
    }
}

#[test]
fn entries_cut_before_they_were_archived_are_a_gap_until_the_next_backup() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(10);
    let first = fixture.take();
    fixture.node.grow(10);
    let mut archiver = fixture.archiver();
    archiver.turn(&fixture.node, &NoObserver).expect("archived");
    let archived = fixture.node.index();
    drop(archiver);
    fixture.node.grow(30);
    // While no archiver was running, the log was truncated beyond the archive's end.
    let mut archiver = fixture.archiver();
    let turn = archiver
        .turn(&TruncatedLog { node: &fixture.node, first: archived + 11 }, &NoObserver)
        .expect("looked at");
    assert!(matches!(turn, ArchiveStatus::Gap { archived: at, .. } if at == archived), "{turn:?}");
    let second = fixture.take();
    fixture.node.grow(5);
    let end = fixture.node.index();
    let turn = archiver
        .turn(&TruncatedLog { node: &fixture.node, first: archived + 11 }, &NoObserver)
        .expect("archived");
    assert_eq!(turn, ArchiveStatus::CaughtUp(end));
    assert_eq!(fixture.verify(&first.id).expect("whole").archived_to, archived, "no way over the gap");
    assert_eq!(fixture.verify(&second.id).expect("whole").archived_to, end);
    let refused = fixture.restore(Until::Index(archived + 5), "between").expect_err("nowhere").to_string();
    assert!(refused.contains(&format!("reaches to entry {archived}")), "{refused}");
}

#[test]
fn a_node_keeps_its_log_for_the_first_backup_even_if_the_archive_has_its_turn_first() {
    let host = super::host::Lone::new(Fixture::new(false));
    let (tasks, started_at) = (host.member(2).start(host.settings()), host.fixture().node.applied());
    host.fixture().node.grow(100);
    tasks.archive_turn(&mut Default::default(), &NoObserver);
    assert_eq!(host.told().retained, started_at);
}

#[test]
fn a_node_that_starts_keeps_its_log_until_it_knows_where_the_archive_ends() {
    let host = super::host::Lone::new(Fixture::new(false));
    let backup = host.fixture().take();
    host.fixture().node.grow(100);
    let (root, aside) = (host.settings().target, host.fixture().root.join("aside"));
    fs::rename(&root, &aside).unwrap();
    // A follower that is not the first to write has only what it sees on the target.
    let (tasks, mut task) = (host.member(2).start(host.settings()), Default::default());
    tasks.archive_turn(&mut task, &NoObserver);
    assert_eq!(host.told().retained, 0);
    fs::rename(&aside, &root).unwrap();
    tasks.archive_turn(&mut task, &NoObserver);
    assert_eq!(host.told().retained, backup.index);
    tasks.archive_turn(&mut task, &NoObserver);
    assert_eq!(host.told().retained, backup.index + 100);
}

#[test]
fn two_writers_leave_an_archive_whose_end_every_reader_finds() {
    let (section, _server) = okno_bucket::stand_in::empty_place();
    for mut fixture in [Fixture::new(true), super::buckets::in_bucket(true, &section)] {
        let (backup, folder) = (fixture.take(), fixture.folder());
        let (mut writers, mut known) = ([fixture.archiver(), fixture.archiver()], 0);
        for round in 0..12_usize {
            fixture.node.grow(2);
            writers[round / 2 % 2].turn(&fixture.node, &NoObserver).unwrap();
            // A standby of version 0.4.0 lists only the segments that begin at the last one that it saw, or later.
            let all = archive::all_segments(&folder, 1).unwrap();
            let last = all.iter().filter(|name| name.from >= known).max_by_key(|name| name.to).unwrap();
            assert_eq!(last.to, fixture.node.index());
            known = last.from;
        }
        assert_eq!(fixture.verify(&backup.id).unwrap().archived_to, fixture.node.index());
    }
}
