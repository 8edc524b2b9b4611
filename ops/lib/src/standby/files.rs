//! A standby member's copies of the files beside the log. Scans and forms follow the replica's journal.
//! This runs on a thread of its own, so that a large file cannot delay the log.

use super::refuse;
use crate::backup::{
    BackupError,
    crypt::Identities,
    files::{self, referenced},
    target::{Folder, Target, names},
};
use okno_storage::{
    files::{FileError, Files, Id},
    state::StateReader,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// The number of partitions of the blob store, one for each first byte of an id.
const PARTITIONS: usize = 256;
/// The number of journal rows per page, and (`PAGES_MAX`) the number of pages per turn.
const ROWS: usize = 1_024;
const PAGES_MAX: usize = 256;
/// The maximum number of new files that wait for their copy on the target. The comparison finds any others.
const WAITING_MAX: usize = 10_000;
/// The number of waiting files up to which the first comparison adds those that the target lacks. They may be from the
/// seconds before the member started.
const RECENT_MAX: usize = 100;
/// How long a new file is looked for in every turn. After that it counts as a problem, and is left to the comparison.
const WAIT_MAX: Duration = Duration::from_secs(600);
/// The time that one turn spends on older files, so that new ones do not wait long.
const BACKFILL_TIME: Duration = Duration::from_secs(3);
/// The pause between two partitions once all have been compared.
const COMPARE_PAUSE: Duration = Duration::from_secs(10);

/// What a turn has achieved.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FilesState {
    /// The log index up to which every new file is here.
    pub reached: u64,
    /// The number of files that are known to be missing.
    pub missing: u64,
    /// The number of those that the target did not have when they were last compared.
    pub unavailable: u64,
    /// True if the next turn has more to copy at once.
    pub busy: bool,
}

pub struct FileFollower {
    data: PathBuf,
    store: Files,
    reader: StateReader,
    /// The log index up to which the journal has been read.
    read: u64,
    /// The new files that are not here yet, each with the entry that added it (`u64::MAX` if that is unknown) and the
    /// time when it was first missed.
    waiting: BTreeMap<Id, (u64, Instant)>,
    /// The partition that was compared last, and its missing files that have not been tried yet.
    partition: u8,
    backlog: Vec<Id>,
    /// For each partition, the number of its files that the target does not have.
    unavailable: BTreeMap<u8, u64>,
    /// The number of comparisons since the start, and the time of the last one.
    comparisons: usize,
    compared: Instant,
}

fn stored<T>(path: &Path, outcome: Result<T, FileError>) -> Result<T, BackupError> {
    outcome.map_err(|error| BackupError::io(path)(error.into()))
}

impl FileFollower {
    /// Opens the blob store in `data` with the node's own key, which is created if the store is new.
    pub fn open(data: &Path, key: &Path, reader: StateReader) -> Result<Self, BackupError> {
        let store = match Files::open_with_key_at(data, key) {
            Ok(store) => store,
            Err(error) => return refuse(error.to_string()),
        };
        Ok(Self {
            data: data.to_owned(),
            store,
            read: reader.applied().0,
            reader,
            waiting: BTreeMap::new(),
            partition: u8::MAX,
            backlog: Vec::new(),
            unavailable: BTreeMap::new(),
            comparisons: 0,
            compared: Instant::now(),
        })
    }

    pub fn turn(&mut self, folder: &Folder, identities: &Identities) -> Result<FilesState, BackupError> {
        self.read_journal()?;
        for (id, (_, since)) in self.waiting.clone() {
            let brought = self.bring(std::slice::from_ref(folder), &id, identities)?;
            if brought || since.elapsed() > WAIT_MAX {
                self.waiting.remove(&id);
                *self.unavailable.entry(id[0]).or_default() += u64::from(!brought);
            }
        }
        let (began, mut folders) = (Instant::now(), Vec::new());
        while began.elapsed() < BACKFILL_TIME {
            if let Some(id) = self.backlog.pop() {
                if folders.is_empty() {
                    // After a promotion, old files may be only in an earlier cluster's folder.
                    let target = Target::of(folder);
                    let others = target.clusters()?.into_iter().filter(|cluster| *cluster != folder.cluster);
                    folders =
                        [folder.cluster].into_iter().chain(others).map(|id| target.folder(id)).collect();
                }
                // A file that fails is counted, and the next comparison tries it again.
                let brought = self.bring(&folders, &id, identities);
                let may_be_recent = self.comparisons <= PARTITIONS && self.waiting.len() < RECENT_MAX;
                match brought {
                    Ok(true) => {}
                    Ok(false) if may_be_recent => self.waiting.extend([(id, (u64::MAX, Instant::now()))]),
                    _ => *self.unavailable.entry(id[0]).or_default() += 1,
                }
                brought?;
            } else if !self.is_compared() || self.compared.elapsed() >= COMPARE_PAUSE {
                self.compare_next()?;
            } else {
                break;
            }
        }
        let unavailable = self.unavailable.values().sum();
        Ok(FilesState {
            reached: self.waiting.values().fold(self.read, |reached, (index, _)| reached.min(index - 1)),
            missing: unavailable + (self.waiting.len() + self.backlog.len()) as u64,
            unavailable,
            busy: !self.backlog.is_empty() || !self.is_compared(),
        })
    }

    fn is_compared(&self) -> bool {
        self.comparisons >= PARTITIONS
    }

    fn read_journal(&mut self) -> Result<(), BackupError> {
        let view = self.reader.view();
        for _ in 0..PAGES_MAX {
            let rows = view.journal(self.read, ROWS)?;
            let Some(last) = rows.last() else { break };
            self.read = last.index;
            for row in rows {
                if let Some(id) = row.entity.as_ref().and_then(referenced::id_of)
                    && self.waiting.len() < WAITING_MAX
                {
                    self.waiting.entry(id).or_insert_with(|| (row.index, Instant::now()));
                }
            }
        }
        Ok(())
    }

    /// Compares the next partition of the blob store with the state: removes what is not needed, and notes what is
    /// missing.
    fn compare_next(&mut self) -> Result<(), BackupError> {
        let first = self.partition.wrapping_add(1);
        let mut needed = BTreeSet::from_iter(referenced::in_partition(&self.reader.view(), first)?.local);
        for name in names(&self.store.path(&[first; 32]).with_file_name(""))? {
            let mut id = [0; 32];
            if hex::decode_to_slice(&name, &mut id).is_ok() && !needed.remove(&id) {
                stored(&self.data, self.store.remove(&id))?;
            }
        }
        // The state may have gained files since the journal was read, and the target need not have them yet.
        self.read_journal()?;
        self.backlog = needed.into_iter().filter(|id| !self.waiting.contains_key(id)).collect();
        self.unavailable.insert(first, 0);
        (self.partition, self.comparisons, self.compared) = (first, self.comparisons + 1, Instant::now());
        Ok(())
    }

    /// Copies a file that the state needs on the disk, or removes one that it does not. Returns false if the target has
    /// no intact copy.
    fn bring(&self, folders: &[Folder], id: &Id, identities: &Identities) -> Result<bool, BackupError> {
        if !referenced::is_local(&self.reader.view(), id)? {
            return stored(&self.data, self.store.remove(id)).map(|_| true);
        }
        if self.store.has(id) {
            return Ok(true);
        }
        for folder in folders {
            for location in files::locations(folder, id)? {
                let copied = files::open(folder, &location, identities)
                    .and_then(|plain| stored(&location, self.store.put(Some(id), plain)));
                match copied {
                    Ok(_) => return Ok(true),
                    Err(BackupError::Io { path, source }) if crate::backup::medium::is_failure(&source) => {
                        return Err(BackupError::Io { path, source });
                    }
                    Err(error) => tracing::warn!(%error, "a file on the target is unusable"),
                }
            }
        }
        Ok(false)
    }
}
