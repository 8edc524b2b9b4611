//! Runs the check of the programs that the shipped units make before they start (R-S7).

use crate::root;
use std::{fs, process::Command};

#[test]
fn a_unit_refuses_to_start_a_changed_program() {
    let folder = tempfile::tempdir().unwrap();
    let (program, list) = (folder.path().join("okno"), folder.path().join("programs.sha256"));
    let units = [
        "okno",
        "okno-signer",
        "okno-signer-lists",
        "okno-poweroff",
        "okno-backup-pull",
        "okno-backup-rehearse",
    ];
    for (unit, package) in
        units.map(|unit| (unit, "okno")).into_iter().chain([("office/okno-office", "okno-office")])
    {
        let text = fs::read_to_string(root().join(format!("ops/packaging/{unit}.service"))).unwrap();
        let line = text.lines().find_map(|line| {
            line.strip_prefix("ExecStartPre=")
                .filter(|line| line.starts_with("/bin/sh") && line.contains("sha256sum"))
        });
        let line = line
            .expect(unit)
            .replace(&format!("/usr/share/{package}/programs.sha256"), list.to_str().unwrap());
        let starts = || Command::new("sh").args(["-c", &line]).output().unwrap().status.success();
        fs::write(&program, "released").unwrap();
        fs::write(&list, Command::new("sha256sum").arg(&program).output().unwrap().stdout).unwrap();
        assert!(starts(), "{unit}");
        fs::write(&program, "changed").unwrap();
        assert!(!starts(), "{unit}");
        fs::remove_file(&list).unwrap();
        assert!(
            Command::new("sh").args(["-c", &line]).output().unwrap().stdout.ends_with(b"are not checked\n"),
            "{unit}"
        );
    }
}
