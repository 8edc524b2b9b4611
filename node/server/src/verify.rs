//! `okno verify`: checks all the data of a stopped node without changing them.

use crate::{
    data::{DataDirectory, DataError},
    quarantine::{self, QuarantineRecord},
};
use okno_infra::{
    error_chain as chain_text,
    security_log::{self, VerifiedChain},
};
use okno_ops::backup::files::referenced;
use okno_storage::{
    chain_step,
    engine::Engine,
    error::StorageError,
    files::{self, Files, Key},
    identity::FIRST_GENERATION,
    log::LogStore,
    memory::MemoryEngine,
    rocks::{LogTail, RocksEngine, RocksOptions},
    state::{AppliedPosition, Genesis, StateStore, StateView},
};
use serde::Serialize;
use std::{path::Path, sync::Arc};

/// The number of journal rows read at a time, which limits memory use.
const JOURNAL_ROWS: usize = 1_000;

/// The warning about a damaged record in the write-ahead log. Recovery stops at that record, and cannot
/// distinguish a torn write from corruption.
const TORN_WARNING: &str = "the write-ahead log ends in a record that is incomplete or damaged, and nothing behind it is read: \
     after a power cut that is a write that was never acknowledged; otherwise it is rot, and up to 100 ms of \
     acknowledged writes may be missing here without any other trace";

/// The result of `okno verify`, which is printed as JSON.
#[derive(Debug, Serialize)]
pub struct Report {
    pub cluster: uuid::Uuid,
    pub node_id: u64,
    pub incarnation: uuid::Uuid,
    pub log_first: u64,
    pub log_last: u64,
    pub applied: u64,
    pub journal_rows: u64,
    /// The head of the hash chain at index `applied`, in hexadecimal.
    pub chain: String,
    /// The digest of all rows outside the Raft log, in hexadecimal. It is equal on members that have applied
    /// the same entries.
    pub digest: String,
    /// The number of events in the security log.
    pub security_events: u64,
    /// The result of checking the blob store. It is absent if the state refers to no files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub files: Option<FilesReport>,
    /// The errors found. It is empty if the data are valid.
    pub faults: Vec<String>,
    /// Warnings: findings that may be errors, or may result from a power cut or from archiving.
    pub doubts: Vec<String>,
}

/// The result of checking the files in the blob store that the state refers to.
#[derive(Debug, Default, Serialize)]
pub struct FilesReport {
    pub named: u64,
    /// The number of files missing from this disk. This is not an error, because a running node fetches them.
    pub lacking: u64,
    /// The number of files whose contents were read and match their ids. It is zero without the encryption
    /// key.
    pub read: u64,
}

/// The maximum number of damaged files that the report lists individually.
const FILES_LISTED_MAX: u64 = 20;

fn verify_files(
    directory: &Path,
    key: Option<&Path>,
    view: &StateView,
    faults: &mut Vec<String>,
) -> Result<Option<FilesReport>, StorageError> {
    let (mut report, mut store, mut damaged) = (FilesReport::default(), None, 0);
    referenced::for_each(view, |id| {
        report.named += 1;
        if !files::exists_in(directory, id) {
            report.lacking += 1;
        } else if let Some(key) = key
            && let Ok(store) =
                store.get_or_insert_with(|| Key::read(key).and_then(|key| Files::open(directory, key)))
        {
            match store.verify(id) {
                Ok(_) => report.read += 1,
                Err(error) => {
                    damaged += 1;
                    faults.extend(
                        (damaged <= FILES_LISTED_MAX).then(|| format!("file {}: {error}", hex::encode(id))),
                    );
                }
            }
        }
    })?;
    faults.extend(store.and_then(Result::err).map(|error| error.to_string()));
    faults.extend((damaged > FILES_LISTED_MAX).then(|| format!("{damaged} files are damaged in all")));
    Ok((report.named > 0).then_some(report))
}

/// Opens the database read-only, and checks the tail of its write-ahead log. Returns an empty engine if the
/// database was never opened.
fn open(data: &DataDirectory) -> Result<(Arc<dyn Engine>, LogTail), DataError> {
    let (path, created) = data.database()?;
    if !created {
        return Ok((Arc::new(MemoryEngine::new()), LogTail::Whole));
    }
    let options = RocksOptions::default();
    let engine = RocksEngine::open_read_only(&path, &options)?;
    Ok((Arc::new(engine), RocksEngine::log_tail(&path, &options)?))
}

/// Converts an error about invalid data into a message for the report. Any other error aborts the
/// verification.
fn fault(error: StorageError) -> Result<String, DataError> {
    match error {
        StorageError::Corrupt { .. } | StorageError::Newer { .. } | StorageError::LogLost { .. } => {
            Ok(error.to_string())
        }
        other => Err(other.into()),
    }
}

/// Verifies the identity, every Raft log entry, and the hash chains of the journal and the security log, and
/// computes the digest of all rows. Rotated security log files are also read from `security_archive`. If
/// `files_key` is given, the contents of the blob store are verified too.
pub fn verify(
    directory: &Path,
    security_archive: Option<&Path>,
    files_key: Option<&Path>,
) -> Result<Report, DataError> {
    let data = DataDirectory::open(directory)?;
    let record = data.identity.record().clone();
    let mut faults = Vec::new();
    if let Some(QuarantineRecord { reason, since, .. }) = quarantine::recorded(directory)
        .map_err(|source| DataError::Io { path: directory.join(quarantine::FILE), source })?
    {
        faults.push(format!("quarantined since {since}: {reason}"));
    }
    let (engine, log_tail) = open(&data)?;
    let log = LogStore::open(engine.clone())?;
    // Opening the log checked only its tail.
    if let Err(error) = log.verify() {
        faults.push(fault(error)?);
    }
    let last = log.last_index();
    let last_term = log.term(last)?.unwrap_or_default();
    if (last_term, last) < (record.synced_term, record.synced_index) {
        let lost = StorageError::LogLost {
            found_term: last_term,
            found_index: last,
            expected_term: record.synced_term,
            expected_index: record.synced_index,
        };
        faults.push(lost.to_string());
    }
    // The Raft configuration can be empty, because only a store that has applied nothing uses it.
    let genesis = Genesis { chain: record.genesis_chain(), conf_state: bytes::Bytes::new() };
    let state = StateStore::open(engine, genesis)?;
    let applied = state.position().clone();
    if applied.index > last {
        faults.push(format!("applied index {} is beyond the log's end {last}", applied.index));
    }
    let view = state.reader().view();
    // A member that joined a restored or recovered cluster does not know the initial hash (h₀) of its chain.
    let later = &record.later;
    let elsewhere = later.joined && later.generation > FIRST_GENERATION && later.genesis.is_none();
    let genesis = (!elsewhere).then(|| record.genesis_chain());
    let journal_rows = verify_journal(&view, genesis, &applied, &mut faults)?;
    match view.founding()? {
        Some((cluster, _)) if cluster != record.cluster => {
            faults.push(format!(
                "the database was founded by cluster {cluster}, identity says {}",
                record.cluster
            ));
        }
        Some(_) => {}
        None if applied.index > 1 => faults.push("there is no founding commit".into()),
        None => {}
    }
    let digest = match view.digest() {
        Ok(digest) => hex::encode(digest),
        Err(error) => {
            faults.push(fault(error)?);
            String::new()
        }
    };
    let files = match verify_files(directory, files_key, &view, &mut faults) {
        Ok(files) => files,
        Err(error) => {
            faults.push(fault(error)?);
            None
        }
    };
    let mut doubts = Vec::new();
    if let Some(FilesReport { lacking: lacking @ 1.., .. }) = files {
        doubts.push(format!(
            "{lacking} files that the data name are not here: the node fetches them from other members"
        ));
    }
    if let LogTail::Damaged(detail) = log_tail {
        doubts.push(format!("{TORN_WARNING} ({detail})"));
    }
    let security_events = match security_log::verify(directory, security_archive) {
        Ok(VerifiedChain { head, gaps: elsewhere }) => {
            doubts.extend(elsewhere.iter().map(|(from, to)| {
                format!(
                    "lines {from} to {to} of the security log are not here, and those behind them are whole: if they were \
                     taken to an archive, --security-archive DIR checks them too"
                )
            }));
            head.sequence
        }
        Err(error) => {
            faults.push(format!("security log: {}", chain_text(&error)));
            0
        }
    };
    Ok(Report {
        cluster: record.cluster,
        node_id: record.node_id,
        incarnation: record.incarnation,
        log_first: log.first_index(),
        log_last: last,
        applied: applied.index,
        journal_rows,
        chain: hex::encode(applied.chain),
        digest,
        security_events,
        files,
        faults,
        doubts,
    })
}

/// Verifies the journal's hash chain up to the applied index, and returns the last valid index. Stops at the
/// first error, which explains all later ones. Without `genesis`, the first row's hash is trusted.
fn verify_journal(
    view: &StateView,
    genesis: Option<[u8; 32]>,
    applied: &AppliedPosition,
    faults: &mut Vec<String>,
) -> Result<u64, DataError> {
    let (mut chain, mut at) = (genesis.unwrap_or_default(), 0);
    loop {
        let rows = match view.journal(at, JOURNAL_ROWS) {
            Ok(rows) => rows,
            Err(error) => {
                faults.push(format!("the journal behind {at}: {}", fault(error)?));
                return Ok(at);
            }
        };
        for row in &rows {
            if row.index != at + 1 {
                faults.push(format!("the journal goes from {at} to {}", row.index));
                return Ok(at);
            }
            let computed =
                chain_step(&chain, row.index, row.term, row.outcome_code, &row.events_hash(), &row.rest);
            if computed != row.chain && !(at == 0 && genesis.is_none()) {
                faults.push(format!("the hash chain breaks at {}", row.index));
                return Ok(at);
            }
            (chain, at) = (row.chain, row.index);
        }
        if rows.is_empty() || at >= applied.index {
            break;
        }
    }
    if (at, chain) != (applied.index, applied.chain) {
        faults.push(format!("the journal ends at {at}, but {} was applied", applied.index));
    }
    Ok(at)
}
