//! Full verification of a backup: reads and decrypts every byte, opens the database, and recomputes the hash
//! chain and the digest of all rows.

use super::{
    BackupError, Observer, Phase, archive,
    crypt::Identities,
    damage,
    files::{self, verify::VerifiedFiles},
    manifest::Manifest,
    medium::Temporary,
    objects::{BUFFER_BYTES, Progress, StoredForms, fetch},
    route::Route,
    target::Folder,
    throttle::Throttle,
};
use bytes::Bytes;
use okno_settings::ByteSize;
use okno_storage::{
    chain_step,
    commit::MemberRecord,
    error::StorageError,
    rocks::{RocksEngine, RocksOptions, StorageSection},
    state::{AppliedPosition, Genesis, StateReader, StateStore, StateView},
};
use std::{
    fs,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    time::Duration,
};
use uuid::Uuid;

/// The number of journal rows read at a time.
const ROWS: usize = 2_000;
/// The interval at which a running digest asks whether it is cancelled.
const CANCELLED_WITHIN: Duration = Duration::from_secs(1);

/// Returns RocksDB options with small caches. A snapshot is read only once, so large caches would just take
/// memory from a node on the same host.
pub fn low_memory_options() -> RocksOptions {
    RocksOptions {
        section: StorageSection {
            block_cache: ByteSize::mib(8),
            write_buffers: ByteSize::mib(64),
            background_jobs: 1,
        },
        max_total_wal_bytes: 64 << 20,
        max_open_files: 256,
    }
}

/// Returns a placeholder genesis for opening a snapshot. It would be used only if nothing was ever applied,
/// and such a snapshot is refused.
pub fn no_genesis() -> Genesis {
    Genesis { chain: [0; 32], conf_state: Bytes::new() }
}

/// A database snapshot opened read-only, with its applied position, feature level and founding record.
pub struct DbSnapshot {
    reader: StateReader,
    pub mark: AppliedPosition,
    pub level: u32,
    pub founding: (Uuid, Vec<MemberRecord>),
}

impl DbSnapshot {
    pub fn open(path: &Path) -> Result<Self, BackupError> {
        let engine = RocksEngine::open_read_only(path, &low_memory_options())?;
        let state = StateStore::open(Arc::new(engine), no_genesis())?;
        let view = state.reader().view();
        let founding = view.founding()?.ok_or_else(|| BackupError::Unfit {
            english: "the cluster has not begun yet: there is nothing to back up".into(),
            russian: "кластер ещё не начал работу, копировать нечего".into(),
        })?;
        Ok(Self { mark: view.position()?, level: view.level()?, founding, reader: state.reader() })
    }

    pub fn view(&self) -> StateView {
        self.reader.view()
    }

    /// Computes the digest of all rows, at the rate that `progress` allows.
    pub fn digest(&self, mut progress: Progress<'_>) -> Result<[u8; 32], BackupError> {
        let mut piece = 0;
        self.reader.view().digest_with(&mut |bytes| {
            piece += bytes;
            if piece >= BUFFER_BYTES {
                progress.observer.step("rows")?;
                progress.advance(std::mem::take(&mut piece));
            }
            Ok(())
        })
    }

    /// Recomputes the hash chain over all journal rows, from `genesis` up to the applied index, and compares
    /// it at every row. It reads at the rate that `progress` allows.
    pub fn check_chain_at(&self, genesis: [u8; 32], mut progress: Progress<'_>) -> Result<(), BackupError> {
        check_chain(&self.view(), genesis, progress.observer, &mut |bytes| progress.throttle.consume(bytes))
    }
}

/// Reads and verifies the files of a backup's database, and writes them to the directory `into`, which it creates.
pub fn assemble(
    folder: &Folder,
    manifest: &Manifest,
    identities: &Identities,
    into: &Path,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    fs::create_dir_all(into).map_err(BackupError::io(into))?;
    let mut progress = Progress {
        observer,
        throttle: Throttle::new(0),
        phase: Phase::Read,
        done: 0,
        total: manifest.database.iter().map(|file| file.size).sum(),
    };
    let sealed = manifest.encrypted().then_some(identities);
    let stored = StoredForms::on(folder)?;
    for file in &manifest.database {
        let path = into.join(&file.name);
        fetch(folder, sealed, &manifest.recipients_name, file, &stored, Some(&path), &mut progress)?;
        // A restore needs the file to be durable. The sync costs a verification little time.
        fs::File::open(&path).and_then(|file| file.sync_all()).map_err(BackupError::io(&path))?;
    }
    Ok(())
}

/// Reads and verifies the other files of a backup: its software and its audit trail.
pub(super) fn check_software(
    folder: &Folder,
    manifest: &Manifest,
    identities: &Identities,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    let total = manifest.software.iter().map(|file| file.size).sum();
    let mut progress = Progress { observer, throttle: Throttle::new(0), phase: Phase::Read, done: 0, total };
    let (sealed, stored) = (manifest.encrypted().then_some(identities), StoredForms::on(folder)?);
    for file in &manifest.software {
        fetch(folder, sealed, &manifest.recipients_name, file, &stored, None, &mut progress)?;
    }
    Ok(())
}

/// Opens a snapshot and checks it against the manifest: its cluster, position, feature level, digest and hash
/// chain. Returns the digest.
pub fn check_against_manifest(
    path: &Path,
    manifest: &Manifest,
    observer: &dyn Observer,
) -> Result<[u8; 32], BackupError> {
    let checked = open_checked(path, manifest).and_then(|(snapshot, genesis)| {
        observer.step("digest")?;
        check_rows(&snapshot.view(), genesis, observer)
    });
    let digest = checked.map_err(|error| match error {
        BackupError::Storage(corrupt @ StorageError::Corrupt { .. }) => {
            BackupError::damaged(format!("backup {}", manifest.id), corrupt.to_string())
        }
        other => other,
    })?;
    if !manifest.digest.is_empty() && hex::encode(digest) != manifest.digest {
        let detail =
            format!("digest of the data is {}, the manifest says {}", hex::encode(digest), manifest.digest);
        return Err(BackupError::damaged(format!("backup {}", manifest.id), detail));
    }
    Ok(digest)
}

/// Reads every row, which checks its block, and follows the hash chain from `genesis`. Returns the digest.
pub fn check_rows(
    view: &StateView,
    genesis: [u8; 32],
    observer: &dyn Observer,
) -> Result<[u8; 32], BackupError> {
    digest_beside(view, observer, || check_chain(view, genesis, observer, &mut drop))
}

fn check_chain(
    view: &StateView,
    genesis: [u8; 32],
    observer: &dyn Observer,
    count: &mut dyn FnMut(usize),
) -> Result<(), BackupError> {
    let (end, _) = view.applied()?;
    let damaged = |detail: String| BackupError::damaged("journal", detail);
    let (mut at, mut chain) = (0, genesis);
    loop {
        observer.step("chain")?;
        observer.progress(Phase::Chain, at, end);
        let rows = view.journal(at, ROWS)?;
        if rows.is_empty() {
            break;
        }
        for row in rows {
            count(row.events.iter().map(|event| event.body.len()).sum());
            if row.index != at + 1 {
                return Err(damaged(format!("rows between {at} and {} are missing", row.index)));
            }
            let next =
                chain_step(&chain, row.index, row.term, row.outcome_code, &row.events_hash(), &row.rest);
            if next != row.chain {
                return Err(damaged(format!("the hash chain breaks at entry {}", row.index)));
            }
            (at, chain) = (row.index, next);
        }
    }
    if (at, chain) != (end, view.position()?.chain) {
        return Err(damaged(format!("the hash chain ends at {at}, the data stand at {}", end)));
    }
    Ok(())
}

/// Opens an assembled database that stands where its manifest says, and returns the start of its hash chain too.
pub(super) fn open_checked(path: &Path, manifest: &Manifest) -> Result<(DbSnapshot, [u8; 32]), BackupError> {
    let snapshot = DbSnapshot::open(path)?;
    let location = format!("backup {}", manifest.id);
    let check = |what: &str, found: String, expected: String| {
        if found == expected {
            Ok(())
        } else {
            Err(BackupError::damaged(
                &location,
                format!("{what} of the data is {found}, the manifest says {expected}"),
            ))
        }
    };
    check("cluster", snapshot.founding.0.to_string(), manifest.cluster.to_string())?;
    check("index", snapshot.mark.index.to_string(), manifest.index.to_string())?;
    check("term", snapshot.mark.term.to_string(), manifest.term.to_string())?;
    check("chain", hex::encode(snapshot.mark.chain), manifest.chain.clone())?;
    check("level", snapshot.level.to_string(), manifest.level.to_string())?;
    Ok((snapshot, manifest.chain_start()?))
}

/// Computes the digest of all rows on other threads, while this one does `work`. Only this thread calls the observer.
pub(super) fn digest_beside(
    view: &StateView,
    observer: &dyn Observer,
    work: impl FnOnce() -> Result<(), BackupError>,
) -> Result<[u8; 32], BackupError> {
    let (abandoned, (sender, result)) = (AtomicBool::new(false), mpsc::channel());
    let go_on = |_| if abandoned.load(Ordering::Relaxed) { Err(BackupError::Stopped) } else { Ok(()) };
    std::thread::scope(|scope| {
        scope.spawn(move || sender.send(view.parallel_digest(&go_on)));
        let digest = work().and_then(|()| {
            observer.progress(Phase::Digest, 0, 0);
            loop {
                match result.recv_timeout(CANCELLED_WITHIN) {
                    Ok(digest) => return digest,
                    Err(mpsc::RecvTimeoutError::Timeout) => observer.step("rows")?,
                    // The scope passes the panic on.
                    Err(mpsc::RecvTimeoutError::Disconnected) => return Err(BackupError::Stopped),
                }
            }
        });
        abandoned.store(true, Ordering::Relaxed);
        digest
    })
}

/// The result of a successful verification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verified {
    pub id: String,
    pub files: usize,
    pub bytes: u64,
    pub index: u64,
    /// The last index that the archive reaches from this backup without a gap; the backup's own index if
    /// nothing is archived.
    pub archived_to: u64,
    /// The result for the files stored outside the log, both those of the backup and those added later.
    pub blobs: VerifiedFiles,
}

/// Verifies a backup and the log archived after it. The database is assembled in a temporary directory under
/// `scratch`, which is removed afterwards. For the newest backup, the archive is replayed, so that the state at its end says
/// which scans must exist.
pub fn verify(
    folder: &Folder,
    id: &str,
    identities: &Identities,
    scratch: &Path,
    observer: &dyn Observer,
) -> Result<Verified, BackupError> {
    let lock = folder.lock_shared()?;
    let (observer, manifest) = (&lock.renewing(observer), Manifest::load(folder, id)?);
    let work = Temporary(scratch.join(format!("okno-verify-{}", std::process::id())));
    let (snapshot, replayed) = (work.0.join("backup"), work.0.join("replayed"));
    super::target::remove(&work.0)?;
    let read = assemble(folder, &manifest, identities, &snapshot, observer).and_then(|()| {
        check_software(folder, &manifest, identities, observer)?;
        check_against_manifest(&snapshot, &manifest, observer)
    });
    damage::note(folder, id, &read);
    read?;
    if let Some(gap) = super::ledger::gap(folder, &manifest, manifest.index, 0)? {
        return Err(BackupError::damaged("the erasure ledger", gap));
    }
    let (archived_to, end) = if folder.backup_ids()?.last() == Some(&manifest.id) {
        RocksEngine::open(&snapshot, &low_memory_options())?.checkpoint(&replayed)?;
        let (index, fault) =
            Route::from_backup(folder, manifest.clone()).replay_to_end(&replayed, identities, observer)?;
        fault.map_or(Ok(()), Err)?;
        (index, Some(DbSnapshot::open(&replayed)?.view()))
    } else {
        (archive::check(folder, &manifest, identities, observer)?, None)
    };
    let (backup, mut progress) =
        (DbSnapshot::open(&snapshot)?.view(), Progress::new(observer, 0, Phase::Blobs));
    let blobs =
        files::verify::read_all(folder, (&manifest, &backup), end.as_ref(), identities, &mut progress)?;
    drop((backup, end));
    super::target::remove(&work.0)?;
    Ok(Verified {
        id: manifest.id.clone(),
        files: manifest.files().count(),
        bytes: manifest.bytes(),
        index: manifest.index,
        archived_to,
        blobs,
    })
}
