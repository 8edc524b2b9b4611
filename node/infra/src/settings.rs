//! Loads settings from a file, environment variables and flags, with errors that name the offending source.
//!
//! Each source is validated separately before the merge, so that an error can name its file and line,
//! variable or flag. The merged table then only has to pass the checks that involve several keys. The
//! `config` crate is not used because it merges first and loses line numbers.

pub use okno_settings::ENV_PREFIX;
use okno_settings::{InvalidSetting, read_text};
use serde::{Serialize, de::DeserializeOwned};
use std::{
    fmt,
    path::{Path, PathBuf},
};
use toml::{Table, Value};

/// The maximum size of a settings file, far above that of any real one.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Environment variables that start with [`ENV_PREFIX`] but are not settings. `okno-chaos live` gives `OKNO_NODE` to
/// the command that starts a node.
const ENV_RESERVED: &[&str] =
    &["OKNO_CONFIG", "OKNO_BIN", "OKNO_BIN_DIR", "OKNO_NODE", crate::panics::BACKTRACE];
/// Additional reserved variables of the fault-injection build, `okno-faulty`.
const ENV_FAULTS: &[&str] =
    if cfg!(feature = "test-faults") { &["OKNO_MUTANT", "OKNO_NEXT_RELEASE"] } else { &[] };

/// A setting given by an environment variable or a flag, which overrides the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Override {
    pub origin: Source,
    /// The setting's dotted path, such as `node.data_dir`.
    pub key: String,
    pub value: String,
}

/// The origin of a setting's value, for error messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    File {
        path: PathBuf,
        line: Option<usize>,
    },
    Variable(String),
    Flag(String),
    /// No source sets the key: it has its default value, or it is required and missing.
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
    /// A setting is invalid; `detail` describes what was expected.
    #[error("{origin}: {key}: {detail}")]
    Invalid { origin: Source, key: String, detail: String },
}

impl Override {
    /// Parses the `key=value` argument of a `--set` flag.
    pub fn from_flag(text: &str) -> Result<Self, SettingsError> {
        let origin = Source::Flag(format!("--set {text}"));
        match text.split_once('=') {
            Some((key, value)) if !key.trim().is_empty() => {
                Ok(Self { origin, key: key.trim().to_owned(), value: value.to_owned() })
            }
            _ => Err(SettingsError::Invalid {
                origin,
                key: "--set".into(),
                detail: "expected key=value".into(),
            }),
        }
    }

    /// Extracts the settings from environment variables, sorted by key.
    pub fn from_environment(variables: impl Iterator<Item = (String, String)>) -> Vec<Self> {
        let mut found: Vec<Self> = variables
            .filter(|(name, _)| name.starts_with(ENV_PREFIX))
            .filter(|(name, _)| !ENV_RESERVED.iter().chain(ENV_FAULTS).any(|known| known == name))
            .map(|(name, value)| {
                let key = name[ENV_PREFIX.len()..].to_ascii_lowercase().replace("__", ".");
                Self { origin: Source::Variable(name), key, value }
            })
            .collect();
        found.sort_by(|a, b| a.key.cmp(&b.key));
        found
    }

    /// Converts the override into nested TOML tables. The value is parsed as TOML if possible (`7`, `true`,
    /// `["a"]`), and is otherwise taken as a string (`/var/lib/okno`).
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

/// Loads the file at `path` (if any) and applies `overrides`, which are given in ascending precedence.
pub fn load_as<S>(path: Option<&Path>, overrides: &[Override]) -> Result<S, SettingsError>
where
    S: okno_settings::Value + Default + Serialize + DeserializeOwned,
{
    let text = match path {
        Some(path) => read_text(path, FILE_BYTES_MAX)
            .map_err(|source| SettingsError::Read { path: path.to_owned(), source })?,
        None => String::new(),
    };
    from_text(path.unwrap_or(Path::new("settings")), &text, overrides)
}

/// Parses `text` as a settings file and applies `overrides`, like [`load_as`]. `path` is used only in errors.
pub fn from_text<S>(path: &Path, text: &str, overrides: &[Override]) -> Result<S, SettingsError>
where
    S: okno_settings::Value + Default + Serialize + DeserializeOwned,
{
    let file_error = |error: &toml::de::Error| {
        let line = error.span().map(|span| line_of(text, span.start));
        let key = error.span().and_then(|span| key_at(text, span.start)).unwrap_or_else(|| "(file)".into());
        SettingsError::Invalid {
            origin: Source::File { path: path.to_owned(), line },
            key,
            detail: okno_settings::TomlError::new(text, error).english,
        }
    };
    toml::from_str::<S>(text).map_err(|error| file_error(&error))?;
    // Start from the full defaults, because an omitted key's default depends on its table: `disk.warn` and
    // `disk.stop` have different ones.
    let defaults = toml::to_string_pretty(&S::default()).expect("settings are values that TOML can hold");
    let mut merged: Table = defaults.parse().expect("written TOML parses");
    merge(&mut merged, toml::from_str(text).map_err(|error| file_error(&error))?);
    for item in overrides {
        let table = item.table();
        from_table::<S>(&table).map_err(|error| SettingsError::Invalid {
            origin: item.origin.clone(),
            key: item.key.clone(),
            detail: error.message().trim().replace('\n', ", "),
        })?;
        merge(&mut merged, table);
    }
    let settings = from_table::<S>(&merged).map_err(|error| SettingsError::Invalid {
        origin: Source::Default,
        key: "(merged)".into(),
        detail: error.message().to_owned(),
    })?;
    settings.check().map_err(|InvalidSetting { key, detail }| SettingsError::Invalid {
        origin: source_of(path, text, overrides, &key),
        key,
        detail,
    })?;
    Ok(settings)
}

/// Converts through text, because a second deserializer would be compiled for every section.
fn from_table<S: DeserializeOwned>(table: &Table) -> Result<S, toml::de::Error> {
    toml::from_str(&table.to_string())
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

/// Returns the part of the dotted `key` after the prefix `table`. The result is empty if the two are equal,
/// and `None` if `key` is not inside `table`.
fn below<'a>(key: &'a str, table: &str) -> Option<&'a str> {
    let rest = key.strip_prefix(table)?;
    if rest.is_empty() { Some(rest) } else { rest.strip_prefix('.') }
}

/// Returns the source that set `key`: the last override of the key or of an enclosing table, otherwise its
/// line in the file, otherwise [`Source::Default`].
fn source_of(path: &Path, text: &str, overrides: &[Override], key: &str) -> Source {
    if let Some(found) = overrides.iter().rev().find(|item| below(key, &item.key).is_some()) {
        return found.origin.clone();
    }
    match line_of_key(text, key) {
        Some(line) => Source::File { path: path.to_owned(), line: Some(line) },
        None => Source::Default,
    }
}

fn line_of(text: &str, offset: usize) -> usize {
    text.as_bytes().iter().take(offset).filter(|byte| **byte == b'\n').count() + 1
}

/// Returns the line number of a dotted key. For a key inside an array of tables, returns the line of the
/// array. A user-defined name in the file may itself contain dots.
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

/// Returns the dotted key whose name or value covers the byte `offset` of `text`.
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
