//! The fields that a draft stores.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Form field values by name. An empty value is equivalent to a missing one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Fields(BTreeMap<String, String>);

impl<N: Into<String>, T: Into<String>> FromIterator<(N, T)> for Fields {
    fn from_iter<I: IntoIterator<Item = (N, T)>>(pairs: I) -> Self {
        Self(pairs.into_iter().map(|(name, text)| (name.into(), text.into())).collect())
    }
}

impl Fields {
    pub fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", |text| text.trim())
    }

    pub fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub fn set(&mut self, name: impl Into<String>, text: impl Into<String>) {
        self.0.insert(name.into(), text.into());
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, text)| (name.as_str(), text.as_str()))
    }

    pub fn retain(&mut self, save: impl Fn(&str, &str) -> bool) {
        self.0.retain(|name, text| save(name, text));
    }

    /// Returns the fields whose names start with `prefix`, with the prefix removed.
    pub fn within(&self, prefix: &str) -> Self {
        let inner = self.0.iter().filter_map(|(name, text)| Some((name.strip_prefix(prefix)?, text)));
        Self(inner.map(|(name, text)| (name.to_owned(), text.clone())).collect())
    }

    /// Returns the fields with `prefix` added to every name.
    pub fn under(self, prefix: &str) -> Self {
        Self(self.0.into_iter().map(|(name, text)| (format!("{prefix}{name}"), text)).collect())
    }

    pub fn merge(&mut self, others: Self) {
        self.0.extend(others.0);
        self.0.retain(|_, text| !text.is_empty());
    }

    pub fn read(text: &[u8]) -> Self {
        serde_urlencoded::from_bytes(text).unwrap_or_default()
    }

    pub fn text(&self) -> Vec<u8> {
        serde_urlencoded::to_string(self).unwrap_or_default().into_bytes()
    }

    /// Like [`Self::text`], but escapes only the separators. Russian text then takes a third of the space.
    pub fn compact(&self) -> Vec<u8> {
        let escaped =
            |text: &str| text.replace('%', "%25").replace('&', "%26").replace('=', "%3D").replace('+', "%2B");
        let pairs: Vec<String> =
            self.iter().map(|(name, text)| format!("{}={}", escaped(name), escaped(text))).collect();
        pairs.join("&").into_bytes()
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.0.values_mut()
    }

    /// Like [`Self::set`], but trims the text, and does not store an empty one.
    pub fn put(&mut self, key: &str, value: &str) {
        match value.trim() {
            "" => self.0.remove(key),
            value => self.0.insert(key.to_owned(), value.replace("\r\n", "\n")),
        };
    }

    /// Returns the non-empty lines of a value.
    pub fn lines(&self, key: &str) -> Vec<String> {
        self.get(key).lines().map(one_line).filter(|line| !line.is_empty()).collect()
    }

    /// Returns true if any key with this prefix has a value.
    pub fn has_under(&self, prefix: &str) -> bool {
        self.0.keys().any(|key| key.starts_with(prefix))
    }

    /// Takes over the changes from `base` to `theirs` for every key that is unchanged here.
    pub fn rebase(&mut self, base: &Self, theirs: &Self) {
        for key in base.0.keys().chain(theirs.0.keys()).collect::<BTreeSet<_>>() {
            if self.get(key) == base.get(key) {
                self.put(key, theirs.get(key));
            }
        }
    }
}

/// Replaces the line breaks and tabs of pasted text with spaces.
pub fn one_line(text: &str) -> String {
    let parts = text.split(char::is_control).map(str::trim).filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join(" ")
}
