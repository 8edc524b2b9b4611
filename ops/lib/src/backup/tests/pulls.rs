//! Tests of the pulled copy against a source that an attacker controls.

use super::*;
use crate::backup::{
    inventory::Inventory,
    pull::{Options, Outcome, Pulled, pull},
};

const DAY_MS: i64 = 86_400_000;
const POLICY: Policy = Policy { last: 1, daily: 2, weekly: 0, monthly: 0 };

fn pulled(from: &Target, to: &Target, days: i64, before_ms: Option<i64>) -> Outcome {
    let options = Options { policy: POLICY, now_ms: crate::backup::now_ms() + days * DAY_MS, before_ms };
    pull(from, to, &options, &NoObserver).expect("pulled")
}

fn with_copy() -> (Fixture, Target) {
    let mut fixture = Fixture::new(true);
    fixture.node.upload("scan");
    fixture.take();
    fixture.work(5);
    let copy = Target::init(&fixture.root.join("copy")).unwrap();
    assert_eq!(pulled(&fixture.target, &copy, 0, None).problems, [""; 0]);
    (fixture, copy)
}

#[test]
fn the_copy_outlives_whatever_happens_to_the_source() {
    let (mut fixture, copy) = with_copy();
    assert!(fixture.folder().record::<Pulled>().unwrap().is_some_and(|pulled| pulled.problem.is_none()));
    fixture.files().iter().for_each(|path| fs::write(path, "ransom").unwrap());
    assert_eq!(pulled(&fixture.target, &copy, 0, None).files, 0);
    fs::remove_dir_all(fixture.folder().path()).unwrap();
    let outcome = pulled(&fixture.target, &copy, 400, None);
    assert!(
        outcome.pruned.is_empty() && outcome.problems[0].contains("no backup has arrived"),
        "{outcome:?}"
    );
    fixture.target = copy;
    assert_eq!(fixture.restore(Until::End, "out").unwrap().digest, fixture.node.digest());
    assert_eq!(fixture.verify(&fixture.folder().backup_ids().unwrap()[0]).unwrap().blobs.files, 1);
}

#[test]
fn forged_backups_displace_nothing_and_a_cut_off_sets_them_aside() {
    let (mut fixture, copy) = with_copy();
    let (index, digest, folder) = (fixture.node.index(), fixture.node.digest(), fixture.folder());
    let real = folder.newest().unwrap().unwrap();
    let cut_off = std::time::SystemTime::now() - Duration::from_secs(60);
    for path in copy.medium().sizes(copy.root()).unwrap().keys() {
        fs::File::open(path).unwrap().set_modified(cut_off - Duration::from_secs(60)).unwrap();
    }
    let lock = folder.lock_exclusive(Work::Backup, "attacker").unwrap();
    for day in 1..20 {
        let (created_ms, index) = (real.created_ms + day * DAY_MS, 1_000 + day as u64);
        let forged = Manifest {
            id: Manifest::id_of(created_ms, index),
            created_ms,
            time_ms: created_ms,
            index,
            ..real.clone()
        };
        crate::backup::take::publish(&folder, &lock, &forged, &NoObserver).unwrap();
    }
    let longer = archive::SegmentName { from: 1, to: 5_000, chain: "0".repeat(16), encrypted: true };
    fs::write(folder.archive(1).join(longer.text()), "forged").unwrap();
    fixture.note_erasure(CLUSTER, 0, 900, "everybody");
    assert_eq!(pulled(&fixture.target, &copy, 1, None).pruned, [""; 0]);

    fixture.target = Target::init(&fixture.root.join("clean")).unwrap();
    let before_ms = cut_off.duration_since(std::time::UNIX_EPOCH).unwrap().as_millis() as i64;
    let outcome = pulled(&copy, &fixture.target, 1, Some(before_ms));
    assert_eq!((outcome.backups, outcome.set_aside.len(), outcome.problems), (vec![real.id], 1, vec![]));
    let restored = fixture.restore(Until::End, "out").unwrap();
    assert_eq!((restored.index, restored.digest, restored.erasures.len()), (index, digest, 0));

    // What was set aside may have withdrawn access, so neither the plan nor the review may be silent.
    let (clean, mut seen) = (fixture.folder(), super::lineages::Seen::default());
    let plan = fixture.plan(&clean, Until::End, "reviewed");
    let warnings = crate::backup::outlook::outlook(&plan, &NoObserver).unwrap().warnings;
    crate::backup::restore::run(&plan, &NoObserver, true, Some(&mut seen)).unwrap();
    for said in [warnings, seen.1] {
        assert!(said.iter().any(|text| text.contains("has set aside")), "{said:?}");
    }
}

#[test]
fn the_copy_expires_by_its_own_policy_and_takes_nothing_twice() {
    let (mut fixture, copy) = with_copy();
    for day in 1..=4 {
        fixture.work(3);
        fixture.take();
        assert_eq!(pulled(&fixture.target, &copy, day, None).backups.len(), 1);
    }
    let again = pulled(&fixture.target, &copy, 4, None);
    assert_eq!((again.files, Inventory::of(&copy.folder(CLUSTER)).unwrap().usable().count()), (0, 2));
}

#[test]
fn a_pull_names_a_loss_of_the_source_and_refuses_the_wrong_direction() {
    let (mut fixture, copy) = with_copy();
    fixture.work(5);
    fs::remove_file(fixture.segment(1)).unwrap();
    assert!(
        pulled(&fixture.target, &copy, 0, None).problems[0].contains("on the source, the archive has a gap")
    );
    fixture.folder().put_record(&POLICY).unwrap();
    let options = Options { policy: POLICY, now_ms: 0, before_ms: None };
    assert!(pull(&copy, &fixture.target, &options, &NoObserver).unwrap_err().to_string().contains("swapped"));
}

fn object_in(folder: &Folder) -> PathBuf {
    let backup = folder.newest().unwrap().unwrap();
    crate::backup::objects::path(folder, &backup.recipients_name, true, &backup.software[0].sha256)
}

#[test]
fn every_kind_of_file_in_the_copy_heals() {
    let (mut fixture, copy) = with_copy();
    fixture.note_erasure(CLUSTER, 0, 3, "erased");
    pulled(&fixture.target, &copy, 0, None);
    let folder = copy.folder(CLUSTER);
    let parts =
        [folder.objects(), folder.backups(), folder.archive(1), folder.files(), copy.root().join("erasures")];
    for (path, size) in parts.iter().flat_map(|part| copy.medium().sizes(part).unwrap()) {
        let is_lease = path.extension().is_some_and(|end| end == "lock");
        for is_lost in [true, false].into_iter().filter(|_| size > 0 && !is_lease) {
            let sound = fs::read(&path).unwrap();
            if is_lost {
                fs::remove_file(&path).unwrap();
            } else {
                flip(&path, sound.len() / 2);
                // The pull then scrubs by itself.
                fs::write(folder.path().join("scrubbed.json"), "{").unwrap();
            }
            assert_eq!(pulled(&fixture.target, &copy, 0, None).problems, [""; 0], "{path:?}");
            assert!(fs::read(&path).is_ok_and(|found| found == sound), "{path:?}");
        }
    }
    // No scrub has seen this damage, and the next backup shares the object.
    flip(&object_in(&folder), 9);
    fixture.take();
    assert_eq!(pulled(&fixture.target, &copy, 0, None).healed, 1);
    fixture.target = copy;
    assert_eq!(fixture.restore(Until::End, "out").unwrap().digest, fixture.node.digest());
}

#[test]
fn a_sound_copy_hides_no_failure_of_another_or_of_the_source() {
    use crate::backup::rehearsal::Receipt;
    let (fixture, broken) = with_copy();
    let (sound, source) = (Target::init(&fixture.root.join("sound")).unwrap(), fixture.folder());
    pulled(&fixture.target, &sound, 0, None);
    for (at_ms, target, error) in
        [(1, &fixture.target, Some("no key")), (2, &broken, Some("no room")), (3, &sound, None)]
    {
        let receipt = Receipt { at_ms, error: error.map(str::to_owned), ..Receipt::default() };
        target.folder(CLUSTER).put_record(&receipt).unwrap();
    }
    fs::write(broken.folder(CLUSTER).path().join("arrivals.json"), "{").unwrap();
    pull(&fixture.target, &broken, &Options { policy: POLICY, now_ms: 0, before_ms: None }, &NoObserver)
        .unwrap_err();
    assert_eq!(pulled(&fixture.target, &sound, 0, None).problems, [""; 0]);
    let faults = format!("{:?}", Inventory::of(&source).unwrap().faults(&Default::default()));
    assert!(
        ["arrivals.json", "no room", "no key", "/copy, pulled-"].iter().all(|text| faults.contains(text)),
        "{faults}"
    );
}

#[test]
fn a_copy_takes_no_repair_with_another_checksum() {
    let (fixture, copy) = with_copy();
    let object = object_in(&copy.folder(CLUSTER));
    fs::remove_file(&object).unwrap();
    flip(&object_in(&fixture.folder()), 9);
    assert!(!pulled(&fixture.target, &copy, 0, None).problems.is_empty() && !object.exists());
}
