//! The proof of a forked history, which a node keeps in its data directory. The node stays closed while the file exists, even
//! if the target is unreachable at its next start.

use super::{BackupError, medium::Medium, target::remove};
use serde::{Deserialize, Serialize};
use std::path::Path;
use uuid::Uuid;

const FILE: &str = "forked.json";
const FILE_BYTES_MAX: u64 = 64 * 1024;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fork {
    /// A cluster that is recovered from the data has another id, and is not closed.
    pub cluster: Uuid,
    pub proof: String,
}

impl Fork {
    pub fn open(data: &Path, cluster: Uuid) -> Result<Option<Self>, BackupError> {
        let Some(bytes) = Medium::Directory.read(&data.join(FILE), FILE_BYTES_MAX)? else { return Ok(None) };
        let fork = serde_json::from_slice(&bytes)
            .unwrap_or_else(|_| Self { cluster, proof: format!("{FILE} is unreadable") });
        Ok(Some(fork).filter(|fork| fork.cluster == cluster))
    }

    pub fn save(&self, data: &Path) -> Result<(), BackupError> {
        Medium::Directory
            .write(&data.join(FILE), &serde_json::to_vec_pretty(self).expect("plain values have a JSON form"))
    }

    pub fn dismiss(data: &Path) -> Result<(), BackupError> {
        remove(&data.join(FILE))
    }

    pub fn reason(&self) -> String {
        format!("the nodes were reverted to an earlier state, or a clone uses their target: {}", self.proof)
    }
}
