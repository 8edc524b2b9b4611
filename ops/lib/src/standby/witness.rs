//! A standby's member as the second witness. While it has seen no fence, it grants the primary's nodes a lease, so that they
//! serve although they cannot read the target.
//!
//! A node needs a grant from *every* member, because any one of them can write the cut. A member stops granting, durably,
//! before it begins its wait. So whoever cuts has outwaited its own last grant.

use super::local::{load, save};
use crate::backup::BackupError;
use serde::{Deserialize, Serialize};
use std::{
    path::{Path, PathBuf},
    time::Duration,
};
use uuid::Uuid;

const FILE: &str = "witness.json";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    pub cluster: Uuid,
    /// The data directory that the node has named in its heartbeat. No other one may grant.
    pub directory: Uuid,
    /// The node's applied index, if it serves on grants alone, and else 0.
    pub unarchived: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Promises {
    is_fenced: bool,
    /// The longest lease that was granted.
    pub lease: Duration,
    /// The highest index that the primary has reached without its target.
    pub unarchived: u64,
}

pub(super) struct Witness {
    file: PathBuf,
    pub promises: Promises,
}

impl Witness {
    pub fn open(data: &Path) -> Result<Self, BackupError> {
        let file = data.join(FILE);
        Ok(Self { promises: load(&file)?.unwrap_or_default(), file })
    }

    fn keep(&mut self, promises: Promises) -> Result<(), BackupError> {
        if promises != self.promises {
            save(&self.file, &promises)?;
            self.promises = promises;
        }
        Ok(())
    }

    /// Returns true if the lease is granted.
    pub fn grant(&mut self, lease: Duration, unarchived: u64) -> bool {
        let own = &self.promises;
        let promises =
            Promises { lease: own.lease.max(lease), unarchived: own.unarchived.max(unarchived), ..*own };
        !own.is_fenced && self.keep(promises).is_ok()
    }

    /// Ends all granting, for good.
    pub fn fence(&mut self) -> Result<(), BackupError> {
        self.keep(Promises { is_fenced: true, ..self.promises })
    }
}
