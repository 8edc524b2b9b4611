//! Removes what remains of erased records from the journal and from this node's disk (ADR 0024).

use crate::{failure::Failure, features::files::store::sweep_now, node_backend::NodeBackend};
use okno_runtime::SystemResult;
use okno_storage::error::StorageError;
use std::{
    fs, io,
    os::unix::fs::MetadataExt,
    path::Path,
    sync::Arc,
    time::{Duration, Instant, UNIX_EPOCH},
};

const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a purge waits for entities to act on erasures. While retention terms are applied, some always have to.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a purge waits for the other members and the archiver to stop needing the log.
const LOG_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The age at which the files of an incoming snapshot count as abandoned.
const ABANDONED_AFTER: Duration = Duration::from_secs(3_600);
const RECOVERY_COPY_KEPT: Duration = Duration::from_secs(24 * 3_600);

fn unfinished(detail: impl Into<String>) -> Failure {
    Failure::not_applied("PURGE_UNFINISHED", Duration::from_secs(10), detail)
}

impl NodeBackend {
    /// Commits the next redaction of the journal; see `Snapshot::next_redaction`. Returns false if none is needed.
    pub async fn redact_step(&self, through: u64) -> Result<bool, Failure> {
        let Some(op) = self.blocking_read(|| self.query.snapshot()?.next_redaction(through))? else {
            return Ok(false);
        };
        let deadline = Instant::now() + CALL_TIMEOUT;
        match self.internal_system(op, deadline).await {
            SystemResult::Done { index } => {
                self.cluster
                    .wait_applied(index, deadline)
                    .await
                    .map_err(|error| unfinished(error.to_string()))?;
                Ok(true)
            }
            SystemResult::Refused(refusal) => Err(Failure::Refused(refusal)),
            SystemResult::NotApplied { reason, .. } | SystemResult::Unknown { reason } => {
                Err(unfinished(format!("the journal is not redacted yet: {reason}")))
            }
        }
    }

    /// Removes the remains of every record that was erased before the call from this node's data directory. It
    /// rewrites the whole database, so it can take hours. It does nothing if no record was ever erased.
    /// The database that a forced recovery set aside stays for a day, so that the recovery can be undone.
    pub async fn purge(self: &Arc<Self>) -> Result<(), Failure> {
        self.purge_keeping(RECOVERY_COPY_KEPT).await
    }

    /// Purges like [`Self::purge`], but keeps only those set-aside databases that are younger than `kept`.
    pub(crate) async fn purge_keeping(self: &Arc<Self>, kept: Duration) -> Result<(), Failure> {
        let caught_up = self.cluster.read_index(Instant::now() + CALL_TIMEOUT).await;
        caught_up.map_err(|error| unfinished(error.to_string()))?;
        let Some(last) = self.blocking_read(|| self.query.snapshot()?.last_erasure())? else { return Ok(()) };
        let began = Instant::now();
        while began.elapsed() < SETTLE_TIMEOUT
            && self.blocking_read(|| self.query.snapshot()?.is_erasing())?
        {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let through = self.query.applied().0;
        while self.redact_step(through).await? {
            let progress = self.blocking_read(|| self.query.snapshot()?.redaction_progress())?;
            if progress.records >= last && progress.shared >= through {
                break;
            }
        }
        let truncated = self.truncate_log().await;
        let (sender, purged) = tokio::sync::oneshot::channel();
        let (reader, data_dir) = (self.cluster.state(), self.files.data_dir().to_owned());
        // A task of the runtime would keep a stopping node alive until the compaction ends.
        let work = move || {
            let copies =
                remove_copies(&data_dir, kept).map_err(|source| StorageError::Io { path: data_dir, source });
            drop(sender.send(reader.purge().and(copies)));
        };
        std::thread::Builder::new()
            .name("purge".to_owned())
            .spawn(work)
            .map_err(|error| unfinished(error.to_string()))?;
        let purged = purged.await.map_err(|error| unfinished(error.to_string()))?;
        purged.map_err(|error| unfinished(okno_infra::error_chain(&error)))?;
        sweep_now(self).await?;
        if !truncated {
            return Err(unfinished(
                "the log still holds erased data, because a member or the log archive is behind",
            ));
        }
        tracing::info!(took = ?began.elapsed(), "the remains of erased records were purged");
        Ok(())
    }

    /// Truncates the log through the applied index. Returns false if somebody needs it for too long.
    async fn truncate_log(&self) -> bool {
        let (index, began) = (self.query.applied().0, Instant::now());
        while !self.cluster.purge_log(index) {
            if began.elapsed() > LOG_TIMEOUT {
                // Index 0 withdraws the request.
                self.cluster.purge_log(0);
                return false;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        true
    }
}

/// Removes the databases that a forced recovery set aside, and the files of an abandoned snapshot transfer.
fn remove_copies(data_dir: &Path, kept: Duration) -> io::Result<()> {
    let is_old = |entry: fs::DirEntry| -> io::Result<bool> {
        Ok(entry.metadata()?.modified()?.elapsed().is_ok_and(|age| age > ABANDONED_AFTER))
    };
    for entry in fs::read_dir(data_dir)? {
        let (name, path) = entry.map(|entry| (entry.file_name(), entry.path()))?;
        let remove = if name == "incoming" {
            let mut files = fs::read_dir(&path)?.peekable();
            files.peek().is_some() && files.all(|file| file.and_then(is_old).unwrap_or(false))
        } else {
            name.to_string_lossy().starts_with("before-recovery-") && {
                // A rename sets only the status change time.
                let moved = UNIX_EPOCH + Duration::from_secs(fs::metadata(&path)?.ctime().unsigned_abs());
                moved.elapsed().unwrap_or_default() >= kept
            }
        };
        if remove {
            tracing::info!(path = %path.display(), "an old copy of the database is removed");
            fs::remove_dir_all(path)?;
        }
    }
    Ok(())
}
