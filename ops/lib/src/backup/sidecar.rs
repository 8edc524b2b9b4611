//! Sidecars: what a reader without the key may know about each archive segment.
//!
//! A sidecar is an empty file in `sidecars/<generation>/`. Its name holds the facts, so one listing reads those of a year.
//! It is written after its segment, so it also proves that the segment existed. Earlier releases write none, and a missing
//! one never prevents a restore.

use super::{BackupError, archive::SegmentName, objects::StoredForm, target::Folder};
use std::path::PathBuf;

/// The number of hexadecimal digits of the SHA-256 that a name keeps.
const SUM_DIGITS: usize = 32;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sidecar {
    pub segment: SegmentName,
    /// The beginning of the hash chain before the segment's first entry.
    pub chain_before: String,
    /// The replicated time after the last entry.
    pub last_ms: i64,
    /// The name of the recipient set.
    pub recipients: String,
    /// The segment's size and SHA-256 as stored.
    pub stored: StoredForm,
}

fn directory(folder: &Folder, generation: u64) -> PathBuf {
    folder.path().join("sidecars").join(generation.to_string())
}

/// Returns the generations that have sidecars.
pub(super) fn generations(folder: &Folder) -> Result<Vec<u64>, BackupError> {
    let names = folder.medium().names(&folder.path().join("sidecars"))?;
    Ok(names.iter().filter_map(|name| name.parse().ok()).collect())
}

impl Sidecar {
    fn parse(name: &str) -> Option<Self> {
        let [segment, before, last_ms, recipients, size, sum] = Vec::from_iter(name.split('_'))[..] else {
            return None;
        };
        (sum.len() == SUM_DIGITS).then_some(Self {
            segment: SegmentName::parse(segment)?,
            chain_before: before.to_owned(),
            last_ms: last_ms.parse().ok()?,
            recipients: recipients.to_owned(),
            stored: (size.parse().ok()?, sum.to_owned()),
        })
    }

    pub fn path(&self, folder: &Folder, generation: u64) -> PathBuf {
        let Self { segment, chain_before, last_ms, recipients, stored: (size, sum) } = self;
        let name =
            format!("{}_{chain_before}_{last_ms}_{recipients}_{size}_{sum:.SUM_DIGITS$}", segment.text());
        directory(folder, generation).join(name)
    }

    pub fn write(&self, folder: &Folder, generation: u64) -> Result<PathBuf, BackupError> {
        let path = self.path(folder, generation);
        folder.medium().touch(&path).map(|()| path)
    }

    pub fn describes(&self, (size, sum): &StoredForm) -> bool {
        *size == self.stored.0 && sum.starts_with(&self.stored.1)
    }
}

/// A generation's sidecars, in the order of their segments' names.
#[derive(Debug, Default)]
pub struct Sidecars(Vec<Sidecar>);

impl Sidecars {
    pub fn list(folder: &Folder, generation: u64) -> Result<Self, BackupError> {
        Self::list_from(folder, generation, 0)
    }

    /// Lists the sidecars of the segments that begin at the index `from` or later.
    pub fn list_from(folder: &Folder, generation: u64, from: u64) -> Result<Self, BackupError> {
        let names = folder.medium().names_after(&directory(folder, generation), &format!("{from:020}"))?;
        let mut found = Vec::from_iter(names.iter().filter_map(|name| Sidecar::parse(name)));
        found.sort_by(|one, other| one.segment.cmp(&other.segment));
        Ok(Self(found))
    }

    pub fn all(&self) -> &[Sidecar] {
        &self.0
    }

    /// Returns the sidecars of one segment. It has several if it was lost and written again.
    pub fn of(&self, segment: &SegmentName) -> &[Sidecar] {
        let rest = &self.0[self.0.partition_point(|one| one.segment < *segment)..];
        &rest[..rest.partition_point(|one| one.segment == *segment)]
    }

    /// Returns false if the segment has a sidecar, and was stored in another form.
    pub fn allow(&self, segment: &SegmentName, form: &StoredForm) -> bool {
        self.of(segment).is_empty() || self.of(segment).iter().any(|one| one.describes(form))
    }

    /// Returns the last index that was ever archived, or 0.
    pub fn end(&self) -> u64 {
        self.0.iter().map(|one| one.segment.to).max().unwrap_or(0)
    }
}
