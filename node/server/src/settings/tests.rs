//! Tests of loading a node's settings from files, the environment and flags.

use super::*;
use okno_infra::settings::{Source, from_text};

const GOOD: &str = r#"
[cluster]
name = "kuzbass"
id = "0190b5f0-0000-7000-8000-000000000001"
[node]
id = 1
data_dir = "/tmp/okno"
[clients]
listen = "127.0.0.1:7400"
[clients.tls]
ca = "ca.pem"
certificate = "c.pem"
key = "k.pem"
[peers.tls]
ca = "pca.pem"
certificate = "pc.pem"
key = "pk.pem"
"#;

fn check(text: &str, overrides: &[Override], expected: &str) {
    let error = load_text(Path::new("okno.toml"), text, overrides).expect_err("must be refused").to_string();
    assert!(error.contains(expected), "{error:?} does not say {expected:?}");
}

fn load_text(path: &Path, text: &str, overrides: &[Override]) -> Result<Settings, SettingsError> {
    from_text(path, text, overrides)
}

fn flag(text: &str) -> Override {
    Override::from_flag(text).expect("a well-formed flag")
}

#[test]
fn good_file_loads_and_prints_itself() {
    let settings = load_text(Path::new("okno.toml"), GOOD, &[]).expect("good");
    assert_eq!(settings.node.id, 1);
    assert_eq!(settings.clients.message_size_max, bytesize::ByteSize::mib(1));
    let again = load_text(Path::new("x"), &settings.to_toml(), &[]).expect("what is printed loads");
    assert_eq!(settings, again);
}

#[test]
fn errors_name_line_key_and_what_was_expected() {
    check(
        &GOOD.replace("id = 1", "id = \"one\""),
        &[],
        "okno.toml:6: node.id: invalid type: string \"one\", expected a whole number",
    );
    check(
        &GOOD.replace("data_dir", "datadir"),
        &[],
        "okno.toml:7: node.datadir: unknown field `datadir`, expected one of",
    );
    check(
        &GOOD.replace("127.0.0.1:7400", "localhost"),
        &[],
        "okno.toml:9: clients.listen: expected address:port such as 0.0.0.0:7400, found \"localhost\"",
    );
    check(&GOOD.replace("id = 1", "id = 0"), &[], "okno.toml:6: node.id: required");
    check(&GOOD.replace("id = 1", "id = = 1"), &[], "okno.toml:6:");
    check(&GOOD.replace("name = \"kuzbass\"", ""), &[], "cluster.name");
    check(
        &format!("{GOOD}\n[raft]\nelection_min = \"10ms\"\n"),
        &[],
        "okno.toml:20: raft.election_min: expected at least",
    );
    check(&GOOD.replace("key = \"pk.pem\"", ""), &[], "peers.tls.key: required");
    for (line, expected) in [
        ("every = \"25h\"", "okno.toml:20: backup.every: expected 5s to 23h"),
        ("archive_every = \"1m\"", "okno.toml:20: backup.archive_every: expected 100ms to 8s"),
        (
            "recipients = [\"ssh-rsa\"]",
            "okno.toml:20: backup.recipients: \"ssh-rsa\" is not an age recipient",
        ),
        ("target = \"backups\"", "okno.toml:20: backup.target: expected an absolute path"),
        ("rate = \"1KiB\"", "okno.toml:20: backup.rate: expected 0"),
        ("keep = 3", "okno.toml:20: backup.keep: unknown field `keep`"),
    ] {
        check(&format!("{GOOD}\n[backup]\n{line}\n"), &[], expected);
    }
}

#[test]
fn omitted_keys_use_their_tables_defaults() {
    let text = format!("{GOOD}\n[disk.warn]\npercent = 30\n[disk.stop]\nbytes = \"2GiB\"\n");
    let overrides = [flag("disk.stop_new.percent=6")];
    let found = load_text(Path::new("okno.toml"), &text, &overrides).expect("good").disk;
    let usual = Settings::default().disk;
    assert_eq!((found.warn.percent, found.warn.bytes), (30.0, usual.warn.bytes));
    assert_eq!((found.stop.percent, found.stop.bytes), (usual.stop.percent, bytesize::ByteSize::gib(2)));
    assert_eq!((found.stop_new.percent, found.stop_new.bytes), (6.0, usual.stop_new.bytes));
    check(&format!("{GOOD}\n[disk.warn]\npercents = 30\n"), &[], "okno.toml:20: disk.warn");
}

#[test]
fn tracing_is_off_unless_asked_for_and_checked() {
    let with = |text: &str| format!("{GOOD}\n[tracing]\n{text}\n");
    let good = load_text(Path::new("okno.toml"), &with("sample_ratio = 1.0"), &[]).expect("good");
    assert_eq!(good.tracing.otlp_endpoint, "");
    let endpoint = with("otlp_endpoint = \"http://127.0.0.1:4317\"");
    let good = load_text(Path::new("okno.toml"), &endpoint, &[]).expect("good");
    assert_eq!(load_text(Path::new("x"), &good.to_toml(), &[]).expect("what is printed loads"), good);
    for (line, expected) in [
        ("sample_ratio = 1.5", "okno.toml:20: tracing.sample_ratio: expected 0.0 to 1.0"),
        ("otlp_endpoint = \"collector:4317\"", "okno.toml:20: tracing.otlp_endpoint: expected http://"),
        (
            "otlp_endpoint = \"https://collector:4317\"",
            "okno.toml:20: tracing.otlp_endpoint: expected http://",
        ),
        ("endpoint = \"http://collector\"", "okno.toml:20: tracing.endpoint: unknown field"),
    ] {
        check(&with(line), &[], expected);
    }
}

#[test]
fn sizes_of_raft_may_have_units_and_are_printed_as_the_first_release_reads_them() {
    let text = format!("{GOOD}\n[raft]\nkeep_log_bytes = \"2GiB\"\n");
    let settings = load_text(Path::new("okno.toml"), &text, &[]).expect("good");
    assert!(settings.to_toml().contains("keep_log_bytes = 2147483648\n"), "{}", settings.to_toml());
}

#[test]
fn power_is_checked() {
    let with = |text: &str| format!("{GOOD}\n[power]\n{text}\n");
    let ups = "[[power.ups]]\nname = \"a@localhost\"";
    let good = load_text(Path::new("okno.toml"), &with(ups), &[]).expect("good");
    assert_eq!((good.power.ups.len(), good.power.needs), (1, 1));
    assert_eq!(load_text(Path::new("x"), &good.to_toml(), &[]).expect("what is printed loads"), good);
    check(
        &with("needs = 2\n[[power.ups]]\nname = \"a@h\""),
        &[],
        "okno.toml:20: power.needs: expected 1 to 1",
    );
    check(&with("[[power.ups]]\nname = \"a\""), &[], "okno.toml:20: power.ups.1.name: expected name@host");
    check(
        &with("[[power.ups]]\nname = \"a@h\"\nuser = \"u\""),
        &[],
        "expected user and password_file together",
    );
    check(&with(&format!("{ups}\n{ups}")), &[], "stands twice");
    check(&with("[[power.ups]]\nname = \"a@h\"\nsupplys = 1"), &[], "unknown field `supplys`");
    check(&with("lost_after = \"1s\""), &[], "power.lost_after: expected at least");
    check(&with("shutdown_command = [\"poweroff\"]"), &[], "power.shutdown_command: expected a program");
}

#[test]
fn flag_beats_environment_beats_file() {
    let environment = Override::from_environment(
        [
            ("OKNO_NODE__ID", "2"),
            ("OKNO_NODE__WORKER_THREADS", "3"),
            ("OKNO_CONFIG", "x"),
            ("OKNO_NODE", "3"),
            ("OKNO_BACKTRACE", "1"),
            ("PATH", "y"),
        ]
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value.to_owned())),
    );
    assert_eq!(environment.len(), 2);
    let mut overrides = environment;
    overrides.push(flag("node.id=3"));
    overrides.push(flag("clients.tls.revocation_lists=[\"a.crl\"]"));
    let settings = load_text(Path::new("okno.toml"), GOOD, &overrides).expect("good");
    assert_eq!((settings.node.id, settings.node.worker_threads), (3, 3));
    assert_eq!(settings.clients.tls.revocation_lists, [PathBuf::from("a.crl")]);
}

#[test]
fn overrides_are_named_in_errors() {
    check(GOOD, &[flag("node.id=x")], "flag --set node.id=x: node.id: invalid type");
    check(GOOD, &[flag("nodes.id=1")], "unknown field `nodes`");
    let variable = Override {
        origin: Source::Variable("OKNO_ACTORS__SHARDS".into()),
        key: "actors.shards".into(),
        value: "300".into(),
    };
    check(GOOD, &[variable], "environment variable OKNO_ACTORS__SHARDS: actors.shards: expected at most 256");
    assert!(Override::from_flag("nonsense").is_err());
}

#[test]
fn a_new_installation_requires_encrypted_backups_and_older_settings_do_not() {
    const PUBLIC: &str = "age1t7rxyev2z3rw82stdlrrepyc39nvn86l5078zqkf5uasdy86jp6svpy7pa";
    let (path, backup) = (Path::new("okno.toml"), "[backup]\ntarget = \"/mnt/backup\"\n");
    load_text(path, &format!("{GOOD}{backup}"), &[]).expect("released settings");
    let packaged = include_str!("../../../../ops/packaging/okno.toml");
    load_text(path, &format!("{packaged}{GOOD}"), &[]).expect("no backups yet");
    check(&format!("{packaged}{GOOD}{backup}"), &[], "backup.recipients: required");
    load_text(path, &format!("{packaged}{GOOD}{backup}recipients = [\"{PUBLIC}\"]\n"), &[])
        .expect("encrypted");
}
