//! The section `[standby]` of a node's settings.

use crate::members;
use okno_settings::{InvalidSetting, at_least, between, section};
use std::{path::PathBuf, time::Duration};
use uuid::Uuid;

/// The default lag or silence above which a standby counts as unhealthy.
pub const LAG_MAX: Duration = Duration::from_secs(60);
const TARGET_WAIT_MIN: Duration = Duration::from_secs(10);

section! {
    /// A warm standby at a second site. Its hosts set `of` and `members`, and the same backup target as the primary. The
    /// primary needs no setting, because it finds its standby on that target.
    pub struct StandbySection {
        /// The id of the cluster that this host follows until it is promoted. `cluster.id` is then the id that the
        /// standby has after its promotion. The host follows `backup.bucket` if that is set, and otherwise `backup.target`.
        of: Option<Uuid> = None;
        /// All members of the standby, the same on each of them: `11=host:7401,12=host:7401,13=host:7401`. Use node ids
        /// that the primary does not have.
        members: String = String::new();
        /// The file with the secret key of the backups (as age-keygen writes it), if they are encrypted.
        identity: Option<PathBuf> = None;
        /// A node whose cluster has a standby serves only while it has read the backup target within this time. A
        /// promotion waits this long for an old site that does not answer.
        lease: Duration = Duration::from_secs(45),
            between(Duration::from_secs(3), Duration::from_secs(3_600)).or(Duration::ZERO, "the node never closes");
        /// Let the standby's members confirm the lease too, so that the primary serves without its backup target. Nothing is
        /// archived meanwhile, so losing the primary then loses all work since the target failed. Set it on both sites.
        witness: bool = false;
        /// The lag or silence of a standby's member above which the primary raises an alarm.
        lag_max: Duration = LAG_MAX, at_least(Duration::from_secs(3));
    }
    check = validate;
}

impl StandbySection {
    /// Returns how long a starting node keeps its clients waiting for a target that does not answer.
    pub fn target_wait(&self) -> Duration {
        (self.lease / 3).max(TARGET_WAIT_MIN)
    }

    /// Returns how long a fenced node may take to close in order. The standby goes on without it after one lease.
    pub fn closing_time(&self) -> Duration {
        let lease = if self.lease.is_zero() { Self::default().lease } else { self.lease };
        lease / 4 * 3
    }
}

fn validate(standby: &StandbySection) -> Result<(), InvalidSetting> {
    match standby.of {
        Some(_) => {
            members::parse(&standby.members).map(drop).map_err(|why| InvalidSetting::new("members", why))
        }
        None if standby.members.is_empty() && standby.identity.is_none() => Ok(()),
        None => Err(InvalidSetting::new("of", "required on a standby: the primary's cluster.id")),
    }
}
