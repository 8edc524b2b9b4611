//! The handlers of `okno.v1.BackupService`, which create and list backups and restore files through a running
//! node (R-R6).

pub mod restored_files;

use self::restored_files::FileRestorer;
use crate::tasks::backups::Backups;
use futures::Stream;
use okno_api::{
    call::NodeCall,
    failure::{Failure, Language, Result},
    rpc::Routes,
    wire::timestamp,
};
use okno_domain::entity::RefusalClass;
use okno_ops::backup::{
    BackupError, Observer, Phase, coverage::Live, manifest::Manifest, retention::BackupState,
};
use okno_proto::v1::{self, create_backup_response::Update};
use parking_lot::Mutex;
use std::{
    io::ErrorKind,
    pin::Pin,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::Status;

/// The maximum number of progress updates queued for the caller. A slow caller misses some.
const QUEUE_MAX: usize = 16;
/// The problem reported for a backup in which the last scrub found damaged files.
const DAMAGED: &str = "DAMAGED: files do not match their SHA-256; the next backup writes what it shares anew";
/// The minimum interval between two progress updates of the same phase.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);

fn message(manifest: &Manifest, state: BackupState) -> v1::Backup {
    v1::Backup {
        id: manifest.id.clone(),
        cluster: manifest.cluster.to_string(),
        generation: manifest.generation,
        node_id: manifest.node,
        created: timestamp(manifest.created_ms),
        index: manifest.index,
        term: manifest.term,
        cluster_time: timestamp(manifest.time_ms),
        chain: manifest.chain.clone(),
        digest: manifest.digest.clone(),
        bytes: manifest.bytes(),
        new_bytes: manifest.new_bytes,
        files: u32::try_from(manifest.files().count()).unwrap_or(u32::MAX),
        encrypted: manifest.encrypted(),
        complete: state == BackupState::Complete,
        problem: if state == BackupState::Damaged { DAMAGED.to_owned() } else { String::new() },
        seconds: manifest.seconds,
        target: String::new(),
    }
}

/// Describes an error in Russian. The technical cause exists only in English, so the text says how to get it.
fn in_russian(error: &BackupError) -> String {
    let summary = match error {
        BackupError::Unfit { russian, .. } => return russian.clone(),
        BackupError::Stopped => return "сервер останавливается".to_owned(),
        BackupError::Busy { .. } => "хранилище копий занято другой операцией".to_owned(),
        BackupError::Io { path, source } => {
            let cause = match source.kind() {
                ErrorKind::StorageFull | ErrorKind::QuotaExceeded => "нет места",
                ErrorKind::PermissionDenied => "нет прав доступа",
                ErrorKind::ReadOnlyFilesystem => "носитель доступен только для чтения",
                ErrorKind::NotFound => "нет такого файла или каталога",
                _ => "не удалось прочитать или записать",
            };
            format!("{}: {cause}", path.display())
        }
        BackupError::Damaged { place, .. } => format!("{place}: данные повреждены"),
        BackupError::Newer { place, .. } => format!("{place}: формат новее, чем знает эта программа"),
        _ => "операция с резервными копиями не удалась".to_owned(),
    };
    format!("{summary} (подробности на английском: --lang en)")
}

fn failure(error: &BackupError, language: Language) -> Failure {
    let (russian, english) = (in_russian(error), error.to_string());
    let not_applied =
        |reason| Failure::not_applied(reason, Duration::from_secs(5), language.t(&russian, &english));
    match error {
        BackupError::Busy { .. } => not_applied("BACKUP_BUSY"),
        BackupError::Stopped => not_applied("NODE_CLOSED"),
        BackupError::Refused(_) | BackupError::Unfit { .. } => {
            Failure::refused(RefusalClass::FailedPrecondition, "BACKUP_REFUSED", &russian, &english)
        }
        BackupError::Io { .. }
        | BackupError::Damaged { .. }
        | BackupError::Newer { .. }
        | BackupError::Storage(_) => not_applied("BACKUP_FAILED"),
    }
}

/// Streams a backup's progress to the caller, at most once per [`PROGRESS_INTERVAL`] within a phase.
struct ProgressSender {
    served_by: u64,
    sender: mpsc::Sender<Result<v1::CreateBackupResponse, Status>>,
    latest: Mutex<Option<(Phase, Instant)>>,
}

impl Observer for ProgressSender {
    fn progress(&self, phase: Phase, done: u64, total: u64) {
        let mut latest = self.latest.lock();
        if latest.is_some_and(|(before, at)| before == phase && at.elapsed() < PROGRESS_INTERVAL) {
            return;
        }
        *latest = Some((phase, Instant::now()));
        let progress = v1::BackupProgress { phase: phase.name().to_owned(), done, total };
        let response =
            v1::CreateBackupResponse { served_by: self.served_by, update: Some(Update::Progress(progress)) };
        // Sending fails if the queue is full or the caller is gone. The next update supersedes this one.
        let _ = self.sender.try_send(Ok(response));
    }
}

/// Registers the handlers of `okno.v1.BackupService`.
pub fn routes(
    routes: &mut Routes,
    backups: Option<Arc<Backups>>,
    may_back_up: CancellationToken,
    message_bytes_max: usize,
) {
    routes.online().with((backups.clone(), may_back_up)).stream(create_backup);
    routes.online().with(backups).unary(list_backups);
    routes
        .online()
        .with(Arc::new(FileRestorer::new(message_bytes_max)))
        .unary(list_missing_files)
        .unary(return_file);
}

async fn create_backup(
    call: NodeCall,
    (service, may_back_up): (Option<Arc<Backups>>, CancellationToken),
    _: v1::CreateBackupRequest,
) -> Result<Pin<Box<dyn Stream<Item = Result<v1::CreateBackupResponse, Status>> + Send>>> {
    let service = service.ok_or_else(no_target)?;
    if !may_back_up.is_cancelled() {
        let text = call.context.language.t(
            "данные узла ещё не проверены или не очищены после восстановления: см. `oknoctl alarm list`",
            "the node's data is not verified or purged since its restore: see `oknoctl alarm list`",
        );
        return Err(Failure::not_applied("BACKUP_BUSY", Duration::from_secs(5), text));
    }
    let (sender, receiver) = mpsc::channel(QUEUE_MAX);
    let progress =
        ProgressSender { served_by: call.node_id, sender: sender.clone(), latest: Mutex::default() };
    let language = call.context.language;
    let served_by = call.node_id;
    // The backup gets its own thread, because it blocks, runs at the lowest disk and CPU priority, and may
    // outlive the call.
    let thread = std::thread::Builder::new().name("backup-call".into()).spawn(move || {
        okno_ops::backup::throttle::lower_priority();
        let last = match service.create(&progress) {
            Ok(manifest) => {
                let update = Some(Update::Backup(message(&manifest, BackupState::Complete)));
                Ok(v1::CreateBackupResponse { served_by, update })
            }
            Err(error) => Err(failure(&error, language).status(language)),
        };
        // The caller may have disconnected.
        let _ = sender.blocking_send(last);
    });
    match thread {
        Ok(_) => Ok(Box::pin(ReceiverStream::new(receiver))),
        Err(error) => Err(Failure::exhausted("BACKUP_BUSY", error.to_string())),
    }
}

async fn list_missing_files(
    call: NodeCall,
    restorer: Arc<FileRestorer>,
    request: v1::ListMissingFilesRequest,
) -> Result<v1::ListMissingFilesResponse> {
    call.read_barrier(None).await?;
    let (blobs, view) = (call.files.clone(), call.node.cluster.state().view());
    let page = call.files.blocking(move || restorer.missing(&blobs, view, &request.after)).await??;
    Ok(v1::ListMissingFilesResponse { served_by: call.node_id, ..page })
}

async fn return_file(
    call: NodeCall,
    restorer: Arc<FileRestorer>,
    chunk: v1::ReturnFileRequest,
) -> Result<v1::ReturnFileResponse> {
    if chunk.offset == 0 {
        // Catch up first, because a lagging node would treat the file as unreferenced.
        call.read_barrier(None).await?;
    }
    call.files.check_space(true)?;
    let (blobs, view) = (call.files.clone(), call.node.cluster.state().view());
    let done = call.files.blocking(move || restorer.receive(&blobs, &view, &chunk)).await??;
    Ok(v1::ReturnFileResponse { served_by: call.node_id, done })
}

async fn list_backups(
    call: NodeCall,
    service: Option<Arc<Backups>>,
    _: v1::ListBackupsRequest,
) -> Result<v1::ListBackupsResponse> {
    let language = call.context.language;
    let service = service.ok_or_else(no_target)?;
    let list = move || {
        let (mut targets, mut failed) = (Vec::new(), Vec::new());
        let mut response = v1::ListBackupsResponse { served_by: call.node_id, ..Default::default() };
        for tasks in service.each() {
            let target = tasks.target().display().to_string();
            match tasks.inventory() {
                Ok(found) => {
                    response.restorable.extend(found.messages(&target));
                    let faults =
                        found.faults(&Live { now_ms: okno_ops::backup::now_ms(), ..Live::default() });
                    response
                        .faults
                        .extend(faults.into_iter().map(|fault| format!("{target}: {}", fault.text)));
                    response.backups.extend(found.backups.into_iter().map(|(id, read)| match read {
                        Ok((manifest, state)) => {
                            v1::Backup { target: target.clone(), ..message(&manifest, state) }
                        }
                        Err(error) => unreadable(&target, id, &error),
                    }));
                }
                // One unavailable target must not hide the backups on the other.
                Err(error) => {
                    response.backups.push(unreadable(&target, String::new(), &error));
                    failed.push(error);
                }
            }
            targets.push(target);
        }
        match failed.first().filter(|_| failed.len() == targets.len()) {
            Some(error) => Err(failure(error, language)),
            None => Ok(v1::ListBackupsResponse { target: targets.join(", "), ..response }),
        }
    };
    tokio::task::spawn_blocking(list)
        .await
        .map_err(|error| Failure::Internal { detail: error.to_string() })?
}

fn unreadable(target: &str, id: String, error: &BackupError) -> v1::Backup {
    v1::Backup { id, target: target.to_owned(), problem: error.to_string(), ..v1::Backup::default() }
}

fn no_target() -> Failure {
    Failure::refused(
        RefusalClass::FailedPrecondition,
        "BACKUP_NO_TARGET",
        "На этом сервере не задано место для резервных копий (backup.target или backup.bucket)",
        "this node has no backup target (backup.target or backup.bucket in its settings)",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_has_one_language() {
        let folder = tempfile::tempdir().expect("a folder");
        let unprepared =
            okno_ops::backup::target::Target::open(folder.path()).map(drop).expect_err("no target");
        let full = BackupError::Io { path: "/".into(), source: ErrorKind::StorageFull.into() };
        for error in [unprepared, full, BackupError::Busy { holder: "node 2".into() }, BackupError::Stopped] {
            let text = |language| failure(&error, language).status(language).message().to_owned();
            assert!(
                text(Language::English).is_ascii() && text(Language::English).contains(&error.to_string())
            );
            let russian = text(Language::Russian).replace(&folder.path().display().to_string(), "");
            let prose = russian.split('(').next().unwrap_or_default();
            assert!(!prose.chars().any(|letter| letter.is_ascii_alphabetic()), "{russian}");
        }
    }
}
