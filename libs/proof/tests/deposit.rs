//! A deposit exposes a rewritten journal, follows a restore, and can be checked with `openssl`.

use crate::region::Region;
use okno_proof::Deposit;
use std::{path::Path, process::Command};

fn deposited(region: &Region, directory: &Path) -> Deposit {
    let mut deposit = Deposit::open(directory).expect("a directory");
    for signed in &region.checkpoints {
        assert!(deposit.add(signed, &region.anchors()).expect("the next checkpoint"));
    }
    Deposit::open(directory).expect("a directory")
}

#[test]
fn a_rewritten_journal_differs_from_the_deposit() {
    let (mut region, directory) = (Region::new(), tempfile::tempdir().unwrap());
    let mut deposit = deposited(&region, directory.path());
    assert_eq!(deposit.newest(), 3);
    assert!(!deposit.add(&region.checkpoints[2], &region.anchors()).unwrap());

    region.rows[8].principal = "operator/boris".into();
    region.sign_after(1, 1);
    region.history().verify(&region.anchors()).expect("the holder of the key can sign anything");
    assert!(deposit.holds(&region.checkpoints[0]).unwrap());
    for signed in &region.checkpoints[1..] {
        assert!(deposit.holds(signed).unwrap_err().to_string().contains("rewritten"));
        assert!(deposit.add(signed, &region.anchors()).is_err());
    }
}

#[test]
fn a_restore_adds_a_branch_and_replaces_nothing() {
    let (mut region, directory) = (Region::new(), tempfile::tempdir().unwrap());
    let mut deposit = deposited(&region, directory.path());
    let old = region.checkpoints.clone();
    region.sign_after(1, 10);
    let skipped = deposit.add(&region.checkpoints[2], &region.anchors()).unwrap_err();
    assert!(skipped.to_string().contains("does not follow"), "{skipped}");
    assert!(deposit.add(&region.checkpoints[1], &region.anchors()).unwrap());
    assert_eq!(deposit.newest(), 2);
    assert!(deposit.has_rival(&region.checkpoints[1].read().unwrap()));
    assert!(!deposit.has_rival(&old[0].read().unwrap()));
    assert!(old.iter().all(|signed| deposit.holds(signed).unwrap()));
}

#[test]
fn a_checkpoint_of_a_stranger_is_not_deposited() {
    let directory = tempfile::tempdir().unwrap();
    let mut deposit = Deposit::open(directory.path()).unwrap();
    assert!(deposit.add(&Region::new().checkpoints[0], &Region::new().anchors()).is_err());
    assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
}

#[test]
fn openssl_verifies_a_deposited_checkpoint() {
    let (region, directory) = (Region::new(), tempfile::tempdir().unwrap());
    deposited(&region, directory.path());
    std::fs::write(directory.path().join("ca.pem"), region.authority.certificate()).unwrap();
    let openssl = |line: &str| {
        let output = Command::new("openssl").args(line.split(' ')).current_dir(directory.path()).output();
        output.expect("openssl is installed").status.success()
    };
    assert!(openssl("verify -no_check_time -CAfile ca.pem 00000001-1.pem"));
    assert!(openssl("x509 -in 00000001-1.pem -pubkey -noout -out node.pub"));
    assert!(openssl("dgst -sha256 -verify node.pub -signature 00000001-1.sig 00000001-1.json"));
    assert!(!openssl("dgst -sha256 -verify node.pub -signature 00000001-1.sig 00000002-1.json"));
}
