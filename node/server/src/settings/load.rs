//! Reading settings from their sources, and errors that say where to look.
//!
//! Each source is checked alone before they are merged, so that an error can name its place; the merged table
//! then only has to pass the checks between keys. (The `config` crate merges first and forgets lines.)

use super::Settings;
use okno_settings::{Wrong, read_text};
use serde::{Serialize, de::DeserializeOwned};
use std::{
    fmt,
    path::{Path, PathBuf},
};
use toml::{Table, Value};

/// `OKNO_NODE__DATA_DIR=/data` sets `node.data_dir`; two underscores part the levels.
pub const ENV_PREFIX: &str = "OKNO_";
/// Far above any real settings.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Variables with the prefix that are not settings.
const ENV_RESERVED: &[&str] = &["OKNO_CONFIG", "OKNO_BIN", crate::observability::panics::BACKTRACE];
/// Further variables of the build with planted faults (`okno-faulty`).
const ENV_FAULTS: &[&str] =
    if cfg!(feature = "test-faults") { &["OKNO_MUTANT", "OKNO_NEXT_RELEASE"] } else { &[] };

/// One `key = value` from outside the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Override {
    pub place: Source,
    /// Dotted path.
    pub key: String,
    pub value: String,
}

/// Where a setting stands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    File {
        path: PathBuf,
        line: Option<usize>,
    },
    Variable(String),
    Flag(String),
    /// Nowhere: a default, or a required key that is missing.
    Default,
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File { path, line: Some(line) } => write!(f, "{}:{line}", path.display()),
            Self::File { path, line: None } => write!(f, "{}", path.display()),
            Self::Variable(name) => write!(f, "environment variable {name}"),
            Self::Flag(name) => write!(f, "flag {name}"),
            Self::Default => f.write_str("settings"),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    #[error("{path}: cannot be read")]
    Read {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    /// `detail` says what was expected.
    #[error("{place}: {key}: {detail}")]
    Invalid { place: Source, key: String, detail: String },
}

impl Override {
    /// `key=value` of a `--set` flag.
    pub fn from_flag(text: &str) -> Result<Self, SettingsError> {
        let place = Source::Flag(format!("--set {text}"));
        match text.split_once('=') {
            Some((key, value)) if !key.trim().is_empty() => {
                Ok(Self { place, key: key.trim().to_owned(), value: value.to_owned() })
            }
            _ => Err(SettingsError::Invalid {
                place,
                key: "--set".into(),
                detail: "expected key=value".into(),
            }),
        }
    }

    /// The settings among environment variables, in order of their names.
    pub fn from_environment(variables: impl Iterator<Item = (String, String)>) -> Vec<Self> {
        let mut found: Vec<Self> = variables
            .filter(|(name, _)| name.starts_with(ENV_PREFIX))
            .filter(|(name, _)| !ENV_RESERVED.iter().chain(ENV_FAULTS).any(|known| known == name))
            .map(|(name, value)| {
                let key = name[ENV_PREFIX.len()..].to_ascii_lowercase().replace("__", ".");
                Self { place: Source::Variable(name), key, value }
            })
            .collect();
        found.sort_by(|a, b| a.key.cmp(&b.key));
        found
    }

    /// The value as TOML if it reads as such, else as text: `7`, `true`, `["a"]`, `/var/lib/okno`.
    fn table(&self) -> Table {
        let parsed = toml::from_str::<Table>(&format!("v = {}", self.value))
            .ok()
            .and_then(|mut table| table.remove("v"));
        let mut value = parsed.unwrap_or_else(|| Value::String(self.value.clone()));
        for level in self.key.rsplit('.') {
            value = Value::Table(Table::from_iter([(level.to_owned(), value)]));
        }
        match value {
            Value::Table(table) => table,
            _ => Table::new(),
        }
    }
}

/// Loads the file at `path` (if any) under `overrides`, which are given in ascending precedence.
pub fn load(path: Option<&Path>, overrides: &[Override]) -> Result<Settings, SettingsError> {
    load_as(path, overrides)
}

/// The same for the settings of another program.
pub fn load_as<S>(path: Option<&Path>, overrides: &[Override]) -> Result<S, SettingsError>
where
    S: okno_settings::Value + Default + Serialize + DeserializeOwned,
{
    let text = match path {
        Some(path) => read_text(path, FILE_BYTES_MAX)
            .map_err(|source| SettingsError::Read { path: path.to_owned(), source })?,
        None => String::new(),
    };
    of_text(path.unwrap_or(Path::new("settings")), &text, overrides)
}

fn of_text<S>(path: &Path, text: &str, overrides: &[Override]) -> Result<S, SettingsError>
where
    S: okno_settings::Value + Default + Serialize + DeserializeOwned,
{
    let file_error = |error: &toml::de::Error| {
        let line = error.span().map(|span| line_of(text, span.start));
        let key = error.span().and_then(|span| key_at(text, span.start)).unwrap_or_else(|| "(file)".into());
        SettingsError::Invalid {
            place: Source::File { path: path.to_owned(), line },
            key,
            detail: error.message().trim().replace('\n', ", "),
        }
    };
    toml::from_str::<S>(text).map_err(|error| file_error(&error))?;
    // What a table leaves out has the default of its place: that of `disk.warn` is another one than that of `disk.stop`.
    let mut merged = Table::try_from(S::default()).expect("settings are values that TOML can hold");
    merge(&mut merged, toml::from_str(text).map_err(|error| file_error(&error))?);
    for one in overrides {
        let table = one.table();
        of_table::<S>(table.clone()).map_err(|error| SettingsError::Invalid {
            place: one.place.clone(),
            key: one.key.clone(),
            detail: error.message().trim().replace('\n', ", "),
        })?;
        merge(&mut merged, table);
    }
    let settings = of_table::<S>(merged).map_err(|error| SettingsError::Invalid {
        place: Source::Default,
        key: "(merged)".into(),
        detail: error.message().to_owned(),
    })?;
    settings.check().map_err(|Wrong { key, detail }| SettingsError::Invalid {
        place: place_of(path, text, overrides, &key),
        key,
        detail,
    })?;
    Ok(settings)
}

fn of_table<S: DeserializeOwned>(table: Table) -> Result<S, toml::de::Error> {
    Value::Table(table).try_into()
}

fn merge(into: &mut Table, from: Table) {
    for (key, value) in from {
        match (into.get_mut(&key), value) {
            (Some(Value::Table(below)), Value::Table(above)) => merge(below, above),
            (_, value) => {
                into.insert(key, value);
            }
        }
    }
}

/// What of `key` comes after `table`: nothing if they are the same; `None`: it does not lie there.
fn below<'a>(key: &'a str, table: &str) -> Option<&'a str> {
    let rest = key.strip_prefix(table)?;
    if rest.is_empty() { Some(rest) } else { rest.strip_prefix('.') }
}

/// The place that gave `key` its value: the last override that names it or a table around it, else its line in the file.
fn place_of(path: &Path, text: &str, overrides: &[Override], key: &str) -> Source {
    if let Some(found) = overrides.iter().rev().find(|one| below(key, &one.key).is_some()) {
        return found.place.clone();
    }
    match line_of_key(text, key) {
        Some(line) => Source::File { path: path.to_owned(), line: Some(line) },
        None => Source::Default,
    }
}

fn line_of(text: &str, offset: usize) -> usize {
    text.as_bytes().iter().take(offset).filter(|byte| **byte == b'\n').count() + 1
}

/// Line of a dotted key; of a key in a list of tables, the list's. A name of the file's own may have dots in it.
fn line_of_key(text: &str, key: &str) -> Option<usize> {
    let document = toml::de::DeTable::parse(text).ok()?;
    let (mut table, mut key) = (document.get_ref(), key);
    loop {
        let (name, value, rest) =
            table.iter().find_map(|(name, value)| Some((name, value, below(key, name.get_ref())?)))?;
        match value.get_ref().as_table() {
            Some(inner) if !rest.is_empty() => (table, key) = (inner, rest),
            _ => return Some(line_of(text, name.span().start)),
        }
    }
}

/// The dotted key whose name or value stands at `offset`.
fn key_at(text: &str, offset: usize) -> Option<String> {
    fn walk(table: &toml::de::DeTable<'_>, offset: usize, path: &str) -> Option<String> {
        for (name, value) in table {
            let here = if path.is_empty() {
                name.get_ref().to_string()
            } else {
                format!("{path}.{}", name.get_ref())
            };
            if let Some(found) = value.get_ref().as_table().and_then(|inner| walk(inner, offset, &here)) {
                return Some(found);
            }
            if name.span().contains(&offset) || value.span().contains(&offset) {
                return Some(here);
            }
        }
        None
    }
    match toml::de::DeTable::parse(text) {
        Ok(document) => walk(document.get_ref(), offset, ""),
        Err(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        let error =
            load_text(Path::new("okno.toml"), text, overrides).expect_err("must be refused").to_string();
        assert!(error.contains(expected), "{error:?} does not say {expected:?}");
    }

    fn load_text(path: &Path, text: &str, overrides: &[Override]) -> Result<Settings, SettingsError> {
        of_text(path, text, overrides)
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
            "okno.toml:6: node.id: invalid type: string \"one\", expected u64",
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
    fn what_a_table_leaves_out_has_the_default_of_its_place() {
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
        check(
            &with("[[power.ups]]\nname = \"a\""),
            &[],
            "okno.toml:20: power.ups.1.name: expected name@host",
        );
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
            place: Source::Variable("OKNO_ACTORS__SHARDS".into()),
            key: "actors.shards".into(),
            value: "300".into(),
        };
        check(
            GOOD,
            &[variable],
            "environment variable OKNO_ACTORS__SHARDS: actors.shards: expected at most 256",
        );
        assert!(Override::from_flag("nonsense").is_err());
    }
}
