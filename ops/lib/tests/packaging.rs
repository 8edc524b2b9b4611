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
fn the_unit_lets_the_node_ask_about_the_clock_but_not_set_it() {
    assert_eq!(values("SystemCallFilter").last(), Some(&"adjtimex clock_adjtime"));
    assert_eq!((values("ProtectClock"), values("CapabilityBoundingSet")), (vec![], vec![""]));
}

/// FSTEC's recommendations set `user.max_user_namespaces = 0`, and a unit with `PrivateUsers=` then never starts.
#[test]
fn no_unit_needs_a_user_namespace() {
    let others = [
        include_str!("../../packaging/okno-signer.service"),
        include_str!("../../packaging/okno-signer-lists.service"),
        include_str!("../../packaging/okno-poweroff.service"),
        include_str!("../../packaging/office/okno-office.service"),
        include_str!("../../telephone/okno-phone@.service"),
    ];
    for line in others.into_iter().chain([UNIT]).flat_map(str::lines) {
        assert!(!line.starts_with("PrivateUsers"), "{line}");
    }
}

/// Runs `select-openssl` beside stand-ins for the builds for OpenSSL 3 and 1.1. Returns the target of its link.
fn selected(builds: [&str; 2]) -> Option<String> {
    let folder = tempfile::tempdir().expect("a folder");
    // Another test's child could inherit a script that this process has open for writing, so a shell writes them.
    let prepare = r#"cp "$1" . && mkdir openssl-3 openssl-1.1 && echo "$2" >openssl-3/okno-signer &&
        echo "$3" >openssl-1.1/okno-signer && chmod +x */okno-signer && ./select-openssl"#;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging/select-openssl");
    let mut run = Command::new("/bin/sh");
    run.args(["-c", prepare, "sh", script]).args(builds).current_dir(folder.path());
    let output = run.output().expect("a shell");
    let link = std::fs::read_link(folder.path().join("openssl")).ok();
    assert_eq!(output.status.success(), link.is_some(), "{output:?}");
    link.map(|target| target.display().to_string())
}

#[test]
fn the_signer_build_that_fits_the_system_is_selected() {
    let (works, no_engine, no_library) = ("exit 0", "[ \"$1\" = --version ]", "exit 127");
    for (builds, expected) in [
        ([works, works], Some("openssl-3")),
        ([no_library, works], Some("openssl-1.1")),
        ([no_engine, works], Some("openssl-1.1")),
        ([no_engine, no_engine], Some("openssl-3")),
        ([no_library, no_engine], Some("openssl-1.1")),
        ([no_library, no_library], None),
    ] {
        assert_eq!(selected(builds).as_deref(), expected, "{builds:?}");
    }
}

#[test]
fn the_unit_dumps_no_memory() {
    assert_eq!(values("LimitCORE"), ["0"]);
}

#[test]
fn the_unit_lets_backups_go_where_the_manual_puts_them() {
    let manual = include_str!("../../../docs/operator/backups.md");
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
