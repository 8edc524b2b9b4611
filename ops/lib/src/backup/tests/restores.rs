//! Tests of restores that are interrupted or refused.

use super::*;

#[test]
fn an_interrupted_restore_is_no_node_and_can_be_begun_again() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(60);
    fixture.take();
    let folder = fixture.folder();
    let mut steps = 0;
    loop {
        let into = fixture.root.join("out");
        let plan = Plan {
            folder: &folder,
            backup: None,
            until: Until::End,
            identities: &fixture.identities,
            cluster: Uuid::from_u128(77),
            members: members(),
            into: vec![(1, into.join("1")), (2, into.join("2"))],
            skip_software: false,
            accept_loss: false,
        };
        match restore(&plan, &StopAt::new(steps)) {
            Ok(restored) => {
                check_member(&into.join("1"), 1, &restored);
                check_member(&into.join("2"), 2, &restored);
                break;
            }
            Err(BackupError::Stopped) => {
                // While identities are being written, the first directory may be complete, but not the
                // second.
                assert!(!into.join("2/identity").exists(), "step {steps}");
                fs::remove_dir_all(&into).expect("removed");
            }
            Err(other) => panic!("step {steps}: {other}"),
        }
        steps += 1;
    }
    assert!(steps > 20, "{steps} steps were interrupted");
    let again = fixture.restore(Until::End, "out").expect_err("it holds a node").to_string();
    assert!(again.contains("is not empty"), "{again}");
}

#[test]
fn a_damaged_program_does_not_keep_the_data_from_being_restored() {
    let mut fixture = Fixture::new(true);
    fixture.node.grow(5);
    let (backup, folder) = (fixture.take(), fixture.folder());
    flip(
        &crate::backup::objects::path(&folder, &backup.recipients_name, true, &backup.software[0].sha256),
        0,
    );
    let refused = fixture.restore(Until::End, "out").expect_err("it is damaged").to_string();
    assert!(refused.contains("--skip-software"), "{refused}");
    let plan = Plan {
        folder: &folder,
        backup: None,
        until: Until::End,
        identities: &fixture.identities,
        cluster: Uuid::from_u128(77),
        members: members(),
        into: vec![(1, fixture.root.join("out/1"))],
        skip_software: true,
        accept_loss: false,
    };
    assert_eq!(restore(&plan, &NoObserver).expect("restored").digest, fixture.node.digest());
}

#[test]
fn restores_are_refused_before_anything_is_read_when_their_plan_is_wrong() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(5);
    fixture.take();
    let folder = fixture.folder();
    let error_text = |members: Vec<Member>, into: Vec<(u64, PathBuf)>| {
        let plan = Plan {
            folder: &folder,
            backup: None,
            until: Until::End,
            identities: &fixture.identities,
            cluster: Uuid::from_u128(77),
            members,
            into,
            skip_software: false,
            accept_loss: false,
        };
        restore(&plan, &NoObserver).expect_err("must be refused").to_string()
    };
    let out = |n: &str| fixture.root.join("out").join(n);
    assert!(error_text(vec![], vec![(1, out("1"))]).contains("one to five"));
    assert!(error_text(members(), vec![(4, out("4"))]).contains("not among the members"));
    assert!(error_text(members(), vec![(1, out("1")), (1, out("2"))]).contains("twice"));
    assert!(error_text(members(), vec![(1, out("1")), (2, out("1"))]).contains("twice"));
    assert!(error_text(members(), vec![]).contains("no directory"));
    assert!(!fixture.root.join("out").exists() || names_in(&out("1")).is_empty());
    // The data directory of a live node is refused.
    let live = error_text(members(), vec![(1, fixture.node.work.clone())]);
    assert!(live.contains("is not empty"), "{live}");
    for (text, expected) in [
        ("end", Some(Until::End)),
        ("backup", Some(Until::Backup)),
        ("812", Some(Until::Index(812))),
        ("2026-11-22T08:30:00+07:00", Some(Until::Time(1_795_311_000_000))),
        ("2026-11-22T08:30:00", None),
        ("yesterday", None),
    ] {
        assert_eq!(text.parse::<Until>().ok(), expected, "{text}");
    }
}

#[test]
fn a_restore_stops_at_a_gap_only_if_the_loss_is_accepted() {
    let mut fixture = Fixture::new(false);
    fixture.node.grow(5);
    fixture.take();
    for _ in 0..3 {
        fixture.node.grow(10);
        fixture.archiver().turn(&fixture.node, &NoObserver).expect("archived");
    }
    let folder = fixture.folder();
    let segments = archive::segments(&folder, 1).expect("listed");
    fs::remove_file(folder.archive(1).join(segments[1].text())).expect("removed");
    let (before, end) = (segments[0].to, fixture.node.index());
    for until in [Until::End, Until::Time(i64::MAX)] {
        let refused = fixture.restore(until, "out").expect_err("a gap").to_string();
        assert!(refused.contains(&format!("entries {} to {end} cannot", before + 1)), "{refused}");
        assert_eq!(names_in(&fixture.root.join("out/1")), [""; 0]);
    }
    assert!(fixture.restore(Until::Index(end), "out").expect_err("a gap").to_string().contains("a gap"));
    assert_eq!(fixture.restore(Until::Index(before), "index").expect("it was asked for").lost, 0);
    let plan = Plan {
        folder: &folder,
        backup: None,
        until: Until::End,
        identities: &fixture.identities,
        cluster: Uuid::from_u128(77),
        members: members(),
        into: vec![(1, fixture.root.join("out/1"))],
        skip_software: false,
        accept_loss: true,
    };
    let restored = restore(&plan, &NoObserver).expect("restored");
    assert_eq!((restored.index, restored.lost), (before, end - before));
    fixture.take();
    assert_eq!(fixture.restore(Until::End, "healed").expect("the gap is before the backup").index, end);
}
