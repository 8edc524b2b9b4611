//! Checks that the packaged systemd files are consistent with what the programs do.

use std::{
    os::unix::fs::PermissionsExt,
    path::Path,
    process::{Command, Output},
};

const UNIT: &str = include_str!("../../packaging/okno.service");

/// Returns all values of a key in the unit file, in order.
fn values(key: &str) -> Vec<&'static str> {
    let lines = UNIT.lines().filter_map(|line| line.split_once('='));
    lines.filter(|(name, _)| *name == key).map(|(_, value)| value).collect()
}

/// Lowering priority needs `setpriority` and `ioprio_set`. systemd puts them in the set `@resources`, which
/// is part of `@system-service` (see `systemd-analyze syscall-filter`).
#[test]
fn the_unit_lets_compactions_and_backups_lower_their_priority() {
    let filters = values("SystemCallFilter");
    assert_eq!(filters[0], "@system-service");
    let forbidden: Vec<&str> = filters.iter().filter_map(|line| line.strip_prefix('~')).collect();
    assert!(
        !forbidden.is_empty() && forbidden.iter().all(|sets| !sets.contains("@resources")),
        "{forbidden:?}"
    );
}

#[test]
fn the_unit_lets_backups_go_where_the_manual_puts_them() {
    let manual = include_str!("../../../docs/operator/operations.md");
    let target = manual.lines().find_map(|line| line.strip_prefix("target = \"")).expect("an example");
    let target = Path::new(target.split('"').next().expect("a path"));
    let writable = values("ReadWritePaths");
    let mut folders =
        writable.iter().flat_map(|line| line.split(' ')).map(|path| path.trim_start_matches('-'));
    assert!(
        folders.any(|folder| target.starts_with(folder)),
        "{} is read-only for the node",
        target.display()
    );
}

/// Runs `okno-poweroff` with the given NUT settings and a fake `upsmon` that only echoes its arguments.
fn power_off(settings: Option<&str>) -> (Output, bool) {
    let host = tempfile::tempdir().expect("a folder");
    let path = |name: &str| host.path().join(name);
    if let Some(settings) = settings {
        std::fs::write(path("upsmon.conf"), settings).expect("our own folder");
    }
    std::fs::write(path("upsmon"), "#!/bin/sh\necho \"upsmon $*\"\n").expect("our own folder");
    let executable = std::fs::Permissions::from_mode(0o755);
    std::fs::set_permissions(path("upsmon"), executable).expect("our own folder");
    std::fs::write(path("asked"), "").expect("our own folder");
    let programs = format!("{}:/usr/bin:/bin", host.path().display());
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../packaging/okno-poweroff");
    let mut run = Command::new("/bin/sh");
    run.arg(script).arg(path("asked")).env("PATH", programs).env("NUT_CONFPATH", host.path());
    let output = run.output().expect("a shell");
    (output, path("asked").exists())
}

#[test]
fn only_the_ups_primary_shuts_hosts_down() {
    for (settings, cut) in [
        (Some("MINSUPPLIES 1\nMONITOR left@localhost 1 monitor \"pass word\" primary\n"), true),
        (Some("MONITOR left@localhost 1 monitor secret \"Master\" # until 2.8\n"), true),
        (Some("MONITOR left@node1 1 primary primary secondary\n"), false),
        (Some("# MONITOR left@localhost 1 monitor secret primary\n"), false),
        (None, false),
    ] {
        let (output, still_asked) = power_off(settings);
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && !still_asked, "{settings:?}: {output:?}");
        assert_eq!(stdout.contains("upsmon -c fsd"), cut, "{settings:?}: {stdout}");
        assert_eq!(stdout.contains("stays on"), !cut, "{settings:?}: {stdout}");
    }
}
