//! Removes what remains of erased records from the journal and from this node's disk (ADR 0024).

use crate::{blobs::sweep_now, failure::Failure, node_backend::NodeBackend};
use okno_domain::entity::RefusalClass;
use okno_runtime::SystemResult;
use okno_storage::error::StorageError;
use std::{
    fs, io,
    os::unix::fs::MetadataExt,
    path::Path,
    sync::Arc,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a purge waits for entities to act on erasures. While retention terms are applied, some always have to.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a purge waits for the other members and the archiver to stop needing the log.
const LOG_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a purge waits for this node's running backup.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(1_800);
/// The directories in which a backup keeps the database's files of its moment, with or without an extension.
const CHECKPOINTS: [&str; 2] = ["checkpoint", "checkpoint-bucket"];
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const RECOVERY_COPY_KEPT: Duration = Duration::from_secs(24 * 3_600);

/// Returns the refusal of a purge that leaves erased data. A client must not retry it at once, because its
/// cause takes time to pass.
pub(crate) fn unfinished(russian: &str, english: &str) -> Failure {
    Failure::refused(
        RefusalClass::FailedPrecondition,
        "PURGE_UNFINISHED",
        &format!("Очистка не закончена: {russian}"),
        &format!("the purge is not finished: {english}"),
    )
}

fn disk_failed(error: &(dyn std::error::Error + 'static)) -> Failure {
    let cause = okno_infra::error_chain(error);
    unfinished(&format!("ошибка диска ({cause})"), &format!("the disk failed ({cause})"))
}

fn no_leader(cause: impl std::fmt::Display) -> Failure {
    Failure::not_applied("NO_LEADER", Duration::from_secs(1), cause.to_string())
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
                self.cluster.wait_applied(index, deadline).await.map_err(no_leader)?;
                Ok(true)
            }
            SystemResult::Refused(refusal) => Err(Failure::Refused(refusal)),
            SystemResult::NotApplied { reason, .. } | SystemResult::Unknown { reason } => {
                Err(no_leader(reason))
            }
        }
    }

    /// Removes the remains of every record that was erased before the call from this node's data directory. It
    /// rewrites much of the database, so it can take hours. It does nothing if no record was ever erased.
    /// The database that a forced recovery set aside stays for a day, so that the recovery can be undone.
    pub async fn purge(self: &Arc<Self>) -> Result<(), Failure> {
        self.purge_keeping(RECOVERY_COPY_KEPT).await
    }

    /// Purges like [`Self::purge`], but keeps only those set-aside databases that are younger than `kept`.
    pub(crate) async fn purge_keeping(self: &Arc<Self>, kept: Duration) -> Result<(), Failure> {
        let caught_up = self.cluster.read_index(Instant::now() + CALL_TIMEOUT).await;
        caught_up.map_err(no_leader)?;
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
        // The compaction is the dear step, so everything that can refuse comes before it.
        self.truncate_log().await?;
        self.wait_for_backup().await?;
        let (cluster, data_dir, started) =
            (self.cluster.clone(), self.files.data_dir().to_owned(), self.started_at);
        let remove = move || {
            remove_copies(&data_dir, kept, started)
                .map_err(|source| StorageError::Io { path: data_dir, source })?;
            cluster.discard_incoming_snapshot()
        };
        if !on_own_thread(remove).await? {
            return Err(unfinished(
                "узел получает снимок базы, в котором могут быть уничтоженные данные; повторите после него",
                "the node is receiving a snapshot, which may hold erased data; try again after it",
            ));
        }
        if sweep_now(self).await? > 0 {
            return Err(unfinished(
                "уничтоженный файл недавно получен снова и может быть нужен идущей загрузке; повторите через час",
                "an erased file has lately arrived again, and a running upload may need it; try again in an hour",
            ));
        }
        let reader = self.cluster.state();
        on_own_thread(move || reader.purge()).await?;
        // A backup may have begun meanwhile.
        self.wait_for_backup().await?;
        tracing::info!(took = ?began.elapsed(), "the remains of erased records were purged");
        Ok(())
    }

    /// Waits until no backup of this node holds the database's old files.
    async fn wait_for_backup(&self) -> Result<(), Failure> {
        let began = Instant::now();
        while is_backing_up(self.files.data_dir(), self.started_at) {
            if began.elapsed() > BACKUP_TIMEOUT {
                return Err(unfinished(
                    "идёт резервное копирование, и оно удерживает прежние файлы базы; повторите после него",
                    "a running backup holds the database's old files; try again after it",
                ));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Truncates the log through the applied index. Fails if somebody needs it for too long.
    async fn truncate_log(&self) -> Result<(), Failure> {
        let (index, began) = (self.query.applied().0, Instant::now());
        let mut until = began + LOG_TIMEOUT;
        while !self.cluster.purge_log(index) {
            // The archive of a new or restored cluster begins only when its first backup ends.
            if began.elapsed() < BACKUP_TIMEOUT && is_backing_up(self.files.data_dir(), self.started_at) {
                until = Instant::now() + LOG_TIMEOUT;
            }
            if Instant::now() > until {
                // Index 0 withdraws the request.
                self.cluster.purge_log(0);
                return Err(if self.cluster.archived() < index {
                    unfinished(
                        "журнал ещё не записан в архив: первая резервная копия не готова или архив отстаёт",
                        "the log is not archived yet: the first backup is not complete, or the archive is behind",
                    )
                } else {
                    unfinished(
                        "журнал нужен отстающему или недоступному узлу",
                        "a member that is behind or down still needs the log",
                    )
                });
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }
}

/// Runs work on the disk. A task of the runtime would keep a stopping node alive until a compaction ends.
async fn on_own_thread<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StorageError> + Send + 'static,
) -> Result<T, Failure> {
    let (sender, done) = tokio::sync::oneshot::channel();
    let thread = std::thread::Builder::new().name("purge".to_owned());
    thread.spawn(move || drop(sender.send(work()))).map_err(|error| disk_failed(&error))?;
    done.await.map_err(|error| disk_failed(&error))?.map_err(|error| disk_failed(&error))
}

/// Returns true if the process that `started` has a backup's checkpoint in the data directory.
fn is_backing_up(data_dir: &Path, started: SystemTime) -> bool {
    let made = |name: &&str| fs::metadata(data_dir.join(name)).and_then(|found| found.modified()).ok();
    CHECKPOINTS.iter().filter_map(made).any(|made| made >= started)
}

/// Removes the databases that a forced recovery set aside and the
/// checkpoint of a backup that was interrupted before this process `started`.
fn remove_copies(data_dir: &Path, kept: Duration, started: SystemTime) -> io::Result<()> {
    for entry in fs::read_dir(data_dir)? {
        let (name, path) = entry.map(|entry| (entry.file_name(), entry.path()))?;
        let remove = if CHECKPOINTS.iter().any(|own| path.file_stem().is_some_and(|stem| stem == *own)) {
            // A running backup may remove its checkpoint at any moment.
            fs::metadata(&path).and_then(|found| found.modified()).is_ok_and(|made| made < started)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_backup_is_waited_for_and_an_interrupted_ones_checkpoint_is_removed() {
        let minute = Duration::from_secs(60);
        let (earlier, later) = (SystemTime::now() - minute, SystemTime::now() + minute);
        for name in okno_ops::backup::take::CHECKPOINTS {
            let data = tempfile::tempdir().unwrap();
            let paths =
                [name.to_owned(), format!("{name}.tmp"), "db".to_owned()].map(|one| data.path().join(one));
            assert!(!is_backing_up(data.path(), earlier));
            paths.iter().try_for_each(fs::create_dir).unwrap();
            for (started, is_running) in [(earlier, true), (later, false)] {
                assert_eq!(is_backing_up(data.path(), started), is_running);
                remove_copies(data.path(), Duration::ZERO, started).unwrap();
                assert_eq!(paths.each_ref().map(|path| path.exists()), [is_running, is_running, true]);
            }
        }
    }
}
