//! Tests how a restore finds the history that it drops, and the pruning of an archive that has no backup.

use super::*;
use crate::backup::{
    dropped::{Histories, LIST, Review},
    generation,
    ledger::Pending,
    restore::run,
};
use serde_json::json;
use std::io::Write;

#[derive(Default)]
struct Seen(Option<(u64, u64)>, Option<String>);

impl Review for Seen {
    fn compare(&mut self, histories: Histories, list: &mut dyn Write) -> Result<(), BackupError> {
        self.0 = Some((histories.restored.position()?.index, histories.latest.position()?.index));
        list.write_all(b"listed").unwrap();
        Ok(())
    }
    fn unread(&mut self, reason: String) {
        self.1 = Some(reason);
    }
    fn finish(&mut self, _: &mut dyn Write) -> Result<Vec<serde_json::Value>, BackupError> {
        Ok(vec![json!("close")])
    }
}

/// Restores three nodes. Returns the last indexes of the two compared states and what was unread, if there was a review.
fn reviewed(fixture: &Fixture, until: Until, into: &str) -> Option<(u64, u64, Option<String>)> {
    let (folder, mut review) = (fixture.folder(), Seen::default());
    let into = (1..=3).map(|id| (id, fixture.root.join(into).join(id.to_string()))).collect();
    let (identities, cluster) = (&fixture.identities, Uuid::new_v4());
    let plan = Plan {
        folder: &folder,
        backup: None,
        until,
        identities,
        cluster,
        members: members(),
        into,
        skip_software: false,
        accept_loss: false,
    };
    let restored = run(&plan, &NoObserver, false, Some(&mut review)).expect("restored");
    let seen = review.0.map(|(restored, latest)| (restored, latest, review.1));
    for (id, data) in &plan.into {
        let pending = Pending::open(data).unwrap().expect("the node waits");
        if seen.is_some() {
            assert_eq!(
                (pending.withdrawals().unwrap(), fs::read(data.join(LIST)).unwrap()),
                (vec![json!("close")], b"listed".into())
            );
            fs::remove_file(data.join(LIST)).unwrap();
        }
        assert!(names_in(&data.join("db")).iter().all(|name| data.join("db").join(name).is_file()));
        check_member(data, *id, &restored);
    }
    seen
}

#[test]
fn the_later_history_is_read_across_gaps_and_its_damage_is_reported() {
    let mut fixture = Fixture::new(true);
    fixture.node.grow(10);
    let moment = fixture.take().index + 5;
    let mut archiver = fixture.archiver();
    let mut ends = Vec::new();
    for round in 0..3 {
        fixture.node.grow(10);
        archiver.turn(&fixture.node, &NoObserver).expect("archived");
        archiver.reset();
        ends.push(fixture.node.index());
        if round == 1 {
            fixture.take();
        }
    }
    assert_eq!(reviewed(&fixture, Until::End, "end"), None);
    assert_eq!(reviewed(&fixture, Until::Index(moment), "whole"), Some((moment, ends[2], None)));
    let segments = archive::segments(&fixture.folder(), 1).expect("listed");
    let segment = |number: usize| fixture.folder().archive(1).join(segments[number].text());
    // The newest backup bridges the gap.
    fs::remove_file(segment(1)).expect("removed");
    assert_eq!(reviewed(&fixture, Until::Index(moment), "gap"), Some((moment, ends[2], None)));
    flip(&segment(2), 400);
    let (_, latest, unread) = reviewed(&fixture, Until::Index(moment), "damaged").expect("reviewed");
    let expected = format!("entries {} to {} cannot be read", ends[1] + 1, ends[2]);
    assert!(latest == ends[1] && unread.as_ref().is_some_and(|text| text.contains(&expected)), "{unread:?}");
}

#[test]
fn the_archive_of_a_generation_without_backups_is_pruned_and_its_number_stays_taken() {
    let (section, _server) = okno_bucket::stand_in::empty_place();
    for mut fixture in [Fixture::new(false), buckets::in_bucket(false, &section)] {
        fixture.node.grow(10);
        let kept = fixture.take();
        fixture.node.grow(10);
        fixture.archiver().turn(&fixture.node, &NoObserver).expect("archived");
        let folder = fixture.folder();
        // The second segment is an outdated version of the first.
        for name in ["00000000000000000001-00000000000000000009", "00000000000000000001-00000000000000000005"]
        {
            let path = folder.archive(43).join(format!("{name}-0123456789abcdef.seg"));
            folder.medium().create(&path, b"personal data").expect("written");
        }
        let lock = folder.lock_exclusive(Work::Backup, "test").expect("free");
        let pruned = |dry_run| {
            prune(&folder, &lock, &Policy::default(), dry_run, &NoObserver).expect("pruned").segments
        };
        assert_eq!([pruned(true), pruned(false), pruned(false)], [2, 2, 0]);
        drop(lock);
        assert_eq!(fixture.verify(&kept.id).expect("whole").archived_to, fixture.node.index());
        assert_eq!(generation::next(&folder, 1).expect("read").generation, 50);
    }
}

#[test]
fn a_later_cluster_that_cannot_be_read_is_named() {
    let mut fixture = Fixture::new(false);
    fixture.take();
    let moment = fixture.work(2);
    fixture.work(2);
    let later = fixture.target.folder(Uuid::from_u128(9));
    fs::create_dir_all(later.backups().join("20260101T000000Z-7")).unwrap();
    let (_, _, unread) = reviewed(&fixture, Until::Index(moment), "out").expect("reviewed");
    assert!(unread.as_ref().is_some_and(|text| text.contains(&later.cluster.to_string())), "{unread:?}");
}
