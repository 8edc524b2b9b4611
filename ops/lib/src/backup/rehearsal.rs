//! The rehearsal of a restore. It restores the newest moment into a scratch directory, looks for all its scans and reads a sample, deletes
//! everything again, and leaves a receipt on the target, where the nodes find it.

use super::{
    BackupError, Observer, Phase,
    crypt::Identities,
    files,
    member::DATABASE,
    now_ms,
    objects::Progress,
    restore::{self, Mode, Plan, Restored, Until},
    target::{Folder, Record, remove},
    verify::DbSnapshot,
};
use okno_storage::identity::Member;
use serde::{Deserialize, Serialize};
use std::{fs, path::Path, time::Instant};
use uuid::Uuid;

/// The directory under the scratch directory. Its name is fixed, so the next run removes what a crash has left.
const WORK: &str = "okno-rehearsal";

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Receipt {
    pub at_ms: i64,
    pub backup: String,
    /// The last restored entry, with its hash chain and time.
    pub index: u64,
    pub chain: String,
    pub time_ms: i64,
    /// The public keys of the identities that were at hand.
    pub keys: Vec<String>,
    /// The duration of the restore. Scans come back while the cluster serves, and do not count.
    pub seconds: f64,
    pub scans_read: u64,
    /// The number of scans that were only seconds old, and had not reached the target.
    pub scans_under_way: u64,
    pub error: Option<String>,
    /// True if a pull has brought the receipt from its copy, whose status has it too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_of_copy: bool,
}

impl Record for Receipt {
    const FILE: &'static str = "rehearsed.json";
}

/// Rehearses a restore, and returns the receipt. A failed restore is in the receipt's `error`.
pub fn rehearse(
    folder: &Folder,
    identities: &Identities,
    scratch: &Path,
    observer: &dyn Observer,
) -> Result<Receipt, BackupError> {
    let (work, io) = (scratch.join(WORK), BackupError::io(scratch));
    let held = fs::create_dir_all(scratch).and_then(|()| fs::File::open(scratch)).map_err(&io)?;
    // Not every file system can lock a directory.
    if let Err(fs::TryLockError::WouldBlock) = held.try_lock() {
        return Err(BackupError::Refused(format!("another rehearsal is using {}", scratch.display())));
    }
    let attempt = || -> Result<Receipt, BackupError> {
        remove(&work)?;
        let plan = Plan {
            folder,
            backup: None,
            until: Until::End,
            identities,
            cluster: Uuid::new_v4(),
            members: vec![Member { node_id: 1, peer_address: "rehearsal.invalid:7401".to_owned() }],
            into: vec![(1, work.clone())],
            skip_software: false,
            accept_loss: false,
        };
        let began = Instant::now();
        let Restored { backup, index, chain, time_ms, .. } =
            restore::run_as(&plan, observer, Mode::RecordedRehearsal, None)?;
        let seconds = began.elapsed().as_secs_f64();
        let (end, mut progress) =
            (DbSnapshot::open(&work.join(DATABASE))?.view(), Progress::new(observer, 0, Phase::Blobs));
        let scans = files::verify::list_and_sample(folder, &end, identities, &mut progress)?;
        Ok(Receipt {
            backup,
            index,
            chain: hex::encode(chain),
            time_ms,
            seconds,
            scans_read: scans.files,
            scans_under_way: scans.under_way,
            ..Receipt::default()
        })
    };
    let backups = folder.backup_ids()?;
    let outcome = match attempt() {
        // A rehearsal takes no lock, so its backup may have been pruned.
        Err(_) if folder.backup_ids()? != backups => attempt(),
        outcome => outcome,
    };
    remove(&work)?;
    let receipt =
        outcome.unwrap_or_else(|error| Receipt { error: Some(error.to_string()), ..Receipt::default() });
    Ok(Receipt { at_ms: now_ms(), keys: identities.recipients(), ..receipt })
}
