//! The text of a topology file. It finds the line of a key, so that every message can name it.

use super::Error;
use serde::de::DeserializeOwned;
use std::path::{Path, PathBuf, absolute};
use toml::{
    Spanned,
    de::{DeTable, DeValue},
};

/// The maximum size of a topology. A thousand offices take a tenth of it.
const BYTES_MAX: u64 = 1024 * 1024;

pub struct Source {
    /// The absolute path.
    pub path: PathBuf,
    /// The path as the operator typed it.
    name: String,
    text: String,
}

impl Source {
    pub fn read(path: &Path) -> Result<Self, Error> {
        let name = path.display().to_string();
        let unreadable = |error: std::io::Error| {
            let hint = "name the file with --topology; /usr/share/okno/ansible/topology.toml is an example";
            Error::Topology(vec![format!("{name}: {error}; {hint}")])
        };
        let text = okno_settings::read_text(path, BYTES_MAX).map_err(unreadable)?;
        let path = absolute(path).map_err(unreadable)?;
        Ok(Self { path, name, text })
    }

    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, Error> {
        okno_settings::from_toml(&self.text).map_err(|error| {
            let (name, line, cause) = (&self.name, error.line, with_suggestion(&error.english));
            Error::Topology(vec![format!("{name}:{line}: {cause}")])
        })
    }

    /// Resolves a path that the file names.
    pub fn resolve(&self, path: &Path) -> PathBuf {
        self.path.with_file_name("").join(path)
    }

    /// Formats a message about the value at a dotted path, such as `nodes.2.host`. If the file lacks that value, the
    /// message names the line of the table that should have it.
    pub fn problem(&self, key: &str, detail: impl AsRef<str>) -> String {
        let shown: Vec<&str> = key.split('.').filter(|part| part.parse::<usize>().is_err()).collect();
        format!("{}:{}: {}: {}", self.name, self.locate(key).0, shown.join("."), detail.as_ref())
    }

    pub fn has(&self, key: &str) -> bool {
        self.locate(key).1
    }

    /// Returns the line of the longest existing part of a dotted path, and whether that is the whole path.
    fn locate(&self, key: &str) -> (usize, bool) {
        let Ok(table) = DeTable::parse(&self.text) else { return (1, false) };
        let root = Spanned::new(0..0, DeValue::Table(table.into_inner()));
        let line = |value: &Spanned<DeValue<'_>>| {
            self.text.get(..value.span().start).unwrap_or_default().matches('\n').count() + 1
        };
        let mut value = &root;
        for part in key.split('.') {
            let inner = value.get_ref();
            match inner.get(part).or_else(|| inner.get(part.parse::<usize>().ok()?)) {
                Some(next) => value = next,
                None => return (line(value), false),
            }
        }
        (line(value), true)
    }
}

/// Returns the known word that `typed` most likely stands for.
pub fn nearest<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let typed = typed.to_lowercase();
    let distances = known.into_iter().map(|word| (strsim::osa_distance(&typed, word), word));
    distances.filter(|(distance, word)| *distance <= word.len().div_ceil(3)).min().map(|(_, word)| word)
}

/// In a message about an unknown key, replaces the list of known keys by the nearest one, if there is one.
pub fn with_suggestion(message: &str) -> String {
    let suggest = || {
        let (before, rest) = message.split_once("unknown field `")?;
        let (typed, known) = rest.split_once('`')?;
        let near = nearest(typed, known.split('`').skip(1).step_by(2))?;
        Some(format!("{before}unknown key `{typed}`; did you mean `{near}`?"))
    };
    suggest().unwrap_or_else(|| message.to_owned())
}
