//! Tests of the ledger of erased records, and of how a restore hands it to the new nodes.

use super::{CLUSTER, Fixture, flip};
use crate::backup::{
    ledger::{Erased, Ledger, Origin, Pending},
    restore::Until,
};
use std::{fs, path::PathBuf};
use uuid::Uuid;

/// The h₀ of the fixture's cluster.
const GENESIS: [u8; 32] = [0; 32];

fn records(indexes: &[u64]) -> Vec<Erased> {
    let erased = |index: &u64| Erased {
        index: *index,
        entity: format!("case/{index}"),
        at_ms: 1_000,
        ground: "request".into(),
        act: "act".into(),
        summary: serde_json::json!({"number": "7"}),
    };
    indexes.iter().map(erased).collect()
}

fn indexes(pending: &Pending) -> Vec<u64> {
    let files = pending.files().expect("listed");
    let records = files.iter().flat_map(|file| pending.records(file).expect("whole"));
    let mut indexes: Vec<u64> = records.map(|record| record.index).collect();
    indexes.sort();
    indexes
}

fn file(fixture: &Fixture, after: u64, through: u64) -> PathBuf {
    let folder = fixture.target.root().join("erasures").join(hex::encode(GENESIS));
    folder.join(CLUSTER.to_string()).join(format!("{after:020}-{through:020}"))
}

#[test]
fn writers_share_a_ledger_and_notice_what_it_lost() {
    let fixture = Fixture::new(false);
    let ledger = Ledger::on(&fixture.target, &GENESIS);
    let reached = |known| ledger.reached(CLUSTER, known).unwrap();
    assert_eq!(reached(0), 0);
    for (after, erased) in [(0, &[5, 9][..]), (0, &[5, 9]), (0, &[5]), (5, &[9, 12]), (12, &[100])] {
        assert_eq!(ledger.append(CLUSTER, after, &records(erased)).unwrap(), *erased.last().unwrap());
    }
    assert_eq!([reached(0), reached(5), reached(12), reached(100)], [100; 4]);
    assert_eq!(ledger.reached(Uuid::from_u128(2), 0).unwrap(), 0, "each cluster has its own log");

    flip(&file(&fixture, 5, 12), 80);
    ledger.remove_damaged(CLUSTER).unwrap();
    assert_eq!(reached(0), 9);
    ledger.append(CLUSTER, 9, &records(&[12])).unwrap();
    assert_eq!(reached(0), 100);
    assert_eq!(
        fixture.target.clusters().unwrap(),
        Vec::<Uuid>::new(),
        "the ledger is in no cluster's folder"
    );
}

#[test]
fn a_restore_hands_every_node_the_later_erasures_of_all_descendants() {
    let mut fixture = Fixture::new(true);
    fixture.node.grow(20);
    fixture.take();
    assert!(fixture.restore(Until::Backup, "none").unwrap().erasures.is_empty());
    let ledger = Ledger::on(&fixture.target, &GENESIS);
    ledger.append(CLUSTER, 0, &records(&[10])).unwrap();
    assert!(
        fixture.restore(Until::Backup, "known").unwrap().erasures.is_empty(),
        "the backup has that erasure"
    );

    ledger.append(CLUSTER, 10, &records(&[30, 31])).unwrap();
    // A cluster that was restored from an earlier moment erased this record at a lower index.
    ledger.append(Uuid::from_u128(2), 0, &records(&[15])).unwrap();
    Ledger::on(&fixture.target, &[1; 32]).append(Uuid::from_u128(3), 0, &records(&[40])).unwrap();
    let restored = fixture.restore(Until::Backup, "out").unwrap();
    assert_eq!(restored.erasures, [(CLUSTER, 2), (Uuid::from_u128(2), 1)].into());
    for node in ["1", "2", "3"] {
        let data = fixture.root.join("out").join(node);
        let pending = Pending::open(&data).unwrap().expect("the node waits");
        assert_eq!(pending.origin, Origin { cluster: CLUSTER, index: restored.index, has_ledger: true });
        assert_eq!(indexes(&pending), [15, 30, 31]);
        assert_eq!(pending.add(&ledger).unwrap(), 0);
        pending.finish().unwrap();
        assert!(Pending::open(&data).unwrap().is_none());
    }
}

#[test]
fn a_damaged_ledger_stops_a_restore() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(5);
    fixture.take();
    Ledger::on(&fixture.target, &GENESIS).append(CLUSTER, 0, &records(&[30])).unwrap();
    let path = file(&fixture, 0, 30);
    let whole = fs::read(&path).unwrap();
    let changed = String::from_utf8(whole.clone()).unwrap().replace("case/30", "case/31");
    for damaged in [changed.as_bytes(), &whole[..whole.len() - 1], &[]] {
        fs::write(&path, damaged).unwrap();
        let refused = fixture.restore(Until::End, "out").unwrap_err().to_string();
        assert!(refused.contains(&path.display().to_string()), "{refused}");
        assert!(!fixture.root.join("out/1/identity").exists());
    }
    fs::write(&path, whole).unwrap();
    assert_eq!(fixture.restore(Until::End, "out").unwrap().erasures, [(CLUSTER, 1)].into());
}

#[test]
fn a_restore_from_a_bucket_repeats_the_erasures_of_its_ledger() {
    let (section, _server) = okno_bucket::stand_in::empty_place();
    let mut fixture = super::buckets::in_bucket(true, &section);
    fixture.node.grow(20);
    fixture.take();
    let ledger = Ledger::on(&fixture.target, &GENESIS);
    for (after, erased) in [(0, &[10][..]), (10, &[30, 31]), (10, &[30, 31])] {
        ledger.append(CLUSTER, after, &records(erased)).unwrap();
    }
    assert_eq!([0, 10].map(|known| ledger.reached(CLUSTER, known).unwrap()), [31, 31]);
    assert_eq!(fixture.restore(Until::Backup, "out").unwrap().erasures, [(CLUSTER, 2)].into());
    let pending = Pending::open(&fixture.root.join("out/1")).unwrap().expect("the node waits");
    assert_eq!(indexes(&pending), [30, 31]);
}

#[test]
fn a_gap_in_the_ledger_stops_a_restore_that_needs_it() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(20);
    fixture.take();
    let ledger = Ledger::on(&fixture.target, &GENESIS);
    let scrubbed = || {
        crate::backup::scrub::scrub(&fixture.folder(), 0, &crate::backup::NoObserver).unwrap().named.concat()
    };
    ledger.append(CLUSTER, 10, &records(&[30])).unwrap();
    assert_eq!(
        (fixture.restore(Until::Backup, "early").unwrap().ledger_gap, scrubbed()),
        (None, String::new())
    );
    ledger.append(CLUSTER, 40, &records(&[50])).unwrap();
    for said in [fixture.restore(Until::End, "out").unwrap_err().to_string(), scrubbed()] {
        assert!(said.contains("lacks the erasures of entries 31 to 40"), "{said}");
    }
    ledger.append(CLUSTER, 30, &records(&[40])).unwrap();
    crate::backup::ledger::note_end(&fixture.folder(), 50).unwrap();
    assert_eq!(scrubbed(), "");
    fs::remove_file(file(&fixture, 40, 50)).unwrap();
    assert!(scrubbed().contains("entries 41 to 50"));
}
