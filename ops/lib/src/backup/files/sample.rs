//! A sample of the newest backup's scans and forms. The indexes are too large to read in every survey, and they vanish
//! together with their files, so the sample is what shows that many files are gone.

use super::partition;
use crate::backup::{
    BackupError,
    manifest::Manifest,
    target::{Folder, Record},
};
use okno_storage::files::Id;
use serde::{Deserialize, Serialize};

const FILES_MAX: usize = 32;

#[derive(Debug, Serialize, Deserialize)]
pub struct Sample {
    pub backup: String,
    files: Vec<String>,
}

impl Record for Sample {
    const FILE: &'static str = "sample.json";
}

impl Sample {
    /// Chooses evenly among files that the backup has stored.
    pub fn new(backup: &Manifest, stored: &[Id]) -> Self {
        let files = stored.iter().step_by(stored.len().div_ceil(FILES_MAX).max(1)).map(hex::encode).collect();
        Self { backup: backup.id.clone(), files }
    }
}

/// Says how many of a backup's sampled files are gone. Returns `None` if none is, or if the sample is another backup's.
pub fn loss(folder: &Folder, backup: &Manifest) -> Result<Option<String>, BackupError> {
    let Some(sample) = folder.record::<Sample>()?.filter(|sample| sample.backup == backup.id) else {
        return Ok(None);
    };
    let mut missing = 0;
    for id in sample.files.iter().filter_map(|text| Id::try_from(hex::decode(text).ok()?).ok()) {
        let path = partition::file_path(folder, &backup.recipients_name, &id);
        missing += usize::from(folder.medium().stat(&path)?.is_none());
    }
    let (all, id) = (sample.files.len(), &backup.id);
    Ok((missing > 0)
        .then(|| format!("{missing} of {all} sampled scans and forms of backup {id} are missing")))
}
