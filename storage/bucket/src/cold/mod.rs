//! The cold tier: files that have left the nodes' disks for a bucket, each encrypted under a key of its own.
//!
//! ```text
//! owner                                  the cluster that may move and delete files here
//! files/ab/<file id>.<cluster>.<random>  one encrypted copy of a file
//! ```
//!
//! Every upload gets a new name, so it never replaces an object that a commit or a backup names. The replicated state
//! holds the name and the key.

mod cache;
mod seal;

pub use cache::Cache;

use crate::{Bucket, BucketError, Condition, Object, now_ms};
use digest_io::IoWrapper;
use sha2::{Digest as _, Sha256};
use std::{
    collections::BTreeMap,
    io::{self, Read},
    time::Duration,
};
use uuid::Uuid;

const FILES: &str = "files/";
const OWNER: &str = "owner";
/// The owner renews its claim this many times within the time after which another cluster may take over.
const RENEWALS: u32 = 6;

/// A file's id: the SHA-256 of its plaintext.
pub type Id = [u8; 32];

/// Everything that is needed to find and decrypt one file in the bucket.
#[derive(Clone, PartialEq, Eq)]
pub struct ColdFile {
    pub id: Id,
    /// The size of the plaintext.
    pub size: u64,
    /// The part of the object's name after the id.
    pub name: String,
    pub key: [u8; 32],
}

impl ColdFile {
    /// Draws a new name and key for a file that `cluster` is about to move.
    pub fn new(id: Id, size: u64, cluster: Uuid) -> io::Result<Self> {
        let name = format!("{}.{}", cluster.simple(), hex::encode(seal::random::<8>()?));
        Ok(Self { id, size, name, key: seal::random()? })
    }

    fn object(&self) -> String {
        format!("{}.{}", prefix_of(&self.id), self.name)
    }
}

fn prefix_of(id: &Id) -> String {
    format!("{FILES}{:02x}/{}", id[0], hex::encode(id))
}

/// An object that a listing found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    pub id: Id,
    /// See [`ColdFile::name`].
    pub name: String,
    object: Object,
}

impl Found {
    fn parse(object: Object) -> Option<Self> {
        let (id, name) = object.key.rsplit_once('/')?.1.split_once('.')?;
        Some(Self { id: hex::decode(id).ok()?.try_into().ok()?, name: name.to_owned(), object })
    }
}

/// What the replicated state, read after the listing and after a ReadIndex, says about an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// The state names the object, or has never heard of its file.
    Needed,
    /// The object's file was erased.
    Erased,
    /// The state has not named the object since this replicated time, if it ever did.
    Unused { since_ms: i64 },
}

/// What the retained backups may still name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retained {
    /// The replicated time of this cluster's oldest backup.
    pub oldest_ms: i64,
    /// True if there are backups of another cluster, such as the one from which this one was restored.
    pub of_others: bool,
}

/// Returns true if an object may be deleted. `retained` is `None` if it is unknown. An object younger than `young` may
/// belong to a move that has not committed yet.
pub fn may_delete(
    found: &Found,
    standing: Standing,
    retained: Option<Retained>,
    cluster: Uuid,
    young: Duration,
) -> bool {
    match (standing, retained) {
        (Standing::Erased, _) => true,
        (Standing::Needed, _) | (_, None) => false,
        (Standing::Unused { since_ms }, Some(retained)) => {
            let is_own = found.name.starts_with(&cluster.simple().to_string());
            since_ms < retained.oldest_ms && (is_own || !retained.of_others) && age(&found.object) > young
        }
    }
}

fn age(object: &Object) -> Duration {
    Duration::from_millis(u64::try_from(now_ms() - object.modified_ms).unwrap_or(0))
}

/// The bucket of the cold tier. Its methods block.
#[derive(Debug, Clone)]
pub struct ColdStore(pub Bucket);

impl ColdStore {
    /// Encrypts and uploads a file, and reads it back. `plain` must yield only authenticated bytes of that file,
    /// because one key must never encrypt two contents. An error of the bucket is [`BucketError::within`] the result.
    pub fn store(&self, file: &ColdFile, plain: impl Read) -> io::Result<()> {
        let mut upload = self.0.upload(&file.object());
        seal::encrypt(&file.key, file.size, plain, &mut upload)?;
        upload.finish()?;
        Ok(self.verify(file)?)
    }

    /// Opens a file's plaintext. The reader returns only authenticated bytes.
    pub fn open(&self, file: &ColdFile) -> Result<impl Read + use<>, BucketError> {
        let download = self.0.download(&file.object())?;
        if download.size() != seal::stored_size(file.size) {
            return Err(BucketError::WrongBytes("a file has the wrong size"));
        }
        Ok(seal::Decrypting::new(&file.key, file.size, download))
    }

    /// Reads the whole file, and checks it against its id.
    pub fn verify(&self, file: &ColdFile) -> Result<(), BucketError> {
        let mut hash = IoWrapper(Sha256::new());
        io::copy(&mut self.open(file)?, &mut hash).map_err(|error| {
            BucketError::within(&error).cloned().unwrap_or_else(|| BucketError::Failed(error.to_string()))
        })?;
        if hash.0.finalize()[..] == file.id {
            Ok(())
        } else {
            Err(BucketError::WrongBytes("a file has another SHA-256"))
        }
    }

    /// Returns those of `files` whose objects are missing or have the wrong size. It lists the range of their ids, so
    /// the ids should be neighbours.
    pub fn absent(&self, files: &[ColdFile]) -> Result<Vec<Id>, BucketError> {
        let mut expected: BTreeMap<String, &ColdFile> =
            files.iter().map(|file| (file.object(), file)).collect();
        let (Some(first), Some(last)) = (expected.values().next(), expected.keys().next_back()) else {
            return Ok(Vec::new());
        };
        let (after, last) = (prefix_of(&first.id), last.clone());
        self.0.for_each_page(FILES, Some(&after), false, |page| {
            for object in &page.objects {
                if expected.get(&object.key).is_some_and(|file| object.size == seal::stored_size(file.size)) {
                    expected.remove(&object.key);
                }
            }
            page.objects.last().is_none_or(|object| object.key < last)
        })?;
        Ok(expected.values().map(|file| file.id).collect())
    }

    /// Lists the objects that follow the cursor `after`, which is empty at first. Returns them with the next cursor, or
    /// with `None` at the end.
    pub fn page(&self, after: &str) -> Result<(Vec<Found>, Option<String>), BucketError> {
        let mut objects = Vec::new();
        self.0.for_each_page(FILES, Some(after).filter(|after| !after.is_empty()), false, |page| {
            objects = page.objects;
            objects.is_empty()
        })?;
        let next = objects.last().map(|object| object.key.clone()).filter(|next| next.as_str() > after);
        Ok((objects.into_iter().filter_map(Found::parse).collect(), next))
    }

    /// Lists the objects of one file.
    pub fn objects_of(&self, id: &Id) -> Result<Vec<Found>, BucketError> {
        Ok(self.0.list(&prefix_of(id), None, false)?.objects.into_iter().filter_map(Found::parse).collect())
    }

    pub fn delete(&self, objects: &[Found]) -> Result<(), BucketError> {
        self.0.delete(&objects.iter().map(|found| &found.object.key).collect::<Vec<_>>())
    }

    /// Makes or keeps `cluster` the bucket's owner. Fails with [`BucketError::Held`] if another cluster has done so
    /// within `takeover`. This keeps a cluster that was restored for a rehearsal from deleting the live one's files.
    pub fn claim(&self, cluster: Uuid, takeover: Duration) -> Result<(), BucketError> {
        let condition = match self.0.get(OWNER)? {
            None => Condition::Absent,
            Some((bytes, object, version)) => {
                let owner =
                    bytes.get(..uuid::fmt::Hyphenated::LENGTH).and_then(|id| Uuid::try_parse_ascii(id).ok());
                if owner == Some(cluster) && age(&object) < takeover / RENEWALS {
                    return Ok(());
                }
                if owner != Some(cluster) && age(&object) < takeover {
                    let (owner, left) =
                        (owner.unwrap_or_default(), takeover.saturating_sub(age(&object)).as_secs());
                    return Err(BucketError::Held(format!(
                        "cluster {owner} uses the bucket, so this one neither moves nor deletes files; it takes over in \
                         {left} s unless that cluster is still running"
                    )));
                }
                Condition::Unchanged(version)
            }
        };
        self.0.put(OWNER, format!("{cluster} {}\n", now_ms()), condition).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_is_deleted_when_erased_or_when_no_backup_can_name_it() {
        let (own, other, day) = (Uuid::from_u128(1), Uuid::from_u128(2), Duration::from_secs(86_400));
        let found = |cluster, modified_ms| {
            let key = ColdFile::new([7; 32], 1, cluster).expect("random").object();
            Found::parse(Object { key, size: 1, modified_ms }).expect("a name of ours")
        };
        let retained = |oldest_ms, of_others| Some(Retained { oldest_ms, of_others });
        let unused = Standing::Unused { since_ms: 100 };
        for (object, standing, retained, expected) in [
            (found(own, 0), Standing::Needed, retained(i64::MAX, false), false),
            (found(other, now_ms()), Standing::Erased, None, true),
            (found(own, 0), unused, retained(101, true), true),
            (found(own, 0), unused, retained(100, false), false),
            (found(own, 0), unused, None, false),
            (found(own, now_ms()), unused, retained(101, false), false),
            (found(other, 0), unused, retained(101, true), false),
            (found(other, 0), unused, retained(101, false), true),
        ] {
            assert_eq!(
                may_delete(&object, standing, retained, own, day),
                expected,
                "{object:?} {standing:?} {retained:?}"
            );
        }
    }
}
