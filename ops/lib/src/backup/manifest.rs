//! The manifest that describes one backup. It is human-readable, versioned JSON, with a checksum file next to
//! it in the format that `sha256sum -c` reads.

use super::{BackupError, format_time, target::Folder};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::{collections::BTreeMap, path::Path};
use uuid::Uuid;

/// The newest manifest format that this binary writes and reads. It counts the backup's scans, and says that later ones
/// are in lists that cover the log.
pub const FORMAT: u32 = 4;
/// The format of feature level 11. It says that an index of scans may have later entries in files beside it.
pub const FORMAT_WITH_APPENDS: u32 = 3;
/// The format of feature levels 9 and 10 for a manifest without a digest.
pub const FORMAT_WITHOUT_LISTS: u32 = 2;
/// The format of earlier releases, which differs only in always having a digest. Below feature level 11, a manifest with a digest uses it.
pub const FORMAT_WITH_DIGEST: u32 = 1;
pub const FILE: &str = "manifest.json";
pub const SUM: &str = "manifest.sha256";
/// The file beside the manifest in which a verification or a rehearsal says why the backup does not restore.
pub const DAMAGED: &str = "damaged.txt";
/// Marks the files of the audit trail among [`Manifest::software`]. Older releases refuse a manifest with another
/// list, but they verify and retain every file of this one.
pub const TRAIL_PREFIX: &str = "audit-trail.";
/// The maximum size of a manifest; a larger one is treated as damaged. A hundred thousand files fit.
const BYTES_MAX: u64 = 64 * 1024 * 1024;

/// One file of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileEntry {
    /// The file's original name, without directories.
    pub name: String,
    pub size: u64,
    /// The SHA-256 of the plaintext, which is also the name of the stored object.
    pub sha256: String,
    /// The size and SHA-256 of the object on the target. They differ from `size` and `sha256` if it is
    /// encrypted.
    pub stored_size: u64,
    pub stored_sha256: String,
}

fn hexadecimal(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|b| b.is_ascii_hexdigit())
}

impl FileEntry {
    /// Returns true if the name and the hashes are safe to build paths from.
    pub fn is_valid(&self) -> bool {
        let is_plain = !["", ".", ".."].contains(&self.name.as_str()) && !self.name.contains(['/', '\0']);
        is_plain && hexadecimal(&self.sha256) && hexadecimal(&self.stored_sha256)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemberEntry {
    pub node_id: u64,
    pub peer_address: String,
    pub incarnation: Uuid,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    pub format: u32,
    pub id: String,
    pub cluster: Uuid,
    pub cluster_name: String,
    pub generation: u64,
    /// The initial value of the hash chain, in hexadecimal.
    pub genesis: String,
    /// The node that took the backup.
    pub node: u64,
    /// That node's wall-clock time when the checkpoint was taken.
    pub created_ms: i64,
    pub created: String,
    /// The index of the last log entry included in the backup.
    pub index: u64,
    pub term: u64,
    /// Hash chain at `index`, hexadecimal.
    pub chain: String,
    /// The digest of all replicated rows, recomputed from the checkpoint, in hexadecimal. It is empty if
    /// the backup did not read all rows.
    pub digest: String,
    /// Replicated time at `index`.
    pub time_ms: i64,
    pub time: String,
    /// Replicated feature level.
    pub level: u32,
    /// The cluster's initial members, as recorded in its first commit.
    pub members: Vec<MemberEntry>,
    /// The version of the binary that took the backup.
    pub version: String,
    /// The name of the recipient set, or `plain` if unencrypted. It is also the subdirectory of `objects/`
    /// that holds the files.
    pub recipients_name: String,
    /// The public keys that can decrypt the backup; empty if it is not encrypted.
    pub recipients: Vec<String>,
    /// The files of the database.
    pub database: Vec<FileEntry>,
    /// The program and settings files included in the backup, and the files of the audit trail.
    pub software: Vec<FileEntry>,
    /// The number of scans and forms that the backup has recorded in each partition's index, from format 4.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub scans: BTreeMap<u8, usize>,
    /// The total size of the files that this backup added to the target.
    pub new_bytes: u64,
    pub seconds: f64,
}

impl Manifest {
    /// Returns the first value of the hash chain.
    pub fn chain_start(&self) -> Result<[u8; 32], BackupError> {
        let start = hex::decode(&self.genesis).ok().and_then(|bytes| bytes.try_into().ok());
        start.ok_or_else(|| {
            BackupError::damaged(format!("backup {}", self.id), "has no beginning of the hash chain")
        })
    }

    /// Returns the key that orders ids by age. It begins with the log index, because a clock may have been wrong.
    pub(crate) fn order(id: &str) -> (u64, &str) {
        (id.rsplit('-').next().and_then(|index| index.parse().ok()).unwrap_or(0), id)
    }

    pub fn encrypted(&self) -> bool {
        !self.recipients.is_empty()
    }

    pub fn files(&self) -> impl Iterator<Item = &FileEntry> {
        self.database.iter().chain(&self.software)
    }

    /// Returns the files of the audit trail, with their names in the trail's directory.
    pub fn trail(&self) -> impl Iterator<Item = (&str, &FileEntry)> {
        let named =
            self.software.iter().filter_map(|file| Some((file.name.strip_prefix(TRAIL_PREFIX)?, file)));
        named.filter(|(name, _)| name.ends_with(".log"))
    }

    /// Returns the total plaintext size of all files.
    pub fn bytes(&self) -> u64 {
        self.files().map(|file| file.size).sum()
    }

    /// Builds a backup's id from its creation time and log index.
    pub fn id_of(created_ms: i64, index: u64) -> String {
        let digits: String =
            format_time(created_ms).chars().take(19).filter(|c| c.is_ascii_digit()).collect();
        let (day, time) = digits.split_at(digits.len().min(8));
        format!("{day}T{time}Z-{index}")
    }

    /// Returns the time of creation that an id states, to the second.
    pub(super) fn created_ms_of(id: &str) -> Option<i64> {
        let time = jiff::civil::DateTime::strptime("%Y%m%dT%H%M%S", id.split_once('Z')?.0).ok()?;
        Some(jiff::tz::Offset::UTC.to_timestamp(time).ok()?.as_millisecond())
    }

    /// Returns true if a name has the form that [`Self::id_of`] gives.
    pub fn is_id(name: &str) -> bool {
        let shape = name.replace(|letter: char| letter.is_ascii_digit(), "0");
        shape.strip_prefix("00000000T000000Z-0").is_some_and(|rest| rest.bytes().all(|digit| digit == b'0'))
    }

    /// Returns the contents of the manifest file and of its checksum file.
    pub fn encode(&self) -> (Vec<u8>, Vec<u8>) {
        let mut text = serde_json::to_vec_pretty(self).expect("plain values have a JSON form");
        text.push(b'\n');
        let sum = format!("{}  {FILE}\n", hex::encode(Sha256::digest(&text)));
        (text, sum.into_bytes())
    }

    pub fn load(folder: &Folder, id: &str) -> Result<Self, BackupError> {
        let path = folder.backups().join(id);
        let manifest = Self::read(folder, &path)?;
        let place = || path.join(FILE).display().to_string();
        if manifest.cluster != folder.cluster {
            return Err(BackupError::damaged(
                place(),
                format!("of cluster {}, but it lies under cluster {}", manifest.cluster, folder.cluster),
            ));
        }
        if manifest.id != id {
            return Err(BackupError::damaged(place(), format!("says that it is {}", manifest.id)));
        }
        Ok(manifest)
    }

    fn read(folder: &Folder, path: &Path) -> Result<Self, BackupError> {
        #[derive(Deserialize)]
        struct Versioned {
            format: u32,
        }
        let (file, sum) = (path.join(FILE), path.join(SUM));
        let place = file.display().to_string();
        let read =
            |path: &Path| folder.medium().read(path, BYTES_MAX)?.ok_or_else(|| BackupError::missing(path));
        let (text, sum) = (read(&file)?, read(&sum)?);
        let expected = format!("{}  {FILE}\n", hex::encode(Sha256::digest(&text)));
        if sum != expected.as_bytes() {
            return Err(BackupError::damaged(place, "does not match its checksum in manifest.sha256"));
        }
        let bad = |error: serde_json::Error| BackupError::damaged(place.clone(), error.to_string());
        let Versioned { format } = serde_json::from_slice(&text).map_err(bad)?;
        if format > FORMAT {
            return Err(BackupError::Newer { place, found: format, known: FORMAT });
        }
        let manifest: Self = serde_json::from_slice(&text).map_err(bad)?;
        manifest.check().map_err(|detail| BackupError::damaged(place, detail))?;
        Ok(manifest)
    }

    /// Validates the names and hashes that are used to build paths, so that a manifest cannot point outside
    /// its directory.
    fn check(&self) -> Result<(), String> {
        if let Some(file) = self.files().find(|file| !file.is_valid()) {
            return Err(format!("names a file {:?} that has a wrong name or no SHA-256", file.name));
        }
        let without_digest = self.digest.is_empty() && self.format > FORMAT_WITH_DIGEST;
        if !hexadecimal(&self.chain)
            || !(without_digest || hexadecimal(&self.digest))
            || !hexadecimal(&self.genesis)
        {
            return Err("has no hash chain or digest".to_owned());
        }
        if self.recipients_name.is_empty() || !self.recipients_name.bytes().all(|b| b.is_ascii_alphanumeric())
        {
            return Err(format!("names recipients {:?}", self.recipients_name));
        }
        Ok(())
    }
}

/// A backup's id with its manifest, or with the error from reading it.
pub type Listed = (String, Result<Manifest, BackupError>);

/// Lists all backups in the folder, oldest first, including unreadable ones.
pub fn list(folder: &Folder) -> Result<Vec<Listed>, BackupError> {
    let load = |id: String| match Manifest::load(folder, &id) {
        Err(error) if error.is_of_bucket() => Err(error),
        manifest => Ok((id, manifest)),
    };
    let mut listed: Vec<Listed> = folder.backup_ids()?.into_iter().map(load).collect::<Result<_, _>>()?;
    // An unreadable backup is taken to be of the latest generation.
    let generation = |(_, manifest): &Listed| manifest.as_ref().ok().map(|manifest| manifest.generation);
    let latest = listed.iter().filter_map(generation).max();
    listed.sort_by_key(|one| generation(one).or(latest));
    Ok(listed)
}

/// Returns the manifests of the readable backups, oldest first.
pub fn readable(folder: &Folder) -> Result<Vec<Manifest>, BackupError> {
    Ok(list(folder)?.into_iter().filter_map(|(_, manifest)| manifest.ok()).collect())
}
