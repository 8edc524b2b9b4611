//! The handlers of `okno.v1.BackupService`, which create and list backups and restore files through a running
//! node (R-R6).

pub mod restored_files;

use self::restored_files::FileRestorer;
use crate::tasks::backups::Backups;
use futures::Stream;
use okno_api::{
    failure::Failure, middleware::CallContext, node_backend::NodeBackend, rpc::Routes, wire::timestamp,
};
use okno_domain::entity::RefusalClass;
use okno_ops::backup::{BackupError, Observer, Phase, manifest::Manifest, retention::BackupState};
use okno_proto::v1::{self, create_backup_response::Update};
use parking_lot::Mutex;
use std::{
    pin::Pin,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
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
    }
}

fn failure(error: &BackupError) -> Failure {
    let text = error.to_string();
    let pause = Duration::from_secs(5);
    match error {
        BackupError::Busy { .. } => Failure::not_applied("BACKUP_BUSY", pause, text),
        BackupError::Stopped => Failure::not_applied("NODE_CLOSED", pause, text),
        BackupError::Refused(_) => {
            let russian = format!("Резервная копия не сделана: {text}");
            Failure::refused(RefusalClass::FailedPrecondition, "BACKUP_REFUSED", &russian, &text)
        }
        BackupError::Io { .. }
        | BackupError::Damaged { .. }
        | BackupError::Newer { .. }
        | BackupError::Storage(_) => Failure::not_applied("BACKUP_FAILED", pause, text),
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
pub fn routes(routes: &mut Routes, backups: Option<Arc<Backups>>, message_bytes_max: usize) {
    routes.online().with(backups).stream(create_backup).unary(list_backups);
    routes
        .online()
        .with(Arc::new(FileRestorer::new(message_bytes_max)))
        .unary(list_missing_files)
        .unary(return_file);
}

async fn create_backup(
    (backend, service): (Arc<NodeBackend>, Option<Arc<Backups>>),
    context: CallContext,
    _: v1::CreateBackupRequest,
) -> Result<Pin<Box<dyn Stream<Item = Result<v1::CreateBackupResponse, Status>> + Send>>, Failure> {
    let service = service.ok_or_else(no_target)?;
    let (sender, receiver) = mpsc::channel(QUEUE_MAX);
    let progress =
        ProgressSender { served_by: backend.node_id, sender: sender.clone(), latest: Mutex::default() };
    let language = context.language;
    let served_by = backend.node_id;
    // The backup gets its own thread, because it blocks, runs at the lowest disk and CPU priority, and may
    // outlive the call.
    let thread = std::thread::Builder::new().name("backup-call".into()).spawn(move || {
        okno_ops::backup::throttle::lower_priority();
        let last = match service.create(&progress) {
            Ok(manifest) => {
                let update = Some(Update::Backup(message(&manifest, BackupState::Complete)));
                Ok(v1::CreateBackupResponse { served_by, update })
            }
            Err(error) => Err(failure(&error).status(language)),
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
    (backend, restorer): (Arc<NodeBackend>, Arc<FileRestorer>),
    context: CallContext,
    request: v1::ListMissingFilesRequest,
) -> Result<v1::ListMissingFilesResponse, Failure> {
    backend.read_barrier(&context, None).await?;
    let (blobs, view) = (backend.files.clone(), backend.cluster.state().view());
    let page = backend.files.blocking(move || restorer.missing(&blobs, &view, &request.after)).await??;
    Ok(v1::ListMissingFilesResponse { served_by: backend.node_id, ..page })
}

async fn return_file(
    (backend, restorer): (Arc<NodeBackend>, Arc<FileRestorer>),
    context: CallContext,
    chunk: v1::ReturnFileRequest,
) -> Result<v1::ReturnFileResponse, Failure> {
    if chunk.offset == 0 {
        // Catch up first, because a lagging node would treat the file as unreferenced.
        backend.read_barrier(&context, None).await?;
    }
    backend.files.check_space(true)?;
    let (blobs, view) = (backend.files.clone(), backend.cluster.state().view());
    let done = backend.files.blocking(move || restorer.receive(&blobs, &view, &chunk)).await??;
    Ok(v1::ReturnFileResponse { served_by: backend.node_id, done })
}

async fn list_backups(
    (backend, service): (Arc<NodeBackend>, Option<Arc<Backups>>),
    _: CallContext,
    _: v1::ListBackupsRequest,
) -> Result<v1::ListBackupsResponse, Failure> {
    let service = service.ok_or_else(no_target)?;
    let target = service.target().display().to_string();
    let listed = tokio::task::spawn_blocking(move || service.list())
        .await
        .map_err(|error| Failure::Internal { detail: error.to_string() })?
        .map_err(|error| failure(&error))?;
    let backups = listed.into_iter().map(|(id, latest)| match latest {
        Ok((manifest, state)) => message(&manifest, state),
        Err(error) => v1::Backup { id, problem: error.to_string(), ..v1::Backup::default() },
    });
    Ok(v1::ListBackupsResponse { served_by: backend.node_id, target, backups: backups.collect() })
}

fn no_target() -> Failure {
    Failure::refused(
        RefusalClass::FailedPrecondition,
        "BACKUP_NO_TARGET",
        "На этом сервере не задано место для резервных копий (backup.target)",
        "this node has no backup target (backup.target in its settings)",
    )
}
