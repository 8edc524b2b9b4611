//! Reading settings from their sources, and errors that say where to look.
//!
//! Each source is checked alone before they are merged, so that an error can name its place; the merged table
//! then only has to pass the checks between keys. (The `config` crate merges first and forgets lines.)

pub use okno_settings::ENV_PREFIX;
use okno_settings::{Wrong, read_text};
use serde::{Serialize, de::DeserializeOwned};
use std::{
    fmt,
    path::{Path, PathBuf},
};
use toml::{Table, Value};

/// Far above any real settings.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Variables with the prefix that are not settings.
const ENV_RESERVED: &[&str] = &["OKNO_CONFIG", "OKNO_BIN", crate::panics::BACKTRACE];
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
    of_text(path.unwrap_or(Path::new("settings")), &text, overrides)
}

/// Like [`load_as`], for the content `text` of the file at `path`.
pub fn of_text<S>(path: &Path, text: &str, overrides: &[Override]) -> Result<S, SettingsError>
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
