//! Remembers the log index up to which this node has every file, so that a start reads only the journal's tail.

use crate::node_backend::NodeBackend;
use okno_domain::file::FileId;
use okno_storage::{
    commit::EntityKey,
    error::StorageError,
    files::{FOLDER, Files, Id},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

const SAVE_EVERY: Duration = Duration::from_secs(10);
/// The number of files up to which reading all of them costs no more than the sample.
const FEW_FILES: u64 = 256;
const PAGE: usize = 1_024;
/// The number of absent newer files from which the full comparison fetches them.
const NEWER_MAX: usize = 4_096;

#[derive(Serialize, Deserialize)]
struct Watermark {
    index: u64,
    /// The hash chain at that index, which another history does not share.
    chain: Option<[u8; 32]>,
    /// The number of files and their total size at the last full comparison.
    known: (u64, u64),
}

/// The totals of [`Watermark::known`], and the absent newer files with the log indexes that name them.
type Checked = ((u64, u64), BTreeMap<Id, u64>);

fn path(backend: &NodeBackend) -> PathBuf {
    backend.files.data_dir.join(FOLDER).join("complete")
}

/// Saves the watermark, or removes it while a file is lost or damaged. Losing it only causes a full comparison.
pub(super) async fn run(backend: &Arc<NodeBackend>) {
    loop {
        backend.alarms.sleep(okno_infra::alarms::Duty::new("file watermark"), SAVE_EVERY).await;
        let (counts, own) = (backend.files.missing.counts(), backend.clone());
        let save = move || {
            let index = counts.complete_up_to;
            if index == 0 || counts.lost > 0 || counts.files <= FEW_FILES {
                return std::fs::remove_file(path(&own));
            }
            let chain = own.cluster.state().view().chain_at(index).ok().flatten();
            std::fs::write(
                path(&own),
                serde_json::to_vec(&Watermark { index, chain, known: (counts.files, counts.bytes) })?,
            )
        };
        drop(backend.files.blocking(save).await);
    }
}

/// Checks the files after the watermark, and one earlier file of each folder. Returns `None` if only a full comparison can tell.
pub(super) async fn check(backend: &Arc<NodeBackend>) -> Option<Checked> {
    let own = backend.clone();
    backend.files.with_store(move |files| Ok(read(&own, files))).await.ok()?.ok()?
}

fn read(backend: &NodeBackend, files: &Files) -> Result<Option<Checked>, StorageError> {
    let (state, view) = (backend.query.snapshot()?, backend.cluster.state().view());
    let saved = std::fs::read(path(backend)).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let Some(Watermark { mut index, chain, known }) = saved else { return Ok(None) };
    if chain.is_none() || chain != view.chain_at(index)? {
        return Ok(None);
    }
    let mut newer = BTreeMap::new();
    while let rows = view.journal(index, PAGE)?
        && let Some(last) = rows.last()
    {
        for row in &rows {
            let file =
                row.entity.as_ref().filter(|entity| entity.kind() == okno_domain::entity::Kind::File.name());
            if let Some(FileId(id)) =
                file.and_then(|entity| FileId::parse(entity.id())).filter(|id| !files.has(&id.0))
            {
                newer.entry(id).or_insert(row.index);
            }
        }
        if newer.len() > NEWER_MAX {
            return Ok(None);
        }
        index = last.index;
    }
    for folder in 0..=u8::MAX {
        let start = EntityKey::parse(&format!("file/{folder:02x}")).ok();
        for (id, _) in state.files_by_id(start.as_ref(), 1)?.0 {
            if !(files.has(&id.0)
                || newer.contains_key(&id.0)
                || backend.files.cold.is_set() && state.cold_file(id)?.is_some())
            {
                return Ok(None);
            }
        }
    }
    Ok(Some((known, newer)))
}
