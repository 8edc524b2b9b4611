//! Tests of a restored cluster that has archived work and no backup yet, and of reviewing a later cluster that is damaged.

use super::{host::Lone, *};
use crate::backup::{
    dropped::{Histories, Review},
    files,
    inventory::Inventory,
    lineage, pull,
    rehearsal::rehearse,
    restore::run,
    target::remove,
};

/// A first cluster with two backups, and the cluster that was restored from it, which has archived three entries since.
struct Family {
    fixture: Fixture,
    older: Manifest,
    restored: Restored,
    old: Folder,
    new: Folder,
}

fn family() -> Family {
    let mut fixture = Fixture::at_level(true, 12);
    let older = fixture.take();
    fixture.work(5);
    fixture.take();
    let moment = fixture.work(5) - 2;
    let (restored, data) =
        (fixture.restore(Until::Index(moment), "first").unwrap(), fixture.root.join("first/1"));
    let (old, new) = (fixture.folder(), fixture.target.folder(restored.cluster));
    fixture.node = Node::open(&data, &data.join("db"));
    lineage::publish(&data, &new).unwrap();
    fixture.node.upload("another history");
    fixture.node.remove(&<sha2::Sha256 as sha2::Digest>::digest("another history").into());
    fixture.node.grow(1);
    let archiver = Archiver::new(new.clone(), restored.generation, fixture.recipients.clone());
    archiver.knowing(Some(moment), 0).turn(&fixture.node, &NoObserver).unwrap();
    Family { fixture, older, restored, old, new }
}

fn pulled(fixture: &Fixture) -> (Target, Vec<String>) {
    let copy = Target::init(&fixture.root.join("copy")).unwrap();
    let options =
        pull::Options { policy: Policy::default(), now_ms: crate::backup::now_ms(), before_ms: None };
    let problems = pull::pull(&fixture.target, &copy, &options, &NoObserver).unwrap().problems;
    (copy, problems)
}

#[test]
fn it_restores_from_an_older_backup_of_its_predecessor_and_nothing_prunes_either() {
    let Family { fixture, older, restored, old, new } = family();
    let (copy, problems) = pulled(&fixture);
    assert_eq!(problems, [""; 0]);
    for (folder, into) in [(new.clone(), "second"), (copy.folder(new.cluster), "third")] {
        let plan = Plan { backup: Some(&older.id), ..fixture.plan(&folder, Until::End, into) };
        let second = restore(&plan, &NoObserver).unwrap();
        let expected = (restored.index + 3, fixture.node.state.position().chain, new.cluster);
        assert_eq!((second.index, second.chain, second.from_cluster), expected);
    }
    // Version 0.4.0 deletes no segment beside a manifest in a folder that is not named as a backup.
    let is_guarded = |folder: &Folder| folder.backups().join(lineage::GUARD).join(manifest::FILE).exists();
    assert!([&old, &new, &copy.folder(new.cluster)].into_iter().all(is_guarded));
    fs::remove_file(new.path().join("lineage.json")).unwrap();
    for folder in [&old, &new] {
        let lock = folder.lock_exclusive(Work::Backup, "test").unwrap();
        let policy = Policy { last: 1, daily: 0, weekly: 0, monthly: 0 };
        assert_eq!(prune(folder, &lock, &policy, false, &NoObserver).unwrap().needed_by, Some(new.cluster));
    }
    fixture.take_in(&new, restored.generation);
    lineage::publish(&fixture.node.work, &new).unwrap();
    assert!(!is_guarded(&old) && !is_guarded(&new));
}

#[test]
fn the_checks_judge_it_and_not_its_predecessor() {
    let Family { fixture, restored, new, .. } = family();
    assert_eq!(Vec::from_iter(fixture.target.latest().unwrap().iter().map(|one| one.cluster)), [new.cluster]);
    let found = Inventory::listed(&new, &NoObserver).unwrap();
    assert_eq!(
        (found.objection(), found.unbroken().map(|(_, to)| to.index)),
        (None, Some(restored.index + 3))
    );
    let rehearsed =
        || rehearse(&new, &fixture.identities, &fixture.root.join("scratch"), &NoObserver).unwrap();
    assert_eq!(rehearsed().index, restored.index + 3);
    let segment = archive::segments(&new, restored.generation).unwrap().remove(0);
    fs::write(new.archive(restored.generation).join(segment.text()), "cut").unwrap();
    assert!(
        Inventory::listed(&new, &NoObserver).unwrap().objection().is_some() && rehearsed().error.is_some()
    );
    assert!(!pulled(&fixture).1.is_empty());
}

#[test]
fn its_scrub_reads_the_backups_of_its_predecessor() {
    let Family { fixture: _kept, old, new, .. } = family();
    let damaged = || crate::backup::scrub::scrub(&new, 0, &NoObserver).unwrap().damaged;
    assert_eq!(damaged(), 0);
    let newest = old.newest().unwrap().unwrap();
    let object =
        crate::backup::objects::path(&old, &newest.recipients_name, true, &newest.database[0].sha256);
    let mut bytes = fs::read(&object).unwrap();
    bytes[0] ^= 1;
    fs::write(object, bytes).unwrap();
    assert_eq!(damaged(), 1);
    assert!(Inventory::listed(&new, &NoObserver).unwrap().objection().is_some());
}

#[test]
fn it_expires_if_another_has_replaced_it_before_its_first_backup() {
    let Family { mut fixture, old, new, .. } = family();
    let restored = restore(&fixture.plan(&old, Until::End, "again"), &NoObserver).unwrap();
    let data = fixture.root.join("again/1");
    fixture.node = Node::open(&data, &data.join("db"));
    fixture.take_in(&fixture.target.folder(restored.cluster), restored.generation);
    let is_named = |days: i64| {
        let now_ms = crate::backup::now_ms() + days * 86_400_000;
        let expired = crate::backup::retention::expired(&fixture.target, &Policy::default(), now_ms).unwrap();
        expired.iter().any(|text| text.contains(&new.cluster.to_string()))
    };
    assert!(!is_named(1) && is_named(500));
}

#[test]
fn a_member_that_has_joined_it_archives_the_log_and_the_scans() {
    let host = Lone::new(Fixture::at_level(false, 12));
    let (folder, after) = (host.fixture_folder(), host.fixture().node.index());
    folder.medium().make_folder(folder.path()).unwrap();
    folder
        .put_record(&lineage::Lineage {
            cluster: CLUSTER,
            replaces: Uuid::nil(),
            replaces_generation: 0,
            after,
        })
        .unwrap();
    let (tasks, scan) = (host.start(host.settings()), host.fixture().node.upload("scan"));
    tasks.archive_turn(&mut Default::default(), &NoObserver);
    tasks.files_turn(&mut Default::default(), &NoObserver);
    assert_eq!(archive::last_segment(&folder, 1, 0).unwrap().map(|last| last.to), Some(after + 1));
    assert_eq!(files::locations(&folder, &scan).unwrap().len(), 1);
}

/// The last entry of each history that was compared, and what was not read.
#[derive(Default)]
pub(super) struct Seen(Vec<(Uuid, u64)>, pub Vec<String>);

impl Review for Seen {
    fn compare(&mut self, histories: Histories, _: &mut dyn std::io::Write) -> Result<(), BackupError> {
        self.0.push((histories.cluster, histories.latest.position()?.index));
        Ok(())
    }
    fn unread(&mut self, reason: String) {
        self.1.push(reason);
    }
    fn finish(&mut self, _: &mut dyn std::io::Write) -> Result<Vec<serde_json::Value>, BackupError> {
        Ok(Vec::new())
    }
}

#[test]
fn a_later_cluster_is_read_past_a_damaged_backup_and_named_if_its_history_is_gone() {
    let Family { fixture, restored, old, new, .. } = family();
    let reviewed = || {
        let (mut seen, out) = (Seen::default(), fixture.root.join("out"));
        remove(&out).unwrap();
        let plan = Plan { into: vec![(1, out)], ..fixture.plan(&old, Until::End, "") };
        run(&plan, &NoObserver, true, Some(&mut seen)).unwrap();
        seen
    };
    fixture.take_in(&new, restored.generation);
    remove(&new.objects()).unwrap();
    let Seen(compared, unread) = reviewed();
    assert_eq!((compared, unread), (vec![(new.cluster, restored.index + 3)], vec![]));
    let advice = restore(&fixture.plan(&new, Until::End, "new"), &NoObserver).unwrap_err().to_string();
    assert!(advice.contains("a predecessor's"), "{advice}");
    for part in ["backups", "archive", "sidecars"] {
        remove(&new.path().join(part)).unwrap();
        assert_eq!(
            reviewed().1.iter().any(|text| text.contains(&new.cluster.to_string())),
            part != "backups"
        );
    }
}
