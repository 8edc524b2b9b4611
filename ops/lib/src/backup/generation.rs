//! Assigns the generation of a restored cluster.
//!
//! Case numbers and fencing tokens are unique only within a generation. So no two clusters that share a
//! history may have the same generation, whichever of them continues.
//!
//! A recovered cluster adds its node's id, which no other node ever has (`okno_storage::recover`). A restored
//! cluster gets the next multiple of [`STEP`] above every generation that the target knows. The target
//! records these in `restored/<cluster id>`.

use super::{
    BackupError, archive, manifest,
    medium::Medium,
    target::{Folder, Target},
};
use crate::standby::site::Site;
use std::path::{Path, PathBuf};
use uuid::Uuid;

/// The spacing between restored generations. It leaves room for the generations of clusters recovered from
/// one node's data.
const STEP: u64 = 10;
/// The directory on the target with one file per restored cluster, holding its generation and the last
/// restored log index.
const CLAIMS: &str = "restored";
const CLAIM_BYTES_MAX: u64 = 1_024;

/// A restored cluster's generation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Claimed {
    pub generation: u64,
    /// True if the generation could not be recorded on the target, so another restore from it would get the
    /// same one.
    pub unrecorded: bool,
}

/// Claims a generation for `cluster`, which is restored from the folder `from` up to entry `index`.
/// `restored` is the backup's generation.
///
/// Every host that restores the same cluster from this target gets the same generation. A host that restored
/// up to a different index is refused.
pub fn claim(from: &Folder, restored: u64, cluster: Uuid, index: u64) -> Result<Claimed, BackupError> {
    let target = Target::of(from);
    let (medium, claims) = (target.medium(), target.root().join(CLAIMS));
    let own = claims.join(cluster.to_string());
    if let Some(claimed) = read(medium, &own)? {
        return check_same_index(claimed, cluster, index);
    }
    let generation = next(from, restored)?.generation;
    match medium.create(&own, &encode(generation, index)) {
        Ok(true) => {
            if let Err(error) = Site(from.clone()).note_restore(cluster) {
                tracing::warn!(%error, "the target does not remember the old cluster's last heartbeats");
            }
            Ok(Claimed { generation, unrecorded: false })
        }
        // Another host recorded its claim first.
        Ok(false) => match read(medium, &own)? {
            Some(claimed) => check_same_index(claimed, cluster, index),
            None => Ok(Claimed { generation, unrecorded: true }),
        },
        // A full or read-only medium must not prevent a restore.
        Err(error) => {
            tracing::warn!(%error, "the target does not remember the new cluster's generation");
            Ok(Claimed { generation, unrecorded: true })
        }
    }
}

/// Returns the generation that a restore would get now, without recording it. A rehearsal uses it.
pub fn next(from: &Folder, restored: u64) -> Result<Claimed, BackupError> {
    let target = Target::of(from);
    let mut highest = restored.max(highest_claim(from)?);
    for known in target.clusters()? {
        let folder = target.folder(known);
        highest = highest.max(archive::generations(&folder)?.pop().unwrap_or(0));
        highest =
            manifest::readable(&folder)?.iter().fold(highest, |highest, made| highest.max(made.generation));
    }
    Ok(Claimed { generation: (highest / STEP + 1) * STEP, unrecorded: true })
}

/// Returns the generation that the cluster of this folder has claimed.
pub(super) fn claimed(folder: &Folder) -> Result<Option<u64>, BackupError> {
    let claim = Target::of(folder).root().join(CLAIMS).join(folder.cluster.to_string());
    Ok(read(folder.medium(), &claim)?.map(|(generation, _)| generation))
}

/// Returns the paths of the claims on a target.
pub(super) fn files(target: &Target) -> Result<Vec<PathBuf>, BackupError> {
    let claims = target.root().join(CLAIMS);
    let names = target.medium().names(&claims)?.into_iter().filter(|name| Uuid::try_parse(name).is_ok());
    Ok(names.map(|name| claims.join(name)).collect())
}

/// Reads and verifies one of the [`files`]. Returns `None` if it is gone.
pub(super) fn read_file(target: &Target, path: &Path) -> Result<Option<Vec<u8>>, BackupError> {
    Ok(read(target.medium(), path)?.map(|(generation, index)| encode(generation, index)))
}

fn encode(generation: u64, index: u64) -> Vec<u8> {
    format!("{generation} {index}\n").into_bytes()
}

pub(super) fn highest_claim(from: &Folder) -> Result<u64, BackupError> {
    let claimed = |highest: u64, path: &PathBuf| {
        Ok(read(from.medium(), path)?.map_or(highest, |(own, _)| own.max(highest)))
    };
    files(&Target::of(from))?.iter().try_fold(0, claimed)
}

/// Fails unless this process could record a claim, and create the folder of a new cluster.
pub fn test_writes(from: &Folder) -> Result<(), BackupError> {
    let (root, name) = (Target::of(from).root().to_owned(), format!(".test-{}", Uuid::new_v4()));
    for path in [root.join(CLAIMS).join(&name), root.join(name)] {
        from.medium().create(&path, b"test")?;
        from.medium().remove(&[path])?;
    }
    Ok(())
}

/// Returns the later clusters that were restored from the target and have stored nothing on it, newest first, each with the
/// entry up to which it was restored. Their other hosts may still have to be restored.
pub fn unstarted(from: &Folder) -> Result<Vec<(Uuid, u64)>, BackupError> {
    let target = Target::of(from);
    let (medium, claims, started) = (target.medium(), target.root().join(CLAIMS), target.clusters()?);
    let mut found = Vec::new();
    for cluster in medium.names(&claims)?.iter().filter_map(|name| Uuid::try_parse(name).ok()) {
        if !started.contains(&cluster) {
            found.extend(read(medium, &claims.join(cluster.to_string()))?.map(|claimed| (claimed, cluster)));
        }
    }
    let own = super::lineage::generation_of(from)?;
    found.retain(|((generation, _), _)| *generation > own);
    found.sort();
    Ok(found.into_iter().rev().map(|((_, index), cluster)| (cluster, index)).collect())
}

/// Returns the time at which a cluster with this id was restored or promoted from the target of `from`, if one was.
pub fn claimed_ms(from: &Folder, cluster: Uuid) -> Result<Option<i64>, BackupError> {
    let claim = Target::of(from).root().join(CLAIMS).join(cluster.to_string());
    Ok(from.medium().stat(&claim)?.map(|found| found.modified_ms))
}

/// Returns true if the target of `from` shows that a cluster with this id has existed.
pub fn is_used(from: &Folder, cluster: Uuid) -> Result<bool, BackupError> {
    Ok(Target::of(from).clusters()?.contains(&cluster) || claimed_ms(from, cluster)?.is_some())
}

fn check_same_index(
    (generation, made_of): (u64, u64),
    cluster: Uuid,
    index: u64,
) -> Result<Claimed, BackupError> {
    if made_of == index {
        return Ok(Claimed { generation, unrecorded: false });
    }
    Err(BackupError::Refused(format!(
        "cluster {cluster} was restored up to entry {made_of} before, now it would be {index}: give --new-cluster another id to \
         make another cluster, or restore up to the same entry with --until {made_of}"
    )))
}

fn read(medium: &Medium, path: &Path) -> Result<Option<(u64, u64)>, BackupError> {
    let Some(bytes) = medium.read(path, CLAIM_BYTES_MAX)? else { return Ok(None) };
    let text = String::from_utf8_lossy(&bytes);
    let claimed = text
        .trim()
        .split_once(' ')
        .and_then(|(generation, index)| Some((generation.parse().ok()?, index.parse().ok()?)));
    let damaged = || BackupError::damaged(path.display().to_string(), "expected a generation and an index");
    claimed.ok_or_else(damaged).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_storage::recover::recovered_generation;

    const OLD: Uuid = Uuid::from_u128(1);

    #[test]
    fn clusters_with_the_same_past_have_generations_of_their_own() {
        let medium = tempfile::tempdir().expect("a temporary folder");
        let target = Target::init(medium.path()).expect("an empty folder");
        let folder = target.folder(OLD);
        let claim = |cluster: u128, index| claim(&folder, 1, Uuid::from_u128(cluster), index);
        let generation = |cluster| claim(cluster, 7).expect("a good target").generation;
        let first = generation(2);
        assert_eq!((first, generation(2)), (10, 10), "every machine that restores it gets the same");
        assert_eq!((generation(3), generation(4)), (20, 30));
        // Generations recovered from nodes 1 to 3, before or after a restore, never collide with restored
        // ones.
        for old in [1, first] {
            let recovered = (1..=3).map(|node| recovered_generation(old, node));
            assert!(recovered.clone().all(|generation| generation > old && generation % STEP != 0));
        }
        let other = claim(2, 8).expect_err("other data").to_string();
        assert!(other.contains("up to entry 7") && other.contains("--new-cluster"), "{other}");
        // Any generation with an archive on the target counts, whether its cluster was restored or recovered.
        std::fs::create_dir_all(target.folder(Uuid::from_u128(5)).path().join("archive/43"))
            .expect("a folder");
        assert_eq!(generation(6), 50);
    }

    #[test]
    fn a_target_that_cannot_be_written_is_good_enough_to_restore_from() {
        let medium = tempfile::tempdir().expect("a temporary folder");
        let target = Target::init(medium.path()).expect("an empty folder");
        // Use a dangling symlink, because file permissions would not stop root from writing.
        std::os::unix::fs::symlink("/proc/nowhere", medium.path().join(CLAIMS)).expect("our own folder");
        let claimed = claim(&target.folder(OLD), 1, Uuid::from_u128(2), 7);
        assert_eq!(claimed.expect("it is restored"), Claimed { generation: 10, unrecorded: true });
    }
}
